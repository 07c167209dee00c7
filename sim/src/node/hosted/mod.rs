//! Hosted nodes: the interfaces between the world and nodes whose code runs outside of it.

mod events;
mod fault_handler;
mod hosting;
mod node_names;
mod storage;

pub use events::{AppliedLine, FinalState, HostedEvent, Outages, RunEnd, Standing, Unfinished};
pub use fault_handler::FaultHandler;
pub use hosting::{Hosting, Membership, NeededFor, Requirement, final_reads_start, initial_clock};
pub use node_names::NodeNames;
pub use storage::{DiskCounts, PowerLoss, Storage};
