//! The last line of a sweep: what has held, or how many runs have failed.

use shaketable_sim::base::sorted::Set;
use shaketable_sim::check::{CheckKind, PropertyId};
use shaketable_sim::result::Coverage;
use shaketable_sim::result::table::RunResult;

use super::cells::result_word;
use super::{counted, grouped};
use crate::results::properties::PropertyResult;
use crate::results::summary::is_bound;
use crate::results::summary::{Notice, Outcome, Summary, Tested, totals};

/// Names what has held in passing runs: `linearizable, 14 invariants held, recovered from 5
/// faults`. A check that some of the scenarios lack is counted.
pub fn what_held(scenarios: &[&Coverage]) -> String {
    let held = Vec::from_iter(scenarios.iter().map(|coverage| held_properties(coverage)));
    let distinct = |is_wanted: &dyn Fn(&PropertyId) -> bool| {
        Set::from_iter(held.iter().flatten().filter(|property| is_wanted(property))).len() as u64
    };
    let mut parts = Vec::new();
    for (check, words) in [
        (CheckKind::Linearizability, "linearizable"),
        (CheckKind::Isolation, "the isolation level held"),
        (CheckKind::Consistency, "the consistency level held"),
        (CheckKind::Sequence, "the sequence occurred"),
    ] {
        match held.iter().filter(|own| own.iter().any(|property| property.check == check)).count() {
            0 => {}
            some if some == scenarios.len() => parts.push(words.to_owned()),
            some => parts.push(format!("{words} in {}", counted(some as u64, "scenario"))),
        }
    }
    if let invariants @ 1.. = distinct(&|property| property.check == CheckKind::Invariant) {
        parts.push(format!("{} held", counted(invariants, "invariant")));
    }
    let reported = scenarios.iter().flat_map(|coverage| coverage.properties());
    let reported = reported.filter(|property| PropertyResult::of(property) == PropertyResult::Held);
    match Set::from_iter(reported.map(|property| property.name)).len() as u64 {
        0 => {}
        1 => parts.push("1 property held".to_owned()),
        more => parts.push(format!("{} properties held", grouped(more))),
    }
    if distinct(&|property| is_bound(&property.to_string())) > 0 {
        parts.push("the bounds were met".to_owned());
    }
    let recovered = scenarios.iter().zip(&held).filter(|(coverage, own)| {
        let is_excused = |(property, result, _): (&PropertyId, &RunResult, u64)| {
            property.check == CheckKind::Liveness && *result == RunResult::Excused
        };
        own.contains(&&PropertyId::SERVICE) && !coverage.evidence.results.iter().any(is_excused)
    });
    let checks = if parts.is_empty() { "no check failed".to_owned() } else { parts.join(", ") };
    let all = scenarios.iter().map(|coverage| coverage.faults_acted).sum();
    match recovered.map(|(coverage, _)| coverage.faults_acted).sum() {
        0 if all == 0 => checks,
        0 => format!("{checks}, under {}", counted(all, "fault")),
        faults => format!("{checks}, recovered from {}", counted(faults, "fault")),
    }
}

/// Returns the properties that have held in some run, and were broken in none.
fn held_properties(coverage: &Coverage) -> Vec<&PropertyId> {
    let results = &coverage.evidence.results;
    let is_broken =
        |property| results.runs(property, RunResult::Violated) + results.runs(property, RunResult::Excused) > 0;
    let held = results.iter().filter(|(_, result, _)| **result == RunResult::Held);
    held.map(|(property, ..)| property).filter(|property| !is_broken(property)).collect()
}

/// Returns the verdict of `run`, without its mark.
pub fn of_sweep(summary: &Summary) -> String {
    let all = Vec::from_iter(&summary.scenarios);
    if summary.interrupted {
        let wanted = all.iter().map(|scenario| scenario.seeds_wanted()).sum();
        return format!("{} of {} seeds were run{}", grouped(runs(&all)), grouped(wanted), uncounted(&all));
    }
    of_scenarios(&all)
}

