//! How scripts and transcripts write Zab.
//!
//! - A zxid is `2.7`: the seventh transaction of epoch 2.
//! - No node is told of a broken connection, so scripts use `campaign` to end a leadership.
//!   `timeout` ends a server's wait for a better vote. `tick` lets an agent try its next server.

use shaketable_all_protocols::zab::bugs::planted;
use shaketable_all_protocols::zab::rules::Rules;
use shaketable_all_protocols::zab::{Config, Epoch, Rank, Zab};
use shaketable_sim::node::Node;
use shaketable_sim::param::{Args, ParamError};

use crate::dialogues::spoken::{Setup, Spoken};

impl Spoken for Zab {
    const LINEARIZABLE: bool = false;

    fn config(args: &Args, _: usize) -> Result<Config, Vec<(&'static str, ParamError)>> {
        Config::from_args(args)
    }

    fn planted(config: Config, bug: &str) -> Option<Setup<Self>> {
        Some(Setup::planted(config, planted(bug)?, Config::with_rules))
    }

    fn broken(config: Config, rule: &str) -> Option<Setup<Self>> {
        Some(Setup::plain(config.with_rules(match rule {
            "is_promise" => &EveryAckCounts,
            "may_lead" => &AnyHistoryLeads,
            _ => return None,
        })))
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
