//! Searches for an order of versions, where what clients saw leaves it open.
//!
//! - For two versions of a key, one comes first. Then the writer of the other depends on its writer
//!   (ww), and on all that have read it (rw). A history satisfies a level if some choices make no
//!   cycle that the level forbids. These are the constraints of Cobra (Tan et al. 2020) and PolySI
//!   (Huang et al. 2023).
//! - A solver makes the choices; [`Acyclic`] tells it which of them make a cycle.
//! - It is asked only about versions that are in the way. The order in which [`Acyclic`] keeps all
//!   transactions decides about the rest, and is itself the proof: everything agrees with it.
//! - Snapshot isolation has two moments for each transaction, since only cycles without adjacent rw
//!   count (Cerone, Gotsman 2016): its snapshot comes before its commit; ww and wr lead from a
//!   commit to a snapshot, rw from a snapshot to a commit.

use std::cell::Cell;
use std::rc::Rc;

use batsat::theory::TheoryArg;
use batsat::{BasicCallbacks, Lit, Solver, SolverInterface, SolverOpts, Theory, lbool};
use petgraph::visit::EdgeRef;

use super::acyclic::Acyclic;
use super::anomaly::{Anomaly, Scope};
use super::explain::Facts;
use super::graph::{Edge, Graph, Kind};
use super::level::Level;
use super::prepare::Version;
use super::report::{Case, Evidence, Report};
use super::search::Times;
use super::{Analysis, cycles, proof};
use crate::base::sort::CompactSort;
use crate::check::intern::Table;
use crate::check::linearizable::{Budget, Reason};
use crate::check::packed::PackedSort;
use crate::check::work::Work;

/// Number of steps of the solver for each variable that it assigns, and for each conflict.
const STEPS_PER_ASSIGNMENT: u64 = 32;
const STEPS_PER_CONFLICT: u64 = 1_024;

/// Number of steps to sort a version or a choice.
const STEPS_PER_ITEM: u64 = 32;

/// Approximate memory of a variable, and of a clause without its literals.
const BYTES_PER_VARIABLE: u64 = 160;
const BYTES_PER_CLAUSE: u64 = 48;

/// Maximum number of cycles in a proof that there is no order. With more, the last ones are left
/// out.
pub(super) const MAX_CYCLES: usize = 6;

/// One version of a key comes before another.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Choice {
    pub(super) key: u32,
    /// The index of the earlier version in those of its key.
    pub(super) earlier: u32,
    pub(super) later: u32,
}

/// The result of a search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Answer {
    /// There is an order.
    Possible,
    /// There is none: each choice of all has one of these within it, and each makes a cycle.
    Impossible(Vec<Vec<Choice>>),
    /// The search has ended without a result.
    Unknown,
    /// The budget has run out.
    Exhausted(Reason),
}

/// Decides the levels that are open, the strongest first, until `wanted` is proven. Each may spend
/// the budget. Calls `so_far` before each search.
pub(super) fn decide(
    analysis: &Analysis<'_>,
    wanted: Option<Level>,
    budget: Budget,
    so_far: &mut dyn FnMut(&Report),
) -> Report {
    let Analysis { facts, graph, times, findings, .. } = analysis;
    let (mut open, mut exhausted) = (analysis.open.clone(), None);
    let mut violated: Vec<(Level, Evidence)> = Vec::new();
    let report = |violated: &[(Level, Evidence)], open: &[Level]| {
        let mut found = findings.clone();
        violated.iter().for_each(|(level, evidence)| found.add(Anomaly::NoOrder(*level), || evidence.clone()));
        analysis.report(found, open)
    };
    let mut keys = None;
    // Repeatable read forbids the same as serializability, and the levels below need no order.
    for level in Level::ALL.into_iter().rev().filter(|level| *level > Level::RepeatableRead) {
        let is_proven = |level: Level| {
            let proves = |other: Level| other.implies(level) && !open.contains(&other) && !findings.violate(other);
            Level::ALL.into_iter().any(proves)
        };
        if is_proven(level) || wanted.is_some_and(is_proven) || findings.violate(level) {
            continue;
        }
        so_far(&report(&violated, &open));
        let keys = keys.get_or_insert_with(|| facts.open());
        match search(graph, times, keys, level, analysis.work(budget)) {
            Answer::Possible => open.retain(|other| *other != level),
            Answer::Impossible(cycles) => {
                let case = |cycle: &Vec<Choice>| case(*facts, graph, times, keys, cycle, level);
                let cases: Vec<Case> = cycles.iter().filter_map(case).collect();
                // What violates a weaker level says it all.
                violated.retain(|(stronger, _)| !stronger.implies(level));
                violated.push((level, Evidence::NoOrder(cases)));
            }
            Answer::Unknown => {}
            Answer::Exhausted(reason) => exhausted = Some(reason),
        }
    }
    Report { exhausted, ..report(&violated, &open) }
}

