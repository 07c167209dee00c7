//! Bounds on figures, such as `lag <= 10` for every run, or `failover <= 500ms in 99%` for a share.

use std::fmt;

use super::{Figure, Figures, Invalid, Measurement, Scope, Unit};
use crate::availability::{Waits, brief};
use crate::id::Endpoint;
use crate::plan::Plan;
use crate::plan::expect::{MAX_LATENCY, MAX_OUTAGE};
use crate::run::Violation;
use crate::time::{Instant, Ppm, Span};

/// A bound on a figure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Bound {
    /// The bounded figure.
    pub figure: Figure,
    is_upper: bool,
    limit: u64,
    /// The share of the seeds that must meet it. `None` if every run must.
    pub share: Option<Ppm>,
    pub(crate) origin: Origin,
    /// The bound as it was written.
    pub(crate) text: String,
}

/// The key that states a bound. Each has a signature and an explanation of its own.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Origin {
    MaxOutage,
    /// With the key of the percentile.
    MaxLatency(&'static str),
    Bounds,
}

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
    /// Returns the figure of a line of `bounds`, even if the rest is invalid.
    pub fn figure_of(text: &str) -> Option<Figure> {
        text.split_once(['<', '>', '≤', '≥']).map(|(figure, _)| Figure::read(figure))
    }

    /// Reads a line of `bounds`.
    ///
    /// # Errors
    /// If it does not have the form of a bound. The figure is not validated.
    pub fn read(text: &str) -> Result<Bound, Invalid> {
        let invalid = |message: String, help: &str| Invalid { message, help: help.to_owned() };
        let split = |(sign, is_upper)| text.split_once(sign).map(|(figure, rest)| (figure, is_upper, rest));
        let Some((figure, is_upper, rest)) =
            [("<=", true), ("≤", true), (">=", false), ("≥", false)].into_iter().find_map(split)
        else {
            let help = "write a bound such as `failover <= 500ms`, `succeeded >= 99.9%`, or `failover <= 500ms in 99%`";
            return Err(invalid("a bound needs `<=` or `>=`".to_owned(), help));
        };
        let (limit, share) = rest.split_once(" in ").map_or((rest, None), |(limit, share)| (limit, Some(share.trim())));
        let (figure, limit) = (Figure::read(figure), limit.trim());
        let (value, example) = match figure.unit() {
            Unit::Nanoseconds => (limit.parse().ok().map(Span::as_nanos), "write a time, such as `500ms`"),
            Unit::Ppm => (limit.parse().ok().map(|share: Ppm| share.parts().into()), "write a share, such as `99.9%`"),
            Unit::Thousandths => (thousandths(limit), "write a number with at most three decimals"),
            Unit::Count => (limit.replace('_', "").parse().ok(), "write a whole number"),
        };
        let limit =
            value.ok_or_else(|| invalid(format!("`{}` is not a valid limit", limit.escape_debug()), example))?;
        let share = match share.map(|share| (share, share.parse::<Ppm>())) {
            None | Some((_, Ok(Ppm::ONE))) => None,
            Some((_, Ok(share))) if share > Ppm::ZERO => Some(share),
            Some((share, _)) => {
                let message = format!("`{}` is not a share of the seeds", share.escape_debug());
                return Err(invalid(message, "end the bound with a percentage above 0, such as `in 99%`"));
            }
        };
        Ok(Bound { figure, is_upper, limit, share, origin: Origin::Bounds, text: text.to_owned() })
    }

    /// Returns those that a plan states in `bounds`.
    pub fn stated(plan: &Plan) -> Vec<Bound> {
        plan.expect.bounds.iter().filter(|bound| bound.origin == Origin::Bounds).cloned().collect()
    }

    pub(crate) fn at_most(name: &str, limit: Span, origin: Origin) -> Bound {
        let (figure, text) = (Figure::read(name), format!("{name} <= {limit}"));
        Bound { figure, is_upper: true, limit: limit.as_nanos(), share: None, origin, text }
    }

    /// Returns the limit of a bound on a time.
    pub(crate) fn time(&self) -> Span {
        Span::nanos(self.limit)
    }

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

impl fmt::Display for Bound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.text.split_whitespace()).join(" "))
    }
}

fn thousandths(text: &str) -> Option<u64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    (fraction.len() <= 3 && !whole.is_empty())
        .then(|| format!("{}{fraction:0<3}", whole.replace('_', "")).parse().ok())?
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
