//! Tests the whole program with a service that has little in common with the shipped ones. A bank
//! is a single object, its operations have quotes and several keys in them, and its parameters have
//! names of their own.
//!
//! This test target is both that program and the tests that run it.
#![allow(clippy::disallowed_methods)] // It runs a program.

#[path = "own/bank.rs"]
mod bank;
mod common;
mod debugging;
#[path = "own/election.rs"]
mod election;
#[path = "../../sim/tests/scale.rs"]
mod scale;
#[path = "own/sequencer.rs"]
mod sequencer;
#[path = "own/shards.rs"]
mod shards;

use std::path::PathBuf;
use std::process::ExitCode;
use std::{env, fs};

use libtest_mimic::{Arguments, Failed, Trial};

use crate::bank::{WITHIN, as_tests, bank_says, program};
use crate::scale::scaled;

fn main() -> ExitCode {
    if env::var_os(WITHIN).is_some() {
        return program().test();
    }
    if env::var_os(sequencer::WITHIN).is_some() {
        return sequencer::program().main();
    }
    if env::var_os(shards::WITHIN).is_some() {
        return shards::program().main();
    }
    match env::var(debugging::WITHIN).as_deref() {
        Ok("main") => return debugging::faulty::program("").main(),
        Ok(logging) => return debugging::faulty::program(logging).test(),
        Err(_) => {}
    }
    let tests: [(&str, fn()); 13] = [
        ("a_wipe_exceeds_the_default_fault_model", a_wipe_exceeds_the_default_fault_model),
        ("a_run_has_metrics", a_run_has_metrics),
        ("configurations_are_compared", configurations_are_compared),
        ("a_failure_is_saved_replayed_and_made_smaller_sampled", a_failure_is_saved_replayed_and_made_smaller_sampled),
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
    let trials =
        tests.into_iter().chain(debugging::TESTS.iter().copied()).chain(sequencer::TESTS).chain(shards::TESTS).map(
            |(name, test)| {
                Trial::test(name, move || {
                    // Like the standard harness, this names the thread, which `scaled` checks.
                    let thread = std::thread::Builder::new().name(name.to_owned()).spawn(test).expect("a thread");
                    thread.join().map_err(|_| Failed::without_message())
                })
            },
        );
    libtest_mimic::run(&Arguments::from_args(), trials.collect()).exit_code()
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

fn configurations_are_compared() {
    let folder = with_scenario("own-comparison", &format!("protocol = \"bank\"\n{CALM}"));
    let (code, text) = bank_says(&folder, &["run", "it.toml", "--set=protocol=bank/prints-money,bank"]);
    let is_row = |line: &str| line.starts_with("bank ") && line.contains("100%") && line.ends_with("pass");
    assert!(code == 1 && text.lines().any(is_row), "{text}");
}

fn a_failure_is_saved_replayed_and_made_smaller_sampled() {
    let (folder, case) = failure("own-failure");
    let (budget, expected) = scaled(("--runs=400", 75), ("--for=20min", 0));
    let (code, told) = bank_says(&folder, &["shrink", &case, budget]);
    assert_eq!(code, expected, "{told}");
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
    assert!(code == 0 && told.contains("PASS") && !told.contains("exceeded"), "{told}");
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

fn a_wipe_exceeds_the_default_fault_model() {
    let folder = common::folder("default-model");
    let wipe = "protocol = 'ledger'\nnodes = 1\nduration = '2s'\nseeds = '0..1'\nclients.count = 1\n\
                fault = [{ wipe = { node = 'n1', at = '500ms', for = '10ms', max-down = 'any' } }]";
    common::file(&folder, "wipe.toml", wipe);
    let (code, report) = bank_says(&folder, &["run", "wipe.toml"]);
    assert!(code == 4 && report.contains("limit on lost disks is 0"), "{report}");

    // Earlier releases saved such a run without `beyond-assumptions`.
    let case = report.split_whitespace().find(|word| word.starts_with("shaketable-out/")).expect("a case");
    let text = fs::read_to_string(folder.join(case)).expect("the case is saved");
    assert!(text.contains("beyond-assumptions = true"), "{text}");
    common::file(&folder, "stored.toml", &text.replace("beyond-assumptions = true", ""));
    for case in [case, "stored.toml"] {
        let (code, report) = bank_says(&folder, &["regress", "run", case]);
        assert!(code == 0 && report.contains("still fails"), "{report}");
    }
}
