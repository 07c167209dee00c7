//! Checks the [rules of consensus](crate::check::rules) after each step of a node with a log.
//!
//! A step is one call of a handler. It is checked before its effects, so a crash among them hides
//! nothing. `messages` records what each node has heard, and `entries` what each has stored.
//! `quorums` demands that evidence; `decisions`, `reads` and `states` have the rules.
//! `results` says which of them have compared anything. `logged` applies those that the log lines
//! of hosted nodes allow.

mod decisions;
mod entries;
mod logged;
mod messages;
mod quorums;
mod reads;
mod results;
mod states;

use std::ops::Range;

use super::excuses::FaultLog;
use super::{Cluster, Traits, describe, elections};
use crate::base::id::NodeId;
use crate::base::time::Instant;
use crate::check::invariant::{InvariantViolation, NodeEvent, Now};
use crate::check::rules::Rule;
use crate::facts::log::{Log, Purpose, Quorums};
use crate::facts::view::Subject;
use crate::facts::{Observation, Role};
use crate::machine::clock::Clock;
use crate::machine::disk::Disk;
use crate::plan::Plan;
use crate::result::table::Finding;
use decisions::Decision;
use entries::Entries;
pub(super) use logged::LoggedValues;
use messages::{InFlight, Links, Origin, Outbox, PastEpoch};
use reads::Reads;
use results::Evidence;
pub(super) use results::results;
pub(crate) use states::Restarted;
use states::States;

/// What the rules read of a node after each of its handlers.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Glance {
    pub(crate) role: Role,
    pub(crate) epoch: u64,
    pub(crate) commit: u64,
    pub(crate) applied: u64,
    /// The indexes of its log.
    pub(crate) first: u64,
    pub(crate) last: u64,
    /// See [`Log::changes_since`].
    pub(crate) revision: u64,
    /// `None` unless the protocol has leases.
    pub(crate) lease_until: Option<Instant>,
}

/// A node after a handler that may have broken a rule.
pub(crate) struct Step<'a> {
    pub(crate) node: NodeId,
    pub(crate) log: &'a dyn Log,
    pub(crate) is: Glance,
    /// The indexes whose entries it may have changed.
    pub(crate) changed: Range<u64>,
    pub(crate) writes: bool,
    pub(crate) compacts: bool,
    pub(crate) rejects: bool,
    pub(crate) now: Instant,
    pub(crate) disk: &'a Disk,
    pub(crate) clock: &'a Clock,
    pub(crate) fault_log: &'a FaultLog,
}

/// The state of all rules in a run.
#[derive(Clone)]
pub(crate) struct Rules {
    /// By [`Rule`].
    enabled: [bool; Rule::ALL.len()],
    evidence: Evidence,
    traits: Traits,
    is_beyond_assumptions: bool,
    /// Whether nodes report their role, epoch and commit index only some steps after they act on
    /// them, as the adapters of consensus crates do. Epochs are then ignored.
    reports_late: bool,
    relays: bool,
    /// Whether a node has campaigned or changed its epoch. A fixed leader cannot have been deposed,
    /// so it needs no quorum to read.
    has_elections: bool,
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
    fn update_synced(&mut self, disk: &Disk) {
        self.origin.synced = self.origin.synced.max(disk.acknowledged());
    }

    /// Returns whether its next step begins a process, or ends its time as a faulty node.
    #[inline]
    fn is_new(&self) -> bool {
        self.glance.is_none()
    }

    /// A clock that is set back must not undo the evidence of earlier steps.
    #[inline(never)]
    fn update_clock(&mut self, clock: &Clock, now: Instant) {
        let reading = clock.read(now).max(clock.read_steady(now));
        self.origin.at.clock = self.origin.at.clock.max(reading.as_nanos());
    }
}

