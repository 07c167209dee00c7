//! `shaketable diff`: where two runs diverge, and why.

use std::io;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;
use serde_json::{Value, json};
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::{Budget, Runner};
use shaketable_core::guard::interrupt;
use shaketable_core::input::selection::{ComposeOptions, Selection};
use shaketable_core::output::atomic_file::write_atomic;
use shaketable_core::output::terminal::{print, stderr_style, stdout_style, tell};
use shaketable_core::scenario::files::read;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::trace::traced_run::{Keep, Source, TracedRun, is_trace, record};
use shaketable_reports::page::page;
use shaketable_sim::base::time::{Instant as SimulatedTime, Span};
use shaketable_text::{DiffReport, DiffedRun, Difference, Exit, Side, Style, command, counted, difference};

use super::blame::failing;
use crate::options::number::number;
use crate::options::{Format, Look, Which};
use crate::output::progress::Progress;
use crate::search::nearest::nearest;

#[derive(Args, Debug)]
pub struct Diff {
    /// Take the first run from this trace, saved case or scenario
    #[arg(value_name = "A")]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    #[arg(required = false, required_unless_present = "compose_files")]
    pub(crate) one: PathBuf,

    /// Take the second run from this file [default: the first file]
    #[arg(value_name = "B")]
    pub(crate) other: Option<PathBuf>,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Use this seed for the second run, such as `8` [default: the seed of the first run]
    #[arg(long, value_parser = number::<u64>, value_name = "N")]
    pub(crate) other_seed: Option<u64>,

    /// Compare the run with that of the same protocol without its planted bug
    #[arg(long)]
    pub(crate) reference: bool,

    /// Search for the passing run that is most similar to a failing run, and compare the two
    ///
    /// The search looks for the latest event after which different randomness lets the run pass.
    /// Both runs are identical up to that event. If the randomness makes no difference, the search
    /// removes one fault instead.
    #[arg(long, conflicts_with_all = ["other", "other_seed", "reference"])]
    pub(crate) nearest: bool,

    /// Stop the search of `--nearest` after this time, such as `30s`
    #[arg(long = "for", default_value = "1min", requires = "nearest", value_name = "TIME")]
    pub(crate) lasting: Span,

    /// Write an HTML page with both runs side by side to this file
    #[arg(long, value_name = "FILE")]
    pub(crate) page: Option<PathBuf>,

    /// Choose the output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    #[command(flatten)]
    pub(crate) compose: ComposeOptions,
}

impl Diff {
    fn keep(&self) -> Keep {
        if self.page.is_some() { Keep::ALL } else { Keep::EVENTS }
    }
}

/// The runs that are compared.
struct Pair {
    one: TracedRun,
    other: TracedRun,
    /// When the second run was cut off, if it would have continued.
    left: Option<SimulatedTime>,
    /// Other notes on the second run, one line each.
    notes: Vec<String>,
    /// Exit status if no error occurs.
    exit: Exit,
}

/// Why there is nothing to compare, with the exit status.
struct Refusal(Exit, String);

impl From<String> for Refusal {
    fn from(wrong: String) -> Refusal {
        Refusal(Exit::Usage, wrong)
    }
}

/// Compares the runs in `args`, and prints where they diverge. That is the expected result, and no
/// failure.
///
/// # Errors
/// If it cannot be printed.
pub(super) fn diff(args: &Diff, look: &Look, tables: &Tables) -> io::Result<Exit> {
    let both = if args.nearest { failing_and_passing(args, look, tables) } else { both(args, look, tables) };
    let Pair { one, other, left, notes, exit } = match both {
        Ok(both) => both,
        Err(Refusal(exit, why)) => {
            tell(&why);
            return Ok(exit);
        }
    };
    let found = difference(&one.recording, &other.recording);
    if let Some(path) = &args.page {
        let names = match (args.reference, args.nearest) {
            (true, _) => ["with the bug", "without the bug"],
            (_, true) => ["failing", "nearest passing"],
            _ => ["A", "B"],
        };
        let text = page(&one.shown(names[0]), Some((&other.shown(names[1]), &found)));
        if let Err(error) = write_atomic(path, &text) {
            tell(&format!("error: cannot write {}: {error}\n", path.display()));
            return Ok(Exit::Usage);
        }
    }
    let is_alone = !args.reference && !args.nearest;
    let runs = [
        DiffedRun { recording: &one.recording, until: None, replay: Some(&one.reproduce) },
        DiffedRun { recording: &other.recording, until: left, replay: is_alone.then_some(&other.reproduce) },
    ];
    let text = DiffReport { runs, notes: &notes, difference: &found }.text(stdout_style(look.color));
    let runs = [0, 1].map(|side| side_json([&one, &other][side], &found, side));
    let (common, shared) = (found.common, &found.shared);
    let json = json!({
        "exit": exit.code(),
        "identical": found.at.is_none(),
        "common-events": common,
        "shared": shared,
        "runs": runs,
        "notes": notes,
    });
    print(&args.format.select(&text, json))?;
    Ok(exit)
}

