//! Tests the command line as a user sees it: output, files, and exit codes.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It runs the program and reads its files.

#[cfg(unix)]
use std::os::unix::process::ExitStatusExt;
#[cfg(unix)]
use std::process::Stdio;

use serde_json::Value as Json;

use crate::common::{command, file, folder, shaketable};

/// Returns a scenario in which a leader is isolated. `head` comes first.
fn scenario(head: &str, rest: &str) -> String {
    format!("{head}\nnodes = 3\nduration = \"12s\"\n{rest}")
}

const TEN_MISTAKES: &str = r#"# Ten mistakes.
protocol = "raftt"
nodes = 0
duration = "30"
colour = "red"

[network]
loss = "101%"
dellay = "5ms"

[clients]
workload = "kvs"
count = "four"

[[fault]]
crash = { node = "leadr", every = "2s" }

[[fault]]
crsh = { node = "leader", every = "2s" }
"#;

#[test]
fn ten_mistakes_are_ten_diagnostics_and_exit_2() {
    let folder = folder("ten");
    let bad = file(&folder, "bad.toml", TEN_MISTAKES);
    let output = shaketable(&["run", &bad]);
    assert_eq!(output.code, Some(2), "{}", output.stderr);
    assert_eq!(output.stdout, "", "nothing runs while a file is bad");
    let errors = output.stderr.lines().filter(|line| line.starts_with("error")).count();
    assert_eq!(errors, 10, "{}", output.stderr);
    for named in ["`raft`", "`delay`", "`kv`", "`leader`", "`crash`", "bad.toml:2:", "bad.toml:19:"] {
        assert!(output.stderr.contains(named), "{named} is missing from\n{}", output.stderr);
    }
}

#[test]
fn what_cannot_be_run_says_why() {
    let folder = folder("cannot");
    let code = |args: &[&str]| shaketable(args).code;
    assert_eq!(code(&["run", folder.join("missing.toml").to_str().expect("text")]), Some(2));
    assert_eq!(code(&["run", folder.to_str().expect("text")]), Some(4), "a folder without scenarios tests nothing");
    assert_eq!(code(&["run", "--seeds", "9..3", "scenarios/raft/calm.toml"]), Some(2));
    assert_eq!(code(&["explain", "crsh"]), Some(2));
    assert!(shaketable(&["explain", "crsh"]).stderr.contains("crash"), "the nearest name is told");
    assert_eq!(code(&["frobnicate"]), Some(2));
    let last = u64::MAX.to_string();
    assert_eq!(code(&["run", "--seed", &last, "scenarios/raft/calm.toml"]), Some(2), "no range ends behind it");
}

#[test]
fn clients_that_never_complete_anything_are_not_green() {
    let folder = folder("dead");
    let dead =
        file(&folder, "dead.toml", &scenario("protocol = \"raft\"", "seeds = \"0..2\"\n[network]\nloss = \"100%\"\n"));
    let output = shaketable(&["run", &dead]);
    assert_eq!(output.code, Some(4), "{}{}", output.stdout, output.stderr);
    assert!(output.stdout.contains("the network loses 100% of the messages"), "{}", output.stdout);
}

