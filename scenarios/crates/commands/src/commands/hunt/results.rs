//! Converts the state of a hunt into the values of its report.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use shaketable_core::execution::reproduce::from_seed;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::Runner;
use shaketable_core::input::selection::Selection;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::scenario::{Scenario, Strategy};
use shaketable_core::sweep::case_store::{Cases, Exhibit, MOST_DRAWN};
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::base::time::Span;
use shaketable_sim::result::remark::Remark;
use shaketable_text::{Canary, HuntFinding, Hunted, HuntedScenario, Nondeterminism, Side, command};

use crate::search::hunt::{self, Clock, Evidence, OpenGuides, State};

/// The time for pages after an interrupt. Those of programs are then written only from the cache.
const PAGES_AFTER_INTERRUPT: Duration = Duration::from_secs(1);

/// Writes a page for each unexpected violation, up to the limit. Returns the paths of the pages.
pub(super) fn write_pages(
    runner: Runner<'_>,
    cases: &mut Cases,
    state: &State,
    strategy: Strategy,
) -> Vec<Option<String>> {
    let (mut left, began) = (MOST_DRAWN, Instant::now());
    let page = |find: &hunt::Find| {
        if runner.is_interrupted() && began.elapsed() > PAGES_AFTER_INTERRUPT {
            return None;
        }
        left = left.checked_sub(usize::from(!find.expected))?;
        let (path, strategy) = match &find.kept.evidence {
            Evidence::Case(name) => (cases.folder.join(name), Strategy::File),
            Evidence::Seed(scenario) => (PathBuf::from(scenario), strategy),
        };
        let kept = Exhibit { side: Side::Own, signature: &find.signature, seed: find.kept.seed, reproduce: None };
        if find.expected { None } else { cases.draw_one(runner, &path, strategy, &kept) }
    };
    state.finds.iter().map(page).collect()
}

pub(super) fn span(time: Duration) -> Span {
    Span::nanos(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX))
}

/// `threads` is given if the time for the rest of a list should be estimated.
pub(super) fn grounds(
    scenarios: &[Scenario],
    state: &State,
    guides: &OpenGuides<'_>,
    clocks: &[Clock],
    stopped_shards: &[Shard],
    threads: Option<NonZeroUsize>,
) -> Vec<HuntedScenario> {
    let ground = |(index, scenario): (usize, &Scenario)| {
        let (lane, clock) = (&state.lanes[index], clocks[index]);
        let subject = Subject { scenario, side: Side::Own };
        let wavering = |wavering: &hunt::Nondeterminism| Nondeterminism {
            seeds: wavering.runs,
            first: wavering.first,
            split: wavering.split.clone(),
            reproduce: from_seed(&scenario.path, scenario.strategy, Side::Own, wavering.first),
        };
        let mut report = HuntedScenario {
            name: scenario.path.display().to_string(),
            protocol: subject.protocol(),
            runs: lane.runs,
            finding: lane.finding,
            completed: lane.completed,
            simulated: Span::nanos(lane.simulated),
            coverage: lane.judged_coverage(scenario),
            states: Vec::new(),
            timed: clock.runs,
            busy: span(clock.busy),
            exceeded: lane.exceeded.clone(),
            excess: lane.excess.clone(),
            inconclusive: lane.judged_inconclusive(),
            wavering: lane.wavering.as_ref().map(wavering),
            crash_sites: None,
            patterns: Vec::new(),
        };
        if let Some(guide) = &guides[index] {
            guide.add_progress(lane, run_time(scenario, clock, threads), &mut report);
        }
        for shard in stopped_shards {
            let reason = format!("shard {shard} was stopped before the end of its budget");
            let gap = Remark::decisive_gap("unfinished-shard", &reason, "resume it, and merge again");
            gap.add_to(&mut report.coverage);
        }
        report
    };
    scenarios.iter().enumerate().map(ground).collect()
}

