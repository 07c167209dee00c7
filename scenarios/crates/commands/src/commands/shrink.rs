//! `shaketable shrink`: shrinks a failing run, with the smallest case so far always on disk.

use std::io;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use clap::Args;
use shaketable_core::cases::case_format::{Larger, render, render_smaller};
use shaketable_core::cases::unshrunk;
use shaketable_core::execution::failure::FailureKey;
use shaketable_core::execution::parallel::threads;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::{Budget, Runner, unlimited};
use shaketable_core::guard::{self, interrupt};
use shaketable_core::input;
use shaketable_core::input::selection::ComposeOptions;
use shaketable_core::output::atomic_file::{can_write, write_atomic};
use shaketable_core::output::destination::{is_stdout, is_stream};
use shaketable_core::output::shell::quoted;
use shaketable_core::output::terminal::{print, stderr_style, stdout_style, tell};
use shaketable_core::runtime::RunCost;
use shaketable_core::scenario::files::read;
use shaketable_core::scenario::load::load;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::scenario::{Scenario, Strategy};
use shaketable_core::sweep::case_store::{Cases, Exhibit};
use shaketable_core::sweep::confirmation;
use shaketable_core::trace::active_faults::every_fault;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::Span;
use shaketable_text::{Exit, Shrunk, Side, Style, command, counted, headline, shrunk_json, shrunk_text};

use crate::options::number::number;
use crate::options::{Format, Look, Which};
use crate::output::progress::Show;
use crate::search::shrink::{Failing, shrink as make_smaller};

#[derive(Args, Debug)]
pub struct Shrink {
    /// Take the run from this saved case or scenario
    #[arg(value_name = "FILE")]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    #[arg(required = false, required_unless_present = "compose_files")]
    pub(crate) path: PathBuf,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Keep the smallest case so far in this file [default: the name of the case with `-shrunk`]
    ///
    /// If the file exists, shrinking resumes from it.
    #[arg(short = 'o', long, value_name = "FILE")]
    pub(crate) to: Option<PathBuf>,

    /// Stop after this time, such as `30s`
    #[arg(long = "for", default_value = "2min", value_name = "TIME")]
    pub(crate) lasting: Span,

    /// Stop after this many runs
    #[arg(long, value_parser = number::<u64>, value_name = "N")]
    pub(crate) runs: Option<u64>,

    /// Simulate this many runs in parallel [default: one per core]
    ///
    /// The result does not depend on this number, unless the time limit is reached.
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    pub(crate) jobs: Option<NonZeroUsize>,

    /// Choose the output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    #[command(flatten)]
    pub(crate) compose: ComposeOptions,
}

/// Time between two lines about the progress.
const PAUSE: Duration = Duration::from_secs(2);

/// Minimum time between two saves of a case of programs. Each costs a run from the start.
const SAVE_INTERVAL: Duration = Duration::from_secs(30);

/// Default folder of cases.
pub(super) const OUT: &str = "shaketable-out";

/// Maximum number of lines to print about the smaller case.
const STORY_MAX: usize = 30;

/// Shrinks the run in `args`, and prints what is left.
///
/// # Errors
/// If the report cannot be printed.
pub(super) fn shrink(args: &Shrink, look: &Look, tables: &Tables) -> io::Result<Exit> {
    let color = stderr_style(look.color) == Style::Color;
    let budget = Budget {
        runs: args.runs.unwrap_or(u64::MAX),
        deadline: guard::deadline(Duration::from_nanos(args.lasting.as_nanos())),
        threads: threads(args.jobs),
        stop: interrupt::handle_by_cancelling(),
    };
    let wanted = Wanted { seed: args.which.seed, to: args.to.clone(), budget };
    let read = read(&args.path, tables, color).and_then(|scenario| scenario.without_sequence().by(args.which.strategy));
    let done = read.and_then(|scenario| shrink_one(scenario, wanted, look, tables));
    let report = match done {
        Ok(report) => report,
        Err(why) => {
            tell(&why);
            return Ok(Exit::Usage);
        }
    };
    let page = write_page(&report, tables);
    let text = |style| match args.format {
        Format::Human => shrunk_text(&report, page.as_deref(), style),
        Format::Json => {
            let mut json = shrunk_json(&report);
            json["page"] = page.clone().into();
            format!("{json:#}\n")
        }
    };
    if args.to.as_deref().is_some_and(is_stdout) {
        tell(&text(stderr_style(look.color)));
    } else {
        print(&text(stdout_style(look.color)))?;
    }
    Ok(report.exit())
}

