//! What the users of a membership service rely on.

use std::collections::BTreeMap;

use shaketable::history::History;
use shaketable::{InvariantViolation, Invariants, NodeId, Property, Selection, Tasks};

use crate::config;
use crate::node::Member;
use crate::packet::Id;
use crate::service::Membership;

/// What a node shows to invariants.
#[derive(Default)]
pub(crate) struct View {
    /// The other members, as it lists them.
    pub(crate) members: BTreeMap<NodeId, Id>,
    /// A member that it has told to be down.
    pub(crate) denied: Option<NodeId>,
    /// The second of its clock in which it last sent a message, and how many it sent then.
    pub(crate) sent: (u64, u64),
    /// How often it was told to be down, and came back, since it has booted.
    pub(crate) renewals: u64,
}

/// The invariants.
#[derive(Clone)]
pub(crate) struct Promises {
    /// How many messages a node may send within a second.
    limit: u64,
    selection: Selection,
}

impl Invariants<Tasks<Member>> for Promises {
    const PROPERTIES: &'static [Property] = &[
        Property { name: "members", doc: "after the heal, every node lists every other one that is up" },
        Property { name: "no-false-alarm", doc: "no node tells another one to be down while it lists it as a member" },
        Property { name: "no-flood", doc: "no node sends more than all probes and all gossip can cause" },
    ];
    const AFTER_HEAL: &'static [&'static str] = &["members"];

    /// A probe is a ping and its answer. If that is missing, it is four messages by way of each
    /// helper, too.
    fn new(nodes: usize) -> Self {
        let config = config(nodes);
        let gossip = config.periodic_gossip.expect("it is recommended for local networks");
        let probe = 2 + 4 * config.num_indirect_probes.get();
        let each = probe as f64 / config.probe_period.as_secs_f64()
            + gossip.num_members.get() as f64 / gossip.frequency.as_secs_f64();
        Promises { limit: (nodes as f64 * each) as u64, selection: Selection::default() }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn after_event(&mut self, id: NodeId, node: &Tasks<Member>) -> Result<(), Box<InvariantViolation>> {
        let view = node.state();
        if let Some(denied) = view.denied {
            let story = format!("{id} has told {denied} to be down, and lists it as a member");
            self.selection.report(InvariantViolation::new("no-false-alarm", story))?;
        }
        let (second, sent) = view.sent;
        if sent > self.limit {
            let story = format!("{id} has sent {sent} messages in second {second} of its clock");
            return Err(InvariantViolation::new("no-flood", story));
        }
        Ok(())
    }

    fn after_heal(
        &mut self,
        nodes: &[Option<&Tasks<Member>>],
        _: &History<Membership>,
    ) -> Result<(), Box<InvariantViolation>> {
        let up = || NodeId::all(nodes.len()).filter_map(|id| Some((id, nodes[id.index()]?)));
        for (id, node) in up() {
            let members = &node.state().members;
            if let Some((missing, _)) = up().find(|(other, _)| *other != id && !members.contains_key(other)) {
                return Err(InvariantViolation::new("members", format!("{missing} is up, and {id} does not list it")));
            }
        }
        Ok(())
    }
}
