//! The invariants of the partitioned log, besides those of Raft among the controllers.
//!
//! The monitor builds each partition's committed log from the high watermarks of its leaders, and
//! compares every replica with it. `committed` checks the content of that log.

use std::ops::Range;

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::node::Invariants;
use shaketable_sim::spec::history::History;

mod committed;

use shaketable_protocols::raft::invariants::PROPERTIES as RAFT;
use shaketable_protocols::shared::tables::joined;

use super::broker::Broker;
use super::machine::{Phase, State};
use super::metadata::Metadata;
use super::replica::Replica;
use super::{Config, Part, Server};
use crate::Checked;
use crate::backlog::Backlog;
use crate::records::{Offset, Topic};
use committed::{CommittedLog, Decisions};

const COMMITTED_KEPT: &str = "committed-records-kept";
const STRONG_ISR: &str = "strong-isr";
const REPLICAS_MATCH: &str = "replicas-match";
const NO_DUPLICATES: &str = "no-duplicates";
const ATOMICITY: &str = "transaction-atomicity";
const NO_HANGING: &str = "no-hanging-transactions";
const ONE_OWNER: &str = "one-owner";
const NO_SKIPPED: &str = "no-skipped-records";
const ISR_RECOVERS: &str = "isr-recovers";
const GROUP_ADVANCES: &str = "group-advances";

const OWN: [Property; 10] = [
    Property { name: COMMITTED_KEPT, doc: "the leader of a partition has every committed record" },
    Property { name: STRONG_ISR, doc: "every member of the controller's ISR or ELR has every committed record" },
    Property { name: REPLICAS_MATCH, doc: "below its high watermark, a replica has exactly the committed records" },
    Property { name: NO_DUPLICATES, doc: "no sequence number of a producer is committed twice" },
    Property {
        name: ATOMICITY,
        doc: "a marker ends only its own transaction, with the outcome that the coordinator decided",
    },
    Property { name: NO_HANGING, doc: "no record of a transaction follows that transaction's marker (KIP-890)" },
    Property { name: ONE_OWNER, doc: "in each generation of the consumer group, a partition has at most one owner" },
    Property { name: NO_SKIPPED, doc: "the group has processed every record below its committed offset" },
    Property { name: ISR_RECOVERS, doc: "after the heal, every partition regains a leader and a full ISR" },
    Property {
        name: GROUP_ADVANCES,
        doc: "after the heal, the group consumes new records, so no transaction blocks read-committed consumers",
    },
];

#[derive(Clone, Debug, Default)]
pub(super) struct Monitor {
    now: Now,
    selection: Selection,
    /// The minimum ISR as configured, and as bounded by the replication factor.
    configured_min_isr: usize,
    min_isr: usize,
    recovery: Span,
    /// The state of the most advanced controller, and its number of applied entries.
    metadata: Metadata,
    applied: u64,
    decisions: Decisions,
    partitions: Vec<Observed>,
    /// The last process of each broker that was seen.
    incarnations: Map<NodeId, u32>,
    /// The committed record whose absence was reported last.
    missing: Option<(Key, Offset)>,
}

/// What the monitor knows of a partition.
#[derive(Clone, Debug, Default)]
struct Observed {
    committed: CommittedLog,
    replicas: Map<NodeId, Compared>,
    /// The records that brokers have lost in crashes.
    losses: Vec<(NodeId, Range<Offset>)>,
    /// The highest offset that a member of the group has processed.
    processed: Offset,
    backlog: Backlog,
    /// Since when the partition has lacked a leader or a member of the ISR.
    degraded: Option<Instant>,
}

/// The result of the last comparison of a replica with the committed log.
#[derive(Clone, Copy, Debug, Default)]
struct Compared {
    /// The replica has the committed records below this offset.
    matched: Offset,
    end: Offset,
    rewrites: u32,
}

