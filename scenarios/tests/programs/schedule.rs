//! How a hunt divides its budget, and what its first failure may take of it.

use std::collections::BTreeSet;

use serde_json::Value;

use super::exit_codes::NOTHING_FOUND;
use super::patterns::System;
use super::project::{Project, assert_has, case_of};
use crate::common::{file, folder};

/// A restart and a pause trigger independent defects with one symptom.
fn two_defects(name: &str, symptom: &str) -> Project {
    let project = Project(folder(&format!("programs-schedule-{name}")));
    let script = format!(
        "mkdir /data/lock || {symptom}; touch /tmp/serving
        for tick in 1 2 3 4 5 6 7 8; do
            IFS=. read before _ </proc/uptime; sleep 1; IFS=. read now _ </proc/uptime
            [ $((now - before)) -lt 4 ] || {symptom}
        done; exec sleep infinity"
    );
    file(&project.0, "app.sh", &script);
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '10s'\nswarm.without = 'crash-sites'
[program]\ncommand = 'sh app.sh'\nlog.never.stuck = '^stuck'";
    file(&project.0, "s.toml", scenario);
    project
}

const EXIT: &str = "{ echo 'error: page 17 is lost'; exit 1; }";

fn cases(hunted: &Value) -> BTreeSet<String> {
    let cases = hunted["found"][0]["causes"].as_array().unwrap_or_else(|| panic!("{hunted}")).iter();
    let kinds = |case: &Value| {
        ["crash =", "kill =", "pause ="].into_iter().filter(|kind| case.to_string().contains(kind)).collect()
    };
    cases.map(kinds).collect()
}

#[test]
#[ignore = "nightly"]
fn two_defects_with_one_symptom_keep_a_case_each() {
    for (name, symptom) in [("exit", EXIT), ("log", "echo stuck")] {
        let project = two_defects(name, symptom);
        for runs in [60, 61] {
            let hunted = project.json(&format!("hunt s.toml --from=0 --runs={runs}"), 1);
            assert_eq!(cases(&hunted), ["kill =", "pause ="].map(str::to_owned).into(), "{name}: {}", hunted["found"]);
        }
    }
}

/// One defect needs five restarts, and the other a restart after a failed write.
#[test]
#[ignore = "nightly"]
fn a_rare_defect_does_not_hide_one_that_needs_a_further_class_of_fault() {
    let project = two_defects("further-class", EXIT);
    let script = format!(
        "cd /data; [ -e log ] || {{ touch log key 1 2 3 4 5; sync; }}
        [ -e key ] && {{ rm 1 || rm 2 || rm 3 || rm 4 || rm 5; }} 2>&- || {EXIT}
        while sleep 0.3; do echo entry 2>&- >>log || rm -f key; done"
    );
    file(&project.0, "app.sh", &script);
    let hunted = project.json("hunt s.toml --from=0 --runs=20", 1);
    let cases = hunted["found"][0]["causes"].as_array().expect("the cases").iter();
    let with_full_disk = BTreeSet::from_iter(cases.map(|case| case.to_string().contains("full-disk =")));
    assert_eq!(with_full_disk, [false, true].into(), "{}", hunted["found"]);
}

#[test]
#[ignore = "nightly"]
fn cases_that_are_reduced_to_one_run_are_merged_and_leave_room_for_another_defect() {
    let project = Project::new("unlucky", "duplicates");
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '10s'\nswarm.without = 'crash-sites'
[program]\ncommand = './unlucky'\nlog.never.stuck = '^stuck'";
    file(&project.0, "s.toml", scenario);
    let hunted = project.json("hunt s.toml --from=0 --runs=100", 1);
    let cases = hunted["found"][0]["causes"].as_array().expect("the cases");
    let count = |kind| cases.iter().filter(|case| case.to_string().contains(kind)).count();
    assert_eq!(["kill =", "pause =", "full-disk ="].map(count), [1; 3], "{cases:?}");
}

