//! `shaketable hunt`: searches for failures within a budget, and resumes where it stopped.

mod announcer;
mod results;
mod run;

use std::io;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, ValueEnum};
use shaketable_core::input::selection::{ComposeOptions, Selection};
use shaketable_core::output::heartbeat;
use shaketable_core::output::shell::quoted;
use shaketable_core::output::terminal::{stderr_style, tell};
use shaketable_core::runtime::executions::ExecutionCounts;
use shaketable_core::scenario::files;
use shaketable_core::scenario::files::{LoadError, read_all};
use shaketable_core::scenario::load::is_compose;
use shaketable_core::scenario::strategy::note_ignored_choices;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::scenario::{Scenario, Strategy};
use shaketable_sim::base::time::Span;
use shaketable_text::{Exit, Style, command, counted};

use super::function_coverage::FunctionCoverage;
use super::{fresh, refuse};
use crate::options::number::{number, number_in};
use crate::options::shard::Part;
use crate::options::{Format, Look, Search};
use crate::output::junit::Junit;
use crate::output::progress::Reminder;
use crate::output::report_file::Report;
use crate::search::hunt::{
    Build, Earlier, Guides, Identity, Merged, State, Store, Waivers, check_readable, lost_failure, recall, shard_folder,
};
use crate::shards::Executable;
use crate::triage::{Baseline, Collector};
use run::{Limits, Opened, run, warn};

pub(super) use run::Output;

#[derive(Args, Debug)]
pub struct HuntArgs {
    /// Run the scenarios in these files or directories
    #[arg(default_value = "scenarios", value_name = "FILE|DIR")]
    #[arg(default_value_ifs([("compose_files", clap::builder::ArgPredicate::IsPresent, ".")]))]
    pub paths: Vec<PathBuf>,

    /// Stop after this time, such as `8h`
    ///
    /// A hunt needs `--for` or `--runs`. Only the hunt of a Compose file has a default, which is 10
    /// minutes.
    #[arg(long = "for", value_name = "TIME")]
    pub lasting: Option<Span>,

    /// Stop after this many runs; a resumed hunt counts its earlier runs too
    ///
    /// Shards divide this number among themselves.
    #[arg(long, value_parser = number::<u64>, value_name = "N")]
    pub runs: Option<u64>,

    /// Stop at the first unexpected failure
    ///
    /// Its case is saved with all of its faults. To remove the faults that the failure does not
    /// need, resume the hunt without this option.
    #[arg(long)]
    pub fail_fast: bool,

    /// Generate faults with this strategy [default: `guided` if all scenarios run programs, and
    /// otherwise `auto`]
    #[arg(long, value_enum, value_name = "HOW")]
    pub strategy: Option<Search>,

    /// Start with this seed, such as `0` [default: a random seed]
    #[arg(long, value_parser = number_in::<u64>(0..=FROM_MAX), value_name = "SEED")]
    pub from: Option<u64>,

    /// Simulate this many runs in parallel [default: one per core]
    ///
    /// A given number of runs finds the same failures with any number of jobs.
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    pub jobs: Option<NonZeroUsize>,

    /// Print the full report, with all properties, counts and remarks
    #[arg(long, overrides_with = "details")]
    pub details: bool,

    /// Choose the output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub format: Format,

    /// Save the cases in this directory [default: a separate one for each hunt in `shaketable-out`]
    ///
    /// The directory also has the state from which the hunt resumes. Each shard gets a
    /// subdirectory.
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,

    #[command(flatten)]
    pub report: Report,

    #[command(flatten)]
    pub junit: Junit,

    #[command(flatten)]
    pub baseline: Baseline,

    #[command(flatten)]
    pub functions: FunctionCoverage,

    #[command(flatten)]
    pub part: Part,

    #[command(flatten)]
    pub compose: ComposeOptions,

    /// Whether the command was `test`. It needs no budget, and `--known` failures do not fail it.
    #[arg(skip)]
    pub is_test: bool,
}

impl HuntArgs {
    fn has_budget(&self) -> bool {
        self.lasting.is_some() || self.runs.is_some()
    }

    fn has_waivers(&self) -> bool {
        self.is_test && !self.baseline.known.is_empty()
    }

    /// Returns the usage error for a missing budget. Compose files and `test` need none.
    pub(super) fn missing_budget(&self, tables: &Tables) -> Option<String> {
        const BUDGET: &str = "<--for <TIME>|--runs <N>>";
        let has_default = !self.paths.is_empty()
            && self.paths.iter().all(|path| is_compose(&Selection::of(path).file, "") && !path.is_dir());
        if let Err(LoadError::Nothing(why)) = files::find(&self.paths, tables)
            && !self.has_budget()
        {
            return Some(format!("{why}  help: name a scenario or a Compose file, or a directory that has one\n"));
        }
        (!self.has_budget() && !has_default && !self.is_test).then(|| {
            format!(
                "error: the following required arguments were not provided:\n  {BUDGET}\n\n\
                 Usage: {} {BUDGET} <FILE|DIR>...\n\nFor more information, try '--help'.\n",
                command("hunt")
            )
        })
    }
}

