//! Tests the data that nodes show, and the figures and steps that failures derive from it.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value;

use crate::common::{ROOT, command, file, files, folder, json_in, shaketable};

/// Returns the first screen of a replay in 80 columns.
fn screen(scenario: &str, seed: u64) -> String {
    let mut replay = command(&["replay", &format!("{ROOT}/scenarios/{scenario}.toml"), &format!("--seed={seed}")]);
    String::from_utf8(replay.env("COLUMNS", "80").output().expect("it runs").stdout).expect("text")
}

/// Returns the frames, their sentences and the legend.
fn figure(screen: &str) -> String {
    let parts = Vec::from_iter(screen.split("\n\n").skip(1));
    let sentences = parts.iter().position(|part| part.starts_with("(a) ")).unwrap_or_else(|| panic!("{screen}"));
    parts[..=sentences].join("\n\n")
}

fn steps(directory: &Path, line: &str) -> Vec<String> {
    let result = json_in(directory, line);
    let numbered = result["explanation"].as_array().expect("rows").iter().filter(|row| !row["step"].is_null());
    numbered.map(|row| row["text"].as_str().expect("text").to_owned()).collect()
}

fn trace(scenario: &str, seed: u64) -> Vec<Value> {
    let path = format!("{ROOT}/scenarios/{scenario}.toml");
    let output = command(&["replay", &path, &format!("--seed={seed}"), "--trace=-"]).output().expect("it runs");
    String::from_utf8(output.stdout).expect("text").lines().map(|line| line.parse().expect("JSON")).collect()
}

#[test]
fn each_shape_of_data_has_its_figure() {
    for name in [
        "raft-commits-old-term",
        "raft-votes-twice",
        "raft-local-reads",
        "paxos-forgets-promise",
        "paxos-picks-any-accepted-value",
        "synod-value-by-count",
        "ring-stale-ring",
        "dynamo-hints-in-memory",
    ] {
        insta::assert_snapshot!(name, figure(&screen(&format!("negative/directed/{name}"), 0)));
    }
}

#[test]
#[ignore = "nightly"]
fn every_directed_failure_of_the_core_protocols_has_a_figure_in_80_columns() {
    let mut count = 0;
    for path in files(&["scenarios/negative/directed"], "toml") {
        let name = path.file_stem().and_then(|name| name.to_str()).expect("a name");
        if ["raft-", "paxos-", "synod-", "ring-"].iter().any(|protocol| name.starts_with(protocol)) {
            let screen = screen(&format!("negative/directed/{name}"), 0);
            if screen.starts_with("violated: invariant/") || screen.starts_with("violated: linearizability/") {
                assert!(figure(&screen).lines().all(|line| line.chars().count() <= 80), "{screen}");
                count += 1;
            }
        }
    }
    assert!(count > 50, "{count}");
}

#[test]
fn a_long_failure_numbers_only_the_history_of_its_subject() {
    let root = Path::new(ROOT);
    let promise = steps(root, "replay scenarios/negative/paxos-forgets-promise.toml --seed=0");
    assert!(
        promise.len() <= 10 && promise.iter().filter(|step| step.starts_with("Fault")).count() == 1,
        "{promise:#?}"
    );
    assert!(
        promise.iter().any(|step| step.starts_with("n3 promises ballot 27.n2, without a disk write")),
        "{promise:#?}"
    );

    let ring = steps(root, "replay scenarios/negative/ring-stale-ring.toml --seed=13");
    assert!(ring.len() <= 10 && ring.iter().any(|step| step.contains("adopts ring 28")), "{ring:#?}");
    assert!(ring.iter().any(|step| step.contains("reconfigure") && step.contains("[n3, n4, n5, n6]")), "{ring:#?}");
    assert!(screen("negative/ring-stale-ring", 13).contains("for a shorter run: shaketable shrink "));
}

#[test]
fn crashes_of_an_idle_cluster_are_not_numbered() {
    let directory = folder("idle-crashes");
    let stale_read = std::fs::read_to_string(format!("{ROOT}/scenarios/negative/directed/raft-local-reads.toml"));
    let crash = "[[fault]]\ncrash = { node = 'n3', at = '0s', for = '1us' }\n";
    file(&directory, "s.toml", &format!("{}\n{crash}", stale_read.expect("a scenario")));
    let steps = steps(&directory, "replay s.toml --seed=0");
    assert!(steps.iter().any(|step| step.contains("isolate n1")), "{steps:#?}");
    assert!(steps.iter().all(|step| !step.contains("crash")), "{steps:#?}");
}

/// A log, rebuilt from the updates in a trace: the term and the event of each entry.
#[derive(Default)]
struct Log {
    entries: BTreeMap<u64, (u64, u64)>,
    synced: u64,
}

