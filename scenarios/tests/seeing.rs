//! Tests `trace`, `diff` and the pages of runs, as a user sees them.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It runs the program and reads its files.

mod outputs;
mod streaming;

use std::collections::BTreeSet;

use serde_json::Value;
use shaketable_sim::base::time::Span;

use crate::common::{self, Output, file, folder, shaketable};

/// A script with a stale read, which gives the same run for every seed.
const STALE: &str = "scenarios/negative/directed/raft-local-reads.toml";

fn trace(more: &[&str]) -> Output {
    shaketable(&[&["trace", STALE, "--seed", "1"], more].concat())
}

fn text(more: &[&str]) -> String {
    let output = trace(more);
    assert_eq!(output.code, Some(0), "{more:?}: {}", output.stderr);
    output.stdout
}

#[test]
fn a_run_is_shown_in_lines_and_as_a_picture() {
    insta::assert_snapshot!(text(&["--operation", "c2#1"]));
    insta::assert_snapshot!(crate::common::without_line_numbers(&text(&["--as", "lanes", "--width", "100"])));
    insta::assert_snapshot!(text(&["--as", "mermaid", "--cause", "violation", "--hops", "2"]));
}

#[test]
fn a_trace_that_was_written_shows_the_same_as_the_run_itself() {
    let folder = folder("seeing-same");
    let path = folder.join("run.ndjson");
    let path = path.to_str().expect("text");
    let written = shaketable(&["replay", STALE, "--seed", "1", "--trace", path]);
    assert_eq!(written.code, Some(1), "{}", written.stderr);
    for shape in ["text", "lanes", "json", "page", "perfetto", "shiviz", "mermaid", "dot", "csv"] {
        let output = shaketable(&["trace", path, "--as", shape]);
        assert_eq!(output.code, Some(0), "{shape}: {}", output.stderr);
        assert!(output.stdout == text(&["--as", shape]), "{shape}");
        assert!(output.stdout.len() > 200, "{shape}: {}", output.stdout);
    }
}

#[test]
fn only_what_is_asked_for_is_shown() {
    let events = |more: &[&str]| -> Vec<Value> {
        let text = text(&[more, &["--as", "json"]].concat());
        text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
    };
    let (all, calm) = (events(&["--routine"]), events(&[]));
    assert!(all.len() == 117 && calm.len() < all.len() / 2 + 30, "{} and {}", all.len(), calm.len());
    let of = |events: &[Value], key: &str, value: &str| events.iter().all(|event| event[key] == value);
    let clients = events(&["--node", "c1"]);
    assert!(clients.len() == 4 && of(&clients, "client", "c1"), "{clients:?}");
    let votes = events(&["--kind", "message", "--about", "RequestVote,Vote"]);
    assert!(
        votes.len() >= 6 && votes.iter().all(|event| event["msg"].as_str().is_some_and(|msg| msg.ends_with("Vote")))
    );
    let keyed = events(&["--about", "k1"]);
    assert!(keyed.len() > 4 && keyed.iter().all(|event| event.to_string().contains("k1")), "{keyed:?}");
    assert_eq!(events(&["--about", "k12"]).len(), 0);
    let late = events(&["--from", "400ms", "--to", "410ms"]);
    assert!(
        !late.is_empty()
            && late.iter().all(|event| (400_000_000..=410_000_000).contains(&event["t"].as_u64().expect("a time")))
    );
    let wrong = [
        (["--node", "the-third"], "available: n1, n2, n3, c1, c2, world"),
        (["--kind", "mesage"], "did you mean `message`?"),
        (["--about", "Apended"], "did you mean `Appended`?"),
        (["--operation", "c1#99"], "there is no operation `c1#99`"),
        (["--cause", "100000"], "events are numbered up to 117"),
    ];
    let backwards = (&["--from", "5s", "--to", "1s"][..], "the time range from 5s to 1s is empty");
    for (args, said) in wrong.iter().map(|(args, said)| (&args[..], *said)).chain([backwards]) {
        let output = trace(args);
        assert!(output.code == Some(2) && output.stderr.contains(said), "{args:?}: {}", output.stderr);
    }
}

#[test]
fn what_a_crash_has_taken_is_shown() {
    let case = "scenarios/negative/directed/raft-acks-before-sync.toml";
    let text = shaketable(&["trace", case, "--seed", "1", "--kind", "fault"]).stdout;
    assert!(text.contains("→ n2 loses its unsynced writes (1): append: "), "{text}");
    let mut wide = common::command(&["replay", "--full", case, "--seed", "1"]);
    let wide = wide.env("COLUMNS", "200").output().expect("it runs").stdout;
    assert!(String::from_utf8_lossy(&wide).contains("Fault: crash n2 until 220ms; n2 loses unsynced data: append("));
}

