//! The coordinator: carries out the operations that clients send to this node, whichever nodes keep
//! their keys.
//!
//! - A task is one operation. At any time it asks the replicas of its key one question, its
//!   [`Call`].
//! - When a quorum has answered, the task ends or continues with another call. Replicas that do not
//!   answer are asked again.
//! - A replica refuses if it has promised a later attempt at the same write. The task then yields:
//!   it reads the key while that attempt finishes, and makes its own only if it still needs one.
//!   Reads measure the wait in round trips, so it is long enough on links of any latency.

use shaketable_sim::base::id::{Key, NodeId, OpId, RequestId};
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::node::{Ctx, Op};
use shaketable_sim::spec::{Footprint, Spec};

use super::envelope::Envelope;
use super::ownership::Ownership;
use super::types::{Ballot, Call, Msg, Proposal, Timer, Version};
use super::{Config, Store};

/// An operation in progress, or a repair.
#[derive(Clone, Debug)]
pub(super) struct Task<S: Spec> {
    key: Key,
    /// The client's request, or `None` if the node itself brings replicas up to date.
    client: Option<(RequestId, S::Op)>,
    step: Step<S::State>,
}

/// The number of repairs of a key that a replica must refuse too late before a new attempt is made.
/// One is not enough, because the attempt that it has promised may still be in progress.
const LATE_REFUSALS: u32 = 2;

/// The repairs of one key. A repair ends with a write quorum, possibly before a replica refuses it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Repairs {
    latest: Call,
    late_refusals: u32,
    /// The highest ballot number in those refusals.
    promised: u32,
}

/// The question that a task waits for.
#[derive(Clone, Debug)]
enum Step<V> {
    /// A read: asks for the newest version.
    Ask { told: Map<NodeId, Told<V>> },
    /// First phase of a write: asks for the known tags, and for an earlier attempt at this write.
    Claim { write: Write<V>, ballot: Ballot, claimed: Map<NodeId, Claimed<V>> },
    /// Second phase of a write, or the write-back of a read: asks replicas to keep this version.
    Keep { proposal: Proposal<V>, stored: Set<NodeId>, then: Then },
    /// A pause, because a replica has promised a later attempt at the same write.
    Refused { write: Write<V>, promised: Ballot },
    /// Reads the key while another attempt at a write may be in progress.
    Yield { attempt: Deferred<V>, told: Map<NodeId, Told<V>> },
}

/// An attempt at a write that waits for another.
#[derive(Clone, Debug)]
struct Deferred<V> {
    write: Write<V>,
    /// The attempt that a replica has promised, or `None` if a client's retry only suggests one.
    rival: Option<Ballot>,
    /// The ballot number of this attempt.
    number: u32,
    /// The round trips that it still waits for.
    rounds: u32,
}

/// A write whose tag is to be settled: the client's own, or another that a read has found.
#[derive(Clone, Debug)]
struct Write<V> {
    op: OpId,
    value: V,
}

/// A replica's answer to a read.
#[derive(Clone, Debug)]
pub(super) struct Told<V> {
    pub(super) newest: Option<Proposal<V>>,
    pub(super) is_contested: bool,
}

/// A replica's answer to a claim.
#[derive(Clone, Debug)]
struct Claimed<V> {
    highest: u64,
    accepted: Option<Proposal<V>>,
}

/// The next step when a quorum keeps the version.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Then {
    Answer,
    /// Read again: this read has settled a write, whose tag may no longer be the highest.
    AskAgain,
}

/// Returns those of a key's old and new replicas that an operation needs during a transfer.
fn consulted<'a>(replicas: &'a [NodeId], config: &Config) -> &'a [NodeId] {
    let start = if config.rules.needs_old_quorum() { 0 } else { config.replicas };
    &replicas[start..if config.rules.needs_new_quorum() { replicas.len() } else { config.replicas }]
}

/// Counts answers towards a quorum. During a transfer, the smaller count of two sets decides.
fn count<'a>(ring: &Ownership, config: &Config, key: Key, nodes: impl Iterator<Item = &'a NodeId> + Clone) -> usize {
    if !ring.is_changing() {
        return nodes.count();
    }
    let among = |replicas: &[NodeId]| nodes.clone().filter(|node| replicas.contains(node)).count();
    consulted(&ring.of(key), config).chunks(config.replicas).map(among).min().unwrap_or(0)
}

