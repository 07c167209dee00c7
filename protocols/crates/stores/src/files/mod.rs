//! A distributed file system: names on a Raft group, contents on chunk servers.
//!
//! Source: Ghemawat, Gobioff & Leung, "The Google File System", SOSP 2003. There, a write changes
//! chunks in place, and readers may see some of it. Here, contents never change: a write stores new
//! versions, and one entry of the log publishes them all. So each directory is linearizable.
//!
//! The first nodes have the names. A client asks one of them:
//!
//! 1. To write, the node lets the group *grant* new versions of the pieces. Nobody else can write
//!    to the file then.
//! 2. It sends the contents to chunk servers. Once each piece is on as many as there are to be
//!    copies, it lets the group *publish* the versions. This is when the write happens.
//! 3. To read, it lets the group *find* the versions, and asks chunk servers for exactly those. If
//!    none has them, they were replaced meanwhile, and it looks again.
//!
//! The leader of the group hears from every chunk server what it has. It lets servers copy what is
//! missing and remove what is over, and ends writes that were abandoned.
//!
//! The leader never deletes a version that is newer than those it has allocated, because it may
//! have been deposed, and its successor may have published that version.

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::Span;
use shaketable_sim::facts::{Milestone, VoterSet};
use shaketable_sim::spec::any::{self, Any};

pub mod bugs;
mod catalogue;
mod front;
mod hunt;
pub mod invariants;
mod milestones;
pub mod names;
pub mod rules;
mod server;
pub mod types;
mod upkeep;

pub use catalogue::{PARAMS, config, contradictions, descriptor, swarm};

use crate::host::layer::{Call, Layer, LayerCtx};
use crate::host::{self, Host};
use front::Front;
use names::{Names, Op, Ret};
use rules::Rules;
use server::Server;
use types::{Msg, Record};
use upkeep::Upkeep;

/// A node.
pub type FileSystem = Host<Part>;

/// The configuration of a node.
pub type Config = host::Config<Settings>;

/// The part of a node in the file system.
#[derive(Clone, Debug)]
pub enum Part {
    /// It has the names, and works for clients.
    Names(Box<(Front, Upkeep)>),
    /// It keeps contents.
    Server(Box<Server>),
}

/// The parameters of a file system.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// Number of nodes with the names.
    names: usize,
    /// Number of copies of each content.
    copies: usize,
    /// How often a server reports, and how often the leader looks at everything.
    report: Span,
    /// How long a server may be silent until its copies do not count.
    missing: Span,
    /// How long a node waits for chunk servers, or for another writer, until it tries again.
    retry: Span,
    /// How long a node tries.
    patience: Span,
    /// How long somebody may write to a file.
    abandoned: Span,
    rules: &'static dyn Rules,
}

/// The timers of a part.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// A server reports what it has.
    Report,
    /// The leader looks at everything.
    Patrol,
    /// It tries again what a client wants.
    Retry(RequestId),
    /// It has tried for long.
    Patience(RequestId),
}

type Ctx<'a, 'c> = LayerCtx<'a, 'c, Part>;

impl Layer for Part {
    type Config = Settings;
    type Store = Names;
    type Service = Any;
    type Msg = Msg;
    type Timer = Timer;
    type Record = Record;
    type Invariants = invariants::Copies;

    const MILESTONES: &'static [Milestone] = milestones::OF_NODES;

    /// Contents are written to as many servers as there are copies, and read from any of them.
    fn other_quorums(config: &Config, nodes: usize) -> Vec<VoterSet> {
        let Settings { names, copies, .. } = config.layer;
        let quorum = copies.max((nodes - names + 1).saturating_sub(copies));
        vec![VoterSet { members: NodeId::all(nodes).skip(names).collect(), quorum }]
    }

    /// The leader restores the replicas that a chunk server has lost.
    fn replaceable_disks(config: &Config, nodes: usize) -> Option<VoterSet> {
        let Settings { names, copies, .. } = config.layer;
        let quorum = (nodes - names + 1).saturating_sub(copies);
        Some(VoterSet { members: NodeId::all(nodes).skip(names).collect(), quorum })
    }

    fn boot(config: &Settings, records: Option<Vec<Record>>, ctx: &mut LayerCtx<'_, '_, Self>) -> Self {
        if ctx.groups().is_empty() {
            Part::Server(Box::new(Server::boot(*config, records, ctx)))
        } else {
            Part::Names(Box::new((Front::new(*config), Upkeep::new(*config, ctx))))
        }
    }

    fn direct(_: &any::Op, _: usize) -> Option<(usize, Op)> {
        None
    }

    fn answer(_: Ret) -> any::Ret {
        unreachable!("no client asks the group")
    }

    fn on_request(&mut self, id: RequestId, op: any::Op, ctx: &mut LayerCtx<'_, '_, Self>) {
        match (self, op) {
            (Part::Names(part), any::Op::Files(op)) => part.0.begin(id, op, ctx),
            (Part::Server(server), _) => {
                let other = (ctx.me().index() + id.attempt as usize) % server.config.names;
                ctx.reject(id, Some(NodeId::at(other)));
            }
            _ => ctx.reject(id, None),
        }
    }

    fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut LayerCtx<'_, '_, Self>) {
        match (self, msg) {
            (Part::Server(server), msg) => server.on_message(from, msg, ctx),
            (Part::Names(part), Msg::Stored(version)) => part.0.stored(from, version, ctx),
            (Part::Names(part), Msg::Fetched { version, content }) => part.0.fetched(from, version, content, ctx),
            (Part::Names(part), Msg::Report { turn, chunks }) => part.1.on_report(from, turn, chunks, ctx),
            _ => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut LayerCtx<'_, '_, Self>) {
        match (self, timer) {
            (Part::Server(server), _) => server.report(ctx),
            (Part::Names(part), Timer::Retry(id)) => part.0.retry(id, ctx),
            (Part::Names(part), Timer::Patience(id)) => part.0.give_up(id, ctx),
            (Part::Names(part), _) => part.1.patrol(ctx),
        }
    }

    fn on_return(&mut self, call: Call, ret: Ret, ctx: &mut LayerCtx<'_, '_, Self>) {
        if let Part::Names(part) = self {
            part.0.returned(call, ret, ctx);
        }
    }
}
