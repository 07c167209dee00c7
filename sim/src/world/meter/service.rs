//! Tells the waits what the clients cannot see: when requests reach nodes, and which keys the nodes
//! could serve.

use crate::base::id::{ClientId, NodeId, OpId, RequestId};
use crate::base::time::Span;
use crate::judge::Cluster;
use crate::judge::health::{has_leader, slowdown, unavailable_keys};
use crate::machine::network::Route;
use crate::node::hosted::final_reads_start;
use crate::plan::Plan;
use crate::plan::swarm::FaultModel;
use crate::plan::workload::NextRequest;
use crate::result::availability::{Settings, Waits};
use crate::world::Core;
use crate::world::machine::BUSY;
use crate::world::nodes::Nodes;
use crate::world::operations::Operations;

/// Returns the waits of a run that has yet to start.
pub(in crate::world) fn new_waits(plan: &Plan, operations: &dyn Operations, is_hosted: bool) -> Waits {
    let mut settings = Settings::new(plan);
    let first = OpId { client: ClientId::at(0), seq: 1 };
    settings.is_closed_loop =
        !plan.clients.open && plan.clients.count > 0 && operations.turn(first) == NextRequest::Paced;
    settings.is_hosted = is_hosted;
    if operations.has_final_reads() {
        settings.end = settings.end.min(final_reads_start(plan));
    }
    Waits::new(settings)
}

/// Returns how long one event may take before its node counts as paused. Longer timeouts than the
/// default only keep the other nodes from replacing it.
fn shortest_stall(cluster: &Cluster<'_>) -> Span {
    cluster.protocol_timeout().min(FaultModel::default().patience)
}

impl Core<'_> {
    /// Returns whether the client of a request still waits for its operation.
    #[inline]
    fn is_awaited(&self, id: RequestId) -> bool {
        self.is_of_workload(id.op.client) && self.clients[id.op.client.index()].seq == id.op.seq
    }

    /// A request has reached a running node. It counts only if a redirect could reach its client.
    #[inline]
    pub(in crate::world) fn measure_request(&mut self, id: RequestId, node: NodeId) {
        // A hosted node may get its request on the machine of a client, which has no such link.
        let can_respond = || self.hosted.is_some() || self.network.is_passable(Route::answer(node, id.op.client));
        let is_healthy = || self.injector.in_force().all(|(_, fault, action)| fault.is_constant(action));
        let may_block = || self.traits.blocking_reads && self.waits.is_reading(id.op.client) && is_healthy();
        if self.is_awaited(id) && can_respond() && !may_block() {
            self.waits.deliver(id.op.client, node, id.attempt > 1, self.now);
        }
    }

    /// A node has sent the result of a request.
    #[inline]
    pub(in crate::world) fn measure_result(&mut self, id: RequestId, node: NodeId) {
        self.waits.respond(self.is_awaited(id).then_some(id.op.client), self.now);
        self.measure_response(node);
    }

    /// Must follow the start and the end of an event that takes time, because a long one stalls.
    pub(in crate::world) fn measure_stall(&mut self, node: NodeId) {
        if self.machines[node.index()].last_busy > shortest_stall(&self.cluster()) {
            self.measure_failover();
            self.measure_availability();
        }
    }

    /// Returns the nodes that are neither down, paused nor stalled.
    fn responsive_nodes(&self, cluster: &Cluster<'_>) -> Vec<NodeId> {
        let is_responsive = |node: &NodeId| {
            let machine = &self.machines[node.index()];
            // A handler that a fault has slowed down can outlast that fault.
            let is_stalled = machine.paused.contains(&BUSY) && machine.last_busy > shortest_stall(cluster);
            machine.up && !machine.is_paused() && !is_stalled
        };
        Vec::from_iter(NodeId::all(self.plan.nodes).filter(is_responsive))
    }

    /// Must follow each change of a role, an epoch or the active faults.
    pub(in crate::world) fn measure_failover(&mut self) {
        let cluster = self.cluster();
        let has_leader = has_leader(&cluster, &self.responsive_nodes(&cluster));
        self.waits.failovers.update(has_leader, self.now);
    }

    /// Must follow each start, stop and pause of a node, and each change of the active faults.
    pub(in crate::world) fn measure_availability(&mut self) {
        if self.nodes.is_some() {
            self.with_nodes(|nodes, core| core.measure_availability_of(nodes));
        }
    }

    /// Does the same with the nodes that have been taken from the core. It must follow each
    /// change of a role.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn measure_availability_of(&mut self, nodes: &dyn Nodes) {
        if self.waits.is_closed() {
            return;
        }
        let cluster = self.cluster_of(nodes);
        let running = self.responsive_nodes(&cluster);
        let ((unavailable, is_certain), slowdown) = (unavailable_keys(&cluster, &running), slowdown(&cluster));
        self.waits.downtime.set_slowdown(slowdown);
        self.waits.downtime.update(&running, unavailable, is_certain, self.now);
    }
}
