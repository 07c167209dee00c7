//! The agent: the node that a client asks carries its transaction through the groups. Any node can
//! end what an agent has left.

use shaketable_protocols::shared::locking::{Access, Turn, access, answer};
use shaketable_sim::base::id::{ClientId, Key, RequestId};
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::spec::{any, list, lists};

use super::milestones;
use super::rules::{Age, Rules, Why};
use super::store::{Decision, Group, Op, Ret, Step};
use super::{Agents, Timer};
use crate::host::layer::{Call, LayerCtx};

/// The parameters of an agent.
#[derive(Clone, Copy, Debug)]
pub struct Config {
    /// How long a transaction waits until it asks for locked lists again.
    pub(super) retry: Span,
    /// How long an older transaction waits for a younger one before it ends it.
    pub(super) courtesy: Span,
    /// How long an agent tries to prepare a transaction before it aborts it.
    pub(super) patience: Span,
    /// How long a transaction may be open before it counts as abandoned.
    pub(super) abandoned: Span,
    pub(super) rules: &'static dyn Rules,
}

/// A transaction at its agent, until it is decided.
#[derive(Clone, Debug)]
pub(super) struct Work {
    op: lists::Op,
    /// The last commit of its client, as far as this node knew.
    turn: Turn,
    /// The groups that have its lists, the one with the lowest first.
    groups: Vec<Group>,
    /// What each group has read that has locked its lists.
    reads: Map<Group, Vec<Vec<u64>>>,
    /// Who is in its way in a group, and since when.
    blocked: Map<Group, (RequestId, Instant)>,
    /// Whether the agent has proposed a decision.
    deciding: bool,
}

/// What a call to a group is for.
#[derive(Clone, Debug)]
pub(super) enum Purpose {
    /// To lock the lists of a transaction in this group.
    Prepare(RequestId, Group),
    /// To see whether lists that were locked in this group are free.
    Look(RequestId, Group),
    /// To read a single group.
    Read(RequestId),
    /// To decide about an agent's own transaction.
    Decide(RequestId),
    /// To end another's transaction that has locked lists in this group.
    End { holder: RequestId, group: Group, lists: Vec<Key>, for_whom: Option<RequestId> },
    /// To carry out a decision in this group. `home` is to know when all have.
    Finish { id: RequestId, home: Option<Group>, group: Group, for_whom: Option<RequestId> },
    /// Nobody waits for it.
    Close,
}

type Ctx<'a, 'c> = LayerCtx<'a, 'c, Agents>;

impl Agents {
    fn group(&self, list: Key, ctx: &Ctx<'_, '_>) -> Group {
        (list.index() % ctx.groups().len()) as Group
    }

    /// Returns the groups of a transaction, the one with the lowest list first.
    fn groups(&self, op: &lists::Op, ctx: &Ctx<'_, '_>) -> Vec<Group> {
        let lowest = op.steps.iter().map(|step| step.key).min().map(|list| self.group(list, ctx));
        let all: Set<Group> = op.steps.iter().map(|step| self.group(step.key, ctx)).collect();
        lowest.into_iter().chain(all.iter().copied().filter(|group| Some(*group) != lowest)).collect()
    }

    fn ask(&mut self, group: Group, step: Step, purpose: Purpose, ctx: &mut Ctx<'_, '_>) {
        let call = ctx.call(group as usize, Op::new(step, self.config.rules));
        self.purposes.insert(call, purpose);
    }

    pub(super) fn begin(&mut self, id: RequestId, op: lists::Op, ctx: &mut Ctx<'_, '_>) {
        let groups = self.groups(&op, ctx);
        let turn = last_turn(ctx, |client| client == id.op.client);
        let work = Work { op, turn, groups, reads: Map::new(), blocked: Map::new(), deciding: false };
        ctx.set_timer(Timer::Patience(id), self.config.patience);
        let groups = work.groups.clone();
        self.work.insert(id, work);
        groups.into_iter().for_each(|group| self.prepare(id, group, ctx));
    }

