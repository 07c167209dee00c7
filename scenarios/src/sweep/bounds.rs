//! Judges the `bounds` in `[expect]` by the seeds that have met them.

use shaketable_reports::{Side, counted, grouped};
use shaketable_sim::plan::safeguards::{BOUND, SHARE};
use shaketable_sim::protocol::internal::{Bound, Remark, RemarkClass};
use shaketable_sim::time::Instant;

use super::counts::{Part, ViolatingRun, ViolationGroup};
use super::samples::{Miss, Sample};
use crate::execution::reproduce::{Reproduction, from_seed};

impl Part {
    /// Returns each bound with its sample. A single seed is judged like its replay, without them.
    fn samples(&self) -> Vec<(Bound, Sample)> {
        let bounds = self.terms.bounds.iter().filter_map(|text| Bound::read(text).ok());
        bounds.zip(self.counts.samples.iter().copied()).filter(|_| self.terms.asked > 1).collect()
    }

    /// Returns the number of start-ups of the seeds that have run, if they share any.
    pub(super) fn shared_startups(&self) -> Option<u64> {
        let (first, group) = (self.terms.first, self.terms.seeds_per_startup.filter(|group| *group > 1)?);
        let startups = first.checked_add(self.counts.ran.checked_sub(1)?)? / group - first / group + 1;
        (startups < self.counts.ran).then_some(startups)
    }

    /// Returns why a sample cannot confirm its bound, and the remedy.
    fn shortfall(&self, bound: &Bound, sample: Sample) -> Option<(String, String)> {
        let (needed, seeds) = (bound.smallest_sample(), counted(sample.seeds, "seed"));
        // The slowest seeds are the likeliest to be undecided, so none counts as within the limit.
        let is_open = sample.undecided > 0 && bound.is_broken_by(sample.misses + sample.undecided, sample.seeds);
        Some(match self.shared_startups() {
            _ if sample.seeds == 0 => (
                format!("`{bound}`, because no seed has `{}`", bound.figure),
                "check that it applies to the protocol and the faults".to_owned(),
            ),
            _ if sample.undecided == sample.seeds || (bound.share.is_some() && is_open) => undecided(bound, sample),
            _ if sample.seeds < needed => (
                format!("`{bound}`, because {seeds} cannot show such a share with 95% confidence"),
                format!("run at least {} seeds that have `{}`", grouped(needed), bound.figure),
            ),
            Some(startups) if startups < needed => (
                format!(
                    "`{bound}`, because the seeds share {}, and are not independent",
                    counted(startups, "start-up")
                ),
                "write `seeds-per-startup = 1` in [program]".to_owned(),
            ),
            _ => return None,
        })
    }

    /// Adds a remark on each bound that is confirmed for a share, or cannot be confirmed.
    pub(super) fn remark_on_bounds(&mut self) {
        for (bound, sample) in self.samples().into_iter().filter(|(bound, it)| !bound.is_broken_by(it.misses, it.seeds))
        {
            let remark = match self.shortfall(&bound, sample) {
                Some((reason, remedy)) => Remark::new(RemarkClass::Gap, Remark::TOO_FEW_SEEDS, &reason, &remedy),
                None if bound.share.is_some() => {
                    Remark::new(RemarkClass::Checked, "met-share", &describe(&bound, sample), "")
                }
                None if sample.undecided > 0 => {
                    let (reason, remedy) = undecided(&bound, sample);
                    Remark::new(RemarkClass::Gap, "undecided-bound", &reason, &remedy)
                }
                None => continue,
            };
            remark.add_to(&mut self.counts.coverage);
        }
    }

    /// Returns the checks of the bounds, each with whether the seeds suffice for all its bounds.
    pub(super) fn bound_checks(&self) -> Vec<(&'static str, bool)> {
        let samples = self.samples();
        let check = |(name, has_share): (&'static str, bool)| {
            let mut own = samples.iter().filter(|(bound, _)| bound.share.is_some() == has_share).peekable();
            own.peek()?;
            Some((name, own.all(|(bound, sample)| self.shortfall(bound, *sample).is_none())))
        };
        [(BOUND, false), (SHARE, true)].into_iter().filter_map(check).collect()
    }

    /// Returns the violation of the bounds that too many seeds have missed.
    pub(super) fn missed_shares(&self) -> Option<ViolationGroup> {
        let mut missed = self.samples();
        missed.retain(|(bound, sample)| bound.share.is_some() && bound.is_broken_by(sample.misses, sample.seeds));
        let &(_, Sample { misses, worst, .. }) = missed.first()?;
        let Miss { seed, digest, events, .. } = worst?;
        let story = missed.iter().map(|(bound, sample)| describe(bound, *sample)).collect();
        let again = Reproduction::Command(from_seed(self.terms.name.as_ref(), self.terms.strategy, Side::Own, seed));
        let cheapest = ViolatingRun { seed, digest, at: Instant::ZERO, events, story, faults: Vec::new(), again };
        Some(ViolationGroup {
            signature: SHARE.to_owned(),
            side: Side::Own,
            seeds: misses,
            cheapest,
            causes: Default::default(),
        })
    }
}

fn undecided(bound: &Bound, sample: Sample) -> (String, String) {
    let reason = format!("`{bound}` in {}, which ended during that wait", counted(sample.undecided, "seed"));
    (reason, "raise `duration`, or add a [heal]".to_owned())
}

fn describe(bound: &Bound, Sample { seeds, misses, undecided, .. }: Sample) -> String {
    let met = seeds.saturating_sub(misses + undecided);
    // Rounded down, so that a missed share never looks as if it were reached.
    let hundredths = u128::from(met) * 10_000 / u128::from(seeds.max(1));
    let share = format!("{}.{:02}", hundredths / 100, hundredths % 100);
    let share = share.trim_end_matches('0').trim_end_matches('.');
    format!("`{bound}`: {} of {} ({share}%) are within the limit", grouped(met), counted(seeds, "seed"))
}