/// Counts the results of some scenarios.
pub(crate) fn of_scenarios(all: &[&Tested]) -> String {
    let bad = Vec::from_iter(all.iter().copied().filter(|scenario| !scenario.outcome.is_good()));
    // In `ci`, the fresh seeds of a scenario have a result of their own.
    let count = |scenarios: &[&Tested]| Set::from_iter(scenarios.iter().map(|scenario| &scenario.name)).len() as u64;
    let (scenarios, runs) = (counted(count(all), "scenario"), counted(runs(all), "run"));
    let text = match all {
        [] => "no scenario ran".to_owned(),
        _ if bad.is_empty() && count(all) == 1 => format!("{runs}: {}", passes(all)),
        _ if bad.is_empty() => format!("{runs} of {scenarios}: {}", passes(all)),
        [only] => of_failed_scenario(only),
        _ if bad.iter().all(|scenario| scenario.misses_only_bounds()) => {
            format!("{} of {scenarios} missed a bound; no other check failed in {runs}", grouped(count(&bad)))
        }
        _ => format!("{} of {scenarios} did not pass, in {runs}", grouped(count(&bad))),
    };
    text + &uncounted(all)
}

fn runs(scenarios: &[&Tested]) -> u64 {
    scenarios.iter().map(|scenario| scenario.seeds.ran).sum()
}

fn passes(scenarios: &[&Tested]) -> String {
    let (caught, passed): (Vec<&Tested>, _) = scenarios.iter().partition(|it| it.outcome == Outcome::Caught);
    let held = (!passed.is_empty()).then(|| what_held(&Vec::from_iter(passed.iter().map(|it| &it.coverage))));
    let caught = (!caught.is_empty()).then(|| format!("caught {}", counted(caught.len() as u64, "expected violation")));
    let (_, sum) = totals(passed.iter().copied());
    let idle = sum.faults - sum.faults_acted;
    let idle = (idle > 0).then(|| format!("{} had no effect", counted(idle, "fault")));
    Vec::from_iter(held.into_iter().chain(idle).chain(caught)).join("; ")
}

fn of_failed_scenario(scenario: &Tested) -> String {
    let runs = counted(scenario.seeds.ran, "run");
    let some = |seeds: u64| format!("{} of {runs}", grouped(seeds));
    let seeds = |notice: &Option<Notice>| notice.as_ref().map_or(scenario.seeds.ran, |notice| notice.seeds);
    match (scenario.outcome, scenario.violating_seeds()) {
        (Outcome::Violated, 0) => format!("{runs} together missed a bound; no other check failed"),
        (Outcome::Violated, seeds) if scenario.misses_only_bounds() => {
            format!("{} missed a bound; no other check failed", some(seeds))
        }
        (Outcome::Violated, seeds) => format!("{} failed", some(seeds)),
        (Outcome::Inconclusive, _) => format!("no verdict in {}", some(seeds(&scenario.inconclusive))),
        (Outcome::AssumptionExceeded, _) => format!("assumption exceeded in {}", some(seeds(&scenario.exceeded))),
        _ => format!("{} in {runs}", result_word(scenario).text),
    }
}

/// Counts the seeds that no good result reveals. It may be empty.
fn uncounted(scenarios: &[&Tested]) -> String {
    let (mut exceeded, mut untested) = (0, 0);
    for tested in scenarios {
        let is_hidden = tested.outcome != Outcome::AssumptionExceeded;
        exceeded += tested.exceeded.as_ref().filter(|_| is_hidden).map_or(0, |notice| notice.seeds);
        untested += if tested.outcome.is_good() { tested.coverage.evidence.nothing_tested } else { 0 };
    }
    let parts = [("assumption exceeded", exceeded), ("nothing tested", untested)].into_iter();
    parts
        .filter(|(_, seeds)| *seeds > 0)
        .map(|(what, seeds)| format!("; {what} in {}", counted(seeds, "seed")))
        .collect()
}
