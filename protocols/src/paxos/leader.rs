//! The leader: which values it proposes, how it fills gaps, and when a value is chosen (§2.2 phase
//! 2, §2.3, §3).

use std::collections::VecDeque;

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Instant;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::lease::Leased;
use super::members::Configuration;
use super::proposer::{Candidacy, Preparation};
use super::types::{Ballot, HeartbeatRound, Msg, Slot, Timer, Value, Vote};
use super::{Paxos, Role, milestones};
use crate::shared::MAX_QUEUED_WINDOWS;
use crate::shared::node_set::NodeSet;
use crate::shared::reads::PendingReads;
use shaketable_sim::spec::sessions::Known;

/// State of a leader.
#[derive(Clone, Debug)]
pub(super) struct Leader<O> {
    /// The ballot that a phase-1 quorum has promised.
    pub(super) ballot: Ballot,
    /// The nodes that have promised it.
    pub(super) promises: NodeSet,
    /// The last slot that was reported in phase 1 or decided before: other leaders can have decided
    /// nothing behind it before this one began.
    pub(super) taken_over: Slot,
    /// By slot from `next` on, the proposals that those nodes had accepted.
    pub(super) reported: Map<Slot, Vec<Vote<O>>>,
    /// The slot of the next proposal. Invariant: this leader has proposed nothing from here on.
    pub(super) next: Slot,
    /// By slot, the values that are proposed and not yet chosen.
    pub(super) proposals: Map<Slot, Proposal<O>>,
    /// By slot, the requests behind values that are not yet applied.
    requests: Map<Slot, RequestId>,
    /// Operations that wait for room in the window.
    waiting: VecDeque<(RequestId, O)>,
    /// The configuration that an operator has asked for, until it is proposed.
    pub(super) goal: Option<Configuration>,
    pub(super) reads: PendingReads<O, Slot, HeartbeatRound>,
    /// The current heartbeat round. There is none before the first heartbeat.
    pub(super) beat: HeartbeatRound,
    /// When it began.
    pub(super) begun: Instant,
    /// The last heartbeat round that quorums have answered.
    pub(super) leased: Option<Leased>,
    /// Whether it has told a node to take over.
    pub(super) resigned: bool,
    /// By node, the last heartbeat round that it has answered.
    pub(super) confirmed: Vec<HeartbeatRound>,
    /// The nodes that have answered anything since the quorum was last checked.
    pub(super) heard: NodeSet,
}

/// A value that is proposed in a slot.
#[derive(Clone, Debug)]
pub(super) struct Proposal<O> {
    pub(super) value: Value<O>,
    /// The nodes that have accepted it.
    pub(super) acceptors: NodeSet,
    /// Whether it was proposed since the last heartbeat, and so may still be in flight.
    fresh: bool,
}

impl<O> Proposal<O> {
    /// Returns a proposal that no node has accepted yet.
    pub(super) fn new(value: Value<O>) -> Self {
        Proposal { value, acceptors: NodeSet::default(), fresh: true }
    }
}

impl<O: Clone> Leader<O> {
    fn new(phase: Preparation<O>, first: Slot, last: Slot, nodes: usize, now: Instant) -> Self {
        Leader {
            ballot: phase.ballot,
            promises: phase.promises,
            taken_over: last,
            reported: phase.reported,
            next: first,
            proposals: Map::new(),
            requests: Map::new(),
            waiting: VecDeque::new(),
            goal: None,
            reads: PendingReads::new(),
            beat: HeartbeatRound::ZERO,
            begun: now,
            leased: None,
            resigned: false,
            confirmed: vec![HeartbeatRound::ZERO; nodes],
            heard: NodeSet::default(),
        }
    }

    /// Returns the request behind the value that is being applied.
    pub(super) fn take_request(&mut self, slot: Slot) -> Option<RequestId> {
        self.requests.remove(&slot)
    }

    /// Returns whether operations wait for the window, and this one waits or is proposed.
    fn is_queued(&self, id: RequestId) -> bool {
        let mut queued = self.waiting.iter().map(|(id, _)| id).chain(self.requests.values());
        !self.waiting.is_empty() && queued.any(|queued| queued.op == id.op)
    }

    /// Rejects the requests that can have no effect any more.
    pub(super) fn reject_pending<S: Spec<Op = O>>(self, hint: Option<NodeId>, ctx: &mut Ctx<'_, Paxos<S>>) {
        for id in self.waiting.into_iter().map(|(id, _)| id).chain(self.reads.into_ids()) {
            ctx.reject(id, hint);
        }
    }
}

