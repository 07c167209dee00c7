//! Resolves the targets of faults that depend on the protocol, and enforces `max-down`.

use std::borrow::Cow;

use super::Core;
use super::machine::Machine;
use crate::faults::PlannedFault;
use crate::faults::target::{NodeView, Target};
use crate::id::{Endpoint, NodeId};
use crate::param::{Args, Shape, Value};

impl Core<'_> {
    /// Returns the parameters of a fault, with the names that the protocol gives its nodes replaced
    /// by those nodes.
    pub(super) fn settle_names<'f>(&self, fault: &'f PlannedFault) -> Cow<'f, Args> {
        let mut args = Cow::Borrowed(&fault.args);
        for param in fault.kind.params.iter().filter(|param| matches!(param.shape, Shape::Target | Shape::Nodes)) {
            let texts = match fault.args.get(param.name) {
                Some(Value::Text(text)) => std::slice::from_ref(text),
                Some(Value::Names(texts)) => texts,
                _ => continue,
            };
            let mut named = |word: &str| {
                let ends: Vec<Endpoint> = self.named(word).into_iter().map(Endpoint::Node).collect();
                // A word of every protocol, such as `leader`, keeps its meaning unless this
                // protocol names nodes by it. A name of the protocol that means no node now is an
                // empty list.
                (!ends.is_empty() || word.parse::<Target>().is_err()).then(|| Target::exactly(&ends))
            };
            let targets = texts.iter().filter_map(|text| Target::read(text, &mut named).ok()).collect();
            args.to_mut().set(param.name, Value::Target(Target::Each(targets)));
        }
        args
    }

    /// Returns the view of the cluster that planners get.
    pub(super) fn view(&self) -> Vec<NodeView> {
        let doubtful = NodeId::all(self.machines.len()).any(|node| self.is_doubtful(node));
        let members = doubtful.then(|| self.membership_views());
        let view = |(index, machine): (usize, &Machine)| NodeView {
            up: machine.up,
            paused: machine.is_paused(),
            // Nobody relies on the disk of a node that is no member.
            doubtful: self.is_doubtful(NodeId::at(index))
                && members.as_ref().is_none_or(|members| members.includes(NodeId::at(index))),
            observation: machine.observation,
        };
        self.machines.iter().enumerate().map(view).collect()
    }

    fn named(&self, name: &str) -> Vec<NodeId> {
        match self.kinds.iter().find(|kind| kind.name == name) {
            Some(kind) => kind.members.clone(),
            None => self.nodes().named(self, name),
        }
    }
}
