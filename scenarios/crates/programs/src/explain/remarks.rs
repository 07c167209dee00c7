//! Says which services the default checks cover, and which nothing checks.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::PropertyId;
use shaketable_sim::check::leaders::ELECTION_SAFETY;
use shaketable_sim::check::rules::Rule;
use shaketable_sim::facts::Enforcement;
use shaketable_sim::protocol::{AnyService, Setting};
use shaketable_sim::result::reason::{Reason, ReasonKind};
use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_sim::result::table::Finding;
use shaketable_sim::result::{Coverage, Run};

use crate::keys::READY_AFTER_HEAL;
use crate::machine::traffic::DATA;
use crate::spec::consensus::STATE;
use crate::spec::program::{Program, READY};

/// Adds the remarks on a passing run.
pub(crate) fn add(program: &Program, setting: &Setting<'_>, run: &mut Run<AnyService>) {
    let plan = setting.plan;
    run.coverage.evidence.checks_consensus |= program.checks_consensus();
    // One node has no peer to differ from.
    let is_group = program.is_consensus.unwrap_or(plan.nodes > 1 && program.is_consensus_group());
    if is_group && !plan.denies_consensus() {
        for (property, reason) in unchecked_consensus(program, &run.coverage) {
            if !plan.disables(&property.to_string()) {
                run.record(Finding::open(property, reason));
            }
        }
    }
    let coverage = &mut run.coverage;
    if !program.has_services() || plan.heal.is_none() || !plan.check.enables(READY_AFTER_HEAL.0) {
        return;
    }
    let found = &program.discovery;
    let name = |node: NodeId| program.name(node.index(), plan.nodes);
    let software = |node: NodeId| &program.group_of(node.index(), plan.nodes).software;
    let services = || NodeId::all(plan.nodes).filter(|node| software(*node).service.is_container);
    let servers =
        || services().filter(|node| !found.jobs.contains(node) && !software(*node).service.rules.is_setup_job);
    let has_workload = program.client.is_some() || program.tests.is_some() || !coverage.properties().is_empty();
    let mut list = |class, kind, heading: &str, items: Vec<String>, remedy| {
        if !items.is_empty() {
            Remark::new(class, kind, &format!("{heading}: {}", items.join(", ")), remedy).add_to(coverage);
        }
    };

    if plan.faults.iter().all(|fault| !fault.permanent) {
        let probes = found.probes.iter().map(|(node, target)| {
            format!("{}://{}:{}", if target.path.is_some() { "http" } else { "tcp" }, name(*node), target.for_report())
        });
        list(RemarkClass::Checked, "probed-ports", "ports that must respond after the heal", probes.collect(), "");
        let describe = |(client, server): &(NodeId, NodeId)| format!("{} to {}", name(*client), name(*server));
        let (decoded, others): (Vec<_>, Vec<_>) = found
            .polls
            .iter()
            .partition(|&&route| found.requests.iter().any(|(known, kind)| *known == route && kind != DATA));
        let heading = "connections that must resume after the heal";
        list(RemarkClass::Checked, "polling", heading, decoded.into_iter().map(describe).collect(), "");
        let heading = "connections without decoded successes, on which an error would count as a recovery";
        let remedy = "add a health check that uses them";
        list(RemarkClass::Gap, "undecoded-polls", heading, others.into_iter().map(describe).collect(), remedy);
    }

    let is_unhealthy = |node: &NodeId| found.unhealthy.contains(node) || software(*node).service.lacks_health_command;
    let unhealthy = servers().filter(is_unhealthy).map(name).collect();
    let remedy = "correct them, or raise `start_period`";
    list(RemarkClass::Gap, "unhealthy-services", "health checks that fail even without faults", unhealthy, remedy);

    let published = servers().flat_map(|node| software(node).service.published.iter().map(move |port| (node, *port)));
    let unprobed = published.filter(|&(node, port)| found.probes_of(node).iter().all(|target| target.port != port));
    let unprobed = unprobed.map(|(node, port)| format!("{}:{port}", name(node))).collect();
    let heading = "published ports that were not seen to listen steadily";
    list(RemarkClass::Gap, "unprobed-ports", heading, unprobed, "`inspect --boot` shows the logs");

    // A workload may exercise any service.
    if has_workload {
        return;
    }
    let is_checked = |node: &NodeId| {
        (software(*node).service.health_check.is_some() && !is_unhealthy(node))
            || software(*node).has_pattern(READY.name)
            || (program.is_consensus_member(*node, plan.nodes) && program.checks_consensus())
            || !found.probes_of(*node).is_empty()
            || found.polls.iter().any(|(client, server)| client == node || server == node)
    };
    let unchecked = servers().filter(|node| !is_checked(node)).map(name).collect();
    let remedy = "add a health check, or publish a port";
    list(RemarkClass::Gap, "unchecked-services", "services that are checked only for exits", unchecked, remedy);
    let jobs = found.setup_jobs.iter().copied().map(name).collect();
    let remedy = "to run them under faults, write `setup-jobs = []` in [program.discovery]";
    list(RemarkClass::Gap, "setup-jobs", "jobs that end before the faults", jobs, remedy);
}

/// Returns the properties of a consensus group that its log patterns leave open.
fn unchecked_consensus(program: &Program, coverage: &Coverage) -> Vec<(PropertyId, Reason)> {
    let (checks, has_leader) = (program.consensus_checks(), program.patterns_named("leader").next().is_some());
    let lack = |kind, cause, pattern| Reason::new(kind, cause, format!("write `{pattern}` in [program.log]"));
    let mut open = Vec::new();
    if checks.one_leader == Enforcement::Ignored {
        let reason = lack(ReasonKind::NoEpochs, "no pattern shows a leader's epoch", r"leader = '… (?<epoch>\d+)'");
        open.push((PropertyId::invariant(ELECTION_SAFETY.name), reason));
    }
    let applied = r"applied = '… (?<index>\d+) … (?<entry>.*)'";
    if !program.logs_indexes() {
        let reason = lack(ReasonKind::NoAppliedIndex, "no pattern shows an applied index", applied);
        open.extend([(PropertyId::CATCH_UP, reason.clone()), (Rule::Agreement.id(), reason)]);
    } else if !program.logs_entries() {
        open.push((Rule::Agreement.id(), lack(ReasonKind::NoEntries, "no pattern shows an applied entry", applied)));
    }
    if !program.logs_states() {
        let pattern = r"state = '… (?<index>\d+) … (?<hash>\S+)'";
        open.push((Rule::SameState.id(), lack(ReasonKind::NoState, "no pattern shows a state", pattern)));
    } else if coverage.milestones.get(STATE.0) == Some(&0) {
        let (cause, remedy) =
            ("the pattern `state` matched no log line", "let the members log their states more often");
        open.push((Rule::SameState.id(), Reason::new(ReasonKind::NoState, cause, remedy)));
    }
    if coverage.milestones.get("candidate") == Some(&0) {
        let cause = "the pattern `candidate` matched no log line";
        let remedy = "correct it in [program.log], or add a fault that causes an election";
        open.push((PropertyId::REJOIN, Reason::new(ReasonKind::NoCandidates, cause, remedy)));
    } else if checks.rejoin == Enforcement::Ignored && has_leader {
        let remedy = "add the patterns `candidate` and `follower` in [program.log]";
        let cause = "no patterns show the start and the end of a campaign";
        open.push((PropertyId::REJOIN, Reason::new(ReasonKind::NoCandidates, cause, remedy)));
    }
    open
}
