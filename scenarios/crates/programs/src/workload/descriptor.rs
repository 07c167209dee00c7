//! Builds the protocol descriptor of a scenario's programs.

use std::rc::Rc;
use std::sync::Arc;

use shaketable_core::runtime::keys::BETWEEN_READINGS;
use shaketable_sim::base::id::{NodeId, OpId};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::Span;
use shaketable_sim::check::Verdict;
use shaketable_sim::check::invariant::Property;
use shaketable_sim::check::leaders::ELECTION_SAFETY;
use shaketable_sim::facts::{CrashPoint, Enforcement, Milestone};
use shaketable_sim::node::hosted::{Hosting, Membership, NeededFor, NodeNames, Requirement};
use shaketable_sim::param::{Args, ParamError};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::guarantee::EVENTUAL;
use shaketable_sim::plan::swarm::FaultModel;
use shaketable_sim::plan::workload::hosted::HostedWorkload;
use shaketable_sim::plan::workload::{NextRequest, Workload};
use shaketable_sim::protocol::{Protocol, ProtocolType, Service, Setting};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::Any;
use shaketable_sim::spec::history::History;

use super::network;
use super::node::{Codec, NO_UNPLANNED_EXIT, NewAgent, NodeConfig, ProgramNode, READY_AFTER_HEAL, VALID_RESULTS};
use super::operations::{self, ReadEveryKey};
use super::readiness::{has_pattern, has_readiness, patterns};
use crate::faults::PROGRAM_FAULTS;
use crate::keys;
use crate::keys::operations::OPERATIONS;
use crate::machine::config::Config;
use crate::spec::addresses::why_fixed;
use crate::spec::consensus::APPLIED;
use crate::spec::operations::Templates;
use crate::spec::program::{MAX_CLIENTS, OTHER_PORT, Program, READY, RESPONSES, intern};
use crate::spec::test_commands::DEFAULT_WITHIN;

const FAULT_MODEL: &str = "fewer than half of the nodes down, paused or cut off for a while, with their synced files intact; \
                           power loss of any nodes; slow, full and failing disks; \
                           any loss, delay, duplication and reordering of packets; clocks that run up to 1% fast or slow";

/// The built-in faults that would have no effect on a program.
const UNSUPPORTED_FAULTS: [&str; 2] = ["campaign", "transfer"];

const RECONFIGURE: &str = "reconfigure";

/// Returns the descriptor of programs that use sockets.
///
/// # Errors
/// If client programs do not support the workload: those that they do.
pub(crate) fn network(program: &Arc<Program>, workload: &str) -> Result<ProtocolType, String> {
    if !operations::WORKLOADS.contains(&workload) {
        let shipped = operations::WORKLOADS.join("`, `");
        return Err(format!(
            "client programs support `{shipped}`, `set`, `lock`, `bank`, `unique-ids` and `revisions`"
        ));
    }
    let has_template =
        |templates: &Templates| ["read", "get", "dequeue"].iter().any(|name| templates.get(name).is_some());
    let has_reads = program.operations.as_deref().is_none_or(has_template);
    Ok(build(
        program,
        network::agent,
        operations::CODEC,
        move |setting: &Setting<'_>| shipped_workload(setting, has_reads),
        &[],
    ))
}

pub(super) fn shipped_workload(setting: &Setting<'_>, has_reads: bool) -> Box<dyn HostedWorkload<Any>> {
    // The final reads replace no line of a script, and consensus objects have no read.
    let enabled = setting.script.is_none() && setting.workload.name != "consensus";
    Box::new(ReadEveryKey {
        enabled,
        has_reads: has_reads && setting.workload.name != "consensus",
        nodes: (setting.plan.level() == Some(EVENTUAL)).then_some(setting.plan.nodes),
    })
}

