//! Objects with unrecorded results: it is known that an operation returned, and when, but not with
//! what.
//!
//! Many histories are recorded like this. The information in the result is lost, but the operation
//! still took effect before it returned.

use std::fmt;
use std::marker::PhantomData;

use serde::{Deserialize, Serialize};

use super::semantics::Semantics;
use super::{Footprint, Passage, Spec};
use crate::base::id::Key;

/// The same objects as those of `S`, but each operation says whether its result was recorded.
///
/// ```
/// # use shaketable_sim::base::id::Key;
/// # use shaketable_sim::spec::counter::{self, Counter};
/// # use shaketable_sim::spec::unrecorded::{Op, Ret, UnrecordedResults};
/// # use shaketable_sim::spec::Spec;
/// let add = |heard| Op { op: counter::Op { key: Key::at(0), action: counter::Action::Add(2) }, heard };
/// let mut sum = 0;
/// assert_eq!(UnrecordedResults::<Counter>::apply(&mut sum, &add(false)), Ret(None));
/// assert_eq!(UnrecordedResults::<Counter>::apply(&mut sum, &add(true)), Ret(Some(counter::Ret(4))));
/// ```
#[derive(Clone, Debug)]
pub struct UnrecordedResults<S>(PhantomData<S>);

/// An operation.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Op<O> {
    /// The operation on the object.
    pub op: O,
    /// Whether the result was recorded.
    pub heard: bool,
}

/// The result, if it was recorded.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Ret<R>(pub Option<R>);

impl<S: Spec> Spec for UnrecordedResults<S> {
    type Op = Op<S::Op>;
    type Ret = Ret<S::Ret>;
    type State = S::State;

    fn key(op: &Self::Op) -> Key {
        S::key(&op.op)
    }

    fn part(op: &Self::Op) -> Option<u64> {
        S::part(&op.op)
    }

    fn apply(state: &mut S::State, op: &Self::Op) -> Self::Ret {
        let ret = S::apply(state, &op.op);
        Ret(op.heard.then_some(ret))
    }

    fn is_read(op: &Self::Op) -> bool {
        S::is_read(&op.op)
    }

    fn footprint(op: &Self::Op, ret: Option<&Self::Ret>) -> Footprint<S::State> {
        match (op.heard, ret) {
            (_, None) => S::footprint(&op.op, None),
            (true, Some(Ret(Some(ret)))) => S::footprint(&op.op, Some(ret)),
            // The operation is known to have taken effect. So, unlike one that has not returned, it
            // may have found any state.
            (false, Some(Ret(None))) => match S::footprint(&op.op, None) {
                known @ (Footprint::Overwrites(_) | Footprint::Passes(_, Passage::In(_))) => known,
                _ => Footprint::Unclear,
            },
            _ => Footprint::Unclear,
        }
    }

    fn too_late(state: &S::State, op: &Self::Op, ret: &Self::Ret) -> bool {
        op.heard && ret.0.as_ref().is_some_and(|ret| S::too_late(state, &op.op, ret))
    }

    fn semantics<'a>(op: &'a Self::Op, ret: Option<&'a Self::Ret>) -> Semantics<'a> {
        match (op.heard, ret) {
            (_, None) => S::semantics(&op.op, None),
            (true, Some(Ret(Some(ret)))) => S::semantics(&op.op, Some(ret)),
            (false, Some(Ret(None))) => {
                Some(S::semantics(&op.op, None)).filter(Semantics::is_unconditional).unwrap_or(Semantics::Opaque)
            }
            _ => Semantics::Opaque,
        }
    }
}

impl<O: fmt::Display> fmt::Display for Op<O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.op.fmt(f)
    }
}

impl<R: fmt::Display> fmt::Display for Ret<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Some(ret) => ret.fmt(f),
            None => f.write_str("ok"),
        }
    }
}
