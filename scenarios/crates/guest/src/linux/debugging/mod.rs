//! Shows the inside of a machine: its system calls, host files and threads.

pub(super) mod inspection;
pub(super) mod threads;
