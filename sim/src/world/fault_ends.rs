//! Ends injected faults, and reverts their effects.

use std::mem;

use super::{Core, Event};
use crate::faults::Impact;
use crate::id::NodeId;
use crate::network::Route;

impl Core<'_> {
    /// The time of an injected fault is over. The heal may have ended it before.
    #[cold]
    #[inline(never)]
    pub(super) fn on_fault_over(&mut self, applied: usize) {
        if let Some(kind) = self.end_fault(applied) {
            self.record("fault ends", |line| line.text("fault", kind));
        }
    }

    /// Ends an injected fault if it is in force. Returns the name of its kind if it was.
    pub(super) fn end_fault(&mut self, applied: usize) -> Option<&'static str> {
        self.mark(10, applied, 0);
        self.before_fault_change();
        let action = self.injector.take_in_force(applied)?;
        self.record_in_list("ended", applied);
        self.note_fault_over(&action);
        match action {
            Impact::Links { links, .. } => {
                for (from, to) in links {
                    self.network.remove_rules(Route { from, to }, applied);
                    self.release_held(Route { from, to });
                }
            }
            Impact::Crash { nodes, .. } => {
                for node in nodes {
                    let machine = &mut self.machines[node.index()];
                    match machine.armed.iter().position(|armed| armed.fault == applied) {
                        Some(place) => drop(machine.armed.remove(place)), // It has not happened yet.
                        None => self.push(self.now, Event::Boot { node }),
                    }
                }
            }
            Impact::Pause { nodes } => nodes.into_iter().for_each(|node| self.resume(node, applied)),
            Impact::PauseBetweenEffects { nodes, .. } => {
                for node in nodes {
                    self.machines[node.index()].armed.retain(|armed| armed.fault != applied);
                    self.resume(node, applied);
                }
            }
            Impact::Processor { nodes, .. } => {
                for node in nodes {
                    self.machines[node.index()].processor.retain(|(fault, _)| *fault != applied);
                }
            }
            Impact::Upgrade { nodes } => {
                for node in nodes {
                    self.machines[node.index()].upgraded.retain(|fault| *fault != applied);
                    self.note_restart(node);
                    self.halt(node, "downgrade");
                }
            }
            Impact::Disk { nodes, .. } => {
                for node in nodes {
                    self.update_storage(node);
                    self.machines[node.index()].troubles.retain(|trouble| trouble.fault != applied);
                    self.update_storage(node);
                }
            }
            Impact::Drift { nodes, .. } => {
                for node in nodes {
                    self.machines[node.index()].drifts.retain(|(fault, _)| *fault != applied);
                    self.update_rate(node);
                }
            }
            Impact::Preempt { nodes, .. } => {
                for node in nodes {
                    self.update_storage(node);
                    self.machines[node.index()].preemptions.retain(|(fault, _)| *fault != applied);
                    self.update_storage(node);
                }
            }
            Impact::Application { nodes, .. } => self.end_application_fault(applied, nodes),
            Impact::Stop { nodes, .. } => self.restart_programs(nodes, applied),
            Impact::Rot { .. }
            | Impact::Misdirect { .. }
            | Impact::Jump { .. }
            | Impact::Command { .. }
            | Impact::Redeliver(_)
            | Impact::Request { .. }
            | Impact::Exec { .. } => {
                unreachable!("never in force")
            }
        }
        self.after_fault_change();
        Some(self.injector.injected()[applied].kind)
    }

    fn resume(&mut self, node: NodeId, applied: usize) {
        let has_thawed = self.thaw(node, applied);
        let machine = &mut self.machines[node.index()];
        let before = machine.paused.len();
        machine.paused.retain(|fault| *fault != applied);
        if (before > 0 || has_thawed) && machine.paused.is_empty() {
            self.finish_effects(node);
            let inbox = mem::take(&mut self.machines[node.index()].inbox);
            self.push_released(inbox);
            if self.machines[node.index()].frozen.is_empty() {
                self.record_in_list("resumed", node);
            }
            self.wake_test_commands();
            self.cover_state();
        }
    }
}
