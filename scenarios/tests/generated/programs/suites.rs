//! The verdicts on small suites, from many seeds: a planted bug is a violation, and nothing else.

use super::super::variable;
use crate::programs::project::Project;
use crate::programs::suites::{application, findings, hunt, library};
use crate::scale::scaled;

/// `make verdicts` has one seed for this many scenarios of programs.
const SCENARIOS_PER_SEED: u64 = 30;

#[test]
#[ignore = "nightly"]
fn only_the_planted_bugs_of_suites_are_violations_sampled() {
    let project = Project::new("suite", "verdicts");
    let count = variable("VERDICT_PROGRAMS").map_or(scaled(1, 2), |count| count.div_ceil(SCENARIOS_PER_SEED));
    let first = variable("VERDICT_SEED").unwrap_or(100);
    let scenarios = [
        (library("correct"), false),
        (library("swallows"), false),
        (library("hangs"), false),
        (library("has-broken-test"), false),
        (library("resends"), true),
        (application("correct", "correct"), false),
        (application("correct", "leaves-data"), false),
        (application("resends", "correct"), true),
        (application("never-reconnects", "correct"), true),
    ];
    for seed in (0..count).map(|index| first + 32 * index) {
        for (scenario, has_bug) in &scenarios {
            let runs = if *has_bug { "--runs=12 --fail-fast" } else { "--runs=40" };
            let found = findings(&hunt(&project, scenario, &format!("--from={seed} {runs}"), i32::from(*has_bug)));
            let has_violation = found.iter().any(|finding| finding.starts_with("command/suite"));
            assert_eq!(has_violation, *has_bug, "from seed {seed}: {found:?}\n{scenario}");
        }
    }
}
