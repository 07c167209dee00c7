//! Judges two concurrent requests by the application's own serial executions.
//!
//! They must leave a state that one of their two orders gives. This is linearizability with the
//! implementation as its own specification (Burckhardt et al., "Line-Up", PLDI 2010). The control
//! runs become more expensive in turn, and only a violation needs all of them.

mod result;
mod rows;
mod statuses;
mod summary;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

pub use result::{TrialResult, pair_result};
pub use rows::{Changes, Keys, MASK, Masks, Row, is_within};

use crate::{Evidence, Pass, Step};

/// The result of one HTTP request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub enum Status {
    /// It has not been sent.
    #[default]
    Unsent,
    /// The status of its response.
    Code(u16),
    /// A successful status with an error in the body, which is how GraphQL and JSON-RPC refuse.
    ErrorInBody(u16),
    /// The connection has ended without a response, or none has come in time.
    Unanswered,
}

impl Status {
    /// Returns whether the request was answered without a refusal or an error.
    pub fn is_success(self) -> bool {
        matches!(self, Status::Code(..400))
    }

    /// Status 503 asks the client to retry (RFC 9110 §15.6.4), so it is a clean refusal.
    pub fn is_error(self) -> bool {
        matches!(self, Status::Code(500..=502 | 504..) | Status::Unanswered)
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Status::Code(code) => write!(f, "{code}"),
            Status::ErrorInBody(code) => write!(f, "{code} with an error"),
            Status::Unsent | Status::Unanswered => f.write_str("none"),
        }
    }
}

/// The database after some of the two requests.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct State {
    /// In the order of the suite.
    pub statuses: [Status; 2],
    /// The changes since the moment before both.
    pub changes: Changes,
}

impl State {
    fn is_complete(&self) -> bool {
        !self.statuses.contains(&Status::Unsent)
    }
}

/// What one run has observed.
#[derive(Clone, Debug, Default)]
pub struct Execution {
    /// A serial order may have a state after its first request, besides the final one.
    pub states: Vec<State>,
    /// The text of the two requests.
    pub inputs: String,
    /// Whether the application has written only while a request was in progress.
    pub is_quiet: bool,
}

/// How a serial order is executed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Variant {
    /// From the same moment as the trial.
    Same,
    /// Later and more slowly, with advanced sequences and other entropy.
    Later,
    /// Without a pause between the requests, and with a long wait for background work.
    Patient,
    /// After another start-up, because a generator that a program has seeded varies only then.
    OtherStartup,
}

/// A control run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Control {
    /// One request after the other, beginning with the one at this index.
    Serial(usize, Variant),
    /// A long time without a request.
    Idle,
    /// The trial again, with a long wait for background work.
    Patient,
}

/// How the two requests of a trial have met.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Overlap {
    /// Both were at the database together.
    Together,
    /// One has reached the database only after the other, as with one worker or a mutex.
    Queued,
    /// The same, but it has failed while it waited. That shows the length of the hold, not a race.
    TimedOut,
    /// The statement to hold was not sent.
    Missed,
    /// The hold has ended before the other request was due at the database.
    CutShort,
}

/// A trial: two requests whose executions were made to overlap.
#[derive(Clone, Debug)]
pub struct Race {
    /// Whether it is one request twice, which has only one order.
    pub is_symmetric: bool,
    /// Whether it was meant to hold a statement.
    pub has_hold: bool,
    /// How its requests have met.
    pub overlap: Overlap,
    /// Its result.
    pub state: State,
    /// The tables and columns that the user ignores.
    pub ignored: Vec<String>,
    /// The status of the first request in the suite itself.
    pub recorded: Status,
    /// The keys that the schema declares.
    pub keys: Keys,
}

