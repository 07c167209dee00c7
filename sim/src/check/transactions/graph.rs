//! The dependency graph. Its nodes are transactions, and relays that stand for many edges at once.
//!
//! - If each of many transactions depends on each of many others, the edges go through *relays*, so
//!   that the graph stays linear in the history.
//! - Real time is one chain of relays, and not the O(n·p) edges of a transitive reduction: a
//!   transaction enters it when it completes, and every transaction that is invoked later leaves
//!   it.
//! - A path from one transaction through relays to another is one dependency: its first edge has
//!   the kind, and all others are [`Kind::Via`].

use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, EdgeIndex, NodeIndex};
use petgraph::visit::EdgeFiltered;

use super::prepare::Event;

/// The kind of an edge.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    /// The second transaction created a later version of a key than the first.
    Ww,
    /// The second read a version that the first created.
    Wr,
    /// The first read an earlier version of a key than the second created.
    Rw,
    /// The first had completed when the same process invoked the second.
    Process,
    /// The first had completed when the second was invoked.
    RealTime,
    /// The edge continues a path from a relay.
    Via,
}

/// An edge. Edges of data name the key and its versions: version 0 is the initial one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Edge {
    pub(super) kind: Kind,
    pub(super) key: u32,
    /// The version that the first transaction read or created; for wr the write, as an index in the
    /// table of all writes.
    pub(super) from: u32,
    /// The version that the second transaction created; for wr the length of the list that it read.
    pub(super) to: u32,
}

impl Edge {
    pub(super) fn data(kind: Kind, key: u32, from: u32, to: u32) -> Edge {
        Edge { kind, key, from, to }
    }

    pub(super) fn order(kind: Kind) -> Edge {
        Edge { kind, key: 0, from: 0, to: 0 }
    }
}

/// One dependency between two transactions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Link {
    pub(super) from: u32,
    pub(super) to: u32,
    pub(super) edge: Edge,
}

/// The graph. The first nodes are the transactions, numbered as in the history.
#[derive(Clone)]
pub(super) struct Graph {
    pub(super) graph: DiGraph<(), Edge>,
    transactions: usize,
}

impl Graph {
    /// Creates a graph without edges.
    pub(super) fn new(transactions: usize) -> Graph {
        let mut graph = DiGraph::with_capacity(2 * transactions, 8 * transactions);
        for _ in 0..transactions {
            graph.add_node(());
        }
        Graph { graph, transactions }
    }

    /// Adds a dependency, unless it is one of a transaction on itself (Adya, Liskov, O'Neil 2000:
    /// conflicts are between distinct transactions).
    #[inline(never)]
    pub(super) fn link(&mut self, from: u32, to: u32, edge: Edge) {
        if from != to {
            self.graph.add_edge(NodeIndex::new(from as usize), NodeIndex::new(to as usize), edge);
        }
    }

    /// Adds an rw from each source, with the version that it read, to each target except itself,
    /// with the version that it created. Targets are distinct, and sorted by transaction. The
    /// number of edges is linear in the number of sources and targets.
    pub(super) fn fan(&mut self, key: u32, sources: &[(u32, u32)], targets: &[(u32, u32)]) {
        if sources.len().min(targets.len()) <= 2 {
            for &(source, from) in sources {
                for &(target, to) in targets {
                    self.link(source, target, Edge::data(Kind::Rw, key, from, to));
                }
            }
            return;
        }
        // `onwards[i]` reaches all targets from the i-th on, `back[i]` all up to it.
        let via = |to| Edge::data(Kind::Via, key, 0, to);
        let relays: Vec<[NodeIndex; 2]> =
            targets.iter().map(|_| [self.graph.add_node(()), self.graph.add_node(())]).collect();
        for (at, &(target, to)) in targets.iter().enumerate() {
            let [onwards, back] = relays[at];
            for relay in [onwards, back] {
                self.graph.add_edge(relay, NodeIndex::new(target as usize), via(to));
            }
            if at > 0 {
                self.graph.add_edge(relays[at - 1][0], onwards, via(0));
                self.graph.add_edge(back, relays[at - 1][1], via(0));
            }
        }
        for &(source, from) in sources {
            let (before, after) = match targets.binary_search_by_key(&source, |(target, _)| *target) {
                Ok(own) => (own.checked_sub(1), own + 1),
                Err(_) => (None, 0),
            };
            let entries = [before.map(|at| relays[at][1]), relays.get(after).map(|relay| relay[0])];
            for relay in entries.into_iter().flatten() {
                self.graph.add_edge(NodeIndex::new(source as usize), relay, Edge::data(Kind::Rw, key, from, 0));
            }
        }
    }

