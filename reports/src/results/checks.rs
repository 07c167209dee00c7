//! The result of each property of a scenario: held, violated, or not checked.
//!
//! All output formats take it from [`Check::result`], so they agree.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shaketable_sim::base::sorted::Map;
pub(crate) use shaketable_sim::plan::disabled::covers;
use shaketable_sim::result::Coverage;
pub use shaketable_sim::result::Stage;
use shaketable_sim::result::availability::Outage;
use shaketable_sim::result::evidence::EvidenceCounts;

use super::evidence::Evidence;
use super::service::Configuration;
use super::statistics::Statistics;
use super::summary::{Notice, Side, Tested};
use crate::text::counted;

/// A property that applies to a scenario.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Check {
    /// A check (`liveness`), or check and property (`invariant/election-safety`).
    pub name: String,
    /// When it runs.
    pub stage: Stage,
    /// Why the scenario does not run it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub skipped: Option<String>,
}

/// The result of a property.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CheckResult {
    /// Its check ran to its end in at least one run, and no run violated it.
    Held,
    /// A run violated it.
    Violated,
    /// Only runs that exceeded an assumption have broken it. This describes them, and counts them.
    Excused(String, u64),
    /// No run checked it, for this reason.
    NotChecked(String),
}

/// The verdicts of one or more runs.
pub struct Verdicts<'a> {
    /// The number of runs.
    pub runs: u64,
    /// The number of those that passed.
    pub passed: u64,
    /// The signatures of the violations.
    pub violations: Vec<&'a str>,
    /// Whether a run was excused.
    pub excused: bool,
    /// The results of the properties that the verdicts do not name.
    pub counts: &'a EvidenceCounts,
    /// Whether any operation completed.
    pub served: bool,
}

impl<'a> Verdicts<'a> {
    /// Returns the verdicts of runs with this coverage, if all have passed.
    pub fn passing(runs: u64, coverage: &'a Coverage) -> Verdicts<'a> {
        let (counts, served) = (&coverage.evidence, coverage.completed_ops > 0);
        Verdicts { runs, passed: runs, violations: Vec::new(), excused: false, counts, served }
    }

    /// Returns the result of each of these properties, as the field `checks` of JSON has them.
    pub fn json(&self, checks: &[Check]) -> Value {
        let one = |check: &Check| match check.result(self) {
            CheckResult::Held => match self.runs.saturating_sub(check.completed(self)) {
                0 => json!({ "name": check.name, "result": "held", "why": null }),
                open => json!({ "name": check.name, "result": "held", "why": null, "open-seeds": open }),
            },
            CheckResult::Violated => json!({ "name": check.name, "result": "violated", "why": null }),
            CheckResult::Excused(why, seeds) => {
                json!({ "name": check.name, "result": "not-checked", "why": why, "broken-seeds": seeds })
            }
            CheckResult::NotChecked(why) => json!({ "name": check.name, "result": "not-checked", "why": why }),
        };
        checks.iter().map(one).collect()
    }
}

impl<'a> From<&'a Tested> for Verdicts<'a> {
    fn from(tested: &'a Tested) -> Self {
        let own = || tested.violations.iter().filter(|found| found.side == Side::Own);
        let seeds = |notice: &Option<Notice>| notice.as_ref().map_or(0, |notice| notice.seeds);
        let others = tested.violating_seeds()
            + seeds(&tested.inconclusive)
            + seeds(&tested.exceeded)
            + tested.wavering.as_ref().map_or(0, |wavering| wavering.seeds);
        Verdicts {
            passed: tested.seeds.ran.saturating_sub(others),
            violations: own().map(|found| found.signature.as_str()).collect(),
            excused: tested.exceeded.is_some(),
            ..Verdicts::passing(tested.seeds.ran, &tested.coverage)
        }
    }
}

impl Check {
    /// Returns whether a violation with this signature is one of this property.
    pub fn covers(&self, signature: &str) -> bool {
        covers(&self.name, signature)
    }

    /// Returns the number of runs in which its check has run to its end.
    fn completed(&self, runs: &Verdicts<'_>) -> u64 {
        let open = runs.counts.open.iter().filter(|((name, _), _)| self.covers(name)).map(|(_, seeds)| seeds).sum();
        (runs.passed + runs.counts.completed.get(&self.stage)).saturating_sub(open)
    }

    /// Returns the result of the property in these runs.
    pub fn result(&self, runs: &Verdicts<'_>) -> CheckResult {
        let counts = runs.counts;
        let own = |by_name: Vec<(&str, u64)>| -> u64 {
            by_name.into_iter().filter(|(name, _)| self.covers(name)).map(|(_, seeds)| seeds).sum()
        };
        if runs.violations.iter().any(|signature| self.covers(signature)) || own(counts.also_broken.by_name()) > 0 {
            return CheckResult::Violated;
        }
        if let seeds @ 1.. = own(counts.broken.by_name()) {
            let why = format!("broken in {} that exceeded an assumption", counted(seeds, "seed"));
            return CheckResult::Excused(why, seeds);
        }
        if let (seeds @ 1.., None) = (own(counts.undecided.by_name()), &self.skipped) {
            return CheckResult::NotChecked(format!("the quorum was lost in {}", counted(seeds, "seed")));
        }
        let is_completed = self.completed(runs) > 0;
        let open = counts.open.iter().find(|((name, _), _)| self.covers(name)).map(|((_, why), _)| why);
        CheckResult::NotChecked(match (&self.skipped, open, runs.violations.first()) {
            (Some(why), ..) => why.clone(),
            _ if is_completed && self.stage == Stage::History && !runs.served => "no operation completed".to_owned(),
            _ if is_completed && self.name == "liveness" && counts.is_all_runs(counts.recovery_unobserved) => {
                "no client observed a recovery after the heal".to_owned()
            }
            _ if is_completed => return CheckResult::Held,
            (_, Some(why), _) => why.clone(),
            (_, _, Some(signature)) => format!("the run ended with a violation of {signature}"),
            _ if runs.excused => "a fault exceeded the fault model, so there is no verdict".to_owned(),
            _ => "no run reached a verdict".to_owned(),
        })
    }

