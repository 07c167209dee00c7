//! Lets a few generated runs test whether a cluster recovers from an overload.
//!
//! A short run without faults measures the load. The size of the values, or the time of an event,
//! is then chosen so that the busiest link or processor is 30 to 60% used. If that run passes, it
//! gets one short fault or burst.

use shaketable_sim::base::rng::{Delay, Seed, Stream};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::Value;
use shaketable_sim::plan::Heal;
use shaketable_sim::plan::figure::Figure;
use shaketable_sim::plan::swarm::Swarm;
use shaketable_sim::result::remark::{Remark, RemarkClass};

use super::disruption::fault;
use super::sample::{log_uniform, percent};
use crate::scenario::{Scenario, Strategy};

/// The name of the mechanism.
pub(super) const OVERLOAD: &str = "overload";

/// One of this many seeds uses it. Such a run costs about as much as 15 others.
const ONE_IN: u64 = 160;

/// 100 Mbit/s. The values grow instead, because on a narrow link, heartbeats take too long.
const BANDWIDTH: u64 = 12_500_000;

const CLIENTS: usize = 100;

/// One of this many runs starts with a value in each of this many keys.
const PRELOADED_ONE_IN: u64 = 3;
const PRELOADED_KEYS: u64 = 1_000;

/// The time under load before the trigger, and after its end.
const CALM: Span = Span::secs(2);

/// The recovery bound, in failure detection timeouts.
const RECOVERY: u64 = 60;

/// The cost that the first measurement uses: bytes of a value, or nanoseconds of an event.
const PROBE: u64 = 8_192;

/// The keys with which a file decides its load itself.
const LOAD_KEYS: [(&str, &str); 7] = [
    ("clients", "count"),
    ("clients", "pause"),
    ("clients", "loop"),
    ("clients", "rate"),
    ("clients", "value-size"),
    ("network", "bandwidth"),
    ("network", "delay"),
];

#[derive(Clone, Copy)]
enum Limit {
    Link,
    Processor,
}

impl Scenario {
    /// Returns whether a seed would test an overload if the fault model claimed that.
    fn may_overload(&self) -> bool {
        self.freedom.enables(OVERLOAD)
            && self.freedom.enables("liveness")
            && self.freedom.leaves_timing()
            && LOAD_KEYS.iter().all(|(table, key)| self.freedom.may_sample(table, key))
    }

    /// Returns the gap of a hunt that could test overloads, if the fault model claimed them.
    pub fn untested_overload(&self) -> Option<Remark> {
        let is_own = !self.protocol.is_built_in && self.samples_mechanisms();
        (is_own && self.may_overload() && !self.fault_model().overload).then(|| {
            let remedy = "to test it, add `.fault_model(\"overload\", FaultModel::default().overload())`";
            Remark::new(RemarkClass::Gap, "untested-overload", "overload, which the fault model omits", remedy)
        })
    }

    /// Returns whether `without` excludes every other mechanism that adds faults.
    fn has_only_overload(&self) -> bool {
        super::FAULTS.iter().all(|(name, _)| !self.freedom.enables(name))
    }

    pub(super) fn is_overloaded(&self, seed: Seed) -> bool {
        (seed.stream("auto overloaded").below(ONE_IN) == 0 || self.has_only_overload())
            && self.may_overload()
            && self.fault_model().overload
    }
}

/// Returns the run of an [overloaded](Scenario::is_overloaded) seed, unless the cluster cannot
/// carry its load without faults.
pub(super) fn generate(file: &Scenario, seed: Seed) -> Option<Scenario> {
    let rng = &mut seed.stream("auto overload");
    let mut base = Scenario { strategy: Strategy::File, swarm: None, ..file.clone() };
    offer_load(&mut base, rng);
    let has_sizes = base.workload.has_values() && base.workload.params.iter().all(|it| it.name != "value-size");
    let limit = if has_sizes && percent(rng, 65) { Limit::Link } else { Limit::Processor };
    let mut run = Calibration { base, limit, seed }.run_at(rng.between(300_000, 600_000))?;

    let length = Span::millis(rng.between(1_000, 5_000));
    let trigger = choose_trigger(&run, rng).at(CALM).lasting(length, length);
    if !file.swarm.as_ref().unwrap_or(&Swarm::ALL).faults.has(trigger.kind.name) {
        return None;
    }
    run.plan.faults.push(trigger);
    let bound = run.fault_model().patience.times(RECOVERY).max(Span::secs(20));
    // Some protocols check invariants after the heal that need more time.
    for within in [1, 2, 4, 8].map(|factor| CALM.times(factor)) {
        run.plan.heal = Some(Heal::new(Instant::ZERO + CALM + length, within));
        run.plan.set_extend_to(Some(bound + within - CALM));
        run.plan.duration = CALM + length + within;
        if run.misfits(&run.config, &run.plan).is_empty() {
            return Some(run);
        }
    }
    None
}

