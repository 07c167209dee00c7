//! The questions that the check asks a specification, without its types. Code that uses only these
//! is compiled once, whatever is checked.

use super::calls::Call;
use super::footprints::Footprints;
use crate::base::id::Key;
use crate::check::intern::Index;
use crate::spec::semantics::Semantics;
use crate::spec::{Discipline, Passage};

/// A history without the types of its operations and results, and an object on which calls are
/// carried out. Operations are named by their indices in the history.
pub(super) trait ErasedHistory {
    /// Returns the number of operations.
    fn len(&self) -> usize;

    /// Returns the key that an operation is about.
    fn key(&self, place: u32) -> Key;

    /// Returns the part of its key that an operation is about, if it is about one only.
    fn part(&self, place: u32) -> Option<u64>;

    /// Returns the call of an operation, if it constrains or can explain anything. A failed
    /// operation never took effect, and a read that did not return reveals nothing.
    fn call(&self, place: u32) -> Option<Call>;

    /// Adds the calls of these operations.
    fn add_calls(&self, places: &[u32], calls: &mut Vec<Call>);

    /// Returns the footprints of calls, if each has one.
    fn footprints(&self, calls: &[Call]) -> Option<Footprints>;

    /// Returns the effects of calls on a buffer, if they are all on one kind of buffer.
    fn passages(&self, calls: &[Call]) -> Option<(Discipline, Vec<Passage>)>;

    /// Returns the semantics of a call with its assumed result.
    fn semantics(&self, call: Call) -> Semantics<'_>;

    /// Returns a digest of a call's operation and result.
    fn call_digest(&self, call: Call) -> u64;

    /// Returns whether two calls have equal operations and results.
    fn are_equal(&self, one: Call, other: Call) -> bool;

    /// Returns whether a call hides the state before it.
    fn overwrites(&self, call: Call) -> bool;

    /// Returns whether some call comes too late after the last call that returned before it and
    /// whose result reveals the state it left. `returns` has the moments of all returns in order,
    /// each with the index of its call.
    fn goes_back(&self, calls: &[Call], returns: &[(u32, u32)]) -> bool;

    /// Resets the object to the state before any operation, and drops all saved states.
    fn begin(&mut self);

    /// Carries out a call. Returns whether it may have had its result.
    fn step(&mut self, call: Call) -> bool;

    /// Returns whether the object can never again give one of these calls its result. `asked` are
    /// their indices in `calls`.
    fn is_too_late(&self, calls: &[Call], asked: &[u32]) -> bool;

    /// Returns whether there is a reason to carry out `call` before `other`: it corrects a result
    /// that would be wrong, or leads to a state that the other order does not.
    fn helps(&self, call: Call, other: Call) -> bool;

    /// Saves the object's state, on top of those saved before.
    fn save(&mut self);

    /// Restores the state that was saved last.
    fn restore(&mut self);

    /// Drops the state that was saved last.
    fn drop_saved(&mut self);

    /// Returns whether the object is in the state that was saved last.
    fn is_as_saved(&self) -> bool;

    /// Reserves memory for this many states in all.
    fn make_room(&mut self, states: usize);

    /// Returns the size of a state in bytes, without what it owns.
    fn state_size(&self) -> usize;

    /// Returns the memory that the object's state owns besides that, in bytes.
    fn owned_bytes(&self) -> u64;

    /// Returns a digest of the object's state.
    fn digest(&self) -> u64;

    /// Drops all noted results.
    fn forget_answers(&mut self);

    /// Returns the number of noted results.
    fn answers(&self) -> u32;

    /// Notes the result that a call would have right after another one, or before any, unless that
    /// is its own result or is noted already. `after` is a call whose footprint reveals the state
    /// it left; returns whether it does.
    fn note_answer(&mut self, call: Call, after: Option<Call>) -> bool;

    /// Notes the result that a call would have if only one other call had taken effect.
    fn note_answer_after_only(&mut self, call: Call, only: Call);

    /// Notes the result of the last [probe](super::calls::AssumedOutcome::Probe) that was
    /// carried out. Returns
    /// whether there was one.
    fn note_probed(&mut self) -> bool;
}

impl dyn ErasedHistory + '_ {
    /// Returns the classes of calls, as numbers, and the number of classes. Calls of one class are
    /// interchangeable.
    pub(super) fn classes(&self, calls: &[Call]) -> (Vec<u32>, usize) {
        let mut index = Index::with_capacity(calls.len());
        let mut firsts: Vec<Call> = Vec::with_capacity(calls.len());
        let mut classes = Vec::with_capacity(calls.len());
        for &call in calls {
            // A probe may not have the results of others, so no open call is interchangeable with
            // it.
            let is_alike = |first: Call| first.is_probe() == call.is_probe() && self.are_equal(first, call);
            let class = index.number(self.call_digest(call), |class| is_alike(firsts[class]));
            if class == firsts.len() {
                firsts.push(call);
            }
            classes.push(class as u32);
        }
        (classes, firsts.len())
    }
}