impl Invariants<Server> for Monitor {
    const PROPERTIES: &'static [Property] = joined!(Property: &OWN, RAFT);
    const AFTER_HEAL: &'static [&'static str] = &[ISR_RECOVERS, GROUP_ADVANCES];

    fn evidence(property: &str) -> Option<&'static str> {
        match property {
            COMMITTED_KEPT | STRONG_ISR | REPLICAS_MATCH | NO_DUPLICATES => Some("partition-leaders-elected"),
            ONE_OWNER | NO_SKIPPED => Some("group-rebalances"),
            _ => shaketable_protocols::raft::invariants::evidence(property),
        }
    }

    fn new(_: usize) -> Self {
        Monitor::default()
    }

    fn configured(self, config: &Config) -> Self {
        let partition = Observed { degraded: Some(Instant::ZERO), ..Observed::default() };
        let (topic, recovery) = (config.layer.topic, config.layer.recovery());
        Monitor {
            configured_min_isr: config.layer.configured_min_isr,
            min_isr: topic.min_isr,
            recovery,
            partitions: vec![partition; topic.partitions],
            ..self
        }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, id: NodeId, node: &Server) -> Checked {
        match node.layer() {
            Part::Broker(broker) => self.check_broker(id, broker),
            Part::Controller(_) => {
                let replica = &node.groups()[0];
                if replica.applied().get() <= self.applied {
                    return Ok(());
                }
                self.applied = replica.applied().get();
                State::of(replica).map_or(Ok(()), |state| self.check_controller(state))
            }
            Part::Agent(agent) => {
                for (partition, position) in agent.consumer.positions.iter() {
                    let processed = &mut self.partitions[partition.index()].processed;
                    *processed = position.processed.max(*processed);
                }
                Ok(())
            }
        }
    }

    fn before_crash(&mut self, id: NodeId, node: &Server) -> Checked {
        self.after_event(id, node)
    }

    fn after_heal(&mut self, _: &[Option<&Server>], _: &History<Topic>) -> Checked {
        for (partition, observed) in (0..).map(Key::at).zip(&self.partitions) {
            if let Some(since) = observed.degraded.filter(|since| self.now.at.since(*since) > self.recovery) {
                let story = format!("{partition} has lacked a leader or a member of the ISR since {since}");
                self.selection.report(InvariantViolation::new(ISR_RECOVERS, story))?;
            }
            if let Some(stall) = observed.backlog.stall(self.now.at, self.recovery) {
                self.selection
                    .report(InvariantViolation::new(GROUP_ADVANCES, format!("in {partition}, the group {stall}")))?;
            }
        }
        Ok(())
    }

    /// A minimum ISR of 1 tolerates no loss at all. Configuring it waives the guarantee, so its
    /// losses are shown as violations.
    fn excuse(&self, violation: &InvariantViolation) -> Option<String> {
        let (partition, offset) =
            self.missing.filter(|_| [COMMITTED_KEPT, STRONG_ISR].contains(&violation.property))?;
        let losses = self.partitions[partition.index()].losses.iter().filter(|(_, lost)| lost.contains(&offset));
        let brokers: Set<NodeId> = losses.map(|(broker, _)| *broker).collect();
        let fatal_losses = if self.configured_min_isr == 1 { 2 } else { self.min_isr };
        let setting = if self.min_isr < self.configured_min_isr { "replication-factor" } else { "min-insync-replicas" };
        (brokers.len() >= fatal_losses).then(|| {
            let names: Vec<String> = brokers.iter().map(NodeId::to_string).collect();
            format!(
                "{} lost the record at offset {offset} of {partition}, and `{setting} = {}` tolerates that on at most {} of them",
                names.join(", "),
                self.min_isr,
                self.min_isr - 1
            )
        })
    }
}

impl Monitor {
    fn check_controller(&mut self, state: &State) -> Checked {
        for (producer, transaction) in state.transactions.iter().filter(|(_, known)| known.phase != Phase::Ongoing) {
            self.decisions.record(*producer, transaction.epoch, transaction.committed.is_some());
        }
        if state.metadata.version == self.metadata.version {
            return Ok(());
        }
        self.metadata.clone_from(&state.metadata);
        let (group, now) = (&self.metadata.group, self.now.at);
        for (partition, observed) in (0..).map(Key::at).zip(&mut self.partitions) {
            let assigned = self.metadata.partitions.get(partition.index());
            let is_healthy =
                assigned.is_some_and(|known| known.leader.is_some() && known.isr.len() == known.replicas.len());
            observed.degraded = if is_healthy { None } else { observed.degraded.or(Some(now)) };
            let committed = group.offset(partition);
            observed.backlog.update(committed, observed.committed.end(), now);
            if committed > observed.processed {
                let story = format!(
                    "the group has committed offset {committed} of {partition}, but no member has processed offset {}",
                    observed.processed
                );
                self.selection.report(InvariantViolation::new(NO_SKIPPED, story))?;
            }
            let mut owners = group.members.iter().filter(|(_, owned)| owned.partitions.contains(&partition));
            if let (Some((one, _)), Some((other, _))) = (owners.next(), owners.next()) {
                let story = format!("{one} and {other} both own {partition} in generation {}", group.generation);
                self.selection.report(InvariantViolation::new(ONE_OWNER, story))?;
            }
        }
        Ok(())
    }

