//! `shaketable hunt`: searches for failures within a budget, and resumes where it stopped.

mod results;

use std::io;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use clap::{Args, ValueEnum};
use shaketable_reports::{Exit, Hunted, Style, command, counted, grouped, hunted_text_with};
use shaketable_sim::time::Span;

use super::function_coverage::FunctionCoverage;
use super::{fresh, refuse};
use crate::cases::case_format;
use crate::cli::number::{number, number_in};
use crate::cli::shard::Part;
use crate::cli::{Format, Look, Search};
use crate::guard::{self, interrupt};
use crate::input::selection::{ComposeOptions, Selection};
use crate::output::progress::Progress;
use crate::output::report_file::Report;
use crate::output::shell::quoted;
use crate::output::terminal::{print, stderr_style, stdout_style, tell};
use crate::registry::DefaultSearch;
use crate::scenario::files::{LoadError, read_all};
use crate::scenario::load::is_compose;
use crate::scenario::tables::Tables;
use crate::scenario::{Scenario, Strategy};
use crate::search::hunt::{Budget, Earlier, Hunt, Identity, Merged, State, Store, Unreached, recall, shard_folder};
use crate::sweep::case_store::Cases;
use crate::sweep::parallel::threads;
use crate::triage::{Baseline, Collector};
use results::{canaries, details, grounds, prey, span, write_pages};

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
    ///
    /// Shards divide this number among themselves.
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
    /// It also stores the state that is needed to resume the hunt. Each shard has a subdirectory.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    #[command(flatten)]
    pub(crate) report: Report,

    #[command(flatten)]
    pub(crate) baseline: Baseline,

    #[command(flatten)]
    pub(crate) functions: FunctionCoverage,

    #[command(flatten)]
    pub(crate) part: Part,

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

/// The options that `hunt` and `merge` share.
pub(super) struct Output<'a> {
    pub(super) format: Format,
    pub(super) report: &'a Report,
    pub(super) baseline: &'a Baseline,
    pub(super) look: &'a Look,
    pub(super) tables: Tables,
}

/// A hunt whose folder is open.
struct Opened {
    scenarios: Vec<Scenario>,
    search: Search,
    store: Store,
    state: State,
    collector: Collector,
}

/// Runs a hunt, and prints the results.
///
/// # Errors
/// If the report cannot be printed.
pub(super) fn hunt(args: &HuntArgs, look: &Look, tables: Tables) -> io::Result<Exit> {
    let output = Output { format: args.format, report: &args.report, baseline: &args.baseline, look, tables };
    let opened = match open(args, &output) {
        Ok(opened) => opened,
        Err(error) => return Ok(refuse(&error)),
    };
    if !look.quiet {
        let (before, folder) = (counted(opened.state.runs(), "run"), opened.store.folder.display());
        tell(&format!("hunting from seed {} in {folder}, {before} already completed\n", opened.store.base));
    }
    if !args.has_budget() && !look.quiet {
        tell(&format!("note: hunting for {COMPOSE_MINUTES} minutes; set another budget with `--for` or `--runs`\n"));
    }
    let lasting = if args.has_budget() { args.lasting } else { Some(Span::secs(60 * COMPOSE_MINUTES)) };
    let runs = args.runs.map(|runs| opened.store.part().share(0, runs)).map(|share| share.end - share.start);
    let (exit, is_saved) = run(opened, (runs, lasting.map(Duration::from)), threads(args.jobs), &output)?;
    let is_shard = args.part.chosen().is_ok_and(|shard| shard.is_some());
    // A batch system would retry a shard that reports its failures by its exit code.
    let is_complete = !interrupt::handle().load(Ordering::Relaxed);
    let exit = if is_shard && is_complete { Exit::Pass } else { exit };
    Ok(if args.functions.write() && is_saved { exit } else { exit.or(Exit::Usage) })
}

