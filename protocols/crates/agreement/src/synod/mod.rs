//! The Synod: single-decree Paxos, with its three roles kept apart.
//!
//! Sources: Lamport, "Paxos Made Simple", 2001, §2 (cited by §); "The Part-Time Parliament", 1998,
//! §2 (Parliament §).
//!
//! Clients propose values, and exactly one of them is chosen, for good. Here one value is chosen
//! for each object of the service. Every node is a proposer, an acceptor and a learner, and these
//! roles exchange messages even within a node.
//!
//! 1. A client sends its value to any node. The proposer there picks a ballot above all that it has
//!    tried or heard of, and makes it durable (§2.5).
//! 2. Phase 1a: the proposer sends `Prepare` with the ballot to all acceptors.
//! 3. Phase 1b: an acceptor that has promised no higher ballot promises to accept nothing below
//!    this one. Once the promise is durable, it answers with the proposal that it accepted last.
//! 4. A majority of promises ends phase 1. The proposer must take the value of the highest-numbered
//!    proposal that they report, because it may be chosen already (P2c). If they report none, it
//!    takes its client's value.
//! 5. Phase 2a: the proposer sends `Accept` with the ballot and the value to all acceptors.
//! 6. Phase 2b: an acceptor that has promised no higher ballot accepts the proposal. Once that is
//!    durable, it tells the learners.
//! 7. The value is chosen when a majority has accepted it in one ballot. A learner that has heard
//!    from a majority knows this, and its node answers the clients that wait.
//! 8. An acceptor that has promised a higher ballot answers `Nack` in either phase, and the
//!    proposer gives up its attempt.
//! 9. The proposer tries again with a higher ballot after a random wait, so that two proposers do
//!    not overtake each other for ever (§2.4).
//!
//! ```text
//! client      proposer               acceptors       learners
//!   |             |                  |   |   |           |
//!   |--propose 7->|                  |   |   |           |  step 1
//!   |             |--Prepare 4.n1--->|-->|-->|           |  step 2
//!   |             |<-Promise 4.n1----|   |   |           |  step 3: has accepted nothing
//!   |             |<-Promise 4.n1--------|   |           |  step 3: has accepted 5 in ballot 2.n3
//!   |             |                  |   |   |           |  step 4: 5 may be chosen, so propose 5
//!   |             |--Accept 4.n1: 5->|-->|-->|           |  step 5
//!   |             |                  |--Accepted 4.n1: 5>|  step 6
//!   |             |                  |   |--Accepted---->|  step 6
//!   |<------------------- 5 -----------------------------|  step 7: 5 is chosen
//! ```
//!
//! | what | where in the papers | here |
//! |---|---|---|
//! | the decisions on which safety rests | §2.1–§2.3, §2.5 | [`rules`] |
//! | what to propose | §2.2 | [`proposer`] |
//! | what to promise and what to accept | §2.2 | [`acceptor`] |
//! | what was chosen | §2.3 | [`learner`] |
//! | stable storage | §2.5 | [`types::Record`], `stable` |
//! | retries, so that duels end | §2.4 | this module |
//! | invariants: P1a, P2b, P2c and their consequences | §2.1, §2.2 | [`invariants`] |
//! | exhaustive exploration of a few proposers and acceptors | | [`small`] |
//!
//! Choices that the papers leave open:
//! - Every node proposes at once when a client asks it: no proposer is distinguished (§2.4). The
//!   wait before a retry is random and grows.
//! - A proposer that hears of a higher ballot than its own gives up its attempt and waits.
//! - Acceptors tell all learners what they accept, or only the learner of the node that proposed it
//!   (`learners`, §2.3). A learner that missed it lets its node propose when a client asks (the end
//!   of §2.3); without a client, it need not know.
//! - A node whose disk has lost promises no longer takes part ([`Role::Faulty`]).

use std::collections::BTreeMap;

use shaketable_sim::base::id::{Key, NodeId, RequestId};
use shaketable_sim::facts::view::View;
use shaketable_sim::facts::{Command, Milestone, Observation, Role};
use shaketable_sim::node::{Ctx, Node, Op, Recovered};
use shaketable_sim::spec::Spec;

