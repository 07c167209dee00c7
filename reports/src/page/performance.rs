//! The violations that measurements show better than any single event: missed bounds, and overload.
//!
//! A trace has only the signature and the sentences of a violation, so this module reads those.

use serde_json::{Value, json};
use shaketable_sim::base::time::Span;
use shaketable_sim::plan::bound::{BOUND, BOUNDS, Bound};

use crate::recording::Violation;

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
    let after = |words: &str| Some(violation.story.first()?.rsplit_once(words)?.1.trim_matches('`'));
    let (is_plotted, limit) = match violation.signature.as_str() {
        BOUND => {
            let bound = after(" requires ").and_then(|text| Bound::read(text).ok());
            let among = |names: &[&str]| bound.as_ref().filter(|bound| names.contains(&bound.figure.name.as_str()));
            let limit = among(&LATENCIES).map(|bound| bound.limit);
            (limit.is_some() || among(&SERVICE).is_some(), limit)
        }
        "liveness/latency" => (true, after(" allows ").and_then(|text| text.parse().ok()).map(Span::as_nanos)),
        _ if misses_bound(violation) || is_overload(violation) => (true, None),
        _ => return None,
    };
    Some(json!({
        "missesBound": misses_bound(violation),
        "isPlotted": is_plotted,
        "latencyLimit": limit,
        "queueLine": queue_line(violation).unwrap_or(0),
    }))
}

/// A collapse that stops all service violates another property of liveness first.
fn is_overload(violation: &Violation) -> bool {
    let signature = &violation.signature;
    signature == "liveness/collapse" || (violation.flood.is_some() && signature != "liveness/message-storm")
}

/// Finds the line that names a saturated link or processor, among those after the first.
fn queue_line(violation: &Violation) -> Option<usize> {
    violation.story.iter().skip(1).position(|line| line.contains(" is saturated; "))
}
