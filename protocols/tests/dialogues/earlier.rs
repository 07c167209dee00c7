//! The earlier events that violations name. Transcripts show each with the state of its node.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::invariant::{ConflictingEvent, Now};

use crate::dialogues::play::{Expected, play};
use crate::dialogues::{Script, scripts};

/// The planted bugs whose scripts violate an invariant because an event is missing: a decision, a
/// vote or a lock. No earlier event conflicts with them.
const WITHOUT_EARLIER_EVENT: &[&str] = &[
    "paxos/alpha-window-ignored",
    "raft/wrong-quorum",
    "transactions/prepared-in-memory",
    "two-phase/counts-messages",
];

/// The node that acted in each event, and its state afterwards.
#[derive(Default)]
pub(crate) struct Events(Vec<(NodeId, String)>);

impl Events {
    /// Records an event, and returns it with its number.
    pub(crate) fn next(&mut self, node: NodeId, state: &str, at: Instant) -> Now {
        self.0.push((node, state.to_owned()));
        Now { at, event: self.0.len() as u64 - 1 }
    }

    /// Returns the transcript line of a conflicting event. Panics if another node acted in it.
    pub(crate) fn describe(&self, ConflictingEvent { sight, what }: &ConflictingEvent) -> String {
        let (node, state) = &self.0[sight.event as usize];
        assert_eq!(sight.node, *node, "`{what}` names an event of another node");
        format!("EARLIER {node} {what}, and was then {state}")
    }
}

#[test]
fn planted_bugs_that_violate_an_invariant_name_an_earlier_event_of_the_node_that_acted() {
    let mut without = Vec::new();
    for Script { name, text, .. } in scripts() {
        for played in play(&text).unwrap_or_else(|why| panic!("{name}: {why}")) {
            let by_invariant = matches!(played.expected, Expected::Breach(check) if check.starts_with("invariant/"));
            if by_invariant && !played.transcript.contains("\n    EARLIER n") {
                without.push(played.protocol);
            }
        }
    }
    without.sort();
    without.dedup();
    assert_eq!(without, WITHOUT_EARLIER_EVENT);
}
