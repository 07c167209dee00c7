//! A pass is evidence only where a check could have failed.

use std::fs;

use serde_json::Value;

use super::exit_codes::NOTHING_FOUND;
use super::project::{Project, assert_has};
use crate::common::{file, folder};

const ADD: &str = "add = { http = 'POST /{value}' }";
const READ: &str = "read = { http = 'GET /', each = '$.all[*]' }";

const STOPS: &str = "[swarm]\nfaults = ['kill', 'crash']";

fn store(mode: &str, templates: &str) -> String {
    format!(
        "protocol = 'program'\nnodes = 1\nduration = '3s'\nseeds = '0..1'\n[program]\ncommand = './api {{data}} {mode}'\n\
         log.ready = 'listening'\nstart = 'ready'\nports.http = 8000\n[program.operations]\n{templates}\n\
         [clients]\ncount = 1\npause = '200ms'\n"
    )
}

fn services(lines: &str) -> String {
    let kill = "[[fault]]\nkill = { node = 'app', at = '1s', for = '100ms' }";
    format!("protocol = 'program'\nduration = '3s'\nseeds = '0..1'\n[program]\n{lines}\n{kill}\n")
}

fn gaps(result: &Value, scenario: usize) -> Vec<&str> {
    let gaps = result["scenarios"][scenario]["evidence"]["gaps"].as_array().expect("evidence");
    gaps.iter().filter_map(|gap| gap["kind"].as_str()).collect()
}

#[track_caller]
fn gaps_of_run(project: &Project, scenario: &str, code: i32) -> String {
    file(&project.0, "s.toml", scenario);
    gaps(&project.json("run s.toml", code), 0).join(" ")
}

#[test]
fn a_store_without_a_disk_tolerates_no_crash_site() {
    let project = Project::new("api", "no-disk");
    let hunt = |mode: &str, setting: &str| {
        file(&project.0, "s.toml", &(store(mode, &format!("{ADD}\n{READ}\n{setting}")) + STOPS));
        project.expect(&["hunt", "s.toml", "--from=0", "--runs=24", "--report=hunt.md"], NOTHING_FOUND)
    };
    let in_memory = hunt("in-memory", "durable-within = '5min'");
    assert_has(
        &in_memory,
        &[
            "3 of 3 crash sites tried, none failed, 3 not tested",
            "no run checked that acknowledged data survives a stop",
        ],
    );
    assert!(!hunt("plain", "").contains("no run checked"));
    assert_has(&fs::read_to_string(project.0.join("hunt.md")).expect("a report"), &["New states", "crash sites tried"]);
}

