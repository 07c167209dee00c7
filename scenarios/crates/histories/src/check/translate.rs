//! Translates the operations of a history into those of a sequential specification.

use shaketable_sim::base::id::Key;
use shaketable_sim::spec::Spec;

use super::custom;
use super::model::{Initial, Model, argument};
use crate::calls::{Call, Fate, History, MOST_MISTAKES, key_shown};
use crate::event::Mistake;
use crate::value::{Names, Value, cut};

/// Converts operations of a history into those of a specification.
pub(crate) trait Translate {
    /// The specification.
    type Spec: Spec<Op: Sync, Ret: Sync>;

    /// Whether results repeat values from arguments, rather than values computed from several of
    /// them.
    const VERBATIM: bool = true;

    /// The state of objects before the first operation.
    const INITIAL: Initial = Initial::Implicit;

    /// Whether an operation without an argument has its process for one.
    const PROCESS_BY_DEFAULT: bool = false;

    /// Converts an operation. Returns `None` if it cannot have this argument. `verb` is one of the
    /// model's.
    fn op(verb: &str, key: Key, argument: &Value, names: &mut Names) -> Option<<Self::Spec as Spec>::Op>;

    /// Converts a result. Returns `None` if the operation cannot have it.
    fn ret(op: &<Self::Spec as Spec>::Op, answer: &Value, names: &mut Names) -> Option<<Self::Spec as Spec>::Ret>;

    /// Returns a result for people, or `None` if it says nothing.
    fn shown(ret: &<Self::Spec as Spec>::Ret, names: &Names) -> Option<String>;

    /// Returns the name of a key's object for people, if it has one. `part` is the index of the
    /// group of objects that are checked together.
    fn object(history: &History, part: u32, key: Key) -> Option<String> {
        key_shown(history, part * KEYS_AT_ONCE + key.index() as u32)
    }
}

/// An operation of a history, converted for a specification, with its result if it has one.
pub(crate) struct Translated<S: Spec> {
    pub(crate) op: S::Op,
    pub(crate) ret: Option<S::Ret>,
}

/// Number of objects that are checked together: as many as there are distinct [`Key`]s.
pub(crate) const KEYS_AT_ONCE: u32 = u16::MAX as u32 - 1;

/// Converts all operations that may have happened, and passes each on with the index of its call.
/// Returns the names of values.
///
/// # Errors
/// If the model does not know an operation, or a result is impossible.
pub(crate) fn each<T: Translate>(
    model: &'static Model,
    history: &History,
    then: &mut dyn FnMut(u32, Translated<T::Spec>),
) -> Result<Names, Vec<Mistake>> {
    each_call(model, history, T::PROCESS_BY_DEFAULT, &mut |call, names| {
        let Some(op) = T::op(call.verb, call.key, call.argument, names) else { return Err(Invalid::Argument) };
        let ret = match call.fate {
            Fate::Failed => return Ok(()),
            Fate::Unknown => None,
            Fate::Answered(answer, _) => match T::ret(&op, answer, names) {
                None => return Err(Invalid::Result),
                ret => ret,
            },
        };
        then(call.place, Translated { op, ret });
        Ok(())
    })
}

/// Returns whether all operations of a history can be converted.
pub(crate) fn fits<T: Translate>(model: &'static Model, history: &History) -> bool {
    each::<T>(model, history, &mut |_, _| {}).is_ok()
}

/// A call whose key and argument are resolved.
struct Resolved<'a> {
    place: u32,
    verb: &'a str,
    key: Key,
    argument: &'a Value,
    fate: &'a Fate,
}

/// The part of a call that a specification rejects.
enum Invalid {
    Argument,
    Result,
}

/// The part of [`each`] that is compiled for each specification.
type Convert<'a> = dyn FnMut(&Resolved<'_>, &mut Names) -> Result<(), Invalid> + 'a;

fn each_call(
    model: &Model,
    history: &History,
    process_by_default: bool,
    convert: &mut Convert<'_>,
) -> Result<Names, Vec<Mistake>> {
    let mut names = Names::of(model.service, &history.initial);
    let finds_nil = |call: &Call| match (history.f(call), &call.fate) {
        ("get", Fate::Answered(found, _)) => *found == Value::Nil,
        ("cas", Fate::Answered(result, _)) if *result != Value::Bool(false) => {
            call.argument.pair().is_some_and(|(expected, _)| *expected == Value::Nil)
        }
        _ => false,
    };
    names.has_absent = history.initial != Value::Nil && history.calls.iter().any(finds_nil);
    let mut mistakes = Vec::new();
    for place in 0..history.calls.len() as u32 {
        if mistakes.len() == MOST_MISTAKES {
            break;
        }
        if let Err(mistake) = convert_call(model, history, place, process_by_default, convert, &mut names) {
            mistakes.push(mistake);
        }
    }
    if mistakes.is_empty() { Ok(names) } else { Err(mistakes) }
}

fn convert_call(
    model: &Model,
    history: &History,
    place: u32,
    process_by_default: bool,
    convert: &mut Convert<'_>,
    names: &mut Names,
) -> Result<(), Mistake> {
    let call = &history.calls[place as usize];
    let f = history.f(call);
    let line = call.asked.line;
    let Some(verb) = model.verb(f) else {
        let allowed = format!("the model `{}` supports {}", model.name, model.named_verbs());
        return Err(Mistake::new(line, format!("unknown operation `{}`", cut(f, 40)), allowed));
    };
    let key = Key::at((call.key % KEYS_AT_ONCE) as usize);
    let whole = model.service.map(|_| custom::rest(history, call));
    let argument = if let Some(whole) = &whole { whole } else { argument(call, verb)? };
    let by_default = process_by_default && *argument == Value::Nil;
    let argument = if by_default { history.processes.value(call.process) } else { argument };
    match (convert(&Resolved { place, verb: f, key, argument, fate: &call.fate }, names), &call.fate, model.service) {
        (Ok(()), ..) => Ok(()),
        (Err(Invalid::Result), Fate::Answered(answer, spot), _) => {
            let given = format!("`{f}` returned {}", cut(&answer.to_string(), 60));
            Err(Mistake::new(spot.line, given, format!("`{f}` returns {}", verb.answers)))
        }
        (Err(_), _, Some(service)) => Err(custom::mistake(service, line, &custom::text(f, argument))),
        (Err(_), _, None) => {
            let given = format!("invalid argument for `{f}`: {}", cut(&argument.to_string(), 60));
            Err(Mistake::new(line, given, format!("`{f}` takes {}", verb.takes)))
        }
    }
}
