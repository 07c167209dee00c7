//! The entries for sockets, interfaces and routes.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::tree::{Entries, Node};
use crate::Config;
use crate::linux::kernel::Kernel;
use crate::model::file::Summary;
use crate::model::network::interface::{ETHERNET, Interface};

const SETTINGS: &[(&str, &str)] = &[
    ("core/rmem_default", "212992"),
    ("core/rmem_max", "212992"),
    ("core/somaxconn", "4096"),
    ("core/wmem_default", "212992"),
    ("core/wmem_max", "212992"),
    ("ipv4/ip_forward", "0"),
    ("ipv4/ip_local_port_range", "32768\t60999"),
    ("ipv4/ip_nonlocal_bind", "0"),
    ("ipv4/tcp_fastopen", "0"),
    ("ipv4/tcp_keepalive_intvl", "75"),
    ("ipv4/tcp_keepalive_probes", "9"),
    ("ipv4/tcp_keepalive_time", "7200"),
    ("ipv4/tcp_retries2", "15"),
    ("ipv4/tcp_syn_retries", "6"),
    ("ipv6/bindv6only", "0"),
    ("ipv6/conf/all/disable_ipv6", "0"),
    ("unix/max_dgram_qlen", "512"),
];

const DEVICE_HEADER: &str = "Inter-|   Receive                                                |  Transmit\n \
    face |bytes    packets errs drop fifo frame compressed multicast|\
    bytes    packets errs drop fifo colls carrier compressed\n";

pub(super) fn entries(config: &Config) -> Entries {
    let all @ [_, ethernet] = config.interfaces();
    let counters = all.map(|one| format!("{:>6}:{}\n", one.name, "       0".repeat(16))).concat();
    let addresses = all.map(|Interface { ipv6, index, ipv6_prefix, name, .. }| {
        let Some(ipv6) = ipv6 else { return String::new() };
        let scope = if ipv6.is_loopback() { 0x10 } else { 0 };
        format!("{:032x} {index:02x} {ipv6_prefix:02x} {scope:02x} 80 {name:>8}\n", ipv6.to_bits())
    });
    let groups = all.map(|one| format!("{:<4} {:15} ff02{:028x}     1 0000000C 0\n", one.index, one.name, 1));
    let tables = [
        ("dev", Node::Text(format!("{DEVICE_HEADER}{counters}"))),
        ("if_inet6", Node::Text(addresses.concat())),
        ("igmp6", Node::Text(groups.concat())),
        ("ipv6_route", Node::Text(ipv6_routes(ethernet))),
        ("route", Node::Text(routes(ethernet))),
        ("tcp", Node::Generated(inet::<false, false>)),
        ("tcp6", Node::Generated(inet::<false, true>)),
        ("udp", Node::Generated(inet::<true, false>)),
        ("udp6", Node::Generated(inet::<true, true>)),
        ("unix", Node::Generated(unix)),
    ];
    let mut entries = Entries::from(tables.map(|(name, node)| (format!("/proc/net/{name}"), node)));
    entries.extend(SETTINGS.iter().map(|(name, value)| (format!("/proc/sys/net/{name}"), Node::line(value))));
    if config.network.has_icmp {
        entries.insert("/proc/sys/net/ipv4/ping_group_range".to_owned(), Node::line("0\t2147483647"));
    }
    for one in all {
        let mut add = |name: &str, node| entries.insert(format!("/sys/class/net/{}/{name}", one.name), node);
        add("address", Node::line(one.mac.map(|byte| format!("{byte:02x}")).join(":")));
        add("carrier", Node::line(1));
        // Without `IFF_RUNNING` and `IFF_LOWER_UP`.
        add("flags", Node::line(format_args!("{:#x}", one.flags & 0xffbf)));
        add("ifindex", Node::line(one.index));
        add("mtu", Node::line(one.mtu));
        add("operstate", Node::line(if one.index == ETHERNET { "up" } else { "unknown" }));
        add("type", Node::line(one.hardware));
        if one.index == ETHERNET {
            add("duplex", Node::line("full"));
            add("speed", Node::line(10_000));
        }
        for counter in ["bytes", "packets", "errors", "dropped"] {
            add(&format!("statistics/rx_{counter}"), Node::line(0));
            add(&format!("statistics/tx_{counter}"), Node::line(0));
        }
    }
    entries
}

