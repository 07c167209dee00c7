//! Numbers that are given out: identifiers, each once, and the tokens of a lock, each greater than
//! those before.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_reports::{Findings, Judged};

use crate::histories::calls::{Call, Fate, History};
use crate::histories::check::direct::{self, Blame, Words, answered};
use crate::histories::check::model::{CheckOptions, Model};
use crate::histories::event::Mistake;
use crate::histories::value::{Value, cut};

/// Levels of locks with tokens. The weaker is the default: tokens are there because a lease can end
/// without its holder knowing.
pub(super) const FENCED: &[&str] = &["increasing", "exclusive"];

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
    let mut known: BTreeMap<&Value, &Call> = BTreeMap::new();
    for call in calls {
        let Some((answer, _)) = answered(call) else { continue };
        if let Some(first) = known.insert(answer, call) {
            let instead = Some("a value that was not given out yet".to_owned());
            return Ok(Some(Blame { culprit: call, instead, story: vec![first], origin: None }));
        }
    }
    Ok(None)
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
        &[|calls, words| greater_each_time(calls, words), |calls, words| one_holder(calls, words)],
    )?;
    if matches!(found.levels[1].verdict, Judged::Holds { .. }) {
        found.strongest = vec![FENCED[1]];
    } else if found.strongest.is_empty() {
        // Both are violated for one reason.
        found.levels.retain(|finding| finding.level == found.asked);
    }
    Ok(found)
}

/// Returns the calls that have got the lock, each with its return and its token, by their returns.
fn grants<'h>(calls: &[&'h Call], words: &Words<'h>) -> Result<Vec<(u32, u64, &'h Call)>, Mistake> {
    let mut given: Vec<(u32, u64, &Call)> = Vec::new();
    for call in calls.iter().filter(|call| words.is(call, "acquire")) {
        let Some((answer, order)) = answered(call).filter(|(answer, _)| **answer != Value::Bool(false)) else {
            continue;
        };
        let token = answer.count().ok_or_else(|| {
            let given = format!("`acquire` returned {}", cut(&answer.to_string(), 60));
            Mistake::new(call.asked.line, given, "a token is a whole number from 0, or false if there is none")
        })?;
        given.push((order, token, call));
    }
    given.sort_by_key(|(order, ..)| *order);
    Ok(given)
}

/// A token must be new, and greater than all that had been given out when its holder asked.
fn greater_each_time<'h>(calls: &[&'h Call], words: &Words<'h>) -> Result<Option<Blame<'h>>, Mistake> {
    let given = grants(calls, words)?;
    // The greatest token that was given out up to each of them.
    let mut greatest: Vec<(u64, &Call)> = Vec::new();
    for &(_, token, call) in &given {
        let before = given.partition_point(|(order, ..)| *order < call.asked.order);
        let last = before.checked_sub(1).map(|at| greatest[at]);
        if let Some((known, first)) = last.filter(|(known, _)| *known >= token) {
            let instead = Some(format!("a token above {known}"));
            return Ok(Some(Blame { culprit: call, instead, story: vec![first], origin: None }));
        }
        greatest.push(greatest.last().copied().filter(|(known, _)| *known >= token).unwrap_or((token, call)));
    }
    given_out_once(&given.iter().map(|(.., call)| *call).collect::<Vec<_>>(), words)
}

/// Besides, a holder must have asked to release the lock before anybody learns of a greater token.
fn one_holder<'h>(calls: &[&'h Call], words: &Words<'h>) -> Result<Option<Blame<'h>>, Mistake> {
    if let Some(blame) = greater_each_time(calls, words)? {
        return Ok(Some(blame));
    }
    // A release may carry its token, or anything else that is no name of a holder.
    let names: BTreeSet<&Value> =
        calls.iter().filter(|call| words.is(call, "acquire")).map(|call| &call.argument).collect();
    let holder = |call: &'h Call| match &call.argument {
        name if *name != Value::Nil && names.contains(name) => name,
        _ => words.history.processes.value(call.process),
    };
    // For each release of each holder: its invocation, and the last return of those up to it.
    let mut releases: BTreeMap<&Value, Vec<(u32, u32)>> = BTreeMap::new();
    let is_refused = |call: &Call| matches!(call.fate, Fate::Failed | Fate::Answered(Value::Bool(false), _));
    for call in calls.iter().filter(|call| words.is(call, "release") && !is_refused(call)) {
        let own = releases.entry(holder(call)).or_default();
        let returned = answered(call).map_or(u32::MAX, |(_, order)| order);
        own.push((call.asked.order, own.last().map_or(returned, |(_, last)| returned.max(*last))));
    }
    let mut given = grants(calls, words)?;
    given.sort_by_key(|(_, token, _)| *token);
    // Of the holders so far, the one that keeps the lock longest: until when, and its token.
    let mut longest: Option<(u32, u64, &Call)> = None;
    for (returned, token, call) in given {
        if let Some((_, held, first)) = longest.filter(|(until, ..)| *until > returned) {
            let instead = Some(format!("false (token {held} was not released)"));
            return Ok(Some(Blame { culprit: call, instead, story: vec![first], origin: None }));
        }
        let own = releases.get(holder(call)).map_or(&[][..], Vec::as_slice);
        let release = own.get(own.partition_point(|(_, over)| *over < call.asked.order));
        let until = release.map_or(u32::MAX, |(invoked, _)| *invoked);
        longest = longest.filter(|(longer, ..)| *longer > until).or(Some((until, token, call)));
    }
    Ok(None)
}
