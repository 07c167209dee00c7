//! The invariants of the checkpointing job. All of them concern the state of the log server.

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::time::Span;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::node::Invariants;
use shaketable_sim::spec::history::History;

use super::ids::CheckpointId;
use super::messages::Checkpoint;
use super::store::Durable;
use super::{Config, Part};
use crate::Checked;
use crate::backlog::Backlog;
use crate::log_server::LogServer;
use crate::records::{Offset, Topic};

const EXACTLY_ONCE: &str = "exactly-once";
const CONSISTENT_CUT: &str = "consistent-cut";
const TRANSACTIONS_MATCH: &str = "transactions-match-checkpoint";
const WITHIN_CHECKPOINT: &str = "output-within-checkpoint";
const NO_LINGERING: &str = "no-lingering-transactions";
const OUTPUT_ADVANCES: &str = "output-advances";

#[derive(Clone, Debug, Default)]
pub(super) struct Monitor {
    now: Now,
    selection: Selection,
    recovery: Span,
    /// The last checkpoint that was checked, and the event that stored it.
    checkpoint: Option<(CheckpointId, NodeEvent)>,
    /// For each partition: the number of output records that were checked, and the backlog.
    partitions: Vec<(Offset, Backlog)>,
}

impl Invariants<Part> for Monitor {
    const PROPERTIES: &'static [Property] = &[
        Property {
            name: EXACTLY_ONCE,
            doc: "the committed output of a partition is a prefix of its input, and the operator has counted each record once",
        },
        Property {
            name: CONSISTENT_CUT,
            doc: "in a completed checkpoint, the operators have processed exactly the records that the sources have read",
        },
        Property {
            name: TRANSACTIONS_MATCH,
            doc: "the committed output and the pre-committed transactions hold exactly the records of a completed checkpoint",
        },
        Property { name: WITHIN_CHECKPOINT, doc: "the last completed checkpoint covers all committed output" },
        Property {
            name: NO_LINGERING,
            doc: "when a checkpoint completes, no transaction of an earlier attempt is open",
        },
        Property {
            name: OUTPUT_ADVANCES,
            doc: "after the heal, the output of a partition grows while it lags the input",
        },
    ];
    const AFTER_HEAL: &'static [&'static str] = &[OUTPUT_ADVANCES];

    fn evidence(property: &str) -> Option<&'static str> {
        (property != OUTPUT_ADVANCES).then_some("checkpoints-completed")
    }

    fn new(_: usize) -> Self {
        Monitor::default()
    }

    fn configured(self, config: &Config) -> Self {
        Monitor { recovery: config.recovery(), partitions: vec![Default::default(); config.partitions], ..self }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, id: NodeId, node: &Part) -> Checked {
        let Part::LogServer(store) = node else { return Ok(()) };
        for partition in (0..self.partitions.len()).map(Key::at) {
            self.check_output(partition, &store.server)?;
        }
        match &store.server.job.checkpoint {
            Some(checkpoint) if self.checkpoint.is_none_or(|(last, _)| last < checkpoint.id) => {
                self.checkpoint = Some((checkpoint.id, NodeEvent::of(id, self.now)));
                self.check_checkpoint(checkpoint, &store.server)
            }
            // A crash can undo a checkpoint that was not synced, and its id is then used again.
            stored => {
                let id = stored.as_ref().map_or(0, |checkpoint| checkpoint.id);
                self.checkpoint.iter_mut().for_each(|(last, _)| *last = id);
                Ok(())
            }
        }
    }

    fn after_heal(&mut self, _: &[Option<&Part>], _: &History<Topic>) -> Checked {
        for (partition, (_, backlog)) in (0..).map(Key::at).zip(&self.partitions) {
            if let Some(stall) = backlog.stall(self.now.at, self.recovery) {
                return Err(InvariantViolation::new(OUTPUT_ADVANCES, format!("the output of {partition} {stall}")));
            }
        }
        Ok(())
    }
}

