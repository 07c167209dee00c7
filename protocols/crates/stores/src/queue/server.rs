//! A server: as leader, it takes back the deliveries that nobody seems to work on.
//!
//! It may be wrong, or deposed. That is safe: the message is then delivered once more.

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_sim::base::id::{NodeId, OpId};
use shaketable_sim::facts::Role;
use shaketable_sim::node::Node;

use super::machine::{State, Step, Tag};
use super::{Ctx, Settings, milestones};

/// What a server has besides its replica.
#[derive(Clone, Debug)]
pub struct Server {
    pub(super) config: Settings,
    deliveries: Expiry<Tag>,
}

impl Server {
    pub(super) fn new(config: Settings) -> Server {
        Server { config, deliveries: Expiry::new() }
    }

    pub(super) fn on_alive(&mut self, consumer: NodeId, ops: &[OpId], ctx: &Ctx<'_, '_>) {
        let held = State::of(&ctx.groups()[0]).into_iter().flat_map(|state| state.held.iter());
        for (tag, _) in held.filter(|(_, held)| held.consumer == consumer && ops.contains(&held.op)) {
            self.deliveries.renew(*tag);
        }
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_, '_>) {
        self.config.await_tick(ctx);
        let replica = &ctx.groups()[0];
        let led = State::of(replica).filter(|_| replica.observe().role == Role::Leader);
        let overdue = self.deliveries.tick(led.into_iter().flat_map(|state| state.held.keys().copied()));
        if !overdue.is_empty() {
            self.config.call(Step::Suspect(overdue), ctx);
            ctx.reached(milestones::SUSPECTED);
        }
    }
}
