//! Tests report files as a user requests them.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It runs the program and reads its files.

use std::fs;
use std::path::Path;

use crate::common::{self, file, folder, shaketable};

/// Writes a scenario with a broken protocol, which is expected to pass.
fn broken(folder: &Path) -> String {
    wrong(folder, "raft-votes-twice")
}

/// Writes the scenario of a planted bug, without what it expects.
fn wrong(folder: &Path, bug: &str) -> String {
    let path = Path::new(common::ROOT).join(format!("scenarios/negative/{bug}.toml"));
    let text = fs::read_to_string(path).expect("the scenario");
    let (before, _) = text.split_once("[expect]").expect("what it expects");
    file(folder, "broken.toml", before)
}

/// Asserts that all files to which the page links exist. Returns their number.
pub(crate) fn count_valid_links(page: &Path) -> usize {
    let text = fs::read_to_string(page).expect("the page");
    let links = text.split(" href=\"").skip(1).filter_map(|rest| rest.split('"').next());
    let files: Vec<&str> = links.filter(|link| !link.starts_with('#')).collect();
    for link in &files {
        let file = page.parent().expect("a folder").join(link);
        assert!(file.is_file(), "{link} leads nowhere");
    }
    files.len()
}

#[test]
fn a_sweep_is_told_as_a_page_and_as_markdown() {
    let folder = folder("reports-run");
    let scenario = broken(&folder);
    let out = folder.join("out");
    let run = |report: &Path| {
        let args = ["run", &scenario, "scenarios/raft/crashes.toml", "scenarios/negative/raft-forgets-vote.toml"];
        let more =
            ["--seeds", "0..40", "--out", out.to_str().expect("text"), "--report", report.to_str().expect("text")];
        shaketable(&[&args[..], &more].concat())
    };
    let page = folder.join("deep/er/report.html");
    let output = run(&page);
    assert_eq!(output.code, Some(1), "{}{}", output.stdout, output.stderr);
    assert_eq!(count_valid_links(&page), 18, "the failure twice, and each property with an example");
    let markdown = folder.join("report.md");
    assert_eq!(run(&markdown).stdout, output.stdout, "what is printed does not depend on the report");
    let text = fs::read_to_string(&markdown).expect("the report");
    for part in [
        "FAIL: ",
        "invariant/election-safety",
        "| `raft/forgets-vote` |",
        "| `crash` |",
        "`reads-after-round`",
        "runs per second",
    ] {
        assert!(text.contains(part), "{part} is not in {text}");
    }
}

#[test]
fn a_hunt_shows_what_it_found_and_how_its_search_grew() {
    let folder = folder("reports-hunt");
    let scenario = wrong(&folder, "raft-local-reads");
    let (out, page) = (folder.join("out"), folder.join("report.html"));
    let args = ["hunt", &scenario, "--runs", "40", "--from", "7", "--strategy", "guided"];
    let more = ["--out", out.to_str().expect("text"), "--report", page.to_str().expect("text")];
    let output = shaketable(&[&args[..], &more].concat());
    assert_eq!(output.code, Some(1), "{}{}", output.stdout, output.stderr);
    assert!(count_valid_links(&page) >= 1);
    assert!(output.stdout.contains(" or open "), "{}", output.stdout);
    let text = fs::read_to_string(&page).expect("the page");
    for part in ["<polyline", "invariant/read-quorum", "Coverage points", "Coverage over time"] {
        assert!(text.contains(part), "{part}");
    }
}

#[test]
fn a_change_is_told_as_well() {
    let folder = folder("reports-others");
    let told = |name: &str, args: &[&str]| {
        let page = folder.join(name);
        let output = shaketable(&[args, &["--report", page.to_str().expect("text")]].concat());
        assert_eq!(output.code, Some(0), "{args:?}: {}{}", output.stdout, output.stderr);
        fs::read_to_string(page).expect("the page")
    };
    let directed = "scenarios/negative/directed/raft-votes-twice.toml";
    let out = folder.join("out");
    let ci = told("ci.html", &["ci", directed, "--out", out.to_str().expect("text")]);
    assert!(ci.contains("all as expected") && ci.contains("raft/votes-twice"));
}

