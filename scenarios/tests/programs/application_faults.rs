//! The faults on connections, names and child processes, against the programs in `calls.c`.

use std::fs;

use super::project::{Project, machines_with};
use crate::common::file;

fn fault(kind: &str, keys: &str) -> String {
    format!("[[fault]]\n{kind} = {{ at = '1s', {keys} }}\n")
}

/// Further keys of the client's group may precede the faults in `rest`.
fn scenario(client: &str, defect: &str, rest: &str) -> String {
    format!(
        "protocol = 'program'\nduration = '6s'\nseeds = '0..1'\n[program]\nlog.never.bug = 'BUG'\n\
         [program.groups.server]\nrole = 'service'\ncommand = './calls serve {defect}'\n\
         [program.groups.app]\nrole = 'service'\ncommand = './calls {client} {defect}'\n\
         depends-on.server = 'started'\n{rest}"
    )
}

/// Returns how many effects of seed 0 contain each text.
fn counts<const N: usize>(project: &Project, scenario: &str, texts: [&str; N]) -> [usize; N] {
    let trace = project.trace(scenario);
    let effects = trace.iter().filter_map(|event| event["effects"].as_array()).flatten();
    let lines: Vec<&str> = effects.filter_map(|effect| effect.as_str()).collect();
    texts.map(|text| lines.iter().filter(|line| line.contains(text)).count())
}

/// Checks that a correct program passes, alike with and without snapshots, and that the fault
/// exposes a defect in a case that replays and shrinks.
fn exposes(kind: &str, keys: &str, client: &str, defect: &str) -> Project {
    let project = Project::new("calls", kind);
    let read = |name| fs::read_to_string(project.0.join(name)).expect("the file was written");
    file(&project.0, "s.toml", &scenario(client, "", &fault(kind, keys)));
    let [without, with] = ["0", "1GiB"].map(|memory| {
        let args = ["run", "s.toml", "--seeds=0..2", "--twice", "--jobs=1", "--digests=digests"];
        let text = project.expect(&[&args[..], &["--snapshot-memory", memory]].concat(), 0);
        assert_eq!(text.contains("note: restored"), memory != "0", "{text}");
        assert!(text.contains(" 2 faults\n") && !text.contains("ran differently"), "{text}");
        read("digests")
    });
    assert_eq!(without, with);

    let harmless = fault("pause", "node = 'server', for = '1ms'").replace("'1s'", "'500ms'");
    project.run(&scenario(client, defect, &harmless), 0);
    file(&project.0, "s.toml", &scenario(client, defect, &(harmless + &fault(kind, keys))));
    let report = project.expect(&["run", "s.toml", "--seed=0", "--out=out"], 1);
    assert!(report.contains("log/bug") && report.contains(kind), "{report}");
    let case = report.split_whitespace().find(|word| word.starts_with("out/") && word.ends_with(".toml"));
    let case = case.expect("a saved case");
    // The first runs remove the pause. Shrinking to the end would be slow.
    project.expect(&["shrink", case, "--to=small.toml", "--runs=8"], 75);
    let small = read("small.toml");
    assert!(small.contains(&format!("\n{kind} = {{")) && !small.contains("\npause = {"), "{small}");
    for case in [case, "small.toml"] {
        let replay = project.expect(&["replay", case], 1);
        assert!(replay.contains("exactly as recorded"), "{replay}");
    }
    project
}

#[test]
fn a_reset_reaches_both_ends_of_the_selected_connections() {
    let project = exposes("reset-connection", "node = 'server'", "call", "gives-up");
    for (group, keys, resets) in [
        ("", "node = 'server'", 1),
        ("", "node = 'server', connections = 'all'", 3),
        ("", "node = 'server', connections = 'all', peer = 'app-2'", 1),
        ("", "node = 'app'", 3),
        ("faults = ['kill']", "node = 'server'", 0),
    ] {
        let scenario = scenario("call", "", &format!("nodes = 3\n{group}\n{}", fault("reset-connection", keys)));
        let seen = counts(&project, &scenario, ["read: Connection reset", "call: Connection reset"]);
        assert_eq!(seen, [resets; 2], "{group} {keys}");
    }
}

