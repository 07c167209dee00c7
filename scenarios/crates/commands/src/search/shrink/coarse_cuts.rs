//! The coarsest cuts. Most failures need only the last part of the run, one key, a few of the
//! clients, and the check that fails.

use shaketable_core::scenario::Scenario;
use shaketable_sim::base::id::{ClientId, Key};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Set;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::{AnyService, Line};
use shaketable_sim::spec::Spec;

use super::edit::{changed, ends, since, without_faults, without_operations};
use super::effort::{FEW, MANY};
use super::lists::remove_ranges;
use super::normalize::strikes_at;
use super::{Failing, Shrinker};

/// Fractions of the time up to the failure to keep, one part in this many.
const LAST: [u64; 5] = [32, 16, 8, 4, 2];

/// Enough time for most protocols to elect a leader.
const LEAD: Span = Span::millis(500);

/// How to keep only the last part of a run.
#[derive(Clone, Copy)]
enum LastPart {
    /// Start the run this long before that part.
    Alone(Span),
    /// Keep all times, and remove earlier faults, earlier operations, or both.
    AtItsTime { faults: bool, operations: bool },
}

impl LastPart {
    /// Returns the scenario with only the part after `from`.
    fn of(self, scenario: &Scenario, from: Instant) -> Scenario {
        let (faults, operations) = match self {
            LastPart::Alone(begun) => return since(scenario, from, begun),
            LastPart::AtItsTime { faults, operations } => (faults, operations),
        };
        changed(scenario, |scenario| {
            scenario.plan.faults.retain(|fault| !faults || ends(fault).is_none_or(|end| end >= from));
            scenario.script.iter_mut().for_each(|script| script.retain(|line| !operations || line.at >= from));
        })
    }
}

/// The ways to cut.
const CUTS: [LastPart; 5] = [
    LastPart::Alone(Span::ZERO),
    LastPart::Alone(LEAD),
    LastPart::AtItsTime { faults: true, operations: true },
    LastPart::AtItsTime { faults: false, operations: true },
    LastPart::AtItsTime { faults: true, operations: false },
];

/// The ways to cut a run of programs, which need longer to start.
const PROGRAM_CUTS: [LastPart; 2] =
    [LastPart::Alone(Span::secs(2)), LastPart::AtItsTime { faults: true, operations: true }];

/// Maximum number of keys to try one by one.
const KEYS: usize = 12;

/// Maximum number of faults and operations for which all pairs are tried.
const PAIRS: usize = 16;

/// Turns off the check of the clients' history if the failure does not need it. Checking the
/// history at the end of every run takes long.
pub(super) fn checks(shrinker: &mut Shrinker<'_>) {
    if shrinker.scenario().plan.check.linearizable && !is_of_history(&shrinker.failure.signature) {
        let change = changed(shrinker.scenario(), |scenario| scenario.plan.check.linearizable = false);
        shrinker.try_one(change, FEW);
    }
}

/// Returns whether the check of the clients' history finds such violations.
fn is_of_history(signature: &str) -> bool {
    ["linearizability", "isolation", "consistency"].iter().any(|check| signature.starts_with(check))
}

/// Keeps only the last part of the run: shifted to the beginning, or at its original time.
pub(super) fn last_part(shrinker: &mut Shrinker<'_>) {
    while planned(shrinker.scenario()) > PAIRS && !shrinker.is_over() {
        let Some(until) = latest_cause(&shrinker.smallest) else { return };
        let cuts: &[LastPart] = if shrinker.is_costly() { &PROGRAM_CUTS } else { &CUTS };
        let all = LAST.into_iter().flat_map(|part| cuts.iter().map(move |&cut| (part, cut)));
        let later = |scenario: &Scenario, (part, cut): (u64, LastPart)| {
            cut.of(scenario, Instant::nanos(until.as_nanos() - until.as_nanos() / part))
        };
        let before = shrinker.scenario();
        let changes: Vec<(u64, LastPart)> =
            all.filter(|&change| planned(&later(before, change)) < planned(before)).collect();
        // The shorter a change makes the run, the more seeds it can be tried with at the same cost.
        let (events, span) = (shrinker.smallest.run.coverage.events, millis(before.plan.duration).max(1));
        let cost = |&change| events * millis(later(before, change).plan.duration) / span;
        let effort = if shrinker.coarse { FEW } else { MANY };
        let seeds: Vec<u64> = changes.iter().map(|change| shrinker.seeds(effort, cost(change))).collect();
        if shrinker.try_each(&seeds, |scenario, place| later(scenario, changes[place])).is_none() {
            return;
        }
    }
}

/// Returns the latest time that can have caused the violation. Obligations after the heal are
/// checked at the deadline, but their cause lies before the heal.
fn latest_cause(failing: &Failing) -> Option<Instant> {
    let Verdict::Violation(violation) = &failing.run.verdict else { return None };
    let heal = failing.scenario.plan.heal.filter(|heal| violation.at >= heal.at + heal.within);
    Some(heal.map_or(violation.at, |heal| heal.at))
}

fn millis(span: Span) -> u64 {
    span.as_nanos() / 1_000_000
}

/// Returns the number of faults and operations.
pub(super) fn planned(scenario: &Scenario) -> usize {
    scenario.plan.faults.len() + script(scenario).len()
}

