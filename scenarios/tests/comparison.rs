//! `--set`, and the figures by which a sweep compares configurations.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::common::{command, file, folder, json_in};
use crate::quick::{expect, project};

const FAULT_AT: u64 = 1_000_000_000;

fn failover(name: &str) -> PathBuf {
    let directory = folder(name);
    let text = "protocol = 'raft'\nnodes = 3\nduration = '2500ms'\nseeds = '0..3'\n[raft]\nheartbeat = '40ms'\n\
        [clients]\ncount = 1\n[[fault]]\ncrash = { node = 'leader', at = '1s' }";
    file(&directory, "s.toml", text);
    directory
}

/// Returns one field of each row of a sweep.
fn column(sweep: &Value, pointer: &str) -> Vec<Value> {
    let rows = sweep["scenarios"].as_array().expect("rows");
    rows.iter().map(|row| row.pointer(pointer).cloned().unwrap_or_default()).collect()
}

/// Runs a command that the program has printed.
fn follow(directory: &Path, printed: &Value) -> Value {
    let (_, arguments) = printed.as_str().and_then(|line| line.split_once("replay ")).expect("a command");
    json_in(directory, &format!("replay {}", shlex::split(arguments).expect("words").join(" ")))
}

#[test]
fn an_override_equals_an_edit_in_replays_commands_and_cases() {
    let directory = project("set");
    let text = fs::read_to_string(directory.join("bad.toml")).unwrap().replace("600ms", "700ms");
    file(&directory, "edited.toml", &format!("{text}\n[network]\ndelay = {{ uniform = ['1ms', '2ms'] }}"));
    let edited = json_in(&directory, "replay edited.toml --seed=0")["digest"].take();
    let set = "good.toml --seed=0 --set=protocol=raft/acks-before-sync --set=fault.1.crash.at='700ms' \
        --set=network.delay=[1ms,\"2ms\"]";
    let row = json_in(&directory, &format!("run {set}"))["scenarios"][0].take();
    for printed in [&row["violations"][0]["reproduce"], &row["service"]["replay-worst"]] {
        assert_eq!(follow(&directory, printed)["digest"], edited, "{printed}");
    }
    expect(
        &directory,
        &[
            (&format!("regress add {set} --runs=0 --dir=kept --name=case"), 0, "added"),
            (&format!("metrics {set}"), 0, "cluster=\"good-0\""),
        ],
    );
    assert_eq!(json_in(&directory, "replay kept/case.toml")["digest"], edited);
}

#[test]
fn a_wrong_override_is_refused_with_its_position() {
    let directory = project("set-errors");
    for (options, error) in [
        ("--set=nodes", "expected KEY=VALUE"),
        ("--set=nodes=3,", "a value is missing"),
        ("--set=a..b=1", "expected a key"),
        ("--set=network.delay=[1ms", "missing `]`"),
        ("--set=network.dealy=1ms", "did you mean `delay`?"),
        ("--set=nodes=3 --set=network.delay=1ms,[1ms,soon]", "command line:2:26"),
        ("--set=fault.3.crash.at=1s", "no item `3`"),
        ("--set=heartbeat=1ms", "did you mean `raft.heartbeat`?"),
        ("--set=seeds=0..1,1..2", "the same seeds"),
        ("--set=fault.01.crash.at=1s", "no item `01`"),
        ("--set=nodes=3,protocol=paxos", "as in `--set protocol=paxos`"),
        ("--set=protocol=raft,zab --nodes=3", "in the row good.toml --set protocol=zab --set nodes=3"),
        ("--set=nodes=3-5", "--set nodes=3,5"),
        ("--set=nodes.count=3", "not a table"),
        ("--set=nodes=3 --nodes=5", "set twice"),
        ("--set=raft.batch=1,2 --set=raft.'batch'=3", "set twice"),
        ("--set=protocol=paxos --set=raft.batch=1", "another protocol"),
        ("--nodes=1,2,3,4,5,6,7,8,9 --set=raft.batch=1,2,3,4,5,6,7,8", "72 combinations"),
    ] {
        expect(&directory, &[(&format!("run good.toml {options}"), 2, error)]);
    }
    expect(&directory, &[("replay good.toml --seed=0 --nodes=3,5", 2, "only `run` compares")]);
}

