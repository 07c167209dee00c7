//! Names the kind of a decoded request, and decides whether it may write.
//!
//! An unknown command counts as a write. A needless trial costs less than a missed one.

use std::collections::BTreeSet;
use std::mem::take;

use shaketable_sim::base::digest::digest_of;

use super::Effect;
use super::sql::{self, has_value};
use crate::decoders::live::{Decoded, Sql};
pub(crate) use shaketable_core::runtime::requests::EXCHANGE;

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

/// The beginnings of the names of gRPC methods that probably read.
const GRPC_READS: [&str; 10] =
    ["Check", "Describe", "Get", "List", "Query", "Range", "Read", "Search", "Status", "Watch"];

/// The length of a script or of its hash that identifies it.
const SCRIPT_ID: usize = 48;

/// A request without its values.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Class {
    pub(crate) kind: String,
    /// Distinguishes the scripts or the transactions of one kind.
    pub(crate) detail: String,
    /// A statement inside a transaction has none, and its commit has that of all statements.
    pub(super) effect: Effect,
    /// Equal for a request and its resend. That of a commit covers its transaction.
    pub(super) content: u64,
    /// Whether it discards a transaction that has written.
    pub(super) is_rollback: bool,
    /// Whether it leaves a transaction open that has written.
    pub(super) is_open_write: bool,
    /// Whether it may commit a part of its work before it fails.
    commits_midway: bool,
}

/// The writes of an open transaction.
#[derive(Default)]
struct Transaction {
    kinds: BTreeSet<String>,
    effect: Effect,
    content: u64,
}

impl Transaction {
    fn add(&mut self, class: &Class, effect: Effect) {
        if effect != Effect::None {
            self.kinds.insert(format!("{} {}", class.kind, class.detail).trim_end().to_owned());
            (self.effect, self.content) = (self.effect.max(effect), digest_of(&(self.content, class.content)));
        }
    }

    fn commit(&mut self, class: &mut Class) {
        let Transaction { mut kinds, effect, .. } = take(self);
        kinds.remove(&class.kind);
        if effect > class.effect {
            (class.effect, class.detail) = (effect, Vec::from_iter(kinds).join(", "));
        }
    }
}

/// Classifies the requests of one connection.
#[derive(Default)]
pub(super) struct Classifier {
    transaction: Transaction,
    is_queueing: bool,
}

impl Classifier {
    pub(super) fn on_request(&mut self, protocol: &str, request: &Decoded) -> Class {
        let Decoded { text, sql: facts, .. } = request;
        let mut class = match protocol {
            "Redis" => redis(text),
            "PostgreSQL" => {
                let is_known = !facts.statement.is_empty();
                let kind = if is_known { sql::kind(&sql::code(&facts.statement)) } else { sql::kind(text) };
                Class {
                    kind,
                    effect: sql::hidden_effect(facts),
                    commits_midway: sql::commits_midway(facts),
                    ..Class::default()
                }
            }
            "HTTP/1" | "HTTP/2" | "gRPC" => http(text),
            _ => Class { kind: protocol.to_owned(), ..Class::default() },
        };
        class.content = digest_of(&(self.transaction.content, text));
        match (protocol, class.kind.as_str()) {
            ("Redis", "MULTI") => self.is_queueing = true,
            ("Redis", "DISCARD") => *self = Classifier::default(),
            ("Redis", "EXEC") => {
                class.effect = Effect::None;
                take(self).transaction.commit(&mut class);
            }
            _ if self.is_queueing => {
                let effect = take(&mut class.effect);
                self.transaction.add(&class, effect);
            }
            _ => {}
        }
        class
    }

