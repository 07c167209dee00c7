//! Compiles a test program, and runs the command line beside it.

use std::path::PathBuf;

use serde_json::Value;

use super::compiler::{STRICT, compile};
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
        assert_eq!(actual, Some(code), "{args:?}\n{stdout}{stderr}");
        stdout + &stderr
    }

    pub(crate) fn run(&self, scenario: &str, code: i32) -> String {
        self.expect(&["run", &file(&self.0, "s.toml", scenario), "--details"], code)
    }

    /// Returns the trace of seed 0.
    pub(crate) fn trace(&self, scenario: &str) -> Vec<Value> {
        let lines = self.command(&["trace", &file(&self.0, "s.toml", scenario), "--seed=0", "--as=json"]);
        assert!(lines.stdout.lines().count() > 3, "{}", lines.stderr);
        lines.stdout.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
    }
}

/// Returns the machines that have an effect, once for each time.
pub(crate) fn machines_with(trace: &[Value], effect: &str) -> String {
    let events =
        trace.iter().filter(|event| event["effects"].as_array().is_some_and(|all| all.contains(&effect.into())));
    events.filter_map(|event| event["node"].as_str().or(event["client"].as_str())).collect::<Vec<_>>().join(" ")
}
