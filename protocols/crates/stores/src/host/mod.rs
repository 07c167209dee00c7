//! A node that keeps replicas of several Raft groups, and a layer on top of them.
//!
//! - Each group is a [`Raft`] that does not know of the others. It runs in a context of its own,
//!   and each of its effects becomes exactly one of the node's: a sync counts the effects behind
//!   it.
//! - All groups share one disk, and so one [journal].
//! - The [layer](Layer) does the rest: it answers clients, talks to other nodes, and asks groups by
//!   [calls](LayerCtx::call).
//! - All nodes have replicas of all groups, or the first so many. The others have the layer alone.
//!   Only a single group can change its members, among the nodes that have its replicas.

use std::collections::BTreeSet;

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::facts::view::View;
use shaketable_sim::facts::{Cluster, Command, Milestone, NodeLoad, Observation, Role, VoterSet};
use shaketable_sim::node::{Ctx, Effect, EffectOf, Node, Op, Recovered};
use shaketable_sim::spec::Spec;

mod calls;
pub(crate) mod follower;
pub mod invariants;
pub mod journal;
pub mod layer;
mod messages;
pub(crate) mod names;
mod relay;

use shaketable_protocols::raft::types::{LogIndex, MsgOf as GroupMsg, RecordOf as GroupRecord};
use shaketable_protocols::raft::{Config as RaftConfig, Raft};

use calls::{Calls, caller, request};
use journal::{Found, Journal, Record};
use layer::{Layer, LayerCtx, StoreOp, StoreRet};
pub use messages::{Msg, Timer};
use relay::RELAY;

/// The most groups that a node can have: their messages have names of their own.
pub const MOST_GROUPS: usize = names::GROUPS;

/// A node.
#[derive(Clone, Debug)]
pub struct Host<L: Layer> {
    groups: Vec<Raft<L::Store>>,
    layer: L,
    journal: Journal<GroupRecord<L::Store>, L::Record>,
    calls: Calls<StoreOp<L>>,
    /// The groups that may have changed in the last event.
    acted: Acted,
    /// A buffer for the effects of a replica. Empty between handlers.
    effects: Vec<EffectOf<Raft<L::Store>>>,
}

/// The groups that may have changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Acted {
    All,
    One(u8),
    None,
}

/// The configuration of a node.
#[derive(Clone, Copy, Debug)]
pub struct Config<L> {
    /// That of each replica.
    pub raft: RaftConfig,
    /// Number of groups, at most [`MOST_GROUPS`].
    pub groups: usize,
    /// That of the layer.
    pub layer: L,
    /// What the shared journal keeps apart.
    pub rules: &'static dyn journal::Rules,
}

impl<L: Layer> Node for Host<L> {
    type Config = Config<L::Config>;
    type Msg = Msg<GroupMsg<L::Store>, L::Msg, StoreOp<L>, StoreRet<L>>;
    type Timer = Timer<L::Timer>;
    type Record = Record<GroupRecord<L::Store>, L::Record>;
    type Service = L::Service;
    type Invariants = invariants::HostInvariants<L>;

    const EPOCH_NAME: &'static str = "term";
    const MILESTONES: &'static [Milestone] = L::MILESTONES;

    fn boot(config: &Self::Config, disk: Recovered<Self::Record>, ctx: &mut Ctx<'_, Self>) -> Self {
        let is_member = Self::replicas(config, ctx.nodes()).contains(&ctx.me());
        let groups = if is_member { config.groups } else { 0 };
        let (mut journal, Found { groups, layer, anew }) = Journal::read(disk, groups, config.rules);
        let mut replicas = Vec::with_capacity(groups.len());
        for (group, disk) in (0_u8..).zip(groups) {
            let (replica, mut effects) = ctx.nested(|ctx| Raft::boot(&config.raft, disk, ctx));
            pass_effects(group, &mut effects, &mut journal, ctx);
            replicas.push(replica);
        }
        if anew {
            ctx.compact(journal.all());
            ctx.after_sync(|_| {});
        }
        let mut calls = Calls::new(config.raft.first_members(ctx.nodes()).count());
        let mut layer_ctx = LayerCtx { ctx, groups: &replicas, journal: &mut journal, calls: &mut calls };
        let layer = L::boot(&config.layer, layer, &mut layer_ctx);
        Host { groups: replicas, layer, journal, calls, acted: Acted::All, effects: Vec::new() }
    }

