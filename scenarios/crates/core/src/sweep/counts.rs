//! The results of a scenario's runs: the counts of parts of a sweep, and the terms by which they
//! are judged.
//!
//! All of it is plain data. The counts of some seeds and of the seeds after them add up to the
//! counts of both, so a scenario can be counted in parts, stored, and judged elsewhere.

use serde::{Deserialize, Serialize};
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Abort;
use shaketable_sim::check::CheckKind;
use shaketable_sim::facts::view;
use shaketable_sim::result::Coverage;
use shaketable_sim::result::availability::Outage;
use shaketable_sim::result::table::RunResult;
use shaketable_text::{Check, Nondeterminism, Notice, ServiceFigures, Side, Sought, Statistics};
use shaketable_verdicts::result::CaseReplay;

use crate::execution::evidence::Requirements;
use crate::execution::reproduce::Reproduction;
use crate::execution::run_once::Subject;
use crate::scenario::{Expected, Scenario, Strategy};
use crate::sweep::causes::{self, Causes};
use crate::sweep::excess::ExcessRun;
use crate::sweep::first_runs::FirstRuns;
use crate::sweep::hex;
use crate::sweep::samples::{self, Sample};

/// A scenario's seeds, and the terms by which its runs are judged.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Terms {
    /// The scenario's file, as given on the command line.
    pub name: String,
    /// The digest of the file's text.
    #[serde(with = "hex")]
    pub text: u64,
    /// The protocol, with its planted bug if there is one.
    pub(super) protocol: String,
    /// Whether a bug is planted.
    pub(crate) planted: bool,
    /// How each seed draws its faults.
    pub strategy: Strategy,
    /// Whether this is a saved case. It reproduces one run, which may be without completed
    /// operations.
    pub(super) kept: bool,
    /// The first seed.
    pub first: u64,
    /// Number of seeds to run, starting with the first.
    pub asked: u64,
    /// Number of seeds for which `reach` was written. Fewer have a [lower goal](Terms::goal).
    pub(crate) meant_for: u64,
    /// The least coverage: names of `Coverage` or milestones, with counts.
    pub(crate) reach: Vec<(String, u64)>,
    /// Whether a missed property of a program counts like a missed `reach`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) requires_properties: bool,
    /// The evidence that a pass needs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) requirements: Option<Requirements>,
    /// The expected violation.
    pub(super) sought: Option<ExpectedViolation>,
    /// The properties.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<Check>,
    /// The bounds whose seeds are counted, in their long form.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) bounds: Vec<String>,
    /// The signatures of the first of them, which have keys of their own.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) short_forms: Vec<String>,
    /// The selected columns. All shards must have the same.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    columns: Vec<String>,
    /// The number of seeds that share a start-up, if any do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) seeds_per_startup: Option<u64>,
}

/// An expected violation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(super) struct ExpectedViolation {
    /// The check, or check and property.
    signature: String,
    /// Number of seeds that may be needed.
    pub(super) within: u64,
}

/// The counts of some runs.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Counts {
    /// Number of seeds that ran.
    pub ran: u64,
    /// The first seed that caused the expected violation.
    pub(crate) caught: Option<u64>,
    /// The simulated time of the scenario's own runs.
    pub simulated: Span,
    /// The coverage of the scenario's own runs.
    pub coverage: Coverage,
    /// Operations completed in runs that passed. If the correct protocol runs too, only its
    /// operations.
    pub(crate) counted_ops: u64,
    /// The violations, in the order in which they first occurred.
    pub violations: Vec<ViolationGroup>,
    /// The runs that exhausted a budget.
    pub inconclusive: Option<Notice>,
    /// The runs with more faults than the protocol tolerates.
    pub(crate) exceeded: Option<Notice>,
    /// The first of those in which a stated fault has broken a property.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub excess: Option<ExcessRun>,
    /// The runs that differed when they were repeated.
    pub wavering: Option<Nondeterminism>,
    /// The statistics of Maelstrom nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) statistics: Option<Statistics>,
    #[serde(default, skip_serializing_if = "FirstRuns::is_empty")]
    pub first_runs: FirstRuns,
    /// The longest outage of the scenario's own runs, with its first seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) longest_outage: Option<(u64, Outage)>,
    /// The service that the clients of those runs received.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) service: Option<ServiceFigures>,
    /// The comparison of a saved case with its recording.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) case: Option<CaseReplay>,
    /// The sample of each bound of the terms.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) samples: Vec<Sample>,
}

