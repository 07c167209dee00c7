//! Gives a group of seeds the same start-up, so that their runs can branch from one snapshot.

use shaketable_guest::Error;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::node::hosted::initial_clock;

use super::{Member, Startup};
use crate::machine::config::Config;
use crate::machine::host::HeadStart;
use crate::spec::program::Program;

/// The longest wait for client programs to load. Slower ones continue after time 0.
const MAX_LOADING: Span = Span::secs(1);

/// A client whose next wakeup is further away has loaded.
const IDLE: Span = Span::millis(2);

/// One in this many groups has the start-up of the discovery, which is that of seed 0. A hunt can
/// thus begin at a random seed without another boot.
const DISCOVERY_INTERVAL: u64 = 1024;

impl Program {
    /// Returns the first seed of the latest group, up to this seed, that boots like the discovery.
    pub(crate) fn discovered_group(&self, Seed(seed): Seed, seeds_per_startup: u64) -> Option<Seed> {
        self.has_services().then(|| Seed(seed - seed % (DISCOVERY_INTERVAL * seeds_per_startup)))
    }
}

/// Returns the seed of the start-up of a seed's group.
pub(super) fn shared_seed(config: &Config, seed: Seed) -> Seed {
    let first = Seed(seed.0 - seed.0 % config.seeds_per_startup);
    if config.program.discovered_group(seed, config.seeds_per_startup) == Some(first) { Seed(0) } else { first }
}

impl Startup<'_> {
    /// Includes the loading of client programs, which is costly for interpreters.
    pub(crate) fn with_clients(self) -> Self {
        Startup { loads_clients: self.config.program.client.is_some() && self.config.program.tests.is_none(), ..self }
    }

    /// Returns what the clock of a machine shows when the start-up begins.
    pub(super) fn shared_clock(&self, node: NodeId) -> Instant {
        initial_clock(&self.config.clock, shared_seed(self.config, self.seed), node)
    }

    pub(super) fn add_clients(&mut self) -> Result<(), Error> {
        if self.loads_clients { self.power_on(self.config.nodes + self.config.clients) } else { Ok(()) }
    }

    pub(super) fn are_clients_loaded(&self, end: Span) -> bool {
        let Some(ready_at) = self.ready_at else { return false };
        let soon = (self.now + IDLE).min(ready_at + MAX_LOADING).min(end);
        let is_loaded = |client: &Member| client.wakeup.is_none_or(|at| at > soon);
        !self.loads_clients || self.members[self.config.nodes..].iter().all(is_loaded)
    }

    /// Ends the shared part: all later randomness comes from the run's own seed.
    pub(super) fn branch(&mut self) {
        self.rng = self.seed.stream("end of start-up");
        for member in &self.members {
            member.guest.host.machine.borrow_mut().reseed(Seed(self.rng.next()).stream("machine"));
        }
    }

    /// Makes all clocks continue at time 0, although the simulator samples offsets for each seed.
    pub(super) fn set_head_starts(&self) {
        for node in NodeId::all(self.config.nodes + self.config.clients) {
            let head_start = HeadStart::between(
                initial_clock(&self.config.clock, self.seed, node),
                self.shared_clock(node) + self.now,
            );
            self.cluster.head_starts.borrow_mut().insert(node, head_start);
            if let Some(member) = self.members.get(node.index()) {
                member.guest.host.head_start.set(head_start);
            }
        }
    }
}
