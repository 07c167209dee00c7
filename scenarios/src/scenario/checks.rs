//! The properties that apply to a scenario, and which of them it does not check.

use shaketable_reports::{Check, Checklist, Stage};

use crate::scenario::Scenario;

const NO_HEAL: &str = "the scenario has no [heal]";

impl Scenario {
    /// Returns the properties, in the order of reports.
    pub(crate) fn checks(&self) -> Vec<Check> {
        let (plan, protocol) = (&self.plan, self.protocol);
        let check = |name: String, stage, disabled: bool| {
            let no_heal = (stage == Stage::Heal && plan.heal.is_none()).then_some(NO_HEAL);
            Check { name, stage, skipped: disabled.then_some("disabled in [check]").or(no_heal).map(str::to_owned) }
        };
        let mut checks = Vec::new();
        for name in protocol.properties.iter().map(|property| property.name) {
            let stage = if protocol.after_heal.contains(&name) { Stage::Heal } else { Stage::Event };
            let disabled = plan.check.invariants.as_ref().is_some_and(|names| names.iter().all(|kept| kept != name));
            checks.push(check(format!("invariant/{name}"), stage, disabled));
        }
        let of_history = self.workload.history_check().unwrap_or("linearizability");
        checks.push(check(of_history.to_owned(), Stage::History, !plan.check.linearizable));
        checks.push(check("liveness".to_owned(), Stage::Heal, false));
        checks.push(check("panic".to_owned(), Stage::Event, false));
        checks
    }
}

/// Returns the properties of all these scenarios.
pub(crate) fn checklist(scenarios: &[Scenario]) -> Checklist {
    scenarios.iter().map(|scenario| (scenario.path.display().to_string(), scenario.checks())).collect()
}
