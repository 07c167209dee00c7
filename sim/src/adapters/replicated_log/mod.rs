//! Consensus crates as nodes: a host that has all that they leave to their users.

mod declared;
mod invariants;
mod members;
mod messages;
mod progress;
mod replica;
mod store;
mod tracked;

use std::borrow::Cow;
use std::fmt::Debug;
use std::future::{self, Future};
use std::marker::PhantomData;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::str::FromStr;
use std::task::{Context, Poll};

use serde::de::DeserializeOwned;

use super::tasks::{AsyncNode, Io, Mailbox, Request};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::facts::log::Log;
use crate::facts::view::View;
use crate::facts::{Cluster, Command, Fact, Milestone, Observation, VoterSet};
use crate::node::Recovered;
use crate::spec::Spec;

pub use crate::spec::sessions::{Applied, Known, Service};
pub use invariants::{AGREEMENT, LogInvariants, NO_RETREAT, QUORUM};
pub use messages::{Answer, Packet};
use progress::LogEvent;
pub use progress::Progress;
pub use replica::{ReadId, Replica};
use store::Store;
pub use store::{Content, Record, readable};

/// A consensus crate on one node. All functions but [`start`](Consensus::start) are called by one
/// task, one after the other.
///
/// A crate that agrees on a log, by Raft, Paxos or Viewstamped Replication, becomes a cluster by a
/// few functions: [`Consensus`]. The host has the rest: clients and their sessions, a disk, a state
/// machine with its snapshots, and invariants. It is an [`AsyncNode`], so what a crate spawns and
/// awaits works as described there.
///
/// | property | what must hold |
/// |---|---|
/// | `agreement` | all nodes apply the same commands |
/// | `quorum` | what a node applies or reports as committed is on the disks of a majority |
/// | `no-retreat` | indexes only advance; committed entries stay on a majority |
/// | `commit-quorum` | the first node to apply an entry has heard that a majority synced it |
/// | `read-quorum`, `fresh-reads` | a majority confirms each read, which misses no write |
/// | `same-state` | equal indexes have equal states |
/// | `election-safety` | no two nodes report that they lead one term |
/// | `liveness/rejoin` | no member remains a candidate after the heal |
///
/// A ballot of Paxos is unique only with the id of its proposer, so the epoch must include that.
///
/// A log is checked after each event and at a restart, so a node may truncate and rewrite it,
/// unless a crash interrupts that. Without a commit index in `Replica::observe`, only applied
/// entries are checked.
///
/// With `LOG_MATCHING`, rewriting a committed command with another term counts as a removal, and
/// `install` keeps the entries after a snapshot only if the log has the snapshot's last term at its
/// last index. Without it, an adapter may pass a ballot, a view or 0 as the term, and `install`
/// always keeps those entries. `sim/tests/replicated_log/viewstamped.rs` is an example.
///
/// # Assumptions
///
/// - Every quorum is a majority of the [members](Replica::set_members), by default of all nodes.
///   Otherwise, set `[check] invariants = ["agreement"]`.
/// - An entry is durable on a majority before it is committed. A crate that recovers its log from
///   peers need not call `append`, and sets `[check] invariants = ["agreement", "no-retreat"]`.
/// - The log starts at index 1 and has no gaps, and `append` replaces all later entries. Store a
///   placeholder for an empty slot, and fill it by rewriting the suffix inside `atomically`.
/// - All nodes apply commands in one total order. A protocol such as EPaxos needs its own
///   `AsyncNode`.
/// - A node has one journal. It does not start again after any damage other than a torn last
///   record.
/// - The crate cannot declare a clock bound for leases. With leases, set
///   `[check] disable = ["invariant/read-quorum"]`.
pub trait Consensus: Sized + 'static {
    /// The parameters of the crate, and the mistakes of its user.
    type Config: Clone + 'static;
    /// The service that the log replicates.
    type Service: Spec<Op: FromStr<Err: Debug>, Ret: FromStr<Err: Debug>, State: DeserializeOwned>;

    /// The time between two [ticks](Consensus::tick), if the crate counts them.
    const TICK: Option<Span> = None;

    /// Whether the crate has Raft's log matching property: an entry keeps its term for ever, and
    /// logs with the same term at an index are equal up to there. The invariants then identify
    /// entries by their terms.
    ///
    /// Set it to `false` for Paxos and Viewstamped Replication. Entries are then identified by
    /// their [commands](Consensus::command), and their terms are ignored.
    const LOG_MATCHING: bool = true;

    /// Whether nodes talk over connections, as over TCP: see [`AsyncNode::CONNECTED`] and
    /// [`connection`](Consensus::connection).
    const CONNECTED: bool = false;

    /// The milestones that the adapter [reaches](Io::reached).
    const MILESTONES: &'static [Milestone] = &[];

    /// The operator commands that the adapter implements: [`campaign`](Consensus::campaign),
    /// [`transfer`](Consensus::transfer) and [`reconfigure`](Consensus::reconfigure). Hunts
    /// generate these, unless the fault model lists commands of its own.
    const COMMANDS: &'static [&'static str] = &[];

    /// Starts the crate, for the first time or after a crash, with what the [`Replica`] has stored.
    fn start(config: Self::Config, replica: Replica<Self>) -> impl Future<Output = Self> + 'static;

    /// Handles a message. `answer` is where its answer goes, if the sender has
    /// [asked](Replica::ask).
    fn receive(&mut self, from: NodeId, message: Vec<u8>, answer: Option<Answer<Self>>);

    /// Handles a new connection to another node, or the loss of one, in order with that node's
    /// messages. Only called if nodes are [`CONNECTED`](Consensus::CONNECTED); at first there is no
    /// connection.
    fn connection(&mut self, peer: NodeId, up: bool) {
        let _ = (peer, up);
    }

    /// Proposes a command for the log. It is answered once this node has
    /// [applied](Replica::apply) it.
    ///
    /// # Errors
    /// If this attempt will certainly never be in the log: the node that might accept it, if known.
    fn propose(&mut self, command: Vec<u8>) -> Result<(), Option<NodeId>>;

    /// Asks for the index up to which this node must have applied the log before it answers a read.
    /// [`Replica::answer_read`] takes it, now or later.
    ///
    /// By default, the read goes through the log: its [command](ReadId::command) is proposed.
    ///
    /// # Errors
    /// If this node cannot read: the node that might, if known.
    fn read(&mut self, read: ReadId) -> Result<(), Option<NodeId>> {
        self.propose(read.command())
    }

    /// Starts an election. Returns whether the crate has accepted the command.
    fn campaign(&mut self) -> bool {
        false
    }

    /// Hands the leadership to another node. Returns whether the crate has accepted the command.
    fn transfer(&mut self, to: NodeId) -> bool {
        let _ = to;
        false
    }

    /// Proposes these nodes as the voters. Returns whether the crate has accepted the command.
    /// Every node must report the result with [`Replica::set_members`].
    fn reconfigure(&mut self, members: &[NodeId]) -> bool {
        let _ = members;
        false
    }

    /// Handles a tick.
    fn tick(&mut self) {}

    /// Does what has become due by any of the functions above: sends, stores and applies.
    ///
    /// Events that arrive meanwhile wait. As a server drains its inbox, the host may pass several
    /// of them to the crate before it calls this again. Their number varies by seed and restart.
    fn work(&mut self) -> impl Future<Output = ()> {
        future::ready(())
    }

    /// Returns the command in a stored entry, as it is passed to [`Replica::apply`]: by default,
    /// the whole entry. A crate without [`LOG_MATCHING`](Consensus::LOG_MATCHING) must implement
    /// this if its entries contain anything else, such as a ballot.
    fn command(entry: &[u8]) -> Cow<'_, [u8]> {
        Cow::Borrowed(entry)
    }

    /// Returns a message as text, for traces.
    fn text(message: &[u8]) -> String {
        readable(message)
    }
}

