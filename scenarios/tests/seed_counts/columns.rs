//! Selected columns agree with a computation from traces, for any number of jobs or shards.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value;

use super::{assert_has, project, row, text};
use crate::common::{ROOT, json_in};

const SEEDS: u64 = 4;

const RESTART: &str = r#"
protocol = "raft"
nodes = 3
duration = "4s"
seeds = "0..4"
raft = { batch = 4, window = 1, elections = "plain" }
clients.count = 3
fault = [
    { campaign = { node = "n1", at = "1ms" } },
    { slow-link = { from = "c2", to = "all", by = "20ms", at = "0s", permanent = true } },
    { crash = { node = "n3", at = "1s", for = "2s" } },
]
"#;

fn trace(directory: &Path, seed: u64) -> Vec<Value> {
    text(directory, &format!("replay s.toml --seed={seed} --trace=t.ndjson"), 0);
    let lines = std::fs::read_to_string(directory.join("t.ndjson")).expect("a trace");
    lines.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

/// Returns the figures of a run of `RESTART`.
fn from_trace(lines: &[Value]) -> BTreeMap<&'static str, u64> {
    let number = |value: &Value| value.as_u64().expect("a number");
    let (mut figures, mut invoked, mut latencies) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
    let (mut commit, mut applied, mut backlog, mut first_request) = (0, 0, None, None);
    for line in lines.iter().filter(|line| line["t"].is_u64()) {
        let now = number(&line["t"]);
        // After the duration, only the requests in flight are measured.
        let is_measured = now < 4_000_000_000;
        if line["kind"] == "ask" && is_measured {
            invoked.insert(line["operation"].to_string(), now);
            first_request.get_or_insert(now);
        }
        let operation =
            line["request"].as_str().and_then(|request| request.split('.').next()).map(|id| format!("\"{id}\""));
        if line["kind"] == "answer"
            && line["ret"] != "rejected"
            && let Some((id, start)) = operation.and_then(|id| invoked.remove_entry(&id))
        {
            figures.entry("startup").or_insert(now - first_request.expect("a request"));
            latencies.extend(id.starts_with("\"c2").then_some(now - start));
        }
        if !is_measured {
            continue;
        }
        commit = commit.max(line["now"]["commit"].as_u64().unwrap_or(0));
        if line["node"] == "n3" && line["now"].is_object() {
            applied = number(&line["now"]["applied"]);
            backlog = backlog.or((line["life"] == 2).then_some((now, commit)));
            if let Some((since, _)) = backlog.filter(|(_, entries)| applied >= *entries) {
                figures.entry("catch-up:n3").or_insert(now - since);
            }
        }
    }
    figures.extend([("lag:n3", commit - applied), ("completed-ops:c2", latencies.len() as u64)]);
    latencies.sort_unstable();
    figures.insert("p50:c2", latencies[latencies.len() / 2]);
    figures
}

#[test]
fn figures_agree_with_the_traces() {
    let directory = project("columns-traces", RESTART);
    let runs = Vec::from_iter((0..SEEDS).map(|seed| from_trace(&trace(&directory, seed))));
    let columns =
        row(&directory, "run s.toml --columns=startup,catch-up:nodes,lag:n3,completed-ops:clients,p50:c2")["columns"]
            .take();
    assert_eq!(runs[0].len(), 5, "{runs:?}");
    for name in runs[0].keys() {
        let (expected, found) = (runs.iter().map(|run| run[name]).max().expect("runs"), &columns[name]);
        // The median of an even number of waits may be either of the middle ones.
        let tolerance = if *name == "p50:c2" { expected / 20 } else { 0 };
        assert!(
            found["max"].as_u64().is_some_and(|max| max.abs_diff(expected) <= tolerance),
            "{name}: {expected}, not {found}"
        );
        assert_eq!(found["count"], SEEDS, "{name}");
    }
    assert!(columns.get("catch-up:n1").is_none(), "the leader has never been away");
}

#[test]
fn a_stall_shows_in_the_percentiles_by_its_share_of_the_time() {
    let scenario = "protocol = 'raft'\nnodes = 1\nduration = '4s'\nseeds = '0..1'\nclients.count = 1\n\
                    fault = [{ pause = { node = 'n1', at = '2s', for = '300ms', max-down = 'any' } }]";
    let columns = row(&project("columns-tail", scenario), "run s.toml --columns=p90,p99")["columns"].take();
    let millis = |name: &str| columns[name]["max"].as_u64().expect(name) / 1_000_000;
    assert!(millis("p90") < 50 && millis("p99") > 250, "{columns}");
}

#[test]
fn a_node_that_has_missed_its_removal_is_no_member() {
    let scenario = r#"
        nodes = 5
        duration = "5s"
        seeds = "0..2"
        clients = { count = 1, timeout = "100ms" }
        fault = [
            { campaign = { node = "n1", at = "1ms" } },
            { crash = { node = "n4", at = "500ms", for = "2s" } },
            { crash = { node = "n5", at = "500ms", permanent = true } },
            { reconfigure = { node = "leader", members = ["n1", "n2", "n3"], at = "1s" } },
            { partition = { groups = [["n1", "n4", "n5"], ["n2", "n3"]], at = "3s", for = "1500ms" } },
        ]
    "#;
    for protocol in ["protocol = 'raft'\nraft.membership = 'joint'", "protocol = 'paxos'\npaxos.alpha = 3"] {
        let directory = project("columns-removed", &format!("{protocol}{scenario}"));
        let columns = row(&directory, "run s.toml --columns=failover,catch-up:nodes")["columns"].take();
        assert_eq!(columns["failover"]["count"], 2, "{protocol}: {columns}");
        assert!(columns.get("catch-up:n1").is_some() && columns.get("catch-up:n4").is_none(), "{protocol}: {columns}");
    }
}

