//! The log of a server, for the rules of consensus and for figures. An index counts transactions.

use std::ops::RangeInclusive;

use shaketable_sim::facts::log::{Entry, Log, digest};
use shaketable_sim::facts::view::Cell;

use super::history::History;
use super::{Part, Zab};

impl Zab {
    fn history(&self) -> Option<&History> {
        if let Part::Server(server) = &self.part { Some(&server.replica.history) } else { None }
    }
}

impl Log for Zab {
    fn indexes(&self) -> RangeInclusive<u64> {
        let (replaced, log) = self.history().map_or((0, &[][..]), History::numbered);
        replaced + 1..=replaced + log.len() as u64
    }

    /// A zxid identifies its transaction.
    fn entry(&self, index: u64) -> Option<Entry<'_>> {
        self.history()?.at(index).map(|txn| Entry::new(txn.zxid.epoch.into(), &txn.zxid))
    }

    fn state(&self) -> Option<u64> {
        Some(self.tree()?.paths.iter().fold(0, |earlier, (path, txn)| digest(&(earlier, path, txn.zxid))))
    }

    fn changes_since(&self, revision: u64) -> (u64, RangeInclusive<u64>) {
        let removals = self.history().map_or(0, |history| history.removals);
        (removals, 1..=if removals == revision { 0 } else { u64::MAX })
    }

    fn cell(&self, index: u64) -> Option<Cell> {
        self.history()?.at(index).map(|txn| Cell::new(txn.zxid.epoch.into(), txn))
    }
}
