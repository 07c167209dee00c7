//! The CI checks: regression cases, scenarios over their own seeds, then fresh seeds.
//!
//! Fresh seeds are derived from a text, such as the hash of a commit. So every change gets seeds
//! that no earlier change has had, and the same change always gets the same ones. Without a time
//! limit, the result depends only on the arguments; with one, only the number of fresh seeds
//! depends on time.

use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::check::Abort;
use shaketable_sim::check::CheckKind;
use shaketable_text::{Checklist, Ci, CutShort, Examined, Fresh, Tested};

use crate::cases::regress::replay_all;
use crate::execution::audit::Audit;
use crate::guard;
use crate::scenario::checks::checklist;
use crate::scenario::{Expected, Scenario};
use crate::sweep::Done;
use crate::sweep::case_store::Cases;
use crate::sweep::counts::Part;
use crate::sweep::{Choice, Task, add_figures, count};
use properties::with_violated;

pub mod properties;

/// Fresh seeds of each scenario in one round, if a time limit decides how many rounds there are.
const ROUND: u64 = 20;

/// First fresh seed. It is higher than the seeds that people write, so that fresh seeds are rarely
/// those of a file.
const FRESH: u64 = 1_000_000_000;

/// Number of first seeds to choose from. Seeds stay short, because people copy them.
const FIRST_SEEDS: u64 = 1_000_000_000_000;

/// Options of the CI checks.
pub struct Options<'a> {
    /// Number of seeds to run in parallel.
    pub threads: NonZeroUsize,
    /// When to stop. `None` for no limit.
    pub deadline: Option<Instant>,
    /// Fresh seeds to run. `None` for none.
    pub fresh: Option<FreshSeeds<'a>>,
    /// Set when the user interrupts the program.
    pub interrupt: &'a AtomicBool,
}

/// Which fresh seeds to run.
#[derive(Clone, Copy)]
pub struct FreshSeeds<'a> {
    /// Text that they are derived from.
    pub from: &'a str,
    /// Maximum number for each scenario. `None` for as many as there is time for, or without a time
    /// limit for as many as the scenario has of its own.
    pub most: Option<u64>,
}

/// The state of the checks, which may be cut short.
struct Work<'a, 'o> {
    options: &'o Options<'a>,
    /// Set when time is up, or when the user interrupts the program.
    stop: AtomicBool,
    /// Number of seeds that have run.
    before: u64,
}

/// Runs all CI checks. Calls `watch` after each seed. The checklist has the figures of the
/// scenarios' own seeds.
pub fn ci(
    scenarios: &[Scenario],
    options: &Options<'_>,
    cases: &mut Cases,
    mut watch: impl FnMut(Done),
) -> (Ci, Checklist) {
    let (kept, others): (Vec<&Scenario>, Vec<&Scenario>) =
        scenarios.iter().partition(|scenario| scenario.recorded.is_some());
    let mut work = Work { options, stop: AtomicBool::new(false), before: 0 };
    let regressions = replay_all(&kept, options.threads, &work.stop, |_| work.update_stop());
    let tasks: Vec<Task<'_>> = others.iter().map(|scenario| Task::new(scenario, &Choice::File)).collect();
    let (own, parts) = work.run(&tasks, cases, &mut watch);
    cases.settle(&told(own.iter()));
    // Fresh seeds are for scenarios that should pass. Planted bugs have only their own seeds.
    let right: Vec<Scenario> = others
        .into_iter()
        .filter(|scenario| matches!(scenario.expect.verdict, Expected::Pass))
        .map(without_reach)
        .collect();
    let done = work.cut_short().is_none();
    let audit = Audit::new(right.iter());
    let fresh = options.fresh.filter(|_| done).map(|wanted| work.fresh(&right, wanted, &own, cases, &mut watch));
    // A mismatch in one sweep also discredits the restored runs of the earlier ones. Without time
    // to repeat them, the checks are cut short.
    let is_discredited = audit.has_failed();
    if is_discredited && work.cut_short().is_none() {
        return ci(scenarios, options, cases, watch);
    }
    let cut_short = match work.cut_short() {
        // More fresh seeds could always run, so a lack of time for them does not cut the checks
        // short.
        Some(CutShort::Time) if done && !is_discredited => None,
        other => other,
    };
    let mut checklist = checklist(scenarios);
    add_figures(&parts, &mut checklist);
    (Ci { version: env!("CARGO_PKG_VERSION").to_owned(), own, regressions, fresh, cut_short }, checklist)
}

/// Removes the coverage goals from a scenario: they hold for the file's own seeds only.
fn without_reach(scenario: &Scenario) -> Scenario {
    let mut scenario = scenario.clone();
    scenario.expect.reach.clear();
    scenario.expect.requires_evidence = false;
    scenario
}

impl Work<'_, '_> {
    /// Returns why the checks must stop, if they must.
    fn cut_short(&self) -> Option<CutShort> {
        if self.options.interrupt.load(Ordering::Relaxed) {
            Some(CutShort::Interrupt)
        } else {
            self.options.deadline.filter(|deadline| guard::is_past(*deadline)).map(|_| CutShort::Time)
        }
    }

