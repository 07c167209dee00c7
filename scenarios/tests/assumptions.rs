//! Tests that faults beyond a protocol's fault model do not count against it, and excuse nothing
//! else.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It runs the program and reads its files.

use serde_json::Value as Json;

use crate::common::{self, ROOT, file, folder, shaketable};
use crate::scale::scaled;

/// Runs a scenario with this text. Returns its result.
fn result(name: &str, text: &str) -> Json {
    let folder = folder(name);
    let (scenario, out) = (file(&folder, "lease.toml", text), folder.join("out"));
    let output = shaketable(&["run", &scenario, "--format", "json", "--out", out.to_str().expect("text")]);
    let result: Json = serde_json::from_str(&output.stdout).expect("JSON");
    result["scenarios"][0].clone()
}

/// Runs the scenario for leases that ignore the clock bound, with some lines replaced, over thirty
/// seeds.
fn lease(name: &str, changes: &[(&str, &str)]) -> Json {
    let path = std::path::Path::new(ROOT).join("scenarios/negative/raft-lease-ignores-clock-bound.toml");
    let text = std::fs::read_to_string(path).expect("the scenario");
    let mut text = text.replace("0..100", "0..30").replace("within-seeds = 100", "within-seeds = 30");
    for (line, other) in changes {
        assert!(text.contains(line), "{line}");
        text = text.replace(line, other);
    }
    result(name, &text)
}

const RIGHT: (&str, &str) = ("raft/lease-ignores-clock-bound", "raft");
const PASSES: (&str, &str) = ("{ violation = \"linearizability\", within-seeds = 30 }", "\"pass\"");

#[test]
fn clocks_beyond_the_bound_of_a_lease_prove_nothing_against_it() {
    let within = lease("within", &[RIGHT, PASSES]);
    assert_eq!((&within["outcome"], &within["assumption-exceeded"]), (&"passed".into(), &Json::Null), "{within}");
    let beyond = lease("beyond", &[RIGHT, PASSES, ("\"50%\"", "\"1%\"")]);
    assert_eq!(beyond["outcome"], "assumption-exceeded", "{beyond}");
    let (seeds, why) = (&beyond["assumption-exceeded"]["seeds"], beyond["assumption-exceeded"]["why"].as_str());
    assert!(seeds.as_u64().is_some_and(|seeds| seeds > 0), "{beyond}");
    let why = why.expect("a reason");
    assert!(why.contains("the clock of n") && why.contains("clock drift of at most 1%"), "{why}");
}

#[test]
#[ignore = "nightly"]
fn a_clock_that_was_set_long_ago_excuses_no_lease() {
    let jump = "[[fault]]\nclock-jump = { node = \"n1\", by = \"+1ms\", at = \"1ms\" }\n\n[heal]";
    let jumped = lease("jumped", &[("[heal]", jump)]);
    assert_eq!((&jumped["outcome"], &jumped["assumption-exceeded"]), (&"caught".into(), &Json::Null), "{jumped}");
}

#[test]
fn whatever_does_not_rest_on_clocks_is_violated_for_all_they_do() {
    let votes = ("raft/lease-ignores-clock-bound", "raft/votes-twice");
    let elections = ("\"linearizability\", within-seeds = 30", "\"invariant/election-safety\", within-seeds = 30");
    let broken = lease("votes", &[votes, elections, ("\"50%\"", "\"1%\"")]);
    assert_eq!(broken["outcome"], "caught", "{broken}");
}

/// Stale reads on four keys, from beginning to end. One clock is set at six seconds.
const LOCAL_READS: &str = r#"
protocol = "raft/local-reads"
nodes    = 5
duration = "12s"

[raft]
read = "lease"

[clients]
count    = 6
workload = "register"
keys     = 4
reads    = 90

[[fault]]
isolate = { node = "leader", every = ["500ms", "2s"], for = ["500ms", "2s"] }

[[fault]]
clock-jump = { node = "n1", by = "+1ms", at = "6s" }

