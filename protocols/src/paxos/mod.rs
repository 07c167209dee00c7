//! Multi-Paxos: a replicated state machine in which an instance of Paxos decides each slot of a
//! log.
//!
//! Lamport, "Paxos Made Simple", 2001 (cited by §); Chandra, Griesemer & Redstone, "Paxos Made
//! Live", 2007 (Live §); van Renesse & Altinbuken, "Paxos Made Moderately Complex", 2015; Howard,
//! Malkhi & Spiegelman, "Flexible Paxos", 2016 (Flexible §); Lamport, Malkhi & Zhou, "Reconfiguring
//! a State Machine", 2010 (LMZ).
//!
//! The algorithm in ten steps:
//! 1. Each node is proposer, acceptor and learner at once (§2.5). A node that hears of no leader
//!    tries to lead with a ballot, a number that no other node uses and that is above all it has
//!    seen.
//! 2. Phase 1: it asks the acceptors to promise the ballot, for all slots that are not known to be
//!    decided.
//! 3. An acceptor that has promised no higher ballot promises it: it will accept nothing below. It
//!    answers with the proposals that it has accepted, and their ballots.
//! 4. With the promises of a quorum, the node leads. In each slot of which it was told, it must
//!    propose the value of the highest ballot, since that may be chosen already. Gaps are filled
//!    with no-ops.
//! 5. Clients send their operations to the leader, which proposes each in a slot of its own.
//! 6. Phase 2: an acceptor accepts a proposal unless it has promised a higher ballot. It writes it
//!    to its disk before it answers.
//! 7. A value is chosen once a quorum has accepted it in one ballot. Every quorum of phase 1 shares
//!    an acceptor with every quorum of phase 2, so each later leader is told of it.
//! 8. Each node applies the decisions in the order of their slots. The leader answers the client.
//! 9. A leader answers a read from its own state once a quorum has confirmed that it has promised
//!    no other ballot.
//! 10. A decision can also name the servers of later slots. A snapshot replaces the decisions that
//!     were applied.
//!
//! | what | where in the papers | here |
//! |---|---|---|
//! | the decisions on which safety rests | §2.2–§3, Flexible §3 | [`rules`] |
//! | quorums of both phases | §2.2; Flexible §3 | [`quorums`] |
//! | the servers of each slot | §3, last paragraph; LMZ | `members`, [`configuration`] |
//! | changes of the servers | §3, last paragraph; LMZ | `membership` |
//! | acceptors: promises and votes | §2.2 | `acceptor` |
//! | proposers: ballots, phase 1, elections | §2.2, §2.4, §3 | `proposer`, `contention` |
//! | the leader: phase 2, gaps, heartbeats | §3 | `leader` |
//! | linearizable reads, leases | Live §5.2 | `read`, [`lease`] |
//! | leadership transfer | | `transfer` |
//! | learners: decisions, catch-up, applying in order | §2.3, §3 | `learner`, `replica` |
//! | snapshots, truncation | Live §5.5 | `snapshot` |
//! | stable storage | §2.5; Live §5.1 | [`types::Record`], `recovery` |
//! | invariants | §2.1, §2.2 | [`invariants`] |
//!
//! Deviations from the papers, and choices where they leave one:
//! - The leader is the distinguished learner (§2.3). When it announces that a slot is decided, a
//!   node that has accepted the leader's own proposal there knows the decision. The others ask for
//!   it.
//! - A node that wants to lead first asks whether a quorum would promise (`elections = "canvass"`),
//!   so that a node that hears nobody does not depose a leader that others hear. After each failure
//!   it waits for a longer random time, which ends duels (§2.4 asks for no more).
//! - A leader that does not hear of a phase-2 quorum for an election timeout resigns.
//! - Reads need no slot: a phase-2 quorum confirms that it has promised no higher ballot. That
//!   quorum shares an acceptor with every quorum of phase 1, so no other leader had begun when the
//!   read arrived.
//! - A leader learns only from its own acceptors. So a new leader that lacks decisions which its
//!   acceptors have dropped catches up before it leads. A leader steps down if servers come to run
//!   later slots and have dropped more than it knows.
//! - An acceptor votes in a slot only if it knows by the decisions that it is one of the slot's
//!   servers. §3 does not ask for that. So a quorum that has accepted something knows, durably, why
//!   it is one, and earlier servers can be switched off once α more slots are decided.
//! - A reconfiguration names the sizes of the quorums with the members. Sizes that need not share a
//!   server are accepted only with `beyond-assumptions` in `[check]`.
//! - A leader proposes a reconfiguration only when it hears from quorums of its members. A newer
//!   command replaces one that is not proposed yet.
//! - A node whose disk has lost promises takes no part any more
//!   ([`Role::Faulty`](NodeRole::Faulty)).

