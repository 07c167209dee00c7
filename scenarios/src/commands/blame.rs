//! `shaketable blame`: finds when a failure became likely and when certain, and what happened then.

use std::io;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use clap::Args;
use serde_json::Value;
use shaketable_reports::{
    Blamed, Exit, Length, Onset, Side, Style, Told, Turn, blamed_json, blamed_text, counted, describe_event,
};
use shaketable_sim::rng::Seed;
use shaketable_sim::run::{Run, Verdict, Violation};
use shaketable_sim::sort::CompactSort;
use shaketable_sim::sorted::Map;
use shaketable_sim::time::{Instant, Span};
use shaketable_sim::trace::json::{self, Object};

use crate::cli::number::{number, number_in};
use crate::cli::{Format, Look, Which};
use crate::execution::run_once::{Attempt, Subject};
use crate::guard::{self, interrupt};
use crate::input::selection::ComposeOptions;
use crate::output::progress::{PAUSE, Show};
use crate::output::terminal::{print, stderr_style, stdout_style, tell};
use crate::registry::AnyService;
use crate::scenario::Scenario;
use crate::scenario::files::read;
use crate::scenario::tables::Tables;
use crate::search::blame::{Failure, Means, change_points, curve};
use crate::search::nearest::near;
use crate::sweep::parallel::threads;
use crate::trace::active_faults::faults_within;

#[derive(Args, Debug)]
pub(crate) struct Blame {
    /// Saved case or scenario
    #[arg(value_name = "FILE")]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    #[arg(required = false, required_unless_present = "compose_files")]
    pub(crate) path: PathBuf,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Number of continuations to run from each event
    #[arg(long, default_value_t = 100, value_parser = number_in::<u64>(1..=1_000_000), value_name = "N")]
    pub(crate) samples: u64,

    /// Maximum number of events at which to fork the run
    #[arg(long, default_value_t = 64, value_parser = number::<usize>, value_name = "N")]
    pub(crate) points: usize,

    /// Stop after this time, such as `30s`
    #[arg(long = "for", default_value = "2min", value_name = "TIME")]
    pub(crate) lasting: Span,

    /// Number of parallel runs [default: one per core]
    ///
    /// Does not affect the result unless the time limit is reached.
    #[arg(short, long, env = "SHAKETABLE_JOBS", value_parser = number::<NonZeroUsize>, value_name = "N")]
    pub(crate) jobs: Option<NonZeroUsize>,

    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    #[command(flatten)]
    pub(crate) compose: ComposeOptions,
}

/// Finds the events that made the failure likely, and prints them.
///
/// # Errors
/// If the report cannot be printed.
pub(super) fn blame(args: &Blame, look: &Look, tables: &Tables) -> io::Result<Exit> {
    let color = stderr_style(look.color) == Style::Color;
    let which = args.which;
    let failing =
        read(&args.path, tables, color).and_then(|scenario| scenario.by(which.strategy)).and_then(|scenario| {
            let (run, violation) = failing(&scenario, which.seed)?;
            // Keep what the seed draws before its run: it must not depend on how much of the run is
            // examined.
            Ok((scenario.drawn(run.seed).into_owned(), (run, violation)))
        });
    let (scenario, (run, violation)) = match failing {
        Ok(failing) => failing,
        Err(why) => {
            tell(&why);
            return Ok(Exit::Usage);
        }
    };
    let stop = interrupt::handle();
    let report = report(&scenario, &run, &violation, args, look, stop);
    print(&match args.format {
        Format::Human => blamed_text(&report, stdout_style(look.color)),
        Format::Json => format!("{:#}\n", blamed_json(&report)),
    })?;
    Ok(report.exit())
}

/// Runs the seed. Returns the run and its violation.
///
/// # Errors
/// If the run does not fail. The message is for people.
pub(super) fn failing(scenario: &Scenario, seed: Option<u64>) -> Result<(Run<AnyService>, Violation), String> {
    let path = scenario.path.display();
    let seed = seed.or(scenario.recorded.as_ref().map(|recorded| recorded.seed));
    let seed = seed.ok_or_else(|| format!("error: {path} is not a saved case: pass `--seed N`\n"))?;
    let Attempt { run, deterministic, .. } = Subject { scenario, side: Side::Own }.twice(Seed(seed));
    if !deterministic {
        return Err(format!("error: seed {seed} of {path} is nondeterministic, so it cannot be analysed\n"));
    }
    match run.verdict.clone() {
        Verdict::Violation(violation) => Ok((run, violation)),
        verdict => Err(format!("error: seed {seed} of {path} does not fail: {verdict}\n")),
    }
}

fn report(
    scenario: &Scenario,
    run: &Run<AnyService>,
    violation: &Violation,
    args: &Blame,
    look: &Look,
    stop: &AtomicBool,
) -> Blamed {
    let near = near(scenario, violation);
    let subject = Subject { scenario: &near, side: Side::Own };
    let signature = violation.signature();
    let last = last_event(subject, run, violation.at);
    let means = Means {
        samples: args.samples,
        points: args.points,
        deadline: guard::deadline(Duration::from_nanos(args.lasting.as_nanos())),
        threads: threads(args.jobs),
        stop,
    };
    let failure = Failure { subject, seed: run.seed, signature: &signature, last };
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
        interrupted: stop.load(Ordering::Relaxed),
    }
}

/// Returns the last event until a violation was seen.
fn last_event(subject: Subject<'_>, run: &Run<AnyService>, seen_at: Instant) -> u64 {
    let mut last = 0;
    subject.run_traced(run.seed, &mut |line| {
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
    let mut lines: Map<u64, Option<Value>> = turns.iter().map(|turn| (turn.after.event, None)).collect();
    subject.run_traced(run.seed, &mut |line| {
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
