//! The limits that the guard enforces.

use shaketable_sim::base::time::Span;
use shaketable_sim::param::Args;

/// The keys of `[limits]` that are measured on the host, and not counted by the simulator.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HostLimits {
    /// The CPU time of one event.
    pub(crate) compute: Span,
    /// The memory of one run, in MiB.
    pub(crate) memory_mib: u64,
}

impl HostLimits {
    /// Reads the values of `[limits]`.
    pub(crate) fn from_args(limits: &Args) -> HostLimits {
        HostLimits { compute: limits.span("compute"), memory_mib: limits.count("memory-mib") }
    }

    /// Returns the memory of one run, in bytes.
    pub(crate) fn memory(self) -> u64 {
        self.memory_mib << 20
    }
}
