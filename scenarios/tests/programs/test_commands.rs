//! Test commands, templates, and programs without a workload.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::Value;

use super::exit_codes::NOTHING_FOUND;
use super::project::{Project, machines_with};
use crate::common::assert_contains as assert_has;
use crate::common::{file, folder};

const IDLE: &str =
    "protocol = 'program'\nnodes = 1\nduration = '5s'\nseeds = '0..1'\n[program]\ncommand = 'sleep 1000'\n";

/// Returns a project with these shell scripts.
fn project(name: &str, scripts: &[(&str, &str)]) -> Project {
    let project = Project(folder(&format!("test-commands-{name}")));
    for (path, body) in scripts {
        let path = project.0.join(path);
        fs::create_dir_all(path.parent().expect("a directory")).expect("a writable folder");
        fs::write(&path, format!("#!/bin/sh -e\n{body}\n")).expect("a writable folder");
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("our file");
    }
    project
}

fn with_tests(keys: &str) -> String {
    format!("{IDLE}[program.test]\n{keys}\n")
}

/// Adds a check of the node, so that its faults count although the tests ignore it.
fn with_checked_node(keys: &str) -> String {
    format!("{IDLE}log.never.panic = 'panic'\n[program.test]\n{keys}\n")
}

/// Returns the start time of each command with this text.
fn starts(trace: &[Value], command: &str) -> Vec<u64> {
    let is_start =
        |event: &&Value| event["kind"] == "ask" && event["op"].as_str().is_some_and(|op| op.contains(command));
    trace.iter().filter(is_start).map(millis).collect()
}

fn millis(event: &Value) -> u64 {
    event["t"].as_u64().expect("nanoseconds") / 1_000_000
}

/// Shrinks the failure of seed 0, and returns the case after replaying it.
fn shrink(project: &Project) -> String {
    assert!(!project.expect(&["shrink", "s.toml", "--seed=0", "--to=small.toml"], 0).contains(" client"));
    project.expect(&["replay", "small.toml"], 1);
    fs::read_to_string(project.0.join("small.toml")).expect("a case")
}

#[test]
fn programs_run_without_a_workload() {
    let project = project("none", &[("once", "mkdir /data/lock; sync; exec sleep 1000")]);
    assert_has(&project.run(IDLE, 0), &["neither clients nor test commands"]);
    assert!(!project.expect(&["run", "s.toml", "--format=json"], 0).contains("linearizability"));
    assert!(!project.expect(&["trace", "s.toml", "--seed=0", "--as=json"], 0).contains("\"ask\""));
    project.expect(&["hunt", "s.toml", "--runs=2"], NOTHING_FOUND);
    let crashes = IDLE.replace("sleep 1000", "./once")
        + "[[fault]]\ncrash = { node = 'n1', at = '50ms', for = '10ms', max-down = 'any' }";
    file(&project.0, "s.toml", &crashes);
    assert_has(&shrink(&project), &["no-unplanned-exit"]);
}

#[test]
fn the_exit_code_is_the_verdict() {
    let project = project("exit", &[("fail", "echo cause; seq 100; echo \"$WHO $WHAT\" >&2; exit 3")]);
    for key in ["during", "after"] {
        let keys =
            format!("{key} = './fail'\nservice = 'api'\nenv.WHAT = 'failed'\n[program.groups.api]\nenv.WHO = 'orders'");
        assert_has(
            &project.run(&with_tests(&keys).replace("5s", "100ms"), 1),
            &[&format!("command/{key}"), "code 3", "cause", "42 more", "orders failed"],
        );
    }
    assert_has(&shrink(&project), &["command/after"]);
}

