//! Distinguishes failures by the classes of fault that they need.
//!
//! Two defects can have one symptom, such as a lost write. If a hunt kept one case for both, the
//! shallower one would hide the other, and would also end most of the runs that could reach it.

use serde::{Deserialize, Serialize};

/// The most cases for one symptom. Each costs a confirmation.
const MAX_CASES: usize = 4;

/// One failure may depend on its timing more than on its class of fault.
const MIN_FAILURES: u64 = 2;

/// A set of fault classes. The bits are part of the format of hunt states.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Classes(u8);

impl Classes {
    /// No fault.
    pub const NONE: Classes = Classes(0);
    /// Faults of links, connections and names.
    pub const NETWORK: Classes = Classes(1);
    /// Stalls of processes and threads.
    pub const PAUSE: Classes = Classes(2);
    /// The end of a process, which keeps its unsynced writes.
    pub const RESTART: Classes = Classes(4);
    /// The end of a machine.
    pub const POWER_LOSS: Classes = Classes(8);
    /// Slow, full and failing disks.
    pub const DISK: Classes = Classes(16);
    /// Steps and drift of a clock.
    pub const CLOCK: Classes = Classes(32);

    fn contains(self, other: Classes) -> bool {
        other.0 & !self.0 == 0
    }

    /// Returns whether these faults can trigger a defect that needs the `other` ones. A power loss
    /// also restarts its processes.
    pub fn suffices_for(self, other: Classes) -> bool {
        let implied = if self.contains(Classes::POWER_LOSS) { Classes::RESTART } else { Classes::NONE };
        Classes(self.0 | implied.0).contains(other)
    }

    /// Returns the class that the fewest other failures need, which is the last one above.
    pub fn rarest(self) -> Classes {
        Classes(self.0.checked_ilog2().map_or(0, |bit| 1 << bit))
    }
}

impl FromIterator<Classes> for Classes {
    fn from_iter<I: IntoIterator<Item = Classes>>(sets: I) -> Classes {
        Classes(sets.into_iter().fold(0, |all, set| all | set.0))
    }
}

/// How likely it is that a failure needs all of its classes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Certainty {
    /// Its run has many unrelated faults.
    #[default]
    Unknown,
    /// Its run has a single trial, or its unneeded faults have been removed.
    Likely,
    /// A comparison has shown each fault to be [necessary](crate::necessity).
    Necessary,
}

/// The classes of the faults that precede a failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Needs {
    /// The classes.
    pub classes: Classes,
    /// Whether it needs all of them.
    pub certainty: Certainty,
}

impl Needs {
    /// Returns whether this case makes another one with its symptom redundant.
    pub fn supersedes(self, other: Needs) -> bool {
        self.classes == other.classes
            || (other.classes.contains(self.classes) && other.certainty < Certainty::Necessary)
    }

    /// Returns the index of the case that stands for this failure, among those with its symptom.
    /// Returns `None` if it needs a case of its own. Unless restarts are known to fail, a trial
    /// with a power loss more likely shows a missing sync than the defect of a case with kills.
    pub fn case_among(self, cases: &[Needs], do_restarts_fail: bool) -> Option<usize> {
        let first = |matches: &dyn Fn(Needs) -> bool| cases.iter().copied().position(matches);
        let is_restart_enough = do_restarts_fail || self.certainty == Certainty::Unknown;
        first(&|case| case.classes == self.classes)
            .or_else(|| first(&|case| self.classes.contains(case.classes)))
            .or_else(|| first(&|case| is_restart_enough && self.classes.suffices_for(case.classes)))
            .or_else(|| first(&|case| self.supersedes(case)))
            // The class that one of them lacks may be irrelevant to the other.
            .or_else(|| first(&|case| case.certainty.max(self.certainty) == Certainty::Unknown))
            .or((cases.len() >= MAX_CASES).then_some(0))
    }
}

/// The number of runs, and of failures, for each set of classes.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Tally(Vec<(Classes, u32, u32)>);

impl Tally {
    /// Returns whether it has no runs.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Counts a run with the classes of its effective faults.
    pub fn record(&mut self, classes: Classes, has_failed: bool) {
        self.merge(Tally(vec![(classes, 1, has_failed.into())]));
    }

    /// Adds the runs of another shard.
    pub fn merge(&mut self, other: Tally) {
        for (classes, runs, failures) in other.0 {
            match self.0.iter_mut().find(|(known, ..)| *known == classes) {
                Some(own) => *own = (classes, own.1.saturating_add(runs), own.2.saturating_add(failures)),
                None => self.0.push((classes, runs, failures)),
            }
        }
    }

