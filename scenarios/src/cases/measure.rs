//! Executes the [`Measurement`] of a case, which needs the faulty build.

use shaketable_reports::{command, grouped};
use shaketable_verdicts::fix::{FailureRate, Measurement, can_confirm_fix};

use super::variations::Variations;
use crate::execution::runner::Runner;
use crate::output::terminal::tell;
use crate::scenario::Scenario;
use crate::scenario::case_record::CaseRecord;

/// The default limit on the runs of a measurement, unless they are cheap.
const DEFAULT_RUNS: u64 = 300;

/// Returns the failure rates of a case, from at most `limit` runs.
pub(super) fn measure(case: &Scenario, recorded: &CaseRecord, limit: Option<u64>) -> Vec<FailureRate> {
    let Some(variations) = Variations::of(case, recorded).filter(|_| limit != Some(0)) else { return Vec::new() };
    let limit = limit.unwrap_or(DEFAULT_RUNS * variations.effort());
    tell(&format!(
        "measuring how often variations of {} fail, in up to {} runs\n",
        case.path.display(),
        grouped(limit)
    ));
    let alone = variations.alone().map(|alone| sample(alone, limit)).filter(|it| can_confirm_fix(&it.rates()));
    let measurement = alone.unwrap_or_else(|| sample(variations, limit));
    let rates = measurement.rates();
    rates.iter().filter(|rate| rate.runs > 0).for_each(|rate| tell(&format!("  {rate} failed\n")));
    announce_cost(&measurement);
    rates
}

fn sample(variations: Variations<'_>, limit: u64) -> Measurement {
    let mut measurement = Measurement::new(&variations.facts(), limit);
    let is_valid = variations.sample(&mut measurement, Runner::on_all_cores(), &mut |_, _, _| {});
    if is_valid { measurement } else { sample(variations, limit) }
}

fn announce_cost(measurement: &Measurement) {
    let longer = command("regress refresh --runs N");
    tell(&match (measurement.runs_to_confirm(false), measurement.runs_to_confirm(true)) {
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
