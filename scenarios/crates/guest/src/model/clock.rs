//! The clocks of a machine.

use super::abi::{EINVAL, Nanos, Result, SECOND};

/// The monotonic clock of a machine that has just booted.
const BOOT_DURATION: Nanos = 10 * SECOND;

/// The readings of all clocks at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Time {
    /// The simulator's monotonic time, which continues across reboots.
    pub(crate) now: Nanos,
    /// The wall clock minus `now`, wrapping.
    pub(crate) wall_offset: u64,
    /// `now` minus the monotonic clock that guests see, wrapping.
    pub(crate) boot: Nanos,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Clock {
    Monotonic,
    Wall,
    /// It is read from a [`Time`] whose `now` is the CPU time of a thread or a process.
    Cpu,
}

impl Clock {
    pub(crate) fn from_id(id: i32) -> Result<Clock> {
        match id {
            0 | 5 | 8 | 11 => Ok(Clock::Wall),
            1 | 4 | 6 | 7 | 9 => Ok(Clock::Monotonic),
            ..0 | 2 | 3 => Ok(Clock::Cpu),
            _ => Err(EINVAL),
        }
    }
}

/// A reading of one clock. A deadline on the wall clock moves when that clock jumps.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Deadline {
    pub(crate) clock: Clock,
    pub(crate) at: Nanos,
}

impl Time {
    pub(crate) fn reboot(&mut self) {
        self.boot = self.now.wrapping_sub(BOOT_DURATION);
    }

    /// Returns what a clock adds to `now`, wrapping.
    pub(crate) fn offset(self, clock: Clock) -> u64 {
        match clock {
            Clock::Cpu => 0,
            Clock::Wall => self.wall_offset,
            Clock::Monotonic => self.boot.wrapping_neg(),
        }
    }

    pub(crate) fn read(self, clock: Clock) -> Nanos {
        self.now.wrapping_add(self.offset(clock))
    }

    pub(crate) fn after(self, span: Nanos) -> Deadline {
        Deadline { clock: Clock::Monotonic, at: self.read(Clock::Monotonic).saturating_add(span) }
    }

    /// Returns the time that is left.
    pub(crate) fn until(self, deadline: Deadline) -> Nanos {
        deadline.at.saturating_sub(self.read(deadline.clock))
    }
}
