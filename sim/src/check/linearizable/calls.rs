//! Calls: the operations on one object, as the search sees them.

use std::ops::Range;

use super::erased::ErasedHistory;
use crate::base::id::Key;
use crate::check::packed::PackedSort;

/// One operation, with the outcome to assume: that of the history, or a weaker one while the
/// explanation tries to do without it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    /// Its index in the history.
    pub(super) place: u32,
    pub(super) invoked: u32,
    pub(super) assumed: AssumedOutcome,
    /// Whether it never changes a state.
    pub(super) reads: bool,
}

/// When an operation must have taken effect, and with which result. Moments are positions in the
/// order of the history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum AssumedOutcome {
    /// Before this moment, with the result in the history.
    Returned(u32),
    /// At any time, or never, with any result.
    Open,
    /// Before this moment, with the result that is noted under this number.
    Tried(u32, u32),
    /// Before this moment, with any result that is not noted. At most one call is a probe, and
    /// it returns last.
    Probe(u32),
}

impl Call {
    /// Returns the same operation with an unknown outcome, or `None` if that makes it meaningless.
    pub(super) fn with_unknown_outcome(self) -> Option<Call> {
        (!self.reads).then_some(Call { assumed: AssumedOutcome::Open, ..self })
    }

    pub(super) fn is_probe(self) -> bool {
        matches!(self.assumed, AssumedOutcome::Probe(_))
    }

    /// Returns the moment of its return, if it returned.
    pub(super) fn returned(&self) -> Option<u32> {
        match self.assumed {
            AssumedOutcome::Returned(order) | AssumedOutcome::Tried(order, _) | AssumedOutcome::Probe(order) => {
                Some(order)
            }
            AssumedOutcome::Open => None,
        }
    }
}

/// Returns `calls` as they were when the history had reached the return at `end`.
pub(super) fn prefix(calls: &[Call], end: u32) -> Vec<Call> {
    let begun = calls.iter().take_while(|call| call.invoked < end);
    begun
        .filter_map(|&call| match call.returned() {
            Some(order) if order > end => call.with_unknown_outcome(),
            _ => Some(call),
        })
        .collect()
}

/// A history split by object.
///
/// - Keys are independent, so each can be checked separately (Herlihy & Wing 1990, §3.3, locality).
/// - So are the parts of one key, if every operation on it is about one part (Horn & Kroening 2015,
///   P-compositionality).
pub(super) struct Split {
    /// Indices of operations in the history, grouped by object, in order within each group.
    places: Vec<u32>,
    objects: Vec<Object>,
}

/// The unit of checking: a key, or a part of it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Object {
    pub(super) key: Key,
    /// Its range in the grouped indices.
    pub(super) group: Range<usize>,
}

impl Split {
    pub(super) fn new(history: &dyn ErasedHistory) -> Split {
        let keys: Vec<Key> = (0..history.len() as u32).map(|place| history.key(place)).collect();
        let mut ends: Vec<usize> = Vec::new();
        for key in keys.iter().map(|key| key.index()) {
            if key >= ends.len() {
                ends.resize(key + 1, 0);
            }
            ends[key] += 1;
        }
        let mut begin = 0;
        for end in &mut ends {
            begin += std::mem::replace(end, begin);
        }
        // Each entry of `ends` is the beginning of its group now, and moves to the end as the group
        // fills.
        let mut places = vec![0; history.len()];
        for (place, key) in (0..).zip(keys) {
            let end = &mut ends[key.index()];
            places[*end] = place;
            *end += 1;
        }
        let mut split = Split { places, objects: Vec::new() };
        let mut begin = 0;
        for (key, end) in ends.into_iter().enumerate().filter(|&(_, end)| end > 0) {
            split.split_key(history, Key::at(key), begin..end);
            begin = end;
        }
        split
    }

    /// Finds the objects of one key.
    fn split_key(&mut self, history: &dyn ErasedHistory, key: Key, group: Range<usize>) {
        if group.is_empty() {
            return;
        }
        let places = &mut self.places[group.clone()];
        let part = |place: u32| history.part(place);
        if places.iter().any(|&place| part(place).is_none() && history.call(place).is_some()) {
            self.objects.push(Object { key, group });
            return;
        }
        places.packed_sort_by_key(|&place| part(place));
        let mut begin = group.start;
        for of_part in places.chunk_by(|&one, &other| part(one) == part(other)) {
            let end = begin + of_part.len();
            self.objects.push(Object { key, group: begin..end });
            begin = end;
        }
    }

    /// Returns all objects that any operation is about, by key, and those of one key by part.
    pub(super) fn objects(&self) -> &[Object] {
        &self.objects
    }

    /// Collects the calls on one object in `calls`, in the order of their invocations.
    pub(super) fn calls(&self, history: &dyn ErasedHistory, object: &Object, calls: &mut Vec<Call>) {
        calls.clear();
        history.add_calls(&self.places[object.group.clone()], calls);
        if !calls.is_sorted_by_key(|call| call.invoked) {
            calls.packed_sort_by_key(|call| call.invoked);
        }
    }

    /// Merges the linearizations of all objects, which follow each other in `order`, into one for
    /// each key. Every operation comes as early as possible.
    pub(super) fn merged(&self, history: &dyn ErasedHistory, order: Vec<u32>) -> Vec<u32> {
        let of_one_key = |pair: &[Object]| pair[0].key == pair[1].key;
        let mut split: Vec<Key> =
            self.objects.windows(2).filter(|pair| of_one_key(pair)).map(|pair| pair[0].key).collect();
        split.dedup();
        if split.is_empty() {
            return order;
        }
        let of = |place: u32| {
            let key = history.key(place);
            (key, split.binary_search(&key).ok().and_then(|_| history.part(place)))
        };
        let mut moments: Vec<(Key, u32, u32)> = Vec::with_capacity(order.len());
        for of_object in order.chunk_by(|&one, &other| of(one) == of(other)) {
            let mut now = 0;
            for &place in of_object {
                now = now.max(history.call(place).map_or(0, |call| call.invoked));
                moments.push((of(place).0, now, place));
            }
        }
        moments.packed_sort_by_key(|&(key, moment, _)| (key.index() as u32, moment));
        moments.into_iter().map(|(.., place)| place).collect()
    }
}
