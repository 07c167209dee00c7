//! The timers of one node.
//!
//! Resetting a timer is common (every heartbeat does it) and must cost almost nothing. So an event
//! that is already queued stays where it is; if it comes up too early, it is queued again.

use std::cmp::Ordering;
use std::hash::Hash;
use std::ops::Range;

use super::queue::Due;
use crate::base::digest::digest_of;
use crate::base::sort::CompactSort;

/// The index of a timer. It is reused once a timer has expired, so an event also has to match in
/// time.
pub(crate) type Slot = u32;

/// With more timers than this, an ordered index finds them.
const FEW: usize = 8;

/// The deadline of one timer.
#[derive(Clone, Copy, Default)]
pub(crate) struct Timer {
    /// When it expires, if it is set.
    deadline: Option<Due>,
    /// The queued event that stands for the timer, at the deadline or before it. Invariant: there
    /// is one if there is a deadline.
    queued: Option<Due>,
}

/// The timers of a node, by slot.
#[derive(Clone, Default)]
pub(crate) struct Timers {
    timers: Vec<Timer>,
    free: Vec<Slot>,
    /// Ranges of `free` that are not yet sorted by name, which decides the order of their reuse.
    unsorted: Vec<Range<usize>>,
    /// In use with more than [`FEW`] timers.
    index: Index,
    /// Number of timers that have expired since the index was last swept.
    idle: usize,
}

/// The names of a node's [`Timers`], by slot. Only this type is compiled for each protocol.
#[derive(Clone)]
pub(crate) struct TimerNames<T>(Vec<T>);

/// The next action for a queued event that has come up.
pub(crate) enum Expiry {
    /// The timer has expired.
    Fire,
    /// The timer was reset in the meantime: queue the event again, for then.
    Later(Due),
    /// The timer was cancelled, or the event stands for a deadline that is gone.
    Stale,
}

/// Finds slots by the digests of their names: a hash table with linear probing, at most half full.
/// It is searched and never listed, so its order decides nothing. It knows no names itself, so it
/// is compiled once for all kinds of them.
#[derive(Clone, Default)]
struct Index {
    /// The low half of a digest, and the slot; or [`FREE`]. The length is a power of two.
    places: Vec<(u32, Slot)>,
    taken: usize,
}

const FREE: (u32, Slot) = (0, Slot::MAX);

impl Index {
    fn insert(&mut self, digest: u64, slot: Slot) {
        if 2 * self.taken >= self.places.len() {
            let longer = vec![FREE; (2 * self.places.len()).max(4 * FEW)];
            let shorter = std::mem::replace(&mut self.places, longer);
            shorter.into_iter().filter(|place| *place != FREE).for_each(|place| self.put(place));
        }
        self.taken += 1;
        self.put((digest as u32, slot));
    }

    fn put(&mut self, place: (u32, Slot)) {
        let mask = self.places.len() - 1;
        let mut at = place.0 as usize & mask;
        while self.places[at] != FREE {
            at = (at + 1) & mask;
        }
        self.places[at] = place;
    }

    /// Returns the slot with this digest that has the name.
    fn find(&self, digest: u64, has_name: &dyn Fn(Slot) -> bool) -> Option<Slot> {
        let (digest, mask) = (digest as u32, self.places.len() - 1);
        let mut at = digest as usize & mask;
        while self.places[at] != FREE {
            let (known, slot) = self.places[at];
            if known == digest && has_name(slot) {
                return Some(slot);
            }
            at = (at + 1) & mask;
        }
        None
    }

    /// Removes all slots that are not used, and returns them.
    fn retire(&mut self, used: &dyn Fn(Slot) -> bool) -> Vec<Slot> {
        let free = vec![FREE; self.places.len()];
        let (kept, retired): (Vec<_>, Vec<_>) = std::mem::replace(&mut self.places, free)
            .into_iter()
            .filter(|place| *place != FREE)
            .partition(|&(_, slot)| used(slot));
        self.taken = kept.len();
        kept.into_iter().for_each(|place| self.put(place));
        retired.into_iter().map(|(_, slot)| slot).collect()
    }
}

impl Timer {
    /// Sets the deadline. Returns whether an event must be queued for it.
    #[inline]
    pub(crate) fn set(&mut self, deadline: Due) -> bool {
        self.deadline = Some(deadline);
        let needs_event = self.queued.is_none_or(|queued| queued > deadline);
        if needs_event {
            self.queued = Some(deadline);
        }
        needs_event
    }

    #[inline]
    pub(crate) fn cancel(&mut self) {
        self.deadline = None;
    }

    /// Handles the event that was queued for `due`.
    #[inline]
    pub(crate) fn expire(&mut self, due: Due) -> Expiry {
        if self.queued != Some(due) {
            return Expiry::Stale;
        }
        self.queued = self.deadline.filter(|&deadline| deadline != due);
        match self.queued {
            Some(later) => Expiry::Later(later),
            None => self.deadline.take().map_or(Expiry::Stale, |_| Expiry::Fire),
        }
    }
}

impl Timers {
    /// Returns whether no timer has ever been set.
    pub(crate) fn is_empty(&self) -> bool {
        self.timers.is_empty()
    }

    /// Sets a timer. Returns whether an event must be queued for it at `deadline`.
    #[inline]
    pub(crate) fn set(&mut self, slot: Slot, deadline: Due) -> bool {
        self.timers[slot as usize].set(deadline)
    }

    /// Handles the event of `slot` that was queued for `due`.
    #[inline]
    pub(crate) fn expire(&mut self, slot: Slot, due: Due) -> Expiry {
        let Some(timer) = self.timers.get_mut(slot as usize).filter(|timer| timer.queued == Some(due)) else {
            return Expiry::Stale;
        };
        let expiry = timer.expire(due);
        if timer.queued.is_none() && self.timers.len() > FEW {
            self.retire();
        }
        expiry
    }

