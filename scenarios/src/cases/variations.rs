//! Varies the seed of a case of programs, and the times and durations of its faults.
//!
//! A failure rate that was measured with one build must hold for the next. The measured variations
//! therefore spread their faults evenly, with no preference for the recorded times or for the gaps
//! between them: a restart begins the timing of a program from scratch.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};
use std::sync::atomic::AtomicBool;

use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::Value;
use shaketable_sim::protocol::internal::RequestSelector;
use shaketable_sim::rng::Seed;
use shaketable_sim::time::{Instant, Span};

use super::unshrunk;
use crate::execution::parallel::WorkItem;
use crate::execution::run_once::Subject;
use crate::execution::runner::Runner;
use crate::registry::{AnyService, Outcome};
use crate::runtime::Cancelled;
use crate::runtime::executions::Purpose;
use crate::runtime::provenance::{Aim, Provenance, targets};
use crate::runtime::requests::{RequestReport, selects_request};
use crate::scenario::Scenario;
use crate::scenario::case_record::CaseRecord;
use crate::scenario::failure_rate::Variation;

/// The usual range by which the gap before a fault changes.
const REACH: Span = Span::secs(1);

/// The longest delay that [`Variation::Delayed`] adds.
const EXTRA_DELAY: Span = Span::millis(200);

/// The durations of faults in successive rounds, in percent. Shrinking leaves a duration just long
/// enough, so more of them are longer than shorter.
const DURATIONS: [u64; 6] = [100, 200, 50, 100, 200, 140];

/// The fractional parts of the golden ratio and of the roots of primes, in millionths. Their
/// multiples fill an interval without the holes that random samples leave for a bug to hide in.
const GAP_STEPS: [u64; 7] = [618_034, 732_051, 645_751, 316_625, 605_551, 123_106, 358_899];
const DELAY_STEP: u64 = 414_214;
const MILLION: u64 = 1_000_000;

/// The rounds of [`Variation::Sites`] that share a seed, and so the run that lists their sites.
const ROUNDS_PER_LISTING: u64 = 8;

/// One in this many rounds of [`Variation::Recorded`] extends the last fault.
const ROUNDS_PER_EXTENSION: u64 = 3;

/// The variations of one case.
#[derive(Clone, Copy)]
pub(super) struct Variations<'a> {
    pub(super) case: &'a Scenario,
    pub(super) recorded: &'a CaseRecord,
    pub(super) provenance: &'a Provenance,
}

