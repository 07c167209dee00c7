//! Ranks the events in which programs log.
//!
//! Causal links say little here, because each packet follows from all earlier ones. A line counts
//! if it reports trouble or a recovery, if it is new after the first fault, or if it is among the
//! last before the violation. Lines that the violation quotes, frames of stack traces, and all but
//! the best lines of a start-up or another burst do not count.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::{Instant, Span};

use super::{FULL, Failure, notes};
use crate::recording::{LaneAt, Place};

/// Words of a log line that report trouble.
const ALARMS: [&str; 9] = ["panic", "fatal", "corrupt", "error", "fail", "lost", "mismatch", "truncat", "assert"];

/// Words of a log line that report the state that a program has recovered.
const RECOVERY: [&str; 7] = ["restart", "recover", "replay", "restor", "redo", "commit", "snapshot"];

/// A burst is the lines that a node logs within this time.
const BURST: Span = Span::millis(250);

/// Maximum number of events of one burst, and of all start-ups of one node.
const PER_BURST: usize = 2;
const PER_NODE: usize = 3;

pub(super) fn ranks(failure: &Failure<'_>) -> BTreeMap<Place, u64> {
    let recording = failure.recording;
    let logs = |place: &Place| super::has(recording.event(*place), "\"log: ");
    let places: Vec<Place> = (0..=failure.shown.0).map(Place).filter(logs).collect();
    let first_fault = recording.faults.first().map_or(failure.shown, |band| band.event);
    let (mut usual, mut ranks) = (BTreeSet::new(), BTreeMap::new());
    for (index, place) in places.iter().enumerate() {
        let line = failure.line(*place);
        let rank = |logged: &str| {
            let lower = logged.to_lowercase();
            let any = |words: &[&str]| u64::from(words.iter().any(|word| lower.contains(word)));
            // A function such as `GetSnapshot` reports no recovery.
            let mut words = lower.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
            let recovers = words.any(|word| RECOVERY.iter().any(|stem| word.starts_with(stem)));
            // Neither does the commit in a banner.
            let recovers = u64::from(recovers && !lower.contains("version="));
            let new = u64::from(!usual.contains(&template(logged)));
            if *place < first_fault { 1 + 4 * any(&ALARMS) } else { 3 + new * (22 + 24 * any(&ALARMS) + 40 * recovers) }
        };
        let best = notes(&line, "log: ").filter(|logged| !is_noise(failure, logged)).map(rank).max();
        let recent = 12_u64.saturating_sub(2 * (places.len() - index) as u64);
        let changes = 10 * u64::from(!recording.changes_of(*place).is_empty());
        // The lines of the first start-up all have the time 0.
        let is_startup =
            recording.event(*place).at == Instant::ZERO && recording.event(failure.shown).at > Instant::ZERO;
        let sum = best.filter(|_| !is_startup).map_or(0, |best| best + recent + changes);
        // Lines that a program always logs would only bury the others.
        ranks.insert(*place, if sum > 10 { sum * FULL } else { 0 });
        if *place < first_fault {
            usual.extend(notes(&line, "log: ").map(template));
        }
    }
    thin_bursts(failure, &mut ranks);
    ranks
}

/// Whether a line is a part of a stack trace, or of the output that a failed command reports.
pub(super) fn is_noise(failure: &Failure<'_>, line: &str) -> bool {
    let of_command = line.strip_prefix('[').and_then(|rest| rest.split_once("] ")).map(|(_, text)| text);
    let is_quoted = |text: &str| failure.violation.story.iter().any(|quoted| quoted.trim() == text.trim());
    let is_frame = |text: &str| text.starts_with("  ") || text.starts_with('\t') || text.starts_with("Traceback (most");
    // An empty line of a command has only its name.
    line.trim().is_empty()
        || line.starts_with('[') && line.ends_with(']') && !line.contains(' ')
        || is_frame(line)
        || of_command.is_some_and(|text| is_frame(text) || is_quoted(text))
}

/// Leaves a rank only to the best events of each burst. A change of a node's state keeps its own.
fn thin_bursts(failure: &Failure<'_>, ranks: &mut BTreeMap<Place, u64>) {
    let recording = failure.recording;
    let mut bursts: BTreeMap<LaneAt, Instant> = BTreeMap::new();
    let mut ranked: Vec<(u64, Place, LaneAt, Instant)> = Vec::new();
    for (place, rank) in ranks.iter().filter(|(place, rank)| **rank > 0 && recording.changes_of(**place).is_empty()) {
        let event = recording.event(*place);
        let start = bursts.entry(event.lane).or_insert(event.at);
        if *start + BURST < event.at {
            *start = event.at;
        }
        ranked.push((*rank, *place, event.lane, *start));
    }
    ranked.compact_sort();
    // The burst without a start counts the lines of all start-ups of a node.
    let mut counts: BTreeMap<(LaneAt, Option<Instant>), usize> = BTreeMap::new();
    for (_, place, lane, start) in ranked.into_iter().rev() {
        let restarts =
            recording.down.iter().filter(|down| down.lane == lane && down.why == crate::recording::Stop::Crash);
        let is_startup = restarts.filter_map(|down| down.to).any(|boot| boot <= start && start <= boot + BURST);
        let mut exceeds = |burst: Option<Instant>, limit: usize| {
            let count = counts.entry((lane, burst)).or_default();
            *count += 1;
            *count > limit
        };
        if exceeds(Some(start), PER_BURST) || is_startup && exceeds(None, PER_NODE) {
            ranks.insert(place, 0);
        }
    }
}

/// A log line without the words that contain digits.
pub(super) fn template(line: &str) -> String {
    let words = line.split(|letter: char| letter.is_whitespace() || letter == '"');
    words.filter(|word| !word.contains(|letter: char| letter.is_ascii_digit())).collect()
}

#[cfg(test)]
mod tests {
    use super::template;

    #[test]
    fn a_compact_json_line_keeps_its_message() {
        let line = |time: u32, message: &str| template(&format!(r#"{{"ts":{time},"msg":"{message}"}}"#));
        assert_eq!(line(1, "panic"), line(2, "panic"));
        assert_ne!(line(1, "panic"), line(1, "ready"));
    }
}
