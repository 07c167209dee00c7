//! Finds out how large the values of generated runs may be.

use std::sync::Arc;
use std::{panic, thread};

use shaketable_core::guard;
use shaketable_core::runtime::executions::Purpose;
use shaketable_sim::protocol::Setting;
use shaketable_sim::result::remark::{Remark, RemarkClass};

use crate::keys::operations::{set_value_size, value_size};
use crate::spec::operations::workloads::Returns;
use crate::spec::program::Program;
use crate::startup::rehearsal::{Problem, rehearse};

/// A dozen values of the first size exceed the buffers of a socket. The second fits into a URL.
const SIZES: &[u64] = &[32 << 10, 2 << 10];

/// A read of a set or a list returns all values so far.
const ELEMENT_SIZES: &[u64] = &[1 << 10];

/// The result of rehearsing the sizes, from the largest one down.
#[derive(Default)]
pub(super) struct ValueSizes {
    /// The largest size with which the templates work without faults.
    pub(super) largest: Option<u64>,
    /// The smallest size with which they do not, and the cause.
    failure: Option<(u64, String)>,
}

impl ValueSizes {
    /// Returns the remark on the sizes that generated runs omit. `mask` hides secrets.
    pub(super) fn gap(&self, mask: &dyn Fn(&mut String)) -> Option<Remark> {
        let (size, mut cause) = self.failure.clone()?;
        mask(&mut cause);
        let cause = cause.lines().next().unwrap_or_default();
        let values = self.largest.map_or("large values".to_owned(), |size| format!("values above {size} bytes"));
        let reason = format!("{values}, because {size} bytes fail without faults ({cause})");
        let remedy = format!("to see the failure, write `value-size = {size}` in [program.operations]");
        Some(Remark::new(RemarkClass::Gap, "untested-value-sizes", &reason, &remedy))
    }
}

/// Tries the sizes until one works. Only a consensus group is tried: its snapshots need that, and
/// other scenarios have not asked for it.
pub(super) fn try_sizes(program: &Arc<Program>, setting: &Setting<'_>) -> ValueSizes {
    let Some(workload) = program.operations.as_ref().map(|templates| templates.workload) else {
        return ValueSizes::default();
    };
    if !workload.has_opaque_values() || program.is_consensus != Some(true) || value_size(setting.args).is_some() {
        return ValueSizes::default();
    }
    let sizes =
        if workload.operations.iter().any(|kind| kind.returns == Returns::List) { ELEMENT_SIZES } else { SIZES };
    let search = || {
        let mut failure = None;
        for &size in sizes {
            let mut args = setting.args.clone();
            set_value_size(&mut args, size);
            Purpose::Setup.count(1);
            match rehearse(program, &Setting { args: &args, ..*setting }, None, &mut |_| {}) {
                Ok(()) => return ValueSizes { largest: Some(size), failure },
                Err(Problem::Template(cause) | Problem::Cluster(cause)) => failure = Some((size, cause)),
            }
        }
        ValueSizes { largest: None, failure }
    };
    // On another thread, the observers and the cancellation of the caller's run do not apply.
    thread::scope(|scope| {
        let spawned = thread::Builder::new().stack_size(guard::STACK).spawn_scoped(scope, search);
        let joined = spawned.unwrap_or_else(|error| guard::cannot_start_thread(&error)).join();
        joined.unwrap_or_else(|payload| panic::resume_unwind(payload))
    })
}