/// Returns what follows from some choices: the smallest cycle that the level forbids.
fn case(
    known: &dyn Facts,
    graph: &Graph,
    times: &Times,
    keys: &[(u32, Vec<Version>)],
    choices: &[Choice],
    level: Level,
) -> Option<Case> {
    let mut graph = graph.clone();
    let mut order = Vec::new();
    for &Choice { key, earlier, later } in choices {
        let (key, versions) = &keys[key as usize];
        let [earlier, later] = [earlier, later].map(|at| &versions[at as usize]);
        let edge = |kind| Edge::data(kind, *key, earlier.version, later.version);
        graph.link(earlier.writer, later.writer, edge(Kind::Ww));
        earlier.readers.iter().for_each(|reader| graph.link(*reader, later.writer, edge(Kind::Rw)));
        order.push(known.values(*key, earlier.version, later.version));
    }
    let smallest = cycles::smallest(&graph, times, &|anomaly| level.forbids(anomaly));
    Some(Case { order, cycle: known.explain(&smallest?) })
}

/// Searches for an order of the versions of some keys that makes no cycle which the level forbids.
/// What is known must make none.
fn search(graph: &Graph, times: &Times, keys: &[(u32, Vec<Version>)], level: Level, work: Work) -> Answer {
    let moments = Moments { snapshots: level.has_snapshots() };
    let known = moments.known(graph, level.scope());
    let Some(graph) = Acyclic::new(&moments.ranks(graph, times), &known) else { return Answer::Unknown };
    let exhausted = Rc::new(Cell::new(None));
    let mut callbacks = BasicCallbacks::new();
    let seen = Rc::clone(&exhausted);
    callbacks.set_stop(move || seen.get().is_some());
    // A slow decay halves the time of large histories.
    let options = SolverOpts { var_decay: 0.99, ..SolverOpts::default() };
    let mut solver = Solver::new(options, callbacks);
    let (choices, levels, cycles) = Default::default();
    let mut orders = Orders { moments, keys, graph, choices, done: 0, levels, cycles, work, bytes: 0, exhausted };
    let mut known: Table<[u32; 3], bool> = Table::default();
    loop {
        let answer = solver.solve_limited_th(&mut orders, &[]);
        if answer == lbool::FALSE {
            return Answer::Impossible(orders.proof(work));
        }
        let open = orders.against_the_order();
        if let Some(reason) = orders.exhausted.get() {
            return Answer::Exhausted(reason);
        } else if answer != lbool::TRUE {
            return Answer::Unknown;
        }
        if open.is_empty() {
            return Answer::Possible;
        }
        let before = orders.choices.len();
        for choice in open {
            let Choice { key, earlier, later } = choice;
            let other = Choice { key, earlier: later, later: earlier };
            if !std::mem::replace(known.at([key, earlier.min(later), earlier.max(later)]), true) {
                // The solver tries first that a variable is false: that the order is as it was.
                orders.choices.push(other);
                solver.new_var_default();
                if orders.charge(STEPS_PER_ASSIGNMENT, BYTES_PER_VARIABLE) {
                    break;
                }
            }
        }
        if orders.choices.len() == before {
            return Answer::Unknown; // All of them were chosen, so there is nothing more to ask.
        }
    }
}

