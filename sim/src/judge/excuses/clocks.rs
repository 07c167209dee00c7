//! Records clock errors, and finds those that exceed the protocol's assumptions.

use super::{Excuse, Remedy, is_tolerated};
use crate::base::id::{NodeId, OpId};
use crate::base::sorted::Set;
use crate::base::text::and_more;
use crate::base::time::{Instant, Ppm, Span};
use crate::check::{CheckKind, PropertyClass, Verdict, Violation};
use crate::judge::history::run_checker;
use crate::judge::{Cluster, Responses, Traits};
use crate::node::Excess;

/// A jump of a clock, or a period of drift.
#[derive(Clone, Copy)]
struct ClockError {
    node: NodeId,
    /// The index of the injected fault. `None` for the clock's own drift.
    fault: Option<usize>,
    since: Instant,
    /// `None` while the drift lasts.
    until: Option<Instant>,
    size: Size,
}

#[derive(Clone, Copy)]
enum Size {
    /// In nanoseconds, with the clock's own drift in parts per million.
    Jump { by: i64, own_drift: i32 },
    /// In parts per million: the clock's rate, and the fault's share of it.
    Drift { rate: i32, by_fault: i32 },
}

#[derive(Clone, Copy)]
struct LeaseRead {
    node: NodeId,
    op: OpId,
    at: Instant,
}

impl ClockError {
    fn is_backwards(&self) -> bool {
        match self.size {
            Size::Jump { by, .. } => by < 0,
            Size::Drift { rate, .. } => rate < 0,
        }
    }

    fn jump(&self) -> u64 {
        if let Size::Jump { by, .. } = self.size { by.unsigned_abs() } else { 0 }
    }

    fn rate(&self) -> u32 {
        if let Size::Drift { rate, .. } = self.size { rate.unsigned_abs() } else { 0 }
    }

    /// Returns whether the error can invalidate the lease behind a read. That takes a holder that
    /// is behind, or another node that is ahead, while the lease lasted. A lease ends within its
    /// length after the error; the factor of two allows for drift within the bound.
    fn affects(&self, read: &LeaseRead, length: Span) -> bool {
        let extension = Span::nanos(if self.is_backwards() { self.jump() } else { 0 });
        (self.node == read.node) == self.is_backwards()
            && self.since <= read.at
            && self.until.is_none_or(|until| read.at <= until + extension + length.times(2))
    }

    /// `drift` is the most that a fault may add, and `bound` the limit of the clock's own drift.
    fn remedy(&self, drift: Ppm, bound: Ppm) -> Remedy {
        match (self.fault, self.size) {
            (Some(fault), Size::Jump { .. }) => Remedy::Remove(fault),
            (Some(fault), Size::Drift { by_fault, .. }) if by_fault.unsigned_abs() > drift.parts() => {
                Remedy::LimitDrift(fault, drift)
            }
            _ => Remedy::LimitBaseDrift(bound),
        }
    }

    fn describe(&self) -> String {
        let (node, at) = (self.node, self.since);
        let (direction, speed) = if self.is_backwards() { ("back", "slow") } else { ("ahead", "fast") };
        match (self.size, self.rate()) {
            (Size::Jump { .. }, _) => {
                format!("the clock of {node} jumped {direction} by {} at {at}", Span::nanos(self.jump()))
            }
            (_, parts @ 0..=1_000_000) => format!("the clock of {node} ran {} {speed} at {at}", Ppm::new(parts)),
            _ => format!("the clock of {node} ran at more than twice the correct rate at {at}"),
        }
    }
}

/// The clock errors of a run, and the reads that a lease has answered since the first.
#[derive(Clone, Default)]
pub(crate) struct ClockErrors {
    errors: Vec<ClockError>,
    lease_reads: Vec<LeaseRead>,
}

impl ClockErrors {
    /// Records a jump of a clock with this drift of its own.
    pub(crate) fn add_jump(&mut self, node: NodeId, fault: usize, now: Instant, by: i64, own_drift: i32) {
        let size = Size::Jump { by, own_drift };
        self.errors.push(ClockError { node, fault: Some(fault), since: now, until: Some(now), size });
    }

