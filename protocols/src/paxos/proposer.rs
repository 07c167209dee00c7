//! The proposer: when a node tries to lead, and phase 1 for all open slots at once (§2.2, §2.4,
//! §3).

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Span;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::config::Elections;
use super::types::{Ballot, Msg, Slot, Timer, Vote};
use super::{Following, Paxos, Role};
use crate::shared::lease;
use crate::shared::node_set::NodeSet;

/// After this number of failures the timeout no longer doubles: four times as long is enough for
/// duels to end.
const DOUBLINGS: u32 = 2;

/// State of a candidate.
#[derive(Clone, Debug)]
pub(super) enum Candidacy<O> {
    /// It asks whether a quorum would promise.
    Canvass {
        /// The ballot that it would prepare.
        ballot: Ballot,
        /// The nodes that would promise it.
        willing: NodeSet,
    },
    /// Phase 1 is in progress.
    Prepare(Preparation<O>),
}

/// Phase 1 of a ballot.
#[derive(Clone, Debug)]
pub(super) struct Preparation<O> {
    /// The ballot to be promised.
    pub(super) ballot: Ballot,
    /// The first slot that it covers.
    pub(super) first: Slot,
    /// The nodes that were asked.
    asked: NodeSet,
    /// The nodes that have promised it.
    pub(super) promises: NodeSet,
    /// By slot, the proposals that those nodes have accepted.
    pub(super) reported: Map<Slot, Vec<Vote<O>>>,
    /// The last slot that any of those nodes has dropped, since it is decided.
    dropped: Slot,
    /// The node that has dropped that slot. Its snapshot covers all that the candidate must learn.
    source: NodeId,
    /// Whether the candidate had to catch up with dropped slots.
    pub(super) caught_up: bool,
    /// The ballot of the leader that has handed over, if one has.
    pub(super) handed_over: Option<Ballot>,
}

impl<S: Spec> Paxos<S> {
    /// Tries to lead: no leader was heard of for an election timeout, or the last attempt failed.
    pub(super) fn campaign(&mut self, ctx: &mut Ctx<'_, Self>) {
        if !self.is_needed() {
            return self.await_election(ctx);
        }
        if let Role::Candidate(_) = self.role {
            self.failures = self.failures.saturating_add(1);
        }
        match self.config.elections {
            Elections::Plain => self.prepare(None, ctx),
            Elections::Canvass => self.canvass(ctx),
        }
    }

    /// Steps down if this leader does not hear of a phase-2 quorum any more. It can decide nothing,
    /// the others may have had another leader for long, and its clients should look for that one.
    pub(super) fn check_quorum(&mut self, ctx: &mut Ctx<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let mut heard = std::mem::take(&mut leader.heard);
        heard.insert(self.me);
        if self.window().any(|configuration| configuration.count_in(&heard) < configuration.quorums().phase2()) {
            self.follow(Following::default(), ctx);
        } else {
            ctx.set_timer(Timer::Election, self.contention.lengthen(self.config.election_timeout.1));
        }
    }

    /// Asks which nodes would promise the next ballot, without preparing it yet.
    fn canvass(&mut self, ctx: &mut Ctx<'_, Self>) {
        let ballot = self.config.rules.next_ballot(self.seen, self.me);
        self.role = Role::Candidate(Candidacy::Canvass { ballot, willing: NodeSet::default() });
        self.await_election(ctx);
        for peer in self.servers().into_iter().filter(|&server| server != self.me) {
            ctx.send(peer, Msg::Canvass(ballot));
        }
        self.on_willing(self.me, ballot, self.seen, ctx);
    }

    pub(super) fn on_canvass(&mut self, from: NodeId, ballot: Ballot, ctx: &mut Ctx<'_, Self>) {
        if !self.hears_a_leader(ctx) {
            ctx.send(from, Msg::Willing { ballot, seen: self.seen });
        }
    }

    pub(super) fn on_willing(&mut self, from: NodeId, asked: Ballot, seen: Ballot, ctx: &mut Ctx<'_, Self>) {
        self.seen = self.seen.max(seen);
        let Role::Candidate(Candidacy::Canvass { ballot, willing }) = &mut self.role else { return };
        if *ballot == asked && willing.insert(from) {
            let willing = willing.clone();
            if self.window().all(|configuration| configuration.count_in(&willing) >= configuration.quorums().phase1()) {
                self.prepare(None, ctx);
            }
        }
    }

