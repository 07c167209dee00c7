use serde_json::{Value, json};

use super::*;
use crate::recording::tests::read;
use crate::recording::{Reader, random};
use crate::{Style, causal_slice};

const MS: u64 = 1_000_000;

fn crash(id: u64, node: &str, unsynced: Value) -> Value {
    let what = format!("{{ node = \"{node}\", disk = \"exact\", keep = \"0%\", torn = false, max-down = \"any\" }}");
    json!({ "t": id * MS, "id": id, "kind": "fault", "fault": "crash", "what": what, "number": id, "on": [node], "down": [node],
        "effects": [{ "loses": node, "unsynced": unsynced, "durable": 0, "torn": false }] })
}

/// A write that is acknowledged before it is synced, lost in a crash, and missed by a read. Between
/// them, `noise` events of another node change its state.
fn lost_write(noise: u64) -> Recording {
    read_with(Reader::new(), &lost_write_lines(noise))
}

fn read_with(mut reader: Reader, lines: &[Value]) -> Recording {
    reader.line(&json!({ "trace": 1, "scenario": "a.toml", "protocol": "raft", "seed": 7 })).unwrap();
    lines.iter().for_each(|line| reader.line(line).unwrap());
    reader.finish().unwrap()
}

fn lost_write_lines(noise: u64) -> Vec<Value> {
    let record = json!({ "entry": { "key": "k1", "value": 7 } });
    let mut lines = vec![
        json!({ "t": MS, "id": 1, "kind": "ask", "client": "c1", "operation": "c1#1", "op": "put k1 7" }),
        json!({ "t": 2 * MS, "id": 2, "cause": 1, "kind": "request", "node": "n1", "request": "c1#1", "op": "put k1 7",
            "effects": [{ "send": "n2", "msg": "Store", "body": { "store": { "call": 99, "key": "k1", "value": 7 } } }] }),
        json!({ "t": 3 * MS, "id": 3, "cause": 2, "kind": "message", "node": "n2", "from": "n1", "msg": "Store",
            "body": { "store": { "call": 99, "key": "k1", "value": 7 } }, "now": { "role": "peer" }, "details": { "k1": "7" },
            "effects": [{ "write": record }, "reply c1#1: ok"] }),
        json!({ "t": 4 * MS + 17, "id": 4, "cause": 3, "kind": "answer", "request": "c1#1", "ret": "ok" }),
        crash(5, "n2", json!([record])),
        json!({ "t": 6 * MS, "id": 6, "kind": "boot", "node": "n2", "life": 2, "records": 0, "now": { "role": "peer" }, "details": { "k1": "none" } }),
    ];
    let tick = |id: u64| json!({ "t": id * MS, "id": id, "kind": "timer", "node": "n3", "timer": "Tick", "now": { "commit": id } });
    lines.extend((7..7 + noise).map(tick));
    let [ask, served, end] = [7, 8, 9].map(|id| id + noise);
    let violation = json!({ "check": "linearizability", "property": "get", "at": end * MS, "story": ["It is so."] });
    let history = json!({ "culprit": "c1#2", "story": ["c1#1"], "order": ["c1#1"], "expected": ["7"] });
    let footer = json!({ "verdict": { "violation": violation }, "digest": "", "events": end + 5, "end": end * MS, "history": history });
    lines.extend([
        json!({ "t": ask * MS, "id": ask, "kind": "ask", "client": "c1", "operation": "c1#2", "op": "get k1" }),
        json!({ "t": served * MS, "id": served, "cause": ask, "kind": "request", "node": "n2", "request": "c1#2", "op": "get k1",
            "effects": ["reply c1#2: none"] }),
        json!({ "t": end * MS, "id": end, "cause": served, "kind": "answer", "request": "c1#2", "ret": "none" }),
        footer,
    ]);
    lines
}

fn steps(explanation: &Explanation) -> Vec<&str> {
    explanation.rows.iter().filter_map(|row| Some(row.step.as_ref()?.1.as_str())).collect()
}

