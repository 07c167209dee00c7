//! Names an SQL statement, and reads its effect from its text and from the server's answer.

use super::Effect;
use crate::decoders::live::Sql;

/// The statements of PostgreSQL, and the messages of its handshake, that change no data.
#[rustfmt::skip]
const SQL_READS: &[&str] = &[
    "ABORT", "BEGIN", "CLOSE", "DEALLOCATE", "DECLARE", "DISCARD", "EXPLAIN", "FETCH", "GSSENCREQUEST", "LISTEN",
    "RELEASE", "RESET", "ROLLBACK", "SAVEPOINT", "SELECT", "SET", "SHOW", "SSLREQUEST", "START", "STARTUP",
    "UNLISTEN",
];

#[rustfmt::skip]
const SQL_WRITES: &[&str] = &[
    "ALTER", "CALL", "COMMIT", "COPY", "CREATE", "DELETE", "DO", "DROP", "END", "EXECUTE", "INSERT", "MERGE", "NOTIFY",
    "TRUNCATE", "UPDATE", "WITH",
];

/// The words that are followed by a parenthesis in a query that calls no function of the user.
#[rustfmt::skip]
const SQL_BUILT_INS: &[&str] = &[
    "ALL", "AND", "ANY", "ARRAY", "ARRAY_AGG", "AS", "AVG", "CAST", "COALESCE", "COUNT", "CURRENT_SCHEMA",
    "CURRENT_SETTING", "EXISTS", "FILTER", "FROM", "IN", "JOIN", "LOWER", "MAX", "MIN", "NOT", "NOW", "ON", "OR",
    "OVER", "SELECT", "SUM", "USING", "VERSION", "WHERE",
];

/// The tags of commands that change the schema, or that prepare a database for tests.
const SCHEMA_TAGS: &[&str] =
    &["ALTER", "ANALYZE", "COMMENT", "CREATE", "DROP", "GRANT", "REVOKE", "TRUNCATE", "VACUUM"];

const DATA_VERBS: &[&str] = &["DELETE", "INSERT", "MERGE", "UPDATE"];

fn is_in_name(letter: char) -> bool {
    letter.is_alphanumeric() || "_.\"".contains(letter)
}

/// Replaces a name with a number in it, such as that of a table that one test has created.
fn without_numbers(name: &str) -> String {
    let name = name.replace('"', "");
    let mask = |part| if has_value(part) { "*" } else { part };
    Vec::from_iter(name.split('_').map(mask)).join("_")
}

/// Returns whether a part of a name has a digit, and is no version such as `v2`.
pub(super) fn has_value(part: &str) -> bool {
    let is_version = part.len() <= 3 && part.starts_with('v');
    !is_version && part.contains(|letter: char| letter.is_ascii_digit())
}

pub(super) fn words(text: &str) -> Vec<&str> {
    text.split(|letter| !is_in_name(letter)).filter(|word| !word.is_empty()).collect()
}

/// Skips a literal with backslash escapes, or one in dollar quotes.
fn after_special_literal(text: &str) -> Option<&str> {
    if let Some(body) = text.strip_prefix(['E', 'e']).and_then(|rest| rest.strip_prefix('\'')) {
        let mut is_escaped = false;
        let is_end = |letter| {
            let is_end = letter == '\'' && !is_escaped;
            is_escaped = letter == '\\' && !is_escaped;
            is_end
        };
        return Some(body.split_once(is_end).map_or("", |(_, after)| after));
    }
    let (tag, body) = text.strip_prefix('$')?.split_once('$')?;
    let is_tag = tag.chars().all(is_in_name) && !tag.starts_with(|letter: char| letter.is_ascii_digit());
    is_tag.then(|| body.split_once(&text[..tag.len() + 2]).map_or("", |(_, after)| after))
}

/// Replaces each comment and each string literal by a space.
pub(super) fn code(text: &str) -> String {
    without_literals(text, " ")
}

