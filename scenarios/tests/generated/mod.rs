//! Property-based tests of the verdicts, in both directions.
//!
//! - A correct protocol is never blamed, in scenarios generated from the tables of protocols,
//!   workloads and faults.
//! - A planted bug is still caught when a harmless fault of any type is added to its scenario.
//! - A planted bug that shows after the heal is caught however its scenario ends.
//! - The counts of a sweep are the tally of its replays.
//! - The first two hold for generated programs, in every mode of execution.
//! - From a hunt to `regress run`, a change of a generated program gets no wrong result.
//!
//! By default they run a fixed sample. `make verdicts` runs many more, through these variables:
//!
//! | variable | meaning |
//! |---|---|
//! | `VERDICT_SCENARIOS` | number of scenarios to generate; also selects all harmless faults |
//! | `VERDICT_PROGRAMS` | number of combinations of program, scenario and mode |
//! | `VERDICT_WORKFLOWS` | number of combinations of program, preparation of its case and change |
//! | `VERDICT_SEED` | seed of the first scenario |
//! | `VERDICT_PROTOCOLS` | the protocols to generate scenarios for, separated by commas |
//!
//! Half of the generated scenarios lack `[heal]`, and a third have regions.
//! One in ten may exceed the fault model. The generator avoids parameters that
//! waive a guarantee, and capacity limits that overload a correct cluster. A harmless fault has
//! negligible strength, selects messages that are never sent, or precedes the boot.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It runs the program on all cores.

mod endings;
mod harmless;
mod outcomes;
mod programs;
mod scenario;
mod user_files;
mod values;
mod waits;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::Value;
use shaketable_sim::faults::FAULTS;

use crate::common::{file, folder, shaketable};
use crate::scale::scaled;

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().unwrap_or_else(|_| panic!("{name} must be an integer")))
}

/// Calls `work` for each index on all cores. Returns the results in order.
fn in_parallel<T: Send>(count: usize, work: impl Fn(usize) -> T + Sync) -> Vec<T> {
    let next = AtomicUsize::new(0);
    let worker = || {
        let indexes = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        indexes.take_while(|&index| index < count).map(|index| (index, work(index))).collect::<Vec<_>>()
    };
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let results: BTreeMap<usize, T> = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..cores).map(|_| scope.spawn(worker)).collect();
        workers.into_iter().flat_map(|worker| worker.join().expect("no worker panics")).collect()
    });
    results.into_values().collect()
}

/// Runs a scenario file. Returns its exit code, and what is worth showing if that is unexpected.
fn run(path: &str, out: &std::path::Path) -> (Option<i32>, String) {
    let output = shaketable(&["run", path, "--jobs=1", "--format=json", "--out", out.to_str().expect("text")]);
    let result = &serde_json::from_str(&output.stdout).unwrap_or(Value::Null)["scenarios"][0];
    let violation = &result["violations"][0];
    let doubt = [&result["assumption-exceeded"]["why"], &result["inconclusive"]["why"]];
    let shown = [&result["outcome"], &violation["signature"], &violation["story"][0], &violation["story"][1]];
    let gap = &result["evidence"]["gaps"][0]["kind"];
    let shown: Vec<&str> = shown.into_iter().chain(doubt).chain([gap]).filter_map(Value::as_str).collect();
    (output.code, format!("{path}: {}{}", shown.join(" | "), output.stderr))
}

