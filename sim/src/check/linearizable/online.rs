//! The online check of a growing history: it reports a violation at the first return that cannot be
//! linearized.
//!
//! - For each object it keeps all possible *configurations*: a state, and the pending calls that
//!   have taken effect, with their results.
//! - A call takes effect only when some return needs it ("just in time": Lowe 2017, §4). So there
//!   is nothing to do between two returns, and memory depends on the number of pending calls, not
//!   on the length of the history.
//! - Calls that never change a state take effect whenever that helps. For these a configuration
//!   remembers the results that they can have had.
//! - A call whose outcome will never be known stays open for good. Of two configurations that
//!   differ only in such calls, the one that has used fewer can do everything that the other one
//!   can.

use std::collections::BTreeMap;

use crate::base::digest::digest_of;
use crate::base::id::Key;
use crate::base::sorted::Map;
use crate::check::packed::PackedSort;
use crate::spec::Spec;

/// Number of configurations that may be visited in one step, for each that may be kept.
const TRIED: usize = 16;

/// Number of comparisons of calls that an object may take for each configuration that may be kept:
/// at first, and for each return.
const COMPARISONS: (u64, u64) = (50_000, 100);

/// Checks a history while it grows. Operations are named by their indices in the history, or by any
/// other distinct numbers.
///
/// ```
/// use shaketable_sim::check::linearizable::{Online, OnlineVerdict};
/// use shaketable_sim::base::id::Key;
/// use shaketable_sim::spec::register::{Action, Op, Register, Ret};
/// let op = |action| Op { key: Key::at(0), action };
/// let mut online = Online::<Register>::new(1_000);
/// online.invoked(0, &op(Action::Write(7)));
/// assert!(matches!(online.returned(0, &Ret::Done), OnlineVerdict::Explained));
/// online.invoked(1, &op(Action::Read));
/// assert!(matches!(online.returned(1, &Ret::Value(None)), OnlineVerdict::Violation));
/// ```
#[derive(Clone, Debug)]
pub struct Online<S: Spec> {
    objects: Map<Key, Object<S>>,
    /// The key of each open operation.
    keys: BTreeMap<u32, Key>,
    /// Number of configurations that may be kept for one object.
    most: usize,
}

/// The result after an event.
#[derive(Clone, Debug)]
pub enum OnlineVerdict {
    /// The history of this key is linearizable, or at least was when it was last checked.
    Explained,
    /// The history is not linearizable any more.
    Violation,
}

/// A possible configuration of an object, with regard to the pending operations.
#[derive(Clone, Debug)]
pub struct Configuration<S: Spec> {
    /// The state.
    pub state: S::State,
    /// The open operations that have taken effect, in order, with the results that they then have;
    /// `None` if the outcome will never be known.
    pub done: Vec<(u32, Option<S::Ret>)>,
    /// The open operations that change nothing, in order, with the results that they can have had
    /// so far.
    seen: Vec<Seen<S>>,
}

/// An operation that changes nothing, and the results that it can have had.
type Seen<S> = (u32, Vec<<S as Spec>::Ret>);

#[derive(Clone, Debug)]
struct Object<S: Spec> {
    open: Vec<Open<S>>,
    /// `None` if there were too many: the object is no longer checked.
    configurations: Option<Vec<Configuration<S>>>,
    /// Number of returns so far, and of the comparisons of calls that they took.
    returns: u64,
    comparisons: u64,
}

/// An open operation that can change a state.
#[derive(Clone, Debug)]
struct Open<S: Spec> {
    place: u32,
    op: S::Op,
    /// Whether its outcome will never be known.
    lost: bool,
}

impl<S: Spec> Online<S> {
    /// Creates a check for an empty history. It gives up an object that has more than `most`
    /// possible configurations, or whose returns take too much work to follow them.
    pub fn new(most: usize) -> Online<S> {
        Online { objects: Map::new(), keys: BTreeMap::new(), most }
    }

    /// A client has invoked an operation.
    pub fn invoked(&mut self, place: u32, op: &S::Op) {
        let key = S::key(op);
        self.keys.insert(place, key);
        self.objects.get_or_insert_with(key, Object::new).invoked(place, op);
    }

    /// The operation has returned.
    pub fn returned(&mut self, place: u32, ret: &S::Ret) -> OnlineVerdict {
        self.on_end(place, |object, most| object.returned(place, ret, most))
    }

    /// The operation certainly had no effect.
    pub fn failed(&mut self, place: u32) -> OnlineVerdict {
        self.on_end(place, |object, _| object.failed(place))
    }

