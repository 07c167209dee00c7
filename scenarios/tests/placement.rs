//! The balance of rings, compared with published results, and the largest clusters.

use std::path::Path;

use serde_json::Value;

use crate::common::{ROOT, file, folder, json_in};

fn column(sweep: &Value, head: &str) -> Vec<u64> {
    let rows = sweep["scenarios"].as_array().expect("rows");
    rows.iter().map(|row| row["columns"][head]["value"].as_u64().expect(head)).collect()
}

/// "A Fast, Minimal Memory, Consistent Hash Algorithm", 2014, Figure 2.
#[test]
fn the_deviation_of_the_shares_is_that_of_lamping_and_veach() {
    let line = "run scenarios/ring/virtual-nodes.toml --set=ring.virtual-nodes=1..1000:x10";
    let sweep = json_in(Path::new(ROOT), line);
    let measured = column(&sweep, "mean share-deviation");
    assert_eq!((&sweep["exit"], measured.len()), (&0.into(), 4));
    for (measured, published) in measured.into_iter().zip([998_000, 315_000, 99_700, 31_600]) {
        assert!(measured.abs_diff(published) <= published / 20, "{measured} instead of {published}");
    }
}

#[test]
fn weights_let_unequal_servers_take_a_load_that_equal_shares_cannot() {
    let line = format!("run {ROOT}/scenarios/ring/unequal-servers.toml --set=ring.weights=1,[4,4,4,4,1,1]");
    let sweep = json_in(&folder("unequal-servers"), &line);
    assert_eq!([0, 1].map(|row| sweep["scenarios"][row]["ok"].as_bool()), [Some(false), Some(true)]);
}

fn thousand_nodes(protocol: &str, more: &str) -> Value {
    let directory = folder(&format!("thousand-{protocol}"));
    let text = format!(
        "protocol = '{protocol}'\nnodes = 1000\nduration = '300ms'\ncolumns = ['share-moved', 'share:n1000']\n\
        [network]\ndelay = '1ms'\n{more}"
    );
    file(&directory, "s.toml", &text);
    let sweep = json_in(&directory, "run s.toml --seed=1");
    assert_eq!(sweep["exit"], 0, "{sweep:#}");
    assert!((500..2_000).contains(&column(&sweep, "share:n1000")[0]), "about a thousandth: {sweep:#}");
    sweep
}

#[test]
fn a_ring_of_a_thousand_nodes_serves() {
    assert_eq!(column(&thousand_nodes("ring", ""), "share-moved"), [0]);
}

#[test]
fn only_its_share_moves_to_the_thousandth_node_of_dynamo() {
    let join = "[dynamo]\nmembers = 999\n[[fault]]\nreconfigure = { node = 'n1', members = 'all', at = '50ms' }";
    let sweep = thousand_nodes("dynamo", join);
    assert_eq!(column(&sweep, "share-moved"), column(&sweep, "share:n1000"));
}

#[test]
fn a_large_ring_copies_keys_to_a_new_node_without_a_message_between_all_pairs() {
    let directory = folder("large-join");
    let text = "protocol = 'ring'\nnodes = 120\nduration = '2s'\ncolumns = ['share-moved', 'keys-moved']\n\
        ring.members = 119\nnetwork.delay = '1ms'\nlimits.pending = 10_000\n\
        clients = { keys = 1000, count = 16, pause = '1ms' }\n\
        [[fault]]\nreconfigure = { node = 'n1', members = 'all', at = '1s' }";
    file(&directory, "s.toml", text);
    let sweep = json_in(&directory, "run s.toml --seed=1");
    assert_eq!(sweep["exit"], 0, "{sweep:#}");
    assert!(column(&sweep, "keys-moved")[0] > 0 && column(&sweep, "share-moved")[0] > 0, "{sweep:#}");
}

#[test]
fn the_retries_after_a_join_and_a_crash_do_not_keep_the_links_full() {
    let directory = folder("retry-storm");
    let text = "protocol = 'ring'\nnodes = 4\nduration = '16s'\nring.members = 3\nheal = { at = '5s', within = '10s' }\n\
        network = { delay = '1ms', bandwidth = 1_000_000 }\n\
        clients = { rate = 30, workload = 'register', keys = 200, reads = 10, value-size = 4000 }\n\
        [[fault]]\nreconfigure = { node = 'n1', members = 'all', at = '4s' }\n\
        [[fault]]\ncrash = { node = 'n4', at = '4100ms', for = '500ms' }";
    file(&directory, "s.toml", text);
    let sweep = json_in(&directory, "run s.toml --seeds=0..3");
    assert_eq!(sweep["exit"], 0, "{sweep:#}");
}
