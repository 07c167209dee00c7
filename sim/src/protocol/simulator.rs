//! The inputs of a run, and the interface through which a descriptor executes it.

use super::service::{self, Service};
use super::{AnyService, Bug, Line, WorkloadType};
use crate::base::id::{NodeId, OpId};
use crate::base::rng::{Seed, Stream};
use crate::check::Verdict;
use crate::param::Args;
use crate::plan::Plan;
use crate::plan::workload::{NextRequest, Workload};
use crate::result::{Checkpoint, Run};
use crate::spec::history::History;
use crate::trace::LineSink;
use crate::world::{Continuation, Watch};

/// Simulates a protocol whose node type is erased. The builder provides it; unit tests script it.
pub trait Simulator: Send + Sync {
    /// Executes one run, and reports its progress.
    fn execute(&self, setting: &Setting<'_>, watch: Option<&dyn Watch>, trace: Option<LineSink<'_>>)
    -> Run<AnyService>;

    /// Runs until this many events have happened. Calls `then` with that moment and a function that
    /// continues the run from there, like [`world::fork`](crate::world::fork).
    fn fork(
        &self,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        events: u64,
        then: &mut dyn FnMut(Checkpoint, Continuation<'_, AnyService>),
    );

    /// Returns whether the nodes serve the operations of this workload.
    fn serves(&self, workload: &WorkloadType) -> bool;

    /// Returns whether the nodes serve reads under a lease that a run can check.
    fn has_leases(&self, args: &Args, plan: &Plan) -> bool;

    /// Returns whether the nodes talk over connections, which keep the order of messages.
    fn is_connected(&self) -> bool;
}

/// Checks a history for the level and the model of a plan. The caller provides it, because it has
/// the models.
pub type HistoryCheck = fn(&History<AnyService>, &Plan) -> Verdict;

/// Everything that determines a run.
#[derive(Clone, Copy)]
pub struct Setting<'a> {
    /// The cluster, network, faults, clients and checks.
    pub plan: &'a Plan,
    /// The parameters of the protocol.
    pub args: &'a Args,
    /// The planted bug.
    pub bug: Option<&'a Bug>,
    /// The source of all randomness.
    pub seed: Seed,
    /// The workload that the plan names.
    pub workload: &'a WorkloadType,
    /// The operations of the clients, if they are written out.
    pub script: Option<&'a [Line]>,
    /// Checks the history if the plan selects a level or a model.
    pub check_level: HistoryCheck,
}

/// A workload with the check of its history, unless it has its own.
struct Checked<S: Service>(Box<dyn Workload<S>>, HistoryCheck);

impl<S: Service> Workload<S> for Checked<S> {
    fn next(&self, id: OpId, last: Option<&(S::Op, S::Ret)>, rng: &mut Stream) -> S::Op {
        self.0.next(id, last, rng)
    }

    fn turn(&self, id: OpId) -> NextRequest {
        self.0.turn(id)
    }

    fn first(&self, id: OpId) -> Option<NodeId> {
        self.0.first(id)
    }

    fn check_level(&self, history: &History<S>, plan: &Plan) -> Option<Verdict> {
        self.0.check_level(history, plan).or_else(|| Some(self.1(&service::untyped_history(history.clone()), plan)))
    }
}

impl Setting<'_> {
    /// Returns the workload of the clients.
    ///
    /// # Panics
    /// If the nodes do not serve it. This does not happen for a scenario file: one with such a
    /// workload is refused.
    pub fn workload<S: Service>(&self) -> Box<dyn Workload<S>> {
        let workload = self.workload.of(&self.plan.clients.mix, self.plan.limits.long_runs, self.script);
        if self.plan.level().is_some() { Box::new(Checked(workload, self.check_level)) } else { workload }
    }
}
