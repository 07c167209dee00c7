//! The state and the log of a server, for the rules of consensus, traces and figures.

use std::ops::RangeInclusive;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::facts::log::{Entry, Log, Purpose, Quorums};
use shaketable_sim::facts::view::Cell;
use shaketable_sim::spec::Spec;

use super::Raft;
use super::types::{LogIndex, Payload};

impl<S: Spec> Raft<S> {
    pub(super) fn describe(&self) -> Vec<(&'static str, String)> {
        let vote = self.vote.map_or("none".to_owned(), |node| node.to_string());
        let mut details = vec![("vote", vote), ("last", self.log.last().to_string())];
        if self.config.change.is_some() {
            details.push(("members", self.configuration().to_string()));
        }
        details
    }
}

impl<S: Spec> Log for Raft<S> {
    fn indexes(&self) -> RangeInclusive<u64> {
        self.log.start().index.get() + 1..=self.log.last_index().get()
    }

    #[inline]
    fn entry(&self, index: u64) -> Option<Entry<'_>> {
        self.log.get(LogIndex::new(index)).map(|entry| Entry::new(entry.term.get(), entry))
    }

    fn state(&self) -> Option<u64> {
        Some(self.service().digest())
    }

    fn vote(&self) -> Option<NodeId> {
        self.vote
    }

    fn quorums(&self, _: Purpose, quorums: &mut Quorums) {
        let configuration = self.configuration();
        // The default is quicker: a majority of all nodes.
        if configuration.number > 0 || self.config.members < self.nodes {
            configuration.voter_sets().for_each(|voters| quorums.majority(voters.iter().copied()));
        }
    }

    /// Only a truncation changes an entry.
    fn changes_since(&self, revision: u64) -> (u64, RangeInclusive<u64>) {
        let (truncations, _) = self.log.truncations();
        (truncations, 1..=if truncations == revision { 0 } else { u64::MAX })
    }

    fn cell(&self, index: u64) -> Option<Cell> {
        let entry = self.log.get(LogIndex::new(index))?;
        let term = entry.term.get();
        Some(match &entry.payload {
            Payload::NoOp => Cell::new(term, "no-op"),
            Payload::Command { id, op } => Cell::new(term, format_args!("{id} {op}")),
            Payload::Config(configuration) => Cell::new(term, format_args!("configuration {configuration}")),
        })
    }
}
