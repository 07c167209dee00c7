//! `shaketable hunt`: searches for failures within a budget, and resumes where it stopped.

use std::io;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use clap::Args;
use shaketable_reports::{
    Canary, Exit, First, HuntFinding, Hunted, HuntedScenario, Nondeterminism, Notice, Side, Split, Style, command,
    counted, grouped, hunted_text_with,
};
use shaketable_sim::time::Span;

use super::function_coverage::FunctionCoverage;
use super::{fresh, refuse};
use crate::cases::case_format;
use crate::cli::number::{number, number_in};
use crate::cli::{Format, Look, Search};
use crate::execution::reproduce::from_seed;
use crate::execution::run_once::Subject;
use crate::guard::{self, interrupt};
use crate::input::selection::{ComposeOptions, Selection};
use crate::output::progress::Progress;
use crate::output::report_file::Report;
use crate::output::terminal::{print, stderr_style, stdout_style, tell};
use crate::registry::DefaultSearch;
use crate::scenario::files::read_all;
use crate::scenario::load::is_compose;
use crate::scenario::tables::Tables;
use crate::scenario::{Scenario, Strategy};
use crate::search::hunt::{self, Budget, Clock, Earlier, Evidence, Hunt, Identity, State, Store, Unreached, recall};
use crate::sweep::case_store::{Cases, Exhibit, MOST_DRAWN};
use crate::sweep::parallel::threads;
use crate::triage::{Baseline, Collector};

#[derive(Args, Debug)]
pub(crate) struct HuntArgs {
    /// Scenario files, or directories that contain them
    #[arg(default_value = "scenarios", value_name = "FILE|DIR")]
    #[cfg_attr(feature = "programs", arg(default_value_if("bin", clap::builder::ArgPredicate::IsPresent, None)))]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    pub(crate) paths: Vec<PathBuf>,

    /// Stop after this time, such as `8h`
    ///
    /// `--for` or `--runs` is required, except for Compose files: they default to 10 minutes.
    #[arg(long = "for", value_name = "TIME")]
    pub(crate) lasting: Option<Span>,

    /// Stop after this many runs, including those completed before resuming
    #[arg(long, value_parser = number::<u64>, value_name = "N")]
    pub(crate) runs: Option<u64>,

    /// Fault generation strategy [default: auto if a scenario omits `nodes` or `duration`, guided
    /// if all scenarios run programs, otherwise mixed]
    #[arg(long, value_enum, value_name = "HOW")]
    pub(crate) strategy: Option<Search>,

    /// First seed, such as `0` [default: a random one]
    #[arg(long, value_parser = number_in::<u64>(0..=FROM_MAX), value_name = "SEED")]
    pub(crate) from: Option<u64>,

    /// Number of parallel runs [default: one per core]
    ///
    /// Does not affect what a given number of runs finds.
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    pub(crate) jobs: Option<NonZeroUsize>,

    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    /// Output directory for the cases found [default: one per hunt in `shaketable-out`]
    ///
    /// It also stores the state that is needed to resume the hunt.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    #[command(flatten)]
    pub(crate) report: Report,

    #[command(flatten)]
    pub(crate) baseline: Baseline,

    #[command(flatten)]
    pub(crate) functions: FunctionCoverage,

    #[cfg(feature = "programs")]
    #[command(flatten)]
    pub(crate) maelstrom: crate::cli::maelstrom::MaelstromTest,

    #[command(flatten)]
    pub(crate) compose: ComposeOptions,
}

impl HuntArgs {
    fn has_budget(&self) -> bool {
        self.lasting.is_some() || self.runs.is_some()
    }

    /// Returns the usage error for a missing budget. Compose files need none.
    pub(super) fn missing_budget(&self) -> Option<String> {
        const BUDGET: &str = "<--for <TIME>|--runs <N>>";
        let has_default = !self.paths.is_empty()
            && self.paths.iter().all(|path| is_compose(&Selection::of(path).file, "") && !path.is_dir());
        (!self.has_budget() && !has_default).then(|| {
            format!(
                "error: the following required arguments were not provided:\n  {BUDGET}\n\n\
                 Usage: {} {BUDGET} <FILE|DIR>...\n\nFor more information, try '--help'.\n",
                command("hunt")
            )
        })
    }
}

