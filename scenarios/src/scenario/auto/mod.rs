//! The `auto` strategy: generates a short run for each seed, from the protocol's descriptor alone.
//!
//! - `setup` and `clients` sample what the file omits: cluster size, parameters, latencies,
//!   duration and workload.
//! - `schedule` decides when faults are injected, and `disruption` which ones.
//!
//! The result is an ordinary scenario that depends only on the file and the seed, so a failure
//! replays and shrinks like any other.

mod clients;
mod disruption;
mod sample;
mod schedule;
mod setup;

use shaketable_sim::faults::trigger::{Occasion, Trigger};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::{DefaultValue, Literal, Param, Raw, Shape};
use shaketable_sim::plan::{Heal, Plan};
use shaketable_sim::rng::{Seed, Stream};
use shaketable_sim::run::Coverage;
use shaketable_sim::swarm::{FaultModel, Swarm, Which, aimed, priorities};
use shaketable_sim::time::Span;

use crate::scenario::{Scenario, Strategy};
use schedule::Schedule;

pub(crate) use disruption::PAIRED_FAULTS;
pub(crate) use setup::smallest_cluster;

/// The mechanisms, each with the percentage of seeds that use it.
const MECHANISMS: &[(&str, u64)] = &[
    ("parameters", 100),
    ("environment", 100),
    ("liveness", 25),
    ("periodic", 55),
    ("bursts", 35),
    ("triggers", 45),
    ("restarts", 20),
    ("stale-messages", 20),
    ("aimed", 18),
    ("priorities", 15),
];

/// The time for recovery in [`Scenario::with_early_deadline`], in failure detection timeouts.
const EARLY_DEADLINE: u64 = 6;

/// `[swarm] without`.
pub(crate) const WITHOUT: Param = Param {
    name: "without",
    shape: Shape::Names,
    default: DefaultValue::Value(Literal::Text("none")),
    doc: "the mechanisms that the `auto` strategy must not use: \"parameters\", \"environment\", \"liveness\", \
          \"periodic\", \"bursts\", \"triggers\", \"restarts\", \"stale-messages\", \"aimed\" or \"priorities\"",
};

/// Returns the names of the mechanisms.
pub(crate) fn mechanisms() -> Vec<&'static str> {
    MECHANISMS.iter().map(|(name, _)| *name).collect()
}

/// What a scenario file leaves to the `auto` strategy.
#[derive(Clone, Debug)]
pub(crate) struct Freedom {
    /// The keys in the file, as `table.key`; top-level keys and tables have no prefix.
    stated: Vec<String>,
    disabled: Which,
}

impl Freedom {
    /// Records the keys of a parsed file.
    pub(crate) fn new(root: &Raw, disabled: Which) -> Freedom {
        let mut stated = Vec::new();
        for table in root.entries() {
            stated.push(table.key.clone());
            stated.extend(table.value.entries().iter().map(|entry| format!("{}.{}", table.key, entry.key)));
        }
        Freedom { stated, disabled }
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

    pub(crate) fn states(&self, key: &str) -> bool {
        self.stated.iter().any(|stated| stated == key)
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
        let sampled = MECHANISMS.iter().filter(|(name, share)| sample::percent(rng, *share) && !disabled.has(name));
        Selection(sampled.map(|(name, _)| *name).collect())
    }

    fn has(&self, name: &str) -> bool {
        self.0.contains(&name)
    }

    fn injects_faults(&self) -> bool {
        ["periodic", "bursts", "triggers", "restarts", "stale-messages", "aimed"].iter().any(|name| self.has(name))
    }
}

impl Scenario {
    /// Returns the scenario that the `auto` strategy generates for a seed.
    pub(super) fn generate(&self, seed: Seed) -> Scenario {
        let rng = &mut seed.stream("auto");
        let mut selection = Selection::sample(&self.freedom.disabled, rng);
        if !selection.injects_faults() {
            selection = Selection::sample(&self.freedom.disabled, rng);
        }
        // Some properties are checked only after a heal, so their protocols get more such runs.
        let checks_after_heal = self.protocol.converges || !self.protocol.after_heal.is_empty();
        if checks_after_heal && !self.freedom.disabled.has("liveness") && sample::percent(rng, 25) {
            selection.0.push("liveness");
        }
        let swarm = self.swarm.clone().unwrap_or(Swarm::ALL);
        let mut run = Scenario { strategy: Strategy::File, swarm: None, ..self.clone() };
        run.plan.faults.retain(|_| sample::percent(rng, 50));
        let time_scale = setup::sample(&mut run, &selection, &swarm, seed);

        let model = run.fault_model();
        let scaled = FaultModel { patience: time_scale, ..model.clone() };
        let mut schedule = Schedule::new(&run, &scaled, rng);
        if selection.has("aimed") && run.plan.faults.is_empty() {
            schedule.adopt(aimed(&run.plan, &model, seed, 0));
        } else {
            schedule.generate(&selection);
        }
        if selection.has("priorities") {
            schedule.adopt(priorities(&run.plan, &model, seed, 0));
        }
        let mut faults = schedule.finish();
        faults.retain(|fault| swarm.faults.has(fault.kind.name));
        run.add_tolerated(faults);
        run
    }

    /// Returns a copy of a generated run that allows much less time for recovery, or `None` if it
    /// has no generated heal. Most clusters recover early. If the copy passes, a hunt skips the
    /// full run; any other verdict of the copy means nothing.
    pub(crate) fn with_early_deadline(&self) -> Option<Scenario> {
        let heal = self.plan.heal.filter(|_| self.freedom.leaves_timing())?;
        let within = heal.within.min(self.fault_model().patience.times(EARLY_DEADLINE).max(Span::secs(1)));
        let mut early = self.clone();
        early.plan.heal = Some(Heal { within, ..heal });
        early.plan.duration = self.plan.duration - (heal.within - within);
        Some(early)
    }

    /// Returns the milestones that triggered a fault in a run of this scenario, each with the type
    /// of that fault.
    pub(crate) fn milestone_faults(&self, coverage: &Coverage) -> Vec<(String, String)> {
        let was_injected = |number: usize| coverage.never_struck.iter().all(|idle| idle.number != number);
        let pair = |(number, fault): (usize, &PlannedFault)| match &fault.start {
            Start::When(Trigger { occasion: Some(Occasion::Milestone(name)), .. }, _) if was_injected(number) => {
                Some((name.clone(), fault.kind.name.to_owned()))
            }
            _ => None,
        };
        // A run that panicked has no coverage.
        (1..).zip(&self.plan.faults).filter(|_| coverage.events > 0).filter_map(pair).collect()
    }

    /// Adds the faults that the protocol accepts and tolerates, together with those before them.
    fn add_tolerated(&mut self, faults: Vec<PlannedFault>) {
        let all = Plan { faults: [&self.plan.faults[..], &faults].concat(), ..self.plan.clone() };
        let had_permanent = self.plan.faults.iter().any(|fault| fault.permanent);
        let fits = |run: &Scenario, plan: &Plan| {
            let permanent = had_permanent || plan.faults.iter().any(|fault| fault.permanent);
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
