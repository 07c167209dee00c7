//! Proves from recorded instructions that a loop cannot end by itself.
//!
//! Three iterations must access the same places and write the same values, except for *counters*.
//! A counter changes by a constant in each iteration, and is only copied or added. It never reaches
//! a branch, an address or any other instruction, so every later iteration takes the same path.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_sim::base::digest::digest_of;

/// Number of iterations that a proof needs.
pub(super) const ITERATIONS: usize = 3;

/// A 64-bit counter advances to a multiple of this many iterations.
const STRIDE: i128 = 1 << 40;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Space {
    Memory,
    Register(usize),
    Vectors,
}

/// A range of bytes in memory or in a register.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Place {
    pub(super) space: Space,
    pub(super) start: u64,
    pub(super) len: u64,
}

impl Place {
    pub(super) fn mask(self) -> u64 {
        u64::MAX >> (64 - 8 * self.len.min(8))
    }

    fn overlaps(self, other: Place) -> bool {
        self.space == other.space && self.start < other.start + other.len && other.start < self.start + self.len
    }

    fn covers(self, other: Place) -> bool {
        self.space == other.space && self.start <= other.start && other.start + other.len <= self.start + self.len
    }
}

#[derive(Clone, Copy)]
pub(super) enum Effect {
    Copy,
    /// A sum or difference that wraps at `len` bytes.
    Sum {
        len: u64,
    },
    Other,
}

/// An executed instruction.
pub(super) struct Step {
    pub(super) address: u64,
    pub(super) effect: Effect,
    pub(super) is_atomic: bool,
    pub(super) reads: Vec<Place>,
    /// The registers from which it computes addresses.
    pub(super) pointers: Vec<Place>,
    /// The written places, with their new values.
    pub(super) writes: Vec<(Place, u64)>,
    pub(super) flags_read: u32,
    pub(super) flags_written: u32,
}

impl Step {
    fn written(&self) -> impl Iterator<Item = Place> {
        self.writes.iter().map(|&(place, _)| place)
    }

    fn repeats(&self, other: &Step) -> bool {
        self.address == other.address && self.reads == other.reads && self.written().eq(other.written())
    }
}

/// The state that differs between iterations, at one point of the loop.
#[derive(Clone, Default, PartialEq)]
struct Varying {
    /// The increment of each counter.
    counters: BTreeMap<Place, u64>,
    flags: u32,
}

impl Varying {
    fn within(&self, place: Place) -> impl Iterator<Item = Place> {
        self.counters.keys().copied().filter(move |counter| counter.overlaps(place))
    }

    /// Follows `step`, which was `earlier` in the previous iteration. Returns `None` if something
    /// varies that is not a counter.
    fn apply(&mut self, earlier: &Step, step: &Step) -> Option<()> {
        let is_pointer = step.pointers.iter().any(|&pointer| self.within(pointer).next().is_some());
        if is_pointer || step.flags_read & self.flags != 0 {
            return None;
        }
        // The width of the narrowest counter among the inputs.
        let mut input: Option<u64> = None;
        for &read in &step.reads {
            for counter in self.within(read) {
                (counter.start == read.start).then_some(())?;
                input = Some(input.unwrap_or(8).min(counter.len).min(read.len));
            }
        }
        let len = match step.effect {
            Effect::Copy => input,
            Effect::Sum { len } if input.is_none_or(|input| input >= len) => Some(len),
            _ if input.is_some() => return None,
            _ => None,
        };
        self.flags = if input.is_some() { self.flags | step.flags_written } else { self.flags & !step.flags_written };
        for (&(place, new), &(_, old)) in step.writes.iter().zip(&earlier.writes) {
            self.counters.retain(|&counter, _| !place.covers(counter));
            if self.within(place).next().is_some() || (new != old && matches!(step.effect, Effect::Other)) {
                return None;
            }
            if let Some(len) = len.filter(|_| new != old) {
                let counter = Place { len: len.min(place.len), ..place };
                self.counters.insert(counter, new.wrapping_sub(old) & counter.mask());
            }
        }
        Some(())
    }

    /// Follows an iteration. Returns a hash of the constant results of each step, or `None` for a
    /// step with a varying result that is not known to be a counter.
    fn iterate(&mut self, earlier: &[Step], steps: &[Step]) -> Option<Vec<Option<u64>>> {
        let follow = |(earlier, step): (&Step, &Step)| {
            self.apply(earlier, step)?;
            let constant = |(&(place, new), &(_, old)): (&(Place, u64), &(Place, u64))| {
                if new == old { Some(new) } else { self.within(place).next().map(|counter| self.counters[&counter]) }
            };
            let results: Option<Vec<u64>> = step.writes.iter().zip(&earlier.writes).map(constant).collect();
            Some(results.map(|results| digest_of(&(step.address, results))))
        };
        earlier.iter().zip(steps).map(follow).collect()
    }
}

/// An endless loop. Positions count from the thread's next instruction.
pub(super) struct Cycle<'a> {
    earlier: &'a [Step],
    steps: &'a [Step],
    varying: Varying,
    /// A hash of each step that is the same in all iterations.
    keys: Vec<u64>,
}

