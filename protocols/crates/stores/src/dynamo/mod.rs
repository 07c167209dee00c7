//! Dynamo: a replicated key-value store that can always be written, at the price of
//! linearizability.
//!
//! Source: DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store", SOSP 2007.
//!
//! 1. Consistent hashing gives each key a preference list of the ring's members. The first N of
//!    them own the key, and clients go to a node that is preferred for it.
//! 2. Get: the coordinator asks the first N healthy nodes of the list. So another node stands in
//!    for each owner that is dead (sloppy quorum).
//! 3. After R answers, it merges what they know, answers the client, and sends the result to owners
//!    that knew less (read repair).
//! 4. Put: the coordinator first reads in the same way. It gives the new version a unique name, and
//!    sends it to the nodes until W copies are durable.
//! 5. The new version replaces those that the coordinator has read. Versions that do not know of
//!    each other are siblings.
//! 6. A stand-in keeps its copy as a hint, and hands it over when the owner is back (hinted
//!    handoff).
//! 7. Owners compare Merkle trees in pairs, and exchange what differs (anti-entropy).
//! 8. Nodes probe each other. One that does not answer is suspected, and then declared dead unless
//!    it refutes that.
//! 9. An operator changes the ring through any node. Nodes tell each other of the new ring, and
//!    hand over the keys that they no longer own.
//! 10. A deletion writes a tombstone. It is collected when no old version can come back.
//!
//! | what | where in the papers | here |
//! |---|---|---|
//! | the decisions on which safety rests | | [`rules`] |
//! | which nodes own which keys | Dynamo §4.2, §4.3 | [`membership`], `placement` |
//! | gets and puts that R and W nodes answer; read repair | Dynamo §4.5, §5 | `coordinator` |
//! | sloppy quorums, hinted handoff | Dynamo §4.6 | `coordinator`, `handoff` |
//! | versions, siblings, last writer wins | Dynamo §4.4; dotted version vectors | [`versions`] |
//! | anti-entropy by Merkle trees | Dynamo §4.7 | [`merkle`], `repair` |
//! | failure detection | Dynamo §4.8; SWIM | [`gossip`] |
//! | joining and leaving | Dynamo §4.8.1, §4.9 | `churn` |
//! | collection of tombstones | Cassandra's and ScyllaDB's grace; its gaps | [`collection`] |
//! | the state of a node | | [`replica`] |
//! | invariants | | [`invariants`] |
//!
//! Guarantees:
//! - No acknowledged write is lost, and owners agree when the cluster is quiet.
//! - A deletion is a write like any other. It stays in force until a write that has read it
//!   replaces it, or until it is collected with everything that it has deleted.
//! - The store is not linearizable, and does not claim to be: stand-ins count for quorums, so a get
//!   may miss the last put.
//! - An owner that has just joined serves at once, even if its keys have not reached it yet. So
//!   after a change of the ring, gets may miss acknowledged writes until the former owners have
//!   handed them over, and a put that has missed one creates a sibling.
//!
//! Siblings, as clients see them:
//! - The context of a put is the answer to the get that its coordinator makes first. So a put
//!   replaces what that get found, and nothing else.
//! - A get returns the greatest sibling that is no tombstone. So an acknowledged write is in force,
//!   or a write that has seen it is.
//! - With `versions = { clock-bound = … }` the later time wins instead. Then a write that begins
//!   more than the bound after another was acknowledged wins against it.
//!
//! Deviations from Dynamo:
//! - A node that is not preferred for a key rejects the request and names one that is, as if all
//!   clients knew the ring (§6.4).
//! - Clients have no context of their own. A client that repeats a put may therefore write it
//!   twice; both versions are its own.
//! - A node whose disk was lost no longer takes part.
//! - Tombstones are kept for ever unless a grace is set for them, and a journal is compacted only
//!   in long runs unless a limit is set for it.
//! - Only an operator changes the ring, as a whole, through any node. Of two changes at once, one
//!   is dropped with everything that it asked for (§4.8.1 merges histories of single changes).