#[test]
fn a_violation_hides_no_other_row() {
    let directory = project("set-violation");
    let sweep = json_in(&directory, "run good.toml --set=protocol=raft/acks-before-sync,raft --junit=j.xml");
    assert_eq!(sweep["exit"], 1);
    assert_eq!(column(&sweep, "/ok"), [false, true]);
    assert_eq!(column(&sweep, "/service/runs"), [2, 2]);
    assert_eq!(column(&sweep, "/settings")[1], json!({ "protocol": "raft" }));
    let junit = fs::read_to_string(directory.join("j.xml")).unwrap();
    assert_eq!(junit.matches("name=\"p99\"").count(), 2);
    assert_eq!(junit.matches("name=\"note\" value=\"the figures include runs with violations").count(), 1);
    assert_eq!(junit.matches(" file=\"good.toml\"").count(), junit.matches("<testcase ").count());
}

#[test]
fn the_figures_depend_on_neither_jobs_nor_shards() {
    let (directory, run) = (failover("set-shards"), "run s.toml --set=protocol=paxos,raft");
    let whole = json_in(&directory, &format!("{run} --jobs=1"));
    assert_eq!(column(&whole, "/service/failover/count"), [3, 3]);
    for shard in 1..=2 {
        expect(&directory, &[(&format!("{run} --jobs=3 --shard={shard}/2"), 0, "`[raft]` does not apply")]);
    }
    assert_eq!(json_in(&directory, "merge"), whole);
}

#[test]
fn the_table_fits_80_columns_and_the_plots_have_every_row() {
    let directory = failover("set-table");
    let mut run = command(&["run", "s.toml", "--set=protocol=paxos,raft", "--nodes=3,5", "--report=r.html"]);
    let text = String::from_utf8(run.current_dir(&directory).env("COLUMNS", "80").output().unwrap().stdout).unwrap();
    assert!(text.starts_with("protocol  nodes   succeeded") && text.contains("max outage"), "{text}");
    assert!(text.lines().rev().skip(1).all(|line| line.chars().count() <= 80), "{text}");
    let page = fs::read_to_string(directory.join("r.html")).unwrap();
    assert_eq!(page.matches("</svg>protocol=").count(), 2 * 4);
}

/// Returns the waits and the failover in the trace of a run with one fault and no failed request.
fn measure(trace: &str) -> (Vec<u64>, u64) {
    let (mut pending, mut waits, mut elected) = (BTreeMap::new(), Vec::new(), Vec::new());
    for line in trace.lines().map(|line| line.parse::<Value>().expect("JSON")) {
        let (now, text) = (line["t"].as_u64().unwrap_or(0), |key: &str| line[key].as_str().unwrap_or_default());
        if text("kind") == "heal" {
            break; // The figures exclude the checks that follow the stated duration.
        } else if text("kind") == "ask" {
            pending.insert(text("operation").to_owned(), now);
        } else if text("kind") == "answer" && text("ret") != "rejected" {
            let start = pending.remove(text("request").split('.').next().expect("an operation"));
            waits.extend(start.map(|start| now - start));
        } else if line["now"]["role"] == "leader" && elected.iter().all(|(node, _)| node != text("node")) {
            elected.push((text("node").to_owned(), now));
        }
    }
    waits[0] = *waits.iter().min().expect("a success"); // The start-up lasts until the first one.
    (waits, elected.last().expect("a leader").1 - FAULT_AT)
}

