//! Tests `shaketable check`: verdicts, diagrams, mistakes, exit codes, and histories of our runs.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It runs the program and reads its files.

mod stdin;

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Child, Stdio};

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::Value as Json;

use crate::common::{Output, ROOT, command, file, folder, shaketable};
use crate::scale::scaled;

const HISTORIES: &str = "scenarios/tests/histories";

/// Returns the histories of the tests, in order.
fn histories() -> Vec<String> {
    let entries = fs::read_dir(Path::new(ROOT).join(HISTORIES)).expect("a folder");
    let mut names: Vec<String> =
        entries.map(|entry| entry.expect("an entry").file_name().into_string().expect("a name of text")).collect();
    names.sort();
    names.into_iter().map(|name| format!("{HISTORIES}/{name}")).collect()
}

fn check(args: &[&str]) -> Output {
    shaketable(&[&["check"][..], args].concat())
}

fn json(args: &[&str]) -> Json {
    let output = check(&[args, &["--format", "json"]].concat());
    serde_json::from_str(&output.stdout).unwrap_or_else(|error| panic!("{error}: {}{}", output.stdout, output.stderr))
}

/// Runs `shaketable check` with this input on stdin.
fn check_stdin(args: &[&str], input: &[u8]) -> Output {
    let mut command = command(&[&["check", "-"][..], args].concat());
    let mut child: Child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the program runs");
    // The program may stop before it has read everything.
    let _ = child.stdin.take().expect("a pipe").write_all(input);
    let output = child.wait_with_output().expect("it ends");
    let text = |bytes| String::from_utf8(bytes).expect("the program prints UTF-8");
    Output { stdout: text(output.stdout), stderr: text(output.stderr), code: output.status.code() }
}

fn gzipped(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).expect("memory takes all");
    encoder.finish().expect("memory takes all")
}

#[test]
fn each_history_has_the_verdict_in_its_name_and_a_picture_if_it_is_bad() {
    let mut all = String::new();
    for path in histories() {
        let output = check(&[&path]);
        let expected = if path.contains("-ok.") {
            0
        } else if path.contains("-unknown.") {
            3
        } else {
            1
        };
        assert_eq!(output.code, Some(expected), "{path}: {}{}", output.stdout, output.stderr);
        all += &output.stdout;
    }
    insta::assert_snapshot!(all);
}

#[test]
fn several_histories_have_a_line_each_and_the_worst_decides() {
    let named = |name: &str| format!("{HISTORIES}/{name}");
    let (good, bad) = (named("cas-ok.edn"), named("cas-bad.edn"));
    let folder = folder("check-several");
    let wrong = file(&folder, "wrong.ndjson", "{\"type\":\"invok\",\"process\":0,\"f\":\"read\"}\n");
    let missing = folder.join("missing.edn");
    let missing = missing.to_str().expect("text");
    // Unlike most histories, that of a counter takes a search, which exhausts the budget.
    let (searched, starved) = (named("counter-ok.edn"), ["--budget-states", "1"]);
    let all = check(&[&good, missing, &bad, &wrong, &good]);
    assert_eq!(all.code, Some(2));
    let words = ["linearizable ", "unreadable ", "not linearizable ", "unreadable ", "linearizable "];
    let lines: Vec<&str> =
        all.stdout.lines().filter(|line| line.contains(".edn") || line.contains(".ndjson")).collect();
    assert_eq!(lines.len(), words.len(), "{}", all.stdout);
    for (line, word) in lines.iter().zip(words) {
        assert!(line.starts_with(word), "`{line}` should begin with `{word}`");
    }
    assert!(all.stdout.ends_with("5 histories: 2 hold, 1 violated, 2 unreadable\n"), "{}", all.stdout);
    assert!(all.stderr.contains("wrong.ndjson:1\n") && all.stderr.contains("missing.edn\n"), "{}", all.stderr);
    assert_eq!(check(&[&good, &bad]).code, Some(1));
    assert_eq!(check(&[&[good.as_str(), &searched][..], &starved].concat()).code, Some(3));
    // A violation is worse than an exhausted budget, whatever the order of the files.
    let keyed_bad = named("keyed-bad.edn");
    for files in [[&keyed_bad, &searched], [&searched, &keyed_bad]] {
        let output = check(&[&[files[0].as_str(), files[1].as_str()][..], &starved].concat());
        assert_eq!(output.code, Some(1), "{}", output.stdout);
        assert!(output.stdout.contains("1 violated, 1 inconclusive"), "{}", output.stdout);
    }
}

