//! The order of events, where lines are not in it: tables of operations, and logs of several
//! clients, one behind the other.
//!
//! Only the order of events decides what happened before what. It is that of their indices, or else
//! of their times, or else of the lines.

use std::collections::BTreeSet;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::intern::Table;

use super::event::Mistake;
use super::time::Time;

/// An operation, by the places of its events among all.
#[derive(Clone, Copy, Debug)]
pub(super) struct Interval {
    pub(super) process: u32,
    pub(super) key: u32,
    pub(super) invoked: u32,
    pub(super) returned: Option<u32>,
}

/// Another order of the events.
#[derive(Debug, Default)]
pub(super) struct Order {
    /// The events of all operations, by their present places.
    pub(super) events: Vec<u32>,
    /// The invocations that are not known to follow all that their process did before.
    pub(super) detached: BTreeSet<u32>,
    /// What a reader of the verdict should know.
    pub(super) notes: Vec<String>,
    /// If times are so coarse that this order says more than is known: one that says less.
    pub(super) looser: Option<Box<Order>>,
}

/// The times, or the indices, of events.
#[derive(Debug)]
struct Marks<T> {
    all: Vec<T>,
    /// The first line whose mark is below that of the event before, and the place of its event.
    backwards: Option<(u64, u32)>,
    /// The first line without one.
    missing: Option<u64>,
}

impl<T> Default for Marks<T> {
    fn default() -> Marks<T> {
        Marks { all: Vec::new(), backwards: None, missing: None }
    }
}

impl<T: Ord> Marks<T> {
    fn see(&mut self, line: u64, mark: Option<T>) {
        let Some(mark) = mark else {
            self.missing.get_or_insert(line);
            return;
        };
        if self.all.last().is_some_and(|last| *last > mark) {
            self.backwards.get_or_insert((line, self.all.len() as u32));
        }
        self.all.push(mark);
    }
}

/// Watches the times and indices of events.
#[derive(Debug, Default)]
pub(super) struct Clock {
    times: Marks<Time>,
    indices: Marks<u64>,
}

impl Clock {
    pub(super) fn see(&mut self, line: u64, time: Option<Time>, index: Option<u64>) {
        self.times.see(line, time);
        self.indices.see(line, index);
    }

    /// Returns whether neither times nor indices ever decrease, so that the lines are in order.
    pub(super) fn is_monotonic(&self) -> bool {
        self.times.backwards.is_none() && self.indices.backwards.is_none()
    }

    /// Returns the order of events that were recorded one by one, unless it is that of the lines.
    ///
    /// # Errors
    /// If it is not that of the lines, and not known either.
    pub(super) fn of_events(self, operations: &[Interval]) -> Result<Option<Order>, Mistake> {
        let noted = |mut order: Order, marks: &str, line: u64| {
            let judged = format!("events are checked in the order of their {marks}");
            order.notes.insert(0, format!("the {marks} decrease at line {line}: {judged}"));
            Ok(Some(order))
        };
        if self.indices_count_events(operations) {
            let index = |event: &u32| self.indices.all[*event as usize];
            let mut events: Vec<u32> = operations.iter().flat_map(Interval::events).collect();
            events.compact_sort_by_key(index);
            let unique = events.is_sorted_by(|one, other| index(one) < index(other));
            match self.indices.backwards {
                None if unique => {
                    let note = |(line, _)| {
                        format!(
                            "the timestamps decrease at line {line}, but the indices do not: events are checked in \
                             index order"
                        )
                    };
                    return Ok(self.times.backwards.map(note).map(|note| Order {
                        events,
                        notes: vec![note],
                        ..Order::default()
                    }));
                }
                Some((line, _)) if unique => return noted(Order { events, ..Order::default() }, "indices", line),
                Some((line, event)) if self.times.missing.is_some() && begins_another_log(operations, event) => {
                    let given = "the indices restart, as if several logs were concatenated";
                    return Err(Mistake::new(line, given, "give every event a `time` or a unique `index`"));
                }
                _ => {}
            }
        }
        let Some((line, _)) = self.times.backwards else { return Ok(None) };
        self.all_are_timed(line)?;
        let mut last: Vec<Option<Time>> = vec![None; processes(operations)];
        let goes_back = |operation: &Interval| {
            let mut times = operation.events().map(|event| self.times.all[event as usize]);
            times.any(|time| last[operation.process as usize].replace(time) > Some(time))
        };
        if operations.iter().any(goes_back) {
            let allowed = "sort the lines by timestamp, or omit the timestamps if the lines are already in order";
            return Err(Mistake::new(line, "the timestamps decrease, even within a single process", allowed));
        }
        noted(by_time(operations, &self.times.all), "times", line)
    }