    /// Asks a group to lock the lists of a transaction. One that only reads, and in one group,
    /// needs no locks.
    pub(super) fn prepare(&mut self, id: RequestId, group: Group, ctx: &mut Ctx<'_, '_>) {
        let Some((groups, steps)) = self.steps(id, group, ctx) else { return };
        if only_reads(groups, &steps) {
            return self.ask(group, Step::Read { waiting: None, steps }, Purpose::Read(id), ctx);
        }
        let home = self.config.rules.home(groups, id.attempt);
        self.ask(group, Step::Prepare { id, turn: self.turn(id), home, steps }, Purpose::Prepare(id, group), ctx);
    }

    /// Looks whether lists are free for which a transaction waits. This adds nothing to the log.
    pub(super) fn look(&mut self, id: RequestId, group: Group, ctx: &mut Ctx<'_, '_>) {
        let Some((groups, steps)) = self.steps(id, group, ctx) else { return };
        if only_reads(groups, &steps) {
            return self.prepare(id, group, ctx);
        }
        self.ask(group, Step::Read { waiting: Some(id), steps }, Purpose::Look(id, group), ctx);
    }

    fn turn(&self, id: RequestId) -> Turn {
        self.work.get(&id).map_or(0, |work| work.turn)
    }

    /// Returns the groups of a transaction of this agent, and its steps in one of them.
    fn steps(&self, id: RequestId, group: Group, ctx: &Ctx<'_, '_>) -> Option<(&[Group], Vec<list::Op>)> {
        let Work { op, groups, .. } = self.work.get(&id)?;
        let own = |step: &&list::Op| self.group(step.key, ctx) == group;
        Some((groups, op.steps.iter().filter(own).cloned().collect()))
    }

    /// Handles what a group has returned.
    pub(super) fn returned(&mut self, call: Call, ret: Ret, ctx: &mut Ctx<'_, '_>) {
        match (self.purposes.remove(&call), ret) {
            (Some(Purpose::Prepare(id, group)), Ret::Locked(reads)) => self.locked(id, group, reads, ctx),
            (Some(Purpose::Read(id)), Ret::Locked(reads)) => {
                let known = self.end_work(id, ctx);
                known.into_iter().for_each(|_| ctx.reply(id, any::Ret::Lists(lists::Ret(reads.clone().into()))));
            }
            (Some(Purpose::Look(id, group)), Ret::Locked(_)) => self.prepare(id, group, ctx),
            (
                Some(Purpose::Prepare(id, group) | Purpose::Look(id, group)),
                Ret::InTheWay { holder, turn, home, lists },
            ) => {
                let Some(since) = self.blocked(id, group, holder, ctx.monotonic()) else { return };
                let waited = ctx.monotonic().since(since) >= self.config.courtesy;
                if waited && self.config.rules.wounds(Age::since(self.turn(id), id), Age::since(turn, holder)) {
                    ctx.reached(milestones::WOUNDED);
                    self.end(holder, home, (group, lists), (Why::Younger, Some(id)), ctx);
                } else {
                    ctx.set_timer(Timer::Retry(id, group), self.config.retry);
                }
            }
            (Some(Purpose::Read(id)), Ret::InTheWay { .. }) => {
                let group = self.work.get(&id).map(|work| work.groups[0]);
                group.into_iter().for_each(|group| ctx.set_timer(Timer::Retry(id, group), self.config.retry));
            }
            (Some(Purpose::Prepare(id, _)), Ret::Over) => self.decide(id, Decision::Abort, ctx),
            (Some(Purpose::Decide(id)), Ret::Stands(decision, other)) => self.decided(id, decision, other, ctx),
            (Some(Purpose::Decide(id)), Ret::Over) => self.decided(id, Decision::Abort, None, ctx),
            (Some(Purpose::End { holder, group, lists, for_whom }), ret) => {
                let commit = matches!(ret, Ret::Stands(Decision::Commit(_), _));
                let purpose = Purpose::Finish { id: holder, home: None, group, for_whom };
                self.ask(group, Step::Finish { id: holder, commit, lists }, purpose, ctx);
            }
            (Some(Purpose::Finish { id, home, group, for_whom }), Ret::Done) => {
                home.into_iter().for_each(|home| self.finished(id, home, group, ctx));
                for_whom.into_iter().for_each(|waiting| self.prepare(waiting, group, ctx));
            }
            _ => {}
        }
    }

