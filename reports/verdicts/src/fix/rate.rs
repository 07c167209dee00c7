//! How often the variations of a case fail while its bug is present.

use std::fmt;

/// A fix is confirmed if chance explains the passing runs with a probability of at most 1 in this.
const ODDS: u128 = 100;

/// A rate that calls for more passing runs than this cannot confirm a fix.
const MAX_PASSES: u64 = 2000;

/// The maximum number of runs of a measurement.
pub const MAX_RUNS: u64 = 100_000;

/// A way to vary a case. Each also varies the seed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Variation {
    /// The faults keep their times. Its rate is not measured, because it says nothing about
    /// a system whose timing has changed.
    Recorded,
    /// The faults move together. It keeps the gaps between them, so it is not measured either.
    Rigid,
    /// The faults wait for any occurrence of the events that they were aimed at.
    Aimed,
    /// The same with a delay, because new code may separate an event from the bug.
    Delayed,
    /// Each fault moves separately, and depends on no event.
    Shifted,
    /// The same with the script of a shrunk case, where the others generate its workload again.
    Scripted,
    /// A fault that was aimed at a crash site visits all sites of the present build in turn. For
    /// a suite, these are the writes of the failed test.
    Sites,
    /// The same for a suite, whose runner executes only the failed test.
    Alone,
    /// Each pattern of a hunt that had the failure too. It can only refute a fix.
    Patterns,
}

impl Variation {
    /// The variations that do not depend on the recorded timing, and so can confirm a fix.
    pub const MEASURED: [Variation; 6] = [
        Variation::Aimed,
        Variation::Delayed,
        Variation::Scripted,
        Variation::Shifted,
        Variation::Sites,
        Variation::Alone,
    ];

    /// Returns the name in reports and saved cases.
    pub fn name(self) -> &'static str {
        match self {
            Variation::Recorded => "recorded",
            Variation::Rigid => "rigid",
            Variation::Aimed => "aimed",
            Variation::Delayed => "delayed",
            Variation::Shifted => "shifted",
            Variation::Scripted => "scripted",
            Variation::Sites => "sites",
            Variation::Alone => "alone",
            Variation::Patterns => "patterns",
        }
    }

    /// Returns whether its fault visits the sites of the present build in turn.
    pub fn visits_sites(self) -> bool {
        matches!(self, Variation::Sites | Variation::Alone)
    }

    /// Returns whether its faults wait for events.
    pub fn needs_aims(self) -> bool {
        matches!(self, Variation::Aimed | Variation::Delayed)
    }
}

/// Written as `shifted 6 of 58`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FailureRate {
    /// The measured variation.
    pub variation: Variation,
    /// The runs with the recorded failure.
    pub failures: u64,
    /// All runs.
    pub runs: u64,
}

impl FailureRate {
    /// Parses the form in saved cases.
    pub fn read(line: &str) -> Option<FailureRate> {
        let (name, counts) = line.split_once(' ')?;
        let (failures, runs) = counts.split_once(" of ")?;
        let variation = Variation::MEASURED.into_iter().find(|variation| variation.name() == name)?;
        let rate = FailureRate { variation, failures: failures.parse().ok()?, runs: runs.parse().ok()? };
        (rate.failures <= rate.runs && rate.runs <= MAX_RUNS).then_some(rate)
    }

    /// Returns the number of passing runs that confirm a fix, or `None` if the rate is too low.
    ///
    /// This is Fisher's exact test, which allows for the error of a short measurement: if nothing
    /// was fixed, how likely is it that all failures fall into the measured runs?
    pub fn passes_needed(self) -> Option<u64> {
        const CERTAIN: u128 = 1 << 64;
        let mut probability = CERTAIN;
        (1..=MAX_PASSES).find(|passes| {
            let total = u128::from(self.runs + passes);
            probability = probability * (total - u128::from(self.failures)) / total;
            probability * ODDS <= CERTAIN
        })
    }
}

impl fmt::Display for FailureRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} of {}", self.variation.name(), self.failures, self.runs)
    }
}

/// Returns whether some variation has failed often enough for its passes to mean something.
pub fn can_confirm_fix(rates: &[FailureRate]) -> bool {
    rates.iter().any(|rate| rate.passes_needed().is_some())
}