#[test]
fn a_dropped_connection_is_silent_until_the_fault_ends() {
    let permanent = "node = 'app', permanent = true";
    let project = exposes("drop-connection", permanent, "call", "waits");
    let errors = |defect, keys| {
        let scenario = scenario("call", defect, &fault("drop-connection", keys));
        counts(&project, &scenario, ["call: Connection timed out", "call: Connection reset", "BUG"])
    };
    assert_eq!(errors("", permanent), [1, 0, 0]);
    assert_eq!(errors("waits", "node = 'app', for = '1s'"), [0, 1, 0]);
    assert_eq!(errors("waits", "node = 'app'")[1], 1);
}

#[test]
fn only_one_response_is_lost_and_no_request() {
    let project = exposes("lose-response", "node = 'server'", "call", "repeats");
    for (keys, lost) in [("node = 'server'", 1), ("node = 'app'", 0)] {
        assert_eq!(counts(&project, &scenario("call", "", &fault("lose-response", keys)), ["call: "]), [lost]);
    }
}

#[test]
fn lookups_fail_with_each_error() {
    let project = exposes("fail-dns", "node = 'app', error = 'servfail', for = '1s'", "redial", "gives-up");
    for (error, expected) in [("servfail", [true, false]), ("nxdomain", [false, true]), ("timeout", [false, false])] {
        let fault = fault("fail-dns", &format!("node = 'app', error = '{error}', for = '1s'"));
        let texts = ["a lookup of server fails", "BUG", "EAI_AGAIN", "EAI_NONAME"];
        let [failed, stalled, errors @ ..] =
            counts(&project, &scenario("redial", "", &fault), texts).map(|count| count > 0);
        assert_eq!((failed, stalled, errors), (true, false, expected), "{error}");
    }
    let without_lookups = scenario("call", "", &fault("fail-dns", "node = 'app'"));
    assert_eq!(counts(&project, &without_lookups, ["a lookup"]), [0]);
}

#[test]
fn names_follow_a_changed_address_unless_the_scenario_fixes_it() {
    let keys = "node = 'server', for = '500ms'";
    let project = exposes("change-address", keys, "call", "caches");
    let change = fault("change-address", keys);
    for (kind, node, at) in [("crash", "server", "1100ms"), ("wipe", "server", "2s"), ("change-address", "all", "2s")] {
        let other = format!("[[fault]]\n{kind} = {{ node = '{node}', at = '{at}', for = '100ms', max-down = 'any' }}");
        project.run(&scenario("call", "", &format!("{change}{other}")), 0);
    }
    for fixed in ["env.ME = '{ip}'", "env.DB = '10.0.0.1:7000'", "address = '10.1.0.5'", "network-mode = 'host'"] {
        let error = project.run(&scenario("call", "", &format!("{fixed}\n{change}")), 2);
        assert!(error.contains("`change-address` does not apply"), "{error}");
    }
}

#[test]
fn sysfs_follows_a_changed_address() {
    let service = "protocol = 'program'\nduration = '4s'\n[program.groups.app]\nrole = 'service'\n\
                   command = \"sh -c 'while sleep 0.3; do echo mac $(cat /sys/class/net/eth0/address); done'\"\n";
    let project = Project::new("calls", "sysfs-address");
    let trace = project.trace(&(service.to_owned() + &fault("change-address", "node = 'app', for = '500ms'")));
    let effects = trace.iter().filter_map(|event| event["effects"].as_array()).flatten();
    let mut addresses: Vec<&str> = effects.filter_map(|effect| effect.as_str()?.strip_prefix("log: mac ")).collect();
    addresses.dedup();
    assert_eq!(addresses.len(), 2, "{addresses:?}");
}

