//! Recognizes an endless loop whose iterations differ, for example through random numbers.
//!
//! A survey single-steps a few *windows* of a running thread. The loop is endless if it reaches no
//! new code or memory, and no branch [may change](History::may_change) its outcome. Between the
//! windows, the thread runs at full speed to the rarer outcome of such a branch. If it gets there
//! several times, that was only the end of an inner loop.
//!
//! These are properties of the loop, so the host's speed decides only when the verdict is reached.

use std::collections::{BTreeMap, BTreeSet};

use iced_x86::{Instruction, Mnemonic};

use super::branches::{Decision, History, REGULAR};
use super::operands::{self, Operands};
use super::step::{self, NoCycle};
use crate::linux::tracing::sys::PAGE;
use crate::linux::x86_64::instructions::{code_at, decode};
use crate::linux::x86_64::tracee::Tracee;

/// The most instructions in a window.
const WINDOW: usize = 2_000;

/// The number of consecutive windows without anything new that show a loop to be endless.
const QUIET_WINDOWS: u32 = 4;

/// A survey ends after this many windows, or after `MAX_SETBACKS` consecutive ones that follow no
/// expected branch and are not quiet. This bounds its cost for a thread that computes.
const MAX_WINDOWS: u32 = 48;
const MAX_SETBACKS: u32 = 5;

pub(super) enum Verdict {
    /// The survey needs another window, preferably at one of these addresses.
    Undecided(Vec<u64>),
    /// The loop cannot end by itself, and executes the instruction at this address again and again.
    Endless(u64),
    MayEnd,
}

/// The executions of one instruction in the quiet windows.
#[derive(Default)]
struct Tally {
    count: u32,
    /// The number of windows that contain it, and the last of them.
    windows: (u32, u32),
    /// The highest stack pointer, which is that of the outermost frame.
    stack: u64,
}

#[derive(Default)]
pub(super) struct Survey {
    code: BTreeMap<u64, Instruction>,
    pages: BTreeSet<u64>,
    branches: BTreeMap<u64, History>,
    /// By the address of the branch, and of the value that it compares.
    variables: BTreeMap<(u64, u64), History>,
    /// The right shifts, which can hide a counter from a later branch, each with its last result.
    shifts: BTreeMap<u64, (History, u64)>,
    /// How often the thread has got to each rarer outcome between the windows.
    arrivals: BTreeMap<u64, u32>,
    tallies: BTreeMap<u64, Tally>,
    windows: u32,
    quiet_windows: u32,
    setbacks: u32,
}

impl Survey {
    /// Steps through a window. `is_expected` says that it begins at an address of the last verdict.
    pub(super) fn observe(&mut self, tracee: &mut Tracee, is_expected: bool) -> Result<Verdict, NoCycle> {
        let known = (self.code.len(), self.pages.len());
        self.windows += 1;
        if is_expected {
            *self.arrivals.entry(tracee.position()).or_default() += 1;
        }
        let mut operands = Operands::default();
        for _ in 0..WINDOW {
            let position = tracee.position();
            let fetch = || decode(&code_at(tracee.memory(), position), position);
            let instruction = *self.code.entry(position).or_insert_with(fetch);
            if tracee.has_breakpoint(position) {
                return Ok(Verdict::MayEnd); // A known site takes care of this loop.
            } else if !step::is_invisible(&instruction) {
                break;
            }
            self.step(tracee, &instruction, &mut operands)?;
        }

        let doubts = self.doubts();
        if doubts.is_empty() && !is_expected && known == (self.code.len(), self.pages.len()) {
            (self.quiet_windows, self.setbacks) = (self.quiet_windows + 1, 0);
        } else {
            (self.quiet_windows, self.setbacks) = (0, if is_expected { 0 } else { self.setbacks + 1 });
            self.tallies.clear();
        }
        Ok(if self.quiet_windows >= QUIET_WINDOWS {
            self.site().map_or(Verdict::MayEnd, Verdict::Endless)
        } else if self.windows >= MAX_WINDOWS || self.setbacks >= MAX_SETBACKS {
            Verdict::MayEnd
        } else {
            Verdict::Undecided(doubts.into_iter().flatten().collect())
        })
    }

    fn step(&mut self, tracee: &mut Tracee, instruction: &Instruction, operands: &mut Operands) -> Result<(), NoCycle> {
        let tally = self.tallies.entry(instruction.ip()).or_default();
        (tally.count, tally.stack) = (tally.count + 1, tally.stack.max(tracee.regs.rsp));
        if tally.windows.1 != self.windows {
            tally.windows = (tally.windows.0 + 1, self.windows);
        }
        let address = operands::address(tracee, instruction);
        self.pages.extend(address.map(|address| address / PAGE as u64));
        // Extracting the sign of a 64-bit counter hides nothing that could happen.
        let is_shift =
            matches!(instruction.mnemonic(), Mnemonic::Shr | Mnemonic::Sar) && instruction.immediate8() != 63;
        let target = |tracee: &Tracee| step::register_value(tracee, instruction.op0_register()).filter(|_| is_shift);
        let shifted = target(tracee);

        step::advance(tracee)?;
        if let Some((decision, origin)) = operands.decision(tracee, instruction) {
            self.branches.entry(instruction.ip()).or_default().add(decision);
            self.variables.entry((instruction.ip(), origin)).or_default().add(decision);
        }
        if let Some((before, after)) = shifted.zip(target(tracee)) {
            let (history, last) = self.shifts.entry(instruction.ip()).or_insert((History::default(), after));
            let outcome = std::mem::replace(last, after) != after;
            history.add(Decision { outcome, distance: before as i64, wraps: true, alternative: None });
        }
        operands.follow(tracee, instruction, address);
        Ok(())
    }

    /// Returns the outcomes that may yet end the loop, each with its address if it is a jump's.
    fn doubts(&self) -> BTreeSet<Option<u64>> {
        let is_regular = |history: &History| {
            history.alternative().and_then(|address| self.arrivals.get(&address)).is_some_and(|&count| count >= REGULAR)
        };
        let branches = self.branches.values().filter(|history| history.may_change() && !is_regular(history));
        // In an interpreter, the arrivals may all be those of another variable.
        let is_open = |history: &&History| history.approaches() || (history.is_counting() && !is_regular(history));
        let variables = self.variables.values().filter(is_open);
        let shifts = self.shifts.values().map(|(history, _)| history).filter(|history| history.is_slow());
        let rare = self.arrivals.iter().filter(|(_, count)| **count < REGULAR).map(|(&address, _)| Some(address));
        let mut doubts = BTreeSet::new();
        doubts.extend(branches.chain(variables).chain(shifts).map(History::alternative).chain(rare));
        doubts
    }

    /// Selects an instruction that does not depend on where the windows were: the first of the most
    /// frequent ones in the outermost frame. There the thread also holds the fewest locks.
    fn site(&self) -> Option<u64> {
        let regular = || self.tallies.iter().filter(|(_, tally)| tally.windows.0 == QUIET_WINDOWS);
        let (stack, count) = regular().map(|(_, tally)| (tally.stack, tally.count)).max()?;
        // Each window cuts an iteration short.
        let mut frequent = regular().filter(|(_, tally)| tally.stack == stack && tally.count + QUIET_WINDOWS >= count);
        frequent.next().map(|(&address, _)| address)
    }
}
