//! Changes the members of a hosted cluster, one node at a time, as an operator would.
//!
//! A step repeats the scenario's command until it succeeds. A failed attempt may still have taken
//! effect, so the cluster needs a quorum of both the old and the new members until then. A running
//! attempt is never abandoned, because it could take effect after a later step.
//!
//! A removed node is powered off, because it would otherwise keep starting elections.

use std::collections::BTreeSet;

use crate::base::id::NodeId;
use crate::base::time::{Instant, Ppm, Span};
use crate::facts::{Role, VoterSet};
use crate::faults::DiskAfterCrash;
use crate::faults::hosted::Control;
use crate::node::hosted::{Hosting, Membership, Standing};
use crate::world::{Core, Event};

/// The pause after a failed attempt doubles between these bounds. Each attempt starts a process.
const MIN_PAUSE: Span = Span::millis(100);
const MAX_PAUSE: Span = Span::secs(2);

#[derive(Clone)]
pub(super) struct Operator {
    membership: Membership,
    /// The members after the last completed step.
    members: BTreeSet<NodeId>,
    wanted: BTreeSet<NodeId>,
    /// The node that gets the next attempt, if the request has named it.
    recipient: Option<NodeId>,
    step: Option<Step>,
    /// A tick at another time has been replaced.
    next_tick: Instant,
}

/// The addition or removal of one node.
#[derive(Clone)]
struct Step {
    node: NodeId,
    is_addition: bool,
    phase: Phase,
    attempts: usize,
    pause: Span,
    last_failure: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The next attempt is due.
    Idle,
    /// The command runs on this incarnation of this node.
    Running(NodeId, u32),
    Succeeded,
    /// The added node has started on an empty disk.
    Starting,
    Complete,
}

impl Operator {
    /// Returns the members, and those after the step in progress.
    pub(super) fn voter_sets(&self) -> Vec<VoterSet> {
        let next = self.step.as_ref().map(|step| &self.members ^ &BTreeSet::from([step.node]));
        [self.members.clone()].into_iter().chain(next).map(VoterSet::majority).collect()
    }

    pub(super) fn joining_node(&self) -> Option<NodeId> {
        self.step.as_ref().filter(|step| step.is_addition).map(|step| step.node)
    }

    /// Describes the step in progress, for a violation of liveness.
    pub(super) fn describe_step(&self, hosting: &Hosting) -> Vec<String> {
        let Some(Step { node, is_addition, phase, attempts, last_failure, .. }) = &self.step else {
            return Vec::new();
        };
        let command = if *is_addition { "add" } else { "remove" };
        let summary = hosting.node_names.apply(&match (phase, last_failure) {
            (Phase::Starting, _) => format!("{node} has been added, but has not become ready"),
            (Phase::Running(host, _), None) => format!("the command `{command}` for {node} has not ended on {host}"),
            _ => format!("the command `{command}` for {node} has not succeeded in {attempts} attempts"),
        });
        let failure = last_failure.iter().flat_map(|failure| failure.lines().map(str::to_owned));
        [summary].into_iter().chain(failure).collect()
    }
}

