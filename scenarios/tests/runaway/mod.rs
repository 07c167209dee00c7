//! Tests of runaway code and of memory limits, with the protocols of the `runaway` example.

#[path = "../../../docs/examples/register/examples/runaway/protocols.rs"]
pub(crate) mod protocols;

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use serde_json::Value;

use crate::common::assert_contains as assert_has;
use crate::common::waiting::growing_budgets;
use crate::common::{self, Output};

/// Set if this target runs as the program of the example.
pub(crate) const WITHIN: &str = "SHAKETABLE_RUNAWAY";

pub(crate) const TESTS: &[(&str, fn())] = &[
    ("a_loop_is_reported_and_replayed", a_loop_is_reported_and_replayed),
    ("a_stack_overflow_works_with_every_command", a_stack_overflow_works_with_every_command),
    ("time_budgets_are_honoured", time_budgets_are_honoured),
    ("results_do_not_depend_on_threads_or_restarts", results_do_not_depend_on_threads_or_restarts),
    ("a_runaway_test_fails_and_others_pass", a_runaway_test_fails_and_others_pass),
    ("a_storm_is_a_violation_that_shrinks", a_storm_is_a_violation_that_shrinks),
    ("a_storm_names_its_message", a_storm_names_its_message),
    ("a_huge_scenario_is_refused", a_huge_scenario_is_refused),
    #[cfg(unix)]
    ("an_interrupt_names_the_runs_in_progress", an_interrupt_names_the_runs_in_progress),
    #[cfg(target_os = "linux")]
    ("exhausted_memory_is_inconclusive", exhausted_memory_is_inconclusive),
    #[cfg(target_os = "linux")]
    ("the_shipped_program_survives_a_ulimit", the_shipped_program_survives_a_ulimit),
    #[cfg(target_os = "linux")]
    ("a_limit_on_cpu_time_is_no_lack_of_memory", a_limit_on_cpu_time_is_no_lack_of_memory),
];

/// Returns a command that runs `program` in `folder`, under `ulimit -v` if `mib` is given.
fn limited(program: &Path, folder: &Path, mib: Option<u64>) -> Command {
    let mut command = Command::new(if mib.is_some() { Path::new("sh") } else { program });
    if let Some(mib) = mib {
        command.args(["-c", &format!("ulimit -c 0; ulimit -v {}; exec \"$0\" \"$@\"", mib << 10)]).arg(program);
    }
    command.current_dir(folder).stdin(Stdio::null()).env("COLUMNS", "1000").env("SHAKETABLE_PROGRESS", "none");
    command
}

fn example(folder: &Path, mib: Option<u64>, line: &str) -> Command {
    let mut command = limited(&env::current_exe().expect("this program"), folder, mib);
    command.args(line.split_whitespace()).env(WITHIN, "1");
    command
}

/// Runs a command, and asserts its exit code.
#[track_caller]
fn finish(command: &mut Command, code: i32) -> Output {
    let output = command.output().expect("the program runs");
    let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
    let output = Output { stdout: text(output.stdout), stderr: text(output.stderr), code: output.status.code() };
    assert_eq!(output.code, Some(code), "{command:?}\n{}{}", output.stdout, output.stderr);
    output
}

#[track_caller]
fn stdout(folder: &Path, line: &str, code: i32) -> String {
    finish(&mut example(folder, None, line), code).stdout
}

#[track_caller]
fn json(folder: &Path, line: &str, code: i32) -> Value {
    serde_json::from_str(&stdout(folder, &format!("{line} --format json"), code)).expect("only JSON")
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is no text"))
}

/// Returns the arguments of a printed command.
fn arguments(command: &Value) -> &str {
    text(command).split_once(" -- ").expect("a command of Cargo").1
}

fn scenario(protocol: &str, keys: &str, limits: &str) -> String {
    let nodes = if protocol == "task" { 1 } else { 3 };
    let head = format!("protocol = \"{protocol}\"\nnodes = {nodes}\nduration = \"500ms\"\nseeds = \"0..40\"");
    format!("{head}\n[{protocol}]\n{keys}\n[limits]\n{limits}\n")
}

/// Creates a folder with `scenarios/bad.toml`, and with `scenarios/a-good.toml`, which runs first.
fn folder(name: &str, bad: &str) -> PathBuf {
    let folder = common::folder(name);
    fs::create_dir(folder.join("scenarios")).expect("a folder");
    common::file(&folder, "scenarios/a-good.toml", &scenario("step", "one-in = 1_000_000", "").replace("40", "5"));
    common::file(&folder, "scenarios/bad.toml", bad);
    folder
}

