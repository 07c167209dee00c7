//! Tests the keys and the figures of load, and the bounds on requests that were never sent.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::common::{assert_contains, command, file, folder, json_in};

/// One server that needs 1 ms for each request.
const SERVER: &str = r#"
protocol = "raft"
nodes = 1
duration = "2s"
seeds = "0..1"
raft.read = "lease"
network.delay = "0s"
disk.sync = "0s"
fault = [{ slow-processor = { node = "all", event = "1ms", at = "0s", permanent = true } }]

[clients]
start = "1s"
workload = "register"
reads = 100
"#;

/// All nodes stall for 3 of the 6 seconds in which the clients run.
const STALL: &str = r#"
protocol = "raft"
nodes = 3
duration = "7s"
seeds = "0..1"
network.delay = "250us"
clients = { count = 2, pause = "10ms", start = "1s" }
fault = [{ pause = { node = "all", at = "2s", for = "3s", max-down = "any" } }]
"#;

const CALM: &str = "protocol = 'raft'\nnodes = 3\nduration = '2s'\nseeds = '0..1'\n";

fn project(name: &str, scenario: &str) -> PathBuf {
    let directory = folder(&format!("load-{name}"));
    file(&directory, "s.toml", scenario);
    directory
}

/// Runs the scenario. Returns the output, with single spaces for all white space.
#[track_caller]
fn text(directory: &Path, args: &[&str], code: i32) -> String {
    let output = command(&["run", "s.toml"]).args(args).current_dir(directory).output().expect("it runs");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert_eq!(output.status.code(), Some(code), "{text}");
    Vec::from_iter(text.split_whitespace()).join(" ")
}

fn figures<const N: usize>(directory: &Path, options: &str, names: [&str; N]) -> [f64; N] {
    let result = json_in(directory, format!("run s.toml --columns={} {options}", names.join(",")).trim_end());
    let value = |name| result["scenarios"][0]["columns"][name]["value"].as_f64();
    names.map(|name| value(name).unwrap_or_else(|| panic!("{name}: {result}")))
}

#[test]
fn a_request_waits_for_its_own_processing() {
    let directory = project("processing", SERVER);
    assert_eq!(figures(&directory, "--set=clients.count=1", ["p50"]), [1e6]);
    assert_eq!(
        figures(&directory, "--set=clients.count=1 --set=fault.1.slow-processor.background=true", ["p50"]),
        [0.0]
    );
}

#[test]
fn an_overload_meets_no_bound_on_latency() {
    let (directory, bound) = (project("overload", SERVER), "--set=expect.bounds=p99 <= 10ms");
    let dropping = ["--set=clients.loop=open", "--set=clients.pause.exponential.mean=250us", bound];
    assert_contains(&text(&directory, &dropping, 1), &["a wait that never ended in a success", "are lower bounds"]);
    text(&directory, &["--set=clients.rate=4000", bound], 1);
    text(&directory, &["--set=clients.rate=300", bound], 0);
    // After a second, the server has served a quarter of the arrivals. The last one waits for 3 s.
    let [rate, longest] = figures(&directory, "--set=clients.rate=4000", ["ops/s", "p100"]);
    assert!((950e3..=1_000e3).contains(&rate) && (2.8e9..3.2e9).contains(&longest), "{rate} {longest}");
}

#[test]
fn waiting_clients_do_not_help_to_meet_a_bound() {
    let directory = project("stall", STALL);
    for bound in ["succeeded >= 99%", "p90 <= 20ms", "p90:c2 <= 20ms", "mean-latency <= 100ms"] {
        text(&directory, &[&format!("--set=expect.bounds={bound}")], 1);
    }
    text(&directory, &["--set=expect.bounds=['succeeded >= 70%','p90 <= 3s']"], 0);
}

