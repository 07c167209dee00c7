//! Registers the protocols that tests declare as constants.

use shaketable_protocols::Protocol;
use shaketable_sim::run::{Checkpoint, Run};
use shaketable_sim::spec::any::Any;
use shaketable_sim::trace::Sink;
use shaketable_sim::world::Continuation;

use crate::{ProtocolType, Runner, Setting};

/// Converts a protocol of the catalogue for the registry.
pub(crate) fn protocol(shipped: &'static Protocol) -> ProtocolType {
    let Protocol { name, doc, tolerates, notation, bears, params, dials, messages, properties, milestones, .. } =
        shipped;
    let described = ProtocolType::new(name, doc, Shipped(shipped))
        .fault_model(tolerates, bears)
        .notation(notation)
        .params(params)
        .tunable(dials)
        .messages(messages)
        .properties(properties)
        .milestones(milestones)
        .check(shipped.check);
    shipped.bugs.iter().fold(described, |protocol, bug| protocol.bug(bug.name, bug.doc, bug.source, bug.caught_by))
}

/// Runs the worlds in the crate where the nodes are compiled.
struct Shipped(&'static Protocol);

impl Shipped {
    fn bug(&self, setting: &Setting<'_>) -> Option<&'static shaketable_protocols::Bug> {
        let name = setting.bug()?;
        self.0.bugs.iter().find(|bug| bug.name == name)
    }
}

impl Runner for Shipped {
    type Service = Any;

    fn run(&self, setting: &Setting<'_>, trace: Option<Sink<'_>>) -> Run<Any> {
        (self.0.run)(setting.plan(), setting.args(), self.bug(setting), setting.seed(), trace)
    }

    fn fork(&self, setting: &Setting<'_>, events: u64, then: &mut dyn FnMut(Checkpoint, Continuation<'_, Any>)) {
        (self.0.fork)(setting.plan(), setting.args(), self.bug(setting), setting.seed(), events, then);
    }
}