const SHORT: &str = "compute = \"100ms\"";
const RECURSION: &str = "defect = \"recursion\"";

fn a_loop_is_reported_and_replayed() {
    for (protocol, keys) in [("step", ""), ("step", "in-invariant = true"), ("task", "")] {
        let folder = folder("runaway-loop", &scenario(protocol, keys, SHORT));
        let result = json(&folder, "run scenarios --jobs 1", 1);
        assert_eq!(result["scenarios"][0]["outcome"], "passed", "{result:#}");
        let violation = &result["scenarios"][1]["violations"][0];
        assert_eq!(violation["signature"], "runaway/infinite-loop", "{result:#}");
        let story = text(&violation["story"][0]);
        assert_has(story, &["within 100ms", &format!("event {} ", violation["events"]), "n1 handled a client request"]);
        assert_has(&stdout(&folder, arguments(&violation["reproduce"]), 1), &[story, "exactly as recorded"]);
    }
}

fn a_stack_overflow_works_with_every_command() {
    let crash = "[[fault]]\ncrash = { node = \"n2\", at = \"1ms\", for = \"5ms\" }\n";
    let folder = folder("runaway-stack", &(scenario("step", RECURSION, "") + crash));
    let result = json(&folder, "run scenarios/bad.toml --report report.md", 1);
    let violation = &result["scenarios"][0]["violations"][0];
    assert_has(&fs::read_to_string(folder.join("report.md")).expect("a report"), &["runaway/stack-overflow"]);
    let case = arguments(&violation["reproduce"]).strip_prefix("replay ").expect("a case");
    let trace = finish(&mut example(&folder, None, &format!("trace {case} --as json")), 0);
    assert_has(&trace.stderr, &[text(&violation["story"][0])]);
    let last: Value = serde_json::from_str(trace.stdout.lines().last().expect("events")).expect("JSON");
    assert_eq!((&last["id"], text(&last["kind"]), text(&last["node"])), (&violation["events"], "request", "n1"));
    let shrunk = json(&folder, &format!("shrink {case} --runs 10"), 75);
    assert_has(&stdout(&folder, arguments(&shrunk["reproduce"]), 1), &["still fails", "runaway/stack-overflow"]);
    stdout(&folder, &format!("blame {case} --samples 2 --points 2"), 0);
    stdout(&folder, &format!("regress add {case}"), 0);
    assert_has(&stdout(&folder, "regress run", 0), &["still fails"]);
    // The restarted worker cannot read the pipe again.
    let mut piped = example(&folder, None, "replay -");
    let (reader, mut writer) = std::io::pipe().expect("a pipe");
    writer.write_all(&fs::read(folder.join(case)).expect("a case")).expect("room in the pipe");
    drop(writer);
    assert_has(&finish(piped.stdin(reader), 1).stdout, &["the stack overflowed in event"]);
}

fn time_budgets_are_honoured() {
    let folder = folder("runaway-budget", &scenario("step", "", SHORT));
    let ci = json(&folder, "ci scenarios --for 1h --jobs 1 --fresh-from x --fresh 3 --junit junit.xml", 1);
    assert_has(&ci.to_string(), &["runaway/infinite-loop", "a-good.toml"]);
    assert_has(&fs::read_to_string(folder.join("junit.xml")).expect("a report"), &["runaway", "did not return"]);
    let hunt = "hunt scenarios/bad.toml --for 1h --from 0 --jobs 1 --strategy file --out hunt";
    assert_eq!(json(&folder, hunt, 1)["found"][0]["signature"], "runaway/infinite-loop");
    let resumed = finish(&mut example(&folder, None, &hunt.replace("--for 1h", "--runs 1")), 1).stderr;
    assert!(resumed.contains("already completed") && !resumed.contains(", 0 runs"), "{resumed}");
    // This budget is over before the watchdog notices the loop.
    let run = |(budget, compute): (String, String)| {
        common::file(&folder, "scenarios/bad.toml", &scenario("step", "", &format!("compute = \"{compute}\"")));
        let line = format!("ci scenarios/bad.toml --for {budget} --jobs 1");
        example(&folder, None, &line).output().expect("the program runs")
    };
    // On a loaded host, it can be over before the run begins, which exits with 3.
    let mut outputs = growing_budgets(300).zip(growing_budgets(700)).take(2).map(run);
    let output = outputs.find(|output| output.status.code() != Some(3)).expect("a verdict");
    assert_eq!(output.status.code(), Some(1));
    assert_has(&String::from_utf8_lossy(&output.stdout), &["runaway/infinite-loop"]);
}

