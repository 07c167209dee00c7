//! Containers follow the rules of Docker and Compose. Each test cites its rule.

use super::exit_codes::NOTHING_FOUND;
use super::project::assert_has;
use super::steps::{Services, fault};
use crate::common::file;

const IDLE: &str = "sleep 999";
const SERVER: &str = "serve 0.0.0.0";
const AFTER_WEB: &str = "depends_on: [web]";
const IF_HEALTHY: &str = "restart: 'no', depends_on: {db: {condition: service_healthy}}";

/// moby, `daemon/oci_linux.go`: each start creates the namespaces and mounts each tmpfs.
/// `libnetwork/sandbox_dns_unix.go`: it writes the files in `/etc` again.
#[test]
fn a_restart_keeps_only_the_writable_layer() {
    let services = Services::new("fresh");
    for (keys, pid) in [("init: false", 1), ("init: true", 2)] {
        let keys = format!("{keys}, tmpfs: [/scratch]");
        let app = [("app", "state - sleep 999", &*keys)];
        for kind in ["kill", "terminate"] {
            let log = services.write(&app, &fault(kind, "app", "1s")).log("app");
            assert_eq!(log, format!("pid {pid} kept.|pid {pid} kept /mark."), "{kind}");
        }
    }
}

/// The same rule. A lock outside a tmpfs does survive, and is a real bug.
#[test]
fn a_lock_in_a_tmpfs_is_never_stale() {
    let services = Services::new("lock");
    let keys = "restart: always, tmpfs: [/run/app]";
    services.write(&[("app", "mkdir /run/app/lock serve 0.0.0.0", &format!("{keys}, ports: [80]"))], "");
    assert_has(&services.expect("hunt s.toml --runs=10 --from=1 --jobs=1", NOTHING_FOUND), &["10 runs"]);
    services.write(&[("app", "mkdir /srv/lock sleep 9999", keys)], &fault("kill", "app", "1s"));
    assert_has(&services.expect("run s.toml", 1), &["ready-after-heal", "/srv/lock: EEXIST"]);
}

/// moby, `daemon/start.go`, `Cleanup`: the network namespace ends with the container.
#[test]
fn a_restarted_container_binds_the_port_of_its_closed_connections() {
    let services = Services::new("rebind");
    let both = [("web", SERVER, "restart: 'no'"), ("app", "connect web sleep 999", AFTER_WEB)];
    let restart = fault("kill", "web", "200ms");
    services.write(&both, &restart).expect("run s.toml", 0);
}

/// moby, `libnetwork/endpoint.go`, `Delete`: the names of an endpoint end with it. A pause keeps
/// it.
#[test]
#[ignore = "nightly"]
fn only_running_containers_have_names() {
    let services = Services::new("names");
    let replicas = [("web", IDLE, "scale: 2"), ("app", "count web", AFTER_WEB)];
    for (kind, node, expected) in [
        ("kill", "web-1", "addresses 2|addresses 1|addresses 2"),
        ("crash", "web-2", "addresses 2|addresses 1|addresses 2"),
        ("pause", "web-1", "addresses 2"),
    ] {
        assert_eq!(services.write(&replicas, &fault(kind, node, "2s")).log("app"), expected, "{kind}");
    }

    let later = "depends_on: {job: {condition: service_completed_successfully}}";
    let chain = [("job", "sleep 1", ""), ("web", IDLE, later), ("a", "count job", ""), ("b", "count web", "")];
    assert_eq!(services.write(&chain, "").log("a"), "addresses 1|addresses 0");
    assert_eq!(services.log("b"), "addresses 0|addresses 1");
}

/// nginx resolves its upstreams at the start, and exits with "host not found in upstream".
#[test]
fn a_proxy_cannot_start_while_its_upstream_is_stopped() {
    let services = Services::new("upstream");
    let overlap = fault("kill", "web", "4s") + &fault("kill", "proxy", "1s");
    let with_policy = |policy| [("web", SERVER, ""), ("proxy", "resolve web sleep 999", policy)];
    let report = services.write(&with_policy("restart: 'no'"), &overlap).expect("run s.toml", 1);
    assert_has(&report, &["no-unplanned-exit", "host not found"]);
    let report = services.write(&with_policy(""), &overlap).expect("run s.toml", 0);
    assert_has(&report, &["proxy exits while a dependency is down"]);
    let report = services.write(&with_policy("restart: always"), &overlap).expect("run s.toml", 0);
    assert_has(&report, &["proxy cannot start while web is stopped"]);
    services.write(&with_policy("restart: 'on-failure:3', depends_on: [web]"), "");
    // The first twelve runs have only single faults.
    assert_has(
        &services.expect("hunt s.toml --runs=30 --from=1 --jobs=1 --fail-fast", 1),
        &["proxy exited with code 1 after 3 restarts"],
    );
}

