//! What happened in one run: its faults and leaders, the service to clients, and the moved keys.

use serde::Serialize;
use serde_json::{Value, json};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Instant;
use shaketable_sim::plan::figure::PERCENTILES;
use shaketable_sim::result::DroppedCommand;
use shaketable_sim::result::availability::{Availability, Successes, brief};

use crate::cause::{faults, rounded};
use crate::recording::{Change, LaneAt, Place, Recording};
use crate::text::{counted, grouped, visible};

/// With more owners of keys than this, the text has only the range of their shares.
const MAX_OWNERS: usize = 8;

/// The summary of a run.
#[derive(Clone, Debug, Default)]
pub struct RunSummary {
    timeline: Vec<Entry>,
    availability: Option<Availability>,
    /// The number of keys that each node stores at the end, if it reports that.
    ownership: Vec<(String, u64)>,
    keys_moved: u64,
}

#[derive(Clone, Debug, Serialize)]
struct Entry {
    #[serde(skip)]
    event: Option<Place>,
    at: Instant,
    kind: &'static str,
    text: String,
    /// The end of a fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    until: Option<Instant>,
}

/// Returns the changes of a field of the nodes' states, each with its new value.
fn changes<'a>(recording: &'a Recording, field: &str) -> impl Iterator<Item = (&'a Change, &'a str)> {
    let field = recording.fields.find(field);
    let own = recording.changes.iter().filter(move |change| Some(change.field) == field);
    own.map(|change| (change, recording.values.word(change.value)))
}

fn timeline(recording: &Recording) -> Vec<Entry> {
    let mut all = Vec::new();
    let mut add = |place, kind, text, until| {
        all.push(Entry { event: Some(place), at: recording.event(place).at, kind, text, until });
    };
    for band in &recording.faults {
        add(band.event, "fault", faults::label(&band.kind, &band.what), band.to.filter(|to| *to > band.from));
    }
    for (change, _) in changes(recording, "role").filter(|(_, role)| *role == "leader") {
        let node = &recording.lane(recording.event(change.event).lane).name;
        add(change.event, "leader", format!("{node} becomes leader"), None);
    }
    let mut decided = 0;
    for (change, count) in changes(recording, "reconfigurations") {
        let Some(count) = count.parse().ok().filter(|count| *count > decided) else { continue };
        decided = count;
        let lane = recording.event(change.event).lane;
        let earlier = changes(recording, "members").take_while(|(other, _)| other.event <= change.event);
        let own = Vec::from_iter(earlier.filter(|(other, _)| recording.event(other.event).lane == lane));
        // Raft numbers its configurations, and shows a later one before that is committed.
        let number = format!("{count}: ");
        let numbered = own.iter().rev().find_map(|(_, members)| members.strip_prefix(&number));
        let members = numbered.or(own.last().map(|(_, members)| *members));
        let text =
            members.map_or("the members have changed".to_owned(), |members| format!("the members are {members}"));
        add(change.event, "membership", text, None);
    }
    for (place, _) in recording.placed().filter(|(_, event)| recording.kinds.word(event.kind) == "heal") {
        add(place, "heal", "the faults end".to_owned(), None);
    }
    all.compact_sort_by_key(|entry| entry.event);
    all
}

impl RunSummary {
    /// Summarizes a run. The recording of its outline is enough.
    pub fn new(recording: &Recording, availability: Option<Availability>) -> RunSummary {
        let mut owners: Map<LaneAt, u64> = Map::new();
        for (change, count) in changes(recording, "stored-keys") {
            owners.insert(recording.event(change.event).lane, count.parse().unwrap_or(0));
        }
        // The count of a node begins again at each restart.
        let increase = |(change, now): (&Change, &str)| {
            let before = recording.before_and_after(change).0.and_then(|before| before.parse().ok()).unwrap_or(0);
            now.parse().unwrap_or(0_u64).saturating_sub(before)
        };
        RunSummary {
            timeline: timeline(recording),
            availability,
            ownership: owners.iter().map(|(lane, count)| (recording.lane(*lane).name.clone(), *count)).collect(),
            keys_moved: changes(recording, "keys-received").map(increase).fold(0, u64::saturating_add),
        }
    }

    /// Adds the commands that nodes have ignored or aborted to the timeline.
    #[must_use]
    pub fn with_dropped_commands(mut self, commands: &[DroppedCommand]) -> RunSummary {
        let timeline = &mut self.timeline;
        timeline.extend(commands.iter().map(|&DroppedCommand { at, kind, node, is_aborted, remedy }| {
            let (kind, text) = match node {
                Some(node) if is_aborted => ("aborted", format!("{node} aborts the membership change; {remedy}")),
                Some(node) => ("ignored", format!("{node} ignores {kind}; {remedy}")),
                None => ("ignored", format!("{kind} is ignored; {remedy}")),
            };
            Entry { event: None, at, kind, text, until: None }
        }));
        timeline.compact_sort_by_key(|entry| entry.at);
        self
    }

