//! Executes one seed of a scenario: guards the run, repeats it, and finds where two runs differ.

pub(crate) mod audit;
mod divergence;
pub(crate) mod evidence;
pub(crate) mod isolation;
pub(crate) mod probe;
pub(crate) mod repetition;
pub(crate) mod reproduce;
pub(crate) mod run_once;
