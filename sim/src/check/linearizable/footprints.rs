//! The model of an object whose calls all have a [`Footprint`](crate::spec::Footprint): states are
//! numbers, and the future is known.
//!
//! The search knows which states calls must have found. So it can tell that a state must not be
//! left yet, that a written value is never read, and that two calls are interchangeable.

use super::calls::Call;
use super::erased::ErasedHistory;
use super::model::Model;
use super::zones::{Judgement, judge};
use crate::check::intern::Interner;
use crate::check::packed::PackedSort;

/// The number of a state.
pub(super) type Number = u32;

/// The number of all states that no call can distinguish: those that no call finds, misses or
/// changes.
pub(super) const ANY: Number = 0;

/// The effects of calls, with numbers for the states in their [footprints](crate::spec::Footprint).
#[derive(Debug)]
pub(super) struct Footprints {
    pub(super) effects: Vec<CallEffect>,
    /// The state before any call.
    pub(super) initial: Number,
    /// Number of states, besides [`ANY`].
    pub(super) states: usize,
}

/// The model; see the [module](self).
#[derive(Clone, Debug)]
pub(super) struct ByFootprint {
    effects: Vec<CallEffect>,
    initial: Option<Number>,
    /// The present state of the object.
    state: Number,
    classes: u32,
    /// For each state: the remaining calls that depend on it.
    demands: Vec<Demand>,
}

/// The effect of a call.
#[derive(Clone, Copy, Debug)]
pub(super) struct CallEffect {
    pub(super) kind: CallKind,
    pub(super) found: Number,
    pub(super) left: Number,
    class: u32,
    pub(super) invoked: u32,
    /// When it returns, if it does.
    pub(super) returned: Option<u32>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum CallKind {
    /// Leaves `left` whatever it finds.
    Overwrites,
    /// Is legal in `found` and leaves `left`.
    Finds,
    /// Is legal in all states but `found`.
    Misses,
    /// May take effect in `found` and leaves `left`. (It may take effect in other states too, and
    /// change nothing.)
    Changes,
    /// Is never legal.
    Impossible,
}

#[derive(Clone, Copy, Debug, Default)]
struct Demand {
    /// Number of calls that must find the state.
    finders: u32,
    /// Number of calls that can lead to the state from another.
    makers: u32,
    /// Number of calls that can distinguish the state from others.
    observers: u32,
    /// When the last of the calls that must find the state is invoked, whether it was carried out
    /// or not.
    last_finder: u32,
}

impl ByFootprint {
    /// Creates the model, if each of these calls has a footprint.
    pub(super) fn new(history: &dyn ErasedHistory, calls: &[Call]) -> Option<ByFootprint> {
        history.footprints(calls).map(ByFootprint::of)
    }

    pub(super) fn of(Footprints { effects, initial, states }: Footprints) -> ByFootprint {
        let demands = vec![Demand::default(); states + 1];
        ByFootprint { effects, initial: Some(initial), state: ANY, classes: 0, demands }
    }

    /// Judges the calls by their zones. This has to be called before the model is
    /// [prepared](Self::prepare) for the search.
    pub(super) fn judge(&self) -> Judgement {
        self.initial.map_or(Judgement::Unclear, |initial| judge(&self.effects, self.demands.len(), initial))
    }

    /// Returns all initial states that can make a difference, and one in which no call finds the
    /// state that it needs.
    pub(super) fn origins(&self) -> impl Iterator<Item = Number> + use<> {
        let finds = |effect: &&CallEffect| matches!(effect.kind, CallKind::Finds | CallKind::Changes);
        let mut found: Vec<Number> = self.effects.iter().filter(finds).map(|effect| effect.found).collect();
        found.sort_unstable();
        found.dedup();
        found.into_iter().chain([ANY])
    }

    /// Prepares the model for a search that begins in another state than the initial one.
    pub(super) fn begin_in(&mut self, origin: Number) {
        self.initial = Some(origin);
        self.prepare();
    }

    /// Prepares the model for the search.
    pub(super) fn prepare(&mut self) {
        self.count_observers();
        self.count_changes();
        self.merge_indistinguishable();
        self.count_others();
        self.classify();
    }

    fn count_observers(&mut self) {
        for effect in &self.effects {
            if matches!(effect.kind, CallKind::Finds | CallKind::Misses) {
                self.demands[effect.found as usize].observers += 1;
            }
        }
    }

