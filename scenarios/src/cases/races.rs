//! The variations of a case in which two requests race.

use shaketable_sim::rng::Seed;
use shaketable_sim::run::Verdict;
use shaketable_verdicts::fix::Observation;

use crate::execution::run_once::Subject;
use crate::execution::runner::Runner;
use crate::runtime::Cancelled;
use crate::runtime::executions::Purpose;
use crate::runtime::races::{Pair, RaceTrial, trials_of};
use crate::runtime::requests::RequestReport;
use crate::scenario::Scenario;

/// Returns the trials that the present build has for a pair. A fix often changes its statements.
pub(super) fn present_trials(
    case: &Scenario,
    pair: &Pair,
    seed: Seed,
    runner: Runner<'_>,
) -> Result<Vec<RaceTrial>, Cancelled> {
    let listing = runner.outcome(Subject::own(&case.clone().with_race(None)), seed, Purpose::Variation)?;
    Ok(RequestReport::of(&listing.diagnosis).map_or_else(Vec::new, |report| trials_of(pair, &report.writers)))
}

/// Returns what a run without a violation shows.
pub(super) fn observe(verdict: &Verdict, report: Option<&RequestReport>) -> Observation {
    let race = report.and_then(|report| report.race.as_ref());
    race.map_or(Observation::Ineffective, |race| race.result.for_fix(*verdict == Verdict::Pass))
}
