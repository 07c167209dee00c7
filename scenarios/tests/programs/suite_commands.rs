//! The command of a suite runs as on the host, and all of its writes are tried.

use std::fs::{self, File};
use std::time::Duration;

use super::exit_codes::{NOTHING_FOUND, assert_exit};
use super::project::{Project, assert_has, case_of};
use super::suite_marks::output;
use super::suite_verdicts::{SUITE, project, without, write_tests};
use super::suites::{findings, hunt};
use crate::common::{command, file, folder};

const PASSES: &str = "t sets 'post /set/a?5 && is a 5'";
const API: &str = "services:\n  api: {image: api, command: /counter serve, ports: ['8080:8080']}\n";

/// Writes a Compose file, and the image of the counter beside it.
fn compose(directory: &std::path::Path, text: &str) {
    file(directory, "compose.yaml", text);
    fs::create_dir_all(directory.join("images/api")).expect("a file");
    fs::copy(directory.join("counter"), directory.join("images/api/counter")).expect("a file");
}

/// Runs a command in a directory of the project, with a secret and with the project's own home.
#[track_caller]
fn run(project: &Project, directory: &str, args: &[&str], code: i32) -> String {
    let mut command = command(args);
    command.current_dir(project.0.join(directory)).env("API_KEY", "kxfyazcqew").env("HOME", project.0.join("home"));
    let output = command.output().expect("the program runs");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert_exit(output.status.code(), code, &text);
    text
}

#[test]
#[ignore = "nightly"]
fn the_fifth_write_of_the_sixth_test_is_tried_with_any_runner() {
    let harmless = "t fills 'for _ in 1 2 3 4 5; do post /add/1; done'";
    let last = "t charges 'for key in 1 1 1 1 2; do post /add/$key; done; is 2 1'";
    let project = project("late-write", &[]);
    for (output, subject) in [("", "the test `charges`"), ("exec >/tmp/hidden", "the suite")] {
        write_tests(&project, &[&[output][..], &[harmless; 5], &[last]].concat());
        let hunted = hunt(&project, &without("patterns"), "--from=0 --runs=60", 1);
        assert_eq!(
            findings(&hunted),
            [format!("command/suite: {subject} fails when the response to `POST /add/*` is lost")]
        );
        assert_has(&hunted.to_string(), &["30 of 30 lost responses tried, 1 failed, 29 tolerated"]);
    }
}

#[test]
fn an_unknown_protocol_has_a_site_for_each_exchange() {
    let project = Project::new("lines", "undecoded");
    for (write, code) in [("set", 0), ("add", 1)] {
        let scenario = without("patterns")
            .replace("./counter serve", "./lines")
            .replace("sh tests.sh", &format!("./lines {write}"));
        let hunted = hunt(&project, &scenario, "--from=0 --runs=20", code);
        assert_has(&hunted.to_string(), &["4 of 4 lost responses tried"]);
        if code == 1 {
            assert_has(
                &project.expect(&["replay", case_of(&hunted["found"][0])], 1),
                &["`exchange` is lost", "sent again"],
            );
        }
    }
}

#[test]
fn a_reconnection_does_not_take_the_place_of_a_write() {
    let scenario = without("patterns").replace("./counter serve", "./lines").replace("sh tests.sh", "./lines pool");
    let hunted = hunt(&Project::new("lines", "pool"), &scenario, "--from=0 --runs=20", 1);
    assert_eq!(findings(&hunted), ["command/suite: the test `adds` fails when the response to `exchange` is lost"]);
}

#[test]
fn an_edit_of_a_source_rebuilds_its_target_and_restarts_the_hunt() {
    let project = project("stale", &["[ source -nt built ] && cp source built", "t counts '. ./built && is a 1'"]);
    file(&project.0, "s.toml", &without("patterns"));
    let start = fs::metadata(project.0.join("s.toml")).unwrap().modified().unwrap();
    for (index, (name, write, code)) in
        [("source", "set", 0), ("built", "set", 0), ("source", "add", 1)].into_iter().enumerate()
    {
        let path = file(&project.0, name, &format!("post /{write}/a?1"));
        File::open(path).unwrap().set_modified(start + Duration::from_millis(index as u64)).unwrap();
        if index > 0 {
            project.expect(&["hunt", "s.toml", "--from=0", "--runs=9"], code);
        }
    }
    assert_eq!(fs::read_to_string(project.0.join("built")).unwrap(), "post /set/a?1");
}

#[test]
fn the_repository_and_the_home_directory_are_writable_copies() {
    let project = project("host", &[PASSES]);
    for directory in ["repository/.git", "repository/backend", "home"] {
        fs::create_dir_all(project.0.join(directory)).unwrap();
    }
    let root = project.0.join("repository").canonicalize().unwrap();
    fs::rename(project.0.join("counter"), root.join("counter")).unwrap();
    compose(&root, &format!("{API}  mail: {{image: absent}}"));
    file(&project.0, "home/tool", "old");
    let script = format!(
        "set -e; echo >>~/tool; grep old ~/tool; touch '{}/new'; cd ..; rm new; ./counter POST /add/a",
        root.display()
    );
    file(&root, "backend/test.sh", &script);
    let report = run(
        &project,
        "repository/backend",
        &["test", "--services=api", "--runs=2", "--", "sh", "test.sh"],
        NOTHING_FOUND,
    );
    assert_has(&report, &["running the suite without faults", "1 of 1 lost response tried"]);
    assert_eq!(fs::read_to_string(project.0.join("home/tool")).unwrap(), "old");
}