    /// Corrects the class of a request by its response.
    pub(super) fn on_response(&mut self, protocol: &str, mut class: Class, response: &Decoded) -> Class {
        if response.is_error {
            // Redis does not undo a failed script. `NOSCRIPT` is the code of one that has not run.
            let is_script = ["EVAL", "EVALSHA", "FCALL"].contains(&&*class.kind) && !response.text.contains("NOSCRIPT");
            // Any other failed write had no effect, so losing its response equals refusing it.
            class.effect = if class.commits_midway || is_script { Effect::Doubtful } else { Effect::None };
        } else if protocol == "PostgreSQL" {
            let (hidden, Sql { tags, is_in_transaction, .. }) = (take(&mut class.effect), &response.sql);
            for tag in tags {
                self.transaction.add(&class, sql::effect(tag, hidden));
                if tag == "COMMIT" {
                    self.transaction.commit(&mut class);
                }
            }
            // A rollback to a savepoint has the same tag, but leaves the transaction open.
            match tags.last().map(String::as_str) {
                _ if *is_in_transaction => class.is_open_write = self.transaction.effect == Effect::Write,
                Some("ROLLBACK") => class.is_rollback = take(&mut self.transaction).effect >= Effect::Write,
                _ => self.transaction.commit(&mut class),
            }
        }
        class
    }
}

/// Classifies undecoded data. Its first words often name a command, and only order the trials.
pub(super) fn exchange(data: &[u8]) -> Class {
    let words = data.split(|byte| !byte.is_ascii_alphabetic()).filter(|word| word.len() >= 3).take(2);
    // The state of a hunt stores this, and a few bits cannot reveal a password.
    let detail = (digest_of(&Vec::from_iter(words)) % 1024).to_string();
    Class { kind: EXCHANGE.to_owned(), detail, effect: Effect::Doubtful, content: digest_of(&data), ..Class::default() }
}

fn redis(text: &str) -> Class {
    let (name, arguments) = text.split_once(' ').unwrap_or((text, ""));
    let script = match (name, arguments.strip_prefix('"')) {
        ("EVAL", Some(quoted)) => quoted,
        ("EVAL" | "EVALSHA" | "FCALL", _) => arguments.split(' ').next().unwrap_or_default(),
        _ => "",
    };
    let detail = script.chars().take(SCRIPT_ID).collect();
    let effect = if REDIS_READS.contains(&name) { Effect::None } else { Effect::Write };
    Class { kind: name.to_owned(), detail, effect, ..Class::default() }
}

fn http(text: &str) -> Class {
    let mut words = text.split(' ');
    let (method, target) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    if method == "gRPC" {
        let name = target.rsplit('/').next().unwrap_or_default();
        // `Checkout` and `GetOrCreate` write.
        let effect =
            if GRPC_READS.iter().any(|read| name.starts_with(read)) { Effect::Doubtful } else { Effect::Write };
        return Class { kind: target.to_owned(), effect, ..Class::default() };
    }
    let path = target.split('?').next().unwrap_or_default();
    let path = Vec::from_iter(path.split('/').map(|part| if has_value(part) { "*" } else { part })).join("/");
    let effect = if ["GET", "HEAD", "OPTIONS"].contains(&method) { Effect::None } else { Effect::Write };
    Class { kind: format!("{method} {path}"), effect, ..Class::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the writes among some requests of one connection.
    fn writes(protocol: &str, requests: &[&str]) -> Vec<String> {
        let mut classifier = Classifier::default();
        let classes = requests
            .iter()
            .map(|text| classifier.on_request(protocol, &Decoded { text: (*text).to_owned(), ..Decoded::default() }));
        classes
            .filter(|class| class.effect == Effect::Write)
            .map(|class| format!("{}|{}", class.kind, class.detail))
            .collect()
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
    fn paths_lose_their_values() {
        let requests = ["GET /orders/7", "POST /v1/orders/17/pay?key=a {\"a\": 1}", "DELETE /carts"];
        assert_eq!(writes("HTTP/1", &requests), ["POST /v1/orders/*/pay|", "DELETE /carts|"]);
        assert_eq!(writes("gRPC", &["gRPC kv.KV/Range \"a\"", "gRPC kv.KV/Put \"a\""]), ["kv.KV/Put|"]);
    }
}
