//! The names of writes, and the version vectors that tell which writes of a key a node knows.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use serde::{Serialize, Serializer};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;

/// The unique name of a write. Dots are ordered by their counters, so their order never contradicts
/// causality.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Dot {
    /// Higher than all that the coordinator had read when it chose it: a Lamport clock, or a time
    /// of its own clock.
    pub counter: u64,
    /// The coordinator, under the name that it had at the time.
    pub actor: Actor,
}

/// A coordinator's name for its writes of a key. It is valid for as long as the coordinator
/// remembers them, because a node that knows a dot of an actor is taken to know all earlier ones of
/// that actor and key.
///
/// An owner remembers for good. A stand-in forgets its writes with its hint, and is another actor
/// the next time (as keys have epochs in Riak since kv679).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Actor {
    /// The node.
    pub node: NodeId,
    /// The first counter under this name, if the name is temporary, as a stand-in's is.
    pub stint: Option<u64>,
}

impl fmt::Display for Dot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.counter, self.actor)
    }
}

impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.stint {
            Some(stint) => write!(f, "{}.{stint}", self.node),
            None => self.node.fmt(f),
        }
    }
}

impl Serialize for Actor {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// The known writes of a key, as a version vector: for each actor, all writes up to a counter.
///
/// Its size:
/// - It has one counter for each node that has owned the key all along and written it.
/// - It has one more for each stint, the time for which a temporary name lasts. Stand-ins write
///   under such names, and so do owners that have forgotten the key.
/// - A stint ends with a restart, with the hint, or when the key is collected. Only that collection
///   makes the vector shorter.
/// - With C such writers, which have been restarted or have handed over H times in all, it has at
///   most C + H counters besides those of the owners.
/// - As in Riak, it grows for as long as nodes come and go and the key is never deleted.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct Past {
    /// Shared, because every message and record carries a copy.
    counters: Arc<Map<Actor, u64>>,
    pub(super) handed_in: HandoffEpoch,
}

/// In a handoff and its acknowledgement: the epoch of the sender's ring.
///
/// It travels in the [`Past`] that the acknowledgement repeats, but is no part of the vector's
/// value: all epochs compare equal.
#[derive(Clone, Copy, Default)]
pub(super) struct HandoffEpoch(pub(super) Option<(u64, NodeId)>);

impl PartialEq for HandoffEpoch {
    fn eq(&self, _: &HandoffEpoch) -> bool {
        true
    }
}

impl Eq for HandoffEpoch {}

impl Hash for HandoffEpoch {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl fmt::Debug for Past {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Past").field(&self.counters).finish()
    }
}

impl Serialize for Past {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_newtype_struct("Past", &*self.counters)
    }
}

impl Past {
    /// Returns the highest known counter of an actor, or 0 if there is none.
    pub fn of(&self, actor: Actor) -> u64 {
        self.counters.get(&actor).copied().unwrap_or(0)
    }

    /// Returns whether a write is known.
    pub fn knows(&self, dot: Dot) -> bool {
        dot.counter <= self.of(dot.actor)
    }

    /// Returns whether all writes that `other` knows are known.
    pub fn covers(&self, other: &Past) -> bool {
        other.counters.iter().all(|(&actor, &counter)| counter <= self.of(actor))
    }

    /// Returns the highest counter of all, or 0 if nothing is known.
    pub fn highest(&self) -> u64 {
        self.counters.values().copied().max().unwrap_or(0)
    }

    /// Adds this write and the earlier ones of its actor.
    pub fn add(&mut self, dot: Dot) {
        let known = Arc::make_mut(&mut self.counters).get_or_default(dot.actor);
        *known = dot.counter.max(*known);
    }

    /// Adds all writes that `other` knows.
    pub fn join(&mut self, other: &Past) {
        self.advance_to(other);
    }

    /// Joins another version vector. Returns whether this one has changed.
    pub(super) fn advance_to(&mut self, other: &Past) -> bool {
        if self.includes(other) {
            return false;
        }
        if other.includes(self) {
            *self = other.clone();
        } else {
            other.counters.iter().for_each(|(&actor, &counter)| self.add(Dot { counter, actor }));
        }
        true
    }

    /// Returns whether every actor of `other` is listed here with at least its counter.
    fn includes(&self, other: &Past) -> bool {
        let mut own = self.counters.iter();
        other
            .counters
            .iter()
            .all(|(actor, counter)| own.find(|(known, _)| *known == actor).is_some_and(|(_, own)| own >= counter))
    }
}

impl fmt::Display for Past {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let actors: Vec<String> = self.counters.iter().map(|(actor, counter)| format!("{actor}:{counter}")).collect();
        f.write_str(&actors.join(" "))
    }
}
