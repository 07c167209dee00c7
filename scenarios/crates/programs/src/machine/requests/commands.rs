//! Runs the commands of `run` and `exec` steps.
//!
//! A command reaches its machine without a packet, as with `docker exec`, so no network fault
//! affects it.

use std::collections::BTreeMap;

use shaketable_guest::{Command, Error, ExitStatus, Job, Machine};
use shaketable_sim::base::id::NodeId;

use super::{Failure, MAX_RESPONSE};
use crate::spec::operations::Reply;

/// A client, and the number of its request.
pub(super) type Ticket = (NodeId, u32);

struct Order {
    machine: NodeId,
    /// `None` once it has started.
    command: Option<Command>,
    output: String,
    result: Option<Result<u16, String>>,
}

/// The commands that the clients of a run wait for.
#[derive(Default)]
pub(crate) struct Orders(BTreeMap<Ticket, Order>);

impl Orders {
    pub(super) fn place(&mut self, ticket: Ticket, machine: NodeId, command: Command) {
        self.0.insert(ticket, Order { machine, command: Some(command), output: String::new(), result: None });
    }

    /// Returns the output of a command that has ended.
    pub(super) fn poll(&mut self, ticket: Ticket) -> Result<Option<Reply>, Failure> {
        let order = self.0.get_mut(&ticket).expect("only the client removes its order");
        match order.result.take() {
            _ if order.output.len() > MAX_RESPONSE => Err(Failure::too_large()),
            None => Ok(None),
            Some(Ok(code)) => {
                let text = std::mem::take(&mut order.output);
                Ok(Some(Reply { status: Some(code), is_success: code == 0, headers: Vec::new(), text }))
            }
            Some(Err(why)) => Err(Failure::Unanswered(why)),
        }
    }

    /// Classifies a timeout.
    pub(super) fn failure(&self, ticket: Ticket, why: &str) -> Failure {
        match self.0.get(&ticket).is_some_and(|order| order.command.is_some()) {
            true => Failure::Unsent(format!("the node is not ready for a command: {why}")),
            false => Failure::Unanswered(format!("the command has not ended: {why}")),
        }
    }

    /// Removes an order. Returns its machine, which must then kill what remains of the command.
    pub(super) fn remove(&mut self, ticket: Ticket) -> Option<NodeId> {
        self.0.remove(&ticket).map(|order| order.machine)
    }
}

/// The commands that one machine runs for clients.
#[derive(Default)]
pub(crate) struct Commands(Vec<(Job, Ticket)>);

impl Commands {
    /// Kills the commands that are no longer wanted, and starts the new ones if `is_ready`.
    pub(crate) fn update(
        &mut self,
        orders: &mut Orders,
        (me, machine): (NodeId, &mut dyn Machine),
        is_ready: bool,
    ) -> Result<(), Error> {
        for (job, _) in self.0.extract_if(.., |(_, ticket)| !orders.0.contains_key(ticket)) {
            machine.kill_job(job)?;
        }
        for (ticket, order) in orders.0.iter_mut().filter(|(_, order)| order.machine == me && is_ready) {
            if let Some(command) = order.command.take() {
                self.0.push((machine.spawn_job(&command)?, *ticket));
            }
        }
        Ok(())
    }

    pub(crate) fn owns(&self, job: Job) -> bool {
        self.0.iter().any(|(known, _)| *known == job)
    }

    fn order<'o>(&self, job: Job, orders: &'o mut Orders) -> Option<(NodeId, &'o mut Order)> {
        let (_, ticket) = self.0.iter().find(|(known, _)| *known == job)?;
        Some((ticket.0, orders.0.get_mut(ticket)?))
    }

    pub(crate) fn on_line(&self, job: Job, line: &str, orders: &mut Orders) {
        if let Some((_, order)) = self.order(job, orders).filter(|(_, order)| order.output.len() <= MAX_RESPONSE) {
            order.output.extend([line, "\n"]);
        }
    }

    /// Records the end of a command. Returns the client that waits for it.
    pub(crate) fn on_exit(
        &self,
        job: Job,
        status: ExitStatus,
        has_bad_disk: bool,
        orders: &mut Orders,
    ) -> Option<NodeId> {
        let (client, order) = self.order(job, orders)?;
        order.result = Some(match status {
            ExitStatus::Code(code) if code == 0 || !has_bad_disk => Ok(code as u16),
            ExitStatus::Code(_) => Err(format!("the command {status} after a disk fault")),
            ExitStatus::Signal(_) => Err(format!("the command {status}")),
        });
        Some(client)
    }
}
