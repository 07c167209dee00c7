//! Socket options. The host sees none of them, so its version and its settings have no influence.

mod icmp;
mod integers;
mod multicast;

use nix::libc::{self, SOL_IP, SOL_IPV6, SOL_NETLINK, SOL_SOCKET, SOL_TCP, SOL_UDP};

use super::socket_address::field;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Fd, OK, Pointer, Reply, fail};
use crate::linux::tracing::memory::time_bytes;
use crate::model::abi::{
    EDOM, EINVAL, ENODEV, ENOENT, ENOPROTOOPT, EOPNOTSUPP, EPERM, MICROSECOND, Nanos, Result, SECOND,
};
use crate::model::file::{File, Kind};
use crate::model::options::BUFFER_SIZE;
use crate::model::socket::Icmp;
use crate::model::socket::message::Credentials;

/// No supported option has a longer value.
const MAX_LEN: usize = 256;

/// The most that root can ask for with `SO_SNDBUFFORCE` and `SO_RCVBUFFORCE`.
const MAX_FORCED_BUFFER: usize = 16 << 20;

/// The name under which the model's congestion control appears: the default of Linux.
const CONGESTION_CONTROL: &[u8] = b"cubic";

/// Returns the arguments of `socket` that create such a file.
fn identity(file: &File) -> [i32; 3] {
    match &file.kind {
        Kind::Inet(socket) => {
            let family = if socket.borrow().ipv6 { libc::AF_INET6 } else { libc::AF_INET };
            let icmp = if socket.borrow().ipv6 { libc::IPPROTO_ICMPV6 } else { libc::IPPROTO_ICMP };
            match socket.borrow().icmp {
                Some(Icmp::Raw) => [family, libc::SOCK_RAW, icmp],
                Some(Icmp::Echo) => [family, libc::SOCK_DGRAM, icmp],
                None if file.is_stream() => [family, libc::SOCK_STREAM, SOL_TCP],
                None => [family, libc::SOCK_DGRAM, SOL_UDP],
            }
        }
        Kind::Unix(socket) => [libc::AF_UNIX, socket.framing() as i32, 0],
        Kind::Netlink(socket) => [libc::AF_NETLINK, socket.borrow().kind, socket.borrow().protocol],
        _ => [0; 3],
    }
}

fn check_level(file: &File, level: i32, reads: bool) -> Result<()> {
    let [family, kind, protocol] = identity(file);
    match (family, level) {
        (_, SOL_SOCKET) | (libc::AF_INET6, SOL_IPV6) | (libc::AF_NETLINK, SOL_NETLINK) => Ok(()),
        (libc::AF_INET | libc::AF_INET6, _) if level == SOL_IP || level == protocol => Ok(()),
        (libc::AF_INET | libc::AF_INET6, libc::SOL_RAW) if kind == libc::SOCK_RAW => Ok(()),
        (libc::AF_UNIX, _) => Err(EOPNOTSUPP),
        (libc::AF_INET, _) if reads => Err(EOPNOTSUPP),
        _ => Err(ENOPROTOOPT),
    }
}

/// Decodes a `timeval`. Zero means no timeout, and a negative time means no wait.
fn timeout(bytes: &[u8]) -> Result<Option<Nanos>> {
    match (i64::from_le_bytes(field(bytes, 0)?), u64::from_le_bytes(field(bytes, 8)?)) {
        (_, 1_000_000..) => Err(EDOM),
        (..0, _) => Ok(Some(0)),
        (0, 0) | (0x1_0000_0000.., _) => Ok(None),
        (seconds, fraction) => Ok(Some(seconds as u64 * SECOND + fraction * MICROSECOND)),
    }
}

impl Kernel {
    pub(super) fn setsockopt(
        &mut self,
        call: &Call,
        fd: Fd,
        level: i32,
        name: i32,
        pointer: Pointer,
        len: i32,
    ) -> Reply {
        let file = self.socket_of(call, fd)?;
        check_level(&file, level, false)?;
        let bytes = call.memory.read(pointer, usize::try_from(len).map_err(|_| EINVAL)?.min(MAX_LEN))?;
        match (level, name, &file.kind) {
            (SOL_IPV6, libc::IPV6_V6ONLY, Kind::Inet(socket)) if socket.borrow().name().port() != 0 => {
                return fail(EINVAL);
            }
            (SOL_SOCKET, libc::SO_ZEROCOPY, Kind::Unix(_) | Kind::Netlink(_)) => return fail(EOPNOTSUPP),
            (SOL_SOCKET, libc::SO_SNDBUFFORCE | libc::SO_RCVBUFFORCE, _)
                if self.credentials(call.tid).user.effective != 0 =>
            {
                return fail(EPERM);
            }
            _ => self.set_socket_option(&file, level, name, &bytes)?,
        }
        if let (SOL_UDP, libc::UDP_CORK, Kind::Inet(socket)) = (level, name, &file.kind) {
            self.network.uncork(socket);
        }
        OK
    }

