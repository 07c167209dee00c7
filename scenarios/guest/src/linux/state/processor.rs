//! The state of the processor, and of each thread between its system calls.

use super::load::Load;
use crate::linux::x86_64::spin::Loop;

/// The state of the machine's processor.
#[derive(Clone, Default)]
pub(in crate::linux) struct Processor {
    pub(in crate::linux) load: Load,
    pub(in crate::linux) turns: Turns,
    /// The greatest factor by which calls have been slowed.
    pub(in crate::linux) reported_slowdown: u32,
}

/// The history of a thread between its system calls.
#[derive(Clone, Default)]
pub(in crate::linux) struct Execution {
    /// The loop in which it is parked.
    pub(in crate::linux) parked: Option<Loop>,
    /// The number of its consecutive turns that were postponed.
    pub(in crate::linux) postponements: usize,
}

#[derive(Clone, Default)]
pub(in crate::linux) struct Turns {
    /// The number of the present turn.
    pub(in crate::linux) current: u64,
    /// How often its thread has been postponed just before.
    pub(in crate::linux) attempts: usize,
    pub(in crate::linux) total: usize,
    /// The turns to postpone.
    pub(in crate::linux) postponed: Vec<u64>,
    /// The turn that has used up its CPU time, if postponing it may help.
    pub(in crate::linux) stuck: Option<u64>,
}
