//! Sentences about the changes of the disputed data.

use super::Failure;
use super::column::{Column, Content, Held, Stage, Transition};
use super::contents::cut;
use super::dispute::{ChangeKind, DataChange};
use super::durability::{Loss, is_unwritten};
use crate::recording::data::Pledge;
use crate::recording::{LaneAt, Place};

/// The most characters of a value in a sentence.
const MAX_VALUE: usize = 40;

/// Lists names: `n1`, `n1 and n2`, `n1, n2 and n3`. A long list is counted instead.
pub(super) fn listed(names: &[&str]) -> String {
    match names {
        [first, second, rest @ ..] if rest.len() > 5 => format!("{first}, {second} and {} others", rest.len()),
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => names.concat(),
    }
}

/// Describes a value without its column: `term 2 (no-op)`, `7 (version 2@n1)`.
pub(super) fn value(failure: &Failure<'_>, content: Content<'_>) -> String {
    let epoch = failure.recording.epoch_name();
    let value = failure.names.name(content.value).unwrap_or_else(|| cut(content.value, MAX_VALUE));
    let word = if epoch == "epoch" { "version" } else { epoch };
    match content.version {
        None => format!("{epoch} {} ({value})", content.epoch),
        Some("") => value,
        Some(version) if value.is_empty() => version.to_owned(),
        Some(version) => format!("{value} ({word} {version})"),
    }
}

/// Describes a value in its column: `index 7 of term 2 (no-op)`, `k1 = 7 (version 2@n1)`.
fn placed(failure: &Failure<'_>, column: Column, content: Content<'_>) -> String {
    let (epoch, version) = (failure.recording.epoch_name(), content.version.unwrap_or_default());
    match column {
        Column::Pledge(Pledge::Vote) => format!("its vote for {version} in {epoch} {}", content.epoch),
        Column::Pledge(Pledge::Promise) => format!("its promise for {epoch} {version}"),
        Column::Ring(key) => format!("ring {version}, with {} on {}", failure.data.words.word(key), content.value),
        _ => {
            let link = if content.version.is_none() { "of" } else { "=" };
            format!("{} {link} {}", column.name(failure), value(failure, content))
        }
    }
}

/// Names a node, with its epoch if it leads.
pub(super) fn actor(failure: &Failure<'_>, lane: LaneAt, event: Place) -> String {
    let (node, state) = (failure.name(lane), |field| failure.state(lane, field, event));
    match (state("role"), state("epoch")) {
        (Some("leader"), Some(epoch)) if epoch != "0" && !failure.has_several_logs => {
            format!("{node}, leader of {} {epoch},", failure.recording.epoch_name())
        }
        _ => node.to_owned(),
    }
}

/// Describes a change without its node: `stores index 7 of term 2 (no-op)`.
pub(super) fn predicate(failure: &Failure<'_>, change: &DataChange<'_>) -> String {
    let DataChange { transition, kind, content } = *change;
    let (column, is_restart) = (transition.column, failure.kind(transition.event) == "boot");
    let (what, version) = (placed(failure, column, content), content.version.unwrap_or_default());
    let [before, after] = [transition.before, transition.after].map(Held::content);
    match (kind, column) {
        (ChangeKind::Lose, _) => {
            let older = after.map(|older| format!(", and is back at {}", value(failure, older)));
            let verb = if is_restart { "restarts without" } else { "removes" };
            format!("{verb} {what}{}{}", Loss::of(failure, change).clause(), older.unwrap_or_default())
        }
        (ChangeKind::Commit, _) => format!("commits {what}"),
        (_, Column::Ring(_)) => format!("adopts {what}"),
        _ if is_restart && failure.before(transition.lane, transition.event).next().is_none() => {
            format!("starts with {what}")
        }
        _ if is_restart => format!("restarts with {what}"),
        _ => {
            let (epoch, old) = (failure.recording.epoch_name(), before);
            let (action, old) = match column {
                Column::Pledge(Pledge::Vote) => (
                    format!("votes for {version} in {epoch} {}", content.epoch),
                    old.filter(|old| old.epoch == content.epoch),
                ),
                Column::Pledge(Pledge::Promise) => (format!("promises {epoch} {version}"), None),
                Column::Row { .. } => (format!("stores {what}"), old.filter(|old| old.epoch >= content.epoch)),
                _ if transition.after.is_proposed() => (format!("proposes {what}"), old),
                _ => (format!("stores {what}"), old.filter(|old| *old != content)),
            };
            let replaced = old.map(|old| format!(" in place of {}", value(failure, old))).unwrap_or_default();
            format!("{action}{replaced}{}", if is_volatile(failure, change) { ", without a disk write" } else { "" })
        }
    }
}

/// Returns whether a node stores a value only in memory.
pub(super) fn is_volatile(failure: &Failure<'_>, change: &DataChange<'_>) -> bool {
    matches!(change.transition.after, Held::Value(_, Stage::Stored)) && is_unwritten(failure, &change.transition)
}

/// Describes each change of one event, without its node.
pub(super) fn predicates(failure: &Failure<'_>, changes: &[&DataChange<'_>]) -> Vec<String> {
    let describe = |(index, change): (usize, &&DataChange<'_>)| {
        let first = changes[0];
        let is_same = change.kind == ChangeKind::Commit
            && (change.transition.column, change.content) == (first.transition.column, first.content);
        if index > 0 && is_same { "commits it".to_owned() } else { predicate(failure, change) }
    };
    changes.iter().enumerate().map(describe).collect()
}

/// Describes the changes of one event.
pub(super) fn event(failure: &Failure<'_>, changes: &[&DataChange<'_>]) -> Option<String> {
    let Transition { lane, event, .. } = changes.first()?.transition;
    Some(format!("{} {}", actor(failure, lane, event), predicates(failure, changes).join(" and ")))
}

/// Names the last progress before a stall.
pub(super) fn last_progress(failure: &Failure<'_>) -> String {
    match failure.stall.as_ref().and_then(|stall| stall.node) {
        Some(node) => format!("the last commit of {}", failure.name(node)),
        None => "the last successful write".to_owned(),
    }
}