use crate::shared::commands::{NEEDS_EXPIRED_LEASE, NEEDS_FOLLOWER, NEEDS_LEADER, NEEDS_MEMBER};
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::facts::log::Log;
use shaketable_sim::facts::view::View;
use shaketable_sim::facts::{Cluster, Command, Milestone, NodeLoad, Observation, Role as NodeRole, VoterSet};
use shaketable_sim::node::{Ctx, Node, Op, Recovered};
use shaketable_sim::spec::Spec;

mod acceptor;
pub mod bugs;
mod catalogue;
pub mod config;
pub mod configuration;
mod contention;
mod hunt;
pub mod invariants;
mod leader;
mod learner;
pub mod lease;
pub mod ledger;
mod members;
mod membership;
mod milestones;
mod proposer;
pub mod quorums;
mod read;
mod recovery;
mod replica;
pub mod rules;
mod snapshot;
mod swarm;
mod transfer;
pub mod types;
mod view;

pub use catalogue::descriptor;
pub use config::Config;
use contention::Contention;
use leader::Leader;
use ledger::SlotLog;
use members::Configuration;
use proposer::Candidacy;
use recovery::Persistent;
use replica::Replica;
use snapshot::Snapshots;
use types::{Ballot, Msg, MsgOf, PieceOf, RecordOf, Slot, Timer};

/// A node.
#[derive(Clone, Debug)]
pub struct Paxos<S: Spec> {
    config: Config,
    me: NodeId,
    nodes: usize,
    /// The acceptor's promise. Invariant: durable before any other node hears of it, and never
    /// falls.
    promised: Ballot,
    /// The highest ballot seen. Invariant: at least `promised`.
    seen: Ballot,
    /// The acceptor's votes, durable before any other node hears of them, and the learner's
    /// decisions.
    ledger: SlotLog<S::Op>,
    replica: Replica<S>,
    snapshots: Snapshots<PieceOf<S>>,
    role: Role<S::Op>,
    /// The election timeout, drawn again whenever the node changes its role.
    timeout: Span,
    /// Number of failed attempts to lead since the last success.
    failures: u32,
    contention: Contention,
}

/// The role of a node besides accepting and learning, with the state that only this role needs.
#[derive(Clone, Debug)]
enum Role<O> {
    Follower(Following),
    Candidate(Candidacy<O>),
    Leader(Leader<O>),
    /// The disk has lost promises (see `recovery`): the node does not promise, vote or answer.
    Faulty,
}

/// State of a follower.
#[derive(Clone, Copy, Debug, Default)]
struct Following {
    /// The ballot of its leader, if it knows one.
    leader: Option<Ballot>,
    /// When a message of a leader last arrived.
    heard: Option<Instant>,
}

impl<S: Spec> Node for Paxos<S> {
    type Config = Config;
    type Msg = MsgOf<S>;
    type Timer = Timer;
    type Record = RecordOf<S>;
    type Service = S;
    type Invariants = invariants::Safety;
    const EPOCH_NAME: &'static str = "ballot";
    const MILESTONES: &'static [Milestone] = milestones::ALL;
    const LOG: Option<fn(&Self) -> &dyn Log> = Some(|node| node);

