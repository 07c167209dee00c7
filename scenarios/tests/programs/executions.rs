//! The executions that searches spend.

use serde_json::json;

use super::exit_codes::NOTHING_FOUND;
use super::search::{hunt, script};

/// Logs one failure after its first restart, and another after its second.
const TWO_FAILURES: &str = r#"
printf I >>/data/starts
case $(cat /data/starts) in II) echo lost order ;; III) echo charged twice ;; esac
"#;

const KILLS: &str = r#"
log.never = { lost = "lost order", twice = "charged twice" }

[[fault]]
pause = { node = "n1", at = "1s", for = "100ms" }

[[fault]]
kill = { node = "n1", at = "2s", for = "100ms" }

[[fault]]
kill = { node = "n1", at = "3s", for = "100ms" }
"#;

#[test]
#[ignore = "nightly"]
fn a_hunt_with_two_failures_executes_nothing_twice() {
    let project = script("two-failures", TWO_FAILURES, KILLS);
    let result = hunt(&project, &["--strategy=file", "--runs=81", "--jobs=1"], 1);
    let found = result["found"].as_array().expect("failures");
    let faults: Vec<_> = found.iter().map(|one| one["faults"]["remaining"].as_array().map(Vec::len)).collect();
    assert_eq!(faults, [Some(1), Some(2)], "{result}");

    let counts = result["speed"]["executions-by-purpose"].as_object().expect("counts");
    let bounds = json!({
        "setup": 1,
        "run": 81,
        // One past each failure.
        "continuation": 2,
        // The case of each failure, before and after the removal of its faults.
        "confirmation": 4,
        // Each of three faults is compared in four seeds.
        "removal": 26,
        // The samples of restored runs.
        "check": 4,
    });
    for (purpose, count) in counts {
        assert!(count.as_u64() <= bounds[purpose].as_u64().or(Some(0)), "{purpose}: {counts:?}");
    }
    assert_eq!((&counts["run"], &counts["confirmation"]), (&json!(81), &json!(4)));
    assert_eq!(result["speed"]["executions"].as_u64(), counts.values().map(|count| count.as_u64()).sum());
}

#[test]
fn both_scenarios_of_a_short_hunt_run() {
    let project = script("alternate", "", "");
    std::fs::copy(project.0.join("s.toml"), project.0.join("t.toml")).expect("a copy");
    let result = hunt(&project, &["t.toml", "--runs=4"], NOTHING_FOUND);
    assert_eq!([0, 1].map(|index| result["scenarios"][index]["runs"].as_u64()), [Some(2); 2]);
}
