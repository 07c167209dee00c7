//! A list of trials, which shards divide and hunts store.

use serde::{Deserialize, Serialize};

use super::{Observation, State};

/// The most cases to review. Each costs several runs of a whole suite.
const MAX_REVIEWS: usize = 4;

/// The trials of one scenario, in the order of their first runs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct List<T>(Vec<(T, State)>);

/// The next run of a list.
#[derive(PartialEq, Eq, Debug)]
pub enum Pending<'a, T> {
    /// Any of these trials, as many as fit into one run.
    Pack(Vec<&'a T>),
    /// This trial without others.
    Alone(&'a T),
    /// The same, to save its case for a review.
    Review(&'a T),
}

impl<T> Default for List<T> {
    fn default() -> Self {
        List(Vec::new())
    }
}

impl<T> FromIterator<T> for List<T> {
    fn from_iter<I: IntoIterator<Item = T>>(trials: I) -> Self {
        List(trials.into_iter().map(|trial| (trial, State::Pending)).collect())
    }
}

/// Restores a stored list.
impl<T> From<Vec<(T, State)>> for List<T> {
    fn from(trials: Vec<(T, State)>) -> Self {
        List(trials)
    }
}

impl<T: PartialEq> List<T> {
    /// Returns each trial with its state.
    pub fn all(&self) -> &[(T, State)] {
        &self.0
    }

    /// Returns the trials for editing. Only [`List::record`] changes their states.
    pub fn trials_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.0.iter_mut().map(|(trial, _)| trial)
    }

    /// Adds a pending trial at a position.
    pub fn insert(&mut self, index: usize, trial: T) {
        self.0.insert(index, (trial, State::Pending));
    }

    /// Returns the trials in these states.
    pub fn at<'a>(&'a self, states: &'a [State]) -> impl Iterator<Item = &'a T> {
        self.0.iter().filter(|(_, state)| states.contains(state)).map(|(trial, _)| trial)
    }

    /// Returns the suspects that still need their confirmation. One that `is_similar` to a failed
    /// trial does not: it most likely shares that bug, and the hunt has failed already.
    pub fn unconfirmed(&self, is_similar: fn(&T, &T) -> bool) -> impl Iterator<Item = &T> {
        let is_new = move |trial: &&T| !self.at(&[State::Failed]).any(|failed| is_similar(failed, trial));
        self.at(&[State::Suspected]).filter(is_new)
    }

    /// Returns the next run among the trials whose indexes a shard `owns`. The `planned` trials are
    /// in runs whose results have not been recorded yet.
    pub fn next(
        &self,
        owns: impl Fn(usize) -> bool,
        planned: &[&T],
        is_similar: fn(&T, &T) -> bool,
    ) -> Option<Pending<'_, T>> {
        let own = self.0.iter().enumerate().filter(|(index, _)| owns(*index)).map(|(_, entry)| entry);
        let (running, free): (Vec<_>, Vec<_>) = own.partition(|(trial, _)| planned.contains(&trial));
        let alone = running.iter().filter(|(_, state)| !state.may_share_run()).map(|(trial, _)| trial);
        let confirmed: Vec<&T> = self.at(&[State::Failed]).chain(alone.clone()).collect();
        let reviewed: Vec<&T> = self.at(&[State::NeedsCase, State::ToReview]).chain(alone).collect();

        let first = |wanted: State, covered: &[&T]| {
            let is_new = |trial: &T| !covered.iter().any(|other| is_similar(other, trial));
            free.iter().find(|(trial, state)| *state == wanted && is_new(trial)).map(|(trial, _)| trial)
        };
        let pack = |states: &[State]| {
            let trials = free.iter().filter(|(_, state)| states.contains(state)).map(|(trial, _)| trial);
            Some(Vec::from_iter(trials)).filter(|trials| !trials.is_empty()).map(Pending::Pack)
        };
        let unclear = || first(State::Unclear, &[&confirmed[..], &reviewed[..]].concat());
        // A suspect comes first, because a hunt that ends without its confirmation has no verdict.
        (first(State::Suspected, &confirmed).map(Pending::Alone))
            // Reviews are few, and a long list would never reach them.
            .or_else(|| first(State::NeedsCase, &[]).map(Pending::Review))
            .or_else(|| unclear().filter(|_| reviewed.len() < MAX_REVIEWS).map(Pending::Alone))
            .or_else(|| pack(&[State::Pending, State::Missed]))
            // An untried trial could fail, and overshadow them again.
            .or_else(|| pack(&[State::Overshadowed]))
            .or_else(|| first(State::Isolated, &[]).map(Pending::Alone))
    }

    /// Takes the results of one run. It ignores unknown trials, which a damaged state may plan.
    ///
    /// # Panics
    /// If a run that `is_alone` has several trials.
    pub fn record(&mut self, results: &[(&T, Observation)], is_alone: bool) {
        assert!(!is_alone || results.len() <= 1, "a trial that runs alone has no company");
        // Without this, a run that ends before its first fault would be repeated for ever.
        let is_stuck = results.iter().all(|(_, observation)| *observation == Observation::Unreached);
        for &(trial, observation) in results {
            for (_, state) in self.0.iter_mut().filter(|(known, _)| known == trial) {
                *state = state.after(if is_stuck { Observation::Missed } else { observation }, is_alone);
            }
        }
    }

    /// Adds the results of another shard, and the trials that only it has discovered.
    pub fn merge(&mut self, other: List<T>) {
        for (trial, state) in other.0 {
            match self.0.iter_mut().find(|(own, _)| *own == trial) {
                Some(own) if own.1.merged(state) != own.1 => *own = (trial, state),
                Some(_) => {}
                None => self.0.push((trial, state)),
            }
        }
    }
}
