//! A small consensus protocol with a defect for each rule. It needs a network that keeps its order
//! and loses nothing. Only the first node campaigns.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::Serialize;
use shaketable_sim::base::id::{NodeId, OpId, RequestId};
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::facts::log::{Entry, Log, Purpose, Quorums};
use shaketable_sim::facts::{Observation, Role};
use shaketable_sim::node::{Ctx, Message, NoInvariants, Node, Recovered};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::register::{Op, Register};
use shaketable_sim::spec::sessions::Service;

const FIRST: NodeId = NodeId::at(0);
const TICK: Span = Span::millis(200);
const LEASE: Span = Span::millis(400);

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Defect {
    #[default]
    None,
    CountsOnlyItself,
    VotesBeforeSync,
    LeadsBeforeOwnSync,
    AcksBeforeSync,
    AcksWithoutEntry,
    ReadsLocally,
    LeaseFromReceipt,
    ForgetsEpoch,
    ForgetsEntries,
    ForgetsVoters,
    ForgetsVote,
    ReplacesEntry,
    LowersCommit,
    SkipsEntry,
    AnswersBeforeApplying,
    VotersLead,
    KeepsCampaigning,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Setup {
    pub(super) defect: Defect,
    /// Whether a question passes along all nodes, and only the last one answers.
    pub(super) is_chain: bool,
    pub(super) declares_relays: bool,
    pub(super) has_leases: bool,
    /// Whether leases use the monotonic clock.
    pub(super) is_monotonic: bool,
    pub(super) hides_state: bool,
    pub(super) hides_entries: bool,
    pub(super) has_constant_state: bool,
    /// Whether the leader applies an entry, and answers its client, only at the next commit.
    pub(super) applies_late: bool,
    /// Whether the others send their answers to this kind of question only from a later epoch.
    pub(super) flushes_late: Option<fn(&Topic) -> bool>,
    /// Removes a fact from the observation.
    pub(super) omit: Option<fn(&mut Observation)>,
    pub(super) hides_lease: bool,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Hash, Serialize)]
pub(super) enum Topic {
    Elect(u64),
    Store(u64),
    Read(u64),
    /// The time at which the leader asked, in nanoseconds.
    Lease(u64),
}

#[derive(Clone, Debug, Hash, Serialize)]
pub(super) enum Msg {
    Ask(Topic, Option<(OpId, Op)>),
    Yes(Topic),
    Commit(u64),
}

impl Message for Msg {
    fn kind(&self) -> &'static str {
        "Council"
    }
}

#[derive(Clone, Debug, Hash, Serialize)]
pub(super) enum Record {
    Epoch(u64),
    Entry((OpId, Op)),
}

/// Without `HAS_LOG`, it reports only its role and its epoch.
#[derive(Clone, Default)]
pub(super) struct Council<const HAS_LOG: bool> {
    setup: Setup,
    role: Role,
    epoch: u64,
    log: Vec<(OpId, Op)>,
    commit: u64,
    applied: u64,
    service: Service<Register>,
    answers: BTreeMap<Topic, usize>,
    writes: BTreeMap<OpId, RequestId>,
    reads: Vec<(RequestId, Op)>,
    lease: Option<Instant>,
    outbox: Vec<Msg>,
    has_forgotten_vote: bool,
}

impl<const HAS_LOG: bool> Council<HAS_LOG> {
    fn has(&self, defect: Defect) -> bool {
        self.setup.defect == defect
    }

    fn clock(&self, ctx: &Ctx<'_, Self>) -> Instant {
        if self.setup.is_monotonic { ctx.monotonic() } else { ctx.now() }
    }

    fn ask(&mut self, topic: Topic, entry: Option<(OpId, Op)>, ctx: &mut Ctx<'_, Self>) {
        if self.setup.is_chain {
            return ctx.send(FIRST, Msg::Ask(topic, entry));
        }
        // The leader takes its own part first, so that its log has the entry.
        self.on_question(topic.clone(), entry.clone(), ctx);
        ctx.peers().for_each(|node| ctx.send(node, Msg::Ask(topic.clone(), entry.clone())));
    }

