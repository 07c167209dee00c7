//! The interface between scenarios and nodes that depend on the host, such as programs.

pub mod cause;
pub mod executions;
pub mod fault_classes;
pub mod identity;
pub mod keys;
pub mod provenance;
pub mod races;
pub mod requests;
pub mod workers;

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::{Delay, Seed};
use shaketable_sim::base::time::Span;
use shaketable_sim::param::Args;
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::{AnyService, ProtocolType, Setting};
use shaketable_sim::result::remark::Remark;
use shaketable_sim::result::{Checkpoint, Run};
use shaketable_sim::trace::{LineSink, Sink};
use shaketable_sim::world::Watch;
use shaketable_text::Statistics;
use shaketable_text::triage::Binary;
use shaketable_verdicts::suite::Test;

use identity::SystemIdentity;
use provenance::Provenance;

/// Repeats a run, and passes its trace to the sink.
pub type Rerun<'a> = &'a dyn Fn(Sink<'_>);

/// The order of magnitude of a run's CPU time. It limits how many runs a search spends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RunCost {
    /// The time is proportional to the number of events.
    Milliseconds,
    /// Even a short run is expensive.
    Seconds,
}

/// A run has ended without a result, because its budget has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Cancelled;

/// A repetition of a run with one condition changed.
pub struct ControlRun {
    pub plan: Plan,
    pub args: Args,
    pub seed: Seed,
}

/// The access to the control runs of one run.
pub struct RunControl<'a> {
    pub execute: &'a mut dyn FnMut(ControlRun) -> Result<Run<AnyService>, Cancelled>,
    /// Whether the run is that of a saved case, whose failure other seeds have confirmed already.
    pub is_saved_case: bool,
    /// The cause that such a case records.
    pub recorded_cause: Option<&'a cause::Cause>,
}

/// The source of a scenario's operations.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Driver {
    Clients,
    /// Test commands, at most this many at once.
    Commands(usize),
    /// There are no operations: the programs drive themselves.
    Programs,
}

impl Driver {
    /// Returns the number of clients in the plan, unless the scenario chooses it.
    pub(crate) fn slots(self) -> Option<usize> {
        match self {
            Driver::Clients => None,
            Driver::Commands(slots) => Some(slots),
            Driver::Programs => Some(1),
        }
    }
}

/// Whether the phases of a run have run to their end. A phase that the scenario lacks is `None`.
#[derive(Default)]
pub struct Completion {
    pub workload: Option<bool>,
    pub final_checks: Option<bool>,
}

/// The part of a descriptor that needs the host, which the simulator's crate cannot access. The
/// defaults are those of [`InProcess`].
pub trait Runtime: Any + Sync {
    /// Executes one run. Its result is final only after [`conclude`](Runtime::conclude).
    fn execute(
        &self,
        protocol: &ProtocolType,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        trace: Option<LineSink<'_>>,
    ) -> Run<AnyService> {
        protocol.execute(setting, watch, trace)
    }

