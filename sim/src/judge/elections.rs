//! Checks the leaders that nodes report, whether they are Rust code or hosted: there is one for
//! each epoch, and a cluster without faults keeps its leader.
//!
//! A leader that resigns repeatedly still serves every client eventually, so the other liveness
//! checks accept it.

use super::cluster::LogId;
use super::recovery::Scope;
use super::{Cluster, describe};
use crate::base::id::NodeId;
use crate::base::sorted::Map;
use crate::base::time::{Instant, Ppm, Span};
use crate::check::invariant::NodeEvent;
use crate::check::leaders::{ELECTION_SAFETY, Leaders};
use crate::check::{CheckKind, PropertyId};
use crate::facts::Enforcement;
use crate::plan::guarantee::LEADER_STABILITY;
use crate::result::reason::Reason;
use crate::result::remark::{Remark, RemarkClass};
use crate::result::table::Finding;

const STABILITY: PropertyId = PropertyId::new(CheckKind::Liveness, LEADER_STABILITY);

const COARSE_EPOCHS: &str = "the log has higher terms than `Replica::observe` reports; report those terms as epochs";

pub(super) const OPT_OUT: &str = "if the nodes are not one consensus group, write `consensus = false` in [check]";

/// The number of leaders that may be replaced without a fault.
const CALM_CHANGES: usize = 2;

/// A protocol's timeouts are unknown, so a longer round trip might cause elections.
const FAST_ROUND_TRIP: Span = Span::millis(40);

/// The maximum number of elections that a violation lists.
const LISTED: usize = 6;

#[derive(Clone, Default)]
pub(super) struct Elections {
    leaders: Map<LogId, Leaders>,
    /// Whether a second leader would have been a violation in some election.
    has_enforced: bool,
    /// What to do about two leaders of one epoch that were no violation.
    remedies: Vec<&'static str>,
    /// The elections that count against `leader-changes` in `[check]`.
    late: Vec<(Instant, NodeId)>,
}

/// Returns the time from which elections count, if their number is limited.
fn stable_from(cluster: &Cluster<'_>) -> Option<Instant> {
    cluster.plan.check.leader_changes?;
    cluster.heal.map(|heal| heal.at + Span::nanos(heal.within.as_nanos() / 2))
}

/// Returns whether elections have yet to be counted. Some need load to occur.
pub(super) fn awaits_stability(cluster: &Cluster<'_>) -> bool {
    stable_from(cluster).is_some() && cluster.heal.is_some_and(|heal| cluster.now < heal.at + heal.within)
}

impl Elections {
    pub(super) fn has_leaders(&self) -> bool {
        !self.leaders.is_empty()
    }

    pub(super) fn add_leader(&mut self, cluster: &Cluster<'_>, leader: NodeId) {
        let (plan, now) = (cluster.plan, cluster.now);
        let checked = cluster.heal.map_or(Instant::ZERO, |heal| heal.at + heal.within);
        let end = checked.max(Instant::ZERO + plan.duration);
        if stable_from(cluster).is_some_and(|from| (from..=end).contains(&now)) {
            self.late.push((now, leader));
        }
    }

    /// Checks an election that [`observe`](crate::node::Node::observe) has shown. Hosted nodes
    /// report theirs as events, because their observed epoch is not always the one in the log line.
    pub(super) fn check_observed(&mut self, cluster: &Cluster<'_>, node: NodeId, epoch: u64) -> Vec<Finding> {
        // Epoch 0 is the default of a node that reports none.
        if cluster.hosted.is_some() || epoch == 0 {
            return Vec::new();
        }
        // A crate may allow several leaders in a term. Its adapter then stores finer terms.
        let highest = cluster.coverage.epochs.max(epoch);
        let is_coarse = cluster.nodes().any(|other| cluster.declared().highest_log_term(other) > highest);
        let enforcement =
            if is_coarse { Enforcement::Reviewed(COARSE_EPOCHS) } else { cluster.traits.consensus.one_leader };
        let rival = self.check(cluster, node, epoch, enforcement);
        rival.into_iter().chain(self.check_calm(cluster, node)).collect()
    }

