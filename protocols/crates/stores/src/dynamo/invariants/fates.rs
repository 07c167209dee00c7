//! The fate of every version at every node that ever had it in force. With it, the report of a lost
//! version can say where it went.

use std::collections::BTreeSet;
use std::mem;

use shaketable_protocols::shared::nested_map::NestedMap;
use shaketable_sim::base::id::{Key, NodeId, OpId};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now};

use super::super::versions::{Dot, Past};

/// The fate of a version at a node that has had it in force.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Fate {
    /// The node has it.
    Kept,
    /// The node had it when it crashed at this time, and has not started again.
    Crashed(Instant),
    /// The node had it when it crashed at this time, and then its disk was lost.
    DiskLost(Instant),
    /// The node had it when it crashed at this time, and not after the restart.
    Forgotten {
        at: Instant,
        /// Whether the end of the journal was damaged. It may have been this version, durable or
        /// not.
        torn: bool,
    },
    /// The node dropped it at this time, when all owners for which it kept it had it.
    HandedOver(Instant),
    /// The node dropped it at this time, and had these versions in its place.
    Dropped(Instant, Vec<Dot>),
}

/// The versions of all nodes, and their fates.
#[derive(Clone, Debug)]
pub(super) struct Fates {
    /// Each fate comes with the event at which the node stored, dropped or handed over the version.
    holders: NestedMap<Key, Dot, Map<NodeId, (Fate, Now)>>,
    /// By node: the versions that it has in force.
    in_force: Vec<Map<Key, Vec<Dot>>>,
    /// By node: the versions that it had in force when it crashed, until it has started again.
    before_crash: Vec<Map<Key, Vec<Dot>>>,
    /// The write that made each version, and the event at its coordinator.
    writes: NestedMap<Key, Dot, (OpId, Now)>,
    /// By key: the nodes that have collected a tombstone, with the times.
    collected: Map<Key, Vec<NodeEvent>>,
    /// The tombstones that were collected.
    tombstones: BTreeSet<(Key, Dot)>,
    pub(super) now: Now,
}

impl Fates {
    pub(super) fn new(nodes: usize) -> Fates {
        Fates {
            holders: NestedMap::default(),
            in_force: vec![Map::new(); nodes],
            before_crash: vec![Map::new(); nodes],
            writes: NestedMap::default(),
            collected: Map::new(),
            tombstones: BTreeSet::new(),
            now: Now::default(),
        }
    }

    /// Notes the write that has made a version.
    pub(super) fn made(&mut self, key: Key, dot: Dot, by: OpId) {
        self.writes.insert((key, dot), (by, self.now));
    }

    /// Returns whether a write has made a version.
    pub(super) fn has_version(&self, write: OpId) -> bool {
        self.writes.iter().any(|(_, (by, _))| *by == write)
    }

    /// Notes that a node now has exactly these versions of a key in force. Returns those that it
    /// did not have before.
    pub(super) fn holds(&mut self, node: NodeId, key: Key, dots: Vec<Dot>) -> Vec<Dot> {
        let before = mem::take(self.in_force[node.index()].get_or_default(key));
        let fresh: Vec<Dot> = dots.iter().filter(|dot| !before.contains(dot)).copied().collect();
        for &dot in before.iter().filter(|dot| !dots.contains(dot)) {
            self.settle(node, key, dot, Fate::Dropped(self.now.at, fresh.clone()));
        }
        for &dot in &fresh {
            self.settle(node, key, dot, Fate::Kept);
        }
        self.in_force[node.index()].insert(key, dots);
        fresh
    }

    /// Notes that a node has handed a key over to its owners. They have acknowledged these writes.
    pub(super) fn hands_over(&mut self, node: NodeId, key: Key, acknowledged: &Past) {
        let Some(dots) = self.in_force[node.index()].get_mut(&key) else { return };
        let handed: Vec<Dot> = dots.iter().filter(|dot| acknowledged.knows(**dot)).copied().collect();
        dots.retain(|dot| !acknowledged.knows(*dot));
        handed.into_iter().for_each(|dot| self.settle(node, key, dot, Fate::HandedOver(self.now.at)));
    }

    /// Notes that a node has crashed. After its restart, [`Fates::holds`] says which versions it
    /// still has.
    pub(super) fn crashed(&mut self, node: NodeId) {
        let lost = mem::take(&mut self.in_force[node.index()]);
        for (&key, dots) in lost.iter() {
            for &dot in dots {
                if let Some((fate, _)) = self.holders.get_mut(&(key, dot)).and_then(|holders| holders.get_mut(&node)) {
                    *fate = Fate::Crashed(self.now.at);
                }
            }
        }
        // If it crashes again before it was seen to have started, what it had before still counts.
        if !lost.is_empty() {
            self.before_crash[node.index()] = lost;
        }
    }

