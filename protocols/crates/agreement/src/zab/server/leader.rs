//! The leader: it takes a quorum through discovery and synchronisation, and then broadcasts.
//!
//! Followers and observers, together its *learners*, may join at any time. Each goes through the
//! same [stages](Stage), and waits wherever the leader still waits for a quorum.

use std::mem;

use shaketable_protocols::shared::quorum;
use shaketable_sim::base::id::NodeId;

use super::primary::Primary;
use super::{Replica, Step};
use crate::zab::Ctx;
use crate::zab::history::Update;
use crate::zab::link::{self, Link};
use crate::zab::messages::{Durable, Frame, Origin, Packet, Request};
use crate::zab::types::{Epoch, Output, Stage, Zxid};

/// Number of timeouts that a leader has to become established.
const RECOVERY: u64 = 4;

#[derive(Clone)]
pub(super) struct Leader {
    /// It goes through the stages as its own follower.
    stage: Stage,
    /// The end of the durable part of its own log.
    durable: Zxid,
    learners: Vec<Learner>,
    ticks: u64,
    /// Exists once it is established.
    primary: Option<Primary>,
}

#[derive(Clone)]
struct Learner {
    link: Link,
    votes: bool,
    stage: Stage,
    /// Whether it has accepted the epoch from this leader first.
    promised: bool,
    /// The end of its own history; once it is synchronised, of what it has acknowledged.
    last: Zxid,
}

impl Leader {
    pub(super) fn begin(early: Vec<(Link, Epoch)>, replica: &mut Replica, ctx: &mut Ctx<'_>) -> Leader {
        let mut leader =
            Leader { stage: Stage::Joined, durable: Zxid::default(), learners: Vec::new(), ticks: 0, primary: None };
        for (link, accepted) in early {
            leader.admit(link, accepted, replica);
        }
        leader.advance(replica, ctx);
        leader
    }

    pub(super) fn is_established(&self) -> bool {
        self.primary.is_some()
    }

    fn admit(&mut self, link: Link, accepted: Epoch, replica: &mut Replica) {
        replica.highest = replica.highest.max(accepted);
        self.learners.retain(|learner| learner.link.peer != link.peer);
        let votes = replica.config.votes(link.peer);
        self.learners.push(Learner { link, votes, stage: Stage::Joined, promised: false, last: Zxid::default() });
    }

    #[inline(never)]
    pub(super) fn on_frame(&mut self, from: NodeId, frame: Frame, replica: &mut Replica, ctx: &mut Ctx<'_>) -> Step {
        let (epoch, rules) = (replica.history.accepted, replica.config.rules);
        if let Packet::FollowerInfo { accepted } = frame.packet {
            self.admit(Link::accept(from, frame.link), accepted, replica);
            if self.stage > Stage::Joined && accepted > epoch {
                return Err("a server has accepted a later epoch and can never follow it");
            }
            self.advance(replica, ctx);
            return Ok(());
        }
        let Some(learner) = self.learners.iter_mut().find(|learner| learner.link.carries(from, &frame)) else {
            link::refuse(from, &frame, ctx);
            return Ok(());
        };
        let Some(packet) = learner.link.receive(frame, ctx) else { return self.disconnect(from, replica) };
        match (packet, &mut self.primary) {
            (Packet::AckEpoch { before, rank }, _) => {
                if self.stage < Stage::Synchronising && !rules.may_lead(replica.history.rank(), rank) {
                    return Err("a follower has a more recent history");
                }
                (learner.stage, learner.promised, learner.last) =
                    (Stage::Promised, rules.is_promise(before, epoch), rank.last);
                self.advance(replica, ctx);
            }
            (Packet::AckLeader(last), _) => {
                (learner.stage, learner.last) = (Stage::Synchronised, last);
                self.advance(replica, ctx);
                self.commit(replica, ctx);
            }
            (Packet::Ack(last), _) => {
                learner.last = last;
                self.commit(replica, ctx);
            }
            (Packet::Forward { origin, request }, Some(primary)) => {
                if let Some((outcome, after)) = primary.on_request(origin.0, request, &mut replica.history, ctx) {
                    learner.link.send(Packet::Done { origin, outcome, after }, ctx);
                }
            }
            (Packet::Ping(heard), Some(primary)) => primary.renew(&heard),
            _ => {}
        }
        Ok(())
    }

    pub(super) fn on_synced(&mut self, durable: Durable, replica: &mut Replica, ctx: &mut Ctx<'_>) {
        match durable {
            Durable::EpochAfter(_) => self.stage = Stage::Promised,
            Durable::History(_) => self.stage = Stage::Synchronised,
            Durable::Log(last) => {
                self.durable = last;
                return self.commit(replica, ctx);
            }
        }
        self.advance(replica, ctx);
    }

    /// Returns whether the leader and these followers are a quorum.
    fn has_quorum(&self, replica: &Replica, counts: fn(&Learner) -> bool) -> bool {
        1 + self.learners.iter().filter(|learner| learner.votes && counts(learner)).count() >= replica.config.quorum()
    }

