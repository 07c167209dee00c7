//! `Program::test` within a `#[test]`, whose harness has the command line.

use std::env;
use std::process::Command;

use crate::common::{assert_contains, file, folder};

const WITHIN: &str = "SHAKETABLE_TEST_WITHIN_A_TEST";

const CORRECT: &str = "protocol = 'raft'\nnodes = 3\nduration = '1s'\nseeds = '0..1'\nclients.count = 1\n";

/// It runs itself again, with the filter that nextest would pass.
#[test]
fn a_filter_of_the_harness_selects_all_scenarios() {
    if env::var_os(WITHIN).is_some() {
        // A failure must not depend on the exit code.
        let _ = shaketable::shipped().test();
        return;
    }
    let directory = folder("within-a-test");
    let run = |threads: &str| {
        let mut command = Command::new(env::current_exe().expect("this program"));
        command.args(["within_a_test::a_filter_of_the_harness_selects_all_scenarios", "--exact", threads]);
        let output = command.current_dir(&directory).env(WITHIN, "1").output().expect("it runs");
        (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).expect("text"))
    };
    let scenarios = directory.join("scenarios");
    std::fs::create_dir(&scenarios).expect("a folder");
    let (has_passed, text) = run("--test-threads=2");
    assert!(!has_passed && text.contains("scenarios"), "{text}");

    file(&scenarios, "correct.toml", CORRECT);
    let (has_passed, text) = run("--test-threads=2");
    assert!(has_passed && text.contains("1 passed"), "{text}");

    file(&scenarios, "too-slow.toml", &format!("{CORRECT}expect.max-latency.p50 = '1us'\n"));
    for threads in ["--test-threads=1", "--test-threads=2"] {
        let (has_passed, text) = run(threads);
        assert!(!has_passed, "{text}");
        assert_contains(&text, &["too-slow.toml", "missed a bound"]);
    }
}
