//! Limits the cost of a long outage, and reports the progress of a run that waits for its end.

use crate::base::id::ClientId;
use crate::base::time::{Instant, Span};
use crate::world::Core;

/// A client that has not been served for this long pauses for a sixteenth of the further time, up
/// to the maximum. Each failing request costs CPU time, and shows nothing new.
const BACKOFF_AFTER: Span = Span::secs(5);
const MAX_BACKOFF: Span = Span::secs(2);

impl Core<'_> {
    /// Returns the earliest time of a client's next request. No pause outlasts the faults, or falls
    /// within the stated time for recovery.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn end_of_backoff(&self, client: ClientId, free: Instant) -> Instant {
        let Some(heal) = self.plan.heal.filter(|_| self.hosting().is_some_and(|hosting| hosting.backs_off)) else {
            return free;
        };
        let own = self.clients[client.index()].unserved_since.map(|since| since + BACKOFF_AFTER);
        let pause = |since: Instant| Span::nanos(free.since(since.min(free)).as_nanos() / 16).min(MAX_BACKOFF);
        if free < heal.at {
            return own.map_or(free, |since| (free + pause(since)).min(heal.at));
        }
        // The wait that prolongs the run may be that of a node, or of only the reads.
        let longest = self.judge.borrow().oldest_wait().map(|(since, _)| since);
        own.into_iter().chain(longest).min().map_or(free, |since| free + pause(since.max(heal.at + heal.within)))
    }

    /// Lets the hosted nodes show that the run is waiting for a recovery.
    pub(in crate::world) fn report_overtime(&self) {
        let judge = self.judge.borrow();
        let Some(healed_at) = judge.healed_at().filter(|_| self.hosted.is_some() && judge.is_extended()) else {
            return;
        };
        let describe = || {
            let (waited, bound) =
                (Span::millis(self.now.since(healed_at).as_nanos() / 1_000_000), self.cluster().recovery_bound());
            let subject = judge.oldest_wait().map_or("the final checks".to_owned(), |(_, party)| party.to_string());
            let (seed, subject) = (self.run_seed.0, self.with_node_names(&subject));
            format!("seed {seed} is waiting for {subject}, {waited} after the heal; the recovery bound is {bound}")
        };
        self.nodes().fault_handler().into_iter().for_each(|handler| handler.on_overtime(&describe));
    }
}
