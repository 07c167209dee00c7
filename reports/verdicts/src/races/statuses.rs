//! Reads from the statuses of a state which of its requests must have left their writes.

use super::{Changes, Specification, State, Status};

impl Specification<'_> {
    /// Returns which requests have succeeded. A form redirects after a success, and returns itself
    /// after a conflict, so a class of status that no serial success has is a refusal too.
    pub(super) fn successes(&self, state: &State) -> [bool; 2] {
        let is_redirect = |status: Status| matches!(status, Status::Code(300..));
        self.unordered([0, 1].map(|index| {
            let copies = if self.race.is_symmetric { 0..=1 } else { index..=index };
            let serial = self.states.iter().flat_map(|serial| &serial.statuses[copies.clone()]);
            let usual = Vec::from_iter(serial.copied().filter(|status| status.is_success()).map(is_redirect));
            let own = state.statuses[index];
            own.is_success() && (usual.is_empty() || usual.contains(&is_redirect(own)))
        }))
    }

    /// The two copies of one request are interchangeable.
    pub(super) fn unordered(&self, [one, other]: [bool; 2]) -> [bool; 2] {
        if self.race.is_symmetric { [one || other, one && other] } else { [one, other] }
    }

    /// Returns whether a request is refused without an error, unlike in any serial order.
    pub(super) fn has_new_refusal(&self, trial: &State) -> bool {
        let own = self.successes(trial);
        own != [true; 2]
            && !trial.statuses.iter().any(|status| status.is_error())
            && !self.states.iter().any(|state| state.is_complete() && self.successes(state) == own)
    }

    /// Returns which requests have the refusal that they also get alone, and with which they write,
    /// as a wrong password does. The other request has not caused that, so those writes are due.
    fn usual_refusals(&self, state: &State) -> [bool; 2] {
        self.unordered([0, 1].map(|index| {
            let (own, copy) = (state.statuses[index], if self.race.is_symmetric { 0 } else { index });
            let mut alone = self.states.iter().filter(|serial| serial.statuses[1 - copy] == Status::Unsent);
            !own.is_success()
                && alone.any(|it| it.statuses[copy] == own && self.masks.apply(&it.changes) != Changes::default())
        }))
    }

    /// Returns whether the same requests count as executed in two states.
    pub(super) fn has_same_requests(&self, one: &State, other: &State) -> bool {
        self.successes(one) == self.successes(other) && self.usual_refusals(one) == self.usual_refusals(other)
    }

    /// Returns whether an order lacks the change of a request that has succeeded in the trial: it
    /// refuses that request, and the orders that accept it leave other tables.
    pub(super) fn lacks_success(&self, order: &State, trial: &State) -> bool {
        let tables = self.masks.apply(&order.changes);
        (0..2).filter(|index| self.successes(trial)[*index] && !self.successes(order)[*index]).any(|index| {
            let accepting = self.states.iter().filter(|state| state.is_complete() && self.successes(state)[index]);
            let results = Vec::from_iter(accepting.map(|state| self.masks.apply(&state.changes)));
            !results.is_empty() && !results.contains(&tables)
        })
    }
}
