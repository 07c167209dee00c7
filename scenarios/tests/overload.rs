//! With a limited capacity, correct protocols recover and shed load, and hunts find a collapse.

use serde_json::Value;

use crate::common::{file, folder, shaketable};
use crate::scale::scaled;
use crate::uptime::run;

const ONLY_OVERLOAD: &str = "swarm.without = ['periodic', 'bursts', 'triggers', 'failovers', 'old-messages', \
                             'power-cuts', 'blackouts', 'commands', 'disk-loss', 'late-messages']";

const LINK: &str = "network.bandwidth = '100Mbit/s'\nclients.value-size = '64KiB'";
const PROCESSOR: &str = "fault = [{ slow-processor = { node = 'all', event = '1ms', at = '0s', permanent = true } }]";

fn hunt(protocol: &str, rest: &str, options: &[&str]) -> Value {
    let folder = folder(&format!("overload-{}", protocol.replace('/', "-")));
    let (path, out) = (file(&folder, "a.toml", &format!("protocol = '{protocol}'\n{rest}")), folder.join("out"));
    let args = ["hunt", &path, "--from=0", "--format=json", "--out", out.to_str().expect("text")];
    shaketable(&[&args, options].concat()).stdout.parse().expect("JSON")
}

fn figure(scenario: &str, column: &str) -> f64 {
    let (code, report) = run("overload-figure", scenario, &["--columns", column]);
    assert_eq!(code, 0, "{scenario}\n{report}");
    report["columns"][column]["value"].as_f64().expect("a figure")
}

#[test]
fn correct_protocols_recover_from_a_short_overload_sampled() {
    let core = ["raft", "paxos", "ring", "dynamo", "shards"].map(|name| (name, scaled(12, 200)));
    let others = "two-phase zab registry queue transactions files partitioned-log stream-checkpoints mapreduce";
    for (protocol, runs) in core.into_iter().chain(others.split(' ').map(|name| (name, scaled(4, 50)))) {
        let report = hunt(protocol, ONLY_OVERLOAD, &[&format!("--runs={runs}")]);
        let with_faults = report["scenarios"][0]["evidence"]["with-effective-faults"].as_u64();
        assert!(report["found"] == Value::Array(Vec::new()) && with_faults > Some(0), "{protocol}: {report}");
    }
}

#[test]
fn the_default_hunt_finds_each_planted_collapse_sampled() {
    for protocol in ["raft", "paxos", "ring", "dynamo"].into_iter().take(scaled(1, 4) as usize) {
        let report = hunt(&format!("{protocol}/ignores-backlog"), "", &["--runs=3000", "--fail-fast"]);
        let signature = report["found"][0]["signature"].as_str().unwrap_or_default();
        assert!(signature.starts_with("liveness/") || signature == "invariant/convergence", "{protocol}: {report}");
    }
}

#[test]
fn twice_the_capacity_leaves_most_of_the_throughput() {
    for protocol in ["raft", "paxos", "ring", "shards"] {
        for (limit, busy) in [(LINK, "link-busy"), (PROCESSOR, "cpu-busy")] {
            let scenario = |rate: f64| {
                format!(
                    "protocol = '{protocol}'\nnodes = 5\nduration = '8s'\nseeds = '0..1'\nnetwork.delay = '500us'\n\
                     clients.workload = 'register'\nclients.keys = 100\nclients.rate = {rate:.0}\n{limit}"
                )
            };
            let capacity = 20e6 / figure(&scenario(20.0), busy);
            let [peak, overloaded] = [0.9, 2.0].map(|load| figure(&scenario(load * capacity), "ops/s"));
            assert!(overloaded > 0.7 * peak, "{protocol}, {busy}: {overloaded} against {peak}");
        }
    }
}

#[test]
fn a_burst_multiplies_the_rate_while_it_lasts() {
    let scenario =
        |fault| format!("protocol = 'raft'\nnodes = 3\nduration = '10s'\nseeds = '0..1'\nclients.rate = 100\n{fault}");
    let [calm, burst] = ["", "fault = [{ burst = { factor = 5, at = '2s', for = '5s' } }]"]
        .map(|fault| figure(&scenario(fault), "completed-ops"));
    assert!((2.7..3.3).contains(&(burst / calm)), "{burst} against {calm}");
}

