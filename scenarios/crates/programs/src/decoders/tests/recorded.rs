//! Connections of real clients and servers: PostgreSQL 15, etcd and Redis 7.0.
//!
//! Each line of a file is a segment in Base64, after `>` for the client or `<` for the server.
//! All passwords begin with `hush`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use shaketable_text::recording::Reader;

use super::Script;

#[track_caller]
fn check(segments: &str, expected: &[&str]) {
    let mut script = Script::connected();
    for (sender, payload) in segments.lines().map(|line| line.split_at(2)) {
        let payload = STANDARD.decode(payload).unwrap();
        _ = if sender == "> " { script.client(payload) } else { script.server(payload) };
    }
    assert_eq!(script.exchanges(), expected);
    let shown = format!("{:?}", script.read_with(Reader::new()));
    assert!(!shown.contains("hush") && !shown.contains("n,,n="), "{shown}");
}

const SSL: &str = "SSLRequest ⇒ declined: ok";
const STARTUP: &str = "startup user=ann database=postgres ⇒ ready: ok";

#[test]
fn psql_authenticates_with_scram() {
    let expected = [
        SSL,
        STARTUP,
        "CREATE TABLE orders (id int PRIMARY KEY, cents int) ⇒ CREATE TABLE: ok",
        "SELECT 1/0 ⇒ ERROR 22012 division by zero: error",
        "ALTER USER ann PASSWORD '***' ⇒ ALTER ROLE: ok",
    ];
    check(include_str!("recorded/psql.txt"), &expected);
}

#[test]
fn pgbench_pipelines_prepared_statements() {
    let expected = [
        SSL,
        STARTUP,
        "PREPARE INSERT INTO orders VALUES ($1, 100); ⇒ ready: ok",
        "PREPARE SELECT * FROM orders WHERE id = $1; ⇒ ready: ok",
        "INSERT INTO orders VALUES ($1, 100); with 7 ⇒ INSERT 0 1: ok",
        "SELECT * FROM orders WHERE id = $1; with 7 ⇒ SELECT 1: 7, 100: ok",
        "INSERT INTO orders VALUES ($1, 100); with 7 ⇒ \
         ERROR 23505 duplicate key value violates unique constraint \"orders_pkey\": error",
        "SELECT * FROM orders WHERE id = $1; with 7 ⇒ skipped after an error: error",
    ];
    check(include_str!("recorded/pgbench.txt"), &expected);
}

#[test]
fn etcdctl_uses_grpc() {
    let get = "gRPC etcdserverpb.KV/Range \"order-7 c\" ⇒ \
               OUT_OF_RANGE: etcdserver: mvcc: required revision is a future revision: error";
    check(include_str!("recorded/etcdctl-get.txt"), &[get]);
    let watch = "gRPC etcdserverpb.Watch/Watch \"order-7\" ⇒ 200 \"order-7\" \"paid\": streaming";
    check(include_str!("recorded/etcdctl-watch.txt"), &[watch]);
    check(include_str!("recorded/etcdctl-user.txt"), &["gRPC etcdserverpb.Auth/UserAdd ⇒ OK: ok"]);
}

#[test]
fn redis_cli_switches_to_resp3() {
    let expected = [
        "COMMAND DOCS ⇒ NOAUTH Authentication required.: error",
        "COMMAND ⇒ NOAUTH Authentication required.: error",
        "HELLO 3 AUTH *** ⇒ [server redis version 7.0.15 proto 3 id 3 mode standalone role master modules []]: ok",
        "HSET order id 7 ⇒ 1: ok",
        "HGETALL order ⇒ [id 7]: ok",
        "BRPOP jobs 0.1 ⇒ nil: ok",
        "INCR order ⇒ WRONGTYPE Operation against a key holding the wrong kind of value: error",
    ];
    check(include_str!("recorded/redis-cli.txt"), &expected);
}
