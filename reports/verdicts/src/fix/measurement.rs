//! Measures how often the variations of a case fail while its bug is present.

use super::{Batch, Case, Conclusion, FailureRate, Observation, Sampler, Search, Variation};
use crate::Pass;

/// After this many failures, confirming a fix takes about as many runs as the measurement did.
const ENOUGH_FAILURES: u64 = 6;

/// The runs that each variation gets before the rest go to the most promising one.
const TRIAL_RUNS: u64 = 32;

#[derive(Clone, Debug)]
struct Sample {
    rate: FailureRate,
    /// The runs that have failed, or whose pass would count for a fix.
    effective: u64,
    /// Whether it keeps its effect if a fix removes a crash site.
    is_robust: bool,
}

impl Sample {
    fn is_measured(&self) -> bool {
        self.rate.failures >= ENOUGH_FAILURES
    }
}

/// A measurement with a limited number of runs.
#[derive(Clone, Debug)]
pub struct Measurement {
    case: Case,
    samples: Vec<Sample>,
    limit: u64,
    /// The runs of each variation in the first phase.
    trial: u64,
}

impl Measurement {
    /// Begins a measurement of at most `limit` runs.
    ///
    /// # Panics
    /// If the case has no variation that can be measured.
    pub fn new(case: &Case, limit: u64) -> Measurement {
        let sample = |&variation: &Variation| Sample {
            rate: FailureRate { variation, failures: 0, runs: 0 },
            effective: 0,
            is_robust: !case.fragile.contains(&variation),
        };
        let measured = case.variations.iter().filter(|variation| Variation::MEASURED.contains(variation));
        let samples: Vec<Sample> = measured.filter(|variation| !case.is_suite_check(**variation)).map(sample).collect();
        assert!(!samples.is_empty(), "every case has a variation that can confirm a fix");
        let trial = (TRIAL_RUNS * case.effort).min(limit / samples.len() as u64);
        Measurement { case: case.clone(), samples, limit, trial }
    }

    /// Returns the results so far.
    pub fn rates(&self) -> Vec<FailureRate> {
        self.samples.iter().map(|sample| sample.rate).collect()
    }

    /// Predicts the number of runs with which a search confirms a fix, if it can. It assumes that
    /// runs stay as effective as they were, unless the fix `removes_site`.
    pub fn runs_to_confirm(&self, removes_site: bool) -> Option<u64> {
        let mut search = Search::new(&self.case, &self.rates(), Observation::Ineffective);
        while let Some(Batch { variation, rounds }) = search.next() {
            let passes = |runs: u64| match self.samples.iter().find(|sample| sample.rate.variation == variation) {
                Some(sample) if removes_site && !sample.is_robust => 0,
                Some(sample) => runs * sample.effective / sample.rate.runs.max(1),
                None => runs,
            };
            let is_effective = passes(rounds.start + 1) > passes(rounds.start);
            search.record(if is_effective { Observation::Passed(Pass(())) } else { Observation::Ineffective });
        }
        matches!(search.conclusion(), Conclusion::Fixed(_)).then(|| search.tallies().map(|tally| tally.runs).sum())
    }

    /// Returns the index of the variation that runs next, and its most runs.
    fn current(&self) -> Option<(usize, u64)> {
        // A test that has tolerated the loss of each of its responses needs other tests to fail.
        let needs_suite = |Sample { rate, .. }: &Sample| {
            rate.variation == Variation::Alone && rate.failures == 0 && rate.runs >= self.case.sites
        };
        if self.samples.iter().any(needs_suite) {
            return None;
        }
        let unmeasured = self.samples.iter().enumerate().filter(|(_, sample)| !sample.is_measured());
        if let Some((index, _)) = unmeasured.clone().find(|(_, sample)| sample.rate.runs < self.trial) {
            return Some((index, self.trial));
        }
        // The second phase extends one variation, and is needed only without a robust result.
        let is_enough = |sample: &Sample| sample.is_measured() && (sample.is_robust || sample.rate.runs > self.trial);
        let remaining = self.limit - self.samples.iter().map(|sample| sample.rate.runs).sum::<u64>();
        if remaining == 0 || self.samples.iter().any(is_enough) {
            return None;
        }
        // Its failures only grow, so the choice is the same after each run.
        let (index, best) =
            unmeasured.max_by_key(|(_, sample)| (sample.rate.failures > 0, sample.is_robust, sample.rate.failures))?;
        Some((index, best.rate.runs + remaining))
    }
}

impl Sampler for Measurement {
    fn next(&self) -> Option<Batch> {
        let (index, end) = self.current()?;
        let FailureRate { variation, runs, .. } = self.samples[index].rate;
        Some(Batch { variation, rounds: runs..end })
    }

    fn record(&mut self, observation: Observation) {
        use Observation::{OtherFailure, Passed, Reproduced};
        let (index, _) = self.current().expect("a measurement that has ended takes no result");
        let sample = &mut self.samples[index];
        sample.rate.runs += 1;
        sample.rate.failures += u64::from(observation == Reproduced);
        sample.effective += u64::from(matches!(observation, Reproduced | OtherFailure | Passed(_)));
    }
}
