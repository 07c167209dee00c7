//! The boots that commands spend. Snapshots replace all others, and change no result.

use std::fs;

use serde_json::Value;

use super::project::{Project, assert_has, case_of};
use super::suite_verdicts::{project, without, write_tests};
use crate::common::{file, folder};

const CHARGES: &str = "t charges 'post /add/b && is b 1'";

/// Runs a command with one job. Returns the number of programs that it has started, and its result.
#[track_caller]
fn starts(project: &Project, line: &str, code: i32) -> (u64, Value) {
    let options = ["--jobs=1", "--format=json", "--snapshot-memory=1GiB"];
    let output = project.command(&Vec::from_iter(line.split(' ').chain(options)));
    assert_eq!(output.code, Some(code), "{line}\n{}{}", output.stdout, output.stderr);
    assert!(!output.stderr.contains("ran differently"), "{}", output.stderr);
    let count = output.stderr.split("note: started ").nth(1).and_then(|rest| rest.split(' ').next()?.parse().ok());
    (count.unwrap_or_else(|| panic!("{}", output.stderr)), serde_json::from_str(&output.stdout).expect("JSON"))
}

/// Returns a suite whose service looks ready before it opens its port, as a new database does.
fn late_service(name: &str) -> Project {
    let project = project(name, &[CHARGES]);
    let scenario = without("patterns").replace("'./counter serve'", "\"sh -c 'sleep 7; exec ./counter serve'\"");
    file(&project.0, "s.toml", &scenario);
    project
}

fn services(name: &str, groups: &str) -> Project {
    let project = Project(folder(&format!("programs-boots-{name}")));
    file(&project.0, "s.toml", &format!("protocol = 'program'\nduration = '2s'\n[program]\n{groups}\n"));
    project
}

#[test]
fn a_finding_takes_one_boot_and_one_replay() {
    let project = late_service("boot-once");
    let (boots, hunted) = starts(&project, "hunt s.toml --runs=9 --fail-fast --out=out", 1);
    let counts = &hunted["speed"]["executions-by-purpose"];
    assert_eq!(boots, 2, "{counts}");
    // The controls are the refusal, and three other seeds with and without the fault.
    assert_eq!(["control", "confirmation", "check"].map(|it| counts[it].as_u64()), [7, 1, 0].map(Some), "{counts}");

    let case = project.0.join(case_of(&hunted["found"][0]));
    let text = fs::read_to_string(&case).expect("a case");
    let seed = text.lines().find_map(|line| line.strip_prefix("seed = ")).expect("a seed");
    fs::remove_dir_all(project.0.join("out")).expect("a directory");
    project.json(&format!("hunt s.toml --runs=9 --fail-fast --out=out --from={seed} --snapshot-memory=0"), 1);
    assert_eq!(fs::read_to_string(&case).expect("the same case"), text);
}

#[test]
fn a_regression_case_shares_its_boot_with_its_controls_and_variations() {
    let project = late_service("boot-regress");
    let (_, hunted) = starts(&project, "hunt s.toml --from=0 --runs=9 --fail-fast", 1);
    let added = starts(&project, &format!("regress add {}", case_of(&hunted["found"][0])), 0).0;
    let unchanged = starts(&project, "regress run", 0).0;
    write_tests(&project, &["t charges 'post /set/b?1 && is b 1'"]);
    let (fixed, result) = starts(&project, "regress run", 1);
    assert_eq!(result["cases"][0]["result"], "fixed");
    assert_eq!([added, unchanged, fixed], [3, 1, 2]);
}

#[test]
fn an_application_starts_from_the_snapshot_of_its_discovery() {
    let project = project("boot-application", &[]);
    let api = "groups.api = { role = 'service', command = './counter serve', publish = ['8080'] }";
    let job = "groups.job = { role = 'service', command = 'sleep 1' }";
    for (keys, programs) in [("", 1), (job, 2), ("test.after = 'true'\n[disk]\nsync = '3ms'", 1)] {
        file(&project.0, "s.toml", &format!("protocol = 'program'\nduration = '2s'\n[program]\n{api}\n{keys}"));
        // The second boot checks the restored run.
        assert_eq!(starts(&project, "run s.toml --seed=0", 0).0, 2 * programs, "{keys}");
    }
}

