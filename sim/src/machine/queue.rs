//! The queue of pending events: a calendar for the next half second, and a 4-ary heap for later
//! events and for those that find their bucket crowded.
//!
//! Events are ordered by `(instant, rank)`, and no two keys are equal, so the order of ties never
//! depends on where an event waits.

use std::cmp::Ordering;

use crate::base::sort::CompactSort;
use crate::base::time::Instant;

/// The order of events at one instant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Rank(u64);

impl Rank {
    const CLASS: u32 = 60;

    /// The end of the injected fault of this index: before everything else at its instant.
    pub(crate) fn fault_end(applied: usize) -> Rank {
        Rank(applied as u64)
    }

    /// The heal: after faults that end at the same instant, before those that begin.
    pub(crate) const HEAL: Rank = Rank(1 << Rank::CLASS);

    /// The reseed of this index: before the faults that begin, so that branches share a snapshot.
    pub(crate) fn reseed(index: usize) -> Rank {
        Rank(Rank::HEAL.0 + 1 + index as u64)
    }

    /// The injection of the planned fault of this index.
    pub(crate) fn fault_start(planned: usize) -> Rank {
        Rank((2 << Rank::CLASS) + planned as u64)
    }

    /// Everything else, in the order in which it was queued.
    fn ordinary(sequence: u64) -> Rank {
        Rank((3 << Rank::CLASS) + sequence)
    }

    /// The deadline for recovery: after everything else at its instant.
    pub(crate) const DEADLINE: Rank = Rank(4 << Rank::CLASS);
}

/// The position of an event in time. Unique.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Due {
    pub(crate) at: Instant,
    pub(crate) rank: Rank,
}

impl Due {
    /// Moves an ordinary event ahead of the other ordinary events of its instant.
    pub(crate) fn ahead(self) -> Due {
        Due { rank: Rank(self.rank.0 - (1 << (Rank::CLASS - 1))), ..self }
    }

    /// Returns both in one number. The queue compares two positions more often than it does
    /// anything else, and so the comparison needs no branch.
    #[inline]
    fn number(self) -> u128 {
        u128::from(self.at.as_nanos()) << 64 | u128::from(self.rank.0)
    }
}

impl Ord for Due {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.number().cmp(&other.number())
    }
}

