//! Shows the steps of nodes that declare a log to the rules of consensus.

use super::inspector::MAX_TIMERS;
use super::{Typed, version};
use crate::base::id::{NodeId, RequestId};
use crate::base::time::Span;
use crate::facts::{Fact, Observation};
use crate::judge::rules::{Glance, Restarted, Rules, Step};
use crate::machine::Stored;
use crate::node::{Ctx, Effect, EffectOf, Node};
use crate::spec::Spec;
use crate::world::Core;
use crate::world::machine::Machine;
use crate::world::nodes::Stop;

/// Returns the rules, if the run checks any. The constant removes their code for other protocols.
#[inline(always)]
pub(super) fn active<N: Node>(rules: &mut Option<Box<Rules>>) -> Option<&mut Rules> {
    if N::LOG.is_some() { rules.as_deref_mut() } else { None }
}

/// Compiles the usual checks for one type of nodes, so that its methods of `Log` are inlined.
#[inline(never)]
fn check_changes<N: Node>(rules: &mut Rules, state: &N, step: &Step<'_>) -> bool {
    N::LOG.is_some_and(|log| rules.check(step, log(state)))
}

impl<N: Node> Typed<'_, N> {
    /// Must precede each boot.
    pub(super) fn begin_rules(&mut self, core: &Core<'_>, node: NodeId) {
        if N::LOG.is_some() && self.rules.is_none() {
            self.rules = Rules::new(
                core.plan,
                core.traits,
                N::replicas(self.config, self.processes.len()).into_iter().collect(),
            );
        }
        self.tell_rules(|rules| rules.boot(node, &core.machines[node.index()].disk));
    }

    #[inline(always)]
    pub(super) fn tell_rules(&mut self, tell: impl FnOnce(&mut Rules)) {
        if let Some(rules) = active::<N>(&mut self.rules) {
            tell(rules);
        }
    }

    /// Must precede the handler of a request.
    #[inline(always)]
    pub(super) fn note_request(&mut self, core: &Core<'_>, id: RequestId, op: usize) {
        self.tell_rules(|rules| {
            let op = &core.history::<N::Service>()[op].op;
            rules.receive_request(id.op, N::Service::key(op), N::Service::is_read(op));
        });
    }

    /// Checks the handler of a disk error before its effects are applied.
    #[cold]
    pub(super) fn check_disk_error(&mut self, core: &Core<'_>, node: NodeId) {
        self.tell_rules(|rules| rules.note_disk_error(node));
        self.check_step(core, node);
    }

    /// Checks a handler before its effects are applied. Returns whether a restart is to be checked.
    #[inline(always)]
    pub(super) fn check_step(&mut self, core: &Core<'_>, node: NodeId) -> bool {
        let (Some(log), Some(rules)) = (N::LOG, self.rules.as_deref_mut()) else { return false };
        let Some(state) = self.processes[node.index()].state.as_deref() else { return false };
        let (mut writes, mut compacts, mut rejects) = (false, false, false);
        for effect in &self.effects {
            match effect {
                Effect::Write(_) => writes = true,
                Effect::Compact(_) => (writes, compacts) = (true, true),
                Effect::Reject { .. } | Effect::Refuse { .. } => rejects = true,
                Effect::Reply { to, .. } => rules.note_reply(to.op),
                Effect::Declare(Fact::LeaseRead(op)) => rules.note_lease_read(*op),
                _ => {}
            }
        }
        let lease_until = if rules.has_leases() { state.lease_until() } else { None };
        let (log, Observation { role, epoch, commit, applied, .. }) = (log(state), state.observe());
        let ((first, last), (revision, changed)) =
            (log.indexes().into_inner(), log.changes_since(rules.revision(node)));
        let is = Glance { role, epoch, commit, applied, first, last, revision, lease_until };
        let Machine { disk, clock, .. } = &core.machines[node.index()];
        if !rules.begin_step(node, &is, core.present(), clock) && !writes && changed.is_empty() {
            return false;
        }
        let changed = *changed.start()..changed.end().saturating_add(1);
        let (now, fault_log) = (core.now, &core.injector.log);
        check_changes(
            rules,
            state,
            &Step { node, log, is, changed, writes, compacts, rejects, now, disk, clock, fault_log },
        )
    }

    /// Ends the run if a step has broken a rule. A violation of the protocol's own invariants comes
    /// first, because it can be more specific.
    #[inline(always)]
    pub(super) fn end_step(&mut self, core: &Core<'_>, node: NodeId, stop: &Stop, checks_restart: bool) {
        if checks_restart && matches!(stop, Stop::Done | Stop::Paused) {
            self.check_restart(core, node);
        }
        if let Some(violation) = active::<N>(&mut self.rules).and_then(Rules::take_violation) {
            core.tell_judge(|judge, cluster| judge.on_rule_violation(cluster, node, *violation));
        }
    }

    /// Boots a copy of a node from its disk, unless that is damaged or some writes still wait.
    #[cold]
    #[inline(never)]
    fn check_restart(&mut self, core: &Core<'_>, node: NodeId) {
        let (process, machine) = (&self.processes[node.index()], &core.machines[node.index()]);
        let writes = |effect: &EffectOf<N>| matches!(effect, Effect::Write(_) | Effect::Compact(_));
        // The boot of tasks or hosted nodes is not complete in one step, and may use shared state.
        if !N::COPYABLE
            || machine.disk.has_damage()
            || process.awaiting_sync.iter().chain(&process.interrupted).any(writes)
        {
            return;
        }
        let records = machine.disk.recover();
        let (Some(log), Some(rules), Some(state)) = (N::LOG, self.rules.as_deref_mut(), &process.state) else { return };
        if records.iter().any(|record| matches!(record, Stored::Damaged)) {
            return;
        }
        let (mut rng, mut effects) = (machine.rng.clone(), Vec::new());
        let (nodes, now, clock) = (core.machines.len(), core.now, &machine.clock);
        let ctx = &mut Ctx::new(node, nodes, now, &mut rng, &mut effects).with_clock(clock);
        let mut copy =
            N::boot(version(core, node, self.config, &self.next_version), process.read(false, &records), ctx);
        let mut handled = 0;
        for _ in 0..MAX_TIMERS {
            let restarted =
                Restarted { observation: copy.observe(), log: log(&copy), writes: effects.iter().any(writes) };
            let Some(violation) = rules.compare_restart(node, log(state), &restarted) else { return };
            // The copy may finish its recovery in timers without a delay.
            let due = effects.iter().enumerate().skip(handled).find_map(|(place, effect)| match *effect {
                Effect::SetTimer { timer, after } if after == Span::ZERO => Some((place, timer)),
                _ => None,
            });
            let Some((place, timer)) = due else { return rules.report(violation) };
            handled = place + 1;
            copy.on_timer(timer, &mut Ctx::new(node, nodes, now, &mut rng, &mut effects).with_clock(clock));
        }
    }

    /// Must precede the release or the loss of the oldest effects that wait for a sync.
    #[inline(always)]
    pub(super) fn release_stamps(&mut self, node: NodeId, effects: usize) {
        if let Some(rules) = active::<N>(&mut self.rules) {
            let waiting = &self.processes[node.index()].awaiting_sync;
            rules.release(node, (0..effects).filter(|&place| matches!(waiting[place], Effect::Send { .. })).count());
        }
    }
}
