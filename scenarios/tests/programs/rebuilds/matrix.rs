//! Hunts ten bugs, and replays each case after five changes of timing and after the fix.
//!
//! By default, only a sample runs. `REBUILD_BUGS` selects `all`, or bugs by name.

use std::env;

use super::{Bug, CASE, COMPACTION, RECORD, result};
use crate::scale::scaled;

const BUGS: [Bug; 10] = [
    RECORD,
    COMPACTION,
    Bug { program: "journal", name: "checkpoint", fault: "crash" },
    Bug { program: "startup", name: "migration", fault: "kill" },
    Bug { program: "startup", name: "recovery", fault: "kill" },
    Bug { program: "timers", name: "lease", fault: "pause" },
    Bug { program: "timers", name: "backlog", fault: "pause" },
    Bug { program: "counter", name: "retry", fault: "kill" },
    Bug { program: "counter", name: "unsynced", fault: "crash" },
    Bug { program: "counter", name: "stale", fault: "pause" },
];

const CHANGES: [&str; 5] = ["-DSTART=11", "-DSTART=450", "-DPACE=135", "-DPACE=75", "-DSTEP=30"];

/// Returns the results with the bug, and whether its fix is accepted.
fn replay_rebuilds(bug: &Bug, is_shrunk: bool) -> (Vec<String>, bool) {
    let project = bug.project("matrix", "");
    let from = env::var("REBUILD_SEED").unwrap_or_else(|_| "0".to_owned());
    // A hunt resumes, so these steps end it soon after its first failure.
    let hunt =
        |runs: u32| project.command(&["hunt", "s.toml", "--from", &from, "--runs", &runs.to_string(), "--out=out"]);
    assert!((20..=2000).step_by(20).any(|runs| hunt(runs).code == Some(1)), "{} was not found", bug.name);
    super::take_case(&project);
    if is_shrunk {
        project.command(&["shrink", CASE, "--runs=60", "--to=shrunk.toml"]);
    }
    let added = project.expect(&["regress", "add", if is_shrunk { "shrunk.toml" } else { CASE }], 0);
    let results = CHANGES.map(|change| {
        bug.build(&project, &[change]);
        result(&project)
    });
    bug.build(&project, &["-DFIXED=1"]);
    let refreshed = project.command(&["regress", "refresh", "--accept=fixed"]);
    let is_accepted = refreshed.code == Some(0) && result(&project) == "holds";
    let rates = added.lines().last().unwrap_or_default();
    println!("{:10} {}; fix accepted: {is_accepted};{rates}", bug.name, results.join(" "));
    (results.into(), is_accepted)
}

#[test]
fn a_change_of_timing_is_no_fix_and_a_real_fix_is_accepted_sampled() {
    let selected = env::var("REBUILD_BUGS").unwrap_or_else(|_| scaled("backlog", "compaction backlog").to_owned());
    let mut results = Vec::new();
    let mut rejected = Vec::new();
    for (index, bug) in BUGS.iter().enumerate().filter(|(_, bug)| selected == "all" || selected.contains(bug.name)) {
        let (with_bug, is_accepted) = replay_rebuilds(bug, index % 2 == 0);
        results.extend(with_bug);
        rejected.extend((!is_accepted).then_some(bug.name));
    }
    let reproduced = results.iter().filter(|result| *result == "still-fails").count();
    println!("{reproduced} of {} reproduced", results.len());
    assert!(results.iter().all(|result| result != "fixed" && result != "holds"), "{results:?}");
    assert!(reproduced > 0 && reproduced * 10 >= results.len() * 9, "{results:?}");
    assert!(rejected.is_empty(), "these fixes were not accepted: {rejected:?}");
}
