//! Invariants of the store that its clients cannot check. They are checked after every event on the
//! node that has just acted, and after the heal on all nodes.
//!
//! A write counts as settled when some coordinator has heard from a write quorum that the version
//! is kept. Replicas report that only when it is durable, so no crash can undo it.
//!
//! Lost disks excuse no lost write. After the heal, a quorum of every key's replicas is up and can
//! be trusted, or else the run proves nothing.

use crate::shared::nested_map::NestedMap;
use std::collections::BTreeSet;

use shaketable_sim::base::id::{ClientId, Key, NodeId, OpId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::facts::view::Subject;
use shaketable_sim::node::Invariants;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{History, Outcome};

use super::Store;
use super::key_map::KeyMap;
use super::ownership::View;
use super::types::Tag;

/// Every write is settled under one tag.
pub const ONE_TAG: &str = "one-tag-a-write";
/// Every tag belongs to one write.
pub const UNIQUE_TAGS: &str = "unique-tags";
/// A key is kept by its replicas.
pub const PLACEMENT: &str = "placement";
/// Acknowledged writes are kept.
pub const KEPT: &str = "acknowledged-writes-kept";
/// All replicas have the acknowledged writes.
pub const CONVERGENCE: &str = "convergence";

/// All properties of the store.
pub static PROPERTIES: &[Property] = &[
    Property { name: ONE_TAG, doc: "a write commits under a single tag, however often it is retried (Paxos §2.2)" },
    Property { name: UNIQUE_TAGS, doc: "no two writes of a key have the same tag (multi-writer ABD)" },
    Property {
        name: PLACEMENT,
        doc: "a key is stored on exactly N distinct nodes, and all nodes agree on which in each version of the ring (Dynamo §4.2, §4.3)",
    },
    Property {
        name: KEPT,
        doc: "after the heal, every read quorum includes a replica that holds each acknowledged write under the tag with which it committed (Dynamo §4.5)",
    },
    Property {
        name: CONVERGENCE,
        doc: "after the heal, every replica of a key has each write that reached a write quorum several anti-entropy rounds ago, or a newer write (Dynamo §4.7)",
    },
];

/// What the earlier coordinator did, in the report of a missing write.
const COMMITTED: &str = "committed the write on a write quorum";

/// Checks the properties during a run.
#[derive(Clone, Debug)]
pub struct Register {
    /// By node: how many of its changes were checked, and how many settled writes since it booted.
    seen: Vec<(usize, usize)>,
    /// By key: its replicas in the first ring, and the first sight of a node that kept it.
    replicas: KeyMap<(Vec<NodeId>, NodeEvent)>,
    /// By epoch: the later rings, and the first sight of each.
    views: Map<u64, (View, NodeEvent)>,
    /// The write of each tag, and the first sight of a node that kept it.
    tags: KeyMap<Map<Tag, (OpId, NodeEvent)>>,
    /// The tag under which each write was settled first, and the sight of the node that settled it.
    settled: NestedMap<ClientId, u32, (Key, Tag, NodeEvent)>,
    /// The further tags under which writes were settled, if [`ONE_TAG`] is disabled.
    retagged: Vec<(OpId, Tag)>,
    /// Whether the last check after the heal found no node with the latest ring.
    lacks_latest_ring: bool,
    now: Now,
    selection: Selection,
}

impl<S: Spec> Invariants<Store<S>> for Register {
    const PROPERTIES: &'static [Property] = PROPERTIES;
    const AFTER_HEAL: &'static [&'static str] = &[KEPT, CONVERGENCE];

    fn evidence(property: &str) -> Option<&'static str> {
        (property != PLACEMENT).then_some("completed-writes")
    }

    fn new(nodes: usize) -> Self {
        Register {
            seen: vec![(0, 0); nodes],
            replicas: KeyMap::default(),
            views: Map::new(),
            tags: KeyMap::default(),
            settled: NestedMap::default(),
            retagged: Vec::new(),
            lacks_latest_ring: false,
            now: Now::default(),
            selection: Selection::default(),
        }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn unchecked(&self, property: &str) -> Option<&'static str> {
        let is_after_heal = [KEPT, CONVERGENCE].contains(&property);
        (is_after_heal && self.lacks_latest_ring).then_some("no recovered node has the latest ring")
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, id: NodeId, node: &Store<S>) -> Result<(), Box<InvariantViolation>> {
        let is_first_ring = node.ring.view.epoch == 0;
        if !is_first_ring {
            self.same_view(id, &node.ring.view)?;
        }
        let (changes, settled) = self.seen[id.index()];
        // After a restart, the changes are a prefix of those that were checked, perhaps followed by
        // those of an event that the crash interrupted.
        for &(key, op) in node.replica.iter().flat_map(|replica| replica.changes().iter().skip(changes)) {
            if is_first_ring {
                self.placed(id, key, &node.ring.of(key), node.config.replicas)?;
            }
            let accepted = node.replica.as_ref().and_then(|replica| replica.accepted(key, op));
            if let Some(proposal) = accepted {
                self.unique(id, key, proposal.version.tag, op)?;
            }
        }
        for &(key, op, tag) in &node.settled[settled..] {
            self.settle(id, key, op, tag)?;
        }
        let changes = node.replica.as_ref().map_or(0, |replica| replica.changes().len());
        self.seen[id.index()] = (changes, node.settled.len());
        Ok(())
    }

    fn after_heal(&mut self, nodes: &[Option<&Store<S>>], history: &History<S>) -> Result<(), Box<InvariantViolation>> {
        // Without the latest ring, nobody knows which nodes should have a key.
        let epoch = self.views.last_key_value().map_or(0, |(epoch, _)| *epoch);
        let latest = nodes.iter().flatten().find(|node| node.ring.view.epoch == epoch);
        self.lacks_latest_ring = latest.is_none();
        let Some(latest) = latest else { return Ok(()) };
        let acknowledged = |outcome: &Outcome<S::Ret>| matches!(outcome, Outcome::Ok { .. });
        let read_quorum = nodes.iter().flatten().map(|node| node.config.read_quorum).next();
        let mut replicas = Map::new();
        for write in history.iter().filter(|write| acknowledged(&write.outcome) && !S::is_read(&write.op)) {
            let key = S::key(&write.op);
            let settled = self.settled.get(&(write.id.client, write.id.seq));
            let tag = settled.map(|&(_, tag, _)| tag);
            let lacks = |&node: &NodeId| {
                let replica = nodes[node.index()].and_then(Store::replica);
                let kept = replica.map(|replica| replica.accepted(key, write.id).map(|kept| kept.version.tag));
                kept.is_some_and(|kept| {
                    kept != tag && kept.is_none_or(|kept| !self.retagged.contains(&(write.id, kept)))
                })
            };
            let replicas = replicas.get_or_insert_with(key, || latest.replicas(key));
            // Once this many replicas have the write, the others are no read quorum.
            let enough = (replicas.len() + 1).saturating_sub(read_quorum.unwrap_or(0));
            if tag.is_some() && replicas.iter().take(enough).all(|node| !lacks(node)) {
                continue;
            }
            let lacking: Vec<NodeId> = replicas.iter().copied().filter(lacks).collect();
            self.kept(write.id, tag, &lacking, read_quorum).or_else(|breach| {
                let breach = breach.about(write.id).against_any(settled.map(|&(.., by)| by), COMMITTED);
                self.selection.report(breach.irreparable())
            })?;
        }
        let time = latest.config.repair_time(nodes.len());
        self.converged(latest, nodes, history).map_err(|breach| breach.unless_repaired_within(time))
    }

    fn after_crash(&mut self, id: NodeId) {
        self.seen[id.index()].1 = 0;
    }
}