pub mod acceptor;
pub mod bugs;
mod catalogue;
pub mod config;
pub mod invariants;
pub mod learner;
mod milestones;
pub mod proposer;
pub mod rules;
pub mod small;
mod stable;
mod swarm;
pub mod types;
mod view;

use shaketable_protocols::shared::commands::UNSUPPORTED;
use shaketable_protocols::shared::compaction;

use acceptor::Acceptor;
pub use catalogue::descriptor;
pub use config::Config;
use config::Learners;
use learner::Learner;
use proposer::Proposer;
use types::{Ballot, Msg, Record, Timer, Vote, Word};

/// Maximum number of times that the wait before a retry is doubled.
const DOUBLINGS: u32 = 4;

/// A node.
///
/// The service must be one whose objects are settled by the first operation on them, as [consensus
/// objects](shaketable_sim::spec::consensus) are. The decided value is that operation.
#[derive(Clone, Debug)]
pub struct Synod<S: Spec> {
    config: Config,
    me: NodeId,
    nodes: usize,
    standing: Standing,
    decrees: BTreeMap<Key, Decree<S::Op>>,
    /// The decrees that the last event may have changed.
    touched: Touched,
    /// The highest round promised for any decree.
    epoch: u64,
}

/// Whether a node takes part.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Standing {
    Sound,
    /// Promises were lost with the disk (see `stable`): the node promises, accepts and answers
    /// nothing.
    Faulty,
}

/// The decrees that may have changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Touched {
    /// All of them: the node has just booted, or was told to try everything again.
    All,
    /// At most this one.
    One(Key),
}

/// A node's part in one decree: one instance of Paxos.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Decree<O> {
    /// The state of the proposer.
    pub proposer: Proposer<O>,
    /// The state of the acceptor.
    pub acceptor: Acceptor<O>,
    /// The state of the learner.
    pub learner: Learner<O>,
    /// The clients that wait for the decision, with their operations. While there are any, the
    /// retry timer is set.
    clients: Vec<(RequestId, O)>,
    /// Number of attempts that have failed.
    failures: u32,
}

impl<O> Default for Decree<O> {
    fn default() -> Self {
        Decree {
            proposer: Proposer::default(),
            acceptor: Acceptor::default(),
            learner: Learner::default(),
            clients: Vec::new(),
            failures: 0,
        }
    }
}

impl<S: Spec> Node for Synod<S> {
    type Config = Config;
    type Msg = Msg<S::Op>;
    type Timer = Timer;
    type Record = Record<S::Op>;
    type Service = S;
    type Invariants = invariants::Safety;

    const EPOCH_NAME: &'static str = "ballot";
    const MILESTONES: &'static [Milestone] = milestones::ALL;

    fn boot(config: &Config, disk: Recovered<Record<S::Op>>, ctx: &mut Ctx<'_, Self>) -> Self {
        let mut node = Synod {
            config: *config,
            me: ctx.me(),
            nodes: ctx.nodes(),
            standing: Standing::Sound,
            decrees: BTreeMap::new(),
            touched: Touched::All,
            epoch: 0,
        };
        let count = disk.records.len();
        match stable::recover(disk, config.rules) {
            Err(why) => {
                node.standing = Standing::Faulty;
                ctx.note(why);
            }
            Ok(kept) => {
                // A checkpoint has up to three records per decree.
                let superseded = count.saturating_sub(3 * kept.decrees.len()) as u64;
                let is_due = compaction::is_due(superseded, || kept.decrees.len(), ctx);
                if let Some(records) = is_due.then(|| stable::checkpoint(&kept.decrees)).or(kept.rewrite) {
                    ctx.compact(records);
                    ctx.after_sync(|_| {});
                }
                let rounds = kept.decrees.values().filter_map(|decree| decree.acceptor.promised());
                node.epoch = rounds.map(|ballot| ballot.round).max().unwrap_or(0);
                node.decrees = kept.decrees;
            }
        }
        node
    }

