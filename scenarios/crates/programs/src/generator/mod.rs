//! Generates the runs of programs.
//!
//! A start-up is expensive, so each run gets many faults, and keeps all settings that the start-up
//! depends on.
//!
//! - An *episode* is a few related faults. `episodes` has those that any program can meet, and
//!   `applications` those between services. `consensus` changes members and the size of values.
//!   `audits` expose the damage that they have done.
//! - `patterns` has the known ways to fail, which a hunt tries first.
//! - `shapes` arranges a random run: episodes in sequence or overlapping, or one pattern. `clocks`
//!   and `preemption` add their faults to some runs.
//! - `builder` samples their faults, on the time scale that `failover` measures.
//! - `branches`, `trials` and `packs` change another run: at a rare event, or at crash sites.
//! - `requests` loses the responses to the writes of the run without faults.
//! - `cases` selects the patterns that the fix of a saved case must pass.
//! - `short_runs` derives the cheaper scenarios with which a hunt begins, at a lower `pace`.

mod applications;
pub(crate) mod audits;
pub(crate) mod branches;
mod builder;
mod cases;
mod clocks;
pub(crate) mod consensus;
mod episodes;
mod failover;
mod pace;
pub(crate) mod packs;
pub(crate) mod patterns;
mod preemption;
pub(crate) mod requests;
mod shapes;
pub(crate) mod short_runs;
pub(crate) mod trials;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use shaketable_core::runtime::requests::RequestSite;
use shaketable_core::runtime::{Cancelled, Driver};
use shaketable_core::scenario::auto::disruption::loses_disk;
use shaketable_core::scenario::auto::sample::percent;
use shaketable_core::scenario::generator::{Generator, OPERATOR_COMMAND, Pattern, PatternQuery};
use shaketable_core::scenario::{Scenario, Strategy};
use shaketable_sim::base::id::{Endpoint, NodeId};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::node::groups::FAULT_CLASSES;
use shaketable_sim::param::Value;
use shaketable_sim::param::target::Target;
use shaketable_sim::plan::Heal;
use shaketable_sim::result::Coverage;

use crate::faults::PROGRAM_FAULTS;
use crate::keys::CONTAINER;
use crate::keys::search::{self, COMMAND_WINDOW};
use builder::Builder;
use clocks::track_clock_readings;
use consensus::pad_values;

pub(crate) use branches::BranchPoint;
pub(crate) use packs::{Pack, SiteAim, Slot};
pub(crate) use patterns::{PatternTrial, Profile};
pub(crate) use short_runs::Load;
pub(crate) use trials::{SiteFault, SiteTrial};

const OUTAGES: &str = "outages";
const CRASH_SITES: &str = "crash-sites";
pub(crate) const BRANCHES: &str = "branches";

/// One in this many runs has crash sites. In a guided hunt, they also track function entries.
const DETAILED_INTERVAL: u64 = 3;

/// One in this many runs has only the file's faults, if there are any. A generated restart can undo
/// their damage, and a hunt must find what a sweep of the file finds.
const STATED_INTERVAL: u64 = 4;

/// The percentage of runs that keep the whole heal phase, for failures that come after a recovery.
const FULL_HEAL: u64 = 20;

/// How long the workload continues in a short heal phase.
const SHORT_HEAL: Span = Span::secs(2);

/// A fault at this distance from an event precedes everything that follows the event.
const AT_ONCE: Span = Span::nanos(1);

/// The generator of programs.
pub(crate) struct Episodes;

impl Generator for Episodes {
    /// A swarm aims at leaders and quorums, which services do not have.
    fn handles(&self, scenario: &Scenario, strategy: Strategy) -> bool {
        let is_swarm =
            matches!((strategy, scenario.strategy), (Strategy::Swarm, _) | (Strategy::Aimed, Strategy::Swarm));
        strategy == Strategy::Auto || (is_swarm && has_services(scenario))
    }

    fn generate(&self, scenario: &Scenario, seed: Seed) -> Scenario {
        with_dense_faults(scenario, seed)
    }

    fn needs_measurement(&self, scenario: &Scenario) -> bool {
        failover::needs_failover_time(scenario)
    }

    fn measure(&self, scenario: &Scenario) {
        failover::failover_time(scenario);
    }

    fn measure_until(&self, scenario: &Scenario, cancellation: &Arc<AtomicBool>) {
        failover::measure_failover(scenario, cancellation);
    }

