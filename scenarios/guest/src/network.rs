//! The network settings of a machine.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use shaketable_sim::protocol::internal::DnsError;

/// The settings that faults change while a machine runs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Addressing {
    /// Replaces [`Config::address`](crate::Config::address).
    pub address: Ipv4Addr,
    /// Replaces [`Config::hosts`](crate::Config::hosts).
    pub hosts: Vec<(String, Ipv4Addr)>,
    /// Replaces [`NetworkOptions::hosts_file`].
    pub hosts_file: Vec<(String, IpAddr)>,
    /// How queries for other machines fail, until the next reboot.
    pub dns_error: Option<DnsError>,
    /// The stopped containers. Until the next reboot, they have no names and are unreachable.
    pub stopped: Vec<Ipv4Addr>,
}

/// The network settings of a machine. The default is version 2 of the execution model.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NetworkOptions {
    /// Whether programs can open ICMP sockets.
    pub has_icmp: bool,
    /// Whether the name server varies the order of a name's addresses.
    pub rotates_answers: bool,
    /// The lines of `/etc/hosts`, if they differ from the records of the name server.
    pub hosts_file: Option<Vec<(String, IpAddr)>>,
    /// Further lines of `/etc/resolv.conf`.
    pub resolver: String,
    /// The machine that answers the queries for unknown names.
    pub forwarder: Option<Ipv4Addr>,
    /// The NIS domain name.
    pub domain: Option<String>,
    /// Its number in the run. Without one, other machines cannot reach its Unix sockets.
    pub machine: Option<usize>,
    /// If it shares a network namespace: the number of the machine that has the interface.
    pub namespace_owner: Option<usize>,
    /// Whether each start of the program has a new network stack.
    pub starts_fresh: bool,
    /// The machines of the run that have a static IPv6 address.
    pub static_ipv6: Vec<(Ipv4Addr, Ipv6Addr)>,
    /// The TCP ports of `localhost` that lead to other machines.
    pub published: Vec<PublishedPort>,
}

/// Consecutive ports that a service publishes on the machine of the tests.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PublishedPort {
    /// The loopback address, unless it is `localhost`.
    pub address: Option<Ipv4Addr>,
    /// The ports on that address.
    pub local: std::ops::RangeInclusive<u16>,
    /// A name of the service's machine in [`Config::hosts`](crate::Config::hosts).
    pub host: String,
    /// The first port on that machine.
    pub target: u16,
}

impl NetworkOptions {
    /// Returns the domain name that the kernel reports.
    pub fn domain_name(&self) -> &str {
        self.domain.as_deref().unwrap_or("(none)")
    }
}
