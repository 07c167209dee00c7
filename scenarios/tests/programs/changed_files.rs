//! Tests the report of nondeterminism that the host causes.

use std::io::Read;
use std::process::{Command, Stdio};

use crate::common::{Output, file};
use crate::programs::STORE;
use crate::programs::project::Project;

#[test]
fn a_file_that_changes_between_two_runs_is_named() {
    let project = Project::new("store", "changed-file");
    let command = "\"sh -c 'cat version.txt; exec ./store serve {name} {data}'\"";
    let scenario = STORE.replace("\"./store serve {name} {data}\"", command).replace("0..3", "0..1");
    let scenario = scenario.replace("[program.log]", "[program.log]\nnever.panic = '^panic'");
    file(&project.0, "failing.toml", &scenario.replace("^panic", "is ready"));
    file(&project.0, "aborted.toml", &scenario.replace("[program]", "[program]\nsetup = 'cat version.txt missing'"));
    let scenario = file(&project.0, "s.toml", &scenario);
    project.build("rewriter", &[]);
    let mut rewriter = Command::new(project.0.join("rewriter"));
    let mut rewriter = rewriter.current_dir(&project.0).stdout(Stdio::piped()).spawn().expect("it starts");
    rewriter.stdout.as_mut().expect("a pipe").read_exact(&mut [0]).expect("it is ready");
    let [text, json] =
        ["--format=human", "--format=json"].map(|format| project.command(&["run", &scenario, "--twice", format]));
    let failing = project.command(&["run", "failing.toml"]);
    let aborted = project.command(&["replay", "aborted.toml", "--seed=0"]);
    rewriter.kill().expect("it is a child");
    rewriter.wait().expect("it ends");
    assert_eq!(aborted.code, Some(3), "{}", aborted.stdout);
    for Output { stdout, .. } in [&text, &failing] {
        assert!(stdout.lines().any(|line| line.contains("not tested") && line.contains("log/panic")), "{stdout}");
    }
    for output in [text, json, failing] {
        assert_eq!(output.code, Some(5), "{}{}", output.stdout, output.stderr);
        assert!(output.stdout.contains("/scenario/version.txt changed"), "{}", output.stdout);
        assert!(!output.stdout.contains("BTreeMap") && !output.stdout.contains("store changed"), "{}", output.stdout);
    }
}
