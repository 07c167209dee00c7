//! What each group replicates: lists, the locks of prepared transactions, and verdicts.
//!
//! Every operation may come again: an agent repeats a call until it is answered, and a node that
//! finds leftovers does the same as the agent that left them.

use std::fmt;

use serde::Serialize;
use shaketable_sim::base::id::{ClientId, Key, OpId, RequestId};
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::spec::{Spec, list, lists};

pub use super::rules::Group;
use shaketable_protocols::shared::locking::{self, Lists, Turn};
use shaketable_protocols::shared::replicated::ByRules;

use super::rules::{Age, Logged, Rules};

/// The replicated state machine.
#[derive(Clone, Debug)]
pub struct Store;

/// An operation. All replicas must carry it out by the same rules, so it brings them.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Op {
    /// What is to be done.
    pub step: Step,
    #[serde(skip)]
    rules: ByRules<dyn Rules>,
}

/// What a group does for a transaction, which is named by the attempt that began it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Step {
    /// Locks these lists and reads them, or gets in line for them.
    Prepare {
        /// The transaction.
        id: RequestId,
        /// The last commit of its client.
        turn: Turn,
        /// The group that decides about it.
        home: Group,
        /// The steps on lists of this group.
        steps: Vec<list::Op>,
    },
    /// Decides, and carries that out in this group: the first decision about a transaction stands.
    Decide {
        /// The transaction.
        id: RequestId,
        /// The decision that is proposed.
        decision: Decision,
        /// The logical time of a commit.
        turn: Turn,
        /// The other groups that are to carry out a commit.
        groups: Vec<Group>,
    },
    /// Carries out a decision of another group, and frees the lists.
    Finish {
        /// The transaction.
        id: RequestId,
        /// Whether it commits.
        commit: bool,
        /// The lists that it has locked here.
        lists: Vec<Key>,
    },
    /// All groups have carried out the decision.
    Close {
        /// The transaction.
        id: RequestId,
    },
    /// Reads lists, unless a transaction is in the way.
    Read {
        /// The transaction that waits for them, if there is one.
        waiting: Option<RequestId>,
        /// The steps on lists of this group.
        steps: Vec<list::Op>,
    },
}

/// What becomes of a transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Decision {
    /// It takes effect, and its client gets this answer.
    Commit(lists::Ret),
    /// It has no effect.
    Abort,
}

/// A result.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ret {
    /// The lists are locked, and this is what was read.
    Locked(Vec<Vec<u64>>),
    /// Another transaction has locked one of the lists, or is older and waits for one.
    InTheWay {
        /// That transaction.
        holder: RequestId,
        /// The last commit of its client.
        turn: Turn,
        /// The group that decides about it.
        home: Group,
        /// Its lists here.
        lists: Vec<Key>,
    },
    /// The transaction has ended here: it was decided, or its client has gone on.
    Over,
    /// The decision that stands, and the answer if another attempt has committed.
    Stands(Decision, Option<lists::Ret>),
    /// It is done.
    Done,
}

/// The state of a group.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub struct State {
    /// The lists, with everything that has committed.
    pub lists: Lists,
    /// The transactions that have locked lists, or wait for them.
    pub prepared: Map<RequestId, Branch>,
    /// By client: the last operation that has ended here, with the attempts at it.
    pub ended: Map<ClientId, (u32, Set<u16>)>,
    /// The operations about which this group decides: of each client those that are open, and the
    /// last.
    pub verdicts: Map<OpId, Verdict>,
    /// By client: the last commit that this group has decided.
    pub turns: Map<ClientId, Turn>,
}

/// The part of a transaction in a group.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Branch {
    /// The last commit of its client.
    pub turn: Turn,
    /// The group that decides.
    pub home: Group,
    /// The steps on lists of this group.
    pub steps: Vec<list::Op>,
    /// The lists that were read when it locked its lists; `None` while it waits for them.
    pub reads: Option<Vec<Vec<u64>>>,
}

/// What was decided about an operation.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub struct Verdict {
    /// The attempt that has committed, and its answer.
    pub winner: Option<(u16, lists::Ret)>,
    /// The attempts that were aborted.
    pub refused: Set<u16>,
    /// The other groups that have to carry out the commit; none once all have.
    pub groups: Vec<Group>,
}