    /// The outcome of the operation will never be known.
    pub fn lost(&mut self, place: u32) {
        let _ = self.on_end(place, |object, _| object.lost(place));
    }

    /// Returns the first object that is no longer checked, if there is one.
    pub fn given_up(&self) -> Option<Key> {
        self.objects.iter().find(|(_, object)| object.configurations.is_none()).map(|(&key, _)| key)
    }

    /// Returns the possible configurations of an object, or `None` if it was never used or was
    /// given up.
    pub fn configurations(&self, key: Key) -> Option<&[Configuration<S>]> {
        self.objects.get(&key)?.configurations.as_deref()
    }

    fn on_end(&mut self, place: u32, end: impl FnOnce(&mut Object<S>, usize) -> OnlineVerdict) -> OnlineVerdict {
        match self.keys.remove(&place).and_then(|key| self.objects.get_mut(&key)) {
            Some(object) => end(object, self.most),
            None => OnlineVerdict::Explained,
        }
    }
}

impl<S: Spec> Object<S> {
    fn new() -> Object<S> {
        let start = Configuration { state: S::State::default(), done: Vec::new(), seen: Vec::new() };
        Object { open: Vec::new(), configurations: Some(vec![start]), returns: 0, comparisons: 0 }
    }

    fn invoked(&mut self, place: u32, op: &S::Op) {
        if self.configurations.is_none() {
            return;
        }
        self.open.push(Open { place, op: op.clone(), lost: false });
        if S::is_read(op) {
            for configuration in self.configurations.iter_mut().flatten() {
                let answer = S::apply(&mut configuration.state.clone(), op);
                configuration.seen.push((place, vec![answer]));
            }
        }
    }

    fn returned(&mut self, place: u32, ret: &S::Ret, most: usize) -> OnlineVerdict {
        let Some(mut paths) = self.configurations.take() else { return OnlineVerdict::Explained };
        let mut after = Vec::new();
        let mut visited = Known::new();
        self.returns += 1;
        let allowed = (most as u64).saturating_mul(COMPARISONS.0 + COMPARISONS.1 * self.returns);
        while let Some(mut path) = paths.pop() {
            let is_new = visited.add(&path);
            self.comparisons += std::mem::take(&mut visited.comparisons);
            if self.comparisons > allowed {
                return OnlineVerdict::Explained; // The object is given up.
            } else if !is_new {
                continue;
            }
            match path.answer(place, ret) {
                Some(true) => after.push(path),
                Some(false) => {}
                None => {
                    self.comparisons += (self.open.len() * (1 + path.done.len())) as u64;
                    for next in 0..self.open.len() {
                        if !self.is_next(next, &path) {
                            continue;
                        }
                        self.comparisons += (self.open.len() * (1 + path.seen.len())) as u64;
                        paths.push(path.with(&self.open[next], &self.open));
                    }
                }
            }
            if visited.all.len() > TRIED * most {
                return OnlineVerdict::Explained; // The object is given up: it has no configurations any more.
            }
        }
        self.open.retain(|open| open.place != place);
        self.keep(after, most)
    }

    /// Returns whether the open call at this index can be the next to take effect. Of equal calls
    /// with lost outcomes, only the first is tried.
    fn is_next(&self, at: usize, path: &Configuration<S>) -> bool {
        let open = &self.open[at];
        let stands_for = |other: &Open<S>| other.lost && other.op == open.op && !path.is_done(other.place);
        if S::is_read(&open.op) || path.is_done(open.place) {
            return false;
        }
        !open.lost || !self.open[..at].iter().any(stands_for)
    }

    fn failed(&mut self, place: u32) -> OnlineVerdict {
        let Some(mut after) = self.configurations.take() else { return OnlineVerdict::Explained };
        self.open.retain(|open| open.place != place);
        after.retain(|configuration| !configuration.is_done(place));
        after.iter_mut().for_each(|configuration| configuration.seen.retain(|&(other, _)| other != place));
        self.keep(after, usize::MAX)
    }

    fn lost(&mut self, place: u32) -> OnlineVerdict {
        let Some(mut configurations) = self.configurations.take() else { return OnlineVerdict::Explained };
        let is_read = |open: &Open<S>| open.place == place && S::is_read(&open.op);
        self.open.retain(|open| !is_read(open));
        for open in self.open.iter_mut().filter(|open| open.place == place) {
            open.lost = true;
        }
        for configuration in &mut configurations {
            configuration.seen.retain(|&(other, _)| other != place);
            for (_, answer) in configuration.done.iter_mut().filter(|(other, _)| *other == place) {
                *answer = None;
            }
        }
        self.keep(configurations, usize::MAX)
    }

