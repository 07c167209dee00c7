//! The result of a sweep: scenarios that ran with many seeds each.

use serde::{Deserialize, Serialize};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Abort;
use shaketable_sim::facts::view::Subject;
use shaketable_sim::plan::bound::{BOUNDS, SHARE};
use shaketable_sim::result::Coverage;
pub use shaketable_verdicts::result::Outcome;
use shaketable_verdicts::result::combine;

use super::nondeterminism::Split;
use crate::Exit;
use crate::text::synopsis::Synopsis;

/// The result of a sweep.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Summary {
    /// Version of the program.
    pub version: String,
    /// The scenarios, in the order of the command line.
    pub scenarios: Vec<Tested>,
    /// Whether the user interrupted the sweep.
    pub interrupted: bool,
}

/// The result of one scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Tested {
    /// The scenario's file, as given.
    pub name: String,
    /// The protocol, with its planted bug if it has one: `raft/forgets-vote`.
    pub protocol: String,
    /// Whether the result is as the scenario expects.
    pub outcome: Outcome,
    /// The expected violation, if the scenario expects one, and whether it occurred.
    pub sought: Option<Sought>,
    /// The seeds.
    pub seeds: Seeds,
    /// Simulated time of all runs, including those of the reference protocol.
    pub simulated: Span,
    /// Coverage of all runs of the scenario's own protocol.
    pub coverage: Coverage,
    /// Coverage goals of the scenario that all its runs together missed.
    pub unmet: Vec<Unmet>,
    /// The violations, one entry for each signature, in the order in which they were first seen.
    pub violations: Vec<Found>,
    /// Runs that ran out of some budget.
    pub inconclusive: Option<Notice>,
    /// Runs with more faults than the protocol tolerates.
    pub exceeded: Option<Notice>,
    /// The first of those in which a stated fault has broken a property.
    pub excess: Option<Excess>,
    /// The bounds on a share that the seeds neither show nor refute.
    pub undecided: Vec<UndecidedShare>,
    /// Runs that differed when they were repeated.
    pub wavering: Option<Nondeterminism>,
}

/// A run in which a stated fault outside the fault model has broken a property.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Excess {
    /// The seed.
    pub seed: u64,
    /// The fault and its consequence.
    pub why: String,
    /// The command that replays its case.
    pub reproduce: String,
}

/// A bound on a share of the seeds that has no answer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct UndecidedShare {
    /// The bound, and why the seeds do not decide it.
    pub reason: String,
    /// The change that would decide it.
    pub remedy: String,
}

/// The violation that a scenario expects.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sought {
    /// Name of a check (`linearizability`), or check and property (`invariant/election-safety`).
    pub signature: String,
    /// Number of seeds within which it must occur.
    pub within: u64,
    /// The first seed with which it occurred.
    pub caught: Option<u64>,
}

/// The seeds of a scenario, which are consecutive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Seeds {
    /// The first seed.
    pub first: u64,
    /// Number of seeds to run.
    pub asked: u64,
    /// Number of seeds that ran and count. Less than `asked` if the expected violation occurred, or
    /// after an interrupt.
    pub ran: u64,
}

/// A coverage goal that was missed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unmet {
    /// Name of the counter in `[expect] reach`.
    pub name: String,
    /// The goal: at least this value.
    pub wanted: u64,
    /// The value that was reached.
    pub got: u64,
}

/// All violations with the same signature in one scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Found {
    /// The signature: `invariant/election-safety`.
    pub signature: String,
    /// Which protocol had the violation.
    pub side: Side,
    /// Number of seeds that hit it.
    pub seeds: u64,
    /// The run with the fewest events.
    pub example: Example,
}

/// Which protocol a run belongs to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Side {
    /// The protocol that the scenario names.
    Own,
    /// The reference: the same protocol without its planted bug.
    #[serde(rename = "right")] // as shard files have it
    Reference,
}

/// A run with a violation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Example {
    /// The seed.
    pub seed: u64,
    /// The digest.
    pub digest: u64,
    /// When the violation was seen, in true time.
    pub at: Instant,
    /// Number of events.
    pub events: u64,
    /// Explanation of the violation, one sentence a line.
    pub story: Vec<String>,
    /// The disputed data, or the node that makes no progress.
    pub subject: Option<Subject>,
    /// Faults that were active at that time, or else the last faults before it, one a line.
    pub faults: Vec<String>,
    /// Command that reproduces the run.
    pub reproduce: String,
    /// Page that shows the run, if one was written.
    pub page: Option<String>,
    /// The short description of a protocol's run, if it was traced for that page.
    pub synopsis: Option<Synopsis>,
}

