//! Counts the writes of each test, because a test that starts again repeats them.
//!
//! The count must not grow when a client merely resends a request, so it omits the writes whose
//! responses are lost. It must not depend on random keys either, so it compares kinds of requests.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_sim::base::id::NodeId;

use super::Effect;
use super::kinds::{Class, EXCHANGE};

/// Bounds the memory of a run whose kinds of requests contain values.
const MAX_KINDS: usize = 20_000;

/// A caller, and a kind of its requests.
type Kind = (NodeId, String);

/// The kinds of requests that a test has sent up to some moment.
#[derive(Clone, Default)]
pub(super) struct Sent {
    /// The result that precedes the test. `None` without a suite.
    after_test: Option<String>,
    kinds: BTreeSet<Kind>,
}

#[derive(Clone, Default)]
pub(super) struct WriteCounts {
    sent: Sent,
    /// The content of each caller's last answered request in the current test.
    latest: BTreeMap<NodeId, u64>,
    counts: BTreeMap<(String, Kind), u64>,
}

fn kind_of(caller: NodeId, class: &Class) -> Kind {
    // All undecoded requests have one kind, and only their first words tell them apart.
    (caller, if class.kind == EXCHANGE { &class.detail } else { &class.kind }.clone())
}

impl WriteCounts {
    pub(super) fn on_test_boundary(&mut self, after_test: &str) {
        self.sent = Sent { after_test: Some(after_test.to_owned()), kinds: BTreeSet::new() };
        self.latest.clear();
    }

    pub(super) fn on_request(&mut self, caller: NodeId, class: &Class) {
        if self.sent.after_test.is_some() && self.sent.kinds.len() < MAX_KINDS {
            self.sent.kinds.insert(kind_of(caller, class));
        }
    }

    /// Notes a response that is not lost.
    pub(super) fn on_response(&mut self, caller: NodeId, class: &Class, is_error: bool) {
        let Some(after_test) = &self.sent.after_test else { return };
        // A client that waits, as for a lock, sends one request any number of times.
        let is_waiting = self.latest.insert(caller, class.content) == Some(class.content);
        // A rejected write has no effect, so it cannot be told from a read.
        let may_write = class.effect != Effect::None || is_error;
        if may_write && !is_waiting && self.counts.len() < MAX_KINDS {
            *self.counts.entry((after_test.clone(), kind_of(caller, class))).or_default() += 1;
        }
    }

    pub(super) fn sent(&self) -> &Sent {
        &self.sent
    }

    /// Returns how many writes of these kinds their test has sent from its own machine, which
    /// follows the `nodes`. Services also write in the background.
    pub(super) fn count(&self, sent: &Sent, nodes: usize) -> u64 {
        let Some(after_test) = &sent.after_test else { return 0 };
        let own = sent.kinds.iter().filter(|(caller, _)| caller.index() >= nodes);
        own.filter_map(|kind| self.counts.get(&(after_test.clone(), kind.clone()))).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::super::kinds::Classifier;
    use super::*;
    use crate::decoders::live::Decoded;

    /// Counts the commands of Redis in a test. `lost` marks the one whose response is lost,
    /// `rejected` an error, and `service` another caller.
    fn count(commands: &str) -> u64 {
        let (mut counts, mut at_fault) = (WriteCounts::default(), Sent::default());
        counts.on_test_boundary("");
        for line in commands.split(", ") {
            let (command, mark) = line.split_once(": ").unwrap_or((line, ""));
            let request = Decoded { text: command.to_owned(), ..Decoded::default() };
            let mut class = Classifier::default().on_request("Redis", &request);
            let caller = NodeId::at(usize::from(mark != "service"));
            counts.on_request(caller, &class);
            match mark {
                "lost" => at_fault = counts.sent().clone(),
                "rejected" => {
                    class.effect = Effect::None;
                    counts.on_response(caller, &class, true);
                }
                _ => counts.on_response(caller, &class, false),
            }
        }
        counts.count(&at_fault, 1)
    }

    #[test]
    fn only_a_second_attempt_of_a_test_adds_writes() {
        for (what, commands, expected) in [
            ("a resend", "DEL a, INCR a: lost, INCR a", 2),
            ("a new handshake", "HELLO 3, DEL a, INCR a: lost, HELLO 3, INCR a", 2),
            ("a wait for a lock", "DEL a, SET a NX: lost, SET a NX, SET a NX, SET a NX", 2),
            ("a repair", "DEL a, INCR a: lost, INCR a, DECR a", 2),
            ("a service", "LPOP q: service, DEL a, INCR a: lost, INCR a, LPOP r: service", 2),
            ("a second attempt", "DEL a, INCR a: lost, INCR a, DEL a, INCR a", 4),
            ("one with a random key", "INCR a: lost, INCR a, INCR b", 2),
            ("one after a rejection", "XADD a 1: lost, XADD a 1: rejected, XADD b 1", 2),
        ] {
            assert_eq!(count(commands), expected, "{what}");
        }
    }
}
