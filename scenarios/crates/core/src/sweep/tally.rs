//! Adds up the runs of one scenario, seed by seed.

use std::ops::{ControlFlow, Range};
use std::sync::Arc;

use shaketable_sim::base::time::Span;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::{Abort, Indecision, Verdict, Violation};
use shaketable_sim::plan::bound::Bound;
use shaketable_sim::result::Coverage;
use shaketable_sim::result::availability::Outage;
use shaketable_sim::result::figures::Figures;
use shaketable_text::{Column, Nondeterminism, Notice, ServiceFigures, Side, Statistics};
use shaketable_verdicts::result::{CaseReplay, Judgement};

use super::case_store::Cases;
use super::causes::{self, CauseCount, Causes};
use super::confirmation::deferred_signature;
use super::counts::{Counts, Part, Terms, ViolatingRun, ViolationGroup};
use super::excess::ExcessRun;
use super::samples::{self, Sample};
use super::single_seed::{SingleSeed, count_skipped_faults};
use crate::execution::repetition::Attempt;
use crate::execution::reproduce::{Reproduction, from_seed};
use crate::execution::run_once::Subject;
use crate::execution::runner::{Runner, unlimited};
use crate::guard::journal;
use crate::scenario::Scenario;
use crate::trace::active_faults::faults_to_show;

/// The runs of one seed.
pub(crate) struct Trial {
    /// The run of the scenario's own protocol.
    pub(crate) own: Attempt,
    /// The run without the planted bug, if there is one.
    pub(crate) right: Option<Attempt>,
    /// The statistics of the first run, if its nodes have any.
    pub(crate) statistics: Option<Statistics>,
    /// Its figures, if the scenario has columns or bounds.
    pub(crate) figures: Option<Arc<Figures>>,
    /// Its longest outage, if it has clients.
    pub(crate) outage: Option<Outage>,
    /// The service that those clients received.
    pub(crate) service: Option<ServiceFigures>,
    /// The comparison with the recording, if this is the replay of a saved case.
    pub(crate) case: Option<CaseReplay>,
}

/// The counts of a scenario so far.
pub(crate) struct Tally<'a> {
    scenario: &'a Scenario,
    terms: Terms,
    counts: Counts,
    single_seed: Option<SingleSeed>,
    bounds: Vec<Bound>,
    columns: Vec<Column>,
}

