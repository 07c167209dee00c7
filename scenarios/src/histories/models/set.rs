//! Sets. Whether an operation changed the set may be unknown.
//!
//! An element that a read lacks, although it was added before and never removed, is found without a
//! search, and named. A set that only grows needs none to be found right, either.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_reports::{Findings, Judged, Origin, Violation};
use shaketable_sim::id::Key;
use shaketable_sim::spec::set::{self, Action, Set};
use shaketable_sim::spec::unrecorded::{Op, Ret, UnrecordedResults};

use crate::histories::calls::{Call, Fate, History};
use crate::histories::check::direct::{Blame, answered, told};
use crate::histories::check::judge::{findings, linearizable};
use crate::histories::check::model::{CheckOptions, Model};
use crate::histories::check::translate::{Translate, each};
use crate::histories::event::Mistake;
use crate::histories::value::{Names, Value, cut};

/// Judges a history.
///
/// # Errors
/// If the history has operations that the model does not know.
pub(super) fn judge(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    let mut objects: BTreeMap<u32, Vec<&Call>> = BTreeMap::new();
    let known = history.calls.iter().filter(|call| model.verb(history.f(call)).is_some());
    known.for_each(|call| objects.entry(call.key).or_default().push(call));
    if objects.values().all(|calls| grows_in_order(history, calls).is_some()) {
        each::<Words>(model, history, &mut |_, _| {})?;
        return Ok(findings(history, Judged::Holds { states: Some(0) }));
    }
    let Some((calls, blame)) = objects.values().find_map(|calls| Some((calls, lost(history, calls)?))) else {
        return linearizable::<Words>(model, history, options);
    };
    let found = Violation::Contradiction(Box::new(told(model, history, calls, blame)));
    Ok(findings(history, Judged::Violated(found)))
}

/// Returns `Some` if a set is only read and given new elements, and that is linearizable.
///
/// The sizes of reads tell their order, and each addition comes right before the first read that
/// has its element. It remains to see that none had returned before an earlier one was invoked.
fn grows_in_order(history: &History, calls: &[&Call]) -> Option<()> {
    let mut unread: BTreeMap<&Value, &Call> = BTreeMap::new();
    let mut reads: Vec<(BTreeSet<&Value>, &Call)> = Vec::new();
    for &call in calls {
        match (history.f(call), &call.fate) {
            (_, Fate::Failed) | ("read", Fate::Unknown) => {}
            ("read", Fate::Answered(Value::Nil, _)) => reads.push((BTreeSet::new(), call)),
            ("read", Fate::Answered(Value::List(seen) | Value::Set(seen), _)) => {
                reads.push((seen.iter().collect(), call))
            }
            ("add", _) if call.argument != Value::Nil && unread.insert(&call.argument, call).is_none() => {}
            _ => return None,
        }
    }
    // The last invocation of all calls that are placed.
    let mut now = 0;
    let mut place = |next: &[&Call]| {
        let fits = next.iter().all(|call| answered(call).is_none_or(|(_, returned)| returned > now));
        now = next.iter().map(|call| call.asked.order).fold(now, u32::max);
        fits.then_some(())
    };
    reads.sort_by_key(|(seen, _)| seen.len());
    let mut before = BTreeSet::new();
    for (seen, read) in reads {
        let added: Option<Vec<&Call>> = seen.difference(&before).map(|element| unread.remove(element)).collect();
        place(&added.filter(|added| before.len() + added.len() == seen.len())?)?;
        place(&[read])?;
        before = seen;
    }
    place(&unread.into_values().collect::<Vec<_>>())
}

/// Finds the first read that lacks an element which was there.
fn lost<'h>(history: &History, calls: &[&'h Call]) -> Option<Blame<'h>> {
    let element = |call: &'h Call| match &call.fate {
        Fate::Answered(late, _) if call.argument == Value::Nil => late,
        _ => &call.argument,
    };
    let named = |call: &Call, name: &str| history.f(call).starts_with(name);
    let removed: BTreeSet<&Value> =
        calls.iter().filter(|call| named(call, "remove")).map(|call| element(call)).collect();
    // When each element was added for certain.
    let added = calls.iter().filter(|call| named(call, "add") && !removed.contains(element(call)));
    let mut added: Vec<(u32, &Call)> = added.filter_map(|call| Some((answered(call)?.1, *call))).collect();
    added.sort_by_key(|(order, _)| *order);
    let mut reads: Vec<(u32, &Call, &Value)> = Vec::new();
    for call in calls.iter().filter(|call| history.f(call) == "read") {
        reads.extend(answered(call).map(|(answer, order)| (order, *call, answer)));
    }
    reads.sort_by_key(|(order, ..)| *order);
    reads.into_iter().find_map(|(_, culprit, answer)| {
        let mut seen: Vec<&Value> = match answer {
            Value::List(elements) | Value::Set(elements) => elements.iter().collect(),
            _ => Vec::new(),
        };
        seen.sort_unstable();
        let mut before = added.iter().take_while(|(order, _)| *order < culprit.asked.order).map(|(_, call)| *call);
        let lost = before.find(|call| seen.binary_search(&element(call)).is_err())?;
        let origin = Origin::Missing { value: cut(&element(lost).to_string(), 40), line: lost.asked.line };
        Some(Blame { culprit, instead: None, story: vec![lost], origin: Some(origin) })
    })
}

/// `add`, `add-and-tell`, `remove`, `remove-and-tell`, `contains`, `read`.
pub(super) struct Words;

impl Translate for Words {
    type Spec = UnrecordedResults<Set>;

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
            (Action::Read, Value::Nil) => set::Ret::Elements([].into()),
            (Action::Read, Value::List(elements) | Value::Set(elements)) => {
                set::Ret::Elements(elements.iter().map(|element| names.number(element).into()).collect())
            }
            (Action::Read, _) => return None,
            (_, Value::Bool(answer)) => set::Ret::Bool(*answer),
            (_, _) => return None,
        };
        Some(Ret(Some(ret)))
    }

    fn shown(ret: &Ret<set::Ret>, names: &Names) -> Option<String> {
        Some(match ret.0.as_ref()? {
            set::Ret::Bool(answer) => answer.to_string(),
            set::Ret::Elements(elements) => {
                let mut values: Vec<Value> =
                    elements.iter().map(|&element| names.value(element as u32).clone()).collect();
                values.sort();
                Value::Set(values).to_string()
            }
        })
    }
}
