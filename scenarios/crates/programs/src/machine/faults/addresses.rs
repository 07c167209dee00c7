//! The addresses of machines after `change-address`.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use shaketable_guest::network::{Addressing, NetworkOptions};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::faults::hosted::applications::DnsError;

use crate::machine::config::Config;

/// How often each node has changed its address.
#[derive(Default)]
pub(crate) struct Addresses(BTreeMap<NodeId, u8>);

impl Addresses {
    pub(super) fn change(&mut self, node: NodeId) {
        let changes = self.0.entry(node).or_default();
        *changes = changes.wrapping_add(1);
    }

    /// Returns the current address of a machine. Unless it is planned, the third byte keeps its
    /// parity, so that [`Config::machine_at`] still finds the machine.
    pub(crate) fn of(&self, machine: NodeId, config: &Config) -> Ipv4Addr {
        let mut octets = config.program.address(machine.index(), config.nodes).octets();
        let changes = self.0.get(&machine).copied().unwrap_or(0);
        octets[2] = octets[2].wrapping_add(changes.wrapping_mul(2));
        config.program.address_plan.address(machine.index(), changes.into()).unwrap_or(octets.into())
    }

    /// Returns whether a machine has given up this address.
    pub(super) fn is_stale(&self, address: Ipv4Addr, config: &Config) -> bool {
        !self.0.is_empty() && self.of(config.machine_at(address), config) != address
    }

    pub(super) fn addressing(
        &self,
        me: NodeId,
        dns_error: Option<DnsError>,
        stopped: &[NodeId],
        config: &Config,
    ) -> Addressing {
        let stopped: Vec<Ipv4Addr> = stopped.iter().map(|node| self.of(*node, config)).collect();
        let (stopped, unpublished) = if config.is_client(me) { (Vec::new(), stopped) } else { (stopped, Vec::new()) };
        let original = config.program.address(me.index(), config.nodes);
        let address = self.of(me, config);
        let mut hosts = config.dns_records(me.index());
        let NetworkOptions { hosts_file: lines, static_ipv6, .. } = config.network_options(me.index(), &hosts);
        let mut hosts_file =
            lines.unwrap_or_else(|| hosts.iter().map(|(name, ip)| (name.clone(), IpAddr::V4(*ip))).collect());
        // The affected names are left to the name server. That also changes the size of the file,
        // by which Go's resolver notices that its copy is out of date.
        for (name, ip) in hosts.iter_mut() {
            let current = self.of(config.machine_at(*ip), config);
            if *ip != original && (dns_error.is_some() || current != *ip || stopped.contains(&current)) {
                let ipv6 = static_ipv6.iter().find(|(machine, _)| machine == ip).map(|(_, ipv6)| IpAddr::V6(*ipv6));
                let is_own = |listed: &IpAddr| listed == ip || Some(*listed) == ipv6;
                hosts_file.retain(|(listed_name, listed_ip)| listed_name != name || !is_own(listed_ip));
            }
            *ip = current;
        }
        for (_, ip) in hosts_file.iter_mut().filter(|(_, ip)| *ip == original) {
            *ip = address.into();
        }
        Addressing { address, hosts, hosts_file, dns_error, stopped, unpublished }
    }
}
