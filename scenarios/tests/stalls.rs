//! The figures of a cluster whose nodes stall.

use crate::uptime::{SECOND, figure};

#[test]
fn a_stall_that_no_node_declares_is_downtime() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '10s'\nseeds = '0..1'\nclients.reads = 0\n\
                    fault = [{ slow-disk = { node = 'all', by = '4s', at = '2s', for = '100ms' } }]";
    let downtime = figure("stall", scenario, "downtime") / SECOND;
    assert!((3.5..5.5).contains(&downtime), "{downtime}");
}

#[test]
fn a_stalled_node_is_down_like_a_paused_one() {
    for stop in ["slow-processor = { event = '3s', for = '200ms'", "pause = { for = '3s'"] {
        let scenario = format!(
            "protocol = 'ring'\nnodes = 3\nduration = '8s'\nseeds = '0..2'\nnetwork.delay = '500us'\n\
             clients = {{ keys = 100, count = 20 }}\n\
             fault = [{{ {stop}, node = ['n1', 'n2'], at = '2s' }} }}, {{ crash = {{ node = 'n1', at = '3s', for = '100ms' }} }}]"
        );
        let downtime = figure("stalled", &scenario, "downtime") / SECOND;
        assert!((1.05..1.15).contains(&downtime), "{stop}: {downtime}");
    }
}

#[test]
fn stalled_nodes_cause_no_refusals_for_other_keys() {
    for (protocol, expected) in [("ring", 0.5..0.7), ("dynamo", 0.0..0.1)] {
        let scenario = format!(
            "protocol = '{protocol}'\nnodes = 5\nduration = '10s'\nseeds = '0..2'\nclients = {{ keys = 100, count = 20 }}\n\
             fault = [{{ slow-processor = {{ node = ['n1', 'n2'], event = '1s', at = '2s', for = '3s' }} }}]"
        );
        let downtime = figure("refusals", &scenario, "downtime") / SECOND;
        assert!(expected.contains(&downtime), "{protocol}: {downtime}");
    }
}

#[test]
fn a_stalled_leader_is_down_even_if_no_election_follows() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '10s'\nseeds = '1..2'\nclients.count = 1\n\
                    raft.election-timeout = ['2500ms', '3s']\n\
                    fault = [{ slow-processor = { node = 'leader', event = '2s', at = '5s', for = '60ms' } }]";
    let downtime = figure("no-election", scenario, "downtime") / SECOND;
    assert!((1.9..2.2).contains(&downtime), "{downtime}");
}

#[test]
fn a_failover_begins_when_the_leader_stalls() {
    for stall in [
        "pause = { node = 'leader'",
        "slow-processor = { node = 'leader', event = '2s'",
        "slow-link = { from = 'leader', by = '2s'",
    ] {
        let scenario = format!(
            "protocol = 'raft'\nduration = '6s'\nseeds = '0..3'\nfault = [{{ {stall}, at = '2s', for = '2s' }} }}]"
        );
        let failover = figure("stalled-leader", &scenario, "failover") / SECOND;
        assert!((0.1..0.5).contains(&failover), "{stall}: {failover}");
    }
}

#[test]
fn a_stall_that_outlasts_the_duration_is_measured_to_its_end() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '10s'\nseeds = '0..1'\n\
                    fault = [{ slow-processor = { node = 'all', event = '5s', at = '9s', for = '500ms' } }]";
    let outage = figure("late-stall", scenario, "outage") / SECOND;
    assert!((4.9..6.0).contains(&outage), "{outage}");
}

#[test]
fn a_stall_that_outlasts_its_fault_is_downtime_for_any_clients() {
    for count in [1, 4, 100] {
        let scenario = format!(
            "protocol = 'raft'\nnodes = 3\nduration = '6s'\nseeds = '0..1'\nclients.count = {count}\n\
             fault = [{{ slow-processor = {{ node = 'all', event = '1min', at = '2s', for = '2s' }} }}]"
        );
        let downtime = figure("outlasting-stall", &scenario, "downtime") / 1e9;
        assert!((3.9..4.6).contains(&downtime), "{count}: {downtime}");
    }
}

#[test]
fn a_processor_is_busy_only_under_load_and_until_it_crashes() {
    for (start, crash, percent) in [("0s", "3s", 9.0..11.0), ("5s", "9s", 59.0..62.0)] {
        let scenario = format!(
            "protocol = 'raft'\nnodes = 1\nduration = '10s'\nseeds = '0..1'\n\
             clients = {{ rate = 20, start = '{start}' }}\n\
             fault = [{{ slow-processor = {{ node = 'n1', event = '6s', at = '2s', for = '100ms' }} }},\n\
             {{ crash = {{ node = 'n1', at = '{crash}', for = '100ms' }} }}]"
        );
        let busy = figure("cancelled-work", &scenario, "cpu-busy") / 10_000.0;
        assert!(percent.contains(&busy), "{busy}% from {start}");
    }
}
