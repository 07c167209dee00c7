//! Fresh runs of Rust nodes whose whole scenario the `auto` strategy generates. Their length is
//! arbitrary, so a shorter copy that passes may take their place.

use shaketable_core::execution::repetition::Attempt;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::auto::PAIRED_FAULTS;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::{Abort, Verdict};
use shaketable_sim::result::Diagnosis;
use shaketable_text::Unreached;

use super::finished::Finished;
use super::state::Lane;

pub(super) fn execute(
    runner: Runner<'_>,
    subject: Subject<'_>,
    seed: Seed,
    repeat: bool,
) -> Result<Finished, Cancelled> {
    let generated = subject.scenario.drawn(seed);
    let passes = |copy: Scenario| {
        let run = Subject::own(&copy).execute(seed);
        (run.verdict == Verdict::Pass).then_some((run, copy))
    };
    let mut attempt = match generated.with_early_deadlines().find_map(passes) {
        Some((run, early)) => runner.repeat_if_due(Subject::own(&early), run, repeat)?,
        None => runner.attempt(Subject::own(&generated), seed, repeat)?,
    };
    // A history that is too hard to check gives way to a prefix.
    if matches!(attempt.run.verdict, Verdict::Inconclusive(_))
        && !attempt.run.verdict.abort().is_some_and(Abort::exceeds_limits)
        && let Some((run, _)) = generated.shortened().find_map(passes)
    {
        attempt = Attempt::unrepeated(run);
    }
    let pairs = generated.milestone_faults(&attempt.run.coverage);
    let mechanisms = Some(subject.scenario.selected_mechanisms(seed));
    Ok(Finished { pairs, mechanisms, ..Finished::new(attempt, Diagnosis::default()) })
}

/// Lists what these runs could have exercised, and have not.
pub(super) fn unreached(scenario: &Scenario, lane: &Lane) -> Unreached {
    let was_reached = |name: &&str| lane.coverage.milestones.get(*name).is_some_and(|&count| count > 0);
    let names = scenario.protocol.milestones.iter().map(|milestone| milestone.name);
    let (reached, milestones): (Vec<&str>, Vec<&str>) = names.partition(was_reached);
    let missing = |fault: &'static str| {
        let is_missing = |name: &&str| !lane.pairs.iter().any(|pair| pair.0 == *name && pair.1 == fault);
        (fault, reached.iter().copied().filter(is_missing).collect::<Vec<_>>())
    };
    let pairs = PAIRED_FAULTS.into_iter().map(missing).filter(|(_, names)| !names.is_empty()).collect();
    Unreached { scenario: scenario.path.display().to_string(), runs: lane.runs, milestones, pairs }
}