impl<S: Spec> Store<S> {
    /// Starts an operation for a client.
    pub(super) fn coordinate<N: Envelope<S>>(&mut self, request: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, N>) {
        if self.replica.is_none() {
            return ctx.reject(request, None);
        }
        if self.tasks.values().filter_map(|task| task.client.as_ref()).any(|(open, _)| open.op == request.op) {
            return; // The client has timed out and asks again; one answer is enough.
        }
        let key = S::key(&op);
        let quorum = self.config.read_quorum.max(self.config.write_quorum);
        // Looking up the replicas takes time, so the cheaper test comes first.
        if ctx.is_overloaded() && ctx.is_overloaded_for(self.ring.of(key).iter().copied(), quorum) {
            return ctx.refuse(request);
        }
        if S::is_read(&op) {
            let step = Step::Ask { told: Map::new() };
            return self.begin(Task { key, client: Some((request, op)), step }, ctx);
        }
        match S::footprint(&op, None) {
            Footprint::Overwrites(value) => {
                let write = Write { op: request.op, value };
                // On slow links, a client retries before its first attempt can finish. Elsewhere
                // that attempt has usually failed, so only a node that has seen contention waits.
                let yields = request.attempt > 1 && self.has_been_refused;
                let rounds = if yields { self.config.rules.rounds_to_yield() } else { 0 };
                let attempt = Deferred { write, rival: None, number: u32::from(request.attempt), rounds };
                self.yield_or_claim(key, Some((request, op)), attempt, ctx);
            }
            // An operation whose result depends on the present state is no write to a register.
            _ => ctx.reject(request, None),
        }
    }

    pub(super) fn on_told<N: Envelope<S>>(
        &mut self,
        from: NodeId,
        call: Call,
        answer: Told<S::State>,
        ctx: &mut Ctx<'_, N>,
    ) {
        let quorum = self.config.rules.quorum(self.config.read_quorum);
        let write_quorum = self.config.rules.quorum(self.config.write_quorum);
        let (key, told, quorum) = match self.tasks.get_mut(&call) {
            Some(Task { key, step: Step::Ask { told }, .. }) => (key, told, quorum),
            // The round must take as long as the slower phase of the other attempt.
            Some(Task { key, step: Step::Yield { told, .. }, .. }) => (key, told, quorum.max(write_quorum)),
            _ => return,
        };
        told.insert(from, answer);
        if count(&self.ring, &self.config, *key, told.keys()) < quorum {
            return;
        }
        let versions = told.values().filter_map(|told| told.newest.as_ref());
        let newest = versions.max_by_key(|proposal| (proposal.version.tag, proposal.ballot)).cloned();
        let holds = |told: &Told<_>| {
            told.newest == newest && (!told.is_contested || self.config.rules.trusts_contested_version())
        };
        let holders =
            count(&self.ring, &self.config, *key, told.iter().filter(|(_, told)| holds(told)).map(|(node, _)| node));
        let Some(task) = self.end(call, ctx) else { return };
        if let Step::Yield { attempt, .. } = &task.step {
            let settled = newest.as_ref().filter(|_| holders >= write_quorum).map(|proposal| &proposal.version);
            let is_refused = |it: &Proposal<_>| it.version.op == attempt.write.op && Some(it.ballot) < attempt.rival;
            match (&task.client, settled) {
                // The other attempt has completed the client's write.
                (Some((request, op)), Some(version)) if version.op == request.op => {
                    self.settled.push((task.key, version.op, version.tag));
                    return ctx.reply(*request, S::apply(&mut S::State::default(), op));
                }
                // The read no longer needs the refused write-back, and continues like any other.
                (Some((_, op)), _) if S::is_read(op) && (settled.is_some() || !newest.iter().any(is_refused)) => {}
                // The repair is obsolete. The next comparison starts another if necessary.
                (None, _) if !self.replica().and_then(|own| own.newest(task.key)).is_some_and(is_refused) => return,
                _ => return self.yield_or_claim(task.key, task.client, attempt.clone(), ctx),
            }
        }
        match newest {
            None => self.answer_read(&task, &S::State::default(), ctx),
            Some(proposal) if self.config.rules.may_answer(holders, write_quorum) => {
                self.answer_read(&task, &proposal.version.value, ctx);
            }
            Some(proposal) => {
                let step = Step::Keep { proposal, stored: Set::new(), then: Then::Answer };
                self.begin(Task { step, ..task }, ctx);
            }
        }
    }

