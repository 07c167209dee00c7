//! Consensus crates as nodes: a host that has all that they leave to their users.
//!
//! A crate that agrees on a log, such as an implementation of Raft, becomes a cluster by a few
//! functions: [`Consensus`]. The host has the rest: clients and their sessions, a disk, a state
//! machine with its snapshots, and invariants. It is an [`AsyncNode`], so what a crate spawns and
//! awaits works as described there.
//!
//! | property | what must hold |
//! |---|---|
//! | `agreement` | all nodes apply the same commands |
//! | `quorum` | what a node applies is on the disks of a majority |
//! | `no-retreat` | entries are applied in order, and removed only while a majority has them |

mod invariants;
mod messages;
mod replica;
mod store;

use std::fmt::Debug;
use std::future::{self, Future};
use std::marker::PhantomData;
use std::pin::{Pin, pin};
use std::str::FromStr;
use std::task::Poll;

use serde::de::DeserializeOwned;

use crate::id::NodeId;
use crate::node::{Observation, Recovered};
use crate::spec::Spec;
use crate::tasks::{AsyncNode, Io, Request};
use crate::time::Span;

pub use crate::sessions::{Applied, Known, Service};
pub use invariants::{AGREEMENT, Change, LogInvariants, NO_RETREAT, Progress, QUORUM};
pub use messages::{Answer, Packet};
pub use replica::{ReadId, Replica};
use store::Store;
pub use store::{Content, Record, readable};

/// A consensus crate on one node. All functions but [`start`](Consensus::start) are called by one
/// task, one after the other.
pub trait Consensus: Sized + 'static {
    /// The parameters of the crate, and the mistakes of its user.
    type Config: Clone + 'static;
    /// The service that the log replicates.
    type Service: Spec<Op: FromStr<Err: Debug>, Ret: FromStr<Err: Debug>, State: DeserializeOwned>;

    /// The time between two [ticks](Consensus::tick), if the crate counts them.
    const TICK: Option<Span> = None;

    /// Starts the crate, for the first time or after a crash, with what the [`Replica`] has stored.
    fn start(config: Self::Config, replica: Replica<Self>) -> impl Future<Output = Self> + 'static;

    /// Handles a message. `answer` is where its answer goes, if the sender has
    /// [asked](Replica::ask).
    fn receive(&mut self, from: NodeId, message: Vec<u8>, answer: Option<Answer<Self>>);

    /// Proposes a command for the log. It is answered once this node has
    /// [applied](Replica::apply) it.
    ///
    /// # Errors
    /// If this attempt will certainly never be in the log: the node that might accept it, if known.
    fn propose(&mut self, command: Vec<u8>) -> Result<(), Option<NodeId>>;

    /// Asks for the index up to which this node must have applied the log before it answers a read.
    /// [`Replica::answer_read`] takes it, now or later.
    ///
    /// # Errors
    /// If this node cannot read: the node that might, if known.
    fn read(&mut self, read: ReadId) -> Result<(), Option<NodeId>>;

    /// Handles a tick.
    fn tick(&mut self) {}

    /// Does what has become due by any of the functions above: sends, stores and applies.
    fn work(&mut self) -> impl Future<Output = ()> {
        future::ready(())
    }

    /// Returns a message as text, for traces.
    fn text(message: &[u8]) -> String {
        readable(message)
    }
}

/// A node that hosts a consensus crate: register `Tasks<ReplicatedLog<C>>`.
pub struct ReplicatedLog<C>(PhantomData<C>);

/// What the main task waits for.
enum Event<C: Consensus> {
    Message(NodeId, Packet),
    Request(Request<ReplicatedLog<C>>),
    Tick,
}

impl<C: Consensus> AsyncNode for ReplicatedLog<C> {
    type Config = C::Config;
    type Msg = Packet;
    type Record = Record;
    type Service = C::Service;
    type State = Progress;
    type Invariants = LogInvariants;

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
        io.update(|progress| progress.changes.push(Change::Started(store.last_index())));
        // What a killed process has written may still be lost, and the crate takes it for durable.
        io.sync().await;
        let replica = Replica::new(store, io.clone());
        let mut node = C::start(config, replica.clone()).await;
        let mut tick = C::TICK.map(|span| io.sleep(span));
        loop {
            node.work().await;
            let event = {
                let (mut message, mut request) = (pin!(io.receive()), pin!(io.request()));
                future::poll_fn(|cx| {
                    if let Poll::Ready((from, packet)) = message.as_mut().poll(cx) {
                        return Poll::Ready(Event::Message(from, packet));
                    }
                    if tick.as_mut().is_some_and(|tick| Pin::new(tick).poll(cx).is_ready()) {
                        return Poll::Ready(Event::Tick);
                    }
                    request.as_mut().poll(cx).map(Event::<C>::Request)
                })
                .await
            };
            match event {
                Event::Message(from, packet) => replica.hear(&mut node, from, packet),
                Event::Request(request) => replica.serve(&mut node, request),
                Event::Tick => {
                    tick = C::TICK.map(|span| io.sleep(span));
                    node.tick();
                }
            }
        }
    }

    fn observe(progress: &Progress) -> Observation {
        progress.observation
    }
}
