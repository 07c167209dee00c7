//! Decides whether the addresses of a scenario can change.

use std::net::Ipv4Addr;

use shaketable_sim::param::{Raw, RawKind};

use super::program::Program;
use super::service::NetworkMode;

/// Returns whether a value contains `{ip}`, or an address that a node has by default.
pub(in crate::programs) fn mentions_address(raw: &Raw) -> bool {
    let is_of_node = |word: &str| word.parse().is_ok_and(|ip: Ipv4Addr| matches!(ip.octets(), [10, 0, 0, 1..=255]));
    let is_separator = |letter: char| !letter.is_ascii_digit() && letter != '.';
    match &raw.kind {
        RawKind::Text(text) => text.contains("{ip}") || text.split(is_separator).any(is_of_node),
        RawKind::List(items) => items.iter().any(mentions_address),
        _ => raw.entries().iter().any(|entry| mentions_address(&entry.value)),
    }
}

/// Returns why the addresses of a scenario cannot change, if they cannot.
pub(in crate::programs) fn why_fixed(program: &Program) -> Option<String> {
    for group in &program.groups {
        let service = &group.software.service;
        if service.address.is_some() || service.ipv6_address.is_some() {
            return Some(format!("`{}` has a static address", group.name));
        } else if matches!(service.network.mode, NetworkMode::Host | NetworkMode::Of(_)) {
            return Some(format!("`{}` shares a network namespace", group.name));
        }
    }
    program.mentions_address.then(|| "the scenario contains `{ip}` or the address of a node".to_owned())
}
