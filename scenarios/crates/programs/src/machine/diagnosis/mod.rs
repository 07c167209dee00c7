//! Explains a failure of programs by its message, a stack or the blocked calls.
//!
//! Stacks and calls are added after the run, so they change neither its events nor its digest.

pub(crate) mod errors;
mod forms;
pub(crate) mod message;
mod tails;
mod waits;

use std::collections::BTreeMap;
use std::rc::Rc;

use shaketable_guest::{Crash, Job};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::{CheckKind, Indecision, Verdict, Violation};
use shaketable_sim::node::hosted::FinalState;
use shaketable_sim::result::Symptom;
use shaketable_text::story;

use super::host::{Host, Hosts};
use crate::keys::{NO_UNPLANNED_EXIT, READY_AFTER_HEAL};
use crate::spec::text::printable;
use errors::ServiceErrors;
use tails::Tails;
use waits::Observed;

/// An event at most this long before the end of a run has caused that end. A machine's clock may
/// be ahead by a slice.
const IMMEDIATE: Span = Span::millis(1);

/// Evidence that is gone when a run ends, with the machine and the time of its capture.
struct Capture<T> {
    machine: NodeId,
    at: Instant,
    value: T,
}

/// The evidence of one run.
#[derive(Default)]
pub(super) struct Evidence {
    /// By signature. Those of disabled properties stay unused.
    symptoms: BTreeMap<String, Symptom>,
    pub(super) errors: ServiceErrors,
    pub(super) tails: Tails,
    crash: Option<Capture<Crash>>,
    /// A test command that ran out of time, and the calls of all machines before it was killed.
    timeout: Option<Capture<(Job, Vec<Observed>)>>,
}

/// The machines at the end of a run.
#[derive(Clone, Copy)]
pub(crate) struct End<'a> {
    pub(crate) hosts: &'a Hosts,
    pub(crate) at: Instant,
    pub(crate) machines: &'a [FinalState],
}

impl End<'_> {
    /// Returns the machines that have power.
    pub(crate) fn running(self) -> Vec<Rc<Host>> {
        let mut hosts = all_hosts(self.hosts);
        hosts.retain(|host| self.machines[host.node.index()].is_up);
        hosts
    }

    /// Returns the present monotonic time of a machine.
    pub(crate) fn clock(self, host: &Host) -> Instant {
        host.head_start.get().apply(self.machines[host.node.index()].now)
    }

    fn host(self, node: NodeId) -> Option<Rc<Host>> {
        self.hosts.borrow().get(&node)?.upgrade()
    }

    fn has_just_captured<T>(self, capture: &Capture<T>) -> bool {
        self.host(capture.machine).is_some_and(|host| self.clock(&host) <= capture.at + IMMEDIATE)
    }
}

fn all_hosts(hosts: &Hosts) -> Vec<Rc<Host>> {
    hosts.borrow().values().filter_map(|host| host.upgrade()).collect()
}

/// A test that fails may have given up waiting, so its failure counts as a hang too.
fn may_be_hang(violation: &Violation) -> bool {
    matches!(violation.check, CheckKind::Liveness | CheckKind::Command) || violation.property == READY_AFTER_HEAL.0
}

impl Evidence {
    /// Only the first failure of a property can end a run.
    pub(super) fn note_symptom(&mut self, signature: String, symptom: Symptom) {
        self.symptoms.entry(signature).or_insert(symptom);
    }

    /// An extended run checks readiness again, so the last result counts.
    pub(super) fn note_unready(&mut self, summary: String) {
        self.symptoms.insert(format!("invariant/{}", READY_AFTER_HEAL.0), Symptom::Unready { summary });
    }

    pub(super) fn note_crash(&mut self, machine: NodeId, at: Instant, crash: Crash) {
        self.crash = Some(Capture { machine, at, value: crash });
    }

    pub(crate) fn note_timeout(&mut self, machine: NodeId, at: Instant, job: Job, hosts: &Hosts) {
        self.timeout = Some(Capture { machine, at, value: (job, waits::observe(&all_hosts(hosts))) });
    }

