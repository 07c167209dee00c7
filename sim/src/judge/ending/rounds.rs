//! The end of a run of hosted nodes, whose state only their clients and health checks can observe.
//!
//! Each *round* ends with the final reads and all checks. The first is the planned run. If more
//! time may resolve a failed check, further rounds follow at doubling intervals until the bound.
//! A service counts as ready only from its next health check, which follows within a second, or a
//! sixteenth of a long wait.

use super::{Ending, Phase, final_checks};
use crate::base::time::{Instant, Span};
use crate::check::lost_writes::LOST_WRITE;
use crate::check::{CheckKind, Indecision, PropertyClass, PropertyId, Verdict, Violation};
use crate::judge::convergence::STEP;
use crate::judge::hosted::{missing_reads, read_window};
use crate::judge::output::{Draft, Output, Request};
use crate::judge::recovery::Recovery;
use crate::judge::{Checks, Cluster, describe, invariants};
use crate::node::hosted::final_reads_start;
use crate::plan::Plan;
use crate::plan::guarantee::{CONVERGENCE, EVENTUAL};
use crate::result::table::Finding;

/// The properties that compare the final reads at the level `eventual`.
const OF_FINAL_READS: [PropertyId; 2] =
    [PropertyId::new(CheckKind::Consistency, EVENTUAL), PropertyId::new(CheckKind::Consistency, LOST_WRITE)];

#[derive(Clone)]
pub(super) struct Rounds {
    /// When the final reads of the present round start.
    pub(super) start: Instant,
    /// A violation at its deadline, which a further round may resolve.
    pub(super) unmet: Option<Finding>,
    /// When hosted nodes are next checked for readiness, if the run lasts that long.
    pub(super) readiness_check: Option<Instant>,
    /// The finding that prevents a pass, because hosted nodes have recovered only after the bound.
    late: Option<Finding>,
    /// The start of the first final reads that did not complete.
    reads_missing_since: Option<Instant>,
}

impl Rounds {
    pub(super) fn new(plan: &Plan) -> Rounds {
        let start = final_reads_start(plan);
        Rounds { start, unmet: None, readiness_check: None, late: None, reads_missing_since: None }
    }
}

impl Ending {
    /// Checks readiness at the bound, which tests and final reads can outlast. A service that was
    /// ready halfway has recovered, even if a test disturbs it later.
    pub(super) fn check_readiness(&mut self, cluster: &Cluster<'_>, checks: &mut Checks, output: &mut Output) {
        let is_due = self.rounds.readiness_check.take_if(|at| *at <= cluster.now).is_some();
        let Checks { recovery: Some(recovery), convergence, .. } = checks else { return };
        if !is_due || self.is_decided {
            return;
        }
        let mut check = |recovery: &mut Recovery| {
            let core = recovery.scope.core(cluster, &recovery.scope.health(cluster));
            let found = convergence.check_invariants(cluster, &|node| core.contains(&node))?;
            Some(invariants::violation(cluster, output, None, found))
        };
        let Some(violation) = check(recovery) else { return };
        let last = recovery.scope.healed_at() + cluster.recovery_bound();
        if cluster.now < last {
            self.rounds.readiness_check = Some(last);
            return;
        }
        match recovery.narrow(cluster, violation, check) {
            confined if confined.is_confined() => output.record(cluster.plan, [confined]),
            finding => self.rounds.late = Some(finding),
        }
    }

