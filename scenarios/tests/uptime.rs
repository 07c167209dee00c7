//! Laws of the figures: they describe the cluster, and whatever has begun is measured to its end.

use serde_json::Value;
use shaketable_sim::base::rng::Seed;

use crate::common::{file, folder, shaketable};
use crate::scale::scaled;

pub(crate) const SECOND: f64 = 1e9;

/// Returns the exit code of a sweep, and its part of the report.
pub(crate) fn run(name: &str, scenario: &str, options: &[&str]) -> (i32, Value) {
    let folder = folder(&format!("uptime-{name}"));
    let (path, out) = (file(&folder, "a.toml", scenario), folder.join("out"));
    let output =
        shaketable(&[&["run", &path, "--format=json", "--out", out.to_str().expect("text")], options].concat());
    let mut report: Value = output.stdout.parse().unwrap_or_else(|_| panic!("{}\n{scenario}", output.stderr));
    (output.code.expect("it has exited"), report["scenarios"][0].take())
}

pub(crate) fn figure(name: &str, scenario: &str, column: &str) -> f64 {
    let (_, report) = run(name, scenario, &["--columns", column]);
    report["columns"][column]["value"].as_f64().unwrap_or_else(|| panic!("{column}: {report}"))
}

/// Returns the uptime in percent.
fn uptime(name: &str, scenario: &str) -> f64 {
    figure(name, scenario, "uptime") / 10_000.0
}

#[test]
fn the_uptime_does_not_depend_on_the_clients_sampled() {
    let mut rng = Seed(1).stream("faults");
    for round in 0..scaled(6, 60) {
        let (protocol, target) =
            [("raft", "leader"), ("paxos", "leader"), ("ring", "['n1', 'n2']")][round as usize % 3];
        let target = if target.starts_with('[') { target.to_owned() } else { format!("'{target}'") };
        let kind = ["crash", "pause", "isolate"][rng.below(3) as usize];
        let (at, lasting, loss) = (2_000 + rng.below(5_000), 500 + rng.below(4_000), rng.below(2) * 2);
        let uptimes = ["count = 1", "count = 4", "count = 100, pause = '500ms'", "count = 4, rate = 20", "rate = 100"]
            .map(|clients| {
                let scenario = format!(
                    "protocol = '{protocol}'\nnodes = 5\nduration = '20s'\nseeds = '0..4'\nnetwork.loss = '{loss}%'\n\
                 clients = {{ keys = 20, {clients} }}\n\
                 fault = [{{ {kind} = {{ node = {target}, at = '{at}ms', for = '{lasting}ms' }} }}]"
                );
                uptime("clients", &scenario)
            });
        let (least, most) = uptimes.iter().fold((100.0_f64, 0.0_f64), |(low, high), &it| (low.min(it), high.max(it)));
        assert!(most - least <= 1.0 && most < 100.0, "{protocol}, {kind} at {at} for {lasting}, {loss}%: {uptimes:?}");
    }
}

#[test]
fn lost_messages_are_no_downtime() {
    for protocol in ["raft", "ring"] {
        for count in [1, 4] {
            let scenario = format!(
                "protocol = '{protocol}'\nnodes = 5\nduration = '30s'\nseeds = '0..2'\nnetwork.loss = '5%'\n\
                 clients.count = {count}"
            );
            assert!(uptime("loss", &scenario) > 99.0, "{scenario}");
        }
    }
}

#[test]
fn lost_redirects_are_no_downtime() {
    let scenario = "protocol = 'shards'\nduration = '10s'\nseeds = '0..1'\nclients.count = 1\n\
                    fault = [{ cut = { from = 'all', to = 'clients', at = '5s', for = '4s' } }]";
    assert_eq!(uptime("redirects", scenario), 100.0);
}

#[test]
fn slow_responses_are_no_downtime() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '12s'\nseeds = '0..1'\n\
                    clients = { count = 100, keys = 10, pause = '300ms' }\n\
                    fault = [{ slow-link = { by = '200ms', at = '2s', for = '8s' } }]";
    let uptime = uptime("slow", scenario);
    assert!(uptime > 97.0, "{uptime}");
}

