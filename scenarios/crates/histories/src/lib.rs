//! Recorded histories of any system: reads their formats, and checks them like simulated ones.
//!
//! 1. A reader for each of the [`formats`] turns text into neutral [events](event).
//! 2. [`pairing`] pairs the events into [operations](calls), after [`fields`] has applied the
//!    fields that a format does not define.
//! 3. A [model](models) translates these into the operations of a specification.
//! 4. [`mod@check`] runs the check and explains what it found.
//!
//! A new format needs a reader and a line in [`formats::read`]; a new model an entry in `MODELS`.
//!
//! Events mean:
//!
//! - `ok`: the operation happened, between its invocation and this event, with this result.
//! - `fail`: it did not happen.
//! - `info`: unknown. It may happen at any later time, or never. The same holds for an operation
//!   that has no completion.
//!
//! A read that failed or did not return says nothing.
//!
//! This crate is internal to Shaketable and has no stable API.

// This crate reads files and starts threads.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]
// The crate is internal, and `make doc` includes its private items.
#![allow(rustdoc::private_intra_doc_links)]

use std::path::Path;

use shaketable_sim::check::linearizable::Budget;
use shaketable_text::{Checked, Finding, Findings, Judgeable, Judged, Violation, Wrong};

use calls::{History, Keyed};
use check::{evidence, lookalikes, notes};
use event::Mistake;
use models::Model;
use rename::Rename;
use source::Format;
use stores::{Loaded, Loader};
use value::Value;

pub mod calls;
mod check;
pub mod drawn;
mod event;
mod fields;
pub mod final_reads;
mod formats;
pub mod input;
mod keyed;
mod memory;
pub mod models;
mod number;
mod order;
mod pairing;
pub mod rename;
mod roles;
pub mod simulated;
mod steps;
pub mod stores;
mod time;
pub mod value;

#[cfg(test)]
mod endless;
#[cfg(test)]
mod fuzz;
#[cfg(test)]
#[path = "../../core/src/testing/fuzz.rs"]
mod fuzz_runner;
#[cfg(test)]
#[path = "../../core/src/testing/numbers.rs"]
mod generated;
#[cfg(test)]
#[path = "../../../../sim/tests/scale.rs"]
mod scale;

pub use check::model::CheckOptions;
pub use formats::{export, json, source, typed, words};

/// How to read and check histories.
#[derive(Clone)]
pub struct HistoryOptions {
    /// Format. `None` to detect it from how the text begins.
    pub format: Option<Format>,
    /// Model. `None` for the one that the history names, or one that fits its operations.
    pub model: Option<&'static Model>,
    /// How values name objects.
    pub keyed: Keyed,
    /// New names of operations.
    pub renames: Vec<Rename>,
    /// Whether a `cas` that a log shows as failed without a reason found another value.
    pub strict_cas: bool,
    /// What registers hold at first. `None` for nil, or what the history says.
    pub initial: Option<Value>,
    /// Options of the check.
    pub options: CheckOptions<'static>,
}

impl HistoryOptions {
    fn loader(&self) -> Loader<'_> {
        Loader { format: self.format, keyed: self.keyed, renames: &self.renames, strict_cas: self.strict_cas }
    }
}

/// Reads and checks a file, or a report of etcd. `so_far` takes what to report if the rest is
/// interrupted.
pub fn check_file(path: &Path, how: &HistoryOptions, so_far: &(dyn Fn(Checked) + Sync)) -> Checked {
    let (path, loaded) = how.loader().path(path);
    let name = if input::is_stdin(&path) { "stdin".to_owned() } else { path.display().to_string() };
    let judged = check_loaded(loaded, how, &|known| so_far(Checked { name: name.clone(), judged: Ok(known) }));
    named_result(name, judged)
}

/// Reads and checks a history that is in memory.
pub fn check_text(name: &str, text: &str, how: &HistoryOptions) -> Checked {
    named_result(name.to_owned(), check_loaded(how.loader().stream(Box::new(text.as_bytes())), how, &|_| {}))
}

fn named_result(name: String, judged: Result<Judgeable, Vec<Mistake>>) -> Checked {
    let told = |Mistake { line, given, allowed }| Wrong { line, given, allowed };
    Checked { name, judged: judged.map_err(|mistakes| mistakes.into_iter().map(told).collect()) }
}

/// Reads and checks a history.
///
/// # Errors
/// If something is wrong with the history.
#[cfg(test)]
pub(crate) fn check(
    input: Box<dyn std::io::Read + '_>,
    how: &HistoryOptions,
    so_far: &(dyn Fn(Judgeable) + Sync),
) -> Result<Judgeable, Vec<Mistake>> {
    check_loaded(how.loader().stream(input), how, so_far)
}

fn choose_model(history: &History, how: &HistoryOptions) -> Result<&'static Model, Mistake> {
    let model = match (how.model, &history.model) {
        (Some(model), _) => Ok(model),
        (None, Some(name)) => models::named(name)
            .map_err(|near| Mistake::new(1, format!("unknown model `{}`", value::cut(name, 40)), near)),
        (None, None) => models::guess(history),
    };
    // Missing values may be the reason why no model fits.
    let candidates = model.as_ref().map_or_else(|_| models::MODELS.iter().collect(), |model| vec![*model]);
    evidence::misplaced_values(&candidates, history).map_or(model, Err)
}