    /// Returns labelled lines, with at most the last `entries` of the timeline.
    pub(crate) fn rows(&self, entries: usize) -> Vec<(&'static str, Vec<String>)> {
        let timeline = Vec::from_iter(self.timeline_lines(entries).into_iter().map(|(_, line)| line));
        (!timeline.is_empty()).then_some(("timeline", timeline)).into_iter().chain(self.figure_rows()).collect()
    }

    /// Returns the labelled lines without the timeline.
    pub fn figure_rows(&self) -> Vec<(&'static str, Vec<String>)> {
        let mut rows = Vec::new();
        if let Some(Availability { reads, writes, latency, waits, dropped, longest_outage }) = &self.availability {
            let share = |(count, noun): (&Successes, &str)| {
                (count.invoked > 0).then(|| format!("{} of {}", grouped(count.succeeded), counted(count.invoked, noun)))
            };
            let mut shares = Vec::from_iter([(reads, "read"), (writes, "write")].into_iter().filter_map(share));
            shares.extend((*dropped > 0).then(|| format!("{} dropped", counted(*dropped, "arrival"))));
            rows.push(("succeeded", vec![shares.join(", ")]));
            // Without failures, the waits are nearly the latencies.
            let has_failures = *dropped > 0 || waits.map(|spans| spans[3]) > latency.map(|spans| spans[3]);
            for (label, spans) in [("latency", *latency), ("all waits", waits.filter(|_| has_failures))] {
                let percentiles = PERCENTILES.iter().zip(spans.into_iter().flatten());
                let percentiles =
                    Vec::from_iter(percentiles.map(|((name, _), span)| format!("{name} {}", brief(span))));
                rows.push((label, vec![percentiles.join(", ")]));
            }
            rows.push(("max outage", longest_outage.iter().map(ToString::to_string).collect()));
        }
        let counts = self.ownership.iter().map(|(_, count)| *count);
        let ownership = match counts.clone().min().zip(counts.max()) {
            Some((least, most)) if self.ownership.len() > MAX_OWNERS => {
                format!("{} to {} on each of {} nodes", grouped(least), grouped(most), self.ownership.len())
            }
            _ => Vec::from_iter(self.ownership.iter().map(|(node, count)| format!("{} on {node}", grouped(*count))))
                .join(", "),
        };
        rows.push(("keys stored", vec![ownership]));
        rows.push(("keys moved", Vec::from_iter((self.keys_moved > 0).then(|| grouped(self.keys_moved)))));
        rows.retain(|(_, lines)| lines.iter().any(|line| !line.is_empty()));
        rows
    }

    /// Returns at most the last `entries` of the timeline, each with its event.
    pub fn timeline_lines(&self, entries: usize) -> Vec<(Option<Place>, String)> {
        let timeline = &self.timeline;
        // The note on omitted entries takes a line itself.
        let omitted = if timeline.len() > entries { timeline.len() - entries + 1 } else { 0 };
        let line = |Entry { event, at, text, until, .. }: &Entry| {
            let until = until.map(|until| format!(" until {}", rounded(until))).unwrap_or_default();
            (*event, format!("{:<7} {}{until}", rounded(*at), visible(text)))
        };
        let count = |kind: &str| timeline[..omitted].iter().filter(|entry| entry.kind == kind).count() as u64;
        let note = (omitted > 0).then(|| match count("leader") {
            0 => format!("earlier: {}", counted(count("fault"), "fault")),
            leaders => format!("earlier: {} and {}", counted(count("fault"), "fault"), counted(leaders, "election")),
        });
        note.map(|note| (None, note)).into_iter().chain(timeline[omitted..].iter().map(line)).collect()
    }

    /// Returns it as JSON. Times are in nanoseconds.
    pub fn json(&self) -> Value {
        let mut json = self.availability.as_ref().map_or_else(|| json!({}), |availability| json!(availability));
        for (key, spans) in self.availability.iter().flat_map(|all| [("latency", all.latency), ("waits", all.waits)]) {
            if let Some(spans) = spans {
                json[key] = PERCENTILES.iter().zip(spans).map(|((name, _), span)| (*name, span.as_nanos())).collect();
            }
        }
        json["timeline"] = json!(self.timeline);
        if !self.ownership.is_empty() {
            json["keys-stored"] = self.ownership.iter().cloned().collect();
            json["keys-moved"] = self.keys_moved.into();
        }
        json
    }
}