#[test]
fn the_figures_agree_with_the_traces() {
    let directory = failover("set-traces");
    for fault in ["crash", "isolate", "pause"] {
        let scenario = format!(
            "s.toml --duration=1700ms --set=clients={{start=800ms,until=1200ms,timeout=100ms,loop=open,pause=60ms}} \
            --set=clients.count=9 --set=fault.1={{{fault}={{node=leader,at=1s}}}}"
        );
        let service = json_in(&directory, &format!("run {scenario}"))["scenarios"][0]["service"].take();
        let (mut waits, mut failovers, mut outages) = (Vec::new(), Vec::new(), Vec::new());
        for seed in 0..3 {
            let replayed = json_in(&directory, &format!("replay {scenario} --seed={seed} --trace=t.ndjson"));
            let (own, failover) = measure(&fs::read_to_string(directory.join("t.ndjson")).unwrap());
            waits.extend(own);
            failovers.push(failover);
            outages.push(replayed["summary"]["longest-outage"]["duration"].as_u64().unwrap());
        }
        assert_eq!([&service["succeeded"], &service["failed"]], [waits.len(), 0], "{fault}");
        for (name, mut values) in [("latency", waits), ("failover", failovers), ("outage", outages)] {
            values.sort_unstable();
            assert_eq!(service[name]["max"], values[values.len() - 1], "{fault}: {name}");
            assert_eq!(service[name]["mean"], values.iter().sum::<u64>() / values.len() as u64, "{fault}: {name}");
            for percent in [10, 50, 90, 99] {
                let exact = values[(values.len() * percent).div_ceil(100) - 1];
                let reported = service[name][format!("p{percent}")].as_u64().unwrap();
                assert!((exact..=exact + exact / 100).contains(&reported), "{fault}: {name} p{percent}");
            }
        }
    }
}

#[test]
fn the_throughput_follows_the_load_and_includes_a_final_outage() {
    let line = "run s.toml --seed=0 --set=clients={loop=open,pause=10ms,count=20,start=500ms} \
        --set=fault=[],[{crash={node=all,at=1500ms,max-down=any}}]";
    let rates = column(&json_in(&failover("set-throughput"), line), "/service/by-seed/ops-per-1000-s/max");
    for (rate, expected) in rates.iter().zip([100_000, 50_000]) {
        assert!(rate.as_u64().unwrap().abs_diff(expected) < 3_000, "{rates:?}");
    }
}

#[test]
fn the_time_under_load_includes_a_final_outage_that_is_not_the_longest() {
    let line = "run s.toml --seed=0 --duration=4s --set=clients={timeout=100ms,give-up=9s} \
        --set=fault=[{crash={node=all,at=500ms,for=1500ms,max-down=any}},{crash={node=all,at=3s,max-down=any}}]";
    let time = column(&json_in(&failover("set-load"), line), "/service/time-under-load").remove(0);
    assert!(time.as_u64() > Some(3_700_000_000), "{time}");
}

#[test]
fn a_fault_at_time_zero_counts_no_node_as_down() {
    let run = |fault: &str| format!("run s.toml --seed=0 --duration=1s --set=fault.1={{{fault},at=0s}}}}");
    expect(
        &failover("set-time-zero"),
        &[
            (&run("crash={node=n1"), 0, "PASS"),
            (&run("pause={node=random"), 0, "PASS"),
            (&run("crash={node=[n1,n2],max-down=minority"), 4, "max-down"),
            (&(run("crash={node=n1") + " --set=fault.2={crash={node=n2,max-down=any,at=0s,for=100ms}}"), 0, "PASS"),
            (
                &run("slow-disk={node=[n1,random],by=1ms").replace("run s.toml --seed=0", "replay s.toml --seed=2"),
                0,
                "slow-disk n1, n2",
            ),
            (
                &(run("pause={node=all,max-down=any,for=900ms") + " --set=expect.max-outage=500ms"),
                1,
                "MISSED  total outage",
            ),
        ],
    );
}

#[test]
fn a_note_names_the_rows_whose_figures_would_mislead() {
    expect(
        &failover("set-notes"),
        &[
            ("run s.toml --set=clients.timeout=50ms,700ms", 0, "  timeout=700ms: the clients' own timeout"),
            (
                "run s.toml --set=fault.1.crash={node=[n1,n2],at=1s,permanent=true} --nodes=3,5",
                4,
                "nodes=3: an outage never",
            ),
            ("run s.toml --set=fault.1.crash.node=leader,n2", 0, "  node=n2: the failover describes only the "),
        ],
    );
}

