//! Compares what agents are told of their leases and locks with when their sessions end.

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Selection};

use super::{Checked, LEASE_KEPT, OWNER_LIVES, TOKENS_GROW};
use crate::registry::types::{Lock, Revision, SessionId, Token};

/// All sessions and grants of a run.
#[derive(Clone, Debug)]
pub(super) struct Leases {
    lease: Span,
    open: Vec<SessionId>,
    sessions: Map<SessionId, Life>,
    clocks: Map<NodeId, Clock>,
    grants: Map<Lock, Map<Token, (Revision, SessionId, NodeEvent)>>,
    pub(super) selection: Selection,
}

/// What is known of a session.
#[derive(Clone, Debug, Default)]
struct Life {
    /// When each renewal was sent.
    renewals: Vec<NodeEvent>,
    /// When the latest that is confirmed was sent.
    confirmed: Option<NodeEvent>,
    /// The servers that have proposed its end.
    enders: Vec<NodeId>,
    /// The first revision that was seen without it.
    end: Option<(Revision, NodeEvent)>,
}

/// A server's clock, as its ticks show it.
#[derive(Clone, Debug, Default)]
struct Clock {
    ticks: u64,
    last: Instant,
    /// When each tick came, and how much too early.
    gains: Vec<(Instant, Span)>,
}

impl Leases {
    pub(super) fn new(lease: Span) -> Leases {
        Leases {
            lease,
            open: Vec::new(),
            sessions: Map::new(),
            clocks: Map::new(),
            grants: Map::new(),
            selection: Selection::default(),
        }
    }

    pub(super) fn end(&self, session: SessionId) -> Option<NodeEvent> {
        self.sessions.get(&session)?.end.map(|(_, seen)| seen)
    }

    /// A server has had so many ticks, and has proposed at the last that these sessions end.
    pub(super) fn ticked(&mut self, ticks: u64, ending: &[SessionId], seen: NodeEvent) {
        let clock = self.clocks.get_or_default(seen.node);
        if ticks == clock.ticks {
            return;
        }
        if ticks > clock.ticks {
            clock.gains.push((seen.at, (clock.last + Expiry::interval(self.lease)).since(seen.at)));
        }
        (clock.ticks, clock.last) = (ticks, seen.at);
        ending.iter().for_each(|session| self.sessions.get_or_default(*session).enders.push(seen.node));
    }

    /// These sessions are open at a new revision.
    pub(super) fn applied(&mut self, open: Vec<SessionId>, revision: Revision, seen: NodeEvent) -> Checked {
        for session in std::mem::replace(&mut self.open, open) {
            if !self.open.contains(&session) {
                self.sessions.get_or_default(session).end = Some((revision, seen));
                self.is_kept(session)?;
            }
        }
        Ok(())
    }

    /// An agent has sent so many renewals, and knows that the one with this number is confirmed.
    pub(super) fn renewed(
        &mut self,
        session: SessionId,
        sent: u32,
        confirmed: Option<u32>,
        seen: NodeEvent,
    ) -> Checked {
        let life = self.sessions.get_or_default(session);
        life.renewals.resize(sent as usize, seen);
        life.confirmed = confirmed.map(|number| life.renewals[number as usize - 1]);
        self.is_kept(session)
    }

    fn is_kept(&self, session: SessionId) -> Checked {
        let Life { confirmed: Some(sent), end: Some((_, end)), enders, .. } = &self.sessions[&session] else {
            return Ok(());
        };
        let gained = |server: &NodeId| {
            let since = self.clocks[server].gains.iter().rev().take_while(|(at, _)| *at >= sent.at);
            since.filter(|(at, _)| *at <= end.at).fold(Span::ZERO, |sum, (_, gain)| sum + *gain)
        };
        let promised = sent.at + self.lease;
        if end.at + enders.iter().map(gained).max().unwrap_or(Span::ZERO) >= promised {
            return Ok(());
        }
        let by = enders.last().map_or(String::new(), |server| format!(" on a proposal from {server}"));
        let story = format!(
            "lease expired early: {} was guaranteed session s{session} until {promised}, but it ended at {}{by}",
            sent.node, end.at
        );
        self.selection.report(InvariantViolation::new(LEASE_KEPT, story).against(*sent, "sent the lease renewal"))
    }

    /// An agent was told that it owns a lock as of this revision.
    pub(super) fn granted(
        &mut self,
        lock: Lock,
        token: Token,
        session: SessionId,
        revision: Revision,
        seen: NodeEvent,
    ) -> Checked {
        let grants = self.grants.get_or_default(lock);
        if grants.get(&token).is_some_and(|(_, owner, _)| *owner == session) {
            return Ok(());
        }
        let told = || format!("{} is granted {lock} with token #{token} at r{revision}", seen.node);
        if let Some((ended, end)) =
            self.sessions.get(&session).and_then(|life| life.end).filter(|end| end.0 <= revision)
        {
            let story = format!("{}, but its session s{session} had ended by r{ended}", told());
            self.selection.report(InvariantViolation::new(OWNER_LIVES, story).against(end, "ended the session"))?;
        }
        let lower = grants.range(..token).next_back().filter(|(_, (other, ..))| *other >= revision);
        let higher = grants.range(token..).next().filter(|(same, (other, ..))| **same == token || *other <= revision);
        if let Some((other, (at, _, owner))) = lower.or(higher) {
            let story = format!(
                "{}, but {} was granted it with token #{other} at r{at}; expected tokens to increase with revisions",
                told(),
                owner.node
            );
            return self
                .selection
                .report(InvariantViolation::new(TOKENS_GROW, story).against(*owner, "was granted the lock"));
        }
        grants.insert(token, (revision, session, seen));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(node: usize, millis: u64) -> NodeEvent {
        NodeEvent { node: NodeId::at(node), at: Instant::ZERO + Span::millis(millis), event: millis }
    }

    #[test]
    fn grants_may_arrive_in_any_order_but_tokens_grow_with_revisions() {
        let after_5_at_8 = |token, revision| {
            let mut leases = Leases::new(Span::secs(1));
            leases.granted(Lock::Primary, 5, 1, 8, seen(3, 0)).unwrap();
            leases.granted(Lock::Primary, token, 2, revision, seen(4, 1)).err().map(|wrong| wrong.property)
        };
        assert_eq!([after_5_at_8(6, 9), after_5_at_8(4, 7)], [None; 2]);
        assert_eq!([after_5_at_8(6, 8), after_5_at_8(4, 8), after_5_at_8(4, 9)], [Some(TOKENS_GROW); 3]);
        assert_eq!([after_5_at_8(5, 7), after_5_at_8(5, 9)], [Some(TOKENS_GROW); 2], "one token, two sessions");
    }

    #[test]
    fn only_what_the_clock_of_its_ender_has_gained_excuses_a_short_lease() {
        let is_kept = |ender, end| {
            let mut leases = Leases::new(Span::secs(1));
            leases.applied(vec![1], 1, seen(0, 0)).unwrap();
            leases.renewed(1, 1, Some(1), seen(3, 0)).unwrap();
            // The first server gains 50 ms, the second nothing.
            for (server, at) in [(0, 150), (1, 200)] {
                leases.ticked(1, if server == ender { &[1] } else { &[] }, seen(server, at));
            }
            leases.applied(Vec::new(), 2, seen(0, end)).is_ok()
        };
        assert_eq!([is_kept(0, 950), is_kept(0, 949), is_kept(1, 950), is_kept(1, 1_000)], [true, false, false, true]);
    }
}
