//! The numbered versions of the ring, and the replicas of each key in one of them.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt;
use std::rc::Rc;

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::facts::VoterSet;

use super::config::Config;
use super::key_map::KeyMap;
use super::placement::{Placement, Point};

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
    /// One for the members, and one for the next members if there are any.
    placements: Vec<Rc<dyn Placement>>,
    count: usize,
    seed: u64,
    replicas: RefCell<KeyMap<Rc<[NodeId]>>>,
    /// The same by segment of the ring, of which there are far fewer than keys.
    segments: RefCell<Vec<Option<Rc<[NodeId]>>>>,
    /// The distinct sets of replicas among this many keys.
    distinct: RefCell<(usize, Vec<BTreeSet<NodeId>>)>,
}

impl Ownership {
    pub(super) fn new(view: View, config: &Config) -> Ownership {
        let placements =
            [&view.members].into_iter().chain(&view.next).map(|nodes| config.layout.place(nodes)).collect();
        let (replicas, segments, distinct) = Default::default();
        Ownership {
            view,
            placements,
            count: config.replicas,
            seed: config.placement_seed,
            replicas,
            segments,
            distinct,
        }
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
        Rc::clone(self.replicas.borrow_mut().get_or_insert_with(key, || self.place(key)))
    }

    pub(super) fn point(&self, key: Key) -> Point {
        Point::of(self.seed << 32 | key.index() as u64)
    }

    fn place(&self, key: Key) -> Rc<[NodeId]> {
        let point = self.point(key);
        let place =
            || self.placements.iter().flat_map(|placement| placement.place(&[point], self.count)).flatten().collect();
        let Some(segment) = self.placements[0].segment(point).filter(|_| !self.is_changing()) else { return place() };
        let mut segments = self.segments.borrow_mut();
        if segments.len() <= segment {
            segments.resize(segment + 1, None);
        }
        Rc::clone(segments[segment].get_or_insert_with(place))
    }

    /// Returns whether the transfer copies a key from one node to another.
    pub(super) fn moves(&self, key: Key, from: NodeId, to: NodeId) -> bool {
        let replicas = self.of(key);
        let (old, new) = replicas.split_at(self.count);
        old.contains(&from) && !old.contains(&to) && new.contains(&to)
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