/// The result of a trial.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// A serial order has the same successes and the same state.
    Serializable(Pass),
    /// The same, with [`Overlap::Missed`].
    Missed,
    /// The same, with [`Overlap::CutShort`]. No other trial of the pair tests this interleaving.
    CutShort,
    /// The same, with [`Overlap::Queued`].
    Queued,
    /// The same, but no serial order changes a compared table, so any interleaving would pass.
    Unchanged,
    /// The state is valid, but a request is refused that succeeds in the serial orders.
    Refused,
    /// The same, but the refused request has written to these tables. No serial order shows what
    /// such a refusal may leave: a count of attempts is harmless, and half of an order is not.
    RefusedWithWrites(BTreeSet<String>),
    /// The state is valid, but only for an order that refuses one of the two successful requests,
    /// and it does not show which. That is harmless for two deletions, and a bug for two payments.
    Accepted,
    /// No serial order gives the state. These changes lead to it from the closest one.
    WrongState(Changes),
    /// A request has a server error that it has in no serial order.
    NewError,
    /// One request needs a value that the other generates, or one that expires, so clients cannot
    /// send them at once.
    Dependent,
    /// A control run has no result.
    Undecided,
}

impl Verdict {
    /// Returns whether a serial order has the same successes and the same state.
    fn is_serial(&self) -> bool {
        use Verdict::{CutShort, Missed, Queued, Serializable, Unchanged};
        matches!(self, Serializable(_) | Missed | CutShort | Queued | Unchanged)
    }

    /// Returns whether a race may remain in spite of this result, which then shows no fix. That
    /// includes a comparison that has left out one of the `tables` of the two requests.
    fn is_unclear(&self, masks: &Masks, tables: &[&str]) -> bool {
        let mut busy = masks.busy.iter().filter_map(|name| name.rsplit('.').next());
        matches!(self, Verdict::Accepted | Verdict::RefusedWithWrites(_) | Verdict::CutShort | Verdict::Undecided)
            || busy.any(|busy| tables.iter().any(|table| busy.eq_ignore_ascii_case(table)))
    }
}

/// The control runs so far. One that could not complete has `None`.
pub type Results = [(Control, Option<Execution>)];

/// The serial states that are known so far.
struct Specification<'a> {
    race: &'a Race,
    results: &'a Results,
    states: Vec<&'a State>,
    masks: Masks,
}

impl Race {
    /// Returns the next control run, or the verdict with the masks that it rests on.
    pub fn step(&self, results: &Results) -> Step<Control, (Verdict, Masks)> {
        let masks = Masks { ignored: self.ignored.iter().cloned().collect(), ..Masks::default() };
        let nothing = State::default();
        let mut specification = Specification { race: self, results, states: vec![&nothing], masks };
        match specification.judge() {
            Ok(verdict) | Err(Step::Done(verdict)) => Step::Done((verdict, specification.masks)),
            Err(Step::Run(control)) => Step::Run(control),
        }
    }
}

/// Ends a judgement early.
type Interruption = Step<Control, Verdict>;

fn statuses(execution: &Execution) -> Vec<[Status; 2]> {
    execution.states.iter().map(|state| state.statuses).collect()
}

