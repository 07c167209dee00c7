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
    leave(":", &format!("{rust}; exit 0"), 0);
}
