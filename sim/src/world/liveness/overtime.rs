//! Continues a run beyond its planned end, until its recovery is decided.
//!
//! In *overtime*, the load continues until the open waits have ended. Conditions that only a check
//! can observe, such as convergence, get further *rounds*, each of which ends with that check.
//!
//! The first such check is `within` after the heal, or else at `duration`. A failed check is
//! repeated at doubling intervals until the bound. A service counts as ready only from its next
//! health check, which follows within a second, or a sixteenth of a long wait.

use super::rule::{Party, Rule};
use crate::base::time::{Instant, Span};
use crate::check::Verdict;
use crate::machine::queue::{Due, Rank};
use crate::node::hosted::final_reads_start;
use crate::plan::Plan;
use crate::plan::guarantee::CONVERGENCE;
use crate::result::remark::{Remark, RemarkClass};
use crate::world::{Core, Event};

/// The shortest time by which the end of a run moves.
const STEP: Span = Span::millis(20);

/// The state of the checks after the heal.
#[derive(Clone, Default)]
pub(in crate::world) struct Recovery {
    pub(in crate::world) bound: Span,
    /// Whether the bound is longer than the planned time after the heal.
    pub(super) is_lenient: bool,
    /// `None` before the heal and after a violation.
    pub(in crate::world) rule: Option<Rule>,
    /// The verdict of the rule, until the next planned check ends the run with it.
    pub(in crate::world) missed: Option<Verdict>,
    /// When the protocol's invariants for a recovered cluster are checked.
    deadline: Option<Instant>,
    /// Whether that check found the cluster stalled, and was postponed.
    is_postponed: bool,
    /// A violation from that check, which a further round may resolve.
    unmet: Option<Verdict>,
    /// When programs are next checked for readiness, if the run lasts that long.
    readiness_check: Option<Instant>,
    /// The verdict that replaces a pass, because programs have recovered only after the bound.
    pub(in crate::world) late: Option<Verdict>,
    /// The start of the first final reads that did not complete.
    pub(in crate::world) reads_missing_since: Option<Instant>,
    /// The final value of [`Rule::is_unobserved`].
    is_unobserved: bool,
    pub(super) overtime: Overtime,
    /// Whether the run has needed more time than its requests in flight may take.
    pub(in crate::world) is_extended: bool,
    /// When hosted clients start their final reads.
    pub(in crate::world) reads_start: Instant,
    /// The start of the read-back that is in progress.
    pub(in crate::world) read_back_since: Option<Instant>,
    /// The verdict of the final checks, once nothing is left to wait for.
    pub(in crate::world) verdict: Option<Verdict>,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Overtime {
    #[default]
    NotStarted,
    Since(Instant),
    Ended(Instant),
}

impl Recovery {
    pub(in crate::world) fn new(plan: &Plan, is_hosted: bool) -> Recovery {
        let bound = plan.recovery_bound(is_hosted).unwrap_or_default();
        let is_lenient = plan.heal.is_some_and(|heal| heal.within < bound);
        let halfway = plan.heal.map(|heal| heal.at + Span::nanos(bound.as_nanos() / 2));
        let readiness_check = halfway.filter(|_| is_hosted && is_lenient);
        Recovery { bound, is_lenient, readiness_check, reads_start: final_reads_start(plan), ..Recovery::default() }
    }
}

impl Core<'_> {
    pub(in crate::world) fn set_end(&mut self, end: Instant) {
        let deadline = self.recovery.rule.as_ref().and_then(Rule::deadline).map(|(at, _)| at);
        let next = deadline.into_iter().chain(self.recovery.readiness_check).min();
        (self.end, self.horizon) = (end, next.map_or(end, |at| at.max(self.now).min(end)));
    }

    pub(in crate::world) fn schedule_first_deadline(&mut self, planned: Instant) {
        self.schedule_deadline(if self.hosted.is_some() && self.recovery.is_lenient { self.end } else { planned });
    }

    fn schedule_deadline(&mut self, at: Instant) {
        self.recovery.deadline = Some(at);
        self.queue.push(Due { at, rank: Rank::DEADLINE }, Event::Deadline);
    }

    /// Ends the run now, or at a later deadline that the user has chosen. It may still be extended.
    pub(in crate::world) fn end_after_recovery(&mut self) {
        if self.recovery.is_lenient {
            self.recovery.reads_start = self.now;
            self.schedule_deadline(self.now);
        }
        self.set_end(self.now.max(self.recovery.deadline.unwrap_or_default()));
    }

