//! Failure detection: nodes probe each other, and exchange what they have found.
//!
//! Das, Gupta & Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process Group
//! Membership Protocol", DSN 2002; Dynamo §4.8. If a node does not answer, others probe it once
//! more. Then it is suspected, and after a while declared dead, unless it refutes that.
//!
//! Deviations from SWIM:
//! - Clusters are small, so every message carries all that its sender knows of all nodes (SWIM §4.1
//!   carries some of it at a time).
//! - Dead nodes are probed as well, since they may come back: only an operator takes a node out of
//!   the ring (Dynamo §4.8.1). So dead nodes may refute, which in SWIM only suspected ones may.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

pub use super::rules::{Health, Status};
use super::types::{Msg, Timer};
pub use super::types::{News, Probe};
use super::{Dynamo, milestones};

/// Number of other nodes that are asked to probe a node that does not answer (SWIM's k).
const HELPERS: usize = 2;

/// A node's state of the failure detector.
#[derive(Clone, Debug)]
pub(super) struct Swim {
    statuses: Vec<Status>,
    /// The nodes to be probed next, from the end: each node once, and then all again in another
    /// order (SWIM §4.3).
    turns: Vec<NodeId>,
    probes: Map<Probe, Probing>,
    next: Probe,
}

/// A probe that is not answered yet.
#[derive(Clone, Copy, Debug)]
struct Probing {
    target: NodeId,
    why: Why,
}

#[derive(Clone, Copy, Debug)]
enum Why {
    /// It is the target's turn.
    Own,
    /// The target did not answer, and other nodes are probing it.
    Indirect,
    /// Another node has asked for this probe, as part of its own.
    For(NodeId, Probe),
}

impl Swim {
    /// Starts with all nodes alive. `first` is the first probe, which differs after each boot.
    pub(super) fn new(nodes: usize, first: u64) -> Swim {
        let alive = Status { incarnation: 0, health: Health::Alive };
        Swim { statuses: vec![alive; nodes], turns: Vec::new(), probes: Map::new(), next: Probe(first) }
    }

    /// Returns the id of the next probe.
    pub(super) fn next_probe(&self) -> Probe {
        self.next
    }

    /// Returns the known status of a node.
    pub(super) fn status(&self, node: NodeId) -> Status {
        self.statuses[node.index()]
    }

    /// Returns the known status of all nodes, in order of the nodes.
    pub(super) fn statuses(&self) -> &[Status] {
        &self.statuses
    }

    pub(super) fn set(&mut self, node: NodeId, status: Status) {
        self.statuses[node.index()] = status;
    }

    /// Returns whether a node may be relied on. A suspected one may (SWIM §4.2).
    pub(super) fn is_healthy(&self, node: NodeId) -> bool {
        self.status(node).health != Health::Dead
    }
}

impl<S: Spec> Dynamo<S> {
    /// Sets the timer for the next probe.
    pub(super) fn await_probe(&self, ctx: &mut Ctx<'_, Self>) {
        if ctx.nodes() > 1 {
            let wait = ctx.rng().span(self.config.probe);
            ctx.set_timer(Timer::Probe, wait);
        }
    }

    /// Probes the next node, unless an earlier probe may still be in the backlog to it.
    pub(super) fn probe(&mut self, ctx: &mut Ctx<'_, Self>) {
        if self.swim.turns.is_empty() {
            self.swim.turns = ctx.peers().collect();
            ctx.rng().shuffle(&mut self.swim.turns);
        }
        if let Some(target) = self.swim.turns.pop().filter(|&target| ctx.backlog(target) == 0) {
            self.ping(Probing { target, why: Why::Own }, ctx);
        }
        self.await_probe(ctx);
    }

