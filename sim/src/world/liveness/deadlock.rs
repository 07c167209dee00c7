//! Detects a cluster that has stopped permanently, in a run without a heal.
//!
//! Such a run sets no deadline for recovery, so slowness proves nothing. But a cluster without
//! faults, timers or messages that ignores request after request will never serve again.

use crate::base::time::Instant;
use crate::world::Core;

/// Number of consecutive operations that must be ignored.
const IGNORED: usize = 3;

/// The operations that clients have given up since the nodes last sent anything.
#[derive(Clone, Copy, Default)]
pub(in crate::world) struct Silence {
    /// When the first of them was given up.
    since: Instant,
    /// Number of messages that nodes had sent by then, plus timers and restarts.
    activity: u64,
    /// Number of operations that were invoked and given up since.
    ignored: usize,
}

impl Core<'_> {
    fn activity(&self) -> u64 {
        let requests = self.coverage.retries + self.operations.len() as u64;
        let events = self.coverage.sent + self.coverage.timers + self.coverage.restarts + self.coverage.cut_on_sending;
        // A client program can have more operations than messages. Only equality matters.
        events.wrapping_sub(requests)
    }

    /// A client gives up an operation that it invoked at this time.
    pub(in crate::world) fn note_give_up(&mut self, invoked: Instant) {
        let activity = self.activity();
        if activity != self.silence.activity || self.injector.in_force().next().is_some() {
            self.silence = Silence { since: self.now, activity, ignored: 0 };
        } else if invoked >= self.silence.since {
            self.silence.ignored += 1;
        }
    }

    pub(in crate::world) fn check_deadlock(&mut self) {
        let Silence { since, activity, ignored } = self.silence;
        let silent = ignored >= IGNORED.max(self.clients.len()) && activity == self.activity();
        if !silent || !self.checks_liveness() || self.plan.heal.is_some() || self.coverage.completed_ops == 0 {
            return;
        }
        let idle = self.machines.iter().all(|machine| {
            machine.up && machine.paused.is_empty() && machine.disk.is_idle() && machine.timers.pending().is_empty()
        });
        let health = self.expected_health();
        if idle && self.core(&health).len() == self.plan.nodes && self.plan.network.loss <= super::health::MILD_LOSS {
            let story = format!(
                "the cluster is deadlocked: since {since}, no node has sent a message or had a timer pending, no \
                 fault is active, and clients have abandoned {ignored} operations without any response"
            );
            self.fail("liveness", "service".to_owned(), vec![story]);
        }
    }
}
