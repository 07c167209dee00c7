//! Chooses the events that a repetition of the run inspects.

use std::collections::BTreeMap;

use shaketable_sim::world::inspection::Inspection;

use super::Failure;
use crate::recording::{LaneAt, Place, Recording};

/// The number of a node's events before a step in which the writers of its fields are searched.
const EARLIER_EVENTS: usize = 40;

pub(crate) fn inspections(recording: &Recording) -> BTreeMap<u64, Inspection> {
    let mut wanted = BTreeMap::<u64, Inspection>::new();
    let Some(failure) = Failure::new(recording).filter(|_| !recording.about.is_hosted()) else {
        return wanted;
    };
    let (number, node) = (|place: Place| recording.event(place).number, |lane: LaneAt| failure.name(lane).parse().ok());
    // Ranking visits every event of the run.
    let chosen = if failure.has_ranked_steps() { failure.slice() } else { failure.decisive() };
    for (step, reasons) in chosen.into_iter().filter(|(_, reasons)| !reasons.is_empty()) {
        let lane = failure.lane(step);
        let earlier = if reasons.iter().any(|reason| reason.is_decision()) { EARLIER_EVENTS } else { 0 };
        for place in failure.before(lane, Place(step.0 + 1)).take(1 + earlier) {
            wanted.entry(number(place)).or_default().fields = node(lane);
        }
    }
    if let Some(figure) = &failure.figure {
        // Frames that look alike now may differ in their unsynced cells.
        for end in figure.frames.iter().flat_map(|frame| &frame.ends) {
            let nodes = figure.lanes.iter().filter_map(|lane| node(*lane));
            let inspection = wanted.entry(number(*end)).or_default();
            inspection.disks = nodes.collect();
            inspection.cells = figure.columns.iter().map(|heading| heading.name.clone()).collect();
        }
    }
    wanted
}