#[test]
fn an_outage_that_outlasts_the_run_does_not_help_to_meet_a_bound() {
    let crash = "fault = [{ crash = { node = 'all', at = '1s', for = '10s', max-down = 'any' } }]";
    let directory = project("open-stall", &format!("{CALM}{crash}"));
    for (duration, bound, code) in [
        ("3200ms", "succeeded >= 90%", 1),
        ("3200ms", "succeeded:c1 >= 90%", 1),
        ("3200ms", "p90 <= 3s", 1),
        ("3200ms", "p50 <= 3s", 1),
        ("3200ms", "p100 <= 12s", 0),
        ("3200ms", "p90 <= 100ms", 1),
        ("5s", "succeeded >= 90%", 1),
        ("3200ms", "succeeded >= 10%", 0),
        ("1200ms", "p50 <= 100ms", 0),
    ] {
        text(&directory, &[&format!("--duration={duration}"), &format!("--set=expect.bounds={bound}")], code);
    }
}

#[test]
fn the_downtime_is_the_sum_of_the_outages() {
    let twice = STALL.replace("at = \"2s\", for = \"3s\"", "every = '2500ms', for = '1s'");
    let directory = project("downtime", &twice);
    let [outage, downtime, uptime] = figures(&directory, "", ["outage", "downtime", "uptime"]);
    assert!(outage < 1.6e9 && (1.95e9..3e9).contains(&downtime), "{outage} {downtime}");
    // The first election takes about 0.2 of the 7 s.
    assert!((uptime / 1e6 - (1.0 - downtime / 6.8e9)).abs() < 0.01, "{uptime}");
    assert_contains(&text(&directory, &["--details"], 0), &[" downtime"]);
    assert_eq!(figures(&project("uptime", CALM), "", ["downtime", "uptime"]), [0.0, 1e6]);
}

#[test]
fn a_distant_leader_is_slow_but_not_down() {
    let directory = project("distant-leader", include_str!("../paxos/three-regions.toml"));
    let [outage, downtime] = figures(&directory, "--seeds=0..2 --set=paxos.phase2-quorum=2", ["outage", "downtime"]);
    assert!(downtime < 2.0 * outage, "{outage} {downtime}");
}

#[test]
fn each_copy_of_a_value_counts_with_its_size() {
    let directory =
        project("bytes", &format!("{CALM}clients = {{ workload = 'register', reads = 0 }}\nnetwork.delay = '2ms'"));
    let bytes = |size: u64| figures(&directory, &format!("--set=clients.value-size={size}"), ["bytes/op"])[0] / 1e3;
    let copies = (bytes(11_000) - bytes(1_000)) / 1e4;
    assert!((2.0..2.1).contains(&copies), "{copies}");
}

#[test]
fn measuring_does_not_alter_a_run() {
    let directory = project("digests", &format!("{CALM}network.loss = '1%'"));
    let digest =
        |scenario: &str| -> Value { json_in(&directory, &format!("replay {scenario} --seed=0"))["digest"].take() };
    file(
        &directory,
        "t.toml",
        &format!("{CALM}columns = ['bytes-sent', 'rebalance', 'stale-reads']\nnetwork.loss = '1%'"),
    );
    assert!(digest("s.toml").is_string() && digest("s.toml") == digest("t.toml"));
}

#[test]
fn the_replicas_of_a_popular_key_serve_most_requests() {
    let ring = "protocol = 'ring'\nnodes = 6\nduration = '2s'\nseeds = '0..1'\nclients.keys = 500\n";
    let directory = project("skew", &format!("{ring}ring = {{ replicas = 1, read-quorum = 1, write-quorum = 1 }}"));
    let busiest = |skew| {
        let served =
            figures(&directory, skew, ["served:n1", "served:n2", "served:n3", "served:n4", "served:n5", "served:n6"]);
        served.into_iter().fold(0.0, f64::max) / served.iter().sum::<f64>()
    };
    assert!(busiest("--set=clients.skew=0") < 0.35 && busiest("--set=clients.skew=2.5") > 0.6);
}

