//! The members of groups, and their host names and addresses.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, Ipv6Addr};
use std::ops::Range;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::Span;

use super::program::{Group, Program};
use super::service::{NetworkMode, Networking, Service};

/// The one-way latency between two servers in a data center.
const LAN: Delay = Delay::Uniform(Span::micros(50), Span::micros(300));

impl Program {
    /// Returns whether there are containers, in any role.
    pub(crate) fn has_services(&self) -> bool {
        self.services().any(|service| service.is_container)
    }

    /// Returns the default latency between nodes, unless it is the simulator's.
    pub(crate) fn lan_delay(&self) -> Option<Delay> {
        self.has_services().then_some(LAN)
    }

    pub(crate) fn services(&self) -> impl Iterator<Item = &Service> {
        self.groups.iter().filter(|group| group.nodes > 0).map(|group| &group.software.service)
    }

    /// Returns the number of nodes in all groups.
    pub(crate) fn node_count(&self) -> usize {
        self.groups.iter().map(|group| group.nodes).sum()
    }

    /// Returns the nodes of the group with this index.
    pub(crate) fn members(&self, group: usize) -> Range<usize> {
        let start = self.groups[..group].iter().map(|earlier| earlier.nodes).sum();
        start..start + self.groups[group].nodes
    }

    /// Returns the group of a machine that is a container, and its number in it, from 1.
    pub(crate) fn instance(&self, machine: usize, nodes: usize) -> Option<(&Group, usize)> {
        let mut index = (machine < nodes).then_some(machine)?;
        for group in &self.groups {
            if index < group.nodes {
                return group.software.service.is_container.then_some((group, index + 1));
            }
            index -= group.nodes;
        }
        None
    }

    /// Returns the names that resolve to a machine. The first is its own.
    pub(crate) fn hostnames(&self, machine: usize, nodes: usize) -> Vec<String> {
        let name = self.name(machine, nodes);
        if machine >= nodes {
            return vec![name];
        }
        let group = self.group_of(machine, nodes);
        let Service { hostnames, is_container, network, .. } = &group.software.service;
        let own = network.hostname.as_ref().or(hostnames.first().filter(|_| group.nodes == 1));
        let all = own.into_iter().chain([&name]).chain(hostnames).map(String::as_str);
        let mut names = Vec::new();
        for name in
            all.chain(is_container.then_some(group.name)).map(str::to_owned).chain(self.id_alias(machine, nodes))
        {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names
    }

    /// Returns the id of a node that is no service, such as `n1`, unless that is a name of a group.
    fn id_alias(&self, machine: usize, nodes: usize) -> Option<String> {
        let id = NodeId::at(machine).to_string();
        let is_taken = self.services().any(|service| service.hostnames.contains(&id));
        (!self.group_of(machine, nodes).software.service.rules.is_service && !is_taken).then_some(id)
    }

    /// Returns whether machines have networks, ICMP, rotating DNS answers and shared sockets.
    pub(crate) fn has_docker_networks(&self) -> bool {
        self.maelstrom.is_none()
    }

    /// Returns whether a machine has the subnet, routes and neighbours of a container.
    pub(crate) fn is_on_bridge(&self, machine: usize, nodes: usize) -> bool {
        self.has_docker_networks() && self.instance(machine, nodes).is_some()
    }

    /// Describes the members and aliases of each network. It omits the networks' names, which
    /// depend on the location of a Compose project.
    pub(crate) fn describe_networks(&self) -> String {
        let mut members: BTreeMap<&str, String> = BTreeMap::new();
        for group in &self.groups {
            for (network, aliases) in &group.software.service.network.networks {
                *members.entry(network).or_default() += &format!("{} {aliases:?};", group.name);
            }
        }
        let mut description = format!("{:?}", members.into_values().collect::<BTreeSet<_>>());
        for group in &self.groups {
            let Networking { pool, has_ipv6, hostname, .. } = &group.software.service.network;
            if pool.is_some() || *has_ipv6 || hostname.is_some() {
                description += &format!("{} {pool:?} {has_ipv6} {hostname:?};", group.name);
            }
        }
        description
    }

    /// Returns the group whose network namespace a group uses, or `None` for a cycle.
    pub(crate) fn owning_group(&self, mut group: usize) -> Option<usize> {
        for _ in &self.groups {
            match self.groups[group].software.service.network.mode {
                NetworkMode::Own | NetworkMode::None => return Some(group),
                NetworkMode::Host => return self.host_group(),
                NetworkMode::Of(other) => group = other,
            }
        }
        None
    }

    /// Returns the group that stands for the host.
    pub(crate) fn host_group(&self) -> Option<usize> {
        self.groups.iter().position(|group| group.nodes > 0 && group.software.service.network.mode == NetworkMode::Host)
    }

    /// Returns the machine whose network interface a machine uses.
    pub(crate) fn network_owner(&self, machine: usize, nodes: usize) -> usize {
        let group = match self.group_of(machine, nodes).software.service.network.mode {
            NetworkMode::Own | NetworkMode::None => None,
            NetworkMode::Host => self.host_group(),
            NetworkMode::Of(other) => self.owning_group(other),
        };
        group.filter(|_| machine < nodes).map_or(machine, |group| self.members(group).start)
    }

    /// Returns whether a machine's network interface exists only while its program runs. That of a
    /// shared namespace outlives its members.
    pub(crate) fn has_endpoint(&self, machine: usize, nodes: usize) -> bool {
        if machine >= nodes {
            return false;
        }
        let service = &self.group_of(machine, nodes).software.service;
        let is_shared = || (0..nodes).any(|node| node != machine && self.network_owner(node, nodes) == machine);
        service.is_container && matches!(service.network.mode, NetworkMode::Own | NetworkMode::None) && !is_shared()
    }

    /// Returns the machines that have a static IPv6 address, each by its IPv4 address.
    pub(crate) fn static_ipv6(&self, nodes: usize) -> Vec<(Ipv4Addr, Ipv6Addr)> {
        let of_node =
            |node| Some((self.address(node, nodes), self.group_of(node, nodes).software.service.ipv6_address?));
        (0..nodes).filter_map(of_node).collect()
    }

    /// Returns the address of a machine. Unless it is fixed or planned, the third byte is even for
    /// a node and odd for a client, and as low as the fixed addresses allow.
    pub(crate) fn address(&self, machine: usize, nodes: usize) -> Ipv4Addr {
        let machine = self.network_owner(machine, nodes);
        let fixed = self.group_of(machine, nodes).software.service.address.filter(|_| machine < nodes);
        if let Some(address) = fixed.or_else(|| self.address_plan.address(machine, 0)) {
            return address;
        }
        let (first, index) = machine.checked_sub(nodes).map_or((0, machine), |client| (1, client));
        let mut candidates = (first..=u8::MAX).step_by(2).map(|subnet| Ipv4Addr::new(10, 0, subnet, index as u8 + 1));
        candidates.find(|&address| self.node_fixed_at(address).is_none()).expect("there are at most 100 groups")
    }

    pub(crate) fn machine_at(&self, address: Ipv4Addr, nodes: usize) -> usize {
        let [_, _, subnet, number] = address.octets().map(usize::from);
        let known = self.address_plan.owner(address).or_else(|| self.node_fixed_at(address));
        known.unwrap_or_else(|| subnet % 2 * nodes + number - 1)
    }

    pub(crate) fn node_fixed_at(&self, address: Ipv4Addr) -> Option<usize> {
        let group =
            self.groups.iter().position(|group| group.nodes > 0 && group.software.service.address == Some(address))?;
        Some(self.members(group).start)
    }
}
