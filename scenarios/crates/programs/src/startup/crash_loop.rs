//! Recognizes a service that fails in the same way at each start, without waiting for anything.

use shaketable_sim::base::id::NodeId;

use super::{Member, Startup};
use crate::spec::service::Condition;
use crate::spec::text::without_digits;

const MAX_EQUAL_EXITS: u32 = 3;

/// The limit for a service that may wait for a file or a socket of another. These exits take 25 s.
const MAX_EXITS_WITH_NEIGHBOR: u32 = 9;

/// The exits of one service in a start-up.
#[derive(Default)]
pub(super) struct Exits {
    /// Whether its program has sent a packet since its last exit.
    pub(super) has_sent: bool,
    /// Whether its last start has failed without sending a packet.
    has_failed_alone: bool,
    restarts: u64,
    /// The last line of the description of its last exit, and how many in a row have had it.
    last_line: String,
    equal: u32,
}

impl Member {
    /// Replicas restart at about the same time, and must not wait for each other.
    fn is_failing(&self) -> bool {
        self.guest.is_restarting() || (self.exits.has_failed_alone && !self.guest.has_started())
    }
}

impl Startup<'_> {
    /// Counts any new exit. Returns a service that has failed too often, with the description.
    pub(super) fn crash_loop(&mut self) -> Option<(NodeId, String)> {
        let has_exited = |index: &usize| self.members[*index].guest.restarts() != self.members[*index].exits.restarts;
        let index = (0..self.members.len()).find(has_exited)?;
        let node = NodeId::at(index);
        let is_early = self.config.program.discovery.ready_after.is_some_and(|least| self.now < least);
        let may_wait = is_early || self.is_another_starting(index);
        let limit = if self.has_working_neighbor(node) { MAX_EXITS_WITH_NEIGHBOR } else { MAX_EQUAL_EXITS };
        let member = &mut self.members[index];
        let failure = member.guest.problem().filter(|_| member.guest.is_restarting());
        let last_line = without_digits(failure.as_deref().and_then(|failure| failure.lines().last()).unwrap_or(""));
        // A service may exit until its dependency is ready, and rely on its restart policy.
        let equal = match failure {
            Some(_) if member.exits.has_sent || may_wait => 0,
            Some(_) if last_line == member.exits.last_line => member.exits.equal + 1,
            Some(_) => 1,
            None => 0,
        };
        let has_failed_alone = failure.is_some() && !member.exits.has_sent;
        member.exits = Exits { has_sent: false, has_failed_alone, restarts: member.guest.restarts(), last_line, equal };
        let reason = format!(
            "the program did not stay up: it has failed {equal} times in the same way; if that is intended, set \
             `ready-after` in [program.discovery]"
        );
        (equal >= limit).then(|| (node, member.guest.explain(&reason)))
    }

    /// Returns whether a node shares volumes or sockets, and so does another that may yet use them.
    fn has_working_neighbor(&self, node: NodeId) -> bool {
        let shares = |node: NodeId| self.config.hardware(node).is_shared();
        let works = |other: &NodeId| {
            let member = &self.members[other.index()];
            *other != node && !(member.is_held || member.guest.has_completed() || member.is_failing())
        };
        shares(node) && NodeId::all(self.config.nodes).filter(works).any(shares)
    }

    fn is_another_starting(&self, index: usize) -> bool {
        let jobs = &self.config.program.discovery.setup_jobs;
        // The discovery knows no jobs yet, but a service may wait for one to complete.
        let dependencies = || NodeId::all(self.config.nodes).flat_map(|node| self.config.dependencies(node));
        let is_job = |node| jobs.contains(&node) || dependencies().any(|it| it == (node, Condition::Completed));
        let mut others = NodeId::all(self.config.nodes).filter(|node| node.index() != index);
        others.any(|node| {
            let member = &self.members[node.index()];
            let guest = &member.guest;
            let is_settled = guest.has_started() && guest.is_ready() && !is_job(node);
            !(member.is_held || guest.has_completed() || member.is_failing() || is_settled)
        })
    }
}
