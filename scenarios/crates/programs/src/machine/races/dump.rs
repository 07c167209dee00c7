//! Reads all tables with the `psql` of the database's own machine.

use std::collections::{BTreeMap, BTreeSet};

use regex_lite::{Captures, Regex};
use serde::Deserialize;
use serde_json::Value;
use shaketable_guest::{Command, ExitStatus};
use shaketable_sim::base::id::NodeId;
use shaketable_verdicts::races::{Changes, Keys, Row};

use super::recording::Database;
use crate::machine::config::Config;
use crate::spec::template::CommandLine;

/// A run has three dumps, which must fit into the default limit on a machine's output.
const MAX_MIB: usize = 16;

/// The arguments are the server's executable and the SQL. On Debian, the `psql` in `PATH` is a slow
/// wrapper. The variables are those of the official image, and of Bitnami's.
const SCRIPT: &str = r#"for psql in "${1%/*}/psql" /usr/lib/postgresql/*/bin/psql psql; do [ -x "$psql" ] && break; done
export PGPASSWORD="${PGPASSWORD:-${POSTGRES_PASSWORD:-$POSTGRESQL_PASSWORD}}"
printf '%s\n' "$2" | "$psql" -XAtqw -v ON_ERROR_STOP=1"#;

/// The exit of `psql` if it cannot connect or log in.
pub(super) const NO_CONNECTION: ExitStatus = ExitStatus::Code(2);

/// Lists the superuser that `initdb` has created, the owner of the database, and the partitions.
const OWNERS_AND_PARTITIONS: &str = "SELECT json_build_object('owner', rolname) FROM pg_roles WHERE rolcanlogin \
    AND rolname <> current_user AND oid IN (10, (SELECT datdba FROM pg_database WHERE datname = current_database())) \
    ORDER BY oid;\nSELECT json_build_object('partition', replace(inhrelid::regclass::text, '\"', ''), \
    'parent', replace(inhparent::regclass::text, '\"', '')) FROM pg_inherits JOIN pg_class c ON c.oid = inhparent \
    WHERE relkind = 'p';\n";

const IS_USER_TABLE: &str = "relpersistence <> 't' AND c.oid >= 16384";
const IS_READABLE: &str = "has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(c.oid, 'SELECT') \
    AND NOT row_security_active(c.oid)";

pub(super) const ADVANCE_SEQUENCES: &str = "SELECT count(nextval(seqrelid)) FROM pg_sequence, generate_series(1, 101) \
    WHERE has_sequence_privilege(seqrelid, 'USAGE, UPDATE') AND (seqmax > 9999 OR seqcycle) \
    AND NOT pg_is_other_temp_schema((SELECT relnamespace FROM pg_class WHERE oid = seqrelid))";

/// Returns the SQL that prints each row as JSON, all from one snapshot. A file without pages has
/// no rows, and most tables of a test are such. The first dump also lists all columns.
pub(super) fn query(lists_columns: bool) -> String {
    let tables = format!("relkind IN ('r', 'p') AND {IS_USER_TABLE}");
    let name = "replace(c.oid::regclass::text, '\"', '')";
    let constraint = "FROM pg_constraint WHERE conrelid = c.oid AND conkey = ARRAY[attnum] AND contype =";
    let columns = format!(
        "SELECT json_build_object('name', {name} || '.' || attname, 'target', \
         (SELECT min(replace(confrelid::regclass::text, '\"', '')) {constraint} 'f'), 'is_number', \
         attidentity <> '' OR atttypid IN ('int4'::regtype, 'int8'::regtype) AND EXISTS (SELECT {constraint} 'p'), \
         'unreadable_table', CASE WHEN NOT ({IS_READABLE}) THEN {name} END) \
         FROM pg_class c JOIN pg_attribute ON attrelid = c.oid WHERE {tables} AND attnum > 0;\n{OWNERS_AND_PARTITIONS}"
    );
    let select = format!("format('SELECT jsonb_build_array(%L::text, r.*) FROM ONLY %s r', {name}, c.oid::regclass)");
    let columns = if lists_columns { columns.as_str() } else { "" };
    format!(
        "{columns}SELECT string_agg({select}, ' UNION ALL ') FROM pg_class c WHERE {tables} AND {IS_READABLE} \
         AND pg_relation_size(c.oid) > 0 \\gexec"
    )
}

