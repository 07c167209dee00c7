//! Tests the explanations of a protocol with harmless messages and writes beside its bugs.

use std::collections::BTreeMap;
use std::process::Command;
use std::{env, fs};

use serde::Serialize;
use serde_json::Value;
use shaketable::spec::register::{Op, Register};
use shaketable::time::Span;
use shaketable::view::{Cell, Subject, View};
use shaketable::{Ctx, Message, NoInvariants, Node, NodeId, OpId, Program, Protocol, Recovered, RequestId, sessions};

use crate::common::{assert_contains, folder};
use crate::election;

/// Set if this target runs as the program of the sequencer.
pub(crate) const WITHIN: &str = "SHAKETABLE_SEQUENCER";

pub(crate) const TESTS: [(&str, fn()); 6] = [
    ("the_field_that_two_steps_share_comes_first", the_field_that_two_steps_share_comes_first),
    ("a_broken_rule_says_how_to_disable_it", a_broken_rule_says_how_to_disable_it),
    ("the_cause_is_never_a_harmless_message", the_cause_is_never_a_harmless_message),
    ("a_harmless_write_makes_no_entry_synced", a_harmless_write_makes_no_entry_synced),
    ("only_a_named_subject_is_disputed", only_a_named_subject_is_disputed),
    ("a_step_has_its_fields_its_lines_and_a_breakpoint", a_step_has_its_fields_its_lines_and_a_breakpoint),
];

const SEQUENCER: NodeId = NodeId::at(0);
const FETCH_INTERVAL: Span = Span::millis(100);

type Entry = (OpId, Op);

#[derive(Clone, Debug, Hash, Serialize)]
enum Msg {
    Propose(Entry),
    Noise,
    Fetch(usize),
    Entries(usize, Vec<Entry>),
}

impl Message for Msg {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Propose(_) => "Propose",
            Msg::Noise => "Noise",
            Msg::Fetch(_) => "Fetch",
            Msg::Entries(..) => "Entries",
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Bug {
    #[default]
    None,
    HastyFetch,
    UnwrittenEntries,
}

#[derive(Clone, Debug, Default)]
struct Server {
    bug: Bug,
    log: Vec<Entry>,
    applied: usize,
    registers: sessions::Service<Register>,
    waiting: BTreeMap<OpId, RequestId>,
}

impl Node for Server {
    type Config = Bug;
    type Msg = Msg;
    type Timer = ();
    /// `None` is a record that means nothing.
    type Record = Option<Entry>;
    type Service = Register;
    type Invariants = NoInvariants;

    fn boot(bug: &Bug, disk: Recovered<Option<Entry>>, ctx: &mut Ctx<'_, Self>) -> Self {
        ctx.set_timer((), FETCH_INTERVAL);
        Server { bug: *bug, log: disk.intact().flatten().collect(), ..Server::default() }
    }

    fn on_request(&mut self, id: RequestId, op: Op, ctx: &mut Ctx<'_, Self>) {
        self.waiting.insert(id.op, id);
        ctx.send(SEQUENCER, Msg::Propose((id.op, op)));
    }

    fn on_timer(&mut self, (): (), ctx: &mut Ctx<'_, Self>) {
        ctx.send(SEQUENCER, Msg::Fetch(self.applied));
        ctx.set_timer((), FETCH_INTERVAL);
    }

    fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_, Self>) {
        match msg {
            Msg::Propose(entry) => {
                ctx.write((self.bug != Bug::UnwrittenEntries).then_some(entry.clone()));
                ctx.send(from, Msg::Noise);
                let entries = Msg::Entries(self.log.len(), vec![entry.clone()]);
                self.log.push(entry);
                ctx.after_sync(|ctx| NodeId::all(ctx.nodes()).for_each(|to| ctx.send(to, entries.clone())));
            }
            Msg::Fetch(start) if start < self.log.len() => {
                let entries = Msg::Entries(start, self.log[start..].to_vec());
                match self.bug {
                    Bug::HastyFetch => ctx.send(from, entries), // The hasty line.
                    _ => ctx.after_sync(|ctx| ctx.send(from, entries)),
                }
            }
            Msg::Noise | Msg::Fetch(_) => {}
            Msg::Entries(start, entries) => {
                for (id, op) in entries.iter().skip(self.applied.checked_sub(start).unwrap_or(usize::MAX)) {
                    self.applied += 1;
                    let result = self.registers.apply_once(*id, op).ret;
                    if let (Some(request), Some(result)) = (self.waiting.remove(id), result) {
                        ctx.reply(request, result.clone());
                    }
                }
            }
        }
    }

    fn show(&self, view: &mut View<'_>) {
        view.log("index", 1..=self.log.len() as u64, 0, |index| {
            let (id, op) = &self.log[index as usize - 1];
            Some(Cell::new(0, format_args!("{id} {op}")).version(""))
        });
    }
}

