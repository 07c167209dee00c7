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

use shaketable_sim::check::invariant::{InvariantViolation, Invariants, NodeEvent, Now, Property, Selection};
use shaketable_sim::history::{History, Outcome};
use shaketable_sim::id::{ClientId, Key, NodeId, OpId};
use shaketable_sim::sorted::Map;
use shaketable_sim::spec::Spec;
use shaketable_sim::time::Span;

use super::Store;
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
        doc: "a key is stored on exactly N distinct nodes, and all nodes agree on which (Dynamo §4.2, §4.3)",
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
    replicas: Map<Key, Vec<NodeId>>,
    /// By key: the first sight of a node that kept it.
    placed: Map<Key, NodeEvent>,
    /// The write of each tag, and the first sight of a node that kept it.
    tags: NestedMap<Key, Tag, (OpId, NodeEvent)>,
    /// The tag under which each write was settled first, and the sight of the node that settled it.
    settled: NestedMap<ClientId, u32, (Key, Tag, NodeEvent)>,
    /// The further tags under which writes were settled, if [`ONE_TAG`] is disabled.
    retagged: Vec<(OpId, Tag)>,
    now: Now,
    selection: Selection,
}

impl<S: Spec> Invariants<Store<S>> for Register {
    const PROPERTIES: &'static [Property] = PROPERTIES;
    const AFTER_HEAL: &'static [&'static str] = &[KEPT, CONVERGENCE];

    fn new(nodes: usize) -> Self {
        Register {
            seen: vec![(0, 0); nodes],
            replicas: Map::new(),
            placed: Map::new(),
            tags: NestedMap::default(),
            settled: NestedMap::default(),
            retagged: Vec::new(),
            now: Now::default(),
            selection: Selection::default(),
        }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, id: NodeId, node: &Store<S>) -> Result<(), Box<InvariantViolation>> {
        let (changes, settled) = self.seen[id.index()];
        // After a restart, the changes are a prefix of those that were checked, perhaps followed by
        // those of an event that the crash interrupted.
        for &(key, op) in node.replica.iter().flat_map(|replica| replica.changes().iter().skip(changes)) {
            self.placed(id, key, &node.preferred(key), node.config.replicas)?;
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
        let acknowledged = |outcome: &Outcome<S::Ret>| matches!(outcome, Outcome::Ok { .. });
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
            let lacking: Vec<NodeId> = self.replicas.get(&key).into_iter().flatten().copied().filter(lacks).collect();
            let read_quorum = nodes.iter().flatten().map(|node| node.config.read_quorum).next();
            self.kept(write.id, tag, &lacking, read_quorum).or_else(|breach| {
                self.selection.report(breach.about(write.id).against_any(settled.map(|&(.., by)| by), COMMITTED))
            })?;
        }
        self.converged(nodes, history)
    }

    fn after_crash(&mut self, id: NodeId) {
        self.seen[id.index()].1 = 0;
    }
}