    fn peers_of(&self, scenario: &Scenario, group: &'static str) -> &'static str {
        peers_of(scenario, group)
    }

    fn with_fault_window(&self, scenario: &Scenario, window: Span) -> Scenario {
        with_fault_window(scenario, window)
    }

    fn lost_response(&self, scenario: &Scenario, site: &RequestSite) -> Option<PlannedFault> {
        requests::lost_response(scenario, site)
    }

    fn patterns(&self, query: PatternQuery<'_>) -> Result<Vec<Pattern>, Cancelled> {
        cases::patterns(query)
    }

    fn family<'n>(&self, pattern: &'n str) -> &'n str {
        cases::family(pattern)
    }
}

/// Returns the earliest time at which a fault may be injected.
fn earliest(fault: &PlannedFault) -> Instant {
    if let Start::At(at) = fault.start { at } else { fault.from }
}

/// Runs keep all of these commands, because one may undo another, as in entering and leaving a
/// maintenance mode.
fn is_operator_command(fault: &PlannedFault) -> bool {
    fault.kind.name == OPERATOR_COMMAND
}

pub(crate) fn has_services(scenario: &Scenario) -> bool {
    scenario.protocol.group_rules().any(|rules| rules.is_service && !rules.is_setup_job)
}

pub(crate) fn states_faults(scenario: &Scenario) -> bool {
    scenario.plan.faults.iter().any(|fault| !is_operator_command(fault))
}

/// Returns the name of a node's group in the scenario.
fn group_name(scenario: &Scenario, node: NodeId) -> &'static str {
    let groups = scenario.protocol.node_kinds(&scenario.config, scenario.plan.nodes);
    groups.iter().find(|(_, nodes)| nodes.contains(&node)).map_or("server", |(name, _)| name)
}

