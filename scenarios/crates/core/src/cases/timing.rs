//! Moves the faults of a case in time.

use std::ops::Range;

use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::{PlannedFault, Start};

use crate::runtime::requests::selects_request;
use crate::scenario::Scenario;

/// The usual range by which the gap before a fault changes.
pub(super) const REACH: Span = Span::secs(1);

/// The durations of faults in successive rounds, in percent. Shrinking leaves a duration just long
/// enough, so more of them are longer than shorter.
const DURATIONS: [u64; 6] = [100, 200, 50, 100, 200, 140];

/// The fractional parts of the golden ratio and of the roots of primes, in millionths. Their
/// multiples fill an interval without the holes that random samples leave for a bug to hide in.
const GAP_STEPS: [u64; 7] = [618_034, 732_051, 645_751, 316_625, 605_551, 123_106, 358_899];
pub(super) const DELAY_STEP: u64 = 414_214;
pub(super) const MILLION: u64 = 1_000_000;

/// Extends one fault, from the last to the first in successive turns. Shrinking leaves an outage so
/// short that a program that starts later would miss every multiple of it.
pub(super) fn extend_fault(varied: &mut Scenario, recorded: &[PlannedFault], turn: u64) {
    let lasting = recorded.iter().filter(|fault| fault.lasting.is_some() && !selects_request(fault));
    let mut ends: Vec<Instant> = lasting.filter_map(period).map(|period| period.end).collect();
    ends.compact_sort();
    ends.dedup();
    let Some(&end) = ends.iter().rev().cycle().nth(turn as usize) else { return };
    // The time is inserted before that end, so no faults overlap that did not before.
    for (fault, old) in varied.plan.faults.iter_mut().zip(recorded).filter(|(_, old)| !selects_request(old)) {
        match (period(old), &mut fault.start) {
            (Some(old), Start::At(at)) if old.start >= end => *at += REACH,
            (Some(old), _) if old.start >= end => fault.from += REACH,
            (Some(old), _) if old.end >= end => {
                fault.lasting = fault.lasting.map(|it| Delay::between(it.shortest() + REACH, it.longest() + REACH))
            }
            _ => {}
        }
    }
    postpone_heal(varied, REACH);
}

/// Shortens the latencies of a protocol's case in every other round. A bug may need a few round
/// trips, or the failover of a client, to fit into a timeout that a change has shortened.
pub(super) fn speed_up_network(varied: &mut Scenario, round: u64) {
    let shorten = |span| scale(span, 1, [1, 2, 1, 4][round as usize % 4]);
    varied.plan.clients.timeout = shorten(varied.plan.clients.timeout);
    for delay in [&mut varied.plan.network.delay, &mut varied.plan.disk.sync] {
        *delay = match *delay {
            Delay::Fixed(span) => Delay::Fixed(shorten(span)),
            Delay::Uniform(low, high) => Delay::Uniform(shorten(low), shorten(high)),
            Delay::Exponential { min, mean } => Delay::Exponential { min: shorten(min), mean: shorten(mean) },
            Delay::LogNormal { median, p99 } => Delay::LogNormal { median: shorten(median), p99: shorten(p99) },
        };
    }
}

/// Moves the heal, with the scripted operations after it.
pub(super) fn postpone_heal(varied: &mut Scenario, postponement: Span) {
    if let Some(heal) = &mut varied.plan.heal {
        let lines = varied.script.iter_mut().flatten().filter(|line| line.at > heal.at);
        lines.for_each(|line| line.at += postponement);
        heal.at += postponement;
    }
    // A shrunk case ends at its violation, which a slower build reaches later.
    varied.plan.duration = varied.plan.duration + postponement + REACH;
}

/// Returns a term of a low-discrepancy sequence, in millionths.
pub(super) fn fraction(round: u64, step: u64) -> u64 {
    (round + 1) * step % MILLION
}

pub(super) fn scale(span: Span, numerator: u64, denominator: u64) -> Span {
    let scaled = u128::from(span.as_nanos()) * u128::from(numerator) / u128::from(denominator);
    Span::nanos(u64::try_from(scaled).unwrap_or(u64::MAX))
}

/// Returns when a fault starts and ends. One that lasts until the heal ends at its start.
pub(super) fn period(fault: &PlannedFault) -> Option<Range<Instant>> {
    let Start::At(at) = fault.start else { return None };
    Some(at..at + fault.lasting.map_or(Span::ZERO, |lasting| lasting.longest()))
}

pub(super) fn last_end(faults: &[PlannedFault]) -> Instant {
    faults.iter().filter_map(period).map(|period| period.end).max().unwrap_or(Instant::ZERO)
}

/// Returns another length for a gap. Four fifths of the fractions change it by at most `reach`, or
/// by half its length if that is more. The others add up to four times as much.
fn vary_gap(gap: Span, reach: Span, fraction: u64) -> Span {
    const NEAR: u64 = MILLION / 5 * 4;
    let reach = reach.max(scale(gap, 1, 2));
    let shortest = gap - reach.min(gap);
    match fraction {
        ..NEAR => shortest + scale(gap + reach - shortest, fraction, NEAR),
        _ => gap + reach + scale(reach.times(3), fraction - NEAR, MILLION - NEAR),
    }
}

