//! Eventually consistent broadcast, as in Maelstrom's workload: reads may be stale, but final reads
//! contain every acknowledged message.

use std::collections::BTreeMap;

use shaketable_sim::check::call::Unwritten;
use shaketable_sim::check::set::{Action, check_durable};
use shaketable_text::{Findings, Judged};

use crate::calls::{Call, Fate, History};
use crate::check::direct::{self, Blame, Words, answered, element, typed};
use crate::check::model::{CheckOptions, Model};
use crate::event::Mistake;
use crate::value::{Names, Value, cut};

pub(super) fn fits(_: &'static Model, history: &History) -> bool {
    history.calls.iter().any(|call| history.f(call) == "broadcast")
}

/// Judges a history.
///
/// # Errors
/// If a read returned something other than a collection.
pub(super) fn judge(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    let mut found = direct::judge(model, history, options, &[convergent])?;
    let mut objects: Vec<Vec<&Call>> = vec![Vec::new(); history.keys.len()];
    history.calls.iter().for_each(|call| objects[call.key as usize].push(call));
    if matches!(found.decisive(), Judged::Holds { .. })
        && let Some(why) = objects.iter().find_map(|calls| doubt(calls, history))
    {
        found.levels[0].verdict = Judged::Undecided { key: None, why, reached: None };
        found.strongest.clear();
    }
    Ok(found)
}

fn convergent<'h>(calls: &[&'h Call], words: &Words<'h>) -> Result<Option<Blame<'h>>, Mistake> {
    Ok(phantom(calls, words)?.or_else(|| lost(calls, words.history, &|call| call.is_final)))
}

/// Returns the messages that a call read, or `None` if it has no such result.
fn messages(call: &Call) -> Option<&[Value]> {
    match answered(call)?.0 {
        Value::List(messages) | Value::Set(messages) => Some(messages),
        Value::Nil => Some(&[]),
        _ => None,
    }
}

/// Finds a read of a message that no broadcast can have sent by then.
fn phantom<'h>(calls: &[&'h Call], words: &Words<'h>) -> Result<Option<Blame<'h>>, Mistake> {
    let has_failed = |index: usize| matches!(calls[index].fate, Fate::Failed);
    // For each message, its first broadcast that did not fail, or else one that did.
    let (mut names, mut senders) = (Names::default(), Vec::new());
    for (index, call) in calls.iter().enumerate().filter(|(_, call)| words.is(call, "broadcast")) {
        match senders.get_mut(names.number(element(call)) as usize) {
            None => senders.push(index),
            Some(sender) if has_failed(*sender) => *sender = index,
            Some(_) => {}
        }
    }
    for &read in calls.iter().filter(|call| words.is(call, "read")) {
        let Some((answer, end)) = answered(read) else { continue };
        let messages = messages(read).ok_or_else(|| {
            let given = format!("`read` returned {}", cut(&answer.to_string(), 60));
            Mistake::new(read.asked.line, given, "`read` returns a list or set of messages")
        })?;
        for message in messages {
            let why = match senders.get(names.number(message) as usize) {
                None => Unwritten::Never,
                Some(&sender) if has_failed(sender) => Unwritten::Failed(sender),
                Some(&sender) if calls[sender].asked.order > end => Unwritten::Later(sender),
                Some(_) => continue,
            };
            return Ok(Some(Blame::unwritten(read, message, why, calls)));
        }
    }
    Ok(None)
}

/// Finds a final read that lacks a message which was acknowledged before it.
fn lost<'h>(calls: &[&'h Call], history: &History, is_final: &dyn Fn(&Call) -> bool) -> Option<Blame<'h>> {
    let mut names = Names::default();
    let mut number = |message: &Value| u64::from(names.number(message));
    let mut action = |call: &Call| match (history.f(call), messages(call)) {
        ("broadcast", _) => Action::Add(number(element(call))),
        (_, Some(messages)) if is_final(call) => Action::Read(messages.iter().map(&mut number).collect()),
        _ => Action::Query,
    };
    let lost = check_durable(&calls.iter().map(|call| typed(call, action(call))).collect::<Vec<_>>()).err()?;
    Some(Blame::missing(calls[lost.read], element(calls[lost.add]), calls[lost.add]))
}

/// Returns why the history does not show convergence, if no completed read is marked as final. Logs
/// have no such marks. The last read of each process then proves convergence if it is complete, but
/// may only be stale if it is not.
fn doubt(calls: &[&Call], history: &History) -> Option<String> {
    let is_read = |call: &Call| history.f(call) == "read" && call.returned().is_some();
    let acknowledged = calls.iter().filter(|call| history.f(call) == "broadcast").filter_map(|call| call.returned());
    let Some(quiet) = acknowledged.max() else { return Some("no broadcast was acknowledged".to_owned()) };
    let is_late = |call: &Call| is_read(call) && call.asked.order > quiet;
    if calls.iter().any(|call| call.is_final) {
        let why = "no final read completed after the last broadcast";
        return (!calls.iter().any(|call| call.is_final && is_late(call))).then(|| why.to_owned());
    }
    let mut last = BTreeMap::new();
    last.extend(calls.iter().map(|call| (call.process, call.asked.order)));
    let is_last = |call: &Call| is_late(call) && last[&call.process] == call.asked.order;
    if !calls.iter().any(|call| is_last(call)) {
        return Some("no read completed after the last broadcast".to_owned());
    }
    let stale = lost(calls, history, &is_last)?;
    let (line, message) = (stale.culprit.asked.line, cut(&element(stale.story[0]).to_string(), 40));
    Some(format!("the read at line {line} lacks {message}, but may be stale: no read is marked `:final? true`"))
}
