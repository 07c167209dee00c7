//! What an agent may see: a tree that never goes back, and no watched change without its event.

use shaketable_sim::base::id::Key;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::check::invariant::{NodeEvent, Selection};

use super::data::Data;
use super::{Checked, violated};
use crate::zab::tree::Path;
use crate::zab::types::Zxid;

/// What an agent has seen since it booted.
#[derive(Clone, Default)]
pub(super) struct View {
    seen: Option<(Zxid, NodeEvent)>,
    /// The watches that have not fired, each with the zxid after which a change must fire it.
    pub(super) watches: Map<Key, (Zxid, NodeEvent)>,
}

impl View {
    /// Checks an answer that reflects the transactions up to `at`.
    pub(super) fn see(&mut self, at: Zxid, data: &Data, here: NodeEvent, selection: &Selection) -> Checked {
        let agent = here.node;
        if let Some((seen, earlier)) = self.seen.replace((at, here)).filter(|(seen, _)| *seen > at) {
            let story =
                format_args!("{agent} sees the tree at {at}; expected at least {seen}, which it has already seen");
            selection.report(violated("session-monotone", story).against(earlier, "saw the newer tree"))?;
        }
        for (key, (since, set)) in self.watches.iter() {
            if let Some(txn) = data.last_change(Path::Entry(*key), at).filter(|txn| txn.zxid > *since) {
                let story = format_args!(
                    "missed watch event: {agent} has watched {key} since {since} and sees the tree at {at}, but received no event for {txn}"
                );
                return selection.report(violated("event-before-data", story).against(*set, "set the watch"));
            }
        }
        Ok(())
    }

    /// ZooKeeper's one exception: when an agent connects, nothing shows that an absent entry was
    /// created and deleted since its last link. Its watch counts from now on.
    pub(super) fn forget_transient_entries(&mut self, at: Zxid, data: &Data) {
        for (key, (since, _)) in self.watches.iter_mut() {
            if [*since, at].iter().all(|zxid| data.content(Path::Entry(*key), *zxid).is_none()) {
                *since = at;
            }
        }
    }
}
