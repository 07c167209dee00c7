//! The numbered versions of the ring, and the replicas of each key in one of them.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt;
use std::rc::Rc;

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::facts::VoterSet;

use super::config::Config;
use super::layout::Table;

/// Beyond this many members, placing every key costs less than a message between all pairs.
const MAX_ASKED: usize = 100;

/// A version of the ring. Each change takes two: one for its transfer, and one for its result.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct View {
    pub(super) epoch: u64,
    /// Sorted.
    pub(super) members: Vec<NodeId>,
    /// The members after the transfer that is in progress.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) next: Option<Vec<NodeId>>,
}

impl fmt::Display for View {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |nodes: &[NodeId]| Vec::from_iter(nodes.iter().map(NodeId::to_string)).join(" ");
        f.write_str(&names(&self.members))?;
        self.next.iter().try_for_each(|next| write!(f, " changing to {}", names(next)))
    }
}

/// The placement of keys in one view.
#[derive(Clone, Debug)]
pub(super) struct Ownership {
    pub(super) view: View,
    /// That of the members.
    pub(super) table: Rc<Table>,
    /// That of the next members, if there are any.
    next: Option<Rc<Table>>,
    count: usize,
    /// The distinct sets of replicas among this many keys.
    distinct: RefCell<(usize, Vec<BTreeSet<NodeId>>)>,
}

impl Ownership {
    pub(super) fn new(view: View, config: &Config) -> Ownership {
        let (table, next) = (config.layout.table(&view.members), view.next.as_ref().map(|it| config.layout.table(it)));
        Ownership { view, table, next, count: config.replicas, distinct: RefCell::default() }
    }

    pub(super) fn initial(config: &Config, nodes: usize) -> Ownership {
        let members = NodeId::all(config.members.unwrap_or(nodes)).collect();
        Ownership::new(View { epoch: 0, members, next: None }, config)
    }

    pub(super) fn is_changing(&self) -> bool {
        self.view.next.is_some()
    }

    /// Returns the N replicas of a key. During a transfer, its next N replicas follow them.
    pub(super) fn of(&self, key: Key) -> Rc<[NodeId]> {
        let replicas = self.table.replicas(key);
        let Some(next) = &self.next else { return replicas };
        replicas.iter().chain(next.replicas(key).iter()).copied().collect()
    }

    /// Returns whether the transfer copies a key from one node to another.
    pub(super) fn moves(&self, key: Key, from: NodeId, to: NodeId) -> bool {
        let replicas = self.of(key);
        let (old, new) = replicas.split_at(self.count);
        old.contains(&from) && !old.contains(&to) && new.contains(&to)
    }

    /// Returns the members that a node asks for the keys that the transfer gives to it.
    pub(super) fn sources(&self, node: NodeId) -> Vec<NodeId> {
        match &self.next {
            Some(next) if self.view.members.len() > MAX_ASKED => next.sources(&self.table, node),
            _ => self.view.members.clone(),
        }
    }

    /// Returns the distinct sets of replicas of the first keys.
    pub(super) fn voter_sets(&self, keys: usize, quorum: usize) -> Vec<VoterSet> {
        let mut distinct = self.distinct.borrow_mut();
        if distinct.0 != keys {
            let mut lists = BTreeSet::new();
            lists.extend((0..keys).map(|key| self.of(Key::at(key))));
            let sets = lists.iter().flat_map(|list| list.chunks(self.count)).map(|set| set.iter().copied().collect());
            *distinct = (keys, BTreeSet::from_iter(sets).into_iter().collect());
        }
        distinct.1.iter().map(|members| VoterSet { members: members.clone(), quorum }).collect()
    }
}