    /// Returns since when another transaction is in the way of one of this agent.
    fn blocked(&mut self, id: RequestId, group: Group, holder: RequestId, now: Instant) -> Option<Instant> {
        let known = self.work.get_mut(&id)?.blocked.get_or_insert_with(group, || (holder, now));
        if known.0 != holder {
            *known = (holder, now);
        }
        Some(known.1)
    }

    /// A group has locked its lists. Once all have, the transaction can commit.
    fn locked(&mut self, id: RequestId, group: Group, reads: Vec<Vec<u64>>, ctx: &mut Ctx<'_, '_>) {
        let Some(work) = self.work.get_mut(&id).filter(|work| !work.deciding) else { return };
        work.reads.insert(group, reads);
        if work.reads.len() == work.groups.len() {
            let groups = ctx.groups().len();
            let answer = answer(&work.op, &work.reads, |list| (list.index() % groups) as Group);
            self.decide(id, Decision::Commit(answer), ctx);
        }
    }

    /// Proposes a decision about a transaction of this agent.
    pub(super) fn decide(&mut self, id: RequestId, decision: Decision, ctx: &mut Ctx<'_, '_>) {
        let Some(work) = self.work.get_mut(&id).filter(|work| !work.deciding) else { return };
        work.deciding = true;
        let locking =
            |purpose: &Purpose| matches!(purpose, Purpose::Prepare(own, _) | Purpose::Look(own, _) if *own == id);
        self.purposes.retain(|call, purpose| {
            !locking(purpose) || {
                ctx.drop_call(*call);
                false
            }
        });
        let home = self.config.rules.home(&work.groups, id.attempt);
        let groups = work.groups.iter().copied().filter(|group| *group != home).collect();
        let turn = last_turn(ctx, |_| true) + 1;
        self.ask(home, Step::Decide { id, decision, turn, groups }, Purpose::Decide(id), ctx);
    }

    /// The decision is in the log: answers the client, and lets the other groups carry it out.
    fn decided(&mut self, id: RequestId, decision: Decision, other: Option<lists::Ret>, ctx: &mut Ctx<'_, '_>) {
        ctx.reached(milestones::DECISION_LOGGED);
        let Some(work) = self.end_work(id, ctx) else { return };
        let commit = decision.is_commit();
        match (decision, other) {
            (Decision::Commit(answer), _) => ctx.reply(id, any::Ret::Lists(answer)),
            (Decision::Abort, Some(answer)) => {
                ctx.reached(milestones::ANSWERED_AGAIN);
                ctx.reply(id, any::Ret::Lists(answer));
            }
            (Decision::Abort, None) => ctx.reject(id, None),
        }
        let home = self.config.rules.home(&work.groups, id.attempt);
        let others: Set<Group> = work.groups.into_iter().filter(|group| *group != home).collect();
        for &group in others.iter() {
            let lists = work.op.steps.iter().map(|step| step.key).filter(|list| self.group(*list, ctx) == group);
            let step = Step::Finish { id, commit, lists: lists.collect() };
            let purpose = Purpose::Finish { id, home: commit.then_some(home), group, for_whom: None };
            self.ask(group, step, purpose, ctx);
        }
        if commit && !others.is_empty() {
            self.finishing.insert(id, others);
        }
    }

    /// A group has carried out a decision. Once all have, the one that has decided may forget it.
    fn finished(&mut self, id: RequestId, home: Group, group: Group, ctx: &mut Ctx<'_, '_>) {
        let Some(left) = self.finishing.get_mut(&id) else { return };
        left.remove(&group);
        if left.is_empty() {
            self.finishing.remove(&id);
            self.ask(home, Step::Close { id }, Purpose::Close, ctx);
        }
    }

