//! Translates the network settings of a service into the keys of a group.

use shaketable_containers::compose::{Service, Spanned};
use shaketable_sim::param::{Raw, RawKind};

use super::{group_name, list, table, text, verbatim};

fn ipam(Service { name, network, .. }: &Service) -> Option<Raw> {
    let declared = network.subnet.as_ref();
    let keys = [
        ("subnet", declared.map(|ipam| verbatim(&ipam.subnet))),
        ("ip-range", declared.and_then(|ipam| ipam.range.as_ref()).map(verbatim)),
        ("gateway", declared.and_then(|ipam| ipam.gateway.as_ref()).map(verbatim)),
        ("reserved", declared.and_then(|ipam| list(ipam.reserved.iter().map(verbatim)))),
        ("ipv6", network.has_ipv6.then(|| Raw { at: name.at.clone(), kind: RawKind::Flag(true) })),
    ];
    let ipam = table(name, keys.into_iter().filter_map(|(key, value)| Some((key, value?))));
    (!ipam.entries().is_empty()).then_some(ipam)
}

pub(super) fn keys(service: &Service) -> [(&'static str, Option<Raw>); 11] {
    let Service { name, container_name, hostname, replicas, network, .. } = service;
    let has_replicas = replicas.as_ref().is_some_and(|count| count.value > 1);
    let texts = |values: &[Spanned]| list(values.iter().map(verbatim));
    let empty = || Raw { at: name.at.clone(), kind: RawKind::List(Vec::new()) };
    let networks = network.networks.iter().map(|(name, aliases)| (name.as_str(), texts(aliases).unwrap_or_else(empty)));
    let shared = network.owner().map(|owner| text(&owner, format!("service:{}", group_name(&owner.value))));
    let numbered = text(name, format!("{}-{{index}}", network.name_prefix));
    let links = network.links.iter().map(|(alias, other)| text(other, format!("{}:{alias}", group_name(&other.value))));
    [
        ("networks", network.mode.is_none().then(|| table(name, networks))),
        ("network-mode", shared.or(network.mode.as_ref().map(verbatim))),
        ("container-name", Some(container_name.as_ref().map_or(numbered, verbatim))),
        ("links", list(links)),
        ("extra-hosts", texts(&network.extra_hosts)),
        ("dns", texts(&network.dns)),
        ("dns-search", texts(&network.dns_search)),
        ("dns-options", texts(&network.dns_options)),
        ("domainname", network.domain.as_ref().map(verbatim)),
        ("hostname", hostname.as_ref().filter(|_| has_replicas).map(verbatim)),
        ("ipam", ipam(service)),
    ]
}
