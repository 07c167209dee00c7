//! Reads the output of a job for a client: waits for the manifest, then downloads the files that it
//! lists.

use shaketable_protocols::raft::Raft;
use shaketable_sim::base::id::{ClientId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::spec::files::{self, Action, Name};
use shaketable_stores::files::names::Names;

use super::Ctx;
use super::file_access::FileCall;
use super::jobs::{Counts, JobId, Ret};
use super::messages::Msg;

/// How long a read continues after the client's last request.
const READ_TIMEOUT: Span = Span::secs(3);

/// The latest read of each client.
#[derive(Clone, Debug, Default)]
pub(super) struct Readers(Map<ClientId, Read>);

#[derive(Clone, Debug)]
struct Read {
    id: RequestId,
    requested: Instant,
    job: JobId,
    /// `None` while it waits to list the directory again.
    call: Option<FileCall>,
    /// Once the manifest is read: the files that are left, and the sum of the others.
    parts: Option<(Vec<Name>, Counts)>,
}

impl Read {
    fn request(&mut self, action: Action, ctx: &mut Ctx<'_>) {
        self.call = Some(FileCall::start(self.job.op(action), ctx.me(), ctx));
    }

    /// Takes the next step. Returns the result if the read is finished.
    fn on_result(&mut self, ret: &files::Ret, ctx: &mut Ctx<'_>) -> Option<Option<Counts>> {
        self.call = None;
        match (ret, self.parts.take()) {
            (files::Ret::Names(names), _) if !names.contains(&self.job.input()) => return Some(None),
            (files::Ret::Names(names), _) if names.contains(&self.job.manifest()) => {
                self.request(Action::Download(self.job.manifest()), ctx);
            }
            (files::Ret::Contents(Some(pieces)), parts) => {
                let (mut left, sum) = match parts {
                    None => (pieces.to_vec(), Counts::default()),
                    Some((left, sum)) => (left, Counts::sum(pieces.iter().copied().map(Counts::decode).chain([sum]))),
                };
                let Some(part) = left.pop() else { return Some(Some(sum)) };
                self.request(Action::Download(part), ctx);
                self.parts = Some((left, sum));
            }
            // The job is still running, or is being deleted.
            _ => {}
        }
        None
    }
}

impl Readers {
    pub(super) fn begin(&mut self, id: RequestId, job: JobId, ctx: &mut Ctx<'_>) {
        match self.0.get_mut(&id.op.client) {
            Some(read) if read.id.op == id.op => (read.id, read.requested) = (read.id.max(id), ctx.monotonic()),
            Some(read) if read.id.op.seq > id.op.seq => {}
            _ => {
                let mut read = Read { id, requested: ctx.monotonic(), job, call: None, parts: None };
                read.request(Action::List, ctx);
                self.0.insert(id.op.client, read);
            }
        }
    }

    /// `namespace` is this node's replica. It may be stale, so it only says when to list again.
    pub(super) fn tick(&mut self, namespace: &Raft<Names>, ctx: &mut Ctx<'_>) {
        let me = ctx.me();
        self.0.retain(|_, read| ctx.monotonic().since(read.requested) < READ_TIMEOUT);
        for read in self.0.values_mut() {
            let is_running = read.job.has(read.job.input(), namespace) && !read.job.has(read.job.manifest(), namespace);
            match &mut read.call {
                Some(call) => call.tick(|_| me, ctx),
                None if is_running => {}
                None => read.request(Action::List, ctx),
            }
        }
    }

    pub(super) fn on_message(&mut self, msg: &Msg, ctx: &mut Ctx<'_>) {
        self.0.retain(|_, read| {
            let output = read.call.as_ref().and_then(|call| call.result(msg)).and_then(|ret| read.on_result(ret, ctx));
            output.inspect(|counts| ctx.reply(read.id, Ret::Output(*counts))).is_none()
        });
    }
}
