//! Tests the debugging aids: reports of panics, logs in traces, printing, breakpoints and the
//! detection of nondeterminism.

pub(crate) mod faulty;
mod flushing;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use crate::common::assert_contains as has_all;
use flushing::{a_store_that_serves_only_reads_has_not_recovered, only_a_sync_before_the_response_is_a_fix_sampled};
use serde_json::Value;

/// Set if this target runs as [`faulty::program`]. The value is its argument.
pub(crate) const WITHIN: &str = "SHAKETABLE_FAULTY";

macro_rules! tests {
    ($($(#[$only:meta])* $test:ident),* $(,)?) => {
        pub(crate) const TESTS: &[(&str, fn())] = &[$($(#[$only])* (concat!("debugging::", stringify!($test)), $test)),*];
    };
}

tests![
    a_panic_shows_its_event_with_the_effects_so_far,
    a_saved_panic_replays_with_a_backtrace_and_shrinks,
    a_panic_that_needs_a_fault_is_an_ordinary_failure,
    a_case_whose_digest_covers_only_its_panic_still_fails,
    a_tolerated_fault_excuses_no_panic,
    logs_appear_beside_their_events,
    logs_are_not_evaluated_without_a_trace,
    a_logger_and_a_subscriber_of_the_user_keep_working,
    #[cfg(unix)]
    printing_leaves_results_intact,
    #[cfg(unix)]
    a_breakpoint_without_a_debugger_is_an_error,
    every_seed_runs_twice_on_request,
    a_report_of_nondeterminism_has_the_field_and_the_usual_causes,
    a_stalled_server_fails_after_the_heal,
    a_store_that_serves_only_reads_has_not_recovered,
    only_a_sync_before_the_response_is_a_fix_sampled,
];

struct Project {
    folder: PathBuf,
    variables: Vec<(&'static str, &'static str)>,
}

#[derive(Debug)]
struct Output {
    code: i32,
    stdout: String,
    stderr: String,
}

impl Project {
    /// Creates a folder with the scenario `scenarios/it.toml`.
    fn new(name: &str, protocol: &str, rest: &str) -> Project {
        let folder = crate::common::folder(&format!("debugging-{name}"));
        let text = format!("protocol = \"{protocol}\"\nnodes = 1\nduration = \"300ms\"\nseeds = \"0..8\"\n{rest}");
        fs::create_dir(folder.join("scenarios")).expect("a folder");
        fs::write(folder.join("scenarios/it.toml"), text).expect("a file");
        Project { folder, variables: Vec::new() }
    }

    fn with(mut self, variable: &'static str, value: &'static str) -> Project {
        self.variables.push((variable, value));
        self
    }

    fn run(&self, line: &str) -> Output {
        let mut command = Command::new(env::current_exe().expect("this program"));
        command.args(line.split(' ')).current_dir(&self.folder).stdin(Stdio::null());
        command.env_remove("COLUMNS").env_remove("SHAKETABLE_LOG").env("SHAKETABLE_JOBS", "1").env(WITHIN, "plain");
        let output = command.envs(self.variables.clone()).output().expect("the program runs");
        let text = |bytes| String::from_utf8(bytes).expect("the program prints UTF-8");
        let code = output.status.code().expect("an exit code");
        Output { code, stdout: text(output.stdout), stderr: text(output.stderr) }
    }

    /// Returns the lines of the trace of seed 0, with header and footer.
    fn trace(&self) -> Vec<Value> {
        let output = self.run("replay scenarios/it.toml --seed 0 --trace -");
        output.stdout.lines().map(|line| line.parse().unwrap_or_else(|_| panic!("{output:?}"))).collect()
    }
}

/// Returns the notes of the events that have one with this text.
fn notes_beside<'a>(trace: &'a [Value], text: &str) -> Vec<Vec<&'a str>> {
    let notes = |line: &'a Value| line["effects"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    trace.iter().map(notes).filter(|notes: &Vec<&str>| notes.iter().any(|note| note.contains(text))).collect()
}

fn a_panic_shows_its_event_with_the_effects_so_far() {
    let request = "n1 receives request";
    for (protocol, kind, story) in [
        ("sync/panic", "request", &[request, "quota of 5 exceeded", "→ counted", "→ writes", "faulty: 5 requests"][..]),
        ("async/panic", "request", &[request, "quota of 5 exceeded", "→ counted"]),
        ("sync/boot", "boot", &["In event 1: n1 starts", "no configuration", "→ booting"]),
        ("sync/milestone", "request", &[request, "→ reached undeclared"]),
    ] {
        let project = Project::new("panic", protocol, "");
        let output = project.run("run scenarios/it.toml --seed 0");
        assert_eq!(output.code, 1, "{output:?}");
        has_all(&output.stdout, story);
        assert!(output.stdout.matches("set timer").count() <= 1, "{}", output.stdout);
        let trace = project.trace();
        let last = &trace[trace.len() - 2];
        assert!(last["kind"] == kind && last["node"] == "n1" && last["panic"].is_string(), "{last}");
        assert_eq!(trace[trace.len() - 1]["events"], last["id"]);
        has_all(&output.stdout, &[&format!("In event {}:", last["id"])]);
    }
}

fn a_saved_panic_replays_with_a_backtrace_and_shrinks() {
    let project = Project::new("backtrace", "sync/panic", "");
    let output = project.run("run scenarios/it.toml --seed 0");
    let case =
        output.stdout.split_whitespace().find(|word| word.starts_with("shaketable-out") && word.ends_with(".toml"));
    let case = case.expect("a saved case");
    let replay = project.run(&format!("replay {case}"));
    has_all(&replay.stdout, &["exactly as recorded", "panics: quota"]);
    let (_, frames) = replay.stdout.split_once("Backtrace:").expect("a backtrace");
    has_all(frames, &["check_quota", "on_request"]);
    assert!(!frames.contains("panicking") && !frames.contains("world"), "{frames}");
    let saved = fs::read_to_string(project.folder.join(case)).expect("the case");
    assert!(!saved.contains("check_quota") && !output.stdout.contains("check_quota"));
    // The limit ends the search, and the smallest case so far is saved.
    assert_eq!(project.run(&format!("shrink {case} --runs 300")).code, 75);
    let shrunk = project.run(&format!("replay {}", case.replace(".toml", "-shrunk.toml")));
    has_all(&shrunk.stdout, &["exactly as recorded"]);

    // As a program of its own, it is called by its path.
    let project = Project::new("path", "sync/panic", "").with(WITHIN, "main");
    let output = Command::new(env::current_exe().expect("this program"))
        .args(["run", "--seed", "0"])
        .current_dir(&project.folder)
        .env_remove("CARGO")
        .envs(project.variables)
        .output();
    assert_eq!(output.expect("the program runs").status.code(), Some(1));
    let program = env::current_exe().expect("this program");
    let name = Path::new(program.file_name().expect("a name")).display();
    let saved = fs::read_to_string(project.folder.join(case)).expect("the case");
    has_all(&saved, &[&format!("pass this file to {name} replay")]);
}

/// `sync/amnesia` panics at the restart. The other fault is active then, but is not needed.
const EARLY_CRASH: &str = "[[fault]]\ncrash = { node = 'n1', at = '30ms', for = '5ms', max-down = 'any' }\n\
                           [[fault]]\nclock-drift = { node = 'n1', at = '1ms', by = '1%' }\n";

fn a_panic_that_needs_a_fault_is_an_ordinary_failure() {
    let project = Project::new("needs-fault", "sync/amnesia", EARLY_CRASH);
    has_all(&project.run("replay scenarios/it.toml --seed 0").stdout, &["fault  crash n1", "panicked"]);
    has_all(&project.run("replay scenarios/it.toml --seed 0 --full").stdout, &["clock-drift", "crash"]);
    let shrunk = project.run("shrink scenarios/it.toml --seed 0 --runs 300 -o small.toml").stdout;
    has_all(&shrunk, &["SHRUNK  2 faults, 7 operations →", "crash n1", "read k1"]);
    assert_eq!(shrunk.matches("7 operations").count(), 1, "{shrunk}");
    has_all(&project.run("replay small.toml").stdout, &["records are missing", "exactly as recorded"]);
    // The last fork follows the panic.
    let blame = project.run("blame small.toml");
    assert!(blame.stdout.contains("continuations") && !blame.stderr.contains("panicked"), "{blame:?}");
}

/// Earlier releases saved such cases.
fn a_case_whose_digest_covers_only_its_panic_still_fails() {
    let project = Project::new("older-panic", "sync/amnesia", EARLY_CRASH);
    let output = project.run("run scenarios/it.toml --seed 0").stdout;
    let case = output.split_whitespace().find(|word| word.starts_with("shaketable-out") && word.ends_with(".toml"));
    let text = fs::read_to_string(project.folder.join(case.expect("a saved case"))).expect("the case");
    let digest = text.lines().find(|line| line.starts_with("digest")).expect("a digest");
    fs::write(project.folder.join("old.toml"), text.replace(digest, "digest = '0123456789abcdef'")).expect("a file");
    let output = project.run("regress run old.toml");
    assert!(output.code == 0 && output.stdout.contains("still fails"), "{output:?}");
}

fn a_tolerated_fault_excuses_no_panic() {
    let faults = "[check]\nlinearizable = false\n\
                  [[fault]]\nignore-sync = { node = \"n1\", at = \"30ms\", for = \"200ms\" }\n[[fault]]\n\
                  crash = { node = \"n1\", at = \"140ms\", for = \"10ms\", disk = \"lose-unsynced\", max-down = \"any\" }\n";
    for (protocol, code) in [("sync/amnesia", 4), ("robust", 1)] {
        let output = Project::new("excuse", protocol, faults).run("replay scenarios/it.toml --seed 0");
        assert_eq!(output.code, code, "{output:?}");
    }
}

fn logs_appear_beside_their_events() {
    // A fault that may excuse a violation makes an untraced run precede the traced one.
    for faults in ["", "[[fault]]\nclock-jump = { node = \"n1\", at = \"200ms\", by = \"+1ms\" }\n"] {
        let project = Project::new("logs", "sync/logs", faults);
        let trace = project.trace();
        assert_eq!(notes_beside(&trace, "is up"), [["INFO own::debugging::faulty: n1 is up", "booting"]]);
        let [notes] = &notes_beside(&trace, "serving")[..] else { panic!("{trace:?}") };
        let expected = [
            "DEBUG own::debugging::faulty: request 5 of many",
            "INFO own::debugging::faulty: serve{node=n1}: serving requests=5",
        ];
        assert_eq!(notes[..2], expected);
        has_all(&project.run("trace scenarios/it.toml --seed 0").stdout, &expected);
        let silent = Project::new("no-logs", "sync", faults).trace();
        assert_eq!(trace[trace.len() - 1]["digest"], silent[silent.len() - 1]["digest"]);
    }
    let shown = Project::new("log-routine", "sync/chatty", "").run("trace scenarios/it.toml --seed 0 --kind timer");
    has_all(&shown.stdout, &["tick 3", "… and 4 more", "set timer 4"]);
    assert_eq!(shown.stdout.matches("fires timer").count(), 1, "{}", shown.stdout);
    let trace = Project::new("log-levels", "sync/logs", "").with("SHAKETABLE_LOG", "off,own::debugging=trace").trace();
    assert_eq!(notes_beside(&trace, "a detail").len(), 1);
    let trace = Project::new("log-levels", "sync/logs", "").with("SHAKETABLE_LOG", "warn").trace();
    assert_eq!(notes_beside(&trace, "faulty").len(), 0);
}

fn logs_are_not_evaluated_without_a_trace() {
    let project = Project::new("log-cost", "sync/logs", "");
    let untraced = project.run("run scenarios/it.toml");
    assert!(untraced.code == 0 && !untraced.stderr.contains("evaluated"), "{untraced:?}");
    has_all(&project.run("trace scenarios/it.toml --seed 0").stderr, &["evaluated"]);
}

fn a_logger_and_a_subscriber_of_the_user_keep_working() {
    let global = Project::new("own-logger", "sync/logs", "").with(WITHIN, "global");
    has_all(&global.run("run scenarios/it.toml").stderr, &["own logger: n1 is up", "own subscriber: own::debugging"]);
    assert_eq!(notes_beside(&global.trace(), "serving").len(), 1);
    let shared = Project::new("shared-logger", "sync/logs", "").with(WITHIN, "shared");
    let output = shared.run("replay scenarios/it.toml --seed 0 --trace -");
    has_all(&output.stdout, &["n1 is up", "request 5 of many"]);
    assert_eq!(output.stderr.matches("own logger").count(), 1, "{}", output.stderr);
}

#[cfg(unix)]
fn printing_leaves_results_intact() {
    let project = Project::new("prints", "sync/prints", "");
    let output = project.run("run scenarios/it.toml --format json");
    assert!(output.stdout.parse::<Value>().is_ok() && output.stderr.contains("printed"), "{output:?}");
    std::os::unix::fs::symlink("/dev/fd/1", project.folder.join("stdout")).expect("a link");
    for line in [
        "replay scenarios/it.toml --seed 0 --trace -",
        "replay scenarios/it.toml --seed 0 --history stdout",
        "-Zunstable-options --format json",
    ] {
        let output = project.run(line);
        let json = output.stdout.lines().take_while(|line| line.parse::<Value>().is_ok());
        assert!(json.count() > 2 && !output.stdout.contains("printed"), "{output:?}");
        assert!(!output.stdout.contains("unfinished"), "{output:?}");
    }
    let output = project.run("replay scenarios/it.toml --seed 0 --page run.html");
    assert_eq!(output.stderr, "printed\nunfinished");
}

#[cfg(unix)]
fn a_breakpoint_without_a_debugger_is_an_error() {
    let project = Project::new("break", "sync", "");
    let output = project.run("replay scenarios/it.toml --seed 0 --break-at 5");
    assert_eq!(output.code, 2, "{output:?}");
    has_all(&output.stderr, &["needs a debugger", "rust-gdb -ex run --args", "--seed 0 --break-at 5"]);
    let output = Project::new("break-late", "sync/boot", "").run("replay scenarios/it.toml --seed 0 --break-at 2");
    assert!(output.code == 2 && output.stderr.contains("the run has 1 event"), "{output:?}");
    let events = project.trace().last().expect("a footer")["events"].as_u64().expect("a number");
    let output = project.run(&format!("replay scenarios/it.toml --seed 0 --break-at {}", events + 2));
    assert!(output.code == 2 && output.stderr.contains("cannot stop before event"), "{output:?}");
}

fn every_seed_runs_twice_on_request() {
    let once = Project::new("once", "sync/rare", "");
    assert_eq!(once.run("run scenarios/it.toml").code, 0);
    let output = once.run("run scenarios/it.toml --twice");
    assert_eq!(output.code, 5, "{output:?}");
    has_all(&output.stdout, &["is \"cancel timer 1\", then \"cancel timer 2\""]);
    assert_eq!(once.run("replay scenarios/it.toml --seed 4").code, 5);
    let twice = Project::new("twice", "sync/rare", "twice = true\n");
    // The server keeps nothing on its disk, so a generated crash would be another failure.
    let hunt = "hunt scenarios --runs 8 --from 0 --strategy file";
    for (line, code) in [("run scenarios/it.toml", 5), ("shaketable ci", 5), (hunt, 5), ("it", 101)] {
        let output = twice.run(line);
        assert!(output.code == code && output.stdout.contains("nondeterministic"), "{line}: {output:?}");
    }
}

fn a_report_of_nondeterminism_has_the_field_and_the_usual_causes() {
    let output = Project::new("hash", "sync/hash", "").run("run scenarios/it.toml --seed 0");
    assert_eq!(output.code, 5, "{output:?}");
    has_all(&output.stdout, &["difference  effects[", "HashMap", "Instant::now", "select!", "thread_rng", "statics"]);
}

fn a_stalled_server_fails_after_the_heal() {
    let heal = "[heal]\nat = \"2s\"\nwithin = \"2s\"\n";
    let project = Project::new("stalls", "async/stalls", heal);
    let scenario = project.folder.join("scenarios/it.toml");
    let text = fs::read_to_string(&scenario).expect("the scenario").replace("300ms", "4s");
    fs::write(&scenario, &text).expect("a file");
    let output = project.run("run scenarios/it.toml --seed 0");
    assert!(output.code == 1 && output.stdout.contains("liveness"), "{output:?}");
    fs::write(&scenario, text.replace(heal, "")).expect("a file");
    let output = project.run("run scenarios/it.toml --seed 0");
    assert!(output.code == 1 || output.stdout.contains("not tested"), "{output:?}");
}
