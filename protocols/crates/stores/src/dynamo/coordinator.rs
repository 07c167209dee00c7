//! The coordinator: carries out the operations on keys for which this node is preferred.
//!
//! - A get asks the first N healthy nodes of the key's preference list and merges what the first R
//!   of them know. It answers the client, and updates the nodes that knew less (Dynamo §4.5, §5).
//! - A put first asks in the same way, to learn which versions it overwrites. Then it names the new
//!   version, keeps it here, and sends it to the same nodes until W of them have it durably.
//! - A node that stands in for an owner is told which one (§4.6).

use std::collections::BTreeMap;

use shaketable_sim::base::id::{Key, NodeId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::node::{Ctx, Op};
use shaketable_sim::spec::{Footprint, Spec};

use super::membership::Epoch;
use super::types::{Call, Msg, Timer};
use super::versions::{Actor, Dot, Object, Versions};
use super::{Dynamo, Named, milestones};

/// An operation in progress.
#[derive(Clone, Debug)]
pub(super) struct Task<S: Spec> {
    key: Key,
    request: RequestId,
    op: S::Op,
    /// The ring by which its nodes are chosen. After a change of the ring, all nodes are asked
    /// again under another call, because earlier answers name owners by the old ring.
    epoch: Epoch,
    step: Step<S::State>,
}

/// The question that a task waits for.
#[derive(Clone, Debug)]
enum Step<V> {
    /// Asks the nodes what they know, until R have answered.
    Read { got: Map<NodeId, Object<V>> },
    /// Sends the new version until W nodes have it, each for a different owner. Two copies for one
    /// owner become one when they are handed over.
    Write {
        dot: Dot,
        object: Object<V>,
        /// The nodes that keep it, each with the owner for which it last said so. The latest
        /// request to a node may name another owner.
        kept: BTreeMap<NodeId, NodeId>,
    },
}

/// A node that is asked, and the owner that it stands in for, if any.
pub(super) type Target = (NodeId, Option<NodeId>);

impl<S: Spec> Dynamo<S> {
    /// Starts an operation for a client.
    pub(super) fn coordinate(&mut self, request: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) {
        if self.tasks.values().any(|task| task.request.op == request.op) {
            return; // The client has timed out and asks again; one answer is enough.
        }
        let writes = matches!(S::footprint(&op, None), Footprint::Overwrites(_));
        if !S::is_read(&op) && !writes {
            return ctx.reject(request, None); // Its result depends on the state: that takes consensus.
        }
        let key = S::key(&op);
        let targets = self.targets(key);
        if targets.iter().all(|&(node, _)| node != ctx.me()) {
            let hint = targets.iter().map(|&(node, _)| node).find(|&node| self.swim.is_healthy(node));
            return ctx.reject(request, hint);
        }
        let quorum = self.config.read_quorum.max(self.config.write_quorum);
        if ctx.is_overloaded_for(targets.iter().map(|&(node, _)| node), quorum) {
            return ctx.refuse(request);
        }
        let (epoch, step) = (self.preferences.epoch(), Step::Read { got: Map::new() });
        self.begin(Task { key, request, op, epoch, step }, ctx);
    }

    /// Returns the first N healthy nodes of a key's preference list: its owners, with the next
    /// healthy nodes in place of those that are dead. If there are too few healthy nodes, dead
    /// owners are asked as well.
    pub(super) fn targets(&mut self, key: Key) -> Vec<Target> {
        let list = self.preferences.list(key);
        let (owners, others) = list.split_at(self.config.replicas.min(list.len()));
        let mut stand_ins = others.iter().filter(|&&node| self.swim.is_healthy(node));
        let target = |&owner: &NodeId| match self.swim.is_healthy(owner) {
            true => (owner, None),
            false => stand_ins.next().map_or((owner, None), |&node| (node, Some(owner))),
        };
        owners.iter().map(target).collect()
    }

    pub(super) fn on_got(&mut self, from: NodeId, call: Call, object: Object<S::State>, ctx: &mut Ctx<'_, Self>) {
        let quorum = self.config.read_quorum;
        let Some(&Task { key, step: Step::Read { .. }, .. }) = self.tasks.get(&call) else { return };
        self.doubt_ticket(key, &object);
        let Some(Task { step: Step::Read { got }, .. }) = self.tasks.get_mut(&call) else { return };
        got.insert(from, object);
        if got.len() < quorum {
            return;
        }
        let Some(Task { key, request, op, epoch, step: Step::Read { got } }) = self.end(call, ctx) else { return };
        let mut read = Object::default();
        for object in got.values() {
            read.merge(object, self.config.versions, self.config.rules);
        }
        match S::footprint(&op, None) {
            Footprint::Overwrites(value) => {
                let (dot, object) = self.name(request, key, read, value, ctx);
                let step = Step::Write { dot, object, kept: BTreeMap::new() };
                self.begin(Task { key, request, op, epoch, step }, ctx);
            }
            _ => {
                if read.versions().len() > 1 {
                    ctx.reached(milestones::SIBLINGS_READ);
                }
                ctx.reply(request, S::apply(&mut read.visible(), &op));
                self.repair_readers(key, &read, &got, ctx);
            }
        }
    }

    /// Makes the new version and keeps it here: its name must be durable before any other node
    /// hears of it.
    fn name(
        &mut self,
        request: RequestId,
        key: Key,
        mut read: Object<S::State>,
        value: S::State,
        ctx: &mut Ctx<'_, Self>,
    ) -> (Dot, Object<S::State>) {
        let rules = self.config.rules;
        // This node may have written the key since it asked. A node that knows one of its names
        // counts as knowing all earlier ones, so the message must contain those versions.
        if let Some(own) = self.replica.as_ref().and_then(|replica| replica.object(key)) {
            read.merge(own, self.config.versions, rules);
        }
        let clock = matches!(self.config.versions, Versions::LastWriterWins { .. }).then_some(ctx.now());
        let counter = rules.counter(clock, self.counter.max(read.past().highest()));
        let dot = Dot { counter, actor: self.actor(key, counter, ctx.me()) };
        let overwritten = read.versions().iter().map(|version| version.dot).collect();
        let deletes = (value == S::State::default()).then(|| read.past().clone());
        self.named.push(Named { key, op: request.op, dot, read: overwritten, deletes });
        let mut object = read;
        object.write(dot, value, self.config.versions, rules);
        let stands_for = self.targets(key).into_iter().find(|&(node, _)| node == ctx.me()).and_then(|(_, owner)| owner);
        self.keep(key, &object, stands_for, ctx);
        (dot, object)
    }

    /// Returns the name under which this node writes a key. `counter` is that of the next write.
    fn actor(&mut self, key: Key, counter: u64, me: NodeId) -> Actor {
        let owns = self.preferences.owns(me, key);
        let forgotten = self.replica.as_ref().is_some_and(|replica| replica.has_forgotten(key));
        let for_good = self.config.rules.remembers_for_good(owns, forgotten);
        Actor { node: me, stint: (!for_good).then(|| *self.stints.get_or_insert_with(key, || counter)) }
    }

    /// Returns whether an operation on a key is in progress here. It may hold versions, read or
    /// written, that no other node knows any more.
    pub(super) fn coordinates(&self, key: Key) -> bool {
        self.tasks.values().any(|task| task.key == key)
    }

    /// Sends the result of a get to owners that knew less (Dynamo §5). No answer waits for that.
    fn repair_readers(
        &mut self,
        key: Key,
        read: &Object<S::State>,
        got: &Map<NodeId, Object<S::State>>,
        ctx: &mut Ctx<'_, Self>,
    ) {
        let owners = self.preferences.owners(key);
        for (&node, _) in got.iter().filter(|&(node, object)| object != read && owners.contains(node)) {
            ctx.resend(node, Msg::Repair { objects: vec![(key, read.clone())] });
        }
    }

    pub(super) fn on_kept(&mut self, from: NodeId, call: Call, place: NodeId, ctx: &mut Ctx<'_, Self>) {
        let quorum = self.config.write_quorum;
        let Some(Task { step: Step::Write { kept, .. }, .. }) = self.tasks.get_mut(&call) else { return };
        kept.insert(from, place);
        if self.config.rules.copies(kept) < quorum {
            return;
        }
        let Some(Task { key, request, op, step: Step::Write { dot, .. }, .. }) = self.end(call, ctx) else { return };
        self.acknowledged.push((key, request.op, dot));
        ctx.reply(request, S::apply(&mut S::State::default(), &op));
    }

    fn begin(&mut self, task: Task<S>, ctx: &mut Ctx<'_, Self>) {
        let call = self.next_call();
        self.tasks.insert(call, task);
        self.ask(call, ctx);
    }

    /// Sends a task's question to all nodes that have not answered it in its present form, and sets
    /// the timer for the next try.
    pub(super) fn ask(&mut self, call: Call, ctx: &mut Ctx<'_, Self>) {
        let epoch = self.preferences.epoch();
        if self.tasks.get(&call).is_some_and(|task| task.epoch != epoch) {
            return self.ask_anew(call, ctx);
        }
        let Some(key) = self.tasks.get(&call).map(|task| task.key) else { return };
        let targets = self.targets(key);
        let Some(task) = self.tasks.get(&call) else { return };
        let question = |&(node, stands_for): &Target| match &task.step {
            Step::Read { got } if !got.contains_key(&node) => Some((node, Msg::Get { call, epoch, key })),
            Step::Write { object, kept, .. } if kept.get(&node) != Some(&stands_for.unwrap_or(node)) => {
                Some((node, Msg::Put { call, epoch, key, object: object.clone(), stands_for }))
            }
            _ => None,
        };
        let questions = targets.iter().filter_map(question);
        let send = |ctx: &mut Ctx<'_, Self>| questions.for_each(|(node, msg)| ctx.send(node, msg));
        match task.step {
            Step::Read { .. } => send(ctx),
            Step::Write { .. } => ctx.after_sync(send),
        }
        self.await_answers(call, ctx);
    }

    pub(super) fn await_answers(&self, call: Call, ctx: &mut Ctx<'_, Self>) {
        let wait = ctx.rng().span(self.config.retry);
        ctx.set_timer(Timer::AskAgain(call), wait);
    }

    /// Starts a task's step again, by the present ring.
    fn ask_anew(&mut self, call: Call, ctx: &mut Ctx<'_, Self>) {
        let Some(mut task) = self.end(call, ctx) else { return };
        task.epoch = self.preferences.epoch();
        match &mut task.step {
            Step::Read { got } => got.clear(),
            Step::Write { kept, .. } => kept.clear(),
        }
        self.begin(task, ctx);
    }

    fn end(&mut self, call: Call, ctx: &mut Ctx<'_, Self>) -> Option<Task<S>> {
        ctx.cancel_timer(Timer::AskAgain(call));
        self.tasks.remove(&call)
    }
}
