//! Implements [`ErasedHistory`] for a specification. Only this module knows its types.

use super::calls::{AssumedOutcome, Call};
use super::erased::ErasedHistory;
use super::footprints::{ANY, CallEffect, CallKind, Footprints};
use super::owned::owned_bytes;
use crate::base::digest::digest_of;
use crate::base::id::Key;
use crate::check::intern::Interner;
use crate::spec::history::{Operation, Outcome};
use crate::spec::semantics::Semantics;
use crate::spec::{Discipline, Footprint, Passage, Spec};

/// The number of results that a counterexample tries in place of the actual one.
pub(super) const MAX_TRIED: u32 = 32;

/// A history of `S`. Its methods are compiled for each specification, so they use plain loops: each
/// iterator adapter would be instantiated too.
pub(super) struct Typed<'h, S: Spec> {
    pub(super) history: &'h [Operation<S>],
    state: S::State,
    saved: Vec<S::State>,
    answers: Vec<S::Ret>,
    probed: Option<S::Ret>,
}

impl<'h, S: Spec> Typed<'h, S> {
    pub(super) fn new(history: &'h [Operation<S>]) -> Typed<'h, S> {
        Typed { history, state: S::State::default(), saved: Vec::new(), answers: Vec::new(), probed: None }
    }

    /// Returns the noted result with this number.
    pub(super) fn noted(&self, number: u32) -> &S::Ret {
        &self.answers[number as usize]
    }

    pub(super) fn operation(&self, call: Call) -> &'h Operation<S> {
        &self.history[call.place as usize]
    }

    /// Returns the result with which a call returned, if it is known.
    pub(super) fn ret(&self, call: Call) -> Option<&S::Ret> {
        match (call.assumed, &self.operation(call).outcome) {
            (AssumedOutcome::Returned(_), Outcome::Ok { ret, .. }) => Some(ret),
            (AssumedOutcome::Tried(_, answer), _) => Some(&self.answers[answer as usize]),
            _ => None,
        }
    }

    fn footprint(&self, call: Call) -> Footprint<S::State> {
        S::footprint(&self.operation(call).op, self.ret(call))
    }

    /// Returns the state that a call left, if its result reveals it.
    fn left_by(&self, call: Call) -> Option<S::State> {
        let ret = self.ret(call)?;
        let op = &self.operation(call).op;
        match S::footprint(op, Some(ret)) {
            Footprint::Finds(mut state) => (S::apply(&mut state, op) == *ret).then_some(state),
            Footprint::Overwrites(state) => Some(state),
            Footprint::Misses(_) | Footprint::Changes(_) | Footprint::Passes(..) | Footprint::Unclear => None,
        }
    }

    fn effect(&self, call: Call, states: &mut Interner<S::State>) -> Option<CallEffect> {
        let op = &self.operation(call).op;
        let mut number = |state: S::State| states.number(state) + 1;
        let effect = |kind, found, left| CallEffect::new(call, kind, found, left);
        if let AssumedOutcome::Probe(_) = call.assumed {
            return None;
        }
        let ret = self.ret(call);
        Some(match S::footprint(op, ret) {
            Footprint::Overwrites(left) => match ret {
                Some(ret) if S::apply(&mut left.clone(), op) != *ret => CallEffect::wrong(call),
                _ => effect(CallKind::Overwrites, ANY, number(left)),
            },
            Footprint::Finds(found) => {
                let mut left = found.clone();
                let answer = S::apply(&mut left, op);
                if ret != Some(&answer) {
                    return Some(CallEffect::wrong(call));
                }
                // Most calls that find a state only read it.
                let left = (left != found).then(|| number(left));
                let found = number(found);
                effect(CallKind::Finds, found, left.unwrap_or(found))
            }
            Footprint::Misses(found) => {
                let found = number(found);
                effect(CallKind::Misses, found, found)
            }
            Footprint::Changes(found) => {
                let mut left = found.clone();
                S::apply(&mut left, op);
                effect(CallKind::Changes, number(found), number(left))
            }
            Footprint::Passes(..) | Footprint::Unclear => return None,
        })
    }

    #[inline(never)]
    fn note(&mut self, call: Call, mut state: S::State) {
        // One more than are tried shows that there are others.
        if self.answers.len() > MAX_TRIED as usize {
            return;
        }
        let answer = S::apply(&mut state, &self.operation(call).op);
        if self.ret(call) != Some(&answer) && !self.answers.contains(&answer) {
            self.answers.push(answer);
        }
    }
}

