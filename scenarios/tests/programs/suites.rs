//! Existing test suites as workloads, and `shaketable test`, with the programs in `suite.c`.

use std::fs;
use std::io::Read;
use std::path::Path;
use std::process::Command;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::read::GzDecoder;
use serde_json::Value;

use super::exit_codes::NOTHING_FOUND;
use super::project::{Project, assert_has, case_of};
use crate::common::{file, folder};

const STORE: &str = "groups.store = { role = 'service', command = './suite store', publish = ['16379:6379'] }\n";

/// Returns the scenario of the client library with a mistake.
pub(crate) fn library(mistake: &str) -> String {
    format!("protocol = 'program'\nduration = '2s'\n[program]\n{STORE}test.suite = './suite test {mistake}'\n")
}

/// Returns the scenario of the web service, with a mistake in the service and one in its tests.
pub(crate) fn application(service: &str, tests: &str) -> String {
    let web = format!("role = 'service', command = './suite web {service}', publish = ['8080']");
    format!(
        "protocol = 'program'\nduration = '4s'\n[program]\n{STORE}groups.web = {{ {web}, depends-on.store = 'started' }}
discovery.enabled = false\ntest.suite = './suite test-web {tests}'\n"
    )
}

/// Returns the signature and the cause of each finding of a hunt, without its test's message.
pub(crate) fn findings(hunted: &Value) -> Vec<String> {
    Vec::from_iter(full_findings(hunted).iter().filter_map(|text| text.split(", with `").next().map(str::to_owned)))
}

pub(crate) fn full_findings(hunted: &Value) -> Vec<String> {
    let found = hunted["found"].as_array().unwrap_or_else(|| panic!("{hunted}"));
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let causes = found.iter().flat_map(|one| one["causes"].as_array().map_or(std::slice::from_ref(one), |all| all));
    causes.map(|one| format!("{}: {}", text(&one["signature"]), text(&one["cause"]))).collect()
}

/// Hunts a scenario in a new directory.
pub(crate) fn hunt(project: &Project, scenario: &str, options: &str, code: i32) -> Value {
    file(&project.0, "s.toml", scenario);
    let _ = fs::remove_dir_all(project.0.join("out"));
    project.json(&format!("hunt s.toml --out=out {options}"), code)
}

fn report(project: &Project, scenario: &str, code: i32) -> String {
    let _ = fs::remove_dir_all(project.0.join("out"));
    project.expect(&["hunt", &file(&project.0, "s.toml", scenario), "--out=out", "--from=0", "--runs=50"], code)
}

