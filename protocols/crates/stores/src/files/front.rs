//! What a node with names does for clients: it asks the group who may write and what a file
//! consists of, and chunk servers for contents.

use std::collections::BTreeSet;

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::any;
use shaketable_sim::spec::files::{self, Action, Name};

use super::names::{Extent, Op, Ret, Step};
use super::types::{Chunk, Msg, Version};
use super::{Ctx, Settings, Timer, milestones};
use crate::host::layer::Call;

/// The work for clients.
#[derive(Clone, Debug)]
pub struct Front {
    config: Settings,
    work: Map<RequestId, Work>,
    /// Whom the answer of the group is for.
    calls: Map<Call, RequestId>,
}

/// An operation of a client.
#[derive(Clone, Debug)]
struct Work {
    op: files::Op,
    stage: Stage,
    /// How often it has waited in vain for chunk servers.
    tries: usize,
}

#[derive(Clone, Debug)]
enum Stage {
    /// The group is asked.
    Asking,
    /// Contents are sent to chunk servers, which confirm them.
    Storing(Vec<Sent>),
    /// The group is asked to publish these versions.
    Publishing(Vec<Version>),
    /// Chunk servers are asked for contents.
    Fetching(Vec<Fetched>),
}

/// A content that is to be stored.
#[derive(Clone, Debug)]
struct Sent {
    version: Version,
    content: u64,
    stored: BTreeSet<NodeId>,
}

/// A content that is asked for.
#[derive(Clone, Debug)]
struct Fetched {
    version: Version,
    content: Option<u64>,
    /// The servers that do not have it.
    lack: BTreeSet<NodeId>,
}

/// Returns the chunk servers, in the order in which they are asked to keep a chunk, and for its
/// contents.
pub(super) fn places(chunk: Chunk, names: usize, nodes: usize) -> impl Iterator<Item = NodeId> + Clone {
    let servers = nodes - names;
    (0..servers).map(move |next| NodeId::at(names + (chunk.number as usize + next) % servers))
}

impl Front {
    pub(super) fn new(config: Settings) -> Front {
        Front { config, work: Map::new(), calls: Map::new() }
    }

    pub(super) fn begin(&mut self, id: RequestId, op: files::Op, ctx: &mut Ctx<'_, '_>) {
        if self.work.contains_key(&id) {
            return; // A copy.
        }
        ctx.set_timer(Timer::Patience(id), self.config.patience);
        self.work.insert(id, Work { op, stage: Stage::Asking, tries: 0 });
        self.ask(id, ctx);
    }

    /// Asks the group what is to be done, or does it there.
    fn ask(&mut self, id: RequestId, ctx: &mut Ctx<'_, '_>) {
        let Some(work) = self.work.get_mut(&id) else { return };
        work.stage = Stage::Asking;
        let place = |piece: u64| (piece as usize).wrapping_sub(1);
        let step = match &*work.op.action {
            Action::Create(name) => Step::Create(id.op, *name),
            Action::Delete(name) => Step::Delete(id.op, *name),
            Action::List => Step::List,
            Action::Read(name, _) | Action::Download(name) => Step::Find(*name),
            Action::Upload(name, contents) => Step::Grant { id, name: *name, extent: Extent::Whole(contents.len()) },
            Action::Update(name, piece, _) => Step::Grant { id, name: *name, extent: Extent::Piece(place(*piece)) },
        };
        self.call(id, step, ctx);
    }

    fn call(&mut self, id: RequestId, step: Step, ctx: &mut Ctx<'_, '_>) {
        let Some(work) = self.work.get(&id) else { return };
        let call = ctx.call(0, Op::new(work.op.key, step, self.config.rules));
        self.calls.insert(call, id);
    }

    /// The group has answered.
    pub(super) fn returned(&mut self, call: Call, ret: Ret, ctx: &mut Ctx<'_, '_>) {
        let Some(id) = self.calls.remove(&call) else { return };
        let Some(work) = self.work.get_mut(&id) else { return };
        match (ret, &work.stage) {
            (Ret::Done(ret), _) => self.answer(id, ret, ctx),
            (Ret::Busy, _) => ctx.set_timer(Timer::Retry(id), self.config.retry),
            (Ret::Over, Stage::Publishing(_)) => self.ask(id, ctx), // Somebody has ended the grant.
            (Ret::Over, _) => self.end(id, ctx),                    // Nobody waits for the answer.
            (Ret::Granted(versions), _) => self.store(id, versions, ctx),
            (Ret::Found(versions), _) => self.fetch(id, versions, ctx),
        }
    }