impl Register {
    /// Checks that all nodes have the same members in an epoch.
    fn same_view(&mut self, id: NodeId, view: &View) -> Result<(), Box<InvariantViolation>> {
        let (known, by) = self.views.get_or_insert_with(view.epoch, || (view.clone(), NodeEvent::of(id, self.now)));
        if known == view {
            return Ok(());
        }
        let story = format!("ring {} of {id} is {view}, but that of {} is {known}", view.epoch, by.node);
        self.selection.report(InvariantViolation::new(PLACEMENT, story).against(*by, "entered the other ring"))
    }

    /// Checks that every replica has the writes that a write quorum has had.
    fn converged<S: Spec>(
        &self,
        latest: &Store<S>,
        nodes: &[Option<&Store<S>>],
        history: &History<S>,
    ) -> Result<(), Box<InvariantViolation>> {
        let check = |key, tag| {
            latest.replicas(key).into_iter().try_for_each(|id| {
                let replica = nodes[id.index()].and_then(Store::replica);
                let newest = replica.map(|replica| replica.newest(key).map(|newest| newest.version.tag));
                Register::caught_up(id, key, newest, tag)
            })
        };
        let mut highest = Map::new();
        for (_, &(key, tag, _)) in self.settled.iter() {
            let known = highest.get_or_insert_with(key, || tag);
            *known = tag.max(*known);
        }
        if highest.iter().all(|(&key, &tag)| check(key, tag).is_ok()) {
            return Ok(());
        }
        // The report names the first write that a replica lacks.
        for write in history.iter().filter(|write| !S::is_read(&write.op)) {
            let Some(&(key, tag, by)) = self.settled.get(&(write.id.client, write.id.seq)) else { continue };
            check(key, tag).map_err(|breach| breach.about(write.id).against(by, COMMITTED))?;
        }
        Ok(())
    }

