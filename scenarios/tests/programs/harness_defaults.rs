//! Antithesis harnesses get their correct result without a scenario.

use std::fs;
use std::os::unix::fs::symlink;

use serde_json::{Value, json};

use super::exit_codes::{NOTHING_FOUND, assert_exit};
use super::harnesses::{Harness, KILL, SCENARIO, TEMPLATES};
use crate::common::file;

const IDLE: &str = "reporter setup; sleep infinity";
const SERVER: &str = "command: [reporter, listen]";
const BYSTANDER: &str = "command: [sleep, infinity]";

impl Harness {
    /// Adds a second service to the Compose file.
    fn beside(&self, keys: &str) -> &Harness {
        let first = fs::read_to_string(self.0.0.join("compose.yaml")).expect("a Compose file");
        let text = format!("{first}  other: {{image: tiny, {keys}}}\nvolumes: {{shared: {{}}}}\n");
        file(&self.0.0, "compose.yaml", &text);
        self
    }

    #[track_caller]
    fn hunt(&self, options: &[&str], code: i32) -> Value {
        let output = self.0.command(&[&["hunt", "compose.yaml", "--from=0", "--format=json"], options].concat());
        assert_exit(output.code, code, &format!("{}{}", output.stdout, output.stderr));
        serde_json::from_str::<Value>(&output.stdout).expect("JSON")["scenarios"][0].take()
    }

    fn spares_app(&self, lines: &str) -> bool {
        file(&self.0.0, "s.toml", &format!("{SCENARIO}{lines}"));
        self.0.expect(&["run", "s.toml", "--explain-seed=0"], 0).contains("workload = \"app\"")
    }
}

fn emit(record: &str) -> String {
    format!("echo '{record}' >$ANTITHESIS_SDK_LOCAL_OUTPUT")
}

