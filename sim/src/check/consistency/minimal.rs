//! Minimizes a violation: finds as few operations as possible that no history of a level contains.

use super::history::Call;
use super::prepare::Prepared;
use crate::check::work::Work;

/// Number of steps for each operation to prepare an attempt.
const STEPS_PER_CALL: u64 = 256;

/// Removes operations from a history, or treats them as if they had not returned, as long as it
/// stays broken: from halves to single operations. Returns what is left, with the indices.
///
/// - An operation that did not return may or may not have taken effect. So a history is never
///   broken because of what was removed.
/// - A write that is still read stays, and then may just as well have returned: that may make
///   another operation unnecessary.
/// - If the budget runs out, the result is still broken, but may not be minimal.
pub(super) fn minimal(
    history: &[Call],
    work: &mut Work,
    is_broken: impl Fn(&[Call], &mut Work) -> bool,
) -> (Vec<u32>, Vec<Call>) {
    let mut left = Left { places: (0..history.len() as u32).collect(), calls: history.to_vec() };
    left.tidy();
    let mut size = left.answered().len().div_ceil(2).max(1);
    loop {
        let mut changed = false;
        let mut end = left.answered().len();
        while end > 0 {
            if work.scan(STEPS_PER_CALL * left.calls.len() as u64).is_err() {
                return (left.places, left.calls);
            }
            let answered = left.answered();
            // Fewer operations may be left than before the last step.
            end = end.min(answered.len());
            let begin = end.saturating_sub(size);
            let tried = left.without(&answered[begin..end]);
            if tried.calls.len() < left.calls.len() && is_broken(&tried.calls, work) {
                let whole = tried.as_it_was(history);
                left = if is_broken(&whole.calls, work) { whole } else { tried };
                changed = true;
            }
            end = begin;
        }
        match size {
            1 if !changed => return (left.places, left.calls),
            _ => size = size.div_ceil(2),
        }
    }
}

/// The rest of a history.
struct Left {
    places: Vec<u32>,
    calls: Vec<Call>,
}

impl Left {
    /// Returns the indices of the operations that returned.
    fn answered(&self) -> Vec<usize> {
        (0..self.calls.len()).filter(|&at| self.calls[at].answered).collect()
    }

    fn without(&self, some: &[usize]) -> Left {
        let mut calls = self.calls.clone();
        some.iter().for_each(|&at| calls[at].answered = false);
        let mut left = Left { places: self.places.clone(), calls };
        left.tidy();
        left
    }

    /// Returns the same operations, with their original outcomes.
    fn as_it_was(&self, history: &[Call]) -> Left {
        let calls = self.places.iter().map(|&place| history[place as usize]).collect();
        Left { places: self.places.clone(), calls }
    }

    /// Removes operations that cannot matter.
    fn tidy(&mut self) {
        let matter: Vec<usize> = Prepared::new(&self.calls).ops.iter().map(|op| op.place as usize).collect();
        self.places = matter.iter().map(|&at| self.places[at]).collect();
        self.calls = matter.iter().map(|&at| self.calls[at]).collect();
    }
}
