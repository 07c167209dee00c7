//! Mutates the faults of a run, for the guided search.
//!
//! Mutations stay within what the run's own scenario and its swarm could have drawn, so that the
//! violations they find are as meaningful as those of drawn runs:
//!
//! - faults last no longer, are injected in the same period, and affect only nodes that could have
//!   been drawn,
//! - no more disks are lost,
//! - the limit on the number of faulty nodes applies again.

use shaketable_sim::faults::target::Target;
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::id::{Endpoint, NodeId};
use shaketable_sim::param::Value;
use shaketable_sim::rng::{Seed, Stream};
use shaketable_sim::sort::CompactSort;
use shaketable_sim::time::{Instant, Span};

use crate::scenario::Scenario;

/// Faults that destroy disks. No mutation may add more of them.
const DESTROYING_DISKS: [&str; 2] = ["wipe", "rot"];

/// Faults that delay messages. If the protocol bounds message delays, they are not changed, because
/// two of them might delay the same message.
const DELAYING: [&str; 5] = ["hold", "slow-link", "duplicate", "reorder", "pause"];

/// A run to be mutated, or a mutated one.
pub(super) struct Parent {
    /// The scenario, with the faults as they were injected or are to be.
    pub(super) scenario: Scenario,
    /// The planned faults, which bound the mutations.
    pub(super) planned: Vec<PlannedFault>,
    /// The seed.
    pub(super) seed: Seed,
}

/// Mutates the faults of a run, perhaps with faults of another. Both were drawn by the scenario
/// `drawn_by`. Returns `None` if the protocol rejects the result.
pub(super) fn mutated(
    parent: &Parent,
    other: &Parent,
    drawn_by: &Scenario,
    fresh: Seed,
    rng: &mut Stream,
) -> Option<Parent> {
    let mut scenario = parent.scenario.clone();
    let model = scenario.fault_model();
    let mut mutation = Mutation {
        planned: parent.planned.clone(),
        bounded: model.under_way.is_some(),
        nodes: scenario.plan.nodes,
        end: scenario.plan.heal.map_or(Instant::ZERO + scenario.plan.duration, |heal| heal.at),
        faults: std::mem::take(&mut scenario.plan.faults),
        rng,
    };
    let disks = mutation.disks();
    for _ in 0..mutation.rng.between(1, 4) {
        match mutation.rng.weighted(&[6, 3, 3, 3, 3, 3, 2]) {
            0 => mutation.shift(),
            1 => mutation.drop_one(),
            2 => mutation.repeat_one(),
            3 => mutation.change_node(),
            4 => mutation.stretch(),
            5 => mutation.add(drawn_by),
            _ => mutation.splice(other),
        }
    }
    mutation.limit_lost_disks(disks.max(model.disks.min(1)));
    mutation.restore_limits();
    mutation.faults.compact_sort_by_key(when);
    let Mutation { faults, planned, .. } = mutation;
    // The old seed keeps everything before the first change as it was; a fresh one keeps only the
    // faults.
    let seed = if rng.below(2) == 0 { parent.seed } else { fresh };
    scenario.plan.faults = faults;
    let accepted = scenario.misfits(&scenario.config, &scenario.plan).is_empty();
    accepted.then_some(Parent { scenario, planned, seed })
}

/// A mutation in progress.
struct Mutation<'a> {
    planned: Vec<PlannedFault>,
    /// Whether the protocol bounds message delays.
    bounded: bool,
    nodes: usize,
    /// The time after which no faults are injected.
    end: Instant,
    faults: Vec<PlannedFault>,
    rng: &'a mut Stream,
}

fn when(fault: &PlannedFault) -> Instant {
    match fault.start {
        Start::At(at) => at,
        Start::Every(..) | Start::When(..) => fault.from,
    }
}