/// Replaces each comment by a space, and each string literal by `mask`.
pub(crate) fn without_literals(mut rest: &str, mask: &str) -> String {
    let mut code = String::new();
    while let Some(letter) = rest.chars().next() {
        let skip = |(open, close)| Some(rest.strip_prefix(open)?.split_once(close).map_or("", |(_, after)| after));
        let after = [("--", "\n"), ("/*", "*/"), ("'", "'")].into_iter().find_map(skip);
        let after = after.or_else(|| after_special_literal(rest).filter(|_| !code.ends_with(is_in_name)));
        match (after, letter) {
            (None, _) => code.push(letter),
            (Some(_), '-' | '/') => code.push(' '),
            (Some(_), _) => code.push_str(mask),
        }
        rest = after.unwrap_or(&rest[letter.len_utf8()..]);
    }
    code
}

/// Returns the verb of a statement, with its table or function.
pub(super) fn kind(text: &str) -> String {
    let words = words(text);
    let is_statement = |word: &&str| SQL_READS.iter().chain(SQL_WRITES).any(|known| known.eq_ignore_ascii_case(word));
    let Some(start) = words.iter().position(is_statement) else { return "SQL".to_owned() };
    let verb = words[start].to_ascii_uppercase();
    let object = match verb.as_str() {
        "INSERT" | "DELETE" | "MERGE" => words.get(start + 2).copied(),
        "UPDATE" | "CALL" => words.get(start + 1).copied(),
        "SELECT" => called_function(text),
        _ => None,
    };
    object.map_or_else(|| verb.clone(), |name| format!("{verb} {}", without_numbers(name)))
}

/// Returns the first function in a query that may be the user's, and so may write.
fn called_function(query: &str) -> Option<&str> {
    let before_parentheses = query.match_indices('(').map(|(index, _)| &query[..index]);
    let mut names = before_parentheses.filter_map(|before| before.rsplit(|letter| !is_in_name(letter)).next());
    names.find(|name| {
        let is_built_in = SQL_BUILT_INS.iter().any(|known| known.eq_ignore_ascii_case(name));
        !name.is_empty() && !name.starts_with("pg_catalog.") && !is_built_in
    })
}

/// Returns what a statement may do besides that which its tags report.
pub(super) fn hidden_effect(request: &Sql) -> Effect {
    let code = Vec::from_iter(code(&request.statement).to_ascii_uppercase().split_whitespace()).join(" ");
    let words = words(&code);
    // `FOR UPDATE` and `FOR NO KEY UPDATE` only lock.
    let writes = |pair: &[&str]| DATA_VERBS.contains(&pair[1]) && !["FOR", "KEY"].contains(&pair[0]);
    let is_of_system = |name: &str| name.starts_with("PG_") || name == "SET_CONFIG";
    match called_function(&code.replace(" (", "(").replace("PG_CATALOG.", "pg_catalog.")) {
        _ if words.windows(2).any(writes) => Effect::Write,
        _ if words.iter().any(|word| word.ends_with(".NEXTVAL") || word.ends_with(".SETVAL")) => Effect::Write,
        Some(name) if !is_of_system(name) => Effect::Write,
        Some(_) => Effect::Doubtful,
        None if request.is_truncated || ["EXECUTE", "INTO", "CREATE"].iter().any(|it| words.contains(it)) => {
            Effect::Doubtful
        }
        None => Effect::None,
    }
}

/// Returns whether a request is a procedure, or has further statements after a commit.
pub(super) fn commits_midway(request: &Sql) -> bool {
    let code = code(&request.statement).to_ascii_uppercase();
    matches!(&words(&code)[..], [rest @ .., _] if rest.contains(&"COMMIT"))
        || matches!(words(&code)[..], ["CALL" | "DO", ..])
}

/// Returns the effect of a completed command. `hidden` is the [`hidden_effect`] of its request.
pub(super) fn effect(tag: &str, hidden: Effect) -> Effect {
    match tag.split(' ').next().unwrap_or_default() {
        "SELECT" | "FETCH" | "EXPLAIN" | "suspended" => hidden,
        // A trigger or a common table expression may have written nevertheless.
        verb if DATA_VERBS.contains(&verb) && tag.ends_with(" 0") => Effect::Doubtful,
        verb if SCHEMA_TAGS.contains(&verb) => Effect::Schema,
        verb if SQL_READS.contains(&verb) || ["COMMIT", "PREPARE", "empty query"].contains(&tag) => Effect::None,
        _ => Effect::Write,
    }
}
