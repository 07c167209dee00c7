//! Checks a history against a model, and explains a violation in the history's own terms.
//!
//! A history is checked for a consistency level. Any object can be checked for
//! [linearizability][linearizable]. Registers have weaker levels, and transactions have others.

use shaketable_sim::base::id::Key;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::linearizable::{Budget, Conclusion, Explanation, Undecided};
use shaketable_text::{Act, Contradiction, Exclusion, Finding, Findings, Judged, Reached, Violation};

use super::model::{CheckOptions, Model};
use super::operations::{Groups, Operations, Summary};
use super::origin::origin;
use super::translate::Translate;
use crate::calls::{Call, Fate, History, process_shown};
use crate::event::Mistake;
use crate::value::Names;

/// Default level for objects.
pub(crate) const LINEARIZABLE: &str = "linearizable";

/// Checks only whether a history is linearizable.
///
/// # Errors
/// If the history has operations that the model does not know.
pub(crate) fn linearizable<T: Translate>(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    report(&mut Groups::<T>(Vec::new()), model, history, options)
}

fn report(
    operations: &mut dyn Operations,
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    let so_far = |verdict| (options.so_far)(findings(history, verdict));
    Ok(findings(history, verdict(operations, model, history, options.budget, &so_far)?))
}

/// Returns the findings that have nothing but a verdict on linearizability.
pub(crate) fn findings(history: &History, verdict: Judged) -> Findings {
    let strongest = matches!(verdict, Judged::Holds { .. }).then_some(LINEARIZABLE);
    Findings {
        keys: history.keys.len() as u64,
        asked: LINEARIZABLE,
        levels: vec![Finding { level: LINEARIZABLE, verdict }],
        strongest: strongest.into_iter().collect(),
        anomalies: Vec::new(),
    }
}

/// Checks whether the objects of a history are linearizable. `so_far` is told of a violation before
/// it is explained.
///
/// # Errors
/// If the history has operations that the model does not know.
pub(crate) fn linearizability<T: Translate>(
    model: &'static Model,
    history: &History,
    budget: Budget,
    so_far: &dyn Fn(Judged),
) -> Result<Judged, Vec<Mistake>> {
    verdict(&mut Groups::<T>(Vec::new()), model, history, budget, so_far)
}

fn verdict(
    operations: &mut dyn Operations,
    model: &'static Model,
    history: &History,
    budget: Budget,
    so_far: &dyn Fn(Judged),
) -> Result<Judged, Vec<Mistake>> {
    let (names, groups) = operations.load(model, history)?;
    let mut left = budget;
    let mut undecided = None;
    for group in 0..groups {
        let object = |key: Key| operations.object(history, group, key);
        let explainer = Explainer { model, history, names: &names, operations, group };
        let mut found = |culprit: Option<u32>| so_far(unexplained(culprit.map(|index| explainer.act(index))));
        let mut instead = Vec::new();
        let mut answer = |shown: Option<String>| instead.push(shown.unwrap_or("ok".to_owned()));
        match operations.judge(group, left, &names, &mut found, &mut answer) {
            Conclusion::Linearizable { states } => left.states -= states,
            Conclusion::Violation(explanation) => {
                let contradiction = explainer.contradiction(&explanation, object(explanation.key), instead);
                return Ok(Judged::Violated(Violation::Contradiction(Box::new(contradiction))));
            }
            Conclusion::Inconclusive(Undecided { key, reason, explained }) => {
                let why = reason.to_string();
                let reached = Some(explainer.reached(key, explained));
                undecided.get_or_insert(Judged::Undecided { key: object(key), why, reached });
                // Later groups may still show a violation, but must not each spend the whole
                // budget.
                left.states /= 2;
            }
        }
    }
    let holds = Judged::Holds { states: Some(budget.states - left.states) };
    Ok(undecided.unwrap_or(holds))
}

/// Why a level is not decided in what is known so far.
pub(crate) const INTERRUPTED: &str = "the check was interrupted";