    /// Phase 1a (§2.2), for every slot that is not known to be decided (§3).
    ///
    /// - The proposer's own promise is durable before any other node hears of the ballot, so it
    ///   never uses the ballot again.
    /// - `handed_over` is the ballot of the leader that has told it to take over, if one has.
    /// - The servers of the next α slots are asked: no others have chosen anything later, unless
    ///   these have.
    pub(super) fn prepare(&mut self, handed_over: Option<Ballot>, ctx: &mut Ctx<'_, Self>) {
        let rules = self.config.rules;
        let ballot = rules.next_ballot(self.seen, self.me);
        let first = rules.prepares_from(self.ledger.commit().next(), self.ledger.last().next());
        self.promise(ballot, ctx);
        let preparation = Preparation {
            ballot,
            first,
            asked: NodeSet::default(),
            promises: NodeSet::default(),
            reported: Map::new(),
            dropped: Slot::ZERO,
            source: self.me,
            caught_up: false,
            handed_over,
        };
        self.role = Role::Candidate(Candidacy::Prepare(preparation));
        self.await_election(ctx);
        self.ask_for_promises(ctx);
    }

    /// Sends the prepare to the servers that were not asked yet: at first to all of them, and after
    /// catching up to those that it did not know.
    fn ask_for_promises(&mut self, ctx: &mut Ctx<'_, Self>) {
        let servers = self.servers();
        let Role::Candidate(Candidacy::Prepare(phase)) = &mut self.role else { return };
        let unasked: Vec<NodeId> = servers.into_iter().filter(|&server| phase.asked.insert(server)).collect();
        if unasked.is_empty() {
            return;
        }
        let (ballot, from, handed_over) = (phase.ballot, phase.first, phase.handed_over);
        ctx.after_sync(|ctx| {
            for node in unasked {
                ctx.send(node, Msg::Prepare { ballot, from, handed_over });
            }
        });
    }

    pub(super) fn on_promise(
        &mut self,
        from: NodeId,
        promised: Ballot,
        votes: Vec<(Slot, Vote<S::Op>)>,
        dropped: Slot,
        ctx: &mut Ctx<'_, Self>,
    ) {
        let rules = self.config.rules;
        if let Role::Leader(_) = self.role {
            return self.on_late_promise(from, promised, votes, dropped, ctx);
        }
        if !matches!(&self.role, Role::Candidate(Candidacy::Prepare(phase)) if phase.ballot == promised) {
            self.on_contention(promised, ctx);
        }
        let Role::Candidate(Candidacy::Prepare(phase)) = &mut self.role else { return };
        if !rules.counts_promise(promised, phase.ballot) || !phase.promises.insert(from) {
            return;
        }
        for (slot, vote) in votes {
            phase.reported.get_or_default(slot).push(vote);
        }
        if dropped > phase.dropped {
            (phase.dropped, phase.source) = (dropped, from);
        }
        if !rules.knows_dropped(self.ledger.commit(), dropped) {
            phase.caught_up = true;
            self.request_catch_up(from, ctx);
        }
        self.lead_if_prepared(ctx);
    }

    /// Requests dropped slots, and schedules the retry. A heartbeat interval may be shorter than a
    /// round trip, and an early retry duplicates the chunks in flight, which congests a slow link.
    fn request_catch_up(&self, source: NodeId, ctx: &mut Ctx<'_, Self>) {
        self.ask_for_decisions(source, ctx);
        let round_trip = Span::nanos(self.config.election_timeout.0.as_nanos() / 3);
        ctx.set_timer(Timer::Heartbeat, self.config.heartbeat.max(round_trip));
    }

    /// Repeats a candidate's request for dropped slots. A follower retries at each heartbeat, but a
    /// candidate receives none, so each lost chunk would otherwise cost an election timeout.
    pub(super) fn retry_catch_up(&self, ctx: &mut Ctx<'_, Self>) {
        let Role::Candidate(Candidacy::Prepare(phase)) = &self.role else { return };
        if !self.config.rules.knows_dropped(self.ledger.commit(), phase.dropped) {
            self.request_catch_up(phase.source, ctx);
        }
    }

