//! How scripts and transcripts write transactions over several Raft groups.
//!
//! - A transaction is the attempt that began it: `c1#1`.
//! - A node's state is its role in each group, what that has applied, and the transactions there.

use shaketable_all_protocols::host::Msg;
use shaketable_all_protocols::host::journal::Record;
use shaketable_all_protocols::transactions::bugs::planted;
use shaketable_all_protocols::transactions::rules::{Age, Rules};
use shaketable_all_protocols::transactions::store::{State, Store};
use shaketable_all_protocols::transactions::{Config, Transactions, config};
use shaketable_protocols::raft::Raft;
use shaketable_sim::node::Node;
use shaketable_sim::param::{Args, ParamError};
use shaketable_sim::spec::list;

use crate::dialogues::raft;
use crate::dialogues::spoken::{Setup, Spoken};

impl Spoken for Transactions {
    const LINEARIZABLE: bool = true;

    fn config(args: &Args, _: usize) -> Result<Config, Vec<(&'static str, ParamError)>> {
        config(args)
    }

    fn planted(config: Config, bug: &str) -> Option<Setup<Self>> {
        Some(Setup::planted(config, planted(bug)?, Config::with_rules))
    }

    fn broken(config: Config, rule: &str) -> Option<Setup<Self>> {
        (rule == "wounds").then(|| Setup::plain(config.with_rules(&EveryoneWaits)))
    }

    fn state(&self) -> String {
        let groups = (1..).zip(self.groups()).map(|(number, group)| format!("{number}: {}", replica(group)));
        groups.collect::<Vec<_>>().join("; ")
    }

    fn message(msg: &Self::Msg) -> String {
        match msg {
            Msg::Group(_, msg) => raft::message::<Store>(msg),
            Msg::Layer(never) => format!("{never:?}"),
            Msg::Call { group, op, .. } => format!("group {}: {op}", group + 1),
            Msg::Return { ret, .. } => ret.to_string(),
            Msg::Refuse { hint, .. } => hint.map_or(String::new(), |hint| format!("try {hint}")),
        }
    }

    fn record(record: &Self::Record) -> String {
        match record {
            Record::Group(group, record) => format!("{}: {}", group + 1, raft::written::<Store>(record)),
            other => format!("{other:?}"),
        }
    }
}

fn replica(group: &Raft<Store>) -> String {
    let seen = group.observe();
    let nothing = State::default();
    let state = group.service().objects().next().map_or(&nothing, |(_, state)| state);
    let lists = state.lists.iter().map(|(key, items)| format!("{key} {}", list::Ret::Items(items.clone())));
    let waits = |locked: bool| if locked { "holds locks" } else { "waits" };
    let prepared = state.prepared.iter().map(|(id, branch)| format!("{id} {}", waits(branch.reads.is_some())));
    let parts: Vec<String> = lists.chain(prepared).collect();
    format!("{}, applied {} [{}]", seen.role.name(), seen.applied, parts.join(", "))
}

/// Lets the older transaction wait for the younger, too.
#[derive(Debug)]
struct EveryoneWaits;

impl Rules for EveryoneWaits {
    fn wounds(&self, _: Age, _: Age) -> bool {
        false
    }
}
