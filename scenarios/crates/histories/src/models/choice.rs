//! Chooses the model of a history: by its name, or by the operations that occur.

use std::sync::OnceLock;

use shaketable_sim::base::sorted::Set;
use shaketable_sim::param::nearest;
use shaketable_sim::protocol::{ProtocolType, WorkloadType};
use shaketable_text::command;

use super::catalogue::MODELS;
use crate::calls::{Call, Fate, History};
use crate::check::model::Model;
use crate::event::Mistake;
use crate::value::{Value, cut};

/// Returns all models: first those of users' own services.
pub fn all() -> impl Iterator<Item = &'static Model> {
    own().iter().chain(MODELS)
}

fn own() -> &'static [Model] {
    OWN.get().map_or(&[], |(own, _)| own)
}

/// Models of users' own services and of shipped ones, once [`register_own`] has registered them.
static OWN: OnceLock<(Vec<Model>, Vec<Model>)> = OnceLock::new();

/// Registers a model for each workload that a protocol defines. If several protocols have the same
/// workload, it gets one model. Call this once, before anything asks for models.
///
/// The models of the `shipped` protocols are used only by name, so that a new protocol changes no
/// guess.
pub fn register_own(workloads: &[&'static WorkloadType], shipped: &[ProtocolType]) {
    let mut known = Set::new();
    let own = workloads.iter().filter(|workload| workload.reads_answers() && known.insert(workload.name));
    let is_shipped =
        |name| shipped.iter().flat_map(|protocol| &protocol.workloads).any(|workload| workload.name == name);
    OWN.get_or_init(|| own.map(|workload| super::own::model(workload)).partition(|model| !is_shipped(model.name)));
}

/// Returns the model with this name.
///
/// # Errors
/// If there is none. The message names the nearest one.
pub fn named(name: &str) -> Result<&'static Model, String> {
    let shipped = OWN.get().into_iter().flat_map(|(_, shipped)| shipped);
    all().chain(shipped).find(|model| model.name == name).ok_or_else(|| {
        let names: Vec<&str> = all().map(|model| model.name).collect();
        match nearest(name, names.iter().copied()) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("available models: {}", names.join(", ")),
        }
    })
}

/// What the built-in models agree on about an operation, before one of them is chosen.
pub(crate) struct Signature {
    pub(crate) takes_argument: bool,
    /// Whether it may have a result. That is assumed for an unknown operation.
    pub(crate) returns: bool,
    /// Whether its result may be success or failure.
    pub(crate) is_boolean: bool,
}

pub(crate) fn signature(f: &str) -> Signature {
    let verbs = || MODELS.iter().filter_map(|model| model.verb(f));
    Signature {
        takes_argument: verbs().all(|verb| !verb.takes.is_empty()),
        returns: verbs().next().is_none() || verbs().any(|verb| !verb.answers.is_empty()),
        is_boolean: verbs().any(|verb| verb.answers.starts_with("true")),
    }
}

/// Returns whether it does not matter if objects are strings or entries of maps: something was
/// read, and nowhere is an empty string, which one of them is at first.
fn are_alike(history: &History, seen: &[&str]) -> bool {
    let is_empty = |value: &Value| value.text() == Some("");
    let answer = |call: &Call| if let Fate::Answered(answer, _) = &call.fate { Some(!is_empty(answer)) } else { None };
    let read = history.calls.iter().any(|call| history.f(call) == "get" && answer(call).is_some());
    let full = history.calls.iter().all(|call| !is_empty(&call.argument) && answer(call).unwrap_or(true));
    read && full && seen.iter().all(|f| ["get", "put"].contains(f))
}

