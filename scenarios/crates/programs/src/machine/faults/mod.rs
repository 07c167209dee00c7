//! The state of the application faults in a run.
//!
//! It acts like a firewall between the machines, so it treats programs, test commands and the
//! built-in client alike. A change inside a machine is a [`Task`], which the machine performs when
//! it next runs: it may be paused now.

pub(crate) mod addresses;
mod connections;
mod requests;

use std::collections::{BTreeMap, BTreeSet};

use shaketable_guest::network::Addressing;
use shaketable_guest::{Flow, Packet};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Instant;
use shaketable_sim::faults::hosted::applications::{ApplicationFault, Disturbance, DnsError};
use shaketable_sim::node::hosted::HostedEvent;

use super::config::Config;
use super::races::Races;
use super::traffic::{RequestKey, RequestLog, Responses};
use addresses::Addresses;
use connections::Connections;

pub(crate) use self::connections::Connection;

pub(super) enum Task {
    /// Reset its end of a connection. A packet could be lost, which would leave that end waiting.
    Reset(Connection),
    /// Note that a connection has been dropped.
    NoteDrop(Connection),
    /// Take a packet that has not crossed the network.
    Receive(Packet),
    UpdateAddressing,
    /// Restart a program that still runs with its old address.
    Recreate,
    KillChild {
        fault: usize,
        seed: u64,
    },
}

/// What happens to a packet that a machine sends.
pub(super) enum Fate {
    Sent,
    Dropped,
    /// It starts the response that the fault with this number loses.
    LostResponse(usize),
    /// It has the request that the fault with this number refuses.
    RefusedRequest(usize),
}

/// A lasting fault on one node.
struct Active {
    number: usize,
    node: NodeId,
    fault: ApplicationFault,
    dropped: Vec<Connection>,
    /// The number of requests that its selector has matched.
    matches: u64,
    /// The request whose response it waits for.
    target: Option<RequestKey>,
}

#[derive(Default)]
pub(crate) struct Faults {
    pub(crate) addresses: Addresses,
    connections: Connections,
    blocked: BTreeSet<Flow>,
    active: Vec<Active>,
    /// Each machine that has booted has an entry.
    tasks: BTreeMap<NodeId, Vec<Task>>,
    /// Whether a fault has changed the addressing of any machine.
    has_readdressed: bool,
    pub(crate) requests: RequestLog,
    pub(crate) responses: Responses,
    pub(super) races: Races,
    /// The events for triggers that no machine has reported yet.
    pub(super) events: Vec<HostedEvent>,
}

impl Faults {
    /// Returns the number of immediate effects.
    pub(crate) fn begin(&mut self, number: usize, node: NodeId, fault: &ApplicationFault) -> u64 {
        let mut active = Active { number, node, fault: fault.clone(), dropped: Vec::new(), matches: 0, target: None };
        let mut effects = 0;
        match fault.what {
            Disturbance::ResetConnection => {
                let selected = self.connections.select(node, fault);
                selected.iter().for_each(|&connection| self.reset(connection));
                return selected.len() as u64;
            }
            Disturbance::KillChild => {
                self.assign(node, Task::KillChild { fault: number, seed: fault.seed.unwrap_or(0) });
                return 0;
            }
            Disturbance::DropConnection => {
                active.dropped = self.connections.select(node, fault);
                active.dropped.iter().for_each(|&connection| self.sever(connection, Task::NoteDrop));
                effects = active.dropped.len() as u64;
            }
            Disturbance::FailDns(_) => self.readdress(node),
            Disturbance::ChangeAddress => effects = 1,
            Disturbance::LoseResponse | Disturbance::RefuseRequest | Disturbance::RollingRestart => {}
        }
        self.active.push(active);
        effects
    }

    pub(crate) fn end(&mut self, number: usize) {
        let ended: Vec<Active> = self.active.extract_if(.., |active| active.number == number).collect();
        for Active { node, fault, dropped, .. } in ended {
            match fault.what {
                Disturbance::DropConnection => dropped.into_iter().for_each(|connection| self.reset(connection)),
                Disturbance::FailDns(_) => self.readdress(node),
                Disturbance::ChangeAddress => self.change_address(node),
                _ => {}
            }
        }
    }

