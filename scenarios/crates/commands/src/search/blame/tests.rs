use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use serde::Serialize;
use shaketable_core::execution::failure::has_signature;
use shaketable_core::execution::runner::Budget;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::load::load;
use shaketable_core::scenario::tables::Tables;
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::check::invariant::{InvariantViolation, Property};
use shaketable_sim::facts::Observation;
use shaketable_sim::node::{Ctx, Invariants, Message, Node, Op, Recovered};
use shaketable_sim::protocol::Protocol;
use shaketable_sim::spec::any::Any;
use shaketable_text::{Onset, Side, Turn};

use super::*;
use crate::scale::scaled;

/// A node that ticks every millisecond and may have bad luck twice: after its first stage with a
/// probability of 30%, and after the second with 80%. If both happened, it fails after the third.
#[derive(Clone)]
struct Gambler {
    stage: u64,
    ticks: u64,
    bad_luck: u64,
}

/// Returns the number of ticks in a stage.
fn stage(plan: &shaketable_sim::plan::Plan) -> u64 {
    plan.duration.as_nanos() / 4_000_000
}

#[derive(Clone, Debug, Hash, Serialize)]
enum Silence {}

impl Message for Silence {
    fn kind(&self) -> &'static str {
        match *self {}
    }
}

impl Node for Gambler {
    type Config = u64;
    type Msg = Silence;
    type Timer = ();
    type Record = ();
    type Service = Any;
    type Invariants = Standing;

    fn boot(&stage: &u64, _: Recovered<()>, ctx: &mut Ctx<'_, Self>) -> Self {
        ctx.set_timer((), Span::millis(1));
        Gambler { stage, ticks: 0, bad_luck: 0 }
    }

    fn on_message(&mut self, _: NodeId, msg: Silence, _: &mut Ctx<'_, Self>) {
        match msg {}
    }

    fn on_request(&mut self, id: RequestId, _: Op<Self>, ctx: &mut Ctx<'_, Self>) {
        ctx.reject(id, None);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Ctx<'_, Self>) {
        self.ticks += 1;
        let odds = match (self.ticks, self.bad_luck) {
            (tick, 0) if tick == self.stage => Ppm::percent(30),
            (tick, 1) if tick == 2 * self.stage => Ppm::percent(80),
            _ => Ppm::ZERO,
        };
        self.bad_luck += u64::from(ctx.rng().chance(odds));
        ctx.set_timer((), Span::millis(1));
    }

    fn observe(&self) -> Observation {
        Observation { epoch: self.bad_luck, ..Observation::default() }
    }
}

#[derive(Clone)]
struct Standing;

impl Invariants<Gambler> for Standing {
    const PROPERTIES: &'static [Property] = &[Property { name: "standing", doc: "nobody falls" }];

    fn new(_: usize) -> Standing {
        Standing
    }

    fn after_event(&mut self, _: NodeId, node: &Gambler) -> Result<(), Box<InvariantViolation>> {
        match node {
            Gambler { stage, ticks, bad_luck: 2 } if *ticks == 3 * stage => {
                Err(InvariantViolation::new("standing", "it fell"))
            }
            _ => Ok(()),
        }
    }
}

/// Returns a failing run and the number of its last event.
fn lost(stage: u64) -> (Scenario, Seed, u64) {
    let text = &format!("protocol = \"gambling\"\nnodes = 1\nduration = \"{}ms\"\n[clients]\nscript = []\n", 4 * stage);
    let gambling = Protocol::<Gambler>::with_plan("gambling", "loses now and then", |_, plan| self::stage(plan));
    let tables = Tables::new(vec![gambling.built_in().into()], Vec::new());
    let scenario = load(Path::new("gambling.toml"), text, &tables).map_err(|wrong| wrong.render(false)).unwrap();
    let subject = Subject { scenario: &scenario, side: Side::Own };
    let run = (0..100)
        .map(|seed| subject.run(Seed(seed), None))
        .find(|run| has_signature(run, LOSS))
        .expect("some seed loses");
    let last = run.coverage.events;
    (scenario, run.seed, last)
}

const LOSS: &str = "invariant/standing";