/// All violations with one signature.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct ViolationGroup {
    /// The signature.
    pub(crate) signature: String,
    /// Whether the scenario's own protocol or the correct one violated it.
    pub(crate) side: Side,
    /// Number of seeds that caused it.
    pub(crate) seeds: u64,
    /// The run with the fewest events; of several, the first.
    pub cheapest: ViolatingRun,
    /// The seeds by cause, for programs.
    #[serde(default, skip_serializing_if = "Causes::is_empty")]
    pub causes: Causes,
}

/// A run with a violation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct ViolatingRun {
    /// The seed.
    pub(crate) seed: u64,
    /// The digest.
    #[serde(with = "hex")]
    pub(crate) digest: u64,
    /// The true time at which the violation was observed.
    pub(crate) at: Instant,
    /// Number of events in the run.
    pub(crate) events: u64,
    /// What happened, one sentence a line.
    pub(crate) story: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) subject: Option<view::Subject>,
    /// The faults that were active at that time, or if none was, the last ones before.
    pub(crate) faults: Vec<String>,
    /// How to reproduce the run.
    pub again: Reproduction,
}

/// A scenario with the results of all or some of its seeds.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Part {
    /// The terms by which it is judged.
    pub terms: Terms,
    /// The counts of its runs.
    pub counts: Counts,
}

impl Terms {
    /// Returns the terms of a scenario for `asked` seeds, starting with `first`.
    pub(crate) fn new(scenario: &Scenario, first: u64, asked: u64) -> Terms {
        let (sought, meant_for) = match &scenario.expect.verdict {
            Expected::Pass => (None, scenario.seeds.end - scenario.seeds.start),
            Expected::Violation { signature, within_seeds } => {
                (Some(ExpectedViolation { signature: signature.clone(), within: *within_seeds }), *within_seeds)
            }
        };
        let bounds = scenario.counted_bounds();
        Terms {
            name: scenario.path.display().to_string(),
            text: digest_of(&scenario.text),
            protocol: Subject { scenario, side: Side::Own }.protocol(),
            planted: scenario.bug.is_some(),
            strategy: scenario.strategy,
            kept: scenario.recorded.is_some(),
            first,
            asked,
            meant_for,
            // `reach` is written for the faults that the file itself plans.
            reach: match scenario.strategy {
                Strategy::File => {
                    scenario.expect.reach.iter().map(|&(name, wanted)| (name.to_owned(), wanted)).collect()
                }
                _ => Vec::new(),
            },
            requires_properties: scenario.protocol.hosted
                && scenario.expect.requires_evidence
                && scenario.strategy == Strategy::File,
            requirements: Requirements::of(scenario),
            sought,
            checks: scenario.checks(),
            bounds: bounds.iter().map(ToString::to_string).collect(),
            short_forms: bounds.iter().filter(|it| it.is_short_form()).map(|it| it.signature().to_owned()).collect(),
            columns: scenario.plan.columns.clone(),
            seeds_per_startup: Some(scenario.runtime.seeds_per_startup(&scenario.config)).filter(|seeds| *seeds > 1),
        }
    }

    /// Returns a goal of `reach` for the seeds that run. A sample varies more, so a fraction of the
    /// file's seeds needs the square of that fraction. Less than half, or one seed, needs nothing.
    pub(crate) fn goal(&self, wanted: u64) -> u64 {
        let part = |whole: u64| (u128::from(whole) * u128::from(self.asked)).div_ceil(self.meant_for.into()) as u64;
        match self.asked {
            asked if asked >= self.meant_for => wanted,
            asked if asked > 1 && asked >= self.meant_for.div_ceil(2) => part(part(wanted)),
            _ => 0,
        }
    }

    /// Returns whether a violation is expected.
    pub(crate) fn expects_violation(&self) -> bool {
        self.sought.is_some()
    }

    /// Returns whether a violation with this signature, by this side, is the expected one.
    pub(crate) fn seeks(&self, side: Side, signature: &str) -> bool {
        side == Side::Own && self.sought(None).is_some_and(|sought| sought.matches(signature))
    }

    pub(super) fn sought(&self, caught: Option<u64>) -> Option<Sought> {
        let ExpectedViolation { signature, within } = self.sought.as_ref()?;
        Some(Sought { signature: signature.clone(), within: *within, caught })
    }
}

/// Upper bound of a plausible count. At a million a second, counting this far takes nine years.
const MOST: u64 = 1 << 48;

