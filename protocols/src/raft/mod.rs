//! Raft: a replicated state machine with a strong leader.
//!
//! Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended Version)",
//! 2014 (cited by §), and Ongaro, "Consensus: Bridging Theory and Practice", 2014 (cited as thesis
//! §).
//!
//! The algorithm in ten steps:
//! 1. Time is divided into terms. A server that hears of a higher term adopts it and becomes a
//!    follower.
//! 2. A follower that hears of no leader for an election timeout becomes a candidate: it raises its
//!    term, votes for itself and asks the others for their votes.
//! 3. A server votes once a term, and only for a candidate whose log is at least as up to date as
//!    its own. A candidate with the votes of a majority leads, so a term has at most one leader.
//! 4. Clients send their operations to the leader. It appends each to its log as an entry with its
//!    term.
//! 5. The leader sends new entries to its followers, together with index and term of the entry
//!    before them. A follower that does not have that entry rejects them, and the leader tries an
//!    earlier one.
//! 6. A follower deletes entries that conflict with the leader's, writes the new ones to its disk
//!    and acknowledges them.
//! 7. An entry of the leader's own term is committed once a majority has it, and with it all
//!    entries before it. No later leader lacks them, since a majority would not have voted for it.
//! 8. Each server applies committed entries in order. The leader answers the client.
//! 9. A leader answers a read from its own state once a majority has confirmed that it still leads.
//! 10. The members are changed by entries, too. A snapshot replaces the applied part of a log.
//!
//! | what | where in the papers | here |
//! |---|---|---|
//! | the decisions on which safety rests | §5.1–§5.4, §8 | [`rules`] |
//! | terms, votes, elections | §5.1, §5.2, §5.4.1 | `election` |
//! | pre-vote, check-quorum | thesis §9.6, §6.2 | `election` |
//! | a follower's log and commit index | §5.3 | `replication` |
//! | a leader's appends and commitment | §5.3, §5.4.2; thesis §10.2 | `leader` |
//! | a leader's view of its followers, pipelining | §5.3; thesis §10.2 | `progress` |
//! | leadership transfer | thesis §3.10 | `transfer` |
//! | members, learners, quorums | §6; thesis ch. 4 | `members`, [`configuration`] |
//! | changes of membership | §6; thesis ch. 4 | [`configuration`], `membership` |
//! | linearizable reads | §8; thesis §6.4, §6.4.1 | `read`, [`lease`] |
//! | a server whose disk was lost comes back | thesis §11.7.3 | [`rejoin`] |
//! | snapshots and log compaction | §7, Figure 13; thesis ch. 5 | `snapshot` |
//! | the state machine and its sessions | §8; thesis §6.3 | `machine` |
//! | persistent state | Figure 2; thesis §3.8, §11.7.3 | [`types::Record`], `recovery` |
//! | the five properties | Figure 3 | [`invariants`] |
//!
//! Deviations from the papers:
//! - A message does not say who sent it: the network does.
//! - Vote requests are not repeated. If they are lost and the election fails, another one follows.
//! - A new leader appends a no-op at once, as §8 asks for the sake of reads. This also commits the
//!   entries that its predecessors left.
//! - A follower that rejects AppendEntries hints at the last entry on which the logs could agree.
//!   This serves the purpose of the optimisation at the end of §5.3, in at most one round trip a
//!   term, on either side.
//! - Heartbeats carry the last entry up to which leader and follower are known to agree, and not
//!   the leader's last entry, so that they may overtake the entries before them.
//! - A server refuses a pre-vote within the shortest election timeout after it has heard of a
//!   leader. Real vote requests are not refused for that (thesis §4.2.3), since pre-vote already
//!   keeps out candidates that cannot win; they are with leases, and with check-quorum without
//!   pre-vote while members change. With plain elections, servers that have left the cluster
//!   disturb its members.
//! - Applied state is volatile: after a crash it is built again from snapshot and log.
//! - A chunk of a snapshot holds a number of objects and sessions, not of bytes. Followers
//!   acknowledge each chunk as they do entries. A server drops the entries that its snapshot
//!   replaces, and sends the snapshot to a follower that lacks them.
//! - A server whose disk has lost promises takes no part ([`Role::Faulty`](NodeRole::Faulty)) until
//!   it has left the cluster and is made a member again.
//! - A learner is promoted as soon as it has everything that was in the log an election timeout
//!   ago, and not after a number of rounds (thesis §4.2.1). A leader makes no change by which the
//!   cluster would depend on lagging servers, and aborts one that needs a server which is too slow.
//! - A leader that has committed its own removal tells another server to stand for election.

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::facts::{self, Cluster, Command, Milestone, NodeLoad, Observation, Role as NodeRole, VoterSet};
use shaketable_sim::node::{Ctx, Effect, Node, Op, Recovered};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::sessions::Service;

