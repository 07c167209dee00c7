//! Gives a shrunk case back what a correct build needs to pass it.
//!
//! Shrinking ends a case at its violation. That cuts the time for recovery, and the operations that
//! would show a recovery. Both are irrelevant while the bug is present, and decide a fix.
//!
//! Every variation restores the recovery bound of the original scenario. Those that can confirm a
//! fix also generate its workload again. The others keep the script, and repeat its last reads
//! after the heal.

use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::plan::Heal;
use shaketable_sim::protocol::{AnyService, Line};
use shaketable_sim::spec::Spec;

use crate::runtime::Driver;
use crate::runtime::keys::MAELSTROM;
use crate::scenario::Scenario;
use crate::scenario::case_record::{CaseRecord, Original};
use crate::stored::program_cases::had_default_recovery_bound;

/// When the reads of a script are repeated after the heal. A rebuilt program may start more slowly.
const REPETITIONS: [Span; 3] = [Span::millis(250), Span::secs(1), Span::secs(4)];

/// The most reads that are repeated.
const MAX_READS: usize = 4;

/// The time for a generated workload after the heal. The simulator extends it if necessary.
const HEAL_PHASE: Span = Span::secs(2);

/// Returns what a scenario that is about to be shrunk must remember.
pub fn original(scenario: &Scenario) -> Original {
    let earlier = scenario.recorded.as_ref().map(|recorded| recorded.original).unwrap_or_default();
    // A script lacks `until`, without which reads may be stale. Maelstrom has such a period too.
    let has_quiet_period = scenario.plan.clients.until().is_some() || scenario.config.get(MAELSTROM).is_some();
    let is_generated = scenario.script.is_none() && scenario.runtime.driver() == Driver::Clients && !has_quiet_period;
    // A script has a closed loop, with which the same parameters could overload a protocol.
    let is_generated = is_generated && (scenario.protocol.hosted || !scenario.plan.clients.open);
    Original {
        recovery_bound: earlier.recovery_bound.or(scenario.plan.extend_to()).filter(|_| scenario.protocol.hosted),
        has_generated_workload: earlier.has_generated_workload || is_generated,
    }
}

/// Returns the bound that a case had before it was shrunk, if it had a heal.
fn recovery_bound(case: &Scenario, recorded: &CaseRecord) -> Option<Span> {
    let is_shrunk_program = case.protocol.hosted && recorded.shrunk_from.is_some();
    let has_default = is_shrunk_program && had_default_recovery_bound(&recorded.signature, &case.plan, &case.config);
    recorded.original.recovery_bound.or_else(|| has_default.then(|| case.runtime.recovery_bound()))
}

/// Returns a case with its recovery bound, and with reads after the heal. Returns `None` if
/// shrinking has not cut its bound.
pub(super) fn with_bound(case: &Scenario, recorded: &CaseRecord) -> Option<Scenario> {
    let bound = recovery_bound(case, recorded).filter(|_| case.plan.extend_to().is_none())?;
    let mut restored = case.clone();
    let at = heal_time(case);
    let mut end = at + HEAL_PHASE;
    if let Some(script) = restored.script.as_mut().filter(|_| case.runtime.driver() == Driver::Clients) {
        let last = script.iter().map(|line| line.at).fold(at, Ord::max);
        let reads = distinct_reads(script);
        for delay in REPETITIONS {
            script.extend(reads.iter().map(|read| Line { at: last + delay, ..read.clone() }));
            end = last + delay;
        }
    }
    let within = end.since(at) + case.plan.clients.give_up + case.plan.clients.timeout;
    set_heal(&mut restored, Heal::new(at, within), bound);
    Some(restored)
}

/// Returns the shrunk case of a protocol with time to recover, unless it is about liveness.
pub(super) fn with_later_deadline(case: &Scenario, recorded: &CaseRecord) -> Option<Scenario> {
    let is_cut =
        recorded.shrunk_from.is_some() && !case.protocol.hosted && !recorded.signature.starts_with("liveness/");
    let (heal, mut restored) = (case.plan.heal.filter(|_| is_cut)?, case.clone());
    let extra = HEAL_PHASE + case.plan.clients.give_up + case.plan.clients.timeout;
    restored.plan.heal = Some(Heal { within: heal.within + extra, ..heal });
    restored.plan.duration = case.plan.duration + extra;
    restored.plan.set_extend_to(restored.plan.extend_to());
    Some(restored)
}

/// Returns a case with the workload that its script has replaced, if it can be generated again.
pub(super) fn with_workload(case: &Scenario, recorded: &CaseRecord) -> Option<Scenario> {
    if !recorded.original.has_generated_workload || case.script.is_none() {
        return None;
    }
    let mut restored = Scenario { script: None, ..case.clone() };
    restored.plan.clients.script = None;
    let rest = HEAL_PHASE + case.plan.clients.give_up + case.plan.clients.timeout;
    match recovery_bound(case, recorded) {
        Some(bound) => set_heal(&mut restored, Heal::new(heal_time(case), rest.min(bound)), bound),
        None => restored.plan.duration = case.plan.duration + rest,
    }
    // The final reads take the end of the run.
    restored.plan.duration = restored.plan.duration.max(heal_time(case).since(Instant::ZERO) + rest);
    // Shrinking may have chosen parameters of a protocol that suit only the script.
    (case.protocol.hosted || restored.misfits(&restored.config, &restored.plan).is_empty()).then_some(restored)
}

/// Returns whether a scenario still lacks its recovery bound or its generated workload.
pub(super) fn has_cuts(scenario: &Scenario, recorded: &CaseRecord) -> bool {
    with_bound(scenario, recorded).is_some() || with_workload(scenario, recorded).is_some()
}

/// A case that has ended before its heal gets one after that end.
fn heal_time(case: &Scenario) -> Instant {
    case.plan.heal.map_or(Instant::ZERO + case.plan.duration + Span::millis(1), |heal| heal.at)
}

fn set_heal(case: &mut Scenario, heal: Heal, bound: Span) {
    case.plan.duration = heal.at.since(Instant::ZERO) + heal.within;
    case.plan.heal = Some(Heal { extend_to: Some(bound.max(heal.within)), ..heal });
}

/// Returns the last reads of a script that differ in their client, their operation or their node.
fn distinct_reads(script: &[Line]) -> Vec<Line> {
    let mut reads: Vec<Line> = Vec::new();
    for line in script.iter().rev().filter(|line| AnyService::is_read(&line.op)) {
        let is_known = |read: &Line| (read.client, &read.op, read.to) == (line.client, &line.op, line.to);
        if reads.len() < MAX_READS && !reads.iter().any(is_known) {
            reads.push(line.clone());
        }
    }
    reads
}
