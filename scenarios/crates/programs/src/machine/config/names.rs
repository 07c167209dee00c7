//! The machines that a machine reaches, and the names by which it knows them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use shaketable_containers::compose::PortMapping;
use shaketable_guest::network::{Bridge, NetworkOptions, PublishedPort, Subnet};
use shaketable_sim::base::id::NodeId;

use super::Config;
use crate::spec::service::{NetworkMode, Networking};

/// The host's address on Docker's default bridge.
const HOST_GATEWAY: Ipv4Addr = Ipv4Addr::new(172, 17, 0, 1);

type Record = (String, Ipv4Addr);

/// Returns whether a name fits into a DNS message, and can mean another machine.
fn is_resolvable(name: &str) -> bool {
    name.len() <= 253
        && name.split('.').all(|label| (1..=63).contains(&label.len()))
        && name.bytes().all(|byte| byte.is_ascii_graphic())
        && name.parse::<Ipv4Addr>().is_err()
        && !name.eq_ignore_ascii_case("localhost")
}

impl Config {
    fn owner(&self, machine: usize) -> usize {
        self.program.network_owner(machine, self.nodes)
    }

    fn networking(&self, machine: usize) -> &Networking {
        &self.software(NodeId::at(machine)).service.network
    }

    /// Returns the machine whose host name, `/etc/hosts` and resolver a machine has.
    fn settings_source(&self, machine: usize) -> usize {
        if self.networking(machine).mode == NetworkMode::Host { machine } else { self.owner(machine) }
    }

    pub(super) fn hostname(&self, machine: usize) -> String {
        self.program.hostnames(self.settings_source(machine), self.nodes).swap_remove(0)
    }

    /// Returns whether a machine is outside the networks, and so reaches all of them.
    fn is_outside(&self, machine: usize) -> bool {
        machine >= self.nodes || self.networking(machine).networks.is_empty()
    }

    fn is_on(&self, machine: usize, network: &str) -> bool {
        self.is_outside(machine) || self.networking(machine).networks.iter().any(|(name, _)| name == network)
    }

    /// Returns whether two owners of interfaces can exchange packets.
    fn reaches(&self, me: usize, other: usize) -> bool {
        if me == other {
            return true;
        } else if self.program.maelstrom.is_some() {
            return false;
        } else if me.max(other) >= self.nodes {
            // Clients have no links to each other.
            return me.min(other) < self.nodes;
        }
        let has_common_network = self.networking(other).networks.iter().any(|(name, _)| self.is_on(me, name));
        [me, other].iter().all(|&machine| self.networking(machine).mode != NetworkMode::None)
            && (has_common_network || self.is_outside(other))
    }

    /// Returns the names of a machine that `viewer` resolves. A reverse lookup returns the first.
    fn names(&self, machine: usize, viewer: usize) -> Vec<String> {
        let mut common = self.program.hostnames(machine, self.nodes);
        if machine >= self.nodes {
            return common;
        }
        let Networking { networks, container_name, domain, .. } = self.networking(machine);
        let own = common[0].clone();
        let group = self.program.group_of(machine, self.nodes).name;
        let is_alias = |name: &String| networks.iter().any(|(_, aliases)| aliases.contains(name));
        common.retain(|name| *name == own || name == group || !is_alias(name));
        common.extend(domain.iter().map(|domain| format!("{own}.{domain}")));
        let index = self.program.instance(machine, self.nodes).map_or(machine + 1, |(_, number)| number).to_string();
        common.splice(..0, container_name.iter().map(|name| name.replace("{index}", &index)));
        let mut names = Vec::new();
        for (network, aliases) in networks.iter().filter(|(network, _)| self.is_on(viewer, network)) {
            names.extend(common.iter().chain(aliases).map(|name| format!("{name}.{network}")));
            names.extend_from_slice(aliases);
        }
        names.extend(common);
        names
    }

    /// Returns the records of a machine's name server. It reaches exactly their addresses.
    pub(crate) fn dns_records(&self, machine: usize) -> Vec<Record> {
        let me = self.owner(machine);
        let address = |other| self.program.address(other, self.nodes);
        let is_reached = |other: &usize| self.reaches(me, self.owner(*other));
        let mut records = Vec::new();
        // A container in another's namespace has no name on the networks.
        let is_named = |other: &usize| self.owner(*other) == *other || self.is_outside(me);
        // A client without a machine would take the address of the gateway, and never answer.
        let has_clients = self.program.client.is_some() || self.program.address_plan.is_empty();
        let machines = self.nodes + if has_clients { self.clients } else { 0 };
        for other in (0..machines).filter(is_reached).filter(is_named) {
            records.extend(self.names(other, me).into_iter().map(|name| (name, address(other))));
        }
        for (alias, group) in &self.networking(me).links {
            records
                .extend(self.program.members(*group).filter(is_reached).map(|other| (alias.clone(), address(other))));
        }
        records.retain(|(name, _)| is_resolvable(name));
        records
    }

