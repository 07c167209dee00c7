//! Reads the networks of a group, and its settings for name resolution.

use std::net::{IpAddr, Ipv6Addr};

use shaketable_sim::node::groups::FAULT_CLASSES;
use shaketable_sim::param::{ParamError, Raw, suggest};

use super::{MAX_HOSTNAME, MAX_LABEL, Reader, expected, ipam, text, texts};
use crate::spec::service::{NetworkMode, Networking};
use crate::spec::text::printable;

const KEYS: [&str; 12] = [
    "ipam",
    "hostname",
    "ipv6-address",
    "networks",
    "network-mode",
    "container-name",
    "links",
    "extra-hosts",
    "dns",
    "dns-search",
    "dns-options",
    "domainname",
];

/// Checks a field of `/etc/hosts` or `/etc/resolv.conf`.
fn field<'a>(word: &'a str, place: &Raw) -> Result<&'a str, ParamError> {
    let is_valid = !word.is_empty() && !word.contains(char::is_control);
    is_valid.then_some(word).ok_or_else(|| expected("a name", word, place))
}

fn address(word: &str, place: &Raw) -> Result<IpAddr, ParamError> {
    let bare = word.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(word);
    bare.parse().map_err(|_| expected("an IP address", word, place))
}

fn extra_host((entry, place): (&str, &Raw)) -> Result<(String, Option<IpAddr>), ParamError> {
    let (name, ip) = entry.split_once('=').ok_or_else(|| expected("NAME=ADDRESS", entry, place))?;
    let ip = (ip != "host-gateway").then(|| address(ip, place)).transpose()?;
    Ok((field(name, place)?.to_owned(), ip))
}

fn resolver(raw: &Raw) -> Result<String, ParamError> {
    let words = |key| texts(raw.get(key)).map(|(word, place)| field(word, place)).collect::<Result<Vec<_>, _>>();
    let mut domains = words("dns-search")?;
    domains.retain(|domain| *domain != ".");
    let mut options = words("dns-options")?;
    // As under Docker, a service's name is tried before the search domains.
    if raw.get("container-name").is_some() && options.iter().all(|option| !option.starts_with("ndots:")) {
        options.push("ndots:0");
    }
    let lines = [("search", domains), ("options", options)].into_iter().filter(|(_, words)| !words.is_empty());
    Ok(lines.map(|(key, words)| [key, " ", &words.join(" "), "\n"].concat()).collect())
}

impl Reader {
    pub(super) fn networking(&mut self, index: usize, raw: &Raw) {
        if self.program.has_docker_networks() {
            match self.read_networking(raw) {
                Ok(network) => self.program.groups[index].software.service.network = network,
                Err(error) => self.errors.push(error),
            }
            return;
        }
        let places = KEYS.into_iter().filter_map(|key| raw.get(key));
        let message = "this requires the interface `network`";
        self.errors.extend(places.map(|place| place.error(message)));
    }

    fn read_networking(&mut self, raw: &Raw) -> Result<Networking, ParamError> {
        let mut network = Networking {
            mode: raw.get("network-mode").map_or(Ok(NetworkMode::Own), |mode| self.network_mode(mode))?,
            container_name: text(raw.get("container-name")).map(str::to_owned),
            extra_hosts: texts(raw.get("extra-hosts")).map(extra_host).collect::<Result<_, _>>()?,
            name_servers: texts(raw.get("dns")).map(|(word, place)| address(word, place)).collect::<Result<_, _>>()?,
            resolver: resolver(raw)?,
            ..Networking::default()
        };
        // A mode replaces the networks, so that a scenario can give one to a Compose service.
        for entry in raw.get("networks").filter(|_| network.mode == NetworkMode::Own).map_or(&[][..], Raw::entries) {
            let aliases = texts(Some(&entry.value)).map(|(alias, place)| self.valid_name(alias, MAX_HOSTNAME, place));
            network.networks.push((entry.key.clone(), aliases.collect()));
        }
        for (link, place) in texts(raw.get("links")) {
            let (group, alias) = link.split_once(':').ok_or_else(|| expected("GROUP:ALIAS", link, place))?;
            network.links.push((self.valid_name(alias, MAX_HOSTNAME, place), self.group_index(group, place)?));
        }
        network.domain =
            texts(raw.get("domainname")).next().map(|(name, place)| self.valid_name(name, MAX_LABEL, place));
        network.hostname =
            texts(raw.get("hostname")).next().map(|(name, place)| self.valid_name(name, MAX_LABEL, place));
        if let Some(table) = raw.get("ipam").filter(|_| network.mode == NetworkMode::Own) {
            (network.pool, network.has_ipv6) = (ipam::pool(table)?, ipam::has_ipv6(table));
        }
        Ok(network)
    }

