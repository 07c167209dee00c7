//! Reads `[program.operations]`.

pub(crate) mod declare;
mod step;

use std::collections::BTreeSet;
use std::sync::Arc;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::groups::Duty;
use shaketable_sim::param::{Args, Entry, ParamError, Raw, Value, suggest};
use shaketable_sim::plan::CLIENTS;

use super::properties::items;
use super::{Reader, setting, text};
use crate::keys::operations::{OPERATIONS, VALUE_SIZE};
use crate::spec::operations::workloads::{BACKUP, RESTORE, WORKLOADS, WorkloadType};
use crate::spec::operations::{Guarantees, Templates};
use crate::spec::program::Software;
use declare::is_operation;
use step::StepReader;

/// The keys that only the workload `set` has.
const GUARANTEES: [&str; 3] = ["agree", "visible-within", "durable-within"];

pub(super) fn has_templates(root: &Raw) -> bool {
    root.get("program").is_some_and(|program| setting(program, OPERATIONS).is_some())
}

/// Returns the workload that `[clients]` names, or else the first with all these operations.
fn workload(table: &Raw, operations: &[&Entry], root: &Raw) -> Result<&'static WorkloadType, ParamError> {
    let is_unknown = |workload: &WorkloadType, entry: &Entry| workload.operation(&entry.key).is_none();
    let stated = root.get("clients").and_then(|clients| clients.get("workload"));
    let Some((place, name)) = stated.zip(text(stated)) else {
        let fits = |workload: &&WorkloadType| operations.iter().all(|entry| !is_unknown(workload, entry));
        let found = WORKLOADS.iter().find(fits).filter(|_| !operations.is_empty());
        let help =
            "write `add` and `read` for a set, or `write` and `read` for a register, or name a `workload` in [clients]";
        return found.ok_or_else(|| table.error("these are not the operations of a workload").help(help));
    };
    let found = WORKLOADS.iter().find(|workload| workload.name == name).ok_or_else(|| {
        let help = suggest(name, WORKLOADS.iter().map(|workload| workload.name));
        place.error(format!("templates have no workload `{name}`")).help(help)
    })?;
    let Some(Entry { key, at, .. }) = operations.iter().find(|entry| is_unknown(found, entry)) else {
        return Ok(found);
    };
    let help = suggest(key, found.operations.iter().map(|operation| operation.name));
    Err(ParamError::new(at.clone(), format!("the workload `{name}` has no operation `{key}`")).help(help))
}

impl Reader {
    /// Reads the templates, if there are any. `source` is the text of the scenario.
    pub(super) fn operations(&mut self, args: &Args, raw: &Raw, root: &Raw, source: &str) {
        let Some(table) = setting(raw, OPERATIONS) else { return };
        let clients = root.get("clients");
        if let Some(command) = clients.and_then(|clients| clients.get("command")) {
            let error = command.error("[program.operations] replaces the client program");
            return self.errors.push(error.help("remove one of them"));
        } else if self.program.maelstrom.is_some() {
            return self.errors.push(table.error("Maelstrom nodes need no templates"));
        }
        let entries: Vec<&Entry> = table.entries().iter().filter(|entry| is_operation(&entry.key)).collect();
        let Ok(workload) = workload(table, &entries, root).map_err(|error| self.errors.push(error)) else { return };
        let Some(nodes) = self.default_nodes(table, root) else { return };
        let software = self.client_machine(nodes[0]);
        let mut steps =
            StepReader { reader: self, table, source, nodes: &nodes, software: &software, names: Vec::new() };
        let mut operations = Vec::new();
        for kind in workload.operations {
            operations.extend(table.get(kind.name).map(|raw| steps.template(kind, raw)));
        }
        let settings = args.table(OPERATIONS);
        let span = |key| settings.get(key).map(|_| settings.span(key));
        let guarantees = Guarantees {
            agree: settings.get("agree") == Some(&Value::Flag(true)),
            visible_within: span("visible-within"),
            durable_within: span("durable-within"),
        };
        // The scenario's loader reports an invalid time.
        let limit = |key| {
            let stated = text(clients.and_then(|clients| clients.get(key))).and_then(|text| text.parse().ok());
            stated.unwrap_or_else(|| Args::defaults(CLIENTS).span(key))
        };
        let templates = Templates {
            workload,
            operations,
            nodes,
            guarantees,
            timeouts: (limit("timeout"), limit("give-up")),
            are_rehearsed: root.get("recorded").is_some(),
        };
        self.check_guarantees(&templates, table, root);
        if let Some(place) = table.get(VALUE_SIZE.name).filter(|_| !workload.has_opaque_values()) {
            self.errors.push(place.error(format!("the workload `{}` has no values that can be padded", workload.name)));
        }
        self.program.client = Some(software);
        self.program.operations = Some(Arc::new(templates));
    }