impl<'a> Tally<'a> {
    /// Starts counting, before the first of these seeds.
    pub(crate) fn new(scenario: &'a Scenario, seeds: &Range<u64>) -> Tally<'a> {
        let asked = seeds.end.saturating_sub(seeds.start);
        let terms = Terms::new(scenario, seeds.start, asked);
        let (bounds, columns) =
            (scenario.counted_bounds(), scenario.plan.columns().iter().map(|name| Column::read(name)).collect());
        let counts = Counts { samples: vec![Sample::default(); bounds.len()], ..Counts::default() };
        Tally { scenario, terms, counts, single_seed: SingleSeed::of(scenario), bounds, columns }
    }

    /// Confirms a failure of programs, if it would become the example of its signature.
    pub(crate) fn confirm(&mut self, attempt: &mut Attempt, cases: &Cases) {
        let Some(signature) = deferred_signature(self.scenario, &attempt.run) else { return };
        let known = self.counts.violation_group(Side::Own, &signature);
        if known.is_none_or(|known| attempt.run.coverage.events < known.cheapest.events) {
            unlimited(cases.confirm(Runner::UNLIMITED, self.scenario, attempt));
        }
    }

    /// Counts the next seed. Returns `Break` once the expected violation has occurred, or the
    /// scenario is [aborted](Counts::is_aborted).
    pub(crate) fn take(&mut self, trial: &Trial, cases: &mut Cases) -> ControlFlow<()> {
        self.counts.ran += 1;
        self.counts.case = trial.case;
        if let Some(digests) = &mut cases.digests {
            digests.insert((self.scenario.path.clone(), trial.own.run.seed.0), trial.own.run.digest);
        }
        let sample = |bound| Sample::of(bound, trial.figures.as_deref(), &trial.own.run);
        let samples = Vec::from_iter(self.bounds.iter().map(sample));
        let is_as_stated = self.add_coverage(&trial.own, &samples);
        if trial.own.deterministic {
            self.counts.first_runs.add(trial.own.run.seed.0 - self.terms.first, &trial.own.run);
        }
        if is_as_stated {
            self.add_figures(trial);
            samples::add(&mut self.counts.samples, &samples);
        }
        self.counts.simulated = self.counts.simulated + Span::nanos(trial.own.run.end.as_nanos());
        self.attempt(Side::Own, &trial.own, trial.right.is_none(), cases);
        if self.counts.excess.is_none() && trial.own.deterministic {
            self.counts.excess = ExcessRun::save(self.scenario, self.scenario, &trial.own, cases);
        }
        // A seed is counted once, even if it exceeds an assumption on both sides.
        let is_excused = |attempt: &Attempt| matches!(attempt.run.verdict, Verdict::AssumptionExceeded(_));
        if let Some(right) =
            trial.right.as_ref().filter(|right| !(is_excused(right) && is_excused(&trial.own) && right.deterministic))
        {
            self.attempt(Side::Reference, right, true, cases);
        }
        if self.is_over() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    /// Adds the coverage of a run. Returns `false` if it lacks a stated fault.
    fn add_coverage(&mut self, attempt: &Attempt, samples: &[Sample]) -> bool {
        let mut coverage = attempt.run.coverage.clone();
        // Faults that a seed draws follow those of the file. Other strategies replace some of
        // those.
        let written = if self.scenario.keeps_stated_faults() { self.scenario.plan.faults.len() } else { 0 };
        coverage.never_struck.retain(|fault| fault.number <= written);
        let has_passed = attempt.deterministic && attempt.run.verdict == Verdict::Pass;
        if let Some(single_seed) = self.single_seed.as_mut().filter(|_| has_passed) {
            single_seed.judge(&mut coverage, operations(&attempt.run.coverage), samples);
        }
        let is_as_stated = count_skipped_faults(self.scenario, &attempt.run, &mut coverage);
        self.counts.coverage.add(&coverage);
        is_as_stated
    }

    fn add_figures(&mut self, trial: &Trial) {
        if let Some(statistics) = &trial.statistics {
            self.counts.statistics.get_or_insert_default().add(statistics);
        }
        if let Some(service) = &trial.service {
            self.counts.service.get_or_insert_default().add(service);
        }
        let figures = trial.figures.as_deref();
        if let Some(figures) = figures.filter(|_| !self.columns.is_empty()) {
            self.counts.service.get_or_insert_default().add_columns(&self.columns, figures);
        }
        self.counts.note_outage(trial.outage.map(|outage| (trial.own.run.seed.0, outage)));
    }

    /// Returns whether no further seed may run.
    pub(crate) fn is_over(&self) -> bool {
        self.counts.caught.is_some() || self.counts.is_aborted()
    }

    /// Keeps the counts for the case that this process does not survive a later run.
    pub(crate) fn keep(&self, key: &str) {
        journal::keep(key, &|| serde_json::to_string(&self.counts).expect("counts are plain data"));
    }

    /// Takes over the counts that an earlier process kept. Returns the number of their seeds.
    pub(crate) fn recall(&mut self, key: &str) -> u64 {
        if let Some(counts) = journal::recall(key).and_then(|text| serde_json::from_str(text).ok()) {
            self.counts = counts;
        }
        self.counts.ran
    }

    /// Counts the run of one side. `counts` says whether its operations are the evidence that
    /// something was tested.
    fn attempt(&mut self, side: Side, attempt: &Attempt, counts: bool, cases: &mut Cases) {
        let Attempt { run, deterministic, .. } = attempt;
        let (seed, subject) = (run.seed.0, Subject { scenario: self.scenario, side });
        if !deterministic {
            match &mut self.counts.wavering {
                Some(wavering) => wavering.seeds += 1,
                None => {
                    let (split, reproduce) =
                        (subject.split(run.seed), from_seed(&self.scenario.path, self.scenario.strategy, side, seed));
                    self.counts.wavering = Some(Nondeterminism { seeds: 1, first: seed, split, reproduce });
                }
            }
            return;
        }
        match &run.verdict {
            Verdict::Pass if counts => self.counts.counted_ops += operations(&run.coverage),
            Verdict::Pass => {}
            Verdict::Violation(violation) => {
                self.violation(subject, attempt, violation, cases);
                // The expected violation must not stand for another one that fails the scenario.
                let is_sought = |violation: &Violation| self.terms.seeks(side, &violation.signature());
                if is_sought(violation)
                    && self.counts.forbids_others(&self.terms)
                    && let Some(other) = run.table.violations().find(|other| !is_sought(other))
                {
                    self.violation(subject, attempt, other, cases);
                }
            }
            // An undecided run of the protocol with the bug does not matter if another seed catches
            // the bug.
            Verdict::Inconclusive(Indecision { why, abort, .. }) => {
                // Only the first seed is shown, and a final reason is why the scenario ends.
                let why = match abort {
                    Some(Abort::CannotSimulate) => why.clone(),
                    Some(abort) if abort.is_final() && side == Side::Reference => {
                        format!("{why} (reference implementation)")
                    }
                    _ => with_side(side, why),
                };
                let command = || from_seed(&self.scenario.path, self.scenario.strategy, side, seed);
                let reproduce = abort.is_some_and(Abort::exceeds_limits).then(command);
                self.counts.add_inconclusive(Notice { abort: *abort, reproduce, ..Notice::new(1, seed, why) });
            }
            Verdict::AssumptionExceeded(why) => {
                Notice::new(1, seed, with_side(side, why)).add_to(&mut self.counts.exceeded)
            }
        }
    }

    fn violation(&mut self, subject: Subject<'_>, attempt: &Attempt, violation: &Violation, cases: &mut Cases) {
        let run = &attempt.run;
        let (seed, side, signature) = (run.seed.0, subject.side, violation.signature());
        let is_sought = match self.counts.case {
            Some(case) => side == Side::Own && case.comparison() == Judgement::StillFails,
            None => self.terms.seeks(side, &signature),
        };
        if is_sought {
            self.counts.caught.get_or_insert(seed);
        }
        let is_verdict = matches!(&run.verdict, Verdict::Violation(decisive) if decisive == violation);
        let events = run.coverage.events;
        let cause = self.scenario.protocol.hosted.then(|| attempt.cause().map(ToString::to_string).unwrap_or_default());
        let own: Causes =
            cause.map(|cause| (cause, CauseCount { seeds: 1, shortest: (events, seed) })).into_iter().collect();
        if let Some(known) = self.counts.violation_group(side, &signature) {
            known.seeds += 1;
            own.iter().for_each(|(cause, count)| causes::add(&mut known.causes, cause.clone(), *count));
            if known.cheapest.events <= events {
                return;
            }
        }
        let cheapest = ViolatingRun {
            seed,
            digest: run.digest,
            at: violation.at,
            events,
            story: violation.story.clone(),
            subject: violation.subject.clone(),
            faults: faults_to_show(self.scenario, violation, run),
            // The expected violation needs no file: the scenario and seed reproduce it as long as
            // the scenario works as intended. A case has no sequence, and only one verdict.
            again: match is_sought || violation.check == CheckKind::Sequence || !is_verdict {
                true => Reproduction::Command(from_seed(&self.scenario.path, self.scenario.strategy, side, seed)),
                false => cases.keep(subject, run, &signature),
            },
        };
        match self.counts.violation_group(side, &signature) {
            Some(known) => known.cheapest = cheapest,
            None => self.counts.violations.push(ViolationGroup { signature, side, seeds: 1, cheapest, causes: own }),
        }
    }

    /// Returns whether there is a failure that no further seed can undo.
    pub(crate) fn is_failing(&self) -> bool {
        let unexpected = |met: &ViolationGroup| !self.terms.expects_violation() || met.side == Side::Reference;
        self.counts.wavering.is_some()
            || self.counts.violations.iter().any(unexpected)
            || self.counts.has_other_violation(&self.terms)
    }

    /// Returns the results.
    pub(crate) fn finish(self) -> Part {
        Part { terms: self.terms, counts: self.counts }
    }
}

/// Returns the operations that a passing run has completed. Without a workload, or with a sequence,
/// the run itself is the evidence.
fn operations(coverage: &Coverage) -> u64 {
    let sequences = crate::execution::evidence::completed_sequences(coverage);
    if coverage.runs_without_workload.is_some() { 1 } else { coverage.completed_ops.max(sequences) }
}

fn with_side(side: Side, why: &str) -> String {
    match side {
        Side::Own => why.to_owned(),
        Side::Reference => format!("reference implementation: {why}"),
    }
}