    pub(super) fn ipv6_address(&mut self, group: usize, raw: &Raw) -> Option<Ipv6Addr> {
        // Machines have their default addresses in `fd00::/64`, but never in `fd00::/104`.
        let may_be_default = |ip: &Ipv6Addr| ip.to_bits() >> 32 == 0xfd << 88 && ip.octets()[12] != 0;
        let is_usable = |ip: &Ipv6Addr| ip.segments()[0] != 0 && !ip.is_multicast() && !may_be_default(ip);
        let is_taken = |ip| self.program.services().any(|service| service.ipv6_address == Some(ip));
        let message = match text(Some(raw))?.parse().ok().filter(is_usable) {
            None => "expected the IPv6 address of a host, such as `fd00:1::5`",
            Some(_) if self.program.groups[group].nodes > 1 => "a group with a fixed address must have one node",
            Some(address) if is_taken(address) => "another group has this address",
            address => return address,
        };
        self.errors.push(raw.error(message));
        None
    }

    fn valid_name(&mut self, name: &str, longest: usize, place: &Raw) -> String {
        self.check_hostname(name, longest, place);
        name.to_owned()
    }

    fn group_index(&self, name: &str, place: &Raw) -> Result<usize, ParamError> {
        let groups = &self.program.groups;
        groups.iter().position(|group| group.nodes > 0 && group.name == name).ok_or_else(|| {
            let known = groups.iter().filter(|group| group.nodes > 0).map(|group| group.name);
            place.error(format!("unknown group `{}`", printable(name))).help(suggest(name, known))
        })
    }

    fn network_mode(&self, place: &Raw) -> Result<NetworkMode, ParamError> {
        let mode = text(Some(place)).unwrap_or_default();
        match (mode, mode.strip_prefix("service:")) {
            (_, Some(group)) => self.group_index(group, place).map(NetworkMode::Of),
            ("", _) => Ok(NetworkMode::Own),
            ("none", _) => Ok(NetworkMode::None),
            ("host", _) => Ok(NetworkMode::Host),
            _ => Err(expected("`service:GROUP`, `host` or `none`", mode, place)),
        }
    }

    /// Checks a group that uses another's network namespace. All modes must have been read.
    pub(super) fn check_namespace(&mut self, index: usize, raw: &Raw) {
        let Some(place) = raw.get("network-mode") else { return };
        let owner = self.program.owning_group(index);
        let service = &mut self.program.groups[index].software.service;
        if owner.is_none() {
            self.errors.push(place.error("the network modes form a cycle"));
        } else if owner != Some(index) && (service.address.is_some() || service.ipv6_address.is_some()) {
            self.errors.push(place.error("a group that shares a network cannot have an `address`"));
        } else if owner != Some(index) {
            // Its packets travel on the owner's links, so faults on its own would be wasted.
            for ((class, _), is_exempt) in FAULT_CLASSES.iter().zip(&mut service.rules.exempt) {
                *is_exempt |= *class == "network";
            }
        }
    }
}