#[test]
fn where_two_runs_part_is_told() {
    let folder = folder("seeing-diff");
    let page = folder.join("both.html");
    let page = page.to_str().expect("text");
    let output = shaketable(&["diff", STALE, "--seed", "1", "--reference", "--page", page]);
    assert_eq!(output.code, Some(0), "{}", output.stderr);
    insta::assert_snapshot!(output.stdout);
    let page = std::fs::read_to_string(page).expect("a page");
    assert!(page.contains("<title>linearizability/read: raft/local-reads, seed 1 · Shaketable</title>"));
    let same = shaketable(&["diff", STALE, STALE, "--seed", "1"]);
    assert!(same.code == Some(0) && same.stdout.contains("SAME  the runs are identical: "), "{}", same.stdout);
}

#[test]
fn what_is_no_trace_is_refused_with_its_line() {
    let folder = folder("seeing-wrong");
    let header = "{\"trace\":1,\"seed\":1}\n";
    let cases = [
        ("no-header.ndjson", "{\"t\":1}\n".to_owned(), "missing trace header", ":1"),
        ("cut.ndjson", format!("{header}{{\"t\":1,\"id\"\n"), "invalid JSON", ":2"),
        (
            "later.ndjson",
            format!("{header}{{\"t\":5,\"id\":5}}\n{{\"t\":4,\"id\":6}}\n"),
            "event 6 at 4ns follows a later event",
            ":3",
        ),
    ];
    for (name, content, said, line) in cases {
        let path = file(&folder, name, &content);
        let output = shaketable(&["trace", &path]);
        assert!(output.code == Some(2) && output.stderr.contains(said), "{name}: {}", output.stderr);
        assert!(output.stderr.contains(&format!("{name}{line}\n")), "{name}: {}", output.stderr);
    }
    let seedless = shaketable(&["trace", STALE]);
    assert!(seedless.code == Some(2) && seedless.stderr.contains("--seed N"), "{}", seedless.stderr);
}

#[test]
fn a_failing_run_is_compared_with_the_nearest_that_passes() {
    let folder = folder("seeing-nearest");
    let page = folder.join("both.html");
    let page = page.to_str().expect("text");
    let nearest = |path: &str, more: &[&str]| shaketable(&[&["diff", path, "--nearest"][..], more].concat());
    let by_chance = nearest("scenarios/negative/raft-read-joins-round.toml", &["--seed", "7", "--page", page]);
    assert_eq!(by_chance.code, Some(0), "{}", by_chance.stderr);
    let text = &by_chance.stdout;
    let line = text.lines().find(|line| line.contains("  B is the same run up to ")).expect("how it follows");
    assert!(line.ends_with("s, then with different randomness"), "{line}");
    assert!(text.contains(": violates linearizability/read\n") && text.contains(": pass\n"), "{text}");
    let common = text.lines().find_map(|line| line.strip_prefix("DIFFER  after ")?.split(' ').next()).expect("how far");
    assert!(common.replace(',', "").parse::<usize>().expect("a number") > 500, "{text}");
    assert!(std::fs::read_to_string(page).expect("a page").contains("<script"));
    // A script has no randomness, so the runs can only differ in their faults.
    let without = nearest(STALE, &["--seed", "1"]);
    assert_eq!(without.code, Some(0), "{}", without.stderr);
    assert!(without.stdout.contains("   B is the same run without campaign = { node = "), "{}", without.stdout);
    let hopeless = nearest("scenarios/negative/directed/raft-votes-twice.toml", &["--seed", "1", "--for", "0s"]);
    assert_eq!(hopeless.code, Some(3), "{}", hopeless.stdout);
    assert!(
        hopeless.stderr.contains("time limit reached (`--for`): no passing run was found in 0 runs"),
        "{}",
        hopeless.stderr
    );
    for (path, more, why) in [
        ("scenarios/raft/calm.toml", &["--seed", "0"][..], "does not fail"),
        (STALE, &[], "pass `--seed N`"),
        (STALE, &["--seed", "1", "--reference"], "cannot be used with"),
    ] {
        let refused = nearest(path, more);
        assert_eq!(refused.code, Some(2), "{path}: {}", refused.stdout);
        assert!(refused.stderr.contains(why), "{}", refused.stderr);
    }
}

