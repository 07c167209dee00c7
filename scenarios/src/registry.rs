//! The descriptors of protocols, bugs, workloads and checks, which scenario files name.

pub(crate) use shaketable_sim::protocol::internal::*;
pub(crate) use shaketable_sim::protocol::{ProtocolType, Setting};
