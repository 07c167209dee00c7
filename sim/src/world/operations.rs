//! The clients' operations and results. This module is compiled for each service; the core refers
//! to an operation by its index in the history, and to a result in flight by a handle.

mod history;

use std::any::Any;
use std::borrow::Cow;
use std::fmt::Display;
use std::ops::Range;

use super::Core;
use crate::base::digest::digest_of;
use crate::base::growth::with_room;
use crate::base::id::{ClientId, Key, NodeId, OpId, RequestId};
use crate::base::rng::Stream;
use crate::base::slab::{Handle, Slab};
use crate::base::time::Instant;
use crate::check::linearizable::{Online, OnlineVerdict};
use crate::judge;
use crate::plan::Plan;
use crate::plan::guarantee::EVENTUAL;
use crate::plan::workload::hosted::{CommandStep, CommandView, FinalRead, HostedWorkload};
use crate::plan::workload::{NextRequest, Workload, unique_value};
use crate::spec::history::{History, Moment, Operation, Outcome};
use crate::spec::{Spec, any};

/// Maximum number of configurations of one object in the online check. Beyond it, the object is
/// left to the check at the end of the run. A few dozen are usual.
const MAX_CONFIGURATIONS: usize = 1_000;

/// A workload that generates no operation of a class in this many draws has none left.
const MAX_DRAWS: usize = 2_000;

/// Added to the number of an operation, so that its value is none that a saved script has.
const AFTER_SCRIPT: u32 = 500_000;

/// The workload and the history of a run.
pub(super) trait Operations: judge::History {
    fn boxed_clone<'s>(&self) -> Box<dyn Operations + 's>
    where
        Self: 's;
    fn values_mut(&mut self) -> &mut dyn Any;

    /// Generates an operation. Returns its index, whether it is a read, and its key. The workload
    /// may choose another `target`.
    fn invoke(&mut self, id: OpId, at: Moment, target: &mut NodeId, rng: &mut Stream) -> (usize, bool, Key);
    /// Makes the next operation a read, or a write. Returns whether the workload allows that.
    fn repeat(&mut self, id: OpId, is_read: bool, now: Instant, rng: &mut Stream) -> bool;
    /// Makes this the next operation. It must belong to the service of the history.
    fn prepare_built_in(&mut self, op: &any::Op);
    fn prepare_audit_read(&mut self, read: judge::FinalRead);
    fn has_commands(&self) -> bool;
    fn protects_commands_from(&self, fault: &str) -> bool;
    /// Returns the next step of the test commands. If it is a start, that is the next operation.
    fn next_command(&mut self, view: &CommandView) -> CommandStep;
    /// Returns until when the test commands need no further step.
    fn commands_idle_until(&self, view: &CommandView) -> Instant;
    /// Calls [`HostedWorkload::reads_back`].
    fn reads_back(&self) -> bool;
    /// Returns the number of final reads that are missing, apart from those for nodes that do not
    /// run. The client's next operation is one of them.
    fn prepare_missing_read(
        &mut self,
        since: Instant,
        runs: &dyn Fn(NodeId) -> bool,
        client: ClientId,
    ) -> Option<usize>;
    /// If the level or the workload compares the nodes' final reads, the reads in this period no
    /// longer count.
    fn supersede_reads(&mut self, period: Range<Instant>, plan: &Plan);
    /// Records that an operation is sent to a node, and returns the operation.
    fn attempt(&mut self, index: usize, to: NodeId) -> &dyn Display;
    /// Records the outcome of an operation. Returns whether the online check finds a violation.
    fn end(&mut self, index: usize, outcome: Outcome<Handle>) -> bool;
    fn stop_online_check(&mut self);

    fn result(&self, result: Handle) -> &dyn Display;
    fn duplicate_result(&mut self, result: Handle) -> Handle;
    fn discard_result(&mut self, result: Handle);
}

impl Clone for Box<dyn Operations + '_> {
    fn clone(&self) -> Self {
        (**self).boxed_clone()
    }
}

/// The values that nodes exchange with clients.
#[derive(Clone)]
struct Values<S: Spec> {
    history: History<S>,
    results: Slab<S::Ret>,
}

#[derive(Clone)]
struct TypedOperations<'a, S: Spec> {
    workload: &'a dyn Workload<S>,
    values: Values<S>,
    /// For each client of the workload, the last operation that returned, with its result.
    last: Vec<Option<(S::Op, S::Ret)>>,
    online: Option<Box<Online<S>>>,
    hosted: Option<&'a dyn HostedWorkload<S>>,
    /// Replaces the next operation.
    final_read: Option<FinalRead<S>>,
    /// The next operation, if it repeats a request.
    repeated: Option<S::Op>,
    superseded: Option<Range<Instant>>,
}

