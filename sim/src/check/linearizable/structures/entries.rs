//! Maps, sets and directories: objects whose calls read and write several entries at once.
//!
//! A linearization of the object is one of each entry, so the [zones] of a single entry refute most
//! wrong histories. Otherwise the search runs on [transactions](super::transactions).

use std::ops::Range;

use super::super::calls::Call;
use super::super::erased::ErasedHistory;
use super::super::footprints::{ANY, CallEffect, CallKind};
use super::super::search::Decision;
use super::super::zones::{self, Judgement};
use super::{NEVER, Outcome, conflict, with_deadlines};
use crate::check::intern::{Interner, Table};
use crate::spec::semantics::{Access, Semantics};

/// Maximum number of entries that calls may touch for each of their steps. A step that reads or
/// clears a table touches every entry that the table ever has.
const TOUCHES_PER_STEP: usize = 32;

/// The net effect of a call on one entry.
///
/// Values are numbered across all entries. The number of an entry also stands for its empty value.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Touch {
    pub(super) entry: u32,
    /// The value that the call has to find.
    pub(super) found: Option<u32>,
    /// The value that it writes, unless that is the one it found.
    pub(super) left: Option<u32>,
}

/// The calls on a group of entries.
pub(super) struct Entries {
    touches: Vec<Touch>,
    /// For each call: its range of touches.
    ranges: Vec<Range<u32>>,
    pub(super) entries: u32,
    pub(super) values: u32,
    /// A call that returned with reads that contradict its own earlier steps.
    pub(super) impossible: Option<u32>,
}

impl Entries {
    /// Collects the effects of calls. Returns `None` if the general search has to decide.
    pub(super) fn new(history: &dyn ErasedHistory, calls: &[Call]) -> Option<Entries> {
        let mut names = Interner::new(0);
        let mut tables: Table<Option<u64>, Vec<u32>> = Table::default();
        let mut all = Vec::with_capacity(calls.len());
        for &call in calls {
            let Semantics::Entries(steps) = history.semantics(call) else { return None };
            for step in &steps {
                if let Access::Read(table, name, _) | Access::Write(table, name, _) = *step {
                    let known = names.values().len() as u32;
                    if names.number((table, name)) == known {
                        tables.at(table).push(known);
                    }
                }
            }
            all.push(steps);
        }
        let limit = (TOUCHES_PER_STEP * all.iter().map(Vec::len).sum::<usize>()).min(u32::MAX as usize / 8);
        let entries = names.values().len() as u32;
        let mut object = Entries { touches: Vec::new(), ranges: Vec::new(), entries, values: 0, impossible: None };
        let mut values = Interner::new(calls.len());
        // For each entry: the index of its last touch.
        let mut last: Vec<Option<usize>> = vec![None; entries as usize];
        // A call may scan a table many times, and touch its entries only once.
        let mut scanned = 0;
        for ((index, call), steps) in (0..).zip(calls).zip(all) {
            let mut net = Net { begin: object.touches.len(), touches: &mut object.touches, last: &mut last };
            let mut number = |table, name, value: Option<u64>| {
                let entry = names.number((table, name));
                (entry, value.map_or(entry, |value| entries + values.number((entry, value))))
            };
            let mut is_possible = true;
            for step in steps {
                if let Access::ReadRest(table) | Access::Clear(table) = step {
                    scanned += tables.at(table).len();
                    if scanned > 4 * limit {
                        return None;
                    }
                }
                match step {
                    Access::Read(table, name, value) => is_possible &= net.read(number(table, name, value)),
                    Access::Write(table, name, value) => net.write(number(table, name, value)),
                    // An entry that was touched before keeps its value.
                    Access::ReadRest(table) => tables.at(table).iter().for_each(|&entry| _ = net.read((entry, entry))),
                    Access::Clear(table) => tables.at(table).iter().for_each(|&entry| net.write((entry, entry))),
                }
            }
            let (begin, end) = (net.begin as u32, net.touches.len() as u32);
            object.ranges.push(if is_possible { begin..end } else { end..end });
            if !is_possible && call.returned().is_some() {
                object.impossible.get_or_insert(index);
            }
            if end as usize > limit {
                return None;
            }
        }
        object.values = entries + values.values().len() as u32;
        Some(object)
    }

    pub(super) fn of(&self, call: u32) -> &[Touch] {
        let range = &self.ranges[call as usize];
        &self.touches[range.start as usize..range.end as usize]
    }

    /// Returns for each call whether another can have found a value that it writes.
    pub(super) fn observed(&self, calls: &[Call]) -> Vec<bool> {
        let mut last_found = vec![None; self.values as usize];
        for (index, call) in (0..).zip(calls) {
            for value in self.of(index).iter().filter_map(|touch| touch.found) {
                last_found[value as usize] = last_found[value as usize].max(Some(call.returned().unwrap_or(NEVER)));
            }
        }
        let is_observed = |(index, call): (u32, &Call)| {
            self.of(index)
                .iter()
                .filter_map(|touch| touch.left)
                .any(|value| last_found[value as usize] > Some(call.invoked))
        };
        (0..).zip(calls).map(is_observed).collect()
    }