impl<'a> Specification<'a> {
    fn result(&self, control: Control) -> Result<&'a Execution, Interruption> {
        let (_, result) = self.results.iter().find(|(known, _)| *known == control).ok_or(Step::Run(control))?;
        result.as_ref().ok_or(Step::Done(Verdict::Undecided))
    }

    /// Adds a serial execution, and the columns in which it differs from the first of its order.
    fn add(&mut self, first: usize, variant: Variant) -> Result<(), Interruption> {
        let usual = self.result(Control::Serial(first, Variant::Same))?;
        let varied = self.result(Control::Serial(first, variant))?;
        let has_expired = |state: &State| state.statuses[0].is_success() != self.race.recorded.is_success();
        match variant {
            // Requests that no longer work would pass every trial.
            Variant::Same if first == 0 && usual.states.iter().any(has_expired) => {
                return Err(Step::Done(Verdict::Undecided));
            }
            Variant::Later if statuses(varied) != statuses(usual) => return Err(Step::Done(Verdict::Dependent)),
            Variant::OtherStartup if statuses(varied) != statuses(usual) => return Err(Step::Done(Verdict::Undecided)),
            Variant::Same => {
                usual.states.iter().for_each(|state| self.masks.add_new_keys(&state.changes, &self.race.keys))
            }
            Variant::Patient => {}
            Variant::Later | Variant::OtherStartup => {
                for (one, other) in usual.states.iter().zip(&varied.states) {
                    self.masks.learn([(&one.changes, &usual.inputs), (&other.changes, &varied.inputs)]);
                }
            }
        }
        // The rows from before the requests are others after another start-up.
        self.states.extend(varied.states.iter().filter(|_| variant != Variant::OtherStartup));
        Ok(())
    }

    fn judge(&mut self) -> Result<Verdict, Interruption> {
        let (trial, orders) = (&self.race.state, 0..if self.race.is_symmetric { 1 } else { 2 });
        for (first, variant) in orders.clone().flat_map(|first| [(first, Variant::Same), (first, Variant::Later)]) {
            self.add(first, variant)?;
            let verdict = self.compare(trial);
            if verdict.is_serial() {
                self.explain_masks()?;
                return Ok(verdict);
            }
        }
        // Only the error remains to be excused if the state is valid, and a pause can hide that.
        if self.compare(trial) == Verdict::NewError {
            orders.clone().try_for_each(|first| self.add(first, Variant::Patient))?;
        }
        if self.compare(trial) == Verdict::Refused {
            self.explain_masks()?;
        }
        self.require_wrong_state(trial)?;

        if self.may_have_jobs()? {
            let idle = self.idle_changes()?;
            self.masks.busy.extend(idle.iter().flat_map(Changes::tables));
            self.require_wrong_state(trial)?;
        }

        let settled = self.result(Control::Patient)?.states.last().ok_or(Step::Done(Verdict::Undecided))?;
        for variant in [Variant::Patient, Variant::OtherStartup] {
            if variant == Variant::OtherStartup && self.has_wrong_size(trial) && self.has_wrong_size(settled) {
                break;
            }
            orders.clone().try_for_each(|first| self.add(first, variant))?;
            self.require_wrong_state(trial)?;
            self.require_wrong_state(settled)?;
        }
        Ok(self.writes_of_refusal(trial).map_or_else(|| self.compare(trial), Verdict::RefusedWithWrites))
    }

    fn is_quiet(&self) -> bool {
        self.results.iter().flat_map(|(_, result)| result).all(|execution| execution.is_quiet)
    }

    /// Returns whether anything may write without a request. The patient order waits as long as the
    /// idle control. Its tables also reveal a job within the database, which sends no statement.
    fn may_have_jobs(&self) -> Result<bool, Interruption> {
        let end = |variant| {
            let execution = self.result(Control::Serial(0, variant));
            execution.map(|execution| execution.states.last().map(|state| self.masks.apply(&state.changes)))
        };
        Ok(!self.is_quiet() || end(Variant::Patient)? != end(Variant::Same)?)
    }

    /// Returns whether the numbers of rows alone make a state wrong. Another start-up only masks
    /// values, and so cannot excuse it. A new refusal may add any row, so its values matter.
    fn has_wrong_size(&self, trial: &State) -> bool {
        let sizes = |state: &State| self.masks.apply(&state.changes).sizes();
        let is_valid = |state: &&&State| state.is_complete() || self.has_same_requests(state, trial);
        !self.has_new_refusal(trial) && self.states.iter().filter(is_valid).all(|state| sizes(state) != sizes(trial))
    }

    /// Returns whether a serial order changes data that the user does not ignore.
    fn has_visible_change(&self) -> bool {
        let masks = Masks { ignored: self.masks.ignored.clone(), ..Masks::default() };
        self.states.iter().any(|state| masks.apply(&state.changes) != Changes::default())
    }

    /// Returns the changes without a request, except those that the user ignores.
    fn idle_changes(&self) -> Result<Vec<Changes>, Interruption> {
        let masks = Masks { ignored: self.masks.ignored.clone(), ..Masks::default() };
        Ok(self.result(Control::Idle)?.states.iter().map(|state| masks.apply(&state.changes)).collect())
    }

    /// Marks a table as busy if a frequent job has made one of its columns look generated. Only the
    /// trials with holds pay for this: they share the control run, and every fix needs them.
    /// Such a job has written during the runs from which the masks were learned.
    fn explain_masks(&mut self) -> Result<(), Interruption> {
        if self.race.has_hold && !self.masks.varying.is_empty() && !self.is_quiet() {
            for idle in self.idle_changes()? {
                let masked = &idle.columns() & &self.masks.varying;
                let is_masked = |table: &String| masked.iter().any(|column| is_within(column, table));
                self.masks.busy.extend(idle.tables().into_iter().filter(is_masked));
            }
        }
        Ok(())
    }

    /// Returns the tables that differ from the state without the refused requests, if a partial
    /// execution of those explains the trial. A refusal that a serial order has too is specified.
    fn writes_of_refusal(&self, trial: &State) -> Option<BTreeSet<String>> {
        let successes = |state: &State| self.successes(state);
        let (complete, partial): (Vec<&State>, Vec<&State>) = self.states.iter().partition(|state| state.is_complete());
        if !self.has_new_refusal(trial) {
            return None;
        }
        let since = |state: &State| self.masks.apply(&trial.changes).since(&self.masks.apply(&state.changes));
        let mut candidates = partial.into_iter().filter(|state| successes(state) == successes(trial)).map(since);
        let is_partial =
            |writes: &Changes| complete.iter().any(|whole| writes.is_beginning(&whole.changes, &since(whole)));
        Some(candidates.find(is_partial)?.tables())
    }

    fn require_wrong_state(&self, state: &State) -> Result<(), Interruption> {
        match self.compare(state) {
            Verdict::WrongState(_) => Ok(()),
            other => Err(Step::Done(other)),
        }
    }

    /// A request that has failed may count as not executed, but one that has succeeded may not.
    fn compare(&self, trial: &State) -> Verdict {
        let own = self.masks.apply(&trial.changes);
        let successes = |state: &State| self.successes(state);
        let serial = self.states.iter().copied();
        let equal = Vec::from_iter(serial.clone().filter(|state| self.masks.apply(&state.changes) == own));
        let is_valid = |state: &&State| match state.is_complete() {
            true => !self.lacks_success(state, trial),
            false => self.has_same_requests(state, trial),
        };
        if !equal.iter().any(is_valid) {
            let distance =
                |state: &State| (successes(state) != successes(trial), own.since(&self.masks.apply(&state.changes)));
            let candidates = serial.filter(|state| state.is_complete() || is_valid(state));
            let candidates = candidates.filter(|state| !equal.contains(state));
            let closest = candidates.map(distance).min_by_key(|(differs, changes)| (*differs, changes.cells().len()));
            return closest.map_or(Verdict::Undecided, |(_, changes)| Verdict::WrongState(changes));
        }
        let errs = |state: &State, index: usize| self.unordered(state.statuses.map(Status::is_error))[index];
        if (0..2).any(|index| errs(trial, index) && !serial.clone().any(|state| errs(state, index))) {
            return if self.race.overlap == Overlap::TimedOut { Verdict::Queued } else { Verdict::NewError };
        }
        let check_passed = equal.iter().any(|state| state.is_complete() && successes(state) == successes(trial));
        let (fault_acted, check_followed) = (self.race.overlap == Overlap::Together, self.has_visible_change());
        match (Evidence { fault_acted, check_followed, check_passed }).pass() {
            Some(pass) => Verdict::Serializable(pass),
            None if check_passed && !check_followed => Verdict::Unchanged,
            None if check_passed && self.race.overlap == Overlap::Missed => Verdict::Missed,
            None if check_passed && self.race.overlap == Overlap::CutShort => Verdict::CutShort,
            None if check_passed => Verdict::Queued,
            None if successes(trial) == [true; 2] => Verdict::Accepted,
            None if equal.iter().any(|state| successes(state) == successes(trial)) => Verdict::Refused,
            None => Verdict::RefusedWithWrites(self.writes_of_refusal(trial).unwrap_or_else(|| own.tables())),
        }
    }
}
