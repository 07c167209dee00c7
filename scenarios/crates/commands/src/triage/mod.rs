//! Gathers the data of a triage report, and writes the pages that it links to.

mod baseline;
mod examples;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use shaketable_core::output::terminal::tell;
use shaketable_core::runtime::identity::SystemIdentity;
use shaketable_core::runtime::keys::PROGRAM;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::files::{LoadError, read};
use shaketable_core::scenario::tables::Tables;
use shaketable_core::stored::causes::covers;
use shaketable_core::sweep::causes::CauseCount;
use shaketable_core::sweep::counts::Part;
use shaketable_core::sweep::first_runs::FirstRuns;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::result::Coverage;
use shaketable_text::triage::{ExampleRun, Failure, FailureId, KnownFailure, Triage, TriagedScenario};
use shaketable_text::{Check, CheckResult, Found, Hunted, Side, Summary, Tested, Verdicts};

use crate::output::report_file::{Report, Written};
use crate::search::hunt::{Branches, Evidence, State, Waivers};
use examples::{Examples, Runs};

pub use baseline::Baseline;

/// All programs share one protocol name, so their scenario identifies them.
fn system(protocol: &str, scenario: &str) -> String {
    if protocol == PROGRAM { scenario } else { protocol }.to_owned()
}

pub(crate) struct Collector {
    triage: Triage,
    examples: Examples,
    tables: Tables,
    is_quiet: bool,
    /// The tested system of each scenario of a sweep.
    systems: Vec<SystemIdentity>,
    /// The scenarios of a sweep, if it ran here. Reading one again would repeat its discovery.
    scenarios: Vec<Scenario>,
}

/// The results of one scenario, from a sweep or a hunt.
struct Results<'a> {
    protocol: &'a str,
    count: u64,
    checks: Vec<Check>,
    verdicts: Verdicts<'a>,
    coverage: &'a Coverage,
    first: &'a FirstRuns,
}

impl Collector {
    /// Reads the baseline, so call this before the runs. Examples are written below `out`.
    ///
    /// # Errors
    /// If the baseline is invalid.
    pub(crate) fn new(
        (report, baseline): (&Report, &Baseline),
        out: &Path,
        tables: Tables,
        is_quiet: bool,
    ) -> Result<Collector, LoadError> {
        let has_links = report.report.as_ref().is_some_and(|file| file.shape == Written::Page);
        let triage = Triage { baseline: baseline.read(report, &tables)?, ..Triage::default() };
        Ok(Collector {
            triage,
            examples: Examples::new(out, has_links, tables),
            tables,
            is_quiet,
            systems: Vec::new(),
            scenarios: Vec::new(),
        })
    }

    /// Applies the whole baseline to the scenario that `test` has written, whose path depends on
    /// the options and on earlier commands. Returns the failures that it waives.
    pub(crate) fn waive_for(&mut self, scenario: &Scenario) -> Waivers {
        let baseline = self.triage.baseline.as_deref_mut().unwrap_or_default();
        baseline.iter_mut().for_each(|known| known.key.system = scenario.origin());
        Waivers::new(baseline)
    }

    pub(crate) fn with_systems(self, systems: Vec<SystemIdentity>) -> Collector {
        Collector { systems, ..self }
    }

    /// Takes the scenarios that a sweep has just run.
    pub(crate) fn with_scenarios(self, scenarios: &[Scenario]) -> Collector {
        let systems = scenarios.iter().map(|scenario| scenario.runtime.identity()).collect();
        Collector { systems, scenarios: scenarios.to_vec(), ..self }
    }

    /// Triages a sweep. `parts` are the counts behind its summary.
    pub(crate) fn sweep(mut self, summary: &Summary, parts: &[Part]) -> Triage {
        let is_alone = parts.len() == 1;
        let systems = std::mem::take(&mut self.systems).into_iter().chain(std::iter::repeat_with(Default::default));
        // Planted bugs that were caught have a section of their own.
        let listed = summary
            .scenarios
            .iter()
            .zip(parts)
            .zip(systems)
            .filter(|((one, _), _)| one.sought.is_none() || one.is_told(is_alone));
        for ((tested, Part { terms, counts }), system) in listed {
            // The machine that merges shards may not have the scenario.
            let path = Path::new(&terms.name);
            let loaded = self.scenarios.iter().find(|scenario| scenario.path == path).cloned();
            let scenario =
                loaded.map_or_else(|| read(path, &self.tables, false), Ok).and_then(|one| one.by(terms.strategy));
            let scenario = scenario.ok().filter(|scenario| digest_of(&scenario.text) == terms.text);
            let scenario = scenario.filter(|one| system.is_empty() || one.runtime.changes_since(&system).is_none());
            let runs = Runs {
                name: &terms.name,
                scenario: scenario.as_ref(),
                system: &system,
                strategy: terms.strategy,
                first_seed: terms.first,
                branches: &Branches::new(),
            };
            for (found, group) in tested.violations.iter().zip(&counts.violations) {
                let all = CauseCount { seeds: found.seeds, shortest: (found.example.events, found.example.seed) };
                let whole = group.causes.is_empty().then_some((String::new(), all));
                for (cause, count) in group.causes.clone().into_iter().chain(whole) {
                    self.add_cause(&runs, tested, found, cause, count);
                }
            }
            let results = Results {
                protocol: &tested.protocol,
                count: counts.ran,
                checks: terms.checks.clone(),
                verdicts: tested.into(),
                coverage: &counts.coverage,
                first: &counts.first_runs,
            };
            self.add_scenario(&runs, results);
        }
        self.finish()
    }

