//! Records clock errors, and finds those that exceed the protocol's assumptions.

use super::{Excuse, Remedy};
use crate::base::id::{NodeId, OpId};
use crate::base::sorted::Set;
use crate::base::text::and_more;
use crate::base::time::{Instant, Ppm, Span};
use crate::check::{Verdict, Violation};
use crate::machine::clock::Clock;
use crate::node::Excess;
use crate::world::Core;
use crate::world::machine::Machine;
use crate::world::operations::Responses;

/// A jump of a clock, or a period of drift.
#[derive(Clone, Copy)]
pub(super) struct ClockError {
    node: NodeId,
    /// The index of the injected fault. `None` for the clock's own drift.
    pub(super) fault: Option<usize>,
    since: Instant,
    /// `None` while the drift lasts.
    until: Option<Instant>,
    size: Size,
}

#[derive(Clone, Copy)]
enum Size {
    /// In nanoseconds.
    Jump(i64),
    /// In parts per million: the clock's rate, and the fault's share of it.
    Drift { rate: i32, by_fault: i32 },
}

#[derive(Clone, Copy)]
pub(super) struct LeaseRead {
    node: NodeId,
    op: OpId,
    at: Instant,
}

impl ClockError {
    fn is_backwards(&self) -> bool {
        match self.size {
            Size::Jump(by) => by < 0,
            Size::Drift { rate, .. } => rate < 0,
        }
    }

    fn jump(&self) -> u64 {
        if let Size::Jump(by) = self.size { by.unsigned_abs() } else { 0 }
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
            (Some(fault), Size::Jump(_)) => Remedy::Remove(fault),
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
            (Size::Jump(_), _) => {
                format!("the clock of {node} jumped {direction} by {} at {at}", Span::nanos(self.jump()))
            }
            (_, parts @ 0..=1_000_000) => format!("the clock of {node} ran {} {speed} at {at}", Ppm::new(parts)),
            _ => format!("the clock of {node} ran at more than twice the correct rate at {at}"),
        }
    }
}

