//! Models: what the search has to know about an object; and the model that works for any
//! specification.

use super::calls::Call;
use super::erased::ErasedHistory;
use super::strategy::Strategy;
use super::timeline::Entry;
use crate::check::packed::PackedSort;

/// An object and the calls on it. A call is named by its index in the list that the model was
/// created from.
pub(super) trait Model {
    /// The strategies to try before the exhaustive one if many outcomes are unknown.
    const INCOMPLETE: &[Strategy] = &[Strategy::Frugal, Strategy::Greedy];

    /// Whether long scans of the calls that never return count as states, besides their steps.
    const CHARGES_SCANS: bool = true;

    /// Resets the object to the state before any call. Returns `false` if it is certain that some
    /// call cannot be explained.
    fn begin(&mut self) -> bool;

    /// Carries out a call. Returns `false`, and leaves an arbitrary state, if the call is not legal
    /// or can lead to nothing.
    fn step(&mut self, call: u32) -> bool;

    /// Undoes the last call that was carried out and not undone. The caller restores the state.
    fn undo(&mut self, call: u32);

    /// Saves the object's state, on top of those saved before. Returns its number.
    fn save(&mut self) -> u32;

    /// Restores the state that was saved last, which has this number.
    fn restore(&mut self, saved: u32);

    /// Drops the state that was saved last.
    fn drop_saved(&mut self) {}

    /// Returns whether the object is in the state that was saved last, which has this number.
    fn is_as(&self, saved: u32) -> bool;

    /// Reserves memory for this many saved states.
    fn make_room(&mut self, _states: usize) {}

    /// Returns the size of a saved state in bytes, without its number and what it owns.
    fn state_size(&self) -> usize {
        0
    }

    /// Returns the memory that the object's state owns besides that, in bytes.
    fn owned_bytes(&self) -> u64 {
        0
    }

    /// Returns the number of [steps](crate::check::work) that the model has taken since it was last
    /// asked, if its methods take more than constant time.
    fn take_steps(&mut self) -> u64 {
        0
    }

    /// Returns a digest of the object's state. It is equal for states that no remaining call can
    /// distinguish.
    fn digest(&self) -> u64;

    /// Returns whether the present state of the object makes some call impossible that is open or
    /// returns soon. `events` are the remaining events. A model whose [`step`](Model::step) detects
    /// this may always return `false`.
    fn is_too_late(&mut self, _events: impl Iterator<Item = Entry>) -> bool {
        false
    }

    /// Returns whether a call never changes a state in which it is legal. It may be carried out as
    /// soon as it is legal.
    fn observes(&self, call: u32) -> bool;

    /// Returns whether no call could tell if this one took effect now instead of later. It may be
    /// carried out at once if it is legal. A model that says so keeps its state if a step fails.
    fn is_harmless(&self, _call: u32) -> bool {
        false
    }

    /// Returns whether a call is legal in every state and hides the state before, so that others
    /// can be placed right before it.
    fn overwrites(&self, _call: u32) -> bool {
        false
    }

    /// Returns whether no call can tell that this one took effect, except by what it hides.
    fn is_spare(&self, _call: u32) -> bool {
        false
    }

    /// Returns whether `call` leaves a state in which `other` is legal, as far as is known.
    fn serves(&self, call: u32, other: u32) -> bool;

    /// Prepares for questions about the moves at the return of `due`. `available` are all calls
    /// that can be carried out before it.
    fn focus(&mut self, _due: u32, _available: impl Iterator<Item = u32>) {}

    /// Returns whether `call` may be carried out while the return of `due` is next and waits, as
    /// far as the future is known.
    fn is_timely(&self, _call: u32, _due: u32) -> bool {
        true
    }

    /// Returns whether to try a call that never returns while these calls are pending. Only if
    /// `greedy` is set may the answer exclude all linearizations.
    fn is_promising(&self, _call: u32, _pending: &[u32], _greedy: bool) -> bool {
        true
    }

