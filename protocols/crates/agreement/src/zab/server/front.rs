//! What a server does for its agents: it answers reads, keeps watches, and holds each outcome back
//! until its own tree has come that far (Hunt et al. §4.4).

use std::collections::VecDeque;
use std::mem;

use shaketable_protocols::shared::coordination::Watches;
use shaketable_sim::base::id::{Key, NodeId, OpId};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::Any;

use crate::zab::config::{Config, Reads};
use crate::zab::link::{self, Link};
use crate::zab::messages::{Frame, Origin, Outcome, Packet, Request};
use crate::zab::tree::{Path, Tree};
use crate::zab::types::{Change, Session, Txn, Zxid};
use crate::zab::{Ctx, milestones};

#[derive(Clone)]
pub(super) struct Front {
    config: Config,
    connections: Vec<Connection>,
    /// Outcomes, in the order of the transactions that they wait for.
    waiting: VecDeque<(Zxid, Origin, Outcome)>,
}

#[derive(Clone)]
struct Connection {
    link: Link,
    /// `None` until the leader has confirmed the session.
    session: Option<Session>,
    /// Whether the agent has sent anything since the leader was last told.
    heard: bool,
    /// They need no zxid: each is as recent as the tree.
    watches: Watches<Key, ()>,
}

impl Front {
    pub(super) fn new(config: Config) -> Front {
        Front { config, connections: Vec::new(), waiting: VecDeque::new() }
    }

    /// Handles a frame of an agent. Returns what the leader must decide, if anything.
    #[inline(never)]
    pub(super) fn on_frame(&mut self, agent: NodeId, frame: Frame, tree: &Tree, ctx: &mut Ctx<'_>) -> Option<Request> {
        if let Packet::Connect { session, seen, watches } = &frame.packet {
            if self.config.rules.takes_session(tree.zxid, *seen) {
                self.connect(Link::accept(agent, frame.link), *seen, watches, tree, ctx);
                return Some(session.map_or(Request::Open, Request::Resume));
            }
            ctx.reached(milestones::REFUSED);
        }
        let Some(connection) = self.connections.iter_mut().find(|known| known.link.carries(agent, &frame)) else {
            link::refuse(agent, &frame, ctx);
            return None;
        };
        connection.heard = true;
        match connection.link.receive(frame, ctx) {
            None => self.disconnect(agent),
            Some(Packet::Ask { id, op }) if Any::is_read(&op) && self.config.reads != Reads::Sync => {
                if self.config.reads == Reads::Watch {
                    connection.watches.set(Any::key(&op), ());
                }
                connection.link.send(data(id, Any::key(&op), tree), ctx);
            }
            Some(Packet::Ask { id, op }) => return Some(Request::Operation(connection.session?, id, op)),
            Some(_) => connection.link.send(Packet::Ping(Vec::new()), ctx),
        }
        None
    }

    fn connect(&mut self, link: Link, seen: Zxid, watches: &[(Key, bool)], tree: &Tree, ctx: &mut Ctx<'_>) {
        self.disconnect(link.peer);
        let mut connection = Connection { link, session: None, heard: true, watches: Watches::new() };
        for &(key, existed) in watches {
            if self.config.rules.has_missed(existed, tree.modified(Path::Entry(key)), seen) {
                connection.link.send(Packet::Event(key), ctx);
                ctx.reached(milestones::MISSED);
            } else {
                connection.watches.set(key, ());
            }
        }
        self.connections.push(connection);
    }

    pub(super) fn on_outcome(&mut self, origin: Origin, outcome: Outcome, after: Zxid, tree: &Tree, ctx: &mut Ctx<'_>) {
        if after > tree.zxid {
            return self.waiting.push_back((after, origin, outcome));
        }
        let Some(connection) = self.connections.iter_mut().find(|known| (known.link.peer, known.link.id) == origin)
        else {
            return;
        };
        let packet = match outcome {
            Outcome::Valid(session) => {
                connection.session = Some(session);
                Packet::Connected { session, at: tree.zxid }
            }
            Outcome::Expired => Packet::Expired,
            Outcome::Written(id, ret) => Packet::Written { id, ret, at: tree.zxid },
            Outcome::Synced(id, key) => data(id, key, tree),
        };
        connection.link.send(packet, ctx);
    }

    /// Fires the watches of a transaction, before any answer that reflects it.
    pub(super) fn on_delivery(&mut self, txn: &Txn, tree: &Tree, ctx: &mut Ctx<'_>) {
        for connection in &mut self.connections {
            match &txn.change {
                Change::Write { op, state: Some(_), .. } => {
                    for (key, ()) in connection.watches.fire(|key, ()| (key == Any::key(op)).then_some(())) {
                        connection.link.send(Packet::Event(key), ctx);
                        ctx.reached(milestones::FIRED);
                    }
                }
                Change::Close(session) if connection.session == Some(*session) => {
                    connection.link.send(Packet::Expired, ctx)
                }
                _ => {}
            }
        }
        while self.waiting.front().is_some_and(|(after, ..)| *after <= tree.zxid)
            && let Some((after, origin, outcome)) = self.waiting.pop_front()
        {
            self.on_outcome(origin, outcome, after, tree, ctx);
        }
    }

    /// Returns the sessions that were heard from since the last call.
    pub(super) fn take_heard(&mut self) -> Vec<Session> {
        self.connections.iter_mut().filter_map(|known| known.session.filter(|_| mem::take(&mut known.heard))).collect()
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_>) {
        self.connections.retain_mut(|known| known.link.tick(self.config.timeout, ctx));
    }

    pub(super) fn disconnect(&mut self, agent: NodeId) {
        self.connections.retain(|known| known.link.peer != agent);
    }

    /// Ends all links. The outcomes that wait may never become true.
    pub(super) fn close(&mut self, ctx: &mut Ctx<'_>) {
        self.connections.iter_mut().for_each(|known| known.link.send(Packet::Close, ctx));
        *self = Front::new(self.config);
    }
}

fn data(id: OpId, key: Key, tree: &Tree) -> Packet {
    Packet::Data { id, key, state: tree.state(key), at: tree.zxid }
}
