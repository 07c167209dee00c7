//! The second tier: tests that need an optimized build. `make acceptance` runs them.

mod consistency;
mod linearizability;
mod physics;
mod replicated_log;
mod scale;
mod transactions;
