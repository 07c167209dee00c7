//! Reads `ports`. They are published on the simulated machine of the tests, and never on the host.

use std::fmt;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;

use super::reader::{Reader, get, items, require};
use super::yaml::{Node, Value};
use super::{Error, Service};

/// The ports of a longer range are opened on demand, as for FTP or media streams.
const MAX_RANGE: usize = 16;

/// Reads `PORT` or `FIRST-LAST`.
fn range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let range = first.parse().ok()?..=last.parse().ok()?;
    (*range.start() > 0 && !range.is_empty()).then_some(range)
}

/// Ports of a container, with their place on the host.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct PortMapping {
    /// The first port of the container.
    pub target: u16,
    /// The first port of the host, or 0 if the engine chooses it.
    pub local: u16,
    /// The number of ports after the first.
    pub further: u16,
    /// A loopback address of the host other than that of `localhost`.
    pub address: Option<Ipv4Addr>,
}

impl PortMapping {
    /// Reads `[[ADDRESS:]LOCAL:]PORT[-LAST]`, as scenarios have it.
    pub fn parse(text: &str) -> Option<PortMapping> {
        let mut parts = text.rsplitn(3, ':');
        let (target, last) = range(parts.next()?)?.into_inner();
        let local = parts.next().map_or(Ok(target), str::parse).ok()?;
        let address: Option<Ipv4Addr> = parts.next().map(str::parse).transpose().ok()?;
        let is_valid = local.checked_add(last - target).is_some() && address.is_none_or(|it| it.is_loopback());
        is_valid.then_some(PortMapping { target, local, further: last - target, address })
    }
}

impl fmt::Display for PortMapping {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let PortMapping { target, local, further, address } = *self;
        match address {
            Some(address) => write!(f, "{address}:{local}:{target}")?,
            None if local != target => write!(f, "{local}:{target}")?,
            None => write!(f, "{target}")?,
        }
        if further > 0 { write!(f, "-{}", target + further) } else { Ok(()) }
    }
}

impl Reader<'_> {
    /// Adds the TCP ports of a list. An invalid entry only costs its probe.
    pub(super) fn ports(&mut self, service: &mut Service, list: &Node) -> Result<(), Error> {
        for item in items(list)? {
            let mapping = self.port_mapping(item).unwrap_or_default();
            let mut parts = mapping.rsplit(':');
            let target = parts.next().unwrap_or_default();
            // For one port and a range of the host, Docker takes the first that is free.
            let mut published = parts.next().and_then(range).into_iter().flatten();
            let address = parts.next().and_then(|text| text.parse::<Ipv4Addr>().ok());
            let address = address.filter(|address| address.is_loopback() && *address != Ipv4Addr::LOCALHOST);
            let mut map =
                |target, further| PortMapping { target, local: published.next().unwrap_or(0), further, address };
            let (ports, protocol) = target.split_once('/').unwrap_or((target, "tcp"));
            match range(ports) {
                _ if !protocol.eq_ignore_ascii_case("tcp") => {}
                Some(ports) if ports.len() <= MAX_RANGE => service.ports.extend(ports.map(|port| map(port, 0))),
                Some(ports) => {
                    service.ports.insert(map(*ports.start(), ports.end() - ports.start()));
                    self.warn(&item.at, &format!("a range of more than {MAX_RANGE} ports is not probed"));
                }
                None => self.warn(&item.at, "this port is invalid, and is not probed"),
            }
        }
        Ok(())
    }

    /// Returns an entry in the short syntax.
    fn port_mapping(&mut self, item: &Node) -> Result<String, Error> {
        if !matches!(item.value, Value::Map(_)) {
            return Ok(self.text(item)?.value);
        }
        let mut target = self.text(require(item, "target")?)?.value;
        if let Some(published) = get(item, "published") {
            target = format!("{}:{target}", self.text(published)?.value);
            if let Some(address) = get(item, "host_ip") {
                target = format!("{}:{target}", self.text(address)?.value);
            }
        }
        match get(item, "protocol") {
            Some(protocol) => Ok(format!("{target}/{}", self.text(protocol)?.value)),
            None => Ok(target),
        }
    }
}