    fn on_message(&mut self, from: NodeId, msg: Self::Msg, ctx: &mut Ctx<'_, Self>) {
        self.acted = Acted::None;
        match msg {
            Msg::Group(group, msg) => {
                let restores = matches!(msg, GroupMsg::<L::Store>::InstallSnapshot(_));
                self.let_group(group, restores, ctx, |replica, ctx| replica.on_message(from, msg, ctx));
            }
            Msg::Layer(msg) => self.let_layer(ctx, |layer, ctx| layer.on_message(from, msg, ctx)),
            Msg::Call { call, group, op } if group & RELAY != 0 => self.relay((from, call), group & !RELAY, op, ctx),
            // The response to the first copy answers this one too.
            Msg::Call { call, group, .. } if self.groups[group as usize].is_backlogged_with(request(from, call)) => {}
            // Only answers wait for a node without replicas, which cannot see them. It asks again.
            Msg::Call { .. } if !self.calls.is_replica(from) && ctx.backlog(from) > 0 => {}
            Msg::Call { call, group, op } => {
                self.let_group(group, false, ctx, |replica, ctx| replica.on_request(request(from, call), op, ctx));
            }
            Msg::Return { call, ret } => {
                if self.calls.end(call) {
                    self.calls.guess = from;
                    ctx.cancel_timer(Timer::Call(call));
                    match self.calls.relayed.remove(&call) {
                        Some((origin, call)) => ctx.send(origin, Msg::Return { call, ret }),
                        None => self.let_layer(ctx, |layer, ctx| layer.on_return(call, ret, ctx)),
                    }
                }
            }
            Msg::Refuse { call, hint } => {
                if let Some(hint) = hint
                    && self.calls.ask(call, hint)
                {
                    self.ask_again(call, hint, ctx);
                }
            }
        }
    }

    fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) {
        self.acted = Acted::None;
        if ctx.is_overloaded() {
            return ctx.refuse(id);
        }
        match L::direct(&op, self.groups.len()) {
            Some((group, op)) => {
                self.let_group(group as u8, false, ctx, |replica, ctx| replica.on_request(id, op, ctx))
            }
            None => self.let_layer(ctx, |layer, ctx| layer.on_request(id, op, ctx)),
        }
    }

    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut Ctx<'_, Self>) {
        self.acted = Acted::None;
        match timer {
            Timer::Group(group, timer) => {
                self.let_group(group, false, ctx, |replica, ctx| replica.on_timer(timer, ctx))
            }
            Timer::Layer(timer) => self.let_layer(ctx, |layer, ctx| layer.on_timer(timer, ctx)),
            Timer::Call(call) => {
                if self.calls.relayed.remove(&call).is_some() {
                    self.calls.end(call);
                } else if let Some(group) = self.calls.group(call) {
                    let to = match self.groups.get(group) {
                        Some(replica) => leader(replica).unwrap_or(ctx.me()),
                        None => self.calls.guess_again(call),
                    };
                    self.calls.ask(call, to);
                    ctx.set_timer(Timer::Call(call), self.calls.repeat(call));
                    if ctx.backlog(to) == 0 {
                        self.ask_again(call, to, ctx);
                        self.request_relay(call, group, ctx);
                    }
                }
            }
        }
    }

    /// Every group obeys: else the others would keep their leaders.
    fn on_command(&mut self, command: &Command, ctx: &mut Ctx<'_, Self>) {
        if self.groups.is_empty() {
            ctx.ignore_command(shaketable_protocols::shared::commands::NEEDS_REPLICA);
        }
        let command = &match (command, self.groups.first()) {
            (Command::Reconfigure(wanted), Some(group)) => {
                let replicas = group.config().first_members(ctx.nodes());
                Command::Reconfigure(replicas.filter(|node| wanted.contains(node)).collect())
            }
            _ => command.clone(),
        };
        (0..self.groups.len() as u8)
            .for_each(|group| self.let_group(group, false, ctx, |replica, ctx| replica.on_command(command, ctx)));
        self.acted = Acted::All;
    }

    /// Entries are counted over all groups, so only a learner of every group must have them all.
    fn learners(&self) -> Vec<NodeId> {
        let mut learners = self.groups.first().map(Raft::learners).unwrap_or_default();
        learners.retain(|&node| self.groups.iter().all(|group| group.configuration().is_learner(node)));
        learners
    }

    fn load(&self) -> NodeLoad {
        let mut load = NodeLoad::default();
        load.snapshot_received = self.groups.iter().map(Raft::snapshot_received).sum();
        load
    }

    /// Role, term and leader are those of the first group, and a node is faulty if one of its
    /// replicas is. Entries are those of all groups together.
    fn observe(&self) -> Observation {
        let mut groups = self.groups.iter().map(Raft::observe);
        let Some(mut first) = groups.next() else { return Observation::default() };
        for other in groups {
            first.commit += other.commit;
            first.applied += other.applied;
            if other.role == Role::Faulty {
                first.role = Role::Faulty;
            }
        }
        first
    }

    fn voter_sets(&self, cluster: Cluster) -> Vec<VoterSet> {
        match &self.groups[..] {
            [] => Vec::new(),
            [group] if group.config().changes_members() => group.voter_sets(cluster),
            // No group changes its members, and each counts its own entries.
            [group, ..] => group.voter_sets(Cluster { decided: 0, ..cluster }),
        }
    }

    fn other_quorums(config: &Self::Config, nodes: usize) -> Vec<VoterSet> {
        L::other_quorums(config, nodes)
    }

    fn replaceable_disks(config: &Self::Config, nodes: usize) -> Option<VoterSet> {
        L::replaceable_disks(config, nodes)
    }

    fn replicas(config: &Self::Config, nodes: usize) -> BTreeSet<NodeId> {
        config.raft.first_members(nodes).collect()
    }

    /// With several groups, `observe` reports only the leader of the first.
    fn named(config: &Self::Config, name: &str, nodes: &[Option<&Self>]) -> Vec<NodeId> {
        let leads = |id: &NodeId| {
            nodes[id.index()].is_some_and(|node| node.groups.iter().any(|group| leader(group) == Some(*id)))
        };
        if name == "leader" && config.groups > 1 {
            NodeId::all(nodes.len()).filter(leads).collect()
        } else {
            Vec::new()
        }
    }

    fn clock_bound(config: &Self::Config) -> Option<Ppm> {
        Raft::<L::Store>::clock_bound(&config.raft)
    }

    fn lease_length(config: &Self::Config) -> Option<Span> {
        Raft::<L::Store>::lease_length(&config.raft)
    }

    fn has_several_logs(config: &Self::Config) -> bool {
        config.groups > 1
    }

    fn serves_within(config: &Self::Config, round_trip: Span) -> Option<Span> {
        Raft::<L::Store>::serves_within(&config.raft, round_trip).map(|bound| bound + L::blocks_for(&config.layer))
    }

    fn lease_until(&self) -> Option<Instant> {
        self.groups.iter().filter_map(Raft::lease_until).max()
    }

    fn is_restored(&self) -> bool {
        self.groups.iter().all(Raft::is_restored)
    }

    fn details(&self) -> Vec<(&'static str, String)> {
        match &self.groups[..] {
            [] => return Vec::new(),
            [group] => return group.details(),
            _ => {}
        }
        let leader = |group: &Raft<L::Store>| match group.observe() {
            Observation { leader: Some(leader), epoch, .. } => format!("{leader} in {epoch}"),
            Observation { epoch, .. } => format!("none in {epoch}"),
        };
        vec![("leaders", self.groups.iter().map(leader).collect::<Vec<_>>().join(", "))]
    }

    fn show(&self, view: &mut View<'_>) {
        match &self.groups[..] {
            [group] => group.show(view),
            groups => {
                (1..).zip(groups).for_each(|(n, group)| view.group(format!("group {n}"), |view| group.show(view)))
            }
        }
    }
}

