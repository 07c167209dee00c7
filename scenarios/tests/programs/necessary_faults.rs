//! The faults that a failure needs, and the messages that distinguish failures.

use std::fs;

use serde_json::{Value, json};

use super::project::{Project, assert_has, case_of};
use crate::common::{file, folder, one_screen};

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

/// Returns the necessary faults that `blame` reports if every other seed needs them too.
fn blamed(remaining: &[&str], removed: u64) -> Value {
    let comparison = json!({ "seeds": 6, "failures-with": 6, "failures-without": 0 });
    json!({ "remaining": remaining, "removed": removed, "minimal": true, "comparison": comparison })
}

const PAUSE: &str = r#"pause = { node = "app", at = "1s", for = "3s" }"#;

fn project(name: &str, scenario: &str) -> Project {
    let project = Project(folder(name));
    file(&project.0, "late.sh", LATE);
    file(&project.0, "s.toml", scenario);
    project
}

#[test]
fn a_hunt_saves_a_case_with_only_the_necessary_faults() {
    let project = project("needed-hunt", ONE_PAUSE);
    let hunt = "hunt s.toml --strategy=file --from=0 --runs=48 --out=out";
    let result = project.json(hunt, 1);
    let found = &result["found"][0];
    let comparison = json!({ "seeds": 4, "failures-with": 4, "failures-without": 0 });
    assert_eq!(
        found["faults"],
        json!({ "remaining": [PAUSE], "removed": 8, "minimal": true, "comparison": comparison })
    );
    assert!((10..=16).contains(&result["speed"]["removal-runs"].as_u64().expect("a count")), "{result}");

    let files = fs::read_dir(project.0.join("out")).expect("a folder").flatten();
    let cases: Vec<_> = files.filter(|file| file.path().extension().is_some_and(|end| end == "toml")).collect();
    assert_eq!(cases.len(), 1, "the reduced case replaces the original");
    let text = fs::read_to_string(cases[0].path()).expect("a case");
    assert!(text.contains("pause = { node = \"app\"") && !text.contains("kill = "), "{text}");
    let replayed = project.json(&format!("replay {}", case_of(found)), 1);
    assert_eq!((&replayed["faithful"]["exact"], &replayed["minimal-faults"]), (&json!(true), &json!(true)));

    let resumed = project.expect(&hunt.split(' ').collect::<Vec<_>>(), 1);
    assert!(
        resumed.lines().any(|line| line.starts_with("  needs ") && line.contains("pause app at 1s for 3s"))
            && !resumed.contains("canary"),
        "{resumed}"
    );
}

#[test]
fn a_finding_among_unrelated_faults_is_announced_at_once_and_then_without_them() {
    let project = project("needed-announcement", ONE_PAUSE);
    let screen = one_screen(&project.0, "hunt s.toml --strategy=file --from=0 --runs=9 --fail-fast", 1);
    let (first, update) = screen.split_once("UPDATE").unwrap_or_else(|| panic!("{screen}"));
    assert_has(first, &["FAIL", "kill other"]);
    assert_has(update, &["fault pause app at 1s for 3s"]);
    assert!(!update.contains("kill") && !update.contains("UPDATE"), "{screen}");
    let case = update.split("shaketable replay ").nth(1).and_then(|rest| rest.lines().next()).expect("a case");
    assert_eq!(project.json(&format!("replay {case}"), 1)["faults"], json!([PAUSE]));
    let resumed = project.json("hunt s.toml --strategy=file --from=0 --runs=40", 1);
    assert_eq!(resumed["found"][0]["faults"]["removed"], 8, "{resumed}");
}

#[test]
fn a_case_that_loses_a_target_after_its_announcement_is_updated() {
    let both = ONE_PAUSE
        .split("[[fault]]\nkill")
        .next()
        .expect("a scenario")
        .replace("node = \"app\"", "node = \"all\", max-down = \"any\"");
    let screen = one_screen(&project("needed-update", &both).0, "hunt s.toml --strategy=file --from=0 --runs=48", 1);
    assert_has(&screen, &["fault pause app, other at 1s", "UPDATE", "fault pause app at 1s"]);
}

#[test]
fn a_short_hunt_keeps_its_budget_and_claims_nothing() {
    // With one class of fault, the removal does not get ahead of its share.
    let project = project("needed-budget", &ONE_PAUSE.replace("kill =", "pause ="));
    let hunt = "hunt s.toml --strategy=file --from=0 --runs=1";
    let result = project.json(hunt, 1);
    let faults = &result["found"][0]["faults"];
    let costs = result["speed"]["cost-by-purpose"].as_object().expect("costs");
    let total: u64 = costs.values().filter_map(Value::as_u64).sum();
    assert!(faults["minimal"] == false && costs["removal"].as_u64() <= Some(total / 4), "{result}");
    assert_eq!(faults["remaining"][0], PAUSE);
    let text = project.expect(&hunt.split(' ').collect::<Vec<_>>(), 1);
    assert!(text.contains("not yet shown to be necessary") && text.contains(" blame shaketable-out/"), "{text}");
}

#[test]
fn blame_names_the_necessary_faults_first_and_keeps_its_limits() {
    let project = project("needed-blame", ONE_PAUSE);
    let result = project.json("blame s.toml --seed=0 --samples=2 --points=3", 0);
    assert_eq!(result["faults"], blamed(&[PAUSE], 8));
    assert!((2..=3).contains(&result["points"].as_array().expect("points").len()), "{result}");
    assert!(project.0.join(result["page"].as_str().expect("a page")).is_file());
    assert_eq!(project.json(&format!("replay {}", case_of(&result)), 1)["faults"], json!([PAUSE]));

    let stopped = project.json("blame s.toml --seed=0 --for=1ms", 3);
    assert_eq!((&stopped["faults"]["minimal"], &stopped["points"]), (&json!(false), &json!([])));
    // Without experiments, the repeated kills must not hide the pause either.
    assert!(project.expect(&["run", "s.toml", "--seed=0"], 1).contains("pause app at 1s"));
}

