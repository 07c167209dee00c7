//! Networks of containers, compared with a recorded Docker engine.

use super::compiler::{STRICT, compile};
use super::project::assert_has;
use super::steps::{Services, fault};
use crate::common::file;

const SERVER: &str = "serve 0.0.0.0";
const AFTER_DB: &str = "depends_on: [db]";
const SUBNET: &str = "default: {ipam: {config: [{subnet: 10.222.5.0/24}]}}";

/// Services that run `bridge.c`, and then stay up.
struct Bridge(Services);

impl Bridge {
    fn new(name: &str) -> Bridge {
        let services = Services::new(&format!("bridge-{name}"));
        let flags = [STRICT, &["-static", "-s", "-Wl,--no-warnings"]].concat();
        compile("scenarios/tests/programs/bridge.c", &flags, &services.0.join("root/bridge"));
        Bridge(services)
    }

    /// Writes networks, and services with their steps and further keys. `lines` follow `[program]`.
    fn write(&self, networks: &str, services: &[(&str, &str, &str)], lines: &str) -> &Services {
        let scenario = "protocol = 'program'\nseeds = '0..1'\nduration = '200s'\n[program]\ncompose = 'compose.yaml'\n";
        file(&self.0.0, "s.toml", &format!("{scenario}discovery.enabled = false\n{lines}"));
        let service = |(name, steps, keys): &(&str, &str, &str)| {
            format!("  {name}: {{image: ./root, command: '/bridge {steps} sleep 999', {keys}}}\n")
        };
        let services = String::from_iter(services.iter().map(service));
        file(&self.0.0, "compose.yaml", &format!("networks: {{{networks}}}\nservices:\n{services}"));
        &self.0
    }

    /// Returns the log of a service that is alone on its network.
    #[track_caller]
    fn alone(&self, networks: &str, steps: &str, lines: &str) -> String {
        self.write(networks, &[("app", steps, "")], lines).log("app")
    }
}

#[test]
fn addresses_come_from_the_declared_subnet() {
    let bridge = Bridge::new("subnet");
    let both = [("db", SERVER, "ports: ['8080:80']"), ("app", "sleep 0.1 try db", AFTER_DB)];
    assert_eq!(bridge.write(SUBNET, &both, "").log("db"), "from 10.222.5.3");
    // A new address is in the subnet too, and tests come from the gateway.
    let lines = format!("test.after = 'root/bridge ask 8080'\n{}", fault("change-address", "app", "1s"));
    assert_eq!(bridge.write(SUBNET, &both, &lines).log("db"), "from 10.222.5.3|from 10.222.5.5|from 10.222.5.1");

    let config = "{subnet: 'fd01::/64'}, {subnet: 172.30.0.0/16, ip_range: 172.30.5.0/24, gateway: 172.30.5.254, \
                  aux_addresses: {printer: 172.30.5.0, scanner: 172.30.5.1}}";
    let networks = format!("default: {{ipam: {{config: [{config}]}}}}");
    let fixed = ("db", "addresses -", "networks: {default: {ipv4_address: 172.30.5.2}}");
    let services = bridge.write(&networks, &[("app", "addresses - gateway -", ""), fixed], "");
    assert_eq!(services.log("app"), "172.30.5.3/255.255.0.0|via 172.30.5.254|172.30.5.254 flags 3");
}

#[test]
fn a_subnet_can_overlap_the_default_addresses() {
    let bridge = Bridge::new("overlap");
    let services = [
        ("web", SERVER, ""),
        ("db", SERVER, "networks: [back]"),
        ("app", "sleep 0.1 lookup web try web try db", "networks: [default, back]"),
    ];
    let services = bridge.write("back: {ipam: {config: [{subnet: 10.0.0.0/24}]}}", &services, "");
    assert_eq!(services.log("app"), "10.0.2.1|ok after 0s|ok after 0s");
    assert_eq!(services.log("db"), "from 10.0.0.3");
}

