//! A server or an observer: it looks for a leader, follows one, or leads.

use std::mem;
use std::rc::Rc;

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::facts::{Observation, Role};
use shaketable_sim::node::Recovered;

mod election;
mod follower;
mod front;
mod leader;
mod primary;

use super::Ctx;
use super::config::Config;
use super::history::{History, Record};
use super::link::{self, Link};
use super::messages::{Durable, Frame, Msg, Packet, Status};
use super::types::{Epoch, Timer, Txn, Vote, Zxid};
use election::Election;
use follower::Follower;
use front::Front;
use leader::Leader;

#[derive(Clone)]
pub(super) struct Server {
    pub(super) replica: Replica,
    phase: Phase,
}

#[derive(Clone)]
enum Phase {
    Looking(Election),
    Following(Follower),
    Leading(Leader),
}

/// What a server has in every phase.
#[derive(Clone)]
pub(super) struct Replica {
    pub(super) config: Config,
    pub(super) history: History,
    me: NodeId,
    front: Front,
    /// The round of its last election. It grows whenever the server begins to look for a leader.
    round: u32,
    vote: Vote,
    /// The highest epoch that any follower has reported as accepted.
    highest: Epoch,
}

/// An error says why the server must look for a leader again.
type Step = Result<(), &'static str>;

impl Replica {
    /// Syncs, and then tells this server so.
    #[inline(never)]
    fn sync(&self, durable: Durable, ctx: &mut Ctx<'_>) {
        ctx.after_sync(|ctx| ctx.send(self.me, Msg::Synced { round: self.round, durable }));
    }

    /// Delivers the next transaction and returns it, if it is committed.
    fn deliver_next(&mut self, committed: Zxid, ctx: &mut Ctx<'_>) -> Option<Rc<Txn>> {
        let txn = self.history.deliver_next(committed, &self.config)?;
        self.front.on_delivery(&txn, &self.history.tree, ctx);
        Some(txn)
    }

    #[inline(never)]
    fn send_vote(&self, to: NodeId, status: Status, ctx: &mut Ctx<'_>) {
        ctx.send(to, Msg::Vote { round: self.round, vote: self.vote, status });
    }
}

impl Server {
    /// Returns `None` if the server has lost promises. An observer has made none, and begins anew.
    pub(super) fn boot(config: Config, disk: Recovered<Record>, ctx: &mut Ctx<'_>) -> Option<Server> {
        let me = ctx.me();
        let history = match History::recover(disk, &config, ctx) {
            Ok(history) => history,
            Err(why) => {
                ctx.note(why);
                if config.votes(me) {
                    return None;
                }
                let mut history = History::default();
                history.rewrite(ctx);
                history
            }
        };
        ctx.set_timer(Timer::Heartbeat, config.heartbeat);
        let vote = Vote { rank: history.rank(), leader: me };
        let mut replica = Replica { config, history, me, front: Front::new(config), round: 0, vote, highest: 0 };
        let phase = Phase::Looking(Election::begin(&mut replica, ctx));
        Some(Server { replica, phase })
    }

    /// Closes all links, and begins an election.
    pub(super) fn look(&mut self, why: &'static str, ctx: &mut Ctx<'_>) {
        ctx.note(why);
        self.replica.front.close(ctx);
        match &mut self.phase {
            Phase::Looking(election) => election.close(ctx),
            Phase::Following(follower) => follower.link.send(Packet::Close, ctx),
            Phase::Leading(leader) => leader.step_down(&mut self.replica, ctx),
        }
        self.phase = Phase::Looking(Election::begin(&mut self.replica, ctx));
    }

    fn look_if_failed(&mut self, step: Step, ctx: &mut Ctx<'_>) {
        if let Err(why) = step {
            self.look(why, ctx);
        }
    }

    pub(super) fn end_election(&mut self, ctx: &mut Ctx<'_>) {
        if matches!(&self.phase, Phase::Looking(election) if election.has_quorum(&self.replica)) {
            self.act_on_vote(ctx);
        }
    }

    /// Leads or follows, as its vote says.
    fn act_on_vote(&mut self, ctx: &mut Ctx<'_>) {
        let (Phase::Looking(election), replica) = (&mut self.phase, &mut self.replica) else { return };
        ctx.cancel_timer(Timer::Election);
        self.phase = if replica.vote.leader == replica.me {
            Phase::Leading(Leader::begin(mem::take(&mut election.early), replica, ctx))
        } else {
            election.close(ctx);
            Phase::Following(Follower::begin(replica, ctx))
        };
    }