    /// Notes that a node has started again, after [`Fates::holds`]. `torn` tells whether the end of
    /// its journal was damaged; it is `None` if the disk was lost.
    pub(super) fn restarted(&mut self, node: NodeId, torn: Option<bool>) {
        if self.before_crash[node.index()].is_empty() {
            return;
        }
        for (key, dots) in mem::take(&mut self.before_crash[node.index()]) {
            let recovered = self.in_force[node.index()].get(&key);
            for dot in dots.into_iter().filter(|dot| recovered.is_none_or(|recovered| !recovered.contains(dot))) {
                let fate = self.holders.get_mut(&(key, dot)).and_then(|holders| holders.get_mut(&node));
                if let Some((fate, _)) = fate
                    && let Fate::Crashed(at) = *fate
                {
                    *fate = torn.map_or(Fate::DiskLost(at), |torn| Fate::Forgotten { at, torn });
                }
            }
        }
    }

    /// Notes that a node has collected the tombstones of a key.
    pub(super) fn collects(&mut self, node: NodeId, key: Key) {
        self.collected.get_or_default(key).push(NodeEvent::of(node, self.now));
        let dots = self.in_force[node.index()].get(&key).into_iter().flatten();
        self.tombstones.extend(dots.map(|&dot| (key, dot)));
    }

    /// Returns all tombstones that were collected.
    pub(super) fn tombstones(&self) -> impl Iterator<Item = (Key, Dot)> {
        self.tombstones.iter().copied()
    }

    /// Returns the versions that a node has in force.
    pub(super) fn kept_by(&self, node: NodeId) -> impl Iterator<Item = (Key, Dot)> {
        let all = self.in_force[node.index()].iter().flat_map(|(&key, dots)| dots.iter().map(move |&dot| (key, dot)));
        all.filter(move |version| {
            let fate = self.holders.get(version).and_then(|holders| holders.get(&node));
            matches!(fate, Some((Fate::Kept, _)))
        })
    }

    /// Adds the writes that made these versions to a breach.
    pub(super) fn about(
        &self,
        breach: Box<InvariantViolation>,
        key: Key,
        dots: impl IntoIterator<Item = Dot>,
    ) -> Box<InvariantViolation> {
        let writes = dots.into_iter().filter_map(|dot| self.writes.get(&(key, dot)));
        writes.fold(breach, |breach, &(op, _)| breach.about(op))
    }

    /// Returns the event at which a version was made.
    pub(super) fn creation(&self, key: Key, dot: Dot) -> Option<NodeEvent> {
        self.writes.get(&(key, dot)).map(|&(_, now)| NodeEvent::of(dot.actor.node, now))
    }

    /// Returns the event at which a node stored a version that it still has.
    pub(super) fn storing(&self, node: NodeId, key: Key, dot: Dot) -> Option<NodeEvent> {
        self.holders.get(&(key, dot))?.get(&node).map(|&(_, now)| NodeEvent::of(node, now))
    }

    /// Returns the last event at which a node collected a tombstone of a key.
    pub(super) fn last_collection(&self, key: Key) -> Option<NodeEvent> {
        self.collected.get(&key)?.last().copied()
    }

    /// Adds to a violation the last thing that each node did with a version.
    pub(super) fn against_holders(
        &self,
        violation: Box<InvariantViolation>,
        key: Key,
        dot: Dot,
    ) -> Box<InvariantViolation> {
        let holders = self.holders.get(&(key, dot)).into_iter().flat_map(Map::iter);
        holders.fold(violation, |violation, (&node, (fate, now))| {
            let what = match fate {
                Fate::Dropped(..) => "dropped the lost version",
                Fate::HandedOver(_) => "handed off the lost version",
                _ => "stored the lost version",
            };
            violation.against(NodeEvent::of(node, *now), what)
        })
    }

    /// Describes which nodes have collected tombstones of a key, and when.
    pub(super) fn collectors(&self, key: Key) -> String {
        let told = |NodeEvent { node, at, .. }: &NodeEvent| format!("{node} at {at}");
        let told: Vec<String> = self.collected.get(&key).into_iter().flatten().map(told).collect();
        told.join(", ")
    }

    fn settle(&mut self, node: NodeId, key: Key, dot: Dot, fate: Fate) {
        self.holders.get_or_insert_with((key, dot), Map::new).insert(node, (fate, self.now));
    }

