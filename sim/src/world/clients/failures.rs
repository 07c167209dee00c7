//! What a client does after a rejection, and how it gives up.

use crate::base::id::{ClientId, NodeId, OpId};
use crate::base::time::Span;
use crate::spec::history::Outcome;
use crate::world::Core;
use crate::world::event::Rejection;

/// Number of redirects that a client follows at once before it backs off.
pub(super) const REDIRECTS: u16 = 3;

/// How long a client backs off after a rejection that does not say where to go.
const BACK_OFF: (Span, Span) = (Span::millis(5), Span::millis(40));

impl Core<'_> {
    /// A node has refused some request of a client. Refusals that arrive together count once.
    #[cold]
    pub(super) fn slow_down(&mut self, client: ClientId) {
        self.judge.get_mut().on_throttle(client, self.now);
        let state = &mut self.clients[client.index()];
        if self.now >= state.paused_until {
            state.paused_until = self.now + state.rng.span(state.throttle.on_refusal());
        }
    }

    #[inline(never)]
    pub(super) fn rejected(&mut self, client: ClientId, attempt: u16, rejection: Rejection) {
        let nodes = self.plan.nodes;
        let state = &mut self.clients[client.index()];
        let Some(pending) = &mut state.pending else { return };
        state.open_attempts.retain(|&open| open != attempt);
        if attempt != pending.attempt || pending.rejected {
            return;
        }
        pending.rejected = true;
        let Rejection::Unable(hint) = rejection else {
            let resume = state.paused_until.min(pending.give_up);
            return self.wake_at(client, resume);
        };
        pending.redirects += 1;
        let at_once = pending.redirects <= REDIRECTS;
        let give_up = pending.give_up;
        match hint.filter(|&hint| hint.index() < nodes && hint != state.target) {
            Some(hint) => {
                self.coverage.redirects += 1;
                (state.target, state.rotates) = (hint, false);
                if at_once && pending.attempt < u16::MAX {
                    return self.send_attempt(client);
                }
                pending.redirects = 0;
            }
            None if hint.is_none()
                && self.plan.clients.gives_up_on_rejection == Some(true)
                && pending.preloaded.is_none()
                && !self.waits.is_closed() =>
            {
                return self.give_up(client);
            }
            None => state.switch_node(nodes),
        }
        let back_off = state.rng.span(BACK_OFF);
        self.wake_at(client, (self.now + back_off).min(give_up));
    }

    /// Makes the clients that wait for these nodes give up at once. Returns their number.
    #[cold]
    pub(in crate::world) fn restart_clients(&mut self, nodes: &[NodeId]) -> u64 {
        let mut restarted = 0;
        for client in (0..self.plan.clients.count).map(ClientId::at) {
            if self.clients[client.index()].restart(nodes, self.now) {
                self.wake_at(client, self.now);
                restarted += 1;
            }
        }
        restarted
    }

    #[cold]
    #[inline(never)]
    pub(in crate::world) fn give_up(&mut self, client: ClientId) {
        let nodes = self.plan.nodes;
        let state = &mut self.clients[client.index()];
        let Some(pending) = state.pending.take() else { return };
        state.gave_up = self.now;
        let failed = state.open_attempts.is_empty() && !pending.doubtful;
        let id = OpId { client, seq: state.seq };
        if failed {
            self.coverage.failed_ops += 1;
        } else {
            self.coverage.unknown_ops += 1;
        }
        let fate = if failed { "failed" } else { "unknown" };
        match pending.preloaded {
            Some(key) => self.preload.iter_mut().for_each(|preload| preload.repeat(key)),
            None if self.is_of_workload(client) => self.waits.fail(client, self.now),
            None => {}
        }
        let deadline = self.tell_judge(|judge, cluster| judge.on_failure(cluster, client));
        self.limit_horizon(deadline);
        self.record("give-up", |line| line.text("gave-up", id).text("fate", fate));
        let state = &mut self.clients[client.index()];
        state.switch_node(nodes);
        self.end_operation(pending.index, if failed { Outcome::Failed } else { Outcome::Unknown });
        if pending.restarts {
            self.clients[client.index()].skip_numbers(client, &*self.operations);
        }
        self.schedule_next(client);
    }
}
