//! Tests regression cases over their life in a project: added, repaired, broken again, and
//! diverging after a change.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It runs the program and reads its files.

use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use crate::common::{ROOT, folder, shaketable};

/// A regression case of this repository: a deposed leader answers a read, because it is isolated.
const CASE: &str = "scenarios/regressions/raft-local-reads-linearizability-read.toml";

fn text(path: &Path) -> String {
    std::fs::read_to_string(path).expect("text")
}

/// Creates a folder with a copy of the case.
fn kept(name: &str) -> (PathBuf, String) {
    let path = folder(name).join("case.toml");
    std::fs::copy(format!("{ROOT}/{CASE}"), &path).expect("a copy");
    let name = path.to_str().expect("text").to_owned();
    (path, name)
}

fn change(path: &Path, from: &str, to: &str) {
    let old = text(path);
    assert!(old.contains(from), "`{from}` is not in {old}");
    std::fs::write(path, old.replace(from, to)).expect("a file");
}

/// Returns the result of the only case in the folder, and the exit code.
fn result(case: &str) -> (String, Option<i32>) {
    let output = shaketable(&["regress", "run", case, "--format", "json"]);
    let json: Json = serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{}", output.stderr));
    (json["cases"][0]["result"].as_str().expect("a result").to_owned(), output.code)
}

#[test]
fn every_kept_case_is_as_expected_and_the_right_protocols_survive_them() {
    let output = shaketable(&["regress", "run"]);
    assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
    assert!(output.stdout.contains("as expected"), "{}", output.stdout);
    // A regression case is also a scenario.
    let output = shaketable(&["run", "scenarios/regressions"]);
    assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
}

#[test]
fn a_case_is_added_once_under_a_name_that_says_what_it_shows() {
    let folder = folder("added");
    let dir = folder.to_str().expect("text");
    let add = |extra: &[&str]| shaketable(&[&["regress", "add", CASE, "--dir", dir], extra].concat());
    let added = add(&[]);
    let file = folder.join("raft-local-reads-linearizability-read.toml");
    assert!(
        added.code == Some(0) && added.stdout.starts_with(&format!("added {}\n", file.display())),
        "{}",
        added.stderr
    );
    let known = add(&[]);
    assert_eq!(known.code, Some(0));
    let kept = format!("an identical regression case already exists: {}", file.display());
    assert_eq!(known.stdout, format!("{kept}\n"));
    let renamed = add(&["--name", "stale-reads"]);
    assert_eq!(renamed.stdout, format!("{kept}; it was not added again as stale-reads\n"));
    // Another case with the same name: both are kept.
    let other = "scenarios/regressions/raft-votes-twice-election-safety.toml";
    let name = "raft-local-reads-linearizability-read";
    let second = shaketable(&["regress", "add", other, "--dir", dir, "--name", name]);
    assert!(second.stdout.contains(&format!("{name}-2.toml")), "{}{}", second.stdout, second.stderr);
    let list = shaketable(&["regress", "list", dir, "--format", "json"]);
    let list: Json = serde_json::from_str(&list.stdout).expect("JSON");
    let signatures: Vec<_> = list["cases"].as_array().expect("cases").iter().map(|case| &case["signature"]).collect();
    assert_eq!(signatures, ["invariant/election-safety", "linearizability/read"]);
}

#[test]
fn what_does_not_fail_as_it_says_is_not_added() {
    let (path, case) = kept("refused");
    let empty = folder("refused-into");
    let add = || shaketable(&["regress", "add", &case, "--dir", empty.to_str().expect("text")]);
    change(&path, "protocol = \"raft/local-reads\"", "protocol = \"raft\"");
    let refused = add();
    assert_eq!(refused.code, Some(2));
    assert!(refused.stderr.contains("does not fail as recorded: fixed"), "{}", refused.stderr);
    let scenario = shaketable(&["regress", "add", "scenarios/raft/calm.toml"]);
    assert!(scenario.code == Some(2) && scenario.stderr.contains("not a saved case"), "{}", scenario.stderr);
    assert_eq!(std::fs::read_dir(empty).expect("a folder").count(), 0);
}