/// Returns the data of a page, which it stores in compressed parts.
pub(super) fn page_data(path: &Path) -> String {
    let page = fs::read_to_string(path).expect("the page is written");
    let data = page.split_once("id=\"data\">").and_then(|(_, rest)| rest.split('<').next()).expect("it has data");
    let mut bytes = Vec::new();
    for part in data.split(',') {
        let packed = STANDARD.decode(part).expect("Base64");
        GzDecoder::new(&packed[..]).read_to_end(&mut bytes).expect("gzip");
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[test]
fn a_client_that_resends_a_write_is_a_violation() {
    let project = Project::new("suite", "resends");
    let hunted = hunt(&project, &library("resends"), "--from=0 --runs=50", 1);
    let expected = [
        "command/suite: the test `counts once` fails when the response to `INCR` is lost",
        "command/suite: the test `deletes` fails when the response to `DEL` is lost",
    ];
    assert_eq!(findings(&hunted), expected);
    // One run without faults, two screenings, two confirmations, and one screening of the writes
    // before the failed tests finish the list.
    assert_eq!(hunted["scenarios"][0]["runs"], 6);
    let replay = project.expect(&["replay", case_of(&hunted["found"][0]["causes"][0])], 1);
    let story = [
        "and passes when the request is refused",
        "its message expected 1, got 2",
        "request from c1 to store: INCR n 0",
        "lost response 1",
        "sent again INCR n 0",
        "its response 2",
        "exactly as recorded",
    ];
    assert_has(&replay, &story);
}

#[test]
fn no_output_has_a_payload_if_payloads_are_omitted() {
    let project = Project::new("suite", "no-payloads");
    // The store's protocol separates words by line breaks, and labels by spaces.
    let has_payload = |options: &str| {
        let hunted = hunt(&project, &library("resends"), format!("--from=0 --runs=50 --fail-fast {options}").trim(), 1);
        let case = case_of(&hunted["found"][0]);
        let mut texts = vec![hunted.to_string()];
        for line in [format!("replay {case} --trace=-"), format!("trace {case}")] {
            let line = format!("{line} {options}");
            texts.push(project.command(&line.split_whitespace().collect::<Vec<_>>()).stdout);
        }
        texts.push(page_data(&project.0.join(case).with_extension("html")));
        assert_has(&texts[2], &[if options.is_empty() { "INCR" } else { "TCP, " }]);
        Vec::from_iter(texts.iter().map(|text| text.contains("INCR n") || text.contains("INCR..")))
    };
    assert_eq!(has_payload(""), [true; 4]);
    assert_eq!(has_payload("--no-payloads"), [false; 4]);
    let refused = project.expect(&["inspect", "s.toml", "--seed=0", "--pcap=all.pcap", "--no-payloads"], 2);
    assert_has(&refused, &["conflict with `--no-payloads`"]);
}

#[test]
fn ci_omits_payloads_unless_they_are_requested() {
    let project = Project::new("suite", "ci-payloads");
    let hunted = hunt(&project, &library("resends"), "--from=0 --runs=50 --fail-fast", 1);
    let case = case_of(&hunted["found"][0]);
    let has_payload = |ci: &str, line: &str| {
        let mut command = crate::common::command(&Vec::from_iter(line.split(' ').chain([case])));
        command.current_dir(&project.0).env("CI", ci).output().expect("it runs");
        let path = project.0.join(line.rsplit('=').next().expect("a file"));
        let written = || String::from_utf8_lossy(&fs::read(&path).expect("it is written")).into_owned();
        let text = if line.ends_with(".html") { page_data(&path) } else { written() };
        ["INCR n", "INCR..", "INCR\r\n"].iter().any(|payload| text.contains(payload))
    };
    assert!(!has_payload("true", "replay --page=ci.html"));
    assert!(!has_payload("1", "replay --trace=ci.ndjson"));
    assert!(has_payload("true", "replay --payloads --page=all.html"));
    assert!(has_payload("false", "replay --trace=all.ndjson"));
    assert!(has_payload("true", "inspect --pcap=all.pcap"));
}

#[test]
fn an_error_that_reaches_the_test_is_counted_and_is_no_violation() {
    let text = report(&Project::new("suite", "correct"), &library("has-broken-test"), 4);
    let expected = [
        "without faults: 4 of 5 tests passed",
        "the test `is broken` fails without faults (expected 9, got 1); it is excluded",
        "4 of 4 lost responses tried, none failed, 2 tolerated, 2 where the error reached the test",
        "nothing found in 4 runs",
    ];
    assert_has(&text, &expected);
}

#[test]
fn a_mishandled_error_is_listed_for_review_with_a_case() {
    let project = Project::new("suite", "review");
    for (mistake, message) in [("swallows", "expected 1, got 0"), ("hangs", "no test ended within 120s")] {
        let hunted = hunt(&project, &library(mistake), "--from=0 --runs=50", 0);
        assert_eq!(findings(&hunted).len(), 2, "{hunted}");
        assert_eq!(
            findings(&hunted)[0],
            "command/review: the test `counts once` fails when the response to `INCR` is lost"
        );
        let replay = project.expect(&["replay", case_of(&hunted["found"][0]["causes"][0])], 1);
        assert_has(&replay, &["and also when the request is refused", message, "the request is not sent again"]);
    }
    assert_has(&report(&project, &library("swallows"), 0), &["check command/review", "nothing found (2 to review)"]);
}

#[test]
fn the_whole_command_is_one_test_if_its_runner_is_unknown() {
    let text = report(&Project::new("suite", "unknown"), &library("resends quiet"), 1);
    assert_has(&text, &["the suite fails when the response to `INCR` is lost", "the whole suite counts as one test"]);
}

#[test]
fn a_suite_without_a_passing_test_stops_the_hunt_at_once() {
    let unpublished = library("").replace("16379:6379", "6379");
    let text = report(&Project::new("suite", "unpublished"), &unpublished, 3);
    assert_has(&text, &["no test passes without faults", "`stores a value`", "ECONNRESET", "no verdict in 1 run"]);
}

#[test]
fn a_suite_that_starts_its_own_server_tests_nothing() {
    let project = Project::new("suite", "own-server");
    let script = "./suite store & sleep 1; sed -i s/16379/06379/ suite; ./suite test";
    let text = project.expect(&["test", "--from=0", "--", "sh", "-c", script], 4);
    assert_has(&text, &["4 of 4 tests passed", "declare them as services", "nothing tested in 1 run"]);
}

#[test]
#[ignore = "nightly"]
fn a_fix_is_confirmed_and_a_test_that_no_longer_runs_is_not() {
    let project = Project::new("suite", "fix");
    let set = |mode: &str| file(&project.0, "mode", mode);
    set("resends");
    let scenario = library("").replace("'./suite test '", "\"sh -c 'read mode <mode; exec ./suite test $mode'\"");
    let hunted = hunt(&project, &scenario, "--from=0 --runs=50 --fail-fast", 1);
    project.expect(&["regress", "add", case_of(&hunted["found"][0]), "--name=counts", "--dir=cases"], 0);
    let check = |code| project.expect(&["regress", "run", "cases"], code);
    assert_has(&check(0), &["still fails"]);
    set("correct");
    assert_has(&check(1), &["fixed"]);
    set("resends quiet");
    assert!(!project.command(&["regress", "run", "cases"]).stdout.contains("fixed"));
}

#[test]
fn a_service_must_recover_from_the_faults_of_its_store() {
    let project = Project::new("suite", "recovery");
    let restart = "[[fault]]\nkill = { node = 'store', at = '500ms', for = '1s' }\n";
    let run = |service, tests, code| {
        let scenario = file(&project.0, "s.toml", &(application(service, tests) + restart));
        project.expect(&["run", &scenario, "--seed=0", "--details"], code)
    };
    run("", "", 0);
    let stuck = ["command/suite", "`counts a visit` still fails after the heal", "if the application is restarted"];
    assert_has(&run("never-reconnects", "", 1), &stuck);
    assert_has(&run("", "leaves-data", 1), &["command/review", "`finds no leftover`", "a restart does not help"]);

    let hunted = hunt(&project, &application("never-reconnects", ""), "--from=0 --runs=8", 1);
    assert!(
        findings(&hunted).contains(&"command/suite: the test `counts a visit` still fails after the heal".to_owned())
    );
    let hunted = hunt(&project, &application("resends", ""), "--from=0 --runs=12 --fail-fast", 1);
    assert_eq!(
        findings(&hunted),
        ["command/suite: the test `counts a visit` fails when the response to `INCR` is lost"]
    );
}

#[test]
fn a_known_failure_after_the_heal_hides_no_further_test() {
    let project = Project::new("suite", "known-recovery");
    let run = |tests: &str, options: &[&str], code| {
        let restart = "[[fault]]\nkill = { node = 'store', at = '500ms', for = '1s' }\n";
        let scenario = file(&project.0, "s.toml", &(application("never-reconnects", tests) + restart));
        project.expect(&[&["run", &scenario, "--seed=0"], options].concat(), code)
    };
    let is_known = |tests: &str| {
        run(tests, &["--known=known.md", "--report=new.md"], 1);
        let report = fs::read_to_string(project.0.join("new.md")).expect("a report");
        report.contains("0 new, 0 regressed, 1 known")
    };
    run("", &["--report=known.md"], 1);
    assert_eq!([is_known(""), is_known("visits-twice")], [true, false]);
    assert_has(&run("visits-twice", &[], 1), &["`counts a visit` still fails after the heal (with 1 other test)"]);
}

/// Returns the effects of seed 0 that have a text.
fn effects(project: &Project, scenario: &str, text: &str) -> Vec<String> {
    let trace = project.trace(scenario);
    let effects = trace.iter().filter_map(|event| event["effects"].as_array()).flatten();
    effects.filter_map(Value::as_str).filter(|effect| effect.contains(text)).map(str::to_owned).collect()
}

#[test]
fn faults_wait_for_the_nth_request_of_a_kind() {
    let project = Project::new("suite", "selectors");
    let failures = |fault: &str| {
        let scenario = library("resends").replace("test.suite", "test.during") + &format!("[[fault]]\n{fault}");
        let lines = effects(&project, &scenario, "] not ok");
        Vec::from_iter(lines.iter().filter_map(|line| line.split(" - ").nth(1))).join(", ")
    };
    assert_eq!(failures("lose-response = { node = 'store', at = '0s', request = 'INCR' }"), "counts once");
    assert_eq!(failures("lose-response = { node = 'store', at = '0s', nth = 5 }"), "deletes");
    assert_eq!(failures("lose-response = { node = 'store', at = '0s', request = 'INCR', nth = 2 }"), "");
    assert_eq!(failures("refuse-request = { node = 'store', at = '0s', request = 'INCR' }"), "");
    for phase in ["sent", "delivered"] {
        let trigger = format!("on-message = {{ kind = 'request SET', nth = 2, to = 'store', phase = '{phase}' }}");
        assert_eq!(failures(&format!("kill = {{ node = 'it', {trigger}, for = '1s' }}")), "deletes", "{phase}");
    }
    let refusal = library("") + "[[fault]]\nrefuse-request = { node = 'store', at = '0s' }";
    assert_eq!(effects(&project, &refusal, "a request to store is refused").len(), 1);
}

#[test]
fn a_hunt_of_services_loses_the_response_to_each_write() {
    let project = Project::new("suite", "services");
    let check =
        "test.during = \"sh -c '! ./suite test-web | grep got'\"\n[swarm]\nwithout = ['patterns', 'crash-sites']\n";
    let scenario = |mistake| application(mistake, "").replace("test.suite = './suite test-web '\n", check);
    let hunted = hunt(&project, &scenario("resends"), "--from=0 --runs=30 --fail-fast", 1);
    let case = fs::read_to_string(project.0.join(case_of(&hunted["found"][0]))).expect("the case is saved");
    assert!(case.contains("request = \"INCR\""), "{case}");
    let text =
        project.expect(&["hunt", &file(&project.0, "s.toml", &scenario("")), "--from=0", "--runs=30"], NOTHING_FOUND);
    // The test has ended before the faults of all other runs, so only these runs give a pass.
    assert_has(&text, &["4 of 4 lost responses tried, none failed, 4 tolerated", "nothing found"]);
}

#[test]
fn tests_have_a_writable_copy_of_the_project_and_the_volumes_of_their_service() {
    let project = Project(folder("programs-suite-project"));
    fs::create_dir_all(project.0.join("src/old")).expect("a directory");
    file(&project.0, "src/old/a.txt", "old\n");
    std::os::unix::fs::symlink("src/old", project.0.join("link")).expect("a link");
    let script =
        "echo new >src/old/a.txt; mkdir .cache; echo $(cat link/a.txt src/old/a.txt /shared/made; ls -A); rm -r src";
    let scenario = format!(
        "protocol = 'program'\nduration = '1s'\n[program]\ntest = {{ service = 'app', after = \"sh -ec '{script}'\" }}
groups.app = {{ role = 'service', command = \"sh -c 'echo shared >/shared/made; sleep 99'\", volumes = ['v:/shared'] }}"
    );
    assert_eq!(effects(&project, &scenario, "[after]"), ["log: [after] old new shared .cache link src"]);
    project.expect(&["run", "s.toml", "--seeds=0..3", "--twice"], 0);
    assert_eq!(fs::read_to_string(project.0.join("src/old/a.txt")).expect("the file stays"), "old\n");
    assert!(!project.0.join(".cache").exists());
}

#[test]
fn the_command_finds_the_compose_file_and_prints_its_scenario() {
    let project = Project::new("suite", "command");
    let services =
        "services:\n  store:\n    image: store\n    command: [/suite, store]\n    ports: ['127.0.0.1:16379:6379']\n";
    file(&project.0, "compose.yaml", services);
    let image = "mkdir -p images/store && cp --parents $(ldd suite | grep -o '/[^ ]*') suite images/store";
    assert!(Command::new("sh").args(["-c", image]).current_dir(&project.0).status().expect("sh runs").success());
    let text = project.expect(&["test", "--from=0", "--duration=2s", "--", "./suite", "test", "resends"], 1);
    assert_has(&text, &["check command/suite", "needs lose-response store (", "2 failures found in 6 runs"]);
    let page = text.split_whitespace().find(|word| word.ends_with(".html")).expect("a page");
    assert!(page_data(&project.0.join(page.trim_start_matches("file://"))).contains("lost response: 1"));

    let printed = project.expect(&["test", "--print-scenario", "-e", "A={b}", "--", "./suite", "test", "a b"], 0);
    assert_has(&printed, &["compose = \"compose.yaml\"", "suite = \"./suite test 'a b'", "env.A = \"{{b}}\""]);
    project.expect(&["hunt", &file(&project.0, "printed.toml", &printed), "--runs=9", "--duration=2s"], 0);
    assert_has(&project.expect(&["test", "-e", "SHAKETABLE_UNSET", "--", "true"], 2), &["--env SHAKETABLE_UNSET"]);
    assert_has(&project.expect(&["test", "--", "no-such-runner"], 2), &["`no-such-runner` is not on PATH"]);
}

#[test]
fn mistakes_in_a_suite_have_positions() {
    let project = Project::new("suite", "mistakes");
    let with_after = library("") + "test.after = 'true'\n";
    assert_has(&project.run(&with_after, 2), &["s.toml:6:", "`after` cannot be combined with a `suite`"]);
    assert_has(&project.run(&library("").replace("16379:", "a:"), 2), &["s.toml:4:", "`LOCAL:PORT`"]);
}
