//! The services of a Compose file as the members of one cluster.

use std::fs;

use super::{project, saved_case};
use crate::common::file;
use crate::programs::project::{Project, assert_has, machines_with};

const COMPOSE: &str = "
name: demo
x-member: &member {command: sh member.sh}
services:
  east: {<<: *member}
  west: {<<: *member, hostname: sunset}
  north: {<<: *member, networks: {default: {aliases: [pole]}}}
";

const HEAD: &str =
    "protocol = 'program'\nduration = '3s'\nseeds = '0..1'\n[program]\ncompose = 'compose.yaml'\nimage = ''\n";

const REPLICAS: &str = "groups.east.role = 'replica'\ngroups.west.role = 'replica'\ngroups.north.role = 'replica'\n";

/// `east` leads, and each member logs the entry that its file `entry` has.
const CONSENSUS: &str = r#"
log.leader = '^leader (?<epoch>\d+)'
log.applied = '^applied (?<index>\d+) (?<entry>.*)'
"#;
const MEMBER: &str = "[ $(hostname) = east ] && echo leader 1\necho applied 1 a";

fn cluster(name: &str, compose: &str, script: &str) -> Project {
    let script = format!("{script}\nexec sleep 9999");
    project(&format!("cluster-{name}"), &[("compose.yaml", compose), ("member.sh", &script)])
}

fn scenario(rest: &str) -> String {
    format!("{HEAD}{REPLICAS}{rest}")
}

#[test]
fn replicas_keep_their_names_host_names_and_aliases() {
    let script = "sleep 1; echo I am $(hostname) $NAMES\n\
                  for peer in east west sunset north pole demo-west-1 n2; do getent hosts $peer >&2 || exit 1; done\n\
                  echo resolved";
    let trace = cluster("names", COMPOSE, script).trace(&scenario("env.NAMES = '{name} {index}'"));
    assert_eq!(machines_with(&trace, "log: resolved").split(' ').count(), 3);
    for (names, node) in [("east east 1", "east"), ("sunset west 2", "west"), ("north north 3", "north")] {
        assert_eq!(machines_with(&trace, &format!("log: I am {names}")), node);
    }
}

#[test]
fn faults_reports_and_cases_name_the_members() {
    // After a restart, a member applies another entry.
    let script = format!("[ -e /data/old ] && echo applied 1 b || {{ {MEMBER}; }}; : >/data/old");
    let project = cluster("faults", COMPOSE, &script);
    project.run(&scenario(CONSENSUS), 0);
    for (target, node) in [("north", "north"), ("n2", "west"), ("leader", "east")] {
        let _ = fs::remove_dir_all(project.0.join("shaketable-out"));
        let kill = format!("[[fault]]\nkill = {{ node = '{target}', at = '1s', for = '100ms' }}");
        assert_has(&project.run(&scenario(&format!("{CONSENSUS}{kill}")), 1), &["invariant/agreement", node]);
        let case = saved_case(&project.0.join("shaketable-out")).expect("a case");
        assert_has(&fs::read_to_string(&case).expect("text"), &[&format!("kill = {{ node = \"{node}\"")]);
        assert_has(&project.expect(&["replay", case.to_str().expect("text")], 1), &["exactly as recorded"]);
    }
}

#[test]
fn two_leaders_of_one_epoch_are_both_named() {
    let report = cluster("leaders", COMPOSE, "echo leader 1").run(&scenario(CONSENSUS), 1);
    assert_has(&report, &["invariant/election-safety", "earlier, east was elected leader"]);
}

#[test]
fn a_replica_must_catch_up_and_must_not_complete() {
    let behind = cluster("behind", COMPOSE, &format!("{MEMBER}\n[ $(hostname) = north ] || echo applied 2 b"));
    assert_has(&behind.run(&scenario(CONSENSUS), 1), &["liveness/catch-up", "north"]);
    let exits = cluster("exit", COMPOSE, "sleep 1; [ $(hostname) = north ] && exit 0");
    assert_has(&exits.run(&scenario(""), 1), &["no-unplanned-exit", "north exited with code 0"]);
}