/// Runs without a usable result.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Notice {
    /// Number of such runs.
    pub seeds: u64,
    /// Seed of the first.
    pub first: u64,
    /// The reason, for that seed.
    pub why: String,
    /// Why that run was aborted, if it was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub abort: Option<Abort>,
    /// The command that reproduces that run, if it has exceeded a limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reproduce: Option<String>,
}

impl Notice {
    /// Creates the notice of runs that were not aborted.
    pub fn new(seeds: u64, first: u64, why: impl Into<String>) -> Notice {
        Notice { seeds, first, why: why.into(), abort: None, reproduce: None }
    }

    /// Adds these runs to a notice of earlier ones, if there is one.
    pub fn add_to(self, earlier: &mut Option<Notice>) {
        match earlier {
            Some(earlier) => earlier.seeds += self.seeds,
            None => *earlier = Some(self),
        }
    }

    /// Returns the JSON object, with the number of runs under the key `count`.
    pub(crate) fn json(&self, count: &str) -> serde_json::Value {
        let mut object = serde_json::json!({ count: self.seeds, "first": self.first, "why": self.why });
        self.reproduce.iter().for_each(|command| object["reproduce"] = command.as_str().into());
        object
    }
}

/// Seeds whose runs differed when they were repeated.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Nondeterminism {
    /// Number of such seeds.
    pub seeds: u64,
    /// The first such seed.
    pub first: u64,
    /// Where two runs with that seed diverge.
    pub split: Split,
    /// Command that reproduces the difference, if it can be reproduced.
    pub reproduce: String,
}

impl Tested {
    /// Number of seeds that had to run: none after the one that caught the expected violation.
    pub(crate) fn seeds_wanted(&self) -> u64 {
        match self.sought {
            Some(Sought { caught: Some(_), .. }) => self.seeds.ran,
            _ => self.seeds.asked,
        }
    }
}

impl Sought {
    /// Whether this is the expected violation. The name of a check alone matches all of its
    /// properties.
    pub fn matches(&self, signature: &str) -> bool {
        let check = signature.split('/').next();
        self.signature == signature || check == Some(self.signature.as_str())
    }
}

impl Tested {
    /// Whether the report shows the scenario's violations. Among several scenarios, an expected
    /// violation is no news, and neither are others that occurred beside it. So those of a scenario
    /// that is as expected are shown only if it ran `alone`.
    pub fn is_told(&self, alone: bool) -> bool {
        alone || !self.outcome.is_good()
    }

    /// Whether it has missed a bound on its figures, and has passed all other checks.
    pub(crate) fn misses_only_bounds(&self) -> bool {
        self.outcome == Outcome::Violated && self.violations.iter().all(|found| is_bound(&found.signature))
    }
}

impl Summary {
    /// Exit status of the program: the most serious one among the scenarios. An interrupt takes
    /// precedence over them. Without any scenario, nothing was tested.
    pub fn exit(&self) -> Exit {
        combine(self.scenarios.iter().map(|scenario| scenario.outcome), self.interrupted).exit()
    }
}

/// Whether a violation with this signature is a missed bound on a figure.
pub(crate) fn is_bound(signature: &str) -> bool {
    signature == SHARE || BOUNDS.iter().any(|(_, bound)| *bound == signature)
}

/// Simulated time and coverage of all scenarios together.
pub fn totals<'a>(scenarios: impl IntoIterator<Item = &'a Tested>) -> (Span, Coverage) {
    let (mut simulated, mut coverage) = (Span::ZERO, Coverage::default());
    for scenario in scenarios {
        simulated = simulated + scenario.simulated;
        coverage.add(&scenario.coverage);
    }
    (simulated, coverage)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_stands_for_its_properties_and_for_no_other_check() {
        let sought = |signature: &str| Sought { signature: signature.to_owned(), within: 1, caught: None };
        assert!(sought("invariant/election-safety").matches("invariant/election-safety"));
        assert!(sought("invariant").matches("invariant/election-safety"));
        assert!(!sought("invariant/election").matches("invariant/election-safety"));
        assert!(!sought("inv").matches("invariant/election-safety"));
        assert!(!sought("invariant/election-safety").matches("invariant"));
    }

    #[test]
    fn the_reference_side_is_stored_as_right() {
        assert_eq!(serde_json::to_string(&Side::Reference).unwrap(), "\"right\"");
    }

    #[test]
    fn a_summary_of_nothing_is_not_green() {
        let nothing = Summary { version: String::new(), scenarios: Vec::new(), interrupted: false };
        assert_eq!(nothing.exit(), Exit::NothingTested);
        assert_eq!(Summary { interrupted: true, ..nothing }.exit(), Exit::Interrupted);
    }
}
