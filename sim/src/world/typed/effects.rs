//! Applies the effects of a handler: keeps their payloads, and passes the rest to the core.

use std::mem;

use super::{Process, Typed, message_ref, name_of};
use crate::digest::digest_of;
use crate::disk::RecordId;
use crate::id::NodeId;
use crate::node::{DiskError, Effect, EffectOf, Node};
use crate::world::Core;
use crate::world::effects::Fate;
use crate::world::machine::Interruption;
use crate::world::nodes::Stop;
use crate::world::tracing::TracedEffect;

impl<N: Node> Typed<'_, N> {
    /// Applies the pending effects in order, until the node stops or is paused.
    #[inline(always)]
    pub(super) fn apply_effects(&mut self, core: &mut Core<'_>, node: NodeId) -> Stop {
        if self.effects.is_empty() {
            core.begin_sync(node);
            return Stop::Done;
        }
        self.apply_each(core, node)
    }

    #[inline(never)]
    fn apply_each(&mut self, core: &mut Core<'_>, node: NodeId) -> Stop {
        let index = node.index();
        let process = &mut self.processes[index];
        let instrumented = !core.machines[index].armed.is_empty() || core.recorder.is_some();
        let (mut held, mut replied) = (0_u32, None);
        let mut effects = self.effects.drain(..);
        loop {
            if instrumented && let Some(next) = effects.as_slice().first() {
                match process.before_effect(core, node, next, held > 0) {
                    None => {}
                    Some(Interruption::Crash(keep)) => return Stop::Crash(keep),
                    Some(Interruption::Pause) => {
                        process.interrupted = effects.collect();
                        return Stop::Done;
                    }
                }
            }
            if held > 0 {
                let Some(effect) = effects.next() else { break };
                process.awaiting_sync.push_back(effect);
                core.machines[index].disk.wait();
                held -= 1;
                continue;
            }
            let Some(effect) = effects.next() else { break };
            match effect {
                Effect::Send { to, msg } => {
                    let (handle, msg) = self.messages.insert(msg);
                    match core.send(node, to, handle, name_of(msg), digest_of(msg), msg) {
                        Fate::Queued => {}
                        Fate::Lost => self.messages.discard(handle),
                        Fate::Duplicated(first, second) => {
                            core.queue_copies(node, to, [(second, self.messages.duplicate(handle)), (first, handle)]);
                        }
                    }
                }
                Effect::Reply { to, ret } => {
                    replied = Some(to.op);
                    core.reply::<N::Service>(node, to, ret);
                }
                Effect::Reject { to, hint } => core.reject(node, to, hint),
                Effect::SetTimer { timer, after } => {
                    core.mark_with(19, index, 0, &(timer, after));
                    let slot = process.timers.slot(timer, &mut core.machines[index].timers);
                    core.set_timer(node, slot, after);
                }
                Effect::CancelTimer { timer } => {
                    core.mark_with(20, index, 0, &timer);
                    process.timers.cancel(timer, &mut core.machines[index].timers);
                }
                Effect::Write(record) => {
                    let id = process.next_record();
                    let record = &*process.records.push_mut(record);
                    if !core.append(node, id, digest_of(record), record) {
                        process.records.pop();
                        return Stop::Disk(DiskError::Full);
                    }
                }
                Effect::Compact(records) => {
                    if !process.compact(core, node, records) {
                        return Stop::Disk(DiskError::Full);
                    }
                }
                Effect::Sync { held: following } => held = core.sync(node, following),
                Effect::Note(text) => core.note(text),
                Effect::Reached(milestone) => core.reach(node, milestone, replied),
                Effect::Halt(why) => return core.exit(node, why),
            }
        }
        mem::forget(effects); // It is exhausted, so its destructor would only cost a call.
        core.begin_sync(node);
        Stop::Done
    }
}

impl<N: Node> Process<N> {
    fn next_record(&self) -> RecordId {
        self.first_record + self.records.len() as RecordId
    }

    /// Replaces the journal, and frees the records that earlier compactions have superseded.
    /// Returns `false` if the disk is full.
    #[inline(never)]
    fn compact(&mut self, core: &mut Core<'_>, node: NodeId, mut records: Vec<N::Record>) -> bool {
        let first = self.next_record();
        if !core.compact(node, first..first + records.len() as RecordId, digest_of(&records), &records) {
            return false;
        }
        let oldest = core.machines[node.index()].disk.oldest_record().unwrap_or(first);
        self.records.drain(..(oldest - self.first_record) as usize);
        self.first_record = oldest;
        self.records.append(&mut records);
        true
    }

    /// Returns the armed crash or pause that comes before an effect. Otherwise traces the effect,
    /// unless it waits for a sync.
    #[cold]
    #[inline(never)]
    fn before_effect(
        &self,
        core: &mut Core<'_>,
        node: NodeId,
        effect: &EffectOf<N>,
        held: bool,
    ) -> Option<Interruption> {
        let interruption = if matches!(effect, Effect::Reached(_)) { None } else { core.interruption(node, !held) };
        if interruption.is_some() || held || core.recorder.is_none() {
            return interruption;
        }
        let traced = match effect {
            Effect::Send { to, msg } => TracedEffect::Send(*to, message_ref(msg)),
            Effect::SetTimer { timer, after } => TracedEffect::SetTimer(timer, *after),
            Effect::CancelTimer { timer } => TracedEffect::CancelTimer(timer),
            Effect::Reached(milestone) => {
                TracedEffect::Reached { milestone: *milestone, lease: self.state.as_deref().and_then(N::lease_until) }
            }
            _ => return None, // The core traces the others itself.
        };
        core.trace_effect(node, traced);
        None
    }
}
