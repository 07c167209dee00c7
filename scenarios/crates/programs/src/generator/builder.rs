//! Samples single faults that a scenario allows, and collects them.

use shaketable_core::runtime::keys::has_crash_sites;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::auto::disruption::loses_disk;
use shaketable_core::scenario::auto::sample::{log_uniform, multiple, percent, scale};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::{Delay, Stream};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::trigger::{Occasion, Trigger};
use shaketable_sim::faults::{FAULTS, PlannedFault, Start};
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::swarm::FaultModel;

use super::{has_services, may_generate, nearest_window};
use crate::faults::PROGRAM_FAULTS;

/// A fault type with its weight and its parameters besides `node`.
pub(super) type Choice = (u32, &'static str, &'static [(&'static str, &'static str)]);

pub(super) const STOPS: &[Choice] = &[
    (4, "kill", &[]),
    (1, "terminate", &[]),
    (4, "crash", &[("disk", "lose-unsynced")]),
    (2, "crash", &[("disk", "torn")]),
    (1, "crash", &[("disk", "files")]),
    (1, "crash", &[("disk", "keep-unsynced")]),
];

/// The parameters of a pause in which the kernel still responds, so that peers notice nothing.
pub(super) const ONLY_PROCESSES: &[(&str, &str)] = &[("only", "processes")];

pub(super) const STALLS: &[Choice] = &[
    (5, "isolate", &[]),
    (1, "isolate", &[("direction", "in")]),
    (1, "isolate", &[("direction", "out")]),
    (1, "isolate", &[("clients", "true")]),
    (1, "isolate", &[("direction", "out"), ("clients", "true")]),
    (2, "pause", &[]),
    (2, "pause", ONLY_PROCESSES),
    (6, "slow-disk", &[("by", "0s")]),
];

const MAX_AUDITS: u64 = 3;

pub(super) struct Builder<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) model: FaultModel,
    /// The period in which faults are injected.
    pub(super) window: Span,
    /// The scale of all durations.
    pub(super) unit: Span,
    /// Whether the run treats its nodes as different services, instead of as replicas.
    pub(super) is_application: bool,
    pub(super) has_crash_sites: bool,
    /// The fault types that this run avoids, because one fault often undoes the work of another.
    omitted: Vec<&'static str>,
    /// The number of audits that may still follow an episode.
    pub(super) audits: u64,
    /// The longest outage of a pattern.
    pub(super) longest_outage: Span,
    /// How long the clients need for a burst of writes, if the run has one.
    pub(super) burst: Option<Span>,
    /// A node whose group must track its readings of the clock.
    pub(super) clock_reader: Option<String>,
    /// The size to which the run pads its values.
    pub(super) value_size: Option<u64>,
    pub(super) faults: Vec<PlannedFault>,
    pub(super) rng: &'a mut Stream,
}

