//! Decodes and encodes control messages.

use std::net::{IpAddr, SocketAddr};

use nix::libc::{self, SOL_IP, SOL_IPV6, SOL_SOCKET, SOL_UDP};

use crate::linux::calls::socket_address::field;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Pointer};
use crate::linux::tracing::memory::{i32_at, time_bytes, u64_at};
use crate::model::abi::{ECONNREFUSED, EINVAL, ENOBUFS, EPERM, Errno, MICROSECOND};
use crate::model::clock::Clock;
use crate::model::file::{File, Kind};
use crate::model::network::interface::Interface;
use crate::model::options::Options;
use crate::model::socket::Socket;
use crate::model::socket::message::{Address, Credentials, Header, Incoming, Notification, Outgoing};

/// The size of `cmsghdr`.
pub(super) const HEADER_LEN: usize = 16;

/// `net.core.optmem_max`.
const MAX_LEN: u64 = 20_480;

/// What a receiver gets if a message has no credentials.
const NOBODY: Credentials = Credentials { process: 0, user: 65_534, group: 65_534, machine: None };

impl Credentials {
    /// Encodes a `ucred` for a machine. A process in another PID namespace has the id 0.
    pub(in crate::linux::calls) fn encode(self, machine: Option<usize>) -> Vec<u8> {
        let process = if self.machine == machine { self.process } else { 0 };
        [process, self.user, self.group].map(u32::to_le_bytes).concat()
    }
}

/// The control messages of a receive.
pub(super) struct Control {
    pub(super) bytes: Vec<u8>,
    pub(super) truncated: bool,
    capacity: usize,
}

impl Control {
    /// Appends as much of a message as fits.
    fn put(&mut self, level: i32, kind: i32, data: &[u8]) {
        let len = (HEADER_LEN + data.len()).min(self.capacity - self.bytes.len());
        self.truncated |= len < HEADER_LEN + data.len();
        if let Some(fits) = len.checked_sub(HEADER_LEN) {
            self.bytes
                .extend([&len.to_le_bytes()[..], &level.to_le_bytes(), &kind.to_le_bytes(), &data[..fits]].concat());
            self.bytes.resize(self.bytes.len().next_multiple_of(8).min(self.capacity), 0);
        }
    }

    fn put_header(&mut self, options: &Options, header: Header, interface: &Interface) {
        let mut put = |level, option, kind, data: &[u8]| {
            if options.is_on(level, option) {
                self.put(level, kind, data);
            }
        };
        let [index, hops, class] = [header.interface, header.hops.into(), header.class.into()].map(u32::to_le_bytes);
        match header.to {
            IpAddr::V4(to) => {
                let is_group = to.is_multicast() || to.is_broadcast() || to == interface.broadcast();
                let (local, mapped) = (if is_group { interface.ipv4 } else { to }, to.to_ipv6_mapped().octets());
                put(SOL_IPV6, libc::IPV6_RECVPKTINFO, libc::IPV6_PKTINFO, &[&mapped[..], &index].concat());
                put(SOL_IP, libc::IP_PKTINFO, libc::IP_PKTINFO, &[index, local.octets(), to.octets()].concat());
                put(SOL_IP, libc::IP_RECVTTL, libc::IP_TTL, &hops);
                put(SOL_IP, libc::IP_RECVTOS, libc::IP_TOS, &[header.class]);
            }
            IpAddr::V6(to) => {
                put(SOL_IPV6, libc::IPV6_RECVPKTINFO, libc::IPV6_PKTINFO, &[&to.octets()[..], &index].concat());
                put(SOL_IPV6, libc::IPV6_RECVHOPLIMIT, libc::IPV6_HOPLIMIT, &hops);
                put(SOL_IPV6, libc::IPV6_RECVTCLASS, libc::IPV6_TCLASS, &class);
            }
        }
    }

