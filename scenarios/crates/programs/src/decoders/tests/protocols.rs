//! Each protocol, from its bytes.

use super::{PREFACE, STARTUP, Script, command, field, frame, typed};

#[test]
fn http_pairs_pipelined_requests_with_all_kinds_of_bodies() {
    let requests = "GET /a HTTP/1.1\r\n\r\nHEAD /b HTTP/1.1\r\n\r\nPUT /c HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}\
                    GET /d HTTP/1.1\r\n\r\n";
    let responses = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1;x\r\n7\r\n0\r\nA: b\r\n\r\n\
                     HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\nHTTP/1.1 100 Continue\r\n\r\n\
                     HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\nHTTP/1.0 200 OK\r\n\r\nall";
    let mut script = Script::connected();
    script.client(requests).server(responses);
    let first = ["GET /a ⇒ 200 OK 7: ok", "HEAD /b ⇒ 200 OK: ok", "PUT /c {} ⇒ 503 Busy: error"];
    assert_eq!(script.exchanges(), [&first[..], &["GET /d ⇒ 200 OK all: streaming"]].concat());
    assert_eq!(script.captions(), ["GET /a (+3 more)", "200 OK 7 (+3 more)"]);
    assert_eq!(script.flag("db", "FIN").exchanges()[3], "GET /d ⇒ 200 OK all: ok");
}

#[test]
fn the_rest_of_an_answered_request_is_no_new_request() {
    let mut script = Script::connected();
    script.client("PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n");
    script.server("HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n").client("1\r\nx\r\n0\r\n\r\n");
    assert_eq!(script.exchanges(), ["PUT /a ⇒ 413 Too Large: error"]);
}

#[test]
fn an_upgrade_ends_http() {
    let mut script = Script::connected();
    script
        .client("GET /ws HTTP/1.1\r\n\r\n")
        .server("HTTP/1.1 101 Switching Protocols\r\n\r\n")
        .client(b"\x81\x05hello");
    assert_eq!(script.exchanges(), ["GET /ws ⇒ 101 Switching Protocols: ok"]);
    assert_eq!(script.captions()[2], "TCP, 7 B: \"hello\"");
}

#[test]
fn redis_pairs_pipelined_commands_with_replies_of_both_versions() {
    let mut script = Script::connected();
    script.client(["get a", "BRPOP jobs 0", "HGETALL h", "INCR h", "GET b"].map(command).concat() + "PING\r\n");
    script.server("$-1\r\n*2\r\n$4\r\njobs\r\n$3\r\na b\r\n|1\r\n+ttl\r\n:3\r\n%1\r\n+k\r\n,1.5\r\n-WRONGTYPE no\r\n");
    script.server(b">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nh\r\n$3\r\n\0\x01\x02\r\n+PONG\r\n");
    let expected = [
        "GET a ⇒ nil: ok",
        "BRPOP jobs 0 ⇒ [jobs \"a b\"]: ok",
        "HGETALL h ⇒ [ttl 3 [k 1.5]]: ok",
        "INCR h ⇒ WRONGTYPE no: error",
        "GET b ⇒ <3 bytes>: ok",
        "PING ⇒ PONG: ok",
        "- ⇒ [invalidate [h]]: push",
    ];
    assert_eq!(script.exchanges(), expected);
}

#[test]
fn published_messages_are_no_replies() {
    let confirm = |word: &str, count: u8| format!("*3\r\n${}\r\n{word}\r\n$1\r\na\r\n:{count}\r\n", word.len());
    let mut script = Script::connected();
    script.client(command("SUBSCRIBE a a") + &command("PING")).server(confirm("subscribe", 1).repeat(2));
    script.server(command("message a hi")).server(command("pong x"));
    script.client(command("UNSUBSCRIBE")).server(confirm("unsubscribe", 0));
    script.client(command("LRANGE l 0 -1")).server(command("message b"));
    let expected = [
        "SUBSCRIBE a a ⇒ [subscribe a 1]: ok",
        "PING ⇒ [pong x]: ok",
        "- ⇒ [message a hi]: push",
        "UNSUBSCRIBE ⇒ [unsubscribe a 0]: ok",
        "LRANGE l 0 -1 ⇒ [message b]: ok",
    ];
    assert_eq!(script.exchanges(), expected);
}

#[test]
fn an_array_is_a_reply_during_a_subscription_of_resp3() {
    let pushed = |words: &str| command(words).replacen('*', ">", 1);
    let mut script = Script::connected();
    script.client(command("SUBSCRIBE a")).server(">3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n");
    script.server(pushed("message a hi")).client(command("LRANGE l 0 -1")).server(command("message b"));
    let expected = ["SUBSCRIBE a ⇒ [subscribe a 1]: ok", "- ⇒ [message a hi]: push", "LRANGE l 0 -1 ⇒ [message b]: ok"];
    assert_eq!(script.exchanges(), expected);
}