    /// Returns the properties of liveness that are checked in the logs of a consensus group.
    fn consensus_liveness(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// Executes a run until this many events have happened.
    fn checkpoint(&self, protocol: &ProtocolType, setting: &Setting<'_>, events: u64) -> Checkpoint {
        let mut reached = None;
        protocol.fork(setting, events, &mut |moment, _| reached = Some(moment));
        reached.expect("a fork reports its checkpoint")
    }

    /// Completes the result of an execution, with the control runs that it needs.
    fn conclude(&self, _: &Setting<'_>, _: &mut Run<AnyService>, _: RunControl<'_>) -> Result<(), Cancelled> {
        Ok(())
    }

    /// Calls `action`. Its executions end early, with meaningless results, once the flag is set.
    fn cancellable(&self, _flag: Arc<AtomicBool>, action: &mut dyn FnMut()) {
        action();
    }

    fn cost(&self) -> RunCost {
        RunCost::Milliseconds
    }

    /// Returns whether the guard enforces `compute` and `memory-mib` in `[limits]`.
    fn is_guarded(&self) -> bool {
        true
    }

    /// Describes all that an execution depends on, except its disabled properties and the host's
    /// files. Returns `None` if executing is cheaper than caching.
    fn cache_key(&self, _: &Setting<'_>) -> Option<String> {
        None
    }

    /// Returns whether a file of the host has changed since an execution first read it.
    fn has_changed_inputs(&self) -> bool {
        false
    }

    /// Returns whether runs on the [`workers`] reuse parts of earlier ones.
    fn has_snapshots(&self) -> bool {
        false
    }

    /// Makes all further runs of the command execute from the start.
    fn disable_snapshots(&self) {}

    /// Returns the parameters with which a test of the suite runs alone, if its runner allows that.
    fn with_only_test(&self, _args: &Args, _test: &Test) -> Option<Args> {
        None
    }

    /// Returns the size of the groups of consecutive seeds that have the same start-up.
    fn seeds_per_startup(&self, _: &Args) -> u64 {
        1
    }

    /// Returns a seed near this one whose start-up the loader has already executed, if it has.
    fn booted_seed(&self, _: &Args, _: Seed) -> Option<Seed> {
        None
    }

    fn driver(&self) -> Driver {
        Driver::Clients
    }

    /// Returns how far the test commands of a passing run got.
    fn completion(&self, _: &Run<AnyService>) -> Completion {
        Completion::default()
    }

    /// Returns whether a run can disable this violation, and still test something after it.
    fn can_continue_past(&self, _signature: &str) -> bool {
        false
    }

    /// Writes the choices of a seed that its script depends on into the protocol's table.
    fn pin_choices(&self, _: &mut Args, _: Seed) {}

    /// Returns the protocol's table for a generated run, if the seed varies it.
    fn vary_config(&self, _: &Args, _: Seed) -> Option<Args> {
        None
    }

    /// Returns the protocol's table with a durable start-up, if the scenario leaves that open.
    fn with_synced_startup(&self, _: &Args) -> Option<Args> {
        None
    }

    /// Returns whether generated runs end at their first wrong response.
    fn ends_at_wrong_response(&self) -> bool {
        false
    }

    /// Returns the size up to which generated runs may pad the values that clients write.
    fn largest_value(&self, _: &Setting<'_>) -> Option<u64> {
        None
    }

    /// Returns the gap of the sizes that [`largest_value`](Runtime::largest_value) rules out.
    fn untested_values(&self, _: &Setting<'_>) -> Option<Remark> {
        None
    }

    /// Returns the nodes that other services are known to depend on, in a cluster of this size.
    fn dependencies(&self, _nodes: usize) -> Vec<NodeId> {
        Vec::new()
    }

    /// Returns the default latency between nodes, if they are services on a LAN.
    fn lan_delay(&self) -> Option<Delay> {
        None
    }

    /// Returns the least time that the default heal allows for recovery. Maelstrom allows 10 s.
    fn recovery_bound(&self) -> Span {
        Span::secs(60)
    }

    /// Returns the digests of the container images, as a [`Provenance`] lists them.
    fn images(&self) -> Vec<provenance::FileHash> {
        Vec::new()
    }

    /// Observes a run. Returns the host's files and processor, if it depends on them.
    fn provenance(&self, rerun: Rerun<'_>) -> Option<Provenance> {
        rerun(&mut drop);
        None
    }

    /// Returns whether a hunt begins with a run without faults.
    fn checks_setup(&self) -> bool {
        false
    }

    /// Returns the variables of the user that a text refers to.
    fn variables_in(&self, _text: &str) -> BTreeSet<String> {
        BTreeSet::new()
    }

    /// Masks the values of the user's variables in a text.
    fn mask(&self, _: &mut String) {}

    /// Makes all further runs add what they read to the [`identity`](Runtime::identity).
    fn track_inputs(&self) {}

    /// Returns the identity of the system that the tracked runs have tested.
    fn identity(&self) -> SystemIdentity {
        SystemIdentity::default()
    }

    /// Names the inputs of an identity that now differ on the host, if any do.
    fn changes_since(&self, _: &SystemIdentity) -> Option<String> {
        None
    }

    /// Returns the images and executables of a system.
    fn binaries(&self, _: &SystemIdentity) -> Vec<Binary> {
        Vec::new()
    }

    /// Returns the likely causes of nondeterminism, one per line, if they are on the host.
    fn nondeterminism_causes(&self, _: Rerun<'_>) -> Option<Vec<String>> {
        None
    }

    /// Returns the model and the lines of the history that test commands record, if they do.
    fn recorded_history(&self, _: Rerun<'_>) -> Option<(&'static str, String)> {
        None
    }

    /// Returns the statistics that a sweep reports in addition to the coverage.
    fn statistics(&self, _: &Setting<'_>, _: &Run<AnyService>) -> Option<Statistics> {
        None
    }
}

/// Nodes that are Rust code in this process.
pub struct InProcess;

impl Runtime for InProcess {}