    /// Appends a `sock_extended_err`, and the address of the machine that has reported it.
    fn put_notification(&mut self, socket: &Socket, notification: Notification) {
        // `cause` has the origin, the type and the code.
        let (errno, cause, range, reporter) = match notification {
            Notification::PortUnreachable(peer) => {
                let cause = if peer.is_ipv4() { [2, 3, 3, 0] } else { [3, 1, 4, 0] };
                (ECONNREFUSED.0, cause, [0, 0], Address::Inet(socket.shown(SocketAddr::new(peer.ip(), 0))))
            }
            Notification::Copied(first, last) => (0, [5, 0, 1, 0], [first, last], Address::Unspecified),
        };
        let (level, kind, len) =
            if socket.ipv6 { (SOL_IPV6, libc::IPV6_RECVERR, 44) } else { (SOL_IP, libc::IP_RECVERR, 32) };
        let mut data =
            [&errno.to_le_bytes()[..], &cause, &range.map(u32::to_le_bytes).concat(), &reporter.encode()].concat();
        data.resize(len, 0);
        self.put(level, kind, &data);
    }
}

/// Applies a control message to a datagram. Linux skips the levels of other protocols.
fn apply_to_datagram(outgoing: &mut Outgoing, ipv6: bool, level: i32, kind: i32, data: &[u8]) -> Result<(), Errno> {
    let byte = |min: i32| {
        let value = i32::from_le_bytes(data.try_into().map_err(|_| EINVAL)?);
        if (min..256).contains(&value) { Ok(u8::try_from(value).ok()) } else { Err(EINVAL) }
    };
    let mut set_source = |ip: IpAddr, index: [u8; 4]| {
        outgoing.source = Some(ip.to_canonical()).filter(|ip| !ip.is_unspecified());
        outgoing.interface = Some(u32::from_le_bytes(index)).filter(|&index| index != 0);
    };
    match (level, kind, ipv6) {
        (SOL_IP, libc::IP_PKTINFO, false) if data.len() == 12 => {
            set_source(field::<4>(data, 4)?.into(), field(data, 0)?)
        }
        (SOL_IP, libc::IP_TTL, false) => outgoing.hops = byte(1)?,
        (SOL_IP, libc::IP_TOS, false) => outgoing.class = if let &[class] = data { Some(class) } else { byte(0)? },
        (SOL_IPV6, libc::IPV6_PKTINFO, _) => set_source(field::<16>(data, 0)?.into(), field(data, 16)?),
        (SOL_IPV6, libc::IPV6_HOPLIMIT, true) => outgoing.hops = byte(-1)?,
        (SOL_IPV6, libc::IPV6_TCLASS, true) => outgoing.class = byte(-1)?,
        (SOL_UDP, libc::UDP_SEGMENT, _) if data.len() == 2 => {
            outgoing.segment_size = Some(u16::from_le_bytes(field(data, 0)?).into())
        }
        (SOL_IP, _, false) | (SOL_IPV6, _, true) | (SOL_UDP, ..) => return Err(EINVAL),
        _ => {}
    }
    Ok(())
}

impl Kernel {
    /// Decodes a `ucred`. Only root may claim ids that it does not have.
    fn claimed_credentials(&self, call: &Call, data: &[u8]) -> Result<Credentials, Errno> {
        let [process, user, group] = [0, 4, 8].map(|offset| i32_at(data, offset) as u32);
        let own = self.credentials(call.tid);
        let has_ids = [(own.user, user), (own.group, group)]
            .iter()
            .all(|(ids, id)| [ids.real, ids.effective, ids.saved].contains(id));
        let is_allowed = process == call.process as u32 && (has_ids || own.user.effective == 0);
        is_allowed.then_some(Credentials { process, user, group, machine: self.config.network.machine }).ok_or(EPERM)
    }

