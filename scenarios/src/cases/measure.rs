//! Measures how often the variations of a case of programs fail, which needs the faulty build.

use std::ops::ControlFlow;

use shaketable_reports::command;

use super::search::runs_to_confirm;
use super::variations::Variations;
use crate::execution::repetition::Attempt;
use crate::execution::runner::Runner;
use crate::output::terminal::tell;
use crate::scenario::Scenario;
use crate::scenario::case_record::CaseRecord;
use crate::scenario::failure_rate::{FailureRate, Variation};

/// The default limit on the runs of a measurement.
pub(crate) const DEFAULT_RUNS: u64 = 300;

/// After this many failures, confirming a fix takes about as many runs as the measurement did.
const ENOUGH_FAILURES: u64 = 6;

/// The runs that each variation gets before the rest go to the most promising one.
const TRIAL_RUNS: u64 = 32;

/// The runs of one variation with the faulty build.
struct Sample {
    rate: FailureRate,
    /// The runs that have failed, or whose pass would count for a fix.
    effective: u64,
}

/// Returns the failure rates of a case, from at most `limit` runs. Other cases than those of
/// programs have none.
pub(super) fn measure(case: &Scenario, recorded: &CaseRecord, limit: u64) -> Vec<FailureRate> {
    let Some(variations) = Variations::of(case, recorded).filter(|_| limit > 0) else { return Vec::new() };
    tell(&format!("measuring how often variations of {} fail, in up to {limit} runs\n", case.path.display()));
    let sample = |variation| Sample { rate: FailureRate { variation, failures: 0, runs: 0 }, effective: 0 };
    let mut samples: Vec<Sample> = variations.measured().map(sample).collect();
    let trial = TRIAL_RUNS.min(limit / samples.len() as u64);
    samples.iter_mut().for_each(|sample| extend(sample, variations, trial));
    let remaining = limit - samples.iter().map(|sample| sample.rate.runs).sum::<u64>();
    if let Some(sample) = most_useful(&mut samples, variations) {
        extend(sample, variations, remaining);
    }
    announce_cost(&samples, variations);
    samples.into_iter().map(|sample| sample.rate).collect()
}

/// Returns the variation that gets the remaining runs, unless one has failed often enough that a
/// fix cannot deprive of its crash site.
fn most_useful<'s>(samples: &'s mut [Sample], variations: Variations<'_>) -> Option<&'s mut Sample> {
    let is_robust = |rate: FailureRate| !variations.depends_on_site(rate.variation);
    let is_measured = |rate: FailureRate| rate.failures >= ENOUGH_FAILURES;
    if samples.iter().any(|sample| is_measured(sample.rate) && is_robust(sample.rate)) {
        return None;
    }
    let unmeasured = samples.iter_mut().filter(|sample| !is_measured(sample.rate));
    unmeasured.max_by_key(|Sample { rate, .. }| (rate.failures > 0, is_robust(*rate), rate.failures))
}

fn announce_cost(samples: &[Sample], variations: Variations<'_>) {
    let rates: Vec<FailureRate> = samples.iter().map(|sample| sample.rate).collect();
    let runs = |lacks_site: bool| {
        let effective = |variation: Variation| match samples.iter().find(|sample| sample.rate.variation == variation) {
            _ if lacks_site && variations.depends_on_site(variation) => (0, 1),
            Some(sample) => (sample.effective, sample.rate.runs),
            None => (1, 1),
        };
        runs_to_confirm(variations, &rates, &effective)
    };
    let longer = command("regress refresh --runs N");
    tell(&match (runs(false), runs(true)) {
        (None, _) => {
            format!("warning: too few fail to confirm a fix; shrink the case, or measure longer with `{longer}`\n")
        }
        (Some(runs), None) => format!(
            "confirming a fix will take about {runs} runs\nwarning: too few fail to confirm a fix that removes the crash \
             site; measure longer with `{longer}`\n"
        ),
        (Some(runs), Some(other)) if other != runs => {
            format!("confirming a fix will take about {runs} runs, or {other} if it removes the crash site\n")
        }
        (Some(runs), Some(_)) => format!("confirming a fix will take about {runs} runs\n"),
    });
}

/// Continues a measurement for at most this many runs.
fn extend(Sample { rate, effective }: &mut Sample, variations: Variations<'_>, runs: u64) {
    if runs == 0 {
        return;
    }
    variations.run(rate.variation, rate.runs..rate.runs + runs, Runner::on_all_cores(), &mut |scenario, outcome| {
        let attempt = Attempt::from(outcome);
        rate.runs += 1;
        rate.failures += u64::from(variations.is_reproduced_by(&attempt));
        let has_failed = attempt.failure().is_some();
        *effective += u64::from(has_failed || variations.is_evidence(rate.variation, &scenario, &attempt.run));
        if rate.failures < ENOUGH_FAILURES { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    tell(&format!("  {rate} failed\n"));
}
