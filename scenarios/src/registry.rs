//! The descriptors of protocols, bugs, workloads and checks, which scenario files name.

pub(crate) use shaketable_sim::protocol::Setting;
pub(crate) use shaketable_sim::protocol::internal::*;
pub use shaketable_sim::protocol::{Duty, Protocol, ProtocolType, Service};
pub use shaketable_sim::swarm::FaultModel;