[check]
consensus = false
"#;

#[test]
fn answers_that_no_lease_gave_are_not_excused_by_a_clock_sampled() {
    let seeds = |result: &Json| {
        let violations = result["violations"].as_array().expect("violations");
        let wrong: u64 = violations.iter().filter_map(|violation| violation["seeds"].as_u64()).sum();
        (wrong, result["assumption-exceeded"]["seeds"].as_u64().unwrap_or(0))
    };
    let count = scaled(6, 30);
    let scenario = format!("seeds = \"0..{count}\"{LOCAL_READS}");
    let end = result("set-late", &scenario);
    let (wrong, excused) = seeds(&end);
    assert!(wrong > 0 && excused == 0, "{end}");
    let once = result("set-late-at-once", &format!("{scenario}at-once = true\n"));
    assert_eq!(seeds(&once), (wrong, excused), "{once}");
    // The diagram shows the reported operation, although there were further violations later.
    let path = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("assumptions/set-late/lease.toml");
    let mut drawn = 0;
    for seed in 0..count {
        let text = shaketable(&["replay", "--full", path.to_str().expect("text"), "--seed", &seed.to_string()]).stdout;
        let Some(told) = text.lines().find_map(|line| line.strip_prefix("FAIL  ")) else { continue };
        let culprit = told.split_whitespace().skip(1).take(4).collect::<Vec<_>>().join(" ");
        assert!(text.lines().any(|line| line.contains(&culprit) && line.ends_with("╡ ✗")), "{seed}: {culprit}\n{text}");
        drawn += 1;
    }
    assert_eq!(drawn, wrong);
}

