//! `shaketable blame`: finds when a failure became likely and when certain, and what happened then.

use std::io;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use serde_json::Value;
use shaketable_core::cases::case_format::{render, render_minimal};
use shaketable_core::execution::parallel::threads;
use shaketable_core::execution::repetition::Attempt;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::{Budget, Executed, Outputs, Runner, unlimited};
use shaketable_core::guard::{self, interrupt};
use shaketable_core::input::selection::ComposeOptions;
use shaketable_core::output::shell::quoted;
use shaketable_core::output::terminal::{print, stderr_style, stdout_style, tell};
use shaketable_core::runtime::RunCost;
use shaketable_core::scenario::files::read;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::scenario::{Scenario, Strategy};
use shaketable_core::sweep::case_store::{Cases, Exhibit};
use shaketable_core::trace::active_faults::faults_within;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::trace::TextSink;
use shaketable_sim::trace::json::{self, Object};
use shaketable_text::{
    Blamed, Exit, Length, NeededFaults, Onset, Side, Style, Told, Turn, blamed_json, blamed_text, command, counted,
    describe_event, needed_faults_text,
};
use shaketable_verdicts::necessity::Rigor;

use super::shrink::OUT;
use crate::options::number::{number, number_in};
use crate::options::{Format, Look, Which};
use crate::output::progress::{PAUSE, Show};
use crate::search::blame::{Failure, Means, change_points, curve};
use crate::search::nearest::{FailedRun, near};
use crate::search::necessary::{Reduced, reduce};

#[derive(Args, Debug)]
pub struct Blame {
    /// Take the run from this saved case or scenario
    #[arg(value_name = "FILE")]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    #[arg(required = false, required_unless_present = "compose_files")]
    pub(crate) path: PathBuf,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Run this many continuations from each selected event [default: 100; for programs, 8]
    #[arg(long, value_parser = number_in::<u64>(1..=1_000_000), value_name = "N")]
    pub(crate) samples: Option<u64>,

    /// Fork the run at no more than this many events [default: 64; for programs, 6]
    #[arg(long, value_parser = number::<usize>, value_name = "N")]
    pub(crate) points: Option<usize>,

