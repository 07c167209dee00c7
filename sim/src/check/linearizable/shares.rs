//! Parallel checks: the keys of one history are checked on several threads, with the same result as
//! on one.

use std::num::NonZeroUsize;
use std::ops::Range;

use super::calls::{Object, Split};
use super::erased::ErasedHistory;
use super::search::Decision;
use super::typed::Typed;
use super::{Budget, BudgetShare, Conclusion, Linearizability, Memory, conclude, conclude_erased};
use crate::spec::Spec;
use crate::spec::history::Operation;

/// A history whose keys are divided into shares.
///
/// Nothing here starts a thread. The caller lets threads [check](Self::check_part) shares, in any
/// order, and passes the results to [`check`](Self::check), which then decides the shares that no
/// thread has looked at.
///
/// ```
/// use std::num::NonZeroUsize;
/// use shaketable_sim::check::linearizable::{Budget, Linearizability, ParallelCheck};
/// use shaketable_sim::spec::register::Register;
/// let shares = ParallelCheck::<Register>::new(&[], Budget { states: 1_000, bytes: 100_000 }, NonZeroUsize::new(2).unwrap());
/// let seen = std::thread::scope(|scope| {
///     let looks: Vec<_> = (0..shares.count()).map(|share| scope.spawn({
///         let shares = &shares;
///         move || shares.check_part(share)
///     })).collect();
///     looks.into_iter().map(|look| look.join().unwrap()).collect()
/// });
/// assert!(matches!(shares.check(seen), Linearizability::Linearizable { states: 0 }));
/// ```
pub struct ParallelCheck<'h, S: Spec> {
    history: &'h [Operation<S>],
    split: Split,
    budget: Budget,
    /// Index of the first object of each share, and the end of the last share.
    bounds: Vec<usize>,
}

/// The result of looking at a share.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartialResult {
    /// The index of its first object.
    begin: usize,
    /// For each object: the number of states that its linearization took, if one was found.
    states: Vec<Option<u64>>,
}

impl<'h, S: Spec> ParallelCheck<'h, S> {
    /// Divides a history as evenly as its keys allow. All shares together take as much memory as
    /// one check may.
    pub fn new(history: &'h [Operation<S>], budget: Budget, count: NonZeroUsize) -> ParallelCheck<'h, S> {
        let split = Split::new(&Typed::new(history));
        let bounds = split.bounds(count.get());
        ParallelCheck { history, split, budget, bounds }
    }

    /// Returns the number of shares, which is at most the number of keys.
    pub fn count(&self) -> usize {
        self.bounds.len() - 1
    }

    /// Checks a share, up to the first object that is not linearizable.
    ///
    /// # Panics
    /// If there is no such share.
    pub fn check_part(&self, share: usize) -> PartialResult {
        let all = Budget { states: u64::MAX, bytes: self.budget.bytes / self.count() as u64 };
        look(&mut Typed::new(self.history), &self.split, self.bounds[share]..self.bounds[share + 1], all)
    }

    /// Checks the history as [`check`](super::check) does, reusing these results. The verdict does
    /// not depend on them.
    pub fn check(&self, seen: Vec<PartialResult>) -> Linearizability<S> {
        conclude(&mut Typed::new(self.history), &self.split, self.budget, self.split.known(seen))
    }

    /// Like [`check`](Self::check), but identifies operations by index and passes each possible
    /// result of the culprit to `answer`. This instantiates less code.
    ///
    /// To explain a violation can take longer than to find it, so `found` is called with `None` as
    /// soon as there is one, and then with the index of its culprit in the history.
    pub fn judge_erased(
        &self,
        seen: Vec<PartialResult>,
        found: &mut dyn FnMut(Option<u32>),
        answer: &mut dyn FnMut(&S::Ret),
    ) -> Conclusion {
        let mut history = Typed::new(self.history);
        let conclusion = conclude_erased(&mut history, &self.split, self.budget, self.split.known(seen), found);
        if let Conclusion::Violation(explanation) = &conclusion {
            for &number in &explanation.answers {
                answer(history.noted(number));
            }
        }
        conclusion
    }
}

/// Checks some objects, up to the first that is not linearizable.
fn look(history: &mut dyn ErasedHistory, split: &Split, objects: Range<usize>, all: Budget) -> PartialResult {
    let begin = objects.start;
    let mut memory = Memory::new();
    let mut calls = Vec::new();
    let mut states = Vec::new();
    for object in &split.objects()[objects] {
        split.calls(history, object, &mut calls);
        let given = BudgetShare::Short.share(all, calls.len());
        let mut left = given;
        match memory.verdict(history, &calls, &mut left) {
            Decision::Linearizable => states.push(Some(given.states - left.states)),
            Decision::Inconclusive { .. } => states.push(None),
            Decision::Violation { .. } => break,
        }
    }
    PartialResult { begin, states }
}

impl Split {
    /// Returns for each object the number of states that its linearization takes, if some thread
    /// has found it.
    fn known(&self, seen: Vec<PartialResult>) -> Vec<Option<u64>> {
        let mut known = vec![None; self.objects().len()];
        for PartialResult { begin, states } in seen {
            known[begin..begin + states.len()].copy_from_slice(&states);
        }
        known
    }

    /// Divides the objects into this many shares, as evenly as possible. Returns where each begins,
    /// and where the last one ends.
    fn bounds(&self, count: usize) -> Vec<usize> {
        let all: usize = self.objects().iter().map(Object::len).sum();
        let mut bounds = vec![0];
        let mut operations = 0;
        for (place, object) in self.objects().iter().enumerate() {
            operations += object.len();
            if operations * count >= all * bounds.len() {
                bounds.push(place + 1);
            }
        }
        bounds
    }
}

impl Object {
    /// Returns the number of operations on the object.
    fn len(&self) -> usize {
        self.group.len()
    }
}
