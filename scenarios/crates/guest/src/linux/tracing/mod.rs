//! The host's interface to traced threads: their memory, status, signals and stops.

pub(super) mod elf;
pub(super) mod identity;
pub(super) mod memory;
pub(super) mod signals;
pub(super) mod status;
pub(super) mod stop;
pub(super) mod sys;
pub(super) mod ticker;