/// Writes the page of the shrunk case beside it, and returns its path.
fn write_page(shrunk: &Shrunk, tables: &Tables) -> Option<String> {
    let case = Path::new(&shrunk.to);
    // The page must replace neither case.
    let is_html = |path: &str| Path::new(path).extension().is_some_and(|extension| extension == "html");
    if shrunk.interrupted || is_stream(case) || is_html(&shrunk.to) || is_html(&shrunk.case) {
        return None;
    }
    let mut cases = Cases::new(case.parent()?, render, *tables);
    let run = Exhibit { side: Side::Own, signature: &shrunk.signature, seed: shrunk.seed, reproduce: None };
    let page = cases.draw_one(Runner::UNLIMITED, case, Strategy::File, &run);
    super::warn(&cases);
    page
}

/// What to shrink, and where to save it.
pub(super) struct Wanted<'a> {
    /// Seed of the run. `None` for the recorded one.
    pub(super) seed: Option<u64>,
    /// File for the smallest case. `None` for one next to the case.
    pub(super) to: Option<PathBuf>,
    /// Limits on time and runs.
    pub(super) budget: Budget<'a>,
}

/// Shrinks one failing run.
///
/// # Errors
/// If there is nothing to shrink, or if the smaller case cannot be saved.
pub(super) fn shrink_one(
    scenario: Scenario,
    wanted: Wanted<'_>,
    look: &Look,
    tables: &Tables,
) -> Result<Shrunk, String> {
    let budget = wanted.budget;
    let mut work = Work::begin(scenario, wanted, tables)?;
    let before = work.original.size();
    let start = work.start();
    // A stream cannot be rewritten, so it receives only the final case.
    let streams = is_stream(&work.to);
    // Fail before any work is done.
    if streams {
        can_write(&work.to).map_err(|error| work.unwritable(&error))?;
    } else {
        work.keep(&start)?;
    }
    let (mut told, mut wrong) = (Instant::now(), Ok(()));
    let is_cheap = start.scenario.runtime.cost() == RunCost::Milliseconds;
    let (mut saved, mut is_unsaved) = (Instant::now(), streams);
    let longest = work.original.scenario.plan.duration;
    let (smallest, runs, spent) =
        make_smaller(Runner::new(budget), (start, work.failure.clone()), longest, &mut |smaller, runs| {
            is_unsaved = streams || (!is_cheap && saved.elapsed() < SAVE_INTERVAL);
            if !is_unsaved {
                wrong = work.keep(smaller);
                saved = Instant::now();
            }
            if !look.quiet && look.progress != Show::None && told.elapsed() >= PAUSE {
                told = Instant::now();
                let size = smaller.size();
                let (faults, operations) = (counted(size.faults, "fault"), counted(size.operations, "operation"));
                tell(&format!("{}: {faults}, {operations}\n", counted(runs, "run")));
            }
        });
    wrong?;
    if is_unsaved {
        work.keep(&smallest)?;
    }
    Ok(Shrunk {
        case: work.path.display().to_string(),
        to: work.to.display().to_string(),
        seed: smallest.run.seed.0,
        signature: work.failure.signature.clone(),
        before,
        after: smallest.size(),
        runs,
        spent,
        interrupted: budget.stop.load(Ordering::Relaxed),
        story: story(&smallest),
        right: smallest.scenario.bug.map(|_| {
            let right = Subject { scenario: &smallest.scenario, side: Side::Reference };
            right.run(smallest.run.seed, None).verdict
        }),
        reproduce: command(&format!("replay {}", quoted(if streams { Path::new("-") } else { &work.to }))),
    })
}

/// The run that is shrunk, and where it is saved.
struct Work<'a> {
    path: PathBuf,
    to: PathBuf,
    tables: &'a Tables,
    failure: FailureKey,
    /// The run before shrinking.
    original: Failing,
    /// The smallest run of an earlier attempt.
    resumed: Option<Failing>,
}

