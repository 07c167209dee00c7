//! The history: every operation of every client, with its invocation and its response.

use serde::Serialize;

use crate::base::id::{NodeId, OpId};
use crate::base::time::Instant;
use crate::spec::Spec;

/// A moment in a history. `order` is total and has no ties: it, and not the time, decides what
/// happened before what.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Moment {
    /// Position among all invocations and responses of the run, from 0. Invariant: each occurs
    /// once.
    pub order: u32,
    /// The true time.
    pub at: Instant,
}

/// One operation of one client.
#[derive(Clone, Debug, Serialize)]
pub struct Operation<S: Spec> {
    /// The client and the number of the operation.
    pub id: OpId,
    /// The operation itself.
    pub op: S::Op,
    /// When the client invoked it.
    pub invoked: Moment,
    /// The node that got the last request. With `sessions = "node"` in `[check]`, the node that
    /// responded, if one did.
    pub node: NodeId,
    /// The outcome.
    pub outcome: Outcome<S::Ret>,
}

/// The outcome of an operation, as far as its client knows.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub enum Outcome<R> {
    /// The operation took effect between its invocation and its response, with this result.
    Ok {
        /// The result.
        ret: R,
        /// When the client received it.
        returned: Moment,
    },
    /// The operation certainly had no effect: every attempt was rejected.
    Failed,
    /// The operation may take effect at any moment after its invocation, or never.
    Unknown,
}

/// All operations of a run, in the order of their invocations.
pub type History<S> = Vec<Operation<S>>;

/// Returns what clients had observed of a history up to some point: the operations invoked by then.
/// `seen` returns whether a moment lies before that point. Operations that returned later have an
/// unknown outcome.
pub fn observed_prefix<S: Spec>(history: &[Operation<S>], seen: impl Fn(Moment) -> bool) -> History<S> {
    let asked = history.iter().filter(|operation| seen(operation.invoked));
    let known = asked.map(|operation| match &operation.outcome {
        Outcome::Ok { returned, .. } if !seen(*returned) => {
            Operation { outcome: Outcome::Unknown, ..operation.clone() }
        }
        _ => operation.clone(),
    });
    known.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{ClientId, Key};
    use crate::spec::register::{Action, Op, Register, Ret};

    #[test]
    fn of_what_was_asked_by_then_only_what_was_answered_by_then_is_known() {
        let moment = |order: u32| Moment { order, at: Instant::nanos(u64::from(order)) };
        let write = |seq: u32, from: u32, to: u32| Operation::<Register> {
            id: OpId { client: ClientId::at(0), seq },
            op: Op { key: Key::at(0), action: Action::Write(u64::from(seq)) },
            invoked: moment(from),
            node: NodeId::at(0),
            outcome: Outcome::Ok { ret: Ret::Done, returned: moment(to) },
        };
        let history = [write(1, 0, 3), write(2, 1, 4), write(3, 2, 6), write(4, 5, 7)];
        let seen = observed_prefix(&history, |moment| moment.order < 5);
        let known: Vec<(u32, bool)> =
            seen.iter().map(|operation| (operation.id.seq, operation.outcome != Outcome::Unknown)).collect();
        assert_eq!(known, [(1, true), (2, true), (3, false)]);
    }
}
