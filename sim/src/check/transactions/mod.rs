//! The isolation checker: finds the isolation levels that a history of transactions on several
//! objects satisfies.
//!
//! A transaction *depends* on another if it wrote the next version of an object (ww), read what
//! that one wrote (wr), or wrote the version after one that it had read (rw).
//! - Adya, Liskov and O'Neil (2000, "Generalized Isolation Level Definitions") define levels by the
//!   cycles of this graph that each forbids.
//! - Kingsbury and Alvaro (2020, "Elle: Inferring Isolation Anomalies from Experimental
//!   Observations") infer the graph from what clients saw. If every value is written once, a read
//!   reveals the write that it depends on; if objects are lists, it reveals the order of versions,
//!   too.
//! - [`Level`] has the levels, [`Anomaly`] the anomalies, each with its source.
//!
//! ```
//! use shaketable_sim::check::transactions::*;
//! // Each read the other's key as it was before: write skew, which snapshot isolation allows.
//! let skew = |id, reads, writes| Transaction {
//!     id: TransactionId(id),
//!     process: Process(id),
//!     ops: vec![
//!         ListOp::Read { key: Key(reads), list: Some(vec![]) },
//!         ListOp::Append { key: Key(writes), value: Value(id) },
//!     ],
//!     invoked: id,
//!     outcome: Outcome::Committed { completed: 10 + id },
//! };
//! let report = check_lists(&[skew(1, 1, 2), skew(2, 2, 1)])?;
//! assert_eq!(report.verdict(Level::StrongSnapshotIsolation), Verdict::Holds);
//! assert!(matches!(report.verdict(Level::Serializable), Verdict::Violated(_)));
//! assert_eq!(report.findings()[0].anomaly.name(), "G2-item");
//! # Ok::<(), Error>(())
//! ```
//!
//! # What a result proves
//!
//! *An anomaly is real.* Whatever the database did inside, a history with an anomaly satisfies none
//! of the levels that forbid it: the evidence was seen, or follows for every order of versions, or
//! would need something that those levels forbid as well. This requires:
//! - Keys are empty at first. If one of yours is not, begin the history with a transaction that
//!   writes its initial value.
//! - Processes are sequential. An [`Error`] says where they are not.
//! - Values are unique on their keys. A key that violates this is [left out](Report::left_out).
//!
//! *The absence of anomalies* proves that a level holds, with these exceptions:
//! - If a key is left out, nothing is proven.
//! - If lists contradict each other, read uncommitted is not proven.
//! - Where nobody saw the order of some versions, a solver looks for one that a level allows. It
//!   stops after some billions of steps.
//!
//! *Unknown outcomes.* A transaction that may have committed did, if one that committed read from
//! it. Otherwise it is left out, as it can be left out of any explanation of the rest. It comes
//! before no other in real time or in its process, since it may take effect at any later time.
//!
//! # Cost
//!
//! O(n log n) in time and O(n) in memory, where n counts operations and the elements of lists that
//! were read, whatever the number of clients and whatever they saw. Cycles are detected exactly.
//! The search for the *smallest* visits a number of edges that is linear in the graph, for each
//! name.
//!
//! Where the order of versions is open, the problem is NP-complete (Papadimitriou 1979). Real
//! histories are far from the worst case: almost all versions are in the order of real time.
//!
//! # Deviations
//!
//! - There are no predicates, so repeatable read (PL-2.99) forbids the same as serializability.
//! - For Adya, Liskov and O'Neil (2000), a transaction that does not see its own writes is no
//!   history at all. Here, as in Elle, it is [`Anomaly::Internal`], and forbidden from repeatable
//!   read and snapshot isolation on.
//! - Lists that contradict each other are not used for an order of versions, as any of them may be
//!   the wrong one. So fewer anomalies may be found for levels below those that this violates.
//! - Elle has a transitive reduction of real time. This has a chain that all transactions share:
//!   fewer edges, the same cycles.

mod acyclic;
mod analysis;
mod anomaly;
mod clients;
mod cycles;
mod decision;
mod error;
mod explain;
mod graph;
mod history;
mod isolation;
mod keys;
mod level;
mod lists;
mod lists_alone;
mod observations;
mod orders;
mod prepare;
mod proof;
mod registers;
mod report;
mod scratch;
mod search;
mod text;
mod visibility;

pub use analysis::Analysis;
pub use anomaly::{Anomaly, Scope, Shape};
pub use clients::of_clients;
pub(crate) use clients::violation;
pub use decision::{Decision, Violation};
pub use error::{Assumption, Error};
pub use history::{Key, ListOp, Outcome, Process, RegisterOp, Transaction, TransactionId, Value};
pub use isolation::Isolation;
pub use level::Level;
pub use report::{Ambiguous, Basis, Case, Dependency, Evidence, Excerpt, Fault, Finding, Report, Seen, Step, Verdict};
pub use text::{Names, Numbers};

use super::linearizable::Budget;
use graph::Graph;
use prepare::{Prepared, without_ambiguous_keys};
use report::Findings;

/// The budget of the functions that take none: some billions of steps.
const DEFAULT_BUDGET: Budget = Budget { states: 50_000_000, bytes: 1_000_000_000 };