    fn ping(&mut self, probing: Probing, ctx: &mut Ctx<'_, Self>) {
        let probe = self.swim.next;
        self.swim.next = Probe(probe.0 + 1);
        self.swim.probes.insert(probe, probing);
        ctx.send(probing.target, Msg::Ping { probe, news: self.news() });
        ctx.set_timer(Timer::Patience(probe), self.config.patience);
    }

    pub(super) fn on_ping(&mut self, from: NodeId, probe: Probe, news: &News, ctx: &mut Ctx<'_, Self>) {
        self.learn(from, news, ctx);
        ctx.send(from, Msg::Ack { probe, news: self.news() });
    }

    pub(super) fn on_ping_req(
        &mut self,
        from: NodeId,
        probe: Probe,
        target: NodeId,
        news: &News,
        ctx: &mut Ctx<'_, Self>,
    ) {
        self.learn(from, news, ctx);
        self.ping(Probing { target, why: Why::For(from, probe) }, ctx);
    }

    pub(super) fn on_ack(&mut self, from: NodeId, probe: Probe, news: &News, ctx: &mut Ctx<'_, Self>) {
        self.learn(from, news, ctx);
        let Some(probing) = self.swim.probes.remove(&probe) else { return };
        ctx.cancel_timer(Timer::Patience(probe));
        if let Why::For(node, probe) = probing.why {
            ctx.send(node, Msg::Ack { probe, news: self.news() });
        }
    }

    /// Handles a probe that was not answered in time.
    pub(super) fn lose_patience(&mut self, probe: Probe, ctx: &mut Ctx<'_, Self>) {
        let Some(probing) = self.swim.probes.remove(&probe) else { return };
        let target = probing.target;
        match probing.why {
            Why::Own => {
                let mut helpers: Vec<NodeId> = ctx.peers().filter(|&node| node != target).collect();
                ctx.rng().shuffle(&mut helpers);
                helpers.truncate(HELPERS);
                for helper in helpers {
                    ctx.send(helper, Msg::PingReq { probe, target, news: self.news() });
                }
                self.swim.probes.insert(probe, Probing { target, why: Why::Indirect });
                ctx.set_timer(Timer::Patience(probe), self.config.patience.times(2));
            }
            Why::Indirect => {
                let known = self.swim.status(target);
                self.hear(target, Status { health: Health::Suspect.max(known.health), ..known }, ctx);
            }
            Why::For(..) => {}
        }
    }

    /// Declares a suspected node dead, because it has not refuted the suspicion.
    pub(super) fn condemn(&mut self, node: NodeId, ctx: &mut Ctx<'_, Self>) {
        let known = self.swim.status(node);
        if known.health == Health::Suspect {
            ctx.reached(milestones::DECLARED_DEAD);
            self.hear(node, Status { health: Health::Dead, ..known }, ctx);
        }
    }

    fn news(&self) -> News {
        News { epoch: self.preferences.epoch(), statuses: self.swim.statuses.clone() }
    }

    fn learn(&mut self, from: NodeId, news: &News, ctx: &mut Ctx<'_, Self>) {
        self.agrees(from, news.epoch, ctx);
        for (node, &status) in NodeId::all(ctx.nodes()).zip(&news.statuses) {
            self.hear(node, status, ctx);
        }
    }

    /// Handles news about one node.
    fn hear(&mut self, node: NodeId, told: Status, ctx: &mut Ctx<'_, Self>) {
        let rules = self.config.rules;
        let known = self.swim.status(node);
        if node == ctx.me() {
            if rules.must_refute(known.incarnation, told) {
                ctx.reached(milestones::REFUTED);
                let incarnation = told.incarnation + 1;
                self.swim.set(node, Status { incarnation, health: Health::Alive });
            }
        } else if rules.believes(known, told) {
            self.swim.set(node, told);
            match told.health {
                Health::Suspect => ctx.set_timer(Timer::Suspicion(node), self.config.suspicion),
                Health::Alive | Health::Dead => ctx.cancel_timer(Timer::Suspicion(node)),
            }
        }
    }
}