#[test]
fn a_repaired_case_is_red_until_somebody_says_that_it_is_repaired_and_guards_it_from_then_on() {
    let (path, case) = kept("repaired");
    assert_eq!(result(&case), ("still-fails".to_owned(), Some(0)));
    change(&path, "protocol = \"raft/local-reads\"", "protocol = \"raft\"");
    assert_eq!(result(&case), ("fixed".to_owned(), Some(1)));
    let before = text(&path);
    let refused = shaketable(&["regress", "refresh", &case]);
    assert_eq!((refused.code, text(&path)), (Some(1), before), "nothing changes in silence");
    assert!(refused.stdout.contains("--accept fixed"), "{}", refused.stdout);
    let accepted = shaketable(&["regress", "refresh", &case, "--accept", "fixed"]);
    assert_eq!(accepted.code, Some(0), "{}{}", accepted.stdout, accepted.stderr);
    assert_eq!(result(&case), ("holds".to_owned(), Some(0)));
    let again = shaketable(&["regress", "refresh", &case]);
    assert!(again.code == Some(0) && again.stdout.starts_with("up to date"), "{}", again.stdout);
    change(&path, "protocol = \"raft\"", "protocol = \"raft/local-reads\"");
    assert_eq!(result(&case), ("fails-again".to_owned(), Some(1)));
}

#[test]
fn a_case_whose_fault_meets_nothing_any_more_is_no_silent_pass() {
    let (path, case) = kept("astray");
    let fault = text(&path).lines().find(|line| line.starts_with("isolate")).expect("a fault").to_owned();
    // Simulate a fault that refers to a kind of message that has been renamed since.
    change(&path, &fault, "cut = { from = \"n3\", to = \"all\", message = \"Append\", at = \"300ms\" }");
    change(&path, "\"isolate ×", "\"cut ×");
    let output = shaketable(&["regress", "run", &case]);
    assert_eq!(output.code, Some(5), "{}", output.stdout);
    for words in
        ["diverged", "fault 1 (cut", "had no effect; in the recorded run it took effect", "shaketable regress refresh"]
    {
        assert!(output.stdout.contains(words), "`{words}` is missing in {}", output.stdout);
    }
    assert_eq!(shaketable(&["replay", &case]).code, Some(5));
    let refused = shaketable(&["regress", "refresh", &case, "--accept", "fixed"]);
    assert_eq!(refused.code, Some(5), "that is not what was found: {}", refused.stdout);
    let accepted = shaketable(&["regress", "refresh", &case, "--accept", "diverged"]);
    assert_eq!(accepted.code, Some(0), "{}{}", accepted.stdout, accepted.stderr);
    assert_eq!(result(&case), ("holds".to_owned(), Some(0)));
}

#[test]
fn an_accepted_case_of_a_rare_bug_survives_unrelated_edits_and_fails_when_the_bug_returns() {
    let (path, case) = kept("rare");
    change(&path, "shifted 6 of 226", "shifted 0 of 3000");
    // Without this key, the search has a tenth of its runs.
    change(&path, "shrunk-from = ", "# shrunk-from = ");
    change(&path, "protocol = \"raft/local-reads\"", "protocol = \"raft\"");
    assert_ne!(result(&case).1, Some(0), "the search cannot confirm the fix");
    let accepted = shaketable(&["regress", "refresh", &case, "--accept", "diverged"]);
    assert_eq!(accepted.code, Some(0), "{}{}", accepted.stdout, accepted.stderr);
    // The replay now lacks some of the recorded messages.
    change(&path, "heartbeat = \"50ms\"", "heartbeat = \"70ms\"");
    assert_eq!(result(&case), ("holds".to_owned(), Some(0)));
    assert_eq!(shaketable(&["run", &case]).code, Some(0));
    change(&path, "protocol = \"raft\"", "protocol = \"raft/local-reads\"");
    assert_eq!(result(&case), ("fails-again".to_owned(), Some(1)));
    assert_eq!(shaketable(&["run", &case]).code, Some(1));
}

#[test]
fn a_case_that_goes_the_same_way_is_brought_up_to_date_and_nothing_else_in_it_changes() {
    let (path, case) = kept("renewed");
    let original = text(&path);
    let digest = original.lines().find(|line| line.starts_with("digest = ")).expect("a digest").to_owned();
    // Simulate a small change of the code: another digest and version, and a comment that somebody
    // added.
    change(&path, &digest, "digest = \"0123456789abcdef\"");
    change(&path, "version = \"", "version = \"0.0.");
    change(&path, "\nnodes = 3\n", "\nnodes = 3 # as few as possible\n");
    assert_eq!(result(&case), ("still-fails".to_owned(), Some(0)));
    let renewed = shaketable(&["regress", "refresh", &case]);
    assert_eq!(renewed.code, Some(0), "{}{}", renewed.stdout, renewed.stderr);
    assert_eq!(text(&path), original.replace("\nnodes = 3\n", "\nnodes = 3 # as few as possible\n"));
}

