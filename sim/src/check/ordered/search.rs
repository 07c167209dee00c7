//! A memoized depth-first search for an order.
//!
//! - A read is placed as soon as its process has reached it and its result matches. Waiting cannot
//!   help it, so only updates are choices, and real time leaves few of those.
//! - An update with an unknown outcome precedes nothing, so it is placed only directly before
//!   another operation on its object. Of equal ones, the earliest is placed first.
//! - No update may destroy a state that another operation still needs ([`Demand`]).
//! - A state is skipped if it was reached before with a subset of those updates.

use std::collections::BTreeMap;

use super::demand::Demand;
use super::{Limit, Machine, Op};
use crate::base::sort::CompactSort;
use crate::check::consistency::sequential::mark;
use crate::check::work::Work;

/// Approximate memory of a visited state.
const BYTES_PER_STATE: u64 = 128;

/// Number of steps to fetch a subset of updates.
const STEPS_PER_SUBSET: u64 = 4;

/// How many operations ahead the search looks for a result that has become impossible.
const LOOKAHEAD: usize = 256;

/// The result of a search.
pub(super) enum Found {
    /// This order explains every response.
    Order(Vec<Op>),
    /// No order does. The responses before this position among the events can be explained.
    Stuck(u32),
}

/// Searches for an order of `ops`, which has no reads without a result. Deducts the visited states
/// and the steps from `work`.
pub(super) fn search(ops: &[Op], machine: &mut dyn Machine, work: &mut Work) -> Result<Found, Limit> {
    let mut search = Search::new(ops, machine);
    (0..search.chains.len()).for_each(|process| search.place_reads(process));
    let (mut frames, mut furthest) = (Vec::new(), 0);
    let mut focus = None;
    while let Some(deadline) = search.deadline() {
        furthest = furthest.max(deadline);
        let depth = search.trail.len();
        // All successors are recorded before the first is expanded, so that short sequences of
        // unknown updates subsume long ones.
        let choices = search.enabled(deadline, focus);
        work.spend(choices.len() as u64)?;
        work.scan((search.chains.len() + search.unknown.len()) as u64)?;
        let first = frames.len();
        for choice in choices {
            if search.choose(choice).is_some_and(|next| search.visit(next.focus)) {
                frames.push((depth, choice));
            }
            search.back_to(depth);
            work.scan(std::mem::take(&mut search.steps))?;
            if search.bytes + search.machine.bytes() > work.bytes {
                return Err(Limit::Bytes);
            }
        }
        frames[first..].reverse();
        let Some((depth, choice)) = frames.pop() else { return Ok(Found::Stuck(furthest)) };
        search.back_to(depth);
        focus = search.choose(choice).and_then(|next| next.focus);
    }
    Ok(Found::Order(search.trail.iter().map(|step| ops[step.op]).collect()))
}

/// A placed operation, with the values that it replaced.
struct Step {
    op: usize,
    state: u32,
    frontier: usize,
}

/// The result of placing an update.
struct Next {
    /// The object that the next update must observe, if any.
    focus: Option<u32>,
}

struct Search<'a> {
    ops: &'a [Op],
    machine: &'a mut dyn Machine,
    /// The completed operations of each process, and how many of them are placed.
    chains: Vec<Vec<usize>>,
    progress: Vec<usize>,
    /// The completed operations in the order of their responses, and the first that is not placed.
    by_response: Vec<usize>,
    frontier: usize,
    /// The updates with an unknown outcome, each with the previous one of its class.
    unknown: Vec<(usize, Option<usize>)>,
    demand: Demand,
    placed: Vec<bool>,
    placed_unknown: Vec<usize>,
    /// The state of each object.
    states: Vec<u32>,
    trail: Vec<Step>,
    /// A hash of `progress` and `states`.
    fingerprint: u128,
    /// For each fingerprint, the values of `placed_unknown` with which it was reached.
    visited: BTreeMap<u128, Vec<Vec<usize>>>,
    bytes: u64,
    /// The steps that have not been charged yet.
    steps: u64,
}