fn routes(Interface { name, ipv4, ipv4_prefix, gateway, .. }: Interface) -> String {
    let lines = [0, u32::MAX << (32 - ipv4_prefix)].map(|mask| {
        let gateway = gateway.filter(|_| mask == 0).map_or(0, Ipv4Addr::to_bits);
        let flags = if gateway == 0 { 1 } else { 3 }; // RTF_UP, and RTF_GATEWAY
        let [network, gateway, mask] = [ipv4.to_bits() & mask, gateway, mask].map(u32::swap_bytes);
        format!("{name}\t{network:08X}\t{gateway:08X}\t{flags:04X}\t0\t0\t0\t{mask:08X}\t0\t0\t0\n")
    });
    format!("Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n{}", lines.concat())
}

fn ipv6_routes(Interface { name, ipv6, ipv6_prefix, .. }: Interface) -> String {
    let Some(ipv6) = ipv6 else { return String::new() };
    let (network, none) = (ipv6.to_bits() & u128::MAX << (128 - ipv6_prefix), "0".repeat(32));
    format!("{network:032x} {ipv6_prefix:02x} {none} 00 {none} 00000100 00000001 00000000 00000001 {name:>8}\n")
}

/// Returns the sockets that have a descriptor, by inode.
fn sockets(kernel: &mut Kernel) -> BTreeMap<u64, Summary> {
    let files = kernel.processes.iter().flat_map(|(&pid, process)| process.files.iter().map(move |file| (pid, file)));
    let found: Vec<_> =
        files.filter_map(|(pid, (&fd, file))| Some((kernel.find_task(pid)?, fd, file.summary()?))).collect();
    found.into_iter().map(|(task, fd, summary)| (kernel.descriptor_inode(task, fd), summary)).collect()
}

/// Formats an address as little-endian words.
fn hex(address: SocketAddr) -> String {
    let octets = match address.ip() {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    let digits: Vec<_> =
        octets.chunks(4).flat_map(|word| word.iter().rev()).map(|byte| format!("{byte:02X}")).collect();
    format!("{}:{:04X}", digits.concat(), address.port())
}

fn inet<const UDP: bool, const V6: bool>(kernel: &mut Kernel) -> String {
    let (remote, any): (_, IpAddr) = if V6 {
        ("remote_address", Ipv6Addr::UNSPECIFIED.into())
    } else {
        ("rem_address", Ipv4Addr::UNSPECIFIED.into())
    };
    let (columns, rest) = if UDP { (" ref pointer drops", "0") } else { ("", "20 0 0 10 -1") };
    let mut lines = vec![format!(
        "  sl  local_address {remote}   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode{columns}\n"
    )];
    for (inode, summary) in sockets(kernel) {
        let Summary::Inet { udp, local, peer, state, unsent, unread } = summary else { continue };
        if (udp, local.is_ipv6()) == (UDP, V6) {
            let [local, peer] = [local, peer.unwrap_or(SocketAddr::new(any, 0))].map(hex);
            let (slot, user) = (lines.len() - 1, kernel.config.user);
            lines.push(format!(
                "{slot:4}: {local} {peer} {state:02X} {unsent:08X}:{unread:08X} 00:00000000 00000000 {user:5}        0 \
                 {inode} 1 0000000000000000 {rest}\n"
            ));
        }
    }
    lines.concat()
}

fn unix(kernel: &mut Kernel) -> String {
    let line = |(inode, summary)| {
        let Summary::Unix { kind, name, listening, connected } = summary else { return None };
        let (flags, state) = (u32::from(listening) << 16, if connected { 3 } else { 1 });
        let (space, name) = (if name.is_empty() { "" } else { " " }, String::from_utf8_lossy(&name).replace('\0', "@"));
        Some(format!("0000000000000000: 00000002 00000000 {flags:08X} {kind:04X} {state:02X} {inode:5}{space}{name}\n"))
    };
    let lines: String = sockets(kernel).into_iter().filter_map(line).collect();
    format!("Num       RefCount Protocol Flags    Type St Inode Path\n{lines}")
}
