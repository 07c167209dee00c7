//! `run --bin` and `hunt --bin`.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use crate::common::{Output, command, file, folder};
use crate::maelstrom::settings::{FLOOD, PRIMARY, reproduced};
use crate::maelstrom::{INCONCLUSIVE, LIBRARY, PASS, USAGE, VIOLATION, assert_ends};

/// A directory with the executable `node.sh`.
pub(super) struct Project(pub(super) PathBuf);

impl Project {
    pub(super) fn new(name: &str, handlers: &str) -> Project {
        let folder = folder(&format!("maelstrom-test-{name}"));
        let node = file(&folder, "node.sh", &format!("#!/bin/sh\n{LIBRARY}\n{handlers}\nserve\n"));
        fs::set_permissions(node, fs::Permissions::from_mode(0o755)).expect("an executable");
        Project(folder)
    }

    pub(super) fn shaketable(&self, line: &str) -> Output {
        let words: Vec<&str> = line.split_whitespace().collect();
        let output = command(&words).current_dir(&self.0).output().expect("the program runs");
        let text = |bytes| String::from_utf8(bytes).expect("the program prints UTF-8");
        Output { stdout: text(output.stdout), stderr: text(output.stderr), code: output.status.code() }
    }

    fn run(&self, options: &str) -> Output {
        self.shaketable(&format!("run --bin node.sh {options}"))
    }
}

#[test]
fn every_command_line_of_gossip_glomers_becomes_a_valid_scenario() {
    let project = Project::new("challenges", "");
    let txn = "-w txn-rw-register --concurrency 2n --time-limit 20 --rate 1000 --consistency-models";
    for (options, expected) in [
        ("-w echo --node-count 1 --time-limit 10", "until = \"10s\""),
        (
            "-w unique-ids --time-limit 30 --rate 1000 --node-count 3 --availability total --nemesis partition",
            "availability = \"100%\"",
        ),
        ("-w broadcast --node-count 1 --time-limit 20 --rate 10", "pause = { uniform = [\"0s\", \"200ms\"] }"),
        ("-w broadcast --node-count 5 --time-limit 20 --rate 10", "at = \"20s\" within = \"10s\""),
        ("-w broadcast --node-count 5 --time-limit 20 --rate 10 --nemesis partition", "partition = {"),
        ("-w broadcast --node-count 25 --time-limit 20 --rate 100 --latency 100", "delay = \"100ms\""),
        ("-w g-counter --node-count 3 --rate 100 --time-limit 20 --nemesis partition", "count = 3"),
        ("-w kafka --node-count 1 --concurrency 2n --time-limit 20 --rate 1000", "count = 2"),
        ("-w kafka --node-count 2 --concurrency 2n --time-limit 20 --rate 1000", "count = 4"),
        (&format!("{txn} read-uncommitted --node-count 1 --availability total"), "isolation = \"read-uncommitted\""),
        (&format!("{txn} read-uncommitted --node-count 2"), "nodes = 2"),
        (&format!("{txn} read-uncommitted --node-count 2 --availability total --nemesis partition"), "partition = {"),
        (
            &format!("{txn} read-committed --node-count 2 --availability total \u{2013}-nemesis partition"),
            "partition = {",
        ),
        // Options that no challenge uses.
        ("--latency 5 --latency-dist exponential --test-count 3", "seeds = \"0..3\""),
        ("-w g-set --nemesis kill,pause --nemesis-interval 0.5 --latency 5 --latency-dist uniform", "crash = {"),
        ("-w txn-list-append --key-count 2 --max-txn-length 7 --max-writes-per-key 9", "keys = 2 steps = 7"),
    ] {
        let printed = project.run(&format!("{options} --print-scenario"));
        assert_ends(&printed, PASS, &[expected]);
        file(&project.0, "saved.toml", &printed.stdout);
        assert_ends(&project.shaketable("run saved.toml --explain-seed 0"), PASS, &[]);
    }
}

#[test]
fn availability_is_required_only_on_request_and_its_violation_replays() {
    let options = "-w unique-ids --node-count 2 --time-limit 12 --nemesis partition --nemesis-interval 20";
    let primary = Project::new("primary", PRIMARY);
    assert_ends(&primary.run(options), PASS, &["not tested liveness"]);
    assert_ends(&primary.run(&format!("{options} --availability 0.5")), PASS, &[]);
    let output = primary.run(&format!("{options} --availability total"));
    assert_ends(&output, VIOLATION, &["invariant/availability", "but 100% must succeed"]);
    let replay = primary.shaketable(&format!("replay {}", reproduced(&output.stdout)));
    assert_ends(&replay, VIOLATION, &["exactly as recorded"]);

    let local = Project::new("local", r#"on_generate() { last=$((last + 1)); reply "\"id\":\"$me-$last\""; }"#);
    assert_ends(&local.run(&format!("{options} --availability total")), PASS, &["availability 100.00%"]);
}

#[test]
fn a_failing_node_gets_only_its_share_of_the_requests() {
    let handlers = r#"on_echo() {
        [ "$me" = n0 ] || { send "$src" "\"type\":\"error\",\"code\":11,\"in_reply_to\":$id"; return; }
        text echo; reply "\"echo\":\"$found\""
    }"#;
    let project = Project::new("share", handlers);
    let run = |fraction| project.run(&format!("-w echo --node-count 2 --time-limit 10 --availability {fraction}"));
    assert_ends(&run("0.45"), PASS, &[]);
    assert_ends(&run("0.55"), VIOLATION, &["invariant/availability"]);
}

