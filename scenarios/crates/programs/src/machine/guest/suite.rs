//! Follows the suite on the test machine, and ends it when it is out of time.

use shaketable_guest::{Error, ExitStatus, Output, Packet};
use shaketable_sim::base::time::Instant;

use super::Guest;
use crate::machine::io::{Action, Io};

impl Guest {
    /// Notes that a test command has started, in case it is the suite.
    pub(crate) fn begin_suite(&self) {
        if let Some(tests) = self.config.program.tests.as_ref().filter(|_| self.tests.suite().is_some()) {
            self.cluster.suite.borrow_mut().begin(&self.config.program, self.now, tests.within);
            self.cluster.faults.borrow_mut().requests.on_test_boundary("");
        }
    }

    /// Reads the output or the exit of a test command.
    pub(super) fn follow_suite(&self, output: &Output) {
        let mut suite = self.cluster.suite.borrow_mut();
        match output {
            Output::JobLine(job, line) if self.tests.suite() == Some(*job) => {
                // Cases store the names of tests.
                let line = self.config.program.redaction.masked(line);
                if let Some(test) = suite.on_line(&line, self.now) {
                    self.cluster.faults.borrow_mut().requests.on_test_boundary(test);
                }
            }
            Output::JobText { job, text, starts_line } if self.tests.suite() == Some(*job) => {
                let text = self.config.program.redaction.masked(text);
                if let Some(test) = suite.on_text(&text, *starts_line, self.now) {
                    self.cluster.faults.borrow_mut().requests.on_test_boundary(test);
                }
            }
            Output::JobExit(job, status) if self.tests.suite() == Some(*job) => {
                suite.on_exit(*status == ExitStatus::Code(0), self.now);
            }
            _ => {}
        }
    }

    pub(super) fn note_suite_packet(&self, packet: &Packet) {
        let is_request = self.tests.suite().is_some() && !packet.payload().is_empty();
        if is_request && self.cluster.suite.borrow_mut().on_request() {
            // No fault at a request can act earlier, so all trials of this seed can start here.
            self.host.machine.borrow_mut().mark_prepared();
        }
    }

    pub(super) fn suite_deadline(&self) -> Option<Instant> {
        self.tests.suite().and_then(|_| self.cluster.suite.borrow().deadline())
    }

    pub(super) fn enforce_suite_limit(&self, io: &mut Io<'_>) -> Result<(), Error> {
        let is_late = self.suite_deadline().is_some_and(|deadline| deadline <= self.now);
        let Some(job) = self.tests.suite().filter(|_| is_late) else { return Ok(()) };
        let why = self.cluster.suite.borrow_mut().expire();
        io.actions.push(Action::Log(format!("(the suite is killed: {why})")));
        self.host.machine.borrow_mut().kill_job(job)
    }
}
