//! Draws the faults and parameters of a seed, by the strategy of the scenario.

use std::borrow::Cow;

use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Instant;
use shaketable_sim::param::Args;
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::{FaultModel, Swarm, aimed, priorities};

use crate::input::selection::Selection;
use crate::output::terminal::tell_once;
use crate::scenario::generator::Generator;
use crate::scenario::{Scenario, Strategy};

/// Attempts to draw parameters, or faults, that are valid together. If all fail, the scenario keeps
/// its own.
const DRAWS: u32 = 8;

/// Number of failed elections in a row to allow for, before a cluster without a leader counts as a
/// violation.
pub const ELECTIONS: u64 = 10;

/// The number of seeds that are drawn to see whether they change a parameter.
const PROBES: u64 = 64;

/// Prints a note if the seeds will ignore an override that the user has chosen.
pub fn note_ignored_choices(scenarios: &[Scenario]) {
    for scenario in scenarios.iter().filter(|scenario| !scenario.protocol.hosted) {
        for setting in Selection::of(&scenario.path).options.overrides() {
            let Some((_, key)) = setting.key.split_once('.').filter(|(table, _)| *table == scenario.protocol.name)
            else {
                continue;
            };
            if (0..PROBES).any(|seed| scenario.drawn(Seed(seed)).config.get(key) != scenario.config.get(key)) {
                tell_once(format!(
                    "note: `{setting}` is the default, which seeds still randomize; `--set swarm.config=none` \
                     prevents that\n"
                ));
            }
        }
    }
}

impl Strategy {
    /// Returns the strategy of this seed: for `Mixed`, it draws one of the others, and a quarter of
    /// a swarm are aimed.
    fn for_seed(self, seed: Seed) -> Strategy {
        match self {
            Strategy::Mixed => {
                let drawn = [Strategy::Pct, Strategy::File, Strategy::Swarm];
                drawn[seed.stream("strategy").weighted(&[2, 1, 1])].for_seed(seed)
            }
            Strategy::Swarm if seed.stream("aimed").below(4) == 0 => Strategy::Aimed,
            one => one,
        }
    }
}

impl Scenario {
    /// Sets the strategy.
    ///
    /// # Errors
    /// If this is a saved case and the strategy would draw again what was drawn before it was
    /// saved.
    pub fn by(mut self, strategy: Strategy) -> Result<Scenario, String> {
        if self.recorded.is_some() && strategy != Strategy::File {
            let (path, option) = (self.path.display(), strategy.option());
            return Err(format!(
                "error: {path} is a saved case, whose faults are already fixed: omit `{}`\n",
                option.trim()
            ));
        }
        self.strategy = strategy;
        Ok(self)
    }

