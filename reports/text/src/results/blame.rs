//! The result of `blame`: how likely the failure was after each event, and which events changed
//! that.
//!
//! The probability after an event is measured with continuations: runs that share all events up to
//! that one and draw new randomness from there on.

use serde_json::{Value, json};
use shaketable_sim::base::time::Instant;

use crate::Exit;

/// Continuations from one event of a run, and how many of them fail.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Point {
    /// Number of events that the continuations share with the run.
    pub event: u64,
    /// Time of the last shared event.
    pub at: Instant,
    /// Continuations that fail with the same signature.
    pub failing: u64,
    /// Continuations that were not decided within their budget.
    pub undecided: u64,
    /// All continuations. Invariant: at least one.
    pub of: u64,
}

impl Point {
    /// Whether at least half of the continuations fail.
    pub fn is_likely(&self) -> bool {
        2 * self.failing >= self.of
    }

    /// Whether all continuations fail.
    pub fn is_certain(&self) -> bool {
        self.failing == self.of
    }

    /// Confidence interval (95 %) of the probability, in thousandths: the Wilson score interval
    /// (Wilson, "Probable Inference, the Law of Succession, and Statistical Inference", 1927).
    ///
    /// ```
    /// use shaketable_text::Point;
    /// use shaketable_sim::base::time::Instant;
    /// let point = Point { event: 7, at: Instant::ZERO, failing: 50, undecided: 0, of: 100 };
    /// assert_eq!(point.interval(), (403, 597));
    /// ```
    pub fn interval(&self) -> (u64, u64) {
        const ONE: u128 = 1_000_000;
        // Square of the 97.5th percentile of the normal distribution, in millionths.
        const Z_SQUARE: u128 = 3_841_459;
        let (failing, of) = (u128::from(self.failing), u128::from(self.of));
        let spread = Z_SQUARE * (Z_SQUARE + 4 * failing * (of - failing) * ONE / of);
        let (center, radius) = (2 * failing * ONE + Z_SQUARE, spread.isqrt());
        let whole = 2 * (of * ONE + Z_SQUARE);
        let low = if self.failing == 0 { 0 } else { (center - radius) * 1_000 / whole };
        let high = if self.is_certain() { 1_000 } else { ((center + radius) * 1_000).div_ceil(whole) };
        (low as u64, high as u64)
    }

    fn percent(&self) -> u64 {
        self.failing * 100 / self.of
    }

    /// The probability with its interval: `31% (23–41%)`.
    pub(crate) fn text(&self) -> String {
        let (low, high) = self.interval();
        format!("{}% ({}–{}%)", self.percent(), low / 10, high.div_ceil(10))
    }
}

/// A change of the probability between two measured points. If only one event lies between them,
/// that event caused it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Turn {
    /// The point before the change.
    pub before: Point,
    /// The point after the change.
    pub after: Point,
}

/// When a condition began to hold for the rest of the run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Onset {
    /// It held before the first event.
    Beginning,
    /// It began between these two points.
    At(Turn),
    /// It did not hold until the failure itself.
    Never,
}

/// An event, as the trace shows it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Told {
    /// The event's line in the trace. `None` if the trace has no line for it.
    pub line: Option<Value>,
    /// The event in words.
    pub words: Vec<String>,
    /// The faults in force at that time.
    pub faults: Vec<String>,
}

/// The result of `blame` for one failing run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Blamed {
    /// The file of the case.
    pub case: String,
    /// The protocol.
    pub protocol: String,
    /// The seed.
    pub seed: u64,
    /// The signature of the failure.
    pub signature: String,
    /// When the violation was seen.
    pub seen_at: Instant,
    /// How far the continuations were run, in simulated time.
    pub until: Instant,
    /// The measured points, in the order of events. Empty if nothing could be measured.
    pub points: Vec<Point>,
    /// When the failure became likely: at least half of the continuations fail.
    pub likely: Onset,
    /// When the failure became certain: all continuations fail.
    pub certain: Onset,
    /// Single events that changed the probability by more than chance explains, the greatest change
    /// first.
    pub turns: Vec<Turn>,
    /// Descriptions of events, by event number.
    pub told: Vec<(u64, Told)>,
    /// Whether time ran out before the search was complete.
    pub spent: bool,
    /// Whether the user interrupted the search.
    pub interrupted: bool,
}

