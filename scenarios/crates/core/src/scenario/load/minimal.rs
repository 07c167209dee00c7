//! Defaults for `nodes` and `duration`, which depend on the rest of the file.

use shaketable_sim::base::time::Span;
use shaketable_sim::param::{Args, Raw, RawKind, Value, parse_table};
use shaketable_sim::plan::{CLIENTS, ClientPlan, Plan};
use shaketable_sim::protocol::{ProtocolType, WorkloadType};

use super::sections::Sections;
use super::{Parser, span};
use crate::scenario::auto::smallest_cluster;

const DURATION: Span = Span::secs(10);

/// The upper bound of `nodes`.
const MOST_NODES: usize = 100;

impl Parser<'_> {
    /// Returns the workload of a file that names none. That is the first one that the protocol
    /// accepts with the file's keys.
    pub(super) fn default_workload(&self, protocol: &'static ProtocolType) -> Option<&'static str> {
        let usual = protocol.default_workload()?;
        let empty = Raw { at: 0..0, kind: RawKind::Table(Vec::new()) };
        let (config, errors) = parse_table(&[protocol.params], self.root.get(protocol.name).unwrap_or(&empty));
        let config = if errors.is_empty() { config } else { Args::defaults(protocol.params) };
        if self.root.get("recorded").is_some() {
            return Some(usual);
        }
        let clients = self.root.get("clients").unwrap_or(&empty);
        // The operations of a script are read later, as those of the workload.
        if clients.get("script").is_some() && ["nodes", "duration"].iter().all(|key| self.root.get(key).is_some()) {
            return Some(usual);
        }
        let plan_with = |name: &str| {
            let workload = self.tables.workload(name, Some(protocol))?;
            let mut args = Args::defaults(CLIENTS);
            Args::defaults(workload.params).iter().for_each(|(name, value)| args.set(name, value.clone()));
            // A key such as `cas = 0` can make a workload acceptable.
            parse_table(&[workload.params], clients).0.iter().for_each(|(name, value)| args.set(name, value.clone()));
            let clients = ClientPlan::drawing(&args, workload.name, workload.params);
            Some((Plan { clients, ..Plan::without_faults(3, DURATION) }, workload))
        };
        let is_accepted = |name: &&str| {
            plan_with(name).is_some_and(|(plan, workload)| default_nodes(protocol, &config, &plan, workload).is_some())
        };
        // If the parameters are wrong, a workload that the user never chose must not add an error.
        let errors = |name: &&str| {
            plan_with(name)
                .map_or(usize::MAX, |(plan, workload)| protocol.misfits(&config, &plan, (workload, None)).len())
        };
        let all = || std::iter::once(usual).chain(self.tables.workloads.iter().map(|workload| workload.name));
        all().find(is_accepted).or_else(|| all().min_by_key(errors))
    }

    fn expects_violation_of_history(&self) -> bool {
        let expected = self.root.get("expect").and_then(|expect| expect.get("verdict")?.get("violation"));
        let Some(RawKind::Text(signature)) = expected.map(|raw| &raw.kind) else { return false };
        matches!(signature.split('/').next(), Some("linearizability" | "isolation"))
    }

    /// Fills in `duration` if the file omits it. Disables the check of
    /// linearizability if neither the protocol nor the file claims it.
    pub(super) fn complete(&mut self, sections: &mut Sections) {
        let omits = |key| self.root.get(key).is_none();
        if self.runs_programs() || !omits("recorded") {
            for (key, example) in [("duration", "\"30s\""), ("nodes", "3")] {
                if self.root.get(key).is_none() {
                    let error = self.root.error(format!("missing key `{key}`"));
                    self.error(error.help(format!("programs and saved cases need it, as in `{key} = {example}`")));
                }
            }
            return;
        }
        let selects = |key| self.root.get("check").is_some_and(|check| check.get(key).is_some());
        if sections.protocol.is_some_and(|protocol| !protocol.linearizable)
            && !["linearizable", "level", "model", "isolation", "at-once"].into_iter().any(selects)
            && !self.expects_violation_of_history()
        {
            sections.check.set("linearizable", Value::Flag(false));
        }
        if omits("duration") {
            let deadline = sections.heal.as_ref().and_then(|heal| Some(span(heal, "at")? + span(heal, "within")?));
            sections.top.set("duration", Value::Span(deadline.map_or(DURATION, |deadline| deadline.max(DURATION))));
        }
    }

    /// Fills in `nodes` if the file omits it. This builds a plan, so it needs the other defaults.
    pub(super) fn complete_nodes(&self, sections: &mut Sections) {
        if self.root.get("nodes").is_none()
            && self.errors.is_empty()
            && let (Some(protocol), Some(workload)) = (sections.protocol, sections.workload)
        {
            sections.top.set("nodes", Value::Count(3));
            // If no size fits, the protocol reports why for three nodes.
            let nodes = default_nodes(protocol, &sections.config, &sections.plan(workload), workload).unwrap_or(3);
            sections.top.set("nodes", Value::Count(nodes as u64));
        }
    }
}

fn default_nodes(
    protocol: &ProtocolType,
    config: &Args,
    plan: &Plan,
    workload: &'static WorkloadType,
) -> Option<usize> {
    let fits =
        |nodes, heal| protocol.misfits(config, &Plan { nodes, heal, ..plan.clone() }, (workload, None)).is_empty();
    // The time after the heal may still be lengthened.
    [plan.heal, None].into_iter().find_map(|heal| smallest_cluster(MOST_NODES, |&nodes| fits(nodes, heal)))
}
