//! Runs the command `after` of a scenario with clients, once their history has passed, and
//! selects the nodes that a command lists after the heal.

use crate::base::id::{ClientId, NodeId};
use crate::base::time::Instant;
use crate::faults::hosted::Control;
use crate::judge::hosted::awaits_verification;
use crate::node::hosted::{Standing, Unfinished};
use crate::world::Core;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum After {
    NotStarted,
    Running(Instant),
    /// It is being killed at its time limit, which is a violation if the scenario has stated that.
    Expired,
    Ended,
}

/// The last boot of a node.
#[derive(Clone, Copy, Default)]
pub(super) struct Start {
    pub(super) at: Instant,
    pub(super) has_logged_ready: bool,
}

impl Core<'_> {
    pub(in crate::world) fn note_start(&mut self, node: NodeId) {
        let is_first = self.machines[node.index()].incarnation == 1;
        let has_logged_ready = is_first && self.hosting().is_some_and(|hosting| hosting.starts_ready);
        let start = Start { at: self.now, has_logged_ready };
        self.hosted.iter_mut().filter_map(|hosted| hosted.starts.get_mut(node.index())).for_each(|last| *last = start);
    }

    pub(in crate::world) fn note_readiness(&mut self, node: NodeId, milestone: &str) {
        let hosted = self.hosted_mut();
        if let Some(start) = hosted.starts.get_mut(node.index()) {
            start.has_logged_ready |= hosted.settings.ready == Some(milestone);
        }
    }

    /// Returns whether a final command must wait until after this time, for a node that may still
    /// refuse damaged data.
    pub(super) fn awaits_verification(&self, at: Instant) -> bool {
        self.healed_at().is_some_and(|healed_at| awaits_verification(&self.cluster(), healed_at, at))
    }

    /// Returns why the run must continue for the command, if it must.
    pub(super) fn unfinished_after(&self) -> Option<Unfinished> {
        let (hosted, _) = self.hosted.as_ref().zip(self.healed_at())?;
        let within = hosted.settings.after_within?;
        match hosted.after {
            After::NotStarted | After::Running(_) => Some(Unfinished::Waiting),
            After::Expired => Some(Unfinished::Inconclusive(format!(
                "the command `after` did not end within {within}; {}",
                hosted.settings.longer_after_help
            ))),
            After::Ended => None,
        }
    }

    /// Starts the command on the first client's machine, or kills it at its time limit.
    pub(super) fn advance_after(&mut self) {
        let Some(within) = self.hosting().and_then(|hosting| hosting.after_within) else { return };
        let state = self.hosted_mut().after;
        let (after, control) = match state {
            After::NotStarted if self.awaits_verification(self.end) => return,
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
        if !self.hosting().is_some_and(|hosting| hosting.unlists_exempt_nodes) {
            return;
        }
        let (asker, changing) = (self.endpoint(machine), self.changing_members());
        let Some(listed) = self.tell_judge(|judge, cluster| judge.select_nodes_for(cluster, asker, &changing)) else {
            return;
        };
        for node in NodeId::all(self.plan.nodes).filter(|node| !listed.contains(node)) {
            self.set_standing(node, Standing::Removed);
        }
    }

    pub(super) fn on_after_ended(&mut self) {
        self.hosted_mut().after = After::Ended;
    }
}
