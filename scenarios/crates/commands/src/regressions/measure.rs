//! Executes the [`Measurement`] of a case, which needs the faulty build.

use shaketable_core::cases::variations::Variations;
use shaketable_core::execution::runner::Runner;
use shaketable_core::output::terminal::tell;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::case_record::CaseRecord;
use shaketable_text::{command, grouped};
use shaketable_verdicts::fix::{Measurement, can_confirm_fix};

/// The default limit on the runs of a measurement, unless they are cheap.
const DEFAULT_RUNS: u64 = 300;

/// Adds to the record of a failing case what its later searches need, from at most `limit` runs.
pub(super) fn measure(case: &Scenario, recorded: &mut CaseRecord, limit: Option<u64>) {
    (recorded.failure_rates, recorded.patterns, recorded.write_kinds) = Default::default();
    recorded.test = Variations::of(case, recorded).and_then(Variations::sender);
    let requests = Variations::of(case, recorded).map(Variations::present_requests).unwrap_or_default();
    (recorded.senders, recorded.write_kinds, recorded.marks) = (requests.senders, requests.write_kinds, requests.marks);
    let Some(variations) = Variations::of(case, recorded).filter(|_| limit != Some(0)) else { return };
    let is_default = limit.is_none();
    let limit = limit.unwrap_or(DEFAULT_RUNS * variations.effort());
    tell(&format!("measuring up to {} variations of {}\n", grouped(limit), case.path.display()));
    let alone = variations.alone().map(|alone| sample(alone, limit)).filter(|it| can_confirm_fix(&it.rates()));
    let measurement = alone.unwrap_or_else(|| sample(variations, limit));
    let rates = measurement.rates();
    rates.iter().filter(|rate| rate.runs > 0).for_each(|rate| tell(&format!("  {rate} failed\n")));
    let remaining = limit - rates.iter().map(|rate| rate.runs).sum::<u64>();
    // Rare variations can use up all runs, and must not crowd out the patterns.
    let patterns = variations.failing_patterns(if is_default { limit } else { remaining }, Runner::on_all_cores());
    announce_cost(&measurement, patterns.len() as u64);
    recorded.pattern_window = (!patterns.is_empty()).then(|| variations.as_hunted().fault_window());
    (recorded.failure_rates, recorded.patterns) = (rates, patterns);
}

fn sample(variations: Variations<'_>, limit: u64) -> Measurement {
    let mut measurement = Measurement::new(&variations.facts(), limit);
    let is_valid = variations.sample(&mut measurement, Runner::on_all_cores(), &mut |_, _, _| {});
    if is_valid { measurement } else { sample(variations, limit) }
}

fn announce_cost(measurement: &Measurement, patterns: u64) {
    let runs = |removes_site| measurement.runs_to_confirm(removes_site).map(|runs| runs + patterns);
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
