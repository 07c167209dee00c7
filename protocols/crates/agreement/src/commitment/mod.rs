//! Atomic commitment: transactions on lists of which each node has some. Either all nodes carry one
//! out, or none does.
//!
//! Sources: Gray & Lamport, "Consensus on Transaction Commit", 2006 (Commit §); Bernstein,
//! Hadzilacos & Goodman, "Concurrency Control and Recovery in Database Systems", 1987 (Recovery §,
//! by chapter); Skeen, "Nonblocking Commit Protocols", 1981.
//!
//! Two-phase commit:
//! 1. A client sends its transaction to the node that has the lowest of its lists. That node
//!    *coordinates* it: it asks all *participants*, which have the lists, to prepare.
//! 2. A participant locks its lists. If a younger transaction holds one of them, the older waits;
//!    if an older one does, the younger is turned away, which is a no.
//! 3. It reads, makes durable what it would append, and votes yes. From then on it is *in doubt*:
//!    it must neither append nor let go of its locks until it knows the decision.
//! 4. If all have voted yes, the coordinator decides to commit. Once that is durable, it answers
//!    the client and tells the participants.
//! 5. If one has voted no, or takes too long, it aborts and tells everybody. It keeps no record of
//!    that, and its client tries again.
//! 6. A participant carries out the decision, frees its locks and confirms a commit. When all have,
//!    the coordinator forgets it.
//! 7. A participant that stays in doubt asks the coordinator. One that knows nothing of the
//!    transaction says that it was aborted.
//!
//! So all participants wait while their coordinator is down: the protocol *blocks*. Three-phase
//! commit does not:
//!
//! 8. Between 3 and 4, the coordinator tells all participants that all have voted yes, and commits
//!    when all that are up have confirmed that.
//! 9. If the coordinator is down, the first participant that is up takes its place. If any that is
//!    up knows that all have voted yes, it commits, after it has told the others; else it aborts.
//!
//! That is right only if nobody takes a node for down that is up. A partition makes both sides
//! decide, each for itself.
//!
//! ```text
//! client      n1 (k1)            n2 (k2)     n3 (k3)
//!   |            |                  |           |
//!   |--append--->|--Prepare-------->|---------->|  step 1
//!   |            |<------Vote yes---|-----------|  step 3
//!   |            |                  |           |  step 4: the decision is durable
//!   |<--ok-------|--Decide commit-->|---------->|  step 4
//!   |            |<------Done-------|-----------|  step 6
//! ```
//!
//! | what | where | here |
//! |---|---|---|
//! | the decisions on which safety rests | Commit §2, §3; Recovery §3, §7 | [`rules`] |
//! | votes, decisions, and answers to those in doubt | Commit §3 | [`coordinator`] |
//! | locks, preparing, carrying out | Recovery §3; Commit §3 | [`participant`] |
//! | deciding without the coordinator | Recovery §7; Skeen 1981 | `takeover` |
//! | invariants | Commit §2, §3 | [`invariants`] |
//! | exhaustive exploration of one transaction | | [`small`] |
//!
//! Aborts are not logged, so a duplicated request could commit after its coordinator has aborted
//! and restarted. Both protocols declare connected clients, which rules that out.

