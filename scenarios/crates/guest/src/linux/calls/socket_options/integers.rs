//! The socket options whose value is an integer that can be set and read back.

use nix::libc::{self, SOL_IP, SOL_IPV6, SOL_NETLINK, SOL_SOCKET, SOL_TCP, SOL_UDP};

use self::Values::{Flag, OrDefault, Range, Seconds};
use crate::model::abi::{EINVAL, ENOPROTOOPT, MILLISECOND, Result, SECOND};
use crate::model::options::Options;

enum Values {
    Flag,
    Range(i32, i32),
    /// A range, or -1 for the default.
    OrDefault(i32, i32),
    /// A time that is capped at this value. Zero is the default, and a negative one is none.
    Seconds(i32),
}

/// The valid values, the default, and the effect on the model.
type Definition = (Values, i32, fn(&mut Options, i32));

const ANY: Values = Range(i32::MIN, i32::MAX);
const NATURAL: Values = Range(0, i32::MAX);

fn nonzero(value: i32) -> Option<usize> {
    (value != 0).then_some(value as usize)
}

fn forbids_fragments(mode: i32) -> bool {
    (libc::IP_PMTUDISC_DO..=libc::IP_PMTUDISC_INTERFACE).contains(&mode)
}

#[rustfmt::skip]
fn definition(level: i32, name: i32) -> Result<Definition> {
    Ok(match (level, name) {
        (SOL_SOCKET, libc::SO_REUSEADDR) => (Flag, 0, |o, v| o.reuse_address = v != 0),
        (SOL_SOCKET, libc::SO_REUSEPORT) => (Flag, 0, |o, v| o.reuse_port = v != 0),
        (SOL_SOCKET, libc::SO_KEEPALIVE) => (Flag, 0, |o, v| o.keepalive = v != 0),
        (SOL_SOCKET, libc::SO_BROADCAST) => (Flag, 0, |o, v| o.broadcast = v != 0),
        (SOL_SOCKET, libc::SO_OOBINLINE) => (Flag, 0, |o, v| o.urgent_inline = v != 0),
        (SOL_SOCKET, libc::SO_PASSCRED) => (Flag, 0, |o, v| o.pass_credentials = v != 0),
        (SOL_SOCKET, libc::SO_ZEROCOPY) => (Range(0, 1), 0, |o, v| o.zero_copy = v != 0),
        (SOL_SOCKET, libc::SO_RCVLOWAT) => (ANY, 1, |o, v| o.receive_low_water = nonzero(v).unwrap_or(1)),

        (SOL_TCP, libc::TCP_KEEPIDLE) => (Range(1, 32_767), 7200, |o, v| o.keepalive_idle = v as u64 * SECOND),
        (SOL_TCP, libc::TCP_KEEPINTVL) => (Range(1, 32_767), 75, |o, v| o.keepalive_interval = v as u64 * SECOND),
        (SOL_TCP, libc::TCP_KEEPCNT) => (Range(1, 127), 9, |o, v| o.keepalive_count = v as u32),
        (SOL_TCP, libc::TCP_USER_TIMEOUT) =>
            (NATURAL, 0, |o, v| o.user_timeout = (v > 0).then(|| v as u64 * MILLISECOND)),
        (SOL_TCP, libc::TCP_LINGER2) => (Seconds(120), 60, |o, v| o.fin_timeout = (v > 0).then(|| v as u64 * SECOND)),
        // The wait doubles with each attempt, up to 120 s.
        (SOL_TCP, libc::TCP_SYNCNT) =>
            (Range(1, 127), 6, |o, v| o.connect_timeout = (0..=v).map(|n| SECOND * 120.min(1 << n.min(7))).sum()),
        (SOL_TCP, libc::TCP_DEFER_ACCEPT) => (ANY, 0, |o, v| o.defer_accept = v.max(0) as u64 * SECOND),
        (SOL_TCP, libc::TCP_NOTSENT_LOWAT) => (ANY, 0, |o, v| o.unsent_low_water = nonzero(v)),
        (SOL_TCP, libc::TCP_MAXSEG) => (Range(0, 32_767), 536, |o, v| o.segment_size = nonzero(v)),
        (SOL_UDP, libc::UDP_SEGMENT) => (Range(0, 65_535), 0, |o, v| o.segment_size = nonzero(v)),
        (SOL_TCP, libc::TCP_CORK) | (SOL_UDP, libc::UDP_CORK) => (Flag, 0, |o, v| o.cork = v != 0),

        (SOL_IP, libc::IP_FREEBIND) | (SOL_IPV6, libc::IPV6_FREEBIND) => (Flag, 0, |o, v| o.free_bind = v != 0),
        (SOL_IP, libc::IP_TOS) => (ANY, 0, |o, v| o.ipv4.class = v as u8),
        (SOL_IP, libc::IP_TTL) => (OrDefault(1, 255), 64, |o, v| o.ipv4.hops = v as u8),
        (SOL_IP, libc::IP_MTU_DISCOVER) => (Range(0, 5), 1, |o, v| o.ipv4.dont_fragment = forbids_fragments(v)),
        (SOL_IP, libc::IP_RECVERR) => (Flag, 0, |o, v| o.ipv4.queue_errors = v != 0),
        (SOL_IP, libc::IP_MULTICAST_TTL) => (OrDefault(0, 255), 1, |o, v| o.ipv4.multicast_hops = v as u8),
        (SOL_IP, libc::IP_MULTICAST_LOOP) => (Flag, 1, |o, v| o.ipv4.multicast_loop = v != 0),
        (SOL_IP, libc::IP_MULTICAST_ALL) => (Range(0, 1), 1, |o, v| o.ipv4.multicast_all = v != 0),
        (SOL_IPV6, libc::IPV6_V6ONLY) => (Flag, 0, |o, v| o.ipv6_only = v != 0),
        (SOL_IPV6, libc::IPV6_TCLASS) => (OrDefault(0, 255), 0, |o, v| o.ipv6.class = v as u8),
        (SOL_IPV6, libc::IPV6_UNICAST_HOPS) => (OrDefault(0, 255), 64, |o, v| o.ipv6.hops = v as u8),
        (SOL_IPV6, libc::IPV6_MTU_DISCOVER) => (Range(0, 5), 1, |o, v| o.ipv6.dont_fragment = forbids_fragments(v)),
        (SOL_IPV6, libc::IPV6_DONTFRAG) => (Flag, 0, |o, v| o.ipv6.dont_fragment = v != 0),
        (SOL_IPV6, libc::IPV6_RECVERR) => (Flag, 0, |o, v| o.ipv6.queue_errors = v != 0),
        (SOL_IPV6, libc::IPV6_MULTICAST_HOPS) => (OrDefault(0, 255), 1, |o, v| o.ipv6.multicast_hops = v as u8),
        (SOL_IPV6, libc::IPV6_MULTICAST_LOOP) => (Range(0, 1), 1, |o, v| o.ipv6.multicast_loop = v != 0),
        (SOL_IPV6, libc::IPV6_MULTICAST_ALL) => (Flag, 1, |o, v| o.ipv6.multicast_all = v != 0),
        (SOL_IPV6, libc::IPV6_MULTICAST_IF) =>
            (Range(0, 2), 0, |o, v| o.ipv6.multicast_interface = (v > 0).then_some(v as u32)),

        // A receive looks these up, and adds a control message for each.
        (SOL_SOCKET, libc::SO_TIMESTAMP) => (Flag, 0, |o, _| _ = o.values.remove(&(SOL_SOCKET, libc::SO_TIMESTAMPNS))),
        (SOL_SOCKET, libc::SO_TIMESTAMPNS) => (Flag, 0, |o, _| _ = o.values.remove(&(SOL_SOCKET, libc::SO_TIMESTAMP))),
        (SOL_IP, libc::IP_PKTINFO | libc::IP_RECVTTL | libc::IP_RECVTOS)
        | (SOL_IPV6, libc::IPV6_RECVPKTINFO | libc::IPV6_RECVHOPLIMIT | libc::IPV6_RECVTCLASS) => (Flag, 0, |_, _| {}),

        // These tune what the model does not have, or allow what it never does.
        (SOL_SOCKET, libc::SO_DONTROUTE | libc::SO_NO_CHECK)
        | (SOL_TCP, libc::TCP_NODELAY)
        | (SOL_UDP, libc::UDP_GRO)
        | (SOL_NETLINK, libc::NETLINK_EXT_ACK | libc::NETLINK_CAP_ACK) => (Flag, 0, |_, _| {}),
        (SOL_TCP, libc::TCP_QUICKACK) => (Flag, 1, |_, _| {}),
        (SOL_SOCKET, libc::SO_PRIORITY)
        | (SOL_TCP, libc::TCP_FASTOPEN)
        | (SOL_NETLINK, libc::NETLINK_ADD_MEMBERSHIP | libc::NETLINK_DROP_MEMBERSHIP) => (NATURAL, 0, |_, _| {}),
        _ => return Err(ENOPROTOOPT),
    })
}

pub(super) fn set(options: &mut Options, level: i32, name: i32, value: i32) -> Result<()> {
    let (values, default, apply) = definition(level, name)?;
    let value = match values {
        Flag => i32::from(value != 0),
        OrDefault(..) if value == -1 => default,
        Seconds(_) if value == 0 => default,
        Seconds(max) => value.clamp(-1, max),
        Range(min, max) | OrDefault(min, max) => {
            Some(value).filter(|value| (min..=max).contains(value)).ok_or(EINVAL)?
        }
    };
    apply(options, value);
    options.values.insert((level, name), value);
    Ok(())
}

pub(super) fn get(options: &Options, level: i32, name: i32) -> Result<i32> {
    Ok(options.values.get(&(level, name)).copied().unwrap_or(definition(level, name)?.1))
}
