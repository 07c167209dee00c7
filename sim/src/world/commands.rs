//! Delivers operator commands, and reports the faults that could not affect the protocol.

use super::delivery::Availability;
use super::nodes::Input;
use super::{Core, Event};
use crate::base::id::NodeId;
use crate::base::sort::CompactSort;
use crate::base::time::Instant;
use crate::facts::{Command, Fact, Role};
use crate::judge::membership::{self, Membership};
use crate::result::remark::{Remark, RemarkClass, RemarkEffect};
use crate::result::{DroppedCommand, NeverStruck, Obstacle};

const CHANGE_REMEDY: &str = "keep the recipient and the new members healthy, let them replicate faster than the clients \
    write, or repeat the request with `every`";

/// A command that a fault has issued.
#[derive(Clone)]
pub(super) struct IssuedCommand {
    command: Command,
    /// The index of its fault in the plan.
    planned: usize,
    /// The index among the injected faults.
    injected: usize,
    /// The advice of the last node that has ignored it.
    remedy: Option<&'static str>,
    /// The number of nodes that have yet to receive it.
    waiting: usize,
    /// Whether a membership change was decided for it.
    has_changed_members: bool,
    /// Whether an earlier membership change may still have been in progress when it arrived.
    overlaps: bool,
    /// Whether it has asked a leader for the present members.
    is_redundant: bool,
    /// Whether the roles of the nodes matched it when it arrived.
    was_met: bool,
    /// Whether the members were those that it requested, at the next request or at the end.
    is_complete: bool,
    /// The advice of the node that has given up its membership change.
    abort_remedy: Option<&'static str>,
}

impl IssuedCommand {
    /// A new leader may still complete a change that its predecessor has given up.
    fn is_aborted(&self) -> bool {
        self.abort_remedy.is_some() && !self.is_complete
    }
}

