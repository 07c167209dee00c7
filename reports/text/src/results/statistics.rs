//! The cost and the latency of a scenario's operations, as Maelstrom measures them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::text::grouped;

/// The reported quantiles: their names in text and JSON, and their percentages.
const QUANTILES: [(&str, u64); 5] = [("min", 0), ("median", 50), ("p95", 95), ("p99", 99), ("max", 100)];

/// Sums over any number of runs.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Statistics {
    /// Number of invoked operations.
    pub operations: u64,
    /// Number of those that succeeded.
    pub succeeded: u64,
    /// Number of those that failed or timed out. The rest were pending at the end of their run.
    pub failed: u64,
    /// Number of messages between nodes, and between nodes and services.
    pub server_messages: u64,
    /// The number of elements with each stable latency, in milliseconds.
    pub stable_latencies: BTreeMap<u64, u64>,
}

impl Statistics {
    /// Adds the statistics of other runs.
    pub fn add(&mut self, other: &Statistics) {
        let add = |sum: &mut u64, more: u64| *sum = sum.saturating_add(more);
        add(&mut self.operations, other.operations);
        add(&mut self.succeeded, other.succeeded);
        add(&mut self.failed, other.failed);
        add(&mut self.server_messages, other.server_messages);
        for (&latency, &elements) in &other.stable_latencies {
            add(self.stable_latencies.entry(latency).or_default(), elements);
        }
    }

    fn elements(&self) -> u64 {
        self.stable_latencies.values().fold(0, |sum, &elements| sum.saturating_add(elements))
    }

    /// Returns the quantiles of the stable latency, in milliseconds. Empty if there is none.
    fn quantiles(&self) -> Vec<(&'static str, u64)> {
        let elements = self.elements();
        let quantile = |(name, percent): (&'static str, u64)| {
            let (rank, mut seen) = ((elements.saturating_mul(percent) / 100).min(elements.checked_sub(1)?), 0_u64);
            let (&latency, _) = self.stable_latencies.iter().find(|(_, count)| {
                seen = seen.saturating_add(**count);
                seen > rank
            })?;
            Some((name, latency))
        };
        QUANTILES.into_iter().filter_map(quantile).collect()
    }

    /// Returns the lines for a terminal, each with its label.
    pub(crate) fn lines(&self) -> Vec<(&'static str, String)> {
        let mut lines = Vec::new();
        let ended = self.succeeded.saturating_add(self.failed);
        if let Some(percent) = ratio(self.succeeded.saturating_mul(100), ended) {
            let (succeeded, all) = (grouped(self.succeeded), grouped(ended));
            lines.push(("availability", format!("{percent}% ({succeeded} of {all} operations succeeded)")));
        }
        if let Some(ratio) = ratio(self.server_messages, self.operations) {
            let messages = grouped(self.server_messages);
            lines.push(("messages per op", format!("{ratio} between servers ({messages} messages)")));
        }
        let quantiles: Vec<String> = self.quantiles().iter().map(|(name, ms)| format!("{name} {ms}ms")).collect();
        if !quantiles.is_empty() {
            lines.push(("stable latency", quantiles.join(", ")));
        }
        lines
    }

    pub(crate) fn json(&self) -> Value {
        let nanos = |(name, millis): (&str, u64)| (name.to_owned(), millis.saturating_mul(1_000_000).into());
        let quantiles: Map<String, Value> = self.quantiles().into_iter().map(nanos).collect();
        let per_operation = ratio(self.server_messages, self.operations).and_then(|text| text.parse::<Value>().ok());
        json!({
            "operations": self.operations,
            "succeeded": self.succeeded,
            "failed": self.failed,
            "server-messages": self.server_messages,
            "server-messages-per-op": per_operation,
            "stable-latency": (!quantiles.is_empty()).then_some(quantiles),
        })
    }
}

/// Divides, and rounds down to two decimal places.
fn ratio(dividend: u64, divisor: u64) -> Option<String> {
    let hundredths = dividend.saturating_mul(100).checked_div(divisor)?;
    Some(format!("{}.{:02}", hundredths / 100, hundredths % 100))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_those_of_all_runs_together() {
        let run = |latencies: &[(u64, u64)]| Statistics {
            operations: 3,
            succeeded: 2,
            failed: 1,
            server_messages: 10,
            stable_latencies: latencies.iter().copied().collect(),
        };
        let mut sum = run(&[(0, 50), (400, 40)]);
        sum.add(&run(&[(400, 6), (500, 3), (900, 1)]));
        let lines: Vec<String> = sum.lines().into_iter().map(|(_, line)| line).collect();
        assert_eq!(lines[..2], ["66.66% (4 of 6 operations succeeded)", "3.33 between servers (20 messages)"]);
        assert_eq!(lines[2], "min 0ms, median 400ms, p95 400ms, p99 900ms, max 900ms");
        assert_eq!(sum.json()["server-messages-per-op"].to_string(), "3.33");
        assert_eq!(sum.json()["stable-latency"]["median"], 400_000_000);
        assert!(Statistics::default().lines().is_empty() && run(&[]).json()["stable-latency"].is_null());
    }
}
