//! Decides whether the addresses of a scenario can change.

use std::net::Ipv4Addr;

use shaketable_sim::param::{Raw, RawKind};

use super::program::Program;
use super::service::NetworkMode;

/// Returns whether a value contains `{ip}`, or an address that a node has at the start.
pub(crate) fn mentions_address(raw: &Raw, program: &Program) -> bool {
    let plan = &program.address_plan;
    let is_planned = |ip| (0..program.node_count()).any(|node| plan.address(node, 0) == Some(ip));
    let is_first =
        |ip: Ipv4Addr| if plan.is_empty() { matches!(ip.octets(), [10, 0, 0, 1..=255]) } else { is_planned(ip) };
    let is_of_node = |word: &str| word.parse().is_ok_and(is_first);
    let is_separator = |letter: char| !letter.is_ascii_digit() && letter != '.';
    match &raw.kind {
        RawKind::Text(text) => text.contains("{ip}") || text.split(is_separator).any(is_of_node),
        RawKind::List(items) => items.iter().any(|item| mentions_address(item, program)),
        _ => raw.entries().iter().any(|entry| entry.key != "ipam" && mentions_address(&entry.value, program)),
    }
}

/// Returns why the addresses of a scenario cannot change, if they cannot.
pub(crate) fn why_fixed(program: &Program) -> Option<String> {
    let plan = &program.address_plan;
    for (index, group) in program.groups.iter().enumerate() {
        let service = &group.software.service;
        if service.address.is_some() || service.ipv6_address.is_some() {
            return Some(format!("`{}` has a static address", group.name));
        } else if matches!(service.network.mode, NetworkMode::Host | NetworkMode::Of(_)) {
            return Some(format!("`{}` shares a network namespace", group.name));
        } else if !plan.is_empty() && program.members(index).any(|node| plan.address(node, 0) == plan.address(node, 1))
        {
            return Some(format!("the subnet of `{}` has no further address", group.name));
        }
    }
    program.mentions_address.then(|| "the scenario contains `{ip}` or the address of a node".to_owned())
}
