//! Reads all data back after a fault, before the workload can overwrite the evidence of a loss.

use crate::base::id::ClientId;
use crate::faults::Action;
use crate::world::Core;

/// One in this many seeds has no read-backs, because some bugs need a write as the first request
/// after a restart.
const SKIPPED_SEEDS: u64 = 4;

impl Core<'_> {
    /// Suspends the workload until each key has been read again. Called when a node stops, so that
    /// no write waits for its restart, and again when it starts and at the heal.
    #[cold]
    pub(in crate::world) fn start_read_back(&mut self) {
        let is_skipped = self.seed.0 % SKIPPED_SEEDS == SKIPPED_SEEDS - 1;
        if !is_skipped && !self.injector.injected().is_empty() {
            self.force_read_back();
        }
    }

    /// Starts a read-back in any seed. Returns whether the workload allows one.
    #[cold]
    pub(in crate::world) fn force_read_back(&mut self) -> bool {
        // A scenario with a quiet period expects reads to be stale before its end.
        let has_quiet_period = self.plan.clients.until().is_some();
        let is_possible = self.verifies_recovery() && !has_quiet_period && self.operations.reads_back();
        if is_possible {
            self.recovery.read_back_since = Some(self.now);
        }
        is_possible
    }

    /// Replaces the client's next operation by a missing read, or ends the read-back. Under the
    /// fault `read-back`, the next one follows at once.
    pub(super) fn prepare_read_back(&mut self, client: ClientId) {
        let Some(since) = self.recovery.read_back_since else { return };
        if self.missing_reads(since, Some(client)).unwrap_or(0) > 0 {
            return;
        }
        let repeats = self.injector.in_force().any(|(_, _, action)| *action == Action::ReadBack);
        self.recovery.read_back_since = repeats.then_some(self.now);
        if repeats {
            self.missing_reads(self.now, Some(client));
        }
    }

    fn verifies_recovery(&self) -> bool {
        self.hosting().is_some_and(|hosting| hosting.verifies_recovery)
    }
}
