//! CPU clocks, and the CPU time of processes.

use crate::model::abi::{MILLISECOND, Nanos};
use crate::model::clock::Clock;
use crate::model::scheduler::Tid;

/// The unit of `clock_t`.
pub(in crate::linux) const TICK: Nanos = 10 * MILLISECOND;

/// A clock that a guest can name.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linux) enum Source {
    Machine(Clock),
    Process(Tid),
    Thread(Tid),
}

impl Source {
    pub(in crate::linux) fn clock(self) -> Clock {
        if let Source::Machine(clock) = self { clock } else { Clock::Cpu }
    }
}

/// What a parent learns about a child.
#[derive(Clone, Copy)]
pub(in crate::linux) struct Account {
    pub(in crate::linux) user: u32,
    pub(in crate::linux) cpu_time: Nanos,
    pub(in crate::linux) children_cpu_time: Nanos,
}
