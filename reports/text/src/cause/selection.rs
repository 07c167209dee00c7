//! Selects the numbered events of a violation.

use super::decisive::{self, Chosen, Reason, add, elects};
use super::{Failure, completion, dependence, history};
use crate::recording::Place;

/// The most faults and elections of a violation without a subject.
const FAULTS: usize = 7;
const ELECTIONS: usize = 3;

pub(super) fn find(failure: &Failure<'_>) -> Chosen {
    let mut chosen = decisive::named(failure);
    let first = chosen.keys().next().copied().unwrap_or(failure.shown);
    for place in decisive::quorum(failure, failure.shown) {
        chosen.entry(place).or_default();
    }
    if let Some(dispute) = &failure.dispute {
        history::choose(failure, dispute, &mut chosen);
        completion::complete(failure, &mut chosen);
        return chosen;
    }
    if let Some(stall) = &failure.stall {
        stall.choose(failure, &mut chosen);
        completion::add_figure(failure, &mut chosen);
        return chosen;
    }
    let places: Vec<Place> = chosen.keys().copied().collect();
    let steps = Vec::from_iter(places.iter().copied().filter(|place| *place >= first));
    let faults = match failure.recording.about.is_hosted() {
        true => decisive::program_faults(failure, first, &Vec::from_iter(places.iter().map(|it| failure.lane(*it)))),
        false => dependence::faults(failure, &steps, None),
    };
    faults.into_iter().take(FAULTS).for_each(|band| decisive::add_fault(failure, band, &mut chosen));
    add_elections(failure, &mut chosen);
    chosen
}

fn add_elections(failure: &Failure<'_>, chosen: &mut Chosen) {
    let first = chosen.keys().next().copied().filter(|first| *first < failure.shown).unwrap_or(Place(0));
    let recording = failure.recording;
    let elections =
        recording.changes.iter().filter(|change| change.event <= failure.shown && elects(recording, change));
    for change in elections.rev().take(ELECTIONS) {
        // The leader at the beginning is only context.
        if change.event < first {
            chosen.entry(change.event).or_default();
            break;
        }
        add(chosen, change.event, Reason::Elected);
    }
}
