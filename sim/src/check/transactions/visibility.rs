//! Decides the levels that say which transactions a read must see.
//!
//! If a transaction is visible to a read and wrote its key, then its version is no later than the
//! one that was read. A history satisfies the level if these constraints and the known dependencies
//! have no cycle (Biswas, Enea 2019, "On the Complexity of Checking Transactional Consistency").
//!
//! There may be quadratically many constraints, so they are added lazily:
//! - All transactions are kept in one order, which is close to real time.
//! - Only a writer between a read's source and its reader can contradict that order. The search for
//!   visible transactions stops at the first of them.
//! - Each contradiction becomes an edge, until the order has none or an edge closes a cycle.

use batsat::{Lit, Var};
use petgraph::visit::EdgeRef;

use super::Analysis;
use super::acyclic::{Acyclic, STEPS_PER_EDGE};
use super::anomaly::{Anomaly, Scope, Shape};
use super::cycles;
use super::decision::{Decision, Violation};
use super::graph::{Edge, Kind, Link};
use super::observations::{Observations, Read};
use super::orders::MAX_CYCLES;
use super::report::{Case, Evidence};
use crate::check::linearizable::{Budget, Reason};
use crate::check::packed::PackedSort;
use crate::check::work::Work;

/// Number of steps that a round takes for each version and each read, besides its searches.
const STEPS_PER_ITEM: u64 = 32;

/// The transactions that a read must see.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Visibility {
    /// Those that earlier reads of its transaction observed.
    EarlierReads,
    /// Those that any read of its transaction observed.
    Reads,
    /// These, and transitively those that they observed.
    Causes,
    /// The same, where a transaction also observes the earlier ones of its process.
    CausesAndSessions,
    /// Those on which its transaction depends transitively, by wr and ww.
    Dependencies,
}

/// A read must see a version of its key, which is therefore no later than the one that it read.
#[derive(Clone, Copy)]
struct Constraint {
    reader: u32,
    read: Read,
    visible: u32,
}

/// Why no order was found.
enum Stop {
    /// The version that this read must see is known to be later than the one that it read.
    Stale(Constraint),
    /// These constraints form a cycle with known dependencies.
    Cycle(Vec<Constraint>),
    Exhausted(Reason),
}

impl From<Reason> for Stop {
    fn from(reason: Reason) -> Stop {
        Stop::Exhausted(reason)
    }
}

/// Decides a history that is read committed, and has no cycle of ww, wr and the order of processes
/// if that order matters.
pub(super) fn decide(analysis: &Analysis<'_>, visibility: Visibility, budget: Budget) -> Decision {
    let observations = analysis.facts.observations();
    let Some(mut search) = Search::new(analysis, &observations, visibility, budget) else {
        return Decision::NothingFound;
    };
    let evidence = match search.order(false) {
        Ok(()) if visibility != Visibility::Dependencies => return Decision::Holds,
        // More is visible once all versions are ordered. Only the success of one order is a proof.
        Ok(()) => match search.order(true) {
            Ok(()) => return Decision::Holds,
            Err(Stop::Exhausted(reason)) => return Decision::Exhausted(reason),
            Err(Stop::Stale(_) | Stop::Cycle(_)) => return Decision::NothingFound,
        },
        Err(Stop::Exhausted(reason)) => return Decision::Exhausted(reason),
        Err(Stop::Stale(constraint)) => Evidence::Cycle(analysis.facts.explain(&search.stale_cycle(constraint))),
        Err(Stop::Cycle(constraints)) => Evidence::NoOrder(search.cases(analysis, &constraints)),
    };
    let skew = Anomaly::Cycle(Scope::Data, Shape::GSingle);
    let (name, gist, source) = match visibility {
        Visibility::EarlierReads => ("OTV", "an observed transaction vanishes", "Bailis et al. 2013"),
        Visibility::Reads => ("fractured read", "a transaction saw only some writes of another", "Bailis et al. 2014"),
        Visibility::Causes | Visibility::CausesAndSessions => {
            ("causality violation", "a read missed a causally preceding write", "Cerone, Bernardi, Gotsman 2015")
        }
        Visibility::Dependencies => (skew.name(), skew.gist(), skew.source()),
    };
    Decision::Violated(Violation { name, gist, source, evidence })
}

/// How a visible transaction was reached.
#[derive(Clone, Copy)]
struct Reached {
    /// The number of the search.
    search: u64,
    /// The next dependency on the way to the reader.
    link: Link,
    /// The index of the first read that observed it.
    since: usize,
}

