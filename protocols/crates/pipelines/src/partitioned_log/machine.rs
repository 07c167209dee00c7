//! The state machine of the controller quorum: the metadata, and the state of transactions.
//!
//! Calls are retried and may arrive late. So each step names the state that it expects, and does
//! nothing in any other.

use std::fmt;

use serde::Serialize;
use shaketable_protocols::raft::Raft;
use shaketable_protocols::shared::replicated::ByRules;
use shaketable_sim::base::id::{ClientId, Key, NodeId, OpId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::Spec;

use super::group::Assignment;
use super::log::{Epoch, LogEnd};
use super::metadata::{Election, Metadata, Partition, Registration, TopicConfig};
use super::rules::Rules;
use crate::records::Offset;

#[derive(Clone, Debug)]
pub(super) struct Quorum;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) struct Command {
    pub(super) step: Step,
    #[serde(skip)]
    pub(super) topic: TopicConfig,
    #[serde(skip)]
    pub(super) rules: ByRules<dyn Rules>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Step {
    /// A new process of a broker replaces the registration with the epoch `previous`.
    Register {
        broker: NodeId,
        incarnation: u32,
        previous: Epoch,
        logs: Vec<LogEnd>,
    },
    /// Fences or unfences a broker whose registration is unchanged since this version.
    Fence {
        broker: NodeId,
        since: u64,
        fenced: bool,
    },
    /// A leader proposes an ISR. Each member comes with the broker epoch that the leader knows.
    AlterPartition {
        partition: Key,
        partition_epoch: Epoch,
        isr: Vec<(NodeId, Epoch)>,
    },
    ElectPreferredLeaders,
    JoinGroup {
        member: NodeId,
        owned: Assignment,
    },
    ExpireMember {
        member: NodeId,
        generation: u32,
    },
    CommitOffsets {
        generation: u32,
        offsets: Vec<(Key, Offset)>,
    },
    /// Begins the transaction of a client's operation, which writes to these partitions.
    Begin {
        op: OpId,
        partitions: Vec<Key>,
    },
    /// Commits a transaction whose records have these offsets, or aborts it.
    End {
        producer: ClientId,
        epoch: Epoch,
        offsets: Option<Vec<Offset>>,
    },
    /// All markers of a transaction are committed.
    Complete {
        producer: ClientId,
        epoch: Epoch,
    },
    Batch(Vec<Step>),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Outcome {
    Changed(Vec<Change>),
    /// The transaction is open, with this producer epoch.
    Begun(Epoch),
    /// The transaction has committed, and its records have these offsets.
    Committed(Vec<Offset>),
    /// The transaction is aborted, or must wait until the previous one is complete.
    Retry,
}

/// An effect of a step that has a milestone.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Change {
    BrokerFenced,
    IsrShrunk,
    IsrExpanded,
    ElectedFromElr,
    Rebalanced,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub(super) struct State {
    pub(super) metadata: Metadata,
    /// The latest transaction of each producer.
    pub(super) transactions: Map<ClientId, Transaction>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub(super) struct Transaction {
    pub(super) epoch: Epoch,
    /// The sequence number of the client's operation.
    sequence: u32,
    pub(super) partitions: Vec<Key>,
    pub(super) phase: Phase,
    /// The offsets of its records, if it has committed. A retried operation gets them again.
    pub(super) committed: Option<Vec<Offset>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Phase {
    Ongoing,
    /// The outcome is decided, and markers are being written.
    Prepared,
    #[default]
    Complete,
}

impl Spec for Quorum {
    type Op = Command;
    type Ret = Outcome;
    type State = State;

    fn key(_: &Command) -> Key {
        Key::at(0)
    }

    fn apply(state: &mut State, command: &Command) -> Outcome {
        let mut changes = Vec::new();
        state.apply(&command.step, command, &mut changes).unwrap_or(Outcome::Changed(changes))
    }

    fn is_read(_: &Command) -> bool {
        false
    }

    fn is_idempotent(_: &Command) -> bool {
        true
    }
}

impl State {
    /// Returns the state of a replica; `None` before its first command.
    pub(super) fn of(replica: &Raft<Quorum>) -> Option<&State> {
        replica.service().objects().next().map(|(_, state)| state)
    }

    /// Returns the outcome of a step of a transaction.
    fn apply(&mut self, step: &Step, command: &Command, changes: &mut Vec<Change>) -> Option<Outcome> {
        match step {
            Step::Begin { op, partitions } => {
                return Some(self.transactions.get_or_default(op.client).begin(op.seq, partitions));
            }
            Step::End { producer, epoch, offsets } => {
                return Some(self.transactions.get_or_default(*producer).end(*epoch, offsets));
            }
            Step::Complete { producer, epoch } => {
                let transaction = self.transactions.get_or_default(*producer);
                if (transaction.epoch, transaction.phase) == (*epoch, Phase::Prepared) {
                    transaction.phase = Phase::Complete;
                }
            }
            Step::Batch(steps) => steps.iter().for_each(|step| drop(self.apply(step, command, changes))),
            _ => {
                if change(&mut self.metadata, step, command, changes).is_some() {
                    elect_leaders(&mut self.metadata, command.topic, changes);
                    self.metadata.version += 1;
                }
            }
        }
        None
    }
}

impl Transaction {
    fn begin(&mut self, sequence: u32, partitions: &[Key]) -> Outcome {
        match (&self.committed, self.phase) {
            _ if sequence < self.sequence => Outcome::Retry,
            (Some(offsets), _) if sequence == self.sequence => Outcome::Committed(offsets.clone()),
            (_, Phase::Ongoing) if sequence == self.sequence => Outcome::Begun(self.epoch),
            // The client has abandoned the previous transaction.
            (_, Phase::Ongoing) => self.end(self.epoch, &None),
            (_, Phase::Prepared) => Outcome::Retry,
            (_, Phase::Complete) => {
                let (epoch, partitions) = (self.epoch + 1, partitions.to_vec());
                *self = Transaction { epoch, sequence, partitions, phase: Phase::Ongoing, committed: None };
                Outcome::Begun(epoch)
            }
        }
    }

    fn end(&mut self, epoch: Epoch, offsets: &Option<Vec<Offset>>) -> Outcome {
        if (self.epoch, self.phase) == (epoch, Phase::Ongoing) {
            (self.phase, self.committed) = (Phase::Prepared, offsets.clone());
        }
        self.committed.clone().filter(|_| self.epoch == epoch).map_or(Outcome::Retry, Outcome::Committed)
    }
}

/// Applies a step to the metadata. Returns `None` if nothing has changed.
fn change(metadata: &mut Metadata, step: &Step, command: &Command, changes: &mut Vec<Change>) -> Option<()> {
    let (topic, rules, since) = (command.topic, command.rules.0, metadata.version + 1);
    match *step {
        Step::Register { broker, incarnation, previous, ref logs } if metadata.broker_epoch(broker) == previous => {
            metadata.brokers.insert(broker, Registration { incarnation, epoch: previous + 1, fenced: false, since });
            for (partition, end) in metadata.partitions.iter_mut().zip(logs) {
                let was_last = partition.isr == [broker];
                partition.remove(broker, topic.min_isr);
                if !rules.stays_eligible_after_restart(was_last) {
                    partition.disqualify(broker, *end);
                }
            }
            if metadata.partitions.is_empty() && metadata.brokers.len() == topic.brokers {
                metadata.partitions = (0..topic.partitions).map(|index| Partition::new(index, topic)).collect();
            }
        }
        Step::Fence { broker, since: expected, fenced } => {
            let registration = metadata.brokers.get_mut(&broker).filter(|known| known.since == expected)?;
            (registration.fenced, registration.since) = (fenced, since);
            if fenced {
                metadata.partitions.iter_mut().for_each(|partition| partition.remove(broker, topic.min_isr));
                changes.push(Change::BrokerFenced);
            }
        }
        Step::AlterPartition { partition, partition_epoch, ref isr } => {
            let current =
                metadata.partitions.get(partition.index()).filter(|known| known.partition_epoch == partition_epoch)?;
            let is_eligible = |&(broker, epoch): &(NodeId, Epoch)| {
                current.isr.contains(&broker)
                    || metadata.is_active(broker) && rules.is_same_process(epoch, metadata.broker_epoch(broker))
            };
            let is_accepted = isr.iter().all(is_eligible);
            let partition = &mut metadata.partitions[partition.index()];
            if is_accepted {
                changes.push(if isr.len() < partition.isr.len() { Change::IsrShrunk } else { Change::IsrExpanded });
                partition.set_isr(isr.iter().map(|(broker, _)| *broker).collect(), topic.min_isr);
            } else {
                // A copy of the request must not succeed after the leader has seen it fail.
                partition.partition_epoch += 1;
            }
        }
        Step::ElectPreferredLeaders => {
            metadata.partitions.iter().find_map(Partition::better_leader)?;
            let imbalanced = metadata.partitions.iter_mut().filter(|partition| partition.better_leader().is_some());
            imbalanced.for_each(|partition| partition.set_leader(None));
        }
        Step::JoinGroup { member, ref owned } if !metadata.group.members.contains_key(&member) => {
            metadata.group.members.insert(member, owned.clone());
            metadata.group.rebalance(topic.partitions, rules);
            changes.push(Change::Rebalanced);
        }
        Step::ExpireMember { member, generation } if generation == metadata.group.generation => {
            metadata.group.members.remove(&member)?;
            metadata.group.rebalance(topic.partitions, rules);
            changes.push(Change::Rebalanced);
        }
        Step::CommitOffsets { generation, ref offsets } => metadata.group.commit(generation, offsets).then_some(())?,
        _ => return None,
    }
    Some(())
}

fn elect_leaders(metadata: &mut Metadata, topic: TopicConfig, changes: &mut Vec<Change>) {
    let brokers = &metadata.brokers;
    for partition in &mut metadata.partitions {
        let is_active = |broker| brokers.get(&broker).is_some_and(|registration| !registration.fenced);
        if partition.elect(is_active, topic) == Some(Election::FromElr) {
            changes.push(Change::ElectedFromElr);
        }
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.step, f)
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}
