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

use super::Core;
use super::machine::Machine;
use crate::base::id::NodeId;
use crate::base::time::{Instant, Span};
use crate::check::invariant::{InvariantViolation, NodeEvent, Now};
use crate::check::rules::Rule;
use crate::facts::log::{Log, Purpose, Quorums};
use crate::facts::view::Subject;
use crate::facts::{Observation, Role};
use crate::result::remark::Remark;
use decisions::Decision;
use entries::Entries;
pub(super) use logged::LoggedValues;
use messages::{Links, Mark, Outbox, Stamp};
use reads::Reads;
pub(super) use states::Restarted;
use states::States;

/// A node after one of its handlers.
pub(super) struct Step<'a> {
    pub(super) node: NodeId,
    pub(super) log: &'a dyn Log,
    pub(super) observation: Observation,
    /// `None` unless the protocol has leases.
    pub(super) lease_until: Option<Instant>,
    pub(super) writes: bool,
    pub(super) compacts: bool,
    pub(super) rejects: bool,
    /// Returns the names of the node's details.
    pub(super) details: &'a dyn Fn() -> Vec<&'static str>,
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
    /// By the handle of a message in flight.
    stamps: Vec<Stamp>,
    /// The number of steps of all nodes.
    steps: u64,
    now: Now,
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
    /// The number of its boots.
    life: u32,
    /// Whether its next step begins a process, or ends its time as a faulty node.
    is_new: bool,
    at: Mark,
    when: Now,
    /// The number of writes that were synced, or that it has found at its boot.
    synced: u64,
    /// The write that stores its epoch.
    epoch_position: u64,
    /// The last epoch that it may lead without an election: its first, or one that it has led.
    mandate: u64,
    lease_until: Option<Instant>,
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
        self.synced = self.synced.max(machine.disk.acknowledged());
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
                lease_length: core.traits.lease_reads.map(|lease| lease.length),
                replicas,
                peers: vec![Peer::default(); core.machines.len()],
                stamps: Vec::new(),
                steps: 0,
                now: Now::default(),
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
        peer.entries.forget_unsynced(peer.synced);
        peer.synced = core.machines[node.index()].disk.position().written;
        (peer.life, peer.is_new, peer.has_disk_error) = (peer.life + 1, true, false);
        (peer.outbox, peer.before, peer.at, peer.lease_until) = Default::default();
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

    /// Checks a step. Returns whether [`Rules::compare_restart`] is due after its effects.
    #[inline(never)]
    pub(super) fn check(&mut self, core: &mut Core<'_>, step: &Step<'_>) -> bool {
        let (node, machine) = (step.node, &core.machines[step.node.index()]);
        (self.steps, self.now) = (self.steps + 1, core.present());
        let peer = &mut self.peers[node.index()];
        peer.outbox.begin_step();
        peer.update_synced(machine);
        (peer.at.step, peer.when) = (self.steps, self.now);
        if self.lease_length.is_some() {
            // A clock that is set back must not undo the evidence of earlier steps.
            let clock = machine.clock.read(core.now).max(machine.clock.read_steady(core.now));
            peer.at.clock = peer.at.clock.max(clock.as_nanos());
        }
        let position = if step.writes { machine.disk.position().written + 1 } else { peer.synced };
        let (was, is, is_new) = (peer.observation, step.observation, peer.is_new);
        if is_new {
            peer.epoch_position = if is.epoch > was.epoch { position } else { peer.synced };
            peer.mandate = if peer.life == 1 { is.epoch } else { peer.mandate };
            self.relays = step.log.relays();
        } else if is.epoch != was.epoch {
            peer.epoch_position = position;
            self.has_elections |= was.epoch > 0 || !self.reports_late;
        }
        self.has_elections |= is.role == Role::Candidate;
        if is.role == Role::Faulty {
            (peer.observation, peer.is_new) = (is, true);
            self.reads.end_step();
            return false;
        }
        let has_led = was.role == Role::Leader && !is_new;
        let is_elected = is.role == Role::Leader && (!has_led || is.epoch != was.epoch);
        // A leader may step down in the step of its last commit.
        let epoch = if has_led && !is_elected { was.epoch } else { is.epoch };
        let commit = self.take_entries(step, position);
        if is_elected {
            self.check_election(step);
        }
        if !self.decided.is_empty() {
            self.check_decisions(core, step, epoch, is.role == Role::Leader && !is_elected);
        }
        if self.reads.concern_step() {
            self.check_reads(core, step, epoch);
        }
        self.commit = self.commit.max(commit);
        if step.lease_until != self.peers[node.index()].lease_until {
            self.check_lease(core, step, epoch);
        }
        if is.applied != was.applied || is_new || step.compacts {
            self.check_state(core, step, is_new || step.compacts);
        }
        let peer = &mut self.peers[node.index()];
        (peer.observation, peer.is_new) = (Observation { commit, ..is }, false);
        peer.writes += u64::from(step.writes);
        let is_restart_due = step.compacts || (step.writes && states::is_sampled(peer.writes));
        let is_restart_due = is_restart_due && !peer.has_disk_error && self.checks(Rule::Restart);
        self.remember_quorums(step, step.writes || commit != was.commit || is.role != was.role);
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

    fn event_at(&self, node: NodeId) -> NodeEvent {
        NodeEvent::of(node, self.now)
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
    pub(super) fn violate_rule(&mut self, node: NodeId, violation: InvariantViolation) {
        let doc = Rule::named(violation.property).map(|rule| rule.property().doc);
        self.violate_invariant(Some(node), violation, doc);
    }

    fn add_remark(&mut self, remark: Remark) {
        remark.add_to(&mut self.coverage);
    }
}
