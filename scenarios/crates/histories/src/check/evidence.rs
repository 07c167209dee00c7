//! Detects histories that would satisfy a model only because they record nothing to check.

use std::collections::BTreeSet;

use shaketable_text::OutcomeCounts;

use super::model::{Model, Tested, Verb};
use crate::calls::{Call, Fate, History, IgnoredField};
use crate::event::Mistake;
use crate::value::{Value, cut};

/// Returns why a history tests nothing, if that is so.
pub(crate) fn untested(model: &Model, history: &History) -> Option<String> {
    if let OutcomeCounts { ok: 0, failed, unknown } = history.outcomes() {
        return Some(format!("no operation completed ({failed} failed, {unknown} with an unknown outcome)"));
    }
    // Every level of every model constrains only what operations have observed.
    (!could_fail(model, history)).then(|| no_observation(model))
}

/// Returns whether some result of the completed operations could have violated the model.
fn could_fail(model: &Model, history: &History) -> bool {
    let mut unpaired = BTreeSet::new();
    history.calls.iter().any(|call| {
        let (Fate::Answered(answer, _), Some(verb)) = (&call.fate, model.verb(history.f(call))) else { return false };
        match verb.tested {
            Tested::Never => false,
            Tested::Always => true,
            Tested::WithRead(reads) => reads(answer) || reads(&call.argument),
            Tested::InPairs(is_compared) => is_compared(answer) && !unpaired.insert(call.key),
        }
    })
}

fn no_observation(model: &Model) -> String {
    let named = |verb: &Verb| match verb.tested {
        Tested::Never => None,
        Tested::Always => Some(format!("`{}`", verb.name)),
        Tested::WithRead(_) => Some(format!("`{}` with a read", verb.name)),
        Tested::InPairs(_) => Some(format!("second successful `{}` on one object", verb.name)),
    };
    format!("no {} completed", model.verbs.iter().filter_map(named).collect::<Vec<_>>().join(" or "))
}

/// Returns an error if all arguments or all results of an operation are nil, and an ignored field
/// may hold them. `models` are the candidates for the history.
pub(crate) fn misplaced_values(models: &[&Model], history: &History) -> Option<Mistake> {
    let is_candidate =
        |field: &&IgnoredField| history.ignored.iter().all(|other| other.name != field.name || !other.beside_value);
    let candidates: Vec<&IgnoredField> = history.ignored.iter().filter(is_candidate).collect();
    candidates.iter().find_map(|field| {
        let calls = || history.calls.iter().filter(|call| history.f(call) == field.f);
        let is_unanswered = |call: &Call| !matches!(&call.fate, Fate::Answered(value, _) if *value != Value::Nil);
        let required = |part: fn(&Verb) -> &str| {
            let mut verbs = models.iter().filter_map(|model| model.verb(&field.f)).peekable();
            verbs.peek().is_some() && verbs.all(|verb| !verb.is_optional && !part(verb).is_empty())
        };
        let part = if required(|verb| verb.takes) && calls().all(|call| call.argument == Value::Nil) {
            "an argument"
        } else if field.in_result && required(|verb| verb.answers) {
            "a result"
        } else {
            return None;
        };
        let beside = candidates.iter().filter(|other| other.f == field.f && other.in_result == field.in_result);
        let names: Vec<String> = beside.take(8).map(|other| format!("`{}`", cut(&other.name, 40))).collect();
        let given = format!("no `{}` has {part}, but it may be in {}", cut(&field.f, 40), names.join(" or "));
        let allowed = "name the field `value`, or remove it if it holds neither arguments nor results";
        calls().all(is_unanswered).then(|| Mistake::new(field.line, given, allowed))
    })
}
