//! Planted bugs that change what a correct node has asked for.

use shaketable_protocols::tamper::{AcksBeforeSync, Tamper};
use shaketable_sim::base::id::RequestId;
use shaketable_sim::facts::Observation;
use shaketable_sim::node::{DiskError, Effect, EffectOf};

use super::super::AtomicCommit;
use super::super::coordinator::Phase;
use super::super::types::{Decision, News, Record, Word};

/// The records that are made durable only after others were told of them.
#[derive(Debug)]
pub(super) enum SyncsTooLate {
    Votes,
    Decisions,
}

impl Tamper<AtomicCommit> for SyncsTooLate {
    fn edit_effects(&self, effects: &mut Vec<EffectOf<AtomicCommit>>) {
        let writes = |effect: &EffectOf<AtomicCommit>| match self {
            SyncsTooLate::Votes => matches!(effect, Effect::Write(Record::Prepared { .. })),
            SyncsTooLate::Decisions => matches!(effect, Effect::Write(Record::Decided { .. })),
        };
        if effects.iter().any(writes) {
            Tamper::<AtomicCommit>::edit_effects(&AcksBeforeSync, effects);
        }
    }
}

/// A participant asks nobody.
#[derive(Debug)]
pub(super) struct NeverAsks;

impl Tamper<AtomicCommit> for NeverAsks {
    fn edit_effects(&self, effects: &mut Vec<EffectOf<AtomicCommit>>) {
        effects.retain(|effect| !matches!(effect, Effect::Send { msg, .. } if msg.word == Word::Ask));
    }
}

/// A coordinator whose sync has failed goes on, and aborts what it was about to decide.
#[derive(Debug)]
pub(super) struct AbortsOnError;

impl Tamper<AtomicCommit> for AbortsOnError {
    fn edit_node(&self, _: Observation, node: &mut AtomicCommit, effects: &mut Vec<EffectOf<AtomicCommit>>) {
        let failed = |effect: &EffectOf<AtomicCommit>| matches!(effect, Effect::Halt(why) if *why == DiskError::SyncFailed.name());
        if !effects.iter().any(failed) {
            return;
        }
        effects.retain(|effect| !failed(effect));
        let deciding =
            node.coordinated.iter().filter(|(_, transaction)| matches!(transaction.phase, Phase::Deciding(_)));
        let deciding: Vec<RequestId> = deciding.map(|(id, _)| *id).collect();
        for id in deciding {
            let Some(transaction) = node.coordinated.remove(&id) else { continue };
            let tell = |&to| Effect::Send { to, msg: Word::Decide(Decision::Abort).about(id) };
            effects.extend(transaction.participants.iter().map(tell));
            effects.extend(transaction.clients.iter().map(|&to| Effect::Reject { to, hint: None }));
            node.news.0.push((id, News::Decided { commit: false }));
        }
    }
}