pub(super) fn move_together(faults: &mut [PlannedFault], round: u64) {
    let Some(first) = faults.iter().filter_map(period).map(|period| period.start).min() else { return };
    let moved = Instant::ZERO + vary_gap(first.since(Instant::ZERO), REACH, fraction(round, GAP_STEPS[0]));
    for fault in faults {
        if let Start::At(at) = &mut fault.start {
            *at = moved + at.since(first);
        }
    }
}

/// The start or the end of a fault that has been moved.
#[derive(Clone, Copy)]
struct Boundary {
    recorded: Instant,
    moved: Instant,
    /// The new duration of the fault, if this is its start.
    duration: Option<Span>,
}

/// Varies the gap before each fault, and scales the durations. A fault that followed the start or
/// the end of another still does, so that no more nodes are down at once than in the recorded run.
pub(super) fn move_separately(faults: &mut [PlannedFault], round: u64) {
    const RUN_START: Boundary = Boundary { recorded: Instant::ZERO, moved: Instant::ZERO, duration: None };
    let count = faults.len();
    // Many faults share the range, which bounds the length of the run.
    let reach = scale(REACH, 3, count.max(3) as u64);
    let percent = DURATIONS[round as usize % DURATIONS.len()];
    let mut boundaries: Vec<Boundary> = Vec::new();
    for (index, fault) in faults.iter_mut().enumerate() {
        let Some(old) = period(fault) else { continue };
        let earlier = boundaries.iter().filter(|boundary| boundary.recorded <= old.start);
        let previous = earlier.clone().max_by_key(|boundary| boundary.recorded).unwrap_or(&RUN_START);
        let fraction = fraction(round, GAP_STEPS[(count - 1 - index) % GAP_STEPS.len()]);
        let gap = match (old.start.since(previous.recorded), previous.duration) {
            // Simultaneous faults stay simultaneous, and nested ones nested.
            (Span::ZERO, _) => Span::ZERO,
            (_, Some(duration)) => scale(duration, fraction, MILLION),
            (gap, None) => vary_gap(gap, reach, fraction),
        };
        let start = earlier.map(|boundary| boundary.moved).max().unwrap_or(Instant::ZERO) + gap;
        let duration = fault.lasting.map(|it| scale(it.longest(), percent, 100).max(Span::nanos(1)));
        fault.start = Start::At(start);
        fault.lasting = duration.map(Delay::Fixed);
        boundaries.push(Boundary { recorded: old.start, moved: start, duration });
        boundaries.extend(duration.map(|span| Boundary { recorded: old.end, moved: start + span, duration: None }));
    }
}

/// Moves the faults and the scripted operations of a protocol's case, and keeps their order.
///
/// A changed timeout lengthens or shortens the gaps in which the protocol waits for it, and leaves
/// the others alone. So rounds take turns to scale the whole run, to delay it, and to scale only
/// its long gaps.
pub(super) fn warp(varied: &mut Scenario, round: u64) {
    const LONG_GAP: Span = Span::millis(30);
    let periods = varied.plan.faults.iter().filter_map(period).flat_map(|period| [period.start, period.end]);
    let operations = varied.script.iter().flatten().map(|line| line.at);
    let mut times: Vec<Instant> = periods.chain(operations).chain(varied.plan.heal.map(|heal| heal.at)).collect();
    times.compact_sort();
    times.dedup();

    // From a half to twice the length, with as many shorter gaps as longer ones.
    let stretch = |gap: Span, step: usize| match fraction(round / 3, GAP_STEPS[step % GAP_STEPS.len()]) {
        low @ ..500_000 => scale(gap, MILLION / 2 + low, MILLION),
        high => scale(gap, 2 * high, MILLION),
    };
    let delay = if round % 3 == 1 { scale(REACH, fraction(round / 3, DELAY_STEP), MILLION) } else { Span::ZERO };
    let (mut old, mut new, mut moved) = (Instant::ZERO, Instant::ZERO + delay, Vec::new());
    for (index, &time) in times.iter().enumerate() {
        new += match (round % 3, time.since(old)) {
            (0, gap) => stretch(gap, 0),
            (2, gap) if gap >= LONG_GAP => stretch(gap, index),
            (_, gap) => gap,
        };
        old = time;
        moved.push(new);
    }

    let place = |time: Instant| moved[times.binary_search(&time).expect("every time is listed")];
    for fault in &mut varied.plan.faults {
        let Some(Range { start, end }) = period(fault) else { continue };
        let duration = place(end).since(place(start)).max(Span::nanos(1));
        (fault.start, fault.lasting) = (Start::At(place(start)), fault.lasting.map(|_| Delay::Fixed(duration)));
    }
    varied.script.iter_mut().flatten().for_each(|line| line.at = place(line.at));
    varied.plan.heal.iter_mut().for_each(|heal| heal.at = place(heal.at));
    varied.plan.duration = varied.plan.duration + new.since(old) + REACH;
}
