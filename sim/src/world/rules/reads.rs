//! Checks that a linearizable read is fresh, and that a quorum has confirmed it.

use super::quorums::Demand;
use super::{Rules, Step, position, violation};
use crate::base::id::{NodeId, OpId};
use crate::check::rules::Rule;
use crate::facts::Role;
use crate::facts::log::Purpose;
use crate::result::remark::{Remark, RemarkClass};
use crate::world::Core;

const LEASE_HELP: &str = "\nif the node relies on a lease, declare that with `Node::lease_reads`";

/// The last read of a client.
#[derive(Clone, Copy)]
struct Read {
    seq: u32,
    /// The first process that did not reject it, as a node and its life.
    taker: (NodeId, u32),
    /// The step of its arrival there, and the highest commit index of any node at that time.
    step: u64,
    commit: u64,
    /// Whether another process has accepted it too. It may then be in the log, or in a session.
    is_shared: bool,
    is_answered: bool,
}

#[derive(Clone, Default)]
pub(super) struct Reads {
    /// By client.
    last: Vec<Option<Read>>,
    /// The number of those that are not answered.
    waiting: usize,
    /// The read that the present step receives.
    arrival: Option<OpId>,
    /// The reads that it answers, each with whether it does so by a lease.
    answers: Vec<(OpId, bool)>,
}

impl Reads {
    #[inline]
    pub(super) fn are_waiting(&self) -> bool {
        self.waiting > 0
    }

    #[inline]
    pub(super) fn concern_step(&self) -> bool {
        self.arrival.is_some() || !self.answers.is_empty()
    }

    pub(super) fn end_step(&mut self) {
        self.arrival = None;
        self.answers.clear();
    }

    #[inline]
    fn get(&mut self, op: OpId) -> Option<&mut Read> {
        self.last.get_mut(op.client.index())?.as_mut().filter(|read| read.seq == op.seq)
    }

    fn accept(&mut self, op: OpId, new: Read) {
        if op.client.index() >= self.last.len() {
            self.last.resize(op.client.index() + 1, None);
        }
        match &mut self.last[op.client.index()] {
            Some(read) if read.seq >= op.seq => read.is_shared |= read.seq == op.seq && read.taker != new.taker,
            last => self.waiting += usize::from(last.replace(new).is_none_or(|old| old.is_answered)),
        }
    }
}

impl Rules {
    /// Must precede the step that receives a read.
    #[inline]
    pub(in crate::world) fn receive_read(&mut self, op: OpId) {
        if self.checks(Rule::ReadQuorum) || self.checks(Rule::FreshReads) {
            self.reads.arrival = Some(op);
        }
    }

    /// Must precede the check of the step that responds to an operation.
    #[inline]
    pub(in crate::world) fn note_reply(&mut self, op: OpId, is_by_lease: bool) {
        if self.reads.arrival == Some(op) || self.reads.get(op).is_some() {
            self.reads.answers.push((op, is_by_lease));
        }
    }

    #[inline(never)]
    pub(super) fn check_reads(&mut self, core: &mut Core<'_>, step: &Step<'_>, epoch: u64) {
        let taker = (step.node, self.peers[step.node.index()].life);
        if let Some(op) =
            self.reads.arrival.filter(|op| !step.rejects || self.reads.answers.iter().any(|it| it.0 == *op))
        {
            let (step, commit) = (self.steps, self.commit);
            self.reads.accept(op, Read { seq: op.seq, taker, step, commit, is_shared: false, is_answered: false });
        }
        for place in 0..self.reads.answers.len() {
            let (op, is_by_lease) = self.reads.answers[place];
            let Some(read) = self.reads.get(op) else { continue };
            let read = std::mem::replace(read, Read { is_answered: true, ..*read });
            self.reads.waiting -= usize::from(!read.is_answered);
            // Without `lease_reads`, every read may rely on a clock bound.
            let may_use_clock = core.traits.clock_bound.is_some() && self.lease_length.is_none();
            if is_by_lease && step.is.lease_until.is_none() && !core.traits.is_built_in {
                let remedy = "return the end of the lease from `Node::lease_until`";
                core.add_remark(Remark::new(RemarkClass::Gap, "no-lease-end", "invariant/lease-quorum", remedy));
            }
            if !may_use_clock && self.replicas.contains(&step.node) && (read.taker == taker || read.is_shared) {
                self.check_read(core, step, epoch, (op, read), is_by_lease);
            }
        }
        self.reads.end_step();
    }

    fn check_read(&mut self, core: &Core<'_>, step: &Step<'_>, epoch: u64, (op, read): (OpId, Read), by_lease: bool) {
        let (node, applied, was) = (step.node, step.is.applied, self.peers[step.node.index()].observation);
        let demand = Demand::AfterStep { epoch, step: read.step };
        // A node that does not lead may pass on the response of one that does.
        let is_proxy = step.is.role != Role::Leader && was.role != Role::Leader && {
            let asked = Demand::AfterStep { epoch: u64::MAX, step: read.step };
            NodeId::all(self.peers.len()).any(|other| other != node && self.meets(node, other, asked))
        };
        if applied < read.commit
            && !is_proxy
            && (!by_lease || core.plan.checks_beyond_assumptions() || !core.has_clock_error_behind_lease(node, op))
        {
            let at = position(step.log, read.commit);
            let story = format!(
                "{node} answers the read {op} after applying {applied} entries, but {at} was committed when it arrived"
            );
            let committed = self.first_decider(read.commit);
            self.report(violation(Rule::FreshReads, story, at).about(op).against_any(committed, "decided the entry"));
        }
        let is_exempt = by_lease || read.is_shared || !self.has_elections || (is_proxy && !self.relays);
        if is_exempt || self.has_quorum(step, Purpose::Read, demand) {
            return;
        }
        // A read in the log needs only the quorum of its own index.
        if (was.applied + 1..=applied).any(|index| self.has_quorum(step, Purpose::Commit(index), demand)) {
            return;
        }
        Rules::query(&self.replicas, step.log, Purpose::Read, &mut self.sets);
        let action = format!("{node} answers the read {op}{}", self.in_epoch(epoch));
        let subject = position(step.log, read.commit.max(1));
        let mut violation = self.lack_of_quorum(Rule::ReadQuorum, step, &action, demand, subject).about(op);
        if self.lease_length.is_none() && !core.traits.is_built_in && !core.traits.is_adapter {
            violation.story += LEASE_HELP;
        }
        self.report(violation);
    }
}
