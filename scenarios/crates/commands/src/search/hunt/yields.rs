//! The cost and the failures of the runs that use each mechanism of the `auto` strategy.

use std::time::Duration;

use shaketable_core::scenario::auto::mechanisms;
use shaketable_sim::base::time::Span;
use shaketable_text::MechanismTotals;

const ALL: &str = "all";

/// Totals of generated runs since this start of a hunt: of all, and of those with each mechanism.
pub(super) struct Yields(pub(super) Vec<(&'static str, MechanismTotals)>);

impl Yields {
    pub(super) fn new() -> Yields {
        Yields([ALL].into_iter().chain(mechanisms()).map(|name| (name, MechanismTotals::default())).collect())
    }

    pub(super) fn add(&mut self, selected: &[&str], failed: bool, busy: Duration) {
        for (_, totals) in self.0.iter_mut().filter(|(name, _)| *name == ALL || selected.contains(name)) {
            totals.runs += 1;
            totals.failures += u64::from(failed);
            totals.busy = totals.busy + Span::nanos(u64::try_from(busy.as_nanos()).unwrap_or(u64::MAX));
        }
    }
}
