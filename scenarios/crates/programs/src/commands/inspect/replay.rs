//! Replays a run up to an event, and hands that moment to the requested tools.

use std::cell::RefCell;
use std::rc::Rc;

use serde_json::{Value, json};
use shaketable_core::execution::run_once::Subject;
use shaketable_core::output::terminal::{tell, unless_closed};
use shaketable_core::scenario::Scenario;
use shaketable_guest::{CrashId, Observe, Output, unrestricted};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::check::{Indecision, Verdict};
use shaketable_sim::result::Run;
use shaketable_text::{Exit, Side};

use super::exec::{self, Finished};
use super::files::Files;
use super::gdb::Debugger;
use super::startup::programs;
use super::{Inspect, report};
use crate::machine::observer::{self, Event, Stops, observe};
use crate::spec::start_date::StartDate;

const ENDED_EARLY: &str = "the run ended earlier when it was repeated";

/// The event after which the run stops.
#[derive(Clone, Copy, Default)]
struct Moment {
    event: u64,
    at: Span,
    /// Whether the machine of the tool is down. Its processes may linger until it boots.
    is_down: bool,
    /// The crash of one of its processes in this event.
    crash: Option<CrashId>,
}

/// The result of a handler, which runs inside the simulation.
type Slot<T> = Rc<RefCell<Option<Result<T, String>>>>;

/// Wraps a handler, so that it may read the clock and its result outlives the run.
fn deferred<A, T: 'static>(
    handler: impl FnOnce(A) -> Result<T, String> + 'static,
    slot: &Slot<T>,
) -> Box<dyn FnOnce(A)> {
    let slot = Rc::clone(slot);
    Box::new(move |argument| {
        let mut call = Some((handler, argument));
        unrestricted(&mut || _ = slot.replace(call.take().map(|(handler, argument)| handler(argument))));
    })
}

fn position(event: &Event) -> Option<(u64, u64)> {
    event.line["id"].as_u64().zip(event.line["t"].as_u64())
}

impl Moment {
    fn advance(&mut self, event: &Event, id: u64, time: u64, machine: Option<&str>) {
        (self.event, self.at) = (id, Span::nanos(time));
        let Some(name) = machine else { return };
        let line = &event.line;
        self.is_down &= line["kind"] != "boot" || (line["node"] != name && line["client"] != name);
        self.is_down |= line["down"].as_array().is_some_and(|down| down.iter().any(|one| one == name));
        self.crash = event.outputs.iter().find_map(|(machine, output)| match output {
            Output::FatalSignal(crash) if machine == name => Some(crash.id),
            _ => None,
        });
    }
}

/// Runs the whole seed. Returns the moment to stop at, and the run's digest.
fn locate(args: &Inspect, subject: Subject<'_>, seed: Seed) -> Result<(Moment, u64), String> {
    let (mut moment, mut last, mut end) = (Moment::default(), 0, 0);
    let mut watch = |event: Event| {
        let Some((id, time)) = position(&event) else { return };
        // A trace omits events without an effect, so the requested one may be missing.
        if args.event.is_none_or(|event| last < event) && args.at.is_none_or(|at| time <= at.as_nanos()) {
            moment.advance(&event, id, time, args.machine());
        }
        (last, end) = (id, time);
    };
    let Run { digest, verdict, .. } =
        observe(Observe::default(), Stops::Never, &mut watch, |sink| subject.run(seed, Some(sink)));
    if let Verdict::Inconclusive(Indecision { why, .. }) = verdict {
        tell(&format!("warning: the run is inconclusive: {why}\n"));
    }
    let is_late = args.at.is_some_and(|at| at.as_nanos() > end && at > subject.scenario.plan.duration);
    if is_late || args.event.is_some_and(|event| event > last) {
        return Err(format!("the run ends with event {last}, at {}", Span::nanos(end)));
    }
    Ok((moment, digest))
}