    /// Adds an edge from each transaction to each that was invoked after it completed. Takes at
    /// most three edges an event.
    pub(super) fn timeline(&mut self, kind: Kind, events: &[Event]) {
        let mut last: Option<NodeIndex> = None;
        let mut was_completion = false;
        for event in events {
            let node = NodeIndex::new(event.transaction as usize);
            if event.completes {
                // Two transactions that complete right after each other come before the same ones.
                if !was_completion {
                    let relay = self.graph.add_node(());
                    if let Some(before) = last {
                        self.graph.add_edge(before, relay, Edge::order(Kind::Via));
                    }
                    last = Some(relay);
                }
                let relay = last.expect("a completion has a relay");
                self.graph.add_edge(node, relay, Edge::order(kind));
            } else if let Some(relay) = last {
                self.graph.add_edge(relay, node, Edge::order(Kind::Via));
            }
            was_completion = event.completes;
        }
    }

    /// Returns whether a node is a transaction.
    pub(super) fn is_transaction(&self, node: NodeIndex) -> bool {
        node.index() < self.transactions
    }

    /// Returns for each node the number of its strongly connected component among the edges of some
    /// kinds; from 1, or 0 if it is on no cycle.
    ///
    /// This is Kosaraju's algorithm and not Tarjan's, because petgraph's Tarjan recurses, and a
    /// chain of relays is as long as the history.
    pub(super) fn components(&self, allowed: impl Fn(Kind) -> bool) -> Vec<u32> {
        let filtered = EdgeFiltered::from_fn(&self.graph, |edge| allowed(edge.weight().kind));
        number(&kosaraju_scc(&filtered), self.graph.node_count())
    }

    /// Returns whether there is no cycle, by Kahn's algorithm. This is the common case, and
    /// [`components`](Self::components) would allocate for each node.
    pub(super) fn is_acyclic(&self) -> bool {
        let mut incoming = vec![0_u32; self.graph.node_count()];
        for edge in self.graph.raw_edges() {
            incoming[edge.target().index()] += 1;
        }
        let mut ready: Vec<NodeIndex> = self.graph.node_indices().filter(|node| incoming[node.index()] == 0).collect();
        let mut remaining = incoming.len();
        while let Some(node) = ready.pop() {
            remaining -= 1;
            for next in self.graph.neighbors(node) {
                incoming[next.index()] -= 1;
                if incoming[next.index()] == 0 {
                    ready.push(next);
                }
            }
        }
        remaining == 0
    }

    /// Returns the dependencies along a path of edges that begins and ends at transactions.
    pub(super) fn links(&self, path: &[EdgeIndex]) -> Vec<Link> {
        let mut links: Vec<Link> = Vec::new();
        let mut complete = true;
        for &edge in path {
            let (source, target) = self.graph.edge_endpoints(edge).expect("the edge is of this graph");
            let weight = self.graph[edge];
            if complete {
                links.push(Link { from: source.index() as u32, to: 0, edge: weight });
            }
            let link = links.last_mut().expect("a path begins at a transaction");
            (link.to, link.edge.to) = (target.index() as u32, weight.to);
            complete = self.is_transaction(target);
        }
        links
    }
}

/// Numbers components with more than one node from 1; all other nodes have 0.
pub(super) fn number(components: &[Vec<NodeIndex>], nodes: usize) -> Vec<u32> {
    let mut numbers = vec![0; nodes];
    let components = components.iter().filter(|component| component.len() > 1);
    for (at, component) in components.enumerate() {
        component.iter().for_each(|node| numbers[node.index()] = at as u32 + 1);
    }
    numbers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fan_is_linear_and_reaches_all_but_oneself() {
        for (sources, targets) in [(1, 9), (9, 1), (2, 9), (9, 9), (30, 50), (50, 30), (1_000, 1_000)] {
            let mut graph = Graph::new(1_000);
            let some =
                |count: u32, step: u32| -> Vec<(u32, u32)> { (0..count).map(|at| (at * step % 1_000, 0)).collect() };
            let (from, mut to) = (some(sources, 1), some(targets, 7));
            to.sort_unstable();
            graph.fan(0, &from, &to);
            assert!(graph.graph.edge_count() as u32 <= 2 * sources + 4 * targets, "{sources} {targets}");
            for &(source, _) in from.iter().take(20) {
                let mut reached: Vec<u32> = Vec::new();
                let mut nodes: Vec<NodeIndex> = graph.graph.neighbors(NodeIndex::new(source as usize)).collect();
                while let Some(node) = nodes.pop() {
                    if graph.is_transaction(node) {
                        reached.push(node.index() as u32);
                    } else {
                        nodes.extend(graph.graph.neighbors(node));
                    }
                }
                reached.sort_unstable();
                let others: Vec<u32> =
                    to.iter().map(|(target, _)| *target).filter(|target| *target != source).collect();
                assert_eq!(reached, others, "{source} of {sources} {targets}");
            }
        }
    }
}
