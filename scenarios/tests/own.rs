//! Tests the whole program with a service that has little in common with the shipped ones. A bank
//! is a single object, its operations have quotes and several keys in them, and its parameters have
//! names of their own.
//!
//! This test target is both that program and the tests that run it.
#![allow(clippy::disallowed_methods)] // It runs a program.

mod common;
mod debugging;
#[path = "own/results.rs"]
mod results;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::{env, fs};

use libtest_mimic::{Arguments, Failed, Trial};
use serde::{Deserialize, Serialize};
use shaketable::param::{Args, Param};
use shaketable::{
    Ctx, Duty, Key, NoInvariants, NoMessage, Node, NodeId, Observation, OpId, Program, Protocol, Recovered, RequestId,
    Spec, Stream,
};

/// All accounts are one object, because money moves between them.
#[derive(Clone, Debug)]
struct Bank;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Deal {
    /// Transfers money from the first account to the second. Returns the balance of the second.
    Transfer(Key, Key, i64),
    /// Adds a text to the next statement.
    Note(String),
    Balance(Key),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Told {
    Holds(i64),
    Noted(String),
}

shaketable::words!(Deal, Told);

impl Spec for Bank {
    type Op = Deal;
    type Ret = Told;
    type State = (BTreeMap<Key, i64>, String);

    fn key(_: &Deal) -> Key {
        Key::at(0)
    }

    fn apply((accounts, note): &mut Self::State, deal: &Deal) -> Told {
        match deal {
            Deal::Transfer(from, to, sum) => {
                *accounts.entry(*from).or_default() -= sum;
                let account = accounts.entry(*to).or_default();
                *account += sum;
                Told::Holds(*account)
            }
            Deal::Note(text) => Told::Noted(std::mem::replace(note, text.clone())),
            Deal::Balance(key) => Told::Holds(accounts.get(key).copied().unwrap_or(0)),
        }
    }

    fn is_read(deal: &Deal) -> bool {
        matches!(deal, Deal::Balance(_))
    }
}

/// A server that keeps all data by itself; the other nodes redirect clients to it. It loses
/// everything in a crash.
#[derive(Clone)]
struct Server {
    id: NodeId,
    bank: <Bank as Spec>::State,
    /// The planted bug: transfers do not reduce the balance of the first account.
    prints_money: bool,
}

const TELLER: NodeId = NodeId::at(0);

impl Node for Server {
    type Config = bool;
    type Msg = NoMessage;
    type Timer = ();
    type Record = ();
    type Service = Bank;
    type Invariants = NoInvariants;

    fn boot(&prints_money: &bool, _: Recovered<()>, ctx: &mut Ctx<'_, Self>) -> Self {
        Server { id: ctx.me(), bank: Default::default(), prints_money }
    }

    fn on_request(&mut self, id: RequestId, deal: Deal, ctx: &mut Ctx<'_, Self>) {
        if self.id != TELLER {
            return ctx.reject(id, Some(TELLER));
        }
        let ret = Bank::apply(&mut self.bank, &deal);
        if let (true, Deal::Transfer(from, _, sum)) = (self.prints_money, &deal) {
            *self.bank.0.entry(*from).or_default() += sum;
        }
        ctx.reply(id, ret);
    }