#[test]
fn the_clients_timeout_is_not_blamed_for_a_slow_failover() {
    let line = "run s.toml --set=raft.election-timeout=[400ms,500ms] --set=fault.1.crash.at=1500ms";
    assert_eq!(column(&json_in(&failover("set-slow-failover"), line), "/service/timeout-bound-runs"), [0]);
}

#[test]
fn a_note_names_a_choice_that_the_seeds_ignore() {
    let (directory, swarm) = (failover("set-ignored"), "run s.toml --seed=0 --set=swarm.faults=none");
    expect(
        &directory,
        &[(&format!("{swarm} --set=raft.read=read-index,log"), 0, "`raft.read=read-index` is the default")],
    );
    let fixed = format!("{swarm} --set=raft.read=read-index,log --set=swarm.config=none");
    let output = command(&Vec::from_iter(fixed.split(' '))).current_dir(&directory).output().unwrap();
    assert!(!String::from_utf8_lossy(&output.stderr).contains("note"), "{output:?}");
}

#[test]
fn the_default_recovery_bound_leaves_time_for_generated_faults() {
    let run = |strategy| format!("run s.toml --seed=0 --set=heal={{}} --set=fault=[] --strategy={strategy}");
    let faults =
        |strategy| column(&json_in(&failover("set-default-bound"), &run(strategy)), "/evidence/with-effective-faults");
    assert_eq!([faults("file"), faults("auto")], [[0], [1]]);
}

#[test]
fn a_key_keeps_its_table_if_its_last_part_would_be_unclear() {
    let run = "run s.toml --seed=0";
    expect(
        &failover("set-heads"),
        &[
            (&format!("{run} --set=expect.max-latency.p99=8s,9s"), 0, "expect.max-latency.p99   succeeded"),
            (&format!("{run} --set=fault.1={{crash={{node=n1,at=1s}}}},{{pause={{node=n1,at=1s}}}}"), 0, "fault.1   "),
        ],
    );
}

#[test]
fn a_note_says_that_the_heal_has_ended_a_permanent_fault() {
    let line = "run s.toml --seed=0 --nodes=3,5 --set=heal={restore-quorum=true} \
        --set=fault.1.crash={node=[n1,n2],at=1s,permanent=true,max-down=any}";
    expect(&failover("set-permanent"), &[(line, 0, "  nodes=3: in 1 run, a permanent fault left no healthy quorum")]);
}

#[test]
fn unavailable_keys_are_reported_although_others_are_served() {
    let line = "run examples:/ring/one-node-down.toml --seed=0 --set=ring.read-quorum=2,3";
    let sweep = json_in(&folder("set-keys"), line);
    let [available, partial] = &column(&sweep, "/service")[..] else { panic!("two rows") };
    assert!(available["downtime"]["max"] == 0 && partial["failed"].as_u64() > available["failed"].as_u64());
    // The node is down for 4 s, and has replicas of only some of the 20 keys.
    assert!((400_000_000..3_800_000_000).contains(&partial["downtime"]["max"].as_u64().unwrap()), "{partial}");
}

#[test]
fn random_loss_makes_no_key_unavailable() {
    let line = "run s.toml --duration=10s --set=fault=[] --set=network.loss=20% --set=clients={keys=20,count=8}";
    let service = column(&json_in(&failover("set-loss"), line), "/service").remove(0);
    assert!(
        service["failed"].as_u64() > Some(0) && service["downtime"]["mean"].as_u64() < Some(500_000_000),
        "{service}"
    );
}

#[test]
fn slow_writes_of_all_keys_make_no_key_unavailable() {
    let line = "run s.toml --seed=0 --duration=4s --set=fault=[] --set=raft={batch=1,window=1} \
        --set=clients={count=30,timeout=100ms}";
    let service = column(&json_in(&failover("set-overload"), line), "/service").remove(0);
    assert_eq!(service["downtime"]["max"], 0, "{service}");
}

#[test]
fn a_leader_whose_quorum_is_a_minority_needs_no_failover() {
    let line = "run s.toml --nodes=4 --set=protocol=paxos --set=paxos.phase1-quorum=3 --set=paxos.phase2-quorum=2,3 \
        --seed=0 --set=fault=[{isolate={node=n1,at=1ms}},{isolate={node=n3,at=1500ms}}]";
    let sweep = json_in(&failover("set-quorum"), line);
    let times = column(&sweep, "/service/time-without-leader");
    assert!(times[0] == 0 && times[1].as_u64() > Some(1_000_000_000), "{times:?}");
    assert_eq!(column(&sweep, "/service/downtime/max")[1], 1_000_000_000);
}