#[test]
fn the_run_waits_for_its_tests_and_no_longer() {
    let project = project("wait", &[("slow", "sleep 20; touch /tmp/done")]);
    let scenario = with_checked_node(
        "during = './slow'\nafter = 'cat /tmp/done'\n[[fault]]\ncrash = { node = 'all', at = '1s', for = '1s', max-down = 'any' }",
    );
    project.run(&scenario, 0);
    assert!(matches!(starts(&project.trace(&scenario), "after")[..], [20_000..21_000]));
    let busy = with_tests("after = 'true'").replace("'sleep 1000'", "\"sh -c 'sleep 4; exit 1'\"");
    project.run(&busy, 0);
    assert_has(&project.run(&busy.replace("after", "during"), 1), &["no-unplanned-exit"]);
}

#[test]
fn an_unfinished_test_never_passes() {
    let project = project("hang", &[("hang", "echo waiting for order 7; sleep 1000")]);
    assert_has(&project.run(&with_tests("during = './hang'"), 3), &["did not end within", "order 7"]);
    assert_has(&project.run(&with_tests("after = './hang'\nwithin = '9s'"), 1), &["command/after", "9s", "order 7"]);
}

#[test]
fn templates_follow_their_rules() {
    let project = project(
        "rules",
        &[
            ("t/first_a", "sleep 30; mkdir /tmp/running"),
            ("t/first_b", "sleep 30; mkdir /tmp/running"),
            (
                "t/parallel_driver_a",
                "cd /tmp/running; test ! -e alone; : >$$; set -- *; echo width $#; sleep .4; rm $$",
            ),
            ("t/serial_driver_a", "cd /tmp/running; : >alone; test * = alone; sleep .1; rm alone"),
            ("t/anytime_a", "test -d /tmp/running"),
            ("t/finally_a", "rmdir /tmp/running"),
            ("t/helper_a", "exit 1"),
        ],
    );
    let scenario = with_tests("templates = 't'\nconcurrency = 2").replace("5s", "15s");
    project.run(&format!("twice = true\n{scenario}"), 0);
    let trace = project.trace(&scenario);
    for kind in ["parallel", "serial", "anytime"] {
        assert!(matches!(starts(&trace, kind)[..], [_, .., 0..9000]), "{kind}");
    }
    assert!(matches!(starts(&trace, "finally")[..], [9000..10_000]));
    let has_width = |width| !machines_with(&trace, &format!("log: [parallel_driver_a] width {width}")).is_empty();
    assert!(has_width(2) && !has_width(3));
}

#[test]
fn a_singleton_is_alone_and_eventually_kills_it() {
    let project = project(
        "singleton",
        &[
            ("t/singleton_driver_a", "mkdir /tmp/alone; test ! -e /tmp/other; (sleep 2; : >/tmp/alive) & sleep 1000"),
            ("t/parallel_driver_a", ": >/tmp/other; test ! -e /tmp/alone"),
            ("t/eventually_a", "sleep 3; test ! -e /tmp/alive"),
        ],
    );
    let scenario = with_tests("templates = 't'").replace("0..1", "0..4").replace("5s", "50ms");
    project.run(&scenario, 0);
    for marker in ["alone", "other"] {
        assert_has(&project.run(&format!("{scenario}after = 'test ! -e /tmp/{marker}'"), 1), &["command/after"]);
    }
}

#[test]
fn a_failed_first_command_is_a_violation() {
    let project = project(
        "first",
        &[("t/bad/first_a", "echo no schema; exit 1"), ("t/bad/anytime_a", ""), ("t/good/anytime_a", "")],
    );
    let scenario = with_tests("templates = 't'").replace("0..1", "0..4").replace("5s", "50ms");
    assert_has(&project.run(&scenario, 1), &["command/first_a", "no schema"]);
    project.run(&(scenario + "template = 'good'"), 0);
}

