//! Shared code for the checks of program-only workloads.

#[cfg(test)]
pub(super) mod testing;

use shaketable_sim::base::text::first_chars;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::invariant::{Property, Selection};
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::check::transactions::Isolation;
use shaketable_sim::check::{CheckKind, PropertyClass, Verdict, Violation};
use shaketable_sim::node::hosted::final_reads_start;
use shaketable_sim::plan::Plan;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{Operation, Outcome};

use crate::keys::NOTHING_CHECKED;

/// Maximum number of characters that a story shows of a result.
const MAX_SHOWN: usize = 80;

/// An error is any verdict but a pass.
pub(crate) type Checked = Result<(), Box<Verdict>>;

/// The parts of a plan that the checks depend on.
pub(super) struct Rules {
    pub(super) invariants: Selection,
    pub(crate) isolation: Isolation,
    pub(crate) budget: Budget,
    /// `None` without a heal.
    pub(crate) quiet: Option<Quiet>,
}

/// The period without faults and writes, in which replicas must converge.
#[derive(Clone, Copy)]
pub(super) struct Quiet {
    pub(crate) from: Instant,
    /// Reads from this time on must reflect all writes before the period.
    pub(super) converged: Instant,
}

impl Rules {
    pub(crate) fn of(plan: &Plan) -> Rules {
        // A late heal postpones the final reads, so that nodes always have time to converge.
        let quiet = plan.heal.map(|heal| Quiet {
            from: heal.at,
            converged: final_reads_start(plan).max(heal.at + Span::nanos(heal.within.as_nanos() / 2)),
        });
        Rules {
            invariants: plan.check.selection(),
            isolation: plan.check.isolation(),
            budget: Budget { states: plan.check.states, bytes: plan.check.bytes },
            quiet,
        }
    }

    /// Runs the check of a property, unless the scenario has disabled it.
    pub(crate) fn check(&self, property: Property, check: impl FnOnce() -> Checked) -> Checked {
        if self.invariants.includes(property.name) { check() } else { Ok(()) }
    }
}

/// Marks a violation as one of convergence, which a permanent fault may have prevented.
pub(crate) fn of_final_reads(mut verdict: Box<Verdict>) -> Box<Verdict> {
    if let Verdict::Violation(violation) = &mut *verdict {
        violation.class = PropertyClass::FinalReads;
    }
    verdict
}

/// Returns the result of an operation that has succeeded.
pub(crate) fn result<S: Spec>(operation: &Operation<S>) -> Option<&S::Ret> {
    match &operation.outcome {
        Outcome::Ok { ret, .. } => Some(ret),
        Outcome::Failed | Outcome::Unknown => None,
    }
}

/// Returns whether an operation may have taken effect before another one returned.
pub(super) fn may_precede<S: Spec>(operation: &Operation<S>, other: &Operation<S>) -> bool {
    let in_time = !matches!(other.outcome, Outcome::Ok { returned, .. } if returned < operation.invoked);
    in_time && operation.outcome != Outcome::Failed
}

/// Returns the last time that the history has of an operation.
pub(crate) fn end<S: Spec>(operation: &Operation<S>) -> Instant {
    match operation.outcome {
        Outcome::Ok { returned, .. } => returned.at,
        Outcome::Failed | Outcome::Unknown => operation.invoked.at,
    }
}

fn describe<S: Spec>(operation: &Operation<S>) -> String {
    let Operation { id, op, node, invoked, outcome } = operation;
    let (shown, returned) = match outcome {
        Outcome::Ok { ret, returned } => (ret.to_string(), format!(" {}", returned.at)),
        Outcome::Failed => ("failed".to_owned(), String::new()),
        Outcome::Unknown => ("unknown".to_owned(), String::new()),
    };
    let shown = first_chars(&shown, MAX_SHOWN);
    format!("{id} {op} at {node} → {shown}   {} …{returned}", invoked.at)
}

/// Returns a violation whose story continues with the operations that it is about.
pub(crate) fn violation<S: Spec>(
    check: CheckKind,
    property: &str,
    mut story: Vec<String>,
    about: &[&Operation<S>],
) -> Violation {
    let mut about = about.to_vec();
    about.sort_by_key(|operation| operation.invoked);
    about.dedup_by_key(|operation| operation.id);
    story.extend(about.iter().map(|operation| describe(operation)));
    let at = about.iter().map(|operation| end(operation)).max().unwrap_or_default();
    Violation {
        about: about.iter().map(|operation| operation.id).collect(),
        ..Violation::new(check, property, at, story)
    }
}

pub(super) fn violated<S: Spec>(property: Property, what: String, about: &[&Operation<S>]) -> Checked {
    let mut violation = violation(CheckKind::Invariant, property.name, vec![what], about);
    violation.story.push(format!("invariant: {}", property.doc));
    Err(Box::new(Verdict::Violation(violation)))
}

pub(crate) fn inconclusive(why: impl Into<String>) -> Box<Verdict> {
    Box::new(Verdict::inconclusive(why))
}

/// Ends a check as inconclusive unless it had something to check. `lack` says what was missing.
/// A hunt tolerates this in some of its runs, so it must be something that faults can prevent.
pub(super) fn require(checked: bool, lack: &str) -> Checked {
    if checked { Ok(()) } else { Err(inconclusive(format!("{NOTHING_CHECKED}{lack}"))) }
}
