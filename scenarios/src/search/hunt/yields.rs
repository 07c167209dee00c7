//! The cost and the failures of the runs that use each mechanism of the `auto` strategy.

use std::time::Duration;

use serde_json::{Value, json};

use crate::scenario::auto::mechanisms;

/// Totals of generated runs since this start of a hunt.
pub(crate) struct Yields {
    all: Totals,
    by_mechanism: Vec<(&'static str, Totals)>,
}

#[derive(Clone, Copy, Default)]
struct Totals {
    runs: u64,
    failures: u64,
    busy: Duration,
}

impl Totals {
    fn json(self) -> Value {
        json!({ "runs": self.runs, "failures": self.failures, "busy-us": self.busy.as_micros() as u64 })
    }
}

impl Yields {
    pub(super) fn new() -> Yields {
        let by_mechanism = mechanisms().into_iter().map(|name| (name, Totals::default())).collect();
        Yields { all: Totals::default(), by_mechanism }
    }

    pub(super) fn add(&mut self, selected: &[&str], failed: bool, busy: Duration) {
        let used = self.by_mechanism.iter_mut().filter(|(name, _)| selected.contains(name)).map(|(_, totals)| totals);
        for totals in used.chain([&mut self.all]) {
            totals.runs += 1;
            totals.failures += u64::from(failed);
            totals.busy += busy;
        }
    }

    /// Returns an object with the totals of `all` runs, and those of each mechanism under its name.
    pub(crate) fn json(&self) -> Value {
        let all = [("all", self.all)];
        Value::Object(
            all.iter().chain(&self.by_mechanism).map(|(name, totals)| ((*name).to_owned(), totals.json())).collect(),
        )
    }
}