impl PartialOrd for Due {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[derive(Clone, Copy)]
struct Entry {
    due: Due,
    slot: u32,
}

/// A bucket covers 2¹⁷ ns.
const WIDTH: u32 = 17;
const BUCKETS: usize = 4096;
/// An event goes to the heap if this many precede it in its bucket.
const MAX_SCAN: usize = 6;
const NONE: u32 = u32::MAX;

#[derive(Clone, Copy)]
struct Pending<E> {
    due: Due,
    /// The next slot of its bucket, or of the free list.
    next: u32,
    event: E,
}

/// Pending events, earliest first.
#[derive(Clone)]
pub(crate) struct Queue<E> {
    slots: Vec<Pending<E>>,
    /// The head of the free list.
    free: u32,
    len: usize,
    /// The earliest event of each bucket whose bit is set.
    heads: Box<[u32; BUCKETS]>,
    /// One bit for each bucket that is not empty.
    bits: [u64; BUCKETS / 64],
    /// Number of the present bucket. Invariant: the calendar holds only the `BUCKETS` from here on.
    today: u64,
    heap: Vec<Entry>,
    sequence: u64,
}

impl<E: Copy> Queue<E> {
    pub(crate) fn new() -> Queue<E> {
        let (heads, bits) = (Box::new([NONE; BUCKETS]), [0; BUCKETS / 64]);
        Queue { slots: Vec::new(), free: NONE, len: 0, heads, bits, today: 0, heap: Vec::new(), sequence: 0 }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Returns the position for the next ordinary event at `at`. Each call returns a later one.
    #[inline]
    pub(crate) fn next_due(&mut self, at: Instant) -> Due {
        self.sequence += 1;
        Due { at, rank: Rank::ordinary(self.sequence) }
    }

    /// Adds an event, and returns the slot that holds it.
    #[inline(always)]
    pub(crate) fn push(&mut self, due: Due, event: E) -> u32 {
        if self.free == NONE {
            self.grow(due, event);
        }
        let slot = self.free;
        let place = &mut self.slots[slot as usize];
        self.free = place.next;
        *place = Pending { due, next: NONE, event };
        self.len += 1;
        let day = due.at.as_nanos() >> WIDTH;
        let bucket = day as usize % BUCKETS;
        if day.wrapping_sub(self.today) < BUCKETS as u64 && self.bits[bucket / 64] & 1 << (bucket % 64) == 0 {
            self.bits[bucket / 64] |= 1 << (bucket % 64);
            self.heads[bucket] = slot;
        } else {
            self.insert_sorted(due, slot);
        }
        slot
    }

    #[cold]
    fn grow(&mut self, due: Due, event: E) {
        self.free = self.slots.len() as u32;
        self.slots.push(Pending { due, next: NONE, event });
    }

    /// Adds an event whose bucket is occupied or outside the calendar.
    #[inline(never)]
    fn insert_sorted(&mut self, due: Due, slot: u32) {
        let day = due.at.as_nanos() >> WIDTH;
        if day.wrapping_sub(self.today) < BUCKETS as u64 {
            let head = &mut self.heads[day as usize % BUCKETS];
            let (mut before, mut next) = (NONE, *head);
            for _ in 0..MAX_SCAN {
                match self.slots.get(next as usize) {
                    Some(place) if place.due.number() < due.number() => (before, next) = (next, place.next),
                    _ => {
                        self.slots[slot as usize].next = next;
                        *self.slots.get_mut(before as usize).map_or(head, |place| &mut place.next) = slot;
                        return;
                    }
                }
            }
        }
        self.sift_up(Entry { due, slot });
    }

    /// Returns the slots of the selected events that are due after `limit`, earliest first.
    pub(crate) fn later_than(&self, limit: Instant, selects: &dyn Fn(&E) -> bool) -> Vec<u32> {
        let mut slots = self.occupied();
        slots.retain(|&slot| self.slots[slot as usize].due.at > limit && selects(&self.slots[slot as usize].event));
        slots.compact_sort_by_key(|&slot| self.slots[slot as usize].due);
        slots
    }

    pub(crate) fn due(&self, slot: u32) -> Due {
        self.slots[slot as usize].due
    }

    /// Moves the events in these slots to `at`, in this order, and returns them. Slots stay.
    pub(crate) fn reschedule(&mut self, slots: &[u32], at: Instant) -> Vec<E> {
        let occupied = self.occupied();
        for &slot in slots {
            self.slots[slot as usize].due = self.next_due(at);
        }
        // The heap takes any event.
        self.bits = [0; BUCKETS / 64];
        self.heap.clear();
        occupied.into_iter().for_each(|slot| self.sift_up(Entry { due: self.slots[slot as usize].due, slot }));
        slots.iter().map(|&slot| self.slots[slot as usize].event).collect()
    }

    /// Returns the pending events, in the order of their slots.
    pub(crate) fn events(&self) -> impl Iterator<Item = E> {
        self.occupied().into_iter().map(|slot| self.slots[slot as usize].event)
    }

    fn occupied(&self) -> Vec<u32> {
        let mut is_free = vec![false; self.slots.len()];
        let mut free = self.free;
        while free != NONE {
            is_free[free as usize] = true;
            free = self.slots[free as usize].next;
        }
        (0..self.slots.len() as u32).filter(|&slot| !is_free[slot as usize]).collect()
    }

    #[cfg(test)]
    pub(crate) fn peek(&self) -> Option<Due> {
        self.clone().pop().map(|(due, ..)| due)
    }

    #[cfg(test)]
    pub(crate) fn pop(&mut self) -> Option<(Due, u32, E)> {
        self.pop_until(Instant::MAX)
    }

    /// Removes the earliest event, unless it is after `end`. Returns it with its position and slot.
    #[inline(always)]
    pub(crate) fn pop_until(&mut self, end: Instant) -> Option<(Due, u32, E)> {
        let slot = 'found: {
            if self.len > self.heap.len() {
                let mut bucket = self.today as usize % BUCKETS;
                let mut bits = self.bits[bucket / 64] >> (bucket % 64);
                while bits == 0 {
                    bucket = ((bucket | 63) + 1) % BUCKETS;
                    bits = self.bits[bucket / 64];
                }
                let bucket = (bucket + bits.trailing_zeros() as usize) % BUCKETS;
                let slot = self.heads[bucket];
                let Pending { due, next, .. } = self.slots[slot as usize];
                if self.heap.first().is_none_or(|far| due.number() < far.due.number()) {
                    if due.at > end {
                        return None;
                    }
                    self.heads[bucket] = next;
                    self.bits[bucket / 64] ^= u64::from(next == NONE) << (bucket % 64);
                    self.today = due.at.as_nanos() >> WIDTH;
                    break 'found slot;
                }
            }
            self.pop_heap(end)?
        };
        let place = &mut self.slots[slot as usize];
        place.next = std::mem::replace(&mut self.free, slot);
        self.len -= 1;
        Some((place.due, slot, place.event))
    }

