//! Differential tests of the fast path against the general readers.

use shaketable_sim::base::rng::{Seed, Stream};

use super::*;
use crate::event::{Item, Mistake, Reader};
use crate::formats::maps::Maps;
use crate::formats::ndjson::Ndjson;

const JSON: &[&str] = &[
    r#"{"type":"invoke","process":0,"f":"write","key":"k1","value":3,"time":1700000000000000001}"#,
    r#"{"index": 7, "type": ":ok", "process": "ä", "f": ":txn", "value": [["r", -1, []], null], "time": -1}"#,
    r#"{"type":"info","process":1,"key":null,"error":{"why":"a \"b\"\n","after":0.25},"time":1700000000.123456789}"#,
    r#"{"type":"fail","process":1,"value":{"b":true,"a":{},"b":false},"time":"2024-01-01T00:00:00Z"}"#,
    r#"{"type":"ok","process":1,"result":[1,"a"],"node":"n1","error":null,"extra":{"a":false}}"#,
];

const EDN: &[&str] = &[
    "{:index 0, :time 1700000000000000001, :type :invoke, :process 0, :f :cas, :value [1 [nil -2]]}",
    "#jepsen.history.Op{:time -1, :type :ok, :process 1, :f :read, :value #{2 1 2}, :key nil, :final? true}",
    r#"{:type :info, :process :nemesis, :f ":ä", :db/error {:via [{:at (a.B$c 3), :message "a \"b\""}]}}"#,
    "{:type \"fail\"\n :process 1\n :value {2 1.50, 1 #uuid \"a\", 1 false}\n :time 0.5}",
];

/// Text to splice into events, separated by `|`.
const FRAGMENTS: &str = concat!(
    "| |,|:|\n|\t|\r|\0|\"|\\|\\u0041|\\q|{|}|[|]|(|)|#|#_|#a |#:a|;|/|a/|-|+|0|-0|.|.0|1e999|N|0x|'|\u{a0}|“|nil|null|",
    "9223372036854775807|9223372036854775808|99999999999999999999| :f :a | :a/type :ok | :value 1 | :index -1 |",
    r#""f":"a",|"value":1.10,|"\u0066":"a",|"Call":1,|"history":1,|"trace":1,|"time":null,|"index":-1,"#,
);

fn read(syntax: Syntax, head: &str, input: &[u8], is_fast: bool) -> Vec<Result<Item, Mistake>> {
    let reader: &mut Reader<'_> = match syntax {
        Syntax::Json => &mut Ndjson::new(head, input),
        Syntax::Edn => &mut Maps::new(input),
    };
    let mut event = Event::default();
    let next = || {
        if is_fast && reader.fast_event(&mut event).unwrap() {
            Some(Ok(Item::Event(event.clone())))
        } else {
            reader.next()
        }
    };
    std::iter::from_fn(next).collect()
}

/// Reads an event between valid ones, as lines and within brackets.
fn assert_same(syntax: Syntax, valid: &str, event: &[u8]) {
    for (open, close) in [("", "\n"), ("[", "]")] {
        let bytes =
            [format!("{open}{valid}\n{valid}\n").as_bytes(), event, format!("\n{valid}{close}").as_bytes()].concat();
        let (fast, general) = (read(syntax, open, &bytes, true), read(syntax, open, &bytes, false));
        assert_eq!(fast, general, "{}", String::from_utf8_lossy(&bytes));
    }
}

fn mutate(rng: &mut Stream, event: &str, fragments: &[&str]) -> Vec<u8> {
    let mut bytes = event.as_bytes().to_vec();
    for _ in 0..1 + rng.below(2) {
        let start = rng.below(bytes.len() as u64 + 1) as usize;
        let end = bytes.len().min(start + [0, 0, 1, 3][rng.below(4) as usize]);
        bytes.splice(start..end, fragments[rng.below(fragments.len() as u64) as usize].bytes());
    }
    bytes
}

#[test]
fn typical_events_take_the_fast_path_unless_truncated() {
    for (syntax, events) in [(Syntax::Json, JSON), (Syntax::Edn, EDN)] {
        for event in events.iter().map(|event| event.as_bytes()) {
            assert_same(syntax, events[0], event);
            for length in 0..=event.len() {
                let parsed = FastPath::new(syntax).parse(&event[..length], 1, &mut Event::default());
                assert_eq!(parsed.is_some(), length == event.len(), "{}", event[..length].escape_ascii());
            }
        }
    }
}

#[test]
fn mutated_events_give_the_same_items_and_errors() {
    let fragments: Vec<&str> = FRAGMENTS.split('|').collect();
    for (syntax, events) in [(Syntax::Json, JSON), (Syntax::Edn, EDN)] {
        let (mut rng, mut accepted) = (Seed(0).stream("events"), 0);
        for event in events.iter().cycle().take(10_000) {
            let event = mutate(&mut rng, event, &fragments);
            if FastPath::new(syntax).parse(&event, 1, &mut Event::default()).is_some() {
                accepted += 1;
                assert_same(syntax, events[0], &event);
            }
        }
        assert!((1_000..10_000).contains(&accepted), "{accepted}");
    }
}

#[test]
fn depth_limits_apply_to_ignored_fields() {
    for depth in [15, 16, 17, 64, 65, 128, 10_000] {
        let nested = "[".repeat(depth) + &"]".repeat(depth);
        assert_same(Syntax::Json, JSON[0], format!(r#"{{"type":"ok","process":0,"a":{nested}}}"#).as_bytes());
        assert_same(Syntax::Edn, EDN[0], format!("{{:type :ok :process 0 :a {nested}}}").as_bytes());
    }
}
