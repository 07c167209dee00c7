//! Checks the roles and epochs that nodes report, whether they are Rust code or programs.

use super::Core;
use super::machine::Machine;
use super::nodes::Nodes;
use crate::base::id::NodeId;
use crate::base::time::{Instant, Ppm, Span};
use crate::check::invariant::NodeEvent;
use crate::check::leaders::ELECTION_SAFETY;
use crate::check::rules::Rule;
use crate::facts::{Enforcement, Role};
use crate::plan::guarantee::LEADER_STABILITY;
use crate::result::Coverage;
use crate::result::remark::{Remark, RemarkClass};

const COARSE_EPOCHS: &str = "the log has higher terms than `Replica::observe` reports; report those terms as epochs";

pub(super) const OPT_OUT: &str = "if the nodes are not one consensus group, write `consensus = false` in [check]";

/// After this many writes, the sampled states of a node must have differed.
const TELLING_WRITES: usize = 50;

/// The number of leaders that may be replaced without a fault.
const CALM_CHANGES: usize = 2;
/// A protocol's timeouts are unknown, so a longer round trip might cause elections.
const FAST_ROUND_TRIP: Span = Span::millis(40);

/// The campaigns of a node while its log had a working leader, since the heal and since it last
/// applied an entry. Without such a leader, every correct node may campaign repeatedly.
#[derive(Clone, Copy, Default)]
pub(super) struct Campaigns {
    /// The length of those that have ended.
    total: Span,
    open_since: Option<Instant>,
    last_end: Option<Instant>,
    /// The longest time after which it has campaigned again.
    longest_pause: Span,
}

/// What the samples of a node's log have shown.
#[derive(Clone, Copy, Default)]
pub(super) struct Declared {
    has_entries: bool,
    first_state: Option<u64>,
    has_other_state: bool,
}

impl Declared {
    pub(super) fn note(&mut self, last_index: u64, state: Option<u64>) {
        self.has_entries |= last_index > 0;
        self.first_state = self.first_state.or(state);
        self.has_other_state |= state.is_some() && state != self.first_state;
    }
}

