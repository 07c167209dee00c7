//! Estimates how much an event says, for its rank.

use std::collections::{BTreeMap, BTreeSet};

use super::decisive::Chosen;
use super::{FULL, Failure, logs, writes};
use crate::recording::{Event, Name, Part, Place};

/// Whether an event leaves something behind on its node.
pub(super) fn lasts(failure: &Failure<'_>, place: Place) -> bool {
    !failure.recording.changes_of(place).is_empty() || writes(failure.recording.event(place))
}

/// The first event that is decisive or belongs to an operation. Earlier ones are background.
pub(super) fn begin(failure: &Failure<'_>, chosen: &Chosen) -> Place {
    let decisive = chosen.iter().filter(|(_, reasons)| !reasons.is_empty()).map(|(place, _)| *place);
    let first = decisive.chain(failure.operations.iter().map(|operation| operation.from)).min();
    first.filter(|first| *first < failure.shown).unwrap_or(Place(0))
}

/// Fields of a node's state that change all the time.
const COUNTERS: [&str; 4] = ["applied", "commit", "last", "tasks"];

/// The beginning of a message of a replication group.
const GROUP_BODY: &str = "\"body\":{\"group\":[";

/// A milestone is rare if it is reached at most this often.
const RARE: usize = 2;

/// Estimates how much events say.
pub(super) struct Information<'a> {
    failure: &'a Failure<'a>,
    /// Names of the operations, keys and values that the violation mentions.
    names: BTreeSet<&'a str>,
    begin: Place,
    /// How often each milestone is reached before the violation.
    milestones: BTreeMap<&'a str, usize>,
    /// The rank of each event with log lines.
    logged: BTreeMap<Place, u64>,
    /// The messages and timers of replication groups.
    group_labels: BTreeSet<Name>,
}

/// The words of a text, with the punctuation that identifiers such as `c1#7` and `2@1` contain.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|letter: char| !letter.is_alphanumeric() && !"#@./".contains(letter));
    words.map(|word| word.trim_end_matches('.'))
}

/// The names of the milestones that an event reaches.
fn milestones(event: &Event) -> impl Iterator<Item = &str> {
    let parts = super::has(event, "\"reached ").then(|| event.detail.split("\"reached ").skip(1));
    parts.into_iter().flatten().filter_map(|rest| rest.split(['"', ',']).next())
}