/// Runs every scenario in `tests/.verdicts`. The first line of each is its exit code and, if it is
/// violated, the signature; the next ones say why. Many fail on purpose, so the folder is hidden
/// from `shaketable run scenarios`.
#[test]
fn each_verdict_is_the_one_that_its_scenario_explains() {
    let folder = std::path::Path::new(ROOT).join("scenarios/tests/.verdicts");
    let out = common::folder("verdicts");
    let mut files: Vec<_> =
        std::fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("a file").path()).collect();
    files.sort();
    assert!(files.len() >= 8, "{files:?}");
    let mut wrong = Vec::new();
    for path in files {
        let text = std::fs::read_to_string(&path).expect("text");
        let expected = text.lines().next().and_then(|line| line.strip_prefix("# exit ")).expect("a first line");
        let (code, signature) = expected.split_once(' ').unwrap_or((expected, ""));
        let output =
            shaketable(&["run", path.to_str().expect("text"), "--details", "--out", out.to_str().expect("text")]);
        let words = Vec::from_iter(output.stdout.split_whitespace().chain(output.stderr.split_whitespace()));
        if output.code != code.parse().ok() || !words.join(" ").contains(signature) {
            wrong.push(format!("{}: exit {:?}, not {expected}\n{}", path.display(), output.code, output.stdout));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[test]
fn an_open_loop_uses_every_client_and_node_and_its_earlier_cases_replay() {
    let scenario = "protocol = \"ring\"\nnodes = 3\nduration = \"2s\"\n\
                    [clients]\nworkload = \"register\"\ncount = 6\nloop = \"open\"\npause = \"100ms\"\n";
    let used = |extra: &str, key: &str| {
        let path = file(&folder("open-loop"), "open.toml", &format!("{scenario}{extra}"));
        let trace = shaketable(&["replay", &path, "--seed=0", "--trace=-"]).stdout;
        let lines: Vec<Json> = trace.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
        let kind = if key == "client" { "ask" } else { "request" };
        let names = lines
            .iter()
            .filter(|line| line["kind"] == kind && line["t"].as_u64() < Some(2_000_000_000))
            .map(|line| line[key].to_string());
        names.collect::<std::collections::BTreeSet<_>>().len()
    };
    assert_eq!((used("", "client"), used("", "node")), (6, 3));
    let random = "node-assignment = \"random\"\n";
    assert_eq!((used(random, "client"), used(random, "node")), (1, 1));
    let unused =
        &result("open-loop-random", &format!("seeds = \"0..1\"\n{scenario}{random}"))["nodes-without-requests"];
    assert_eq!(unused.as_array().map(Vec::len), Some(2), "{unused}");

    let earlier = shaketable(&["regress", "run", "scenarios/tests/stored/open-loop.case"]);
    assert!(earlier.stdout.contains("still fails") && earlier.stdout.contains(" exactly"), "{}", earlier.stdout);
}

#[test]
fn a_permanent_crash_counts_against_the_limit_on_lost_disks() {
    let scenario = r#"
        protocol = "mapreduce"
        nodes = 9
        seeds = "0..3"
        mapreduce.copies = 2
        fault = [
            { wipe = { node = "n4", at = "3s", for = "100ms" } },
            { crash = { node = "n5", at = "3s", permanent = true, max-down = "any" } },
        ]
        [heal]
    "#;
    let result = result("lost-and-down", scenario);
    assert_eq!(result["outcomes"]["violated"], 0, "{result}");
    assert!(result.to_string().contains("including those of nodes that stay down"), "{result}");
}

/// Networks on which no Raft cluster can recover.
const HOPELESS: [&str; 2] = ["loss = '80%'", "delay = '2s'"];

fn on_network(network: &str, rest: &str) -> String {
    format!("protocol = 'raft'\nnodes = 3\nduration = '10s'\nseeds = '0..1'\nnetwork.{network}\n{rest}")
}

#[test]
fn a_hopeless_network_is_excused_with_any_recovery_bound() {
    for network in HOPELESS {
        for heal in ["heal.within = '4s'", "heal.within = '5s'", ""] {
            let excused = result("hopeless", &on_network(network, heal));
            assert_eq!(excused["outcome"], "assumption-exceeded", "{network} {heal}: {excused}");
        }
    }
}

#[test]
fn a_case_that_predates_the_excuse_for_its_network_keeps_its_violation() {
    for network in HOPELESS {
        let found = result("hopeless-found", &on_network(network, "heal = {}\ncheck.beyond-assumptions = true"));
        let page = std::path::Path::new(found["violations"][0]["page"].as_str().expect("a path"));
        let case = std::fs::read_to_string(page.with_extension("toml")).expect("the case");
        let new = case.replace("beyond-assumptions = true\n", "");
        let old = new.replace("stated-checks = true\n", "");
        for (text, code) in [(new, 4), (old, 1)] {
            let output = shaketable(&["replay", &file(&folder("hopeless-case"), "case.toml", &text)]);
            assert_eq!(output.code, Some(code), "{text}\n{}{}", output.stdout, output.stderr);
        }
    }
}

#[test]
fn clocks_that_start_or_drift_beyond_the_bound_of_the_last_writer_are_excused() {
    let scenario = |protocol: &str, clock: &str| {
        format!(
            "protocol = '{protocol}'\nnodes = 5\nduration = '8s'\nseeds = '0..5'\nclock.{clock}\n\
             dynamo.versions.clock-bound = '110ms'\n\
             fault = [{{ partition = {{ groups = [['n1', 'n2'], ['n3', 'n4', 'n5']], at = '1500ms', for = '3s' }} }}]"
        )
    };
    for clock in ["offset = ['-1s', '+1s']", "drift = '20%'"] {
        let excused = result("skew", &scenario("dynamo", clock));
        assert_eq!(excused["outcome"], "assumption-exceeded", "{excused}");
        assert!(
            excused["assumption-exceeded"]["why"].to_string().contains("the fault model allows 110ms"),
            "{excused}"
        );
    }
    let within = result("skew", &scenario("dynamo/lww-skewed-clock", "offset = ['-50ms', '+50ms']"));
    assert_eq!(within["outcome"], "violated", "{within}");
}
