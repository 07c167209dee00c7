//! The `ioctl` requests for sockets and network interfaces: netdevice(7).

use std::net::Ipv4Addr;

use nix::libc::{self, IFNAMSIZ};

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, OK, Pointer, Reply, fail};
use crate::linux::tracing::memory::i32_at;
use crate::model::abi::{EINVAL, ENODEV, ENOTTY, EOPNOTSUPP, EPERM};
use crate::model::file::{File, Kind};
use crate::model::network::interface::{Interface, LOOPBACK};
use crate::model::socket::message::Address;

const SIOCOUTQ: u64 = 0x5411;
const SIOCATMARK: u64 = 0x8905;
const SIOCOUTQNSD: u64 = 0x894b;
const IFREQ_SIZE: usize = 40;

fn address(ip: Ipv4Addr) -> Vec<u8> {
    Address::Inet((ip, 0).into()).encode()
}

fn ifreq(interface: &Interface, value: &[u8]) -> [u8; IFREQ_SIZE] {
    let mut bytes = [0; IFREQ_SIZE];
    bytes[..interface.name.len()].copy_from_slice(interface.name.as_bytes());
    bytes[IFNAMSIZ..][..value.len()].copy_from_slice(value);
    bytes
}

fn list_interfaces(call: &Call, all: &[Interface], ifconf: Pointer) -> Reply {
    let [len, buffer] = call.memory.read_words(ifconf)?;
    let fitting = if buffer == 0 { all.len() } else { (len as i32).max(0) as usize / IFREQ_SIZE };
    let list: Vec<u8> = all.iter().take(fitting).flat_map(|one| ifreq(one, &address(one.ipv4))).collect();
    call.memory.write_optional(buffer, &list)?;
    call.memory.write(ifconf, &(list.len() as u32).to_le_bytes())?;
    OK
}

fn query_interface(call: &Call, all: &[Interface], request: u64, argument: Pointer) -> Reply {
    let value: fn(&Interface) -> Vec<u8> = match request {
        libc::SIOCGIFCONF => return list_interfaces(call, all, argument),
        libc::SIOCGIFNAME | libc::SIOCGIFINDEX => |one| one.index.to_le_bytes().into(),
        libc::SIOCGIFFLAGS => |one| (one.flags as u16).to_le_bytes().into(),
        libc::SIOCGIFADDR | libc::SIOCGIFDSTADDR => |one| address(one.ipv4),
        libc::SIOCGIFBRDADDR => {
            |one| address(if one.index == LOOPBACK { Ipv4Addr::UNSPECIFIED } else { one.broadcast() })
        }
        libc::SIOCGIFNETMASK => |one| address(one.netmask()),
        libc::SIOCGIFHWADDR => |one| [&one.hardware.to_le_bytes()[..], &one.mac].concat(),
        libc::SIOCGIFMTU => |one| one.mtu.to_le_bytes().into(),
        libc::SIOCGIFTXQLEN => |_| 1000_u32.to_le_bytes().into(),
        libc::SIOCGIFMETRIC | libc::SIOCGIFMAP => |_| Vec::new(),
        libc::SIOCETHTOOL => return fail(EOPNOTSUPP),
        libc::SIOCSIFFLAGS
        | libc::SIOCSIFADDR
        | libc::SIOCSIFNETMASK
        | libc::SIOCSIFMTU
        | libc::SIOCSIFHWADDR
        | libc::SIOCADDRT
        | libc::SIOCDELRT => return fail(EPERM),
        _ => return fail(ENOTTY),
    };
    let bytes = call.memory.read(argument, IFREQ_SIZE)?;
    let is_meant = |one: &&Interface| match request {
        libc::SIOCGIFNAME => one.index == i32_at(&bytes, IFNAMSIZ) as u32,
        _ => one.has_name(&bytes),
    };
    let interface = all.iter().find(is_meant).ok_or(ENODEV)?;
    call.memory.write(argument, &ifreq(interface, &value(interface)))?;
    OK
}

impl Kernel {
    pub(in crate::linux) fn socket_ioctl(
        &self,
        call: &mut Call,
        file: &File,
        request: u32,
        argument: Pointer,
    ) -> Reply {
        let value = match (request.into(), &file.kind) {
            (SIOCOUTQ | SIOCOUTQNSD, Kind::Inet(_)) if file.is_listening() => return fail(EINVAL),
            (SIOCOUTQ, Kind::Inet(socket)) => socket.borrow().info(self.time.now).queued,
            (SIOCOUTQ, Kind::Unix(socket)) => socket.unsent(),
            (SIOCOUTQNSD, Kind::Inet(socket)) if file.is_stream() => socket.borrow().info(self.time.now).unsent,
            (SIOCATMARK, Kind::Inet(socket)) if file.is_stream() => socket.borrow().is_at_mark().into(),
            (request, _) => return query_interface(call, &self.config.interfaces(), request, argument),
        };
        call.free = false; // The program may poll this value.
        call.memory.write(argument, &(value as u32).to_le_bytes())?;
        OK
    }
}
