//! The checks of acknowledged writes, which run after the heal.

use std::collections::BTreeSet;

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::base::time::Span;
use shaketable_sim::check::invariant::InvariantViolation;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{History, Outcome};

use super::super::Dynamo;
use super::super::versions::{Dot, Versions};
use super::healed::Cluster;
use super::{Contract, KEPT, LAST_WRITE};

impl Contract {
    /// Checks that every write that a client saw succeed has a version.
    pub(super) fn versioned<S: Spec>(&self, history: &History<S>) -> Result<(), Box<InvariantViolation>> {
        let writes =
            history.iter().filter(|write| matches!(write.outcome, Outcome::Ok { .. }) && !S::is_read(&write.op));
        // A coordinator that crashes right after its response has not recorded it.
        let mut unrecorded =
            writes.map(|write| write.id).filter(|id| self.acknowledged.get(&(id.client, id.seq)).is_none());
        let Some(id) = unrecorded.find(|id| !self.fates.has_version(*id)) else { return Ok(()) };
        Err(InvariantViolation::new(KEPT, format!("lost write: {id} was acknowledged, but never stored")).about(id))
    }

    /// Checks that something is left of every acknowledged write.
    /// - Of siblings, the version must be in force, or one that has replaced it and is in force
    ///   itself or was collected. A version that was lost with its coordinator replaces nothing.
    /// - Where the last writer wins, a version may have lost without being read. It is enough that
    ///   a node knows of it, or that it lost to a tombstone which was collected.
    pub(super) fn kept<S: Spec>(&self, cluster: &Cluster<'_, S>) -> Result<(), Box<InvariantViolation>> {
        let dotted = cluster.config.versions == Versions::Dotted;
        let left = match dotted {
            true => self.lineage.replaced(cluster.in_force().chain(self.fates.tombstones())),
            false => BTreeSet::new(),
        };
        for &(key, dot) in self.acknowledged.iter().flat_map(|(_, versions)| versions.iter()) {
            if left.contains(&(key, dot)) || (!dotted && (cluster.knows(key, dot) || self.is_collected(key, dot))) {
                continue;
            }
            let heirs = match dotted {
                true => self.lineage.heirs(key, dot),
                false => self.lineage.later(key, dot).map(|(later, _)| later).chain([dot]).collect(),
            };
            let kept = cluster.lost_with_disks(key, dot, &heirs, &self.fates);
            kept.map_err(|breach| self.fates.about(breach, key, [dot]))?;
        }
        Ok(())
    }

    /// Checks that the nodes have exchanged everything that they will exchange at rest.
    pub(super) fn repaired<S: Spec>(
        &mut self,
        cluster: &Cluster<'_, S>,
        any: &Dynamo<S>,
        history: &History<S>,
    ) -> Result<(), Box<InvariantViolation>> {
        let first_comparison = *self.first_comparison.get_or_insert(self.fates.now.at);
        self.selection.filter(cluster.seen_alive(&self.dead_since, first_comparison))?;
        let mut preferences = &any.preferences;
        if let Err(violation) = cluster.rings_agree(preferences.ring()) {
            let latest = cluster.nodes.iter().flatten().max_by_key(|node| node.preferences.ring().epoch);
            preferences = &latest.unwrap_or(&any).preferences;
            let adopted = self.rings.get(&preferences.ring().epoch).map(|(_, first)| *first);
            self.selection.report(violation.against_any(adopted, "adopted the newest ring"))?;
        }
        let settled = self.settled(cluster.nodes, history);
        for &(key, dot) in settled.iter().filter(|&&(key, dot)| !self.is_collected(key, dot)) {
            let owners = preferences.owners(key);
            let caught_up = cluster.caught_up(key, dot, &owners, &self.fates);
            caught_up.or_else(|breach| self.selection.report(self.fates.about(breach, key, [dot])))?;
        }
        for &key in settled.iter().map(|&(key, _)| key).collect::<Set<_>>().iter() {
            let owners = preferences.owners(key);
            self.selection.filter(cluster.agreed(key, &owners, &self.fates, |dot| settled.contains(&(key, dot))))?;
        }
        for &(key, dot) in &settled {
            if let Some(past) = self.deletions.get(&(key, dot)) {
                let (owners, collected) = (preferences.owners(key), self.is_collected(key, dot));
                self.selection.filter(cluster.stays_deleted(key, dot, past, collected, &owners, &self.fates))?;
            }
        }
        self.selection.filter(cluster.delivered(&settled, &self.fates))
    }

    /// Returns the writes that must reach all owners: those that were acknowledged, and those that
    /// a node has in force, whatever became of the answer.
    fn settled<S: Spec>(&self, nodes: &[Option<&Dynamo<S>>], history: &History<S>) -> BTreeSet<(Key, Dot)> {
        let acknowledged = history.iter().filter(|operation| matches!(operation.outcome, Outcome::Ok { .. }));
        let acknowledged =
            acknowledged.filter_map(|operation| self.acknowledged.get(&(operation.id.client, operation.id.seq)));
        let up = NodeId::all(nodes.len()).filter(|node| nodes[node.index()].is_some());
        let mut settled = BTreeSet::new();
        acknowledged.for_each(|versions| settled.extend(versions.iter().copied()));
        up.for_each(|node| settled.extend(self.fates.kept_by(node)));
        settled
    }

    /// Checks that of two writes one after the other, the second has the later time.
    pub(super) fn last_write_wins<S: Spec>(
        &self,
        history: &History<S>,
        clock_bound: Span,
    ) -> Result<(), Box<InvariantViolation>> {
        let mut returned = Vec::new();
        for operation in history {
            let Some(names) = self.acknowledged.get(&(operation.id.client, operation.id.seq)) else { continue };
            if let Outcome::Ok { returned: moment, .. } = operation.outcome {
                // A late attempt, for which the client no longer waited, may have a later name than
                // this moment. So the first name counts.
                returned.extend(names.iter().next().map(|&(key, dot)| (moment.at + clock_bound, key, dot)));
            }
        }
        returned.compact_sort();
        let mut returned = returned.into_iter().peekable();
        let mut latest = Map::<Key, Dot>::new();
        for operation in history {
            while let Some((_, key, dot)) = returned.next_if(|&(at, ..)| at < operation.invoked.at) {
                let latest = latest.get_or_insert_with(key, || dot);
                *latest = dot.max(*latest);
            }
            for &(key, dot) in
                self.acknowledged.get(&(operation.id.client, operation.id.seq)).into_iter().flat_map(Set::iter)
            {
                if let Some(before) = latest.get(&key).filter(|&&before| before > dot) {
                    let story = format!(
                        "lost write: write {} of {key} was invoked more than {clock_bound} after version {} was acknowledged, but has the earlier timestamp {}",
                        operation.id, before, dot
                    );
                    let violation = InvariantViolation::new(LAST_WRITE, story)
                        .against_any(self.fates.creation(key, *before), "created the version that wins");
                    return Err(self.fates.about(violation, key, [*before]).about(operation.id));
                }
            }
        }
        Ok(())
    }
}