    fn hosts_file(&self, me: usize, records: &[Record]) -> Vec<(String, IpAddr)> {
        let Networking { extra_hosts, container_name, domain, .. } = self.networking(me);
        let address = |machine| self.program.address(machine, self.nodes);
        let gateway =
            self.program.host_group().map_or(HOST_GATEWAY, |group| address(self.program.members(group).start));
        let mut lines: Vec<_> =
            extra_hosts.iter().map(|(name, ip)| (name.clone(), ip.unwrap_or(gateway.into()))).collect();
        let own = self.hostname(me);
        let own_names = domain.as_ref().map_or_else(|| own.clone(), |domain| format!("{own}.{domain} {own}"));
        if container_name.is_some() || domain.is_some() {
            lines.push((own_names, address(me).into()));
            return lines;
        }
        // The file has a fixed order, so names with several addresses are left to the name server.
        let mut addresses: BTreeMap<&str, Vec<Ipv4Addr>> = BTreeMap::new();
        records.iter().for_each(|(name, ip)| addresses.entry(name).or_default().push(*ip));
        for (name, ip) in records {
            let is_unique = addresses.remove(name.as_str()).is_some_and(|all| all.iter().all(|other| other == ip));
            if is_unique && extra_hosts.iter().all(|(extra, _)| extra != name) {
                lines.push((name.clone(), (*ip).into()));
            }
        }
        lines
    }

    /// Returns whether a machine's published ports accept connections while their services run.
    pub(crate) fn has_proxies(&self, machine: NodeId) -> bool {
        self.program.has_docker_networks() && self.has_local_tests(machine)
    }

    /// Returns the ports of `localhost` on the test machine. Only one replica can have a port.
    fn published_ports(&self) -> Vec<PublishedPort> {
        let mut ports = Vec::new();
        for (index, group) in self.program.groups.iter().enumerate().filter(|(_, group)| group.nodes > 0) {
            let host = self.name(NodeId::at(self.program.members(index).start));
            let publish = |&PortMapping { address, local, target, further }: &PortMapping| PublishedPort {
                address,
                local: local..=local + further,
                host: host.clone(),
                target,
                has_proxy: self.program.has_docker_networks()
                    && group.software.service.network.mode != NetworkMode::Host,
            };
            ports.extend(group.software.service.local_ports.iter().map(publish));
        }
        if let Some(group) = self.program.host_group() {
            let host = self.name(NodeId::at(self.program.members(group).start));
            ports.push(PublishedPort { address: None, local: 1..=u16::MAX, host, target: 1, has_proxy: false });
        }
        ports
    }

    /// Returns the subnet and the gateway of an owner of an interface.
    fn subnet(&self, machine: usize) -> (Subnet, Ipv4Addr) {
        let address = self.program.address(machine, self.nodes);
        let default = Subnet::around(address);
        let declared = self.networking(machine).pool.as_ref().filter(|pool| pool.subnet.contains(address));
        declared
            .map_or((default, Ipv4Addr::from_bits(default.last().to_bits() - 1)), |pool| (pool.subnet, pool.gateway))
    }

    /// Returns the attachment of a service, whose interface is that of `me`.
    fn bridge(&self, me: usize) -> Bridge {
        let owners = (0..self.nodes).filter(|&node| self.owner(node) == node);
        let (reached, others): (Vec<_>, Vec<_>) = owners.partition(|&node| self.reaches(me, node));
        let has_static_ipv6 = |&node: &usize| self.software(NodeId::at(node)).service.ipv6_address.is_some();
        let (subnet, gateway) = self.subnet(me);
        let mut bridge = Bridge {
            subnet,
            gateway,
            has_ipv6: self.networking(me).has_ipv6 || reached.iter().any(has_static_ipv6),
            links: Vec::new(),
            separated: Vec::new(),
        };
        if self.networking(me).mode != NetworkMode::None {
            bridge.links.extend(reached.into_iter().map(|node| self.subnet(node).0).collect::<BTreeSet<_>>());
            bridge.separated.extend(others.into_iter().map(|node| self.program.address(node, self.nodes)));
        }
        bridge
    }

    pub(crate) fn network_options(&self, machine: usize, records: &[Record]) -> NetworkOptions {
        if !self.program.has_docker_networks() {
            return NetworkOptions::default();
        }
        let owner = self.owner(machine);
        let is_shared = (0..self.nodes).any(|node| node != owner && self.owner(node) == owner);
        let source = self.settings_source(machine);
        let Networking { name_servers, resolver, domain, .. } = self.networking(source);
        let reachable = |server: &IpAddr| records.iter().map(|(_, ip)| *ip).find(|ip| server == ip);
        let static_ipv6 = self.program.static_ipv6(self.nodes);
        let mut hosts_file = self.hosts_file(source, records);
        for (machine, ipv6) in &static_ipv6 {
            let names = hosts_file.iter().filter(|(_, ip)| ip == machine).map(|(names, _)| names.clone());
            hosts_file.extend(names.map(|names| (names, IpAddr::V6(*ipv6))).collect::<Vec<_>>());
        }
        NetworkOptions {
            bridge: self.program.is_on_bridge(machine, self.nodes).then(|| self.bridge(owner)),
            starts_fresh: self.program.has_endpoint(machine, self.nodes),
            static_ipv6,
            published: if self.has_local_tests(NodeId::at(machine)) { self.published_ports() } else { Vec::new() },
            has_icmp: true,
            rotates_answers: true,
            hosts_file: Some(hosts_file),
            resolver: resolver.clone(),
            forwarder: name_servers.iter().find_map(reachable),
            domain: domain.clone(),
            machine: Some(machine),
            namespace_owner: is_shared.then_some(owner),
        }
    }
}