fn assertion(fields: &str) -> String {
    emit(&format!(r#"{{"antithesis_assert":{{"id":"balance","hit":true,{fields}}}}}"#))
}

/// Returns one field of each property, by name.
fn column(scenario: &Value, field: &str) -> Value {
    let rows = scenario["checks"].as_array().expect("checks").iter().filter(|row| row["kind"].is_string());
    rows.map(|row| (row["name"].as_str().expect("a name"), row[field].clone())).collect()
}

#[test]
fn the_records_of_the_javascript_and_cpp_sdks_are_read() {
    let harness = Harness::new("records");
    harness.app(&format!("{}; sleep infinity", emit(r#"{"antithesis_setup":"complete"}"#)), TEMPLATES);
    for (condition, code, part) in [(true, 0, "assertion/balance"), (false, 1, r#"["nan","-nan","-inf","info"]"#)] {
        let fields = r#""assert_type":"always","must_hit":true,"details":[nan,-nan,-inf,"info"]"#;
        harness.command("singleton_driver_a", &assertion(&format!(r#"{fields},"condition":{condition}"#)));
        harness.expect("", code, part);
    }
}

#[test]
fn an_optional_sometimes_is_neither_missed_nor_held() {
    let harness = Harness::new("optional");
    for (must_hit, condition, code, row) in
        [(false, false, 0, "not tested sometimes"), (false, true, 0, "held sometimes"), (true, false, 4, "missed")]
    {
        let fields = format!(r#""assert_type":"sometimes","must_hit":{must_hit},"condition":{condition}"#);
        harness.command("singleton_driver_a", &assertion(&fields));
        harness.app(IDLE, TEMPLATES).expect("", code, row);
    }
}

const PYTHON: &str = r#"
"""always(x, "in a docstring")"""
from antithesis.assertions import (
    always,  # always(x, "in a comment")
    sometimes as maybe, always_less_than_or_equal_to,
)
import antithesis.assertions as sdk
always(message == f(a, "b"), "balance", {})
maybe([1, 2], ("it\'s " 'caf\u00e9'), {})
always_less_than_or_equal_to("a", "b", r"\d", {})
sdk.unreachable(details={}, message="named")
always(x, f"dynamic {x}"); always(x, "sum" + x); other.always(x, "method"); reachable("not imported")
always(é, "unclosed é"#;

#[test]
fn the_catalog_lists_assertions_that_never_execute() {
    let harness = Harness::new("catalog");
    let root = harness.0.0.join("images/tiny");
    let catalog = root.join("opt/antithesis/catalog");
    fs::create_dir_all(&catalog).and_then(|()| fs::create_dir(root.join("src"))).expect("directories");
    file(&root.join("src"), "checks.py", PYTHON);
    file(&catalog, "server.jar", "");
    let outside = file(&harness.0.0, "outside.py", "from antithesis.assertions import *\nreachable('host')");
    for (target, link) in [("/src", "src"), (".", "cycle"), (&outside, "outside.py")] {
        symlink(target, catalog.join(link)).expect("a link");
    }
    harness.app("reporter true; sleep infinity", "").expect("", 4, "/src/checks.py:9").expect("", 4, "omits Java");
    let expected = json!({
        "assertion/balance": "always",
        "assertion/it's café": "sometimes",
        "assertion/\\d": "always",
        "assertion/named": "unreachable",
    });
    assert_eq!(column(&harness.hunt(&["--runs=1"], NOTHING_FOUND), "kind"), expected);
}

#[test]
fn commands_with_equal_names_are_separate_properties() {
    let harness = Harness::new("names");
    fs::create_dir(harness.0.0.join("staged/wide")).expect("a directory");
    harness.command("singleton_driver_a", "true");
    harness.command("../wide/singleton_driver_a", "false");
    let expected = json!({ "command/main/singleton_driver_a": "held", "command/wide/singleton_driver_a": "violated" });
    assert_eq!(column(&harness.app(IDLE, TEMPLATES).hunt(&["--runs=8"], 1), "result"), expected);
    let wide = "test.template = 'wide'\n";
    harness.expect(wide, 1, "check command/wide/singleton_driver_a");
    harness.command("../wide/eventually_b", "true");
    for (name, code) in [("", 0), ("wide/", 0), ("main/", 1)] {
        harness.expect(&format!("{wide}[check]\ndisable = 'command/{name}singleton_driver_a'"), code, "");
    }
}

#[test]
fn a_final_command_needs_no_driver_and_follows_the_restarts() {
    let harness = Harness::new("final");
    harness.command("eventually_a", "[ -e /data/up ]");
    harness.app(&format!("rm -f /data/up; sleep 2; : >/data/up; {IDLE}"), TEMPLATES);
    harness.expect("[[fault]]\nkill = { node = 'app', at = '17s', for = '500ms' }", 0, "1 with final checks");
    harness.app(IDLE, TEMPLATES).expect("", 1, "check command/eventually_a");
}

#[test]
#[ignore = "nightly"]
fn a_hunt_continues_past_saved_failures() {
    let harness = Harness::new("masked");
    harness.command("singleton_driver_a", "reporter false 'first, known'; reporter false second; exit 1");
    harness.command("finally_b", "reporter true last");
    // Only a fault causes this failure, so other runs are under way when it is found.
    let server = "command: [sh, -c, 'mkdir /data/once || reporter false restart; reporter listen']";
    harness.app(IDLE, TEMPLATES).beside(server);
    let alone = harness.hunt(&["--runs=10", "--jobs=1", "--out=alone"], 1);
    let expected = json!({
        "assertion/first, known": 10,
        "assertion/second": 10,
        "command/singleton_driver_a": 10,
        "assertion/restart": null,
        "assertion/last": 0,
        "command/finally_b": 0,
    });
    let mut counts = column(&alone, "violated-runs");
    assert!(counts["assertion/restart"].take().as_u64() > Some(1));
    assert_eq!(counts, expected);
    assert_eq!(column(&alone, "result")["assertion/second"], "violated");
    assert_eq!(alone["evidence"]["passing-runs"], 0, "{alone}");
    harness.hunt(&["--runs=6", "--jobs=3", "--out=resumed"], 1);
    let resumed = harness.hunt(&["--runs=10", "--jobs=3", "--out=resumed"], 1);
    assert_eq!((&alone["checks"], &alone["coverage"]), (&resumed["checks"], &resumed["coverage"]));
    let replay = harness.0.expect(&["replay", "resumed/compose-assertion-second-0.toml"], 1);
    assert!(replay.contains("exactly as recorded"), "{replay}");
}

#[test]
fn the_workload_keeps_its_memory_and_reaches_its_final_check() {
    let harness = Harness::new("oracle");
    harness.command("singleton_driver_a", ": >/tmp/expected; sleep 10");
    harness.command("finally_b", "[ -e /tmp/expected ]");
    harness
        .app(IDLE, &format!("tmpfs: [/tmp], {TEMPLATES}"))
        .beside(&format!("{BYSTANDER}, healthcheck: {{test: ':'}}"));
    let evidence = harness.hunt(&["--runs=8"], NOTHING_FOUND)["evidence"].take();
    assert_eq!(evidence["with-final-checks"], 8);
    assert!(evidence["gaps"].to_string().contains("spared-workload"), "{evidence}");
    harness.expect(&KILL.replace("'app'", "'all', max-down = 'any'"), 0, "").expect(KILL, 4, "final checks");
}

#[test]
fn only_a_workload_is_spared() {
    let harness = Harness::new("spared");
    harness.command("parallel_driver_a", "true");
    let reporting_server = "command: [sh, -c, 'reporter setup; reporter listen']";
    for (script, keys, other, is_spared) in [
        ("reporter setup; sleep 3; reporter listen", TEMPLATES, SERVER, false),
        (IDLE, TEMPLATES, "command: [sleep, '1']", false),
        ("sleep 40", "", SERVER, false),
        ("reporter true; sleep infinity", "", reporting_server, false),
        ("sleep 40", "", reporting_server, true),
        (IDLE, "", SERVER, true),
        (IDLE, TEMPLATES, SERVER, true),
    ] {
        assert_eq!(harness.app(script, keys).beside(other).spares_app(""), is_spared, "{script} beside {other}");
    }
    for lines in ["discovery.workload = []", "groups.app.faults = ['kill']"] {
        assert!(!harness.spares_app(lines), "{lines}");
    }
    let exempt = harness.0.expect(&["run", "compose.yaml", "--exempt=app:network", "--explain-seed=0"], 0);
    assert!(exempt.contains("workload = \"app\""), "an exemption must not add faults: {exempt}");
}

#[test]
fn a_store_with_its_own_templates_gets_power_losses_and_final_checks() {
    let harness = Harness::new("store");
    let volumes = TEMPLATES.replace(']', ", 'shared:/shared']");
    harness.app(IDLE, &volumes).beside(&format!("{BYSTANDER}, volumes: ['shared:/shared']"));
    harness.command("finally_b", "read a </stored; read b </shared/acked; [ ${#a} -ge ${#b} ] || reporter false");
    harness.command("serial_driver_a", "printf x >>/stored && printf x >>/shared/acked; sync /shared/acked; sleep 4");
    file(&harness.0.0, "s.toml", &format!("{SCENARIO}groups.other.faults = []\n[swarm]\nfaults = ['crash']"));
    let report = harness.0.expect(&["hunt", "s.toml", "--runs=2", "--from=0", "--out=unsynced"], 1);
    assert!(report.contains("  assertion/balance"), "{report}");
    harness.command("serial_driver_a", "sleep 4");
    harness.command("finally_b", "true");
    let alone = harness.app(IDLE, TEMPLATES).hunt(&["--runs=4"], NOTHING_FOUND);
    assert!(alone["evidence"]["with-final-checks"].as_u64() >= Some(3), "{alone}");
    // An `eventually_` command must not replace it in every run that has a crash.
    harness.command("eventually_c", "true");
    file(&harness.0.0, "s.toml", &format!("{SCENARIO}[swarm]\nfaults = ['crash']"));
    harness.command("finally_b", "exit 1");
    let output = harness.0.command(&["hunt", "s.toml", "--runs=8", "--from=1", "--out=both", "--format=json"]);
    let both = serde_json::from_str::<Value>(&output.stdout).expect("JSON")["scenarios"][0].take();
    assert!(column(&both, "violated-runs")["command/finally_b"].as_u64() > Some(1), "{both}");
}

#[test]
fn a_long_command_passes_and_an_endless_one_does_not() {
    let harness = Harness::new("long");
    harness.command("singleton_driver_a", "sleep 200");
    harness.app(IDLE, TEMPLATES).expect("", 0, "1 with a completed workload");
    harness.expect("test.within = '10s'", 1, "did not end within 10s");
    harness.command("singleton_driver_a", "sleep infinity");
    harness.expect("", 4, "not tested command");
    harness.command("eventually_b", "sleep infinity");
    harness.expect("", 3, "`main/eventually_b` on app did not end");
}

#[test]
fn a_driver_that_hangs_only_after_a_fault_prevents_a_pass() {
    let harness = Harness::new("deadlock");
    harness.command("singleton_driver_a", "at=$(date +%s); sleep 3; [ $(date +%s) -lt $((at + 5)) ] || sleep infinity");
    let pause = "[[fault]]\npause = { node = 'app', at = '1s', for = '8s' }";
    harness.app(IDLE, TEMPLATES).expect(pause, 3, "without faults, the command ends");
}

#[test]
fn a_stuck_driver_must_succeed_at_its_second_attempt() {
    let harness = Harness::new("stuck");
    harness.command("serial_driver_a", "mkdir /data/first || ! mkdir /data/second || sleep infinity");
    harness.app(IDLE, TEMPLATES).expect("", 0, "was killed at its time limit");
    harness.command("serial_driver_a", "mkdir /data/first || sleep infinity");
    harness.expect("", 3, "did not end");
}
