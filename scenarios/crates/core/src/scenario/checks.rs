//! The properties that apply to a scenario, and which of them it does not check.

use std::sync::Arc;

use shaketable_histories::simulated::CONSISTENCY;
use shaketable_sim::check::Verdict;
use shaketable_sim::check::leaders::ELECTION_SAFETY;
use shaketable_sim::check::lost_writes;
use shaketable_sim::check::rules::Rule;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::bound::Bound;
use shaketable_sim::plan::bound::{BOUND, BOUNDS, SHARE};
use shaketable_sim::plan::disabled::covers;
use shaketable_sim::plan::guarantee::{CONVERGENCE, EVENTUAL, LEADER_STABILITY};
use shaketable_sim::plan::sequence::SEQUENCE;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::result::availability::Waits;
use shaketable_sim::result::properties::split_property;
use shaketable_text::{Check, Checklist, Stage, Verdicts};

use super::{Expected, Scenario, Strategy};
use crate::runtime::Driver;
use crate::runtime::keys;

const DISABLED: &str = "disabled in [check]";
const OTHER_FAULTS: &str = "it applies to the scenario's own faults, and this strategy generates others";
/// A sweep removes this reason once it has confirmed the share.
pub(crate) const NEEDS_SEEDS: &str = "too few seeds have measured it";
const OTHER_VIOLATION: &str = "it could end the run before the expected violation; set `consensus = true` in [check]";
const NO_HEAL: &str = "the run ends without a heal";
const ONE_NODE: &str = "there is only one node";
const NO_READS: &str = "it needs the workload `kv`, `register`, `counter` or `list`";
const NOT_CLAIMED: &str = "the protocol does not guarantee it in general";
const NO_LIVENESS: &str = "disabled in [program.maelstrom]";
const NO_WORKLOAD: &str = "the scenario has neither clients nor test commands";
const NO_LEASES: &str = "the protocol serves no reads under a lease, or has several Raft groups";
const NO_LEADERS: &str = "the protocol's fault model declares no elections";

impl Scenario {
    /// Returns how long the clients of a run have waited, if it has any or is meant to be idle.
    pub fn waits(&self, run: &Run<AnyService>) -> Option<Arc<Waits>> {
        let is_idle = self.plan.clients.count == 0 && !self.protocol.hosted;
        let has_clients = self.runtime.driver() == Driver::Clients && (is_idle || !run.history.is_empty());
        run.diagnosis.waits.clone().filter(|_| has_clients)
    }

    /// Returns the bounds of `[expect]` that apply to its runs. Generated faults have none.
    pub(crate) fn bounds(&self) -> Args {
        if self.strategy == Strategy::File { self.plan.expect.bound_args() } else { Args::default() }
    }

    /// Returns those that a pass must have measured.
    pub(crate) fn counted_bounds(&self) -> Vec<Bound> {
        let applies = self.expect.requires_evidence && self.strategy == Strategy::File;
        let bounds = self.plan.expect.bounds.iter();
        bounds.filter(|bound| applies && !self.plan.disables(bound.signature())).cloned().collect()
    }

    /// Returns the rules of consensus that are disabled by default, because they could end a run
    /// before the expected violation of a planted bug, or that of an old case.
    fn rules_before_its_violation(&self) -> Vec<String> {
        let sought = match (&self.recorded, &self.expect.verdict) {
            _ if self.plan.check.consensus.is_some() => return Vec::new(),
            (Some(recorded), _) if !recorded.omits_disabled_rules => return Vec::new(),
            (None, _) if self.bug.is_none() => return Vec::new(),
            (_, Expected::Violation { signature, .. }) => signature,
            (Some(recorded), _) if recorded.has_violation() => &recorded.signature,
            _ => return Vec::new(),
        };
        let rules = self.protocol.rules.iter().map(|rule| rule.property());
        let rules = rules.chain(self.protocol.hosted.then_some(ELECTION_SAFETY));
        // An invariant of the protocol's own may have the name of a rule, and must stay.
        let rules = rules.filter(|rule| self.protocol.properties.contains(rule));
        rules.map(|rule| format!("invariant/{}", rule.name)).filter(|name| !covers(sought, name)).collect()
    }

    /// Adds those rules to `disable`, so that `[check]` alone decides a run and its cases.
    pub(super) fn disable_rules_before_its_violation(&mut self) {
        for name in self.rules_before_its_violation() {
            if !self.plan.disables(&name) {
                self.plan.disable_properties(&[name]);
            }
        }
    }

