//! The operations of a history: process, invocation, return and result.

use std::collections::BTreeSet;

use shaketable_sim::base::sort::CompactSort;
use shaketable_text::{OutcomeCounts, Spot};

use super::order::Order;
use super::value::{Names, Value, visible};

/// Maximum number of mistakes to report. Reading stops there.
pub(crate) const MOST_MISTAKES: usize = 20;

/// How values name objects, if events have no key.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, clap::ValueEnum)]
pub enum Keyed {
    /// Read values as key-value pairs if every invocation has such a pair
    #[default]
    Auto,
    /// Always read values as key-value pairs, which `jepsen.independent` writes
    Always,
    /// Never read values as pairs, so that all operations are on one object
    Never,
}

/// A whole history: everything that the clients saw.
#[derive(Debug)]
pub(crate) struct History {
    /// All operations, in the order of their invocations.
    pub(crate) calls: Vec<Call>,
    /// Names of operations.
    pub(crate) fs: Names,
    /// Processes that invoke operations.
    pub(crate) processes: Names,
    /// Keys of objects.
    pub(crate) keys: Names,
    /// Model that the history names for its check.
    pub(crate) model: Option<String>,
    /// What registers hold at first.
    pub(crate) initial: Value,
    /// Whether only completions were recorded: what was asked for is known from the answers alone.
    pub(crate) only_completions: bool,
    /// What a reader of the verdict should know about how the history was read.
    pub(crate) notes: Vec<String>,
    /// Fields that may hold a value, but were not used.
    pub(crate) ignored: Vec<IgnoredField>,
    /// Estimated memory, in bytes.
    pub(super) bytes: u64,
    /// If the order of the events says more than their times do: one that says less.
    pub(super) looser: Option<Box<Order>>,
}

/// A field that was ignored in the invocations, or in the completions, of one operation name.
#[derive(Debug)]
pub(crate) struct IgnoredField {
    pub(crate) name: String,
    pub(crate) f: String,
    pub(crate) in_result: bool,
    /// Whether one of these events had a value.
    pub(crate) beside_value: bool,
    /// Line of the first one.
    pub(crate) line: u64,
}

/// An operation.
#[derive(Debug)]
pub(crate) struct Call {
    /// Process that invoked it: the number in [`History::processes`].
    pub(crate) process: u32,
    /// Name of the operation: the number in [`History::fs`].
    pub(crate) f: u32,
    /// Key of its object: the number in [`History::keys`].
    pub(crate) key: u32,
    /// Whether it is marked as final: it ran after the system had time to converge.
    pub(crate) is_final: bool,
    /// Argument.
    pub(crate) argument: Value,
    /// Where and when it was invoked.
    pub(crate) asked: Spot,
    /// Outcome.
    pub(crate) fate: Fate,
}

/// Outcome of an operation.
#[derive(Debug)]
pub(crate) enum Fate {
    /// It happened, with this result.
    Answered(Value, Spot),
    /// It did not happen.
    Failed,
    /// It is not known whether it happened.
    Unknown,
}

impl Call {
    /// Returns the position of the response among all events, if there is one.
    pub(crate) fn returned(&self) -> Option<u32> {
        if let Fate::Answered(_, spot) = &self.fate { Some(spot.order) } else { None }
    }
}

impl History {
    pub(crate) fn outcomes(&self) -> OutcomeCounts {
        let mut counts = OutcomeCounts::default();
        for call in &self.calls {
            match call.fate {
                Fate::Answered(..) => counts.ok += 1,
                Fate::Failed => counts.failed += 1,
                Fate::Unknown => counts.unknown += 1,
            }
        }
        counts
    }

    /// Returns the name of a call's operation.
    pub(crate) fn f(&self, call: &Call) -> &str {
        match self.fs.value(call.f) {
            Value::Text(f) => f,
            other => unreachable!("operations are named by text, not by {other}"),
        }
    }

    /// Puts the events into another order. A process goes on as a new one of the same name where it
    /// is detached.
    pub(super) fn reorder(&mut self, order: Order) {
        let mut places = vec![0; order.events.iter().max().map_or(0, |last| *last as usize + 1)];
        for (place, event) in (0..).zip(&order.events) {
            places[*event as usize] = place;
        }
        let place = |event: &u32| places[*event as usize];
        self.calls.compact_sort_by_key(|call| place(&call.asked.order));
        let mut present: Vec<u32> = (0..self.processes.len() as u32).collect();
        for call in &mut self.calls {
            if order.detached.contains(&call.asked.order) {
                present[call.process as usize] = self.processes.alias(call.process);
            }
            (call.process, call.asked.order) = (present[call.process as usize], place(&call.asked.order));
            if let Fate::Answered(_, spot) = &mut call.fate {
                spot.order = place(&spot.order);
            }
        }
        self.notes.extend(order.notes);
        self.looser = order.looser.map(|looser| {
            let (events, mut detached) = (looser.events.iter().map(place).collect(), BTreeSet::new());
            detached.extend(looser.detached.iter().map(place));
            Box::new(Order { events, detached, ..Order::default() })
        });
    }
}

/// Returns the name of an object, if it has one.
pub(crate) fn key_shown(history: &History, key: u32) -> Option<String> {
    let key = history.keys.value(key);
    (*key != Value::Nil).then(|| plain(key))
}

/// Returns a name, without quotes if it needs none.
pub(crate) fn plain(name: &Value) -> String {
    match name {
        Value::Text(text) if text.chars().all(char::is_alphanumeric) && !text.is_empty() => text.clone(),
        other => visible(&other.to_string()),
    }
}

/// Returns the process of a call, for people.
pub(crate) fn process_shown(history: &History, call: &Call) -> String {
    match history.processes.value(call.process) {
        Value::Text(name) => visible(name),
        other => visible(&other.to_string()),
    }
}

/// Returns whether a process is the one that injects faults.
pub(super) fn is_nemesis(process: &Value) -> bool {
    matches!(process, Value::Word(name) | Value::Text(name) if name.trim_start_matches(':') == "nemesis")
}
