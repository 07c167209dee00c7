//! Numbers that are given out: identifiers, each once, and the tokens of a lock, each greater than
//! those before.

use shaketable_sim::check::call::{Call as TypedCall, Status};
use shaketable_sim::check::fencing::{self, Action, Kind, Violation};
use shaketable_sim::check::unique;
use shaketable_text::{Findings, Judged};

use crate::calls::{Call, Fate, History};
use crate::check::direct::{self, Blame, Words, answered, typed};
use crate::check::model::{CheckOptions, Model};
use crate::event::Mistake;
use crate::value::{Names, Value, cut};

/// Levels of locks with tokens. The weaker is the default: tokens are there because a lease can end
/// without its holder knowing.
pub(super) const FENCED: &[&str] = &["increasing", "exclusive"];

const UNUSED: &str = "a value that has not been issued before";

/// Judges identifiers.
///
/// # Errors
/// If there are other operations.
pub(super) fn unique(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    direct::judge(model, history, options, &[given_out_once])
}

fn given_out_once<'h>(calls: &[&'h Call], _: &Words<'h>) -> Result<Option<Blame<'h>>, Mistake> {
    let (mut names, mut issuers, mut ids) = (Names::default(), Vec::new(), Vec::new());
    for &call in calls {
        let Some((answer, _)) = answered(call) else { continue };
        issuers.push(call);
        ids.push(names.number(answer).into());
    }
    let twice = unique::check(&ids).err();
    Ok(twice.map(|twice| Blame::expected(issuers[twice.second], UNUSED.to_owned(), vec![issuers[twice.first]])))
}

/// Returns whether locks were answered with numbers.
pub(super) fn has_tokens(_: &'static Model, history: &History) -> bool {
    let acquired = history.calls.iter().filter(|call| history.f(call) == "acquire").filter_map(answered);
    let mut tokens = acquired.map(|(answer, _)| answer.count()).peekable();
    tokens.peek().is_some() && tokens.all(|token| token.is_some())
}

/// Judges the tokens of locks.
///
/// # Errors
/// If there are other operations, or answers that are no tokens.
pub(super) fn fenced(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    let mut found = direct::judge(
        model,
        history,
        options,
        &[
            |calls, words| blame(calls, words, fencing::check_increasing),
            |calls, words| blame(calls, words, fencing::check_exclusive),
        ],
    )?;
    if matches!(found.levels[1].verdict, Judged::Holds { .. }) {
        found.strongest = vec![FENCED[1]];
    } else if found.strongest.is_empty() {
        // Both are violated for one reason.
        found.levels.retain(|finding| finding.level == found.asked);
    }
    Ok(found)
}

fn blame<'h>(
    calls: &[&'h Call],
    words: &Words<'h>,
    check: fn(&[TypedCall<Action>]) -> Result<(), Violation>,
) -> Result<Option<Blame<'h>>, Mistake> {
    let Err(Violation { call, other, kind, .. }) = check(&lock_calls(calls, words)?) else { return Ok(None) };
    let instead = match kind {
        Kind::NotAbove(token) => format!("a token greater than {token}"),
        Kind::Duplicate => UNUSED.to_owned(),
        Kind::StillHeld(token) => format!("false (token {token} was not released)"),
    };
    Ok(Some(Blame::expected(calls[call], instead, vec![calls[other]])))
}

fn lock_calls(calls: &[&Call], words: &Words<'_>) -> Result<Vec<TypedCall<Action>>, Mistake> {
    let mut names = Names::default();
    for call in calls.iter().filter(|call| words.is(call, "acquire")) {
        names.non_nil(&call.argument);
    }
    let holders = names.len() as u64;
    let mut all = Vec::with_capacity(calls.len());
    for call in calls {
        // A release may carry its token, or anything else that is no name of a holder.
        let named = names.non_nil(&call.argument).filter(|name| *name < holders);
        let holder = named.unwrap_or_else(|| names.number(words.history.processes.value(call.process)).into());
        let is_refused = matches!(call.fate, Fate::Answered(Value::Bool(false), _));
        let action = match answered(call) {
            _ if words.is(call, "release") => Action::Release(holder),
            Some((answer, _)) if !is_refused => Action::Acquire { holder, token: Some(token(call, answer)?) },
            _ => Action::Acquire { holder, token: None },
        };
        all.push(if is_refused {
            TypedCall::new(call.asked.order, Status::Failed, action)
        } else {
            typed(call, action)
        });
    }
    Ok(all)
}

fn token(call: &Call, answer: &Value) -> Result<u64, Mistake> {
    answer.count().ok_or_else(|| {
        let given = format!("`acquire` returned {}", cut(&answer.to_string(), 60));
        Mistake::new(call.asked.line, given, "a token is a non-negative integer, or false if the lock was not acquired")
    })
}