#[test]
fn some_commands_of_redis_have_no_reply() {
    let mut script = Script::midway();
    script.client(["REPLCONF ACK 14", "CLIENT REPLY SKIP", "INCR a", "GET a"].map(command).concat()).server(":1\r\n");
    assert_eq!(script.exchanges(), ["GET a ⇒ 1: ok"]);
}

#[test]
fn postgres_decodes_the_start_and_simple_queries() {
    let ready = typed(b'Z', b"I");
    let mut script = Script::connected();
    script.client(b"\0\0\0\x08\x04\xd2\x16\x2f").server("N").client(STARTUP);
    script.server([typed(b'R', &[0; 4]), ready.clone()].concat()).client(typed(b'Q', b"SELECT id,\n  name FROM t\0"));
    let row = typed(b'D', b"\0\x02\0\0\0\x017\xff\xff\xff\xff");
    script.server([row, typed(b'C', b"SELECT 1\0"), typed(b'A', b"\0\0\0\x01jobs\0new\0"), ready.clone()].concat());
    script.client(typed(b'Q', b"oops\0")).server([typed(b'E', b"SERROR\0VERROR\0C42601\0Msyntax\0\0"), ready].concat());
    let expected = [
        "SSLRequest ⇒ declined: ok",
        "startup user=ann database=shop ⇒ ready: ok",
        "SELECT id, name FROM t ⇒ SELECT 1: 7, NULL: ok",
        "- ⇒ NOTIFY jobs new: push",
        "oops ⇒ ERROR 42601 syntax: error",
    ];
    assert_eq!(script.client(typed(b'X', b"")).flag("api", "FIN").exchanges(), expected);
}

#[test]
fn postgres_pairs_each_execution_of_a_pipeline() {
    let run = |value: u8| {
        [typed(b'B', &[b"\0s\0\0\0\0\x01\0\0\0\x01", &[value][..], b"\0\0"].concat()), typed(b'E', &[0; 5])].concat()
    };
    let mut script = Script::midway();
    script.client([typed(b'P', b"s\0INSERT $1\0\0\0"), typed(b'H', b"")].concat()).server(typed(b'1', b""));
    script.client([run(b'1'), run(b'2'), run(b'3'), typed(b'S', b""), run(b'4'), typed(b'S', b"")].concat());
    let (done, ready) = ([typed(b'2', b""), typed(b'C', b"INSERT 0 1\0")].concat(), typed(b'Z', b"I"));
    script.server([&done[..], &typed(b'E', b"SERROR\0Mduplicate\0\0"), &ready, &done, &ready].concat());
    let expected = [
        "PREPARE INSERT $1 ⇒ ready: ok",
        "INSERT $1 with 1 ⇒ INSERT 0 1: ok",
        "INSERT $1 with 2 ⇒ ERROR duplicate: error",
        "INSERT $1 with 3 ⇒ skipped after an error: error",
        "INSERT $1 with 4 ⇒ INSERT 0 1: ok",
    ];
    assert_eq!(script.exchanges(), expected);
}

#[test]
fn postgres_fails_a_statement_whose_commit_fails() {
    let request = [typed(b'P', b"\0INSERT\0\0\0"), typed(b'B', &[0; 8]), typed(b'E', &[0; 5]), typed(b'S', b"")];
    let mut script = Script::midway();
    script.client(request.concat()).server(typed(b'C', b"INSERT 0 1\0"));
    script.server([typed(b'E', b"SERROR\0C40001\0\0"), typed(b'Z', b"I")].concat());
    assert_eq!(script.exchanges(), ["INSERT ⇒ ERROR 40001: error"]);
}

#[test]
fn a_call_of_grpc_without_a_status_has_failed() {
    let headers = [&[0x83][..], &field(":path", "/kv.KV/Put"), &field("content-type", "application/grpc")].concat();
    let mut script = Script::connected();
    script.client([PREFACE.as_bytes(), &frame(1, 5, 1, &headers)].concat());
    script.server([frame(1, 4, 1, &[0x88]), frame(0, 1, 1, b"\0\0\0\0\0")].concat());
    assert_eq!(script.exchanges(), ["gRPC kv.KV/Put ⇒ 200 without grpc-status: error"]);
}

#[test]
fn postgres_ignores_the_sync_before_copy_data() {
    let run = |sql: &str| {
        let parse = typed(b'P', format!("\0{sql}\0\0\0").as_bytes());
        [parse, typed(b'B', &[0; 8]), typed(b'E', &[0; 5]), typed(b'S', b"")].concat()
    };
    let done = |tag: &[u8]| [typed(b'C', tag), typed(b'Z', b"I")].concat();
    let mut script = Script::midway();
    script.client(run("COPY t FROM STDIN")).server(typed(b'G', &[0; 3]));
    script.client([typed(b'd', b"1\n"), typed(b'c', b""), typed(b'S', b"")].concat()).server(done(b"COPY 1\0"));
    script.client(run("DELETE FROM t")).server(done(b"DELETE 1\0"));
    assert_eq!(script.exchanges(), ["COPY t FROM STDIN ⇒ COPY 1: ok", "DELETE FROM t ⇒ DELETE 1: ok"]);
}