    /// Returns the order of operations that were recorded with both of their times, in any order.
    ///
    /// # Errors
    /// If an event among them has no time.
    pub(super) fn of_operations(self, mut operations: Vec<Interval>) -> Result<Order, Mistake> {
        self.all_are_timed(self.times.missing.unwrap_or(1))?;
        let time = |event: u32| self.times.all[event as usize];
        operations.compact_sort_by_key(|one| (time(one.invoked), time(one.returned.unwrap_or(one.invoked))));
        Ok(by_time(&operations, &self.times.all))
    }

    fn all_are_timed(&self, line: u64) -> Result<(), Mistake> {
        self.times.missing.map_or(Ok(()), |untimed| {
            let given = format!("events are not in timestamp order, and line {untimed} has no timestamp");
            Err(Mistake::new(line, given, "events must be in order, or all have a `time`"))
        })
    }

    /// Returns whether all events have an index, which rises for each process. If not, `index`
    /// means something else in this history.
    fn indices_count_events(&self, operations: &[Interval]) -> bool {
        let mut last: Vec<Option<u64>> = vec![None; processes(operations)];
        let rises = |operation: &Interval| {
            let mut indices = operation.events().map(|event| self.indices.all[event as usize]);
            indices.all(|index| last[operation.process as usize].replace(index) < Some(index))
        };
        self.indices.missing.is_none() && operations.iter().all(rises)
    }
}

impl Interval {
    fn events(&self) -> impl Iterator<Item = u32> + use<> {
        [self.invoked].into_iter().chain(self.returned)
    }
}

/// Returns the number of processes, which are numbered from 0.
fn processes(operations: &[Interval]) -> usize {
    operations.iter().map(|one| one.process as usize + 1).max().unwrap_or(0)
}

/// Returns whether no process has events both before this one and from it on.
fn begins_another_log(operations: &[Interval], event: u32) -> bool {
    let mut before = vec![false; processes(operations)];
    for one in operations {
        before[one.process as usize] |= one.invoked < event;
    }
    operations.iter().all(|one| !before[one.process as usize] || one.events().all(|other| other < event))
}

/// Where an event stands among those of its time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Invocation,
    /// A return and the next invocation of a process whose order is kept.
    Succession,
    Return,
}

/// Orders events by time. Each process has its operations in order.
///
/// Operations that meet at one time are concurrent, but a process begins one after the other. No
/// order of events can say so for two processes at once without putting an operation of one before
/// that of the other. So there may be two orders: what holds in the stricter one holds, and what is
/// violated in the looser one is violated.
fn by_time(operations: &[Interval], times: &[Time]) -> Order {
    let (mut first, mut is_exact) = (Table::<_, Option<u32>>::default(), true);
    let strict = keeping(operations, times, &mut |time, before, _| {
        is_exact &= *first.at(time).get_or_insert(before.process) == before.process;
        true
    });
    // Keys are independent, so each can have the order of one process.
    let mut first = Table::<_, Option<u32>>::default();
    let mut is_first = |time, before: &Interval, next: &Interval| {
        before.key == next.key && *first.at((time, next.key)).get_or_insert(next.process) == next.process
    };
    Order { looser: (!is_exact).then(|| Box::new(keeping(operations, times, &mut is_first))), ..strict }
}