pub(super) fn replay(args: &Inspect, scenario: &Scenario, seed: Seed, quiet: bool) -> Result<Exit, String> {
    let (moment, digest) = locate(args, Subject { scenario, side: Side::Own }, seed)?;
    let recorded = scenario.recorded.as_ref();
    let differs = recorded.is_some_and(|recorded| Seed(recorded.seed) == seed && recorded.digest != digest);
    if differs {
        tell("warning: this is not the recorded run; `replay` says what differs\n");
    }
    let (repeated, finished) = repeat(args, scenario, seed, moment, quiet)?;
    // A tool ends the run.
    let wavers = args.machine().is_none() && repeated != digest;
    if wavers {
        tell("warning: the run was different when it was repeated; `replay` shows where\n");
    }

    let exit = if differs || wavers { Exit::Nondeterministic } else { Exit::Pass };
    let code = finished.as_ref().map_or(exit.code(), Finished::exit_code);
    let command = finished.as_ref().map_or(Value::Null, Finished::json);
    let (event, at) = (moment.event, moment.at.as_nanos());
    report(
        args,
        "",
        json!({ "exit": code, "event": event, "at": at, "diverged": differs || wavers, "exec": command }),
    )?;
    if finished.is_some() {
        // `Exit` has only the codes of Shaketable itself.
        std::process::exit(code.into());
    }
    Ok(exit)
}

/// Repeats the run with the files and the tool. Returns its digest, and the result of a command.
fn repeat(
    args: &Inspect,
    scenario: &Scenario,
    seed: Seed,
    moment: Moment,
    quiet: bool,
) -> Result<(u64, Option<Finished>), String> {
    let start = StartDate::of(&scenario.config).unwrap_or_default();
    let mut files = Files::new(args, start, programs(scenario)?.redaction())?;
    let announce = move |place: &str| {
        if !quiet {
            tell(&format!("stopped {place} event {}, at {}\n", moment.event, moment.at));
        }
    };
    let (debugged, executed) = (Slot::default(), Slot::default());
    let held_crash = moment.crash.filter(|_| args.gdb.is_some());
    let mut debugger = args.gdb.clone().map(|machine| Debugger {
        machine,
        process: args.pid.or(held_crash.map(|crash| crash.process)),
        arguments: args.arguments.clone(),
        is_quiet: quiet,
    });
    if let Some(debugger) = debugger.take_if(|_| held_crash.is_some()) {
        let attach = move |processes: Result<Vec<_>, String>| {
            announce("at the fatal signal in");
            debugger.attach(&processes?)
        };
        observer::at_held_crash(deferred(attach, &debugged));
    }

    let mut stop = |event: &Event, files: &mut Files<'_>| {
        files.finish(event, &scenario.config)?;
        if held_crash.is_none() {
            announce("after");
        }
        if let Some(request) = exec::Request::new(args, quiet) {
            observer::at_end(deferred(move |branch| request.run(branch), &executed));
        }
        let Some(debugger) = debugger.take() else { return Ok(()) };
        debugger.attach(&if moment.is_down { Vec::new() } else { event.detach(&debugger.machine)? })
    };
    let mut result = None;
    let mut watch = |event: Event| {
        let Some((id, time)) = position(&event).filter(|_| result.is_none()) else { return };
        result = match files.record(&event, id, time) {
            Ok(()) => (id >= moment.event).then(|| stop(&event, &mut files)),
            Err(error) => Some(unless_closed(Err(error)).map_err(|error| format!("cannot write: {error}"))),
        };
    };
    let mut scenario = scenario.drawn(seed).into_owned();
    if args.machine().is_some() {
        scenario.plan.limits.events = moment.event.max(1);
    }
    let wanted = Observe { calls: args.syscalls.is_some(), held_crash, ..Observe::default() };
    let subject = Subject { scenario: &scenario, side: Side::Own };
    let digest = observe(wanted, Stops::At(moment.event), &mut watch, |sink| subject.run(seed, Some(sink))).digest;

    let result = if held_crash.is_some() { debugged.take() } else { result };
    result.ok_or(ENDED_EARLY)??;
    let finished = args.exec.is_some().then(|| executed.take().ok_or(ENDED_EARLY)?);
    Ok((digest, finished.transpose()?))
}