    /// Checks that no other node has led this epoch.
    pub(super) fn check(
        &mut self,
        cluster: &Cluster<'_>,
        node: NodeId,
        epoch: u64,
        enforcement: Enforcement,
    ) -> Option<Finding> {
        if cluster.plan.denies_consensus() {
            return None;
        }
        let is_enforced = enforcement == Enforcement::Enforced && cluster.plan.check.enables(ELECTION_SAFETY.name);
        self.has_enforced |= is_enforced;
        let leaders = self.leaders.get_or_default(cluster.log_of(node));
        let mut found =
            leaders.elect(NodeEvent::of(node, cluster.present()), epoch, cluster.traits.epoch_name).err()?;
        if let Enforcement::Reviewed(remedy) = enforcement
            && !self.remedies.contains(&remedy)
        {
            self.remedies.push(remedy);
        }
        if !is_enforced {
            return None;
        }
        found.story = format!("{}\n{OPT_OUT}", cluster.with_node_names(&found.story));
        Some(Finding::broken(describe::invariant_violation(cluster, Some(node), *found, Some(ELECTION_SAFETY.doc))))
    }

    /// Checks that leaders stay until the first fault. A leader that was replaced within a few
    /// round trips may have lost a duel, and does not count.
    fn check_calm(&self, cluster: &Cluster<'_>, node: NodeId) -> Option<Finding> {
        let (plan, network) = (cluster.plan, &cluster.plan.network);
        let round_trip = network.delay.longest().times(2) + plan.disk.sync.longest();
        let is_calm = cluster.state.faults().is_empty()
            && (network.loss, network.reorder) == (Ppm::ZERO, Ppm::ZERO)
            && round_trip <= FAST_ROUND_TRIP;
        if !is_calm || plan.check.leader_changes.is_some() || cluster.traits.is_built_in {
            return None;
        }
        let latest = Vec::from_iter(self.leaders.get(&cluster.log_of(node))?.elections().rev().take(32).rev());
        let changes = latest.windows(2).filter(|pair| pair[1].at >= pair[0].at + round_trip.times(4));
        let changes = Vec::from_iter(changes.map(|pair| format!("{} at {}", pair[1].node, pair[1].at)));
        if changes.len() <= CALM_CHANGES {
            return None;
        }
        let story = vec![
            format!("there has been no fault, but the leader was replaced {} times", changes.len()),
            format!("elections: {}", changes.join(", ")),
            format!("if that is intended, set `leader-changes` in [check]; {OPT_OUT}"),
        ];
        Some(Finding::broken(describe::violation(cluster, STABILITY, story)))
    }

    /// Returns the result of `election-safety`, if that applies.
    pub(super) fn result(&self, cluster: &Cluster<'_>) -> Option<Finding> {
        let property = PropertyId::invariant(ELECTION_SAFETY.name);
        if self.has_enforced {
            return Some(Finding::held(property));
        }
        let applies = cluster.traits.consensus.one_leader == Enforcement::Enforced
            && cluster.plan.check.enables(ELECTION_SAFETY.name)
            && !cluster.plan.denies_consensus();
        applies.then(|| Finding::open(property, Reason::nothing_compared("no node reported that it leads an epoch")))
    }

    /// Checks a recovered cluster against `leader-changes` in `[check]`.
    pub(super) fn check_stability(&self, cluster: &Cluster<'_>, scope: &Scope) -> Option<Finding> {
        let (limit, from) = (cluster.plan.check.leader_changes?, stable_from(cluster)?);
        let count = self.late.len();
        if cluster.coverage.leader_changes == 0 {
            return Some(Finding::open(STABILITY, Reason::nothing_compared("no node became leader")));
        }
        if count as u64 <= limit {
            return Some(Finding::held(STABILITY));
        }
        let latest = self.late[count.saturating_sub(LISTED)..].iter().map(|(at, node)| format!("{node} at {at}"));
        let story = vec![
            format!(
                "{}, but leaders are still being elected: {count} since {from}, and \
                 `leader-changes` in [check] allows {limit}",
                scope.describe_heal()
            ),
            format!("latest elections: {}", Vec::from_iter(latest).join(", ")),
        ];
        Some(Finding::broken(describe::violation(cluster, STABILITY, story)))
    }

    /// Names any tolerated rivals, and tells the author of a protocol that elections are checked.
    pub(super) fn remarks(&self, cluster: &Cluster<'_>, is_passing: bool) -> Vec<Remark> {
        let traits = cluster.traits;
        let mut remarks = Vec::new();
        for remedy in &self.remedies {
            let reason = format!("two nodes have been leaders of the same {}", traits.epoch_name);
            remarks.push(Remark::new(RemarkClass::Review, "two-leaders", &reason, remedy));
        }
        let is_users_own = cluster.hosted.is_none() && !traits.is_built_in && !traits.is_adapter;
        if is_passing && is_users_own && self.has_enforced {
            let reason = "invariant/election-safety, because the nodes report leaders and epochs";
            remarks.push(Remark::new(RemarkClass::Checked, "reported-leaders", reason, ""));
        }
        remarks
    }
}
