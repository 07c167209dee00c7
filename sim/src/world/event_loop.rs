//! The event loop.

use super::{Core, Event};

impl Core<'_> {
    /// Takes one step or all of them. Returns `false` if the run is over.
    #[inline(never)]
    pub(super) fn event_loop(&mut self, once: bool) -> bool {
        while self.one_step() {
            if once {
                return true;
            }
        }
        false
    }

    /// Handles the earliest event. Returns `false`, and does nothing, if the run is over: it has a
    /// verdict, or no event is left before its end.
    ///
    /// The order of one step:
    /// 1. The earliest event leaves the queue, and time advances to its instant.
    /// 2. If it is a planned fault, the fault is resolved and injected. Otherwise the event is
    ///    counted and dispatched: a node or client handles it, the effects of the handler are
    ///    carried out, and the invariants of the node are checked.
    /// 3. The event may trigger further faults. They are queued, not injected at once.
    /// 4. The limits on events are checked; exceeding one ends the run.
    #[inline(always)]
    fn one_step(&mut self) -> bool {
        if self.judge.get_mut().is_over() {
            return false;
        }
        let Some((due, slot, event)) = self.queue.pop_until(self.horizon) else {
            return self.on_horizon();
        };
        assert!(due.at >= self.now, "simulated time went backwards from {} to {}", self.now, due.at);
        self.usage.at_this_instant = if due.at == self.now { self.usage.at_this_instant + 1 } else { 0 };
        self.now = due.at;
        if let Event::FaultDue { planned } = event {
            // Only the injection is an event, because a recording has nothing to plan.
            let events = self.coverage.events;
            self.inject_fault(planned);
            if self.coverage.events == events {
                self.count_miss(planned);
            }
        } else if let Event::Free { node, incarnation } = event {
            self.on_free(due, slot, node, incarnation);
        } else if let Event::Transferred = event {
            self.on_transferred();
        } else {
            self.count_event(slot);
            self.dispatch(due, event);
            self.fire_triggers();
        }
        if self.network.backlogs.is_enabled() {
            self.follow_queues();
        }
        self.keep_within_limits();
        true
    }
}
