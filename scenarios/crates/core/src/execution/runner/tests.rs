//! Tests of the runner and its cache, with a runtime that counts its executions.

use std::sync::atomic::Ordering;
use std::time::Instant;

use super::*;
use crate::testing::counting::{Counting, counted};

/// Returns whether an experiment was executed.
fn executes((runtime, scenario): &(&Counting, Scenario), seed: u64, purpose: Purpose, outputs: Outputs) -> bool {
    let before = runtime.executions.load(Ordering::Relaxed);
    let experiment = Experiment { subject: Subject::own(scenario), seed: Seed(seed), purpose, outputs };
    let executed = unlimited(Runner::UNLIMITED.run(experiment));
    assert_eq!(executed.outcome.seed, Seed(seed));
    assert!(executed.trace.is_some() || !outputs.trace);
    runtime.executions.load(Ordering::Relaxed) > before
}

#[test]
fn only_a_check_or_a_missing_output_repeats_an_execution() {
    let subject = counted("repeats");
    assert!(executes(&subject, 1, Purpose::Run, Outputs::NONE));
    assert!(!executes(&subject, 1, Purpose::Removal, Outputs::NONE));
    assert!(executes(&subject, 2, Purpose::Run, Outputs::NONE));
    assert!(executes(&subject, 1, Purpose::Check, Outputs::NONE));
    assert!(executes(&subject, 1, Purpose::Confirmation, Outputs::ALL));
    assert!(!executes(&subject, 1, Purpose::Report, Outputs::TRACE));
}

#[test]
fn a_changed_input_is_never_answered_from_the_cache() {
    let subject = counted("changes");
    assert!(executes(&subject, 1, Purpose::Run, Outputs::NONE));
    // The same scenario, read again: it has not seen the earlier state of the input.
    let reloaded = counted("changes");
    assert!(!executes(&reloaded, 1, Purpose::Run, Outputs::NONE));
    subject.0.has_changed.store(true, Ordering::Relaxed);
    assert!(executes(&subject, 1, Purpose::Run, Outputs::NONE));
    assert!(executes(&reloaded, 1, Purpose::Run, Outputs::NONE));
}

#[test]
fn nothing_is_executed_after_the_deadline() {
    let (runtime, scenario) = counted("deadline");
    let runner = Runner::new(Budget { deadline: Some(Instant::now()), ..Budget::UNLIMITED });
    assert!(runner.outcome(Subject::own(&scenario), Seed(1), Purpose::Run).is_err());
    assert_eq!(runtime.executions.load(Ordering::Relaxed), 0);
    assert!(runner.until_interrupt().outcome(Subject::own(&scenario), Seed(1), Purpose::Run).is_ok());
}

#[test]
fn the_least_recently_used_traces_leave_a_full_cache() {
    let (runtime, scenario) = counted("bounds");
    let trace = Some(Arc::new(" ".repeat(MAX_TRACE_BYTES / 16)));
    let executed = Executed { outcome: Subject::own(&scenario).execute(Seed(1)), trace, provenance: None };
    let keys: Vec<String> = (0..20).map(|key| key.to_string()).collect();
    let query = |index: usize| Query {
        key: &keys[index],
        disabled_properties: &[],
        outputs: Outputs::TRACE,
        accepts_restored: true,
    };
    let mut cache = Cache::new();
    for index in 0..keys.len() {
        cache.insert(Entry::new(query(index), runtime, executed.clone()));
        assert!(cache.get(query(0)).is_some());
    }
    let kept: Vec<usize> = (0..keys.len()).filter(|&index| cache.get(query(index)).is_some()).collect();
    assert_eq!(kept, [0].into_iter().chain(6..20).collect::<Vec<_>>());
}
