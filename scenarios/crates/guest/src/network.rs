//! The network settings of a machine.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use shaketable_sim::faults::hosted::applications::DnsError;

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
    /// The stopped containers that keep their names, and only lose the proxies of their ports.
    pub unpublished: Vec<Ipv4Addr>,
}

/// The network settings of a machine. Maelstrom nodes have the default.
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
    /// The network of a container.
    pub bridge: Option<Bridge>,
}

/// How a container is attached to its networks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Bridge {
    /// The subnet of `eth0`.
    pub subnet: Subnet,
    /// The target of the default route.
    pub gateway: Ipv4Addr,
    /// Whether `eth0` has an IPv6 address.
    pub has_ipv6: bool,
    /// The subnets of the machines that it reaches. An unused address in them is an absent host.
    pub links: Vec<Subnet>,
    /// The machines of other networks. Packets to them are dropped.
    pub separated: Vec<Ipv4Addr>,
}

/// The IPv4 addresses with a common prefix.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Subnet {
    first: Ipv4Addr,
    prefix: u8,
}

impl Subnet {
    /// The host's address in the default subnet.
    pub const HOST: Ipv4Addr = Ipv4Addr::new(10, 0, 255, 254);

    /// Returns the subnet of an address for which none is declared.
    pub fn around(address: Ipv4Addr) -> Subnet {
        Subnet::new(address, 16)
    }

    fn new(address: Ipv4Addr, prefix: u8) -> Subnet {
        Subnet { first: address & Ipv4Addr::from_bits(u32::MAX << (32 - prefix)), prefix }
    }

    /// Parses `ADDRESS/PREFIX`.
    pub fn parse(text: &str) -> Option<Subnet> {
        let (address, prefix) = text.split_once('/')?;
        Some(Subnet::new(address.parse().ok()?, prefix.parse().ok().filter(|prefix| (1..=32).contains(prefix))?))
    }

    /// Returns the length of the prefix, in bits.
    pub fn prefix(self) -> u8 {
        self.prefix
    }

    /// Returns the address of the network.
    pub fn first(self) -> Ipv4Addr {
        self.first
    }

    /// Returns the broadcast address.
    pub fn last(self) -> Ipv4Addr {
        self.first | !Ipv4Addr::from_bits(u32::MAX << (32 - self.prefix))
    }

    /// Returns whether an address has the prefix.
    pub fn contains(self, address: Ipv4Addr) -> bool {
        Subnet::new(address, self.prefix) == self
    }

    /// Returns all addresses in ascending order.
    pub fn addresses(self) -> impl DoubleEndedIterator<Item = Ipv4Addr> {
        self.first..=self.last()
    }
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
    /// Whether a proxy accepts connections while that machine's program runs.
    pub has_proxy: bool,
}

impl NetworkOptions {
    /// Returns the domain name that the kernel reports.
    pub fn domain_name(&self) -> &str {
        self.domain.as_deref().unwrap_or("(none)")
    }
}
