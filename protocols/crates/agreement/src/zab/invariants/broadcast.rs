//! The properties of primary-order atomic broadcast: all logs and deliveries against what primaries
//! have broadcast, and against the first delivery of each transaction.

use std::rc::Rc;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Selection};

use super::data::Data;
use super::{Checked, violated};
use crate::zab::tree::Tree;
use crate::zab::types::{Epoch, Txn, Zxid};

#[derive(Clone, Default)]
pub(super) struct Broadcast {
    /// The established leaders, each with the end of the history that it began with.
    leaders: Map<Epoch, (Zxid, NodeEvent)>,
    proposed: Map<Zxid, Occurrence>,
    /// The first delivery of each transaction.
    delivered: Map<Zxid, Occurrence>,
    data: Data,
    /// The epochs with several leaders, in which a zxid does not identify one proposal.
    disputed: Vec<Epoch>,
    pub(super) selection: Selection,
}

/// A transaction, the one before it, and the event at which they were seen in this order.
#[derive(Clone)]
struct Occurrence {
    txn: Rc<Txn>,
    after: Zxid,
    event: NodeEvent,
}

impl Broadcast {
    /// Returns the last transaction that any server has delivered.
    pub(super) fn last(&self) -> Zxid {
        self.delivered.last_key_value().map_or(Zxid::default(), |(zxid, _)| *zxid)
    }

    /// Returns the first delivery of a transaction.
    #[cold]
    pub(super) fn delivery(&self, zxid: Zxid) -> Option<NodeEvent> {
        self.delivered.get(&zxid).map(|first| first.event)
    }

