//! Checks the [rules of consensus](crate::check::rules) after each step of a node with a log.
//!
//! A step is one call of a handler. It is checked before its effects, so a crash among them hides
//! nothing. `messages` records what each node has heard, and `entries` what each has stored.
//! `quorums` demands that evidence; `decisions`, `reads` and `states` have the rules.
//! `logged` applies those that the log lines of programs allow.

mod decisions;
mod entries;
mod logged;
mod messages;
mod quorums;
mod reads;
mod states;

use std::ops::Range;

use super::Core;
use super::machine::Machine;
use crate::base::id::NodeId;
use crate::base::time::{Instant, Span};
use crate::check::invariant::{InvariantViolation, NodeEvent};
use crate::check::rules::Rule;
use crate::facts::log::{Log, Purpose, Quorums};
use crate::facts::view::Subject;
use crate::facts::{Observation, Role};
use crate::result::remark::Remark;
use decisions::Decision;
use entries::Entries;
pub(super) use logged::LoggedValues;
use messages::{InFlight, Links, Origin, Outbox, PastEpoch};
use reads::Reads;
pub(super) use states::Restarted;
use states::States;

/// What the rules read of a node after each of its handlers.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Glance {
    pub(super) role: Role,
    pub(super) epoch: u64,
    pub(super) commit: u64,
    pub(super) applied: u64,
    /// The indexes of its log.
    pub(super) first: u64,
    pub(super) last: u64,
    /// See [`Log::changes_since`].
    pub(super) revision: u64,
    /// `None` unless the protocol has leases.
    pub(super) lease_until: Option<Instant>,
}

/// A node after a handler that may have broken a rule.
pub(super) struct Step<'a> {
    pub(super) node: NodeId,
    pub(super) log: &'a dyn Log,
    pub(super) is: Glance,
    /// The indexes whose entries it may have changed.
    pub(super) changed: Range<u64>,
    pub(super) writes: bool,
    pub(super) compacts: bool,
    pub(super) rejects: bool,
}

/// The state of all rules in a run.
#[derive(Clone)]
pub(super) struct Rules {
    /// By [`Rule`].
    enabled: [bool; Rule::ALL.len()],
    epoch_name: &'static str,
    /// Whether nodes report their role, epoch and commit index only some steps after they act on
    /// them, as the adapters of consensus crates do. Epochs are then ignored.
    reports_late: bool,
    relays: bool,
    /// Whether a node has campaigned or changed its epoch. A fixed leader cannot have been deposed,
    /// so it needs no quorum to read.
    has_elections: bool,
    lease_length: Option<Span>,
    /// The voters of nodes that declare none.
    replicas: Vec<NodeId>,
    peers: Vec<Peer>,
    in_flight: InFlight,
    /// The number of steps of all nodes.
    steps: u64,
    /// By index.
    decisions: Vec<Decision>,
    /// The highest commit index of any node.
    commit: u64,
    reads: Reads,
    states: States,
    /// The indexes that the present step has decided. Empty between steps.
    decided: Vec<u64>,
    /// A buffer for the sets of the present step.
    sets: Quorums,
    /// The first violation of the present step.
    violation: Option<Box<InvariantViolation>>,
}

/// A node, as of its last step.
#[derive(Clone, Default)]
struct Peer {
    /// Its commit index counts only the entries that it has.
    observation: Observation,
    /// `None` until the first step of a process, and while it is faulty.
    glance: Option<Glance>,
    /// The number of its boots.
    life: u32,
    origin: Origin,
    /// Oldest first.
    past_epochs: Vec<PastEpoch>,
    /// The last epoch that it may lead without an election: its first, or one that it has led.
    mandate: u64,
    entries: Entries,
    links: Links,
    outbox: Outbox,
    before: quorums::Before,
    /// The number of its steps that have written.
    writes: u64,
    /// Whether a write or a sync of this process has failed.
    has_disk_error: bool,
}

impl Peer {
    /// A sync that the disk has ignored counts.
    #[inline]
    fn update_synced(&mut self, machine: &Machine) {
        self.origin.synced = self.origin.synced.max(machine.disk.acknowledged());
    }

    /// Returns whether its next step begins a process, or ends its time as a faulty node.
    #[inline]
    fn is_new(&self) -> bool {
        self.glance.is_none()
    }

    /// A clock that is set back must not undo the evidence of earlier steps.
    #[inline(never)]
    fn update_clock(&mut self, machine: &Machine, now: Instant) {
        let clock = machine.clock.read(now).max(machine.clock.read_steady(now));
        self.origin.at.clock = self.origin.at.clock.max(clock.as_nanos());
    }
}

