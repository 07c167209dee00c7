//! How scripts and transcripts write several Raft groups in one node: each as plain Raft, with its
//! number.

use shaketable_all_protocols::host::Msg;
use shaketable_all_protocols::host::journal::{Correct, Record};
use shaketable_all_protocols::shards::{Config, Shards, planted};
use shaketable_protocols::raft::Raft;
use shaketable_sim::param::{Args, ParamError};
use shaketable_sim::spec::any::Any;

use crate::dialogues::raft;
use crate::dialogues::spoken::{Setup, Spoken};

impl Spoken for Shards {
    const LINEARIZABLE: bool = true;

    fn config(args: &Args, nodes: usize) -> Result<Config, Vec<(&'static str, ParamError)>> {
        let mut group = Args::defaults(shaketable_protocols::raft::config::PARAMS);
        args.iter().for_each(|(name, value)| group.set(name, value.clone()));
        let raft = <Raft<Any> as Spoken>::config(&group, nodes)?;
        Ok(Config { raft, groups: args.count("groups") as usize, layer: (), rules: &Correct })
    }

    fn planted(config: Config, bug: &str) -> Option<Setup<Self>> {
        Some(Setup::planted(config, planted(bug)?, |config, rules| Config { rules, ..config }))
    }

    fn state(&self) -> String {
        let groups = (1..).zip(self.groups()).map(|(number, group)| format!("{number}: {}", raft::state(group)));
        groups.collect::<Vec<_>>().join("; ")
    }

    fn message(msg: &Self::Msg) -> String {
        match msg {
            Msg::Group(_, msg) => raft::message::<Any>(msg),
            other => format!("{other:?}"),
        }
    }

    fn record(record: &Self::Record) -> String {
        match record {
            Record::Group(group, record) => format!("{}: {}", group + 1, raft::written::<Any>(record)),
            other => format!("{other:?}"),
        }
    }
}
