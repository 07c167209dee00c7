//! Lets a few generated runs write thousands of operations before their first fault.
//!
//! Code has thresholds that no parameter lowers, such as the sizes of pages, batches and buffers.
//! Such a run keeps the defaults, except for one mode: tiny thresholds make much data very slow.

use shaketable_sim::base::rng::{Delay, Seed};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::Start;
use shaketable_sim::param::Value;
use shaketable_sim::plan::Plan;

use super::sample::{log_uniform, percent, scale};
use super::setup::round_trip;
use crate::scenario::Scenario;

/// The name of the mechanism.
pub(super) const PRELOAD: &str = "preload";

/// One of this many seeds is preloaded. Such a run costs about as much as 20 others.
const ONE_IN: u64 = 250;

/// The least and the most operations before the first fault.
const OPERATIONS: (u64, u64) = (2_000, 3_000);

/// The highest percentage of reads.
const READS: u64 = 20;

impl Scenario {
    /// Returns whether a seed is preloaded, which needs a file that leaves the clients' pace open.
    pub(super) fn is_preloaded(&self, seed: Seed) -> bool {
        seed.stream("auto preloaded").below(ONE_IN) == 0
            && self.freedom.enables(PRELOAD)
            && self.freedom.leaves_timing()
            && self.freedom.may_sample("clients", "pause")
            && !self.plan.clients.open
    }

    /// Speeds up the clients, and postpones all else until they have done their operations.
    pub(super) fn preload(&mut self, seed: Seed) {
        let rng = &mut seed.stream("auto preload");
        let is_free = |key| self.freedom.may_sample("clients", key);
        let mut plan = self.plan.clone();
        let rounds = log_uniform(rng, OPERATIONS.0, OPERATIONS.1).div_ceil(plan.clients.count as u64);
        let faulty = plan.heal.map_or(plan.duration, |heal| heal.at.since(Instant::ZERO));
        let latency = round_trip(&plan) + plan.network.client_delay.longest();
        // The clients keep their pace under the faults, where they may add half as many operations.
        let period = latency.max(Span::nanos(faulty.as_nanos() * 2 / rounds));
        plan.clients.pause = Delay::Uniform(Span::ZERO, (period - latency).times(2).max(scale(latency, 10)));
        if let Some(heal) = plan.heal {
            plan.clients.until = Some(heal.at);
            // Pending operations must end before replicas are compared.
            plan.duration = plan.duration + plan.clients.give_up + plan.clients.timeout;
        }
        postpone(&mut plan, period.times(rounds));

        let mut with_more_data = plan.clone();
        let mix = &mut with_more_data.clients.mix;
        if let Some(&Value::Count(reads)) = mix.get("reads").filter(|_| is_free("reads")) {
            mix.set("reads", Value::Count(reads.min(READS)));
        }
        // The recovery bound does not grow with the number of keys.
        let keys = log_uniform(rng, 30, if plan.heal.is_some() { 100 } else { 500 });
        if let Some(&Value::Count(usual)) = mix.get("keys").filter(|_| is_free("keys") && percent(rng, 75)) {
            mix.set("keys", Value::Count(usual.max(keys)));
        }
        if let Some(plan) = [with_more_data, plan].into_iter().find(|plan| self.misfits(&self.config, plan).is_empty())
        {
            self.plan = plan;
        }
    }
}

/// Postpones the faults, the heal and the end of the run.
fn postpone(plan: &mut Plan, by: Span) {
    for fault in &mut plan.faults {
        match &mut fault.start {
            Start::At(at) => *at += by,
            Start::Every(..) | Start::When(..) => fault.from += by,
        }
        if fault.until != Instant::MAX {
            fault.until += by;
        }
    }
    plan.heal.iter_mut().for_each(|heal| heal.at += by);
    plan.clients.until.iter_mut().for_each(|until| *until += by);
    plan.duration = plan.duration + by;
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use shaketable_sim::check::Verdict;
    use shaketable_sim::protocol::AnyService;
    use shaketable_sim::spec::Spec;

    use super::*;
    use crate::execution::run_once::Subject;
    use crate::scenario::load::load;

    fn preloaded(rest: &str) -> (Scenario, Vec<Seed>) {
        let text = format!("protocol = \"raft\"\n{rest}");
        let scenario = load(Path::new("minimal.toml"), &text, &crate::testing::shipped()).expect("it loads");
        let seeds = (0..4_000).map(Seed).filter(|&seed| scenario.is_preloaded(seed)).collect();
        (scenario, seeds)
    }

    #[test]
    fn a_few_runs_write_over_a_thousand_operations_before_their_first_fault() {
        let (scenario, seeds) = preloaded("");
        assert!((8..40).contains(&seeds.len()), "{seeds:?}");
        let run = Subject::own(&scenario.generate(seeds[0])).run(seeds[0], None);
        let first = run.applied.iter().map(|fault| fault.at).min().expect("a fault");
        let writes = run.history.iter().filter(|it| it.invoked.at < first && !AnyService::is_read(&it.op)).count();
        assert!(writes > 1_000 && run.verdict == Verdict::Pass, "{writes} writes: {}", run.verdict);
    }

    #[test]
    fn a_stated_pace_or_duration_stays() {
        for rest in ["duration = '2s'", "clients.pause = '50ms'", "swarm.without = ['preload']"] {
            assert_eq!(preloaded(rest).1, [], "{rest}");
        }
    }
}