    fn answer(&mut self, id: RequestId, ret: files::Ret, ctx: &mut Ctx<'_, '_>) {
        self.end(id, ctx);
        ctx.reply(id, any::Ret::Files(ret));
    }

    fn end(&mut self, id: RequestId, ctx: &mut Ctx<'_, '_>) {
        self.work.remove(&id);
        ctx.cancel_timer(Timer::Patience(id));
        ctx.cancel_timer(Timer::Retry(id));
    }

    /// Sends contents to as many servers as there are to be copies.
    fn store(&mut self, id: RequestId, versions: Vec<Version>, ctx: &mut Ctx<'_, '_>) {
        let Some(work) = self.work.get_mut(&id) else { return };
        let contents = match &*work.op.action {
            Action::Upload(_, contents) => contents.as_slice(),
            Action::Update(_, _, content) => std::slice::from_ref(content),
            _ => &[],
        };
        let sent = |(version, content): (Version, &u64)| Sent { version, content: *content, stored: BTreeSet::new() };
        work.stage = Stage::Storing(versions.into_iter().zip(contents).map(sent).collect());
        self.send_contents(id, ctx);
        self.publish_if_stored(id, ctx);
    }

    /// Sends contents to the servers that have not confirmed them. With every try it is one server
    /// more.
    fn send_contents(&self, id: RequestId, ctx: &mut Ctx<'_, '_>) {
        let Some(Work { stage: Stage::Storing(sent), tries, .. }) = self.work.get(&id) else { return };
        for Sent { version, content, stored } in sent {
            let places = places(version.chunk, self.config.names, ctx.nodes()).take(self.config.copies + tries);
            for server in places.filter(|server| !stored.contains(server)) {
                ctx.send(server, Msg::Store { version: *version, content: *content });
            }
        }
        ctx.set_timer(Timer::Retry(id), self.config.retry);
    }

    /// A server has stored a version.
    pub(super) fn stored(&mut self, server: NodeId, version: Version, ctx: &mut Ctx<'_, '_>) {
        let writer = self.work.iter_mut().find_map(|(id, work)| match &mut work.stage {
            Stage::Storing(sent) => Some((*id, sent.iter_mut().find(|sent| sent.version == version)?)),
            _ => None,
        });
        if let Some((id, sent)) = writer {
            sent.stored.insert(server);
            self.publish_if_stored(id, ctx);
        }
    }

    fn publish_if_stored(&mut self, id: RequestId, ctx: &mut Ctx<'_, '_>) {
        let Some(Work { op, stage, .. }) = self.work.get_mut(&id) else { return };
        let Stage::Storing(sent) = stage else { return };
        let is_stored = |sent: &Sent| self.config.rules.is_stored(sent.stored.len(), self.config.copies);
        if let (true, Some(name)) = (sent.iter().all(is_stored), written(&op.action)) {
            let versions: Vec<Version> = sent.iter().map(|sent| sent.version).collect();
            *stage = Stage::Publishing(versions.clone());
            ctx.cancel_timer(Timer::Retry(id));
            self.call(id, Step::Settle { id, name, publish: Some(versions) }, ctx);
        }
    }

    /// Asks servers for the contents of a file that consists of these versions.
    fn fetch(&mut self, id: RequestId, versions: Option<Vec<Version>>, ctx: &mut Ctx<'_, '_>) {
        let Some(work) = self.work.get_mut(&id) else { return };
        let versions = match &*work.op.action {
            Action::Read(_, piece) => {
                let place = (*piece as usize).wrapping_sub(1);
                versions.and_then(|versions| versions.get(place).copied()).map(|version| vec![version])
            }
            _ => versions,
        };
        let Some(versions) = versions else { return self.answer_contents(id, None, ctx) };
        let fetched = |version| Fetched { version, content: None, lack: BTreeSet::new() };
        let tries = work.tries;
        work.stage = Stage::Fetching(versions.iter().copied().map(fetched).collect());
        for version in versions {
            // A server that did not answer the last time is asked last now.
            let mut places = places(version.chunk, self.config.names, ctx.nodes()).cycle().skip(tries);
            places.next().into_iter().for_each(|server| ctx.send(server, Msg::Fetch(version)));
        }
        // A retry discards late responses, so the wait must come to exceed any round trip.
        ctx.set_timer(Timer::Retry(id), self.config.retry.times(1 << tries.min(10)));
        self.answer_if_fetched(id, ctx);
    }

