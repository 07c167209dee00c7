//! The executions that searches spend, and the failure that they search for.

use serde_json::json;

use super::project::Project;
use super::search::{hunt, script};
use crate::common::{file, folder};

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
fn a_hunt_with_two_failures_executes_nothing_twice() {
    let project = script("two-failures", TWO_FAILURES, KILLS);
    let result = hunt(&project, &["--strategy=file", "--runs=36", "--jobs=1"], 1);
    let found = result["found"].as_array().expect("failures");
    let faults: Vec<_> = found.iter().map(|one| one["faults"]["remaining"].as_array().map(Vec::len)).collect();
    assert_eq!(faults, [Some(1), Some(2)], "{result}");

    let counts = result["speed"]["executions-by-purpose"].as_object().expect("counts");
    let bounds = json!({
        "setup": 1,
        "run": 36,
        // One past each failure.
        "continuation": 2,
        // The case of each failure, before and after the removal of its faults.
        "confirmation": 4,
        "removal": 7,
        // The samples of restored runs.
        "check": 2,
    });
    for (purpose, count) in counts {
        assert!(count.as_u64() <= bounds[purpose].as_u64().or(Some(0)), "{purpose}: {counts:?}");
    }
    assert_eq!((&counts["run"], &counts["confirmation"]), (&json!(36), &json!(4)));
    assert_eq!(result["speed"]["executions"].as_u64(), counts.values().map(|count| count.as_u64()).sum());
}

#[test]
fn both_scenarios_of_a_short_hunt_run() {
    let project = script("alternate", "", "");
    std::fs::copy(project.0.join("s.toml"), project.0.join("t.toml")).expect("a copy");
    let result = hunt(&project, &["t.toml", "--runs=4"], 0);
    assert_eq!([0, 1].map(|index| result["scenarios"][index]["runs"].as_u64()), [Some(2); 2]);
}

/// Two bugs with one signature. The rare one needs a kill during a compaction.
const TWO_CAUSES: &str = r#"
[ -e /data/compacting ] && { echo "panic: the journal is damaged"; exit 1; }
[ -e /data/lock ] && { echo "panic: stale lock file"; exit 1; }
: >/data/lock
sleep 0.9; : >/data/compacting; sleep 0.2; rm /data/compacting
exec sleep 1000
"#;

#[test]
fn a_regression_case_is_not_confused_with_another_cause_of_its_signature() {
    let project = Project(folder("executions-two-causes"));
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '5s'\n[program]\ncommand = 'sh server.sh'\n\
                    [[fault]]\nkill = { node = 'n1', at = '1s', for = '100ms' }";
    file(&project.0, "server.sh", TWO_CAUSES);
    project.expect(&["run", &file(&project.0, "s.toml", scenario), "--seed=0", "--out=out"], 1);
    let mut saved = std::fs::read_dir(project.0.join("out")).expect("a folder").flatten().map(|entry| entry.path());
    let case = saved.find(|path| path.extension().is_some_and(|end| end == "toml")).expect("a case");
    project.expect(&["regress", "add", case.to_str().expect("a path")], 0);

    let without = |text: &str| TWO_CAUSES.lines().filter(|line| !line.contains(text)).collect::<Vec<_>>().join("\n");
    // The other bug is fixed, and the compaction has moved.
    file(&project.0, "server.sh", &without("stale lock").replace("sleep 0.9", "sleep 1.1"));
    let moved = project.expect(&["regress", "run"], 0);
    assert!(moved.contains("still fails"), "{moved}");
    file(&project.0, "server.sh", &without("is damaged"));
    let other = project.expect(&["regress", "run"], 1);
    assert!(other.contains("fails differently") && other.contains("stale lock file"), "{other}");
}
