//! The common input of the checkers that need no search.
//!
//! A checker takes the calls on one object in invocation order, and refers to them by index.
//! Positions are [`Moment::order`](crate::spec::history::Moment::order)s. Values are integers:
//! equal integers stand for equal values.

use crate::spec::Spec;
use crate::spec::history::{Operation, Outcome};

/// An operation, with a checker-specific action.
#[derive(Clone, Debug)]
pub struct Call<A> {
    /// Position of the invocation.
    pub invoked: u32,
    /// How the operation ended.
    pub status: Status,
    /// The request, and the result if there is one.
    pub action: A,
}

/// How an operation ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Status {
    /// It took effect, and returned at this position.
    Returned(u32),
    /// It had no effect.
    Failed,
    /// It may take effect at any time after its invocation, or never.
    Unknown,
}

/// Why no write explains an observed value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unwritten {
    /// No call wrote it.
    Never,
    /// This call tried to write it, and failed.
    Failed(usize),
    /// This call wrote it, but was invoked after the observation.
    Later(usize),
}

impl<A> Call<A> {
    /// Creates a call.
    pub fn new(invoked: u32, status: Status, action: A) -> Call<A> {
        Call { invoked, status, action }
    }

    /// Creates a call from an operation of a simulated run.
    pub fn of<S: Spec>(operation: &Operation<S>, action: A) -> Call<A> {
        let status = match &operation.outcome {
            Outcome::Ok { returned, .. } => Status::Returned(returned.order),
            Outcome::Failed => Status::Failed,
            Outcome::Unknown => Status::Unknown,
        };
        Call::new(operation.invoked.order, status, action)
    }

    pub(super) fn has_returned(&self) -> bool {
        matches!(self.status, Status::Returned(_))
    }

    /// Returns the position of the response, or `u32::MAX` if there is none.
    pub(super) fn end(&self) -> u32 {
        if let Status::Returned(position) = self.status { position } else { u32::MAX }
    }
}

/// Returns successful calls that do not overlap: call `i` lasts from `10 * i + 1` to `10 * i + 2`.
#[cfg(test)]
pub(super) fn sequential<A>(actions: impl IntoIterator<Item = A>) -> Vec<Call<A>> {
    (0..).zip(actions).map(|(i, action)| Call::new(10 * i + 1, Status::Returned(10 * i + 2), action)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{ClientId, Key, NodeId, OpId};
    use crate::base::time::Instant;
    use crate::spec::history::Moment;
    use crate::spec::register::{Action, Op, Register, Ret};

    #[test]
    fn simulated_operations_keep_their_positions_and_outcomes() {
        let moment = |order| Moment { order, at: Instant::nanos(99) };
        let ok = Outcome::Ok { ret: Ret::Done, returned: moment(5) };
        for (outcome, status) in
            [(ok, Status::Returned(5)), (Outcome::Failed, Status::Failed), (Outcome::Unknown, Status::Unknown)]
        {
            let (id, op) = (OpId { client: ClientId::at(0), seq: 1 }, Op { key: Key::at(0), action: Action::Write(1) });
            let call =
                Call::of(&Operation::<Register> { id, op, invoked: moment(3), node: NodeId::at(0), outcome }, ());
            assert_eq!((call.invoked, call.status), (3, status));
        }
    }
}
