//! The interface between a model and the checks: its operations, levels and judge.

use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::check::transactions::Assumptions;
use shaketable_sim::protocol::WorkloadType;
use shaketable_text::Findings;

use super::custom;
use crate::calls::{Call, Fate, History};
use crate::event::Mistake;
use crate::value::{Value, visible};

/// Options of a check, except the model.
#[derive(Clone, Copy)]
pub struct CheckOptions<'a> {
    /// Budget of the check.
    pub budget: Budget,
    /// Level that decides the exit code: one of the model's. `None` for its first one.
    pub level: Option<&'static str>,
    /// Assumptions about transactions on registers.
    pub assume: Assumptions,
    /// Takes what is known before each step that may take long, as it is to be reported if that
    /// step is interrupted.
    pub so_far: &'a (dyn Fn(Findings) + Sync),
}

/// Checks a history against a model. Returns a finding for each consistency level. Fails if the
/// history has operations that the model does not know.
pub(crate) type Judge = fn(&'static Model, &History, &CheckOptions) -> Result<Findings, Vec<Mistake>>;

/// A model.
#[derive(Debug)]
pub struct Model {
    /// Name, for `--model`.
    pub name: &'static str,
    /// Description of the objects, in a sentence.
    pub doc: &'static str,
    /// Operations.
    pub verbs: &'static [Verb],
    /// Consistency levels that can be chosen. The first one is the default.
    pub levels: &'static [&'static str],
    /// Checks a history.
    pub(crate) judge: Judge,
    /// Returns whether the model has all operations of a history.
    pub(crate) fits: fn(&'static Model, &History) -> bool,
    /// The state of its objects before the first operation.
    pub(crate) initial: Initial,
    /// Workload of the service, if it is a user's own. The names of its operations are those that
    /// it prints.
    pub(crate) service: Option<&'static WorkloadType>,
}

/// The initial state of a model's objects. A read may return nil for it, as for an absent key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Initial {
    /// Nil, or the value that the user gives.
    Chosen,
    Zero,
    EmptyText,
    EmptyCollection,
    /// A state that no value stands for, such as a free lock.
    Implicit,
}

impl Initial {
    /// Returns the value that a history starts with if the user gives this one.
    ///
    /// # Errors
    /// If objects cannot start with it: what they start with instead.
    pub(crate) fn given(self, value: Value) -> Result<Value, &'static str> {
        match (self, &value) {
            (Initial::Chosen, _) => Ok(value),
            (_, Value::Nil) | (Initial::Zero, Value::Int(0)) => Ok(Value::Nil),
            (Initial::EmptyText, Value::Text(text)) if text.is_empty() => Ok(Value::Nil),
            (Initial::EmptyCollection, Value::List(items) | Value::Set(items)) if items.is_empty() => Ok(Value::Nil),
            (Initial::Zero, _) => Err("counters start at 0; record another start as a first `add`"),
            (Initial::EmptyText | Initial::EmptyCollection, _) => {
                Err("its objects start empty; record their contents as the first operations")
            }
            (Initial::Implicit, _) => Err("only registers and map entries have initial values"),
        }
    }
}

/// An operation of a model.
#[derive(Debug)]
pub struct Verb {
    /// Name: `cas`.
    pub name: &'static str,
    /// Description of the argument. Empty if there is none that matters.
    pub(crate) takes: &'static str,
    /// Description of the result. Empty if there is none that matters.
    pub(crate) answers: &'static str,
    /// Whether a history is meaningful if all its arguments or results are nil.
    pub(crate) is_optional: bool,
    /// When its result could violate the model.
    pub(crate) tested: Tested,
}

/// When the result of a completed operation could violate its model.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Tested {
    Never,
    Always,
    /// If its argument or its result has a read, according to this function.
    WithRead(fn(&Value) -> bool),
    /// If its object has given two results that this function accepts. They are only compared with
    /// each other.
    InPairs(fn(&Value) -> bool),
}

pub(crate) const fn verb(name: &'static str, takes: &'static str, answers: &'static str) -> Verb {
    let tested = if answers.is_empty() { Tested::Never } else { Tested::Always };
    Verb { name, takes, answers, is_optional: false, tested }
}

/// Creates an operation whose argument and result need not be recorded.
pub(crate) const fn optional(name: &'static str, takes: &'static str, answers: &'static str) -> Verb {
    Verb { is_optional: true, ..verb(name, takes, answers) }
}

/// Returns the argument of an operation. Some clients record it only with the result. If both have
/// one, they must be equal, except for the 0 that Go writes for an unused result.
pub(super) fn argument<'c>(call: &'c Call, verb: &Verb) -> Result<&'c Value, Mistake> {
    let Fate::Answered(answer, spot) = &call.fate else { return Ok(&call.argument) };
    if verb.takes.is_empty() || !verb.answers.is_empty() {
        return Ok(&call.argument);
    }
    match (&call.argument, answer) {
        (Value::Nil, late) => Ok(late),
        (Value::Int(asked), Value::Int(done)) if asked != done && *done != 0 => {
            let given = format!("`{}` completed with the argument {done}", verb.name);
            Err(Mistake::new(spot.line, given, format!("line {} invoked it with {asked}", call.asked.line)))
        }
        (argument, _) => Ok(argument),
    }
}

impl Model {
    /// Returns the argument of a call, if its operation takes one.
    pub(crate) fn argument<'c>(&self, history: &History, call: &'c Call) -> Option<&'c Value> {
        let verb = self.verb(history.f(call)).filter(|verb| !verb.takes.is_empty())?;
        Some(argument(call, verb).unwrap_or(&call.argument))
    }

    /// Returns the operation of a call, for people: `write 3`.
    pub(crate) fn asked(&self, history: &History, call: &Call) -> String {
        let f = history.f(call);
        match self.service {
            Some(_) => visible(&custom::text(f, &custom::rest(history, call))),
            None => self.argument(history, call).map_or_else(|| f.to_owned(), |argument| format!("{f} {argument}")),
        }
    }
}

impl Verb {
    /// Describes the argument and the result.
    pub fn told(&self) -> String {
        let or_nothing = |text: &'static str| if text.is_empty() { "nothing" } else { text };
        format!("takes {}; returns {}", or_nothing(self.takes), or_nothing(self.answers))
    }
}

impl Model {
    /// Returns the names of all operations: `` `read`, `write` ``.
    pub fn named_verbs(&self) -> String {
        if self.service.is_some() {
            return "as the service prints them".to_owned();
        }
        let names: Vec<String> = self.verbs.iter().map(|verb| format!("`{}`", verb.name)).collect();
        names.join(", ")
    }

    /// Returns the operation with this name.
    pub(crate) fn verb(&self, name: &str) -> Option<&Verb> {
        self.verbs.iter().find(|verb| verb.name == name || self.service.is_some())
    }

    /// Returns whether another model has all operations of this one.
    pub(crate) fn is_part_of(&self, other: &Model) -> bool {
        self.verbs.iter().all(|verb| other.verb(verb.name).is_some())
    }
}