/// Returns the name of the peers among which a group counts. A Compose file needs a service for
/// each member of a cluster, but these form one set of replicas.
fn peers_of(scenario: &Scenario, group: &'static str) -> &'static str {
    let Some(Value::Table(groups)) = scenario.config.get("groups") else {
        return group;
    };
    let Some(Value::Table(keys)) = groups.get(group) else { return group };
    let is_member = keys.get(CONTAINER) == Some(&Value::Flag(true)) && keys.choice("role") == "replica";
    if is_member { "replicas" } else { group }
}

/// Returns whether two nodes run the same program.
pub(crate) fn share_group(scenario: &Scenario, one: usize, other: usize) -> bool {
    let groups = scenario.peer_groups();
    groups.iter().all(|(_, nodes)| nodes.contains(&NodeId::at(one)) == nodes.contains(&NodeId::at(other)))
}

/// Returns the run of a seed. Its faults are sorted by time.
fn with_dense_faults(scenario: &Scenario, seed: Seed) -> Scenario {
    let rng = &mut seed.stream("dense faults");
    let mut run = Scenario { strategy: Strategy::File, swarm: None, ..scenario.clone() };
    check_online(&mut run);
    if (states_faults(scenario) && seed.0 % STATED_INTERVAL == 2) || scenario.race().is_some() {
        return run;
    }
    run.plan.faults.retain(|fault| percent(rng, 50) || is_operator_command(fault));
    if seed.0 % DETAILED_INTERVAL == 1 && may_use_crash_sites(scenario) {
        search::enable_crash_sites(&mut run.config);
    }
    let mut builder = Builder::new(scenario, &run.config, rng);
    builder.fill(seed);
    builder.sample_value_size(seed);
    builder.value_size.into_iter().for_each(|size| pad_values(&mut run, size));
    builder.clock_reader.iter().for_each(|node| track_clock_readings(&mut run, node));
    let (window, faults) = builder.finish();
    move_heal(&mut run, window);
    append(&mut run, faults);
    if !percent(rng, FULL_HEAL) {
        shorten_heal(&mut run);
    }
    run
}

/// Returns the run to which the patterns and the trials add their faults.
fn without_faults(scenario: &Scenario) -> Scenario {
    let lenient = scenario.with_time_to_recover().unwrap_or_else(|| scenario.clone());
    let mut run = Scenario { strategy: Strategy::File, swarm: None, ..lenient };
    if scenario.strategy != Strategy::File {
        run.plan.remove_bounds();
    }
    // Operator commands start work that can fail too, such as a compaction.
    run.plan.faults.retain(is_operator_command);
    run.plan.states = false;
    check_online(&mut run);
    run.config = scenario.runtime.with_synced_startup(&run.config).unwrap_or(run.config);
    run
}

/// Ends the run at its first wrong response, because the rest would cost seconds and explain
/// nothing. Levels, models and the workloads with checks of their own need the whole history.
fn check_online(scenario: &mut Scenario) {
    let is_stated =
        ["at-once", "level", "model", "isolation"].iter().any(|key| scenario.freedom.states(&format!("check.{key}")));
    scenario.plan.check.at_once |= scenario.runtime.ends_at_wrong_response()
        && scenario.runtime.driver() == Driver::Clients
        && scenario.plan.check.linearizable
        && !scenario.workload.reads_answers()
        && !is_stated;
}

/// Only services are meant for an orchestrator. Clients may resolve a name only once.
fn may_change_addresses(scenario: &Scenario) -> bool {
    has_services(scenario) && scenario.runtime.driver() != Driver::Clients
}

fn may_use_crash_sites(scenario: &Scenario) -> bool {
    uses_sockets(scenario) && scenario.freedom.enables(CRASH_SITES) && !scenario.has_suite()
}

fn append(scenario: &mut Scenario, mut faults: Vec<PlannedFault>) {
    let mut disks = if scenario.plan.faults.iter().any(loses_disk) { 0 } else { scenario.fault_model().disks };
    let end = Instant::ZERO + scenario.fault_window();
    faults.retain(|fault| earliest(fault) < end);
    faults.retain(|fault| disks.checked_sub(loses_disk(fault).into()).inspect(|left| disks = *left).is_some());
    if !faults.is_empty() {
        scenario.waive_availability();
    }
    // The fault model of programs has no permanent faults. A pattern knows which they survive.
    let is_loss = |fault: &mut PlannedFault| fault.permanent && fault.kind.name == "crash";
    let losses: Vec<PlannedFault> = faults.extract_if(.., is_loss).collect();
    if !losses.is_empty() {
        // An operator's command may remove members, and the fault model would not know.
        scenario.plan.faults.retain(|fault| !is_operator_command(fault));
    }
    scenario.add_tolerated(faults);
    scenario.plan.faults.extend(losses);
    scenario.plan.faults.compact_sort_by_key(earliest);
}

/// Returns whether nothing in the file depends on the time of the heal.
fn has_default_heal(scenario: &Scenario) -> bool {
    let timed = ["heal", "clients.script", "clients.start", "clients.until"];
    let is_timed = timed.iter().any(|key| scenario.freedom.states(key));
    // Maelstrom's checks have a quiet period.
    scenario.plan.heal.is_some() && uses_sockets(scenario) && !is_timed
}

/// Returns whether there is a `during` command. Its deadlines are chosen to outlast the faults
/// before the file's heal, and no more.
pub(crate) fn has_deadlines(scenario: &Scenario) -> bool {
    matches!(scenario.config.get("test"), Some(Value::Table(test)) if test.get("during").is_some())
}

/// Returns whether faults can wait for the end of `during`, because no other command ends
/// before the heal.
fn can_await_test(scenario: &Scenario) -> bool {
    has_default_heal(scenario) && has_deadlines(scenario) && scenario.runtime.driver() == Driver::Commands(1)
}

/// Returns the possible fault window that is closest to this one.
fn nearest_window(scenario: &Scenario, wanted: Span) -> Span {
    if !has_default_heal(scenario) || has_deadlines(scenario) {
        return scenario.fault_window();
    }
    // A test may expect its workload to have made progress, and a stated fault needs its time.
    let may_shorten = scenario.runtime.driver() == Driver::Clients && scenario.plan.faults.is_empty();
    if may_shorten { wanted } else { wanted.max(scenario.fault_window()) }
}

/// Returns the scenario with that window.
pub(crate) fn with_fault_window(scenario: &Scenario, wanted: Span) -> Scenario {
    let mut run = scenario.clone();
    move_heal(&mut run, nearest_window(scenario, wanted));
    run
}

/// Moves the heal to the end of a window. The run before both times stays the same.
fn move_heal(scenario: &mut Scenario, window: Span) {
    let before = scenario.fault_window();
    let Some(heal) = scenario.plan.heal.as_mut().filter(|_| window != before) else { return };
    heal.at = Instant::ZERO + window;
    if scenario.runtime.driver() == Driver::Clients {
        // The final reads take up to a fifth of a run, and must not begin before the heal.
        heal.within = heal.within.max(Span::nanos(window.as_nanos() / 3));
    }
    scenario.plan.duration = window + heal.within;
    if matches!(scenario.runtime.driver(), Driver::Commands(_)) && scenario.config.get(COMMAND_WINDOW.name).is_none() {
        scenario.config.set(COMMAND_WINDOW.name, Value::Span(before));
    }
}

/// Shortens a default heal phase. The simulator extends it until recovery is shown.
fn shorten_heal(scenario: &mut Scenario) {
    // Test commands end a run by themselves.
    let has_clients = scenario.runtime.driver() == Driver::Clients;
    let is_permanent = scenario.plan.faults.iter().any(|fault| fault.permanent);
    let within = SHORT_HEAL + scenario.plan.clients.give_up + scenario.plan.clients.timeout;
    if let Some(heal) = scenario.plan.heal.filter(|heal| within < heal.within)
        && has_clients
        && has_default_heal(scenario)
        && !is_permanent
    {
        scenario.plan.heal = Some(Heal { within, ..heal });
        scenario.plan.duration = heal.at.since(Instant::ZERO) + within;
    }
}

/// Maelstrom nodes have no ports, and so no list of messages.
fn uses_sockets(scenario: &Scenario) -> bool {
    scenario.protocol.lists_all_messages
}

/// Returns whether these programs can get a type of fault at all.
fn supports(scenario: &Scenario, fault: &str) -> bool {
    uses_sockets(scenario) || fault == "preempt" || PROGRAM_FAULTS.iter().all(|kind| kind.name != fault)
}

/// Returns the classes of faults that the programs could get, but that no run has had.
pub(crate) fn omitted_fault_classes(scenario: &Scenario, runs: &Coverage) -> Vec<&'static str> {
    let was_injected = |fault: &&str| runs.kinds.get(*fault).is_some_and(|counts| counts.struck > 0);
    let is_omitted =
        |faults: &[&str]| faults.iter().any(|fault| supports(scenario, fault)) && !faults.iter().any(was_injected);
    FAULT_CLASSES.iter().filter(|(_, faults)| is_omitted(faults)).map(|(class, _)| *class).collect()
}

