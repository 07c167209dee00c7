//! The nodes that the command `after` lists, and when it starts.

use super::project::{Project, assert_has};
use crate::common::{file, folder};

const GROUP: &str = r#"
protocol = "program"
nodes = 3
duration = "4s"
seeds = "0..1"
expect.every-fault-strikes = false

[program]
command = "sh server.sh {name}"
consensus = true
lost-disks = 1
hosts = { each = "{name}" }
log.leader = '^leader (?<epoch>\d+)'
"#;

const SERVER: &str = "[ $1 = n1 ] && echo leader 1
[ -e /data/state ] || { seq 2000 >/data/state; sync; }
seq 2000 | cmp -s - /data/state || eval \"${IF_DAMAGED:-exit 1}\"
echo ready
exec sleep 9999";

const CLIENTS: &str = r#"
[clients]
count = 1
keys = 1
pause = "300ms"

[program.operations]
node = "n1"
write = { exec = "sh -c 'echo {value} >/tmp/value'" }
read = { exec = "sh -c 'test ! -e /tmp/value || cat /tmp/value'" }
"#;

/// Runs a scenario whose command `after` demands these hosts.
fn run(name: &str, hosts: &str, more: &str, code: i32) -> String {
    let project = Project(folder(&format!("after-members-{name}")));
    file(&project.0, "server.sh", SERVER);
    project.run(&format!("{GROUP}test.after = \"sh -c 'echo {{hosts}}; test {{hosts}} = {hosts}'\"\n{more}"), code)
}

fn fault(line: &str) -> String {
    format!("[[fault]]\n{line}\n")
}

#[test]
fn a_node_that_need_not_recover_is_not_listed() {
    let isolate = fault("isolate = { node = 'n3', at = '1s', permanent = true }");
    let rot =
        fault("rot = { node = 'n3', at = '1s' }") + &fault("crash = { node = 'n3', at = '1200ms', for = '100ms' }");
    let crash = fault("crash = { node = 'n3', at = '1s', permanent = true }");
    for faults in [isolate, rot, crash] {
        for clients in [CLIENTS, ""] {
            run("exempt", "n1,n2", &format!("{clients}{faults}"), 0);
        }
    }
}

/// Runs a scenario in which n3 restarts with damaged data after `downtime`, or at the heal.
fn run_damaged(name: &str, hosts: &str, settings: &str, downtime: &str) {
    let rot = fault("rot = { node = 'n3', at = '1s' }");
    let crash = fault(&format!("crash = {{ node = 'n3', at = '1200ms', for = '{downtime}' }}"));
    for clients in [CLIENTS, ""] {
        run(name, hosts, &format!("{settings}\n{clients}{rot}{crash}"), 0);
    }
}

#[test]
fn a_node_that_runs_with_damaged_data_is_listed() {
    run_damaged("damaged", "n1,n2,n3", "env.IF_DAMAGED = ':'", "100ms");
    run_damaged("damaged", "n1,n2,n3", "env.IF_DAMAGED = ':'\nlog.ready = '^ready'", "1min");
}

#[test]
fn a_node_that_refuses_damaged_data_slowly_is_not_listed() {
    run_damaged("refusing", "n1,n2", "env.IF_DAMAGED = 'sleep 6; exit 1'", "100ms");
    run_damaged("refusing", "n1,n2", "env.IF_DAMAGED = 'exec sleep 9999'\nlog.ready = '^ready'", "100ms");
}

#[test]
fn a_node_that_the_command_cannot_reach_is_reported() {
    let cut = fault("cut = { from = 'c1', to = 'n3', at = '1s', permanent = true }");
    assert_has(&run("unreachable", "n1,n2", &format!("{CLIENTS}{cut}"), 0), &["not tested the recovery of n3"]);
}

#[test]
fn a_node_that_the_heal_restarts_is_listed() {
    for clients in [CLIENTS, ""] {
        run(
            "healed",
            "n1,n2,n3",
            &(clients.to_owned() + &fault("crash = { node = 'n3', at = '1s', for = '1min' }")),
            0,
        );
    }
}

fn reconfigure(members: &str, at: &str) -> String {
    fault(&format!("reconfigure = {{ node = 'n1', members = '{members}', at = '{at}' }}"))
}

#[test]
fn after_and_its_time_limit_start_at_the_end_of_a_membership_change() {
    for clients in [CLIENTS, ""] {
        let commands = |add, remove| {
            format!("test.within = '2s'\nmembership = {{ add = '{add}', remove = '{remove}' }}\n{clients}")
        };
        let removal = reconfigure("not(n3)", "500ms");
        run("removed", "n1,n2", &(commands("true", "sleep 6") + &removal), 0);
        run("added", "n1,n2,n3", &(commands("sleep 6", "true") + &removal + &reconfigure("all", "1s")), 0);
    }
}

#[test]
fn after_does_not_wait_forever_for_a_membership_change() {
    let stuck = "membership = { add = 'true', remove = 'sleep 9999' }\n".to_owned() + &reconfigure("not(n3)", "500ms");
    assert_has(&run("stuck", "n1,n2", &stuck, 1), &["check liveness/membership-change"]);
    // The change need not end if one of its nodes is lost.
    let lost = stuck + &fault("crash = { node = 'n3', at = '1s', permanent = true }");
    assert_has(&run("excused", "n1,n2", &lost, 0), &["held command 1 0 command/after"]);
}