    /// Returns every timer that is set, with its deadline.
    pub(crate) fn pending(&self) -> Vec<(Slot, Due)> {
        (0..).zip(&self.timers).filter_map(|(slot, timer)| Some((slot, timer.deadline?))).collect()
    }

    /// Counts a timer as idle. Its slot is kept, because it may well be set again. Once half of the
    /// timers are idle, all their slots are freed, in one pass instead of a search for each.
    fn retire(&mut self) {
        self.idle += 1;
        if self.idle <= 16 * FEW || 2 * self.idle <= self.timers.len() {
            return;
        }
        self.idle = 0;
        let start = self.free.len();
        // Names tend to grow with time, so in the order of their slots they are nearly sorted.
        let mut retired = vec![false; self.timers.len()];
        for slot in self.index.retire(&|slot| self.timers[slot as usize].queued.is_some()) {
            retired[slot as usize] = true;
        }
        self.free.extend((0..).zip(retired).filter_map(|(slot, retired)| retired.then_some(slot)));
        self.unsorted.push(start..self.free.len());
    }

    /// Returns a slot for a new name. `digest_at` and `order` hash and compare the existing names.
    fn allocate(
        &mut self,
        digest: u64,
        digest_at: &dyn Fn(Slot) -> u64,
        order: &dyn Fn(Slot, Slot) -> Ordering,
    ) -> Slot {
        if self.timers.len() == FEW {
            (0..FEW as Slot).for_each(|slot| self.index.insert(digest_at(slot), slot));
        }
        while let Some(range) = self.unsorted.pop() {
            self.free[range].compact_sort_by(|&one, &other| order(one, other));
        }
        let slot = self.free.pop().unwrap_or_else(|| {
            self.timers.push(Timer::default());
            (self.timers.len() - 1) as Slot
        });
        if self.timers.len() > FEW {
            self.index.insert(digest, slot);
        }
        slot
    }
}

#[inline(never)]
fn digest<T: Hash>(name: &T) -> u64 {
    digest_of(name)
}

impl<T: Copy + Ord + Hash> TimerNames<T> {
    pub(crate) fn new() -> Self {
        TimerNames(Vec::new())
    }

    pub(crate) fn name(&self, slot: Slot) -> T {
        self.0[slot as usize]
    }

    /// Returns the slot of a name, and allocates one if it has none.
    #[inline]
    pub(crate) fn slot(&mut self, name: T, timers: &mut Timers) -> Slot {
        self.find(name, timers).unwrap_or_else(|| self.add(name, timers))
    }

    pub(crate) fn cancel(&self, name: T, timers: &mut Timers) {
        if let Some(slot) = self.find(name, timers) {
            timers.timers[slot as usize].cancel();
        }
    }

    #[inline]
    fn find(&self, name: T, timers: &Timers) -> Option<Slot> {
        if self.0.len() > FEW {
            return timers.index.find(digest(&name), &|slot| self.name(slot) == name);
        }
        self.0.iter().position(|known| *known == name).map(|slot| slot as Slot)
    }

    #[inline(never)]
    fn add(&mut self, name: T, timers: &mut Timers) -> Slot {
        let order = |one, other| self.name(one).cmp(&self.name(other));
        let slot = timers.allocate(digest(&name), &|slot| digest(&self.name(slot)), &order);
        match self.0.get_mut(slot as usize) {
            Some(reused) => *reused = name,
            None => self.0.push(name),
        }
        slot
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::base::rng::Seed;
    use crate::base::time::Instant;
    use crate::machine::queue::Queue;

    /// Sets, resets and cancels timers at random, and compares those that expire with a map from
    /// name to deadline.
    fn agrees_with_a_map(names: u64) {
        let mut rng = Seed(names).stream("timers");
        let mut queue: Queue<Slot> = Queue::new();
        let (mut timers, mut twin) = (Timers::default(), BTreeMap::new());
        let mut slots = TimerNames::new();
        let mut fired = 0;
        for now in 0..20_000 {
            for _ in 0..rng.below(3) {
                let name = rng.below(names);
                if rng.below(4) == 0 {
                    slots.cancel(name, &mut timers);
                    twin.remove(&name);
                } else {
                    let due = queue.next_due(Instant::nanos(now + 1 + rng.below(4 * names)));
                    twin.insert(name, due);
                    let slot = slots.slot(name, &mut timers);
                    if timers.set(slot, due) {
                        queue.push(due, slot);
                    }
                }
            }
            while queue.peek().is_some_and(|due| due.at <= Instant::nanos(now)) {
                let (due, _, slot) = queue.pop().expect("peeked");
                match timers.expire(slot, due) {
                    Expiry::Fire => {
                        assert_eq!(twin.remove(&slots.name(slot)), Some(due));
                        fired += 1;
                    }
                    Expiry::Later(later) => {
                        queue.push(later, slot);
                    }
                    Expiry::Stale => {}
                }
            }
            assert!(twin.values().all(|due| due.at > Instant::nanos(now)), "a timer was missed");
        }
        assert!(fired > 1_000, "only {fired} fired");
        let mut pending: Vec<_> = timers.pending().into_iter().map(|(slot, due)| (slots.name(slot), due)).collect();
        pending.sort();
        assert_eq!(pending, twin.into_iter().collect::<Vec<_>>());
    }

    #[test]
    fn few_timers_fire_as_they_were_last_set() {
        agrees_with_a_map(2);
        agrees_with_a_map(FEW as u64);
    }

    #[test]
    fn many_timers_fire_as_they_were_last_set() {
        agrees_with_a_map(FEW as u64 + 1);
        agrees_with_a_map(500);
    }
}
