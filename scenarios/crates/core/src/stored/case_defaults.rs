//! The settings of saved cases that are older than a key, and so lack it.

use shaketable_sim::param::{Args, Raw, RawKind, Value};
use shaketable_sim::plan::swarm::FaultModel;
use shaketable_sim::plan::{LongRuns, Plan};

/// The types of the faults that can exceed the default fault model without being permanent.
const BEYOND_THE_DEFAULT_MODEL: [&str; 4] = ["wipe", "rot", "clock-jump", "clock-drift"];

fn has_signature(case: &Raw, signature: &str) -> bool {
    let recorded = case.get("recorded").and_then(|recorded| recorded.get("signature"));
    recorded.is_some_and(|recorded| recorded.kind == RawKind::Text(signature.into()))
}

/// Returns whether a case without `[heal]` needs one. A deadlock was once detected without it.
pub(crate) fn needs_heal(case: &Raw) -> bool {
    has_signature(case, "liveness/service")
}

/// Returns whether the case with this `[recorded]` was saved without the rules of consensus, which
/// could now end its run before its violation.
pub(crate) fn predates_rules(recorded: &Raw) -> bool {
    recorded.get("stated-checks").is_none_or(|stated| stated.kind != RawKind::Flag(true))
}

/// Gives the plan of a case the behaviour that it was saved with, for each key that it lacks.
pub(crate) fn apply(case: &Raw, has_default_fault_model: bool, plan: &mut Plan) {
    let lacks = |section: &str, key: &str| case.get(section).and_then(|table| table.get(key)).is_none();
    if lacks("limits", "long-runs") && plan.may_reach_bounds(!lacks("clients", "script")) {
        plan.limits.long_runs = LongRuns::Unbounded;
    }
    if lacks("limits", "storm") {
        plan.limits.storm = None;
    }
    if lacks("clients", "node-assignment") {
        plan.clients.round_robin = plan.clients.open.then_some(false);
    }
    // Messages left before the processor time of their event.
    let tables = match case.get("fault").map(|faults| &faults.kind) {
        Some(RawKind::List(tables)) => tables.as_slice(),
        _ => &[],
    };
    let written = tables.iter().filter_map(|table| table.get("slow-processor"));
    for (fault, written) in plan.faults.iter_mut().filter(|fault| fault.kind.name == "slow-processor").zip(written) {
        if written.get("background").is_none() {
            fault.args.set("background", Value::Flag(true));
        }
    }
    // Its faults may have been generated.
    plan.restores_quorum |= lacks("heal", "restore-quorum");
    // The default fault model excused no violation.
    let may_exceed = plan.has_permanent_failure()
        || plan.faults.iter().any(|fault| BEYOND_THE_DEFAULT_MODEL.contains(&fault.kind.name));
    // Nor did the clock bound of Dynamo.
    let was_unexcused = has_default_fault_model || has_signature(case, "invariant/last-write-wins");
    if lacks("check", "beyond-assumptions") && was_unexcused && may_exceed {
        plan.check.beyond_assumptions = Some(true);
    }
}

/// Keeps the violation of a case that was saved when only faults could exceed a fault model, and
/// not the network, the disks or the clocks themselves. Programs have no `model` for these.
pub(crate) fn apply_to_environment(case: &Raw, model: Option<&FaultModel>, plan: &mut Plan) {
    let may_exceed = plan.is_too_lossy_to_recover()
        || model.is_some_and(|model| plan.typical_round_trip() > model.patience || model.skew.is_some());
    // The size of the values excused nothing in any release, including those with the rules.
    let has_large_values = model.is_some_and(|model| plan.replication_time(plan.nodes - 1) > model.patience);
    let signature = case.get("recorded").and_then(|recorded| recorded.get("signature")).map(|raw| &raw.kind);
    let is_of_liveness = matches!(signature, Some(RawKind::Text(text)) if text.starts_with("liveness/"));
    if (may_exceed && case.get("recorded").is_some_and(predates_rules)) || (has_large_values && is_of_liveness) {
        plan.check.beyond_assumptions.get_or_insert(true);
    }
}

/// Gives the parameters of a case's protocol the behaviour that it was saved with.
pub(crate) fn apply_to_config(case: &Raw, config: &mut Args) {
    // Before rings had a load factor, the placement seed moved only keys.
    if case.get("ring").is_some()
        && config.get("load-factor").is_none()
        && let Some(&Value::Counts(seed, _)) = config.get("placement-seed")
    {
        config.remove("placement-seed");
        config.set("key-seed", Value::Count(seed));
    }
}

/// Returns the parameters that a new case must state, so that [`apply_to_config`] leaves it alone.
pub(crate) fn as_new(protocol: &str, config: &Args) -> Args {
    let mut config = config.clone();
    if protocol == "ring" && config.get("placement-seed").is_some() && config.get("load-factor").is_none() {
        config.set("load-factor", Value::Decimal(1_250));
    }
    config
}