    fn on_message(&mut self, from: NodeId, msg: Msg<S::Op>, ctx: &mut Ctx<'_, Self>) {
        if self.standing == Standing::Faulty {
            return;
        }
        let decree = msg.decree;
        self.touched = Touched::One(decree);
        match msg.word {
            Word::Prepare(ballot) => self.on_prepare(decree, from, ballot, ctx),
            Word::Promise { ballot, vote } => self.on_promise(decree, from, ballot, vote, ctx),
            Word::Accept(vote) => self.on_accept(decree, from, vote, ctx),
            Word::Accepted(vote) => self.on_accepted(decree, from, vote, ctx),
            Word::Nack(promised) => {
                if self.decree(decree).proposer.on_nack(promised) {
                    ctx.reached(milestones::ATTEMPT_GIVEN_UP);
                }
            }
        }
    }

    fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) {
        if self.standing == Standing::Faulty {
            return ctx.reject(id, None);
        }
        let key = S::key(&op);
        self.touched = Touched::One(key);
        let decree = self.decree(key);
        if let Some(decided) = decree.learner.decided() {
            return ctx.reply(id, answer::<S>(decided, &op));
        }
        if ctx.is_overloaded() {
            return ctx.refuse(id);
        }
        decree.clients.push((id, op));
        if decree.clients.len() == 1 {
            self.propose(key, ctx);
        }
    }

    fn on_timer(&mut self, Timer::Retry(key): Timer, ctx: &mut Ctx<'_, Self>) {
        self.touched = Touched::One(key);
        let decree = self.decree(key);
        decree.failures = decree.failures.saturating_add(1);
        self.propose(key, ctx);
    }

    /// `Campaign` makes the node propose again for every decree that a client waits for.
    fn on_command(&mut self, command: &Command, ctx: &mut Ctx<'_, Self>) {
        if *command == Command::Campaign {
            self.touched = Touched::All;
            let all: Vec<Key> = self.decrees.keys().copied().collect();
            all.into_iter().for_each(|key| self.propose(key, ctx));
            // This is void if the node has proposed a value.
            ctx.ignore_command(shaketable_protocols::shared::commands::NEEDS_OPEN_DECREE);
        } else {
            ctx.ignore_command(UNSUPPORTED);
        }
    }

    fn observe(&self) -> Observation {
        let role = match self.standing {
            Standing::Sound => Role::Peer,
            Standing::Faulty => Role::Faulty,
        };
        Observation { role, epoch: self.epoch, ..Observation::default() }
    }

    fn details(&self) -> Vec<(&'static str, String)> {
        let Touched::One(key) = self.touched else { return Vec::new() };
        let decree = self.decrees.get(&key);
        let promised = decree.and_then(|decree| decree.acceptor.promised());
        let promised = promised.map_or_else(|| "nothing".to_owned(), |ballot| ballot.to_string());
        vec![("decree", key.to_string()), ("promised", promised)]
    }

    fn show(&self, view: &mut View<'_>) {
        self.show_decrees(view);
    }
}

/// Returns the result of `op` on an object on which `decided` was decided.
fn answer<S: Spec>(decided: &S::Op, op: &S::Op) -> <S as Spec>::Ret {
    let mut object = S::State::default();
    S::apply(&mut object, decided);
    S::apply(&mut object, op)
}

impl<S: Spec> Synod<S> {
    /// Returns the node's part in each decree that it has heard of.
    pub fn decrees(&self) -> &BTreeMap<Key, Decree<S::Op>> {
        &self.decrees
    }
}

/// Each function lets one role act, makes durable what that role must not forget, and sends the
/// messages that follow.
impl<S: Spec> Synod<S> {
    fn decree(&mut self, key: Key) -> &mut Decree<S::Op> {
        self.decrees.entry(key).or_default()
    }