impl<S: Spec> ErasedHistory for Typed<'_, S> {
    fn len(&self) -> usize {
        self.history.len()
    }

    fn key(&self, place: u32) -> Key {
        S::key(&self.history[place as usize].op)
    }

    fn part(&self, place: u32) -> Option<u64> {
        S::part(&self.history[place as usize].op)
    }

    fn call(&self, place: u32) -> Option<Call> {
        let operation = &self.history[place as usize];
        let reads = S::is_read(&operation.op);
        let assumed = match &operation.outcome {
            Outcome::Ok { returned, .. } => AssumedOutcome::Returned(returned.order),
            Outcome::Failed => return None,
            Outcome::Unknown if reads => return None,
            Outcome::Unknown => AssumedOutcome::Open,
        };
        Some(Call { place, invoked: operation.invoked.order, assumed, reads })
    }

    fn add_calls(&self, places: &[u32], calls: &mut Vec<Call>) {
        for &place in places {
            if let Some(call) = self.call(place) {
                calls.push(call);
            }
        }
    }

    fn footprints(&self, calls: &[Call]) -> Option<Footprints> {
        let mut states = Interner::new(calls.len() + 1);
        let initial = states.number(S::State::default()) + 1;
        let mut effects = Vec::with_capacity(calls.len());
        for &call in calls {
            effects.push(self.effect(call, &mut states)?);
        }
        Some(Footprints { effects, initial, states: states.values().len() })
    }

    fn passages(&self, calls: &[Call]) -> Option<(Discipline, Vec<Passage>)> {
        let Footprint::Passes(discipline, _) = self.footprint(*calls.first()?) else { return None };
        let mut passages = Vec::with_capacity(calls.len());
        for &call in calls {
            match self.footprint(call) {
                Footprint::Passes(other, passage) if other == discipline && !call.is_probe() => passages.push(passage),
                _ => return None,
            }
        }
        Some((discipline, passages))
    }

    fn semantics(&self, call: Call) -> Semantics<'_> {
        match self.history.get(call.place as usize) {
            Some(operation) if !call.is_probe() => S::semantics(&operation.op, self.ret(call)),
            _ => Semantics::Opaque,
        }
    }

    fn call_digest(&self, call: Call) -> u64 {
        digest_of(&(&self.operation(call).op, self.ret(call)))
    }

    fn are_equal(&self, one: Call, other: Call) -> bool {
        self.operation(one).op == self.operation(other).op && self.ret(one) == self.ret(other)
    }

    fn overwrites(&self, call: Call) -> bool {
        matches!(self.footprint(call), Footprint::Overwrites(_))
    }

    fn goes_back(&self, calls: &[Call], returns: &[(u32, u32)]) -> bool {
        let mut returns = returns;
        let mut left: Option<S::State> = None;
        for &call in calls {
            while let [(order, before), later @ ..] = returns
                && *order < call.invoked
            {
                returns = later;
                if let Some(state) = self.left_by(calls[*before as usize]) {
                    left = Some(state);
                }
            }
            if let (Some(left), Some(ret)) = (&left, self.ret(call))
                && S::too_late(left, &self.operation(call).op, ret)
            {
                return true;
            }
        }
        false
    }

    fn begin(&mut self) {
        self.state = S::State::default();
        self.saved.clear();
        self.probed = None;
    }

    fn step(&mut self, call: Call) -> bool {
        let operation = &self.history[call.place as usize];
        let answer = S::apply(&mut self.state, &operation.op);
        match (call.assumed, &operation.outcome) {
            (AssumedOutcome::Returned(_), Outcome::Ok { ret, .. }) => answer == *ret,
            (AssumedOutcome::Tried(_, tried), _) => answer == self.answers[tried as usize],
            (AssumedOutcome::Probe(_), _) => {
                let fits = !self.answers.contains(&answer);
                self.probed = Some(answer);
                fits
            }
            _ => true,
        }
    }

    fn helps(&self, call: Call, other: Call) -> bool {
        let (first, second) = (&self.operation(call).op, &self.operation(other).op);
        let (mut without, mut with) = (self.state.clone(), self.state.clone());
        let before = S::apply(&mut without, second);
        S::apply(&mut with, first);
        let after = S::apply(&mut with, second);
        if self.ret(other) != Some(&before) {
            return self.ret(other) == Some(&after);
        }
        after == before && with != without && {
            S::apply(&mut without, first);
            with != without
        }
    }

    fn is_too_late(&self, calls: &[Call], asked: &[u32]) -> bool {
        // Nothing here can panic, so the compiler removes it for specifications that never return
        // `true`.
        for &call in asked {
            let Some(call) = calls.get(call as usize) else { continue };
            let Some(Operation { op, outcome, .. }) = self.history.get(call.place as usize) else { continue };
            let ret = match (call.assumed, outcome) {
                (AssumedOutcome::Returned(_), Outcome::Ok { ret, .. }) => Some(ret),
                (AssumedOutcome::Tried(_, answer), _) => self.answers.get(answer as usize),
                _ => None,
            };
            if let Some(ret) = ret
                && S::too_late(&self.state, op, ret)
            {
                return true;
            }
        }
        false
    }

    fn save(&mut self) {
        self.saved.push(self.state.clone());
    }

    fn restore(&mut self) {
        self.state.clone_from(self.saved.last().expect("it was kept"));
    }

    fn drop_saved(&mut self) {
        self.saved.pop();
    }

    fn is_as_saved(&self) -> bool {
        self.saved.last() == Some(&self.state)
    }

    fn make_room(&mut self, states: usize) {
        self.saved.reserve_exact(states.saturating_sub(self.saved.len()));
    }

    fn state_size(&self) -> usize {
        size_of::<S::State>()
    }

    fn owned_bytes(&self) -> u64 {
        owned_bytes(&self.state)
    }

    fn digest(&self) -> u64 {
        digest_of(&self.state)
    }

    fn forget_answers(&mut self) {
        self.answers.clear();
    }

    fn answers(&self) -> u32 {
        self.answers.len() as u32
    }

    fn note_answer(&mut self, call: Call, after: Option<Call>) -> bool {
        let state = match after.map(|after| (after, self.footprint(after))) {
            None => S::State::default(),
            Some((_, Footprint::Overwrites(state))) => state,
            Some((after, Footprint::Finds(mut state) | Footprint::Changes(mut state))) => {
                S::apply(&mut state, &self.operation(after).op);
                state
            }
            Some((_, Footprint::Misses(_))) => return true,
            Some((_, Footprint::Passes(..) | Footprint::Unclear)) => return false,
        };
        self.note(call, state);
        true
    }

    fn note_answer_after_only(&mut self, call: Call, only: Call) {
        let mut state = S::State::default();
        S::apply(&mut state, &self.operation(only).op);
        self.note(call, state);
    }

    fn note_probed(&mut self) -> bool {
        let Some(probed) = self.probed.take() else { return false };
        self.answers.push(probed);
        true
    }
}
