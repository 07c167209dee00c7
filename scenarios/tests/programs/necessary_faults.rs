//! The faults that a failure needs, and the messages that distinguish failures.

use std::fs;

use serde_json::{Value, json};

use super::project::Project;
use crate::common::{file, folder};

/// Fails after all other faults if its first sleep takes three seconds. Only the pause can
/// cause that.
const LATE: &str = r#"
before=$(date +%s); sleep 1.5
[ $(($(date +%s) - before)) -ge 3 ] && sleep 13 && echo "lease expired"
exec sleep 1000
"#;

const ONE_PAUSE: &str = r#"
protocol = "program"
duration = "30s"

[program]
log.never = { expired = "lease expired" }
groups.app = { role = "service", command = "sh late.sh" }
groups.other = { role = "service", command = "sleep 1000" }
test.after = "true"

[[fault]]
pause = { node = "app", at = "1s", for = "3s" }

[[fault]]
kill = { node = "other", since = "5s", every = "1s", for = "100ms", times = 8 }
"#;

const PAUSE: &str = r#"pause = { node = "app", at = "1s", for = "3s" }"#;

fn project(name: &str, scenario: &str) -> Project {
    let project = Project(folder(name));
    file(&project.0, "late.sh", LATE);
    file(&project.0, "s.toml", scenario);
    project
}

fn json_of(project: &Project, line: &str, code: i32) -> Value {
    let output = project.command(&[&line.split(' ').collect::<Vec<_>>()[..], &["--format=json"]].concat());
    assert_eq!(output.code, Some(code), "{}{}", output.stdout, output.stderr);
    serde_json::from_str(&output.stdout).expect("JSON")
}

fn case_of(result: &Value) -> &str {
    result["reproduce"].as_str().and_then(|command| command.rsplit(' ').next()).expect("a command")
}

#[test]
fn a_hunt_saves_a_case_with_only_the_necessary_faults() {
    let project = project("needed-hunt", ONE_PAUSE);
    let hunt = "hunt s.toml --strategy=file --from=0 --runs=18 --out=out";
    let result = json_of(&project, hunt, 1);
    let found = &result["found"][0];
    assert_eq!(found["faults"], json!({ "remaining": [PAUSE], "removed": 8, "minimal": true }));
    assert!((3..=10).contains(&result["speed"]["removal-runs"].as_u64().expect("a count")), "{result}");

    let files = fs::read_dir(project.0.join("out")).expect("a folder").flatten();
    let cases: Vec<_> = files.filter(|file| file.path().extension().is_some_and(|end| end == "toml")).collect();
    assert_eq!(cases.len(), 1, "the reduced case replaces the original");
    let text = fs::read_to_string(cases[0].path()).expect("a case");
    assert!(text.contains("pause = { node = \"app\"") && !text.contains("kill = "), "{text}");
    let replayed = json_of(&project, &format!("replay {}", case_of(found)), 1);
    assert_eq!((&replayed["faithful"]["exact"], &replayed["minimal-faults"]), (&json!(true), &json!(true)));

    let resumed = project.expect(&hunt.split(' ').collect::<Vec<_>>(), 1);
    assert!(resumed.contains(&format!("needs       {PAUSE}")) && !resumed.contains("canary"), "{resumed}");
}

#[test]
fn a_short_hunt_keeps_its_budget_and_claims_nothing() {
    let project = project("needed-budget", ONE_PAUSE);
    let hunt = "hunt s.toml --strategy=file --from=0 --runs=7";
    let result = json_of(&project, hunt, 1);
    let faults = &result["found"][0]["faults"];
    assert_eq!((&faults["minimal"], &result["speed"]["removal-runs"]), (&json!(false), &json!(2)), "{result}");
    assert_eq!(faults["remaining"][0], PAUSE);
    let text = project.expect(&hunt.split(' ').collect::<Vec<_>>(), 1);
    assert!(text.contains("not yet shown to be necessary") && text.contains(" blame shaketable-out/"), "{text}");
}

#[test]
fn blame_names_the_necessary_faults_first_and_keeps_its_limits() {
    let project = project("needed-blame", ONE_PAUSE);
    let result = json_of(&project, "blame s.toml --seed=0 --samples=2 --points=3", 0);
    assert_eq!(result["faults"], json!({ "remaining": [PAUSE], "removed": 8, "minimal": true }));
    assert!((2..=3).contains(&result["points"].as_array().expect("points").len()), "{result}");
    assert!(project.0.join(result["page"].as_str().expect("a page")).is_file());
    assert_eq!(json_of(&project, &format!("replay {}", case_of(&result)), 1)["faults"], json!([PAUSE]));

    let stopped = json_of(&project, "blame s.toml --seed=0 --for=1ms", 3);
    assert_eq!((&stopped["faults"]["minimal"], &stopped["points"]), (&json!(false), &json!([])));
    // Without experiments, the repeated kills must not hide the pause either.
    assert!(project.expect(&["run", "s.toml", "--seed=0"], 1).contains(PAUSE));
}