#[test]
fn a_rebalancing_lasts_until_its_data_has_moved() {
    for protocol in ["ring", "dynamo"] {
        let scenario = format!(
            "protocol = '{protocol}'\nnodes = 4\nduration = '4s'\nseeds = '0..1'\n{protocol}.members = 3\n\
             clients = {{ workload = 'register', keys = 20, until = '1s' }}\n\
             fault = [{{ reconfigure = {{ node = 'n1', members = 'all', at = '1500ms' }} }}]"
        );
        let directory = project(&format!("rebalance-{protocol}"), &scenario);
        let slow = "--set=fault.2={hold={from=all,to=n4,at=1500ms,for=1s}}";
        let ([fast], [slow]) = (figures(&directory, "", ["rebalance"]), figures(&directory, slow, ["rebalance"]));
        assert!((1e6..500e6).contains(&fast) && (1e9..2.5e9).contains(&slow), "{protocol}: {fast} {slow}");
    }
}

#[test]
fn a_paxos_leader_can_wait_for_its_own_sync() {
    let fault = "fault = [{ slow-disk = { node = 'leader', by = '100ms', at = '800ms' } }]";
    let directory = project(
        "sync",
        &format!("{}clients = {{ start = '1s', reads = 0, cas = 0 }}\n{fault}", CALM.replace("raft", "paxos")),
    );
    let p50 = |waits| figures(&directory, &format!("--set=paxos.wait-for-sync={waits}"), ["p50"])[0];
    assert!(p50(true) > 100e6 && p50(false) < 50e6);
}

#[test]
fn keys_that_would_have_no_effect_are_errors() {
    let directory = project("errors", CALM);
    for (clients, message) in [
        ("{rate=10,pause=1s}", "so `pause` has no effect"),
        ("{rate=10,loop=closed}", "so `loop` has no effect"),
        ("{value-size=10,workload=counter}", "does not apply to the workload `counter`"),
        ("{skew=0.0001}", "from 0 to 10, with at most three decimals"),
        ("{skew=-1}", "from 0 to 10"),
    ] {
        assert_contains(&text(&directory, &[&format!("--set=clients={clients}")], 2), &[message]);
    }
}

#[test]
fn a_growing_queue_is_served_to_its_end() {
    let directory = project("growing-queue", SERVER);
    // The last arrivals wait for about 300 ms, all of which follows the duration.
    let output = text(&directory, &["--set=clients.rate=700,1300", "--set=expect.bounds=p99 <= 270ms"], 1);
    assert_contains(&output, &["the highest `clients.rate` that meets the bounds is 700"]);
}

#[test]
fn the_start_up_does_not_lower_the_throughput_at_a_rate() {
    let [rate] = figures(&project("start-up", CALM), "--duration=1s --set=clients.rate=1000", ["ops/s"]);
    assert!((900e3..1_100e3).contains(&rate), "{rate}");
}

#[test]
fn utilizations_follow_the_load() {
    let [busy] = figures(&project("busy", SERVER), "--set=clients.rate=400", ["cpu-busy"]);
    assert!((360e3..460e3).contains(&busy), "{busy}");
    let link = "network.bandwidth = 1_000_000\nclients = { workload = 'register', reads = 0, value-size = 10_000 }";
    let directory = project("link", &format!("{CALM}{link}"));
    let [busy] = figures(&directory, "--duration=10s --set=clients.rate=15", ["link-busy"]);
    assert!((200e3..500e3).contains(&busy), "two copies of 150 kB a second: {busy}");
    let [sent, busy] = figures(&directory, "--set=clients.rate=100 --duration=10s", ["bytes-sent", "link-busy"]);
    assert!(sent <= 30e6 && busy > 800e3, "three interfaces carry at most 30 MB: {sent} {busy}");
}

#[test]
fn retries_do_not_multiply_the_bytes_of_a_join() {
    let scenario = "protocol = 'ring'\nnodes = 4\nduration = '6s'\nseeds = '0..1'\nring.members = 3\n\
        network.bandwidth = 1_000_000\nfault = [{ reconfigure = { node = 'n1', members = 'all', at = '3s' } }]\n\
        clients = { reads = 0, keys = 200, rate = 20, until = '2s', value-size = 10_000 }";
    let [time, keys, bytes] = figures(&project("join", scenario), "", ["rebalance", "keys-moved", "bytes-received:n4"]);
    assert!(keys > 10.0 && bytes < keys * 10e3 * 3.0 * 2.0 && time < 2e9, "{time} {keys} {bytes}");
}