impl Register {
    /// Checks that every replica has the writes that a write quorum had long enough ago. Since then
    /// every pair of nodes has had time to compare twice, with a second to spare for lost messages.
    ///
    /// Comparisons need no clients. Only if the time from the heal is too short for them, what
    /// counts is the time until the last operation was invoked.
    fn converged<S: Spec>(
        &self,
        nodes: &[Option<&Store<S>>],
        history: &History<S>,
    ) -> Result<(), Box<InvariantViolation>> {
        let Some(config) = nodes.iter().flatten().map(|node| node.config).next() else { return Ok(()) };
        let rounds = config.compare.1.times(2 * nodes.len() as u64) + Span::secs(1);
        let Some(last) = history.last().map(|operation| operation.invoked.at) else { return Ok(()) };
        let end = if config.recovery.is_some_and(|recovery| recovery >= rounds) { self.now.at } else { last };
        for write in history.iter().filter(|write| !S::is_read(&write.op)) {
            let Some(&(key, tag, by)) = self.settled.get(&(write.id.client, write.id.seq)) else { continue };
            if by.at + rounds > end {
                continue;
            }
            for &id in self.replicas.get(&key).into_iter().flatten() {
                let replica = nodes[id.index()].and_then(Store::replica);
                let newest = replica.map(|replica| replica.newest(key).map(|newest| newest.version.tag));
                Register::caught_up(id, key, newest, tag)
                    .map_err(|breach| breach.about(write.id).against(by, COMMITTED))?;
            }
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
                ))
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
        let known = self.replicas.get(&key);
        if known.is_some_and(|known| known == replicas) && replicas.contains(&id) {
            return Ok(()); // Their number was checked when they were seen first.
        }
        let first = self.placed.get(&key).copied();
        self.placed.get_or_insert_with(key, || NodeEvent::of(id, self.now));
        let known = self.replicas.get_or_insert_with(key, || replicas.to_vec());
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
        self.selection.report(InvariantViolation::new(PLACEMENT, story).against_any(first, "first placed the key"))
    }

    /// Checks that the tag under which a node has accepted a write belongs to no other write.
    fn unique(&mut self, id: NodeId, key: Key, tag: Tag, op: OpId) -> Result<(), Box<InvariantViolation>> {
        let (first, by) = *self.tags.get_or_insert_with((key, tag), || (op, NodeEvent::of(id, self.now)));
        if first == op {
            return Ok(());
        }
        let story = format!("{id} stores write {op} of {key} under tag {tag}, which already belongs to write {first}");
        let violation = InvariantViolation::new(UNIQUE_TAGS, story).about(op).about(first);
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
            InvariantViolation::new(ONE_TAG, story).about(op).against(by, "committed the write under the first tag"),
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
mod tests {
    use shaketable_sim::history::{Moment, Operation};
    use shaketable_sim::id::ClientId;
    use shaketable_sim::node::{Ctx, Node, Recovered};
    use shaketable_sim::param::Args;
    use shaketable_sim::rng::Seed;
    use shaketable_sim::spec::register::{Action, Op, Register as Spec};
    use shaketable_sim::time::Instant;

    use super::super::config::{Config, PARAMS};
    use super::*;

    const KEY: Key = Key::at(0);

    fn monitor() -> Register {
        <Register as Invariants<Store<Spec>>>::new(5)
    }

    fn node(number: usize) -> NodeId {
        NodeId::at(number - 1)
    }

    fn op(client: usize) -> OpId {
        OpId { client: ClientId::at(client), seq: 1 }
    }

    fn tag(counter: u64, client: usize) -> Tag {
        Tag { counter, writer: op(client) }
    }

    fn property(result: Result<(), Box<InvariantViolation>>) -> Option<&'static str> {
        result.err().map(|breach| breach.property)
    }

    #[test]
    fn a_write_settled_under_two_tags_is_a_breach_and_one_settled_twice_is_none() {
        let mut monitor = monitor();
        assert_eq!(property(monitor.settle(node(1), KEY, op(1), tag(1, 1))), None);
        assert_eq!(property(monitor.settle(node(2), KEY, op(1), tag(1, 1))), None);
        assert_eq!(property(monitor.settle(node(2), KEY, op(2), tag(1, 2))), None);
        assert_eq!(property(monitor.settle(node(3), KEY, op(1), tag(2, 1))), Some(ONE_TAG));
    }

    #[test]
    fn two_writes_of_a_key_under_one_tag_are_a_breach() {
        let mut monitor = monitor();
        assert_eq!(property(monitor.unique(node(1), KEY, tag(1, 1), op(1))), None);
        assert_eq!(property(monitor.unique(node(2), KEY, tag(1, 1), op(1))), None);
        assert_eq!(property(monitor.unique(node(2), Key::at(1), tag(1, 1), op(2))), None, "of another key");
        assert_eq!(property(monitor.unique(node(2), KEY, tag(1, 1), op(2))), Some(UNIQUE_TAGS));
    }

    #[test]
    fn replicas_that_are_too_few_or_disputed_or_others_are_a_breach() {
        let replicas = [node(1), node(2), node(3)];
        assert_eq!(property(monitor().placed(node(2), KEY, &replicas, 3)), None);
        assert_eq!(property(monitor().placed(node(4), KEY, &replicas, 3)), Some(PLACEMENT), "not a replica");
        assert_eq!(property(monitor().placed(node(1), KEY, &[node(1), node(2), node(1)], 3)), Some(PLACEMENT));
        let mut monitor = monitor();
        assert_eq!(property(monitor.placed(node(1), KEY, &replicas, 3)), None);
        assert_eq!(
            property(monitor.placed(node(4), KEY, &[node(1), node(2), node(4)], 3)),
            Some(PLACEMENT),
            "disputed"
        );
    }

    #[test]
    fn an_acknowledged_write_that_a_read_quorum_lacks_or_nobody_settled_is_a_breach() {
        let monitor = monitor();
        assert_eq!(property(monitor.kept(op(1), Some(tag(1, 1)), &[node(1)], Some(2))), None);
        assert_eq!(property(monitor.kept(op(1), Some(tag(1, 1)), &[node(1), node(2)], Some(2))), Some(KEPT));
        assert_eq!(property(monitor.kept(op(1), None, &[], Some(2))), Some(KEPT));
    }

    #[test]
    fn a_replica_that_is_behind_an_acknowledged_write_is_a_breach() {
        let caught_up = |newest| property(Register::caught_up(node(1), KEY, newest, tag(2, 1)));
        assert_eq!(caught_up(Some(Some(tag(2, 1)))), None);
        assert_eq!(caught_up(Some(Some(tag(3, 2)))), None, "a newer one");
        assert_eq!(caught_up(None), None, "its disk was lost");
        assert_eq!(caught_up(Some(Some(tag(1, 2)))), Some(CONVERGENCE));
        assert_eq!(caught_up(Some(None)), Some(CONVERGENCE));
    }
    /// Sets the time. Returns it.
    fn passes(monitor: &mut Register, seconds: u64) -> Instant {
        let at = Instant::ZERO + Span::secs(seconds);
        Invariants::<Store<Spec>>::at(monitor, Now { at, event: seconds });
        at
    }

    /// Returns the verdict on three empty replicas, of which two have settled a write after a
    /// second. It is the last thing that a client has invoked.
    fn empty_after(seconds: u64, recovery: Option<Span>) -> Option<&'static str> {
        let config = Config { recovery, ..Config::from_args(&Args::defaults(PARAMS)).expect("a configuration") };
        let boot = |index| {
            let (mut rng, mut effects) = (Seed(1).stream("node"), Vec::new());
            let mut ctx = Ctx::new(NodeId::at(index), 3, Instant::ZERO, &mut rng, &mut effects);
            Store::<Spec>::boot(&config, Recovered { first_boot: true, records: Vec::new() }, &mut ctx)
        };
        let nodes: Vec<Store<Spec>> = (0..3).map(boot).collect();
        let mut monitor = monitor();
        let invoked = Moment { order: 1, at: passes(&mut monitor, 1) };
        monitor.settle(node(1), KEY, op(1), tag(1, 1)).expect("the first tag");
        monitor.placed(node(1), KEY, &[node(1), node(2), node(3)], 3).expect("three replicas");
        let mut history = History::<Spec>::new();
        let write = Op { key: KEY, action: Action::Write(7) };
        history.push(Operation { id: op(1), op: write, invoked, node: node(1), outcome: Outcome::Unknown });
        passes(&mut monitor, seconds);
        property(monitor.after_heal(&nodes.iter().map(Some).collect::<Vec<_>>(), &history))
    }

    #[test]
    fn replicas_must_agree_without_clients_if_they_had_the_time_to_compare() {
        let recovery = Some(Span::secs(5));
        assert_eq!(empty_after(9, recovery), Some(CONVERGENCE));
        assert_eq!(empty_after(2, recovery), None, "the write is new");
        assert_eq!(empty_after(9, Some(Span::secs(1))), None, "the faults ended a second ago");
        assert_eq!(empty_after(9, None), None);
    }
}
