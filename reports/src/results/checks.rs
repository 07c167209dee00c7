//! The result of each property of a scenario: held, violated, or not checked.
//!
//! All output formats take it from [`Check::result`], so they agree.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::plan::expect::{BOUNDS, SHARE};
use shaketable_sim::plan::guarantee::LEADER_STABILITY;
use shaketable_sim::result::Coverage;
use shaketable_sim::result::availability::Outage;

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

/// When a check runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    /// After each event.
    Event,
    /// At the deadline of the heal.
    Heal,
    /// At the end, on the history.
    History,
}

/// The result of a property.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CheckResult {
    /// It was checked in at least one run, and no run violated it.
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
    /// Whether a run passed.
    pub passed: bool,
    /// The signatures of the violations.
    pub violations: Vec<&'a str>,
    /// Whether a run was excused.
    pub excused: bool,
    /// The signatures that those runs have broken, each with its number of runs.
    pub broken: Vec<(&'a str, u64)>,
    /// The same for the runs that ended without a quorum while clients were waiting.
    pub undecided: Vec<(&'a str, u64)>,
    /// Whether any operation completed.
    pub served: bool,
    /// Whether the passing runs [show a recovery](Verdicts::show_recovery).
    pub recovered: bool,
}

impl Verdicts<'_> {
    /// Returns `false` if no client of any passing run has observed a recovery within the bound.
    pub fn show_recovery(coverage: &Coverage) -> bool {
        !coverage.evidence.is_all_runs(coverage.evidence.recovery_unobserved)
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
            passed: tested.seeds.ran > others,
            violations: own().map(|found| found.signature.as_str()).collect(),
            excused: tested.exceeded.is_some(),
            broken: tested.excused_violations(),
            undecided: tested.coverage.evidence.undecided.by_name(),
            served: tested.coverage.completed_ops > 0,
            recovered: Verdicts::show_recovery(&tested.coverage),
        }
    }
}

/// Returns whether a violation is one of the property or check with this name. The bounds and the
/// stability of the leader are listed on their own, so they are no part of `liveness`.
pub(crate) fn covers(name: &str, signature: &str) -> bool {
    let is_separate = BOUNDS.iter().any(|(_, bound)| *bound == signature)
        || signature == SHARE
        || signature.strip_prefix("liveness/") == Some(LEADER_STABILITY);
    signature.strip_prefix(name).is_some_and(|rest| rest.is_empty() || (rest.starts_with('/') && !is_separate))
}

impl Check {
    /// Returns whether a violation with this signature is one of this property.
    pub fn covers(&self, signature: &str) -> bool {
        covers(&self.name, signature)
    }

    /// Returns the result of the property in these runs.
    pub fn result(&self, runs: &Verdicts<'_>) -> CheckResult {
        if runs.violations.iter().any(|signature| self.covers(signature)) {
            return CheckResult::Violated;
        }
        if let seeds @ 1.. = runs.broken.iter().filter(|(name, _)| self.covers(name)).map(|(_, seeds)| seeds).sum() {
            let why = format!("broken in {} that exceeded an assumption", counted(seeds, "seed"));
            return CheckResult::Excused(why, seeds);
        }
        if let Some((_, seeds)) = runs.undecided.iter().find(|(name, _)| self.covers(name)) {
            return CheckResult::NotChecked(format!("the quorum was lost in {}", counted(*seeds, "seed")));
        }
        CheckResult::NotChecked(match (&self.skipped, self.stage, runs.violations.first()) {
            (Some(why), ..) => why.clone(),
            (_, Stage::History, _) if !runs.served && runs.passed => "no operation completed".to_owned(),
            _ if self.name == "liveness" && !runs.recovered && runs.passed => {
                "no client observed a recovery after the heal".to_owned()
            }
            _ if runs.passed => return CheckResult::Held,
            (_, Stage::Event, Some(_)) => return CheckResult::Held,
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
    /// violation.
    pub(crate) fn gaps(&self, tested: &Tested) -> Vec<String> {
        if tested.sought.is_some() || !tested.violations.is_empty() || tested.seeds.ran == 0 {
            return Vec::new();
        }
        not_checked(self.of(tested), &tested.into())
    }

    /// Returns the field `checks` of a scenario.
    pub(crate) fn results_json(&self, tested: &Tested) -> Value {
        let runs = tested.into();
        let one = |check: &Check| match check.result(&runs) {
            CheckResult::Held => json!({ "name": check.name, "result": "held", "why": null }),
            CheckResult::Violated => json!({ "name": check.name, "result": "violated", "why": null }),
            CheckResult::Excused(why, seeds) => {
                json!({ "name": check.name, "result": "not-checked", "why": why, "broken-seeds": seeds })
            }
            CheckResult::NotChecked(why) => json!({ "name": check.name, "result": "not-checked", "why": why }),
        };
        self.of(tested).iter().map(one).collect()
    }
}
