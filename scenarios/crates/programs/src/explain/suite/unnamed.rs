//! Identifies the tests of progress marks across starts of a suite.
//!
//! Many runners shuffle their tests, so a number means the same test only within one seed and
//! start. Elsewhere, a test is known by its *title*: the name in the report on its failure.

use shaketable_verdicts::suite::{Start, Status, Test};

use crate::machine::suite::{Attempt, TestResult};

impl Attempt {
    /// Returns a test by its title, if it has one.
    pub(super) fn titled(&self, test: &Test) -> Test {
        let result = self.results.iter().find(|result| matches!(test, Test::Named(name) if *name == result.name));
        result.and_then(|result| result.title.clone()).map_or_else(|| test.clone(), Test::Named)
    }

    pub(super) fn titles(&self) -> Vec<Test> {
        self.results.iter().filter_map(|result| result.title.clone()).map(Test::Named).collect()
    }

    /// Returns how many more marks it has than the start without faults.
    pub(super) fn extra_marks(&self, calm: &Attempt) -> usize {
        let marks = |attempt: &Attempt| attempt.results.iter().filter(|it| Test::is_number(&it.name)).count();
        marks(self).saturating_sub(marks(calm))
    }

    /// Removes the dots that a test has printed after a fault, as for a retry. They would shift the
    /// numbers of all later tests. `after_test` is the last result before that fault.
    pub(super) fn aligned(&self, calm: &Attempt, after_test: Option<&str>) -> Attempt {
        let mut aligned = self.clone();
        let first = self.results.iter().position(|it| Some(&*it.name) == after_test).map_or(0, |index| index + 1);
        let is_dot = |it: &&TestResult| Test::is_number(&it.name) && it.status == Status::Passed;
        let dots = self.results[first..].iter().take_while(is_dot).count().min(self.extra_marks(calm));
        aligned.results.drain(first..first + dots);
        for (index, result) in aligned.results.iter_mut().enumerate() {
            if dots > 0 && Test::is_number(&result.name) {
                result.name = Test::name_of_number(index + 1);
            }
        }
        aligned
    }

    /// Counts the failures with a title, which several tests may share.
    pub(super) fn failures_titled(&self, title: &Test) -> usize {
        self.titles().iter().filter(|other| *other == title).count()
    }

    /// Returns its results with names that do not depend on their order. Each of the `wanted`
    /// titles that has not failed here takes the place of a passing mark.
    pub(super) fn by_titles(&self, wanted: &[Test]) -> Attempt {
        if wanted.is_empty() {
            return self.clone();
        }
        let (mut marks, mut results): (Vec<_>, Vec<_>) =
            self.results.iter().cloned().partition(|result| Test::is_number(&result.name));
        let titled = marks.extract_if(.., |mark| mark.title.is_some());
        results.extend(titled.map(|mark| TestResult { name: mark.title.clone().unwrap_or_default(), ..mark }));
        // A runner that has died may not have reached the test.
        let has_ended = self.has_succeeded || !self.titles().is_empty();
        let is_complete = has_ended && marks.iter().all(|mark| mark.status != Status::Failed);
        marks.retain(|mark| mark.status == Status::Passed);
        for title in wanted.iter().filter(|_| is_complete) {
            if let Test::Named(name) = title
                && results.iter().all(|result| result.name != *name)
            {
                results.extend(marks.pop().map(|mark| TestResult { name: name.clone(), ..mark }));
            }
        }
        results
            .extend((1..).zip(marks).map(|(number, mark)| TestResult { name: Test::name_of_number(number), ..mark }));
        Attempt { results, ..self.clone() }
    }

    pub(super) fn start_by_titles(&self, wanted: &[Test]) -> Start {
        self.by_titles(wanted).start()
    }
}
