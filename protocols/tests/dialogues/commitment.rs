//! How scripts and transcripts write two-phase and three-phase commit.
//!
//! - A transaction is the attempt that began it: `c1#1`.
//! - A node's state is its lists, what it coordinates and what it is in doubt about.
//! - There is no `disk` line: a script brings records to a disk by the events that write them.

use shaketable_all_protocols::commitment::AtomicCommit;
use shaketable_all_protocols::commitment::bugs::{three_phase, two_phase};
use shaketable_all_protocols::commitment::config::Config;
use shaketable_all_protocols::commitment::rules::Rules;
use shaketable_all_protocols::commitment::types::{Age, Decision, Msg, Record, Standing, Word};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::facts::Role;
use shaketable_sim::node::Node;
use shaketable_sim::param::{Args, ParamError};
use shaketable_sim::spec::{list, lists};

use crate::dialogues::spoken::{Setup, Spoken};

impl Spoken for AtomicCommit {
    const LINEARIZABLE: bool = true;

    fn config(args: &Args, _: usize) -> Result<Config, Vec<(&'static str, ParamError)>> {
        Config::from_args(args)
    }

    fn planted(config: Config, bug: &str) -> Option<Setup<Self>> {
        Some(Setup::planted(config, two_phase::planted(bug).or_else(|| three_phase::planted(bug))?, Config::with_rules))
    }

    fn broken(config: Config, rule: &str) -> Option<Setup<Self>> {
        let rules: &'static dyn Rules = match rule {
            "may_wait" => &EveryoneWaits,
            "may_commit" => &AnyMajority,
            "takes_over" => &NobodyTakesOver,
            "must_commit" => &AlwaysAborts,
            _ => return None,
        };
        Some(Setup::plain(config.with_rules(rules)))
    }

    fn state(&self) -> String {
        if self.observe().role == Role::Faulty {
            return "faulty".to_owned();
        }
        let lists = self.lists().iter().map(|(key, items)| format!("with {key} {}", list::Ret::Items(items.clone())));
        let coordinates = self.coordinated().keys().map(|id| format!("coordinating {id}"));
        let in_doubt = self.branches().keys().map(|id| format!("holding locks for {id}"));
        let parts: Vec<String> = lists.chain(coordinates).chain(in_doubt).collect();
        if parts.is_empty() { "at nothing".to_owned() } else { parts.join(", ") }
    }

    fn message(Msg { id, word }: &Self::Msg) -> String {
        match word {
            Word::Prepare { steps, .. } => format!("{id}: {}", shown(steps)),
            Word::Vote(None) => format!("{id}: no"),
            Word::Vote(Some(reads)) => format!("{id}: yes, {}", lists::Ret(reads.clone().into())),
            Word::Decide(decision) => format!("{id}: {}", decided(decision)),
            Word::PreCommit(answer) => format!("{id}: all have voted yes, {answer}"),
            Word::State(Standing::Coordinating) => format!("{id}: coordinates it"),
            Word::State(Standing::Participating { pre_committed, recovered }) => {
                let knows = if pre_committed.is_some() { "knows that all have voted yes" } else { "has voted yes" };
                format!("{id}: {knows}{}", if *recovered { ", and has crashed since" } else { "" })
            }
            Word::Prepared | Word::Ready | Word::Decided | Word::Done | Word::Ask => id.to_string(),
        }
    }

    fn record(record: &Self::Record) -> String {
        match record {
            Record::Formatted => "formatted".to_owned(),
            Record::Prepared { id, steps, .. } => format!("{id}: prepared, {}", shown(steps)),
            Record::PreCommitted { id, .. } => format!("{id}: all have voted yes"),
            Record::Decided { id, decision, .. } => format!("{id}: decided, {}", decided(decision)),
            Record::Settled { id, decision } => format!("{id}: settled, {}", decided(decision)),
            Record::Ended { id } => format!("{id}: ended"),
        }
    }
}

fn shown(steps: &[list::Op]) -> String {
    lists::Op { steps: steps.to_vec() }.to_string()
}

fn decided(decision: &Decision) -> &'static str {
    if decision.is_commit() { "commit" } else { "abort" }
}

/// Lets everybody wait for everybody.
#[derive(Debug)]
struct EveryoneWaits;

impl Rules for EveryoneWaits {
    fn may_wait(&self, _: Age, _: Age) -> bool {
        true
    }
}

/// Commits when more than half have voted yes.
#[derive(Debug)]
struct AnyMajority;

impl Rules for AnyMajority {
    fn may_commit(&self, votes: usize, participants: usize) -> bool {
        votes > participants / 2
    }
}

/// Leaves the decision to a coordinator that is down.
#[derive(Debug)]
struct NobodyTakesOver;

impl Rules for NobodyTakesOver {
    fn takes_over(&self, _: NodeId, _: &[NodeId]) -> bool {
        false
    }
}

/// Aborts whatever the coordinator may have decided.
#[derive(Debug)]
struct AlwaysAborts;

impl Rules for AlwaysAborts {
    fn must_commit(&self, _: bool, _: &[bool]) -> bool {
        false
    }
}
