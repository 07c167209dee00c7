//! The monitor of priority queues.
//!
//! **Windows.** A value can be taken only at a moment outside the zones of all smaller priorities
//! (Lee & Mathur 2025). Its take happens at the first such moment, and its insertion as late as
//! possible. It is then inside only during zones, so it blocks no take that it need not block. A
//! call that found the queue empty is a take of the largest priority.
//!
//! **Ties.** The values of one priority are a [queue](super::queue) whose takes begin at those
//! moments. Of the values that can be next, the one that can be taken first goes first. So the
//! values whose zones end before a free moment precede all others, and the moment stays free.
//!
//! **Lost takes.** A value that no call took has a deadline if it would block a take. There is a
//! contradiction if the lost takes are too few or too late for the deadlines. Otherwise they are
//! lent in the order of the deadlines. That can delay other takes and cause more deadlines, so it
//! is repeated a few times before the search decides.

use std::collections::BTreeMap;

use super::queue::{in_queue, out_of_order};
use super::{Buffer, Conflict, Item, NEVER, Stuck, Time, chain};
use crate::check::packed::PackedSort;

/// Number of attempts to lend the lost takes.
const ROUNDS: usize = 8;

/// The first moment of a take, which is right after this event, and the event before which its last
/// moment lies.
type Window = (Time, Time);

/// The position of a call in the linearization: its moment, its phase in that moment, and a serial
/// number. Insertions of values that stay come after all takes of their moment.
type Position = (Time, bool, usize);

/// Orders the calls on a priority queue. `priorities` has the priority of each insertion.
pub(super) fn arrange(buffer: &Buffer, priorities: &[u64]) -> Result<Vec<u32>, Stuck> {
    let monitor = Monitor { buffer, priorities };
    let mut items = buffer.items.clone();
    items.packed_sort_by_key(|item| priorities[item.put as usize]);
    if buffer.lost.is_empty() {
        return monitor.schedule(&items).map_err(Stuck::Contradiction);
    }
    let taken: Vec<Item> = items.iter().filter(|item| item.take.is_some()).copied().collect();
    monitor.schedule(&taken).map_err(Stuck::Contradiction)?;
    let mut windows = monitor.windows(&items, |item| item.take.is_some());
    for round in 0..ROUNDS {
        let mut lent = items.clone();
        for (number, (deadline, index)) in monitor.deadlines(&items, &windows).into_iter().enumerate() {
            let lost = buffer.lost.get(number);
            if round == 0 && deadline < NEVER && lost.is_none_or(|lost| lost.from >= deadline) {
                return Err(Stuck::Contradiction(Vec::new()));
            }
            if let Some(lost) = lost {
                (lent[index].take, lent[index].c) = (Some(lost.call), lost.from);
            }
        }
        if let Ok(order) = monitor.schedule(&lent) {
            return Ok(order);
        }
        for (window, (first, _)) in windows.iter_mut().zip(monitor.windows(&lent, |_| true)) {
            window.0 = window.0.max(first.min(window.1.saturating_sub(2)));
        }
    }
    Err(Stuck::Unclear)
}

struct Monitor<'a> {
    buffer: &'a Buffer,
    priorities: &'a [u64],
}

