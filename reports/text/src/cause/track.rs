//! The history of one column of a figure, and the title that says on what the nodes differ.

use super::column::{Column, Content, Held, Transition};
use super::durability::is_durable;
use super::narration::{self, listed};
use super::{Failure, Lifeline, lanes};
use crate::recording::data::Pledge;
use crate::recording::{LaneAt, Place};

/// The most values of one column in the title.
const TITLE_VALUES: usize = 4;

/// A column with its history.
pub(super) struct Track<'a> {
    pub(super) column: Column,
    pub(super) is_subject: bool,
    pub(super) transitions: Vec<Transition<'a>>,
}

impl<'a> Track<'a> {
    /// Returns whether a node has held a value, and holds none after `end`.
    fn has_dropped(&self, lane: LaneAt, end: Place) -> bool {
        self.held(lane, end) == Held::Nothing && self.until(lane, end).any(|it| it.after.content().is_some())
    }

    /// Returns whether a value is a vote of an epoch that the violation is not about.
    fn is_unrelated(&self, failure: &Failure<'_>, content: Content<'_>) -> bool {
        self.column == Column::Pledge(Pledge::Vote)
            && failure.dispute.iter().flat_map(|dispute| &dispute.changes).all(|it| it.content.epoch != content.epoch)
    }

    pub(super) fn until(&self, lane: LaneAt, event: Place) -> impl Iterator<Item = &Transition<'a>> {
        self.transitions.iter().rev().filter(move |it| it.lane == lane && it.event <= event)
    }

    pub(super) fn held(&self, lane: LaneAt, event: Place) -> Held<'a> {
        self.until(lane, event).next().map_or(Held::Nothing, |last| last.after)
    }
}

/// Says which nodes hold which value of the subject after `end`.
pub(super) fn title(failure: &Failure<'_>, tracks: &[Track<'_>], end: Place) -> String {
    let lanes = || (0..failure.recording.lanes.len() as u32).map(LaneAt);
    let describe = |track: &Track<'_>| {
        let mut holders: Vec<(Content<'_>, Vec<String>)> = Vec::new();
        let contents = lanes().filter_map(|lane| Some((lane, track.held(lane, end).content()?)));
        for (lane, content) in contents.filter(|(_, content)| !track.is_unrelated(failure, *content)) {
            let stored = track.until(lane, end).find(|it| it.changes_value());
            let is_down = lanes::lifeline(failure, lane, end) == Lifeline::Down;
            let doubt = match stored.filter(|stored| is_down && !is_durable(failure, stored, end)) {
                Some(_) if failure.recording.code.disk(end, failure.name(lane)).is_some() => " (down, and unsynced)",
                Some(_) => " (down, and perhaps unsynced)",
                None => "",
            };
            let holder = format!("{}{doubt}", failure.name(lane));
            match holders.iter_mut().find(|(known, _)| *known == content) {
                Some((_, nodes)) => nodes.push(holder),
                None => holders.push((content, vec![holder])),
            }
        }
        let held = |(content, nodes): &(Content<'_>, Vec<String>)| {
            let nodes = Vec::from_iter(nodes.iter().map(String::as_str));
            let mut value = narration::value(failure, *content);
            if track.column == Column::Pledge(Pledge::Vote) {
                value = format!("for {value} in {} {}", failure.recording.epoch_name(), content.epoch);
            }
            format!("{value} on {}", listed(&nodes))
        };
        let mut values = Vec::from_iter(holders.iter().take(TITLE_VALUES).map(held));
        values.extend(holders.get(TITLE_VALUES).map(|_| format!("{} more", holders.len() - TITLE_VALUES)));
        let compacted = lanes().filter(|lane| track.held(*lane, end) == Held::Snapshot).map(|lane| failure.name(lane));
        let compacted = Some(listed(&Vec::from_iter(compacted))).filter(|nodes| !nodes.is_empty());
        values.extend(compacted.map(|nodes| format!("in a snapshot on {nodes}")));
        let lacking = lanes().filter(|lane| track.has_dropped(*lane, end)).map(|lane| failure.name(lane));
        let lacking = Some(listed(&Vec::from_iter(lacking))).filter(|nodes| !nodes.is_empty() && !values.is_empty());
        values.extend(lacking.map(|nodes| format!("none on {nodes}")));
        let values = if values.is_empty() { "on no node".to_owned() } else { values.join("; ") };
        format!("{}: {values}", track.column.name(failure))
    };
    let subject = tracks.iter().filter(|track| track.is_subject && !matches!(track.column, Column::Ring(_)));
    Vec::from_iter(subject.map(describe)).join(". ")
}
