//! The supervisor: it traces the processes of a machine, and maps their system calls to the models.
//!
//! - `sys` holds all `unsafe` code. `tracee` and `memory` control a stopped thread.
//! - `sandbox` creates the namespaces, `root` the file system, and `procfs` its `/proc`.
//! - `kernel` is the state of a machine; `run` schedules its threads; `lifecycle` and `signals`
//!   start, interrupt and end them. `init` lets a program be process 1.
//! - `calls` lists the system calls in a table and implements them. `filter` traps them.
//! - `vdso`, `instructions`, `cpuid` and `spin` handle what needs no system call: reading the
//!   clock, `rdtsc` and `cpuid`, and spin loops. `patch` traps instructions that the host cannot.
//! - `breakpoints` preempts threads and records coverage. `voidstar` serves instrumented programs.
//! - `stack` describes a stuck thread. `elf` reads binaries for it and for `patch`.
//! - `data_directory` connects the real files to the durability model.
//! - `snapshot` saves and restores a machine, with `remote`, `boot` and `identity`. `recording`
//!   decides when.
//! - `inspection` lists system calls and host files, and hands processes to a debugger.

#![allow(clippy::disallowed_methods)] // It sets up machines through the files in `/proc`.

mod boot;
mod breakpoints;
mod call;
mod calls;
mod console;
mod cpuid;
mod data_directory;
mod elf;
mod filter;
mod identity;
mod image;
mod init;
mod inspection;
mod instructions;
mod jobs;
mod kernel;
mod lifecycle;
mod memory;
mod patch;
mod procfs;
mod recording;
mod records;
mod remote;
mod root;
mod run;
mod sandbox;
mod signals;
mod snapshot;
mod spin;
mod stack;
mod status;
mod sys;
mod task;
mod ticker;
mod tracee;
mod tracer;
mod vdso;
mod voidstar;

pub(crate) use breakpoints::function_coverage;
pub(crate) use calls::socket::neighbors::SharedSockets;
pub(crate) use cpuid::describe as processor;
pub(crate) use kernel::Kernel;
pub(crate) use recording::Recorded;
pub(crate) use root::{SharedDisk, index_image};
pub(crate) use tracer::unrestricted;

use crate::Error;

impl From<nix::Error> for Error {
    #[track_caller]
    fn from(error: nix::Error) -> Error {
        Error(format!("the supervisor lost control of a process: {error}, at {}", std::panic::Location::caller()))
    }
}

impl From<std::io::Error> for Error {
    #[track_caller]
    fn from(error: std::io::Error) -> Error {
        Error(format!("the supervisor cannot access a file: {error}, at {}", std::panic::Location::caller()))
    }
}
