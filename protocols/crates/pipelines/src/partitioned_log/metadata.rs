//! The metadata that controllers replicate and publish: brokers, leaders, ISRs and the group.

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;

use super::group::Group;
use super::log::{Epoch, LogEnd};

/// The settings that the controller quorum needs.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct TopicConfig {
    /// The index of the first broker.
    pub(super) first_broker: usize,
    pub(super) brokers: usize,
    pub(super) partitions: usize,
    pub(super) replication_factor: usize,
    pub(super) min_isr: usize,
    pub(super) unclean_election: bool,
}

impl TopicConfig {
    pub(super) fn all_brokers(self) -> impl Iterator<Item = NodeId> + Clone {
        (self.first_broker..self.first_broker + self.brokers).map(NodeId::at)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub(super) struct Metadata {
    pub(super) version: u64,
    /// Empty until all brokers have registered once.
    pub(super) partitions: Vec<Partition>,
    pub(super) group: Group,
    pub(super) brokers: Map<NodeId, Registration>,
}

impl Metadata {
    pub(super) fn leader(&self, partition: Key) -> Option<NodeId> {
        self.partitions.get(partition.index())?.leader
    }

    /// Returns the epoch of a broker's registration, or 0.
    pub(super) fn broker_epoch(&self, broker: NodeId) -> Epoch {
        self.brokers.get(&broker).map_or(0, |registration| registration.epoch)
    }

    pub(super) fn is_active(&self, broker: NodeId) -> bool {
        self.brokers.get(&broker).is_some_and(|registration| !registration.fenced)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) struct Registration {
    /// A random number that identifies the broker's process.
    pub(super) incarnation: u32,
    pub(super) epoch: Epoch,
    /// Whether the broker's session has expired.
    pub(super) fenced: bool,
    /// The version of the metadata in which this registration last changed.
    pub(super) since: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub(super) struct Partition {
    /// The first replica is the preferred leader.
    #[serde(skip)]
    pub(super) replicas: Vec<NodeId>,
    pub(super) leader: Option<NodeId>,
    pub(super) leader_epoch: Epoch,
    pub(super) isr: Vec<NodeId>,
    /// Increases with every change, so that a stale request to change the ISR fails.
    pub(super) partition_epoch: Epoch,
    /// The eligible leader replicas (ELR). They left the ISR while it was below its minimum size.
    /// The high watermark does not advance then, so they have all committed records.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) elr: Vec<NodeId>,
    /// Former members of the ELR that have restarted, with the log ends that they reported.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) restarted: Vec<(NodeId, LogEnd)>,
}

/// The source of a new leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Election {
    FromIsr,
    FromElr,
    Unclean,
}

impl Partition {
    pub(super) fn new(index: usize, topic: TopicConfig) -> Partition {
        let replicas: Vec<NodeId> = topic.all_brokers().cycle().skip(index).take(topic.replication_factor).collect();
        Partition { isr: replicas.clone(), replicas, ..Partition::default() }
    }

    /// Replaces the ISR, and maintains the ELR (KIP-966).
    pub(super) fn set_isr(&mut self, isr: Vec<NodeId>, min_isr: usize) {
        self.elr.append(&mut self.isr);
        let is_below_minimum = isr.len() < min_isr;
        self.elr.retain(|broker| is_below_minimum && !isr.contains(broker));
        self.restarted.retain(|(broker, _)| is_below_minimum && !isr.contains(broker));
        self.isr = isr;
        self.partition_epoch += 1;
    }

    pub(super) fn set_leader(&mut self, leader: Option<NodeId>) {
        self.leader = leader;
        self.leader_epoch += u32::from(leader.is_some());
        self.partition_epoch += 1;
    }

    /// Removes a broker from the ISR, and from the leadership.
    pub(super) fn remove(&mut self, broker: NodeId, min_isr: usize) {
        if self.isr.contains(&broker) {
            self.set_isr(self.isr.iter().copied().filter(|member| *member != broker).collect(), min_isr);
        }
        if self.leader == Some(broker) {
            self.set_leader(None);
        }
    }

    /// Takes a restarted broker out of the ELR, because it may have lost unsynced records. If that
    /// leaves no eligible replica, those with the most complete log become eligible.
    pub(super) fn disqualify(&mut self, broker: NodeId, end: LogEnd) {
        if !self.elr.contains(&broker) && self.restarted.iter().all(|(known, _)| *known != broker) {
            return;
        }
        self.elr.retain(|known| *known != broker);
        self.restarted.retain(|(known, _)| *known != broker);
        self.restarted.push((broker, end));
        if self.isr.is_empty() && self.elr.is_empty() {
            let best = self.restarted.iter().map(|(_, end)| *end).max();
            self.elr.extend(self.restarted.extract_if(.., |(_, end)| Some(*end) == best).map(|(broker, _)| broker));
        }
    }

    /// Elects a leader if there is none, and an active broker qualifies.
    pub(super) fn elect(&mut self, is_active: impl Fn(NodeId) -> bool, topic: TopicConfig) -> Option<Election> {
        if self.leader.is_some() {
            return None;
        }
        let first_of = |set: &[NodeId]| self.replicas.iter().copied().find(|&id| set.contains(&id) && is_active(id));
        let (leader, election) = first_of(&self.isr)
            .map(|leader| (leader, Election::FromIsr))
            .or_else(|| Some((first_of(&self.elr)?, Election::FromElr)))
            .or_else(|| Some((first_of(&self.replicas).filter(|_| topic.unclean_election)?, Election::Unclean)))?;
        if election != Election::FromIsr {
            self.set_isr(vec![leader], topic.min_isr);
        }
        if election == Election::Unclean {
            self.elr.clear();
            self.restarted.clear();
        }
        self.set_leader(Some(leader));
        Some(election)
    }

    /// Returns the preferred leader if it is in the ISR and does not lead.
    pub(super) fn better_leader(&self) -> Option<NodeId> {
        self.replicas
            .first()
            .copied()
            .filter(|preferred| self.isr.contains(preferred) && self.leader != Some(*preferred))
    }
}
