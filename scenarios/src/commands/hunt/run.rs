//! Runs an opened hunt, and prints its progress and its results.

use std::io;
use std::num::NonZeroUsize;
use std::time::{Duration, Instant};

use shaketable_reports::{Executions, Exit, HuntDetails, Hunted, counted, grouped, hunted_text_with, new_finding_text};
use shaketable_reports::{Style, outcomes_junit};
use shaketable_sim::time::Span;

use super::results::{canaries, details, grounds, prey, span, write_pages};
use crate::cases::case_format;
use crate::cli::{Format, Look, Search};
use crate::execution::parallel::threads;
use crate::execution::runner::{Budget, Runner};
use crate::guard::{self, interrupt};
use crate::output::junit::Junit;
use crate::output::progress::Progress;
use crate::output::report_file::Report;
use crate::output::terminal::{print, stderr_style, stdout_style, tell};
use crate::runtime::RunCost;
use crate::runtime::executions::ExecutionCounts;
use crate::scenario::Scenario;
use crate::scenario::tables::Tables;
use crate::search::hunt::{Event, Hunt, Options, State, Store, Summary, Waivers};
use crate::sweep::case_store::Cases;
use crate::sweep::shards::Shard;
use crate::triage::{Baseline, Collector};

/// The options that `hunt` and `merge` share.
pub(in crate::commands) struct Output<'a> {
    pub(in crate::commands) format: Format,
    pub(in crate::commands) report: &'a Report,
    pub(in crate::commands) junit: &'a Junit,
    pub(in crate::commands) baseline: &'a Baseline,
    pub(in crate::commands) look: &'a Look,
    pub(in crate::commands) tables: Tables,
}

/// A hunt whose folder is open.
pub(super) struct Opened {
    pub(super) scenarios: Vec<Scenario>,
    pub(super) search: Search,
    pub(super) store: Store,
    pub(super) state: State,
    pub(super) collector: Collector,
    /// The executions before its scenarios were read.
    pub(super) executions: ExecutionCounts,
    /// The merged shards that were stopped before the end of their budget.
    pub(super) stopped_shards: Vec<Shard>,
}

/// The options that end a hunt or limit its threads. Without a budget, it ends with its lists.
#[derive(Default)]
pub(super) struct Limits {
    pub(super) runs: Option<u64>,
    pub(super) lasting: Option<Duration>,
    pub(super) jobs: Option<NonZeroUsize>,
    pub(super) fails_fast: bool,
    pub(super) waivers: Waivers,
}

pub(super) fn warn(troubles: &[String]) {
    for trouble in troubles {
        tell(&format!("warning: {trouble}\n"));
    }
}

