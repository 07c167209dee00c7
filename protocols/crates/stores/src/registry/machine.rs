//! The replicated state machine. It is one object, since revisions and sessions reach across keys.
//!
//! Calls are repeated and may arrive late, so a step that comes again does no harm.

use std::borrow::Cow;
use std::fmt;

use serde::Serialize;
use shaketable_protocols::raft::Raft;
use shaketable_protocols::shared::replicated::ByRules;
use shaketable_sim::base::id::{Key, NodeId, OpId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::{self, Any};

use super::partial;
use super::rules::{Rules, Standing};
use super::types::{Event, Lock, Notice, Results, Revision, SessionId, Token};

/// The specification of the state machine.
#[derive(Clone, Debug)]
pub struct Machine;

/// The state of the registry.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub struct State {
    pub(super) revision: Revision,
    /// The last event of every entry that exists.
    entries: Map<Key, Event>,
    /// The events from `compacted` on, in order.
    pub(super) events: Vec<Event>,
    compacted: Revision,
    last_event: Revision,
    results: Results,
    /// The term of the leader that keeps the leases.
    pub(super) keeper: u64,
    pub(super) sessions: Map<SessionId, Session>,
    /// The requests for locks. The first for each lock is its owner.
    waiters: Map<Token, (Lock, SessionId)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) struct Session {
    nonce: u32,
    /// The server through which it was opened.
    pub(super) server: NodeId,
    /// The number of its last request for each lock.
    turns: Vec<(Lock, u32)>,
}

/// An operation of the state machine.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(transparent)]
pub struct Op {
    pub(super) step: Step,
    #[serde(skip)]
    pub(super) rules: ByRules<dyn Rules>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Step {
    /// Carries out a client's operation on an entry.
    Apply(OpId, any::Op),
    /// Reads the revision.
    Revision,
    /// Drops the events before this revision.
    Compact(Revision),
    /// The leader of this term keeps the leases from now on.
    Keep(u64),
    /// Opens a session. A copy that comes after its end opens another, which nobody renews.
    Open { nonce: u32, server: NodeId },
    /// Reads whether a session is open, and who keeps the leases.
    Check(SessionId),
    /// Ends a session, as the leader of this term has decided.
    Expire(SessionId, u64),
    /// Asks for a lock, in place of the session's requests for it with lower numbers.
    Acquire(Lock, SessionId, u32),
    /// Withdraws the request with this number.
    Release(Lock, SessionId, u32),
    /// Like `Apply`, but the event is [partial].
    ApplyPartial(OpId, any::Op),
}

/// A result of the state machine.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ret {
    /// The result of a client's operation.
    Result(any::Ret),
    /// A revision: the present one, a session or a token.
    At(Revision),
    /// The session is open, and the leader of this term keeps its lease.
    KeptIn(u64),
    /// The session was ended by this step.
    Ended,
    /// The session or the request is over.
    Over,
    /// There is nothing to tell.
    Done,
}

impl Spec for Machine {
    type Op = Op;
    type Ret = Ret;
    type State = State;

    fn key(_: &Op) -> Key {
        Key::at(0)
    }

    fn apply(state: &mut State, Op { step, rules: ByRules(rules) }: &Op) -> Ret {
        match *step {
            Step::Apply(id, ref op) => state.apply(id, op, false).map_or(Ret::Over, Ret::Result),
            Step::ApplyPartial(id, ref op) => state.apply(id, op, true).map_or(Ret::Over, Ret::Result),
            Step::Revision => Ret::At(state.revision),
            Step::Compact(revision) => {
                state.compacted = state.compacted.max(revision);
                state.events.retain(|event| rules.survives_compaction(event, revision));
                Ret::Done
            }
            Step::Keep(term) => {
                state.keeper = state.keeper.max(term);
                Ret::Done
            }
            Step::Open { nonce, server } => Ret::At(state.open(nonce, server)),
            Step::Check(session) => state.check(session),
            Step::Expire(session, term) => {
                if !rules.takes_expiry(term, state.keeper) || state.sessions.remove(&session).is_none() {
                    return Ret::Done;
                }
                state.revision += 1;
                state.waiters.retain(|_, (_, owner)| *owner != session);
                Ret::Ended
            }
            Step::Acquire(lock, session, turn) => state.acquire(lock, session, turn).map_or(Ret::Over, Ret::At),
            Step::Release(lock, session, turn) => {
                if state.note_turn(lock, session, turn).is_some_and(|last| last <= turn) {
                    state.withdraw(lock, session);
                }
                Ret::Done
            }
        }
    }

    fn apply_read(state: &State, op: &Op) -> Ret {
        match &op.step {
            Step::Apply(_, op) | Step::ApplyPartial(_, op) => Ret::Result(Any::apply_read(state.value(op), op)),
            Step::Revision => Ret::At(state.revision),
            Step::Check(session) => state.check(*session),
            _ => Self::apply(&mut state.clone(), op),
        }
    }

    fn is_read(op: &Op) -> bool {
        match &op.step {
            Step::Apply(_, op) | Step::ApplyPartial(_, op) => Any::is_read(op),
            step => matches!(step, Step::Revision | Step::Check(_)),
        }
    }

    fn is_idempotent(_: &Op) -> bool {
        true
    }
}

impl State {
    /// Returns the state of a replica; `None` before its first operation.
    pub fn of(replica: &Raft<Machine>) -> Option<&State> {
        replica.service().objects().next().map(|(_, state)| state)
    }