    /// Returns whether a call that never returns cannot explain anything.
    fn is_useless(&self, call: u32) -> bool;

    /// Returns the class of a call that does not observe. Calls of one class are interchangeable.
    fn class(&self, call: u32) -> u32;

    /// Returns the number of classes.
    fn classes(&self) -> usize;
}

/// Maximum number of returns that are passed in search of a result that has become impossible.
const LOOKAHEAD: usize = 128;

/// The model for any specification: states are the object's own, and a call is legal if it gives
/// the recorded result.
pub(super) struct BySpec<'c> {
    object: &'c mut dyn ErasedHistory,
    calls: &'c [Call],
    classes: Vec<u32>,
    kinds: usize,
    /// Calls to be asked about together, because asking about each is slow.
    asked: Vec<u32>,
    steps: u64,
}

impl<'c> BySpec<'c> {
    pub(super) fn new(object: &'c mut dyn ErasedHistory, calls: &'c [Call]) -> BySpec<'c> {
        let (classes, kinds) = object.classes(calls);
        BySpec { object, calls, classes, kinds, asked: Vec::with_capacity(16), steps: 0 }
    }

    fn call(&self, call: u32) -> Call {
        self.calls[call as usize]
    }
}

impl Model for BySpec<'_> {
    const INCOMPLETE: &'static [Strategy] = &[Strategy::Greedy, Strategy::Frugal];

    fn begin(&mut self) -> bool {
        let returning = (0..).zip(self.calls).filter_map(|(at, call)| Some((call.returned()?, at)));
        let mut returns: Vec<(u32, u32)> = returning.collect();
        returns.packed_sort_by_key(|&(order, _)| order);
        // The search would find this out as well, but perhaps only after trying every way in which
        // calls of unknown outcome can lead there.
        if self.object.goes_back(self.calls, &returns) {
            return false;
        }
        self.object.begin();
        true
    }

    fn step(&mut self, call: u32) -> bool {
        self.object.step(self.call(call))
    }

    fn undo(&mut self, _: u32) {}

    fn save(&mut self) -> u32 {
        self.object.save();
        0
    }

    fn restore(&mut self, _: u32) {
        self.object.restore();
    }

    fn drop_saved(&mut self) {
        self.object.drop_saved();
    }

    fn is_as(&self, _: u32) -> bool {
        self.object.is_as_saved()
    }

    fn make_room(&mut self, states: usize) {
        self.object.make_room(states);
    }

    fn state_size(&self) -> usize {
        self.object.state_size()
    }

    fn owned_bytes(&self) -> u64 {
        self.object.owned_bytes()
    }

    fn take_steps(&mut self) -> u64 {
        std::mem::take(&mut self.steps)
    }

    fn digest(&self) -> u64 {
        self.object.digest()
    }

    fn is_too_late(&mut self, events: impl Iterator<Item = Entry>) -> bool {
        self.asked.clear();
        let mut returns = 0;
        for event in events {
            match event {
                Entry::Invocation(call) => self.asked.push(call),
                // The first observer to return says most about the required state, so this looks no
                // further.
                Entry::Return(call) if self.observes(call) || returns == LOOKAHEAD => break,
                Entry::Return(_) | Entry::Head => returns += 1,
            }
        }
        self.steps += self.asked.len() as u64;
        self.object.is_too_late(self.calls, &self.asked)
    }

    fn observes(&self, call: u32) -> bool {
        self.call(call).reads
    }

    fn serves(&self, _: u32, _: u32) -> bool {
        false
    }

    fn is_promising(&self, call: u32, pending: &[u32], greedy: bool) -> bool {
        !greedy || pending.iter().any(|&other| self.object.helps(self.call(call), self.call(other)))
    }

    fn is_useless(&self, _: u32) -> bool {
        false
    }

    fn class(&self, call: u32) -> u32 {
        self.classes[call as usize]
    }

    fn classes(&self) -> usize {
        self.kinds
    }
}
