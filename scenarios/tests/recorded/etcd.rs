//! Tests the reports of etcd's robustness tests.

use std::fs;

use serde_json::{Value, json};

use super::{assert_all, assert_path};
use crate::common::{file, folder};

/// The input and the output of an operation.
type Exchange = (Value, Value);

/// Returns a line for each operation. The `n`-th runs alone, and a failed one never returns.
fn lines(operations: &[Exchange]) -> Vec<String> {
    let line = |(n, (input, output)): (usize, &Exchange)| {
        let end = if output["Error"].is_string() { 0 } else { 10 * n + 5 };
        format!("{}\n", json!({"ClientId": n, "Input": input, "Call": 10 * n + 1, "Output": output, "Return": end}))
    };
    operations.iter().enumerate().map(line).collect()
}

fn put_step(key: &str, value: &str, lease: i64) -> Value {
    json!({
        "Type": "put-operation",
        "Range": {"Start": "", "End": "", "Limit": 0},
        "Put": {"Key": key, "Value": {"Value": value, "Hash": 0}, "LeaseID": lease},
        "Delete": {"Key": ""},
    })
}

fn txn(request: Value, failure: bool, results: Value, revision: u64) -> Exchange {
    (
        json!({"Type": "txn", "LeaseGrant": null, "LeaseRevoke": null, "Range": null, "Txn": request}),
        json!({"Txn": {"Failure": failure, "Results": results}, "Range": null, "Revision": revision}),
    )
}

fn single(step: Value, deleted: u64, revision: u64) -> Exchange {
    let request = json!({"Conditions": null, "OperationsOnSuccess": [step], "OperationsOnFailure": null});
    txn(request, false, json!([{"KVs": null, "Count": 0, "Deleted": deleted}]), revision)
}

fn put(key: &str, value: &str, revision: u64) -> Exchange {
    single(put_step(key, value, 0), 0, revision)
}

fn entry(key: &str, value: &str, revision: u64) -> Value {
    json!({"Key": key, "Value": {"Value": value}, "ModRevision": revision})
}

fn range(options: Value, entries: &[Value], count: usize, revision: u64) -> Exchange {
    (
        json!({"Type": "range", "Range": options}),
        json!({"Range": {"KVs": entries, "Count": count}, "Revision": revision}),
    )
}

fn get(key: &str, entries: &[Value], revision: u64) -> Exchange {
    range(json!({"Start": key, "End": "", "Limit": 0, "Revision": 0}), entries, entries.len(), revision)
}

fn lease(kind: &str, field: &str, revision: u64) -> Exchange {
    (json!({"Type": kind, field: {"LeaseID": 7}}), json!({field: {}, "Revision": revision}))
}