    fn on_question(&mut self, topic: Topic, entry: Option<(OpId, Op)>, ctx: &mut Ctx<'_, Self>) {
        let (is_first, next) = (ctx.me() == FIRST, ctx.me().index() + 1);
        let (to, msg) = match self.setup.is_chain && next < ctx.nodes() {
            true => (NodeId::at(next), Msg::Ask(topic.clone(), entry.clone())),
            false => (FIRST, Msg::Yes(topic.clone())),
        };
        let is_hasty = match (&topic, entry) {
            (&Topic::Elect(epoch), _) => {
                self.epoch = epoch;
                if !is_first {
                    self.role = if self.has(Defect::VotersLead) { Role::Leader } else { Role::Follower };
                }
                ctx.write(Record::Epoch(if self.has(Defect::ForgetsEpoch) { 0 } else { epoch }));
                if is_first && self.has(Defect::LeadsBeforeOwnSync) {
                    return;
                }
                self.has(Defect::VotesBeforeSync)
            }
            (_, Some(entry)) if is_first || !self.has(Defect::AcksWithoutEntry) => {
                let is_replaced = self.has(Defect::ReplacesEntry) && ctx.me().index() == 2;
                let entry = if is_replaced { (OpId { seq: 0, ..entry.0 }, entry.1) } else { entry };
                ctx.write(Record::Entry(entry.clone()));
                self.log.push(entry);
                self.has(Defect::AcksBeforeSync)
            }
            _ => true,
        };
        if !is_first && self.setup.flushes_late.is_some_and(|is_late| is_late(&topic)) {
            self.outbox.push(msg);
            ctx.sync(());
        } else if is_hasty {
            ctx.send(to, msg);
            ctx.after_sync(|_| {});
        } else {
            ctx.after_sync(|ctx| ctx.send(to, msg));
        }
    }

    fn on_quorum(&mut self, topic: Topic, ctx: &mut Ctx<'_, Self>) {
        match topic {
            Topic::Elect(_) => self.role = Role::Leader,
            Topic::Store(index) => {
                self.commit(index, ctx);
                ctx.peers().for_each(|node| ctx.send(node, Msg::Commit(index)));
            }
            Topic::Read(number) => {
                let (id, op) = &self.reads[number as usize];
                ctx.reply(*id, self.service.read(op));
            }
            Topic::Lease(asked) => {
                let begin = if self.has(Defect::LeaseFromReceipt) { self.clock(ctx) } else { Instant::nanos(asked) };
                self.lease = Some(begin + LEASE);
            }
        }
    }

    fn commit(&mut self, index: u64, ctx: &mut Ctx<'_, Self>) {
        let is_first = ctx.me() == FIRST;
        self.commit = if self.has(Defect::LowersCommit) && !is_first && index == 3 { 1 } else { index };
        let is_late = self.setup.applies_late || self.has(Defect::AnswersBeforeApplying);
        let end = self.commit - u64::from(is_late && is_first);
        if self.has(Defect::AnswersBeforeApplying) && is_first {
            let (id, op) = &self.log[index as usize - 1];
            let ret = self.service.clone().apply_once(*id, op).ret.cloned();
            self.writes.remove(id).zip(ret).into_iter().for_each(|(request, ret)| ctx.reply(request, ret));
        }
        while self.applied < end.min(self.log.len() as u64) {
            let (id, op) = &self.log[self.applied as usize];
            self.applied += 1;
            if self.setup.defect == Defect::SkipsEntry && !is_first && self.applied == 2 {
                continue;
            }
            if let (Some(ret), Some(request)) = (self.service.apply_once(*id, op).ret, self.writes.remove(id)) {
                ctx.reply(request, ret.clone());
            }
        }
    }
}

impl<const HAS_LOG: bool> Node for Council<HAS_LOG> {
    type Config = Setup;
    type Msg = Msg;
    type Timer = ();
    type Record = Record;
    type Service = Register;
    type Invariants = NoInvariants;

    const LOG: Option<fn(&Self) -> &dyn Log> = if HAS_LOG { Some(|node| node) } else { None };

    fn boot(setup: &Setup, disk: Recovered<Record>, ctx: &mut Ctx<'_, Self>) -> Self {
        let mut node = Council { setup: *setup, role: Role::Follower, ..Council::default() };
        for record in disk.intact() {
            match record {
                Record::Epoch(epoch) => node.epoch = epoch,
                Record::Entry(_) if setup.defect == Defect::ForgetsEntries => {}
                Record::Entry(entry) => node.log.push(entry),
            }
        }
        node.has_forgotten_vote = node.epoch > 0 && node.has(Defect::ForgetsVote);
        if ctx.me() == FIRST {
            ctx.set_timer((), Span::millis(1));
        }
        node
    }

