//! Finds out whether a check of a passing run could have failed because of its faults.

use std::collections::BTreeSet;

use shaketable_core::runtime::Driver;
use shaketable_core::runtime::provenance::targets;
use shaketable_sim::base::id::{Endpoint, NodeId};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::InjectedFault;
use shaketable_sim::protocol::{AnyService, Setting};
use shaketable_sim::result::Run;
use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{Operation, Outcome as Ended};

use crate::spec::program::{Program, READY};
use crate::spec::service::NetworkMode;

/// The faults after which a program has only its disk.
const STOPS: [&str; 3] = ["crash", "kill", "terminate"];

type Call = Operation<AnyService>;

/// Adds the evidence of a passing run, and its gaps.
pub(crate) fn add(program: &Program, driver: Driver, setting: &Setting<'_>, run: &mut Run<AnyService>) {
    // Maelstrom defines its own workloads.
    if program.maelstrom.is_some() {
        return;
    }
    let nodes = setting.plan.nodes;
    if driver == Driver::Programs {
        let workloads = unverified_workloads(program, nodes, run);
        let remedy =
            "if one is a workload that outlasts the run, state `jobs` and `jobs-within` in [program.discovery]";
        let reason = "services that have no clients, have checked nothing and have not ended";
        list_gap(("unfinished-services", reason, remedy), program, nodes, &workloads, run);
    } else {
        discount_unused_nodes(program, nodes, run);
    }
    // Reports compare this count with that of the runs with effective faults.
    if run.coverage.faults_acted == 0 {
        run.coverage.tests_before_faults = None;
    }
    let unflushed = run.diagnosis.unflushed.iter().copied().collect();
    let reason = "machines whose programs may hold assertions in a buffer";
    list_gap(("buffered-assertions", reason, "flush each record"), program, nodes, &unflushed, run);

    let stops: Vec<Instant> = run.applied.iter().filter(|fault| is_stop(fault)).map(|fault| fault.at).collect();
    let is_checked = |stop: &Instant| match driver {
        Driver::Clients if setting.workload.name == "bank" => keeps_balances(&run.history, *stop),
        Driver::Clients => rereads_data(program, (&run.history, &run.applied), *stop),
        Driver::Commands(_) | Driver::Programs => run.diagnosis.evaluations.iter().any(|(_, at)| at > stop),
    };
    let has_obligation = stops.iter().any(is_checked);
    run.coverage.evidence.has_stop += u64::from(driver == Driver::Clients && !stops.is_empty());
    run.coverage.evidence.obligation_checked += u64::from(has_obligation);
}

fn list_gap(
    (kind, heading, remedy): (&str, &str, &str),
    program: &Program,
    count: usize,
    nodes: &BTreeSet<NodeId>,
    run: &mut Run<AnyService>,
) {
    // One remark for each, because the set may differ between runs.
    for node in nodes {
        let reason = format!("{heading}: {}", program.name(node.index(), count));
        Remark::new(RemarkClass::Gap, kind, &reason, remedy).add_to(&mut run.coverage);
    }
}

fn is_stop(fault: &InjectedFault) -> bool {
    fault.acted > 0 && STOPS.contains(&fault.kind)
}

fn acknowledged_at(call: &Call) -> Option<Instant> {
    if let Ended::Ok { returned, .. } = &call.outcome { Some(returned.at) } else { None }
}

/// Returns whether a write had to survive a stop, and a later operation would have shown its loss.
fn rereads_data(program: &Program, (history, faults): (&[Call], &[InjectedFault]), stop: Instant) -> bool {
    let settling = program.operations.as_ref().and_then(|templates| templates.guarantees.durable_within);
    let must_survive = |call: &Call| {
        let Some(durable) = acknowledged_at(call).map(|at| at + settling.unwrap_or(Span::ZERO)) else { return false };
        let is_disturbed =
            settling.is_some() && faults.iter().any(|fault| (call.invoked.at..durable).contains(&fault.at));
        !AnyService::is_read(&call.op) && durable < stop && !is_disturbed
    };
    // The results of locks and of IDs show a loss without any read.
    let has_reads = history.iter().any(|call| AnyService::is_read(&call.op));
    let shows_loss = |call: &Call| {
        call.invoked.at > stop && acknowledged_at(call).is_some() && (AnyService::is_read(&call.op) || !has_reads)
    };
    history.iter().any(must_survive) && history.iter().any(shows_loss)
}

