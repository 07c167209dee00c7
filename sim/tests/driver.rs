//! A node that asks for random effects sees the same events, at the same times, in the world and
//! under a `Driver`. Its messages and responses leave at the same times too.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use shaketable_sim::adapters::driver::{Driver, Input, Output, Time};
use shaketable_sim::adapters::tasks::{AsyncNode, Io, Tasks};
use shaketable_sim::base::id::{Key, NodeId, OpId, RequestId};
use shaketable_sim::base::rng::{Delay, Seed, Stream};
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::facts::Command;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::node::{Ctx, DiskError, Message, NoInvariants, NoMessage, Node, Recovered};
use shaketable_sim::plan::Plan;
use shaketable_sim::spec::history::Outcome;
use shaketable_sim::spec::register::{Action, Op, Register, Ret};
use shaketable_sim::world;

use crate::scale::sample;

/// The node under test. The other one echoes some of its messages.
const TESTED: NodeId = NodeId::at(0);
const PEER: NodeId = NodeId::at(1);
const SYNC: Span = Span::nanos(1_000_003);
const LATENCY: Span = Span::nanos(300_007);
const END: Span = Span::millis(200);
/// When each fault begins, in milliseconds.
const FAILING_SYNCS: u64 = 30;
const ISOLATION: u64 = 70;
const FULL_DISK: u64 = 130;
const FAULT_LENGTH: Span = Span::millis(20);

#[derive(Clone, Debug, Hash, PartialEq, serde::Serialize)]
struct Number(u64);

impl Message for Number {
    fn kind(&self) -> &'static str {
        "Number"
    }
}

#[derive(Clone, Debug, PartialEq)]
enum Seen {
    Boot,
    Message(NodeId, Number),
    Request(RequestId),
    Connection(bool),
    Timer(u64),
    DiskError(DiskError),
}

/// What the first incarnation of the tested node has seen and done, each with its time.
#[derive(Default)]
struct Log {
    seen: Vec<(Span, Seen)>,
    sent: Vec<(Span, Number)>,
    replied: Vec<(Span, OpId)>,
    halted: Option<Span>,
}

#[derive(Clone)]
struct Random<const CONNECTED: bool> {
    rng: Stream,
    booted: Instant,
    log: Rc<RefCell<Log>>,
    is_tested: bool,
    requests: Vec<RequestId>,
}

impl<const CONNECTED: bool> Random<CONNECTED> {
    fn ask(&mut self, ctx: &mut Ctx<'_, Self>, is_held: bool) {
        for _ in 0..self.rng.below(4) {
            match self.rng.below(12) {
                0 | 1 => ctx.write(()),
                2 => ctx.compact(vec![()]),
                3 => ctx.send(TESTED, Number(self.rng.next())),
                4 => ctx.send(PEER, Number(self.rng.next())),
                5 => ctx.set_timer(self.rng.below(3), Span::nanos(self.rng.below(2) * self.rng.below(3_000_000))),
                6 => ctx.cancel_timer(self.rng.below(3)),
                7 => self.requests.drain(..).for_each(|id| ctx.reply(id, Ret::Value(None))),
                8..=10 if !is_held => ctx.after_sync(|ctx| self.ask(ctx, true)),
                _ => {}
            }
        }
    }

    fn note(&self, seen: Seen, ctx: &Ctx<'_, Self>) {
        self.log.borrow_mut().seen.push((ctx.monotonic().since(self.booted), seen));
    }

    fn react(&mut self, seen: Seen, ctx: &mut Ctx<'_, Self>) {
        if self.is_tested {
            self.note(seen, ctx);
            ctx.set_timer(3, Span::nanos(1 + self.rng.below(1_000_000)));
            self.ask(ctx, false);
        }
    }
}

impl<const CONNECTED: bool> Node for Random<CONNECTED> {
    type Config = (Seed, Rc<RefCell<Log>>);
    type Msg = Number;
    type Timer = u64;
    type Record = ();
    type Service = Register;
    type Invariants = NoInvariants;

    const CONNECTED: bool = CONNECTED;

    fn boot((seed, log): &Self::Config, _: Recovered<()>, ctx: &mut Ctx<'_, Self>) -> Self {
        let is_tested = ctx.me() == TESTED && log.borrow().seen.is_empty();
        let (rng, booted) = (seed.stream("effects"), ctx.monotonic());
        let mut node = Random { rng, booted, log: Rc::clone(log), is_tested, requests: Vec::new() };
        node.react(Seen::Boot, ctx);
        node
    }

