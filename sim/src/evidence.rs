//! Counts the evidence for a pass in a sum of runs.
//!
//! [`Coverage`] cannot get new fields, so each count is a milestone with a reserved prefix. Shards
//! and hunt states add and store them like any other count.

use std::borrow::Cow;

use crate::coverage::Coverage;
use crate::run_counts::RunsBy;

/// A count of passing runs, or a requirement on their sum.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EvidenceCounter {
    /// All passing runs.
    Passed,
    /// Those in which a fault had an effect.
    FaultActed,
    /// Those with clients or test commands.
    HasWorkload,
    /// Those whose workload ran to its end, with successful operations.
    WorkloadCompleted,
    /// Those with checks after the heal.
    HasFinalChecks,
    /// Those in which these checks ran to their end.
    FinalChecksCompleted,
    /// Those in which a program that serves clients was stopped.
    HasStop,
    /// Those in which something from before a stop was checked after it.
    ObligationChecked,
    /// Those with a heal in which no client has observed a timely recovery.
    RecoveryUnobserved,
    /// Those in which some node or client did not have to recover.
    HasExemption,
    /// Those that are *nothing tested* on their own. Only sweeps count them.
    NothingTested,
    /// Set if the workload and the checks must complete in some run.
    RequiresCompletion,
    /// Set if a fault must have an effect in some run.
    RequiresFault,
    /// Set if each stated fault must be injected in some run.
    RequiresEveryFault,
    /// Failing runs of programs that pass without their clock faults.
    NeedsClockFault,
    /// Runs that have had all events of their `sequence`.
    SequenceCompleted,
    /// Set if the logs of programs are checked as those of a consensus group.
    ChecksConsensus,
}

impl EvidenceCounter {
    /// The keys are part of the formats of shards and hunt states.
    fn key(self) -> &'static str {
        match self {
            Self::Passed => "evidence\tpassed",
            Self::FaultActed => "evidence\tfault-acted",
            Self::HasWorkload => "evidence\thas-workload",
            Self::WorkloadCompleted => "evidence\tworkload-completed",
            Self::HasFinalChecks => "evidence\thas-final-checks",
            Self::FinalChecksCompleted => "evidence\tfinal-checks-completed",
            Self::HasStop => "evidence\thas-stop",
            Self::ObligationChecked => "evidence\tobligation-checked",
            Self::RecoveryUnobserved => "evidence\trecovery-unobserved",
            Self::HasExemption => "evidence\thas-exemption",
            Self::NothingTested => "evidence\tnothing-tested",
            Self::RequiresCompletion => "evidence\trequires-completion",
            Self::RequiresFault => "evidence\trequires-fault",
            Self::RequiresEveryFault => "evidence\trequires-every-fault",
            Self::NeedsClockFault => "evidence\tneeds-clock-fault",
            Self::SequenceCompleted => "evidence\tsequence-completed",
            Self::ChecksConsensus => "evidence\tchecks-consensus",
        }
    }

    /// Removes the counts of a run that turns out not to have passed.
    pub fn withdraw(coverage: &mut Coverage) {
        use EvidenceCounter::*;
        let phases = [HasWorkload, WorkloadCompleted, HasFinalChecks, FinalChecksCompleted, HasExemption];
        for counter in [Passed, FaultActed, HasStop, ObligationChecked, RecoveryUnobserved].into_iter().chain(phases) {
            coverage.milestones.remove(counter.key());
        }
        coverage.milestones.retain(|key, _| !key.starts_with(RunsBy::Exemption.prefix()));
    }

    /// Returns whether it counts every passing run, and at least one.
    pub fn is_in_all_runs(self, coverage: &Coverage) -> bool {
        self.get(coverage) >= Self::Passed.get(coverage).max(1)
    }

    /// Returns the count.
    pub fn get(self, coverage: &Coverage) -> u64 {
        coverage.milestones.get(self.key()).copied().unwrap_or(0)
    }

    /// Adds one to the count if the condition holds.
    pub fn count_if(self, condition: bool, coverage: &mut Coverage) {
        if condition {
            *coverage.milestones.entry(Cow::Borrowed(self.key())).or_default() += 1;
        }
    }
}

/// The signature of a test's failure that may be a bug, but is no violation. A hunt saves a case
/// for it, and still passes.
pub const TO_REVIEW: &str = "command/review";

/// The start of the key of a [`Remark`]. Its fields follow, separated by tabs.
const REMARK: &str = "evidence\tremark\t";

/// The heading under which reports list a [`Remark`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RemarkClass {
    /// The system fails without faults.
    Setup,
    /// A check that the scenario does not state.
    Checked,
    /// A part of the system that nothing checks.
    Gap,
    /// A weakness that is not a violation.
    Advice,
    /// An observation that is a violation under an assumption which the scenario does not state.
    Review,
}

