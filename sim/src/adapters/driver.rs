//! One node outside a simulation: inputs and the time go in, and the I/O to carry out comes back.
//!
//! The driver keeps the [contract of a node](Node): the order of effects, `after_sync`, timers,
//! messages to itself and disk errors. It has no clock, thread, socket or file. The world has its
//! own implementation of these rules, because it interrupts them with faults, and
//! `tests/driver.rs` compares the two.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::base::id::{NodeId, RequestId};
use crate::base::rng::{Seed, Stream};
use crate::base::size::Sizes;
use crate::base::time::{Instant, Span};
use crate::facts::{Command, Fact};
use crate::machine::clock::Clock;
use crate::machine::network::Backlog;
use crate::node::flow::{Admission, Load, Overload};
use crate::node::{Ctx, DiskError, Effect, EffectOf, Node, Op, Recovered, Ret};

/// The readings of a machine's two clocks.
#[derive(Clone, Copy, Debug)]
pub struct Time {
    uptime: Span,
    wall: Instant,
}

impl Time {
    /// `uptime` is the time since the node has booted, and must never decrease. Timers and
    /// [`Ctx::monotonic`] follow it. `wall` is the result of [`Ctx::now`].
    pub fn new(uptime: Span, wall: Instant) -> Time {
        Time { uptime, wall }
    }

    /// Returns a clock that has jumped to the wall time, and the true time at which to read it.
    fn clock(self) -> (Clock, Instant) {
        let (mut clock, now) = (Clock::new(0, 0), Instant::ZERO + self.uptime);
        clock.jump(self.wall.as_nanos().wrapping_sub(clock.read(now).as_nanos()).cast_signed());
        (clock, now)
    }
}

/// What has happened to a node.
#[non_exhaustive]
pub enum Input<N: Node> {
    /// A message from this node has arrived.
    Message(NodeId, N::Msg),
    /// A request has arrived.
    Request(RequestId, Op<N>),
    /// There is a new connection to this node. Only a [`CONNECTED`](Node::CONNECTED) node is told.
    Connected(NodeId),
    /// The connection to this node has broken. Poll the driver until it is idle before you send
    /// over a new connection, or that would get messages that were meant for the old one.
    Disconnected(NodeId),
    /// An operator has given a command.
    Command(Command),
    /// The last [`Output::Sync`] has succeeded.
    Synced,
    /// The last [`Output::Sync`] has failed.
    SyncFailed,
}

/// What a node needs done.
#[non_exhaustive]
pub enum Output<N: Node> {
    /// Send this to another node. It may be lost, but for a [`CONNECTED`](Node::CONNECTED) node
    /// only together with the connection.
    Send(NodeId, N::Msg),
    /// Respond to a request.
    Reply(RequestId, Ret<N>),
    /// Reject a request, and name a node that might accept it.
    Reject(RequestId, Option<NodeId>),
    /// Reject a request because of overload. It needs [`Driver::set_backlog`] to occur.
    Refuse(RequestId),
    /// Append this to the journal, or call [`Driver::disk_full`].
    Append(N::Record),
    /// Replace the journal atomically, or call [`Driver::disk_full`].
    Replace(Vec<N::Record>),
    /// Begin to make all earlier writes durable, and push [`Input::Synced`] or
    /// [`Input::SyncFailed`] afterwards. At most one sync is in progress.
    Sync,
    /// Tell the operator that the node has ignored the last command.
    CommandIgnored,
    /// Log this.
    Note(String),
    /// End the process, for this reason. Nothing follows.
    Halt(&'static str),
}

/// One incarnation of a node.
///
/// After [`boot`](Driver::boot), after each [`push`](Driver::push) and at the
/// [`deadline`](Driver::deadline), call [`poll`](Driver::poll) until it returns `None`. Carry out
/// each output before the next call.
pub struct Driver<N: Node> {
    node: N,
    me: NodeId,
    nodes: usize,
    rng: Stream,
    events: BTreeMap<Due, Event<N>>,
    /// The number of events that were ever queued.
    scheduled: u64,
    timers: BTreeMap<N::Timer, Due>,
    /// The connections that the node has been told of.
    connected: BTreeSet<NodeId>,
    /// The remaining effects of the last handler, or those that a sync has released.
    effects: VecDeque<EffectOf<N>>,
    /// The effects that wait for a sync, each with the number of writes that must be durable.
    held: VecDeque<(u64, EffectOf<N>)>,
    writes: Writes,
    /// The disk error whose handler has asked for `effects`.
    handling: Option<DiskError>,
    is_halted: bool,
    backlogs: Vec<Backlog>,
    admission: Admission,
    /// Whether the request that the node is handling has found it overloaded.
    overload: Option<Overload>,
}

/// The uptime of an event, and its place among those of that time.
type Due = (Span, u64);

enum Event<N: Node> {
    Input(Input<N>),
    Timer(N::Timer),
}

/// Positions in the sequence of writes.
#[derive(Default)]
struct Writes {
    accepted: u64,
    /// The position up to which a sync is requested.
    wanted: u64,
    /// The position that the sync in progress will reach.
    syncing: Option<u64>,
    durable: u64,
}

impl<N: Node> Driver<N> {
    /// Boots the node `me` of a cluster of `nodes`. All records of `disk` must be durable, and
    /// each incarnation needs a new `seed`.
    pub fn boot(
        config: &N::Config,
        me: NodeId,
        nodes: usize,
        disk: Recovered<N::Record>,
        seed: Seed,
        time: Time,
    ) -> Driver<N> {
        let ((clock, now), mut rng, mut effects) = (time.clock(), seed.stream(me), Vec::new());
        let node = N::boot(config, disk, &mut Ctx::new(me, nodes, now, &mut rng, &mut effects).with_clock(&clock));
        Driver {
            node,
            me,
            nodes,
            rng,
            events: BTreeMap::new(),
            scheduled: 0,
            timers: BTreeMap::new(),
            connected: BTreeSet::new(),
            effects: effects.into(),
            held: VecDeque::new(),
            writes: Writes::default(),
            handling: None,
            is_halted: false,
            backlogs: vec![Backlog::default(); nodes],
            admission: Admission::default(),
            overload: None,
        }
    }