#[test]
fn each_consistency_model_is_checked() {
    let forgets = r#"on_txn() { rest=${line#*\"txn\":\[}; reply "\"txn\":[${rest%%\]\]*}]]"; }"#;
    let project = Project::new("models", forgets);
    let options = "-w txn-rw-register --node-count 1 --time-limit 5 --max-txn-length 1";
    assert_ends(&project.run(&format!("{options} --consistency-models read-committed")), PASS, &[]);
    assert_ends(&project.run(options), VIOLATION, &["isolation/G-single"]);
    let both = project.run(&format!("{options} --consistency-models read-committed,strict-serializable"));
    assert_ends(&both, VIOLATION, &["1 of 2 scenarios did not pass"]);
}

#[test]
fn lin_kv_has_small_values_and_reaches_every_node() {
    let proxy = r#"
        forward() { printf '%s"dest":"lin-kv"%s\n' "${line%%\"dest\"*}" "${line#*\"dest\":\"$me\"}"; }
        small() { number "$1"; [ "$found" -le 4 ] || exit 1; }
        on_read() { forward; }; on_write() { small value; forward; }; on_cas() { small from; small to; forward; }"#;
    let options = "--node-count 3 --concurrency 2n --time-limit 5 --rate 30";
    assert_ends(&Project::new("proxy", proxy).run(options), PASS, &[]);
    let register = r#"
        fail() { send "$src" "\"type\":\"error\",\"code\":$1,\"in_reply_to\":$id"; }
        on_read() { [ "$value" ] && reply "\"value\":$value" || fail 20; }
        on_write() { number value; value=$found; reply; }
        on_cas() { number from; [ "$found" = "$value" ] && number to && value=$found && reply || fail 22; }"#;
    let unreplicated = Project::new("unreplicated", register);
    let one_key = "--concurrency 2n --time-limit 5 --rate 30 --max-writes-per-key 1000";
    assert_ends(&unreplicated.run(&format!("{one_key} --node-count 1")), PASS, &[]);
    assert_ends(&unreplicated.run(&format!("{one_key} --node-count 3")), VIOLATION, &["linearizability"]);
    let read_only = Project::new("read-only", &format!("{register}\non_write() {{ fail 11; }}"));
    assert_ends(&read_only.run(options), INCONCLUSIVE, &["`write` requests succeeded"]);
}

#[test]
fn nodes_get_their_arguments_and_the_topology() {
    let checks = r#"
        [ "$*" = "{name} a'b" ] || exit 1
        on_topology() { case "$line" in *'{"n0":["n1"],"n1":["n0","n2"],"n2":["n1"]}'*) reply;; *) exit 2;; esac; }"#;
    let project = Project::new("topology", &format!("{FLOOD}\n{checks}"));
    let options = "-w broadcast --node-count 3 --time-limit 3 {name} a'b";
    assert_ends(&project.run(&format!("{options} --topology line --out deep/er")), PASS, &["stable latency"]);
    assert_ends(&project.run(options), VIOLATION, &["no-unplanned-exit"]);
}

#[test]
fn a_hunt_takes_the_same_options() {
    let project = Project::new("hunt", r#"on_generate() { last=$((last + 1)); reply "\"id\":$last"; }"#);
    let output = project.shaketable("hunt --runs 1 --from 0 -w unique-ids --bin node.sh --node-count 2 --time-limit 3");
    assert_ends(&output, VIOLATION, &["invariant/unique-ids"]);
}

#[test]
fn no_option_is_ignored_silently() {
    let project = Project::new("refused", "");
    for (options, code, expected) in [
        ("--log-stderr", USAGE, "`--log-stderr` is not supported"),
        ("--nodes a,b", USAGE, "use `--node-count`"),
        ("--nemesis flood", USAGE, "partition, kill, pause"),
        ("--consistency-models prefix", USAGE, "read-committed"),
        ("--rate 0", USAGE, "--rate"),
        ("--concurrency 100n", USAGE, "500 clients"),
        ("--test-count 2 --seed 1", USAGE, "`--test-count` cannot be used"),
        ("\u{2014}rate 5", USAGE, "typographic dash"),
        ("-w echo --topology line --print-scenario", PASS, "`--topology` has no effect with the workload `echo`"),
    ] {
        assert_ends(&project.run(options), code, &[expected]);
    }
    assert_ends(&project.shaketable("run --rate 5"), USAGE, &["--bin"]);
    assert_ends(&project.shaketable("run --bin ./missing"), USAGE, &["`--bin ./missing` is not a file"]);
    assert!(!project.0.join("shaketable-out").exists());
}
