//! The services that nodes can build on: three key-value stores and a timestamp oracle.

use std::collections::BTreeMap;

use serde_json::json;
use shaketable_histories::value::Value;
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::{Instant, Span};

use super::message::{
    KEY_DOES_NOT_EXIST, MALFORMED_REQUEST, Message, NOT_SUPPORTED, PRECONDITION_FAILED, RawFields, error, with_field,
};

/// Maximum number of writes by which `seq-kv` lags.
const MAX_LAG: u64 = 32;

/// Number of replicas of `lww-kv`.
const REPLICAS: usize = 5;

/// How long a write takes to reach another replica of `lww-kv`.
const GOSSIP_DELAY: (Span, Span) = (Span::millis(1), Span::millis(200));

/// How far the clock of each replica of `lww-kv` is ahead of the previous one's.
const CLOCK_SKEW: Span = Span::millis(5);

/// A JSON value with every digit of its numbers.
#[derive(Clone)]
struct Exact {
    text: String,
    value: Value,
}

impl PartialEq for Exact {
    fn eq(&self, other: &Exact) -> bool {
        self.value == other.value
    }
}

/// A request to a store, without its key.
enum Operation {
    Read,
    Write(Exact),
    Cas { from: Exact, to: Exact, creates: bool },
}

#[derive(Default)]
pub(super) struct Services {
    linearizable: BTreeMap<Value, Exact>,
    sequential: Sequential,
    last_write_wins: LastWriteWins,
    timestamps: u64,
}

impl Services {
    /// Executes a request to a service, whose body has these `fields`. Returns the reply's body.
    pub(super) fn execute(
        &mut self,
        request: &Message,
        fields: &RawFields<'_>,
        now: Instant,
        rng: &mut Stream,
    ) -> String {
        let Message { src, dest, body, .. } = request;
        let kind = body["type"].as_str().unwrap_or_default();
        if (dest.as_str(), kind) == ("lin-tso", "ts") {
            self.timestamps += 1;
            return json!({ "type": "ts_ok", "ts": self.timestamps - 1 }).to_string();
        }
        if dest == "lin-tso" || !matches!(kind, "read" | "write" | "cas") {
            return error(NOT_SUPPORTED, &format!("{dest} has no request of the type `{kind}`")).to_string();
        }
        if !fields.contains_key("key") {
            return error(MALFORMED_REQUEST, "`key` is missing").to_string();
        }
        let field = |name: &str| {
            let text = fields.get(name).map_or("null", |raw| raw.get());
            Exact {
                text: text.to_owned(),
                value: shaketable_histories::json::parse(text).expect("it was parsed before"),
            }
        };
        let operation = match kind {
            "read" => Operation::Read,
            "write" => Operation::Write(field("value")),
            _ => Operation::Cas { from: field("from"), to: field("to"), creates: body["create_if_not_exists"] == true },
        };
        let key = field("key").value;
        match dest.as_str() {
            "seq-kv" => self.sequential.execute(src, key, &operation, rng),
            "lww-kv" => self.last_write_wins.execute(key, &operation, now, rng),
            _ => {
                let (reply, written) = apply(&operation, self.linearizable.get(&key));
                self.linearizable.extend(written.map(|value| (key, value.clone())));
                reply
            }
        }
    }
}

/// Applies an operation to a key's value. Returns the reply and the value to write.
fn apply<'a>(operation: &'a Operation, current: Option<&Exact>) -> (String, Option<&'a Exact>) {
    let ok = |kind: &str| json!({ "type": kind }).to_string();
    match (operation, current) {
        (Operation::Write(value), _) => (ok("write_ok"), Some(value)),
        (Operation::Cas { to, creates: true, .. }, None) => (ok("cas_ok"), Some(to)),
        (_, None) => (error(KEY_DOES_NOT_EXIST, "no such key").to_string(), None),
        (Operation::Cas { from, to, .. }, Some(value)) if value == from => (ok("cas_ok"), Some(to)),
        (Operation::Cas { .. }, Some(value)) => {
            (error(PRECONDITION_FAILED, &format!("the value is {}", value.text)).to_string(), None)
        }
        (Operation::Read, Some(value)) => (with_field(&ok("read_ok"), "value", &value.text), None),
    }
}