impl<S: Spec> Paxos<S> {
    /// Begins to lead: phase-1 quorums have promised. In each slot that they cover and that is not
    /// known to be decided, the leader proposes the value that P2c demands, or a no-op if the slot
    /// is free and later ones are not (§3).
    pub(super) fn lead(&mut self, ctx: &mut Ctx<'_, Self>) {
        let Role::Candidate(Candidacy::Prepare(phase)) = &self.role else { return };
        if phase.caught_up {
            ctx.reached(milestones::CAUGHT_UP_TO_LEAD);
        }
        if phase.handed_over.is_some() {
            ctx.reached(milestones::TRANSFER_COMPLETED);
        }
        let phase = phase.clone();
        let last = phase.reported.last_key_value().map_or(Slot::ZERO, |(&slot, _)| slot).max(self.ledger.last());
        let undecided = self.ledger.commit().next().min(phase.first);
        self.role = Role::Leader(Leader::new(phase, undecided, last, self.nodes, ctx.now()));
        self.failures = 0;
        ctx.set_timer(Timer::Election, self.contention.lengthen(self.config.election_timeout.1));
        self.propose_further(ctx);
        self.on_heartbeat_due(ctx);
    }

    /// Proposes values slot by slot, as long as there are any and it may: first those that P2c
    /// demands, and then those that wait.
    pub(super) fn propose_further(&mut self, ctx: &mut Ctx<'_, Self>) {
        loop {
            let Role::Leader(leader) = &mut self.role else { return };
            let slot = leader.next;
            if slot <= leader.taken_over && self.ledger.is_decided(slot) {
                leader.next = slot.next();
                continue;
            }
            if !self.may_propose_in(slot) {
                return;
            }
            let Some(value) = self.value_for(slot, ctx) else { return };
            self.propose(slot, value, ctx);
        }
    }

