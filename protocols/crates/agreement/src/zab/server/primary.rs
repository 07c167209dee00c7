//! The primary: an established leader's request processor. It turns requests into transactions
//! (Hunt et al. §4.1), and ends the sessions of silent agents (§4.4).

use std::rc::Rc;

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_sim::base::id::{NodeId, OpId};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::{Any, Op, Ret};

use crate::zab::history::History;
use crate::zab::messages::{Msg, Outcome, Request};
use crate::zab::tree::{Path, Tree};
use crate::zab::types::{Change, Output, Session, Txn, Zxid};
use crate::zab::{Ctx, milestones};

#[derive(Clone)]
pub(super) struct Primary {
    /// The tree as it will be when all its transactions are committed.
    pub(super) future: Tree,
    /// The transactions that are not proposed yet.
    pub(super) prepared: Vec<Rc<Txn>>,
    expiry: Expiry<Session>,
}

impl Primary {
    pub(super) fn new(tree: &Tree) -> Primary {
        Primary { future: tree.clone(), prepared: Vec::new(), expiry: Expiry::new() }
    }

    /// Returns the outcome of a request, and the transaction that must be delivered before the
    /// agent is told. `None` if the client has gone on to a later write.
    pub(super) fn on_request(
        &mut self,
        agent: NodeId,
        request: Request,
        history: &mut History,
        ctx: &mut Ctx<'_>,
    ) -> Option<(Outcome, Zxid)> {
        let outcome = match request {
            Request::Open => Outcome::Valid(self.prepare(Change::Open(agent), history, ctx)),
            Request::Resume(session) | Request::Operation(session, ..)
                if self.future.modified(Path::Session(session)).is_none() =>
            {
                Outcome::Expired
            }
            Request::Resume(session) => {
                self.renew(&[session]);
                // The session's own transaction is delivered, so it need not wait for others.
                return Some((Outcome::Valid(session), session));
            }
            Request::Operation(_, id, op) if Any::is_read(&op) => Outcome::Synced(id, Any::key(&op)),
            Request::Operation(_, id, op) => Outcome::Written(id, self.write(id, op, history, ctx)?),
        };
        Some((outcome, self.future.zxid))
    }

    fn write(&mut self, id: OpId, op: Op, history: &mut History, ctx: &mut Ctx<'_>) -> Option<Ret> {
        if let Some((last, ret)) = self.future.result(id.client).filter(|(last, _)| *last >= id.seq) {
            return (last == id.seq).then(|| ret.clone());
        }
        let mut before = self.future.state(Any::key(&op));
        if ctx.is_long_run() {
            before.share();
        }
        let mut after = before.clone();
        let ret = after.apply(&op);
        self.prepare(
            Change::Write { id, op, ret: ret.clone(), state: (after != before).then_some(after) },
            history,
            ctx,
        );
        Some(ret)
    }

    /// Makes a transaction. It is proposed in the next event: the monitor does not look at an
    /// event that a crash interrupts, and it must know every transaction that can be delivered.
    fn prepare(&mut self, change: Change, history: &mut History, ctx: &mut Ctx<'_>) -> Zxid {
        let after = self.future.zxid;
        let txn = Rc::new(Txn { zxid: after.next(history.accepted), change });
        self.future.apply(&txn);
        history.outputs.push(Output::Broadcast { txn: txn.clone(), after });
        if self.prepared.is_empty() {
            ctx.send(ctx.me(), Msg::Prepared);
        }
        self.prepared.push(txn);
        self.future.zxid
    }

    pub(super) fn renew(&mut self, heard: &[Session]) {
        for session in heard {
            self.expiry.renew(*session);
        }
    }

    /// Counts a tick of [`Expiry`], and ends the sessions that have been silent for too long.
    pub(super) fn expire(&mut self, history: &mut History, ctx: &mut Ctx<'_>) {
        for session in self.expiry.tick(self.future.sessions().map(|(session, _)| session)) {
            self.prepare(Change::Close(session), history, ctx);
            ctx.reached(milestones::EXPIRED);
        }
    }
}
