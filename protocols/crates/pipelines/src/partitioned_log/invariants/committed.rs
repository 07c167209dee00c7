//! The committed log of a partition, and the invariants of producers and transactions in it.

use shaketable_protocols::shared::nested_map::NestedMap;
use shaketable_sim::base::id::ClientId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent};

use super::super::log::{Body, Entry, Epoch};
use super::{ATOMICITY, NO_DUPLICATES, NO_HANGING};
use crate::Checked;
use crate::records::Offset;

/// Whether the coordinator has decided to commit or to abort each transaction.
#[derive(Clone, Debug, Default)]
pub(super) struct Decisions(NestedMap<ClientId, Epoch, bool>);

impl Decisions {
    pub(super) fn record(&mut self, producer: ClientId, transaction: Epoch, commit: bool) {
        self.0.get_or_insert_with((producer, transaction), || commit);
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Committed {
    pub(super) entry: Entry,
    /// The leader epoch and the event in which the high watermark passed it.
    pub(super) leader_epoch: Epoch,
    pub(super) event: NodeEvent,
}

#[derive(Clone, Debug, Default)]
pub(super) struct CommittedLog {
    entries: Vec<Committed>,
    producers: Map<ClientId, Producer>,
}

/// A producer's latest entries, each with its offset.
#[derive(Clone, Copy, Debug, Default)]
struct Producer {
    record: Option<((u32, Epoch), Offset)>,
    marker: Option<(Epoch, Offset)>,
    /// A transactional record after the last marker.
    open: Option<(Epoch, Offset)>,
}

impl CommittedLog {
    pub(super) fn end(&self) -> Offset {
        self.entries.len() as Offset
    }

    pub(super) fn get(&self, offset: Offset) -> Committed {
        self.entries[offset as usize]
    }

    pub(super) fn push(
        &mut self,
        entry: Entry,
        leader_epoch: Epoch,
        event: NodeEvent,
        decisions: &Decisions,
    ) -> Checked {
        let (offset, transaction) = (self.end(), entry.record.transaction);
        self.entries.push(Committed { entry, leader_epoch, event });
        let producer = self.producers.get_or_default(entry.record.producer);
        let before = *producer;
        let conflict = |property, what: &str, earlier: Offset| {
            let other = self.entries[earlier as usize];
            let story = format!("the {entry} at offset {offset} {what} {} at offset {earlier}", other.entry);
            Err(InvariantViolation::new(property, story).against(other.event, "committed the earlier entry"))
        };
        match entry.record.body {
            Body::Data { sequence, .. } => {
                producer.record = Some(((sequence, transaction), offset));
                producer.open = (transaction > 0).then_some((transaction, offset)).or(before.open);
                match (before.record, before.marker) {
                    (_, Some((ended, earlier))) if (1..=ended).contains(&transaction) => {
                        conflict(NO_HANGING, "belongs to a transaction that has ended with the", earlier)
                    }
                    (Some((last, earlier)), _) if (sequence, transaction) <= last => {
                        conflict(NO_DUPLICATES, "repeats or precedes the sequence number of the", earlier)
                    }
                    _ => Ok(()),
                }
            }
            Body::Marker { commit } => {
                (producer.marker, producer.open) = (Some((transaction, offset)), None);
                if let Some((_, earlier)) = before.open.filter(|(open, _)| *open != transaction) {
                    return conflict(ATOMICITY, "ends another transaction than its own, which has the", earlier);
                }
                if decisions.0.get(&(entry.record.producer, transaction)) == Some(&commit) {
                    return Ok(());
                }
                let story = format!("the {entry} at offset {offset} follows no such decision of the coordinator");
                Err(InvariantViolation::new(ATOMICITY, story))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::id::NodeId;
    use shaketable_sim::check::invariant::Now;

    use super::super::super::log::tests::{data, marker};
    use super::*;

    #[test]
    fn each_anomaly_of_a_producer_violates_its_invariant() {
        let violated = |entries: &[Entry]| {
            let (mut log, mut decisions) = (CommittedLog::default(), Decisions::default());
            decisions.record(ClientId::at(0), 1, true);
            let event = NodeEvent::of(NodeId::at(0), Now::default());
            entries.iter().find_map(|entry| log.push(*entry, 1, event, &decisions).err()).map(|found| found.property)
        };
        assert_eq!(violated(&[data(0, 1, 1), data(0, 0, 2), marker(0, 1, true), data(0, 2, 3)]), None);
        assert_eq!(violated(&[data(0, 0, 1), data(0, 0, 1)]), Some(NO_DUPLICATES));
        assert_eq!(violated(&[marker(0, 1, true), data(0, 1, 1)]), Some(NO_HANGING));
        assert_eq!(violated(&[data(0, 2, 1), marker(0, 1, true)]), Some(ATOMICITY));
        assert_eq!(violated(&[data(0, 1, 1), marker(0, 1, false)]), Some(ATOMICITY));
    }
}