#[test]
fn grpc_pairs_streams_in_any_order() {
    let first = [&[0x83][..], &field(":path", "/kv.KV/Put"), &field("content-type", "application/grpc")].concat();
    let mut script = Script::connected();
    script.client(
        [PREFACE.as_bytes(), &frame(4, 0, 0, b""), &frame(1, 0, 1, &first[..5]), &frame(9, 4, 1, &first[5..])].concat(),
    );
    script.client(frame(0, 1, 1, b"\0\0\0\0\x05\n\x03foo"));
    // These refer to the dynamic table.
    script.client([frame(1, 5, 3, &[0x83, 0xbf, 0xbe]), frame(1, 5, 5, &[0x83, 0xbf, 0xbe])].concat());
    script.server(frame(
        1,
        5,
        3,
        &[&[0x88][..], &field("grpc-status", "14"), &field("grpc-message", "no%20leader")].concat(),
    ));
    script.server(
        [frame(1, 4, 1, &[0x88]), frame(0, 0, 1, b"\0\0\0\0\0"), frame(1, 5, 1, &field("grpc-status", "0"))].concat(),
    );
    script.client(frame(3, 0, 5, &[0, 0, 0, 8]));
    let expected = [
        "gRPC kv.KV/Put \"foo\" ⇒ OK: ok",
        "gRPC kv.KV/Put ⇒ UNAVAILABLE: no leader: error",
        "gRPC kv.KV/Put ⇒ -: cancelled",
    ];
    assert_eq!(script.exchanges(), expected);
    assert_eq!(script.traffic().connections[0].protocol, "gRPC");
}

#[test]
fn http2_is_decoded_without_the_start_of_its_connection() {
    // RFC 7541, C.4.1 has this Huffman code of `www.example.com`.
    let huffman = [0x82, 0x44, 0x8c, 0xf1, 0xe3, 0xc2, 0xe5, 0xf2, 0x3a, 0x6b, 0xa0, 0xab, 0x90, 0xf4, 0xff];
    let mut script = Script::midway();
    script.client(frame(1, 5, 41, &[0x82, 0xc3])).client(frame(1, 5, 43, &huffman)).server(frame(1, 5, 43, &[0x8d]));
    assert_eq!(script.exchanges(), ["GET (path unknown) ⇒ -: pending", "GET www.example.com ⇒ 404: error"]);
}

#[test]
fn dns_pairs_datagrams_by_their_ids() {
    let message = |id: u8, flags: [u8; 2], kind: u8, answer: &[u8]| {
        [
            &[0, id][..],
            &flags,
            &[0, 1, 0, u8::from(!answer.is_empty()), 0, 0, 0, 0],
            b"\x02db\0\0",
            &[kind, 0, 1],
            answer,
        ]
        .concat()
    };
    let address = b"\xc0\x0c\0\x01\0\x01\0\0\0\x09\0\x04\x0a\0\0\x02";
    let (query, answer) = (message(1, [1, 0], 1, b""), message(1, [0x81, 0x80], 1, address));
    let mut script = Script::midway();
    let lost = message(3, [1, 0], 1, b"");
    let datagrams =
        [("api", &query), ("api", &message(2, [1, 0], 28, b"")), ("db", &message(2, [0x81, 0x83], 28, b""))];
    for (from, payload) in datagrams.into_iter().chain([("db", &answer), ("api", &lost)]) {
        let flight = script.packet(from, format!("udp {} len {}", script.ports(from), payload.len()), payload);
        script.deliver(&flight);
    }
    let expected = ["DNS A db ⇒ 10.0.0.2: ok", "DNS AAAA db ⇒ NXDOMAIN: error", "DNS A db ⇒ -: pending"];
    assert_eq!(script.exchanges(), expected);
    let framed = |message: &[u8]| [&[0, message.len() as u8], message].concat();
    assert_eq!(Script::connected().client(framed(&query)).server(framed(&answer)).exchanges(), expected[..1]);
}

#[test]
fn other_traffic_is_a_harmless_preview() {
    let mut script = Script::connected();
    script.client("get \u{202e}key\r\n").server(b"\x1b[2J\0\x01VALUE key\xff");
    script.connect(40_002).client(b"\x16\x03\x01\0\x02hi").server(b"\x17\x03\x03\0\x01x");
    let expected = ["TCP, 12 B: get .key", "TCP, 16 B: \"[2J\" \"VALUE key\"", "TLS handshake", "TLS data, 1 B"];
    assert_eq!(script.captions(), expected);
    assert_eq!(script.exchanges(), [""; 0]);
}
