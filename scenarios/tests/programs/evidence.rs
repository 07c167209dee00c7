//! A pass needs faults that acted, a workload that completed and checks that ran.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::Value;

use super::exit_codes::{NOTHING_FOUND, assert_exit};
use super::project::Project;
use crate::common::{file, folder};

const HEAD: &str = "protocol = 'program'\nnodes = 1\nduration = '2s'\nseeds = '0..2'\n[program]\n";
const IDLE: &str = "command = 'sleep 999'\n";
/// Fails at its second start.
const STALE_LOCK: &str = "command = \"sh -c 'mkdir {data}/lock && sync && exec sleep 999'\"\n";
const CRASH: &str = "[[fault]]\ncrash = { node = 'n1', at = '700ms', for = '100ms' }\n";

fn project(name: &str) -> Project {
    Project(folder(&format!("programs-evidence-{name}")))
}

fn json(project: &Project, scenario: &str, args: &[&str], code: i32) -> Value {
    file(&project.0, "s.toml", scenario);
    let output = project.command(&[args, &["s.toml", "--format=json"]].concat());
    assert_exit(output.code, code, &format!("{scenario}{}{}", output.stdout, output.stderr));
    serde_json::from_str::<Value>(&output.stdout).expect("JSON")["scenarios"][0].take()
}

fn hunt(project: &Project, scenario: &str, code: i32) -> Value {
    json(project, scenario, &["hunt", "--runs=6", "--from=0"], code)
}

/// Returns the kinds of the gaps that prevent a pass.
fn gaps(result: &Value) -> Vec<&str> {
    let all = result["evidence"]["gaps"].as_array().expect("evidence");
    all.iter().filter(|gap| gap["prevents-pass"] == true).filter_map(|gap| gap["kind"].as_str()).collect()
}

#[test]
fn a_short_hunt_generates_faults() {
    let project = project("short");
    for heal in ["", "[heal]\nat = '1s'\nwithin = '100ms'\n"] {
        hunt(&project, &format!("{HEAD}{STALE_LOCK}{heal}"), 1);
        let correct = hunt(&project, &format!("{HEAD}{IDLE}{heal}"), NOTHING_FOUND);
        assert!(correct["evidence"]["with-effective-faults"].as_u64() > Some(2), "{correct}");
    }
}

#[test]
fn a_hunt_without_faults_has_tested_nothing() {
    let project = project("no-faults");
    let raft = "protocol = 'raft'\nnodes = 3\nduration = '3s'\n[swarm]\nfaults = 'none'\n";
    let service = format!("{HEAD}[program.groups.app]\nrole = 'service'\n{IDLE}");
    for scenario in [
        format!("{HEAD}{IDLE}[swarm]\nfaults = ['ignore-sync']\n"),
        format!("{HEAD}{IDLE}[heal]\nat = '0s'\nwithin = '2s'\n"),
        format!("{service}[heal]\nat = '0s'\nwithin = '2s'\n"),
        format!("{service}faults = []\n"),
        raft.to_owned(),
    ] {
        assert_eq!(gaps(&hunt(&project, &scenario, 4)), ["no-effective-fault"], "{scenario}");
    }
    let text = project.expect(&["hunt", "s.toml", "--runs=6", "--report=r.md"], 4);
    assert!(text.contains("nothing tested in 6 runs") && text.contains("no fault was injected"), "{text}");
    assert!(fs::read_to_string(project.0.join("r.md")).expect("a report").contains("no fault was injected"));
}

#[test]
fn a_stated_crash_hits_one_or_two_nodes() {
    for nodes in ["nodes = 1", "nodes = 2"] {
        project("crash").run(&format!("{HEAD}{STALE_LOCK}{CRASH}").replace("nodes = 1", nodes), 1);
    }
}

#[test]
fn a_fault_that_is_never_injected_prevents_a_pass_in_every_format() {
    let project = project("uninjected");
    let scenario =
        format!("{HEAD}{IDLE}{CRASH}[[fault]]\nkill = {{ node = 'n1', after = 'after-sync', for = '1ms' }}\n");
    project.run(&format!("{scenario}[expect]\nevery-fault-strikes = false\n"), 0);
    assert_eq!(gaps(&json(&project, &scenario, &["run"], 4)), ["uninjected-fault"]);
    for shard in ["--shard=1/2", "--shard=2/2"] {
        project.expect(&["run", "s.toml", shard, "--out=shards"], 0);
    }
    let read = |name: &str| fs::read_to_string(project.0.join(name)).expect("a report");
    for text in [
        project.expect(&["run", "s.toml", "--report=r.html"], 4),
        project.expect(&["merge", "shards"], 4),
        project.expect(&["ci", "s.toml", "--junit=junit.xml", "--report=r.md"], 4),
        read("r.html"),
        read("r.md"),
        read("junit.xml"),
    ] {
        assert!(text.contains("was never injected"), "{text}");
    }
    assert!(read("junit.xml").contains("<failure message=\"nothing tested"));
}