#[inline(never)]
pub(super) fn new<'a, S: Spec>(plan: &Plan, workload: &'a dyn Workload<S>) -> Box<dyn Operations + 'a> {
    Box::new(TypedOperations {
        workload,
        values: Values { history: Vec::new(), results: Slab::new() },
        last: vec![None; plan.clients.count],
        hosted: workload.hosted(),
        final_read: None,
        repeated: None,
        superseded: None,
        online: (plan.check.linearizable && plan.check.at_once).then(|| Box::new(Online::new(MAX_CONFIGURATIONS))),
    })
}

const SAME_SERVICE: &str = "nodes and clients must use the same service";

#[inline]
pub(super) fn typed_history<S: Spec>(history: &dyn judge::History) -> &History<S> {
    &history.values().downcast_ref::<Values<S>>().expect(SAME_SERVICE).history
}

impl<S: Spec> TypedOperations<'_, S> {
    /// Returns a write like one of a script, with a new value. A hosted node may have other rules
    /// for its values, and a transaction cannot do without a new one.
    fn new_write(&self, like: &S::Op, id: OpId) -> Option<S::Op> {
        let write = S::with_value(like, unique_value(OpId { seq: id.seq + AFTER_SCRIPT, ..id }));
        let is_valid = self.hosted.is_none() && (write != *like || S::transaction(like, None).is_none());
        is_valid.then_some(write)
    }

    /// Returns the final reads that are missing, apart from those for nodes that are not included.
    #[cold]
    fn missing_reads(&self, since: Instant, included: &dyn Fn(NodeId) -> bool) -> Option<Vec<FinalRead<S>>> {
        let mut history = Cow::Borrowed(&self.values.history);
        if self.superseded.is_some() {
            // The earlier operations still tell which keys to read.
            let early = history.to_mut().iter_mut().take_while(|operation| operation.invoked.at < since);
            early.filter(|operation| S::is_read(&operation.op)).for_each(|read| read.outcome = Outcome::Unknown);
        }
        let mut missing = self.hosted?.missing_reads(&history, since)?;
        missing.retain(|(_, node)| node.is_none_or(included));
        Some(missing)
    }
}

impl Core<'_> {
    #[inline]
    pub(super) fn history<S: Spec>(&self) -> &History<S> {
        typed_history(&*self.operations)
    }

    pub(super) fn take_history<S: Spec>(&mut self) -> History<S> {
        std::mem::take(&mut self.values_mut::<S>().history)
    }

    #[inline(never)]
    pub(super) fn reply<S: Spec>(&mut self, node: NodeId, to: RequestId, ret: S::Ret) {
        let digest = digest_of(&(to, &ret));
        let result = self.values_mut::<S>().results.insert_with(|| ret);
        self.send_result(node, to, result, digest);
    }

    fn values_mut<S: Spec>(&mut self) -> &mut Values<S> {
        self.operations.values_mut().downcast_mut().expect(SAME_SERVICE)
    }
}

