//! Compiles a test program, and runs the command line beside it.

use std::path::PathBuf;

use serde_json::Value;

use super::compiler::{STRICT, compile};
use super::exit_codes::assert_exit;
use crate::common::{self, Output, file, folder};

/// A folder with a compiled program in it.
pub(crate) struct Project(pub(crate) PathBuf);

impl Project {
    pub(crate) fn new(program: &str, name: &str) -> Project {
        let project = Project(folder(&format!("programs-{program}-{name}")));
        project.build(program, &[]);
        project
    }

    pub(crate) fn build(&self, program: &str, flags: &[&str]) {
        compile(format!("scenarios/tests/programs/{program}.c"), &[STRICT, flags].concat(), &self.0.join(program));
    }

    pub(crate) fn command(&self, args: &[&str]) -> Output {
        let output = common::command(args).current_dir(&self.0).output().expect("the program runs");
        let text = |bytes| String::from_utf8(bytes).expect("text");
        Output { stdout: text(output.stdout), stderr: text(output.stderr), code: output.status.code() }
    }

    pub(crate) fn expect(&self, args: &[&str], code: i32) -> String {
        let Output { stdout, stderr, code: actual } = self.command(args);
        assert_exit(actual, code, &format!("{args:?}\n{stdout}{stderr}"));
        stdout + &stderr
    }

    pub(crate) fn run(&self, scenario: &str, code: i32) -> String {
        self.expect(&["run", &file(&self.0, "s.toml", scenario), "--details"], code)
    }

    /// Runs a command line, which is split at its spaces, and returns its JSON output.
    #[track_caller]
    pub(crate) fn json(&self, line: &str, code: i32) -> Value {
        let output = self.command(&[&line.split(' ').collect::<Vec<_>>()[..], &["--format=json"]].concat());
        assert_exit(output.code, code, &format!("{}{}", output.stdout, output.stderr));
        serde_json::from_str(&output.stdout).expect("JSON")
    }

    /// Runs one shard of a hunt, which must fail if and only if it finds something.
    pub(crate) fn hunt_shard(&self, line: &str) -> Value {
        let output = self.command(&[&line.split(' ').collect::<Vec<_>>()[..], &["--format=json"]].concat());
        let hunted: Value = serde_json::from_str(&output.stdout).expect("JSON");
        let has_failed = hunted["found"].as_array().expect("findings").iter().any(|found| found["expected"] != true);
        assert_eq!(output.code == Some(1), has_failed, "{}{}", output.stdout, output.stderr);
        hunted
    }

    /// Returns the trace of seed 0.
    pub(crate) fn trace(&self, scenario: &str) -> Vec<Value> {
        let lines = self.command(&["trace", &file(&self.0, "s.toml", scenario), "--seed=0", "--as=json"]);
        assert!(lines.stdout.lines().count() > 3, "{}", lines.stderr);
        lines.stdout.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
    }
}

/// Checks that a report has these texts, wherever its lines are wrapped.
#[track_caller]
pub(crate) fn assert_has(report: &str, parts: &[&str]) {
    let words = report.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(words.contains(part), "`{part}` is missing from:\n{report}");
    }
}

/// Returns the machines that have an effect, once for each time.
pub(crate) fn machines_with(trace: &[Value], effect: &str) -> String {
    let events =
        trace.iter().filter(|event| event["effects"].as_array().is_some_and(|all| all.contains(&effect.into())));
    events.filter_map(|event| event["node"].as_str().or(event["client"].as_str())).collect::<Vec<_>>().join(" ")
}

/// Returns the case that a finding or a violation is reproduced with.
pub(crate) fn case_of(result: &Value) -> &str {
    result["reproduce"].as_str().and_then(|command| command.rsplit(' ').next()).expect("a command")
}