fn variable(command: &Command, name: &str) -> Option<String> {
    command.env.iter().find_map(|variable| Some(variable.strip_prefix(name)?.strip_prefix('=')?.to_owned()))
}

/// Returns the usual names of the superuser, except that of the application's user.
pub(super) fn likely_owners(database: &Database, config: &Config) -> Vec<String> {
    let stated = variable(&command(database, None, "", config), "POSTGRES_USER");
    let mut names = Vec::from_iter(stated.into_iter().chain(["postgres".to_owned()]));
    names.retain(|name| *name != database.login.user);
    names.dedup();
    names
}

/// Runs SQL as an `owner`, or else as the application's user.
pub(super) fn command(
    Database { server: (node, port), login }: &Database,
    owner: Option<&str>,
    sql: &str,
    config: &Config,
) -> Command {
    let node = NodeId::at(*node);
    let words = ["/bin/sh", "-c", SCRIPT, "psql", &config.software(node).command.executable, sql];
    let mut command = config.command(&CommandLine::literal(&words.map(str::to_owned)), node);
    let passwords = ["POSTGRESQL_POSTGRES_PASSWORD", "POSTGRES_PASSWORD"];
    let password = owner.and_then(|_| passwords.iter().find_map(|name| variable(&command, name)));
    let port = port.to_string();
    let variables = [
        ("PGHOST", "127.0.0.1"),
        ("PGPORT", &port),
        ("PGUSER", owner.unwrap_or(&login.user)),
        ("PGDATABASE", &login.database),
        ("PGCLIENTENCODING", "UTF8"),
        ("PGGSSENCMODE", "disable"),
        ("PGSSLMODE", "allow"),
        // A policy would hide rows silently, and with this it is an error.
        ("PGOPTIONS", "-c row_security=off -c jit=off -c lock_timeout=10s"),
    ];
    for (name, value) in variables.into_iter().chain(password.as_deref().map(|password| ("PGPASSWORD", password))) {
        command.env.retain(|variable| variable.split('=').next() != Some(name));
        command.env.push(format!("{name}={value}"));
    }
    command
}

/// The output of one command.
#[derive(Default)]
pub(super) struct Dump {
    /// Most rows never change, so they stay text.
    rows: BTreeMap<String, i64>,
    pub(super) columns: BTreeSet<String>,
    pub(super) unreadable: BTreeSet<String>,
    /// The other accounts that may read more tables.
    pub(super) owners: Vec<String>,
    pub(super) keys: Keys,
    bytes: usize,
    error: Option<String>,
}

/// A line about the schema.
#[derive(Deserialize)]
#[serde(untagged)]
enum Fact {
    Column {
        name: String,
        is_number: bool,
        /// The table that it refers to.
        target: Option<String>,
        unreadable_table: Option<String>,
    },
    Owner {
        owner: String,
    },
    Partition {
        partition: String,
        parent: String,
    },
}

/// Turns the numbers that a float would round into strings.
fn quote_long_numbers(json: &str) -> String {
    let tokens = Regex::new(r#""(?:[^"\\]|\\.)*"|(-?[0-9.]{16,}(?:[eE][-+]?[0-9]+)?)"#).expect("the pattern is valid");
    let quote = |token: &Captures<'_>| {
        token.get(1).map_or_else(|| token[0].to_owned(), |number| format!("\"{}\"", number.as_str()))
    };
    tokens.replace_all(json, quote).into_owned()
}

/// Lists the leaves of a value. A key with digits is often an id, so it is a value too.
fn flatten(path: String, value: Value, cells: &mut Vec<(String, String)>) {
    match value {
        Value::Array(items) if !items.is_empty() => {
            items.into_iter().for_each(|item| flatten(path.clone(), item, cells))
        }
        Value::Object(fields) if !fields.is_empty() => {
            for (key, field) in fields {
                let is_id = key.contains(|letter: char| letter.is_ascii_digit());
                flatten(format!("{path}.{}", if is_id { "*" } else { &key }), field, cells);
                cells.extend(is_id.then(|| (path.clone(), Value::from(key).to_string())));
            }
        }
        leaf => cells.push((path, leaf.to_string())),
    }
}

