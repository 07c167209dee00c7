//! etcd's key-value store, with revisions, transactions and leases.

mod conflicts;
mod spec;

use std::collections::BTreeSet;

use shaketable_sim::base::id::Key;
use shaketable_text::{Findings, Judged, Violation};

use crate::calls::{Call, History, plain};
use crate::check::direct::told;
use crate::check::judge::{findings, linearizable};
use crate::check::model::{CheckOptions, Model};
use crate::check::translate::{Translate, each};
use crate::event::Mistake;
use crate::steps::items;
use crate::value::{Names, Value};
use conflicts::Completed;
use spec::{Condition, Entry, Etcd, Op, Range, Request, Ret, Step, is_current};

/// Checks a history for linearizability.
///
/// # Errors
/// If a request or a response is malformed.
pub(super) fn judge(
    model: &'static Model,
    history: &History,
    options: &CheckOptions,
) -> Result<Findings, Vec<Mistake>> {
    let (mut completed, mut keys) = (Vec::new(), BTreeSet::new());
    let names = each::<Words<false>>(model, history, &mut |place, translated| {
        let (call, request) = (&history.calls[place as usize], translated.op.request);
        if let Request::Txn { success, failure, .. } = &request {
            let written = success.iter().chain(failure);
            keys.extend(
                written.filter_map(|step| if let Step::Put { key, .. } = step { Some(key.clone()) } else { None }),
            );
        }
        completed.extend(translated.ret.map(|ret| Completed { call, request, ret }));
    })?;
    let mut entries = completed.iter().flat_map(|one| &one.ret.results).flat_map(|(_, entries)| entries);
    let found = if let Some(blame) = conflicts::first(&completed) {
        let calls: Vec<&Call> = completed.iter().map(|one| one.call).collect();
        let mut found = told(model, history, &calls, blame);
        for act in found.story.iter_mut().chain([&mut found.culprit]) {
            let one = completed.iter().find(|one| one.call.asked == act.from);
            act.answer = one.map(|one| shown(&one.ret, &names));
        }
        findings(history, Judged::Violated(Violation::Contradiction(Box::new(found))))
    } else if entries.any(|(_, entry)| entry.version > 0) {
        linearizable::<Words<true>>(model, history, options)?
    } else {
        linearizable::<Words<false>>(model, history, options)?
    };
    Ok(Findings { keys: keys.len() as u64, ..found })
}

/// `range`, `txn`, `grant`, `revoke`.
pub(super) struct Words<const HAS_VERSIONS: bool>;

impl<const HAS_VERSIONS: bool> Translate for Words<HAS_VERSIONS> {
    type Spec = Etcd;
    const VERBATIM: bool = false;

    fn op(verb: &str, key: Key, argument: &Value, names: &mut Names) -> Option<Op> {
        // The revision is shared by all keys, so a history is one object.
        let request = request(verb, argument, names).filter(|_| key == Key::at(0))?;
        Some(Op { request, has_versions: HAS_VERSIONS })
    }

    fn ret(op: &Op, answer: &Value, names: &mut Names) -> Option<Ret> {
        let mut ret = response(answer, names)?;
        if matches!(op.request, Request::Range(_, at) if !is_current(at, ret.revision)) {
            ret.results.clear();
        }
        Some(ret)
    }

    fn shown(ret: &Ret, names: &Names) -> Option<String> {
        Some(shown(ret, names))
    }
}

fn request(verb: &str, argument: &Value, names: &mut Names) -> Option<Request> {
    match (verb, argument) {
        ("range", _) => {
            let (range, revision) = range(items(argument).unwrap_or(std::slice::from_ref(argument)))?;
            Some(Request::Range(range, revision))
        }
        ("txn", Value::List(steps)) => transaction(steps, names),
        ("grant", Value::Int(lease)) => Some(Request::Grant(*lease)),
        ("revoke", Value::Int(lease)) => Some(Request::Revoke(*lease)),
        _ => None,
    }
}

/// Returns a range and its revision.
fn range(options: &[Value]) -> Option<(Range, u64)> {
    match options {
        [Value::Text(key)] => Some((Range { start: key.clone(), end: String::new(), limit: 0 }, 0)),
        [Value::Text(start), Value::Text(end), limit, revision] => {
            Some((Range { start: start.clone(), end: end.clone(), limit: limit.count()? }, revision.count()?))
        }
        _ => None,
    }
}

fn transaction(steps: &[Value], names: &mut Names) -> Option<Request> {
    let (mut conditions, mut branches, mut branch) = (Vec::new(), [Vec::new(), Vec::new()], 0);
    for step in steps {
        let (Value::Word(name) | Value::Text(name), arguments) = items(step)?.split_first()? else { return None };
        let steps = &mut branches[branch];
        match (name.trim_start_matches(':'), arguments) {
            ("if-revision", [Value::Text(key), n]) => conditions.push(Condition::Revision(key.clone(), n.count()?)),
            ("if-version", [Value::Text(key), n]) => conditions.push(Condition::Version(key.clone(), n.count()?)),
            ("else", []) => branch = 1,
            ("range", options) => steps.push(Step::Range(range(options).filter(|(_, at)| *at == 0)?.0)),
            ("delete", [Value::Text(key)]) => steps.push(Step::Delete(key.clone())),
            ("put", [Value::Text(key), value, lease @ ..]) => {
                let lease = match lease {
                    [] => None,
                    [Value::Int(lease)] => Some(*lease),
                    _ => return None,
                };
                steps.push(Step::Put { key: key.clone(), value: names.number(value), lease });
            }
            _ => return None,
        }
    }
    let [success, failure] = branches;
    Some(Request::Txn { conditions, success, failure })
}

fn response(answer: &Value, names: &mut Names) -> Option<Ret> {
    let [revision, Value::Bool(succeeded), Value::List(results)] = items(answer)? else { return None };
    let mut ret = Ret { revision: revision.count()?, succeeded: *succeeded, results: Vec::new() };
    for result in results {
        let (count, listed) = items(result)?.split_first()?;
        let mut entries = Vec::new();
        for entry in listed {
            let [Value::Text(key), value, revision, version] = items(entry)? else { return None };
            let entry = Entry { value: names.number(value), revision: revision.count()?, version: version.count()? };
            entries.push((key.clone(), entry));
        }
        ret.results.push((count.count()?, entries));
    }
    Some(ret)
}

/// Formats a response: `revision 7 (a="x"@5 v2)`.
fn shown(ret: &Ret, names: &Names) -> String {
    let mut details = Vec::new();
    for (count, entries) in &ret.results {
        for (key, Entry { value, revision, version }) in entries {
            let version = if *version > 0 { format!(" v{version}") } else { String::new() };
            details.push(format!("{}={}@{revision}{version}", plain(&Value::Text(key.clone())), names.value(*value)));
        }
        details.extend((*count != entries.len() as u64).then(|| format!("count {count}")));
    }
    if details.is_empty() { ret.to_string() } else { format!("{ret} ({})", details.join(", ")) }
}