    fn set_socket_option(&self, file: &File, level: i32, name: i32, bytes: &[u8]) -> Result<()> {
        if let Some(option) = icmp::Setting::find(identity(file), level, name) {
            return option.set(&mut *file.options()?, bytes);
        }
        let (options, all) = (&mut *file.options()?, self.config.interfaces());
        let value = match field(bytes, 0) {
            Err(_) if level == SOL_IP => Ok(bytes.first().map_or(0, |&byte| byte.into())),
            word => word.map(i32::from_le_bytes),
        };
        // Linux doubles the size that is asked for.
        let size = |min, max| value.map(|value| 2 * (value as u32 as usize).clamp(min, max));
        let text = bytes.split(|&byte| byte == 0).next().unwrap_or_default();
        match (level, name) {
            (SOL_SOCKET, libc::SO_RCVTIMEO) => file.receive_timeout.set(timeout(bytes)?),
            (SOL_SOCKET, libc::SO_SNDTIMEO) => file.send_timeout.set(timeout(bytes)?),
            (SOL_SOCKET, libc::SO_SNDBUF) => options.send_buffer = size(2304, BUFFER_SIZE)?,
            (SOL_SOCKET, libc::SO_RCVBUF) => options.receive_buffer = size(1152, BUFFER_SIZE)?,
            (SOL_SOCKET, libc::SO_SNDBUFFORCE) => options.send_buffer = size(2304, MAX_FORCED_BUFFER)?,
            (SOL_SOCKET, libc::SO_RCVBUFFORCE) => options.receive_buffer = size(1152, MAX_FORCED_BUFFER)?,
            (SOL_SOCKET, libc::SO_LINGER) => {
                options.linger = (value? != 0).then_some(i32::from_le_bytes(field(bytes, 4)?))
            }
            (SOL_SOCKET, libc::SO_BINDTODEVICE) if text.is_empty() => options.device = None,
            (SOL_SOCKET, libc::SO_BINDTODEVICE) => {
                options.device = Some(all.iter().find(|one| one.has_name(text)).ok_or(ENODEV)?.index)
            }
            (SOL_SOCKET, libc::SO_DEBUG) if value? == 0 => {}
            (SOL_SOCKET, libc::SO_DEBUG | libc::SO_MARK) | (SOL_IP, libc::IP_TRANSPARENT) => return Err(EPERM),
            (SOL_TCP, libc::TCP_CONGESTION) => (text == CONGESTION_CONTROL).then_some(()).ok_or(ENOENT)?,
            (SOL_TCP, libc::TCP_MAXSEG) if (1..88).contains(&value?) => return Err(EINVAL),
            (SOL_IP, libc::IP_OPTIONS) if bytes.is_empty() => {}
            (SOL_IP, libc::IP_MULTICAST_IF) => multicast::set_interface(options, &all, bytes)?,
            (SOL_IP, libc::IP_ADD_MEMBERSHIP | libc::IP_DROP_MEMBERSHIP)
            | (SOL_IPV6, libc::IPV6_ADD_MEMBERSHIP | libc::IPV6_DROP_MEMBERSHIP)
            | (SOL_IP | SOL_IPV6, libc::MCAST_JOIN_GROUP | libc::MCAST_LEAVE_GROUP) => {
                multicast::set_membership(options, &all, level, name, bytes)?;
            }
            _ => integers::set(options, level, name, value?)?,
        }
        Ok(())
    }

    pub(super) fn getsockopt(
        &mut self,
        call: &Call,
        fd: Fd,
        level: i32,
        name: i32,
        pointer: Pointer,
        len_pointer: Pointer,
    ) -> Reply {
        let file = self.socket_of(call, fd)?;
        check_level(&file, level, true)?;
        let room = usize::try_from(call.memory.read_i32(len_pointer)?).map_err(|_| EINVAL)?;
        let mut value = self.socket_option(&file, level, name)?;
        value.truncate(room);
        call.memory.write(pointer, &value)?;
        call.memory.write(len_pointer, &(value.len() as u32).to_le_bytes())?;
        OK
    }

