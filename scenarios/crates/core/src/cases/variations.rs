//! Varies the seed of a case, and the times and durations of its faults.
//!
//! A failure rate that was measured with one build must hold for the next. The measured variations
//! therefore spread their faults evenly, with no preference for the recorded times or for the gaps
//! between them: a restart begins the timing of a program from scratch.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::atomic::AtomicBool;

use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::CheckKind;
use shaketable_sim::faults::hosted::applications::RequestSelector;
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::{Args, Value};
use shaketable_sim::result::remark::TO_REVIEW;
use shaketable_verdicts::fix::{self, Batch, Observation, Sampler, Variation};

use super::timing::{
    DELAY_STEP, MILLION, REACH, extend_fault, fraction, last_end, move_separately, move_together, period,
    postpone_heal, scale, speed_up_network, warp,
};
use super::unshrunk;
use crate::execution::audit::Audit;
use crate::execution::parallel::WorkItem;
use crate::execution::repetition::Attempt;
use crate::execution::run_once::Subject;
use crate::execution::runner::{Runner, unlimited};
use crate::runtime::cause::SuiteCause;
use crate::runtime::executions::Purpose;
use crate::runtime::provenance::{Aim, SEARCH_SEEDS, targets};
use crate::runtime::requests::{RequestReport, SUITE, selects_request};
use crate::runtime::{Cancelled, RunCost};
use crate::scenario::bounds::is_bound;
use crate::scenario::case_record::CaseRecord;
use crate::scenario::{Expected, Scenario};

/// The longest delay that [`Variation::Delayed`] adds.
const EXTRA_DELAY: Span = Span::millis(200);

/// The factor on the runs of a shrunk case of a protocol, each of which takes about a millisecond.
const CHEAP_EFFORT: u64 = 10;

/// The rounds of [`Variation::Sites`] that share a seed, and so the run that lists their sites.
const ROUNDS_PER_LISTING: u64 = 8;

/// One in this many rounds of [`Variation::Recorded`] extends a fault.
const ROUNDS_PER_EXTENSION: u64 = 3;

/// The variations of one case.
#[derive(Clone, Copy)]
pub struct Variations<'a> {
    pub(super) case: &'a Scenario,
    pub(super) recorded: &'a CaseRecord,
    /// The events that the faults of programs were aimed at.
    aims: &'a [Aim],
    /// Whether the failed test of a suite confirms its fix alone.
    is_alone: bool,
}

