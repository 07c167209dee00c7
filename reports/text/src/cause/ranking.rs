//! Ranks events, to fill the rows that the decisive ones leave free.
//!
//! An event's rank is the product of its closeness to a decisive event, along causal links, and
//! of how much it says. An event that repeats a chosen one loses rank. All numbers are integers,
//! so that every machine chooses the same events.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use shaketable_sim::base::sort::CompactSort;

use super::decisive::{Chosen, Reason};
use super::information::{Information, begin, lasts};
use super::logs::template;
use super::{FULL, Failure, contents, effects, notes, senders};
use crate::recording::{LaneAt, LaneKind, Place};

/// Number of rows that fit on a screen.
pub(super) const ROWS: usize = 28;

/// Ranked events are numbered until there are this many numbers, but at least and at most so many.
const STEPS: usize = 11;
const RANKED_STEPS: (usize, usize) = (2, 5);

/// Number of events that compete for the free rows.
const CANDIDATES: usize = 600;

/// With this many lanes, context adds no further one. They would push the text off the screen.
const MAX_LANES: usize = 10;

/// Maximum number of rows that say the same.
const REPEATS: usize = 3;

/// Maximum number of ranked rows that only show the consensus protocol below an application.
const REPLICATION_ROWS: usize = 4;

/// Number of the last events of each node that are as close as a liveness violation itself.
const LAST_EVENTS: usize = 6;

/// Percentage of closeness that passes along a link: to the cause, to the event that set a timer,
/// to the node's previous change of state, and forwards to an effect.
const TO_CAUSE: u64 = 96;
const TO_TIMER: u64 = 75;
const TO_STATE: u64 = 85;
const TO_EFFECT: u64 = 70;

struct Candidate {
    place: Place,
    rank: u64,
    /// Equal for events that say the same, on any node.
    content: String,
    /// The content without its numbers.
    shape: String,
    /// Number of chosen events with the same content, plus 1 if it only replicates a record.
    repeats: usize,
}

impl Candidate {
    fn new(failure: &Failure<'_>, place: Place, rank: u64) -> Candidate {
        let line = failure.line(place);
        let write = effects(&line).iter().filter_map(|effect| effect.get("write")).next_back();
        let content = match (notes(&line, "log: ").next(), write) {
            (Some(logged), _) => format!("log: {}", template(logged)),
            // Replicas write the same record, whichever message brings it.
            (None, Some(write)) => format!("write: {}", contents::record(write, 200)),
            (None, None) => {
                format!("{} {} {} {}", line["kind"], line["msg"], line["timer"], contents::body(&line, 200))
            }
        };
        Candidate {
            place,
            rank,
            shape: content.replace(|letter: char| letter.is_ascii_digit(), ""),
            content,
            repeats: 0,
        }
    }
}

pub(super) fn fill(failure: &Failure<'_>, mut chosen: Chosen) -> Chosen {
    let causes = closeness(failure, &chosen);
    let closeness = with_effects(failure, causes.clone());
    let information = Information::new(failure, &chosen);
    let mut candidates = candidates(failure, &chosen, &information, &closeness);
    chosen.keys().for_each(|place| discount(&mut candidates, &Candidate::new(failure, *place, 0)));
    let numbered = chosen.values().filter(|reasons| !reasons.is_empty()).count();
    let numbers = failure.has_ranked_steps();
    let mut steps = usize::from(numbers) * STEPS.saturating_sub(numbered).clamp(RANKED_STEPS.0, RANKED_STEPS.1);
    let mut spare = numbers; // One more number, for something that happens only once.
    let (mut replication, mut context) = (0, Vec::new());
    // Even a slice that is full of decisive events gets its best ranked ones.
    for _ in 0..ROWS.saturating_sub(chosen.len()).max(RANKED_STEPS.0) {
        let lanes_of =
            |place: Place| [failure.recording.event(place).lane].into_iter().chain(failure.recording.event(place).from);
        let lanes: BTreeSet<LaneAt> = chosen.keys().copied().flat_map(lanes_of).collect();
        candidates.retain(|other| lanes.len() < MAX_LANES || lanes_of(other.place).all(|lane| lanes.contains(&lane)));
        let Some(best) = (0..candidates.len()).max_by_key(|at| (candidates[*at].rank, candidates[*at].place)) else {
            break;
        };
        let best = candidates.swap_remove(best);
        let notable = best.repeats == 0 && information.is_notable(best.place, causes[best.place.0 as usize]);
        let decisive = notable && (steps > 0 || information.is_unique(best.place) && std::mem::take(&mut spare));
        steps = steps.saturating_sub(decisive.into());
        chosen.insert(best.place, if decisive { vec![Reason::Ranked] } else { Vec::new() });
        context.push(best.place);
        discount(&mut candidates, &best);
        if information.only_replicates(best.place) {
            replication += 1;
            candidates.retain(|other| replication < REPLICATION_ROWS || !information.only_replicates(other.place));
        }
    }
    let rows = chosen.len().max(ROWS);
    for (message, sender) in if numbers { senders::find(failure, &chosen) } else { Vec::new() } {
        chosen.entry(sender).or_default().push(Reason::Sent(message));
        context.retain(|place| *place != message);
    }
    // The senders replace the unnumbered rows with the lowest rank.
    for place in context.iter().rev() {
        if chosen.len() > rows && chosen[place].is_empty() {
            chosen.remove(place);
        }
    }
    chosen
}

