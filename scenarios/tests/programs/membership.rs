//! The fault `reconfigure`, with the commands of `[program.membership]`.

use serde_json::Value;

use super::project::{Project, assert_has};
use crate::common::{file, folder};

const GROUP: &str = r#"
protocol = "program"
nodes = 3
duration = "20s"
seeds = "0..1"

[program]
command = "sh server.sh boots {members}"
members = { each = "{name}" }
log = { ready = "^ready" }

[program.membership]
add = "sh change.sh add {name} {member}"
remove = "sh change.sh remove {name} {member}"
JOIN

[[fault]]
reconfigure = { node = "n1", members = "n2", at = "1s" }

[[fault]]
reconfigure = { node = "n1", members = ["n1", "n2"], at = "6s" }
"#;

const JOIN: &str = r#"join = "sh server.sh joins {members}""#;

const SERVER: &str = r#"
echo "> $1 with $2 $(ls /data)"
: >/data/old
echo ready
exec sleep 9999
"#;

/// Only n2 accepts changes.
const CHANGE: &str = r#"[ $2 = n2 ] || { echo "not the leader"; exit 1; }; echo "> $1 $3""#;

fn project(name: &str, server: &str, change: &str) -> Project {
    let project = Project(folder(&format!("membership-{name}")));
    file(&project.0, "server.sh", server);
    file(&project.0, "change.sh", change);
    project
}

/// Returns what the scripts have logged after the first boots, each with its node.
fn steps(trace: &[Value]) -> Vec<String> {
    let of_event = |event: &Value| {
        let effects = event["effects"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let lines = effects.filter_map(|effect| effect.split_once("> "));
        Vec::from_iter(lines.map(|(_, step)| format!("{} {}", event["node"].as_str().unwrap_or("?"), step.trim())))
    };
    trace.iter().flat_map(of_event).skip(3).collect()
}

#[test]
fn members_are_removed_and_added_one_at_a_time() {
    let project = project("steps", SERVER, CHANGE);
    let mut restarted = steps(&project.trace(&GROUP.replace("JOIN", "")));
    restarted[2..].sort();
    assert_eq!(restarted, ["n2 remove n1", "n2 remove n3", "n1 boots with n1,n2,n3 old", "n2 add n1"]);
    let joined = steps(&project.trace(&GROUP.replace("JOIN", JOIN)));
    assert_eq!(joined, ["n2 remove n1", "n2 remove n3", "n2 add n1", "n1 joins with n1,n2"]);
    assert_has(&project.run(&GROUP.replace("JOIN", JOIN), 0), &["reconfigurations 3"]);
}

#[test]
fn the_heal_needs_a_quorum_of_the_resulting_members() {
    let project = project("quorum", SERVER, CHANGE);
    let is_restarted = |members: &str| {
        let loss = "[[fault]]\ncrash = { node = 'n2', at = '9s', permanent = true, max-down = 'any' }\n\
                    [heal]\nrestore-quorum = true";
        let scenario = GROUP.replace("JOIN", "").replace(r#"["n1", "n2"]"#, members) + loss;
        steps(&project.trace(&scenario)).iter().any(|step| step.starts_with("n2 boots"))
    };
    assert!(is_restarted("['n1', 'n2']") && !is_restarted("'all'"));
}

#[test]
fn a_change_that_never_completes_is_a_violation() {
    let refused = project("refused", SERVER, "echo not today; exit 1").run(&GROUP.replace("JOIN", ""), 1);
    assert_has(&refused, &["liveness/membership-change", "`remove` for n1 has not succeeded", "not today"]);
    let server = format!("[ $1 = joins ] && exit 1\n{SERVER}");
    let unready = project("unready", &server, CHANGE).run(&GROUP.replace("JOIN", JOIN), 1);
    assert_has(&unready, &["n1 has been added, but has not become ready"]);
}

#[test]
fn only_a_node_that_leaves_may_exit() {
    let exits = |node: &str| format!("echo ready; [ $(hostname) = {node} ] && sleep 1.5 && exit 3; exec sleep 9999");
    let scenario = GROUP.replace("JOIN", "");
    let first_change = scenario.rsplit_once("[[fault]]").expect("two faults").0;
    let slow = format!("sleep 0.4; {CHANGE}");
    project("leaves", &exits("n1"), &slow).run(first_change, 0);
    assert_has(&project("stays", &exits("n2"), &slow).run(first_change, 1), &["no-unplanned-exit"]);
}

#[test]
fn hunts_change_the_members() {
    let project =
        project("hunt", &format!("[ $1 = joins ] && sleep 1 && echo ready && sleep 1 && exit 1\n{SERVER}"), CHANGE);
    let scenario = GROUP.replace("JOIN", JOIN);
    file(&project.0, "s.toml", scenario.split("[[fault]]").next().expect("a scenario"));
    let report = project.expect(&["hunt", "s.toml", "--runs=40", "--from=0", "--fail-fast"], 1);
    assert_has(&report, &["no-unplanned-exit", "reconfigure"]);
}

#[test]
fn the_commands_are_required_and_checked() {
    let project = project("errors", SERVER, CHANGE);
    let lines =
        GROUP.lines().filter(|line| !["[program.mem", "add", "remove", "JOIN"].iter().any(|key| line.starts_with(key)));
    assert_has(
        &project.run(&Vec::from_iter(lines).join("\n"), 2),
        &["write `add` and `remove` in [program.membership]"],
    );
    assert_has(&project.run(&GROUP.replace("JOIN", "join = 'sh {member}'"), 2), &["unknown placeholder `{member}`"]);
    assert_has(
        &project.run(&GROUP.replace("JOIN", JOIN).replace("ready =", "up ="), 2),
        &["`join` needs the log pattern"],
    );
}
