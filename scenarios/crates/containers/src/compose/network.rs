//! Reads the networks of services, their links, and their settings for name resolution.

use std::collections::{BTreeMap, BTreeSet};

use super::layers::{Definition, Layer};
use super::reader::{Keys, Reader, entries, get, items, suggest};
use super::resources::Naming;
use super::yaml::{Node, Value};
use super::{Condition, Error, Service, Spanned};

const DEFINITION: Keys = Keys {
    read: "name external enable_ipv6 ipam",
    ignored: "attachable internal labels",
    warned: "driver=bridge driver_opts enable_ipv4=true",
};
const ATTACHMENT: Keys = Keys {
    read: "aliases ipv4_address ipv6_address",
    ignored: "",
    warned: "driver_opts gw_priority interface_name=eth0 link_local_ips mac_address priority",
};
const DEFAULT: &str = "default";

/// The network settings of a service.
#[derive(Default, Debug)]
pub struct Networking {
    /// The aliases on each network, by Docker's name for it. Empty if there is a mode.
    pub networks: BTreeMap<String, Vec<Spanned>>,
    /// `host`, `none` or `service:NAME`.
    pub mode: Option<Spanned>,
    /// `PROJECT-SERVICE`. A container's default name appends its number.
    pub name_prefix: String,
    /// The linked services, by alias.
    pub links: BTreeMap<String, Spanned>,
    /// Further entries of `/etc/hosts`, as `NAME=ADDRESS`.
    pub extra_hosts: Vec<Spanned>,
    /// The name servers.
    pub dns: Vec<Spanned>,
    /// The search domains.
    pub dns_search: Vec<Spanned>,
    /// The options of the resolver.
    pub dns_options: Vec<Spanned>,
    /// The domain of the host name.
    pub domain: Option<Spanned>,
    /// The fixed IPv6 address.
    pub ipv6_address: Option<Spanned>,
    /// The declared subnet that its address comes from.
    pub subnet: Option<Ipam>,
    /// Whether one of its networks has `enable_ipv6`.
    pub has_ipv6: bool,
    /// The keys of its networks, each with the aliases from one file.
    attachments: Vec<(Spanned, Vec<Spanned>)>,
    /// The fixed addresses, by the key of the network.
    addresses: BTreeMap<String, Spanned>,
    ipv6_addresses: BTreeMap<String, Spanned>,
}

/// An IPv4 subnet in the `ipam` of a network.
#[derive(Clone, Debug)]
pub struct Ipam {
    /// The subnet, as `ADDRESS/PREFIX`.
    pub subnet: Spanned,
    /// The part of it that is assigned automatically.
    pub range: Option<Spanned>,
    /// The address of the gateway.
    pub gateway: Option<Spanned>,
    /// The addresses that are never assigned.
    pub reserved: Vec<Spanned>,
}

/// Appends the values that are neither empty nor present.
fn add(list: &mut Vec<Spanned>, values: impl IntoIterator<Item = Spanned>) {
    for value in values {
        if !value.value.is_empty() && list.iter().all(|known| known.value != value.value) {
            list.push(value);
        }
    }
}

impl Networking {
    /// Returns the service whose network namespace it uses.
    pub fn owner(&self) -> Option<Spanned> {
        let mode = self.mode.as_ref()?;
        Some(mode.with(mode.value.strip_prefix("service:")?.to_owned()))
    }
}

