//! Nodes written as async code: they are right or wrong as any others, and a run repeats itself.

mod hooks;
#[path = "../../../docs/examples/register/src/server.rs"]
mod quorum;

use crate::scale::scaled;
use std::cell::Cell;

use quorum::{Mistake, Quorum};
use shaketable_sim::adapters::tasks::{AsyncNode, Io, Request, Tasks};
use shaketable_sim::base::id::{Key, OpId};
use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::node::{NoInvariants, NoMessage, Recovered};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::workload::Workload;
use shaketable_sim::result::Run;
use shaketable_sim::spec::register::{Action, Op, Register, Ret};
use shaketable_sim::world;

/// Reads and writes of one register. No value is written twice.
struct Values;

impl Workload<Register> for Values {
    fn next(&self, id: OpId, _: Option<&(Op, Ret)>, rng: &mut Stream) -> Op {
        let value = 1_000_000 * (id.client.index() as u64 + 1) + u64::from(id.seq);
        let action = if rng.below(2) == 0 { Action::Read } else { Action::Write(value) };
        Op { key: Key::at(0), action }
    }
}

fn fault(kind: &str, params: &[(&str, &str)]) -> PlannedFault {
    let fault = PlannedFault::new(kind, params).expect("a fault");
    fault.every(Span::millis(100), Span::millis(600)).lasting(Span::millis(20), Span::millis(300))
}

/// Crashes that lose what was not durable, partitions and pauses. A client asks once and no more.
fn plan() -> Plan {
    let mut plan = Plan::without_faults(3, Span::secs(3));
    (plan.clients.count, plan.clients.timeout, plan.clients.give_up) = (4, Span::millis(200), Span::millis(200));
    plan.disk.restart = (Span::millis(5), Span::millis(50));
    plan.faults = vec![
        fault("crash", &[("node", "some"), ("disk", "lose-unsynced"), ("max-down", "any")]),
        fault("partition", &[]),
        fault("pause", &[("node", "random"), ("max-down", "any")]),
    ];
    plan
}

fn run<A: AsyncNode<Service = Register>>(plan: &Plan, config: &A::Config, seed: u64) -> Run<Register> {
    world::run::<Tasks<A>>(plan, config, &Values, Seed(seed), None)
}

#[test]
fn a_command_that_no_task_reads_has_no_effect() {
    let campaign = PlannedFault::new("campaign", &[("node", "n1")]).expect("a fault").at(Span::millis(100));
    let run = run::<Quorum>(&Plan { faults: vec![campaign], ..plan() }, &Mistake::None, 0);
    assert_eq!((run.coverage.faults, run.coverage.faults_acted), (1, 0));
    assert_eq!(run.coverage.never_struck[0].reason, shaketable_sim::result::Obstacle::Ignored);
}

#[test]
fn a_service_is_judged_like_any_other_sampled() {
    let plan = plan();
    let mut completed = 0;
    for seed in 0..scaled(30, 300) {
        let right = run::<Quorum>(&plan, &Mistake::None, seed);
        assert_eq!(right.verdict, Verdict::Pass, "seed {seed}");
        completed += right.coverage.completed_ops;
    }
    assert!(completed > scaled(3_000, 30_000), "{completed} operations have tested next to nothing");
    for mistake in [Mistake::ConfirmsTooSoon, Mistake::NoWriteBack] {
        let wrong = |seed| matches!(run::<Quorum>(&plan, &mistake, seed).verdict, Verdict::Violation(_));
        assert!((0..300).any(wrong), "nothing shows {mistake:?}");
    }
}

#[test]
fn a_run_repeats_itself_also_from_its_middle() {
    let (plan, seed) = (plan(), Seed(7));
    let whole = run::<Quorum>(&plan, &Mistake::None, 7);
    assert_eq!(run::<Quorum>(&plan, &Mistake::None, 7).digest, whole.digest);
    let halfway = whole.coverage.events / 2;
    world::fork::<Tasks<Quorum>>(&plan, &Mistake::None, &Values, seed, halfway, &mut |moment, rest| {
        assert_eq!(moment.event, halfway);
        assert_eq!(rest(None).digest, whole.digest);
        assert_ne!(rest(Some(Seed(8))).digest, whole.digest);
        assert_eq!(rest(None).digest, whole.digest, "another continuation has changed nothing");
    });
}

/// A node with one task, for what the tests below look at.
struct Single<const WHAT: u8>;

const SLEEPS: u8 = 0;
const ENDS: u8 = 1;
const SPINS: u8 = 2;

impl<const WHAT: u8> AsyncNode for Single<WHAT> {
    type Config = ();
    type Msg = NoMessage;
    type Record = ();
    type Service = Register;
    type State = ();
    type Invariants = NoInvariants;

    async fn run(_: (), _: Recovered<()>, io: Io<Self>) {
        let turns = Cell::new(0);
        match WHAT {
            SLEEPS => loop {
                let until = io.now() + Span::nanos(io.random(|rng| rng.between(1, 1_000)));
                io.sleep_until(until).await;
                assert!(io.now() >= until, "it is {} and not yet {until}", io.now());
                io.sleep(Span::micros(100)).await;
            },
            ENDS => io.sleep(Span::millis(100)).await,
            _ => {
                std::future::poll_fn(|cx| {
                    turns.set(turns.get() + 1);
                    cx.waker().wake_by_ref();
                    std::task::Poll::<()>::Pending
                })
                .await;
            }
        }
    }
}

fn alone() -> Plan {
    let mut plan = Plan::without_faults(1, Span::secs(1));
    plan.clients.count = 0;
    plan
}

#[test]
fn nobody_sleeps_for_less_than_asked_by_a_clock_that_is_fast_or_slow() {
    for seed in 0..20 {
        let mut plan = alone();
        plan.clock.drift = Ppm::percent(50);
        let run = run::<Single<SLEEPS>>(&plan, &(), seed);
        assert!(run.coverage.timers > 5_000, "{} timers", run.coverage.timers);
    }
}

#[test]
fn a_process_ends_with_its_main_task_and_starts_again() {
    let run = run::<Single<ENDS>>(&alone(), &(), 1);
    assert!(run.coverage.restarts >= 2, "{} restarts", run.coverage.restarts);
}

#[test]
fn tasks_that_wake_each_other_for_ever_are_no_run_without_end() {
    let Err(panic) = std::panic::catch_unwind(|| run::<Single<SPINS>>(&alone(), &(), 1)) else {
        panic!("a run has ended that could not")
    };
    let text = panic.downcast_ref::<String>().expect("a text");
    assert!(text.ends_with("without the clock advancing"), "{text}");
}
