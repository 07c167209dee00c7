//! An agent: it publishes and consumes for clients, and keeps nothing on its disk.

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_sim::base::id::{NodeId, OpId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::{any, queue};

use super::machine::{Item, Ret, Step, Tag};
use super::{Alive, Ctx, Settings, Timer, milestones};
use crate::host::layer::Call;

/// After so many ticks without an answer an agent gives a job up: if it is heard and hears nothing,
/// it would else hold its message for ever.
const PATIENCE: u32 = 2 * Expiry::TICKS;

/// An agent.
#[derive(Clone, Debug)]
pub struct Agent {
    config: Settings,
    pub(super) jobs: Map<OpId, Job>,
}

/// What an agent does for one operation of a client.
#[derive(Clone, Debug)]
pub(super) struct Job {
    id: RequestId,
    /// The publication, or the request for a message.
    step: Step,
    /// The call whose result it waits for, and the number of ticks for which it has waited.
    call: Option<Call>,
    waited: u32,
    pub(super) delivery: Option<(Tag, Item)>,
    /// Whether it has answered with that message, and whether it has asked to settle it.
    pub(super) worked: bool,
    pub(super) settled: bool,
}

impl Job {
    fn ask(&mut self, step: Step, config: &Settings, ctx: &mut Ctx<'_, '_>) {
        (self.call, self.waited) = (Some(config.call(step, ctx)), 0);
    }

    /// Answers with its message and settles that, as far as each is due.
    fn proceed(&mut self, config: &Settings, ctx: &mut Ctx<'_, '_>) {
        let Some((tag, item)) = self.delivery else { return };
        if self.worked {
            ctx.reply(self.id, any::Ret::Queue(queue::Ret::Value(Some(item.value))));
        }
        if !self.settled && config.rules.may_settle(self.worked) {
            self.settled = true;
            self.ask(Step::Settle(tag), config, ctx);
        }
    }

    fn is_over(&self) -> bool {
        self.call.is_none() && (self.worked || self.delivery.is_none())
    }
}

impl Agent {
    pub(super) fn new(config: Settings) -> Agent {
        Agent { config, jobs: Map::new() }
    }

    pub(super) fn on_request(&mut self, id: RequestId, op: queue::Op, ctx: &mut Ctx<'_, '_>) {
        if let Some(job) = self.jobs.get_mut(&id.op) {
            job.id = id;
            return job.proceed(&self.config, ctx);
        }
        let step = match op.action {
            queue::Action::Enqueue(value) => Step::Publish(id.op, op.key, value),
            queue::Action::Dequeue => Step::Take(id.op, op.key, ctx.me()),
        };
        let call = Some(self.config.call(step.clone(), ctx));
        self.jobs.insert(id.op, Job { id, step, call, waited: 0, delivery: None, worked: false, settled: false });
    }

    pub(super) fn on_return(&mut self, call: Call, ret: Ret, ctx: &mut Ctx<'_, '_>) {
        let Some(job) = self.jobs.values_mut().find(|job| job.call == Some(call)) else { return };
        let config = &self.config;
        job.call = None;
        match ret {
            Ret::Result(ret) => ctx.reply(job.id, any::Ret::Queue(ret)),
            Ret::Delivered(tag, _) if ctx.rng().chance(config.rejects) => {
                job.ask(Step::Return(tag), config, ctx);
                ctx.reached(milestones::REJECTED);
            }
            Ret::Delivered(tag, item) => {
                job.delivery = Some((tag, item));
                ctx.set_timer(Timer::Worked(tag), config.work);
                job.proceed(config, ctx);
                ctx.reached(if item.deliveries > 1 { milestones::REDELIVERED } else { milestones::DELIVERED });
            }
            Ret::Returned { .. } => job.ask(job.step.clone(), config, ctx),
            Ret::Settled | Ret::Declined => {}
        }
        self.jobs.retain(|_, job| !job.is_over());
    }

    pub(super) fn on_worked(&mut self, tag: Tag, ctx: &mut Ctx<'_, '_>) {
        if let Some(job) = self.jobs.values_mut().find(|job| job.delivery.is_some_and(|(own, _)| own == tag)) {
            job.worked = true;
            job.proceed(&self.config, ctx);
        }
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_, '_>) {
        self.config.await_tick(ctx);
        self.jobs.retain(|_, job| {
            job.waited += 1;
            if let Some(call) = job.call.take_if(|_| job.waited > PATIENCE) {
                ctx.drop_call(call);
            }
            !job.is_over()
        });
        let ops: Vec<OpId> =
            self.jobs.values().filter(|job| matches!(job.step, Step::Take(..))).map(|job| job.id.op).collect();
        if !ops.is_empty() {
            NodeId::all(self.config.servers).for_each(|server| ctx.send(server, Alive(ops.clone())));
        }
    }
}
