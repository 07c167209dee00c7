//! `shaketable test` as the gate of a pull request, with the programs in `suite.c`.

use std::fs;
use std::process::Command;

use super::project::{Project, assert_has, case_of};
use super::suites::findings;
use crate::common::file;

fn project(name: &str, services: &str) -> Project {
    let project = Project::new("suite", name);
    let store = "store: {image: all, command: /suite store, ports: ['16379:6379']}";
    file(&project.0, "compose.yaml", &format!("services:\n  {store}\n  {services}\n"));
    let image = "mkdir -p images/all && cp --parents $(ldd suite | grep -o '/[^ ]*') suite images/all";
    assert!(Command::new("sh").args(["-c", image]).current_dir(&project.0).status().expect("sh runs").success());
    project
}

#[track_caller]
fn parsed(project: &Project, line: &str, code: i32) -> serde_json::Value {
    let output = project.command(&Vec::from_iter(line.split(' ')));
    assert_eq!(output.code, Some(code), "{}{}", output.stdout, output.stderr);
    serde_json::from_str(&output.stdout).expect("JSON")
}

#[test]
fn only_new_and_regressed_failures_fail_the_gate() {
    let project = project("gate", "");
    let line = |options: &str| format!("test --from=0 --duration=2s {options} -- ./suite test resends");
    let text = |options, code| project.expect(&Vec::from_iter(line(options).split(' ')), code);
    let json = |options: &str, code| parsed(&project, &line(&format!("--format=json {options}")), code);
    fs::create_dir_all(project.0.join("scenarios/regressions")).unwrap();
    let first = json("--known=scenarios/regressions --report=first.md", 1);
    let add = |index: usize, name| {
        project.expect(&["regress", "add", case_of(&first["found"][0]["causes"][index]), name, "--runs=0", "-j1"], 0)
    };
    json("--known=first.md", 0);

    // A known failure does not hide a later one, even if the scenario has another path.
    add(0, "--name=counts");
    let one = json("--known=scenarios/regressions --fail-fast --out=other --report=second.md", 1);
    assert_eq!((findings(&one).len(), &one["found"][0]["expected"]), (2, &false.into()), "{one}");
    assert_eq!(one["found"][1]["known"], "scenarios/regressions/counts.toml");
    assert_has(&fs::read_to_string(project.0.join("second.md")).unwrap(), &["1 new, 0 regressed, 1 known"]);

    add(1, "--name=deletes");
    let report = text("--known=scenarios/regressions --junit=junit.xml", 0);
    assert_has(&report, &["check command/suite", "scenarios/regressions/deletes.toml", "nothing unexpected found"]);
    assert!(!fs::read_to_string(project.0.join("junit.xml")).unwrap().contains("<failure"));
    text("--report=third.md", 1);
    assert_has(&text("--known=absent", 2), &["cannot read absent"]);

    let case = fs::read_to_string(project.0.join("scenarios/regressions/counts.toml")).unwrap();
    let expectation = case.lines().find(|line| line.starts_with("verdict")).unwrap();
    file(&project.0, "scenarios/regressions/counts.toml", &case.replace(expectation, "verdict = 'pass'"));
    assert_has(&text("--known=first.md", 1), &["1 failure found"]);
}

#[test]
fn a_known_failure_does_not_stand_for_another_test_with_the_same_request() {
    let project = project("gate-similar", "");
    file(&project.0, "new-test", "");
    let line = |options: &str| format!("test --from=0 --duration=2s --format=json {options} -- ./suite test resends");
    assert_eq!(findings(&parsed(&project, &line("--report=first.md"), 1)).len(), 2);
    // The first resumes that hunt.
    for options in ["--known=first.md --report=all.md", "--known=first.md --out=other"] {
        assert_has(&parsed(&project, &line(options), 1)["found"][0].to_string(), &["counts another key"]);
    }
    parsed(&project, &line("--known=all.md"), 0);
}

#[test]
fn the_test_of_an_application_ends_with_its_lists_unless_it_has_a_budget() {
    let project =
        project("gate-lists", "web: {image: all, command: /suite web, ports: ['8080:8080'], depends_on: [store]}");
    let test = |budget: &str| {
        let hunted =
            parsed(&project, &format!("test --from=0 --duration=2s --format=json{budget} -- ./suite test-web"), 0);
        let text = hunted.to_string();
        assert!(text.contains("fault patterns tried") && !text.contains("unfinished-list"), "{text}");
        hunted["scenarios"][0]["runs"].as_u64().unwrap()
    };
    let more = test("") + 2;
    assert_eq!(test(&format!(" --runs={more}")), more);
}
