//! The defaults that keep a run of programs from passing untested, failing early or stalling.

use shaketable_sim::param::{Args, Raw, Value};

use super::sections::Sections;
use super::{Parser, span};
use crate::runtime::Driver;

/// Programs handle some thousands of events per CPU second, so their limits are low.
const STORM_MESSAGES: u64 = 5_000;
const PENDING_EVENTS: u64 = 50_000;

pub(super) fn set_default(args: &mut Args, key: &'static str, value: Value) {
    if args.get(key).is_none() {
        args.set(key, value);
    }
}

impl<'a> Parser<'a> {
    pub(super) fn complete_safeguards(&mut self, sections: &mut Sections) {
        self.validate_safeguards(sections);
        if let Some(slots) = self.runtime.driver().slots() {
            sections.clients.set("count", Value::Count(slots as u64));
        }
        self.complete_heal(sections);
        if self.runs_programs() {
            self.use_lan(&mut sections.network);
            set_default(&mut sections.clients, "node-assignment", Value::Choice("round-robin"));
            set_default(&mut sections.limits, "storm", Value::Count(STORM_MESSAGES));
            if self.key_in("limits", "pending").is_none() {
                sections.limits.set("pending", Value::Count(PENDING_EVENTS));
            }
        }
    }

    /// Gives services and their tests the latency of a LAN. Clients stand for remote users, and
    /// their latency paces the workload, so they keep the general default.
    fn use_lan(&self, network: &mut Args) {
        let Some(lan) = self.runtime.lan_delay().filter(|_| self.key_in("network", "delay").is_none()) else { return };
        if self.runtime.driver() == Driver::Clients && network.get("client-delay").is_none() {
            network.set("client-delay", Value::Delay(network.delay("delay")));
        }
        network.set("delay", Value::Delay(lan));
    }

    fn validate_safeguards(&mut self, sections: &Sections) {
        if let Some(raw) = self.key_in("limits", "storm").filter(|_| !self.runs_programs()) {
            self.error(raw.error("`storm` applies only to programs").help("remove `storm`"));
        }
        if let (Some(heal), Some(raw)) = (&sections.heal, self.key_in("heal", "extend-to"))
            && let (Some(within), Some(limit)) = (span(heal, "within"), span(heal, "extend-to"))
            && limit < within
            // A saved case states the rest of its run as `within`.
            && !sections.is_saved_case
        {
            self.error(raw.error(format!("`extend-to` is shorter than `within`, which is {within}")));
        }
    }

    pub(super) fn key_in(&self, section: &str, key: &str) -> Option<&'a Raw> {
        self.root.get(section)?.get(key)
    }
}