impl Counts {
    /// Returns whether all counts are plausible, so that the sum of tens of thousands of shards
    /// cannot overflow.
    pub fn are_plausible(&self) -> bool {
        let notices = self.inconclusive.iter().chain(&self.exceeded).map(|notice| notice.seeds);
        let seeds = self.violations.iter().map(|met| met.seeds).chain(notices);
        let wavering = self.wavering.iter().map(|wavering| wavering.seeds);
        let counted =
            [self.ran, self.counted_ops, self.coverage.largest_count()].into_iter().chain(seeds).chain(wavering);
        let samples = self.samples.iter().flat_map(|sample| [sample.seeds, sample.misses, sample.undecided]);
        counted.chain(samples).all(|count| count < MOST)
    }

    /// Returns whether a program could not be simulated or caused a message storm, or a run has run
    /// away. No seed runs after that: it would waste as much time.
    pub(crate) fn is_aborted(&self) -> bool {
        let ran_away = |met: &ViolationGroup| met.signature.split('/').next() == Some(CheckKind::Runaway.name());
        self.inconclusive.as_ref().is_some_and(is_final)
            || (self.caught.is_none() && self.violations.iter().any(ran_away))
    }

    /// Counts runs without a verdict. A final reason replaces the earlier ones.
    pub(crate) fn add_inconclusive(&mut self, later: Notice) {
        self.inconclusive.take_if(|_| is_final(&later));
        later.add_to(&mut self.inconclusive);
    }

    /// Adds the counts of the seeds that follow these.
    pub fn append(&mut self, later: Counts) {
        if self.is_aborted() {
            return;
        }
        self.ran += later.ran;
        self.case = self.case.or(later.case);
        self.caught = self.caught.or(later.caught);
        self.excess = self.excess.take().or(later.excess);
        self.simulated = self.simulated + later.simulated;
        self.coverage.add(&later.coverage);
        self.counted_ops += later.counted_ops;
        self.first_runs.append(later.first_runs);
        for met in later.violations {
            match self.violation_group(met.side, &met.signature) {
                None => self.violations.push(met),
                Some(known) => {
                    known.seeds += met.seeds;
                    met.causes.into_iter().for_each(|(cause, count)| causes::add(&mut known.causes, cause, count));
                    if met.cheapest.events < known.cheapest.events {
                        known.cheapest = met.cheapest;
                    }
                }
            }
        }
        later.inconclusive.into_iter().for_each(|notice| self.add_inconclusive(notice));
        add_later(&mut self.statistics, later.statistics, |known, more| known.add(&more));
        add_later(&mut self.service, later.service, |known, more| known.add(&more));
        add_later(&mut self.exceeded, later.exceeded, |known, more| known.seeds += more.seeds);
        add_later(&mut self.wavering, later.wavering, |known, more| known.seeds += more.seeds);
        self.note_outage(later.longest_outage);
        samples::add(&mut self.samples, &later.samples);
    }

    pub(crate) fn note_outage(&mut self, later: Option<(u64, Outage)>) {
        self.longest_outage = later.into_iter().chain(self.longest_outage).max_by_key(|(_, outage)| outage.duration);
    }

    /// Returns whether a scenario without a planted bug has violated a property besides the one
    /// that it expects.
    pub(super) fn has_other_violation(&self, terms: &Terms) -> bool {
        let violated =
            self.coverage.evidence.results.with(RunResult::Violated).map(|(property, _)| property.to_string());
        let mut signatures = self.violations.iter().map(|met| met.signature.clone()).chain(violated);
        self.forbids_others(terms) && signatures.any(|signature| !terms.seeks(Side::Own, &signature))
    }

    /// Returns whether the scenario expects a violation, and any other one fails it.
    pub(crate) fn forbids_others(&self, terms: &Terms) -> bool {
        terms.expects_violation() && !terms.planted && self.case.is_none()
    }

    /// Returns the violations with this signature so far.
    pub(crate) fn violation_group(&mut self, side: Side, signature: &str) -> Option<&mut ViolationGroup> {
        self.violations.iter_mut().find(|met| met.side == side && met.signature == signature)
    }
}

fn is_final(notice: &Notice) -> bool {
    notice.abort.is_some_and(Abort::is_final)
}

/// Keeps the earlier value and adds the later one to it.
fn add_later<T>(known: &mut Option<T>, later: Option<T>, add: impl FnOnce(&mut T, T)) {
    match (known.as_mut(), later) {
        (Some(known), Some(later)) => add(known, later),
        (None, later) => *known = later,
        (Some(_), None) => {}
    }
}
