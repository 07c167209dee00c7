//! The end of a run. It follows the heal, which is at `duration` unless the plan has its own.
//!
//! 1. The cluster *recovers*: the run and its load continue until the open waits have ended.
//! 2. It *rests*: the clients stop, the replicas are compared until they agree, and the written
//!    keys are [read](super::audit).
//! 3. It is *probed*, if the clients had finished before the recovery. An earlier probe could
//!    overwrite a stale key.
//!
//! So could the load of the recovery. If the faults last until `duration`, the clients of a store
//! that is checked at rest therefore finish there.
//!
//! A phase that has nothing to wait for takes no time. Only clients can compare the replicas of
//! hosted nodes, so those rest in [rounds] of final reads. `calls` has the questions of the engine.

mod calls;
mod rounds;

use super::convergence::{self, STEP};
use super::output::{Draft, Output, Request};
use super::recovery::{Party, Recovery, Rule};
use super::{Checks, Cluster, elections, history, hosted, invariants, lost_writes};
use crate::base::time::{Instant, Span};
use crate::check::{PropertyClass, Verdict, rules};
use crate::plan::Plan;
use crate::result::table::Finding;
use rounds::Rounds;

#[derive(Clone)]
pub(super) struct Ending {
    phase: Phase,
    /// When the protocol's invariants for a recovered cluster are checked.
    deadline: Option<Instant>,
    /// Whether that check found the cluster stalled, and was postponed.
    is_postponed: bool,
    /// Whether the run has needed more time than its requests in flight may take.
    is_extended: bool,
    /// Whether the cluster has been checked at rest.
    has_compared: bool,
    /// Whether every wait has ended, and the replicas have been compared.
    is_complete: bool,
    /// Whether the results of the final checks are in the table.
    is_decided: bool,
    has_missed_requirement: bool,
    rounds: Rounds,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Planned,
    Recovering {
        since: Instant,
        has_load: bool,
    },
    Resting {
        since: Instant,
        had_load: bool,
    },
    Probing {
        since: Instant,
    },
    /// The last wait has ended at this time.
    Served(Instant),
}

impl Checks {
    fn recovery(&mut self) -> &mut Recovery {
        self.recovery.as_mut().expect("the heal has happened")
    }
}

