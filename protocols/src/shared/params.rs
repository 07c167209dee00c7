//! Parameters that protocols with a leader have in common, and what is wrong with their values.

use shaketable_sim::base::time::Span;
use shaketable_sim::param::{Args, Param, ParamError, Shape, Value};

/// `clock-bound`.
pub(crate) const CLOCK_BOUND: Param =
    Param::odds("clock-bound", "1%", "maximum clock drift, fast or slow, that leases assume");

/// `wait-for-sync`.
pub(crate) const WAIT_FOR_SYNC: Param = Param::optional(
    "wait-for-sync",
    Shape::Flag,
    "whether a leader commits only entries that it has synced itself, so that its slow disk slows the whole \
     cluster (by default, any quorum of durable replicas suffices)",
);

/// Returns the value of [`WAIT_FOR_SYNC`].
pub(crate) fn waits_for_sync(args: &Args) -> bool {
    args.get(WAIT_FOR_SYNC.name) == Some(&Value::Flag(true))
}

/// `chunk`.
pub(crate) const CHUNK: Param =
    Param::count("chunk", 1..=65_535, 16, "maximum number of objects and sessions in one snapshot message");

/// Declares a whole number between 1 and `most`. Without it, a feature is off or follows from
/// something else.
pub const fn optional_count(name: &'static str, most: u64, doc: &'static str) -> Param {
    Param::optional(name, Shape::Count(1, most), doc)
}

/// Returns the value of an [`optional_count`], if it is written.
pub fn written_count(args: &Args, name: &str) -> Option<u64> {
    args.get(name).map(|_| args.count(name))
}

/// The end of the help for a setting that is refused only because it is unsafe.
pub const RUN_ANYWAY: &str = "to see what breaks, set `beyond-assumptions = true` in [check]";

/// An error in a value whose place in the file the loader finds.
pub fn error(message: impl Into<String>, help: impl Into<String>) -> ParamError {
    ParamError::new(0..0, message).help(help)
}

/// Returns what is wrong with the times of elections, by parameter. Nodes wait for a leader for a
/// time between `low` and `high` before they try to lead themselves.
///
/// `duel` is what candidates do that always wait equally long, `slack` why a leader needs time for
/// two heartbeats.
pub(crate) fn election_errors(
    (low, high): (Span, Span),
    heartbeat: Span,
    duel: &str,
    slack: &str,
) -> Vec<(&'static str, ParamError)> {
    let mut errors = Vec::new();
    if low >= high {
        let message = format!("a fixed election timeout of {high} has no randomness: {duel}");
        let help = format!("use a range, such as [\"{high}\", \"{}\"]", high.times(2).max(Span::millis(1)));
        errors.push(("election-timeout", error(message, help)));
    }
    if heartbeat == Span::ZERO {
        errors.push((
            "heartbeat",
            error(
                "a heartbeat interval of 0s makes a node loop forever without time advancing",
                "use a value such as 50ms",
            ),
        ));
    }
    if heartbeat.times(2) > low {
        let message = format!(
            "with a heartbeat interval of {heartbeat}, followers that time out after {low} depose a healthy leader"
        );
        let help =
            format!("the heartbeat interval must be at most half the shortest election timeout, because {slack}");
        errors.push(("heartbeat", error(message, help)));
    }
    errors
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_that_do_not_fit_together_are_named() {
        for (low, high, heartbeat, expected) in [
            (150, 150, 50, vec!["election-timeout"]),
            (150, 300, 0, vec!["heartbeat"]),
            (150, 300, 76, vec!["heartbeat"]),
            (150, 150, 150, vec!["election-timeout", "heartbeat"]),
            (150, 300, 75, vec![]),
        ] {
            let timeout = (Span::millis(low), Span::millis(high));
            let errors = election_errors(timeout, Span::millis(heartbeat), "they duel", "one may get lost");
            let named: Vec<&str> = errors.iter().map(|(name, _)| *name).collect();
            assert_eq!(named, expected, "{low}..{high}, heartbeat {heartbeat}");
        }
    }
}