/// Both searches read the host's clock between their runs.
#[test]
fn blame_and_diff_need_no_snapshots() {
    let one_pause = ONE_PAUSE.split("[[fault]]\nkill").next().expect("a scenario");
    let project = project("needed-no-snapshots", &one_pause.replace("30s", "6s"));
    file(&project.0, "late.sh", &LATE.replace(" && sleep 13", ""));
    let blamed = project.json("blame s.toml --seed=0 --samples=1 --points=2 --snapshot-memory=0", 0);
    assert_eq!(blamed["faults"]["remaining"], json!([PAUSE]));
    let compared = project.expect(&["diff", "s.toml", "--seed=0", "--nearest", "--snapshot-memory=0"], 0);
    assert!(compared.contains("B is the same run without pause"), "{compared}");
}

#[test]
fn the_causal_view_prefers_distinct_faults_and_omits_ineffective_ones() {
    let no_traffic = "[[fault]]\ncut = { from = 'app', to = 'other', at = '15s', for = '1s' }";
    let project = project("needed-view", &format!("{ONE_PAUSE}{no_traffic}"));
    let text = project.expect(&["replay", "s.toml", "--seed=0"], 1);
    assert!(text.contains("fault  pause app") && !text.contains("fault  cut"), "{text}");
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
#[ignore = "nightly"]
fn a_fault_keeps_only_the_necessary_targets() {
    let scenario = COUNTED_STARTS.replace(r#"node = "app", at = "3s""#, r#"node = "all", max-down = "any", at = "3s""#);
    let result = project("needed-targets", &scenario).json("blame s.toml --seed=0 --samples=1 --points=2", 0);
    let kill = |at| format!(r#"kill = {{ node = "app", at = "{at}", for = "100ms" }}"#);
    assert_eq!(result["faults"], blamed(&[&kill("1s"), &kill("3s")], 1));
}

#[test]
fn a_variable_before_a_command_gets_advice() {
    let project = project("needed-variable", &COUNTED_STARTS.replace("\"sleep 1000", "\"URL=a://b sleep 1000"));
    assert!(project.expect(&["run", "s.toml"], 2).contains("`env.URL = "));
}

#[test]
fn faults_that_are_needed_together_both_stay() {
    let result = project("needed-pair", COUNTED_STARTS).json("blame s.toml --seed=0 --samples=1 --points=2", 0);
    let kill = |at| format!(r#"kill = {{ node = "app", at = "{at}", for = "100ms" }}"#);
    assert_eq!(result["faults"], blamed(&[&kill("1s"), &kill("3s")], 1));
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
        assert!(text.contains(&format!("  order * {message}")) && report.contains(message), "{text}{report}");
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

/// Fails in about half of all seeds. A restart only draws again.
const IRRELEVANT_KILL: &str = r#"
protocol = "program"
nodes = 1
duration = "2s"

[program]
command = "sh -c 'sleep 1; [ $(od -An -N1 -tu1 /dev/urandom) -lt 128 ] && echo both inside; exec sleep 999'"
log.never = { overlap = "both inside" }

[[fault]]
kill = { node = "n1", at = "100ms", for = "100ms" }
"#;

#[test]
#[ignore = "nightly"]
fn a_fault_that_only_shifts_a_race_is_not_necessary() {
    let project = project("needed-irrelevant", IRRELEVANT_KILL);
    let fails = |seed: &u64| project.command(&["replay", "s.toml", &format!("--seed={seed}")]).code == Some(1);
    for seed in (0..).filter(fails).take(4) {
        let result = project.json(&format!("blame s.toml --seed={seed} --samples=1 --points=2"), 0);
        assert_eq!(result["faults"]["remaining"], json!([]), "{result}");
    }
}

#[test]
fn the_failure_rates_with_and_without_the_faults_are_shown() {
    let project = project("needed-rates", COUNTED_STARTS);
    let report = project.expect(&["blame", "s.toml", "--seed=0", "--samples=1", "--points=2"], 0);
    assert_has(&report, &["other seeds: 6 of 6 fail with them, and 0 of 6 without any one"]);
}

/// Returns a project whose test always fails, long before the heal.
fn failing_before_the_heal(name: &str) -> Project {
    let project = Project(folder(&format!("programs-{name}-before-heal")));
    let scenario = "protocol = 'program'\nduration = '30s'\n[program]\n\
                    groups.app = { role = 'service', command = 'sleep 1000' }\ntest.during = 'sh test.sh'";
    file(&project.0, "s.toml", scenario);
    file(&project.0, "test.sh", "sleep 2; echo broken; exit 1");
    project
}

#[test]
fn diff_finds_no_passing_run_near_a_test_that_always_fails() {
    let report = failing_before_the_heal("diff").expect(&["diff", "s.toml", "--seed=0", "--nearest"], 3);
    assert_has(&report, &["none of", "--other-seed"]);
}

#[test]
fn the_continuations_of_blame_run_a_test_that_fails_before_the_heal() {
    let project = failing_before_the_heal("blame");
    let report = project.expect(&["blame", "s.toml", "--seed=0", "--samples=2", "--points=2", "--format=json"], 0);
    let report: Value = serde_json::from_str(&report).expect("JSON");
    assert_eq!(report["points"][0]["failing"], 2, "{report}");
}
