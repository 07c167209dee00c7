//! The identity of the tested system in hunts, shards, reports and cases.

use std::fs;
use std::process::Command;

use super::project::Project;
use crate::common::{file, folder};

/// Only `SIGTERM` reaches `on-term.sh`, so most runs never read it.
const APP: &str = "trap 'sh ./on-term.sh; exit 0' TERM\necho started\nwhile :; do sleep 1000 & wait; done\n";

const SCENARIO: &str = r#"
protocol = "program"
duration = "5s"
[program]
log.never = { lost = "^LOST" }
log.sometimes = { started = "^started" }
[program.groups.app]
role = "service"
command = "sh app.sh"
restart = "always"
"#;

const TERMINATE: &str = "[[fault]]\nterminate = { node = 'app', at = '1s' }\n";

const HUNT: [&str; 4] = ["hunt", "app.toml", "--from=1", "--runs=20"];

fn project(name: &str, scenario: &str, on_term: &str) -> Project {
    let project = Project(folder(&format!("programs-identity-{name}")));
    file(&project.0, "app.toml", scenario);
    file(&project.0, "app.sh", APP);
    file(&project.0, "on-term.sh", on_term);
    project
}

fn shell(project: &Project, script: &str) {
    assert!(Command::new("sh").args(["-ec", script]).current_dir(&project.0).status().expect("sh").success());
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "`{part}` is missing in:\n{text}");
}

#[test]
#[ignore = "nightly"]
fn a_hunt_restarts_after_a_change_that_few_runs_reach() {
    let project = project("hunt", SCENARIO, "echo flushed");
    project.expect(&HUNT, 0);
    file(&project.0, "notes.txt", "No program reads this.");
    assert_has(&project.expect(&[&HUNT[..], &["--report=report.md"]].concat(), 0), "20 runs already completed");
    assert_has(&fs::read_to_string(project.0.join("report.md")).expect("a report"), "/scenario/on-term.sh");

    file(&project.0, "on-term.sh", "echo LOST");
    assert_has(&project.expect(&HUNT, 1), "restarts from scratch");

    file(&project.0, "on-term.sh", "echo flushed");
    let fixed = project.expect(&HUNT, 0);
    assert_has(&fixed, "no longer violates log/lost");
    assert!(!fixed.contains("\nviolated"), "{fixed}");
}

/// No change alters the digest of a run, so the probe cannot notice it.
#[test]
fn every_kind_of_input_restarts_a_hunt() {
    let scenario = format!("{SCENARIO}volumes = ['./bound:/bound:ro', './copied:/copied']\n{TERMINATE}");
    let project = project("kinds", &scenario, "[ -e absent ]; [ -x tool ]; : lib/*; . lib/link; . /bound/a");
    shell(
        &project,
        "mkdir lib bound copied; echo : 1 | tee tool lib/a lib/b lib/c bound/a >copied/a; ln -s a lib/link",
    );
    let hunt = || project.expect(&["hunt", "app.toml", "--strategy=file", "--from=0", "--runs=1"], 0);
    hunt();
    for (change, input) in [
        ("echo : 2 >lib/a", "/scenario/lib/a"),
        ("ln -sf b lib/link", "status of /scenario/lib/link"),
        ("mv lib/c lib/d", "directory /scenario/lib"),
        ("touch absent", "status of /scenario/absent"),
        ("chmod +x tool", "status of /scenario/tool"),
        ("echo : 2 >bound/a", "app:/bound/a"),
        ("echo : 2 >copied/a", "app:/copied"),
    ] {
        shell(&project, change);
        assert_has(&hunt(), &format!("the tested system has changed ({input})"));
    }
    assert_has(&hunt(), "1 run already completed");
}

