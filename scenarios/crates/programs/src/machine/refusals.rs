//! Applies what a machine has refused its programs to the verdict of a run.
//!
//! Programs often survive a refused allocation, and fail later for a reason that seems unrelated,
//! so the report mentions it. A program that needs a missing feature is not at fault at all.

use std::cell::RefCell;

use shaketable_sim::check::{Abort, Indecision, Verdict};
use shaketable_sim::result::Diagnosis;

use crate::spec::text::printable;

/// The first refusal of each kind in a run.
#[derive(Default)]
struct Refusals {
    allocation: Option<String>,
    feature: Option<String>,
}

thread_local! {
    static FIRST: RefCell<Refusals> = RefCell::default();
}

pub(crate) fn note(machine: &str, refusal: &str) {
    let text = || printable(&format!("on {machine}, {refusal}; `memory-mib` in [program.limits] sets that"));
    FIRST.with_borrow_mut(|first| _ = first.allocation.get_or_insert_with(text));
}

pub(crate) fn note_unsupported(machine: &str, need: &str) {
    let text = || printable(&format!("{machine}: {need}"));
    FIRST.with_borrow_mut(|first| _ = first.feature.get_or_insert_with(text));
}

/// Returns the first missing feature that a program has needed since the last [`reset`].
pub(crate) fn missing_feature() -> Option<String> {
    FIRST.with_borrow(|first| first.feature.clone())
}

/// Forgets the refusals of this thread's previous run.
pub(crate) fn reset() {
    FIRST.take();
}

/// Applies the refusals since the last [`reset`] to a result.
pub(crate) fn apply(verdict: &mut Verdict, diagnosis: &mut Diagnosis) {
    let Refusals { allocation, feature } = FIRST.take();
    if let Some(why) = feature.filter(|_| *verdict != Verdict::Pass) {
        *verdict = Verdict::aborted(Abort::CannotSimulate, format!("{} {why}", Abort::CannotSimulate));
        *diagnosis = Diagnosis::default();
        return;
    }
    match (verdict, allocation) {
        (Verdict::Violation(violation), Some(refusal)) => violation.story.push(refusal),
        (Verdict::Inconclusive(Indecision { why, .. }), Some(refusal)) => *why += &format!("\n{refusal}"),
        _ => {}
    }
}