impl Core<'_> {
    pub(in crate::world) fn note_jump(&mut self, node: NodeId, fault: usize, by: i64) {
        let (since, until) = (self.now, Some(self.now));
        self.evidence.clock_errors.push(ClockError { node, fault: Some(fault), since, until, size: Size::Jump(by) });
    }

    /// Records the new rate of a clock. `strongest` is the drift fault in force, with its rate.
    pub(in crate::world) fn note_rate(&mut self, node: NodeId, rate: i32, strongest: Option<(usize, i32)>) {
        let errors = &mut self.evidence.clock_errors;
        if let Some(open) = errors.iter_mut().rfind(|error| error.node == node && error.until.is_none()) {
            open.until = Some(self.now);
        }
        if strongest.is_some() || self.traits.clock_bound.is_some_and(|bound| rate.unsigned_abs() > bound.parts()) {
            let size = Size::Drift { rate, by_fault: strongest.map_or(0, |(_, rate)| rate) };
            let fault = strongest.map(|(fault, _)| fault);
            errors.push(ClockError { node, fault, since: self.now, until: None, size });
        }
    }

    #[inline]
    pub(in crate::world) fn note_lease_read(&mut self, node: NodeId, op: OpId) {
        if !self.evidence.clock_errors.is_empty() {
            self.evidence.lease_reads.push(LeaseRead { node, op, at: self.now });
        }
    }

    /// A protocol with a clock bound is excused only for reads. Otherwise, and for liveness, the
    /// declared fault model applies.
    pub(in crate::world) fn clock_excuse(&self, verdict: &mut Verdict) -> Option<Excuse> {
        let Verdict::Violation(violation) = &*verdict else { return None };
        match (self.traits.clock_bound, violation.check) {
            (Some(bound), "linearizability" | "isolation" | "consistency") => self.stale_read_excuse(bound, verdict),
            (None, _) | (_, "liveness") => self.clock_model_excuse(violation).or_else(|| self.skew_excuse(violation)),
            (Some(_), _) => None,
        }
    }

    /// Blames the offsets and the own drift of the clocks, if they have exceeded the model's skew.
    fn skew_excuse(&self, violation: &Violation) -> Option<Excuse> {
        let bound = self.model?.skew?;
        let widest = |at: Instant| {
            let own_reading = |machine: &Machine| Clock::new(machine.own_offset, machine.own_drift).read(at);
            let readings = || self.machines.iter().map(own_reading).zip(NodeId::all(self.plan.nodes));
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

    fn clock_model_excuse(&self, violation: &Violation) -> Option<Excuse> {
        // A protocol that tolerates jumps relies on clocks only for liveness.
        let model = self.model.filter(|model| !model.jumps || violation.check == "liveness")?;
        let exceeds = |error: &&ClockError| match error.size {
            Size::Jump(by) => by != 0 && !model.jumps,
            Size::Drift { by_fault, .. } => by_fault.unsigned_abs() > model.drift.parts(),
        };
        let until = violation.came.unwrap_or(violation.at);
        let errors: Vec<&ClockError> = (self.evidence.clock_errors.iter().filter(exceeds))
            .filter(|error| error.since <= until && !self.is_tolerated(Excess::Clock(error.node), violation))
            .collect();
        let remedies = errors.iter().map(|error| error.remedy(model.drift, Ppm::ONE)).collect();
        // The fault model of programs is our assumption, not a statement of their authors.
        if self.hosting().is_some_and(|hosting| !hosting.relies_on_clock) {
            let more = and_more(", ", errors.len(), 1).unwrap_or_default();
            let why = self.with_node_names(&errors.first()?.describe()) + &more;
            return Some(Excuse { why, remedies, only_explains: true });
        }
        let jumps = if model.jumps { "" } else { " and no jumps" };
        let why = format!("{}; the fault model allows {} of drift{jumps}", errors.first()?.describe(), model.drift);
        Some(Excuse { why, remedies, only_explains: false })
    }

    /// The history must be correct without the reads that relied on clocks beyond the bound.
    fn stale_read_excuse(&self, bound: Ppm, verdict: &mut Verdict) -> Option<Excuse> {
        let Verdict::Violation(violation) = &*verdict else { return None };
        let mut errors: Vec<&ClockError> = Vec::new();
        let (without, how) = if let Some(length) = self.traits.lease_length {
            let (mut doubted, mut shown) = (Set::new(), None);
            for read in &self.evidence.lease_reads {
                let found = self.errors_behind(read, length, bound);
                let Some(&first) = found.first() else { continue };
                doubted.insert(read.op);
                if shown.is_none() || violation.about.contains(&read.op) {
                    shown = Some((first, read));
                }
                errors.extend(found);
            }
            let (error, LeaseRead { node, op, at }) = shown?;
            let how = format!("{}, and {node} served {op} under its lease at {at}", error.describe());
            (self.operations.judge(self.plan, Responses::Except(&doubted)), how)
        } else {
            errors.extend(self.evidence.clock_errors.iter().filter(|e| e.jump() > 0 || e.rate() > bound.parts()));
            let first = errors.first()?;
            let how = format!("{}, and later reads may rely on it", first.describe());
            (self.operations.judge(self.plan, Responses::ExceptReadsFrom(first.since)), how)
        };
        if without != Verdict::Pass {
            *verdict = without;
            return None;
        }
        let mut remedies = Vec::new();
        for remedy in errors.iter().map(|error| error.remedy(bound.beyond(self.plan.clock.drift), bound)) {
            if !remedies.contains(&remedy) {
                remedies.push(remedy);
            }
        }
        let why = format!("{how}; the protocol assumes clock drift of at most {bound} and no clock jumps");
        Some(Excuse { why, remedies, only_explains: false })
    }

    /// Returns whether a clock beyond the bound can have invalidated a node's present lease.
    pub(in crate::world) fn has_clock_error_behind_lease(&self, node: NodeId, op: OpId) -> bool {
        let (Some(length), Some(bound)) = (self.traits.lease_length, self.traits.clock_bound) else { return false };
        !self.errors_behind(&LeaseRead { node, op, at: self.now }, length, bound).is_empty()
    }

    /// Returns the errors that can have invalidated a lease. Jumps count only if, together with the
    /// drift, they move a clock further than the bound allows during one lease.
    fn errors_behind(&self, read: &LeaseRead, length: Span, bound: Ppm) -> Vec<&ClockError> {
        let near: Vec<&ClockError> = self.evidence.clock_errors.iter().filter(|e| e.affects(read, length)).collect();
        let matters = |error: &&ClockError| {
            if error.jump() == 0 {
                return error.rate() > bound.parts();
            }
            let same_clock = || near.iter().filter(|other| other.node == error.node);
            let own = self.machines[error.node.index()].own_drift.unsigned_abs();
            let rate = same_clock().map(|other| other.rate()).fold(own, u32::max);
            let slack = Ppm::new(bound.parts().saturating_sub(rate)).of(length.as_nanos());
            same_clock().map(|other| other.jump()).fold(0, u64::saturating_add) > slack
        };
        near.iter().copied().filter(matters).collect()
    }
}
