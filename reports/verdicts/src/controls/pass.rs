//! Reviews a run in which no check has failed, but something has ended early or not at all.

use super::{Results, Rules};
use crate::{Evidence, Pass};

/// What the run has left open.
#[derive(Clone, Copy, Debug, Default)]
pub struct Facts {
    /// The number of services that have exited with code 0 after a fault.
    pub clean_exits: usize,
    /// Whether it has a suite, whose tests are judged by comparison.
    pub has_suite: bool,
    /// Whether a driver has never ended.
    pub has_stuck_driver: bool,
    /// Whether its test has failed in a longer outage than it was written for.
    pub has_excused_test: bool,
}

/// A question that a control run answers with yes or no.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Control {
    /// Does the service with this exit keep running without the faults?
    KeepsRunning(usize),
    /// Does the pass survive the decisions of [`crate::suite`]?
    SuitePasses,
    /// Does a stuck driver end without the faults?
    DriverEnds,
    /// Does a second start of the excused test pass?
    Retest(Retest),
}

/// The condition of a test's second start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Retest {
    /// Soon after the faults have ended.
    Early,
    /// After the whole time for recovery. Waiting costs CPU time, so this is only the second try.
    Late,
    /// Without faults. Many tests cannot run twice.
    WithoutFaults,
    /// As [`Retest::Late`], with a restart of the application when the faults end.
    AfterRestart,
}

/// The result of the review.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Nothing speaks against the pass.
    Stands,
    /// The service with this exit has given up. This is a violation.
    EarlyExit(usize),
    /// The suite has its own verdict.
    Suite,
    /// The system may be deadlocked, so the run is inconclusive.
    StuckDriver,
    /// The excused test passes after the faults.
    Recovered(Pass),
    /// It passes only after a restart, so a service has not recovered. This is a violation.
    NeedsRestart,
    /// It cannot run twice, so the recovery is unchecked.
    Unrepeatable,
    /// A restart does not help. The data is damaged, or the interrupted test has left some.
    Unclear,
}

impl Rules for Facts {
    type Control = Control;
    type Outcome = bool;
    type Verdict = Verdict;

    fn judge(&self, results: &Results<Control, bool>) -> Result<Verdict, Control> {
        // A job that completes also exits without faults. An exit comes first, because it explains
        // the failures of tests.
        for exit in 0..self.clean_exits {
            if results.of(Control::KeepsRunning(exit))? {
                return Ok(Verdict::EarlyExit(exit));
            }
        }
        if self.has_suite && !results.of(Control::SuitePasses)? {
            return Ok(Verdict::Suite);
        }
        // A driver may be endless by design.
        if self.has_stuck_driver && results.of(Control::DriverEnds)? {
            return Ok(Verdict::StuckDriver);
        }
        if !self.has_excused_test {
            return Ok(Verdict::Stands);
        }
        let passes = |retest| results.of(Control::Retest(retest));
        let check_passed = passes(Retest::Early)? || passes(Retest::Late)?;
        // The excused failure shows that the fault has acted.
        Ok(match (Evidence { fault_acted: true, check_followed: true, check_passed }).pass() {
            Some(pass) => Verdict::Recovered(pass),
            None if !passes(Retest::WithoutFaults)? => Verdict::Unrepeatable,
            None if passes(Retest::AfterRestart)? => Verdict::NeedsRestart,
            None => Verdict::Unclear,
        })
    }
}