impl<'a> Search<'a> {
    fn new(ops: &'a [Op], machine: &'a mut dyn Machine) -> Search<'a> {
        let count = |of: fn(&Op) -> u32| ops.iter().map(|op| of(op) as usize + 1).max().unwrap_or(0);
        let mut chains = vec![Vec::new(); count(|op| op.process)];
        let mut last_of_class = vec![None; count(|op| op.class)];
        let effects = ops.iter().map(|op| machine.effect(op)).collect();
        let demand = Demand::new(ops, effects, count(|op| op.object));
        let (mut by_response, mut unknown) = (Vec::new(), Vec::new());
        for (index, op) in ops.iter().enumerate() {
            if op.returned.is_some() {
                chains[op.process as usize].push(index);
                by_response.push(index);
            } else if !demand.is_unobserved(index, op) {
                unknown.push((index, last_of_class[op.class as usize].replace(index)));
            }
        }
        by_response.compact_sort_by_key(|&index| ops[index].returned);
        Search {
            ops,
            machine,
            progress: vec![0; chains.len()],
            chains,
            by_response,
            frontier: 0,
            unknown,
            demand,
            placed: vec![false; ops.len()],
            placed_unknown: Vec::new(),
            states: vec![0; count(|op| op.object)],
            trail: Vec::new(),
            fingerprint: 0,
            visited: BTreeMap::new(),
            bytes: 0,
            steps: 0,
        }
    }

    /// Returns the earliest response of an operation that is not placed. No update that was invoked
    /// later may be placed. `None` if the order is complete.
    fn deadline(&self) -> Option<u32> {
        self.ops[*self.by_response.get(self.frontier)?].returned
    }

    fn head(&self, process: usize) -> Option<usize> {
        self.chains[process].get(self.progress[process]).copied()
    }

    /// Returns the updates that may come next, the most promising first.
    fn enabled(&self, deadline: u32, focus: Option<u32>) -> Vec<usize> {
        let is_enabled = |&index: &usize| {
            let op = &self.ops[index];
            let observes = |object| object == op.object && !self.demand.is_blind(index);
            !op.is_read && op.invoked < deadline && focus.is_none_or(observes)
        };
        let heads = (0..self.chains.len()).filter_map(|process| self.head(process));
        let mut enabled: Vec<usize> = heads.filter(is_enabled).collect();
        enabled.compact_sort_by_key(|&index| self.ops[index].returned);
        let invoked = self.unknown.iter().take_while(|(index, _)| self.ops[*index].invoked < deadline);
        let first = invoked.filter(|(index, equal)| !self.placed[*index] && equal.is_none_or(|op| self.placed[op]));
        enabled.extend(first.map(|(index, _)| *index).filter(is_enabled));
        enabled
    }

    /// Places an update, and then the reads that it enables. Returns `None` if that leads nowhere.
    fn choose(&mut self, update: usize) -> Option<Next> {
        let op = &self.ops[update];
        let before = self.states[op.object as usize];
        self.steps += self.machine.cost(before);
        let after = self.machine.step(before, op)?;
        if op.returned.is_none() && (after == before || self.is_too_late(op.object, after)) {
            return None;
        }
        self.place(update, after);
        if after != before && self.demand.is_lost(op.object, before) {
            return None;
        }
        let depth = self.trail.len();
        self.steps += self.chains.len() as u64;
        for process in 0..self.chains.len() {
            let is_affected = |head: usize| process == op.process as usize || self.ops[head].object == op.object;
            if self.head(process).is_some_and(is_affected) {
                self.place_reads(process);
            }
        }
        Some(Next { focus: (op.returned.is_none() && self.trail.len() == depth).then_some(op.object) })
    }

    /// Returns whether one of the next operations on an object can no longer return its result.
    fn is_too_late(&mut self, object: u32, state: u32) -> bool {
        let ahead = self.by_response[self.frontier..].iter().take(LOOKAHEAD);
        self.steps += ahead.len() as u64;
        let mut next = ahead.filter(|&&index| !self.placed[index] && self.ops[index].object == object);
        next.any(|&index| self.machine.too_late(state, &self.ops[index]))
    }

    fn place_reads(&mut self, process: usize) {
        while let Some(read) = self.head(process).filter(|&head| self.ops[head].is_read) {
            let found = self.states[self.ops[read].object as usize];
            self.steps += self.machine.cost(found);
            let Some(state) = self.machine.step(found, &self.ops[read]) else { return };
            self.place(read, state);
        }
    }

    /// Records the present state. Returns `false` if a visited state subsumes it.
    fn visit(&mut self, focus: Option<u32>) -> bool {
        let key = self.fingerprint ^ focus.map_or(0, |object| mark(1, object, u32::MAX));
        let known = self.visited.entry(key).or_default();
        for unknown in known.iter() {
            let common = unknown.iter().take_while(|&&index| self.placed[index]).count();
            self.steps += STEPS_PER_SUBSET + common as u64;
            if common == unknown.len() {
                return false;
            }
        }
        self.bytes += BYTES_PER_STATE + size_of_val(self.placed_unknown.as_slice()) as u64;
        known.reserve_exact(1);
        known.push(self.placed_unknown.clone());
        true
    }

    fn place(&mut self, index: usize, after: u32) {
        let state = self.toggle(index, after);
        self.trail.push(Step { op: index, state, frontier: self.frontier });
        while self.by_response.get(self.frontier).is_some_and(|&index| self.placed[index]) {
            self.frontier += 1;
            self.steps += 1;
        }
    }

    fn back_to(&mut self, depth: usize) {
        while self.trail.len() > depth
            && let Some(Step { op, state, frontier }) = self.trail.pop()
        {
            self.toggle(op, state);
            self.frontier = frontier;
        }
    }

    /// Places an operation or takes it back, and swaps the state of its object.
    fn toggle(&mut self, index: usize, state: u32) -> u32 {
        let (op, places) = (&self.ops[index], !self.placed[index]);
        self.placed[index] = places;
        self.demand.count(index, op, if places { -1 } else { 1 });
        match (op.returned, places) {
            (Some(_), true) => self.progress[op.process as usize] += 1,
            (Some(_), false) => self.progress[op.process as usize] -= 1,
            (None, true) => self.placed_unknown.push(index),
            (None, false) => drop(self.placed_unknown.pop()),
        }
        let replaced = std::mem::replace(&mut self.states[op.object as usize], state);
        self.fingerprint ^= op.returned.map_or(0, |_| mark(0, op.index, 0));
        self.fingerprint ^= mark(1, op.object, replaced) ^ mark(1, op.object, state);
        replaced
    }
}