    /// Returns the number of runs with these faults, and of those that a failure has ended.
    fn totals(&self, set: Classes) -> (u64, u64) {
        let with_set = self.0.iter().filter(|(classes, ..)| classes.contains(set));
        with_set
            .fold((0, 0), |(all, failed), &(_, runs, failures)| (all + u64::from(runs), failed + u64::from(failures)))
    }

    /// Returns whether this many failures are at least half of the runs with these faults.
    pub fn is_majority(&self, failures: u64, set: Classes) -> bool {
        failures >= MIN_FAILURES && (1..=2 * failures).contains(&self.totals(set).0)
    }

    /// Returns the smallest sets that are known to end runs.
    pub fn failing(&self) -> Vec<Classes> {
        let mostly_fails = |set: &Classes| self.is_majority(self.totals(*set).1, *set);
        let failed = self.0.iter().filter(|(classes, _, failures)| *classes != Classes::NONE && *failures > 0);
        let sets: Vec<Classes> = failed.map(|(classes, ..)| *classes).filter(mostly_fails).collect();
        let is_minimal = |set: &Classes| !sets.iter().any(|other| other != set && set.contains(*other));
        sets.iter().copied().filter(is_minimal).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::Certainty::{Likely, Necessary, Unknown};
    use super::*;

    /// Reads the initials of network, pause, restart, loss of power, disk and clock.
    fn classes(letters: &str) -> Classes {
        letters.chars().map(|letter| Classes(1 << "nprldc".find(letter).expect("a class"))).collect()
    }

    fn case_of(run: (&str, Certainty), cases: &[(&str, Certainty)]) -> Option<usize> {
        let needs = |&(letters, certainty): &(&str, Certainty)| Needs { classes: classes(letters), certainty };
        needs(&run).case_among(&Vec::from_iter(cases.iter().map(needs)), true)
    }

    #[test]
    fn a_failure_without_the_class_of_a_case_gets_its_own() {
        assert_eq!(case_of(("p", Likely), &[("r", Likely)]), None);
        assert_eq!(case_of(("nrd", Unknown), &[("l", Likely)]), None);
        assert_eq!(case_of(("p", Likely), &[("nr", Unknown)]), None);
        assert_eq!(case_of(("r", Likely), &[("nr", Necessary)]), None);
    }

    #[test]
    fn a_failure_that_a_case_may_explain_gets_none() {
        assert_eq!(case_of(("np", Unknown), &[("r", Likely), ("p", Necessary)]), Some(1));
        assert_eq!(case_of(("l", Likely), &[("r", Necessary)]), Some(0));
        assert_eq!(case_of(("l", Likely), &[("r", Likely), ("l", Likely)]), Some(1));
        assert_eq!(case_of(("r", Likely), &[("nr", Likely)]), Some(0));
        assert_eq!(case_of(("pd", Unknown), &[("nr", Unknown)]), Some(0));
        assert_eq!(case_of(("c", Likely), &[("", Unknown)]), Some(0));
        assert_eq!(case_of(("c", Likely), &["n", "p", "r", "d"].map(|class| (class, Likely))), Some(0));
    }

    #[test]
    fn a_rare_failure_after_kills_does_not_explain_that_of_a_power_loss() {
        let [kills, loss] = ["r", "l"].map(|letters| Needs { classes: classes(letters), certainty: Likely });
        assert_eq!(loss.case_among(&[kills], false), None);
        assert_eq!(Needs { certainty: Unknown, ..loss }.case_among(&[kills], false), Some(0));
    }

    #[test]
    fn a_class_is_known_to_fail_after_two_failures_in_half_of_its_runs() {
        let failing = |failed: &[&str], passed: &[&str]| {
            let mut tally = Tally::default();
            failed.iter().for_each(|run| tally.record(classes(run), true));
            passed.iter().for_each(|run| tally.record(classes(run), false));
            tally.failing()
        };
        assert_eq!(failing(&["l"], &[]), []);
        assert_eq!(failing(&["nl", "nl", "l"], &["r", "n"]), [Classes::POWER_LOSS]);
        assert_eq!(failing(&["r", "r"], &["r", "nr"]), [Classes::RESTART]);
        assert_eq!(failing(&["r", "r"], &["r", "nr", "r"]), []);
        assert_eq!(failing(&["", "", "np", "nr"], &[]), []);
        assert_eq!(classes("nl").rarest(), Classes::POWER_LOSS);
    }

    #[test]
    fn a_majority_refers_to_all_runs_with_the_class() {
        let tally = Tally(vec![(classes("r"), 4, 0), (classes("nr"), 2, 1), (classes("p"), 9, 0)]);
        assert_eq!([2, 3].map(|failures| tally.is_majority(failures, Classes::RESTART)), [false, true]);
        assert!(!tally.is_majority(3, Classes::DISK));
    }
}