impl<S: Spec> Operations for TypedOperations<'_, S> {
    fn boxed_clone<'s>(&self) -> Box<dyn Operations + 's>
    where
        Self: 's,
    {
        Box::new(self.clone())
    }

    fn values_mut(&mut self) -> &mut dyn Any {
        &mut self.values
    }

    fn invoke(&mut self, id: OpId, at: Moment, target: &mut NodeId, rng: &mut Stream) -> (usize, bool, Key) {
        let index = self.values.history.len();
        let is_repeated = self.repeated.is_some();
        let mut op =
            self.repeated.take().unwrap_or_else(|| self.workload.next(id, self.last[id.client.index()].as_ref(), rng));
        if id.client.index() < self.last.len() {
            *target = self.workload.first(id).unwrap_or(*target);
        }
        if let Some(hosted) = self.hosted.filter(|_| !is_repeated) {
            let adapted = || (hosted.adapt(op, at.at, &self.values.history), None);
            let (replacement, node) = self.final_read.take().unwrap_or_else(adapted);
            (op, *target) = (replacement, node.unwrap_or(*target));
        }
        if let Some(online) = &mut self.online {
            if S::transaction(&op, None).is_some() {
                self.online = None; // The isolation check needs the whole history.
            } else {
                online.invoked(index as u32, &op);
            }
        }
        let (is_read, key) = (S::is_read(&op), S::key(&op));
        with_room(&mut self.values.history).push(Operation {
            id,
            op,
            invoked: at,
            node: *target,
            outcome: Outcome::Unknown,
        });
        (index, is_read, key)
    }

    #[cold]
    fn repeat(&mut self, id: OpId, is_read: bool, now: Instant, rng: &mut Stream) -> bool {
        let (history, fits) = (&self.values.history, |op: &S::Op| S::is_read(op) == is_read);
        self.repeated = if self.workload.turn(id) == NextRequest::Paced {
            let last = self.last[id.client.index()].as_ref();
            let drawn = (0..MAX_DRAWS).map(|_| self.workload.next(id, last, rng)).find(fits);
            drawn.map(|op| self.hosted.map_or(op.clone(), |hosted| hosted.adapt(op, now, history))).filter(fits)
        } else {
            let own = history.iter().rfind(|earlier| earlier.id.client == id.client && fits(&earlier.op));
            own.and_then(|earlier| if is_read { Some(earlier.op.clone()) } else { self.new_write(&earlier.op, id) })
        };
        self.final_read.take_if(|_| self.repeated.is_some());
        self.repeated.is_some()
    }

    #[cold]
    fn protects_commands_from(&self, fault: &str) -> bool {
        self.hosted.and_then(|hosted| hosted.commands()).is_some_and(|schedule| schedule.protects_from(fault))
    }

    #[cold]
    fn prepare_built_in(&mut self, op: &any::Op) {
        self.repeated = (op as &dyn Any).downcast_ref().or_else(|| op.member().downcast_ref()).cloned();
    }

    #[cold]
    fn prepare_audit_read(&mut self, read: judge::FinalRead) {
        let source = &self.values.history[read.source].op;
        self.repeated = Some(S::final_reads(source).swap_remove(read.nth));
    }

    fn has_commands(&self) -> bool {
        self.hosted.is_some_and(|hosted| hosted.commands().is_some())
    }

    #[cold]
    fn next_command(&mut self, view: &CommandView) -> CommandStep {
        let Some(schedule) = self.hosted.and_then(|hosted| hosted.commands()) else { return CommandStep::Finish };
        let (step, op) = schedule.next(view, &self.values.history);
        if let (&CommandStep::Start(_, machine), Some(op)) = (&step, op) {
            self.final_read = Some((op, Some(machine)));
        }
        step
    }

    #[cold]
    fn commands_idle_until(&self, view: &CommandView) -> Instant {
        let schedule = self.hosted.and_then(|hosted| hosted.commands());
        schedule.map_or(view.now, |schedule| schedule.idle_until(view, &self.values.history))
    }

    fn reads_back(&self) -> bool {
        self.hosted.is_some_and(|hosted| hosted.reads_back())
    }

    #[cold]
    fn prepare_missing_read(
        &mut self,
        since: Instant,
        runs: &dyn Fn(NodeId) -> bool,
        client: ClientId,
    ) -> Option<usize> {
        let missing = self.missing_reads(since, runs)?;
        // Clients start at different positions, so that they seldom duplicate each other's reads.
        self.final_read = missing.get(client.index() * missing.len() / self.last.len()).cloned();
        Some(missing.len())
    }

    fn supersede_reads(&mut self, period: Range<Instant>, plan: &Plan) {
        let reads = self.hosted.and_then(|hosted| hosted.missing_reads(&Vec::new(), Instant::ZERO));
        let is_eventual = plan.level() == Some(EVENTUAL);
        let are_compared = reads.is_some_and(|reads| is_eventual || reads.iter().any(|(_, node)| node.is_some()));
        self.superseded = are_compared.then_some(period);
    }

    fn attempt(&mut self, index: usize, to: NodeId) -> &dyn Display {
        let operation = &mut self.values.history[index];
        operation.node = to;
        &operation.op
    }

    fn end(&mut self, index: usize, outcome: Outcome<Handle>) -> bool {
        let operation = &mut self.values.history[index];
        operation.outcome = match outcome {
            Outcome::Ok { ret, returned } => {
                let ret = self.values.results.take(ret);
                if let Some(last) = self.last.get_mut(operation.id.client.index()) {
                    *last = Some((operation.op.clone(), ret.clone()));
                }
                Outcome::Ok { ret, returned }
            }
            Outcome::Failed => Outcome::Failed,
            Outcome::Unknown => Outcome::Unknown,
        };
        let Some(online) = &mut self.online else { return false };
        let verdict = match &operation.outcome {
            Outcome::Ok { ret, .. } => online.returned(index as u32, ret),
            Outcome::Failed => online.failed(index as u32),
            Outcome::Unknown => {
                online.lost(index as u32);
                return false;
            }
        };
        matches!(verdict, OnlineVerdict::Violation)
    }

    fn stop_online_check(&mut self) {
        self.online = None;
    }

    fn result(&self, result: Handle) -> &dyn Display {
        self.values.results.get(result)
    }

    fn duplicate_result(&mut self, result: Handle) -> Handle {
        self.values.results.duplicate(result)
    }

    fn discard_result(&mut self, result: Handle) {
        self.values.results.discard(result);
    }
}
