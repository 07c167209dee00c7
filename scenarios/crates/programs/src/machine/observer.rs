//! Watches the machines of one traced run. A run stays on its thread, and so does its observer.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::mem;
use std::path::{Path, PathBuf};
use std::rc::{Rc, Weak};

use serde_json::Value;
use shaketable_guest::{CrashId, Observe, Output, Process};
use shaketable_sim::trace::{Sink, json};

use super::branch::Branch;
use super::history::RecordedHistory;
use super::host::Host;
use super::inputs::Input;

thread_local! {
    static OBSERVER: RefCell<Option<State>> = const { RefCell::new(None) };
    static CRASH_HANDLER: RefCell<Option<CrashHandler>> = const { RefCell::new(None) };
    static BRANCH_HANDLER: RefCell<Option<BranchHandler>> = const { RefCell::new(None) };
}

/// Receives the processes of a machine, which are stopped for a debugger.
pub(crate) type CrashHandler = Box<dyn FnOnce(Result<Vec<Process>, String>)>;

/// Receives the machines of a run that has ended.
pub(crate) type BranchHandler = Box<dyn FnOnce(Branch)>;

/// Calls `handler` at the [held crash](Observe::held_crash) of the next observed run.
pub(crate) fn at_held_crash(handler: CrashHandler) {
    CRASH_HANDLER.set(Some(handler));
}

/// Calls `handler` when the present run ends.
pub(crate) fn at_end(handler: BranchHandler) {
    BRANCH_HANDLER.set(Some(handler));
}

pub(super) fn take_crash_handler(crash: CrashId) -> Option<CrashHandler> {
    (wanted().held_crash == Some(crash)).then(|| CRASH_HANDLER.take())?
}

pub(super) fn take_branch_handler() -> Option<BranchHandler> {
    BRANCH_HANDLER.take()
}

/// The events at which a run waits for its observer. Only these give access to the machines, and
/// the observer gets the others later.
#[derive(Clone, Copy, Default)]
pub(crate) enum Stops {
    #[default]
    Never,
    /// The first event from this number on.
    At(u64),
    Always,
}

/// What the machines have produced and read in one event.
#[derive(Default)]
pub(crate) struct Seen {
    outputs: Vec<(String, Output)>,
    inputs: Vec<(String, Input)>,
    hosts: BTreeMap<String, Weak<Host>>,
}

#[derive(Default)]
struct State {
    wanted: Observe,
    stops: Stops,
    /// That of the line which the observer gets next.
    presented: Seen,
    hosts: BTreeMap<String, Weak<Host>>,
    /// The outputs of the present event.
    outputs: Vec<(String, Output)>,
    inputs: Vec<(String, Input)>,
    /// False until the trace begins, except in a start-up: untraced attempts may precede it.
    is_collecting: bool,
    history: Option<Rc<RefCell<RecordedHistory>>>,
}

/// An event of an observed run.
pub(crate) struct Event {
    /// Its line in the trace.
    pub(crate) line: Value,
    /// What the machines have produced in it, each with the name of its machine.
    pub(crate) outputs: Vec<(String, Output)>,
    /// What they have read from the host for the first time.
    pub(crate) inputs: Vec<(String, Input)>,
    hosts: BTreeMap<String, Weak<Host>>,
}

impl Event {
    fn host(&self, name: &str) -> Result<Rc<Host>, String> {
        self.hosts.get(name).and_then(Weak::upgrade).ok_or_else(|| format!("{name} has no machine at this event"))
    }

    /// Returns the names of the machines that exist.
    pub(crate) fn machines(&self) -> impl Iterator<Item = &str> {
        self.hosts.iter().filter(|(_, host)| host.strong_count() > 0).map(|(name, _)| name.as_str())
    }

    /// Returns the path by which this process reaches a file of a machine.
    #[cfg_attr(not(unix), expect(dead_code, reason = "only Unix hosts have their files inspected"))]
    pub(crate) fn host_path(&self, name: &str, path: &Path) -> Result<PathBuf, String> {
        Ok(self.host(name)?.machine.borrow().host_path(path))
    }

    /// Copies the data directory of a machine into an empty directory.
    pub(crate) fn export(&self, name: &str, to: &Path) -> Result<(), String> {
        self.host(name)?.machine.borrow().export(to).map_err(|error| error.to_string())
    }

    /// Releases the processes of a machine to a debugger. The run cannot continue afterwards.
    pub(crate) fn detach(&self, name: &str) -> Result<Vec<Process>, String> {
        self.host(name)?.machine.borrow_mut().detach().map_err(|error| error.to_string())
    }
}