    fn on_message(&mut self, from: NodeId, msg: Number, ctx: &mut Ctx<'_, Self>) {
        if ctx.me() == TESTED {
            return self.react(Seen::Message(from, msg), ctx);
        }
        self.log.borrow_mut().sent.push((ctx.monotonic().since(self.booted) - LATENCY, msg.clone()));
        if msg.0.is_multiple_of(2) {
            ctx.send(TESTED, msg);
        }
    }

    fn on_connection(&mut self, _: NodeId, up: bool, ctx: &mut Ctx<'_, Self>) {
        self.react(Seen::Connection(up), ctx);
    }

    fn on_request(&mut self, id: RequestId, _: Op, ctx: &mut Ctx<'_, Self>) {
        if !self.is_tested {
            return ctx.reject(id, Some(TESTED));
        }
        self.requests.push(id);
        self.react(Seen::Request(id), ctx);
    }

    fn on_timer(&mut self, timer: u64, ctx: &mut Ctx<'_, Self>) {
        self.react(Seen::Timer(timer), ctx);
    }

    fn on_disk_error(&mut self, error: DiskError, ctx: &mut Ctx<'_, Self>) {
        self.note(Seen::DiskError(error), ctx);
        if error == DiskError::SyncFailed {
            // How much a failed sync has written is random in the world. Another write hides that.
            ctx.write(());
            self.ask(ctx, false);
        } else if self.rng.below(40) == 0 {
            // This write fails too, which halts the node.
            ctx.write(());
        }
    }
}

const READ: Op = Op { key: Key::at(0), action: Action::Read };

fn in_the_world<const CONNECTED: bool>(seed: Seed) -> Log {
    let mut plan = Plan::without_faults(2, END);
    (plan.disk.sync, plan.clock.drift) = (Delay::Fixed(SYNC), Ppm::ZERO);
    (plan.network.delay, plan.network.client_delay) = (Delay::Fixed(LATENCY), Delay::Fixed(LATENCY));
    let fault = |(kind, at)| {
        let fault = PlannedFault::new(kind, &[("node", "n1")]).expect("a fault");
        fault.at(Span::millis(at)).lasting(FAULT_LENGTH, FAULT_LENGTH)
    };
    plan.faults = [("fail-sync", FAILING_SYNCS), ("isolate", ISOLATION), ("full-disk", FULL_DISK)].map(fault).into();
    let (log, reads) = (Rc::<RefCell<Log>>::default(), |_: OpId, _: Option<&(Op, Ret)>, _: &mut Stream| READ);
    let run = world::run::<Random<CONNECTED>>(&plan, &(seed, Rc::clone(&log)), &reads, seed, None);
    let mut log = log.take();
    for operation in &run.history {
        if let Outcome::Ok { returned, .. } = operation.outcome {
            log.replied.push((returned.at.since(Instant::ZERO) - LATENCY, operation.id));
        }
    }
    log
}

/// Gives a driver the inputs that came from outside in the world.
fn under_a_driver<const CONNECTED: bool>(seed: Seed, world: &Log) -> Log {
    let input = |(at, seen): &(Span, Seen)| match seen {
        Seen::Message(PEER, msg) => Some((*at, Input::Message(PEER, msg.clone()))),
        Seen::Request(id) => Some((*at, Input::Request(*id, READ))),
        Seen::Connection(true) => Some((*at, Input::Connected(PEER))),
        Seen::Connection(false) => Some((*at, Input::Disconnected(PEER))),
        _ => None,
    };
    let mut inputs: VecDeque<_> = world.seen.iter().filter_map(input).collect();
    let (log, mut now, mut sync_ends) = (Rc::<RefCell<Log>>::default(), Span::ZERO, None);
    let config = (seed, Rc::clone(&log));
    let mut driver = Driver::<Random<CONNECTED>>::boot(&config, TESTED, 2, new_disk(), seed, at(now));
    while now < END {
        // Inputs that took the latency were queued after a sync that took longer.
        if sync_ends.take_if(|end| *end == now).is_some() {
            driver.push(at(now), if is_during(FAILING_SYNCS, now) { Input::SyncFailed } else { Input::Synced });
        }
        while let Some((_, input)) = inputs.pop_front_if(|(arrival, _)| *arrival == now) {
            driver.push(at(now), input);
        }
        while let Some(output) = driver.poll(at(now)) {
            match output {
                Output::Sync => assert_eq!(sync_ends.replace(now + SYNC), None, "syncs overlap"),
                Output::Append(()) | Output::Replace(_) if is_during(FULL_DISK, now) => driver.disk_full(at(now)),
                Output::Send(_, msg) => log.borrow_mut().sent.push((now, msg)),
                Output::Reply(id, _) => log.borrow_mut().replied.push((now, id.op)),
                Output::Halt(_) => log.borrow_mut().halted = Some(now),
                _ => {}
            }
        }
        let next_input = inputs.front().map(|(arrival, _)| *arrival);
        now = [driver.deadline(), sync_ends, next_input].into_iter().flatten().min().unwrap_or(END);
    }
    log.take()
}

