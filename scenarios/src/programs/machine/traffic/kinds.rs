//! Names the kind of a decoded request, and decides whether it may write.
//!
//! An unknown command counts as a write. A needless trial costs less than a missed one.

use std::collections::BTreeSet;

/// The commands of Redis that read, or that only change their connection.
#[rustfmt::skip]
const REDIS_READS: &[&str] = &[
    "ACL", "AUTH", "BITCOUNT", "BITFIELD_RO", "BITPOS", "CLIENT", "CLUSTER", "COMMAND", "CONFIG", "DBSIZE", "DISCARD",
    "DUMP", "ECHO", "EVALSHA_RO", "EVAL_RO", "EXISTS", "EXPIRETIME", "FCALL_RO", "FUNCTION", "GEODIST", "GEOHASH",
    "GEOPOS", "GEOSEARCH", "GET", "GETBIT", "GETRANGE", "HELLO", "HEXISTS", "HGET", "HGETALL", "HKEYS", "HLEN",
    "HMGET", "HRANDFIELD", "HSCAN", "HSTRLEN", "HVALS", "INFO", "KEYS", "LINDEX", "LLEN", "LPOS", "LRANGE", "MEMORY",
    "MGET", "MULTI", "OBJECT", "PEXPIRETIME", "PFCOUNT", "PING", "PSUBSCRIBE", "PSYNC", "PTTL", "PUBSUB",
    "PUNSUBSCRIBE", "QUIT", "RANDOMKEY", "READONLY", "REPLCONF", "RESET", "ROLE", "SCAN", "SCARD", "SCRIPT", "SDIFF",
    "SELECT", "SENTINEL", "SINTER", "SISMEMBER", "SMEMBERS", "SMISMEMBER", "SRANDMEMBER", "SSCAN", "SSUBSCRIBE",
    "STRLEN", "SUBSCRIBE", "SUNION", "SUNSUBSCRIBE", "TIME", "TTL", "TYPE", "UNSUBSCRIBE", "UNWATCH", "WAIT", "WATCH",
    "XINFO", "XLEN", "XPENDING", "XRANGE", "XREAD", "XREVRANGE", "ZCARD", "ZCOUNT", "ZLEXCOUNT", "ZMSCORE", "ZRANGE",
    "ZRANGEBYLEX", "ZRANGEBYSCORE", "ZRANK", "ZREVRANGE", "ZREVRANGEBYSCORE", "ZREVRANK", "ZSCAN", "ZSCORE",
];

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

/// The beginnings of the names of gRPC methods that read.
const GRPC_READS: [&str; 10] =
    ["Check", "Describe", "Get", "List", "Query", "Range", "Read", "Search", "Status", "Watch"];

/// The length of a script or of its hash that identifies it.
const SCRIPT_ID: usize = 48;

/// A request without its values.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(in crate::programs) struct Class {
    pub(in crate::programs) kind: String,
    /// Distinguishes the scripts or the transactions of one kind.
    pub(super) detail: String,
    /// Whether it may make a change take effect. A statement inside a transaction does not.
    pub(super) is_write: bool,
}

/// Classifies the requests of one connection.
#[derive(Default)]
pub(super) struct Classifier {
    /// The writes of the open transaction.
    transaction: Option<BTreeSet<String>>,
}

impl Classifier {
    /// `protocol` and `text` are those of the decoder.
    pub(super) fn classify(&mut self, protocol: &str, text: &str) -> Class {
        let mut class = match protocol {
            "Redis" => redis(text),
            "PostgreSQL" => sql(text),
            "HTTP/1" | "HTTP/2" | "gRPC" => return http(text),
            _ => return Class { kind: protocol.to_owned(), ..Class::default() },
        };
        match (class.kind.as_str(), &mut self.transaction) {
            ("MULTI" | "BEGIN" | "START", None) if !class.is_write => self.transaction = Some(BTreeSet::new()),
            ("EXEC" | "COMMIT" | "END", transaction) => {
                let writes = Vec::from_iter(transaction.take().unwrap_or_default());
                class.is_write = !writes.is_empty();
                class.detail = writes.join(", ");
            }
            ("ROLLBACK", Some(_)) if text.to_ascii_uppercase().contains(" TO ") => {}
            ("DISCARD" | "ROLLBACK" | "ABORT", transaction) => *transaction = None,
            (_, Some(writes)) if class.is_write => {
                writes.insert(format!("{} {}", class.kind, class.detail).trim_end().to_owned());
                class.is_write = false;
            }
            _ => {}
        }
        class
    }
}

fn redis(text: &str) -> Class {
    let (name, arguments) = text.split_once(' ').unwrap_or((text, ""));
    let script = match (name, arguments.strip_prefix('"')) {
        ("EVAL", Some(quoted)) => quoted,
        ("EVAL" | "EVALSHA" | "FCALL", _) => arguments.split(' ').next().unwrap_or_default(),
        _ => "",
    };
    let detail = script.chars().take(SCRIPT_ID).collect();
    Class { kind: name.to_owned(), detail, is_write: !REDIS_READS.contains(&name) }
}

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
fn has_value(part: &str) -> bool {
    let is_version = part.len() <= 3 && part.starts_with('v');
    !is_version && part.contains(|letter: char| letter.is_ascii_digit())
}

