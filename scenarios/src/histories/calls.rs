//! Pairs events into operations: process, invocation, return and result.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_reports::Spot;

use super::event::{Event, Item, Kind, Mistake, Reader};
use super::order::{self, Clock, Interval, Order};
use super::steps::is_transaction;
use super::time::Time;
use super::value::{Names, Value, cut, visible};

/// Maximum number of mistakes to report. Reading stops there.
pub(crate) const MOST_MISTAKES: usize = 20;

/// Maximum memory for a history, in bytes.
const MOST_BYTES: u64 = 4 << 30;

/// How values name objects, if events have no key.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, clap::ValueEnum)]
pub(crate) enum Keyed {
    /// Values are pairs of a key and a value, if all invocations have such pairs
    #[default]
    Auto,
    /// Values are pairs of a key and a value, as `jepsen.independent` writes them
    Always,
    /// Values have no keys: all operations are on one object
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
    /// If the order of the events says more than their times do: one that says less.
    pub(super) looser: Option<Box<Order>>,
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
        self.calls.sort_by_key(|call| place(&call.asked.order));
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
            let (events, detached) =
                (looser.events.iter().map(place).collect(), looser.detached.iter().map(place).collect());
            Box::new(Order { events, detached, ..Order::default() })
        });
    }

    /// Reads a whole history.
    ///
    /// # Errors
    /// If something is wrong with it. Returns the mistakes in the order of their lines,
    /// [`MOST_MISTAKES`] at most.
    pub(crate) fn read(reader: &mut Reader<'_>, keyed: Keyed) -> Result<History, Vec<Mistake>> {
        let mut pairing = Pairing::default();
        let mut mistakes = Vec::new();
        for item in reader {
            let taken = item.and_then(|item| match item {
                Item::Model(name) => {
                    pairing.model = Some(name);
                    Ok(())
                }
                Item::UnknownTime(line) => {
                    pairing.unknown_time.get_or_insert(line);
                    Ok(())
                }
                Item::Initial(value) if pairing.events > 0 && value != pairing.initial => {
                    Err(Mistake::new(1, "joined logs with different initial values", "all have the same `initial`"))
                }
                Item::Initial(value) => {
                    pairing.initial = value;
                    Ok(())
                }
                Item::Timed => {
                    pairing.timed = true;
                    Ok(())
                }
                Item::Event(event) => pairing.take(event),
            });
            mistakes.extend(taken.err());
            if mistakes.len() == MOST_MISTAKES || pairing.bytes > MOST_BYTES {
                break;
            }
        }
        if !mistakes.is_empty() {
            return Err(mistakes);
        }
        pairing.finish(keyed)
    }
}

/// The operations that have been read so far, while their events are paired.
#[derive(Debug, Default)]
struct Pairing {
    calls: Vec<Call>,
    /// The key of each call, if it has one.
    keys: Vec<Option<Value>>,
    fs: Names,
    processes: Names,
    /// Index of the operation that each process waits for.
    open: BTreeMap<u32, usize>,
    model: Option<String>,
    initial: Value,
    timed: bool,
    /// The first line whose time cannot be read.
    unknown_time: Option<u64>,
    /// Names under which clients have asked for transactions.
    transactions: BTreeSet<String>,
    /// The first event without an invocation. Either all operations have one, or none has.
    uninvoked: Option<Mistake>,
    clock: Clock,
    /// Number of client events so far.
    events: u32,
    bytes: u64,
}

