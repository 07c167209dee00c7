//! Which programs the checks of a consensus group cover, and what their silence proves.

use super::project::{Project, assert_has};
use crate::common::{file, folder};

const GROUP: &str = r#"
protocol = "program"
nodes = 3
duration = "5s"
seeds = "0..1"

[program]
command = "sh server.sh {name}"
consensus = true
log.leader = '^leader (?<epoch>\d+)'
log.follower = '^follower'
log.candidate = '^candidate'
log.applied = '^applied (?<index>\d+)'
"#;

const ROLES: &str = "[ $1 = n1 ] && echo leader 1 || echo follower";

#[track_caller]
fn run(name: &str, script: &str, more: &str, code: i32) -> String {
    let project = Project(folder(&format!("consensus-members-{name}")));
    file(&project.0, "server.sh", &format!("{script}\nexec sleep 9999"));
    project.run(&format!("{GROUP}{more}"), code)
}

#[test]
fn a_node_that_leaves_may_exit_but_not_crash() {
    let removal = "membership = { add = 'true', remove = 'sleep 0.5' }\n\
                   [[fault]]\nreconfigure = { node = 'n1', members = 'not(n3)', at = '2s' }";
    let leave = |start: &str, end: &str, code| {
        let script = format!("{ROLES}; echo applied 7; [ $1 = n3 ] && {{ {start}; sleep 2.2; {end}; }}");
        run("crash", &script, removal, code)
    };
    let rust = "echo \"thread 'main' panicked at src/raft.rs:10:5:\" >&2";
    for end in ["echo 'panic: nil map' >&2; exit 2", &format!("{rust}; exit 101")] {
        assert_has(&leave(":", end, 1), &["invariant/no-unplanned-exit"]);
    }
    leave(rust, "echo removed; exit 1", 0);
    leave(":", "echo 'Traceback (most recent call last):'; sleep 0.2; exit 1", 0);
    leave(":", &format!("{rust}; exit 0"), 0);
}

const KILL: &str = "\n[[fault]]\nkill = { node = 'n3', at = '1s', for = '1s' }";

#[test]
fn coordinators_must_rejoin_and_catch_up() {
    // The replica n1 inherits the patterns, but takes no part in the protocol.
    let group = |role: &str, third: &str, code| {
        let script = format!("case $1 in n2) echo leader 1; echo applied 7;; n3) echo follower; {third};; esac");
        let more = format!("groups.control = {{ nodes = 2, role = '{role}', command = 'sh server.sh' }}{KILL}");
        run("coordinators", &format!("set -- $(hostname)\n{script}"), &more, code)
    };
    group("coordinator", "echo applied 7", 0);
    assert_has(&group("coordinator", "echo applied 3", 1), &["liveness/catch-up", "the applied index 3, but 7"]);
    assert_has(&group("coordinator", "echo applied 7; echo candidate", 1), &["liveness/rejoin"]);
    for replica in [3, 500] {
        let script = format!("case $(hostname) in n1) echo applied {replica};; *) echo applied 7;; esac");
        let more = format!("groups.control = {{ nodes = 2, role = 'coordinator', command = 'sh server.sh' }}{KILL}");
        run("coordinators", &format!("set -- $(hostname); {ROLES}; {script}"), &more, 0);
    }
    assert_has(&group("auxiliary", "echo applied 3", 0), &["not tested that the nodes of `control` rejoin"]);
}

#[test]
fn silence_after_a_restart_is_a_violation_only_if_there_was_an_entry_to_apply() {
    let script = format!("{ROLES}; [ -e /data/old ] || echo applied 7; : >/data/old");
    assert_has(&run("silent", &script, KILL, 0), &["not tested that n3 catches up", "log its index at start-up"]);
    let report = run("silent", &format!("{script}; [ $1 != n3 ] && sleep 1.5 && echo applied 8"), KILL, 1);
    assert_has(&report, &["liveness/catch-up", "n3 has logged no applied index since its last start, but 8"]);
    let report = run("silent", &format!("{ROLES}; [ -e /data/old ] && echo applied 0\n{script}"), KILL, 1);
    assert_has(&report, &["n3 has logged the applied index 0, but 7"]);
}

#[test]
fn a_pattern_of_a_role_that_never_matches_decides_nothing() {
    let campaign = |script: &str, code| run("roles", &format!("{script}; echo applied 7"), KILL, code);
    let unmatched = "the pattern `candidate` matched no log line";
    assert_has(&campaign(&format!("{ROLES}; echo Candidate"), 0), &["not tested that no member remains", unmatched]);
    assert!(!campaign(&format!("echo candidate; {ROLES}"), 0).contains("remains a candidate"));
    let report = campaign(&format!("echo candidate; {}", ROLES.replace("follower", "Follower")), 3);
    assert_has(&report, &["`follower = '^follower'` in [program.log] matched no log line"]);
    campaign("[ $1 = n1 ] && echo candidate && echo leader 1", 0);
}

#[test]
fn the_checks_of_a_consensus_group_count_as_evidence() {
    let script = format!("echo candidate; {ROLES}; echo applied 7");
    assert!(!run("evidence", &script, &format!("test.after = 'true'{KILL}"), 0).contains("not tested"));
    let report = run("evidence", &script, KILL, 0);
    assert_has(&report, &["the consensus group's logs were checked", "not tested liveness/service: the scenario"]);
}