struct Search<'a> {
    observations: &'a Observations,
    visibility: Visibility,
    order: Acyclic,
    /// For each transaction: the dependencies other than wr that make transactions visible to it.
    inherited: Vec<Vec<Link>>,
    /// The constraints that are edges of the order, by the number of their variable.
    constraints: Vec<Constraint>,
    reached: Vec<Option<Reached>>,
    search: u64,
    work: Work,
}

impl<'a> Search<'a> {
    fn new(
        analysis: &Analysis<'_>,
        observations: &'a Observations,
        visibility: Visibility,
        budget: Budget,
    ) -> Option<Search<'a>> {
        let mut inherited = vec![Vec::new(); analysis.times.len()];
        let mut known = Vec::new();
        for edge in analysis.graph.graph.edge_references() {
            let (from, to, edge) = (edge.source().index() as u32, edge.target().index() as u32, *edge.weight());
            if matches!(edge.kind, Kind::Ww | Kind::Wr) {
                known.push((from, to));
            }
            if edge.kind == Kind::Ww && visibility == Visibility::Dependencies {
                inherited[to as usize].push(Link { from, to, edge });
            }
        }
        for (to, previous) in (0..).zip(&observations.previous) {
            if let (Some(from), Visibility::CausesAndSessions) = (*previous, visibility) {
                known.push((from, to));
                inherited[to as usize].push(Link { from, to, edge: Edge::order(Kind::Process) });
            }
        }
        let ranks: Vec<u64> = analysis.times.iter().map(|(invoked, completed)| completed.unwrap_or(*invoked)).collect();
        let (order, reached, work) = (Acyclic::new(&ranks, &known)?, vec![None; ranks.len()], analysis.work(budget));
        Some(Search { observations, visibility, order, inherited, constraints: Vec::new(), reached, search: 0, work })
    }

    /// Adds constraints until the order contradicts none. If `assume_ww`, each writer depends on
    /// the previous writer of its key in the order.
    fn order(&mut self, assume_ww: bool) -> Result<(), Stop> {
        loop {
            let versions = self.ordered_versions()?;
            if assume_ww {
                self.assume_ww(&versions);
            }
            let first = self.constraints.len();
            for reader in 0..self.observations.reads.len() as u32 {
                self.examine(reader, &versions)?;
            }
            if self.constraints.len() == first {
                return Ok(());
            }
            for number in first..self.constraints.len() {
                let Link { from, to, .. } = self.ww(self.constraints[number]);
                let added = self.order.add(from, to, Lit::new(Var::unsafe_from_idx(number as u32), true));
                let constraint = |edge: &Lit| self.constraints[edge.var().idx() as usize];
                added.map_err(|cycle| Stop::Cycle(cycle.iter().map(constraint).collect()))?;
                self.work.scan(self.order.take_steps())?;
            }
            if (self.constraints.len() * 4 * size_of::<Constraint>()) as u64 > self.work.bytes {
                return Err(Reason::Bytes.into());
            }
        }
    }

    /// Returns for each key the place of each writer in the order, with its version, sorted.
    fn ordered_versions(&mut self) -> Result<Vec<Vec<(u32, u32)>>, Reason> {
        let mut keys = Vec::new();
        for versions in self.observations.keys() {
            let mut placed: Vec<_> = versions.map(|(version, writer)| (self.order.place(writer), version)).collect();
            self.work.scan(STEPS_PER_ITEM * (1 + placed.len() as u64))?;
            placed.packed_sort_by_key(|&(place, _)| place);
            keys.push(placed);
        }
        Ok(keys)
    }

    fn assume_ww(&mut self, versions: &[Vec<(u32, u32)>]) {
        self.inherited.iter_mut().for_each(Vec::clear);
        for (key, placed) in (0..).zip(versions) {
            for pair in placed.windows(2) {
                let link =
                    self.ww(Constraint { reader: 0, read: Read { key, version: pair[1].1 }, visible: pair[0].1 });
                self.inherited[link.to as usize].push(link);
            }
        }
    }

    /// Records a constraint for each read of a transaction that contradicts the order.
    fn examine(&mut self, reader: u32, versions: &[Vec<(u32, u32)>]) -> Result<(), Stop> {
        let observations = self.observations;
        let reads = &observations.reads[reader as usize];
        self.work.scan(STEPS_PER_ITEM * (1 + reads.len() as u64))?;
        let between = |read: &Read| {
            let placed = versions[read.key as usize].as_slice();
            let source = observations.writer(read.key, read.version).map(|writer| self.order.place(writer));
            let later = &placed[placed.partition_point(|&(place, _)| Some(place) <= source)..];
            &later[..later.partition_point(|&(place, _)| place < self.order.place(reader))]
        };
        let suspects: Vec<&[(u32, u32)]> = reads.iter().map(between).collect();
        let Some(bound) = suspects.iter().filter_map(|placed| Some(placed.first()?.0)).min() else { return Ok(()) };
        let steps = self.find_visible(reader, bound);
        self.work.scan(steps)?;
        for (index, (&read, placed)) in reads.iter().zip(suspects).enumerate() {
            self.work.scan(placed.len() as u64)?;
            let is_visible = |version: &u32| {
                let reached = observations.writer(read.key, *version).and_then(|writer| self.reached(writer));
                reached.is_some_and(|reached| self.visibility != Visibility::EarlierReads || reached.since < index)
            };
            let Some(visible) = placed.iter().rev().map(|&(_, version)| version).find(is_visible) else { continue };
            let constraint = Constraint { reader, read, visible };
            if read.version == 0 || observations.of_lists {
                return Err(Stop::Stale(constraint));
            }
            self.constraints.push(constraint);
        }
        Ok(())
    }

    fn reached(&self, transaction: u32) -> Option<Reached> {
        self.reached[transaction as usize].filter(|reached| reached.search == self.search)
    }

    /// Marks the transactions from a place on that are visible to a reader. Returns the steps.
    fn find_visible(&mut self, reader: u32, bound: u32) -> u64 {
        self.search += 1;
        let (observations, order, search) = (self.observations, &self.order, self.search);
        let is_late = |link: &Link| order.place(link.from) >= bound;
        let (mut queue, mut next, mut edges) = (vec![reader], 0, 0);
        while let Some(&to) = queue.get(next).filter(|_| next == 0 || self.visibility >= Visibility::Causes) {
            next += 1;
            let (reads, inherited) = (&observations.reads[to as usize], &self.inherited[to as usize]);
            edges += 1 + reads.len() + inherited.len();
            let observed = reads.iter().enumerate().flat_map(|(index, &read)| {
                observations.sources(to, read).take_while(is_late).map(move |link| (link, index))
            });
            for (link, since) in observed.chain(inherited.iter().copied().filter(is_late).map(|link| (link, 0))) {
                edges += 1;
                let reached = &mut self.reached[link.from as usize];
                if link.from != reader && reached.is_none_or(|reached| reached.search != search) {
                    *reached = Some(Reached { search, link, since });
                    queue.push(link.from);
                }
            }
        }
        STEPS_PER_EDGE * edges as u64
    }

    fn writer(&self, key: u32, version: u32) -> u32 {
        self.observations.writer(key, version).expect("the version is not the initial one")
    }

    /// Returns the dependency that a constraint requires.
    fn ww(&self, Constraint { read: Read { key, version }, visible, .. }: Constraint) -> Link {
        let edge = Edge::data(Kind::Ww, key, visible, version);
        Link { from: self.writer(key, visible), to: self.writer(key, version), edge }
    }

    /// Returns the cycle that exists if the visible version is later than the one that was read.
    fn stale_cycle(&mut self, Constraint { reader, read: Read { key, version }, visible }: Constraint) -> Vec<Link> {
        let writer = self.writer(key, visible);
        self.find_visible(reader, 0);
        let first = self.reached(writer);
        let path = std::iter::successors(first, |reached| self.reached(reached.link.to)).map(|reached| reached.link);
        path.chain([Link { from: reader, to: writer, edge: Edge::data(Kind::Rw, key, version, visible) }]).collect()
    }

    /// Returns a cycle for the violation of each constraint, and one for the case that all hold.
    fn cases(&mut self, analysis: &Analysis<'_>, constraints: &[Constraint]) -> Vec<Case> {
        let facts = analysis.facts;
        let mut cases = Vec::new();
        for &constraint @ Constraint { read, visible, .. } in constraints.iter().take(MAX_CYCLES - 1) {
            let order = vec![facts.values(read.key, read.version, visible)];
            cases.push(Case { order, cycle: facts.explain(&self.stale_cycle(constraint)) });
        }
        let (mut graph, mut order) = (analysis.graph.clone(), Vec::new());
        for &constraint in constraints {
            let Link { from, to, edge } = self.ww(constraint);
            graph.link(from, to, edge);
            order.push(facts.values(edge.key, edge.from, edge.to));
        }
        let widest = if self.visibility == Visibility::CausesAndSessions { Scope::Session } else { Scope::Data };
        let is_forbidden =
            |anomaly| matches!(anomaly, Anomaly::Cycle(scope, Shape::G0 | Shape::G1c) if scope <= widest);
        let cycle = cycles::smallest(&graph, &analysis.times, &is_forbidden);
        cases.extend(cycle.map(|cycle| Case { order, cycle: facts.explain(&cycle) }));
        cases
    }
}