    /// Begins the next phase if a quorum has finished this one, and takes the learners along.
    fn advance(&mut self, replica: &mut Replica, ctx: &mut Ctx<'_>) {
        match self.stage {
            Stage::Joined if self.has_quorum(replica, |_| true) => {
                let before = replica.history.accepted;
                replica.history.accept(before.max(replica.highest) + 1, ctx);
                replica.sync(Durable::EpochAfter(before), ctx);
                self.stage = Stage::Told;
            }
            Stage::Promised if self.has_quorum(replica, |learner| learner.promised) => {
                replica.history.adopt(Update::default(), &replica.config, ctx);
                replica.sync(Durable::History(replica.history.last()), ctx);
                self.stage = Stage::Synchronising;
            }
            Stage::Synchronised if self.has_quorum(replica, |learner| learner.stage == Stage::Synchronised) => {
                let (epoch, last) = (replica.history.accepted, replica.history.last());
                replica.history.outputs.push(Output::Established { epoch, last });
                while replica.deliver_next(last, ctx).is_some() {}
                replica.history.outputs.push(Output::Ready);
                (self.stage, self.primary) = (Stage::Serving, Some(Primary::new(&replica.history.tree)));
            }
            _ => {}
        }
        for learner in &mut self.learners {
            learner.advance(self.stage, replica, ctx);
        }
    }

    /// Handles a request of one of its own agents.
    pub(super) fn on_request(&mut self, origin: Origin, request: Request, replica: &mut Replica, ctx: &mut Ctx<'_>) {
        if let Some(primary) = &mut self.primary
            && let Some((outcome, after)) = primary.on_request(origin.0, request, &mut replica.history, ctx)
        {
            replica.front.on_outcome(origin, outcome, after, &replica.history.tree, ctx);
        }
    }

    /// Logs and proposes the transactions that the primary has made.
    pub(super) fn propose(&mut self, replica: &mut Replica, ctx: &mut Ctx<'_>) {
        let Some(primary) = &mut self.primary else { return };
        for txn in mem::take(&mut primary.prepared) {
            replica.history.append(txn.clone(), ctx);
            for learner in &mut self.learners {
                if learner.votes && replica.config.rules.gets_proposals(learner.stage) {
                    learner.link.send(Packet::Propose(txn.clone()), ctx);
                }
            }
        }
        replica.sync(Durable::Log(replica.history.last()), ctx);
    }

    /// Commits the proposals that a quorum has made durable (Zab §IV, broadcast).
    fn commit(&mut self, replica: &mut Replica, ctx: &mut Ctx<'_>) {
        let epoch = replica.history.accepted;
        let logged = (0..self.learners.len() + 1).map(|place| match self.learners.get(place) {
            Some(learner) if learner.votes && learner.stage == Stage::Serving => learner.last,
            Some(_) => Zxid::default(),
            None => self.durable,
        });
        let counters = logged.map(|last| if last.epoch == epoch { last.counter.into() } else { 0 });
        let Some(counter @ 1..) = quorum::reached(counters, replica.config.quorum()) else { return };
        while let Some(txn) = replica.deliver_next(Zxid { epoch, counter: counter as u32 }, ctx) {
            for learner in &mut self.learners {
                if learner.votes && learner.stage == Stage::Serving {
                    learner.link.send(Packet::Commit(txn.zxid), ctx);
                } else if !learner.votes && learner.stage >= Stage::Synchronising {
                    learner.link.send(Packet::Inform(txn.clone()), ctx);
                }
            }
        }
    }

    pub(super) fn tick(&mut self, replica: &mut Replica, ctx: &mut Ctx<'_>) -> Step {
        self.ticks += 1;
        self.learners.retain_mut(|learner| learner.link.tick(replica.config.timeout, ctx));
        self.check_quorum(replica)?;
        for learner in &mut self.learners {
            learner.link.send(Packet::Ping(Vec::new()), ctx);
        }
        match &mut self.primary {
            Some(primary) => {
                primary.renew(&replica.front.take_heard());
                if self.ticks.is_multiple_of(replica.config.expiry) {
                    primary.expire(&mut replica.history, ctx);
                }
            }
            None if self.ticks > RECOVERY * replica.config.timeout => {
                return Err("no quorum acknowledged it in time");
            }
            None => {}
        }
        Ok(())
    }

    pub(super) fn disconnect(&mut self, peer: NodeId, replica: &Replica) -> Step {
        self.learners.retain(|learner| learner.link.peer != peer);
        self.check_quorum(replica)
    }

    /// The first followers have one timeout to join. After that, a quorum must stay.
    fn check_quorum(&self, replica: &Replica) -> Step {
        let waits = self.stage == Stage::Joined && self.ticks <= replica.config.timeout;
        if waits || self.has_quorum(replica, |_| true) { Ok(()) } else { Err("it has lost its quorum of followers") }
    }

    pub(super) fn step_down(&mut self, replica: &mut Replica, ctx: &mut Ctx<'_>) {
        self.learners.iter_mut().for_each(|learner| learner.link.send(Packet::Close, ctx));
        if let Some(primary) = self.primary.take().filter(|_| !replica.config.rules.discards_future_state()) {
            replica.history.tree.paths = primary.future.paths;
        }
    }
}

impl Learner {
    /// Sends what the learner waits for, if the leader has come that far. An observer is sent only
    /// what is committed, so it waits until the leader is established.
    fn advance(&mut self, leader: Stage, replica: &Replica, ctx: &mut Ctx<'_>) {
        let Replica { config, history, .. } = replica;
        let (epoch, committed) = (history.accepted, history.tree.zxid);
        let (stage, packet) = match self.stage {
            _ if leader <= self.stage || (!self.votes && leader < Stage::Serving) => return,
            Stage::Joined => (Stage::Told, Packet::LeaderInfo { epoch }),
            Stage::Promised => {
                let until = if self.votes { history.last() } else { committed };
                for packet in history.updates(self.last, until, config, ctx) {
                    self.link.send(packet, ctx);
                }
                (Stage::Synchronising, Packet::NewLeader { epoch })
            }
            Stage::Synchronised => (Stage::Serving, Packet::UpToDate(config.rules.up_to_date(self.last, committed))),
            _ => return,
        };
        self.stage = stage;
        self.link.send(packet, ctx);
    }
}