impl Monitor {
    fn check_output(&mut self, partition: Key, server: &LogServer<Durable>) -> Checked {
        let (input, output) = (&server.topics.input[partition.index()], &server.topics.output[partition.index()]);
        let (checked, backlog) = &mut self.partitions[partition.index()];
        backlog.update(output.end(), input.end(), self.now.at);
        let first = std::mem::replace(checked, output.end());
        let covered = server.job.checkpoint.as_ref().and_then(|last| last.counts.get(&partition)).copied().unwrap_or(0);
        if output.end() > covered {
            let story = format!(
                "{partition} has {} committed output records, but the last completed checkpoint covers {covered}",
                output.end()
            );
            let stored = self.checkpoint.map(|(_, event)| event);
            self.selection
                .report(InvariantViolation::new(WITHIN_CHECKPOINT, story).against_any(stored, "stored a checkpoint"))?;
        }
        for (offset, record) in (first..).zip(output.since(first)) {
            let expected = input.since(offset).first();
            if (record.origin, Some(&record.value)) != (offset, expected) {
                let story = format!(
                    "offset {offset} of the output of {partition} has the value {} with the count {}; expected {} with the count {offset}",
                    record.value,
                    record.origin,
                    expected.map_or("no record".to_owned(), u64::to_string)
                );
                self.selection.report(InvariantViolation::new(EXACTLY_ONCE, story))?;
            }
        }
        Ok(())
    }

    fn check_checkpoint(&self, checkpoint: &Checkpoint, server: &LogServer<Durable>) -> Checked {
        let (id, open) = (checkpoint.id, &server.job.open);
        for (partition, &offset) in checkpoint.offsets.iter() {
            let count = checkpoint.counts.get(partition).copied().unwrap_or(0);
            if count != offset {
                let story = format!(
                    "checkpoint {id} has the source of {partition} at offset {offset}, but its operator has counted {count}"
                );
                self.selection.report(InvariantViolation::new(CONSISTENT_CUT, story))?;
            }
            let pending = open
                .iter()
                .filter(|(id, record)| record.partition == *partition && checkpoint.transactions.contains(id));
            let (committed, pending) = (server.topics.output[partition.index()].end(), pending.count() as u64);
            if committed + pending != count {
                let story = format!(
                    "checkpoint {id} covers {count} records of {partition}, but {committed} are committed and {pending} pre-committed"
                );
                self.selection.report(InvariantViolation::new(TRANSACTIONS_MATCH, story))?;
            }
        }
        open.iter().find(|(transaction, _)| transaction.attempt < server.job.attempt).map_or(Ok(()), |(old, _)| {
            let story = format!(
                "checkpoint {id} of attempt {} is complete, but subtask {} of attempt {} still has an open transaction",
                server.job.attempt, old.subtask, old.attempt
            );
            self.selection.report(InvariantViolation::new(NO_LINGERING, story))
        })
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::time::Instant;
    use shaketable_sim::node::Recovered;

    use super::*;
    use crate::log_server::{Output, Topics};

    fn monitor() -> Monitor {
        Monitor { recovery: Span::secs(1), partitions: vec![Default::default()], ..Monitor::default() }
    }

    #[test]
    fn output_without_input_is_not_exactly_once() {
        let empty = Recovered::new(true, Vec::new());
        let (mut server, mut monitor) = (LogServer::boot(Topics::new(1, 1), Durable::default(), empty), monitor());
        monitor.select(&Selection::only(&[EXACTLY_ONCE.to_owned()]));
        server.topics.write(&[Output { partition: Key::at(0), origin: 0, value: 7 }]);
        assert_eq!(monitor.check_output(Key::at(0), &server).map_err(|found| found.property), Err(EXACTLY_ONCE));
    }

    #[test]
    fn output_that_has_stalled_is_a_violation_after_the_heal() {
        let mut monitor = monitor();
        monitor.partitions[0].1.update(0, 1, Instant::ZERO);
        assert_eq!(monitor.after_heal(&[], &Vec::new()), Ok(()));
        monitor.at(Now { at: Instant::ZERO + Span::secs(2), event: 0 });
        assert_eq!(monitor.after_heal(&[], &Vec::new()).map_err(|found| found.property), Err(OUTPUT_ADVANCES));
    }
}