    fn check_broker(&mut self, id: NodeId, broker: &Broker) -> Checked {
        let has_restarted = self.incarnations.insert(id, broker.incarnation) != Some(broker.incarnation);
        for replica in &broker.replicas {
            let observed = &mut self.partitions[replica.partition.index()];
            let matched = observed.compare(id, replica, has_restarted);
            if matched < observed.committed.end() {
                self.check_missing(id, broker, replica, matched)?;
            } else if replica.leads() && replica.high_watermark > matched {
                let event = NodeEvent::of(id, self.now);
                for entry in replica.log.range(matched, replica.high_watermark) {
                    let appended = observed.committed.push(*entry, replica.leader_epoch, event, &self.decisions);
                    self.selection.filter(appended.map_err(|mut violation| {
                        violation.story = format!("in {}, {}", replica.partition, violation.story);
                        violation
                    }))?;
                }
                observed.backlog.update(
                    self.metadata.group.offset(replica.partition),
                    observed.committed.end(),
                    self.now.at,
                );
            }
        }
        Ok(())
    }

    /// Checks whether a replica may lack the committed record at `offset`.
    fn check_missing(&mut self, id: NodeId, broker: &Broker, replica: &Replica, offset: Offset) -> Checked {
        let partition = replica.partition;
        let committed = self.partitions[partition.index()].committed.get(offset);
        let is_registered = self.metadata.brokers.get(&id).is_some_and(|known| known.incarnation == broker.incarnation);
        let assigned = self.metadata.partitions.get(partition.index()).filter(|_| is_registered);
        let is_leader = replica.leads() && replica.leader_epoch >= committed.leader_epoch;
        let roles = [
            (COMMITTED_KEPT, "leads", is_leader || assigned.is_some_and(|known| known.leader == Some(id))),
            (STRONG_ISR, "is in the ISR of", assigned.is_some_and(|known| known.isr.contains(&id))),
            (STRONG_ISR, "is an eligible leader of", assigned.is_some_and(|known| known.elr.contains(&id))),
            (REPLICAS_MATCH, "has a higher high watermark in", replica.high_watermark > offset),
        ];
        for (property, role, _) in roles.into_iter().filter(|(.., applies)| *applies) {
            let found = replica
                .log
                .range(offset, offset + 1)
                .first()
                .map_or("nothing".to_owned(), |entry| format!("the {entry}"));
            let story = format!(
                "{id} {role} {partition}, but has {found} at offset {offset}, where the {} is committed",
                committed.entry
            );
            self.missing = Some((partition, offset));
            self.selection
                .report(InvariantViolation::new(property, story).against(committed.event, "committed the record"))?;
        }
        Ok(())
    }
}

impl Observed {
    /// Returns the offset below which a replica has the committed records.
    fn compare(&mut self, id: NodeId, replica: &Replica, has_restarted: bool) -> Offset {
        let (log, known) = (&replica.log, self.replicas.get_or_default(id));
        let end = log.end().offset;
        if has_restarted && end < known.end {
            self.losses.push((id, end..known.end));
        }
        let is_unchanged = !has_restarted && known.rewrites == log.rewrites;
        let mut matched = if is_unchanged { known.matched.max(log.start()) } else { log.start() };
        for entry in log.range(matched, self.committed.end()) {
            if *entry != self.committed.get(matched).entry {
                break;
            }
            matched += 1;
        }
        *known = Compared { matched, end, rewrites: log.rewrites };
        matched
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_degraded_partition_and_a_stalled_group_are_violations_after_the_heal() {
        let violated = |observed: Observed| {
            let now = Now { at: Instant::ZERO + Span::secs(9), event: 0 };
            let mut monitor =
                Monitor { now, recovery: Span::secs(5), partitions: vec![observed], ..Monitor::default() };
            monitor.after_heal(&[], &Vec::new()).err().map(|violation| violation.property)
        };
        let mut backlog = Backlog::default();
        backlog.update(0, 1, Instant::ZERO);
        assert_eq!(violated(Observed::default()), None);
        assert_eq!(violated(Observed { degraded: Some(Instant::ZERO), ..Observed::default() }), Some(ISR_RECOVERS));
        assert_eq!(violated(Observed { backlog, ..Observed::default() }), Some(GROUP_ADVANCES));
    }
}
