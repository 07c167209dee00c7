//! `shaketable replay`: replays one seed, and compares a saved case with what was recorded.

use std::io::{self, BufWriter, Write};
use std::mem::ManuallyDrop;
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::{Value, json};
use shaketable_core::cases::case_format::render;
use shaketable_core::cases::replay::{Comparison, compare};
use shaketable_core::debug::breakpoint::break_at;
use shaketable_core::debug::inspection::without_bug_in;
use shaketable_core::debug::step;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::{Outputs, Runner, unlimited};
use shaketable_core::input::selection::{ComposeOptions, Selection};
use shaketable_core::output::atomic_file::write_atomic;
use shaketable_core::output::shell::quoted;
use shaketable_core::output::terminal::{print, stderr_style, stdout_style, tell, unless_closed};
use shaketable_core::output::{destination, streams};
use shaketable_core::runtime::cause::Cause;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::checks::results_json;
use shaketable_core::scenario::files::read;
use shaketable_core::scenario::origin::{CaseSettings, note_stored_copies};
use shaketable_core::scenario::tables::Tables;
use shaketable_core::sweep::case_store::Cases;
use shaketable_core::sweep::judge_pass;
use shaketable_core::trace::trace_writer::TraceFile;
use shaketable_core::trace::traced_run::{Keep, Source, outline, record_cached};
use shaketable_histories::drawn::contradiction;
use shaketable_histories::export::{export, header};
use shaketable_reports::junit::outcomes_junit;
use shaketable_reports::page::page;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::Verdict;
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::plan::Outline;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkKind};
use shaketable_sim::trace::Scope;
use shaketable_text::recording::Recording;
use shaketable_text::{
    BEYOND_ASSUMPTIONS, Evidence, Exit, ReplayReport, Replayed, RunSummary, Side, Style, Tested, Verdicts, command,
    counted, explanation_json, not_checked, replayed_json, run_verdict, suspects_json, what_held,
};
use shaketable_verdicts::result;

use super::next_step::next_step;
use super::shrink::OUT;
use crate::options::number::number_in;
use crate::options::{Format, Look, Which};
use crate::output::junit::Junit;

const NOTHING_TESTED: &str = "nothing tested";

#[derive(Args, Debug)]
pub struct Replay {
    /// Take the run from this saved case, scenario or trace
    #[arg(value_name = "FILE")]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    #[arg(required = false, required_unless_present = "compose_files")]
    pub(crate) path: PathBuf,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Replay a regression case with the settings that it has stored, instead of those that its
    /// scenario has now
    #[arg(long, conflicts_with = "build")]
    pub(crate) stored: bool,

    /// Show the events around the steps of a violation, the states of the nodes, and the whole
    /// timeline
    #[arg(long)]
    pub(crate) full: bool,

    /// Show one numbered step of a violation in full, and how to stop a debugger there
    #[arg(long, conflicts_with_all = ["full", "trace", "page", "history", "format", "junit", "break_at"], value_parser = number_in::<u64>(1..=u64::MAX), value_name = "N")]
    pub(crate) step: Option<u64>,

    /// Write every event to this file, one JSON object per line
    ///
    /// With `-`, the output goes to stdout, and the report to stderr.
    #[arg(long, value_name = "FILE")]
    pub(crate) trace: Option<PathBuf>,

    /// Write a self-contained HTML page of the run to this file
    #[arg(long, value_name = "FILE")]
    pub(crate) page: Option<PathBuf>,

    /// Write the client history to this file, for `shaketable check`
    ///
    /// With `-`, the output goes to stdout, and the report to stderr.
    #[arg(long, value_name = "FILE")]
    pub(crate) history: Option<PathBuf>,

    /// Stop in the debugger just before this event, such as `57`
    ///
    /// Start the program under gdb or lldb. The seed runs once, and only its verdict is printed.
    #[arg(long, conflicts_with_all = ["trace", "page", "history", "format", "junit"], value_parser = number_in::<u64>(1..=u64::MAX), value_name = "N")]
    pub(crate) break_at: Option<u64>,