/// Reports on the merged shards of a hunt, and saves their state below `out`.
///
/// # Errors
/// If the report cannot be printed.
pub(super) fn merge(merged: Merged, out: &Path, output: &Output<'_>) -> io::Result<Exit> {
    let opened = match open_merged(merged, out, output) {
        Ok(opened) => opened,
        Err(error) => return Ok(refuse(&error)),
    };
    if !output.look.quiet {
        let folder = quoted(&opened.store.folder);
        tell(&format!("to resume the merged hunt, repeat its command without the shard, and with `--out {folder}`\n"));
    }
    let (exit, is_saved) = run(opened, (Some(0), None), threads(None), output)?;
    Ok(if is_saved { exit } else { exit.or(Exit::Usage) })
}

/// Reads the scenarios, and gives them the strategy of the hunt.
fn load(paths: &[PathBuf], search: Option<Search>, output: &Output<'_>) -> Result<(Vec<Scenario>, Search), LoadError> {
    let mut scenarios = read_all(paths, &output.tables, stderr_style(output.look.color) == Style::Color)?;
    let prefers_guided = |scenario: &Scenario| scenario.protocol.policy.search == DefaultSearch::Guided;
    let default = if scenarios.iter().all(prefers_guided) {
        Search::Guided
    } else if scenarios.iter().any(|scenario| scenario.freedom.is_minimal()) {
        Search::Drawn(Strategy::Auto)
    } else {
        Search::default()
    };
    let search = search.unwrap_or(default);
    for scenario in &mut scenarios {
        let is_dense = search == Search::Guided && scenario.has_dense_faults();
        scenario.strategy = if is_dense { Strategy::Auto } else { search.strategy() };
        scenario.runtime.track_inputs();
    }
    Ok((scenarios, search))
}

fn open(args: &HuntArgs, output: &Output<'_>) -> Result<Opened, LoadError> {
    let shard = args.part.chosen()?;
    if shard.is_some() && args.from.is_none() {
        return Err("error: each shard would pick a different first seed: pass one, such as `--from 0`\n"
            .to_owned()
            .into());
    }
    if shard.is_some() && args.report.report.is_some() {
        return Err(format!("error: a shard cannot write a report: use `{}`\n", command("merge --report FILE")).into());
    }
    let (scenarios, search) = load(&args.paths, args.strategy, output)?;
    if !args.report.can_be_written() || !args.functions.start(&scenarios) {
        // They have printed their errors.
        return Err(String::new().into());
    }
    let identity = Identity::new(&scenarios, &search.name()).of_shard(shard);
    let mut folder = args.out.clone().unwrap_or_else(|| Path::new(OUT).join(identity.name()));
    folder.extend(shard.map(shard_folder));
    let collector = Collector::new((output.report, output.baseline), &folder, output.tables, output.look.quiet)?;
    let (store, earlier) = Store::open(&folder, identity, args.from, || fresh(1).start)?;
    let mut state = resume(earlier, &scenarios, output.look);
    warn(&recall(&mut state, &scenarios, &store, &output.tables));
    Ok(Opened { scenarios, search, store, state, collector })
}

fn open_merged(merged: Merged, out: &Path, output: &Output<'_>) -> Result<Opened, LoadError> {
    let search = Search::from_str(&merged.identity.strategy, false).ok();
    let with_help = |(LoadError::Wrong(error) | LoadError::Nothing(error))| {
        error + "  = help: merge a hunt in a directory that has its scenarios\n"
    };
    let (scenarios, search) = load(&merged.identity.paths(), search, output).map_err(with_help)?;
    let identity = Identity::new(&scenarios, &search.name());
    merged.check_local(&identity, &scenarios)?;
    let folder = out.join(identity.name());
    let collector = Collector::new((output.report, output.baseline), &folder, output.tables, output.look.quiet)?;
    let (store, earlier) = Store::open(&folder, identity, Some(merged.base), || merged.base)?;
    let state = merged.install(&store, &earlier)?.of(&scenarios);
    Ok(Opened { scenarios, search, store, state, collector })
}

fn warn(troubles: &[String]) {
    for trouble in troubles {
        tell(&format!("warning: {trouble}\n"));
    }
}