pub(crate) fn program() -> Program {
    let too_long = |server: &Server| server.log.len() >= 9;
    let protocol = Protocol::<Server>::new("sequencer", "registers behind a sequencer", |_| Bug::None)
        .debug_fields()
        .bug("hasty", "answers a fetch before its sync", "linearizability", |bug| *bug = Bug::HastyFetch)
        .bug("unwritten", "writes no entry", "linearizability", |bug| *bug = Bug::UnwrittenEntries)
        .invariant("plain", "logs are short", move |_, it| if too_long(it) { Err("too long".into()) } else { Ok(()) })
        .invariant_with_subject("named", "logs are short", move |(): &mut (), _, server| {
            if too_long(server) { Err((Subject::Index(1), "too long".to_owned())) } else { Ok(()) }
        })
        .cluster_invariant_with_subject("named-among", "logs are short", move |nodes| {
            let is_violated = nodes.iter().flatten().any(|server| too_long(server));
            if is_violated { Err((Subject::Index(2), "too long".to_owned())) } else { Ok(()) }
        });
    Program::new().protocol(protocol).protocol(election::protocol())
}

/// Replays a scenario with these invariants, and returns all output.
fn replay(test: &str, protocol: &str, invariants: &str, options: &[&str]) -> String {
    let scenario = format!(
        "protocol = '{protocol}'\nnodes = 3\nduration = '3s'\ndisk = {{ sync = '60ms' }}\n\
         check = {{ invariants = {invariants} }}\n\
         [[fault]]\ncrash = {{ node = 'n1', every = ['500ms', '900ms'], for = '100ms', disk = 'lose-unsynced' }}\n"
    );
    replay_in_columns(test, &scenario, options, "200")
}

fn replay_in_columns(test: &str, scenario: &str, options: &[&str], columns: &str) -> String {
    let directory = folder(test);
    fs::write(directory.join("it.toml"), scenario).expect("a file");
    let mut command = Command::new(env::current_exe().expect("this program"));
    command.args(["replay", "it.toml"]).args(options).current_dir(directory).env(WITHIN, "1").env("COLUMNS", columns);
    let output = command.output().expect("the program runs");
    String::from_utf8([output.stdout, output.stderr].concat()).expect("text")
}

fn json(test: &str, protocol: &str, invariants: &str, seed: u64) -> Value {
    let text = replay(test, protocol, invariants, &[&format!("--seed={seed}"), "--format=json"]);
    text.parse().unwrap_or_else(|_| panic!("{text}"))
}

fn the_cause_is_never_a_harmless_message() {
    let source = include_str!("sequencer.rs").lines().position(|line| line.ends_with("// The hasty line."));
    let line = format!("sequencer.rs:{}", source.expect("the line of the bug") + 1);
    let mut causes = 0;
    for seed in 0..8 {
        let result = json("harmless-message", "sequencer/hasty", "'none'", seed);
        for row in result["explanation"].as_array().into_iter().flatten().filter(|row| row["is-cause"] == true) {
            assert_contains(&row.to_string(), &["n1 sends Entries before it has synced", &line]);
            causes += 1;
        }
    }
    assert!(causes > 0);
}

fn a_harmless_write_makes_no_entry_synced() {
    for (protocol, is_unsynced) in [("sequencer/unwritten", true), ("sequencer", false)] {
        let figure = &json("harmless-write", protocol, "['named']", 0)["figure"];
        let last = figure["frames"].as_array().and_then(|frames| frames.last()).expect("a frame");
        assert_eq!(last["nodes"][0]["cells"][0]["unsynced"], is_unsynced, "{figure}");
    }
}

fn only_a_named_subject_is_disputed() {
    let screen = |invariant: &str| replay("subjects", "sequencer", &format!("['{invariant}']"), &["--seed=0"]);
    for (invariant, title) in [("named", "index 1: "), ("named-among", "index 2: ")] {
        let figure = &json("subjects", "sequencer", &format!("['{invariant}']"), 0)["figure"];
        assert!(figure["is-disputed"] == true && figure["title"].to_string().contains(title), "{figure}");
        assert!(!screen(invariant).contains("recent data"));
    }
    let guess = screen("plain");
    assert!(guess.starts_with("recent data") && guess.contains("index 9"), "{guess}");
}

fn a_step_has_its_fields_its_lines_and_a_breakpoint() {
    let result = json("one-step", "sequencer", "['plain']", 0);
    let last = result["explanation"].as_array().and_then(|rows| rows.last()).expect("a step");
    let step = |number: &str| replay("one-step", "sequencer", "['plain']", &["--seed=0", "--step", number]);
    let stop = format!("replay it.toml --seed=0 --break-at {}\n", last["event"]);
    let parts = ["Propose", "changed     log […] → […, (", "own/sequencer.rs:", " send Entries", "'tbreak ", &stop];
    assert_contains(&step(&last["step"].to_string()), &parts);
    assert_contains(&step("99"), &[&format!("there is no step 99: the explanation has {} step", last["step"])]);
}

const ELECTION: &str = "protocol = 'election'\nnodes = 3\nduration = '1s'";

fn the_field_that_two_steps_share_comes_first() {
    let screen = replay_in_columns("shared-field", ELECTION, &["--seed=0"], "200");
    assert_contains(&screen, &["], won false → true"]);
    assert!(!screen.contains("└ won"), "{screen}");
}

fn a_broken_rule_says_how_to_disable_it() {
    let screen = replay_in_columns("opt-out", ELECTION, &["--seed=0"], "200");
    assert_contains(&screen, &["invariant: ", "`consensus = false` in [check]"]);
}