    /// Ignores calls that may change a state if that cannot matter: a change between two states
    /// that no call can distinguish is no change.
    fn count_changes(&mut self) {
        let changes = (0..).zip(&self.effects).filter(|(_, effect)| effect.kind == CallKind::Changes);
        let mut by_state: Vec<(Number, u32)> =
            changes.flat_map(|(call, effect)| [(effect.found, call), (effect.left, call)]).collect();
        if by_state.is_empty() {
            return;
        }
        by_state.packed_sort_by_key(|&(state, _)| state);
        let observed = by_state.iter().filter(|(state, _)| self.demands[*state as usize].observers > 0);
        let mut pending: Vec<u32> = observed.map(|&(_, call)| call).collect();
        let mut matters = vec![false; self.effects.len()];
        while let Some(call) = pending.pop() {
            if std::mem::replace(&mut matters[call as usize], true) {
                continue;
            }
            let found = self.effects[call as usize].found;
            self.demands[found as usize].observers += 1;
            if self.demands[found as usize].observers == 1 {
                let from = &by_state[by_state.partition_point(|&(state, _)| state < found)..];
                pending.extend(from.iter().take_while(|(state, _)| *state == found).map(|&(_, call)| call));
            }
        }
        for (_, call) in by_state.into_iter().filter(|&(_, call)| !matters[call as usize]) {
            self.effects[call as usize].kind = CallKind::Impossible;
        }
    }

    /// Gives the same number to all states that no call can distinguish.
    fn merge_indistinguishable(&mut self) {
        let demands = &self.demands;
        let merged = |state: Number| if demands[state as usize].observers == 0 { ANY } else { state };
        self.initial = self.initial.map(merged);
        for effect in &mut self.effects {
            effect.left = merged(effect.left);
        }
    }

    fn count_others(&mut self) {
        // A call that leads to an indistinguishable state can explain only a miss of the state
        // before. So no more of these are needed than there are misses, and none after the last
        // miss.
        let misses = self.effects.iter().filter(|effect| effect.kind == CallKind::Misses);
        let (count, last) = misses.fold((0, None), |(count, last), effect| (count + 1, last.max(effect.returned)));
        let mut overwrites = 0;
        for effect in &mut self.effects {
            if effect.returned.is_none() && effect.left == ANY {
                overwrites += usize::from(effect.kind == CallKind::Overwrites);
                if overwrites > count || last.is_none_or(|order| order < effect.invoked) {
                    effect.kind = CallKind::Impossible;
                    continue;
                }
            }
            let demands = &mut self.demands;
            if effect.kind == CallKind::Finds {
                let demand = &mut demands[effect.found as usize];
                demand.finders += 1;
                demand.last_finder = demand.last_finder.max(effect.invoked);
            }
            demands[effect.left as usize].makers += u32::from(effect.makes());
        }
        let unmade = |&number: &usize| {
            let demand = self.demands[number];
            demand.finders > 0 && demand.makers == 0 && self.initial != Some(number as Number)
        };
        if (0..self.demands.len()).any(|number| unmade(&number)) {
            self.initial = None;
        }
    }

    fn classify(&mut self) {
        // The class of an overwrite is the state that it leaves; that of any other change is its
        // pair of states.
        let overwrites = self.demands.len() as u32;
        let mut pairs = Interner::new(0);
        for effect in &mut self.effects {
            effect.class = match effect.kind {
                CallKind::Overwrites => effect.left,
                _ if effect.makes() => overwrites + 1 + pairs.number((effect.found, effect.left)),
                _ => overwrites,
            };
        }
        self.classes = overwrites + 1 + pairs.values().len() as u32;
    }
}

impl CallEffect {
    pub(super) fn new(call: Call, kind: CallKind, found: Number, left: Number) -> CallEffect {
        CallEffect { kind, found, left, class: 0, invoked: call.invoked, returned: call.returned() }
    }

    /// Creates the effect of a call whose result is correct in no state.
    pub(super) fn wrong(call: Call) -> CallEffect {
        CallEffect::new(call, CallKind::Impossible, ANY, ANY)
    }

    /// Returns whether the call can lead from one state to another.
    pub(super) fn makes(&self) -> bool {
        match self.kind {
            CallKind::Overwrites => true,
            CallKind::Finds | CallKind::Changes => self.found != self.left,
            CallKind::Misses | CallKind::Impossible => false,
        }
    }
}

impl Model for ByFootprint {
    /// Footprints leave few such calls, and explanations of registers need all of their budget.
    const CHARGES_SCANS: bool = false;