#[test]
fn the_downtime_rises_with_the_election_timeout() {
    let downtimes = [100, 300, 600].map(|timeout| {
        let scenario = format!(
            "protocol = 'raft'\nnodes = 5\nduration = '60s'\nseeds = '0..2'\nnetwork.loss = '5%'\n\
             raft = {{ heartbeat = '20ms', election-timeout = ['{timeout}ms', '{}ms'] }}\n\
             fault = [{{ crash = {{ node = 'leader', every = '10s', for = '1s' }} }}]",
            2 * timeout
        );
        figure("timeouts", &scenario, "downtime") / SECOND
    });
    assert!(downtimes[0] * 1.5 < downtimes[1] && downtimes[1] * 1.5 < downtimes[2], "{downtimes:?}");
}

#[test]
fn an_outage_counts_by_its_share_of_the_keys() {
    let scenario = "protocol = 'ring'\nnodes = 20\nduration = '10s'\nseeds = '0..1'\n\
                    clients = { keys = 100, rate = 200, count = 300, give-up = '10s' }\n\
                    fault = [{ crash = { node = 'replicas(k1)', at = '2s', for = '5s' } }]";
    let downtime = figure("keys", scenario, "downtime") / SECOND;
    assert!((0.05..1.0).contains(&downtime), "{downtime}");
}

#[test]
fn a_quorum_with_useless_disks_links_or_processors_is_downtime_for_any_clients() {
    for fault in [
        "full-disk = { node = 'all', at = '2s', for = '4s' }",
        "slow-link = { from = 'all', to = 'all', by = '20s', at = '2s', for = '4s' }",
        "slow-processor = { node = 'all', event = '4s', at = '2s', for = '4s' }",
        "narrow-link = { rate = 10, at = '2s', for = '4s' }",
    ] {
        let uptimes = ["count = 1", "count = 100, rate = 100"].map(|clients| {
            let scenario = format!(
                "protocol = 'dynamo'\nnodes = 3\nduration = '20s'\nseeds = '0..2'\n\
                 clients = {{ keys = 20, {clients} }}\nfault = [{{ {fault} }}]"
            );
            uptime("useless", &scenario)
        });
        assert!(uptimes.iter().all(|uptime| (78.0..81.0).contains(uptime)), "{fault}: {uptimes:?}");
    }
}

#[test]
fn a_client_that_gives_up_just_before_the_heal_asks_again() {
    for protocol in ["dynamo", "ring", "raft"] {
        let scenario = format!(
            "protocol = '{protocol}'\nduration = '6s'\nseeds = '0..8'\nexpect.bounds = ['p99 <= 30s', 'outage <= 30s']\n\
             fault = [{{ pause = {{ node = 'all', at = '5s', for = '4s' }} }}]"
        );
        let (code, report) = run("idle-at-heal", &scenario, &[]);
        assert_eq!(code, 0, "{protocol}: {report}");
    }
}

#[test]
fn an_outage_that_outlasts_the_load_lasts_until_the_clients_give_up() {
    for clients in ["loop = 'closed'", "loop = 'open'", "rate = 50"] {
        let scenario = format!(
            "protocol = 'raft'\nduration = '40s'\nseeds = '0..2'\nclients = {{ until = '3s', {clients} }}\n\
             fault = [{{ crash = {{ node = 'all', at = '2s', for = '3s' }} }}]"
        );
        for column in ["outage", "p99"] {
            let seconds = figure("stopped-load", &scenario, column) / SECOND;
            assert!((1.5..4.0).contains(&seconds), "{clients}: {column} is {seconds}");
        }
    }
}

#[test]
fn a_slow_service_is_not_down_for_impatient_clients() {
    for setting in ["clients.timeout = '50ms'", "mapreduce.task-duration = '600ms'"] {
        let uptime =
            uptime("impatient", &format!("protocol = 'mapreduce'\nduration = '6s'\nseeds = '0..3'\n{setting}"));
        assert!(uptime > 99.0, "{setting}: {uptime}");
    }
}

#[test]
fn blocked_reads_are_downtime_during_a_fault() {
    let scenario = "protocol = 'mapreduce'\nnodes = 6\nduration = '20s'\nseeds = '0..1'\n\
                    clients.pause = { uniform = ['0ms', '80ms'] }\n\
                    fault = [{ isolate = { node = ['n4', 'n5', 'n6'], at = '5s', for = '10s' } }]";
    let downtime = figure("blocked-reads", scenario, "downtime") / SECOND;
    assert!((9.5..11.0).contains(&downtime), "{downtime}");
}