#[test]
fn shrinking_removes_starts() {
    let project = project(
        "shrink",
        &[
            ("t/parallel_driver_harmless", ""),
            ("t/parallel_driver_damage", ": >/tmp/damage"),
            ("t/finally_audit", "test ! -e /tmp/damage"),
        ],
    );
    assert_has(&project.run(&with_tests("templates = 't'").replace("5s", "100ms"), 1), &["command/finally_audit"]);
    let case = shrink(&project);
    assert_has(&case, &["template = \"t\"", "run t/parallel_driver_damage", "run t/finally_audit"]);
    assert_eq!(case.matches(" run t/").count(), 2, "{case}");
}

#[test]
fn each_start_has_its_own_random_stream() {
    let project = project("random", &[("t/serial_driver_a", "od -N8 -An -tx8 /dev/urandom >>/tmp/numbers; sleep 2")]);
    let run = |last: u64, code| {
        let lines = [1, 2, last].map(|seed| format!("c1 0s run t/serial_driver_a {seed}"));
        let keys =
            format!("templates = 't'\nafter = \"sh -c 'sort /tmp/numbers | sort -cu'\"\n[clients]\nscript = {lines:?}");
        project.run(&with_tests(&keys), code);
    };
    run(3, 0);
    run(1, 1); // The third line starts after the heal.
    project.run(&with_tests("templates = 't'\n[clients]\nscript = []"), 4);
}

#[test]
fn services_run_their_own_commands() {
    let project = project(
        "services",
        &[
            ("a/singleton_driver_a", "echo in $WHO; sleep 2; exit 1"),
            ("b/eventually_b", "echo in $WHO"),
            ("b/finally_b", "exit 1"),
        ],
    );
    let group = |name| {
        format!("[program.groups.{name}]\nenv.WHO = '{name}'\nvolumes = ['./{name}:/opt/antithesis/test/v1/t:ro']\n")
    };
    let setup =
        r#"echo '{"antithesis_setup":{"status":"complete"}}' >$ANTITHESIS_OUTPUT_DIR/sdk.jsonl; exec sleep 1000"#;
    file(&project.0, "serve", setup);
    let scenario = IDLE.replace("nodes = 1", "nodes = 3").replace("sleep 1000", "sh serve") + &group("a") + &group("b");
    assert_has(&project.run(&scenario, 1), &["command/singleton_driver_a", "on n2", "in a"]);
    for fault in ["crash", "kill", "terminate"] {
        let scenario = format!("{scenario}[[fault]]\n{fault} = {{ node = 'n2', at = '1s', for = '1ms' }}");
        project.run(&scenario, 0);
        assert_eq!(machines_with(&project.trace(&scenario), "log: [eventually_b] in b"), "n3");
    }
}

/// Returns a project and a scenario in which the service `app` has these commands.
fn with_service(name: &str, main: &str, driver: &str, check: &str) -> (Project, String) {
    let setup = r#"echo '{"antithesis_setup":{"status":"complete"}}' >$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"#;
    let main = format!("{setup}; {main}; exec sleep 1000");
    let project = project(name, &[("main", &main), ("t/singleton_driver_a", driver), ("t/eventually_a", check)]);
    let group = "test.within = '4s'\n[program.groups.app]\nrole = 'service'\ncommand = './main'\nrestart = 'always'\n";
    (project, format!("{IDLE}{group}volumes = ['./t:/opt/antithesis/test/v1/t:ro']\n"))
}

#[test]
fn a_killed_final_command_starts_again() {
    let main = "if mkdir /data/once; then sleep 4; exit 1; fi";
    let (project, scenario) = with_service("again", main, "", "sleep 2; exit 7");
    assert_has(&project.run(&scenario, 1), &["command/eventually_a", "code 7", "seed 0, at 6"]);
}

#[test]
fn a_disk_error_excuses_drivers_but_not_final_commands() {
    let (project, scenario) = with_service("disk", ":", "sleep 1; echo x >/data/x", "test -s /data/x");
    let fault = "[[fault]]\nfull-disk = { node = 'app', at = '500ms', for = '1s' }";
    assert_has(&project.run(&(scenario + fault), 1), &["  command/eventually_a"]);
}

