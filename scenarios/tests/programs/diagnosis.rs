//! The stack of a crash, and the blocked calls of a hang.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use super::project::Project;
use crate::common::{self, file};

/// The worker sends a request to which the server never responds.
pub(super) const CLUSTER: &str = r#"
protocol = "program"
duration = "10s"
seeds = "0..1"

[program]
groups.server = { role = "service", command = "./stuck serve" }
groups.worker = { role = "service", command = "./stuck ask work" }
test.after = "false"
"#;

fn crashing(mode: &str) -> String {
    format!(
        "protocol = \"program\"\nnodes = 1\nduration = \"5s\"\nseeds = \"0..1\"\nprogram.command = \"./stuck {mode}\"\n"
    )
}

fn first_lines_of_finding(report: &str) -> String {
    Vec::from_iter(report.lines().skip_while(|line| !line.starts_with("FAIL  ")).take(10)).join("\n")
}

/// Asserts that a report has these parts, in this order.
#[track_caller]
fn assert_order(report: &str, parts: &[&str]) {
    let mut rest = report;
    for part in parts {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("`{part}` is missing or misplaced in:\n{report}")).1;
    }
}

#[test]
fn a_fatal_signal_has_the_stack_of_its_thread() {
    let project = Project::new("stuck", "stacks");
    for (mode, frames) in [
        ("fault", &["SIGSEGV", "the stack of thread `stuck`", "at apply_entry (/scenario/stuck)", "at main "][..]),
        ("null-call", &["at the invalid address 0x0", "at call_nothing ", "at main "]),
        ("handled", &["SIGABRT", "at report_crash ", "at the delivery of a signal", "at apply_entry ", "at main "]),
    ] {
        assert_order(&project.run(&crashing(mode), 1), frames);
    }
    let of_test = CLUSTER.replace("\"false\"", "\"./stuck fault\"");
    assert_order(&project.run(&of_test, 1), &["the command `after` was killed by SIGSEGV", "at apply_entry "]);
}

#[test]
fn an_earlier_crash_does_not_explain_a_later_failure() {
    let scenario = CLUSTER.replace("\"false\"", "\"sh -c './stuck fault; sleep 1; false'\"");
    let report = Project::new("stuck", "earlier-crash").run(&scenario, 1);
    assert!(report.contains("blocked calls:") && !report.contains("the stack of"), "{report}");
}

#[test]
fn a_debugger_finds_the_process_at_its_fatal_signal() {
    let project = Project::new("stuck", "debugger");
    project.build("stuck", &["-no-pie"]);
    // The last word of `syscall` is the address of the instruction.
    let script = "#!/bin/sh\nwhile [ \"$1\" != -p ]; do shift; done\n\
                  for _ in $(seq 1200); do grep -q '^State:.T' /proc/$2/status && break; sleep 0.1; done\n\
                  addr2line -f -e /proc/$2/exe $(cut -d' ' -f3 /proc/$2/syscall)\n";
    let gdb = file(&project.0, "gdb", script);
    fs::set_permissions(gdb, fs::Permissions::from_mode(0o755)).expect("a file");
    let scenario = file(&project.0, "s.toml", &crashing("fault"));
    let mut command = common::command(&["inspect", &scenario, "--seed=0", "--gdb=n1"]);
    let output = command.env("PATH", format!("{}:/usr/bin:/bin", project.0.display())).output().expect("it runs");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && stderr.contains("stopped at the fatal signal"), "{stderr}");
    assert!(output.stdout.starts_with(b"apply_entry\n"), "{}", String::from_utf8_lossy(&output.stdout));
}

#[test]
fn a_hang_shows_the_blocked_call_and_whether_the_peer_has_the_connection() {
    let project = Project::new("stuck", "hangs");
    let waiting = ["blocked calls:", "worker: `stuck ask work` (process 2) in read since 1", "without a timeout"];
    let connection = ["to server:7000: no response since it sent data at 1"];
    let report = project.run(CLUSTER, 1);
    assert_order(&report, &[&waiting[..], &connection, &["server still has the connection"]].concat());
    assert!(!report.contains("in accept since"), "{report}");

    let power_loss = format!("{CLUSTER}[[fault]]\ncrash = {{ node = \"server\", at = \"2s\", for = \"1s\" }}\n");
    let report = project.run(&power_loss, 1);
    assert_order(&report, &[&waiting[..], &connection, &["server no longer has the connection"]].concat());
}

#[test]
fn a_hunt_names_the_decisive_call_in_its_first_lines() {
    let project = Project::new("stuck", "decisive");
    file(&project.0, "s.toml", CLUSTER);
    let hunted = project.command(&["hunt", "s.toml", "--strategy=file", "--runs=1", "--quiet"]).stdout;
    let replayed = project.command(&["replay", "s.toml", "--seed=0"]).stdout;
    for text in [hunted, replayed] {
        assert_order(
            &first_lines_of_finding(&text),
            &["blocked call", "worker: `stuck ask work`", "to server:7000: no response"],
        );
    }
}

#[test]
fn a_failed_test_names_a_restart_loop_in_its_first_lines() {
    let project = Project(common::folder("programs-restart-loop"));
    let first_lines = |repair: &str| {
        let server = format!(
            "echo >>/data/starts; starts=$(wc -l </data/starts); [ $starts = 1 ] || {repair} || \
             {{ echo FATAL: the lock is empty; echo bye; exit 1; }}; exec sleep 999"
        );
        let scenario = format!(
            "protocol = 'program'\nduration = '30s'\n[program]\ntest.during = \"sh -c 'sleep 9; exit 1'\"\n\
             groups.db = {{ role = 'service', restart = 'always', command = \"sh -c '{server}'\" }}\n\
             [[fault]]\nkill = {{ node = 'db', at = '1s', for = '100ms' }}\n"
        );
        let replayed = project.expect(&["replay", &file(&project.0, "s.toml", &scenario), "--seed=0"], 1);
        first_lines_of_finding(&replayed)
    };
    assert_order(&first_lines("false"), &["restart loop", "db exited with code 1 after", "FATAL: the lock is empty"]);
    let recovered = first_lines("[ $starts = 6 ]");
    assert!(!recovered.contains("restart loop"), "{recovered}");
}

#[test]
fn a_test_that_is_out_of_time_is_shown_before_it_is_killed() {
    let project = Project::new("stuck", "timeout");
    let waiting = CLUSTER.replace("\"false\"", "\"./stuck ask result\"");
    let calls = ["blocked calls:", "c1: `stuck ask result`", "in read since 6.", "server still has", "worker: "];
    assert_order(&project.run(&format!("{waiting}test.within = \"3s\"\n"), 1), &calls);
    // The default limit makes the run inconclusive.
    assert_order(&project.run(&waiting, 3), &calls);
}

#[test]
fn a_service_that_does_not_recover_shows_its_blocked_call() {
    let hangs = "sh -c 'test -e {data}/old && exec sleep 999; touch {data}/old; echo ready; exec ./stuck serve'";
    let scenario = CLUSTER
        .replace("\"./stuck serve\"", &format!("\"{hangs}\", log.ready = \"ready\""))
        .replace("\"false\"", "\"true\"")
        .replace("./stuck ask work", "sleep 999");
    let kill = "[[fault]]\nkill = { node = \"server\", at = \"2s\", for = \"1s\" }\n";
    let report = Project::new("stuck", "recovery").run(&(scenario + kill), 1);
    assert_order(&report, &["server has not become ready", "server: `sleep 999`", "in clock_nanosleep since 2.99"]);
}