    fn add_cause(&mut self, runs: &Runs<'_>, tested: &Tested, found: &Found, cause: String, count: CauseCount) {
        let (events, seed) = count.shortest;
        let example = if seed == found.example.seed {
            ExampleRun { seed, reproduce: found.example.reproduce.clone(), page: found.example.page.clone() }
        } else {
            self.examples.of_seed(runs, seed)
        };
        let protocol = match found.side {
            Side::Own => &tested.protocol,
            Side::Reference => tested.protocol.split('/').next().unwrap_or_default(),
        };
        let key = FailureId { system: system(protocol, runs.name), signature: found.signature.clone(), cause };
        let is_expected = tested.sought.is_some() && found.side == Side::Own;
        self.triage.add(Failure { key, is_expected, runs: count.seeds, events, example });
    }

    /// Triages a hunt. `scenarios` and `branches` are in the order of its lanes.
    pub(crate) fn hunt(
        mut self,
        done: &Hunted,
        state: &State,
        scenarios: &[Scenario],
        branches: &[Branches],
    ) -> Triage {
        for (finding, find) in done.prey.iter().zip(&state.finds) {
            let origin = match &find.kept.evidence {
                Evidence::Seed(scenario) => Some(scenario.clone()),
                Evidence::Case(name) => {
                    read(&Path::new(&done.folder).join(name), &self.tables, false).ok().map(|case| case.origin())
                }
            };
            let system = system(&find.protocol, origin.as_ref().unwrap_or(&find.protocol));
            let (reproduce, page) = (finding.reproduce.clone(), finding.page.clone());
            self.triage.add(Failure {
                key: FailureId { system, signature: find.signature.clone(), cause: find.cause.clone() },
                is_expected: find.expected,
                runs: find.runs,
                events: finding.events,
                example: ExampleRun { seed: finding.seed, reproduce, page },
            });
        }
        for (((scenario, lane), hunted), branches) in
            scenarios.iter().zip(&state.lanes).zip(&done.grounds).zip(branches)
        {
            let (name, first, strategy) = (&hunted.name, &lane.first_runs, scenario.strategy);
            let runs = Runs {
                name,
                scenario: Some(scenario),
                system: &lane.system,
                strategy,
                first_seed: done.base,
                branches,
            };
            // A strategy can add a heal phase, or choose a mode with other guarantees.
            let checks = scenario.drawn(Seed(done.base.saturating_add(first.passed.unwrap_or(0)))).checks();
            let passed = lane.coverage.evidence.passed.max((first.passed.is_some() || lane.completed > 0).into());
            let mut results = lane.coverage.evidence.results.clone();
            shaketable_text::stored::results::imply_held(&mut results, &checks, &|_| passed);
            let verdicts = Verdicts {
                runs: lane.runs,
                violations: first.violated.keys().map(String::as_str).collect(),
                excused: lane.exceeded.is_some(),
                results: &results,
            };
            let (protocol, coverage) = (&hunted.protocol, &lane.coverage);
            self.add_scenario(&runs, Results { protocol, count: lane.runs, checks, verdicts, coverage, first });
        }
        self.finish()
    }

    fn add_scenario(&mut self, runs: &Runs<'_>, results: Results<'_>) {
        let Results { protocol, count, checks, verdicts, coverage, first } = results;
        let system = system(protocol, runs.name);
        let failures = self.triage.failures.iter().filter(|failure| failure.key.system == system);
        let signatures: Vec<&String> = failures.map(|failure| &failure.key.signature).collect();
        // A hunt also counts the cases of its earlier starts.
        let result = |check: &Check| match signatures.iter().any(|signature| check.covers(signature)) {
            true => CheckResult::Violated,
            false => check.result(&verdicts),
        };
        // Only Rust nodes can panic. JSON and JUnit output keep the check, for compatibility.
        let applies = |check: &&Check| protocol != PROGRAM || check.name != "panic";
        let checks = checks.iter().filter(applies).map(|check| (check.clone(), result(check))).collect();
        let has_example = self.triage.scenarios.iter().any(|other| other.system == system && other.passing.is_some());
        let passing = first.passed.and_then(|index| self.examples.of_run(runs, index, !has_example));
        let mut examples = |all: &BTreeMap<String, u64>, is_wanted: &dyn Fn(&String) -> bool| {
            let wanted = all.iter().filter(|(name, _)| is_wanted(name));
            wanted.filter_map(|(name, index)| Some((name.clone(), self.examples.of_run(runs, *index, true)?))).collect()
        };
        let scenario = TriagedScenario {
            name: runs.name.to_owned(),
            runs: count,
            checks,
            coverage: coverage.clone(),
            growth: first.growth(),
            passing,
            violating: examples(&first.violated, &|name| !signatures.contains(&name)),
            satisfying: examples(&first.reached, &|name| coverage.property(name).is_some_and(|one| one.violated == 0)),
            binaries: runs.binaries(),
            system,
        };
        self.triage.scenarios.push(scenario);
    }

    fn finish(mut self) -> Triage {
        // Reports compare causes as texts, so an older one is replaced by those that it stands for.
        let Triage { failures, baseline, .. } = &mut self.triage;
        let updated = |known: KnownFailure| {
            let covered = failures.iter().map(|failure| &failure.key.cause).filter(|it| covers(&known.key.cause, it));
            let mut causes = BTreeSet::from_iter(covered);
            causes.extend(causes.is_empty().then_some(&known.key.cause));
            Vec::from_iter(causes.into_iter().map(|cause| KnownFailure {
                key: FailureId { cause: cause.clone(), ..known.key.clone() },
                path: known.path.clone(),
                source: known.source,
            }))
        };
        *baseline = baseline.take().map(|all| all.into_iter().flat_map(updated).collect());
        if let Some(counts) = self.triage.counts().filter(|_| !self.is_quiet) {
            tell(&format!("failures in the report: {counts}\n"));
        }
        self.triage
    }
}