    /// For the benchmark of explanations: run this event without the planted bug
    #[arg(long, hide = true, value_parser = number_in::<u64>(0..=u64::MAX), value_name = "N")]
    pub(crate) without_bug_in: Option<u64>,

    /// Choose the output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    #[command(flatten)]
    pub(crate) junit: Junit,

    #[command(flatten)]
    pub(crate) compose: ComposeOptions,
}

/// Replays the run in `args`, and prints the result.
///
/// # Errors
/// If the report cannot be printed.
pub(super) fn replay(args: &Replay, look: &Look, tables: &Tables) -> io::Result<Exit> {
    let color = stderr_style(look.color) == Style::Color;
    let tables = &if args.stored { Tables { case_settings: CaseSettings::Stored, ..*tables } } else { *tables };
    let (mut scenario, seed, traced_digest) = match open(args, tables, color) {
        Ok((Scenario { recorded: None, .. }, ..)) if args.stored => {
            return Ok(wrong("error: `--stored` needs a saved case\n"));
        }
        Ok(opened) => opened,
        Err(why) => return Ok(wrong(&why)),
    };
    // The run of programs leaves its whole trace in the cache.
    scenario.plan.outline = (!scenario.protocol.hosted).then_some(Outline::Timeline);
    let subject = Subject { scenario: &scenario, side: Side::Own };
    if let Some(event) = args.break_at {
        return debug(subject, Seed(seed), event, tables);
    }
    if let Some(event) = args.without_bug_in {
        let run = without_bug_in(event, || subject.run_traced(Seed(seed), &mut |_| {}));
        print(&format!("{}\n", json!({ "verdict": run.verdict, "digest": format!("{:016x}", run.digest) })))?;
        return Ok(result::judge(run_verdict(&run.verdict).into()).exit());
    }
    streams::mute_repetitions();
    scenario.warn_of_changed_origin(tables);
    note_stored_copies(std::slice::from_ref(&scenario));
    let Comparison { replayed: mut result, run, found, .. } =
        compare(Runner::on_all_cores(), subject, Seed(seed), Outputs::TRACE);
    let cause = Cause::of(&run.diagnosis).cloned();
    let (subject, seed) = (Subject { scenario: found.as_ref().unwrap_or(&scenario), ..subject }, run.seed.0);
    if result.wavering.is_none() && subject.varies(&run) {
        result.wavering = Some(subject.split(run.seed));
    }
    if let Verdict::Violation(violation) = &mut result.verdict {
        violation.story.extend(subject.backtrace(&run));
    }
    if let Some(number) = args.step {
        let traced = unlimited(record_cached(Runner::UNLIMITED, subject, Seed(seed), Keep::AS_TRACED, tables, None));
        // The debugger's run would be that of the file, and not the equivalent one that was found.
        let is_repeatable = found.is_none() && !scenario.protocol.hosted;
        return match step::report(&traced.recording, number, is_repeatable, stdout_style(look.color)) {
            Ok(text) => print(&text).map(|()| result.exit()),
            Err(why) => Ok(wrong(&why)),
        };
    }
    let check = &scenario.plan.check;
    result.operations = contradiction(&run, Budget { states: check.states, bytes: check.bytes });
    let to_stdout =
        [&args.trace, &args.history, &args.page].into_iter().flatten().any(|path| destination::is_stdout(path));
    if let Some(path) = &args.history
        && let Err(error) = write_history(path, subject, &run)
    {
        return Ok(wrong(&format!("error: cannot write {}: {error}\n", path.display())));
    }
    // The process is about to end, and freeing a long recording takes as long as its simulation.
    let recording = &*match record(args, subject, &run, tables) {
        Ok(recording) => ManuallyDrop::new(recording),
        Err(why) => return Ok(wrong(&why)),
    };
    let has_failed = matches!(run.verdict, Verdict::Violation(_));
    // A missing event has no cause to draw, so its report has the timeline instead.
    let has_cause = matches!(&run.verdict, Verdict::Violation(violation) if violation.check != CheckKind::Sequence);
    let told = has_cause && !to_stdout && !args.format.is_json();
    let availability = subject.scenario.waits(&run).map(|waits| waits.availability());
    let summary = RunSummary::new(recording, availability).with_dropped_commands(&run.diagnosis.dropped_commands);
    let judged = judged(&scenario, &run, tables).filter(|_| result.wavering.is_none());
    let (passed, untested) =
        (judged.clone().filter(|it| it.outcome.is_good()), judged.filter(|it| !it.outcome.is_good()));
    let omissions = passed.iter().flat_map(|tested| Evidence(&tested.coverage).omissions_of_run());
    let untested_parts = gaps(&scenario, &run).into_iter().chain(omissions).map(|gap| ("not tested", gap));
    let screen = ReplayReport {
        replayed: &result,
        recording: told.then_some(recording),
        summary: &summary,
        untested: untested.as_ref(),
        held: what_held(&[&run.coverage]),
        remarks: untested_parts.chain(logged_panics(&run)).collect(),
        next: next_step(&scenario, &result, recording, args.page.is_some()),
        is_full: args.full,
    };
    let mut exit = untested.as_ref().map_or(result.exit(), |tested| tested.outcome.exit());
    if let Some(digest) = traced_digest.filter(|digest| *digest != format!("{:016x}", run.digest))
        && !run.coverage.evidence.host_limit
    {
        tell(&format!(
            "error: this is not the run of the trace, whose digest is {}\n  help: the scenario or the code has changed; `{}` shows the recorded run\n",
            digest.escape_debug(),
            command(&format!("trace {}", quoted(&args.path)))
        ));
        exit = Exit::Nondeterministic;
    }
    let test = || {
        let heading = match exit {
            Exit::Nondeterministic => "the replay diverged".to_owned(),
            _ if untested.is_some() => NOTHING_TESTED.to_owned(),
            _ => result.verdict.to_string(),
        };
        let report = ReplayReport { recording: None, ..screen.clone() }.text(Style::Plain);
        (format!("{} with seed {seed}", result.scenario), exit, format!("{heading}\n{report}"))
    };
    let exit = args.junit.write(exit, &|| outcomes_junit("replay", &[test()]));
    let json = || {
        if !args.format.is_json() {
            return Value::Null;
        }
        let mut json = replayed_json(&result);
        json.get_mut("exit").into_iter().for_each(|code| *code = exit.code().into());
        json["summary"] = summary.json();
        json["explanation"] = explanation_json(recording);
        json["figure"] = recording.figure_json();
        json["cause"] = cause.as_ref().map(ToString::to_string).into();
        json["minimal-faults"] = scenario.has_minimal_faults(&run).into();
        if has_failed && scenario.protocol.hosted {
            json["suspect-requests"] = suspects_json(recording);
        }
        json["not-checked"] = gaps(&scenario, &run).into();
        let mut evidence = json!({});
        Evidence(&run.coverage).add_json(&mut evidence);
        for key in ["remarks", "exempt"] {
            evidence.get_mut(key).into_iter().for_each(|value| json[key] = value.take());
        }
        json["outcome"] = seed_outcome(&result, untested.is_some()).into();
        json["never-struck"] =
            json!(passed.iter().chain(&untested).flat_map(|it| &it.coverage.never_struck).collect::<Vec<_>>());
        if let Some(count) = run.coverage.faults_suppressed {
            json["faults-suppressed"] = count.into();
        }
        json["checks"] = results_json(subject.scenario, &run);
        let excused = run.diagnosis.excused.as_ref().map(|excused| excused.signature.clone());
        let first = run.coverage.evidence.results.excused().into_iter().next().map(|(signature, _)| signature);
        excused.or(first).into_iter().for_each(|signature| json["broke"] = signature.into());
        if let Some(tested) = &untested {
            Evidence(&tested.coverage).add_json(&mut json);
        }
        json
    };
    if to_stdout {
        tell(&args.format.select(&screen.text(stderr_style(look.color)), json()));
    } else {
        print(&args.format.select(&screen.text(stdout_style(look.color)), json()))?;
    }
    if matches!(run.verdict, Verdict::AssumptionExceeded(_)) && !look.quiet && !args.format.is_json() {
        tell(&format!("help: {BEYOND_ASSUMPTIONS}\n"));
    }
    if let (Some(found), Verdict::Violation(violation)) = (&found, &run.verdict) {
        match Cases::new(Path::new(OUT), render, *tables).save(found, &run, &violation.signature()) {
            Ok(path) if !look.quiet => tell(&format!("saved this run as {}\n", path.display())),
            Ok(_) => {}
            Err(why) => tell(&format!("warning: {why}\n")),
        }
    }
    Ok(exit)
}