#[test]
fn the_setup_precedes_the_faults_and_its_failure_is_no_verdict() {
    let project = project("setup", &["t reads 'test -e built && is seeded 1'", PASSES]);
    compose(&project.0, API);
    let test = |setup, code| run(&project, ".", &["test", "--runs=2", "--setup", setup, "--", "sh", "tests.sh"], code);
    assert_has(
        &test("touch built && ./counter POST /add/seeded", NOTHING_FOUND),
        &["2 of 2 tests passed", "1 of 1 lost response"],
    );
    assert_has(&test("echo no such table; exit 7", 3), &["setup", "no such table"]);
}

#[test]
fn published_ports_work_in_all_of_their_forms() {
    for (service, variables) in [
        ("ports: ['9070-9099:8070-8099']", "PORT=9080"),
        ("ports: ['127.0.0.2:80:8080']", "ADDRESS=127.0.0.2 PORT=80"),
        ("network_mode: host", "PORT=8080"),
        ("environment: {DELAY: 80}, ports: ['8080:8080']", "PORT=8080"),
    ] {
        let project = project("ports", &[&format!("export {variables}"), PASSES]);
        compose(&project.0, &API.replace("ports: ['8080:8080']", service));
        assert_has(&run(&project, ".", &["test", "--runs=2", "--", "sh", "tests.sh"], NOTHING_FOUND), &["1 tolerated"]);
    }
    let project = project("ports", &[PASSES]);
    compose(&project.0, &API.replace(":8080", ":81"));
    assert_has(&run(&project, ".", &["test", "--", "sh", "tests.sh"], 3), &["api:81"]);
}

#[test]
fn inherited_variables_stay_out_of_files_and_payloads_out_of_a_resumed_hunt() {
    let project = project(
        "secret",
        &["t adds-$API_KEY 'post /add/$API_KEY?payload && is $API_KEY 1 \"${#API_KEY} letters: $API_KEY\"'"],
    );
    compose(&project.0, API);
    let args = ["test", "-e", "API_KEY", "--runs=3", "--", "sh", "tests.sh"];
    assert_has(&run(&project, ".", &args, 1), &["10 letters", "?payload"]);
    let resumed = run(&project, ".", &[&["--no-payloads"], &args[..]].concat(), 1);
    assert!(!resumed.contains("?payload") && !resumed.contains("kxfyazcqew"), "{resumed}");
    let search = std::process::Command::new("grep").args(["-rl", "kxfyazcqew"]).arg(&project.0).output().unwrap();
    assert_eq!(search.status.code(), Some(1), "{search:?}");
}

#[test]
fn a_link_within_the_project_follows_its_rebuilt_target() {
    let project = project("link", &["echo new >built", "t follows 'grep -q new link && ln -sfn other link'", PASSES]);
    file(&project.0, "built", "old");
    std::os::unix::fs::symlink("built", project.0.join("link")).unwrap();
    assert_has(&hunt(&project, &without("patterns"), "--from=0 --runs=2", 0).to_string(), &["2 of 2 tests passed"]);
}

#[test]
fn a_suite_works_at_its_own_path_and_keeps_the_old_one() {
    let project = project("own-path", &["pwd; echo new >made; cat /scenario/made"]);
    let own = project.0.canonicalize().unwrap();
    assert_eq!(output(&project, SUITE), [own.to_str().unwrap(), "new"]);
}

#[test]
fn a_case_whose_test_prints_its_path_survives_a_move() {
    let project = project("printed-path", &["t \"$PWD/opens\" true", "t \"$PWD/adds\" 'post /add/b && is b 1'"]);
    let hunted = hunt(&project, &without("patterns"), "--from=0 --runs=9", 1);
    project.expect(&["regress", "add", case_of(&hunted["found"][0]), "--runs=0"], 0);
    let moved = Project(folder("programs-counter-other-path").join("deeper"));
    fs::rename(&project.0, &moved.0).unwrap();
    assert_eq!(moved.json("regress run", 0)["cases"][0]["result"], "still-fails");
}

#[test]
fn the_tests_replace_the_command_of_a_service_that_only_runs_tests() {
    let project = project("runner", &[]);
    compose(&project.0, &format!("{API}  a-runner: {{image: api, command: /absent, depends_on: [api]}}"));
    let test = |options: &str, code| {
        let line = format!("test --from=0 --runs=2 {options} -- /counter POST /set/a?1");
        run(&project, ".", &Vec::from_iter(line.split(' ')), code)
    };
    test("--service=a-runner", NOTHING_FOUND);
    assert_has(&test("--service=a-runner --start-service", 2), &["`/absent` does not exist"]);
    test("--service=api --omit=a-runner", NOTHING_FOUND);
    let scenario = without("patterns");
    assert_has(&project.run(&scenario.replace("suite =", "replace-service = true\nsuite ="), 2), &["a Compose file"]);
    assert_has(&project.run(&scenario.replace("role =", "nodes = 0\nrole ="), 2), &["can have no nodes"]);
}