impl Core<'_> {
    pub(super) fn issue_command(&mut self, command: &Command, nodes: &[NodeId], planned: usize, injected: usize) {
        if let Command::Reconfigure(wanted) = command {
            self.measure_invitation(wanted);
        }
        let index = self.commands.len();
        self.commands.push(IssuedCommand {
            command: command.clone(),
            planned,
            injected,
            remedy: None,
            waiting: nodes.len(),
            has_changed_members: false,
            overlaps: false,
            is_redundant: false,
            was_met: false,
            is_complete: false,
            abort_remedy: None,
        });
        nodes.iter().for_each(|&node| self.push(self.now, Event::Command { node, command: index }));
    }

    #[cold]
    #[inline(never)]
    pub(super) fn on_command(&mut self, node: NodeId, index: usize) {
        let command = self.commands[index].command.clone();
        self.mark_with(13, node.index(), 0, &command);
        // The operator of hosted nodes asks another node if this one does not respond.
        let availability = if self.hosted.is_some() { Availability::Now } else { self.availability(node, None) };
        match availability {
            Availability::Now => {
                self.commands[index].waiting -= 1;
                self.coverage.commands += 1;
                if let Command::Reconfigure(wanted) = &command {
                    self.note_membership_request(node, index, wanted);
                }
                self.record("command", |line| line.text("node", node).debug("command", &command));
                if let (Some(_), Command::Reconfigure(wanted)) = (&self.hosted, &command) {
                    return self.request_members(index, node, wanted);
                }
                self.machines[node.index()].last_command = Some(index);
                self.handle(node, |nodes, core| nodes.on_input(core, node, Input::Command(index, &command)));
                self.measure_movement(node);
            }
            Availability::Never => {
                self.commands[index].waiting -= 1;
                self.record("dropped", |line| line.text("to", node).text("why", "node down"));
                self.ignore_command(index, Some(node), "set `node` to a node that is up at that time");
            }
            Availability::Later => self.postpone(node, Event::Command { node, command: index }),
        }
    }

    /// Withdraws the effect that was counted for one recipient of a command.
    pub(super) fn ignore_command(&mut self, index: usize, node: Option<NodeId>, remedy: &'static str) {
        self.commands[index].remedy = Some(remedy);
        self.injector.withdraw_effect(self.commands[index].injected);
        self.note_dropped_command(index, node, false, remedy);
    }

    /// Handles a fact that a node has declared, after its handler has returned.
    #[inline(never)]
    pub(super) fn on_fact(&mut self, node: NodeId, fact: Fact) {
        match fact {
            Fact::LeaseRead(op) if op.client.index() < self.clients.len() => {
                self.injector.log.clocks.add_lease_read(node, op, self.now);
            }
            // A layer of the node has made the operation up.
            Fact::LeaseRead(_) => {}
            Fact::AbortedChange { remedy } => self.abort_reconfiguration(node, remedy),
            Fact::ChangedMembers => {
                self.note_effect(|| "completed a membership change".to_owned());
                self.count_reconfiguration();
            }
            Fact::IgnoredCommand { remedy } => {
                if let Some(index) = self.machines[node.index()].last_command.take() {
                    self.ignore_command(index, Some(node), remedy);
                }
            }
        }
    }

    /// Counts a membership change that no observation shows.
    pub(super) fn count_reconfiguration(&mut self) {
        self.coverage.reconfigurations += 1;
        self.note_reconfiguration();
    }

    /// Marks the latest membership change as aborted, with the requests that it has repeated.
    fn abort_reconfiguration(&mut self, node: NodeId, remedy: &'static str) {
        let Some((latest, IssuedCommand { command, .. })) = self.accepted_reconfigurations().next_back() else {
            return;
        };
        let requests = self.accepted_reconfigurations().rev();
        let same = requests.take_while(|(_, issued)| issued.command == *command && !issued.is_complete);
        for index in Vec::from_iter(same.map(|(index, _)| index)) {
            self.commands[index].abort_remedy = Some(remedy);
        }
        self.note_dropped_command(latest, Some(node), true, remedy);
    }

    fn note_dropped_command(&mut self, index: usize, node: Option<NodeId>, is_aborted: bool, remedy: &'static str) {
        let kind = self.injector.injected()[self.commands[index].injected].kind;
        self.diagnosis.dropped_commands.push(DroppedCommand { at: self.now, kind, node, is_aborted, remedy });
    }

    /// Returns the requests for a membership change that a node has accepted, with their indexes.
    fn accepted_reconfigurations(&self) -> impl DoubleEndedIterator<Item = (usize, &IssuedCommand)> {
        self.commands.iter().enumerate().filter(|(_, issued)| {
            matches!(issued.command, Command::Reconfigure(_))
                && self.injector.injected()[issued.injected].acted > issued.waiting as u64
        })
    }

    fn note_membership_request(&mut self, recipient: NodeId, index: usize, wanted: &[NodeId]) {
        let has_recent = |(_, earlier): (usize, &IssuedCommand)| {
            self.injector.injected()[earlier.injected].at + self.cluster().protocol_timeout() > self.now
        };
        let previous = self.accepted_reconfigurations().rfind(|(other, _)| *other < index);
        let is_soon = previous.is_some_and(has_recent);
        // Only the first request, and one that may follow a finished change, need the voters.
        let present =
            (!is_soon || self.settled_voters.is_none()).then(|| membership::voters_of_keys(&self.cluster(), &|_| true));
        let both = present.as_ref().zip(self.settled_voters.as_ref());
        let overlaps = is_soon || both.is_some_and(|(present, settled)| present.in_change(settled).is_some());
        let views = Membership::of(&self.cluster());
        let is_same = NodeId::all(self.plan.nodes).all(|node| views.all_include(node) == wanted.contains(&node));
        // A request for the present voters still removes the learners of an aborted change.
        let is_same = is_same && self.machines.iter().all(|machine| machine.observation.role != Role::Learner);
        let leads = self.machines[recipient.index()].observation.role == Role::Leader;
        if let Some((previous, _)) = previous {
            // The operator of hosted nodes ends its step, and then follows the new request.
            let is_replaced = self.hosted.is_some() && self.commands[previous].command != self.commands[index].command;
            self.commands[previous].is_complete |= is_replaced;
            self.note_completion(previous);
        }
        self.commands[index].was_met = self.roles_match(wanted);
        let issued = &mut self.commands[index];
        (issued.overlaps, issued.is_redundant) = (overlaps, self.traits.is_built_in && is_same && leads && !overlaps);
        let is_moving = NodeId::all(self.plan.nodes).any(|node| self.nodes().load(node).is_rebalancing);
        match (&mut self.settled_voters, present) {
            (None, present) => self.settled_voters = present,
            (Some(settled), Some(present)) if !overlaps && !is_moving => settled.move_data_to(present),
            (Some(_), _) => {}
        }
    }

    /// Marks a request as complete if the members are now those that it names.
    fn note_completion(&mut self, index: usize) {
        let Command::Reconfigure(wanted) = &self.commands[index].command else { return };
        self.commands[index].is_complete |= membership::has_members(&self.cluster(), wanted);
    }

    /// Returns the members that the latest request names, unless it is known to be complete.
    pub(super) fn incomplete_request(&self) -> Option<&[NodeId]> {
        let (_, latest) = self.accepted_reconfigurations().next_back()?;
        let Command::Reconfigure(wanted) = &latest.command else { return None };
        let mut same =
            self.accepted_reconfigurations().rev().take_while(|(_, issued)| issued.command == latest.command);
        same.all(|(_, issued)| !issued.is_complete).then_some(wanted)
    }

    /// Returns when each membership change was first requested, and whether it is complete.
    pub(super) fn requested_changes(&mut self) -> Vec<(Instant, bool)> {
        let requests = Vec::from_iter(self.accepted_reconfigurations().map(|(index, _)| index));
        requests.last().into_iter().for_each(|&last| self.note_completion(last));
        let requests = Vec::from_iter(requests.into_iter().map(|index| &self.commands[index]));
        let change = |same: &[&IssuedCommand]| {
            (self.injector.injected()[same[0].injected].at, same.iter().any(|issued| issued.is_complete))
        };
        requests.chunk_by(|one, next| one.command == next.command).map(change).collect()
    }

    /// Returns whether exactly the `wanted` nodes among the running ones act as members.
    fn roles_match(&self, wanted: &[NodeId]) -> bool {
        let mut running = NodeId::all(self.plan.nodes).zip(&self.machines).filter(|(_, machine)| machine.up);
        running
            .all(|(node, it)| matches!(it.observation.role, Role::Learner | Role::Outsider) != wanted.contains(&node))
    }

    /// Credits a decided membership change to the latest request, or to one that it overlaps.
    #[cold]
    pub(super) fn note_reconfiguration(&mut self) {
        let latest =
            self.accepted_reconfigurations().rfind(|(_, issued)| !issued.has_changed_members || !issued.overlaps);
        if let Some((index, _)) = latest {
            self.commands[index].has_changed_members = true;
        }
        // The step may have added any of them again.
        self.machines.iter_mut().for_each(|machine| machine.is_removed = false);
        self.judge.get_mut().on_change_step(self.plan.nodes, self.now);
        self.measure_change_step();
    }

    /// Returns the injected faults whose request has not changed the members as requested.
    /// A custom protocol may not report its members at all, and a node
    /// with several groups reports only the first.
    pub(super) fn lost_reconfigurations(&mut self) -> Vec<usize> {
        let Some((last, IssuedCommand { command: Command::Reconfigure(wanted), was_met, injected, .. })) =
            self.accepted_reconfigurations().next_back()
        else {
            return Vec::new();
        };
        let reports_changes = self.traits.is_built_in || self.traits.is_adapter || self.hosted.is_some();
        if self.traits.several_logs || (!reports_changes && self.coverage.reconfigurations == 0) {
            return Vec::new();
        }
        // Without consensus, a change can reuse the number of one that a power loss has undone.
        let is_settled = self.machines.iter().all(|machine| machine.up)
            && membership::change_in_progress(&self.cluster(), &|_| true).is_none();
        let is_met = self.coverage.reconfigurations > 0 && is_settled && !was_met && self.roles_match(wanted);
        let met = is_met.then_some(*injected);
        self.note_completion(last);
        // A fault that repeats its request needs only one change to complete.
        let completes =
            |planned| self.commands.iter().any(|it| it.planned == planned && it.has_changed_members && it.is_complete);
        let has_worked =
            |it: &IssuedCommand| (it.has_changed_members && completes(it.planned)) || met == Some(it.injected);
        let lost =
            self.accepted_reconfigurations().filter(|(_, it)| !has_worked(it) || it.is_redundant || it.is_aborted());
        lost.map(|(_, issued)| issued.injected).collect()
    }

    /// Lists the planned faults all of whose commands were ignored, or are among the `lost` faults.
    pub(super) fn count_ignored_commands(&mut self, lost: &[usize]) {
        for index in 0..self.commands.len() {
            for _ in 0..std::mem::take(&mut self.commands[index].waiting) {
                self.ignore_command(index, None, "set `node` to a node that is not paused");
            }
        }
        for (planned, fault) in self.plan.faults.iter().enumerate() {
            let mut own = self.commands.iter().filter(|issued| issued.planned == planned);
            let is_lost = |issued: &IssuedCommand| lost.contains(&issued.injected);
            let abort = own.clone().filter(|issued| is_lost(issued)).find_map(|issued| issued.abort_remedy);
            let (reason, remedy) = match own.clone().find_map(|issued| issued.remedy) {
                _ if let Some(remedy) = abort => (Obstacle::Aborted, remedy),
                _ if own.clone().any(|issued| is_lost(issued) && !issued.is_redundant) => {
                    (Obstacle::Unfinished, CHANGE_REMEDY)
                }
                Some(remedy) => (Obstacle::Ignored, remedy),
                None if own.clone().any(is_lost) => (Obstacle::Ignored, "name other `members` than the present ones"),
                None => continue,
            };
            if own.all(|issued| is_lost(issued) || self.injector.injected()[issued.injected].acted == 0) {
                self.coverage.never_struck.push(NeverStruck {
                    number: planned + 1,
                    kind: fault.kind.name.into(),
                    reason,
                });
                *self.coverage.evidence.command_remedies.of((fault.kind.name.to_owned(), remedy.to_owned())) += 1;
            }
        }
        self.coverage.never_struck.compact_sort_by_key(|fault| fault.number);
    }

    /// Adds a remark if only peers without a replica have crashed, so that no data was at risk.
    pub(super) fn note_idle_targets(&mut self) {
        let nodes = || NodeId::all(self.plan.nodes);
        let has_crashed =
            |node: &NodeId| self.machines[node.index()].incarnation > 1 || !self.machines[node.index()].up;
        let is_peer = |node: &NodeId| self.machines[node.index()].observation.role == Role::Peer;
        let Some(witness) = nodes().find(|node| !has_crashed(node) && is_peer(node)) else { return };
        if self.hosted.is_some()
            || self.settled_voters.is_some()
            || !self.kinds.is_empty()
            || self.coverage.crashes == 0
        {
            return;
        }
        let cluster = self.cluster();
        let views = Membership::ask(&cluster, cluster.size(), &|node| *node == witness);
        if nodes().filter(has_crashed).all(|node| !views.includes(node)) {
            let reason = "the loss of a replica, because the crashed nodes own no key";
            let remedy = "crash the replicas of a key, or raise `keys` in [clients]";
            Remark::new(RemarkClass::Gap, "idle-targets", reason, remedy)
                .with(RemarkEffect::ListedIfAlways)
                .add_to(&mut self.coverage);
        }
    }
}
