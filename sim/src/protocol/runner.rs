//! The interface through which commands run a protocol.

use super::internal::{AnyService, Bug, HistoryCheck, Line, WorkloadType};
use super::service::{self, Service};
use crate::history::History;
use crate::id::{NodeId, OpId};
use crate::outcome::Outcome;
use crate::param::Args;
use crate::plan::Plan;
use crate::rng::{Seed, Stream};
use crate::run::{Checkpoint, Run, Verdict};
use crate::trace::{Sink, TextSink};
use crate::workload::{NextRequest, Workload};
use crate::world::{Continuation, Watch};

/// Runs the worlds of a protocol.
pub trait Runner: Send + Sync + 'static {
    /// The service of its nodes.
    type Service: Service;

    /// Runs one world, like [`world::run`](crate::world::run).
    fn run(&self, setting: &Setting<'_>, trace: Option<Sink<'_>>) -> Run<Self::Service>;

    /// Runs one world, and passes on the lines of its trace as text. The default converts those of
    /// [`run`](Runner::run).
    fn run_traced(&self, setting: &Setting<'_>, trace: TextSink<'_>) -> Run<Self::Service> {
        self.run(setting, Some(&mut |line| trace(&line.to_string())))
    }

    /// Runs a world until this many events have happened. Calls `then` with that moment and a
    /// function that continues the run from there, like
    /// [`world::fork`](crate::world::fork).
    fn fork(
        &self,
        setting: &Setting<'_>,
        events: u64,
        then: &mut dyn FnMut(Checkpoint, Continuation<'_, Self::Service>),
    );

    /// Like `run` or `run_traced`, and reports its progress if it can.
    #[doc(hidden)]
    fn execute(
        &self,
        setting: &Setting<'_>,
        _: Option<&dyn Watch>,
        trace: Option<TextSink<'_>>,
    ) -> Outcome<Self::Service> {
        match trace {
            Some(trace) => self.run_traced(setting, trace).into(),
            None => self.run(setting, None).into(),
        }
    }

    /// Like `fork`, and reports its progress if it can.
    #[doc(hidden)]
    fn fork_watched(
        &self,
        setting: &Setting<'_>,
        _: Option<&dyn Watch>,
        events: u64,
        then: &mut dyn FnMut(Checkpoint, Continuation<'_, Self::Service>),
    ) {
        self.fork(setting, events, then);
    }

    /// Returns whether the nodes serve reads under a lease that a run can check.
    #[doc(hidden)]
    fn has_leases(&self, _: &Args, _: &Plan) -> bool {
        false
    }

    /// Returns whether the nodes talk over connections, which keep the order of messages.
    #[doc(hidden)]
    fn is_connected(&self) -> bool {
        false
    }
}

/// Everything that determines a run.
#[derive(Clone, Copy)]
pub struct Setting<'a> {
    /// Plan of the run: cluster, network, faults, clients and checks.
    #[doc(hidden)]
    pub plan: &'a Plan,
    /// Parameters of the protocol.
    #[doc(hidden)]
    pub args: &'a Args,
    /// Planted bug.
    #[doc(hidden)]
    pub bug: Option<&'a Bug>,
    #[doc(hidden)]
    pub seed: Seed,
    #[doc(hidden)]
    pub workload: &'static WorkloadType,
    #[doc(hidden)]
    pub script: Option<&'a [Line]>,
    /// Checks the history if the plan selects a level or a model.
    #[doc(hidden)]
    pub check_level: HistoryCheck,
}

/// A workload with the check of its history. The workload carries it because that is the only input
/// of a run that a custom [`Runner`] passes on.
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

impl<'a> Setting<'a> {
    /// Returns the plan of the run: cluster, network, faults, clients and checks.
    pub fn plan(&self) -> &'a Plan {
        self.plan
    }

    /// Returns the parameters of the protocol.
    pub fn args(&self) -> &'a Args {
        self.args
    }

    /// Returns the name of the planted bug, if there is one.
    pub fn bug(&self) -> Option<&'static str> {
        self.bug.map(|bug| bug.name)
    }

    /// Returns the seed, from which all randomness of the run is drawn.
    pub fn seed(&self) -> Seed {
        self.seed
    }

    /// Returns the workload of the clients.
    ///
    /// # Panics
    /// If the nodes do not serve it. This does not happen for a scenario file: one with such a
    /// workload is refused.
    pub fn workload<S: Service>(&self) -> Box<dyn Workload<S>> {
        let workload = self.workload.of(&self.plan.clients.mix, self.script);
        if self.plan.level().is_some() { Box::new(Checked(workload, self.check_level)) } else { workload }
    }
}

/// A [`Runner`] for any service.
pub(super) trait AnyRunner: Send + Sync {
    fn run(&self, setting: &Setting<'_>, trace: Option<Sink<'_>>) -> Run<AnyService>;
    fn execute(
        &self,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        trace: Option<TextSink<'_>>,
    ) -> Outcome<AnyService>;
    fn fork(
        &self,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        events: u64,
        then: &mut dyn FnMut(Checkpoint, Continuation<'_, AnyService>),
    );
    fn serves(&self, workload: &WorkloadType) -> bool;
    fn has_leases(&self, args: &Args, plan: &Plan) -> bool;
    fn is_connected(&self) -> bool;
}

impl<R: Runner> AnyRunner for R {
    fn run(&self, setting: &Setting<'_>, trace: Option<Sink<'_>>) -> Run<AnyService> {
        service::untyped(Runner::run(self, setting, trace))
    }

    fn execute(
        &self,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        trace: Option<TextSink<'_>>,
    ) -> Outcome<AnyService> {
        let Outcome { run, diagnosis } = Runner::execute(self, setting, watch, trace);
        Outcome { run: service::untyped(run), diagnosis }
    }

    fn fork(
        &self,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        events: u64,
        then: &mut dyn FnMut(Checkpoint, Continuation<'_, AnyService>),
    ) {
        self.fork_watched(setting, watch, events, &mut |moment, rest| {
            then(moment, &|seed| service::untyped(rest(seed)))
        });
    }

    fn serves(&self, workload: &WorkloadType) -> bool {
        workload.is_for::<R::Service>()
    }

    fn has_leases(&self, args: &Args, plan: &Plan) -> bool {
        Runner::has_leases(self, args, plan)
    }

    fn is_connected(&self) -> bool {
        Runner::is_connected(self)
    }
}
