//! Everything that depends on the instruction set and on its calling conventions.

mod bare_code;
pub(super) mod clone;
pub(super) mod cpuid;
mod debug_registers;
pub(super) mod forced_signals;
pub(super) mod image;
pub(super) mod instructions;
pub(super) mod patch;
pub(super) mod remote;
pub(super) mod sites;
pub(super) mod spin;
pub(super) mod stack;
pub(super) mod sys;
pub(super) mod tracee;
pub(super) mod vdso;
pub(super) mod voidstar;

use seccompiler::TargetArch;

/// The name that `uname` reports.
pub(super) const ARCHITECTURE: &str = "x86_64";

pub(super) const FILTER_TARGET: TargetArch = TargetArch::x86_64;

/// Where the host's kernel loads a position-independent program, whose heap follows it.
pub(super) const PIE_BASE: u64 = 0x5555_5555_4000;
