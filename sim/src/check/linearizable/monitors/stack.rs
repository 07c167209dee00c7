//! The monitor of stacks.
//!
//! - A value without a zone can be taken right after it is put, at a moment within both its calls.
//!   No other call notices.
//! - Of the other values, those whose zones overlap, directly or through others, form a *tower*:
//!   the stack is not empty at any of its moments, from the first `b` to the last `c`.
//! - So one value lies at the bottom all the time. Its put can come before everything else in the
//!   tower (its `a` is before all `b`), and its take after everything else (its `d` is after all
//!   `c`). If there is no such value, that is a contradiction.
//! - If there are several, any will do: in a linearization, the put and the take of one can be
//!   moved to the beginning and the end of the tower, because every other value that is inside
//!   together with it then lies above it.
//! - Without it the rest falls into towers again, one after another, which are independent. So all
//!   values are removed one by one, each in logarithmic time.
//! - If a tower has no bottom and never ends, a lost take took one of its values: of those that
//!   stayed, the one that was put in first. Before it was put in, the others did without it.

use super::cover::Cover;
use super::empty::Moment;
use super::peaks::Peaks;
use super::{Conflict, Item, Lost, NEVER, Stuck, Time, chain};
use crate::check::packed::PackedSort;

/// Orders the calls of all items and of those that found no value, if there is an order.
pub(super) fn arrange(items: Vec<Item>, moments: &[Moment], lost: &[Lost]) -> Result<Vec<u32>, Stuck> {
    let mut towers = Towers::new(items.clone(), moments, lost, Lending::Each);
    let calls = match towers.lend_before(moments).and_then(|()| towers.take_down()) {
        Ok(()) => return Ok(towers.linearized()),
        Err(calls) => calls,
    };
    if towers.deadlines.is_empty() {
        return Err(Stuck::Contradiction(calls));
    }
    let mut towers = Towers::new(items, &[], lost, Lending::First);
    let explained = towers.take_down().is_ok() && towers.has_enough(lost);
    Err(if explained { Stuck::Unclear } else { Stuck::Contradiction(Vec::new()) })
}

/// How lost takes are lent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Lending {
    /// Each lost take once, as it can have been.
    Each,
    /// The first lost take to all values, as long as there are enough takes. A history that cannot
    /// be explained like this cannot be explained at all.
    First,
}

struct Towers {
    /// The values that have a zone, in the order of the ends of their puts. From here on, they are
    /// named by their indices here.
    items: Vec<Item>,
    /// Whether each of them was removed.
    gone: Vec<bool>,
    /// Number of removed values at the beginning.
    first: usize,
    /// Values that are taken right after they are put.
    pairs: Vec<Item>,
    /// The complements of `a`, for values that are not known to be put in before everything else in
    /// their tower.
    begins: Peaks,
    /// `d`, for the other values.
    ends: Peaks,
    /// The zones of all values that were not removed.
    cover: Cover,
    /// The values that no call took, the last first. It may still list removed ones.
    stayed: Vec<usize>,
    /// The lost takes, in the order of their invocations.
    lost: Vec<Lost>,
    /// For each lost take, its index plus one; 0 once it is lent.
    unlent: Peaks,
    /// The index of the first lost take that can still be lent.
    first_unlent: usize,
    lending: Lending,
    /// The moments before which the takes that were lent must have been invoked.
    deadlines: Vec<Time>,
    /// The moments at which the stack is found empty, the last first.
    empties: Vec<Moment>,
    /// Values that lie below those that are being removed, with the ends of their towers.
    below: Vec<(Item, Time)>,
    /// The calls in order, each with the moment before which it cannot take effect.
    order: Vec<(Time, u32)>,
}

impl Towers {
    fn new(items: Vec<Item>, moments: &[Moment], lost: &[Lost], lending: Lending) -> Towers {
        let (mut items, pairs): (Vec<Item>, Vec<Item>) = items.into_iter().partition(|item| item.b < item.c);
        items.packed_sort_by_key(|item| item.b);
        let ends = items.iter().flat_map(|item| [item.b, item.c]);
        let mut cover = Cover::new(ends.chain(lost.iter().map(|lost| lost.from)).chain([NEVER]).collect());
        items.iter().for_each(|item| cover.add(item.b, item.c, 1));
        Towers {
            gone: vec![false; items.len()],
            first: 0,
            pairs,
            begins: Peaks::new(items.iter().map(|item| !item.a)),
            ends: Peaks::new(items.iter().map(|_| 0)),
            cover,
            stayed: (0..items.len()).rev().filter(|&place| items[place].take.is_none()).collect(),
            lost: lost.to_vec(),
            unlent: Peaks::new((0..lost.len()).map(|index| index as Time + 1)),
            first_unlent: 0,
            lending,
            deadlines: Vec::new(),
            empties: moments.iter().rev().copied().collect(),
            below: Vec::new(),
            order: Vec::new(),
            items,
        }
    }

    /// Lends takes so that every value that was put in before one of these moments has been taken
    /// before it.
    fn lend_before(&mut self, moments: &[Moment]) -> Result<(), Conflict> {
        for moment in moments {
            while self.first_stayed().is_some_and(|place| self.items[place].b < moment.at) {
                if !self.lend(moment.at) {
                    return Err(Vec::new());
                }
            }
        }
        Ok(())
    }

