//! Samples everything about a generated run except its faults.
//!
//! A run without a heal checks only safety, which must hold under any timing, so it samples wide
//! ranges. A run with a heal also checks liveness, and stays close to the defaults.

use shaketable_sim::base::rng::{Delay, Seed, Stream};
use shaketable_sim::base::time::{Instant, Ppm, Span};
use shaketable_sim::param::{DefaultValue, Param, Shape, Value};
use shaketable_sim::plan::swarm::{Swarm, Which};
use shaketable_sim::plan::{Heal, Plan};
use shaketable_sim::protocol::Mode;

use super::sample::{log_uniform, multiple, percent, scale, weighted};
use super::values::{boundary, choose, value};
use super::{PRELOAD, Selection, clients};
use crate::scenario::Scenario;

/// Attempts to sample parameters that are valid together.
const ATTEMPTS: u32 = 16;

/// The time allowed for recovery, in failure detection timeouts, besides twice the faulty
/// period. It is generous because some sampled configurations are very slow, such as a snapshot
/// that is sent one object at a time.
const RECOVERY: u64 = 60;

/// The longest faulty period, in failure detection timeouts.
const LONGEST: u64 = 25;

/// The duration of a run with the mechanism `churn`, in round trips.
const CHURN: u64 = 130;

/// The limit on pending events. A generated run has few clients, so more is a message storm.
const PENDING: u64 = 50_000;

/// Returns the smallest cluster size of at least three that `fits`, or else a smaller one.
pub(crate) fn smallest_cluster(most: usize, fits: impl FnMut(&usize) -> bool) -> Option<usize> {
    (3..=most).chain([2, 1]).find(fits)
}

/// Returns the time scale of the run's faults.
pub(super) fn sample(run: &mut Scenario, selection: &Selection, modes: &[Mode], swarm: &Swarm, seed: Seed) -> Span {
    let is_free =
        |param: &&str| run.config.get(param).is_none() && swarm.config.has(param) && selection.has("parameters");
    if let Some(param) = run.protocol.seed_param.filter(is_free) {
        let value = seed.stream(param).below(1_000);
        run.config.set(param, Value::Counts(value, value));
    }
    let rng = &mut seed.stream("auto setup");
    // Generated faults may leave no quorum, if the file's own permanent ones do.
    run.plan.restores_quorum |= !run.freedom.states("heal");
    if !run.freedom.is_minimal() {
        if selection.has("parameters") {
            let own = run.clone();
            let is_omitted = |name: &&str| !own.freedom.states(&format!("{}.{name}", own.protocol.name));
            let names = own.protocol.dials.iter().map(|tunable| tunable.param).filter(|name| swarm.config.has(name));
            let config = Which::These(names.filter(is_omitted).map(str::to_owned).collect());
            run.config = own.draw_config(&Swarm { config, ..swarm.clone() }, &own.plan, seed);
            run.extend_bound(&own);
            // With less capacity than the file's load needs, the run can test only safety.
            run.plan.heal.take_if(|_| own.states_load());
        }
        return time_scale(run, rng);
    }
    let sets_duration = run.freedom.leaves_timing();
    let heals = run.freedom.states("heal") || selection.has("liveness");
    // The other runs search for violations of safety, with settings that promise no recovery.
    run.plan.heal.take_if(|_| !heals);
    if selection.has("parameters") {
        parameters(run, modes, swarm, heals, selection, rng);
    }
    if run.freedom.may_sample("limits", "pending") && run.plan.nodes <= 20 {
        run.plan.limits.pending = PENDING;
    }
    let is_free = ["leases", "linearizable", "level"].iter().all(|key| run.freedom.may_sample("check", key));
    if selection.has("leases") && is_free && run.protocol.has_leases(&run.config, &run.plan) {
        run.plan.check.leases = Some(true);
    }
    let timeout = run.fault_model().patience;
    let unit = time_scale(run, rng);
    if sets_duration {
        let faulty = multiple(rng, unit.max(scale(timeout, 60)), 500, if heals { 1_500 } else { 3_000 });
        let faulty = faulty.min(timeout.times(LONGEST));
        let heal = Heal::new(Instant::ZERO + faulty, timeout.times(RECOVERY) + faulty.times(2));
        run.plan.heal = heals.then_some(heal);
        run.plan.duration = if heals { faulty + heal.within } else { faulty };
    }
    if selection.has("environment") {
        clients::sample(run, modes.first().copied(), selection.has("churn"), timeout, rng);
        let before = run.plan.clone();
        hardware(run, swarm, timeout, heals, rng);
        // The protocol may reject latencies that exceed its assumptions.
        if !run.misfits(&run.config, &run.plan).is_empty() {
            run.plan = before;
        }
        if selection.has("churn") && !heals {
            clients::await_requests(run, timeout, rng);
        }
    }
    if selection.has("churn") && sets_duration && !heals {
        run.plan.duration = round_trip(&run.plan).times(CHURN).clamp(timeout.times(3), timeout.times(LONGEST));
    }
    unit
}