/// Returns a violation of which at most the first wrong answer is known.
fn unexplained(culprit: Option<Act>) -> Judged {
    let gist = match culprit {
        Some(_) => "no linearization explains this response; the search for the conflicting operations was interrupted",
        None => "no linearization explains all responses; the search for the first invalid response was interrupted",
    };
    let found = Exclusion { pattern: None, gist, culprit, story: Vec::new(), clashes: Vec::new() };
    Judged::Violated(Violation::Exclusion(Box::new(found)))
}

/// Minimum number of operations in a diagram, if the object has as many: one alone says little.
const MIN_DRAWN: usize = 6;

/// Explains the result of a check in the terms of the history.
struct Explainer<'a> {
    model: &'static Model,
    history: &'a History,
    names: &'a Names,
    operations: &'a dyn Operations,
    /// The group that indices of operations refer to.
    group: usize,
}

impl Explainer<'_> {
    fn contradiction(&self, found: &Explanation, key: Option<String>, instead: Vec<String>) -> Contradiction {
        let call = self.call(found.culprit());
        Contradiction {
            key,
            explained: found.explained as u64,
            culprit: self.act(found.culprit()),
            instead,
            no_other: found.all_answers,
            late: found.from.is_some(),
            story: self.acts(&found.story),
            of_values: found.of_values,
            origin: if self.operations.is_verbatim() { origin(self.model, self.history, call) } else { None },
            context: self.context(found),
        }
    }

    /// Describes how far an inconclusive search came: it could explain this many results on an
    /// object. If an object was checked in parts, only the number is known.
    fn reached(&self, key: Key, explained: usize) -> Reached {
        let on_key = self.on_key(key);
        let mut answered: Vec<_> =
            on_key.iter().filter_map(|&index| Some((self.call(index).returned()?, index))).collect();
        answered.compact_sort();
        let whole = on_key.iter().any(|&index| !self.summary(index).is_partial);
        let next = answered.get(explained).filter(|_| whole);
        let open = next.map_or(0, |&(end, _)| {
            let under_way = |call: &Call| call.asked.order < end && call.returned().is_none_or(|order| order >= end);
            on_key.iter().filter(|&&index| under_way(self.call(index))).count() as u64
        });
        Reached { explained: explained as u64, next: next.map(|&(_, index)| self.act(index)), open }
    }

    /// Returns other operations on the object from before the culprit returned, for context. The
    /// latest ones are taken.
    fn context(&self, found: &Explanation) -> Vec<Act> {
        let wanted = MIN_DRAWN.saturating_sub(found.story.len() + 1);
        let Some(end) = self.call(found.culprit()).returned().filter(|_| wanted > 0) else { return Vec::new() };
        let known = |index: u32| index == found.culprit() || found.story.contains(&index);
        let mut before = self.on_key(found.key);
        before.retain(|&index| self.call(index).asked.order < end && !known(index));
        self.acts(&before[before.len().saturating_sub(wanted)..])
    }

    fn on_key(&self, key: Key) -> Vec<u32> {
        let all = (0..).map_while(|index| self.operations.get(self.group, index));
        (0..).zip(all).filter_map(|(index, operation)| (operation.key == key).then_some(index)).collect()
    }

    fn summary(&self, index: u32) -> Summary {
        self.operations.get(self.group, index as usize).expect("the operation is in the group")
    }

    fn call(&self, index: u32) -> &Call {
        &self.history.calls[self.summary(index).call]
    }

    fn acts(&self, indices: &[u32]) -> Vec<Act> {
        indices.iter().map(|&index| self.act(index)).collect()
    }

    fn act(&self, index: u32) -> Act {
        let call = self.call(index);
        Act {
            process: process_shown(self.history, call),
            asked: self.model.asked(self.history, call),
            answer: self.operations.result(self.group, index as usize, self.names),
            from: call.asked,
            to: if let Fate::Answered(_, spot) = &call.fate { Some(*spot) } else { None },
        }
    }
}
