//! Scenarios with operation templates: the command `after`, the size of values, the numbers of
//! requests, and the cost of a failure.

use std::fs::File;
use std::process::Command;

use super::project::{Project, assert_has, case_of};
use super::snapshots::eventually;
use crate::common::{command, file, folder};

const STORE: &str = r#"
protocol = "program"
nodes = 1
duration = "1s"
seeds = "0..1"

[clients]
count = 2
keys = 1
pause = "100ms"

[program]
command = "sh -c 'echo leader; exec sleep 9999'"
hosts = { each = "{name}" }

[program.operations]
write = { exec = "sh write.sh {value} {client-number} {request-number} {id}" }
read = { exec = "sh read.sh" }
"#;

const WRITE: &str = r#"[ "c$2-$3" = $4 ] && echo $1 >/tmp/$4 && mv /tmp/$4 /tmp/value"#;
const READ: &str = "if [ -e /tmp/value ]; then cat /tmp/value; fi";

fn project(name: &str, write: &str, read: &str) -> Project {
    let project = Project(folder(&format!("after-clients-{name}")));
    file(&project.0, "write.sh", write);
    file(&project.0, "read.sh", read);
    project
}

#[test]
fn after_follows_the_clients() {
    let project = project("after", WRITE, READ);
    let with = |keys: &str| format!("{STORE}[program.test]\n{keys}");
    let passed = project.run(&with("after = \"sh -c 'test {hosts} = $HOST'\"\nenv = { HOST = 'n1' }"), 0);
    assert_has(&passed, &["held command 1 0 command/after"]);
    let failed = project.run(&with("after = \"sh -c 'sleep 5; echo they differ; exit 1'\""), 1);
    assert_has(&failed, &["check command/after", "they differ"]);
    assert_has(&project.run(&with("after = 'sleep 9999'\nwithin = '5s'"), 1), &["did not end within 5s"]);
    assert_has(&project.run(&with("after = 'sleep 9999'"), 3), &["set `within` in [program.test]"]);
    assert_has(&project.run(&with("during = 'true'"), 2), &["only `after` can follow the clients"]);
    assert_has(&project.run(&with("within = '5s'"), 2), &["missing key `after`"]);
    // The history is still checked.
    let crash = "after = 'true'\n[[fault]]\ncrash = { node = 'n1', at = '500ms', for = '10ms' }";
    assert_has(&project.run(&with(crash), 1), &["check linearizability"]);
}

#[test]
fn values_have_the_stated_size() {
    let project = project("size", &format!("[ ${{#1}} = 3000 ] && {WRITE}"), READ);
    project.run(&format!("{STORE}value-size = 3000"), 0);
    assert_has(&project.run(STORE, 3), &["a template fails without faults"]);
    let counter = STORE.replace("write =", "add =").replace("count = 2", "workload = 'counter'");
    assert_has(&project.run(&format!("{counter}value-size = 3000"), 2), &["has no values that can be padded"]);
}

#[test]
fn hunts_of_a_consensus_group_use_sizes_that_work_without_faults() {
    let project = project("sizes", &format!("[ ${{#1}} -le 4000 ] && {WRITE}"), READ);
    let sizes = |keys: &str| {
        file(&project.0, "s.toml", &STORE.replace("[program]", &format!("[program]\nlog.leader = 'leader'\n{keys}")));
        let size = |seed: u64| {
            let run = project.expect(&["run", "s.toml", "--strategy=auto", &format!("--explain-seed={seed}")], 0);
            let value = run.split_once("value-size")?.1.trim_start_matches([' ', '=']).replace('_', "");
            value.split(|letter: char| !letter.is_ascii_digit()).next()?.parse::<u64>().ok()
        };
        Vec::from_iter([4, 5].into_iter().filter_map(size))
    };
    assert!(matches!(sizes("consensus = true")[..], [512..=2048]));
    assert!(sizes("").is_empty());
}