/// The best events that are not chosen yet. The rarer an event's shape, the more it gains.
fn candidates(
    failure: &Failure<'_>,
    chosen: &Chosen,
    information: &Information<'_>,
    closeness: &[u64],
) -> Vec<Candidate> {
    let mut ranks: Vec<(u64, Place)> = (0..failure.shown.0)
        .map(Place)
        .filter(|place| failure.stall.as_ref().is_none_or(|stall| stall.concerns(failure.recording.event(*place))))
        .map(|place| (information.rank(place, closeness[place.0 as usize]), place))
        .filter(|(rank, place)| *rank > 0 && !chosen.contains_key(place))
        .collect();
    ranks.compact_sort_by_key(|rank| Reverse(*rank));
    let mut candidates: Vec<Candidate> =
        ranks.into_iter().take(CANDIDATES).map(|(rank, place)| Candidate::new(failure, place, rank)).collect();
    // The first node that writes a record has decided on it, and takes the rank of its replicas.
    candidates.compact_sort_by_key(|candidate| candidate.place);
    let mut first: BTreeMap<String, usize> = BTreeMap::new();
    for at in (0..candidates.len()).filter(|at| candidates[*at].content.starts_with("write: ")).collect::<Vec<_>>() {
        let origin = *first.entry(candidates[at].content.clone()).or_insert(at);
        if origin != at {
            candidates[origin].rank = candidates[origin].rank.max(candidates[at].rank + 1);
            candidates[at].repeats = 1;
        }
    }
    let mut shapes: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for candidate in &candidates {
        shapes.entry(candidate.shape.clone()).or_default().insert(candidate.content.clone());
    }
    for candidate in &mut candidates {
        candidate.rank += candidate.rank / (1 + shapes[&candidate.shape].len() as u64);
    }
    candidates
}

fn discount(candidates: &mut Vec<Candidate>, chosen: &Candidate) {
    for other in candidates.iter_mut() {
        if other.content == chosen.content {
            (other.rank, other.repeats) = (other.rank * 40 / 100, other.repeats + 1);
        } else if other.shape == chosen.shape {
            other.rank = other.rank * 85 / 100;
        }
    }
    candidates.retain(|other| other.repeats < if other.content.starts_with("log: ") { 1 } else { REPEATS });
}

/// The closeness of each event, up to the violation, to the nearest decisive one that it led to.
fn closeness(failure: &Failure<'_>, chosen: &Chosen) -> Vec<u64> {
    let recording = failure.recording;
    let count = failure.shown.0 as usize + 1;
    let mut close = vec![0; count];
    // For each lane, the closeness that its previous lasting event inherits.
    let mut state = vec![FULL / 4; recording.lanes.len()];
    for (place, reasons) in chosen.range(begin(failure, chosen)..=failure.shown) {
        let central = |reason: &Reason| {
            matches!(reason, Reason::Violation | Reason::Conflict | Reason::Served(_) | Reason::Returned(_))
        };
        close[place.0 as usize] = if reasons.iter().any(central) { FULL } else { FULL * 4 / 5 };
    }
    // No single event shows a lack of progress: what matters is what every node keeps doing.
    if failure.violation.signature.starts_with("liveness") && failure.stall.is_none() {
        for lane in
            (0..recording.lanes.len() as u32).map(LaneAt).filter(|lane| recording.lane(*lane).kind == LaneKind::Node)
        {
            let last = failure.before(lane, failure.shown).filter(|place| !recording.event(*place).routine);
            last.take(LAST_EVENTS).for_each(|place| close[place.0 as usize] = FULL);
        }
    }
    for place in (0..count as u32).rev().map(Place) {
        let (at, event) = (place.0 as usize, recording.event(place));
        let lane = event.lane.0 as usize;
        if recording.lane(event.lane).kind == LaneKind::Node && !recording.passes(event) {
            if lasts(failure, place) {
                close[at] = close[at].max(std::mem::take(&mut state[lane]));
            }
            state[lane] = state[lane].max(close[at] * TO_STATE / 100);
        }
        if close[at] == 0 {
            continue;
        }
        // What a node did last before it stopped is where it was interrupted.
        let stops = ["\"down\":", "\"paused\":"].iter().any(|key| super::has(event, key));
        for down in recording.down.iter().filter(|down| stops && down.event == place) {
            if let Some(last) = failure.before(down.lane, place).find(|last| !recording.event(*last).routine) {
                close[last.0 as usize] = close[last.0 as usize].max(close[at]);
            }
        }
        let share = if failure.kind(place) == "timer" && !chosen.contains_key(&place) { TO_TIMER } else { TO_CAUSE };
        for cause in links(failure, place) {
            close[cause.0 as usize] = close[cause.0 as usize].max(close[at] * share / 100);
        }
    }
    close
}

/// The events that directly caused one.
fn links(failure: &Failure<'_>, place: Place) -> impl Iterator<Item = Place> {
    [failure.recording.event(place).cause, failure.sender(place)].into_iter().flatten()
}

/// Passes closeness on to the effects of events, such as the messages that a fault drops.
fn with_effects(failure: &Failure<'_>, mut close: Vec<u64>) -> Vec<u64> {
    let first = close.iter().position(|close| *close > 0).unwrap_or(close.len());
    for place in (first as u32..close.len() as u32).map(Place).filter(|place| failure.kind(*place) != "timer") {
        let inherited = links(failure, place).map(|cause| close[cause.0 as usize] * TO_EFFECT / 100).max();
        close[place.0 as usize] = close[place.0 as usize].max(inherited.unwrap_or(0));
    }
    close
}
