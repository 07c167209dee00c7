//! The `auto` strategy: generates a short run for each seed, from the protocol's descriptor alone.
//!
//! - `setup` and `clients` sample what the file omits: cluster size, parameters, latencies,
//!   duration and workload.
//! - `schedule` decides when faults are injected, and `disruption` which ones. `focused` adds the
//!   faults that most failures need, and that `disruption` samples too rarely. `sequences` adds
//!   those that must come in order, and `reactive` those that the state of the run times.
//! - `preload` lets a few runs write much data before their faults.
//! - `overload` replaces these in a few runs, which have a limited capacity.
//! - `guarantees` enables the checks that apply only under conditions.
//!
//! The result is an ordinary scenario that depends only on the file and the seed, so a failure
//! replays and shrinks like any other.

mod clients;
pub mod disruption;
mod focused;
mod guarantees;
mod overload;
mod preload;
mod reactive;
pub mod sample;
mod schedule;
mod sequences;
mod setup;
mod values;

use std::sync::{Arc, OnceLock};

use shaketable_sim::base::rng::{Delay, Seed, Stream};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::trigger::{Occasion, Trigger};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::{DefaultValue, Literal, Param, Raw, Shape, Value};
use shaketable_sim::plan::swarm::{FaultModel, Swarm, Which, aimed};
use shaketable_sim::plan::{Heal, Plan};
use shaketable_sim::protocol::{ExtraFault, Mode};
use shaketable_sim::result::Coverage;

use super::{Scenario, Strategy};
use overload::OVERLOAD;
use preload::PRELOAD;
use schedule::Schedule;

pub use disruption::PAIRED_FAULTS;
pub(crate) use setup::smallest_cluster;

/// The mechanisms that shape a run, each with the percentage of seeds that use it.
const SETUP: &[(&str, u64)] = &[
    ("parameters", 100),
    ("boundaries", 25),
    ("environment", 100),
    ("modes", 40),
    ("leases", 100),
    ("guarantees", 100),
    ("liveness", 25),
    ("aimed", 20),
    ("combinations", 25),
    ("churn", 25),
    ("mute", 8),
];

/// The mechanisms that add faults. A sparse run halves their percentages.
const FAULTS: &[(&str, u64)] = &[
    ("periodic", 55),
    ("bursts", 30),
    ("triggers", 45),
    ("failovers", 35),
    ("old-messages", 25),
    ("power-cuts", 15),
    ("blackouts", 20),
    ("commands", 35),
    ("disk-loss", 15),
    ("late-messages", 30),
];

/// The mechanisms that replace those in [`FAULTS`], each with the few that may accompany it.
const EXCLUSIVE: [(&str, &[(&str, u64)]); 2] = [
    ("mute", &[("commands", 20), ("failovers", 20), ("disk-loss", 20), ("periodic", 20)]),
    ("churn", &[("old-messages", 85), ("power-cuts", 25)]),
];

/// The mechanisms that a run with several modes adds.
const COMBINED: &[(&str, u64)] = &[("modes", 100), ("boundaries", 50)];

/// One of this many seeds adds nothing to the faults that the file states.
const AS_WRITTEN: u64 = 8;

/// The most modes of one run.
const MAX_MODES: u64 = 3;

/// The mechanisms of a back end's generator. `without` accepts them in any scenario.
pub(crate) const OF_BACKEND: [&str; 6] = ["outages", "patterns", "crash-sites", "branches", "requests", "races"];

/// Mechanisms that no run uses, because hunts find as much without them. `without` accepts them.
pub(crate) const UNUSED: [&str; 4] = ["restarts", "stale-messages", "priorities", "reelections"];

/// The times for recovery in [`Scenario::with_early_deadlines`], in failure detection timeouts.
const EARLY_DEADLINES: [u64; 3] = [6, 12, 25];

/// The recovery bound of a generated heal, as a multiple of the planned time after it.
const EXTENSION_FACTOR: u64 = 5;