/// A sequentially consistent store. A request that changes nothing may execute on a past version,
/// but not on one before that of its sender's previous request.
#[derive(Default)]
struct Sequential {
    /// Number of changes so far.
    version: u64,
    /// The values of each key, oldest first, with the version that wrote them.
    values: BTreeMap<Value, Vec<(u64, Exact)>>,
    /// The version of each sender's latest request.
    sessions: BTreeMap<String, u64>,
}

impl Sequential {
    fn execute(&mut self, sender: &str, key: Value, operation: &Operation, rng: &mut Stream) -> String {
        let session = self.sessions.entry(sender.to_owned()).or_default();
        let values = self.values.entry(key).or_default();
        let oldest = self.version.saturating_sub(MAX_LAG);
        values.drain(..values.partition_point(|(version, _)| *version <= oldest).saturating_sub(1));

        *session = rng.between(oldest.max(*session), self.version);
        let past = values.iter().rfind(|(version, _)| *version <= *session).map(|(_, value)| value);
        let (reply, written) = apply(operation, past);
        if written.is_none() || written == past {
            return reply;
        }
        let (reply, written) = apply(operation, values.last().map(|(_, value)| value));
        if let Some(value) = written {
            self.version += 1;
            values.push((self.version, value.clone()));
        }
        *session = self.version;
        reply
    }
}

/// An eventually consistent store. Each request goes to a random replica, which uses the write with
/// the highest timestamp among those that have reached it.
#[derive(Default)]
struct LastWriteWins {
    /// The writes of each key, in the order of their timestamps.
    writes: BTreeMap<Value, Vec<Write>>,
}

struct Write {
    value: Exact,
    timestamp: Instant,
    /// When it reaches each replica.
    arrivals: [Instant; REPLICAS],
}

