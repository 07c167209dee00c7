//! Judges the bounds in `[expect]` by the seeds that have met them, be it one seed or many.

use std::collections::BTreeMap;

use shaketable_sim::base::time::Instant;
use shaketable_sim::check::PropertyId;
use shaketable_sim::plan::bound::Bound;
use shaketable_sim::plan::bound::SHARE;
use shaketable_sim::result::reason::{Reason, ReasonKind};
use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_sim::result::table::RunResult;
use shaketable_text::{Side, UndecidedShare, counted, grouped};
use shaketable_verdicts::share::Share;

use super::counts::{Part, ViolatingRun, ViolationGroup};
use super::samples::{Miss, Sample};
use crate::execution::reproduce::{Reproduction, from_seed};

/// The answer of the seeds to a bound.
enum Answer {
    Met,
    Missed,
    /// They neither show nor refute its share.
    Undecided(UndecidedShare),
    /// None has its figure: the reason, and the remedy.
    Unmeasured(String, String),
}

impl Part {
    /// Returns each bound with its sample. A single seed says nothing about a share of the seeds.
    fn samples(&self) -> Vec<(Bound, Sample)> {
        let bounds = self.terms.bounds.iter().filter_map(|text| Bound::read(text).ok());
        let samples = bounds.zip(self.counts.samples.iter().copied());
        samples.filter(|(bound, _)| bound.share.is_none() || self.terms.asked > 1).collect()
    }

    /// Returns the number of start-ups of the seeds that have run, if they share any.
    pub(super) fn shared_startups(&self) -> Option<u64> {
        let (first, group) = (self.terms.first, self.terms.seeds_per_startup.filter(|group| *group > 1)?);
        let startups = first.checked_add(self.counts.ran.checked_sub(1)?)? / group - first / group + 1;
        (startups < self.counts.ran).then_some(startups)
    }

    fn answer(&self, bound: &Bound, sample: Sample) -> Answer {
        let Sample { seeds, misses, undecided: open, .. } = sample;
        if seeds == 0 {
            let remedy = "check that it applies to the protocol and the faults".to_owned();
            return Answer::Unmeasured(format!("`{bound}`, because no seed has `{}`", bound.figure), remedy);
        }
        let undecided = |reason, remedy| Answer::Undecided(UndecidedShare { reason, remedy });
        let cut_short = || {
            let reason = format!("`{bound}` in {}, which failed before it was decided", counted(open, "seed"));
            undecided(reason, "correct their violations first".to_owned())
        };
        let Some(share) = bound.share.map(|share| Share(share.parts())) else {
            return match (misses, open) {
                (1.., _) => Answer::Missed,
                (0, 1..) => cut_short(),
                (0, 0) => Answer::Met,
            };
        };
        if share.is_missed(misses, seeds) {
            Answer::Missed
        } else if !share.is_met(misses, seeds) {
            let reason = format!("{}, which neither shows nor refutes it with 95% confidence", describe(bound, sample));
            undecided(reason, more_seeds(bound, share, sample))
        } else if !share.is_met(misses + open, seeds) {
            cut_short()
        } else if let Some(startups) = self.shared_startups().filter(|startups| *startups < share.seeds_to_meet(0)) {
            let startups = counted(startups, "start-up");
            let reason = format!("`{bound}`, because the seeds share {startups}, and are not independent");
            undecided(reason, "write `seeds-per-startup = 1` in [program]".to_owned())
        } else {
            Answer::Met
        }
    }

