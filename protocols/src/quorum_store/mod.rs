//! A replicated key-value store without leaders: Dynamo's consistent hashing, with strict quorums
//! that make every key a linearizable register.
//!
//! Sources: DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store", 2007; Attiya,
//! Bar-Noy & Dolev, "Sharing Memory Robustly in Message-Passing Systems" (ABD), 1995; Lamport,
//! "Paxos Made Simple", 2001.
//!
//! 1. Each key has N replicas, which follow from its hash and the members of the cluster. Any node
//!    can coordinate any operation.
//! 2. Write, phase 1: the coordinator sends `Claim` to the replicas. Each promises to accept no
//!    earlier attempt at this write. It returns the highest tag counter that it knows for the key,
//!    and the version that it has accepted for this write, if any.
//! 3. After R answers, the coordinator picks the tag: that of the latest earlier attempt at this
//!    write, or else a new one above all that were reported.
//! 4. Write, phase 2: the coordinator sends the value and its tag with `Store`. When W replicas
//!    have made them durable, it answers the client.
//! 5. Read: the coordinator sends `Ask`, waits for R answers, and picks the version with the
//!    highest tag.
//! 6. If W of the answers hold that version, the coordinator returns it. Otherwise it first stores
//!    the version at W replicas: the write-back of ABD.
//! 7. A replica that has promised a later attempt at the same write answers `Refused`. The
//!    coordinator gives that attempt two round trips to finish, and otherwise makes one that is
//!    later still. A read whose write-back is refused settles that write in this way, and then
//!    reads again.
//! 8. In the background, nodes compare their versions in pairs and bring replicas that missed a
//!    write up to date.
//!
//! | what | where in the papers | here |
//! |---|---|---|
//! | the decisions on which safety rests | Dynamo §4.5; ABD; Paxos §2.2 | [`rules`] |
//! | which nodes keep which keys | Dynamo §4.2, §4.3 | [`placement`], `layout` |
//! | N, R and W; quorum reads and writes that any node coordinates | Dynamo §4.5 | `coordinator` |
//! | versions, ordered by tags; read write-back | ABD | `coordinator`, `replica` |
//! | a write that its client repeats happens once | Paxos §2.2 | `coordinator`, `replica` |
//! | the state of a replica | | [`replica`] |
//! | anti-entropy: replicas that missed a write catch up | Dynamo §4.7 | `repair` |
//! | nodes join and leave | Dynamo §4.9; RAMBO | `membership`, `ownership` |
//! | invariants | | [`invariants`] |
//!
//! Why it works, and its limits:
//! - With R + W > N, every read quorum meets every write quorum, so every key is a linearizable
//!   register. It is no more than that: registers cannot solve consensus (Herlihy 1991). So there
//!   is no compare-and-set, and the store refuses workloads that ask for it.
//! - A client that got no answer asks another coordinator, which knows nothing of the first. If
//!   that one chose a tag of its own, the write would happen twice. So the coordinators agree on
//!   the tag of each write by Paxos, whose two phases are those of the write.
//!
//! Deviations from Dynamo:
//! - Quorums are strict: the N replicas of a key are fixed, and no other node stands in for one
//!   that is down. So a key is unavailable while too few of its replicas can be reached. Sloppy
//!   quorums and hinted handoff (§4.6) would break linearizability: the store that has them is
//!   `dynamo`.
//! - Versions are ordered by tags and not by vector clocks: there are no siblings.
//! - Changes of the members are decided by consensus, one at a time. A [`Store`] by itself has
//!   fixed members.
//! - A replica keeps something of every write, tombstones included, and its journal only grows.
//! - Replicas compare one hash over all keys that two of them share, and not trees of hashes.

use crate::shared::repeats::Repeats;
use std::collections::BTreeMap;

