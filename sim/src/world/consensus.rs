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

/// The campaigns that a node has given up under one leader, without applying an entry.
#[derive(Clone, Copy, Default)]
pub(super) struct Campaigns {
    total: Span,
    last_end: Option<Instant>,
    /// The longest time after which it has campaigned again.
    longest_pause: Span,
}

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

    /// Takes a change of a node's role.
    pub(super) fn note_campaign(&mut self, node: NodeId, before: Role, after: Role) {
        let Some(healed_at) = self.healed.as_ref().map(|healed| healed.at) else { return };
        let mut campaigns = self.campaigns(node);
        if before == Role::Candidate {
            let start = self.machines[node.index()].candidate_since.max(healed_at).max(self.elected);
            (campaigns.total, campaigns.last_end) = (campaigns.total + self.now.since(start), Some(self.now));
        } else if let (Role::Candidate, Some(end)) = (after, campaigns.last_end) {
            campaigns.longest_pause = campaigns.longest_pause.max(self.now.since(end));
        }
        self.machines[node.index()].campaigns = campaigns;
    }

    /// A node that has applied an entry since its last campaign had rejoined. Without a lasting
    /// leader, every correct node may campaign repeatedly.
    fn campaigns(&self, node: NodeId) -> Campaigns {
        let machine = &self.machines[node.index()];
        let has_leader = || self.machines.iter().any(|other| other.observation.role == Role::Leader);
        let is_current = machine.campaigns.last_end > Some(machine.advanced.max(self.elected)) && has_leader();
        if is_current { machine.campaigns } else { Campaigns::default() }
    }

    /// Returns whether a node is a candidate, or in a pause like those between its campaigns.
    fn is_campaigning(&self, node: NodeId) -> bool {
        let Campaigns { last_end, longest_pause, .. } = self.campaigns(node);
        self.machines[node.index()].observation.role == Role::Candidate
            || last_end.is_some_and(|end| longest_pause > Span::ZERO && self.now <= end + longest_pause.times(2))
    }

    /// Returns whether a node still campaigns, and has been a candidate for at least half of the
    /// time since the heal. A correct node may start an election at any time, but ends it.
    fn keeps_campaigning(&self, node: NodeId, healed_at: Instant) -> bool {
        let machine = &self.machines[node.index()];
        let is_candidate = machine.observation.role == Role::Candidate;
        let present = if is_candidate { self.now.since(machine.candidate_since.max(healed_at)) } else { Span::ZERO };
        let half = Span::nanos(self.now.since(healed_at).as_nanos() / 2);
        self.is_campaigning(node) && self.campaigns(node).total + present >= half
    }

    /// Returns whether the recovery must wait for a member to end its campaigns.
    pub(super) fn awaits_rejoin(&self, node: NodeId, healed_at: Instant) -> bool {
        let is_candidate = self.machines[node.index()].observation.role == Role::Candidate;
        self.traits.consensus.rejoin == Enforcement::Enforced
            && ((is_candidate && self.now < healed_at + self.recovery.bound) || self.keeps_campaigning(node, healed_at))
    }

    pub(super) fn describe_campaigns(&self, node: NodeId) -> String {
        let since = self.machines[node.index()].candidate_since;
        match self.campaigns(node).last_end {
            Some(_) => format!("{node} has campaigned repeatedly since the heal, last at {since}"),
            None => format!("{node} has been a candidate since {since}"),
        }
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