/// Returns a descriptor. `properties` are those that the workload checks.
pub(crate) fn build<S: Service>(
    program: &Arc<Program>,
    new_agent: NewAgent,
    codec: Codec<S>,
    hosted: impl Fn(&Setting<'_>) -> Box<dyn HostedWorkload<S>> + Send + Sync + 'static,
    properties: &[Property],
) -> ProtocolType {
    let shared = Arc::clone(program);
    let configure = move |args: &Args, plan: &Plan| NodeConfig {
        config: Config::new(&shared, args, plan),
        launcher: Rc::default(),
        codec: codec.clone(),
        new_agent,
    };
    let (hosting, messages) = (hosting(program, properties), messages(program));
    let checked = Arc::clone(program);
    let mut protocol = Protocol::<ProgramNode<S>>::with_plan("program", keys::DOC, configure)
        .notation("log lines start with `log:`; packets show their ports and their payload")
        .messages(messages)
        .consensus_checks(program.consensus_checks())
        .fault_model_by(FAULT_MODEL, fault_model)
        .check(move |_, plan| unsupported(plan, &checked));
    for group in program.groups.iter().filter(|group| group.nodes > 0 && program.groups.len() > 1) {
        protocol = protocol.group(group.name, group.nodes, group.duty, group.software.service.rules);
    }
    let names = node_names(program).0;
    for node in
        (0..names.len()).filter(|&node| program.instance(node, names.len()).is_some_and(|(group, _)| group.nodes > 1))
    {
        protocol = protocol.target(names[node], "a node of a service", move |id, _| id.index() == node);
    }
    let maelstrom = program.maelstrom;
    let served = program.operations.as_ref().map(|templates| templates.nodes.clone());
    let wrap = move |workload, setting: &Setting<'_>| {
        let pinned = maelstrom.filter(|_| setting.script.is_none()).and_then(|options| options.pinned(setting.plan));
        let hosted = hosted(setting);
        // A schedule of test commands follows the script by itself.
        let workload =
            if hosted.commands().is_some() { Setting { script: None, ..*setting }.workload() } else { workload };
        let served = served.clone().filter(|nodes| nodes.len() < setting.plan.nodes);
        Box::new(Hosted { workload, hosted, pinned, served }) as Box<dyn Workload<S>>
    };
    complete(protocol.hosted(hosting, Box::new(wrap)), program, properties)
}

fn complete(mut protocol: ProtocolType, program: &Program, properties: &[Property]) -> ProtocolType {
    let ready = has_readiness(program).then_some(READY_AFTER_HEAL);
    let valid = program.operations.is_some().then_some(VALID_RESULTS);
    let elections = (program.consensus_checks().one_leader == Enforcement::Enforced).then_some(ELECTION_SAFETY);
    protocol.rules = program.rules();
    let rules = program.rules().into_iter().map(|rule| rule.property());
    let optional = [ready, valid, elections].into_iter().flatten().chain(rules);
    protocol.properties = [NO_UNPLANNED_EXIT].into_iter().chain(optional).chain(properties.iter().copied()).collect();
    let commands: &[&str] = if program.membership.is_some() { &[RECONFIGURE] } else { &[] };
    protocol.node_names = node_names(program);
    protocol.lists_all_messages = program.maelstrom.is_none();
    let (leaders, messages, milestones) = (has_pattern(program, "leader"), protocol.messages, protocol.milestones);
    // Random faults must not wait for a milestone that their run does not track.
    let milestones = &milestones
        [..milestones.len() - usize::from(milestones.last().is_some_and(|last| last.name == BETWEEN_READINGS))];
    protocol.fault_model =
        Arc::new(move |args, plan| FaultModel { leaders, messages, milestones, commands, ..fault_model(args, plan) });
    protocol
}

/// Timeouts of real systems are about a second, and ten must fit into the time to recover.
fn fault_model(args: &Args, plan: &Plan) -> FaultModel {
    let tenth = plan.heal.map_or(u64::MAX, |heal| heal.within.as_nanos() / 10);
    let patience = Span::nanos(tenth).clamp(Span::millis(100), Span::secs(1));
    FaultModel { patience, disks: args.count("lost-disks") as usize, ..FaultModel::default() }
}

