//! Pairs events into operations.

use std::collections::BTreeSet;
use std::mem::take;

use shaketable_text::Spot;

use super::calls::{Call, Fate, History, Keyed, MOST_MISTAKES, is_nemesis};
use super::event::{Event, Item, Kind, Mistake, Reader};
use super::fields::OtherFields;
use super::keyed::{NO_KEY, is_keyed, join, split};
use super::memory::Meter;
use super::order::{self, Clock, Interval};
use super::rename::{Rename, renamed};
use super::steps::is_transaction;
use super::time::Time;
use super::value::{Names, Value, cut};

/// The operations that have been read so far, while their events are paired.
#[derive(Debug, Default)]
pub(super) struct Pairing<'a> {
    keyed: Keyed,
    renames: &'a [Rename],
    calls: Vec<Call>,
    /// The keys of calls. Calls without one have [`NO_KEY`].
    keys: Names,
    /// Whether all values so far were `[key value]` pairs, and are stored without their keys. This
    /// saves an allocation per event over splitting them at the end.
    is_split: bool,
    fs: Names,
    processes: Names,
    /// Index of the operation that each process waits for.
    open: Vec<Option<usize>>,
    model: Option<String>,
    initial: Value,
    timed: bool,
    /// The first line whose time cannot be read.
    unknown_time: Option<u64>,
    /// Names under which clients have asked for transactions.
    transactions: BTreeSet<String>,
    /// The first event without an invocation. Either all operations have one, or none has.
    uninvoked: Option<Mistake>,
    /// The line of the first invocation without a process. Either all have one, or none has.
    anonymous: Option<u64>,
    clock: Clock,
    /// Number of client events so far.
    events: u32,
    memory: Meter,
    others: OtherFields,
    notes: Vec<String>,
}