#[test]
fn a_found_bug_is_saved_and_replays_exactly() {
    let folder = folder("found");
    let reads = "seeds = \"0..20\"\n[raft]\nelections = \"plain\"\n[clients]\nworkload = \"register\"\nkeys = 1\nreads = 90\n\
                 [[fault]]\nisolate = { node = \"leader\", every = [\"500ms\", \"2s\"], for = [\"500ms\", \"2s\"] }\n";
    let wrong = file(&folder, "wrong.toml", &scenario("protocol = \"raft/local-reads\"", reads));
    let out = folder.join("out");
    let found = shaketable(&["run", &wrong, "--out", out.to_str().expect("text")]);
    assert_eq!(found.code, Some(1), "a scenario that expects a pass fails: {}{}", found.stdout, found.stderr);
    let mut lines =
        found.stdout.split("\n\n").find(|part| part.starts_with("FAIL  ")).expect("a violation").lines().rev();
    let page =
        lines.next().and_then(|line| line.trim_start().strip_prefix("or open ")).expect("the last line names a page");
    let text = std::fs::read_to_string(page).expect("a page");
    assert!(text.starts_with("<!doctype html>") && text.contains("invariant/read-quorum: raft/local-reads, seed "));
    let last = lines.next().expect("output");
    let case = last.split_once("see the steps: shaketable replay ").expect("the last line but one reproduces it").1;
    let replayed = shaketable(&["replay", case]);
    assert_eq!(replayed.code, Some(1), "{}{}", replayed.stdout, replayed.stderr);
    assert!(replayed.stdout.contains("still fails"), "{}", replayed.stdout);
    // The same file without the bug: the correct protocol passes, and the replay says so.
    let text = std::fs::read_to_string(case).expect("a saved case");
    let right = file(&folder, "right.toml", &text.replace("raft/local-reads", "raft"));
    let fixed = shaketable(&["replay", &right]);
    assert!(!fixed.stdout.contains("still fails"), "{}", fixed.stdout);
    assert!(fixed.code == Some(0) || fixed.code == Some(5), "{:?}: {}", fixed.code, fixed.stdout);
    // A saved case is a scenario, and passes as long as the bug is there.
    let again = shaketable(&["run", case]);
    assert_eq!(again.code, Some(0), "{}{}", again.stdout, again.stderr);
}

#[test]
fn a_bug_that_gets_away_is_a_failure() {
    let folder = folder("away");
    let expect = "seeds = \"0..2\"\n[expect]\nverdict = { violation = \"linearizability\", within-seeds = 2 }\n";
    let harmless = file(&folder, "harmless.toml", &scenario("protocol = \"raft/local-reads\"", expect));
    let output = shaketable(&["run", &harmless]);
    assert_eq!(output.code, Some(1), "{}", output.stdout);
    assert!(output.stdout.contains("not caught"), "{}", output.stdout);
}

#[test]
fn a_trace_is_json_lines_with_a_head_and_a_foot() {
    let folder = folder("trace");
    let trace = folder.join("trace.ndjson");
    let trace = trace.to_str().expect("text");
    let output = shaketable(&["replay", "scenarios/raft/calm.toml", "--seed", "1", "--trace", trace]);
    assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
    let text = std::fs::read_to_string(trace).expect("a trace");
    let lines: Vec<Json> = text.lines().map(|line| serde_json::from_str(line).expect("a line of JSON")).collect();
    assert_eq!(lines[0]["seed"], 1);
    assert_eq!(lines[0]["trace"], 1);
    let last = lines.last().expect("a foot");
    assert_eq!(last["verdict"], "pass");
    assert!(output.stdout.contains(last["digest"].as_str().expect("a digest")), "{}", output.stdout);
    let ids: Vec<u64> = lines.iter().filter_map(|line| line["id"].as_u64()).collect();
    assert!(ids.len() > 1_000 && ids.windows(2).all(|pair| pair[0] < pair[1]));
    assert_eq!(
        shaketable(&["replay", "scenarios/raft/calm.toml", "--seed", "1", "--trace", "missing/x"]).code,
        Some(2)
    );
}

#[test]
#[cfg(unix)]
fn an_interrupt_keeps_what_is_done() {
    let mut command = command(&["run", "scenarios/raft/crashes.toml", "--seeds", "0..1000000", "--jobs", "2"]);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the program runs");
    crate::common::waiting::wait_for_cpu_time(&mut child, std::time::Duration::from_millis(700));
    let kill = std::process::Command::new("kill").args(["-INT", &child.id().to_string()]).status().expect("kill runs");
    assert!(kill.success());
    let output = child.wait_with_output().expect("it ends");
    assert_eq!(output.status.signal(), Some(2));
    let stdout = String::from_utf8(output.stdout).expect("text");
    assert!(stdout.contains("crashes.toml") && stdout.contains("\nINTERRUPTED  "), "{stdout}");
}

