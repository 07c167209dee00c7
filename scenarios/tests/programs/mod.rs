//! `protocol = "program"`, through the command line, with a small store in C.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]
#![allow(clippy::disallowed_methods)] // It compiles and starts programs.

mod after_clients;
mod after_members;
mod application_faults;
mod applications;
mod assertions;
mod binds;
mod boots;
mod branches;
mod changed_files;
mod clock_stalls;
pub(crate) mod commits;
pub(crate) mod compiler;
mod compose;
mod compose_files;
mod compose_options;
mod consensus;
mod consensus_members;
mod containers;
mod crash_sites;
mod diagnosis;
mod docker_builds;
mod docker_faults;
mod docker_life_cycle;
mod docker_networks;
mod docker_rules;
mod durability;
mod engines;
mod evidence;
mod exec;
mod executions;
pub(crate) mod exit_codes;
mod fixes;
mod gates;
mod generator;
mod harness_defaults;
mod harnesses;
mod history;
mod hosts;
mod identity;
mod idle_time;
mod images;
mod interrupts;
mod life_cycle;
mod membership;
mod necessary_faults;
mod networks;
mod obligations;
mod operations;
pub(crate) mod patterns;
mod preemption;
mod prepared_suites;
mod probes;
pub(crate) mod project;
pub(crate) mod races;
mod rebuilds;
mod restart_policies;
mod restored_runs;
mod schedule;
mod search;
mod secrets;
mod services;
mod short_reports;
mod situations;
mod snapshots;
mod steps;
mod stored_hunts;
mod storms;
mod suite_commands;
mod suite_identity;
mod suite_marks;
pub(crate) mod suite_verdicts;
pub(crate) mod suites;
mod test_commands;
mod tools;
mod traffic;
mod triage;
mod trials;
mod value_sizes;
mod variables;
mod workloads;

use std::fs;
use std::path::PathBuf;
use std::process::Stdio;

use serde_json::Value;

use crate::common::{self, file, shaketable};
use project::{Project, machines_with};
use snapshots::eventually;

const STORE: &str = r#"
protocol = "program"
nodes = 3
duration = "5s"
seeds = "0..3"

[program]
command = "./store serve {name} {data}"
ports = { store = 7000, beat = 7001 }

[program.log]
ready = "is ready"
leader = "leads"
fresh = "new directory"
kept = "old directory"
paused = "was paused"
jumped = "clock jumped"
resumed = "heartbeats resumed"

[clients]
command = "./store client"
workload = "register"
count = 2
pause = "400ms"
"#;

/// A store that keeps its data in `/tmp`, which a crash empties.
fn forgetful() -> String {
    STORE.replace("{data}", "/tmp") + "[[fault]]\ncrash = { node = \"leader\", at = \"2s\", for = \"100ms\" }\n"
}