use shaketable_protocols::shared::commands::{NEEDS_DISK, UNSUPPORTED};
use shaketable_protocols::shared::repeats::Repeats;
use shaketable_sim::base::id::{Key, NodeId, OpId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::facts::view::View;
use shaketable_sim::facts::{Cluster, Command, KeyShare, Milestone, Observation, Role, VoterSet};
use shaketable_sim::machine::Stored;
use shaketable_sim::node::{Ctx, Node, Op, Recovered};
use shaketable_sim::spec::Spec;

pub mod bugs;
mod catalogue;
mod churn;
pub mod collection;
pub mod config;
mod coordinator;
pub mod gossip;
mod handoff;
mod hunt;
pub mod invariants;
pub mod membership;
pub mod merkle;
mod milestones;
mod past;
mod repair;
pub mod replica;
pub mod rules;
mod swarm;
pub mod types;
mod under_way;
pub mod versions;
mod view;

pub use catalogue::descriptor;
use collection::Collection;
pub use config::Config;
use coordinator::Task;
use gossip::{Status, Swim};
use membership::{Epoch, Preferences, Ring};
use repair::Compared;
use replica::Replica;
use types::{Call, Msg, Record, Timer};
use versions::{Dot, Past};

/// A node: an owner of some keys, a stand-in for others, and a coordinator.
#[derive(Clone, Debug)]
pub struct Dynamo<S: Spec> {
    me: NodeId,
    config: Config,
    preferences: Preferences,
    /// The epoch of the ring in the journal at boot, if there was one.
    recovered_ring: Option<Epoch>,
    swim: Swim,
    /// `None` if the disk has lost data that others rely on: then the node takes no part.
    replica: Option<Replica<S::State>>,
    /// Whether the end of its journal was damaged when it booted, and cut off.
    torn: bool,
    tasks: Map<Call, Task<S>>,
    /// The next call.
    next: Call,
    /// The highest counter of any write that was ever kept here. That of the next write is higher.
    counter: u64,
    /// By key that it writes under a temporary name: the first counter under that name. It lasts
    /// for as long as the node knows the key.
    stints: Map<Key, u64>,
    collection: Collection,
    /// Number of comparisons with other nodes.
    comparisons: usize,
    /// By other node: the tree that was compared with its own last.
    trees: Map<NodeId, Compared>,
    /// Every version that this node has made since it booted, in order.
    named: Vec<Named>,
    /// Every write that it has acknowledged since it booted, in order.
    acknowledged: Vec<(Key, OpId, Dot)>,
    /// Every tombstone that it has collected since it booted, in order.
    collected: Vec<(Key, Past)>,
    /// Every hint that it has handed over to all its owners since it booted, in order, with the
    /// writes that they have acknowledged.
    handed_over: Vec<(Key, Past)>,
    /// By key: the last ring in which it has acknowledged a handoff since it booted.
    taken_over: Map<Key, Epoch>,
    /// The hints that wait for earlier handoffs, with their owners, the next one last.
    unsent_hints: Vec<(NodeId, Key)>,
    repeats: Repeats,
    /// The keys that changes of the ring have brought since it booted.
    keys_received: usize,
    /// Number of gets and puts that it has received as a replica since it booted.
    served: u64,
}

/// A version that this node has made as a coordinator.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Named {
    key: Key,
    op: OpId,
    dot: Dot,
    /// The versions in force that its coordinator had read: those that it overwrites.
    read: Vec<Dot>,
    /// For a tombstone: all writes of the key that its coordinator knew of, which it deletes.
    deletes: Option<Past>,
}

impl<S: Spec> Node for Dynamo<S> {
    type Config = Config;
    type Msg = Msg<S::State>;
    type Timer = Timer;
    type Record = Record<S::State>;
    type Service = S;
    type Invariants = invariants::Contract;
    const MILESTONES: &'static [Milestone] = milestones::ALL;