#[test]
fn a_budget_that_runs_out_is_inconclusive_and_says_which() {
    let history = format!("{HISTORIES}/counter-ok.edn");
    let states = check(&[&history, "--budget-states", "1"]);
    assert_eq!(states.code, Some(3), "{}", states.stdout);
    assert!(states.stdout.contains("reached its state limit"), "{}", states.stdout);
    // Concurrent enqueues of repeated values: only a search of all orders refutes the dequeue.
    let mut hard = String::new();
    for kind in ["invoke", "ok"] {
        for process in 0..14 {
            let value = process / 2;
            hard += &format!("{{:process {process}, :type :{kind}, :f :enqueue, :key 1, :value {value}}}\n");
        }
    }
    hard += "{:process 0, :type :invoke, :f :dequeue, :key 1}\n{:process 0, :type :ok, :f :dequeue, :key 1}\n";
    let folder = folder("check-hard");
    let hard = file(&folder, "hard.edn", &hard);
    for budget in [["--budget-bytes", "10kB"], ["--budget-states", "1000"]] {
        let output = check(&[&[hard.as_str()][..], &budget].concat());
        assert_eq!(output.code, Some(3), "{budget:?}: {}", output.stdout);
    }
    let report = json(&[&hard, "--budget-bytes", "10kB"]);
    let finding = &report["files"][0]["findings"][0];
    assert_eq!((&finding["level"], &finding["verdict"]), (&"linearizable".into(), &"inconclusive".into()));
    assert!(finding["reason"].as_str().expect("a reason").contains("memory"), "{finding}");
    // All enqueues can be explained. Only the undecided dequeue is left.
    assert_eq!((&finding["explained"], &finding["open"]), (&14.into(), &1.into()), "{finding:#}");
    assert_eq!(finding["next"]["operation"], "dequeue", "{finding:#}");
    let output = check(&[&hard, "--budget-states", "1000"]);
    assert!(output.stdout.contains("; the next is dequeue → nil by process 0"), "{}", output.stdout);
}

#[test]
fn programs_get_the_verdict_the_culprit_and_the_story() {
    let report = json(&[&format!("{HISTORIES}/register-stale.ndjson"), &format!("{HISTORIES}/cas-ok.edn")]);
    insta::assert_snapshot!(format!("{report:#}"));
}

