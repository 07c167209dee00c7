//! The evidence for a pass: what runs have tested, and what they have left out.

use super::fault_counts::{LateFault, NeverStruck, Obstacle};
use super::remark::Remark;
use super::table::ResultCounts;
use super::total::{CountsBy, totals};
use crate::base::id::NodeId;

totals! {
    /// The evidence of a run, or of several runs together.
    pub struct EvidenceCounts {
        /// The passing runs.
        pub passed: u64,
        /// Those in which a fault had an effect.
        pub fault_acted: u64,
        /// Those with clients or test commands.
        pub has_workload: u64,
        /// Those whose workload ran to its end, with successful operations.
        pub workload_completed: u64,
        /// Those with checks after the heal.
        pub has_final_checks: u64,
        /// Those in which these checks ran to their end.
        pub final_checks_completed: u64,
        /// Those in which a hosted node that serves clients was stopped.
        pub has_stop: u64,
        /// Those in which something from before a stop was checked after it.
        pub obligation_checked: u64,
        /// Those in which some node or client did not have to recover.
        pub has_exemption: u64,
        /// Those runs again, by each such node or client.
        pub exempt: CountsBy<String>,
        /// The passing runs, by each replica that received no request.
        pub without_requests: CountsBy<NodeId>,
        /// The passing runs that are *nothing tested* on their own. Only sweeps count them.
        pub nothing_tested: u64,
        /// The runs with each result of each property.
        pub results: ResultCounts,
        /// The runs that should have had the stated faults.
        pub with_stated_faults: u64,
        /// Those runs again, by each stated fault that they lack.
        pub skipped_faults: CountsBy<NeverStruck>,
        /// The injections of stated faults that `max-down` has suppressed, by their type.
        pub suppressed: CountsBy<String>,
        /// The runs, by each type of generated fault that was due and failed, with the obstacle.
        pub idle_faults: CountsBy<(String, Obstacle)>,
        /// The runs, by each role or name that a generated fault was aimed at, if a node had it.
        pub found_targets: CountsBy<String>,
        /// The same, if no node had it.
        pub missed_targets: CountsBy<String>,
        /// The runs, by each timed fault that has waited for its target.
        pub late_faults: CountsBy<LateFault>,
        /// The ignored commands, by the type of their fault and the change that would help.
        pub command_remedies: CountsBy<(String, String)>,
        /// The runs that have made each remark, or the times if the remark is counted.
        pub remarks: CountsBy<Remark>,
        /// Whether the logs of hosted nodes are checked as those of a consensus group.
        pub checks_consensus: bool,
        /// Whether a protocol has run without clients.
        pub is_idle: bool,
        /// Whether a limit on real CPU time or memory may have ended a run or its control runs.
        pub host_limit: bool,
        /// Whether the workload and the checks must complete in some run.
        pub requires_completion: bool,
        /// Whether a fault must have an effect in some run.
        pub requires_fault: bool,
        /// Whether each stated fault must be injected in some run.
        pub requires_every_fault: bool,
    }
}

impl EvidenceCounts {
    /// Returns whether a count includes every passing run, and at least one.
    pub fn is_all_runs(&self, count: u64) -> bool {
        count >= self.passed.max(1)
    }

    /// Returns it without the counts that only passing runs have.
    #[must_use]
    pub fn without_passes(self) -> EvidenceCounts {
        EvidenceCounts {
            passed: 0,
            fault_acted: 0,
            has_workload: 0,
            workload_completed: 0,
            has_final_checks: 0,
            final_checks_completed: 0,
            has_stop: 0,
            obligation_checked: 0,
            has_exemption: 0,
            exempt: CountsBy::default(),
            ..self
        }
    }
}
