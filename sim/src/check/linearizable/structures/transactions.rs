//! The model of [entries](super::entries) that are read and written together.
//!
//! - A step costs time for the entries that it touches, whatever the size of the state: it is
//!   undone from a log, and the digest is updated incrementally.
//! - A value that no remaining call can find is *dead*, and does not count for the digest.
//! - A step is refused if it takes away a value that a call needs and none restores in time.
//! - Calls that share no entry commute. So only those that are connected to the call that returns
//!   next are tried before it (partial-order reduction).

use std::cell::Cell;

use super::super::Budget;
use super::super::calls::Call;
use super::super::memo::mix;
use super::super::model::Model;
use super::super::search::Decision;
use super::super::stacks::Stacks;
use super::super::stages::search_in_stages;
use super::agenda::Agenda;
use super::entries::{Entries, Touch};
use super::{NEVER, Origin};
use crate::check::intern::Interner;

/// The lists of the agenda. Each value has the first three, and each entry the last. Calls that
/// never return stay in them.
#[derive(Clone, Copy)]
enum List {
    FinderInvoked,
    FinderReturns,
    MakerInvoked,
    WriterReturns,
}

/// The value of an entry that every read accepts.
const WILDCARD: u32 = u32::MAX;

/// The model; see the [module](self).
pub(super) struct Transactions<'a> {
    object: &'a Entries,
    calls: &'a [Call],
    /// The value of each entry.
    state: Vec<u32>,
    digest: u64,
    /// The values that were overwritten, and the digest before each step.
    overwritten: Vec<u32>,
    digests: Vec<u64>,
    agenda: Agenda,
    /// For each value: the last invocation of a call that finds it and returns.
    last_finder: Vec<u32>,
    /// Whether some call that never returns has a condition.
    has_conditions: bool,
    classes: Vec<u32>,
    /// Number of calls to [`Model::focus`].
    round: u64,
    /// For each entry: the last round in which it was connected to the call that returns next.
    connected: Vec<u64>,
    /// For each value: the last round in which a pending call waited for it.
    awaited: Vec<u64>,
    /// Number of touches that were examined since the search last asked.
    steps: Cell<u64>,
}

impl Entries {
    /// Searches with entries that have every value until they are written.
    pub(super) fn decide_from_anywhere(&self, calls: &[Call], stacks: &mut Stacks, budget: &mut Budget) -> Decision {
        match self.impossible {
            Some(_) => Decision::Violation { explained: 0 },
            None => search_in_stages(&mut Transactions::new(self, calls, Origin::Any), calls, stacks, budget),
        }
    }

    fn list(&self, list: List, index: u32) -> u32 {
        list as u32 * self.values + index
    }

    /// Visits the list and the moment of each event of a call.
    fn events(&self, index: u32, call: Call, mut visit: impl FnMut(u32, u32)) {
        for touch in self.of(index) {
            if let Some(value) = touch.found {
                visit(self.list(List::FinderInvoked, value), call.invoked);
                call.returned().inspect(|&order| visit(self.list(List::FinderReturns, value), order));
            }
            if let Some(value) = touch.left {
                visit(self.list(List::MakerInvoked, value), call.invoked);
                call.returned().inspect(|&order| visit(self.list(List::WriterReturns, touch.entry), order));
            }
        }
    }
}

impl<'a> Transactions<'a> {
    pub(super) fn new(object: &'a Entries, calls: &'a [Call], origin: Origin) -> Transactions<'a> {
        let (mut events, mut last_finder) = (Vec::new(), vec![0; object.values as usize]);
        let (mut distinct, mut classes, mut has_conditions) = (Interner::new(calls.len()), Vec::new(), false);
        for (index, &call) in (0..).zip(calls) {
            object.events(index, call, |list, moment| events.push((list, moment, index)));
            for value in object.of(index).iter().filter_map(|touch| touch.found) {
                match call.returned() {
                    Some(_) => last_finder[value as usize] = call.invoked,
                    None => has_conditions = true,
                }
            }
            classes.push(distinct.number(object.of(index)));
        }
        let mut model = Transactions {
            object,
            calls,
            state: (0..object.entries).map(|entry| if origin == Origin::Any { WILDCARD } else { entry }).collect(),
            digest: 0,
            overwritten: Vec::new(),
            digests: Vec::new(),
            agenda: Agenda::new(object.list(List::WriterReturns, object.entries), calls.len(), events),
            last_finder,
            has_conditions,
            classes,
            round: 0,
            connected: vec![0; object.entries as usize],
            awaited: vec![0; object.values as usize],
            steps: Cell::new(0),
        };
        model.digest = (0..object.entries).fold(0, |digest, entry| digest ^ model.mark(entry));
        model
    }

    /// Returns the touches of a call, and counts them.
    fn touches(&self, call: u32) -> &'a [Touch] {
        let touches = self.object.of(call);
        self.steps.set(self.steps.get() + touches.len() as u64);
        touches
    }

    fn first(&self, list: List, index: u32) -> u32 {
        self.agenda.first(self.object.list(list, index)).0
    }

    /// Returns whether a call can find the value of an entry before it is certainly overwritten.
    fn is_live(&self, entry: u32) -> bool {
        let value = self.state[entry as usize];
        value == WILDCARD || self.first(List::FinderInvoked, value) < self.first(List::WriterReturns, entry)
    }

    /// Returns whether some call has to find a value before any other can write it.
    fn is_irreplaceable(&self, value: u32) -> bool {
        self.first(List::FinderReturns, value) < self.first(List::MakerInvoked, value)
    }

    /// Returns whether the value of an entry is overwritten before a call that depends on it.
    fn is_doomed(&self, entry: u32) -> bool {
        let value = self.state[entry as usize];
        if !self.is_live(entry) {
            return self.is_irreplaceable(value);
        }
        self.first(List::MakerInvoked, value) == NEVER
            && self.first(List::WriterReturns, entry) < self.last_finder[value as usize]
    }

    /// Returns the share of an entry in the digest.
    fn mark(&self, entry: u32) -> u64 {
        if self.is_live(entry) { mix(u64::from(self.state[entry as usize]) + 1) } else { 0 }
    }

    fn marks(&self, touches: &[Touch]) -> u64 {
        touches.iter().fold(0, |digest, touch| digest ^ self.mark(touch.entry))
    }

    /// Returns the values that a call would write in place of others.
    fn changes(&self, call: u32) -> impl Iterator<Item = u32> {
        let touches = self.touches(call).iter();
        touches.filter_map(|touch| touch.left.filter(|&value| value != self.state[touch.entry as usize]))
    }

    fn is_wanted(&self, value: u32) -> bool {
        self.first(List::FinderInvoked, value) != NEVER
    }

    fn is_connected(&self, call: u32) -> bool {
        self.touches(call).iter().any(|touch| self.connected[touch.entry as usize] == self.round)
    }

    fn connect(&mut self, call: u32) {
        self.object.of(call).iter().for_each(|touch| self.connected[touch.entry as usize] = self.round);
    }
}