impl Pairing {
    fn take(&mut self, event: Event) -> Result<(), Mistake> {
        if is_nemesis(&event.process) {
            return Ok(());
        }
        let Event { line, process, kind, f, key, value, time, index } = event;
        self.clock.see(line, time, index);
        let f = self.named_by_value(f, &value);
        let known = self.processes.len();
        let process = self.processes.number(&process);
        if self.processes.len() > known {
            self.bytes += 2 * self.processes.value(process).bytes() + 64;
        }
        let spot = Spot { order: self.events, line, time: time.and_then(Time::whole) };
        self.events += 1;
        if kind == Kind::Invoke {
            if let Some(mistake) = self.uninvoked.take() {
                return Err(mistake);
            }
            let f = f.ok_or_else(|| {
                Mistake::new(line, "an operation without `f`", "`f` says what is asked for: `read`, `write`")
            })?;
            if let Some(&before) = self.open.get(&process) {
                let (who, f) = (self.named(process), cut(&f, 40));
                let given = format!("process {who} asks for `{f}`, and waits for {} still", self.told(before));
                return Err(Mistake::new(line, given, "a process has one operation at a time"));
            }
            self.open.insert(process, self.calls.len());
            self.bytes += value.bytes() + key.as_ref().map_or(0, Value::bytes) + 200;
            let f = self.fs.number(&Value::Text(f));
            self.calls.push(Call { process, f, key: 0, argument: value, asked: spot, fate: Fate::Unknown });
            self.keys.push(key);
            return Ok(());
        }
        let Some(place) = self.open.remove(&process) else {
            let given =
                format!("process {} learns what became of an operation, and waits for none", self.named(process));
            let mistake = Mistake::new(line, given, "`invoke` comes first");
            return match f.filter(|_| self.calls.is_empty() || self.uninvoked.is_some()) {
                Some(f) => {
                    self.uninvoked.get_or_insert(mistake);
                    self.answered(process, f, (key, value), kind, spot);
                    Ok(())
                }
                None => Err(mistake),
            };
        };
        if let Some(f) = f.filter(|f| self.fs.value(self.calls[place].f).text() != Some(f)) {
            let given = format!("process {} learns what became of a `{}`", self.named(process), cut(&f, 40));
            return Err(Mistake::new(line, given, format!("it waits for {}", self.told(place))));
        }
        if let (Some(key), Some(asked)) = (&key, &self.keys[place])
            && key != asked
        {
            let given = format!("process {} learns of key {}", self.named(process), cut(&key.to_string(), 40));
            return Err(Mistake::new(line, given, format!("it waits for {}, of key {asked}", self.told(place))));
        }
        self.bytes += value.bytes();
        self.calls[place].fate = match kind {
            Kind::Ok => Fate::Answered(value, spot),
            Kind::Fail => Fate::Failed,
            Kind::Info | Kind::Invoke => Fate::Unknown,
        };
        Ok(())
    }

    /// Returns the name of an operation. Clients call transactions what they like, or nothing at
    /// all: their values tell.
    fn named_by_value(&mut self, f: Option<String>, value: &Value) -> Option<String> {
        const TRANSACTION: &str = "txn";
        if f.as_deref() != Some(TRANSACTION) && is_transaction(value) {
            self.transactions.extend(f);
            return Some(TRANSACTION.to_owned());
        }
        f.map(|f| if self.transactions.contains(&f) { TRANSACTION.to_owned() } else { f })
    }

    /// Adds an operation of which only the completion is known. It was invoked at any time since
    /// the one before it of its process.
    fn answered(&mut self, process: u32, f: String, (key, value): (Option<Value>, Value), kind: Kind, spot: Spot) {
        self.events += 1;
        self.bytes += 2 * value.bytes() + key.as_ref().map_or(0, Value::bytes) + 200;
        let fate = match kind {
            Kind::Ok => Fate::Answered(value.clone(), Spot { order: spot.order + 1, ..spot }),
            Kind::Fail => Fate::Failed,
            Kind::Info | Kind::Invoke => Fate::Unknown,
        };
        let f = self.fs.number(&Value::Text(f));
        self.calls.push(Call { process, f, key: 0, argument: value, asked: spot, fate });
        self.keys.push(key);
    }

    /// Returns a process as people are shown it.
    fn named(&self, process: u32) -> String {
        cut(&self.processes.value(process).to_string(), 40)
    }

    /// Describes an operation.
    fn told(&self, place: usize) -> String {
        let call = &self.calls[place];
        let Value::Text(f) = self.fs.value(call.f) else { return String::new() };
        format!("the `{}` of line {}", cut(f, 40), call.asked.line)
    }