#[test]
fn histories_are_told_with_what_contradicts_itself() {
    let folder = folder("reports-check");
    let right = [
        r#"{"type":"invoke","process":0,"f":"write","value":1}"#,
        r#"{"type":"ok","process":0}"#,
        r#"{"type":"invoke","process":1,"f":"read"}"#,
        r#"{"type":"ok","process":1,"value":1}"#,
    ];
    let wrong = right.join("\n").replace(r#""process":1,"value":1"#, r#""process":1,"value":2"#);
    let [right, wrong, odd] = [("right", right.join("\n")), ("wrong", wrong), ("odd", "{}".to_owned())]
        .map(|(name, text)| file(&folder, &format!("{name}.ndjson"), &text));
    let page = folder.join("report.html");
    let output = shaketable(&["check", &right, &wrong, &odd, "--report", page.to_str().expect("text")]);
    assert_eq!(output.code, Some(2), "{}{}", output.stdout, output.stderr);
    let text = fs::read_to_string(&page).expect("the page");
    for part in ["1 of 3 histories hold", "parse failed: 1 error", "read → 2", "is not linearizable", "linearizable"]
    {
        assert!(text.contains(part), "{part} is not in {text}");
    }
}

#[test]
fn a_report_that_cannot_be_written_is_refused_before_anything_runs() {
    let folder = folder("reports-refused");
    let directed = "scenarios/negative/directed/raft-votes-twice.toml";
    let refused = |args: &[&str], why: &str| {
        let output = shaketable(args);
        assert_eq!((output.code, output.stdout.as_str()), (Some(2), ""), "{args:?}: {}", output.stderr);
        assert!(output.stderr.contains(why), "{args:?}: {}", output.stderr);
    };
    refused(&["run", directed, "--report", "report.pdf"], "must end in `.html` (HTML) or `.md` (Markdown)");
    let file = file(&folder, "file", "");
    let below = format!("{file}/report.html");
    for command in ["run", "ci", "merge", "check"] {
        refused(&[command, directed, "--report", &below], "error: cannot write ");
    }
    refused(&["hunt", directed, "--runs", "1", "--report", &below], "error: cannot write ");
    let report = format!("{}/r.html", folder.display());
    refused(&["run", directed, "--shard", "1/2", "--report", &report], "shaketable merge --report FILE");
}

#[test]
fn run_ends_with_the_violation_and_shrink_writes_a_page() {
    let folder = folder("reports-first");
    let (scenario, out) = (wrong(&folder, "directed/raft-votes-twice"), folder.to_str().expect("text"));
    let run = |more: &[&str]| shaketable(&[&["run", &scenario, "--seed=0", "--out", out], more].concat()).stdout;
    for (text, has_counters) in [(run(&[]), false), (run(&["--details"]), true)] {
        assert!(text.ends_with("\nFAIL  1 of 1 run failed\n") && text.contains("\nnot hit") == has_counters, "{text}");
    }
    let text = shaketable(&["shrink", &scenario, "--seed=0", "--runs=50", "--to", &format!("{out}/small.toml")]).stdout;
    assert!(text.contains(&format!("or open {out}/small.html\n\n")), "{text}");
    shaketable(&["replay", &format!("{out}/small.toml"), "--page", &format!("{out}/replayed.html")]);
    assert!(
        fs::read(folder.join("small.html")).expect("a page") == fs::read(folder.join("replayed.html")).expect("a page")
    );
}

#[test]
fn the_page_of_a_trace_keeps_the_strategy() {
    let folder = folder("reports-strategy");
    let run = ["trace", &file(&folder, "s.toml", "protocol = 'raft'\nduration = '1s'"), "--seed=1", "--strategy=swarm"];
    let trace = file(&folder, "t.ndjson", "");
    shaketable(&[&["replay"], &run[1..], &["--trace", &trace]].concat());
    let [direct, stored] =
        [&run[..], &["trace", &trace]].map(|args| shaketable(&[args, &["--as=page"]].concat()).stdout);
    assert!(direct.contains("<title>") && direct == stored);
}

#[test]
fn the_causal_view_numbers_the_sender_of_the_offending_message() {
    for (bug, seed, sentence) in [
        ("raft-ack-overclaims", "3", "Its Appended (term 10, round 1, match 79) reaches n1"),
        ("partitioned-log-commits-fetched-offsets", "0", "Its Call leads to step"),
    ] {
        let text = shaketable(&["replay", "--full", &format!("scenarios/negative/{bug}.toml"), "--seed", seed]).stdout;
        assert!(text.split_whitespace().collect::<Vec<_>>().join(" ").contains(sentence), "{text}");
    }
}