fn offer_load(run: &mut Scenario, rng: &mut Stream) {
    let can_preload =
        run.workload.can_preload() && ["preload", "keys"].iter().all(|key| run.freedom.may_sample("clients", key));
    let (plan, delay) = (&mut run.plan, Delay::Uniform(Span::micros(250), Span::micros(750)));
    (plan.network.delay, plan.network.client_delay) = (delay, delay);
    (plan.clients.open, plan.clients.count) = (true, CLIENTS);
    plan.clients.rate = Some(log_uniform(rng, 30, 100));
    (plan.heal, plan.duration) = (None, CALM);
    let (few, reads) = (log_uniform(rng, 10, 100), 50 * rng.below(2));
    // A transfer of the whole state overloads a link only if there is much of it.
    plan.clients.preloads |= rng.below(PRELOADED_ONE_IN) == 0 && can_preload;
    let keys = if plan.clients.preloads { PRELOADED_KEYS } else { few };
    for (key, value) in [("keys", keys), ("reads", reads)] {
        let mut changed = run.plan.clone();
        changed.clients.mix.set(key, Value::Count(value));
        let is_free = run.plan.clients.mix.get(key).is_some() && run.freedom.may_sample("clients", key);
        if is_free && run.misfits(&run.config, &changed).is_empty() {
            run.plan = changed;
        }
    }
}

fn choose_trigger(run: &Scenario, rng: &mut Stream) -> PlannedFault {
    let node = if run.fault_model().leaders && percent(rng, 40) { "leader" } else { "random" };
    match *rng.pick(&["crash", "isolate", "pause", "burst"]).expect("a type") {
        "burst" => fault("burst", &[]),
        kind => fault(kind, &[("node", node)]),
    }
}

/// Finds the cost of a value or an event at which a load uses a given share of a resource.
struct Calibration {
    /// The run without faults and without a limit.
    base: Scenario,
    limit: Limit,
    seed: Seed,
}

impl Calibration {
    /// Returns a run that passes, and whose busiest resource is used for about `target` millionths
    /// of the time.
    fn run_at(&self, target: u64) -> Option<Scenario> {
        let probed = self.utilization(&self.with_cost(PROBE))?;
        let mut run = self.with_cost((PROBE * target).checked_div(probed)?);
        // The load of some workloads grows with their data.
        run.plan.duration = CALM.times(3);
        if self.utilization(&run)? > target + target / 4 {
            return None;
        }
        Some(run)
    }

    /// Returns the run with values of `cost` bytes, or with events of `cost` nanoseconds.
    fn with_cost(&self, cost: u64) -> Scenario {
        let mut run = self.base.clone();
        match self.limit {
            Limit::Link => (run.plan.network.bandwidth, run.plan.clients.value_size) = (Some(BANDWIDTH), Some(cost)),
            Limit::Processor => {
                let event = format!("{}us", cost.div_ceil(1_000));
                let slow = fault("slow-processor", &[("node", "all"), ("event", &event)]).at(Span::ZERO);
                run.plan.faults.push(PlannedFault { permanent: true, ..slow });
            }
        }
        run
    }

    /// Returns the millionths of the time in which the busiest link or processor is busy, if the
    /// run passes.
    fn utilization(&self, run: &Scenario) -> Option<u64> {
        if !run.misfits(&run.config, &run.plan).is_empty() {
            return None;
        }
        let name = match self.limit {
            Limit::Link => "link-busy",
            Limit::Processor => "cpu-busy",
        };
        let mut measured = run.clone();
        measured.plan.columns = vec![name.to_owned()];
        let result = run.trial?(&measured, self.seed);
        if result.verdict != Verdict::Pass {
            return None;
        }
        Some(result.diagnosis.figures?.select(&Figure::read(name)).first()?.1.value)
    }
}