    pub(super) fn on_claimed<N: Envelope<S>>(
        &mut self,
        from: NodeId,
        call: Call,
        highest: u64,
        accepted: Option<Proposal<S::State>>,
        ctx: &mut Ctx<'_, N>,
    ) {
        let rules = self.config.rules;
        let quorum = rules.quorum(self.config.read_quorum);
        let Some(Task { key, step: Step::Claim { claimed, .. }, .. }) = self.tasks.get_mut(&call) else { return };
        claimed.insert(from, Claimed { highest, accepted });
        if count(&self.ring, &self.config, *key, claimed.keys()) < quorum {
            return;
        }
        let Some(Task { key, client, step: Step::Claim { write, ballot, claimed } }) = self.end(call, ctx) else {
            return;
        };
        let highest = claimed.values().map(|claimed| claimed.highest).max().unwrap_or(0);
        let earlier = claimed.values().filter_map(|claimed| claimed.accepted.as_ref());
        let earlier = earlier.max_by_key(|proposal| proposal.ballot).map(|proposal| proposal.version.tag);
        let tag = rules.takes_over(earlier).unwrap_or_else(|| rules.tag(highest, write.op));
        let own = client.as_ref().is_none_or(|(request, _)| request.op == write.op);
        let then = if own { Then::Answer } else { Then::AskAgain };
        let proposal = Proposal { ballot, version: Version { op: write.op, tag, value: write.value } };
        self.begin(Task { key, client, step: Step::Keep { proposal, stored: Set::new(), then } }, ctx);
    }

    pub(super) fn on_stored<N: Envelope<S>>(&mut self, from: NodeId, call: Call, ctx: &mut Ctx<'_, N>) {
        let quorum = self.config.rules.quorum(self.config.write_quorum);
        let Some(Task { key, step: Step::Keep { stored, .. }, .. }) = self.tasks.get_mut(&call) else { return };
        stored.insert(from);
        if count(&self.ring, &self.config, *key, stored.iter()) < quorum {
            return;
        }
        let Some(task) = self.end(call, ctx) else { return };
        let Step::Keep { proposal: Proposal { version, .. }, then, .. } = &task.step else { return };
        self.settled.push((task.key, version.op, version.tag));
        match &task.client {
            _ if *then == Then::AskAgain => {
                self.begin(Task { step: Step::Ask { told: Map::new() }, ..task }, ctx);
            }
            Some((_, op)) if S::is_read(op) => self.answer_read(&task, &version.value, ctx),
            Some((request, op)) => ctx.reply(*request, S::apply(&mut S::State::default(), op)),
            None => self.continue_repairs(ctx),
        }
    }

    /// Brings the other replicas of a key up to this node's newest version of it, unless a repair
    /// of the key is in progress.
    pub(super) fn spread<N: Envelope<S>>(&mut self, key: Key, proposal: Proposal<S::State>, ctx: &mut Ctx<'_, N>) {
        if self.tasks.values().any(|task| task.client.is_none() && task.key == key) {
            return;
        }
        let first = Repairs { latest: self.next, late_refusals: 0, promised: 0 };
        let repairs = self.repairs.entry(key).or_insert(first);
        repairs.latest = self.next;
        if repairs.late_refusals >= LATE_REFUSALS {
            let number = std::mem::replace(repairs, first).promised.max(proposal.ballot.number).saturating_add(1);
            let write = Write { op: proposal.version.op, value: proposal.version.value };
            return self.claim(key, None, write, number, ctx);
        }
        let step = Step::Keep { proposal, stored: Set::new(), then: Then::Answer };
        self.begin(Task { key, client: None, step }, ctx);
    }

    pub(super) fn is_repairing(&self) -> bool {
        self.tasks.values().any(|task| task.client.is_none())
    }

    pub(super) fn on_refused(&mut self, call: Call, promised: Ballot) {
        self.has_been_refused = true;
        let Some(step) = self.step(call) else {
            if let Some(repairs) = self.repairs.values_mut().find(|repairs| repairs.latest == call) {
                repairs.late_refusals += 1;
                repairs.promised = repairs.promised.max(promised.number);
            }
            return;
        };
        let write = match step {
            Step::Ask { .. } | Step::Yield { .. } => return,
            Step::Refused { promised: known, .. } => {
                *known = promised.max(*known);
                return;
            }
            Step::Claim { write, .. } => write.clone(),
            Step::Keep { proposal, .. } => Write { op: proposal.version.op, value: proposal.version.value.clone() },
        };
        *step = Step::Refused { write, promised };
    }

