//! Tests every shipped scenario with a few of its seeds: correct protocols pass, planted bugs are
//! caught within their seeds, and the correct protocols survive those seeds.
//!
//! `make ci` runs more seeds. `shaketable run scenarios` runs all of them, and
//! `make hunt` ten thousand more.

#![allow(clippy::disallowed_methods)] // It reads the scenarios.

mod kafka_settings;
mod long_runs;
mod opt_in;
mod saved_long_runs;
mod smallest;

use shaketable_all_protocols::all;

use crate::common::{ROOT, command, files, folder, shaketable};
use crate::scale::scaled;

/// The folder `scenarios` has the program's tests, too. Their inputs must not be taken along.
#[test]
fn a_clone_has_the_scenarios_that_the_program_carries_and_no_others() {
    let carried =
        command(&["list", "scenarios", "examples:"]).current_dir(folder("carried-alone")).output().expect("it runs");
    let cloned = shaketable(&["list", "scenarios"]);
    assert_eq!(cloned.code, Some(0), "{}", cloned.stderr);
    assert_eq!(cloned.stdout, String::from_utf8_lossy(&carried.stdout).replace("examples:/", "scenarios/"));
}

#[test]
fn right_protocols_pass_a_share_of_their_seeds_sampled() {
    let of_protocol = |name: &str| files(&[&format!("scenarios/{name}")], ".toml");
    let step = scaled(10, 1);
    let files: Vec<_> =
        all().iter().flat_map(|protocol| of_protocol(protocol.name).into_iter().step_by(step)).collect();
    let args =
        ["run"].into_iter().chain(files.iter().map(|file| file.to_str().expect("text"))).chain(["--seeds", "0..4"]);
    let output = shaketable(&args.collect::<Vec<_>>());
    assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
}

#[test]
fn every_planted_bug_is_caught_within_its_seeds_sampled() {
    // The small sample has some bugs of each protocol. The next test has all directed scenarios.
    let mut sample = Vec::new();
    for protocol in all() {
        let bugs = protocol.bugs.iter().step_by(16);
        sample.extend(bugs.map(|bug| format!("scenarios/negative/{}-{}.toml", protocol.name, bug.name)));
    }
    let paths = scaled(sample, vec!["scenarios/negative".to_owned()]);
    let args = ["run"].into_iter().chain(paths.iter().map(String::as_str));
    let output = shaketable(&args.collect::<Vec<_>>());
    assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
}

/// Directed scenarios fix every step, so that a reader can see why they fail. The remaining
/// randomness must not matter.
#[test]
fn every_directed_scenario_shows_its_bug_from_any_seed_and_the_right_protocol_survives_it_sampled() {
    for seed in 1..=scaled(1, 8) {
        let seeds = format!("{seed}..{}", seed + 1);
        let output = shaketable(&["run", "scenarios/negative/directed", "--seeds", &seeds]);
        assert_eq!(output.code, Some(0), "seed {seed}: {}{}", output.stdout, output.stderr);
    }
}

/// Bugs that random search does not find in reasonable time, so that they have only a directed
/// scenario.
const DIRECTED_ONLY: &[&str] = &[];

#[test]
fn every_planted_bug_has_a_directed_scenario_and_one_for_random_search() {
    for protocol in all() {
        assert!(!protocol.bugs.is_empty(), "{} has no planted bugs", protocol.name);
        for bug in &protocol.bugs {
            let name = format!("{}-{}", protocol.name, bug.name);
            let by_random_search = !DIRECTED_ONLY.contains(&name.as_str());
            for (folder, wanted) in [("negative/directed", true), ("negative", by_random_search)] {
                let path = format!("{ROOT}/scenarios/{folder}/{name}.toml");
                let plants = std::fs::read_to_string(&path)
                    .is_ok_and(|text| text.contains(&format!("protocol = \"{}/{}\"\n", protocol.name, bug.name)));
                assert_eq!(plants, wanted, "{path}");
            }
        }
    }
}

#[test]
fn every_milestone_is_demanded_of_some_scenario() {
    for protocol in all() {
        let folder = std::fs::read_dir(format!("{ROOT}/scenarios/{}", protocol.name)).expect("a folder of scenarios");
        let texts: Vec<String> =
            folder.map(|file| std::fs::read_to_string(file.expect("a file").path()).expect("text")).collect();
        for milestone in protocol.milestones {
            let demanded = texts.iter().any(|text| text.contains(&format!("{} = ", milestone.name)));
            assert!(demanded, "no scenario of {} has to reach {}", protocol.name, milestone.name);
        }
    }
}