fn parse(line: &str) -> Result<Row, String> {
    let (table, columns): (String, BTreeMap<String, Value>) =
        serde_json::from_str(&quote_long_numbers(line)).map_err(|error| format!("a row cannot be read: {error}"))?;
    let mut cells = Vec::new();
    for (name, value) in columns {
        // Many applications keep JSON in a column of text.
        let object = value.as_str().filter(|text| text.trim_start().starts_with('{'));
        let nested = object.and_then(|text| serde_json::from_str(&quote_long_numbers(text)).ok());
        flatten(name, nested.unwrap_or(value), &mut cells);
    }
    Ok(Row { table, cells })
}

impl Dump {
    pub(super) fn add(&mut self, line: String) {
        self.bytes += line.len();
        match line.as_bytes().first() {
            _ if self.bytes > MAX_MIB << 20 => {}
            Some(b'[') => *self.rows.entry(line).or_default() += 1,
            Some(b'{') => match serde_json::from_str(&line) {
                Ok(Fact::Column { name, is_number, target, unreadable_table }) => {
                    self.keys.numbers.extend((is_number && target.is_none()).then(|| name.clone()));
                    self.keys.references.extend(target.map(|table| (name.clone(), table)));
                    self.unreadable.extend(unreadable_table);
                    self.columns.insert(name);
                }
                Ok(Fact::Owner { owner }) => self.owners.push(owner),
                Ok(Fact::Partition { partition, parent }) => _ = self.keys.parents.insert(partition, parent),
                Err(_) => {}
            },
            Some(_) => _ = self.error.get_or_insert(line),
            None => {}
        }
    }

    pub(super) fn finish(self, status: ExitStatus) -> Result<Dump, String> {
        match status {
            _ if self.bytes > MAX_MIB << 20 => Err(format!("the tables have more than {MAX_MIB} MiB as JSON")),
            ExitStatus::Code(0) => Ok(self),
            _ => Err(format!("`psql` {status}: {}", self.error.unwrap_or_default())),
        }
    }

    pub(super) fn since(&self, base: &Dump) -> Result<Changes, String> {
        let count = |dump: &Dump, line: &String| dump.rows.get(line).copied().unwrap_or(0);
        let lines = self.rows.keys().chain(base.rows.keys().filter(|line| !self.rows.contains_key(*line)));
        let changed =
            lines.map(|line| (line, count(self, line) - count(base, line))).filter(|(_, change)| *change != 0);
        changed.map(|(line, change)| Ok((parse(line)?, change))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::numbers::all_numbers;

    #[test]
    fn json_in_a_column_becomes_paths() {
        let row = parse(r#"["t", {"a": {"b": [1, null], "k7": {}}, "c1": "{\"d\": \"x\"}"}]"#).unwrap();
        let cells = Vec::from_iter(row.cells.iter().map(|(path, value)| format!("{path}={value}")));
        assert_eq!(cells, ["a.b=1", "a.b=null", "a.*={}", "a=\"k7\"", "c1.d=\"x\""]);
    }

    #[test]
    fn a_large_number_keeps_its_last_digit() {
        let [one, other] = [0, 1].map(|digit| {
            parse(&format!(r#"["t", {{"a": "\"1234567890123456", "n": 10000000000000000000{digit}}}]"#)).unwrap()
        });
        assert_ne!(one, other);
    }

    #[test]
    fn every_number_is_read_and_differs_from_its_neighbour() {
        for token in all_numbers(20) {
            let rows = |token: &str| {
                [format!(r#"["t", {{"n": {token}}}]"#), format!(r#"["t", {{"text": "{{\"n\": {token}}}"}}]"#)]
            };
            let last = token.find('e').unwrap_or(token.len()) - 1;
            let digit = if token.as_bytes()[last] == b'1' { "2" } else { "1" };
            let neighbour = [&token[..last], digit, &token[last + 1..]].concat();
            for (one, other) in rows(&token).iter().zip(&rows(&neighbour)) {
                assert_ne!(parse(one).unwrap(), parse(other).unwrap());
            }
        }
    }
}