fn at(uptime: Span) -> Time {
    Time::new(uptime, Instant::ZERO)
}

fn new_disk<R>() -> Recovered<R> {
    Recovered::new(true, Vec::new())
}

fn is_during(fault: u64, now: Span) -> bool {
    (Span::millis(fault)..Span::millis(fault) + FAULT_LENGTH).contains(&now)
}

#[track_caller]
fn assert_same<T: PartialEq + std::fmt::Debug>(seed: Seed, logs: [&[(Span, T)]; 2], counts: impl Fn(Span) -> bool) {
    let [world, driver] = logs.map(|log| Vec::from_iter(log.iter().filter(|(at, _)| counts(*at))));
    for index in 0..world.len().max(driver.len()) {
        assert_eq!(world.get(index), driver.get(index), "entry {index} of seed {seed}: the world is on the left");
    }
}

fn compare<const CONNECTED: bool>() {
    let (mut failed_syncs, mut refused_writes, mut halts, mut sent, mut replied) = (0, 0, 0, 0, 0);
    for seed in (0..sample(200)).map(Seed) {
        let mut world = in_the_world::<CONNECTED>(seed);
        let mut driver = under_a_driver::<CONNECTED>(seed, &world);
        assert_same(seed, [&world.seen, &driver.seen], |at| at < END);

        // The world loses messages in the isolation, and those that a halt cuts off.
        let end = driver.halted.unwrap_or(END) - LATENCY;
        let cut = Span::millis(ISOLATION) - LATENCY..Span::millis(ISOLATION) + FAULT_LENGTH;
        assert_same(seed, [&world.sent, &driver.sent], |at| at < end && !cut.contains(&at));
        [&mut world, &mut driver].into_iter().for_each(|log| log.replied.sort());
        assert_same(seed, [&world.replied, &driver.replied], |at| at < end && !cut.contains(&at));

        let count = |error| driver.seen.iter().filter(|(_, seen)| *seen == Seen::DiskError(error)).count();
        failed_syncs += count(DiskError::SyncFailed);
        refused_writes += count(DiskError::Full);
        halts += usize::from(driver.halted.is_some());
        (sent, replied) = (sent + driver.sent.len(), replied + driver.replied.len());
    }
    let counts = [failed_syncs, refused_writes, sent, replied];
    assert!(halts >= sample(20) && counts.iter().all(|count| *count >= sample(1_000)), "{halts} halts, {counts:?}");
}

#[test]
fn the_driver_and_the_world_order_events_alike_sampled() {
    compare::<false>();
}

#[test]
fn the_driver_and_the_world_order_events_of_connected_nodes_alike_sampled() {
    compare::<true>();
}

/// Sleeps for a second, and notes its clocks once a record is durable.
struct Sleeper;

impl AsyncNode for Sleeper {
    type Config = ();
    type Msg = NoMessage;
    type Record = u8;
    type Service = Register;
    type State = ();
    type Invariants = NoInvariants;

    async fn run((): (), _: Recovered<u8>, io: Io<Self>) {
        let booted = io.monotonic();
        io.sleep(Span::secs(1)).await;
        io.write(7);
        io.sync().await;
        io.note(format!("{} at {}", io.monotonic().since(booted), io.now().as_nanos()));
    }
}

#[test]
fn tasks_run_under_a_driver_and_read_both_clocks() {
    let time = |seconds, wall| Time::new(Span::secs(seconds), Instant::nanos(wall));
    let mut driver = Driver::<Tasks<Sleeper>>::boot(&(), TESTED, 1, new_disk(), Seed(0), time(0, 1 << 60));
    assert!(driver.poll(time(0, 1 << 60)).is_none());
    assert_eq!(driver.deadline(), Some(Span::secs(1)));

    driver.push(time(0, 0), Input::Command(Command::Campaign));
    assert!(matches!(driver.poll(time(0, 0)), Some(Output::CommandIgnored)));

    assert!(matches!(driver.poll(time(1, 0)), Some(Output::Append(7))));
    assert!(matches!(driver.poll(time(1, 0)), Some(Output::Sync)));
    assert!(driver.poll(time(2, 0)).is_none());
    driver.push(time(3, 42), Input::Synced);
    assert!(matches!(driver.poll(time(3, 42)), Some(Output::Note(text)) if text == "3s at 42"));
    assert!(matches!(driver.poll(time(3, 42)), Some(Output::Halt(_))));
    assert!(driver.poll(time(4, 42)).is_none() && driver.deadline().is_none());
}