impl<'a> Information<'a> {
    pub(super) fn new(failure: &'a Failure<'a>, chosen: &Chosen) -> Information<'a> {
        let recording = failure.recording;
        let operations = failure.operations.iter().flat_map(|operation| [&operation.id, &operation.asked]);
        let texts = failure.violation.story.iter().take(1).chain(operations);
        let identifies = |word: &&str| {
            word.contains(|letter: char| letter.is_ascii_digit())
                && (word.len() > 3 || word.parse::<u64>().is_err())
                && recording.lanes.iter().all(|lane| lane.name != *word)
        };
        let mut names = BTreeSet::new();
        names.extend(texts.flat_map(|text| words(text)).filter(identifies));
        let mut reached = BTreeMap::new();
        for name in recording.events[..=failure.shown.0 as usize].iter().flat_map(milestones) {
            *reached.entry(name).or_default() += 1;
        }
        let of_group = |event: &&Event| {
            let detail = event.detail.strip_prefix('{').unwrap_or_default();
            detail.starts_with(GROUP_BODY) || detail.starts_with("\"timer\":\"Group(")
        };
        let mut group_labels = BTreeSet::new();
        if failure.hosts_groups {
            group_labels.extend(recording.events.iter().filter(of_group).filter_map(|event| event.label));
        }
        let (begin, logged) = (begin(failure, chosen), logs::ranks(failure));
        Information { failure, names, milestones: reached, begin, logged, group_labels }
    }

    fn mentions(&self, event: &Event) -> bool {
        self.names.iter().any(|name| super::has(event, name) && words(&event.detail).any(|word| word == *name))
    }

    /// Whether an event only sets the scene: it comes before the decisive ones without leading
    /// straight to them, it is a step of an election while the violation is about a result, or it
    /// belongs to other operations.
    fn is_background(&self, place: Place, closeness: u64) -> bool {
        let recording = self.failure.recording;
        let votes = recording.changes_of(place).iter().any(|change| recording.fields.word(change.field) == "epoch");
        let about_result = self.failure.operations.iter().any(|operation| operation.part == Some(Part::Culprit));
        place < self.begin && closeness < FULL * 85 / 100 && !self.mentions(recording.event(place))
            || votes && about_result
            || self.is_foreign(recording.event(place))
    }

    /// Whether an event names operations, but none that the violation is about.
    fn is_foreign(&self, event: &Event) -> bool {
        let lanes = &self.failure.recording.lanes;
        let is_id =
            |word: &&str| word.split_once('#').is_some_and(|(client, _)| lanes.iter().any(|lane| lane.name == client));
        let ids = || words(&event.detail).filter(is_id).filter_map(|id| id.split('.').next());
        let about_operations = !self.failure.operations.is_empty() && event.detail.contains('#');
        about_operations && ids().next().is_some() && !ids().any(|id| self.names.contains(id))
    }

    /// Whether an event deserves a number: it does more than pass a message on.
    pub(super) fn is_notable(&self, place: Place, closeness: u64) -> bool {
        let (recording, event) = (self.failure.recording, self.failure.recording.event(place));
        if let Some(rank) = self.logged.get(&place) {
            return *rank >= 45 * FULL;
        }
        let lasting = writes(event) || self.changes_more_than_counters(place);
        let matters = lasting && (closeness >= FULL * 2 / 3 || closeness > FULL / 3 && self.mentions(event));
        (matters || recording.passes(event) || event.detail.contains("\"reached ") && self.has_rare_milestone(place))
            && !self.is_background(place, closeness)
    }

    fn changes_more_than_counters(&self, place: Place) -> bool {
        let recording = self.failure.recording;
        recording.changes_of(place).iter().any(|change| !COUNTERS.contains(&recording.fields.word(change.field)))
    }

    /// Whether an event after the first fault reaches a milestone that no other event does.
    pub(super) fn is_unique(&self, place: Place) -> bool {
        let recording = self.failure.recording;
        recording.faults.first().is_some_and(|band| band.event < place)
            && milestones(recording.event(place)).any(|name| self.milestones[name] == 1)
    }

    fn has_rare_milestone(&self, place: Place) -> bool {
        milestones(self.failure.recording.event(place)).any(|name| self.milestones[name] <= RARE)
    }

    /// The rank of an event. 0 if it is never shown.
    pub(super) fn rank(&self, place: Place, closeness: u64) -> u64 {
        let (recording, event) = (self.failure.recording, self.failure.recording.event(place));
        let (kind, has) = (self.failure.kind(place), |text: &str| super::has(event, text));
        if let Some(rank) = self.logged.get(&place) {
            return *rank;
        }
        if event.detail.is_empty() && (self.failure.lacks_details || place < self.begin) {
            return 0;
        }
        let idle = event.routine && !lasts(self.failure, place);
        if idle && (closeness == 0 || kind == "timer") {
            return 0;
        }
        let is_hosted = self.failure.recording.about.is_hosted();
        let opaque =
            has("\"packet\":") || is_hosted && (matches!(kind, "timer" | "command") || recording.passes(event));
        let bystander =
            event.operation.is_some() && (is_hosted || closeness < FULL / 2) && !self.failure.involves(event);
        if opaque || bystander || kind == "ask" || kind == "boot" && has("\"life\":1,") {
            return 0;
        }
        let base = match kind {
            "dropped" | "held" => 30,
            "fault" | "fault ends" | "heal" | "sync failed" | "command" => 25,
            "message" | "request" | "answer" | "give-up" => 14,
            "own" | "timer" | "boot" => 9,
            _ => 4,
        };
        // A restart or the end of a pause has a row of its own.
        let implied = kind == "fault ends" && (has("\"crash\"") || has("\"pause\""));
        if implied || kind == "fault" && has("\"campaign\"") {
            return 0;
        }
        let (changes, reaches) = (recording.changes_of(place), has("\"reached "));
        let bonuses = [
            (writes(event), 12),
            (reaches, 10),
            (reaches && self.has_rare_milestone(place), 16),
            (has("\"halt: "), 40),
            (!changes.is_empty(), 6),
            (self.changes_more_than_counters(place), 8),
            (!recording.lost_of(place).is_empty(), 6),
            (closeness > 0 && self.mentions(event), 14),
        ];
        let says = base + bonuses.iter().map(|(applies, bonus)| u64::from(*applies) * bonus).sum::<u64>();
        let says = if closeness > 0 && self.is_background(place, closeness) { says / 3 } else { says };
        let says = if self.only_replicates(place) { says / 2 } else { says };
        if idle { says * closeness / 4 } else { says * (closeness + FULL / 10) }
    }

    /// Whether an event is only a step of the consensus protocol below an application: it neither
    /// comes from the application nor reaches it.
    pub(super) fn only_replicates(&self, place: Place) -> bool {
        let event = self.failure.recording.event(place);
        let of_group = event.label.is_some_and(|label| self.group_labels.contains(&label))
            || self.failure.hosts_groups && self.failure.kind(place) == "synced";
        of_group
            && event.detail.split("{\"send\":").skip(1).all(|send| send.contains(GROUP_BODY))
            && !event.detail.contains("\"reply ")
            && !self.has_rare_milestone(place)
    }
}
