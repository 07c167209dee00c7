//! Applies the rules of agreement and of equal states to the lines that hosted nodes log.

use std::sync::Arc;

use super::decisions::disagreement;
use super::states::other_state;
use super::{finding, violation};
use crate::base::id::NodeId;
use crate::base::sorted::Map;
use crate::check::invariant::{InvariantViolation, NodeEvent};
use crate::check::rules::Rule;
use crate::facts::view::Subject;
use crate::judge::Cluster;
use crate::judge::cluster::LogId;
use crate::node::hosted::AppliedLine;
use crate::result::reason::{Reason, ReasonKind};
use crate::result::table::Finding;

/// The most characters that a report shows of a captured text.
const SHOWN: usize = 80;

/// The first entry and the first state that any member of a log has logged at each index.
#[derive(Clone, Default)]
pub(in crate::judge) struct LoggedValues {
    entries: Map<(LogId, u64), Logged>,
    states: Map<(LogId, u64), Logged>,
    /// Whether two nodes have logged an entry at one index, or one node has logged two indexes.
    has_compared_entries: bool,
    /// Whether two nodes have logged a state at one index.
    has_compared_states: bool,
}

#[derive(Clone)]
struct Logged {
    text: Arc<str>,
    by: NodeEvent,
}

impl Logged {
    fn new(text: &str, by: NodeEvent) -> Logged {
        Logged { text: text.into(), by }
    }

    /// Returns the part of the text around its first difference from another.
    fn excerpt(&self, other: &Logged) -> String {
        let common = self.text.chars().zip(other.text.chars()).take_while(|(own, other)| own == other).count();
        let start = if common < SHOWN { 0 } else { common - SHOWN / 2 };
        let mut rest = self.text.chars().skip(start);
        let mut shown = String::from(if start > 0 { "…" } else { "" });
        for letter in rest.by_ref().take(SHOWN) {
            if letter.is_control() { shown.extend(letter.escape_default()) } else { shown.push(letter) }
        }
        shown.extend(rest.next().map(|_| '…'));
        shown
    }
}

impl LoggedValues {
    pub(in crate::judge) fn check_entry(
        &mut self,
        cluster: &Cluster<'_>,
        node: NodeId,
        line: &AppliedLine,
    ) -> Option<Finding> {
        if !cluster.plan.checks_rule(Rule::Agreement) {
            return None;
        }
        let (index, at) = (line.index, Subject::Index(line.index));
        if let Some(previous) = line.previous {
            self.has_compared_entries = true;
            // A line without an entry may only report the progress again.
            if index < previous || (index == previous && line.entry.is_some()) {
                let story = format!("{node} applies {at} after index {previous}, without a restart in between");
                return Some(describe(cluster, node, *violation(Rule::Agreement, story, at), None));
            }
        }
        let own = Logged::new(line.entry.as_ref()?, NodeEvent::of(node, cluster.present()));
        let first = self.entries.get_or_insert_with((cluster.log_of(node), index), || own.clone());
        self.has_compared_entries |= first.by.node != node;
        (first.text != own.text)
            .then(|| describe(cluster, node, *disagreement(node, at, first.by), Some([first, &own])))
    }

    pub(in crate::judge) fn check_state(
        &mut self,
        cluster: &Cluster<'_>,
        node: NodeId,
        index: u64,
        hash: &str,
    ) -> Option<Finding> {
        if !cluster.plan.checks_rule(Rule::SameState) {
            return None;
        }
        let own = Logged::new(hash, NodeEvent::of(node, cluster.present()));
        let first = self.states.get_or_insert_with((cluster.log_of(node), index), || own.clone());
        self.has_compared_states |= first.by.node != node;
        if first.text == own.text {
            return None;
        }
        Some(describe(cluster, node, *other_state(node, Subject::Index(index), first.by), Some([first, &own])))
    }

    pub(in crate::judge) fn results(&self) -> Vec<Finding> {
        let mut results = Vec::new();
        if self.has_compared_entries {
            results.push(Finding::held(Rule::Agreement.id()));
        }
        if self.has_compared_states {
            results.push(Finding::held(Rule::SameState.id()));
        } else if !self.states.is_empty() {
            let cause = "no two nodes logged a state at the same index";
            let remedy = "log it at fixed indexes, such as every hundredth";
            results.push(Finding::open(Rule::SameState.id(), Reason::new(ReasonKind::NoState, cause, remedy)));
        }
        results
    }
}

/// Describes a violation, with the first line at its index and the one that contradicts it.
fn describe(
    cluster: &Cluster<'_>,
    node: NodeId,
    mut found: InvariantViolation,
    lines: Option<[&Logged; 2]>,
) -> Finding {
    found.story = cluster.with_node_names(&found.story);
    if let Some([first, own]) = lines {
        for (line, other) in [(first, own), (own, first)] {
            let name = cluster.with_node_names(&line.by.node.to_string());
            found.story += &format!("\n{name} logged `{}`", line.excerpt(other));
        }
    }
    finding(cluster, node, found)
}
