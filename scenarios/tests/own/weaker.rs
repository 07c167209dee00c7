//! Tests levels, models and convergence with custom protocols: the CRDT of the examples, and
//! servers that do not replicate at all.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use shaketable::param::Param;
use shaketable::spec::Objects;
use shaketable::{
    Ctx, Key, NoInvariants, NoMessage, Node, Observation, Program, Protocol, Recovered, RequestId, Service, Spec,
};

use crate::common::{self, ROOT};

#[path = "../../../docs/examples/crdt/src/lib.rs"]
#[allow(unreachable_pub)] // It is the root of its own crate.
mod crdt;

/// Set if this target runs as the program of these protocols.
pub(crate) const WITHIN: &str = "SHAKETABLE_WEAKER";

pub(crate) const TESTS: [(&str, fn()); 8] = [
    ("the_crdt_converges_and_its_bugs_are_caught", the_crdt_converges_and_its_bugs_are_caught),
    ("violations_are_saved_shrunk_and_replayed", violations_are_saved_shrunk_and_replayed),
    ("convergence_is_checked_however_the_scenario_ends", convergence_is_checked_however_the_scenario_ends),
    ("a_divergence_names_the_elements_that_differ", a_divergence_names_the_elements_that_differ),
    ("clients_stop_at_until", clients_stop_at_until),
    ("a_run_has_the_verdict_of_its_exported_history", a_run_has_the_verdict_of_its_exported_history),
    ("a_level_or_model_that_does_not_fit_is_refused", a_level_or_model_that_does_not_fit_is_refused),
    ("a_workload_keeps_its_own_until", a_workload_keeps_its_own_until),
];

/// Registers, and a generator of identifiers, in the words of a custom service.
#[derive(Clone, Debug)]
struct Notes;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Op {
    Read(Key),
    Write { key: Key, value: u64 },
    Generate,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Ret {
    Found(Option<u64>),
    Written,
}

shaketable::words!(Op, Ret);

impl Spec for Notes {
    type Op = Op;
    type Ret = Ret;
    type State = Option<u64>;

    fn key(op: &Op) -> Key {
        if let Op::Read(key) | Op::Write { key, .. } = op { *key } else { Key::at(0) }
    }

    fn apply(state: &mut Option<u64>, op: &Op) -> Ret {
        match op {
            Op::Read(_) => {}
            Op::Generate => *state = Some(state.unwrap_or(0) + 1),
            Op::Write { value, .. } => {
                *state = Some(*value);
                return Ret::Written;
            }
        }
        Ret::Found(*state)
    }

    fn is_read(op: &Op) -> bool {
        matches!(op, Op::Read(_))
    }
}

/// A server that never talks to the others.
#[derive(Clone)]
struct Alone<S: Spec>(Objects<S>);

impl<S: Service> Node for Alone<S> {
    type Config = ();
    type Msg = NoMessage;
    type Timer = ();
    type Record = ();
    type Service = S;
    type Invariants = NoInvariants;

    fn boot(_: &(), _: Recovered<()>, _: &mut Ctx<'_, Self>) -> Self {
        Alone(Objects::default())
    }

    fn on_request(&mut self, id: RequestId, op: S::Op, ctx: &mut Ctx<'_, Self>) {
        ctx.reply(id, self.0.apply(&op));
    }