#[test]
fn the_schema_lists_and_explanations_are_printed_from_the_tables() {
    let schema: Json = serde_json::from_str(&shaketable(&["schema"]).stdout).expect("a schema");
    assert!(schema["properties"]["fault"].is_object(), "{schema}");
    for (what, named) in [
        ("protocols", "raft"),
        ("bugs", "raft/local-reads"),
        ("faults", "crash"),
        ("checks", "election-safety"),
        ("workloads", "counter"),
        ("models", "cas-register"),
        ("scenarios", "scenarios/raft/calm.toml"),
    ] {
        let output = shaketable(&["list", what]);
        assert_eq!(output.code, Some(0), "{what}: {}", output.stderr);
        assert!(output.stdout.contains(named), "{what}: {}", output.stdout);
    }
    for name in [
        "raft",
        "raft/local-reads",
        "crash",
        "linearizability",
        "kv",
        "network",
        "completed-ops",
        "leader",
        "cas-register",
    ] {
        let output = shaketable(&["explain", name]);
        assert!(output.code == Some(0) && output.stdout.len() > 60, "{name}: {}{}", output.stdout, output.stderr);
    }
}

#[test]
fn a_case_is_made_smaller_on_disk_and_goes_on_where_it_was() {
    let folder = folder("shrink");
    let scenario = concat!(env!("CARGO_MANIFEST_DIR"), "/negative/synod-learner-mixes-ballots.toml");
    let to = folder.join("small.toml");
    let small = to.to_str().expect("text");
    let fails = |seed: &String| shaketable(&["replay", scenario, "--seed", seed]).code == Some(1);
    let seed = (0..50).map(|seed: u32| seed.to_string()).find(fails).expect("a seed that fails");
    let shrink = |extra: &[&str]| {
        let words = ["shrink", scenario, "--seed", &seed, "--to", small, "--for", "5min", "-q"];
        shaketable(&[&words[..], extra].concat())
    };
    let begun = shrink(&["--runs", "5"]);
    assert_eq!(begun.code, Some(75), "{}", begun.stderr);
    let done = shrink(&["--format", "json"]);
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    let report: Json = serde_json::from_str(&done.stdout).expect("JSON");
    let (before, after) = (report["before"]["operations"].as_u64(), report["after"]["operations"].as_u64());
    assert!(before > Some(5) && after <= Some(1), "{report}");
    assert_eq!(report["right"], "pass", "the right protocol is shown what is left, too");
    let replayed = shaketable(&["replay", small]);
    assert_eq!(replayed.code, Some(1));
    assert!(replayed.stdout.contains("still fails, exactly as recorded: invariant/chosen-by-majority"));
    // The file of another case is not overwritten, and a seed that passes cannot be shrunk.
    let other = std::fs::read_to_string(scenario).expect("a shipped scenario");
    file(&folder, "small.toml", &other);
    assert_eq!(shrink(&[]).code, Some(2));
    let right = concat!(env!("CARGO_MANIFEST_DIR"), "/synod/calm.toml");
    let passes = shaketable(&["shrink", right, "--seed", "1", "--to", small]);
    assert!(passes.code == Some(2) && passes.stderr.contains("does not fail: pass"), "{}", passes.stderr);
}

