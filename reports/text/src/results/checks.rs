//! The result of each property of a scenario: held, violated, or not checked.
//!
//! It is the sum of the tables of the runs. All output formats take it from [`Check::result`], so
//! they agree.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::check::{CheckKind, PropertyId};
pub(crate) use shaketable_sim::plan::disabled::covers;
use shaketable_sim::result::Coverage;
use shaketable_sim::result::availability::Outage;
use shaketable_sim::result::reason::{Reason, ReasonKind};
use shaketable_sim::result::table::{ResultCounts, RunResult};

use super::service::Configuration;
pub use super::stage::Stage;
use super::statistics::Statistics;
use super::summary::is_bound;
use super::summary::{Outcome, Side, Tested};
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
    /// Its check has compared something in at least one run, and no run violated it.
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
    /// The signatures of the violations.
    pub violations: Vec<&'a str>,
    /// Whether a run was excused.
    pub excused: bool,
    /// The results of the properties.
    pub results: &'a ResultCounts,
}

impl<'a> Verdicts<'a> {
    /// Returns the verdicts of runs with this coverage, if all have passed.
    pub fn passing(runs: u64, coverage: &'a Coverage) -> Verdicts<'a> {
        Verdicts { runs, violations: Vec::new(), excused: false, results: &coverage.evidence.results }
    }

    /// Returns the result of each of these properties, as the field `checks` of JSON has them.
    pub fn json(&self, checks: &[Check]) -> Value {
        let one = |check: &Check| match check.result(self) {
            CheckResult::Held => match self.runs.saturating_sub(check.held(self)) {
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
        Verdicts {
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

    /// Returns the results of this property, or of all that belong to this check.
    fn results<'a>(&self, runs: &Verdicts<'a>) -> impl Iterator<Item = (&'a PropertyId, &'a RunResult, u64)> {
        runs.results.iter().filter(|(property, ..)| self.covers(&property.to_string()))
    }

    /// Returns the property whose rows say whether it has held. Liveness as a whole stands for the
    /// service, or else for the nodes.
    fn main_property(&self, runs: &Verdicts<'_>) -> Option<PropertyId> {
        let property = PropertyId::parse(&self.name)?;
        if property != PropertyId::whole(CheckKind::Liveness) {
            return Some(property);
        }
        let has_service = runs.results.iter().any(|(known, ..)| *known == PropertyId::SERVICE);
        Some(if has_service { PropertyId::SERVICE } else { PropertyId::CATCH_UP })
    }

    /// Returns the number of runs in which it has held.
    fn held(&self, runs: &Verdicts<'_>) -> u64 {
        self.main_property(runs).map_or(0, |property| runs.results.runs(&property, RunResult::Held))
    }

    /// Returns the most specific reason for which a run has left it open.
    fn reason<'a>(&self, runs: &Verdicts<'a>) -> Option<&'a Reason> {
        let main = self.main_property(runs)?;
        let reasons = runs.results.reasons().filter(|(property, ..)| **property == main);
        reasons.map(|(_, reason, _)| reason).max_by_key(|reason| reason.kind)
    }

    /// Returns the result of the property in these runs.
    pub fn result(&self, runs: &Verdicts<'_>) -> CheckResult {
        let count = |is_counted: fn(&RunResult) -> bool| -> u64 {
            self.results(runs).filter(|(_, result, _)| is_counted(result)).map(|(.., seeds)| seeds).sum()
        };
        if runs.violations.iter().any(|signature| self.covers(signature)) || count(|it| *it == RunResult::Violated) > 0
        {
            return CheckResult::Violated;
        }
        if let seeds @ 1.. = count(|it| *it == RunResult::Excused) {
            let why = format!("broken in {} that exceeded an assumption", counted(seeds, "seed"));
            return CheckResult::Excused(why, seeds);
        }
        if let Some(why) = &self.skipped {
            return CheckResult::NotChecked(why.clone());
        }
        if let seeds @ 1.. = count(|it| matches!(it, RunResult::Open(reason) if reason.kind == ReasonKind::LostQuorum))
        {
            return CheckResult::NotChecked(format!("the quorum was lost in {}", counted(seeds, "seed")));
        }
        if self.held(runs) > 0 {
            return CheckResult::Held;
        }
        CheckResult::NotChecked(match (self.reason(runs), runs.violations.first()) {
            (Some(reason), _) => reason.text(),
            (None, Some(signature)) => format!("the run ended with a violation of {signature}"),
            (None, None) if runs.excused => "a fault exceeded the fault model, so there is no verdict".to_owned(),
            (None, None) if runs.results.is_empty() => "no run reached a verdict".to_owned(),
            (None, None) => "no run gave its check anything to compare".to_owned(),
        })
    }

    /// Returns the kind of the reason for which the runs have left it open, unless it is skipped.
    fn reason_kind(&self, runs: &Verdicts<'_>) -> Option<ReasonKind> {
        if self.skipped.is_some() { None } else { self.reason(runs).map(|reason| reason.kind) }
    }

    /// Returns the name without `invariant/`.
    pub fn short_name(&self) -> &str {
        self.name.strip_prefix("invariant/").unwrap_or(&self.name)
    }
}

/// Groups the properties that were not checked by reason: `liveness, convergence: no [heal]`. Omits
/// those that say nothing about the protocol or the workload.
pub fn not_checked(checks: &[Check], runs: &Verdicts<'_>) -> Vec<String> {
    let mut groups: Vec<(String, String)> = Vec::new();
    for check in checks.iter().filter(|check| check.reason_kind(runs) != Some(ReasonKind::NotApplicable)) {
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

    pub fn configuration(&self, tested: &Tested) -> Option<&Configuration> {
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

    /// Returns the properties that a scenario has left unchecked, unless a gap in its evidence
    /// names them. A violation ends its run, so only the bounds are news beside an expected one.
    pub fn gaps(&self, tested: &Tested) -> Vec<String> {
        let is_caught = tested.outcome == Outcome::Caught;
        if (!is_caught && (tested.sought.is_some() || !tested.violations.is_empty())) || tested.seeds.ran == 0 {
            return Vec::new();
        }
        let runs = tested.into();
        let is_named = |check: &Check| check.reason_kind(&runs).is_some_and(|kind| kind.name().is_some());
        let is_news = |check: &&Check| !is_named(check) && (!is_caught || is_bound(&check.name));
        not_checked(&Vec::from_iter(self.of(tested).iter().filter(is_news).cloned()), &runs)
    }

    /// Returns the field `checks` of a scenario.
    pub(crate) fn results_json(&self, tested: &Tested) -> Value {
        Verdicts::from(tested).json(self.of(tested))
    }
}
