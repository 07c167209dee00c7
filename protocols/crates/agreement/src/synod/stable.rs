//! Stable storage (§2.5): how a node restores its state from its journal when it boots.
//!
//! A damaged record or a wiped disk may have held promises that others rely on. Then the node no
//! longer takes part. Only a torn last record is cut off.

use std::collections::BTreeMap;

use shaketable_sim::base::id::Key;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::node::Recovered;

use super::Decree;
use super::acceptor::Acceptor;
use super::proposer::Proposer;
use super::rules::Rules;
use super::types::{Ballot, Record, Vote};
use shaketable_sim::node::journal::{self, Lost};

const LOST: Lost = Lost {
    journal: "the journal is empty: the disk was lost, including promises and votes",
    record: "a durable record is corrupt: promises or votes are lost",
};

/// The state restored from a journal.
#[derive(Debug)]
pub(super) struct Kept<O> {
    /// Proposers and acceptors as they were. Attempts and learners do not survive a restart.
    pub(super) decrees: BTreeMap<Key, Decree<O>>,
    /// New contents for the journal, if it is new or a torn record was cut off. A torn record must
    /// go, because it would look like rot once others follow it.
    pub(super) rewrite: Option<Vec<Record<O>>>,
}

/// Reads a journal.
///
/// # Errors
/// Fails if promises are lost; the text says how this was detected.
pub(super) fn recover<O: Clone>(disk: Recovered<Record<O>>, rules: &dyn Rules) -> Result<Kept<O>, &'static str> {
    let mut records = Vec::with_capacity(disk.records.len());
    let torn = journal::replay(disk, &LOST, journal::is_last, |record| {
        records.push(record);
        Ok(())
    })?;
    let decrees = read(&records, rules);
    if records.is_empty() {
        return Ok(Kept { decrees, rewrite: Some(vec![Record::Formatted]) });
    }
    Ok(Kept { decrees, rewrite: torn.then_some(records) })
}

/// Returns the shortest journal with the state that was just restored.
pub(super) fn checkpoint<O: Clone>(decrees: &BTreeMap<Key, Decree<O>>) -> Vec<Record<O>> {
    let mut records = vec![Record::Formatted];
    for (&decree, Decree { proposer, acceptor, .. }) in decrees {
        let voted = acceptor.vote().map(|vote| vote.ballot);
        let promised = acceptor.promised().filter(|promised| Some(*promised) != voted);
        records.extend(proposer.seen().map(|ballot| Record::Tried { decree, ballot }));
        records.extend(acceptor.vote().map(|vote| Record::Accepted { decree, vote: vote.clone() }));
        records.extend(promised.map(|ballot| Record::Promised { decree, ballot }));
    }
    records
}

/// The records about one decree, combined.
struct Written<O> {
    tried: Option<Ballot>,
    promised: Option<Ballot>,
    vote: Option<Vote<O>>,
}

impl<O> Default for Written<O> {
    fn default() -> Self {
        Written { tried: None, promised: None, vote: None }
    }
}

fn read<O: Clone>(records: &[Record<O>], rules: &dyn Rules) -> BTreeMap<Key, Decree<O>> {
    let mut decrees = Map::<Key, Written<O>>::new();
    for record in records {
        match record {
            Record::Formatted => {}
            Record::Tried { decree, ballot } => {
                let written = decrees.get_or_default(*decree);
                written.tried = written.tried.max(Some(*ballot));
            }
            Record::Promised { decree, ballot } => {
                let written = decrees.get_or_default(*decree);
                written.promised = written.promised.max(Some(*ballot));
            }
            Record::Accepted { decree, vote } => {
                let written = decrees.get_or_default(*decree);
                written.promised = rules.promise_after_accept(written.promised, vote.ballot);
                written.vote = Some(vote.clone());
            }
        }
    }
    let decree = |written: Written<O>| Decree {
        proposer: Proposer::recovered(written.tried),
        acceptor: Acceptor::recovered(written.promised, written.vote),
        ..Decree::default()
    };
    decrees.into_iter().map(|(key, written)| (key, decree(written))).collect()
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::id::NodeId;
    use shaketable_sim::machine::Stored;

    use super::super::rules::Paper;
    use super::*;

    const DECREE: Key = Key::at(0);

    fn ballot(round: u64) -> Ballot {
        Ballot { round, node: NodeId::at(1) }
    }

    fn tried(round: u64) -> Stored<Record<u8>> {
        Stored::Intact(Record::Tried { decree: DECREE, ballot: ballot(round) })
    }

    fn promised(round: u64) -> Stored<Record<u8>> {
        Stored::Intact(Record::Promised { decree: DECREE, ballot: ballot(round) })
    }

    fn accepted(round: u64, value: u8) -> Stored<Record<u8>> {
        Stored::Intact(Record::Accepted { decree: DECREE, vote: Vote { ballot: ballot(round), value } })
    }

    fn recovered(first_boot: bool, records: Vec<Stored<Record<u8>>>) -> Result<Kept<u8>, &'static str> {
        recover(Recovered::new(first_boot, records), &Paper)
    }

    #[test]
    fn the_highest_ballots_and_the_last_vote_are_kept() {
        let kept = recovered(false, vec![tried(1), promised(2), accepted(2, 7), tried(3), accepted(4, 8)]).unwrap();
        assert_eq!(kept.rewrite, None);
        let decree = &kept.decrees[&DECREE];
        assert_eq!(decree.proposer.seen(), Some(ballot(3)));
        assert_eq!(decree.acceptor.promised(), Some(ballot(4)), "to accept is to promise");
        assert_eq!(decree.acceptor.vote(), Some(&Vote { ballot: ballot(4), value: 8 }));
        assert!(decree.proposer.attempt().is_none() && decree.learner.decided().is_none());
    }

    #[test]
    fn a_torn_last_record_is_cut_and_the_journal_rewritten_without_it() {
        let kept = recovered(false, vec![promised(1), accepted(2, 7), Stored::Damaged]).unwrap();
        let again = kept.rewrite.expect("the torn record must go").into_iter().map(Stored::Intact).collect();
        let again = recovered(false, again).unwrap();
        assert_eq!((again.rewrite, again.decrees), (None, kept.decrees));
    }

    #[test]
    fn a_new_journal_is_marked_so_that_an_empty_one_is_known_to_be_lost() {
        assert_eq!(recovered(true, vec![]).unwrap().rewrite, Some(vec![Record::Formatted]));
        assert_eq!(recovered(false, vec![Stored::Damaged]).unwrap().rewrite, Some(vec![Record::Formatted]));
        assert!(recovered(false, vec![]).is_err(), "a disk wiped");
        assert!(recovered(false, vec![Stored::Damaged, promised(2)]).is_err(), "a rotten first record");
        assert!(
            recovered(false, vec![promised(1), Stored::Damaged, Stored::Damaged]).is_err(),
            "rotten, and then torn"
        );
    }
}
