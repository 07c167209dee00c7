//! Records each version of a ring once, with the placement of the keys that are in use.

use std::collections::BTreeSet;

use super::{Ring, Update};
use crate::base::id::NodeId;
use crate::base::sorted::Map;

/// The number of earlier key changes whose keys are placed on a new ring. Placing every key on
/// every ring would multiply the size of the trace.
const RECENT_CHANGES: usize = 256;

#[derive(Clone, Default)]
pub(super) struct Rings {
    /// By the digest of their versions.
    known: Map<u64, Known>,
    /// The keys that have changed on any node, in order.
    changed: Vec<String>,
}

#[derive(Clone)]
struct Known {
    number: usize,
    /// The number of changes whose keys need no placement any more.
    handled: usize,
    placed: BTreeSet<String>,
}

/// Returns a position as a fraction of 2¹⁶, which is enough for a drawing.
pub(super) fn coarse(position: u64) -> u16 {
    (position >> 48) as u16
}

type Place<'a> = &'a dyn Fn(&str) -> Option<(u64, Vec<NodeId>)>;

impl Rings {
    pub(super) fn touch(&mut self, key: &str) {
        if self.changed.last().is_none_or(|last| last != key) {
            self.changed.push(key.to_owned());
        }
    }

    /// Adds the updates that a ring needs, and returns its number.
    pub(super) fn update(
        &mut self,
        version: u64,
        build: &dyn Fn() -> Ring,
        place: Place<'_>,
        updates: &mut Vec<Update>,
    ) -> usize {
        let (number, handled) = (self.known.len(), self.changed.len().saturating_sub(RECENT_CHANGES));
        let ring = self.known.get_or_insert_with(version, || {
            updates.push(Update::NewRing(build()));
            Known { number, handled, placed: BTreeSet::new() }
        });
        for key in &self.changed[ring.handled..] {
            if ring.placed.insert(key.clone())
                && let Some((position, replicas)) = place(key)
            {
                let replicas = replicas.iter().map(NodeId::to_string).collect();
                updates.push(Update::Placement(ring.number, key.clone(), coarse(position), replicas));
            }
        }
        ring.handled = self.changed.len();
        ring.number
    }
}