/// Names the models that have most of these operations, or an operation with nearly such a name.
fn closest(seen: &[&str]) -> String {
    let has = |model: &&Model| seen.iter().filter(|f| model.verb(f).is_some()).count();
    let most = all().map(|model| has(&model)).max().unwrap_or(0);
    let verbs = || all().flat_map(|model| model.verbs).map(|verb| verb.name);
    let near = seen.iter().find_map(|f| nearest(f, verbs()));
    let told = |model: &'static Model| format!("{} ({})", model.name, model.named_verbs());
    let closest: Vec<String> = all().filter(|model| most > 0 && has(model) == most).take(3).map(told).collect();
    let complete: Vec<&str> = all().filter(|model| has(model) == seen.len()).map(|model| model.name).collect();
    if let [first, others @ ..] = &complete[..] {
        let explain = command(&format!("explain {first}"));
        let help = format!("`{first}` has these operations, but with other values: see `{explain}`");
        if others.is_empty() {
            return help;
        }
        return format!(
            "{help}. The same applies to {}; `{}` lists all models",
            others.join(", "),
            command("list models")
        );
    }
    let help = match (closest.is_empty(), near) {
        (false, _) => {
            format!("the closest models are {}; `{}` lists all models", closest.join(", "), command("list models"))
        }
        (true, Some(near)) => format!("did you mean `{near}`? `{}` lists all operations", command("list models")),
        (true, None) => format!("`{}` lists all models and their operations", command("list models")),
    };
    format!("{help}; `--rename OLD=NEW` renames an operation")
}

/// Guesses the model of a history from the operations that occur in it:
///
/// 1. A user's own service comes first, if it has all operations.
/// 2. Otherwise, the only model that has all operations, or the one that is part of all others that
///    have them.
/// 3. If that leaves several, the one whose operations take and return such values.
/// 4. If those have the same operations, the first of them.
///
/// # Errors
/// If there is no such model, or more than one. The mistake says which operations occur and which
/// models exist.
pub(crate) fn guess(history: &History) -> Result<&'static Model, Mistake> {
    let seen: Vec<&str> = (0..history.fs.len() as u32)
        .filter_map(|number| match history.fs.value(number) {
            Value::Text(f) => Some(f.as_str()),
            _ => None,
        })
        .collect();
    let fits = |model: &&'static Model| (model.fits)(model, history);
    if let Some(own) = own().iter().find(fits) {
        return Ok(own);
    }
    let has_all = |model: &&Model| seen.iter().all(|f| model.verb(f).is_some());
    // Nothing but its balances tells a bank from other things between which something is moved.
    let is_bank = |model: &&'static Model| model.name != "bank" || fits(model);
    let able: Vec<&'static Model> = MODELS.iter().filter(has_all).filter(is_bank).collect();
    let least = |model: &&'static Model| able.iter().all(|other| !other.is_part_of(model) || model.is_part_of(other));
    let mut left: Vec<&'static Model> = able.iter().copied().filter(least).collect();
    if left.len() > 1 {
        let fitting: Vec<_> = left.iter().copied().filter(fits).collect();
        left = if fitting.is_empty() { left } else { fitting };
        // Registers can hold anything. If all that was read are accounts, it is a bank.
        if let Some(&bank) = left.iter().find(|model| model.name == "bank") {
            left = vec![bank];
        }
        // Without results, no model has anything to check.
        let is_untested = history.calls.iter().all(|call| call.returned().is_none());
        if is_untested || are_alike(history, &seen) || left.iter().all(|model| model.is_part_of(left[0])) {
            left.truncate(1);
        }
    }
    let shown: Vec<String> = seen.iter().take(8).map(|f| format!("`{}`", cut(f, 40))).collect();
    let more = if seen.len() > shown.len() { ", …" } else { "" };
    let line = history.calls.first().map_or(1, |call| call.asked.line);
    match left.as_slice() {
        [one] => Ok(one),
        [] => {
            let given = format!("no model supports {}{more}", shown.join(", "));
            Err(Mistake::new(line, given, closest(&seen)))
        }
        several => {
            let names: Vec<&str> = several.iter().map(|model| model.name).collect();
            let (given, purpose) = match several.iter().any(fits) {
                true => ("several models support", ""),
                false => ("no model accepts the values of", " to locate the invalid values"),
            };
            Err(Mistake::new(
                line,
                format!("{given} {}{more}", shown.join(", ")),
                format!("choose one with `--model`{purpose}: {}", names.join(", ")),
            ))
        }
    }
}