/// Describes the first or the second run, and what only it has.
fn side_json(run: &TracedRun, found: &Difference, side: usize) -> Value {
    let recording = &run.recording;
    let event = found.at.and_then(|places| recording.events.get(places[side].0 as usize));
    let later = found.later.iter().map(|later| json!({ "about": later.about, "outcome": later.sides[side] }));
    json!({
        "protocol": recording.about.protocol,
        "seed": recording.about.seed,
        "verdict": recording.outcome.as_ref().map(|outcome| &outcome.verdict),
        "signature": recording.violation().map(|violation| &violation.signature),
        "reproduce": run.reproduce,
        "event": event.map(|event| event.number),
        "differences": found.sides[side],
        "later": later.collect::<Vec<_>>(),
    })
}

/// Finds a failing run, and the nearest one that passes.
fn failing_and_passing(args: &Diff, look: &Look, tables: &Tables) -> Result<Pair, Refusal> {
    if is_trace(&args.one) {
        let path = args.one.display();
        return Err(Refusal::from(format!(
            "error: {path} is a trace, which cannot be re-executed: pass the saved case, or the scenario and its seed\n"
        )));
    }
    let scenario = read(&args.one, tables, stderr_style(look.color) == Style::Color);
    let scenario = scenario.and_then(|scenario| scenario.without_sequence().by(args.which.strategy))?;
    let failed = failing(&scenario, args.which.seed)?;
    let run = &failed.run;
    let one = record(Subject { scenario: &scenario, side: Side::Own }, run.seed, args.keep(), tables);
    let drawn = scenario.drawn(run.seed).into_owned();
    let deadline = Instant::now().checked_add(Duration::from_nanos(args.lasting.as_nanos()));
    let runner = Runner::new(Budget { deadline, stop: interrupt::handle_by_cancelling(), ..Budget::UNLIMITED });
    let mut progress = Progress::lines(look.progress, look.quiet);
    let said = |tried: u64| format!("{} tried", counted(tried, "run"));
    let searched = nearest(runner, &drawn, &failed, &mut |tried| progress.say(|_| said(tried)));
    progress.finish();
    let interrupted = runner.is_interrupted();
    let why = if interrupted { "interrupted" } else { "time limit reached (`--for`)" };
    let Some(nearest) = searched.nearest else {
        let (path, tried) = (args.one.display(), counted(searched.tried, "run"));
        let what = match searched.cut_short {
            true => format!("{why}: no passing run was found in {tried}"),
            false => {
                format!(
                    "none of {tried} near seed {} of {path} passes, either with different randomness or with one \
                     fault removed",
                    run.seed
                )
            }
        };
        let help = match scenario.bug {
            Some(_) => "`--reference` compares the run with the same protocol without its planted bug",
            None => "`--other-seed` compares the run with another seed, such as one that passes",
        };
        let exit = if interrupted { Exit::Interrupted } else { Exit::Inconclusive };
        return Err(Refusal(exit, format!("{what}\n   = help: {help}\n")));
    };
    let mut other = record(Subject { scenario: &nearest.scenario, side: Side::Own }, run.seed, args.keep(), tables);
    let seed = args.which.seed.map_or(String::new(), |seed| format!(" --seed {seed}{}", args.which.strategy.option()));
    other.reproduce = command(&format!("diff {}{seed} --nearest", Selection::of(&args.one).arguments()));
    let mut notes = vec![format!("B is {}", nearest.how)];
    notes.extend(nearest.until.map(|until| format!("B also fails if it continues, so it is stopped at {until}")));
    notes.extend(searched.cut_short.then(|| format!("{why}: a closer passing run may exist")));
    let exit = if interrupted { Exit::Interrupted } else { Exit::Pass };
    Ok(Pair { one, other, left: nearest.until, notes, exit })
}

fn both(args: &Diff, look: &Look, tables: &Tables) -> Result<Pair, Refusal> {
    let color = stderr_style(look.color) == Style::Color;
    let one = Source::open(&args.one, args.which.run(), Side::Own, tables, color)?.record(args.keep(), tables)?;
    let path = args.other.as_ref().unwrap_or(&args.one);
    let side = if args.reference { Side::Reference } else { Side::Own };
    // If the other file is another case, each run has the seed that it was recorded with.
    let seed = args.other_seed.or(args.which.seed);
    let mut other =
        Source::open(path, (seed, args.which.strategy), side, tables, color)?.record(args.keep(), tables)?;
    if args.reference {
        // No other command runs only the reference.
        let seed = seed.map_or(String::new(), |seed| format!(" --seed {seed}{}", args.which.strategy.option()));
        other.reproduce = command(&format!("diff {}{seed} --reference", Selection::of(&args.one).arguments()));
    }
    Ok(Pair { one, other, left: None, notes: Vec::new(), exit: Exit::Pass })
}
