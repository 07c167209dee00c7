//! The summary of a run, and the bounds that a scenario sets on it.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::common::{file, folder, json_in};
use crate::quick::expect;

fn failover(name: &str, expectation: &str) -> PathBuf {
    let directory = folder(name);
    let text = "protocol = 'raft'\nnodes = 3\nduration = '3s'\nseeds = '0..2'\n[clients]\ncount = 1\n\
        [[fault]]\ncrash = { node = 'leader', at = '1s', for = '1s' }\n[expect]\n";
    file(&directory, "s.toml", &format!("{text}{expectation}"));
    directory
}

fn summary(directory: &Path, seed: u64) -> Value {
    json_in(directory, &format!("replay s.toml --seed={seed}"))["summary"].take()
}

#[test]
fn a_pass_shows_its_leaders_and_a_sweep_its_worst_outage() {
    let directory = failover("summary", "");
    let runs = [0, 1].map(|seed| summary(&directory, seed));
    let kinds = Vec::from_iter(runs[0]["timeline"].as_array().unwrap().iter().map(|entry| &entry["kind"]));
    assert_eq!(kinds, ["leader", "fault", "leader", "heal"]);
    let worst = (0..2).max_by_key(|seed| runs[*seed]["longest-outage"]["duration"].as_u64().unwrap()).unwrap();
    expect(
        &directory,
        &[("run s.toml --details", 0, &format!("in seed {worst}")), ("replay s.toml --seed=0", 0, "becomes leader")],
    );
}

#[test]
fn a_bound_fails_exactly_if_the_summary_exceeds_it() {
    let summary = summary(&failover("bounds", ""), 0);
    for (key, figure, missed) in [
        ("max-outage", &summary["longest-outage"]["duration"], "MISSED  total outage"),
        ("max-latency.max", &summary["waits"]["max"], "MISSED  the max wait"),
        ("max-latency.p90", &summary["waits"]["p90"], "MISSED  the p90 wait"),
    ] {
        for (code, text) in [(0, "the bounds were met"), (1, missed)] {
            let directory = failover("bounds", &format!("{key} = '{}ns'", figure.as_i64().unwrap() - i64::from(code)));
            expect(&directory, &[("run s.toml --seed=0", code, text)]);
        }
    }
}

#[test]
fn a_violated_bound_shrinks_within_its_cluster_and_replays() {
    let directory = failover("bound-case", "max-outage = '450ms'");
    expect(
        &directory,
        &[("shrink s.toml --seed=0 --to=case.toml --for=1h", 0, ""), ("replay case.toml", 1, "liveness/outage")],
    );
    assert!(std::fs::read_to_string(directory.join("case.toml")).unwrap().contains("nodes = 3"));
}

#[test]
fn an_outage_includes_the_pauses_between_failures_but_no_idle_time() {
    let (directory, start) = (folder("pauses"), "protocol = 'raft'\nnodes = 3\nduration = '6s'\n[clients]\ncount = 1");
    for (rest, is_outage) in [
        ("pause = '1s'\ngive-up = '600ms'\n[[fault]]\ncut = { from = 'all', to = 'all', at = '1s' }", true),
        (
            "on-rejection = 'give-up'\nscript = ['c1 10ms put k1 7', 'c1→n1 4s get k1', 'c1→n2 4100ms get k1', 'c1→n3 4200ms get k1']",
            false,
        ),
    ] {
        file(&directory, "s.toml", &format!("{start}\n{rest}\n[expect]\nmax-outage = '1500ms'"));
        let verdict = json_in(&directory, "replay s.toml --seed=0")["verdict"].to_string();
        assert_eq!(verdict.contains("outage"), is_outage, "{verdict}");
    }
}