#[test]
#[ignore = "nightly"]
fn neither_output_nor_a_move_is_a_change() {
    let scenario = format!("{SCENARIO}volumes = ['.:/copied']\n{TERMINATE}");
    let original = project("output", &scenario, "echo * lib/* /copied/* /copied/lib/*; echo LOST");
    shell(&original, "mkdir lib cases; touch lib/index.html");
    let run = ["run", "app.toml", "--seeds=0..2"];
    let hunt = ["hunt", "app.toml", "--strategy=file", "--runs=1", "--out=lib/deep/hunt", "--report=hunt.md"];
    original.expect(&[&run[..], &["--out=cases", "--report=lib/run.html"]].concat(), 1);
    shell(&original, "mv cases/*.toml lib/case.toml");
    original.expect(&hunt, 1);
    original.command(&[&run[..], &["--shard=1/2", "--out=shards"]].concat());
    original.expect(&["inspect", "lib/case.toml", "--export=dump"], 0);
    original.expect(&["ci", "app.toml", "--junit=junit.xml", "--json=ci.json", "--summary=ci.md"], 1);
    original.expect(&["replay", "lib/case.toml", "--trace=lib/trace.ndjson"], 1);

    let copy = Project(folder("programs-identity-moved"));
    shell(&copy, "cp -r ../programs-identity-output/. .; rm -r ../programs-identity-output");
    assert_has(&copy.expect(&hunt, 1), "1 run already completed");
    copy.command(&[&run[..], &["--shard=2/2", "--out=shards"]].concat());
    assert!(!copy.expect(&["merge", "shards"], 1).contains("warning: the files"));
    let replayed = copy.expect(&["replay", "lib/case.toml"], 1);
    assert_has(&replayed, "app.sh lib on-term.sh lib/index.html /copied/app.sh");
    assert!(!replayed.contains("has changed"), "{replayed}");

    file(&copy.0, "plugin.sh", "");
    assert_has(&copy.expect(&["replay", "lib/case.toml"], 1), "directory /scenario has changed");
}

#[test]
fn merge_refuses_shards_of_different_systems() {
    let project = project("shards", &format!("{SCENARIO}{TERMINATE}"), ": version 1");
    let shard = |shard| project.expect(&["run", "app.toml", "--seeds=0..2", shard], 0);
    shard("--shard=1/2");
    shard("--shard=2/2");
    file(&project.0, "on-term.sh", ": version 2");
    assert_has(&project.expect(&["merge"], 0), "differ from those that the shards tested (/scenario/on-term.sh)");
    shard("--shard=2/2");
    assert_has(&project.expect(&["merge"], 5), "tested different systems: /scenario/on-term.sh");
    shard("--shard=1/2");
    project.expect(&["merge"], 0);
}

#[test]
#[ignore = "nightly"]
fn a_hunt_deletes_only_the_cases_that_it_wrote() {
    let late = format!("{SCENARIO}{TERMINATE}").replace("sh app.sh", "sh -c 'sleep .1; sleep .1; exec sh app.sh'");
    let run = ["run", "app.toml", "--seed=0", "--out=cases"];
    let hunt = ["hunt", "app.toml", "--strategy=file", "--from=0", "--runs=1", "--out=cases"];
    for (writer, edit, is_kept) in [
        (&hunt[..], ":", false),
        (&run[..], ":", true),
        (&hunt[..], "echo '# my notes' >>app-log-lost-0.toml", true),
        (&hunt[..], "mv app-log-lost-0.toml BUG-123.toml", true),
    ] {
        let project = project("deletion", &late, "echo LOST");
        project.expect(writer, 1);
        file(&project.0, "app.toml", &format!("{SCENARIO}{TERMINATE}"));
        // Only a case that a hunt has written can supersede another.
        project.expect(&["hunt", "app.toml", "--strategy=file", "--from=1", "--runs=1", "--out=shorter"], 1);
        shell(&project, "mv shorter/*.toml cases; cat shorter/hunt.cases >>cases/hunt.cases");
        shell(&project, &format!("cd cases; {edit}; rm -f hunt.json"));
        let notes = file(&project.0, "cases/app-log-lost-1.html", "my notes");
        assert_has(&project.expect(&hunt, 1), "replay cases/app-log-lost-1.toml");
        let exists = |name: &&str| project.0.join("cases").join(name).exists();
        assert_eq!(["app-log-lost-0.toml", "BUG-123.toml"].iter().any(exists), is_kept, "{writer:?}, {edit}");
        assert_eq!(fs::read_to_string(notes).expect("a file"), "my notes");
    }
}