impl<L: Layer> Host<L> {
    /// Returns this node's replicas of the groups.
    pub fn groups(&self) -> &[Raft<L::Store>] {
        &self.groups
    }

    /// Returns the layer.
    pub fn layer(&self) -> &L {
        &self.layer
    }

    /// Lets a group handle something, and the layer look at what it has applied. `restores` is
    /// whether that comes from a snapshot.
    fn let_group(
        &mut self,
        group: u8,
        restores: bool,
        ctx: &mut Ctx<'_, Self>,
        handler: impl FnOnce(&mut Raft<L::Store>, &mut Ctx<'_, Raft<L::Store>>),
    ) {
        let replica = &mut self.groups[group as usize];
        let before = replica.applied();
        handler(replica, &mut ctx.collecting(&mut self.effects));
        self.after_group(group, before, restores, ctx);
    }

    #[inline(never)]
    fn after_group(&mut self, group: u8, before: LogIndex, restores: bool, ctx: &mut Ctx<'_, Self>) {
        let replica = &self.groups[group as usize];
        if !self.effects.is_empty() {
            pass_effects(group, &mut self.effects, &mut self.journal, ctx);
        }
        self.acted = Acted::One(group);
        if replica.applied() > before {
            let leads = replica.observe().role == Role::Leader;
            self.let_layer(ctx, |layer, ctx| {
                layer.on_advanced(group as usize, restores, ctx);
                if leads {
                    layer.on_applied(group as usize, ctx);
                }
            });
        }
    }

    fn let_layer(&mut self, ctx: &mut Ctx<'_, Self>, handler: impl FnOnce(&mut L, &mut LayerCtx<'_, '_, L>)) {
        let Host { groups, layer, journal, calls, .. } = self;
        handler(layer, &mut LayerCtx { ctx, groups, journal, calls });
    }

    fn ask_again(&self, call: u32, to: NodeId, ctx: &mut Ctx<'_, Self>) {
        if let (Some(op), Some(group)) = (self.calls.op(call), self.calls.group(call)) {
            ctx.send(to, Msg::Call { call, group: group as u8, op: op.clone() });
        }
    }
}

/// Returns the node that leads a group, as far as this replica knows.
fn leader<S: Spec>(replica: &Raft<S>) -> Option<NodeId> {
    replica.observe().leader
}

#[inline(never)]
fn pass_effects<L: Layer>(
    group: u8,
    effects: &mut Vec<EffectOf<Raft<L::Store>>>,
    journal: &mut Journal<GroupRecord<L::Store>, L::Record>,
    ctx: &mut Ctx<'_, Host<L>>,
) {
    ctx.pass(effects.drain(..).map(|effect| carried::<L>(group, effect, journal)));
}

/// Returns the effect of the node that carries out one of a group.
fn carried<L: Layer>(
    group: u8,
    effect: EffectOf<Raft<L::Store>>,
    journal: &mut Journal<GroupRecord<L::Store>, L::Record>,
) -> EffectOf<Host<L>> {
    match effect {
        Effect::Reply { to, ret } if let Some((node, call)) = caller(to) => {
            Effect::Send { to: node, msg: Msg::Return { call, ret } }
        }
        Effect::Reject { to, hint } if let Some((node, call)) = caller(to) => {
            Effect::Send { to: node, msg: Msg::Refuse { call, hint } }
        }
        Effect::Refuse { to } if let Some((node, call)) = caller(to) => {
            Effect::Send { to: node, msg: Msg::Refuse { call, hint: None } }
        }
        Effect::Compact(records) => Effect::Compact(journal.replace(group, records)),
        other => other.map(
            |msg| Msg::Group(group, msg),
            |timer| Timer::Group(group, timer),
            |record| journal.write(group, record),
            L::answer,
        ),
    }
}