    /// Removes all values, always one at the bottom of the first tower.
    fn take_down(&mut self) -> Result<(), Conflict> {
        while let Some(from) = self.begin() {
            let to = self.cover.free_from(from);
            let tower = self.first..self.items.partition_point(|item| item.b < to);
            while let Some((begin, place)) = self.begins.largest(tower.clone()).filter(|&(begin, _)| !begin < from) {
                assert_eq!(!begin, self.items[place].a);
                self.begins.set(place, 0);
                self.ends.set(place, self.items[place].d);
            }
            match self.ends.largest(tower) {
                Some((end, bottom)) if to < end => self.take_away(bottom, from, to),
                last => {
                    let last = last.map_or(0, |(end, _)| end);
                    if to < NEVER || !self.lend(last) {
                        let left = (0..self.items.len()).filter(|&place| !self.gone[place]);
                        return Err(chain(left.map(|place| &self.items[place]), from, to));
                    }
                }
            }
        }
        self.come_to(NEVER);
        Ok(())
    }

    /// Returns where the first tower begins, if there is one.
    fn begin(&mut self) -> Option<Time> {
        while *self.gone.get(self.first)? {
            self.first += 1;
        }
        Some(self.items[self.first].b)
    }

    /// Removes the value at the bottom of a tower. The values above it come next.
    fn take_away(&mut self, bottom: usize, from: Time, to: Time) {
        self.come_to(from);
        let item = self.items[bottom];
        self.order.push((item.a, item.put));
        self.below.push((item, to));
        self.remove(bottom);
    }

    /// Ends the towers that end before this moment. Then places the calls before it that found the
    /// stack empty, if it is in no tower.
    fn come_to(&mut self, moment: Time) {
        while let Some((item, _)) = self.below.pop_if(|(_, to)| *to < moment) {
            self.order.extend(item.take.map(|take| (item.c, take)));
        }
        if self.below.is_empty() {
            while let Some(Moment { at, call }) = self.empties.pop_if(|empty| empty.at < moment) {
                self.order.push((at, call));
            }
        }
    }

    /// Returns the first remaining value that no call took.
    fn first_stayed(&mut self) -> Option<usize> {
        while self.stayed.pop_if(|place| self.gone[*place]).is_some() {}
        self.stayed.last().copied()
    }

    fn remove(&mut self, place: usize) {
        let item = self.items[place];
        self.gone[place] = true;
        self.begins.set(place, 0);
        self.ends.set(place, 0);
        self.cover.add(item.b, item.c, -1);
    }

    /// Lends a lost take that was invoked before a deadline to the value that was put in first, of
    /// those that stayed. Returns whether there is one.
    fn lend(&mut self, deadline: Time) -> bool {
        let Some(place) = self.first_stayed() else { return false };
        let item = self.items[place];
        let Some(lost) = self.choose(item.b, deadline) else { return false };
        self.deadlines.push(deadline);
        self.stayed.pop();
        let mut lent = item;
        lent.lend(lost);
        if lent.b < lent.c {
            self.items[place] = lent;
            self.cover.add(lent.c, item.c, -1);
        } else {
            self.remove(place);
            self.pairs.push(lent);
        }
        true
    }

    /// Returns a lost take that was invoked before a deadline: the last of those that leave a value
    /// without a zone, or else the first.
    fn choose(&mut self, put: Time, deadline: Time) -> Option<Lost> {
        let first = *self.lost.get(self.first_unlent).filter(|lost| lost.from < deadline)?;
        if self.lending == Lending::First {
            return Some(first);
        }
        let before = self.lost.partition_point(|lost| lost.from < put.min(deadline));
        let chosen = self.unlent.largest(0..before).map_or(self.first_unlent, |(_, index)| index);
        self.unlent.set(chosen, 0);
        let is_lent = |&index: &usize| self.unlent.largest(index..index + 1).is_none();
        self.first_unlent += (self.first_unlent..self.lost.len()).take_while(is_lent).count();
        Some(self.lost[chosen])
    }

    /// Returns whether each value that a take was lent to can have had its own.
    fn has_enough(&mut self, lost: &[Lost]) -> bool {
        self.deadlines.sort_unstable();
        self.deadlines.len() <= lost.len()
            && self.deadlines.iter().zip(lost).all(|(deadline, lost)| lost.from < *deadline)
    }

    /// Returns all calls, each as early as possible.
    fn linearized(self) -> Vec<u32> {
        let mut now = 0;
        let in_order = self.order.iter().map(|&(from, call)| {
            now = now.max(from);
            (now, call)
        });
        let pairs = self.pairs.iter().flat_map(|item| item.calls().map(|call| (item.a.max(item.c), call)));
        let mut calls: Vec<(Time, u32)> = in_order.chain(pairs).collect();
        // Much of this is one sorted run, which the standard stable sort exploits.
        calls.sort_by_key(|&(moment, _)| moment);
        calls.into_iter().map(|(_, call)| call).collect()
    }
}
