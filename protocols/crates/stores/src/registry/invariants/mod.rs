//! What must hold of watches, leases and locks, besides Raft's properties.
//!
//! Every change has a revision, so nothing is searched: the monitor notes each from the first
//! server that has applied it, and compares what an agent is told at the event at which it is.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::facts::Role;
use shaketable_sim::node::{Invariants, Node};
use shaketable_sim::spec::any::Any;
use shaketable_sim::spec::history::History;

mod leases;
mod watches;

use shaketable_protocols::raft::invariants::PROPERTIES as RAFT;
use shaketable_protocols::shared::tables::joined;

use super::agent::Agent;
use super::machine::State;
use super::types::Revision;
use super::{Config, Part, Registry};
use leases::Leases;
use watches::Events;

const WATCH_ORDERED: &str = "watch-ordered";
const WATCH_COMPLETE: &str = "watch-complete";
const LEASE_KEPT: &str = "lease-kept";
const OWNER_LIVES: &str = "owner-lives";
const TOKENS_GROW: &str = "tokens-grow";
const SESSIONS_LIVE: &str = "sessions-live";
const WAITERS_LIVE: &str = "waiters-live";

const OWN: [Property; 7] = [
    Property {
        name: WATCH_ORDERED,
        doc: "a watch delivers events in increasing revision order, starting after its start revision (etcd's API guarantees)",
    },
    Property {
        name: WATCH_COMPLETE,
        doc: "a watcher receives exactly the events up to the revision that it is notified of, and catches up after the heal (etcd's API guarantees)",
    },
    Property {
        name: LEASE_KEPT,
        doc: "a session lasts for the lease duration after a confirmed renewal was sent, minus the time gained by the clock of the server that expires it (Chubby §2.8)",
    },
    Property { name: OWNER_LIVES, doc: "a lock is granted only to an open session (Chubby §2.8)" },
    Property {
        name: TOKENS_GROW,
        doc: "a lock has at most one holder per revision, and a later holder has a higher fencing token (Chubby §2.4)",
    },
    Property { name: SESSIONS_LIVE, doc: "after the heal, every agent obtains an open session (Chubby §2.9)" },
    Property {
        name: WAITERS_LIVE,
        doc: "after the heal, no agent keeps waiting for a lock with a session that has ended",
    },
];

/// All properties, with those of the group.
pub static PROPERTIES: &[Property] = joined!(Property: &OWN, RAFT);

type Checked = Result<(), Box<InvariantViolation>>;

/// Checks the properties during a run.
#[derive(Clone, Debug)]
pub struct Guarantees {
    now: Now,
    recovery: Span,
    /// The highest revision that a server has applied.
    revision: Revision,
    events: Events,
    leases: Leases,
    /// By node: the revisions of the last notice that was checked.
    noticed: Vec<(Revision, Revision)>,
    /// By node: when it was last seen with an open session, or has started.
    in_session: Vec<Option<NodeEvent>>,
    selection: Selection,
}

