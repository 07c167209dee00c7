//! The members of a cluster, as plain data: the contents of a configuration entry (§6; thesis ch.
//! 4).

use std::collections::BTreeSet;
use std::fmt;

use serde::Serialize;
use shaketable_sim::base::id::NodeId;

/// A configuration: the members of a cluster, as an entry of the log says.
///
/// Guarantees: every set of voters has a member; no learner is a voter.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Configuration {
    /// Number of changes that have led to it, from 0 for the first configuration.
    pub(super) number: u64,
    pub(super) voters: Voters,
    /// Members that receive the log and do not vote (thesis §4.2.1).
    pub(super) learners: BTreeSet<NodeId>,
}

/// The members that vote.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Voters {
    /// One set of voters: a quorum is a majority of them.
    Simple(BTreeSet<NodeId>),
    /// Joint consensus, C_old,new (§6): a quorum is a majority of the old ones and one of the new
    /// ones.
    Joint {
        /// C_old.
        old: BTreeSet<NodeId>,
        /// C_new.
        new: BTreeSet<NodeId>,
    },
}

/// How the voters are changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Change {
    /// Thesis §4.1: one server joins or leaves at a time.
    SingleServer,
    /// §6, thesis §4.3: any number at once, through a configuration in which both the old ones and
    /// the new ones must agree.
    Joint,
}

/// The role of a server in a configuration.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// It votes.
    Voter,
    /// It receives the log, and does not vote.
    Learner,
    /// It is no member: not yet, or no more.
    Outsider,
}

impl Configuration {
    /// Returns the configuration that a cluster begins with.
    pub fn first(voters: BTreeSet<NodeId>) -> Configuration {
        Configuration { number: 0, voters: Voters::Simple(voters), learners: BTreeSet::new() }
    }

    /// Returns the number of changes that have led to it.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Returns the members that vote.
    pub fn voters(&self) -> &Voters {
        &self.voters
    }

    /// Returns the sets of voters. A quorum needs a majority of each.
    pub fn voter_sets(&self) -> impl Iterator<Item = &BTreeSet<NodeId>> {
        let (first, second) = match &self.voters {
            Voters::Simple(voters) => (voters, None),
            Voters::Joint { old, new } => (old, Some(new)),
        };
        std::iter::once(first).chain(second)
    }

    /// Returns whether it is a joint configuration.
    pub fn is_joint(&self) -> bool {
        matches!(self.voters, Voters::Joint { .. })
    }

    /// Returns whether this server votes.
    pub fn is_voter(&self, server: NodeId) -> bool {
        self.voter_sets().any(|voters| voters.contains(&server))
    }

    /// Returns whether this server receives the log and does not vote.
    pub fn is_learner(&self, server: NodeId) -> bool {
        self.learners.contains(&server)
    }

    /// Returns whether this server receives the log.
    pub fn is_member(&self, server: NodeId) -> bool {
        self.is_voter(server) || self.is_learner(server)
    }

    /// Returns the role of this server in it.
    pub fn standing(&self, server: NodeId) -> Standing {
        if self.is_voter(server) {
            Standing::Voter
        } else if self.is_learner(server) {
            Standing::Learner
        } else {
            Standing::Outsider
        }
    }

    /// Returns the voters that were none in the configuration `before`.
    pub fn promoted_since<'a>(&'a self, before: &'a Configuration) -> impl Iterator<Item = NodeId> + 'a {
        self.voter_sets().flatten().copied().filter(|&server| !before.is_voter(server))
    }
}

impl fmt::Display for Configuration {
    /// As in `2: n1 n2 n3 → n1 n4 n5, learners n6`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |nodes: &BTreeSet<NodeId>| nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ");
        let voter_sets: Vec<String> = self.voter_sets().map(names).collect();
        write!(f, "{}: {}", self.number, voter_sets.join(" → "))?;
        if self.learners.is_empty() { Ok(()) } else { write!(f, ", learners {}", names(&self.learners)) }
    }
}