#[test]
fn what_is_wrong_is_said_with_its_line_and_what_is_allowed() {
    let folder = folder("check-mistakes");
    let files = [
        (
            "events.ndjson",
            concat!(
                "{\"type\":\"invoke\",\"process\":0,\"f\":\"read\"}\n",
                "{\"type\":\"invok\",\"process\":1,\"f\":\"read\"}\n",
                "{\"process\":1,\"f\":\"read\"}\n",
                "{\"type\":\"invoke\",\"f\":\"read\"}\n",
                "{\"type\":\"invoke\",\"process\":1}\n",
                "{\"type\":\"invoke\",\"process\":1,\"f\":[7]}\n",
                "{\"type\":\"invoke\",\"process\":0,\"f\":\"write\",\"value\":1}\n",
                "{\"type\":\"ok\",\"process\":2}\n",
                "{\"type\":\"ok\",\"process\":0,\"f\":\"write\"}\n",
                "\n",
                "{\"type\":\"invoke\",\n",
                "[1]\n",
            ),
        ),
        (
            "keys.ndjson",
            concat!(
                "{\"type\":\"invoke\",\"process\":0,\"f\":\"read\",\"key\":\"x\"}\n",
                "{\"type\":\"ok\",\"process\":0,\"f\":\"read\",\"key\":\"y\"}\n",
            ),
        ),
        ("version.ndjson", "{\"history\":2}\n"),
        (
            "model.ndjson",
            "{\"history\":1,\"model\":\"cas-registr\"}\n{\"type\":\"invoke\",\"process\":0,\"f\":\"read\"}\n",
        ),
        ("numbers.ndjson", "{\"type\":\"invoke\",\"process\":0,\"f\":\"write\",\"value\":1e999}\n"),
        (
            "keyless.ndjson",
            concat!(
                "{\"type\":\"invoke\",\"process\":0,\"f\":\"write\",\"value\":1}\n",
                "{\"type\":\"invoke\",\"process\":1,\"f\":\"write\",\"key\":\"x\",\"value\":2}\n",
            ),
        ),
        (
            "other.edn",
            "{:process 0, :type :invoke, :f :write, :value 1}\n{:process 0, :type :ok, :f :write, :value 2}\n",
        ),
        ("escapes.txt", "\u{1b}]0;title\u{7}\n"),
        ("empty.log", ""),
        ("blank.log", "\n\n"),
        ("nothing.edn", "[]"),
        ("prose.txt", "\nCall me Ishmael.\n"),
        ("array.json", "[{\"type\":\"invoke\"}]"),
        ("open.edn", "[{:process 0, :type :invoke, :f :read, :value nil}\n"),
        ("brackets.edn", "[{:process 0, :type :invoke, :f :read, :value nil)\n]"),
        ("behind.edn", "({:process 0, :type :invoke, :f :read, :value nil})\n7\n"),
        ("closes.edn", "{:process 0, :type :invoke, :f :read, :value nil}\n]\n"),
        (
            "maps.edn",
            concat!(
                "[7\n{:type :invoke, :f :read}\n{:process 1, :f :read}\n{:process 1, :type :begin, :f :read}\n",
                "{:process 1, :type :invoke, :f [7]}]",
            ),
        ),
        ("lines.log", "0\t:invoke\t:read\tnil\n0 :invoke\n0\t:begin\t:read\tnil\nsomething else\n"),
        ("queue.edn", "{:process 0, :type :invoke, :f :enqueue, :value 1}\n{:process 0, :type :invoke, :f :dequeue}"),
        ("unknown.edn", "{:process 0, :type :invoke, :f :swim, :value 1}\n"),
        ("several.edn", "0 :invoke :get\n0 :ok :get \"\"\n"),
        (
            "values.edn",
            concat!(
                "{:process 0, :type :invoke, :f :cas, :value 1}\n",
                "{:process 1, :type :invoke, :f :cas, :value [1 2]}\n",
                "{:process 1, :type :ok, :f :cas, :value [1 3]}\n",
                "{:process 2, :type :invoke, :f :write, :value 1}\n",
            ),
        ),
        (
            "sums.edn",
            concat!(
                "{:process 0, :type :invoke, :f :add-and-get, :value -1}\n",
                "{:process 1, :type :invoke, :f :read, :value nil}\n",
                "{:process 1, :type :ok, :f :read, :value :many}\n",
            ),
        ),
        (
            "txn.edn",
            concat!(
                "{:process 0, :type :invoke, :f :txn, :value [[:append :x 1] [:r :x nil]]}\n",
                "{:process 0, :type :ok, :f :txn, :value [[:append :x 2] [:r :x [1]]]}\n",
                "{:process 1, :type :invoke, :f :txn, :value [[:append :x]]}\n",
                "{:process 2, :type :invoke, :f :txn, :value 7}\n",
                "{:process 3, :type :invoke, :f :txn, :value [[:append :x nil]]}\n",
                "{:process 5, :type :invoke, :f :txn, :value [[:r :x nil]]}\n",
                "{:process 5, :type :ok, :f :txn, :value [[:r :x 5]]}\n",
            ),
        ),
        ("keyed-txn.edn", "{:process 4, :type :invoke, :f :txn, :key :k, :value [[:append :x 3]]}\n"),
        ("both.edn", "{:process 0, :type :invoke, :f :txn, :value [[:append :x 1] [:w :y 2]]}\n"),
    ];
    let mut all = String::new();
    for (name, text) in files {
        let path = file(&folder, name, text);
        let output = check(&[&path]);
        assert_eq!(output.code, Some(2), "{name}: {}{}", output.stdout, output.stderr);
        assert!(output.stdout.starts_with("unreadable"), "{name}: {}", output.stdout);
        all += &output.stderr.replace(folder.to_str().expect("text"), "…");
    }
    let pairs = file(&folder, "pairs.edn", "{:process 0, :type :invoke, :f :write, :value 1}\n");
    all += &check(&[&pairs, "--keyed", "always"]).stderr.replace(folder.to_str().expect("text"), "…");
    let report = check(&[&pairs, "--model", "text", "--format", "json"]);
    assert_eq!(report.code, Some(2));
    assert!(report.stdout.contains("\"given\": \"unknown operation `write`\""), "{}", report.stdout);
    insta::assert_snapshot!(all);
}

#[test]
fn many_mistakes_are_told_up_to_a_bound() {
    let output = check_stdin(&[], "{\"type\":\"what\",\"process\":0}\n".repeat(1_000).as_bytes());
    assert_eq!((output.code, output.stderr.matches("error:").count()), (Some(2), 1), "{}", output.stderr);
    assert!(output.stderr.contains("lines 2, 3, 4, 5, 6 and 14 more\n"), "{}", output.stderr);
}

