//! Applies the rules of agreement and of equal states to the lines that programs log.

use std::sync::Arc;

use super::decisions::disagreement;
use super::states::other_state;
use super::violation;
use crate::base::id::NodeId;
use crate::base::sorted::Map;
use crate::check::invariant::{InvariantViolation, NodeEvent};
use crate::check::rules::Rule;
use crate::facts::view::Subject;
use crate::node::hosted::AppliedLine;
use crate::result::remark::{Remark, RemarkClass};
use crate::world::Core;
use crate::world::logs::LogId;

/// The most characters that a report shows of a captured text.
const SHOWN: usize = 80;

/// The first entry and the first state that any member of a log has logged at each index.
#[derive(Clone, Default)]
pub(in crate::world) struct LoggedValues {
    entries: Map<(LogId, u64), Logged>,
    states: Map<(LogId, u64), Logged>,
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

impl Core<'_> {
    pub(in crate::world) fn check_logged_entry(&mut self, node: NodeId, line: &AppliedLine) {
        let (index, at) = (line.index, Subject::Index(line.index));
        // A line without an entry may only report the progress again.
        if let Some(previous) = line.previous.filter(|&it| index < it || (index == it && line.entry.is_some())) {
            let story = format!("{node} applies {at} after index {previous}, without a restart in between");
            self.violate_logged(Rule::Agreement, node, *violation(Rule::Agreement, story, at.clone()), None);
        }
        let Some(entry) = &line.entry else { return };
        let (place, own) = ((self.log_of(node), index), Logged::new(entry, NodeEvent::of(node, self.present())));
        let first = self.logged_values().entries.get_or_insert_with(place, || own.clone()).clone();
        if first.text != own.text {
            self.violate_logged(Rule::Agreement, node, *disagreement(node, at, first.by), Some([first, own]));
        }
    }

    pub(in crate::world) fn check_logged_state(&mut self, node: NodeId, index: u64, hash: &str) {
        let (place, own) = ((self.log_of(node), index), Logged::new(hash, NodeEvent::of(node, self.present())));
        let values = self.logged_values();
        let first = values.states.get_or_insert_with(place, || own.clone()).clone();
        values.has_compared_states |= first.by.node != node;
        if first.text != own.text {
            let violation = other_state(node, Subject::Index(index), first.by);
            self.violate_logged(Rule::SameState, node, *violation, Some([first, own]));
        }
    }

    fn violate_logged(
        &mut self,
        rule: Rule,
        node: NodeId,
        mut violation: InvariantViolation,
        lines: Option<[Logged; 2]>,
    ) {
        if !self.plan.checks_rule(rule) {
            return;
        }
        let mut story = vec![self.with_node_names(&violation.story)];
        let name = |line: &Logged| self.with_node_names(&line.by.node.to_string());
        if let Some([first, own]) = &lines {
            let tell = |line: &Logged, other: &Logged| format!("{} logged `{}`", name(line), line.excerpt(other));
            story.extend([tell(first, own), tell(own, first)]);
        }
        violation.story = story.join("\n");
        self.violate_rule(node, violation);
    }

    /// Adds a gap to a passing run whose programs have logged states, but none at the same index.
    pub(in crate::world) fn note_uncompared_states(&mut self) {
        let is_uncompared = |values: &LoggedValues| !values.states.is_empty() && !values.has_compared_states;
        if self.hosted.is_some() && is_uncompared(self.logged_values()) {
            let reason = "invariant/same-state in some runs, because no two nodes logged a state at the same index";
            let remedy = "log it at fixed indexes, such as every hundredth";
            self.add_remark(Remark::new(RemarkClass::Gap, "no-state", reason, remedy));
        }
    }
}