    fn check_guarantees(&mut self, templates: &Templates, table: &Raw, root: &Raw) {
        if let Some(level) =
            root.get("check").and_then(|check| check.get("level")).filter(|_| templates.workload.name == "set")
        {
            let help = "write `visible-within` or `durable-within` in [program.operations]";
            self.errors.push(level.error("the workload `set` has no levels").help(help));
        }
        for key in GUARANTEES.into_iter().filter(|_| templates.workload.name != "set") {
            let help = "write `add` and `read` for a set, or select a `level` in [check]";
            let error = |place: &Raw| place.error(format!("`{key}` applies only to the workload `set`")).help(help);
            self.errors.extend(table.get(key).map(error));
        }
        if let Some(place) = table.get("agree").filter(|_| templates.guarantees.agree && templates.replicas().len() < 2)
        {
            self.errors.push(place.error("`read` goes to only one node, so there is nothing to compare"));
        }
        for (key, other) in [(BACKUP, RESTORE), (RESTORE, BACKUP)] {
            let alone = table.get(key).filter(|_| table.get(other).is_none());
            self.errors.extend(alone.map(|place| place.error(format!("`{key}` needs the operation `{other}`"))));
        }
    }

    /// Returns the nodes that a `node` key names, in the order of the cluster.
    fn nodes_named(&mut self, place: &Raw) -> Option<Vec<NodeId>> {
        if items(Some(place)).is_empty() {
            self.errors.push(place.error("the list of nodes is empty"));
        }
        let named = items(Some(place)).iter().filter_map(|name| self.members_named(name));
        let nodes: BTreeSet<NodeId> = named.flatten().collect();
        (!nodes.is_empty()).then(|| Vec::from_iter(nodes))
    }

    /// Returns the nodes with a name, an id or a group.
    fn members_named(&mut self, place: &Raw) -> Option<Vec<NodeId>> {
        let name = text(Some(place)).unwrap_or_default();
        let (program, count) = (&self.program, self.program.node_count());
        let names =
            |node: NodeId| [program.name(node.index(), count), program.group_of(node.index(), count).name.to_owned()];
        let is_named = |node: &NodeId| name.parse() == Ok(*node) || names(*node).iter().any(|own| own == name);
        let nodes: Vec<NodeId> = NodeId::all(count).filter(is_named).collect();
        if nodes.is_empty() {
            let mut known: Vec<String> = NodeId::all(count).flat_map(names).collect();
            known.sort();
            known.dedup();
            let help = suggest(name, known.iter().map(String::as_str));
            self.errors.push(place.error(format!("unknown node or group `{name}`")).help(help));
        }
        Some(nodes).filter(|nodes| !nodes.is_empty())
    }

    /// Returns the nodes of steps that name none: the replicas, or the only group. If every step
    /// names a service, the first stands in as the clients' target.
    fn default_nodes(&mut self, table: &Raw, root: &Raw) -> Option<Vec<NodeId>> {
        let count = self.program.node_count();
        if count == 0 {
            self.errors.push(
                root.get("nodes").unwrap_or(table).error("templates need at least one node").help("write `nodes`"),
            );
            return None;
        } else if let Some(place) = table.get("node") {
            return self.nodes_named(place);
        }
        let groups: Vec<_> = self.program.groups.iter().filter(|group| group.nodes > 0).collect();
        let is_default =
            |node: &NodeId| groups.len() == 1 || self.program.group_of(node.index(), count).duty == Duty::CatchUp;
        let nodes: Vec<NodeId> = NodeId::all(count).filter(is_default).collect();
        if nodes.is_empty() {
            let operations = table.entries().iter().filter(|entry| is_operation(&entry.key));
            let steps = operations.flat_map(|entry| step::step_tables(&entry.value));
            if let Some([first, ..]) = steps.map(|step| step.get("node")).collect::<Option<Vec<_>>>().as_deref() {
                return self.nodes_named(first);
            }
            let names: Vec<_> = groups.iter().map(|group| group.name).collect();
            let help = format!("it lists the services that get the requests, among {}", names.join(", "));
            self.errors.push(table.error("missing key `node`").help(help));
        }
        Some(nodes).filter(|nodes| !nodes.is_empty())
    }

    /// Commands run in the image of the node, which usually has the system's own tools.
    fn client_machine(&self, node: NodeId) -> Software {
        self.machine_like(self.program.group_of(node.index(), self.program.node_count()))
    }
}