/// Returns the longest time of a request that is answered after a sync.
pub(super) fn round_trip(plan: &Plan) -> Span {
    (plan.network.delay.longest().times(2) + plan.disk.sync.longest()).max(Span::millis(1))
}

/// Samples one of the protocol's timeouts. A fault must last about as long as a timeout to
/// exercise the code behind it.
pub(super) fn time_scale(run: &Scenario, rng: &mut Stream) -> Span {
    let timeout = run.fault_model().patience;
    let spans = run.config.iter().filter_map(|(_, value)| match value {
        Value::Span(span) | Value::Spans(_, span) => Some(*span),
        _ => None,
    });
    let spans: Vec<Span> = spans.map(|span| span.clamp(scale(timeout, 25), scale(timeout, 400))).collect();
    rng.pick(&spans).copied().filter(|_| percent(rng, 50)).unwrap_or(timeout)
}

/// Samples the protocol's parameters and the cluster size.
fn parameters(run: &mut Scenario, modes: &[Mode], swarm: &Swarm, heals: bool, selection: &Selection, rng: &mut Stream) {
    let (protocol, own) = (run.protocol, run.fault_model());
    let is_free = |param: &&Param| {
        run.freedom.may_sample(protocol.name, param.name)
            && swarm.config.has(param.name)
            && !protocol.fixed.contains(&param.name)
            && !matches!((param.shape, param.default), (Shape::Flag, DefaultValue::Absent))
    };
    let free: Vec<&Param> = protocol.params.iter().filter(is_free).collect();
    let mut of_mode = Vec::from_iter(modes.iter().rev().flat_map(|mode| mode.param_values(protocol.params)));
    of_mode.retain(|(name, _)| free.iter().any(|param| param.name == *name));
    // Faults and scripts in the file may name any node of the default size.
    let named = ["nodes", "fault", "clients.script"].iter().any(|key| run.freedom.states(key));
    let mut plan = run.plan.clone();
    let share = weighted(rng, &[(1, 10), (2, 25), (1, 50)]);
    for _ in 0..ATTEMPTS {
        let mut config = run.config.clone();
        for param in free.iter().filter(|_| !selection.has(PRELOAD)) {
            let listed = protocol.dials.iter().find(|tunable| tunable.param == param.name);
            let is_mode = listed.is_some() || matches!(param.shape, Shape::Choice(_));
            if selection.has("boundaries")
                && percent(rng, 70)
                && let Some(value) = boundary(param, &config, heals, rng)
            {
                config.set(param.name, value);
            } else if percent(rng, if is_mode { 60 } else { share })
                && let Some(value) = value(param, listed, &config, own.patience, heals, rng)
            {
                config.set(param.name, value);
            }
        }
        choose(&mut config, &of_mode, rng);
        let mut fits = |nodes: &usize| {
            plan.nodes = *nodes;
            run.admits_sample(&config, &plan)
                && protocol.tolerated_faults(&config, &plan).still_tolerates(&plan.faults, &own)
        };
        let nodes = if named {
            Some(run.plan.nodes).filter(&mut fits)
        } else {
            let extra = rng.weighted(&[if selection.has("churn") { 35 } else { 10 }, 4, 8, 2, 1]);
            let extra = modes.iter().map(|mode| mode.spare_nodes).fold(extra, usize::max);
            smallest_cluster(run.plan.nodes + 4, &mut fits)
                .map(|smallest| Some(smallest + extra).filter(&mut fits).unwrap_or(smallest))
        };
        if let Some(nodes) = nodes {
            (run.config, run.plan.nodes) = (config, nodes);
            return;
        }
    }
}

/// Samples the latencies of the network and the disks, and the network's noise.
fn hardware(run: &mut Scenario, swarm: &Swarm, timeout: Span, heals: bool, rng: &mut Stream) {
    let bounded = run.fault_model().under_way.is_some();
    let (freedom, plan) = (&run.freedom, &mut run.plan);
    let latency = |rng: &mut Stream, most| {
        let high = multiple(rng, scale(timeout, 10), 5, most);
        Delay::Uniform(scale(high, 10), high)
    };
    if freedom.may_sample("disk", "sync") && percent(rng, 50) {
        plan.disk.sync = latency(rng, if heals { 15 } else { 150 });
    }
    if !swarm.network {
        return;
    }
    let network = &mut plan.network;
    if freedom.may_sample("network", "delay") && percent(rng, 50) {
        network.delay = latency(rng, if heals { 30 } else { 200 });
    }
    let most = if heals { 3 } else { 25 };
    for (key, odds) in
        [("loss", &mut network.loss), ("duplicate", &mut network.duplicate), ("reorder", &mut network.reorder)]
    {
        if freedom.may_sample("network", key) && !(bounded && key == "reorder") && percent(rng, 30) {
            *odds = Ppm::percent(log_uniform(rng, 1, most) as u32);
        }
    }
}