#[test]
fn the_terminal_shows_the_rows_and_explains_the_decisive_ones() {
    let recording = lost_write(0);
    insta::assert_snapshot!(causal_slice(&recording, 100, Style::Plain));
    let narrow = causal_slice(&recording, 50, Style::Plain);
    assert!(narrow.lines().all(|line| line.chars().count() <= 50), "{narrow}");
}

#[test]
fn unrelated_events_displace_no_decisive_one() {
    let [quiet, noisy] = [0, 5_000].map(|noise| {
        let recording = lost_write(noise);
        explain(&recording).unwrap()
    });
    assert_eq!(steps(&quiet), steps(&noisy));
    assert!(steps(&noisy).len() == 6 && noisy.rows.len() <= ranking::ROWS, "{:?}", steps(&noisy));
}

#[test]
fn a_trace_without_expected_values_is_explained() {
    let summary = explain(&Recording { expected: Vec::new(), ..lost_write(0) }).unwrap().summary;
    assert_eq!((summary.expected, summary.actual.as_deref()), (None, Some("none")));
    assert_eq!(summary.faults, ["crash n2 at 5ms"]);
}

#[test]
fn anomalies_are_named_by_the_results() {
    let anomaly = |operations: &[(&str, &str)], expected: &str| {
        let mut lines = Vec::new();
        for (number, (op, ret)) in (1_u64..).zip(operations) {
            let (id, name) = (2 * number, format!("c1#{number}"));
            lines.push(json!({ "t": id, "id": id, "kind": "ask", "client": "c1", "operation": name, "op": op }));
            lines.push(json!({ "t": id + 1, "id": id + 1, "kind": "answer", "request": name, "ret": ret }));
        }
        let violation = json!({ "check": "linearizability", "property": "p", "at": 99, "story": [] });
        let history = json!({ "culprit": format!("c1#{}", operations.len()), "expected": [expected] });
        let footer = json!({ "verdict": { "violation": violation }, "history": history });
        explain(&read(&[lines, vec![footer]].concat())).unwrap().summary.anomaly
    };
    assert_eq!(anomaly(&[("put k1 1", "ok"), ("put k1 2", "ok"), ("get k1", "1")], "2"), "Stale read");
    assert_eq!(anomaly(&[("put k2 5", "ok"), ("get k1", "5")], "none"), "Non-linearizable read");
    assert_eq!(anomaly(&[("add k1 2", "2"), ("add k1 1", "1")], "3"), "Lost update");
    assert_eq!(anomaly(&[("add k1 1", "2")], "1"), "Update applied more than once");
    assert_eq!(anomaly(&[("enqueue k1 7", "ok"), ("dequeue k1", "empty")], "7"), "Lost message");
    assert_eq!(anomaly(&[("dequeue k1", "7"), ("dequeue k1", "7")], "empty"), "Duplicate delivery");
    assert_eq!(anomaly(&[("rename a b", "missing")], "ok"), "Non-linearizable result");
}

#[test]
fn a_program_is_explained_by_its_log_and_its_lost_file_operations() {
    let log = |id: u64, line: &str| json!({ "t": id * MS, "id": id, "kind": "timer", "node": "n1", "timer": "Wakeup", "effects": [format!("log: {line}")] });
    let packet = |id: u64| json!({ "t": id * MS, "id": id, "cause": id - 1, "kind": "message", "node": "n1", "from": "n2", "msg": "peer", "body": { "packet": "tcp" } });
    let mut lines = vec![log(1, "2025-01-01 00:00:00.1 listening on port 80")];
    lines.push(crash(2, "n1", json!(["3 writes to wal: 90 bytes, the first at offset 7"])));
    lines.push(json!({ "t": 3 * MS, "id": 3, "kind": "boot", "node": "n1", "life": 2, "records": 0 }));
    lines.extend([
        log(4, "2025-01-01 00:00:04.1 listening on port 80"),
        log(5, "2025-01-01 00:00:05.1 recovered 0 entries"),
    ]);
    lines.extend((6..200).map(packet));
    lines.push(log(200, "panic: entry 3 is missing"));
    let violation = json!({ "check": "panic", "property": "exit", "at": 200 * MS, "story": [] });
    lines.push(json!({ "verdict": { "violation": violation } }));
    let explanation = explain(&read(&lines)).unwrap();
    let expected = [
        "Fault: crash n1. n1 loses unsynced data: 3 writes to wal: 90 bytes.",
        "n1 restarts with 0 records on disk.",
        "n1 logs: recovered 0 entries.",
        "n1 logs: panic: entry 3 is missing. The check fails here.",
    ];
    assert_eq!(steps(&explanation), expected);
    assert!(explanation.rows.iter().all(|row| row.label != "peer"));
}

