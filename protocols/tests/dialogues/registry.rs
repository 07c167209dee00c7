//! How scripts and transcripts write the registry: `r7` is a revision, `s7` a session, `#7` a
//! token.

use shaketable_all_protocols::host::Msg;
use shaketable_all_protocols::host::journal::Record;
use shaketable_all_protocols::registry::bugs::planted;
use shaketable_all_protocols::registry::machine::{Machine, State};
use shaketable_all_protocols::registry::{Config, Part, Registry, config, types};
use shaketable_sim::node::Node;
use shaketable_sim::param::{Args, ParamError};

use crate::dialogues::raft;
use crate::dialogues::spoken::{Setup, Spoken, value};

impl Spoken for Registry {
    const LINEARIZABLE: bool = true;

    fn config(args: &Args, _: usize) -> Result<Config, Vec<(&'static str, ParamError)>> {
        config(args)
    }

    fn planted(config: Config, bug: &str) -> Option<Setup<Self>> {
        Some(Setup::planted(config, planted(bug)?, Config::with_rules))
    }

    fn state(&self) -> String {
        match self.layer() {
            Part::Store(_) => "store".to_owned(),
            Part::Agent(agent) => format!("agent [{agent}]"),
            Part::Server(_) => {
                let seen = self.observe();
                let state = State::of(&self.groups()[0]).map_or(String::new(), State::to_string);
                format!("{}, applied {} [{state}]", seen.role.name(), seen.applied)
            }
        }
    }

    fn message(msg: &Self::Msg) -> String {
        match msg {
            Msg::Group(_, msg) => raft::message::<Machine>(msg),
            Msg::Layer(msg) => message(msg),
            Msg::Call { op, .. } => op.to_string(),
            Msg::Return { ret, .. } => ret.to_string(),
            Msg::Refuse { hint, .. } => hint.map_or(String::new(), |hint| format!("try {hint}")),
        }
    }

    fn record(record: &Self::Record) -> String {
        match record {
            Record::Group(_, record) => raft::written::<Machine>(record),
            Record::Layer(types::Record::Stored(key, token, object)) => {
                format!("{key} #{token} {}", value(&object.value))
            }
            other => format!("{other:?}"),
        }
    }
}

fn message(msg: &types::Msg) -> String {
    use types::Msg::*;
    match msg {
        Renew(renewal) | Renewed(renewal) => format!("s{}, renewal {}", renewal.session, renewal.number),
        Expired(session) => format!("s{session}"),
        NotLeader(hint) => format!("try {hint}"),
        Watch(after) | AskProgress(after) => format!("after r{after}"),
        Notice(notice) => {
            let event = |event: &types::Event| format!("r{} {} {}", event.revision, event.key, value(&event.value));
            let events: Vec<String> = notice.events.iter().map(event).collect();
            let whole = if notice.whole { ", all entries" } else { "" };
            format!("r{} to r{}{whole} [{}]", notice.after, notice.upto, events.join(", "))
        }
        Await(lock, token) | Denied(lock, token) => format!("{lock} #{token}"),
        Granted(lock, token, revision) => format!("{lock} #{token} at r{revision}"),
        Read(key, token) | Written(key, token) | Fenced(key, token) => format!("{key} #{token}"),
        Value(key, token, object) | Write(key, token, object) => format!("{key} #{token} {}", value(&object.value)),
    }
}
