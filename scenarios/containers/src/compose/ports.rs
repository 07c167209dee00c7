//! Reads `ports`. They are published on the simulated machine of the tests, and never on the host.

use std::iter;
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

impl Reader<'_> {
    /// Adds the TCP ports of a list. An invalid entry only costs its probe.
    pub(super) fn ports(&mut self, service: &mut Service, list: &Node) -> Result<(), Error> {
        for item in items(list)? {
            let mapping = self.port_mapping(item).unwrap_or_default();
            let mut parts = mapping.rsplit(':');
            let target = parts.next().unwrap_or_default();
            // For one port and a range of the host, Docker takes the first that is free.
            let published = parts.next().and_then(range).into_iter().flatten().chain(iter::repeat(0));
            let (ports, protocol) = target.split_once('/').unwrap_or((target, "tcp"));
            match range(ports) {
                _ if !protocol.eq_ignore_ascii_case("tcp") => {}
                Some(ports) if ports.len() <= MAX_RANGE => service.ports.extend(ports.zip(published)),
                Some(_) => self.warn(&item.at, &format!("a range of more than {MAX_RANGE} ports is not probed")),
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
        }
        match get(item, "protocol") {
            Some(protocol) => Ok(format!("{target}/{}", self.text(protocol)?.value)),
            None => Ok(target),
        }
    }
}