/// The diagram shows both events that contradict each other, such as two elections in one term, or
/// a promise and its breach, however far apart they are.
#[test]
fn what_a_violation_goes_against_is_drawn_too() {
    let bugs = [
        "raft-votes-twice",
        "raft-votes-shorter-log",
        "raft-commits-unverified",
        "raft-matches-by-index",
        "paxos-forgets-promise",
        "paxos-duplicate-ballot",
        "paxos-ignores-accepted-value",
        "paxos-acks-before-sync",
        "synod-promise-not-durable",
        "synod-vote-not-durable",
    ];
    for bug in bugs {
        let scenario = format!("scenarios/negative/directed/{bug}.toml");
        let text = shaketable(&["replay", "--full", &scenario, "--seed", "1"]).stdout;
        // The diagram rounds times down to milliseconds.
        let millis = |time: &str| time.parse::<Span>().expect("a time").as_nanos() / 1_000_000;
        let told = text.lines().filter_map(|line| line.trim().strip_prefix("earlier, "));
        let times = BTreeSet::from_iter(told.map(|line| millis(line.rsplit_once(" at ").expect("a time").1)));
        // A step has its number and time in the diagram, and its explanation below the anomaly.
        let (diagram, steps) = text.split_once("\n✗ ").expect("an anomaly");
        let (mut explained, mut marked) = (String::new(), BTreeSet::new());
        for line in steps.lines().skip(1).take_while(|line| !line.is_empty()) {
            explained += if line.starts_with("     ") { " " } else { "\n" };
            explained += line.trim();
        }
        for step in explained.lines().filter(|step| !step.is_empty()) {
            let number = step.split(' ').next().expect("a number");
            let row = diagram.lines().find_map(|line| line.trim_start().strip_prefix(number)).expect("a row");
            let time = millis(row.split_whitespace().next().expect("a time"));
            // The violating event may also be one of the conflicting events.
            let is_both = step.contains("The check fails here") && times.contains(&time);
            if is_both || step.contains("The violation conflicts with this event") {
                marked.insert(time);
            }
        }
        assert_eq!(marked, times, "{bug}:\n{text}");
        assert!(!times.is_empty(), "{bug}:\n{text}");
    }
}

#[test]
fn the_failures_of_pipelines_are_explained_in_whole_sentences() {
    let explained = |name: &str| {
        let text =
            shaketable(&["replay", "--full", &format!("scenarios/negative/directed/{name}.toml"), "--seed", "0"])
                .stdout;
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let text = explained("stream-checkpoints-no-alignment");
    assert!(text.contains("from n3. 6. ") && !text.contains(": ."), "a step without effects to list:\n{text}");
    let text = explained("stream-acks-duplicates");
    assert!(text.contains("✗ Inconsistent history") && text.contains("expected no duplicate of 7"), "{text}");
}

#[test]
fn a_run_that_is_too_long_for_its_reader_is_cut_unless_filters_have_chosen_it() {
    let timer =
        |id| format!("{{\"t\":{id},\"id\":{id},\"kind\":\"timer\",\"node\":\"n1\",\"timer\":\"\\u001b[2J\"}}\n");
    let lines: String = (1..=2_000).map(timer).collect();
    let path = file(&folder("seeing-long"), "long.ndjson", &format!("{{\"trace\":1}}\n{lines}"));
    let shown = |more: &[&str]| shaketable(&[&["trace", &path, "--routine"], more].concat());
    for (shape, limit) in [("mermaid", "50,000 characters"), ("shiviz", "1,000 events"), ("dot", "300 events")] {
        let (cut, all) = (shown(&["--as", shape]), shown(&["--as", shape, "--from", "0s"]));
        assert!(cut.stderr.contains(limit) && cut.stderr.contains("of 2,000 events, up to "), "{}", cut.stderr);
        assert!(all.stderr.contains(limit) && all.stderr.contains("too many"), "{}", all.stderr);
        assert!(cut.stdout.len() < all.stdout.len() && all.stdout.matches("[2J").count() == 2_000, "{shape}");
        assert_eq!(shown(&["--as", shape, "--to", "50ns"]).stderr, "");
    }
    for shape in ["text", "lanes"] {
        let text = shown(&["--as", shape, "--to", "5ns"]).stdout;
        assert!(text.contains("[2J") && !text.contains('\u{1b}'), "{text:?}");
    }
}
