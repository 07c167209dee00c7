//! The progress of a hunt through the pairs of requests that it sends at once.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZero;

use serde::{Deserialize, Serialize};
use shaketable_core::runtime::races::{Hold, Pair, RaceTrial, Writer, all_trials, dependent_pairs};
use shaketable_core::runtime::requests::RequestReport;
use shaketable_core::sweep::shard::Shard;
use shaketable_text::counted;
use shaketable_verdicts::races::pair_result;
use shaketable_verdicts::trials::{List, Observation, State};

use super::trial_result::TrialRun;

/// Bounds the size of a hunt's state.
const MAX_TRIALS: usize = 4_000;

/// The most untested pairs that the progress names.
const MAX_NAMED: usize = 3;

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RaceList {
    trials: List<RaceTrial>,
    /// The number of trials beyond the limit.
    omitted: usize,
    /// The number of pairs without trials, because one request has a token from the other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    dependent: Option<NonZero<usize>>,
    /// The trials that have failed with a server error, but with valid tables.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    errors: Vec<RaceTrial>,
    /// The masked columns, and the tables that change while idle.
    varying: BTreeSet<String>,
    busy: BTreeSet<String>,
}

impl RaceList {
    pub(super) fn new(writers: &[Writer]) -> RaceList {
        let all = all_trials(writers);
        let omitted = all.len().saturating_sub(MAX_TRIALS);
        let dependent = NonZero::new(dependent_pairs(writers));
        RaceList { trials: all.into_iter().take(MAX_TRIALS).collect(), omitted, dependent, ..RaceList::default() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.trials.all().is_empty()
    }

    /// Returns the trials that a shard has yet to run. A pair that has left wrong data has its
    /// result, and so has one whose requests cannot be sent at once. A server error does not end a
    /// pair, because another interleaving may lose data. A shard owns whole pairs, because their
    /// trials share control runs.
    pub(super) fn pending(&self, shard: Shard) -> impl Iterator<Item = &RaceTrial> {
        let is_open = |results: &[State]| !matches!(pair_result(results), Some(State::Failed | State::Inapplicable));
        let pairs = self.pairs_without(&self.errors).into_iter().enumerate();
        let own = pairs.filter_map(|(index, (pair, results))| (shard.owns(index) && is_open(&results)).then_some(pair));
        let own = BTreeSet::from_iter(own);
        let all = self.trials.all().iter();
        all.filter_map(move |(trial, state)| (state.is_open() && own.contains(&trial.pair)).then_some(trial))
    }

    /// Returns whether the pair of a trial has had another.
    pub(super) fn has_tried(&self, trial: &RaceTrial) -> bool {
        self.trials.all().iter().any(|(other, state)| other.pair == trial.pair && !state.is_open())
    }

    /// Adds a trial of the same pair after this one, unless the list has it.
    fn add_after(&mut self, after: &RaceTrial, hold: Option<Hold>) {
        let added = RaceTrial { pair: after.pair.clone(), hold };
        let index = |wanted: &RaceTrial| self.trials.all().iter().position(|(trial, _)| trial == wanted);
        if let (Some(index), None) = (index(after), index(&added)) {
            self.trials.insert(index + 1, added);
        }
    }

    pub(super) fn record(&mut self, trial: &RaceTrial, ran: TrialRun<'_>) {
        let report = RequestReport::of(ran.diagnosis).and_then(|report| report.race.as_ref());
        let observation = ran.failure(&[]).or(report.map(|report| report.result.observation));
        self.trials.record(&[(trial, observation.unwrap_or(Observation::Undecided))], true);
        let Some(report) = report else { return };
        self.varying.extend(report.masks.varying.iter().cloned());
        self.busy.extend(report.masks.busy.iter().cloned());
        self.errors.extend(report.is_only_error.then(|| trial.clone()));
        // A held statement also stops the other request if they share one connection, on which
        // their statements could otherwise alternate. After a server error, the pair is known to
        // interfere, perhaps between its statements too.
        if report.result.is_queued || report.is_only_error {
            self.add_after(trial, None);
        }
        // The application may release its lock between the read and the held statement.
        if report.result.is_queued && report.first_read.is_some() {
            self.add_after(trial, report.first_read.clone());
        }
        if report.is_hopeless {
            for other in Vec::from_iter(self.pending(Shard::WHOLE).cloned()) {
                self.trials.record(&[(&other, Observation::Undecided)], true);
            }
        }
    }

    pub(super) fn merge(&mut self, other: RaceList) {
        self.trials.merge(other.trials);
        self.errors.extend(other.errors);
        self.omitted = self.omitted.max(other.omitted);
        self.dependent = self.dependent.max(other.dependent);
        self.varying.extend(other.varying);
        self.busy.extend(other.busy);
    }

    /// Returns the results of each pair's trials so far.
    fn pairs(&self) -> BTreeMap<&Pair, Vec<State>> {
        self.pairs_without(&[])
    }

    fn pairs_without(&self, omitted: &[RaceTrial]) -> BTreeMap<&Pair, Vec<State>> {
        let mut pairs: BTreeMap<&Pair, Vec<State>> = BTreeMap::new();
        for (trial, state) in self.trials.all() {
            pairs
                .entry(&trial.pair)
                .or_default()
                .extend((!state.is_open() && !omitted.contains(trial)).then_some(state));
        }
        pairs
    }

    /// Returns the result of each pair so far.
    pub(super) fn states(&self) -> Vec<State> {
        self.pairs().values().map(|results| pair_result(results).unwrap_or(State::Pending)).collect()
    }

    /// Returns the number of pairs that have had a trial, and the number of all.
    pub(crate) fn counts(&self) -> (usize, usize) {
        let pairs = self.pairs();
        (pairs.values().filter(|results| !results.is_empty()).count(), pairs.len())
    }

    pub(super) fn progress(&self) -> String {
        use State::{Failed, Inapplicable, ToReview, Unchecked, Undecided};
        let (pairs, (tried, all)) = (self.pairs(), self.counts());
        let count = |state| pairs.values().filter(|results| pair_result(results) == Some(state)).count();
        let failed = if count(Failed) == 0 { "none".to_owned() } else { count(Failed).to_string() };
        let mut text =
            format!("{tried} of {} of concurrent requests tried, {failed} failed", counted(all as u64, "pair"));
        for (state, label) in
            [(ToReview, "to review"), (Undecided, "inconclusive"), (Inapplicable, "where one needs the other's result")]
        {
            text.extend((count(state) > 0).then(|| format!(", {} {label}", count(state))));
        }
        if let untested @ 1.. = count(Unchecked) {
            let pairs = pairs.iter().filter(|(_, results)| pair_result(results) == Some(Unchecked));
            let names = Vec::from_iter(pairs.take(MAX_NAMED).map(|(pair, _)| pair.to_string())).join(", ");
            text += &format!(", {untested} not tested ({names}{})", if untested > MAX_NAMED { ", …" } else { "" });
        }
        text.extend(
            self.dependent.map(|pairs| format!("; {pairs} skipped, because one request needs the other's response")),
        );
        for (trials, label) in [(self.pending(Shard::WHOLE).count(), "left"), (self.omitted, "beyond the limit")] {
            text.extend((trials > 0).then(|| format!("; {} {label}", counted(trials as u64, "trial"))));
        }
        text
    }

    /// Returns each kind of data that some comparison has left out, with its names.
    pub(super) fn masked(&self, ignored: Vec<String>) -> impl Iterator<Item = (&'static str, String)> {
        let mut tables: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (table, column) in self.varying.iter().filter_map(|name| name.split_once('.')) {
            tables.entry(table).or_default().push(column);
        }
        let varying = tables.into_iter().map(|(table, columns)| format!("{table} ({})", columns.join(", ")));
        let all = [
            ("columns whose values vary between serial runs", varying.collect()),
            ("tables that change while idle", self.busy.iter().cloned().collect()),
            ("the entries of `ignore-races`", ignored),
        ];
        all.into_iter().filter(|(_, names)| !names.is_empty()).map(|(what, names)| (what, names.join(", ")))
    }
}
