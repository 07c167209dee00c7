//! The log of a run. A page stores it apart from the details of events, which may be omitted.

use std::borrow::Cow;
use std::ops::Range;

use serde::Serialize;
use shaketable_sim::trace::json;
use shaketable_text::recording::Recording;
use shaketable_text::recording::routine::is_log_record;

use super::columns::steps;

/// Maximum number of lines. Browsers limit the height of the element that holds them.
const MAX_LINES: usize = 500_000;

/// Maximum size of the lines, in bytes before compression.
const MAX_BYTES: usize = 32_000_000;

/// The output of programs, and the records of the `log` and `tracing` crates.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Log {
    /// The event of each line, as the difference from that of the previous line.
    events: Vec<u64>,
    lines: Vec<String>,
    omitted_before: usize,
    omitted_after: usize,
    /// Whether the reader may have dropped records. It keeps all output of programs.
    has_gaps: bool,
}

impl Log {
    /// Collects the lines. Beyond the limits, it keeps those nearest to the violation or the end.
    pub(super) fn new(recording: &Recording) -> Log {
        let mut all: Vec<(u32, Cow<'_, str>)> = Vec::new();
        for &place in &recording.logging {
            let effects = json::get(&recording.event(place).detail, "effects");
            let notes = json::items(effects.unwrap_or_default()).filter_map(json::string);
            let lines = notes.filter(|note| note.starts_with("log: ") || is_log_record(note));
            all.extend(lines.map(|line| (place.0, line)));
        }
        let violating = recording.violation().and_then(|violation| violation.event);
        let focus = violating.map_or(all.len(), |place| all.partition_point(|(event, _)| *event <= place.0));
        let sizes: Vec<usize> = all.iter().map(|(_, line)| line.len()).collect();
        let range = nearest(&sizes, focus, MAX_LINES, MAX_BYTES);
        let kept = &all[range.clone()];
        Log {
            events: steps(kept.iter().map(|(event, _)| u64::from(*event))).collect(),
            lines: kept.iter().map(|(_, line)| without_prefix(line)).collect(),
            omitted_before: range.start,
            omitted_after: all.len() - range.end,
            has_gaps: recording.omitted.count > 0 && !recording.about.is_hosted(),
        }
    }

    /// Whether the run has logged nothing.
    pub(super) fn is_empty(&self) -> bool {
        self.lines.is_empty() && self.omitted_before == 0 && self.omitted_after == 0
    }
}

fn without_prefix(note: &str) -> String {
    note.strip_prefix("log: ").unwrap_or(note).to_owned()
}

/// Grows a range of lines from `focus` in both directions, until it reaches a limit.
fn nearest(sizes: &[usize], focus: usize, lines: usize, mut bytes: usize) -> Range<usize> {
    let (mut start, mut end) = (focus, focus);
    while end - start < lines.min(sizes.len()) {
        let is_earlier = end == sizes.len() || (start > 0 && focus - start <= end - focus);
        let next = if is_earlier { start - 1 } else { end };
        let Some(rest) = bytes.checked_sub(sizes[next]) else { break };
        (bytes, start, end) = (rest, start.min(next), end.max(next + 1));
    }
    start..end
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_beyond_the_limits_keeps_the_lines_around_the_focus() {
        let sizes = [10; 20];
        assert_eq!(nearest(&sizes, 5, 20, 200), 0..20);
        assert_eq!(nearest(&sizes, 10, 4, 200), 8..12);
        assert_eq!(nearest(&sizes, 1, 20, 59), 0..5);
        assert_eq!(nearest(&sizes, 20, 3, 200), 17..20);
        assert!(nearest(&[], 0, 3, 200).is_empty());
    }
}
