//! Keeps the end of each node's log. It is the only clue to a stall that no fault has caused.

use std::collections::{BTreeMap, VecDeque};

use shaketable_sim::base::id::NodeId;

use crate::spec::text::printable;

/// The most lines of a node, and the most nodes, that a story quotes.
const LINES: usize = 4;
const NODES: usize = 5;

/// The name and the last lines of each node.
#[derive(Default)]
pub(crate) struct Tails(BTreeMap<NodeId, (String, VecDeque<String>)>);

impl Tails {
    pub(crate) fn add(&mut self, node: NodeId, name: impl FnOnce() -> String, line: &str) {
        let (_, lines) = self.0.entry(node).or_insert_with(|| (name(), VecDeque::new()));
        if lines.len() == LINES {
            lines.pop_front();
        }
        lines.push_back(line.to_owned());
    }

    /// Returns the lines of a story.
    pub(crate) fn describe(&self) -> Vec<String> {
        let mut story = Vec::new();
        for (name, lines) in self.0.values().take(NODES) {
            story.push(format!("the log of {name} ends with:"));
            story.extend(lines.iter().map(|line| printable(&format!("  {}", line.trim_end()))));
        }
        story
    }
}
