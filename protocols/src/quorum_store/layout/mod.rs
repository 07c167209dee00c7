//! The placement of a scenario's keys, with the keys, targets and figures of `ring` and `dynamo`.

use std::cell::RefCell;
use std::fmt;
use std::rc::{Rc, Weak};

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Set;
use shaketable_sim::param::Args;
use shaketable_sim::plan::Plan;

use super::placement::{Member, Rack};

pub mod params;
mod shares;
mod table;
#[cfg(test)]
mod tests;

use params::Settings;
pub use table::Table;

/// The descriptions of the targets that [`Layout::named`] resolves.
pub const REPLICAS_TARGET: &str = "the replicas of key N; during a transfer of `ring`, the old and the new ones";
pub const RACK_TARGET: &str = "the nodes of rack N, counted from 1";

/// How keys are placed on the members of a cluster.
#[derive(Clone)]
pub struct Layout {
    settings: Rc<Settings>,
    /// The tables in use. Each is a pure function of its members, so the nodes of a run share it.
    tables: Rc<RefCell<Vec<Weak<Table>>>>,
}

impl Layout {
    /// Builds the layout from the values of [`params`] and of `replicas`.
    pub fn from_args(args: &Args) -> Layout {
        Layout { settings: Rc::new(Settings::from_args(args)), tables: Rc::default() }
    }

    /// Sets the keys over which the loads are bounded.
    pub fn for_plan(&self, plan: &Plan) -> Layout {
        self.with_keys(plan.clients.keys())
    }

    fn with_keys(&self, keys: usize) -> Layout {
        let settings = Settings { keys, ..Settings::clone(&self.settings) };
        Layout { settings: Rc::new(settings), tables: Rc::default() }
    }

    /// Returns the placement of keys on these nodes, which are in ascending order.
    pub fn table(&self, nodes: &[NodeId]) -> Rc<Table> {
        let mut tables = self.tables.borrow_mut();
        tables.retain(|table| table.strong_count() > 0);
        let known = tables.iter().filter_map(Weak::upgrade).find(|table| table.has_members(nodes));
        known.unwrap_or_else(|| {
            let table = Rc::new(Table::new(nodes.iter().map(|&node| self.member(node)).collect(), &self.settings));
            tables.push(Rc::downgrade(&table));
            table
        })
    }

    fn member(&self, node: NodeId) -> Member {
        let Settings { weights, racks, .. } = &*self.settings;
        Member { node, weight: weights[node.index() % weights.len()] as u32, rack: Rack((node.index() % racks) as u16) }
    }

    pub(super) fn count_racks<'a>(&self, nodes: impl IntoIterator<Item = &'a NodeId>) -> usize {
        Set::from_iter(nodes.into_iter().map(|node| self.member(*node).rack.0)).len()
    }

    /// Returns the nodes that the target `rack(N)` or `replicas(kN)` means among so many.
    pub fn named(&self, name: &str, nodes: usize, replicas: &dyn Fn(Key) -> Rc<[NodeId]>) -> Vec<NodeId> {
        let argument = |function: &str| name.strip_prefix(function)?.strip_suffix(')');
        if let Some(rack) = argument("rack(").and_then(|rack| rack.parse::<usize>().ok()) {
            return NodeId::all(nodes).filter(|node| usize::from(self.member(*node).rack.0) + 1 == rack).collect();
        }
        let replicas = argument("replicas(").and_then(|key| key.parse().ok()).map(replicas).unwrap_or_default();
        NodeId::all(nodes).filter(|node| replicas.contains(node)).collect()
    }
}

impl PartialEq for Layout {
    fn eq(&self, other: &Layout) -> bool {
        self.settings == other.settings
    }
}

impl fmt::Debug for Layout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.settings.fmt(f)
    }
}
