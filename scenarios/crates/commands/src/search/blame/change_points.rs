//! Finds where the probability of a failure changes, and which event to measure next.

use shaketable_sim::base::sort::CompactSort;
use shaketable_text::{Onset, Point, Turn};

use super::{Curve, NOISE};

/// Two measured events with none measured between them.
type Gap<'a> = (&'a Point, &'a Point);

/// Returns the event to measure next, or `None` if nothing is left to find. It lies half-way across
/// the first of these gaps that still has unmeasured events:
///
/// 1. where the failure became likely,
/// 2. where it became certain,
/// 3. where its probability changes most.
pub(super) fn next(curve: &Curve) -> Option<u64> {
    let open = |gap: &Gap<'_>| gap.1.event - gap.0.event > 1;
    let points: Vec<&Point> = curve.values().collect();
    let likely = last_gap(&points, Point::is_likely).filter(open);
    let certain = || last_gap(&points, Point::is_certain).filter(open);
    let steepest = || gaps(&points).filter(open).filter(is_steep).max_by_key(|(from, to)| change(from, to));
    likely.or_else(certain).or_else(steepest).map(|(from, to)| from.event.midpoint(to.event))
}

/// Returns when the failure became likely: from then on, at least half of the continuations fail at
/// every measured event.
pub(crate) fn likely(points: &[Point]) -> Onset {
    onset_of(points, Point::is_likely)
}

/// Returns when the failure became certain: from then on, all continuations fail.
pub(crate) fn certain(points: &[Point]) -> Onset {
    onset_of(points, Point::is_certain)
}

/// Returns the single events at which the probability changed by more than sampling error explains,
/// sorted by the size of the change.
pub(crate) fn turns(points: &[Point]) -> Vec<Turn> {
    let points: Vec<&Point> = points.iter().collect();
    let beyond_chance = |(from, to): &Gap<'_>| {
        let ((from_low, from_high), (to_low, to_high)) = (from.interval(), to.interval());
        from_high < to_low || to_high < from_low
    };
    let single = gaps(&points).filter(|(from, to)| to.event - from.event == 1);
    let mut turns: Vec<Gap<'_>> = single.filter(beyond_chance).collect();
    turns.compact_sort_by_key(|(from, to)| std::cmp::Reverse(change(from, to)));
    turns.into_iter().map(|(before, after)| Turn { before: *before, after: *after }).collect()
}

fn onset_of(points: &[Point], holds: fn(&Point) -> bool) -> Onset {
    let points: Vec<&Point> = points.iter().collect();
    match (points.last(), last_gap(&points, holds)) {
        (_, Some((before, after))) => Onset::At(Turn { before: *before, after: *after }),
        (Some(last), None) if holds(last) => Onset::Beginning,
        _ => Onset::Never,
    }
}

/// Returns the last gap after which a condition holds to the end.
fn last_gap<'a>(points: &[&'a Point], holds: fn(&Point) -> bool) -> Option<Gap<'a>> {
    let place = points.iter().rposition(|point| !holds(point))?;
    Some((points[place], points.get(place + 1)?))
}

fn gaps<'a>(points: &[&'a Point]) -> impl Iterator<Item = Gap<'a>> {
    points.windows(2).map(|pair| (pair[0], pair[1]))
}

fn change(from: &Point, to: &Point) -> u64 {
    from.failing.abs_diff(to.failing)
}

fn is_steep((from, to): &Gap<'_>) -> bool {
    change(from, to) * NOISE >= to.of
}
