//! Runs changed cases with their seeds, until one of them fails.
//!
//! Almost all attempts pass, so these decide the cost of shrinking:
//!
//! - No attempt is made twice, although different passes and rounds propose the same candidates.
//! - Only the first seed of a candidate may fail much later than the smallest run.
//! - A thread takes the seeds of short runs in batches, and builds their candidate once.

use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicBool, Ordering};

use shaketable_core::execution::parallel::WorkItem;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::render::render_planned;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::protocol::{AnyService, Conditional};
use shaketable_sim::result::Run;

use super::{Failing, Shrinker, normalize, reproduces, retry_seed};

/// A retry may fail later than the smallest run by half of its duration, within these bounds.
const RETRY_TIME: (Span, Span) = (Span::millis(20), Span::millis(500));

/// The number of events, and the largest number of seeds, in a batch.
const BATCH: (u64, u64) = (10_000, 50);

/// One seed of a candidate that has run.
struct Attempt {
    /// The digest of the candidate and the seed.
    digest: u64,
    /// The number of runs that it took.
    runs: u64,
    /// The run, if it shows the failure.
    failure: Option<Run<AnyService>>,
}

/// Consecutive attempts of one candidate.
struct Batch {
    candidate: usize,
    attempts: Range<u64>,
}

impl Shrinker<'_> {
    /// Tries changes like [`try_all`](Self::try_all), with a given number of seeds for each.
    pub(super) fn try_each(
        &mut self,
        seeds: &[u64],
        change: impl Fn(&Scenario, usize) -> Scenario + Sync,
    ) -> Option<usize> {
        let batches = batches(seeds, self.batch_size());
        let candidate = |batch: &Batch| self.prepared(change(self.scenario(), batch.candidate), batch.attempts.start);
        let over = AtomicBool::new(self.is_over());
        let work = |item: WorkItem| {
            let batch = &batches[item.place as usize];
            let attempts = self.attempt(&candidate(batch), batch.attempts.clone())?;
            // All earlier batches have begun, and later ones are no longer needed.
            over.fetch_or(attempts.last().is_some_and(|last| last.failure.is_some()), Ordering::Relaxed);
            Ok(attempts)
        };
        let (runner, mut runs, mut rejected, mut found) = (self.runner, self.runs, Vec::new(), None);
        runner.in_order(&[batches.len() as u64], &over, work, |item, attempts| {
            for attempt in attempts {
                if found.is_some() || runs >= runner.budget.runs {
                    break;
                }
                runs += attempt.runs;
                match attempt.failure {
                    Some(run) => found = Some((&batches[item.place as usize], run)),
                    None => rejected.push(attempt.digest),
                }
            }
            if found.is_none() && !runner.is_spent(runs) {
                return ControlFlow::Continue(());
            }
            over.store(true, Ordering::Relaxed);
            ControlFlow::Break(())
        });
        let found = found.map(|(batch, run)| (batch.candidate, Failing { scenario: candidate(batch), run }));
        self.runs = runs;
        self.rejected.extend(rejected);
        let (index, failing) = found?;
        self.keep_change(failing);
        Some(index)
    }

    /// Gives a changed case the time and the aims of an attempt.
    fn prepared(&self, changed: Scenario, attempt: u64) -> Scenario {
        let duration = changed.plan.duration;
        let retry_time = Span::nanos(duration.as_nanos() / 2).clamp(RETRY_TIME.0, RETRY_TIME.1);
        let longest = if attempt > 0 { self.longest.min(duration + retry_time) } else { self.longest };
        let mut scenario =
            if self.long_wait.is_some() { changed } else { normalize::with_extra_time(changed, longest) };
        if let Some(provenance) = &self.provenance {
            provenance.aim(&mut scenario.plan.faults, &self.scenario().plan.faults, attempt);
        }
        scenario
    }

    /// Makes those of the attempts that are new, up to the first that fails.
    fn attempt(&self, candidate: &Scenario, attempts: Range<u64>) -> Result<Vec<Attempt>, Cancelled> {
        let mut made = Vec::new();
        if !self.is_possible(candidate) {
            return Ok(made);
        }
        let plan = digest_of(&render_planned(candidate, candidate.bug, Seed(0)));
        let seeds_per_startup = candidate.runtime.seeds_per_startup(&candidate.config);
        for attempt in attempts {
            let seed = retry_seed(self.smallest.run.seed, attempt, seeds_per_startup);
            let digest = digest_of(&(plan, seed));
            if self.rejected.contains(&digest) {
                continue;
            }
            let run = self.runner.outcome(Subject::own(candidate), seed, Purpose::Removal)?;
            let (fails, runs) = reproduces(candidate, &run, &self.failure, self.right);
            let fails = fails && self.long_wait.is_none_or(|wait| wait.is_kept_by(&run));
            made.push(Attempt { digest, runs, failure: fails.then_some(run) });
            if fails {
                break;
            }
        }
        Ok(made)
    }

    /// Returns whether a candidate is valid, and meets the conditions of the violated guarantees
    /// that the smallest case meets. Outside them, a correct protocol fails in the same way.
    fn is_possible(&self, candidate: &Scenario) -> bool {
        let Scenario { protocol, config, plan, .. } = self.scenario();
        let applies =
            |it: &&Conditional| it.guarantee.is_violated_by(&self.failure.signature) && it.is_met(config, plan);
        let mut conditions = protocol.hunt.guarantees.iter().filter(applies);
        candidate.misfits(&candidate.config, &candidate.plan).is_empty()
            && conditions.all(|conditional| conditional.is_met(&candidate.config, &candidate.plan))
    }

    fn batch_size(&self) -> u64 {
        if self.is_costly() { 1 } else { (BATCH.0 / self.smallest.run.coverage.events.max(1)).clamp(1, BATCH.1) }
    }
}

/// Divides the seeds of all candidates into batches. The first seed of each is a batch of its own,
/// because it gets more time.
fn batches(seeds: &[u64], size: u64) -> Vec<Batch> {
    let of_candidate = |(candidate, &count): (usize, &u64)| {
        let retries = (1..count).step_by(size as usize).map(move |first| first..count.min(first + size));
        std::iter::once(0..1).chain(retries).map(move |attempts| Batch { candidate, attempts })
    };
    seeds.iter().enumerate().flat_map(of_candidate).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_have_each_seed_once_and_the_first_alone() {
        let all: Vec<_> = batches(&[8, 1], 3).into_iter().map(|batch| (batch.candidate, batch.attempts)).collect();
        assert_eq!(all, [(0, 0..1), (0, 1..4), (0, 4..7), (0, 7..8), (1, 0..1)]);
    }
}