#[test]
fn a_replica_keeps_its_published_ports() {
    let compose = "services:\n  east: {command: './api /data', ports: ['18000:8000']}";
    let project = cluster("ports", compose, "");
    project.build("api", &[]);
    let test = "test.after = \"bash -c 'exec 3<>/dev/tcp/localhost/18000'\"";
    assert_has(&project.run(&format!("{HEAD}groups.east.role = 'replica'\n{test}"), 0), &["east:8000"]);
}

#[test]
fn a_hunt_tries_the_patterns_of_a_cluster() {
    let project = cluster("hunt", COMPOSE, MEMBER);
    file(&project.0, "s.toml", &scenario(CONSENSUS));
    let hunted = project.json("hunt s.toml --from=0 --runs=2 --jobs=1", 3);
    let patterns = hunted["scenarios"][0]["patterns"].as_array().expect("patterns");
    for (name, target) in [("restart", "leader"), ("restart", "follower"), ("late member", "all")] {
        assert!(patterns.iter().any(|it| it["name"] == name && it["target"] == target), "{name}: {patterns:?}");
    }
}

#[test]
fn templates_send_their_requests_to_the_listed_services() {
    const STEPS: &str = r#"
port = 8000
write = [{ http = 'GET /' }, { run = "sh -c 'echo $0 >/tmp/$1' {value} {key}" }]
read = { run = 'cat /tmp/{key}', absent = 1 }
[clients]
count = 1
pause = '200ms'
"#;
    let project = cluster("templates", &COMPOSE.replace("sh member.sh", "./api /data"), "");
    project.build("api", &[]);
    let with = |node: &str| format!("{HEAD}[program.operations]\nnode = {node}{STEPS}");
    let requested = |node: &str| {
        let trace = project.trace(&with(node));
        let requests = trace.iter().filter(|event| event["from"] == "c1");
        let mut nodes = Vec::from_iter(requests.filter_map(|event| event["node"].as_str()));
        nodes.sort();
        nodes.dedup();
        nodes.join(" ")
    };
    assert_eq!(requested("['north', 'east']"), "east north");
    assert_eq!(requested("'n2'"), "west");
    assert_has(&project.run(&with("['east', 'nort']"), 2), &["unknown node or group `nort`", "`north`"]);
    assert_has(&project.run(&with("[]"), 2), &["the list of nodes is empty"]);
}

#[test]
fn programs_that_know_only_numbers_keep_them() {
    let compose = COMPOSE.replace("sh member.sh", "'sh member.sh n1,n2,n3'");
    let project = cluster("numbers", &compose, "sleep 1; echo I am $(hostname)");
    assert_eq!(machines_with(&project.trace(&scenario("")), "log: I am n1"), "n1");
    assert_has(&project.run(&scenario(""), 0), &["`container = true`"]);
    let named = scenario("groups.east.container = true");
    assert_eq!(machines_with(&project.trace(&named), "log: I am east"), "east");
}

#[test]
fn a_case_with_numbered_members_keeps_its_result() {
    let project = cluster("stored", COMPOSE, "sleep 1; [ $(hostname) = n1 ] && exit 7");
    project.run(&scenario(""), 0);
    let case = "scenarios/regressions/old.toml";
    fs::create_dir_all(project.0.join("scenarios/regressions")).expect("a directory");
    file(&project.0, case, include_str!("../../../crates/core/src/stored/fixtures/numbered-members.case"));
    // A regression case takes its settings from the scenario, whose members now have names.
    for command in [&["replay", case][..], &["replay", case, "--stored"]] {
        let report = project.expect(command, 1);
        assert_has(&report, &["n1 exited with code 7"]);
        assert!(!report.contains("have changed"), "{report}");
    }
}
