//! Every run ends by reading the written keys, whatever the settings of its clients.

use serde_json::Value;
use shaketable_sim::base::rng::Seed;

use crate::scale::scaled;
use crate::uptime::run;

/// Loses the writes of the last half second, if the protocol acknowledges them before their sync.
const POWER_FAILURE: &str = "nodes = 3\nduration = '2s'\nseeds = '0..1'\ncheck.invariants = 'none'\nfault = [\n\
    { slow-disk = { node = 'all', by = '1s', at = '1s', for = '600ms' } },\n\
    { crash = { node = 'all', at = '1500ms', for = '50ms', disk = 'lose-unsynced' } }]";

fn history_result(report: &Value) -> &Value {
    let checks = report["checks"].as_array().expect("a list");
    &checks.iter().find(|check| check["name"] == "linearizability").expect("the check is listed")["result"]
}

fn assert_finds_loss(name: &str, clients: &str) {
    let scenario = |protocol| format!("protocol = '{protocol}'\nclients = {{ {clients} }}\n{POWER_FAILURE}");
    let (code, report) = run(name, &scenario("paxos"), &[]);
    assert!(code == 0 && history_result(&report) == "held", "{clients}: {report}");
    let (code, report) = run(name, &scenario("paxos/acks-before-sync"), &[]);
    assert!(code == 1 && report["violations"].to_string().contains("linearizability/"), "{clients}: {report}");
}

#[test]
fn a_workload_without_reads_hides_no_lost_write() {
    for clients in [
        "workload = 'queue', dequeues = 0",
        "workload = 'queue', script = ['c1 1200ms enqueue k1 7']",
        "workload = 'list', reads = 0, keys = 50",
        "workload = 'counter', script = ['c1 1200ms add k1 7']",
        "workload = 'kv', script = ['c1 1200ms put k9 7', 'c1 1900ms get k1']",
    ] {
        assert_finds_loss("writers", clients);
    }
}

#[test]
fn no_patience_of_the_clients_blames_a_correct_protocol_or_hides_a_lost_write_sampled() {
    let mut rng = Seed(1).stream("patience");
    for _ in 0..scaled(8, 100) {
        let give_up = 60 << rng.below(9);
        let (timeout, count) = (give_up >> rng.below(3), 1 + rng.below(8));
        let on_rejection = rng.pick(&["retry", "give-up"]).expect("a value");
        assert_finds_loss(
            "patience",
            &format!(
                "workload = 'register', reads = 0, keys = 10000, count = {count}, pause = '10ms', until = '1450ms', \
                 timeout = '{timeout}ms', give-up = '{give_up}ms', on-rejection = '{on_rejection}'"
            ),
        );
    }
}

#[test]
fn a_late_result_shows_progress_during_a_long_fault() {
    let scenario = "protocol = 'raft'\nduration = '5s'\nseeds = '0..3'\nnetwork.client-delay = '300ms'\n\
        clients.give-up = '500ms'\nfault = [{ crash = { node = 'follower', at = '2s', for = '30s' } }]";
    let (_, report) = run("late-results", scenario, &[]);
    assert_eq!(report["violations"].as_array().map_or(0, Vec::len), 0, "{report}");
}

#[test]
fn a_long_timeout_does_not_delay_the_final_reads() {
    let scenario = "protocol = 'raft'\nduration = '5s'\nseeds = '0..5'\nnetwork.loss = '15%'\n\
        clients = { timeout = '90s', keys = 50 }";
    let (code, report) = run("long-timeout", scenario, &[]);
    assert_eq!(code, 0, "{report}");
}

#[test]
fn a_lost_write_is_found_although_the_clients_are_cut_off() {
    let scenario = "protocol = 'raft/no-session-dedup'\nduration = '3s'\nseeds = '0..1'\n\
        check.invariants = []\ncheck.consensus = false\n\
        clients = { count = 2, workload = 'register', script = [\
            'c1 500ms read k1', 'c1 1s write k1 1', 'c2 1100ms read k1', 'c2 1250ms write k1 2'] }\n\
        fault = [{ loss = { from = 'all', to = 'c1', odds = '100%', at = '1s', for = '300ms' } },\
                 { cut = { from = 'clients', to = 'all', at = '2500ms', permanent = true } }]";
    let (code, report) = run("cut-clients", scenario, &[]);
    assert!(code == 1 && report.to_string().contains("c3 is the simulator's own client"), "{report}");
}