    /// Stop after this time, such as `30s`
    #[arg(long = "for", default_value = "2min", value_name = "TIME")]
    pub(crate) lasting: Span,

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

/// The default numbers of samples and points. A run of programs takes seconds.
const EFFORT: (u64, usize) = (100, 64);
const PROGRAM_EFFORT: (u64, usize) = (8, 6);

const RIGOR: Rigor = Rigor { failures: 6, seeds: 48 };

/// The faults that a failure of programs needs, and where the run without the others was saved.
struct Necessity {
    faults: NeededFaults,
    is_cut_short: bool,
    reproduce: Option<String>,
    page: Option<String>,
}

/// Finds the events that made the failure likely, and prints them.
///
/// # Errors
/// If the report cannot be printed.
pub(super) fn blame(args: &Blame, look: &Look, tables: &Tables) -> io::Result<Exit> {
    let color = stderr_style(look.color) == Style::Color;
    let which = args.which;
    let deadline = guard::deadline(Duration::from_nanos(args.lasting.as_nanos()));
    let failing = read(&args.path, tables, color)
        .and_then(|scenario| scenario.without_sequence().by(which.strategy))
        .and_then(|scenario| {
            let failed = failing(&scenario, which.seed)?;
            // Keep what the seed draws before its run: it must not depend on how much of the run is
            // examined.
            Ok((scenario.drawn(failed.run.seed).into_owned(), failed))
        });
    let (scenario, failed) = match failing {
        Ok(failing) => failing,
        Err(why) => {
            tell(&why);
            return Ok(Exit::Usage);
        }
    };
    let stop = interrupt::handle_by_cancelling();
    let is_costly = scenario.runtime.cost() == RunCost::Seconds;
    let (samples, points) = if is_costly { PROGRAM_EFFORT } else { EFFORT };
    let (samples, points) = (args.samples.unwrap_or(samples), args.points.unwrap_or(points));
    let runner = Runner::new(Budget { runs: u64::MAX, deadline, threads: threads(args.jobs), stop });
    let style = stdout_style(look.color);

    let necessity = is_costly.then(|| necessity(runner, &scenario, &failed, tables));
    if let (Some(Necessity { faults, is_cut_short, reproduce, page }), Format::Human) = (&necessity, args.format) {
        let saved = (reproduce.as_deref(), page.as_deref());
        print(&(needed_faults_text(&failed.failure.signature, (faults, *is_cut_short), saved, style) + "\n"))?;
    }
    let report = report(&scenario, &failed, Means { samples, points, runner }, look);
    let mut json = blamed_json(&report);
    if let Some(Necessity { faults, reproduce, page, .. }) = &necessity {
        json["faults"] = faults.json();
        (json["reproduce"], json["page"]) = (reproduce.clone().into(), page.clone().into());
    }
    print(&match args.format {
        Format::Human => blamed_text(&report, style),
        Format::Json => format!("{json:#}\n"),
    })?;
    // The necessary faults are a result even if no time was left for continuations.
    let has_result = necessity.is_some_and(|necessity| necessity.faults.is_minimal);
    Ok(if has_result && report.exit() == Exit::Inconclusive { Exit::Stopped } else { report.exit() })
}

/// Removes the unneeded faults, and saves the resulting case with its page.
fn necessity(runner: Runner<'_>, scenario: &Scenario, failed: &FailedRun, tables: &Tables) -> Necessity {
    let FailedRun { run, failure, .. } = failed;
    let Reduced { failing, faults, is_smaller, is_cut_short, .. } =
        reduce(runner, scenario, (run, failure.clone()), RIGOR);
    let is_news = is_smaller || (faults.is_minimal && !scenario.has_minimal_faults(run));
    if !is_news || run.applied.is_empty() {
        return Necessity { faults, is_cut_short, reproduce: None, page: None };
    }
    let mut cases = Cases::new(Path::new(OUT), if faults.is_minimal { render_minimal } else { render }, *tables);
    let signature = &failure.signature;
    let saved = cases.save(&failing.scenario, &failing.run, signature);
    let saved = saved.inspect_err(|why| tell(&format!("warning: {why}\n"))).ok();
    let exhibit = Exhibit { side: Side::Own, signature, seed: failing.run.seed.0, reproduce: None };
    let page = saved.as_ref().and_then(|path| cases.draw_one(Runner::UNLIMITED, path, Strategy::File, &exhibit));
    Necessity { faults, is_cut_short, reproduce: saved.map(|path| command(&format!("replay {}", quoted(&path)))), page }
}

/// Runs the seed twice.
///
/// # Errors
/// If the run does not fail. The message is for people.
pub(super) fn failing(scenario: &Scenario, seed: Option<u64>) -> Result<FailedRun, String> {
    let path = scenario.path.display();
    let seed = seed.or(scenario.recorded.as_ref().map(|recorded| recorded.seed));
    let seed = seed.ok_or_else(|| format!("error: {path} is not a saved case: pass `--seed N`\n"))?;
    let attempt = Subject::own(scenario).twice(Seed(seed), Outputs::ALL);
    let (failure, Attempt { run, deterministic, .. }) = (attempt.failure(), attempt);
    if !deterministic {
        return Err(format!("error: seed {seed} of {path} is nondeterministic, so it cannot be analysed\n"));
    }
    match (run.verdict.clone(), failure) {
        (Verdict::Violation(violation), Some(failure)) => Ok(FailedRun { run, violation, failure }),
        (verdict, _) => Err(super::does_not_fail(scenario, seed, &verdict)),
    }
}

fn report(scenario: &Scenario, failed: &FailedRun, means: Means<'_>, look: &Look) -> Blamed {
    let FailedRun { run, violation, failure: key } = failed;
    let near = near(means.runner, scenario, failed);
    let subject = Subject { scenario: &near, side: Side::Own };
    let signature = violation.signature();
    // Finding the last event takes a run.
    let last = if means.runner.is_over() { 0 } else { last_event(subject, run, violation.at) };
    let failure = Failure { subject, seed: run.seed, key, last };
    let mut reported = std::time::Instant::now();
    let (points, spent) = curve(failure, means, &mut |points| {
        if !look.quiet && look.progress != Show::None && reported.elapsed() >= PAUSE {
            reported = std::time::Instant::now();
            tell(&format!("forked at {} so far\n", counted(points as u64, "event")));
        }
    });
    let (likely, certain, turns) =
        (change_points::likely(&points), change_points::certain(&points), change_points::turns(&points));
    let named = [likely, certain].into_iter().filter_map(|onset| match onset {
        Onset::At(turn) => Some(turn),
        Onset::Beginning | Onset::Never => None,
    });
    let named: Vec<Turn> = named.chain(turns.iter().copied()).collect();
    Blamed {
        case: scenario.path.display().to_string(),
        until: Instant::ZERO + near.plan.duration,
        protocol: subject.protocol(),
        seed: run.seed.0,
        seen_at: violation.at,
        told: tell_events(subject, run, &named),
        points,
        likely,
        certain,
        turns,
        signature,
        spent,
        interrupted: means.runner.is_interrupted(),
    }
}

/// Passes on the events of a run. A run of programs is executed only once for this.
fn for_each_event(subject: Subject<'_>, seed: Seed, visit: TextSink<'_>) {
    match unlimited(Runner::UNLIMITED.trace(subject, seed)) {
        Some(Executed { trace: Some(events), .. }) => events.lines().for_each(visit),
        _ => drop(subject.run_traced(seed, visit)),
    }
}

/// Returns the last event until a violation was seen.
fn last_event(subject: Subject<'_>, run: &Run<AnyService>, seen_at: Instant) -> u64 {
    let mut last = 0;
    for_each_event(subject, run.seed, &mut |line| {
        let line = Object::split(line).unwrap_or_default();
        if let (Some(id), Some(at)) = (line.number("id"), line.number("t"))
            && at <= seen_at.as_nanos()
        {
            last = id;
        }
    });
    last.min(run.coverage.events)
}

/// Describes the later event of each turn.
fn tell_events(subject: Subject<'_>, run: &Run<AnyService>, turns: &[Turn]) -> Vec<(u64, Told)> {
    if turns.is_empty() {
        return Vec::new();
    }
    let mut lines: Map<u64, Option<Value>> = turns.iter().map(|turn| (turn.after.event, None)).collect();
    for_each_event(subject, run.seed, &mut |line| {
        if let Some(wanted) = Object::split(line).and_then(|line| lines.get_mut(&line.number("id")?)) {
            *wanted = Some(json::parse(line));
        }
    });
    let at_turn = |turn: &Turn| {
        let event = turn.after.event;
        let line = lines.get(&event).cloned().flatten();
        let plan = &subject.scenario.plan;
        let words = line.as_ref().map_or_else(
            || vec!["an event that traces do not record".to_owned()],
            |line| describe_event(line, Length::BRIEF),
        );
        let faults = faults_within(turn.after.at, turn.after.at, &run.applied, plan);
        (event, Told { line, words, faults: subject.scenario.protocol.node_names.apply_all(&faults) })
    };
    let mut told: Vec<(u64, Told)> = turns.iter().map(at_turn).collect();
    told.compact_sort_by_key(|(event, _)| *event);
    told.dedup_by_key(|(event, _)| *event);
    told
}
