//! Versions of a key: those in force, and the writes that are known but gone.
//!
//! Preguiça, Baquero, Almeida, Fonte & Gonçalves, "Brief Announcement: Efficient Causality Tracking
//! in Distributed Storage Systems With Dotted Version Vectors", PODC 2012.
//!
//! Every write has a dot, its unique name, apart from the version vector of the writes that it has
//! seen. A node always passes on everything that it knows of a key together, so one vector is
//! enough for all siblings: a node that knows a dot of an actor knows every earlier one of that
//! actor and key.

use serde::Serialize;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::Span;

pub use super::past::{Actor, Dot, Past};
use super::rules::Rules;

/// The way in which versions that do not know of each other are resolved.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Versions {
    /// They stay siblings, until a write that has read them replaces them.
    Dotted,
    /// The version with the latest time stays.
    LastWriterWins {
        /// The maximum difference between two clocks.
        clock_bound: Span,
    },
}

/// A version of a key.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Version<V> {
    /// Its name.
    pub dot: Dot,
    /// The versions in force that its coordinator had read, and that it replaces.
    pub overwrites: Vec<Dot>,
    /// The state of the object. The state before any write means that the key was deleted: such a
    /// version is a tombstone.
    pub value: V,
}

/// Everything that a node knows of a key.
///
/// Guarantee: every version is in the past; versions are in the order of their dots.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub struct Object<V> {
    past: Past,
    versions: Vec<Version<V>>,
}

impl<V: Clone + PartialEq + Default> Object<V> {
    /// Returns a copy to hand off in the ring with this epoch.
    pub(super) fn handed_in(&self, ring: (u64, NodeId)) -> Object<V> {
        let mut copy = self.clone();
        copy.past.handed_in.0 = Some(ring);
        copy
    }

    /// Returns the writes that it knows of, in force or not.
    pub fn past(&self) -> &Past {
        &self.past
    }

    /// Returns the versions in force. If there are several, they are siblings.
    pub fn versions(&self) -> &[Version<V>] {
        &self.versions
    }

    /// Returns the state that a get answers with: the greatest sibling that is no tombstone, or the
    /// state before any write if there is none.
    pub fn visible(&self) -> V {
        let live = self.versions.iter().rev().find(|version| !version.is_tombstone());
        live.map(|version| version.value.clone()).unwrap_or_default()
    }

    /// Returns whether the key is deleted: it has versions, and all are tombstones.
    pub fn is_deleted(&self) -> bool {
        !self.versions.is_empty() && self.versions.iter().all(Version::is_tombstone)
    }

    /// Adds what another node knows of the key. Returns whether anything was new.
    pub fn merge(&mut self, other: &Object<V>, versions: Versions, rules: &dyn Rules) -> bool {
        let has = |object: &[Version<V>], dot: Dot| object.iter().any(|version| version.dot == dot);
        let obsolete = |dot, past: &Past| versions == Versions::Dotted && rules.is_obsolete(dot, past);
        let (count, newest) = (self.versions.len(), self.versions.last().map(|version| version.dot));
        self.versions.retain(|known| has(&other.versions, known.dot) || !obsolete(known.dot, &other.past));
        let kept = self.versions.len();
        for version in &other.versions {
            if !has(&self.versions[..kept], version.dot) && !obsolete(version.dot, &self.past) {
                self.versions.push(version.clone());
            }
        }
        let advanced = self.past.advance_to(&other.past);
        self.reconcile(versions);
        advanced
            || kept != count
            || self.versions.len() != count
            || self.versions.last().map(|version| version.dot) != newest
    }

    /// Writes a value, which replaces all versions in force here.
    pub fn write(&mut self, dot: Dot, value: V, versions: Versions, rules: &dyn Rules) {
        let overwrites = self.versions.iter().map(|version| version.dot).collect();
        if versions == Versions::Dotted {
            self.versions.retain(|known| !rules.is_obsolete(known.dot, &self.past));
        }
        self.past.add(dot);
        self.versions.push(Version { dot, overwrites, value });
        self.reconcile(versions);
    }

    fn reconcile(&mut self, versions: Versions) {
        if !self.versions.is_sorted_by_key(|version| version.dot) {
            self.versions.compact_sort_by_key(|version| version.dot);
        }
        if matches!(versions, Versions::LastWriterWins { .. }) {
            self.versions.drain(..self.versions.len().saturating_sub(1));
        }
    }
}