#[test]
fn impatient_clients_do_not_shorten_the_final_reads() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '3s'\nseeds = '0..3'\nnetwork.delay = ['20ms', '40ms']\n\
        clients = { workload = 'register', keys = 50, give-up = '100ms' }";
    let (code, report) = run("impatient", scenario, &[]);
    assert!(code == 0 || code == 4, "{report}");
}

#[test]
fn lost_messages_do_not_fail_a_final_operation_that_cannot_be_repeated() {
    let scenario = "protocol = 'synod'\nduration = '6s'\nseeds = '0..10'\nnetwork = { loss = '25%', delay = '40ms' }\n\
        clients = { give-up = '30ms', until = '1500ms', rate = 5 }";
    let (code, report) = run("single-attempts", scenario, &[]);
    assert!(code == 0 || code == 4, "{report}");
}

#[test]
fn a_slow_recovery_does_not_let_the_clients_overwrite_a_lost_write() {
    let scenario = "protocol = 'raft/acks-before-sync'\nduration = '3s'\nseeds = '0..1'\ndisk.sync = '100ms'\n\
        check = { invariants = 'none', consensus = false }\nclients = { workload = 'register', reads = 0, keys = 50 }\n\
        fault = [{ crash = { node = 'all', at = '2s', for = '200ms', disk = 'lose-unsynced' } },\
                 { slow-link = { from = 'n1', both = true, by = '3s', at = '2s', permanent = true } }]";
    let (code, report) = run("overwritten", scenario, &[]);
    assert!(code == 1 && report.to_string().contains("linearizability/read"), "{report}");
}

#[test]
fn the_last_writer_reads_if_the_level_has_sessions() {
    let scenario = "protocol = 'zab'\nnodes = 5\nduration = '3s'\nseeds = '0..1'\n\
        check = { invariants = 'none', consensus = false, beyond-assumptions = true }\n\
        clients = { count = 2, workload = 'register', script = ['c2 900ms write k1 1', 'c2 1300ms write k1 2'] }\n\
        fault = [{ ignore-sync = { node = 'all', at = '1200ms', for = '1s' } },\
                 { crash = { node = 'all', at = '1800ms', for = '200ms', disk = 'lose-unsynced' } }]";
    let (code, report) = run("sessions", scenario, &[]);
    assert!(code == 1 && report.to_string().contains("consistency/ordered-sequential"), "{report}");
}

#[test]
fn a_queue_is_drained_before_an_abandoned_message_returns() {
    let scenario = "protocol = 'queue'\nnodes = 5\nduration = '6s'\nseeds = '0..2'\nqueue.suspect-after = '12s'\n\
        fault = [{ crash = { node = 'agent', at = '2s', for = '3s' } }]";
    let (code, report) = run("abandoned", scenario, &[]);
    assert!(code == 0 && report["coverage"]["consumers-suspected"] != 0, "{report}");
}

#[test]
fn a_preloaded_cluster_has_its_data_and_figures_without_those_writes() {
    let figures = |preload| {
        let scenario = format!(
            "protocol = 'ring'\nnodes = 3\nduration = '1s'\nseeds = '0..1'\nnetwork.bandwidth = '10Mbit/s'\n\
             clients = {{ keys = 2000, reads = 100, rate = 50, value-size = '8KiB', preload = {preload} }}"
        );
        let (code, report) = run("preload", &scenario, &["--columns", "keys-stored,ops/s,requests"]);
        assert_eq!(code, 0, "{report}");
        ["keys-stored", "ops/s", "requests"].map(|name| report["columns"][name]["value"].as_f64().unwrap_or_default())
    };
    let (empty, loaded) = (figures(false), figures(true));
    assert_eq!((empty[0], loaded[0]), (0.0, 2000.0));
    assert!((0.6..1.5).contains(&(loaded[1] / empty[1])) && loaded[2] < 2.0 * empty[2], "{empty:?}, {loaded:?}");
}