pub mod bugs;
mod catalogue;
mod catch_up;
pub mod config;
pub mod configuration;
mod election;
pub mod hunt;
pub mod invariants;
mod leader;
pub mod lease;
pub mod log;
mod machine;
mod members;
mod membership;
pub mod milestones;
mod progress;
mod read;
mod recovery;
pub mod rejoin;
mod replication;
pub mod rules;
mod snapshot;
pub mod swarm;
mod ticks;
mod transfer;
pub mod types;
mod view;

pub use catalogue::descriptor;
pub use config::Config;
use election::{Candidacy, Following};
use leader::Leader;
use log::Log;
use machine::Machine;
use members::{Configuration, Standing};
use membership::Membership;
use recovery::Persistent;
use snapshot::Incoming;

use crate::shared::commands::{
    NEEDS_EXPIRED_LEASE, NEEDS_FOLLOWER, NEEDS_LEADER, NEEDS_MEMBER, NEEDS_NO_TRANSFER, NEEDS_OTHER_VOTER,
};
use crate::shared::compaction::SnapshotSize;
use types::{DiskLossId, LogIndex, Msg, MsgOf, PieceOf, RecordOf, Snapshot, Term, Timer};

/// A server.
#[derive(Clone, Debug)]
pub struct Raft<S: Spec> {
    config: Config,
    me: NodeId,
    nodes: usize,
    /// `currentTerm`. Invariant: written to the journal before anything is sent that reveals it,
    /// and never falls.
    term: Term,
    /// `votedFor`. Invariant: as for `term`; within one term it changes from none to one, and no
    /// more.
    vote: Option<NodeId>,
    /// The log. Invariant: as for `term`, except that a leader sends entries before they are
    /// durable, and counts itself only then.
    log: Log<S::Op>,
    /// `commitIndex`. Invariant: never falls until the server restarts.
    commit: LogIndex,
    /// The configurations in the log. Invariant: all of them, and no others.
    membership: Membership,
    machine: Machine<S>,
    role: Role<S>,
    /// The election timeout, drawn again whenever the server changes its role.
    timeout: Span,
    /// `None` if its timers are continuous.
    ticks: Option<ticks::Ticks>,
    /// The snapshot that replaces the entries before the log. Invariant: as for `log`; there is one
    /// exactly if the log does not begin at 1.
    snapshot: Option<Snapshot<PieceOf<S>>>,
    snapshot_size: SnapshotSize,
    incoming: Option<Incoming<PieceOf<S>>>,
    /// The entry from which on the server takes part: 0 if its disk was never lost. Invariant: as
    /// for `term`.
    rejoined: LogIndex,
}

/// The role of a server, with the state that only this role needs: to change the role is to discard
/// that state.
#[derive(Clone, Debug)]
#[repr(u8)] // An explicit tag is cheaper to match.
enum Role<S: Spec> {
    Follower(Following),
    Candidate(Candidacy),
    Leader(Box<Leader<S>>),
    /// The disk has lost promises (see `recovery`): the server does not vote, acknowledge or
    /// answer. `None` until that is written down: the disk had lost them without a sign.
    Faulty(Option<DiskLossId>),
}

impl<S: Spec> Node for Raft<S> {
    type Config = Config;
    type Msg = MsgOf<S>;
    type Timer = Timer;
    type Record = RecordOf<S>;
    type Service = S;
    type Invariants = invariants::RaftInvariants;
    const EPOCH_NAME: &'static str = "term";
    const MILESTONES: &'static [Milestone] = milestones::ALL;
    const LOG: Option<fn(&Self) -> &dyn facts::log::Log> = Some(|server| server);