impl Rules {
    /// Returns `None` if the run checks no rule.
    pub(super) fn new(core: &Core<'_>, replicas: Vec<NodeId>) -> Option<Box<Rules>> {
        let enabled = Rule::ALL.map(|rule| core.plan.checks_rule(rule));
        enabled.contains(&true).then(|| {
            Box::new(Rules {
                enabled,
                epoch_name: core.traits.epoch_name,
                reports_late: core.traits.is_adapter,
                relays: false,
                has_elections: false,
                lease_length: core.traits.lease_length,
                replicas,
                peers: vec![Peer::default(); core.machines.len()],
                in_flight: InFlight::default(),
                steps: 0,
                decisions: Vec::new(),
                commit: 0,
                reads: Reads::default(),
                states: States::default(),
                decided: Vec::new(),
                sets: Quorums::default(),
                violation: None,
            })
        })
    }

    /// Must precede the first step of a process.
    pub(super) fn boot(&mut self, core: &Core<'_>, node: NodeId) {
        let peer = &mut self.peers[node.index()];
        peer.entries.forget_unsynced(peer.origin.synced);
        peer.origin.synced = core.machines[node.index()].disk.position().written;
        (peer.life, peer.has_disk_error) = (peer.life + 1, false);
        (peer.glance, peer.outbox, peer.before, peer.origin.at) = Default::default();
        // A disk can relay evidence too, as a stored commit index.
        if !self.relays {
            peer.links = Links::default();
        }
    }

    pub(super) fn note_disk_error(&mut self, node: NodeId) {
        self.peers[node.index()].has_disk_error = true;
    }

    pub(super) fn has_leases(&self) -> bool {
        self.lease_length.is_some()
    }

    /// Returns the revision of a node's log at its last step.
    #[inline(always)]
    pub(super) fn revision(&self, node: NodeId) -> u64 {
        self.peers[node.index()].glance.as_ref().map_or(0, |glance| glance.revision)
    }

    /// Counts a step. Returns whether it shows a change, or receives or answers a read. Most steps
    /// do neither, and need no [check](Rules::check) unless they write.
    #[inline(always)]
    pub(super) fn begin_step(&mut self, core: &Core<'_>, node: NodeId, is: &Glance) -> bool {
        self.steps += 1;
        let peer = &mut self.peers[node.index()];
        peer.outbox.begin_step();
        (peer.origin.at.step, peer.origin.when) = (self.steps, core.present());
        if self.lease_length.is_some() {
            peer.update_clock(&core.machines[node.index()], core.now);
        }
        peer.glance.as_ref() != Some(is) || self.reads.concern_step()
    }

    /// Checks a step. Returns whether [`Rules::compare_restart`] is due after its effects. `log`
    /// is that of the step, passed separately so that the compiler knows its type.
    #[inline(always)]
    pub(super) fn check(&mut self, core: &mut Core<'_>, step: &Step<'_>, log: &dyn Log) -> bool {
        let (peer, machine) = (&mut self.peers[step.node.index()], &core.machines[step.node.index()]);
        peer.update_synced(machine);
        let position = if step.writes { machine.disk.position().written + 1 } else { peer.origin.synced };
        let (epoch, leads) = (step.is.epoch, step.is.role == Role::Leader);
        if peer.glance.as_ref().is_none_or(|was| (was.role, was.epoch) != (step.is.role, epoch)) {
            return self.check_new_role(core, step, position);
        }
        let commit = self.take_entries(step, log, position, false);
        self.check_progress(core, step, (epoch, leads, commit), false)
    }

    /// Checks a step that begins a process, or changes a node's role or epoch.
    #[cold]
    #[inline(never)]
    fn check_new_role(&mut self, core: &mut Core<'_>, step: &Step<'_>, position: u64) -> bool {
        let (nodes, peer) = (self.peers.len(), &mut self.peers[step.node.index()]);
        let (was, is, is_new) = (peer.observation, step.is, peer.is_new());
        if is_new {
            peer.origin.epoch_position = if is.epoch > was.epoch { position } else { peer.origin.synced };
            peer.mandate = if peer.life == 1 { is.epoch } else { peer.mandate };
            self.relays = step.log.relays();
        } else if is.epoch != was.epoch {
            if !self.reports_late {
                peer.leave_epoch(nodes);
            }
            peer.origin.epoch_position = position;
            self.has_elections |= was.epoch > 0 || !self.reports_late;
        }
        peer.origin.epoch = if self.reports_late { 0 } else { is.epoch };
        self.has_elections |= is.role == Role::Candidate;
        if is.role == Role::Faulty {
            (peer.observation.role, peer.observation.epoch, peer.glance) = (is.role, is.epoch, None);
            self.reads.end_step();
            return false;
        }
        let commit = self.take_entries(step, step.log, position, is_new);
        if is.role == Role::Leader {
            self.check_election(step);
        }
        // A leader may step down in the step of its last commit.
        let steps_down = was.role == Role::Leader && !is_new && is.role != Role::Leader;
        self.check_progress(core, step, (if steps_down { was.epoch } else { is.epoch }, false, commit), true)
    }

