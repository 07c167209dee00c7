//! The state of the processor, and of each thread between its system calls.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::{fs, io};

use nix::unistd::Pid;

use super::load::Load;
use crate::linux::x86_64::spin::Loop;

/// The state of the machine's processor.
#[derive(Clone, Default)]
pub(in crate::linux) struct Processor {
    pub(in crate::linux) load: Load,
    pub(in crate::linux) loops: Loops,
    /// The greatest factor by which calls have been slowed.
    pub(in crate::linux) reported_slowdown: u32,
}

/// The history of a thread between its system calls.
#[derive(Clone, Default)]
pub(in crate::linux) struct Execution {
    /// The loop in which it is parked.
    pub(in crate::linux) parked: Option<Loop>,
    /// The hits of loop sites in its present turn.
    pub(in crate::linux) site_hits: u64,
    /// The monotonic time of its last reading of the wall clock, if the machine tracks those.
    pub(in crate::linux) last_reading: Option<u64>,
}

/// An instruction of an endless loop, with a breakpoint.
#[derive(Clone, Copy)]
pub(in crate::linux) struct LoopSite {
    pub(in crate::linux) address: u64,
    /// The hits since it has last stopped a thread.
    pub(in crate::linux) idle_hits: u64,
}

/// The site of an endless loop, and the turn in which a thread has entered it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linux) struct FoundLoop {
    pub(in crate::linux) turn: u64,
    pub(in crate::linux) address: u64,
}

/// The endless loops of a machine whose iterations differ.
#[derive(Clone, Default)]
pub(in crate::linux) struct Loops {
    /// The number of the present turn.
    pub(in crate::linux) turn: u64,
    /// The loops that earlier attempts at the present slice have found.
    pub(in crate::linux) expected: Vec<FoundLoop>,
    /// The loop that has ended the present attempt.
    pub(in crate::linux) found: Option<FoundLoop>,
    /// The sites with which a program starts. Its addresses are the same each time.
    pub(in crate::linux) by_executable: BTreeMap<PathBuf, Vec<LoopSite>>,
}

impl Loops {
    pub(in crate::linux) fn expect(&mut self, loops: &[FoundLoop]) {
        loops.clone_into(&mut self.expected);
    }

    /// Returns the site of the loop that the next turn is known to enter.
    pub(in crate::linux) fn begin_turn(&mut self) -> Option<u64> {
        self.turn += 1;
        self.expected.iter().find(|found| found.turn == self.turn).map(|found| found.address)
    }

    /// Returns the sites for a process that has just executed a program.
    pub(in crate::linux) fn sites_of(&self, process: Pid) -> io::Result<Vec<LoopSite>> {
        if self.by_executable.is_empty() {
            return Ok(Vec::new());
        }
        Ok(self.by_executable.get(&fs::read_link(format!("/proc/{process}/exe"))?).cloned().unwrap_or_default())
    }
}
