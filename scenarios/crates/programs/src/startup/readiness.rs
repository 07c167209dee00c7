//! Decides which programs may start, and what the start-up still waits for.

use shaketable_guest::Error;
use shaketable_guest::container::{Source, Volume};
use shaketable_sim::base::id::NodeId;

use super::{INIT, Member, Startup, io};
use crate::machine::config::Config;
use crate::spec::service::Condition;

/// Returns the order in which machines are created. The first whose image has files for a shared
/// volume fills it, and Compose creates a container after those that it depends on.
pub(super) fn creation_order(config: &Config, mut machines: Vec<NodeId>) -> Vec<NodeId> {
    let mut mounts = machines.iter().flat_map(|machine| &config.software(*machine).container.mounts);
    let shares_volume = mounts.any(|mount| matches!(mount.source, Source::Volume(Volume { is_shared: true, .. })));
    if !shares_volume {
        return machines;
    }
    let mut depths = vec![0; config.nodes];
    // Each round settles one more link of each chain.
    for node in config.program.groups.iter().flat_map(|_| NodeId::all(config.nodes)) {
        depths[node.index()] = config.dependencies(node).map(|(other, _)| depths[other.index()] + 1).max().unwrap_or(0);
    }
    machines.sort_by_key(|machine| depths.get(machine.index()).copied().unwrap_or(usize::MAX));
    machines
}

impl Startup<'_> {
    fn satisfies(&self, (node, condition): (NodeId, Condition)) -> bool {
        let Member { guest, is_down, .. } = &self.members[node.index()];
        match condition {
            Condition::Started => guest.has_started(),
            Condition::Healthy => !is_down && guest.has_started() && guest.is_ready() && !guest.has_completed(),
            Condition::HealthyOrFailed => {
                guest.has_started() && (guest.is_ready() || guest.is_unhealthy() || guest.has_completed())
            }
            Condition::Completed => guest.has_completed(),
        }
    }

    fn held(&self) -> impl Iterator<Item = NodeId> {
        NodeId::all(self.members.len()).filter(|node| self.members[node.index()].is_held)
    }

    /// Starts the programs whose dependencies are satisfied.
    pub(super) fn release(&mut self) -> Result<(), Error> {
        loop {
            let next =
                self.held().find(|&node| self.config.dependencies(node).all(|dependency| self.satisfies(dependency)));
            let Some(member) = next.map(|node| &mut self.members[node.index()]) else { return Ok(()) };
            (member.is_held, member.wakeup) = (false, Some(self.now));
            member.guest.launch(&io(member.clock + self.now, &mut self.rng))?;
        }
    }

    /// Returns a node that another waits for, and why it will not become healthy.
    pub(super) fn failed_dependency(&self) -> Option<(NodeId, String)> {
        self.held().find_map(|dependent| {
            self.config.dependencies(dependent).find_map(|(node, condition)| {
                let guest = &self.members[node.index()].guest;
                let state = match condition {
                    Condition::Healthy if guest.has_completed() => "has exited with code 0",
                    Condition::Healthy if guest.is_unhealthy() => {
                        "is unhealthy; raise `retries` or `start-period` if it needs more time"
                    }
                    _ => return None,
                };
                Some((
                    node,
                    guest.explain(&format!("{} depends on this service, which {state}", self.config.name(dependent))),
                ))
            })
        })
    }

    /// Returns a running node that is not ready, or not ready for `init`, and its unmet condition.
    pub(super) fn unready(&self) -> Option<(NodeId, &'static str)> {
        let needs_init = self.initialized < self.config.program.inits.len();
        let missing = |node: NodeId| {
            let (Member { guest, is_down, is_held, .. }, software) =
                (&self.members[node.index()], self.config.software(node));
            let job = guest.oldest_job().map(|(name, _)| name);
            let checks = [
                (!guest.is_set_up(), "the setup command did not end"),
                (*is_down || guest.is_restarting(), "the program did not stay up"),
                (job == Some(INIT), "the command `init` did not end"),
                (job.is_some(), "a `post-start` command did not end"),
                (!guest.has_started(), "the program did not finish starting"),
                (
                    needs_init && !guest.log.is_up() && !guest.has_completed(),
                    "`init` waits for the pattern `up`, or else `ready`, which matched no log line",
                ),
                (!needs_init && guest.log.is_starting, "the pattern `ready` matched no log line"),
                (
                    guest.problem().is_some() && !(needs_init && software.has_pattern("up")),
                    "the service did not become healthy",
                ),
            ];
            checks.into_iter().find(|(applies, _)| *applies && !is_held).map(|(_, what)| (node, what))
        };
        NodeId::all(self.config.nodes).find_map(missing)
    }

    /// Returns a node that the start-up waits for, and its unmet condition.
    pub(super) fn awaited(&self) -> Option<(NodeId, &'static str)> {
        self.unready().or_else(|| self.unmet_dependency()).or_else(|| self.unsettled()).or_else(|| {
            let node = self.expected_setup_writer().filter(|_| self.cluster.setup_writer.get().is_none())?;
            Some((node, "no program wrote the record `antithesis_setup`"))
        })
    }

    pub(super) fn expected_setup_writer(&self) -> Option<NodeId> {
        self.config.program.discovery.setup.or_else(|| {
            let tests = self.config.program.tests.as_ref().filter(|tests| tests.has_image_templates())?;
            // The service with the test commands usually writes the record.
            let mut places = tests.commands.iter().flat_map(|test| &test.places).map(|(node, _)| *node);
            places.find(|node| !self.config.is_client(*node))
        })
    }

    pub(super) fn unmet_dependency(&self) -> Option<(NodeId, &'static str)> {
        let mut dependencies = self.held().flat_map(|node| self.config.dependencies(node));
        match dependencies.find(|&unmet| !self.satisfies(unmet) && !self.members[unmet.0.index()].is_held)? {
            (node, Condition::Completed) => Some((node, "the job did not complete")),
            (node, Condition::Started | Condition::Healthy | Condition::HealthyOrFailed) => {
                Some((node, "the service did not become healthy"))
            }
        }
    }

    /// Returns a node that has not reached the state in which the discovery saw it settle.
    fn unsettled(&self) -> Option<(NodeId, &'static str)> {
        let discovery = &self.config.program.discovery;
        let guest = |node: &NodeId| &self.members[node.index()].guest;
        let job = discovery.setup_jobs.iter().find(|node| !guest(node).has_completed());
        let is_closed = |node: &NodeId| guest(node).probes.problem().is_some() && !guest(node).has_completed();
        // A harness says when it is ready, and its `first_` command may open further ports.
        let closed = NodeId::all(self.config.nodes).find(is_closed).filter(|_| self.expected_setup_writer().is_none());
        let early = discovery.ready_after.filter(|least| self.now < *least);
        job.map(|node| (*node, "the job did not complete"))
            .or(closed.map(|node| (node, "a published port did not respond")))
            .or(early.map(|_| (NodeId::at(0), "`ready-after` in [program.discovery] did not pass")))
    }
}