    /// Returns the value of the entry that an operation uses.
    fn value(&self, op: &any::Op) -> &any::State {
        self.entries.get(&Any::key(op)).map_or(&any::State::Fresh, |event| &event.value)
    }

    fn check(&self, session: SessionId) -> Ret {
        self.sessions.get(&session).map_or(Ret::Over, |_| Ret::KeptIn(self.keeper))
    }

    fn apply(&mut self, id: OpId, op: &any::Op, is_partial: bool) -> Option<any::Ret> {
        let key = Any::key(op);
        let old = self.entries.get(&key).map_or(&any::State::Fresh, |event| &event.value);
        if Any::is_read(op) {
            return Some(Any::apply_read(old, op));
        }
        let old = if is_partial { partial::used_by(op, old) } else { Cow::Borrowed(old) };
        let mut value = (*old).clone();
        let ret = self.results.apply(id, op, &mut value);
        if value != *old {
            self.revision += 1;
            self.last_event = self.revision;
            let event = Event { revision: self.revision, key, value };
            if event.is_deletion() {
                self.entries.remove(&key);
            } else if is_partial && let Some(entry) = self.entries.get_mut(&key) {
                entry.revision = event.revision;
                partial::merge(&mut entry.value, &event.value);
            } else {
                self.entries.insert(key, event.clone());
            }
            self.events.push(event);
        }
        ret
    }

    fn open(&mut self, nonce: u32, server: NodeId) -> SessionId {
        if let Some((id, _)) = self.sessions.iter().find(|(_, session)| session.nonce == nonce) {
            return *id;
        }
        self.revision += 1;
        self.sessions.insert(self.revision, Session { nonce, server, turns: Vec::new() });
        self.revision
    }

    /// Notes the number of a request. Returns the highest before it; `None` without the session.
    fn note_turn(&mut self, lock: Lock, session: SessionId, turn: u32) -> Option<u32> {
        let turns = &mut self.sessions.get_mut(&session)?.turns;
        let last = turns.iter().position(|(other, _)| *other == lock).map_or(0, |place| turns.remove(place).1);
        turns.push((lock, last.max(turn)));
        Some(last)
    }

    fn acquire(&mut self, lock: Lock, session: SessionId, turn: u32) -> Option<Token> {
        let last = self.note_turn(lock, session, turn)?;
        if turn > last {
            self.withdraw(lock, session);
            self.revision += 1;
            self.waiters.insert(self.revision, (lock, session));
        }
        self.token(lock, session).filter(|_| turn >= last)
    }

    fn token(&self, lock: Lock, session: SessionId) -> Option<Token> {
        self.waiters.iter().find(|(_, waiter)| **waiter == (lock, session)).map(|(token, _)| *token)
    }

    fn withdraw(&mut self, lock: Lock, session: SessionId) {
        if let Some(token) = self.token(lock, session) {
            self.waiters.remove(&token);
            self.revision += 1;
        }
    }

    /// Returns what has become of a request. A replica that lags may not have it yet.
    pub(super) fn standing(&self, lock: Lock, token: Token, rules: &dyn Rules) -> Standing {
        if self.revision < token {
            return Standing::Waits;
        }
        let ahead = self.waiters.range(..token).filter(|(_, (other, _))| *other == lock).count();
        rules.standing(self.waiters.contains_key(&token), ahead)
    }

    pub(super) fn has_events_after(&self, known: Revision, rules: &dyn Rules) -> bool {
        let newest_entry = || self.entries.values().map(|event| event.revision).max().unwrap_or(0);
        rules.watch_index(self.last_event, &newest_entry) > known
    }

    /// Returns the events after `known`, as the answer to the watch that has named `after`.
    pub(super) fn notice(&self, after: Revision, known: Revision) -> Notice {
        let whole = known + 1 < self.compacted;
        let events = if whole {
            self.entries.values().cloned().collect()
        } else {
            self.events[self.events.partition_point(|event| event.revision <= known)..].to_vec()
        };
        Notice { after, upto: self.revision, events, whole }
    }
}

impl fmt::Display for State {
    /// As in `r7 s1 s2 primary:s1#3`: the revision, the sessions, and the requests for locks.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "r{}", self.revision)?;
        self.sessions.keys().try_for_each(|session| write!(f, " s{session}"))?;
        self.waiters.iter().try_for_each(|(token, (lock, session))| write!(f, " {lock}:s{session}#{token}"))
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.step {
            Step::Apply(id, op) | Step::ApplyPartial(id, op) => write!(f, "{op} for {id}"),
            Step::Revision => f.write_str("revision"),
            Step::Compact(revision) => write!(f, "compact at r{revision}"),
            Step::Keep(term) => write!(f, "keep leases in term {term}"),
            Step::Open { server, .. } => write!(f, "open through {server}"),
            Step::Check(session) => write!(f, "check s{session}"),
            Step::Expire(session, term) => write!(f, "expire s{session} in term {term}"),
            Step::Acquire(lock, session, _) => write!(f, "acquire {lock} for s{session}"),
            Step::Release(lock, session, _) => write!(f, "release {lock} for s{session}"),
        }
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ret::Result(ret) => ret.fmt(f),
            Ret::At(revision) => write!(f, "r{revision}"),
            Ret::KeptIn(term) => write!(f, "kept in term {term}"),
            Ret::Ended => f.write_str("ended"),
            Ret::Over => f.write_str("over"),
            Ret::Done => f.write_str("done"),
        }
    }
}