#[test]
fn neither_a_local_write_nor_a_futile_leader_ends_the_downtime() {
    for (protocol, fault, expected) in [
        ("partitioned-log", "hold = { from = 'all', to = 'all', at = '1s', for = '6s' }", 5.9..6.6),
        ("raft", "cut = { from = 'all', to = 'all', message = 'Appended', at = '1s', for = '4s' }", 3.5..4.5),
    ] {
        for count in [1, 4] {
            let scenario = format!(
                "protocol = '{protocol}'\nduration = '8s'\nseeds = '0..2'\nclients.count = {count}\n\
                 fault = [{{ {fault} }}]"
            );
            let downtime = figure("futile", &scenario, "downtime") / SECOND;
            assert!(expected.contains(&downtime), "{protocol} with {count} clients: {downtime}");
        }
    }
}

#[test]
fn a_request_after_the_duration_begins_no_outage() {
    let scenario = "protocol = 'raft'\nduration = '2s'\nseeds = '0..1'\nexpect.max-outage = '100ms'\n\
                    clients = { count = 1, workload = 'register', script = ['c1 0s read k1', 'c1 1s write k1 7'] }\n\
                    fault = [{ crash = { node = 'leader', at = '1900ms', permanent = true } }]";
    let (code, report) = run("late-request", scenario, &[]);
    assert_eq!(code, 0, "{report}");
}

#[test]
fn a_request_that_has_queued_beyond_its_patience_has_failed() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '10s'\nseeds = '0..1'\n\
                    clients = { count = 1, rate = 10, give-up = '1s' }\n\
                    fault = [{ crash = { node = 'all', at = '2s', for = '5s' } }]";
    let succeeded = figure("queued", scenario, "succeeded") / 10_000.0;
    assert!((40.0..75.0).contains(&succeeded), "{succeeded}");
}

#[test]
fn stopping_a_lagging_member_does_not_improve_the_lag() {
    let isolated = "protocol = 'raft'\nnodes = 5\nduration = '5s'\nseeds = '0..3'\n\
                    [[fault]]\nisolate = { node = 'n5', at = '1s' }\n";
    let lag = figure("lag", isolated, "lag");
    for stop in ["at = '1001ms'", "at = '3s'", "at = '2s', permanent = true"] {
        let stopped = figure("lag", &format!("{isolated}[[fault]]\ncrash = {{ node = 'n5', {stop} }}"), "lag");
        assert!(lag > 100.0 && stopped > 0.9 * lag, "{stop}: {stopped} against {lag}");
    }
}

#[test]
fn a_fault_at_the_end_is_measured_to_its_end() {
    let scenario = |heal| {
        format!(
            "protocol = 'raft'\nnodes = 3\nduration = '3s'\nseeds = '0..2'\n{heal}\n\
             fault = [{{ crash = {{ node = 'all', at = '2900ms', for = '4s' }} }}]"
        )
    };
    for column in ["outage", "failover", "p100"] {
        let length = figure("end", &scenario(""), column) / SECOND;
        assert!((4.0..5.5).contains(&length), "{column}: {length}");
    }
    assert!(figure("end", &scenario("heal.at = '3s'"), "outage") < 2.0 * SECOND);
    assert!((96.0..97.0).contains(&uptime("end", &scenario(""))));
}

#[test]
fn a_generous_bound_holds_for_every_range_of_seeds_sampled() {
    for (bound, rest) in [
        (
            "p99 <= 2s",
            "nodes = 3\nclients.rate = 100\nfault = [{ crash = { node = 'leader', every = ['2s', '4s'], for = '1s' } }]",
        ),
        ("failover <= 2s", "nodes = 5\nfault = [{ crash = { node = 'leader', every = ['1s', '3s'], for = '1s' } }]"),
    ] {
        let scenario = format!("protocol = 'raft'\nduration = '10s'\nexpect.bounds = ['{bound}']\n{rest}");
        for first in (0..scaled(3, 20)).map(|range| range * 10) {
            let (code, report) = run("ranges", &scenario, &["--seeds", &format!("{first}..{}", first + 10)]);
            assert_eq!(code, 0, "{report}");
        }
    }
}

#[test]
fn the_table_shows_the_latency_that_a_bound_judges() {
    let scenario = |limit: f64| {
        format!(
            "protocol = 'raft'\nnodes = 5\nduration = '10s'\nseeds = '0..1'\nexpect.bounds = ['p99 <= {limit:.0}ns']\n\
             fault = [{{ isolate = {{ node = 'leader', at = '2s', for = '3s' }} }}]"
        )
    };
    let shown = run("p99", &scenario(1e12), &[]).1["service"]["latency"]["p99"].as_f64().expect("a latency");
    assert!(shown > 0.1 * SECOND, "{shown}");
    assert_eq!([shown, shown * 0.98].map(|limit| run("p99", &scenario(limit), &[]).0), [0, 1]);
}

