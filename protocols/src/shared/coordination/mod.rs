//! Parts of services whose applications are nodes, called agents: so the pauses, crashes and clocks
//! of applications are ordinary faults.

mod agents;
mod expiry;
mod watches;

pub use agents::Agents;
pub use expiry::Expiry;
pub use watches::Watches;
