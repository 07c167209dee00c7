//! The order of the experiments.
//!
//! The search is written as a plain procedure, and replayed on the results so far. The first batch
//! without a result is the next step. From there on, nothing is removed and nothing is counted.

use std::ops::Range;
use std::slice;

use super::{Batch, Conclusion, Experiment, Fault, Necessity, Reproduced, Rigor, Timing};
use crate::delta::{self, Reducible, Start};

pub(super) struct Procedure<'a> {
    faults: &'a [Fault],
    results: slice::Iter<'a, Option<Reproduced>>,
    /// The experiments on the current faults in which the failure was absent.
    absent: Vec<Experiment>,
    next: Option<Batch>,
}

fn experiment(kept: Vec<usize>, timing: Timing) -> Experiment {
    Experiment { kept, timing, attempt: 0, narrowed: None }
}

impl<'a> Procedure<'a> {
    pub(super) fn replay(Necessity { faults, rigor, results }: &'a Necessity) -> (Conclusion, Option<Batch>) {
        let mut search = Procedure { faults, results: results.iter(), absent: Vec::new(), next: None };
        search.remove_ineffective();
        delta::minimize(&mut search, Start::Back, usize::MAX);
        search.try_aimed_alone();
        let mut conclusion = search.compare(*rigor);
        let has_narrowed = search.narrow_targets();
        // Another fault may have been needed only because of a target that is gone.
        if has_narrowed && search.len() > 1 {
            conclusion = search.compare(*rigor);
        }
        assert!(search.results.next().is_none(), "each result belongs to a batch");
        (Conclusion { has_narrowed, ..conclusion }, search.next)
    }

    fn run(&mut self, batch: Batch) -> Option<&'a Reproduced> {
        let result = self.results.next();
        if result.is_none() {
            self.next.get_or_insert(batch);
        }
        result?.as_ref()
    }

    /// Continues with the first of these experiments that fails, and returns its index.
    fn reduce(&mut self, candidates: &[Experiment]) -> Option<usize> {
        let new = candidates.iter().cloned().enumerate().filter(|(_, experiment)| !self.absent.contains(experiment));
        let (indexes, experiments): (Vec<usize>, Vec<Experiment>) = new.unzip();
        if experiments.is_empty() {
            return None;
        }
        self.absent.extend_from_slice(&experiments);
        let Reproduced { index, faults } = self.run(Batch { experiments, is_reduction: true })?;
        self.faults = faults;
        self.absent.clear();
        Some(indexes[*index])
    }

    fn select(&self, is_kept: impl Fn(usize) -> bool) -> Vec<usize> {
        (0..self.len()).filter(|index| is_kept(*index)).collect()
    }

    fn remove_ineffective(&mut self) {
        let kept = self.select(|index| self.faults[index].has_acted);
        if kept.len() < self.len() {
            self.reduce(&[experiment(kept, Timing::Recorded)]);
        }
    }

    /// Earlier faults may only delay the program until the event of the fault that matters. Without
    /// them, that event precedes the recorded time in every seed, and they would seem necessary.
    fn try_aimed_alone(&mut self) {
        let aimed = self.select(|index| self.faults[index].is_aimed && self.len() > 1);
        self.reduce(&Vec::from_iter(aimed.into_iter().rev().map(|index| experiment(vec![index], Timing::FirstEvent))));
    }

    /// Removes single faults, and compares other seeds with and without each that remains. A
    /// removal can make a fault unneeded that was tested before it, so it starts everything again.
    fn compare(&mut self, rigor: Rigor) -> Conclusion {
        let (mut seeds, mut failures) = (0, 0);
        while !self.faults.is_empty() && failures < rigor.failures && seeds < rigor.seeds {
            let has_removed = delta::remove_chunks(self, 1, Start::Back);
            let other_seed = |kept| Experiment { attempt: seeds + 1, ..experiment(kept, Timing::AimedFrom(0)) };
            let without = (0..self.len()).rev().map(|gone| other_seed(self.select(|index| index != gone)));
            if has_removed || self.reduce(&Vec::from_iter(without)).is_some() {
                (seeds, failures) = (0, 0);
                continue;
            }
            let with_all =
                self.run(Batch { experiments: vec![other_seed(self.select(|_| true))], is_reduction: false });
            if self.next.is_some() {
                break;
            }
            seeds += 1;
            failures += u64::from(with_all.is_some());
        }
        let is_minimal = self.faults.is_empty() || failures == rigor.failures;
        Conclusion { is_minimal, seeds, failures, has_narrowed: false, is_cut_short: self.next.is_some() }
    }

    /// Removes the unneeded targets of each fault. Returns whether any was removed.
    fn narrow_targets(&mut self) -> bool {
        let mut has_narrowed = false;
        for index in 0..self.len() {
            while let Some(fault) = self.faults.get(index) {
                let all = experiment(self.select(|_| true), Timing::Recorded);
                let narrowed = |narrowing| Experiment { narrowed: Some((index, narrowing)), ..all.clone() };
                if self.reduce(&Vec::from_iter((0..fault.narrowings).map(narrowed))).is_none() {
                    break;
                }
                has_narrowed = true;
            }
        }
        has_narrowed
    }
}

impl Reducible for Procedure<'_> {
    fn len(&self) -> usize {
        self.faults.len()
    }

    fn remove_first(&mut self, chunks: &[Range<usize>]) -> Option<usize> {
        let (mut indexes, mut experiments) = (Vec::new(), Vec::new());
        // Most failures need some fault, so a run without any is the last experiment.
        for (index, chunk) in chunks.iter().enumerate().filter(|(_, it)| it.len() == 1 || it.len() < self.len()) {
            // The removal shifts the events of later faults.
            let aimed = self.faults[chunk.end..].iter().any(|fault| fault.is_aimed).then_some(chunk.start);
            for timing in [Timing::Recorded].into_iter().chain(aimed.map(Timing::AimedFrom)) {
                indexes.push(index);
                experiments.push(experiment(self.select(|fault| !chunk.contains(&fault)), timing));
            }
        }
        self.reduce(&experiments).map(|found| indexes[found])
    }
}