#[test]
fn the_explanation_of_a_collapse_names_its_loop() {
    let source = include_str!("../../protocols/src/raft/leader.rs");
    let heartbeat = source.lines().position(|line| line.contains("fn send_heartbeat")).unwrap() + 1;
    let output = shaketable(&["replay", "scenarios/negative/raft-ignores-backlog.toml", "--seed=0"]).stdout;
    let text = Vec::from_iter(output.split_whitespace()).join(" ");
    for part in [
        "link of",
        "is saturated",
        "`AppendEntries` fills",
        "until the `isolate` at 2s",
        "most of the `AppendEntries` traffic",
        "raft/leader.rs:",
    ] {
        assert!(text.contains(part), "{part} is missing in:\n{output}");
    }
    let line: usize = text.rsplit("raft/leader.rs:").next().unwrap().split(' ').next().unwrap().parse().unwrap();
    assert!(line < heartbeat, "an empty heartbeat is blamed:\n{output}");
}

#[test]
#[ignore = "nightly"]
fn the_heartbeats_after_a_flood_of_batches_are_not_blamed_for_it() {
    let source = include_str!("../../protocols/src/raft/leader.rs");
    let heartbeat = source.lines().position(|line| line.contains("fn send_heartbeat")).unwrap() + 1;
    let scenario = "protocol = 'raft/ignores-backlog'\nnodes = 5\nduration = '10s'\nseeds = '0..1'\n\
                    network = { delay = '1ms', bandwidth = '10Mbit/s' }\n\
                    clients = { rate = 35, keys = 20, value-size = '8kB' }\n\
                    fault = [{ crash = { node = 'leader', at = '2s', for = '2s' } }]";
    let folder = folder("overload-line");
    let (path, out) = (file(&folder, "a.toml", scenario), folder.join("out"));
    let output = shaketable(&["run", &path, "--out", out.to_str().expect("text")]).stdout;
    let line: usize =
        output.rsplit("raft/leader.rs:").next().unwrap().split_whitespace().next().unwrap().parse().unwrap();
    assert!(line < heartbeat && output.contains("crash n"), "{output}");
}

#[test]
fn requests_that_are_expensive_to_read_cause_no_collapse() {
    for protocol in ["raft", "paxos", "shards"] {
        let scenario = format!(
            "protocol = '{protocol}'\nduration = '6s'\nseeds = '0..2'\nnetwork.delay = '1ms'\n\
             clients = {{ workload = 'register', reads = 0, keys = 50, value-size = '200KiB', rate = 35 }}\n\
             [[fault]]\nslow-processor = {{ node = 'all', event = '200us', kilobyte = '83us', at = '0s', permanent = true }}"
        );
        assert_eq!(run("overload-reading", &scenario, &[]).0, 0, "{protocol}");
    }
}

#[test]
fn an_idle_cluster_can_be_hunted() {
    let report = hunt("dynamo", "clients.count = 0", &["--runs=60"]);
    assert!(report["runs"] == 60 && report["found"] == Value::Array(Vec::new()), "{report}");
}

#[test]
fn the_heartbeats_of_other_groups_suppress_no_resend() {
    let scenario = "protocol = 'shards'\nduration = '10s'\nseeds = '4..5'\nfault = [\n\
        { narrow-link = { rate = 8000, at = '0s', permanent = true } }, { partition = { at = '2s', for = '3s' } }]";
    let (code, report) = run("overload-heartbeats", scenario, &[]);
    assert_eq!(code, 0, "{report}");
}

#[test]
fn probes_and_read_repairs_do_not_keep_a_link_of_dynamo_saturated() {
    let scenario = "protocol = 'dynamo'\nduration = '12s'\nseeds = '0..3'\nnetwork.bandwidth = 30000\n\
                    fault = [{ crash = { node = 'n1', at = '2s', for = '3s' } }]";
    let (code, report) = run("overload-probes", scenario, &[]);
    assert_eq!(code, 0, "{report}");
}

