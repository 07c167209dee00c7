//! Measures how often the variations of a case of programs fail, which needs the faulty build.

use std::ops::ControlFlow;

use shaketable_reports::command;

use super::variations::Variations;
use crate::execution::failure::FailureKey;
use crate::execution::runner::Runner;
use crate::output::terminal::tell;
use crate::scenario::Scenario;
use crate::scenario::case_record::CaseRecord;
use crate::scenario::failure_rate::FailureRate;

/// The default limit on the runs of a measurement.
pub(crate) const DEFAULT_RUNS: u64 = 300;

/// After this many failures, confirming a fix takes about as many runs as the measurement did.
const ENOUGH_FAILURES: u64 = 6;

/// The runs that each variation gets before the rest go to the most promising one.
const TRIAL_RUNS: u64 = 32;

/// Returns the failure rates of a case, from at most `limit` runs. Other cases than those of
/// programs have none.
pub(super) fn measure(case: &Scenario, recorded: &CaseRecord, limit: u64) -> Vec<FailureRate> {
    let Some(variations) = Variations::of(case, recorded).filter(|_| limit > 0) else { return Vec::new() };
    tell(&format!("measuring how often variations of {} fail, in up to {limit} runs\n", case.path.display()));
    let mut rates: Vec<FailureRate> =
        variations.measured().map(|variation| FailureRate { variation, failures: 0, runs: 0 }).collect();
    let trial = TRIAL_RUNS.min(limit / rates.len() as u64);
    rates.iter_mut().for_each(|rate| extend(rate, variations, trial));
    let remaining = limit - rates.iter().map(|rate| rate.runs).sum::<u64>();
    if let Some(best) = rates.iter_mut().max_by_key(|rate| rate.failures)
        && best.failures < ENOUGH_FAILURES
    {
        extend(best, variations, remaining);
    }
    if let Some(passes) = rates.iter().filter_map(|rate| rate.passes_needed()).min() {
        tell(&format!("confirming a fix will take at least {passes} passing runs\n"));
    } else {
        let longer = command("regress refresh --runs N");
        tell(&format!("warning: too few fail to confirm a fix; shrink the case, or measure longer with `{longer}`\n"));
    }
    rates
}

pub(super) fn can_confirm_fix(rates: &[FailureRate]) -> bool {
    rates.iter().any(|rate| rate.passes_needed().is_some())
}

/// Continues a measurement for at most this many runs.
fn extend(rate: &mut FailureRate, variations: Variations<'_>, runs: u64) {
    if runs == 0 {
        return;
    }
    let failure = FailureKey::recorded(variations.recorded);
    variations.run(rate.variation, rate.runs..rate.runs + runs, Runner::on_all_cores(), &mut |_, outcome| {
        rate.runs += 1;
        rate.failures += u64::from(failure.matches(&outcome));
        if rate.failures < ENOUGH_FAILURES { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    tell(&format!("  {rate} failed\n"));
}
