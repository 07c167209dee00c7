//! Translated operations behind a trait object, so that judging and explaining are compiled once
//! for all specifications.

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;

use shaketable_sim::base::id::{ClientId, Key, NodeId, OpId};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::linearizable::{Budget, Conclusion, ParallelCheck, PartialResult};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{Moment, Operation, Outcome};
use shaketable_text::Spot;

use super::model::Model;
use super::translate::{KEYS_AT_ONCE, Translate, Translated, each};
use crate::calls::{Call, Fate, History};
use crate::event::Mistake;
use crate::value::Names;

/// The stack size of the threads: that of a main thread on Linux and macOS.
const STACK: usize = 8 << 20;

/// Minimum number of operations for which it pays off to check keys in parallel.
const MIN_PARALLEL: usize = 20_000;

/// The operations of a history that may have taken effect, in groups of [`KEYS_AT_ONCE`] objects.
pub(super) trait Operations {
    /// Translates a history. Returns the names of its values and the number of groups.
    fn load(&mut self, model: &'static Model, history: &History) -> Result<(Names, usize), Vec<Mistake>>;

    /// Returns an operation of a group, or `None` past its end.
    fn get(&self, group: usize, index: usize) -> Option<Summary>;

    /// Formats the result of an operation: see [`Translate::shown`].
    fn result(&self, group: usize, index: usize, names: &Names) -> Option<String>;

    /// Checks a group like [`ParallelCheck::judge_erased`].
    fn judge(
        &self,
        group: usize,
        budget: Budget,
        names: &Names,
        found: &mut dyn FnMut(Option<u32>),
        answer: &mut dyn FnMut(Option<String>),
    ) -> Conclusion;

    /// See [`Translate::object`].
    fn object(&self, history: &History, group: usize, key: Key) -> Option<String>;

    /// See [`Translate::VERBATIM`].
    fn is_verbatim(&self) -> bool;
}

/// The untyped properties of an operation.
pub(super) struct Summary {
    /// Index of its call in the history.
    pub(super) call: usize,
    pub(super) key: Key,
    /// Whether it concerns only one [part](Spec::part) of its object.
    pub(super) is_partial: bool,
}

/// The [`Operations`] of one specification.
pub(super) struct Groups<T: Translate>(pub(super) Vec<Vec<Operation<T::Spec>>>);

impl<T: Translate> Operations for Groups<T> {
    fn load(&mut self, model: &'static Model, history: &History) -> Result<(Names, usize), Vec<Mistake>> {
        let names = each::<T>(model, history, &mut |place, translated| {
            let call = &history.calls[place as usize];
            let group = (call.key / KEYS_AT_ONCE) as usize;
            while self.0.len() <= group {
                self.0.push(Vec::new());
            }
            self.0[group].push(operation(place, call, translated));
        })?;
        Ok((names, self.0.len()))
    }

    fn get(&self, group: usize, index: usize) -> Option<Summary> {
        let Operation { id, op, .. } = self.0[group].get(index)?;
        Some(Summary { call: id.seq as usize, key: T::Spec::key(op), is_partial: T::Spec::part(op).is_some() })
    }

    fn result(&self, group: usize, index: usize, names: &Names) -> Option<String> {
        if let Outcome::Ok { ret, .. } = &self.0[group][index].outcome { T::shown(ret, names) } else { None }
    }

    fn judge(
        &self,
        group: usize,
        budget: Budget,
        names: &Names,
        found: &mut dyn FnMut(Option<u32>),
        answer: &mut dyn FnMut(Option<String>),
    ) -> Conclusion {
        let threads = threads(self.0[group].len());
        let shares = ParallelCheck::new(&self.0[group], budget, threads);
        let seen = check_shares(shares.count(), threads, &|share| shares.check_part(share));
        shares.judge_erased(seen, found, &mut |ret| answer(T::shown(ret, names)))
    }

    fn object(&self, history: &History, group: usize, key: Key) -> Option<String> {
        T::object(history, group as u32, key)
    }

    fn is_verbatim(&self) -> bool {
        T::VERBATIM
    }
}

/// Returns the number of threads for checking this many operations.
fn threads(operations: usize) -> NonZeroUsize {
    thread::available_parallelism().ok().filter(|_| operations >= MIN_PARALLEL).unwrap_or(NonZeroUsize::MIN)
}

/// Checks all shares in parallel. With one thread, leaves them to the sequential check.
fn check_shares(
    shares: usize,
    threads: NonZeroUsize,
    check: &(dyn Fn(usize) -> PartialResult + Sync),
) -> Vec<PartialResult> {
    if threads == NonZeroUsize::MIN {
        return Vec::new();
    }
    let (next, results) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    let work = || {
        while let Some(share) = Some(next.fetch_add(1, Ordering::Relaxed)).filter(|share| *share < shares) {
            let result = check(share);
            results.lock().unwrap_or_else(PoisonError::into_inner).push((share, result));
        }
    };
    thread::scope(|scope| {
        // Under a tight `ulimit`, fewer threads do the work.
        let spawn = |_| thread::Builder::new().stack_size(STACK).spawn_scoped(scope, work).ok();
        if (0..threads.get()).map_while(spawn).count() == 0 {
            work();
        }
    });
    let mut results = results.into_inner().unwrap_or_else(PoisonError::into_inner);
    results.compact_sort_by_key(|(share, _)| *share);
    results.into_iter().map(|(_, result)| result).collect()
}

/// Converts a call into an operation for the check. Its id is the index of the call.
fn operation<S: Spec>(place: u32, call: &Call, translated: Translated<S>) -> Operation<S> {
    let moment = |spot: &Spot| Moment { order: spot.order, at: Instant::nanos(spot.time.unwrap_or(0)) };
    let outcome = match (&call.fate, translated.ret) {
        (Fate::Answered(_, spot), Some(ret)) => Outcome::Ok { ret, returned: moment(spot) },
        _ => Outcome::Unknown,
    };
    let id = OpId { client: ClientId::at(0), seq: place };
    Operation { id, op: translated.op, invoked: moment(&call.asked), node: NodeId::at(0), outcome }
}