impl Reader<'_> {
    pub(super) fn network_setting(&mut self, service: &mut Service, key: &str, node: &Node) -> Result<(), Error> {
        let network = &mut service.network;
        match key {
            "networks" => self.attachments(service, node)?,
            "network_mode" => network.mode = self.optional_text(node)?,
            "domainname" => network.domain = self.optional_text(node)?,
            "dns" => add(&mut network.dns, self.texts(node)?),
            "dns_search" => add(&mut network.dns_search, self.texts(node)?),
            "dns_opt" => add(&mut network.dns_options, self.texts(node)?),
            "extra_hosts" => add(&mut network.extra_hosts, self.extra_hosts(node)?),
            "links" => {
                for link in self.texts(node)? {
                    let (name, alias) = link.value.split_once(':').unwrap_or((&link.value, &link.value));
                    network.links.insert(alias.to_owned(), link.with(name.to_owned()));
                }
            }
            _ => unreachable!("`{key}` is declared but not read"),
        }
        Ok(())
    }

    fn attachments(&mut self, service: &mut Service, node: &Node) -> Result<(), Error> {
        for (key, options) in self.named(node)? {
            self.keys(&options, &ATTACHMENT)?;
            let mut aliases = Vec::new();
            add(&mut aliases, get(&options, "aliases").map_or(Ok(Vec::new()), |aliases| self.texts(aliases))?);
            let address = get(&options, "ipv4_address").map_or(Ok(None), |address| self.optional_text(address))?;
            service.aliases.extend_from_slice(&aliases);
            service.network.addresses.extend(address.map(|address| (key.value.clone(), address)));
            let ipv6 = get(&options, "ipv6_address").map_or(Ok(None), |address| self.optional_text(address))?;
            service.network.ipv6_addresses.extend(ipv6.map(|address| (key.value.clone(), address)));
            service.network.attachments.push((key, aliases));
        }
        Ok(())
    }

    fn extra_hosts(&mut self, node: &Node) -> Result<Vec<Spanned>, Error> {
        let mut entries = Vec::new();
        for (entry, value) in self.named(node)? {
            if let Value::Null = value.value {
                let parts = entry.value.split_once('=').or(entry.value.split_once(':'));
                let (name, list) =
                    parts.ok_or_else(|| Error::new(&entry.at, "expected `NAME=ADDRESS` or `NAME:ADDRESS`"))?;
                entries.extend(list.split(',').map(|address| entry.with(format!("{name}={}", address.trim()))));
            }
            entries.extend(
                self.texts(&value)?.iter().map(|address| address.with(format!("{}={}", entry.value, address.value))),
            );
        }
        // These come from unset variables, which Compose accepts.
        for entry in entries.extract_if(.., |entry| entry.value.starts_with('=') || entry.value.ends_with('=')) {
            self.warn_ignored(&entry.at, "an extra host without a name or an address");
        }
        Ok(entries)
    }

    /// Returns Docker's name for a network.
    fn network_name(&mut self, definition: &Definition, project: &str) -> Result<String, Error> {
        for Layer { node, .. } in &definition.layers {
            self.keys(node, &DEFINITION)?;
        }
        let Naming { name, is_external } = self.naming(definition)?;
        let key = &definition.name.value;
        if is_external {
            self.warn(&definition.name.at, &format!("the external network `{key}` has only this project's services"));
        }
        Ok(name.unwrap_or_else(|| if is_external { key.clone() } else { format!("{project}_{key}") }))
    }

    /// Resolves the networks, links and modes of the enabled services.
    pub(super) fn connect(
        &mut self,
        mut services: Vec<&mut Service>,
        definitions: &[Definition],
        project: &str,
    ) -> Result<(), Error> {
        let mut names = BTreeMap::from([(DEFAULT.to_owned(), format!("{project}_{DEFAULT}"))]);
        for definition in definitions {
            names.insert(definition.name.value.clone(), self.network_name(definition, project)?);
        }
        let mut containers = BTreeMap::new();
        for Service { name, container_name, network, .. } in services.iter_mut().map(|service| &mut **service) {
            network.name_prefix = format!("{project}-{}", name.value);
            let container =
                container_name.as_ref().map_or(format!("{}-1", network.name_prefix), |name| name.value.clone());
            containers.insert(container, name.value.clone());
        }
        let enabled: BTreeSet<String> = services.iter().map(|service| service.name.value.clone()).collect();
        for service in &mut services {
            let result = self.resolve_mode(&mut service.network, &containers);
            self.report(result);
            let network = &mut service.network;
            for other in network.links.values().cloned().chain(network.owner()) {
                service.depends_on.entry(other.value.clone()).or_insert(other.with(Condition::Started));
            }
            network.links.retain(|alias, other| enabled.contains(&other.value) && *alias != other.value);
            if let Some(owner) = network.owner().filter(|owner| !enabled.contains(&owner.value)) {
                self.warn_ignored(&owner.at, "the `network_mode` of a service that does not run");
                network.mode = None;
            }
            let result = self.attach(service, &names);
            self.report(result);
        }
        for definition in definitions {
            self.enable_ipv6(definition, &names[&definition.name.value], &mut services)?;
        }
        self.choose_subnets(definitions, &names, &mut services)
    }

    /// Replaces the name of a container by its service, and any other name by that network.
    fn resolve_mode(&mut self, network: &mut Networking, containers: &BTreeMap<String, String>) -> Result<(), Error> {
        let Some(mode) = network.mode.take() else { return Ok(()) };
        if !network.attachments.is_empty() {
            return Err(Error::new(&mode.at, "a service cannot have both `network_mode` and `networks`"));
        }
        match (&*mode.value, mode.value.split_once(':')) {
            (_, Some(("container", name))) => match containers.get(name) {
                Some(service) => network.mode = Some(mode.with(format!("service:{service}"))),
                None => self.warn_ignored(&mode.at, "the network of a container outside the project"),
            },
            ("host", _) => {
                let message = "the services with `network_mode: host` share one `localhost`, \
                               which has neither the host's ports nor those that other services publish";
                self.warn(&mode.at, message);
                network.mode = Some(mode);
            }
            ("none", _) | (_, Some(("service", _))) => network.mode = Some(mode),
            (DEFAULT, _) => _ = network.networks.insert("bridge".to_owned(), Vec::new()),
            (name, _) => _ = network.networks.insert(name.to_owned(), Vec::new()),
        }
        Ok(())
    }

    fn attach(&mut self, service: &mut Service, names: &BTreeMap<String, String>) -> Result<(), Error> {
        let network = &mut service.network;
        if network.mode.is_none() && network.networks.is_empty() && network.attachments.is_empty() {
            network.attachments.push((service.name.with(DEFAULT.to_owned()), Vec::new()));
        }
        for (key, aliases) in network.attachments.drain(..) {
            let name = names.get(&key.value).ok_or_else(|| {
                let error = Error::new(&key.at, format!("undefined network `{}`", key.value));
                suggest(
                    error.help("define it in the top-level `networks`"),
                    &key.value,
                    names.keys().map(String::as_str),
                )
            })?;
            self.count_bytes(&key.at, name.len())?;
            add(network.networks.entry(name.clone()).or_default(), aliases);
        }
        service.address = self.only_address(&network.addresses, "ipv4_address");
        network.ipv6_address = self.only_address(&network.ipv6_addresses, "ipv6_address");
        Ok(())
    }

    /// A machine has one interface for all its networks.
    fn only_address(&mut self, addresses: &BTreeMap<String, Spanned>, key: &str) -> Option<Spanned> {
        for further in addresses.values().skip(1) {
            self.warn_ignored(&further.at, &format!("a second `{key}`"));
        }
        addresses.values().next().cloned()
    }

    /// Returns the first IPv4 subnet of the last file that declares one for a network.
    fn ipam(&mut self, definition: &Definition) -> Result<Option<Ipam>, Error> {
        for Layer { node, scope } in definition.layers.iter().rev() {
            for config in get(node, "ipam").and_then(|ipam| get(ipam, "config")).map_or(Ok(&[][..]), items)? {
                if let Some(ipam) = self.within(scope, |reader| reader.ipv4_config(config))? {
                    return Ok(Some(ipam));
                }
            }
        }
        Ok(None)
    }

    fn ipv4_config(&mut self, config: &Node) -> Result<Option<Ipam>, Error> {
        let mut value = |key| get(config, key).map_or(Ok(None), |node| self.optional_text(node));
        let (subnet, range, gateway) = (value("subnet")?, value("ip_range")?, value("gateway")?);
        let mut reserved = Vec::new();
        for (_, address) in get(config, "aux_addresses").map_or(Ok(&[][..]), entries)? {
            reserved.extend(self.optional_text(address)?);
        }
        Ok(subnet.filter(|subnet| !subnet.value.contains(':')).map(|subnet| Ipam { subnet, range, gateway, reserved }))
    }

    /// Gives each service the subnet of its fixed address, or else the first that its networks
    /// have.
    fn choose_subnets(
        &mut self,
        definitions: &[Definition],
        names: &BTreeMap<String, String>,
        services: &mut [&mut Service],
    ) -> Result<(), Error> {
        let mut declared = Vec::new();
        for definition in definitions {
            declared.extend(self.ipam(definition)?.map(|ipam| (&definition.name.value, ipam)));
        }
        for Service { name, network, .. } in services.iter_mut().map(|service| &mut **service) {
            let fixed = network.addresses.keys().next();
            for (key, ipam) in declared.iter().filter(|(key, _)| network.networks.contains_key(&names[*key])) {
                if network.subnet.is_none() && fixed.is_none_or(|fixed| fixed == *key) {
                    network.subnet = Some(ipam.clone());
                } else if !network.addresses.contains_key(*key) {
                    let message =
                        format!("`{}` has one address for all its networks, and none in this subnet", name.value);
                    self.warn(&ipam.subnet.at, &message);
                }
            }
        }
        Ok(())
    }

    /// Gives the members of a network with `enable_ipv6` an address, and warns that names lack it.
    fn enable_ipv6(&mut self, definition: &Definition, name: &str, services: &mut [&mut Service]) -> Result<(), Error> {
        let last = definition.layers.iter().rfind(|layer| get(&layer.node, "enable_ipv6").is_some());
        let Some(Layer { node, scope }) = last else { return Ok(()) };
        let is_enabled = self.within(scope, |reader| reader.flag(node, "enable_ipv6", false))?;
        let mut has_dynamic_address = false;
        for service in services.iter_mut().filter(|service| is_enabled && service.network.networks.contains_key(name)) {
            service.network.has_ipv6 = true;
            has_dynamic_address |= service.network.ipv6_address.is_none();
        }
        if has_dynamic_address {
            self.warn(
                &definition.name.at,
                "only the names of services with an `ipv6_address` resolve to IPv6 addresses",
            );
        }
        Ok(())
    }
}
