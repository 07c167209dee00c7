//! The neighbors that the `topology` message suggests to the nodes of `broadcast`.

#[derive(Clone, Copy)]
pub(crate) enum Topology {
    /// The smallest square grid, filled row by row.
    Grid,
    /// A tree with this many children per node, filled level by level. With one, it is a line.
    Tree(usize),
    Total,
}

impl Topology {
    /// Returns the topology for a value of the key `topology`.
    pub(crate) fn named(name: &str) -> Topology {
        match name {
            "grid" => Topology::Grid,
            "line" => Topology::Tree(1),
            "tree" | "tree2" => Topology::Tree(2),
            "tree3" => Topology::Tree(3),
            "tree4" => Topology::Tree(4),
            "total" => Topology::Total,
            _ => unreachable!("the loader has checked the name"),
        }
    }

    /// Returns the neighbors of a node, as positions in the list of all nodes.
    pub(crate) fn neighbors(self, node: usize, nodes: usize) -> impl Iterator<Item = usize> {
        let width = (nodes - 1).isqrt() + 1;
        (0..nodes).filter(move |&other| match self {
            _ if other == node => false,
            Topology::Grid => (node / width).abs_diff(other / width) + (node % width).abs_diff(other % width) == 1,
            Topology::Tree(children) => (node.max(other) - 1) / children == node.min(other),
            Topology::Total => true,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keys::TOPOLOGIES;

    fn links(name: &str, nodes: usize) -> String {
        let of = |node| Topology::named(name).neighbors(node, nodes).map(|other| other.to_string()).collect();
        (0..nodes).map(of).collect::<Vec<String>>().join(" ")
    }

    #[test]
    fn each_topology_has_its_shape() {
        assert_eq!(links("grid", 5), "13 024 1 04 13");
        assert_eq!(links("line", 4), "1 02 13 2");
        assert_eq!(links("tree", 6), "12 034 05 1 1 2");
        assert_eq!(links("tree2", 6), links("tree", 6));
        assert_eq!(links("tree3", 6), "123 045 0 0 1 1");
        assert_eq!(links("tree4", 6), "1234 05 0 0 0 1");
        assert_eq!(links("total", 3), "12 02 01");
        assert!(TOPOLOGIES.iter().all(|(name, _)| links(name, 1).is_empty()));
    }
}