/// Assumptions about single registers, beyond what their values reveal. By default there are none.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Assumptions {
    /// Each key by itself is linearizable: a transaction that completed before another was invoked
    /// did not have a later version of the key.
    pub linearizable_keys: bool,
    /// Each key by itself is sequentially consistent: each process has its versions in their order.
    pub sequential_keys: bool,
}

/// Checks transactions on append-only lists.
///
/// # Errors
/// If the history does not meet the preconditions.
pub fn check_lists(history: &[Transaction<ListOp>]) -> Result<Report, Error> {
    ListOp::check(history, Assumptions::default(), DEFAULT_BUDGET, &mut |_| {})
}

/// Checks transactions on registers.
///
/// ```
/// use shaketable_sim::check::transactions::*;
/// let reads_its_own_write = Transaction {
///     id: TransactionId(1),
///     process: Process(1),
///     ops: vec![
///         RegisterOp::Write { key: Key(1), value: Value(5) },
///         RegisterOp::Read { key: Key(1), value: Some(Some(Value(5))) },
///     ],
///     invoked: 1,
///     outcome: Outcome::Committed { completed: 2 },
/// };
/// let report = check_registers(&[reads_its_own_write], Assumptions::default())?;
/// assert_eq!(report.strongest(), [Level::StrictSerializable]);
/// # Ok::<(), Error>(())
/// ```
///
/// # Errors
/// If the history does not meet the preconditions, or contradicts the assumptions.
pub fn check_registers(history: &[Transaction<RegisterOp>], assume: Assumptions) -> Result<Report, Error> {
    RegisterOp::check(history, assume, DEFAULT_BUDGET, &mut |_| {})
}

/// Checks histories within a budget.
pub trait Checkable: Sized {
    /// Analyzes a history, and passes the result to `then`. `assume` applies only to registers.
    ///
    /// # Errors
    /// If the history does not meet the preconditions, or contradicts the assumptions.
    fn analyze(
        history: &[Transaction<Self>],
        assume: Assumptions,
        then: &mut dyn FnMut(&Analysis<'_>),
    ) -> Result<(), Error>;

    /// Checks every [`Level`]. Each may spend the budget. Before each search for an order of
    /// versions, which may take long, it calls `so_far` with what is known.
    ///
    /// # Errors
    /// As for [`analyze`](Self::analyze).
    fn check(
        history: &[Transaction<Self>],
        assume: Assumptions,
        budget: Budget,
        so_far: &mut dyn FnMut(&Report),
    ) -> Result<Report, Error> {
        let mut report = None;
        Self::analyze(history, assume, &mut |analysis| report = Some(orders::decide(analysis, None, budget, so_far)))?;
        Ok(report.expect("the history was analyzed"))
    }

    /// Decides one level.
    ///
    /// # Errors
    /// As for [`analyze`](Self::analyze).
    fn decide(
        history: &[Transaction<Self>],
        assume: Assumptions,
        isolation: Isolation,
        budget: Budget,
    ) -> Result<Decision, Error> {
        let mut decided = Decision::NothingFound;
        Self::analyze(history, assume, &mut |analysis| decided = decision::decide(analysis, isolation, budget))?;
        Ok(decided)
    }
}

impl Checkable for ListOp {
    fn analyze(
        history: &[Transaction<Self>],
        _: Assumptions,
        then: &mut dyn FnMut(&Analysis<'_>),
    ) -> Result<(), Error> {
        let (history, left_out) = without_ambiguous_keys(history);
        let mut prepared = Prepared::new(&history)?;
        let mut graph = Graph::new(history.len());
        let mut findings = Findings::default();
        let lists = lists::read(&mut prepared, &mut graph, &mut findings);
        let mut open = Vec::new();
        if lists.iter().any(|list| list.broken) {
            open.push(Level::ReadUncommitted);
        }
        // The order of two transactions whose appends were never read matters only to snapshot
        // isolation: see the documentation of this module.
        if lists.iter().any(|list| list.unread().len() > 1) {
            open.extend(Level::ALL.into_iter().filter(|level| level.has_snapshots()));
        }
        then(&Analysis::new(&prepared, &(&prepared, &lists), graph, findings, open, left_out));
        Ok(())
    }
}

impl Checkable for RegisterOp {
    fn analyze(
        history: &[Transaction<Self>],
        assume: Assumptions,
        then: &mut dyn FnMut(&Analysis<'_>),
    ) -> Result<(), Error> {
        let (history, left_out) = without_ambiguous_keys(history);
        let mut prepared = Prepared::new(&history)?;
        let mut graph = Graph::new(history.len());
        let mut findings = Findings::default();
        let registers = registers::read(&mut prepared, assume, &mut graph, &mut findings)?;
        let decided = registers.iter().all(registers::Register::is_ordered);
        // Read committed forbids only cycles of what is known: an order that agrees with who read
        // from whom makes no others.
        let above = |level: &Level| *level > Level::ReadCommitted;
        let open = if decided { Vec::new() } else { Level::ALL.into_iter().filter(above).collect() };
        then(&Analysis::new(&prepared, &(&prepared, &registers), graph, findings, open, left_out));
        Ok(())
    }
}
