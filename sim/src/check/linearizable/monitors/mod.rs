//! Monitors: fast checks of queues, stacks and priority queues whose values are put in at most once
//! each. They take near-linear time, whatever the concurrency.
//!
//! **Zones.** All look at four moments of each value: its put is invoked at `a` and returns at
//! `b`, its take is invoked at `c` and returns at `d`. If `b` is before `c`, the value is certainly
//! inside between them; that is its *zone*.
//! - So a call can have found the buffer empty only at a moment in no zone.
//! - Placing it at such a moment, if there is one, costs nothing: what has begun by then can be
//!   over by then, and the rest can come later.
//! - The remaining rules depend on the discipline: see [`queue`], [`stack`] and [`priority`].
//!
//! **What a result means.** Removing a value, with its put and its take, leaves a linearizable
//! history linearizable. So a contradiction among some values is a contradiction of all. If all
//! values can be ordered, the history is linearizable; but this result is given only if no value
//! was omitted because several calls put it in.
//!
//! **Unknown outcomes.** A put of unknown outcome took effect if its value was taken; otherwise it
//! need not have. A take of unknown outcome may have taken any value that no call is known to have
//! taken.
//! - The monitors *lend* such takes to values that cannot have stayed inside, and only to those. If
//!   that gives an order, it holds.
//! - There is none if too few takes were lost, or if they were invoked too late, however they are
//!   lent.
//! - In all other cases the search decides.
//!
//! **Sources.** Henzinger, Sezgin & Vafeiadis 2013 (*Aspect-oriented linearizability proofs*,
//! Theorem 1: what can be wrong with a queue), Bouajjani, Emmi, Enea & Hamza 2015 (*On reducing
//! linearizability to state reachability*: the same for stacks), Lee & Mathur 2025 and Abdulla et
//! al. 2025 (monitors that take value after value away). The treatment of unknown outcomes is ours,
//! and so are the short proofs in the modules.

mod cover;
mod empty;
mod peaks;
mod priority;
mod queue;
mod stack;

use super::calls::Call;
use super::erased::ErasedHistory;
use super::zones::Judgement;
use crate::check::intern::Interner;
use crate::check::packed::PackedSort;
use crate::spec::semantics::Semantics;
use crate::spec::{Discipline, Passage};

/// A moment. Events are at even ones, so that there is one between any two.
type Time = u64;

/// The end of a call that took effect and did not return.
const OPEN: Time = Time::MAX - 3;
/// The take of a value that no call takes.
const NEVER: Time = Time::MAX - 1;

/// A value, with everything that is known of its put and its take.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Item {
    /// The call that puts it in.
    put: u32,
    /// When the put is invoked.
    a: Time,
    /// When the put returns.
    b: Time,
    /// The call that takes it out.
    take: Option<u32>,
    /// When the take is invoked.
    c: Time,
    /// When the take returns. If no call takes the value, `c` and `d` are at the end, `d` last.
    d: Time,
}

impl Item {
    /// Assumes that a take of unknown outcome has taken the value.
    fn lend(&mut self, lost: Lost) {
        (self.take, self.c, self.d) = (Some(lost.call), lost.from, OPEN);
    }

    /// Returns the calls that are about the value.
    fn calls(&self) -> impl Iterator<Item = u32> + use<> {
        [self.put].into_iter().chain(self.take)
    }
}

/// A call that found no value to take.
#[derive(Clone, Copy, Debug)]
struct Empty {
    call: u32,
    from: Time,
    to: Time,
}

/// A take of unknown outcome.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Lost {
    from: Time,
    call: u32,
}

/// All values that went through a buffer.
#[derive(Debug)]
pub(super) struct Buffer {
    discipline: Discipline,
    /// For each value: the calls that put it in and take it out.
    items: Vec<Item>,
    empties: Vec<Empty>,
    lost: Vec<Lost>,
    /// Whether these are all values.
    complete: bool,
}

/// Why there is no order.
#[derive(Debug)]
enum Stuck {
    /// These few calls contradict each other. If it is empty, all calls do, and no more can be
    /// said.
    Contradiction(Conflict),
    /// The lost takes may have been lent wrongly.
    Unclear,
}

/// The few calls that contradict each other.
type Conflict = Vec<u32>;

/// Judges the calls on a buffer. Returns `None` if they are on another kind of object.
pub(super) fn judge(history: &dyn ErasedHistory, calls: &[Call]) -> Option<Judgement> {
    let (discipline, passages, priorities) = match history.passages(calls) {
        Some((discipline, passages)) => (discipline, passages, None),
        None => ranked(history, calls).map(|(passages, priorities)| (Discipline::Queue, passages, Some(priorities)))?,
    };
    Some(match (Buffer::new(discipline, calls, &passages), priorities) {
        (Ok(buffer), None) => buffer.judge(),
        (Ok(buffer), Some(priorities)) => buffer.judgement(priority::arrange(&buffer, &priorities)),
        (Err(conflict), _) => Judgement::Conflict(sorted(conflict)),
    })
}

/// Returns the effects of calls on a buffer of any kind.
pub(super) fn passages(history: &dyn ErasedHistory, calls: &[Call]) -> Option<Vec<Passage>> {
    history.passages(calls).map(|(_, passages)| passages).or_else(|| Some(ranked(history, calls)?.0))
}

