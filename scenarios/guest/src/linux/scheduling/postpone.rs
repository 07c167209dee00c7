//! Handles a thread that waits in a loop without a system call, where no proof can park it.
//!
//! Such a thread uses up its CPU time, at a point that depends on the host. The `recording` then
//! returns the machine to the start of the slice, and the other threads go first.

use crate::Output;
use crate::linux::kernel::Kernel;
use crate::model::abi::{MILLISECOND, Nanos};
use crate::model::scheduler::{Tid, Until};

/// The delay for each attempt. After the last one, the loop is reported.
const DELAYS: [Nanos; 2] = [MILLISECOND, 100 * MILLISECOND];

/// The most postponements of a machine. Each takes seconds.
const MAX_TOTAL: usize = 20;

impl Kernel {
    /// Counts a turn. Returns `true` if its thread must wait instead.
    pub(in crate::linux) fn postpone(&mut self, tid: Tid) -> bool {
        let attempts = std::mem::take(&mut self.thread(tid).execution.postponements);
        let turns = &mut self.processor.turns;
        (turns.current, turns.attempts) = (turns.current + 1, attempts);
        let Some(&delay) = DELAYS.get(attempts).filter(|_| turns.postponed.contains(&turns.current)) else {
            return false;
        };
        turns.total += 1;
        self.outputs.push(Output::Postponed(self.describe_process(self.threads[&tid].process)));
        self.thread(tid).execution.postponements = attempts + 1;
        self.scheduler.block(tid, Until::Woken, Some(self.time.after(delay)));
        true
    }

    pub(in crate::linux) fn note_stuck(&mut self) {
        let turns = &mut self.processor.turns;
        let may_help = self.threads.len() > 1 && turns.attempts < DELAYS.len() && turns.total < MAX_TOTAL;
        turns.stuck = may_help.then_some(turns.current);
    }
}