fn results_do_not_depend_on_threads_or_restarts() {
    let folder = folder("runaway-threads", &scenario("task", &format!("{RECURSION}\none-in = 12"), ""));
    let result = json(&folder, "run scenarios --jobs 1", 1);
    let bad = &result["scenarios"][1];
    let seed = bad["violations"][0]["seed"].as_u64().expect("a seed");
    assert!(seed > 0 && bad["seeds"]["ran"] == seed + 1, "{bad:#}");
    assert_eq!(json(&folder, "run scenarios --jobs 3", 1), result);
    let unguarded =
        finish(example(&folder, None, "run scenarios/a-good.toml --format json").env("SHAKETABLE_GUARD", "off"), 0);
    assert_eq!(serde_json::from_str::<Value>(&unguarded.stdout).expect("JSON")["scenarios"][0], result["scenarios"][0]);
}

fn a_runaway_test_fails_and_others_pass() {
    let folder = folder("runaway-harness", &scenario("task", RECURSION, ""));
    assert_has(
        &stdout(&folder, "", 101),
        &["runaway/stack-overflow", "see the steps: cargo test", "1 passed; 1 failed"],
    );
    let expect = "[expect]\nverdict = { violation = \"runaway/stack-overflow\" }\n";
    common::file(&folder, "scenarios/bad.toml", &(scenario("task", RECURSION, "") + expect));
    assert_has(&stdout(&folder, "", 0), &["2 passed"]);
}

fn a_storm_is_a_violation_that_shrinks() {
    let folder = folder("runaway-multiplying", &scenario("step", "defect = \"storm\"", ""));
    let found = json(&folder, "run scenarios/bad.toml --seed 1", 1)["scenarios"][0]["violations"][0].take();
    assert_has(&found.to_string(), &["liveness/message-storm", "messages multiply", "`Gossip`"]);
    assert_has(&stdout(&folder, "replay scenarios/bad.toml --seed 1", 1), &["most of the `Gossip` traffic"]);
    // The exit code says that the budget has ended the search.
    let shrunk = stdout(&folder, "shrink scenarios/bad.toml --seed 1 --runs 5", 75);
    assert_has(&shrunk, &["SHRUNK", "liveness/message-storm"]);
}

fn a_storm_names_its_message() {
    // Estimating the size of large messages takes longer than a handler may, and is no stall.
    let large = ("payload = 262_144", "compute = \"500ms\"", "500 MB of messages");
    for (keys, limits, limit) in [("", "pending = 5_000", "5000 events"), large] {
        let unchecked = |keys: &str, limits| {
            scenario("step", &format!("defect = \"storm\"\n{keys}"), limits)
                + "\n[check]\ndisable = ['liveness/message-storm']"
        };
        let folder = folder("runaway-storm", &unchecked(keys, limits));
        let notice = json(&folder, "run scenarios/bad.toml --seed 1", 3)["scenarios"][0]["inconclusive"].take();
        assert_has(text(&notice["why"]), &[limit, "after event", "message is `Gossip`", "sent the most"]);
        if keys.is_empty() {
            assert_has(&stdout(&folder, arguments(&notice["reproduce"]), 3), &[text(&notice["why"])]);
            let human = stdout(&folder, "run scenarios/bad.toml --seed 1", 3);
            assert!(human.contains(text(&notice["reproduce"])) && !human.contains("milder"), "{human}");
            common::file(&folder, "wider.toml", &unchecked("", "pending = 12_000"));
            let trace = finish(&mut example(&folder, None, "trace wider.toml --seed 1 --to 1ms"), 0).stderr;
            assert_has(&trace, &["more than 12000 events", "the trace ends when 10000", "reproduce: "]);
            let hunted = json(&folder, "hunt scenarios/bad.toml --runs 1 --from 0 --strategy guided", 3);
            let notice = &hunted["scenarios"][0]["inconclusive"];
            assert_has(&stdout(&folder, arguments(&notice["reproduce"]), 3), &[text(&notice["why"])]);
        }
    }
}

#[cfg(unix)]
fn an_interrupt_names_the_runs_in_progress() {
    let folder = folder("runaway-interrupt", &scenario("step", "", "compute = \"3s\""));
    let mut command = example(&folder, None, "run scenarios --jobs 1 --format json");
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the program runs");
    common::waiting::wait_for_cpu_time(&mut child, std::time::Duration::from_millis(1000));
    assert!(Command::new("kill").arg(child.id().to_string()).status().expect("kill runs").success());
    let output = child.wait_with_output().expect("it ends");
    assert_has(&String::from_utf8_lossy(&output.stderr), &["in progress: scenarios/bad.toml seed 0"]);
    assert_eq!(output.status.code(), Some(130));
    // The restarted worker runs nothing, so this result comes from the journal.
    let result: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    assert_eq!(result["scenarios"][0]["outcome"], "passed", "{result:#}");
}