impl<'a> Cycle<'a> {
    /// Finds the shortest endless loop at the end of a trace.
    pub(super) fn find(trace: &'a [Step]) -> Option<Cycle<'a>> {
        (1..=trace.len() / ITERATIONS).find_map(|len| Cycle::prove(&trace[trace.len() - ITERATIONS * len..], len))
    }

    fn prove(trace: &'a [Step], len: usize) -> Option<Cycle<'a>> {
        let (first, earlier, steps) = (&trace[..len], &trace[len..2 * len], &trace[2 * len..]);
        let repeats = |count| trace.iter().zip(&trace[len..]).take(count).all(|(one, other)| one.repeats(other));
        // Most candidates fail within a few steps, so the complete comparison comes last.
        repeats(16).then_some(())?;
        // Counters are discovered at their sums. Copies of them may need further passes.
        let mut varying = Varying::default();
        for _ in 0..8 {
            let before = varying.clone();
            let keys = varying.iterate(first, earlier)?;
            if varying == before {
                (repeats(2 * len) && varying.iterate(earlier, steps)? == keys && varying == before).then_some(())?;
                return Some(Cycle { earlier, steps, varying, keys: keys.into_iter().collect::<Option<_>>()? });
            }
        }
        None
    }

    pub(super) fn len(&self) -> usize {
        self.steps.len()
    }

    /// Returns a position at which the thread holds the fewest locks. It does not depend on where
    /// the trace began. A lock is a word that is written atomically, and is held unless it is zero.
    pub(super) fn anchor(&self) -> usize {
        let atomic = self.steps.iter().filter(|step| step.is_atomic).flat_map(Step::written);
        let is_lock = |place: &Place| place.space == Space::Memory && self.varying.within(*place).next().is_none();
        let mut locks: BTreeMap<Place, bool> = atomic.filter(is_lock).map(|place| (place, false)).collect();
        let mut held = Vec::new();
        for step in self.earlier.iter().chain(self.steps) {
            held.push(locks.values().filter(|&&is_held| is_held).count());
            for &(place, value) in &step.writes {
                locks.entry(place).and_modify(|is_held| *is_held = value != 0);
            }
        }
        let keys = self.keys.repeat(2);
        (0..self.len()).min_by_key(|&at| (held[self.len() + at], &keys[at..at + self.len()])).unwrap_or(0)
    }

    /// Returns the counters at a position, with their increments.
    pub(super) fn counters(&self, position: usize) -> BTreeMap<Place, u64> {
        let mut varying = self.varying.clone();
        varying.iterate(self.earlier, &self.steps[..position]);
        varying.counters
    }

    /// Returns the memory that the loop accesses.
    pub(super) fn memory(&self) -> BTreeSet<Place> {
        let places = self.steps.iter().flat_map(|step| step.reads.iter().copied().chain(step.written()));
        places.filter(|place| place.space == Space::Memory).collect()
    }
}

/// Returns the base-2 logarithm of the number of iterations after which a counter repeats.
pub(super) fn period(counter: Place, increment: u64) -> u64 {
    (8 * counter.len).saturating_sub(increment.trailing_zeros().into())
}

/// Returns the number of iterations that bring a counter to a value that does not depend on how
/// long the loop has already run.
pub(super) fn iterations_to_skip(counter: Place, value: u64, increment: u64) -> u64 {
    if counter.len == 8 && (1..1 << 16).contains(&(increment as i64).unsigned_abs()) {
        // Programs do not expect such a counter to wrap. The rounding boundary is far from zero and
        // from the simple fractions of a stride at which earlier loops leave their counters.
        let done = i128::from(value as i64).div_euclid((increment as i64).into());
        return (((done + STRIDE * 382 / 1000).div_euclid(STRIDE) + 1) * STRIDE - done) as u64;
    }
    // Any other counter wraps to its least value. Newton's method inverts the odd factor.
    let shift = increment.trailing_zeros().min(63);
    let odd = increment >> shift;
    let inverse = (0..5).fold(odd, |guess, _| guess.wrapping_mul(2_u64.wrapping_sub(odd.wrapping_mul(guess))));
    (value >> shift).wrapping_neg().wrapping_mul(inverse) & counter.mask() >> shift
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_skipped_to_value_does_not_depend_on_the_iterations_so_far() {
        for (len, start) in [1, 2, 4, 8].into_iter().flat_map(|len| [0, 77, -5_i64 as u64, 1 << 39].map(|at| (len, at)))
        {
            let counter = Place { space: Space::Memory, start: 0, len };
            for increment in [1, 3, 24, u64::MAX, 0x9e37_79b9_7f4a_7c16].map(|one| one & counter.mask()) {
                let after = |value: u64, count: u64| value.wrapping_add(count.wrapping_mul(increment)) & counter.mask();
                let values = [3, 1000, 3_000_000_001].map(|count| after(start, count));
                let ends = values.map(|value| after(value, iterations_to_skip(counter, value, increment)));
                assert_eq!(ends, [ends[0]; 3], "{len} bytes, from {start} by {increment}");
            }
        }
    }
}
