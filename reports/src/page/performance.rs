//! The violations that measurements show better than any single event: missed bounds, and overload.

use serde_json::{Value, json};
use shaketable_sim::plan::bound::{BOUND, BOUNDS};
use shaketable_text::recording::Violation;

/// The figures whose limit the plot of latencies shows.
const LATENCIES: [&str; 6] = ["p50", "p90", "p99", "p99.9", "p100", "mean-latency"];

/// The other figures that the plots explain.
const SERVICE: [&str; 7] = ["succeeded", "ops/s", "completed-ops", "outage", "downtime", "uptime", "latency-recovery"];

/// Returns whether a figure of the whole run is beyond its limit. No causal slice explains that.
pub(super) fn misses_bound(violation: &Violation) -> bool {
    BOUNDS.iter().any(|(_, signature)| *signature == violation.signature)
}

/// Describes a missed bound or an overload for the viewer. `None` for any other violation.
pub(super) fn performance(violation: &Violation) -> Option<Value> {
    if !misses_bound(violation) && !is_overload(violation) {
        return None;
    }
    let bound_among = |names: &[&str]| violation.bound.as_ref().filter(|bound| names.contains(&bound.figure.as_str()));
    let latency = bound_among(&LATENCIES);
    Some(json!({
        "missesBound": misses_bound(violation),
        "isPlotted": violation.signature != BOUND || latency.is_some() || bound_among(&SERVICE).is_some(),
        "latencyLimit": latency.map(|bound| bound.limit),
    }))
}

/// A collapse that stops all service violates another property of liveness first.
fn is_overload(violation: &Violation) -> bool {
    let signature = &violation.signature;
    signature == "liveness/collapse" || (violation.flood.is_some() && signature != "liveness/message-storm")
}
