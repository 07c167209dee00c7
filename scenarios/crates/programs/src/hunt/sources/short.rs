//! Short runs, and the run without faults that begins the full ones. The
//! [`ShortRuns`] divide the work between both.

use std::borrow::Cow;

use shaketable_commands::search::hunt::{Lane, TURN};
use shaketable_core::runtime::fault_classes::class_of;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;

use super::fresh::{Fresh, WHOLE_INTERVAL};
use super::{BLOCK, Counted, Source, Sources, list_seed};
use crate::generator::Load;
use crate::generator::patterns::pattern_run;
use crate::generator::short_runs::{add_prelude, short_calm_run, short_form, usual_wait};
use crate::hunt::calm_run::{add_setup_remark, full_calm_run};
use crate::hunt::origin::RunOrigin;
use crate::hunt::patterns::label;
use crate::hunt::short_run::{ShortFaults, ShortRun};
use crate::hunt::short_runs::ShortRuns;
use crate::hunt::trial_result::is_postponed;

/// The first runs have only patterns, whose findings need no removal of faults. After them, one in
/// that many runs has random faults. Once all patterns are tried, one in that many repeats one.
const RANDOM_RUNS: (u64, u64) = (8, 3);

/// The number of random runs that share a prelude.
const RUNS_PER_PRELUDE: u64 = 32;

/// One in this many random runs has no prelude, so that its faults can hit the first election. It
/// is a prime, because several defaults depend on the seed modulo a small number.
const COLD_INTERVAL: u64 = 7;

pub(super) struct Short;

fn short_run(origin: &RunOrigin) -> &ShortRun {
    let RunOrigin::Short(run) = origin else { unreachable!("the origin selects the source") };
    run
}

impl Source for Short {
    fn extend(&self, sources: &Sources<'_>, lane: &Lane, turn: &mut Vec<RunOrigin>, most: usize) {
        let Some(short @ ShortRuns { patterns, .. }) = &sources.plans.short else { return };
        turn.extend(short.due_stall().cloned().map(RunOrigin::Short));
        let (failing, (size, count)) = (lane.classes.failing(), short.next_turn(TURN));
        let wait = Some(short.stalls.wait(usual_wait(sources.hunted)));
        let load = Load { size, rate: short.calm_rate };
        let seed_at = |index: u64| sources.seed(sources.shard.interleaved(index, TURN)).0;
        // The sizes differ in their preludes, and a seed keeps the snapshot of only one.
        let prelude = |generation: u64| list_seed(sources.base).0 + (BLOCK * size) as u64 + generation;
        let (mut planned, mut indexes) = (Vec::new(), short.random_runs..);
        for number in (short.total().runs..).take(count.min(most)) {
            let is_random = number >= RANDOM_RUNS.0 && number.is_multiple_of(RANDOM_RUNS.1);
            let untried = patterns.candidates(sources.shard, &planned, &failing).first().copied();
            // The first trial of a pattern may have had too little load.
            let again = || patterns.tolerated(number / RANDOM_RUNS.1).filter(|_| number % RANDOM_RUNS.1 == 1);
            let pattern = untried.or_else(again);
            let (seed, prelude, faults) = match pattern.filter(|_| !is_random) {
                Some(trial) => {
                    planned.push(trial);
                    (seed_at(number), Some(prelude(0)), ShortFaults::Pattern(trial.clone()))
                }
                None => {
                    let index = indexes.next().expect("the range has no end");
                    let is_cold = index % COLD_INTERVAL == COLD_INTERVAL - 1;
                    let without = failing.iter().filter(|_| !index.is_multiple_of(WHOLE_INTERVAL));
                    let faults = ShortFaults::Random(without.map(|classes| classes.rarest()).collect());
                    (seed_at(index), (!is_cold).then(|| prelude(index / RUNS_PER_PRELUDE)), faults)
                }
            };
            turn.push(RunOrigin::Short(ShortRun { seed, prelude, load, faults, wait }));
        }
    }

    fn make<'a>(&self, sources: &Sources<'a>, _: u64, origin: &RunOrigin) -> (Cow<'a, Scenario>, Seed) {
        let ShortRun { seed, prelude, load, faults, .. } = short_run(origin);
        let (short, seed) = (short_form(sources.hunted, load.size), Seed(*seed));
        let run = match faults {
            ShortFaults::None => None,
            ShortFaults::Pattern(trial) => {
                pattern_run(&short, std::slice::from_ref(trial), seed).map(|run| run.scenario)
            }
            ShortFaults::Random(without) => {
                let mut run = short.drawn(seed).into_owned();
                run.plan.faults.retain(|fault| !is_postponed(class_of(fault.kind.name), without));
                Some(run)
            }
        };
        let Some(mut run) = run else { return (Cow::Owned(short_calm_run(sources.hunted)), seed) };
        let shared = prelude.filter(|_| add_prelude(&short, &mut run, seed.0));
        (Cow::Owned(run), shared.map_or(seed, Seed))
    }

    fn learn(&self, sources: &mut Sources<'_>, lane: &mut Lane, counted: &Counted<'_>) {
        let (run, cost) = (short_run(counted.origin), counted.diagnosis.cost);
        if run.faults == ShortFaults::None {
            add_setup_remark(&counted.run.verdict, false, &mut lane.coverage);
        }
        let Some(short) = &mut sources.plans.short else { return };
        if !short.stalls.record(run, &counted.run.verdict, cost) {
            short.count(run, cost);
        }
        if let ShortFaults::Pattern(trial) = &run.faults {
            short.patterns.record_alone(trial, short.patterns.observe_alone(counted.trial_run()));
        }
    }

    fn describe(&self, sources: &Sources<'_>, counted: &Counted<'_>) -> Option<String> {
        let ShortFaults::Pattern(trial) = &short_run(counted.origin).faults else { return None };
        (!counted.run.applied.is_empty()).then(|| format!("the pattern `{}`", label(sources.hunted, trial)))
    }
}

/// The full run without faults, if short runs precede it.
pub(super) struct Listing;

impl Source for Listing {
    fn extend(&self, _: &Sources<'_>, _: &Lane, turn: &mut Vec<RunOrigin>, _: usize) {
        turn.push(RunOrigin::Listing);
    }

    fn make<'a>(&self, sources: &Sources<'a>, place: u64, origin: &RunOrigin) -> (Cow<'a, Scenario>, Seed) {
        match full_calm_run(sources.hunted, sources.base, true) {
            Some((scenario, seed)) => (Cow::Owned(scenario), seed),
            None => Fresh.make(sources, place, origin),
        }
    }

    fn learn(&self, sources: &mut Sources<'_>, lane: &mut Lane, counted: &Counted<'_>) {
        add_setup_remark(&counted.run.verdict, false, &mut lane.coverage);
        sources.plans.short.iter_mut().for_each(|short| short.is_listed = true);
    }
}