impl Core<'_> {
    /// Checks an election that [`observe`](crate::node::Node::observe) has shown. Programs report
    /// theirs as events, because their observed epoch is not always the one in the log line.
    #[cold]
    #[inline(never)]
    pub(super) fn check_observed_election(&mut self, nodes: &dyn Nodes, node: NodeId, epoch: u64) {
        // Epoch 0 is the default of a node that reports none.
        if self.hosted.is_some() || epoch == 0 {
            return;
        }
        // A crate may allow several leaders in a term. Its adapter then stores finer terms.
        let highest = self.coverage.epochs.max(epoch);
        let is_coarse = NodeId::all(self.plan.nodes).any(|other| nodes.highest_log_term(other) > highest);
        let enforcement =
            if is_coarse { Enforcement::Reviewed(COARSE_EPOCHS) } else { self.traits.consensus.one_leader };
        self.check_election(node, epoch, enforcement);
        self.check_calm_elections(node);
    }

    /// Checks that leaders stay until the first fault. A leader that was replaced within a few
    /// round trips may have lost a duel, and does not count.
    fn check_calm_elections(&mut self, node: NodeId) {
        let (plan, network) = (self.plan, &self.plan.network);
        let round_trip = network.delay.longest().times(2) + plan.disk.sync.longest();
        let is_calm = self.injector.injected().is_empty()
            && (network.loss, network.reorder) == (Ppm::ZERO, Ppm::ZERO)
            && round_trip <= FAST_ROUND_TRIP;
        if !is_calm || plan.check.leader_changes.is_some() || plan.denies_consensus() || self.traits.is_built_in {
            return;
        }
        let Some(leaders) = self.leaders.get(&self.log_of(node)) else { return };
        let latest = Vec::from_iter(leaders.elections().rev().take(32).rev());
        let changes = latest.windows(2).filter(|pair| pair[1].at >= pair[0].at + round_trip.times(4));
        let changes = Vec::from_iter(changes.map(|pair| format!("{} at {}", pair[1].node, pair[1].at)));
        if changes.len() > CALM_CHANGES {
            let story = vec![
                format!("there has been no fault, but the leader was replaced {} times", changes.len()),
                format!("elections: {}", changes.join(", ")),
                format!("if that is intended, set `leader-changes` in [check]; {OPT_OUT}"),
            ];
            self.fail("liveness", LEADER_STABILITY.to_owned(), story);
        }
    }

    pub(super) fn check_election(&mut self, node: NodeId, epoch: u64, enforcement: Enforcement) {
        if self.plan.denies_consensus() {
            return;
        }
        let election = NodeEvent::of(node, self.present());
        let log = self.log_of(node);
        let Err(mut violation) = self.leaders.get_or_default(log).elect(election, epoch, self.traits.epoch_name) else {
            return;
        };
        match enforcement {
            Enforcement::Enforced if self.plan.check.enables(ELECTION_SAFETY.name) => {
                violation.story = format!("{}\n{OPT_OUT}", self.with_node_names(&violation.story));
                self.violate_invariant(Some(node), *violation, Some(ELECTION_SAFETY.doc));
            }
            Enforcement::Reviewed(remedy) => {
                let reason = format!("two nodes have been leaders of the same {}", self.traits.epoch_name);
                Remark::new(RemarkClass::Review, "two-leaders", &reason, remedy).add_to(&mut self.coverage);
            }
            Enforcement::Enforced | Enforcement::Ignored => {}
        }
    }

    /// Must follow the heal, and each later change of a role, an epoch or the active faults.
    pub(super) fn note_campaigns(&mut self) {
        if self.healed.is_none() || self.traits.consensus.rejoin == Enforcement::Ignored {
            return;
        }
        for node in NodeId::all(self.plan.nodes) {
            let is_open = self.is_candidate(node) && self.log_peers(node).any(|peer| self.can_lead(peer));
            let mut campaigns = self.campaigns(node);
            match (campaigns.open_since, is_open) {
                (Some(start), false) => {
                    campaigns.total = campaigns.total + self.now.since(start);
                    (campaigns.open_since, campaigns.last_end) = (None, Some(self.now));
                }
                (None, true) => {
                    let pause = campaigns.last_end.map_or(Span::ZERO, |end| self.now.since(end));
                    (campaigns.open_since, campaigns.longest_pause) =
                        (Some(self.now), campaigns.longest_pause.max(pause));
                }
                _ => {}
            }
            self.machines[node.index()].campaigns = campaigns;
        }
    }

    fn is_candidate(&self, node: NodeId) -> bool {
        self.machines[node.index()].observation.role == Role::Candidate
    }

    /// A node that has applied an entry since its last campaign had rejoined.
    fn campaigns(&self, node: NodeId) -> Campaigns {
        let Machine { campaigns, advanced, .. } = self.machines[node.index()];
        if campaigns.last_end > Some(advanced) {
            campaigns
        } else {
            Campaigns { open_since: campaigns.open_since, ..Campaigns::default() }
        }
    }

    /// Returns when the next campaign is overdue, if a node is in a pause like those between its
    /// earlier ones.
    pub(super) fn end_of_pause(&self, node: NodeId) -> Option<Instant> {
        let Campaigns { last_end, longest_pause, .. } = self.campaigns(node);
        last_end.map(|end| end + longest_pause.times(2)).filter(|&end| self.now < end && !self.is_candidate(node))
    }

    /// Returns whether a node still campaigns, and has been a candidate for at least half of the
    /// time since the heal. A correct node may start an election at any time, but ends it.
    fn keeps_campaigning(&self, node: NodeId, healed_at: Instant) -> bool {
        let elapsed = |start: Option<Instant>| start.map_or(Span::ZERO, |start| self.now.since(start.max(healed_at)));
        let present = elapsed(self.is_candidate(node).then_some(self.machines[node.index()].candidate_since));
        let Campaigns { total, open_since, .. } = self.campaigns(node);
        let half = Span::nanos(self.now.since(healed_at).as_nanos() / 2);
        (self.is_candidate(node) || self.end_of_pause(node).is_some())
            && present.max(total + elapsed(open_since)) >= half
    }

    /// Returns whether the recovery must wait for a member to end its campaigns.
    pub(super) fn awaits_rejoin(&self, node: NodeId, healed_at: Instant) -> bool {
        let is_candidate = self.is_candidate(node);
        self.traits.consensus.rejoin == Enforcement::Enforced
            && !self.plan.denies_consensus()
            && ((is_candidate && self.now < healed_at + self.recovery.bound) || self.keeps_campaigning(node, healed_at))
    }

    pub(super) fn describe_campaigns(&self, node: NodeId) -> String {
        let since = self.machines[node.index()].candidate_since;
        let opt_out = if self.traits.is_built_in { String::new() } else { format!("; {OPT_OUT}") };
        match self.campaigns(node).last_end {
            Some(_) => format!("{node} has campaigned repeatedly since the heal, last at {since}{opt_out}"),
            None => format!("{node} has been a candidate since {since}{opt_out}"),
        }
    }

    /// Returns whether any node has ever reported an applied entry.
    pub(super) fn has_applied(&self) -> bool {
        self.machines.iter().any(|machine| machine.advanced > Instant::ZERO)
    }

    /// Names the rules that could not have failed, because the nodes with a log omit a fact.
    fn note_missing_declarations(&mut self) {
        let Coverage { leader_changes, elections, restarts, epochs, .. } = self.coverage;
        let operations = (0..self.operations.len()).map(|index| self.operations.get(index));
        let writes = operations.filter(|operation| operation.returned && !operation.is_read).count();
        let (has_written, has_applied) = (writes > 0, self.has_applied());
        let any = |has: fn(&Declared) -> bool| self.machines.iter().any(|machine| has(&machine.declared));
        let is_sampled = writes >= TELLING_WRITES && any(|it| it.first_state.is_some());
        let missing: [(bool, &[Rule], &str); 6] = [
            (
                is_sampled && !any(|it| it.has_entries),
                &[Rule::CommitQuorum, Rule::Agreement],
                "return the indexes of the node's entries from `Log::indexes`",
            ),
            (
                is_sampled && !any(|it| it.has_other_state),
                &[Rule::SameState],
                "return a digest that changes with the applied data from `Log::state`",
            ),
            (
                has_written && leader_changes == 0,
                &[Rule::ElectionQuorum, Rule::LeaseQuorum],
                "return each node's `role` from `Node::observe`",
            ),
            (
                epochs == 0 && leader_changes > 0 && (elections > 0 || leader_changes > restarts + 1),
                &[Rule::ElectionQuorum],
                "return the term or ballot as `epoch` from `Node::observe`",
            ),
            (
                has_written && !has_applied,
                &[Rule::SameState, Rule::FreshReads],
                "return `applied` and `commit` from `Node::observe`",
            ),
            (
                self.traits.clock_bound.is_some() && self.traits.lease_length.is_none(),
                &[Rule::ReadQuorum, Rule::LeaseQuorum, Rule::FreshReads],
                "implement `Node::lease_length`, and respond with `Ctx::reply_by_lease` under a lease",
            ),
        ];
        for (_, rules, remedy) in missing.into_iter().filter(|(is_missing, ..)| *is_missing) {
            let checked = rules.iter().filter(|rule| self.plan.checks_rule(**rule));
            let names = Vec::from_iter(checked.map(|rule| format!("invariant/{}", rule.property().name)));
            names.iter().for_each(|name| self.findings.leave_open(name, remedy));
            if !names.is_empty() {
                Remark::new(RemarkClass::Gap, "undeclared", &names.join(", "), remedy).add_to(&mut self.coverage);
            }
        }
    }

    /// Tells the author of a protocol with elections which checks it has got, and which it lacks.
    pub(super) fn note_consensus_checks(&mut self) {
        if self.hosted.is_some() || self.traits.is_built_in || self.plan.denies_consensus() {
            return;
        }
        if self.traits.declares_log && !self.traits.is_adapter {
            self.note_missing_declarations();
        }
        if self.leaders.is_empty() {
            return;
        }
        if self.traits.is_adapter {
            let reason = "invariant/election-quorum, lease-quorum and restart, because the host does not see a crate's \
                          votes and leases, and cannot copy it";
            let remedy =
                "crash and isolate its nodes, so that `election-safety` and `no-retreat` find the consequences";
            return Remark::new(RemarkClass::Gap, "hidden-state", reason, remedy).add_to(&mut self.coverage);
        }
        if self.plan.check.enables(ELECTION_SAFETY.name) {
            let reason = "invariant/election-safety, because the nodes report leaders and epochs";
            Remark::new(RemarkClass::Checked, "reported-leaders", reason, "").add_to(&mut self.coverage);
        }
        if !self.traits.declares_log {
            let reason = "the rules of consensus for elections, commits, reads and restarts, which need the nodes' log";
            let remedy = "add `const LOG: Option<fn(&Self) -> &dyn Log> = Some(|node| node);` to `impl Node`, and \
                          implement `indexes`, `entry` and `state` of `shaketable::log::Log`";
            Remark::new(RemarkClass::Gap, "no-log", reason, remedy).add_to(&mut self.coverage);
        }
    }
}
