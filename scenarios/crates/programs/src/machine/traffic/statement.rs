//! Finds the tables that an SQL statement uses. They only select trials, so one too many is
//! harmless.

use std::mem::replace;

use shaketable_core::runtime::races::{ANY_TABLE, Statement};

use super::kinds::Class;
use super::{Effect, sql};
use crate::decoders::live::Decoded;

/// The words that end a list of tables.
const CLAUSES: &[&str] = &[";", "conflict", "for", "group", "order", "returning", "select", "set", "where", "window"];

/// Returns the name at the start of a text, without its schema, unless a subquery begins there.
fn table(text: &str) -> Option<String> {
    let name = sql::words(text).into_iter().next().filter(|name| !["select", "values", "with"].contains(name))?;
    Some(name.rsplit('.').next()?.replace('"', ""))
}

/// Returns the tables that are joined without `JOIN`: after a comma, or after `USING`.
fn listed_tables(code: &str) -> Vec<String> {
    let code = "(),;".chars().fold(code.to_owned(), |code, sign| code.replace(sign, &format!(" {sign} ")));
    let words = Vec::from_iter(code.split_whitespace().filter(|word| !["only", "lateral"].contains(word)));
    let (mut tables, mut is_in_list, mut outer) = (Vec::new(), false, Vec::new());
    for three in words.windows(3) {
        match *three {
            [_, "(", _] => outer.push(replace(&mut is_in_list, false)),
            [_, ")", _] => is_in_list = outer.pop().unwrap_or_default(),
            [before, "from", _] if before != "distinct" => is_in_list = true,
            [_, "," | "using", next] if is_in_list => tables.extend(table(next)),
            [_, word, _] if CLAUSES.contains(&word) => is_in_list = false,
            _ => {}
        }
    }
    tables
}

/// Returns `None` for the other messages of a client, such as those of its handshake.
pub(crate) fn statement(request: &Decoded, class: &Class) -> Option<Statement> {
    let code = sql::code(&request.sql.statement).to_lowercase();
    let mut words = sql::words(&code);
    words.retain(|word| !["only", "lateral"].contains(word));
    let verb = *words.first()?;
    let mut statement = Statement { kind: class.kind.clone(), ..Statement::default() };
    for (index, word) in words.iter().enumerate() {
        let table = words.get(index + 1).copied().and_then(table);
        match (words[..index].last().copied().unwrap_or_default(), *word) {
            ("for" | "key", "update" | "share") => statement.locks = true,
            ("do" | "then" | "on", "update") | ("distinct", "from") => {}
            (_, "update") | ("insert" | "merge", "into") | ("delete", "from") => statement.writes.extend(table),
            (_, "from" | "join") => statement.reads.extend(table),
            _ => {}
        }
    }
    // In a query of a table, a function almost always computes a value.
    let calls_function =
        class.effect == Effect::Write && statement.reads.iter().all(|name| code.contains(&format!("{name}(")));
    // Some applications make sure of their schema in each request.
    let ensures_schema = verb == "create" && words.windows(3).any(|three| three == ["if", "not", "exists"]);
    if statement.writes.is_empty()
        && !ensures_schema
        && (calls_function || ["call", "do", "execute", "copy", "truncate"].contains(&verb))
    {
        statement.writes.insert(ANY_TABLE.to_owned());
    }
    statement.reads.extend(listed_tables(&code));
    if request.sql.is_truncated {
        statement.reads.insert(ANY_TABLE.to_owned());
    }
    Some(statement)
}

#[test]
fn a_statement_has_its_tables() {
    let tables = |text: &str| {
        let mut request = Decoded::default();
        request.sql.statement = text.to_owned();
        let class = super::kinds::Classifier::default().on_request("PostgreSQL", &request);
        let Statement { reads, writes, locks, .. } = statement(&request, &class).unwrap();
        format!("{}|{}|{locks}", Vec::from_iter(reads).join(","), Vec::from_iter(writes).join(","))
    };
    assert_eq!(tables(r#"SELECT f(x) FROM "public"."A" JOIN b ON y = 'from c' FOR UPDATE"#), "a,b||true");
    assert_eq!(
        tables("WITH d AS (DELETE FROM a) INSERT INTO b SELECT 1 ON CONFLICT DO UPDATE SET x = 1"),
        "|a,b|false"
    );
    assert_eq!(tables("UPDATE ONLY a SET x = 1 FROM b"), "b|a|false");
    assert_eq!(
        tables("SELECT n FROM (SELECT n FROM a) x JOIN LATERAL (VALUES (1)) y ON n IS DISTINCT FROM m"),
        "a||false"
    );
    assert_eq!(tables("SELECT x, y FROM a, (SELECT x, y FROM b) z, s.c d ORDER BY x, y"), "a,b,c||false");
    assert_eq!(tables("SELECT x FROM a JOIN b USING (x, y), c WHERE x IN (1, 2)"), "a,b,c||false");
    assert_eq!(tables("DELETE FROM a USING b, c RETURNING x, y"), "b,c|a|false");
    assert_eq!(tables("CREATE TABLE IF NOT EXISTS a (b int REFERENCES c ON UPDATE CASCADE)"), "||false");
    assert_eq!([tables("SELECT pay(3)"), tables("SELECT * FROM pay(3)")], ["|*|false", "pay|*|false"]);
}