/// Returns the effects and the priorities of calls, if they are on a priority queue.
fn ranked(history: &dyn ErasedHistory, calls: &[Call]) -> Option<(Vec<Passage>, Vec<u64>)> {
    let ranked = |&call: &Call| match history.semantics(call) {
        Semantics::Ranked(priority, passage) => Some((passage, priority)),
        _ => None,
    };
    calls.iter().map(ranked).collect()
}

/// The calls that are known to have put a value in, and to have taken it out.
#[derive(Clone, Copy, Default, Debug)]
struct Known {
    put: Option<u32>,
    /// Whether other calls may have put it in, too.
    ambiguous: bool,
    take: Option<u32>,
    taken_again: Option<u32>,
}

impl Buffer {
    /// Collects the values that went through a buffer, unless the calls on one value contradict
    /// each other.
    fn new(discipline: Discipline, calls: &[Call], passages: &[Passage]) -> Result<Buffer, Conflict> {
        let from = |call: u32| 2 * Time::from(calls[call as usize].invoked);
        let to = |call: u32| calls[call as usize].returned().map_or(OPEN, |order| 2 * Time::from(order));
        let mut numbers = Interner::new(calls.len() / 2);
        let mut values: Vec<Known> = Vec::new();
        let mut buffer =
            Buffer { discipline, items: Vec::new(), empties: Vec::new(), lost: Vec::new(), complete: true };
        for (call, &passage) in (0..).zip(passages) {
            let (Passage::In(value) | Passage::Out(value)) = passage else {
                match passage {
                    Passage::UnrecordedResults => buffer.lost.push(Lost { from: from(call), call }),
                    _ => buffer.empties.push(Empty { call, from: from(call), to: to(call) }),
                }
                continue;
            };
            let number = numbers.number(value) as usize;
            values.resize(values.len().max(number + 1), Known::default());
            let known = &mut values[number];
            match passage {
                Passage::In(_) => known.ambiguous |= known.put.replace(call).is_some(),
                _ => known.taken_again = known.take.replace(call),
            }
        }
        for known in values {
            let (Some(put), false) = (known.put, known.ambiguous) else {
                if let (None, Some(take)) = (known.put, known.take) {
                    return Err(vec![take]);
                }
                buffer.complete = false;
                continue;
            };
            let (a, b) = (from(put), to(put));
            buffer.items.push(match (known.take, known.taken_again) {
                (Some(take), Some(again)) => return Err(vec![put, again, take]),
                (Some(take), None) if to(take) < a => return Err(vec![put, take]),
                (Some(take), None) => Item { put, a, b, take: Some(take), c: from(take), d: to(take) },
                (None, _) if b == OPEN => continue,
                (None, _) => Item { put, a, b, take: None, c: NEVER, d: Time::MAX },
            });
        }
        Ok(buffer)
    }

    fn judge(&self) -> Judgement {
        let certain = match self.lost.is_empty() {
            true => Ok(Vec::new()),
            false => {
                let taken = self.items.iter().filter(|item| item.take.is_some());
                self.arranged(taken.copied().collect(), &[])
            }
        };
        self.judgement(certain.and_then(|_| self.arranged(self.items.clone(), &self.lost)))
    }

    fn judgement(&self, arranged: Result<Vec<u32>, Stuck>) -> Judgement {
        match arranged {
            Ok(order) if self.complete => Judgement::Order(order),
            Ok(_) | Err(Stuck::Unclear) => Judgement::Unclear,
            Err(Stuck::Contradiction(calls)) => Judgement::Conflict(sorted(calls)),
        }
    }

    /// Returns the calls on these items, and those that found no value, in an order that explains
    /// them.
    fn arranged(&self, items: Vec<Item>, lost: &[Lost]) -> Result<Vec<u32>, Stuck> {
        let moments = empty::moments(&items, &self.empties, lost)?;
        match self.discipline {
            Discipline::Queue => queue::arrange(items, &moments, lost),
            Discipline::Stack => stack::arrange(items, &moments, lost),
        }
    }
}

fn sorted(mut calls: Vec<u32>) -> Vec<u32> {
    calls.sort_unstable();
    calls.dedup();
    calls
}

/// Returns the calls on a few of these items whose zones cover everything from one moment to
/// another. The zones of all items do.
fn chain<'a>(items: impl Iterator<Item = &'a Item>, from: Time, to: Time) -> Conflict {
    let mut zones: Vec<&Item> = items.filter(|item| item.b < item.c && item.b < to).collect();
    zones.packed_sort_by_key(|item| item.b);
    let mut zones = zones.into_iter().peekable();
    let (mut reached, mut best): (Time, Option<&Item>) = (from, None);
    let mut calls = Vec::new();
    while reached < to {
        while let Some(item) = zones.next_if(|item| item.b <= reached) {
            best = best.filter(|best| best.c >= item.c).or(Some(item));
        }
        let Some(item) = best.filter(|best| best.c > reached) else { break };
        calls.extend(item.calls());
        reached = item.c;
    }
    calls
}
