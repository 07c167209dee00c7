//! The outline of a run: the few lines of its trace that a timeline needs. Collecting it costs
//! almost nothing, and needs no run of its own.

use super::draft::Draft;
use super::json::Writer;
use super::line::Field;
use crate::base::id::NodeId;
use crate::base::time::Instant;
use crate::facts::{Observation, Role};
use crate::plan::Outline;

/// The details of nodes that the summary of a run reads.
const FOLLOWED: [&str; 3] = ["members", "stored-keys", "keys-received"];

type Details = Vec<(&'static str, String)>;

#[derive(Clone, Default)]
pub(crate) struct Outliner {
    pub(crate) has_operations: bool,
    /// The line of the latest event, which may still grow.
    draft: Draft,
    /// The JSON of the lines before it.
    text: Writer,
    /// By node.
    states: Vec<Option<State>>,
}

/// What the outline has last said about a node.
#[derive(Clone)]
struct State {
    /// Its incarnation, role and number of reconfigurations.
    standing: (u64, Role, u64),
    details: Details,
}

impl Outliner {
    pub(crate) fn new(outline: Outline) -> Outliner {
        Outliner { has_operations: outline == Outline::WithOperations, ..Outliner::default() }
    }

    /// Returns the line of an event.
    pub(crate) fn draft(&mut self, id: u64, at: Instant) -> &mut Draft {
        if self.draft.0.number(Field::Id) != Some(id) {
            self.flush();
            self.draft.begin(id, at);
        }
        &mut self.draft
    }

    /// Adds the state of a node after an event, if it has changed in a way that a timeline shows.
    /// A node without any followed detail is asked for them only when its standing changes.
    pub(crate) fn observed(
        &mut self,
        (id, at): (u64, Instant),
        (node, incarnation): (NodeId, u64),
        now: Observation,
        details: &dyn Fn() -> Details,
    ) {
        let standing = (incarnation, now.role, now.reconfigurations);
        let known = self.states.get(node.index()).and_then(Option::as_ref).filter(|known| known.standing == standing);
        if known.is_some_and(|known| known.details.is_empty()) {
            return;
        }
        let mut details = details();
        details.retain(|(name, _)| FOLLOWED.contains(name));
        if known.is_none_or(|known| known.details != details) {
            self.draft(id, at).node(node).state(now, &details);
            self.states.resize(self.states.len().max(node.index() + 1), None);
            self.states[node.index()] = Some(State { standing, details });
        }
    }

    fn flush(&mut self) {
        if self.draft.0.has(Field::Id) {
            self.draft.finish().write_json(&mut self.text).char('\n');
        }
        self.draft.0.clear();
    }

    /// Returns the lines, one JSON object each.
    pub(crate) fn finish(mut self) -> String {
        self.flush();
        self.text.into_string()
    }
}
