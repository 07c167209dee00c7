//! The behaviour of services that their files do not show.
//!
//! The loader learns it from one run without faults (`startup::discovery`), and writes it into
//! `[program.discovery]`. A saved case therefore does not depend on that run.

use std::collections::BTreeSet;

use shaketable_sim::id::NodeId;
use shaketable_sim::time::Span;

use super::probes::Target;

/// A client polls a server if its responses are at most this far apart.
pub(super) const POLLING_INTERVAL: Span = Span::secs(10);

#[derive(Default)]
pub(super) struct Discovery {
    /// The node that writes the record `antithesis_setup`.
    pub(super) setup: Option<NodeId>,
    /// The nodes that hold the workload. Their groups get only network faults.
    pub(super) workload: BTreeSet<NodeId>,
    /// Whether most runs stop a node only between its commands, so that `finally_` can run.
    pub(super) protects_commands: bool,
    /// The test commands that entry points install, as `TEMPLATE/FILE`.
    pub(super) commands: Vec<(NodeId, String)>,
    /// The services that are meant to exit with code 0.
    pub(super) jobs: BTreeSet<NodeId>,
    /// The jobs that the start-up waits for.
    pub(super) setup_jobs: BTreeSet<NodeId>,
    /// The least duration of the start-up.
    pub(super) ready_after: Option<Span>,
    pub(super) probes: Vec<(NodeId, Target)>,
    /// The clients that poll, each with its server.
    pub(super) polls: Vec<(NodeId, NodeId)>,
    /// The services that keep running, although their policy would restart them after any exit.
    pub(super) steady: BTreeSet<NodeId>,
    /// The services whose health check fails without faults.
    pub(super) unhealthy: BTreeSet<NodeId>,
    /// How long a run waits for the other jobs, if it does.
    pub(super) jobs_within: Option<Span>,
    /// The time without faults that a run needs to reach the last check or failure.
    pub(super) observe: Option<Span>,
    /// The services that may exit with code 0 because of a fault. Only the scenario names them.
    pub(super) may_exit: BTreeSet<NodeId>,
}

impl Discovery {
    pub(super) fn probes_of(&self, node: NodeId) -> Vec<Target> {
        self.probes.iter().filter(|(owner, _)| *owner == node).map(|(_, target)| target.clone()).collect()
    }
}