    fn finish(self, keyed: Keyed) -> Result<History, Vec<Mistake>> {
        let last = self.calls.last().map_or(1, |call| call.asked.line);
        if self.bytes > MOST_BYTES {
            let given = format!("more than {} GiB of operations", MOST_BYTES >> 30);
            return Err(vec![Mistake::new(last, given, "check parts of the history: keys do not know each other")]);
        }
        if self.calls.is_empty() {
            return Err(vec![Mistake::new(1, "there is no operation in it", "a history of nothing says nothing")]);
        }
        let Pairing { mut calls, keys, fs, processes, unknown_time, model, initial, timed, uninvoked, clock, .. } =
            self;
        let paired = match keyed {
            Keyed::Always => true,
            Keyed::Never => false,
            Keyed::Auto => keys.iter().all(Option::is_none) && calls.iter().all(|call| is_keyed(call, &fs)),
        };
        let mut known = Names::default();
        let mut mistakes = Vec::new();
        if let (Some(without), Some(with)) =
            (keys.iter().position(Option::is_none), keys.iter().position(Option::is_some))
        {
            let line = |place: usize| calls[place].asked.line;
            let given = format!("an operation without a key, where that of line {} has one", line(with));
            mistakes.push(Mistake::new(line(without), given, "all operations have a key, or none has"));
        }
        for (call, key) in calls.iter_mut().zip(keys) {
            let split = if paired { split(call) } else { Ok(Value::Nil) };
            match split {
                Ok(first) => call.key = known.number(&key.unwrap_or(first)),
                Err(mistake) => mistakes.push(mistake),
            }
        }
        mistakes.truncate(MOST_MISTAKES);
        if !mistakes.is_empty() {
            return Err(mistakes);
        }
        let intervals: Vec<Interval> = calls.iter().map(interval).collect();
        let only_completions = uninvoked.is_some();
        let order = match (only_completions, timed) {
            (true, _) => Ok(Some(order::since_the_one_before(&intervals))),
            (false, true) => clock.of_operations(intervals).map(Some),
            (false, false) => clock.of_events(&intervals),
        };
        let note = |line| format!("the time in line {line} is no number and no date: times are not looked at");
        let notes = unknown_time.map(note).into_iter().collect();
        let mut history =
            History { calls, fs, processes, keys: known, model, initial, only_completions, notes, looser: None };
        if let Some(order) = order.map_err(|mistake| vec![mistake])? {
            history.reorder(order);
        }
        Ok(history)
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

fn interval(call: &Call) -> Interval {
    Interval { process: call.process, key: call.key, invoked: call.asked.order, returned: call.returned() }
}

/// Returns whether a process is the one that injects faults.
pub(super) fn is_nemesis(process: &Value) -> bool {
    matches!(process, Value::Word(name) | Value::Text(name) if name.trim_start_matches(':') == "nemesis")
}

/// Returns whether the argument of a call can be a key and a value. For a compare-and-set, the
/// value is a pair itself, or two values follow the key; for a transaction, it is a list of lists.
fn is_keyed(call: &Call, fs: &Names) -> bool {
    let Value::Text(f) = fs.value(call.f) else { return false };
    if let ("cas", Value::List(items)) = (f.as_str(), &call.argument)
        && items.len() == 3
    {
        return true;
    }
    call.argument.pair().is_some_and(|(_, value)| match (f.as_str(), value) {
        ("cas", value) => value.pair().is_some(),
        ("txn", Value::List(steps)) => steps.iter().all(|step| matches!(step, Value::List(_))),
        ("txn", _) => false,
        _ => true,
    })
}

/// Removes the key from the argument and the result of a call, and returns it.
fn split(call: &mut Call) -> Result<Value, Mistake> {
    let part = |value: &Value, line: u64| match value {
        Value::List(items) if items.len() == 2 => Ok((items[0].clone(), items[1].clone())),
        // A compare-and-set of `[key expected new]`.
        Value::List(items) if items.len() == 3 => Ok((items[0].clone(), Value::List(items[1..].to_vec()))),
        value => {
            let given = format!("a value without a key: {}", cut(&value.to_string(), 60));
            Err(Mistake::new(line, given, "values are pairs `[key value]`"))
        }
    };
    let (key, argument) = part(&call.argument, call.asked.line)?;
    if let Fate::Answered(value, spot) = &mut call.fate {
        let (of, answer) = part(value, spot.line)?;
        if of != key {
            let given = format!("an answer of key {}", cut(&of.to_string(), 60));
            return Err(Mistake::new(spot.line, given, format!("what was asked for is of key {key}")));
        }
        *value = answer;
    }
    call.argument = argument;
    Ok(key)
}
