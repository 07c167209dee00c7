//! An agent: an application with the client library. It keeps nothing on its disk, so one that
//! restarts is a new session.

use std::fmt;

use shaketable_sim::base::id::{ClientId, NodeId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::{self, Any};

mod cache;
pub(super) mod locks;
mod session;

use super::machine::{Ret, Step};
use super::types::{Msg, Revision};
use super::{Ctx, Recipe, Settings, Timer, milestones};
use crate::host::layer::Call;
use cache::Cache;
use locks::Locks;
use session::Session;

/// An agent.
#[derive(Clone, Debug)]
pub struct Agent {
    config: Settings,
    pub(super) session: Session,
    pub(super) locks: Locks,
    pub(super) cache: Option<Cache>,
    /// The last request of each client, if it needs no lock and has no answer yet.
    requests: Map<ClientId, Request>,
}

#[derive(Clone, Debug)]
struct Request {
    id: RequestId,
    op: any::Op,
    call: Call,
    /// Of a fresh read: the revision that the cache has to reach, once the call has told it.
    needs: Option<Revision>,
}

impl Agent {
    pub(super) fn boot(config: Settings, ctx: &mut Ctx<'_, '_>) -> Agent {
        let cache = matches!(config.recipe, Recipe::Cache { .. }).then(|| Cache::boot(config, ctx));
        Agent { config, session: Session::open(config, ctx), locks: Locks::new(config), cache, requests: Map::new() }
    }

    pub(super) fn on_request(&mut self, id: RequestId, op: any::Op, ctx: &mut Ctx<'_, '_>) {
        if self.requests.get(&id.op.client).is_some_and(|known| known.id >= id) {
            return;
        }
        if self.session.id.is_none() {
            return ctx.reject(id, None); // It may be cut off: the client need not wait to find out.
        }
        let step = match (self.config.recipe, self.cache.as_ref().filter(|_| Any::is_read(&op))) {
            (Recipe::Lock { .. }, _) => return self.locks.on_request(id, op, &self.session, ctx),
            (Recipe::Cache { fresh: false }, Some(cache)) => return cache.answer(id, &op, ctx),
            (_, Some(_)) => Step::Revision,
            (_, None) if ctx.is_long_run() && matches!(op, any::Op::Lists(_)) => Step::ApplyPartial(id.op, op.clone()),
            (_, None) => Step::Apply(id.op, op.clone()),
        };
        let request = Request { id, op, call: self.config.call(step, ctx), needs: None };
        if let Some(earlier) = self.requests.insert(id.op.client, request) {
            ctx.drop_call(earlier.call);
        }
    }

    pub(super) fn on_return(&mut self, call: Call, ret: Ret, ctx: &mut Ctx<'_, '_>) {
        let Some(request) = self.requests.values_mut().find(|request| request.call == call) else {
            if self.session.on_return(call, &ret, ctx) {
                return self.locks.acquire_wanted(&self.session, ctx);
            }
            return self.locks.on_return(call, &ret, &self.session, ctx);
        };
        let id = request.id;
        match ret {
            Ret::At(revision) => {
                request.needs = Some(revision);
                return self.serve_reads(ctx);
            }
            Ret::Result(ret) => ctx.reply(id, ret),
            _ => {}
        }
        self.requests.remove(&id.op.client);
    }

    pub(super) fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_, '_>) {
        match msg {
            Msg::Renewed(renewal) => self.session.on_renewed(from, renewal),
            Msg::NotLeader(hint) => self.session.on_refusal(from, hint, ctx),
            Msg::Expired(id) if self.session.id == Some(id) => {
                ctx.reached(milestones::REOPENED);
                self.session = Session::open(self.config, ctx);
            }
            Msg::Notice(notice) => {
                if self.cache.as_mut().is_some_and(|cache| cache.on_notice(from, notice, ctx)) {
                    self.serve_reads(ctx);
                }
            }
            msg => self.locks.on_message(msg, &self.session, ctx),
        }
    }

    pub(super) fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx<'_, '_>) {
        if let Timer::Worked(key) = timer {
            return self.locks.on_worked(key, &self.session, ctx);
        }
        ctx.set_timer(Timer::Tick, self.config.tick());
        self.session.tick(ctx);
        self.locks.tick(&self.session, ctx);
        self.cache.iter_mut().for_each(|cache| cache.tick(ctx));
        self.serve_reads(ctx);
    }

    /// Answers the reads for which the cache is fresh enough. For the others it asks for progress:
    /// the revision that they need may be that of a session or a lock, which has no event
    /// (Kubernetes, KEP-2340).
    fn serve_reads(&mut self, ctx: &mut Ctx<'_, '_>) {
        let Some(cache) = &self.cache else { return };
        self.requests.retain(|_, request| {
            let is_fresh = request.needs.is_some_and(|revision| revision <= cache.revision());
            if is_fresh {
                cache.answer(request.id, &request.op, ctx);
            }
            !is_fresh
        });
        if self.requests.values().any(|request| request.needs.is_some()) {
            cache.ask_progress(ctx);
        }
    }
}

impl fmt::Display for Agent {
    /// As in `s1, owns primary #3, cache at r7`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.session.id {
            Some(id) => write!(f, "s{id}")?,
            None => f.write_str("no session")?,
        }
        for (lock, claim) in self.locks.claims.iter() {
            let verb = if claim.granted.is_some() { "owns" } else { "waits for" };
            claim.token.iter().try_for_each(|token| write!(f, ", {verb} {lock} #{token}"))?;
        }
        self.cache.iter().try_for_each(|cache| write!(f, ", cache at r{}", cache.revision()))
    }
}
