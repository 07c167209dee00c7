//! The short report of a hunt of Rust protocols. Other tests read the text of `--details`.

use std::path::Path;

use crate::common::{file, one_screen};
use crate::quick::project;

fn replayed_case(report: &str) -> &Path {
    let line = report.lines().rfind(|line| line.starts_with("  next")).expect("a command");
    Path::new(line.rsplit(' ').next().expect("a path"))
}

#[test]
fn a_finding_appears_once_with_its_fault_also_after_resuming() {
    let directory = project("short-finding");
    for _ in 0..2 {
        let report = one_screen(&directory, "hunt bad.toml --strategy=file --runs=2 --from=0", 1);
        assert_eq!([report.matches("see the steps").count(), report.matches("check  ").count()], [1, 1], "{report}");
        assert!(report.contains("  fault") && directory.join(replayed_case(&report)).is_file(), "{report}");
        assert!(report.contains("\nFAIL  1 failure found in 2 runs, "), "{report}");
    }
}

#[test]
fn many_scenarios_share_a_row_and_their_gaps() {
    let directory = project("short-many");
    let scenario = "protocol = 'synod'\nnodes = 3\nduration = '100ms'\nclients.workload = 'consensus'";
    std::fs::create_dir(directory.join("many")).expect("a directory");
    for number in 0..30 {
        file(&directory, &format!("many/{number}.toml"), scenario);
    }
    let report = one_screen(&directory, "hunt many --strategy=file --runs=1 --from=0", 4);
    assert!(report.contains("synod (30 scenarios)") && report.contains("no run has ended"), "{report}");
    assert!(report.ends_with("\nUNTESTED  nothing tested in 1 run\n"), "{report}");
}
