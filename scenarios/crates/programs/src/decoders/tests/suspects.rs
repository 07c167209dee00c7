//! The requests that the causal view names, and the log lines that it omits.

use serde_json::json;
use shaketable_text::cause::{Explanation, explain};
use shaketable_text::recording::Reader;

use super::{Script, command};

fn explained(script: &Script) -> Explanation {
    let recording = script.read_with(Reader::new());
    explain(&recording).unwrap()
}

fn suspects(script: &Script) -> Vec<String> {
    explained(script).summary.requests.iter().map(|it| format!("{}: {}. {}", it.title, it.text, it.why)).collect()
}

/// Three quick requests, of which the second fails.
fn warmed_up() -> Script {
    let mut script = Script::connected();
    ["_\r\n", "-BUSY\r\n", "_\r\n"].into_iter().for_each(|reply| _ = script.client(command("RPOP jobs")).server(reply));
    script
}

#[test]
fn a_late_response_during_a_fault_is_suspect_but_a_usual_error_is_not() {
    let mut script = warmed_up();
    script.fault("pause").client(command("RPOP mail")).wait(900).server(":1\r\n");
    script.client(command("RPOP jobs")).server("-BUSY\r\n").client(command("GET a")).server("_\r\n").fail("api");
    let expected = [
        "late response: RPOP mail. The response `1` took 904ms (usually 3ms), during pause db.",
        "last request: GET a. The response is `nil`. It is the last request that api saw before the violation.",
    ];
    assert_eq!(suspects(&script), expected);
    let steps: Vec<String> = explained(&script).rows.into_iter().filter_map(|row| Some(row.step?.1)).collect();
    assert_eq!(steps[1..3], ["api → db: RPOP mail (late response).", "api → db: GET a (last request)."]);
}

#[test]
fn the_request_that_ends_a_series_comes_first() {
    let mut script = warmed_up();
    script.client(command("RPOP jobs")).client(command("GET a")).fault("crash").wait(9_000).fail("other");
    let expected = [
        "no response: RPOP jobs. db went down at 21ms, during crash db. \
         api had sent RPOP to db 3 times before, and never did again.",
        "no response: GET a. db went down at 21ms, during crash db.",
    ];
    assert_eq!(suspects(&script), expected);
}

#[test]
fn a_request_hangs_only_if_it_takes_longer_than_usual() {
    let polls = |last: u64| {
        let mut script = Script::connected();
        script.client(command("BRPOP jobs 5")).wait(5_000).server("_\r\n").client(command("BRPOP jobs 5"));
        suspects(script.wait(last).fail("other"))
    };
    assert_eq!(polls(4_000), [""; 0]);
    assert_eq!(polls(60_000), ["no response: BRPOP jobs 5. It still waits after 60s."]);
}

#[test]
fn a_repeated_request_is_shown_with_its_first_attempt() {
    let mut script = Script::connected();
    for order in ["order-1 a", "order-2 b", "order-3 c"] {
        script.client(command(&format!("SET {order}"))).server("+OK\r\n");
    }
    script.fault("kill").client(command("SET order-2 d")).fail("db");
    let texts: Vec<_> = explained(&script).summary.requests.into_iter().map(|it| (it.title, it.text)).collect();
    assert_eq!(texts, [("first attempt", "SET order-2 b".to_owned()), ("last request", "SET order-2 d".to_owned())]);
}

#[test]
fn a_write_that_a_restart_may_have_lost_is_found_by_its_value() {
    let mut script = Script::connected();
    for job in 5..10 {
        script.client(command(&format!("LPUSH jobs {job}"))).server(":1\r\n");
    }
    script.fault("kill").client(command("SDIFF jobs done")).server(command("7")).fail("api");
    let expected = "acknowledged before a restart: LPUSH jobs 7. The response is `1`. \
                    Its effect may be lost in kill db: the last request or its response also has `7`.";
    assert_eq!(suspects(&script)[0], expected);
}

#[test]
fn a_retry_follows_its_lost_response() {
    let titles = |again: &str| {
        let mut script = Script::connected();
        script.fault("lose-response").client(command("INCRBY a 10")).send("db", b":10\r\n");
        script.wait(2_000).flag("db", "RESET").connect(40_001);
        script.client(command("CLIENT SETINFO a b")).server("-ERR unknown\r\n");
        script.client(command(again)).server(":20\r\n").client(command("GET b")).server("_\r\n").fail("api");
        explained(&script).summary.requests.into_iter().map(|it| it.title).collect::<Vec<_>>()
    };
    assert_eq!(titles("INCRBY a 10"), ["lost response", "retry", "last request"]);
    assert_eq!(titles("INCRBY c 10"), ["lost response", "last request"]);
}

#[test]
fn a_retry_after_a_crash_is_suspect_unless_it_reads() {
    let titles = |request: &str| {
        let mut script = Script::connected();
        script.client(command(request)).fault("crash").connect(40_001);
        script.client(command(request)).server(":20\r\n").client(command("TTL b")).server("_\r\n").fail("api");
        explained(&script).summary.requests.into_iter().map(|it| it.title).collect::<Vec<_>>()
    };
    assert_eq!(titles("INCRBY a 10"), ["no response", "retry", "last request"]);
    assert_eq!(titles("GET a"), ["no response", "last request"]);
}

#[test]
fn a_client_that_reconnects_has_not_given_up() {
    let gives_up = |reconnects: bool| {
        let mut script = Script::midway();
        script.fault("kill");
        for port in [40_001, 40_002] {
            script.port = port;
            script.flag("api", "SYN").flag("db", "RESET");
        }
        if reconnects {
            script.connect(40_003);
        }
        suspects(script.wait(9_000).fail("other"))[0].contains("never did again")
    };
    assert_eq!((gives_up(false), gives_up(true)), (true, false));
}

#[test]
fn a_long_response_implicates_no_write() {
    let mut script = Script::connected();
    script.client(command("LPUSH jobs 7")).server(":1\r\n").fault("kill");
    script.client(command("SMEMBERS done")).server(command("0 1 2 3 4 5 6 7 8 9")).fail("api");
    let titles: Vec<_> = explained(&script).summary.requests.into_iter().map(|it| it.title).collect();
    assert_eq!(titles, ["last request"]);
}

#[test]
fn start_up_lines_and_quoted_output_do_not_fill_the_slice() {
    let mut script = Script::midway();
    let log = |script: &mut Script, node: &str, line: &str| {
        script.event(json!({ "kind": "timer", "node": node, "timer": "Wakeup", "effects": [format!("log: {line}")] }));
    };
    script.fault("crash").event(json!({ "kind": "boot", "node": "db", "life": 2 }));
    for line in ["version a", "config b", "port c", "recovered no keys", "memory d", "ready"] {
        log(&mut script, "db", line);
    }
    for line in ["Traceback (most recent call last):", "  File x", "it failed"] {
        log(script.wait(300), "c1", &format!("[after] {line}"));
    }
    let rows: Vec<String> = explained(script.fail("c1")).rows.into_iter().map(|row| row.text).collect();
    assert_eq!(rows[2..], ["db logs: recovered no keys", "db logs: ready", "c1 logs: it failed"]);
}
