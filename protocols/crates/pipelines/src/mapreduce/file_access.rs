//! How the scheduler, workers and readers use the file system: as its clients, through a metadata
//! server.

use shaketable_sim::base::id::{ClientId, NodeId, OpId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::node::{Effect, EffectOf};
use shaketable_sim::spec::{any, files};
use shaketable_stores::files::FileSystem;

use super::jobs::Ret;
use super::messages::Msg;
use super::{Ctx, Timer};

/// The client ids of sessions. They are above those of a run's clients, and below those that nodes
/// use for Raft.
const SESSIONS: (u64, u64) = (1_001, 59_999);

/// How long a gateway waits for the file system.
const SESSION_TIMEOUT: Span = Span::secs(3);

/// How long a caller waits for a response at first. The time doubles with each retry, three times.
const RETRY: Span = Span::millis(250);

/// The file system's side. It gives each request a session, because the file system deduplicates
/// writes by client and sequence number.
#[derive(Clone, Debug, Default)]
pub(super) struct Gateway {
    /// The last operation of each session that is free.
    idle: Vec<OpId>,
    /// The caller of each operation in progress, with its tag and its start.
    pending: Map<OpId, (NodeId, u32, Instant)>,
}

impl Gateway {
    /// Returns the id under which the file system gets a request. A new session starts at a random
    /// id, so that it is not mistaken for a session of another process.
    pub(super) fn begin(&mut self, caller: NodeId, tag: u32, ctx: &mut Ctx<'_>) -> RequestId {
        let op = self.idle.pop().map(|last| OpId { seq: last.seq + 1, ..last }).unwrap_or_else(|| {
            let client = ClientId::at(ctx.rng().between(SESSIONS.0, SESSIONS.1) as usize);
            OpId { client, seq: ctx.rng().below(1 << 31) as u32 }
        });
        self.pending.insert(op, (caller, tag, ctx.monotonic()));
        RequestId { op, attempt: 1 }
    }

    pub(super) fn tick(&mut self, ctx: &Ctx<'_>) {
        self.pending.retain(|_, (.., start)| ctx.monotonic().since(*start) < SESSION_TIMEOUT);
    }

    /// Passes on the effects of the file system. A sync counts the effects that wait for it, but
    /// responses never do, so those can be dropped.
    #[inline(never)]
    pub(super) fn pass(&mut self, effects: &mut Vec<EffectOf<FileSystem>>, ctx: &mut Ctx<'_>) {
        ctx.pass(effects.drain(..).filter_map(|effect| {
            Some(match effect {
                Effect::Reply { to, ret } if to.op.client.index() as u64 >= SESSIONS.0 => {
                    let ((caller, tag, _), any::Ret::Files(ret)) = (self.pending.remove(&to.op)?, ret) else {
                        return None;
                    };
                    self.idle.push(to.op);
                    Effect::Send { to: caller, msg: Msg::FileResponse { tag, ret } }
                }
                // A metadata server rejects no operation on files.
                Effect::Reject { .. } => return None,
                other => other.map(Msg::Files, Timer::Files, |record| record, |_| Ret::Done),
            })
        }));
    }
}

/// The caller's side of one operation, which must be idempotent.
#[derive(Clone, Debug)]
pub(super) struct FileCall {
    /// A random number, which all retries share.
    tag: u32,
    op: files::Op,
    retries: usize,
    sent: Instant,
}

impl FileCall {
    /// Sends a request to a metadata server.
    pub(super) fn start(op: files::Op, server: NodeId, ctx: &mut Ctx<'_>) -> FileCall {
        let tag = ctx.rng().next() as u32;
        ctx.send(server, Msg::FileRequest { tag, op: op.clone() });
        FileCall { tag, op, retries: 0, sent: ctx.monotonic() }
    }

    /// Retries a request that has timed out. `server` chooses the server for the n-th retry.
    pub(super) fn tick(&mut self, server: impl FnOnce(usize) -> NodeId, ctx: &mut Ctx<'_>) {
        if ctx.monotonic().since(self.sent) >= RETRY.times(1 << self.retries.min(3)) {
            (self.retries, self.sent) = (self.retries + 1, ctx.monotonic());
            ctx.send(server(self.retries), Msg::FileRequest { tag: self.tag, op: self.op.clone() });
        }
    }

    /// Returns the result, if `msg` is the response to this call.
    pub(super) fn result<'a>(&self, msg: &'a Msg) -> Option<&'a files::Ret> {
        match msg {
            Msg::FileResponse { tag, ret } if *tag == self.tag => Some(ret),
            _ => None,
        }
    }
}
