//! Everything that is known about a history without a search.

use super::anomaly::Anomaly;
use super::cycles::cycles;
use super::explain::Facts;
use super::graph::{Graph, Kind, Link};
use super::history::{Op, TransactionId};
use super::level::Level;
use super::prepare::{Fate, Prepared};
use super::report::{Ambiguous, Evidence, Findings, Report};
use super::search::Times;
use crate::base::sorted::Map;
use crate::check::linearizable::Budget;
use crate::check::work::Work;

/// What a search may use for each edge of the graph, in addition to its budget. Long histories need
/// a search even if they are easy.
const PER_EDGE: Budget = Budget { states: 64, bytes: 1_024 };

/// The dependencies of a history, and the anomalies among them.
pub struct Analysis<'a> {
    pub(super) facts: &'a dyn Facts,
    pub(super) graph: Graph,
    pub(super) times: Times,
    pub(super) findings: Findings,
    /// Levels for which the absence of anomalies proves nothing.
    pub(super) open: Vec<Level>,
    revealed: Vec<TransactionId>,
    left_out: Vec<Ambiguous>,
}

impl<'a> Analysis<'a> {
    /// Adds the orders of processes and of real time to a graph, and finds its cycles.
    pub(super) fn new<O: Op>(
        prepared: &Prepared<'_, O>,
        facts: &'a dyn Facts,
        mut graph: Graph,
        findings: Findings,
        open: Vec<Level>,
        left_out: Vec<Ambiguous>,
    ) -> Analysis<'a> {
        graph.timeline(Kind::RealTime, &prepared.timeline());
        prepared.sessions(|session| graph.timeline(Kind::Process, session));
        let times = (0..).zip(prepared.history).map(|(at, transaction)| (transaction.invoked, prepared.completed(at)));
        let revealed = prepared.history.iter().zip(&prepared.fates).filter(|(_, fate)| **fate == Fate::Revealed);
        let revealed = revealed.map(|(transaction, _)| transaction.id).collect();
        Analysis { facts, graph, times: times.collect(), findings, open, revealed, left_out }.with_cycles()
    }

    fn with_cycles(mut self) -> Analysis<'a> {
        let mut smallest: Map<Anomaly, Vec<Link>> = Map::new();
        cycles(&self.graph, &self.times, &mut |anomaly, cycle| {
            let best = smallest.get_or_insert_with(anomaly, || cycle.clone());
            if cycle.len() < best.len() {
                *best = cycle;
            }
        });
        for (anomaly, cycle) in smallest {
            self.findings.add(anomaly, || Evidence::Cycle(self.facts.explain(&cycle)));
        }
        self
    }

    /// Returns the report with these findings and open levels.
    pub(super) fn report(&self, findings: Findings, open: &[Level]) -> Report {
        Report {
            findings: findings.into_vec(),
            open: if self.left_out.is_empty() { open } else { &Level::ALL }.to_vec(),
            revealed: self.revealed.clone(),
            left_out: self.left_out.clone(),
            exhausted: None,
        }
    }

    /// Returns the work that one search may do.
    pub(super) fn work(&self, budget: Budget) -> Work {
        let edges = self.graph.graph.edge_count() as u64;
        Work::new(Budget {
            states: budget.states.saturating_add(PER_EDGE.states * edges),
            bytes: budget.bytes.saturating_add(PER_EDGE.bytes * edges),
        })
    }
}