fn unsupported(plan: &Plan, program: &Program) -> Vec<(&'static str, ParamError)> {
    let can_upgrade = program.groups.iter().any(|group| group.software.upgrade.is_some());
    let faults = UNSUPPORTED_FAULTS.iter().filter(|name| plan.faults.iter().any(|fault| fault.kind.name == **name));
    let refuse = |name| {
        let error = ParamError::new(0..0, format!("the fault `{name}` does not apply to programs"));
        ("fault", error.help("write the server's own command in [program.commands], and run it with `exec`"))
    };
    let mut errors: Vec<_> = faults.map(refuse).collect();
    if program.membership.is_none() && plan.faults.iter().any(|fault| fault.kind.name == RECONFIGURE) {
        let error = ParamError::new(0..0, "the fault `reconfigure` needs the commands that change the members");
        errors.push(("fault", error.help("write `add` and `remove` in [program.membership]")));
    }
    if program.after_clients.is_some() && plan.clients.count == 0 {
        errors.push(("count", ParamError::new(0..0, "`after` runs on the machine of the first client")));
    }
    if !can_upgrade && plan.faults.iter().any(|fault| fault.kind.name == "upgrade") {
        let error = ParamError::new(0..0, "the fault `upgrade` needs a second command");
        errors.push(("fault", error.help("write `upgrade = \"…\"` in `[program]`")));
    }
    if plan.faults.iter().any(|fault| fault.kind.name == "change-address")
        && let Some(why) = why_fixed(program)
    {
        let error = ParamError::new(0..0, format!("the fault `change-address` does not apply, because {why}"));
        errors.push(("fault", error.help("refer to nodes only by name, or use `terminate`")));
    }
    if program.test_commands().is_some() && plan.heal.is_none() {
        errors.push((
            "heal",
            ParamError::new(0..0, "test commands need a heal").help("remove `heal = false`, or add `[heal]`"),
        ));
    }
    let missing = program.operations.iter().flat_map(|templates| templates.missing(&plan.clients));
    errors.extend(missing.map(|error| (OPERATIONS, error)));
    if plan.clients.count > MAX_CLIENTS {
        errors.push(("count", ParamError::new(0..0, format!("programs have at most {MAX_CLIENTS} clients"))));
    }
    errors
}

fn messages(program: &Program) -> &'static [&'static str] {
    let ports = program.ports.iter().map(|(name, _)| *name).chain([OTHER_PORT]);
    Vec::leak(ports.filter(|_| program.maelstrom.is_none()).collect())
}

fn node_names(program: &Program) -> NodeNames {
    let nodes = program.node_count();
    let names: Vec<_> = (0..nodes).map(|node| intern(&program.name(node, nodes))).collect();
    let has_names = NodeId::all(nodes).any(|node| names[node.index()] != node.to_string());
    NodeNames(if has_names { Vec::leak(names) } else { &[] })
}

