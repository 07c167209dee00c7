//! Finds the faults on which the numbered steps of a protocol's violation depend.

use std::cmp::Reverse;
use std::iter::successors;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::Instant;

use super::decisive::{before_violation, stops};
use super::{Failure, faults, senders};
use crate::recording::{Band, LaneAt, LaneKind, Place};

/// A step is at most this many events from the operator's command that it carries out.
const COMMAND_DEPTH: usize = 4;

/// How a step depends on a fault, the strongest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Dependence {
    /// The fault causes a step, such as a restart, or it lasts until a deadline.
    Cause,
    /// It destroys data of a node that takes a step, or a message that a step sends.
    Loss,
    /// It disturbs a node between the steps in which that node takes part.
    Disturbance,
    /// It disturbs another node meanwhile. That counts only if the violation has no subject, whose
    /// history would show which nodes matter.
    Unknown,
}

/// A message that was dropped or held.
struct Undelivered {
    at: Instant,
    link: (LaneAt, LaneAt),
    is_from_step: bool,
}

struct Steps<'a> {
    failure: &'a Failure<'a>,
    places: &'a [Place],
    since: Instant,
    /// The nodes that take a step, and those whose lost messages matter whatever they contain.
    actors: Vec<LaneAt>,
    isolated: Vec<LaneAt>,
    /// In the order of time.
    undelivered: Vec<Undelivered>,
}

/// Returns the faults on which the steps depend: the strongest first, and of equal ones the latest.
/// `decision` is the step in which a node decides wrongly, if that is known.
pub(super) fn faults<'a>(failure: &Failure<'a>, places: &[Place], decision: Option<Place>) -> Vec<&'a Band> {
    let recording = failure.recording;
    // A single step has no past of its own, so any earlier fault may have prepared it.
    let first = places.iter().copied().min().filter(|first| *first < failure.shown).unwrap_or(Place(0));
    let is_node = |lane: &LaneAt| recording.lane(*lane).kind == LaneKind::Node;
    let parties = |place: &Place| [Some(failure.lane(*place)), recording.event(*place).from].into_iter().flatten();
    let actors: Vec<LaneAt> = places.iter().flat_map(parties).filter(is_node).collect();
    let isolated = decision.map_or_else(|| actors.clone(), |decision| vec![failure.lane(decision)]);
    let (since, undelivered) = (recording.event(first).at, undelivered(failure, first, places));
    let steps = Steps { failure, places, since, actors, isolated, undelivered };
    let mut found: Vec<_> =
        before_violation(failure).filter_map(|band| Some((steps.dependence(band)?, band))).collect();
    found.retain(|(dependence, _)| *dependence != Dependence::Unknown || failure.dispute.is_none());
    found.compact_sort_by_key(|(dependence, band)| (*dependence, Reverse(band.event)));
    found.into_iter().map(|(_, band)| band).collect()
}

fn undelivered(failure: &Failure<'_>, first: Place, steps: &[Place]) -> Vec<Undelivered> {
    let recording = failure.recording;
    let mut all = Vec::new();
    for place in (first.0..=failure.shown.0).map(Place) {
        let event = recording.event(place);
        let lost = recording.lost_of(place).iter().map(|lost| (event.lane, lost.to));
        let dropped = event.from.filter(|_| recording.passes(event)).map(|from| (from, event.lane));
        for link in lost.chain(dropped) {
            let sent = if dropped.is_some() { event.cause.unwrap_or(place) } else { place };
            let is_from_step = senders::handlers(failure, sent).any(|handler| steps.contains(&handler));
            all.push(Undelivered { at: event.at, link, is_from_step });
        }
    }
    all
}

impl Steps<'_> {
    fn dependence(&self, band: &Band) -> Option<Dependence> {
        let (failure, recording) = (self.failure, self.failure.recording);
        let end = recording.event(failure.shown).at;
        if failure.violation.signature.starts_with("liveness/") && band.to.is_none_or(|to| to > end) {
            return Some(Dependence::Cause);
        }
        let stopped = stops(failure, band);
        if !stopped.is_empty() {
            let of_stop = |down: &&crate::recording::Down| {
                let is_step = |place: Place| self.places.contains(&place);
                let overlaps = down.to.is_none_or(|to| to >= self.since);
                let destroys = recording.event(down.event).detail.contains("\"loses\":");
                match is_step(down.event) || failure.restart(down).is_some_and(is_step) {
                    true => Some(Dependence::Cause),
                    false if !overlaps => None,
                    false if destroys && (self.actors.contains(&down.lane) || failure.dispute.is_none()) => {
                        Some(Dependence::Loss)
                    }
                    false => Some(disturbance(&[down.lane], &self.actors)),
                }
            };
            return stopped.iter().filter_map(of_stop).min();
        }
        if self.is_caused_by(band) {
            return Some(Dependence::Cause);
        }
        if band.to.is_some_and(|to| to < self.since) || band.kind == "redeliver" {
            return None;
        }
        match faults::cut_links(recording, band) {
            Some(links) => self.of_links(band, &links),
            None if self.is_for_other_messages(band) => Some(Dependence::Unknown),
            None => Some(disturbance(&band.on, &self.actors)),
        }
    }

    /// Whether a fault selects a type of message that no step receives.
    fn is_for_other_messages(&self, band: &Band) -> bool {
        let recording = self.failure.recording;
        let mut labels = self.places.iter().filter_map(|place| recording.event(*place).label);
        faults::message(band).is_some_and(|kind| labels.all(|label| recording.labels.word(label) != kind))
    }

    /// Whether a step carries out a command, or is the restart that finds a damaged disk.
    fn is_caused_by(&self, band: &Band) -> bool {
        let (failure, recording) = (self.failure, self.failure.recording);
        let is_on_disk = faults::DISK.contains(&band.kind.as_str());
        self.places.iter().any(|&step| {
            let is_restart = is_on_disk && failure.kind(step) == "boot" && band.on.contains(&failure.lane(step));
            let last_boot = || failure.before(failure.lane(step), step).find(|place| failure.kind(*place) == "boot");
            let mut causes = successors(Some(step), |place| recording.event(*place).cause).take(COMMAND_DEPTH);
            let is_redelivered = faults::redelivers(recording, band, step);
            is_redelivered
                || causes.any(|cause| cause == band.event)
                || is_restart && band.event < step && last_boot() < Some(band.event)
        })
    }

    fn of_links(&self, band: &Band, links: &[(LaneAt, LaneAt)]) -> Option<Dependence> {
        let begin = self.undelivered.partition_point(|message| message.at < band.from);
        let during = self.undelivered[begin..].iter().take_while(|message| band.to.is_none_or(|to| message.at <= to));
        let dependence = |message: &Undelivered| match message.is_from_step {
            true => Dependence::Loss,
            false => disturbance(&[message.link.0, message.link.1], &self.isolated),
        };
        during.filter(|message| links.binary_search(&message.link).is_ok()).map(dependence).min()
    }
}

fn disturbance(targets: &[LaneAt], actors: &[LaneAt]) -> Dependence {
    if targets.iter().any(|lane| actors.contains(lane)) { Dependence::Disturbance } else { Dependence::Unknown }
}
