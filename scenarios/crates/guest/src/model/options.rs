//! Socket options.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use super::abi::{Nanos, SECOND};

/// The default size of socket buffers, and the most that a user can ask for.
pub(crate) const BUFFER_SIZE: usize = 212_992;

/// The options of a socket.
#[derive(Clone, Debug, Default)]
pub(crate) struct Options {
    /// The integer options that have been set, by level and name, as `getsockopt` reports them.
    pub(crate) values: BTreeMap<(i32, i32), i32>,
    pub(crate) send_buffer: usize,
    pub(crate) receive_buffer: usize,
    pub(crate) receive_low_water: usize,
    pub(crate) reuse_address: bool,
    pub(crate) reuse_port: bool,
    pub(crate) free_bind: bool,
    /// The index of the only interface to use.
    pub(crate) device: Option<u32>,
    pub(crate) pass_credentials: bool,
    /// The seconds of `SO_LINGER`. With 0, closing resets the connection.
    pub(crate) linger: Option<i32>,
    /// How long a closed socket waits for its peer's FIN. Without a time, it resets the connection.
    pub(crate) fin_timeout: Option<Nanos>,
    pub(crate) keepalive: bool,
    pub(crate) keepalive_idle: Nanos,
    pub(crate) keepalive_interval: Nanos,
    pub(crate) keepalive_count: u32,
    pub(crate) user_timeout: Option<Nanos>,
    pub(crate) connect_timeout: Nanos,
    pub(crate) defer_accept: Nanos,
    pub(crate) unsent_low_water: Option<usize>,
    pub(crate) urgent_inline: bool,
    pub(crate) cork: bool,
    pub(crate) zero_copy: bool,
    /// `TCP_MAXSEG` or `UDP_SEGMENT`.
    pub(crate) segment_size: Option<usize>,
    pub(crate) broadcast: bool,
    /// The multicast groups that it has joined, each with its interface.
    pub(crate) groups: Vec<(IpAddr, u32)>,
    /// The address that was given to `IP_MULTICAST_IF`.
    pub(crate) multicast_address: Option<Ipv4Addr>,
    /// One bit for each ICMP type that a raw socket does not receive.
    pub(crate) icmp_filter: [u8; 32],
    pub(crate) ipv6_only: bool,
    pub(crate) ipv4: IpOptions,
    pub(crate) ipv6: IpOptions,
}

/// The options that exist once for each version of IP.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct IpOptions {
    pub(crate) hops: u8,
    pub(crate) class: u8,
    pub(crate) dont_fragment: bool,
    pub(crate) queue_errors: bool,
    pub(crate) multicast_hops: u8,
    pub(crate) multicast_interface: Option<u32>,
    pub(crate) multicast_loop: bool,
    /// Whether it also receives for the groups that only other sockets have joined.
    pub(crate) multicast_all: bool,
}

impl Options {
    /// Returns the defaults of Linux.
    pub(super) fn new() -> Options {
        let ip = IpOptions {
            hops: 64,
            multicast_hops: 1,
            multicast_loop: true,
            multicast_all: true,
            ..IpOptions::default()
        };
        Options {
            send_buffer: BUFFER_SIZE,
            receive_buffer: BUFFER_SIZE,
            receive_low_water: 1,
            fin_timeout: Some(60 * SECOND),
            keepalive_idle: 7200 * SECOND,
            keepalive_interval: 75 * SECOND,
            keepalive_count: 9,
            connect_timeout: 127 * SECOND,
            ipv4: ip,
            ipv6: ip,
            ..Options::default()
        }
    }

    pub(super) fn ip(&self, peer: IpAddr) -> IpOptions {
        if peer.is_ipv4() { self.ipv4 } else { self.ipv6 }
    }

    /// Returns how much data a reader waits for. A peer can always fill half of the buffer.
    pub(crate) fn low_water(&self) -> usize {
        self.receive_low_water.min(self.receive_buffer / 2)
    }

    pub(crate) fn is_on(&self, level: i32, name: i32) -> bool {
        self.values.get(&(level, name)).is_some_and(|&value| value != 0)
    }
}
