//! Writes what the clients of a run saw as a history, for `shaketable check` or another checker.

use std::io::{self, Write};

use serde::Serialize;
use serde_json::{Map, Value as Json, json};
use shaketable_sim::base::id::ClientId;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted;
use shaketable_sim::base::time::Instant;
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::{AnyService, Op, Ret};
use shaketable_sim::spec::history::{History, Moment, Operation, Outcome};
use shaketable_sim::spec::{Spec, any, list, lists};

use super::as_model;
use super::ndjson::{VERSION, json as value};
use super::words::{Asked, answered, asked, own_asked, own_word};

/// Returns the first line of a history, with the fields of `about`.
pub fn header(model: Option<&str>, about: Map<String, Json>) -> Json {
    let mut head = Map::new();
    head.insert("history".to_owned(), json!(VERSION));
    if let Some(model) = model {
        head.insert("model".to_owned(), json!(model));
    }
    head.extend(about);
    Json::Object(head)
}

/// Writes the history of a run with this plan: a header with the fields of `about`, then one event
/// per line. Returns the line of each operation's invocation.
///
/// A run does not remember when a client gave up. That event is written right before the client's
/// next operation, or at the end.
///
/// # Errors
/// If the history cannot be written.
pub fn export(
    history: &History<AnyService>,
    plan: &Plan,
    about: Map<String, Json>,
    out: &mut dyn Write,
) -> io::Result<Vec<u64>> {
    let workload = plan.clients.workload;
    writeln!(out, "{}", header(plan.model().or_else(|| model(history, workload)), about))?;
    let mut events: Vec<(Moment, &Operation<AnyService>, bool)> = Vec::with_capacity(history.len() * 2);
    for operation in history {
        events.push((operation.invoked, operation, true));
        if let Outcome::Ok { returned, .. } = &operation.outcome {
            events.push((*returned, operation, false));
        }
    }
    events.compact_sort_by_key(|(moment, ..)| *moment);
    let (as_model, node_sessions) = (plan.model().is_some_and(|model| model != workload), plan.has_node_sessions());
    let mut given_up: sorted::Map<ClientId, &Operation<AnyService>> = sorted::Map::new();
    let (mut lines, mut invocations) = (1, Vec::with_capacity(history.len()));
    for (moment, operation, begins) in events {
        let (client, completed) = (operation.id.client, matches!(operation.outcome, Outcome::Ok { .. }));
        lines += 1;
        if begins {
            if let Some(before) = given_up.remove(&client) {
                writeln!(out, "{}", gave_up(before))?;
                lines += 1;
            }
            if !completed {
                given_up.insert(client, operation);
            }
            invocations.push(lines);
        }
        // An operation without a response may have reached any node, so it joins no node's session.
        let process =
            if node_sessions && completed { format!("{client}@{}", operation.node) } else { client.to_string() };
        let ret = match &operation.outcome {
            Outcome::Ok { ret, .. } if !begins => Some(ret),
            _ => None,
        };
        let (f, key, value) = call(&operation.op, ret, as_model);
        let line = Line { r#type: if begins { "invoke" } else { "ok" }, process, f, key, value, time: moment.at };
        serde_json::to_writer(&mut *out, &line)?;
        out.write_all(b"\n")?;
    }
    given_up.values().try_for_each(|operation| writeln!(out, "{}", gave_up(operation)))?;
    Ok(invocations)
}

/// An invocation or a response.
#[derive(Serialize)]
struct Line {
    r#type: &'static str,
    process: String,
    f: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<Json>,
    value: Json,
    time: Instant,
}

/// Returns the model for the check, if all operations are of one kind.
fn model(history: &History<AnyService>, workload: &'static str) -> Option<&'static str> {
    let name = |operation: &Operation<AnyService>| model_of(&operation.op, workload);
    let first = history.first().map(name)?;
    history.iter().all(|operation| name(operation) == first).then_some(first)
}

/// Returns the model that has an operation of this workload.
pub fn model_of(op: &Op, workload: &'static str) -> &'static str {
    match op {
        Op::Shipped(any::Op::Register(_)) => "register",
        Op::Shipped(any::Op::Kv(_)) => "kv",
        Op::Shipped(any::Op::Counter(_)) => "counter",
        Op::Shipped(any::Op::List(_)) => "list",
        Op::Shipped(any::Op::Consensus(_)) => "consensus",
        Op::Shipped(any::Op::Lists(_)) => "list-append",
        Op::Shipped(any::Op::Files(_)) => "files",
        Op::Shipped(any::Op::Queue(_)) => "queue",
        Op::Own(_) => workload,
    }
}

/// Returns `f`, `key` and `value` of an invocation, or of a response if there is a result. With
/// `as_model`, a custom operation is written for a built-in model.
fn call(op: &Op, ret: Option<&Ret>, as_model: bool) -> (String, Option<Json>, Json) {
    let (Asked { f, key, value: argument }, result) = match op {
        Op::Shipped(any::Op::Lists(op)) => {
            let ret = if let Some(Ret::Shipped(any::Ret::Lists(ret))) = ret { Some(ret) } else { None };
            return ("txn".to_owned(), None, steps(op, ret));
        }
        Op::Shipped(_) => {
            let asked = asked(&op.to_string()).expect("operations are read as they are shown");
            let ret = ret.map(|ret| answered(&asked.f, &ret.to_string()).expect("answers are read as they are shown"));
            (asked, ret)
        }
        Op::Own(own) if as_model => {
            let key = AnyService::key(op);
            let value = match ret {
                Some(Ret::Own(ret)) => as_model::fields(ret),
                _ => as_model::argument(own, key),
            };
            return (own_asked(&op.to_string()).f, Some(json!(key)), value);
        }
        Op::Own(_) => (own_asked(&op.to_string()), ret.map(|ret| own_word(&ret.to_string()))),
    };
    (f, Some(if key.is_empty() { Json::Null } else { key.into() }), value(&result.unwrap_or(argument)))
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