impl RemarkClass {
    /// Returns the name in reports and stored files.
    pub fn name(self) -> &'static str {
        match self {
            Self::Setup => "set-up",
            Self::Checked => "checked",
            Self::Gap => "not tested",
            Self::Advice => "advice",
            Self::Review => "to review",
        }
    }
}

/// A statement that a report shows once, however many runs make it. It changes no run's verdict.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Remark {
    /// The heading.
    pub class: RemarkClass,
    /// The name in JSON.
    pub kind: String,
    /// The observation.
    pub reason: String,
    /// The suggested action, or nothing.
    pub remedy: String,
}

impl Remark {
    /// The kind of the gap of a hunt's scenario that has no runs.
    pub const NO_RUNS: &str = "no-runs";
    /// The kind of the gap of a merged hunt with a shard that was stopped.
    pub const UNFINISHED_SHARD: &str = "unfinished-shard";
    /// The kind of the gap of a test suite that no fault can reach.
    pub const UNTESTED_SUITE: &str = "untested-suite";
    /// The kind of the gap of concurrent requests that a server has handled one after the other.
    pub const QUEUED_REQUESTS: &str = "queued-requests";
    /// The kind of the gap of a test that has failed in a long outage, and cannot run twice.
    pub const UNREPEATABLE_TEST: &str = "unrepeatable-test";
    /// The kind of the gap of a test that keeps failing after a long outage and a restart.
    pub const UNCLEAR_RECOVERY: &str = "unclear-recovery";
    /// The kind of the remedy for an ignored command. Its reason is the type of the fault.
    pub const IGNORED_COMMAND: &str = "ignored-command";
    /// The kind of the gap of crashes that hit no replica. It applies only if all runs have it.
    pub const IDLE_TARGETS: &str = "idle-targets";
    /// The kind of the gap of a partial membership change. It applies only if all runs have it.
    pub const UNFINISHED_CHANGE: &str = "unfinished-change";
    /// The kind of the gap of a wait whose end no client has observed within the recovery bound.
    pub const UNOBSERVED_RECOVERY: &str = "unobserved-recovery";
    /// The kind of the gap of programs that log no campaign. It applies only if no run has one.
    pub const NO_CANDIDATES: &str = "no-candidates";
    /// The kind of the gap of programs whose logs do not show that they catch up.
    pub const NO_APPLIED_INDEX: &str = "no-applied-index";

    /// The kind of the gap of a bound that no seed has measured.
    pub const TOO_FEW_SEEDS: &str = "too-few-seeds";

    /// The kind of the advice on an exit that a restart policy hides. Each exit is counted.
    pub const RESTARTED_EXIT: &str = "restarted-exit";

    /// Returns whether it is a gap that prevents a pass.
    pub fn prevents_pass(&self) -> bool {
        let of_hunts = ["unfinished-list", "excluded-test", "flaky-test", "unfinished-suite"];
        let others = [Self::NO_RUNS, Self::UNFINISHED_SHARD, Self::UNTESTED_SUITE, Self::TOO_FEW_SEEDS];
        others.iter().chain(&of_hunts).any(|kind| *kind == self.kind)
    }

    /// Creates a remark. The texts must not vary between runs, or each would be listed.
    pub fn new(class: RemarkClass, kind: &str, reason: &str, remedy: &str) -> Remark {
        let [kind, reason, remedy] = [kind, reason, remedy].map(|text| text.replace(char::is_control, " "));
        Remark { class, kind, reason, remedy }
    }

    fn key(&self) -> String {
        let Remark { class, kind, reason, remedy } = self;
        format!("{REMARK}{}\t{kind}\t{reason}\t{remedy}", class.name())
    }

    /// Adds it to a coverage, unless that has it and its kind is not counted.
    pub fn add_to(&self, coverage: &mut Coverage) {
        let count = coverage.milestones.entry(Cow::Owned(self.key())).or_insert(0);
        *count = if self.kind == Self::RESTARTED_EXIT { *count + 1 } else { (*count).max(1) };
    }

    /// Returns how often it was made, if its kind is counted.
    pub fn count(&self, coverage: &Coverage) -> Option<u64> {
        coverage.milestones.get(self.key().as_str()).copied().filter(|_| self.kind == Self::RESTARTED_EXIT)
    }

    /// Returns whether every passing run has made it.
    pub fn is_in_all_runs(&self, coverage: &Coverage) -> bool {
        coverage.milestones.get(self.key().as_str()) == Some(&EvidenceCounter::Passed.get(coverage))
    }

    /// Returns the remarks of a class.
    pub fn all(class: RemarkClass, coverage: &Coverage) -> Vec<Remark> {
        let read = |key: &str| {
            let mut fields = key.strip_prefix(REMARK)?.strip_prefix(class.name())?.split('\t').skip(1);
            Some(Remark::new(class, fields.next()?, fields.next()?, fields.next()?))
        };
        coverage.milestones.keys().filter_map(|key| read(key)).collect()
    }
}
