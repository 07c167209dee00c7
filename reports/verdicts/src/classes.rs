//! Distinguishes failures by the classes of fault that they need.
//!
//! Two defects can have one symptom, such as a lost write. If a hunt kept one case for both, the
//! shallower one would hide the other, and would also end most of the runs that could reach it.
//!
//! A failure with more classes than a known case counts under that case if its run has unrelated
//! faults, or if the classes of the case fail in at least half of their other runs. Cases are
//! merged when the removal of faults leaves them with the same classes.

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

/// Answers [`Tally::is_common`] for the classes of a case, and those of another failure.
pub type IsCommon<'a> = &'a dyn Fn(Classes, Classes) -> bool;

impl Needs {
    /// Returns whether its run has several classes of fault, any of which may be irrelevant.
    pub fn is_ambiguous(self) -> bool {
        self.certainty == Certainty::Unknown && self.classes != self.classes.rarest()
    }

    /// Returns whether this case may replace another case of the same defect.
    pub fn may_replace(self, other: Needs) -> bool {
        self.classes == other.classes
            || (other.classes.contains(self.classes) && other.certainty < Certainty::Necessary)
    }

    /// Returns whether a failure with further classes probably has the defect of this case. A rare
    /// failure explains no single trial, which keeps its case until a removal drops those classes.
    fn explains(self, other: Needs, is_common: IsCommon<'_>) -> bool {
        let is_enough = || self.classes == Classes::NONE || is_common(self.classes, other.classes);
        self.classes == other.classes
            || (other.classes.suffices_for(self.classes) && (other.certainty == Certainty::Unknown || is_enough()))
    }

    /// Returns whether this case makes another one with its symptom redundant.
    pub fn supersedes(self, other: Needs, is_common: IsCommon<'_>) -> bool {
        self.may_replace(other) && self.explains(other, is_common)
    }

    /// Returns the index of the case that stands for this failure, among those with its symptom.
    /// Returns `None` if it needs a case of its own.
    pub fn case_among(self, cases: &[Needs], is_common: IsCommon<'_>) -> Option<usize> {
        let first = |matches: &dyn Fn(Needs) -> bool| cases.iter().copied().position(matches);
        first(&|case| case.classes == self.classes)
            .or_else(|| first(&|case| self.classes.contains(case.classes) && case.explains(self, is_common)))
            .or_else(|| first(&|case| case.explains(self, is_common)))
            .or_else(|| first(&|case| self.supersedes(case, is_common)))
            // The class that one of them lacks may be irrelevant to the other.
            .or_else(|| first(&|case| case.certainty.max(self.certainty) == Certainty::Unknown))
            .or((self.rivals(cases) >= MAX_CASES).then_some(0))
    }

    /// Counts the cases that limit a new one. Those with all the classes of another may be
    /// duplicates, and so must not exclude an unrelated failure.
    fn rivals(self, cases: &[Needs]) -> usize {
        let extends =
            |one: Needs| cases.iter().any(|case| one.classes != case.classes && one.classes.contains(case.classes));
        cases.iter().filter(|case| extends(self) || !extends(**case)).count()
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

    /// Returns whether the runs that are `counted` under a case are most of those with its classes.
    /// It ignores the runs with the `other` classes, where a second defect may be the cause.
    pub fn is_common(&self, case: Classes, counted: u64, other: Classes) -> bool {
        let (all, ignored) = (self.totals(case), self.totals(Classes::from_iter([case, other])));
        is_majority((all.0 - ignored.0, counted.saturating_sub(ignored.0)))
    }

    /// Returns the smallest sets that are known to end runs.
    pub fn failing(&self) -> Vec<Classes> {
        let mostly_fails = |set: &Classes| is_majority(self.totals(*set));
        let failed = self.0.iter().filter(|(classes, _, failures)| *classes != Classes::NONE && *failures > 0);
        let sets: Vec<Classes> = failed.map(|(classes, ..)| *classes).filter(mostly_fails).collect();
        let is_minimal = |set: &Classes| !sets.iter().any(|other| other != set && set.contains(*other));
        sets.iter().copied().filter(is_minimal).collect()
    }
}

fn is_majority((runs, failures): (u64, u64)) -> bool {
    failures >= MIN_FAILURES && (1..=2 * failures).contains(&runs)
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
        needs(&run).case_among(&Vec::from_iter(cases.iter().map(needs)), &|_, _| true)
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
        assert_eq!(loss.case_among(&[kills], &|_, _| false), None);
        assert_eq!(Needs { certainty: Unknown, ..loss }.case_among(&[kills], &|_, _| false), Some(0));
    }

    #[test]
    fn a_rare_failure_and_a_trial_with_a_further_class_keep_their_cases_in_either_order() {
        let [rare, further] = ["r", "nr"].map(|letters| Needs { classes: classes(letters), certainty: Likely });
        for is_merged in [false, true] {
            let is_common = &|case, other| is_merged && (case, other) == (rare.classes, further.classes);
            assert_eq!(further.case_among(&[rare], is_common).is_some(), is_merged);
            assert_eq!(rare.case_among(&[further], is_common).is_some(), is_merged);
            assert_eq!(rare.supersedes(further, is_common), is_merged);
            assert!(rare.supersedes(rare, is_common));
            assert!(rare.supersedes(Needs { certainty: Unknown, ..further }, is_common));
            assert_eq!(rare.case_among(&[Needs::default()], is_common), Some(0));
        }
    }

    #[test]
    fn possible_duplicates_leave_room_for_an_unrelated_failure() {
        let needs = |letters| Needs { classes: classes(letters), certainty: Likely };
        let cases = ["r", "nr", "rc", "p"].map(needs);
        assert_eq!(["d", "rd"].map(|run| needs(run).case_among(&cases, &|_, _| false)), [None, Some(0)]);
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
    fn the_failures_of_a_second_defect_do_not_make_the_first_common() {
        let tally = Tally(vec![(classes("r"), 5, 1), (classes("nr"), 3, 3), (classes("p"), 9, 0)]);
        let is_common = |counted, other| tally.is_common(Classes::RESTART, counted, classes(other));
        assert_eq!([is_common(4, "nr"), is_common(4, "rd"), is_common(1, "rd")], [false, true, false]);
        assert_eq!([is_common(5, "nr"), is_common(6, "nr")], [false, true]);
        assert!(!tally.is_common(Classes::DISK, 3, classes("rd")));
    }
}