impl Core<'_> {
    pub(in crate::world) fn start_operator(&mut self) {
        let Some(membership) = self.hosting().and_then(|hosting| hosting.membership) else { return };
        let (members, wanted) = (self.cluster().replicas(), self.cluster().replicas());
        let operator = Operator { membership, members, wanted, recipient: None, step: None, next_tick: Instant::ZERO };
        self.hosted_mut().operator = Some(operator);
    }

    fn operator(&self) -> Option<&Operator> {
        self.hosted.as_ref()?.operator.as_ref()
    }

    fn operator_mut(&mut self) -> &mut Operator {
        self.hosted_mut().operator.as_mut().expect("the loader requires the commands")
    }

    fn current_step(&self) -> Option<&Step> {
        self.operator()?.step.as_ref()
    }

    fn step_mut(&mut self) -> &mut Step {
        self.operator_mut().step.as_mut().expect("a step is in progress")
    }

    pub(in crate::world) fn has_removed_hosted_nodes(&self) -> bool {
        self.operator().is_some_and(|operator| operator.members != self.cluster().replicas())
    }

    /// Returns the nodes whose addition or removal has been requested, and is not complete.
    pub(super) fn changing_members(&self) -> BTreeSet<NodeId> {
        let Some(Operator { members, wanted, step, .. }) = self.operator() else { return BTreeSet::new() };
        members.symmetric_difference(wanted).copied().chain(step.as_ref().map(|step| step.node)).collect()
    }

    /// Handles the fault `reconfigure`. It replaces an earlier request after the step in progress.
    pub(in crate::world) fn request_members(&mut self, command: usize, recipient: NodeId, wanted: &[NodeId]) {
        let wanted = &self.cluster().replicas() & &wanted.iter().copied().collect();
        if wanted.is_empty() || wanted == self.operator_mut().wanted {
            return self.ignore_command(
                command,
                Some(recipient),
                "name other replicas as `members` than the present ones",
            );
        }
        let operator = self.operator_mut();
        (operator.wanted, operator.recipient) = (wanted, Some(recipient));
        if operator.step.is_none() {
            self.schedule_operator(Span::ZERO);
        }
    }

    fn schedule_operator(&mut self, after: Span) {
        let at = self.now + after;
        self.operator_mut().next_tick = at;
        self.push(at, Event::OperatorTick);
    }

    #[cold]
    #[inline(never)]
    pub(in crate::world) fn on_operator_tick(&mut self) {
        if self.operator().is_none_or(|operator| operator.next_tick != self.now) {
            return;
        }
        match self.current_step().map(|step| step.phase) {
            None => self.begin_step(),
            Some(Phase::Idle) => self.attempt_step(),
            Some(Phase::Running(node, incarnation)) => {
                let machine = &self.machines[node.index()];
                if machine.up && machine.incarnation == incarnation {
                    self.schedule_operator(MAX_PAUSE);
                } else {
                    self.attempt_step();
                }
            }
            Some(Phase::Succeeded) => self.apply_step(),
            Some(Phase::Starting) => {}
            Some(Phase::Complete) => self.complete_step(),
        }
    }

    /// Additions come first, because they keep the cluster's fault tolerance.
    fn begin_step(&mut self) {
        let Operator { members, wanted, membership, .. } = self.operator_mut().clone();
        let Some(&node) = wanted.difference(&members).chain(members.difference(&wanted)).next() else { return };
        let is_addition = wanted.contains(&node);
        let step = Step { node, is_addition, phase: Phase::Idle, attempts: 0, pause: MIN_PAUSE, last_failure: None };
        self.operator_mut().step = Some(step);
        if !is_addition {
            self.set_standing(node, Standing::Leaving);
        } else if membership == Membership::Restart {
            self.push(self.now, Event::Boot { node });
        }
        self.attempt_step();
    }

    /// Runs the command on a member. Only the leader may accept it, but its log may be outdated, so
    /// every second attempt goes to the members in turn.
    fn attempt_step(&mut self) {
        let Operator { members, recipient, .. } = self.operator_mut().clone();
        let Step { node, is_addition, attempts, .. } = *self.step_mut();
        let machine = |node: &NodeId| &self.machines[node.index()];
        let running = Vec::from_iter(members.into_iter().filter(|node| machine(node).up && !machine(node).is_paused()));
        let leaders = running.iter().filter(|node| machine(node).observation.role == Role::Leader);
        let leader = leaders.max_by_key(|node| machine(node).observation.epoch);
        let in_turn = running.get(if leader.is_some() { attempts / 2 } else { attempts } % running.len().max(1));
        let stated = recipient.filter(|node| running.contains(node));
        let Some(host) = stated.or(leader.filter(|_| attempts % 2 == 1).or(in_turn).copied()) else {
            self.step_mut().phase = Phase::Idle;
            return self.schedule_operator(MIN_PAUSE);
        };
        let phase = Phase::Running(host, machine(&host).incarnation);
        self.operator_mut().recipient = None;
        (self.step_mut().phase, self.step_mut().attempts) = (phase, attempts + 1);
        self.send_control(&[host], if is_addition { Control::AddMember(node) } else { Control::RemoveMember(node) });
        self.schedule_operator(MAX_PAUSE);
    }

    pub(super) fn on_member_command_ended(&mut self, host: NodeId, failure: Option<String>) {
        let running = Phase::Running(host, self.machines[host.index()].incarnation);
        if self.current_step().is_none_or(|step| step.phase != running) {
            return;
        }
        let step = self.step_mut();
        let (phase, pause) = if failure.is_some() { (Phase::Idle, step.pause) } else { (Phase::Succeeded, Span::ZERO) };
        (step.phase, step.pause, step.last_failure) = (phase, pause.times(2).min(MAX_PAUSE), failure);
        self.schedule_operator(pause);
    }

    /// Stops or starts the node, whose command has succeeded.
    fn apply_step(&mut self) {
        let Step { node, is_addition, .. } = *self.step_mut();
        if !is_addition {
            self.crash(node, DiskAfterCrash::Share(Ppm::ONE, false), None);
        } else if self.operator_mut().membership == Membership::Join {
            self.nodes_mut().forget(node);
            self.hosted_mut().indexes.forget(node);
            self.set_standing(node, Standing::Joining);
            self.step_mut().phase = Phase::Starting;
            return self.push(self.now, Event::Boot { node });
        }
        self.complete_step();
    }

    pub(in crate::world) fn note_joiner_milestone(&mut self, node: NodeId, milestone: &str) {
        let is_starting = self.current_step().is_some_and(|step| (step.node, step.phase) == (node, Phase::Starting));
        if is_starting && self.hosting().is_some_and(|hosting| hosting.ready == Some(milestone)) {
            self.step_mut().phase = Phase::Complete;
            self.schedule_operator(Span::ZERO);
        }
    }

    fn complete_step(&mut self) {
        let Step { node, is_addition, .. } = *self.step_mut();
        let operator = self.operator_mut();
        (operator.members, operator.step) = (&operator.members ^ &BTreeSet::from([node]), None);
        self.set_standing(node, if is_addition { Standing::Member } else { Standing::Removed });
        let outcome = if is_addition { "is a member again" } else { "has been removed, and is powered off" };
        self.note(self.with_node_names(&format!("{node} {outcome}")));
        self.count_reconfiguration();
        if is_addition {
            self.judge.get_mut().on_new_member(node);
        }
        self.begin_step();
    }

    pub(super) fn set_standing(&self, node: NodeId, standing: Standing) {
        self.nodes().fault_handler().into_iter().for_each(|handler| handler.set_standing(node, standing));
    }
}
