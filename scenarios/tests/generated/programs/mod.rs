//! The verdicts on generated programs: a certain bug never passes, a correct program is never
//! blamed, and the mode of execution changes no result.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod controls;
mod histories;
mod races;
mod suite_edits;
mod suites;
mod system;
mod workflows;

use std::collections::BTreeMap;
use std::fs;

use serde_json::{Value, json};

use super::{in_parallel, variable};
use crate::common::{command, folder};
use crate::scale::scaled;
use system::{BUGS, CORRECT, System};

/// Each system runs in this many modes.
const MODES: u64 = 6;

/// At least four of these runs are fresh, so one has only the scenario's own faults.
const HUNT: &str = "hunt s.toml --from=0 --runs=8";

/// Runs a command, and returns the parts of its result that must not depend on the mode.
fn result(system: &System, line: &str) -> Value {
    let mut command = command(&line.split(' ').collect::<Vec<_>>());
    command.current_dir(&system.directory).env("SHAKETABLE_FORMAT", "json").env("SHAKETABLE_JOBS", "1");
    let output = command.output().expect("the program runs");
    let Ok(all) = serde_json::from_slice::<Value>(&output.stdout) else {
        return json!({ "exit": output.status.code(), "error": String::from_utf8_lossy(&output.stderr) });
    };
    let scenario = &all["scenarios"][0];
    let failures = [&scenario["violations"], &all["found"]].into_iter().filter_map(Value::as_array).flatten();
    // These hunts are samples, so their lists are unfinished.
    let is_cut_short = output.status.code() == Some(3) && all["found"].is_array() && scenario["inconclusive"].is_null();
    json!({
        "exit": if is_cut_short { Some(0) } else { output.status.code() },
        "failures": failures.map(|failure| [&failure["signature"], &failure["digest"]]).collect::<Vec<_>>(),
        "events": scenario["coverage"]["events"],
        "evidence": scenario["evidence"],
        "inconclusive": scenario["inconclusive"]["first"],
    })
}

/// Returns the results of the modes of `run`, which must be equal.
fn sweeps(system: &System) -> Vec<(&'static str, Value)> {
    result(system, "run s.toml --shard=1/2 --out=shards");
    result(system, "run s.toml --shard=2/2 --out=shards");
    vec![
        ("run", result(system, "run s.toml --out=plain")),
        ("no snapshots", result(system, "run s.toml --snapshot-memory=0 --out=uncached")),
        ("three jobs", result(system, "run s.toml --jobs=3 --out=jobs")),
        ("shards", result(system, "merge shards --out=merged")),
    ]
}

/// Returns the results of a resumed hunt, and of one that began with another, correct build.
fn hunts(system: &System) -> Vec<(&'static str, Value)> {
    result(system, "hunt s.toml --from=0 --runs=3 --out=resumed");
    let resumed = result(system, &format!("{HUNT} --out=resumed"));
    system.install(CORRECT, 20);
    result(system, "hunt s.toml --from=0 --runs=2 --out=rebuilt");
    system.install(system.bug, 0);
    vec![("resumed hunt", resumed), ("hunt after a rebuild", result(system, &format!("{HUNT} --out=rebuilt")))]
}

/// Returns the exit code of each mode, and the wrong results.
fn examine(system: &System) -> (Vec<i64>, Vec<String>) {
    let allowed = if system.bug == CORRECT { [0, 3, 4] } else { [1, 3, 4] };
    let mut codes = Vec::new();
    let mut errors = Vec::new();
    for results in [sweeps(system), hunts(system)] {
        let (first_mode, first) = &results[0];
        for (mode, result) in &results {
            let code = result["exit"].as_i64().unwrap_or(-1);
            let place = format!("{} with the bug {}, {mode}", system.directory.display(), system.bug);
            if result != first {
                errors.push(format!("{place}: {result} differs from {first_mode}: {first}"));
            } else if mode == first_mode && !allowed.contains(&code) {
                errors.push(format!("{place}: wrong verdict: {result}"));
            }
            codes.push(code);
        }
    }
    (codes, errors)
}

#[test]
fn programs_get_the_correct_verdict_in_every_mode_sampled() {
    let systems = variable("VERDICT_PROGRAMS").map_or(scaled(2, BUGS.len() as u64), |count| count.div_ceil(MODES));
    let first = variable("VERDICT_SEED").unwrap_or(0);
    let root = folder("programs");
    let results = in_parallel(systems as usize, |index| {
        let seed = first + index as u64;
        let system = System::generate(seed, root.join(seed.to_string()));
        let (codes, errors) = examine(&system);
        errors.iter().for_each(|error| println!("{error}"));
        if errors.is_empty() && codes.iter().all(|code| *code <= 1) {
            fs::remove_dir_all(&system.directory).expect("the directory exists");
        }
        (system.bug, codes, errors.len())
    });
    let mut counts: BTreeMap<(&str, i64), u64> = BTreeMap::new();
    for (bug, codes, _) in &results {
        codes.iter().for_each(|code| *counts.entry((bug, *code)).or_default() += 1);
    }
    println!("{} combinations from seed {first}, by bug and exit code: {counts:?}", systems * MODES);
    assert_eq!(results.iter().map(|(.., errors)| errors).sum::<usize>(), 0, "wrong results");
    // Never deciding would satisfy both rules.
    let undecided: u64 = counts.iter().filter(|((_, code), _)| *code > 1).map(|(_, count)| count).sum();
    assert!(undecided * 10 <= systems * MODES, "{undecided} combinations have no verdict");
}