    /// Returns the name without `invariant/`.
    pub fn short_name(&self) -> &str {
        self.name.strip_prefix("invariant/").unwrap_or(&self.name)
    }
}

/// Groups the properties that were not checked by reason: `liveness, convergence: no [heal]`.
pub fn not_checked(checks: &[Check], runs: &Verdicts<'_>) -> Vec<String> {
    let mut groups: Vec<(String, String)> = Vec::new();
    for check in checks {
        let CheckResult::NotChecked(why) = check.result(runs) else { continue };
        match groups.iter_mut().find(|(_, known)| *known == why) {
            Some((names, _)) => *names += &format!(", {}", check.short_name()),
            None => groups.push((check.short_name().to_owned(), why)),
        }
    }
    groups.into_iter().map(|(names, why)| format!("{names}: {why}")).collect()
}

/// The properties and statistics of each scenario, by its name. Its methods write reports that
/// include them.
#[derive(Clone, Default, Debug)]
pub struct Checklist {
    checks: Map<String, Vec<Check>>,
    /// Why a case has used its stored settings.
    pub(super) stored_settings: Map<String, &'static str>,
    statistics: Map<String, Statistics>,
    outages: Map<String, (u64, Outage)>,
    configurations: Map<String, Configuration>,
}

impl FromIterator<(String, Vec<Check>)> for Checklist {
    fn from_iter<I: IntoIterator<Item = (String, Vec<Check>)>>(scenarios: I) -> Self {
        let mut checklist = Checklist::default();
        scenarios.into_iter().for_each(|(name, checks)| drop(checklist.checks.insert(name, checks)));
        checklist
    }
}

impl Checklist {
    /// Adds the statistics of scenarios, by their names.
    #[must_use]
    pub fn with_statistics(mut self, scenarios: impl IntoIterator<Item = (String, Statistics)>) -> Checklist {
        scenarios.into_iter().for_each(|(name, statistics)| drop(self.statistics.insert(name, statistics)));
        self
    }

    /// Adds the longest outage of a scenario, with its seed.
    pub fn add_outage(&mut self, scenario: &str, longest: (u64, Outage)) {
        self.outages.insert(scenario.to_owned(), longest);
    }

    /// Adds the overrides and the figures of a scenario.
    pub fn add_configuration(&mut self, scenario: &str, configuration: Configuration) {
        self.configurations.insert(scenario.to_owned(), configuration);
    }

    /// Sets or removes the reason for which a scenario has not run a check.
    pub fn set_skipped(&mut self, scenario: &str, name: &str, why: Option<&str>) {
        let checks = self.checks.get_mut(&scenario.to_owned()).into_iter().flatten();
        checks.filter(|check| check.name == name).for_each(|check| check.skipped = why.map(str::to_owned));
    }

    pub(crate) fn configuration(&self, tested: &Tested) -> Option<&Configuration> {
        // The fresh seeds of `ci` have the same name as the scenario's own.
        self.configurations.get(&tested.name).filter(|configuration| configuration.first_seed == tested.seeds.first)
    }

    pub(crate) fn outage(&self, tested: &Tested) -> Option<(u64, Outage)> {
        self.configuration(tested).and(self.outages.get(&tested.name)).copied()
    }

    pub(crate) fn statistics(&self, tested: &Tested) -> Option<&Statistics> {
        self.statistics.get(&tested.name)
    }

    pub(crate) fn of(&self, tested: &Tested) -> &[Check] {
        self.checks.get(&tested.name).map_or(&[], Vec::as_slice)
    }

    /// Returns the properties that a scenario has left unchecked, unless it has or expects a
    /// violation, or a gap in its evidence names them.
    pub(crate) fn gaps(&self, tested: &Tested) -> Vec<String> {
        if tested.sought.is_some() || !tested.violations.is_empty() || tested.seeds.ran == 0 {
            return Vec::new();
        }
        let (runs, gaps) = (tested.into(), Evidence(&tested.coverage).gaps());
        let is_named = |check: &&Check| match check.result(&runs) {
            CheckResult::NotChecked(why) => gaps.iter().any(|gap| gap.remedy == why),
            _ => false,
        };
        not_checked(&Vec::from_iter(self.of(tested).iter().filter(|check| !is_named(check)).cloned()), &runs)
    }

    /// Returns the field `checks` of a scenario.
    pub(crate) fn results_json(&self, tested: &Tested) -> Value {
        Verdicts::from(tested).json(self.of(tested))
    }
}