impl Invariants<Registry> for Guarantees {
    const PROPERTIES: &'static [Property] = PROPERTIES;
    const AFTER_HEAL: &'static [&'static str] = &[SESSIONS_LIVE, WAITERS_LIVE];

    fn evidence(property: &str) -> Option<&'static str> {
        match property {
            OWNER_LIVES | TOKENS_GROW | WAITERS_LIVE => Some("primaries-elected"),
            WATCH_ORDERED | WATCH_COMPLETE | LEASE_KEPT => Some("commits"),
            _ => None,
        }
    }

    fn new(nodes: usize) -> Self {
        Guarantees {
            now: Now::default(),
            recovery: Span::ZERO,
            revision: 0,
            events: Events::default(),
            leases: Leases::new(Span::ZERO),
            noticed: vec![(0, 0); nodes],
            in_session: vec![None; nodes],
            selection: Selection::default(),
        }
    }

    fn configured(self, config: &Config) -> Self {
        Guarantees { recovery: config.layer.recovery(), leases: Leases::new(config.layer.lease), ..self }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
        self.leases.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, id: NodeId, node: &Registry) -> Checked {
        let seen = NodeEvent::of(id, self.now);
        match node.layer() {
            Part::Store(_) => Ok(()),
            Part::Agent(agent) => self.look_at_agent(agent, seen),
            Part::Server(server) => {
                self.leases.ticked(server.ticks, &server.ending, seen);
                let state = State::of(&node.groups()[0]).filter(|state| state.revision > self.revision);
                let Some(state) = state else { return Ok(()) };
                // A leader compacts only what it has applied at an earlier event.
                self.events
                    .note(&state.events[state.events.partition_point(|old| old.revision <= self.revision)..], seen);
                self.revision = state.revision;
                self.leases.applied(state.sessions.keys().copied().collect(), state.revision, seen)
            }
        }
    }

    fn before_crash(&mut self, id: NodeId, node: &Registry) -> Checked {
        self.after_event(id, node)
    }

    fn after_heal(&mut self, nodes: &[Option<&Registry>], _: &History<Any>) -> Checked {
        let long_ago = |at: &Instant| self.now.at.since(*at) >= self.recovery;
        // A leader that a permanent fault affects may stay, out of some agent's reach.
        let leader_is_well = nodes.iter().flatten().any(|node| node.observe().role == Role::Leader);
        for (id, node) in NodeId::all(nodes.len()).zip(nodes) {
            let Some(Part::Agent(agent)) = node.map(Registry::layer) else { continue };
            if let Some(cache) = &agent.cache {
                self.selection.filter(self.events.caught_up(id, cache.revision(), long_ago))?;
            }
            if !leader_is_well {
                continue;
            }
            if let Some(since) = self.in_session[id.index()].filter(|since| long_ago(&since.at)) {
                let story =
                    format!("{id} has had no open session since {}; expected one within {}", since.at, self.recovery);
                let violation = InvariantViolation::new(SESSIONS_LIVE, story);
                self.selection.report(violation.against(since, "started or last had an open session"))?;
            }
            for (lock, claim) in agent.locks.claims.iter().filter(|(_, claim)| claim.granted.is_none()) {
                if let Some(end) = self.leases.end(claim.session).filter(|end| long_ago(&end.at)) {
                    let story =
                        format!("{id} is still waiting for {lock} with session s{}, which has ended", claim.session);
                    self.selection
                        .report(InvariantViolation::new(WAITERS_LIVE, story).against(end, "ended the session"))?;
                }
            }
        }
        Ok(())
    }

    fn after_crash(&mut self, id: NodeId) {
        (self.noticed[id.index()], self.in_session[id.index()]) = ((0, 0), None);
    }
}

impl Guarantees {
    fn look_at_agent(&mut self, agent: &Agent, seen: NodeEvent) -> Checked {
        let (index, session) = (seen.node.index(), &agent.session);
        if let Some((server, notice)) = agent.cache.as_ref().and_then(|cache| cache.last.as_ref())
            && self.noticed[index] != (notice.after, notice.upto)
        {
            self.noticed[index] = (notice.after, notice.upto);
            self.events.check(notice, *server, seen.node, &self.selection)?;
        }
        if self.in_session[index].is_none() || session.id.is_some_and(|id| self.leases.end(id).is_none()) {
            self.in_session[index] = Some(seen);
        }
        if let Some(id) = session.id {
            self.leases.renewed(id, session.renewals, session.confirmed.map(|renewal| renewal.number), seen)?;
        }
        for (lock, claim) in agent.locks.claims.iter() {
            if let (Some(token), Some(revision)) = (claim.token, claim.granted) {
                self.leases.granted(*lock, token, claim.session, revision, seen)?;
            }
        }
        Ok(())
    }
}
