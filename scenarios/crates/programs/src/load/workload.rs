//! Keeps faults away from the workload, unless the scenario asks for them.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::groups::{FAULT_CLASSES, GroupRules, ends_processes};
use shaketable_sim::param::{Args, Raw, Value};

use super::properties::items;
use super::{Reader, text};
use crate::spec::discovery::Discovery;
use crate::spec::test_commands::TestCommand;

pub(super) const PROTECT_COMMANDS: &str = "protect-commands";

/// Leaves only network faults, as for the test machine.
fn exempt(rules: &mut GroupRules) {
    for ((class, _), is_exempt) in FAULT_CLASSES.iter().zip(&mut rules.exempt) {
        *is_exempt |= *class != "network";
    }
}

/// Returns the type and the table of each `[[fault]]`.
fn stated_faults(root: &Raw) -> impl Iterator<Item = (&str, &Raw)> {
    items(root.get("fault")).iter().flat_map(Raw::entries).map(|fault| (fault.key.as_str(), &fault.value))
}

impl Reader {
    /// Removes the groups whose faults the scenario has chosen from a discovered workload.
    pub(super) fn keep_stated_faults(&self, found: &mut Discovery, raw: &Raw, root: &Raw) {
        let mut rules = GroupRules::default();
        exempt(&mut rules);
        let faults = stated_faults(root).filter(|(kind, _)| rules.exemption(kind).is_some());
        let targets = faults.flat_map(|(_, fault)| items(fault.get("node"))).filter_map(|target| text(Some(target)));
        let words = targets.filter(|target| !target.starts_with("not(")).flat_map(|target| target.split(['(', ')']));
        let named: Vec<usize> = words.filter_map(|word| self.group_named(word.trim())).collect();
        for (index, group) in self.program.groups.iter().enumerate() {
            // A list that a label or an option implies has the position of its group. Such an
            // exemption must not add faults.
            let table = raw.get("groups").and_then(|groups| groups.get(group.name));
            let classes = table.and_then(|table| table.get("faults").filter(|list| list.at != table.at));
            if named.contains(&index) || classes.is_some() {
                found.workload.retain(|node| !self.program.members(index).contains(&node.index()));
            }
        }
    }

    /// Adds `protect-commands` to `table` if generated faults would prevent most final checks.
    pub(super) fn protect_commands(&mut self, table: &mut Args, root: &Raw) {
        let program = &self.program;
        let Some(tests) = &program.tests else { return };
        let nodes = program.node_count();
        let can_stop = |node: NodeId| {
            let rules = || &program.group_of(node.index(), nodes).software.service.rules;
            let mut faults = FAULT_CLASSES.iter().flat_map(|(_, types)| *types);
            let can_end = |fault: &&str| ends_processes(fault) && rules().exemption(fault).is_none();
            node.index() < nodes && !program.discovery.workload.contains(&node) && faults.any(can_end)
        };
        let is_at_risk = |command: &TestCommand| {
            command.kind.is_workload()
                && tests.has_finally(command.template())
                && command.places.iter().any(|(node, _)| can_stop(*node))
        };
        let is_stated =
            table.get(PROTECT_COMMANDS).is_some() || stated_faults(root).any(|(kind, _)| ends_processes(kind));
        if !is_stated && tests.commands.iter().any(is_at_risk) {
            table.set(PROTECT_COMMANDS, Value::Flag(true));
            self.program.discovery.protects_commands = true;
        }
    }

    pub(super) fn exempt_workload(&mut self) {
        for index in 0..self.program.groups.len() {
            let members = self.program.members(index);
            if self.program.discovery.workload.iter().any(|node| members.contains(&node.index())) {
                exempt(&mut self.program.groups[index].software.service.rules);
            }
        }
    }
}
