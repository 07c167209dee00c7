//! Tells the reader of a failure that a machine has refused an allocation. Programs often survive
//! that, and fail later for a reason that seems unrelated.

use std::cell::RefCell;

use shaketable_sim::run::Verdict;

use crate::programs::spec::text::printable;

thread_local! {
    /// The first refusal of this thread's run.
    static FIRST: RefCell<Option<String>> = const { RefCell::new(None) };
}

pub(in crate::programs) fn note(machine: &str, refusal: &str) {
    let text = || printable(&format!("on {machine}, {refusal}; `memory-mib` in [program.limits] sets that"));
    FIRST.with_borrow_mut(|first| _ = first.get_or_insert_with(text));
}

/// Calls `run`, and adds its first refusal to the verdict that `verdict_of` selects.
pub(in crate::programs) fn explain<T>(run: impl FnOnce() -> T, verdict_of: impl FnOnce(&mut T) -> &mut Verdict) -> T {
    FIRST.take();
    let mut outcome = run();
    match (verdict_of(&mut outcome), FIRST.take()) {
        (Verdict::Violation(violation), Some(refusal)) => violation.story.push(refusal),
        (Verdict::Inconclusive(why), Some(refusal)) => *why += &format!("\n{refusal}"),
        _ => {}
    }
    outcome
}
