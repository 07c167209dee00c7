//! Invariants of the store: the guarantees of a store that can always be written.
//!
//! The names of writes are checked after every event, on the node that has just acted. The state of
//! a quiet cluster is checked after the heal. Differences between nodes count only if they remain
//! at rest for longer than their repair takes. Owners are those of the last ring.

use shaketable_protocols::shared::nested_map::NestedMap;
use shaketable_sim::base::id::{ClientId, Key, NodeId};
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::facts::view::Subject;
use shaketable_sim::node::{Excess, Invariants};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::History;

use super::gossip::Probe;
use super::membership::{Epoch, Ring};
use super::versions::{Actor, Dot, Object, Past, Versions};
use super::{Dynamo, Named};

mod acknowledged;
mod fates;
mod healed;
mod lineage;
mod properties;

use fates::Fates;
use healed::Cluster;
use lineage::Lineage;
pub use properties::{
    CONVERGENCE, DELETED, HANDOFF, HAPPENS_BEFORE, KEPT, LAST_WRITE, ONE_SIBLING, PROPERTIES, RINGS_ADVANCE,
    RINGS_AGREE, SEEN_ALIVE, UNIQUE_DOTS,
};

/// Checks the properties during a run.
#[derive(Clone, Debug)]
pub struct Contract {
    /// By node: how much of it was checked since it booted.
    seen: Vec<Seen>,
    /// By node: the ring that was last in force there, also before a restart.
    latest: Vec<Option<(Epoch, NodeEvent)>>,
    /// The members of every ring that was in force at any node.
    rings: Map<Epoch, (Vec<NodeId>, NodeEvent)>,
    /// By key and actor: the highest counter that any other node knows.
    known: Map<(Key, Actor), u64>,
    /// The versions of each acknowledged write. If a client repeats a write, two coordinators may
    /// acknowledge it.
    acknowledged: NestedMap<ClientId, u32, Set<(Key, Dot)>>,
    /// Which versions replace which.
    lineage: Lineage,
    /// The fate of every version.
    fates: Fates,
    /// By node, and by node that it considers dead: the first probe after it did so.
    dead_since: Map<(NodeId, NodeId), (Probe, NodeEvent)>,
    /// Every tombstone that was made, with the writes that its coordinator knew of, all of which it
    /// deletes.
    deletions: NestedMap<Key, Dot, Past>,
    /// Whether the last write has not won, which only clocks beyond their bound may explain.
    needs_clocks: bool,
    has_timestamps: bool,
    /// When the nodes were first compared after the heal.
    first_comparison: Option<Instant>,
    /// By key: the writes that are known to be gone because of collected tombstones, including the
    /// tombstones.
    collected: Map<Key, Past>,
    selection: Selection,
}

/// The numbers of a node's changes, names, acknowledgements, collected tombstones and hints handed
/// over that were checked, and the position of its probes.
#[derive(Clone, Copy, Default, Debug)]
struct Seen {
    /// The ring that the node booted with.
    recovered: Option<Epoch>,
    changes: usize,
    named: usize,
    acknowledged: usize,
    collected: usize,
    handed_over: usize,
    /// The node's next probe at that time. `None` if it was not checked since it booted.
    probe: Option<Probe>,
}