#[test]
fn inspection_includes_the_start_up_of_services() {
    let (project, scenario) = with_service("inspect", "echo early >/data/marker", "", "");
    file(&project.0, "s.toml", &scenario);
    let calls = project.expect(&["inspect", "s.toml", "--seed=0", "--syscalls=-", "--export=out"], 0);
    assert_eq!(calls.matches("/data/marker").count(), 1, "{calls}");
    assert_eq!(fs::read_to_string(project.0.join("out/app/marker")).expect("an exported file"), "early\n");
}

#[test]
fn tests_that_meet_no_fault_do_not_pass() {
    let project = project("early", &[]);
    let faults = "[heal]\nat = '2s'\nwithin = '1s'\n[[fault]]\npause = { node = 'n1', at = '1s', for = '10ms' }";
    for (command, code) in [("true", 4), ("sleep 4", 0)] {
        let ready = "command = \"sh -c 'echo up; exec sleep 1000'\"\nlog.ready = 'up'";
        let scenario = with_tests(&format!("during = '{command}'\n{faults}")).replace("command = 'sleep 1000'", ready);
        let report = project.run(&scenario, code);
        assert_eq!(report.contains("ended before the first fault"), code == 4, "{report}");
    }
}

#[test]
fn reports_and_partitions_use_the_names_of_services() {
    let project = project("names", &[]);
    let scenario = with_tests("during = \"sh -c 'sleep .1; exit 1'\"").replace("nodes = 1\n", "")
        + "[program.groups]\ncheckout = { role = 'service', nodes = 2 }\nworld = { role = 'service' }\n"
        + "[[fault]]\npartition = { groups = ['checkout', ['world', 'checkout-2']], at = '1ms', for = '1s' }\n"
        + "[[fault]]\npause = { node = 'world', at = '2ms', for = '1s' }";
    assert_has(&project.run(&scenario, 1), &["nodes: checkout-1 up · checkout-2 up · world paused"]);
    let diagram = project.expect(&["trace", "s.toml", "--seed=0", "--as=lanes"], 0);
    assert_has(&diagram, &[" checkout-1\n", "│  world\n"]);
    let groups = r#"[["checkout-1", "checkout-2"], ["#;
    assert_has(&project.expect(&["trace", "s.toml", "--seed=0"], 0), &[groups]);
}

#[test]
fn mistakes_are_explained() {
    let project = project(
        "mistakes",
        &[("t/anytime_a", ""), ("idle/first_a", ""), ("typo/x/paralel_driver_a", ""), ("mode/anytime_a", "")],
    );
    file(&project.0, "mode/finally_a", "");
    for (keys, message) in [
        ("", "there are no test commands"),
        ("templates = 'missing'", "cannot read"),
        ("templates = 'idle'", "has no driver"),
        ("templates = 'typo'", "has no known prefix"),
        ("templates = 'mode'", "is not executable"),
        ("templates = 't'\ntemplate = 'u'", "unknown template `u`"),
        ("templates = 't'\n[clients]\nscript = ['c1 0s run t/b 1']", "unknown command `t/b`"),
        ("templates = 't'\n[clients]\nscript = ['c5 0s run t/anytime_a 1']", "cannot run as `c5`"),
        ("after = 'true'\nconcurrency = 2", "applies to templates"),
        ("after = 'true'\nservice = 'db'", "unknown group `db`"),
        ("during = 'true'\n[clients]\ncommand = 'cat'", "only `after` can follow the clients"),
        ("after = 'true'\n[clients]\ncount = 2", "does not apply to test commands"),
        ("after = 'true'\n[check]\nlevel = 'causal'", "applies to clients"),
    ] {
        assert_has(&project.run(&with_tests(keys), 2), &[message]);
    }
    assert_has(&project.run(&format!("{IDLE}heal = false\ntest.after = 'true'"), 2), &["need a heal"]);
}
