//! Checks the figures of a run against the bounds of its plan.

use super::{Figures, Measurement};
use crate::base::id::Endpoint;
use crate::base::time::{Instant, Span};
use crate::check::Violation;
use crate::plan::Plan;
use crate::plan::bound::{Bound, Origin};
use crate::plan::expect::{MAX_LATENCY, MAX_OUTAGE};
use crate::plan::figure::{Figure, Scope};
use crate::result::availability::{Waits, brief};

/// How a run relates to a bound, from the best to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Compliance {
    /// All its values are within the limit.
    Met,
    /// The run has ended during a wait, which might still have crossed the limit.
    Undecided,
    /// A value is beyond the limit by this much.
    Missed(u64),
}

impl Bound {
    fn judge_value(&self, Measurement { value, is_lower_bound }: Measurement) -> Compliance {
        match if self.is_upper { value.saturating_sub(self.limit) } else { self.limit.saturating_sub(value) } {
            excess if is_lower_bound && (excess > 0) != self.is_upper => Compliance::Undecided,
            0 => Compliance::Met,
            excess => Compliance::Missed(excess),
        }
    }

    /// Returns the worst of the values that it applies to.
    fn worst(&self, figures: &Figures) -> Option<(Compliance, Option<Endpoint>, Measurement)> {
        let values = figures.select(&self.figure).into_iter();
        values.map(|(of, value)| (self.judge_value(value), of, value)).max_by_key(|(compliance, ..)| *compliance)
    }

    /// Returns whether a run meets it, unless the run lacks the figure.
    pub fn judge(&self, figures: &Figures) -> Option<Compliance> {
        self.worst(figures).map(|(compliance, ..)| compliance)
    }
}

/// Returns the violation of a bound in `[expect]`, if a run that has ended at `end` has one.
pub(crate) fn check_bounds(plan: &Plan, figures: &Figures, waits: &Waits, end: Instant) -> Option<Violation> {
    plan.expect.bounds.iter().filter(|bound| bound.share.is_none()).find_map(|bound| {
        let (_, of, Measurement { value, is_lower_bound }) =
            bound.worst(figures).filter(|(compliance, ..)| *compliance > Compliance::Undecided)?;
        let limit = bound.time();
        let (property, at, story) = match bound.origin {
            Origin::MaxOutage => {
                let outage = waits.longest_outage().expect("it exceeds the bound");
                ("outage", outage.end(), vec![format!("{outage}; `{MAX_OUTAGE}` in [expect] allows {limit}")])
            }
            Origin::MaxLatency(key) => {
                let ((late, all), wait) = (waits.count_longer(limit), brief(Span::nanos(value)));
                let story = vec![
                    format!("the {key} wait is {wait}; `{MAX_LATENCY}` in [expect] allows {limit}"),
                    format!("{late} of {all} requests waited longer for a success, counting failed and dropped ones"),
                ];
                ("latency", end, story)
            }
            Origin::Bounds => {
                let figure = Figure { scope: of.map_or(Scope::Run, Scope::One), ..bound.figure.clone() };
                let (value, more) = (figure.unit().write(value), if is_lower_bound { "at least " } else { "" });
                ("bound", end, vec![format!("`{figure}` is {more}{value}; [expect] requires `{bound}`")])
            }
        };
        Some(Violation::new("liveness", property, at, story))
    })
}