    /// Records the new rate of a clock. `strongest` is the drift fault in force, with its rate, and
    /// `bound` the drift that the protocol assumes.
    pub(crate) fn set_rate(
        &mut self,
        node: NodeId,
        now: Instant,
        rate: i32,
        strongest: Option<(usize, i32)>,
        bound: Option<Ppm>,
    ) {
        if let Some(open) = self.errors.iter_mut().rfind(|error| error.node == node && error.until.is_none()) {
            open.until = Some(now);
        }
        if strongest.is_some() || bound.is_some_and(|bound| rate.unsigned_abs() > bound.parts()) {
            let size = Size::Drift { rate, by_fault: strongest.map_or(0, |(_, rate)| rate) };
            let fault = strongest.map(|(fault, _)| fault);
            self.errors.push(ClockError { node, fault, since: now, until: None, size });
        }
    }

    #[inline]
    pub(crate) fn add_lease_read(&mut self, node: NodeId, op: OpId, at: Instant) {
        if !self.errors.is_empty() {
            self.lease_reads.push(LeaseRead { node, op, at });
        }
    }

    pub(super) fn faults(&self) -> impl Iterator<Item = usize> {
        self.errors.iter().filter_map(|error| error.fault)
    }

    /// Returns whether a clock beyond the bound can have invalidated a node's present lease.
    pub(in crate::judge) fn affect_lease(&self, traits: &Traits, node: NodeId, op: OpId, now: Instant) -> bool {
        let (Some(length), Some(bound)) = (traits.lease_length, traits.clock_bound) else { return false };
        !self.behind(&LeaseRead { node, op, at: now }, length, bound).is_empty()
    }

    /// Returns the errors that can have invalidated a lease. Jumps count only if, together with the
    /// drift, they move a clock further than the bound allows during one lease.
    fn behind(&self, read: &LeaseRead, length: Span, bound: Ppm) -> Vec<&ClockError> {
        let near: Vec<&ClockError> = self.errors.iter().filter(|error| error.affects(read, length)).collect();
        let matters = |error: &&ClockError| {
            let Size::Jump { by, own_drift } = error.size else { return error.rate() > bound.parts() };
            let same_clock = || near.iter().filter(|other| other.node == error.node);
            let rate = same_clock().map(|other| other.rate()).fold(own_drift.unsigned_abs(), u32::max);
            let slack = Ppm::new(bound.parts().saturating_sub(rate)).of(length.as_nanos());
            by != 0 && same_clock().map(|other| other.jump()).fold(0, u64::saturating_add) > slack
        };
        near.iter().copied().filter(matters).collect()
    }
}

/// The reads that may have relied on clocks beyond the protocol's bound.
pub(in crate::judge) struct DoubtedReads {
    /// The verdict on the history without their responses.
    pub(in crate::judge) verdict_without: Verdict,
    excuse: Excuse,
}

/// Returns the reads that may explain a violation of the history, if there are any.
pub(in crate::judge) fn doubted_reads(cluster: &Cluster<'_>, violation: &Violation) -> Option<DoubtedReads> {
    let (bound, log) = (cluster.traits.clock_bound?, &cluster.fault_log.clocks);
    if !is_about_responses(violation) {
        return None;
    }
    let mut errors: Vec<&ClockError> = Vec::new();
    let (verdict_without, how) = if let Some(length) = cluster.traits.lease_length {
        let (mut doubted, mut shown) = (Set::new(), None);
        for read in &log.lease_reads {
            let found = log.behind(read, length, bound);
            let Some(&first) = found.first() else { continue };
            doubted.insert(read.op);
            if shown.is_none() || violation.about.contains(&read.op) {
                shown = Some((first, read));
            }
            errors.extend(found);
        }
        let (error, LeaseRead { node, op, at }) = shown?;
        let how = format!("{}, and {node} served {op} under its lease at {at}", error.describe());
        (run_checker(cluster, Responses::Except(&doubted)).verdict, how)
    } else {
        errors.extend(log.errors.iter().filter(|error| error.jump() > 0 || error.rate() > bound.parts()));
        let first = errors.first()?;
        let how = format!("{}, and later reads may rely on it", first.describe());
        (run_checker(cluster, Responses::ExceptReadsFrom(first.since)).verdict, how)
    };
    let mut remedies = Vec::new();
    for remedy in errors.iter().map(|error| error.remedy(bound.beyond(cluster.plan.clock.drift), bound)) {
        if !remedies.contains(&remedy) {
            remedies.push(remedy);
        }
    }
    let why = format!("{how}; the protocol assumes clock drift of at most {bound} and no clock jumps");
    Some(DoubtedReads { verdict_without, excuse: Excuse { why, remedies, only_explains: false } })
}