#[test]
#[ignore = "nightly"]
fn a_class_of_fault_that_is_known_to_fail_is_postponed() {
    let project = two_defects("postponed", EXIT);
    let result = |runs: u64, name: &str| {
        let hunted = project.json(&format!("hunt s.toml --from=0 --runs={runs}"), 1);
        let mut patterns = hunted["scenarios"][0]["patterns"].as_array().expect("a list").iter();
        patterns.find(|pattern| pattern["name"] == name).expect("a pattern")["result"].clone()
    };
    assert_eq!([result(8, "rolling restart"), result(8, "later clock")], ["pending", "tolerated"]);
    assert_eq!(result(50, "rolling restart"), "failed");
}

#[test]
fn a_class_that_fails_on_one_service_is_still_tried_on_another() {
    let project = Project(folder("programs-schedule-targets"));
    let group = |name: &str| {
        file(
            &project.0,
            name,
            &format!("mkdir /data/lock || {{ echo error: {name} is locked; exit 1; }}; exec sleep infinity"),
        );
        format!("groups.{name} = {{ role = 'service', command = 'sh {name}' }}\n")
    };
    let header = "protocol = 'program'\nduration = '5s'\nswarm.without = 'crash-sites'\n[program]\n";
    file(&project.0, "s.toml", &[header, &group("db"), &group("queue")].concat());
    let hunted = project.json("hunt s.toml --from=0 --runs=20", 1);
    let patterns = hunted["scenarios"][0]["patterns"].as_array().expect("a list");
    let failed = patterns.iter().filter(|pattern| pattern["result"] == "failed");
    let targets = BTreeSet::from_iter(failed.filter_map(|pattern| pattern["target"].as_str()));
    assert!(targets.contains("db") && targets.contains("queue"), "{patterns:?}");
}

#[test]
#[ignore = "nightly"]
fn shards_keep_a_case_for_each_defect_and_a_finished_one_is_not_resumed() {
    let project = two_defects("shards", EXIT);
    for shard in ["1/2", "2/2"] {
        let hunted = project.hunt_shard(&format!("hunt s.toml --from=0 --runs=100 --shard={shard} --out=shards"));
        assert!(!hunted.to_string().contains("unfinished-list"), "{hunted}");
    }
    let cases = cases(&project.json("merge shards --out=merged", 1));
    assert!(cases.contains("kill =") && cases.contains("pause ="), "{cases:?}");
}

#[test]
fn removals_take_a_quarter_of_the_work_under_a_long_time_limit() {
    let hunted = two_defects("removals", EXIT).json("hunt s.toml --from=0 --runs=12 --for=1h -j1", 1);
    let costs = hunted["speed"]["cost-by-purpose"].as_object().expect("the costs");
    let (removal, all) = (costs["removal"].as_u64().expect("a cost"), costs.values().filter_map(Value::as_u64).sum());
    assert!(removal > 0 && 4 * removal <= all, "{costs:?}");
}

#[test]
fn an_announcement_has_the_pattern_the_faults_and_the_message() {
    let announcement = two_defects("announcement", EXIT).command(&["hunt", "s.toml", "--from=0", "--runs=1"]).stderr;
    assert_has(&announcement, &["found by the pattern `n1: restarts`", "faults kill = {", "page 17 is lost"]);
}

#[test]
fn a_hunt_without_outages_claims_none() {
    let project = two_defects("no-outages", "true");
    super::rebuilds::edit(&project, "s.toml", "'crash-sites'", "'outages'");
    assert_has(
        &project.expect(&["hunt", "s.toml", "--from=0", "--runs=1"], NOTHING_FOUND),
        &["not tested long outages"],
    );
}

#[test]
fn a_few_runs_try_every_short_fault_with_checks_between_them() {
    for (system, runs) in [(System::cluster("packs"), 9), (System::services("packs"), 12)] {
        let hunted = system.project.json(&format!("hunt s.toml --from=0 --runs={runs}"), NOTHING_FOUND);
        let first = &hunted["scenarios"][0]["patterns"].as_array().expect("a list")[..19];
        assert!(first.iter().all(|pattern| pattern["cost"] != 0), "{first:?}");
        assert!(first.iter().filter(|pattern| pattern["result"] == "tolerated").count() >= 14, "{first:?}");
    }
}

