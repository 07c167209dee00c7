//! Items that the other Shaketable crates share. They are not public API.

use crate::history::History;
use crate::param::Param;
use crate::plan::Plan;
use crate::run::Verdict;
use crate::script::Scripted;

pub use super::conditions::{Conditional, Restricted};
pub use super::consensus::{ConsensusChecks, Enforcement};
pub use super::crash_site::{CrashSite, SiteKind, SiteVisit};
pub use super::hosting::{Hosting, Membership, NeededFor, Requirement, final_reads_start, initial_clock};
pub use super::node_names::NodeNames;
pub use super::programs::{CleanExit, FinalState, Outages, ProgramEvent, RunEnd, Standing, Symptom, Unfinished};
pub use super::service::{AnyService, Op, Ret};
pub use super::storage::{CrashPoint, DiskCounts, PowerLoss, Storage};
pub use super::workload::{WorkloadType, shipped_workloads};
pub use crate::availability::{Availability, Outage, PERCENTILES, RunSample, Successes, Waits, brief};
pub use crate::evidence::EvidenceCounts;
pub use crate::faults::hosted::applications::{ApplicationFault, Disturbance, DnsError, FaultHandler, RequestSelector};
pub use crate::faults::hosted::{Control, HOSTED_FAULTS, Preemption};
pub use crate::faults::protocols::{PROTOCOL_FAULTS, is_protocol_fault};
pub use crate::figures::{Bound, Compliance, Figure, Figures, Invalid, Measurement, Scope, Unit, position, ratio};
pub use crate::hosted_workload::{CommandSchedule, CommandStep, CommandView, FinalRead, HostedWorkload};
pub use crate::outcome::DroppedCommand;
pub use crate::outcome::{ClockSuspect, Diagnosis, ExcusedViolation, Sighting};
pub use crate::properties::{
    Declaration, PROPERTY_CHECKS, PropertyCounts, PropertyEvent, PropertyKind, PropertyState, PropertySummary,
    split_property,
};
pub use crate::remark::{Remark, RemarkClass, RemarkEffect, TO_REVIEW};
pub use crate::run::Abort;

/// A line of a script, for any service.
pub type Line = Scripted<Op>;

/// Checks a history for the level and the model of a plan. The program provides it, because it has
/// the models.
pub type HistoryCheck = fn(&History<AnyService>, &Plan) -> Verdict;

/// The declarations that only generated runs use.
#[derive(Clone, Debug, Default)]
pub struct HuntProfile {
    /// The guarantees that have conditions.
    pub guarantees: Vec<Conditional>,
    /// The features whose settings are sampled together.
    pub modes: Vec<super::Mode>,
    /// The faults to inject besides those of the fault model.
    pub extra_faults: &'static [super::ExtraFault],
    /// Whether nodes have a next version.
    pub upgrades: bool,
}

/// A planted bug.
#[derive(Clone, Copy, Debug)]
pub struct Bug {
    /// Name after the protocol's in scenario files: `forgets-vote`, as in
    /// `protocol = "raft/forgets-vote"`.
    pub name: &'static str,
    /// What it does wrong, in a sentence.
    pub doc: &'static str,
    /// Where it happened or could have happened: a paper's section, real systems. Empty if unknown.
    pub source: &'static str,
    /// Signature of the violation that shows it: `invariant/election-safety`.
    pub caught_by: &'static str,
}

/// All checks, by the first part of the signatures of their violations.
pub static CHECKS: &[(&str, &str)] = &[
    (
        "linearizability",
        "the client history is consistent with operations taking effect one at a time, each between its invocation \
         and its return",
    ),
    ("isolation", "client transactions satisfy the isolation level set by `isolation` in `[check]`"),
    ("consistency", "the client history satisfies the level and model set by `level` and `model` in `[check]`"),
    ("invariant", "the protocol's invariants hold in every state that its nodes reach"),
    (
        "liveness",
        "after the heal, every client is served and every node catches up within the bound; simulated time never stops",
    ),
    (
        "lease",
        "with `leases` in `[check]`: no leader would serve a read under its lease after a successor has committed",
    ),
    ("sequence", "the events of `sequence` in `[expect]` occur in order, in every run"),
    ("panic", "no node panics"),
    ("runaway", "every handler and invariant returns within `compute` in `[limits]`, without a stack overflow"),
];

/// Checks that no parameter has the name of a common key in the same table.
///
/// # Panics
/// If one has.
pub fn refuse_common(params: &[Param], common: &[Param], whose: &str) {
    let taken = params.iter().map(|param| param.name).find(|name| common.iter().any(|common| common.name == *name));
    if let Some(name) = taken {
        panic!("`{name}` is a key of {whose}");
    }
}
