//! Tells a traced run how much to record, and which of its events to inspect.

use std::cell::RefCell;
use std::collections::BTreeMap;

use shaketable_sim::trace::Scope;
use shaketable_sim::world::inspection::Inspection;

/// By the number of the event.
pub(crate) type Inspections = BTreeMap<u64, Inspection>;

/// What a thread has asked for.
#[derive(Default)]
pub(super) struct Wanted {
    inspections: Inspections,
    scope: Scope,
}

thread_local! {
    pub(super) static WANTED: RefCell<Wanted> = RefCell::default();
}

/// Calls `run`. Its traced run records this much.
pub(crate) fn with_scope<T>(scope: Scope, run: impl FnOnce() -> T) -> T {
    with(Wanted { inspections: Inspections::new(), scope }, run)
}

/// Calls `run`. Its traced run has lines only for the results of these inspections, and costs about
/// as much as an untraced one.
pub(crate) fn with_only_inspections<T>(inspections: Inspections, run: impl FnOnce() -> T) -> T {
    with(Wanted { inspections, scope: Scope::Inspections }, run)
}

fn with<T>(wanted: Wanted, run: impl FnOnce() -> T) -> T {
    super::install_probe();
    WANTED.set(wanted);
    let result = run();
    WANTED.take();
    result
}

/// Calls `run`. One event of its traced run lacks the planted bug.
pub fn without_bug_in<T>(event: u64, run: impl FnOnce() -> T) -> T {
    let mut inspection = Inspection::default();
    inspection.is_without_bug = true;
    with_only_inspections(Inspections::from([(event, inspection)]), run)
}

pub(super) fn of_event(event: u64) -> Option<Inspection> {
    WANTED.with_borrow(|wanted| wanted.inspections.get(&event).cloned())
}

pub(super) fn scope() -> Scope {
    WANTED.with_borrow(|wanted| wanted.scope)
}
