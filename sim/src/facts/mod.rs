//! What nodes declare about themselves, and the commands that operators give them.
//! Checks, faults and traces are written against these, and know no protocol.

mod command;
mod consensus;
mod fact;
mod load;
pub mod log;
mod members;
mod milestone;
mod observation;
mod share;
pub mod view;

pub use command::Command;
pub use consensus::{ConsensusChecks, Enforcement};
pub use fact::Fact;
pub use load::NodeLoad;
pub use members::{Cluster, VoterSet};
pub use milestone::{CrashPoint, Milestone};
pub use observation::{Observation, Role};
pub use share::KeyShare;