#[test]
fn the_table_and_a_bound_agree_on_the_throughput_of_a_long_overload() {
    let scenario = |rate: u64, bound: &str| {
        format!(
            "protocol = 'ring'\nnodes = 3\nduration = '20s'\nseeds = '0..1'\nnetwork.delay = '1ms'\n{bound}\n\
             clients = {{ workload = 'register', keys = 200, rate = {rate} }}\n{PROCESSOR}"
        )
    };
    let [peak, overloaded] = [180, 360].map(|rate| figure(&scenario(rate, ""), "ops/s") / 1_000.0);
    assert!(overloaded > 0.7 * peak, "{overloaded} against {peak}");
    for (limit, expected) in [(overloaded.floor(), 0), (overloaded.floor() + 1.0, 1)] {
        let bound = format!("expect.bounds = 'ops/s >= {limit}'");
        assert_eq!(run("overload-bound", &scenario(360, &bound), &[]).0, expected, "{bound}");
    }
}

#[test]
fn a_burst_that_overfills_the_window_of_a_leader_ends() {
    for protocol in ["raft", "paxos"] {
        let scenario = format!(
            "protocol = '{protocol}'\nnodes = 3\nduration = '7s'\nseeds = '0..3'\nnetwork.delay = '20ms'\n\
             {protocol} = {{ window = 1, batch = 1 }}\nfault = [{{ burst = {{ at = '2s', for = '3s' }} }}]\n\
             clients = {{ workload = 'register', count = 100, rate = 13, reads = 0 }}"
        );
        let (code, report) = run("overload-window", &scenario, &[]);
        assert_eq!(code, 0, "{report}");
    }
}

#[test]
fn the_comparisons_of_a_ring_with_many_keys_leave_its_links_to_the_clients() {
    let scenario = "protocol = 'ring'\nnodes = 3\nduration = '10s'\nseeds = '0..1'\nnetwork.bandwidth = '200kB/s'\n\
                    clients = { keys = 1000, preload = true }";
    let rate = figure(scenario, "ops/s") / 1_000.0;
    assert!(rate > 70.0, "{rate}");
}

#[test]
fn the_answers_to_the_retries_of_an_agent_do_not_keep_a_link_saturated() {
    let scenario = "protocol = 'registry'\nnodes = 4\nduration = '12.166s'\nseeds = '104..105'\n\
        registry = { servers = 3, recipe = 'direct' }\nheal = { at = '4.166s', within = '8s', extend-to = '26s' }\n\
        network = { delay = { uniform = ['250us', '750us'] }, bandwidth = '100Mbit/s' }\n\
        clients = { count = 100, rate = 32, value-size = 220784, node-assignment = 'round-robin', timeout = '500ms', \
                    give-up = '2s', workload = 'kv', keys = 38, reads = 50, cas = 15, delete = 5 }\n\
        fault = [{ burst = { factor = 4, at = '2s', for = '2.166s' } }]";
    let (code, report) = run("overload-agent", scenario, &[]);
    assert_eq!(code, 0, "{report}");
}

#[test]
fn paxos_elects_a_leader_although_its_promises_outlast_the_timeout() {
    let scenario = "protocol = 'paxos'\nnodes = 3\nduration = '2s'\nseeds = '0..5'\n\
                    clients = { count = 4, value-size = '10kB' }\n\
                    fault = [{ narrow-link = { rate = '50kB/s', at = '0s', permanent = true } }]";
    let (code, report) = run("large-promises", scenario, &[]);
    assert_eq!(code, 0, "{report}");
}

#[test]
fn the_contents_of_a_narrow_link_are_weighed_by_their_bytes() {
    let scenario = "protocol = 'paxos/ignores-backlog'\nnodes = 3\nduration = '2s'\nseeds = '4..5'\n\
                    clients = { count = 4, value-size = '10kB' }\nheal.within = '10s'\n\
                    fault = [{ narrow-link = { rate = '50kB/s', at = '0s', permanent = true } }]";
    let report = run("narrow-contents", scenario, &[]).1.to_string();
    assert!(report.contains("`Accept` fills 99%"), "{report}");
}

#[test]
fn the_wait_of_a_refused_client_is_measured_to_its_end() {
    let scenario = "protocol = 'ring'\nnodes = 3\nduration = '4s'\nseeds = '0..2'\nclients.rate = 300\n\
                    expect.bounds = ['p100 <= 10min']\n\
                    fault = [{ narrow-link = { rate = 100, at = '1s', for = '4s' } }]";
    let (code, report) = run("refused-wait", scenario, &[]);
    assert_eq!(code, 0, "{report}");
}

