//! Writes what the clients of a run saw as a history, for `shaketable check` or another checker.

use std::io::{self, Write};

use serde_json::{Map, Value as Json, json};
use shaketable_sim::history::{History, Moment, Operation, Outcome};
use shaketable_sim::id::ClientId;
use shaketable_sim::sort::CompactSort;
use shaketable_sim::sorted;
use shaketable_sim::spec::{any, list, lists};

use crate::registry::{AnyService, Op, Ret};

use super::ndjson::{VERSION, json as value};
use super::words::{Asked, answered, asked, own_asked, own_word};

/// Writes the history of a run, for this workload: a header with the fields of `about`, then one
/// event per line.
///
/// A run does not remember when a client gave up. That event is written right before the client's
/// next operation, or at the end.
///
/// # Errors
/// If the history cannot be written.
pub(crate) fn export(
    history: &History<AnyService>,
    workload: &'static str,
    about: Map<String, Json>,
    out: &mut impl Write,
) -> io::Result<()> {
    let mut head = Map::new();
    head.insert("history".to_owned(), json!(VERSION));
    if let Some(model) = model(history, workload) {
        head.insert("model".to_owned(), json!(model));
    }
    head.extend(about);
    writeln!(out, "{}", Json::Object(head))?;
    let mut events: Vec<(Moment, &Operation<AnyService>, bool)> = Vec::with_capacity(history.len() * 2);
    for operation in history {
        events.push((operation.invoked, operation, true));
        if let Outcome::Ok { returned, .. } = &operation.outcome {
            events.push((*returned, operation, false));
        }
    }
    events.compact_sort_by_key(|(moment, ..)| *moment);
    let mut given_up: sorted::Map<ClientId, &Operation<AnyService>> = sorted::Map::new();
    for (moment, operation, begins) in events {
        if begins {
            if let Some(before) = given_up.remove(&operation.id.client) {
                writeln!(out, "{}", gave_up(before))?;
            }
            if !matches!(operation.outcome, Outcome::Ok { .. }) {
                given_up.insert(operation.id.client, operation);
            }
        }
        writeln!(out, "{}", line(operation, begins, moment))?;
    }
    given_up.values().try_for_each(|operation| writeln!(out, "{}", gave_up(operation)))
}

/// Returns the model for the check, if all operations are of one kind.
fn model(history: &History<AnyService>, workload: &'static str) -> Option<&'static str> {
    let name = |operation: &Operation<AnyService>| match &operation.op {
        Op::Shipped(any::Op::Register(_)) => "register",
        Op::Shipped(any::Op::Kv(_)) => "kv",
        Op::Shipped(any::Op::Counter(_)) => "counter",
        Op::Shipped(any::Op::List(_)) => "list",
        Op::Shipped(any::Op::Consensus(_)) => "consensus",
        Op::Shipped(any::Op::Lists(_)) => "list-append",
        Op::Shipped(any::Op::Files(_)) => "files",
        Op::Shipped(any::Op::Queue(_)) => "queue",
        Op::Own(_) => workload,
    };
    let first = history.first().map(name)?;
    history.iter().all(|operation| name(operation) == first).then_some(first)
}

fn line(operation: &Operation<AnyService>, begins: bool, moment: Moment) -> Json {
    if let Op::Shipped(any::Op::Lists(op)) = &operation.op {
        let ret = match &operation.outcome {
            Outcome::Ok { ret: Ret::Shipped(any::Ret::Lists(ret)), .. } if !begins => Some(ret),
            _ => None,
        };
        return json!({
            "type": if begins { "invoke" } else { "ok" },
            "process": operation.id.client,
            "f": "txn",
            "value": steps(op, ret),
            "time": moment.at,
        });
    }
    let shown = operation.op.to_string();
    let own = matches!(operation.op, Op::Own(_));
    let Asked { f, key, value: argument } = match own {
        true => own_asked(&shown),
        false => asked(&shown).expect("operations are read as they are shown"),
    };
    let ret = match &operation.outcome {
        Outcome::Ok { ret, .. } if !begins && own => Some(own_word(&ret.to_string())),
        Outcome::Ok { ret, .. } if !begins => {
            Some(answered(&ret.to_string()).expect("answers are read as they are shown"))
        }
        _ => None,
    };
    let key = if key.is_empty() { Json::Null } else { key.into() };
    json!({
        "type": if begins { "invoke" } else { "ok" },
        "process": operation.id.client,
        "f": f,
        "key": key,
        "value": value(&ret.unwrap_or(argument)),
        "time": moment.at,
    })
}

/// Returns a transaction as checkers write it: `[["append", "k1", 7], ["r", "k2", [1]]]`.
fn steps(op: &lists::Op, ret: Option<&lists::Ret>) -> Json {
    let mut read = ret.iter().flat_map(|lists::Ret(lists)| lists);
    let step = |list::Op { key, action }: &list::Op| match action {
        list::Action::Append(item) => json!(["append", key, item]),
        list::Action::Read => json!(["r", key, read.next()]),
    };
    op.steps.iter().map(step).collect()
}

fn gave_up(operation: &Operation<AnyService>) -> Json {
    let kind = if operation.outcome == Outcome::Failed { "fail" } else { "info" };
    json!({ "type": kind, "process": operation.id.client })
}