impl<'a> Variations<'a> {
    /// Returns `None` for a case of programs that does not record them, and for an open case of
    /// runaway code, each of whose runs takes seconds.
    pub fn of(case: &'a Scenario, recorded: &'a CaseRecord) -> Option<Variations<'a>> {
        let aims = if case.protocol.hosted { &recorded.provenance.as_ref()?.aims[..] } else { &[] };
        // A test's passes count only if it has failed under the same conditions.
        let is_alone =
            case.is_request_trial() && recorded.failure_rates.iter().any(|rate| rate.variation == Variation::Alone);
        let is_runaway = recorded.signature.split('/').next() == Some(CheckKind::Runaway.name());
        (!is_runaway || matches!(case.expect.verdict, Expected::Pass)).then_some(Variations {
            case,
            recorded,
            aims,
            is_alone,
        })
    }

    /// Returns the variations in which the failed test of a suite runs alone, if it can.
    pub fn alone(self) -> Option<Variations<'a>> {
        self.config_of_test().map(|_| Variations { is_alone: true, ..self })
    }

    fn config_of_test(self) -> Option<Args> {
        let cause = self.suite_cause().filter(|cause| self.case.is_request_trial() && !cause.is_indirect)?;
        self.case.runtime.with_only_test(&self.case.config, &cause.test)
    }

    /// Describes the case for its measurement and its search.
    pub fn facts(self) -> fix::Case {
        let all = [Variation::Recorded, Variation::Rigid].into_iter().chain(Variation::MEASURED);
        let variations: Vec<Variation> = all.filter(|variation| self.applies(*variation)).collect();
        let present = self.present_requests();
        let alone = self.is_alone.then(|| unlimited(self.look_up(Variation::Alone, self.seed(0), Runner::UNLIMITED)));
        let sites =
            (present.writes.len() + present.races.len()).max(alone.map_or(0, |alone| alone.writes.len())) as u64;
        fix::Case {
            fragile: variations.iter().copied().filter(|variation| self.depends_on_site(*variation)).collect(),
            variations,
            search_seeds: self.recorded.provenance.as_ref().map_or(SEARCH_SEEDS, |provenance| provenance.search_seeds),
            sites,
            effort: self.effort(),
            is_accepted: matches!(self.case.expect.verdict, Expected::Pass),
            is_served: true,
            patterns: unlimited(self.required_patterns(Runner::UNLIMITED)).len() as u64,
            missing: present.missing,
            waived: self.recorded.waived.clone(),
        }
    }

    /// Returns the factor on its numbers of runs.
    pub fn effort(self) -> u64 {
        let is_cheap = self.case.runtime.cost() == RunCost::Milliseconds && self.recorded.shrunk_from.is_some();
        if is_cheap { CHEAP_EFFORT } else { 1 }
    }

    fn applies(self, variation: Variation) -> bool {
        match variation {
            _ if self.is_alone => variation.visits_sites(),
            _ if self.case.race().is_some() => variation == Variation::Sites,
            Variation::Recorded => true,
            // A fix often replaces the request, so only its successors can confirm that.
            _ if self.case.is_request_trial() => variation == Variation::Sites,
            Variation::Rigid => self.case.plan.faults.len() > 1 || !self.case.protocol.hosted,
            Variation::Aimed | Variation::Delayed => !self.aims.is_empty(),
            Variation::Scripted => unshrunk::with_workload(self.case, self.recorded).is_some(),
            Variation::Sites => self.fault_at_site().is_some(),
            Variation::Shifted => true,
            Variation::Alone | Variation::Patterns => false,
        }
    }

    /// Returns whether the recorded failure is a figure beyond its bound, such as an outage.
    pub(super) fn exceeds_bound(self) -> bool {
        is_bound(&self.recorded.signature)
    }

    /// Returns the cause, if the recorded failure is that of a suite's test.
    pub(super) fn suite_cause(self) -> Option<SuiteCause> {
        let is_of_suite = [SUITE, TO_REVIEW].contains(&self.recorded.signature.as_str());
        self.recorded.cause.as_ref().filter(|_| is_of_suite)?.in_suite().cloned()
    }

    /// Returns whether a variation waits for a crash site that a fix may remove.
    fn depends_on_site(self, variation: Variation) -> bool {
        let aims = self.aims;
        let is_only_aim = |aim: &Aim| aims.iter().filter(|other| other.fault == aim.fault).count() == 1;
        let mut at_sites = aims.iter().filter(|aim| aim.is_site());
        match variation {
            Variation::Aimed => at_sites.next().is_some(),
            Variation::Delayed => at_sites.any(is_only_aim),
            _ => false,
        }
    }

    /// Returns the index of the last fault that was aimed at a crash site.
    pub(super) fn fault_at_site(self) -> Option<usize> {
        let aimed = self.aims.iter().filter(|aim| aim.is_site()).map(|aim| aim.fault);
        aimed.filter(|index| self.case.plan.faults.get(*index).and_then(period).is_some()).max()
    }

    /// Executes the runs that a decision asks for, until it is made or the runner is stopped.
    /// Returns `false` if a snapshot has changed a run. The caller must then start again.
    #[must_use]
    pub fn sample(
        self,
        sampler: &mut dyn Sampler,
        runner: Runner<'_>,
        watch: &mut dyn FnMut(Scenario, Attempt, Observation),
    ) -> bool {
        let mut audit = Audit::new([self.case].into_iter()).without_first_check();
        while let Some(Batch { variation, rounds }) = sampler.next().filter(|_| !runner.is_over()) {
            let Ok(patterns) = (variation == Variation::Patterns).then(|| self.required_patterns(runner)).transpose()
            else {
                break;
            };
            let work = |item: WorkItem| {
                let round = rounds.start + item.place;
                let (scenario, seed) = match variation {
                    Variation::Patterns => {
                        // A faulty snapshot can change the list. The audit then discards this run.
                        let present = patterns.iter().flatten().nth(round as usize);
                        (present.map_or_else(|| self.as_hunted(), |(_, run)| run.clone()), self.seed(0))
                    }
                    Variation::Sites | Variation::Alone if self.case.is_request_trial() => {
                        self.at_request(variation, round, runner)?
                    }
                    Variation::Sites if self.case.race().is_some() => self.at_hold(round, runner)?,
                    Variation::Sites => self.at_site(round, runner)?,
                    // Longer faults would exceed the bound in a correct build too.
                    _ if self.exceeds_bound() => (self.unshrunk(variation), self.seed(round + 1)),
                    _ if !self.case.protocol.hosted => self.of_protocol(variation, round),
                    _ => (self.scenario(variation, round), self.seed(round)),
                };
                let outcome = runner.outcome(Subject::own(&scenario), seed, Purpose::Variation)?;
                let (report, attempt) = (RequestReport::of(&outcome.diagnosis).cloned(), Attempt::from(outcome));
                Ok((self.observe(variation, &scenario, &attempt, report.as_ref()), scenario, attempt))
            };
            let count = rounds.end - rounds.start;
            runner.in_order(&[count], &AtomicBool::new(false), work, |_, (observation, scenario, mut attempt)| {
                if audit.take(runner, 0, &scenario, &mut attempt).is_err() {
                    return ControlFlow::Break(());
                }
                sampler.record(observation);
                watch(scenario, attempt, observation);
                let continues = sampler.next().is_some_and(|next| next.variation == variation);
                if continues { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
            });
        }
        audit.finish(runner.until_interrupt())
    }

    /// Returns whether the case loses one response of a suite, or is a race.
    pub(super) fn is_at_request(self) -> bool {
        self.case.is_request_trial() || self.case.race().is_some()
    }

    /// Returns a round of [`Variation::Sites`] for a race. Each seed has all trials of the pair.
    fn at_hold(self, round: u64, runner: Runner<'_>) -> Result<(Scenario, Seed), Cancelled> {
        let count = self.look_up(Variation::Sites, self.seed(0), runner)?.races.len().max(1) as u64;
        let seed = self.seed(round / count);
        // Without a trial, the run confirms nothing.
        let trials = self.look_up(Variation::Sites, seed, runner)?.races;
        Ok((self.unshrunk(Variation::Sites).with_race(trials.get((round % count) as usize)), seed))
    }

    pub(super) fn seed(self, round: u64) -> Seed {
        // Seeds that differ only in their low bits share their start-up, and so its snapshot.
        if self.is_at_request() {
            return Seed(self.recorded.seed ^ round);
        }
        // Faults name their nodes, so the search needs start-ups that elect different leaders.
        let step = self.case.runtime.seeds_per_startup(&self.case.config);
        Seed(self.recorded.seed.wrapping_add(round.wrapping_mul(step)) % u64::MAX)
    }

    /// Returns the case without the cuts of shrinking that would fail a correct build.
    pub(super) fn unshrunk(self, variation: Variation) -> Scenario {
        let keeps_script = matches!(variation, Variation::Recorded | Variation::Rigid | Variation::Scripted);
        let generated = unshrunk::with_workload(self.case, self.recorded).filter(|_| !keeps_script);
        let restored = generated.or_else(|| unshrunk::with_bound(self.case, self.recorded));
        let mut varied = restored.unwrap_or_else(|| self.case.clone());
        if let Some(config) = self.config_of_test().filter(|_| variation == Variation::Alone) {
            varied.config = config;
        }
        if !self.exceeds_bound() {
            varied.remove_bounds();
        }
        // The loader ends each fault's window at the recorded heal, which a variation may postpone.
        let timed = varied.plan.faults.iter_mut().filter(|fault| matches!(fault.start, Start::At(_)));
        timed.for_each(|fault| fault.until = Instant::MAX);
        varied
    }

    fn scenario(self, variation: Variation, round: u64) -> Scenario {
        let recorded = &self.case.plan.faults;
        let mut varied = self.unshrunk(variation);
        let plan = &mut varied.plan;
        self.follow_test(&mut plan.faults);
        if variation == Variation::Recorded {
            self.recorded.provenance.iter().for_each(|provenance| provenance.aim(&mut plan.faults, recorded, round));
            if round % ROUNDS_PER_EXTENSION == ROUNDS_PER_EXTENSION - 1 {
                extend_fault(&mut varied, recorded, round / ROUNDS_PER_EXTENSION);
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

    /// Returns a round for a Rust protocol. Its script moves with its faults.
    fn of_protocol(self, variation: Variation, round: u64) -> (Scenario, Seed) {
        let mut varied = self.unshrunk(variation);
        if variation == Variation::Recorded {
            return (varied, self.seed(round + 1));
        }
        warp(&mut varied, round);
        speed_up_network(&mut varied, round);
        // The recorded seed keeps the delays of the messages, and often the order of the leaders.
        (varied, self.seed(if variation == Variation::Rigid { 0 } else { round + 1 }))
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

        let previous = listing.applied.last().map_or(Instant::ZERO, |fault| fault.at);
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

    /// Returns a round of [`Variation::Sites`] for a suite. It takes each of its writes in turn.
    fn at_request(self, variation: Variation, round: u64, runner: Runner<'_>) -> Result<(Scenario, Seed), Cancelled> {
        let seed = self.seed(round / ROUNDS_PER_LISTING);
        let mut varied = self.unshrunk(variation);
        let recorded = varied.plan.faults.remove(0);
        let sites = self.look_up(variation, seed, runner)?.writes;
        // Without a site, the run lacks its fault, and so confirms nothing.
        let fault = sites
            .get(round as usize % sites.len().max(1))
            .and_then(|site| varied.generator?.lost_response(&varied, site));
        varied.plan.faults.extend(fault.map(|fault| PlannedFault { kind: recorded.kind, ..fault }));
        Ok((varied, seed))
    }

    /// Makes the aimed faults wait for their events.
    fn aim(self, faults: &mut [PlannedFault], variation: Variation, round: u64) {
        let extra = if variation == Variation::Delayed { EXTRA_DELAY } else { Span::ZERO };
        let starts: Vec<Instant> = faults.iter().filter_map(period).map(|period| period.start).collect();
        // A fault follows the first of its aims, so the two variations use different ones.
        let mut aims: Vec<_> = self.aims.iter().collect();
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