impl<'a> Pairing<'a> {
    pub(super) fn new(keyed: Keyed, renames: &'a [Rename]) -> Pairing<'a> {
        Pairing { keyed, renames, is_split: keyed != Keyed::Never, ..Pairing::default() }
    }

    /// Adds all events of a file. `process` replaces their processes.
    ///
    /// # Errors
    /// If something is wrong with it. Returns the mistakes in the order of their lines,
    /// [`MOST_MISTAKES`] at most.
    pub(super) fn read(&mut self, reader: &mut Reader<'_>, process: Option<&Value>) -> Result<(), Vec<Mistake>> {
        let mut mistakes = Vec::new();
        let mut event = Event::default();
        while mistakes.len() < MOST_MISTAKES {
            let is_event = match reader.fast_event(&mut event) {
                Ok(false) => match reader.next() {
                    Some(item) => item.and_then(|item| self.take_item(item, &mut event)),
                    None => break,
                },
                other => other,
            };
            if let Some(process) = process {
                event.process.clone_from(process);
            }
            if let Err(mistake) = is_event.and_then(|is_event| if is_event { self.take(&mut event) } else { Ok(()) }) {
                mistakes.push(mistake);
            } else if let Err(mistake) = self.memory.check(event.line) {
                mistakes.push(mistake);
                break;
            }
        }
        if mistakes.is_empty() { Ok(()) } else { Err(mistakes) }
    }

    /// Applies an item, or moves it into `event` if it is one. Returns whether it is.
    fn take_item(&mut self, item: Item, event: &mut Event) -> Result<bool, Mistake> {
        match item {
            Item::Model(name) => self.model = Some(name),
            Item::UnknownTime(line) => self.unknown_time = self.unknown_time.or(Some(line)),
            Item::Initial(value) if self.events > 0 && value != self.initial => {
                let given = "concatenated logs have different initial values";
                return Err(Mistake::new(1, given, "all logs must have the same `initial`"));
            }
            Item::Initial(value) => self.initial = value,
            Item::Timed => self.timed = true,
            Item::Note(note) => self.notes.extend((!self.notes.contains(&note)).then_some(note)),
            Item::Event(next) => {
                *event = next;
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the number of an event's process.
    #[inline]
    fn process(&mut self, process: &Value) -> u32 {
        let number = self.processes.number(process);
        if self.processes.len() > self.open.len() {
            self.memory.bytes += 2 * process.bytes() + 64;
            self.open.push(None);
        }
        number
    }

    /// Renames an event's operation, and applies its other fields. Returns whether it is final.
    #[inline(never)]
    fn normalize(&mut self, event: &mut Event, process: u32) -> bool {
        if let Some(new) = event.f.as_deref().and_then(|f| renamed(self.renames, f)) {
            event.f = Some(new.to_owned());
        }
        let pending = self.open[process as usize].and_then(|place| self.fs.value(self.calls[place].f).text());
        let f = event.f.take();
        let is_final = self.others.apply(event, f.as_deref().or(pending).unwrap_or_default(), self.timed);
        event.f = f;
        is_final
    }

    /// Adds an event, and may move values out of it.
    fn take(&mut self, event: &mut Event) -> Result<(), Mistake> {
        if is_nemesis(&event.process) {
            return Ok(());
        }
        let process = self.process(&event.process);
        let is_final = !(event.others.is_empty() && self.renames.is_empty()) && self.normalize(event, process);
        let Event { line, kind, ref f, ref key, ref mut value, time, index, .. } = *event;
        if key.is_some() {
            self.rejoin();
        }
        self.clock.see(line, time, index);
        let f = self.named_by_value(f.as_deref(), value);
        let spot = Spot { order: self.events, line, time: time.and_then(Time::whole) };
        self.events += 1;
        if kind == Kind::Invoke {
            if let Some(mistake) = self.uninvoked.take() {
                return Err(mistake);
            }
            let f = f.ok_or_else(|| {
                Mistake::new(line, "operation without `f`", "`f` names the operation, such as `read` or `write`")
            })?;
            let caller = match event.process == Value::Nil || self.anonymous.is_some() {
                true => self.anonymous_caller(line, event.process == Value::Nil, process)?,
                false => process,
            };
            if let Some(before) = self.open[process as usize] {
                let (who, f) = (self.named(process), cut(f, 40));
                let given = format!("process {who} invokes `{f}` while {} is still pending", self.told(before));
                return Err(Mistake::new(line, given, "a process can have only one pending operation"));
            }
            self.open[process as usize] = Some(self.calls.len());
            self.memory.bytes += value.bytes() + key.as_ref().map_or(0, Value::bytes) + 200;
            let has_key = self.is_split && is_keyed(f, value);
            let f = self.fs.number_of_text(f);
            let (key, argument) = match (has_key, value) {
                (true, Value::List(pair)) if pair.len() == 2 => (self.keys.number(&pair[0]), take(&mut pair[1])),
                (_, value) => {
                    self.rejoin();
                    (key.as_ref().map_or(NO_KEY, |key| self.keys.number(key)), take(value))
                }
            };
            self.calls.push(Call { process: caller, f, key, is_final, argument, asked: spot, fate: Fate::Unknown });
            return Ok(());
        }
        let Some(place) = self.open[process as usize].take() else {
            let is_anonymous = event.process == Value::Nil;
            let given = match is_anonymous {
                true => "completion without a process".to_owned(),
                false => format!("process {}: completion without a matching `invoke`", self.named(process)),
            };
            let mistake = Mistake::new(line, given, "every `ok`, `fail` or `info` must follow an `invoke`");
            return match f.filter(|_| self.calls.is_empty() || self.uninvoked.is_some()) {
                Some(f) => {
                    self.uninvoked.get_or_insert(mistake);
                    self.rejoin();
                    let place = self.calls.len();
                    let process =
                        if is_anonymous { self.process(&Value::Text(format!("#{}", place + 1))) } else { process };
                    self.answered(process, f, (key.clone(), take(value)), kind, spot);
                    self.calls[place].is_final = is_final;
                    Ok(())
                }
                None => Err(mistake),
            };
        };
        if let Some(f) = f.filter(|f| self.fs.value(self.calls[place].f).text() != Some(f)) {
            let given = format!("process {}: unexpected completion of `{}`", self.named(process), cut(f, 40));
            return Err(Mistake::new(line, given, format!("its pending operation is {}", self.told(place))));
        }
        if let Some(key) = key
            && self.calls[place].key != NO_KEY
            && let asked = self.keys.value(self.calls[place].key)
            && key != asked
        {
            let given =
                format!("process {}: unexpected completion for key {}", self.named(process), cut(&key.to_string(), 40));
            return Err(Mistake::new(
                line,
                given,
                format!("its pending operation is {}, on key {asked}", self.told(place)),
            ));
        }
        self.memory.bytes += value.bytes();
        self.calls[place].is_final |= is_final;
        self.calls[place].fate = match kind {
            Kind::Ok => Fate::Answered(self.result(place, value), spot),
            Kind::Fail => Fate::Failed,
            Kind::Info | Kind::Invoke => Fate::Unknown,
        };
        Ok(())
    }

    /// Returns a new process for an invocation that names none. Until it completes, it is the
    /// pending operation of `shared`, the process of all such events.
    #[inline(never)]
    fn anonymous_caller(&mut self, line: u64, is_anonymous: bool, shared: u32) -> Result<u32, Mistake> {
        if !is_anonymous || self.anonymous.is_none() && !self.calls.is_empty() {
            let allowed = "either all invocations have a `process` or none does";
            return Err(match self.anonymous.filter(|_| !is_anonymous) {
                Some(first) => Mistake::new(line, format!("line {first} has an invocation without a process"), allowed),
                None => Mistake::new(line, "invocation without a process", allowed),
            });
        }
        if let Some(before) = self.open[shared as usize] {
            let given = format!("invocation without a process while {} is still pending", self.told(before));
            return Err(Mistake::new(line, given, "operations that overlap need a `process`"));
        }
        if self.anonymous.is_none() {
            self.anonymous = Some(line);
            self.notes.push("no event names a process, so each operation is a process of its own".to_owned());
        }
        Ok(self.process(&Value::Text(format!("#{}", self.calls.len() + 1))))
    }

    /// Returns the name of an operation. Clients call transactions what they like, or nothing at
    /// all: their values tell.
    fn named_by_value<'f>(&mut self, f: Option<&'f str>, value: &Value) -> Option<&'f str> {
        const TRANSACTION: &str = "txn";
        if f != Some(TRANSACTION) && is_transaction(value) {
            self.transactions.extend(f.map(str::to_owned));
            return Some(TRANSACTION);
        }
        f.map(|f| if self.transactions.contains(f) { TRANSACTION } else { f })
    }

    /// Takes the result of a call out of an event's value.
    fn result(&mut self, place: usize, value: &mut Value) -> Value {
        if self.is_split
            && let Value::List(pair) = value
            && let [key, result] = pair.as_mut_slice()
            && key == self.keys.value(self.calls[place].key)
        {
            return take(result);
        }
        self.rejoin();
        take(value)
    }

    /// Puts the keys back into all values, once an event does not fit [`Pairing::is_split`].
    #[inline(always)]
    fn rejoin(&mut self) {
        if take(&mut self.is_split) {
            join(&mut self.calls, &take(&mut self.keys));
        }
    }

    /// Adds an operation of which only the completion is known. It was invoked at any time since
    /// the one before it of its process.
    fn answered(&mut self, process: u32, f: &str, (key, value): (Option<Value>, Value), kind: Kind, spot: Spot) {
        self.events += 1;
        self.memory.bytes += 2 * value.bytes() + key.as_ref().map_or(0, Value::bytes) + 200;
        let fate = match kind {
            Kind::Ok => Fate::Answered(value.clone(), Spot { order: spot.order + 1, ..spot }),
            Kind::Fail => Fate::Failed,
            Kind::Info | Kind::Invoke => Fate::Unknown,
        };
        let f = self.fs.number_of_text(f);
        let key = key.map_or(NO_KEY, |key| self.keys.number(&key));
        self.calls.push(Call { process, f, key, is_final: false, argument: value, asked: spot, fate });
    }

    /// Returns a process as people are shown it.
    fn named(&self, process: u32) -> String {
        cut(&self.processes.value(process).to_string(), 40)
    }

    /// Describes an operation.
    fn told(&self, place: usize) -> String {
        let call = &self.calls[place];
        let Value::Text(f) = self.fs.value(call.f) else { return String::new() };
        format!("the `{}` at line {}", cut(f, 40), call.asked.line)
    }

    /// Returns the history.
    ///
    /// # Errors
    /// If it is empty, or its keys or times are inconsistent.
    pub(super) fn finish(self) -> Result<History, Vec<Mistake>> {
        if self.calls.is_empty() {
            return Err(vec![Mistake::new(1, "the history contains no operations", "an empty history proves nothing")]);
        }
        let Pairing {
            mut calls, mut keys, fs, processes, unknown_time, model, initial, timed, uninvoked, clock, ..
        } = self;
        let paired = match self.keyed {
            _ if self.is_split => false,
            Keyed::Always => true,
            Keyed::Never => false,
            Keyed::Auto => {
                keys.len() == 0
                    && calls.iter().all(|call| fs.value(call.f).text().is_some_and(|f| is_keyed(f, &call.argument)))
            }
        };
        let mut mistakes = Vec::new();
        if let (Some(without), Some(with)) =
            (calls.iter().position(|call| call.key == NO_KEY), calls.iter().position(|call| call.key != NO_KEY))
        {
            let line = |place: usize| calls[place].asked.line;
            let given = format!("operation without a key, but the operation at line {} has one", line(with));
            mistakes.push(Mistake::new(line(without), given, "either all operations have a key or none does"));
        }
        for call in calls.iter_mut().filter(|call| paired || call.key == NO_KEY) {
            let split = if paired { split(call) } else { Ok(Value::Nil) };
            match split {
                Ok(first) if call.key == NO_KEY => call.key = keys.number(&first),
                Ok(_) => {}
                Err(mistake) => mistakes.push(mistake),
            }
        }
        mistakes.truncate(MOST_MISTAKES);
        if !mistakes.is_empty() {
            return Err(mistakes);
        }
        let intervals = || -> Vec<Interval> { calls.iter().map(interval).collect() };
        let only_completions = uninvoked.is_some();
        let order = match (only_completions, timed) {
            (true, _) => Ok(Some(order::since_the_one_before(&intervals()))),
            (false, true) => clock.of_operations(intervals()).map(Some),
            (false, false) if clock.is_monotonic() => Ok(None),
            (false, false) => clock.of_events(&intervals()),
        };
        let note =
            |line| format!("the timestamp at line {line} is neither a number nor a date: timestamps are ignored");
        let notes = [self.notes, unknown_time.map(note).into_iter().collect(), self.others.notes()].concat();
        let (ignored, bytes, looser) = (self.others.ignored, self.memory.bytes, None);
        let mut history =
            History { calls, fs, processes, keys, model, initial, only_completions, notes, ignored, bytes, looser };
        if let Some(order) = order.map_err(|mistake| vec![mistake])? {
            history.reorder(order);
        }
        Ok(history)
    }
}

fn interval(call: &Call) -> Interval {
    Interval { process: call.process, key: call.key, invoked: call.asked.order, returned: call.returned() }
}
