//! The parameters of a scenario's `[synod]` table, and the configuration made from them.

use shaketable_protocols::shared::params::error;
use shaketable_sim::base::time::Span;
use shaketable_sim::param::{Args, Param, ParamError};
use shaketable_sim::plan::Plan;

use super::rules::{Paper, Rules};

/// The parameters of `[synod]`.
pub static PARAMS: &[Param] = &[
    Param::spans(
        "retry",
        &["50ms", "100ms"],
        "how long a proposer waits before it retries with a new ballot (sampled from the range; doubled after each attempt, up to 16 times the original)",
    ),
    Param::choice(
        "learners",
        &[
            ("all", "acceptors report accepted values to the learners on all nodes"),
            ("proposer", "acceptors report only to the proposer's node; other nodes learn the value by proposing"),
        ],
        "all",
        "which nodes learn the chosen value",
    ),
];

/// The configuration of a node.
///
/// Guarantee: the time to a retry is a range and not a point.
#[derive(Clone, Copy, Debug)]
pub struct Config {
    pub(super) retry: (Span, Span),
    pub(super) learners: Learners,
    pub(super) rules: &'static dyn Rules,
}

/// The learners that acceptors report to (§2.3).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Learners {
    /// Those of every node: the fewest message delays, the most messages.
    All,
    /// Only that of the node that made the proposal.
    Proposer,
}

impl Config {
    /// Returns a configuration with the rules of the paper.
    ///
    /// # Panics
    /// If the range of `retry` is empty or a single value: proposers would duel for ever (§2.4).
    pub fn new(retry: (Span, Span), learners: Learners) -> Config {
        assert!(retry.0 < retry.1, "a fixed retry timeout of {} has no randomness", retry.1);
        Config { retry, learners, rules: &Paper }
    }

    /// Builds the configuration from the values of [`PARAMS`].
    ///
    /// # Errors
    /// Returns the values that contradict each other, by parameter.
    pub fn from_args(args: &Args) -> Result<Config, Vec<(&'static str, ParamError)>> {
        let retry = args.spans("retry");
        let learners = match args.choice("learners") {
            "proposer" => Learners::Proposer,
            _ => Learners::All,
        };
        if retry.0 < retry.1 && retry.0 > Span::ZERO {
            return Ok(Config::new(retry, learners));
        }
        let message = "proposers that retry immediately or after a fixed delay can duel forever".to_owned();
        Err(vec![("retry", error(message, "use a range, such as [\"50ms\", \"100ms\"]"))])
    }

    /// Replaces the rules.
    pub fn with_rules(self, rules: &'static dyn Rules) -> Config {
        Config { rules, ..self }
    }
}

/// Returns an error unless the workload writes each object once, because a decree is decided only
/// once.
pub(super) fn unservable(plan: &Plan) -> Option<(&'static str, ParamError)> {
    let workload = plan.clients.workload;
    (workload != "consensus").then(|| {
        let message =
            format!("single-decree Paxos does not support workload `{workload}`: each object is decided only once");
        ("workload", error(message, "set `workload = \"consensus\"`"))
    })
}

#[cfg(test)]
mod tests {
    use shaketable_sim::param::Value;

    use super::*;

    fn args(low: u64, high: u64, learners: &'static str) -> Args {
        let retry = Value::Spans(Span::millis(low), Span::millis(high));
        Args::new(vec![("retry", retry), ("learners", Value::Choice(learners))])
    }

    #[test]
    fn every_declared_parameter_is_read() {
        let args = args(3, 5, "proposer");
        assert_eq!(args.iter().count(), PARAMS.len(), "a parameter is missing from this test");
        let config = Config::from_args(&args).unwrap();
        assert_eq!((config.retry, config.learners), ((Span::millis(3), Span::millis(5)), Learners::Proposer));
    }

    #[test]
    fn a_retry_that_leaves_nothing_to_chance_is_refused() {
        for (low, high, fits) in [(3, 5, true), (5, 5, false), (0, 5, false), (0, 0, false)] {
            assert_eq!(Config::from_args(&args(low, high, "all")).is_ok(), fits, "{low}..{high}");
        }
    }
}
