//! The behaviour of services that their files do not show.
//!
//! The loader learns it from one run without faults (`startup::discovery`), and writes it into
//! `[program.discovery]`. A saved case therefore does not depend on that run.

use std::collections::BTreeSet;

use shaketable_sim::id::NodeId;
use shaketable_sim::time::Span;

#[derive(Default)]
pub(super) struct Discovery {
    /// The node that writes the record `antithesis_setup`.
    pub(super) setup: Option<NodeId>,
    /// The test commands that entry points install, as `TEMPLATE/FILE`.
    pub(super) commands: Vec<(NodeId, String)>,
    /// The services that are meant to exit with code 0.
    pub(super) jobs: BTreeSet<NodeId>,
    /// How long a run waits for them, if it does.
    pub(super) jobs_within: Option<Span>,
    /// The time without faults that a run needs to reach the last check or failure.
    pub(super) observe: Option<Span>,
    /// The services that may exit with code 0 because of a fault. Only the scenario names them.
    pub(super) may_exit: BTreeSet<NodeId>,
}
