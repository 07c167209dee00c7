//! Shows the log that a node declares.

use super::View;
use crate::facts::Observation;
use crate::facts::log::Log;

impl View<'_> {
    /// Shows a [declared log](crate::node::Node::LOG) and its vote, as
    /// [`Node::show`](crate::node::Node::show) does by default. `now` is the node's present
    /// [observation](crate::node::Node::observe).
    pub fn declared_log(&mut self, log: &dyn Log, now: Observation) {
        let (name, (first, last)) = (if log.has_slots() { "slot" } else { "index" }, log.indexes().into_inner());
        let qualified = self.qualified(name);
        let (open, known) = ((self.node.commit(&qualified) + 1).max(first), *self.node.indexes(&qualified).end());
        let seen = self.node.last_look(&qualified);
        let (revision, changed) = log.changes_since(seen.map_or(0, |(revision, ..)| revision));
        let changed = if seen.is_some_and(|(_, role, epoch)| (role, epoch) == (now.role, now.epoch)) {
            changed
        } else {
            1..=u64::MAX
        };
        *seen = Some((revision, now.role, now.epoch));
        // Most events change no entry, and the text of even one would be much of their cost.
        if changed.is_empty() && last == known {
            self.set_bounds(name, &(first..=last), now.commit);
        } else {
            self.log(name, first..=last, now.commit, |index| log.cell(index));
        }
        // Any entry that was not committed may have changed, not only those at the end.
        let edited = open.max(*changed.start())..=(*changed.end()).min(known).min(last);
        edited.chain(open.max(known + 1)..=last).for_each(|index| self.entry(name, index, log.cell(index)));
        self.vote(now.epoch, log.vote());
    }
}