/// `[swarm] without`.
pub(crate) const WITHOUT: Param = Param::new(
    "without",
    Shape::Names,
    DefaultValue::Value(Literal::Text("none")),
    "the mechanisms that the strategy `auto` must not use to generate runs. The names are \"parameters\", \
     \"boundaries\", \"environment\", \"modes\", \"combinations\", \"leases\", \"guarantees\", \"liveness\", \
     \"aimed\", \"churn\", \"mute\", \"periodic\", \"bursts\", \"triggers\", \"failovers\", \"old-messages\", \
     \"power-cuts\", \"blackouts\", \"commands\", \"disk-loss\", \"late-messages\", \"preload\" and \"overload\". \
     Programs also have \"outages\", \"patterns\", \"crash-sites\" and \"branches\". The names \"restarts\", \"stale-messages\", \
     \"priorities\" and \"reelections\" are accepted, but have no effect",
);

/// Returns the names of the mechanisms.
pub fn mechanisms() -> Vec<&'static str> {
    SETUP.iter().chain(FAULTS).map(|(name, _)| *name).chain([PRELOAD, OVERLOAD]).collect()
}

/// What a scenario file leaves to the `auto` strategy.
#[derive(Clone, Debug)]
pub struct Freedom {
    /// The keys in the file, as `table.key`; top-level keys and tables have no prefix.
    stated: Vec<String>,
    disabled: Which,
    /// The failover time, once a [`Generator`](super::generator::Generator) has measured it. All
    /// copies of a scenario share it.
    pub failover: Arc<OnceLock<Option<Span>>>,
}

impl Freedom {
    /// Records the keys of a parsed file.
    pub(crate) fn new(root: &Raw, disabled: Which) -> Freedom {
        let mut stated = Vec::new();
        for table in root.entries() {
            stated.push(table.key.clone());
            stated.extend(table.value.entries().iter().map(|entry| format!("{}.{}", table.key, entry.key)));
        }
        Freedom { stated, disabled, failover: Arc::default() }
    }

    /// Returns whether the file omits `nodes` or `duration`. Only then are omitted keys sampled:
    /// a complete file may rely on their defaults.
    pub(crate) fn is_minimal(&self) -> bool {
        !self.states("nodes") || !self.states("duration")
    }

    /// Returns whether nothing in the file refers to a point in time, so that a run may have any
    /// length.
    fn leaves_timing(&self) -> bool {
        let timed = ["duration", "heal", "fault", "clients.script", "clients.start", "clients.until"];
        !timed.iter().any(|key| self.states(key))
    }

    pub fn states(&self, key: &str) -> bool {
        self.stated.iter().any(|stated| stated == key)
    }

    /// Returns whether `without` leaves a mechanism enabled.
    pub fn enables(&self, mechanism: &str) -> bool {
        !self.disabled.has(mechanism)
    }

    fn may_sample(&self, table: &str, key: &str) -> bool {
        let is_it = |stated: &String| stated.split_once('.') == Some((table, key));
        self.is_minimal() && !self.stated.iter().any(is_it)
    }
}

