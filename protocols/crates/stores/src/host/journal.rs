//! One journal for all groups of a node and its layer.
//!
//! - A group that compacts its records replaces the whole journal, so the others' must go into the
//!   new one. The node keeps them for that.
//! - A group without records is new if the journal says that it was formatted, and else has lost
//!   them.
//! - A damaged record could be any group's. In the last place it was torn, and each group cuts it
//!   off. Anywhere else it was durable, and all groups take their disk for lost.

use std::fmt::Debug;

use serde::Serialize;
use shaketable_sim::machine::Stored;
use shaketable_sim::node::Recovered;

/// What a journal that several groups share must keep apart.
pub trait Rules: Debug + Sync {
    /// A group that replaces the journal keeps the records of all others (raft-engine #315).
    ///
    /// Without it, they lose votes and entries on which other nodes rely.
    fn keeps_others(&self) -> bool {
        true
    }

    /// Only the last record of the whole journal can have been torn: `behind` is the number of
    /// records after it, `behind_own` of those of the same group (Alagappan et al., FAST 2018,
    /// §3.3.3).
    ///
    /// Without it, a rotten record that was acknowledged is cut off.
    fn may_be_torn(&self, behind: usize, behind_own: usize) -> bool {
        let _ = behind_own;
        behind == 0
    }
}

/// The rules as they should be.
#[derive(Clone, Copy, Debug)]
pub struct Correct;

impl Rules for Correct {}

/// A record: of a group, with its number, or of the layer.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record<G, L> {
    /// The journal exists. A group without records is new, unless it is one of these, whose records
    /// were lost with an earlier disk.
    Formatted {
        /// The groups that have lost their records and have not written since.
        lost: Vec<u8>,
    },
    /// Of a group.
    Group(u8, G),
    /// Of the layer.
    Layer(L),
}

/// All records of a node.
#[derive(Clone, Debug)]
pub(super) struct Journal<G, L> {
    rules: &'static dyn Rules,
    /// The groups that have lost their records and have not written since.
    lost: Vec<u8>,
    groups: Vec<Vec<G>>,
    layer: Vec<L>,
}

/// What each part of a node finds when it boots.
pub(super) struct Found<G, L> {
    pub(super) groups: Vec<Recovered<G>>,
    /// `None` if the records of the layer were lost.
    pub(super) layer: Option<Vec<L>>,
    /// Whether the journal has to be written anew and no group will: the node is in none, or a torn
    /// record was cut off and no group has any.
    pub(super) anew: bool,
}

impl<G: Clone, L: Clone> Journal<G, L> {
    /// Reads the journal of a node with this many groups.
    pub(super) fn read(
        disk: Recovered<Record<G, L>>,
        groups: usize,
        rules: &'static dyn Rules,
    ) -> (Journal<G, L>, Found<G, L>) {
        let new = disk.first_boot;
        let mut journal = Journal { rules, lost: Vec::new(), groups: vec![Vec::new(); groups], layer: Vec::new() };
        // `None` until the journal says that it was formatted.
        let mut lost = new.then(Vec::new);
        let owner = |record: &Stored<Record<G, L>>| match record {
            Stored::Intact(Record::Group(group, _)) => Some(*group as usize),
            _ => None,
        };
        let count = disk.records.len();
        let damaged = disk.records.iter().position(|record| matches!(record, Stored::Damaged));
        let torn: Vec<bool> = (0..groups)
            .map(|group| {
                damaged.is_some_and(|place| {
                    let own = disk.records[place + 1..].iter().filter(|record| owner(record) == Some(group)).count();
                    rules.may_be_torn(count - 1 - place, own)
                })
            })
            .collect();
        let whole = damaged.is_none_or(|place| {
            torn.iter().any(|torn| *torn) || groups == 0 && rules.may_be_torn(count - 1 - place, 0)
        });
        if whole {
            for record in disk.records {
                match record {
                    Stored::Intact(Record::Formatted { lost: groups }) => lost = Some(groups),
                    Stored::Intact(Record::Group(group, record)) => journal.groups[group as usize].push(record),
                    Stored::Intact(Record::Layer(record)) => journal.layer.push(record),
                    Stored::Damaged => {}
                }
            }
        }
        let found = Found {
            groups: (0..groups)
                .map(|group| {
                    let has_lost = lost.as_ref().is_none_or(|lost| lost.contains(&(group as u8)))
                        || (damaged.is_some() && !torn[group]);
                    let records = if has_lost { Vec::new() } else { journal.groups[group].clone() };
                    let mut records: Vec<Stored<G>> = records.into_iter().map(Stored::Intact).collect();
                    if !records.is_empty() && damaged.is_some() {
                        records.push(Stored::Damaged);
                    }
                    Recovered::new(records.is_empty() && !has_lost, records)
                })
                .collect(),
            layer: lost.is_some().then(|| journal.layer.clone()),
            anew: journal.groups.iter().all(Vec::is_empty)
                && (damaged.is_some() || groups == 0 && (new || lost.is_none())),
        };
        let is_lost = |group: &u8| {
            let Recovered { first_boot, records, .. } = &found.groups[*group as usize];
            !first_boot && records.is_empty()
        };
        journal.lost = (0..groups as u8).filter(is_lost).collect();
        journal.lost.iter().for_each(|group| journal.groups[*group as usize].clear());
        (journal, found)
    }

