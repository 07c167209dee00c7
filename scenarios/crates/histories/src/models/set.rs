//! Sets. Whether an operation changed the set may be unknown.
//!
//! An element that a read lacks, although it was added before and never removed, is found without a
//! search, and named. A set that only grows needs none to be found right, either.

use std::collections::BTreeSet;

use shaketable_sim::base::id::Key;
use shaketable_sim::check::call::Call as TypedCall;
use shaketable_sim::check::set::{Action as SetAction, check_durable, grows_linearizably};
use shaketable_sim::spec::set::{self, Action, Set};
use shaketable_sim::spec::unrecorded::{Op, Ret, UnrecordedResults};
use shaketable_text::{Findings, Judged, Violation};

use crate::calls::{Call, Fate, History};
use crate::check::direct::{Blame, element, told, typed};
use crate::check::judge::{findings, linearizable};
use crate::check::model::{CheckOptions, Initial, Model};
use crate::check::translate::{Translate, each};
use crate::event::Mistake;
use crate::value::{Names, Value};

/// Judges a history.
///
/// # Errors
/// If the history has operations that the model does not know.
pub(super) fn judge(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    let mut objects: Vec<Vec<&Call>> = vec![Vec::new(); history.keys.len()];
    let known = history.calls.iter().filter(|call| model.verb(history.f(call)).is_some());
    known.for_each(|call| objects[call.key as usize].push(call));
    if objects.iter().all(|calls| grows_in_order(history, calls)) {
        each::<Words>(model, history, &mut |_, _| {})?;
        return Ok(findings(history, Judged::Holds { states: Some(0) }));
    }
    let Some((calls, blame)) = objects.iter().find_map(|calls| Some((calls, lost(history, calls)?))) else {
        return linearizable::<Words>(model, history, options);
    };
    let found = Violation::Contradiction(Box::new(told(model, history, calls, blame)));
    Ok(findings(history, Judged::Violated(found)))
}

/// Returns whether a set is only read and given new elements, and that is linearizable.
fn grows_in_order(history: &History, calls: &[&Call]) -> bool {
    let is_plain = |call: &&Call| match (history.f(call), &call.fate) {
        ("read", Fate::Answered(seen, _)) => matches!(seen, Value::Nil | Value::List(_) | Value::Set(_)),
        ("read", _) | (_, Fate::Failed) => true,
        (f, _) => f == "add" && call.argument != Value::Nil,
    };
    calls.iter().all(is_plain) && grows_linearizably(&set_calls(history, calls))
}

/// Finds the first read that lacks an element which was there.
fn lost<'h>(history: &History, calls: &[&'h Call]) -> Option<Blame<'h>> {
    let lost = check_durable(&set_calls(history, calls)).err()?;
    Some(Blame::missing(calls[lost.read], element(calls[lost.add]), calls[lost.add]))
}

fn set_calls(history: &History, calls: &[&Call]) -> Vec<TypedCall<SetAction>> {
    let mut names = Names::default();
    let mut number = |element: &Value| u64::from(names.number(element));
    let mut action = |call: &Call| match (history.f(call), &call.fate) {
        ("add" | "add-and-tell", _) => SetAction::Add(number(element(call))),
        ("remove" | "remove-and-tell", _) => SetAction::Remove(number(element(call))),
        ("read", Fate::Answered(Value::List(seen) | Value::Set(seen), _)) => {
            SetAction::Read(seen.iter().map(&mut number).collect())
        }
        ("read", _) => SetAction::Read(Vec::new()),
        _ => SetAction::Query,
    };
    calls.iter().map(|call| typed(call, action(call))).collect()
}

/// `add`, `add-and-tell`, `remove`, `remove-and-tell`, `contains`, `read`.
pub(super) struct Words;

impl Translate for Words {
    type Spec = UnrecordedResults<Set>;
    const INITIAL: Initial = Initial::EmptyCollection;

    fn op(verb: &str, key: Key, argument: &Value, names: &mut Names) -> Option<Op<set::Op>> {
        let mut element = || names.number(argument).into();
        let (action, heard) = match verb {
            "add" => (Action::Add(element()), false),
            "add-and-tell" => (Action::Add(element()), true),
            "remove" => (Action::Remove(element()), false),
            "remove-and-tell" => (Action::Remove(element()), true),
            "contains" => (Action::Contains(element()), true),
            "read" => (Action::Read, true),
            _ => return None,
        };
        Some(Op { op: set::Op { key, action }, heard })
    }

    fn ret(op: &Op<set::Op>, answer: &Value, names: &mut Names) -> Option<Ret<set::Ret>> {
        if !op.heard {
            return Some(Ret(None));
        }
        let ret = match (&op.op.action, answer) {
            (Action::Read, Value::Nil) => set::Ret::Elements(BTreeSet::new()),
            (Action::Read, Value::List(elements) | Value::Set(elements)) => {
                let mut numbers = BTreeSet::new();
                for element in elements {
                    numbers.insert(names.number(element).into());
                }
                set::Ret::Elements(numbers)
            }
            (Action::Read, _) => return None,
            (Action::Contains(_), Value::Nil) => set::Ret::Bool(false),
            (_, Value::Bool(answer)) => set::Ret::Bool(*answer),
            (_, _) => return None,
        };
        Some(Ret(Some(ret)))
    }

    fn shown(ret: &Ret<set::Ret>, names: &Names) -> Option<String> {
        Some(match ret.0.as_ref()? {
            set::Ret::Bool(answer) => answer.to_string(),
            set::Ret::Elements(elements) => {
                Value::set(elements.iter().map(|&element| names.value(element as u32).clone()).collect()).to_string()
            }
        })
    }
}
