//! The patterns of a hunt that show the failure of a case.
//!
//! A case has the mildest faults that fail, so a raised threshold passes all its variations. The
//! measurement therefore also tries the patterns and crash sites of the nodes that it has hit. The
//! case records those that fail, and a fix must pass them too.

use std::ops::ControlFlow;
use std::sync::atomic::AtomicBool;

use shaketable_verdicts::fix::Variation;

use super::timing::postpone_heal;
use super::variations::Variations;
use crate::execution::parallel::WorkItem;
use crate::execution::run_once::Subject;
use crate::execution::runner::Runner;
use crate::output::terminal::tell;
use crate::runtime::executions::Purpose;
use crate::runtime::{Cancelled, Driver};
use crate::scenario::Scenario;
use crate::scenario::generator::{OPERATOR_COMMAND, Pattern, PatternQuery};

impl Variations<'_> {
    /// Returns the system of the case with the timeline and the workload of its origin.
    pub fn as_hunted(self) -> Scenario {
        let mut hunted = self.unshrunk(Variation::Shifted);
        if let Some(origin) = &self.recorded.standing.origin {
            let bound = hunted.plan.heal.and_then(|heal| heal.extend_to);
            (hunted.plan.duration, hunted.plan.heal) = (origin.plan.duration, origin.plan.heal);
            (hunted.script, hunted.freedom) = (origin.script.clone(), origin.freedom.clone());
            hunted.plan.clients.script.clone_from(&origin.plan.clients.script);
            if hunted.runtime.driver() == Driver::Clients && hunted.workload.name == origin.workload.name {
                // The workload comes with the checks that suit it.
                let (plan, of_origin) = (&mut hunted.plan, origin.plan.clone());
                (plan.clients, plan.check.history) = (of_origin.clients, of_origin.check.history);
                plan.check.disabled = of_origin.check.disabled;
                plan.check.beyond_assumptions = of_origin.check.beyond_assumptions;
                plan.check.leader_changes = of_origin.check.leader_changes;
                (plan.limits.storm, plan.limits.long_runs) = (of_origin.limits.storm, of_origin.limits.long_runs);
                plan.remove_bounds();
            } else {
                hunted.plan.set_extend_to(bound);
            }
        }
        hunted.plan.faults.retain(|fault| fault.kind.name == OPERATOR_COMMAND);
        // A scenario that has been shortened must not weaken the patterns.
        if let Some(window) = self.recorded.pattern_window.filter(|window| *window > hunted.fault_window()) {
            hunted = hunted.generator.map(|it| it.with_fault_window(&hunted, window)).unwrap_or(hunted);
            // That does not move a stated heal.
            let shortfall = window - hunted.fault_window();
            postpone_heal(&mut hunted, shortfall);
        }
        hunted
    }

    /// Returns the patterns that the present build has for the case.
    pub(super) fn patterns(self, runner: Runner<'_>) -> Result<Vec<Pattern>, Cancelled> {
        let Some(generator) = self.case.generator.filter(|_| !self.is_at_request() && !self.exceeds_bound()) else {
            return Ok(Vec::new());
        };
        let (case, seed, has_fault_at_site) = (self.case, self.seed(0), self.fault_at_site().is_some());
        let execute = &|scenario: &Scenario| runner.outcome(Subject::own(scenario), seed, Purpose::Variation);
        generator.patterns(PatternQuery { case, hunted: self.as_hunted(), seed, has_fault_at_site, execute })
    }

    /// Returns the present patterns that a fix must pass. If a recorded one is gone, its service or
    /// its file may have been renamed, so all patterns of its family take its place.
    pub(super) fn required_patterns(self, runner: Runner<'_>) -> Result<Vec<Pattern>, Cancelled> {
        let recorded = &self.recorded.patterns;
        let mut present = if recorded.is_empty() { Vec::new() } else { self.patterns(runner)? };
        let Some(generator) = self.case.generator else { return Ok(present) };
        let gone = recorded.iter().filter(|name| present.iter().all(|(other, _)| other != *name));
        let families = Vec::from_iter(gone.map(|name| generator.family(name)));
        present.retain(|(name, _)| recorded.contains(name) || families.contains(&generator.family(name)));
        Ok(present)
    }

    /// Returns the names of the patterns that have the recorded failure, from at most `limit` runs.
    pub fn failing_patterns(self, limit: u64, runner: Runner<'_>) -> Vec<String> {
        let patterns = self.patterns(runner).unwrap_or_default();
        let (mut failing, mut tried) = (Vec::new(), 0);
        let work = |item: WorkItem| {
            let (name, scenario) = &patterns[item.place as usize];
            let run = runner.outcome(Subject::own(scenario), self.seed(0), Purpose::Variation)?;
            Ok(self.is_reproduced_by(&run.into()).then(|| name.clone()))
        };
        runner.in_order(&[limit.min(patterns.len() as u64)], &AtomicBool::new(false), work, |_, name| {
            tried += 1;
            failing.extend(name);
            ControlFlow::Continue(())
        });
        if !patterns.is_empty() {
            let untried = patterns.len() - tried;
            let rest = if untried == 0 { String::new() } else { format!("; {untried} more need a larger `--runs`") };
            tell(&format!("  patterns {} of {tried} failed{rest}\n", failing.len()));
        }
        failing
    }
}