    /// Checks what a node has decided, read, leased and applied in `epoch`. `leads` says whether it
    /// has been the leader of that epoch before and after the step.
    #[inline(always)]
    fn check_progress(
        &mut self,
        core: &mut Core<'_>,
        step: &Step<'_>,
        (epoch, leads, commit): (u64, bool, u64),
        has_new_role: bool,
    ) -> bool {
        let (peer, is) = (&self.peers[step.node.index()], &step.is);
        let is_forced = (has_new_role && peer.is_new()) || step.compacts;
        let has_new_lease = is.lease_until != peer.glance.as_ref().and_then(|was| was.lease_until);
        let (has_applied, has_committed) = (is.applied != peer.observation.applied, commit != peer.observation.commit);
        if !self.decided.is_empty() {
            self.check_decisions(core, step, epoch, leads);
        }
        if self.reads.concern_step() {
            self.check_reads(core, step, epoch);
        }
        self.commit = self.commit.max(commit);
        if has_new_lease {
            self.check_lease(core, step, epoch);
        }
        if is_forced || (has_applied && self.is_state_due(is.applied)) {
            self.check_state(core, step);
        }
        let peer = &mut self.peers[step.node.index()];
        let seen = &mut peer.observation;
        (seen.role, seen.epoch, seen.commit, seen.applied) = (is.role, is.epoch, commit, is.applied);
        peer.glance = Some(*is);
        peer.writes += u64::from(step.writes);
        let is_restart_due = step.compacts || (step.writes && states::is_sampled(peer.writes));
        let is_restart_due = is_restart_due && !peer.has_disk_error && self.checks(Rule::Restart);
        if has_new_role || matches!(is.role, Role::Leader | Role::Candidate) {
            self.remember_quorums(step, step.writes || has_committed || has_new_role);
        }
        is_restart_due
    }

    /// Returns the violation of the last step.
    #[inline]
    pub(super) fn take_violation(&mut self) -> Option<Box<InvariantViolation>> {
        self.violation.take()
    }

    fn checks(&self, rule: Rule) -> bool {
        self.enabled[rule as usize]
    }

    /// Returns the last step of a node.
    fn event_at(&self, node: NodeId) -> NodeEvent {
        NodeEvent::of(node, self.peers[node.index()].origin.when)
    }

    /// Keeps a violation, unless its rule is disabled or the step has an earlier one.
    #[cold]
    pub(super) fn report(&mut self, violation: Box<InvariantViolation>) {
        if Rule::named(violation.property).is_some_and(|rule| self.checks(rule)) {
            self.violation.get_or_insert(violation);
        }
    }

    /// Fills `sets` with the present voters of a node.
    #[inline]
    fn query(replicas: &[NodeId], log: &dyn Log, purpose: Purpose, sets: &mut Quorums) {
        sets.clear();
        log.quorums(purpose, sets);
        if sets.is_empty() {
            sets.majority(replicas.iter().copied());
        }
    }
}

/// Returns a position of a log, which prints as `index 7` or `slot 7`.
fn position(log: &dyn Log, index: u64) -> Subject {
    if log.has_slots() { Subject::Slot(index) } else { Subject::Index(index) }
}

fn violation(rule: Rule, story: String, subject: Subject) -> Box<InvariantViolation> {
    InvariantViolation::new(rule.property().name, story).subject(subject)
}

impl Core<'_> {
    #[cold]
    pub(super) fn violate_rule(&mut self, node: NodeId, mut violation: InvariantViolation) {
        if self.hosted.is_some() || !self.traits.is_built_in {
            violation.story += &format!("\n{}", super::consensus::OPT_OUT);
        }
        let doc = Rule::named(violation.property).map(|rule| rule.property().doc);
        self.violate_invariant(Some(node), violation, doc);
    }

    fn add_remark(&mut self, remark: Remark) {
        remark.add_to(&mut self.coverage);
    }
}
