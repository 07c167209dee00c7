//! Planted bugs of the queues: each replaces a rule, or changes effects.
//!
//! A planted bug is one line in the table below. The correct code does not know about any of them.

use shaketable_protocols::raft::types::{Msg, Payload};
use shaketable_protocols::shared::replicated::ByRules;
use shaketable_protocols::shared::tables::bugs;
use shaketable_protocols::tamper::{AcksBeforeSync, Tamper};
use shaketable_sim::node::{Effect, EffectOf};

use super::Broker;
use super::rules::{Paper, Rules};
use crate::host;

bugs! {
    Broker;

    "confirms-before-sync": Planted::Effects(&AcksBeforeSync),
        doc: "a publish is confirmed after it is written but before it is durable, so a power failure loses the message",
        source: "nats-server #7564, #7567",
        caught_by: "invariant/leader-completeness";
    "order-of-a-map": Planted::Effects(&OrderOfAMap),
        doc: "messages are requeued in map iteration order, which differs between servers",
        source: "rabbitmq-server #14136",
        caught_by: "invariant/replicas-agree";
    "suspected-keeps-messages": Planted::Rules(&SuspectedKeepsMessages),
        doc: "messages held by the only consumer are not requeued when that consumer becomes unreachable",
        source: "rabbitmq-server #1950",
        caught_by: "invariant/abandoned-returns";
    "returned-goes-last": Planted::Rules(&ReturnedGoesLast),
        doc: "a requeued message is placed behind messages that were published later",
        source: "rabbitmq-server #10499; by design in RabbitMQ 3.13 without a delivery limit",
        caught_by: "invariant/first-deliveries-in-order";
    "settles-on-delivery": Planted::Rules(&SettlesOnDelivery),
        doc: "a consumer settles (acknowledges) a message before it processes it",
        source: "RabbitMQ's automatic acknowledgement",
        caught_by: "invariant/worked-on";
}

/// Every second server carries out the entries that it is sent with the order reversed. The logs
/// stay equal, since rules make no difference between operations.
#[derive(Debug)]
struct OrderOfAMap;

impl Rules for OrderOfAMap {
    fn return_rank(&self, number: u64) -> u64 {
        u64::MAX - number
    }
}

impl Tamper<Broker> for OrderOfAMap {
    fn edit_effects(&self, effects: &mut Vec<EffectOf<Broker>>) {
        for effect in effects {
            let Effect::Send { to, msg: host::Msg::Group(_, Msg::AppendEntries(append)) } = effect else { continue };
            let rules: &'static dyn Rules = if to.index() % 2 == 1 { &OrderOfAMap } else { &Paper };
            let mut entries = append.entries.to_vec();
            for entry in &mut entries {
                if let Payload::Command { op, .. } = &mut entry.payload {
                    op.rules = ByRules(rules);
                }
            }
            append.entries = entries.into();
        }
    }
}

#[derive(Debug)]
struct SuspectedKeepsMessages;

impl Rules for SuspectedKeepsMessages {
    fn returns_suspected(&self, consumers: usize) -> bool {
        consumers > 1
    }
}

#[derive(Debug)]
struct ReturnedGoesLast;

impl Rules for ReturnedGoesLast {
    fn return_place(&self, _: usize, ready: usize) -> usize {
        ready
    }
}

#[derive(Debug)]
struct SettlesOnDelivery;

impl Rules for SettlesOnDelivery {
    fn may_settle(&self, _: bool) -> bool {
        true
    }
}
