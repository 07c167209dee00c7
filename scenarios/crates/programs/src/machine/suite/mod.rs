//! The results of a suite's tests, as its output reports them.

pub(super) mod hooks;
mod runners;

use std::sync::Arc;

use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::result::Diagnosis;

use super::diagnosis::errors::ServiceErrors;
use super::races::{Obstacle, Recording, Trial};
use super::traffic::RequestLog;
use crate::spec::program::Program;
use crate::spec::test_commands::{DEFAULT_WITHIN, LONG_WITHIN};
use runners::Reader;

pub(crate) use runners::TestResult;

/// What a passing run has recorded for its conclusion.
pub(crate) struct Observed {
    pub(crate) requests: RequestLog,
    /// The starts of the suite that have ended, in order.
    pub(crate) attempts: Vec<Attempt>,
    pub(crate) recording: Arc<Recording>,
    /// `None` unless the run has reached the first request of its race.
    pub(crate) race: Option<Result<Trial, Obstacle>>,
    pub(crate) errors: ServiceErrors,
}

impl Observed {
    /// Returns `None` unless the run has passed, and has not been concluded.
    pub(crate) fn of(diagnosis: &Diagnosis) -> Option<&Observed> {
        diagnosis.requests.as_ref()?.downcast_ref()
    }
}

/// One start of the suite.
#[derive(Clone)]
pub(crate) struct Attempt {
    /// Empty if the output is that of no known runner.
    pub(crate) results: Vec<TestResult>,
    /// The end of the output after the last result.
    pub(crate) tail: Vec<String>,
    pub(crate) has_succeeded: bool,
    /// The line that reveals a retry of a test. The start then counts as failed.
    pub(crate) retry: Option<String>,
    pub(crate) duration: Span,
    /// Why it was killed, if it was.
    pub(crate) expiry: Option<String>,
}

struct Running {
    reader: Reader,
    start: Instant,
    /// The limit that the scenario has chosen.
    within: Option<Span>,
    deadline: Instant,
    expiry: Option<String>,
}

#[derive(Default)]
pub(super) struct SuiteLog {
    pub(super) attempts: Vec<Attempt>,
    running: Option<Running>,
    has_request: bool,
}

impl SuiteLog {
    pub(super) fn begin(&mut self, program: &Program, now: Instant, within: Option<Span>) {
        let deadline = now + within.unwrap_or(LONG_WITHIN);
        let reader = Reader::new(program);
        self.running = Some(Running { reader, start: now, within, deadline, expiry: None });
    }

    /// Returns the name of the test whose result the line reports.
    pub(super) fn on_line(&mut self, line: &str, now: Instant) -> Option<&str> {
        self.read(now, |reader, after| reader.read(line, after))
    }

    /// The same for a part of a line.
    pub(super) fn on_text(&mut self, text: &str, starts_line: bool, now: Instant) -> Option<&str> {
        self.read(now, |reader, after| reader.read_part(text, starts_line, after))
    }

    fn read(&mut self, now: Instant, read: impl FnOnce(&mut Reader, Span) -> Option<&str>) -> Option<&str> {
        let running = self.running.as_mut()?;
        let test = read(&mut running.reader, now.since(running.start))?;
        if running.within.is_none() {
            running.deadline = now + DEFAULT_WITHIN;
        }
        Some(test)
    }

    /// Returns whether it is the first request of the run.
    pub(super) fn on_request(&mut self) -> bool {
        if let Some(running) = &mut self.running {
            running.reader.note_request();
        }
        !std::mem::replace(&mut self.has_request, true)
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.running.as_ref().filter(|running| running.expiry.is_none()).map(|running| running.deadline)
    }

    /// Notes that the suite is about to be killed at its deadline. Returns the reason.
    pub(super) fn expire(&mut self) -> String {
        let Some(running) = &mut self.running else { return String::new() };
        let why = match running.within {
            Some(within) => format!("it did not end within {within}"),
            None if running.reader.has_results() => format!("no test ended within {DEFAULT_WITHIN}"),
            None => format!("no test ended within {LONG_WITHIN}"),
        };
        running.expiry.insert(why).clone()
    }

    pub(super) fn on_exit(&mut self, has_succeeded: bool, now: Instant) {
        if let Some(Running { reader, start, expiry, .. }) = self.running.take() {
            let (has_counted_failure, retry) = (reader.has_counted_failure, reader.retry.clone());
            let (results, tail) = reader.finish();
            // A pipe can hide both the marks and the exit status, so that only the totals remain.
            let has_succeeded = has_succeeded && retry.is_none() && !(results.is_empty() && has_counted_failure);
            self.attempts.push(Attempt { results, tail, has_succeeded, retry, duration: now.since(start), expiry });
        }
    }
}
