//! The settings of `[program.maelstrom]`, the behaviour of the interface, and the statistics.

use std::fs;

use serde_json::Value;

use super::{INCONCLUSIVE, PASS, USAGE, VIOLATION, assert_ends, run};
use crate::common::shaketable;

/// Identifiers come from one counter on n0. A node forwards a request, and keeps its `src`.
pub(super) const PRIMARY: &str = r#"
    on_generate() {
        if [ "$me" = n0 ]; then last=$((last + 1)); reply "\"id\":$last"; return; fi
        printf '{"src":"%s","dest":"n0","body":{"type":"generate","msg_id":%s}}\n' "$src" "$id"
    }"#;

/// The node that a client asks relays the message to all others.
pub(super) const FLOOD: &str = r#"
    on_init() { rest=${line#*\"node_ids\":\[}; all=$(echo "${rest%%\]*}" | tr '",' '  '); reply; }
    on_topology() { reply; }
    on_relay() { number message; seen=${seen:+$seen,}$found; }
    on_broadcast() {
        on_relay; reply
        for peer in $all; do [ "$peer" = "$me" ] || send "$peer" "\"type\":\"relay\",\"message\":$found"; done
    }
    on_read() { reply "\"messages\":[$seen]"; }"#;

/// One log, whose key must be the number 1.
const ONE_LOG: &str = r#"
    length=0
    on_send() {
        text key; [ "$found" = 1 ] || { echo "the key is $found" >&2; exit 1; }
        number msg; eval "record_$length=$found"; reply "\"offset\":$length"; length=$((length + 1))
    }
    on_poll() {
        number 1; records=
        while [ "$found" -lt "$length" ]; do
            eval "records=\${records:+\$records,}[$found,\$record_$found]"; found=$((found + 1))
        done
        reply "\"msgs\":{\"1\":[$records]}"
    }
    on_commit_offsets() { reply; }
    on_list_committed_offsets() { reply '"offsets":{}'; }"#;

const N0: &str = "[program.maelstrom]\nfirst-node = \"n0\"\n";

#[test]
fn a_program_that_addresses_n0_needs_the_setting() {
    assert_ends(&run("n0", PRIMARY, "unique-ids", N0), PASS, &[]);
    assert_ends(
        &run("no-n0", PRIMARY, "unique-ids", ""),
        INCONCLUSIVE,
        &["`first-node = \"n0\"` in [program.maelstrom]"],
    );
}

#[test]
fn reports_say_which_node_is_n0() {
    let exits = r#"on_echo() { [ "$me" != n0 ] || exit 7; }"#;
    assert_ends(&run("n0-exits", exits, "echo", N0), VIOLATION, &["n2 exited", "n2 is the programs' n0"]);
    let beyond = r#"on_init() { reply; [ "$me" != n0 ] || send n2; }"#;
    assert_ends(&run("n0-beyond", beyond, "echo", N0), INCONCLUSIVE, &["n2 (the programs' n0)", "are n0 to n1"]);
}

#[test]
fn the_keys_of_kafka_are_numbers() {
    assert_ends(
        &run("kafka-keys", ONE_LOG, "kafka", "keys = 1\ncount = 1\n[program.maelstrom]\nclients = \"pinned\"\n"),
        PASS,
        &[],
    );
}

#[test]
fn a_saved_case_without_the_table_keeps_the_first_revision() {
    let rest = "keys = 1\nreads = 0\n[program.maelstrom]\nrevision = 1\n";
    let output = run("first-revision", ONE_LOG, "kafka", rest);
    assert_ends(&output, VIOLATION, &["the key is k1"]);
    let case = reproduced(&output.stdout);
    let text = fs::read_to_string(case).expect("a saved case");
    let older: Vec<&str> = text.lines().filter(|line| !line.starts_with("maelstrom = ")).collect();
    assert_eq!(older.len() + 1, text.lines().count());
    fs::write(case, older.join("\n")).expect("a file");
    assert_ends(&shaketable(&["replay", case]), VIOLATION, &["exactly as recorded"]);
}

/// Returns the saved case that a report names.
pub(super) fn reproduced(report: &str) -> &str {
    let line = report.lines().find(|line| line.starts_with("  next ")).expect("a command");
    line.split_once(" replay ").expect("a replay").1
}

#[test]
fn a_message_to_oneself_has_the_latency_of_the_network_and_is_counted() {
    let ticks = r#"on_tick() { send "$me" '"type":"tick"'; }; on_init() { reply; on_tick; }"#;
    let rest = |events| format!("[network]\ndelay = \"50ms\"\n[limits]\nevents = {events}\n");
    // Two nodes tick 240 times in 12 s, and send one more tick each at the end.
    assert_ends(&run("ticks", ticks, "echo", &rest(5000)), PASS, &["between servers (48"]);
    assert_ends(&run("ticks-limit", ticks, "echo", &rest(200)), INCONCLUSIVE, &["most frequent message is `tick`"]);
}

#[test]
fn every_message_has_one_new_id() {
    let handlers = r#"
        check() {
            number id
            case "$found" in ''|*[!0-9]*) exit 1;; esac
            case "$rest" in *\"id\":*) exit 2;; esac
            case " $ids " in *" $found "*) exit 3;; esac
            ids="$ids $found"
        }
        on_init() { check; reply; send n1 '"type":"note"'; send lin-tso '"type":"ts","msg_id":1'; }
        on_note() { check; }
        on_ts_ok() { check; }
        on_echo() { check; text echo; reply "\"echo\":\"$found\""; }"#;
    assert_ends(&run("ids", handlers, "echo", ""), PASS, &[]);
}