impl Work<'_> {
    /// Runs the case, and resumes an earlier attempt if there is one.
    fn begin<'a>(scenario: Scenario, wanted: Wanted<'_>, tables: &'a Tables) -> Result<Work<'a>, String> {
        let path = scenario.path.display().to_string();
        let seed = wanted.seed.or(scenario.recorded.as_ref().map(|recorded| recorded.seed));
        let seed = seed.ok_or_else(|| format!("error: {path} is not a saved case: pass `--seed N`\n"))?;
        let (runner, subject) = (Runner::UNLIMITED, Subject::own(&scenario));
        let mut attempt = unlimited(confirmation::repeat_or_defer(runner, subject, subject.execute(Seed(seed)), true));
        if confirmation::deferred_signature(&scenario, &attempt.run).is_some() {
            unlimited(confirmation::confirm(runner, &scenario, &mut attempt, tables));
        }
        if !attempt.deterministic {
            return Err(format!("error: seed {seed} of {path} is nondeterministic, so it cannot be shrunk\n"));
        }
        let Some(failure) = attempt.failure() else {
            return Err(super::does_not_fail(&scenario, seed, &attempt.run.verdict));
        };
        let to = wanted.to.unwrap_or_else(|| default_path(&scenario, seed));
        let original = Failing::new(&scenario, attempt.run);
        let resumed = resumed(&to, &failure, original.run.digest, tables)?;
        Ok(Work { path: scenario.path, to, tables, failure, original, resumed })
    }

    fn start(&mut self) -> Failing {
        self.resumed
            .take()
            .unwrap_or_else(|| Failing { scenario: self.original.scenario.clone(), run: self.original.run.clone() })
    }

    /// Replaces the saved case by a smaller one, atomically. First checks that it can be read back
    /// and runs to the same digest.
    fn keep(&self, smaller: &Failing) -> Result<(), String> {
        let headline = headline(&self.original.size(), &smaller.size());
        let original = unshrunk::original(&self.original.scenario);
        let larger = Larger { path: self.path.clone(), digest: self.original.run.digest, headline, original };
        let observed = confirmation::observe(&smaller.scenario, &smaller.run, self.tables);
        let is_confirmed = observed.is_some();
        let text = render_smaller(&smaller.scenario, &smaller.run, observed.unwrap_or_default(), &larger);
        let back = load(&self.to, &text, self.tables)
            .map_err(|wrong| format!("error: the shrunk case does not load:\n{}", wrong.render(false)))?;
        // Its programs are found from its own place, which may differ from that of the original.
        if !is_confirmed || Subject::own(&back).run(smaller.run.seed, None).digest != smaller.run.digest {
            let help = if back.runtime.has_snapshots() { "; try `--snapshot-memory 0`" } else { "" };
            return Err(format!("error: the shrunk case behaves differently after it is saved and reloaded{help}\n"));
        }
        write_atomic(&self.to, &text).map_err(|error| self.unwritable(&error))
    }

    fn unwritable(&self, error: &io::Error) -> String {
        format!("error: cannot write {}: {error}\n", self.to.display())
    }
}

/// Returns what an earlier attempt at the same case has left, if there was one.
fn resumed(to: &Path, failure: &FailureKey, digest: u64, tables: &Tables) -> Result<Option<Failing>, String> {
    if !to.exists() || is_stream(to) {
        return Ok(None);
    }
    let scenario = read(to, tables, false)?;
    let Some(recorded) = scenario.recorded.clone().filter(|recorded| recorded.shrunk_from == Some(digest)) else {
        return Err(format!(
            "error: {} already exists and was not shrunk from this run: choose another file with `--to`\n",
            to.display()
        ));
    };
    let run = Subject::own(&scenario).execute(Seed(recorded.seed));
    Ok(failure.matches(&run).then(|| Failing::new(&scenario, run)))
}

/// Returns the default path of the smaller case: `case-shrunk.toml` for `case.toml`. That of a
/// scenario goes to the folder of cases, because the scenario's own folder holds scenarios to run.
fn default_path(scenario: &Scenario, seed: u64) -> PathBuf {
    let stem = input::stem(&scenario.path);
    match scenario.recorded {
        Some(_) => scenario.path.with_file_name(format!("{stem}-shrunk.toml")),
        None => Path::new(OUT).join(format!("{stem}-{seed}-shrunk.toml")),
    }
}

/// Describes the smaller case in the order of time: faults, and operations as in a script. At most
/// [`STORY_MAX`] lines.
fn story(failing: &Failing) -> Vec<String> {
    let names = failing.scenario.protocol.node_names;
    let faults = every_fault(&failing.run.applied).map(|(at, told)| (at, 0, names.apply(&told)));
    let script = failing.scenario.script.iter().flatten();
    let asked = script.map(|line| (line.at, 1, line.to_string()));
    let mut story: Vec<_> = faults.chain(asked).collect();
    story.compact_sort();
    let more = story.len().saturating_sub(STORY_MAX);
    let told = story.into_iter().take(STORY_MAX).map(|(_, _, told)| told);
    told.chain((more > 0).then(|| format!("… and {} more", counted(more as u64, "line")))).collect()
}