/// Writes the trace and the page that `args` asks for. Returns the recording of the run: only its
/// outline, unless a page or an explanation needs more. The run is traced at most once.
fn record(args: &Replay, subject: Subject<'_>, run: &Run<AnyService>, tables: &Tables) -> Result<Recording, String> {
    let unwritable = |path: &Path, error: io::Error| format!("error: cannot write {}: {error}\n", path.display());
    let trace = args.trace.as_deref().unwrap_or(Path::new(""));
    let mut file =
        args.trace.as_deref().map(TraceFile::create).transpose().map_err(|error| unwritable(trace, error))?;
    let has_failed = matches!(run.verdict, Verdict::Violation(_));
    if !has_failed
        && args.page.is_none()
        && let Some(recording) = outline(subject, run, false)
    {
        file.map_or(Ok(()), |file| file.record(subject, run.seed)).map_err(|error| unwritable(trace, error))?;
        return Ok(recording);
    }
    let keep = if args.page.is_some() { Keep::FOR_PAGE } else { Keep::AS_TRACED };
    let keep = if has_failed { keep } else { keep.without_violation() };
    let traced = unlimited(record_cached(Runner::UNLIMITED, subject, run.seed, keep, tables, file.as_mut()));
    file.map_or(Ok(()), TraceFile::finish).map_err(|error| unwritable(trace, error))?;
    if let Some(path) = &args.page {
        write_atomic(path, &page(&traced.alone(), None)).map_err(|error| unwritable(path, error))?;
    }
    Ok(traced.recording)
}

