//! `shaketable demo`: a one-minute tour.
//!
//! Correct protocols pass; one with a planted bug is caught, shrunk and drawn.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use clap::Args;
use serde_json::json;
use shaketable_core::cases::case_format;
use shaketable_core::execution::parallel::threads;
use shaketable_core::execution::repetition::Attempt;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::{Budget, Runner, unlimited};
use shaketable_core::guard::interrupt;
use shaketable_core::output::atomic_file::write_atomic;
use shaketable_core::output::destination::require_regular;
use shaketable_core::output::shell::quoted;
use shaketable_core::output::terminal::{print, tell};
use shaketable_core::scenario::Strategy;
use shaketable_core::scenario::files::{LoadError, read};
use shaketable_core::scenario::tables::Tables;
use shaketable_core::sweep::case_store::Cases;
use shaketable_core::sweep::{Choice, Task, sweep};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::Verdict;
use shaketable_text::{Exit, Side, command, counted, grouped, headline};

use super::replay::{self, Replay};
use super::{refuse, shrink};
use crate::options::{Format, Look, Which};
use crate::output::progress::Show;
use crate::output::report_file::can_save_into;

#[derive(Args, Debug)]
pub struct Demo {
    /// Save the case and its HTML page in this directory
    #[arg(long, default_value = "shaketable-out", env = "SHAKETABLE_OUT", value_name = "DIR")]
    pub(crate) out: PathBuf,

    /// Choose the output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,
}

/// Scenarios that correct protocols survive, with the number of seeds to run of each.
const SURVIVED: [(&str, u64); 5] = [
    ("examples:/raft/crashes.toml", 40),
    ("examples:/paxos/crashes.toml", 30),
    ("examples:/synod/crashes.toml", 20),
    ("examples:/ring/crashes.toml", 20),
    ("examples:/dynamo/outages.toml", 20),
];

/// A scenario in which a leader returns stale reads.
const STALE: &str = include_str!("demo.txt");

/// Time limit for shrinking the failing run.
const SHRINKING: Duration = Duration::from_secs(15);

/// Runs the tour, and prints the next steps.
///
/// # Errors
/// If it cannot be printed.
pub(super) fn demo(args: &Demo, look: &Look, tables: &Tables) -> io::Result<Exit> {
    if !can_save_into(&args.out) {
        return Ok(Exit::Usage);
    }
    let stop = interrupt::handle();
    // JSON has only the replay of the planted bug.
    let narrate = |text: &str| if args.format.is_json() { Ok(()) } else { print(text) };
    narrate("Correct protocols under node crashes, network partitions and message loss:\n\n")?;
    for (path, seeds) in SURVIVED {
        let (exit, line) = survives(Path::new(path), seeds, &args.out, stop, tables);
        if exit == Exit::Pass {
            narrate(&line)?
        } else {
            print(&args.format.select(&line, json!({ "exit": exit.code(), "name": path })))?
        }
        if exit != Exit::Pass || stop.load(Ordering::Relaxed) {
            return Ok(if stop.load(Ordering::Relaxed) { Exit::Interrupted } else { exit });
        }
    }
    narrate("\nRaft with a planted bug: the leader serves reads without confirming its leadership.\n\n")?;
    match catch(&args.out, look, stop, tables) {
        Ok(smallest) => {
            let which = Which { seed: None, strategy: Strategy::File };
            let page = args.out.join("demo.html");
            let args = Replay {
                stored: false,
                full: false,
                step: None,
                junit: Default::default(),
                path: smallest,
                which,
                trace: None,
                page: Some(page.clone()),
                history: None,
                break_at: None,
                without_bug_in: None,
                format: args.format,
                compose: Default::default(),
            };
            replay::replay(&args, look, tables)?;
            narrate(&next_steps(&args.path, &page))?;
            Ok(Exit::Pass)
        }
        Err(wrong) => Ok(refuse(&LoadError::Wrong(wrong))),
    }
}