#[test]
fn a_correct_protocol_is_never_blamed_sampled() {
    let (count, first) =
        (variable("VERDICT_SCENARIOS").unwrap_or(scaled(68, 260)), variable("VERDICT_SEED").unwrap_or(0));
    let (mut protocols, folder) = (shaketable_all_protocols::all(), folder("generated"));
    if let Ok(names) = std::env::var("VERDICT_PROTOCOLS") {
        protocols.retain(|protocol| names.split(',').any(|name| name == protocol.name));
    }
    let protocols = &*protocols.leak();
    let results = in_parallel(count as usize, |index| {
        let seed = first + index as u64;
        let protocol = &protocols[(seed % protocols.len() as u64) as usize];
        let text = scenario::generate(protocol, seed);
        let path = file(&folder, &format!("{}-{seed}.toml", protocol.name), &text);
        let (code, shown) = run(&path, &folder.join("out"));
        if code == Some(0) {
            std::fs::remove_file(path).expect("the file was just written");
        }
        let kinds = FAULTS.iter().map(|kind| kind.name).filter(|name| text.contains(&format!("\n{name} = {{")));
        (code, shown, kinds.collect::<Vec<_>>())
    });
    let with = |wanted: &dyn Fn(Option<i32>) -> bool| -> Vec<&str> {
        results.iter().filter(|(code, ..)| wanted(*code)).map(|(_, shown, _)| shown.as_str()).collect()
    };
    let (undecided, blamed) =
        (with(&|code| matches!(code, Some(3 | 4))), with(&|code| !matches!(code, Some(0 | 3 | 4))));
    // A sampled trigger may never fire. Such a run is complete, but earns no pass.
    let (ineffective, undecided): (Vec<&str>, Vec<&str>) =
        undecided.into_iter().partition(|shown| shown.contains("nothing-tested | no-effective-fault"));
    // So is one with a sampled command that has no effect, or any fault that was never injected.
    let (ignored, undecided): (Vec<&str>, Vec<&str>) =
        undecided.into_iter().partition(|shown| shown.contains("nothing-tested | uninjected-fault"));
    println!("{} scenarios have a fault that was ignored or never injected", ignored.len());
    file(&folder, "undecided.txt", &undecided.join("\n"));
    println!(
        "{count} scenarios from seed {first}: {} false alarms, {} without a verdict, {} without an effective fault",
        blamed.len(),
        undecided.len(),
        ineffective.len()
    );
    assert!(blamed.is_empty(), "\n{}", blamed.join("\n"));
    assert!(undecided.len() as u64 * 100 <= count * 3, "\n{}", undecided.join("\n"));
    assert!(ineffective.len() as u64 * 4 <= count, "\n{}", ineffective.join("\n"));
    assert!(ignored.len() as u64 * 4 <= count * 3, "\n{}", ignored.join("\n"));
    let missing = FAULTS.iter().filter(|kind| !results.iter().any(|(.., kinds)| kinds.contains(&kind.name)));
    let missing: Vec<&str> = missing.map(|kind| kind.name).collect();
    assert!(missing.len() <= scaled(3, 0), "no scenario has {missing:?}");
}

#[test]
#[ignore = "nightly"]
fn a_harmless_fault_hides_no_planted_bug_sampled() {
    let (full, folder) = (variable("VERDICT_SCENARIOS").is_some(), folder("harmless"));
    let mut variants = harmless::variants();
    if !full {
        // The steps are primes, so a sample covers all fault types. The full one covers all bugs.
        variants = variants.into_iter().step_by(scaled(67, 11)).collect();
    }
    let results = in_parallel(variants.len(), |index| {
        let (name, text) = &variants[index];
        run(&file(&folder, name, text), &folder.join("out"))
    });
    // Protocols that rely on timely messages refuse some faults, however weak.
    let (refused, ran): (Vec<_>, Vec<_>) = results.iter().partition(|(code, _)| *code == Some(2));
    assert!(refused.len() * scaled(50, 100) <= ran.len(), "{refused:#?}");
    let hidden: Vec<&str> = ran.iter().filter(|(code, _)| *code != Some(0)).map(|(_, shown)| &**shown).collect();
    println!(
        "{} scenarios with a harmless fault: {} not as expected, {} refused",
        results.len(),
        hidden.len(),
        refused.len()
    );
    assert!(hidden.is_empty(), "\n{}", hidden.join("\n"));
    assert!(results.len() > scaled(50, 300), "{}", results.len());
}