    fn boot(config: &Config, disk: Recovered<RecordOf<S>>, ctx: &mut Ctx<'_, Self>) -> Self {
        let first_boot = disk.first_boot;
        let kept = Persistent::recover(disk, config.rules);
        let first = Configuration::first(config.first_members(ctx.nodes()).collect());
        let mut server = Raft {
            config: *config,
            me: ctx.me(),
            nodes: ctx.nodes(),
            term: Term::ZERO,
            vote: None,
            log: Log::default(),
            commit: LogIndex::ZERO,
            membership: Membership::new(ctx.me(), first, config.rules),
            machine: Machine::new(),
            role: Role::Follower(Following::default()),
            timeout: Span::ZERO,
            ticks: config.tick.map(|period| ticks::Ticks::new(period, ctx)),
            snapshot: None,
            snapshot_size: SnapshotSize::default(),
            incoming: None,
            rejoined: LogIndex::ZERO,
        };
        match kept {
            Err(why) => {
                ctx.note(why);
                ctx.reached(milestones::DISK_DISTRUSTED);
                server.role = Role::Faulty(Some(DiskLossId::new(ctx.rng())));
            }
            Ok(kept) => {
                if kept.torn {
                    ctx.reached(milestones::TORN_RECORD_CUT);
                }
                if first_boot || kept.torn {
                    // From now on an empty journal means that the disk was lost, and a damaged
                    // record that it has rotted.
                    ctx.compact(kept.records());
                    ctx.after_sync(|_| {});
                }
                if let Some(snapshot) = &kept.snapshot {
                    (server.machine, server.commit) = (Machine::restore(snapshot), snapshot.last.index);
                }
                (server.term, server.vote, server.log) = (kept.term, kept.vote, kept.log);
                (server.snapshot, server.rejoined) = (kept.snapshot, kept.rejoined);
                server.membership.restart(server.machine.configuration());
                let first = server.log.start().index.next();
                server.membership.extend(first, server.log.slice(first, usize::MAX));
                let heard = server.leases().then(|| ctx.now());
                server.role = Role::Follower(Following { leader: None, heard });
                server.await_election(ctx);
            }
        }
        server
    }

    #[inline(always)]
    fn on_message(&mut self, from: NodeId, msg: MsgOf<S>, ctx: &mut Ctx<'_, Self>) {
        if let Role::Faulty(loss) = self.role {
            return self.on_message_when_lost(from, msg, loss, ctx);
        }
        match msg {
            Msg::RequestPreVote(request) => self.on_request_pre_vote(from, request, ctx),
            Msg::PreVote(vote) => self.on_pre_vote(from, vote, ctx),
            Msg::RequestVote(request) => self.on_request_vote(from, request, ctx),
            Msg::Vote(vote) => self.on_vote(from, vote, ctx),
            Msg::AppendEntries(append) => self.on_append_entries(from, append, ctx),
            Msg::Appended(reply) => self.on_appended(from, reply, ctx),
            Msg::Durable(durable) => self.on_durable(durable, ctx),
            Msg::TimeoutNow(term) => self.on_timeout_now(term, ctx),
            Msg::InstallSnapshot(install) => self.on_install_snapshot(from, install, ctx),
            Msg::Lost(loss) => self.on_lost(from, loss, ctx),
            Msg::Rejoin(_) => {} // It has.
        }
    }

    fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) {
        match &self.role {
            _ if ctx.is_overloaded() => ctx.refuse(id),
            Role::Leader(leader) if leader.transfer.is_some() => ctx.reject(id, None),
            Role::Leader(_) if S::is_read(&op) && self.config.read != config::Read::Log => self.on_read(id, op, ctx),
            Role::Leader(_) => self.on_operation(id, op, ctx),
            Role::Follower(following) => ctx.reject(id, following.leader),
            Role::Candidate(_) | Role::Faulty(_) => ctx.reject(id, None),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx<'_, Self>) {
        match (timer, &self.role) {
            (Timer::Election, Role::Leader(_)) => self.check_quorum(ctx),
            (Timer::Election, Role::Follower(_) | Role::Candidate(_)) => self.campaign(ctx),
            (Timer::Heartbeat, _) => self.on_heartbeat(ctx),
            (Timer::Transfer, _) => self.abort_transfer(),
            (Timer::Election, Role::Faulty(_)) => {}
        }
    }

    fn on_command(&mut self, command: &Command, ctx: &mut Ctx<'_, Self>) {
        match (command, &self.role) {
            // A server that has promised not to vote has promised not to stand.
            (Command::Campaign, _)
                if self.leases() && self.hears_a_leader(ctx) && !matches!(self.role, Role::Leader(_)) =>
            {
                ctx.ignore_command(NEEDS_EXPIRED_LEASE)
            }
            (Command::Campaign, Role::Follower(_) | Role::Candidate(_)) if !self.may_campaign() => {
                ctx.ignore_command(NEEDS_MEMBER)
            }
            (Command::Campaign, Role::Follower(_) | Role::Candidate(_)) => self.campaign(ctx),
            (Command::Transfer(to), Role::Leader(_)) if *to == self.me || !self.configuration().is_voter(*to) => {
                ctx.ignore_command(NEEDS_OTHER_VOTER)
            }
            (Command::Transfer(_), Role::Leader(leader)) if leader.transfer.is_some() => {
                ctx.ignore_command(NEEDS_NO_TRANSFER)
            }
            (Command::Transfer(to), Role::Leader(_)) => self.begin_transfer(*to, ctx),
            (Command::Reconfigure(voters), Role::Leader(_)) => self.begin_reconfiguration(voters, ctx),
            (Command::Campaign, _) => ctx.ignore_command(NEEDS_FOLLOWER),
            _ => ctx.ignore_command(NEEDS_LEADER),
        }
    }

    fn learners(&self) -> Vec<NodeId> {
        NodeId::all(self.nodes).filter(|&server| self.configuration().is_learner(server)).collect()
    }

    fn load(&self) -> NodeLoad {
        let mut load = NodeLoad::default();
        load.snapshot_received = self.snapshot_received();
        load
    }

    fn observe(&self) -> Observation {
        let (role, leader) = match &self.role {
            Role::Follower(following) => (self.follower_role(), following.leader),
            Role::Candidate(_) => (NodeRole::Candidate, None),
            Role::Leader(_) => (NodeRole::Leader, Some(self.me)),
            Role::Faulty(_) => (NodeRole::Faulty, None),
        };
        let (commit, applied) = (self.commit.get(), self.machine.applied().get());
        let reconfigurations = self.machine.configuration().map_or(0, Configuration::number);
        Observation { role, epoch: self.term.get(), leader, commit, applied, reconfigurations }
    }

    fn voter_sets(&self, cluster: Cluster) -> Vec<VoterSet> {
        self.all_voter_sets(LogIndex::new(cluster.decided))
    }

    /// Returns the bound on clock drift, if there are leases: they rely on it.
    fn clock_bound(config: &Config) -> Option<Ppm> {
        match config.read {
            config::Read::Lease(bound) => Some(bound),
            _ => None,
        }
    }

    fn lease_length(config: &Config) -> Option<Span> {
        Self::clock_bound(config).map(|_| config.shortest_timeout())
    }

    /// A leader that hears no quorum steps down within an election timeout, and a few elections may
    /// fail. Without check-quorum, one that is heard and does not hear would stay.
    fn serves_within(config: &Config, round_trip: Span) -> Option<Span> {
        let (low, high) = (config.shortest_timeout(), config.election_timeout.1);
        let may_stay = config.elections == config::Elections::Plain;
        (!may_stay && round_trip.times(4) <= low).then(|| high.times(30))
    }

    /// A server that has rejoined the cluster has everything again once it may vote.
    fn is_restored(&self) -> bool {
        !matches!(self.role, Role::Faulty(_)) && self.takes_part()
    }

    fn lease_until(&self) -> Option<Instant> {
        self.lease().map(|lease| self.config.rules.lease_end(lease))
    }

    fn details(&self) -> Vec<(&'static str, String)> {
        self.describe()
    }
}

