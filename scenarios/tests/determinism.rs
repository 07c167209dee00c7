//! Tests that a seed always gives the same run: in every process, with any number of threads, and
//! in debug and release builds.
//!
//! - `digests.txt` holds the digests of some runs. Changes to the behaviour of the simulator or of
//!   Raft change them.
//! - To update the file, run `UPDATE=1 make acceptance ONLY=determinism::`,
//!   and give the   reason in the commit.
//! - The same file must hold for the debug build. CI checks that with `SHAKETABLE_TESTED`, the path
//!   of the program to test.
#![allow(clippy::disallowed_methods)] // It runs the program and reads a file.

use crate::common::{ROOT, shaketable};
use crate::scale::scaled;

const RUNS: [(&str, u64); 22] = [
    ("raft/calm", 1),
    ("raft/crashes", 1),
    ("raft/crashes", 7),
    ("raft/flaky-network", 1),
    ("raft/disk-trouble", 7),
    ("raft/held-messages", 1),
    ("raft/pauses", 1),
    ("raft/clock-trouble", 7),
    ("raft/triggers", 1),
    ("raft/swarm", 3),
    ("paxos/swarm", 3),
    ("synod/swarm", 3),
    ("ring/swarm", 3),
    ("dynamo/swarm", 3),
    ("registry/swarm", 3),
    ("queue/swarm", 3),
    ("zab/swarm", 3),
    ("partitioned-log/swarm", 3),
    ("stream-checkpoints/swarm", 3),
    ("stream-acks/swarm", 3),
    ("mapreduce/swarm", 3),
    ("negative/raft-local-reads", 0),
];

/// Returns the digest of a run, in a process of its own.
fn digest(scenario: &str, seed: u64) -> String {
    let path = format!("scenarios/{scenario}.toml");
    let output = shaketable(&["replay", &path, "--seed", &seed.to_string(), "--format=json"]);
    let result: serde_json::Value = output.stdout.parse().unwrap_or_else(|_| panic!("{}", output.stderr));
    result["digest"].as_str().expect("a digest").to_owned()
}

#[test]
fn digests_are_as_recorded_in_every_process_and_build_sampled() {
    let file = format!("{ROOT}/scenarios/tests/digests.txt");
    let line = |&(scenario, seed): &(&str, u64)| format!("{scenario} {seed} {}\n", digest(scenario, seed));
    let once: String = RUNS.iter().map(line).collect();
    for run in RUNS.iter().step_by(scaled(11, 1)) {
        assert!(once.contains(&line(run)), "two processes disagree on {run:?}");
    }
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(&file, &once).expect("the file can be written");
    }
    let recorded = std::fs::read_to_string(&file).expect("the file is there");
    assert_eq!(once, recorded, "see the head of this test");
}

#[test]
fn results_do_not_depend_on_the_number_of_threads_sampled() {
    for format in ["human", "json"] {
        let run = |jobs: &str| {
            let files = [
                "scenarios/raft/crashes.toml",
                "scenarios/raft/calm.toml",
                "scenarios/negative/raft-forgets-vote.toml",
            ];
            let mut args = vec!["run", "--format", format, "--jobs", jobs];
            args.extend(files);
            args.extend(["--seeds", if format == "json" { "3..9" } else { scaled("0..10", "0..50") }]);
            let output = shaketable(&args);
            assert!(output.stdout.len() > 500, "{}{}", output.stdout, output.stderr);
            output.stdout
        };
        let one = run("1");
        assert_eq!(one, run("2"), "{format}");
        assert_eq!(one, run("7"), "{format}");
    }
}
