//! Reassembly, and the outcomes of requests on an unreliable network.

use serde_json::json;
use shaketable_reports::export::{dot, mermaid, shiviz};
use shaketable_sim::base::time::Span;
use shaketable_text::recording::{Fate, Reader};
use shaketable_text::traffic::{Selection, requests_json, requests_text};
use shaketable_text::{Length, Style, describe_event};

use super::{STARTUP, Script, command, typed};
use crate::decoders::{register, write_payload};

#[test]
fn messages_may_be_split_at_any_byte() {
    let postgres = [STARTUP, &typed(b'Q', b"BEGIN\0")].concat();
    let replies = [typed(b'Z', b"I"), typed(b'C', b"BEGIN\0"), typed(b'Z', b"T")].concat();
    for (request, response, expected) in [
        (command("GET a").into_bytes(), &b"*1\r\n$2\r\nhi\r\n"[..], "GET a ⇒ [hi]: ok"),
        (b"GET /a HTTP/1.1\r\n\r\n".to_vec(), b"HTTP/1.1 204 No Content\r\n\r\n", "GET /a ⇒ 204 No Content: ok"),
        (postgres, &replies, "BEGIN ⇒ BEGIN: ok"),
    ] {
        let mut script = Script::connected();
        request.iter().for_each(|byte| _ = script.client([*byte]));
        response.iter().for_each(|byte| _ = script.server([*byte]));
        assert_eq!(script.exchanges().last().unwrap(), expected);
    }
}

#[test]
fn a_response_arrives_with_its_last_missing_byte() {
    let mut script = Script::connected();
    let request = script.send("api", command("GET a").as_bytes());
    let again = script.resend(&request);
    script.deliver(&again).deliver(&request);
    let (head, tail) = (script.send("db", b"$5\r\nhe"), script.send("db", b"llo\r\n"));
    script.deliver(&tail).deliver(&tail);
    assert_eq!(script.exchanges(), ["GET a ⇒ hello: pending"]);
    let head = script.wait(200).resend(&head);
    assert_eq!(script.deliver(&head).exchanges(), ["GET a ⇒ hello: ok"]);
    assert_eq!(script.traffic().exchanges[0].latency(), Some(Span::millis(210)));
    assert_eq!(script.captions()[..2], ["GET a", "GET a (received again)"]);
    assert_eq!(&*script.traffic().captions[5].1, "sends GET a (retransmission)");
}

#[test]
fn a_large_message_is_skipped() {
    let mut script = Script::connected();
    let set = command(&format!("SET a {}", "x".repeat(100_000)));
    set.as_bytes().chunks(1448).for_each(|segment| _ = script.client(segment));
    script.server("+OK\r\n").client(command("GET b")).server("_\r\n");
    let text = format!("SET a {}…", "x".repeat(47));
    assert_eq!(script.exchanges(), [format!("{text} ⇒ OK: ok"), "GET b ⇒ nil: ok".to_owned()]);
    assert_eq!(script.captions()[30], format!("{text} (continued)"));
}

#[test]
fn each_way_to_miss_a_response_has_its_outcome() {
    let after = |then: &dyn Fn(&mut Script)| {
        let mut script = Script::connected();
        then(script.client(command("GET a")));
        script.wait(1_000).exchanges().concat()
    };
    assert_eq!(after(&|_| ()), "GET a ⇒ -: pending");
    assert_eq!(after(&|it| _ = it.send("db", b":1\r\n")), "GET a ⇒ 1: response lost");
    assert_eq!(after(&|it| _ = it.flag("db", "RESET")), "GET a ⇒ -: reset");
    assert_eq!(after(&|it| _ = it.flag("db", "FIN")), "GET a ⇒ -: server closed");
    assert_eq!(after(&|it| _ = it.fault("crash")), "GET a ⇒ -: server crashed");
    assert_eq!(after(&|it| _ = it.flag("api", "FIN")), "GET a ⇒ -: client closed");
    assert_eq!(after(&|it| _ = it.flag("api", "FIN").server(":1\r\n")), "GET a ⇒ 1: ok", "a half-closed connection");
    assert_eq!(after(&|it| _ = it.flag("api", "RESET").server(":1\r\n")), "GET a ⇒ 1: client closed");
    assert_eq!(after(&|it| _ = it.server("?\r\n")), "GET a ⇒ -: unknown");
    let note = "log: (the connection from api:40000 to db:7000 is reset)";
    let fault = json!({ "kind": "timer", "node": "api", "effects": [note] });
    assert_eq!(after(&|it| _ = it.event(fault.clone())), "GET a ⇒ -: reset");

    let mut script = Script::connected();
    let flight = script.send("api", command("GET a").as_bytes());
    script.event(
        json!({ "cause": flight.event, "kind": "dropped", "from": "api", "to": "db", "msg": "other", "why": "cut" }),
    );
    assert_eq!(script.wait(1_000).exchanges(), ["GET a ⇒ -: request lost"]);
    assert_eq!(script.captions(), ["GET a"]);
    assert_eq!(Script::midway().flag("api", "SYN").flag("db", "RESET").exchanges(), ["connect ⇒ -: refused"]);
}