    fn boot(config: &Config, disk: Recovered<Record<S::State>>, ctx: &mut Ctx<'_, Self>) -> Self {
        let (replica, torn) = match Replica::recover(&disk) {
            Ok((replica, torn)) => {
                let intact: Vec<_> = disk.records.iter().filter_map(intact).collect();
                let blank = intact.is_empty();
                if blank {
                    // In one step: a crash that kept the empty journal without the record would
                    // look like a lost disk.
                    ctx.compact(vec![Record::Formatted]);
                } else if torn {
                    ctx.compact(intact);
                }
                ctx.after_sync(|_| {});
                (Some(replica), torn)
            }
            Err(why) => {
                ctx.note(why);
                (None, false)
            }
        };
        let durable = replica.as_ref().map_or(0, Replica::counter);
        let kept = replica.as_ref().and_then(|replica| replica.ring().cloned());
        let recovered_ring = kept.as_ref().map(|ring| ring.epoch);
        let ring = kept.unwrap_or_else(|| Ring::first(ctx.nodes().min(config.members)));
        let mut store = Dynamo {
            me: ctx.me(),
            config: config.clone(),
            preferences: Preferences::new(ring, config),
            recovered_ring,
            swim: Swim::new(ctx.nodes(), ctx.rng().next() >> 1),
            replica,
            torn,
            tasks: Map::new(),
            next: Call(ctx.rng().next() >> 1), // Room for 2⁶³ calls until the next restart.
            counter: config.rules.resumes(durable),
            stints: Map::new(),
            collection: Collection::default(),
            comparisons: 0,
            trees: Map::new(),
            named: Vec::new(),
            acknowledged: Vec::new(),
            collected: Vec::new(),
            handed_over: Vec::new(),
            taken_over: Map::new(),
            unsent_hints: Vec::new(),
            repeats: Repeats::default(),
            keys_received: 0,
            served: 0,
        };
        if store.replica.is_some() {
            // A crash may have come after the ring became durable and before the node acted on it.
            store.settle(ctx);
            store.await_grace(ctx);
            store.await_comparison(ctx);
            store.await_handoff(ctx);
            store.await_probe(ctx);
        }
        store
    }

    fn on_message(&mut self, from: NodeId, msg: Msg<S::State>, ctx: &mut Ctx<'_, Self>) {
        if self.replica.is_none() {
            return;
        }
        match msg {
            Msg::Get { .. } | Msg::Put { .. } => self.serve(from, msg, ctx),
            Msg::Got { call, object } => self.on_got(from, call, object, ctx),
            Msg::Kept { call, place } => self.on_kept(from, call, place, ctx),
            Msg::Repair { objects } => self.on_repair(&objects, ctx),
            Msg::Handoff { key, object } => self.on_handoff(from, key, &object, ctx),
            Msg::Handed { key, past } => self.on_handed(from, key, &past, ctx),
            Msg::Hashes { epoch, at, below } => self.on_hashes(from, epoch, at, &below, ctx),
            Msg::Leaf { epoch, at, objects } => self.on_leaf(from, epoch, at, &objects, ctx),
            Msg::Ring { ring } => self.on_ring(from, &ring, ctx),
            Msg::RingKept { ring } => self.on_ring_kept(ring, ctx),
            Msg::Vouch { call, tombs } => self.on_vouch(from, call, &tombs, ctx),
            Msg::Vouched { call, tickets } => self.on_vouched(from, call, &tickets, ctx),
            Msg::Collect { tombs } => self.on_collect(&tombs, ctx),
            Msg::Ping { probe, news } => self.on_ping(from, probe, &news, ctx),
            Msg::Ack { probe, news } => self.on_ack(from, probe, &news, ctx),
            Msg::PingReq { probe, target, news } => self.on_ping_req(from, probe, target, &news, ctx),
        }
    }

    fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) {
        match self.replica {
            Some(_) => self.coordinate(id, op, ctx),
            None => ctx.reject(id, None),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx<'_, Self>) {
        match timer {
            // A backlog to any node suggests that the question or its answer is waiting in one.
            Timer::AskAgain(call) if ctx.has_backlog() => self.await_answers(call, ctx),
            Timer::AskAgain(call) => self.ask(call, ctx),
            Timer::Compare => self.compare(ctx),
            Timer::Handoff => self.hand_over(ctx),
            Timer::Probe => self.probe(ctx),
            Timer::Patience(probe) => self.lose_patience(probe, ctx),
            Timer::Suspicion(node) => self.condemn(node, ctx),
            Timer::Grace => self.collect(ctx),
        }
    }

    fn on_command(&mut self, command: &Command, ctx: &mut Ctx<'_, Self>) {
        match (command, &self.replica) {
            (Command::Reconfigure(members), Some(_)) => self.make_ring(members.clone(), ctx),
            (Command::Reconfigure(_), None) => ctx.ignore_command(NEEDS_DISK),
            _ => ctx.ignore_command(UNSUPPORTED),
        }
    }

    fn observe(&self) -> Observation {
        let role = match &self.replica {
            None => Role::Faulty,
            Some(_) if self.preferences.has(self.me) => Role::Peer,
            Some(_) => Role::Outsider,
        };
        // The ring is the only thing decided here: versions of keys have no single order.
        let epoch = self.preferences.epoch().number;
        Observation { role, epoch, commit: epoch, applied: epoch, reconfigurations: epoch, leader: None }
    }

    fn voter_sets(&self, cluster: Cluster) -> Vec<VoterSet> {
        match &self.replica {
            Some(_) if self.preferences.epoch().number >= cluster.decided => {
                // Any nodes will do for a sloppy quorum (§4.6); a change of the ring takes a
                // majority.
                let mut all = VoterSet::majority(self.preferences.ring().members.iter().copied().collect());
                all.quorum = all.quorum.max(self.config.read_quorum).max(self.config.write_quorum);
                vec![all]
            }
            _ => Vec::new(),
        }
    }

    /// Any members will do for a sloppy quorum.
    fn voters_of(&self, _: shaketable_sim::base::id::Key) -> Option<VoterSet> {
        let members = self.preferences.ring().members.iter().copied().collect();
        Some(VoterSet { members, quorum: self.config.read_quorum.max(self.config.write_quorum) })
    }

    fn named(config: &Config, name: &str, nodes: &[Option<&Self>]) -> Vec<NodeId> {
        let latest = nodes.iter().flatten().map(|node| node.ring()).max_by_key(|ring| ring.epoch);
        // A fault at time 0 precedes the first boot.
        let ring = latest.cloned().unwrap_or_else(|| Ring::first(nodes.len().min(config.members)));
        config.layout.named(name, nodes.len(), &|key| config.layout.table(&ring.members).replicas(key))
    }

    fn shares(&self, cluster: Cluster) -> Vec<KeyShare> {
        self.config.layout.shares(cluster.nodes.min(self.config.members), &self.preferences.table)
    }

    fn load(&self) -> shaketable_sim::facts::NodeLoad {
        let mut hints = self.replica.iter().flat_map(|replica| replica.hints());
        let mut load = shaketable_sim::facts::NodeLoad::default();
        load.served = Some(self.served);
        load.is_rebalancing = hints.any(|(key, _)| self.preferences.has_lost(self.me, key));
        load
    }

    fn details(&self) -> Vec<(&'static str, String)> {
        let hints = self.replica.as_ref().map_or(0, |replica| replica.hints().count());
        let mut details = vec![("tasks", self.tasks.len().to_string()), ("hints", hints.to_string())];
        details.extend(self.replica.as_ref().map(|replica| ("stored-keys", replica.owned().count().to_string())));
        details.extend((self.ring().epoch.number > 0).then(|| ("keys-received", self.keys_received.to_string())));
        details
    }

    fn show(&self, view: &mut View<'_>) {
        self.show_keys(view);
    }
}

impl<S: Spec> Dynamo<S> {
    /// Returns the state that it keeps, or `None` if its disk was lost.
    pub fn replica(&self) -> Option<&Replica<S::State>> {
        self.replica.as_ref()
    }

    /// Returns the ring that is in force at this node.
    pub fn ring(&self) -> &Ring {
        self.preferences.ring()
    }

    /// Returns what it has heard about the health of each node, in order of the nodes.
    pub fn statuses(&self) -> &[Status] {
        self.swim.statuses()
    }

    /// Answers a coordinator that has the same ring. Everything in the answer is durable before it
    /// is sent.
    fn serve(&mut self, from: NodeId, msg: Msg<S::State>, ctx: &mut Ctx<'_, Self>) {
        self.served += 1;
        let answer = match msg {
            Msg::Get { epoch, .. } | Msg::Put { epoch, .. } if !self.agrees(from, epoch, ctx) => return,
            Msg::Get { call, .. } if !self.repeats.admit(from, call, ctx) => return,
            Msg::Get { call, key, .. } => {
                let object = self.replica.as_ref().and_then(|replica| replica.object(key));
                Msg::Got { call, object: object.cloned().unwrap_or_default() }
            }
            Msg::Put { call, key, object, stands_for, .. } => {
                self.keep(key, &object, stands_for, ctx);
                Msg::Kept { call, place: stands_for.unwrap_or(ctx.me()) }
            }
            _ => return,
        };
        ctx.after_sync(|ctx| ctx.send(from, answer));
    }

    /// Returns a new call, unique to this node.
    fn next_call(&mut self) -> Call {
        let call = self.next;
        self.next = Call(call.0 + 1);
        call
    }
}

fn intact<R: Clone>(stored: &Stored<R>) -> Option<R> {
    match stored {
        Stored::Intact(record) => Some(record.clone()),
        Stored::Damaged => None,
    }
}
