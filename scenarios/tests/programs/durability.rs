//! Power loss, disk faults and crash points, with a store that can make each classic mistake.

use std::fs;
use std::os::unix::fs::MetadataExt;

use serde_json::Value;

use super::exit_codes::NOTHING_FOUND;
use crate::common::file;
use crate::programs::project::{Project, machines_with};
use crate::scale::scaled;

pub(crate) fn scenario(style: &str, file_system: &str, faults: &[&str]) -> String {
    let faults: String = faults.iter().map(|fault| format!("[[fault]]\n{fault}\n")).collect();
    format!(
        r#"protocol = "program"
nodes = 1
duration = "1500ms"
seeds = "0..2"

[program]
command = "./durable {style}"
file-system = "{file_system}"
log.ready = "ready"

[clients]
command = "./durable client"
workload = "register"
count = 1
keys = 2
pause = "30ms"

{faults}"#
    )
}

pub(crate) fn crash(disk: &str, when: &str) -> String {
    format!(r#"crash = {{ node = "n1", disk = "{disk}", max-down = "any", for = "10ms", {when} }}"#)
}

/// Runs these seeds with power losses at any time, and right after a sync.
fn with_power_losses(project: &Project, style: &str, file_system: &str, seeds: &str, code: i32) -> String {
    let aimed =
        (1..6).map(|step| crash("lose-unsynced", &format!(r#"after = "after-sync", since = "{}ms""#, step * 500)));
    let faults: Vec<String> = aimed.chain([crash("torn", r#"every = ["100ms", "600ms"]"#)]).collect();
    let text = scenario(style, file_system, &faults.iter().map(String::as_str).collect::<Vec<_>>());
    project.run(&text.replacen("1500ms", "5s", 1).replace("0..2", seeds), code)
}

fn run(project: &Project, style: &str, file_system: &str, faults: &[String], code: i32) -> String {
    project.run(&scenario(style, file_system, &faults.iter().map(String::as_str).collect::<Vec<_>>()), code)
}

#[test]
fn correct_stores_survive_power_losses_on_both_file_systems_sampled() {
    // Seed 1 loses unsynced writes, and exposes each store that lacks a sync.
    let (project, seeds) = (Project::new("durable", "correct"), scaled("1..2", "0..12"));
    for (style, file_system) in [("rename", "ext4"), ("rename", "posix"), ("o-sync", "posix"), ("msync", "posix")] {
        let report = with_power_losses(&project, style, file_system, seeds, 0);
        assert!(style != "rename" || report.replace("\n         ", "").contains("records-lost "), "{report}");
    }
}

#[test]
fn a_missing_sync_is_caught_and_the_report_lists_what_was_lost() {
    let project = Project::new("durable", "missing");
    for (style, lost) in
        [("no-sync", "writes to k"), ("no-msync", "write to k"), ("no-directory-sync", "rename next to k")]
    {
        let report = run(&project, style, "ext4", &[crash("lose-unsynced", r#"at = "800ms""#)], 1);
        for expected in ["  linearizability/", "a power loss of n1 at 800ms undid", lost, "ext4 with default options"] {
            assert!(report.contains(expected), "{report}");
        }
        run(&project, style, "ext4", &[crash("keep-unsynced", r#"at = "800ms""#)], 0);
    }
}

#[test]
fn a_rename_before_the_sync_is_caught_and_needs_the_posix_model_sampled() {
    let (project, seeds) = (Project::new("durable", "rename"), scaled("1..2", "0..12"));
    let report = with_power_losses(&project, "rename-before-sync", "posix", "1..2", 1);
    assert!(report.contains("this needs the POSIX model; the same run passes on ext4"), "{report}");
    with_power_losses(&project, "rename-before-sync", "ext4", seeds, 0);
}

#[test]
fn an_ignored_sync_error_is_caught_and_an_exit_after_one_is_not_a_violation() {
    let project = Project::new("durable", "errors");
    let faults =
        [r#"fail-sync = { node = "n1", at = "500ms", for = "300ms" }"#.to_owned(), crash("torn", r#"at = "800ms""#)];
    assert!(run(&project, "ignored-sync-error", "ext4", &faults, 1).contains("that a failed sync had dropped"));
    run(&project, "rename", "ext4", &faults, 0);
}

#[test]
fn every_route_to_durability_counts() {
    let project = Project::new("routes", "all");
    let text = scenario("", "ext4", &[&crash("lose-unsynced", r#"at = "3s""#)]).replace("1500ms", "5s");
    let text = text.replace("./durable client", "sleep 9").replace("./durable ", "./routes");
    file(&project.0, "s.toml", &text.replace("log.ready = \"ready\"", "heal = false"));
    project.expect(&["inspect", "s.toml", "--seed=0", "--export=out"], 0);
    let files: Vec<_> = fs::read_dir(project.0.join("out/n1")).expect("a directory").flatten().collect();
    assert_eq!(files.len(), 1106);
    for file in files {
        let (name, content) = (file.file_name(), fs::read(file.path()).expect("a readable file"));
        let expected = name.to_str().and_then(|name| name.split('-').next()).expect("a name").replace("zero", "\0\0\0");
        assert_eq!((content, file.metadata().expect("a file").mode() & 0o600), (expected.into(), 0o600), "{name:?}");
    }
}

#[test]
fn a_crash_right_after_the_first_boot_does_not_wipe_the_disk() {
    let early = crash("torn", r#"at = "100us""#);
    let faults = [r#"slow-disk = { node = "n1", by = "50ms", at = "0s", for = "1ms" }"#.to_owned(), early];
    let faults = [&faults[..], &[crash("keep-unsynced", r#"at = "300ms""#)]].concat();
    let text = scenario("rename", "posix", &faults.iter().map(String::as_str).collect::<Vec<_>>());
    // Each seed tears the first writes differently.
    Project::new("durable", "early").run(&text.replace("1500ms", "600ms").replace("0..2", "0..12"), 0);
}

#[test]
fn writeback_saves_old_writes() {
    let project = Project::new("durable", "writeback");
    for style in ["no-sync", "no-msync"] {
        let script = "count = 1\nscript = [\"c1 100ms write k1 7\", \"c1 2800ms read k1\"]";
        let late = scenario(style, "ext4", &[&crash("lose-unsynced", r#"at = "2500ms""#)]);
        let late = late.replace("count = 1\nkeys = 2\npause = \"30ms\"", script).replace("0..2", "0..1");
        let late = late.replace("1500ms", "5s");
        project.run(&late, 1);
        project.run(&late.replace("[program]", "[program]\nwriteback = \"2s\""), 0);
    }
}

#[test]
fn each_disk_fault_takes_effect() {
    let project = Project::new("durable", "faults");
    let trace = |faults: &[&str]| {
        project.trace(
            &scenario("rename", "ext4", faults).replace("[program]", "[program]\nupgrade = \"./durable o-sync\""),
        )
    };
    let (calm, restart) = (trace(&[]), crash("keep-unsynced", r#"at = "800ms""#));
    for (fault, line) in [
        (r#"full-disk = { node = "n1", at = "200ms", for = "200ms" }"#, "open: No space left on device"),
        (r#"fail-sync = { node = "n1", at = "200ms", for = "200ms" }"#, "fsync: Input/output error"),
        (
            r#"rot = { node = "n1", at = "780ms", max-down = "any" }"#,
            "(the program exited with code 3, and stays down: its disk is corrupted)",
        ),
        (r#"upgrade = { node = "n1", at = "200ms", for = "500ms" }"#, "ready: o-sync"),
    ] {
        let line = format!("log: {line}");
        assert_ne!(machines_with(&trace(&[fault, &restart]), &line), "", "{fault}");
        assert_eq!(machines_with(&calm, &line), "");
    }
    let unknown = |trace: &[Value]| trace.iter().filter(|event| event["fate"] == "unknown").count();
    let slow = trace(&[r#"slow-disk = { node = "n1", by = "200ms", at = "200ms", for = "600ms" }"#]);
    assert_eq!((unknown(&calm), unknown(&slow) > 0), (0, true));
    let lies = [
        r#"ignore-sync = { node = "n1", at = "200ms", for = "600ms" }"#.to_owned(),
        crash("lose-unsynced", r#"at = "800ms""#),
    ];
    assert!(run(&project, "rename", "ext4", &lies, 4).contains("that ignored syncs had acknowledged"));
}

#[test]
fn a_crash_hits_exactly_its_point() {
    let project = Project::new("durable", "points");
    for (point, last_call) in [
        ("before-sync", "fsync("),
        ("after-sync", "fsync("),
        ("before-rename", "fsync("),
        ("after-rename", "rename("),
        ("before-response", "close("),
        ("after-response", "sendto("),
        ("ready", "write(1, \"ready"),
    ] {
        let since = if point == "ready" { "0s" } else { "200ms" };
        let fault = crash("lose-unsynced", &format!(r#"after = "{point}", since = "{since}""#));
        let trace = project.trace(&scenario("rename", "ext4", &[&fault]).replace("1500ms", "1s"));
        let event = trace.iter().find(|event| event["fault"] == "crash").expect("the crash")["id"].to_string();
        let calls = project.expect(&["inspect", "s.toml", "--seed=0", "--event", &event, "--syscalls=-", "-q"], 0);
        let last = calls.lines().rfind(|line| line.contains(" n1 ")).expect("a call");
        assert!(last.contains(last_call) && last.ends_with("blocks") == (point == "before-sync"), "{point}: {last}");
    }
}

#[test]
#[ignore = "nightly"]
fn a_hunt_aims_crashes_by_itself_sampled() {
    let project = Project::new("durable", "hunt");
    let crashes = "[swarm]\nfaults = ['crash']";
    // The small hunt has the runs that find the mistake.
    let (swarm, enough, runs) = scaled((crashes, "--runs=10", "--runs=10"), ("", "--runs=48", "--runs=160"));
    file(&project.0, "wrong.toml", &(scenario("rename-before-sync", "posix", &[]) + swarm));
    file(&project.0, "right.toml", &(scenario("rename", "posix", &[]) + swarm));
    assert!(project.expect(&["hunt", "wrong.toml", enough, "--from=0"], 1).contains("linearizability"));
    assert!(project.expect(&["hunt", "right.toml", runs, "--from=0"], NOTHING_FOUND).contains("with strategy guided"));
}
