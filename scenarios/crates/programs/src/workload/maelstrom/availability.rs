//! The checks of how many operations succeeded. They apply to every workload.

use std::collections::BTreeMap;

use serde_json::Value;
use shaketable_sim::base::time::Ppm;
use shaketable_sim::check::invariant::Property;
use shaketable_sim::protocol::Setting;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::Operation;

use crate::spec::maelstrom::Options;
use crate::workload::checking::{Checked, require, result, violated};

pub(super) const AVAILABILITY: Property = Property {
    name: crate::keys::AVAILABILITY,
    doc: "the required fraction of the operations succeeds, even during faults",
};

/// Maximum number of unsuccessful operations that a violation shows.
const SHOWN: usize = 3;

/// Fewer requests of one type may all fail by chance.
const MIN_REQUESTS: usize = 5;

/// Returns the options of a run. A disabled availability must not take the place of other checks.
pub(super) fn options_of(setting: &Setting<'_>) -> Options {
    let options = Options::of(setting.args).expect("the loader has completed the table");
    Options { availability: options.availability.filter(|_| setting.plan.check.enables(AVAILABILITY.name)), ..options }
}

/// Runs the checks that the options select, on the operations that are no longer pending.
pub(super) fn review<S: Spec>(completed: &[&Operation<S>], options: Options, encode: fn(&S::Op) -> Value) -> Checked {
    options.availability.map_or(Ok(()), |required| fraction(completed, required))?;
    if options.checks_liveness { Ok(()) } else { every_type(completed, encode) }
}

/// Checks that at least this fraction of the completed operations succeeded.
fn fraction<S: Spec>(completed: &[&Operation<S>], required: Ppm) -> Checked {
    let failed: Vec<_> = completed.iter().copied().filter(|operation| result(operation).is_none()).collect();
    let (all, succeeded) = (completed.len() as u64, (completed.len() - failed.len()) as u64);
    if succeeded * u64::from(Ppm::ONE.parts()) >= all * u64::from(required.parts()) {
        return require(all > 0, "no operation completed");
    }
    let what = format!("{} of {all} operations failed or timed out, but {required} must succeed", failed.len());
    violated(AVAILABILITY, what, &failed[..failed.len().min(SHOWN)])
}

/// Withholds a pass if a type of request never succeeded: a store that refuses all writes is
/// trivially consistent.
fn every_type<S: Spec>(completed: &[&Operation<S>], encode: fn(&S::Op) -> Value) -> Checked {
    let mut types: BTreeMap<String, (usize, bool)> = BTreeMap::new();
    for operation in completed {
        let name = encode(&operation.op)["type"].as_str().unwrap_or_default().to_owned();
        let (requests, succeeded) = types.entry(name).or_default();
        (*requests, *succeeded) = (*requests + 1, *succeeded || result(operation).is_some());
    }
    match types.iter().find(|(_, (requests, succeeded))| *requests >= MIN_REQUESTS && !succeeded) {
        Some((name, (requests, _))) => require(false, &format!("none of the {requests} `{name}` requests succeeded")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::checks::testing::{history, summary};
    use super::super::codec::GENERAL;
    use super::super::operations::Maelstrom;
    use super::*;

    #[test]
    fn failures_and_timeouts_count_against_availability() {
        let history = history::<Maelstrom>(&["1 add 1 → ok", "2 add 1 → failed", "3 read → unknown", "4 add 1 → ok"]);
        let all: Vec<_> = history.iter().collect();
        assert_eq!(summary(fraction(&all, Ppm::percent(50))), "pass");
        assert_eq!(summary(fraction(&all, Ppm::new(500_001))), "invariant/availability [2, 3]");
        assert_eq!(summary(fraction(&all[..1], Ppm::ONE)), "pass");
        assert!(summary(fraction(&all[..0], Ppm::ONE)).starts_with("inconclusive"));
    }

    #[test]
    fn each_type_of_request_must_succeed_once() {
        let check = |lines: &[&str]| {
            summary(every_type(&history::<Maelstrom>(lines).iter().collect::<Vec<_>>(), GENERAL.encode))
        };
        let failed = ["1 add 1 → failed"; 5];
        let after = |line| check(&[&failed[..], &[line]].concat());
        assert_eq!(
            after("2 read → count 0"),
            "inconclusive: nothing was checked: none of the 5 `add` requests succeeded"
        );
        assert_eq!([after("2 add 1 → ok"), check(&failed[1..])], ["pass"; 2]);
    }
}