impl<S: Spec> Invariants<Dynamo<S>> for Contract {
    const PROPERTIES: &'static [Property] = PROPERTIES;
    const AFTER_HEAL: &'static [&'static str] = &[KEPT, CONVERGENCE, HANDOFF, LAST_WRITE, SEEN_ALIVE, RINGS_AGREE];

    fn evidence(property: &str) -> Option<&'static str> {
        match property {
            HANDOFF => Some("hints-kept"),
            RINGS_ADVANCE => Some("rings-changed"),
            UNIQUE_DOTS | HAPPENS_BEFORE | ONE_SIBLING | KEPT | CONVERGENCE | LAST_WRITE => Some("completed-writes"),
            _ => None,
        }
    }

    fn new(nodes: usize) -> Self {
        Contract {
            seen: vec![Seen::default(); nodes],
            latest: vec![None; nodes],
            rings: Map::new(),
            known: Map::new(),
            acknowledged: NestedMap::default(),
            lineage: Lineage::default(),
            fates: Fates::new(nodes),
            dead_since: Map::new(),
            deletions: NestedMap::default(),
            needs_clocks: false,
            has_timestamps: false,
            first_comparison: None,
            collected: Map::new(),
            selection: Selection::default(),
        }
    }

    fn after_event(&mut self, id: NodeId, node: &Dynamo<S>) -> Result<(), Box<InvariantViolation>> {
        let Some(replica) = node.replica() else {
            self.fates.restarted(id, None);
            return Ok(());
        };
        let seen = self.seen[id.index()];
        self.in_force(id, node.preferences.ring())?;
        if self.seen[id.index()].probe != Some(node.swim.next_probe()) {
            self.probed(id, node);
        }
        for named in &node.named[seen.named..] {
            self.named(named)?;
        }
        for (key, past) in &node.collected[seen.collected..] {
            self.collected.get_or_default(*key).join(past);
            self.fates.collects(id, *key);
        }
        for (key, acknowledged) in &node.handed_over[seen.handed_over..] {
            self.fates.hands_over(id, *key, acknowledged);
        }
        for &key in &replica.changes()[seen.changes..] {
            match replica.object(key) {
                Some(object) => self.changed(id, key, object)?,
                None => _ = self.fates.holds(id, key, Vec::new()),
            }
        }
        if seen.probe.is_none() {
            self.fates.restarted(id, Some(node.torn));
        }
        for &(key, op, dot) in &node.acknowledged[seen.acknowledged..] {
            self.acknowledged.get_or_insert_with((op.client, op.seq), Set::new).insert((key, dot));
            self.heard_of(key, dot);
        }
        self.seen[id.index()] = Seen {
            recovered: self.seen[id.index()].recovered,
            changes: replica.changes().len(),
            named: node.named.len(),
            acknowledged: node.acknowledged.len(),
            collected: node.collected.len(),
            handed_over: node.handed_over.len(),
            probe: Some(node.swim.next_probe()),
        };
        Ok(())
    }

    fn after_heal(
        &mut self,
        nodes: &[Option<&Dynamo<S>>],
        history: &History<S>,
    ) -> Result<(), Box<InvariantViolation>> {
        let Some(node) = nodes.iter().flatten().next() else { return Ok(()) };
        let cluster = Cluster { nodes, config: node.config.clone() };
        self.selection
            .filter(self.versioned(history).and_then(|()| self.kept(&cluster)))
            .map_err(InvariantViolation::irreparable)?;
        if let Versions::LastWriterWins { clock_bound } = node.config.versions {
            let result = self.selection.filter(self.last_write_wins(history, clock_bound));
            self.needs_clocks = result.is_err();
            result.map_err(InvariantViolation::irreparable)?;
        }
        self.repaired(&cluster, node, history).map_err(|breach| breach.unless_repaired_within(cluster.repair_time()))
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn configured(self, config: &super::Config) -> Self {
        Contract { has_timestamps: matches!(config.versions, Versions::LastWriterWins { .. }), ..self }
    }

    fn unchecked(&self, property: &str) -> Option<&'static str> {
        match property {
            LAST_WRITE if !self.has_timestamps => Some("the versions are not timestamps"),
            DELETED if self.deletions.is_empty() => Some("no key was deleted"),
            _ => None,
        }
    }

    fn at(&mut self, now: Now) {
        self.fates.now = now;
    }

    /// The properties themselves account for lost disks, and only one relies on clocks.
    fn tolerates(&self, excess: Excess) -> bool {
        matches!(excess, Excess::LostDisk(_)) || (matches!(excess, Excess::Clock(_)) && !self.needs_clocks)
    }

    fn after_crash(&mut self, id: NodeId) {
        self.seen[id.index()] = Seen::default();
        self.fates.crashed(id);
        self.dead_since.retain(|&(observer, _), _| observer != id);
    }
}

impl Contract {
    /// Checks the ring that is in force at a node.
    fn in_force(&mut self, id: NodeId, ring: &Ring) -> Result<(), Box<InvariantViolation>> {
        let recovered = *self.seen[id.index()].recovered.get_or_insert(ring.epoch);
        if self.latest[id.index()].is_some_and(|(latest, _)| latest == ring.epoch) {
            return Ok(());
        }
        let Epoch { number, by } = ring.epoch;
        if let Some((latest, adopted)) = self.latest[id.index()].filter(|(latest, _)| *latest > ring.epoch) {
            let story = format!(
                "{id} reverts to ring {number} of {by}; expected ring {} of {} or a later one",
                latest.number, latest.by
            );
            return self
                .selection
                .report(InvariantViolation::new(RINGS_ADVANCE, story).against(adopted, "adopted the later ring"));
        }
        // After a process crash, the journal may end in a ring that is not durable yet.
        if recovered == ring.epoch && self.latest[id.index()].is_some() {
            return Ok(());
        }
        let here = NodeEvent::of(id, self.fates.now);
        self.latest[id.index()] = Some((ring.epoch, here));
        let (members, first) = self.rings.get_or_insert_with(ring.epoch, || (ring.members.clone(), here));
        if *members != ring.members {
            let story = format!(
                "ring {number} of {by} has members {:?} on {id}, but {members:?} on another node",
                ring.members
            );
            let violation = InvariantViolation::new(RINGS_ADVANCE, story);
            return self.selection.report(violation.against(*first, "adopted the other ring with that epoch"));
        }
        Ok(())
    }

    /// Updates the nodes that a node considers dead, after it has sent another probe.
    fn probed<S: Spec>(&mut self, id: NodeId, node: &Dynamo<S>) {
        for other in NodeId::all(self.latest.len()) {
            if node.swim.is_healthy(other) {
                self.dead_since.remove(&(id, other));
            } else {
                let here = NodeEvent::of(id, self.fates.now);
                self.dead_since.get_or_insert_with((id, other), || (node.swim.next_probe(), here));
            }
        }
    }

