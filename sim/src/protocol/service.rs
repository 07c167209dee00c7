//! Type erasure for services: their operations, results and states.
//!
//! The commands can compare, hash, print and apply these, whatever their types.
//!
//! Worlds run with the types of their protocol. After a run, its history becomes one of
//! [`AnyService`], so that the rest of the code is compiled only once. Operations that the
//! simulator specifies stay as they are ([`any`]); those of a user's own service are stored behind
//! a pointer.

use std::any::{Any as Dynamic, TypeId};
use std::fmt::{self, Debug, Display};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use crate::base::id::Key;
use crate::result::Run;
use crate::spec::any::{self, Any};
use crate::spec::history::{History, Operation, Outcome};
use crate::spec::{Footprint, Spec, consensus, counter, files, kv, list, lists, queue, register};
use serde::{Serialize, Serializer};

/// A specification whose operations, results and states can be sent to other threads and shared
/// between them. Only types that share data without a lock cannot.
pub trait Service: Spec<Op: Send + Sync, Ret: Send + Sync, State: Send + Sync> {}
impl<S: Spec<Op: Send + Sync, Ret: Send + Sync, State: Send + Sync>> Service for S {}

/// The union of all services.
#[derive(Clone, Debug)]
pub struct AnyService;

/// An operation.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(untagged)]
pub enum Op {
    /// Of a service that the simulator specifies.
    Shipped(any::Op),
    /// Of a user's own service.
    Own(OwnOp),
}

/// A result.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(untagged)]
pub enum Ret {
    /// Of a service that the simulator specifies.
    Shipped(any::Ret),
    /// Of a user's own service.
    Own(OwnRet),
}

/// The state of an object. Before the first operation, it is that of [`any`], for every service.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(untagged)]
pub enum State {
    Shipped(any::State),
    Own(OwnState),
}

/// An operation of a user's own service.
#[derive(Clone)]
pub struct OwnOp {
    key: Key,
    operation: Arc<dyn ErasedOp>,
}

/// A result of a user's own service.
#[derive(Clone)]
pub struct OwnRet(Arc<dyn Shown>);

/// A state of a user's own service.
#[derive(Clone)]
pub struct OwnState(Arc<dyn ErasedValue>);

/// A value with an erased type.
trait ErasedValue: Debug + Send + Sync {
    fn dynamic(&self) -> &dyn Dynamic;
    fn dynamic_mut(&mut self) -> &mut dyn Dynamic;
    fn equals(&self, other: &dyn Dynamic) -> bool;
    fn hash(&self, state: &mut dyn Hasher);
    fn json(&self) -> serde_json::Value;
}

impl<T: Debug + Eq + Hash + Serialize + Send + Sync + 'static> ErasedValue for T {
    fn dynamic(&self) -> &dyn Dynamic {
        self
    }
    fn dynamic_mut(&mut self) -> &mut dyn Dynamic {
        self
    }
    fn equals(&self, other: &dyn Dynamic) -> bool {
        other.downcast_ref::<T>() == Some(self)
    }
    fn hash(&self, mut state: &mut dyn Hasher) {
        Hash::hash(self, &mut state);
    }
    fn json(&self) -> serde_json::Value {
        // Only for reports: what cannot be represented as data becomes text there.
        serde_json::to_value(self).unwrap_or_else(|_| format!("{self:?}").into())
    }
}

/// A value that can be printed for people.
trait Shown: ErasedValue + Display {}
impl<T: ErasedValue + Display> Shown for T {}

/// The methods of [`Spec`] for an operation with an erased type.
trait ErasedOp: Send + Sync {
    fn value(&self) -> &dyn Shown;
    fn part(&self) -> Option<u64>;
    fn transaction(&self, ret: Option<&Ret>) -> Option<(lists::Op, Option<lists::Ret>)>;
    fn apply(&self, state: &mut State) -> Ret;
    fn is_read(&self) -> bool;
    fn footprint(&self, ret: Option<&Ret>) -> Footprint<State>;
    fn too_late(&self, state: &State, ret: &Ret) -> bool;
}

/// An operation of `S`.
struct TypedOp<S: Spec>(S::Op);