    /// Runs the final checks, and moves the end if they are premature. Returns whether it has.
    pub(super) fn next_round(&mut self, cluster: &Cluster<'_>, checks: &mut Checks, output: &mut Output) -> bool {
        let mut cluster = *cluster;
        if let Phase::Probing { since } = self.phase {
            cluster = output.advance_to_end(&cluster);
            if self.await_owed_waits(&cluster, checks.recovery(), output, since) {
                return true;
            }
            self.phase = Phase::Served(cluster.now);
            if let Some(heal) = cluster.plan.heal
                && (self.is_postponed || cluster.final_reads_start().is_some())
            {
                // The cluster has only just recovered, so it gets the planned time once more.
                self.start_round(&cluster, output, cluster.end + heal.within, false);
                return true;
            }
        }
        if cluster.history.reads_after_scripts() && cluster.final_reads_start().is_none() {
            if !checks.audit.has_begun() && !cluster.history.unread(Instant::MAX).reads.is_empty() {
                cluster = output.advance_to_end(&cluster);
                checks.audit.begin(&cluster, &checks.recovery.as_ref().expect("the heal has happened").scope);
            }
            if let Some(recovery) = &checks.recovery
                && let Some(next) = checks.audit.step(&cluster.at(cluster.end), recovery, output)
            {
                output.advance_to_end(&cluster);
                output.request(Request::EndAt(next));
                return true;
            }
        }
        let cluster = &cluster;
        cluster.state.set_checking(true);
        let mut draft = final_checks(cluster, checks, output, self.rounds.unmet.take());
        cluster.state.set_checking(false);
        let (verdict, recovery) = (draft.verdict(output.table()), checks.recovery());
        let continues = match &verdict {
            Verdict::Violation(violation) => self.recheck(cluster, recovery, output, violation, &mut draft),
            Verdict::AssumptionExceeded(_) => false,
            // A stall after a fault can explain a missing milestone.
            Verdict::Inconclusive(Indecision { abort: Some(_), .. })
                if !(draft.has_missed_requirement && cluster.has_effective_fault()) =>
            {
                false
            }
            Verdict::Pass | Verdict::Inconclusive(_) => self.complete_observations(cluster, recovery, output),
        };
        if continues {
            return true;
        }
        if verdict == Verdict::Pass {
            self.is_complete = self.rounds.late.is_none();
            draft.add(cluster.plan, self.rounds.late.take());
        }
        self.decide(cluster, checks, output, draft);
        false
    }

    /// Moves the end if final reads are missing or early, or if a wait is open. Returns whether it
    /// has.
    fn complete_observations(&mut self, cluster: &Cluster<'_>, recovery: &mut Recovery, output: &mut Output) -> bool {
        if self.wait_for_final_reads(cluster, output, recovery.scope.healed_at()) {
            return true;
        }
        if self.phase == Phase::Planned && self.start_probing(cluster, recovery, output, !cluster.has_load()) {
            return true;
        }
        // Writes may have overlapped the final reads.
        let Some(rest) = end_of_compared_writes(cluster).filter(|&rest| self.rounds.start < rest) else { return false };
        self.start_round(cluster, output, rest, true);
        true
    }

    /// Moves the end if final reads are missing. Returns whether it has. They alternate with the
    /// workload at first, and the last ones continue until a waiting client has had the whole
    /// bound.
    fn wait_for_final_reads(&mut self, cluster: &Cluster<'_>, output: &mut Output, healed_at: Instant) -> bool {
        let (window, bound, end) = (read_window(cluster), cluster.recovery_bound(), cluster.end);
        let elapsed = end.since(self.rounds.start);
        if elapsed > bound + window.times(2) || missing_reads(cluster) == 0 {
            if self.rounds.late.is_none() {
                self.rounds.late = self.rounds.reads_missing_since.and_then(|since| late_final_reads(cluster, since));
            }
            return false;
        }
        self.rounds.reads_missing_since.get_or_insert(self.rounds.start.max(healed_at));
        let last = healed_at + bound;
        if self.rounds.start < last {
            self.start_round(cluster, output, (end + end.since(healed_at)).min(last), false);
            return true;
        }
        output.advance_to_end(cluster);
        self.count_extension(output);
        output.request(Request::ContinueFinalReads);
        output.request(Request::EndAt(end + window.max(Span::nanos(elapsed.as_nanos() / 4))));
        true
    }

    /// Returns the start of the last round. `rest` is the end of the last write, if that counts.
    fn last_start(&self, cluster: &Cluster<'_>, recovery: &Recovery, rest: Option<Instant>) -> Instant {
        let served = if let Phase::Served(at) = self.phase { at } else { recovery.scope.healed_at() };
        served.max(rest.unwrap_or_default()) + cluster.recovery_bound()
    }