#[test]
fn of_a_folder_all_histories_below_it_are_checked() {
    let files = histories();
    let (one, each) = (check(&[HISTORIES]), check(&files.iter().map(String::as_str).collect::<Vec<_>>()));
    assert_eq!((&one.stdout, one.code), (&each.stdout, each.code), "{}", one.stderr);
    let folder = folder("check-folder");
    let path = folder.to_str().expect("text");
    file(&folder, "readme.md", "No history.");
    let none = check(&[path]);
    assert!(none.code == Some(2) && none.stderr.contains("no history found in"), "{}", none.stderr);
    let packed = gzipped(&fs::read(Path::new(ROOT).join(&files[0])).expect("a history"));
    fs::create_dir_all(folder.join("deep")).expect("a folder");
    fs::write(folder.join("deep/one.edn.gz"), packed).expect("a file");
    fs::write(folder.join("deep/results.edn"), "{:valid? true}").expect("a file");
    assert_eq!(check(&[path]).code, check(&[&files[0]]).code);
    // An unreadable file does not stop the others, and no file is checked twice.
    let one = check(&[&files[0], HISTORIES, "missing"]);
    assert!(one.code == Some(2) && one.stdout.contains(&format!("{} histories: ", files.len() + 1)), "{}", one.stdout);
}

#[test]
fn format_model_and_keys_can_be_said() {
    let folder = folder("check-said");
    // As a map, the register was never written; as a string, it is empty at first.
    let gets = "{:process 0, :type :invoke, :f :get, :key 1}\n{:process 0, :type :ok, :f :get, :key 1, :value \"\"}\n";
    let gets = file(&folder, "gets.edn", gets);
    assert_eq!(check(&[&gets]).code, Some(2), "kv or text");
    assert_eq!(check(&[&gets, "--model", "text"]).code, Some(0));
    assert_eq!(check(&[&gets, "--model", "kv"]).code, Some(1));
    let clap = check(&[&gets, "--model", "txt"]);
    assert!(clap.code == Some(2) && clap.stderr.contains("'text'"), "{}", clap.stderr);
    // Pairs are keys with values, unless an option says that they are plain values.
    let pairs = concat!(
        "{:process 0, :type :invoke, :f :write, :value [1 2]}\n{:process 0, :type :ok, :f :write, :value [1 2]}\n",
        "{:process 0, :type :invoke, :f :write, :value [2 2]}\n{:process 0, :type :ok, :f :write, :value [2 2]}\n",
    );
    let pairs = file(&folder, "pairs.edn", pairs);
    for (keyed, keys) in [("auto", 2), ("always", 2), ("never", 1)] {
        assert_eq!(json(&[&pairs, "--keyed", keyed])["files"][0]["keys"], keys, "{keyed}");
    }
    // A log must not be read as EDN by mistake.
    let log = format!("{HISTORIES}/log-ok.log");
    assert_eq!(check(&[&log, "--input", "log"]).code, Some(0));
    assert_eq!(check(&[&log, "--input", "edn"]).code, Some(2));
}

/// Keys are numbered with 16 bits internally, but a history may have more of them.
#[test]
fn there_may_be_more_keys_than_are_looked_at_together() {
    let mut text = String::new();
    let mut write = |key: u32, read: u32| {
        text +=
            &format!("{{:process 0, :type :invoke, :f :write, :key {key}, :value {key}}}\n{{:process 0, :type :ok}}\n");
        text += &format!("{{:process 1, :type :invoke, :f :read, :key {key}}}\n");
        text += &format!("{{:process 1, :type :ok, :value {read}}}\n");
    };
    (0..70_000).for_each(|key| write(key, key));
    write(70_000, 1);
    let folder = folder("check-keys");
    let path = file(&folder, "keys.edn", &text);
    let report = json(&[&path]);
    assert_eq!(report["files"][0]["keys"], 70_001);
    let finding = &report["files"][0]["findings"][0];
    assert_eq!((&finding["verdict"], &finding["key"]), (&"violated".into(), &"70000".into()), "{finding}");
    assert_eq!(finding["culprit"]["returned"]["line"], 4 * 70_001);
}

#[test]
fn a_picture_is_as_narrow_as_is_asked() {
    let path = format!("{HISTORIES}/register-stale.ndjson");
    for width in ["30", "45", "60", "200"] {
        let output = check(&[&path, "--width", width]);
        let width: usize = width.parse().expect("a number");
        let mut text: Vec<&str> = output.stdout.lines().skip(1).collect();
        assert!(text.pop().is_some_and(|verdict| verdict.starts_with("FAIL")), "the verdict is one line");
        assert!(text.iter().all(|line| line.chars().count() <= width), "{width}: {}", output.stdout);
        assert!(text.iter().any(|line| line.contains('╞')), "{}", output.stdout);
    }
}

