//! `seed_entropy!`, with a protocol that uses the thread's generator and the order of a `HashSet`.
//! The macro affects a whole executable, so this target is both that program and its tests.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // Its protocol is meant to use them.

mod common;

use std::collections::HashSet;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::sync::LazyLock;
use std::{env, thread};

use libtest_mimic::{Arguments, Trial};
use shaketable::spec::Objects;
use shaketable::spec::register::Register;
use shaketable::time::Span;
use shaketable::{Ctx, NoInvariants, NoMessage, Node, NodeId, Op, Program, Protocol, Recovered, RequestId};

use common::{file, folder};

shaketable::seed_entropy!();

/// Set if this target runs as the program.
const WITHIN: &str = "SHAKETABLE_ENTROPY";

/// A register on n1, whose timers and records follow from the process's entropy.
#[derive(Clone)]
struct Gambler {
    registers: Objects<Register>,
    panics: bool,
}

/// A constant table, as many crates have. Only the first run of a process builds it.
static PAUSES: LazyLock<HashSet<u64>> = LazyLock::new(|| HashSet::from_iter(1..50));

fn first_of_a_set() -> u64 {
    HashSet::<u64>::from_iter(1..1_000).into_iter().next().expect("an element")
}

impl Node for Gambler {
    /// A number from the configuration's own hash table, and whether the node panics.
    type Config = (u64, bool);
    type Msg = NoMessage;
    type Timer = ();
    type Record = u64;
    type Service = Register;
    type Invariants = NoInvariants;

    fn boot(&(delay, panics): &(u64, bool), _: Recovered<u64>, ctx: &mut Ctx<'_, Self>) -> Self {
        ctx.set_timer((), Span::micros(delay));
        Gambler { registers: Objects::default(), panics }
    }

    fn on_request(&mut self, id: RequestId, op: Op<Self>, ctx: &mut Ctx<'_, Self>) {
        if ctx.me() != NodeId::at(0) {
            return ctx.reject(id, Some(NodeId::at(0)));
        }
        ctx.reply(id, self.registers.apply(&op));
    }

    fn on_timer(&mut self, (): (), ctx: &mut Ctx<'_, Self>) {
        let drawn = rand::random_range(1..50);
        assert!(PAUSES.contains(&drawn));
        let first = first_of_a_set();
        log::info!("drew {drawn} and {first}");
        assert!(!self.panics || drawn < 45, "unlucky with {first}");
        ctx.write(first);
        ctx.set_timer((), Span::millis(drawn));
    }
}

fn program() -> Program {
    let protocol = Protocol::<Gambler>::new("gambler", "uses entropy", |_| (first_of_a_set(), false));
    Program::new().protocol(protocol.bug("panics", "panics by chance", "panic", |config| config.1 = true))
}

#[track_caller]
fn expect(directory: &Path, line: &str, code: i32) -> String {
    let mut command = Command::new(env::current_exe().expect("this program"));
    command.args(line.split(' ')).arg("--progress=none").env(WITHIN, "1").current_dir(directory);
    let output = command.output().expect("the program runs");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert_eq!(output.status.code(), Some(code), "{line}\n{text}");
    text
}

fn case_in(report: &str) -> &str {
    let command = report.lines().find(|line| line.starts_with("  next ")).expect("a command");
    command.rsplit(' ').next().expect("a path")
}

/// The crash loses the registers. The clock fault makes a traced run repeat itself first.
const FORGETFUL: &str = r#"
protocol = "gambler"
nodes = 3
duration = "2s"
[[fault]]
clock-jump = { node = "n2", by = "1s", at = "100ms" }
[[fault]]
crash = { node = "n1", disk = "lose-unsynced", at = "1s", for = "10ms" }
"#;

fn runs_repeat_and_seeds_differ() {
    let directory = folder("repeat");
    file(&directory, "s.toml", "protocol = 'gambler'\nnodes = 3\nduration = '1s'");
    expect(&directory, "run s.toml --seeds=0..20 --twice", 0);
    let draws = |seed: u64| {
        let trace = expect(&directory, &format!("trace s.toml --seed={seed} --as=json"), 0);
        let draws = trace.split("drew ").skip(1).filter_map(|rest| rest.split('"').next()?.split_once(" and "));
        draws.take(10).map(|(drawn, first)| (drawn.to_owned(), first.to_owned())).unzip::<_, _, Vec<_>, Vec<_>>()
    };
    let (first, again, other) = (draws(0), draws(0), draws(1));
    assert_eq!((first.0.len(), &first), (10, &again));
    assert!(first.0 != other.0 && first.1 != other.1, "{first:?}");
}

fn failures_replay_with_and_without_a_trace() {
    let directory = folder("replay");
    file(&directory, "s.toml", FORGETFUL);
    let report = expect(&directory, "run s.toml --seed=0", 1);
    for options in ["", " --trace=t.ndjson"] {
        let replayed = expect(&directory, &format!("replay {}{options}", case_in(&report)), 1);
        assert!(replayed.contains("exactly as recorded"), "{replayed}");
    }
    expect(&directory, &format!("blame {} --samples=3 --points=3", case_in(&report)), 0);
}

fn a_panic_keeps_its_place() {
    let directory = folder("panic");
    file(&directory, "s.toml", "protocol = 'gambler/panics'\nnodes = 3\nduration = '5s'");
    let report = expect(&directory, "run s.toml --seed=0", 1);
    assert!(report.contains("tests/entropy.rs:") && report.contains("unlucky with"), "{report}");
    assert!(expect(&directory, &format!("replay {}", case_in(&report)), 1).contains("exactly as recorded"));
}

fn other_threads_keep_their_entropy() {
    let draw = || thread::spawn(rand::random::<u128>).join().expect("a number");
    assert_ne!(draw(), draw());
}

fn main() -> ExitCode {
    if env::var_os(WITHIN).is_some() {
        return program().main();
    }
    let tests: [(&str, fn()); 4] = [
        ("runs_repeat_and_seeds_differ", runs_repeat_and_seeds_differ),
        ("failures_replay_with_and_without_a_trace", failures_replay_with_and_without_a_trace),
        ("a_panic_keeps_its_place", a_panic_keeps_its_place),
        ("other_threads_keep_their_entropy", other_threads_keep_their_entropy),
    ];
    let trial = |(name, test): (&str, fn())| {
        Trial::test(name, move || {
            test();
            Ok(())
        })
    };
    let is_supported = cfg!(all(target_os = "linux", target_env = "gnu"));
    libtest_mimic::run(&Arguments::from_args(), tests.into_iter().filter(|_| is_supported).map(trial).collect())
        .exit_code()
}