    fn keep(&mut self, after: Vec<Configuration<S>>, most: usize) -> OnlineVerdict {
        if after.is_empty() {
            return OnlineVerdict::Violation;
        }
        // Configurations that have used fewer calls come first, so no kept configuration can do
        // more than one before it.
        let mut order: Vec<(usize, usize)> = after.iter().map(|after| after.done.len()).zip(0..).collect();
        order.packed_sort_by_key(|&(done, _)| done as u64);
        let mut kept = Known::new();
        for (_, place) in order {
            kept.add(&after[place]);
        }
        self.configurations = Some(kept.all).filter(|kept| kept.len() <= most);
        OnlineVerdict::Explained
    }
}

/// The configurations visited so far.
struct Known<S: Spec> {
    all: Vec<Configuration<S>>,
    /// Their indices, by a digest of their states.
    by_state: BTreeMap<u64, Vec<usize>>,
    /// An upper bound on the comparisons of calls so far.
    comparisons: u64,
}

impl<S: Spec> Known<S> {
    fn new() -> Known<S> {
        Known { all: Vec::new(), by_state: BTreeMap::new(), comparisons: 0 }
    }

    /// Adds a configuration, unless a known one can do everything that it can. Returns whether it
    /// was added.
    fn add(&mut self, configuration: &Configuration<S>) -> bool {
        let alike = self.by_state.entry(digest_of(&configuration.state)).or_default();
        self.comparisons += (alike.len() * (1 + configuration.done.len() + configuration.seen.len())) as u64;
        let is_new = !alike.iter().any(|&better| self.all[better].can_do_all_of(configuration));
        if is_new {
            alike.push(self.all.len());
            self.all.push(configuration.clone());
        }
        is_new
    }
}

impl<S: Spec> Configuration<S> {
    fn is_done(&self, place: u32) -> bool {
        self.done.iter().any(|&(other, _)| other == place)
    }

    /// Removes a call that has returned. Returns whether it took effect with this result, or `None`
    /// if it has not taken effect yet, or not with a result that it can still have.
    fn answer(&mut self, place: u32, ret: &S::Ret) -> Option<bool> {
        if let Some(at) = self.seen.iter().position(|&(other, _)| other == place) {
            return self.seen[at].1.contains(ret).then(|| {
                self.seen.remove(at);
                true
            });
        }
        let at = self.done.iter().position(|&(other, _)| other == place)?;
        let (_, answer) = self.done.remove(at);
        Some(answer.as_ref() == Some(ret))
    }

    /// Returns the configuration after another call has taken effect.
    fn with(&self, next: &Open<S>, open: &[Open<S>]) -> Configuration<S> {
        let mut after = self.clone();
        let answer = S::apply(&mut after.state, &next.op);
        let at = after.done.partition_point(|&(other, _)| other < next.place);
        after.done.insert(at, (next.place, (!next.lost).then_some(answer)));
        for (reader, answers) in &mut after.seen {
            let Some(open) = open.iter().find(|open| open.place == *reader) else { continue };
            let answer = S::apply(&mut after.state.clone(), &open.op);
            if !answers.contains(&answer) {
                answers.push(answer);
            }
        }
        after
    }

    /// Returns whether every continuation of `other` is possible here, too. That is so if
    /// - both are in the same state;
    /// - the pending calls have the same results;
    /// - calls that change nothing can have had all results that they can have had there; and
    /// - no other calls with lost outcomes were used.
    fn can_do_all_of(&self, other: &Configuration<S>) -> bool {
        let answered = |configuration: &Configuration<S>| -> Vec<(u32, Option<S::Ret>)> {
            configuration.done.iter().filter(|(_, answer)| answer.is_some()).cloned().collect()
        };
        let lost_is_used = |(place, answer): &(u32, Option<S::Ret>)| answer.is_some() || other.is_done(*place);
        let seen_too = |(mine, theirs): (&Seen<S>, &Seen<S>)| {
            mine.0 == theirs.0 && theirs.1.iter().all(|answer| mine.1.contains(answer))
        };
        self.state == other.state
            && self.done.iter().all(lost_is_used)
            && answered(self) == answered(other)
            && self.seen.iter().zip(&other.seen).all(seen_too)
    }
}
