//! The verdicts on small suites, from many seeds: a planted bug is a violation, and nothing else.

use super::super::variable;
use crate::programs::exit_codes::NOTHING_FOUND;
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
        (library("correct"), NOTHING_FOUND),
        (library("swallows"), NOTHING_FOUND),
        (library("hangs"), NOTHING_FOUND),
        (library("has-broken-test"), 4),
        (library("resends"), 1),
        (application("correct", "correct"), NOTHING_FOUND),
        (application("correct", "leaves-data"), NOTHING_FOUND),
        (application("resends", "correct"), 1),
        (application("never-reconnects", "correct"), 1),
    ];
    for seed in (0..count).map(|index| first + 32 * index) {
        for (scenario, code) in &scenarios {
            let has_bug = *code == 1;
            let runs = if has_bug { "--runs=12 --fail-fast" } else { "--runs=40" };
            let found = findings(&hunt(&project, scenario, &format!("--from={seed} {runs}"), *code));
            let has_violation = found.iter().any(|finding| finding.starts_with("command/suite"));
            assert_eq!(has_violation, has_bug, "from seed {seed}: {found:?}\n{scenario}");
        }
    }
}