/// Returns a store whose clients have the default pace. `prologue` precedes each of its starts.
fn busy_store(name: &str, prologue: &str, more: &str) -> Project {
    let project = Project::new("store", &format!("short-runs-{name}"));
    file(&project.0, "server.sh", &format!("{prologue}\nexec ./store serve n1 /data"));
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '10s'
swarm = { faults = ['kill', 'pause'], without = ['crash-sites', 'triggers', 'outages'] }
program = { command = 'sh server.sh', ports = { store = 7000 } }
[clients]\ncommand = './store client'\nworkload = 'register'\n";
    file(&project.0, "s.toml", &format!("{scenario}{more}"));
    project
}

const HANGS: &str = "[ -e /data/started ] && exec sleep infinity";

fn case_text(project: &Project, found: &Value) -> String {
    std::fs::read_to_string(project.0.join(case_of(found))).expect("a case")
}

#[test]
fn a_stall_of_a_short_run_is_saved_with_the_full_bound() {
    let project = busy_store("stall", HANGS, "");
    let hunted = project.json("hunt s.toml --from=0 --runs=4 --fail-fast", 1);
    let found = &hunted["found"][0];
    assert_has(&case_text(&project, found), &["extend-to = \"180s\"", "count = 1"]);
    let replayed = project.expect(&["replay", case_of(found)], 1);
    assert_has(&replayed, &["liveness/service", "recovery bound of 180s", "exactly as recorded"]);
    assert_has(&project.expect(&["run", case_of(found)], 0), &["liveness/service"]);
}

#[test]
fn a_slow_recovery_is_suspected_and_then_cleared() {
    let project = busy_store("slow", "[ -e /data/started ] && sleep 20", "");
    let text = project.expect(&["hunt", "s.toml", "--from=0", "--runs=1"], 4);
    assert_has(&text, &["within the recovery bound of 8s", "suspected a stall in a short run with the pattern"]);
    let text = project.expect(&["hunt", "s.toml", "--runs=2"], 3);
    assert!(!text.contains("a stall in"), "{text}");
}

#[test]
fn stated_bounds_judge_neither_short_runs_nor_patterns() {
    for (name, clients) in [("bounds-short", ""), ("bounds-full", "pause = '90ms'")] {
        let project = busy_store(name, "", &format!("{clients}\n[expect]\nbounds = ['ops/s >= 20', 'outage <= 50ms']"));
        let text = project.expect(&["hunt", "s.toml", "--from=0", "--runs=1"], 3);
        assert_has(&text, &["`bounds` in [expect], which applies only to the scenario's own faults"]);
    }
}

#[test]
fn a_final_check_gets_the_whole_workload() {
    let project = busy_store("after", "", "");
    super::rebuilds::edit(&project, "s.toml", "ports =", "test.after = 'false', ports =");
    let hunted = project.json("hunt s.toml --from=0 --runs=1 --fail-fast", 1);
    assert_has(&case_text(&project, &hunted["found"][0]), &["count = 4"]);
}

/// Returns a store that logs when it is ready, and whose clients wait for that.
fn announced_store(name: &str, prologue: &str) -> Project {
    let project = busy_store(name, prologue, "");
    super::rebuilds::edit(&project, "s.toml", "ports =", "log.ready = 'is ready', ports =");
    super::rebuilds::edit(&project, "s.toml", "'10s'", "'20s'");
    project
}

#[test]
fn a_run_whose_server_is_ready_too_late_is_only_a_gap() {
    let hunted = announced_store("late", "sleep 5").json("hunt s.toml --from=0 --runs=3", 3);
    let scenario = &hunted["scenarios"][0];
    assert!(scenario["runs"] == 3 && scenario["inconclusive"].is_null(), "{scenario}");
    assert_has(&scenario["evidence"].to_string(), &["idle-runs"]);
}

