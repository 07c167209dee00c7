//! Properties of the configurations in logs, without which Figure 3 does not hold while the members
//! change (§6; thesis §4.1).

use std::collections::BTreeSet;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::invariant::InvariantViolation;
use shaketable_sim::facts::view::Subject;

use super::{RaftInvariants, View};
use crate::raft::configuration::Configuration;
use crate::raft::log::Log;
use crate::raft::types::{EntryId, LogIndex, Payload};

/// "Any two majorities overlap", of the old and of the new configuration. Thesis §4.1; §6
pub const CONFIGURATION_OVERLAP: &str = "configuration-overlap";
/// One change at a time, after the commitment of an entry of the leader's own term. Thesis §4.1
/// with the correction of 2015
pub const CONFIGURATION_CHANGE: &str = "configuration-change";

/// Checks the configuration at `index` in the log of a server, where it was not seen before. If the
/// entry is of the term in which the server leads, the server has just appended it.
#[cold]
#[inline(never)]
pub(super) fn check<O: Clone>(
    id: NodeId,
    index: LogIndex,
    view: &View<'_, O>,
    monitor: &RaftInvariants,
) -> Result<(), Box<InvariantViolation>> {
    let Some(Payload::Config(configuration)) = view.log.get(index).map(|entry| &entry.payload) else { return Ok(()) };
    let (place, before) = before(index, view.log).unwrap_or((LogIndex::ZERO, view.base));
    let previous = view.log.term_at(place).and_then(|term| monitor.appended(EntryId { term, index: place }));
    let violation = |property, story| {
        InvariantViolation::new(property, story)
            .subject(Subject::Index(index.get()))
            .against_any(previous, "appended the previous configuration")
    };
    if !quorums_meet(before, configuration) {
        let story = format!(
            "in the log of {id}, entry {index} changes the configuration to ({configuration}) from ({before}), and \
             the two have disjoint quorums"
        );
        monitor.selection.report(violation(CONFIGURATION_OVERLAP, story))?;
    }
    let own = view.leads && view.log.term_at(index) == Some(view.term);
    if own && (place > view.commit || view.log.term_at(view.commit) != Some(view.term)) {
        let known = EntryId { term: view.log.term_at(view.commit).unwrap_or_default(), index: view.commit };
        let story = format!(
            "{id}, leader of term {}, appends a configuration at index {index}, but has committed only up to entry \
             {known}; expected the previous configuration (index {place}) and an entry from its own term to be \
             committed",
            view.term
        );
        let elected = monitor.leaders.of(view.term.get()).filter(|_| known.term != view.term);
        monitor.selection.report(violation(CONFIGURATION_CHANGE, story).against_any(elected, "was elected leader"))?;
    }
    Ok(())
}

/// Returns the configuration before `index` in a log, if there is one.
fn before<O: Clone>(index: LogIndex, log: &Log<O>) -> Option<(LogIndex, &Configuration)> {
    let mut place = index.previous();
    while let Some(entry) = log.get(place) {
        if let Payload::Config(configuration) = &entry.payload {
            return Some((place, configuration));
        }
        place = place.previous();
    }
    None
}

/// Returns whether every quorum of one shares a server with every quorum of the other. Joint
/// configurations have to meet a stronger condition: that it follows from one set of voters of
/// each.
fn quorums_meet(one: &Configuration, other: &Configuration) -> bool {
    one.voter_sets().any(|ours| other.voter_sets().any(|theirs| majorities_meet(ours, theirs)))
}

/// Returns whether all majorities share a server: a majority of `ours` with as few shared servers
/// as possible must leave no majority of `theirs`.
fn majorities_meet(ours: &BTreeSet<NodeId>, theirs: &BTreeSet<NodeId>) -> bool {
    let majority = |servers: usize| servers / 2 + 1;
    let taken = majority(ours.len()).saturating_sub(ours.difference(theirs).count());
    theirs.len() - taken < majority(theirs.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sets are the bits of a number.
    fn set(bits: u32) -> BTreeSet<NodeId> {
        NodeId::all(6).filter(|server| bits >> server.index() & 1 == 1).collect()
    }

    #[test]
    fn majorities_meet_if_no_two_of_them_are_disjoint() {
        let majority = |some: u32, of: u32| 2 * (some & of).count_ones() > of.count_ones();
        for ours in 1..64 {
            for theirs in 1..64 {
                let slow = (0..64_u32).all(|some| !(majority(some, ours) && majority(!some & 63, theirs)));
                assert_eq!(majorities_meet(&set(ours), &set(theirs)), slow, "{ours:b} and {theirs:b}");
            }
        }
    }
}