#[test]
fn a_removed_node_is_no_voter_in_a_later_change() {
    let scenario = r#"
        protocol = "raft"
        nodes = 5
        duration = "6s"
        seeds = "0..2"
        raft.membership = "joint"
        clients = { count = 1, script = ["c1→n1 200ms get k1"] }
        fault = [
            { campaign = { node = "n1", at = "1ms" } },
            { isolate = { node = ["n4", "n5"], at = "1s", permanent = true } },
            { reconfigure = { node = "n1", members = ["n1", "n2", "n3"], at = "2s" } },
            { reconfigure = { node = "n1", members = ["n2", "n3"], at = "3s" } },
        ]
        expect.bounds = "failover <= 1s"
    "#;
    text(&project("columns-removed-twice", scenario), "run s.toml", 0);
}

#[test]
fn keys_and_counters_agree_with_the_replay() {
    let (root, scenario) = (Path::new(ROOT), "scenarios/ring/join.toml --seed=1");
    let summary = json_in(root, &format!("replay {scenario}"))["summary"].take();
    let sweep = row(
        root,
        &format!(
            "run {scenario} --columns=keys-moved,keys-stored:n6,messages-sent,messages-sent:nodes,messages-sent:clients"
        ),
    );
    let value = |name: &str| sweep["columns"][name]["value"].as_u64().expect(name);
    assert_eq!(
        (summary["keys-moved"].as_u64(), summary["keys-stored"]["n6"].as_u64()),
        (Some(value("keys-moved")), Some(value("keys-stored:n6")))
    );
    let shares = row(root, &format!("run {scenario} --columns=requests,messages/op:n2,messages-sent:n2,completed-ops"))
        ["columns"]
        .take();
    let max = |name: &str| shares[name]["max"].as_u64().expect(name);
    assert_eq!(max("messages/op:n2"), (1_000 * max("messages-sent:n2")).div_ceil(max("completed-ops")));
    assert_eq!(max("requests"), (1..=4).map(|client| value(&format!("messages-sent:c{client}"))).sum::<u64>());
    let heads = sweep["columns"].as_object().expect("columns").keys();
    let of_each: u64 = heads.filter(|head| head.starts_with("messages-sent:")).map(|head| value(head)).sum();
    assert_eq!(of_each, value("messages-sent"));
    // The counter also has those of the final reads.
    let all = sweep["coverage"]["messages-sent"].as_u64().expect("a count");
    assert!((of_each..of_each + of_each / 4).contains(&all), "{all} against {of_each}");
}

#[test]
fn jobs_and_shards_change_no_column_and_no_share() {
    let scenario = format!(
        "columns = ['max catch-up', 'p99:clients', 'elections:nodes']\n{RESTART}expect.bounds = ['lag <= 0 in 20%']"
    );
    let directory = project("columns-shards", &scenario);
    let pick = |row: Value| {
        [&row["columns"], &row["remarks"], &row["outcome"], &row["violations"][0]["story"]].map(Value::clone)
    };
    let whole = pick(row(&directory, "run s.toml --jobs=1"));
    assert!(whole[0]["elections:n1"]["mean"] == 1 && whole[0]["elections:n2"]["count"] == SEEDS, "{whole:?}");
    assert_eq!(pick(row(&directory, "run s.toml --jobs=3")), whole);
    (1..=3).for_each(|shard| {
        drop(crate::common::json_in(&directory, &format!("run s.toml --shard={shard}/3 --out=shards")))
    });
    assert_eq!(pick(row(&directory, "merge shards")), whole);
}

#[test]
fn columns_reach_every_report_and_unknown_ones_are_rejected() {
    let directory = project("columns-reports", RESTART);
    let printed = text(&directory, "run s.toml --columns=max-catch-up:n3,failover --junit=j.xml --report=r.md", 0);
    assert_has(&printed, &["max catch-up:n3 failover result"]);
    for file in ["j.xml", "r.md"] {
        assert_has(&std::fs::read_to_string(directory.join(file)).expect("a report"), &["max catch-up:n3"]);
    }
    assert_has(&text(&directory, "run s.toml --nodes=3,4 --columns=lag:n4", 0), &["nodes=3: no seed has `lag:n4`"]);
    assert_has(&text(&directory, "run s.toml --columns=failovers", 2), &["did you mean `failover`?"]);
    assert_has(&text(&directory, "run s.toml --set=columns=[p50:n1]", 2), &["is not measured for each node"]);
    let late = row(&directory, "run s.toml --columns=catch-up --duration=3010ms");
    assert!(late["columns"]["catch-up"]["min"].as_u64() > Some(100_000_000), "it is measured to its end: {late}");
}

#[test]
fn an_invalid_row_does_not_stop_the_others() {
    let directory = project("columns-invalid-row", RESTART);
    let line = "run s.toml --set=raft.heartbeat=20ms,200ms,50ms";
    assert_has(
        &text(&directory, line, 2),
        &["runs of 2 scenarios:", "in the row s.toml --set raft.heartbeat=200ms", "not tested the invalid rows"],
    );
    assert!(!text(&directory, &format!("{line} --shard=1/2"), 2).contains("shard 1/2 of"));
}

#[test]
fn an_operators_command_does_not_end_the_start_up() {
    let directory = project("columns-startup", RESTART);
    let line = "run s.toml --set=network.delay=30ms --set=network.client-delay=1ms --set=clients.reads=0 --columns=startup,outage";
    let columns = row(&directory, line)["columns"].take();
    assert!(columns["outage"]["max"].as_u64() < columns["startup"]["min"].as_u64(), "{columns}");
}