#[test]
fn unusable_subnets_are_reported() {
    let bridge = Bridge::new("mistakes");
    let both = [("db", "", ""), ("app", "", "")];
    let network = |config: &str| format!("default: {{ipam: {{config: [{{{config}}}]}}}}");
    for (config, message) in [
        ("subnet: 10.1.0.0", "expected a subnet"),
        ("subnet: 127.0.0.0/24", "expected a subnet"),
        ("subnet: 10.1.0.0/30", "no free address for `app`"),
        ("subnet: 10.1.0.0/24, ip_range: 10.1.0.0/16", "expected a part of the subnet"),
        ("subnet: 10.1.0.0/24, gateway: 10.2.0.1", "expected an address in the subnet"),
    ] {
        assert_has(&bridge.write(&network(config), &both, "").expect("run s.toml", 2), &[message, "compose.yaml:1:"]);
    }
    let full = network("subnet: 10.1.0.0/24, ip_range: 10.1.0.2/31, gateway: 10.1.0.1");
    let report = bridge.write(&full, &both, &fault("change-address", "app", "1s")).expect("run s.toml", 2);
    assert_has(&report, &["the subnet of `db` has no further address"]);

    let two = format!("{SUBNET}, back: {{ipam: {{config: [{{subnet: 10.222.6.0/24}}]}}}}");
    let report = bridge.write(&two, &[("app", "", "networks: [default, back]")], "").expect("run s.toml", 0);
    assert_has(&report, &["`app` has one address for all its networks"]);
}

#[test]
fn eth0_has_one_address_and_a_gateway() {
    let bridge = Bridge::new("interface");
    let steps = "addresses - gateway - try 10.222.5.1 try fd00::ade:502";
    assert_eq!(
        bridge.alone(SUBNET, steps, ""),
        "10.222.5.2/255.255.255.0|via 10.222.5.1|10.222.5.1 flags 3|ECONNREFUSED after 0s|ENETUNREACH after 0s"
    );
    let steps = "addresses - gateway -";
    assert_eq!(bridge.alone("", steps, ""), "10.0.0.1/255.255.0.0|via 10.0.255.254|10.0.255.254 flags 3");
    assert_has(&bridge.alone("default: {enable_ipv6: true}", steps, ""), &["|fd00::a00:1/", "|via 10.0.255.254"]);
}

#[test]
fn localhost_has_both_families() {
    let bridge = Bridge::new("localhost");
    let steps = "lookup localhost spawn ::1 sleep 0.1 try localhost";
    assert_has(&bridge.alone("", steps, ""), &["::1|127.0.0.1|", "ok after 0s"]);
}

#[test]
fn a_published_port_accepts_while_its_container_runs() {
    let bridge = Bridge::new("proxy");
    let web = [("web", "sleep 3 serve 0.0.0.0", "ports: ['127.0.0.1:22110:80']")];
    for (step, expected) in [("ask", "ok|ECONNREFUSED|ECONNRESET|ok"), ("await", "EAGAIN|ECONNREFUSED|EOF|EAGAIN")] {
        let lines = format!("test.during = 'root/bridge sleep 3.2 {step} 22110'\n");
        let restart = "[[fault]]\nkill = { node = 'web', at = '5.15s', for = '2s' }";
        let trace = bridge.write("", &web, &(lines + restart)).expect("trace s.toml --seed=0 --routine", 0);
        let results: Vec<_> = trace.lines().filter_map(|line| Some(line.split_once("log: [during] ")?.1)).collect();
        assert_eq!(results.join("|"), expected);
    }
}

#[test]
fn a_recent_peer_sees_silence_until_its_neighbor_entry_expires() {
    let bridge = Bridge::new("neighbor");
    let log = |steps: &str, outage: &str| {
        let both = [("db", SERVER, ""), ("app", &*format!("sleep 0.1 keep db {steps}"), AFTER_DB)];
        bridge.write("", &both, &fault("kill", "db", outage)).log("app")
    };
    let steps = "try kept sleep 2.5 try kept";
    assert_eq!(log(steps, "25s"), "ok after 0s|ok after 24s");
    let twice = log(&format!("{steps} try kept"), "90s");
    assert_eq!(twice, "ok after 0s|EHOSTUNREACH after 39s|EHOSTUNREACH after 3s");
    // An old entry is still checked first. Without one, only the address resolution fails.
    assert_eq!(log("try kept sleep 60 try kept", "90s"), "ok after 0s|EHOSTUNREACH after 11s");
    assert_eq!(log("sleep 2 try kept", "25s"), "EHOSTUNREACH after 3s");
}