/// The mechanisms of one seed.
struct Selection(Vec<&'static str>);

impl Selection {
    /// Samples a subset, because one fault often undoes what another has caused (Groce et al.,
    /// "Swarm testing", ISSTA 2012).
    fn sample(disabled: &Which, rng: &mut Stream) -> Selection {
        let mut selection = Selection(Vec::new());
        selection.add(SETUP, 100, disabled, rng);
        let density = if sample::percent(rng, 50) { 50 } else { 100 };
        // A run without faults is still useful, but only rarely.
        for _ in 0..3 {
            if !FAULTS.iter().any(|(name, _)| selection.has(name)) {
                selection.add(FAULTS, density, disabled, rng);
            }
        }
        // Each of these shapes the whole run, and other faults would undo what it sets up.
        let exclusive = EXCLUSIVE.iter().find(|(name, _)| selection.has(name));
        if let Some((chosen, companions)) = exclusive {
            let is_other = |name: &str| EXCLUSIVE.iter().any(|(other, _)| *other == name && other != chosen);
            selection
                .0
                .retain(|name| SETUP.iter().any(|(setup, _)| setup == name) && !is_other(name) && *name != "aimed");
            selection.add(companions, 100, disabled, rng);
        }
        if selection.has("combinations") {
            let missing = Vec::from_iter(COMBINED.iter().filter(|(name, _)| !selection.has(name)).copied());
            selection.add(&missing, 100, disabled, rng);
        }
        selection
    }

    fn add(&mut self, mechanisms: &[(&'static str, u64)], density: u64, disabled: &Which, rng: &mut Stream) {
        let sampled = mechanisms.iter().filter(|(_, share)| sample::percent(rng, share * density / 100));
        self.0.extend(sampled.map(|(name, _)| *name).filter(|name| !disabled.has(name)));
    }

    fn has(&self, name: &str) -> bool {
        self.0.contains(&name)
    }
}

impl Scenario {
    /// Returns whether each run has [selected mechanisms](Scenario::selected_mechanisms).
    pub fn samples_mechanisms(&self) -> bool {
        self.strategy == Strategy::Auto && self.generator.is_none()
    }

    /// Returns the mechanisms that the `auto` strategy selects for a seed.
    pub fn selected_mechanisms(&self, seed: Seed) -> Vec<&'static str> {
        if self.runs_as_written(seed) {
            Vec::new()
        } else if self.is_overloaded(seed) {
            vec![OVERLOAD]
        } else {
            self.select(seed, &mut seed.stream("auto")).0
        }
    }

    /// Returns whether the `auto` strategy leaves the file unchanged for a seed. Further faults may
    /// undo what the stated ones set up, and a hunt must not miss a failure that a sweep finds.
    pub(super) fn runs_as_written(&self, seed: Seed) -> bool {
        self.samples_mechanisms() && !self.plan.faults.is_empty() && seed.stream("as written").below(AS_WRITTEN) == 0
    }

    /// Generates the faults of a file that describes no experiment: it omits `nodes` or `duration`,
    /// and states neither what happens nor what is expected.
    pub fn with_faults_if_open(self) -> Scenario {
        let is_described = ["fault", "swarm.faults", "clients.script", "expect"].map(|key| self.freedom.states(key));
        let is_open = self.freedom.is_minimal() && !is_described.contains(&true);
        Scenario { strategy: if is_open { Strategy::Auto } else { self.strategy }, ..self }
    }

    fn select(&self, seed: Seed, rng: &mut Stream) -> Selection {
        let mut selection = Selection::sample(&self.freedom.disabled, rng);
        if self.is_preloaded(seed) {
            // The data matters when it moves, as in the snapshots and transfers of a mode.
            selection.0.retain(|name| !["modes", "combinations", "environment", "aimed", "liveness"].contains(name));
            selection.add(&[(PRELOAD, 100), ("modes", 100)], 100, &self.freedom.disabled, rng);
        }
        // Some properties are checked only after a heal, so their protocols get more such runs.
        let checks_after_heal = self.protocol.converges || !self.protocol.after_heal.is_empty();
        if checks_after_heal && !self.freedom.disabled.has("liveness") && sample::percent(rng, 25) {
            selection.0.push("liveness");
        }
        // Sampled settings may lack the capacity for the file's own load.
        if self.states_load() && (selection.has("liveness") || self.freedom.states("heal")) {
            selection.0.retain(|name| !["parameters", "environment"].contains(name));
        }
        selection
    }

    /// Returns whether the file asks for a load that needs more than the least capacity.
    fn states_load(&self) -> bool {
        let has_many_keys =
            self.freedom.states("clients.keys") && self.plan.clients.keys() > clients::MOST_KEYS as usize;
        has_many_keys
            || ["clients.rate", "clients.value-size", "network.bandwidth"].iter().any(|key| self.freedom.states(key))
    }

    /// Samples modes whose parameters the file leaves free, or sets as the mode does. If they
    /// disagree about a parameter, the first one decides.
    fn sample_modes(&self, count: u64, swarm: &Swarm, rng: &mut Stream) -> Vec<Mode> {
        let protocol = self.protocol;
        let is_possible = |mode: &&Mode| {
            mode.param_values(protocol.params).iter().all(|(name, values)| {
                (self.freedom.may_sample(protocol.name, name) && swarm.config.has(name))
                    || self.config.get(name).is_some_and(|own| values.contains(own))
            })
        };
        let mut modes: Vec<&Mode> = protocol.hunt.modes.iter().collect();
        rng.shuffle(&mut modes);
        modes.into_iter().filter(is_possible).take(count as usize).copied().collect()
    }

    /// Returns the scenario that the `auto` strategy generates for a seed.
    pub(super) fn generate(&self, seed: Seed) -> Scenario {
        if self.is_overloaded(seed)
            && let Some(run) = overload::generate(self, seed)
        {
            return run;
        }
        let rng = &mut seed.stream("auto");
        let mut selection = self.select(seed, rng);
        let swarm = self.swarm.clone().unwrap_or(Swarm::ALL);
        let has_mode = selection.has("modes") && selection.has("parameters") && self.freedom.is_minimal();
        let count = if selection.has("combinations") { rng.between(2, MAX_MODES) } else { 1 };
        let modes = if has_mode { self.sample_modes(count, &swarm, rng) } else { Vec::new() };
        let checks_guarantees = selection.has("guarantees") && self.freedom.is_minimal();
        let mut run = Scenario { strategy: Strategy::File, swarm: None, ..self.clone() };
        let time_scale = setup::sample(&mut run, &selection, &modes, &swarm, seed);

        let model = run.fault_model();
        let under_way = model.under_way.or_else(|| run.rejects_delays(model.patience).then_some(Span::ZERO));
        // Faults that interfere with a mode from outside need the other events, too.
        let is_exclusive = EXCLUSIVE.iter().any(|(name, _)| selection.has(name));
        let focus = modes.first().copied().filter(|_| sample::percent(rng, if is_exclusive { 20 } else { 80 }));
        let messages = focus.map(|mode| mode.messages).filter(|kinds| !kinds.is_empty()).unwrap_or(model.messages);
        let scaled = FaultModel { patience: time_scale, under_way, messages, ..model.clone() };
        let mut schedule = Schedule::new(&run, &scaled, focus, rng);
        if selection.has("aimed") {
            schedule.adopt(aimed(&run.plan, &model, seed, 0));
            // Other faults would undo what the sequence has set up.
            selection.0.retain(|name| *name == "late-messages");
        }
        schedule.generate(&selection);
        let mut faults = schedule.finish();
        // A further mode needs its commands, and no more.
        for mode in modes.iter().skip(usize::from(focus.is_some())).filter(|_| modes.len() > 1) {
            faults.extend(Schedule::new(&run, &scaled, Some(*mode), rng).preferred_commands());
        }
        faults.retain(|fault| swarm.faults.has(fault.kind.name));
        run.add_tolerated(faults);
        if selection.has(PRELOAD) {
            run.preload(seed);
        }
        if checks_guarantees {
            run.require_guarantees(rng);
        }
        if let Some(heal) = run.plan.heal.filter(|_| self.freedom.leaves_timing()) {
            run.plan.set_extend_to(Some(heal.within.times(EXTENSION_FACTOR)));
        }
        run
    }

    /// Returns copies of a generated run that allow much less time for recovery; none if it has no
    /// generated heal. Most clusters recover early. If a copy passes, a hunt skips the full run;
    /// any other verdict of a copy means nothing.
    pub fn with_early_deadlines(&self) -> impl Iterator<Item = Scenario> {
        let heal = self.plan.heal.filter(|_| self.freedom.leaves_timing());
        let copy = move |timeouts| {
            let heal = heal?;
            let within = heal.within.min(self.fault_model().patience.times(timeouts).max(Span::secs(1)));
            let mut early = self.clone();
            early.plan.heal = Some(Heal::new(heal.at, within));
            early.plan.duration = heal.at.since(Instant::ZERO) + within + Span::millis(1);
            // In this short time, even an unstable cluster has few elections.
            if self.plan.check.leader_changes.is_some() {
                early.plan.check.leader_changes = Some(0);
            }
            // With less time than the protocol requires, checks after the heal may not apply yet.
            early.misfits(&early.config, &early.plan).iter().all(|(key, _)| *key != "heal").then_some(early)
        };
        EARLY_DEADLINES.into_iter().filter_map(copy)
    }

    /// Returns ever shorter copies of a generated run; none if it has a heal or a stated duration.
    pub fn shortened(&self) -> impl Iterator<Item = Scenario> {
        let may_shorten = self.plan.heal.is_none() && self.freedom.leaves_timing();
        [2, 4, 8].into_iter().filter(move |_| may_shorten).map(|divisor| {
            let mut shorter = self.clone();
            shorter.plan.duration = Span::nanos(self.plan.duration.as_nanos() / divisor);
            shorter
        })
    }

    /// Returns the milestones that triggered a fault in a run of this scenario, each with the type
    /// of that fault.
    pub fn milestone_faults(&self, coverage: &Coverage) -> Vec<(String, String)> {
        let was_injected = |number: usize| coverage.never_struck.iter().all(|idle| idle.number != number);
        let pair = |(number, fault): (usize, &PlannedFault)| match &fault.start {
            Start::When(Trigger { occasion: Some(Occasion::Milestone(name)), .. }, _) if was_injected(number) => {
                Some((name.clone(), fault.kind.name.to_owned()))
            }
            _ => None,
        };
        // A run that failed before its first event has no coverage.
        (1..).zip(&self.plan.faults).filter(|_| coverage.events > 0).filter_map(pair).collect()
    }

    /// Returns whether the protocol assumes timely messages. Late duplicates then exceed its model
    /// too, because the original may be lost in a crash.
    fn rejects_delays(&self, by: Span) -> bool {
        let mut late = disruption::fault("reorder", &[("odds", "100%")]);
        late.args.set("by", Value::Delay(Delay::Uniform(by, by)));
        let plan = Plan { faults: vec![late.at(Span::nanos(1))], ..self.plan.clone() };
        !self.misfits(&self.config, &plan).is_empty()
    }

    /// Returns whether the protocol excludes copies of messages that are overtaken by others.
    fn rejects_duplicates(&self, later: Span) -> bool {
        let mut copy = disruption::fault("duplicate", &[("odds", "100%")]);
        copy.args.set("later", Value::Delay(Delay::Uniform(later, later)));
        let faults = [copy, disruption::fault("redeliver", &[])].map(|fault| fault.at(Span::nanos(1)));
        let mut plan = Plan { faults: faults.into(), ..self.plan.clone() };
        plan.faults[1].args.set("max-age", Value::Span(later));
        !self.misfits(&self.config, &plan).is_empty()
    }

    /// Returns whether generated runs of the protocol get this fault.
    fn takes(&self, extra: ExtraFault) -> bool {
        self.protocol.hunt.extra_faults.contains(&extra)
    }

    /// Adds the faults that the protocol accepts and tolerates, together with those before them.
    pub fn add_tolerated(&mut self, faults: Vec<PlannedFault>) {
        let all = Plan { faults: [&self.plan.faults[..], &faults].concat(), ..self.plan.clone() };
        let fits = |run: &Scenario, plan: &Plan| {
            let is_extra = |fault: &PlannedFault| fault.kind.name == "crash" && run.takes(ExtraFault::PermanentCrashes);
            let permanent = plan.faults.iter().any(|fault| fault.permanent && !is_extra(fault));
            run.misfits(&run.config, plan).is_empty()
                && (!permanent || run.protocol.tolerated_faults(&run.config, plan).for_ever)
        };
        if fits(self, &all) {
            self.plan = all;
            return;
        }
        for fault in faults {
            self.plan.faults.push(fault);
            if !fits(self, &self.plan) {
                self.plan.faults.pop();
            }
        }
    }
}

#[cfg(test)]
mod tests;