    pub(super) fn write(&mut self, group: u8, record: G) -> Record<G, L> {
        self.groups[group as usize].push(record.clone());
        Record::Group(group, record)
    }

    /// Replaces the records of a group. Returns the whole journal.
    pub(super) fn replace(&mut self, group: u8, records: Vec<G>) -> Vec<Record<G, L>> {
        self.lost.retain(|lost| *lost != group);
        if records.is_empty() {
            // Raft erases its journal to record a data loss. It must not boot as a new voter.
            self.lost.push(group);
        }
        self.groups[group as usize] = records;
        if !self.rules.keeps_others() {
            let others = (0_u8..).zip(&mut self.groups).filter(|(other, _)| *other != group);
            others.for_each(|(_, records)| records.clear());
        }
        self.all()
    }

    pub(super) fn write_layer(&mut self, record: L) -> Record<G, L> {
        self.layer.push(record.clone());
        Record::Layer(record)
    }

    /// Replaces the records of the layer. Returns the whole journal.
    pub(super) fn replace_layer(&mut self, records: Vec<L>) -> Vec<Record<G, L>> {
        self.layer = records;
        self.all()
    }

    /// Returns the whole journal.
    pub(super) fn all(&self) -> Vec<Record<G, L>> {
        let formatted = Record::Formatted { lost: self.lost.clone() };
        let groups = (0_u8..).zip(&self.groups);
        let groups =
            groups.flat_map(|(group, records)| records.iter().map(move |one| Record::Group(group, one.clone())));
        std::iter::once(formatted).chain(groups).chain(self.layer.iter().cloned().map(Record::Layer)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads the journal of a node that is in no group. Returns what the layer finds, and whether
    /// the journal has to be written anew.
    fn layer_alone(first_boot: bool, records: Vec<Stored<Record<(), u8>>>) -> (Option<Vec<u8>>, bool) {
        let (_, found) = Journal::read(Recovered::new(first_boot, records), 0, &Correct);
        (found.layer, found.anew)
    }

    #[test]
    fn a_group_that_erases_its_records_boots_as_lost_until_it_rejoins() {
        let read = |records: Vec<Record<u8, ()>>| {
            let records: Vec<_> = records.into_iter().map(Stored::Intact).collect();
            Journal::read(Recovered::new(records.is_empty(), records), 2, &Correct)
        };
        let (mut journal, _) = read(Vec::new());
        journal.replace(1, vec![7]);
        let (mut journal, found) = read(journal.replace(0, Vec::new()));
        assert!(!found.groups[0].first_boot && found.groups[0].records.is_empty());
        assert_eq!(found.groups[1].records, [Stored::Intact(7)]);
        let (_, found) = read(journal.replace(0, vec![8]));
        assert_eq!(found.groups[0].records, [Stored::Intact(8)]);
    }

    #[test]
    fn a_layer_without_groups_finds_its_records_or_knows_that_they_are_lost() {
        let formatted = || Stored::Intact(Record::Formatted { lost: Vec::new() });
        let one = || Stored::Intact(Record::Layer(1));
        assert_eq!(layer_alone(true, Vec::new()), (Some(Vec::new()), true));
        assert_eq!(layer_alone(false, vec![formatted(), one()]), (Some(vec![1]), false));
        assert_eq!(layer_alone(false, vec![formatted(), one(), Stored::Damaged]), (Some(vec![1]), true), "torn");
        assert_eq!(layer_alone(false, vec![formatted(), Stored::Damaged, one()]), (None, true), "rotten");
        assert_eq!(layer_alone(false, Vec::new()), (None, true), "wiped");
    }
}
