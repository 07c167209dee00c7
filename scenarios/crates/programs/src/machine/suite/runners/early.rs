//! Notes the end of a test before its runner reports it, so that later requests belong to the next.
//!
//! Jest and Vitest report a whole file at once, and Go a test with all of its subtests. Such a late
//! report corrects an early pass, and has the message of a failure.

use std::collections::{BTreeMap, VecDeque};

use shaketable_sim::base::time::Span;
use shaketable_verdicts::suite::Status;

use super::super::hooks::PREFIX;
use super::{MAX_TESTS, Reader};

#[derive(Default)]
pub(super) struct Early {
    /// The index and status of each result that the runner has yet to report, by its printed name.
    unreported: BTreeMap<String, VecDeque<(usize, Status)>>,
    /// The subtests of Go that are running, from the outermost.
    subtests: Vec<String>,
    /// The last result, if the runner has reported it before any hook. Vitest 4 does.
    punctual: Option<String>,
}

impl Early {
    /// Notes a result of the runner. Returns the index of the same early result, if there is one.
    pub(super) fn on_report(&mut self, printed: &str, status: Status) -> Option<usize> {
        self.subtests.clear();
        let index = self.unreported.get_mut(printed).and_then(|namesakes| {
            // Jest reports the tests of a group before those of its subgroups, whatever their
            // order.
            let position = namesakes.iter().position(|(_, early)| *early == status);
            Some(namesakes.remove(position.unwrap_or(0))?.0)
        });
        self.punctual = index.is_none().then(|| printed.to_owned());
        index
    }
}

impl Reader {
    /// Reads a result that a hook has printed. Returns whether the line has one.
    pub(super) fn read_hook(&mut self, line: &str, after: Span) -> bool {
        let Some((name, status)) = line.split_once(PREFIX).and_then(|(_, result)| self.result(result)) else {
            return false;
        };
        if self.early.punctual.take().as_ref() != Some(&name) {
            self.add_early(name, status, after);
        }
        true
    }

    /// Ends the subtests of Go that the start of another shows to be over.
    pub(super) fn follow_subtests(&mut self, line: &str, after: Span) {
        if let Some(name) = line.strip_prefix("=== PAUSE ") {
            self.early.subtests.retain(|running| running != name);
        }
        let Some(name) = line.strip_prefix("=== RUN ").map(str::trim) else { return };
        let is_parent = |running: &str| name.strip_prefix(running).is_some_and(|rest| rest.starts_with('/'));
        while let Some(ended) = self.early.subtests.pop_if(|running| !is_parent(running)) {
            self.add_early(ended, Status::Passed, after);
        }
        self.early.subtests.extend(name.contains('/').then(|| name.to_owned()));
    }

    fn add_early(&mut self, printed: String, status: Status, after: Span) {
        let index = self.results.len();
        if index < MAX_TESTS && self.add_result(printed.clone(), status, after).is_some() {
            self.early.unreported.entry(printed).or_default().push_back((index, status));
        }
    }
}