impl<'a> Variations<'a> {
    /// Returns `None` unless the case is one that a search matches.
    pub(super) fn of(case: &'a Scenario, recorded: &'a CaseRecord) -> Option<Variations<'a>> {
        let provenance = recorded.provenance.as_ref()?;
        case.protocol.hosted.then_some(Variations { case, recorded, provenance })
    }

    /// Returns the measured variations that apply to the case.
    pub(super) fn measured(self) -> impl Iterator<Item = Variation> {
        Variation::MEASURED.into_iter().filter(move |variation| match variation {
            // A fix often replaces the request, so only its successors can confirm that.
            _ if self.case.is_request_trial() => *variation == Variation::Sites,
            Variation::Aimed | Variation::Delayed => !self.provenance.aims.is_empty(),
            Variation::Scripted => unshrunk::with_workload(self.case, self.recorded).is_some(),
            Variation::Sites => self.fault_at_site().is_some(),
            Variation::Recorded | Variation::Rigid | Variation::Shifted => true,
        })
    }

    /// Returns whether a variation waits for a crash site that a fix may remove.
    pub(super) fn depends_on_site(self, variation: Variation) -> bool {
        let aims = &self.provenance.aims;
        let is_only_aim = |aim: &Aim| aims.iter().filter(|other| other.fault == aim.fault).count() == 1;
        let mut at_sites = aims.iter().filter(|aim| aim.is_site());
        match variation {
            Variation::Aimed => at_sites.next().is_some(),
            Variation::Delayed => at_sites.any(is_only_aim),
            _ => false,
        }
    }

    /// Returns the index of the last fault that was aimed at a crash site.
    fn fault_at_site(self) -> Option<usize> {
        let aimed = self.provenance.aims.iter().filter(|aim| aim.is_site()).map(|aim| aim.fault);
        aimed.filter(|index| self.case.plan.faults.get(*index).and_then(period).is_some()).max()
    }

    /// Runs rounds of a variation, and passes them to `take` in order until it breaks.
    pub(super) fn run(
        self,
        variation: Variation,
        rounds: Range<u64>,
        runner: Runner<'_>,
        take: &mut dyn FnMut(Scenario, Outcome<AnyService>) -> ControlFlow<()>,
    ) {
        let work = |item: WorkItem| {
            let round = rounds.start + item.place;
            let (scenario, seed) = match variation {
                Variation::Sites if self.case.is_request_trial() => self.at_request(round, runner)?,
                Variation::Sites => self.at_site(round, runner)?,
                _ => (self.scenario(variation, round), self.seed(round)),
            };
            let outcome = runner.outcome(Subject::own(&scenario), seed, Purpose::Variation)?;
            Ok((scenario, outcome))
        };
        let count = rounds.end.saturating_sub(rounds.start);
        runner.in_order(&[count], &AtomicBool::new(false), work, |_, (scenario, outcome)| take(scenario, outcome));
    }

    /// Faults name their nodes, so the search needs start-ups that elect different leaders.
    fn seed(self, round: u64) -> Seed {
        let step = self.case.runtime.seeds_per_startup(&self.case.config);
        Seed(self.recorded.seed.wrapping_add(round.wrapping_mul(step)) % u64::MAX)
    }

    /// Returns the case without the cuts of shrinking that would fail a correct build.
    fn unshrunk(self, variation: Variation) -> Scenario {
        let keeps_script = matches!(variation, Variation::Recorded | Variation::Rigid | Variation::Scripted);
        let generated = unshrunk::with_workload(self.case, self.recorded).filter(|_| !keeps_script);
        let restored = generated.or_else(|| unshrunk::with_bound(self.case, self.recorded));
        let mut varied = restored.unwrap_or_else(|| self.case.clone());
        // The loader ends each fault's window at the recorded heal, which a variation may postpone.
        let timed = varied.plan.faults.iter_mut().filter(|fault| matches!(fault.start, Start::At(_)));
        timed.for_each(|fault| fault.until = Instant::MAX);
        varied
    }

    fn scenario(self, variation: Variation, round: u64) -> Scenario {
        let recorded = &self.case.plan.faults;
        let mut varied = self.unshrunk(variation);
        let plan = &mut varied.plan;
        if variation == Variation::Recorded {
            self.provenance.aim(&mut plan.faults, recorded, round);
            if round % ROUNDS_PER_EXTENSION == ROUNDS_PER_EXTENSION - 1 {
                extend_last_fault(&mut varied, recorded);
            }
            return varied;
        }
        if variation == Variation::Rigid {
            move_together(&mut plan.faults, round);
        } else {
            move_separately(&mut plan.faults, round);
        }
        vary_requests(&mut plan.faults, recorded, round);
        let mut postponement = last_end(&plan.faults).since(last_end(recorded));
        if variation.needs_aims() {
            self.aim(&mut plan.faults, variation, round);
            postponement = postponement + REACH;
        }
        postpone_heal(&mut varied, postponement);
        varied
    }

    /// Returns a round of [`Variation::Sites`]. A run without the fault lists the sites.
    fn at_site(self, round: u64, runner: Runner<'_>) -> Result<(Scenario, Seed), Cancelled> {
        let index = self.fault_at_site().expect("the variation applies to the case");
        let seed = self.seed(round / ROUNDS_PER_LISTING);
        let mut varied = self.unshrunk(Variation::Sites);
        postpone_heal(&mut varied, REACH);
        // Earlier faults keep their times, because their sites may be gone too.
        let mut moved = varied.plan.faults.split_off(index);
        let listing = runner.outcome(Subject::own(&varied), seed, Purpose::Variation)?;

        let previous = listing.run.applied.last().map_or(Instant::ZERO, |fault| fault.at);
        let targets = targets(&moved[0].args);
        let mut sites: BTreeMap<&str, Vec<Instant>> = BTreeMap::new();
        for visit in &listing.diagnosis.site_visits {
            if visit.at >= previous && targets.as_ref().is_none_or(|nodes| nodes.contains(&visit.node)) {
                sites.entry(&visit.site.name).or_default().push(visit.at);
            }
        }
        // Without a site, the run lacks its fault, and so confirms nothing.
        let Some(visits) = sites.values().nth(round as usize % sites.len().max(1)) else { return Ok((varied, seed)) };
        let visit = visits[(fraction(round, DELAY_STEP) * visits.len() as u64 / MILLION) as usize];
        let recorded_start = period(&moved[0]).map_or(Instant::ZERO, |period| period.start);
        for fault in &mut moved {
            if let Start::At(at) = &mut fault.start {
                *at = visit + Span::nanos(1) + at.since(recorded_start);
            }
        }
        varied.plan.faults.extend(moved);
        Ok((varied, seed))
    }

    /// Returns a round of [`Variation::Sites`] for a suite. It takes each write that the failed
    /// test makes in the present build in turn.
    fn at_request(self, round: u64, runner: Runner<'_>) -> Result<(Scenario, Seed), Cancelled> {
        let seed = self.seed(round / ROUNDS_PER_LISTING);
        let mut varied = self.unshrunk(Variation::Sites);
        let recorded = varied.plan.faults.remove(0);
        let listing = runner.outcome(Subject::own(&varied), seed, Purpose::Variation)?;
        let test = RequestSelector::of(&recorded.args).and_then(|selector| selector.after_test);
        let all = RequestReport::of(&listing.diagnosis).map_or(&[][..], |report| &report.sites);
        let sites: Vec<_> = all.iter().filter(|site| test.is_none() || site.after_test == test).collect();
        // Without a site, the run lacks its fault, and so confirms nothing.
        let fault = sites.get(round as usize % sites.len().max(1)).and_then(|site| varied.lost_response(site));
        varied.plan.faults.extend(fault.map(|fault| PlannedFault { kind: recorded.kind, ..fault }));
        Ok((varied, seed))
    }

    /// Makes the aimed faults wait for their events.
    fn aim(self, faults: &mut [PlannedFault], variation: Variation, round: u64) {
        let extra = if variation == Variation::Delayed { EXTRA_DELAY } else { Span::ZERO };
        let starts: Vec<Instant> = faults.iter().filter_map(period).map(|period| period.start).collect();
        // A fault follows the first of its aims, so the two variations use different ones.
        let mut aims: Vec<_> = self.provenance.aims.iter().collect();
        if variation == Variation::Delayed {
            aims.reverse();
        }
        for aim in aims {
            let Some(fault) = faults.get_mut(aim.fault) else { continue };
            let Start::At(at) = fault.start else { continue };
            let previous = starts.iter().copied().filter(|start| *start < at).max().unwrap_or(Instant::ZERO);
            let lead = match round % 4 {
                // These find an event that the previous fault causes, or one that occurs only once.
                0 => at.since(previous),
                2 => at.since(Instant::ZERO),
                _ => aim.delay,
            };
            let delay = scale(aim.delay.times(2) + extra, fraction(round, DELAY_STEP), MILLION);
            aim.apply(fault, lead, delay);
        }
    }
}

