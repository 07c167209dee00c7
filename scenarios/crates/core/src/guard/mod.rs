//! Turns code that hangs, overflows its stack or exhausts memory into a verdict.
//!
//! A thread cannot be stopped and an abort cannot be caught, so the guard uses processes. All of
//! them are this program, started with the same arguments.
//!
//! 1. The process that the user starts is the `supervisor`. It starts a *worker*, which executes
//!    the command with all runs in its own threads.
//! 2. If the worker aborts, or its `watchdog` sees a run stall or grow too large, the supervisor
//!    starts another worker. That one takes finished results from the `journal`.
//! 3. The new worker first sends each run to a probe process (`execution::isolation`). If the probe
//!    does not survive a step, the worker's own run stops before that step, with a verdict.
//!
//! So a runaway run is an ordinary failing run to every command, and other runs pay only for the
//! watchdog.

pub mod interrupt;
pub mod journal;
mod limits;
pub mod os;
pub mod state;
mod supervisor;
pub(crate) mod watchdog;

pub use state::{STACK, deadline, is_past, is_serial};
pub use supervisor::{Restarts, cannot_start_thread, supervise};

pub(crate) use limits::HostLimits;
