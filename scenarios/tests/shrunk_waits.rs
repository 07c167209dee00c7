//! Shrinking keeps a failure in which clients waited too long, instead of finding another.

use std::path::PathBuf;

use crate::common::{command, file, folder, json_in};

/// Shrinks seed 0 to `case.toml`. Returns its directory and its text.
fn shrink(name: &str, scenario: &str, signature: &str) -> (PathBuf, String) {
    let directory = folder(name);
    file(&directory, "s.toml", &format!("clients = {{ count = 1, pause = '100ms' }}\n{scenario}"));
    assert_eq!(json_in(&directory, "shrink s.toml --seed=0 --to=case.toml --for=1h")["signature"], signature);
    assert_eq!(json_in(&directory, "replay case.toml")["seed"], 0);
    let case = std::fs::read_to_string(directory.join("case.toml")).expect("a case");
    (directory, case)
}

#[test]
fn a_slow_failover_is_fixed_only_by_a_fast_one() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '4s'\nexpect.max-outage = '1s'\n\
        raft = { election-timeout = ['600ms', '1200ms'], heartbeat = '100ms' }\n\
        [[fault]]\ncrash = { node = 'leader', at = '2s', for = '1900ms' }";
    let (directory, case) = shrink("shrunk-failover", scenario, "liveness/outage");
    assert!(case.contains("crash = "), "{case}");
    let output = command(&["regress", "add", "case.toml", "--dir=r"]).current_dir(&directory).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let path = std::fs::read_dir(directory.join("r")).unwrap().next().unwrap().unwrap().path();
    let added = std::fs::read_to_string(&path).unwrap();
    let timeout = added.lines().find(|line| line.starts_with("election-timeout")).unwrap();
    // The first range is short enough for the first election, but not for a failover.
    for (range, result) in [("['400ms', '800ms']", "still-fails"), ("['200ms', '300ms']", "fixed")] {
        std::fs::write(&path, added.replace(timeout, &format!("election-timeout = {range}"))).unwrap();
        let report = json_in(&directory, "regress run r");
        assert_eq!(report["cases"][0]["result"], result, "{report:#}");
    }
}

#[test]
fn a_slow_recovery_loses_only_its_irrelevant_faults() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '6s'\nheal = { at = '4200ms', within = '1s' }\n\
        raft.election-timeout = ['2s', '3s']\n\
        [[fault]]\nclock-jump = { node = 'n1', by = '+1ms', at = '1s' }\n\
        [[fault]]\ncrash = { node = 'leader', at = '4s', for = '100ms' }";
    let (_, case) = shrink("shrunk-recovery", scenario, "liveness/service");
    assert!(case.contains(r#"at = "4s", for = "100ms""#) && case.contains(r#"duration = "6s""#), "{case}");
    assert!(!case.contains("clock-jump"), "{case}");
}

/// Without the change of members, the crash would cause another outage, which never ends.
#[test]
fn an_outage_that_ended_does_not_become_permanent() {
    let scenario = "protocol = 'ring'\nnodes = 6\nduration = '6s'\nring.members = 3\nexpect.max-outage = '1500ms'\n\
        [[fault]]\nreconfigure = { node = 'n1', members = ['n4', 'n5', 'n6'], at = '200ms' }\n\
        [[fault]]\ncut = { from = ['n4', 'n5', 'n6'], to = 'all', at = '1s', for = '2s' }\n\
        [[fault]]\ncrash = { node = ['n1', 'n2'], at = '4s', max-down = 'any' }";
    let (_, case) = shrink("shrunk-remedy", scenario, "liveness/outage");
    assert!(case.contains("cut = ") && !case.contains("crash = "), "{case}");
}

/// The slow links make the first election exceed the bound too.
#[test]
fn a_failover_does_not_become_an_earlier_outage() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '5s'\nexpect.max-outage = '300ms'\n\
        [[fault]]\nslow-link = { by = '40ms', at = '0s', for = '4s' }\n\
        [[fault]]\ncrash = { node = 'all', at = '2s', for = '1s', max-down = 'any' }";
    let (_, case) = shrink("shrunk-later", scenario, "liveness/outage");
    assert!(case.contains("crash = "), "{case}");
    let (_, case) = shrink("shrunk-latency", &scenario.replace("max-outage", "max-latency.max"), "liveness/latency");
    assert!(case.contains("crash = "), "{case}");
}
