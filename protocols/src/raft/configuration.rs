//! The quorums of a configuration, and the step from one configuration to the next (§6; thesis ch.
//! 4). All arithmetic of quorums is here.

use std::collections::BTreeSet;

use shaketable_sim::base::id::NodeId;

use super::members::Standing;
pub use super::members::{Change, Configuration, Voters};
use super::rules::Rules;
use crate::shared::quorum;

impl Configuration {
    /// Returns the next configuration on the way to a cluster whose voters are `goal`; none if this
    /// is it. `leader` is the server that makes the change.
    ///
    /// 1. A joint configuration is left first, even if it was entered for another goal.
    /// 2. Servers that are to vote become learners.
    /// 3. The voters change. Learners that are not to vote any more are dropped with the next step.
    pub fn toward(
        &self,
        goal: &BTreeSet<NodeId>,
        change: Change,
        leader: NodeId,
        rules: &dyn Rules,
    ) -> Option<Configuration> {
        let voters = match &self.voters {
            Voters::Joint { new, .. } => return Some(self.followed_by(Voters::Simple(new.clone()), goal)),
            Voters::Simple(voters) => voters,
        };
        if !goal.iter().all(|&server| self.is_member(server)) {
            Some(self.followed_by(self.voters.clone(), goal))
        } else if voters != goal {
            Some(self.followed_by(rules.next_voters(change, voters, goal, leader), goal))
        } else {
            (!self.learners.is_empty()).then(|| self.followed_by(self.voters.clone(), goal))
        }
    }

    /// Returns the configuration after this one: with these voters, and as learners all servers of
    /// the goal that do not vote yet.
    fn followed_by(&self, voters: Voters, goal: &BTreeSet<NodeId>) -> Configuration {
        let mut next = Configuration { number: self.number + 1, voters, learners: BTreeSet::new() };
        next.learners = goal.iter().copied().filter(|&server| !next.is_voter(server)).collect();
        next
    }
}

/// A configuration, as seen by the server that counts votes or replicas.
#[derive(Clone, Copy, Debug)]
pub struct VoteCounter<'a> {
    /// The configuration.
    pub configuration: &'a Configuration,
    /// The server that counts.
    pub me: NodeId,
    /// The rules that it goes by.
    pub rules: &'a dyn Rules,
}

impl VoteCounter<'_> {
    /// Returns whether the servers that agree are a quorum.
    pub fn is_quorum(&self, agrees: impl Fn(NodeId) -> bool) -> bool {
        self.configuration.voter_sets().all(|voters| {
            let agreeing = self.counted(voters).filter(|&server| agrees(server)).count();
            agreeing >= self.rules.quorum(voters.len())
        })
    }

    /// Returns the highest value that a quorum has reached. None if there are no values.
    pub fn reached<T: Ord + Copy>(&self, value: impl Fn(NodeId) -> T) -> Option<T> {
        let values = self.configuration.voter_sets().flat_map(|voters| self.counted(voters)).map(&value);
        values.filter(|&bar| self.is_quorum(|server| value(server) >= bar)).max()
    }

    /// Returns the servers that are counted with these voters.
    fn counted<'a>(&'a self, voters: &'a BTreeSet<NodeId>) -> impl Iterator<Item = NodeId> + 'a {
        let VoteCounter { configuration, me, rules } = *self;
        let learners = configuration.learners.iter().copied().filter(|_| rules.counts(Standing::Learner));
        let leaving = (!configuration.is_voter(me) && rules.counts(Standing::Outsider)).then_some(me);
        voters.iter().copied().filter(|_| rules.counts(Standing::Voter)).chain(learners).chain(leaving)
    }
}

/// A configuration, as seen by one server, with the answers to the questions of every message
/// precomputed: they change only with the configuration.
#[derive(Clone, Debug)]
pub(super) struct InForce {
    configuration: Configuration,
    /// By server. Servers beyond the last are outsiders.
    standings: Vec<Standing>,
    /// For each set of voters: the servers that are counted, and how many of them are enough.
    quorums: Vec<(Vec<NodeId>, usize)>,
}

impl InForce {
    pub(super) fn new(configuration: Configuration, me: NodeId, rules: &dyn Rules) -> InForce {
        let counter = VoteCounter { configuration: &configuration, me, rules };
        let quorum = |voters| (counter.counted(voters).collect(), rules.quorum(voters.len()));
        let quorums = configuration.voter_sets().map(quorum).collect();
        let members = configuration.voter_sets().flatten().chain(&configuration.learners);
        let known = members.max().map_or(0, |last| last.index() + 1);
        let standings = NodeId::all(known).map(|server| configuration.standing(server)).collect();
        InForce { configuration, standings, quorums }
    }

    pub(super) fn configuration(&self) -> &Configuration {
        &self.configuration
    }

    /// See [`Configuration::standing`].
    pub(super) fn standing(&self, server: NodeId) -> Standing {
        self.standings.get(server.index()).copied().unwrap_or(Standing::Outsider)
    }

    /// See [`VoteCounter::is_quorum`].
    pub(super) fn is_quorum(&self, agrees: impl Fn(NodeId) -> bool) -> bool {
        let agreeing = |counted: &[NodeId]| counted.iter().filter(|&&server| agrees(server)).count();
        self.quorums.iter().all(|(counted, enough)| agreeing(counted) >= *enough)
    }

    /// See [`VoteCounter::reached`].
    #[inline(never)]
    pub(super) fn reached(&self, value: &dyn Fn(NodeId) -> u64) -> Option<u64> {
        let reached = |(counted, enough): &(Vec<NodeId>, usize)| {
            quorum::reached(counted.iter().map(|&server| value(server)), *enough)
        };
        self.quorums.iter().map(reached).min().flatten()
    }

    /// Returns [`InForce::reached`], at most `limit`. One pass suffices in the usual case that the
    /// result is `limit` or one less.
    #[inline]
    pub(super) fn reached_near(&self, limit: u64, value: impl Fn(NodeId) -> u64) -> Option<u64> {
        let (previous, mut reached) = (limit.saturating_sub(1), limit);
        for (counted, enough) in &self.quorums {
            let (mut at_limit, mut at_previous) = (0, 0);
            for value in counted.iter().map(|&server| value(server)) {
                at_limit += usize::from(value >= limit);
                at_previous += usize::from(value >= previous);
            }
            if at_previous < *enough {
                return self.reached(&value);
            } else if at_limit < *enough {
                reached = previous;
            }
        }
        Some(reached)
    }
}

#[cfg(test)]
#[path = "configuration_tests.rs"]
mod tests;