#[test]
fn an_unused_address_is_an_absent_host() {
    let bridge = Bridge::new("unused");
    let steps = "try 10.222.5.99 try 192.0.2.1";
    assert_eq!(bridge.alone(SUBNET, steps, ""), "EHOSTUNREACH after 3s|ENETUNREACH after 0s");
    let both = [("db", SERVER, ""), ("app", "keep db sleep 4 try kept try db", AFTER_DB)];
    let change = fault("change-address", "db", "1s");
    assert_eq!(bridge.write("", &both, &change).log("app"), "EHOSTUNREACH after 3s|ok after 0s");
}

/// The client has no timeout, but it resolves the name again after an error.
#[test]
fn a_client_that_waits_for_an_old_address_recovers_in_time() {
    let bridge = Bridge::new("recovery");
    let steps = "sleep 0.1 keep db try kept sleep 2.5 try kept try db";
    let both = [("db", SERVER, ""), ("app", steps, AFTER_DB)];
    let log = bridge.write(SUBNET, &both, &fault("change-address", "db", "1s")).log("app");
    assert_eq!(log, "ok after 0s|EHOSTUNREACH after 39s|ok after 0s");
}

#[test]
fn another_network_is_silent() {
    let bridge = Bridge::new("separate");
    let both = [("db", SERVER, "networks: [back]"), ("app", "try 10.0.0.1", "")];
    assert_eq!(bridge.write("back: ", &both, "").log("app"), "ETIMEDOUT after 127s");
}

#[test]
fn a_shared_namespace_keeps_working_while_the_processes_of_its_owner_are_paused() {
    let services = [("db", "", ""), ("sidecar", SERVER, "network_mode: 'service:db'"), ("app", "sleep 2 try db", "")];
    let pause = "[[fault]]\npause = { node = 'db', at = '1s', for = '10s', only = 'processes' }";
    assert_eq!(Bridge::new("sidecar").write("", &services, pause).log("app"), "ok after 0s");
}

#[test]
fn a_name_has_only_some_types_of_records() {
    let bridge = Bridge::new("records");
    // A, MX and SRV.
    let steps = "query 1 query 15 query 33";
    assert_eq!(bridge.alone("", steps, ""), "code 0 answers 1|code 0 answers 0|code 3 answers 0");
}

#[test]
fn replicas_share_their_hostname() {
    let bridge = Bridge::new("hostname");
    let replicas = [("app", "hostname -", "hostname: same, scale: 2")];
    assert_eq!(bridge.write("", &replicas, "").log("app-2"), "same is 10.0.0.2");
}

#[test]
fn etc_hosts_is_a_mount_point_of_root() {
    let bridge = Bridge::new("hosts");
    let steps = "append /etc/hosts replace /etc/hosts replace /etc/resolv.conf replace /etc/other";
    let both = [("admin", steps, ""), ("app", "append /etc/hosts", "user: '1000'")];
    let services = bridge.write("", &both, "");
    assert_eq!([services.log("admin"), services.log("app")], ["ok|EBUSY|EBUSY|ok", "EACCES"]);
}

/// Released hunt states have no subnet in the identity of their scenario.
#[test]
fn a_hunt_restarts_in_its_folder_after_its_subnet_has_changed() {
    let bridge = Bridge::new("stored-hunt");
    let command = "hunt s.toml --strategy=file --from=0 --runs=1 --out=hunt";
    let hunt = |networks| bridge.write(networks, &[("app", "", "")], "").expect(command, 0);
    hunt("");
    assert_has(&hunt(SUBNET), &["the tested system has changed"]);
}
