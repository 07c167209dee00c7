//! The supervisor: it traces the processes of a machine, and maps their system calls to the models.
//!
//! Each subsystem imports only from later ones. `scenarios/tests/layers.rs` checks that.
//!
//! - `recording` repeats or skips the requests to a machine, and decides when to take a snapshot.
//! - `snapshot` saves and restores a machine.
//! - `machine` implements the requests of [`Machine`](crate::Machine).
//! - `scheduling` runs threads one at a time, and preempts them.
//! - `debugging` lists system calls and host files, and hands processes to a debugger.
//! - `calls` lists the system calls in a table, traps them and implements them.
//! - `kernel` owns the state of a machine. It ends processes, sends signals, and generates `/proc`.
//!
//! The remaining subsystems do not know [`Kernel`]:
//!
//! - `state` has the threads, the processes, and the state of each family of calls.
//! - `breakpoints` reads binaries and plants breakpoints, for preemption and coverage.
//! - `data_directory` connects the real files to the durability model.
//! - `sandbox` creates the namespaces and the file system.
//! - `x86_64` has the registers, the machine code and the emulated instructions.
//! - `tracing` waits for threads, and accesses their memory and status.

#![allow(clippy::disallowed_methods)] // It sets up machines through the files in `/proc`.

mod breakpoints;
mod calls;
mod data_directory;
mod debugging;
mod kernel;
mod machine;
mod recording;
mod sandbox;
mod scheduling;
mod snapshot;
mod state;
mod tracing;
mod x86_64;

use std::panic::Location;

use crate::Error;
pub(crate) use breakpoints::function_coverage;
pub(crate) use kernel::Kernel;
pub(crate) use recording::{Recorded, SharedRecording};
pub(crate) use sandbox::root::index_image;
pub(crate) use sandbox::tracer::unrestricted;
pub(crate) use x86_64::cpuid::describe as processor;

impl Error {
    /// Explains why the host has refused a thread, a process or memory, if it is at a limit.
    fn of_exhausted_host(errno: nix::Error) -> Option<Error> {
        let (resource, remedy) = match errno {
            nix::Error::EAGAIN => ("threads and processes", "raise `ulimit -u`, or the container's `--pids-limit`"),
            nix::Error::ENOMEM => ("memory", "lower `--jobs` or `--snapshot-memory`, or add memory"),
            _ => return None,
        };
        Some(Error(format!("the host allows no more {resource}; {remedy}")))
    }
}

impl From<nix::Error> for Error {
    #[track_caller]
    fn from(error: nix::Error) -> Error {
        let unexpected = format!("the supervisor lost control of a process: {error}, at {}", Location::caller());
        Error::of_exhausted_host(error).unwrap_or(Error(unexpected))
    }
}

impl From<std::io::Error> for Error {
    #[track_caller]
    fn from(error: std::io::Error) -> Error {
        Error(format!("the supervisor cannot access a file: {error}, at {}", Location::caller()))
    }
}