#[test]
fn the_start_up_neither_adds_to_the_latency_nor_hides_it() {
    let directory = failover("set-start-up");
    let calm = "s.toml --seed=0 --duration=2s --set=fault=[] --set=network.delay=20ms";
    let summary = json_in(&directory, &format!("replay {calm} --set=clients.until=1500ms"))["summary"].take();
    assert_eq!(summary["latency"], summary["waits"]);
    // Each client has one request, and a round trip takes 40 ms.
    let bounded = format!("run {calm} --set=clients={{count=4,pause=1200ms}} --set=expect.max-latency.p50=39ms");
    expect(&directory, &[(&bounded, 1, "`max-latency` in [expect] allows 39ms")]);
}

#[test]
fn all_rows_have_the_same_seeds_when_a_comparison_ends_early() {
    let directory = failover("set-limits");
    let ran = |options: &str| {
        column(&json_in(&directory, &format!("run s.toml --seeds=0..100000000 {options}")), "/service/runs")
    };
    for jobs in [1, 3] {
        assert_eq!(ran(&format!("--set=expect.max-outage=9s,1ms,8s --fail-fast --jobs={jobs}")), [1, 1, 1]);
    }
    let rows = ran("--set=clients.count=1,20 --for=500ms --jobs=2");
    assert_eq!(rows[0], rows[1]);
}

#[test]
fn a_gap_of_many_rows_is_reported_once() {
    let line =
        "run s.toml --seed=0 --duration=600ms --set=fault=[] --nodes=1,3 --set=raft.batch=1,2,3,4,5,6,7 --details";
    expect(&failover("set-gaps"), &[(line, 0, "not tested   no fault was injected")]);
}

#[test]
fn a_case_keeps_its_overrides_when_its_scenario_moves() {
    let directory = project("origin-moved");
    let add = "regress add good.toml --seed=0 --runs=0 --set=protocol=raft/acks-before-sync";
    expect(&directory, &[(add, 0, "added")]);
    fs::rename(directory.join("good.toml"), directory.join("moved.toml")).expect("a file");
    for line in ["regress refresh --runs=0 --scenario=moved.toml", "regress run"] {
        expect(&directory, &[(line, 0, "still fails")]);
    }
}

#[test]
fn no_built_in_example_replaces_a_scenario_that_is_gone() {
    let (directory, name) = (project("origin-example"), "scenarios/raft/failover.toml");
    // The enclosing checkout has a file of that name too.
    fs::create_dir_all(directory.join(".git")).expect("a directory");
    fs::create_dir_all(directory.join("scenarios/raft")).expect("a directory");
    fs::rename(directory.join("bad.toml"), directory.join(name)).expect("a file");
    expect(&directory, &[(&format!("regress add {name} --seed=0 --runs=0"), 0, "added")]);
    fs::remove_file(directory.join(name)).expect("a file");
    expect(&directory, &[("regress run", 0, "the original scenario is gone")]);
}

#[test]
fn a_case_outlives_the_fault_that_it_has_overridden() {
    let directory = project("origin-fault");
    expect(&directory, &[("regress add bad.toml --seed=0 --runs=0 --set=fault.1.crash.at=600ms", 0, "added")]);
    let text = fs::read_to_string(directory.join("bad.toml")).unwrap();
    file(&directory, "bad.toml", text.split("[[fault]]").next().unwrap());
    expect(&directory, &[("regress run", 0, "still fails")]);
}

#[test]
fn a_file_may_leave_its_protocol_to_the_command_line() {
    let directory = folder("set-protocol");
    file(&directory, "s.toml", "nodes = 3\nduration = '1s'");
    expect(&directory, &[("run s.toml --seed=0 --set=protocol=paxos,raft", 0, "PASS  2 runs of 2 scenarios")]);
}
