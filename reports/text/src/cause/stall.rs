//! The history of a lack of progress: the last progress, and the events that recur without any.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::facts::view::Subject;

use super::column::Column;
use super::decisive::{Chosen, Reason, add, elects, reads};
use super::narration::listed;
use super::{Failure, dependence, effects, faults, lanes};
use crate::recording::data::Edit;
use crate::recording::{Event, Fate, LaneAt, LaneKind, Name, Place, Stop};

/// Events that happen only once fill the steps up to this number.
const MIN_KINDS: usize = 5;

/// The most faults among the steps, apart from those that remain.
const FAULTS: usize = 3;

/// The most nodes whose campaigns, and the most whose crashes, are added to the steps.
const NODES: usize = 2;

/// The most uncommitted entries in the figure.
const ENTRIES: usize = 2;

pub(super) struct Stall {
    /// The node that makes no progress, if the others do.
    pub(super) node: Option<LaneAt>,
    /// That node's last commit, or else the answer to the last successful write.
    pub(super) last_progress: Option<Place>,
    pub(super) heal: Option<Place>,
    /// Each kind of event since the heal, or else since the last progress.
    cycle: Vec<Recurring>,
}

/// Events of one shape differ only in their nodes and contents.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Shape<'a> {
    kind: Name,
    label: Option<Name>,
    new_role: Option<Name>,
    /// Whether the node has requested any effect.
    acts: bool,
    /// The line of its largest message of the kind that overloads the cluster, if it has sent any.
    flooding_line: Option<&'a str>,
}

/// The events of one shape.
struct Recurring {
    last: Place,
    count: usize,
    nodes: Vec<LaneAt>,
    /// The size of the overloading messages that they have sent.
    flooded: usize,
}

impl Stall {
    pub(super) fn find(failure: &Failure<'_>) -> Option<Stall> {
        let (recording, signature) = (failure.recording, &failure.violation.signature);
        if !signature.starts_with("liveness/") || (failure.data.edits.is_empty() && failure.violation.flood.is_none()) {
            return None;
        }
        let node = match &failure.violation.subject {
            Some(Subject::Node(name)) => recording.lanes.iter().position(|lane| lane.name == *name),
            _ => None,
        };
        let node = node.map(|index| LaneAt(index as u32));
        let last_progress = match node {
            Some(node) => last_commit(failure, node),
            None if signature == "liveness/service" => last_write(failure),
            None => None,
        };
        let heal = (0..failure.shown.0).rev().map(Place).find(|place| failure.kind(*place) == "heal");
        let stall = Stall { node, last_progress, heal, cycle: Vec::new() };
        Some(Stall { cycle: stall.recurring(failure), ..stall })
    }

    /// Adds the steps to the events that the violation names.
    pub(super) fn choose(&self, failure: &Failure<'_>, chosen: &mut Chosen) {
        let recording = failure.recording;
        self.last_progress.into_iter().for_each(|place| add(chosen, place, Reason::LastProgress));
        let changes = recording.changes.iter().rev().filter(|change| change.event <= failure.shown);
        let election = changes.into_iter().find(|change| elects(recording, change));
        election.into_iter().for_each(|change| add(chosen, change.event, Reason::Elected));
        for (index, recurring) in self.cycle.iter().enumerate() {
            add(chosen, recurring.last, Reason::Recurs(index));
        }
        let places = Vec::from_iter(chosen.keys().copied());
        let needed = dependence::faults(failure, &places, None).into_iter().take(FAULTS);
        for band in needed.chain(faults::remaining(failure)) {
            add(chosen, failure.impact(band), Reason::Fault);
        }
        let nodes = || (0..recording.lanes.len() as u32).map(LaneAt);
        let campaigns = nodes().filter_map(|node| self.open_campaign(failure, node));
        campaigns.take(NODES).for_each(|place| add(chosen, place, Reason::Prepares));
        let crashes = nodes().filter_map(|node| self.setback(failure, node));
        crashes.take(NODES).for_each(|place| add(chosen, place, Reason::Fault));
    }