use shaketable_sim::base::id::{Key, NodeId, OpId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::facts::{Cluster, Observation, Role, VoterSet};
use shaketable_sim::node::{Ctx, Node, Op, Recovered};
use shaketable_sim::spec::Spec;

pub mod bugs;
mod catalogue;
pub mod config;
mod coordinator;
mod envelope;
pub mod hunt;
pub mod invariants;
mod key_map;
pub mod layout;
pub mod membership;
mod milestones;
mod ownership;
pub mod placement;
mod repair;
pub mod replica;
pub mod rules;
mod swarm;
pub mod types;
mod view;

pub use catalogue::descriptor;
pub use config::Config;
use coordinator::{Repairs, Task, Told};
use envelope::{Envelope, Stamp};
use ownership::{Ownership, View};
use repair::Summaries;
use replica::Replica;
use types::{Call, Msg, Record, Tag, Timer};

/// A node: a replica of some keys, and a coordinator for the clients that ask it.
#[derive(Clone, Debug)]
pub struct Store<S: Spec> {
    config: Config,
    ring: Ownership,
    is_member: bool,
    /// `None` if the disk has lost promises: then the node takes no part.
    replica: Option<Replica<S::State>>,
    tasks: Map<Call, Task<S>>,
    /// The keys whose repair waits for earlier ones, the next one last.
    unrepaired: Vec<Key>,
    repeats: Repeats,
    repairs: BTreeMap<Key, Repairs>,
    /// Whether a replica has refused one of this node's calls since it booted.
    has_been_refused: bool,
    /// The next call.
    next: Call,
    /// Every write that this node has seen settled since it booted, in order, with its key and tag.
    settled: Vec<(Key, OpId, Tag)>,
    /// Number of comparisons with other nodes.
    comparisons: usize,
    /// Number of calls that it has received as a replica since it booted.
    served: u64,
    summaries: Summaries,
}

impl<S: Spec> Node for Store<S> {
    type Config = Config;
    type Msg = Msg<S::State>;
    type Timer = Timer;
    type Record = Record<S::State>;
    type Service = S;
    type Invariants = invariants::Register;

    fn boot(config: &Config, disk: Recovered<Record<S::State>>, ctx: &mut Ctx<'_, Self>) -> Self {
        Store::start(config, &disk, ctx)
    }

    fn on_message(&mut self, from: NodeId, msg: Msg<S::State>, ctx: &mut Ctx<'_, Self>) {
        if self.replica.is_some() {
            self.receive(from, msg, Stamp::default(), ctx);
        }
    }

    fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) {
        self.coordinate(id, op, ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx<'_, Self>) {
        self.expire(timer, ctx);
    }

    fn observe(&self) -> Observation {
        let role = if self.replica.is_some() { Role::Peer } else { Role::Faulty };
        Observation { role, ..Observation::default() }
    }

    /// Returns the replicas of each key, with the larger of R and W as their quorum (strict
    /// quorums).
    fn voter_sets(&self, cluster: Cluster) -> Vec<VoterSet> {
        self.ring.voter_sets(cluster.keys, self.config.read_quorum.max(self.config.write_quorum))
    }

    fn voters_of(&self, key: Key) -> Option<VoterSet> {
        let members = self.ring.table.replicas(key).iter().copied().collect();
        Some(VoterSet { members, quorum: self.config.read_quorum.max(self.config.write_quorum) })
    }

    fn shares_voter_sets(&self, other: &Self) -> bool {
        self.ring.view == other.ring.view
    }

    fn load(&self) -> shaketable_sim::facts::NodeLoad {
        let mut load = shaketable_sim::facts::NodeLoad::default();
        load.served = Some(self.served);
        load
    }

    fn details(&self) -> Vec<(&'static str, String)> {
        vec![("tasks", self.tasks.len().to_string())]
    }

    fn show(&self, view: &mut shaketable_sim::facts::view::View<'_>) {
        self.show_keys(view);
    }
}

impl<S: Spec> Store<S> {
    /// Returns the state of its replica, or `None` if its disk has lost promises.
    pub fn replica(&self) -> Option<&Replica<S::State>> {
        self.replica.as_ref()
    }

    /// Returns the nodes that keep a key, the most preferred first.
    pub fn replicas(&self, key: Key) -> Vec<NodeId> {
        self.ring.of(key).iter().copied().take(self.config.replicas).collect()
    }

    fn start<N: Envelope<S>>(config: &Config, disk: &Recovered<N::Record>, ctx: &mut Ctx<'_, N>) -> Self {
        let replica = match Replica::recover(disk, N::content) {
            Ok((replica, torn)) => {
                if torn {
                    ctx.compact(disk.records.iter().filter_map(intact).collect());
                }
                if disk.first_boot || disk.records.iter().filter_map(intact).next().is_none() {
                    ctx.write(Record::Formatted.into());
                }
                ctx.after_sync(|_| {});
                Some(replica)
            }
            Err(why) => {
                ctx.note(why);
                None
            }
        };
        let ring = Ownership::initial(config, ctx.nodes());
        let store = Store {
            config: config.clone(),
            is_member: ring.view.members.contains(&ctx.me()),
            ring,
            replica,
            tasks: Map::new(),
            unrepaired: Vec::new(),
            repeats: Repeats::default(),
            repairs: BTreeMap::new(),
            has_been_refused: false,
            next: Call(ctx.rng().next() >> 1), // Room for 2⁶³ calls until the next restart.
            settled: Vec::new(),
            comparisons: 0,
            served: 0,
            summaries: Summaries::default(),
        };
        if store.replica.is_some() {
            store.await_comparison(ctx);
        }
        store
    }

    fn receive<N: Envelope<S>>(&mut self, from: NodeId, msg: Msg<S::State>, stamp: Stamp, ctx: &mut Ctx<'_, N>) {
        match msg {
            Msg::Ask { call, .. } | Msg::Claim { ballot: types::Ballot { call, .. }, .. }
                if !self.repeats.admit(from, call, ctx) => {}
            Msg::Ask { .. } | Msg::Claim { .. } | Msg::Store { .. } => {
                self.served += 1;
                self.serve(from, msg, stamp.epoch, ctx);
            }
            Msg::Told { call, newest } => {
                self.on_told(from, call, Told { newest, is_contested: stamp.is_contested }, ctx)
            }
            Msg::Claimed { call, highest, accepted } => self.on_claimed(from, call, highest, accepted, ctx),
            Msg::Stored { call } => self.on_stored(from, call, ctx),
            Msg::Refused { call, promised } => self.on_refused(call, promised),
            Msg::Compare { digest } => self.on_compare(from, digest, ctx),
            Msg::Differs { newest } => self.on_differs(from, &newest, ctx),
        }
    }

    fn expire<N: Envelope<S>>(&mut self, timer: Timer, ctx: &mut Ctx<'_, N>) {
        match timer {
            Timer::AskAgain(call) => self.ask_again(call, ctx),
            Timer::Compare => self.compare(ctx),
        }
    }

    fn stamp(&self) -> Stamp {
        Stamp { epoch: self.ring.view.epoch, is_contested: false }
    }

    /// Moves to a later version of the ring, and drops the keys that have left this node.
    fn enter<N: Envelope<S>>(&mut self, view: View, ctx: &mut Ctx<'_, N>) {
        assert!(view.epoch > self.ring.view.epoch, "epochs only grow");
        self.is_member = view.members.contains(&ctx.me());
        (self.ring, self.summaries) = (Ownership::new(view, &self.config), Summaries::default());
        self.replica.iter_mut().for_each(|replica| replica.retain_keys(|key| self.ring.of(key).contains(&ctx.me())));
        self.restart_calls(ctx);
    }

    /// Answers a coordinator, as a replica. Everything in the answer is durable before it is sent.
    fn serve<N: Envelope<S>>(&mut self, from: NodeId, msg: Msg<S::State>, epoch: u64, ctx: &mut Ctx<'_, N>) {
        let mut stamp = Stamp { epoch, is_contested: false };
        let rules = self.config.rules;
        let Some(replica) = &mut self.replica else { return };
        let (record, answer) = match msg {
            Msg::Ask { call, key } => {
                let newest = replica.newest(key);
                // Before the first transfer, every version was accepted before any later promise.
                stamp.is_contested =
                    epoch > 0 && newest.is_some_and(|it| replica.promised(key, it.version.op) > Some(it.ballot));
                (None, Msg::Told { call, newest: newest.cloned() })
            }
            Msg::Claim { ballot, key, op } => {
                let call = ballot.call;
                match replica.claim(key, op, ballot, rules) {
                    Ok(record) => {
                        let highest = replica.newest(key).map_or(0, |newest| newest.version.tag.counter);
                        (record, Msg::Claimed { call, highest, accepted: replica.accepted(key, op).cloned() })
                    }
                    Err(promised) => (None, Msg::Refused { call, promised }),
                }
            }
            Msg::Store { call, key, proposal } => match replica.store(key, proposal, rules) {
                Ok(record) => (record, Msg::Stored { call }),
                Err(promised) => (None, Msg::Refused { call, promised }),
            },
            _ => return,
        };
        if let Some(record) = record {
            replica.apply(&record);
            ctx.write(record.into());
        }
        // An answer that writes nothing may still report records that are written and not yet
        // durable.
        ctx.after_sync(|ctx| ctx.send(from, N::message(answer, stamp)));
    }
}

fn intact<R: Clone>(stored: &shaketable_sim::machine::Stored<R>) -> Option<R> {
    match stored {
        shaketable_sim::machine::Stored::Intact(record) => Some(record.clone()),
        shaketable_sim::machine::Stored::Damaged => None,
    }
}
