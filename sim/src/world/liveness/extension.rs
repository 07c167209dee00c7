//! Extends a run of programs that has not recovered at its end, up to `extend-to` after the heal.
//!
//! The default heal allows a share of the duration for recovery, and final reads start before
//! `within` has passed. The user chose neither time, so neither may cause a violation.
//!
//! Each extension doubles the time since the heal, and ends with new final reads. The workload
//! resumes if clients were not served; replicas that only have to converge are left at rest.
//!
//! A heal phase that is shorter than the default one may be too short for the liveness checks to
//! fail. Such a run is also extended until its operations show that the cluster has recovered.

use crate::plan::Plan;
use crate::plan::guarantee::CONVERGENCE;
use crate::protocol::hosting::final_reads_start;
use crate::queue::{Due, Rank};
use crate::run::{Verdict, Violation};
use crate::time::{Instant, Span};
use crate::world::{Core, Event};

/// The counter of extensions in the coverage.
pub(super) const EXTENSIONS: &str = "recovery-extensions";

/// The times of the checks after the heal. They move when the run is extended.
#[derive(Clone)]
pub(in crate::world) struct Recovery {
    /// The time that the cluster has to recover.
    pub(in crate::world) within: Span,
    /// When recovery is checked.
    pub(super) deadline: Instant,
    /// When hosted clients start their final reads.
    pub(in crate::world) reads_start: Instant,
    /// The start of the read-back that is in progress.
    pub(in crate::world) read_back_since: Option<Instant>,
    /// The verdict of the run, if it was needed to decide against an extension.
    pub(in crate::world) verdict: Option<Verdict>,
}

/// The part of recovery that more time may complete.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Missing {
    /// The nodes are not all running and ready.
    Nodes,
    Service,
    Convergence,
}

impl Recovery {
    pub(in crate::world) fn new(plan: &Plan, is_hosted: bool) -> Recovery {
        let (at, within) = plan.heal.map_or((Instant::ZERO, Span::ZERO), |heal| (heal.at, heal.within));
        let deadline = if is_hosted && is_lenient(plan) { Instant::ZERO + plan.duration } else { at + within };
        Recovery { within, deadline, reads_start: final_reads_start(plan), read_back_since: None, verdict: None }
    }
}

/// Returns whether `within` may be exceeded.
fn is_lenient(plan: &Plan) -> bool {
    plan.extend_to() > plan.heal.map(|heal| heal.within)
}

