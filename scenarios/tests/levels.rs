//! Tests the options of `shaketable check`: consistency levels below linearizability, isolation
//! levels, models and initial values; and text that cannot be read.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It runs the program and reads its files.

mod elle;
mod ordered;
mod scenarios;

use std::fs;

use serde_json::Value as Json;

use crate::common::{Output, file, folder, shaketable};

const HISTORIES: &str = "scenarios/tests/histories";

fn check(args: &[&str]) -> Output {
    shaketable(&[&["check"][..], args].concat())
}

/// Standard output as one line, so that a phrase is found wherever it was wrapped.
fn unwrapped(output: &Output) -> String {
    output.stdout.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn json(args: &[&str]) -> Json {
    let output = check(&[args, &["--format", "json"]].concat());
    serde_json::from_str(&output.stdout).unwrap_or_else(|error| panic!("{error}: {}{}", output.stdout, output.stderr))
}

#[test]
fn programs_get_weaker_levels_and_anomalies() {
    let named = |name: &str| format!("{HISTORIES}/{name}");
    let report = json(&[&named("sessions-bad.ndjson"), &named("append-bad.edn"), &named("append-unknown.edn")]);
    insta::assert_snapshot!(format!("{report:#}"));
}

/// Only the requested level decides the exit code.
#[test]
fn a_level_can_be_asked_for() {
    let named = |name: &str| format!("{HISTORIES}/{name}");
    let cases = [
        ("weaker-bad.edn", "linearizable", 1),
        ("weaker-bad.edn", "sequential", 1),
        ("weaker-bad.edn", "causal-convergence", 0),
        ("register-stale.ndjson", "sequential", 0),
        ("register-ok.ndjson", "monotonic-reads", 0),
        ("sessions-bad.ndjson", "causal", 1),
        ("sessions-bad.ndjson", "monotonic-reads", 0),
        ("sessions-bad.ndjson", "session-guarantees", 1),
        ("append-ok.edn", "strict-serializable", 0),
        ("append-bad.edn", "serializable", 1),
        ("append-bad.edn", "snapshot-isolation", 0),
        ("txn-bad.ndjson", "snapshot-isolation", 1),
        ("txn-bad.ndjson", "read-committed", 0),
        // Each model has its own levels.
        ("append-ok.edn", "linearizable", 2),
        ("register-ok.ndjson", "serializable", 2),
        ("list-ok.ndjson", "causal", 2),
    ];
    for (name, level, code) in cases {
        let output = check(&[&named(name), "--level", level]);
        assert_eq!(output.code, Some(code), "{name} {level}: {}{}", output.stdout, output.stderr);
        let report = json(&[&named(name), "--level", level]);
        let file = &report["files"][0];
        assert_eq!(file["level"] == level, code != 2, "{report:#}");
        let word = ["holds", "violated", "", "inconclusive"][code as usize];
        let asked = |finding: &&Json| finding["level"] == level;
        let found = file["findings"].as_array().and_then(|findings| findings.iter().find(asked));
        assert_eq!(found.map(|finding| finding["verdict"] == word), (code != 2).then_some(true), "{report:#}");
    }
    // Levels that hold are not listed one by one.
    assert_eq!(check(&[&named("txn-ok.edn")]).stdout.lines().count(), 2);
    // The assumption provides dependencies. Without it, an order of the versions has to be found.
    let blind = named("blind-ok.edn");
    for assumed in [&[][..], &["--assume", "linearizable-keys"]] {
        let found = &json(&[&[blind.as_str()], assumed].concat())["files"][0]["findings"][0];
        assert_eq!(found["verdict"], "holds", "{found:#}");
    }
    let mistaken = check(&[&named("register-ok.ndjson"), "--level", "sequentail"]);
    assert!(mistaken.code == Some(2) && mistaken.stderr.contains("'sequential'"), "{}", mistaken.stderr);
}

/// If a value was written twice, reads of it are ambiguous, so there is no verdict on the weaker
/// levels or on transactions.
#[test]
fn what_cannot_be_told_is_not_guessed() {
    let folder = folder("check-twice");
    let register = |process: u32, kind: &str, f: &str, value: &str| {
        format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
    };
    let mut text = String::new();
    for (process, f, value) in
        [(0, "write", "1"), (1, "write", "1"), (2, "write", "2"), (2, "read", "1"), (2, "read", "nil")]
    {
        text += &register(process, "invoke", f, value);
        text += &register(process, "ok", f, value);
    }
    let path = file(&folder, "twice.edn", &text);
    for (level, code) in [("sequential", 1), ("causal", 3), ("read-your-writes", 3)] {
        let output = check(&[&path, "--level", level]);
        assert_eq!(output.code, Some(code), "{level}: {}", output.stdout);
        assert!(unwrapped(&output).contains("lines 1 and 3 wrote the same value"), "{}", output.stdout);
    }
    let output = check(&[&format!("{HISTORIES}/append-unknown.edn")]);
    assert_eq!(output.code, Some(3), "{}", output.stdout);
    assert!(unwrapped(&output).contains("1 was written at lines 2 and 4"), "{}", output.stdout);
}

/// A key with a value that was written twice is left out; the others are checked.
#[test]
fn a_key_is_left_out_if_nobody_can_tell_who_was_read() {
    let folder = folder("levels-left-out");
    let txn = |process: u64, asked: &str, found: &str| {
        format!(
            "{{:process {process}, :type :invoke, :f :txn, :value {asked}}}\n{{:process {process}, :type :ok, :f :txn, :value {found}}}\n"
        )
    };
    let twice = txn(0, "[[:append x 1]]", "[[:append x 1]]") + &txn(1, "[[:append x 1]]", "[[:append x 1]]");
    let history = twice.clone() + &txn(0, "[[:append y 2]]", "[[:append y 2]]");
    let path = file(&folder, "twice.edn", &(history.clone() + &txn(1, "[[:r y nil]]", "[[:r y [2]]]")));
    let output = check(&[&path]);
    assert_eq!(output.code, Some(3), "{}{}", output.stdout, output.stderr);
    assert!(unwrapped(&output).contains("1 was written at lines 1 and 3"), "{}", output.stdout);
    let path = file(&folder, "and-wrong.edn", &(history + &txn(1, "[[:r y nil]]", "[[:r y []]]")));
    let output = check(&[&path]);
    assert_eq!(output.code, Some(1), "{}{}", output.stdout, output.stderr);
    assert!(output.stdout.contains("G-single-realtime"), "{}", output.stdout);
}

/// The report says where a wrong value comes from, if no write can have produced it.
#[test]
fn an_answer_that_nobody_put_there_says_so() {
    let folder = folder("levels-origin");
    let event = |kind: &str, process: u64, f: &str, value: &str| {
        format!("{{\"type\":\"{kind}\",\"process\":{process},\"f\":\"{f}\",\"value\":{value}}}\n")
    };
    let read = |value: &str| event("invoke", 1, "read", "null") + &event("ok", 1, "read", value);
    let write = |fate: &str| event("invoke", 0, "write", "9") + &event(fate, 0, "write", "9");
    let cases = [
        (read("9"), "no operation wrote 9"),
        (read("9") + &write("ok"), "the operation that wrote 9 was invoked later, in line 3"),
        (write("fail") + &read("9"), "the operation that wrote 9, in line 1, failed"),
        (write("fail") + &read("9") + &write("ok"), "the operation that wrote 9 was invoked later, in line 5"),
    ];
    for (history, said) in cases {
        let output = check(&[&file(&folder, "history.ndjson", &history), "--model", "register"]);
        assert_eq!(output.code, Some(1), "{}{}", output.stdout, output.stderr);
        assert!(unwrapped(&output).contains(said), "{said}: {}", output.stdout);
    }
    // Some clients report what they wrote only on completion, and a count is not a value that
    // anybody wrote.
    let late = event("invoke", 0, "write", "null") + &event("ok", 0, "write", "9");
    let counted = event("invoke", 0, "append-and-count", "9") + &event("ok", 0, "append-and-count", "3");
    let overwritten = event("invoke", 0, "write", "8") + &event("ok", 0, "write", "8");
    for (model, history) in [("register", late + &overwritten + &read("9")), ("list", counted)] {
        let output = check(&[&file(&folder, "no-origin.ndjson", &history), "--model", model]);
        assert_eq!(output.code, Some(1), "{}{}", output.stdout, output.stderr);
        assert!(!unwrapped(&output).contains("wrote"), "{}", output.stdout);
    }
    // A stale read returned a value that had been written.
    let stale = write("ok") + &event("invoke", 0, "write", "8") + &event("ok", 0, "write", "8") + &read("9");
    let output = check(&[&file(&folder, "stale.ndjson", &stale), "--model", "register"]);
    assert!(!unwrapped(&output).contains("wrote"), "{}", output.stdout);
}

#[test]
fn options_say_what_a_history_does_not() {
    let named = |name: &str| format!("{HISTORIES}/{name}");
    let folder = folder("check-options");
    let lock = "{:process 0, :type :invoke, :f :acquire, :value \"ann\"}\n{:process 0, :type :ok, :f :acquire, :value \"ann\"}\n";
    let twice = file(&folder, "twice.edn", &lock.repeat(2));
    let skew = "{:process 0, :type :invoke, :f :txn, :value [[:r :x nil] [:w :y 1]]}\n\
                {:process 1, :type :invoke, :f :txn, :value [[:r :y nil] [:w :x 2]]}\n\
                {:process 2, :type :invoke, :f :txn, :value [[:w :x 3]]}\n\
                {:process 0, :type :ok, :f :txn, :value [[:r :x nil] [:w :y 1]]}\n\
                {:process 1, :type :ok, :f :txn, :value [[:r :y nil] [:w :x 2]]}\n\
                {:process 2, :type :ok, :f :txn, :value [[:w :x 3]]}\n";
    let skew = file(&folder, "skew.edn", skew);
    for (history, options, code, told) in [
        (twice.as_str(), &["--model", "lock"][..], 1, "not linearizable"),
        (&twice, &["--model", "reentrant-lock"], 0, "linearizable"),
        (&named("unwritten-bad.ndjson"), &["--initial", "0"], 0, "linearizable"),
        (&named("unwritten-bad.ndjson"), &[], 1, "pass it with `--initial`"),
        (&named("bank-ok.edn"), &["--initial", "0"], 2, "1 error"),
        (&named("bank-bad.edn"), &["--level", "balanced"], 1, "a total of 42"),
        // Nobody knows the order of the two writes of x. Either will do.
        (&skew, &["--level", "snapshot-isolation"], 0, "snapshot-isolation"),
        (&skew, &["--level", "serializable"], 1, "not serializable"),
    ] {
        let output = check(&[&[history][..], options].concat());
        assert_eq!(output.code, Some(code), "{history} {options:?}: {}{}", output.stdout, output.stderr);
        let text = output.stdout.replace("\n  ", " ");
        assert!(text.contains(told), "{history} {options:?}: {text}");
    }
}

#[test]
fn text_that_cannot_be_read_is_refused_with_its_line_and_cause() {
    let folder = folder("check-text");
    let log = |answer: &str| {
        format!("0\t:invoke\t:add\t1\n0\t:ok\t:add\t1\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t{answer}\n").into_bytes()
    };
    let event = |value: &str| format!("{{:process 0, :type :invoke, :f :write, :value {value}}}").into_bytes();
    for (input, line, told) in [
        ([event("\"ä").as_slice(), &[0xfc], b"n\"}"].concat(), 1, "invalid UTF-8"),
        (log("#<Row shop.Row@1f2e>"), 4, "`#`"),
        (log("#{1 2"), 4, "unexpected end of file"),
        (log("[1]]"), 4, "`]` after the value"),
        (event("\"\\ud83d\""), 1, "unpaired surrogate"),
        (b"{:process 0, :type :ok, :f :add-and-get, :value 12}".to_vec(), 1, "does not include the arguments"),
        (b"client,operation,answer,start,end\nc1,read,1,soon,2\n".to_vec(), 2, "invalid timestamp `soon`"),
        (b"client,value,start\nc1,1,2\n".to_vec(), 1, "missing column `f`"),
        (
            b"{\"type\":\"invoke\",\"process\":1,\"f\":\"read\",\"time\":5}\n{\"type\":\"ok\",\"process\":1,\"time\":4}\n{\"type\":\"invoke\",\"process\":1,\"f\":\"read\"}"
                .to_vec(),
            2,
            "line 3 has no timestamp",
        ),
    ] {
        let path = folder.join("wrong");
        fs::write(&path, &input).expect("it can be written");
        let output = check(&[path.to_str().expect("text")]);
        assert_eq!(output.code, Some(2), "{told}: {}{}", output.stdout, output.stderr);
        assert!(output.stderr.contains(told), "{told}: {}", output.stderr);
        assert!(output.stderr.contains(&format!("wrong:{line}\n")), "{told}: {}", output.stderr);
    }
}

#[test]
fn holders_of_a_reentrant_lock_without_names_are_their_processes() {
    let acquire = |process: u8| format!("{process} :invoke :acquire nil\n{process} :ok :acquire nil\n");
    for (second, code) in [(0, 0), (1, 1)] {
        let path = file(&folder("check-reentrant"), "lock.log", &(acquire(0) + &acquire(second)));
        assert_eq!(check(&[&path, "--model", "reentrant-lock"]).code, Some(code));
    }
}

#[test]
fn names_are_matched_as_their_format_can_write_them() {
    let numbered = r#"{"type":"invoke","process":0,"f":"txn","value":[["send",1,"a"],["poll"]]}
{"type":"ok","process":0,"value":[["send",1,[0,"a"]],["poll",{"1":[[0,"a"]]}]]}"#;
    let tokens = "0 :invoke :acquire\n0 :ok :acquire 1\n0 :invoke :release 1\n1 :invoke :acquire\n1 :ok :acquire 2";
    for (history, option) in [
        (numbered, "--model=log"),
        (tokens, "--level=exclusive"),
        ("0 :invoke :read nil\n0 :ok :read off", "--initial=off"),
        ("client,op,value,start,end\na,read,off,1,2", "--initial=off"),
    ] {
        let output = check(&[&file(&folder("check-names"), "history", history), option]);
        assert_eq!(output.code, Some(0), "{history}: {}{}", output.stdout, output.stderr);
    }
}

#[test]
fn many_timeouts_need_no_search_if_pieces_are_unique_or_a_sum_is_out_of_bounds() {
    for (name, code, said) in [("appends", 0, "text, 400 operations"), ("impossible-sum", 1, "read → 100000")] {
        let output = check(&[&format!("scenarios/tests/timeouts/{name}.ndjson.gz"), "--budget-states", "1"]);
        assert_eq!(output.code, Some(code), "{}{}", output.stdout, output.stderr);
        assert!(output.stdout.contains(said), "{}", output.stdout);
    }
}
