//! The integration tests of the checkers, in one binary so that shared code is compiled and linked
//! once. Their reference implementations need optimization.

mod consistency;
mod linearizability;
mod scale;
mod transactions;
