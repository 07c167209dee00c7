//! Explains a run that has ended.
//!
//! - `controls` repeats it with one condition changed, and `cause` distinguishes its failure from
//!   others.
//! - `suite` has the controls that judge the tests of a suite, and `requests` lists a run's writes.
//! - `evidence` finds what a pass is worth, and `remarks` lists the services that nothing has
//!   checked.
//! - `provenance`, `aims` and `versions` identify the tested system and the events that faults
//!   followed. `host_causes` explains nondeterminism.
//! - `trace_names` gives a trace the names of services.

mod aims;
pub(super) mod cause;
pub(super) mod controls;
pub(super) mod evidence;
#[cfg(unix)]
pub(super) mod host_causes;
pub(super) mod provenance;
mod races;
pub(super) mod remarks;
pub(super) mod requests;
mod suite;
pub(super) mod trace_names;
pub(super) mod versions;