    /// Returns whether the servers of a slot are settled, and a phase-1 quorum of them has
    /// promised.
    fn may_propose_in(&self, slot: Slot) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        let configurations = self.replica.configurations();
        configurations.settles(slot, self.replica.applied(), self.config.rules)
            && self.has_promised(configurations.of(slot), &leader.promises)
    }

    /// Returns the value to propose in the next slot, if there is one:
    /// - in a slot that was taken over, the value that P2c demands, or a no-op;
    /// - otherwise a reconfiguration, or an operation if the window has room;
    /// - otherwise a no-op, while servers that were replaced are still needed.
    fn value_for(&mut self, slot: Slot, ctx: &mut Ctx<'_, Self>) -> Option<Value<S::Op>> {
        let Role::Leader(leader) = &mut self.role else { return None };
        if slot <= leader.taken_over {
            let reported = leader.reported.remove(&slot);
            let value = self.value_to_adopt(slot, reported);
            let free = value == Value::NoOp;
            ctx.reached(if free { milestones::GAP_FILLED } else { milestones::VALUE_ADOPTED });
            return Some(value);
        }
        if let Some(goal) = self.take_goal() {
            return Some(Value::Reconfigure(Box::new(goal)));
        }
        let Role::Leader(leader) = &mut self.role else { return None };
        if leader.proposals.len() >= self.config.window {
            return None;
        }
        if let Some((id, op)) = leader.waiting.pop_front() {
            leader.requests.insert(slot, id);
            return Some(Value::Command { id: id.op, op });
        }
        (slot <= self.replica.configurations().settled_by()).then(|| {
            ctx.reached(milestones::WINDOW_FILLED);
            Value::NoOp
        })
    }

    /// Returns the value that has to be proposed in a slot (§2.2, P2c). If nothing was reported any
    /// value will do, and it is that of the node's own vote if there is one.
    fn value_to_adopt(&self, slot: Slot, reported: Option<Vec<Vote<S::Op>>>) -> Value<S::Op> {
        let votes = reported.unwrap_or_else(|| self.ledger.vote(slot).cloned().into_iter().collect());
        let ballots: Vec<Ballot> = votes.iter().map(|vote| vote.ballot).collect();
        self.config.rules.choose_value(&ballots).map_or(Value::NoOp, |place| votes[place].value.clone())
    }

    /// Handles a client's operation that needs a slot. If it has been applied, its client has the
    /// answer or has moved on. If it is proposed and not yet applied, it is proposed twice if
    /// nothing waits, and applied once.
    pub(super) fn on_operation(&mut self, id: RequestId, op: S::Op, ctx: &mut Ctx<'_, Self>) {
        let known = if S::is_idempotent(&op) { Known::New } else { self.replica.lookup(id.op, self.config.rules) };
        match known {
            Known::New => {
                let Role::Leader(leader) = &mut self.role else { return };
                if id.attempt > 1 && leader.is_queued(id) && self.config.rules.limits_request_queue() {
                    return;
                }
                let is_full = leader.waiting.len() >= MAX_QUEUED_WINDOWS * self.config.window;
                let has_given_up = || leader.waiting.iter().any(|(queued, _)| queued.op.client == id.op.client);
                if is_full && has_given_up() && self.config.rules.limits_request_queue() {
                    return ctx.refuse(id);
                }
                leader.waiting.push_back((id, op));
                self.propose_further(ctx);
            }
            Known::Answered(ret) => ctx.reply(id, ret.clone()),
            Known::Outdated => {}
        }
    }

    /// Phase 2a: sends a proposal to all servers of the slot, and so to its own acceptor if it is
    /// one.
    fn propose(&mut self, slot: Slot, value: Value<S::Op>, ctx: &mut Ctx<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let vote = Vote { ballot: leader.ballot, value: value.clone() };
        leader.proposals.insert(slot, Proposal::new(value));
        leader.next = slot.next();
        let commit = self.ledger.commit();
        for &server in self.replica.configurations().of(slot).members() {
            ctx.send(server, Msg::Accept { slot, vote: vote.clone(), commit });
        }
    }

    pub(super) fn on_accepted(&mut self, from: NodeId, accepted: Ballot, slot: Slot, ctx: &mut Ctx<'_, Self>) {
        let rules = self.config.rules;
        let Role::Leader(leader) = &mut self.role else { return };
        if !rules.counts_acceptance(accepted, leader.ballot) {
            return;
        }
        leader.heard.insert(from);
        let Some(proposal) = leader.proposals.get_mut(&slot) else { return };
        proposal.acceptors.insert(from);
        let counted = rules.decided_by(slot, self.ledger.commit().next());
        let servers = self.replica.configurations().of(counted);
        if self.config.waits_for_sync && servers.members().contains(&self.me) && !proposal.acceptors.contains(self.me) {
            return;
        }
        if rules.is_chosen(servers.count_in(&proposal.acceptors), servers.quorums()) {
            let value = proposal.value.clone();
            leader.proposals.remove(&slot);
            self.learn(slot, value, ctx);
            self.apply_chosen(ctx);
            if !self.is_needed() {
                return self.leave(ctx);
            }
            self.prepare_joiners(ctx);
            self.propose_further(ctx);
            self.serve_reads(ctx);
        }
    }

    /// Every heartbeat period: sends heartbeats, and resends proposals that were not accepted for a
    /// whole period, the oldest first, at most a window of them.
    pub(super) fn on_heartbeat_due(&mut self, ctx: &mut Ctx<'_, Self>) {
        ctx.set_timer(Timer::Heartbeat, self.config.heartbeat);
        self.ask_for_lease(ctx);
        self.send_heartbeats(ctx);
        self.prepare_joiners(ctx);
        let commit = self.ledger.commit();
        let Role::Leader(leader) = &mut self.role else { return };
        for (&slot, proposal) in leader.proposals.iter_mut().take(self.config.window) {
            if std::mem::take(&mut proposal.fresh) {
                continue;
            }
            let servers = self.replica.configurations().of(slot).members();
            for &to in servers.iter().filter(|&&server| !proposal.acceptors.contains(server)) {
                let vote = Vote { ballot: leader.ballot, value: proposal.value.clone() };
                ctx.resend(to, Msg::Accept { slot, vote, commit });
            }
        }
    }

    /// Begins a heartbeat round to renew the lease, unless the last one is not answered yet.
    fn ask_for_lease(&mut self, ctx: &Ctx<'_, Self>) {
        let Role::Leader(leader) = &self.role else { return };
        let answered = self.is_confirmed(leader, leader.beat);
        let leases = self.leases();
        let Role::Leader(leader) = &mut self.role else { return };
        if leases && answered {
            leader.begin_beat(self.me, ctx.now());
            self.renew_lease();
        }
    }

    pub(super) fn send_heartbeats(&self, ctx: &mut Ctx<'_, Self>) {
        let Role::Leader(leader) = &self.role else { return };
        let commit = self.ledger.commit();
        for peer in ctx.peers() {
            ctx.send(peer, Msg::Heartbeat { ballot: leader.ballot, commit, beat: leader.beat });
        }
    }
}
