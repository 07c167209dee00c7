//! How scripts and transcripts write the Synod.
//!
//! - A proposal is its ballot and its value: `1.n1 propose k1 7`.
//! - A node's part in a decree is the state of its proposer, what its acceptor has promised and
//!   accepted, and what its learner knows.
//! - There is no `disk` line: a script brings records to a disk by the events that write them.

use shaketable_all_protocols::synod::bugs::planted;
use shaketable_all_protocols::synod::proposer::Attempt;
use shaketable_all_protocols::synod::rules::Rules;
use shaketable_all_protocols::synod::types::{Ballot, Msg, Record, Vote, Word};
use shaketable_all_protocols::synod::{Config, Decree, Synod};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::facts::Role;
use shaketable_sim::node::Node;
use shaketable_sim::param::{Args, ParamError};
use shaketable_sim::spec::any::{Any, Op};

use crate::dialogues::spoken::{Setup, Spoken};

impl Spoken for Synod<Any> {
    const LINEARIZABLE: bool = true;

    fn config(args: &Args, _: usize) -> Result<Config, Vec<(&'static str, ParamError)>> {
        Config::from_args(args)
    }

    fn planted(config: Config, bug: &str) -> Option<Setup<Self>> {
        Some(Setup::planted(config, planted(bug)?, Config::with_rules))
    }

    fn broken(config: Config, rule: &str) -> Option<Setup<Self>> {
        let rules: &'static dyn Rules = match rule {
            "next_ballot" => &AlwaysTheFirst,
            _ => return None,
        };
        Some(Setup::plain(config.with_rules(rules)))
    }

    fn state(&self) -> String {
        if self.observe().role == Role::Faulty {
            return "faulty".to_owned();
        }
        let decrees = self.decrees().iter().map(|(key, Decree { proposer, acceptor, learner, .. })| {
            let attempt = match proposer.attempt() {
                None => "rests".to_owned(),
                Some(Attempt::Preparing { ballot, promises, .. }) => {
                    let promises: Vec<String> = promises.iter().map(ToString::to_string).collect();
                    format!("prepares {ballot} [{}]", promises.join(" "))
                }
                Some(Attempt::Proposing { vote, .. }) => format!("proposes {}", proposal(vote)),
            };
            let accepted = acceptor.vote().map_or("nothing".to_owned(), proposal);
            let chosen = learner.decided().map_or(String::new(), |chosen| format!(", knows `{chosen}` is chosen"));
            format!("{key}: {attempt}, promised {}, accepted {accepted}{chosen}", told(acceptor.promised()))
        });
        let decrees: Vec<String> = decrees.collect();
        if decrees.is_empty() { "at nothing".to_owned() } else { decrees.join("; ") }
    }

    fn message(msg: &Self::Msg) -> String {
        let Msg { decree, word } = msg;
        match word {
            Word::Prepare(ballot) | Word::Nack(ballot) => format!("{decree}: {ballot}"),
            Word::Promise { ballot, vote: None } => format!("{decree}: {ballot}, accepted nothing"),
            Word::Promise { ballot, vote: Some(vote) } => format!("{decree}: {ballot}, accepted {}", proposal(vote)),
            Word::Accept(vote) | Word::Accepted(vote) => format!("{decree}: {}", proposal(vote)),
        }
    }

    fn record(record: &Self::Record) -> String {
        match record {
            Record::Formatted => "formatted".to_owned(),
            Record::Tried { decree, ballot } => format!("{decree}: tried {ballot}"),
            Record::Promised { decree, ballot } => format!("{decree}: promised {ballot}"),
            Record::Accepted { decree, vote } => format!("{decree}: accepted {}", proposal(vote)),
        }
    }
}

/// Lets a proposer use its first ballot again and again.
#[derive(Debug)]
struct AlwaysTheFirst;

impl Rules for AlwaysTheFirst {
    fn next_ballot(&self, _: Option<Ballot>, me: NodeId) -> Ballot {
        Ballot { round: 1, node: me }
    }
}

fn proposal(vote: &Vote<Op>) -> String {
    format!("{} {}", vote.ballot, vote.value)
}

fn told(ballot: Option<Ballot>) -> String {
    ballot.map_or("nothing".to_owned(), |ballot| ballot.to_string())
}