#[test]
fn a_port_that_never_opens_neither_hides_another_nor_delays_the_runs() {
    let project = project("boot-closed-port", &[]);
    let api = "groups.api = { role = 'service', command = './counter serve', publish = ['8080', '9229'] }";
    file(&project.0, "s.toml", &format!("protocol = 'program'\nduration = '2s'\n[program]\n{api}"));
    let report = project.expect(&["inspect", "--boot", "s.toml"], 0);
    assert_has(&report, &["`GET /` on port 8080: ok"]);
    let time = report.split("the cluster is ready after ").nth(1).and_then(|rest| rest.split(')').next());
    assert!(time.is_some_and(|time| time.ends_with("ms")), "{report}");
}

#[test]
fn a_service_that_cannot_start_is_reported_after_three_exits() {
    let api = "role = 'service', nodes = 2, restart = 'always', command = 'ls /absent', log.ready = 'listening'";
    let project = services("loop", &format!("groups.api = {{ {api} }}\ntest.after = 'true'"));
    for command in ["hunt s.toml --runs=10", "run s.toml --seeds=0..3"] {
        let (count, result) = starts(&project, command, 3);
        assert_has(&result.to_string(), &["it has failed 3 times in the same way", "/absent"]);
        // The discovery has three exits of each, and the first run may repeat them.
        assert!(count <= 12, "{command} has started the two replicas {count} times");
    }
    assert_has(&project.expect(&["replay", "s.toml", "--seed=0"], 3), &["it has failed 3 times"]);
}

#[test]
fn a_service_may_exit_until_a_stated_time_or_until_its_neighbor_has_written_a_file() {
    let app = |check: &str| {
        let command = format!("command = \"sh -c '{check} && echo ready && exec sleep 999'\"");
        format!(
            "groups.app = {{ role = 'service', restart = 'always', log.ready = 'ready', volumes = ['v:/v'], {command} }}"
        )
    };
    let writer =
        "groups.writer = { role = 'service', volumes = ['v:/v'], command = \"sh -c 'sleep 2; : >/v/a; sleep 999'\" }";
    let fifth = app("echo >>/v/n; test $(wc -l </v/n) = 5");
    for (app, keys, code) in
        [(&fifth, "", 3), (&fifth, "discovery.ready-after = '2s'", 0), (&app("test -e /v/a"), writer, 0)]
    {
        services("waits", &format!("{app}\n{keys}")).expect(&["run", "s.toml", "--seed=0"], code);
    }
}

#[test]
#[ignore = "nightly"]
fn the_replay_of_a_race_shares_its_recordings_and_controls() {
    let application = super::races::Application::new("boots");
    let (count, hunted) = starts(application.call(&["pay"], ""), "hunt s.toml --from=0 --runs=99 --fail-fast", 1);
    let counts = &hunted["speed"]["executions-by-purpose"];
    // One control needs another start-up. Each boot starts a set-up command and two services.
    assert_eq!((count, counts["setup"].as_u64()), (3 * 3, Some(3)), "{counts}");
    assert!(counts["control"].as_u64() <= Some(6), "{counts}");
}

#[test]
fn a_service_may_exit_while_another_waits_for_a_job() {
    let groups = "groups.job = { role = 'service', command = 'sleep 8' }\n\
        groups.late = { role = 'service', command = 'sleep 999', depends-on.job = 'completed' }\n\
        [program.groups.app]\nrole = 'service'\nrestart = 'always'\nlog.ready = 'ready'\n\
        command = \"sh -c 'echo >>/data/n; test $(wc -l </data/n) = 8 && echo ready && exec sleep 999'\"";
    services("awaited-job", groups).expect(&["run", "s.toml", "--seed=0"], 0);
}
