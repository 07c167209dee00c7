//! [`Nodes`] for a type that implements [`Node`]. This module is compiled for each protocol, so all
//! logic that does not need the protocol's types belongs in the core.

mod checks;
mod debugging;
mod declarations;
mod effects;
mod encoding;
mod inspector;
mod process;
mod rules;

use std::collections::VecDeque;
use std::mem;

use erased_serde::Serialize;

use super::Core;
use super::hooks::Hooks;
use super::nodes::{Input, MessageRef, Nodes, Stop};
use crate::base::growth::with_room;
use crate::base::id::{NodeId, RequestId};
use crate::base::slab::{Handle, Slab};
use crate::base::time::Span;
use crate::check::invariant::Now;
use crate::facts::{Cluster, Fact};
use crate::judge::rules::Rules;
use crate::judge::{CheckResult, Traits};
use crate::machine::disk::RecordId;
use crate::machine::timers::{Slot, TimerNames};
use crate::node::flow::Load;
use crate::node::hosted::Storage;
use crate::node::{Ctx, Effect, EffectOf, Invariants, Node, Recovered};
use crate::plan::Plan;
use checks::Checks;
use process::{Process, version};

#[derive(Clone)]
pub(super) struct Typed<'a, N: Node> {
    config: &'a N::Config,
    /// The configuration of upgraded nodes, after the first upgrade.
    next_version: Option<N::Config>,
    /// The configuration with the planted bug, while that is turned off.
    with_bug: Option<&'a N::Config>,
    hooks: &'a Hooks,
    processes: Vec<Process<N>>,
    messages: Slab<N::Msg>,
    /// The effects of the current handler. Empty between events.
    effects: Vec<EffectOf<N>>,
    checks: Checks<'a, N>,
    /// `None` before the first boot, and unless the nodes declare a log.
    rules: Option<Box<Rules>>,
}

impl<'a, N: Node> Typed<'a, N> {
    pub(super) fn new(plan: &'a Plan, config: &'a N::Config, hooks: &'a Hooks) -> Self {
        let mut processes = Vec::new();
        let clients = hooks.hosting.map_or(0, |_| plan.clients.count);
        processes.resize_with(plan.nodes + clients, Process::new);
        Typed {
            config,
            next_version: None,
            with_bug: None,
            hooks,
            processes,
            messages: Slab::new(),
            effects: Vec::new(),
            checks: Checks::new(plan, config, hooks),
            rules: None,
        }
    }

    /// Applies the effects of a handler, and checks the new state if the node is still up.
    #[inline(never)]
    fn after_handler(&mut self, core: &mut Core<'_>, node: NodeId) -> Stop {
        self.after_handler_inline(core, node)
    }

    /// Most events are messages, so their handler has its own copy.
    #[inline(always)]
    fn after_handler_inline(&mut self, core: &mut Core<'_>, node: NodeId) -> Stop {
        self.encode_effects(core, node);
        let checks_restart = self.check_step(core, node);
        let stop = if self.effects.is_empty() { Stop::Done } else { self.apply_effects(core, node) };
        // Hosted nodes are not copyable. The constant removes this code for other protocols.
        if !N::COPYABLE
            && let Some(events) = self.processes[node.index()].state.as_deref_mut().and_then(N::take_properties)
        {
            events.iter().for_each(|event| core.on_property(node, event));
        }
        if !N::COPYABLE
            && let Some(events) = self.processes[node.index()].state.as_deref_mut().and_then(N::take_hosted_events)
        {
            events.into_iter().for_each(|event| core.on_hosted_event(node, event));
        }
        if let Stop::Done | Stop::Paused | Stop::Disk(_) = stop {
            self.observe(core, node);
        }
        self.end_step(core, node, &stop, checks_restart);
        stop
    }

    #[inline(always)]
    fn observe(&mut self, core: &mut Core<'_>, node: NodeId) {
        let Some(state) = self.processes[node.index()].state.as_deref() else { return };
        let observation = state.observe();
        let changed = core.machines[node.index()].observation != observation;
        if core.recorder.is_some() || core.outliner.is_some() {
            core.trace_state(node, changed, state);
        }
        if changed {
            core.observed(self, node, observation);
        }
        if core.checks_invariants {
            self.checks.own.get_mut().at(core.present());
            if let Err(violation) = self.checks.after_event(core, &self.processes, node, state) {
                core.on_invariant_violation(self, Some(node), *violation);
            }
        }
    }
}

#[inline(always)]
fn context<'c, N: Node>(core: &'c mut Core<'_>, node: NodeId, effects: &'c mut Vec<EffectOf<N>>) -> Ctx<'c, N> {
    let nodes = core.machines.len();
    let machine = &mut core.machines[node.index()];
    let mut load = Load { sizes: core.plan.clients.value_size.map(|_| &core.sizes), ..Load::default() };
    if core.network.backlogs.is_enabled() {
        (load.backlogs, load.overload) = (core.network.backlogs.of(node), machine.intake.overload());
    }
    Ctx::new(node, nodes, core.now, &mut machine.rng, effects)
        .with_load(load)
        .with_clock(&machine.clock)
        .with_long_run(core.now > core.compaction_start)
        .with_recorder(core.recorder.as_deref_mut())
}

