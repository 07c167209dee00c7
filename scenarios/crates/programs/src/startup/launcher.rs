//! Gives each node its guest: a new one, or the one that the start-up has left running.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use shaketable_guest::{Error, Tracking};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::node::hosted::HostedEvent;

use super::Startup;
use crate::machine::config::Config;
use crate::machine::guest::{Cluster, Guest};
use crate::machine::io::{Action, Io};
use crate::machine::observer;

#[derive(Default)]
pub(crate) struct Launcher {
    pub(crate) cluster: Rc<Cluster>,
    /// The seed of the run, until its first boot.
    seed: Cell<Option<Seed>>,
    /// The guests that no node has taken yet, each with its log lines and milestones.
    started: RefCell<BTreeMap<NodeId, (Guest, Vec<Action>)>>,
}

impl Launcher {
    pub(crate) fn reset(&self, seed: Seed) {
        self.seed.set(Some(seed));
        self.started.take();
        self.cluster.reset();
    }

    pub(crate) fn boot(&self, config: &Config, me: NodeId, first_boot: bool, io: &mut Io<'_>) -> Result<Guest, Error> {
        let guest = self.take_or_boot(config, me, first_boot, io)?;
        if config.is_client(me) {
            return Ok(guest);
        }
        let group = config.program.group_of(me.index(), config.nodes).name;
        let tracking = Tracking { readings: config.clock_readers.iter().any(|name| name == group), ..config.tracking };
        if tracking != Tracking::default() {
            guest.host.machine.borrow_mut().set_tracking(tracking);
        }
        Ok(guest)
    }

    fn take_or_boot(&self, config: &Config, me: NodeId, first_boot: bool, io: &mut Io<'_>) -> Result<Guest, Error> {
        if let Some(seed) = self.seed.take().filter(|_| config.program.starts_ready) {
            observer::in_startup(|| self.start(config, seed))?;
        }
        let started = self.started.borrow_mut().remove(&me);
        let Some((guest, actions)) = started else { return Guest::boot(config, &self.cluster, me, first_boot, io) };
        if actions.iter().any(|action| action.ends_program() || config.violation(action).is_some()) {
            // The run ends here, so the other machines must not outlive it.
            self.started.take();
        }
        io.actions.extend(actions);
        Ok(guest)
    }

    fn start(&self, config: &Config, seed: Seed) -> Result<(), Error> {
        let machines = config.nodes + config.clients;
        let mut actions: Vec<Vec<Action>> = NodeId::all(machines).map(|_| Vec::new()).collect();
        let mut startup = Startup::new(config, &self.cluster, seed)?.with_clients();
        startup.run(&mut |_, node, action| {
            // Triggers count only the requests that a fault can follow.
            if !matches!(action, Action::Program(HostedEvent::Request { .. })) {
                actions[node.index()].push(action);
            }
        })?;
        self.started.replace(NodeId::all(machines).zip(startup.finish().into_iter().zip(actions)).collect());
        Ok(())
    }
}