    /// Returns the event before the heal since which a running node has been a candidate.
    fn open_campaign(&self, failure: &Failure<'_>, node: LaneAt) -> Option<Place> {
        let (recording, role) = (failure.recording, failure.recording.fields.find("role")?);
        let mut roles = recording.changes.iter().filter(|it| it.field == role && it.event <= failure.shown);
        let last = roles.rfind(|it| failure.lane(it.event) == node)?;
        let is_open = recording.values.word(last.value) == "candidate" && Some(last.event) < self.heal;
        (is_open && lanes::stop(failure, node, failure.shown).is_none()).then_some(last.event)
    }

    /// Returns the last crash of a node whose commit index is lower than at the last progress.
    fn setback(&self, failure: &Failure<'_>, node: LaneAt) -> Option<Place> {
        let (begin, end) = (self.last_progress?, failure.shown);
        let commit = |place: Place| lanes::counter(failure, node, "commit", place);
        let crashes = failure.recording.down.iter().filter(|down| down.lane == node && down.why == Stop::Crash);
        let last = crashes.map(|down| down.event).rfind(|crash| (begin..=end).contains(crash));
        last.filter(|_| commit(end) < commit(begin))
    }

    /// Returns the columns of the figure: the counters, and the entries that are next to commit.
    pub(super) fn columns(&self, failure: &Failure<'_>) -> Vec<Column> {
        let mut logs: BTreeMap<(Name, LaneAt), (u64, u64)> = BTreeMap::new();
        for (event, edit) in failure.data.edits.iter().take_while(|(event, _)| *event <= failure.shown) {
            if let Edit::Bounds { log, last, commit, .. } = *edit {
                logs.insert((log, failure.lane(*event)), (commit, last));
            }
        }
        let waiting = logs.iter().filter(|((_, lane), _)| self.node.is_none_or(|node| node == *lane));
        let next = waiting.map(|((log, _), (commit, _))| (*commit + 1, *log)).max();
        let last = logs.values().map(|(_, last)| *last).max().unwrap_or(0);
        let is_single = logs.keys().all(|(log, _)| Some(*log) == next.map(|(_, log)| log));
        let entries = next.filter(|_| is_single && self.last_progress.is_some()).into_iter();
        let entries = entries.flat_map(|(next, log)| (next..=last).map(move |index| Column::Index { log, index }));
        next.into_iter()
            .flat_map(|(_, log)| [Column::Commit(log), Column::Last(log)])
            .chain(entries.take(ENTRIES))
            .collect()
    }

    fn recurring(&self, failure: &Failure<'_>) -> Vec<Recurring> {
        let begin = self.heal.or(self.last_progress).map_or(0, |begin| begin.0 + 1);
        let events = || (begin..=failure.shown.0).map(Place);
        // The cycle of one node includes the events that send it messages, such as timers.
        let mut is_sender = vec![false; failure.recording.events.len()];
        for sent in events().filter(|it| Some(failure.lane(*it)) == self.node).filter_map(|it| failure.sender(it)) {
            is_sender[sent.0 as usize] = true;
        }
        let mut shapes: BTreeMap<Shape<'_>, Recurring> = BTreeMap::new();
        for place in events().filter(|it| is_sender[it.0 as usize] || self.concerns(failure.recording.event(*it))) {
            let (Some(shape), lane) = (shape(failure, place), failure.lane(place)) else { continue };
            let recurring =
                shapes.entry(shape).or_insert(Recurring { last: place, count: 0, nodes: Vec::new(), flooded: 0 });
            if shape.flooding_line.is_some() {
                recurring.flooded += flooded(failure, place).iter().map(|(length, _)| length).sum::<usize>();
            }
            (recurring.last, recurring.count) = (place, recurring.count + 1);
            if let Err(index) = recurring.nodes.binary_search(&lane) {
                recurring.nodes.insert(index, lane);
            }
        }
        let mut all = Vec::from_iter(shapes.into_values());
        all.compact_sort_by_key(|it| (it.count == 1, Reverse(it.last)));
        all.truncate(all.partition_point(|it| it.count > 1).max(MIN_KINDS));
        all
    }

    /// Returns the last step of the kind that has sent most of the overload.
    pub(super) fn flooding_step(&self) -> Option<Place> {
        self.cycle.iter().filter(|it| it.flooded > 0).max_by_key(|it| it.flooded).map(|it| it.last)
    }

