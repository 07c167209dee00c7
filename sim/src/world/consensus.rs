//! Checks the roles and epochs that nodes report, whether they are Rust code or programs.

use super::Core;
use super::nodes::Nodes;
use crate::check::invariant::NodeEvent;
use crate::check::leaders::ELECTION_SAFETY;
use crate::evidence::{Remark, RemarkClass};
use crate::id::NodeId;
use crate::node::Role;
use crate::protocol::consensus::Enforcement;
use crate::time::{Instant, Span};

const COARSE_EPOCHS: &str = "the log has higher terms than `Replica::observe` reports; report those terms as epochs";

impl Core<'_> {
    /// Checks an election that [`observe`](crate::node::Node::observe) has shown. Programs report
    /// theirs as events, because their observed epoch is not always the one in the log line.
    #[cold]
    #[inline(never)]
    pub(super) fn check_observed_election(&mut self, nodes: &dyn Nodes, node: NodeId, epoch: u64) {
        // Epoch 0 is the default of a node that reports none.
        if self.hosted.is_some() || epoch == 0 {
            return;
        }
        // A crate may allow several leaders in a term. Its adapter then stores finer terms.
        let highest = self.coverage.epochs.max(epoch);
        let is_coarse = NodeId::all(self.plan.nodes).any(|other| nodes.highest_log_term(other) > highest);
        let enforcement =
            if is_coarse { Enforcement::Reviewed(COARSE_EPOCHS) } else { self.traits.consensus.one_leader };
        self.check_election(node, epoch, enforcement);
    }

    pub(super) fn check_election(&mut self, node: NodeId, epoch: u64, enforcement: Enforcement) {
        let election = NodeEvent::of(node, self.present());
        let Err(mut violation) = self.leaders.elect(election, epoch, self.traits.epoch_name) else { return };
        match enforcement {
            Enforcement::Enforced if self.plan.check.enables(ELECTION_SAFETY.name) => {
                violation.story = self.with_node_names(&violation.story);
                self.violate_invariant(Some(node), *violation, Some(ELECTION_SAFETY.doc));
            }
            Enforcement::Reviewed(remedy) => {
                let reason = format!("two nodes have been leaders of the same {}", self.traits.epoch_name);
                Remark::new(RemarkClass::Review, "two-leaders", &reason, remedy).add_to(&mut self.coverage);
            }
            Enforcement::Enforced | Enforcement::Ignored => {}
        }
    }

    /// Returns whether a node has been a candidate for at least half of the time since `start`. A
    /// correct node may start an election at any time, but does not stay in it.
    fn keeps_campaigning(&self, node: NodeId, start: Instant) -> bool {
        let machine = &self.machines[node.index()];
        let half = Span::nanos(self.now.since(start).as_nanos() / 2);
        machine.observation.role == Role::Candidate && machine.candidate_since + half <= self.now
    }

    /// Returns whether the recovery must wait for a member to end its campaign.
    pub(super) fn awaits_rejoin(&self, node: NodeId, healed_at: Instant) -> bool {
        self.traits.consensus.rejoin == Enforcement::Enforced
            && self.machines[node.index()].observation.role == Role::Candidate
            && (self.now < healed_at + self.recovery.bound || self.keeps_campaigning(node, healed_at))
    }

    /// Adds a remark to a passing run if a node has not rejoined, and that is not enforced.
    pub(super) fn review_candidates(&mut self) {
        let (Enforcement::Reviewed(remedy), Some(healed)) = (self.traits.consensus.rejoin, &self.healed) else {
            return;
        };
        if healed.recovered.iter().any(|&node| self.keeps_campaigning(node, healed.at)) {
            let reason = "a node has remained a candidate after the heal";
            Remark::new(RemarkClass::Review, "stuck-candidate", reason, remedy).add_to(&mut self.coverage);
        }
    }
}
