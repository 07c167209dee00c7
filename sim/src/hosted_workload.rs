//! The parts of a workload that only hosted clients use: see `protocol::hosting`.

use crate::history::{History, Operation};
use crate::id::NodeId;
use crate::run::Verdict;
use crate::spec::Spec;
use crate::time::Instant;

/// An operation, with the node that must serve it if that matters.
pub type FinalRead<S> = (<S as Spec>::Op, Option<NodeId>);

/// Final reads, and checks that replace linearizability.
pub trait HostedWorkload<S: Spec> {
    /// Adapts a generated operation to the time and to the history so far.
    fn adapt(&self, op: S::Op, now: Instant, history: &History<S>) -> S::Op;

    /// Returns the reads that the history still lacks. Only those invoked from `since` on count.
    /// `None` if the workload has no final reads, and continues until the run ends.
    fn missing_reads(&self, history: &History<S>, since: Instant) -> Option<Vec<FinalRead<S>>>;

    /// Checks a history. `None` leaves it to the check of linearizability or isolation.
    fn judge(&self, history: &History<S>) -> Option<Verdict>;

    /// Checks the operations that have ended, unless the run has a violation already. Returns any
    /// verdict but a pass.
    fn review(&self, _completed: &[&Operation<S>]) -> Option<Verdict> {
        None
    }
}