impl Ending {
    pub(super) fn new(plan: &Plan) -> Ending {
        Ending {
            phase: Phase::Planned,
            deadline: None,
            is_postponed: false,
            is_extended: false,
            has_compared: false,
            is_complete: false,
            is_decided: false,
            has_missed_requirement: false,
            rounds: Rounds::new(plan),
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.is_complete
    }

    pub(super) fn has_missed_requirement(&self) -> bool {
        self.has_missed_requirement
    }

    /// Plans the first checks after the heal.
    fn start(&mut self, cluster: &Cluster<'_>, output: &mut Output) {
        let Some(heal) = cluster.heal else { return };
        if !cluster.has_lenient_bound() {
            self.schedule_deadline(output, heal.at + heal.within);
        } else if cluster.hosted.is_some() {
            self.schedule_deadline(output, cluster.end);
            self.rounds.readiness_check = Some(heal.at + Span::nanos(cluster.recovery_bound().as_nanos() / 2));
        }
    }

    fn schedule_deadline(&mut self, output: &mut Output, at: Instant) {
        self.deadline = Some(at);
        output.request(Request::CheckAt(at));
    }

    /// Checks the protocol's invariants for a recovered cluster, at the bound or after a round.
    fn on_deadline(&mut self, cluster: &Cluster<'_>, checks: &mut Checks, output: &mut Output) {
        self.deadline = None;
        let Checks { recovery: Some(recovery), convergence, .. } = checks else { return };
        recovery.enforce_bound(cluster, output);
        if recovery.has_failed() {
            output.stop();
        }
        if output.is_over() || (cluster.checks_liveness() && !require_quorum(cluster, recovery, output)) {
            return;
        }
        recovery.release_waits(cluster);
        let stalled = recovery.stalled(cluster, recovery.scope.healed_at());
        self.is_postponed = self.phase == Phase::Planned && stalled.iter().any(|(party, _)| *party != Party::Change);
        if self.is_postponed {
            return;
        }
        let is_last = !cluster.has_lenient_bound() || !self.may_start_round(cluster, recovery, None);
        let mut check = |recovery: &mut Recovery| {
            let includes_all = !cluster.checks_liveness();
            let is_included = |node| includes_all || recovery.has_recovered(node);
            // Replicas may differ until they are at rest.
            let found = convergence.check_invariants(cluster, &is_included).filter(|found| found.grace.is_none())?;
            Some(invariants::violation(cluster, output, None, found))
        };
        let finding = match check(recovery) {
            Some(violation) if is_last => Some(recovery.narrow(cluster, violation, |recovery| {
                recovery.release_waits(cluster);
                check(recovery)
            })),
            violation => violation.map(Finding::broken),
        };
        self.rounds.unmet = None;
        match finding {
            Some(finding) if cluster.has_lenient_bound() && !finding.is_confined() => self.rounds.unmet = Some(finding),
            Some(finding) => output.report(cluster.plan, finding),
            None => {}
        }
    }

    /// Handles the instant of a deadline or of the end. Returns whether the run continues.
    fn on_horizon(&mut self, cluster: &Cluster<'_>, checks: &mut Checks, output: &mut Output, at: Instant) -> bool {
        if checks.recovery.is_none() {
            return at < cluster.end;
        }
        // This is no event, so it advances the time only if it adds to the run.
        let mut cluster = *cluster;
        self.check_readiness(&cluster.at(at), checks, output);
        checks.recovery().enforce_bound(&cluster.at(at), output);
        if checks.recovery().has_failed() {
            output.request(Request::AdvanceTo(at));
            cluster = cluster.at(at);
            if at == cluster.end || at > Instant::ZERO + cluster.plan.duration {
                output.stop();
                return false;
            }
        }
        if at < cluster.end {
            return true;
        }
        if cluster.hosted.is_some() {
            return !self.is_decided && self.next_round(&cluster, checks, output);
        }
        let cluster = output.advance_to_end(&cluster);
        self.next_phase(&cluster, checks, output)
    }

    /// Continues the present phase, or starts the next one that takes time. Returns whether the end
    /// has moved.
    fn next_phase(&mut self, cluster: &Cluster<'_>, checks: &mut Checks, output: &mut Output) -> bool {
        if self.phase == Phase::Planned && !self.start_recovering(cluster, checks, output) {
            return false;
        }
        if let Phase::Recovering { since, has_load } = self.phase {
            if has_load && !checks.collapse.is_beyond_capacity(cluster) {
                owe_measured_waits(cluster, checks.recovery());
            }
            if self.await_owed_waits(cluster, checks.recovery(), output, since) {
                return true;
            }
            let healed_at = checks.recovery().scope.healed_at();
            let needs_load = || {
                checks.snapshot_loops.needs_load(cluster, healed_at)
                    || elections::awaits_stability(cluster)
                    || checks.collapse.is_suspected()
            };
            if cluster.state.has_measured_requests() || (has_load && needs_load()) {
                prolong(cluster, output, since);
                return true;
            }
            self.start_resting(cluster, checks, output, has_load);
        }
        let continues = match self.phase {
            Phase::Resting { since, had_load } => {
                if let Some(next) = self.rest(cluster, checks, output, since) {
                    output.request(Request::EndAt(next));
                    return true;
                }
                !had_load && !output.is_over() && self.start_probing(cluster, checks.recovery(), output, true)
            }
            Phase::Probing { since } => {
                owe_measured_waits(cluster, checks.recovery());
                self.await_owed_waits(cluster, checks.recovery(), output, since)
            }
            Phase::Planned | Phase::Recovering { .. } | Phase::Served(_) => false,
        };
        self.is_complete = !continues && !output.is_over();
        continues
    }

    /// Returns `false` if the run needs no recovery to be decided.
    fn start_recovering(&mut self, cluster: &Cluster<'_>, checks: &mut Checks, output: &mut Output) -> bool {
        let (is_overloaded, recovery) = (checks.collapse.may_begin(cluster), checks.recovery());
        let mut has_load = cluster.has_load();
        if has_load && cluster.plan.heals_at_end() && !is_overloaded && writes_could_hide_damage(cluster) {
            output.request(Request::StopClients);
            has_load = false;
        }
        // A finished history is complete, and its violation needs no recovery to show.
        if !require_quorum(cluster, recovery, output) || (!has_load && history::has_wrong_response(cluster)) {
            return false;
        }
        recovery.release_waits(cluster);
        self.phase = Phase::Recovering { since: cluster.now, has_load };
        if has_load {
            recovery.demand_missing_successes(cluster);
        }
        if let Some(rule) = &mut recovery.rule {
            rule.owe_open_waits(has_load);
        }
        true
    }

    /// Ends the workload. A request in flight may then wait for a client that has stopped, such as
    /// the holder of a lock, so the rule no longer applies to it.
    fn start_resting(&mut self, cluster: &Cluster<'_>, checks: &mut Checks, output: &mut Output, had_load: bool) {
        let Checks { recovery: Some(recovery), snapshot_loops, .. } = checks else { return };
        if let Some(finding) = snapshot_loops.check(cluster, recovery) {
            output.report(cluster.plan, finding);
        }
        output.request(Request::StopClients);
        if had_load && let Some(rule) = &mut recovery.rule {
            cluster.clients().for_each(|client| rule.exempt(client, cluster.now));
        }
        self.phase = Phase::Resting { since: cluster.now, had_load };
    }

    /// Compares the replicas, and reads the written keys. Returns when to continue.
    fn rest(
        &mut self,
        cluster: &Cluster<'_>,
        checks: &mut Checks,
        output: &mut Output,
        since: Instant,
    ) -> Option<Instant> {
        let Checks { recovery: Some(recovery), convergence, audit, .. } = checks else { return None };
        // The reads follow the comparison, whose differences they could repair. They do not wait
        // for a mere invariant, because timeouts may change the data meanwhile.
        let awaits_invariants = cluster.heal.is_some_and(|heal| cluster.now < heal.at + heal.within);
        if awaits_invariants && !convergence::is_checked(cluster) && !audit.has_begun() && !output.is_over() {
            audit.begin(cluster, &recovery.scope);
        }
        if let Some(next) = audit.step(cluster, recovery, output) {
            return Some(next);
        }
        if self.has_compared || output.is_over() {
            return None;
        }
        let quiet = audit.period().map_or(since, |reads| reads.end);
        if let Some(next) = convergence.check_at_rest(cluster, recovery, output, quiet) {
            return Some(next);
        }
        self.has_compared = true;
        if !audit.has_begun() && !output.is_over() {
            audit.begin(cluster, &recovery.scope);
        }
        audit.step(cluster, recovery, output)
    }

    /// Makes clients repeat the requests that have not succeeded since the heal. Returns whether
    /// the end has moved.
    fn start_probing(
        &mut self,
        cluster: &Cluster<'_>,
        recovery: &mut Recovery,
        output: &mut Output,
        have_stopped: bool,
    ) -> bool {
        recovery.demand_missing_successes(cluster);
        owe_measured_waits(cluster, recovery);
        let Some(rule) = &mut recovery.rule else { return false };
        rule.owe_open_waits(true);
        if have_stopped {
            rule.skip_pauses(cluster.end);
        }
        if self.is_postponed && cluster.hosted.is_some() {
            self.count_extension(output);
        } else if !rule.has_owed_waits() {
            return false;
        }
        let cluster = output.advance_to_end(cluster);
        self.phase = Phase::Probing { since: cluster.now };
        if have_stopped {
            output.request(Request::ResumeWaits);
        }
        prolong(&cluster, output, cluster.now);
        true
    }

    /// Moves the end, which the run has reached, while a wait is owed. Returns whether it has.
    fn await_owed_waits(
        &mut self,
        cluster: &Cluster<'_>,
        recovery: &mut Recovery,
        output: &mut Output,
        since: Instant,
    ) -> bool {
        let is_owed = |recovery: &Recovery| recovery.rule.as_ref().is_some_and(Rule::has_owed_waits);
        let is_long = self.is_extended || cluster.now.since(since) >= cluster.plan.clients.timeout;
        // Exemptions are expensive to compute, and most waits end before they matter.
        if is_long && is_owed(recovery) {
            recovery.release_waits(cluster);
        }
        if !is_owed(recovery) {
            return false;
        }
        if is_long && !self.is_extended {
            self.count_extension(output);
        }
        prolong(cluster, output, since);
        true
    }

    fn count_extension(&mut self, output: &mut Output) {
        self.is_extended = true;
        output.request(Request::CountExtension);
    }

    /// Enters the results of the final checks into the table.
    fn decide(&mut self, cluster: &Cluster<'_>, checks: &mut Checks, output: &mut Output, draft: Draft) {
        self.is_decided = true;
        self.has_missed_requirement = draft.has_missed_requirement;
        output.notes.extend(draft.notes);
        output.record(cluster.plan, draft.findings);
        if let Some(recovery) = &mut checks.recovery {
            recovery.finish();
        }
    }
}

/// Makes the clients whose waits are measured ask again, although an overload has made them yield.
fn owe_measured_waits(cluster: &Cluster<'_>, recovery: &mut Recovery) {
    let is_measuring = cluster.plan.finishes_faults && cluster.plan.heals_at_end();
    let is_in_time = cluster.now < recovery.scope.healed_at() + cluster.recovery_bound();
    if let Some(rule) = recovery.rule.as_mut().filter(|_| is_measuring && is_in_time) {
        cluster.state.unserved_clients().into_iter().for_each(|client| rule.owe_success(client, cluster.now));
    }
}

/// Ends the run unless the remaining nodes are a quorum. Returns whether it continues.
fn require_quorum(cluster: &Cluster<'_>, recovery: &mut Recovery, output: &mut Output) -> bool {
    if let Some(finding) = recovery.check_quorum(cluster, output) {
        output.report(cluster.plan, finding);
    }
    !output.is_over()
}

/// Returns whether a write could repair what the checks at rest look for. It cannot fill a gap in a
/// log, whose replication is tested under load, nor hide a loss from the rules of consensus.
fn writes_could_hide_damage(cluster: &Cluster<'_>) -> bool {
    let (plan, has_log) = (cluster.plan, cluster.traits.declares_log);
    let has_only_written = || cluster.coverage.completed_ops > 0 && !cluster.history.has_returned_data();
    let relies_on_final_reads =
        plan.check.linearizable && !(has_log && plan.enables_rule(rules::Rule::CommitQuorum)) && has_only_written();
    relies_on_final_reads || (!has_log && (convergence::is_checked(cluster) || lost_writes::is_checked(plan)))
}

/// Moves the end of a phase that has begun at this time.
fn prolong(cluster: &Cluster<'_>, output: &mut Output, since: Instant) {
    output.request(Request::RepeatRequests);
    output.request(Request::EndAt(cluster.end + STEP.max(Span::nanos(cluster.now.since(since).as_nanos() / 8))));
}

/// Runs the checks that need the whole run. `unmet` is a violation of hosted nodes at their
/// deadline.
fn final_checks(cluster: &Cluster<'_>, checks: &mut Checks, output: &mut Output, unmet: Option<Finding>) -> Draft {
    let (plan, mut draft) = (cluster.plan, Draft::default());
    draft.add(plan, unmet);
    if draft.verdict(output.table()) == Verdict::Pass
        && let Some(recovery) = &mut checks.recovery
    {
        let finding = checks.snapshot_loops.check(cluster, recovery);
        // A later round would no longer see a confined failure.
        if finding.as_ref().is_some_and(Finding::is_confined) {
            output.record(plan, finding);
        } else {
            draft.add(plan, finding);
        }
        draft.add(plan, checks.elections.check_stability(cluster, &recovery.scope));
    }
    let (table, recovery) = (output.table(), checks.recovery.as_ref());
    let verdict = draft.verdict(table);
    let class = if let Verdict::Violation(violation) = &verdict { Some(violation.class) } else { None };
    // A wrong result or a limit that has ended the run leaves no history worth checking.
    let has_history = class.map_or(!matches!(verdict, Verdict::Inconclusive(_)), PropertyClass::is_about_time);
    if has_history && plan.check.linearizable {
        let doubts_stall = class == Some(PropertyClass::Liveness)
            && recovery.is_some_and(|recovery| hosted::has_served_without_faults(cluster, recovery));
        for finding in history::check(cluster, output.is_cut_short(cluster)) {
            match finding {
                Finding::Undecided(doubt) if doubts_stall => draft.add(plan, [Finding::Invalid(doubt)]),
                finding => draft.add(plan, [finding]),
            }
        }
    }
    if draft.verdict(table) == Verdict::Pass
        && let Some(Recovery { scope, .. }) = recovery
    {
        draft.add(plan, checks.audit.result(cluster, scope));
        draft.add(
            plan,
            lost_writes::is_checked(plan).then(|| lost_writes::result(cluster, scope, checks.audit.period())),
        );
    }
    hosted::review(cluster, table, recovery.map(|recovery| recovery.scope.healed_at()), &mut draft);
    draft
}
