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
//! - `short_runs` derives the cheaper scenarios with which a hunt begins.

mod applications;
mod audits;
mod branches;
mod builder;
mod clocks;
mod consensus;
mod episodes;
mod failover;
mod packs;
mod patterns;
mod preemption;
mod requests;
mod shapes;
mod short_runs;
mod trials;

use shaketable_sim::base::id::{Endpoint, NodeId};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::hosted::HOSTED_FAULTS;
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::node::groups::FAULT_CLASSES;
use shaketable_sim::param::Value;
use shaketable_sim::param::target::Target;
use shaketable_sim::plan::Heal;
use shaketable_sim::result::Coverage;

use super::disruption::loses_disk;
use super::sample::percent;
use crate::runtime::Driver;
use crate::runtime::keys::CONTAINER;
use crate::runtime::keys::search::{self, COMMAND_WINDOW};
use crate::scenario::{Scenario, Strategy};
use builder::Builder;

pub use branches::BranchPoint;
pub use packs::{Pack, SiteAim, Slot};
pub use patterns::{PatternTrial, Profile};
pub use short_runs::{FullLimits, Load};
pub use trials::{OPERATOR_COMMAND, SiteFault, SiteTrial};

const OUTAGES: &str = "outages";
const CRASH_SITES: &str = "crash-sites";
pub const BRANCHES: &str = "branches";

/// The names in `[swarm] without` that apply only to programs.
pub const PROGRAM_MECHANISMS: [&str; 6] =
    [OUTAGES, patterns::PATTERN_LIST, CRASH_SITES, BRANCHES, requests::REQUESTS, requests::RACES];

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

/// Returns the earliest time at which a fault may be injected.
fn earliest(fault: &PlannedFault) -> Instant {
    if let Start::At(at) = fault.start { at } else { fault.from }
}

/// Runs keep all of these commands, because one may undo another, as in entering and leaving a
/// maintenance mode.
fn is_operator_command(fault: &PlannedFault) -> bool {
    fault.kind.name == OPERATOR_COMMAND
}

impl Scenario {
    /// Returns whether the strategies `auto` and `guided` use this module.
    pub fn has_dense_faults(&self) -> bool {
        self.protocol.hosted
    }

    /// Returns the period in which faults are injected.
    pub fn fault_window(&self) -> Span {
        self.plan.heal.map_or(self.plan.duration, |heal| heal.at.since(Instant::ZERO))
    }

    pub fn has_services(&self) -> bool {
        self.protocol.group_rules().any(|rules| rules.is_service && !rules.is_setup_job)
    }

    pub fn states_faults(&self) -> bool {
        self.plan.faults.iter().any(|fault| !is_operator_command(fault))
    }