    /// Leads if phase 1 is complete: quorums have promised, and the candidate knows all slots that
    /// they have dropped. Otherwise it may have learned of servers that it has not asked, or that
    /// it is no server any more.
    pub(super) fn lead_if_prepared(&mut self, ctx: &mut Ctx<'_, Self>) {
        let (rules, commit) = (self.config.rules, self.ledger.commit());
        let Role::Candidate(Candidacy::Prepare(phase)) = &self.role else { return };
        if !self.is_needed() {
            self.follow(Following::default(), ctx);
        } else if self.is_prepared(&phase.promises) && rules.knows_dropped(commit, phase.dropped) {
            self.lead(ctx);
        } else {
            self.ask_for_promises(ctx);
        }
    }

    /// Handles the answer that a higher ballot is promised: the ballot of this node is lost.
    pub(super) fn on_nack(&mut self, ballot: Ballot, ctx: &mut Ctx<'_, Self>) {
        self.give_way(ballot, ctx);
    }

    /// Gives up a ballot below this one, if the node prepares one or leads with it.
    pub(super) fn give_way(&mut self, ballot: Ballot, ctx: &mut Ctx<'_, Self>) {
        self.seen = self.seen.max(ballot);
        let own = match &self.role {
            Role::Candidate(Candidacy::Prepare(phase)) => phase.ballot,
            Role::Leader(leader) => leader.ballot,
            Role::Candidate(Candidacy::Canvass { .. }) | Role::Follower(_) | Role::Faulty => return,
        };
        if own < ballot {
            if let Role::Candidate(_) = self.role {
                self.failures = self.failures.saturating_add(1);
            }
            self.follow(Following::default(), ctx);
        }
    }

    /// Notes that a node leads with this ballot, which is not below the own promise: any other
    /// leader or candidate gives way. A leader ignores its own messages. A late message of an
    /// earlier leader does not make a follower leave the later one, to which it may have granted a
    /// lease.
    pub(super) fn hear(&mut self, ballot: Ballot, ctx: &mut Ctx<'_, Self>) {
        self.seen = self.seen.max(ballot);
        if ballot.node == self.me {
            return;
        }
        self.failures = 0;
        let following = Following { leader: Some(ballot), heard: Some(ctx.now()) };
        match &mut self.role {
            Role::Follower(old) => *old = Following { leader: old.leader.max(following.leader), ..following },
            Role::Candidate(_) | Role::Leader(_) => self.follow(following, ctx),
            Role::Faulty => unreachable!("a faulty node handles no message"),
        }
        ctx.set_timer(Timer::Election, self.timeout);
    }

    /// Becomes a follower, and discards the state of any other role.
    ///
    /// Values that a leader has proposed may yet be decided, so their clients get no answer.
    /// Operations that it has not proposed, and reads, are rejected: they never have an effect.
    pub(super) fn follow(&mut self, following: Following, ctx: &mut Ctx<'_, Self>) {
        if let Role::Leader(leader) = std::mem::replace(&mut self.role, Role::Follower(following)) {
            leader.reject_pending(following.leader.map(|ballot| ballot.node), ctx);
            ctx.cancel_timer(Timer::Heartbeat);
        }
        self.await_election(ctx);
    }

    /// Waits for a leader, or for the end of an attempt, for a new random timeout, which is longer
    /// after failures (§2.4: something must be random or timed, or proposers duel for ever).
    pub(super) fn await_election(&mut self, ctx: &mut Ctx<'_, Self>) {
        let drawn = ctx.rng().span(self.config.election_timeout);
        self.timeout = drawn.times(1 << self.failures.min(DOUBLINGS).max(self.contention.doublings()));
        ctx.set_timer(Timer::Election, self.timeout);
    }

    /// Notes a ballot that replaces another, or whose promise comes too late.
    pub(super) fn on_contention(&mut self, ballot: Ballot, ctx: &mut Ctx<'_, Self>) {
        if ctx.can_have_backlog() {
            self.contention.add(ballot);
        }
        if self.contention.doublings() > 0 {
            self.await_election(ctx);
        }
    }

    /// Returns whether this node leads, or has heard of a leader within the shortest election
    /// timeout. If its clock was set back, the answer is no: then a canvass may be answered
    /// needlessly, which does no harm. Leases do not tolerate it.
    pub(super) fn hears_a_leader(&self, ctx: &Ctx<'_, Self>) -> bool {
        match &self.role {
            Role::Leader(_) => true,
            Role::Follower(Following { heard: Some(heard), .. }) => {
                lease::lasts(*heard, self.config.election_timeout.0, ctx.now())
            }
            Role::Follower(_) | Role::Candidate(_) | Role::Faulty => false,
        }
    }
}