#[test]
fn a_run_reports_messages_per_operation_and_stable_latencies() {
    let script =
        ["c1→n1 1s broadcast 7", "c1→n2 1.25s read", "c1→n2 1.35s read", "c1→n1 2s broadcast 8", "c1→n2 11s read"];
    let rest = format!("script = {script:?}\n[network]\ndelay = \"300ms\"\nclient-delay = \"100us\"\n");
    let output = run("statistics", FLOOD, "broadcast", &rest);
    let lines = ["messages per op 0.40 between servers (2 messages)", "stable latency min 0ms, median 249ms"];
    assert_ends(&output, PASS, &lines);

    let folder = format!("{}/maelstrom/maelstrom-statistics", env!("CARGO_TARGET_TMPDIR"));
    let (scenario, shards) = (format!("{folder}/scenario.toml"), format!("{folder}/shards"));
    for shard in ["1/2", "2/2"] {
        assert_ends(&shaketable(&["run", &scenario, "--seeds", "0..2", "--shard", shard, "--out", &shards]), PASS, &[]);
    }
    let merged = shaketable(&["merge", &shards, "--format", "json", "--out", &shards]);
    let json: Value = serde_json::from_str(&merged.stdout).expect("JSON");
    let statistics = &json["scenarios"][0]["statistics"];
    assert_eq!((&statistics["operations"], &statistics["server-messages"]), (&10.into(), &4.into()));
    assert_eq!(statistics["server-messages-per-op"].to_string(), "0.4");
    assert_eq!(statistics["stable-latency"]["max"], 249_000_000);
}

#[test]
fn a_call_of_a_service_counts_as_two_messages() {
    let handlers =
        r#"on_generate() { send lin-tso '"type":"ts","msg_id":1'; read -r line; number ts; reply "\"id\":$found"; }"#;
    let output = run("service-messages", handlers, "unique-ids", "script = [\"c1 1s generate\", \"c1 2s generate\"]\n");
    assert_ends(&output, PASS, &["messages per op 2.00"]);
}

#[test]
fn a_setting_without_effect_is_refused() {
    let rest = "[program.maelstrom]\ntopology = \"line\"\nwrites-per-key = 3\n";
    assert_ends(&run("unused", "", "kafka", rest), USAGE, &["needs the workload `broadcast`", "needs `values = "]);
}