/// Returns the nodes that a type of fault can affect.
fn exposed_nodes(scenario: &Scenario, fault: &str) -> Vec<NodeId> {
    let kinds =
        scenario.protocol.group_rules().zip(scenario.protocol.node_kinds(&scenario.config, scenario.plan.nodes));
    let spared = kinds.filter(|(rules, _)| rules.is_setup_job || rules.exemption(fault).is_some());
    let spared: Vec<NodeId> = spared.flat_map(|(_, (_, nodes))| nodes).collect();
    NodeId::all(scenario.plan.nodes).filter(|node| !spared.contains(node)).collect()
}

/// Returns whether the scenario allows a fault, and has a node or a link that it would affect.
fn may_generate(scenario: &Scenario, fault: &PlannedFault) -> bool {
    let (name, exposed) = (fault.kind.name, exposed_nodes(scenario, fault.kind.name));
    let targets = || {
        fault.args.iter().filter_map(|(_, value)| if let Value::Target(target) = value { Some(target) } else { None })
    };
    let is_spared = |end: &Endpoint| matches!(end, Endpoint::Node(node) if !exposed.contains(node));
    let on_links = FAULT_CLASSES.iter().any(|(class, types)| *class == "network" && types.contains(&name));
    let on_connections = ["reset-connection", "drop-connection", "lose-response"].contains(&name);
    let on_clients = scenario.runtime.driver() != Driver::Programs
        && (on_connections
            || fault.args.get("clients") == Some(&Value::Flag(true))
            || targets().any(Target::speaks_of_clients));
    let needs_peer = (on_links && !on_clients) || targets().any(|target| matches!(target, Target::Not(_)));
    scenario.swarm.as_ref().is_none_or(|swarm| swarm.faults.has(name))
        && supports(scenario, name)
        && exposed.len() > usize::from(needs_peer)
        && !targets().filter_map(Target::named).any(|ends| ends.iter().all(is_spared))
}