    pub(crate) fn explain(&self, verdict: &mut Verdict, symptom: &mut Option<Symptom>, end: End<'_>) {
        match verdict {
            Verdict::Violation(violation) => {
                *symptom = symptom.take().or_else(|| self.symptoms.get(&violation.signature()).cloned());
                self.explain_violation(violation, symptom.as_ref(), end);
            }
            Verdict::Inconclusive(Indecision { why, .. }) => {
                let lines = self.timeout.iter().flat_map(|timeout| describe_timeout(timeout, end));
                why.extend(lines.map(|line| format!("\n{line}")));
            }
            Verdict::Pass | Verdict::AssumptionExceeded(_) => {}
        }
    }

    fn explain_violation(&self, violation: &mut Violation, symptom: Option<&Symptom>, end: End<'_>) {
        // Pages and hunts show the first line most prominently.
        if let Some(Symptom::Command { output, .. }) = symptom
            && let Some(message) = message::verbatim(&output.iter().map(String::as_str).collect::<Vec<_>>())
        {
            violation.story[0] = format!("{}: {message}", violation.story[0]);
        }
        let may_be_crash = violation.property == NO_UNPLANNED_EXIT || violation.check == CheckKind::Command;
        // The clocks continue between the start-up and the first event.
        let is_last = |crash: &&Capture<Crash>| end.at == Instant::ZERO || end.has_just_captured(crash);
        if let Some(crash) = self.crash.as_ref().filter(|_| may_be_crash).filter(is_last) {
            let after_summary = violation.story.len().min(1);
            violation.story.splice(after_summary..after_summary, describe_stack(&crash.value));
        } else if let Some(timeout) = self.timeout.as_ref().filter(|timeout| end.has_just_captured(timeout)) {
            let (job, observed) = &timeout.value;
            explain_hang(violation, observed, Some((timeout.machine, *job)), end);
        } else if may_be_hang(violation) {
            explain_hang(violation, &waits::observe(&end.running()), None, end);
        }
        if may_be_hang(violation) {
            let (mut lines, lead) = (self.errors.last(), story::beginning(&violation.story));
            // The description of a restart loop has quoted its error already.
            lines.retain(|line| !lead.iter().any(|known| line.contains(known.trim())));
            story::extend_lead(&mut violation.story, lines);
        }
        if let Some(Symptom::Exit { log }) = symptom
            && let Some(words) = message::last_words(log)
        {
            story::extend_lead(&mut violation.story, vec![format!("from its log: {words}")]);
        }
    }
}

fn explain_hang(violation: &mut Violation, observed: &[Observed], timed_out: Option<(NodeId, Job)>, end: End<'_>) {
    // A service that is not ready should not be idle.
    let lists_idle = violation.property == READY_AFTER_HEAL.0;
    violation.story.extend(waits::describe(observed, timed_out, lists_idle, end));
    story::extend_lead(&mut violation.story, describe_restart_loop(end));
    let has_ended = violation.check == CheckKind::Command && timed_out.is_none();
    story::extend_lead(&mut violation.story, waits::describe_decisive(observed, timed_out, has_ended, end));
}

/// Describes the first service that keeps exiting. Its callers show only the effect of that.
fn describe_restart_loop(end: End<'_>) -> Vec<String> {
    let describe = |host: &Rc<Host>| {
        let overtime = host.overtime.borrow();
        let failure = overtime.repeated_failure(end.clock(host))?;
        let summary = format!("restart loop: {}", failure.story.lines().next()?);
        let reason = message::last_words(&failure.log).map(|words| format!("  {words}"));
        Some([summary].into_iter().chain(reason).collect())
    };
    end.running().iter().find_map(describe).unwrap_or_default()
}

fn describe_stack(crash: &Crash) -> Vec<String> {
    let frames = crash.frames.iter().map(|frame| printable(&format!("  at {frame}")));
    [printable(&format!("the stack of {}:", crash.thread))].into_iter().chain(frames).collect()
}

fn describe_timeout(timeout: &Capture<(Job, Vec<Observed>)>, end: End<'_>) -> Vec<String> {
    let (job, observed) = &timeout.value;
    waits::describe(observed, Some((timeout.machine, *job)), false, end)
}
