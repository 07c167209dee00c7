//! Conversations as they are on the wire, and the sites that they give.

use super::Conversation;
use super::Effect::{self, Doubtful, Schema, Write};
use super::kinds::Class;

/// Sends the data of a client and of a server in turn. Returns the answered requests.
fn converse(turns: &[[Vec<u8>; 2]]) -> Vec<Class> {
    let (mut conversation, mut ends, mut classes) = (Conversation::default(), [0, 0], Vec::new());
    for (side, data) in turns.iter().flat_map(|turn| turn.iter().enumerate()) {
        ends[side] += data.len() as u64;
        let messages = conversation.decode(side == 1, ends[side], data);
        classes.extend(messages.unwrap_or_default().responses.into_iter().map(|(_, class)| class));
    }
    classes
}

/// Returns a simple query, and the answer with these tags and this state of the transaction.
fn query(statement: &str, tags: &str, state: &str) -> [Vec<u8>; 2] {
    let message = |kind: &[u8], body: &str| [kind, &(body.len() as u32 + 4).to_be_bytes(), body.as_bytes()].concat();
    let tags = tags.split(", ").flat_map(|tag| message(b"C", &format!("{tag}\0")));
    [message(b"Q", &format!("{statement}\0")), tags.chain(message(b"Z", state)).collect()]
}

#[test]
fn sql_is_classified_by_its_whole_statement_and_its_answer() {
    let long = |columns| format!("SELECT {} * FROM bump(7)", "1 AS some_column, ".repeat(columns));
    let rows = [
        ("SELECT count(*) FROM t WHERE a = 'f(x)' FOR UPDATE", "SELECT 1", "I", "SELECT", Effect::None),
        ("-- Fetch the next job\nUPDATE t_17 SET n = 1", "UPDATE 1", "I", "UPDATE t_*", Write),
        ("-- start of the day\nSELECT 1", "SELECT 1", "I", "SELECT", Effect::None),
        ("/* action='show' */ UPDATE t SET n = 1", "UPDATE 0", "I", "UPDATE t", Doubtful),
        ("BEGIN; UPDATE t SET n = 1", "BEGIN, UPDATE 1", "T", "BEGIN", Effect::None),
        ("ROLLBACK TO a", "ROLLBACK", "T", "ROLLBACK", Effect::None),
        ("COMMIT AND CHAIN", "COMMIT", "T", "COMMIT", Write),
        ("insert into \"t\" values (1); COMMIT", "INSERT 0 1, COMMIT", "I", "INSERT t", Write),
        ("BEGIN; SELECT 1; COMMIT", "BEGIN, SELECT 1, COMMIT", "I", "BEGIN", Effect::None),
        (&long(9), "SELECT 1", "I", "SELECT bump", Write),
        (&long(900), "SELECT 1", "I", "SELECT", Doubtful),
        ("SELECT bump (8)", "SELECT 1", "I", "SELECT", Write),
        (r"SELECT E'it\'s', bump(1)", "SELECT 1", "I", "SELECT bump", Write),
        ("SELECT $1, $a$it's$a$, bump($2)", "SELECT 1", "I", "SELECT bump", Write),
        ("SELECT pg_catalog.nextval('s')", "SELECT 1", "I", "SELECT", Write),
        ("WITH a AS (SELECT 1) TABLE a", "SELECT 1", "I", "WITH", Effect::None),
        ("WITH a AS (DELETE FROM t) SELECT 1", "SELECT 1", "I", "WITH", Write),
        ("CREATE TABLE t (n int)", "CREATE TABLE", "I", "CREATE", Schema),
        ("BEGIN; DELETE FROM t; ROLLBACK", "BEGIN, DELETE 1, ROLLBACK", "I", "BEGIN", Effect::None),
    ];
    let classes = converse(&rows.map(|(statement, tags, state, ..)| query(statement, tags, state)));
    assert_eq!(Vec::from_iter(classes.iter().map(|it| (&*it.kind, it.effect))), rows.map(|row| (row.3, row.4)));
    assert_eq!(classes.iter().position(|class| class.is_rollback), Some(rows.len() - 1));
}

#[test]
fn a_failed_request_is_a_site_only_if_it_may_have_committed() {
    let effect = |statement| {
        let [request, _] = query(statement, "", "I");
        converse(&[[request, b"E\0\0\0\x05\0Z\0\0\0\x05I".into()]])[0].effect
    };
    assert_eq!(["CALL p()", "DELETE FROM t; COMMIT; SELECT 1/0"].map(effect), [Doubtful; 2]);
    assert_eq!(["DELETE FROM t", "COMMIT"].map(effect), [Effect::None; 2]);
    let script = |error: &str| converse(&[[b"*2\r\n$7\r\nEVALSHA\r\n$1\r\na\r\n".into(), error.into()]])[0].effect;
    assert_eq!(["-ERR late\r\n", "-NOSCRIPT\r\n"].map(script), [Doubtful, Effect::None]);
}

#[test]
fn only_the_commit_of_the_same_statements_is_a_resend() {
    let commit = |statement| converse(&[query(statement, "DELETE 1", "T"), query("COMMIT", "COMMIT", "I")])[1].content;
    assert_eq!(commit("DELETE FROM a"), commit("DELETE FROM a"));
    assert_ne!(commit("DELETE FROM a"), commit("DELETE FROM b"));
}

#[test]
fn each_exchange_of_an_unknown_protocol_is_a_site() {
    let turns = [["", "INFO {}\r\n"], ["PING\r\n", "PONG\r\n"], ["PUB a 1\r\n", ""], ["x\r\n", "+OK\r\n"], ["", "MSG"]];
    let classes = converse(&turns.map(|turn| turn.map(Vec::from)));
    assert_eq!(Vec::from_iter(classes.iter().map(|it| (&*it.kind, it.effect))), [("exchange", Doubtful); 2]);
}