fn check_loaded(
    loaded: Loaded,
    how: &HistoryOptions,
    so_far: &(dyn Fn(Judgeable) + Sync),
) -> Result<Judgeable, Vec<Mistake>> {
    let (format, mut history) = loaded?;
    let model = choose_model(&history, how).map_err(|mistake| vec![mistake])?;
    if let Some(level) = how.options.level.filter(|level| !model.levels.contains(level)) {
        let given = format!("`--level {level}` does not apply to the model `{}`", model.name);
        return Err(vec![Mistake::new(
            0,
            given,
            format!("this model supports the levels {}", model.levels.join(", ")),
        )]);
    }
    if how.strict_cas && format != Format::Log.name() {
        let allowed = "in other formats, record a `cas` that found another value as `ok` with the value `false`";
        return Err(vec![Mistake::new(0, "`--strict-cas` applies only to Jepsen logs", allowed)]);
    }
    if let Some(initial) = &how.initial {
        let has_symbols = ![Format::Ndjson, Format::Csv].map(Format::name).contains(&format);
        history.initial = if has_symbols { initial.clone() } else { typed::without_symbols(initial.clone()) };
    }
    history.initial = model.initial.given(history.initial.clone()).map_err(|allowed| {
        let initial = value::cut(&history.initial.to_string(), 40);
        vec![Mistake::new(0, format!("the model `{}` does not take the initial value {initial}", model.name), allowed)]
    })?;
    if let Some(mistake) = not_asked(model, &history) {
        return Err(vec![mistake]);
    }
    let notes = [history.notes.clone(), lookalikes::names(&history)].concat();
    let outcomes = history.outcomes();
    let judged = |found| Judgeable { format, model: model.name, outcomes, notes: notes.clone(), found };
    let bytes = memory::affordable(how.options.budget.bytes, history.bytes);
    let untested = evidence::untested(model, &history);
    let options = CheckOptions {
        budget: Budget { bytes, ..how.options.budget },
        so_far: &|found| {
            if untested.is_none() {
                so_far(judged(found));
            }
        },
        ..how.options
    };
    // Invalid operations are errors even if nothing was tested.
    let mut judged = judged(in_both_orders(model, &mut history, &options)?);
    let found = &mut judged.found;
    match (found.decisive(), &untested) {
        (_, Some(why)) => {
            found.levels = vec![Finding { level: found.asked, verdict: Judged::untested(why) }];
            found.strongest.clear();
        }
        (Judged::Violated(_), _) => judged.notes.extend(notes::hints(model, &history, found)),
        (Judged::Undecided { .. }, _) if bytes < how.options.budget.bytes => {
            judged.notes.push(format!("the available memory limited the search to {} MB", bytes / 1_000_000));
        }
        (Judged::Holds { .. } | Judged::Undecided { .. }, _) => {}
    }
    Ok(judged)
}

/// Judges a history. If its times leave a stricter and a looser order, a level holds if it does in
/// the first, and is violated if it is in the second.
fn in_both_orders(
    model: &'static Model,
    history: &mut History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    let Some(looser) = history.looser.take() else { return (model.judge)(model, history, options) };
    let options = &CheckOptions { so_far: &|_| {}, ..*options };
    let mut found = (model.judge)(model, history, options)?;
    let is_doubtful = |verdict: &Judged| match verdict {
        // At other levels, an exclusion follows from the order of each process, whatever the times.
        Judged::Violated(Violation::Exclusion(_)) => options.level == Some(models::ORDERED),
        other => matches!(other, Judged::Violated(_)),
    };
    if !found.levels.iter().any(|finding| is_doubtful(&finding.verdict)) {
        return Ok(found);
    }
    history.reorder(*looser);
    let loose = (model.judge)(model, history, options)?;
    for finding in found.levels.iter_mut().filter(|finding| is_doubtful(&finding.verdict)) {
        let why = "the result depends on the order of events with equal timestamps: record timestamps with a higher \
             resolution"
            .to_owned();
        let certain = loose.levels.iter().find(|same| same.level == finding.level && is_doubtful(&same.verdict));
        finding.verdict =
            certain.map_or(Judged::Undecided { key: None, why, reached: None }, |same| same.verdict.clone());
    }
    Ok(Findings { anomalies: loose.anomalies, ..found })
}

/// Returns a mistake if only answers were recorded, and one of them does not say what was asked
/// for: the sum after an addition is not the amount.
fn not_asked(model: &Model, history: &History) -> Option<Mistake> {
    let repeats = |f: &str| ["txn", "cas"].contains(&f);
    let is_unclear =
        |f: &str| model.verb(f).is_some_and(|verb| !verb.takes.is_empty() && !verb.answers.is_empty() && !repeats(f));
    let call = history.calls.iter().filter(|_| history.only_completions).find(|call| is_unclear(history.f(call)))?;
    let given = format!("`{}` response without a matching invocation", value::cut(history.f(call), 40));
    Some(Mistake::new(
        call.asked.line,
        given,
        "the response does not include the arguments: record `invoke` events as well",
    ))
}
