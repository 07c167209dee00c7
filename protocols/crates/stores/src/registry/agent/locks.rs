//! An agent's locks, and what it does under them: it reads an object from the store, carries out
//! what clients want of it, and writes it back.
//!
//! It writes back after reads too: only the write shows that no other owner came in between.

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_sim::base::id::{ClientId, Key, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::{self, Any};

use super::session::Session;
use crate::host::layer::Call;
use crate::registry::machine::{Ret, Step};
use crate::registry::types::{Lock, Msg, Object, Revision, SessionId, Token};
use crate::registry::{Ctx, Settings, Timer, milestones};

#[derive(Clone, Debug)]
pub(crate) struct Locks {
    config: Settings,
    pub(crate) claims: Map<Lock, Claim>,
    /// Number of claims so far.
    turn: u32,
    /// The last request of each client, until it is carried out.
    requests: Map<ClientId, (RequestId, any::Op)>,
}

/// A lock that the agent wants or owns.
#[derive(Clone, Debug)]
pub(crate) struct Claim {
    pub(crate) session: SessionId,
    turn: u32,
    call: Call,
    /// `None` until the call has returned.
    pub(crate) token: Option<Token>,
    /// The revision as of which it was granted.
    pub(crate) granted: Option<Revision>,
    stage: Stage,
    /// Number of ticks for which it has waited for the store.
    waited: u32,
}

#[derive(Clone, Debug)]
enum Stage {
    Idle,
    Reading,
    Working(Box<Object>),
    /// With the answers that clients get once the object is written.
    Writing(Box<Object>, Vec<(RequestId, any::Ret)>),
}

impl Claim {
    /// Sends the request whose answer the claim waits for, if there is one.
    fn ask(&self, lock: Lock, config: &Settings, session: &Session, ctx: &mut Ctx<'_, '_>) {
        let Some(token) = self.token else { return };
        if self.granted.is_none() {
            return ctx.send(session.server, Msg::Await(lock, token));
        }
        let (Lock::Object(key), Some(store)) = (lock, config.store()) else { return };
        // This is all the care that an owner can take. It may still be paused right after it.
        if session.id != Some(self.session) || !session.is_trusted(ctx.now()) {
            return;
        }
        match &self.stage {
            Stage::Reading => ctx.send(store, Msg::Read(key, token)),
            Stage::Writing(object, _) => ctx.send(store, Msg::Write(key, token, object.clone())),
            Stage::Idle | Stage::Working(_) => {}
        }
    }
}

impl Locks {
    pub(super) fn new(config: Settings) -> Locks {
        Locks { config, claims: Map::new(), turn: 0, requests: Map::new() }
    }

    pub(super) fn on_request(&mut self, id: RequestId, op: any::Op, session: &Session, ctx: &mut Ctx<'_, '_>) {
        if self.requests.get(&id.op.client).is_none_or(|(known, _)| *known < id) {
            self.requests.insert(id.op.client, (id, op));
            self.acquire_wanted(session, ctx);
        }
    }

    /// Asks for the locks that it needs and has not asked for.
    pub(super) fn acquire_wanted(&mut self, session: &Session, ctx: &mut Ctx<'_, '_>) {
        let Some(session) = session.id else { return };
        for lock in self.requests.values().map(|(_, op)| Lock::Object(Any::key(op))).chain([Lock::Primary]) {
            self.claims.get_or_insert_with(lock, || {
                self.turn += 1;
                let call = self.config.call(Step::Acquire(lock, session, self.turn), ctx);
                Claim { session, turn: self.turn, call, token: None, granted: None, stage: Stage::Idle, waited: 0 }
            });
        }
    }

    pub(super) fn on_return(&mut self, call: Call, ret: &Ret, session: &Session, ctx: &mut Ctx<'_, '_>) {
        let Some((&lock, claim)) = self.claims.iter_mut().find(|(_, claim)| claim.call == call) else { return };
        if let Ret::At(token) = ret {
            claim.token = Some(*token);
            claim.ask(lock, &self.config, session, ctx);
        } else {
            self.claims.remove(&lock);
        }
    }

    pub(super) fn on_message(&mut self, msg: Msg, session: &Session, ctx: &mut Ctx<'_, '_>) {
        let (lock, token) = match msg {
            Msg::Granted(lock, token, _) | Msg::Denied(lock, token) => (lock, token),
            Msg::Value(key, token, _) | Msg::Written(key, token) | Msg::Fenced(key, token) => {
                (Lock::Object(key), token)
            }
            _ => return,
        };
        let Some(claim) = self.claims.get_mut(&lock).filter(|claim| claim.token == Some(token)) else { return };
        match (msg, &mut claim.stage) {
            (Msg::Granted(.., revision), _) if claim.granted.is_none() => {
                claim.granted = Some(revision);
                if lock == Lock::Primary {
                    return ctx.reached(milestones::ELECTED);
                }
                claim.stage = Stage::Reading;
                claim.ask(lock, &self.config, session, ctx);
            }
            (Msg::Value(key, _, object), Stage::Reading) => {
                claim.stage = Stage::Working(object);
                ctx.set_timer(Timer::Worked(key), self.config.work);
                ctx.reached(milestones::LOCKED_READ);
            }
            (Msg::Written(..), Stage::Writing(_, answers)) => {
                answers.drain(..).for_each(|(id, ret)| ctx.reply(id, ret));
                self.release(lock, ctx);
                self.acquire_wanted(session, ctx);
            }
            (Msg::Denied(..) | Msg::Fenced(..), _) => drop(self.claims.remove(&lock)),
            _ => {}
        }
    }

    pub(super) fn on_worked(&mut self, key: Key, session: &Session, ctx: &mut Ctx<'_, '_>) {
        let lock = Lock::Object(key);
        let Some(claim) = self.claims.get_mut(&lock) else { return };
        let Stage::Working(object) = &mut claim.stage else { return };
        let (mut object, mut answers) = (std::mem::take(object), Vec::new());
        self.requests.retain(|_, (id, op)| {
            if Any::key(op) == key {
                answers.extend(object.results.apply(id.op, op, &mut object.value).map(|ret| (*id, ret)));
            }
            Any::key(op) != key
        });
        (claim.stage, claim.waited) = (Stage::Writing(object, answers), 0);
        claim.ask(lock, &self.config, session, ctx);
    }

    fn release(&mut self, lock: Lock, ctx: &mut Ctx<'_, '_>) {
        if let Some(claim) = self.claims.remove(&lock) {
            self.config.call(Step::Release(lock, claim.session, claim.turn), ctx);
        }
    }

    /// Repeats what has no answer. An owner gives its lock up if its session is over, or if the
    /// store has been silent for a lease: another agent may reach it, and clients ask again.
    pub(super) fn tick(&mut self, session: &Session, ctx: &mut Ctx<'_, '_>) {
        let mut given_up = Vec::new();
        for (lock, claim) in self.claims.iter_mut() {
            claim.waited += u32::from(matches!(claim.stage, Stage::Reading | Stage::Writing(..)));
            if claim.granted.is_some() && (session.id != Some(claim.session) || claim.waited > Expiry::TICKS) {
                given_up.push(*lock);
            } else {
                claim.ask(*lock, &self.config, session, ctx);
            }
        }
        for lock in given_up {
            self.requests.retain(|_, (_, op)| Lock::Object(Any::key(op)) != lock);
            self.release(lock, ctx);
        }
        self.acquire_wanted(session, ctx);
    }
}