/// One half, in thousandths.
const HALF: u64 = 500;

/// With fewer measured points than this, a search that was cut short cannot locate a change.
const FEW: usize = 8;

impl Blamed {
    /// Exit status of the program. Without any measured point it is always inconclusive.
    pub fn exit(&self) -> Exit {
        match (self.interrupted, self.spent) {
            _ if self.points.is_empty() => Exit::Inconclusive,
            (true, _) => Exit::Interrupted,
            (false, true) => Exit::Stopped,
            (false, false) => Exit::Pass,
        }
    }

    /// Why there are no points.
    pub(crate) fn why_nothing(&self) -> &'static str {
        if self.interrupted {
            "interrupted before any continuations were sampled"
        } else {
            "the time limit expired before any continuations were sampled; raise it with `--for`"
        }
    }

    /// Whether the search was cut short so early that it says nothing about the events between its
    /// points.
    pub(crate) fn knows_too_little(&self) -> bool {
        (self.spent || self.interrupted) && self.points.len() < FEW
    }

    pub(crate) fn futures(&self) -> u64 {
        self.points.iter().map(|point| point.of).sum()
    }

    pub(crate) fn event_text(&self, event: u64) -> Option<&Told> {
        self.told.iter().find(|(told, _)| *told == event).map(|(_, told)| told)
    }

    /// The two points between which the failure became likely, with a confidence of 95 %: the last
    /// point whose interval lies below one half, and the first from which on all intervals lie
    /// above it.
    pub(crate) fn surely_likely(&self) -> (Option<&Point>, Option<&Point>) {
        let before = self.points.iter().rposition(|point| point.interval().1 < HALF);
        let after = self.points.iter().rposition(|point| point.interval().0 <= HALF).map_or(0, |place| place + 1);
        (before.map(|place| &self.points[place]), self.points.get(after))
    }
}

/// The result as JSON.
///
/// - Times are in nanoseconds.
/// - `likely` and `certain` are null if nothing was measured.
/// - `low` and `high` bound the probability with a confidence of 95 %, in thousandths.
pub fn blamed_json(blamed: &Blamed) -> Value {
    let point = |point: &Point| {
        let (low, high) = point.interval();
        json!({
            "event": point.event,
            "at": point.at.as_nanos(),
            "failing": point.failing,
            "undecided": point.undecided,
            "of": point.of,
            "low": low,
            "high": high,
        })
    };
    let turn = |turn: &Turn| {
        let told = blamed.event_text(turn.after.event);
        json!({
            "before": point(&turn.before),
            "after": point(&turn.after),
            "event": told.and_then(|told| told.line.clone()),
            "words": told.map(|told| &told.words),
            "faults": told.map(|told| &told.faults),
        })
    };
    let onset = |onset: &Onset| match onset {
        _ if blamed.points.is_empty() => Value::Null,
        Onset::Never if blamed.knows_too_little() => Value::Null,
        Onset::Beginning => json!("beginning"),
        Onset::Never => json!("never"),
        Onset::At(at) => turn(at),
    };
    json!({
        "v": 1,
        "case": blamed.case,
        "protocol": blamed.protocol,
        "seed": blamed.seed,
        "signature": blamed.signature,
        "seen-at": blamed.seen_at.as_nanos(),
        "until": blamed.until.as_nanos(),
        "points": blamed.points.iter().map(point).collect::<Vec<_>>(),
        "likely": onset(&blamed.likely),
        "certain": onset(&blamed.certain),
        "turns": blamed.turns.iter().map(turn).collect::<Vec<_>>(),
        "spent": blamed.spent,
        "interrupted": blamed.interrupted,
    })
}