#[test]
fn a_saturated_processor_is_always_busy() {
    let scenario = "protocol = 'raft'\nnodes = 7\nduration = '1s'\nseeds = '0..1'\nnetwork.delay = '500us'\n\
                    clients.rate = 20000\nfault = [{ slow-processor = { node = 'all', event = '100us', at = '0s' } }]";
    assert!(figure("busy", scenario, "cpu-busy") > 990_000.0);
}

#[test]
fn a_backlog_outlasts_its_failover() {
    let recovery = |rate| {
        let scenario = format!(
            "protocol = 'raft'\nnodes = 3\nduration = '8s'\nseeds = '0..1'\nnetwork.delay = '500us'\n\
             clients = {{ rate = {rate}, timeout = '100ms' }}\n\
             [[fault]]\nslow-processor = {{ node = 'all', event = '500us', at = '0s' }}\n\
             [[fault]]\npause = {{ node = 'all', at = '2s', for = '500ms' }}"
        );
        figure("backlog", &scenario, "latency-recovery") / SECOND
    };
    let (light, heavy) = (recovery(100), recovery(1_000));
    assert!((0.4..1.5).contains(&light) && heavy > light + 0.2, "{light}, {heavy}");
}

#[test]
fn all_placements_are_measured_on_the_same_keys() {
    let imbalance = |keys| {
        let scenario = format!(
            "protocol = 'ring'\nnodes = 10\nduration = '200ms'\nseeds = '0..1'\nring.placement = 'bounded'\n\
             clients.keys = {keys}"
        );
        figure("placement", &scenario, "imbalance")
    };
    assert!(imbalance(3) == imbalance(1_000) && imbalance(3) <= 1_260.0);
}

#[test]
fn an_idle_cluster_has_figures() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '10s'\nseeds = '0..1'\nclients.count = 0\n\
                    network.bandwidth = '100Mbit/s'\nexpect.bounds = ['bytes-sent <= 1MiB', 'uptime >= 90%']\n\
                    fault = [{ crash = { node = 'leader', at = '5s', for = '1s' } }]";
    let (code, report) = run("idle", scenario, &["--columns", "bytes-sent,downtime"]);
    let value = |name: &str| report["columns"][name]["value"].as_f64().unwrap_or_default();
    assert!(code == 0 && value("bytes-sent") > 10_000.0 && value("downtime") > 0.1 * SECOND, "{report}");
}

#[test]
fn a_run_that_is_far_too_long_ends_at_once_with_advice() {
    let (code, report) = run("year", "protocol = 'raft'\nnodes = 3\nduration = '365d'\nseeds = '0..1'", &[]);
    assert!(code == 3 && report["inconclusive"].to_string().contains("Divide the duration"), "{report}");
    assert!(report["coverage"]["events"].as_u64() < Some(3_000_000), "{report}");
}

#[test]
fn impatient_clients_do_not_get_a_correct_protocol_blamed() {
    for scenario in [
        "protocol = 'raft'\nnodes = 3\nduration = '60s'\nseeds = '0..2'\nnetwork.delay = '600ms'\n\
         raft = { election-timeout = ['3s', '6s'], heartbeat = '500ms' }",
        "protocol = 'zab'\nnodes = 4\nduration = '4s'\nseeds = '0..2'\n\
         clients = { give-up = '30ms', timeout = '30ms', on-rejection = 'give-up' }\n\
         fault = [{ crash = { node = 'leader', at = '2s', for = '1s' } }]",
        "protocol = 'raft'\nnodes = 3\nduration = '10s'\nseeds = '0..4'\nnetwork.client-delay = '700ms'\n\
         clients.timeout = '5s'",
    ] {
        let (_, report) = run("impatient", scenario, &[]);
        assert_eq!(report["violations"], Value::Array(Vec::new()), "{scenario}");
    }
}

#[test]
fn a_snapshot_in_transit_is_progress() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '10s'\nseeds = '0..1'\nheal = { at = '9s', within = '3s' }\n\
                    raft = { election-timeout = ['1s', '2s'], heartbeat = '100ms', snapshot-every = 200 }\n\
                    clients = { rate = 200, keys = 1000, reads = 10, until = '8s' }\n\
                    [[fault]]\nslow-link = { from = 'n3', to = ['n1', 'n2'], both = true, by = '100ms', at = '0s', permanent = true }\n\
                    [[fault]]\ncrash = { node = 'n3', at = '1s' }\n[check]\nbeyond-assumptions = true";
    let (code, report) = run("snapshot", scenario, &["--columns", "catch-up"]);
    assert!(code == 0 && report["columns"]["catch-up"]["value"].as_f64() > Some(3.0 * SECOND), "{report}");
}

