//! Socket addresses in guest memory.

use std::net::{IpAddr, SocketAddr};

use nix::libc;

use crate::linux::tracing::memory::Memory;
use crate::model::abi::{EAFNOSUPPORT, EINVAL, Result};
use crate::model::socket::Socket;
use crate::model::socket::message::Address;

/// Returns the bytes at an offset of a structure, which must be long enough.
pub(super) fn field<const N: usize>(bytes: &[u8], offset: usize) -> Result<[u8; N]> {
    bytes.get(offset..).and_then(<[u8]>::first_chunk).copied().ok_or(EINVAL)
}

impl Address {
    pub(super) fn load(memory: Memory, address: u64, len: u64) -> Result<Address> {
        let len = Some(len as u32 as usize).filter(|&len| len <= 128).ok_or(EINVAL)?;
        Address::decode(&memory.read(address, len)?)
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Address> {
        let inet = |ip: IpAddr| Ok(Address::Inet(SocketAddr::new(ip, u16::from_be_bytes(field(bytes, 2)?))));
        match (u16::from_le_bytes(field(bytes, 0)?).into(), &bytes[2..]) {
            (libc::AF_UNSPEC, _) => Ok(Address::Unspecified),
            (libc::AF_INET, _) if bytes.len() < size_of::<libc::sockaddr_in>() => Err(EINVAL),
            (libc::AF_INET, _) => inet(field::<4>(bytes, 4)?.into()),
            (libc::AF_INET6, _) => inet(field::<16>(bytes, 8)?.into()),
            (libc::AF_UNIX, _) if bytes.len() > size_of::<libc::sockaddr_un>() => Err(EINVAL),
            (libc::AF_UNIX, name @ [0, ..]) => Ok(Address::Unix(name.to_vec())),
            (libc::AF_UNIX, path) => Ok(Address::Unix(path.iter().copied().take_while(|&byte| byte != 0).collect())),
            (libc::AF_NETLINK, _) => Ok(Address::Netlink(u32::from_le_bytes(field(bytes, 4)?))),
            _ => Err(EAFNOSUPPORT),
        }
    }

    /// Returns an address of the socket's family, as the models store it.
    pub(super) fn inet(self, socket: &Socket) -> Result<SocketAddr> {
        match self {
            Address::Inet(inet) if inet.is_ipv6() == socket.ipv6 => Ok((inet.ip().to_canonical(), inet.port()).into()),
            Address::Inet(_) if socket.ipv6 => Err(EINVAL),
            _ => Err(EAFNOSUPPORT),
        }
    }

    /// Like [`inet`](Address::inet), but every UDP socket can send to an IPv4 address.
    pub(super) fn destination(self, socket: &Socket) -> Result<SocketAddr> {
        match self {
            Address::Inet(inet @ SocketAddr::V4(_)) if socket.is_udp() => Ok(inet),
            other => other.inet(socket),
        }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let (family, rest) = match self {
            Address::Inet(SocketAddr::V4(inet)) => {
                (libc::AF_INET, [&inet.port().to_be_bytes()[..], &inet.ip().octets(), &[0; 8]].concat())
            }
            Address::Inet(SocketAddr::V6(inet)) => {
                (libc::AF_INET6, [&inet.port().to_be_bytes()[..], &[0; 4], &inet.ip().octets(), &[0; 4]].concat())
            }
            Address::Unix(name) if name.first().is_some_and(|&byte| byte != 0) => {
                (libc::AF_UNIX, [name, &[0][..]].concat())
            }
            Address::Unix(name) => (libc::AF_UNIX, name.clone()),
            Address::Netlink(port) => (libc::AF_NETLINK, [&[0; 2][..], &port.to_le_bytes(), &[0; 4]].concat()),
            Address::Unspecified => (libc::AF_UNSPEC, Vec::new()),
        };
        [&(family as u16).to_le_bytes()[..], &rest].concat()
    }

    /// Stores as much of an address as fits, and its full length. A null pointer asks for neither.
    pub(super) fn store(address: Option<&Address>, memory: Memory, pointer: u64, len_pointer: u64) -> Result<()> {
        if pointer == 0 {
            return Ok(());
        }
        let bytes = address.map_or_else(Vec::new, Address::encode);
        let room = usize::try_from(memory.read_i32(len_pointer)?).map_err(|_| EINVAL)?;
        memory.write(pointer, &bytes[..bytes.len().min(room)])?;
        memory.write(len_pointer, &(bytes.len() as u32).to_le_bytes())
    }
}
