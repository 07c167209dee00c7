//! A run as one HTML file that needs no network, no server and no other file.
//!
//! The viewer is in `reports/viewer`: a template, a style sheet and plain scripts. This module
//! joins them with the data of one run, or of two runs to compare. The format of the data is
//! described in `columns` and in `reports/viewer/types.d.ts`.

mod assets;
mod cause;
mod columns;
mod data;
mod disks;
mod log;
mod performance;
mod run;
#[cfg(test)]
mod tests;
mod traffic;

use log::Log;
use serde::Serialize;
use serde_json::{Value, json};
use shaketable_text::recording::shown::{MAX_DETAILS, Shown};
use shaketable_text::recording::{Place, Recording};
use shaketable_text::results::diff::Difference;
use shaketable_text::results::run_summary::RunSummary;

use columns::Columns;

/// Maximum size of a page's data, in bytes. To reach it, details are left out of events that are
/// far from the violation. A run with very many events exceeds it all the same. The viewer, the log
/// and the requests do not count.
const MOST_BYTES: usize = 1_000_000;

/// The usual compression ratio of details. Compressing more than can fit would waste time.
const TYPICAL_RATIO: usize = MAX_DETAILS / MOST_BYTES;

/// The details that a page has of a run even if it becomes too large.
const MIN_DETAILS: usize = 300_000;

/// The usual size of an event without details on a page, in bytes.
const EVENT_BYTES: usize = 8;

/// Maximum number of attempts to find the amount of details that fits.
const ATTEMPTS: usize = 3;

/// The most faults and leaders that the summary lists.
const MAX_TIMELINE: usize = 200;

#[derive(Serialize)]
struct Header<'a> {
    #[serde(flatten)]
    fields: Value,
    runs: Vec<run::RunHeader<'a>>,
}

/// The page of a run, or of two runs to compare.
pub fn page(one: &Shown<'_>, other: Option<(&Shown<'_>, &Difference)>) -> String {
    let runs: Vec<&Shown<'_>> = [one].into_iter().chain(other.map(|(other, _)| other)).collect();
    let about = &one.recording.about;
    let title = match one.recording.violation() {
        Some(violation) => format!("{}: {}, seed {}", violation.signature, about.protocol, about.seed),
        None => format!("{}, seed {}", about.protocol, about.seed),
    };
    let diverges = other.and_then(|(_, difference)| {
        Some(json!({ "why": difference.why(), "at": difference.at.as_ref()?.map(|place| place.0) }))
    });
    let causes: Vec<_> = runs.iter().map(|run| cause::cause(run.recording)).collect();
    let packed = |share: usize| {
        let mut columns = Columns::default();
        let fields = json!({ "page": 1, "tool": about.tool, "title": title, "diverges": diverges });
        let mut header = Header { fields, runs: Vec::new() };
        for (shown, cause) in runs.iter().zip(&causes) {
            let mut run = run::run(shown, &kept(shown.recording, cause.as_ref(), share), &mut columns);
            run.fields["cause"] = json!(cause);
            run.fields["events"] = json!(shown.recording.simulated_events);
            let summary = RunSummary::new(shown.recording, shown.recording.availability.clone());
            let entry = |(event, text): (Option<Place>, String)| json!({ "event": event.map(|at| at.0), "text": text });
            run.fields["summary"] = json!(summary.figure_rows());
            run.fields["timeline"] = summary.timeline_lines(MAX_TIMELINE).into_iter().map(entry).collect();
            run.fields["bugDoc"] = json!(shown.recording.bug);
            header.runs.push(run);
        }
        columns.packed(&header)
    };
    let events: usize = runs.iter().map(|shown| shown.recording.events.len()).sum();
    let likely = (MOST_BYTES.saturating_sub(events * EVENT_BYTES) * TYPICAL_RATIO).max(MIN_DETAILS);
    let share = runs.iter().map(|shown| size(shown.recording)).max().unwrap_or(0).min(likely);
    let mut data = fitted(&packed, share, MOST_BYTES);
    let logs: Vec<Log> = runs.iter().map(|run| Log::new(run.recording)).collect();
    let has_traffic = runs.iter().any(|run| !run.recording.traffic.connections.is_empty());
    let has_data = runs.iter().any(|run| !run.recording.data.edits.is_empty());
    let block = |header: &dyn Fn(usize, &mut Columns) -> Value| {
        let mut columns = Columns::default();
        let headers: Vec<Value> = (0..runs.len()).map(|run| header(run, &mut columns)).collect();
        format!(",{}", columns.packed(&headers))
    };
    // The viewer identifies the blocks by their order.
    if has_data || has_traffic || !logs.iter().all(Log::is_empty) {
        data += &format!(",{}", Columns::default().packed(&logs));
    }
    if has_data || has_traffic {
        data += &block(&|run, columns| traffic::traffic(&runs[run].recording.traffic, columns));
    }
    if has_data {
        data += &block(&|run, columns| data::data(runs[run].recording, &runs[run].recording.data, columns));
    }
    assets::inlined(&title, &data)
}

/// Packs at most `share` bytes of details, and fewer if the result would exceed `room`.
fn fitted(packed: &dyn Fn(usize) -> String, mut share: usize, room: usize) -> String {
    let mut data = packed(share);
    if data.len() <= room || share <= MIN_DETAILS {
        return data;
    }
    let least = packed(MIN_DETAILS);
    for _ in 0..if least.len() < room { ATTEMPTS } else { 0 } {
        // The compressed size grows roughly in proportion.
        let (spare, needed) = ((room - least.len()) as u64, (data.len() - least.len()) as u64);
        share = MIN_DETAILS + ((share - MIN_DETAILS) as u64 * spare / needed * 19 / 20) as usize;
        data = packed(share);
        if data.len() <= room {
            return data;
        }
    }
    least
}

fn size(recording: &Recording) -> usize {
    recording.events.iter().map(|event| event.detail.len()).sum()
}

/// Chooses the events that keep their details: the rows of the causal slice, and others that fit
/// into `bytes`. Those nearest to the violation come first, and routine events last.
fn kept(recording: &Recording, cause: Option<&Value>, bytes: usize) -> Vec<bool> {
    let events = &recording.events;
    let shown = recording.violation().and_then(|violation| violation.event);
    let focus = shown.map_or(events.len().saturating_sub(1), |Place(place)| place as usize);
    let mut kept = vec![false; events.len()];
    let rows = cause.and_then(|cause| cause["rows"].as_array()).into_iter().flatten();
    rows.filter_map(|row| row["event"].as_u64()).for_each(|place| kept[place as usize] = true);
    let mut left = bytes;
    for routine in [false, true] {
        let at = |distance: usize| [focus.checked_sub(distance), (distance > 0).then_some(focus + distance)];
        for place in (0..events.len()).flat_map(at).flatten() {
            let Some(event) = events.get(place).filter(|event| event.routine == routine) else { continue };
            let Some(rest) = left.checked_sub(event.detail.len()) else { return kept };
            (left, kept[place]) = (rest, true);
        }
    }
    kept
}
