//! Runs an opened hunt, and prints its progress and its results.

use std::io;
use std::num::NonZeroUsize;
use std::time::{Duration, Instant};

use shaketable_core::cases::case_format;
use shaketable_core::execution::parallel::threads;
use shaketable_core::execution::runner::{Budget, Runner};
use shaketable_core::guard::{self, interrupt};
use shaketable_core::output::heartbeat;
use shaketable_core::output::terminal::{print, stdout_style, tell};
use shaketable_core::runtime::RunCost;
use shaketable_core::runtime::executions::ExecutionCounts;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::sweep::case_store::Cases;
use shaketable_core::sweep::shard::Shard;
use shaketable_reports::documents::Document;
use shaketable_reports::junit::outcomes_junit;
use shaketable_text::Style;
use shaketable_text::{Executions, Exit, Hunted, counted, grouped, hunt_conclusion, hunted_json, hunted_text};

use super::announcer::Announcer;
use super::results::{add_lists, canaries, grounds, prey, span, write_pages};
use crate::options::{Format, Look, Search};
use crate::output::junit::Junit;
use crate::output::report_file::Report;
use crate::search::hunt::{
    Event, Guides, Hunt, Lists, Options, State, Store, Summary, Waivers, only_lists, open_guides,
};
use crate::triage::{Baseline, Collector};

/// The runs of Rust protocols are too fast for a status after each.
const STATUS_INTERVAL: Duration = Duration::from_millis(200);

/// The options that `hunt` and `merge` share.
pub(in crate::commands) struct Output<'a> {
    pub(in crate::commands) format: Format,
    pub(in crate::commands) details: bool,
    pub(in crate::commands) report: &'a Report,
    pub(in crate::commands) junit: &'a Junit,
    pub(in crate::commands) baseline: &'a Baseline,
    pub(in crate::commands) look: &'a Look,
    pub(in crate::commands) tables: Tables,
    pub(in crate::commands) guides: Option<&'static dyn Guides>,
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
    conclude: &dyn Fn(&Hunted) -> Exit,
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

    let options = Options {
        guides: output.guides,
        is_guided: search == Search::Guided,
        fails_fast: limits.fails_fast,
        ends_with_lists: limits.runs.is_none() && limits.lasting.is_none(),
        waivers: limits.waivers.clone(),
    };
    let is_expensive = scenarios.iter().any(|scenario| scenario.runtime.cost() == RunCost::Seconds);
    let (mut announcer, mut updated, before) = (Announcer::new(output, folder, strategy), began, state.runs());
    let show_status = |state: &State, lists: Option<&dyn Lists>| {
        heartbeat::set_status(&progress_line(state, lists, before, began.elapsed()));
    };
    heartbeat::set_deadline(runner.budget.deadline);
    show_status(&state, only_lists(&open_guides(&scenarios, &state, &store, &options)));
    let mut watch = |event: Event<'_>| match event {
        _ if look.quiet => {}
        Event::Progress(state, lists) => {
            announcer.on_run(state);
            if is_expensive || updated.elapsed() >= STATUS_INTERVAL {
                updated = Instant::now();
                show_status(state, lists);
            }
        }
        Event::Phase(text) => tell(&format!("{text}\n")),
        Event::Reducing => heartbeat::set_status("removing the unneeded faults of that finding"),
        Event::Reduced(old, new) => announcer.on_reduction(old, new),
        Event::Found(find) => {
            announcer.on_finding(find);
            if is_expensive {
                // The counts of the last status would deny this finding until its run is counted.
                heartbeat::set_status("checking that finding");
            }
        }
    };
    let mut hunt = Hunt::new(&scenarios, (&cases, &store), state, options.clone(), &mut watch);
    let kept = hunt.run(runner);
    let Summary { state, clocks, branches, unreached, mechanisms, removal_time, troubles } = hunt.finish();
    heartbeat::set_deadline(None);
    heartbeat::set_status("writing the report");
    warn(&troubles);
    if let Some(changes) = state.changes(&scenarios) {
        tell(&format!(
            "warning: the tested system changed during the hunt ({changes}); hunt again to test the new one\n"
        ));
    }

    announcer.before_pages(&state);
    let pages = write_pages(runner.until_interrupt(), &mut cases, &state, strategy);
    warn(&cases.troubles);
    // In JSON, only `speed` may depend on the host.
    let timed_threads = matches!(output.format, Format::Human).then_some(runner.budget.threads);
    let guides = open_guides(&scenarios, &state, &store, &options);
    let mut done = Hunted {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        strategy: search.name(),
        base: store.base,
        folder: folder.display().to_string(),
        interrupted: runner.is_interrupted(),
        elapsed: span(began.elapsed()),
        grounds: grounds(&scenarios, &state, &guides, &clocks, &stopped_shards, timed_threads),
        canaries: canaries(&scenarios, &state),
        prey: state.finds.iter().zip(pages).map(|(find, page)| prey(find, folder, strategy, page)).collect(),
        unreached,
        mechanisms,
        ..Hunted::default()
    };
    for (hunted, scenario) in done.grounds.iter_mut().zip(&scenarios) {
        super::results::check_images(hunted, scenario, store.base, &output.tables);
    }
    add_lists(&mut done, &scenarios, &guides, store.part(), (&clocks, timed_threads));
    for (finding, find) in done.prey.iter_mut().zip(&state.finds) {
        finding.known = limits.waivers.file_for(find, &state).map(str::to_owned);
        finding.expected |= finding.known.is_some();
    }
    tell(&limits.waivers.near_misses(&state));
    let document = || Document::of_hunt(&done, Some(&collector.hunt(&done, &state, &scenarios, &branches)));
    let written = output.report.write(document);
    done.executions = is_expensive.then(|| Executions {
        by_purpose: executions.since_then(),
        removal_runs: state.removal_runs,
        removal_time: span(removal_time),
    });
    let exit = conclude(&done).or(if kept.is_ok() && written { Exit::Pass } else { Exit::Usage });
    let exit = output.junit.write(exit, &|| junit(&done, exit));
    print(&match output.format {
        Format::Human if output.details => hunted_text(&done, stdout_style(look.color)),
        Format::Human => announcer.finish(&state, &done),
        Format::Json => format!("{:#}\n", hunted_json(&done, exit)),
    })?;
    // Print the findings first: they matter more than the state to resume from.
    if let Err(error) = kept {
        tell(&format!("error: cannot save the hunt's progress in {}: {error}\n", folder.display()));
    }
    Ok(exit)
}