impl<S: Service> ErasedOp for TypedOp<S> {
    fn value(&self) -> &dyn Shown {
        &self.0
    }
    fn part(&self) -> Option<u64> {
        S::part(&self.0)
    }
    fn transaction(&self, ret: Option<&Ret>) -> Option<(lists::Op, Option<lists::Ret>)> {
        S::transaction(&self.0, ret.and_then(Ret::typed::<S>))
    }
    fn apply(&self, state: &mut State) -> Ret {
        // Changes the state in place, unless something else shares it.
        if let State::Own(OwnState(shared)) = state
            && let Some(typed) = Arc::get_mut(shared).and_then(|state| state.dynamic_mut().downcast_mut::<S::State>())
        {
            let ret = Ret::of::<S>(S::apply(typed, &self.0));
            if *typed == S::State::default() {
                *state = State::default();
            }
            return ret;
        }
        let mut typed = state.typed::<S>();
        let ret = S::apply(&mut typed, &self.0);
        *state = State::of::<S>(typed);
        Ret::of::<S>(ret)
    }
    fn is_read(&self) -> bool {
        S::is_read(&self.0)
    }
    fn footprint(&self, ret: Option<&Ret>) -> Footprint<State> {
        match ret.map(Ret::typed::<S>) {
            Some(None) => Footprint::Unclear, // A result of another service.
            known => S::footprint(&self.0, known.flatten()).map(State::of::<S>),
        }
    }
    fn too_late(&self, state: &State, ret: &Ret) -> bool {
        ret.typed::<S>().is_some_and(|ret| S::too_late(&state.typed::<S>(), &self.0, ret))
    }
}

/// Moves a value out, if it has this type.
fn cast_into<T: 'static, U: 'static>(value: T) -> Result<U, T> {
    let mut slot = Some(value);
    let moved = (&mut slot as &mut dyn Dynamic).downcast_mut::<Option<U>>().and_then(Option::take);
    moved.ok_or_else(|| slot.expect("nobody has taken it"))
}

impl Op {
    /// Creates an operation of `S`.
    pub fn of<S: Service>(op: S::Op) -> Op {
        match cast_into::<S::Op, any::Op>(op) {
            Ok(op) => Op::Shipped(op),
            Err(op) => match member::<S>().and_then(|_| any::Op::of(&op)) {
                Some(op) => Op::Shipped(op),
                None => Op::Own(OwnOp { key: S::key(&op), operation: Arc::new(TypedOp::<S>(op)) }),
            },
        }
    }

    /// Returns the operation, if it is one of `S`.
    pub fn typed<S: Spec>(&self) -> Option<&S::Op> {
        match self {
            Op::Shipped(op) => (op as &dyn Dynamic).downcast_ref().or_else(|| op.member().downcast_ref()),
            Op::Own(op) => op.operation.value().dynamic().downcast_ref(),
        }
    }
}

impl Ret {
    /// Creates a result of `S`.
    pub fn of<S: Service>(ret: S::Ret) -> Ret {
        match cast_into::<S::Ret, any::Ret>(ret) {
            Ok(ret) => Ret::Shipped(ret),
            Err(ret) => match member::<S>().and_then(|_| any::Ret::of(&ret)) {
                Some(ret) => Ret::Shipped(ret),
                None => Ret::Own(OwnRet(Arc::new(ret))),
            },
        }
    }

    /// Returns the result, if it is one of `S`.
    pub fn typed<S: Spec>(&self) -> Option<&S::Ret> {
        match self {
            Ret::Shipped(ret) => (ret as &dyn Dynamic).downcast_ref().or_else(|| ret.member().downcast_ref()),
            Ret::Own(OwnRet(ret)) => ret.dynamic().downcast_ref(),
        }
    }
}

impl Default for State {
    fn default() -> State {
        State::Shipped(any::State::Fresh)
    }
}

impl State {
    fn of<S: Service>(state: S::State) -> State {
        if state == S::State::default() { State::default() } else { State::Own(OwnState(Arc::new(state))) }
    }

    fn typed<S: Spec>(&self) -> S::State {
        match self {
            State::Own(OwnState(state)) => state.dynamic().downcast_ref::<S::State>().cloned().unwrap_or_default(),
            State::Shipped(_) => S::State::default(),
        }
    }
}

impl Spec for AnyService {
    type Op = Op;
    type Ret = Ret;
    type State = State;

    fn key(op: &Op) -> Key {
        match op {
            Op::Shipped(op) => Any::key(op),
            Op::Own(op) => op.key,
        }
    }

    fn part(op: &Op) -> Option<u64> {
        match op {
            Op::Shipped(op) => Any::part(op),
            Op::Own(op) => op.operation.part(),
        }
    }

    fn transaction(op: &Op, ret: Option<&Ret>) -> Option<(lists::Op, Option<lists::Ret>)> {
        match (op, ret) {
            (Op::Own(op), ret) => op.operation.transaction(ret),
            (Op::Shipped(op), Some(Ret::Shipped(ret))) => Any::transaction(op, Some(ret)),
            (Op::Shipped(op), _) => Any::transaction(op, None),
        }
    }