    fn change_address(&mut self, node: NodeId) {
        // The old address can no longer send the packets that would close them.
        for connection in self.connections.remove_all(node) {
            self.reset(connection);
        }
        self.addresses.change(node);
        let machines: Vec<NodeId> = self.tasks.keys().copied().collect();
        machines.into_iter().for_each(|machine| self.readdress(machine));
        self.assign(node, Task::Recreate);
    }

    fn readdress(&mut self, machine: NodeId) {
        self.has_readdressed = true;
        self.assign(machine, Task::UpdateAddressing);
    }

    fn reset(&mut self, connection: Connection) {
        self.sever(connection, Task::Reset);
    }

    /// Blocks a connection permanently, and gives both ends a task.
    fn sever(&mut self, connection: Connection, task: fn(Connection) -> Task) {
        self.connections.remove(connection);
        self.blocked.extend([connection.flow, connection.flow.reversed()]);
        self.assign(connection.client, task(connection));
        self.assign(connection.server, task(connection));
    }

    fn assign(&mut self, machine: NodeId, task: Task) {
        self.tasks.entry(machine).and_modify(|tasks| tasks.push(task));
    }

    pub(super) fn machines_with_tasks(&self) -> impl Iterator<Item = NodeId> {
        self.tasks.iter().filter(|(_, tasks)| !tasks.is_empty()).map(|(machine, _)| *machine)
    }

    pub(super) fn has_tasks(&self, machine: NodeId) -> bool {
        self.tasks.get(&machine).is_some_and(|tasks| !tasks.is_empty())
    }

    pub(super) fn take_tasks(&mut self, machine: NodeId) -> Vec<Task> {
        self.tasks.get_mut(&machine).map(std::mem::take).unwrap_or_default()
    }

    /// Forgets the requests before time 0, which no fault can hit.
    pub(crate) fn forget_startup(&mut self) {
        self.requests = RequestLog::default();
        self.responses = Responses::default();
        self.events.clear();
    }

    /// Forgets the connections and the tasks of a machine's previous boot.
    pub(crate) fn on_boot(&mut self, machine: NodeId) {
        self.connections.remove_all(machine);
        let update = self.has_readdressed.then_some(Task::UpdateAddressing);
        self.tasks.insert(machine, Vec::from_iter(update));
    }

    pub(super) fn on_send(
        &mut self,
        (from, to): (NodeId, NodeId),
        packet: &Packet,
        now: Instant,
        config: &Config,
    ) -> Fate {
        let segment = Flow::of(packet);
        if self.has_stale_address(packet, config) {
            // Linux would soon report an unreachable host, instead of retrying for minutes. The
            // neighbour table of a container decides when.
            let waits = packet.is_connection_request() && config.program.is_on_bridge(from.index(), config.nodes);
            if let Some((flow, _)) = segment.filter(|_| !packet.is_reset() && !waits) {
                self.assign(from, Task::Receive(flow.reversed().reset()));
            }
            return Fate::Dropped;
        }
        let Some((flow, kind)) = segment else { return Fate::Sent };
        if self.blocked.contains(&flow) {
            return Fate::Dropped;
        }
        if let Some(fate) = self.on_data((flow, kind), packet.payload(), now, config) {
            return fate;
        }
        let Some(responding) = self.connections.observe(from, to, flow, kind) else { return Fate::Sent };
        let loses_it = |Active { node, fault, .. }: &Active| {
            let takes_any = fault.what == Disturbance::LoseResponse && fault.request.is_none();
            takes_any && *node == from && fault.peers.contains(&to)
        };
        let Some(index) = self.active.iter().position(loses_it) else { return Fate::Sent };
        self.reset(responding);
        Fate::LostResponse(self.active.remove(index).number)
    }

    pub(super) fn has_stale_address(&self, packet: &Packet, config: &Config) -> bool {
        [packet.from, packet.to].iter().any(|end| self.addresses.is_stale(*end.ip(), config))
    }

    /// Returns the number and the error of the latest `fail-dns` on a machine.
    pub(super) fn dns_fault(&self, machine: NodeId) -> Option<(usize, DnsError)> {
        self.active.iter().rev().find_map(|active| match active.fault.what {
            Disturbance::FailDns(error) if active.node == machine => Some((active.number, error)),
            _ => None,
        })
    }

    pub(super) fn addressing(&self, machine: NodeId, stopped: &[NodeId], config: &Config) -> Addressing {
        let dns_error = self.dns_fault(machine).map(|(_, error)| error);
        self.addresses.addressing(machine, dns_error, stopped, config)
    }
}