    /// Returns the node, for example to [observe](Node::observe) it.
    pub fn node(&self) -> &N {
        &self.node
    }

    /// Queues an input behind the events that are already due.
    pub fn push(&mut self, time: Time, input: Input<N>) {
        self.schedule(time.uptime, Event::Input(input));
    }

    /// Sets the bytes that wait in the connection to a peer, which the node sees as its
    /// [backlog](Ctx::backlog).
    pub fn set_backlog(&mut self, peer: NodeId, bytes: u64, time: Time) {
        self.backlogs[peer.index()].set_bytes(bytes, time.clock().1);
    }

    /// Returns the uptime at which to poll again.
    pub fn deadline(&self) -> Option<Span> {
        self.events.first_key_value().filter(|_| !self.is_halted).map(|((uptime, _), _)| *uptime)
    }

    /// Reports that the write in the last output has found no room, and has changed nothing. The
    /// effects that were to follow it are dropped.
    pub fn disk_full(&mut self, time: Time) {
        self.writes.accepted -= 1;
        self.on_disk_error(time, DiskError::Full);
    }

    /// Runs the node until it needs something done. Returns `None` if nothing more is due.
    ///
    /// # Panics
    /// If the end of a sync was pushed although none was in progress.
    pub fn poll(&mut self, time: Time) -> Option<Output<N>> {
        while !self.is_halted {
            let output = match self.effects.pop_front() {
                Some(effect) => self.apply(time, effect),
                None if self.writes.wanted > self.writes.durable && self.writes.syncing.is_none() => {
                    self.writes.syncing = Some(self.writes.accepted);
                    Some(Output::Sync)
                }
                None => {
                    self.handling = None;
                    let event = self.events.first_entry().filter(|event| event.key().0 <= time.uptime)?.remove();
                    self.deliver(time, event)
                }
            };
            if output.is_some() {
                return output;
            }
        }
        None
    }

    fn deliver(&mut self, time: Time, event: Event<N>) -> Option<Output<N>> {
        match event {
            Event::Timer(timer) => {
                self.timers.remove(&timer);
                self.run(time, |node, ctx| node.on_timer(timer, ctx));
            }
            Event::Input(Input::Message(from, msg)) => self.run(time, |node, ctx| node.on_message(from, msg, ctx)),
            Event::Input(Input::Request(id, op)) => {
                let now = Instant::ZERO + time.uptime;
                let has_backlog = self.backlogs.iter().any(|backlog| backlog.bytes(now) > 0);
                self.overload = self.admission.on_request(id, has_backlog, Span::ZERO, now);
                self.run(time, |node, ctx| node.on_request(id, op, ctx));
                self.overload = None;
            }
            Event::Input(Input::Connected(peer)) => self.on_connection(time, peer, true),
            Event::Input(Input::Disconnected(peer)) => self.on_connection(time, peer, false),
            Event::Input(Input::Command(command)) => return self.on_command(time, &command),
            Event::Input(Input::Synced) => self.writes.durable = self.end_sync(),
            Event::Input(Input::SyncFailed) => {
                // Only the effects that wait for later writes still need a sync.
                if self.writes.wanted <= self.end_sync() {
                    self.writes.wanted = 0;
                }
                self.on_disk_error(time, DiskError::SyncFailed);
            }
        }
        None
    }

