//! Debugging aids for custom protocols: log records in traces, backtraces and breakpoints.

pub(crate) mod backtrace;
pub mod breakpoint;
mod filter;
pub mod inspection;
pub(crate) mod logs;
pub(crate) mod panics;
mod records;
pub(crate) mod seeded_thread;
pub mod step;
mod subscriber;

use shaketable_sim::world::isolation;
use shaketable_sim::world::probe::Probe;

/// Connects the simulator's runs to the aids that their threads have asked for.
fn install_probe() {
    let before_event = |event| {
        logs::before_event();
        breakpoint::before_event(event)
    };
    let (scope, inspection) = (inspection::scope, inspection::of_event);
    let (take_logs, describe_panic) = (records::take, panics::describe);
    Probe { before_event, inspection, scope, take_logs, describe_panic }.install();
    if shaketable_entropy::is_interposed() {
        isolation::install(seeded_thread::isolate);
    }
}