    /// Returns a tombstone whose coordinator knew of this version when it was made.
    fn tombstone(&self, key: Key, dot: Dot) -> Option<Dot> {
        let of_key = self.deletions.iter().filter(|((other, _), past)| *other == key && past.knows(dot));
        of_key.map(|((_, tombstone), _)| tombstone).find(|tombstone| *tombstone != dot)
    }

    /// Returns whether a write was collected with its tombstone, or is that tombstone.
    fn is_collected(&self, key: Key, dot: Dot) -> bool {
        self.collected.get(&key).is_some_and(|past| past.knows(dot))
    }

    /// Checks the name of a version that a coordinator has made.
    fn named(&mut self, named: &Named) -> Result<(), Box<InvariantViolation>> {
        let Named { key, op, dot, read, deletes } = named;
        let known = self.known.get(&(*key, dot.actor)).copied().unwrap_or(0);
        // Looked up first, because a reused dot replaces the record.
        let earlier =
            if dot.counter <= known { self.fates.creation(*key, Dot { counter: known, ..*dot }) } else { None };
        self.fates.made(*key, *dot, *op);
        self.lineage.made(*key, *dot, read);
        match deletes {
            Some(past) => _ = self.deletions.insert((*key, *dot), past.clone()),
            None => _ = self.deletions.remove(&(*key, *dot)),
        }
        if dot.counter <= known {
            let story = format!(
                "write {op} of {key} gets dot {dot}; expected a counter above {known}, which other nodes have already seen from that coordinator"
            );
            let violation = InvariantViolation::new(UNIQUE_DOTS, story).subject(Subject::Key(key.to_string()));
            self.selection.report(violation.against_any(earlier, "used that counter for another write"))?;
        }
        if let Some(read) = read.iter().find(|read| *read >= dot) {
            let story = format!(
                "write {op} of {key} gets dot {dot}; expected a dot later than {read}, which its coordinator had read"
            );
            let (violation, created) = (
                InvariantViolation::new(HAPPENS_BEFORE, story).subject(Subject::Key(key.to_string())),
                self.fates.creation(*key, *read),
            );
            self.selection.report(violation.against_any(created, "created the version that was read"))?;
        }
        Ok(())
    }

    /// Checks a key of which a node now knows something else than before.
    fn changed<V: Clone + PartialEq + Default>(
        &mut self,
        id: NodeId,
        key: Key,
        object: &Object<V>,
    ) -> Result<(), Box<InvariantViolation>> {
        if let Some(back) =
            object.versions().iter().find(|version| !version.is_tombstone() && self.is_collected(key, version.dot))
        {
            let tombstone = self.tombstone(key, back.dot);
            let by = tombstone.map_or("a tombstone".to_owned(), |dot| self.fates.named(key, dot));
            let story = format!(
                "deleted value resurrected: {id} has version {} of {key}, which {by} had deleted; the tombstone was garbage-collected by {}",
                self.fates.named(key, back.dot),
                self.fates.collectors(key)
            );
            let violation = InvariantViolation::new(DELETED, story)
                .subject(Subject::Key(key.to_string()))
                .against_any(tombstone.and_then(|dot| self.fates.creation(key, dot)), "created the tombstone")
                .against_any(self.fates.last_collection(key), "garbage-collected the tombstone");
            self.selection.report(self.fates.about(violation, key, [back.dot].into_iter().chain(tombstone)))?;
        }
        let fresh = self.fates.holds(id, key, object.versions().iter().map(|version| version.dot).collect());
        for version in object.versions().iter().filter(|version| fresh.contains(&version.dot)) {
            // Its coordinator may have crashed before the monitor could see it name the version.
            if self.lineage.made(key, version.dot, &version.overwrites) && !version.is_tombstone() {
                self.deletions.remove(&(key, version.dot));
            }
        }
        for (index, dot) in object.versions().iter().map(|version| version.dot).enumerate() {
            if dot.actor.node != id {
                self.heard_of(key, dot);
            }
            if let Some(sibling) = object.versions()[..index].iter().find(|earlier| earlier.dot.actor == dot.actor) {
                let dots: Vec<String> = object.versions().iter().map(|version| version.dot.to_string()).collect();
                let story =
                    format!("{id} has siblings {} of {key}; expected at most one sibling per actor", dots.join(" "));
                let created = self.fates.creation(key, sibling.dot.min(dot));
                let violation = InvariantViolation::new(ONE_SIBLING, story).subject(Subject::Key(key.to_string()));
                self.selection.report(violation.against_any(created, "created the older sibling"))?;
                let others = object.versions()[index..].iter().filter(|version| version.dot.actor.node != id);
                others.for_each(|version| self.heard_of(key, version.dot));
                break;
            }
        }
        Ok(())
    }

    fn heard_of(&mut self, key: Key, dot: Dot) {
        let known = self.known.get_or_default((key, dot.actor));
        *known = dot.counter.max(*known);
    }
}

#[cfg(test)]
#[path = "invariants_tests.rs"]
mod tests;