/// The duration of a hunt of Compose files without a budget.
const DEFAULT_MINUTES: u64 = 10;

/// Highest first seed. More seeds can follow it than anybody will ever run.
pub const FROM_MAX: u64 = 1 << 62;

/// Folder for the folders of hunts, unless `--out` names another one.
pub const OUT: &str = "shaketable-out";

const SLOW_SUITE: &str = "note: the suite is slow in the simulator, and a hunt runs it many times\n  \
    help: select fewer tests, and do any build before the command\n";

/// Runs a hunt, and prints the results.
///
/// # Errors
/// If the report cannot be printed.
pub(super) fn hunt(
    args: &HuntArgs,
    look: &Look,
    tables: Tables,
    guides: Option<&'static dyn Guides>,
) -> io::Result<Exit> {
    let output = Output {
        details: args.details,
        format: args.format,
        report: &args.report,
        junit: &args.junit,
        baseline: &args.baseline,
        look,
        tables,
        guides,
    };
    let mut opened = match open(args, &output) {
        Ok(opened) => opened,
        Err(error) => return Ok(refuse(&error)),
    };
    if !look.quiet {
        let (before, folder) = (counted(opened.state.runs(), "run"), opened.store.folder.display());
        let is_resumed = opened.state.runs() > 0;
        let before = if is_resumed || args.details { format!(", {before} already completed") } else { String::new() };
        tell(&format!("hunting from seed {} in {folder}{before}\n", opened.store.base));
    }
    let has_default_time = !args.has_budget() && !args.is_test;
    if has_default_time && !look.quiet {
        tell(&format!("note: hunting for {DEFAULT_MINUTES} minutes; set another budget with `--for` or `--runs`\n"));
    }
    let lasting = if has_default_time { Some(Span::secs(60 * DEFAULT_MINUTES)) } else { args.lasting };
    let runs = args.runs.map(|runs| opened.store.part().share(0, runs)).map(|share| share.end - share.start);
    let waivers =
        if args.has_waivers() { opened.collector.waive_for(&opened.scenarios[0]) } else { Waivers::default() };
    let limits =
        Limits { runs, lasting: lasting.map(Duration::from), jobs: args.jobs, fails_fast: args.fail_fast, waivers };
    let is_shard = args.part.chosen().is_ok_and(|shard| shard.is_some());
    run(opened, limits, &output, &|hunted| {
        // Whether the evidence suffices depends on the other shards too, so `merge` judges that.
        let exit = match hunted.exit() {
            Exit::NothingTested if is_shard && !hunted.exceeds_an_assumption() => Exit::Pass,
            exit => exit,
        };
        if args.functions.write(&tables) { exit } else { exit.or(Exit::Usage) }
    })
}

/// Reports on the merged shards of a hunt, and saves their state below `out`.
///
/// # Errors
/// If the report cannot be printed.
pub(super) fn merge(merged: Merged, out: &Path, output: &Output<'_>) -> io::Result<Exit> {
    let (opened, refusal) = match open_merged(merged, out, output) {
        Ok(opened) => opened,
        Err(error) => return Ok(refuse(&error)),
    };
    if !output.look.quiet {
        let folder = quoted(&opened.store.folder);
        tell(&format!("to resume the merged hunt, repeat its command without the shard, and with `--out {folder}`\n"));
    }
    run(opened, Limits { runs: Some(0), ..Limits::default() }, output, &|hunted| refusal.unwrap_or(hunted.exit()))
}

/// Reads the scenarios, and gives them the strategy of the hunt.
fn load(paths: &[PathBuf], search: Option<Search>, output: &Output<'_>) -> Result<(Vec<Scenario>, Search), LoadError> {
    let mut scenarios = read_all(paths, &output.tables, stderr_style(output.look.color) == Style::Color)?;
    scenarios.iter_mut().for_each(|scenario| scenario.plan.remove_sequence());
    let have_guides = scenarios.iter().all(|scenario| scenario.generator.is_some());
    let search = search.unwrap_or(if have_guides { Search::Guided } else { Search::Drawn(Strategy::Auto) });
    for scenario in &mut scenarios {
        let is_dense = search == Search::Guided && scenario.generator.is_some();
        scenario.strategy = if is_dense { Strategy::Auto } else { search.strategy() };
        scenario.runtime.track_inputs();
    }
    note_ignored_choices(&scenarios);
    Ok((scenarios, search))
}

