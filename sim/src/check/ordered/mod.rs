//! Ordered sequential consistency (Lev-Ari et al. 2017), the guarantee of ZooKeeper: updates are
//! linearizable, and reads may be stale.
//!
//! A history satisfies it if one order of all operations on all objects explains every result, and
//! - contains the order of each process;
//! - puts each update after every operation that returned before the update was invoked.
//!
//! It lies between linearizability and sequential consistency, and applies to any [`Spec`]. The
//! whole service counts as one object of the paper, so the second rule holds across keys. An update
//! that did not return may take effect at any time after its invocation, or never.

mod demand;
mod explain;
mod search;

use std::hash::{Hash, Hasher};

use super::intern::Interner;
use super::linearizable::{Budget, Reason};
use super::work::BYTES_PER_STEP;
use crate::spec::{Footprint, Spec};

/// Number of steps that an operation takes in a small state.
const STEPS_PER_CALL: u64 = 32;

/// An operation that may have taken effect. A history lists them in the order of invocation.
pub struct Call<S: Spec> {
    /// The process, numbered from 0.
    pub process: u32,
    /// The object.
    pub object: u32,
    /// The operation.
    pub op: S::Op,
    /// The position of the invocation among all events.
    pub invoked: u32,
    /// The position of the response, and the result. `None` if the outcome is unknown.
    pub returned: Option<(u32, S::Ret)>,
}

/// The result of a check. Operations are indices in the history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// An order exists.
    Holds,
    /// No order exists.
    Violated {
        /// The first operation whose response cannot be explained.
        culprit: u32,
        /// The reads that the violation needs, and the updates closest to it, in order.
        story: Vec<u32>,
    },
    /// The budget ran out.
    Undecided(Limit),
}

/// The part of a budget that ran out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Limit {
    /// The number of states.
    States,
    /// The memory.
    Bytes,
}

impl From<Reason> for Limit {
    fn from(reason: Reason) -> Limit {
        match reason {
            Reason::States => Limit::States,
            Reason::Bytes => Limit::Bytes,
        }
    }
}

/// Checks a history.
pub fn check<S: Spec>(history: &[Call<S>], budget: Budget) -> Verdict {
    let (mut objects, mut classes) = (Interner::new(0), Interner::new(0));
    let ops = (0..).zip(history).map(|(index, call)| Op {
        index,
        process: call.process,
        object: objects.number(call.object),
        class: if call.returned.is_none() { 2 * classes.number((call.object, &call.op)) } else { 2 * index + 1 },
        is_read: S::is_read(&call.op),
        invoked: call.invoked,
        returned: call.returned.as_ref().map(|(position, _)| *position),
    });
    let ops = ops.collect();
    let mut machine = Typed { history, states: Interner::new(0), sizes: Vec::new(), bytes: 0 };
    machine.number(S::State::default());
    explain::decide(ops, &mut machine, budget)
}

/// An operation without its type.
#[derive(Clone, Copy)]
struct Op {
    /// Its index in the history.
    index: u32,
    process: u32,
    object: u32,
    /// Equal operations with an unknown outcome have the same class. Every other has its own.
    class: u32,
    is_read: bool,
    invoked: u32,
    returned: Option<u32>,
}

/// The [footprint](Footprint) of an operation, with numbered states.
#[derive(Clone, Copy, Default)]
struct Effect {
    /// The only state that explains its result.
    finds: Option<u32>,
    /// The only state to which it can change its object.
    leaves: Option<u32>,
    /// Whether it is an update that may leave any state.
    is_unclear: bool,
    /// Whether it ignores the state that it finds.
    is_blind: bool,
}

/// A specification without its type. States are numbered, and the initial state is 0.
trait Machine {
    /// Returns the state after an operation, or `None` if it would return another result.
    fn step(&mut self, state: u32, op: &Op) -> Option<u32>;
    fn effect(&mut self, op: &Op) -> Effect;
    /// See [`Spec::too_late`].
    fn too_late(&self, state: u32, op: &Op) -> bool;
    /// Returns the approximate size of all states.
    fn bytes(&self) -> u64;
    /// Returns the approximate number of steps that an operation takes in a state.
    fn cost(&self, state: u32) -> u64;
}

struct Typed<'h, S: Spec> {
    history: &'h [Call<S>],
    states: Interner<S::State>,
    /// The approximate size of each state, and of all of them.
    sizes: Vec<u64>,
    bytes: u64,
}

impl<S: Spec> Typed<'_, S> {
    fn number(&mut self, state: S::State) -> u32 {
        let known = self.states.values().len();
        let number = self.states.number(state);
        if let Some(new) = self.states.values().get(known) {
            let mut size = ByteCount(size_of::<S::State>() as u64);
            new.hash(&mut size);
            self.sizes.push(size.0);
            self.bytes += size.0;
        }
        number
    }
}

impl<S: Spec> Machine for Typed<'_, S> {
    fn step(&mut self, state: u32, op: &Op) -> Option<u32> {
        let (call, before) = (&self.history[op.index as usize], &self.states.values()[state as usize]);
        let fits = |ret: S::Ret| op.returned.and(call.returned.as_ref()).is_none_or(|(_, seen)| *seen == ret);
        if op.is_read {
            return fits(S::apply_read(before, &call.op)).then_some(state);
        }
        let mut after = before.clone();
        fits(S::apply(&mut after, &call.op)).then(|| self.number(after))
    }

    fn effect(&mut self, op: &Op) -> Effect {
        let call = &self.history[op.index as usize];
        let ret = op.returned.and(call.returned.as_ref()).map(|(_, ret)| ret);
        match S::footprint(&call.op, ret) {
            Footprint::Overwrites(state) => {
                Effect { leaves: Some(self.number(state)), is_blind: true, ..Effect::default() }
            }
            Footprint::Finds(state) | Footprint::Changes(state) => {
                let before = self.number(state);
                let leaves = if op.is_read { None } else { self.step(before, op) };
                Effect { finds: ret.map(|_| before), leaves, ..Effect::default() }
            }
            Footprint::Misses(_) => Effect::default(),
            Footprint::Passes(..) | Footprint::Unclear => Effect { is_unclear: !op.is_read, ..Effect::default() },
        }
    }

    fn too_late(&self, state: u32, op: &Op) -> bool {
        let (call, state) = (&self.history[op.index as usize], &self.states.values()[state as usize]);
        call.returned.as_ref().is_some_and(|(_, ret)| S::too_late(state, &call.op, ret))
    }

    fn bytes(&self) -> u64 {
        self.bytes
    }

    fn cost(&self, state: u32) -> u64 {
        STEPS_PER_CALL + self.sizes[state as usize] / BYTES_PER_STEP
    }
}

/// Estimates the size of values by the number of bytes that they hash.
struct ByteCount(u64);

impl Hasher for ByteCount {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len() as u64;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
