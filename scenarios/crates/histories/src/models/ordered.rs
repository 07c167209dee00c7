//! Ordered sequential consistency, for any model with a sequential specification.

use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::check::ordered::{self, Limit, Verdict};
use shaketable_sim::spec::Spec;
use shaketable_text::{Act, Exclusion, Finding, Findings, Judged, Violation};

use crate::calls::{Fate, History, key_shown, process_shown};
use crate::check::judge::{LINEARIZABLE, linearizable};
use crate::check::model::{CheckOptions, Model};
use crate::check::translate::{KEYS_AT_ONCE, Translate, each};
use crate::event::Mistake;

/// The name of the level.
pub(crate) const ORDERED: &str = "ordered-sequential";

/// The levels of a model that has no others.
pub(super) const LEVELS: &[&str] = &[LINEARIZABLE, ORDERED];

/// Budget of the first search, in states: per operation, and in addition.
const FIRST_STATES: (u64, u64) = (32, 10_000);

const GIST: &str = "no order with linearizable updates and each process's own order explains this response";

/// Checks a history for one of [`LEVELS`].
///
/// # Errors
/// If the history has operations that the model does not know.
pub(super) fn judge<T: Translate>(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    if options.level != Some(ORDERED) {
        return linearizable::<T>(model, history, options);
    }
    let (mut places, mut calls) = (Vec::new(), Vec::<ordered::Call<T::Spec>>::new());
    let names = each::<T>(model, history, &mut |place, translated| {
        let call = &history.calls[place as usize];
        places.push(place);
        calls.push(ordered::Call {
            process: call.process,
            object: call.key / KEYS_AT_ONCE * KEYS_AT_ONCE + T::Spec::key(&translated.op).index() as u32,
            op: translated.op,
            invoked: call.asked.order,
            returned: call.returned().zip(translated.ret),
        });
    })?;
    let act = |index: u32| {
        let answer = calls[index as usize].returned.as_ref().and_then(|(_, ret)| T::shown(ret, &names));
        act(model, history, places[index as usize], answer)
    };
    let stronger = || linearizable::<T>(model, history, &CheckOptions { so_far: &|_| {}, ..*options });
    // Without reads the two levels are the same, and linearizability has faster checkers.
    let verdict = match calls.iter().any(|call| call.returned.is_some() && T::Spec::is_read(&call.op)) {
        true => {
            let first = options.budget.states.min(FIRST_STATES.0 * calls.len() as u64 + FIRST_STATES.1);
            let search = |states| ordered::check(&calls, Budget { states, ..options.budget });
            match search(first) {
                Verdict::Holds => Judged::Holds { states: None },
                // The checkers of linearizability cope much better with many unknown outcomes.
                Verdict::Undecided(_) if matches!(stronger()?.decisive(), Judged::Holds { .. }) => {
                    Judged::Holds { states: None }
                }
                _ => judged(search(options.budget.states), &act),
            }
        }
        false => stronger()?.decisive().clone(),
    };
    Ok(only(history, ORDERED, verdict))
}

/// Returns the findings of a check for a single level.
pub(super) fn only(history: &History, level: &'static str, verdict: Judged) -> Findings {
    Findings {
        keys: history.keys.len() as u64,
        asked: level,
        strongest: matches!(verdict, Judged::Holds { .. }).then_some(level).into_iter().collect(),
        levels: vec![Finding { level, verdict }],
        anomalies: Vec::new(),
    }
}

fn judged(verdict: Verdict, act: &dyn Fn(u32) -> Act) -> Judged {
    match verdict {
        Verdict::Violated { culprit, story } => Judged::Violated(Violation::Exclusion(Box::new(Exclusion {
            pattern: None,
            gist: GIST,
            culprit: Some(act(culprit)),
            story: story.into_iter().map(act).collect(),
            clashes: Vec::new(),
        }))),
        Verdict::Undecided(limit) => {
            let limit = if limit == Limit::States { "state" } else { "memory" };
            Judged::Undecided { key: None, why: format!("the check reached its {limit} limit"), reached: None }
        }
        Verdict::Holds => Judged::Holds { states: None },
    }
}

/// Describes an operation with its key, because all objects are checked together.
fn act(model: &Model, history: &History, place: u32, answer: Option<String>) -> Act {
    let call = &history.calls[place as usize];
    let mut asked = model.asked(history, call);
    if let Some(key) = key_shown(history, call.key).filter(|_| model.service.is_none()) {
        asked.insert_str(history.f(call).len(), &format!(" {key}"));
    }
    let to = if let Fate::Answered(_, spot) = &call.fate { Some(*spot) } else { None };
    Act { process: process_shown(history, call), asked, answer, from: call.asked, to }
}