fn open(args: &HuntArgs, output: &Output<'_>) -> Result<Opened, LoadError> {
    let executions = ExecutionCounts::now();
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
    if !args.report.can_be_written() || !args.functions.start(&scenarios, &output.tables) {
        // They have printed their errors.
        return Err(String::new().into());
    }
    let identity = Identity::new(&scenarios, &search.name()).of_shard(shard);
    let mut folder = args.out.clone().unwrap_or_else(|| Path::new(OUT).join(identity.name()));
    folder.extend(shard.map(shard_folder));
    let collector = Collector::new((output.report, output.baseline), &folder, output.tables, output.look.quiet)?;
    let build = Build {
        scenarios: &scenarios,
        is_guided: search == Search::Guided,
        guides: output.guides,
        executable: Executable::current()?,
    };
    heartbeat::set_status("running without faults");
    // The store identifies the build by its run without faults.
    let reminder = (!output.look.quiet && scenarios.iter().any(Scenario::has_suite)).then(|| {
        if args.details {
            tell("running the suite without faults\n");
        }
        Reminder::after(Duration::from_secs(40), SLOW_SUITE)
    });
    let (store, earlier) = Store::open(&folder, (identity, build), args.from, || fresh(1).start)?;
    drop(reminder);
    let mut state = resume(earlier, &scenarios, output.look);
    check_readable(&state, &store, &output.tables)?;
    heartbeat::set_status("replaying the saved cases");
    let recall_into = |state: &mut State| {
        if args.has_waivers() {
            state.separate_failures();
        }
        recall_cases(state, &scenarios, &store, output)
    };
    if let Some(loss) = recall_into(&mut state) {
        warn(&[format!("{loss}, so the hunt restarts from scratch")]);
        state = State::new(&scenarios);
        recall_into(&mut state);
    }
    Ok(Opened { scenarios, search, store, state, collector, executions, stopped_shards: Vec::new() })
}

/// Also returns an exit code if the runs of the shards are refused. Their cases are always kept.
fn open_merged(merged: Merged, out: &Path, output: &Output<'_>) -> Result<(Opened, Option<Exit>), LoadError> {
    let executions = ExecutionCounts::now();
    let search = Search::from_str(&merged.identity.strategy, false).ok();
    let with_help = |(LoadError::Wrong(error) | LoadError::Nothing(error))| {
        error + "  = help: merge a hunt in a directory that has its scenarios\n"
    };
    let (scenarios, search) = load(&merged.identity.paths(), search, output).map_err(with_help)?;
    let identity = Identity::new(&scenarios, &search.name());
    let build = Build {
        scenarios: &scenarios,
        is_guided: search == Search::Guided,
        guides: output.guides,
        executable: Executable::current()?,
    };
    merged.check_scenarios(&identity)?;
    let mut refusal = match &merged.mixture {
        Some(why) => Some((Exit::Nondeterministic, why.clone())),
        None => merged
            .local_changes(build)
            .map(|why| (Exit::Usage, format!("the runs of this hunt do not count here: {why}"))),
    };
    let folder = out.join(identity.name());
    let collector = Collector::new((output.report, output.baseline), &folder, output.tables, output.look.quiet)?;
    let (store, earlier) = Store::open(&folder, (identity, build), Some(merged.base), || merged.base)?;
    let stopped_shards = merged.stopped_shards.clone();
    let mut state = merged.install(&store, &earlier)?.of(&scenarios);
    if let Some((_, why)) = &refusal {
        tell(&format!("error: {why}; only the saved cases are checked again\n"));
        state = State::new(&scenarios);
    }
    if let Some(loss) = recall_cases(&mut state, &scenarios, &store, output) {
        tell(&format!("error: {loss}; copy the whole folder of each shard, or run it again\n"));
        refusal = Some((Exit::Inconclusive, loss));
        state = State::new(&scenarios);
        recall_cases(&mut state, &scenarios, &store, output);
    }
    let opened = Opened { scenarios, search, store, state, collector, executions, stopped_shards };
    Ok((opened, refusal.map(|(exit, _)| exit)))
}

/// Checks the saved cases. Returns the description of a failure that has lost its case, if any.
fn recall_cases(state: &mut State, scenarios: &[Scenario], store: &Store, output: &Output<'_>) -> Option<String> {
    let earlier = state.finds.clone();
    warn(&recall(state, scenarios, store, &output.tables));
    lost_failure(&earlier, state, store, &output.tables)
}

/// Returns the state to continue from. Runs of another build or system say nothing about this one.
fn resume(earlier: Earlier, scenarios: &[Scenario], look: &Look) -> State {
    let reason = match earlier {
        Earlier::Nothing => return State::new(scenarios),
        Earlier::OtherBuild(difference) => format!("{difference}, so the hunt"),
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