    fn apply(state: &mut State, op: &Op) -> Ret {
        match op {
            Op::Own(op) => op.operation.apply(state),
            Op::Shipped(op) => {
                if let State::Own(_) = state {
                    *state = State::default(); // An object of another service: no workload asks for both.
                }
                let State::Shipped(state) = state else { unreachable!("it was replaced") };
                Ret::Shipped(Any::apply(state, op))
            }
        }
    }

    fn is_read(op: &Op) -> bool {
        match op {
            Op::Shipped(op) => Any::is_read(op),
            Op::Own(op) => op.operation.is_read(),
        }
    }

    fn footprint(op: &Op, ret: Option<&Ret>) -> Footprint<State> {
        match (op, ret) {
            (Op::Own(op), ret) => op.operation.footprint(ret),
            (Op::Shipped(op), None) => Any::footprint(op, None).map(State::Shipped),
            (Op::Shipped(op), Some(Ret::Shipped(ret))) => Any::footprint(op, Some(ret)).map(State::Shipped),
            (Op::Shipped(_), Some(Ret::Own(_))) => Footprint::Unclear,
        }
    }

    fn too_late(state: &State, op: &Op, ret: &Ret) -> bool {
        match (state, op, ret) {
            (_, Op::Own(op), ret) => op.operation.too_late(state, ret),
            (State::Shipped(state), Op::Shipped(op), Ret::Shipped(ret)) => Any::too_late(state, op, ret),
            _ => false,
        }
    }
}

/// Returns the same run, with its history for any service.
pub(super) fn untyped<S: Service>(run: Run<S>) -> Run<AnyService> {
    let Run { seed, verdict, table, digest, checkpoints, end, applied, messages, states, coverage, history, diagnosis } =
        run;
    let history = untyped_history(history);
    Run { seed, verdict, table, digest, checkpoints, end, applied, messages, states, coverage, history, diagnosis }
}

pub(super) fn untyped_history<S: Service>(history: History<S>) -> History<AnyService> {
    let outcome = |outcome: Outcome<S::Ret>| match outcome {
        Outcome::Ok { ret, returned } => Outcome::Ok { ret: Ret::of::<S>(ret), returned },
        Outcome::Failed => Outcome::Failed,
        Outcome::Unknown => Outcome::Unknown,
    };
    let operation = |Operation { id, op, invoked, node, outcome: known }: Operation<S>| Operation {
        id,
        op: Op::of::<S>(op),
        invoked,
        node,
        outcome: outcome(known),
    };
    history.into_iter().map(operation).collect()
}

/// Implements traits for a type-erased value by those of the value inside.
macro_rules! delegate_to_value {
    ($type:ty, |$this:ident| $value:expr) => {
        impl PartialEq for $type {
            fn eq(&self, other: &Self) -> bool {
                let $this = other;
                let other = $value.dynamic();
                let $this = self;
                $value.equals(other)
            }
        }
        impl Eq for $type {}
        impl Hash for $type {
            fn hash<H: Hasher>(&self, state: &mut H) {
                let $this = self;
                $value.hash(state);
            }
        }
        impl Debug for $type {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                let $this = self;
                Debug::fmt($value, f)
            }
        }
        impl Serialize for $type {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                let $this = self;
                $value.json().serialize(serializer)
            }
        }
    };
}

delegate_to_value!(OwnOp, |op| op.operation.value());
delegate_to_value!(OwnRet, |ret| &*ret.0);
delegate_to_value!(OwnState, |state| &*state.0);

impl Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Op::Shipped(op) => Display::fmt(op, f),
            Op::Own(op) => Display::fmt(op.operation.value(), f),
        }
    }
}

impl Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ret::Shipped(ret) => Display::fmt(ret, f),
            Ret::Own(OwnRet(ret)) => Display::fmt(&**ret, f),
        }
    }
}

/// Returns the name of the shipped workload for this member of [`Any`]. `None` if it is no member.
pub(super) fn member<S: Spec>() -> Option<&'static str> {
    let members = [
        (TypeId::of::<register::Register>(), "register"),
        (TypeId::of::<kv::Kv>(), "kv"),
        (TypeId::of::<counter::Counter>(), "counter"),
        (TypeId::of::<list::List>(), "list"),
        (TypeId::of::<consensus::Consensus>(), "consensus"),
        (TypeId::of::<lists::Lists>(), "lists"),
        (TypeId::of::<files::Files>(), "files"),
        (TypeId::of::<queue::Queue>(), "queue"),
    ];
    members.into_iter().find(|(spec, _)| *spec == TypeId::of::<S>()).map(|(_, workload)| workload)
}
