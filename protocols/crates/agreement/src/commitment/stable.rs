//! Stable storage: how a node restores its state from its journal when it boots.
//!
//! A damaged record or a wiped disk may have held votes and decisions that others rely on. Then the
//! node no longer takes part. Only a torn last record is cut off.
//!
//! A node syncs its journal before it boots, because it acts at once on the votes and decisions
//! that it recovers.
//!
//! In a long run, a node that boots replaces its journal by a checkpoint of the restored state.

use std::collections::BTreeMap;

use shaketable_protocols::shared::{compaction, locking};
use shaketable_sim::base::id::{ClientId, OpId, RequestId};
use shaketable_sim::node::journal::{self, Lost};
use shaketable_sim::node::{Ctx, Recovered};
use shaketable_sim::spec::{list, lists};

use super::AtomicCommit;
use super::coordinator::{Coordinated, Phase};
use super::participant::Branch;
use super::types::{Decision, News, Record};

const LOST: Lost = Lost {
    journal: "the journal is empty: the disk was lost, including votes and decisions",
    record: "a durable record is corrupt: votes or decisions are lost",
};

impl AtomicCommit {
    /// Restores the state of a node that was just created.
    ///
    /// # Errors
    /// Fails if votes or decisions are lost; the text says how this was detected.
    pub(super) fn restore(&mut self, disk: Recovered<Record>, ctx: &mut Ctx<'_, Self>) -> Result<(), &'static str> {
        let mut records = Vec::with_capacity(disk.records.len());
        let torn = journal::replay(disk, &LOST, journal::is_last, |record| {
            records.push(record);
            Ok(())
        })?;
        if records.is_empty() {
            records.push(Record::Formatted);
        }
        if torn || records.len() == 1 {
            ctx.compact(records.clone());
            ctx.after_sync(|_| {});
        }
        let count = records.len();
        records.into_iter().for_each(|record| self.replay(record));
        if compaction::is_due(count.saturating_sub(self.outcomes.len()) as u64, || self.outcomes.len() / 4, ctx) {
            ctx.compact(self.checkpoint());
            ctx.after_sync(|_| {});
        }
        Ok(())
    }

    /// Returns a short journal with the state that was just restored.
    fn checkpoint(&self) -> Vec<Record> {
        let appends = self.lists.iter().flat_map(|(&key, items)| {
            items.iter().map(move |&item| list::Op { key, action: list::Action::Append(item) })
        });
        let id = RequestId { op: OpId { client: ClientId::at(0), seq: 0 }, attempt: 0 };
        let mut records =
            vec![Record::Prepared { id, participants: Vec::new(), steps: appends.collect(), reads: Vec::new() }];
        let mut latest: Option<OpId> = None;
        for (&id, decision) in self.outcomes.iter().rev() {
            latest = latest.filter(|latest| latest.client == id.op.client).or(Some(id.op));
            // A client no longer waits for the answer to an earlier operation, and a transaction
            // that is unknown counts as aborted.
            let decision = match decision {
                _ if latest == Some(id.op) => decision.clone(),
                Decision::Commit(_) => Decision::Commit(lists::Ret(Box::default())),
                Decision::Abort => continue,
            };
            records.push(Record::Settled { id, decision });
        }
        records[1..].reverse();
        for (&id, branch) in self.branches.iter() {
            let Branch { participants, steps, reads, pre_committed, .. } = branch.clone();
            records.push(Record::Prepared { id, participants, steps, reads });
            records.extend(pre_committed.map(|answer| Record::PreCommitted { id, answer }));
        }
        for (&id, Coordinated { participants, phase, .. }) in self.coordinated.iter() {
            if let Phase::Telling { decision, .. } = phase {
                records.push(Record::Decided { id, participants: participants.clone(), decision: decision.clone() });
            }
        }
        // A corrupt last record is cut off as if it were torn, so it must not hold the lists.
        records.push(Record::Formatted);
        records
    }

    fn replay(&mut self, record: Record) {
        match record {
            Record::Formatted => {}
            Record::Prepared { participants, steps, .. } if participants.is_empty() => {
                locking::append(&mut self.lists, &steps);
            }
            Record::Prepared { id, participants, steps, reads } => {
                let branch = Branch { voted: true, recovered: true, ..Branch::new(participants, steps, reads) };
                self.branches.insert(id, branch);
            }
            Record::PreCommitted { id, answer } => {
                self.branches.get_mut(&id).into_iter().for_each(|branch| branch.pre_committed = Some(answer.clone()));
            }
            Record::Decided { id, participants, decision } => {
                let phase = Phase::Telling { decision, done: Vec::new() };
                self.coordinated.insert(id, Coordinated { clients: Vec::new(), participants, phase });
            }
            Record::Settled { id, decision } => {
                if let Some(branch) = self.branches.remove(&id)
                    && decision.is_commit()
                {
                    locking::append(&mut self.lists, &branch.steps);
                }
                self.remember(id, decision);
            }
            Record::Ended { id } => {
                // A crash may have lost the `Settled` record that follows an abort. Three-phase
                // commit presumes no abort, so the branch could otherwise still commit.
                let phase = self.coordinated.remove(&id).map(|transaction| transaction.phase);
                if self.is_three_phase() && matches!(phase, Some(Phase::Telling { decision: Decision::Abort, .. })) {
                    self.replay(Record::Settled { id, decision: Decision::Abort });
                }
            }
        }
    }

    /// Takes up what was open when the node went down: tells its decisions again, and asks for
    /// those that it has not heard of.
    pub(super) fn resume(&mut self, ctx: &mut Ctx<'_, Self>) {
        let coordinated: Vec<RequestId> = self.coordinated.keys().copied().collect();
        for id in coordinated {
            if let Phase::Telling { decision, .. } = &self.coordinated[&id].phase {
                self.news.0.push((id, News::Decided { commit: decision.is_commit() }));
            }
            self.tell(id, ctx);
        }
        let branches: Vec<RequestId> = self.branches.keys().copied().collect();
        branches.into_iter().for_each(|id| self.on_doubt(id, ctx));
    }
}

/// How transactions have ended, by their names.
pub(super) type Outcomes = BTreeMap<RequestId, Decision>;
