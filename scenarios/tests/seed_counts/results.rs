//! Each property has a result of its own, and each can be set aside.

use std::fs;
use std::path::Path;

use super::{NO_SYNCS, ROOT, assert_has, check, folder, json_in, project, row, text};

const LOST: &str = "invariant/leader-completeness";

#[test]
fn a_missed_bound_does_not_hide_lost_data() {
    let directory = project("hidden-loss", NO_SYNCS);
    let seed = row(&directory, "run s.toml")["assumption-exceeded"]["first"].clone();
    // The count is low only because the loss has ended the run.
    let few = row(&directory, &format!("run s.toml --seed={seed} --set=expect.bounds=completed-ops>=100000"));
    assert_eq!(few["outcome"], "assumption-exceeded");
    assert_eq!(check(&few, "liveness/bound")["result"], "not-checked");

    let arguments = format!("s.toml --seed={seed} --set=expect.max-outage=20ms");
    for result in [row(&directory, &format!("run {arguments}")), json_in(&directory, &format!("replay {arguments}"))] {
        assert_eq!(check(&result, "liveness/outage")["result"], "violated");
        assert_eq!(check(&result, LOST)["broken-seeds"], 1);
        assert_eq!(check(&result, "invariant/log-matching")["result"], "not-checked");
    }
    for command in ["run --junit=junit.xml", "replay"] {
        assert_has(&text(&directory, &format!("{command} {arguments}"), 1), &[&format!("{LOST} is broken too")]);
    }
    assert_has(&fs::read_to_string(directory.join("junit.xml")).expect("a report"), &["<skipped message=\"broken in"]);
}

#[test]
fn each_missed_bound_is_violated() {
    let directory = project("two-bounds", "protocol = 'raft'\nnodes = 3\nduration = '1s'\nseeds = '0..1'");
    let line = "run s.toml --set=expect.max-outage=1ms --set=expect.max-latency.p50=1ms --junit=junit.xml";
    let result = row(&directory, line);
    let found = ["liveness/outage", "liveness/latency", "linearizability"].map(|name| &check(&result, name)["result"]);
    assert_eq!(found, ["violated", "violated", "held"]);
    assert_has(&fs::read_to_string(directory.join("junit.xml")).expect("a report"), &["violated together with"]);
}

#[test]
fn a_single_seed_without_the_figure_meets_no_bound() {
    let directory = project("no-figure", "protocol = 'ring'\nduration = '1s'\nexpect.bounds = 'catch-up <= 1s'");
    for line in ["run s.toml --seeds=0..1 --junit=junit.xml", "run s.toml --seeds=0..2", "replay s.toml --seed=0"] {
        assert_has(&text(&directory, line, 4), &["no seed has `catch-up`"]);
    }
    assert_has(&fs::read_to_string(directory.join("junit.xml")).expect("a report"), &["bounds are measured"]);
}

#[test]
fn a_forbidden_result_is_found_in_any_case() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '2s'\nseeds = '0..1'\n\
                    clients = { workload = 'register', reads = 0 }\n\
                    expect.sequence = [{ not = { returns = 'c1#1 OK' } }]";
    assert_has(&text(&project("forbidden-case", scenario), "run s.toml", 1), &["c1#1 returned `ok`"]);
}

#[test]
fn a_fault_that_most_seeds_lack_is_nothing_tested() {
    // The second crash exceeds `max-down`, unless the first has been short.
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '1s'\nseeds = '0..40'\nclients.pause = '50ms'\n\
                    fault = [{ crash = { node = 'n1', at = '300ms', for = ['10ms', '600ms'] } },\n\
                             { crash = { node = 'n2', at = '400ms', for = '10ms', max-down = 'minority' } }]";
    let directory = project("rare-fault", scenario);
    assert_has(&text(&directory, "run s.toml", 4), &["fault 2 (crash) was skipped in"]);
    assert!(row(&directory, "run s.toml")["outcomes"]["passed"].as_u64() > Some(0));
    text(&directory, "run s.toml --set=fault.2.crash.at=850ms", 0);
    text(&directory, "run s.toml --set=expect.every-fault-strikes=false", 0);
}

/// Disables each violation of a planted bug in turn, until its run passes. Returns their
/// signatures.
fn set_aside(scenario: &str, invariants: &str) -> Vec<String> {
    let (mut disabled, out) = (Vec::<String>::new(), folder("set-aside"));
    let settings = format!("--seed=0 --set=expect.verdict=pass --set=check.invariants={invariants}");
    let run = format!("run scenarios/negative/{scenario}.toml {settings} --out={}", out.display());
    let mut result = row(Path::new(ROOT), &run);
    while let Some(signature) = result["violations"][0]["signature"].as_str().map(str::to_owned) {
        assert!(!disabled.contains(&signature), "{signature} is still reported for {scenario}");
        disabled.push(signature);
        result = row(Path::new(ROOT), &format!("{run} --set=check.disable=[{}]", disabled.join(",")));
        for name in &disabled {
            assert_eq!(check(&result, name)["why"], "disabled in [check]", "{name} in {scenario}");
        }
    }
    let report = text(Path::new(ROOT), &format!("{run} --set=check.disable=[{}]", disabled.join(",")), 0);
    assert_has(&report, &["not tested", "disabled in [check]"]);
    disabled
}

#[test]
#[ignore = "nightly"]
fn a_run_continues_past_each_disabled_property() {
    let safety = set_aside("paxos-acks-before-sync", "stability");
    assert!(safety.len() > 1 && safety.iter().any(|name| name.starts_with("linearizability/")), "{safety:?}");
    assert_eq!(set_aside("paxos-snapshot-loop", "all"), ["liveness/catch-up"]);
}

#[test]
fn a_disabled_bound_or_sequence_is_not_tested() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '1s'\nseeds = '0..2'\n\
                    expect = { max-outage = '1ms', sequence = [{ returns = 'c1#9999' }] }";
    let directory = project("disabled-expectations", scenario);
    assert_has(&text(&directory, "run s.toml --set=check.disable=sequence", 1), &["`max-outage` in [expect] allows"]);
    assert_has(&text(&directory, "run s.toml --set=check.disable=liveness", 1), &["sequence/missed"]);
    let report = text(&directory, "run s.toml --set=check.disable=[sequence,liveness/outage]", 0);
    assert_has(&report, &["not tested liveness/outage, sequence: disabled in [check]"]);
}

#[test]
fn a_name_that_cannot_be_disabled_is_refused() {
    let directory = project("misspelt", "protocol = 'raft'");
    for (name, error) in [
        ("liveness/catchup", "did you mean `liveness/catch-up`?"),
        ("election-safety", "did you mean `invariant/election-safety`?"),
        ("assertion/a", "no property is called `assertion/a`"),
        ("panic", "no run can continue past it"),
    ] {
        assert_has(&text(&directory, &format!("run s.toml --set=check.disable={name}"), 2), &[error]);
    }
    let expected = "run s.toml --set=check.disable=liveness --set=expect.verdict={violation=liveness/service}";
    assert_has(&text(&directory, expected, 2), &["that check is disabled"]);
}