    fn observe(&self) -> Observation {
        Observation::default()
    }
}

/// Percentages that are not weights, because they add up to more than 100.
const TRANSFERS: Param =
    Param::count("transfers", 0..=100, 80, "of 100 deals that are no notes, how many are transfers");
const NOTES: Param = Param::count("notes", 0..=100, 30, "of 100 deals, how many are notes");

fn asks(args: &Args, id: OpId, rng: &mut Stream) -> Deal {
    let key = |number: u64| Key::at(number as usize);
    let (one, two) = (rng.below(3), 1 + rng.below(2));
    if rng.below(100) < args.count("notes") {
        Deal::Note(format!("the \"{}th\" \\ of {}", id.seq, id.client))
    } else if rng.below(100) < args.count("transfers") {
        Deal::Transfer(key(one), key((one + two) % 3), id.seq.into())
    } else {
        Deal::Balance(key(one))
    }
}

fn bank(name: &'static str, default: &'static str) -> Protocol<Server> {
    let workload = move |protocol: Protocol<Server>| {
        protocol.workload("deals", "transfers, notes and balances", &[TRANSFERS, NOTES], move |args, id, _, rng| {
            if default == "deals" { asks(args, id, rng) } else { Deal::Note(default.to_owned()) }
        })
    };
    let protocol = Protocol::<Server>::new(name, "a bank whose accounts are one object", |_| false)
        .kind("teller", "has the accounts", 1..=1, Duty::Up)
        .kind("porter", "sends clients to the teller", 0.., Duty::Nothing)
        .kind("auditor", "is in no cluster here", 0..=0, Duty::Up)
        .target("idle", "whoever has no accounts", |id, _| id != TELLER)
        .bug("prints-money", "a transfer takes nothing from where it comes", "linearizability", |config| *config = true)
        .upgrade(|prints_money| *prints_money = true)
        .invariant("never", "cannot hold", |id, _| Err(format!("{id} is there")))
        .cluster_invariant("few", "at most one node is up", |nodes| {
            if nodes.iter().flatten().count() < 2 { Ok(()) } else { Err("two are up".to_owned()) }
        });
    workload(protocol)
}

fn program() -> Program {
    let idle = Protocol::<Server>::new("idle-bank", "nobody ever asks it for anything", |_| false);
    Program::new().protocol(bank("bank", "deals")).protocol(bank("club", "the same again")).protocol(idle)
}

fn main() -> ExitCode {
    if env::var_os(WITHIN).is_some() {
        return program().test();
    }
    match env::var(debugging::WITHIN).as_deref() {
        Ok("main") => return debugging::faulty::program("").main(),
        Ok(logging) => return debugging::faulty::program(logging).test(),
        Err(_) => {}
    }
    let tests: [(&str, fn()); 11] = [
        ("a_run_has_metrics", a_run_has_metrics),
        ("a_failure_is_saved_replayed_and_made_smaller", a_failure_is_saved_replayed_and_made_smaller),
        ("histories_are_judged_as_they_were_recorded", histories_are_judged_as_they_were_recorded),
        ("histories_may_name_objects_apart_or_not_at_all", histories_may_name_objects_apart_or_not_at_all),
        ("what_is_no_operation_is_named_with_what_would_be_one", what_is_no_operation_is_named_with_what_would_be_one),
        ("kinds_that_a_cluster_has_none_of_are_not_missed", kinds_that_a_cluster_has_none_of_are_not_missed),
        ("an_invariant_that_is_off_hides_none_that_is_on", an_invariant_that_is_off_hides_none_that_is_on),
        ("an_upgrade_starts_the_next_version", an_upgrade_starts_the_next_version),
        ("a_workload_is_that_of_its_protocol", a_workload_is_that_of_its_protocol),
        ("a_protocol_without_a_workload_says_so", a_protocol_without_a_workload_says_so),
        ("scenarios_are_chosen_as_tests_are", scenarios_are_chosen_as_tests_are),
    ];
    let trials = tests.into_iter().chain(results::TESTS).chain(debugging::TESTS.iter().copied()).map(|(name, test)| {
        Trial::test(name, move || {
            test();
            Ok::<(), Failed>(())
        })
    });
    libtest_mimic::run(&Arguments::from_args(), trials.collect()).exit_code()
}

/// Set if this target runs as the program of the bank.
const WITHIN: &str = "SHAKETABLE_BANK";

/// Runs a command of the bank's program in this folder. Returns the exit code and all output.
fn bank_says(folder: &Path, words: &[&str]) -> (i32, String) {
    as_tests(folder, &[&["shaketable"], words].concat())
}

/// Does the same with arguments that Cargo passes to tests.
fn as_tests(folder: &Path, words: &[&str]) -> (i32, String) {
    let mut command = Command::new(env::current_exe().expect("this program"));
    command.args(words).current_dir(folder).stdin(Stdio::null()).env_remove("COLUMNS").env(WITHIN, "1");
    let output = command.output().expect("the program runs");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("the program prints UTF-8");
    (output.status.code().expect("an exit code"), text)
}

const CALM: &str = "nodes = 3\nduration = \"1s\"\nseeds = \"0..4\"\n[check]\ninvariants = \"none\"\n";

/// Creates a folder with this scenario.
fn with_scenario(name: &str, text: &str) -> PathBuf {
    let folder = common::folder(name);
    fs::write(folder.join("it.toml"), text).expect("a file");
    folder
}

/// Returns a saved case of the bank with the planted bug, and its folder.
fn failure(name: &str) -> (PathBuf, String) {
    let folder = with_scenario(name, &format!("protocol = \"bank/prints-money\"\n{CALM}"));
    let (code, told) = bank_says(&folder, &["run", "it.toml"]);
    assert_eq!(code, 1, "{told}");
    let mut files =
        fs::read_dir(folder.join("shaketable-out")).expect("a folder").map(|file| file.expect("a file").path());
    let case = files.find(|file| file.extension().is_some_and(|end| end == "toml")).expect("a saved case");
    let case = case.strip_prefix(&folder).expect("below").display().to_string();
    (folder, case)
}

fn a_run_has_metrics() {
    let folder = with_scenario("own-metrics", &format!("protocol = \"bank\"\n{CALM}"));
    let (code, told) = bank_says(&folder, &["metrics", "it.toml", "--seed", "1", "--as", "prometheus"]);
    let transfers = r#"shaketable_operations_total{cluster="it-1",job="bank",kind="transfer",outcome="ok"} "#;
    let count = told.lines().find_map(|line| line.strip_prefix(transfers)?.parse::<u64>().ok());
    assert!(code == 0 && count > Some(10), "{told}");
}

fn a_failure_is_saved_replayed_and_made_smaller() {
    let (folder, case) = failure("own-failure");
    let (code, told) = bank_says(&folder, &["shrink", &case, "--for", "20min"]);
    assert_eq!(code, 0, "{told}");
    // The script may contain quotes and backslashes, unless shrinking removed them. The case
    // written by `regress add` has the whole script.
    let (code, told) = bank_says(&folder, &["regress", "add", &case]);
    assert_eq!(code, 0, "{told}");
    let (code, told) = bank_says(&folder, &["regress", "run"]);
    assert_eq!(code, 0, "{told}");
    let small = case.replace(".toml", "-shrunk.toml");
    let text = fs::read_to_string(folder.join(&small)).expect("a smaller case");
    assert!(text.contains("script = [") && text.contains("transfer k"), "{text}");
    let noted = text.replace("script = [\n", "script = [\n    \"c1 1ms note \\\"a \\\\\\\"b\\\\\\\"\\\"\",\n");
    fs::write(folder.join("noted.toml"), noted).expect("a file");
    let (code, told) = bank_says(&folder, &["replay", "noted.toml", "--seed", "99", "--trace", "noted.ndjson"]);
    assert!(code != 2, "{told}");
    let trace = fs::read_to_string(folder.join("noted.ndjson")).expect("a trace");
    assert!(trace.contains(r#"note \"a \\\"b\\\"\""#), "{trace}");
}

fn histories_are_judged_as_they_were_recorded() {
    let (folder, case) = failure("own-history");
    let (code, told) = bank_says(&folder, &["replay", &case, "--history", "seen.ndjson", "--trace", "trace.ndjson"]);
    assert_eq!(code, 1, "{told}");
    for file in ["seen.ndjson", "trace.ndjson"] {
        let (code, told) = bank_says(&folder, &["check", file]);
        assert!(code == 1 && told.contains("not linearizable"), "{file}: {told}");
    }
    fs::write(folder.join("right.toml"), format!("protocol = \"bank\"\n{CALM}")).expect("a file");
    let (code, told) = bank_says(&folder, &["replay", "right.toml", "--seed", "1", "--history", "right.ndjson"]);
    assert_eq!(code, 0, "{told}");
    let (code, told) = bank_says(&folder, &["check", "right.ndjson"]);
    assert!(code == 0 && told.contains("deals"), "{told}");
}

/// Returns a history in which these lines follow a transfer of 7.
fn transferred(then: &str) -> String {
    let events = [
        r#"{"type":"invoke","process":0,"f":"transfer","value":"k2 k1 7"}"#,
        r#"{"type":"ok","process":0,"value":"holds 7"}"#,
    ];
    format!("{}\n{then}\n", events.join("\n"))
}

fn histories_may_name_objects_apart_or_not_at_all() {
    let folder = common::folder("own-keys");
    let answer = |holds: &str| format!("{{\"type\":\"ok\",\"process\":0,\"value\":\"holds {holds}\"}}");
    for (question, holds, verdict) in [
        (r#"{"type":"invoke","process":0,"f":"balance","value":"k2"}"#, "-7", 0),
        (r#"{"type":"invoke","process":0,"f":"balance","value":"k2"}"#, "0", 1),
        (r#"{"type":"invoke","process":0,"f":"balance","value":"k1"}"#, "7", 0),
    ] {
        fs::write(folder.join("it.ndjson"), transferred(&format!("{question}\n{}", answer(holds)))).expect("a file");
        for words in [&["check", "it.ndjson"][..], &["check", "it.ndjson", "--model", "deals"]] {
            let (code, told) = bank_says(&folder, words);
            assert_eq!(code, verdict, "{question} {holds}: {told}");
        }
    }
    let keyed = r#"{"type":"invoke","process":0,"f":"transfer","key":"k2","value":"k1 7"}"#;
    fs::write(folder.join("it.ndjson"), format!("{keyed}\n{}\n", answer("8"))).expect("a file");
    let (code, told) = bank_says(&folder, &["check", "it.ndjson"]);
    assert!(code == 1 && told.contains("transfer k2 k1 7") && told.contains("holds 7"), "{told}");
}

fn what_is_no_operation_is_named_with_what_would_be_one() {
    let folder = common::folder("own-mistakes");
    let event = r#"{"type":"invoke","process":0,"f":"transfer","value":"k2 k1"}"#;
    fs::write(folder.join("it.ndjson"), event).expect("a file");
    let (code, told) = bank_says(&folder, &["check", "it.ndjson", "--model", "deals"]);
    assert!(code == 2 && told.contains("`transfer k2 k1`") && told.contains("expected a number"), "{told}");
    let (code, told) = bank_says(&folder, &["check", "it.ndjson"]);
    assert!(code == 2 && told.contains("deals") && told.contains("list models"), "{told}");
    fs::write(folder.join("it.ndjson"), transferred("").replace("holds", "holdz")).expect("a file");
    let (code, told) = bank_says(&folder, &["check", "it.ndjson"]);
    assert!(code == 2 && told.contains("`transfer` returned") && told.contains("holdz 7"), "{told}");
}

fn kinds_that_a_cluster_has_none_of_are_not_missed() {
    let heal = "[heal]\nat = \"500ms\"\nwithin = \"400ms\"\n";
    let folder = with_scenario("own-kinds", &format!("protocol = \"bank\"\n{CALM}{heal}"));
    let (code, told) = bank_says(&folder, &["run", "it.toml"]);
    assert!(code == 0 && told.contains("pass") && !told.contains("exceeded"), "{told}");
}

fn an_invariant_that_is_off_hides_none_that_is_on() {
    for (on, code) in [("\"few\"", 1), ("\"never\"", 1), ("\"none\"", 0)] {
        let text = format!("protocol = \"bank\"\n{CALM}").replace("\"none\"", on);
        let (exit, told) = bank_says(&with_scenario("own-invariants", &text), &["run", "it.toml"]);
        assert_eq!(exit, code, "{told}");
        assert!(code == 0 || told.contains(&format!("invariant/{}", on.trim_matches('"'))), "{told}");
    }
}

fn an_upgrade_starts_the_next_version() {
    // The teller of the next version prints money.
    for (node, code) in [("porter", 0), ("teller", 1)] {
        let upgrade =
            format!("[[fault]]\nupgrade = {{ node = \"{node}\", at = \"1ms\" }}\n[disk]\nrestart = \"10ms\"\n");
        let folder = with_scenario("own-upgrade", &format!("protocol = \"bank\"\n{CALM}{upgrade}"));
        let (exit, told) = bank_says(&folder, &["run", "it.toml"]);
        assert_eq!(exit, code, "{told}");
    }
}

fn a_workload_is_that_of_its_protocol() {
    for (protocol, asked) in [("bank", "transfer k"), ("club", "note \\\"the same again\\\"")] {
        let folder = with_scenario("own-workload", &format!("protocol = \"{protocol}\"\n{CALM}"));
        let (code, told) = bank_says(&folder, &["replay", "it.toml", "--seed", "1", "--trace", "trace.ndjson"]);
        assert_eq!(code, 0, "{told}");
        let trace = fs::read_to_string(folder.join("trace.ndjson")).expect("a trace");
        assert!(trace.contains(asked) && trace.contains("transfer k") == (protocol == "bank"), "{protocol}");
    }
}

fn a_protocol_without_a_workload_says_so() {
    let folder = with_scenario("own-idle", &format!("protocol = \"idle-bank\"\n{CALM}"));
    let (code, told) = bank_says(&folder, &["run", "it.toml"]);
    assert!(code == 2 && told.contains("`idle-bank` has no workload"), "{told}");
}

fn scenarios_are_chosen_as_tests_are() {
    let folder = common::folder("own-tests");
    fs::create_dir(folder.join("scenarios")).expect("a folder");
    for name in ["north", "south", "southwest", "west"] {
        let text = format!("protocol = \"bank\"\n{CALM}");
        fs::write(folder.join("scenarios").join(name).with_extension("toml"), text).expect("a file");
    }
    for (words, chosen) in [
        (&[][..], "north south southwest west"),
        (&["south"], "south southwest"),
        (&["north", "south", "somewhere"], "north south southwest"),
        (&["north", "south", "--exact"], "north south"),
        (&["north", "south", "--skip", "west"], "north south"),
        (&["nothing", "of", "this"], ""),
    ] {
        let (code, told) = as_tests(&folder, words);
        let ran: Vec<&str> = told.lines().filter_map(|line| line.strip_prefix("test ")?.split(' ').next()).collect();
        let mut ran: Vec<&str> = ran.into_iter().filter(|name| *name != "result:").collect();
        ran.sort_unstable();
        assert!(code == 0 && ran.join(" ") == chosen, "{words:?}: {told}");
    }
    // Two arguments, the first of which is a command.
    let (code, told) = as_tests(&folder, &["explain", "prints-money"]);
    assert!(code == 0 && told.contains("takes nothing from where it comes"), "{told}");
}