impl Core<'_> {
    pub(in crate::world) fn schedule_deadline(&mut self) {
        let deadline = self.recovery.deadline;
        self.queue.push(Due { at: deadline, rank: Rank::DEADLINE }, Event::Deadline);
        if deadline < self.end && self.hosted.is_some() && self.plan.extend_to().is_some() {
            self.queue.push(Due { at: self.end, rank: Rank::DEADLINE }, Event::Deadline);
        }
    }

    /// Ends the run now, or at a later deadline that the user has chosen. It may still be extended.
    pub(in crate::world) fn end_after_recovery(&mut self) {
        if is_lenient(self.plan) {
            (self.recovery.deadline, self.recovery.reads_start) = (self.now, self.now);
            self.queue.push(Due { at: self.now, rank: Rank::DEADLINE }, Event::Deadline);
        }
        self.end = self.now.max(self.recovery.deadline);
    }

    #[cold]
    #[inline(never)]
    pub(in crate::world) fn on_deadline(&mut self) {
        // The end of the test commands moves the deadline, possibly to an instant that has one.
        if self.recovery.verdict.is_some() || (self.awaits_test_commands() && is_lenient(self.plan)) {
            return;
        }
        if self.now == self.recovery.deadline {
            self.check_recovery();
        }
        if self.hosted.is_none() {
            self.wait_for_starved_clients();
            return;
        }
        let (Some(heal), Some(limit)) = (self.plan.heal, self.plan.extend_to()) else { return };
        let is_lenient = is_lenient(self.plan);
        if self.now < self.end || (self.verdict.is_some() && !is_lenient) {
            return;
        }
        self.report_checking();
        let mut verdict = self.conclude();
        let missing = self.missing_recovery(&verdict);
        self.report_running();
        let last = heal.at + limit;
        match (missing, &mut verdict) {
            (Some(missing), _) if self.recovery.reads_start < last && self.can_recheck(missing) => {
                return self.extend(missing, heal.at, last);
            }
            (Some(_), Verdict::Violation(violation)) if self.recovery.reads_start >= last && is_lenient => {
                violation.story.push(format!(
                    "the run waited {limit} after the heal for recovery; to allow more or less time, set `at` and \
                     `within` in [heal], and a `duration` of at least their sum"
                ));
            }
            (Some(missing), Verdict::Violation(violation)) if self.is_premature(missing, violation, last) => {
                verdict = Verdict::Inconclusive(format!(
                    "{}; the clients stopped less than {limit} after the heal, so the cluster might still recover; \
                     add later operations, or set a shorter `within` in [heal]",
                    violation.story.first().map_or("", String::as_str)
                ));
            }
            _ => {}
        }
        self.recovery.verdict = Some(verdict);
    }

    fn missing_recovery(&mut self, verdict: &Verdict) -> Option<Missing> {
        let healed = self.healed.as_ref()?;
        match verdict {
            Verdict::Violation(violation) => match (violation.check, violation.property.as_str()) {
                ("liveness", "service") => Some(Missing::Service),
                ("liveness", _) => Some(Missing::Nodes),
                ("invariant", CONVERGENCE) => Some(Missing::Convergence),
                ("invariant", _) if healed.invariant_failed => Some(Missing::Nodes),
                _ => None,
            },
            Verdict::Inconclusive(_) if self.diagnosis.abort.is_none() => {
                self.check_final_reads().or_else(|| self.check_writes()).map(|_| Missing::Service)
            }
            Verdict::Pass if self.ends_early(healed.at) && !self.shows_recovery(healed.at) => Some(Missing::Service),
            Verdict::Pass if self.awaits_write(healed.at) => Some(Missing::Service),
            _ => None,
        }
    }

    /// Returns whether a generated workload has writes, but none has succeeded since the heal, or
    /// the latest have all failed. A few failed writes show neither an outage nor a recovery.
    fn awaits_write(&self, healed_at: Instant) -> bool {
        let clients = &self.plan.clients;
        let can_resume = !self.has_test_commands() && clients.script.is_none() && clients.until().is_none();
        let history = (0..self.operations.len()).map(|index| self.operations.get(index));
        let mut writes = history.filter(|op| !op.is_read).peekable();
        self.verifies_recovery()
            && can_resume
            && writes.peek().is_some()
            && (!writes.any(|op| op.returned && op.invoked >= healed_at)
                || self.writes_since_success(&|_| true).is_some())
    }

    /// Returns whether the heal phase of a generated workload is shorter than the default one,
    /// which is two fifths of a run.
    fn ends_early(&self, healed_at: Instant) -> bool {
        is_lenient(self.plan)
            && !self.has_test_commands()
            && self.plan.clients.script.is_none()
            && self.now.since(healed_at).as_nanos() < healed_at.as_nanos() / 3 * 2
    }

    /// Returns whether every client was served since the heal, and whether most of the workload's
    /// writes, and most of its reads, have succeeded in the second half of that time.
    fn shows_recovery(&self, healed_at: Instant) -> bool {
        let until = self.recovery.reads_start.max(healed_at);
        let late = healed_at + Span::nanos(until.since(healed_at).as_nanos() / 2)..until;
        let succeeds = |is_read: bool| {
            let history = (0..self.operations.len()).map(|index| self.operations.get(index));
            let all: Vec<_> = history.filter(|op| op.is_read == is_read && op.invoked < until).collect();
            let recent = || all.iter().filter(|op| late.contains(&op.invoked));
            all.is_empty() || recent().filter(|op| op.returned).count() * 2 > recent().count()
        };
        self.clients.iter().all(|client| client.served_since_heal) && succeeds(true) && succeeds(false)
    }

    /// Returns whether a longer run can show more. It cannot if clients invoke no more operations.
    fn can_recheck(&self, missing: Missing) -> bool {
        let has_workload = self.plan.clients.until().is_none_or(|until| self.now < until)
            && (0..self.clients.len()).any(|client| self.has_next_operation(client));
        missing == Missing::Nodes || has_workload || self.final_reads_start().is_some()
    }

    /// Returns whether a violation rests on operations that came too early to prove it.
    fn is_premature(&self, missing: Missing, violation: &Violation, last: Instant) -> bool {
        let mut history = (0..self.operations.len()).map(|index| self.operations.get(index));
        match missing {
            Missing::Convergence => !history.any(|op| op.invoked >= last && violation.about.contains(&op.id)),
            Missing::Service | Missing::Nodes => is_lenient(self.plan),
        }
    }

    /// Continues the run. Its last final reads start at `last`.
    fn extend(&mut self, missing: Missing, healed_at: Instant, last: Instant) {
        let window = self.plan.clients.give_up + self.plan.clients.timeout;
        let at_rest = missing == Missing::Convergence;
        let earliest = if at_rest { self.now } else { self.now + window };
        let reads_start = (self.now + self.now.since(healed_at)).min(last).max(earliest);
        self.operations.supersede_reads(final_reads_start(self.plan)..reads_start);
        self.end = reads_start + window;
        self.recovery = Recovery {
            within: reads_start.since(healed_at),
            deadline: self.end,
            reads_start,
            read_back_since: self.recovery.read_back_since,
            verdict: None,
        };
        self.schedule_deadline();
        self.healed.iter_mut().for_each(|healed| healed.invariant_failed = false);
        *self.coverage.milestones.entry(EXTENSIONS.into()).or_default() += 1;
        self.clients_until = if at_rest { self.now } else { self.plan.clients.until().unwrap_or(Instant::MAX) };
        // Clients that wait for a node to become ready have not started yet.
        let ready = self.hosting().and_then(|hosting| self.coverage.milestones.get(hosting.ready?));
        if self.final_reads_start().is_some() && ready != Some(&0) {
            self.resume_clients();
        }
    }
}