#[test]
fn unavailable_keys_lower_the_uptime() {
    let scenario = "protocol = 'ring'\nnodes = 6\nduration = '3s'\nseeds = '0..1'\n\
        clients = { keys = 1000, rate = 200, count = 300 }\n\
        fault = [{ crash = { node = ['n1', 'n4'], at = '0s', for = '3s' } }]";
    let directory = project("partial", scenario);
    let [uptime, succeeded] = figures(&directory, "", ["uptime", "succeeded"]);
    assert!((0.7e6..0.95e6).contains(&uptime) && uptime < succeeded, "{uptime} {succeeded}");
    text(&directory, &["--set=expect.bounds=uptime >= 99%"], 1);
}

#[test]
fn distributions_of_failures_and_repairs_give_their_share_of_the_time() {
    let scenario = "protocol = 'ring'\nnodes = 3\nduration = '20s'\nseeds = '0..1'\nclients.pause = '5s'\n\
        [[fault]]\ncrash = { node = 'n1', every.exponential.mean = '20ms', for.exponential.mean = '20ms' }";
    let [crashes] = figures(&project("repairs", scenario), "", ["crashes"]);
    assert!((450.0..550.0).contains(&crashes), "one for each 40 ms: {crashes}");
}

#[test]
fn a_wrong_parameter_blames_no_workload() {
    let directory = project("parameter", "protocol = 'ring'\nring.load-factor = 0.9\nclients.reads = 100");
    let output = text(&directory, &[], 2);
    assert!(output.contains("load-factor") && !output.contains("weights of"), "{output}");
}

#[test]
fn a_slow_processor_from_the_start_does_not_count_the_first_election() {
    let fault = "clients.rate = 100\nfault = [{ slow-processor = { node = 'all', event = '1us', at = '0s' } }]";
    let [longest] = figures(&project("constant", &format!("{CALM}{fault}")), "", ["p100"]);
    assert!(longest < 100e6, "{longest}");
}

#[test]
fn faults_are_counted_in_the_figures() {
    let fault = "fault = [{ crash = { node = 'leader', at = '1s', for = '500ms' } }]";
    assert_eq!(figures(&project("counted", &format!("{CALM}{fault}")), "", ["faults", "faults-acted"]), [1.0; 2]);
}

#[test]
fn a_failover_that_outlasts_the_duration_misses_its_bound() {
    let fault = "clients.count = 1\nfault = [{ crash = { node = 'leader', at = '1s' } }]";
    let args = ["--seeds=0..20", "--duration=1240ms", "--set=expect.bounds=failover <= 260ms"];
    assert_contains(&text(&project("cut-seeds", &format!("{CALM}{fault}")), &args, 1), &["`failover` is 280ms"]);
}

#[test]
fn a_member_that_is_cut_off_has_not_caught_up() {
    let faults = "fault = [{ crash = { node = 'n1', at = '500ms', for = '100ms' } }, \
        { crash = { node = 'n1', at = '1s', for = '500ms' } }, { hold = { from = 'all', to = 'n1', at = '1s', permanent = true } }]";
    let output = text(&project("cut-off", &format!("{CALM}{faults}")), &["--set=expect.bounds=catch-up <= 500ms"], 1);
    assert_contains(&output, &["a wait that never ended"]);
}

const JOIN: &str = "protocol = 'ring'\nnodes = 4\nduration = '1s'\nring.members = 3\n";

#[test]
fn a_late_change_counts_with_all_that_it_moves() {
    let fault = "fault = [{ reconfigure = { node = 'n1', members = 'all', at = '999ms' } }]";
    text(&project("unfinished", &format!("{JOIN}{fault}")), &["--seed=1", "--set=expect.bounds=share-moved <= 5%"], 1);
}

#[test]
fn the_end_of_a_run_waits_for_a_change_that_a_fault_has_held_up() {
    let faults = "fault = [{ crash = { node = 'n4', at = '200ms' } }, \
        { reconfigure = { node = 'n1', members = 'all', at = '500ms' } }]";
    assert_contains(&text(&project("held-up", &format!("{JOIN}{faults}")), &["--seeds=0..5"], 0), &["PASS 5 runs: "]);
}