fn means(threads: usize, points: usize, stop: &AtomicBool) -> Means<'_> {
    let budget = Budget { threads: NonZeroUsize::new(threads).unwrap(), stop, ..Budget::UNLIMITED };
    Means { samples: 95, points, runner: Runner::new(budget) }
}

fn failure_key(scenario: &Scenario, seed: Seed) -> FailureKey {
    let key = FailureKey::new(&Subject::own(scenario).run(seed, None).verdict, None).expect("it fails");
    assert_eq!(key.signature, LOSS);
    key
}

#[test]
fn the_events_at_which_the_luck_turned_are_found_exactly_sampled() {
    let stage = scaled(40, 300);
    let (scenario, seed, last) = lost(stage);
    let key = &failure_key(&scenario, seed);
    let failure = Failure { subject: Subject { scenario: &scenario, side: Side::Own }, seed, key, last };
    let never = AtomicBool::new(false);
    let (points, spent) = curve(failure, means(1, 64, &never), &mut |_| {});
    assert!(!spent);
    let turned = |onset| match onset {
        Onset::At(Turn { before, after }) => (before.event, after.event, after.at),
        other => panic!("{other:?}"),
    };
    // The node boots with the first event, and each tick is one event.
    let at = |tick: u64| (tick, tick + 1, Instant::ZERO + Span::millis(tick));
    let clock = |(before, after, at): (u64, u64, Instant)| (before, after, at.as_nanos() / 100_000);
    assert_eq!(clock(turned(change_points::likely(&points))), clock(at(stage)));
    assert_eq!(clock(turned(change_points::certain(&points))), clock(at(2 * stage)));
    assert_eq!(change_points::turns(&points).len(), 2, "nothing else turned anything");
    for point in &points {
        let expected = match point.event {
            event if event <= stage => 240,
            event if event <= 2 * stage => 800,
            _ => 1_000,
        };
        let (low, high) = point.interval();
        assert!(low <= expected + 60 && expected <= high + 60, "{point:?}");
        assert_eq!(point.of, 95);
    }
    for threads in [2, 5] {
        assert_eq!(
            curve(failure, means(threads, 64, &never), &mut |_| {}),
            (points.clone(), false),
            "{threads} threads"
        );
    }
}

#[test]
fn no_more_events_are_looked_at_than_asked_for_sampled() {
    let (scenario, seed, last) = lost(scaled(40, 300));
    let key = &failure_key(&scenario, seed);
    let failure = Failure { subject: Subject { scenario: &scenario, side: Side::Own }, seed, key, last };
    let (points, spent) = curve(failure, means(1, 20, &AtomicBool::new(false)), &mut |_| {});
    assert_eq!((points.len(), spent), (20, false));
    let (points, spent) = curve(failure, means(1, 20, &AtomicBool::new(true)), &mut |_| {});
    assert_eq!((points.len(), spent), (0, true));
}

#[test]
fn every_protocol_goes_on_from_a_fork_as_it_did_right_or_wrong_sampled() {
    let folder = Path::new(crate::testing::SCENARIOS);
    for name in [
        "negative/raft-forgets-vote.toml",
        "raft/crashes.toml",
        "raft/swarm.toml",
        "negative/raft-acks-before-sync.toml",
        "paxos/crashes.toml",
        "synod/crashes.toml",
        "ring/crashes.toml",
        "dynamo/outages.toml",
    ]
    .into_iter()
    .step_by(scaled(8, 1))
    {
        let path = folder.join(name);
        let text = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{name}: {error}"));
        let scenario = load(&path, &text, &crate::testing::shipped()).map_err(|wrong| wrong.render(false)).unwrap();
        let scenario = scenario.drawn(Seed(1));
        let subject = Subject::own(&scenario);
        let whole = subject.run(Seed(1), None);
        let mut forked = false;
        subject.fork_drawn(Seed(1), whole.coverage.events / 2, &mut |moment, rest| {
            assert_eq!(rest(None).digest, whole.digest, "{name}");
            assert_ne!(rest(Some(Seed(2))).digest, whole.digest, "{name}");
            assert_eq!(moment.event, whole.coverage.events / 2, "{name}");
            forked = true;
        });
        assert!(forked, "{name}");
    }
}