/// Hunts for a number of runs or a time, and prints the results. Also returns whether the report
/// and the state were saved.
fn run(
    Opened { scenarios, search, store, state, collector }: Opened,
    (runs, lasting): (Option<u64>, Option<Duration>),
    threads: NonZeroUsize,
    output: &Output<'_>,
) -> io::Result<(Exit, bool)> {
    let (folder, look) = (store.folder.clone(), output.look);
    let mut cases = Cases::new(&folder, case_format::render, output.tables);
    let stop = interrupt::handle();
    let began = Instant::now();
    let budget = Budget { runs, deadline: lasting.and_then(guard::deadline), threads, stop };
    let mut hunt = Hunt::new(&scenarios, &cases, &store, state, search == Search::Guided);
    let mut progress = Progress::lines(look.progress, look.quiet);
    let executions = || scenarios.iter().find_map(|scenario| scenario.runtime.executions());
    let (before, executed) = (hunt.runs(), executions());
    let kept = hunt.run(&budget, |state| progress.say(|elapsed| progress_line(state, before, elapsed, lasting)));
    progress.finish();
    warn(&hunt.troubles);
    let (yields, branches, removal_time) = (hunt.yields.json(), hunt.branches(), hunt.reductions.elapsed);
    let (state, clocks) = hunt.done();
    if let Some(changes) = state.changes(&scenarios) {
        tell(&format!(
            "warning: the tested system changed during the hunt ({changes}); hunt again to test the new one\n"
        ));
    }
    let pages = write_pages(&mut cases, &state, search.strategy());
    warn(&cases.troubles);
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
    let details: Vec<_> = state.finds.iter().map(|find| details(find, &folder, search.strategy())).collect();
    let document = || done.document_with(&details, Some(&collector.hunt(&done, &state, &scenarios, &branches)));
    let written = output.report.write(document);
    let generated = scenarios.iter().zip(&state.lanes).filter(|(scenario, _)| scenario.samples_mechanisms());
    let unreached: Vec<Unreached> = generated.map(|(scenario, lane)| Unreached::new(scenario, lane)).collect();
    print(&match output.format {
        Format::Human => {
            let mut text = hunted_text_with(&done, &details, stdout_style(look.color));
            // The last paragraph has the canaries and the result.
            let last = text.rfind("\n\n").map_or(0, |index| index + 2);
            text.insert_str(last, &unreached.iter().map(Unreached::text).collect::<String>());
            text
        }
        Format::Json => {
            let mut json = done.json_with(&details);
            if let Some((now, before)) = executions().zip(executed) {
                json["speed"]["executions"] = (now - before).into();
                json["speed"]["removal-ms"] = (span(removal_time).as_nanos() / 1_000_000).into();
                json["speed"]["removal-runs"] = state.removal_runs.into();
            }
            for (index, lane) in state.lanes.iter().enumerate() {
                if let Some(pass) = lane.sites.json() {
                    json["scenarios"][index]["crash-sites"] = pass;
                }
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
    Ok((done.exit(), kept.is_ok() && written))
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

/// Describes the progress, for people who wait.
fn progress_line(state: &State, before: u64, elapsed: Duration, lasting: Option<Duration>) -> String {
    let rate = match u128::from(state.runs() - before) * 1_000_000 / elapsed.as_millis().max(1) {
        thousandths @ 1..1_000 => format!("0.{thousandths:03}"),
        thousandths => grouped(u64::try_from(thousandths / 1_000).unwrap_or(u64::MAX)),
    };
    let found = state.finds.iter().filter(|find| !find.expected).count() as u64;
    let blind = state.canaries.iter().any(|canary| canary.found.is_none() && canary.runs > 0);
    let canary = if blind { ", canary not found yet" } else { "" };
    let left = match lasting.map(|lasting| lasting.checked_sub(elapsed)) {
        Some(Some(left)) => format!(", {} left", Span::secs(left.as_secs())),
        Some(None) => ", finishing the current runs".to_owned(),
        None => String::new(),
    };
    format!("{}, {rate} per second, {} found{canary}{left}", counted(state.runs(), "run"), counted(found, "failure"))
}
