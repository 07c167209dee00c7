//! Schedules the [faults of applications](crate::faults::hosted::applications).

use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::check::{Indecision, Verdict};
use crate::faults::Action;
use crate::faults::hosted::Control;
use crate::faults::hosted::applications::{ApplicationFault, Disturbance};
use crate::node::hosted::{FinalState, Outages};
use crate::result::table::Finding;
use crate::world::machine::Machine;
use crate::world::{Core, Event};

/// The time between the steps of a rolling restart without `for`.
const DEFAULT_STEP: Span = Span::secs(1);

impl Core<'_> {
    /// Returns the number of immediate effects.
    pub(in crate::world) fn begin_application_fault(
        &mut self,
        applied: usize,
        nodes: &[NodeId],
        how: &ApplicationFault,
    ) -> u64 {
        let Some(handler) = self.nodes().fault_handler() else { return 0 };
        let effects = nodes.iter().map(|&node| handler.begin(applied, node, how)).sum();
        match how.what {
            Disturbance::ChangeAddress => _ = self.stop_processes(nodes, &Control::Terminate, applied),
            Disturbance::RollingRestart => self.push(self.now, Event::RollingStep { applied, step: 0 }),
            Disturbance::KillChild => nodes.iter().for_each(|&node| self.note_restart(node)),
            _ => {}
        }
        self.wake_disturbed_machines();
        effects
    }

    pub(in crate::world) fn end_application_fault(&mut self, applied: usize, nodes: Vec<NodeId>) {
        let Some(handler) = self.nodes().fault_handler() else { return };
        handler.end(applied);
        self.restart_processes(nodes, applied);
        self.wake_disturbed_machines();
    }

    /// Returns the verdict, to which hosted nodes add their stacks, blocked calls and lost writes.
    pub(in crate::world) fn explained_verdict(&mut self) -> Verdict {
        let mut verdict = self.judge.get_mut().verdict();
        if let (Verdict::Violation(violation), true) = (&mut verdict, self.hosted.is_some()) {
            self.add_slowdowns(violation);
            self.add_power_losses(violation);
        }
        // The nodes are gone after a panic.
        let Some(handler) = self.nodes.as_deref().and_then(|nodes| nodes.fault_handler()) else { return verdict };
        let judge = self.judge.get_mut();
        if judge.table().is_passing() {
            handler.summarize(&mut self.diagnosis);
            self.diagnosis.remarks.iter().for_each(|remark| remark.add_to(&mut self.coverage));
        }
        let state = |machine: &Machine| FinalState {
            now: machine.clock.read_monotonic(self.now),
            is_up: machine.up,
            is_paused: machine.is_paused() && machine.stopped.is_empty(),
        };
        let machines: Vec<FinalState> = self.machines.iter().map(state).collect();
        if let Some(why) = handler.inspect(self.now, &machines) {
            judge.record(self.plan, Finding::Invalid(Indecision { why, abort: None }));
            return judge.verdict();
        }
        handler.explain(&mut verdict, &mut self.diagnosis.symptom, self.now, &machines);
        verdict
    }

    fn wake_disturbed_machines(&mut self) {
        let Some(handler) = self.nodes().fault_handler() else { return };
        for machine in handler.machines_to_wake() {
            self.wake_processes(machine);
        }
    }

    /// Stops a node at each even step of a rolling restart, and starts it at the next.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn on_rolling_step(&mut self, applied: usize, step: u32) {
        let in_force = self.injector.in_force().find(|(index, ..)| *index == applied);
        // The heal may have ended it.
        let Some((_, fault, Action::Application { nodes, .. })) = in_force else { return };
        let Some(&node) = nodes.get(step as usize / 2) else { return self.on_fault_over(applied) };
        let steps = 2 * nodes.len() as u64;
        // Rounding up leaves the end of a fault with `for` to its own event.
        let interval = fault.lasting.map_or(DEFAULT_STEP, |whole| Span::nanos(whole.as_nanos().div_ceil(steps)));
        if step % 2 == 1 {
            self.restart_processes(vec![node], applied);
        } else if self.machines[node.index()].up && !self.protected_nodes(fault.kind).contains(&node) {
            self.stop_processes(&[node], &Control::Terminate, applied);
            self.injector.acted(applied);
        }
        self.announce_outages();
        self.push(self.now + interval, Event::RollingStep { applied, step: step + 1 });
    }

    pub(super) fn add_application_outages(&self, applied: usize, nodes: &[NodeId], outages: &mut Outages) {
        for &node in nodes {
            if self.machines[node.index()].stopped.contains(&applied) {
                outages.stopped.push(node);
            } else {
                outages.disturbed.push(node);
            }
        }
    }
}