    pub(super) fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_>) {
        let replica = &mut self.replica;
        match (msg, &mut self.phase) {
            (Msg::Frame(frame), _) if replica.config.is_agent(from) => self.on_agent(from, *frame, ctx),
            (Msg::Frame(frame), _) => {
                let step = self.on_frame(from, *frame, ctx);
                self.look_if_failed(step, ctx);
            }
            // Any server that says it leads will do: safety rests on discovery alone.
            (Msg::Vote { vote, status: Status::Leading, .. }, Phase::Looking(_)) => {
                replica.vote = vote;
                self.act_on_vote(ctx);
            }
            (Msg::Vote { round, vote, status }, Phase::Looking(election)) => {
                election.on_vote(from, round, vote, status, replica, ctx);
            }
            (Msg::Vote { status: Status::Looking, .. }, Phase::Following(_)) => {
                replica.send_vote(from, Status::Following, ctx)
            }
            (Msg::Vote { status: Status::Looking, .. }, Phase::Leading(_)) => {
                replica.send_vote(from, Status::Leading, ctx)
            }
            (Msg::Synced { round, .. }, _) if round != replica.round => {}
            (Msg::Synced { durable, .. }, Phase::Following(follower)) => follower.on_synced(durable, replica, ctx),
            (Msg::Synced { durable, .. }, Phase::Leading(leader)) => leader.on_synced(durable, replica, ctx),
            (Msg::Prepared, Phase::Leading(leader)) => leader.propose(replica, ctx),
            _ => {}
        }
    }

    #[inline(never)]
    fn on_frame(&mut self, from: NodeId, frame: Frame, ctx: &mut Ctx<'_>) -> Step {
        match (&mut self.phase, &frame.packet) {
            (Phase::Leading(leader), _) => return leader.on_frame(from, frame, &mut self.replica, ctx),
            (Phase::Following(follower), _) if follower.link.carries(from, &frame) => {
                return follower.on_frame(frame, &mut self.replica, ctx);
            }
            (Phase::Looking(election), &Packet::FollowerInfo { accepted }) => {
                election.early.push((Link::accept(from, frame.link), accepted));
            }
            (Phase::Looking(election), Packet::Close) => election.early.retain(|(link, _)| !link.carries(from, &frame)),
            _ => link::refuse(from, &frame, ctx),
        }
        Ok(())
    }

    fn on_agent(&mut self, agent: NodeId, frame: Frame, ctx: &mut Ctx<'_>) {
        if !self.serves() {
            return link::refuse(agent, &frame, ctx);
        }
        let (origin, replica) = ((agent, frame.link), &mut self.replica);
        let Some(request) = replica.front.on_frame(agent, frame, &replica.history.tree, ctx) else { return };
        match &mut self.phase {
            Phase::Following(follower) => follower.link.send(Packet::Forward { origin, request }, ctx),
            Phase::Leading(leader) => leader.on_request(origin, request, replica, ctx),
            Phase::Looking(_) => {}
        }
    }

    pub(super) fn on_connection(&mut self, peer: NodeId, up: bool, ctx: &mut Ctx<'_>) {
        let replica = &mut self.replica;
        if up {
            if matches!(self.phase, Phase::Looking(_)) && replica.config.votes(peer) {
                replica.send_vote(peer, Status::Looking, ctx);
            }
            return;
        }
        replica.front.disconnect(peer);
        let step = match &mut self.phase {
            Phase::Leading(leader) => leader.disconnect(peer, replica),
            _ if replica.vote.leader == peer => Err("the connection to its leader is lost"),
            _ => Ok(()),
        };
        self.look_if_failed(step, ctx);
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_>) {
        let replica = &mut self.replica;
        ctx.set_timer(Timer::Heartbeat, replica.config.heartbeat);
        replica.history.continue_snapshot(&replica.config, ctx);
        replica.front.tick(ctx);
        let step = match &mut self.phase {
            Phase::Looking(_) => return election::announce(replica, ctx),
            Phase::Following(follower) => follower.tick(replica, ctx),
            Phase::Leading(leader) => leader.tick(replica, ctx),
        };
        self.look_if_failed(step, ctx);
    }

    fn serves(&self) -> bool {
        match &self.phase {
            Phase::Looking(_) => false,
            Phase::Following(follower) => follower.serves,
            Phase::Leading(leader) => leader.is_established(),
        }
    }

    /// Sends a client to an agent that has a session.
    pub(super) fn redirect(&self, id: RequestId, ctx: &mut Ctx<'_>) {
        let agents: Vec<NodeId> = self.replica.history.tree.sessions().map(|(_, agent)| agent).collect();
        let hint = ctx.rng().pick(&agents).copied().filter(|_| self.serves());
        ctx.reject(id, hint);
    }

    pub(super) fn observe(&self) -> Observation {
        let Replica { config, history, me, vote, .. } = &self.replica;
        let role = match &self.phase {
            _ if !config.votes(*me) => Role::Learner,
            Phase::Following(_) => Role::Follower,
            Phase::Leading(leader) if leader.is_established() => Role::Leader,
            _ => Role::Candidate,
        };
        let (leader, applied) = (self.serves().then_some(vote.leader), history.tree.count);
        Observation { role, epoch: history.accepted.into(), leader, commit: applied, applied, reconfigurations: 0 }
    }

    pub(super) fn details(&self) -> Vec<(&'static str, String)> {
        let Replica { history, vote, .. } = &self.replica;
        let phase = match &self.phase {
            Phase::Looking(_) => "election",
            _ if self.serves() => "broadcast",
            _ => "recovery",
        };
        vec![
            ("phase", phase.to_owned()),
            ("vote", vote.leader.to_string()),
            ("history", history.rank().to_string()),
            ("delivered", history.tree.zxid.to_string()),
        ]
    }
}