fn sql(text: &str) -> Class {
    let words: Vec<&str> = text.split(|letter| !is_in_name(letter)).filter(|word| !word.is_empty()).collect();
    let is_statement = |word: &&str| SQL_READS.iter().chain(SQL_WRITES).any(|known| known.eq_ignore_ascii_case(word));
    // The decoder has joined the lines, so the end of a leading comment is unknown.
    let Some(start) = words.iter().position(is_statement) else {
        return Class { kind: "SQL".to_owned(), detail: String::new(), is_write: !words.is_empty() };
    };
    let verb = words[start].to_ascii_uppercase();
    let object = match verb.as_str() {
        "INSERT" | "DELETE" | "MERGE" => words.get(start + 2).copied(),
        "UPDATE" | "CALL" => words.get(start + 1).copied(),
        "SELECT" => called_function(text),
        _ => None,
    };
    let is_batch = text.split_once(';').is_some_and(|(_, rest)| !rest.trim().is_empty());
    let has_writes = || words.iter().any(|word| SQL_WRITES.iter().any(|known| known.eq_ignore_ascii_case(word)));
    let commits = words.iter().any(|word| word.eq_ignore_ascii_case("COMMIT")) || text.ends_with('…');
    let is_write = match verb.as_str() {
        "BEGIN" | "START" => is_batch && commits,
        _ => SQL_WRITES.contains(&verb.as_str()) || object.is_some() || (is_batch && has_writes()),
    };
    let kind = object.map_or_else(|| verb.clone(), |name| format!("{verb} {}", without_numbers(name)));
    Class { kind, detail: String::new(), is_write }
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

fn http(text: &str) -> Class {
    let mut words = text.split(' ');
    let (method, target) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    if method == "gRPC" {
        let name = target.rsplit('/').next().unwrap_or_default();
        let is_write = !GRPC_READS.iter().any(|read| name.starts_with(read));
        return Class { kind: target.to_owned(), detail: String::new(), is_write };
    }
    let path = target.split('?').next().unwrap_or_default();
    let path = Vec::from_iter(path.split('/').map(|part| if has_value(part) { "*" } else { part })).join("/");
    let is_write = !["GET", "HEAD", "OPTIONS"].contains(&method);
    Class { kind: format!("{method} {path}"), detail: String::new(), is_write }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the writes among some requests of one connection.
    fn writes(protocol: &str, requests: &[&str]) -> Vec<String> {
        let mut classifier = Classifier::default();
        let classes = requests.iter().map(|text| classifier.classify(protocol, text));
        classes.filter(|class| class.is_write).map(|class| format!("{}|{}", class.kind, class.detail)).collect()
    }

    #[test]
    fn a_redis_transaction_is_one_write() {
        let requests = ["HELLO 3", "GET a", "MULTI", "RPUSH q 7", "HSET j a 1", "GET a", "EXEC", "INCR n"];
        assert_eq!(writes("Redis", &requests), ["EXEC|HSET, RPUSH", "INCR|"]);
        assert_eq!(writes("Redis", &["MULTI", "GET a", "EXEC", "MULTI", "DEL a", "DISCARD", "LPOP q"]), ["LPOP|"]);
    }

    #[test]
    fn scripts_differ_by_their_identity_and_not_by_their_arguments() {
        let requests = ["EVALSHA 3f2a 1 a", "EVALSHA 3f2a 1 b", "EVALSHA 77c0 1 a"];
        assert_eq!(writes("Redis", &requests), ["EVALSHA|3f2a", "EVALSHA|3f2a", "EVALSHA|77c0"]);
    }

    #[test]
    fn sql_writes_take_effect_alone_or_with_their_commit() {
        let requests = [
            "startup user=app",
            "SELECT count(*) FROM jobs WHERE (id = $1) with 4",
            "BEGIN",
            "insert into \"jobs\" (id) values ($1) with 7",
            "SAVEPOINT a",
            "ROLLBACK TO SAVEPOINT a",
            "COMMIT",
            "BEGIN",
            "SELECT 1",
            "COMMIT",
            "-- name: Pay :exec UPDATE orders_17 SET paid = true",
            "SELECT id FROM fetch_job_v2($1)",
            "BEGIN; DELETE FROM jobs; COMMIT",
        ];
        let expected = ["COMMIT|INSERT jobs", "UPDATE orders_*|", "SELECT fetch_job_v2|", "BEGIN|"];
        assert_eq!(writes("PostgreSQL", &requests), expected);
    }

    #[test]
    fn paths_lose_their_values() {
        let requests = ["GET /orders/7", "POST /v1/orders/17/pay?key=a {\"a\": 1}", "DELETE /carts"];
        assert_eq!(writes("HTTP/1", &requests), ["POST /v1/orders/*/pay|", "DELETE /carts|"]);
        assert_eq!(writes("gRPC", &["gRPC kv.KV/Range \"a\"", "gRPC kv.KV/Put \"a\""]), ["kv.KV/Put|"]);
    }
}