#[test]
fn a_client_need_not_read_the_body() {
    for (patience, outcome) in [(0, "ok"), (2_000, "response lost")] {
        let mut script = Script::connected();
        script
            .client("GET / HTTP/1.1\r\n\r\n")
            .server("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n")
            .send("db", b"{}");
        assert_eq!(script.wait(patience).flag("api", "FIN").exchanges(), [format!("GET / ⇒ 200 OK {{}}: {outcome}")]);
    }
}

#[test]
fn a_reused_port_is_a_new_connection() {
    let mut script = Script::connected();
    script
        .client(command("GET a"))
        .connect(40_000)
        .client("GET / HTTP/1.1\r\n\r\n")
        .server("HTTP/1.1 304 Same\r\n\r\n");
    assert_eq!(script.exchanges(), ["GET a ⇒ -: client closed", "GET / ⇒ 304 Same: ok"]);
    assert_eq!(script.traffic().connections.iter().map(|it| it.protocol).collect::<Vec<_>>(), ["Redis", "HTTP/1"]);
}

#[test]
fn decoding_resumes_after_a_gap_in_the_trace() {
    let mut script = Script::connected();
    script.client(command("GET a")).positions.insert(("api", 40_000), 500);
    script.client(command("GET b")).server(":2\r\n");
    assert_eq!(script.exchanges(), ["GET a ⇒ -: unknown", "GET b ⇒ 2: ok"]);
}

#[test]
fn labels_reach_all_views_and_outlast_the_details() {
    let mut script = Script::connected();
    script.client(command("BRPOP jobs 0")).server("*-1\r\n").connect(40_002).client(command("GET a"));
    let recording = script.read_with(Reader::new());
    let line = recording.line(&recording.events[5]);
    assert_eq!(describe_event(&line, Length::BRIEF), ["db receives from api: BRPOP jobs 0  [tcp 40000>7000]"]);
    assert!(describe_event(&line, Length::FULL)[0].ends_with("len 32] *3..$5..BRPOP..$4..jobs..$1..0.."));
    let windowed = script.read_with(Reader::with_last_details(0));
    assert_eq!((&*windowed.events[5].detail, &windowed.traffic), ("", &recording.traffic));

    let traffic = &recording.traffic;
    let text = "      5ms  api:40000 → db:7000  ok          3ms  BRPOP jobs 0 ⇒ nil\n     \
                13ms  api:40002 → db:7000  pending          GET a\n2 requests, 1 without a response\n";
    assert_eq!(requests_text(traffic, &Selection::default(), Style::Plain), text);
    let all: Vec<_> = recording.placed().map(|(place, _)| place).collect();
    let second = Selection { connections: vec!["40002".to_owned()], ..Selection::default() };
    let json: serde_json::Value = requests_json(traffic, &second).parse().unwrap();
    assert_eq!(json["request"], json!({ "text": "GET a", "sent": 13_000_000, "delivered": 14_000_000 }));
    assert_eq!(traffic.events_of(&second.connections), all[8..]);
}

#[test]
fn a_failed_test_command_has_failed() {
    let mut script = Script::midway();
    script.event(json!({ "kind": "ask", "client": "c1", "operation": "c1#1", "op": "run during 7" }));
    script.event(json!({ "kind": "ask", "client": "c2", "operation": "c2#1", "op": "run other 7" }));
    script.fail("c1").lines.last_mut().unwrap()["verdict"]["violation"] =
        json!({ "check": "command", "property": "during" });
    let fates = script.read_with(Reader::new()).operations.into_iter().map(|it| (it.fate, it.to.is_some()));
    assert_eq!(fates.collect::<Vec<_>>(), [(Fate::Failed, true), (Fate::Unknown, false)]);
}

#[test]
fn diagrams_have_the_labels_of_packets() {
    let mut body = json!({ "packet": "tcp 40000>7000 ACK seq 0 ack 0 len 32" });
    write_payload(&mut body, b"*3\r\n$5\r\nBRPOP\r\n$4\r\njobs\r\n$1\r\n0\r\n");
    let send = json!({ "send": "db", "msg": "other", "body": body });
    register();
    let mut reader = Reader::new();
    for line in [
        json!({ "trace": 1, "protocol": "program" }),
        json!({ "id": 1, "t": 1, "kind": "timer", "node": "api", "timer": "Wakeup", "effects": [send] }),
        json!({ "id": 2, "t": 2, "cause": 1, "kind": "message", "node": "db", "from": "api", "msg": "other", "body": body }),
    ] {
        reader.line(&line).unwrap();
    }
    let recording = reader.finish().unwrap();
    let all = Vec::from_iter(recording.placed().map(|(place, _)| place));
    for text in [mermaid(&recording, &all), dot(&recording, &all), shiviz(&recording, &all)] {
        assert!(text.contains("BRPOP jobs 0"), "{text}");
    }
}
