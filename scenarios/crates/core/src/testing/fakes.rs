//! A scripted protocol. A test dictates the outcome of each seed, so that sweeps, hunts and cases
//! are tested without a simulation.

use std::cell::Cell;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use serde_json::json;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::load::load;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::sweep::confirmation::Observed;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::invariant::Property;
use shaketable_sim::check::{Abort, PropertyId, Verdict, Violation};
use shaketable_sim::faults::InjectedFault;
use shaketable_sim::param::{Args, DefaultValue, Literal, Param, Shape, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::{AnyService, Bug, ProtocolType, Setting, Simulator, WorkloadType};
use shaketable_sim::result::table::{Finding, Table};
use shaketable_sim::result::{Checkpoint, Coverage, Diagnosis, Run};
use shaketable_sim::spec::any::Any;
use shaketable_sim::trace::{Line, LineSink};
use shaketable_sim::world::{Continuation, Watch};

use super::stand_ins::tolerates_all;

/// Returns tables with only the scripted protocol.
pub(crate) fn tables() -> Tables {
    Tables::new(vec![fake()], Vec::new())
}

/// Returns a scenario of the scripted protocol. `rest` follows `protocol`, `nodes` and `duration`.
pub(crate) fn scenario(protocol: &str, rest: &str) -> Scenario {
    let text = format!("protocol = \"{protocol}\"\nnodes = 3\nduration = \"1s\"\n{rest}");
    load(Path::new("some/fake.toml"), &text, &tables()).map_err(|wrong| wrong.render(false)).unwrap()
}

/// A temporary folder for one test, which is removed when dropped.
pub(crate) struct Folder(pub(crate) PathBuf);

impl Folder {
    /// Chooses the path. The folder is created with its first file.
    pub(crate) fn new(name: &str) -> Folder {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        Folder(std::env::temp_dir().join(format!("shaketable-{name}-{}-{number}", std::process::id())))
    }

    /// Writes a file and returns its path.
    pub(crate) fn write(&self, file: &str, text: &str) -> PathBuf {
        let path = self.0.join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        path
    }

    /// Returns the names of its files, sorted.
    pub(crate) fn files(&self) -> Vec<String> {
        let Ok(entries) = fs::read_dir(&self.0) else { return Vec::new() };
        let mut names: Vec<_> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        // The folder may not exist.
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Writes a case of the scripted protocol. The text of the scenario already dictates the outcome.
pub(crate) fn render(scenario: &Scenario, run: &Run<AnyService>, _: Observed) -> String {
    let name = scenario.bug.map_or("fake".to_owned(), |bug| format!("fake/{}", bug.name));
    let (_, rest) = scenario.text.split_once('\n').unwrap();
    format!("# Seed {}.\nprotocol = \"{name}\"\n{}", run.seed, rest.split("[expect]").next().unwrap())
}

/// Returns a descriptor that tolerates all faults, and whose runs follow its parameters.
pub(crate) fn scripted(name: &'static str, doc: &'static str, tolerates: &'static str) -> ProtocolType {
    let mut protocol = ProtocolType::new(name, doc);
    (protocol.tolerates, protocol.fault_model) = (tolerates, Arc::new(tolerates_all));
    protocol.notation = "numbers";
    protocol.simulator = Some(Box::new(Scripted));
    protocol
}

fn fake() -> ProtocolType {
    let mut fake = scripted("fake", "does as it is told", "all");
    fake.params = const {
        &[
            Param::new("wrong", Shape::Text, EMPTY, "`seed:what` for the wrong protocol; `*` is any seed"),
            Param::new("right", Shape::Text, EMPTY, "the same for the right one"),
        ]
    };
    fake.properties =
        vec![Property { name: "safety", doc: "nothing bad" }, Property { name: "order", doc: "nothing odd" }];
    fake.bugs = vec![Bug { name: "broken", doc: "is broken", source: "none", caught_by: "invariant/safety" }];
    fake
}

struct Scripted;

impl Simulator for Scripted {
    fn execute(&self, setting: &Setting<'_>, _: Option<&dyn Watch>, trace: Option<LineSink<'_>>) -> Run<AnyService> {
        run(setting, trace)
    }

    fn fork(
        &self,
        _: &Setting<'_>,
        _: Option<&dyn Watch>,
        _: u64,
        _: &mut dyn FnMut(Checkpoint, Continuation<'_, AnyService>),
    ) {
        unreachable!("a scripted run has no randomness to draw again")
    }

    fn serves(&self, workload: &WorkloadType) -> bool {
        workload.is_for::<Any>()
    }

    fn has_leases(&self, _: &Args, _: &Plan) -> bool {
        false
    }

    fn is_connected(&self) -> bool {
        false
    }
}

const EMPTY: DefaultValue = DefaultValue::Value(Literal::Text(""));

/// Returns a fault that is injected in every run.
fn injected_fault() -> InjectedFault {
    let at = Instant::nanos(2_000);
    InjectedFault { kind: "crash", args: Args::default(), at, lasting: None, permanent: false, acted: 1 }
}

/// Differs on every read, like a clock that a protocol must not use.
static CLOCK: AtomicU64 = AtomicU64::new(0);

thread_local! {
    static IS_ODD: Cell<bool> = const { Cell::new(false) };
}

fn run(setting: &Setting<'_>, mut trace: Option<LineSink<'_>>) -> Run<AnyService> {
    let &Setting { plan, args, bug, seed, .. } = setting;
    let Some(Value::Text(script)) = args.get(if bug.is_some() { "wrong" } else { "right" }) else {
        unreachable!("it has a default")
    };
    let (own, any) = (format!("{seed}:"), "*:");
    let mut told = script.split(' ').filter_map(|word| word.strip_prefix(&own).or(word.strip_prefix(any)));
    let what = told.next().unwrap_or("pass");
    // `a/b` alternates between two results, like a run that is close to a limit of the host.
    let what =
        what.split_once('/').map_or(what, |(one, other)| if IS_ODD.replace(!IS_ODD.get()) { other } else { one });
    let now = if what == "waver" { CLOCK.fetch_add(1, Ordering::Relaxed) } else { 0 };
    let events = (20 + seed.0 * 7 % 10).min(plan.limits.events);
    for id in 1..=events {
        assert!(what != "panic" || id < 5, "told to panic at seed {seed}");
        if let Some(sink) = &mut trace {
            let line = json!({ "id": id, "t": id * 1_000, "state": if id < 11 { 0 } else { now } });
            sink(&Line::parse(&line.to_string()).expect("an object"));
        }
    }
    let digest = digest_of(&(seed.0, what, now));
    let broken = |property: &str| {
        let story = vec![format!("{property} is broken.")];
        Verdict::Violation(Violation::new(CheckKind::Invariant, property, Instant::nanos(7), story))
    };
    let verdict = match what {
        _ if events == plan.limits.events => Verdict::inconclusive("out of events"),
        "pass" | "waver" | "idle" => Verdict::Pass,
        "inconclusive" => Verdict::inconclusive("told so"),
        "compute" => Verdict::aborted(Abort::CannotSimulate, "cannot simulate n1: told so"),
        "memory" => Verdict::aborted(Abort::OutOfMemory, "out of memory"),
        "loop" => Verdict::Violation(Violation::new(CheckKind::Runaway, "infinite-loop", Instant::ZERO, Vec::new())),
        "exceeded" => Verdict::AssumptionExceeded("told so".to_owned()),
        property => broken(property),
    };
    Run {
        seed,
        table: Table::from_iter([
            Finding::of(verdict.clone()).unwrap_or(Finding::held(PropertyId::whole(CheckKind::Panic)))
        ]),
        verdict,
        digest,
        checkpoints: vec![Checkpoint { event: events, at: Instant::nanos(events * 1_000), digest }],
        end: Instant::nanos(events * 1_000),
        applied: vec![injected_fault()],
        messages: Vec::new(),
        states: Vec::new(),
        coverage: Coverage { completed_ops: if what == "idle" { 0 } else { 10 }, events, ..Coverage::default() },
        history: Vec::new(),
        diagnosis: Diagnosis::default(),
    }
}
