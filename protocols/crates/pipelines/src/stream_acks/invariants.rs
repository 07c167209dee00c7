//! The invariants of tuple trees: what the spout takes for done is in all outputs.

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::time::Span;
use shaketable_sim::check::invariant::{InvariantViolation, Now, Property, Selection};
use shaketable_sim::node::Invariants;
use shaketable_sim::spec::history::History;

use super::{Config, Offsets, Part, Role};
use crate::Checked;
use crate::backlog::Backlog;
use crate::log_server::{JobState, LogServer};
use crate::records::{Offset, Topic};

const TREES_WRITTEN: &str = "complete-trees-written";
const AT_LEAST_ONCE: &str = "at-least-once";
const SPOUT_ADVANCES: &str = "spout-advances";

#[derive(Clone, Debug, Default)]
pub(super) struct Monitor {
    now: Now,
    selection: Selection,
    recovery: Span,
    /// For each input partition: the committed offset that was checked, and the backlog.
    inputs: Vec<(Offset, Backlog)>,
    outputs: Vec<Written>,
}

/// The content of an output partition.
#[derive(Clone, Debug, Default)]
struct Written {
    /// The input offset of each record.
    origins: Vec<Offset>,
    /// The number of records for each input offset.
    copies: Vec<u32>,
}

impl Invariants<Part> for Monitor {
    const PROPERTIES: &'static [Property] = &[
        Property {
            name: TREES_WRITTEN,
            doc: "when the spout learns that a tree is complete, its record is in all outputs",
        },
        Property { name: AT_LEAST_ONCE, doc: "every record below the spout's committed offset is in all outputs" },
        Property {
            name: SPOUT_ADVANCES,
            doc: "after the heal, the spout's committed offset grows while it lags the input",
        },
    ];
    const AFTER_HEAL: &'static [&'static str] = &[SPOUT_ADVANCES];

    fn evidence(property: &str) -> Option<&'static str> {
        (property != SPOUT_ADVANCES).then_some("trees-completed")
    }

    fn new(_: usize) -> Self {
        Monitor::default()
    }

    fn configured(self, config: &Config) -> Self {
        let (inputs, outputs) = (config.partitions, config.partitions * config.fan_out);
        Monitor {
            recovery: config.recovery(),
            inputs: vec![Default::default(); inputs],
            outputs: vec![Written::default(); outputs],
            ..self
        }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, _: NodeId, node: &Part) -> Checked {
        match &node.role {
            Role::LogServer(server) => self.check_log(server),
            Role::Spout(spout) => spout.completed.map_or(Ok(()), |(partition, offset)| {
                self.require(partition, offset, TREES_WRITTEN, "has a complete tuple tree")
            }),
            Role::Acker(_) | Role::Worker(_) => Ok(()),
        }
    }

    fn after_heal(&mut self, _: &[Option<&Part>], _: &History<Topic>) -> Checked {
        for (partition, (_, backlog)) in (0..).map(Key::at).zip(&self.inputs) {
            if let Some(stall) = backlog.stall(self.now.at, self.recovery) {
                return Err(InvariantViolation::new(SPOUT_ADVANCES, format!("in {partition}, the spout {stall}")));
            }
        }
        Ok(())
    }
}

impl Monitor {
    fn check_log(&mut self, server: &LogServer<Offsets>) -> Checked {
        for (written, output) in self.outputs.iter_mut().zip(&server.topics.output) {
            // A crash may have removed records that were not synced.
            let kept = written.origins.len().min(output.end() as usize);
            written.origins.drain(kept..).for_each(|origin| written.copies[origin as usize] -= 1);
            for record in output.since(kept as Offset) {
                written.origins.push(record.origin);
                written.copies.resize(written.copies.len().max(record.origin as usize + 1), 0);
                written.copies[record.origin as usize] += 1;
            }
        }
        for (partition, input) in (0..).map(Key::at).zip(&server.topics.input) {
            let (committed, (checked, backlog)) =
                (server.job.consumed(partition, &server.topics), &mut self.inputs[partition.index()]);
            backlog.update(committed, input.end(), self.now.at);
            for offset in std::mem::replace(checked, committed)..committed {
                self.require(partition, offset, AT_LEAST_ONCE, "is below the spout's committed offset")?;
            }
        }
        Ok(())
    }

    /// Checks that an input record is in all outputs.
    fn require(&self, partition: Key, offset: Offset, property: &'static str, why: &str) -> Checked {
        let mut outputs = self.outputs.iter().skip(partition.index()).step_by(self.inputs.len());
        let lacking = outputs.position(|written| written.copies.get(offset as usize).is_none_or(|copies| *copies == 0));
        lacking.map_or(Ok(()), |output| {
            let story =
                format!("the record at offset {offset} of {partition} {why}, but output {} lacks it", output + 1);
            self.selection.report(InvariantViolation::new(property, story))
        })
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::time::Instant;

    use super::*;

    #[test]
    fn a_spout_that_has_stalled_is_a_violation_after_the_heal() {
        let mut monitor = Monitor { recovery: Span::secs(1), inputs: vec![Default::default()], ..Monitor::default() };
        monitor.inputs[0].1.update(0, 1, Instant::ZERO);
        assert_eq!(monitor.after_heal(&[], &Vec::new()), Ok(()));
        monitor.at(Now { at: Instant::ZERO + Span::secs(2), event: 0 });
        assert_eq!(monitor.after_heal(&[], &Vec::new()).map_err(|found| found.property), Err(SPOUT_ADVANCES));
    }
}
