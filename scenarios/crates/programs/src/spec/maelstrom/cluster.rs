//! The names that Maelstrom nodes use for nodes, clients and services.

use shaketable_sim::base::id::{ClientId, NodeId};

pub(crate) const N0: &str = "n0";

pub(crate) const SERVICES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// The machines of a cluster, and the names that programs use for them.
#[derive(Clone, Copy)]
pub(crate) struct Cluster {
    pub(crate) nodes: usize,
    pub(crate) clients: usize,
    /// Whether the last node is called `n0`. All other nodes keep their names, so a name never
    /// means one node in a report and another in a log.
    pub(crate) has_n0: bool,
}

impl Cluster {
    /// Returns the nodes in the order of their names.
    pub(crate) fn members(self) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> = NodeId::all(self.nodes).collect();
        nodes.rotate_right(usize::from(self.has_n0));
        nodes
    }

    pub(crate) fn name(self, node: NodeId) -> String {
        if self.has_n0 && node.index() + 1 == self.nodes { N0.to_owned() } else { node.to_string() }
    }

    /// Returns the machine of a node, a client or a service.
    pub(crate) fn machine(self, name: &str) -> Option<NodeId> {
        if SERVICES.contains(&name) {
            return Some(NodeId::at(self.nodes));
        }
        if self.has_n0 && name == N0 {
            return Some(NodeId::at(self.nodes - 1));
        }
        let node = name.parse().ok().filter(|node: &NodeId| node.index() < self.nodes - usize::from(self.has_n0));
        let client = name.parse().ok().filter(|client: &ClientId| client.index() < self.clients);
        node.or(client.map(|client| NodeId::at(self.nodes + client.index())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn services_share_the_machine_of_the_first_client() {
        let machine = |name| Cluster { nodes: 3, clients: 2, has_n0: false }.machine(name).map(NodeId::index);
        assert_eq!(["n3", "c1", "c2", "seq-kv"].map(machine), [2, 3, 4, 3].map(Some));
        assert_eq!(["n0", "n4", "c3", "kv"].map(machine), [None; 4]);
    }

    #[test]
    fn n0_is_the_last_node_and_the_others_keep_their_names() {
        let cluster = Cluster { nodes: 3, clients: 1, has_n0: true };
        assert_eq!(
            cluster.members().into_iter().map(|node| cluster.name(node)).collect::<Vec<_>>(),
            ["n0", "n1", "n2"]
        );
        let machine = |name| cluster.machine(name).map(NodeId::index);
        assert_eq!(["n0", "n1", "n2", "n3"].map(machine), [Some(2), Some(0), Some(1), None]);
    }
}