/// Compares the updates with Raft's own report of its last entry, and with what a crash loses.
#[test]
fn the_shown_log_is_the_nodes_log_and_a_crash_loses_only_unsynced_entries() {
    let (mut compared, mut lost) = (0, 0);
    for (scenario, seed) in [("power-failure", 0), ("power-failure", 1), ("crashes", 0), ("snapshots", 0)] {
        let mut logs = BTreeMap::<String, Log>::new();
        for line in trace(&format!("raft/{scenario}"), seed).iter().filter(|line| line["node"].is_string()) {
            let log = logs.entry(line["node"].to_string()).or_default();
            let number = |value: &Value| value.as_u64().expect("a number");
            for update in line["data"].as_array().into_iter().flatten() {
                if let Some([_, first, last, _]) = update["bounds"].as_array().map(Vec::as_slice) {
                    let removed = log.entries.split_off(&(number(last) + 1));
                    log.entries.retain(|index, _| *index >= number(first));
                    if line["kind"] == "boot" {
                        assert!(removed.values().all(|(_, event)| *event > log.synced), "{scenario}: {line}");
                        lost += removed.len();
                    }
                } else if let Some([_, index, cell]) = update["entry"].as_array().map(Vec::as_slice) {
                    log.entries.insert(number(index), (number(&cell["epoch"]), number(&line["id"])));
                }
                log.synced = update["synced"].as_u64().unwrap_or(log.synced);
            }
            if let (Some(last), Some((index, (term, _)))) =
                (line["details"]["last"].as_str(), log.entries.last_key_value())
            {
                assert_eq!(last, format!("{index}@{term}"), "{scenario}: {line}");
                compared += 1;
            }
        }
    }
    assert!(compared > 1_000 && lost > 0, "{compared} {lost}");
}

#[test]
fn a_sync_names_the_handler_of_each_message_that_it_releases() {
    let lines = trace("ring/crashes", 0);
    let events = BTreeMap::from_iter(lines.iter().filter_map(|line| Some((line["id"].as_u64()?, line))));
    let mut shared_syncs = 0;
    for line in lines.iter().filter(|line| line["kind"] == "synced") {
        let sends =
            Vec::from_iter(line["effects"].as_array().into_iter().flatten().filter(|it| it["send"].is_string()));
        let senders = line["senders"].as_array().map_or(&[][..], Vec::as_slice);
        assert_eq!(sends.len(), senders.len(), "{line}");
        for (send, sender) in sends.iter().zip(senders).filter(|(send, _)| send["msg"] == "Stored") {
            let request = events[&sender.as_u64().expect("an event")];
            let call = send["body"].to_string().replace(|letter: char| !letter.is_ascii_digit(), "");
            assert!(request["from"] == send["send"] && request["body"].to_string().contains(&call), "{request} {send}");
        }
        shared_syncs += usize::from(senders.iter().any(|sender| *sender != senders[0]));
    }
    assert!(shared_syncs > 0);
}

#[test]
fn a_stall_numbers_the_events_that_recur_with_their_counts() {
    let name = "negative/directed/raft-pre-vote-denied-silently";
    let steps = steps(Path::new(ROOT), &format!("replay scenarios/{name}.toml --seed=0"));
    let after_heal = Vec::from_iter(trace(name, 0).into_iter().skip_while(|line| line["kind"] != "heal"));
    let silent = Vec::from_iter(steps.iter().filter(|step| step.contains("receives RequestPreVote")));
    assert!(steps.len() <= 10 && silent.iter().any(|step| step.contains("and sends nothing")), "{steps:#?}");
    for step in silent {
        let words = Vec::from_iter(step.split([' ', ',', ':']).filter(|word| !word.is_empty()));
        let from = words[words.iter().position(|word| *word == "from").expect("a sender") + 1];
        let is_counted =
            |line: &&Value| line["msg"] == "RequestPreVote" && line["node"] == words[5] && line["from"] == from;
        assert_eq!(words[0], after_heal.iter().filter(is_counted).count().to_string(), "{step}");
    }
    assert!(screen(name, 0).contains("The check fails 4s after the heal"));
}

#[test]
fn a_figure_of_several_groups_shows_no_single_role() {
    let screen = screen("negative/directed/transactions-absence-not-logged", 0);
    assert!(!figure(&screen).contains("leader") && figure(&screen).matches("group 1 index").count() > 0, "{screen}");
}

#[test]
fn the_headline_doubts_the_unsynced_copy_of_a_crashed_node() {
    assert!(
        screen("negative/directed/paxos-acks-before-sync", 0)
            .replace("\n               ", "")
            .contains("n3 (unsynced at its crash)")
    );
}

#[test]
fn every_view_of_raft_says_term() {
    let scenario = "scenarios/negative/directed/raft-votes-twice.toml";
    for view in [&["trace"][..], &["trace", "--as=perfetto"], &["replay", "--full"]] {
        let text = shaketable(&[view, &[scenario, "--seed=0"]].concat()).stdout;
        assert!(text.contains("term 1") && !text.contains("epoch 1"), "{view:?}");
    }
}

#[test]
fn the_report_of_a_long_run_offers_to_shrink_it() {
    let out = format!("--out={}", folder("shrink-offer").display());
    let report = shaketable(&["run", "scenarios/negative/paxos-forgets-promise.toml", &out]).stdout;
    assert!(report.contains("shaketable shrink scenarios/negative/paxos-forgets-promise.toml --seed 0"), "{report}");
}
