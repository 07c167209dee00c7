//! Recognizes a service that fails in the same way at each start, without waiting for anything.

use shaketable_sim::id::NodeId;

use super::Startup;
use crate::programs::spec::text::without_digits;

const MAX_EQUAL_EXITS: u32 = 3;

/// The exits of one service in a start-up.
#[derive(Default)]
pub(super) struct Exits {
    /// Whether its program has sent a packet since its last exit.
    pub(super) has_sent: bool,
    restarts: u64,
    /// The last line of the description of its last exit, and how many in a row have had it.
    last_line: String,
    equal: u32,
}

impl Startup<'_> {
    /// Counts any new exit. Returns a service that has failed too often, with the description.
    pub(super) fn crash_loop(&mut self) -> Option<(NodeId, String)> {
        let has_exited = |index: &usize| self.members[*index].guest.restarts() != self.members[*index].exits.restarts;
        let index = (0..self.members.len()).find(has_exited)?;
        let (node, may_wait) = (NodeId::at(index), self.is_another_starting(index));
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
        member.exits = Exits { has_sent: false, restarts: member.guest.restarts(), last_line, equal };
        let reason = format!("the program did not stay up: it has failed {equal} times in the same way");
        (equal >= MAX_EQUAL_EXITS).then(|| (node, member.guest.explain(&reason)))
    }

    fn is_another_starting(&self, index: usize) -> bool {
        let jobs = &self.config.program.discovery.setup_jobs;
        let mut others = NodeId::all(self.config.nodes).filter(|node| node.index() != index);
        others.any(|node| {
            let member = &self.members[node.index()];
            let guest = &member.guest;
            let is_settled = guest.has_started() && guest.is_ready() && !jobs.contains(&node);
            !(member.is_held || guest.has_completed() || guest.is_restarting() || is_settled)
        })
    }
}