/// The duration of a hunt of Compose files without a budget.
const COMPOSE_MINUTES: u64 = 10;

/// Highest first seed. More seeds can follow it than anybody will ever run.
const FROM_MAX: u64 = 1 << 62;

/// Folder for the folders of hunts, unless `--out` names another one.
const OUT: &str = "shaketable-out";

/// Runs a hunt, and prints the results.
///
/// # Errors
/// If the report cannot be printed.
pub(super) fn hunt(args: &HuntArgs, look: &Look, tables: Tables) -> io::Result<Exit> {
    let mut scenarios = match read_all(&args.paths, &tables, stderr_style(look.color) == Style::Color) {
        Ok(scenarios) => scenarios,
        Err(trouble) => return Ok(refuse(&trouble)),
    };
    if !args.report.can_be_written() || !args.functions.start(&scenarios) {
        return Ok(Exit::Usage);
    }
    let prefers_guided = |scenario: &Scenario| scenario.protocol.policy.search == DefaultSearch::Guided;
    let default = if scenarios.iter().all(prefers_guided) {
        Search::Guided
    } else if scenarios.iter().any(|scenario| scenario.freedom.is_minimal()) {
        Search::Drawn(Strategy::Auto)
    } else {
        Search::default()
    };
    let search = args.strategy.unwrap_or(default);
    for scenario in &mut scenarios {
        let is_dense = search == Search::Guided && scenario.has_dense_faults();
        scenario.strategy = if is_dense { Strategy::Auto } else { search.strategy() };
        scenario.runtime.track_inputs();
    }
    let identity = Identity::new(&scenarios, &search.name());
    let folder = args.out.clone().unwrap_or_else(|| Path::new(OUT).join(identity.name()));
    let collector = match Collector::new((&args.report, &args.baseline), &folder, tables, look.quiet) {
        Ok(collector) => collector,
        Err(error) => return Ok(refuse(&error)),
    };
    let (store, earlier) = match Store::open(&folder, identity, args.from, || fresh(1).start) {
        Ok(opened) => opened,
        Err(why) => {
            tell(&why);
            return Ok(Exit::Usage);
        }
    };
    let mut state = resume(earlier, &scenarios, look);
    for trouble in recall(&mut state, &scenarios, &store, &tables) {
        tell(&format!("warning: {trouble}\n"));
    }
    if !look.quiet {
        let before = counted(state.runs(), "run");
        tell(&format!("hunting from seed {} in {}, {before} already completed\n", store.base, folder.display()));
    }
    let mut cases = Cases::new(&folder, case_format::render, tables);
    let stop = interrupt::handle();
    let began = Instant::now();
    if !args.has_budget() && !look.quiet {
        tell(&format!("note: hunting for {COMPOSE_MINUTES} minutes; set another budget with `--for` or `--runs`\n"));
    }
    let lasting = if args.has_budget() { args.lasting } else { Some(Span::secs(60 * COMPOSE_MINUTES)) };
    let lasting = lasting.map(|lasting| Duration::from_nanos(lasting.as_nanos()));
    let budget =
        Budget { runs: args.runs, deadline: lasting.and_then(guard::deadline), threads: threads(args.jobs), stop };
    let mut hunt = Hunt::new(&scenarios, &cases, &store, state, search == Search::Guided);
    let mut progress = Progress::lines(look.progress, look.quiet);
    let executions = || scenarios.iter().find_map(|scenario| scenario.runtime.executions());
    let (before, executed) = (hunt.runs(), executions());
    let kept = hunt.run(&budget, |state| progress.say(|elapsed| progress_line(state, before, elapsed, lasting)));
    progress.finish();
    for trouble in &hunt.troubles {
        tell(&format!("warning: {trouble}\n"));
    }
    let (yields, branches) = (hunt.yields.json(), hunt.branches());
    let (state, clocks) = hunt.done();
    if let Some(changes) = state.changes(&scenarios) {
        tell(&format!(
            "warning: the tested system changed during the hunt ({changes}); hunt again to test the new one\n"
        ));
    }
    let pages = write_pages(&mut cases, &state, search.strategy());
    for trouble in &cases.troubles {
        tell(&format!("warning: {trouble}\n"));
    }
    let done = Hunted {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        strategy: search.name(),
        base: store.base,
        folder: folder.display().to_string(),
        interrupted: stop.load(Ordering::Relaxed),
        elapsed: span(began.elapsed()),
        grounds: grounds(&scenarios, &state, &clocks),
        canaries: canaries(&scenarios, &state),
        prey: state.finds.iter().zip(pages).map(|(find, page)| prey(find, &folder, search.strategy(), page)).collect(),
    };
    let causes: Vec<&str> = state.finds.iter().map(|find| find.cause.as_str()).collect();
    let document = || done.document_with(&causes, Some(&collector.hunt(&done, &state, &scenarios, &branches)));
    let written = args.report.write(document) & args.functions.write();
    let generated = scenarios.iter().zip(&state.lanes).filter(|(scenario, _)| scenario.samples_mechanisms());
    let unreached: Vec<Unreached> = generated.map(|(scenario, lane)| Unreached::new(scenario, lane)).collect();
    print(&match args.format {
        Format::Human => {
            let mut text = hunted_text_with(&done, &causes, stdout_style(look.color));
            // The last paragraph has the canaries and the result.
            let last = text.rfind("\n\n").map_or(0, |index| index + 2);
            text.insert_str(last, &unreached.iter().map(Unreached::text).collect::<String>());
            text
        }
        Format::Json => {
            let mut json = done.json_with(&causes);
            if let Some((now, before)) = executions().zip(executed) {
                json["speed"]["executions"] = (now - before).into();
            }
            if !unreached.is_empty() {
                json["unreached"] = unreached.iter().map(Unreached::json).collect();
                json["speed"]["mechanisms"] = yields;
            }
            format!("{json:#}\n")
        }
    })?;
    // Print the findings first: they matter more than the state to resume from.
    let kept = kept.map_err(|error| {
        tell(&format!("error: cannot save the hunt's progress in {}: {error}\n", folder.display()));
    });
    Ok(if kept.is_ok() && written { done.exit() } else { done.exit().or(Exit::Usage) })
}