    pub(super) fn establish(&mut self, epoch: Epoch, last: Zxid, here: NodeEvent) -> Checked {
        let node = here.node;
        if let Some((_, other)) = self.leaders.insert(epoch, (last, here)) {
            let story = format_args!(
                "two leaders: {node} is established as leader of epoch {epoch}, but {} already was",
                other.node
            );
            self.selection
                .report(violated("one-leader-an-epoch", story).against(other, "was established as leader"))?;
            self.disputed.push(epoch);
        }
        match self.delivered.range(..Zxid { epoch, counter: 0 }).next_back() {
            Some((zxid, Occurrence { txn, event, .. })) if *zxid > last => {
                let story = format_args!(
                    "lost transaction: {node} starts epoch {epoch} with a history that ends at {last}, but {} has already delivered {txn}",
                    event.node
                );
                self.selection.report(violated("primary-integrity", story).against(*event, "delivered the transaction"))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn propose(&mut self, txn: &Rc<Txn>, after: Zxid, event: NodeEvent) {
        self.proposed.insert(txn.zxid, Occurrence { txn: txn.clone(), after, event });
    }

    fn proposal(&self, zxid: Zxid, node: NodeId) -> Result<&Occurrence, Box<InvariantViolation>> {
        self.proposed.get(&zxid).ok_or_else(|| unproposed(zxid, node))
    }

    pub(super) fn log(&self, zxid: Zxid, after: Zxid, node: NodeId) -> Checked {
        let Occurrence { txn, after: due, event } = self.proposal(zxid, node)?;
        if after != *due && !self.disputed.contains(&zxid.epoch) {
            let story = format_args!(
                "the log of {node} has {txn} directly after {after}, but {} proposed it after {due}",
                event.node
            );
            return Err(violated("prefix-consistency", story).against(*event, "proposed the transaction"));
        }
        Ok(())
    }

    pub(super) fn deliver(&mut self, txn: &Rc<Txn>, after: Zxid, here: NodeEvent) -> Checked {
        let (node, zxid) = (here.node, txn.zxid);
        let wrong = |property, why: std::fmt::Arguments<'_>| {
            violated(property, format_args!("{node} delivers {txn} directly after {after}, {why}"))
        };
        let proposal = self.proposed.get(&zxid);
        match proposal {
            None => self.selection.report(unproposed(zxid, node))?,
            Some(proposal) if proposal.txn != *txn && !self.disputed.contains(&zxid.epoch) => {
                let violation = wrong("integrity", format_args!("but its primary broadcast {}", proposal.txn));
                self.selection
                    .report(violation.against(proposal.event, "proposed a different transaction with that zxid"))?;
            }
            Some(_) => {}
        }
        if zxid.epoch < after.epoch {
            let violation = wrong("global-primary-order", format_args!("which belongs to a later epoch"));
            self.selection
                .report(violation.against_any(self.delivery(after), "delivered the later epoch's transaction"))?;
        } else if zxid != after.next(zxid.epoch)
            && let Some(proposal) = proposal
        {
            let why = format_args!("but its primary broadcast it after {}", proposal.after);
            self.selection
                .report(wrong("local-primary-order", why).against(proposal.event, "proposed the transaction"))?;
        }
        match self.delivered.get(&zxid) {
            Some(first) if first.after == after => return Ok(()),
            Some(Occurrence { after, event, .. }) => {
                let violation = wrong("total-order", format_args!("but {} delivered it after {after}", event.node))
                    .against(*event, "delivered the transaction");
                return self.selection.report(violation);
            }
            None => {}
        }
        if let Some((_, Occurrence { txn, event, .. })) =
            self.delivered.last_key_value().filter(|(last, _)| **last != after)
        {
            let violation = wrong("agreement", format_args!("but {} delivered {txn} without it", event.node))
                .against(*event, "delivered the conflicting transaction");
            self.selection.report(violation)?;
        }
        if let Some((epoch, (_, leader))) = self.leaders.range(zxid.epoch + 1..).find(|(_, (last, _))| *last < zxid) {
            let violation =
                wrong("primary-integrity", format_args!("but {} started epoch {epoch} without it", leader.node))
                    .against(*leader, "was established as leader");
            self.selection.report(violation)?;
        }
        self.delivered.insert(zxid, Occurrence { txn: txn.clone(), after, event: here });
        self.selection.filter(self.data.check_write(txn, node))?;
        self.data.apply(txn, here);
        Ok(())
    }

    pub(super) fn check_tree(&self, tree: &Tree, node: NodeId) -> Checked {
        let Some(path) = self.data.difference(tree) else { return Ok(()) };
        let (at, has) = (tree.zxid, tree.paths.get(&path));
        let [is, due] = [has, self.data.content(path, at)]
            .map(|txn| txn.map_or("absent".to_owned(), |txn| format!("set by {txn}")));
        let story =
            format_args!("{node} has delivered up to {at}, but {path} in its tree is {is}; expected it to be {due}");
        let later = has.into_iter().chain(self.data.last_change(path, at)).map(|txn| txn.zxid).max();
        let mut violation = violated("replicas-agree", story);
        match self.proposal(later.expect("they differ, so one exists"), node) {
            Ok(proposal) => violation = violation.against(proposal.event, "proposed the change"),
            Err(unproposed) => self.selection.report(unproposed)?,
        }
        self.selection.report(violation.against_any(self.data.last_delivery(path, at), "delivered the expected change"))
    }

    /// Returns the data, for a node that relies on all transactions up to `zxid`. These count as
    /// delivered from now on: a server may have delivered them in an event that a crash cut short.
    pub(super) fn up_to(&mut self, mut zxid: Zxid, here: NodeEvent) -> Result<&Data, Box<InvariantViolation>> {
        let mut unseen = Vec::new();
        while zxid != Zxid::default() && !self.delivered.contains_key(&zxid) {
            let proposal = self.proposal(zxid, here.node)?;
            zxid = proposal.after;
            unseen.push(proposal.clone());
        }
        while let Some(Occurrence { txn, after, .. }) = unseen.pop() {
            self.deliver(&txn, after, here)?;
        }
        Ok(&self.data)
    }
}

#[cold]
fn unproposed(zxid: Zxid, node: NodeId) -> Box<InvariantViolation> {
    violated("integrity", format_args!("{node} has transaction {zxid}, which no primary broadcast"))
}
