//! A hunt reports its failures at once, and ends its runs when it is stopped.

use std::fs::{self, File};
use std::process::{Child, Command};
use std::time::Duration;

use serde_json::Value;

use super::project::Project;
use super::snapshots::eventually;
use crate::common::waiting::wait_for_cpu_time;
use crate::common::{command, file, folder};

/// Fails if it is paused and then restarted. After a restart alone, it does `ALONE`.
const SERVER: &str = r#"
[ -e /data/paused ] && { echo "panic: lease $$ has expired"; exit 1; }
[ -e /data/started ] && ALONE
: >/data/started
before=$(date +%s); sleep 1.5
[ $(($(date +%s) - before)) -ge 3 ] && : >/data/paused
exec sleep 99999
"#;

/// Takes hours of real time, so only a cancellation ends a test that reaches it.
const ENDLESS: &str = "while :; do sleep 0.001; done";

const SCENARIO: &str = r#"
protocol = "program"
nodes = 1
duration = "3h"

[program]
command = "sh server.sh"

[[fault]]
kill = { node = "n1", at = "6s", for = "100ms" }
"#;

const PAUSE: &str = "[[fault]]\npause = { node = 'n1', at = '1s', for = '3s' }\n";

const HUNT: [&str; 5] = ["hunt", "s.toml", "--strategy=file", "--from=0", "--format=json"];

fn project(name: &str, alone: &str, faults: &str) -> Project {
    let project = Project(folder(&format!("interrupts-{name}")));
    file(&project.0, "server.sh", &SERVER.replace("ALONE", alone));
    file(&project.0, "s.toml", &format!("{SCENARIO}{faults}"));
    project
}

fn read(project: &Project, name: &str) -> String {
    fs::read_to_string(project.0.join(name)).expect("a file")
}

fn start(project: &Project, args: &[&str]) -> Child {
    let [stdout, stderr] = ["stdout", "stderr"].map(|name| File::create(project.0.join(name)).expect("a file"));
    command(&[&HUNT, args].concat()).current_dir(&project.0).stdout(stdout).stderr(stderr).spawn().expect("it starts")
}

fn interrupt(child: &Child) {
    assert!(Command::new("kill").args(["-INT", &child.id().to_string()]).status().expect("kill runs").success());
}

fn summary(project: &Project, mut child: Child) -> Value {
    let has_ended = eventually(|| child.try_wait().expect("a child").is_some());
    child.kill().expect("a child");
    assert!(has_ended, "the run in progress was not cancelled");
    serde_json::from_str(&read(project, "stdout")).expect("JSON")
}

fn wait_for_failure(project: &Project) -> String {
    assert!(eventually(|| read(project, "stderr").contains(" replay ")), "{}", read(project, "stderr"));
    read(project, "stderr")
}

fn stored_state(project: &Project, folder: &str) -> Value {
    let stored: Value = serde_json::from_str(&read(project, &format!("{folder}/hunt.json"))).expect("JSON");
    stored["body"]["state"].clone()
}

#[test]
fn the_time_limit_cancels_a_run() {
    let project = project("deadline", ENDLESS, "");
    let result = summary(&project, start(&project, &["--for=1s"]));
    assert_eq!((&result["runs"], &result["interrupted"]), (&0.into(), &false.into()), "{result}");
}

#[test]
fn a_failure_is_reported_before_the_removal_of_faults_and_an_interrupt_cancels_that() {
    // The first turn of the search pays for the run without the pause, which never ends. The CPU
    // time of that turn depends on the host and the build.
    const FIRST_TURN: u64 = 32;
    let mut attempts = [1, 3, 9, 27].into_iter().map(Duration::from_secs).map(interrupt_after_failure);
    assert_eq!(attempts.find(|&runs| runs >= FIRST_TURN), Some(FIRST_TURN));
}

/// Checks the announcement of a hunt's failure, and interrupts the hunt at this CPU time. Returns
/// the number of completed runs.
fn interrupt_after_failure(cpu_time: Duration) -> u64 {
    let project = project("removal", ENDLESS, PAUSE);
    let mut child = start(&project, &["--runs=99", "--out=out"]);
    let announced = wait_for_failure(&project);
    assert!(announced.contains("  panic: lease * has expired"), "{announced}");
    let case = announced.split(" replay ").nth(1).and_then(|rest| rest.lines().next()).expect("a case");
    project.expect(&["replay", case], 1);
    assert_eq!(stored_state(&project, "out")["finds"][0]["is_removal_due"], true);

    wait_for_cpu_time(&mut child, cpu_time);
    interrupt(&child);
    let result = summary(&project, child);
    assert_eq!(result["interrupted"], true, "{result}");
    assert!(project.0.join(result["found"][0]["page"].as_str().expect("a page")).is_file());
    result["runs"].as_u64().expect("a count")
}

#[test]
#[ignore = "nightly"]
fn a_hunt_that_was_stopped_at_its_failure_resumes_with_the_removal_of_faults() {
    let unneeded = "[[fault]]\npause = { node = 'n1', at = '5s', for = '100ms' }\n";
    let project = project("resume", ":", &format!("{PAUSE}{unneeded}"));
    let finish = |out: &str| {
        let result = summary(&project, start(&project, &["--runs=24", &format!("--out={out}")]));
        assert_eq!(result["found"][0]["faults"]["removed"], 1, "{result}");
        stored_state(&project, out)
    };
    let unbroken = finish("unbroken");

    let first = summary(&project, start(&project, &["--runs=24", "--out=fast", "--fail-fast"]));
    assert_eq!((&first["runs"], &first["speed"]["removal-runs"]), (&1.into(), &0.into()), "{first}");
    assert_eq!(finish("fast"), unbroken);

    let child = start(&project, &["--runs=24", "--out=interrupted"]);
    wait_for_failure(&project);
    interrupt(&child);
    summary(&project, child);
    assert_eq!(finish("interrupted"), unbroken);
}
