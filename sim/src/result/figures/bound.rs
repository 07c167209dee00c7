//! Judges the figures of a run by a bound. The verdict of a run and the samples of a sweep both
//! come from [`Bound::judge`], whichever key states the bound.

use super::{Ending, Figures, Measurement};
use crate::base::id::Endpoint;
use crate::base::time::{Instant, Span};
use crate::check::{MissedBound, PropertyClass, PropertyId, Violation};
use crate::plan::Plan;
use crate::plan::bound::{Bound, Origin};
use crate::plan::bound::{MAX_LATENCY, MAX_OUTAGE};
use crate::plan::figure::{Figure, Scope, Unit};
use crate::result::availability::{Waits, brief};
use crate::result::reason::Reason;
use crate::result::table::Finding;

/// How a run relates to a bound, from the best to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Compliance {
    /// All its values are within the limit.
    Met,
    /// A violation has ended the run, and the figure might still have crossed the limit.
    Undecided,
    /// A value is beyond the limit by this much.
    Missed(u64),
}

impl Figure {
    /// Returns whether the rest of a run could only have raised it.
    fn only_grows(&self) -> bool {
        match self.unit() {
            Unit::Count => !["lag", "keys-stored"].contains(&self.name.as_str()),
            _ => ["startup", "failover", "outage", "rebalance", "stale-age", "catch-up", "p100"]
                .contains(&self.name.as_str()),
        }
    }
}

impl Bound {
    fn judge_value(&self, Measurement { value, is_lower_bound }: Measurement, ending: Ending) -> Compliance {
        if ending == Ending::CutShort && !self.figure.only_grows() {
            return Compliance::Undecided;
        }
        let excess = if self.is_upper { value.saturating_sub(self.limit) } else { self.limit.saturating_sub(value) };
        let may_cross = (is_lower_bound || ending == Ending::CutShort) && (excess > 0) != self.is_upper;
        match (excess, may_cross) {
            (0, false) => Compliance::Met,
            (_, false) => Compliance::Missed(excess),
            // The wait would never have ended.
            _ if ending == Ending::Complete && self.is_upper => Compliance::Missed(u64::MAX),
            _ if ending == Ending::Complete => Compliance::Met,
            _ => Compliance::Undecided,
        }
    }

    /// Returns the worst of the values that it applies to.
    fn worst(&self, figures: &Figures) -> Option<(Compliance, Option<Endpoint>, Measurement)> {
        let judge = |(of, value)| (self.judge_value(value, figures.ending), of, value);
        figures.select(&self.figure).into_iter().map(judge).max_by_key(|(compliance, ..)| *compliance)
    }

    /// Returns whether a run meets it, unless the run lacks the figure.
    pub fn judge(&self, figures: &Figures) -> Option<Compliance> {
        self.worst(figures).map(|(compliance, ..)| compliance)
    }

    /// Explains a value beyond the limit, in a run that has ended at `end`.
    fn violation(&self, of: Option<Endpoint>, missed: Measurement, waits: &Waits, end: Instant) -> Violation {
        let (limit, more) = (self.time(), if missed.is_lower_bound { "at least " } else { "" });
        let (at, mut story) = match (self.origin, waits.longest_outage()) {
            (Origin::MaxOutage, Some(outage)) => {
                (outage.end(), vec![format!("{outage}; `{MAX_OUTAGE}` in [expect] allows {limit}")])
            }
            (Origin::MaxLatency(key), _) => {
                let ((late, all), wait) = (waits.count_longer(limit), brief(Span::nanos(missed.value)));
                let story = vec![
                    format!("the {key} wait is {more}{wait}; `{MAX_LATENCY}` in [expect] allows {limit}"),
                    format!(
                        "{late} of {all} requests waited longer for a success, counting those that failed or that \
                         stalled clients could not send"
                    ),
                ];
                (end, story)
            }
            (Origin::Bounds | Origin::MaxOutage, _) => {
                let figure = Figure { scope: of.map_or(Scope::Run, Scope::One), ..self.figure.clone() };
                let value = figure.unit().write(missed.value);
                (end, vec![format!("`{figure}` is {more}{value}; [expect] requires `{self}`")])
            }
        };
        if missed.is_lower_bound && self.is_upper && missed.value <= self.limit {
            story.push(
                "the figure includes a wait that never ended in a success, so it meets no upper limit".to_owned(),
            );
        }
        let PropertyId { check, name } = self.property();
        let bound = Some(Box::new(MissedBound { figure: self.figure.name.clone(), limit: self.limit }));
        Violation { class: PropertyClass::Bound, bound, ..Violation::new(check, name, at, story) }
    }

    /// Returns the property that it belongs to.
    pub fn property(&self) -> PropertyId {
        PropertyId::parse(self.signature()).expect("bounds belong to liveness")
    }

    /// Returns its result in a run that has ended at `end`.
    fn check(&self, figures: &Figures, waits: &Waits, end: Instant) -> Finding {
        let cause = match self.worst(figures) {
            Some((Compliance::Met, ..)) => return Finding::held(self.property()),
            Some((Compliance::Missed(_), of, value)) => return Finding::broken(self.violation(of, value, waits, end)),
            Some((Compliance::Undecided, ..)) => format!("the run failed before `{self}` was decided"),
            None => format!("`{}` was not measured", self.figure),
        };
        Finding::open(self.property(), Reason::nothing_compared(cause))
    }
}

/// Returns the result of each bound that every run must meet, for a run that has ended at `end`.
pub(crate) fn check_bounds(plan: &Plan, figures: &Figures, waits: &Waits, end: Instant) -> Vec<Finding> {
    let of_each_run = plan.expect.bounds.iter().filter(|bound| bound.share.is_none());
    of_each_run.map(|bound| bound.check(figures, waits, end)).collect()
}