impl<V: PartialEq + Default> Version<V> {
    /// Returns whether the version is a deletion of the key.
    pub fn is_tombstone(&self) -> bool {
        self.value == V::default()
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::id::NodeId;
    use shaketable_sim::base::rng::{Seed, Stream};

    use super::super::rules::Paper;
    use super::*;

    const LWW: Versions = Versions::LastWriterWins { clock_bound: Span::ZERO };

    fn dot(counter: u64, node: usize) -> Dot {
        Dot { counter, actor: Actor { node: NodeId::at(node), stint: None } }
    }

    fn values(object: &Object<u64>) -> Vec<u64> {
        object.versions().iter().map(|version| version.value).collect()
    }

    fn merged(one: &Object<u64>, other: &Object<u64>, versions: Versions) -> Object<u64> {
        let mut all = one.clone();
        all.merge(other, versions, &Paper);
        all
    }

    /// Simulates four nodes that write one key and exchange all that they know of it, in random
    /// order. Returns the nodes, and every write with the writes that it had seen.
    fn gossiping(rng: &mut Stream, versions: Versions) -> (Vec<Object<u64>>, Vec<(Dot, Past)>) {
        let (mut nodes, mut writes) = (vec![Object::default(); 4], Vec::new());
        for value in 1..=rng.between(1, 30) {
            let (one, other) = (rng.below(4) as usize, rng.below(4) as usize);
            match rng.below(2) {
                0 => {
                    let dot = dot(nodes[one].past().highest() + rng.between(1, 3), one);
                    writes.push((dot, nodes[one].past().clone()));
                    nodes[one].write(dot, value, versions, &Paper);
                }
                _ => nodes[one] = merged(&nodes[one], &nodes[other], versions),
            }
        }
        (nodes, writes)
    }

    #[test]
    fn merging_is_idempotent_commutative_and_associative() {
        for (seed, versions) in (0..300).flat_map(|seed| [(seed, Versions::Dotted), (seed, LWW)]) {
            let (nodes, _) = gossiping(&mut Seed(seed).stream("versions"), versions);
            let [a, b, c] = [&nodes[0], &nodes[1], &nodes[2]];
            assert_eq!(merged(a, a, versions), *a, "seed {seed}");
            assert_eq!(merged(a, b, versions), merged(b, a, versions), "seed {seed}");
            let (left, right) =
                (merged(&merged(a, b, versions), c, versions), merged(a, &merged(b, c, versions), versions));
            assert_eq!(left, right, "seed {seed}");
        }
    }

    #[test]
    fn the_siblings_are_the_writes_that_no_other_write_had_seen() {
        for seed in 0..300 {
            let (nodes, writes) = gossiping(&mut Seed(seed).stream("versions"), Versions::Dotted);
            let all = nodes.iter().fold(Object::default(), |all, node| merged(&all, node, Versions::Dotted));
            let unseen = |(dot, _): &&(Dot, Past)| !writes.iter().any(|(_, seen)| seen.knows(*dot));
            let mut expected: Vec<Dot> = writes.iter().filter(unseen).map(|(dot, _)| *dot).collect();
            expected.sort_unstable();
            assert_eq!(all.versions().iter().map(|version| version.dot).collect::<Vec<_>>(), expected, "seed {seed}");
        }
    }

    #[test]
    fn of_two_times_the_later_stays_even_against_a_write_that_has_read_it() {
        let mut object = Object::default();
        object.write(dot(7, 1), 70, LWW, &Paper);
        object.write(dot(5, 2), 50, LWW, &Paper);
        assert_eq!(values(&object), [70]);
        object.write(dot(8, 2), 80, LWW, &Paper);
        assert_eq!(values(&object), [80]);
    }

    #[test]
    fn a_merge_tells_of_news_only_if_it_has_changed_anything() {
        let (mut earlier, mut later) = (Object::default(), Object::default());
        earlier.write(dot(5, 1), 50, LWW, &Paper);
        later.merge(&earlier, LWW, &Paper);
        later.write(dot(7, 2), 70, LWW, &Paper);
        assert!(!later.merge(&earlier, LWW, &Paper), "the earlier version has lost, and is known");
        assert!(earlier.merge(&later, LWW, &Paper));
        let mut other = Object::default();
        other.write(dot(6, 3), 60, LWW, &Paper);
        assert!(later.merge(&other, LWW, &Paper), "it has lost, and was not known");
        assert!(!later.merge(&other, LWW, &Paper));
    }

    #[test]
    fn a_reader_sees_the_greatest_sibling_that_is_no_tombstone() {
        let written = |counter, node, value| {
            let mut object = Object::default();
            object.write(dot(counter, node), value, Versions::Dotted, &Paper);
            object
        };
        let both = merged(&written(1, 1, 10), &written(2, 2, 0), Versions::Dotted);
        assert_eq!((values(&both), both.visible(), both.is_deleted()), (vec![10, 0], 10, false));
        let deleted = written(3, 1, 0);
        assert_eq!((deleted.visible(), deleted.is_deleted()), (0, true));
        assert_eq!((Object::<u64>::default().visible(), Object::<u64>::default().is_deleted()), (0, false));
    }
}