/// Returns the state to continue from. Runs of another build or system say nothing about this one.
fn resume(earlier: Earlier, scenarios: &[Scenario], look: &Look) -> State {
    let reason = match earlier {
        Earlier::Nothing => return State::new(scenarios),
        Earlier::OtherBuild => {
            "this hunt was started by a different build of the simulator or the tested system, so it".to_owned()
        }
        Earlier::So(state) => match state.changes(scenarios) {
            Some(changes) => format!("the tested system has changed ({changes}), so the hunt"),
            None => return state.of(scenarios),
        },
    };
    if !look.quiet {
        tell(&format!("{reason} restarts from scratch; its saved cases are checked again\n"));
    }
    State::new(scenarios)
}

/// Writes a page for each unexpected violation, up to the limit. Returns the paths of the pages.
fn write_pages(cases: &mut Cases, state: &State, strategy: Strategy) -> Vec<Option<String>> {
    let mut left = MOST_DRAWN;
    let page = |find: &hunt::Find| {
        left = left.checked_sub(usize::from(!find.expected))?;
        let (path, strategy) = match &find.kept.evidence {
            Evidence::Case(name) => (cases.folder.join(name), Strategy::File),
            Evidence::Seed(scenario) => (PathBuf::from(scenario), strategy),
        };
        let kept = Exhibit { side: Side::Own, signature: &find.signature, seed: find.kept.seed, reproduce: None };
        if find.expected { None } else { cases.draw_one(&path, strategy, &kept) }
    };
    state.finds.iter().map(page).collect()
}

fn span(time: Duration) -> Span {
    Span::nanos(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX))
}

