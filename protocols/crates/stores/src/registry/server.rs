//! A server: it serves watchers and waiters from its own replica and, as leader, keeps the leases.
//!
//! Renewals are not in the log. A new leader writes there that it keeps the leases, and from then
//! on gives each its whole time again (Chubby §2.9).

use shaketable_protocols::shared::coordination::{Expiry, Watches};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::facts::Role;
use shaketable_sim::node::Node;

use super::machine::{Ret, State, Step};
use super::rules::Standing;
use super::types::{Lock, Msg, Notice, Renewal, Revision, SessionId, Token};
use super::{Ctx, Settings, Timer, milestones};
use crate::host::layer::Call;

/// What a server has besides its replica.
#[derive(Clone, Debug)]
pub struct Server {
    pub(super) config: Settings,
    /// Agents, each with the revision that it has named.
    watchers: Watches<(NodeId, Revision), Revision>,
    waiters: Watches<(NodeId, Lock, Token), ()>,
    /// The last term in which it has led. The following three are of that term.
    term: u64,
    leases: Expiry<SessionId>,
    /// The sessions of earlier leaders that it has not renewed yet.
    inherited: Set<SessionId>,
    /// The renewals that wait for a quorum.
    renewals: Map<Call, (NodeId, Renewal)>,
    compaction: Option<Call>,
    /// Number of ticks so far, and the sessions whose end it has proposed at the last.
    pub(super) ticks: u64,
    pub(super) ending: Vec<SessionId>,
}

impl Server {
    pub(super) fn new(config: Settings) -> Server {
        Server {
            config,
            watchers: Watches::new(),
            waiters: Watches::new(),
            term: 0,
            leases: Expiry::new(),
            inherited: Set::new(),
            renewals: Map::new(),
            compaction: None,
            ticks: 0,
            ending: Vec::new(),
        }
    }

    pub(super) fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_, '_>) {
        match msg {
            Msg::Renew(renewal) => self.renew(from, renewal, ctx),
            Msg::Watch(after) => self.watchers.set((from, after), after),
            Msg::Await(lock, token) => self.waiters.set((from, lock, token), ()),
            Msg::AskProgress(after) => self.tell_progress(from, after, ctx),
            _ => {}
        }
        self.notify(ctx);
    }

    pub(super) fn on_advanced(&mut self, restored: bool, ctx: &mut Ctx<'_, '_>) {
        let replica = &ctx.groups()[0];
        if let Some(state) = State::of(replica).filter(|_| restored) {
            self.watchers.resume(|known| self.config.rules.resumes_from(known, state.revision));
        }
        if self.notify(ctx) && restored {
            ctx.reached(milestones::WATCHED_SNAPSHOT);
        }
        let seen = replica.observe();
        if seen.role == Role::Leader && seen.epoch > self.term {
            (self.term, self.leases) = (seen.epoch, Expiry::new());
            self.inherited = State::of(replica).iter().flat_map(|state| state.sessions.keys().copied()).collect();
            self.drop_renewals(ctx);
            self.config.call(Step::Keep(self.term), ctx);
        }
    }

    /// Tells watchers and waiters what they wait for. Returns whether a watcher was among them.
    fn notify(&mut self, ctx: &mut Ctx<'_, '_>) -> bool {
        let (Some(state), rules) = (State::of(&ctx.groups()[0]), self.config.rules) else { return false };
        let turns = self.waiters.fire(|(_, lock, token), ()| match state.standing(lock, token, rules) {
            Standing::Waits => None,
            Standing::Owns => Some(Msg::Granted(lock, token, state.revision)),
            Standing::Lost => Some(Msg::Denied(lock, token)),
        });
        turns.into_iter().for_each(|((agent, ..), msg)| ctx.send(agent, msg));
        let notices = self
            .watchers
            .fire(|(_, after), known| state.has_events_after(known, rules).then(|| state.notice(after, known)));
        let any = !notices.is_empty();
        notices.into_iter().for_each(|((agent, _), notice)| ctx.send(agent, Msg::Notice(notice)));
        any
    }

    fn tell_progress(&self, agent: NodeId, after: Revision, ctx: &mut Ctx<'_, '_>) {
        let (Some(state), rules) = (State::of(&ctx.groups()[0]), self.config.rules) else { return };
        if state.revision > after && rules.tells_progress(state.has_events_after(after, rules)) {
            ctx.send(agent, Msg::Notice(Notice { after, upto: state.revision, events: Vec::new(), whole: false }));
        }
    }

    /// Returns the state if this server keeps the leases, as far as it knows.
    fn keeping<'a>(&self, ctx: &Ctx<'a, '_>) -> Option<&'a State> {
        let replica = &ctx.groups()[0];
        let seen = replica.observe();
        State::of(replica).filter(|state| seen.role == Role::Leader && state.keeper == seen.epoch)
    }

    fn renew(&mut self, agent: NodeId, renewal: Renewal, ctx: &mut Ctx<'_, '_>) {
        let Some(state) = self.keeping(ctx) else { return ctx.send(agent, Msg::NotLeader(ctx.leader(0))) };
        if !self.leases.renew(renewal.session) {
            return;
        }
        if self.config.rules.confirms_leadership() || !state.sessions.contains_key(&renewal.session) {
            self.renewals.insert(self.config.call(Step::Check(renewal.session), ctx), (agent, renewal));
        } else {
            ctx.send(agent, Msg::Renewed(renewal));
        }
    }

    fn drop_renewals(&mut self, ctx: &mut Ctx<'_, '_>) {
        std::mem::take(&mut self.renewals).keys().for_each(|call| ctx.drop_call(*call));
    }

    pub(super) fn on_return(&mut self, call: Call, ret: Ret, ctx: &mut Ctx<'_, '_>) {
        self.compaction.take_if(|compaction| *compaction == call);
        match (self.renewals.remove(&call), ret) {
            (Some((agent, renewal)), Ret::KeptIn(term)) if term == self.term => {
                ctx.send(agent, Msg::Renewed(renewal));
                if self.inherited.remove(&renewal.session) {
                    ctx.reached(milestones::INHERITED);
                }
            }
            (Some((agent, renewal)), Ret::Over) => ctx.send(agent, Msg::Expired(renewal.session)),
            (_, Ret::Ended) => ctx.reached(milestones::EXPIRED),
            _ => {}
        }
    }

    /// As leader, ends the sessions whose leases have run out, and compacts the events.
    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_, '_>) {
        let config = self.config;
        ctx.set_timer(Timer::Tick, config.tick());
        self.ticks += 1;
        self.ending.clear();
        let Some(state) = self.keeping(ctx) else { return self.drop_renewals(ctx) };
        let overdue = self.leases.tick(state.sessions.keys().copied());
        let members = ctx.groups()[0].configuration();
        for (id, session) in state.sessions.iter() {
            if config.rules.ends_session(overdue.contains(id), members.is_member(session.server)) {
                config.call(Step::Expire(*id, self.term), ctx);
                self.ending.push(*id);
            }
        }
        if self.compaction.is_none() && state.events.len() > config.history {
            let first = &state.events[state.events.len() - config.history];
            self.compaction = Some(config.call(Step::Compact(first.revision), ctx));
        }
    }
}