    fn check_of_lost_writes(&self) -> Check {
        let has_reads = shaketable_histories::final_reads::WORKLOADS.contains(&self.workload.name);
        let skipped = self.plan.heal.is_none().then_some(NO_HEAL).or((!has_reads).then_some(NO_READS));
        Check { name: lost_writes::SIGNATURE.to_owned(), stage: Stage::Heal, skipped: skipped.map(str::to_owned) }
    }

    /// Returns the properties, in the order of reports.
    pub fn checks(&self) -> Vec<Check> {
        let (plan, protocol) = (&self.plan, self.protocol);
        let check = |name: String, stage, disabled: bool| {
            let no_heal = (stage == Stage::Heal && plan.heal.is_none()).then_some(NO_HEAL);
            Check { name, stage, skipped: disabled.then_some(DISABLED).or(no_heal).map(str::to_owned) }
        };
        let (mut checks, has_clients) = (Vec::new(), self.runtime.driver() == Driver::Clients);
        // Maelstrom's own workloads check their history by properties, or by isolation.
        let of_maelstrom = protocol.hosted && has_clients && self.workload.reads_answers();
        let is_availability = |name: &str| protocol.hosted && name == keys::AVAILABILITY;
        for property in &protocol.properties {
            let name = property.name;
            if let Some(rule) = protocol.rules.iter().find(|rule| rule.property() == *property) {
                let has_subject = *rule != Rule::LeaseQuorum || protocol.has_leases(&self.config, plan);
                let check = check(format!("invariant/{name}"), Stage::Event, !plan.enables_rule(*rule));
                checks.extend((has_subject && plan.is_subject_to(*rule)).then_some(check));
                continue;
            }
            if *property == ELECTION_SAFETY && (protocol.may_lack_leaders || plan.denies_consensus()) {
                let skipped = Some(DISABLED.to_owned());
                let check = Check { name: format!("invariant/{name}"), stage: Stage::Event, skipped };
                checks.extend(plan.denies_consensus().then_some(check));
                continue;
            }
            let of_history = (of_maelstrom && name != keys::NO_UNPLANNED_EXIT) || is_availability(name);
            let at_rest = protocol.converges && name == CONVERGENCE;
            let stage = match at_rest || protocol.after_heal.contains(&name) {
                true => Stage::Heal,
                false if of_history => Stage::History,
                false => Stage::Event,
            };
            let disabled = plan.check.invariants.as_ref().is_some_and(|names| names.iter().all(|kept| kept != name));
            let mut check = check(
                format!("invariant/{name}"),
                stage,
                disabled || (stage == Stage::History && !plan.check.linearizable),
            );
            check.skipped = check.skipped.or((at_rest && plan.nodes < 2).then(|| ONE_NODE.to_owned()));
            checks.push(check);
        }
        if let Some(property) = plan.consistency_property() {
            let name = format!("{CONSISTENCY}/{property}");
            let mut check = check(name, Stage::History, !plan.check.linearizable);
            if property == EVENTUAL {
                check.skipped = check.skipped.or(plan.heal.is_none().then(|| NO_HEAL.to_owned()));
                check.skipped = check.skipped.or((plan.nodes < 2).then(|| ONE_NODE.to_owned()));
            }
            // Other protocols check `eventual` with their invariant `convergence`.
            checks.extend((property != EVENTUAL || protocol.hosted).then_some(check));
            checks.extend((property == EVENTUAL).then(|| self.check_of_lost_writes()));
        } else if has_clients
            && checks.iter().all(|check| check.stage != Stage::History || is_availability(check.short_name()))
        {
            let of_history =
                self.workload.history_check().unwrap_or(if of_maelstrom { "isolation" } else { "linearizability" });
            let mut check = check(of_history.to_owned(), Stage::History, !plan.check.linearizable);
            if !protocol.linearizable && !self.freedom.states("check.linearizable") {
                check.skipped = check.skipped.map(|_| NOT_CLAIMED.to_owned());
            }
            checks.push(check);
        }
        if plan.check.leases == Some(true) {
            let skipped = (!protocol.has_leases(&self.config, plan)).then_some(NO_LEASES);
            let skipped = skipped.or((!plan.checks_leases()).then_some(DISABLED)).map(str::to_owned);
            checks.push(Check { name: "lease".to_owned(), stage: Stage::Event, skipped });
        }
        // With clients, `liveness` includes these.
        let of_logs = if has_clients { Vec::new() } else { self.runtime.consensus_liveness() };
        checks.push(match self.config.get(keys::MAELSTROM).filter(|_| protocol.hosted) {
            Some(Value::Table(options)) if !options.flag("liveness") => {
                Check { name: "liveness".to_owned(), stage: Stage::Heal, skipped: Some(NO_LIVENESS.to_owned()) }
            }
            _ if self.runtime.driver() == Driver::Programs => {
                let name = if of_logs.is_empty() { "liveness" } else { "liveness/service" };
                Check { name: name.to_owned(), stage: Stage::Heal, skipped: Some(NO_WORKLOAD.to_owned()) }
            }
            // The commands check the service; the simulator checks only that the nodes are up.
            _ if !has_clients => check("liveness/catch-up".to_owned(), Stage::Heal, false),
            _ => check("liveness".to_owned(), Stage::Heal, false),
        });
        for name in of_logs {
            if checks.iter().all(|known| known.name != name) {
                checks.push(check(name.to_owned(), Stage::Heal, false));
            }
        }
        if plan.check.leader_changes.is_some() {
            let mut check = check(format!("liveness/{LEADER_STABILITY}"), Stage::Heal, false);
            check.skipped = check.skipped.or_else(|| (!self.fault_model().leaders).then(|| NO_LEADERS.to_owned()));
            checks.push(check);
        }
        let other_faults = (self.strategy != Strategy::File).then_some(OTHER_FAULTS);
        let mut add = |name: &str, stage, skipped: Option<&str>| {
            checks.push(Check { name: name.to_owned(), stage, skipped: other_faults.or(skipped).map(str::to_owned) });
        };
        let (stated, keys) = (Bound::stated(plan), plan.expect.bound_args());
        for (key, signature) in BOUNDS {
            let is_of_each_run = signature != BOUND || stated.iter().any(|bound| bound.share.is_none());
            if keys.get(key).is_some() && is_of_each_run {
                add(signature, Stage::History, None);
            }
        }
        if stated.iter().any(|bound| bound.share.is_some()) {
            add(SHARE, Stage::History, Some(NEEDS_SEEDS));
        }
        if plan.has_sequence() {
            add(SEQUENCE, Stage::Heal, None);
        }
        checks.push(check("panic".to_owned(), Stage::Event, false));
        set_aside(&mut checks, plan);
        let earlier = self.rules_before_its_violation();
        for check in checks.iter_mut().filter(|check| earlier.contains(&check.name)) {
            check.skipped = Some(OTHER_VIOLATION.to_owned());
        }
        checks
    }
}