    /// Sets `stop` if the checks must stop.
    fn update_stop(&self) {
        self.stop.store(self.cut_short().is_some(), Ordering::Relaxed);
    }

    fn run(
        &mut self,
        tasks: &[Task<'_>],
        cases: &mut Cases,
        watch: &mut impl FnMut(Done),
    ) -> (Vec<Examined>, Vec<Part>) {
        self.update_stop();
        let mut ran = 0;
        let swept = count(tasks, self.options.threads, &self.stop, cases, |done| {
            ran = done.seeds;
            watch(Done { seeds: self.before + done.seeds, ..done });
            self.update_stop();
        });
        self.before += ran;
        let parts = swept.parts.clone();
        let examined = |((task, part), tested): ((&Task<'_>, &Part), Tested)| Examined {
            properties: with_violated(&part.terms, &task.scenario.text, &tested),
            tested,
        };
        (tasks.iter().zip(&parts).zip(swept.judge(cases).scenarios).map(examined).collect(), parts)
    }

    /// Runs fresh seeds. If there is a time limit, they run in rounds, so that each scenario gets
    /// its share of the time.
    fn fresh(
        &mut self,
        right: &[Scenario],
        wanted: FreshSeeds<'_>,
        own: &[Examined],
        cases: &mut Cases,
        watch: &mut impl FnMut(Done),
    ) -> Fresh {
        let mut fresh = Fresh { from: wanted.from.to_owned(), scenarios: Vec::new() };
        let as_many = |scenario: &Scenario| scenario.seeds.end - scenario.seeds.start;
        let most = |scenario: &Scenario| match (wanted.most, self.options.deadline) {
            (Some(most), _) => most,
            (None, Some(_)) => FIRST_SEEDS,
            (None, None) => as_many(scenario),
        };
        let mut left: Vec<(&Scenario, Range<u64>)> = right
            .iter()
            .filter(|scenario| !has_run_away(scenario, own))
            .map(|scenario| (scenario, fresh_seeds(wanted.from, most(scenario), &scenario.seeds)))
            .collect();
        let round = if self.options.deadline.is_some() { ROUND } else { u64::MAX };
        while !left.is_empty() && self.cut_short().is_none() {
            let mut tasks = Vec::new();
            for (scenario, seeds) in &mut left {
                let end = seeds.end.min(seeds.start.saturating_add(round));
                tasks.push(Task::new(scenario, &Choice::Range(seeds.start..end)));
                seeds.start = end;
            }
            fresh.add(self.run(&tasks, cases, watch).0);
            left.retain(|(scenario, seeds)| !seeds.is_empty() && !has_run_away(scenario, &fresh.scenarios));
            // If two rounds have found the same violation, report one of its runs.
            cases.settle(&told(own.iter().chain(&fresh.scenarios)));
        }
        fresh
    }
}

/// Returns whether a run of the scenario has run away. Further seeds would take seconds each.
fn has_run_away(scenario: &Scenario, examined: &[Examined]) -> bool {
    let name = scenario.path.display().to_string();
    examined.iter().map(|examined| &examined.tested).filter(|tested| tested.name == name).any(|tested| {
        tested.violations.iter().any(|found| found.signature.starts_with(CheckKind::Runaway.name()))
            || tested.inconclusive.as_ref().is_some_and(|notice| notice.abort == Some(Abort::OutOfMemory))
    })
}

/// Returns the commands that reproduce the violations.
fn told<'a>(examined: impl Iterator<Item = &'a Examined>) -> Vec<&'a str> {
    let commands = |Examined { tested, .. }: &'a Examined| {
        let excess = tested.excess.iter().map(|excess| excess.reproduce.as_str());
        tested.violations.iter().map(|found| found.example.reproduce.as_str()).chain(excess)
    };
    examined.flat_map(commands).collect()
}

/// Derives this many seeds from a text. None of them is among the scenario's own.
fn fresh_seeds(from: &str, count: u64, own: &Range<u64>) -> Range<u64> {
    let first = FRESH + digest_of(&from) % FIRST_SEEDS;
    let seeds = first..first + count;
    let overlap = seeds.start < own.end && own.start < seeds.end;
    match own.end.checked_add(count) {
        Some(end) if overlap => own.end..end,
        // Own seeds that reach up to the last possible one leave room below them.
        None if overlap => own.start.saturating_sub(count)..own.start,
        _ => seeds,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fresh_seeds_follow_from_their_text_and_are_none_of_the_files_own() {
        let seeds = fresh_seeds("0123abc", 500, &(0..200));
        assert_eq!(seeds, fresh_seeds("0123abc", 500, &(0..200)));
        assert_ne!(seeds, fresh_seeds("0123abd", 500, &(0..200)));
        assert!(seeds.end - seeds.start == 500 && seeds.start >= FRESH);
        for own in [seeds.start..seeds.end, seeds.start + 499..seeds.end + 9, 0..seeds.start + 1, 7..u64::MAX] {
            let others = fresh_seeds("0123abc", 500, &own);
            let apart = others.end <= own.start || own.end <= others.start;
            assert!(apart, "{others:?} are among {own:?}");
        }
        assert_eq!(fresh_seeds("0123abc", 500, &(0..seeds.start)), seeds, "a range that ends before them is no matter");
    }
}