impl Branch {
    /// Returns its lists.
    pub fn lists(&self) -> Vec<Key> {
        self.steps.iter().map(|step| step.key).collect()
    }
}

impl Op {
    /// Returns an operation that is carried out by these rules.
    pub fn new(step: Step, rules: &'static dyn Rules) -> Op {
        Op { step, rules: ByRules(rules) }
    }
}

impl Spec for Store {
    type Op = Op;
    type Ret = Ret;
    type State = State;

    fn key(_: &Op) -> Key {
        Key::at(0)
    }

    fn apply(state: &mut State, op @ Op { step, rules: ByRules(rules) }: &Op) -> Ret {
        match step {
            Step::Prepare { id, turn, home, steps } => state.prepare((*id, *turn), *home, steps, *rules),
            Step::Decide { id, decision, turn, groups } => state.decide((*id, *turn), decision, groups, *rules),
            Step::Finish { id, commit, lists } => state.finish(*id, *commit, lists, *rules),
            Step::Close { id } => {
                state.verdicts.get_mut(&id.op).into_iter().for_each(|verdict| verdict.groups.clear());
                Ret::Done
            }
            Step::Read { .. } => Self::apply_read(state, op),
        }
    }

    fn apply_read(state: &State, op: &Op) -> Ret {
        let Step::Read { waiting, steps } = &op.step else { return Self::apply(&mut state.clone(), op) };
        // A transaction that has lost its place in the line gets a new one by preparing again.
        let own = waiting.map(|id| (id, state.prepared.get(&id).map_or(0, |branch| branch.turn)));
        state.in_the_way(own, steps, op.rules.0).unwrap_or_else(|| Ret::Locked(locking::read(&state.lists, steps)))
    }

    fn is_read(op: &Op) -> bool {
        match &op.step {
            Step::Read { .. } => true,
            Step::Prepare { .. } => !op.rules.0.is_logged(Logged::Prepare),
            Step::Decide { decision: Decision::Abort, .. } => !op.rules.0.is_logged(Logged::Abort),
            _ => false,
        }
    }

    fn is_idempotent(_: &Op) -> bool {
        true
    }
}

impl State {
    fn prepare(&mut self, (id, turn): (RequestId, Turn), home: Group, steps: &[list::Op], rules: &dyn Rules) -> Ret {
        if let Some(Branch { reads: Some(reads), .. }) = self.prepared.get(&id) {
            return Ret::Locked(reads.clone());
        }
        if rules.refuses_ended() && self.has_ended(id) {
            return Ret::Over;
        }
        let holder = self.in_the_way(Some((id, turn)), steps, rules);
        let reads = holder.is_none().then(|| locking::read(&self.lists, steps));
        self.prepared.insert(id, Branch { turn, home, steps: steps.to_vec(), reads: reads.clone() });
        holder.unwrap_or_else(|| Ret::Locked(reads.unwrap_or_default()))
    }

    /// Returns whether a transaction has ended here, or a later operation of its client.
    fn has_ended(&self, id: RequestId) -> bool {
        let last = self.ended.get(&id.op.client);
        last.is_some_and(|(seq, attempts)| id.op.seq < *seq || id.op.seq == *seq && attempts.contains(&id.attempt))
    }

    fn in_the_way(&self, own: Option<(RequestId, Turn)>, steps: &[list::Op], rules: &dyn Rules) -> Option<Ret> {
        let conflicts = |branch: &Branch| {
            steps.iter().any(|step| {
                let held = locking::access_to(step.key, &branch.steps);
                held.is_some_and(|held| rules.conflicts(locking::access(step), held))
            })
        };
        // Locked lists stay locked, and of those that wait for them the oldest is served first.
        let is_ahead = |holder: RequestId, branch: &Branch| match own {
            Some((id, turn)) => {
                holder != id && (branch.reads.is_some() || Age::since(branch.turn, holder) < Age::since(turn, id))
            }
            None => branch.reads.is_some(),
        };
        let mut others = self.prepared.iter().filter(|(holder, branch)| is_ahead(**holder, branch));
        let (holder, branch) = others.find(|(_, branch)| conflicts(branch))?;
        Some(Ret::InTheWay { holder: *holder, turn: branch.turn, home: branch.home, lists: branch.lists() })
    }