#[test]
fn a_planned_trial_that_a_slow_server_leaves_idle_is_inconclusive() {
    let project = announced_store("idle-trial", "sleep 3");
    super::rebuilds::edit(&project, "s.toml", "'20s'", "'6s'");
    super::rebuilds::edit(&project, "s.toml", ", 'outages'", "");
    super::rebuilds::edit(&project, "s.toml", "workload =", "pause = '90ms'\nworkload =");
    let hunted = project.json("hunt s.toml --from=0 --runs=20", 3);
    assert!(hunted["scenarios"][0]["inconclusive"].is_object(), "{hunted}");
}

#[test]
fn a_server_that_never_becomes_ready_after_an_interrupted_start_fails() {
    let project = announced_store("interrupted", "mkdir /data/lock || exec sleep infinity; sleep 5; rmdir /data/lock");
    assert_has(&project.expect(&["hunt", "s.toml", "--from=0", "--runs=3", "--fail-fast"], 1), &["ready-after-heal"]);
}

#[test]
fn a_server_that_first_responds_after_the_heal_is_not_tested() {
    for (delay, start, is_late) in [(7, 0, true), (1, 0, false), (0, 7, false)] {
        let clients = format!("pause = '90ms'\nstart = '{start}s'");
        let project = busy_store(&format!("late-start-{delay}"), &format!("sleep {delay}"), &clients);
        let text = project.expect(&["hunt", "s.toml", "--from=0", "--runs=2"], if is_late { 4 } else { 3 });
        assert_eq!(text.contains("because they end at 6s, and the first response comes at"), is_late, "{text}");
    }
}

#[test]
fn a_test_command_that_waits_for_its_server_until_the_heal_tests_nothing() {
    let server = "import socket, sys, time
open('/data/log', 'w'); time.sleep(int(sys.argv[1])); server = socket.create_server(('', 7000))
while True:
    with server.accept()[0] as client:
        request = client.recv(9)
        if request == b'get': client.send(b'ok')
        else: open('/data/log', 'ab', 0).write(request)";
    let client = "import socket, sys, time
def connect():
    while True:
        try: return socket.create_connection(('n1', 7000))
        except OSError: time.sleep(0.5)
if sys.argv[1] == 'get': client = connect(); client.send(b'get'); client.recv(9)
else: [(connect().send(b'put'), time.sleep(0.5)) for _ in range(10)]";
    // The requests of `put` have no response.
    for (delay, during, is_late) in [(5, "get", true), (0, "put", false)] {
        let project = Project(folder(&format!("programs-schedule-waiting-{during}")));
        file(&project.0, "server.py", server);
        file(&project.0, "client.py", client);
        let python = "/usr/bin/python3 -S";
        let scenario = format!(
            "protocol = 'program'\nnodes = 1\nduration = '6s'\n[program]\ncommand = '{python} server.py {delay}'
test = {{ during = '{python} client.py {during}', after = '{python} client.py get' }}"
        );
        let hunt = project.command(&["hunt", &file(&project.0, "s.toml", &scenario), "--from=0", "--runs=1"]);
        assert_eq!(hunt.stdout.contains("the first response comes at"), is_late, "{}", hunt.stdout);
    }
}

#[test]
fn a_restart_that_cannot_be_simulated_does_not_end_the_hunt() {
    let signals = "import fcntl, os; end = os.pipe()[0]; fcntl.fcntl(end, 10, 10); fcntl.fcntl(end, 4, os.O_ASYNC)";
    let project = busy_store("unsupported", &format!("[ -e /data/started ] && /usr/bin/python3 -Sc '{signals}'"), "");
    let hunted = project.json("hunt s.toml --from=0 --runs=3", 3);
    assert!(hunted["runs"] == 3 && hunted["scenarios"][0]["inconclusive"]["first"].is_u64(), "{hunted}");
}

#[test]
fn generated_runs_keep_a_command_that_undoes_another() {
    let project = Project(folder("programs-schedule-commands"));
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '5s'\nswarm = { faults = ['clock-jump'] }
fault = [
    { exec = { node = 'n1', command = 'enter', at = '1s' } },
    { exec = { node = 'n1', command = 'leave', at = '2s' } },
]
[program]\ncommand = 'sh app.sh'\nlog.never.stuck = '^stuck'
commands = { enter = 'touch /tmp/maintenance', leave = 'rm -f /tmp/maintenance' }";
    file(&project.0, "app.sh", "sleep 2.5; [ -e /tmp/maintenance ] && echo stuck; exec sleep infinity");
    let hunt = ["hunt", &file(&project.0, "s.toml", scenario), "--strategy=auto", "--from=0", "--runs=16"];
    assert_has(&project.expect(&hunt, NOTHING_FOUND), &["nothing found in 16 runs"]);
}