    pub(super) fn may_start_round(&self, cluster: &Cluster<'_>, recovery: &Recovery, rest: Option<Instant>) -> bool {
        self.rounds.start < self.last_start(cluster, recovery, rest)
    }

    /// Starts a round if more time may resolve a violation, and the bound allows that. Each round
    /// doubles the time since the heal. Returns whether it has.
    fn recheck(
        &mut self,
        cluster: &Cluster<'_>,
        recovery: &Recovery,
        output: &mut Output,
        violation: &Violation,
        draft: &mut Draft,
    ) -> bool {
        let property = violation.property_id();
        let rest = if OF_FINAL_READS.contains(&property) { end_of_compared_writes(cluster) } else { None };
        let at_rest = rest.is_some() || property == PropertyId::invariant(CONVERGENCE);
        let is_unmet = violation.class == PropertyClass::Recovery;
        // Even a stated bound counts from the last write, which may just precede the final reads.
        if !(at_rest || is_unmet) || (cluster.plan.extend_to().is_none() && rest.is_none()) {
            return false;
        }
        let last = self.last_start(cluster, recovery, rest);
        if !is_unmet && cluster.final_reads_start().is_none() {
            // A script has its own reads, which cannot be repeated.
            if !cluster.history.iter().any(|op| op.invoked >= last && violation.about.contains(&op.id)) {
                let why = format!(
                    "{}; the clients stopped less than {} after the heal, so the cluster might still recover; add \
                     later operations, or set a shorter `within` in [heal]",
                    violation.story.first().map_or("", String::as_str),
                    cluster.recovery_bound()
                );
                draft.add(cluster.plan, [Finding::Invalid(Indecision { why, abort: None })]);
                return false;
            }
        } else if self.may_start_round(cluster, recovery, rest) {
            let doubled = cluster.end + cluster.end.since(recovery.scope.healed_at()).max(STEP);
            self.start_round(cluster, output, doubled.min(last), at_rest);
            return true;
        }
        draft.notes.extend(describe::recovery_bound(cluster));
        false
    }

    /// Continues the run until new final reads at about this time. The workload resumes until
    /// then, unless the replicas are to converge `at_rest`.
    fn start_round(&mut self, cluster: &Cluster<'_>, output: &mut Output, at: Instant, at_rest: bool) {
        let (now, window) = (output.advance_to_end(cluster).now, read_window(cluster));
        let start = at.max(if at_rest { now } else { now + window });
        self.count_extension(output);
        self.rounds.start = start;
        output.request(Request::RepeatFinalReads { start, at_rest });
        output.request(Request::EndAt(start + window));
        self.schedule_deadline(output, start + window);
    }
}

/// Returns when the last write must have ended, if the level `eventual` compares final reads.
fn end_of_compared_writes(cluster: &Cluster<'_>) -> Option<Instant> {
    if cluster.final_reads_start().is_none() || cluster.plan.level() != Some(EVENTUAL) {
        return None;
    }
    let last = cluster.history.iter().rfind(|op| !op.is_read);
    Some(last.map_or(Instant::ZERO, |write| write.invoked + cluster.plan.clients.give_up))
}

/// Final reads that kept failing for the whole bound earn no pass by completing later.
fn late_final_reads(cluster: &Cluster<'_>, since: Instant) -> Option<Finding> {
    let bound = cluster.recovery_bound();
    let has_ended = |index: &usize| cluster.clients().all(|client| cluster.client(client).pending != Some(*index));
    let history = (0..cluster.history.len()).rev().filter(has_ended).map(|index| cluster.history.get(index));
    let failed = history.take_while(|op| op.invoked > since + bound).find(|op| op.is_read && !op.returned)?;
    Some(Finding::undecided(format!(
        "the final reads began at {since}, and one still failed at {}, after the recovery bound of {bound}",
        failed.invoked
    )))
}
