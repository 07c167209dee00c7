//! How scripts and transcripts write Zab.
//!
//! - A zxid is `2.7`: the seventh transaction of epoch 2.
//! - No node is told of a broken connection, so scripts use `campaign` to end a leadership.
//!   `timeout` ends a server's wait for a better vote. `tick` lets an agent try its next server.

use shaketable_protocols::zab::bugs::{Planted, planted};
use shaketable_protocols::zab::rules::Rules;
use shaketable_protocols::zab::{Config, Epoch, Rank, Zab};
use shaketable_sim::node::Node;
use shaketable_sim::param::{Args, ParamError};

use crate::dialogues::spoken::{Setup, Spoken};

impl Spoken for Zab {
    const LINEARIZABLE: bool = false;

    fn config(args: &Args, _: usize) -> Result<Config, Vec<(&'static str, ParamError)>> {
        Config::from_args(args)
    }

    fn planted(config: Config, bug: &str) -> Option<Setup<Self>> {
        Some(match planted(bug)? {
            Planted::Rules(rules) => Setup::plain(config.with_rules(rules)),
            Planted::Effects(tamper) => Setup { config, tamper: Some(tamper) },
        })
    }

    fn broken(config: Config, rule: &str) -> Option<Setup<Self>> {
        Some(Setup::plain(config.with_rules(match rule {
            "is_promise" => &EveryAckCounts,
            "may_lead" => &AnyHistoryLeads,
            _ => return None,
        })))
    }

    fn records(_: &[(String, String)]) -> Result<Vec<Self::Record>, String> {
        Err("no script writes to the disks of zab before they boot".to_owned())
    }

    fn state(&self) -> String {
        let details: Vec<String> = self.details().iter().map(|(name, value)| format!("{name} {value}")).collect();
        format!("{}: {}", self.observe().role.name(), details.join(", "))
    }

    fn message(msg: &Self::Msg) -> String {
        // Without the number of a packet and the id of its link.
        let text = msg.to_string();
        text.rsplit_once('#').map_or(&*text, |(contents, _)| contents).trim_end().to_owned()
    }

    fn record(record: &Self::Record) -> String {
        format!("{record:?}")
    }
}

#[derive(Debug)]
struct EveryAckCounts;

impl Rules for EveryAckCounts {
    fn is_promise(&self, _: Epoch, _: Epoch) -> bool {
        true
    }
}

#[derive(Debug)]
struct AnyHistoryLeads;

impl Rules for AnyHistoryLeads {
    fn may_lead(&self, _: Rank, _: Rank) -> bool {
        true
    }
}