    /// Checks that a replica's version of a key is not older than `tag`. `newest` is `None` for a
    /// replica that cannot be trusted.
    fn caught_up(id: NodeId, key: Key, newest: Option<Option<Tag>>, tag: Tag) -> Result<(), Box<InvariantViolation>> {
        match newest {
            Some(newest) if newest < Some(tag) => {
                let has = newest.map_or("no version".to_owned(), |newest| newest.to_string());
                Err(InvariantViolation::new(
                    CONVERGENCE,
                    format!(
                        "stale replica: {id} has {has} for {key}; expected at least {tag}, which has had time to replicate"
                    ),
                ).subject(Subject::Key(key.to_string())))
            }
            _ => Ok(()),
        }
    }

    /// Checks the replicas that a node names for a key, and that the node is one of them.
    fn placed(
        &mut self,
        id: NodeId,
        key: Key,
        replicas: &[NodeId],
        count: usize,
    ) -> Result<(), Box<InvariantViolation>> {
        let known = self.replicas.get(key);
        if known.is_some_and(|(known, _)| known == replicas) && replicas.contains(&id) {
            return Ok(()); // Their number was checked when they were seen first.
        }
        let first = known.map(|(_, first)| *first);
        let (known, _) = self.replicas.get_or_insert_with(key, || (replicas.to_vec(), NodeEvent::of(id, self.now)));
        let distinct: BTreeSet<NodeId> = replicas.iter().copied().collect();
        let story = if *known != replicas {
            format!("{id} places {key} on {replicas:?}, but another node places it on {known:?}")
        } else if distinct.len() != count {
            format!("{key} has replicas {replicas:?}; expected {count} distinct nodes")
        } else if !distinct.contains(&id) {
            format!("{id} stores {key}, but is not one of its replicas {replicas:?}")
        } else {
            return Ok(());
        };
        self.selection.report(
            InvariantViolation::new(PLACEMENT, story)
                .subject(Subject::Key(key.to_string()))
                .against_any(first, "first placed the key"),
        )
    }

    /// Checks that the tag under which a node has accepted a write belongs to no other write.
    fn unique(&mut self, id: NodeId, key: Key, tag: Tag, op: OpId) -> Result<(), Box<InvariantViolation>> {
        let (first, by) =
            *self.tags.get_or_insert_with(key, Map::new).get_or_insert_with(tag, || (op, NodeEvent::of(id, self.now)));
        if first == op {
            return Ok(());
        }
        let story = format!("{id} stores write {op} of {key} under tag {tag}, which already belongs to write {first}");
        let violation =
            InvariantViolation::new(UNIQUE_TAGS, story).subject(Subject::Key(key.to_string())).about(op).about(first);
        self.selection.report(violation.against(by, "stored the other write under the same tag"))
    }

    /// Checks that a write which a coordinator has just settled was not settled under another tag
    /// before.
    fn settle(&mut self, id: NodeId, key: Key, op: OpId, tag: Tag) -> Result<(), Box<InvariantViolation>> {
        let (_, first, by) =
            *self.settled.get_or_insert_with((op.client, op.seq), || (key, tag, NodeEvent::of(id, self.now)));
        if first == tag {
            return Ok(());
        }
        let story = format!(
            "{id} committed write {op} of {key} under tag {tag}; expected tag {first}, under which it had already committed"
        );
        self.selection.report(
            InvariantViolation::new(ONE_TAG, story)
                .subject(Subject::Key(key.to_string()))
                .about(op)
                .against(by, "committed the write under the first tag"),
        )?;
        self.retagged.push((op, tag));
        Ok(())
    }

    /// Checks that an acknowledged write was settled, and that the replicas which lack it after the
    /// heal make up no read quorum.
    fn kept(
        &self,
        op: OpId,
        tag: Option<Tag>,
        lacking: &[NodeId],
        read_quorum: Option<usize>,
    ) -> Result<(), Box<InvariantViolation>> {
        let Some(tag) = tag else {
            return Err(InvariantViolation::new(
                KEPT,
                format!("write {op} was acknowledged but never reached a write quorum"),
            ));
        };
        match read_quorum {
            Some(read_quorum) if lacking.len() >= read_quorum => {
                let story = format!(
                    "lost write: write {op} was acknowledged under tag {tag}, but the read quorum {lacking:?} does not have it"
                );
                Err(InvariantViolation::new(KEPT, story))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
#[path = "invariants_tests.rs"]
mod tests;