#[test]
fn short_runs_keep_what_the_file_states() {
    let project = busy_store("stated", HANGS, "count = 3\n[heal]\nat = '5s'\nwithin = '20s'");
    let hunted = project.json("hunt s.toml --from=0 --runs=1", 1);
    assert_has(&case_text(&project, &hunted["found"][0]), &["count = 3", "at = \"5s\"", "extend-to = \"20s\""]);
    let project = busy_store("paced", HANGS, "pause = '90ms'");
    let hunted = project.json("hunt s.toml --from=0 --runs=2 --fail-fast", 1);
    assert_has(&case_text(&project, &hunted["found"][0]), &["count = 4", "pause = \"90ms\""]);
}

#[test]
fn a_stalled_run_without_faults_shows_its_logs_and_the_search_continues() {
    let project = busy_store("calm", "echo waiting for a quorum; exec sleep infinity", "");
    let text = project.expect(&["hunt", "s.toml", "--from=0", "--runs=4"], 1);
    assert_has(&text, &["has spent its budget of 8s", "the log of n1 ends with: waiting for a quorum"]);
    assert_has(&text, &["a run without faults fails with liveness/service", "recovery bound of 180s", "in 4 runs"]);
}

#[test]
fn a_flood_without_faults_spends_its_budget_of_events_and_is_no_failure() {
    let flood = "/usr/bin/python3 -Sc 'import time\nwhile True: time.sleep(1e-4)' &\necho gossiping";
    let text = busy_store("flood", flood, "").expect(&["hunt", "s.toml", "--from=0", "--runs=1", "--nodes=3"], 4);
    assert_has(&text, &["has spent its budget of events after", "the log of n1 ends with: gossiping", "is no failure"]);
    assert_has(&text, &["suspected a stall in the run without faults"]);
}

#[test]
fn short_runs_find_the_same_with_any_jobs_and_interruptions() {
    let prologue = "[ -e /data/again ] && exec sleep infinity\n[ -e /data/started ] && : >/data/again";
    let project = busy_store("jobs", prologue, "");
    let hunt = |out: &str, jobs: u64, runs: u64| {
        let mut hunted = project.json(&format!("hunt s.toml --from=0 --out={out} -j{jobs} --runs={runs}"), 1);
        let found = &hunted["found"][0];
        (found["signature"].clone(), found["first"].clone(), found["runs"].clone(), hunted["scenarios"].take())
    };
    hunt("parts", 3, 7);
    assert_eq!(hunt("parts", 3, 14), hunt("whole", 1, 14));
}

#[test]
#[ignore = "nightly"]
fn full_runs_with_their_own_patterns_follow_the_short_ones() {
    let project = busy_store("ladder", "", "");
    super::rebuilds::edit(&project, "s.toml", "'10s'", "'5s'");
    let patterns = |runs: u64, code| {
        project.json(&format!("hunt s.toml --from=0 --runs={runs}"), code)["scenarios"][0]["patterns"].take()
    };
    assert!(patterns(12, 3).as_array().is_none_or(Vec::is_empty));
    let full = patterns(80, NOTHING_FOUND);
    assert!(full.as_array().is_some_and(|all| all.iter().any(|one| one["result"] == "tolerated")), "{full}");
}