#[test]
fn a_hunt_ends_a_run_at_its_first_wrong_response() {
    let project = project("early", WRITE, READ);
    let crashes = "[[fault]]\ncrash = { node = 'n1', every = '500ms', for = '10ms' }";
    file(&project.0, "s.toml", &(STORE.replace("\"1s\"", "\"20s\"") + crashes));
    let found = project.json("run s.toml --strategy=auto --seed=2", 1);
    let failure = &found["scenarios"][0]["violations"][0];
    let case = std::fs::read_to_string(project.0.join(case_of(failure))).expect("a case");
    assert!((1..6).contains(&case.matches("crash = ").count()), "{case}");
}

/// Reads fail from the tenth one on, while writes succeed.
const FAILING_READ: &str = "echo >>/tmp/reads; [ $(wc -l </tmp/reads) -lt 10 ] || exit 1";

#[test]
fn clients_back_off_while_only_reads_fail() {
    let project = project("backoff", WRITE, &format!("{FAILING_READ}; {READ}"));
    file(&project.0, "s.toml", &STORE.replace("count = 2", "count = 1").replace("\"1s\"", "\"4s\""));
    let found = project.json("run s.toml", 1);
    let coverage = &found["scenarios"][0]["coverage"];
    let operations: u64 =
        ["completed-ops", "failed-ops"].iter().map(|name| coverage[name].as_u64().expect("a count")).sum();
    assert!(operations < 300, "{operations} operations, of 1,800 at the full rate");
}

#[test]
fn overtime_shows_its_progress_and_ends_on_a_signal() {
    let project = project("signal", WRITE, &format!("{FAILING_READ}; {READ}"));
    // A whole day of requests would take minutes.
    let scenario = STORE.replace("100ms", "1ms") + "[heal]\nextend-to = '24h'\n";
    file(&project.0, "s.toml", &scenario.replace("count = 2", "count = 1").replace("\"1s\"", "\"300ms\""));
    let stderr = File::create(project.0.join("stderr")).expect("a file");
    let stdout = File::create(project.0.join("stdout")).expect("a file");
    let mut child =
        command(&["run", "s.toml"]).current_dir(&project.0).stdout(stdout).stderr(stderr).spawn().expect("it starts");
    let said = || std::fs::read_to_string(project.0.join("stderr")).expect("a file");
    let has_progress = eventually(|| said().contains("seed 0 is waiting for a read to succeed"));
    assert!(Command::new("kill").arg(child.id().to_string()).status().expect("kill runs").success());
    let has_ended = eventually(|| child.try_wait().expect("a child").is_some());
    child.kill().expect("a child");
    let status = child.wait().expect("a status");
    assert!(has_progress && has_ended, "{status}\n{}", said());
    assert_eq!(status.code(), Some(130), "the run has no result");
}

#[test]
fn large_values_add_no_keys_to_a_set_that_has_one() {
    let project = project("one-set", "echo $1 >>/tmp/value", READ);
    let set =
        STORE.replace("keys = 1\n", "").replace("write =", "add =").replace("read.sh\"", "read.sh\", each = '\\d+'");
    file(&project.0, "s.toml", &set.replace("[program]", "[program]\nlog.leader = 'leader'\nconsensus = true"));
    let run = project.expect(&["run", "s.toml", "--strategy=auto", "--explain-seed=5"], 0);
    assert!(run.contains("value-size") && !run.contains("keys = 16"), "{run}");
}

#[test]
fn seeds_that_share_a_start_up_confirm_no_share() {
    let project = project("shared", WRITE, READ);
    let scenario =
        STORE.replace("0..1", "0..6").replace("[program]", "[program]\nlog.ready = 'leader'\nstart = 'ready'");
    let scenario = format!("columns = 'p50'\n{scenario}[expect]\nbounds = ['p50 <= 1s in 50%']");
    assert_has(&project.run(&scenario, 3), &["the seeds share 1 start-up, and are not independent"]);
    project.run(&scenario.replace("[program]", "[program]\nseeds-per-startup = 1"), 0);
}