#[test]
fn every_slice_has_its_violation_and_conflicts_and_is_the_same_everywhere() {
    let mut violated = 0;
    for recording in (0..40).map(|seed| random::recording(seed, 300)) {
        let Some(Explanation { rows, lanes, .. }) = explain(&recording) else { continue };
        violated += 1;
        let violation = recording.violation().unwrap();
        let numbered = |place: &Place| rows.iter().any(|row| row.event == *place && row.step.is_some());
        assert!(violation.against.iter().chain(&violation.event).all(numbered));
        assert_eq!(rows.iter().map(|row| row.event).collect::<Vec<_>>(), recording.telling());
        assert!(rows.iter().filter_map(|row| row.step.as_ref()).zip(1..).all(|(step, number)| step.0 == number));
        assert!(rows.iter().all(|row| row.lifelines.len() == lanes.len()));
        let text = causal_slice(&recording, 80, Style::Plain);
        assert!(!text.contains(|letter: char| letter.is_control() && letter != '\n'), "{text:?}");
    }
    assert!(violated > 5, "{violated}");
}

#[test]
fn faults_have_keys_and_no_defaults() {
    let crash =
        r#"{ node = ["n1", "n2"], disk = "exact", keep = "50%", torn = false, after-effects = 0, max-down = "any" }"#;
    assert_eq!(faults::label("crash", crash), "crash n1, n2 (keep=50%)");
    assert_eq!(
        faults::label("cut", r#"{ from = "n1", to = "n2", both = true, message = "A, B" }"#),
        "cut n1 ↔ n2 (message=A, B)"
    );
    assert_eq!(faults::label("custom", r#"{ node = "n1", by = 0 }"#), "custom n1 (by=0)");
    assert_eq!(faults::label("odd", "no table"), "odd no table");
    let line = r#"crash = { node = "n2", disk = "exact", keep = "0%", torn = false, at = "1s" } (over by 2s)"#;
    assert_eq!(faults::without_defaults(line), r#"crash = { node = "n2", disk = "exact", at = "1s" } (over by 2s)"#);
    assert_eq!(faults::without_defaults("… and 3 more"), "… and 3 more");
}

#[test]
fn an_isolation_is_drawn_on_its_target_alone() {
    let isolate = json!({ "t": 1, "id": 1, "kind": "fault", "fault": "isolate", "what": "{ node = \"n2\" }", "on": ["n1", "n2", "n21"] });
    let recording = read(&[isolate]);
    assert_eq!(faults::targets(&recording, &recording.faults[0]), [LaneAt(1)]);
}

#[test]
fn contents_lose_their_envelopes_and_groups_count_from_one() {
    let body = |mut message: Value, several: bool| {
        contents::number_groups(&mut message, several);
        contents::body(&message, 80)
    };
    let vote = json!({ "msg": "RequestVote/3", "body": { "group": [2, { "request-vote": { "last": { "term": 2, "index": 7 } } }] } });
    assert_eq!(body(vote, true), "last 7@2");
    let call = json!({ "msg": "Call", "body": { "call": { "call": 12345, "group": 0, "op": { "step": { "abort": "c1#1" } } } } });
    assert_eq!((body(call.clone(), true), body(call, false)), ("abort c1#1".into(), "abort c1#1".into()));
    assert_eq!(body(json!({ "msg": "Ack", "body": "(1.2) #12 of 2316e25f" }), false), "(1.2)");
}

#[test]
fn lanes_are_named_by_what_their_nodes_do() {
    let event = |id: u64, kind: &str, node: &str, role: &str, effects: Value| json!({ "t": id, "id": id, "kind": kind, "node": node, "now": { "role": role }, "effects": effects });
    let mut grouped = event(4, "timer", "n4", "leader", json!([]));
    grouped["details"] = json!({ "leaders": "n4 in 1, none in 0" });
    let recording = read(&[
        event(1, "timer", "n1", "follower", json!([])),
        event(2, "timer", "n2", "peer", json!([{ "write": 1 }])),
        event(3, "request", "n3", "peer", json!([{ "send": "n2", "msg": "Write", "body": { "write": 1 } }])),
        grouped,
    ]);
    assert_eq!(lanes::kinds(&recording), ["server", "storage", "front end", "groups 1–2", ""]);
}

#[test]
fn a_second_pass_recovers_the_details_of_early_decisive_events() {
    let (lines, limit) = (lost_write_lines(3000), 2000);
    let mut whole = read_with(Reader::new(), &lines);
    let mut first = read_with(Reader::with_last_details(limit), &lines);
    let details = |recording: &Recording| recording.events.iter().filter(|event| !event.detail.is_empty()).count();
    assert!(details(&first) < 200 && details(&first) + first.omitted.count == details(&whole));
    assert_eq!(first.events[2].detail, "", "the lost write");

    let second = read_with(first.focus_on_violation(limit).unwrap(), &lines);
    assert!(details(&second) < 600);
    assert_eq!(steps(&explain(&second).unwrap()), steps(&explain(&whole).unwrap()));
    assert!(whole.focus_on_violation(limit).is_none());

    let with_reserve = |bytes: usize| read_with(Reader::with_last_details(limit).with_reserve(bytes), &lines);
    assert!(with_reserve(limit).focus_on_violation(limit).is_some(), "the reserve is too small");
    let mut regained = with_reserve(usize::MAX);
    assert!(regained.focus_on_violation(limit).is_none() && regained == second);
}

#[test]
fn messages_name_their_group_only_if_there_are_several() {
    let label = |mut message: Value, several: bool| {
        contents::number_groups(&mut message, several);
        contents::label(&message)
    };
    let vote = |name: &str, group: u64| json!({ "msg": name, "body": { "group": [group, { "vote": true }] } });
    assert_eq!([label(vote("Vote", 0), true), label(vote("Vote/3", 2), true)], ["Vote/g1", "Vote/g3"]);
    let call = json!({ "msg": "Call", "body": { "call": { "group": 1, "op": { "step": { "abort": "c1#1" } } } } });
    assert_eq!(
        [label(call.clone(), true), label(call, false), label(vote("Vote", 0), false)],
        ["abort/g2", "abort", "Vote"]
    );
}

#[test]
fn replication_does_not_displace_the_messages_of_an_application() {
    let message = |id: u64| {
        let (name, body) =
            if id <= 12 { ("Take", json!({ "layer": id })) } else { ("Append", json!({ "group": [0, id] })) };
        let (node, from) = if id.is_multiple_of(2) { ("n1", "n2") } else { ("n2", "n1") };
        let effects = if id <= 12 { json!([]) } else { json!([{ "write": { "group": [0, id] } }]) };
        json!({ "t": id, "id": id, "cause": id - 1, "kind": "message", "node": node, "from": from, "msg": name, "body": body, "effects": effects })
    };
    let violation = json!({ "check": "invariant", "property": "p", "at": 60, "story": ["It is so."] });
    let lines: Vec<Value> = (1..=60).map(message).chain([json!({ "verdict": { "violation": violation } })]).collect();
    let rows = explain(&read(&lines)).unwrap().rows;
    let count = |label: &str| rows.iter().filter(|row| row.label == label).count();
    assert_eq!((count("Take"), count("Append")), (12, 5));
}

#[test]
fn alternatives_are_listed_with_one_conjunction() {
    let list = |values: &[&str]| alternatives(&values.iter().map(|value| (*value).to_owned()).collect::<Vec<_>>());
    assert_eq!([list(&["1"]), list(&["1", "2"]), list(&["1", "2", "3"])], ["1", "1 or 2", "1, 2 or 3"]);
    assert_eq!(list(&["[]", "[1, 2]", "[2]"]), "[]; [1, 2] or [2]");
}

#[test]
fn the_faults_of_disks_exist() {
    assert!(super::faults::DISK.iter().all(|name| super::faults::built_in(name).is_some()));
}
