//! Regression cases of programs whose timing changes.

mod matrix;

use std::fs;

use serde_json::Value;

use crate::common::{file, folder};
use crate::programs::compiler::{STRICT, compile};
use crate::programs::project::Project;

const CASE: &str = "case.toml";
const KEPT: &str = "scenarios/regressions/program-log-broken.toml";

const RECORD: Bug = Bug { program: "journal", name: "record", fault: "kill" };
const COMPACTION: Bug = Bug { program: "journal", name: "compaction", fault: "kill" };

struct Bug {
    program: &'static str,
    name: &'static str,
    /// The type of fault that exposes it.
    fault: &'static str,
}

impl Bug {
    fn project(&self, test: &str, faults: &str) -> Project {
        let Bug { program, name, fault } = self;
        let project = Project(folder(&format!("programs-rebuilds-{test}-{name}")));
        let client = format!(r#"groups.user = {{ role = "service", command = "./app {name} client" }}"#);
        let client = if *program == "counter" { client.as_str() } else { "" };
        let faults = if faults.is_empty() { format!("[swarm]\nfaults = [\"{fault}\"]") } else { faults.to_owned() };
        let scenario = format!(
            r#"protocol = "program"
duration = "4s"

[program]
file-system = "posix"
log.never = {{ broken = "BROKEN" }}
groups.app = {{ role = "service", command = "./app {name}" }}
{client}

{faults}
"#
        );
        file(&project.0, "s.toml", &scenario);
        self.build(&project, &[]);
        project
    }

    fn build(&self, project: &Project, flags: &[&str]) {
        let source = format!("scenarios/tests/programs/rebuilds/{}.c", self.program);
        compile(source, &[STRICT, flags].concat(), &project.0.join("app"));
    }

    /// Saves the case of kills at these times.
    fn killed_at(&self, test: &str, times: &[&str]) -> Project {
        let kill =
            |at| format!("[[fault]]\nkill = {{ node = \"app\", max-down = \"any\", at = \"{at}\", for = \"50ms\" }}\n");
        let project = self.project(test, &times.iter().map(kill).collect::<String>());
        project.expect(&["run", "s.toml", "--seed=0", "--out=out"], 1);
        take_case(&project);
        project
    }
}

fn take_case(project: &Project) {
    let mut saved = fs::read_dir(project.0.join("out")).expect("a folder").flatten().map(|entry| entry.path());
    let case = saved.find(|path| path.extension().is_some_and(|end| end == "toml")).expect("a case");
    fs::copy(case, project.0.join(CASE)).expect("a file");
}

/// Returns the result of the only regression case.
fn result(project: &Project) -> String {
    let output = project.command(&["regress", "run", "--format=json"]);
    let report: Value = serde_json::from_str(&output.stdout).expect(&output.stderr);
    report["cases"][0]["result"].as_str().expect("a result").to_owned()
}

pub(super) fn edit(project: &Project, name: &str, old: &str, new: &str) {
    let text = fs::read_to_string(project.0.join(name)).expect("text");
    assert!(text.contains(old), "{text}");
    fs::write(project.0.join(name), text.replace(old, new)).expect("a file");
}

#[track_caller]
fn assert_says(project: &Project, args: &[&str], code: i32, expected: &str) {
    let report = project.expect(args, code);
    assert!(report.contains(expected), "{report}");
}

#[test]
fn a_fixed_bug_that_returns_at_another_time_fails_again() {
    let project = RECORD.killed_at("returns", &["330ms"]);
    project.expect(&["regress", "add", CASE], 0);
    RECORD.build(&project, &["-DFIXED=1", "-DSTART=200"]);
    project.expect(&["regress", "refresh", "--accept=fixed"], 0);
    // The recorded kill misses the window, so the replay alone is that of the fixed program.
    RECORD.build(&project, &["-DSTART=200"]);
    let report = |jobs| project.expect(&["regress", "run", "--format=json", jobs], 1);
    let serial = report("--jobs=1");
    assert!(serial.contains("fails-again"), "{serial}");
    assert_eq!(report("--jobs=3"), serial);
}

#[test]
fn the_gap_between_a_restart_and_the_next_fault_is_varied() {
    let project = RECORD.killed_at("gap", &["70ms", "450ms"]);
    RECORD.build(&project, &["-DSTART=450"]);
    edit(&project, CASE, "search-seeds = 20", "search-seeds = 1\nfailure-rates = [\"shifted 6 of 60\"]");
    assert_says(&project, &["replay", CASE], 1, "shifted variation");
}

#[test]
fn a_fault_follows_the_log_line_before_it() {
    let project = COMPACTION.killed_at("aim", &["815ms"]);
    let case = fs::read_to_string(project.0.join(CASE)).expect("text");
    assert!(case.contains("\"fault 1 log: compacting the file app +"), "{case}");
    COMPACTION.build(&project, &["-DSTART=700"]);
    let report = project.expect(&["replay", CASE], 1);
    assert!(report.contains("aimed variation") && !report.contains("delayed variation"), "{report}");
    // The variation that fails becomes the regression case.
    project.expect(&["regress", "add", CASE, "--runs=0"], 0);
    assert_says(&project, &["replay", KEPT], 1, "exactly as recorded");
}

#[test]
#[ignore = "nightly"]
fn a_fix_is_inconclusive_until_it_is_measured_or_vouched_for() {
    let project = RECORD.killed_at("unmeasured", &["330ms"]);
    edit(&project, CASE, "search-seeds = 20", "search-seeds = 2");
    assert_says(&project, &["replay", CASE], 1, "measure the case while the bug is present");
    assert_says(&project, &["regress", "add", CASE, "--runs=1"], 0, "too few fail to confirm a fix");
    RECORD.build(&project, &["-DFIXED=1"]);
    assert_says(&project, &["replay", CASE], 3, "was not measured");
    assert_says(&project, &["regress", "refresh", "--accept=fixed"], 3, "rarely failed with the bug");
    project.expect(&["regress", "refresh", "--accept=diverged"], 0);
    RECORD.build(&project, &[]);
    project.expect(&["regress", "refresh", CASE], 0);
    RECORD.build(&project, &["-DFIXED=1", "-DSTART=5"]);
    assert_says(&project, &["replay", CASE], 0, "fixed: passes now");
    assert_says(&project, &["replay", KEPT], 0, "accepted without a measured failure rate");
}

#[test]
fn the_measured_rate_sets_the_number_of_passes_and_a_missed_aim_is_none() {
    let project = COMPACTION.killed_at("rates", &["815ms"]);
    edit(&project, CASE, "search-seeds = 20", "search-seeds = 1\nfailure-rates = [\"aimed 2 of 2\"]");
    COMPACTION.build(&project, &["-DFIXED=1"]);
    // Two of 15 runs can be chosen in 105 ways, and two of 14 in only 91.
    assert_says(&project, &["replay", CASE], 0, "13 effective and passing (13 confirm a fix)");
    edit(&project, CASE, "log: compacting", "log: rewriting");
    assert_says(&project, &["replay", CASE], 3, "aimed variation: 20 runs, 0 effective");
    edit(&project, CASE, "2 of 2", "3 of 2");
    assert_says(&project, &["replay", CASE], 2, "failure rate");
}

#[test]
fn only_a_regression_case_follows_its_scenario() {
    const WARNING: &str = "s.toml has changed since";
    let project = RECORD.killed_at("origin", &["330ms"]);
    project.expect(&["regress", "add", CASE, "--runs=0"], 0);
    edit(&project, "s.toml", "[program]", "# A comment.\n\n[program]");
    assert!(!project.expect(&["replay", CASE], 1).contains(WARNING));
    edit(&project, "s.toml", "[program]", "[program]\nenv.SAFE = \"yes\"");
    assert_says(&project, &["replay", CASE], 1, WARNING);
    assert_says(&project, &["regress", "refresh", "--runs=0"], 0, "updated");
    assert_says(&project, &["regress", "refresh", "--runs=0"], 0, "up to date");
}

#[test]
#[ignore = "nightly"]
fn a_later_start_that_misses_a_short_outage_is_no_fix() {
    let bug = Bug { program: "counter", name: "lookup", fault: "kill" };
    let faults = "[[fault]]\nkill = { node = 'app', max-down = 'any', at = '20ms', for = '60ms' }\n\
                  [[fault]]\nkill = { node = 'user', max-down = 'any', at = '40ms', for = '20ms' }";
    let project = bug.project("short-outage", faults);
    project.expect(&["run", "s.toml", "--seed=0", "--out=out"], 1);
    take_case(&project);
    project.expect(&["regress", "add", CASE], 0);
    bug.build(&project, &["-DSTART=450"]);
    assert_eq!(result(&project), "still-fails");
    bug.build(&project, &["-DFIXED=1"]);
    assert_eq!(result(&project), "fixed");
}