/// Returns the scenario and the seed to replay. A trace names both, and has the digest of its run.
fn open(args: &Replay, tables: &Tables, color: bool) -> Result<(Scenario, u64, Option<String>), String> {
    let source = Source::open(&args.path, (args.which.seed, args.which.strategy), Side::Own, tables, color)?;
    if let Source::Run(scenario, _, seed) = source {
        return Ok((*scenario, seed.0, None));
    }
    if Selection::of(&args.path).options.is_given() {
        return Err("error: a trace keeps the values of its run, so no option can replace them\n".to_owned());
    }
    let (mut first, mut last) = (None, String::new());
    source.lines(Scope::All, &mut |line| {
        last = line.to_json();
        first.get_or_insert_with(|| last.clone());
        Ok(())
    })?;
    let [header, footer] = [first.unwrap_or_default(), last].map(|line| line.parse::<Value>().unwrap_or_default());
    let (Some(path), Some(seed), true) = (header["scenario"].as_str(), header["seed"].as_u64(), header["trace"] == 1)
    else {
        return Err(format!("error: {} does not begin with the header of a trace\n", args.path.display()));
    };
    let strategy = serde_json::from_value(header["strategy"].clone()).unwrap_or_default();
    let help =
        format!("  help: a replay needs the scenario of the trace; `{}` shows it without that\n", command("trace"));
    let scenario = read(Path::new(path), tables, color).map_err(|why| why + &help)?.by(strategy)?;
    let outputs = [
        ("--trace", args.trace.as_deref()),
        ("--history", args.history.as_deref()),
        ("--page", args.page.as_deref()),
        args.junit.output(),
    ];
    super::overwrite::check(&outputs, &|| vec![Selection::of(path.as_ref()).file])?;
    let digest = footer["digest"].as_str().ok_or_else(|| {
        format!(
            "error: {} is incomplete, so a replay cannot be compared with it\n  help: `{}` runs its seed\n",
            args.path.display(),
            command(&format!("replay {} --seed {seed}", Selection::of(path.as_ref()).arguments()))
        )
    })?;
    Ok((scenario, seed, Some(digest.to_owned())))
}