/// Keeps only the operations on one key, trying the keys in the violation's text first. Otherwise
/// removes some of the keys.
pub(super) fn keys(shrinker: &mut Shrinker<'_>) {
    let all = groups(shrinker.scenario(), key);
    if all.len() < 2 {
        return;
    }
    let story = match &shrinker.smallest.run.verdict {
        Verdict::Violation(violation) => {
            let subject = violation.subject.iter().map(|subject| format!(" {subject}"));
            violation.story.join(" ") + &String::from_iter(subject)
        }
        _ => String::new(),
    };
    let words: Set<&str> = story.split(|letter: char| !letter.is_alphanumeric()).collect();
    let (told, others): (Vec<Key>, Vec<Key>) =
        all.iter().partition(|key: &&Key| words.contains(&key.to_string().as_str()));
    let tried: Vec<Key> = told.into_iter().chain(others).take(KEYS).collect();
    let only = |scenario: &Scenario, place: usize| {
        changed(scenario, |scenario| {
            scenario.script.iter_mut().for_each(|script| script.retain(|line| key(line) == tried[place]));
        })
    };
    if shrinker.try_all(tried.len(), only, FEW).is_none() {
        without_groups(shrinker, key);
    }
}

/// Removes the operations of some clients.
pub(super) fn clients(shrinker: &mut Shrinker<'_>) {
    without_groups(shrinker, |line: &Line| -> ClientId { line.client });
}

fn without_groups<G: Ord>(shrinker: &mut Shrinker<'_>, group: impl Fn(&Line) -> G + Sync + Copy) {
    let count = |scenario: &Scenario| groups(scenario, group).len();
    remove_ranges(shrinker, count, |scenario, places| {
        let all = groups(scenario, group);
        let gone: Set<&G> = all.iter().skip(places.start).take(places.len()).collect();
        changed(scenario, |scenario| {
            scenario.script.iter_mut().for_each(|script| script.retain(|line| !gone.contains(&&group(line))));
        })
    });
}

/// Removes faults and operations together, in the order of time. Some can only be removed with
/// others.
pub(super) fn together(shrinker: &mut Shrinker<'_>) {
    let size = |scenario: &Scenario| moments(scenario).len();
    remove_ranges(shrinker, size, |scenario, places| {
        let moments = moments(scenario);
        without_moments(scenario, &moments[places])
    });
    loop {
        let size = size(shrinker.scenario());
        if !(3..=PAIRS).contains(&size) || shrinker.is_over() {
            return;
        }
        let pairs: Vec<(usize, usize)> =
            (0..size).flat_map(|one| (one + 1..size).map(move |other| (one, other))).collect();
        let without = |scenario: &Scenario, place: usize| {
            let (moments, (one, other)) = (moments(scenario), pairs[place]);
            without_moments(scenario, &[moments[one], moments[other]])
        };
        if shrinker.try_all(pairs.len(), without, MANY).is_none() {
            return;
        }
    }
}

/// A planned fault or operation, by its index.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Planned {
    Fault(usize),
    Operation(usize),
}

/// Returns all planned faults and operations, in the order of time.
pub(super) fn moments(scenario: &Scenario) -> Vec<Planned> {
    let faults = scenario.plan.faults.iter().enumerate();
    let faults = faults.map(|(place, fault)| (strikes_at(fault), Planned::Fault(place)));
    let operations = script(scenario).iter().enumerate().map(|(place, line)| (line.at, Planned::Operation(place)));
    let mut moments: Vec<_> = faults.chain(operations).collect();
    moments.compact_sort();
    moments.into_iter().map(|(_, planned)| planned).collect()
}

pub(super) fn without_moments(scenario: &Scenario, gone: &[Planned]) -> Scenario {
    let mut gone = gone.to_vec();
    gone.compact_sort();
    // From the end, so that indexes stay valid.
    gone.into_iter().rev().fold(scenario.clone(), |scenario, planned| match planned {
        Planned::Fault(place) => without_faults(&scenario, place..place + 1),
        Planned::Operation(place) => without_operations(&scenario, place..place + 1),
    })
}

fn key(line: &Line) -> Key {
    AnyService::key(&line.op)
}

/// Returns the groups of the operations.
fn groups<G: Ord>(scenario: &Scenario, group: impl Fn(&Line) -> G) -> Set<G> {
    script(scenario).iter().map(group).collect()
}

fn script(scenario: &Scenario) -> &[Line] {
    scenario.script.as_deref().unwrap_or_default()
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::stand_ins::read;

    const PLANNED: &str = r#"protocol = "raft"
nodes = 3
duration = "2s"
[clients]
count = 2
workload = "kv"
script = ["c1 1ms put k1 1", "c2 200ms put k2 2", "c1 900ms get k1"]
[[fault]]
isolate = { node = "n1", at = "100ms" }
[[fault]]
pause = { node = "n2", at = "1s", for = "1ms" }
"#;

    #[test]
    fn what_is_planned_is_one_list_in_the_order_of_time() {
        let scenario = read(PLANNED, &crate::testing::shipped());
        let moments = moments(&scenario);
        let expected =
            [Planned::Operation(0), Planned::Fault(0), Planned::Operation(1), Planned::Operation(2), Planned::Fault(1)];
        assert!(moments == expected);
        let less = without_moments(&scenario, &moments[1..4]);
        assert_eq!(script(&less), &script(&scenario)[..1]);
        assert_eq!(less.plan.faults.iter().map(|fault| fault.kind.name).collect::<Vec<_>>(), ["pause"]);
    }

    #[test]
    fn operations_fall_into_groups_by_key_and_by_client() {
        let scenario = read(PLANNED, &crate::testing::shipped());
        assert_eq!(groups(&scenario, key).len(), 2);
        assert_eq!(groups(&scenario, |line| line.client).len(), 2);
    }
}