#[test]
fn a_refresh_keeps_the_line_ends_of_windows() {
    let (path, case) = kept("line-ends");
    let original = text(&path).replace('\n', "\r\n");
    let edited = original.replace("version = \"", "version = \"0.0.").replace("[expect]", "[expect] # still open");
    std::fs::write(&path, edited).expect("a file");
    let renewed = shaketable(&["regress", "refresh", &case]);
    assert_eq!(renewed.code, Some(0), "{}{}", renewed.stdout, renewed.stderr);
    assert_eq!(text(&path), original);
}

#[test]
fn another_timeout_is_no_fix_before_or_after_the_real_one() {
    let directory = folder("retimed");
    let (path, dir) = (directory.join("kept/case.toml"), directory.to_str().expect("text"));
    let (case, shrunk) = (path.to_str().expect("text"), format!("{dir}/shrunk.toml"));
    shaketable(&["shrink", "scenarios/negative/paxos-acks-before-sync.toml", "--seed=0", "--for=1h", "--to", &shrunk]);
    shaketable(&["regress", "add", &shrunk, "--name=case", "--dir", &format!("{dir}/kept")]);
    let set = |protocol: &str, timeout: &str| {
        let line = |key: &str| text(&path).lines().find(|line| line.starts_with(key)).expect("the key").to_owned();
        change(&path, &line("protocol = "), &format!("protocol = \"{protocol}\""));
        change(&path, &line("election-timeout = "), &format!("election-timeout = {timeout}"));
        result(case).0
    };
    assert_eq!(set("paxos/acks-before-sync", "['120ms', '240ms']"), "still-fails");
    assert_eq!(set("paxos", "['120ms', '240ms']"), "fixed");
    assert_eq!(shaketable(&["regress", "refresh", case, "--accept=fixed"]).code, Some(0));
    assert_eq!(set("paxos", "['180ms', '360ms']"), "holds");
    assert_eq!(set("paxos/acks-before-sync", "['180ms', '360ms']"), "fails-again");
}

#[test]
fn a_shrunk_case_keeps_the_workload_that_its_variations_generate() {
    let case = folder("workload").join("case.toml");
    let scenario = "scenarios/negative/raft-lease-ignores-clock-bound.toml";
    shaketable(&["shrink", scenario, "--seed=5", "--runs=200", "--to", case.to_str().expect("text")]);
    let text = text(&case);
    assert!(["script = [", "\nkeys = 1\n", "\nreads = 97\n"].iter().all(|part| text.contains(part)), "{text}");
}

#[test]
fn a_case_of_a_protocol_follows_its_scenario_and_keeps_its_overrides() {
    let project = folder("origin");
    let (scenario, case) = (project.join("s.toml"), project.join("scenarios/regressions/c.toml"));
    let original = text(&Path::new(ROOT).join(CASE));
    std::fs::write(&scenario, original.split("[expect]").next().expect("its settings")).expect("a file");
    ["\npause =", "\nkeys =", "\nreads ="].iter().for_each(|generated| change(&scenario, generated, "\n#"));
    let run = |line: &str| crate::common::json_in(&project, line);
    let failed = run("run s.toml --duration=3s");
    let saved = failed["scenarios"][0]["violations"][0]["reproduce"].as_str().and_then(|line| line.rsplit(' ').next());
    run(&format!("regress add {} --name=c --runs=0", saved.expect("a case")));

    change(&scenario, "raft/local-reads", "raft");
    assert_eq!(run("regress run")["cases"][0]["result"], "fixed");
    assert_eq!(run("replay scenarios/regressions/c.toml --stored")["exit"], 1);
    run("regress refresh --accept=fixed");
    assert!(text(&case).contains("duration = \"3s\""));
    change(&scenario, "\"raft\"", "\"raft/local-reads\"");
    let case = case.to_str().expect("text");
    assert_eq!(result(case), ("fails-again".to_owned(), Some(1)));

    // A broken scenario is no reason to test the stored copy.
    change(&scenario, "nodes =", "nodse =");
    assert_eq!(shaketable(&["regress", "run", case]).code, Some(2));
    std::fs::remove_file(scenario).expect("a file");
    let output = shaketable(&["regress", "run", case]);
    assert!(output.code == Some(3) && output.stderr.contains("the original scenario is gone"), "{}", output.stderr);
    let report = run("ci --junit=junit.xml --summary=summary.md");
    assert_eq!(report["regressions"]["cases"][0]["stored-settings"], "the original scenario is gone");
    for report in [output.stdout, text(&project.join("junit.xml")), text(&project.join("summary.md"))] {
        assert!(report.contains("used its stored settings"), "{report}");
    }
}
