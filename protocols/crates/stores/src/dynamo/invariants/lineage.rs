//! Which versions replace which. A version replaces those in force that its coordinator had read
//! for it, and through them all that those had replaced.

use std::collections::BTreeSet;
use std::ops::Bound;

use shaketable_protocols::shared::nested_map::NestedMap;
use shaketable_sim::base::id::Key;
use shaketable_sim::base::sorted::Set;

use super::super::versions::Dot;

/// Every version, with those that it replaces.
#[derive(Clone, Debug, Default)]
pub(super) struct Lineage {
    read: NestedMap<Key, Dot, Vec<Dot>>,
}

impl Lineage {
    /// Notes the versions that a coordinator had read for another one. Returns whether this was not
    /// known.
    ///
    /// A name that was lost with its coordinator may be given again. The latest version of that
    /// name counts.
    pub(super) fn made(&mut self, key: Key, dot: Dot, read: &[Dot]) -> bool {
        let known = self.read.get_mut(&(key, dot));
        match known {
            Some(known) if *known == read => return false,
            Some(known) => *known = read.to_vec(),
            None => _ = self.read.insert((key, dot), read.to_vec()),
        }
        true
    }

    /// Returns these versions and all that they have replaced.
    pub(super) fn replaced(&self, versions: impl IntoIterator<Item = (Key, Dot)>) -> BTreeSet<(Key, Dot)> {
        let (mut found, mut open) = (BTreeSet::new(), versions.into_iter().collect::<Vec<_>>());
        while let Some((key, dot)) = open.pop() {
            if found.insert((key, dot)) {
                open.extend(self.read.get(&(key, dot)).into_iter().flatten().map(|&read| (key, read)));
            }
        }
        found
    }

    /// Returns a version and all that have replaced it, whatever became of them.
    pub(super) fn heirs(&self, key: Key, dot: Dot) -> Set<Dot> {
        let mut heirs = Set::from_iter([dot]);
        // One pass is enough, because a version is later than all that it has read.
        for (later, read) in self.later(key, dot) {
            if read.iter().any(|read| heirs.contains(read)) {
                heirs.insert(later);
            }
        }
        heirs
    }

    /// Returns the later versions of a key, in their order, with those that each has replaced.
    pub(super) fn later(&self, key: Key, dot: Dot) -> impl Iterator<Item = (Dot, &[Dot])> {
        let later = self.read.group(key).map(|versions| versions.range((Bound::Excluded(dot), Bound::Unbounded)));
        later.into_iter().flatten().map(|(&later, read)| (later, &read[..]))
    }
}
