//! Tests that each word of a sweep's report is true of its seeds.

mod bounds;
mod columns;
mod commands;
mod experiments;
mod laws;
mod results;
mod sequences;
mod shares;

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::common::assert_contains as assert_has;
use crate::common::{ROOT, command_as_typed, file, folder, json_in};

const BEYOND: &str = "--set=check.beyond-assumptions=true";

const NO_SYNCS: &str = r#"
protocol = "raft"
nodes = 3
duration = "4s"
seeds = "0..12"
fault = [
    { ignore-sync = { node = "all", at = "1s" } },
    { crash = { node = "all", at = "2s", for = "100ms", max-down = "any" } },
]
heal = {}
"#;

/// The second crash finds no leader if the election is still in progress.
const TWO_CRASHES: &str = r#"
protocol = "raft"
nodes = 5
duration = "6s"
seeds = "0..12"
raft.election-timeout = ["300ms", "600ms"]
fault = [
    { crash = { node = "leader", at = "1s", for = "2s" } },
    { crash = { node = "leader", every = "1400ms", until = "1400ms", for = "1s" } },
]
heal = {}
"#;

/// Returns a folder with the scenario `s.toml`.
fn project(name: &str, scenario: &str) -> PathBuf {
    let directory = folder(name);
    file(&directory, "s.toml", scenario);
    directory
}

/// Runs a command line. Returns its output, with single spaces for all white space.
#[track_caller]
fn text(directory: &Path, line: &str, code: i32) -> String {
    let output = command_as_typed(&Vec::from_iter(line.split(' '))).current_dir(directory).output().expect("it runs");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert_eq!(output.status.code(), Some(code), "{line}\n{text}");
    Vec::from_iter(text.split_whitespace()).join(" ")
}

fn row(directory: &Path, line: &str) -> Value {
    json_in(directory, line)["scenarios"][0].take()
}

fn check<'a>(row: &'a Value, name: &str) -> &'a Value {
    row["checks"].as_array().expect("a list").iter().find(|check| check["name"] == name).expect("the check is listed")
}

#[test]
fn a_property_that_excused_seeds_have_broken_is_not_held() {
    let directory = project("excused", NO_SYNCS);
    let row = row(&directory, "run s.toml");
    let (seeds, property) = (&row["outcomes"]["assumption-exceeded"], "invariant/leader-completeness");
    assert!(seeds.as_u64() > Some(2) && row["outcome"] == "assumption-exceeded", "{row}");
    assert_eq!(row["assumption-exceeded"]["broke"], json!({ property: seeds }));
    assert_eq!(
        (&check(&row, property)["result"], &check(&row, property)["broken-seeds"]),
        (&json!("not-checked"), seeds)
    );
    assert_eq!(check(&row, "invariant/election-safety")["result"], "held");

    let report = text(&directory, "run s.toml --junit junit.xml --report report.html", 4);
    let counts = format!("assumption exceeded in {seeds}");
    assert_has(
        &report,
        &[&format!("{counts} of 12 runs"), "broke invariant/leader-completeness", "check.beyond-assumptions=true"],
    );
    let read = |name| fs::read_to_string(directory.join(name)).expect("it was written");
    assert_has(&read("junit.xml"), &[&format!("<skipped message=\"broken in {seeds} seeds that exceeded")]);
    assert_has(&read("report.html"), &[&format!("{counts} of 12, broke leader-completeness")]);
}

#[test]
fn one_key_makes_excused_runs_ordinary_violations() {
    let directory = project("beyond", NO_SYNCS);
    let (excused, row) = (row(&directory, "run s.toml"), row(&directory, &format!("run s.toml {BEYOND}")));
    assert_eq!(row["outcomes"]["violated"], excused["outcomes"]["assumption-exceeded"]);
    let violation = &row["violations"][0];
    assert!(
        violation["page"].is_string() && violation["story"].to_string().contains("outside the fault model"),
        "{row}"
    );

    let seed = &excused["assumption-exceeded"]["first"];
    assert_has(&text(&directory, &format!("shrink s.toml --seed {seed}"), 2), &["check.beyond-assumptions=true"]);
    text(&directory, &format!("shrink s.toml --seed {seed} {BEYOND} --to case.toml"), 0);
    assert_has(&text(&directory, "replay case.toml", 1), &["still fails, exactly as recorded: invariant/leader-comp"]);
    let expects = "--set=expect.verdict={violation=invariant/leader-completeness}";
    assert_has(&text(&directory, &format!("run s.toml {BEYOND} {expects}"), 0), &["caught 1 expected violation"]);
}

#[test]
fn a_lost_quorum_leaves_liveness_undecided_without_the_key() {
    let wipes = "protocol = 'raft'\nseeds = '0..2'\nheal = {}\n\
                 fault = [{ wipe = { node = ['n1', 'n2'], at = '1s', for = '1s', max-down = 'any' } }]";
    let directory = project("lost-quorum", wipes);
    let excused = row(&directory, "run s.toml");
    assert_eq!(excused["assumption-exceeded"]["broke"], json!({}), "the run ends before the recovery bound");
    assert_eq!(check(&excused, "liveness")["why"], "the quorum was lost in 2 seeds");
    assert_has(&text(&directory, &format!("run s.toml {BEYOND}"), 1), &["liveness/service", "a total outage has not"]);

    let lossy = "--set=fault.1={loss={from=all,to=all,odds=6%,at=1s,permanent=true}}";
    assert_eq!(row(&directory, &format!("run s.toml {lossy} {BEYOND}"))["outcomes"]["passed"], 2);
}

