//! An agent's session, and the renewals of its lease (Chubby §2.8).

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_protocols::shared::lease;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Instant;

use crate::host::layer::Call;
use crate::registry::machine::{Ret, Step};
use crate::registry::types::{Msg, Renewal, SessionId};
use crate::registry::{Ctx, Settings, milestones};

/// The grace period, in ticks without a confirmation. After it an agent gives its session up: if
/// it is heard and hears nothing, it would else keep its locks for ever.
const GRACE: u32 = 2 * Expiry::TICKS;

#[derive(Clone, Debug)]
pub(crate) struct Session {
    config: Settings,
    opening: Call,
    /// `None` until it is open.
    pub(crate) id: Option<SessionId>,
    /// The server that the agent takes for the leader.
    pub(super) server: NodeId,
    /// The server that has answered last, or was tried last for want of an answer. Hints do not
    /// change it, since they may lead to a server that is gone.
    tried: NodeId,
    /// Number of renewals that were sent.
    pub(crate) renewals: u32,
    /// The latest of them that was confirmed.
    pub(crate) confirmed: Option<Renewal>,
    /// Number of ticks since then.
    silent: u32,
    renews: bool,
}

impl Session {
    pub(super) fn open(config: Settings, ctx: &mut Ctx<'_, '_>) -> Session {
        let server = ctx.leader(0);
        let opening = config.call(Step::Open { nonce: ctx.rng().next() as u32, server }, ctx);
        Session {
            config,
            opening,
            id: None,
            server,
            tried: server,
            renewals: 0,
            confirmed: None,
            silent: 0,
            renews: true,
        }
    }

    /// Returns whether this result has opened the session.
    pub(super) fn on_return(&mut self, call: Call, ret: &Ret, ctx: &mut Ctx<'_, '_>) -> bool {
        let (Ret::At(id), true) = (ret, call == self.opening) else { return false };
        (self.id, self.server) = (Some(*id), ctx.leader(0));
        self.renew(ctx);
        true
    }

    /// Returns whether the lease certainly lasts, if clocks keep their bound. It counts from when
    /// the renewal was sent.
    pub(super) fn is_trusted(&self, now: Instant) -> bool {
        let reliable = lease::reliable(self.config.lease, self.config.clock_bound);
        self.confirmed.is_some_and(|renewal| lease::lasts(renewal.sent, reliable, now))
    }

    fn renew(&mut self, ctx: &mut Ctx<'_, '_>) {
        if let Some(session) = self.id.filter(|_| self.renews) {
            self.renewals += 1;
            ctx.send(self.server, Msg::Renew(Renewal { session, number: self.renewals, sent: ctx.now() }));
        }
    }

    pub(super) fn on_renewed(&mut self, from: NodeId, renewal: Renewal) {
        if self.id == Some(renewal.session) && self.confirmed.is_none_or(|last| last.number < renewal.number) {
            (self.confirmed, self.silent, self.server, self.tried) = (Some(renewal), 0, from, from);
        }
    }

    pub(super) fn on_refusal(&mut self, from: NodeId, hint: NodeId, ctx: &mut Ctx<'_, '_>) {
        if from == self.server && hint != from {
            (self.server, self.renews) = (hint, self.config.rules.renews_after_refusal());
            self.renew(ctx);
        }
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_, '_>) {
        if self.id.is_none() || !self.renews {
            return;
        }
        if self.silent >= GRACE {
            ctx.reached(milestones::REOPENED);
            *self = Session::open(self.config, ctx);
            return;
        }
        if self.silent > 0 {
            self.tried = self.config.next_server(self.tried);
            self.server = self.tried;
        }
        self.silent += 1;
        self.renew(ctx);
    }
}
