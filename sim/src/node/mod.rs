//! What a protocol implements and calls: [`Node`], its [`Ctx`] and its [`Invariants`].
//! [`hosted`] has the further interfaces of nodes whose code runs outside of the simulator.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::hash::Hash;

use crate::base::id::{NodeId, RequestId};
use crate::base::time::{Instant, Ppm, Span};
use crate::facts::log::Log;
use crate::facts::view::View;
use crate::facts::{Cluster, Command, KeyShare, Milestone, NodeLoad, Observation, VoterSet};
use crate::spec::{Data, Spec};

mod ctx;
mod disk;
mod encoded;
pub mod encoding;
pub(crate) mod flow;
pub mod groups;
pub mod hosted;
mod invariants;
pub mod journal;
mod message;
pub(crate) mod source;

pub use ctx::{Ctx, Effect, EffectOf};
pub use disk::{DiskError, Recovered};
pub use encoded::Encoded;
pub use encoding::Encoding;
pub use flow::Throttle;
pub use invariants::{Excess, Invariants, NoInvariants};
pub use message::{Message, NoMessage};

/// A protocol, as seen by the simulator: one server of it.
///
/// The handlers are called with what happened, change the state of
/// the node, and ask for effects through [`Ctx`]; they have no clock, no randomness and no I/O of
/// their own. The world carries out the effects in the order in which they were asked for, and may
/// crash the node between any two of them.
///
/// A handler may rely on this:
/// - A crash drops the node. A restart is [`Node::boot`] with what the disk kept, so volatile state
///   cannot survive.
/// - A [written](Ctx::write) record is durable once a sync has returned, and not before.
///   [`Ctx::after_sync`] holds effects back until everything written so far is durable.
/// - A message to another node may be lost, delayed, duplicated and overtaken. A message to the
///   node itself is none of these: it arrives at the same instant, after what was already due,
///   unless the node crashes first.
/// - A timer that is set again is replaced. Timers end with the incarnation of the node.
///
/// ```
/// # use shaketable_sim::node::NoInvariants;
/// # use shaketable_sim::base::id::{NodeId, RequestId};
/// # use shaketable_sim::node::{Ctx, Message, Node, Op, Recovered};
/// # use shaketable_sim::facts::Observation;
/// # use shaketable_sim::spec::{Objects, Spec, counter::Counter};
/// /// A counter on one server: every other node sends its clients there.
/// #[derive(Clone)]
/// struct Lonely(Objects<Counter>);
///
/// #[derive(Clone, Debug, Hash, serde::Serialize)]
/// enum NoMessage {}
/// impl Message for NoMessage {
///     fn kind(&self) -> &'static str {
///         match *self {}
///     }
/// }
///
/// impl Node for Lonely {
///     type Config = ();
///     type Msg = NoMessage;
///     type Timer = ();
///     type Record = ();
///     type Service = Counter;
///     type Invariants = NoInvariants;
///
///     fn boot(_: &(), _: Recovered<()>, _: &mut Ctx<'_, Self>) -> Self {
///         Lonely(Objects::default())
///     }
///     fn on_message(&mut self, _: NodeId, msg: NoMessage, _: &mut Ctx<'_, Self>) {
///         match msg {}
///     }
///     fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) {
///         let server = NodeId::at(0);
///         if ctx.me() == server {
///             let ret = self.0.apply(&op);
///             ctx.reply(id, ret);
///         } else {
///             ctx.reject(id, Some(server));
///         }
///     }
///     fn on_timer(&mut self, _: (), _: &mut Ctx<'_, Self>) {}
///     fn observe(&self) -> Observation {
///         Observation::default()
///     }
/// }
/// ```
pub trait Node: Sized + Clone + 'static {
    /// The protocol's own parameters, validated.
    type Config: Clone + 'static;
    /// The messages between nodes.
    type Msg: Message;
    /// The names of timers.
    type Timer: Copy + Ord + Debug + Hash + 'static;
    /// The records of the journal.
    type Record: Data;
    /// The service that clients use.
    type Service: Spec;
    /// The properties that must hold in every state that the nodes reach.
    type Invariants: Invariants<Self>;

    /// Steps inside a node that nobody outside can see, and whose number a run should be able to
    /// show: see [`Ctx::reached`].
    const MILESTONES: &'static [Milestone] = &[];

    /// Whether a clone of a node behaves as the node itself would. If not, `clone` is never called:
    /// where a run would be copied, it is repeated from its seed instead, which takes longer. Let
    /// `clone` panic then.
    const COPYABLE: bool = true;

    /// Whether nodes talk over connections, as over TCP. Between two nodes, messages then keep
    /// their order, and none is lost unless the connection breaks: then all are that had not
    /// arrived. Both nodes are [told](Node::on_connection) when it breaks, and when there is a new
    /// one. What a node sends while it has none is lost.
    ///
    /// A lost message is sent again, and those behind it wait. A fault that holds messages of one
    /// kind lets others overtake them all the same.
    const CONNECTED: bool = false;

    /// The protocol's word for an [epoch](Observation::epoch) in reports, such as `term`.
    const EPOCH_NAME: &'static str = "epoch";

    /// The node's replicated log, if the nodes form one consensus group: write
    /// `Some(|node| node)`, and implement [`Log`]. Each election, commit, read and lease is then
    /// checked against the rules of consensus, and figures show the log.
    const LOG: Option<fn(&Self) -> &dyn Log> = None;

    /// The encoding of a node that also runs as a real server: write `Some(Encoding::JSON)`, and
    /// derive `Deserialize`. A quarter of all runs then encode and decode each message, record,
    /// operation and result. A value for which that fails violates the check `encoding`.
    const ENCODING: Option<Encoding<Self>> = None;

    /// The checks of a consensus group that this type has without asking for them.
    #[doc(hidden)]
    const CONSENSUS_CHECKS: crate::facts::ConsensusChecks = crate::facts::ConsensusChecks::ALL;

    /// The operator commands of the consensus crate that this type hosts, if it hosts one.
    #[doc(hidden)]
    const ADAPTER_COMMANDS: Option<&'static [&'static str]> = None;

    /// Returns the highest term in the log of a hosted consensus crate.
    #[doc(hidden)]
    fn highest_log_term(&self) -> u64 {
        0
    }

    /// Starts a node: for the first time, or after a crash, with what its disk has kept.
    fn boot(config: &Self::Config, disk: Recovered<Self::Record>, ctx: &mut Ctx<'_, Self>) -> Self;

    /// Handles a message from another node, or from the node itself. A protocol without messages
    /// need not implement this.
    fn on_message(&mut self, from: NodeId, msg: Self::Msg, ctx: &mut Ctx<'_, Self>) {
        let _ = (from, msg, ctx);
    }

    /// Handles a new connection to another node, or the loss of one. Only called if nodes are
    /// [`CONNECTED`](Node::CONNECTED); at first there is no connection.
    fn on_connection(&mut self, peer: NodeId, up: bool, ctx: &mut Ctx<'_, Self>) {
        let _ = (peer, up, ctx);
    }

    /// Handles an operation of a client: responds, now or later, with [`Ctx::reply`] or
    /// [`Ctx::reject`], or not at all.
    fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>);

    /// Tells a hosted client which node the operation that follows is meant for.
    #[doc(hidden)]
    fn on_request_target(&mut self, _: NodeId) {}

    /// Returns whether a hosted node has halted because it cannot be simulated, which ends the run.
    #[doc(hidden)]
    fn is_aborted(&self) -> bool {
        false
    }

    /// Returns what a hosted node has reported in the last handler.
    #[doc(hidden)]
    #[inline(always)]
    fn take_properties(&mut self) -> Option<Vec<crate::result::properties::PropertyEvent>> {
        None
    }

    /// Returns the life-cycle events of a hosted node's last handler.
    #[doc(hidden)]
    #[inline(always)]
    fn take_hosted_events(&mut self) -> Option<Vec<crate::node::hosted::HostedEvent>> {
        None
    }

    /// Resets the state that hosted nodes share.
    #[doc(hidden)]
    fn before_hosted_run(_: &Self::Config, _: crate::base::rng::Seed) {}

    /// Returns the times at which a run of hosted nodes is reseeded, each with a salt.
    #[doc(hidden)]
    fn hosted_reseeds(_: &Self::Config) -> &[(crate::base::time::Instant, u64)] {
        &[]
    }

    /// Returns the handler of application faults, which hosted nodes share.
    #[doc(hidden)]
    fn hosted_fault_handler(_: &Self::Config) -> Option<&dyn crate::node::hosted::FaultHandler> {
        None
    }

    /// Handles an instruction for the processes of a hosted node.
    #[doc(hidden)]
    fn on_hosted_control(&mut self, _: &crate::faults::hosted::Control, _: &mut Ctx<'_, Self>) {}

    /// Returns the disk of a hosted node.
    #[doc(hidden)]
    fn storage(&self) -> Option<&dyn crate::node::hosted::Storage> {
        None
    }

    /// Handles a timer that has expired. A protocol without timers need not implement this.
    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut Ctx<'_, Self>) {
        let _ = (timer, ctx);
    }

    /// Returns whether traces omit the setting and cancelling of a timer.
    #[doc(hidden)]
    fn is_internal(_: &Self::Timer) -> bool {
        false
    }

    /// Returns how many of these voters a leader needs to keep committing. With flexible quorums,
    /// that is fewer than an election needs. Nodes that such a leader cannot reach need not catch
    /// up.
    fn commit_quorum(&self, voters: &VoterSet) -> usize {
        voters.quorum
    }

    /// Returns the non-voting nodes to which this node replicates its log while it leads. After the
    /// heal, they must catch up like any member.
    fn learners(&self) -> Vec<NodeId> {
        Vec::new()
    }

    /// Handles a command of an operator. The default ignores it, for protocols that know no such
    /// command.
    fn on_command(&mut self, command: &Command, ctx: &mut Ctx<'_, Self>) {
        let _ = command;
        ctx.ignore_command("remove the fault, because the protocol has no operator commands");
    }

    /// Handles a disk error. The effects that waited for the sync are dropped, and what was not
    /// durable yet may be lost.
    ///
    /// The default stops the node, to be restarted with what the disk has kept: after a failed sync
    /// a process cannot know what its own writes are worth (Rebello et al., "Can applications
    /// recover from fsync failures?", ATC 2020).
    fn on_disk_error(&mut self, error: DiskError, ctx: &mut Ctx<'_, Self>) {
        ctx.halt(error.name());
    }

    /// Returns what fault targets, triggers, checks and viewers understand of every protocol. By
    /// default, the node is a peer of which nothing else is known.
    fn observe(&self) -> Observation {
        Observation::default()
    }

    /// Returns the voter sets that this node knows. The cluster can serve only while a quorum of
    /// each of them works.
    ///
    /// - They are the members of the cluster, and those before and after a change that is in
    ///   progress or that this node is about to make. A node in none of them is not a member.
    /// - With several groups, list the sets of each group that has one of the first
    ///   [`keys`](Cluster::keys) keys, even if two groups have equal sets. If the number of groups
    ///   never changes, you may always list them all.
    /// - A requested change must end: a key that keeps more sets than before the first request
    ///   violates `liveness/membership-change`. That examines the first 256 groups, so a larger
    ///   store also reports [`is_rebalancing`](NodeLoad::is_rebalancing).
    /// - A node whose log does not reach everything decided in the cluster may know only former
    ///   members: it returns none.
    /// - By default, all nodes are members for ever, and a majority of them is a quorum.
    fn voter_sets(&self, cluster: Cluster) -> Vec<VoterSet> {
        vec![VoterSet::majority(NodeId::all(cluster.nodes).collect())]
    }

    /// Returns the nodes that store a key and the quorum that serves it, if the store has no single
    /// leader. The figures `downtime` and `uptime` then know which keys a fault makes unavailable.
    fn voters_of(&self, key: crate::base::id::Key) -> Option<VoterSet> {
        let _ = key;
        None
    }

    /// Returns whether another node is known to have the same voter sets, so that only one of them
    /// has to list them.
    #[doc(hidden)]
    fn shares_voter_sets(&self, _: &Self) -> bool {
        false
    }

    /// Returns the nodes that hold a replica: all, by default. The others are excluded from an
    /// [voter set](Node::voter_sets) that is a majority of all nodes.
    fn replicas(config: &Self::Config, nodes: usize) -> BTreeSet<NodeId> {
        let _ = config;
        NodeId::all(nodes).collect()
    }

    /// Returns the voter sets of nodes that hold no replica but are needed to serve, such as a view
    /// service. A quorum of each must work. After a heal these nodes must be up, and need not catch
    /// up with anything. There are none by default.
    fn other_quorums(config: &Self::Config, nodes: usize) -> Vec<VoterSet> {
        let _ = (config, nodes);
        Vec::new()
    }

    /// Returns the nodes that recover from a lost disk by themselves, such as storage servers whose
    /// data is copied again. They must work after a heal like any other node. The quorum is the
    /// number of them that must keep their disks, so that no data is lost. The default is none.
    fn replaceable_disks(config: &Self::Config, nodes: usize) -> Option<VoterSet> {
        let _ = (config, nodes);
        None
    }

    /// Returns the nodes that a name of the protocol, such as `backup`, means now, as the target of
    /// a fault. `nodes` holds `None` for those that are down. By default there are no such names.
    /// The liveness checks ask for `leader`, to learn of leaders that [`Node::observe`] omits.
    fn named(config: &Self::Config, name: &str, nodes: &[Option<&Self>]) -> Vec<NodeId> {
        let _ = (config, name, nodes);
        Vec::new()
    }

    /// Returns the clock bound: how fast or slow clocks may run, without ever jumping, for
    /// responses to clients to be linearizable. A leader's lease relies on such a bound. `None`,
    /// the default, if nothing does.
    ///
    /// If clocks have broken the bound, a wrong response that relied on them proves nothing: the
    /// verdict is that an [assumption was exceeded](crate::check::Verdict::AssumptionExceeded).
    /// [`Node::lease_length`] says which responses those are.
    fn clock_bound(config: &Self::Config) -> Option<Ppm> {
        let _ = config;
        None
    }

    /// Returns how long a lease lasts at most, on the clock of its holder, if this protocol answers
    /// reads with [`Ctx::reply_by_lease`]. Otherwise, if there is a
    /// [clock bound](Node::clock_bound), every read may rely on it.
    fn lease_length(config: &Self::Config) -> Option<Span> {
        let _ = config;
        None
    }

    /// Returns whether a node has replicas of several logs, each with its own leader and lease.
    #[doc(hidden)]
    fn has_several_logs(_: &Self::Config) -> bool {
        false
    }

    /// Returns when this node's lease ends, on its own clock, even if it is over. `None` if it has
    /// none.
    fn lease_until(&self) -> Option<Instant> {
        None
    }

    /// Returns whether a node whose disk was lost or damaged has everything again that others rely
    /// on. It is asked once the node has been [faulty](crate::facts::Role::Faulty) and is no
    /// longer: until then, no quorum can count on it. By default, it has everything as soon as it
    /// is no longer faulty.
    fn is_restored(&self) -> bool {
        true
    }

    /// Returns the time within which a quorum that is up and connected serves somebody, whatever
    /// the other nodes do: elections and their repetitions included. `round_trip` is the longest
    /// time that a message, a sync and the answer take. `None`, the default, if the protocol
    /// promises nothing in such a network.
    ///
    /// A cluster that takes longer violates `liveness/service`, so the time must be so long that a
    /// correct node never exceeds it by bad luck.
    fn serves_within(config: &Self::Config, round_trip: Span) -> Option<Span> {
        let _ = (config, round_trip);
        None
    }

    /// Returns the file that a record is in. A sync makes all files durable; a power failure may
    /// leave each of them with another part of what was not synced. By default there is one file.
    fn file(record: &Self::Record) -> &'static str {
        let _ = record;
        "journal"
    }

    /// Returns the configuration of a node's next version, which the fault `upgrade` starts: newer
    /// code, or other settings. By default nothing changes.
    fn upgraded(config: &Self::Config) -> Self::Config {
        config.clone()
    }

    /// Returns each member's part of the key space, if the protocol divides its keys. The figures
    /// `share`, `share-deviation`, `share-moved` and `imbalance` come from the running node with
    /// the highest [epoch](Observation::epoch), at the end of a run.
    fn shares(&self, cluster: Cluster) -> Vec<KeyShare> {
        let _ = cluster;
        Vec::new()
    }

    /// Returns its work, for the figures `served` and `rebalance`.
    fn load(&self) -> NodeLoad {
        NodeLoad::default()
    }

    /// Returns anything else that is worth showing in a trace, by name.
    fn details(&self) -> Vec<(&'static str, String)> {
        Vec::new()
    }

    /// Shows the node's logs, keys and ring, from which failures draw their figures. It is called
    /// only in traced runs, after each event. See [`view`](crate::facts::view).
    /// By default, it shows the [declared log](Node::LOG).
    fn show(&self, view: &mut View<'_>) {
        if let Some(log) = Self::LOG {
            view.declared_log(log(self), self.observe());
        }
    }
}

/// The operations of a node's service.
pub type Op<N> = <<N as Node>::Service as Spec>::Op;

/// The results of a node's service.
pub type Ret<N> = <<N as Node>::Service as Spec>::Ret;