/// Runs a seed once, so that the user's breakpoints see a single run, and stops before `event`.
fn debug(subject: Subject<'_>, seed: Seed, event: u64, tables: &Tables) -> io::Result<Exit> {
    let mut last = 0;
    let mut count = |line: serde_json::Value| last = line["id"].as_u64().unwrap_or(last);
    let (run, stopped) = break_at(event, || subject.run(seed, Some(&mut count)));
    if !stopped {
        let events = counted(run.coverage.events.max(last), "event");
        return Ok(wrong(&format!("error: cannot stop before event {event}: the run has {events}\n")));
    }
    let (text, outcome) = match judged(subject.scenario, &run, tables).filter(|tested| !tested.outcome.is_good()) {
        Some(tested) => (NOTHING_TESTED.to_owned(), tested.outcome),
        None => (run.verdict.to_string(), result::judge(run_verdict(&run.verdict).into())),
    };
    print(&format!("{text}\n"))?;
    Ok(outcome.exit())
}

/// Returns the result that `run` gives for a passing run, if it needs evidence.
fn judged(scenario: &Scenario, run: &Run<AnyService>, tables: &Tables) -> Option<Tested> {
    (run.verdict == Verdict::Pass && scenario.expect.requires_evidence)
        .then(|| judge_pass(scenario, run, &mut Cases::for_later(Path::new(OUT), render, *tables)))
}

/// Returns the name under which a sweep counts this run.
fn seed_outcome(replayed: &Replayed, is_untested: bool) -> &'static str {
    match replayed.verdict {
        _ if replayed.wavering.is_some() => "nondeterministic",
        Verdict::Pass if is_untested => "nothing-tested",
        Verdict::Pass => "passed",
        Verdict::Violation(_) => "violated",
        Verdict::Inconclusive(_) => "inconclusive",
        Verdict::AssumptionExceeded(_) => "assumption-exceeded",
    }
}

/// Returns a remark for each panic that a program has logged, which no verdict shows.
fn logged_panics(run: &Run<AnyService>) -> impl Iterator<Item = (&'static str, String)> {
    let advice = Remark::all(RemarkClass::Advice, &run.coverage).into_iter();
    let panics = advice.filter(|remark| remark.kind == RemarkKind::TaskPanic);
    panics.map(|Remark { class, reason, remedy, .. }| (class.name(), format!("{reason}; {remedy}")))
}

/// Lists the properties that a passing run has not checked.
fn gaps(scenario: &Scenario, run: &Run<AnyService>) -> Vec<String> {
    if run.verdict != Verdict::Pass {
        return Vec::new();
    }
    let mut gaps = not_checked(&scenario.checks(), &Verdicts::passing(1, &run.coverage));
    let disabled = run.coverage.properties().into_iter().filter(|property| property.disabled);
    gaps.extend(disabled.map(|property| format!("{}: disabled in [check]", property.name)));
    gaps
}

/// Writes what the clients saw to a file, or to stdout if the path is `-`.
fn write_history(path: &Path, subject: Subject<'_>, run: &Run<AnyService>) -> io::Result<()> {
    let about = json!({
        "tool": env!("CARGO_PKG_VERSION"),
        "scenario": subject.scenario.path.display().to_string(),
        "protocol": subject.protocol(),
        "seed": run.seed,
    });
    let about = about.as_object().cloned().unwrap_or_default();
    let mut out = BufWriter::new(destination::create(path)?);
    let written = match subject.scenario.runtime.recorded_history(&|sink| drop(subject.run(run.seed, Some(sink)))) {
        Some((model, events)) => write!(out, "{}\n{events}", header(Some(model), about)),
        None => export(&run.history, &subject.scenario.plan, about, &mut out).map(drop),
    };
    unless_closed(written.and_then(|()| out.flush()))
}

fn wrong(why: &str) -> Exit {
    tell(why);
    Exit::Usage
}
