//! Tests the data that nodes show, and the figures and steps that failures derive from it.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value;

use crate::common::{ROOT, assert_contains, command, command_as_typed, file, files, folder, json_in, shaketable};

/// The most steps, unless the violation and its figure mention more.
const MAX_STEPS: usize = 13;

/// Returns the output of a replay in 80 columns.
fn replay(scenario: &str, options: &[&str]) -> String {
    let mut replay = command(&["replay", &format!("{ROOT}/scenarios/{scenario}.toml")]);
    String::from_utf8(replay.args(options).env("COLUMNS", "80").output().expect("it runs").stdout).expect("text")
}

fn screen(scenario: &str, seed: u64) -> String {
    replay(scenario, &[&format!("--seed={seed}")])
}

/// Returns all frames of a directed scenario, their sentences and the legend.
fn figure(name: &str) -> String {
    let report = replay(&format!("negative/directed/{name}"), &["--seed=0", "--full"]);
    let parts = Vec::from_iter(report.split("\n\n"));
    let sentences = parts.iter().position(|part| part.starts_with("(a) ")).unwrap_or_else(|| panic!("{report}"));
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
        insta::assert_snapshot!(name, figure(name));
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
            let starts_with = |check: &&str| screen.contains(&format!("violation of {check}"));
            // These two are about no data.
            if ["invariant/", "linearizability/"].iter().any(starts_with)
                && !["invariant/read-quorum", "invariant/lease-quorum"].iter().any(starts_with)
            {
                assert!(figure(name).lines().all(|line| line.chars().count() <= 80), "{screen}");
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
        promise.len() <= MAX_STEPS && promise.iter().filter(|step| step.starts_with("Fault")).count() <= 2,
        "{promise:#?}"
    );
    assert!(
        promise.iter().any(|step| step.starts_with("n3 promises ballot 27.n2, without a disk write")),
        "{promise:#?}"
    );

    let ring = steps(root, "replay scenarios/negative/ring-stale-ring.toml --seed=13");
    assert!(ring.len() <= MAX_STEPS && ring.iter().any(|step| step.contains("adopts ring 28")), "{ring:#?}");
    assert!(ring.iter().any(|step| step.contains("reconfigure") && step.contains("[n3, n4, n5, n6]")), "{ring:#?}");
    assert!(screen("negative/ring-stale-ring", 13).contains("shorten it: shaketable shrink "));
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
    let count = |is_counted: &dyn Fn(&Value) -> bool| after_heal.iter().filter(|line| is_counted(line)).count();
    let ignored = count(&|line| line["kind"] == "message" && line["msg"] == "RequestPreVote");
    let timeouts = count(&|line| line["timer"] == "Election" && line["now"].is_null());
    for (count, part) in [(ignored, "and sends nothing"), (timeouts, "timer fires: Election")] {
        let counted = Vec::from_iter(steps.iter().filter(|step| step.contains(part) && step.contains(" times on ")));
        assert!(counted.len() == 1 && counted[0].starts_with(&format!("{count} times on n2 and n3")), "{steps:#?}");
    }
    assert!(screen(name, 0).contains("  fault    crash n1"));
    assert!(screen(name, 0).contains("The check fails 4s after the heal"));
}

#[test]
fn a_figure_of_several_groups_shows_no_single_role() {
    let figure = figure("transactions-absence-not-logged");
    assert!(!figure.contains("leader") && figure.contains("group 1 index"), "{figure}");
}