/// Returns whether balances from before a stop were read after it. A bank that has lost all
/// transfers has the correct total too.
fn keeps_balances(history: &[Call], stop: Instant) -> bool {
    let balances = |call: &Call| match &call.outcome {
        Ended::Ok { ret, .. } if AnyService::is_read(&call.op) => Some(ret.to_string()),
        _ => None,
    };
    let later = history.iter().filter(|call| call.invoked.at > stop && call.outcome != Ended::Failed);
    let after = later.take_while(|call| AnyService::is_read(&call.op)).filter_map(balances).last();
    after.is_some() && after != history.iter().find_map(balances)
}

/// Returns whether a check other than that of exits depends on a node by itself.
fn is_checked(program: &Program, nodes: usize, node: NodeId, run: &Run<AnyService>) -> bool {
    let software = program.software(node.index(), nodes);
    software.service.health_check.is_some()
        || software.has_pattern(READY.name)
        || !software.log_properties.0.is_empty()
        || (program.is_consensus_member(node, nodes) && program.checks_consensus())
        || !program.discovery.probes_of(node).is_empty()
        || run.diagnosis.evaluations.iter().any(|(machine, _)| *machine == node)
}

/// Returns the services of a harness that may be workloads whose checks come after the run.
fn unverified_workloads(program: &Program, nodes: usize, run: &Run<AnyService>) -> BTreeSet<NodeId> {
    // Without properties, another remark lists all unchecked services.
    let is_harness = !run.diagnosis.evaluations.is_empty() || program.log_properties().next().is_some();
    let is_unverified = |node: &NodeId| {
        let service = &program.software(node.index(), nodes).service;
        let has_ended = service.rules.is_setup_job || program.discovery.jobs.contains(node);
        let is_known = run.diagnosis.servers.contains(node) || is_checked(program, nodes, *node, run);
        service.rules.is_service && !has_ended && !is_known
    };
    NodeId::all(nodes).filter(|_| is_harness).filter(is_unverified).collect()
}

/// Returns the nodes that the workload or a check depends on, directly or through other nodes.
fn used_nodes(program: &Program, nodes: usize, run: &Run<AnyService>) -> BTreeSet<NodeId> {
    let steps = program.operations.iter().flat_map(|templates| &templates.operations).flat_map(|one| &one.steps);
    let requested: BTreeSet<NodeId> = steps.flat_map(|step| step.nodes.iter().copied()).collect();
    // Files and sockets that machines share carry no packets.
    let software = |node: NodeId| program.software(node.index(), nodes);
    let has_shared_sockets = NodeId::all(nodes)
        .any(|node| matches!(software(node).service.network.mode, NetworkMode::Host | NetworkMode::Of(_)));
    let is_used = |node: &NodeId| {
        let may_share = has_shared_sockets || !software(*node).container.mounts.is_empty();
        may_share || requested.contains(node) || is_checked(program, nodes, *node, run)
    };
    let mut used: BTreeSet<NodeId> = NodeId::all(nodes).filter(is_used).collect();
    loop {
        let before = used.len();
        for sent in &run.messages {
            let ends = [sent.from, sent.to].map(|end| match end {
                Endpoint::Node(node) if node.index() < nodes => Some(node),
                _ => None,
            });
            if ends.iter().any(|end| end.is_none_or(|node| used.contains(&node))) {
                used.extend(ends.into_iter().flatten());
            }
        }
        if used.len() == before {
            return used;
        }
    }
}

/// Withdraws the effect of the faults that have reached only nodes that nothing depends on.
fn discount_unused_nodes(program: &Program, nodes: usize, run: &mut Run<AnyService>) {
    let used = used_nodes(program, nodes, run);
    let mut unused = BTreeSet::new();
    for fault in run.applied.iter().filter(|fault| fault.acted > 0) {
        let Some(targets) = targets(&fault.args).filter(|all| all.iter().all(|node| !used.contains(node))) else {
            continue;
        };
        run.coverage.faults_acted = run.coverage.faults_acted.saturating_sub(1);
        run.coverage.kinds.entry(fault.kind.into()).and_modify(|kind| kind.acted = kind.acted.saturating_sub(1));
        unused.extend(targets);
    }
    let reason = "in some runs, faults hit a node that neither the workload nor a check uses";
    let remedy = "point the workload at it, or make the servers that the tests start nodes of the scenario";
    list_gap(("unused-nodes", reason, remedy), program, nodes, &unused, run);
}