#[test]
#[ignore = "nightly"]
fn what_a_seed_draws_by_a_strategy_is_reproduced_with_it() {
    let folder = folder("strategy");
    let scenario = "scenarios/negative/synod-value-by-count.toml";
    let out = folder.to_str().expect("text");
    let run = shaketable(&["run", scenario, "--strategy", "swarm", "--out", out, "--format", "json"]);
    let report: Json = serde_json::from_str(&run.stdout).expect("JSON");
    let found = report["scenarios"][0]["violations"].as_array().expect("violations");
    let found =
        found.iter().find(|found| found["right-protocol"] == false).unwrap_or_else(|| panic!("nothing in {report}"));
    let command = found["reproduce"].as_str().expect("a command");
    let words: Vec<&str> = command.split(' ').skip(1).collect();
    assert!(command.starts_with("shaketable replay") && command.ends_with(" --strategy swarm"), "{command}");
    let digest = found["digest"].as_str().expect("a digest");
    let again = shaketable(&[&words[..], &["--full"]].concat());
    assert!(again.code == Some(1) && again.stdout.contains(digest), "{}{}", again.stdout, again.stderr);
    let otherwise = shaketable(&[&words[..4], &["--full"]].concat());
    assert!(!otherwise.stdout.contains(digest), "without the strategy it is another run: {}", otherwise.stdout);
    // Commands that continue from this case draw the same.
    let small = folder.join("small.toml");
    let shrink = [&["shrink"][..], &words[1..], &["--to", small.to_str().expect("text"), "--runs", "1"]].concat();
    assert_eq!(shaketable(&shrink).code, Some(75));
    let blame = [&["blame"][..], &words[1..], &["--samples", "10", "--points", "2", "--format", "json"]].concat();
    let blamed: Json = serde_json::from_str(&shaketable(&blame).stdout).expect("JSON");
    assert_eq!(blamed["signature"], found["signature"]);
    let case = shaketable(&["replay", small.to_str().expect("text"), "--strategy", "swarm"]);
    assert!(case.code == Some(2) && case.stderr.contains("omit `--strategy swarm`"), "{}", case.stderr);
}

#[test]
fn where_nothing_can_be_kept_is_said_before_anything_runs() {
    let folder = folder("kept-nowhere");
    let occupied = file(&folder, "occupied", "");
    let calm = "scenarios/raft/calm.toml";
    for args in [&["run", calm][..], &["run", calm, "--shard", "1/2"], &["ci", calm]] {
        let output = shaketable(&[args, &["--out", &format!("{occupied}/below")]].concat());
        assert_eq!((output.code, output.stdout.as_str()), (Some(2), ""), "{args:?}: {}", output.stderr);
        assert!(output.stderr.contains("error: cannot write to "), "{args:?}: {}", output.stderr);
    }
}

#[test]
fn a_replay_draws_what_is_not_linearizable() {
    for (case, draws) in [("raft-local-reads-linearizability-read", true), ("raft-forgets-vote-election-safety", false)]
    {
        let replayed = shaketable(&["replay", "--full", &format!("scenarios/regressions/{case}.toml")]);
        assert_eq!(replayed.code, Some(1), "{}", replayed.stderr);
        assert_eq!(replayed.stdout.contains('╞'), draws, "{}", replayed.stdout);
    }
}

#[test]
fn blame_without_time_says_that_nothing_was_measured() {
    let case = "scenarios/regressions/synod-value-by-count-p2b.toml";
    let output = shaketable(&["blame", case, "--for", "0s"]);
    assert_eq!(output.code, Some(3), "{}{}", output.stdout, output.stderr);
    assert!(output.stdout.contains(": the time limit expired before"), "{}", output.stdout);
}

/// Of these faults only the last can strike.
const IDLE_FAULTS: &str = r#"
protocol = "raft"
nodes    = 3
duration = "2s"
seeds    = "0..4"
fault    = [
    { crash = { node = "leader", every = "1ms", until = "5ms" } },
    { crash = { node = "all", at = "1s", max-down = "minority" } },
    { pause = { node = "it", after = "transfers-completed" } },
    { pause = { node = "it", when = { role = "leader" }, until = "1ms" } },
    { pause = { node = "n1", at = "1s", for = "10ms" } },
]
"#;

