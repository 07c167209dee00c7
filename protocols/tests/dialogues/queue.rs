//! How scripts and transcripts write the queues: `m3` is a message, `d5` a delivery.

use shaketable_all_protocols::host::Msg;
use shaketable_all_protocols::host::journal::Record;
use shaketable_all_protocols::queue::bugs::planted;
use shaketable_all_protocols::queue::machine::{Deliveries, State};
use shaketable_all_protocols::queue::rules::Rules;
use shaketable_all_protocols::queue::{Broker, Config, config};
use shaketable_sim::node::Node;
use shaketable_sim::param::{Args, ParamError};

use crate::dialogues::raft;
use crate::dialogues::spoken::{Setup, Spoken};

impl Spoken for Broker {
    const LINEARIZABLE: bool = false;

    fn config(args: &Args, _: usize) -> Result<Config, Vec<(&'static str, ParamError)>> {
        config(args)
    }

    fn planted(config: Config, bug: &str) -> Option<Setup<Self>> {
        Some(Setup::planted(config, planted(bug)?, Config::with_rules))
    }

    fn broken(config: Config, rule: &str) -> Option<Setup<Self>> {
        let rules: &'static dyn Rules = match rule {
            "is_repeat" => &NoRepeats,
            "is_dead" => &NoLimit,
            _ => return None,
        };
        Some(Setup::plain(config.with_rules(rules)))
    }

    fn state(&self) -> String {
        if self.groups().is_empty() {
            return "agent".to_owned();
        }
        let seen = self.observe();
        let state = State::of(&self.groups()[0]).map_or(String::new(), State::to_string);
        format!("{}, applied {} [{state}]", seen.role.name(), seen.applied)
    }

    fn message(msg: &Self::Msg) -> String {
        match msg {
            Msg::Group(_, msg) => raft::message::<Deliveries>(msg),
            Msg::Layer(msg) => msg.0.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "),
            Msg::Call { op, .. } => op.to_string(),
            Msg::Return { ret, .. } => ret.to_string(),
            Msg::Refuse { hint, .. } => hint.map_or(String::new(), |hint| format!("try {hint}")),
        }
    }

    fn record(record: &Self::Record) -> String {
        match record {
            Record::Group(_, record) => raft::written::<Deliveries>(record),
            other => format!("{other:?}"),
        }
    }
}

#[derive(Debug)]
struct NoRepeats;

impl Rules for NoRepeats {
    fn is_repeat(&self, _: u32, _: u32) -> bool {
        false
    }
}

#[derive(Debug)]
struct NoLimit;

impl Rules for NoLimit {
    fn is_dead(&self, _: u32, _: u32) -> bool {
        false
    }
}
