//! Checks the history of a run for the level and the model that its scenario selects.
//!
//! The history is exported and read back, so a run gets the verdict that `check` gives its file.

use shaketable_sim::base::id::{ClientId, Key, NodeId, OpId};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::linearizable::{Budget, describe_operation};
use shaketable_sim::check::transactions::Assumptions;
use shaketable_sim::check::{Verdict, Violation};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::guarantee::EVENTUAL;
use shaketable_sim::protocol::{AnyService, Op};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{History, Moment, Operation, Outcome};
use shaketable_text::{Act, Contradiction, Findings, Judged, Origin, Violation as Evidence};

use super::calls::Keyed;
use super::check::evidence;
use super::check::judge::LINEARIZABLE;
use super::check::model::CheckOptions;
use super::event::Mistake;
use super::formats::export::export;
use super::formats::source::Format;
use super::stores::Loader;
use super::{final_reads, models};

/// The check that reports violations of a selected level.
pub const CONSISTENCY: &str = "consistency";

/// Returns the verdict on a history.
pub fn check_level(history: &History<AnyService>, plan: &Plan) -> Verdict {
    if !history.iter().any(|operation| matches!(operation.outcome, Outcome::Ok { .. })) {
        return Verdict::Pass; // The run is reported as having tested nothing.
    }
    let property = plan.consistency_property().unwrap_or(LINEARIZABLE);
    if property == EVENTUAL {
        return final_reads::check(history, plan);
    }
    let (found, lines) = match findings(history, plan) {
        Ok(found) => found,
        Err(why) => return Verdict::inconclusive(format!("`{property}` cannot be checked: {why}")),
    };
    let operation = |act: &Act| Some(&history[lines.binary_search(&act.from.line).ok()?]);
    let (mut story, culprit, others): (Vec<String>, Option<&Act>, Vec<&Act>) = match found.decisive() {
        Judged::Holds { .. } => return Verdict::Pass,
        Judged::Undecided { why, .. } => {
            return Verdict::inconclusive(undecided(property, why, found.decisive().is_untested(), plan));
        }
        Judged::Violated(Evidence::Exclusion(found)) => {
            let pattern = found.pattern.map(|name| format!(" ({name})")).unwrap_or_default();
            (vec![format!("{}{pattern}", found.gist)], found.culprit.as_ref(), found.story.iter().collect())
        }
        Judged::Violated(Evidence::Contradiction(found)) => {
            (vec![contradiction(found)], Some(&found.culprit), found.story.iter().collect())
        }
        Judged::Violated(Evidence::Anomaly(name)) => {
            let anomalies = || found.anomalies.iter().filter(|anomaly| anomaly.name == *name).take(1);
            let mut story: Vec<String> = anomalies().map(|anomaly| format!("{name}: {}", anomaly.gist)).collect();
            story.extend(anomalies().flat_map(|anomaly| anomaly.evidence.iter().cloned()));
            let transactions = || anomalies().flat_map(|anomaly| &anomaly.transactions);
            story.extend(transactions().filter_map(|(name, act)| Some(format!("{name} is {}", operation(act)?.id))));
            (story, None, transactions().map(|(_, act)| act).collect())
        }
    };
    let culprit = culprit.and_then(operation);
    let mut involved: Vec<_> = others.into_iter().filter_map(operation).chain(culprit).collect();
    involved.compact_sort_by_key(|operation| operation.invoked);
    involved.dedup_by_key(|operation| operation.id);
    story.extend(involved.iter().map(|operation| {
        let served = plan.has_node_sessions() && matches!(operation.outcome, Outcome::Ok { .. });
        let node = if served { format!("   at {}", operation.node) } else { String::new() };
        let mark = if culprit.is_some_and(|culprit| culprit.id == operation.id) { "   ← violation" } else { "" };
        format!("{}{node}{mark}", describe_operation(operation))
    }));
    let end = |operation: &&Operation<AnyService>| match &operation.outcome {
        Outcome::Ok { returned, .. } => returned.at,
        Outcome::Failed | Outcome::Unknown => operation.invoked.at,
    };
    let at = involved.iter().map(end).max().unwrap_or_default();
    let about = involved.iter().map(|operation| operation.id).collect();
    Verdict::Violation(Violation { about, ..Violation::new(CheckKind::Consistency, property, at, story) })
}

