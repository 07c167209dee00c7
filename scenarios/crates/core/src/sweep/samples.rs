//! Counts the seeds that meet each bound in `[expect]`.

use serde::{Deserialize, Serialize};
use shaketable_sim::check::Verdict;
use shaketable_sim::plan::bound::Bound;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::result::figures::{Compliance, Figures};

use super::hex;

/// The seeds that have the figure of one bound.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) struct Sample {
    pub(super) seeds: u64,
    pub(super) misses: u64,
    /// Those that a violation has ended while the figure was still within the limit.
    pub(super) undecided: u64,
    /// The first of those that miss it by the most.
    pub(super) worst: Option<Miss>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Miss {
    excess: u64,
    pub(super) seed: u64,
    #[serde(with = "hex")]
    pub(super) digest: u64,
    pub(super) events: u64,
}

impl Sample {
    pub(super) fn of(bound: &Bound, figures: Option<&Figures>, run: &Run<AnyService>) -> Sample {
        let met = Sample { seeds: 1, ..Sample::default() };
        match figures.and_then(|figures| bound.judge(figures)) {
            None => Sample::default(),
            Some(Compliance::Met) => met,
            // The verdict says why such a run is undecided. A share must count it, or be biased.
            Some(Compliance::Undecided) if bound.share.is_none() && run.verdict != Verdict::Pass => Sample::default(),
            Some(Compliance::Undecided) => Sample { undecided: 1, ..met },
            Some(Compliance::Missed(excess)) => {
                let worst = Miss { excess, seed: run.seed.0, digest: run.digest, events: run.coverage.events };
                Sample { misses: 1, worst: Some(worst), ..met }
            }
        }
    }
}

/// Adds the samples of later seeds.
pub(super) fn add(samples: &mut Vec<Sample>, later: &[Sample]) {
    samples.resize(samples.len().max(later.len()), Sample::default());
    for (sample, later) in samples.iter_mut().zip(later) {
        (sample.seeds, sample.misses) = (sample.seeds + later.seeds, sample.misses + later.misses);
        sample.undecided += later.undecided;
        sample.worst = later.worst.into_iter().chain(sample.worst).max_by_key(|miss| miss.excess);
    }
}