fn hosting(program: &Program, of_history: &[Property]) -> Hosting {
    let is_maelstrom = program.maelstrom.is_some();
    let (mut milestones, mut required) = (vec![if is_maelstrom { READY } else { RESPONSES }], Vec::new());
    for (name, pattern) in patterns(program) {
        if milestones.iter().all(|known| known.name != name) {
            milestones.push(Milestone { name, doc: "a log line has matched the pattern with this name" });
            let needed_for = match name {
                _ if name == READY.name => Some(NeededFor::PassOrStall),
                "leader" => Some(NeededFor::Pass),
                _ if name == APPLIED.0 && program.logs_indexes() => Some(NeededFor::Pass),
                // A server may start as a follower without logging that, and remain one.
                "follower" => Some(NeededFor::Rejoin),
                _ => None,
            };
            if let Some(needed_for) = needed_for {
                let otherwise =
                    intern(&format!("the pattern `{name} = '{pattern}'` in [program.log] matched no log line"));
                required.push(Requirement { milestone: name, otherwise, needed_for });
            }
        }
    }
    if is_maelstrom {
        let otherwise = "no node responded to `init` with `init_ok`; each message must be flushed";
        required.push(Requirement { milestone: READY.name, otherwise, needed_for: NeededFor::PassOrStall });
    } else if program.client.is_some() && program.tests.is_none() {
        let otherwise = match program.operations {
            Some(_) => {
                "no operation had a response; the clients must start, and the servers be ready, well before the heal"
            }
            None => {
                "no client program responded; it must write and flush one line for each operation, within `give-up`"
            }
        };
        required.push(Requirement { milestone: RESPONSES.name, otherwise, needed_for: NeededFor::PassOrStall });
    }
    // Maelstrom nodes respond with messages, which `on-message` can wait for.
    let is_possible = |point: &Milestone| !is_maelstrom || !point.name.ends_with("response");
    milestones.extend(CrashPoint::MILESTONES.into_iter().filter(is_possible));
    let succeeded =
        |&(name, _): &(&'static str, _)| Milestone { name, doc: "the command with this name has succeeded" };
    milestones.extend(program.commands.iter().map(succeeded));
    let doc = "a thread is about to read the wall clock again; it needs `clock-readings` in [program]";
    milestones.push(Milestone { name: BETWEEN_READINGS, doc });
    let ready = milestones.iter().any(|known| known.name == READY.name).then_some(READY.name);
    Hosting {
        node_names: node_names(program),
        faults: &PROGRAM_FAULTS,
        starts_ready: program.starts_ready,
        milestones: Vec::leak(milestones),
        history_invariants: Vec::leak(of_history.iter().map(|property| property.name).collect()),
        has_only_invariants: of_history.iter().any(|property| property.name != keys::AVAILABILITY),
        ready,
        required: Vec::leak(required),
        delays_self_messages: program.maelstrom.is_some_and(|options| !options.is_first_revision),
        checks_liveness: program.maelstrom.is_none_or(|options| options.checks_liveness),
        pins_clients: program.maelstrom.is_some_and(|options| options.pins_clients),
        // Maelstrom defines its own workloads.
        verifies_recovery: !is_maelstrom,
        backs_off: !is_maelstrom,
        membership: program
            .membership
            .as_ref()
            .map(|it| if it.join.is_some() { Membership::Join } else { Membership::Restart }),
        after_within: program.after_clients.as_ref().map(|tests| tests.within.unwrap_or(DEFAULT_WITHIN)),
        // Other scenarios may depend on complete lists, for example to find the shard of a key.
        unlists_exempt_nodes: program.after_clients.is_some()
            || program.is_consensus == Some(true)
            || program.membership.is_some(),
        relies_on_clock: program.relies_on_clock,
        longer_after_help: "set `within` in [program.test]",
        synced_startup_help: "`sync-startup = true` in [program] keeps those",
    }
}

/// A scenario's workload or script, with what hosted clients need besides.
struct Hosted<S: Spec> {
    workload: Box<dyn Workload<S>>,
    hosted: Box<dyn HostedWorkload<S>>,
    /// The node of each client, if clients never switch.
    pinned: Option<Vec<NodeId>>,
    /// The nodes that get requests, unless all do. Clients take them in turn.
    served: Option<Vec<NodeId>>,
}

impl<S: Spec> Workload<S> for Hosted<S> {
    fn next(&self, id: OpId, last: Option<&(S::Op, S::Ret)>, rng: &mut Stream) -> S::Op {
        self.workload.next(id, last, rng)
    }

    fn turn(&self, id: OpId) -> NextRequest {
        self.workload.turn(id)
    }

    fn first(&self, id: OpId) -> Option<NodeId> {
        let in_turn = |nodes: &Vec<NodeId>| nodes[(id.client.index() + id.seq as usize) % nodes.len()];
        let pinned = || Some(self.pinned.as_ref()?[id.client.index()]);
        self.workload.first(id).or_else(pinned).or_else(|| self.served.as_ref().map(in_turn))
    }

    fn check_level(&self, history: &History<S>, plan: &Plan) -> Option<Verdict> {
        self.workload.check_level(history, plan)
    }

    fn hosted(&self) -> Option<&dyn HostedWorkload<S>> {
        Some(&*self.hosted)
    }
}