/// Calls `run` with a sink for its trace, and `watch` after each event.
pub(crate) fn observe<R>(
    wanted: Observe,
    stops: Stops,
    watch: &mut dyn FnMut(Event),
    run: impl FnOnce(Sink<'_>) -> R,
) -> R {
    OBSERVER.set(Some(State { wanted, stops, ..State::default() }));
    let result = run(&mut |line| {
        let Seen { outputs, inputs, hosts } = with_state(|state| mem::take(&mut state.presented));
        watch(Event { line, outputs, inputs, hosts });
    });
    OBSERVER.set(None);
    result
}

fn with_state<R: Default>(action: impl FnOnce(&mut State) -> R) -> R {
    OBSERVER.with_borrow_mut(|state| state.as_mut().map(action)).unwrap_or_default()
}

/// Returns what belongs to the event whose line has just been written.
pub(crate) fn end_event() -> Seen {
    with_state(|state| {
        state.is_collecting = true;
        let hosts = if matches!(state.stops, Stops::Never) { BTreeMap::new() } else { state.hosts.clone() };
        Seen { outputs: mem::take(&mut state.outputs), inputs: mem::take(&mut state.inputs), hosts }
    })
}

/// Returns whether the observer must get this line before the run continues.
pub(crate) fn stops_at(line: &str) -> bool {
    let id = || json::Object::split(line)?.number("id");
    with_state(|state| match state.stops {
        Stops::At(event) if id() >= Some(event) => {
            state.stops = Stops::Never;
            true
        }
        Stops::Never | Stops::At(_) => false,
        Stops::Always => true,
    })
}

/// Announces the event whose line the observer gets next.
pub(crate) fn present(seen: Seen) {
    with_state(|state| state.presented = seen);
}

/// Calls `run`, whose machines produce these optional outputs.
pub(crate) fn with_outputs<R>(wanted: Observe, run: impl FnOnce() -> R) -> R {
    observe(wanted, Stops::Never, &mut drop, |_| run())
}

/// Runs a start-up. Its outputs belong to the first event, and replace those of an earlier attempt.
pub(crate) fn in_startup<R>(run: impl FnOnce() -> R) -> R {
    let before = OBSERVER.with_borrow_mut(|state| {
        let state = state.as_mut()?;
        state.outputs.clear();
        Some(mem::replace(&mut state.is_collecting, true))
    });
    let result = run();
    OBSERVER.with_borrow_mut(|state| {
        if let Some((state, before)) = state.as_mut().zip(before) {
            state.is_collecting = before;
        }
    });
    result
}

/// Returns the optional outputs that new machines must produce.
pub(crate) fn wanted() -> Observe {
    OBSERVER.with_borrow(|state| state.as_ref().map(|state| state.wanted)).unwrap_or_default()
}

/// Notes where a run records its history. Control runs, which follow the trace, are ignored.
pub(crate) fn note_history(history: &Rc<RefCell<RecordedHistory>>) {
    OBSERVER.with_borrow_mut(|state| {
        if let Some(state) = state.as_mut().filter(|state| !state.is_collecting || state.history.is_none()) {
            state.history = Some(Rc::clone(history));
        }
    });
}

/// Repeats a run, and returns the history that its commands record.
pub(crate) fn history(rerun: impl FnOnce(Sink<'_>)) -> Option<RecordedHistory> {
    observe(Observe::default(), Stops::Never, &mut drop, |sink| {
        rerun(sink);
        OBSERVER.with_borrow(|state| Some(state.as_ref()?.history.as_ref()?.take()))
    })
}

pub(super) fn note_host(name: String, host: &Rc<Host>) {
    OBSERVER.with_borrow_mut(|state| state.as_mut().map(|state| state.hosts.insert(name, Rc::downgrade(host))));
}

/// A machine reports each input once, so this also keeps those from before the first event.
pub(super) fn note_input(name: impl Fn() -> String, input: Input) {
    OBSERVER.with_borrow_mut(|state| state.as_mut().map(|state| state.inputs.push((name(), input))));
}

pub(super) fn note_outputs(name: impl Fn() -> String, outputs: &[Output]) {
    OBSERVER.with_borrow_mut(|state| {
        if let Some(State { outputs: seen, is_collecting: true, .. }) = state {
            seen.extend(outputs.iter().map(|output| (name(), output.clone())));
        }
    });
}