/// Returns the state of each node, or `None` for those that are not included.
#[inline(never)]
fn states<'p, N: Node>(processes: &'p [Process<N>], included: &dyn Fn(NodeId) -> bool) -> Vec<Option<&'p N>> {
    let mut states = vec![None; processes.len()];
    for (index, process) in processes.iter().enumerate() {
        if included(NodeId::at(index)) {
            states[index] = process.state.as_deref();
        }
    }
    states
}

impl<N: Node> Nodes for Typed<'_, N> {
    fn traits(&self) -> Traits {
        Traits {
            connected: N::CONNECTED,
            copyable: N::COPYABLE,
            epoch_name: N::EPOCH_NAME,
            is_built_in: self.hooks.is_built_in,
            is_adapter: N::ADAPTER_COMMANDS.is_some(),
            consensus: self.hooks.consensus.unwrap_or(N::CONSENSUS_CHECKS),
            declares_log: N::LOG.is_some(),
            limits_membership_changes: self.hooks.limits_membership_changes,
            blocking_reads: self.hooks.blocking_reads,
            several_logs: N::has_several_logs(self.config),
            syncs_at_boot: self.hooks.syncs_at_boot,
            connected_clients: self.hooks.connected_clients,
            converges: self.hooks.converges(),
            milestones: self.hooks.hosting.map_or(N::MILESTONES, |hosting| hosting.milestones),
            clock_bound: N::clock_bound(self.config),
            lease_length: N::lease_length(self.config),
        }
    }

    #[cold]
    fn boxed_clone<'s>(&self) -> Box<dyn Nodes + 's>
    where
        Self: 's,
    {
        Box::new(self.clone())
    }

    fn boot(&mut self, core: &mut Core<'_>, node: NodeId, disk: &Recovered<RecordId>) -> Stop {
        self.begin_rules(core, node);
        let config = version(core, node, self.config, &self.next_version);
        self.processes[node.index()].start(config, disk, &mut context(core, node, &mut self.effects));
        self.after_handler(core, node)
    }

    fn on_message(&mut self, core: &mut Core<'_>, from: NodeId, to: NodeId, msg: Handle) -> Stop {
        self.tell_rules(|rules| rules.receive(from, to, msg));
        let process = &mut self.processes[to.index()];
        let msg = process.receive(core, from, to, self.messages.take(msg));
        process.running().on_message(from, msg, &mut context(core, to, &mut self.effects));
        self.after_handler_inline(core, to)
    }

    fn on_request(&mut self, core: &mut Core<'_>, to: NodeId, id: RequestId, op: usize) -> Stop {
        self.note_request(core, id, op);
        let (operation, process) = (&core.history::<N::Service>()[op], &mut self.processes[to.index()]);
        process.running().on_request_target(operation.node);
        let op = operation.op.clone();
        let op = process.receive_operation(core, id.op.client, op);
        process.running().on_request(id, op, &mut context(core, to, &mut self.effects));
        self.after_handler(core, to)
    }

    fn on_timer(&mut self, core: &mut Core<'_>, node: NodeId, slot: Slot) -> Stop {
        let process = &mut self.processes[node.index()];
        let timer = process.timers.name(slot);
        core.record_timer(node, &timer);
        process.running().on_timer(timer, &mut context(core, node, &mut self.effects));
        self.after_handler(core, node)
    }

    fn on_input(&mut self, core: &mut Core<'_>, node: NodeId, input: Input<'_>) -> Stop {
        let (state, ctx) = (self.processes[node.index()].running(), &mut context(core, node, &mut self.effects));
        match input {
            Input::Connection { peer, up } => state.on_connection(peer, up, ctx),
            Input::Command(index, command) => {
                state.on_command(command, ctx);
                let mut remedy = None;
                self.effects.retain(|effect| match effect {
                    Effect::Declare(Fact::IgnoredCommand { remedy: declared }) => {
                        remedy = Some(*declared);
                        false
                    }
                    _ => true,
                });
                if let Some(remedy) = remedy.filter(|_| self.effects.iter().all(|it| matches!(it, Effect::Note(_)))) {
                    core.machines[node.index()].last_command = None;
                    core.ignore_command(index, Some(node), remedy);
                }
            }
            Input::Control(control) => state.on_hosted_control(control, ctx),
            Input::DiskError(error) => {
                state.on_disk_error(error, ctx);
                self.encode_effects(core, node);
                self.check_disk_error(core, node);
                match self.apply_effects(core, node) {
                    Stop::Done | Stop::Paused => {}
                    // The error handler needs the failing disk too.
                    Stop::Disk(_) => return Stop::Halt(error.name()),
                    ended => return ended,
                }
            }
        }
        self.after_handler(core, node)
    }

    fn release_effects(&mut self, core: &mut Core<'_>, node: NodeId, count: usize) -> Stop {
        self.release_stamps(node, count);
        let waiting = &mut self.processes[node.index()].awaiting_sync;
        for _ in 0..count {
            with_room(&mut self.effects).push(waiting.pop_front().expect("the disk counts the waiting effects"));
        }
        self.apply_effects(core, node)
    }

    fn drop_effects(&mut self, node: NodeId, count: usize) {
        self.release_stamps(node, count);
        for _ in 0..count {
            self.processes[node.index()].awaiting_sync.pop_front();
        }
    }

    fn resume_effects(&mut self, core: &mut Core<'_>, node: NodeId) -> Stop {
        mem::swap(&mut self.effects, &mut self.processes[node.index()].interrupted);
        self.apply_effects(core, node)
    }

    fn kill(&mut self, node: NodeId) {
        let process = &mut self.processes[node.index()];
        process.timers = TimerNames::new();
        process.awaiting_sync = VecDeque::new();
        process.interrupted = Vec::new();
    }

    fn forget(&mut self, node: NodeId) {
        self.processes[node.index()].state = None;
    }

    fn upgrade(&mut self) {
        if self.next_version.is_none() {
            self.hooks.upgrade(self.next_version.insert(N::upgraded(self.config)));
        }
    }

    fn message(&self, msg: Handle) -> MessageRef<'_> {
        effects::message_ref(self.messages.get(msg))
    }

    fn discard(&mut self, msg: Handle) {
        self.messages.discard(msg);
    }

    fn duplicate(&mut self, msg: Handle) -> Handle {
        effects::duplicate::<N>(&mut self.messages, &mut self.rules, msg)
    }

    fn record_timer(&self, core: &mut Core<'_>, node: NodeId, slot: Slot) {
        core.record_timer(node, &self.processes[node.index()].timers.name(slot));
    }

    fn record(&self, node: NodeId, record: RecordId) -> (&'static str, &dyn Serialize) {
        let record = self.processes[node.index()].record(record);
        (N::file(record), record)
    }

    fn storage(&self, node: NodeId) -> Option<&dyn Storage> {
        self.processes[node.index()].state.as_ref()?.storage()
    }

    fn hosting(&self) -> Option<crate::node::hosted::Hosting> {
        self.hooks.hosting
    }

    fn before_run(&mut self, seed: crate::base::rng::Seed) {
        self.choose_encoding(seed);
        N::before_hosted_run(self.config, seed);
    }

    fn reseeds(&self) -> &[(crate::base::time::Instant, u64)] {
        N::hosted_reseeds(self.config)
    }

    fn fault_handler(&self) -> Option<&dyn crate::node::hosted::FaultHandler> {
        N::hosted_fault_handler(self.config)
    }

    fn shares(&self, node: NodeId, cluster: Cluster) -> Vec<crate::facts::KeyShare> {
        self.processes[node.index()].state.as_ref().map(|state| state.shares(cluster)).unwrap_or_default()
    }

    fn details(&self, node: NodeId) -> Vec<(&'static str, String)> {
        self.processes[node.index()].state.as_deref().map(N::details).unwrap_or_default()
    }

    fn is_aborted(&self, node: NodeId) -> bool {
        self.processes[node.index()].state.as_ref().is_some_and(|state| state.is_aborted())
    }

    fn serves_within(&self, round_trip: Span) -> Option<Span> {
        N::serves_within(self.config, round_trip)
    }

    #[cold]
    fn reads_by_lease(&self, core: &Core<'_>, node: NodeId, id: RequestId, op: usize) -> bool {
        let Some(state) = &self.processes[node.index()].state else { return false };
        let machine = &core.machines[node.index()];
        let (mut rng, mut effects) = (machine.rng.clone(), Vec::new());
        let ctx = &mut Ctx::new(node, core.machines.len(), core.now, &mut rng, &mut effects).with_clock(&machine.clock);
        state.clone().on_request(id, core.history::<N::Service>()[op].op.clone(), ctx);
        effects.iter().any(|effect| matches!(effect, Effect::Declare(Fact::LeaseRead(_))))
    }

    fn expose(&self, event: u64, breakpoint: fn()) {
        self.before_event(event, breakpoint);
    }

    fn trace_requested_effects(&self, core: &mut Core<'_>) {
        debugging::trace_requested::<N>(core, &self.effects);
    }

    fn before_crash(&mut self, node: NodeId, now: Now) -> CheckResult {
        self.checks.own.get_mut().at(now);
        self.checks.own.get_mut().before_crash(node, self.processes[node.index()].running())
    }

    fn after_crash(&mut self, node: NodeId, now: Now) {
        self.checks.own.get_mut().at(now);
        self.checks.own.get_mut().after_crash(node);
    }

    fn after_silent_loss(&mut self, node: NodeId) {
        self.checks.own.get_mut().after_silent_loss(node);
    }
}
