//! The behaviour of services that their files do not show.
//!
//! One run without faults shows it (`startup::discovery`), and the result is written into
//! `[program.discovery]`. A saved case therefore does not depend on that run.

use std::collections::BTreeSet;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;

use super::probe_target::Target;

/// A client polls a server if its responses are at most this far apart.
pub(crate) const POLLING_INTERVAL: Span = Span::secs(10);

/// A response that arrives this soon after the heal may be for a client that has given up.
pub(crate) const RETRANSMISSIONS: Span = Span::secs(3);

#[derive(Default)]
pub(crate) struct Discovery {
    /// The node that writes the record `antithesis_setup`.
    pub(crate) setup: Option<NodeId>,
    /// The nodes that hold the workload. Their groups get only network faults.
    pub(crate) workload: BTreeSet<NodeId>,
    /// Whether most runs stop a node only between its commands, so that `finally_` can run.
    pub(crate) protects_commands: bool,
    /// The test commands that entry points install, as `TEMPLATE/FILE`.
    pub(crate) commands: Vec<(NodeId, String)>,
    /// The services that are meant to exit with code 0.
    pub(crate) jobs: BTreeSet<NodeId>,
    /// The jobs that the start-up waits for.
    pub(crate) setup_jobs: BTreeSet<NodeId>,
    /// The least duration of the start-up.
    pub(crate) ready_after: Option<Span>,
    pub(crate) probes: Vec<(NodeId, Target)>,
    /// The clients that poll, each with its server.
    pub(crate) polls: Vec<(NodeId, NodeId)>,
    /// The kinds of requests that succeed regularly between such a client and its server.
    pub(crate) requests: Vec<((NodeId, NodeId), String)>,
    /// Those kinds for which a server also has errors without faults, like a lock that is taken.
    pub(crate) contended: Vec<(NodeId, String)>,
    /// The services that keep running, although their policy would restart them after any exit.
    pub(crate) steady: BTreeSet<NodeId>,
    /// The services whose health check fails without faults.
    pub(crate) unhealthy: BTreeSet<NodeId>,
    /// How long a run waits for the other jobs, if it does.
    pub(crate) jobs_within: Option<Span>,
    /// The time without faults that a run needs to reach the last check or failure.
    pub(crate) observe: Option<Span>,
    /// The services that may exit with code 0 because of a fault. Only the scenario names them.
    pub(crate) may_exit: BTreeSet<NodeId>,
}

impl Discovery {
    pub(crate) fn probes_of(&self, node: NodeId) -> Vec<Target> {
        self.probes.iter().filter(|(owner, _)| *owner == node).map(|(_, target)| target.clone()).collect()
    }
}

/// What a scenario leaves for the discovery to decide.
#[derive(Clone, Copy)]
pub(crate) struct Scope {
    /// The duration, unless runs may wait for their workload.
    pub(crate) limit: Option<Span>,
    /// Whether clients or local tests are the workload. They do not run here.
    pub(crate) is_driven: bool,
    /// Whether jobs may move into the start-up. A stated fault may be meant for them.
    pub(crate) awaits_jobs: bool,
    /// Whether runs have the same probes as this one, and enough time for any polling client.
    pub(crate) checks_polls: bool,
}