fn is_about_responses(violation: &Violation) -> bool {
    matches!(violation.check, CheckKind::Linearizability | CheckKind::Isolation | CheckKind::Consistency)
}

/// A protocol with a clock bound is excused only for reads, and only if the history is correct
/// without them. Otherwise, and for liveness, the declared fault model applies.
pub(in crate::judge) fn excuse(cluster: &Cluster<'_>, violation: &Violation) -> Option<Excuse> {
    if cluster.traits.clock_bound.is_none() || violation.class == PropertyClass::Liveness {
        return model_excuse(cluster, violation).or_else(|| skew_excuse(cluster, violation));
    }
    let doubted = doubted_reads(cluster, violation)?;
    (doubted.verdict_without == Verdict::Pass).then_some(doubted.excuse)
}

/// Blames the offsets and the own drift of the clocks, if they have exceeded the model's skew.
fn skew_excuse(cluster: &Cluster<'_>, violation: &Violation) -> Option<Excuse> {
    let bound = cluster.model?.skew?;
    let widest = |at: Instant| {
        let readings = || cluster.nodes().map(|node| (cluster.state.own_clock(node).read(at), node));
        let ((early, behind), (late, ahead)) = (readings().min()?, readings().max()?);
        Some((late.since(early), ahead, behind, at))
    };
    // The differences change at constant rates, so they are greatest at the start or the end.
    let (skew, ahead, behind, at) = widest(Instant::ZERO).max(widest(violation.came.unwrap_or(violation.at)))?;
    (skew > bound).then(|| Excuse {
        why: format!(
            "with `offset` and `drift` in [clock], the clock of {ahead} was {skew} ahead of that of {behind} at \
             {at}; the fault model allows {bound}"
        ),
        remedies: vec![Remedy::SynchronizeClocks],
        only_explains: false,
    })
}

fn model_excuse(cluster: &Cluster<'_>, violation: &Violation) -> Option<Excuse> {
    let model = cluster.model?;
    // A protocol that tolerates jumps relies on clocks only for liveness.
    if model.jumps && violation.class != PropertyClass::Liveness {
        return None;
    }
    let exceeds = |error: &&ClockError| match error.size {
        Size::Jump { by, .. } => by != 0 && !model.jumps,
        Size::Drift { by_fault, .. } => by_fault.unsigned_abs() > model.drift.parts(),
    };
    let until = violation.came.unwrap_or(violation.at);
    let mut errors = Vec::from_iter(cluster.fault_log.clocks.errors.iter().filter(exceeds));
    errors.retain(|error| error.since <= until && !is_tolerated(cluster, Excess::Clock(error.node), violation));
    let first = errors.first()?.describe();
    let remedies = errors.iter().map(|error| error.remedy(model.drift, Ppm::ONE)).collect();
    // The fault model of hosted nodes is our assumption, not a statement of their authors.
    if cluster.hosting().is_some_and(|hosting| !hosting.relies_on_clock) {
        let why = cluster.with_node_names(&first) + &and_more(", ", errors.len(), 1).unwrap_or_default();
        return Some(Excuse { why, remedies, only_explains: true });
    }
    let jumps = if model.jumps { "" } else { " and no jumps" };
    let why = format!("{first}; the fault model allows {} of drift{jumps}", model.drift);
    Some(Excuse { why, remedies, only_explains: false })
}