/// The moments of transactions that come before each other: one for each, or two.
#[derive(Clone, Copy)]
struct Moments {
    snapshots: bool,
}

impl Moments {
    fn snapshot(self, transaction: u32) -> u32 {
        if self.snapshots { 2 * transaction } else { transaction }
    }

    fn commit(self, transaction: u32) -> u32 {
        if self.snapshots { 2 * transaction + 1 } else { transaction }
    }

    /// Returns a rank for each moment, by real time: most databases are in this order, or nearly.
    fn ranks(self, graph: &Graph, times: &Times) -> Vec<u64> {
        let nodes = graph.graph.node_count() as u32;
        let mut ranks = vec![0; if self.snapshots { 2 * nodes as usize } else { nodes as usize }];
        for (transaction, &(invoked, completed)) in (0..).zip(times) {
            ranks[self.snapshot(transaction) as usize] = invoked;
            ranks[self.commit(transaction) as usize] = completed.unwrap_or(invoked);
        }
        ranks
    }

    /// Returns what is known to come before what.
    fn known(self, graph: &Graph, scope: Scope) -> Vec<(u32, u32)> {
        let mut known: Vec<(u32, u32)> = Vec::new();
        for edge in graph.graph.edge_references() {
            let weight = edge.weight();
            if !scope.allows(weight.kind) {
                continue;
            }
            let [from, to] = [edge.source(), edge.target()].map(|node| node.index() as u32);
            let reads = weight.kind == Kind::Rw;
            // A relay stands between transactions. The edges behind those of an rw name a version.
            let commits = reads || weight.kind == Kind::Via && weight.to > 0;
            let from =
                if reads || !graph.is_transaction(edge.source()) { self.snapshot(from) } else { self.commit(from) };
            let to = if commits && graph.is_transaction(edge.target()) { self.commit(to) } else { self.snapshot(to) };
            known.push((from, to));
        }
        if self.snapshots {
            let nodes = graph.graph.node_indices().filter(|node| graph.is_transaction(*node));
            known.extend(nodes.map(|node| (2 * node.index() as u32, 2 * node.index() as u32 + 1)));
        }
        known
    }
}

/// The choices that the solver has made, and their cycles.
struct Orders<'a> {
    moments: Moments,
    keys: &'a [(u32, Vec<Version>)],
    graph: Acyclic,
    /// What each variable stands for, if it is true. If it is false, the other version is earlier.
    choices: Vec<Choice>,
    /// Number of choices of the solver that are in the graph.
    done: usize,
    /// For each level of the solver: the number of choices and of edges before.
    levels: Vec<(usize, usize)>,
    /// The choices that make a cycle together.
    cycles: Vec<Vec<Lit>>,
    work: Work,
    /// The approximate memory of the solver.
    bytes: u64,
    /// Tells the solver to stop.
    exhausted: Rc<Cell<Option<Reason>>>,
}

