//! The interface between the simulator's node and whatever runs on its machine. It is independent
//! of the service: operations and results cross it as JSON.

use serde_json::Value;
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::faults::hosted::Control;

use crate::machine::guest::Guest;
use crate::machine::io::{Io, Wire};

/// An operation for a client.
pub(crate) struct Request {
    pub(crate) id: RequestId,
    /// The node that the client should contact.
    pub(crate) target: NodeId,
    /// The operation, as the codec wrote it.
    pub(crate) body: Value,
}

/// The software on a machine, from one boot to the next crash.
pub(crate) trait Agent {
    fn on_message(&mut self, from: NodeId, message: Wire, io: &mut Io<'_>);

    fn on_timer(&mut self, io: &mut Io<'_>);

    /// Only clients get requests. A new one replaces one that has had no response.
    fn on_request(&mut self, _: Request, _: &mut Io<'_>) {}

    /// Returns the program that runs on the machine, if there is one.
    fn guest(&self) -> Option<&Guest>;

    /// Applies a fault that acts on processes.
    fn on_control(&mut self, _: &Control, _: &mut Io<'_>) {
        unreachable!("the loader rejects such faults for this interface")
    }
}
