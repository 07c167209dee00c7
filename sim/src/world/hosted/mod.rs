//! The state and the rules of hosted nodes, whose clients have machines of their own: see
//! [`Hosting`].

use super::clients::Client;
use super::event::{Answer, Rejection};
use super::{Core, Event};
use crate::base::id::{ClientId, Endpoint, NodeId, RequestId};
use crate::base::time::Instant;
use crate::facts::VoterSet;
use crate::judge::HostedNodes;
use crate::judge::hosted::AppliedIndexes;
use crate::machine::network::Route;
use crate::node::hosted::{Hosting, final_reads_start};
use crate::plan::Plan;

mod after;
mod applications;
mod commands;
mod control;
mod events;
mod final_reads;
mod freezer;
mod operator;
mod pace;
mod sites;
mod storage;
mod storm;

/// Everything that the core knows about hosted nodes.
#[derive(Clone)]
pub(super) struct Hosted {
    settings: Hosting,
    test_commands: Option<commands::TestCommands>,
    operator: Option<operator::Operator>,
    after: after::After,
    indexes: AppliedIndexes,
    /// When clients start their final reads.
    reads_start: Instant,
    /// The start of the read-back that is in progress.
    read_back_since: Option<Instant>,
    power_losses: storage::PowerLosses,
    starts: Vec<after::Start>,
    /// The end of the period without faults that a hosted node has requested.
    quiet_until: Instant,
    overtime_since: Option<Instant>,
    sites: sites::SiteCounts,
    storm: Option<storm::Storm>,
}

impl Hosted {
    pub(super) fn new(settings: Hosting, plan: &Plan) -> Hosted {
        Hosted {
            settings,
            test_commands: None,
            operator: None,
            after: after::After::NotStarted,
            indexes: AppliedIndexes::new(plan.nodes),
            reads_start: final_reads_start(plan),
            read_back_since: None,
            power_losses: storage::PowerLosses::default(),
            starts: vec![after::Start::default(); plan.nodes],
            quiet_until: Instant::ZERO,
            overtime_since: None,
            sites: sites::SiteCounts::default(),
            storm: plan.limits.storm.map(storm::Storm::new),
        }
    }
}

impl HostedNodes for Hosted {
    fn hosting(&self) -> &Hosting {
        &self.settings
    }

    fn indexes(&self) -> &AppliedIndexes {
        &self.indexes
    }

    fn reads_start(&self) -> Instant {
        self.reads_start
    }

    fn has_test_commands(&self) -> bool {
        self.test_commands.is_some()
    }

    fn awaits_test_commands(&self) -> bool {
        self.test_commands.as_ref().is_some_and(|commands| !commands.is_finished)
    }

    fn booted_at(&self, node: NodeId) -> Instant {
        self.starts[node.index()].at
    }

    fn has_become_ready(&self, node: NodeId) -> bool {
        self.settings.ready.is_none() || self.starts[node.index()].has_logged_ready
    }

    fn operated_voter_sets(&self) -> Option<Vec<VoterSet>> {
        self.operator.as_ref().map(operator::Operator::voter_sets)
    }

    fn joining_node(&self) -> Option<NodeId> {
        self.operator.as_ref()?.joining_node()
    }

    fn describe_operator(&self) -> Vec<String> {
        self.operator.as_ref().map_or_default(|operator| operator.describe_step(&self.settings))
    }
}

impl Core<'_> {
    /// Returns `None` unless the nodes are hosted.
    #[inline]
    pub(super) fn hosting(&self) -> Option<Hosting> {
        self.hosted.as_ref().map(|hosted| hosted.settings)
    }

    fn hosted_mut(&mut self) -> &mut Hosted {
        self.hosted.as_mut().expect("the nodes are hosted")
    }

    /// Returns the link between two machines.
    #[inline]
    pub(super) fn route(&self, from: NodeId, to: NodeId) -> Route {
        Route { from: self.endpoint(from), to: self.endpoint(to) }
    }

    /// Returns the node or the client that runs on a machine.
    #[inline]
    pub(super) fn endpoint(&self, machine: NodeId) -> Endpoint {
        match machine.index().checked_sub(self.plan.nodes) {
            None => Endpoint::Node(machine),
            Some(client) => Endpoint::Client(ClientId::at(client)),
        }
    }

    #[cold]
    #[inline(never)]
    pub(super) fn on_hosted_request(&mut self, id: RequestId, op: u32) {
        let (mut machine, op) = (NodeId::at(self.plan.nodes + id.op.client.index()), op as usize);
        if self.has_test_commands() {
            machine = self.clients[id.op.client.index()].target();
            if !self.accepts_commands(machine) {
                return self.give_up(id.op.client);
            }
        }
        self.mark(25, machine.index(), 0);
        if !self.machines[machine.index()].up {
            return;
        }
        if let Some(recorder) = &mut self.recorder {
            let line = recorder.line("request").text("node", machine).text("request", id);
            line.text("op", self.operations.get(op).op);
        }
        self.handle(machine, |nodes, core| nodes.on_request(core, machine, id, op));
    }

    #[cold]
    #[inline(never)]
    pub(super) fn on_hosted_answer(&mut self, id: RequestId, answer: Answer) {
        let client = id.op.client;
        self.mark(26, client.index(), 0);
        self.wake_test_commands();
        // Triggers need a node of the cluster, which the test machine is not.
        let responder = self.clients[client.index()].target().min(NodeId::at(self.plan.nodes - 1));
        match answer {
            Ok(_) => self.on_answer(responder, id, answer),
            Err(rejection) if self.clients[client.index()].is_current(id) => {
                if rejection == Rejection::Unable(None) {
                    self.clients[client.index()].close_attempts();
                }
                self.give_up(client);
            }
            Err(_) => {}
        }
    }

    /// Hands the pending operation to the client's machine.
    #[cold]
    #[inline(never)]
    pub(super) fn send_to_host(&mut self, id: RequestId, op: u32, give_up: Instant) {
        self.push(self.now, Event::HostedRequest { id, op });
        if !self.has_test_commands() {
            self.wake_at(id.op.client, give_up);
        }
    }

    /// Adds a note of a node to the trace. The log lines of a hosted node are part of the digest.
    #[inline(never)]
    pub(super) fn node_note(&mut self, node: NodeId, text: String) {
        if self.hosted.is_some() {
            self.mark_with(27, node.index(), 0, &text);
            self.cover_log_line(node, &text);
            self.note_log_line(node, &text);
        }
        self.note(text);
    }

    /// Starts the clients if they wait for this milestone.
    #[cold]
    pub(super) fn start_hosted_clients(&mut self, milestone: &str) {
        if self.hosting().is_some_and(|hosting| hosting.ready == Some(milestone))
            && self.coverage.milestones.get(milestone) == Some(&1)
        {
            self.start_clients();
        }
    }
}

impl Client {
    fn is_current(&self, id: RequestId) -> bool {
        self.waits_for().is_some() && self.seq == id.op.seq
    }
}
