//! What the tree was at every zxid, and the checks of trees and answers against that.

use std::rc::Rc;

use shaketable_sim::base::id::{Key, NodeId, OpId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::check::invariant::NodeEvent;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::{Any, Ret};

use super::{Checked, violated};
use crate::zab::content::Content;
use crate::zab::tree::{Path, Tree, state_after};
use crate::zab::types::{Change, Txn, Zxid};

/// A change to a path, whether the path exists afterwards, and its first delivery.
type Version = (Rc<Txn>, bool, NodeEvent);

/// What the earlier server did, in the report of a wrong value.
const LAST_WRITE: &str = "delivered the last write to the entry";

/// The delivered changes to each path, in order.
#[derive(Clone, Default)]
pub(super) struct Data(Map<Path, Vec<Version>>);

/// Returns the versions up to a zxid. Those are usually all of them.
fn up_to(versions: &[Version], at: Zxid) -> &[Version] {
    let is_included = |(txn, ..): &Version| txn.zxid <= at;
    if versions.last().is_none_or(is_included) { versions } else { &versions[..versions.partition_point(is_included)] }
}

fn latest_content(versions: &[Version]) -> Option<&Rc<Txn>> {
    versions.last().filter(|(_, exists, _)| *exists).map(|(txn, ..)| txn)
}

impl Data {
    #[inline(never)]
    fn versions(&self, path: Path, at: Zxid) -> &[Version] {
        up_to(self.0.get(&path).map_or(&[][..], Vec::as_slice), at)
    }

    /// Returns the last change to a path up to a zxid, which may be its deletion.
    pub(super) fn last_change(&self, path: Path, at: Zxid) -> Option<&Rc<Txn>> {
        self.versions(path, at).last().map(|(txn, ..)| txn)
    }

    /// Returns the first delivery of the last change to a path up to a zxid.
    #[cold]
    pub(super) fn last_delivery(&self, path: Path, at: Zxid) -> Option<NodeEvent> {
        self.versions(path, at).last().map(|(.., event)| *event)
    }

    /// Returns the content of a path at a zxid, if it existed.
    pub(super) fn content(&self, path: Path, at: Zxid) -> Option<&Rc<Txn>> {
        latest_content(self.versions(path, at))
    }

    /// Checks the next delivered transaction. A write is carried out again, by the specification.
    pub(super) fn check_write(&self, txn: &Rc<Txn>, node: NodeId) -> Checked {
        if let Change::Write { id, op, ret, state } = &txn.change {
            if let Some(last) = self.content(Path::Result(id.client), txn.zxid)
                && matches!(last.change, Change::Write { id: earlier, .. } if earlier >= *id)
            {
                let earlier = self.last_delivery(Path::Result(id.client), txn.zxid);
                let violation = violated(
                    "linearizable-writes",
                    format_args!("{node} delivers {txn} after {last}; expected each client's writes once and in order"),
                );
                return Err(violation.about(*id).against_any(earlier, "delivered the client's previous write"));
            }
            let before = state_after(self.content(Path::Entry(Any::key(op)), txn.zxid));
            let (mut after, left) = (before.clone(), state.as_ref().unwrap_or(&before));
            let due = after.apply(op);
            if (ret, left) != (&due, &after) {
                let story = format_args!(
                    "{node} delivers {txn} with resulting state {left:?}; expected result {due} and state {after:?} from the preceding writes"
                );
                let earlier = self.last_delivery(Path::Entry(Any::key(op)), txn.zxid);
                return Err(violated("linearizable-writes", story).about(*id).against_any(earlier, LAST_WRITE));
            }
        }
        Ok(())
    }

    /// Adds a delivered transaction. Its zxid is the highest unless a disabled property failed.
    pub(super) fn apply(&mut self, txn: &Rc<Txn>, here: NodeEvent) {
        for (path, exists) in Tree::changed_by(txn) {
            let versions = self.0.get_or_default(path);
            let place = versions.iter().rposition(|(known, ..)| known.zxid <= txn.zxid).map_or(0, |last| last + 1);
            versions.insert(place, (txn.clone(), exists, here));
        }
    }

    /// Returns a path at which a tree is not as it should be at its zxid.
    pub(super) fn difference(&self, tree: &Tree) -> Option<Path> {
        let (mut paths, mut unknown) = (tree.paths.iter().peekable(), None);
        for (path, versions) in self.0.iter() {
            while let Some((other, _)) = paths.next_if(|(other, _)| *other < path) {
                unknown.get_or_insert(*other);
            }
            let content = paths.next_if(|(other, _)| *other == path).map(|(_, txn)| txn);
            if content != latest_content(up_to(versions, tree.zxid)) {
                return Some(*path);
            }
        }
        unknown.or_else(|| paths.next().map(|(path, _)| *path))
    }

    pub(super) fn check_read(&self, id: OpId, key: Key, state: &Content, at: Zxid, agent: NodeId) -> Checked {
        let due = state_after(self.content(Path::Entry(key), at));
        if *state != due {
            return Err(violated(
                "replicas-agree",
                format_args!("{agent} reads {state:?} for {key} at {at}; expected {due:?}"),
            )
            .about(id)
            .against_any(self.last_delivery(Path::Entry(key), at), LAST_WRITE));
        }
        Ok(())
    }

    pub(super) fn check_result(&self, op: OpId, told: &Ret, at: Zxid, agent: NodeId) -> Checked {
        let mut writes = self.versions(Path::Result(op.client), at).iter().rev();
        if !writes.any(|(txn, ..)| matches!(&txn.change, Change::Write { id, ret, .. } if (*id, ret) == (op, told))) {
            let story = format_args!(
                "{agent} receives result `{told}` for {op}, but no transaction up to {at} has that result"
            );
            let earlier = self.last_delivery(Path::Result(op.client), at);
            return Err(violated("linearizable-writes", story)
                .about(op)
                .against_any(earlier, "delivered the client's last write"));
        }
        Ok(())
    }
}
