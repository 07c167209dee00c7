//! What a hunt has tried so far, and at which cost.

use serde_json::{Value, json};
use shaketable_sim::base::time::Span;

/// How far a hunt has got through one list of faults.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ListProgress {
    /// A noun in the plural, such as `lost responses`.
    pub name: &'static str,
    /// The number of its entries.
    pub all: usize,
    /// Those that have a result, or are suspects.
    pub tried: usize,
    /// Those that have failed.
    pub failed: usize,
    /// Those whose tests have passed despite the fault. Only the lost responses of a suite count
    /// them.
    pub survived: Option<usize>,
    /// Whether faults have failed tests, and none has been survived or shows a bug.
    pub has_only_errors: bool,
    /// Whether a request was sent again after its fault.
    pub has_resend: bool,
    /// Those whose failure may be no bug.
    pub to_review: usize,
    /// Those without a verdict.
    pub inconclusive: usize,
    /// Those after which no check has run.
    pub untested: usize,
    /// The names of those that have failed together with others, and have yet to run alone.
    pub suspects: Vec<String>,
}

/// The progress of the pass over the crash sites of a scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CrashSiteResults {
    /// The name and the result of each site.
    pub sites: Vec<(String, &'static str)>,
    /// The number of sites beyond the limit.
    pub omitted: usize,
    /// The number of all trials.
    pub trials: usize,
    /// The number of trials that have not run.
    pub pending_trials: usize,
}

/// One pattern of faults on one target.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PatternResult {
    /// The name of the pattern.
    pub name: String,
    /// A node, a role or `all`.
    pub target: String,
    /// The result, in the terms of crash sites.
    pub result: &'static str,
    /// The estimated cost of its runs so far, in events.
    pub cost: u64,
}

/// What the runs of one scenario never exercised.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unreached {
    /// The scenario's file.
    pub scenario: String,
    /// The number of its runs.
    pub runs: u64,
    /// The milestones that no run reached.
    pub milestones: Vec<&'static str>,
    /// For each fault type, the reached milestones that never triggered it.
    pub pairs: Vec<(&'static str, Vec<&'static str>)>,
}

/// The cost and the failures of some generated runs, since this start of a hunt.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct MechanismTotals {
    /// The number of runs.
    pub runs: u64,
    /// The number of runs with a violation.
    pub failures: u64,
    /// The time that threads have spent on them.
    pub busy: Span,
}

/// The executions of programs, since this start of a hunt.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Executions {
    /// Their number and their estimated cost for each purpose.
    pub by_purpose: Vec<(&'static str, u64, u64)>,
    /// The runs that the removal of faults has been charged, including those of earlier starts.
    pub removal_runs: u64,
    /// The time that the removal of faults has taken.
    pub removal_time: Span,
}

impl CrashSiteResults {
    pub(super) fn json(&self) -> Value {
        let sites: Value = self.sites.iter().map(|(name, result)| json!({ "name": name, "result": result })).collect();
        json!({ "sites": sites, "omitted": self.omitted, "trials": self.trials, "pending-trials": self.pending_trials })
    }
}

impl PatternResult {
    pub(super) fn json(&self) -> Value {
        json!({ "name": self.name, "target": self.target, "result": self.result, "cost": self.cost })
    }
}

impl Unreached {
    pub(super) fn json(&self) -> Value {
        let of_fault = |(fault, names): &(&str, Vec<&str>)| {
            names.iter().map(|name| json!({ "milestone": name, "fault": fault })).collect::<Vec<_>>()
        };
        let pairs: Vec<Value> = self.pairs.iter().flat_map(of_fault).collect();
        json!({ "scenario": self.scenario, "milestones": self.milestones, "pairs": pairs })
    }
}

impl MechanismTotals {
    pub(super) fn json(self) -> Value {
        json!({ "runs": self.runs, "failures": self.failures, "busy-us": self.busy.as_nanos() / 1_000 })
    }
}