#[test]
fn the_headline_doubts_the_unsynced_copy_of_a_crashed_node() {
    let result = json_in(Path::new(ROOT), "replay scenarios/negative/directed/paxos-acks-before-sync.toml --seed=0");
    assert!(result["figure"]["title"].to_string().contains("n3 (down, and unsynced)"), "{result}");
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
fn the_next_commands_lead_from_a_failure_to_an_accepted_fix() {
    let directory = folder("next-commands");
    let scenario = |protocol: &str| {
        let faults = "fault = [{ isolate = { node = 'leader', every = '1s', for = '500ms' } }]";
        let raft = "raft = { elections = 'plain', election-timeout = ['150ms', '160ms'] }";
        file(&directory, "s.toml", &format!("protocol = '{protocol}'\nnodes = 3\nseeds = '0..3'\n{raft}\n{faults}"))
    };
    let run = |line: &str| {
        let output =
            command_as_typed(&Vec::from_iter(line.split(' '))).current_dir(&directory).output().expect("it runs");
        String::from_utf8(output.stdout).expect("text")
    };
    scenario("raft/votes-twice");
    let mut commands = vec!["run s.toml".to_owned()];
    while !commands[commands.len() - 1].starts_with("regress refresh") {
        let report = run(&commands[commands.len() - 1]);
        let next =
            report.lines().find(|line| line.starts_with("  next ")).and_then(|line| line.split_once(": shaketable "));
        commands.push(next.unwrap_or_else(|| panic!("{commands:?}\n{report}")).1.to_owned());
        assert!(commands.len() <= 6, "{commands:?}");
    }
    scenario("raft");
    assert_contains(&run(&commands[commands.len() - 1]), &["now expects a pass"]);
}

/// Returns the cells of the last frame that are not empty.
fn last_cells(scenario: &str, column: &str) -> Vec<Value> {
    let figure =
        json_in(Path::new(ROOT), &format!("replay scenarios/negative/{scenario}.toml --seed=0"))["figure"].take();
    let columns = figure["columns"].as_array().expect("columns");
    let column = columns.iter().position(|name| name == column).expect("a column");
    let frame = figure["frames"].as_array().and_then(|frames| frames.last()).expect("a frame");
    let nodes = frame["nodes"].as_array().expect("nodes");
    nodes.iter().map(|node| node["cells"][column].clone()).filter(|cell| !cell.is_null()).collect()
}

#[test]
fn a_vote_is_synced_exactly_if_a_power_loss_would_leave_it() {
    let repeated = last_cells("directed/raft-stale-vote-reply-counted", "vote");
    assert!(repeated.len() == 3 && repeated.iter().all(|cell| cell["unsynced"] == false), "{repeated:?}");
    let unwritten = last_cells("synod-vote-not-durable", "vote k2");
    assert!(unwritten.len() > 1 && unwritten.iter().all(|cell| cell["unsynced"] == true), "{unwritten:?}");
}

#[test]
fn a_long_value_is_spelled_out_once() {
    let screen = screen("negative/paxos-acks-before-sync", 0);
    let value = screen.split_once("    A = ").and_then(|(_, rest)| rest.split([' ', '\n']).next()).expect("a legend");
    let steps = &screen[..screen.find("\nFAIL  ").expect("a finding")];
    assert!(steps.matches(&format!("id {value},")).count() == 0 && steps.matches(" = A ").count() > 2, "{screen}");
}

#[test]
fn the_title_of_a_figure_says_on_what_the_nodes_differ() {
    let result = json_in(Path::new(ROOT), "replay scenarios/negative/raft-forgets-vote.toml --seed=0");
    assert_eq!(result["figure"]["title"], "vote: for n2 in term 1 on n1 and n2; none on n3");
}

#[test]
fn an_unconfirmed_read_has_the_step_of_its_arrival_and_no_history_of_the_log() {
    let (directory, line) = (folder("accused-read"), "replay reads.toml --seed=0");
    let clients = "clients = { count = 24, keys = 1, reads = 80 }\ncheck.invariants = 'all'";
    file(
        &directory,
        "reads.toml",
        &format!("protocol = 'raft/read-joins-round'\nnodes = 3\nduration = '2s'\n{clients}"),
    );
    let story = json_in(&directory, line)["verdict"].to_string();
    let read = story.split("answers the read ").nth(1).and_then(|rest| rest.split(' ').next()).expect("a read");
    let steps = steps(&directory, line);
    assert!(steps.iter().any(|step| step.contains(&format!("request {read}"))), "{read}: {steps:#?}");
    assert!(steps.iter().all(|step| !step.contains(" stores ") && !step.contains(" commits ")), "{steps:#?}");
}

#[test]
fn a_vote_of_another_term_is_not_disputed() {
    let result = json_in(Path::new(ROOT), "replay scenarios/negative/raft-votes-twice.toml --seed=0");
    let title = result["figure"]["title"].to_string();
    assert!(title.contains("term 4") && !title.contains("term 3"), "{title}");
}

#[test]
fn a_current_read_is_not_accused_and_the_write_of_its_value_has_a_step() {
    let directory = folder("repeated-write");
    let scenario = "protocol = 'raft/no-session-dedup'\nnodes = 3\nduration = '2s'\nraft.read = 'lease'\n\
        check.invariants = 'none'\nfault = [{ cut = { from = 'all', to = 'c1', at = '900ms', for = '350ms' } }]\n\
        [clients]\ncount = 2\ntimeout = '300ms'\n\
        script = ['c1→n1 1s put k1 1', 'c2→n1 1100ms get k1', 'c2→n1 1150ms put k1 2', 'c2→n1 1800ms get k1']";
    file(&directory, "s.toml", scenario);
    let repeated = steps(&directory, "replay s.toml --seed=2").join("\n");
    assert_contains(&repeated, &["stores index 4 of term 1 (c1#1 put k1 1)", "n1 responds to c2#3 at once"]);
    let stale = steps(Path::new(ROOT), "replay scenarios/negative/directed/raft-local-reads.toml --seed=0").join("\n");
    assert_contains(&stale, &["without contacting another node"]);
}

#[test]
fn a_stall_shows_every_node_and_the_steps_that_have_left_it_in_its_state() {
    let screen = screen("negative/directed/paxos-heartbeat-forgets-responses", 0);
    assert!(screen.contains(" commit last ") && !screen.contains(" omitted"), "{screen}");

    let directory = folder("stalled-nodes");
    let path = format!("{ROOT}/scenarios/negative/directed/raft-pre-vote-denied-silently.toml");
    let isolation = |at: u32| format!("[[fault]]\nisolate = {{ node = 'n2', at = '{at}ms', for = '60ms' }}\n");
    let crash = "[[fault]]\ncrash = { node = 'n3', at = '1500ms', for = '10ms' }\n";
    let scenario = std::fs::read_to_string(path).expect("a scenario");
    file(&directory, "s.toml", &format!("{scenario}{crash}{}", [2000, 2200, 2400].map(isolation).concat()));
    let steps = steps(&directory, "replay s.toml --seed=0").join("\n");
    assert_contains(&steps, &["Fault: crash n3", "n3 timer fires: Election: becomes candidate"]);
}