#[test]
fn values_revisions_conditions_and_leases_are_checked() {
    let case = |rest: &[Exchange], code, part| (lines(&[&[put("a", "1", 2)], rest].concat()).concat(), "", code, part);
    let a = [entry("a", "1", 2)];
    let failed = (put("b", "2", 0).0, json!({"Revision": 0, "Error": "context deadline exceeded"}));
    let update = |condition: Value, failure: bool| {
        let read = json!({"Type": "range-operation", "Range": {"Start": "a"}});
        let request = json!({
            "Conditions": [condition], "OperationsOnSuccess": [put_step("a", "2", 0)], "OperationsOnFailure": [read],
        });
        let result = if failure { json!({"KVs": a, "Count": 1}) } else { json!({}) };
        txn(request, failure, json!([result]), if failure { 2 } else { 3 })
    };
    let delete =
        |deleted, revision| single(json!({"Type": "delete-operation", "Delete": {"Key": "a"}}), deleted, revision);
    let leased = |last: Exchange| {
        let (grant, revoke) = (lease("leaseGrant", "LeaseGrant", 2), lease("leaseRevoke", "LeaseRevoke", 4));
        [grant, single(put_step("a", "2", 7), 0, 3), revoke, last]
    };
    let list = |count| range(json!({"Start": "a", "End": "c", "Limit": 1}), &a, count, 3);
    let past = |at, revision| range(json!({"Start": "a", "Revision": at}), &a, 1, revision);
    let versioned = |version| [json!({"Key": "a", "Value": {"Value": "1"}, "ModRevision": 2, "Version": version})];
    let hashed = |hash: u32| [json!({"Key": "a", "Value": {"Hash": hash}, "ModRevision": 3})];
    let long = "abcdefghijklmnopqrstuvwxyz";
    let compact = (json!({"Type": "compact", "Compact": {"Revision": 2}}), json!({"Compact": {}, "Revision": -1}));
    assert_all(
        "recorded-etcd",
        &[
            case(&[compact, get("a", &a, 2)], 0, "watches, compaction and"),
            case(&[get("a", &[], 1)], 1, "expected a revision of at least 2"),
            case(&[get("a", &[], 2)], 1, "expected revision 2 (a=\"1\"@2)"),
            case(&[put("b", "2", 2)], 1, "expected a revision of at least 3"),
            case(&[get("a", &[entry("a", "9", 2)], 2)], 1, "the effect of the write at revision 2"),
            (lines(&[put("a", "1", 2), put("b", "2", 2)]).concat().replace(":11,", ":2,"), "", 1, "no other write has"),
            case(&[failed.clone(), get("a", &a, 3), get("b", &[entry("b", "2", 3)], 3)], 0, "4 operations"),
            case(&[failed, get("a", &a, 3), get("b", &[], 3)], 1, "range \"b\""),
            case(&[update(json!({"Key": "a", "ExpectedRevision": 2}), false)], 0, "etcd"),
            case(&[update(json!({"Key": "a", "ExpectedRevision": 0}), true)], 0, "etcd"),
            case(&[update(json!({"Key": "a", "ExpectedRevision": 0}), false)], 1, "expected revision 2 failed"),
            case(&[update(json!({"Key": "a", "ExpectedVersion": 1}), false)], 0, "etcd"),
            case(&[update(json!({"Key": "a", "ExpectedVersion": 2}), false)], 1, "failed"),
            case(&[delete(1, 3), delete(0, 3)], 0, "etcd"),
            case(&[delete(1, 3), delete(1, 4)], 1, "expected revision 3"),
            case(&leased(get("a", &[], 4)), 0, "5 operations"),
            case(&leased(get("a", &[entry("a", "2", 3)], 4)), 1, "not linearizable"),
            case(&[put("b", "2", 3), list(2)], 0, "etcd"),
            case(&[put("b", "2", 3), list(1)], 1, "count 2"),
            case(&[put("a", "2", 3), past(2, 3)], 0, "etcd"),
            case(&[put("a", "2", 3), past(3, 3)], 1, "the write at revision 3"),
            case(&[past(3, 2)], 1, "failed"),
            case(&[get("a", &versioned(1), 2)], 0, "etcd"),
            case(&[get("a", &versioned(2), 2)], 1, "@2 v1"),
            case(&[put("a", long, 3), get("a", &hashed(0xb0bc_0c82), 3)], 0, "etcd"),
            case(&[put("a", long, 3), get("a", &hashed(1), 3)], 1, "not linearizable"),
            case(&[range(json!({"Start": "a", "Descending": true}), &a, 1, 2)], 2, "option `Descending`"),
        ],
    );
}

#[test]
fn the_clients_of_a_report_form_one_history() {
    let folder = folder("recorded-report");
    let report = folder.to_str().expect("text");
    let write = |directory: &str, name: &str, text: &str| {
        fs::create_dir_all(folder.join(directory)).expect("a directory");
        file(&folder.join(directory), name, text)
    };
    let history = lines(&[put("a", "1", 2), get("a", &[entry("a", "1", 2)], 2), get("a", &[], 2)]);
    write("client-1", "watch.json", "{\"Request\":{},\"Responses\":[]}");
    write("server-etcd-0", "server.log", "started");
    let writer = write("client-2", "operations.json", &history[0]);
    let indented = format!("{:#}", history[1].parse::<Value>().expect("JSON"));
    let reader = write("client-10", "operations.json", &indented);
    assert_path(report, "", 0, "merged 2 clients");
    assert!(!assert_path(&reader, &writer, 0, "2 operations").contains("2 histories"));
    write("client-3", "operations.json", &history[2]);
    assert_path(report, "", 1, "by process client-3 (line 1)");
    write("client-3", "operations.json", &(history[2].clone() + "{"));
    assert_path(report, "", 2, "client-3/operations.json:2");
}