    fn begin(&mut self) -> bool {
        self.state = self.initial.unwrap_or(ANY);
        self.initial.is_some()
    }

    fn step(&mut self, call: u32) -> bool {
        let state = self.state;
        let effect = self.effects[call as usize];
        let next = match effect.kind {
            CallKind::Overwrites => effect.left,
            CallKind::Finds | CallKind::Changes if state == effect.found => effect.left,
            CallKind::Misses if state != effect.found => state,
            _ => return false,
        };
        self.count(effect, |count, by| count - by);
        let demand = self.demands[state as usize];
        if next != state && demand.finders > 0 && demand.makers == 0 {
            // Another call must still find this state, and no call will restore it.
            self.count(effect, |count, by| count + by);
            return false;
        }
        self.state = next;
        true
    }

    fn undo(&mut self, call: u32) {
        self.count(self.effects[call as usize], |count, by| count + by);
    }

    fn save(&mut self) -> u32 {
        self.state
    }

    fn restore(&mut self, saved: u32) {
        self.state = saved;
    }

    fn is_as(&self, saved: u32) -> bool {
        self.state == saved
    }

    fn digest(&self) -> u64 {
        let is_observed = self.demands[self.state as usize].observers > 0;
        u64::from(if is_observed { self.state } else { ANY })
    }

    fn observes(&self, call: u32) -> bool {
        let effect = self.effects[call as usize];
        match effect.kind {
            CallKind::Misses => true,
            CallKind::Finds => effect.found == effect.left,
            CallKind::Overwrites | CallKind::Changes | CallKind::Impossible => false,
        }
    }

    fn overwrites(&self, call: u32) -> bool {
        self.effects[call as usize].kind == CallKind::Overwrites
    }

    fn is_spare(&self, call: u32) -> bool {
        let effect = self.effects[call as usize];
        effect.kind == CallKind::Overwrites && effect.left == ANY
    }

    fn serves(&self, call: u32, other: u32) -> bool {
        let other = self.effects[other as usize];
        let left = self.effects[call as usize].left;
        match other.kind {
            CallKind::Finds => left == other.found,
            CallKind::Misses => left != other.found,
            _ => false,
        }
    }

    fn is_timely(&self, call: u32, due: u32) -> bool {
        let demand = self.demands[self.effects[call as usize].left as usize];
        // If no other call restores the state, it must last until the last call that has to find
        // it.
        let lasts = demand.finders > 0 && demand.makers == 1;
        let too_long = lasts && self.effects[due as usize].returned.is_some_and(|order| order < demand.last_finder);
        !too_long || self.serves(call, due)
    }

    fn is_useless(&self, call: u32) -> bool {
        self.effects[call as usize].kind == CallKind::Impossible
    }

    fn class(&self, call: u32) -> u32 {
        self.effects[call as usize].class
    }

    fn classes(&self) -> usize {
        self.classes as usize
    }
}

impl ByFootprint {
    /// Returns the calls without those that cannot explain anything.
    pub(super) fn useful(history: &dyn ErasedHistory, calls: Vec<Call>) -> Vec<Call> {
        match ByFootprint::new(history, &calls) {
            Some(mut model) => {
                model.prepare();
                let useless = |effect: &CallEffect| effect.returned.is_none() && effect.kind == CallKind::Impossible;
                calls
                    .into_iter()
                    .zip(&model.effects)
                    .filter(|(_, effect)| !useless(effect))
                    .map(|(call, _)| call)
                    .collect()
            }
            None => super::structures::useful(history, calls),
        }
    }

    /// Updates the counts for a call that is carried out or undone.
    #[inline]
    fn count(&mut self, effect: CallEffect, corrected: impl Fn(u32, u32) -> u32) {
        if effect.makes() {
            let makers = &mut self.demands[effect.left as usize].makers;
            *makers = corrected(*makers, 1);
        }
        if matches!(effect.kind, CallKind::Finds | CallKind::Misses | CallKind::Changes) {
            let found = &mut self.demands[effect.found as usize];
            found.observers = corrected(found.observers, 1);
            found.finders = corrected(found.finders, u32::from(effect.kind == CallKind::Finds));
        }
    }
}