    fn apply(&mut self, time: Time, effect: EffectOf<N>) -> Option<Output<N>> {
        match effect {
            Effect::Send { to, msg } if to == self.me => self.push(time, Input::Message(to, msg)),
            Effect::Send { to, .. } if N::CONNECTED && !self.connected.contains(&to) => {}
            Effect::Send { to, msg } => return Some(Output::Send(to, msg)),
            Effect::Reply { to, ret } => {
                self.admission.on_response(to, true);
                return Some(Output::Reply(to, ret));
            }
            Effect::Reject { to, hint } => {
                self.admission.on_response(to, false);
                return Some(Output::Reject(to, hint));
            }
            Effect::Refuse { to } => {
                self.admission.on_response(to, false);
                return Some(Output::Refuse(to));
            }
            Effect::SetTimer { timer, after } => {
                self.cancel(timer);
                let due = self.schedule(time.uptime + after, Event::Timer(timer));
                self.timers.insert(timer, due);
            }
            Effect::CancelTimer { timer } => self.cancel(timer),
            Effect::Write(record) => {
                self.writes.accepted += 1;
                return Some(Output::Append(record));
            }
            Effect::Compact(records) => {
                self.writes.accepted += 1;
                return Some(Output::Replace(records));
            }
            Effect::Sync { .. } if self.writes.durable == self.writes.accepted => {}
            Effect::Sync { held } => {
                let position = self.writes.accepted;
                self.writes.wanted = position;
                // A wrapper may have removed effects, so `held` can exceed the rest.
                let held = self.effects.len().min(held as usize);
                self.held.extend(self.effects.drain(..held).map(|effect| (position, effect)));
            }
            Effect::Note(text) => return Some(Output::Note(text)),
            Effect::Reached(_) | Effect::Declare(_) => {}
            Effect::Halt(why) => {
                self.is_halted = true;
                return Some(Output::Halt(why));
            }
        }
        None
    }

    fn on_connection(&mut self, time: Time, peer: NodeId, up: bool) {
        let is_news = if up { self.connected.insert(peer) } else { self.connected.remove(&peer) };
        if N::CONNECTED && is_news {
            self.run(time, |node, ctx| node.on_connection(peer, up, ctx));
        }
    }

    fn on_command(&mut self, time: Time, command: &Command) -> Option<Output<N>> {
        self.run(time, |node, ctx| node.on_command(command, ctx));
        let declines = |effect: &EffectOf<N>| matches!(effect, Effect::Declare(Fact::IgnoredCommand { .. }));
        let acts = self.effects.iter().any(|effect| !declines(effect) && !matches!(effect, Effect::Note(_)));
        (self.effects.iter().any(declines) && !acts).then_some(Output::CommandIgnored)
    }

    /// Releases the effects that have waited for the sync in progress. Returns its position.
    fn end_sync(&mut self) -> u64 {
        let reach = self.writes.syncing.take().expect("a sync is in progress");
        while let Some((_, effect)) = self.held.pop_front_if(|(position, _)| *position <= reach) {
            self.effects.push_back(effect);
        }
        reach
    }

    fn on_disk_error(&mut self, time: Time, error: DiskError) {
        match self.handling.replace(error) {
            // The handler of the first error needs the failing disk too.
            Some(first) => self.effects = [Effect::Halt(first.name())].into(),
            None => self.run(time, |node, ctx| node.on_disk_error(error, ctx)),
        }
    }

    /// Calls a handler. Its effects replace any that remain.
    fn run(&mut self, time: Time, handler: impl FnOnce(&mut N, &mut Ctx<'_, N>)) {
        let ((clock, now), mut effects) = (time.clock(), Vec::new());
        let ctx = Ctx::new(self.me, self.nodes, now, &mut self.rng, &mut effects);
        let sizes = Sizes::new(None);
        let load = Load { backlogs: &self.backlogs, sizes: Some(&sizes), overload: self.overload };
        handler(&mut self.node, &mut ctx.with_clock(&clock).with_load(load));
        self.effects = effects.into();
    }

    fn schedule(&mut self, uptime: Span, event: Event<N>) -> Due {
        self.scheduled += 1;
        let due = (uptime, self.scheduled);
        self.events.insert(due, event);
        due
    }

    fn cancel(&mut self, timer: N::Timer) {
        if let Some(due) = self.timers.remove(&timer) {
            self.events.remove(&due);
        }
    }
}