impl Rules {
    /// Returns `None` if the run checks no rule.
    pub(crate) fn new(plan: &Plan, traits: Traits, replicas: Vec<NodeId>) -> Option<Box<Rules>> {
        let enabled = Rule::ALL.map(|rule| plan.checks_rule(rule));
        enabled.contains(&true).then(|| {
            Box::new(Rules {
                enabled,
                evidence: Evidence::default(),
                traits,
                is_beyond_assumptions: plan.checks_beyond_assumptions(),
                reports_late: traits.is_adapter,
                relays: false,
                has_elections: false,
                replicas,
                peers: vec![Peer::default(); plan.nodes],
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
    pub(crate) fn boot(&mut self, node: NodeId, disk: &Disk) {
        let peer = &mut self.peers[node.index()];
        peer.entries.forget_unsynced(peer.origin.synced);
        peer.origin.synced = disk.position().written;
        (peer.life, peer.has_disk_error) = (peer.life + 1, false);
        (peer.glance, peer.outbox, peer.before, peer.origin.at) = Default::default();
        // A disk can relay evidence too, as a stored commit index.
        if !self.relays {
            peer.links = Links::default();
        }
    }

    pub(crate) fn note_disk_error(&mut self, node: NodeId) {
        self.peers[node.index()].has_disk_error = true;
    }

    pub(crate) fn has_leases(&self) -> bool {
        self.traits.lease_length.is_some()
    }

    /// Returns the revision of a node's log at its last step.
    #[inline(always)]
    pub(crate) fn revision(&self, node: NodeId) -> u64 {
        self.peers[node.index()].glance.as_ref().map_or(0, |glance| glance.revision)
    }

    /// Counts a step. Returns whether it shows a change, or receives or answers a read. Most steps
    /// do neither, and need no [check](Rules::check) unless they write.
    #[inline(always)]
    pub(crate) fn begin_step(&mut self, node: NodeId, is: &Glance, now: Now, clock: &Clock) -> bool {
        self.steps += 1;
        let peer = &mut self.peers[node.index()];
        peer.outbox.begin_step();
        (peer.origin.at.step, peer.origin.when) = (self.steps, now);
        if self.traits.lease_length.is_some() {
            peer.update_clock(clock, now.at);
        }
        peer.glance.as_ref() != Some(is) || self.reads.concern_step()
    }

    /// Checks a step. Returns whether [`Rules::compare_restart`] is due after its effects. `log`
    /// is that of the step, passed separately so that the compiler knows its type.
    #[inline(always)]
    pub(crate) fn check(&mut self, step: &Step<'_>, log: &dyn Log) -> bool {
        let peer = &mut self.peers[step.node.index()];
        peer.update_synced(step.disk);
        let position = if step.writes { step.disk.position().written + 1 } else { peer.origin.synced };
        let (epoch, leads) = (step.is.epoch, step.is.role == Role::Leader);
        if peer.glance.as_ref().is_none_or(|was| (was.role, was.epoch) != (step.is.role, epoch)) {
            return self.check_new_role(step, position);
        }
        let commit = self.take_entries(step, log, position, false);
        self.check_progress(step, (epoch, leads, commit), false)
    }

    /// Checks a step that begins a process, or changes a node's role or epoch.
    #[cold]
    #[inline(never)]
    fn check_new_role(&mut self, step: &Step<'_>, position: u64) -> bool {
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
        self.check_progress(step, (if steps_down { was.epoch } else { is.epoch }, false, commit), true)
    }

    /// Checks what a node has decided, read, leased and applied in `epoch`. `leads` says whether it
    /// has been the leader of that epoch before and after the step.
    #[inline(always)]
    fn check_progress(
        &mut self,
        step: &Step<'_>,
        (epoch, leads, commit): (u64, bool, u64),
        has_new_role: bool,
    ) -> bool {
        let (peer, is) = (&self.peers[step.node.index()], &step.is);
        let is_forced = (has_new_role && peer.is_new()) || step.compacts;
        let has_new_lease = is.lease_until != peer.glance.as_ref().and_then(|was| was.lease_until);
        let (has_applied, has_committed) = (is.applied != peer.observation.applied, commit != peer.observation.commit);
        if !self.decided.is_empty() {
            self.check_decisions(step, epoch, leads);
        }
        if self.reads.concern_step() {
            self.check_reads(step, epoch);
        }
        self.commit = self.commit.max(commit);
        if has_new_lease {
            self.check_lease(step, epoch);
        }
        if is_forced || (has_applied && self.is_state_due(is.applied)) {
            self.check_state(step);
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
    pub(crate) fn take_violation(&mut self) -> Option<Box<InvariantViolation>> {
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
    pub(crate) fn report(&mut self, violation: Box<InvariantViolation>) {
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

/// Describes the violation of a rule after a step of this node.
pub(super) fn finding(cluster: &Cluster<'_>, node: NodeId, mut found: InvariantViolation) -> Finding {
    if cluster.hosted.is_some() || !cluster.traits.is_built_in {
        found.story += &format!("\n{}", elections::OPT_OUT);
    }
    let doc = Rule::named(found.property).map(|rule| rule.property().doc);
    Finding::broken(describe::invariant_violation(cluster, Some(node), found, doc))
}
