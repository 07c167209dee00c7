//! Keeps the errors that services log after a fault. A failed test often sees only a status code.

use std::collections::{BTreeSet, VecDeque};

use shaketable_sim::base::digest::digest_of;

/// The words by which a line reports an error.
#[rustfmt::skip]
const WORDS: [&str; 17] = [
    "error", "exception", "fatal", "panic", "failed", "failure", "cannot", "can't", "unable to", "invalid", "corrupt",
    "refused", "timed out", "unavailable", "not available", "unreachable", "not connected",
];

/// These bound the memory of a program that logs without end.
const MAX_USUAL: usize = 4_096;
const MAX_RECENT: usize = 64;

/// The last error is often an effect of the one before it.
const SHOWN: usize = 2;

/// When a line was logged.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Period {
    BeforeFaults,
    DuringFault,
    AfterFault,
}

#[derive(Clone)]
struct Entry {
    /// Equal for lines that differ only in their numbers, also on the replicas of a service.
    shape: u64,
    text: String,
    period: Period,
    /// The test that a suite had last reported.
    after_test: Option<String>,
}

#[derive(Clone, Default)]
pub(crate) struct ServiceErrors {
    /// The shapes of the errors before the first fault, which therefore explain nothing.
    usual: BTreeSet<u64>,
    /// The latest is last.
    recent: VecDeque<Entry>,
}

/// Returns whether a line reports an error, and is not a frame of its stack.
pub(crate) fn is_error(line: &str) -> bool {
    let lower = line.to_ascii_lowercase();
    !line.starts_with([' ', '\t']) && WORDS.iter().any(|word| lower.contains(word))
}

impl ServiceErrors {
    pub(crate) fn add(&mut self, service: &str, line: &str, period: Period, after_test: Option<&str>) {
        let words = [service, line].into_iter().flat_map(|text| text.split(|letter: char| !letter.is_alphanumeric()));
        let constants = words.filter(|word| !word.contains(|letter: char| letter.is_ascii_digit()));
        let shape = digest_of(&String::from_iter(constants));
        if period == Period::BeforeFaults {
            self.usual.extend((self.usual.len() < MAX_USUAL).then_some(shape));
        } else if !self.usual.contains(&shape) {
            self.recent.retain(|entry| (entry.shape, entry.after_test.as_deref()) != (shape, after_test));
            if self.recent.len() == MAX_RECENT {
                self.recent.pop_front();
            }
            let (text, after_test) = (format!("{service} logs: {}", line.trim_end()), after_test.map(str::to_owned));
            self.recent.push_back(Entry { shape, text, period, after_test });
        }
    }

    /// Returns the last errors, as lines of a story. Those during a fault are normal, so they
    /// appear only if no other has followed.
    pub(crate) fn last(&self) -> Vec<String> {
        let period = self.recent.back().map(|entry| entry.period);
        let suffix = if period == Some(Period::DuringFault) { " (during a fault)" } else { "" };
        self.select(&|entry| Some(entry.period) == period).into_iter().map(|line| line + suffix).collect()
    }

    /// Returns the last errors during the test that follows this one.
    pub(crate) fn after_test(&self, test: Option<&str>) -> Vec<String> {
        self.select(&|entry| entry.after_test.as_deref() == test)
    }

    fn select(&self, is_wanted: &dyn Fn(&Entry) -> bool) -> Vec<String> {
        let mut shapes = BTreeSet::new();
        let distinct = self.recent.iter().rev().filter(|entry| is_wanted(entry) && shapes.insert(entry.shape));
        let mut lines = Vec::from_iter(distinct.take(SHOWN).map(|entry| entry.text.clone()));
        lines.reverse();
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_latest_errors_that_are_new_since_a_fault_are_shown() {
        let mut errors = ServiceErrors::default();
        errors.add("db", "12:01 cannot read tuning.conf", Period::BeforeFaults, None);
        errors.add("api", "connection refused", Period::DuringFault, Some("opens"));
        assert_eq!(errors.last(), ["api logs: connection refused (during a fault)"]);
        errors.add("api", "cache-1 not available", Period::AfterFault, Some("pays"));
        errors.add("api", "cache-2 not available", Period::AfterFault, Some("closes"));
        errors.add("db", "12:09 cannot read tuning.conf", Period::AfterFault, None);
        assert_eq!(errors.last(), ["api logs: cache-2 not available"]);
        assert_eq!(errors.after_test(Some("pays")), ["api logs: cache-1 not available"]);
    }
}
