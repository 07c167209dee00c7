//! An agent: the client library. It keeps a session at some server, and moves it when that fails.
//!
//! It stores nothing: an agent that restarts opens a new session.

use std::mem;

use shaketable_protocols::shared::node_set::NodeSet;
use shaketable_sim::base::id::{ClientId, Key, NodeId, OpId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::{Any, Op};

use super::config::{Config, Reads};
use super::content::Content;
use super::link::{self, Link};
use super::messages::{Frame, Packet};
use super::types::{Output, Session, Timer, Zxid};
use super::{Ctx, milestones};

#[derive(Clone)]
pub(super) struct Agent {
    config: Config,
    /// The nodes to which there is a connection.
    reachable: NodeSet,
    /// The index of the server to try next.
    next: usize,
    link: Option<Link>,
    /// Whether the server of the link has taken the session.
    connected: bool,
    session: Option<Session>,
    /// The last transaction that the latest answer reflects.
    seen: Zxid,
    /// The entries that it watches, as it has read them.
    cache: Map<Key, Content>,
    /// The latest unanswered request of each client.
    pending: Map<ClientId, (RequestId, Op)>,
    pub(super) outputs: Vec<Output>,
}

impl Agent {
    pub(super) fn boot(config: Config, ctx: &mut Ctx<'_>) -> Agent {
        ctx.set_timer(Timer::Heartbeat, config.heartbeat.times(2));
        Agent {
            config,
            reachable: NodeSet::default(),
            next: ctx.me().index(),
            link: None,
            connected: false,
            session: None,
            seen: Zxid::default(),
            cache: Map::new(),
            pending: Map::new(),
            outputs: Vec::new(),
        }
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_>) {
        ctx.set_timer(Timer::Heartbeat, self.config.heartbeat);
        if let Some(link) = &mut self.link
            && link.tick(self.config.timeout, ctx)
        {
            link.send(Packet::Ping(Vec::new()), ctx);
        } else {
            self.connect(ctx);
        }
    }

    /// Tries the next server in turn. Those without a connection are skipped, unless all are.
    fn connect(&mut self, ctx: &mut Ctx<'_>) {
        let replicas = self.config.replicas();
        let in_turn = |step| NodeId::at((self.next + step) % replicas);
        let server = (0..replicas).map(in_turn).find(|server| self.reachable.contains(*server)).unwrap_or(in_turn(0));
        let watches = self.cache.iter().map(|(key, state)| (*key, state.exists())).collect();
        let first = Packet::Connect { session: self.session, seen: self.seen, watches };
        (self.link, self.connected, self.next) = (Some(Link::open(server, first, ctx)), false, server.index() + 1);
    }

    pub(super) fn on_connection(&mut self, peer: NodeId, up: bool) {
        if up {
            self.reachable.insert(peer);
        } else {
            self.reachable.remove(peer);
            self.link.take_if(|link| link.peer == peer);
        }
    }

    pub(super) fn on_request(&mut self, id: RequestId, op: Op, ctx: &mut Ctx<'_>) {
        let Some(link) = self.link.as_mut().filter(|_| self.connected) else { return ctx.reject(id, None) };
        let key = Any::key(&op);
        if let Some(state) = self.cache.get(&key).filter(|_| Any::is_read(&op)) {
            self.outputs.push(Output::Read { id: id.op, key, state: state.clone(), at: self.seen, watch: false });
            ctx.reply(id, state.clone().apply(&op));
        } else if self.pending.get(&id.op.client).is_none_or(|(latest, _)| latest.op < id.op) {
            link.send(Packet::Ask { id: id.op, op: op.clone() }, ctx);
            self.pending.insert(id.op.client, (id, op));
        }
    }

    #[inline(never)]
    pub(super) fn on_frame(&mut self, from: NodeId, frame: Frame, ctx: &mut Ctx<'_>) {
        let Some(link) = self.link.as_mut().filter(|link| link.carries(from, &frame)) else {
            return link::refuse(from, &frame, ctx);
        };
        match link.receive(frame, ctx) {
            None => self.link = None,
            Some(Packet::Connected { session, at }) => {
                if self.session.replace(session).is_some() {
                    ctx.reached(milestones::RESUMED);
                }
                (self.connected, self.seen) = (true, at);
                self.outputs.push(Output::Connected(at));
                for (id, op) in self.pending.values() {
                    link.send(Packet::Ask { id: id.op, op: op.clone() }, ctx);
                }
            }
            Some(Packet::Expired) => {
                (self.link, self.session) = (None, None);
                self.outputs.extend(mem::take(&mut self.cache).keys().copied().map(Output::Notified));
            }
            Some(Packet::Event(key)) => {
                self.cache.remove(&key);
                self.outputs.push(Output::Notified(key));
            }
            Some(Packet::Written { id, ret, at }) => {
                self.seen = at;
                self.outputs.push(Output::Written { id, ret: ret.clone(), at });
                if let Some((request, _)) = self.take_pending(id) {
                    ctx.reply(request, ret);
                }
            }
            Some(Packet::Data { id, key, mut state, at }) => {
                let watch = self.config.reads == Reads::Watch;
                self.seen = at;
                self.outputs.push(Output::Read { id, key, state: state.clone(), at, watch });
                if let Some((request, op)) = self.take_pending(id) {
                    ctx.reply(request, state.apply(&op));
                }
                if watch {
                    self.cache.insert(key, state);
                }
            }
            Some(_) => {}
        }
    }

    fn take_pending(&mut self, id: OpId) -> Option<(RequestId, Op)> {
        self.pending.get(&id.client).filter(|(request, _)| request.op == id)?;
        self.pending.remove(&id.client)
    }

    pub(super) fn details(&self) -> Vec<(&'static str, String)> {
        let server = self.link.as_ref().filter(|_| self.connected).map(|link| link.peer.to_string());
        vec![
            ("session", self.session.map_or("none".to_owned(), |session| session.to_string())),
            ("server", server.unwrap_or("none".to_owned())),
            ("seen", self.seen.to_string()),
            ("watches", format!("{:?}", self.cache.keys().collect::<Vec<_>>())),
        ]
    }
}
