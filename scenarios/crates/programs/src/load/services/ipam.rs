//! Reads the subnets of groups, and assigns their addresses.

use std::net::Ipv4Addr;

use shaketable_guest::network::Subnet;
use shaketable_sim::param::{ParamError, Raw, RawKind};

use super::{Reader, expected, texts};
use crate::spec::program::MAX_CLIENTS;
use crate::spec::subnets::{AddressPlan, Member, Pool};

fn subnet((word, place): (&str, &Raw)) -> Result<Subnet, ParamError> {
    let is_unicast = |subnet: &Subnet| subnet.prefix() >= 8 && !matches!(subnet.first().octets()[0], 0 | 127 | 224..);
    Subnet::parse(word).filter(is_unicast).ok_or_else(|| expected("a subnet such as `172.20.0.0/24`", word, place))
}

pub(super) fn pool(ipam: &Raw) -> Result<Option<Pool>, ParamError> {
    let Some(whole) = texts(ipam.get("subnet")).next().map(subnet).transpose()? else {
        let dependent = ["ip-range", "gateway", "reserved"].into_iter().find_map(|key| ipam.get(key));
        return dependent.map_or(Ok(None), |place| Err(place.error("this needs a `subnet`")));
    };
    let part = |entry @ (word, place): (&str, &Raw)| {
        let is_inside = |range: &Subnet| whole.contains(range.first()) && whole.contains(range.last());
        Some(subnet(entry)?).filter(is_inside).ok_or_else(|| expected("a part of the subnet", word, place))
    };
    let member = |(word, place): (&str, &Raw)| {
        let address = word.parse().ok().filter(|address: &Ipv4Addr| whole.contains(*address));
        address.ok_or_else(|| expected("an address in the subnet", word, place))
    };
    let range = texts(ipam.get("ip-range")).next().map_or(Ok(whole), part)?;
    // Docker gives the gateway the first address of the range.
    let first = range.addresses().find(|address| *address != whole.first()).unwrap_or(whole.first());
    let gateway = texts(ipam.get("gateway")).next().map_or(Ok(first), member)?;
    let reserved = texts(ipam.get("reserved")).map(member).collect::<Result<_, _>>()?;
    Ok(Some(Pool { subnet: whole, range, gateway, reserved }))
}

pub(super) fn has_ipv6(ipam: &Raw) -> bool {
    matches!(ipam.get("ipv6"), Some(Raw { kind: RawKind::Flag(true), .. }))
}

impl Reader {
    /// Assigns the addresses of `[program]`. All networks must have been read.
    pub(super) fn plan_addresses(&mut self, raw: &Raw) {
        let (program, nodes) = (&self.program, self.program.node_count());
        let member = |node| {
            let service = &program.group_of(node, nodes).software.service;
            Member {
                pool: service.network.pool.as_ref(),
                fixed: service.address,
                is_published: !service.published.is_empty(),
                owns_network: program.network_owner(node, nodes) == node,
            }
        };
        match AddressPlan::new(&Vec::from_iter((0..nodes).map(member)), MAX_CLIENTS) {
            Ok(plan) => self.program.address_plan = plan,
            Err(node) => {
                let name = self.program.group_of(node, self.program.node_count()).name;
                let place = raw.get("groups").and_then(|groups| groups.get(name)?.get("ipam")?.get("subnet"));
                self.errors.push(place.unwrap_or(raw).error(format!("the subnet has no free address for `{name}`")));
            }
        }
    }
}