#[cfg(target_os = "linux")]
fn exhausted_memory_is_inconclusive() {
    let by_scenario = (None, "memory-mib = 300", "`memory-mib` in [limits] allows 300 MiB");
    for (mib, limits, allows) in [by_scenario, (Some(900), "", "`ulimit` allows 900 MiB")] {
        let leak = scenario("step", "defect = \"leak\"", limits);
        let folder = folder("runaway-memory", &leak);
        let run = |line: &str, code| finish(&mut example(&folder, mib, line), code).stdout;
        let result: Value = serde_json::from_str(&run("run scenarios --jobs 2 --format json", 3)).expect("JSON");
        assert_eq!(result["scenarios"][0]["outcome"], "passed", "{result:#}");
        let notice = &result["scenarios"][1]["inconclusive"];
        assert_has(text(&notice["why"]), &["out of memory in event", "n1 handled a client request", allows]);
        assert_has(&run(arguments(&notice["reproduce"]), 3), &[text(&notice["why"])]);
        assert_has(&run("trace scenarios/bad.toml --seed 0", 0), &["#1 "]);
    }
}

fn shipped(folder: &Path, mib: Option<u64>, line: &str) -> Command {
    let mut command = limited(Path::new(common::command(&[]).get_program()), folder, mib);
    command.args(line.split_whitespace());
    command
}

fn a_huge_scenario_is_refused() {
    let folder = common::folder("runaway-huge");
    fs::File::create(folder.join("huge.toml")).and_then(|file| file.set_len(1 << 30)).expect("a sparse file");
    assert_has(&finish(&mut shipped(&folder, None, "run huge.toml"), 2).stderr, &["limited to 16 MiB"]);
    fs::remove_file(folder.join("huge.toml")).expect("a file");
}

#[cfg(target_os = "linux")]
fn a_limit_on_cpu_time_is_no_lack_of_memory() {
    let folder = common::folder("runaway-cpu-time");
    common::file(&folder, "s.toml", "protocol = 'raft'\nnodes = 3\nduration = '10s'\n");
    for limit in ["-t 1", "-S -t 1"] {
        let mut command = limited(Path::new("sh"), &folder, None);
        command
            .args(["-c", &format!("ulimit -c 0; ulimit {limit}; exec \"$0\" run s.toml --seeds 0..10000000 --jobs 1")]);
        let output = finish(command.arg(common::command(&[]).get_program()), 3);
        assert_has(&output.stderr, &["inconclusive: the command reached the limit on CPU time", "`ulimit -t`"]);
        assert!(!output.stderr.contains("memory"), "{}", output.stderr);
    }
}

#[cfg(target_os = "linux")]
fn the_shipped_program_survives_a_ulimit() {
    const MIB: Option<u64> = Some(120);
    let folder = common::folder("runaway-ulimit");
    common::file(&folder, "long.toml", "protocol = \"raft\"\nnodes = 3\nduration = \"10h\"\n[clients]\ncount = 50\n");
    let output = finish(&mut shipped(&folder, MIB, "run long.toml --seed 0"), 3);
    assert_has(&output.stdout, &["out of memory", "see the steps: "]);

    // The reader does not predict the memory for the cells of one row.
    let write = |value: &str| format!("{{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":{value}}}\n");
    let pair = |value: &str| write(value) + &write(value).replace("invoke", "ok");
    common::file(&folder, "small.ndjson", &pair("1"));
    common::file(&folder, "large.csv", &format!("process,type,f,value\n{}\n", ",".repeat(15 << 20)));
    let output = finish(&mut shipped(&folder, MIB, "check small.ndjson large.csv --format json"), 3);
    assert_has(&output.stderr, &["large.csv", "ran out of memory"]);
    let result: Value = serde_json::from_str(&output.stdout).expect("JSON");
    assert_eq!(result["files"].as_array().map(Vec::len), Some(2), "{result:#}");

    common::file(&folder, "trace.ndjson", &format!("{{\"trace\":[{}[1]]}}\n", "[1],".repeat(3 << 20)));
    assert_has(&finish(&mut shipped(&folder, MIB, "trace trace.ndjson"), 3).stderr, &["inconclusive: ", "memory"]);
}