    fn decide(
        &mut self,
        (id, turn): (RequestId, Turn),
        decision: &Decision,
        groups: &[Group],
        rules: &dyn Rules,
    ) -> Ret {
        let ret = self.verdict(id, decision, groups, rules);
        let commits = matches!(ret, Ret::Stands(Decision::Commit(_), _));
        if commits {
            let last = self.turns.get_or_default(id.op.client);
            *last = turn.max(*last);
        }
        self.finish(id, commits, &[], rules);
        ret
    }

    fn verdict(&mut self, id: RequestId, decision: &Decision, groups: &[Group], rules: &dyn Rules) -> Ret {
        // An operation that is closed is forgotten when its client has gone on.
        let later = OpId { seq: id.op.seq + 1, ..id.op }..=OpId { seq: u32::MAX, ..id.op };
        if !self.verdicts.contains_key(&id.op) && self.verdicts.range(later).next().is_some() {
            return Ret::Over;
        }
        let earlier = OpId { seq: 0, ..id.op }..id.op;
        let over: Vec<OpId> =
            self.verdicts.range(earlier).filter(|(_, verdict)| verdict.groups.is_empty()).map(|(op, _)| *op).collect();
        over.iter().for_each(|op| drop(self.verdicts.remove(op)));
        let verdict = self.verdicts.get_or_default(id.op);
        match &verdict.winner {
            Some((winner, answer)) if *winner == id.attempt => {
                return Ret::Stands(Decision::Commit(answer.clone()), None);
            }
            Some((_, answer)) => return Ret::Stands(Decision::Abort, Some(answer.clone())),
            None => {}
        }
        match decision {
            Decision::Commit(answer) if !rules.stands(verdict.refused.contains(&id.attempt)) => {
                verdict.winner = Some((id.attempt, answer.clone()));
                verdict.groups = groups.to_vec();
                Ret::Stands(decision.clone(), None)
            }
            _ => {
                if !rules.keeps_refusals() {
                    verdict.refused.clear();
                }
                verdict.refused.insert(id.attempt);
                Ret::Stands(Decision::Abort, None)
            }
        }
    }

    fn finish(&mut self, id: RequestId, commit: bool, lists: &[Key], rules: &dyn Rules) -> Ret {
        let own = self.prepared.remove(&id);
        if let Some(branch) = own.filter(|branch| commit && branch.reads.is_some()) {
            locking::append(&mut self.lists, &branch.steps);
        }
        // Whatever else has locked these lists now keeps them.
        let uses = |branch: &Branch| branch.steps.iter().any(|step| lists.contains(&step.key));
        self.prepared.retain(|holder, branch| !uses(branch) || rules.keeps_lock(*holder, id));
        if rules.remembers_ended() {
            let (seq, attempts) = self.ended.get_or_default(id.op.client);
            if *seq < id.op.seq {
                (*seq, *attempts) = (id.op.seq, Set::new());
            }
            if *seq == id.op.seq {
                attempts.insert(id.attempt);
            }
        }
        Ret::Done
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.step {
            Step::Prepare { id, steps, .. } => write!(f, "prepare {id}: {}", lists::Op { steps: steps.clone() }),
            Step::Decide { id, decision, .. } => write!(f, "decide {id}: {}", decision.word()),
            Step::Finish { id, commit, .. } => write!(f, "finish {id}: {}", if *commit { "commit" } else { "abort" }),
            Step::Close { id } => write!(f, "close {id}"),
            Step::Read { waiting: None, steps } => write!(f, "{}", lists::Op { steps: steps.clone() }),
            Step::Read { waiting: Some(id), .. } => write!(f, "may {id} proceed?"),
        }
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ret::Locked(reads) => write!(f, "locked, {}", lists::Ret(reads.clone().into())),
            Ret::InTheWay { holder, .. } => write!(f, "blocked by {holder}"),
            Ret::Over => f.write_str("over"),
            Ret::Stands(decision, _) => f.write_str(decision.word()),
            Ret::Done => f.write_str("done"),
        }
    }
}

impl Decision {
    /// Returns whether the transaction takes effect.
    pub fn is_commit(&self) -> bool {
        matches!(self, Decision::Commit(_))
    }

    fn word(&self) -> &'static str {
        if self.is_commit() { "commit" } else { "abort" }
    }
}
