//! Captures the stacks and the blocked calls that explain a failure.

use shaketable_guest::Crash;
use shaketable_sim::base::id::ClientId;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::{Abort, Verdict};
use shaketable_sim::node::hosted::FinalState;
use shaketable_sim::result::Symptom;
use shaketable_text::story;

use super::{Cluster, Guest};
use crate::machine::branch::Branch;
use crate::machine::diagnosis::End;
use crate::machine::diagnosis::errors::{Period, is_error};
use crate::machine::io::Io;
use crate::machine::observer;
use crate::spec::text::printable;

/// Why a run has no verdict after a user has taken over its machines.
const INSPECTED: &str = "the run was stopped for inspection";

impl Cluster {
    pub(crate) fn note_symptom(&self, signature: String, symptom: Symptom) {
        self.evidence.borrow_mut().note_symptom(signature, symptom);
    }

    pub(super) fn on_end(
        &self,
        verdict: &mut Verdict,
        symptom: &mut Option<Symptom>,
        at: Instant,
        machines: &[FinalState],
    ) {
        self.add_last_error(verdict);
        self.evidence.borrow().explain(verdict, symptom, End { hosts: &self.hosts, at, machines });
        self.add_logs(verdict);
    }

    /// Hands the programs to a user who has asked for them. Returns why the run then has no result:
    /// a violation would be followed by its control runs.
    pub(super) fn hand_over(&self, at: Instant, machines: &[FinalState]) -> Option<String> {
        observer::take_branch_handler()?(Branch::new(End { hosts: &self.hosts, at, machines }));
        Some(INSPECTED.to_owned())
    }

    fn add_logs(&self, verdict: &mut Verdict) {
        if self.peers.borrow().disruptions > 0 {
            return;
        }
        let tails = || self.evidence.borrow().tails.describe();
        match verdict {
            Verdict::Violation(violation) if violation.check == CheckKind::Liveness => violation.story.extend(tails()),
            Verdict::Inconclusive(indecision) if indecision.abort == Some(Abort::EventLimit) => {
                indecision.why.extend(tails().iter().map(|line| format!("\n{line}")));
            }
            _ => {}
        }
    }

    /// The error tells a server that does not respond from a template that rejects its responses.
    fn add_last_error(&self, verdict: &mut Verdict) {
        if let Verdict::Violation(violation) = verdict
            && violation.check == CheckKind::Liveness
            && let Some(error) = &self.ledger.borrow().last_error
        {
            story::extend_lead(&mut violation.story, vec![format!("the last operation failed: {error}")]);
        }
    }
}

impl Guest {
    pub(super) fn note_log_line(&self, line: &str, io: &Io<'_>) {
        if self.config.is_client(self.me) {
            return;
        }
        let (peers, faults) = (self.cluster.peers.borrow(), self.cluster.faults.borrow());
        if peers.disruptions == 0 {
            self.cluster.evidence.borrow_mut().tails.add(self.me, || self.config.name(self.me).to_string(), line);
        }
        if !is_error(line) {
            return;
        }
        let period = match (peers.has_outage(), peers.disruptions, io.clock_step) {
            (true, ..) => Period::DuringFault,
            (false, 0, 0) => Period::BeforeFaults,
            _ => Period::AfterFault,
        };
        let (service, test) = (self.config.name(self.me), faults.requests.after_test());
        self.cluster.evidence.borrow_mut().errors.add(&service, &printable(line), period, test);
    }

    pub(super) fn on_fatal_signal(&self, crash: Crash, io: &mut Io<'_>) {
        if let Some(handler) = observer::take_crash_handler(crash.id) {
            handler(self.host.machine.borrow_mut().detach().map_err(|error| error.to_string()));
            return self.abort(INSPECTED, io);
        }
        self.cluster.evidence.borrow_mut().note_crash(self.me, self.now, crash);
    }

    /// Captures the blocked calls before a test command that is out of time is killed.
    pub(crate) fn note_timeout(&self, slot: ClientId) {
        if let Some(job) = self.tests.job_in(slot) {
            self.cluster.evidence.borrow_mut().note_timeout(self.me, self.now, job, &self.cluster.hosts);
        }
    }
}
