//! Programs that form a consensus group: the checks of their logs, and their membership changes.

use regex_lite::Regex;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::rules::Rule;
use shaketable_sim::facts::{ConsensusChecks, Enforcement};
use shaketable_sim::node::groups::Duty;

use super::program::Program;

/// The log pattern with a node's applied index, and the name of its capture.
pub(crate) const APPLIED: (&str, &str) = ("applied", "index");

/// The optional capture of that pattern with the entry, or a hash of it.
pub(crate) const ENTRY: (&str, &str) = ("applied", "entry");

/// The log pattern with a node's state after an index, and its two captures.
pub(crate) const STATE: (&str, &str) = ("state", "index");
pub(crate) const HASH: (&str, &str) = ("state", "hash");

/// The placeholder for the node that a command adds or removes.
pub(crate) const MEMBER: &str = "member";

pub(crate) fn has_capture(pattern: &Regex, name: &str) -> bool {
    pattern.capture_names().any(|capture| capture == Some(name))
}

impl Program {
    /// Returns the patterns with this name, of all groups that have nodes.
    pub(crate) fn patterns_named(&self, wanted: &str) -> impl Iterator<Item = &Regex> {
        let patterns = self.groups.iter().filter(|group| group.nodes > 0).flat_map(|group| &group.software.patterns);
        patterns.filter(move |(name, _)| *name == wanted).map(|(_, pattern)| pattern)
    }

    fn captures(&self, (name, capture): (&str, &str)) -> bool {
        self.patterns_named(name).any(|pattern| has_capture(pattern, capture))
    }

    /// Returns whether the nodes are one consensus group. By default, their patterns imply that.
    pub(crate) fn is_consensus_group(&self) -> bool {
        let logs_states = || self.captures(STATE) && self.captures(HASH);
        self.is_consensus
            .unwrap_or_else(|| self.captures(("leader", "epoch")) || self.captures(APPLIED) || logs_states())
    }

    /// Returns whether the members log their applied indexes. A replica without that pattern would
    /// never seem to catch up.
    pub(crate) fn logs_indexes(&self) -> bool {
        let replicas = || self.groups.iter().filter(|group| group.nodes > 0 && group.duty == Duty::CatchUp);
        let with_index = replicas().filter(|group| group.software.has_pattern(APPLIED.0)).count();
        (self.is_consensus_group() && self.captures(APPLIED))
            && self.patterns_named(APPLIED.0).all(|pattern| has_capture(pattern, APPLIED.1))
            && !(1..replicas().count()).contains(&with_index)
    }

    pub(crate) fn logs_entries(&self) -> bool {
        self.logs_indexes() && self.captures(ENTRY)
    }

    pub(crate) fn logs_states(&self) -> bool {
        self.is_consensus_group() && self.captures(STATE) && self.captures(HASH)
    }

    /// Returns the rules of consensus for which the log patterns provide the facts.
    pub(crate) fn rules(&self) -> Vec<Rule> {
        let agreement = self.logs_indexes().then_some(Rule::Agreement);
        agreement.into_iter().chain(self.logs_states().then_some(Rule::SameState)).collect()
    }

    /// Returns whether the checks after the heal wait for a node of a consensus group.
    pub(crate) fn is_consensus_member(&self, node: NodeId, nodes: usize) -> bool {
        self.is_consensus_group() && node.index() < nodes && self.group_of(node.index(), nodes).duty != Duty::Nothing
    }

    /// Returns the properties of liveness that the log patterns let a consensus group violate.
    pub(crate) fn consensus_liveness(&self) -> Vec<&'static str> {
        let rejoin = (self.consensus_checks().rejoin == Enforcement::Enforced).then_some("liveness/rejoin");
        rejoin.into_iter().chain(self.logs_indexes().then_some("liveness/catch-up")).collect()
    }

    /// Returns whether the logs can violate any check of a consensus group.
    pub(crate) fn checks_consensus(&self) -> bool {
        self.consensus_checks().one_leader == Enforcement::Enforced
            || !self.consensus_liveness().is_empty()
            || self.logs_states()
    }

    /// Returns the checks for which the log patterns provide the facts.
    pub(crate) fn consensus_checks(&self) -> ConsensusChecks {
        let enforcement = |is_observable| match is_observable && self.is_consensus != Some(false) {
            true => Enforcement::Enforced,
            false => Enforcement::Ignored,
        };
        let has = |name| self.patterns_named(name).next().is_some();
        ConsensusChecks {
            one_leader: enforcement(self.patterns_named("leader").any(|pattern| has_capture(pattern, "epoch"))),
            rejoin: enforcement(has("candidate") && has("follower")),
        }
    }
}
