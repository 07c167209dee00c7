//! The hardware under the nodes: network, disks, clocks and timers, and the queue of events.
//! Each is a model that the world drives; none knows a type of nodes.

pub(crate) mod clock;
pub(crate) mod disk;
pub(crate) mod network;
pub(crate) mod queue;
mod record;
pub(crate) mod timers;

pub use record::Stored;