#[test]
fn a_preload_hides_no_fault_and_leaves_no_work() {
    let scenario = |fault| {
        format!(
            "protocol = 'raft'\nduration = '4s'\nseeds = '0..1'\nexpect.bounds = ['p99 <= 200ms']\n\
             clients = {{ keys = 500, rate = 100, value-size = '10kB', preload = true }}\nfault = [{{ {fault} }}]"
        )
    };
    for (fault, expected) in [
        ("crash = { node = 'all', at = '0s', for = '3s' }", 1),
        ("pause = { node = 'n1', at = '1ms', for = '1ms' }", 4),
        ("slow-processor = { node = 'all', event = '10us', kilobyte = '50us', at = '0s', permanent = true }", 0),
    ] {
        let (code, report) = run("preload-faults", &scenario(fault), &[]);
        assert_eq!(code, expected, "{fault}: {report}");
    }
}

#[test]
fn a_forgotten_decision_is_noticed() {
    let scenario = "protocol = 'synod/vote-not-durable'\nduration = '3s'\nseeds = '0..2'\ncheck.invariants = 'none'\n\
                    clients = { count = 1, until = '1s', spread = 1 }\n\
                    fault = [{ crash = { node = 'all', at = '2s', for = '200ms', disk = 'lose-unsynced' } }]";
    assert_eq!(run("decision", scenario, &[]).0, 1);
}

#[test]
fn a_client_that_is_cut_off_for_good_leaves_the_reads_to_the_others() {
    let scenario = "protocol = 'raft'\nduration = '2s'\nseeds = '0..2'\n\
                    fault = [{ cut = { from = 'c1', to = 'all', at = '1s', permanent = true } }]";
    let (code, report) = run("cut-client", scenario, &[]);
    assert!(code == 0 && history_result(&report) == "held", "{report}");
}

#[test]
fn the_wait_of_a_patient_client_is_no_outage() {
    for clients in ["timeout = '90s', give-up = '90s'", "timeout = '2min', give-up = '5min'"] {
        let scenario = format!(
            "protocol = 'raft'\nnodes = 3\nduration = '4s'\nseeds = '0..2'\nclients = {{ {clients}, count = 2 }}\n\
             fault = [{{ crash = {{ node = 'leader', at = '1s', for = '500ms' }} }}]"
        );
        let (code, report) = run("patient-client", &scenario, &[]);
        assert!(code != 1 && report["violations"] == Value::Array(Vec::new()), "{report}");
    }
}

#[test]
fn a_flood_of_attempts_does_not_prevent_the_recovery() {
    let scenario = "protocol = 'registry'\nduration = '1s'\nseeds = '0..1'\nnetwork.delay = '40ms'\n\
        clients.timeout = '5ms'\nfault = [{ slow-processor = { node = 'n1', event = '1ms', at = '200ms', for = '500ms' } }]";
    let (_, report) = run("flood", scenario, &[]);
    assert_eq!(report["violations"], Value::Array(Vec::new()), "{report}");
}

#[test]
fn invariants_about_writes_are_open_if_the_clients_only_read() {
    for (protocol, property) in [("ring", "invariant/acknowledged-writes-kept"), ("dynamo", "invariant/convergence")] {
        for (reads, expected) in [(100, "not-checked"), (50, "held")] {
            let scenario = format!("protocol = '{protocol}'\nduration = '1s'\nseeds = '0..1'\nclients.reads = {reads}");
            let (_, report) = run("only-reads", &scenario, &[]);
            let check = report["checks"].as_array().unwrap().iter().find(|check| check["name"] == property);
            assert_eq!(check.unwrap_or_else(|| panic!("{report}"))["result"], expected, "{scenario}");
        }
    }
}

#[test]
fn clients_that_wait_for_a_dead_node_have_not_observed_a_recovery() {
    let scenario = "protocol = 'transactions'\nduration = '2s'\nseeds = '0..1'\n\
        clients = { count = 2, timeout = '2min', give-up = '5min' }\n\
        fault = [{ crash = { node = 'leader', at = '1s', permanent = true } }]";
    let (_, report) = run("dead-node", scenario, &[]);
    let liveness = report["checks"].as_array().unwrap().iter().find(|check| check["name"] == "liveness");
    assert_eq!(liveness.unwrap()["result"], "not-checked", "{report}");
}
