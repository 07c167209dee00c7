//! Stops and restarts the processes of hosted nodes, and runs operator commands.

use crate::base::id::NodeId;
use crate::faults::hosted::{AWAIT_DEPENDENCIES, Control};
use crate::param::Value;
use crate::world::nodes::Input;
use crate::world::{Core, Event};

impl Core<'_> {
    /// Queues an instruction for those of the nodes that are up. Returns their number.
    pub(in crate::world) fn send_control(&mut self, nodes: &[NodeId], control: Control) -> u64 {
        let mut count = 0;
        for &node in nodes {
            let machine = &mut self.machines[node.index()];
            if machine.up {
                machine.controls.push_back(control.clone());
                let incarnation = machine.incarnation;
                self.push(self.now, Event::Control { node, incarnation });
                count += 1;
            }
        }
        count
    }

    pub(in crate::world) fn stop_processes(&mut self, nodes: &[NodeId], control: &Control, fault: usize) -> u64 {
        for node in nodes {
            let machine = &mut self.machines[node.index()];
            machine.stopped.extend(machine.up.then_some(fault));
        }
        self.start_read_back();
        self.send_control(nodes, control.clone())
    }

    /// Restarts the nodes that only this fault keeps stopped.
    pub(in crate::world) fn restart_processes(&mut self, mut nodes: Vec<NodeId>, fault: usize) {
        nodes.retain(|node| {
            let stopped = &mut self.machines[node.index()].stopped;
            let was_last = *stopped == [fault];
            stopped.retain(|other| *other != fault);
            was_last
        });
        if self.injector.injected()[fault].args.get(AWAIT_DEPENDENCIES) == Some(&Value::Flag(false)) {
            self.send_control(&nodes, Control::SkipDependencies);
        }
        self.send_control(&nodes, Control::Restart);
        self.wake_test_commands();
    }

    /// Delivers the oldest instruction of a node.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn on_control(&mut self, node: NodeId) {
        let Some(control) = self.machines[node.index()].controls.pop_front() else { return };
        self.mark_with(13, node.index(), 1, &control);
        self.coverage.commands += u64::from(matches!(control, Control::Exec(_)));
        self.coverage.restarts += u64::from(control == Control::Restart);
        if control == Control::Restart {
            self.start_read_back();
        }
        self.record("command", |line| line.text("node", node).debug("command", &control));
        self.handle(node, |nodes, core| nodes.on_input(core, node, Input::Control(&control)));
    }
}
