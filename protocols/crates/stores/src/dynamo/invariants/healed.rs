//! The invariants of a healed cluster, which compare its nodes.

use std::collections::BTreeSet;

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent};
use shaketable_sim::spec::Spec;

use super::super::Dynamo;
use super::super::config::Config;
use super::super::gossip::Probe;
use super::super::membership::Ring;
use super::super::merkle::Branch;
use super::super::versions::{Dot, Object, Past};
use super::fates::Fates;
use super::{CONVERGENCE, DELETED, HANDOFF, KEPT, RINGS_AGREE, SEEN_ALIVE};

/// Number of rounds of probes after which a node must no longer consider a live node dead. Until
/// then, probes and answers may be lost, and news of its death may be in flight.
const TURNS: u64 = 4;

/// Number of versions that the report of a lost write describes besides its own.
const TOLD: usize = 3;

/// The nodes of a healed cluster that can be trusted.
pub(super) struct Cluster<'a, S: Spec> {
    pub(super) nodes: &'a [Option<&'a Dynamo<S>>],
    pub(super) config: Config,
}

impl<'a, S: Spec> Cluster<'a, S> {
    fn object(&self, node: NodeId, key: Key) -> Option<&'a Object<S::State>> {
        self.nodes[node.index()]?.replica()?.object(key)
    }

    fn up(&self, node: NodeId) -> bool {
        self.nodes[node.index()].is_some()
    }

    /// Returns the time in which gossip, handoffs and anti-entropy must have done their work.
    pub(super) fn repair_time(&self) -> Span {
        self.config.rounds(self.nodes.len()).max(self.config.probe.1.times(TURNS * self.nodes.len() as u64 + 1))
    }

    /// Checks that no node has considered a live one dead for so long that it could have probed it
    /// several times, or ever since the first comparison.
    pub(super) fn seen_alive(
        &self,
        dead_since: &Map<(NodeId, NodeId), (Probe, NodeEvent)>,
        first_comparison: Instant,
    ) -> Result<(), Box<InvariantViolation>> {
        for (&(id, other), &(since, first)) in dead_since.iter() {
            let Some(node) = self.nodes[id.index()].filter(|node| !node.swim.is_healthy(other)) else { continue };
            let probes = node.swim.next_probe().since(since);
            if self.up(other) && (probes > TURNS * self.nodes.len() as u64 || first.at <= first_comparison) {
                let incarnation = node.swim.status(other).incarnation;
                let story = format!(
                    "{id} still considers {other} dead (incarnation {incarnation}) after {probes} probes, but {other} is up"
                );
                return Err(
                    InvariantViolation::new(SEEN_ALIVE, story).against(first, "already considered the node dead")
                );
            }
        }
        Ok(())
    }

    /// Checks that all nodes have the same ring.
    pub(super) fn rings_agree(&self, ring: &Ring) -> Result<(), Box<InvariantViolation>> {
        for (id, node) in NodeId::all(self.nodes.len()).zip(self.nodes) {
            if let Some(other) = node.map(|node| node.preferences.ring()).filter(|other| *other != ring) {
                return Err(InvariantViolation::new(
                    RINGS_AGREE,
                    format!("{id} uses {other:?}, but another node uses {ring:?}"),
                ));
            }
        }
        Ok(())
    }

    /// Returns the versions that are in force at any node.
    pub(super) fn in_force(&self) -> impl Iterator<Item = (Key, Dot)> {
        let replicas = self.nodes.iter().flatten().filter_map(|node| node.replica());
        let owned = replicas.clone().flat_map(|replica| replica.owned());
        let hinted = replicas.flat_map(|replica| replica.hints()).map(|(key, hint)| (key, &hint.object));
        owned.chain(hinted).flat_map(|(key, object)| object.versions().iter().map(move |version| (key, version.dot)))
    }

    /// Returns whether any node knows of a write.
    pub(super) fn knows(&self, key: Key, dot: Dot) -> bool {
        let knows = |node| self.object(node, key).is_some_and(|object| object.past().knows(dot));
        NodeId::all(self.nodes.len()).any(knows)
    }

    /// Checks that an acknowledged write of which no node has anything left was lost with disks.
    /// `heirs` are its version and those that take its place.
    ///
    /// - As many disks must have been lost as had to have the write, each while it held one of the
    ///   heirs. Disks that had dropped them before, or never had them, explain nothing.
    /// - No node that is left may have dropped its copy. It would still have it, whatever became of
    ///   the others.
    pub(super) fn lost_with_disks(
        &self,
        key: Key,
        dot: Dot,
        heirs: &Set<Dot>,
        fates: &Fates,
    ) -> Result<(), Box<InvariantViolation>> {
        let up = |node| self.up(node);
        if fates.lost_with(key, heirs, up).len() >= self.config.write_quorum && !fates.dropped(key, heirs, up) {
            return Ok(());
        }
        let others: Vec<Dot> =
            heirs.iter().filter(|heir| **heir != dot && fates.was_held(key, **heir)).copied().collect();
        let missing = match others.is_empty() {
            true => "no node has it, although it was never overwritten",
            false => "no node has it or a version that supersedes it",
        };
        let mut story = format!(
            "lost write: write {} of {key} was acknowledged, but {missing}: {}",
            fates.named(key, dot),
            fates.told(key, dot, up)
        );
        for &heir in others.iter().take(TOLD) {
            story += &format!("; superseding version {}: {}", fates.named(key, heir), fates.told(key, heir, up));
        }
        let breach = fates
            .replaced_by(key, dot)
            .into_iter()
            .fold(InvariantViolation::new(KEPT, story), InvariantViolation::about);
        let breach = fates.against_holders(breach, key, dot);
        Err(match fates.lost(key, heirs, up) {
            Some(at) => breach.came(at),
            None => breach,
        })
    }

    /// Checks that every owner knows a write that was acknowledged long ago, if it can have heard
    /// of it: from another owner, or from a node that keeps a hint for an owner that is up.
    ///
    /// A write that is kept only for owners that never come back, as can happen with W = 1, reaches
    /// no other node until an operator takes those owners out of the ring (Dynamo §4.6, §4.8.1). A
    /// write that no node has any more is lost; [`Cluster::lost_with_disks`] checks whether that is
    /// allowed.
    pub(super) fn caught_up(
        &self,
        key: Key,
        dot: Dot,
        owners: &[NodeId],
        fates: &Fates,
    ) -> Result<(), Box<InvariantViolation>> {
        let knows = |node| self.object(node, key).is_some_and(|object| object.past().knows(dot));
        let Some(lacking) = owners.iter().find(|&&node| self.up(node) && !knows(node)) else { return Ok(()) };
        let Some(teacher) = NodeId::all(self.nodes.len()).find(|&node| knows(node) && self.tells(node, key, owners))
        else {
            return Ok(());
        };
        let story = format!(
            "{lacking} owns {key} but is missing write {}, which {teacher} has and which has had time to replicate{}",
            fates.named(key, dot),
            self.comparison(*lacking, teacher, key, owners)
        );
        Err(InvariantViolation::new(CONVERGENCE, story)
            .against_any(fates.creation(key, dot), "created the missing version"))
    }

    /// Describes what two owners find when they compare their trees of a key on which they differ.
    /// Returns an empty text if one of them is no owner, since they compare no trees then.
    fn comparison(&self, one: NodeId, other: NodeId, key: Key, owners: &[NodeId]) -> String {
        let [Some(a), Some(b)] = [one, other].map(|id| self.nodes[id.index()].filter(|_| owners.contains(&id))) else {
            return String::new();
        };
        match a.alike_above(b, key) {
            Some(branch) => format!(
                "; their Merkle trees have the same hash for {}, so {one} and {other} find nothing to repair (Dynamo §4.7)",
                if branch == Branch::ROOT {
                    "the root".to_owned()
                } else if branch.is_leaf() {
                    format!("the leaf of {key}")
                } else {
                    format!("a branch above {key}")
                }
            ),
            None => format!(
                "; their Merkle trees differ down to the leaf of {key}, but anti-entropy has not repaired it (Dynamo §4.7)"
            ),
        }
    }

    /// Returns whether a node has to tell live owners what it knows of a key.
    fn tells(&self, node: NodeId, key: Key, owners: &[NodeId]) -> bool {
        let hint = self.nodes[node.index()].and_then(Dynamo::replica).and_then(|replica| replica.hint(key));
        hint.is_none_or(|hint| hint.missing.iter().any(|owner| self.up(*owner) || !owners.contains(owner)))
    }

    /// Checks that all owners have the same versions in force, if all of those are settled.
    pub(super) fn agreed(
        &self,
        key: Key,
        owners: &[NodeId],
        fates: &Fates,
        settled: impl Fn(Dot) -> bool,
    ) -> Result<(), Box<InvariantViolation>> {
        let dots = |&node: &NodeId| {
            let object = self.object(node, key)?;
            Some((node, object.versions().iter().map(|version| version.dot).collect::<Vec<_>>()))
        };
        let holders: Vec<(NodeId, Vec<Dot>)> = owners.iter().filter_map(dots).collect();
        let views: Set<&Vec<Dot>> = holders.iter().map(|(_, dots)| dots).collect();
        if views.len() > 1 && views.iter().copied().flatten().all(|&dot| settled(dot)) {
            let told = |(node, dots): &(NodeId, Vec<Dot>)| {
                let dots: Vec<String> = dots.iter().map(|dot| fates.named(key, *dot)).collect();
                format!("{node} {}", if dots.is_empty() { "none".to_owned() } else { dots.join(" and ") })
            };
            let told: Vec<String> = holders.iter().map(told).collect();
            let (first, dots) = &holders[0];
            let other = holders.iter().find(|(_, others)| others != dots).expect("there are several views");
            let compared = self.comparison(*first, other.0, key, owners);
            let story = format!("the owners of {key} have different live versions: {}{compared}", told.join(", "));
            let all: Set<Dot> = views.iter().copied().flatten().copied().collect();
            let disputed = all.iter().filter(|dot| views.iter().any(|view| !view.contains(dot)));
            let created = disputed.filter_map(|&dot| fates.creation(key, dot));
            let violation = InvariantViolation::new(CONVERGENCE, story)
                .against_any(created, "created a version that some owners lack");
            return Err(fates.about(violation, key, all.iter().copied()));
        }
        Ok(())
    }

    /// Checks that no owner has a value in force that this tombstone has deleted. `past` holds the
    /// writes that the tombstone's coordinator knew of.
    ///
    /// An owner that has never heard of the tombstone keeps the value. Whether it should have heard
    /// of it is what [`Cluster::caught_up`] checks, unless the tombstone was `collected`: then all
    /// owners had it.
    pub(super) fn stays_deleted(
        &self,
        key: Key,
        dot: Dot,
        past: &Past,
        collected: bool,
        owners: &[NodeId],
        fates: &Fates,
    ) -> Result<(), Box<InvariantViolation>> {
        let knows = |object: &&Object<S::State>| collected || object.past().knows(dot);
        for &node in owners {
            let versions = self.object(node, key).filter(knows).into_iter().flat_map(Object::versions);
            if let Some(back) = versions.into_iter().find(|version| !version.is_tombstone() && past.knows(version.dot))
            {
                let (back, by) = (back.dot, fates.named(key, dot));
                let story = format!(
                    "deleted value resurrected: {node} has live version {} of {key}, which {by} deleted and which has had time to disappear; the tombstone: {}",
                    fates.named(key, back),
                    fates.told(key, dot, |node| self.up(node))
                );
                let violation = InvariantViolation::new(DELETED, story)
                    .against_any(fates.creation(key, dot), "created the tombstone");
                return Err(fates.about(violation, key, [back, dot]));
            }
        }
        Ok(())
    }

    /// Checks that no hint is left for settled writes.
    pub(super) fn delivered(
        &self,
        settled: &BTreeSet<(Key, Dot)>,
        fates: &Fates,
    ) -> Result<(), Box<InvariantViolation>> {
        for (id, node) in NodeId::all(self.nodes.len()).zip(self.nodes) {
            let hints = node.and_then(Dynamo::replica).into_iter().flat_map(|replica| replica.hints());
            for (key, hint) in hints {
                let old = hint.object.versions().iter().all(|version| settled.contains(&(key, version.dot)));
                if let Some(owner) = hint.missing.iter().find(|&&owner| old && self.up(owner)) {
                    let story = format!(
                        "{id} still holds a hint of {key} for {owner}, which has been up long enough to receive it"
                    );
                    let stored = hint.object.versions().iter().find_map(|version| fates.storing(id, key, version.dot));
                    return Err(InvariantViolation::new(HANDOFF, story).against_any(stored, "stored the hint"));
                }
            }
        }
        Ok(())
    }
}
