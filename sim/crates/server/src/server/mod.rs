//! Runs one node on its journal and its connections.

use std::convert::Infallible;
use std::path::Path;
use std::time::{Duration, Instant};

use mio::Token;
use mio::net::TcpListener;
use serde::de::DeserializeOwned;
use shaketable_sim::adapters::driver::{Driver, Input, Output, Time};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::facts::{Observation, Role};
use shaketable_sim::node::{Encoding, Node};
use shaketable_sim::spec::Spec;

use crate::deployment::Deployment;
use crate::error::Error;
use crate::journal::{Disk, Journal};
use crate::logging::log;
use crate::net::wire::Response;
use clock::Clock;
use syncer::Syncer;
use transport::{Arrival, Transport};

mod clock;
mod syncer;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;
mod transport;

/// Prepares the data directory of the node `me`, once before its first start.
///
/// # Errors
/// If the directory already has a journal, or cannot be written.
pub fn format(deployment: &Deployment, me: NodeId, directory: &Path, disk: Disk) -> Result<(), Error> {
    deployment.check_node(me)?;
    Journal::format(directory, &deployment.identity(me), disk)
}

/// Runs the node `me` on this thread. It must declare its [`ENCODING`](Node::ENCODING).
///
/// Notes, connections and changes of its role go to stderr, or are lost if it cannot be written.
/// Any signal may end the process, because that is a crash like those in a simulation.
///
/// # Errors
/// If the node cannot start, or halts, as it does by default after a disk error. Your supervisor
/// must then restart the process.
pub fn serve<N>(deployment: &Deployment, me: NodeId, directory: &Path, config: &N::Config) -> Result<Infallible, Error>
where
    N: Node<Msg: DeserializeOwned, Record: DeserializeOwned, Service: Spec<Op: DeserializeOwned>>,
{
    Encoding::<N>::require();
    deployment.check_node(me)?;
    deployment.check_exposure()?;
    let address = deployment.address(me);
    let listen = || TcpListener::bind(address).map_err(|error| Error::Listen(address, error));
    let mut server = Server::<N>::boot(deployment, me, directory, config, listen)?;
    log!("{me} is listening on {address}");
    loop {
        server.step(Duration::from_secs(60))?;
    }
}

struct Server<N: Node> {
    driver: Driver<N>,
    journal: Journal,
    syncer: Syncer,
    transport: Transport,
    clock: Clock,
    /// The operator whose command the node is handling.
    operator: Option<Token>,
    /// The role and the epoch in the log.
    logged: (Role, u64),
}

impl<N> Server<N>
where
    N: Node<Msg: DeserializeOwned, Record: DeserializeOwned, Service: Spec<Op: DeserializeOwned>>,
{
    /// Listens only after the recovery, so that clients try other nodes meanwhile.
    fn boot(
        deployment: &Deployment,
        me: NodeId,
        directory: &Path,
        config: &N::Config,
        listen: impl FnOnce() -> Result<TcpListener, Error>,
    ) -> Result<Server<N>, Error> {
        let (journal, disk) = Journal::open(directory, &deployment.identity(me))?;
        let clock = Clock::start();
        let driver = Driver::boot(config, me, deployment.nodes(), disk, Seed(rand::random()), clock.now());
        let (transport, waker) = Transport::new(deployment, me, listen()?).map_err(Error::System)?;
        let syncer = Syncer::start(waker).map_err(Error::System)?;
        let mut server = Server { driver, journal, syncer, transport, clock, operator: None, logged: (Role::Peer, 0) };
        server.run(None)?;
        Ok(server)
    }

    /// Waits for at most one arrival, and handles whatever is due.
    fn step(&mut self, longest_wait: Duration) -> Result<(), Error> {
        let until_due = self.driver.deadline().map(|due| Duration::from(due).saturating_sub(self.clock.uptime()));
        let deadline = Instant::now() + until_due.unwrap_or(longest_wait).min(longest_wait);
        match self.transport.receive(deadline).map_err(Error::System)? {
            None => self.run(None)?,
            Some(Arrival::Connected(peer)) => self.run(Some(Input::Connected(peer)))?,
            Some(Arrival::Disconnected(peer)) => self.run(Some(Input::Disconnected(peer)))?,
            Some(Arrival::Message(from, msg)) => self.run(Some(Input::Message(from, msg)))?,
            Some(Arrival::Operation(id, op)) => self.run(Some(Input::Request(id, op)))?,
            Some(Arrival::Command(operator, command)) => {
                self.operator = Some(operator);
                self.run(Some(Input::Command(command)))?;
                self.tell_operator(&Response::Delivered);
            }
        }
        let Some(result) = self.syncer.result() else { return Ok(()) };
        self.journal.end_sync(&result);
        let result = result.inspect_err(|error| log!("a sync has failed: {error}"));
        self.run(Some(if result.is_ok() { Input::Synced } else { Input::SyncFailed }))
    }

    /// Runs the node until it is idle. The time stands still meanwhile, so that timers cannot
    /// starve the sockets.
    fn run(&mut self, input: Option<Input<N>>) -> Result<(), Error> {
        let time = self.clock.now();
        NodeId::all(self.transport.nodes())
            .for_each(|peer| self.driver.set_backlog(peer, self.transport.backlog(peer), time));
        input.into_iter().for_each(|input| self.driver.push(time, input));
        while let Some(output) = self.driver.poll(time) {
            self.carry_out(output, time)?;
        }
        let Observation { role, epoch, .. } = self.driver.node().observe();
        if std::mem::replace(&mut self.logged, (role, epoch)) != (role, epoch) {
            log!("{} in {} {epoch}", role.name(), N::EPOCH_NAME);
        }
        Ok(())
    }

    fn carry_out(&mut self, output: Output<N>, time: Time) -> Result<(), Error> {
        let mut has_room = true;
        match output {
            Output::Send(to, msg) => self.transport.send(to, &msg)?,
            Output::Reply(to, ret) => self.transport.respond(to.op, &Response::Ok(to, ret)),
            Output::Reject(to, hint) => self.transport.respond(to.op, &Response::<()>::Rejected(to, hint)),
            Output::Refuse(to) => self.transport.respond(to.op, &Response::<()>::Overloaded(to)),
            Output::Append(record) => has_room = self.journal.append(&record)?,
            Output::Replace(records) => has_room = self.journal.replace(&records)?,
            Output::Sync => self.syncer.begin(self.journal.begin_sync()?),
            Output::CommandIgnored => self.tell_operator(&Response::Ignored),
            Output::Note(text) => log!("{text}"),
            Output::Halt(why) => return Err(Error::Halted(why)),
            _ => unreachable!("the driver has the same version as this crate"),
        }
        if !has_room {
            self.driver.disk_full(time);
        }
        Ok(())
    }

    fn tell_operator(&mut self, response: &Response<()>) {
        if let Some(operator) = self.operator.take() {
            self.transport.tell(operator, response);
        }
    }
}