    #[inline(never)]
    fn pop_heap(&mut self, end: Instant) -> Option<u32> {
        let first = *self.heap.first().filter(|first| first.due.at <= end)?;
        let last = self.heap.pop()?;
        if !self.heap.is_empty() {
            self.sift_down(last);
        }
        self.today = self.today.max(first.due.at.as_nanos() >> WIDTH);
        Some(first.slot)
    }

    #[inline(never)]
    fn sift_up(&mut self, entry: Entry) {
        let mut place = self.heap.len();
        self.heap.push(entry);
        while place > 0 {
            let parent = (place - 1) / 4;
            if self.heap[parent].due <= entry.due {
                break;
            }
            self.heap[place] = self.heap[parent];
            place = parent;
        }
        self.heap[place] = entry;
    }

    /// Inserts `entry` at the root, which is free, and moves it down to its position.
    #[inline]
    fn sift_down(&mut self, entry: Entry) {
        let heap = &mut self.heap[..];
        let key = entry.due.number();
        let earlier = |one: (usize, u128), other: (usize, u128)| if other.1 < one.1 { other } else { one };
        let mut place = 0;
        loop {
            let child = 4 * place + 1;
            let at = |other: usize| (child + other, heap[child + other].due.number());
            let least = if child + 4 <= heap.len() {
                earlier(earlier(at(0), at(1)), earlier(at(2), at(3)))
            } else if child < heap.len() {
                (1..heap.len() - child).map(at).fold(at(0), earlier)
            } else {
                break;
            };
            if key <= least.1 {
                break;
            }
            heap[place] = heap[least.0];
            place = least.0;
        }
        heap[place] = entry;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::base::rng::Seed;

    #[test]
    fn events_come_in_order_whatever_the_order_of_asking() {
        let mut rng = Seed(1).stream("queue");
        let mut queue = Queue::new();
        let mut twin = BTreeMap::new(); // Slow and obviously right.
        for step in 0..20_000_u64 {
            if rng.below(100) < 52 {
                let due = queue.next_due(Instant::nanos(rng.below(50)));
                queue.push(due, step);
                twin.insert(due, step);
            } else {
                let popped = queue.pop().map(|(due, _, event)| (due, event));
                assert_eq!(popped, twin.pop_first());
            }
            assert_eq!(queue.len(), twin.len());
            assert_eq!(queue.peek(), twin.first_key_value().map(|(due, _)| *due));
        }
        assert!(queue.len() > 100, "the test must have kept events pending");
    }

    /// The horizons cover crowded buckets, many turns of the calendar, and events beyond it.
    #[test]
    fn calendar_and_heap_together_match_a_sorted_map() {
        let year = (BUCKETS as u64) << WIDTH;
        for horizon in [3, 4 << WIDTH, year / 2, year + (1 << WIDTH), 50 * year] {
            let mut rng = Seed(horizon).stream("queue");
            let (mut queue, mut reference, mut now) = (Queue::new(), BTreeMap::new(), 0);
            for step in 0..50_000_u64 {
                let at = Instant::nanos(now + (rng.below(horizon) >> (4 * rng.below(3))));
                if rng.below(100) < if step % 2_000 < 500 { 60 } else { 30 } {
                    let due = queue.next_due(at);
                    queue.push(due, step);
                    reference.insert(due, step);
                } else {
                    let first = reference.first_entry().filter(|first| first.key().at <= at);
                    let expected = first.map(|first| first.remove_entry());
                    assert_eq!(queue.pop_until(at).map(|(due, _, event)| (due, event)), expected);
                    now = expected.map_or(now, |(due, _)| due.at.as_nanos());
                }
                assert_eq!(queue.len(), reference.len());
            }
            assert!(now > 10 * horizon, "time must advance");
        }
    }

    #[test]
    fn at_one_instant_faults_come_first_and_deadlines_last() {
        let at = Instant::nanos(7);
        let mut queue = Queue::new();
        let ordinary = queue.next_due(at);
        queue.push(Due { at, rank: Rank::DEADLINE }, "deadline");
        queue.push(ordinary, "ordinary");
        queue.push(Due { at, rank: Rank::fault_start(0) }, "strike");
        queue.push(Due { at, rank: Rank::HEAL }, "heal");
        queue.push(Due { at, rank: Rank::fault_end(9) }, "undo");
        let order: Vec<&str> = std::iter::from_fn(|| queue.pop()).map(|(_, _, event)| event).collect();
        assert_eq!(order, ["undo", "heal", "strike", "ordinary", "deadline"]);
    }
}
