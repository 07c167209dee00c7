//! Carries out the action of an injected fault, and reverts it when the fault ends.

use std::mem;

use super::machine::{Armed, Interruption, Trouble};
use super::{Core, Event};
use crate::base::id::NodeId;
use crate::faults::Action;
use crate::faults::hosted::Control;
use crate::machine::network::Route;

impl Core<'_> {
    /// Begins the action of an injected fault. Returns the number of its immediate effects.
    pub(super) fn begin_action(&mut self, action: &Action, planned: usize, fault: usize) -> u64 {
        match action {
            Action::Links { rule, about, links } => {
                for &(from, to) in links {
                    self.network.add_rule(Route { from, to }, fault, *rule, about, self.now);
                }
                0 // It acts when a message meets it.
            }
            Action::Crash { nodes, keep, after_effects: 0 } => {
                nodes.iter().for_each(|&node| self.crash(node, *keep, Some(fault)));
                nodes.len() as u64
            }
            Action::Crash { nodes, keep, after_effects } => {
                self.arm(nodes, Armed { fault, effects_left: *after_effects, then: Interruption::Crash(*keep) });
                0
            }
            Action::PauseBetweenEffects { nodes, after_effects } => {
                self.arm(nodes, Armed { fault, effects_left: *after_effects, then: Interruption::Pause });
                0
            }
            Action::Pause { nodes } => {
                let up = |node: &&NodeId| self.machines[node.index()].up;
                let running: Vec<NodeId> = nodes.iter().filter(up).copied().collect();
                for &node in &running {
                    if self.pauses_only_processes(fault) {
                        self.freeze(node, fault);
                    } else {
                        self.machines[node.index()].paused.push(fault);
                    }
                    self.record_in_list("paused", node);
                }
                self.cover_state();
                running.len() as u64
            }
            Action::Disk { nodes, trouble } => {
                for &node in nodes {
                    self.update_storage(node);
                    let troubles = &mut self.machines[node.index()].troubles;
                    let (what, since) = (*trouble, self.now);
                    let twins = troubles
                        .iter()
                        .filter(|other| other.since == since && other.what.name() == what.name())
                        .count();
                    let name = format_args!("{} of {} ({twins}) on {node}", what.name(), since.as_nanos());
                    troubles.push(Trouble { fault, what, since, rng: self.seed.stream(name) });
                    self.update_storage(node);
                }
                0
            }
            Action::Processor { nodes, takes } => {
                nodes.iter().for_each(|node| self.machines[node.index()].processor.push((fault, *takes)));
                self.network.backlogs.enable();
                0
            }
            Action::Upgrade { nodes } => {
                self.nodes_mut().upgrade();
                for &node in nodes {
                    self.machines[node.index()].upgraded.push(fault);
                    self.note_restart(node);
                    self.halt(node, "upgrade");
                }
                nodes.len() as u64
            }
            Action::Misdirect { nodes, place } => {
                nodes.iter().map(|&node| u64::from(self.misdirect(node, fault, *place))).sum()
            }
            Action::Rot { nodes, place } => nodes.iter().map(|&node| u64::from(self.rot(node, fault, *place))).sum(),
            Action::Jump { nodes, by } => {
                nodes.iter().for_each(|&node| self.jump(node, fault, *by));
                self.coverage.clock_jumps += nodes.len() as u64;
                nodes.len() as u64
            }
            Action::Command { nodes, command } => {
                self.issue_command(command, nodes, planned, fault);
                nodes.len() as u64
            }
            Action::Redeliver(redelivery) => self.redeliver(redelivery),
            Action::Request { nodes, is_read } => self.request_operations(nodes, *is_read),
            Action::RestartClients { nodes } => self.restart_clients(nodes),
            Action::Burst { .. } => 0,
            Action::ReadBack => self.force_read_back().into(),
            Action::Stop { nodes, control } => self.stop_processes(nodes, control, fault),
            Action::Exec { nodes, command } => self.send_control(nodes, Control::Exec(command.clone())),
            Action::Application { nodes, how } => self.begin_application_fault(fault, nodes, how),
            Action::Preempt { nodes, how } => {
                for &node in nodes {
                    self.update_storage(node);
                    self.machines[node.index()].preemptions.push((fault, (**how).clone()));
                    self.update_storage(node);
                }
                0
            }
            Action::Drift { nodes, rate } => {
                for &node in nodes {
                    self.machines[node.index()].drifts.push((fault, *rate));
                    self.update_rate(node);
                }
                self.coverage.clock_drifts += nodes.len() as u64;
                nodes.len() as u64
            }
        }
    }

    fn arm(&mut self, nodes: &[NodeId], armed: Armed) {
        nodes.iter().for_each(|node| self.machines[node.index()].armed.push(armed));
    }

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
            Action::Links { links, .. } => {
                for (from, to) in links {
                    self.network.remove_rules(Route { from, to }, applied, self.now);
                    self.release_held(Route { from, to });
                }
            }
            Action::Crash { nodes, .. } => {
                for node in nodes {
                    let machine = &mut self.machines[node.index()];
                    match machine.armed.iter().position(|armed| armed.fault == applied) {
                        Some(place) => drop(machine.armed.remove(place)), // It has not happened yet.
                        None => self.push(self.now, Event::Boot { node }),
                    }
                }
            }
            Action::Pause { nodes } => nodes.into_iter().for_each(|node| self.resume(node, applied)),
            Action::PauseBetweenEffects { nodes, .. } => {
                for node in nodes {
                    self.machines[node.index()].armed.retain(|armed| armed.fault != applied);
                    self.resume(node, applied);
                }
            }
            Action::Processor { nodes, .. } => {
                for node in nodes {
                    self.machines[node.index()].processor.retain(|(fault, _)| *fault != applied);
                }
            }
            Action::Upgrade { nodes } => {
                for node in nodes {
                    self.machines[node.index()].upgraded.retain(|fault| *fault != applied);
                    self.note_restart(node);
                    self.halt(node, "downgrade");
                }
            }
            Action::Disk { nodes, .. } => {
                for node in nodes {
                    self.update_storage(node);
                    self.machines[node.index()].troubles.retain(|trouble| trouble.fault != applied);
                    self.update_storage(node);
                }
            }
            Action::Drift { nodes, .. } => {
                for node in nodes {
                    self.machines[node.index()].drifts.retain(|(fault, _)| *fault != applied);
                    self.update_rate(node);
                }
            }
            Action::Preempt { nodes, .. } => {
                for node in nodes {
                    self.update_storage(node);
                    self.machines[node.index()].preemptions.retain(|(fault, _)| *fault != applied);
                    self.update_storage(node);
                }
            }
            Action::Application { nodes, .. } => self.end_application_fault(applied, nodes),
            Action::Stop { nodes, .. } => self.restart_processes(nodes, applied),
            Action::ReadBack | Action::Burst { .. } => {}
            Action::Rot { .. }
            | Action::Misdirect { .. }
            | Action::Jump { .. }
            | Action::Command { .. }
            | Action::Redeliver(_)
            | Action::Request { .. }
            | Action::RestartClients { .. }
            | Action::Exec { .. } => {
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
            self.clear_unread(node);
            let inbox = mem::take(&mut self.machines[node.index()].inbox);
            self.push_released(inbox.into());
            if self.machines[node.index()].frozen.is_empty() {
                self.record_in_list("resumed", node);
            }
            self.wake_test_commands();
            self.cover_state();
        }
    }
}