    /// Returns the scenario of one seed: everything that a seed draws before its run is drawn, and
    /// part of the plan.
    pub fn drawn(&self, seed: Seed) -> Cow<'_, Scenario> {
        if self.strategy != Strategy::File
            && let Some(generator) = self.generator_for(self.strategy.for_seed(seed))
        {
            // The measurement must not depend on the seed that happens to be first.
            generator.measure(self);
        }
        if self.strategy != Strategy::File && (self.plan.has_bounds() || self.plan.has_sequence()) {
            let mut unbounded = self.clone().without_sequence();
            unbounded.plan.remove_bounds();
            return Cow::Owned(unbounded.drawn(seed).into_owned());
        }
        if let Some(lenient) = self.with_time_to_recover().filter(|_| !self.runs_as_written(seed)) {
            return Cow::Owned(lenient.drawn(seed).into_owned());
        }
        if self.strategy != Strategy::File
            && let Some(config) = self.runtime.vary_config(&self.config, seed)
        {
            return Cow::Owned(Scenario { config, ..self.clone() }.drawn(seed).into_owned());
        }
        let strategy = if self.runs_as_written(seed) { Strategy::File } else { self.strategy.for_seed(seed) };
        if let Some(generator) = self.generator_for(strategy) {
            return Cow::Owned(generator.generate(self, seed));
        }
        let swarm = match (strategy, &self.swarm) {
            (Strategy::Auto, _) => return Cow::Owned(self.generate(seed)),
            (Strategy::File, None) => return Cow::Borrowed(self),
            // The serial orders of a race have no faults to compare with.
            _ if self.race().is_some() => {
                return Cow::Owned(Scenario { strategy: Strategy::File, swarm: None, ..self.clone() });
            }
            (Strategy::Swarm, None) => Some(Swarm::ALL),
            (_, swarm) => swarm.clone(),
        };
        let mut drawn = Scenario { strategy: Strategy::File, swarm: None, ..self.clone() };
        if strategy != Strategy::File {
            drawn.waive_availability();
        }
        if strategy == Strategy::Swarm {
            let mut rng = seed.stream("own faults");
            drawn.plan.faults.retain(|_| rng.below(2) == 0);
        }
        if strategy == Strategy::Aimed {
            drawn.plan.faults.clear();
            let swarm = swarm.unwrap_or(Swarm::ALL);
            drawn.config = self.draw_config(&swarm, &drawn.plan, seed);
            drawn.extend_bound(self);
            drawn.replace_plan(|plan, model, draw| {
                let mut faults = aimed(plan, model, seed, draw);
                faults.retain(|fault| swarm.faults.has(fault.kind.name));
                Plan { faults, ..plan.clone() }
            });
            return Cow::Owned(drawn);
        }
        if let Some(swarm) = swarm {
            drawn.config = self.draw_config(&swarm, &drawn.plan, seed);
            if strategy == Strategy::Swarm {
                drawn.extend_bound(self);
            }
            drawn.replace_plan(|plan, model, draw| swarm.plan(plan, model, seed, draw));
        }
        if strategy == Strategy::Pct {
            drawn.replace_plan(|plan, model, draw| {
                let faults = [&plan.faults[..], &priorities(plan, model, seed, draw)].concat();
                Plan { faults, ..plan.clone() }
            });
        }
        Cow::Owned(drawn)
    }

    /// Returns the back end's generator, if a seed with this strategy uses it.
    pub(crate) fn generator_for(&self, strategy: Strategy) -> Option<&'static dyn Generator> {
        self.generator.filter(|generator| generator.handles(self, strategy))
    }

    /// Returns the scenario with the default recovery bound, if its own is too short for generated
    /// faults: a few elections, or a single TCP retransmission, can exceed it.
    pub fn with_time_to_recover(&self) -> Option<Scenario> {
        let own = if self.protocol.hosted { self.plan.extend_to() } else { self.plan.recovery_bound(false) };
        let own = own.filter(|_| self.strategy != Strategy::File)?;
        let needed = self.fault_model().patience.times(ELECTIONS);
        (own < needed).then(|| {
            let mut lenient = self.clone();
            lenient.plan.set_extend_to(Some(self.runtime.recovery_bound().max(needed)));
            lenient
        })
    }

    /// Extends the bound after the heal if the parameters differ from those of `own`, for which it
    /// was written. A slower cluster may need as long to send a node the entries that it missed as
    /// it took to decide them.
    pub(super) fn extend_bound(&mut self, own: &Scenario) {
        let Some(heal) = &mut self.plan.heal else { return };
        if self.config != own.config && !own.plan.heals_at_end() {
            heal.within = heal.within + heal.at.since(Instant::ZERO);
            heal.extend_to = heal.extend_to.map(|bound| bound.max(heal.within));
            // Replicas get as much more time to converge after the clients have stopped.
            let quiet = self.plan.clients.until().map(|_| self.plan.duration + heal.at.since(Instant::ZERO));
            self.plan.duration = quiet.unwrap_or(self.plan.duration.max(heal.at.since(Instant::ZERO) + heal.within));
        }
    }

    /// Replaces the plan by the first drawn one that the protocol accepts. It may reject, for
    /// example, messages that are delayed for longer than its grace period. If it accepts none,
    /// adds those faults of the first that it accepts one by one.
    fn replace_plan(&mut self, draw: impl Fn(&Plan, &FaultModel, u32) -> Plan) {
        let model = self.fault_model();
        let fits = |plan: &Plan| self.misfits(&self.config, plan).is_empty();
        let with = |faults| Plan { faults, ..self.plan.clone() };
        self.plan = (0..DRAWS).map(|number| draw(&self.plan, &model, number)).find(fits).unwrap_or_else(|| {
            let mut drawn = draw(&self.plan, &model, 0).faults;
            drawn.retain(|fault| fits(&with(vec![fault.clone()])));
            Some(with(drawn)).filter(fits).unwrap_or_else(|| self.plan.clone())
        });
    }

    /// Draws the protocol's parameters. They must be valid together, and still tolerate the faults
    /// in the file.
    pub(super) fn draw_config(&self, swarm: &Swarm, plan: &Plan, seed: Seed) -> Args {
        let (protocol, config) = (self.protocol, &self.config);
        let own = protocol.tolerated_faults(config, plan);
        let draw = |draw| swarm.config(config, protocol.params, protocol.dials, seed, draw);
        let fits = |config: &Args| {
            self.admits_sample(config, plan)
                && protocol.tolerated_faults(config, plan).still_tolerates(&plan.faults, &own)
        };
        (0..DRAWS).map(draw).find(fits).unwrap_or_else(|| config.clone())
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use shaketable_sim::base::time::Span;

    use super::*;
    use crate::scenario::load::load;

    fn swarmed(text: &str) -> Scenario {
        let head = "protocol = \"raft\"\nnodes = 3\nduration = \"20s\"\nseeds = \"0..10\"\n";
        let scenario = load(Path::new("a.toml"), &format!("{head}{text}"), &crate::testing::shipped());
        Scenario { strategy: Strategy::Swarm, ..scenario.unwrap_or_else(|wrong| panic!("{wrong}")) }
    }

    fn reads(scenario: &Scenario) -> Vec<String> {
        (0..200).map(|seed| scenario.drawn(Seed(seed)).config.choice("read").to_owned()).collect()
    }

    #[test]
    fn a_mixed_search_is_each_of_the_others_by_turns() {
        let drawn =
            |strategy: Strategy| (0..400).filter(|&seed| Strategy::Mixed.for_seed(Seed(seed)) == strategy).count();
        let expected = [(Strategy::Pct, 200), (Strategy::File, 100), (Strategy::Swarm, 75), (Strategy::Aimed, 25)];
        for (strategy, seeds) in expected {
            assert!(drawn(strategy).abs_diff(seeds) < 30, "{strategy:?}: {}", drawn(strategy));
        }
        // A seed gives the same scenario as with the strategy that it draws.
        let scenario = |strategy| Scenario { strategy, ..swarmed("") };
        for seed in (0..40).map(Seed) {
            let [mixed, one] = [Strategy::Mixed, Strategy::Mixed.for_seed(seed)].map(scenario);
            let (mixed, one) = (mixed.drawn(seed), one.drawn(seed));
            assert_eq!(mixed.config, one.config);
            assert_eq!(format!("{:?}", mixed.plan), format!("{:?}", one.plan));
        }
    }

    #[test]
    fn no_parameter_is_drawn_that_does_not_bear_the_faults_of_the_file() {
        let leases = |scenario: &Scenario| reads(scenario).iter().filter(|read| *read == "lease").count();
        assert!(leases(&swarmed("")) > 20);
        // Half of all seeds leave the fault out and may draw leases.
        let jumps = swarmed("[[fault]]\nclock-jump = { node = \"n1\", by = \"1s\", at = \"1s\" }\n");
        for seed in (0..200).map(Seed) {
            let drawn = jumps.drawn(seed);
            let own = drawn.plan.faults.first().is_some_and(|fault| fault.written() == jumps.plan.faults[0].written());
            assert!(!own || drawn.config.choice("read") != "lease", "seed {seed}");
        }
    }

    #[test]
    fn no_plain_elections_are_drawn_where_a_leader_may_be_deaf_for_good() {
        let fault = |direction| {
            let isolate =
                format!("isolate = {{ node = \"n1\", direction = \"{direction}\", at = \"1s\", permanent = true }}");
            swarmed(&format!("[[fault]]\n{isolate}\n[heal]\nat = \"10s\"\nwithin = \"5s\"\n"))
        };
        let plain = |scenario: &Scenario| {
            let drawn = (0..200).map(|seed| scenario.drawn(Seed(seed)));
            let own = drawn.filter(|drawn| drawn.plan.faults.iter().any(|fault| fault.permanent && fault.is_one_way()));
            own.fold((0, 0), |(all, plain), drawn| {
                (all + 1, plain + u32::from(drawn.config.choice("elections") == "plain"))
            })
        };
        let (all, with_plain) = plain(&fault("in"));
        assert!(all > 50 && with_plain == 0, "{with_plain} of {all}");
        let both = fault("both");
        assert!((0..200).any(|seed| both.drawn(Seed(seed)).config.choice("elections") == "plain"));
    }

    #[test]
    fn a_bound_allows_for_what_the_file_does_not_know_of() {
        let heal = |text| {
            let scenario = swarmed(&format!("{text}[heal]\nat = \"10s\"\nwithin = \"5s\"\n"));
            let drawn: Vec<Plan> = (0..20).map(|seed| scenario.drawn(Seed(seed)).plan.clone()).collect();
            let own = (0..20).map(|seed| scenario.drawn(Seed(seed)).config == scenario.config);
            drawn.into_iter().zip(own).collect::<Vec<_>>()
        };
        for (plan, own) in heal("") {
            let within = plan.heal.map(|heal| heal.within);
            assert_eq!(within, Some(Span::secs(if own { 5 } else { 15 })));
            assert_eq!(plan.duration, Span::secs(if own { 20 } else { 25 }));
        }
    }

    #[test]
    fn a_bound_that_is_too_short_for_generated_faults_is_replaced() {
        let fault = "[[fault]]\ncrash = { node = \"n1\", at = \"1s\", for = \"1s\" }\n";
        let text = |timeout| {
            format!(
                "[raft]\nelection-timeout = [\"100ms\", \"{timeout}\"]\n{fault}[heal]\nat = \"10s\"\nwithin = \"5s\"\n"
            )
        };
        let bound = |timeout, strategy| {
            let scenario = Scenario { strategy, ..swarmed(&text(timeout)) };
            scenario.drawn(Seed(0)).plan.recovery_bound(false)
        };
        // Ten elections may take more than 5 s.
        assert_eq!(bound("501ms", Strategy::Pct), Some(Span::secs(60)));
        assert_eq!([bound("500ms", Strategy::Pct), bound("501ms", Strategy::File)], [Some(Span::secs(5)); 2]);
    }
}