impl Model for Transactions<'_> {
    /// The search has undone all steps of an earlier search.
    fn begin(&mut self) -> bool {
        self.state.contains(&WILDCARD)
            || (self.object.entries..self.object.values).all(|value| !self.is_irreplaceable(value))
    }

    fn step(&mut self, call: u32) -> bool {
        let (object, timed) = (self.object, self.calls[call as usize]);
        let touches = self.touches(call);
        if touches.iter().any(|touch| {
            touch.found.is_some_and(|value| ![value, WILDCARD].contains(&self.state[touch.entry as usize]))
        }) {
            return false;
        }
        if timed.returned().is_none() && !self.changes(call).any(|value| self.is_wanted(value)) {
            return false;
        }
        self.digests.push(self.digest);
        self.digest ^= self.marks(touches);
        if timed.returned().is_some() {
            object.events(call, timed, |list, _| self.agenda.finish(call, list));
        }
        let mut is_legal = true;
        for touch in touches {
            let Some(value) = touch.left else { continue };
            let old = std::mem::replace(&mut self.state[touch.entry as usize], value);
            self.overwritten.push(old);
            is_legal &=
                (old == value || old == WILDCARD || !self.is_irreplaceable(old)) && !self.is_doomed(touch.entry);
        }
        self.digest ^= self.marks(touches);
        if !is_legal {
            self.undo(call);
        }
        is_legal
    }

    fn undo(&mut self, call: u32) {
        for touch in self.object.of(call).iter().rev().filter(|touch| touch.left.is_some()) {
            self.state[touch.entry as usize] = self.overwritten.pop().expect("the step has logged it");
        }
        self.digest = self.digests.pop().expect("the step has logged it");
        self.agenda.undo(call);
    }

    /// Undoing the steps restores the state.
    fn save(&mut self) -> u32 {
        0
    }

    fn restore(&mut self, _: u32) {}

    /// A step that changes nothing is refused if its call never returns.
    fn is_as(&self, _: u32) -> bool {
        false
    }

    fn take_steps(&mut self) -> u64 {
        self.steps.take() + std::mem::take(&mut self.agenda.steps)
    }

    fn digest(&self) -> u64 {
        self.digest
    }

    fn observes(&self, call: u32) -> bool {
        self.touches(call).iter().all(|touch| touch.left.is_none())
    }

    fn is_harmless(&self, call: u32) -> bool {
        let is_unseen =
            |touch: &Touch| touch.left.is_none_or(|value| !self.is_wanted(value) && !self.is_live(touch.entry));
        self.object.of(call).iter().all(is_unseen)
    }

    fn serves(&self, call: u32, other: u32) -> bool {
        self.changes(call).any(|value| self.touches(other).iter().any(|touch| touch.found == Some(value)))
    }

    fn focus(&mut self, due: u32, available: impl Iterator<Item = u32>) {
        self.round += 1;
        self.connect(due);
        let mut others: Vec<u32> = available.collect();
        for &call in others.iter().filter(|&&call| self.calls[call as usize].returned().is_some()) {
            for value in self.object.of(call).iter().filter_map(|touch| touch.found) {
                self.awaited[value as usize] = self.round;
            }
        }
        loop {
            let before = others.len();
            others.retain(|&call| {
                let is_connected = self.is_connected(call);
                if is_connected {
                    self.connect(call);
                }
                !is_connected
            });
            if others.len() == before {
                break;
            }
        }
    }

    fn is_timely(&self, call: u32, _: u32) -> bool {
        self.is_connected(call)
    }

    /// A single unconditional write loses nothing by waiting until a call is about to read it.
    fn is_promising(&self, call: u32, _: &[u32], greedy: bool) -> bool {
        let can_wait = greedy || (!self.has_conditions && self.object.of(call).len() == 1);
        !can_wait || self.changes(call).any(|value| self.awaited[value as usize] == self.round)
    }

    fn is_useless(&self, call: u32) -> bool {
        self.observes(call)
    }

    fn class(&self, call: u32) -> u32 {
        self.classes[call as usize]
    }

    fn classes(&self) -> usize {
        self.classes.len()
    }
}