    fn socket_option(&self, file: &File, level: i32, name: i32) -> Result<Vec<u8>> {
        if let Some(option) = icmp::Setting::find(identity(file), level, name) {
            return Ok(option.get(&*file.options()?));
        }
        Ok(match (level, name, &file.kind) {
            (SOL_SOCKET, libc::SO_RCVTIMEO, _) => time_bytes(file.receive_timeout.get().unwrap_or(0), MICROSECOND),
            (SOL_SOCKET, libc::SO_SNDTIMEO, _) => time_bytes(file.send_timeout.get().unwrap_or(0), MICROSECOND),
            (SOL_SOCKET, libc::SO_LINGER, _) => {
                file.options()?.linger.map_or([0, 0], |seconds| [1, seconds]).map(i32::to_le_bytes).concat()
            }
            (SOL_SOCKET, libc::SO_PEERCRED, kind) => {
                let peer = if let Kind::Unix(socket) = kind { socket.peer_credentials() } else { None };
                peer.unwrap_or(Credentials { process: 0, user: u32::MAX, group: u32::MAX, machine: None })
                    .encode(self.config.network.machine)
            }
            (SOL_SOCKET, libc::SO_BINDTODEVICE, _) => {
                let device = file.options()?.device;
                let interface = self.config.interfaces().into_iter().find(|one| Some(one.index) == device);
                interface.map_or_else(Vec::new, |interface| format!("{}\0", interface.name).into())
            }
            (SOL_TCP, libc::TCP_INFO, Kind::Inet(socket)) => socket.borrow().info(self.time.now).bytes.into(),
            (SOL_TCP, libc::TCP_CONGESTION, _) => [CONGESTION_CONTROL, &[0; 11]].concat(),
            (SOL_IP, libc::IP_OPTIONS, _) => Vec::new(),
            (SOL_IP, libc::IP_MULTICAST_IF, _) => {
                file.options()?.multicast_address.map_or([0; 4], |ip| ip.octets()).into()
            }
            _ => self.integer_option(file, level, name)?.to_le_bytes().into(),
        })
    }

    fn integer_option(&self, file: &File, level: i32, name: i32) -> Result<i32> {
        let [family, kind, protocol] = identity(file);
        let stored = integers::get(&*file.options()?, level, name);
        Ok(match (level, name, &file.kind) {
            (SOL_SOCKET, libc::SO_DOMAIN, _) => family,
            (SOL_SOCKET, libc::SO_TYPE, _) => kind,
            (SOL_SOCKET, libc::SO_PROTOCOL, _) => protocol,
            (SOL_SOCKET, libc::SO_ERROR, Kind::Inet(socket)) => {
                socket.borrow_mut().take_error().map_or(0, |errno| errno.0)
            }
            (SOL_SOCKET, libc::SO_ERROR, Kind::Unix(socket)) => socket.take_error().map_or(0, |errno| errno.0),
            (SOL_SOCKET, libc::SO_ERROR | libc::SO_DEBUG | libc::SO_MARK, _) => 0,
            (SOL_SOCKET, libc::SO_SNDLOWAT, _) => 1,
            (SOL_SOCKET, libc::SO_ACCEPTCONN, _) => file.is_listening().into(),
            (SOL_SOCKET, libc::SO_SNDBUF, _) => file.options()?.send_buffer as i32,
            (SOL_SOCKET, libc::SO_RCVBUF, _) => file.options()?.receive_buffer as i32,
            (SOL_SOCKET, libc::SO_PASSCRED, _) => file.options()?.pass_credentials.into(),
            (SOL_IPV6, libc::IPV6_V6ONLY, _) => file.options()?.ipv6_only.into(),
            (SOL_TCP, libc::TCP_MAXSEG, Kind::Inet(socket)) => {
                socket.borrow().info(self.time.now).segment_size.map_or(stored?, |size| size as i32)
            }
            (SOL_IP, libc::IP_MTU, Kind::Inet(socket)) | (SOL_IPV6, libc::IPV6_MTU, Kind::Inet(socket)) => {
                self.network.mtu(socket.borrow().peer()?.ip()) as i32
            }
            _ => stored?,
        })
    }
}
