//! The results of runs that had no table. Their properties have held unless they said otherwise.

use shaketable_sim::check::{CheckKind, PropertyId};
use shaketable_sim::result::reason::Reason;
use shaketable_sim::result::table::{ResultCounts, RunResult};

use crate::results::checks::{Check, Stage};

/// Why such runs have left the service open.
pub const UNOBSERVED: &str = "no client observed a recovery after the heal";

/// Adds runs that have left a property open.
pub fn add_open(results: &mut ResultCounts, signature: &str, why: String, runs: u64) {
    if let Some(property) = PropertyId::parse(signature) {
        results.add_runs(property, RunResult::Open(Reason::nothing_compared(why)), runs);
    }
}

/// Adds the runs in which each property has held, unless the runs have recorded that themselves.
/// `completed` returns the number of runs that have completed the checks of a stage.
pub fn imply_held(results: &mut ResultCounts, checks: &[Check], completed: &dyn Fn(Stage) -> u64) {
    if results.with(RunResult::Held).next().is_some() {
        return;
    }
    for check in checks.iter().filter(|check| check.skipped.is_none()) {
        let Some(mut property) = PropertyId::parse(&check.name) else { continue };
        if property == PropertyId::whole(CheckKind::Liveness) {
            property = PropertyId::SERVICE;
        }
        let open = results.reasons().filter(|(open, ..)| check.covers(&open.to_string())).map(|(.., runs)| runs).sum();
        results.add_runs(property, RunResult::Held, completed(check.stage).saturating_sub(open));
    }
}