/// Withdraws the verdict of a scenario whose runs have tested an earlier build than its sources.
pub(super) fn check_images(hunted: &mut HuntedScenario, scenario: &Scenario, first: u64, tables: &Tables) {
    let Some(backend) = tables.backend.filter(|_| scenario.protocol.hosted) else { return };
    let selection = Selection::of(&scenario.path);
    let text = std::fs::read_to_string(&selection.file).ok();
    if let Some(why) = text.and_then(|text| backend.warn_of_old_builds(&selection, &text, tables)) {
        hunted.inconclusive.get_or_insert(shaketable_text::Notice::new(hunted.runs, first, why));
    }
}

/// Returns the wall time that a further run will take, if that is known.
fn run_time(scenario: &Scenario, clock: Clock, threads: Option<NonZeroUsize>) -> Option<Duration> {
    // The run of a suite without faults has no controls, and so predicts too little.
    let is_timed = clock.runs > u64::from(scenario.has_suite());
    Some(clock.mean() / u32::try_from(threads?.get()).ok().filter(|_| is_timed)?)
}

/// Adds the progress through the lists of all scenarios.
pub(super) fn add_lists(
    hunted: &mut Hunted,
    scenarios: &[Scenario],
    guides: &OpenGuides<'_>,
    shard: Shard,
    (clocks, threads): (&[Clock], Option<NonZeroUsize>),
) {
    let mut time = Some(Duration::ZERO);
    for ((scenario, guide), clock) in scenarios.iter().zip(guides).zip(clocks) {
        let runs = guide.as_ref().map_or(0, |guide| guide.remaining_runs(shard));
        hunted.lists.extend(guide.iter().flat_map(|guide| guide.lists().into_iter().chain(guide.stalls())));
        hunted.remaining_runs += runs;
        let own = || run_time(scenario, *clock, threads)?.checked_mul(runs.try_into().ok()?);
        time = time.and_then(|sum| sum.checked_add(own()?));
    }
    hunted.remaining_time = time.map(span);
}

/// Returns the canaries of the protocols that have been run.
pub(super) fn canaries(scenarios: &[Scenario], state: &State) -> Vec<Canary> {
    let hunted = |protocol: &str| {
        let mut lanes = scenarios.iter().zip(&state.lanes);
        lanes.any(|(scenario, lane)| {
            hunt::takes_canaries(scenario) && scenario.protocol.name == protocol && lane.runs > 0
        })
    };
    state.canaries.iter().filter(|canary| hunted(&canary.protocol)).cloned().collect()
}

/// Returns the command line that applies a command to the saved run.
fn command_for(name: &str, find: &hunt::Find, folder: &Path, strategy: Strategy) -> String {
    let (file, seed): (PathBuf, String) = match &find.kept.evidence {
        Evidence::Case(name) => (folder.join(name), String::new()),
        Evidence::Seed(scenario) => {
            (PathBuf::from(scenario), format!(" --seed {}{}", find.kept.seed, strategy.option()))
        }
    };
    command(&format!("{name} {}{seed}", Selection::of(&file).arguments()))
}

pub(super) fn prey(find: &hunt::Find, folder: &Path, strategy: Strategy, page: Option<String>) -> HuntFinding {
    let command = |name: &str| command_for(name, find, folder, strategy);
    HuntFinding {
        protocol: find.protocol.clone(),
        signature: find.signature.clone(),
        expected: find.expected,
        // Its first run is not counted until its faults are removed.
        runs: find.runs.max(u64::from(find.first.is_some())),
        first: find.first.clone(),
        seed: find.kept.seed,
        events: find.kept.events,
        reproduce: command("replay"),
        shrink: command("shrink"),
        page,
        cause: find.cause.clone(),
        summary: find.kept.summary.clone(),
        faults: find.kept.faults.clone(),
        trial: find.kept.trial.clone(),
        blame: command("blame"),
        known: None,
    }
}