/// Describes the progress, for people who wait.
fn progress_line(state: &State, before: u64, elapsed: Duration, lasting: Option<Duration>) -> String {
    let rate = match u128::from(state.runs() - before) * 1_000_000 / elapsed.as_millis().max(1) {
        thousandths @ 1..1_000 => format!("0.{thousandths:03}"),
        thousandths => grouped(u64::try_from(thousandths / 1_000).unwrap_or(u64::MAX)),
    };
    let found = state.finds.iter().filter(|find| !find.expected).count() as u64;
    let blind = state.canaries.iter().any(|canary| canary.found.is_none() && canary.runs > 0);
    let canary = if blind { ", canary not found yet" } else { "" };
    let left = lasting
        .map_or(String::new(), |lasting| format!(", {} left", Span::secs(lasting.saturating_sub(elapsed).as_secs())));
    format!("{}, {rate} per second, {} found{canary}{left}", counted(state.runs(), "run"), counted(found, "failure"))
}

fn grounds(scenarios: &[Scenario], state: &State, clocks: &[Clock]) -> Vec<HuntedScenario> {
    let ground = |((scenario, lane), clock): ((&Scenario, &hunt::Lane), &Clock)| {
        let subject = Subject { scenario, side: Side::Own };
        let notice = |doubt: &Option<hunt::Doubt>| {
            doubt.as_ref().map(|doubt| Notice { seeds: doubt.runs, first: doubt.first, why: doubt.why.clone() })
        };
        let wavering = |wavering: &hunt::Nondeterminism| Nondeterminism {
            seeds: wavering.runs,
            first: wavering.first,
            split: match wavering.split.clone() {
                hunt::Split::Event(event, first, second) => Split::Event { event, first, second },
                hunt::Split::Hidden(lines) => Split::Hidden { lines },
            },
            reproduce: from_seed(&scenario.path, scenario.strategy, Side::Own, wavering.first),
        };
        HuntedScenario {
            name: scenario.path.display().to_string(),
            protocol: subject.protocol(),
            runs: lane.runs,
            finding: lane.finding,
            completed: lane.completed,
            simulated: Span::nanos(lane.simulated),
            coverage: lane.judged_coverage(scenario, state.runs()),
            states: lane.trail.growth(),
            timed: clock.runs,
            busy: span(clock.busy),
            exceeded: notice(&lane.exceeded),
            inconclusive: notice(&lane.inconclusive),
            wavering: lane.wavering.as_ref().map(wavering),
        }
    };
    scenarios.iter().zip(&state.lanes).zip(clocks).map(ground).collect()
}

/// Returns the canaries of the protocols that have been run.
fn canaries(scenarios: &[Scenario], state: &State) -> Vec<Canary> {
    let hunted = |protocol: &str| {
        let mut lanes = scenarios.iter().zip(&state.lanes);
        lanes.any(|(scenario, lane)| {
            hunt::takes_canaries(scenario) && scenario.protocol.name == protocol && lane.runs > 0
        })
    };
    let canaries = state.canaries.iter().filter(|canary| hunted(&canary.protocol));
    let canary = |canary: &hunt::Canary| Canary {
        protocol: canary.protocol.clone(),
        runs: canary.runs,
        found: canary.found.clone(),
    };
    canaries.map(canary).collect()
}

fn first(first: &hunt::First) -> First {
    First { scenario: first.scenario.clone(), seed: first.seed, run: first.run }
}

fn prey(find: &hunt::Find, folder: &Path, strategy: Strategy, page: Option<String>) -> HuntFinding {
    let (file, seed): (PathBuf, String) = match &find.kept.evidence {
        Evidence::Case(name) => (folder.join(name), String::new()),
        Evidence::Seed(scenario) => {
            (PathBuf::from(scenario), format!(" --seed {}{}", find.kept.seed, strategy.option()))
        }
    };
    let command = |name: &str| command(&format!("{name} {}{seed}", Selection::of(&file).arguments()));
    HuntFinding {
        protocol: find.protocol.clone(),
        signature: find.signature.clone(),
        expected: find.expected,
        runs: find.runs,
        first: find.first.as_ref().map(first),
        seed: find.kept.seed,
        events: find.kept.events,
        reproduce: command("replay"),
        shrink: command("shrink"),
        page,
    }
}
