//! The initial resource limits of programs, and their equivalents on the host.

use nix::libc;
use nix::sys::resource::{Resource, getrlimit};

use crate::linux::tracing::memory::to_bytes;
use crate::{Config, Error};

pub(in crate::linux) const UNLIMITED: u64 = u64::MAX;

/// The default of `fs.nr_open`, above which not even root can raise its limit on open files.
pub(in crate::linux) const MAX_OPEN: u64 = 1 << 20;

/// The limits that the host's kernel enforces.
pub(in crate::linux) const ENFORCED: [Resource; 6] = [
    Resource::RLIMIT_FSIZE,
    Resource::RLIMIT_DATA,
    Resource::RLIMIT_STACK,
    Resource::RLIMIT_NOFILE,
    Resource::RLIMIT_AS,
    Resource::RLIMIT_SIGPENDING,
];

/// The soft and the hard limit of each resource.
pub(in crate::linux) type ResourceLimits = [[u64; 2]; 16];

pub(in crate::linux) fn initial(config: &Config) -> ResourceLimits {
    let limits = &config.limits;
    std::array::from_fn(|resource| match resource as _ {
        libc::RLIMIT_STACK => [8 << 20, UNLIMITED],
        libc::RLIMIT_CORE => [0, UNLIMITED],
        libc::RLIMIT_NOFILE => [limits.files, limits.max_files],
        libc::RLIMIT_MEMLOCK => [8 << 20; 2],
        libc::RLIMIT_SIGPENDING => [2048; 2],
        libc::RLIMIT_MSGQUEUE => [819_200; 2],
        libc::RLIMIT_NICE | libc::RLIMIT_RTPRIO => [0; 2],
        _ => [UNLIMITED; 2],
    })
}

/// Returns the limits with which a machine starts a program or a job.
pub(in crate::linux) fn of_program(config: &Config) -> ResourceLimits {
    let mut limits = initial(config);
    for (&resource, values) in &config.container.process.limits {
        let most = if resource == Resource::RLIMIT_NOFILE as usize { MAX_OPEN } else { UNLIMITED };
        limits[resource] = values.map(|value| value.min(most));
    }
    limits
}

/// Returns the `rlimit` with which the host's kernel enforces a soft limit.
pub(in crate::linux) fn on_host(resource: Resource, soft: u64) -> Result<Vec<u8>, Error> {
    let hard = getrlimit(resource)?.1;
    // These two decide addresses and the results of allocations, so they must be exact.
    let (soft, flag) = match resource {
        // 0 would select the hard limit.
        Resource::RLIMIT_DATA => (soft.max(1), 'd'),
        Resource::RLIMIT_STACK => (soft, 's'),
        _ => return Ok(to_bytes(&[soft.min(hard), hard])),
    };
    if soft > hard {
        return Err(Error(format!("guests need a limit of {soft}, which is above `ulimit -H{flag}`")));
    }
    Ok(to_bytes(&[soft, hard]))
}

/// Returns whether the host enforces a lower limit than the guest's `soft` one.
pub(in crate::linux) fn is_lower_on_host(resource: Resource, soft: u64) -> bool {
    getrlimit(resource).is_ok_and(|(_, hard)| hard < soft)
}