#[test]
fn a_value_that_outlasts_the_election_timeout_exceeds_the_assumptions() {
    for (size, expected) in [("200kB", 4), ("20kB", 0)] {
        let scenario = format!(
            "protocol = 'raft'\nnodes = 3\nduration = '10s'\nseeds = '0..2'\nnetwork.bandwidth = '10Mbit/s'\n\
             clients = {{ workload = 'register', count = 1, pause = '1s', timeout = '5s', give-up = '20s', \
             reads = 0, value-size = '{size}' }}"
        );
        let (code, report) = run("large-value", &scenario, &[]);
        assert_eq!(code, expected, "{size}: {report}");
    }
}

#[test]
fn a_link_is_busy_with_messages_that_outlast_the_interval() {
    let scenario = "protocol = 'raft'\nnodes = 1\nduration = '10s'\nseeds = '0..1'\nnetwork.bandwidth = '10kB/s'\n\
                    clients = { workload = 'register', count = 8, pause = '0s', timeout = '30s', give-up = '30s', \
                    reads = 0, value-size = '10kB' }";
    assert!(figure(scenario, "link-busy") > 950_000.0);
}

#[test]
fn the_clients_that_a_burst_has_throttled_are_served_before_the_end() {
    let scenario = "protocol = 'ring'\nnodes = 3\nduration = '5s'\nseeds = '0..1'\n\
                    network = { delay = '500us', bandwidth = '100Mbit/s' }\nexpect.max-latency = { max = '40s' }\n\
                    clients = { workload = 'register', rate = 40, keys = 20, reads = 0, value-size = '50kB' }\n\
                    fault = [{ burst = { factor = 10, at = '3s', for = '2s' } }]";
    let (code, report) = run("throttled-burst", scenario, &[]);
    assert_eq!(code, 0, "{report}");
}

#[test]
fn the_queue_of_a_processor_is_weighed_by_its_time() {
    let scenario = "protocol = 'paxos'\nnodes = 3\nduration = '10s'\nseeds = '2..3'\n\
                    clients = { workload = 'register', count = 2, pause = '500ms', reads = 0, keys = 5, \
                    value-size = '500kB' }\nheal.within = '10s'\ncheck.beyond-assumptions = true\n\
                    fault = [{ slow-processor = { node = 'all', kilobyte = '1ms', at = '0s', permanent = true } },\n\
                    { crash = { node = 'n1', at = '3s', for = '3s' } }]";
    let report = run("processor-contents", scenario, &[]).1.to_string();
    assert!(report.contains("`Accept` fills 99%"), "{report}");
}

#[test]
fn the_size_of_a_ring_does_not_excuse_a_collapse() {
    let scenario = "protocol = 'ring/ignores-backlog'\nnodes = 8\nduration = '5s'\nseeds = '0..1'\n\
                    network = { delay = '500us', bandwidth = '10Mbit/s' }\n\
                    clients = { workload = 'register', rate = 22, count = 30, keys = 50, reads = 0, \
                    value-size = '50kB' }\nheal = { at = '4s', within = '2s', extend-to = '6s' }\n\
                    fault = [{ crash = { node = 'n2', at = '2s', for = '2s' } }]";
    let (code, report) = run("large-ring", scenario, &[]);
    assert_eq!(code, 1, "{report}");
}

#[test]
fn a_new_leader_with_one_narrow_link_has_not_collapsed() {
    let scenario = "protocol = 'paxos'\nnodes = 5\nduration = '7s'\nseeds = '0..1'\n\
                    network = { delay = '500us', bandwidth = '200Mbit/s' }\n\
                    clients = { workload = 'register', rate = 40, keys = 50, reads = 0, value-size = '10kB' }\n\
                    heal = { at = '5s', within = '2s', extend-to = '10s' }\n\
                    fault = [{ crash = { node = 'leader', at = '2s', for = '3s' } },\n\
                    { narrow-link = { from = 'n4', to = 'n5', rate = '200kB/s', at = '0s', permanent = true } }]";
    let (code, report) = run("one-narrow-link", scenario, &[]);
    assert_eq!(code, 0, "{report}");
}
