//! The result of each rule: it has held if it has compared something, and is open otherwise.

use super::Rules;
use crate::check::rules::Rule;
use crate::judge::Cluster;
use crate::result::Coverage;
use crate::result::reason::{Reason, ReasonKind};
use crate::result::remark::{Remark, RemarkClass};
use crate::result::table::Finding;

/// What the rules have seen in a run.
#[derive(Clone, Default)]
pub(super) struct Evidence {
    /// By [`Rule`]: whether it has compared anything.
    compared: [bool; Rule::ALL.len()],
    pub(super) has_answered_read: bool,
    /// Whether a node has served a read under a lease whose end it does not show.
    pub(super) has_lease_without_end: bool,
    /// Whether a node has applied entries, but shows no state.
    pub(super) lacks_state: bool,
    pub(super) has_commit_without_quorum: bool,
}

impl Evidence {
    #[inline(always)]
    pub(super) fn add(&mut self, rule: Rule) {
        self.compared[rule as usize] = true;
    }
}

/// Returns the results of the rules that the plan selects for a protocol.
pub(in crate::judge) fn results(cluster: &Cluster<'_>, has_leaders: bool) -> Vec<Finding> {
    let (traits, rules) = (cluster.traits, cluster.declared().rules());
    let could_declare_log = has_leaders && cluster.hosted.is_none() && !traits.is_built_in && !traits.declares_log;
    let mut results = Vec::new();
    for rule in Rule::ALL.into_iter().filter(|rule| cluster.plan.checks_rule(*rule)) {
        match rules.map(|rules| rules.why_open(cluster, rule)) {
            Some(None) => results.push(Finding::held(rule.id())),
            Some(Some(reason)) => results.push(Finding::open(rule.id(), reason)),
            None if could_declare_log => results.push(Finding::open(rule.id(), no_log())),
            None => {}
        }
    }
    results
}

fn no_log() -> Reason {
    let remedy = "add `const LOG: Option<fn(&Self) -> &dyn Log> = Some(|node| node);` to `impl Node`, and implement \
                  `indexes`, `entry` and `state` of `shaketable::log::Log`";
    Reason::new(ReasonKind::NoLog, "the nodes declare no log", remedy)
}

fn has_written(cluster: &Cluster<'_>) -> bool {
    cluster.history.iter().any(|operation| operation.returned && !operation.is_read)
}

impl Rules {
    /// Returns why a rule could not have failed, if that is so.
    fn why_open(&self, cluster: &Cluster<'_>, rule: Rule) -> Option<Reason> {
        let is_constant = rule == Rule::SameState && self.states.are_constant();
        if self.evidence.compared[rule as usize] && !is_constant {
            return None;
        }
        if self.traits.is_adapter && matches!(rule, Rule::ElectionQuorum | Rule::LeaseQuorum | Rule::Restart) {
            let cause = "the host does not see a crate's votes and leases, and cannot copy it";
            let remedy =
                "crash and isolate its nodes, so that `election-safety` and `no-retreat` find the consequences";
            return Some(Reason::new(ReasonKind::HiddenState, cause, remedy));
        }
        if rule == Rule::SameState && self.evidence.lacks_state {
            let remedy = "return `log::digest` of the applied data, or `Service::digest`, from `Log::state`";
            return Some(Reason::new(ReasonKind::NoState, "the nodes show no state", remedy));
        }
        if self.traits.is_built_in || self.traits.is_adapter {
            return Some(self.lack_of_events(cluster, rule));
        }
        if rule == Rule::LeaseQuorum && self.evidence.has_lease_without_end {
            let remedy = "return the end of the lease from `Node::lease_until`";
            return Some(Reason::new(ReasonKind::NoLeaseEnd, "the nodes do not show when their leases end", remedy));
        }
        Some(match self.missing_declaration(cluster, rule) {
            Some((cause, remedy)) => Reason::new(ReasonKind::Undeclared, cause, remedy),
            None => self.lack_of_events(cluster, rule),
        })
    }

