//! The causal slice of an event: what led to it, and what followed from it.

use std::collections::BTreeSet;

use petgraph::Direction;
use petgraph::graph::{DiGraph, NodeIndex};
use shaketable_sim::base::sorted::Set;

use super::{LaneAt, LaneKind, Place, Recording};
use crate::collect::CollectSorted;

/// Number of events that people read.
pub(super) const READABLE: usize = 40;

/// The events around a central one, by cause and effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Slice {
    /// The central event.
    pub of: Place,
    /// Maximum number of links from the central event, backwards and forwards.
    pub hops: u32,
    /// Whether to include what followed from the event, and not only what led to it.
    pub onwards: bool,
    /// Maximum number of events, including the central one, which is always there.
    pub most: usize,
}

impl Slice {
    /// Makes a slice of readable size around an event.
    pub fn around(of: Place) -> Slice {
        Slice { of, hops: u32::MAX, onwards: true, most: READABLE }
    }
}

impl Recording {
    /// The events of a slice, in order.
    ///
    /// An event is linked to:
    ///
    /// - its cause,
    /// - [the event that sent it](Recording::origins), if its cause only released it,
    /// - if a node handled it, the last event before it that changed the node's state, because the
    ///   node's behaviour depends on its state.
    ///
    /// If there are more than `most` events, the nearest ones stay: first those with the fewest
    /// links, of these the causes before the consequences, and of these the nearest in time.
    pub fn slice(&self, slice: &Slice) -> Vec<Place> {
        let graph = self.links();
        let start = NodeIndex::new(slice.of.0 as usize);
        let mut found = BTreeSet::new();
        found.insert(slice.of);
        let mut edges = [vec![start], if slice.onwards { vec![start] } else { Vec::new() }];
        let room = |found: &BTreeSet<Place>| found.len() < slice.most;
        for _ in 0..slice.hops {
            for (edge, direction) in edges.iter_mut().zip([Direction::Incoming, Direction::Outgoing]) {
                let next = edge.iter().flat_map(|event| graph.neighbors_directed(*event, direction)).collect_set();
                let mut next: Vec<NodeIndex> = next.iter().copied().collect();
                if direction == Direction::Incoming {
                    next.reverse();
                }
                next.retain(|event| room(&found) && found.insert(Place(event.index() as u32)));
                *edge = next;
            }
            if edges.iter().all(Vec::is_empty) || !room(&found) {
                break;
            }
        }
        found.into_iter().collect()
    }

    /// The links as a graph. Each event has its index as the id of its node.
    fn links(&self) -> DiGraph<(), ()> {
        let mut graph = DiGraph::with_capacity(self.events.len(), 2 * self.events.len());
        let mut changed: Vec<Option<Place>> = vec![None; self.lanes.len()];
        let origins = self.origins();
        for (place, event) in self.placed() {
            let here = graph.add_node(());
            let LaneAt(lane) = event.lane;
            let acts = self.lane(event.lane).kind == LaneKind::Node && !self.passes(event);
            let state = changed[lane as usize].filter(|_| acts);
            let origin = origins[place.0 as usize].map(|origin| origin.event);
            let before: Set<Place> = [event.cause, origin, state].into_iter().flatten().collect();
            for cause in before.iter() {
                graph.add_edge(NodeIndex::new(cause.0 as usize), here, ());
            }
            if acts && !self.changes_of(place).is_empty() {
                changed[lane as usize] = Some(place);
            }
        }
        graph
    }
}