#[test]
fn a_bank_that_loses_all_transfers_is_no_clean_pass() {
    let project = Project(folder("programs-obligations-bank"));
    let bank = r#"cd "$1"; [ -e log ] || : >log
[ $# -gt 1 ] && echo "$2 $3 $4" >>log && exit
awk '{ all[$1] -= $3; all[$2] += $3 } END { printf "{"; for (n = 1; n <= 4; n++) printf "%s\"k%d\": %d", (n > 1 ? "," : ""), n, all["k" n]; print "}" }' log"#;
    file(&project.0, "bank.sh", bank);
    let scenario = |start: &str| {
        format!(
            "protocol = 'program'\nnodes = 1\nduration = '3s'\nseeds = '0..3'\n[program]\ncommand = \"sh -c '{start}; exec sleep 999'\"\n\
             [program.operations]\ntransfer = {{ exec = 'sh bank.sh {{data}} {{from}} {{to}} {{amount}}' }}\n\
             read = {{ exec = 'sh bank.sh {{data}}' }}\n[clients]\ncount = 1\npause = '300ms'\nreads = 70\n\
             [[fault]]\nkill = {{ node = 'n1', at = '1500ms', for = '10ms' }}"
        )
    };
    assert_eq!(gaps_of_run(&project, &scenario("rm -f /data/log"), 0), "unchecked-durability");
    assert_eq!(gaps_of_run(&project, &scenario(":"), 0), "");
}

#[test]
fn a_store_that_becomes_read_only_after_the_heal_has_not_recovered() {
    let project = Project(folder("programs-obligations-read-only"));
    let set = r#"cd "$1"; touch log
[ $# -eq 1 ] && echo "[$(paste -sd, log)]" && exit
[ "$(wc -l <log)" -lt "$3" ] && echo "$2" >>log"#;
    file(&project.0, "s.sh", set);
    let scenario = |capacity: u32| {
        format!(
            "protocol = 'program'\nnodes = 1\nduration = '6s'\nseeds = '0..1'\n[program]\ncommand = 'sleep 999'\n\
             [program.operations]\nadd = {{ exec = 'sh s.sh {{data}} {{value}} {capacity}' }}\n\
             read = {{ exec = 'sh s.sh {{data}}' }}\n[clients]\ncount = 1\npause = '200ms'\ntimeout = '100ms'\n\
             reads = 30\ngive-up = '200ms'\n[heal]\nat = '500ms'\nwithin = '4s'"
        )
    };
    assert_has(&project.run(&scenario(4), 1), &["liveness/service", "no write has succeeded"]);
    project.run(&scenario(999), 0);
}

/// Runs a store for 6 s. It rejects the writes whose sequence numbers are in `rejected`.
fn run_with_rejected_writes(name: &str, rejected: std::ops::Range<u32>, settings: &str, code: i32) -> String {
    let project = Project(folder(&format!("programs-obligations-{name}")));
    let set = r#"cd "$1"; : >>log; : >>count
[ $# -eq 1 ] && echo "[$(paste -sd, log)]" && exit
read n <count; n=$((n + 1)); echo $n >count
[ $n -ge $3 ] && [ $n -lt $4 ] && exit 1
echo "$2" >>log"#;
    file(&project.0, "s.sh", set);
    let scenario = format!(
        "protocol = 'program'\nnodes = 1\nduration = '6s'\nseeds = '0..1'\n[program]\ncommand = 'sleep 999'\n\
         [program.operations]\nadd = {{ exec = 'sh s.sh {{data}} {{value}} {} {}' }}\n\
         read = {{ exec = 'sh s.sh {{data}}' }}\n[clients]\ncount = 1\npause = '200ms'\ntimeout = '100ms'\n\
         reads = 30\ngive-up = '200ms'\n{settings}",
        rejected.start, rejected.end
    );
    project.run(&scenario, code)
}

#[test]
fn failed_writes_at_the_end_extend_the_run() {
    let heal = "[heal]\nat = '500ms'\nextend-to = '12s'";
    assert_has(&run_with_rejected_writes("late", 12..999, heal, 1), &["liveness/service", "no write has succeeded"]);
    run_with_rejected_writes("late", 12..22, heal, 0);
}

#[test]
fn an_extension_does_not_hide_a_write_outage() {
    let heal = "[heal]\nat = '500ms'\nwithin = '1s'\nextend-to = '6s'";
    assert_has(
        &run_with_rejected_writes("extended", 12..999, heal, 1),
        &["no write has succeeded", "recovery bound of 6s"],
    );
}

#[test]
fn a_write_outage_is_a_violation_even_if_the_clients_stop_before_the_bound() {
    let settings = "until = '5s'\n[heal]\nat = '500ms'\nwithin = '5500ms'";
    assert_has(&run_with_rejected_writes("until", 4..999, settings, 1), &["no write has succeeded"]);
}

#[test]
fn an_acknowledged_response_with_an_invalid_value_is_reported() {
    let project = Project::new("api", "invalid-result");
    let scenario = store("negative", &format!("{ADD}\n{READ}"));
    assert_has(&project.run(&scenario, 1), &["invariant/valid-results", ",-1]"]);
}

#[test]
fn status_202_is_no_acknowledgement_unless_the_template_says_so() {
    let project = Project::new("api", "accepted");
    assert_has(&project.run(&store("accepted", &format!("{ADD}\n{READ}")), 3), &["status 202 is no acknowledgement"]);
    let acknowledged = ADD.replace(" }", ", ok = 202 }");
    assert_has(&project.run(&store("accepted", &format!("{acknowledged}\n{READ}")), 1), &["invariant/set-contents"]);
    let waits = "add = [{ http = 'POST /{value}' }, { http = 'GET /', until = '@Indexed' }]";
    project.run(&store("accepted", &format!("{waits}\n{READ}")), 0);
}

#[test]
fn replicas_have_time_to_converge() {
    let project = Project::new("api", "convergence");
    let replicas = |nodes: &[&str]| {
        let step = |node: &&str| format!("{{ http = 'POST /{{value}}', node = '{node}' }}");
        let steps: Vec<String> = nodes.iter().map(step).collect();
        let templates = format!("add = [{}]\n{READ}\nagree = true", steps.join(", "));
        store("delayed", &templates).replace("nodes = 1", "nodes = 2").replace("200ms", "50ms")
            + "reads = 0\n[heal]\nat = '1s'\nwithin = '2s'\nextend-to = '5s'"
    };
    project.run(&replicas(&["n1", "n2"]), 0);
    assert_has(&project.run(&replicas(&["n1"]), 1), &["invariant/convergence"]);
    // The budget suffices to write the script, but not to finish.
    project.expect(&["shrink", "s.toml", "--seed=0", "--to=case.toml", "--runs=6"], 75);
    let case = fs::read_to_string(project.0.join("case.toml")).expect("a case");
    assert_has(&case, &["extend-to = \"5s\""]);
}

#[test]
fn a_fault_of_a_node_that_the_tests_ignore_is_not_effective() {
    let project = Project::new("api", "placeholder");
    let placeholder = "groups.app = { role = 'service', command = 'sleep infinity' }\ntest.during = 'sleep 2'";
    assert_eq!(gaps_of_run(&project, &services(placeholder), 4), "no-effective-fault unused-nodes");
    let used = "groups.app = { role = 'service', command = './api /data plain' }\n\
                test.after = \"bash -c ': </dev/tcp/app/8000'\"";
    assert_eq!(gaps_of_run(&project, &services(used), 0), "");
}

#[test]
fn checks_that_may_have_been_missed_are_gaps() {
    let project = Project::new("reporter", "holes");
    let app = "groups.app = { role = 'service', command = \"sh -c './reporter true; exec sleep 999'\" }";
    for (lines, expected) in [
        ("", ""),
        ("test.during = \"sh -c './reporter segv; sleep 2'\"", "child-crash"),
        (
            "groups.other = { role = 'service', command = './reporter buffered' }\nlibvoidstar = false",
            "buffered-assertions",
        ),
        ("groups.checker = { role = 'service', command = \"sh -c 'sleep 720; exit 1'\" }", "unfinished-services"),
    ] {
        let gaps = gaps_of_run(&project, &services(&format!("{app}\n{lines}")), 0);
        assert!(gaps.contains(expected) && gaps.is_empty() == expected.is_empty(), "{lines}: {gaps}");
    }
}

#[test]
fn a_scenario_without_runs_is_no_pass() {
    let project = Project::new("api", "no-runs");
    for name in ["a.toml", "b.toml", "c.toml"] {
        file(&project.0, name, &store("plain", &format!("{ADD}\n{READ}")));
    }
    assert_eq!(
        gaps(&project.json("hunt a.toml b.toml c.toml --from=0 --runs=2", 4), 2),
        ["no-runs", "unfinished-list"]
    );
}

#[test]
fn clients_that_stop_before_the_heal_probe_the_cluster() {
    let stopped = "until = '3s'\n[heal]\nextend-to = '12s'";
    let text = run_with_rejected_writes("stopped", 4..999, stopped, 1);
    assert_has(&text, &["liveness/service", "no write has succeeded"]);
    assert!(!run_with_rejected_writes("stopped-early", 0..0, stopped, 0).contains("no client observed"));
}

/// Runs a set of one node, in which this operation fails during these tenths of a second.
fn run_with_outage(operation: &str, outage: std::ops::Range<u32>, settings: &str, code: i32) -> String {
    let project = Project(folder(&format!("programs-obligations-{operation}-outage")));
    let set = format!(
        "cd $2; : >>log; t=$(($(date +%s%1N) % 36000))\n\
         [ $1 = {operation} -a $t -ge {} -a $t -lt {} ] && exit 1\n\
         [ $1 = read ] && echo \"[$(paste -sd, log)]\" || echo $3 >>log",
        outage.start, outage.end
    );
    file(&project.0, "s.sh", &set);
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '10s'\nseeds = '0..1'\n\
        [program]\ncommand = 'sleep 999'\n[program.operations]\nadd.exec = 'sh s.sh add {data} {value}'\n\
        read.exec = 'sh s.sh read {data}'\n[clients]\ncount = 1\npause = '200ms'\nreads = 20\n";
    project.run(&format!("{scenario}{settings}"), code)
}

#[test]
fn a_write_outage_continues_through_the_final_reads() {
    let report = run_with_outage("add", 72..104, "[expect]\nmax-outage = '2s'", 1);
    assert_has(&report, &["check liveness/outage", "s-liveness-outage-0.toml"]);
}

#[test]
fn readiness_is_checked_at_the_bound_even_if_the_run_lasts_longer() {
    let project = Project(folder("programs-obligations-readiness"));
    let scenario = "protocol = 'program'\nduration = '10s'\nseeds = '0..1'\n[program.groups.db]\nrole = 'service'\n\
        command = 'sh db.sh'\nhealthcheck = { command = 'test -e /data/ok', interval = '1s' }\n\
        [[fault]]\nkill = { node = 'db', at = '5s', for = '1s' }\n[heal]\n";
    for (restart, bound, code) in [(7, "within = '5s'", 1), (7, "within = '9s'", 0), (3, "extend-to = '2s'", 1)] {
        file(&project.0, "db.sh", &format!("rm /data/ok && sleep {restart}; touch /data/ok; exec sleep 999"));
        let report = project.run(&format!("{scenario}{bound}"), code);
        assert_eq!(report.contains("  invariant/ready-after-heal"), code == 1, "{report}");
    }
}
