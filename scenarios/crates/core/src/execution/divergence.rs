//! Finds the first event at which two runs with the same seed differ.

use serde_json::Value;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::trace::TextSink;
use shaketable_text::SplitPoint;

/// Maximum number of trace lines whose text is kept.
const KEPT: usize = 200_000;

/// After this many lines in all runs, only the minimum number of repetitions is made.
const LINES: usize = 1_000_000;
const FEWEST: usize = 3;

/// The first trace: the hash of every line, and the text of those from `from` on.
struct Baseline {
    hashes: Vec<u64>,
    from: usize,
    lines: Vec<String>,
}

/// Traces a run with `trace` until two traces differ, with at most `most` repetitions. A rare
/// nondeterministic choice gives the same run most of the time.
pub(super) fn first_difference(most: usize, trace: &dyn Fn(TextSink<'_>)) -> SplitPoint {
    let mut first = baseline(0, trace);
    for repetition in 0..most {
        if repetition >= FEWEST && repetition * first.hashes.len() > LINES {
            break;
        }
        let Some((index, second)) = compare(&first.hashes, trace) else { continue };
        match index.checked_sub(first.from).and_then(|index| first.lines.get(index)) {
            None if index < first.hashes.len() => first = baseline(index.saturating_sub(KEPT / 2), trace),
            line => return split_at(index, line.cloned(), second),
        }
    }
    SplitPoint::Hidden { lines: first.hashes.len() as u64 }
}

fn baseline(from: usize, trace: &dyn Fn(TextSink<'_>)) -> Baseline {
    let (mut hashes, mut lines) = (Vec::new(), Vec::new());
    trace(&mut |line: &str| {
        hashes.push(digest_of(&line));
        if hashes.len() > from && lines.len() < KEPT {
            lines.push(line.to_owned());
        }
    });
    Baseline { hashes, from, lines }
}

/// Returns the index of the first line that differs, and its text unless the new trace has ended.
fn compare(hashes: &[u64], trace: &dyn Fn(TextSink<'_>)) -> Option<(usize, Option<String>)> {
    let (mut index, mut found) = (0, None);
    trace(&mut |line: &str| {
        if found.is_none() {
            found = (hashes.get(index) != Some(&digest_of(&line))).then(|| (index, Some(line.to_owned())));
            index += 1;
        }
    });
    found.or((index < hashes.len()).then_some((index, None)))
}

fn split_at(index: usize, first: Option<String>, second: Option<String>) -> SplitPoint {
    let number = |line: &String| line.parse::<Value>().ok()?.get("id")?.as_u64();
    let event = first.iter().chain(&second).filter_map(number).min().unwrap_or(index as u64);
    SplitPoint::Event { event, first, second }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use serde_json::json;

    use super::*;

    /// Compares traces of `length` lines, whose last line has `last(number of the run)`.
    fn split(length: u64, last: impl Fn(u64) -> u64) -> SplitPoint {
        let runs = Cell::new(0);
        first_difference(100, &|sink| {
            (1..length).for_each(|_| sink("null"));
            sink(&json!({ "id": length, "x": last(runs.replace(runs.get() + 1)) }).to_string());
        })
    }

    #[test]
    fn a_rare_difference_is_found_and_the_search_ends_without_one() {
        assert!(matches!(split(9, |run| run / 40), SplitPoint::Event { event: 9, first: Some(_), second: Some(_) }));
        assert_eq!(split(9, |_| 0), SplitPoint::Hidden { lines: 9 });
    }

    #[test]
    fn a_difference_beyond_the_kept_lines_has_both_texts() {
        let length = KEPT as u64 + 1;
        assert!(matches!(split(length, |run| run), SplitPoint::Event { event, first: Some(_), .. } if event == length));
    }
}
