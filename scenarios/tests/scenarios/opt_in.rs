//! Tests `[check] leases`, `[check] leader-changes` and `[clients] on-rejection`.

use crate::common::{Output, file, folder, shaketable};

/// Isolates a leader whose clock is slow.
const SLOW_LEADER: &str = r#"
nodes = 3
duration = "3s"
seeds = "0..10"
[clients]
timeout = "40ms"
[[fault]]
clock-drift = { node = "leader", by = "49%", direction = "slow", at = "1s" }
[[fault]]
clock-drift = { node = "not(leader)", by = "49%", direction = "fast", at = "1s" }
[[fault]]
isolate = { node = "leader", at = "1500ms" }
"#;

fn run(name: &str, scenario: &str, options: &[&str]) -> Output {
    let folder = folder(name);
    let (path, out) = (file(&folder, "scenario.toml", scenario), folder.join("out"));
    shaketable(&[&["run", &path, "--out", out.to_str().expect("text")], options].concat())
}

fn slow_leader(protocol: &str, read: &str, bound: &str, leases: bool) -> String {
    let table = protocol.split('/').next().unwrap_or_default();
    let config = format!("[{table}]\nread = \"{read}\"\nclock-bound = \"{bound}\"\n");
    format!("protocol = \"{protocol}\"{SLOW_LEADER}{config}[check]\nlinearizable = false\nleases = {leases}\n")
}

#[test]
fn overlapping_leases_are_found_without_the_history_check() {
    for protocol in ["raft", "paxos"] {
        let bug = format!("{protocol}/lease-ignores-clock-bound");
        let found = run("leases-overlap", &slow_leader(&bug, "lease", "50%", true), &[]);
        assert!(found.code == Some(1) && found.stdout.contains("lease/overlap"), "{}{}", found.stdout, found.stderr);
        for passing in [slow_leader(&bug, "lease", "50%", false), slow_leader(protocol, "lease", "50%", true)] {
            let output = run("leases-pass", &passing, &[]);
            assert_eq!(output.code, Some(0), "{passing}{}{}", output.stdout, output.stderr);
        }
    }
}

#[test]
fn clocks_beyond_the_bound_cause_no_overlap() {
    let output = run("leases-beyond", &slow_leader("raft", "lease", "1%", true), &[]);
    assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
}

#[test]
fn the_lease_check_does_not_alter_a_run() {
    let digest = |leases| {
        let path = file(&folder("leases-digest"), "scenario.toml", &slow_leader("raft", "lease", "50%", leases));
        let output = shaketable(&["replay", &path, "--seed", "0", "--full"]);
        output.stdout.lines().find(|line| line.trim_start().starts_with("digest")).expect("a digest").to_owned()
    };
    assert_eq!(digest(true), digest(false));
}

#[test]
fn the_lease_check_is_not_passed_by_a_protocol_without_leases() {
    let is_skipped = |read| {
        let output = run("leases-skipped", &slow_leader("raft", read, "50%", true), &["--format", "json"]);
        output.stdout.contains("the protocol serves no reads under a lease")
    };
    assert!(is_skipped("read-index") && !is_skipped("lease"));
}

#[test]
fn a_client_that_gives_up_on_rejection_does_not_retry() {
    // No leader is elected, so the only request is rejected without a redirect. Without the check
    // of the recovery and of the history, no other request follows.
    let counts = |on_rejection| {
        let scenario = format!(
            "protocol = \"raft\"\nnodes = 3\nduration = \"100ms\"\nseeds = \"0..1\"\n\
             check.disable = [\"liveness/service\"]\ncheck.linearizable = false\n[clients]\ncount = 1\n\
             on-rejection = \"{on_rejection}\"\nscript = [\"c1 1ms put k1 1\"]\n"
        );
        let output = run("on-rejection", &scenario, &["--format", "json"]);
        let report: serde_json::Value = serde_json::from_str(&output.stdout).expect("JSON");
        ["retries", "failed-ops"].map(|name| report["scenarios"][0]["coverage"][name].as_u64().expect("a count"))
    };
    assert_eq!(counts("give-up"), [0, 1]);
    assert!(matches!(counts("retry"), [(1..), 0]));
}

fn stable_raft(rest: &str) -> String {
    format!(
        "protocol = \"raft\"\nnodes = 3\nduration = \"8s\"\nseeds = \"0..2\"\n\
         [clients]\npause = \"100ms\"\n[check]\nleader-changes = 0\n{rest}"
    )
}

#[test]
fn only_elections_in_a_recovered_cluster_count_as_leader_changes() {
    let heal = "[[fault]]\ncrash = { node = \"leader\", every = \"500ms\", for = \"400ms\" }\n[heal]\nat = \"4s\"\n";
    let result = |rest: &str| {
        let output = run("leader-changes", &stable_raft(rest), &["--format", "json"]);
        let report: serde_json::Value = serde_json::from_str(&output.stdout).expect("JSON");
        let checks = report["scenarios"][0]["checks"].as_array().expect("a list").clone();
        let check = checks.iter().find(|check| check["name"] == "liveness/leader-stability").expect("the check");
        (output.code, check["result"].as_str().expect("a result").to_owned())
    };
    assert_eq!(result(&format!("{heal}within = \"4s\"\n")), (Some(0), "held".to_owned()));
    assert_eq!(result(""), (Some(0), "held".to_owned()));
}

/// One node wins phase 1 alone, but phase 2 needs the node whose disk is lost.
#[test]
fn a_cluster_without_a_quorum_need_not_keep_its_leader() {
    let scenario = "protocol = \"paxos\"\nnodes = 3\nduration = \"10s\"\nseeds = \"0..1\"\n[paxos]\nphase1-quorum = 1\n\
                    [[fault]]\nwipe = { node = \"n1\", at = \"1s\", for = \"1ms\" }\n\
                    [heal]\nat = \"2s\"\nwithin = \"8s\"\n[check]\nleader-changes = 0\n";
    let output = run("leader-without-quorum", scenario, &[]);
    assert!(output.code == Some(4) && !output.stdout.contains("leader-stability)"), "{}", output.stdout);
}