/// A full tmpfs gives the same results, with as many blocks as it has free.
#[test]
fn a_full_disk_writes_the_blocks_that_fit_and_fails_the_next_call() {
    let project = Project(folder("programs-schedule-short-write"));
    let program = "import os, time
fd = os.open('/data/log', os.O_RDWR | os.O_CREAT); os.write(fd, b'a' * 100); time.sleep(2)
count = os.writev(fd, [b'b' * 5000, b'c' * 15000])
assert count < 20000 and (100 + count) % 4096 == 0 and os.lseek(fd, 0, os.SEEK_CUR) == 100 + count
assert os.pread(fd, 99999, 100) == (b'b' * 5000 + b'c' * 15000)[:count]
try: os.write(fd, b'd' * 20000)
except OSError as error: print('errno', error.errno, flush=True)
time.sleep(99)";
    file(&project.0, "write.py", program);
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '5s'\nseeds = '0..4'\nfault = [{ full-disk = { node = 'n1', at = '1s' } }]
[program]\ncommand = '/usr/bin/python3 -S write.py'\nlog.never = { short = '^errno 28', whole = '^OSError' }";
    assert_has(&project.run(scenario, 1), &["check log/short"]);
}

/// The log keeps a partial record, but only one in three is large enough. It starts a new file
/// after four errors in a row.
#[test]
#[ignore = "nightly"]
fn the_patterns_let_a_program_continue_after_a_short_write() {
    let project = Project(folder("programs-schedule-partial-record"));
    let program = "import itertools, os, time
fd, length, errors = os.open('/data/log', os.O_RDWR | os.O_CREAT | os.O_TRUNC | os.O_APPEND), 0, 0
for size in itertools.cycle([8, 8, 9000]):
    time.sleep(0.05)
    try: errors = 0 if os.write(fd, b'a' * size) == size else errors + 1
    except OSError: errors += 1
    if errors >= 4: os.ftruncate(fd, 0); length = 0
    if errors == 0 and os.fstat(fd).st_size != (length := length + size): print('corrupt', flush=True)";
    file(&project.0, "log.py", program);
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '10s'\nswarm.without = ['crash-sites', 'outages']
[program]\ncommand = '/usr/bin/python3 -S log.py'\nlog.never.corrupt = '^corrupt'";
    file(&project.0, "s.toml", scenario);
    let hunted = project.json("hunt s.toml --from=0 --runs=50", 1);
    let patterns = hunted["scenarios"][0]["patterns"].as_array().expect("a list").iter();
    let failed = patterns.filter(|pattern| pattern["result"] == "failed");
    assert_eq!(Vec::from_iter(failed.map(|pattern| &pattern["name"])), ["brief full disks"]);
}

#[test]
fn the_default_heal_waits_for_a_stated_fault() {
    let project = Project(folder("programs-schedule-late-heal"));
    let script = "IFS=. read before _ </proc/uptime; sleep 2; IFS=. read now _ </proc/uptime
        [ $((now - before)) -lt 8 ] || echo paused for long; exec sleep infinity";
    file(&project.0, "app.sh", script);
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '10s'\nseeds = '0..1'
fault = [{ pause = { node = 'n1', at = '1s', for = '8s' } }]
[program]\ncommand = 'sh app.sh'\nlog.never.long = '^paused'";
    for times in ["at = '1s'", "every = '1s', times = 1, until = '9s'"] {
        assert_has(&project.run(&scenario.replace("at = '1s'", times), 1), &["check log/long"]);
    }
}

#[test]
fn an_idle_server_has_no_blocked_call() {
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '2s'\nseeds = '0..1'
[program]\ncommand = '/usr/bin/python3 -S -m http.server'\ntest.after = 'false'";
    let report = Project(folder("programs-schedule-idle")).run(scenario, 1);
    assert!(report.contains("command/after") && !report.contains("blocked call"), "{report}");
}

/// The first command often ends before the shell has created the second.
#[test]
fn a_pipeline_keeps_its_snapshot() {
    let scenario = "protocol = 'program'\nnodes = 1\nduration = '3s'\nseeds = '0..6'\n[program]\nstart = 'ready'
log.ready = 'ready'\ncommand = \"sh -c 'echo ready; while :; do printf a | cat >/tmp/x; sleep 0.1; done'\"";
    let project = Project(folder("programs-schedule-pipeline"));
    let report = project.expect(&["run", &file(&project.0, "s.toml", scenario), "-j1", "--snapshot-memory=1GiB"], 0);
    assert!(report.contains("restored 5 snapshots") && !report.contains("without a snapshot"), "{report}");
}