impl<S: Spec> Raft<S> {
    /// Returns how it is set up.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// Returns its current term.
    pub fn term(&self) -> Term {
        self.term
    }

    /// Returns the candidate that it has voted for in that term.
    pub fn vote(&self) -> Option<NodeId> {
        self.vote
    }

    /// Returns its log.
    pub fn log(&self) -> &Log<S::Op> {
        &self.log
    }

    /// Returns the snapshot that replaces the entries before its log.
    pub fn snapshot(&self) -> Option<&Snapshot<PieceOf<S>>> {
        self.snapshot.as_ref()
    }

    /// Returns the index of the last entry that it knows to be committed.
    pub fn commit(&self) -> LogIndex {
        self.commit
    }

    /// Returns its replica of the service: what the applied entries have made.
    pub fn service(&self) -> &Service<S> {
        self.machine.service()
    }

    /// Returns the index of the last entry that it has applied.
    pub fn applied(&self) -> LogIndex {
        self.machine.applied()
    }

    fn follower_role(&self) -> NodeRole {
        match self.in_force().standing(self.me) {
            Standing::Voter => NodeRole::Follower,
            Standing::Learner => NodeRole::Learner,
            Standing::Outsider => NodeRole::Outsider,
        }
    }

    /// Sends a message that reveals this server's term, vote or log, once all of those are durable.
    /// There is no need to know whether they already are: a sync with nothing to do returns at
    /// once.
    #[inline(always)]
    #[track_caller]
    fn send_after_sync(to: NodeId, msg: MsgOf<S>, ctx: &mut Ctx<'_, Self>) {
        ctx.pass(Some(Effect::Sync { held: 1 }));
        ctx.send(to, msg);
    }

    /// Applies the entries that are committed and not yet applied, and answers their clients.
    fn apply_committed(&mut self, ctx: &mut Ctx<'_, Self>) {
        while self.machine.applied() < self.commit {
            let index = self.machine.applied().next();
            let Some(entry) = self.log.get(index) else { break };
            let applied = self.machine.apply(&entry.payload, self.config.rules);
            if applied.duplicate {
                ctx.reached(milestones::DUPLICATE_ABSORBED);
            }
            if let Role::Leader(leader) = &mut self.role
                && let Some(request) = leader.take_request(index)
                && let Some(ret) = applied.ret
            {
                ctx.reply(request, ret.clone());
            }
        }
        self.compact_if_due(ctx);
    }
}
