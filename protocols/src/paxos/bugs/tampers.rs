//! Planted bugs that change a node's effects, and not its decisions.

use shaketable_sim::facts::Observation;
use shaketable_sim::node::{Effect, EffectOf};
use shaketable_sim::spec::any::Any;

use crate::paxos::types::{Msg, Record};
use crate::paxos::{Paxos, Role};
use crate::shared::node_set::NodeSet;
use crate::tamper::Tamper;

type Effects = Vec<EffectOf<Paxos<Any>>>;

/// Votes are only in memory.
#[derive(Debug)]
pub(super) struct AcceptorAmnesia;

impl Tamper<Paxos<Any>> for AcceptorAmnesia {
    fn edit_effects(&self, effects: &mut Effects) {
        effects.retain(|effect| !matches!(effect, Effect::Write(Record::Accepted { .. })));
    }
}

/// Promises are only in memory. (The empty one of the first boot is written with the whole journal,
/// and stays.)
#[derive(Debug)]
pub(super) struct ForgetsPromise;

impl Tamper<Paxos<Any>> for ForgetsPromise {
    fn edit_effects(&self, effects: &mut Effects) {
        effects.retain(|effect| !matches!(effect, Effect::Write(Record::Promised(_))));
    }
}

/// The set of responding nodes covers one heartbeat interval instead of one election timeout.
#[derive(Debug)]
pub(super) struct HeartbeatForgetsResponses;

impl Tamper<Paxos<Any>> for HeartbeatForgetsResponses {
    fn edit_node(&self, _: Observation, node: &mut Paxos<Any>, effects: &mut Effects) {
        if let Role::Leader(leader) = &mut node.role
            && effects.iter().any(|effect| matches!(effect, Effect::Send { msg: Msg::Heartbeat { .. }, .. }))
        {
            leader.heard = NodeSet::default();
        }
    }
}