use shaketable_sim::base::id::{Key, NodeId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::facts::{Cluster, Milestone, Observation, Role, VoterSet};
use shaketable_sim::node::{Ctx, Node, Recovered};
use shaketable_sim::spec::any::{self, Any};

pub mod bugs;
pub mod config;
pub mod coordinator;
mod hunt;
pub mod invariants;
mod milestones;
pub mod participant;
pub mod rules;
pub mod small;
mod stable;
mod swarm;
mod takeover;
pub mod three_phase;
pub mod two_phase;
pub mod types;

use shaketable_protocols::shared::locking::Lists;

use config::{Config, Phases};
use coordinator::Coordinated;
use participant::{Asked, Branch};
use stable::Outcomes;
use types::{Changes, Msg, News, Record, Timer, Word};

/// A node.
#[derive(Clone, Debug)]
pub struct AtomicCommit {
    config: Config,
    me: NodeId,
    nodes: usize,
    /// Whether votes or decisions were lost with the disk: then it takes no part.
    faulty: bool,
    lists: Lists,
    /// The transactions that this node coordinates.
    coordinated: Map<RequestId, Coordinated>,
    /// Its parts of transactions that it is about to vote for, or has voted for.
    branches: Map<RequestId, Branch>,
    /// Its parts of older transactions that wait for locks.
    waiting: Vec<Asked>,
    outcomes: Outcomes,
    news: Changes,
}

impl Node for AtomicCommit {
    type Config = Config;
    type Msg = Msg;
    type Timer = Timer;
    type Record = Record;
    type Service = Any;
    type Invariants = invariants::Atomicity;

    const MILESTONES: &'static [Milestone] = milestones::ALL;

    fn boot(config: &Config, disk: Recovered<Record>, ctx: &mut Ctx<'_, Self>) -> Self {
        let mut node = AtomicCommit {
            config: *config,
            me: ctx.me(),
            nodes: ctx.nodes(),
            faulty: false,
            lists: Lists::new(),
            coordinated: Map::new(),
            branches: Map::new(),
            waiting: Vec::new(),
            outcomes: Outcomes::new(),
            news: Changes::default(),
        };
        match node.restore(disk, ctx) {
            Ok(()) => node.resume(ctx),
            Err(why) => {
                node.faulty = true;
                ctx.note(why);
            }
        }
        node
    }

    fn on_message(&mut self, from: NodeId, Msg { id, word }: Msg, ctx: &mut Ctx<'_, Self>) {
        self.news.0.clear();
        if self.faulty {
            return;
        }
        match word {
            Word::Prepare { participants, steps } => self.on_prepare(Asked { id, participants, steps }, ctx),
            Word::Prepared => self.on_prepared(id, ctx),
            Word::Vote(vote) => self.on_vote(from, id, vote, ctx),
            Word::PreCommit(answer) => self.on_pre_commit(from, id, answer, ctx),
            Word::Ready => self.on_ready(from, id, ctx),
            Word::Decided => self.on_decided(id, ctx),
            Word::Decide(decision) => self.on_decide(from, id, decision, ctx),
            Word::Done => self.on_done(from, id, ctx),
            Word::Ask if self.is_three_phase() => self.tell_state(from, id, ctx),
            Word::Ask => self.on_ask(from, id, ctx),
            Word::State(standing) => self.on_state(from, id, standing),
        }
    }

    fn on_request(&mut self, id: RequestId, op: any::Op, ctx: &mut Ctx<'_, Self>) {
        self.news.0.clear();
        match op {
            _ if ctx.is_overloaded() => ctx.refuse(id),
            any::Op::Lists(op) if !self.faulty => self.begin(id, op, ctx),
            _ => ctx.reject(id, None),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx<'_, Self>) {
        self.news.0.clear();
        match timer {
            Timer::Votes(id) => self.abort(id, ctx),
            Timer::Readies(id) => drop(self.commit_if_ready(id, true, ctx)),
            Timer::Tell(id) => self.tell_again(id, ctx),
            Timer::InDoubt(id) => self.on_doubt(id, ctx),
            Timer::States(id) => self.take_over(id, ctx),
        }
    }

    fn observe(&self) -> Observation {
        let role = if self.faulty { Role::Faulty } else { Role::Peer };
        Observation { role, ..Observation::default() }
    }

    /// Each node has lists that no other has, so all are needed to serve everybody.
    fn voter_sets(&self, cluster: Cluster) -> Vec<VoterSet> {
        let quorum = self.config.survivors.unwrap_or(cluster.nodes);
        vec![VoterSet { members: NodeId::all(cluster.nodes).collect(), quorum }]
    }

    fn voters_of(&self, list: Key) -> Option<VoterSet> {
        Some(VoterSet::majority([self.owner(list)].into()))
    }

    fn details(&self) -> Vec<(&'static str, String)> {
        let names = |ids: &mut dyn Iterator<Item = &RequestId>| {
            let names: Vec<String> = ids.map(ToString::to_string).collect();
            if names.is_empty() { "none".to_owned() } else { names.join(" ") }
        };
        vec![("coordinates", names(&mut self.coordinated.keys())), ("in doubt", names(&mut self.branches.keys()))]
    }
}

impl AtomicCommit {
    /// Returns the lists of this node, with everything that has committed.
    pub fn lists(&self) -> &Lists {
        &self.lists
    }

    /// Returns the transactions that this node coordinates.
    pub fn coordinated(&self) -> &Map<RequestId, Coordinated> {
        &self.coordinated
    }

    /// Returns this node's parts of transactions that it does not know to be decided.
    pub fn branches(&self) -> &Map<RequestId, Branch> {
        &self.branches
    }

    /// Returns what has changed in the last event.
    pub fn news(&self) -> &[(RequestId, News)] {
        &self.news.0
    }
}
