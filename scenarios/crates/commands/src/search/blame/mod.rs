//! Blame: the events at which a failure became likely, and certain.
//!
//! - A failing run is repeated up to some event and continued from there many times, each time with
//!   other randomness. The share of continuations that fail in the same way is the probability of
//!   the failure at that event.
//! - The probability is measured at a few events first, then where it changes most, down to single
//!   events. If it differs before and after one event, that event is to blame.
//! - Only the randomness of a continuation is new; the scenario stays the same. So the faults of a
//!   saved case keep their times, while the random faults of other scenarios are drawn anew.

use std::ops::ControlFlow;
use std::sync::atomic::AtomicBool;

use shaketable_core::execution::failure::FailureKey;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::check::Verdict;
use shaketable_text::Point;

pub(crate) mod change_points;

/// Number of parts into which a run is divided at first.
const GRID: u64 = 16;

/// Number of continuations that share one run up to the event.
const BLOCK: u64 = 10;

/// Changes of less than one continuation in this many count as sampling error and are not examined.
const NOISE: u64 = 8;

/// The effort of a measurement.
#[derive(Clone, Copy)]
pub(crate) struct Means<'a> {
    /// Number of continuations per event.
    pub(crate) samples: u64,
    /// Number of events to measure.
    pub(crate) points: usize,
    pub(crate) runner: Runner<'a>,
}

/// A failing run.
#[derive(Clone, Copy)]
pub(crate) struct Failure<'a> {
    /// The scenario and protocol.
    pub(crate) subject: Subject<'a>,
    /// Its seed.
    pub(crate) seed: Seed,
    /// The failure that continuations are counted for.
    pub(crate) key: &'a FailureKey,
    /// The event at which the failure was observed.
    pub(crate) last: u64,
}

/// Measures the probability of a failure along its run. Returns the points in the order of events,
/// and whether the budget ran out first. Calls `told` with the number of points so far.
pub(crate) fn curve(failure: Failure<'_>, means: Means<'_>, told: &mut dyn FnMut(usize)) -> (Vec<Point>, bool) {
    let mut curve = Curve::new();
    // Measure both ends first, so that there is a result however soon time runs out.
    let ends = vec![0, failure.last];
    let mut next = ends.clone();
    // With few points, a third of them is left for locating a change.
    let parts = if means.points as u64 > GRID { GRID } else { (means.points as u64 * 2 / 3).saturating_sub(1).max(1) };
    while !next.is_empty() && !means.runner.is_over() {
        measure(&mut curve, &next, failure, means);
        told(curve.len());
        next = match next {
            next if next == ends => (1..parts).map(|part| failure.last * part / parts).collect(),
            _ if curve.len() < means.points => change_points::next(&curve).into_iter().collect(),
            _ => Vec::new(),
        };
        next.dedup();
        next.retain(|event| !curve.contains_key(event));
    }
    let spent = means.runner.is_over() && !next.is_empty();
    (curve.into_values().collect(), spent)
}

/// The points measured so far, by event.
pub(crate) type Curve = Map<u64, Point>;

/// Measures the continuations from these events, in parallel. Events that are not finished in time
/// are left out.
fn measure(curve: &mut Curve, events: &[u64], failure: Failure<'_>, means: Means<'_>) {
    let Failure { subject, seed, key, .. } = failure;
    let mut so_far: Option<Point> = None;
    means.runner.in_order(
        &vec![means.samples.div_ceil(BLOCK); events.len()],
        &AtomicBool::new(false),
        |item| {
            let event = events[item.lane];
            let places = item.place * BLOCK..means.samples.min((item.place + 1) * BLOCK);
            let mut point = Err(Cancelled);
            means.runner.fork(subject, seed, event, &mut |moment, rest| {
                let seen = Point { event, at: moment.at, failing: 0, undecided: 0, of: 0 };
                point = places.clone().try_fold(seen, |mut seen, place| {
                    let other = seed.stream(format_args!("future {place} of event {event}")).next();
                    let outcome = rest(Seed(other))?;
                    seen.of += 1;
                    seen.failing += u64::from(key.matches(&outcome));
                    seen.undecided += u64::from(matches!(outcome.verdict, Verdict::Inconclusive(_)));
                    Ok(seen)
                });
            })?;
            point
        },
        |_, seen: Point| {
            let point = match so_far {
                None => seen,
                Some(before) => Point {
                    failing: before.failing + seen.failing,
                    undecided: before.undecided + seen.undecided,
                    of: before.of + seen.of,
                    ..before
                },
            };
            so_far = (point.of < means.samples).then_some(point);
            if so_far.is_none() {
                curve.insert(point.event, point);
            }
            ControlFlow::Continue(())
        },
    );
}

#[cfg(test)]
mod tests;