    /// Says how often and where a kind of event has happened, unless that was only once.
    pub(super) fn count(&self, failure: &Failure<'_>, kind: usize) -> Option<String> {
        let Recurring { count, nodes, .. } = self.cycle.get(kind).filter(|it| it.count > 1)?;
        let nodes = Vec::from_iter(nodes.iter().map(|lane| failure.name(*lane)));
        Some(format!("{count} times on {}", listed(&nodes)))
    }

    /// Says which events the counts include.
    pub(super) fn scope(&self, failure: &Failure<'_>) -> String {
        let begin = self.heal.map(|at| ("the heal", at)).or(self.last_progress.map(|at| ("the last progress", at)));
        let time = |(what, place)| format!("{what} at {}", super::rounded(failure.recording.event(place).at));
        let node = self.node.map(|node| format!(" and involves {}", failure.name(node))).unwrap_or_default();
        format!("Each kind of step that recurs after {}{node} is shown once.", begin.map_or("the start".into(), time))
    }

    pub(super) fn concerns(&self, event: &Event) -> bool {
        self.node.is_none_or(|node| event.lane == node || event.from == Some(node))
    }
}

fn shape<'a>(failure: &Failure<'a>, place: Place) -> Option<Shape<'a>> {
    let (recording, event, kind) = (failure.recording, failure.recording.event(place), failure.kind(place));
    let role = recording.changes_of(place).iter().find(|change| recording.fields.word(change.field) == "role");
    // A node only waits in the others, or they never reach it.
    let is_step = !matches!(kind, "synced" | "dropped" | "held");
    (is_step && recording.lane(event.lane).kind == LaneKind::Node).then(|| Shape {
        kind: event.kind,
        label: event.label.filter(|_| kind != "request"),
        new_role: role.map(|change| change.value),
        acts: recording.code.sources(place).next().is_some() || event.detail.contains("\"effects\":"),
        flooding_line: flooding_line(failure, place),
    })
}

/// Returns the length of each overloading message that an event has sent, as the trace has it, and
/// its `file:line`. Without the event's details, each has the length 1.
fn flooded<'a>(failure: &Failure<'a>, place: Place) -> Vec<(usize, &'a str)> {
    let (line, flood) = (failure.line(place), failure.violation.flood.as_ref().map(|it| it.message.as_str()));
    let sends = effects(&line).iter().filter(|effect| effect["msg"].as_str() == flood);
    let lengths = sends.map(|send| send["body"].to_string().len());
    lengths.chain(std::iter::repeat(1)).zip(flooding_lines(failure, place)).collect()
}

/// Returns the `file:line` of the largest overloading message that an event has sent.
pub(super) fn flooding_line<'a>(failure: &Failure<'a>, place: Place) -> Option<&'a str> {
    flooding_lines(failure, place).next()?;
    flooded(failure, place).into_iter().max().map(|(_, line)| line)
}

/// Returns the `file:line` of each overloading message that an event has sent.
fn flooding_lines<'a>(failure: &Failure<'a>, place: Place) -> impl Iterator<Item = &'a str> {
    // A response can have the kind of its request, so only the main sender counts.
    let flood = failure.violation.flood.as_ref().filter(|flood| flood.sender == failure.name(failure.lane(place)));
    let flood = flood.map(|flood| flood.message.as_str());
    let sends = failure.recording.code.sources(place);
    sends.filter(move |(effect, _)| flood.is_some() && effect.strip_prefix("send ") == flood).map(|(_, line)| line)
}

fn last_commit(failure: &Failure<'_>, node: LaneAt) -> Option<Place> {
    let (recording, commit) = (failure.recording, failure.recording.fields.find("commit")?);
    let events = recording.changes.iter().rev().filter(|change| change.field == commit).map(|change| change.event);
    let mut own = events.filter(|event| *event <= failure.shown && failure.lane(*event) == node);
    own.find(|event| failure.kind(*event) != "boot")
}

fn last_write(failure: &Failure<'_>) -> Option<Place> {
    let writes = failure.recording.operations.iter().filter(|operation| !reads(operation));
    let last = writes.filter(|operation| operation.fate == Fate::Ok).filter_map(|operation| operation.to).max()?;
    failure.sender(last).filter(|answer| *answer <= failure.shown)
}
