//! Bounded models of the Synod, to be explored exhaustively: one decree, and a few clients that
//! propose different values for it.

use shaketable_protocols::tamper::{Setup, Tampered};
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::time::Span;
use shaketable_sim::explore::{BoundedModel, Budget, Explored, Limits, explore};
use shaketable_sim::protocol::Bug;
use shaketable_sim::spec::any::{self, Any};
use shaketable_sim::spec::consensus;

use super::Synod;
use super::bugs::{Planted, planted};
use super::config::{Config, Learners};

/// The size of a bounded model. Acceptors report what they accept only to the proposer: the state
/// of the other learners would multiply the number of states, and they learn nothing that they
/// cannot learn by proposing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Small {
    /// Number of nodes.
    pub nodes: usize,
    /// Number of nodes that a client sends a proposal to: the first ones, with one client each.
    pub proposers: usize,
    /// The faults that may happen. When a retry timer fires, its proposer makes another attempt.
    pub budget: Budget,
    /// Limits of the exploration.
    pub limits: Limits,
}

/// Explores a bounded model of the Synod, correct or with one of its planted bugs.
///
/// # Panics
/// If the bug belongs to another protocol, or there are more proposers than nodes.
#[inline] // Compiled only in crates that call it.
pub fn explore_small(small: &Small, bug: Option<&'static Bug>) -> Explored {
    assert!(small.proposers <= small.nodes, "each proposer is a node");
    let config = Config::new((Span::millis(1), Span::millis(2)), Learners::Proposer);
    let how = bug.map(|bug| planted(bug.name).expect("the Synod is explored with bugs of its own"));
    let propose = |index| {
        let op = consensus::Op { key: Key::at(0), propose: index as u64 + 1 };
        (NodeId::at(index), any::Op::Consensus(op))
    };
    let requests = (0..small.proposers).map(propose).collect();
    let Small { nodes, budget, limits, .. } = *small;
    let config = match how {
        None => Setup::right(config),
        Some(Planted::Rules(rules)) => Setup::right(config.with_rules(rules)),
        Some(Planted::Effects(tamper)) => Setup { inner: config, tamper },
    };
    explore(&BoundedModel::<Tampered<Synod<Any>>> { nodes, config, requests, budget, limits })
}