    /// A server has sent the content of a version, or does not have it.
    pub(super) fn fetched(&mut self, server: NodeId, version: Version, content: Option<u64>, ctx: &mut Ctx<'_, '_>) {
        let all = ctx.nodes() - self.config.names;
        let mut readers = Vec::new();
        for (id, work) in self.work.iter_mut() {
            let Stage::Fetching(pieces) = &mut work.stage else { continue };
            let Some(piece) = pieces.iter_mut().find(|piece| piece.version == version && piece.content.is_none())
            else {
                continue;
            };
            piece.content = content;
            if content.is_none() {
                piece.lack.insert(server);
                let mut others = places(version.chunk, self.config.names, ctx.nodes());
                if let Some(other) = others.find(|other| !piece.lack.contains(other)) {
                    ctx.send(other, Msg::Fetch(version));
                }
            }
            readers.push((*id, piece.lack.len() == all));
        }
        for (id, nobody_has_it) in readers {
            if !nobody_has_it {
                self.answer_if_fetched(id, ctx);
            } else if self.config.rules.looks_again() {
                ctx.reached(milestones::LOOKED_AGAIN);
                self.ask(id, ctx);
            } else {
                self.answer_contents(id, None, ctx);
            }
        }
    }

    fn answer_if_fetched(&mut self, id: RequestId, ctx: &mut Ctx<'_, '_>) {
        let Some(Work { stage: Stage::Fetching(pieces), .. }) = self.work.get(&id) else { return };
        let contents: Option<Vec<u64>> = pieces.iter().map(|piece| piece.content).collect();
        if contents.is_some() {
            self.answer_contents(id, contents, ctx);
        }
    }

    fn answer_contents(&mut self, id: RequestId, contents: Option<Vec<u64>>, ctx: &mut Ctx<'_, '_>) {
        let Some(work) = self.work.get(&id) else { return };
        let ret = match &*work.op.action {
            Action::Read(..) => files::Ret::Piece(contents.and_then(|contents| contents.first().copied())),
            _ => files::Ret::Contents(contents.map(Box::new)),
        };
        self.answer(id, ret, ctx);
    }

    /// Chunk servers have not answered, or somebody else writes to the file.
    pub(super) fn retry(&mut self, id: RequestId, ctx: &mut Ctx<'_, '_>) {
        let Some(work) = self.work.get_mut(&id) else { return };
        if ctx.host().has_backlog() && matches!(work.stage, Stage::Storing(_)) {
            return ctx.set_timer(Timer::Retry(id), self.config.retry);
        }
        work.tries += usize::from(!matches!(work.stage, Stage::Asking));
        match work.stage {
            Stage::Storing(_) => self.send_contents(id, ctx),
            _ => self.ask(id, ctx),
        }
    }

    /// It has tried for long. The client asks another node, if it still waits. What was stored and
    /// is not to be published is removed.
    pub(super) fn give_up(&mut self, id: RequestId, ctx: &mut Ctx<'_, '_>) {
        let Some(Work { op, stage, .. }) = self.work.get(&id) else { return };
        let (versions, publishing) = match stage {
            Stage::Storing(sent) => (sent.iter().map(|sent| sent.version).collect(), false),
            Stage::Publishing(versions) => (versions.clone(), true),
            Stage::Asking | Stage::Fetching(_) => (Vec::new(), false),
        };
        if let Some(name) = written(&op.action).filter(|_| self.config.rules.may_clean_up(publishing)) {
            self.call(id, Step::Settle { id, name, publish: None }, ctx);
            if !versions.is_empty() {
                let servers = NodeId::all(ctx.nodes()).skip(self.config.names);
                servers.for_each(|server| ctx.send(server, Msg::Remove(versions.clone())));
            }
        }
        self.end(id, ctx);
    }
}

/// Returns the file whose contents an operation writes.
fn written(action: &Action) -> Option<Name> {
    match action {
        Action::Upload(name, _) | Action::Update(name, ..) => Some(*name),
        _ => None,
    }
}