    fn observe(&self) -> Observation {
        Observation::default()
    }
}

pub(crate) fn program() -> Program {
    const UNTIL: Param = Param::count("until", 1..=9, 1, "the number of the last key");
    let alone = Protocol::<Alone<Notes>>::new("alone", "servers without replication", |_| ())
        .workload("notes", "reads and writes", &[], |_, id, _, rng| {
            let (key, value) = (Key::at(rng.below(2) as usize), u64::from(id.seq) * 10 + id.client.index() as u64);
            if rng.below(2) == 0 { Op::Read(key) } else { Op::Write { key, value } }
        })
        .workload("ids", "requests for identifiers", &[], |_, _, _, _| Op::Generate)
        .workload("last", "reads of one key", &[UNTIL], |args, _, _, _| Op::Read(Key::at(args.count("until") as usize)))
        .converges(|server| server.0.iter().filter_map(|(_, value)| *value).collect::<Vec<_>>());
    crdt::program().protocol(alone)
}

/// Runs a command in this folder. Returns the exit code and all output, with single spaces.
fn says(folder: &Path, words: &[&str]) -> (i32, String) {
    let mut command = Command::new(env::current_exe().expect("this program"));
    command.args(words).current_dir(folder).stdin(Stdio::null()).env_remove("COLUMNS").env(WITHIN, "1");
    let output = command.output().expect("the program runs");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("the program prints UTF-8");
    (output.status.code().expect("an exit code"), text.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// Returns a scenario of the CRDT, without its expectation.
fn example(name: &str) -> String {
    let text = fs::read_to_string(format!("{ROOT}/docs/examples/crdt/scenarios/{name}.toml")).expect("a scenario");
    text.split("[expect]").next().expect("a first part").to_owned()
}

fn with_scenario(name: &str, text: &str) -> PathBuf {
    let folder = common::folder(&format!("weaker-{name}"));
    common::file(&folder, "s.toml", text);
    folder
}

fn alone(nodes: u32, rest: &str) -> String {
    format!("protocol = 'alone'\nnodes = {nodes}\nduration = '1s'\nseeds = '0..1'\n{rest}")
}

/// Returns the result of a property in the first seeds of a scenario, and the reason for it.
fn result(folder: &Path, property: &str) -> (String, String) {
    let (_, text) = says(folder, &["run", "s.toml", "--seeds", "0..2", "--format", "json"]);
    let report: Json = serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}"));
    let checks = report["scenarios"][0]["checks"].as_array().unwrap_or_else(|| panic!("{text}"));
    let check = checks.iter().find(|check| check["name"] == property).unwrap_or_else(|| panic!("{text}"));
    (check["result"].as_str().unwrap_or_default().to_owned(), check["why"].as_str().unwrap_or_default().to_owned())
}

fn the_crdt_converges_and_its_bugs_are_caught() {
    let folder = with_scenario("crdt", &example("partitions"));
    let (code, text) = says(&folder, &["run", &format!("{ROOT}/docs/examples/crdt/scenarios")]);
    assert_eq!(code, 0, "{text}");
    for property in ["invariant/convergence", "consistency/causal-convergence"] {
        assert_eq!(result(&folder, property).0, "held", "{property}");
    }
    // The protocol's defaults are needed: it has no stronger level, and none across nodes.
    for (key, signature) in
        [("level = 'linearizable'", "linearizability/read"), ("sessions = 'client'", "consistency/")]
    {
        let folder = with_scenario("crdt-stronger", &format!("{}[check]\n{key}", example("partitions")));
        let (code, text) = says(&folder, &["run", "s.toml", "--seeds", "0..10"]);
        assert!(code == 1 && text.contains(signature), "{key}: {text}");
    }
}

fn violations_are_saved_shrunk_and_replayed() {
    // Each script has operations that the violation does not need.
    let tie = "'c1→n1 10ms write k1 1', 'c2→n2 10ms write k1 2', 'c3→n3 50ms write k2 3', 'c3→n3 90ms read k1'";
    let dependency = "'c1→n1 10ms write k1 1', 'c1→n1 50ms read k3', 'c2→n2 300ms read k1', 'c2→n2 340ms write k2 2', \
                      'c3→n3 450ms write k3 3', 'c3→n3 500ms read k2', 'c3→n3 540ms read k1'";
    let cases = [
        ("no-tie-break", tie, "different states", 2),
        ("own-writes-only", dependency, "consistency/causal-convergence", 5),
    ];
    for (name, script, story, operations) in cases {
        let text = format!(
            "protocol = 'crdt/{name}'\nnodes = 3\nduration = '2s'\nheal = {{ at = '700ms', within = '1s' }}\n\
             fault = [{{ cut = {{ from = 'n1', to = 'n3', at = '0s', for = '700ms' }} }}]\n\
             [clients]\nuntil = '600ms'\nscript = [{script}]"
        );
        let folder = with_scenario(name, &text);
        assert_eq!(says(&folder, &["run", "s.toml", "--seeds", "0..1", "--out", "out"]).0, 1);
        let mut saved = fs::read_dir(folder.join("out")).expect("saved cases").map(|file| file.expect("a file").path());
        let saved = saved.find(|path| path.extension().is_some_and(|ending| ending == "toml")).expect("a case");
        let (code, text) =
            says(&folder, &["shrink", saved.to_str().expect("text"), "--to", "small.toml", "--runs", "1000"]);
        assert!([0, 75].contains(&code), "{text}"); // The budget may end it early.
        let small = fs::read_to_string(folder.join("small.toml")).expect("a shrunk case");
        let script = small.lines().skip_while(|line| *line != "script = [").skip(1).take_while(|line| *line != "]");
        assert_eq!(script.count(), operations, "{small}");
        let (code, text) = says(&folder, &["replay", "small.toml"]);
        assert!(code == 1 && text.contains(story) && text.contains("exactly as recorded"), "{text}");
        assert_eq!(says(&folder, &["trace", "small.toml", "--as", "page", "--out", "page.html"]).0, 0);
    }
}

fn convergence_is_checked_however_the_scenario_ends() {
    let full = example("no-tie-break");
    let heal = "[heal]\nat     = \"3s\"\nwithin = \"2s\"";
    for (old, new) in [(heal, ""), ("until   = \"3s\"", ""), ("until   = \"3s\"", "until = \"4s\"")] {
        assert!(full.contains(old));
        let (code, text) = says(&with_scenario("any-end", &full.replace(old, new)), &["run", "s.toml"]);
        assert!(code == 1 && text.contains("check invariant/convergence"), "{text}");
    }
    let disabled = with_scenario("not-checked", &format!("{full}invariants = 'none'"));
    let (result, why) = result(&disabled, "invariant/convergence");
    assert!(result == "not-checked" && why.contains("disabled"), "{result}: {why}");
    // An operation that outlasts `until` shortens the quiet time, so the run continues.
    let late = "[network]\ndelay = '125ms'\n[check]\nlevel = 'eventual'\n[heal]\nat = '100ms'\nwithin = '700ms'\n\
                [clients]\nuntil = '200ms'\nscript = ['c1→n1 150ms write k1 1']";
    let (code, text) = says(&with_scenario("late", &alone(2, late)), &["run", "s.toml"]);
    assert!(code == 1 && text.contains("seed 0, at 1.1s"), "{text}");
}

fn a_divergence_names_the_elements_that_differ() {
    let rest = "[check]\nlevel = 'eventual'\n[heal]\nat = '100ms'\nwithin = '500ms'\n\
                [clients]\nuntil = '200ms'\nscript = ['c1→n1 10ms write k1 7', 'c1→n1 50ms write k2 8']";
    let (code, text) = says(&with_scenario("diverged", &alone(3, rest)), &["replay", "s.toml", "--seed", "0"]);
    assert!(code == 1 && text.contains("the replicas have 2 different states: n2 n3 | n1"), "{text}");
    assert!(text.contains("c1#1 write k1 7 → written") && text.contains("c1#2 write k2 8 → written"), "{text}");
    assert!(text.contains("n2 lacks 2 of the 2 elements of n1: 7, 8"), "{text}");
}

/// Returns the invocations of the first seed.
fn invocations(folder: &Path) -> Vec<Json> {
    let (code, text) = says(folder, &["replay", "s.toml", "--seed", "0", "--history", "h.ndjson"]);
    assert_eq!(code, 0, "{text}");
    let history = fs::read_to_string(folder.join("h.ndjson")).expect("a history");
    let events = history.lines().map(|line| serde_json::from_str::<Json>(line).expect("JSON"));
    events.filter(|event| event["type"] == "invoke").collect()
}

fn clients_stop_at_until() {
    for pacing in ["closed", "open"] {
        let folder = with_scenario("until", &alone(1, &format!("[clients]\nloop = '{pacing}'\nuntil = '400ms'")));
        let times = invocations(&folder).into_iter().map(|event| event["time"].as_u64().expect("a time"));
        // The probes follow the duration.
        let last = times.filter(|time| *time < 1_000_000_000).max().expect("an operation");
        assert!((350_000_000..400_000_000).contains(&last), "{pacing}: {last}");
    }
}

fn a_workload_keeps_its_own_until() {
    let folder = with_scenario("own-until", &alone(1, "[clients]\nworkload = 'last'\nuntil = 4"));
    assert_eq!(invocations(&folder).pop().expect("an operation")["value"], "k5");
}

fn a_run_has_the_verdict_of_its_exported_history() {
    // The clients move to other nodes when theirs is cut off.
    let moving = "[[fault]]\nisolate = { node = 'n1', clients = true, at = '300ms', for = '200ms' }\n\
                  [[fault]]\nisolate = { node = 'n2', clients = true, at = '600ms', for = '200ms' }\n\
                  [clients]\ntimeout = '50ms'\ngive-up = '50ms'";
    let cases = [
        (1, "notes", "", "ordered-sequential", 0),
        (2, "notes", "", "ordered-sequential", 1),
        (1, "notes", "model = 'register'", "linearizable", 0),
        (2, "notes", "model = 'register'", "linearizable", 1),
        (2, "notes", "model = 'register'", "monotonic-reads", 1),
        (2, "notes", "model = 'register'", "causal", 1),
        (2, "notes", "model = 'register'\nsessions = 'node'", "causal", 0),
        (2, "notes", "model = 'register'\nsessions = 'node'", "session-guarantees", 0),
        (1, "ids", "model = 'unique-ids'", "unique", 0),
        (2, "ids", "model = 'unique-ids'", "unique", 1),
    ];
    for (nodes, workload, keys, level, expected) in cases {
        let clients = if nodes == 1 { "[clients]" } else { moving };
        // These nodes never converge, which a history cannot show.
        let check = format!("[check]\ninvariants = 'none'\nlevel = '{level}'\n{keys}");
        let text = alone(nodes, &format!("{clients}\nworkload = '{workload}'\n{check}"));
        let folder = with_scenario("exported", &text);
        let (run, said) = says(&folder, &["replay", "s.toml", "--seed", "0", "--history", "h.ndjson"]);
        let (check, checked) = says(&folder, &["check", "h.ndjson", "--level", level]);
        assert_eq!((run, check), (expected, expected), "{text}\n{said}\n{checked}");
        assert_eq!(said.contains("violation of consistency/"), expected == 1, "{said}");
    }
}

fn a_level_or_model_that_does_not_fit_is_refused() {
    let cases = [
        (
            "level = 'causal'",
            "s.toml:6:9",
            "supports the levels linearizable, ordered-sequential, eventual; `causal` needs",
        ),
        ("level = 'serializable'", "s.toml:6:9", "does not apply to the workload `notes`"),
        ("model = 'registr'", "s.toml:6:9", "did you mean `register`?"),
        ("model = 'queue'", "s.toml:6:9", "the model `queue` supports `enqueue`, `dequeue`"),
        ("model = 'register'\nlevel = 'unique'", "s.toml:7:9", "does not apply to the model `register`"),
        ("sessions = 'node'", "s.toml:6:12", "has no effect"),
    ];
    for (keys, position, help) in cases {
        let (code, text) = says(&with_scenario("refused", &alone(1, &format!("[check]\n{keys}"))), &["run", "s.toml"]);
        assert!(code == 2 && text.contains(position) && text.contains(help), "{keys}: {text}");
    }
}
