//! The faults of a whole stack of services: its restart, its addresses and its shared clock.

use shaketable_sim::base::time::Span;

use super::conditions::DOWNTIME;
use super::faults::new_address;
use crate::generator::builder::Builder;
use crate::generator::trials::has_peers;

/// A service may contact its dependency only once, and rely on the order of the first start.
pub(super) fn unordered_restart(run: &mut Builder<'_>, all: &str, start: Span) {
    if !run.scenario.runtime.dependencies(run.scenario.plan.nodes).is_empty() {
        run.inject(&[(1, "kill", &[("await-dependencies", "false")])], all, start, DOWNTIME);
    }
}

/// A member that moves alone can announce its address to the others. If all move, none is found.
pub(super) fn new_addresses(run: &mut Builder<'_>, all: &str, start: Span) {
    if has_peers(run.scenario) {
        new_address(run, all, start);
    }
}

/// Services that share a clock in a test run on separate hosts in production. Otherwise every run
/// has such a skew. The step is forward, so that no clock runs backwards.
pub(super) fn clock_skew(run: &mut Builder<'_>, node: &str, start: Span) {
    if has_peers(run.scenario) && run.scenario.plan.clock.offset == (0, 0) {
        run.inject(&[(1, "clock-jump", &[("by", "100ms")])], node, start, Span::ZERO);
    }
}
