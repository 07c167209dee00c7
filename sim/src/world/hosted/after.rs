//! Runs the command `after` of a scenario with clients, once their history has passed, and
//! selects the nodes that a command lists after the heal.

use crate::faults::hosted::Control;
use crate::id::{ClientId, NodeId};
use crate::protocol::programs::{Standing, Unfinished};
use crate::time::Instant;
use crate::world::Core;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum After {
    NotStarted,
    Running(Instant),
    /// It is being killed at its time limit, which is a violation if the scenario has stated that.
    Expired,
    Ended,
}

impl Core<'_> {
    /// Returns why the run must continue for the command, if it must.
    pub(super) fn unfinished_after(&self) -> Option<Unfinished> {
        let (hosted, _) = self.hosted.as_ref().zip(self.healed.as_ref())?;
        let within = hosted.settings.after_within?;
        match hosted.after {
            After::NotStarted | After::Running(_) => Some(Unfinished::Waiting),
            After::Expired => Some(Unfinished::Inconclusive(format!(
                "the command `after` did not end within {within}; set `within` in [program.test]"
            ))),
            After::Ended => None,
        }
    }

    /// Starts the command on the first client's machine, or kills it at its time limit.
    pub(super) fn advance_after(&mut self) {
        let Some(within) = self.hosting().and_then(|hosting| hosting.after_within) else { return };
        let state = self.hosted_mut().after;
        let (after, control) = match state {
            After::NotStarted => (After::Running(self.end), Control::RunAfter),
            After::Running(since) if since + within <= self.end => (After::Expired, Control::Expire(ClientId::at(0))),
            _ => return,
        };
        let machine = NodeId::at(self.plan.nodes);
        (self.now, self.hosted_mut().after) = (self.end, after);
        self.unlist_exempt_nodes(machine);
        self.send_control(&[machine], control);
    }

    /// Removes the nodes that need not answer from the lists of a command that is about to start on
    /// this machine. A script cannot tell them from nodes that have failed to recover.
    pub(super) fn unlist_exempt_nodes(&mut self, machine: NodeId) {
        let applies = self.hosting().is_some_and(|hosting| hosting.unlists_exempt_nodes);
        let Some(required) = applies.then(|| self.required_nodes_for(self.endpoint(machine))).flatten() else { return };
        let listed = &required - &self.changing_members();
        for node in NodeId::all(self.plan.nodes).filter(|node| !listed.contains(node)) {
            self.set_standing(node, Standing::Removed);
            self.exempt_from_final_check(node);
        }
    }

    pub(super) fn on_after_ended(&mut self) {
        self.hosted_mut().after = After::Ended;
    }
}
