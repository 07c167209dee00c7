//! What the events of a run do to its metrics.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::trace::json;
use shaketable_text::collect::CollectSorted;
use shaketable_text::recording::{Fate, LaneAt, LaneKind, Name, Recording};

use super::catalogue::{self as metric, Metric};
use super::decimal::Decimal;
use crate::export::history::fate;

/// What tells the series of a metric apart: the node, unless it is about the whole run, and labels.
pub(super) type Key = (Option<LaneAt>, Vec<(&'static str, String)>);

/// Measurements in the order of time. `None` takes the value of a gauge away.
pub(super) type Points = Vec<(Instant, Option<Decimal>)>;

/// All measurements of a run.
#[derive(Default)]
pub(super) struct Measured {
    pub(super) metrics: Vec<Metric>,
    series: Map<String, Map<Key, Points>>,
    /// For each node, from when on it counts towards a quorum, or does not.
    pub(super) votes: Map<LaneAt, Points>,
}

/// The value of a gauge after all events of an instant.
pub(super) fn value_at(points: &[(Instant, Option<Decimal>)], at: Instant) -> Option<Decimal> {
    points[..points.partition_point(|(since, _)| *since <= at)].last()?.1
}

/// The lanes of the nodes.
pub(super) fn nodes(recording: &Recording) -> impl Iterator<Item = LaneAt> {
    (0..recording.lanes.len() as u32).map(LaneAt).filter(|lane| recording.lane(*lane).kind == LaneKind::Node)
}

impl Measured {
    pub(super) fn of(recording: &Recording) -> Measured {
        let mut measured = Measured { metrics: metric::common(), ..Measured::default() };
        measured.processes(recording);
        measured.leaders(recording);
        measured.states(recording);
        measured.operations(recording);
        measured.syncs(recording);
        measured.messages(recording);
        measured.round_trips(recording);
        measured.run(recording);
        measured
            .series
            .values_mut()
            .flat_map(Map::values_mut)
            .for_each(|points| points.compact_sort_by_key(|(at, _)| *at));
        measured
    }

    /// All series of a metric.
    pub(super) fn series(&self, name: &str) -> impl Iterator<Item = (&Key, &Points)> {
        self.named(name).into_iter().flat_map(Map::iter)
    }

    fn named(&self, name: &str) -> Option<&Map<Key, Points>> {
        self.series.iter().find(|(known, _)| *known == name).map(|(_, series)| series)
    }

    /// The measurements of a node for a metric without labels.
    pub(super) fn of_node(&self, name: &str, node: LaneAt) -> &[(Instant, Option<Decimal>)] {
        self.named(name).and_then(|series| series.get(&(Some(node), Vec::new()))).map_or(&[], Vec::as_slice)
    }

    /// Returns a series, which exists from now on even if nothing is added to it.
    fn points(&mut self, name: &str, node: Option<LaneAt>, labels: &[(&'static str, &str)]) -> &mut Points {
        let labels = labels.iter().map(|(label, value)| (*label, (*value).to_owned())).collect();
        self.series.get_or_default(name.to_owned()).get_or_default((node, labels))
    }

    fn count(&mut self, name: &str, node: Option<LaneAt>, labels: &[(&'static str, &str)], at: Instant) {
        self.points(name, node, labels).push((at, Some(Decimal::ONE)));
    }

    fn record(&mut self, name: &str, node: LaneAt, at: Instant, value: Decimal) {
        self.points(name, Some(node), &[]).push((at, Some(value)));
    }

    fn processes(&mut self, recording: &Recording) {
        for node in nodes(recording) {
            self.record(metric::UP, node, Instant::ZERO, Decimal::ONE);
            self.points(metric::RESTARTS, Some(node), &[]);
            self.points(metric::GIVEN_UP, Some(node), &[]);
        }
        for down in &recording.down {
            self.record(metric::UP, down.lane, down.from, Decimal(0));
            if let Some(to) = down.to {
                self.record(metric::UP, down.lane, to, Decimal::ONE);
            }
        }
        let mut booted = Set::new();
        for event in recording.events.iter().filter(|event| recording.kinds.word(event.kind) == "boot") {
            if booted.insert(event.lane) {
                // A fault may have kept the node from starting with the others.
                let first = [(Instant::ZERO, Some(Decimal(0))), (event.at, Some(Decimal::ONE))];
                let up = self.points(metric::UP, Some(event.lane), &[]);
                up.splice(..up.len().min(1), first);
            } else {
                self.count(metric::RESTARTS, Some(event.lane), &[], event.at);
            }
        }
    }

    /// Nodes that are only ever peers have no metrics of leaders: a constant 0 would raise alerts.
    /// For the same reason, a protocol whose leaders nobody names has only `is_leader`.
    fn leaders(&mut self, recording: &Recording) {
        let changes = |field: &str| {
            let field = recording.fields.find(field);
            let changes = recording.changes.iter().filter(move |change| Some(change.field) == field);
            changes.map(|change| (recording.event(change.event), recording.values.word(change.value)))
        };
        let is_node = |leader: &str| !matches!(leader, "none" | "");
        let ranked =
            changes("role").filter(|(_, role)| matches!(*role, "leader" | "follower" | "candidate" | "learner"));
        let led: Set<LaneAt> = ranked.map(|(event, _)| event.lane).collect();
        for (event, role) in changes("role") {
            let votes = !matches!(role, "learner" | "outsider") && (led.is_empty() || led.contains(&event.lane));
            self.votes.get_or_default(event.lane).push((event.at, Some(Decimal::whole(votes))));
            if led.contains(&event.lane) {
                self.record(metric::IS_LEADER, event.lane, event.at, Decimal::whole(role == "leader"));
            }
        }
        if changes("role").any(|(_, role)| role == "leader") && !changes("leader").any(|(_, leader)| is_node(leader)) {
            return;
        }
        for (event, leader) in changes("leader").filter(|(event, _)| led.contains(&event.lane)) {
            for name in [metric::HAS_LEADER, metric::LEADER_CHANGES] {
                self.record(name, event.lane, event.at, Decimal::whole(is_node(leader)));
            }
        }
    }

    /// Every field of a node's state that is ever a number is a gauge.
    fn states(&mut self, recording: &Recording) {
        let protocol = recording.about.protocol.split('/').next().unwrap_or_default();
        let mut details: Map<Name, String> = Map::new();
        for change in &recording.changes {
            let value = Decimal::parse(recording.values.word(change.value));
            let name = match recording.fields.word(change.field) {
                "epoch" => metric::EPOCH,
                "commit" => metric::COMMIT,
                "applied" => metric::APPLIED,
                _ if value.is_none() && !details.contains_key(&change.field) => continue,
                detail => details.get_or_insert_with(change.field, || {
                    let gauge = metric::of_detail(protocol, detail, &self.metrics);
                    self.metrics.push(gauge.clone());
                    gauge.name
                }),
            };
            let event = recording.event(change.event);
            self.points(name, Some(event.lane), &[]).push((event.at, value));
        }
    }

    fn operations(&mut self, recording: &Recording) {
        for operation in &recording.operations {
            // Only letters: keys and values would make a series of each operation.
            let mut words = operation.asked.split(|letter: char| !letter.is_alphabetic() && !"-_".contains(letter));
            let kind = ("kind", words.find(|word| word.starts_with(char::is_alphabetic)).unwrap_or("other"));
            // A ratio of errors needs all outcomes, also those that never occur.
            for outcome in [Fate::Ok, Fate::Failed, Fate::Unknown] {
                self.points(metric::OPERATIONS, None, &[kind, ("outcome", fate(outcome))]);
            }
            let Some(at) = operation.to.map(|place| recording.event(place).at) else { continue };
            self.count(metric::OPERATIONS, None, &[kind, ("outcome", fate(operation.fate))], at);
            if operation.fate == Fate::Ok {
                let took = Decimal::seconds(at.since(recording.event(operation.from).at));
                self.points(metric::OPERATION_DURATION, None, &[kind]).push((at, Some(took)));
            }
        }
        let given_up = recording.operations.iter().filter(|operation| operation.fate != Fate::Ok);
        let ends: Map<_, _> =
            given_up.filter_map(|operation| Some((operation.to?, operation.id.as_str()))).collect_map();
        let mut receivers = ends.values().map(|&id| (id, None)).collect_map();
        for (place, event) in recording.placed() {
            if let ("request", Some(attempt)) = (recording.kinds.word(event.kind), &event.operation) {
                if let Some(receiver) = receivers.get_mut(&attempt.split('.').next().unwrap_or_default()) {
                    *receiver = Some(event.lane);
                }
            } else if let Some(node) = ends.get(&place).and_then(|id| receivers[id]) {
                self.count(metric::GIVEN_UP, Some(node), &[], event.at);
            }
        }
    }

    /// A sync begins when it is requested, or else when the one before it returns. That event is
    /// the cause of its return, unless the node was paused or busy then.
    fn syncs(&mut self, recording: &Recording) {
        let (mut requested, mut returned) = (Map::new(), Map::new());
        for (place, event) in recording.placed() {
            let kind = recording.kinds.word(event.kind);
            if matches!(kind, "boot" | "synced" | "sync failed") {
                let (request, before) = (requested.remove(&event.lane), returned.insert(event.lane, place));
                let begun = before.filter(|_| event.cause == before).or(request).or(before);
                if let Some(begun) = begun.filter(|_| kind != "boot") {
                    let took = event.at.since(recording.event(begun).at);
                    self.record(metric::SYNC_DURATION, event.lane, event.at, Decimal::seconds(took));
                }
            }
            if json::contains(&event.detail, "\"sync, and then:\"") {
                requested.get_or_insert_with(event.lane, || place);
            }
        }
    }

    fn messages(&mut self, recording: &Recording) {
        let is_node = |lane: &LaneAt| recording.lane(*lane).kind == LaneKind::Node;
        for (place, event) in recording.placed().filter(|(_, event)| is_node(&event.lane)) {
            let text = |object, key: &str| json::get(object, key).and_then(json::string);
            let (node, name) = (Some(event.lane), recording.lane(event.lane).name.as_str());
            for effect in json::items(json::get(&event.detail, "effects").unwrap_or_default()) {
                if let Some(peer) = text(effect, "send")
                    && let Some(message) = text(effect, "msg")
                    && peer != name
                {
                    self.count(metric::SENT, node, &[("message", &message)], event.at);
                    self.points(metric::SEND_FAILURES, node, &[("peer", &peer)]);
                }
            }
            let mut dropped = |from: LaneAt, to: LaneAt, reason: &str| {
                self.count(metric::DROPPED, Some(from), &[("reason", reason)], event.at);
                self.count(metric::SEND_FAILURES, Some(from), &[("peer", &recording.lane(to).name)], event.at);
            };
            // A trace does not say whether a message was lost by chance or on a link that is cut.
            for lost in recording.lost_of(place).iter().filter(|lost| is_node(&lost.to)) {
                dropped(event.lane, lost.to, "network");
            }
            if let ("dropped", Some(from)) = (recording.kinds.word(event.kind), event.from.filter(is_node)) {
                let is_down = text(&event.detail, "why").is_some_and(|why| why == "node down");
                dropped(from, event.lane, if is_down { "down" } else { "network" });
            }
        }
    }

    fn round_trips(&mut self, recording: &Recording) {
        let mut delays: Map<(LaneAt, LaneAt), Span> = Map::new();
        for (event, origin) in recording.events.iter().zip(recording.origins()) {
            let ("message", Some(peer), Some(origin)) = (recording.kinds.word(event.kind), event.from, origin) else {
                continue;
            };
            let back = event.at.since(recording.event(origin.event).at);
            delays.insert((peer, event.lane), back);
            if let Some(there) = delays.remove(&(event.lane, peer)) {
                let points = self.points(metric::ROUND_TRIP, Some(event.lane), &[("peer", &recording.lane(peer).name)]);
                points.push((event.at, Some(Decimal::seconds(there + back))));
            }
        }
    }

    fn run(&mut self, recording: &Recording) {
        let mut steps: Map<(&str, Instant), i64> = Map::new();
        for band in &recording.faults {
            for (at, step) in [(Instant::ZERO, 0), (band.from, 1), (band.to.unwrap_or(Instant::MAX), -1)] {
                *steps.get_or_default((&band.kind, at)) += step;
            }
        }
        let mut active = 0; // The steps of each kind add up to nothing.
        for ((kind, at), step) in steps {
            active += step;
            self.points(metric::FAULTS, None, &[("fault", kind)]).push((at, Some(Decimal::whole(active))));
        }
        let (digest, verdict) =
            recording.outcome.as_ref().map_or(("unknown", "unknown"), |outcome| (&outcome.digest, &outcome.verdict));
        let seed = recording.about.seed.to_string();
        self.count(metric::RUN, None, &[("seed", &seed), ("digest", digest), ("verdict", verdict)], Instant::ZERO);
    }
}
