//! The keys of `[expect]` that every run is checked against: bounds on figures, and a sequence.

use super::Plan;
use super::bound::{Bound, FIGURE_BOUNDS, MAX_LATENCY, MAX_OUTAGE, Origin};
use super::figure::PERCENTILES;
use super::sequence::Item;
use crate::param::{Args, Value};

/// What the runs of a plan must show, besides passing its checks.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Expectations {
    /// The bounds of all keys in `BOUNDS`, in that order.
    pub bounds: Vec<Bound>,
    /// The events that every run must have in order.
    pub(crate) sequence: Vec<Item>,
}

impl Expectations {
    /// Reads the keys in `BOUNDS`. Invalid lines are skipped: reporting them is up to the loader.
    pub fn read_bounds(&mut self, args: &Args) {
        let outage = args.get(MAX_OUTAGE).map(|_| Bound::at_most("outage", args.span(MAX_OUTAGE), Origin::MaxOutage));
        self.bounds = Vec::from_iter(outage);
        if let Some(Value::Table(limits)) = args.get(MAX_LATENCY) {
            for (key, percent) in PERCENTILES.into_iter().filter(|(key, _)| limits.get(key).is_some()) {
                self.bounds.push(Bound::at_most(&format!("p{percent}"), limits.span(key), Origin::MaxLatency(key)));
            }
        }
        if let Some(Value::Names(lines)) = args.get(FIGURE_BOUNDS) {
            self.bounds.extend(lines.iter().filter_map(|line| Bound::read(line).ok()));
        }
    }

    /// Returns the values of the keys in `BOUNDS`.
    pub fn bound_args(&self) -> Args {
        let (mut args, mut latencies, mut lines) = (Args::default(), Args::default(), Vec::new());
        for bound in &self.bounds {
            match bound.origin {
                Origin::MaxOutage => args.set(MAX_OUTAGE, Value::Span(bound.time())),
                Origin::MaxLatency(key) => latencies.set(key, Value::Span(bound.time())),
                Origin::Bounds => lines.push(bound.text.clone()),
            }
        }
        if latencies.iter().next().is_some() {
            args.set(MAX_LATENCY, Value::Table(latencies));
        }
        if !lines.is_empty() {
            args.set(FIGURE_BOUNDS, Value::Names(lines));
        }
        args
    }
}

#[doc(hidden)]
impl Plan {
    /// Returns whether it has one of the `BOUNDS`.
    pub fn has_bounds(&self) -> bool {
        !self.expect.bounds.is_empty()
    }

    /// Removes them, because they hold only for the faults that they were written for.
    pub fn remove_bounds(&mut self) {
        self.expect.bounds.clear();
    }

    /// Sets the sequence. Each item has the keys of [`ITEM`](super::sequence::ITEM).
    pub fn set_sequence(&mut self, items: &[Args]) {
        self.expect.sequence = items.iter().map(Item::from_args).collect();
    }

    /// Returns whether it has one.
    pub fn has_sequence(&self) -> bool {
        !self.expect.sequence.is_empty()
    }

    /// Removes it, because it describes only the faults and operations that it was written for.
    pub fn remove_sequence(&mut self) {
        self.expect.sequence.clear();
    }

    /// Returns the figures that the user has selected for the table of a sweep.
    pub fn columns(&self) -> &[String] {
        &self.columns
    }

    pub(crate) fn measures_figures(&self) -> bool {
        self.has_bounds() || !self.columns.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::time::Span;

    #[test]
    fn bounds_are_written_as_they_were_read() {
        let latencies = [("p50", 10), ("max", 900)].map(|(key, millis)| (key, Value::Span(Span::millis(millis))));
        let args = Args::new(vec![
            (MAX_OUTAGE, Value::Span(Span::secs(2))),
            (MAX_LATENCY, Value::Table(Args::new(latencies.into()))),
            (FIGURE_BOUNDS, Value::Names(vec!["lag  <= 10".to_owned(), "failover <= 500ms in 99%".to_owned()])),
        ]);
        let mut expect = Expectations::default();
        expect.read_bounds(&args);
        assert_eq!((expect.bounds.len(), expect.bound_args()), (5, args));
    }
}