/// Hunts within the limits, and prints the results. `conclude` turns the result of the hunt into
/// the exit status of the command.
pub(super) fn run(
    opened: Opened,
    limits: Limits,
    output: &Output<'_>,
    conclude: &dyn Fn(Exit) -> Exit,
) -> io::Result<Exit> {
    let Opened { scenarios, search, store, state, collector, executions, stopped_shards } = opened;
    let (folder, look, strategy) = (&store.folder, output.look, search.strategy());
    let mut cases = Cases::new(folder, case_format::render, output.tables);
    let began = Instant::now();
    let runner = Runner::new(Budget {
        runs: limits.runs.unwrap_or(u64::MAX),
        deadline: limits.lasting.and_then(guard::deadline),
        threads: threads(limits.jobs),
        stop: interrupt::handle_by_cancelling(),
    });

    let (mut progress, before) = (Progress::lines(look.progress, look.quiet), state.runs());
    let mut watch = |event: Event<'_>| match event {
        Event::Progress(state) => progress.say(|elapsed| progress_line(state, before, elapsed, limits.lasting)),
        Event::Found(_) | Event::Phase(_) if look.quiet => {}
        Event::Phase(text) => progress.tell(&format!("{text}\n")),
        Event::Found(find) => {
            let (finding, details) = (prey(find, folder, strategy, None), details(find, folder, strategy, None));
            progress.tell(&format!("{}\n", new_finding_text(&finding, &details, stderr_style(look.color))));
        }
    };
    let options = Options {
        is_guided: search == Search::Guided,
        fails_fast: limits.fails_fast,
        ends_with_lists: limits.runs.is_none() && limits.lasting.is_none(),
        waivers: limits.waivers.clone(),
    };
    let mut hunt = Hunt::new(&scenarios, (&cases, &store), state, options, &mut watch);
    let kept = hunt.run(runner);
    let Summary { state, clocks, branches, details: own_details, removal_time, troubles } = hunt.finish();
    progress.finish();
    warn(&troubles);
    if let Some(changes) = state.changes(&scenarios) {
        tell(&format!(
            "warning: the tested system changed during the hunt ({changes}); hunt again to test the new one\n"
        ));
    }

    let pages = write_pages(runner.until_interrupt(), &mut cases, &state, strategy);
    warn(&cases.troubles);
    // In JSON, only `speed` may depend on the host.
    let timed_threads = matches!(output.format, Format::Human).then_some(runner.budget.threads);
    let mut done = Hunted {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        strategy: search.name(),
        base: store.base,
        folder: folder.display().to_string(),
        interrupted: runner.is_interrupted(),
        elapsed: span(began.elapsed()),
        grounds: grounds(
            &scenarios,
            (&state, &limits.waivers),
            store.base,
            store.part(),
            &clocks,
            &stopped_shards,
            timed_threads,
        ),
        canaries: canaries(&scenarios, &state),
        prey: state.finds.iter().zip(pages).map(|(find, page)| prey(find, folder, strategy, page)).collect(),
    };
    let findings: Vec<_> =
        state.finds.iter().map(|find| details(find, folder, strategy, limits.waivers.file_for(find, &state))).collect();
    for (finding, details) in done.prey.iter_mut().zip(&findings) {
        finding.expected |= details.known.is_some();
    }
    let document = || done.document_with(&findings, Some(&collector.hunt(&done, &state, &scenarios, &branches)));
    let written = output.report.write(document);
    let has_programs = scenarios.iter().any(|scenario| scenario.runtime.cost() == RunCost::Seconds);
    let executions = Executions {
        by_purpose: executions.since_then(),
        removal_runs: state.removal_runs,
        removal_time: span(removal_time),
    };
    let exit = conclude(done.exit()).or(if kept.is_ok() && written { Exit::Pass } else { Exit::Usage });
    let mut details =
        HuntDetails { findings, executions: has_programs.then_some(executions), exit: Some(exit), ..own_details };
    let exit = output.junit.write(exit, &|| junit(&done, &details, exit));
    details.exit = Some(exit);
    print(&match output.format {
        Format::Human => hunted_text_with(&done, &details, stdout_style(look.color)),
        Format::Json => format!("{:#}\n", done.json_with(&details)),
    })?;
    // Print the findings first: they matter more than the state to resume from.
    if let Err(error) = kept {
        tell(&format!("error: cannot save the hunt's progress in {}: {error}\n", folder.display()));
    }
    Ok(exit)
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
    if let [lane] = &state.lanes[..]
        && let (tried, all @ 1..) = lane.races.counts()
    {
        let (runs, failures) = (counted(state.runs(), "run"), counted(found, "failure"));
        return format!("{runs}, {tried} of {all} pairs of requests, {failures} found{left}");
    }
    if let [lane] = &state.lanes[..]
        && let ((tried, all), runs @ 1..) = (lane.requests.counts(), lane.requests.remaining_runs())
    {
        // The elapsed time includes the control runs and the confirmations.
        // The run without faults, which is the first, precedes that time.
        let timed = state.runs().saturating_sub(before.max(1)).max(1);
        // A fault that breaks a shared fixture takes a whole run, which only the pace so far shows.
        let pace = state.runs().saturating_sub(1) * (all - tried) as u64 / tried.max(1) as u64;
        let runs = runs.max(runs.midpoint(pace));
        let needed = Span::secs((elapsed.as_secs() * runs / timed + 1).next_multiple_of(10));
        return format!(
            "{tried} of {all} lost responses (about {needed} more), {} found{left}",
            counted(found, "failure")
        );
    }
    format!("{}, {rate} per second, {} found{canary}{left}", counted(state.runs(), "run"), counted(found, "failure"))
}

/// Returns a test for the whole hunt, with its report, and one for each unexpected violation.
fn junit(done: &Hunted, details: &HuntDetails, exit: Exit) -> String {
    let names: Vec<&str> = done.grounds.iter().map(|scenario| scenario.name.as_str()).collect();
    let report = hunted_text_with(done, details, Style::Plain);
    let conclusion = report.lines().last().unwrap_or_default();
    let mut tests = vec![(names.join(", "), exit, format!("{conclusion}\n\n{report}"))];
    for finding in done.prey.iter().filter(|finding| !finding.expected) {
        let name = format!("{}: {}", finding.protocol, finding.signature);
        tests.push((name, Exit::Violation, format!("reproduce: {}", finding.reproduce)));
    }
    outcomes_junit("hunt", &tests)
}