/// Both searches read the host's clock between their runs.
#[test]
fn blame_and_diff_need_no_snapshots() {
    let one_pause = ONE_PAUSE.split("[[fault]]\nkill").next().expect("a scenario");
    let project = project("needed-no-snapshots", &one_pause.replace("30s", "6s"));
    file(&project.0, "late.sh", &LATE.replace(" && sleep 13", ""));
    let blamed = json_of(&project, "blame s.toml --seed=0 --samples=1 --points=2 --snapshot-memory=0", 0);
    assert_eq!(blamed["faults"]["remaining"], json!([PAUSE]));
    let compared = project.expect(&["diff", "s.toml", "--seed=0", "--nearest", "--snapshot-memory=0"], 0);
    assert!(compared.contains("B is the same run without pause"), "{compared}");
}

#[test]
fn the_causal_view_prefers_distinct_faults_and_omits_ineffective_ones() {
    let no_traffic = "[[fault]]\ncut = { from = 'app', to = 'other', at = '15s', for = '1s' }";
    let project = project("needed-view", &format!("{ONE_PAUSE}{no_traffic}"));
    let text = project.expect(&["replay", "s.toml", "--seed=0"], 1);
    assert!(text.contains("Fault: pause app") && !text.contains("Fault: cut"), "{text}");
}

/// The message says how often the service has started.
const COUNTED_STARTS: &str = r#"
protocol = "program"
duration = "10s"

[program]
groups.app = { role = "service", command = "sh -c 'printf I >>/data/n; echo starts $(cat /data/n); sleep 1000'" }
groups.other = { role = "service", command = "sleep 1000" }
log.never = { third = "starts III" }
test.after = "true"

[[fault]]
kill = { node = "app", at = "1s", for = "100ms" }

[[fault]]
kill = { node = "other", at = "2s", for = "100ms" }

[[fault]]
kill = { node = "app", at = "3s", for = "100ms" }
"#;

#[test]
fn a_fault_keeps_only_the_necessary_targets() {
    let scenario = COUNTED_STARTS.replace(r#"node = "app", at = "3s""#, r#"node = "all", max-down = "any", at = "3s""#);
    let result = json_of(&project("needed-targets", &scenario), "blame s.toml --seed=0 --samples=1 --points=2", 0);
    let kill = |at| format!(r#"kill = {{ node = "app", at = "{at}", for = "100ms" }}"#);
    assert_eq!(result["faults"], json!({ "remaining": [kill("1s"), kill("3s")], "removed": 1, "minimal": true }));
}

#[test]
fn a_variable_before_a_command_gets_advice() {
    let project = project("needed-variable", &COUNTED_STARTS.replace("\"sleep 1000", "\"URL=a://b sleep 1000"));
    assert!(project.expect(&["run", "s.toml"], 2).contains("`env.URL = "));
}

#[test]
fn faults_that_are_needed_together_both_stay() {
    let result = json_of(&project("needed-pair", COUNTED_STARTS), "blame s.toml --seed=0 --samples=1 --points=2", 0);
    let kill = |at| format!(r#"kill = {{ node = "app", at = "{at}", for = "100ms" }}"#);
    assert_eq!(result["faults"], json!({ "remaining": [kill("1s"), kill("3s")], "removed": 1, "minimal": true }));
}

const TWO_MESSAGES: &str = r#"
protocol = "program"
duration = "5s"

[program]
groups.app = { role = "service", command = "sleep 1000" }
test.after = "sh check.sh"
"#;

#[test]
fn failed_tests_are_grouped_by_their_messages() {
    let project = project("needed-messages", TWO_MESSAGES);
    let check = "n=$(od -An -N1 -tu1 /dev/urandom)\n\
                 [ $((n % 2)) = 0 ] && echo order $n was lost || echo order $n was charged twice\nexit 1\n";
    file(&project.0, "check.sh", check);
    let text = project.expect(&["hunt", "s.toml", "--from=0", "--runs=12", "--report=r.md"], 1);
    let report = fs::read_to_string(project.0.join("r.md")).expect("a report");
    for message in ["was lost", "was charged twice"] {
        assert!(text.contains(&format!("cause       order * {message}")) && report.contains(message), "{text}{report}");
    }
    let replayed = project.expect(&["replay", "s.toml", "--seed=0"], 1);
    assert!(replayed.contains("exited with code 1: order "), "{replayed}");
    assert!(text.contains("2 failures found") && !report.contains("panic") && !report.contains("canary"), "{report}");
}

/// The test always fails, but with another message if the service has restarted.
const MESSAGE_AFTER_RESTART: &str = r#"
protocol = "program"
duration = "4s"

[program]
groups.app = { role = "service", command = "sh -c 'printf I >>/data/n; sleep 0.1; [ $(cat /data/n) = I ] && sleep 3 && echo fatal: first || echo fatal: restarted; exit 1'" }
test.after = "true"

[[fault]]
kill = { node = "app", at = "1s", for = "100ms" }
"#;

#[test]
fn shrinking_keeps_the_cause() {
    let project = project("needed-shrink", MESSAGE_AFTER_RESTART);
    // The budget ends after the faults have been tested.
    project.expect(&["shrink", "s.toml", "--seed=0", "--runs=12", "--to=small.toml"], 75);
    let replayed = project.expect(&["replay", "small.toml"], 1);
    assert!(replayed.contains("fatal: restarted"), "{replayed}");
}