    /// Adds the control messages of a send to `outgoing`.
    pub(super) fn read_control(
        &mut self,
        call: &Call,
        file: &File,
        (address, len): (Pointer, u64),
        outgoing: &mut Outgoing,
    ) -> Result<(), Failure> {
        if len >= MAX_LEN {
            return Err(ENOBUFS.into());
        }
        let (bytes, mut offset, mut fds) = (call.memory.read(address, len as usize)?, 0, Vec::new());
        while let Some(message) = bytes.get(offset..).filter(|rest| rest.len() >= HEADER_LEN) {
            let data = message.get(HEADER_LEN..u64_at(message, 0) as usize).ok_or(EINVAL)?;
            offset += HEADER_LEN + data.len().next_multiple_of(8);
            match (i32_at(message, 8), i32_at(message, 12), &file.kind) {
                (SOL_SOCKET, libc::SCM_RIGHTS | libc::SCM_CREDENTIALS, Kind::Inet(_)) => {} // As on Linux.
                (SOL_SOCKET, libc::SCM_RIGHTS, Kind::Unix(_)) => {
                    fds.extend(data.as_chunks().0.iter().copied().map(i32::from_le_bytes))
                }
                (SOL_SOCKET, libc::SCM_CREDENTIALS, _) if data.len() == size_of::<libc::ucred>() => {
                    outgoing.credentials = Some(self.claimed_credentials(call, data)?);
                    outgoing.explicit_credentials = true;
                }
                (SOL_SOCKET, ..) => return Err(EINVAL.into()),
                (level, kind, Kind::Inet(socket)) if !file.is_stream() => {
                    let ipv6 = outgoing.to.or(socket.borrow().peer().ok()).is_some_and(|to| to.is_ipv6());
                    apply_to_datagram(outgoing, ipv6, level, kind, data)?;
                }
                _ => {}
            }
        }
        if !fds.is_empty() {
            outgoing.rights = Some(self.take_rights(call, &fds)?);
        }
        Ok(())
    }

    /// Encodes the control messages that a socket has asked for, and installs passed descriptors.
    pub(super) fn build_control(
        &mut self,
        call: &Call,
        file: &File,
        incoming: &Incoming,
        capacity: usize,
        flags: i32,
    ) -> Result<Control, Failure> {
        let mut control = Control { bytes: Vec::new(), truncated: false, capacity };
        let options = file.options()?;
        for (option, unit) in [(libc::SO_TIMESTAMP, MICROSECOND), (libc::SO_TIMESTAMPNS, 1)] {
            if let Some(arrival) = incoming.time.filter(|_| options.is_on(SOL_SOCKET, option)) {
                let time = self.time.read(Clock::Wall).saturating_sub(self.time.now.saturating_sub(arrival));
                control.put(SOL_SOCKET, option, &time_bytes(time, unit));
            }
        }
        if let Some(header) = incoming.header {
            control.put_header(&options, header, &self.config.interfaces()[header.interface as usize - 1]);
        }
        let credentials = match file.kind {
            Kind::Unix(_) => Some(incoming.credentials.unwrap_or(NOBODY)),
            Kind::Netlink(_) => Some(Credentials { process: 0, user: 0, group: 0, machine: None }),
            _ => None,
        };
        if let Some(credentials) = credentials.filter(|_| options.pass_credentials) {
            control.put(SOL_SOCKET, libc::SCM_CREDENTIALS, &credentials.encode(self.config.network.machine));
        }
        drop(options);
        if let (Some(notification), Kind::Inet(socket)) = (incoming.notification, &file.kind) {
            control.put_notification(&socket.borrow(), notification);
        }
        if let Some(rights) = &incoming.rights {
            let max = capacity.saturating_sub(control.bytes.len() + HEADER_LEN) / 4;
            let (numbers, is_complete) = self.deliver_rights(call, rights, max, flags)?;
            control.truncated |= !is_complete;
            if !numbers.is_empty() {
                control.put(SOL_SOCKET, libc::SCM_RIGHTS, &numbers);
            }
        }
        Ok(control)
    }
}