#[test]
fn a_fault_that_never_struck_is_told_with_its_reason_and_is_required() {
    let folder = folder("never-struck");
    let out = folder.to_str().expect("text");
    let waived = format!("{IDLE_FAULTS}[expect]\nevery-fault-strikes = false\n");
    let warned = shaketable(&["run", &file(&folder, "idle.toml", &waived)]);
    assert_eq!(warned.code, Some(0), "{}", warned.stderr);
    let told: Vec<&str> = warned.stdout.lines().filter(|line| line.starts_with("  fault ")).collect();
    let reasons = ["no node had the target's role", "`max-down`", "never fired", "`until`"];
    assert!(told.len() == 4 && told.iter().zip(reasons).all(|(line, reason)| line.contains(reason)), "{told:?}");
    let path = file(&folder, "idle.toml", IDLE_FAULTS);
    let demanded = shaketable(&["run", &path, "--jobs", "100_000"]);
    assert!(
        demanded.code == Some(4) && demanded.stdout.contains("fault 1 (crash) was never injected"),
        "{}",
        demanded.stdout
    );
    for shard in ["1/2", "2/2"] {
        shaketable(&["run", &path, "--shard", shard, "--out", out]);
    }
    assert_eq!(shaketable(&["merge", out]).stdout, demanded.stdout);
}

#[test]
fn lines_fit_a_narrow_terminal_and_lose_no_word() {
    let folder = folder("narrow");
    file(&folder, "faults-that-never-strike.toml", IDLE_FAULTS);
    for args in [&["run", "."][..], &["list", "bugs"], &["list", "models"], &["explain", "raft"], &["explain", "crash"]]
    {
        let printed = |columns: &str| {
            let output = command(args).current_dir(&folder).env("COLUMNS", columns).output().expect("the program runs");
            String::from_utf8(output.stdout).expect("text")
        };
        let (narrow, unlimited) = (printed("64"), printed("0"));
        let words = |text: &str| {
            let mut lines = Vec::from_iter(text.lines().map(str::to_owned));
            // The second half of a split table of figures continues the lines of the first.
            let find = |head: &str| lines.iter().position(|line| line.starts_with(head));
            if let (Some(first), Some(second)) = (find("succeeded "), find("failover ").or(find("outage "))) {
                for row in 0..second - first - 1 {
                    let rest = std::mem::take(&mut lines[second + row]);
                    lines[first + row] += &format!(" {rest}");
                }
            }
            Vec::from_iter(lines.join(" ").split_whitespace().map(str::to_owned))
        };
        assert!(narrow != unlimited && words(&narrow) == words(&unlimited), "{narrow}");
        assert_eq!(narrow.lines().find(|line| line.chars().count() > 64), None, "{args:?}");
    }
}

#[test]
#[cfg(unix)]
fn a_file_name_sends_no_command_to_the_terminal() {
    let directory = folder("escapes");
    let name = "a\x1b[2J\x1b[35m\r\x07\u{9b}.toml";
    file(&directory, name, "protocol = 'raft'\nnodes = 1\nduration = '500ms'\nseeds = '0..1'");
    let output = |args: &[&str]| {
        let output = command(args).current_dir(&directory).output().expect("it runs");
        String::from_utf8([output.stdout, output.stderr].concat()).expect("text")
    };
    for args in [&["run", name][..], &["replay", name, "--seed=0"], &["check", name], &["list", "scenarios", "."]] {
        let text = output(args);
        assert!(text.contains("[2J") && !text.contains(['\x1b', '\r', '\x07', '\u{9b}']), "{args:?}: {text:?}");
    }
    let json = command(&["run", name, "--format=json"]).current_dir(&directory).output().expect("it runs").stdout;
    assert_eq!(serde_json::from_slice::<serde_json::Value>(&json).expect("JSON")["scenarios"][0]["name"], name);
    let coloured = output(&["run", name, "--color=always"]);
    assert!(coloured.contains("\x1b[32mPASS") && !coloured.contains("\x1b[2J"), "{coloured:?}");
}