impl Mutation<'_> {
    /// Draws a fault that may be changed.
    fn pick_fault(&mut self) -> Option<usize> {
        let fixed = |fault: &PlannedFault| fault.permanent || (self.bounded && DELAYING.contains(&fault.kind.name));
        let places: Vec<usize> = (0..self.faults.len()).filter(|&place| !fixed(&self.faults[place])).collect();
        self.rng.pick(&places).copied()
    }

    /// Returns the planned faults of the same kind.
    fn planned_alike<'b>(&'b self, fault: &'b PlannedFault) -> impl Iterator<Item = &'b PlannedFault> {
        self.planned.iter().filter(|planned| planned.kind.name == fault.kind.name)
    }

    /// Returns the time nearest to `at` at which this fault may be injected.
    fn clamp_time(&self, fault: &PlannedFault, at: Instant) -> Instant {
        let earliest = self.planned_alike(fault).map(|planned| planned.from).min().unwrap_or(Instant::ZERO);
        let latest = self.planned_alike(fault).map(|planned| planned.until).max().unwrap_or(Instant::MAX).min(self.end);
        at.min(latest).max(earliest)
    }

    /// Injects a fault a little earlier or later.
    fn shift(&mut self) {
        let Some(place) = self.pick_fault() else { return };
        let Start::At(at) = self.faults[place].start else { return };
        let most = [1_000_000, 10_000_000, 100_000_000, 1_000_000_000][self.rng.below(4) as usize];
        let by = Span::nanos(self.rng.below(most));
        let moved = if self.rng.below(2) == 0 {
            at + by
        } else {
            Instant::ZERO + Span::nanos(at.since(Instant::ZERO).as_nanos().saturating_sub(by.as_nanos()))
        };
        self.faults[place].start = Start::At(self.clamp_time(&self.faults[place], moved));
    }

    fn drop_one(&mut self) {
        if let Some(place) = self.pick_fault() {
            self.faults.remove(place);
        }
    }

    /// Injects a fault a second time.
    fn repeat_one(&mut self) {
        let Some(place) = self.pick_fault() else { return };
        let fault = self.faults[place].clone();
        let at = Instant::ZERO + Span::nanos(self.rng.below(self.end.since(Instant::ZERO).as_nanos().max(1)));
        if let Start::At(_) = fault.start {
            let start = Start::At(self.clamp_time(&fault, at));
            self.faults.push(PlannedFault { start, ..fault });
        }
    }

    /// Moves a fault to another node, if its node was drawn.
    fn change_node(&mut self) {
        let Some(place) = self.pick_fault() else { return };
        let fault = &self.faults[place];
        let chosen = |name: &str, target: &Target| {
            let open = |planned: &PlannedFault| match planned.args.get(name) {
                Some(Value::Target(target)) => target.named().is_none(),
                // A name defined by the protocol, which was resolved when the fault was injected.
                Some(Value::Text(_) | Value::Names(_)) => true,
                _ => false,
            };
            target.named().is_some_and(|ends| !ends.is_empty()) && self.planned_alike(fault).any(open)
        };
        let params: Vec<(&'static str, Target)> = fault
            .args
            .iter()
            .filter_map(|(name, value)| match value {
                Value::Target(target) if chosen(name, target) => Some((name, target.clone())),
                _ => None,
            })
            .collect();
        let Some((name, target)) = self.rng.pick(&params).cloned() else { return };
        let mut ends = target.named().unwrap_or_default();
        let from = self.rng.below(ends.len() as u64) as usize;
        let others: Vec<Endpoint> =
            NodeId::all(self.nodes).map(Endpoint::Node).filter(|node| !ends.contains(node)).collect();
        if let (Endpoint::Node(_), Some(to)) = (ends[from], self.rng.pick(&others)) {
            ends[from] = *to;
            ends.compact_sort();
            self.faults[place].args.set(name, Value::Target(Target::exactly(&ends)));
        }
    }

    /// Changes the duration of a fault, to between half and twice as long, and redraws numbers that
    /// have a range.
    fn stretch(&mut self) {
        let Some(place) = self.pick_fault() else { return };
        let fault = &self.faults[place];
        let longest = self.planned_alike(fault).filter_map(|planned| planned.lasting).map(|(_, high)| high).max();
        let range = self.planned_alike(fault).find_map(|planned| match planned.args.get("after-effects") {
            Some(Value::Counts(low, high)) if low < high => Some((*low, *high)),
            _ => None,
        });
        if let (Some((lasting, _)), Some(longest)) = (fault.lasting, longest) {
            let span = self.rng.span((Span::nanos(lasting.as_nanos() / 2), lasting.times(2))).min(longest);
            self.faults[place].lasting = Some((span, span));
        }
        if let Some((low, high)) = range {
            let effects = self.rng.between(low, high);
            self.faults[place].args.set("after-effects", Value::Counts(effects, effects));
        }
    }

    /// Adds a fault that another seed would have planned, and injects it once.
    fn add(&mut self, drawn_by: &Scenario) {
        let drawn = drawn_by.drawn(Seed(self.rng.next()));
        let late = |fault: &&PlannedFault| self.bounded && DELAYING.contains(&fault.kind.name);
        let faults: Vec<&PlannedFault> =
            drawn.plan.faults.iter().filter(|fault| !fault.permanent && !late(fault)).collect();
        let Some(&fault) = self.rng.pick(&faults) else { return };
        self.planned.push(fault.clone());
        let start = match &fault.start {
            Start::Every(..) => {
                let at = Instant::ZERO + Span::nanos(self.rng.below(self.end.since(Instant::ZERO).as_nanos().max(1)));
                Start::At(self.clamp_time(fault, at))
            }
            other => other.clone(),
        };
        self.faults.push(PlannedFault { start, times: 1, ..fault.clone() });
    }

    /// Combines the beginning of this plan with the end of another, from which it takes only the
    /// kinds of faults that this one may have.
    fn splice(&mut self, other: &Parent) {
        let at = Instant::ZERO + Span::nanos(self.rng.below(self.end.since(Instant::ZERO).as_nanos().max(1)));
        let known: Vec<&str> = self.planned.iter().map(|planned| planned.kind.name).collect();
        let bounded = self.bounded;
        let fits = |fault: &&PlannedFault| {
            known.contains(&fault.kind.name) && !fault.permanent && !(bounded && DELAYING.contains(&fault.kind.name))
        };
        let end: Vec<PlannedFault> =
            other.scenario.plan.faults.iter().filter(|fault| when(fault) >= at).filter(fits).cloned().collect();
        self.faults.retain(|fault| fault.permanent || when(fault) < at);
        self.faults.extend(end);
    }

    fn disks(&self) -> usize {
        self.faults.iter().filter(|fault| DESTROYING_DISKS.contains(&fault.kind.name)).count()
    }

    fn limit_lost_disks(&mut self, most: usize) {
        let mut left = most;
        self.faults.retain(|fault| {
            let takes = DESTROYING_DISKS.contains(&fault.kind.name);
            let stays = !takes || left > 0;
            left -= usize::from(takes && stays);
            stays
        });
    }

    /// Restores the limits on faulty nodes. After a mutation it is no longer known how many nodes
    /// are faulty when a fault is injected, so each fault gets the limit that was planned for its
    /// kind.
    fn restore_limits(&mut self) {
        let any = |planned: &PlannedFault| planned.args.get("max-down") == Some(&Value::Choice("any"));
        let unlimited: Vec<&str> =
            self.planned.iter().filter(|fault| any(fault)).map(|fault| fault.kind.name).collect();
        for fault in &mut self.faults {
            if fault.args.get("max-down").is_some() && !unlimited.contains(&fault.kind.name) {
                fault.args.set("max-down", Value::Choice("minority"));
            }
        }
    }
}

#[cfg(test)]
mod tests;