    /// Returns a fact that a rule needs and the nodes omit, and how to declare it.
    fn missing_declaration(&self, cluster: &Cluster<'_>, rule: Rule) -> Option<(&'static str, &'static str)> {
        let Coverage { leader_changes, elections, restarts, epochs, .. } = *cluster.coverage;
        let has_undeclared_lease = self.traits.clock_bound.is_some() && self.traits.lease_length.is_none();
        let has_elected = leader_changes > 0 && (elections > 0 || leader_changes > restarts + 1);
        Some(match rule {
            Rule::ReadQuorum | Rule::LeaseQuorum | Rule::FreshReads if has_undeclared_lease => (
                "the nodes have a clock bound, but declare no lease",
                "implement `Node::lease_length`, and respond with `Ctx::reply_by_lease` under a lease",
            ),
            Rule::ElectionQuorum if has_elected && epochs == 0 => {
                ("the leaders report no epoch", "return the term or ballot as `epoch` from `Node::observe`")
            }
            _ if !has_written(cluster) => return None,
            Rule::ElectionQuorum | Rule::LeaseQuorum if leader_changes == 0 => {
                ("no node reports that it leads", "return each node's `role` from `Node::observe`")
            }
            Rule::SameState | Rule::FreshReads if !cluster.has_applied() => {
                ("no node reports an applied entry", "return `applied` and `commit` from `Node::observe`")
            }
            Rule::CommitQuorum | Rule::Agreement if self.peers.iter().all(|peer| peer.entries.last == 0) => {
                ("the logs show no entry", "return the indexes of the node's entries from `Log::indexes`")
            }
            Rule::SameState if self.states.are_constant() => (
                "the digest of the state never changes",
                "return a digest that changes with the applied data from `Log::state`",
            ),
            _ => return None,
        })
    }

    /// Returns what the run has not had.
    fn lack_of_events(&self, cluster: &Cluster<'_>, rule: Rule) -> Reason {
        let not_applicable = |cause| Reason::new(ReasonKind::NotApplicable, cause, "");
        match rule {
            Rule::ElectionQuorum if !self.has_elections => not_applicable("there was no election"),
            Rule::ElectionQuorum => Reason::nothing_compared("no leader was elected"),
            Rule::Agreement | Rule::SameState if cluster.plan.nodes == 1 => not_applicable("there is only one node"),
            Rule::CommitQuorum => Reason::nothing_compared("no entry was committed"),
            Rule::Agreement => Reason::nothing_compared("no entry was committed by two nodes"),
            Rule::SameState if self.states.are_constant() => Reason::nothing_compared("the state never changed"),
            Rule::SameState => Reason::nothing_compared("no two nodes had applied the same index"),
            Rule::ReadQuorum if self.evidence.has_answered_read => not_applicable("no read needed a quorum"),
            Rule::ReadQuorum | Rule::FreshReads => not_applicable("no replica answered a read"),
            Rule::LeaseQuorum if self.traits.lease_length.is_none() => not_applicable("the nodes have no leases"),
            Rule::LeaseQuorum => Reason::nothing_compared("no leader took a lease"),
            Rule::Restart if !self.traits.copyable => not_applicable("the nodes cannot be copied"),
            Rule::Restart => Reason::nothing_compared("no node wrote to its disk"),
        }
    }

    /// A leader may have learnt of a decision from another node, so this is no violation.
    pub(in crate::judge) fn remark(&self) -> Option<Remark> {
        let reason = "a leader has committed an entry without a quorum in its own epoch, after another node had";
        let remedy = "check that it has learnt the decision from another node";
        let remark = || Remark::new(RemarkClass::Review, "commit-without-quorum", reason, remedy);
        self.evidence.has_commit_without_quorum.then(remark)
    }
}
