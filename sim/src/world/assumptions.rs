//! Decides whether faults beyond a protocol's assumptions excuse a violation: clocks outside the
//! bound, silent data loss, or a lost quorum.

use std::collections::BTreeSet;

use super::Core;
use super::liveness::names;
use super::nodes::Nodes;
use super::operations::Responses;
use crate::check::invariant::InvariantViolation;
use crate::disk::RecordId;
use crate::id::{NodeId, OpId};
use crate::node::{Recovered, VoterSet};
use crate::run::Verdict;
use crate::sorted::Set;
use crate::time::{Instant, Ppm, Span};

/// A time in which a clock broke the protocol's clock bound.
#[derive(Clone)]
pub(super) struct ClockViolation {
    node: NodeId,
    since: Instant,
    /// When the clock was within the bound again, and how far it had been set back. `None` while it
    /// is not.
    over: Option<(Instant, Span)>,
    /// A description for people.
    what: String,
}

impl ClockViolation {
    /// Returns whether a lease of this length may be wrong at this instant: one that was granted
    /// before the violation was over. It counts from the sending of a message, so it ends within
    /// its length afterwards; the factor of two allows for drift within the bound.
    fn reaches(&self, at: Instant, length: Span) -> bool {
        self.since <= at && self.over.is_none_or(|(over, jump)| at <= over + jump + length.times(2))
    }
}

/// A read that a node has answered by its lease, within reach of a clock that broke the bound.
#[derive(Clone, Copy)]
pub(super) struct DoubtedRead {
    node: NodeId,
    op: OpId,
    at: Instant,
    /// Index of the violation of the clock bound.
    violation: usize,
}

impl Core<'_> {
    pub(super) fn check_clock_jump(&mut self, node: NodeId, by: i64) {
        if self.traits.clock_bound.is_some() {
            // Only a clock that is set back makes a lease last longer.
            let over = Some((self.now, Span::nanos(by.min(0).unsigned_abs())));
            let what = format!("the clock of {node} jumped");
            self.clock_violations.push(ClockViolation { node, since: self.now, over, what });
        }
    }

    pub(super) fn check_clock_bound(&mut self, node: NodeId, rate: i32) {
        let Some(bound) = self.traits.clock_bound else { return };
        let now = self.now;
        let open = |violation: &&mut ClockViolation| violation.node == node && violation.over.is_none();
        self.clock_violations.iter_mut().filter(open).for_each(|violation| violation.over = Some((now, Span::ZERO)));
        if rate.unsigned_abs() > bound.parts() {
            let how = if rate < 0 { "slow" } else { "fast" };
            let what = match rate.unsigned_abs() {
                parts @ 0..=1_000_000 => format!("the clock of {node} ran {} {how}", Ppm::new(parts)),
                _ => format!("the clock of {node} ran more than twice as fast as it should"),
            };
            self.clock_violations.push(ClockViolation { node, since: now, over: None, what });
        }
    }

    /// Notes that a node has answered this operation by its lease, if a clock has broken the bound
    /// within reach of that lease.
    #[cold]
    pub(super) fn note_lease_read(&mut self, node: NodeId, op: OpId, length: Span) {
        let reaching = self.clock_violations.iter().position(|violation| violation.reaches(self.now, length));
        if let Some(violation) = reaching {
            self.doubted_reads.push(DoubtedRead { node, op, at: self.now, violation });
        }
    }

    /// Returns the verdict on a history, given that clocks may have broken the bound.
    ///
    /// A violation stands unless the history is linearizable without the responses that relied on
    /// those clocks. They are the reads that a lease answered within reach of such a clock; all
    /// later responses, if the protocol does not say which are answered by leases.
    pub(super) fn unless_clock_violated(&self, verdict: Verdict) -> Verdict {
        let Verdict::Violation(violation) = &verdict else { return verdict };
        let (Some(bound), Some(first)) = (self.traits.clock_bound, self.clock_violations.first()) else {
            return verdict;
        };
        if !matches!(violation.check, "linearizability" | "isolation") {
            return verdict;
        }
        let (without, read) = if self.traits.lease_reads.is_some() {
            let doubted: Set<OpId> = self.doubted_reads.iter().map(|read| read.op).collect();
            let told = self.doubted_reads.iter().find(|read| violation.about.contains(&read.op));
            let Some(read) = told.or(self.doubted_reads.first()) else { return verdict };
            (self.operations.judge(self.plan, Responses::Except(&doubted)), Some(read))
        } else {
            (self.operations.judge(self.plan, Responses::Before(first.since)), None)
        };
        match without {
            Verdict::Pass => {}
            other => return other,
        }
        let broken = read.map_or(first, |read| &self.clock_violations[read.violation]);
        let how = match read {
            Some(DoubtedRead { node, op, at, .. }) => format!("{node} answered {op} by its lease at {at}"),
            None => "the responses after that may rely on it".to_owned(),
        };
        Verdict::AssumptionExceeded(format!(
            "{} at {}, and {how}; the protocol relies on clocks that run at most {bound} fast or slow, and never jump. Without that, the history is linearizable ({})",
            broken.what, broken.since, violation.property
        ))
    }

    /// Excuses a node that has broken a promise by booting, if its disk has lost or overwritten
    /// durable records without a sign, and the same node keeps all its promises with them.
    pub(super) fn blame_disk(&mut self, node: NodeId, intact: &Recovered<RecordId>) {
        let Some(Verdict::Violation(violation)) = self.verdict.clone() else { return };
        if violation.check == "invariant" && self.with_nodes(|nodes, core| nodes.trial_boot(core, node, intact)).is_ok()
        {
            let property = &violation.property;
            let what = violation.story.first().cloned().unwrap_or_default();
            self.verdict = Some(Verdict::AssumptionExceeded(format!(
                "the disk of {node} has lost or overwritten records that a sync had reported as durable, and nothing shows it. With them, {node} \
                 breaks no promise when it boots; without them: {what} ({property})"
            )));
        }
    }
}

/// Returns the verdict if the protocol attributes an invariant violation to a fault.
pub(super) fn excused_by_protocol(nodes: &dyn Nodes, violation: &InvariantViolation) -> Option<Verdict> {
    nodes.excuse(violation).map(|fault| Verdict::AssumptionExceeded(format!("{fault} ({})", violation.property)))
}

/// Explains why the cluster cannot be blamed: the core alone is no quorum of this voter set.
pub(super) fn lost_quorum(core: &BTreeSet<NodeId>, voters: &VoterSet) -> Verdict {
    let members = &voters.members;
    let gone = names(members.difference(core));
    let left = members.intersection(core).count();
    Verdict::AssumptionExceeded(format!(
        "{gone} cannot be relied on, because their disks were lost or damaged or they never came back, and the other {left} of {} \
         members ({}) are no quorum",
        members.len(),
        names(members.iter())
    ))
}