    fn on_timer(&mut self, (): (), ctx: &mut Ctx<'_, Self>) {
        if ctx.me() != FIRST {
            self.epoch = 2;
            ctx.write(Record::Epoch(self.epoch));
            return self.outbox.drain(..).for_each(|msg| ctx.send(FIRST, msg));
        }
        ctx.set_timer((), TICK);
        if self.role != Role::Leader || self.has(Defect::KeepsCampaigning) {
            self.role = Role::Candidate;
            self.ask(Topic::Elect(self.epoch + 1), None, ctx);
        } else if self.setup.has_leases {
            self.ask(Topic::Lease(self.clock(ctx).as_nanos()), None, ctx);
        }
    }

    fn on_request(&mut self, id: RequestId, op: Op, ctx: &mut Ctx<'_, Self>) {
        if self.role != Role::Leader || ctx.me() != FIRST {
            ctx.reject(id, Some(FIRST));
        } else if !Register::is_read(&op) {
            self.writes.insert(id.op, id);
            self.ask(Topic::Store(self.log.len() as u64 + 1), Some((id.op, op)), ctx);
        } else if self.has(Defect::ReadsLocally) {
            ctx.reply(id, self.service.read(&op));
        } else if self.lease.is_some_and(|until| self.clock(ctx) < until) {
            ctx.reply_by_lease(id, self.service.read(&op));
        } else {
            self.reads.push((id, op));
            self.ask(Topic::Read(self.reads.len() as u64 - 1), None, ctx);
        }
    }

    fn on_message(&mut self, _: NodeId, msg: Msg, ctx: &mut Ctx<'_, Self>) {
        match msg {
            Msg::Ask(..) if self.setup.flushes_late.is_some() && self.epoch > 1 => {}
            Msg::Ask(topic, entry) => self.on_question(topic, entry, ctx),
            Msg::Commit(index) => self.commit(index, ctx),
            Msg::Yes(topic) => {
                let needed = if self.setup.is_chain || self.has(Defect::CountsOnlyItself) { 1 } else { 2 };
                let answers = self.answers.entry(topic.clone()).or_default();
                *answers += 1;
                if *answers == needed {
                    self.on_quorum(topic, ctx);
                }
            }
        }
    }

    fn observe(&self) -> Observation {
        let Council { role, epoch, commit, applied, .. } = *self;
        let mut observation = Observation { role, epoch, commit, applied, ..Observation::default() };
        self.setup.omit.inspect(|omit| omit(&mut observation));
        observation
    }

    fn clock_bound(setup: &Setup) -> Option<Ppm> {
        setup.has_leases.then_some(Ppm::percent(1))
    }

    fn lease_length(setup: &Setup) -> Option<Span> {
        (setup.has_leases && !setup.hides_lease).then_some(LEASE)
    }

    fn lease_until(&self) -> Option<Instant> {
        self.lease
    }
}

impl<const HAS_LOG: bool> Log for Council<HAS_LOG> {
    fn indexes(&self) -> RangeInclusive<u64> {
        1..=if self.setup.hides_entries { 0 } else { self.log.len() as u64 }
    }

    fn entry(&self, index: u64) -> Option<Entry<'_>> {
        self.log.get(index as usize - 1).map(|entry| Entry::new(1, entry))
    }

    fn state(&self) -> Option<u64> {
        (!self.setup.hides_state).then(|| if self.setup.has_constant_state { 0 } else { self.service.digest() })
    }

    fn quorums(&self, _: Purpose, quorums: &mut Quorums) {
        if self.setup.is_chain {
            quorums.at_least(3, NodeId::all(3));
        } else if self.has(Defect::ForgetsVoters) && self.role == Role::Leader {
            quorums.at_least(1, NodeId::all(3));
        }
    }

    /// It votes only for the first node, so its epoch implies its vote.
    fn vote(&self) -> Option<NodeId> {
        (self.epoch > 0 && !self.has_forgotten_vote).then_some(FIRST)
    }

    fn relays(&self) -> bool {
        self.setup.declares_relays
    }
}