#[test]
fn each_fault_takes_effect() {
    let project = Project::new("store", "faults");
    let calm = project.trace(STORE);
    assert_eq!(machines_with(&calm, "reached fresh"), "n1 n2 n3");
    for (fault, milestone, machines) in [
        (r#"crash = { node = "leader", at = "1s", for = "100ms" }"#, "kept", "n1"),
        (r#"crash = { node = "it", after = "leader", delay = "1s", for = "100ms" }"#, "kept", "n1"),
        (r#"wipe = { node = "n2", at = "1s", for = "100ms" }"#, "fresh", "n1 n2 n3 n2"),
        (r#"pause = { node = "n3", at = "1s", for = "1s" }"#, "paused", "n3"),
        (r#"clock-jump = { node = "n2", at = "1s", by = "-5s" }"#, "jumped", "n2"),
        (r#"isolate = { node = "leader", at = "1s", for = "1s" }"#, "resumed", "n1"),
        (
            r#"loss = { from = "all", to = "n1", message = "beat", odds = "100%", at = "1s", for = "1s" }"#,
            "resumed",
            "n1",
        ),
    ] {
        let reached = format!("reached {milestone}");
        assert_eq!(machines_with(&project.trace(&format!("{STORE}[[fault]]\n{fault}")), &reached), machines, "{fault}");
        assert_ne!(machines_with(&calm, &reached), machines, "without {fault}");
    }
    let cut = r#"isolate = { node = "n1", clients = true, at = "1s", for = "2s" }"#;
    let failed = |trace: &[Value]| trace.iter().filter(|event| event["fate"] == "failed").count();
    assert_eq!((failed(&calm), failed(&project.trace(&format!("{STORE}[[fault]]\n{cut}"))) > 3), (0, true));
}

#[test]
fn groups_have_their_own_commands_files_and_environment() {
    let groups = r#"
[program.groups.backup]
nodes = 1
setup = """sh
  -c 'echo $GREETING; cat {data}/etc/peers'"""
env = { GREETING = "hello from {name} at {ip}, number {index}" }
files = { "etc/peers" = "{peers}\n" }

[program.peers]
each = "{name}:{store}"
group = "server"

[[fault]]
crash = { node = "backup", every = "1s", for = "100ms" }
"#;
    let saved_on_windows = format!("{STORE}{groups}").replace('\n', "\r\n");
    let trace = Project::new("store", "groups").trace(&saved_on_windows);
    assert_eq!(machines_with(&trace, "log: hello from n3 at 10.0.0.3, number 3"), "n3");
    assert_eq!(machines_with(&trace, "log: n1:7000,n2:7000"), "n3");
    assert_eq!(machines_with(&trace, "reached kept"), "n3 n3");
}

#[test]
fn the_final_reads_find_a_loss_that_no_other_read_sees() {
    let only_writes = forgetful().replace("count = 2", "count = 2\nreads = 0\nkeys = 30");
    assert!(Project::new("store", "final-reads").run(&only_writes, 1).contains("  linearizability/read"));
}

#[test]
fn a_cluster_that_does_not_recover_fails_by_default() {
    let project = Project::new("store", "recovery");
    let hangs = "sh -c 'test -e {data}/started && exec sleep 999; exec ./store serve {name} {data}'";
    // A failing run lasts three minutes, so the load is light.
    let light = STORE.replace("nodes = 3", "nodes = 2").replace("0..3", "0..1").replace("count = 2", "count = 1");
    let crash = |node| {
        light.replace("400ms", "1s").replace("./store serve {name} {data}", hangs)
            + &format!("[[fault]]\ncrash = {{ node = \"{node}\", at = \"1s\" }}")
    };
    assert!(project.run(&crash("n1").replace("nodes = 2", "nodes = 1"), 1).contains("  liveness/service"));
    assert!(project.run(&crash("n2"), 1).contains("  invariant/ready-after-heal"));
    // A node that a fault keeps from ever being ready is no sign of a wrong pattern.
    let second_boot =
        "sh -c 'test -e {data}/old && exec sleep 999; touch {data}/old; sleep 2; exec ./store serve {name} {data}'";
    let never = crash("all")
        .replace(hangs, second_boot)
        .replace(", at = ", ", max-down = \"any\", disk = \"keep-unsynced\", at = ");
    assert!(project.run(&never, 1).contains("a milestone that this one never did: ready"));
    assert!(project.run(&never.replace("is ready", "is redy"), 3).contains("matched no log line"));
    let unchecked = project.run(&crash("n2").replace("[program]", "[program]\nheal = false"), 0);
    assert!(unchecked.lines().any(|line| line.starts_with("not tested") && line.contains("liveness")), "{unchecked}");
}

#[test]
fn a_cluster_that_serves_only_reads_or_stops_late_does_not_pass() {
    let project = Project::new("store", "outages");
    project.build("refuser", &[]);
    let with_client =
        |command: &str| STORE.replace("./store client", command).replace("\"5s\"", "\"20s\"").replace("0..3", "0..1");
    let read_only = with_client("./refuser write");
    let with_heal = format!("{read_only}[heal]\nat = \"12s\"\nwithin = \"8s\"\n");
    assert!(project.run(&with_heal, 1).contains("writes have been waiting since"));
    assert!(project.run(&read_only.replace("[program]", "[program]\nheal = false"), 3).contains("has succeeded"));
    let stops_after = |count| with_client(&format!("./refuser read {count}"));
    let only_reads = |scenario: String| scenario.replace("count = 2", "count = 2\nreads = 100");
    let late = only_reads(stops_after(42)) + "[heal]\nat = \"12s\"\nwithin = \"8s\"\n";
    assert!(project.run(&late, 1).contains("liveness/service"));
}

#[test]
fn output_beside_the_scenario_is_hidden_from_programs() {
    let project = Project::new("store", "listing");
    file(&project.0, "mentioned.toml", "");
    fs::create_dir(project.0.join("shaketable-out")).expect("a directory");
    let setup = "setup = \"sh -c 'echo *; echo n1 is ready; ! touch new && test -e mentioned.toml'\"\nports =";
    let trace = project.trace(&STORE.replace("ports =", setup));
    assert_eq!(machines_with(&trace, "log: mentioned.toml store"), "n1 n2 n3");
    assert_eq!(machines_with(&trace, "reached ready").len(), "n1 n2 n3".len(), "the setup does not count");
}

#[test]
fn an_exit_is_a_violation_with_the_end_of_the_log() {
    let exits = STORE.replace("./store serve {name} {data}", "sh -c 'echo out of luck >&2; exit 7'");
    let report = Project::new("store", "exit").run(&exits, 1);
    for expected in ["invariant/no-unplanned-exit", "n1 exited with code 7", "out of luck"] {
        assert!(report.contains(expected), "{report}");
    }
}

#[test]
fn results_do_not_depend_on_jobs_shards_or_the_directory() {
    let (project, copy) = (Project::new("store", "jobs"), Project::new("store", "jobs-in-another-place"));
    let json = |project: &Project, more: &[&str]| {
        file(&project.0, "s.toml", &forgetful());
        project.command(&[&["run", "s.toml", "--format=json"], more].concat()).stdout
    };
    let alone = json(&project, &["--jobs=1", "--digests=digests"]);
    assert!(alone.contains("\"digest\""), "{alone}");
    assert_eq!(json(&copy, &["--jobs=3", "--digests=digests"]), alone);
    let [ours, theirs] = [&project, &copy].map(|one| fs::read_to_string(one.0.join("digests")).expect("digests"));
    assert!(ours == theirs && ours.lines().count() == 3 && ours.starts_with("s.toml 0 "), "{ours}{theirs}");
    assert!(project.expect(&["run", "s.toml", "--digests=./s.toml"], 2).contains("would overwrite the input file"));
    for shard in ["--shard=1/2", "--shard=2/2"] {
        json(&project, &[shard, "--out=shards"]);
    }
    let merged = project.command(&["merge", "shards", "--format=json"]);
    let counts = |text: &str| serde_json::from_str::<Value>(text).expect("JSON")["scenarios"][0]["coverage"].take();
    assert_eq!(counts(&merged.stdout), counts(&alone));
}

#[test]
#[ignore = "nightly"]
fn a_client_may_recover_after_the_others_have_done_the_final_reads() {
    let project = Project::new("store", "late");
    // The final reads begin at 8 s. c1 fails until the second that is its argument.
    let script = r#"(sleep $2; : >/tmp/recovered) &
while [ $1 = c1 ] && [ ! -e /tmp/recovered ] && read request; do echo '{"type":"fail"}'; done
exec ./store client"#;
    file(&project.0, "late.sh", script);
    let until = |second| STORE.replace("5s", "10s").replace("./store client", &format!("sh late.sh {{name}} {second}"));
    let until = |second| until(second).replace("0..3", "0..1");
    let heal = "[heal]\nat = \"6s\"\nwithin = \"4s\"\n";
    project.run(&(until(9) + heal), 0);
    assert!(project.run(&(until(11) + heal), 1).contains("liveness/service"));
    assert!(project.run(&until(11), 0).contains("recovery-extensions"));
}

#[test]
fn a_milestone_of_a_client_names_that_client() {
    let fault = r#"cut = { from = "it", to = "all", after = "client-responses", for = "1s" }"#;
    let trace = Project::new("store", "subject").trace(&format!("{STORE}[[fault]]\n{fault}"));
    let injected = trace.iter().find(|event| event["kind"] == "fault").expect("the fault");
    assert!(injected["what"].as_str().is_some_and(|what| what.contains("from = \"c")), "{injected}");
}

#[test]
fn a_failure_is_hunted_replayed_shrunk_and_kept() {
    let project = Project::new("store", "commands");
    file(&project.0, "s.toml", &forgetful());
    assert!(
        project
            .expect(&["hunt", "s.toml", "--runs=2", "--from=0", "--strategy=file", "--out=hunted"], 1)
            .contains("linearizability")
    );
    project.expect(&["run", "s.toml", "--seed=0"], 1);
    let case = "shaketable-out/s-linearizability-read-0.toml";
    let from_elsewhere = shaketable(&["replay", project.0.join(case).to_str().expect("text")]);
    assert!(
        from_elsewhere.stdout.contains("exactly as recorded"),
        "{}{}",
        from_elsewhere.stdout,
        from_elsewhere.stderr
    );
    assert!(project.expect(&["trace", case], 0).contains("log: n1 is ready, and leads"));
    project.command(&["shrink", case, "--runs=8"]);
    let shrunk = case.replace(".toml", "-shrunk.toml");
    assert!(project.expect(&["replay", &shrunk], 1).contains("exactly as recorded"));
    project.expect(&["regress", "add", &shrunk, "--runs=0"], 0);
    file(&project.0.join("scenarios"), "store.toml", &STORE.replace("./store", "../store"));
    project.expect(&["ci"], 0);
}

#[test]
fn what_cannot_be_simulated_ends_the_sweep_with_its_cause() {
    let project = Project::new("store", "aborts");
    for (from, to, cause) in [
        ("\"is ready\"", "\"is redy\"", "the pattern `ready = 'is redy'` in [program.log] matched no log line"),
        ("\"leads\"", "\"rules\"", "the pattern `leader = 'rules'`"),
        ("./store client", "sleep 100", "no client program responded"),
        ("./store client", "sh -c 'read op; echo hello; sleep 9'", "the client wrote `hello`"),
        ("./store client", "cat", "`type` must be \"ok\", \"fail\" or \"info\""),
        ("ports =", "setup = \"sh -c 'echo broken; exit 1'\"\nports =", "the setup command exited with code 1"),
    ] {
        let report = project.run(&STORE.replace(from, to), 3);
        assert!(report.contains(cause) && report.contains("1 of 3"), "{report}");
    }
    assert!(project.expect(&["hunt", "s.toml", "--for=1h"], 3).contains("the setup command exited"));
}

#[test]
fn mistakes_are_refused_with_their_position() {
    let project = Project::new("store", "mistakes");
    file(&project.0, "notes", "");
    for (from, to, message) in [
        ("./store serve", "no-such-server", "`no-such-server` is not on PATH"),
        ("./store serve", "./notes", "`./notes` is not executable"),
        ("./store serve", "./store 'serve", "unclosed quote"),
        ("{data}", "{data} > log", "`>` needs a shell"),
        ("{name}", "{nmae}", "did you mean `name`?"),
        ("\"leads\"", "\"(\"", "invalid regular expression"),
        ("store = 7000", "ip = 7000", "the name `ip` has another meaning"),
        ("ports =", "files = { \"../x\" = \"\" }\nports =", "not inside the data directory"),
        ("ports =", "groups.big.nodes = 4\nports =", "the groups have 4 nodes"),
        ("ports =", "prots =", "did you mean `ports`?"),
        ("command = \"./store client\"", "", "the clients have no `command`"),
        ("\"register\"", "\"files\"", "this interface has no workload `files`"),
        ("\"400ms\"", "\"1s\"\n[[fault]]\ncampaign = { node = \"n1\", at = \"1s\" }", "`campaign` does not apply"),
        ("\"400ms\"", "\"1s\"\n[[fault]]\nupgrade = { node = \"n1\", at = \"1s\" }", "needs a second command"),
        ("\"400ms\"", "\"1s\"\n[[fault]]\ncrash = { node = \"n1\", at = \"5s\" }", "end before the run does"),
    ] {
        let report = project.run(&STORE.replace(from, to), 2);
        assert!(report.contains(message) && report.contains("s.toml:"), "{report}");
    }
}

#[test]
fn guests_die_with_the_supervisor() {
    let project = Project::new("store", "killed");
    let scenario = file(&project.0, "s.toml", &STORE.replace("\"5s\"", "\"10h\""));
    let mut supervisor =
        common::command(&["run", &scenario]).stdout(Stdio::null()).spawn().expect("the program starts");
    let children = |pid: &str| {
        let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
        let lists: String =
            threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok()).collect();
        lists.split_whitespace().map(str::to_owned).collect::<Vec<_>>()
    };
    let mut guests = Vec::new();
    let started = eventually(|| {
        let inits = children(&supervisor.id().to_string()).into_iter().flat_map(|worker| children(&worker));
        guests = inits.flat_map(|init| children(&init)).collect();
        guests.len() >= 5
    });
    supervisor.kill().and_then(|()| supervisor.wait()).expect("the supervisor dies");
    let is_gone = |pid: &String| fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default().is_empty();
    assert!(started && eventually(|| guests.iter().all(is_gone)), "{guests:?}");
}

#[test]
fn the_examples_obey_the_schema_of_programs() {
    let schema: Value = serde_json::from_str(&shaketable(&["schema", "--program"]).stdout).expect("JSON");
    let validator = crate::json_schema::Validator::new(schema);
    let is_valid = |text: &str| validator.is_valid(&toml::from_str(text).expect("TOML"));
    let mut scenarios: Vec<PathBuf> = common::files(&["docs/examples/programs", ".ci/bench/benchmark"], ".toml");
    scenarios.retain(|path| !path.ends_with("Cargo.toml") && !path.ends_with("defects.toml"));
    for nested in ["cases", "benchmark"] {
        assert!(scenarios.iter().any(|path| path.iter().any(|part| part == nested)), "no scenario in {nested}");
    }
    for path in &scenarios {
        assert!(is_valid(&fs::read_to_string(path).expect("text")), "{}", path.display());
    }
    assert!(scenarios.len() > 5 && is_valid(STORE) && !is_valid(&STORE.replace("ports =", "prots =")));
}
