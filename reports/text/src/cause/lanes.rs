//! What each node is for, and its state at an event.

use super::Failure;
use crate::recording::{Down, LaneAt, LaneKind, Place, Recording, Stop};

/// The state of a node, as its lifeline shows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lifeline {
    Up,
    Leader,
    Paused,
    Down,
}

/// Returns the crash or pause from which a node has not yet returned after an event.
pub(super) fn stop<'a>(failure: &Failure<'a>, lane: LaneAt, place: Place) -> Option<&'a Down> {
    let recording = failure.recording;
    let now = recording.event(place).at;
    let stop = recording.down.iter().rfind(|down| down.lane == lane && down.event <= place);
    // Several events share a time: a stop lasts until the node's first event after it.
    let acted = |since: Place| failure.before(lane, Place(place.0 + 1)).next().is_some_and(|last| last > since);
    stop.filter(|down| down.to.is_none_or(|to| to > now || to == now && !acted(down.event)))
}

pub(super) fn lifeline(failure: &Failure<'_>, lane: LaneAt, place: Place) -> Lifeline {
    match stop(failure, lane, place).map(|down| down.why) {
        Some(Stop::Crash) => Lifeline::Down,
        Some(Stop::Pause) => Lifeline::Paused,
        None if failure.state(lane, "role", place) == Some("leader") => Lifeline::Leader,
        None => Lifeline::Up,
    }
}

/// The kind of a node that handles requests of clients and stores nothing.
pub(super) const FRONT_END: &str = "front end";

/// What a lane does in a run.
#[derive(Clone, Default)]
struct Activity<'a> {
    /// The node's own word for itself: the field `kind` of its state.
    kind: Option<&'a str>,
    /// Whether it takes part in elections.
    replicates: bool,
    is_peer: bool,
    /// Whether it has a role that any protocol can have, such as `outsider`.
    waits: bool,
    writes: bool,
    serves: bool,
    /// The number of its replication groups, if it reports a leader for each.
    groups: usize,
}

impl Activity<'_> {
    /// Returns whether it is known to work outside of any group that elects a leader.
    fn stands_apart(&self) -> bool {
        !self.replicates && (self.is_peer || !self.waits)
    }
}

/// The kind of each lane: the one that the protocol declares, or else the [`inferred`] one.
pub fn kinds(recording: &Recording) -> Vec<String> {
    let kind = |(lane, inferred): (&crate::recording::Lane, String)| {
        let declared = recording.node_kinds.iter().find(|(node, _)| *node == lane.name);
        // The name of a service's node already contains its kind: `db`, `api-2`.
        let is_in_name =
            |kind: &str| lane.name.strip_prefix(kind).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'));
        declared.map_or(inferred, |(_, kind)| if is_in_name(kind) { String::new() } else { kind.clone() })
    };
    recording.lanes.iter().zip(inferred(recording)).map(kind).collect()
}

/// The kind of each lane, by what it does in the run: `server`, `storage`, `front end`, `client`.
/// Empty if all nodes are alike and have one group.
pub(super) fn inferred(recording: &Recording) -> Vec<String> {
    let mut lanes = vec![Activity::default(); recording.lanes.len()];
    for event in &recording.events {
        let (lane, kind) = (&mut lanes[event.lane.0 as usize], recording.kinds.word(event.kind));
        lane.writes = lane.writes || kind != "boot" && super::writes(event);
        lane.serves |= kind == "request";
    }
    for change in &recording.changes {
        let lane = &mut lanes[recording.event(change.event).lane.0 as usize];
        match (recording.fields.word(change.field), recording.values.word(change.value)) {
            (_, "") => {}
            ("kind", kind) => lane.kind = Some(kind),
            ("role", "leader" | "candidate" | "follower") => lane.replicates = true,
            ("role", "peer") => lane.is_peer = true,
            ("role", _) => lane.waits = true,
            ("leaders", leaders) => lane.groups = leaders.split(", ").count(),
            _ => {}
        }
    }
    let nodes = || lanes.iter().zip(&recording.lanes).filter(|(_, lane)| lane.kind == LaneKind::Node);
    let mixed = nodes().any(|(node, _)| node.replicates) && nodes().any(|(node, _)| node.stands_apart());
    let kind = |(activity, lane): (&Activity<'_>, &crate::recording::Lane)| match (lane.kind, activity) {
        (LaneKind::Client, _) => "client".to_owned(),
        (LaneKind::World, _) => String::new(),
        (_, Activity { kind: Some(kind), .. }) => (*kind).to_owned(),
        (_, Activity { groups: groups @ 2.., .. }) => format!("groups 1–{groups}"),
        _ if !mixed => String::new(),
        (_, Activity { replicates: true, .. }) => "server".to_owned(),
        _ if !activity.stands_apart() => String::new(),
        (_, Activity { writes: true, .. }) => "storage".to_owned(),
        (_, Activity { serves: true, .. }) => FRONT_END.to_owned(),
        _ => String::new(),
    };
    lanes.iter().zip(&recording.lanes).map(kind).collect()
}

