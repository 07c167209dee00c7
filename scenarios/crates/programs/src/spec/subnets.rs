//! Assigns the addresses of a scenario that declares subnets.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use shaketable_guest::network::Subnet;

/// A node returns to its first address after this many changes.
const MAX_ADDRESSES: usize = 16;

/// Where a group's addresses come from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Pool {
    pub(crate) subnet: Subnet,
    /// The part of the subnet that is assigned automatically.
    pub(crate) range: Subnet,
    pub(crate) gateway: Ipv4Addr,
    pub(crate) reserved: Vec<Ipv4Addr>,
}

/// The settings of a node that decide its address.
pub(crate) struct Member<'a> {
    pub(crate) pool: Option<&'a Pool>,
    pub(crate) fixed: Option<Ipv4Addr>,
    pub(crate) is_published: bool,
    /// False if it shares the network of another node.
    pub(crate) owns_network: bool,
}

/// The addresses of all nodes and clients. It is empty if no group has a pool.
#[derive(Default)]
pub(crate) struct AddressPlan {
    /// For each machine: its first address, and those that `change-address` gives it.
    machines: Vec<Vec<Ipv4Addr>>,
    owners: BTreeMap<Ipv4Addr, usize>,
    /// The addresses that only a fixed address may take.
    reserved: BTreeSet<Ipv4Addr>,
}

impl AddressPlan {
    /// As under Docker, a node gets the lowest free address. Clients stand for the host, so the
    /// first has the address of a gateway.
    ///
    /// # Errors
    /// The node for which its pool has no address.
    pub(crate) fn new(members: &[Member<'_>], clients: usize) -> Result<AddressPlan, usize> {
        let nodes = members.len();
        let pool = |node: usize| members[node].pool;
        let mut plan = AddressPlan::default();
        let is_published = |node: &usize| members[*node].is_published;
        let Some(outer) = (0..nodes).filter(is_published).chain(0..nodes).find_map(pool) else { return Ok(plan) };
        plan.machines.resize(nodes + clients, Vec::new());
        for Pool { subnet, gateway, reserved, .. } in (0..nodes).filter_map(pool) {
            plan.reserved.extend([subnet.first(), subnet.last(), *gateway].iter().chain(reserved));
        }
        let mut automatic = Vec::new();
        for node in (0..nodes).filter(|&node| members[node].owns_network) {
            match members[node].fixed {
                Some(fixed) => plan.give(node, fixed),
                None => automatic.push(node),
            }
        }
        // A node without a pool must leave the lowest addresses of a pool to its members.
        automatic.sort_by_key(|&node| pool(node).is_none());
        let assign = |plan: &mut AddressPlan, node| match pool(node) {
            Some(pool) => plan.assign(node, pool.range.addresses()),
            None => plan.assign(node, default_addresses(0, node)),
        };
        automatic.iter().try_for_each(|&node| assign(&mut plan, node).ok_or(node))?;
        for _ in 1..MAX_ADDRESSES {
            for &node in &automatic {
                assign(&mut plan, node);
            }
        }
        if !plan.owners.contains_key(&outer.gateway) {
            plan.give(nodes, outer.gateway);
        }
        let mut highest = outer.range.addresses().rev();
        for client in plan.machines[nodes].len()..clients {
            let candidates = highest.by_ref().chain(default_addresses(1, client));
            plan.assign(nodes + client, candidates).expect("there are more default addresses than machines");
        }
        Ok(plan)
    }

    fn give(&mut self, machine: usize, address: Ipv4Addr) {
        self.machines[machine].push(address);
        self.owners.insert(address, machine);
    }

    fn assign(&mut self, machine: usize, mut candidates: impl Iterator<Item = Ipv4Addr>) -> Option<()> {
        let is_free = |address: &Ipv4Addr| {
            !self.owners.contains_key(address) && !self.reserved.contains(address) && *address != Subnet::HOST
        };
        let address = candidates.find(is_free)?;
        self.give(machine, address);
        Some(())
    }

    /// Returns the address of a machine that has changed it this often.
    pub(crate) fn address(&self, machine: usize, changes: usize) -> Option<Ipv4Addr> {
        let all = self.machines.get(machine)?;
        all.get(changes.checked_rem(all.len())?).copied()
    }

    pub(crate) fn owner(&self, address: Ipv4Addr) -> Option<usize> {
        self.owners.get(&address).copied()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.machines.is_empty()
    }
}

/// Returns the usual addresses of a node or a client, and then all others of their subnet.
fn default_addresses(first: u8, index: usize) -> impl Iterator<Item = Ipv4Addr> {
    let usual = (first..=u8::MAX).step_by(2).map(move |third| Ipv4Addr::new(10, 0, third, index as u8 + 1));
    usual.chain(Subnet::around(Ipv4Addr::new(10, 0, 0, 0)).addresses().skip(1))
}