    /// Looks for a conflict. If there is none, simplifies the calls and passes them to `search`.
    pub(super) fn decide(mut self, calls: &[Call], search: &mut dyn FnMut(&Entries, &[Call]) -> Decision) -> Outcome {
        if let Some(calls) = self.impossible.map(|call| vec![call]).or_else(|| self.conflict_on_one_entry(calls)) {
            return conflict(calls);
        }
        let observed = self.observed(calls);
        for (range, (call, observed)) in self.ranges.iter_mut().zip(calls.iter().zip(observed)) {
            if !observed && call.returned().is_none() {
                range.end = range.start;
            }
        }
        let (mut makers, mut first_found) = (vec![0_u32; self.values as usize], vec![None; self.values as usize]);
        makers[..self.entries as usize].fill(1);
        for (index, call) in (0..).zip(calls) {
            for touch in self.of(index) {
                if let Some(value) = touch.left {
                    makers[value as usize] += 1;
                }
                if let Some(value) = touch.found {
                    let first = first_found[value as usize].get_or_insert(NEVER);
                    *first = call.returned().unwrap_or(NEVER).min(*first);
                }
            }
        }
        // The values of an entry that no call finds become one, so that their writers are alike.
        for touch in &mut self.touches {
            if touch.left.is_some_and(|value| first_found[value as usize].is_none()) {
                touch.left = Some(self.values + touch.entry);
            }
        }
        self.values += self.entries;
        let deadline = |call: usize| {
            let written = self.of(call as u32).iter().filter_map(|touch| touch.left);
            let unique = written.filter(|&value| makers.get(value as usize) == Some(&1));
            unique.filter_map(|value| first_found[value as usize]).min().unwrap_or(NEVER)
        };
        with_deadlines(calls, &deadline, &mut |calls| search(&self, calls))
    }

    /// Judges each entry as a register. Returns the conflict that ends first.
    fn conflict_on_one_entry(&self, calls: &[Call]) -> Option<Vec<u32>> {
        let mut registers: Vec<Vec<(u32, Touch)>> = vec![Vec::new(); self.entries as usize];
        for call in 0..calls.len() as u32 {
            self.of(call).iter().for_each(|&touch| registers[touch.entry as usize].push((call, touch)));
        }
        let mut numbers = vec![ANY; self.values as usize];
        let conflicts = (0..).zip(registers).filter_map(|(entry, mut touches)| {
            touches.retain(|&(call, touch)| touch.left.is_some() || calls[call as usize].returned().is_some());
            let mut states = 0;
            let mut number = |value: u32| {
                if numbers[value as usize] == ANY {
                    states += 1;
                    numbers[value as usize] = states;
                }
                numbers[value as usize]
            };
            let initial = number(entry);
            let effect = |&(call, touch): &(u32, Touch)| {
                let call = calls[call as usize];
                let kind = match (touch.found, call.returned()) {
                    (None, _) => CallKind::Overwrites,
                    (Some(_), Some(_)) => CallKind::Finds,
                    (Some(_), None) => CallKind::Changes,
                };
                let found = touch.found.map_or(ANY, &mut number);
                CallEffect::new(call, kind, found, touch.left.map_or(found, &mut number))
            };
            let effects: Vec<CallEffect> = touches.iter().map(effect).collect();
            let Judgement::Conflict(conflict) = zones::judge(&effects, states as usize + 1, initial) else {
                return None;
            };
            Some(conflict.iter().map(|&index| touches[index as usize].0).collect::<Vec<u32>>())
        });
        conflicts.min_by_key(|conflict| conflict.iter().map(|&call| calls[call as usize].returned()).max())
    }
}

/// Combines the steps of one call into one touch for each entry.
struct Net<'a> {
    touches: &'a mut Vec<Touch>,
    /// The index of the call's first touch.
    begin: usize,
    last: &'a mut [Option<usize>],
}

impl Net<'_> {
    fn touch(&mut self, entry: u32) -> &mut Touch {
        let last = &mut self.last[entry as usize];
        let index = last.filter(|&index| index >= self.begin).unwrap_or_else(|| {
            self.touches.push(Touch { entry, found: None, left: None });
            self.touches.len() - 1
        });
        *last = Some(index);
        &mut self.touches[index]
    }

    /// Returns whether the earlier steps allow an entry to have a value.
    fn read(&mut self, (entry, value): (u32, u32)) -> bool {
        let touch = self.touch(entry);
        value == touch.left.unwrap_or_else(|| *touch.found.get_or_insert(value))
    }

    fn write(&mut self, (entry, value): (u32, u32)) {
        let touch = self.touch(entry);
        touch.left = (touch.found != Some(value)).then_some(value);
    }
}