#[test]
fn the_key_admits_quorums_that_do_not_intersect() {
    for (protocol, quorums) in [("ring", "read-quorum=1,write-quorum=1"), ("paxos", "phase1-quorum=2,phase2-quorum=2")]
    {
        let out = folder("unsafe").display().to_string();
        let line =
            format!("run scenarios/{protocol}/partitions.toml --seeds 0..4 --set={protocol}={{{quorums}}} --out {out}");
        assert_has(&text(ROOT.as_ref(), &line, 2), &["might not intersect", "beyond-assumptions = true"]);
        assert_has(&text(ROOT.as_ref(), &format!("{line} {BEYOND}"), 1), &["runs failed"]);
    }
}

#[test]
fn the_figures_omit_the_seeds_that_lack_a_stated_fault() {
    let directory = project("skipped", TWO_CRASHES);
    let all = row(&directory, "run s.toml");
    let (passed, skipped) = (&all["outcomes"]["passed"], &all["outcomes"]["nothing-tested"]);
    assert!(passed.as_u64() > Some(1) && skipped.as_u64() > Some(1), "{all}");
    assert_eq!(
        all["skipped-faults"],
        json!([{ "number": 2, "kind": "crash", "reason": "no-target", "seeds": skipped }])
    );
    assert_eq!(&all["service"]["runs"], passed);
    let (gap, remedy) = (format!("fault 2 (crash) was skipped in {skipped} seeds"), "choose a target that exists");
    assert_has(&text(&directory, "run s.toml", 0), &[&gap, remedy, &format!("nothing tested in {skipped} seeds")]);
    assert_eq!(row(&directory, "run s.toml --set=expect.every-fault-strikes=false")["service"]["runs"], 12);

    let once = "every = \"1400ms\", until = \"1400ms\"";
    let timed = row(&project("timed", &TWO_CRASHES.replace(once, "at = \"1400ms\"")), "run s.toml");
    assert_eq!((&timed["outcomes"]["passed"], &timed["service"]["runs"]), (&json!(12), &json!(12)));
    let waited = timed["late-faults"].as_array().expect("a list").iter().filter_map(|late| late["seeds"].as_u64());
    assert_eq!(Some(waited.sum()), skipped.as_u64(), "a timed fault waits for its target");
    let late = TWO_CRASHES.replace(once, "when = { role = \"leader\" }, since = \"1200ms\", until = \"1400ms\"");
    let late = row(&project("trigger", &late), "run s.toml");
    assert!((1..12).contains(&late["service"]["runs"].as_u64().expect("a count")), "{late}");
}

#[test]
fn violations_and_hunts_count_skipped_faults_too() {
    let directory = project("skipped-violations", TWO_CRASHES);
    let passing = row(&directory, "run s.toml");
    let failing = row(&directory, "run s.toml --set=expect.max-outage=1ms");
    assert_eq!(failing["outcomes"]["violated"], 12);
    assert_eq!(failing["skipped-faults"], passing["skipped-faults"]);
    assert_eq!(failing["service"]["runs"], passing["service"]["runs"]);
    let gap = format!("fault 2 (crash) was skipped in {} seeds", passing["outcomes"]["nothing-tested"]);
    assert_has(&text(&directory, "hunt s.toml --strategy file --from 0 --runs 12", 0), &[&gap]);
}

#[test]
fn a_hunt_samples_no_unsafe_quorums() {
    for protocol in ["ring", "paxos"] {
        // Some hunts exceed the limit on lost disks, which this key no longer excuses.
        let scenario = format!("protocol = '{protocol}'\ncheck.beyond-assumptions = true\nswarm.without = 'disk-loss'");
        text(&project("safe-samples", &scenario), "hunt s.toml --from 0 --runs 40", 0);
    }
}

#[test]
fn a_node_that_need_not_recover_is_named() {
    let isolated = "protocol = 'raft'\nseeds = '0..2'\nheal = {}\n\
                    fault = [{ isolate = { node = 'n3', at = '1s', permanent = true } }]";
    let directory = project("exempt", isolated);
    assert_eq!(row(&directory, "run s.toml")["exempt"], json!({ "n3": 2 }));
    assert_has(&text(&directory, "run s.toml", 0), &["not tested the recovery of n3 in 2 of 2 runs"]);
    assert_has(&text(&directory, "replay s.toml --seed 0", 0), &["not tested the recovery of n3,"]);
    assert!(row(&directory, "run s.toml --set=fault.1.isolate.permanent=false")["exempt"].is_null());
}

#[test]
fn the_first_command_prints_one_table_in_100_columns() {
    let files = ["paxos", "raft", "ring"].map(|protocol| format!("scenarios/{protocol}/partitions.toml"));
    let output = command_as_typed(&["run", "--seeds=0..4"]).args(files).output().expect("it runs");
    let report = String::from_utf8(output.stdout).expect("text");
    let heads = Vec::from_iter(report.lines().filter(|line| line.starts_with("scenario ")));
    assert!(matches!(heads[..], [head] if head.contains("p99") && head.ends_with("result")), "{report}");
    assert!(
        report.lines().count() <= 12 && report.lines().rev().skip(1).all(|line| line.chars().count() <= 100),
        "{report}"
    );
    assert!(!report.contains('±'), "{report}");
}

#[test]
fn a_total_outage_is_called_that() {
    for seed in 0..10 {
        let report = text(ROOT.as_ref(), &format!("replay scenarios/raft/failover.toml --seed {seed}"), 0);
        assert_has(&report, &["max outage total outage of"]);
    }
}
