//! Finds and reports the tests whose result varies between seeds without any fault.

use shaketable_core::output::shell::quoted;
use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::cause::subject;
use shaketable_sim::base::rng::Seed;
use shaketable_text::command;
use shaketable_verdicts::suite::{Baseline, Status, Test};

use crate::explain::controls::Examination;
use crate::machine::suite::{Attempt, Observed};

/// The seeds that repeat a failed run without faults. The confirmation of a finding uses the same.
const OTHER_SEEDS: u64 = 3;

/// The seeds in which a test may show that it has failed by chance. Whatever its rate, it fails
/// in one run and in none of these with a probability below 5%.
const OBSTACLE_SEEDS: u64 = 8;

impl Examination<'_> {
    /// Returns the tests that fail in this run without faults, and pass with another seed.
    pub(super) fn flaky_tests(&mut self, attempt: &Attempt) -> Result<Vec<Test>, Cancelled> {
        let (start, titles, mut flaky) = (attempt.start(), attempt.titles(), Vec::new());
        let mut failed = Vec::from_iter(start.with_status(Status::Failed).iter().map(|test| attempt.titled(test)));
        failed.retain(|test| !test.is_unnamed());
        failed.extend(start.has_unreported_failure().then_some(Test::Whole));
        // A case is only about its own test, and a suite that hangs is too expensive to repeat.
        let rounds = if self.run_control.is_saved_case || attempt.expiry.is_some() { 0 } else { OTHER_SEEDS };
        for round in 1..=rounds {
            if failed.is_empty() {
                break;
            }
            let other = self.calm_attempt(Seed(self.setting.seed.0 ^ round))?;
            let passing = other.map_or_else(Vec::new, |other| other.start_by_titles(&titles).passing());
            flaky.extend(failed.extract_if(.., |test| passing.contains(test)));
        }
        Ok(flaky)
    }

    /// Reports and returns the tests that have failed in one of the `attempts` of this seed, and
    /// also fail without faults in another. `calm` is this seed without faults.
    pub(super) fn flaky_obstacles(
        &mut self,
        mut failed: Vec<Test>,
        attempts: [&Attempt; 2],
        calm: &Attempt,
    ) -> Result<Vec<Test>, Cancelled> {
        let (own, mut flaky) = (calm.start(), Vec::new());
        let titled = |test: &Test| attempts[1].titled(&attempts[0].titled(test));
        failed.retain(|test| *test != Test::Whole && !titled(test).is_unnamed());
        for round in 1..=OBSTACLE_SEEDS {
            if failed.is_empty() {
                break;
            }
            let seed = Seed(self.setting.seed.0 ^ round);
            let Some(other) = self.calm_attempt(seed)? else { continue };
            let start = other.start();
            let fails = |test: &mut Test| match titled(test) {
                title if title != *test => other.failures_titled(&title) > calm.failures_titled(&title),
                _ => start.with_status(Status::Failed).contains(&Baseline(&own).counterpart(test, &start)),
            };
            for test in failed.extract_if(.., fails) {
                self.report_flaky(&titled(&test), seed);
                flaky.push(test);
            }
        }
        Ok(flaky)
    }

    fn calm_attempt(&mut self, seed: Seed) -> Result<Option<Attempt>, Cancelled> {
        let outcome = self.execute_seed(self.baseline_plan(), self.args(), seed)?;
        Ok(Observed::of(&outcome.diagnosis).and_then(|observed| observed.attempts.first().cloned()))
    }

    /// Returns the statement that a test is flaky, and how to see its failure.
    pub(super) fn describe_flaky(&self, test: &Test, seed: Seed) -> (String, String) {
        let trace = command(&format!("trace {} --seed {seed} --full", quoted(&self.program.file)));
        (format!("{} is flaky: it fails without faults in seed {seed}", subject(test)), format!("`{trace}` replays it"))
    }

    pub(super) fn report_flaky(&mut self, test: &Test, seed: Seed) {
        let (reason, remedy) = self.describe_flaky(test, seed);
        self.report_exclusion("flaky-test", &reason, &remedy);
    }
}