    /// Handles the timeout of a call: asks again, or prepares a later attempt after a refusal.
    pub(super) fn ask_again<N: Envelope<S>>(&mut self, call: Call, ctx: &mut Ctx<'_, N>) {
        match self.step(call) {
            None => {}
            Some(Step::Refused { .. }) => {
                if let Some(Task { key, client, step: Step::Refused { write, promised } }) = self.end(call, ctx) {
                    let (number, rounds) = (promised.number.saturating_add(1), self.config.rules.rounds_to_yield());
                    self.yield_or_claim(key, client, Deferred { write, rival: Some(promised), number, rounds }, ctx);
                }
            }
            // A backlog to any node suggests that the question or its answer is waiting in one.
            Some(_) if ctx.has_backlog() => self.await_answers(call, ctx),
            Some(_) => self.ask(call, ctx),
        }
    }

    /// Asks all questions again, because the answers of different epochs make no quorum.
    pub(super) fn restart_calls<N: Envelope<S>>(&mut self, ctx: &mut Ctx<'_, N>) {
        for call in Vec::from_iter(self.tasks.keys().copied()) {
            match self.step(call) {
                Some(Step::Ask { told } | Step::Yield { told, .. }) => told.clear(),
                Some(Step::Claim { claimed, .. }) => claimed.clear(),
                Some(Step::Keep { stored, .. }) => stored.clear(),
                Some(Step::Refused { .. }) | None => continue,
            }
            self.ask(call, ctx);
        }
    }

    /// Waits for another round trip, or makes the attempt if it has waited for long enough.
    fn yield_or_claim<N: Envelope<S>>(
        &mut self,
        key: Key,
        client: Option<(RequestId, S::Op)>,
        attempt: Deferred<S::State>,
        ctx: &mut Ctx<'_, N>,
    ) {
        let Some(rounds) = attempt.rounds.checked_sub(1) else {
            return self.claim(key, client, attempt.write, attempt.number, ctx);
        };
        let step = Step::Yield { attempt: Deferred { rounds, ..attempt }, told: Map::new() };
        self.begin(Task { key, client, step }, ctx);
    }

    /// Makes an attempt at a write.
    fn claim<N: Envelope<S>>(
        &mut self,
        key: Key,
        client: Option<(RequestId, S::Op)>,
        write: Write<S::State>,
        number: u32,
        ctx: &mut Ctx<'_, N>,
    ) {
        let ballot = Ballot { number, call: self.next };
        self.begin(Task { key, client, step: Step::Claim { write, ballot, claimed: Map::new() } }, ctx);
    }

    fn begin<N: Envelope<S>>(&mut self, task: Task<S>, ctx: &mut Ctx<'_, N>) {
        let call = self.next;
        self.next = Call(call.0 + 1);
        self.tasks.insert(call, task);
        self.ask(call, ctx);
    }

    /// Sends a task's question to all replicas that have not answered it, and sets the timer for
    /// the next try.
    fn ask<N: Envelope<S>>(&mut self, call: Call, ctx: &mut Ctx<'_, N>) {
        let Some(task) = self.tasks.get(&call) else { return };
        let key = task.key;
        let replicas = self.ring.of(key);
        let replicas = if self.ring.is_changing() { consulted(&replicas, &self.config) } else { &replicas };
        for (index, &replica) in replicas.iter().enumerate() {
            let msg = match &task.step {
                _ if index >= self.config.replicas && replicas[..index].contains(&replica) => continue,
                Step::Ask { told } | Step::Yield { told, .. } if !told.contains_key(&replica) => Msg::Ask { call, key },
                Step::Claim { write, ballot, claimed } if !claimed.contains_key(&replica) => {
                    Msg::Claim { ballot: *ballot, key, op: write.op }
                }
                Step::Keep { proposal, stored, .. } if !stored.contains(&replica) => {
                    Msg::Store { call, key, proposal: proposal.clone() }
                }
                _ => continue,
            };
            ctx.send(replica, N::message(msg, self.stamp()));
        }
        self.await_answers(call, ctx);
    }

    fn await_answers<N: Envelope<S>>(&self, call: Call, ctx: &mut Ctx<'_, N>) {
        let wait = ctx.rng().span(self.config.retry);
        ctx.set_timer(Timer::AskAgain(call).into(), wait);
    }

    fn answer_read<N: Envelope<S>>(&self, task: &Task<S>, state: &S::State, ctx: &mut Ctx<'_, N>) {
        if let Some((request, op)) = &task.client {
            ctx.reply(*request, S::apply(&mut state.clone(), op));
        }
    }

    fn step(&mut self, call: Call) -> Option<&mut Step<S::State>> {
        Some(&mut self.tasks.get_mut(&call)?.step)
    }

    fn end<N: Envelope<S>>(&mut self, call: Call, ctx: &mut Ctx<'_, N>) -> Option<Task<S>> {
        ctx.cancel_timer(Timer::AskAgain(call).into());
        self.tasks.remove(&call)
    }
}