#[test]
fn a_control_run_changes_no_figure() {
    let scenario = "protocol = 'raft'\nnodes = 5\nduration = '10s'\nseeds = '0..2'\nnetwork.loss = '60%'\n\
                    heal.within = '1s'";
    assert!(figure("control", scenario, "succeeded") < 100_000.0);
}

#[test]
fn processors_that_are_too_slow_to_serve_lower_the_uptime() {
    for event in ["200ms", "1s", "5s"] {
        let scenario = format!(
            "protocol = 'raft'\nduration = '10s'\nseeds = '0..1'\n\
             fault = [{{ slow-processor = {{ node = 'all', event = '{event}', at = '3s', for = '3s' }} }}]"
        );
        let uptime = uptime("slow-processors", &scenario);
        assert!((40.0..85.0).contains(&uptime), "{event}: {uptime}");
    }
}

#[test]
fn a_fault_that_misses_a_node_is_reported() {
    for (first, second, harmless) in [
        ("crash", "pause = { node = ['n1', 'n2'], for = '400ms'", "2s"),
        ("crash", "campaign = { node = ['n1', 'n2']", "2s"),
        ("wipe", "rot = { node = ['n1', 'n2']", "400ms"),
        ("pause", "crash = { node = ['n1', 'n2'], after-effects = 1, for = '250ms'", "2s"),
    ] {
        let is_reported = |at: &str| {
            let scenario = format!(
                "protocol = 'raft'\nnodes = 5\nduration = '2500ms'\nseeds = '0..1'\nclients.count = 1\nfault = [\n\
                 {{ campaign = {{ node = 'n5', at = '10ms' }} }},\n\
                 {{ {first} = {{ node = 'n1', at = '500ms', for = '500ms' }} }},\n\
                 {{ {second}, at = '{at}' }} }}]"
            );
            run("missed", &scenario, &[]).1.to_string().contains("missed-nodes")
        };
        assert_eq!(["700ms", harmless].map(is_reported), [true, false], "{second}");
    }
}

#[test]
fn a_list_of_targets_waits_for_the_leader() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '2s'\nseeds = '0..1'\nfault = [\n\
                    { crash = { node = ['leader', 'n1'], at = '10ms', for = '500ms' } },\n\
                    { campaign = { node = 'n2', at = '50ms' } }]";
    assert_eq!(figure("list", scenario, "crashes"), 2.0);
}

#[test]
fn a_limit_of_capacity_stays_until_its_requests_have_ended() {
    let [temporary, permanent] = ["", ", permanent = true"].map(|permanent| {
        let scenario = format!(
            "protocol = 'paxos'\nduration = '2s'\nseeds = '0..1'\nnetwork.delay = '1ms'\n\
             clients = {{ workload = 'register', keys = 200, rate = 1000 }}\n\
             fault = [{{ slow-processor = {{ node = 'all', event = '1ms', at = '0s'{permanent} }} }}]"
        );
        figure("constant-limit", &scenario, "succeeded") / 10_000.0
    });
    assert!(permanent < 60.0 && (temporary - permanent).abs() < 1.0, "{temporary}% against {permanent}%");
}

#[test]
fn requests_to_a_cluster_that_never_returns_have_failed_for_any_timeout() {
    for timeout in ["500ms", "5s", "20s"] {
        let scenario = format!(
            "protocol = 'raft'\nnodes = 3\nduration = '10s'\nseeds = '0..1'\n\
             clients = {{ rate = 100, timeout = '{timeout}', give-up = '60s' }}\n\
             fault = [{{ crash = {{ node = ['n1', 'n2'], at = '2s', permanent = true }} }}]"
        );
        let succeeded = figure("never-returns", &scenario, "succeeded") / 10_000.0;
        assert!((15.0..25.0).contains(&succeeded), "{timeout}: {succeeded}%");
    }
}

#[test]
fn a_preload_backs_off_even_if_the_clients_give_up_at_a_rejection() {
    let scenario = "protocol = 'raft'\nduration = '1s'\nseeds = '0..1'\n\
                    clients = { preload = true, on-rejection = 'give-up', rate = 5, keys = 50 }";
    assert_eq!(figure("preload", scenario, "failed-ops"), 0.0);
}