    fn boot(config: &Config, disk: Recovered<RecordOf<S>>, ctx: &mut Ctx<'_, Self>) -> Self {
        let mut node = Paxos {
            config: *config,
            me: ctx.me(),
            nodes: ctx.nodes(),
            promised: Ballot::BOTTOM,
            seen: Ballot::BOTTOM,
            ledger: SlotLog::default(),
            replica: Replica::new(config.first()),
            snapshots: Snapshots::new(None),
            role: Role::Faulty,
            timeout: Span::ZERO,
            failures: 0,
            contention: Contention::default(),
        };
        let first_boot = disk.first_boot;
        match Persistent::recover(disk, config.rules) {
            Err(why) => ctx.note(why),
            Ok(kept) => {
                if first_boot || kept.torn {
                    // From now on an empty journal means that the disk was lost, and a damaged
                    // record that it has rotted.
                    ctx.compact(kept.records());
                    ctx.after_sync(|_| {});
                }
                (node.promised, node.seen, node.ledger) = (kept.promised, kept.promised, kept.ledger);
                if let Some(snapshot) = &kept.snapshot {
                    node.replica = Replica::restore(snapshot, config.first());
                }
                node.snapshots = Snapshots::new(kept.snapshot);
                let heard = (node.leases() && config.rules.keeps_lease_over_restart()).then(|| ctx.now());
                node.role = Role::Follower(Following { leader: None, heard });
                node.await_election(ctx);
                node.apply_chosen(ctx);
            }
        }
        node
    }

    fn on_message(&mut self, from: NodeId, msg: MsgOf<S>, ctx: &mut Ctx<'_, Self>) {
        if let Role::Faulty = self.role {
            return;
        }
        match msg {
            Msg::Canvass(ballot) => self.on_canvass(from, ballot, ctx),
            Msg::Willing { ballot, seen } => self.on_willing(from, ballot, seen, ctx),
            Msg::Prepare { ballot, from: first, handed_over } => self.on_prepare(from, ballot, first, handed_over, ctx),
            Msg::Promise { ballot, votes, dropped } => self.on_promise(from, ballot, votes, dropped, ctx),
            Msg::Accept { slot, vote, commit } => self.on_accept(from, slot, vote, commit, ctx),
            Msg::Accepted { ballot, slot } => self.on_accepted(from, ballot, slot, ctx),
            Msg::Nack(ballot) => self.on_nack(ballot, ctx),
            Msg::Heartbeat { ballot, commit, beat } => self.on_leader_heartbeat(from, ballot, commit, beat, ctx),
            Msg::Alive { ballot, beat } => self.on_alive(from, ballot, beat, ctx),
            Msg::TakeOver(ballot) => self.on_take_over(ballot, ctx),
            Msg::Lacks { first, received } => self.on_lacks(from, first, received, ctx),
            Msg::Learn { first, values, sent, commit } => self.on_learn(from, first, values, sent, commit, ctx),
            Msg::Install(part) => self.on_install(from, part, ctx),
        }
    }

    fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) {
        match &self.role {
            _ if ctx.is_overloaded() => ctx.refuse(id),
            Role::Leader(_) if S::is_read(&op) && self.config.read != config::Read::Log => self.on_read(id, op, ctx),
            Role::Leader(_) => self.on_operation(id, op, ctx),
            Role::Follower(following) => ctx.reject(id, following.leader.map(|ballot| ballot.node)),
            Role::Candidate(_) | Role::Faulty => ctx.reject(id, None),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx<'_, Self>) {
        match (timer, &self.role) {
            (Timer::Election, Role::Leader(_)) => self.check_quorum(ctx),
            (Timer::Election, Role::Follower(_) | Role::Candidate(_)) => self.campaign(ctx),
            (Timer::Heartbeat, Role::Leader(_)) => self.on_heartbeat_due(ctx),
            (Timer::Heartbeat, Role::Candidate(_)) => self.retry_catch_up(ctx),
            (Timer::Heartbeat, _) | (Timer::Election, Role::Faulty) => {}
        }
    }

    fn on_command(&mut self, command: &Command, ctx: &mut Ctx<'_, Self>) {
        match (command, &self.role) {
            // A node that has promised to follow a leader for a while has promised not to prepare.
            (Command::Campaign, Role::Follower(_) | Role::Candidate(_)) if self.keeps_to_leader(None, ctx) => {
                ctx.ignore_command(NEEDS_EXPIRED_LEASE)
            }
            (Command::Campaign, Role::Follower(_) | Role::Candidate(_)) if !self.is_needed() => {
                ctx.ignore_command(NEEDS_MEMBER)
            }
            (Command::Campaign, Role::Follower(_) | Role::Candidate(_)) => self.campaign(ctx),
            (Command::Transfer(to), Role::Leader(_)) => self.hand_over(*to, ctx),
            (Command::Reconfigure(members), Role::Leader(_)) => self.begin_reconfiguration(members, ctx),
            (Command::Campaign, _) => ctx.ignore_command(NEEDS_FOLLOWER),
            _ => ctx.ignore_command(NEEDS_LEADER),
        }
    }

    fn load(&self) -> NodeLoad {
        let mut load = NodeLoad::default();
        load.snapshot_received = self.snapshots.pieces_received(self.replica.applied());
        load
    }

    fn observe(&self) -> Observation {
        let (role, leader) = match &self.role {
            Role::Follower(following) if !self.is_needed() => {
                (NodeRole::Outsider, following.leader.map(|ballot| ballot.node))
            }
            Role::Follower(following) => (NodeRole::Follower, following.leader.map(|ballot| ballot.node)),
            Role::Candidate(_) => (NodeRole::Candidate, None),
            Role::Leader(_) => (NodeRole::Leader, Some(self.me)),
            Role::Faulty => (NodeRole::Faulty, None),
        };
        let (commit, applied) = (self.ledger.commit().get(), self.replica.applied().get());
        let reconfigurations = self.replica.configurations().latest().number;
        Observation { role, epoch: self.promised.round.get(), leader, commit, applied, reconfigurations }
    }

    fn voter_sets(&self, cluster: Cluster) -> Vec<VoterSet> {
        self.all_voter_sets(Slot::new(cluster.decided))
    }

    fn commit_quorum(&self, voters: &VoterSet) -> usize {
        self.config.configuration(voters.members.clone()).map_or(voters.quorum, |members| members.quorums().phase2())
    }

    /// Returns the bound on clock drift, if there are leases: they rely on it.
    fn clock_bound(config: &Config) -> Option<Ppm> {
        match config.read {
            config::Read::Lease(bound) => Some(bound),
            _ => None,
        }
    }

    fn lease_length(config: &Config) -> Option<Span> {
        Self::clock_bound(config).map(|_| config.election_timeout.0)
    }

    /// A leader that hears no quorum resigns within an election timeout, and nodes wait longer
    /// after each attempt that fails. Without a canvass, a node that hears nobody could depose
    /// every leader.
    fn serves_within(config: &Config, round_trip: Span) -> Option<Span> {
        let (low, high) = config.election_timeout;
        let canvass = config.elections == config::Elections::Canvass;
        (canvass && round_trip.times(4) <= low).then(|| high.times(60))
    }

    fn lease_until(&self) -> Option<Instant> {
        self.lease().map(|lease| self.config.rules.lease_end(lease))
    }

    fn details(&self) -> Vec<(&'static str, String)> {
        let mut details = vec![("promised", self.promised.to_string()), ("last", self.ledger.last().to_string())];
        if self.replica.configurations().alpha().is_some() {
            let window: Vec<String> = self.window().map(Configuration::to_string).collect();
            details.push(("servers", window.join(" → ")));
        }
        details
    }

    fn show(&self, view: &mut View<'_>) {
        view.declared_log(self, self.observe());
        self.show_proposals(view);
        view.promise(self.promised.round.get(), Some(self.promised).filter(|it| *it != Ballot::BOTTOM));
    }
}

impl<S: Spec> Paxos<S> {
    /// Returns the acceptor's promise.
    pub fn promised(&self) -> Ballot {
        self.promised
    }

    /// Returns the acceptor's votes and the learner's decisions.
    pub fn ledger(&self) -> &SlotLog<S::Op> {
        &self.ledger
    }
}