/// Marks the properties in `disable`, and adds those that are only a part of a listed check. The
/// properties that programs report have a table of their own.
fn set_aside(checks: &mut Vec<Check>, plan: &Plan) {
    for check in checks.iter_mut().filter(|check| plan.disables(&check.name)) {
        check.skipped = Some(DISABLED.to_owned());
    }
    for name in plan.disabled_properties().iter().filter(|name| split_property(name).is_none()) {
        if checks.iter().all(|check| !covers(name, &check.name)) {
            checks.push(Check { name: name.clone(), stage: Stage::Event, skipped: Some(DISABLED.to_owned()) });
        }
    }
}

/// Returns the result of each property in one run, for JSON.
pub fn results_json(scenario: &Scenario, run: &Run<AnyService>) -> serde_json::Value {
    let signature = if let Verdict::Violation(violation) = &run.verdict { Some(violation.signature()) } else { None };
    let verdicts = Verdicts {
        violations: Vec::from_iter(signature.as_deref()),
        excused: matches!(run.verdict, Verdict::AssumptionExceeded(_)),
        ..Verdicts::passing(1, &run.coverage)
    };
    verdicts.json(&scenario.drawn(run.seed).checks())
}

/// Returns the properties of all these scenarios.
pub fn checklist(scenarios: &[Scenario]) -> Checklist {
    let name = |scenario: &Scenario| scenario.path.display().to_string();
    let checklist: Checklist = scenarios.iter().map(|scenario| (name(scenario), scenario.checks())).collect();
    checklist.with_stored_settings(scenarios.iter().filter_map(|case| Some((name(case), case.why_stored()?))))
}