#[test]
#[ignore = "nightly"]
fn a_server_that_rejects_every_write_does_not_pass() {
    let project = project("no-writes");
    let responses = r#"*'"read"'*) echo '{"type": "ok", "value": []}';; *) echo '{"type": "fail"}';;"#;
    file(&project.0, "client.sh", &format!("while read -r op; do case $op in {responses} esac; done"));
    let clients = "[clients]\ncommand = 'sh client.sh'\nworkload = 'set'\nreads = 0\ncount = 1\npause = '700ms'\n";
    let scenario = format!("{HEAD}{IDLE}{clients}");
    assert!(project.run(&scenario, 1).contains("liveness/service"));
    json(&project, &scenario, &["hunt", "--runs=1", "--from=0"], 1);
    let unhealed = json(&project, &format!("{HEAD}{IDLE}heal = false\n{clients}"), &["run"], 4);
    assert_eq!(gaps(&unhealed), ["incomplete-workload"]);
}

#[test]
fn lost_data_is_read_back_before_the_workload_overwrites_it() {
    let project = Project::new("store", "read-back");
    let write_only = super::forgetful().replace("count = 2", "count = 2\nkeys = 2\nreads = 0");
    let result = json(&project, &write_only, &["run"], 1);
    assert_eq!(result["violations"][0]["seeds"], 3, "{result}");
    project.run(&write_only.replace("/tmp", "{data}").replace("crash =", "kill ="), 0);
}

#[test]
fn a_script_of_writes_is_read_back() {
    let project = Project::new("store", "script-of-writes");
    let script = super::forgetful()
        .replace("count = 2", "count = 1")
        .replace("pause = \"400ms\"", "script = ['c1 1s write k1 7']");
    assert!(project.run(&script, 1).contains("linearizability/read"));
    project.run(&script.replace("/tmp", "{data}").replace("crash =", "kill ="), 0);
}

#[test]
fn final_checks_that_never_run_prevent_a_pass() {
    let project = project("final-checks");
    fs::create_dir_all(project.0.join("templates/main")).expect("a directory");
    for (name, line) in [("singleton_driver_load", "sleep 1"), ("anytime_look", "true"), ("finally_check", "true")] {
        let path = file(&project.0.join("templates/main"), name, &format!("#!/bin/sh\n{line}\n"));
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("a mode");
    }
    let setup = r#"echo '{"antithesis_setup": {"status": "complete"}}' >$ANTITHESIS_SDK_LOCAL_OUTPUT; exec sleep 999"#;
    file(&project.0, "app.sh", setup);
    let scenario = format!("{HEAD}command = 'sh app.sh'\nvolumes = ['./templates:/opt/antithesis/test/v1:ro']\n");
    assert_eq!(json(&project, &scenario, &["run"], 0)["evidence"]["with-final-checks"], 2);
    assert_eq!(gaps(&json(&project, &(scenario + CRASH), &["run"], 4)), ["incomplete-final-checks"]);
}

#[test]
fn a_clock_fault_hides_no_violation() {
    let project = project("clock");
    let script = "start=$(date +%s); while sleep 0.4; do [ $(date +%s) -ge $start ] || echo deleted all data; done";
    file(&project.0, "app.sh", script);
    let program = format!("{HEAD}command = 'sh app.sh'\nlog.never = {{ deleted = 'deleted' }}\n");
    let step = "[[fault]]\nclock-jump = { node = 'n1', by = '-1h', at = '500ms' }\n";
    let result = json(&project, &format!("{program}{step}"), &["run"], 1);
    let violation = &result["violations"][0];
    assert!(violation["story"].to_string().contains("the clock of n1 jumped back by 3600s"), "{violation}");
    let replay: Vec<&str> = violation["reproduce"].as_str().expect("a command").split(' ').skip(1).collect();
    assert!(project.expect(&replay, 1).contains("exactly as recorded"));
    assert!(project.run(&format!("{program}relies-on-clock = true\n{step}"), 4).contains("assumption exceeded"));
    // A step that the failure does not need is not blamed.
    assert!(!project.run(&format!("{HEAD}{STALE_LOCK}{step}{CRASH}"), 1).contains("jumped back"));
}