/// A node that hosts a consensus crate: register `Tasks<ReplicatedLog<C>>`.
pub struct ReplicatedLog<C>(PhantomData<C>);

/// The fate of a command that the crate has refused.
const REFUSED: Fact = Fact::IgnoredCommand { remedy: "set `node` to a node whose role lets it accept the command" };

/// The most events that precede one call of `work`. Each start of a node samples one of these.
const BATCH_LIMITS: [usize; 5] = [1, 1, 2, 4, usize::MAX];

/// What the main task waits for.
enum Event<C: Consensus> {
    Message(NodeId, Packet),
    Connection(NodeId, bool),
    Request(Request<ReplicatedLog<C>>),
    Command(Command),
    Tick,
}

/// Returns a mailbox that receives all messages and connection events in the order of their
/// arrival, even while the main task is busy.
fn ordered_inbox<C: Consensus>(io: &Io<ReplicatedLog<C>>) -> Rc<Mailbox<Event<C>>> {
    let inbox = Rc::new(Mailbox::new());
    let (node, events) = (io.clone(), Rc::clone(&inbox));
    io.spawn(async move {
        loop {
            let (from, packet) = node.receive().await;
            events.push(Event::Message(from, packet));
        }
    });
    let (node, events) = (io.clone(), Rc::clone(&inbox));
    io.spawn(async move {
        loop {
            let (peer, up) = node.connection().await;
            events.push(Event::Connection(peer, up));
        }
    });
    inbox
}

