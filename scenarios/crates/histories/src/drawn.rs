//! Selects the operations that a violation involves, for a drawing.

use serde_json::{Value, json};
use shaketable_sim::base::id::OpId;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::Verdict;
use shaketable_sim::check::linearizable::{Budget, Counterexample, Linearizability, ProofResult, check, decide};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{Operation, Outcome, observed_prefix};
use shaketable_text::{Bar, Part};

/// Maximum length of a label, in characters.
const LONGEST: usize = 60;

/// Returns the operations that the violation of a run involves, in the order of their invocations.
/// Empty if it involves none.
pub fn contradiction(run: &Run<AnyService>, budget: Budget) -> Vec<Bar> {
    let mut bars: Vec<Bar> = match violated(run, budget) {
        Some(found) => {
            let story = found.story.iter().map(|operation| bar(operation, Part::Story));
            story.chain([bar(&found.culprit, Part::Culprit)]).collect()
        }
        None => {
            let about = run.history.iter().filter(|operation| about(run).contains(&operation.id));
            about.map(|operation| bar(operation, Part::Story)).collect()
        }
    };
    bars.compact_sort_by_key(|bar| bar.from);
    bars
}

/// Returns the roles of operations in the violation of a run, for the end of a trace. `None` if it
/// involves none.
pub fn involved(run: &Run<AnyService>, budget: Budget) -> Option<Value> {
    let names = |ids: Vec<OpId>| ids.iter().map(OpId::to_string).collect::<Vec<_>>();
    let Some(found) = violated(run, budget) else {
        return (!about(run).is_empty()).then(|| json!({ "story": names(about(run).to_vec()) }));
    };
    let story = names(found.story.iter().map(|operation| operation.id).collect());
    let order: Vec<String> = explained(&run.history, &found, budget);
    let expected: Vec<String> = found.answers.iter().map(ToString::to_string).collect();
    Some(json!({ "culprit": found.culprit.id.to_string(), "story": story, "order": order, "expected": expected }))
}

/// Returns the operations that a run's violation names.
fn about(run: &Run<AnyService>) -> &[OpId] {
    match &run.verdict {
        Verdict::Violation(violation) => &violation.about,
        _ => &[],
    }
}

fn violated(run: &Run<AnyService>, budget: Budget) -> Option<Counterexample<AnyService>> {
    let Verdict::Violation(violation) = &run.verdict else { return None };
    if violation.check != CheckKind::Linearizability {
        return None;
    }
    // Ignore what goes wrong only after the violation: the verdict is not about that.
    match check(&observed_prefix(&run.history, |moment| moment.at <= violation.at), budget) {
        Linearizability::Violation(found) => Some(*found),
        _ => None,
    }
}

/// Returns the operations on the culprit's object in an order that explains every result before the
/// culprit's.
fn explained(history: &[Operation<AnyService>], found: &Counterexample<AnyService>, budget: Budget) -> Vec<String> {
    let Outcome::Ok { returned: end, .. } = &found.culprit.outcome else { return Vec::new() };
    let mut before = observed_prefix(history, |moment| moment < *end);
    before.retain(|operation| AnyService::key(&operation.op) == found.key);
    match decide(&before, budget) {
        ProofResult::Linearizable(found) => {
            found.order.iter().map(|&place| before[place as usize].id.to_string()).collect()
        }
        _ => Vec::new(),
    }
}

fn bar(operation: &Operation<AnyService>, part: Part) -> Bar {
    let Operation { id, op, invoked, outcome, .. } = operation;
    let (answer, to, until) = match outcome {
        Outcome::Ok { ret, returned } => (ret.to_string(), Some(returned.order), returned.at.to_string()),
        Outcome::Failed | Outcome::Unknown => ("?".to_owned(), None, String::new()),
    };
    let label = if answer == "ok" { op.to_string() } else { format!("{op} → {answer}") };
    Bar {
        lane: id.client.to_string(),
        label: super::value::cut(&label, LONGEST),
        note: format!("{id}, {} … {until}", invoked.at).trim_end().to_owned(),
        from: invoked.order,
        to,
        part,
    }
}