    /// Starts phase 1a with a new ballot, if a client waits for this decree. The ballot must be
    /// durable before it is used, or the node could use it again after a restart.
    fn propose(&mut self, key: Key, ctx: &mut Ctx<'_, Self>) {
        let (rules, nodes, retry) = (self.config.rules, self.nodes, self.config.retry);
        let decree = self.decree(key);
        let Some((_, own)) = decree.clients.first().cloned() else { return };
        let wait = ctx.rng().span(retry).times(1 << decree.failures.min(DOUBLINGS));
        ctx.set_timer(Timer::Retry(key), wait);
        let ballot = decree.proposer.prepare(own, ctx.me(), rules);
        ctx.write(Record::Tried { decree: key, ballot });
        ctx.after_sync(|ctx| tell(NodeId::all(nodes), key, Word::Prepare(ballot), ctx));
    }

    fn on_prepare(&mut self, key: Key, from: NodeId, ballot: Ballot, ctx: &mut Ctx<'_, Self>) {
        let rules = self.config.rules;
        let acceptor = &mut self.decree(key).acceptor;
        let before = acceptor.promised();
        if let Err(promised) = acceptor.prepare(ballot, rules) {
            return tell([from], key, Word::Nack(promised), ctx);
        }
        if acceptor.promised() != before {
            ctx.write(Record::Promised { decree: key, ballot });
        }
        let vote = acceptor.vote().cloned();
        self.epoch = self.epoch.max(ballot.round);
        ctx.after_sync(|ctx| tell([from], key, Word::Promise { ballot, vote }, ctx));
    }

    /// Starts phase 2a, once a majority has promised.
    fn on_promise(
        &mut self,
        key: Key,
        from: NodeId,
        ballot: Ballot,
        vote: Option<Vote<S::Op>>,
        ctx: &mut Ctx<'_, Self>,
    ) {
        let (rules, nodes) = (self.config.rules, self.nodes);
        let decree = self.decree(key);
        if let Some(vote) = decree.proposer.on_promise(from, ballot, vote, nodes, rules) {
            if decree.clients.first().is_some_and(|(_, own)| *own != vote.value) {
                ctx.reached(milestones::VALUE_TAKEN_OVER);
            }
            tell(NodeId::all(nodes), key, Word::Accept(vote), ctx);
        }
    }

    fn on_accept(&mut self, key: Key, from: NodeId, vote: Vote<S::Op>, ctx: &mut Ctx<'_, Self>) {
        let (rules, nodes, learners) = (self.config.rules, self.nodes, self.config.learners);
        let acceptor = &mut self.decree(key).acceptor;
        let news = acceptor.vote() != Some(&vote);
        if let Err(promised) = acceptor.accept(vote.clone(), rules) {
            return tell([from], key, Word::Nack(promised), ctx);
        }
        if news {
            ctx.write(Record::Accepted { decree: key, vote: vote.clone() });
        }
        self.epoch = self.epoch.max(vote.ballot.round);
        ctx.after_sync(|ctx| match learners {
            Learners::All => tell(NodeId::all(nodes), key, Word::Accepted(vote), ctx),
            Learners::Proposer => tell([vote.ballot.node], key, Word::Accepted(vote), ctx),
        });
    }

    /// Answers the waiting clients as soon as the learner knows the decision.
    fn on_accepted(&mut self, key: Key, from: NodeId, vote: Vote<S::Op>, ctx: &mut Ctx<'_, Self>) {
        let (rules, nodes) = (self.config.rules, self.nodes);
        let decree = self.decree(key);
        if !decree.learner.on_accepted(from, vote, nodes, rules) {
            return;
        }
        ctx.reached(milestones::DECREE_LEARNED);
        decree.proposer.rest();
        ctx.cancel_timer(Timer::Retry(key));
        let decided = decree.learner.decided().expect("it was just learned");
        for (id, op) in std::mem::take(&mut decree.clients) {
            ctx.reply(id, answer::<S>(decided, &op));
        }
    }
}

#[track_caller]
fn tell<S: Spec>(to: impl IntoIterator<Item = NodeId>, decree: Key, word: Word<S::Op>, ctx: &mut Ctx<'_, Synod<S>>) {
    for to in to {
        ctx.send(to, Msg { decree, word: word.clone() });
    }
}