/// Returns the leader of a later epoch, if this node still acts as a leader.
pub(super) fn successor(failure: &Failure<'_>, lane: LaneAt, place: Place) -> Option<LaneAt> {
    let epoch = |lane: LaneAt| failure.state(lane, "epoch", place)?.parse::<u64>().ok();
    let leads = |lane: &LaneAt| lifeline(failure, *lane, place) == Lifeline::Leader;
    let mut leaders = (0..failure.recording.lanes.len() as u32).map(LaneAt).filter(leads);
    leaders.find(|other| epoch(*other) > epoch(lane)).filter(|_| leads(&lane))
}

/// Returns a counter of a node's state after an event.
pub(super) fn counter(failure: &Failure<'_>, lane: LaneAt, field: &str, place: Place) -> Option<u64> {
    failure.state(lane, field, place)?.parse().ok()
}

/// Returns whether a node is known to have applied all commits, and is no deposed leader.
pub(super) fn is_current(failure: &Failure<'_>, lane: LaneAt, place: Place) -> bool {
    let (recording, commit) = (failure.recording, failure.recording.fields.find("commit"));
    let commits = recording.changes.iter().filter(|it| it.event <= place && Some(it.field) == commit);
    let highest = commits.filter_map(|it| recording.values.word(it.value).parse::<u64>().ok()).max();
    let own = ["applied", "commit"].into_iter().find_map(|field| counter(failure, lane, field, place));
    successor(failure, lane, place).is_none() && own > Some(0) && own >= highest
}

/// Says that a node acts as leader although another leads a later epoch, if it does.
pub(super) fn deposition(failure: &Failure<'_>, lane: LaneAt, place: Place) -> Option<String> {
    let epoch = |lane: LaneAt| failure.state(lane, "epoch", place)?.parse::<u64>().ok();
    let other = successor(failure, lane, place)?;
    let (old, new, word) = (epoch(lane)?, epoch(other)?, failure.recording.epoch_name());
    let (node, other) = (failure.name(lane), failure.name(other));
    Some(format!("{node} still acts as leader of {word} {old}, but {other} leads {word} {new}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::recording::Reader;

    /// The kinds of nodes that write, and take these roles one after the other.
    fn kinds_of(nodes: &[&[&str]]) -> Vec<String> {
        let mut reader = Reader::new();
        reader.line(&json!({ "trace": 1 })).unwrap();
        let roles = (1..).zip(nodes).flat_map(|(node, roles)| roles.iter().map(move |role| (format!("n{node}"), role)));
        for (id, (node, role)) in (1..).zip(roles) {
            let (now, effects) = (json!({ "role": role }), json!([{ "write": 1 }]));
            let line = json!({ "t": id, "id": id, "kind": "timer", "node": node, "now": now, "effects": effects });
            reader.line(&line).unwrap();
        }
        kinds(&reader.finish().unwrap())[..nodes.len()].to_vec()
    }

    #[test]
    fn joining_leaving_and_a_bad_disk_change_no_kind() {
        for member in ["peer", "follower"] {
            let nodes: [&[&str]; 4] = [&[member], &["outsider", "learner", member], &[member, "faulty"], &["outsider"]];
            assert_eq!(kinds_of(&nodes), ["", "", "", ""]);
        }
        assert_eq!(kinds_of(&[&["leader"], &["outsider", "peer"], &["outsider"]]), ["server", "storage", ""]);
    }
}
