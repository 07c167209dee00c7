//! The interfaces of a machine, `lo` and `eth0`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use crate::Config;
use crate::network::{NetworkOptions, Subnet};

pub(crate) const LOOPBACK: u32 = 1;
pub(crate) const ETHERNET: u32 = 2;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Interface {
    pub(crate) index: u32,
    pub(crate) name: &'static str,
    /// The `ARPHRD_*` type.
    pub(crate) hardware: u16,
    pub(crate) mac: [u8; 6],
    pub(crate) mtu: u32,
    /// The `IFF_*` flags.
    pub(crate) flags: u32,
    pub(crate) ipv4: Ipv4Addr,
    pub(crate) ipv4_prefix: u8,
    pub(crate) gateway: Option<Ipv4Addr>,
    pub(crate) ipv6: Option<Ipv6Addr>,
    pub(crate) ipv6_prefix: u8,
}

/// Returns the default IPv6 address of a machine: its IPv4 address within `fd00::/64`.
pub(crate) fn ipv6_of(machine: Ipv4Addr) -> Ipv6Addr {
    Ipv6Addr::from_bits(0xfd << 120 | u128::from(machine.to_bits()))
}

/// Returns the IPv4 address of the machine that would own an address, unless that is static.
pub(crate) fn machine_of(ip: IpAddr) -> Option<Ipv4Addr> {
    match ip {
        IpAddr::V4(ip) => Some(ip),
        IpAddr::V6(ip) => Some(Ipv4Addr::from_bits(ip.to_bits() as u32)).filter(|&machine| ipv6_of(machine) == ip),
    }
}

impl NetworkOptions {
    /// Returns whether `eth0` has an IPv6 address.
    pub(crate) fn has_ipv6(&self) -> bool {
        self.bridge.as_ref().is_none_or(|bridge| bridge.has_ipv6)
    }

    pub(crate) fn static_ipv6_of(&self, machine: Ipv4Addr) -> Option<Ipv6Addr> {
        self.static_ipv6.iter().find(|(owner, _)| *owner == machine).map(|(_, ip)| *ip)
    }

    /// Returns the IPv4 address of the machine that would own any address.
    pub(crate) fn machine_of(&self, ip: IpAddr) -> Option<Ipv4Addr> {
        let owner = self.static_ipv6.iter().find(|(_, address)| ip == *address);
        owner.map(|(machine, _)| *machine).or_else(|| machine_of(ip))
    }
}

impl Config {
    pub(crate) fn interfaces(&self) -> [Interface; 2] {
        interfaces(self.address, &self.network)
    }
}

pub(crate) fn interfaces(machine: Ipv4Addr, options: &NetworkOptions) -> [Interface; 2] {
    let [a, b, c, d] = machine.octets();
    let loopback = Interface {
        index: LOOPBACK,
        name: "lo",
        hardware: 772,
        mac: [0; 6],
        mtu: 65_536,
        flags: 0x1_0049, // UP, LOOPBACK, RUNNING, LOWER_UP
        ipv4: Ipv4Addr::LOCALHOST,
        ipv4_prefix: 8,
        gateway: None,
        ipv6: Some(Ipv6Addr::LOCALHOST),
        ipv6_prefix: 128,
    };
    let bridge = options.bridge.as_ref();
    let ethernet = Interface {
        index: ETHERNET,
        name: "eth0",
        hardware: 1,
        mac: [2, 0, a, b, c, d],
        mtu: 1500,
        flags: 0x1_1043, // UP, BROADCAST, RUNNING, MULTICAST, LOWER_UP
        ipv4: machine,
        ipv4_prefix: bridge.map_or(Subnet::around(machine), |bridge| bridge.subnet).prefix(),
        gateway: bridge.map(|bridge| bridge.gateway),
        ipv6: options.has_ipv6().then(|| options.static_ipv6_of(machine).unwrap_or_else(|| ipv6_of(machine))),
        ipv6_prefix: 64,
    };
    [loopback, ethernet]
}

impl Interface {
    /// Compares its name with a string that may end at a null byte.
    pub(crate) fn has_name(&self, name: &[u8]) -> bool {
        name.split(|&byte| byte == 0).next() == Some(self.name.as_bytes())
    }

    pub(crate) fn netmask(&self) -> Ipv4Addr {
        Ipv4Addr::from_bits(u32::MAX << (32 - self.ipv4_prefix))
    }

    /// Returns the part of an IPv6 address that its prefix length covers.
    pub(crate) fn ipv6_network(&self, ip: Ipv6Addr) -> Ipv6Addr {
        ip & Ipv6Addr::from_bits(u128::MAX << (128 - self.ipv6_prefix))
    }

    pub(crate) fn broadcast(&self) -> Ipv4Addr {
        self.ipv4 | !self.netmask()
    }
}