#[test]
fn a_failure_names_the_changed_address_only_if_it_needs_it() {
    let project = Project::new("calls", "stale-address");
    let change = fault("change-address", "node = 'server', for = '500ms'");
    for (defect, needs_address) in [("caches", true), ("gives-up", false)] {
        file(&project.0, "s.toml", &scenario("call", defect, &change));
        let report = project.expect(&["hunt", "s.toml", "--strategy=file", "--from=0", "--runs=1", "--out", defect], 1);
        assert_eq!(report.contains("  a changed address"), needs_address, "{report}");
        assert_eq!(report.contains("keeps the old address"), needs_address, "{report}");
        project.expect(&["run", "s.toml", "--seeds=0..1", "--report=r.md"], 1);
        let swept = std::fs::read_to_string(project.0.join("r.md")).expect("a report");
        assert_eq!(swept.contains("<br>a changed address"), needs_address, "{swept}");
    }
}

#[test]
fn a_rolling_restart_stops_one_node_at_a_time() {
    let project = exposes("rolling-restart", "node = 'server'", "call", "gives-up");
    // The heal interrupts the second.
    for (lasting, nodes) in [("1500ms", 3), ("6s", 2)] {
        let fault = fault("rolling-restart", &format!("node = 'app', for = '{lasting}'"));
        let trace = project.trace(&scenario("call", "", &format!("nodes = 3\n{fault}\n[heal]\nat = '3600ms'")));
        let commands = trace.iter().filter_map(|event| event["command"].as_str());
        let steps: Vec<&str> = commands.filter(|command| *command != "Healed").collect();
        assert_eq!(steps, ["Terminate", "Restart"].repeat(nodes));
    }
}

#[test]
fn a_wrapper_restarts_after_its_child_is_killed() {
    let project = exposes("kill-child", "node = 'server'", "call", "neglects");
    let wrapped = scenario("call", "wraps", &fault("kill-child", "node = 'all'"));
    project.run(&wrapped, 0);
    assert_eq!(counts(&project, &wrapped, ["is killed", "after its child was killed"]), [1, 1]);
}

#[test]
fn each_fault_counts_as_an_outage_of_the_dependency() {
    let project = Project::new("calls", "outages");
    let on_server =
        ["reset-connection", "drop-connection", "lose-response", "change-address", "rolling-restart", "kill-child"];
    let faults = on_server.map(|kind| ("call", fault(kind, "node = 'server'")));
    for (client, fault) in faults.into_iter().chain([("redial", fault("fail-dns", "node = 'app', error = 'nxdomain'"))])
    {
        let report = project.run(&scenario(client, "exits", &format!("restart-after-outage = true\n{fault}")), 0);
        assert!(report.contains("exits while a dependency is down"), "{fault}{report}");
    }
}

#[test]
fn the_built_in_client_loses_a_response_and_follows_an_address() {
    let project = Project::new("api", "application-faults");
    let base = "protocol = 'program'\nnodes = 1\nduration = '4s'\nseeds = '0..2'\n[program]\n\
                command = './api {data} plain'\nlog.ready = 'listening'\nstart = 'ready'\nports.http = 8000\n\
                operations.add.http = 'POST /{value}'\noperations.read = { http = 'GET /', each = '$.all[*]' }\n\
                [clients]\ncount = 1\npause = '100ms'\nreads = 0\n";
    let lossy = base.to_owned() + &fault("lose-response", "node = 'n1', peer = 'c1'");
    let trace = project.trace(&lossy);
    assert_eq!(machines_with(&trace, "log: (a response to c1 is lost)"), "n1");
    assert_eq!(trace.iter().filter(|event| event["fate"] == "unknown").count(), 1);
    project.run(&lossy, 0);
    project.run(&(base.to_owned() + &fault("change-address", "node = 'n1'")), 0);
}