    /// Returns the nodes that had one of these versions when their disk was lost, or when they went
    /// away for good. `up` returns whether a node is up and can be trusted.
    pub(super) fn lost_with(&self, key: Key, dots: &Set<Dot>, up: impl Fn(NodeId) -> bool) -> BTreeSet<NodeId> {
        let taken = |(node, fate): &(NodeId, &Fate)| match fate {
            Fate::DiskLost(_) => true,
            Fate::Kept | Fate::Crashed(_) | Fate::Forgotten { torn: true, .. } => !up(*node),
            Fate::Forgotten { torn: false, .. } | Fate::HandedOver(_) | Fate::Dropped(..) => false,
        };
        self.fates(key, dots).filter(taken).map(|(node, _)| node).collect()
    }

    /// Returns whether a node that can be trusted has dropped one of these versions without having
    /// another of them in its place, or having handed it over.
    pub(super) fn dropped(&self, key: Key, dots: &Set<Dot>, up: impl Fn(NodeId) -> bool) -> bool {
        self.fates(key, dots).any(|(node, fate)| match fate {
            Fate::Dropped(_, others) => up(node) && !others.iter().any(|other| dots.contains(other)),
            _ => false,
        })
    }

    /// Returns whether any node has ever had a version in force.
    pub(super) fn was_held(&self, key: Key, dot: Dot) -> bool {
        self.holders.get(&(key, dot)).is_some()
    }

    /// Returns the fates of these versions at all nodes that have had them.
    fn fates(&self, key: Key, dots: &Set<Dot>) -> impl Iterator<Item = (NodeId, &Fate)> {
        let holders = dots.iter().filter_map(move |&dot| self.holders.get(&(key, dot)));
        holders.flat_map(|holders| holders.iter().map(|(&node, (fate, _))| (node, fate)))
    }

    /// Describes the fate of a version, node by node. `up` returns whether a node is up and can be
    /// trusted.
    pub(super) fn told(&self, key: Key, dot: Dot, up: impl Fn(NodeId) -> bool) -> String {
        let told = |(node, (fate, _)): (&NodeId, &(Fate, Now))| match fate {
            Fate::Kept if up(*node) => format!("{node} stored it"),
            Fate::Kept => format!("{node} stored it but is down or untrusted"),
            Fate::Crashed(at) if !up(*node) => {
                format!("{node} stored it until it crashed at {at} and is down or untrusted")
            }
            Fate::DiskLost(at) => format!("{node} stored it until it crashed at {at} and lost its disk"),
            Fate::Crashed(at) | Fate::Forgotten { at, .. } => format!("{node} stored it until it crashed at {at}"),
            Fate::HandedOver(at) => format!("{node} handed it off at {at}"),
            Fate::Dropped(at, others) => {
                let others: Vec<String> = others.iter().map(|other| self.named(key, *other)).collect();
                let place =
                    if others.is_empty() { String::new() } else { format!(" in favor of {}", others.join(" and ")) };
                format!("{node} dropped it at {at}{place}")
            }
        };
        let told: Vec<String> = self.holders.get(&(key, dot)).into_iter().flat_map(Map::iter).map(told).collect();
        if told.is_empty() { "no node ever stored it".to_owned() } else { told.join(", ") }
    }

    /// Describes a version, with the write that made it.
    pub(super) fn named(&self, key: Key, dot: Dot) -> String {
        match self.writes.get(&(key, dot)) {
            Some((op, _)) => format!("{dot} ({op})"),
            None => dot.to_string(),
        }
    }

    /// Returns when the last node lost the last of these versions. Returns `None` if a node may
    /// still have one, for example on a disk that cannot be read, or if none ever had any.
    pub(super) fn lost(&self, key: Key, dots: &Set<Dot>, up: impl Fn(NodeId) -> bool) -> Option<Instant> {
        let times = self.fates(key, dots).map(|(node, fate)| match fate {
            Fate::Kept => None,
            Fate::Crashed(_) | Fate::Forgotten { torn: true, .. } if !up(node) => None,
            Fate::Crashed(at) | Fate::Forgotten { at, .. } | Fate::DiskLost(at) => Some(*at),
            Fate::HandedOver(at) | Fate::Dropped(at, _) => Some(*at),
        });
        times.collect::<Option<Vec<Instant>>>()?.into_iter().max()
    }

    /// Returns the writes whose versions replaced this one.
    pub(super) fn replaced_by(&self, key: Key, dot: Dot) -> Vec<OpId> {
        let fates = self.holders.get(&(key, dot)).into_iter().flat_map(Map::values);
        let others = fates.flat_map(|(fate, _)| match fate {
            Fate::Dropped(_, others) => &others[..],
            _ => &[],
        });
        let mut writes: Vec<OpId> =
            others.filter_map(|other| self.writes.get(&(key, *other))).map(|&(op, _)| op).collect();
        writes.compact_sort();
        writes.dedup();
        writes
    }
}
