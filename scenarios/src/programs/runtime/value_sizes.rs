//! Finds out how large the values of generated runs may be.

use std::sync::Arc;
use std::{panic, thread};

use shaketable_sim::protocol::Setting;

use crate::guard;
use crate::programs::keys::operations::{set_value_size, value_size};
use crate::programs::spec::operations::workloads::Returns;
use crate::programs::spec::program::Program;
use crate::programs::startup::rehearsal::rehearse;
use crate::runtime::executions::Purpose;

/// A dozen values of the first size exceed the buffers of a socket. The second fits into a URL.
const SIZES: &[u64] = &[32 << 10, 2 << 10];

/// A read of a set or a list returns all values so far.
const ELEMENT_SIZES: &[u64] = &[1 << 10];

/// Returns the largest size with which the templates work without faults. Only a consensus group is
/// tried: its snapshots need that, and other scenarios have not asked for it.
pub(super) fn largest(program: &Arc<Program>, setting: &Setting<'_>) -> Option<u64> {
    let workload = program.operations.as_ref()?.workload;
    if !workload.has_opaque_values() || program.is_consensus != Some(true) || value_size(setting.args).is_some() {
        return None;
    }
    let sizes =
        if workload.operations.iter().any(|kind| kind.returns == Returns::List) { ELEMENT_SIZES } else { SIZES };
    let works = |size: &u64| {
        let mut args = setting.args.clone();
        set_value_size(&mut args, *size);
        Purpose::Setup.count(1);
        rehearse(program, &Setting { args: &args, ..*setting }, None, &mut |_| {}).is_ok()
    };
    // On another thread, the observers and the cancellation of the caller's run do not apply.
    thread::scope(|scope| {
        let spawned =
            thread::Builder::new().stack_size(guard::STACK).spawn_scoped(scope, || sizes.iter().copied().find(works));
        let joined = spawned.unwrap_or_else(|error| guard::cannot_start_thread(&error)).join();
        joined.unwrap_or_else(|payload| panic::resume_unwind(payload))
    })
}
