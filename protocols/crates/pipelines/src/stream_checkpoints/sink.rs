//! The two-phase-commit sink. A barrier pre-commits its open transaction, and the completion of the
//! checkpoint commits it.

use super::channel::Window;
use super::ids::{Attempt, CheckpointId, TransactionId};
use super::messages::{JobMsg, Msg};
use super::rules::Rules;
use super::{Ctx, milestones};
use crate::log_server::{LOG_SERVER, Output};

#[derive(Clone, Debug)]
pub(super) struct Sink {
    rules: &'static dyn Rules,
    open: TransactionId,
    writes: Window<(TransactionId, Output)>,
    /// The number of writes before the last barrier.
    before_barrier: u64,
    /// The transactions that are not committed yet, each with the checkpoint that ended it.
    pre_committed: Vec<(CheckpointId, TransactionId)>,
    /// The latest checkpoint whose transactions may commit.
    complete: CheckpointId,
    /// The request that ends the transactions of earlier attempts, until it has succeeded.
    recovery: Option<JobMsg>,
}

impl Sink {
    /// `slot` is the subtask's index and the parallelism; `restored` are the pre-committed
    /// transactions of all subtasks in the checkpoint.
    pub(super) fn new(
        attempt: Attempt,
        (subtask, parallelism): (usize, usize),
        restored: &[TransactionId],
        rules: &'static dyn Rules,
        ctx: &Ctx<'_>,
    ) -> Sink {
        let transactions = restored.iter().copied().filter(|id| id.subtask % parallelism == subtask).collect();
        let abort = (0..ctx.nodes()).filter(|old| rules.aborts_transactions_of(*old, subtask, parallelism)).collect();
        Sink {
            rules,
            open: TransactionId { attempt, subtask, serial: 0 },
            writes: Window::new(),
            before_barrier: 0,
            pre_committed: Vec::new(),
            complete: 0,
            recovery: Some(JobMsg::Commit { transactions, abort }),
        }
    }

    pub(super) fn write(&mut self, record: Output) {
        let is_flushing = self.writes.acknowledged < self.before_barrier;
        let serial = self.open.serial - u64::from(!self.rules.writes_to_new_transaction(is_flushing));
        self.writes.elements.push((TransactionId { serial, ..self.open }, record));
    }

    /// Ends the open transaction at a barrier. Returns the sink's state for that checkpoint.
    pub(super) fn pre_commit(&mut self, checkpoint: CheckpointId) -> Vec<TransactionId> {
        self.pre_committed.push((checkpoint, self.open));
        (self.open.serial, self.before_barrier) = (self.open.serial + 1, self.writes.end());
        self.pre_committed.iter().map(|(_, id)| *id).collect()
    }

    /// Returns whether the last pre-commit may be acknowledged.
    pub(super) fn is_ready(&self) -> bool {
        self.recovery.is_none()
            && self.rules.may_acknowledge(self.before_barrier.saturating_sub(self.writes.acknowledged))
    }

    pub(super) fn has_backlog(&self, limit: usize) -> bool {
        self.writes.elements.len() > limit
    }

    /// Commits the transactions of a checkpoint if its progress allows that.
    pub(super) fn on_checkpoint(&mut self, checkpoint: CheckpointId, is_complete: bool, ctx: &mut Ctx<'_>) {
        if self.rules.may_commit(is_complete) && checkpoint > self.complete {
            self.complete = checkpoint;
            self.send_commit(ctx);
        }
    }

    pub(super) fn on_message(&mut self, msg: &JobMsg, ctx: &mut Ctx<'_>) {
        match msg {
            JobMsg::Received(received) => self.writes.acknowledge(*received),
            JobMsg::Committed(_) if self.recovery.take().is_some() => {
                ctx.reached(milestones::SINK_RECOVERED);
                self.send_writes(ctx);
            }
            JobMsg::Committed(transactions) => self.pre_committed.retain(|(_, id)| !transactions.contains(id)),
            _ => {}
        }
    }

    pub(super) fn send_writes(&self, ctx: &mut Ctx<'_>) {
        if self.recovery.is_none() && !self.writes.elements.is_empty() {
            ctx.resend(LOG_SERVER, Msg::Job(self.open.attempt, JobMsg::Write(self.open.subtask, self.writes.clone())));
        }
    }

    pub(super) fn send_commit(&self, ctx: &mut Ctx<'_>) {
        let due = self.pre_committed.iter().filter(|(checkpoint, _)| *checkpoint <= self.complete);
        let transactions: Vec<TransactionId> = due.map(|(_, id)| *id).collect();
        let commit = (!transactions.is_empty()).then_some(JobMsg::Commit { transactions, abort: Vec::new() });
        if let Some(request) = self.recovery.clone().or(commit) {
            ctx.send(LOG_SERVER, Msg::Job(self.open.attempt, request));
        }
    }
}