impl<C: Consensus> AsyncNode for ReplicatedLog<C> {
    type Config = C::Config;
    type Msg = Packet;
    type Record = Record;
    type Service = C::Service;
    type State = Progress;
    type Invariants = LogInvariants;

    const CONNECTED: bool = C::CONNECTED;
    const EPOCH_NAME: &'static str = if C::LOG_MATCHING { "term" } else { "epoch" };
    const MILESTONES: &'static [Milestone] = C::MILESTONES;
    const ADAPTER_COMMANDS: Option<&'static [&'static str]> = Some(C::COMMANDS);
    const LOG: Option<fn(&Progress) -> &dyn Log> = Some(|progress| progress);

    async fn run(config: C::Config, disk: Recovered<Record>, io: Io<Self>) {
        let store = match Store::read(disk) {
            Ok((store, torn)) => {
                if torn {
                    io.compact(store.records());
                }
                store
            }
            Err(lost) => return io.note(lost),
        };
        let inbox = C::CONNECTED.then(|| ordered_inbox(&io));
        let replica = Replica::recover(store, io.clone()).await;
        let mut node = C::start(config, replica.clone()).await;
        let mut tick = C::TICK.map(|span| io.tick(span));
        // A copy of the stream leaves the crate's own random numbers as they are.
        let limit = io.random(|rng| rng.clone().pick(&BATCH_LIMITS).copied()).unwrap_or(1);
        // The events that may still precede the next call of `work`.
        let mut room = 0;
        loop {
            if room == 0 {
                node.work().await;
                room = limit;
            }
            let event = {
                let mut network = pin!(async {
                    if let Some(inbox) = &inbox {
                        return inbox.take().await;
                    }
                    let (from, packet) = io.receive().await;
                    Event::Message(from, packet)
                });
                let (mut request, mut command) = (pin!(io.request()), pin!(io.command()));
                let mut next = |cx: &mut Context<'_>| {
                    if let Poll::Ready(event) = network.as_mut().poll(cx) {
                        return Poll::Ready(event);
                    }
                    if tick.as_mut().is_some_and(|tick| Pin::new(tick).poll(cx).is_ready()) {
                        return Poll::Ready(Event::Tick);
                    }
                    if !C::COMMANDS.is_empty()
                        && let Poll::Ready(command) = command.as_mut().poll(cx)
                    {
                        return Poll::Ready(Event::Command(command));
                    }
                    request.as_mut().poll(cx).map(Event::<C>::Request)
                };
                future::poll_fn(|cx| match next(cx) {
                    Poll::Pending if room < limit => Poll::Ready(None),
                    polled => polled.map(Some),
                })
                .await
            };
            let Some(event) = event else {
                room = 0;
                continue;
            };
            room -= 1;
            match event {
                Event::Message(from, packet) => replica.hear(&mut node, from, packet),
                Event::Connection(peer, up) => node.connection(peer, up),
                Event::Request(request) => replica.serve(&mut node, request),
                Event::Command(command) => {
                    let is_accepted = match command {
                        Command::Campaign => node.campaign(),
                        Command::Transfer(to) => node.transfer(to),
                        Command::Reconfigure(members) => node.reconfigure(&members),
                    };
                    if !is_accepted {
                        io.declare(REFUSED);
                    }
                }
                Event::Tick => {
                    tick = C::TICK.map(|span| io.tick(span));
                    node.tick();
                }
            }
        }
    }

    fn observe(progress: &Progress) -> Observation {
        progress.observation
    }

    fn voter_sets(progress: &Progress, cluster: Cluster) -> Vec<VoterSet> {
        match &progress.members {
            None => vec![VoterSet::majority(NodeId::all(cluster.nodes).collect())],
            // A crate may switch to new members only when it applies their entry.
            Some(_) if progress.observation.applied < cluster.decided => Vec::new(),
            Some(sets) => sets.iter().cloned().map(VoterSet::majority).collect(),
        }
    }

    fn highest_log_term(progress: &Progress) -> u64 {
        let term = |event: &LogEvent| if let LogEvent::Written(_, entry) = event { Some(entry.term) } else { None };
        progress.events.iter().rev().find_map(term).filter(|_| C::LOG_MATCHING).unwrap_or(0)
    }

    fn show(progress: &Progress, view: &mut View<'_>) {
        progress.show(C::LOG_MATCHING, view);
    }
}