    /// Records the result of each bound that is confirmed for a share, or that no seed has
    /// measured.
    pub(super) fn record_bounds(&mut self) {
        for (index, (bound, sample)) in self.samples().into_iter().enumerate() {
            let (result, runs) = match self.answer(&bound, sample) {
                // Other results have cut all runs short.
                Answer::Unmeasured(..) if self.counts.coverage.evidence.passed == 0 => continue,
                Answer::Unmeasured(cause, remedy) => {
                    (RunResult::Open(Reason::new(ReasonKind::TooFewSeeds, cause, remedy)), self.counts.ran)
                }
                Answer::Met if bound.share.is_some() => {
                    let remark = Remark::new(RemarkClass::Checked, "met-share", &describe(&bound, sample), "");
                    remark.add_to(&mut self.counts.coverage);
                    (RunResult::Held, sample.seeds)
                }
                Answer::Met | Answer::Missed | Answer::Undecided(_) => continue,
            };
            let property = PropertyId::parse(self.signature(index, &bound)).unwrap_or_else(|| bound.property());
            self.counts.coverage.evidence.results.set(property, result, runs);
        }
    }

    /// Returns the signature of the bound with this index, which may have a key of its own.
    fn signature(&self, index: usize, bound: &Bound) -> &str {
        self.terms.short_forms.get(index).map_or(bound.signature(), String::as_str)
    }

    pub(super) fn undecided_shares(&self) -> Vec<UndecidedShare> {
        let undecided = |(bound, sample): (Bound, Sample)| match self.answer(&bound, sample) {
            Answer::Undecided(undecided) => Some(undecided),
            _ => None,
        };
        self.samples().into_iter().filter_map(undecided).collect()
    }

    /// Returns the checks of the bounds, each with whether the seeds suffice for all its bounds.
    pub(super) fn bound_checks(&self) -> BTreeMap<&str, bool> {
        let mut checks = BTreeMap::new();
        for (index, (bound, sample)) in self.samples().into_iter().enumerate() {
            *checks.entry(self.signature(index, &bound)).or_insert(true) &=
                matches!(self.answer(&bound, sample), Answer::Met | Answer::Missed);
        }
        checks
    }

    /// Returns the violation of the bounds that too many seeds have missed.
    pub(super) fn missed_shares(&self) -> Option<ViolationGroup> {
        let mut missed = self.samples();
        missed.retain(|(bound, sample)| bound.share.is_some() && matches!(self.answer(bound, *sample), Answer::Missed));
        let &(_, Sample { misses, worst, .. }) = missed.first()?;
        let Miss { seed, digest, events, .. } = worst?;
        let story = missed.iter().map(|(bound, sample)| describe(bound, *sample)).collect();
        let again = Reproduction::Command(from_seed(self.terms.name.as_ref(), self.terms.strategy, Side::Own, seed));
        let cheapest =
            ViolatingRun { seed, digest, at: Instant::ZERO, events, story, subject: None, faults: Vec::new(), again };
        Some(ViolationGroup {
            signature: SHARE.to_owned(),
            side: Side::Own,
            seeds: misses,
            cheapest,
            causes: Default::default(),
        })
    }
}

/// Returns the remedy for a sample that is too small.
fn more_seeds(bound: &Bound, share: Share, Sample { seeds, misses, .. }: Sample) -> String {
    let figure = &bound.figure;
    match share.seeds_to_decide(misses, seeds).map(grouped) {
        Some(needed) if misses == 0 => format!("run at least {needed} seeds that have `{figure}`"),
        Some(needed) => format!("at this rate, about {needed} seeds that have `{figure}` would decide it"),
        None => {
            let needed = grouped(share.seeds_to_meet(misses));
            format!("the sample is at the bound, so a pass needs at least {needed} seeds, and no further miss")
        }
    }
}

fn describe(bound: &Bound, Sample { seeds, misses, undecided, .. }: Sample) -> String {
    let met = seeds.saturating_sub(misses + undecided);
    // Rounded down, so that a missed share never looks as if it were reached.
    let hundredths = u128::from(met) * 10_000 / u128::from(seeds.max(1));
    let share = format!("{}.{:02}", hundredths / 100, hundredths % 100);
    let share = share.trim_end_matches('0').trim_end_matches('.');
    format!("`{bound}`: {} of {} ({share}%) are within the limit", grouped(met), counted(seeds, "seed"))
}