impl Orders<'_> {
    fn choice(&self, made: Lit) -> Choice {
        let Choice { key, earlier, later } = self.choices[made.var().idx() as usize];
        if made.sign() { Choice { key, earlier, later } } else { Choice { key, earlier: later, later: earlier } }
    }

    /// Adds the dependencies of a choice.
    fn add(&mut self, made: Lit) -> Result<(), Vec<Lit>> {
        let keys = self.keys;
        let Choice { key, earlier, later } = self.choice(made);
        let versions = &keys[key as usize].1;
        let (earlier, writer) = (&versions[earlier as usize], versions[later as usize].writer);
        self.graph.add(self.moments.commit(earlier.writer), self.moments.snapshot(writer), made)?;
        for &reader in earlier.readers.iter().filter(|reader| **reader != writer) {
            if self.charge(0, 0) {
                break;
            }
            self.graph.add(self.moments.snapshot(reader), self.moments.commit(writer), made)?;
        }
        Ok(())
    }

    /// Returns the choices that the order of all transactions makes, and that contradict it: the
    /// later version was written before somebody read the earlier one, or before that was
    /// committed. Returns none if the budget runs out.
    fn against_the_order(&mut self) -> Vec<Choice> {
        let mut open = Vec::new();
        // There may be a choice for each pair of a version and an access.
        let most = (self.work.steps() / STEPS_PER_ITEM).min(self.work.bytes / size_of::<Choice>() as u64);
        let mut accesses = 0;
        for (key, (_, versions)) in (0..).zip(self.keys) {
            let commit = |at: u32| self.graph.place(self.moments.commit(versions[at as usize].writer));
            let snapshot = |at: u32| self.graph.place(self.moments.snapshot(versions[at as usize].writer));
            let mut order: Vec<u32> = (0..versions.len() as u32).collect();
            order.packed_sort_by_key(|&at| commit(at));
            let mut choose = |earlier: u32, later: u32| {
                open.push(Choice { key, earlier, later });
                open.len() as u64 <= most
            };
            for (place, &at) in order.iter().enumerate() {
                let before = order[..place].iter().rev();
                _ = before.take_while(|&&other| commit(other) > snapshot(at)).all(|&other| choose(other, at));
                let Version { readers, .. } = &versions[at as usize];
                accesses += 1 + readers.len();
                let read = readers.iter().map(|&reader| (self.graph.place(self.moments.snapshot(reader)), reader));
                for (read, reader) in read {
                    let after = order[place + 1..].iter().take_while(|&&other| commit(other) < read);
                    let mut others = after.filter(|&&other| versions[other as usize].writer != reader);
                    _ = others.all(|&other| choose(at, other));
                }
            }
        }
        let excess = if open.len() as u64 > most { size_of_val(open.as_slice()) } else { 0 };
        if self.charge(STEPS_PER_ITEM * (accesses + open.len()) as u64, excess as u64) {
            return Vec::new();
        }
        open.packed_sort_by_key(|choice| (choice.key, (choice.earlier, choice.later)));
        open.dedup();
        open
    }

    /// Counts some steps and some memory. Returns whether the budget has run out.
    fn charge(&mut self, steps: u64, bytes: u64) -> bool {
        self.bytes += bytes;
        let spent = self.work.scan(steps + self.graph.take_steps());
        let fits = if self.bytes > self.work.bytes { Err(Reason::Bytes) } else { Ok(()) };
        self.exhausted.set(self.exhausted.get().or(spent.and(fits).err()));
        self.exhausted.get().is_some()
    }

    /// Returns few cycles, such that every order has one of them.
    fn proof(&self, work: Work) -> Vec<Vec<Choice>> {
        let mut left = proof::minimize(&self.cycles, self.choices.len(), work);
        left.compact_sort_by_key(|cycle| cycle.len());
        let told = left.into_iter().take(MAX_CYCLES);
        told.map(|cycle| cycle.iter().map(|&made| self.choice(made)).collect()).collect()
    }
}

impl Theory for Orders<'_> {
    fn final_check(&mut self, acts: &mut TheoryArg<'_>) {
        self.partial_check(acts);
    }

    fn create_level(&mut self) {
        self.levels.push((self.done, self.graph.chosen()));
    }

    fn pop_levels(&mut self, count: usize) {
        let rest = self.levels.len() - count;
        if let Some(&(done, edges)) = self.levels.get(rest) {
            self.done = done;
            self.graph.undo(edges);
            self.levels.truncate(rest);
        }
    }

    fn n_levels(&self) -> usize {
        self.levels.len()
    }

    fn partial_check(&mut self, acts: &mut TheoryArg<'_>) {
        while let Some(&made) = acts.model().get(self.done) {
            if self.charge(STEPS_PER_ASSIGNMENT, 0) {
                return;
            }
            if let Err(cycle) = self.add(made) {
                let excluded: Vec<Lit> = cycle.iter().map(|made| !*made).collect();
                self.charge(STEPS_PER_CONFLICT, BYTES_PER_CLAUSE + 2 * size_of_val(cycle.as_slice()) as u64);
                self.cycles.push(cycle);
                acts.raise_conflict(&excluded, true);
                return;
            }
            self.done += 1;
        }
    }

    fn explain_propagation(&mut self, _: Lit) -> &[Lit] {
        unreachable!("nothing is propagated")
    }
}