/// Histories of our runs, from files or from traces, have the same verdict as the run.
#[test]
fn a_run_and_its_history_have_the_same_verdict_sampled() {
    let folder = folder("check-round-trip");
    let (history, trace) = (folder.join("history.ndjson"), folder.join("trace.ndjson"));
    let (history, trace) = (history.to_str().expect("text"), trace.to_str().expect("text"));
    let runs = [
        ("scenarios/raft/calm.toml", 0..2),
        ("scenarios/negative/raft-local-reads.toml", 0..6),
        ("scenarios/negative/raft-no-session-dedup.toml", 0..3),
        ("scenarios/negative/ring-small-quorums.toml", 0..3),
        ("scenarios/negative/dynamo-lww-not-linearizable.toml", 0..1),
        ("scenarios/synod/calm.toml", 0..2),
    ];
    let short_runs = [
        ("scenarios/negative/directed/raft-local-reads.toml", 0..2),
        ("scenarios/negative/directed/ring-small-quorums.toml", 0..2),
        ("scenarios/synod/calm.toml", 0..4),
    ];
    let runs = scaled(short_runs.to_vec(), runs.to_vec());
    let (mut passed, mut violated, mut same) = (0, 0, 0);
    for (scenario, seeds) in runs {
        for seed in seeds {
            let seed = seed.to_string();
            let run =
                shaketable(&["replay", "--full", scenario, "--seed", &seed, "--history", history, "--trace", trace]);
            let checked = json(&[history, trace]);
            let verdict = match run.stdout.lines().last() {
                Some(last) if last.starts_with("PASS  ") => "holds",
                Some(last) if last.contains("violation of linearizability/") => "violated",
                _ => continue, // Another check ended the run.
            };
            for file in checked["files"].as_array().expect("files") {
                assert_eq!(file["findings"][0]["verdict"], verdict, "{scenario}, seed {seed}: {file:#}");
            }
            assert_eq!(checked["files"][0]["operations"], checked["files"][1]["operations"], "{scenario}, seed {seed}");
            // On the same object, the culprit is the same too. The run's explanation names it
            // first.
            let finding = &checked["files"][0]["findings"][0];
            let story = run.stdout.lines().find(|line| line.starts_with("FAIL  ")).unwrap_or_default();
            if let (Some(key), Some(culprit)) = (finding["key"].as_str(), finding["culprit"]["process"].as_str())
                && story.contains(&format!(" {key} "))
            {
                assert!(story.contains(&format!(" {culprit}#")), "{story}\n{finding:#}");
                same += 1;
            }
            *(if verdict == "holds" { &mut passed } else { &mut violated }) += 1;
        }
    }
    assert!(
        passed >= 4 && violated >= 4 && same >= 3,
        "{passed} passed, {violated} did not, {same} for the same reason"
    );
    let to_stdout = shaketable(&["replay", "--full", "scenarios/raft/calm.toml", "--seed", "1", "--history", "-"]);
    assert!(to_stdout.stdout.starts_with("{\"history\":1,\"model\":"), "{}", to_stdout.stdout);
    assert_eq!(check_stdin(&[], to_stdout.stdout.as_bytes()).code, Some(0));
    let nowhere =
        shaketable(&["replay", "--full", "scenarios/raft/calm.toml", "--seed", "1", "--history", "missing/x"]);
    assert_eq!(nowhere.code, Some(2));
}

#[test]
fn what_the_page_shows_is_what_comes_out() {
    let page = fs::read_to_string(Path::new(ROOT).join("docs/guides/histories.md")).expect("text");
    let section = page.split("## Example").nth(1).expect("a section");
    let block = |language: &str| {
        let begin = section.split(&format!("```{language}\n")).nth(1).unwrap_or_else(|| panic!("no {language}"));
        begin.split("```").next().expect("a block")
    };
    let folder = folder("check-page");
    file(&folder, "mine.ndjson", block("json"));
    let (line, expected) = block("console").split_once('\n').expect("a command and its output");
    assert_eq!(line, "$ shaketable check mine.ndjson");
    let output = command(&["check", "mine.ndjson"])
        .env("COLUMNS", "100")
        .current_dir(&folder)
        .output()
        .expect("the program runs");
    assert_eq!(output.status.code(), Some(1));
    assert_eq!(String::from_utf8(output.stdout).expect("text").trim_end(), expected.trim_end());
}