/// Describes the progress, for people who wait.
fn progress_line(state: &State, guide: Option<&dyn Lists>, before: u64, elapsed: Duration) -> String {
    let found = counted(state.finds.iter().filter(|find| !find.expected).count() as u64, "failure");
    let start = format!("{}, {found}", counted(state.runs(), "run"));
    let runs = state.runs().saturating_sub(before);
    if let Some(guide) = guide
        && let remaining @ 1.. = guide.remaining_runs(Shard::WHOLE)
    {
        let lists = guide.lists();
        if let Some(suspect) = lists.iter().find_map(|list| list.suspects.first()) {
            return format!("{start}; confirming {suspect}");
        }
        let (tried, all) = lists.iter().fold((0, 0), |(tried, all), list| (tried + list.tried, all + list.all));
        let minutes = elapsed.as_secs().saturating_mul(remaining).checked_div(runs).map(|seconds| seconds / 60 + 1);
        let needed = minutes.map_or(String::new(), |minutes| format!(", about {minutes}min more"));
        return format!("{start}; {tried} of {all} faults tried{needed}");
    }
    let rate = match u128::from(runs) * 1_000_000 / elapsed.as_millis().max(1) {
        0 => return start,
        thousandths @ 1..1_000 => format!("0.{thousandths:03}"),
        thousandths => grouped(u64::try_from(thousandths / 1_000).unwrap_or(u64::MAX)),
    };
    let is_blind = state.canaries.iter().any(|canary| canary.found.is_none() && canary.runs > 0);
    format!("{start}; {rate} runs per second{}", if is_blind { ", canary not found yet" } else { "" })
}

/// Returns a test for the whole hunt, with its report, and one for each unexpected violation.
fn junit(done: &Hunted, exit: Exit) -> String {
    let names: Vec<&str> = done.grounds.iter().map(|scenario| scenario.name.as_str()).collect();
    let report = hunted_text(done, Style::Plain);
    let conclusion = hunt_conclusion(done);
    let mut tests = vec![(names.join(", "), exit, format!("{conclusion}\n\n{report}"))];
    for finding in done.prey.iter().filter(|finding| !finding.expected) {
        let name = format!("{}: {}", finding.protocol, finding.signature);
        tests.push((name, Exit::Violation, format!("reproduce: {}", finding.reproduce)));
    }
    outcomes_junit("hunt", &tests)
}
