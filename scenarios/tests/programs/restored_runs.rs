//! Tests the state that snapshots accept, and the checks of restored runs.

use std::fs;

use serde_json::Value;

use crate::common::file;
use crate::programs::project::Project;

const MISMATCH: &str = "ran differently from a snapshot";
const RESTART: &str = "starting again without them";

fn write_scenario(project: &Project, arguments: &str, seeds: &str) {
    let text = format!(
        "protocol = 'program'\nnodes = 1\nduration = '1s'\nseeds = '{seeds}'\n[program]\ncommand = './states {arguments}'\n\
         start = 'ready'\nlog.ready = 'ready'\nlog.never = {{ lost = '^LOST' }}\n"
    );
    file(&project.0, "s.toml", &text);
}

/// Runs a command without and with snapshots. The JSON value at `pointer` and the saved cases must
/// be the same. Returns the standard error of the second.
#[track_caller]
fn compare(project: &Project, command: &str, pointer: &str, code: i32) -> String {
    let [without, with] = ["0", "1GiB"].map(|memory| {
        let _ = fs::remove_dir_all(project.0.join("out"));
        let options = ["s.toml", "--out=out", "--format=json", "--snapshot-memory", memory];
        let output = project.command(&command.split(' ').chain(options).collect::<Vec<_>>());
        assert_eq!(output.code, Some(code), "{command}\n{}{}", output.stdout, output.stderr);
        let report: Value = serde_json::from_str(&output.stdout).expect("JSON");
        let files = fs::read_dir(project.0.join("out")).into_iter().flatten().flatten();
        let cases = files.filter(|entry| entry.path().extension().is_some_and(|kind| kind == "toml")).count();
        ((report.pointer(pointer).expect("a value").clone(), cases), output.stderr)
    });
    assert_eq!(without.0, with.0, "{command}\n{}", with.1);
    with.1
}

#[test]
fn state_is_restored_exactly_or_runs_from_the_start() {
    let project = Project::new("states", "kinds");
    let restored = "maps deleted listing attribute holes settings flags memfd lock lock-query tmpfile signal async \
                    segment segment-users other-name semaphore library deleted-library";
    let refused = "seal memfd-mode memfd-lock held-lock mapped-lock owner protected private replaced fifo symlink \
                   no-directory no-cwd no-segment";
    for (kinds, is_refused) in [(restored, false), (refused, true)] {
        for kind in kinds.split(' ') {
            write_scenario(&project, kind, "0..3");
            let text = project.expect(&["run", "s.toml", "--twice", "--jobs=1", "--snapshot-memory=1GiB"], 0);
            assert!(!text.contains(MISMATCH), "{kind}: {text}");
            assert_eq!(text.contains("snapshots do not cover"), is_refused, "{kind}: {text}");
            assert_eq!(text.contains("(on n1)"), is_refused, "{kind}: {text}");
            assert_eq!(text.contains("restored 0 "), is_refused, "{kind}: {text}");
        }
    }
}

/// Returns the number of restores in a sweep of one job, whose runs all equal those from the start.
fn restores(project: &Project, arguments: &str, seeds: &str) -> u64 {
    write_scenario(project, arguments, seeds);
    let text = project.expect(&["run", "s.toml", "--twice", "--jobs=1", "--snapshot-memory=1GiB"], 0);
    assert!(!text.contains(MISMATCH), "{text}");
    let count = text.split("restored ").nth(1).and_then(|rest| rest.split(' ').next()?.parse().ok());
    count.unwrap_or_else(|| panic!("{text}"))
}

#[test]
fn a_lost_or_refused_snapshot_does_not_cost_all_later_runs() {
    let project = Project::new("states", "retry");
    let count = restores(&project, "rare-seal 6", "0..24");
    assert!((12..23).contains(&count), "{count}");
    assert_eq!(restores(&project, "vfork", "0..6"), 4);
}

#[test]
fn a_snapshot_does_not_hide_a_bug_after_publishing_an_unnamed_file() {
    let project = Project::new("states", "publish");
    write_scenario(&project, "tmpfile bug", "0..10");
    let text = compare(&project, "run --jobs=1", "", 1);
    assert!(!text.contains("restored 0 ") && !text.contains(MISMATCH), "{text}");
}

#[test]
fn a_wrong_first_restored_run_is_replaced() {
    let project = Project::new("states", "first");
    write_scenario(&project, "remap 1", "0..5");
    let text = compare(&project, "run --jobs=1", "", 1);
    assert!(text.contains(&format!("seed 1 {MISMATCH}")) && text.contains(RESTART), "{text}");
    compare(&project, "run --jobs=2", "", 1);
}

#[test]
#[ignore = "nightly"]
fn a_wrong_last_restored_run_has_all_runs_repeated() {
    let project = Project::new("states", "last");
    write_scenario(&project, "remap 3", "0..1");
    let fails: Vec<bool> =
        (0..16).map(|seed| project.command(&["run", "s.toml", &format!("--seed={seed}")]).code == Some(1)).collect();
    // The first restored run passes. Of the two later ones that fail, only the last is checked.
    let first = fails.windows(2).position(|pair| pair == [false; 2]).unwrap();
    let last = (first..16).filter(|&seed| fails[seed]).nth(1).unwrap();
    write_scenario(&project, "remap 3", &format!("{first}..{}", last + 1));
    let hunt = format!("hunt --jobs=1 --strategy=file --from={first} --runs={}", last + 1 - first);
    for (command, pointer) in [("run --jobs=1", ""), ("ci --jobs=1", ""), (&hunt, "/found")] {
        let text = compare(&project, command, pointer, 1);
        assert!(text.contains(&format!("seed {last} {MISMATCH}")) && text.contains(RESTART), "{text}");
    }
    let shard =
        project.command(&["run", "s.toml", "--shard=1/1", "--jobs=1", "--out=shards", "--snapshot-memory=1GiB"]);
    assert!(shard.stderr.contains(RESTART), "{}", shard.stderr);
    project.expect(&["merge", "shards"], 1);

    // The case of a failure from before the restart is kept.
    let first = fails.windows(2).position(|pair| pair == [true, false]).unwrap();
    let last = (first + 1..16).find(|&seed| fails[seed]).unwrap();
    // A hunt would continue past a log line, and so notice the wrong restore at once.
    write_scenario(&project, "remap 3 exit", &format!("{first}..{}", last + 1));
    let hunt = format!("hunt --jobs=1 --strategy=file --from={first} --runs={}", last + 1 - first);
    for (command, pointer) in [("run --jobs=1", ""), (&hunt, "/found")] {
        assert!(compare(&project, command, pointer, 1).contains(RESTART));
    }
}

#[test]
fn a_finding_that_only_a_snapshot_causes_is_announced_and_then_withdrawn() {
    let project = Project::new("states", "withdrawn");
    write_scenario(&project, "needed-remap", "0..3");
    let text = compare(&project, "hunt --jobs=1 --strategy=file --from=0 --runs=3 --fail-fast", "/found", 0);
    let order = ["replay out/", "withdrawn: log/lost", MISMATCH, RESTART].map(|part| text.find(part));
    assert!(order[0].is_some() && order.is_sorted(), "{text}");
}