impl LastWriteWins {
    fn execute(&mut self, key: Value, operation: &Operation, now: Instant, rng: &mut Stream) -> String {
        let writes = self.writes.entry(key).or_default();
        let everywhere = writes.iter().rposition(|write| write.arrivals.iter().all(|&arrival| arrival <= now));
        writes.drain(..everywhere.unwrap_or(0));

        let replica = rng.below(REPLICAS as u64) as usize;
        let current = writes.iter().rfind(|write| write.arrivals[replica] <= now);
        let (reply, written) = apply(operation, current.map(|write| &write.value));
        if let Some(value) = written {
            let timestamp = now + CLOCK_SKEW.times(replica as u64);
            let arrivals = std::array::from_fn(|to| if to == replica { now } else { now + rng.span(GOSSIP_DELAY) });
            let place = writes.partition_point(|write| write.timestamp <= timestamp);
            writes.insert(place, Write { value: value.clone(), timestamp, arrivals });
        }
        reply
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::Value;
    use shaketable_sim::base::rng::Seed;

    use super::super::message::raw_body;
    use super::*;

    struct Session {
        services: Services,
        service: &'static str,
        now: Instant,
        rng: Stream,
    }

    impl Session {
        fn new(service: &'static str, seed: u64) -> Session {
            Session { services: Services::default(), service, now: Instant::ZERO, rng: Seed(seed).stream("test") }
        }

        fn ask(&mut self, src: &str, body: Value) -> Value {
            let request = Message { id: None, src: src.to_owned(), dest: self.service.to_owned(), body };
            let reply = self.services.execute(&request, &raw_body(&request.line()), self.now, &mut self.rng);
            serde_json::from_str(&reply).unwrap()
        }

        fn write(&mut self, src: &str, key: &str, value: u64) {
            assert_eq!(self.ask(src, json!({ "type": "write", "key": key, "value": value }))["type"], "write_ok");
        }

        fn read(&mut self, src: &str, key: &str) -> Option<u64> {
            self.ask(src, json!({ "type": "read", "key": key }))["value"].as_u64()
        }

        fn cas(&mut self, src: &str, from: u64, to: u64) -> Value {
            self.ask(src, json!({ "type": "cas", "key": "x", "from": from, "to": to }))
        }
    }

    /// Returns the distinct results of an experiment with many seeds.
    fn outcomes<T: Ord>(service: &'static str, experiment: impl Fn(&mut Session) -> T) -> Vec<T> {
        let results: BTreeSet<T> = (0..200).map(|seed| experiment(&mut Session::new(service, seed))).collect();
        results.into_iter().collect()
    }

    #[test]
    fn lin_kv_reads_writes_and_compares() {
        let mut store = Session::new("lin-kv", 0);
        assert_eq!(store.ask("n1", json!({ "type": "read", "key": "x" }))["code"], 20);
        assert_eq!(store.cas("n1", 0, 1)["code"], 20);
        let create = json!({ "type": "cas", "key": "x", "from": 0, "to": 1, "create_if_not_exists": true });
        assert_eq!(store.ask("n1", create.clone())["type"], "cas_ok");
        assert_eq!(store.ask("n2", create)["code"], 22);
        assert_eq!(store.cas("n2", 1, 2)["type"], "cas_ok");
        assert_eq!(store.read("n1", "x"), Some(2));
        store.ask("n1", json!({ "type": "write", "key": { "a": 1, "b": 2 }, "value": 3 }));
        assert_eq!(store.ask("n2", json!({ "type": "read", "key": { "b": 2, "a": 1 } }))["value"], 3);
    }

    #[test]
    fn wrong_requests_get_definite_errors() {
        assert_eq!(Session::new("lin-kv", 0).ask("n1", json!({ "type": "ts" }))["code"], 10);
        assert_eq!(Session::new("lin-tso", 0).ask("n1", json!({ "type": "read", "key": 1 }))["code"], 10);
        assert_eq!(Session::new("seq-kv", 0).ask("n1", json!({ "type": "read" }))["code"], 12);
    }

    #[test]
    fn timestamps_increase() {
        let mut oracle = Session::new("lin-tso", 0);
        assert_eq!(["n1", "n2", "n1"].map(|src| oracle.ask(src, json!({ "type": "ts" }))["ts"].clone()), [0, 1, 2]);
    }

    #[test]
    fn seq_kv_is_stale_but_keeps_the_order_of_writes() {
        let seen = outcomes("seq-kv", |store| {
            store.write("n1", "x", 1);
            store.write("n1", "y", 1);
            assert_eq!(store.read("n1", "x"), Some(1));
            (store.read("n2", "y"), store.read("n2", "x"))
        });
        assert_eq!(seen, [(None, None), (None, Some(1)), (Some(1), Some(1))]);
    }

    #[test]
    fn seq_kv_may_order_a_write_in_the_past_but_loses_no_update() {
        let seen = outcomes("seq-kv", |store| {
            store.write("n1", "x", 1);
            while store.cas("n2", 1, 2)["type"] != "cas_ok" {}
            assert_eq!(store.cas("n3", 1, 3)["type"], "error");
            store.write("n1", "x", 1);
            store.write("n2", "fence", 1);
            store.read("n2", "x")
        });
        assert_eq!(seen, [Some(1), Some(2)]);
    }

    #[test]
    fn seq_kv_lags_by_a_bounded_number_of_writes() {
        let seen = outcomes("seq-kv", |store| {
            store.write("n1", "old", 7);
            (1..=100).for_each(|value| store.write("n1", "x", value));
            assert_eq!(store.read("n2", "old"), Some(7));
            store.read("n3", "x")
        });
        assert!(seen.len() > 20 && seen[0] >= Some(100 - MAX_LAG), "{seen:?}");
    }

    #[test]
    fn lww_kv_loses_updates_and_converges() {
        let seen = outcomes("lww-kv", |store| {
            store.write("n1", "x", 0);
            store.now += GOSSIP_DELAY.1;
            let both = [1, 2].map(|to| store.cas("n1", 0, to)["type"] == "cas_ok") == [true, true];
            store.now += GOSSIP_DELAY.1;
            let last = store.read("n1", "x");
            assert!((0..20).all(|_| store.read("n2", "x") == last));
            (both, last)
        });
        assert_eq!(seen, [(false, Some(1)), (true, Some(1)), (true, Some(2))]);
    }

    #[test]
    fn lww_kv_may_hide_a_write_from_its_writer() {
        let seen = outcomes("lww-kv", |store| {
            store.write("n1", "x", 1);
            store.read("n1", "x")
        });
        assert_eq!(seen, [None, Some(1)]);
    }
}