impl Monitor<'_> {
    /// Splits items that are sorted by priority into those of each priority.
    fn ties<'i>(&self, items: &'i [Item]) -> Vec<&'i [Item]> {
        items.chunk_by(|one, other| self.priorities[one.put as usize] == self.priorities[other.put as usize]).collect()
    }

    /// Returns the window of each item's take, then that of each call that found no value.
    fn windows(&self, items: &[Item], blocks: fn(&Item) -> bool) -> Vec<Window> {
        let mut zones = Zones::default();
        let mut windows = Vec::with_capacity(items.len() + self.buffer.empties.len());
        for tie in self.ties(items) {
            windows.extend(tie.iter().map(|item| zones.window(item.c.max(item.a), item.d)));
            tie.iter().filter(|item| item.b < item.c && blocks(item)).for_each(|item| zones.add(item.b, item.c));
        }
        windows.extend(self.buffer.empties.iter().map(|empty| zones.window(empty.from, empty.to)));
        windows
    }

    /// Returns the calls in an order that explains them, or some that contradict each other.
    fn schedule(&self, items: &[Item]) -> Result<Vec<u32>, Conflict> {
        let windows = self.windows(items, |_| true);
        let mut calls: Vec<(Position, u32)> = Vec::with_capacity(2 * windows.len());
        let mut begin = 0;
        for tie in self.ties(items) {
            let blockers = |item: &Item, end: Time| chain(items[..begin].iter(), item.c.max(item.a), end);
            let mut queue = tie.to_vec();
            for (item, &(first, _)) in queue.iter_mut().zip(&windows[begin..]) {
                if first > item.d {
                    return Err(item.calls().chain(blockers(item, item.d)).collect());
                }
                (item.b, item.c) = (item.b.min(item.d), first);
            }
            if let Some(pair) = out_of_order(&queue) {
                let earlier = tie.iter().find(|item| item.put == pair[0]).expect("it is one of the tie");
                let later = tie.iter().find(|item| item.take == pair.last().copied()).expect("it is one of the tie");
                return Err([pair, blockers(earlier, later.d)].concat());
            }
            queue.packed_sort_by_key(|item| item.c);
            place(&mut in_queue(queue), &mut calls);
            begin += tie.len();
        }
        for (empty, &(first, _)) in self.buffer.empties.iter().zip(&windows[begin..]) {
            if first > empty.to {
                return Err([vec![empty.call], chain(items.iter(), empty.from, empty.to)].concat());
            }
            calls.push(((first, false, calls.len()), empty.call));
        }
        calls.sort_unstable();
        Ok(calls.into_iter().map(|(_, call)| call).collect())
    }

    /// Returns the deadline and the index of each item that no call took, the earliest first.
    fn deadlines(&self, items: &[Item], windows: &[Window]) -> Vec<(Time, usize)> {
        let mut takes = Deadlines::default();
        windows[items.len()..].iter().for_each(|&(first, end)| takes.add(first, end));
        let mut deadlines = Vec::new();
        let mut end = items.len();
        for tie in self.ties(items).into_iter().rev() {
            let indices = end - tie.len()..end;
            let (taken, stayed): (Vec<usize>, Vec<usize>) = indices.partition(|&index| items[index].take.is_some());
            // A value blocks those of its own priority only if they are inserted later.
            taken.iter().for_each(|&index| takes.add(items[index].a, windows[index].1));
            deadlines.extend(stayed.into_iter().map(|index| (takes.after(items[index].b), index)));
            taken.iter().for_each(|&index| takes.add(windows[index].0, windows[index].1));
            end -= tie.len();
        }
        deadlines.sort_unstable();
        deadlines
    }
}

/// Places the calls of one priority, whose items are in the order of the queue: each take as early
/// as possible, and each insertion as late as possible.
fn place(queue: &mut [Item], calls: &mut Vec<(Position, u32)>) {
    for index in 1..queue.len() {
        queue[index].c = queue[index].c.max(queue[index - 1].c);
    }
    let mut put = NEVER;
    for item in queue.iter_mut().rev() {
        put = put.min(item.b - 2).min(item.c);
        item.b = put;
    }
    for item in queue {
        calls.push(((item.b, item.b < item.c, calls.len()), item.put));
        if let Some(take) = item.take.filter(|_| item.c < NEVER) {
            calls.push(((item.c, false, calls.len()), take));
        }
    }
}

/// A union of zones, as the beginnings and ends of disjoint intervals.
#[derive(Default)]
struct Zones(BTreeMap<Time, Time>);

impl Zones {
    /// Returns the interval that covers the moment right after an event.
    fn around(&self, event: Time) -> Option<(Time, Time)> {
        self.0.range(..=event).next_back().map(|(&from, &to)| (from, to)).filter(|&(_, to)| event < to)
    }

    /// Returns the window of the free moments between two events.
    fn window(&self, from: Time, to: Time) -> Window {
        (self.around(from).map_or(from, |zone| zone.1), self.around(to - 2).map_or(to, |zone| zone.0))
    }

    fn add(&mut self, mut from: Time, mut to: Time) {
        while let Some((&begin, &end)) = self.0.range(..=to).next_back().filter(|&(_, &end)| end >= from) {
            (from, to) = (from.min(begin), to.max(end));
            self.0.remove(&begin);
        }
        self.0.insert(from, to);
    }
}

/// For each moment: the deadline of a value that is inside by then. Both increase together.
#[derive(Default)]
struct Deadlines(BTreeMap<Time, Time>);

impl Deadlines {
    fn after(&self, moment: Time) -> Time {
        self.0.range(moment..).next().map_or(NEVER, |(_, &deadline)| deadline)
    }

    fn add(&mut self, moment: Time, deadline: Time) {
        if self.after(moment) <= deadline {
            return;
        }
        while let Some((&earlier, _)) = self.0.range(..=moment).next_back().filter(|&(_, &other)| other >= deadline) {
            self.0.remove(&earlier);
        }
        self.0.insert(moment, deadline);
    }
}