    /// Checks the protocol's invariants for a recovered cluster.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn on_deadline(&mut self) {
        // The end of the test commands moves the deadline, possibly to an instant that has one.
        if self.recovery.deadline != Some(self.now) || (self.awaits_test_commands() && self.recovery.is_lenient) {
            return;
        }
        self.recovery.deadline = None;
        self.mark(12, 0, 0);
        let Some(healed_at) = self.healed.as_ref().map(|healed| healed.at) else { return };
        self.enforce_bound();
        self.verdict = self.recovery.missed.take();
        if self.verdict.is_some() || (self.checks_liveness() && !self.require_quorum()) {
            return;
        }
        let mut recovered = self.release_waits();
        self.healed.iter_mut().for_each(|healed| healed.recovered = recovered.clone());
        self.recovery.is_postponed = self.recovery.overtime == Overtime::NotStarted
            && self.stalled(healed_at).iter().any(|(party, _)| *party != Party::Change);
        if self.recovery.is_postponed {
            return;
        }
        let waiting: Vec<Party> = self.recovery.rule.iter().flat_map(Rule::waits).map(|(party, _)| party).collect();
        recovered.retain(|node| !waiting.contains(&Party::Node(*node)));
        let includes_all = !self.checks_liveness();
        self.check_protocol_after_heal(&|node| includes_all || recovered.contains(&node));
        if self.recovery.is_lenient {
            self.recovery.unmet = self.verdict.take();
        }
    }

    /// Checks readiness at the bound, which tests and final reads can outlast. A service that was
    /// ready halfway has recovered, even if a test disturbs it later.
    fn check_readiness(&mut self) {
        let is_due = self.recovery.readiness_check.take_if(|at| *at <= self.now).is_some();
        let Some(healed) = self.healed.as_ref().filter(|_| is_due && self.recovery.verdict.is_none()) else { return };
        let (last, has_failed) = (healed.at + self.recovery.bound, healed.invariant_failed);
        let core = self.core_since(healed, &self.observed_health());
        self.check_protocol_after_heal(&|node| core.contains(&node));
        self.healed.iter_mut().for_each(|healed| healed.invariant_failed = has_failed);
        match self.verdict.take() {
            Some(_) if self.now < last => self.recovery.readiness_check = Some(last),
            verdict => self.recovery.late = verdict,
        }
    }

    /// Handles the instant of a deadline or of the end. Returns whether the run continues.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn on_horizon(&mut self) -> bool {
        // This is no event, so it advances the time only if it adds to the run.
        let (last_event, horizon) = (self.now, self.horizon);
        self.now = horizon;
        self.check_readiness();
        self.enforce_bound();
        if self.recovery.missed.is_none() {
            self.now = last_event;
        } else if horizon == self.end || horizon > Instant::ZERO + self.plan.duration {
            self.verdict = self.recovery.missed.take();
            return false;
        }
        let continues = horizon < self.end || self.wait_for_recovery() || self.wait_for_programs();
        self.set_end(self.end);
        continues
    }

    /// Runs the final checks, and moves the end if they are premature. Returns whether it has.
    fn wait_for_recovery(&mut self) -> bool {
        let Some(heal) = self.plan.heal.filter(|_| self.healed.is_some() && self.recovery.verdict.is_none()) else {
            return false;
        };
        if let Overtime::Since(start) = self.recovery.overtime {
            if self.continue_overtime(start) {
                return true;
            } else if self.recovery.is_postponed || self.final_reads_start().is_some() {
                // The cluster has only just recovered, so it gets the planned time once more.
                return self.start_round(self.end + heal.within, false);
            }
        } else if self.defers_final_checks(heal.at) && self.start_overtime() {
            return true;
        }
        self.verdict = self.recovery.unmet.take();
        self.report_checking();
        let mut verdict = self.conclude();
        self.report_running();
        let is_open = match verdict {
            Verdict::Violation(_) => return self.recheck(&mut verdict, heal.at) || self.decide(verdict),
            Verdict::Pass => true,
            // A stall after a fault can explain a missing milestone.
            Verdict::Inconclusive(_) => {
                verdict.abort().is_none() || (self.diagnosis.missed_requirement && self.has_effective_fault())
            }
            Verdict::AssumptionExceeded(_) => false,
        };
        if is_open && (self.wait_for_final_reads(heal.at) || self.start_overtime()) {
            return true;
        }
        self.decide(verdict)
    }

    /// Returns whether the overtime precedes the final checks. Under load, nearly every run of a
    /// protocol ends with requests in flight, and checking its history twice would be expensive.
    fn defers_final_checks(&self, healed_at: Instant) -> bool {
        self.hosted.is_none() && self.has_load() && self.recovery.unmet.is_none() && self.stalled(healed_at).is_empty()
    }

    /// Stores the verdict of the final checks. Returns `false`, because the end does not move.
    fn decide(&mut self, verdict: Verdict) -> bool {
        self.recovery.is_unobserved = self.recovery.rule.take().is_some_and(|rule| rule.is_unobserved());
        self.recovery.verdict = Some(self.recovery.late.take().filter(|_| verdict == Verdict::Pass).unwrap_or(verdict));
        false
    }

    /// Starts the overtime if a wait is open. Returns whether it has.
    fn start_overtime(&mut self) -> bool {
        if self.recovery.overtime != Overtime::NotStarted {
            return false;
        }
        self.demand_missing_successes();
        let have_stopped = !self.has_load();
        let Some(rule) = &mut self.recovery.rule else { return false };
        rule.start_overtime(self.end, have_stopped);
        if !rule.has_owed_waits() && !self.recovery.is_postponed {
            return false;
        }
        if self.recovery.is_postponed {
            self.count_extension();
        }
        (self.recovery.overtime, self.now) = (Overtime::Since(self.end), self.end);
        if have_stopped {
            self.waits.resume(self.now);
        }
        self.wake_waiting_clients();
        self.end += STEP;
        true
    }

    /// Moves the end while a wait is owed. Returns whether it has.
    fn continue_overtime(&mut self, start: Instant) -> bool {
        self.now = self.end;
        let is_owed = |core: &Self| core.recovery.rule.as_ref().is_some_and(Rule::has_owed_waits);
        let elapsed = self.now.since(start);
        let is_long = self.recovery.is_extended || elapsed >= self.plan.clients.timeout;
        // Exemptions are expensive to compute, and most waits end before they matter.
        if is_long && is_owed(self) {
            self.release_waits();
        }
        if !is_owed(self) {
            self.recovery.overtime = Overtime::Ended(self.now);
            return false;
        }
        if is_long && !self.recovery.is_extended {
            self.count_extension();
        }
        self.wake_waiting_clients();
        self.end += STEP.max(Span::nanos(elapsed.as_nanos() / 8));
        true
    }

    pub(in crate::world) fn count_extension(&mut self) {
        self.recovery.is_extended = true;
        *self.coverage.recovery_extensions.get_or_insert(0) += 1;
    }

    /// Starts a round if more time may resolve a violation, and the bound allows that. Each round
    /// doubles the time since the heal. Returns whether it has.
    fn recheck(&mut self, verdict: &mut Verdict, healed_at: Instant) -> bool {
        let Verdict::Violation(violation) = verdict else { return false };
        let at_rest = (violation.check, violation.property.as_str()) == ("invariant", CONVERGENCE);
        let is_unmet = self.healed.as_ref().is_some_and(|healed| healed.invariant_failed);
        if !(at_rest || is_unmet) || (self.hosted.is_some() && self.plan.extend_to().is_none()) {
            return false;
        }
        let since = match self.recovery.overtime {
            _ if at_rest && self.hosted.is_none() && self.clients_until < self.end => self.quiet_since(),
            Overtime::Ended(at) => at,
            _ => healed_at,
        };
        let last = since + self.recovery.bound;
        if !is_unmet && self.final_reads_start().is_none() {
            // A script has its own reads, which cannot be repeated.
            let mut history = (0..self.operations.len()).map(|index| self.operations.get(index));
            if !history.any(|op| op.invoked >= last && violation.about.contains(&op.id)) {
                *verdict = Verdict::inconclusive(format!(
                    "{}; the clients stopped less than {} after the heal, so the cluster might still recover; add \
                     later operations, or set a shorter `within` in [heal]",
                    violation.story.first().map_or("", String::as_str),
                    self.recovery.bound
                ));
                return false;
            }
        } else if self.hosting().map_or(self.end, |_| self.recovery.reads_start) < last {
            let at_rest = at_rest && self.hosted.is_some();
            return self.start_round((self.end + self.end.since(healed_at).max(STEP)).min(last), at_rest);
        }
        violation.story.extend(self.describe_bound());
        false
    }

    /// Continues the run until a new check at this time, and returns `true`.
    pub(in crate::world) fn start_round(&mut self, at: Instant, at_rest: bool) -> bool {
        self.now = self.end;
        self.count_extension();
        self.healed.iter_mut().for_each(|healed| healed.invariant_failed = false);
        self.end = if self.hosted.is_some() { self.repeat_final_reads(at, at_rest) } else { at };
        self.schedule_deadline(self.end);
        true
    }

    /// Says how to change a bound that the scenario does not state as `within`.
    pub(super) fn describe_bound(&self) -> Option<String> {
        let bound = self.recovery.bound;
        let advice = "to allow more or less time, set `within` in [heal]";
        self.recovery.is_lenient.then(|| format!("the run waited {bound} after the heal for recovery; {advice}"))
    }

    /// Records in a passing run that no client has observed the recovery, if that is so.
    pub(in crate::world) fn count_unobserved_recovery(&mut self) {
        let Some(healed) = self.healed.as_ref().filter(|_| self.operations.len() > 0 && !self.has_test_commands())
        else {
            return;
        };
        let history = || (0..self.operations.len()).rev().map(|index| self.operations.get(index));
        let ends_in_outage = |is_read| {
            history().find(|op| op.is_read == is_read).is_some_and(|last| !last.returned && last.invoked < healed.at)
        };
        // Final reads continue after `until`, but show nothing about writes.
        let has_only_reads = self.hosted.is_some() && self.plan.clients.until().is_some_and(|until| until <= healed.at);
        let is_unserved = healed.served == healed.at
            || has_only_reads
            || (!self.has_load() && [true, false].into_iter().any(ends_in_outage));
        self.coverage.evidence.recovery_unobserved += u64::from(is_unserved || self.recovery.is_unobserved);
        if self.recovery.is_unobserved {
            let reason = "the recovery bound in some runs, because no client repeated a failed request in time";
            let remedy = "use a workload that keeps sending reads and writes after the heal";
            Remark::new(RemarkClass::Gap, Remark::UNOBSERVED_RECOVERY, reason, remedy).add_to(&mut self.coverage);
        }
    }
}