    fn end_work(&mut self, id: RequestId, ctx: &mut Ctx<'_, '_>) -> Option<Work> {
        ctx.cancel_timer(Timer::Patience(id));
        self.work.remove(&id)
    }

    /// The agent has tried for long. It gives the transaction up, unless it has proposed to commit
    /// it: then nobody else will, and the client can be told at once.
    pub(super) fn give_up(&mut self, id: RequestId, ctx: &mut Ctx<'_, '_>) {
        let Some(Work { deciding, .. }) = self.work.get(&id) else { return };
        if self.config.rules.may_give_up(*deciding) {
            ctx.reject(id, None);
            self.decide(id, Decision::Abort, ctx);
        }
    }

    /// Ends another agent's transaction, which has locked lists of a group: it is aborted, unless
    /// it was decided before.
    fn end(
        &mut self,
        holder: RequestId,
        home: Group,
        (group, lists): (Group, Vec<Key>),
        (why, for_whom): (Why, Option<RequestId>),
        ctx: &mut Ctx<'_, '_>,
    ) {
        if self.config.rules.asks_home(why) {
            let step = Step::Decide { id: holder, decision: Decision::Abort, turn: 0, groups: Vec::new() };
            return self.ask(home, step, Purpose::End { holder, group, lists, for_whom }, ctx);
        }
        let purpose = Purpose::Finish { id: holder, home: None, group, for_whom };
        self.ask(group, Step::Finish { id: holder, commit: false, lists }, purpose, ctx);
    }

    /// Ends what has been open for long in the groups that this node leads: transactions that have
    /// locked lists, and commits that some group has not carried out.
    pub(super) fn patrol(&mut self, ctx: &mut Ctx<'_, '_>) {
        let now = ctx.monotonic();
        let (mut open, mut locked, mut unfinished) = (Set::new(), Vec::new(), Vec::new());
        for (group, replica) in (0..).zip(ctx.groups()) {
            if ctx.leader(group as usize) != ctx.me() {
                continue;
            }
            let Some((_, state)) = replica.service().objects().next() else { continue };
            let mut since = |id: RequestId| -> Instant {
                open.insert((group, id));
                *self.seen.get_or_insert_with((group, id), || now)
            };
            for (id, branch) in state.prepared.iter() {
                if now.since(since(*id)) > self.config.abandoned {
                    locked.push((*id, branch.home, (group, branch.lists())));
                }
            }
            for (op, verdict) in state.verdicts.iter().filter(|(_, verdict)| !verdict.groups.is_empty()) {
                let Some((attempt, _)) = verdict.winner else { continue };
                let id = RequestId { op: *op, attempt };
                if now.since(since(id)) > self.config.abandoned {
                    unfinished.push((id, group, verdict.groups.clone()));
                }
            }
        }
        self.seen.retain(|known, _| open.contains(known));
        for (id, home, held) in locked {
            ctx.reached(milestones::ABANDONED_ENDED);
            self.end(id, home, held, (Why::Abandoned, None), ctx);
        }
        for (id, home, groups) in unfinished {
            self.finishing.insert(id, groups.iter().copied().collect());
            for group in groups {
                let step = Step::Finish { id, commit: true, lists: Vec::new() };
                self.ask(group, step, Purpose::Finish { id, home: Some(home), group, for_whom: None }, ctx);
            }
        }
    }
}

/// Returns whether a transaction only reads, and in one group.
fn only_reads(groups: &[Group], steps: &[list::Op]) -> bool {
    groups.len() == 1 && steps.iter().all(|step| access(step) == Access::Read)
}

/// Returns the last commit of these clients in this node's replicas. They may lag, which only
/// makes a transaction older.
fn last_turn(ctx: &Ctx<'_, '_>, includes: impl Fn(ClientId) -> bool) -> Turn {
    let states = ctx.groups().iter().filter_map(|replica| replica.service().objects().next());
    let turns = states.flat_map(|(_, state)| state.turns.iter());
    turns.filter(|(client, _)| includes(**client)).map(|(_, turn)| *turn).max().unwrap_or(0)
}