/// Orders events by time. `keeps` says whether two operations of a process that meet at a time
/// follow each other.
fn keeping(
    operations: &[Interval],
    times: &[Time],
    keeps: &mut dyn FnMut(Time, &Interval, &Interval) -> bool,
) -> Order {
    let time = |event: u32| times[event as usize];
    let mut phases = vec![Phase::Return; times.len()];
    // For each process: its last operation that returned, with that return.
    let mut last: Vec<Option<(&Interval, u32)>> = vec![None; processes(operations)];
    let mut order = Order::default();
    for one in operations {
        let start = one.invoked;
        phases[start as usize] = Phase::Invocation;
        if let Some((before, end)) = last[one.process as usize].filter(|(_, end)| time(*end) >= time(start)) {
            if time(end) == time(start) && keeps(time(end), before, one) {
                (phases[end as usize], phases[start as usize]) = (Phase::Succession, Phase::Succession);
            } else {
                order.detached.insert(start);
            }
        }
        if let Some(end) = one.returned {
            last[one.process as usize] = Some((one, end));
        }
    }
    order.events = operations.iter().flat_map(Interval::events).collect();
    order.events.compact_sort_by_key(|&event| (time(event), phases[event as usize]));
    if !order.detached.is_empty() {
        order.notes.push("operations of one process overlap: from there on, it is treated as a new process".to_owned());
    }
    order
}

/// Returns the order in which every operation begins right behind the one before it of its process.
pub(super) fn since_the_one_before(operations: &[Interval]) -> Order {
    let mut last = vec![0; processes(operations)];
    let mut ranked: Vec<(u32, u32)> = Vec::new();
    for operation in operations {
        let before = &mut last[operation.process as usize];
        ranked.push((*before, operation.invoked));
        if let Some(returned) = operation.returned {
            *before = returned;
            ranked.push((returned, returned));
        }
    }
    ranked.compact_sort();
    let note =
        "the history has no invocations: each operation may have started as soon as its process was idle".to_owned();
    Order { events: ranked.into_iter().map(|(_, event)| event).collect(), notes: vec![note], ..Order::default() }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::rng::Seed;

    use super::*;
    use crate::value::Value;

    #[test]
    fn one_operation_precedes_another_only_if_their_times_or_their_process_say_so() {
        let (mut kept, mut detached) = (0, 0);
        for seed in 0..2_000 {
            let mut rng = Seed(seed).stream("order");
            let (mut operations, mut times) = (Vec::new(), Vec::new());
            let mut now = [0; 3];
            for place in 0..8 {
                let process = rng.below(3) as usize;
                for _ in 0..2 {
                    now[process] += rng.below(3) as i64;
                    times.extend(Time::of(&Value::Int(now[process])));
                }
                operations.push(Interval {
                    process: process as u32,
                    key: 0,
                    invoked: 2 * place,
                    returned: Some(2 * place + 1),
                });
            }
            let strict = by_time(&operations, &times);
            let order = strict.looser.as_deref().unwrap_or(&strict);
            let place = |order: &Order, event: u32| order.events.iter().position(|other| *other == event).unwrap();
            for (one, other) in operations.iter().flat_map(|one| operations.iter().map(move |other| (one, other))) {
                let (end, start) = (one.returned.unwrap(), other.invoked);
                let follows = one.process == other.process && end < start && !order.detached.contains(&start);
                let earlier = times[end as usize] < times[start as usize];
                let is_known = earlier || one.process == other.process && end < start;
                assert!(!is_known || place(&strict, end) < place(&strict, start), "seed {seed}");
                assert_eq!(
                    place(order, end) < place(order, start),
                    earlier || follows,
                    "seed {seed}: {one:?} {other:?}"
                );
                kept += usize::from(follows && !earlier);
            }
            detached += order.detached.len();
        }
        assert!(kept > 1_000 && detached > 100, "{kept} {detached}");
    }
}