/// moby, `daemon/health.go`, `monitor`: the first check comes after `interval`, or in a start
/// period after `start_interval`, which is 5 s.
#[test]
fn dependents_wait_for_the_health_checks_of_docker() {
    let services = Services::new("health");
    let hasty = "healthcheck: {test: [CMD, /steps], interval: 10s}";
    let early = [("db", "sleep 4 serve 0.0.0.0", hasty), ("app", "connect db say started sleep 999", IF_HEALTHY)];
    assert_has(&services.write(&early, "").expect("inspect --boot s.toml", 0), &["ready after 10s"]);
    let both = fault("kill", "db", "1s") + &fault("kill", "app", "1s");
    services.write(&early, &both).expect("run s.toml", 0);
    assert_eq!(services.log("app"), "started|started");

    let check = "healthcheck: {test: [CMD, /steps, has, /ok], interval: 1s, retries: 3, start_period: 2s}";
    let slow = |steps| [("db", steps, check), ("app", IDLE, IF_HEALTHY)];
    let report = services.write(&slow("sleep 5.5 touch /ok sleep 999"), "").expect("inspect --boot s.toml", 0);
    assert_has(&report, &["6.000 db | (the service is healthy)"]);
    let report = services.write(&slow("sleep 7.5 touch /ok sleep 999"), "").expect("inspect --boot s.toml", 3);
    assert_has(&report, &["is unhealthy"]);
}

/// Compose, `convergence.go`, `waitDependencies`: it waits for an optional dependency, and then
/// continues whatever the result.
#[test]
fn an_optional_dependency_may_fail() {
    let services = Services::new("optional");
    let after = |condition, required| format!("depends_on: {{db: {{condition: {condition}, required: {required}}}}}");
    let unhealthy = "healthcheck: {test: [CMD, /steps, exit, '1'], interval: 1s, retries: 1}";
    for (steps, keys, condition, refusal) in
        [(IDLE, unhealthy, "service_healthy", 3), ("sleep 1 exit 7", "", "service_completed_successfully", 1)]
    {
        let app = "say started sleep 999";
        services.write(&[("db", steps, keys), ("app", app, &after(condition, false))], "");
        assert_has(&services.expect("inspect --boot s.toml", 0), &["| started"]);
        services.write(&[("db", steps, keys), ("app", app, &after(condition, true))], "");
        services.expect("inspect --boot s.toml", refusal);
    }
    let check = "healthcheck: {test: [CMD, /steps], interval: 3s}";
    services.write(&[("db", IDLE, check), ("app", IDLE, &after("service_healthy", false))], "");
    assert_has(&services.expect("inspect --boot s.toml", 0), &["ready after 3s"]);
}

/// compose-go, `loader/loader.go`: the files are merged before any default applies.
#[test]
fn an_override_keeps_the_condition_of_a_dependency() {
    let services = Services::new("override");
    services.write(&[("db", IDLE, "healthcheck: {test: [CMD, /steps]}"), ("app", IDLE, IF_HEALTHY)], "");
    for (dependencies, condition) in
        [("{db: {restart: true}}", "healthy"), ("{db: {required: false}}", "healthy-or-failed"), ("[db]", "started")]
    {
        file(&services.0, "compose.override.yaml", &format!("services: {{app: {{depends_on: {dependencies}}}}}"));
        let expanded = services.expect("run compose.yaml --explain-seed=0", 0);
        assert_has(&expanded, &[&format!("depends-on = {{ db = \"{condition}\" }}")]);
    }
}

/// The Compose specification, `ipv6_address`; Docker's name server has AAAA records for it.
#[test]
fn a_service_binds_its_static_ipv6_address() {
    let services = Services::new("ipv6");
    let at = |address| format!("networks: {{six: {{ipv6_address: '{address}'}}}}");
    let client = "sleep 0.1 connect6 db connect6 fd00:1::4 say reached sleep 999";
    services.write(&[("db", "serve fd00:1::4", &at("fd00:1::4")), ("app", client, &at("fd00:1::5"))], "");
    assert_eq!(services.log("app"), "reached");
    assert!(!services.expect("inspect --boot s.toml", 0).contains("ipv6_address"));
    services.write(&[("db", "serve fd00:1::4", &at("fd00:1::4")), ("app", client, "networks: [six]")], "");
    assert_has(
        &services.expect("run s.toml --explain-seed=0", 0),
        &["only the names of services with an `ipv6_address`"],
    );
    assert_eq!(services.log("app"), "reached");
    services.write(&[("db", IDLE, &at("fd00:1::4")), ("app", IDLE, &at("fd00:1::4"))], "");
    assert_has(&services.expect("run s.toml", 2), &["another group has this address", "compose.yaml:4"]);
}

/// Containers on one bridge are well under a millisecond apart.
#[test]
fn services_have_the_latency_of_a_lan_unless_a_fault_slows_them() {
    let services = Services::new("latency");
    let both = [("web", SERVER, ""), ("app", "sleep 2 exchange web sleep 999", AFTER_WEB)];
    assert_eq!(services.write(&both, "").log("app"), "100 exchanges in under 200ms");
    let slow_link = "[[fault]]\nslow-link = { from = 'web', by = '5ms', at = '1s', for = '5s' }";
    for lines in ["[network]\ndelay = '5ms'", slow_link] {
        assert_eq!(services.write(&both, lines).log("app"), "100 exchanges in more time", "{lines}");
    }
    services.write(&both, "discovery.enabled = false");
    let explain = |seed: u64| services.expect(&format!("run s.toml --strategy=auto --explain-seed={seed}"), 0);
    let slowed = (0..30).filter(|seed| explain(*seed).contains("slow-link")).count();
    assert!(slowed >= 3, "{slowed}");
}
