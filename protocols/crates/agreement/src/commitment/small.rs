//! Bounded models of atomic commitment, to be explored exhaustively: transactions on the lists of
//! all nodes.

use shaketable_protocols::tamper::{Setup, Tampered};
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::explore::{BoundedModel, Budget, Explored, Limits, explore};
use shaketable_sim::spec::{any, list, lists};

use super::AtomicCommit;
use super::config::Config;

/// The size of a bounded model.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Small {
    /// Number of nodes.
    pub nodes: usize,
    /// Number of transactions, each of another client. Each appends to one list of every node.
    pub transactions: usize,
    /// The faults that may happen, and the timers that may run out.
    pub budget: Budget,
    /// Limits of the exploration.
    pub limits: Limits,
}

/// Explores every way in which these transactions can go.
#[inline] // Compiled only in crates that call it.
pub fn explore_small(config: Config, small: Small) -> Explored {
    let Small { nodes, transactions, budget, limits } = small;
    let append = |item: u64| {
        let step = |index| list::Op { key: Key::at(index), action: list::Action::Append(item) };
        (NodeId::at(0), any::Op::Lists(lists::Op { steps: (0..nodes).map(step).collect() }))
    };
    let requests = (1..=transactions as u64).map(append).collect();
    explore(&BoundedModel::<Tampered<AtomicCommit>> { nodes, config: Setup::right(config), requests, budget, limits })
}