    /// Returns the name of a node's group in the scenario.
    fn group_name(&self, node: NodeId) -> &'static str {
        let groups = self.protocol.node_kinds(&self.config, self.plan.nodes);
        groups.iter().find(|(_, nodes)| nodes.contains(&node)).map_or("server", |(name, _)| name)
    }

    /// Returns the name of the peers among which a group counts. A Compose file needs a service for
    /// each member of a cluster, but these form one set of replicas.
    fn peers_of(&self, group: &'static str) -> &'static str {
        let Some(Value::Table(groups)) = self.config.get("groups").filter(|_| self.protocol.hosted) else {
            return group;
        };
        let Some(Value::Table(keys)) = groups.get(group) else { return group };
        let is_member = keys.get(CONTAINER) == Some(&Value::Flag(true)) && keys.choice("role") == "replica";
        if is_member { "replicas" } else { group }
    }

    /// Returns the sets of nodes that have the same job, each with its name.
    pub fn peer_groups(&self) -> Vec<(&'static str, Vec<NodeId>)> {
        let mut merged: Vec<(&str, Vec<NodeId>)> = Vec::new();
        for (group, nodes) in self.protocol.node_kinds(&self.config, self.plan.nodes) {
            let name = self.peers_of(group);
            match merged.iter_mut().find(|(known, _)| *known == name) {
                Some((_, peers)) => peers.extend(nodes),
                None => merged.push((name, nodes)),
            }
        }
        merged
    }

    /// Returns whether two nodes run the same program.
    pub fn share_group(&self, one: usize, other: usize) -> bool {
        let groups = self.peer_groups();
        groups.iter().all(|(_, nodes)| nodes.contains(&NodeId::at(one)) == nodes.contains(&NodeId::at(other)))
    }

    /// Returns the run of a seed. Its faults are sorted by time.
    pub(in crate::scenario) fn with_dense_faults(&self, seed: Seed) -> Scenario {
        let rng = &mut seed.stream("dense faults");
        let mut run = Scenario { strategy: Strategy::File, swarm: None, ..self.clone() };
        run.check_online();
        if (self.states_faults() && seed.0 % STATED_INTERVAL == 2) || self.race().is_some() {
            return run;
        }
        run.plan.faults.retain(|fault| percent(rng, 50) || is_operator_command(fault));
        if seed.0 % DETAILED_INTERVAL == 1 && self.may_use_crash_sites() {
            search::enable_crash_sites(&mut run.config);
        }
        let mut builder = Builder::new(self, &run.config, rng);
        builder.fill(seed);
        builder.sample_value_size(seed);
        builder.value_size.into_iter().for_each(|size| run.pad_values(size));
        builder.clock_reader.iter().for_each(|node| run.track_clock_readings(node));
        let (window, faults) = builder.finish();
        run.move_heal(window);
        run.append(faults);
        if !percent(rng, FULL_HEAL) {
            run.shorten_heal();
        }
        run
    }

    /// Returns the run to which the patterns and the trials add their faults.
    fn without_faults(&self) -> Scenario {
        let lenient = self.with_time_to_recover().unwrap_or_else(|| self.clone());
        let mut run = Scenario { strategy: Strategy::File, swarm: None, ..lenient };
        if self.strategy != Strategy::File {
            run.plan.remove_bounds();
        }
        // Operator commands start work that can fail too, such as a compaction.
        run.plan.faults.retain(is_operator_command);
        run.plan.states = false;
        run.check_online();
        run.config = self.runtime.with_synced_startup(&run.config).unwrap_or(run.config);
        run
    }

    /// Ends the run at its first wrong response, because the rest would cost seconds and explain
    /// nothing. Levels, models and the workloads with checks of their own need the whole history.
    fn check_online(&mut self) {
        let is_stated =
            ["at-once", "level", "model", "isolation"].iter().any(|key| self.freedom.states(&format!("check.{key}")));
        self.plan.check.at_once |= self.runtime.ends_at_wrong_response()
            && self.runtime.driver() == Driver::Clients
            && self.plan.check.linearizable
            && !self.workload.reads_answers()
            && !is_stated;
    }

    /// Only services are meant for an orchestrator. Clients may resolve a name only once.
    fn may_change_addresses(&self) -> bool {
        self.has_services() && self.runtime.driver() != Driver::Clients
    }

    fn may_use_crash_sites(&self) -> bool {
        self.uses_sockets() && self.freedom.enables(CRASH_SITES) && !self.has_suite()
    }

    fn append(&mut self, mut faults: Vec<PlannedFault>) {
        let mut disks = if self.plan.faults.iter().any(loses_disk) { 0 } else { self.fault_model().disks };
        let end = Instant::ZERO + self.fault_window();
        faults.retain(|fault| earliest(fault) < end);
        faults.retain(|fault| disks.checked_sub(loses_disk(fault).into()).inspect(|left| disks = *left).is_some());
        if !faults.is_empty() {
            self.waive_availability();
        }
        // The fault model of programs has no permanent faults. A pattern knows which they survive.
        let is_loss = |fault: &mut PlannedFault| fault.permanent && fault.kind.name == "crash";
        let losses: Vec<PlannedFault> = faults.extract_if(.., is_loss).collect();
        if !losses.is_empty() {
            // An operator's command may remove members, and the fault model would not know.
            self.plan.faults.retain(|fault| !is_operator_command(fault));
        }
        self.add_tolerated(faults);
        self.plan.faults.extend(losses);
        self.plan.faults.compact_sort_by_key(earliest);
    }

    /// Returns whether nothing in the file depends on the time of the heal.
    fn has_default_heal(&self) -> bool {
        let timed = ["heal", "clients.script", "clients.start", "clients.until"];
        let is_timed = timed.iter().any(|key| self.freedom.states(key));
        // Maelstrom's checks have a quiet period.
        self.plan.heal.is_some() && self.uses_sockets() && !is_timed
    }

    /// Returns whether there is a `during` command. Its deadlines are chosen to outlast the faults
    /// before the file's heal, and no more.
    pub fn has_deadlines(&self) -> bool {
        matches!(self.config.get("test"), Some(Value::Table(test)) if test.get("during").is_some())
    }

    /// Returns whether faults can wait for the end of `during`, because no other command ends
    /// before the heal.
    fn can_await_test(&self) -> bool {
        self.has_default_heal() && self.has_deadlines() && self.runtime.driver() == Driver::Commands(1)
    }

    /// Returns the possible fault window that is closest to this one.
    fn nearest_window(&self, wanted: Span) -> Span {
        if !self.has_default_heal() || self.has_deadlines() {
            return self.fault_window();
        }
        // A test may expect its workload to have made progress, and a stated fault needs its time.
        let may_shorten = self.runtime.driver() == Driver::Clients && self.plan.faults.is_empty();
        if may_shorten { wanted } else { wanted.max(self.fault_window()) }
    }

    /// Returns the scenario with that window.
    pub(crate) fn with_fault_window(&self, wanted: Span) -> Scenario {
        let mut run = self.clone();
        run.move_heal(self.nearest_window(wanted));
        run
    }

    /// Moves the heal to the end of a window. The run before both times stays the same.
    fn move_heal(&mut self, window: Span) {
        let before = self.fault_window();
        let Some(heal) = self.plan.heal.as_mut().filter(|_| window != before) else { return };
        heal.at = Instant::ZERO + window;
        if self.runtime.driver() == Driver::Clients {
            // The final reads take up to a fifth of a run, and must not begin before the heal.
            heal.within = heal.within.max(Span::nanos(window.as_nanos() / 3));
        }
        self.plan.duration = window + heal.within;
        if matches!(self.runtime.driver(), Driver::Commands(_)) && self.config.get(COMMAND_WINDOW.name).is_none() {
            self.config.set(COMMAND_WINDOW.name, Value::Span(before));
        }
    }

    /// Shortens a default heal phase. The simulator extends it until recovery is shown.
    fn shorten_heal(&mut self) {
        // Test commands end a run by themselves.
        let has_clients = self.runtime.driver() == Driver::Clients;
        let is_permanent = self.plan.faults.iter().any(|fault| fault.permanent);
        let within = SHORT_HEAL + self.plan.clients.give_up + self.plan.clients.timeout;
        if let Some(heal) = self.plan.heal.filter(|heal| within < heal.within)
            && has_clients
            && self.has_default_heal()
            && !is_permanent
        {
            self.plan.heal = Some(Heal { within, ..heal });
            self.plan.duration = heal.at.since(Instant::ZERO) + within;
        }
    }

    /// Maelstrom nodes have no ports, and so no list of messages.
    fn uses_sockets(&self) -> bool {
        self.protocol.lists_all_messages
    }

    /// Returns whether these programs can get a type of fault at all.
    fn supports(&self, fault: &str) -> bool {
        self.uses_sockets() || fault == "preempt" || HOSTED_FAULTS.iter().all(|kind| kind.name != fault)
    }

    /// Returns the classes of faults that the programs could get, but that no run has had.
    pub fn omitted_fault_classes(&self, runs: &Coverage) -> Vec<&'static str> {
        let was_injected = |fault: &&str| runs.kinds.get(*fault).is_some_and(|counts| counts.struck > 0);
        let is_omitted =
            |faults: &[&str]| faults.iter().any(|fault| self.supports(fault)) && !faults.iter().any(was_injected);
        FAULT_CLASSES.iter().filter(|(_, faults)| is_omitted(faults)).map(|(class, _)| *class).collect()
    }

    /// Returns the nodes that a type of fault can affect.
    fn exposed_nodes(&self, fault: &str) -> Vec<NodeId> {
        let kinds = self.protocol.group_rules().zip(self.protocol.node_kinds(&self.config, self.plan.nodes));
        let spared = kinds.filter(|(rules, _)| rules.is_setup_job || rules.exemption(fault).is_some());
        let spared: Vec<NodeId> = spared.flat_map(|(_, (_, nodes))| nodes).collect();
        NodeId::all(self.plan.nodes).filter(|node| !spared.contains(node)).collect()
    }

    /// Returns whether the scenario allows a fault, and has a node or a link that it would affect.
    fn may_generate(&self, fault: &PlannedFault) -> bool {
        let (name, exposed) = (fault.kind.name, self.exposed_nodes(fault.kind.name));
        let targets = || {
            fault
                .args
                .iter()
                .filter_map(|(_, value)| if let Value::Target(target) = value { Some(target) } else { None })
        };
        let is_spared = |end: &Endpoint| matches!(end, Endpoint::Node(node) if !exposed.contains(node));
        let on_links = FAULT_CLASSES.iter().any(|(class, types)| *class == "network" && types.contains(&name));
        let on_connections = ["reset-connection", "drop-connection", "lose-response"].contains(&name);
        let on_clients = self.runtime.driver() != Driver::Programs
            && (on_connections
                || fault.args.get("clients") == Some(&Value::Flag(true))
                || targets().any(Target::speaks_of_clients));
        let needs_peer = (on_links && !on_clients) || targets().any(|target| matches!(target, Target::Not(_)));
        self.swarm.as_ref().is_none_or(|swarm| swarm.faults.has(name))
            && self.supports(name)
            && exposed.len() > usize::from(needs_peer)
            && !targets().filter_map(Target::named).any(|ends| ends.iter().all(is_spared))
    }
}
