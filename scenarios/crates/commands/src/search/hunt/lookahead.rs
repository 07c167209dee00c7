//! Keeps all threads busy in a hunt of protocols.
//!
//! Such a run depends only on its scenario and its index, so it can be done before its round is
//! planned. Threads work through a forecast of the next rounds. Their results wait until the real
//! schedule asks for them, so a wrong forecast costs time, and never changes a result.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};

use shaketable_core::execution::parallel::WorkItem;
use shaketable_core::execution::runner::Runner;

use super::finished::Finished;
use super::prepared::PreparedRun;
use super::state::{DueRun, Lane};
use super::{Hunt, first_runs};

/// The length of a forecast for each thread, and in all. Threads are idle only at its end.
const RUNS_PER_THREAD: u64 = 1_024;
const MAX_RUNS: u64 = 32_768;

/// The scenario, the index and the planted bug of a run.
type Key = (usize, u64, Option<String>);

/// The results that the schedule has not asked for yet.
pub(super) type EarlyResults = BTreeMap<Key, Finished>;

fn key(due: &DueRun) -> Key {
    (due.lane, due.place, due.bug.clone())
}

impl Hunt<'_> {
    /// Returns whether no run depends on the result of another.
    pub(super) fn can_look_ahead(&self) -> bool {
        self.guides.iter().all(Option::is_none)
    }

    /// Does the runs of the present round and of the following ones.
    pub(super) fn run_ahead(&mut self, runner: Runner<'_>) {
        let due = self.forecast(runner);
        let runs: Vec<PreparedRun<'_>> = due.iter().map(|due| self.prepare(due)).collect();
        let mut pending: BTreeSet<Key> = due.iter().map(key).collect();
        if self.take_ready(runner, &pending).is_break() {
            return;
        }
        let (halt, abandoned) = (AtomicBool::new(false), AtomicBool::new(false));
        let ahead = runner.until(&abandoned);
        let work = |item: WorkItem| runs[item.place as usize].attempt(ahead);
        ahead.in_order(&[runs.len() as u64], &halt, work, |item, finished| {
            let key = key(&due[item.place as usize]);
            pending.remove(&key);
            self.early.insert(key, finished);
            let flow = self.take_ready(runner, &pending);
            abandoned.store(flow.is_break(), Ordering::Relaxed);
            flow
        });
    }

    /// Returns the runs that will probably be due next, without those that are done. It assumes
    /// that each costs as much as the earlier ones of its scenario.
    fn forecast(&self, runner: Runner<'_>) -> Vec<DueRun> {
        let left = runner.budget.runs - self.state.runs();
        let length = left.min(RUNS_PER_THREAD * runner.budget.threads.get() as u64).min(MAX_RUNS);
        let progress = |&Lane { runs, skipped, charge, .. }: &Lane| Lane { runs, skipped, charge, ..Lane::default() };
        let mut lanes = Vec::from_iter(self.state.lanes.iter().map(progress));
        let (mut forecast, mut round) = (self.state.rest.clone(), self.state.rest.clone());
        while !round.is_empty() && (forecast.len() as u64) < length {
            for due in round.iter().filter(|due| due.bug.is_none()) {
                let lane = &mut lanes[due.lane];
                (lane.charge, lane.runs) = (lane.charge + (lane.charge / lane.runs.max(1)).max(1), lane.runs + 1);
            }
            round = self.round(&lanes, &[]);
            forecast.extend(round.iter().cloned());
        }
        let mut forecast = first_runs(&forecast, left);
        forecast.retain(|due| !self.early.contains_key(&key(due)));
        forecast
    }

    /// Takes results in the order of the schedule, until the next one is still `pending`. Breaks if
    /// the hunt must stop, or needs another forecast.
    fn take_ready(&mut self, runner: Runner<'_>, pending: &BTreeSet<Key>) -> ControlFlow<()> {
        while self.state.runs() < runner.budget.runs {
            if self.state.rest.is_empty() {
                self.state.rest = self.round(&self.state.lanes, &self.state.canaries);
            }
            let Some(due) = self.state.rest.front().cloned() else { break };
            if pending.contains(&key(&due)) {
                return ControlFlow::Continue(());
            }
            let one = self.prepare(&due);
            // No forecast has canary runs, because few rounds need any.
            let canary = || one.bug.and_then(|_| one.attempt(runner).ok());
            let Some(finished) = self.early.remove(&key(&due)).or_else(canary) else { break };
            if !self.take_due(runner, &one, finished, &|state| drop(state.rest.pop_front())).may_continue {
                break;
            }
        }
        ControlFlow::Break(())
    }
}