/// Runs some seeds of a scenario, and returns the result with a line that describes it.
fn survives(path: &Path, seeds: u64, out: &Path, stop: &AtomicBool, tables: &Tables) -> (Exit, String) {
    let scenario = match read(path, tables, false) {
        Ok(scenario) => scenario,
        Err(wrong) => return (refuse(&LoadError::Wrong(wrong)), String::new()),
    };
    let mut cases = Cases::new(out, case_format::render, *tables);
    let tasks = [Task::new(&scenario, &Choice::Range(0..seeds))];
    let summary = sweep(&tasks, threads(None), stop, &mut cases, |_| {});
    let (tested, exit) = (&summary.scenarios[0], summary.exit());
    let (operations, faults) = (grouped(tested.coverage.completed_ops), grouped(tested.coverage.faults_acted));
    let result = tested.result_text();
    let minutes = tested.simulated.as_nanos() / 60_000_000_000;
    let line = format!(
        "  {:<7} {seeds} seeds, {minutes:>2} min of simulated time, {operations:>7} operations, {faults:>5} faults: {result}\n",
        scenario.protocol.name
    );
    (exit, line)
}

/// Finds a run that shows the planted bug, and shrinks it. Returns the path of the smallest case.
fn catch(out: &Path, look: &Look, stop: &AtomicBool, tables: &Tables) -> Result<std::path::PathBuf, String> {
    let path = out.join("stale-reads.toml");
    require_regular(&path)?;
    write_atomic(&path, STALE).map_err(|error| format!("error: cannot write {}: {error}\n", path.display()))?;
    let scenario = read(&path, tables, false)?;
    let subject = Subject { scenario: &scenario, side: Side::Own };
    let failing = scenario.seeds.clone().find_map(|seed| {
        let Attempt { run, .. } = unlimited(Runner::UNLIMITED.attempt(subject, Seed(seed), false));
        let Verdict::Violation(violation) = &run.verdict else { return None };
        Some((violation.signature(), run))
    });
    let (signature, run) =
        failing.ok_or_else(|| format!("error: no seed of {} triggered the bug\n", path.display()))?;
    tell_unless_quiet(
        look,
        &format!("  seed {} violates {signature}, in {}\n", run.seed, counted(run.coverage.events, "event")),
    );
    let kept = Cases::new(out, case_format::render, *tables).save(&scenario, &run, &signature)?;
    let budget =
        Budget { runs: u64::MAX, deadline: Instant::now().checked_add(SHRINKING), threads: threads(None), stop };
    let wanted = shrink::Wanted { seed: None, to: None, budget };
    let quiet = Look { quiet: true, progress: Show::None, ..*look };
    let smaller = shrink::shrink_one(read(&kept, tables, false)?, wanted, &quiet, tables)?;
    tell_unless_quiet(look, &format!("  shrunk: {}\n\n", headline(&smaller.before, &smaller.after)));
    require_regular(Path::new(&smaller.to))?;
    Ok(smaller.to.into())
}

fn tell_unless_quiet(look: &Look, text: &str) {
    if !look.quiet {
        tell(text);
    }
}

fn next_steps(case: &Path, page: &Path) -> String {
    let steps = [
        (format!("open the failure report: {}", page.display()), None),
        ("replay the failure".to_owned(), Some(command(&format!("replay {}", quoted(case))))),
        (
            "compare it with the correct protocol".to_owned(),
            Some(command(&format!("diff {} --reference", quoted(case)))),
        ),
        ("run all scenarios (about five minutes)".to_owned(), Some(command("run examples:"))),
        ("test your own protocol".to_owned(), Some(command("new mystore"))),
        ("test an unmodified Linux program".to_owned(), Some(command("new myserver --program"))),
    ];
    let line = |(what, how): &(String, Option<String>)| match how {
        Some(how) => format!("  {what}: {how}\n"),
        None => format!("  {what}\n"),
    };
    format!("\nNext steps:\n{}", steps.iter().map(line).collect::<String>())
}
