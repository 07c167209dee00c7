//! Function coverage, summed over all machines of this process.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

static IS_ENABLED: AtomicBool = AtomicBool::new(false);

/// An executable or a library that a guest has mapped.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Binary {
    /// The path that guests see.
    pub path: String,
    /// The functions, in the order of their addresses.
    pub functions: Vec<Function>,
}

/// A function of a [`Binary`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Function {
    /// The demangled name, or else the address at link time.
    pub name: String,
    /// Whether a thread has entered it.
    pub is_reached: bool,
}

/// Starts to record coverage. Call it before any machine is created.
pub fn enable() {
    IS_ENABLED.store(true, Relaxed);
}

/// Returns whether coverage is being recorded.
pub fn is_enabled() -> bool {
    IS_ENABLED.load(Relaxed)
}

/// Returns the coverage so far, sorted by path.
pub fn report() -> Vec<Binary> {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    return crate::linux::function_coverage();
    #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
    return Vec::new();
}