pub(super) fn planned(name: &str, node: &str, params: &[(&'static str, &str)]) -> Option<PlannedFault> {
    let kind = FAULTS.iter().chain(&PROGRAM_FAULTS).find(|kind| kind.name == name)?;
    let mut fault = PlannedFault::generated(kind, &[params, &[("node", node)]].concat());
    if fault.args.get("max-down").is_some() && !loses_disk(&fault) {
        fault.args.set("max-down", Value::Choice("any"));
    }
    Some(fault)
}

pub(super) fn is_restart(fault: &PlannedFault) -> bool {
    ["kill", "terminate", "crash", "rolling-restart", "change-address"].contains(&fault.kind.name)
}

impl<'a> Builder<'a> {
    /// `config` is the table `[program]` of the generated run.
    pub(super) fn new(scenario: &'a Scenario, config: &Args, rng: &'a mut Stream) -> Self {
        let window = scenario.fault_window();
        // Services may be the replicas of a cluster, so they get the episodes of one too.
        let has_only_services = scenario.protocol.group_rules().all(|rules| rules.is_service);
        let is_application = has_services(scenario) && percent(rng, if has_only_services { 70 } else { 35 });
        // A typical timeout, unless the window is short.
        let unit = scale(window, if is_application { 20 } else { 12 }).min(Span::secs(1));
        let types = ["kill", "terminate", "crash", "isolate", "pause", "slow-disk"];
        let omitted = types.into_iter().filter(|_| percent(rng, 30)).collect();
        // Audits erase the damage in memory, so half of the runs have none. Services restart
        // slowly.
        let has_audits = !has_services(scenario) && percent(rng, 50);
        Builder {
            scenario,
            model: scenario.fault_model(),
            window,
            unit,
            is_application,
            has_crash_sites: has_crash_sites(config),
            omitted,
            audits: if has_audits { MAX_AUDITS } else { 0 },
            longest_outage: window,
            burst: None,
            clock_reader: None,
            value_size: None,
            faults: Vec::new(),
            rng,
        }
    }

    /// Returns the window and its faults.
    pub(super) fn finish(self) -> (Span, Vec<PlannedFault>) {
        (self.window, self.faults)
    }

    pub(super) fn enables(&self, mechanism: &str) -> bool {
        self.scenario.freedom.enables(mechanism)
    }

    /// Postpones the heal to this time, if it is earlier and the scenario allows that.
    pub(super) fn extend_window(&mut self, until: Span) {
        self.window = self.window.max(nearest_window(self.scenario, until));
    }

    pub(super) fn add(&mut self, faults: impl IntoIterator<Item = PlannedFault>) {
        let allowed = faults.into_iter().filter(|fault| may_generate(self.scenario, fault));
        self.faults.extend(allowed.filter_map(|fault| without_late_stall(fault, self.window)));
    }

    /// Samples a duration between two percentages of the unit.
    pub(super) fn units(&mut self, low: u64, high: u64) -> Span {
        multiple(self.rng, self.unit, low, high)
    }

    /// Samples a time between that of a few system calls and that of a few syncs.
    pub(super) fn short_delay(&mut self) -> Span {
        Span::nanos(log_uniform(self.rng, 100, 100_000) * 1_000)
    }

    /// Samples a node. Services are equally likely, whatever their size and their traffic.
    pub(super) fn any_node(&mut self) -> String {
        let Scenario { protocol, config, plan, .. } = self.scenario;
        let groups = protocol.group_rules().zip(protocol.node_kinds(config, plan.nodes));
        let exposed = groups.filter(|(rules, _)| !rules.is_setup_job && rules.exempt.contains(&false));
        let mut groups: Vec<Vec<NodeId>> = exposed.map(|(_, (_, nodes))| nodes).collect();
        if !self.is_application {
            groups = vec![groups.concat()];
        }
        let node = self.rng.pick(&groups).and_then(|nodes| self.rng.pick(nodes)).copied();
        node.unwrap_or_else(|| NodeId::at(self.rng.below(plan.nodes as u64) as usize)).to_string()
    }

    pub(super) fn leader_or_random(&mut self) -> &'static str {
        if self.model.leaders && percent(self.rng, 65) { "leader" } else { "random" }
    }

    /// Samples an allowed fault. It has an omitted type only if there is no other.
    pub(super) fn fault(&mut self, choices: &[Choice], node: &str, lasting: Span) -> Option<PlannedFault> {
        let all = choices.iter().filter_map(|&(weight, name, params)| Some((weight, planned(name, node, params)?)));
        let allowed = all.filter(|(_, fault)| may_generate(self.scenario, fault));
        let (omitted, used): (Vec<_>, Vec<_>) = allowed.partition(|(_, fault)| self.omitted.contains(&fault.kind.name));
        let (weights, mut faults): (Vec<u32>, Vec<_>) =
            [used, omitted].into_iter().find(|list| !list.is_empty())?.into_iter().unzip();
        let mut fault = faults.swap_remove(self.rng.weighted(&weights));
        if fault.kind.instantaneous {
            return Some(fault);
        }
        if fault.kind.name != "slow-disk" {
            return Some(fault.lasting(lasting, lasting));
        }
        // A sync that starts in the first quarter stalls for the other three.
        fault.args.set("by", Value::Delay(Delay::Fixed(scale(lasting, 75))));
        Some(fault.lasting(scale(lasting, 25), scale(lasting, 25)))
    }

    /// Samples a quick restart or a stall of about a timeout, with its duration.
    pub(super) fn stop_or_stall(&mut self, node: &str) -> (Option<PlannedFault>, Span) {
        let (choices, lasting) =
            if percent(self.rng, 60) { (STOPS, self.units(2, 60)) } else { (STALLS, self.units(30, 400)) };
        (self.fault(choices, node, lasting), lasting)
    }

    /// Adds a fault that ends by the heal. Returns its duration.
    pub(super) fn timed(&mut self, choices: &[Choice], node: &str, start: Span, lasting: Span) -> Span {
        let lasting = lasting.min(self.window.max(start) - start);
        let fault = self.fault(choices, node, lasting);
        self.add(fault.map(|fault| fault.at(start)));
        lasting
    }
}

pub(super) fn with_delay(mut fault: PlannedFault, by: Delay) -> PlannedFault {
    fault.args.set("by", Value::Delay(by));
    fault
}

/// Keeps a stalled sync from outlasting the heal, where it would use up the time for recovery.
fn without_late_stall(fault: PlannedFault, window: Span) -> Option<PlannedFault> {
    let ("slow-disk", Some(Value::Delay(by)), Some(lasting)) = (fault.kind.name, fault.args.get("by"), fault.lasting)
    else {
        return Some(fault);
    };
    let until = Instant::nanos(window.as_nanos().checked_sub((by.longest() + lasting.longest()).as_nanos())?);
    match fault.start {
        Start::At(at) => (at <= until).then_some(fault),
        _ => (fault.from < until).then_some(PlannedFault { until, ..fault }),
    }
}

/// Makes a fault wait for the first occurrence of a milestone from `start` on.
pub(super) fn after(milestone: &str, start: Span, delay: Span, fault: PlannedFault) -> PlannedFault {
    let trigger = Trigger { occasion: Some(Occasion::Milestone(milestone.to_owned())), ..Trigger::default() };
    PlannedFault { start: Start::When(trigger, (delay, delay)), from: Instant::ZERO + start, times: 1, ..fault }
}