/// Lets the faults that select a request keep their times, and varies their numbers instead. A
/// change of the code may add or remove a request of the same kind.
fn vary_requests(faults: &mut [PlannedFault], recorded: &[PlannedFault], round: u64) {
    const OFFSETS: [i64; 6] = [0, 1, 0, -1, 0, 2];
    for (fault, original) in faults.iter_mut().zip(recorded).filter(|(fault, _)| selects_request(fault)) {
        (fault.start, fault.lasting) = (original.start.clone(), original.lasting);
        let nth = RequestSelector::of(&fault.args).map_or(1, |selector| selector.nth);
        let offset = OFFSETS[round as usize % OFFSETS.len()];
        fault.args.set("nth", Value::Count(nth.saturating_add_signed(offset).max(1)));
    }
}

/// Extends the fault that ends last, which adds no overlap of faults. Shrinking leaves an outage so
/// short that a program that starts later would miss every multiple of it.
fn extend_last_fault(varied: &mut Scenario, recorded: &[PlannedFault]) {
    let end = last_end(recorded);
    let ends_last = |fault: &PlannedFault| period(fault).is_some_and(|period| period.end == end);
    let index = recorded.iter().rposition(|fault| ends_last(fault) && !selects_request(fault));
    let Some(lasting) = index.and_then(|index| varied.plan.faults.get_mut(index)?.lasting.as_mut()) else { return };
    *lasting = (lasting.0 + REACH, lasting.1 + REACH);
    postpone_heal(varied, REACH);
}

/// Moves the heal, with the scripted operations after it.
fn postpone_heal(varied: &mut Scenario, postponement: Span) {
    if let Some(heal) = &mut varied.plan.heal {
        let lines = varied.script.iter_mut().flatten().filter(|line| line.at > heal.at);
        lines.for_each(|line| line.at += postponement);
        heal.at += postponement;
    }
    // A shrunk case ends at its violation, which a slower build reaches later.
    varied.plan.duration = varied.plan.duration + postponement + REACH;
}

/// Returns a term of a low-discrepancy sequence, in millionths.
fn fraction(round: u64, step: u64) -> u64 {
    (round + 1) * step % MILLION
}

fn scale(span: Span, numerator: u64, denominator: u64) -> Span {
    let scaled = u128::from(span.as_nanos()) * u128::from(numerator) / u128::from(denominator);
    Span::nanos(u64::try_from(scaled).unwrap_or(u64::MAX))
}

/// Returns when a fault starts and ends. One that lasts until the heal ends at its start.
fn period(fault: &PlannedFault) -> Option<Range<Instant>> {
    let Start::At(at) = fault.start else { return None };
    Some(at..at + fault.lasting.map_or(Span::ZERO, |(_, longest)| longest))
}

fn last_end(faults: &[PlannedFault]) -> Instant {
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

fn move_together(faults: &mut [PlannedFault], round: u64) {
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
fn move_separately(faults: &mut [PlannedFault], round: u64) {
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
        let duration = fault.lasting.map(|(_, longest)| scale(longest, percent, 100).max(Span::nanos(1)));
        fault.start = Start::At(start);
        fault.lasting = duration.map(|duration| (duration, duration));
        boundaries.push(Boundary { recorded: old.start, moved: start, duration });
        boundaries.extend(duration.map(|span| Boundary { recorded: old.end, moved: start + span, duration: None }));
    }
}
