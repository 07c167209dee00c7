//! The socket options for multicast groups.

use std::net::{IpAddr, Ipv4Addr};

use nix::libc::{self, SOL_IP};

use crate::linux::calls::socket_address::field;
use crate::model::abi::{EADDRINUSE, EADDRNOTAVAIL, EINVAL, ENOBUFS, ENODEV, Result};
use crate::model::network::interface::{ETHERNET, Interface};
use crate::model::options::Options;
use crate::model::socket::message::Address;

/// `net.ipv4.igmp_max_memberships`.
const MAX_GROUPS: usize = 20;

/// Finds an interface by its index, or else by its address. Zeros select none.
fn select(all: &[Interface], index: [u8; 4], address: [u8; 4]) -> Result<Option<u32>> {
    let found = match (u32::from_le_bytes(index), Ipv4Addr::from(address)) {
        (0, Ipv4Addr::UNSPECIFIED) => return Ok(None),
        (0, address) => all.iter().find(|one| one.ipv4 == address),
        (index, _) => all.iter().find(|one| one.index == index),
    };
    Ok(Some(found.ok_or(ENODEV)?.index))
}

/// Sets `IP_MULTICAST_IF` from an `in_addr`, an `ip_mreq` or an `ip_mreqn`.
pub(super) fn set_interface(options: &mut Options, all: &[Interface], bytes: &[u8]) -> Result<()> {
    let address = field(bytes, 4).or(field(bytes, 0))?;
    options.ipv4.multicast_interface =
        select(all, field(bytes, 8).unwrap_or_default(), address).or(Err(EADDRNOTAVAIL))?;
    options.multicast_address = Some(address.into());
    Ok(())
}

pub(super) fn set_membership(
    options: &mut Options,
    all: &[Interface],
    level: i32,
    name: i32,
    bytes: &[u8],
) -> Result<()> {
    let (group, index, address): (IpAddr, _, _) = match (level, name) {
        (_, libc::MCAST_JOIN_GROUP | libc::MCAST_LEAVE_GROUP) => match Address::decode(&field::<128>(bytes, 8)?)? {
            Address::Inet(group) => (group.ip(), field(bytes, 0)?, [0; 4]),
            _ => return Err(EINVAL),
        },
        (SOL_IP, _) => (field::<4>(bytes, 0)?.into(), field(bytes, 8).unwrap_or_default(), field(bytes, 4)?),
        _ => (field::<16>(bytes, 0)?.into(), field(bytes, 16)?, [0; 4]),
    };
    let membership = (group, select(all, index, address)?.unwrap_or(ETHERNET));
    let joins = matches!(name, libc::MCAST_JOIN_GROUP | libc::IP_ADD_MEMBERSHIP | libc::IPV6_ADD_MEMBERSHIP);
    match (joins, options.groups.contains(&membership)) {
        (true, _) if !group.is_multicast() => return Err(EINVAL),
        (true, true) => return Err(EADDRINUSE),
        (true, false) if options.groups.len() == MAX_GROUPS => return Err(ENOBUFS),
        (true, false) => options.groups.push(membership),
        (false, true) => options.groups.retain(|other| *other != membership),
        (false, false) => return Err(EADDRNOTAVAIL),
    }
    Ok(())
}