/// Returns why the model of a plan does not describe these operations, if it does not. They are
/// executed one at a time by the service's own specification, which must satisfy the model.
pub fn misfit(sample: &[(ClientId, Op)], plan: &Plan) -> Option<String> {
    let mut objects: Map<Key, <AnyService as Spec>::State> = Map::new();
    let moment = |order: u32| Moment { order, at: Instant::nanos(order.into()) };
    let execute = |(seq, (client, op)): (u32, &(ClientId, Op))| {
        let ret = AnyService::apply(objects.get_or_default(AnyService::key(op)), op);
        let (id, outcome) = (OpId { client: *client, seq }, Outcome::Ok { ret, returned: moment(2 * seq + 1) });
        Operation { id, op: op.clone(), invoked: moment(2 * seq), node: NodeId::at(0), outcome }
    };
    let history: History<AnyService> = (1..).zip(sample).map(execute).collect();
    if history.is_empty() {
        return None;
    }
    findings(&history, plan).err().or_else(|| {
        let Verdict::Violation(violation) = check_level(&history, plan) else { return None };
        let culprit = history.iter().rfind(|operation| violation.about.contains(&operation.id))?;
        let Outcome::Ok { ret, .. } = &culprit.outcome else { return None };
        Some(format!("the service's specification violates it with `{} → {ret}`: {}", culprit.op, violation.story[0]))
    })
}

/// Returns the findings, and the line of each operation's invocation.
fn findings(history: &History<AnyService>, plan: &Plan) -> Result<(Findings, Vec<u64>), String> {
    let first = |mistakes: Vec<Mistake>| {
        let shown = |Mistake { given, allowed, .. }| format!("{given}; {allowed}");
        mistakes.into_iter().next().map(shown).unwrap_or_default()
    };
    let mut text = Vec::new();
    let lines = export(history, plan, Default::default(), &mut text).map_err(|error| error.to_string())?;
    let loader = Loader { format: Some(Format::Ndjson), keyed: Keyed::Auto, renames: &[], strict_cas: false };
    let (_, recorded) = loader.stream(Box::new(&text[..])).map_err(first)?;
    let model = models::named(recorded.model.as_deref().ok_or("the operations have no common model")?)?;
    if plan.level().is_some_and(|level| !model.levels.contains(&level)) {
        return Err(format!("the model `{}` does not have this level", model.name));
    }
    let options = CheckOptions {
        budget: Budget { states: plan.check.states, bytes: plan.check.bytes },
        level: plan.level(),
        assume: Assumptions::default(),
        so_far: &|_| {},
    };
    let mut found = models::judge_level(model, &recorded, &options).map_err(first)?;
    // A sweep judges the evidence for objects over all of its runs.
    if let Some(why) = evidence::untested(model, &recorded).filter(|_| model.levels[0] != LINEARIZABLE) {
        let verdict = Judged::untested(&why);
        found.levels.iter_mut().for_each(|finding| finding.verdict = verdict.clone());
    }
    Ok((found, lines))
}

fn contradiction(found: &Contradiction) -> String {
    let expected = if found.no_other { "expected" } else { "expected for example" };
    match &found.origin {
        Some(Origin::Nobody { value }) => format!("no operation wrote {value}"),
        Some(Origin::Later { value, .. }) => format!("{value} was returned before it was written"),
        Some(Origin::Failed { value, .. }) => format!("{value} was returned although its write failed"),
        Some(Origin::Missing { value, .. }) => format!("the result lacks {value}"),
        None if found.instead.is_empty() => "the model allows no such response".to_owned(),
        None => format!("the model allows no such response; {expected} {}", found.instead.join(" or ")),
    }
}

fn undecided(property: &str, why: &str, is_untested: bool, plan: &Plan) -> String {
    let uses = |operation| plan.clients.mix.get(operation).is_some() && plan.clients.mix.count(operation) > 0;
    let advice = if is_untested {
        "the workload must complete such an operation"
    } else if plan.clients.workload == "kv" && property != LINEARIZABLE && (uses("cas") || uses("delete")) {
        "this level may need `cas = 0` and `delete = 0` in [clients]; the limits are `states` and `bytes` in [check]"
    } else {
        "the limits are `states` and `bytes` in [check]; line numbers refer to `replay --history`"
    };
    format!("`{property}` is inconclusive: {why} ({advice})")
}
