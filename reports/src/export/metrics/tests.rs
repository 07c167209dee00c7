use serde_json::{Value, json};
use shaketable_text::recording::Reader;

use super::decimal::Decimal;
use super::truth::Truth;
use super::*;

fn second(number: u64) -> Instant {
    Instant::ZERO + Span::secs(number)
}

/// A run of a minute, from events with their seconds. They are numbered from 1.
fn run(events: Vec<(u64, Value)>) -> Recording {
    let mut reader = Reader::new();
    reader.line(&json!({ "trace": 1, "scenario": "a/b.toml", "protocol": "my-store/bug", "seed": 7 })).unwrap();
    for (id, (at, mut line)) in (1..).zip(events) {
        (line["t"], line["id"]) = (json!(second(at)), json!(id));
        reader.line(&line).unwrap();
    }
    reader.line(&json!({ "verdict": "pass", "digest": "ff", "end": second(60) })).unwrap();
    reader.finish().unwrap()
}

fn boot(node: &str, role: &str, leader: Option<&str>) -> Value {
    json!({ "kind": "boot", "node": node, "now": { "role": role, "leader": leader } })
}

/// The leader is down from 10 to 30, and a follower is paused from 20 to 25. Another leads from 40.
fn outage() -> Recording {
    let send = |to: &str| json!({ "send": to, "msg": "Beat", "body": 1 });
    run(vec![
        (0, boot("n1", "leader", Some("n1"))),
        (0, boot("n2", "follower", Some("n1"))),
        (0, boot("n3", "follower", Some("n1"))),
        (
            1,
            json!({ "kind": "timer", "node": "n1", "effects": [send("n1"), send("n2"), send("n3"), "…lost", "sync, and then:"] }),
        ),
        (
            2,
            json!({ "kind": "message", "cause": 4, "node": "n2", "from": "n1", "msg": "Beat", "effects": [send("n1"), send("n1")] }),
        ),
        (3, json!({ "kind": "synced", "cause": 4, "node": "n1" })),
        (4, json!({ "kind": "message", "cause": 5, "node": "n1", "from": "n2", "msg": "Beat" })),
        (5, json!({ "kind": "timer", "node": "n1", "effects": ["sync, and then:"] })),
        (5, json!({ "kind": "synced", "cause": 8, "node": "n1" })),
        (10, json!({ "kind": "fault", "fault": "crash", "number": 0, "down": ["n1"] })),
        (11, json!({ "kind": "dropped", "cause": 5, "from": "n2", "to": "n1", "msg": "Beat", "why": "node down" })),
        (12, json!({ "kind": "ask", "client": "c1", "operation": "c1#1", "op": "put(k1, 5)" })),
        (13, json!({ "kind": "request", "node": "n2", "request": "c1#1.2" })),
        (14, json!({ "kind": "give-up", "gave-up": "c1#1", "fate": "unknown" })),
        (20, json!({ "kind": "fault", "fault": "pause", "number": 1, "paused": ["n2"] })),
        (25, json!({ "kind": "fault ends", "ended": [1], "resumed": ["n2"] })),
        (30, json!({ "kind": "fault ends", "ended": [0] })),
        (30, boot("n1", "follower", None)),
        (40, json!({ "kind": "timer", "node": "n3", "now": { "role": "leader", "leader": "n3" } })),
        (41, json!({ "kind": "ask", "client": "c1", "operation": "c1#2", "op": "put(k2, 6)" })),
        (42, json!({ "kind": "answer", "request": "c1#2", "ret": "ok" })),
    ])
}

/// The values of a sample at 0, 10, … 60 seconds.
fn values(metrics: &Metrics<'_>, name: &str, labels: &str) -> String {
    let at = |step: u64| {
        let text = metrics.prometheus(second(10 * step)).unwrap().replace("shaketable_", "").replace('"', "");
        let line =
            text.lines().find(|line| line.starts_with(&format!("{name}{{")) && line.contains(&format!("{labels}}}")));
        line.map_or("-", |line| line.rsplit(' ').next().unwrap()).to_owned()
    };
    (0..=6).map(at).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_node_that_does_not_run_is_not_scraped_and_only_a_restart_resets_its_counters() {
    let recording = outage();
    let metrics = Metrics::of(&recording, &Names::etcd()).unwrap();
    for (name, labels, expected) in [
        ("up", "n1", "1 0 0 1 1 1 1"),
        ("up", "n2", "1 1 0 1 1 1 1"),
        ("node_is_leader", "n3", "0 0 0 0 1 1 1"),
        ("etcd_server_has_leader", "cluster=b-7,job=etcd,instance=n1", "1 - - 0 0 0 0"),
        ("leader_changes_total", "n1", "1 - - 0 0 0 0"),
        ("leader_changes_total", "n3", "1 1 1 1 2 2 2"),
        ("restarts_total", "n1", "0 - - 1 1 1 1"),
        ("messages_sent_total", "n2,message=Beat", "0 2 - 2 2 2 2"),
        ("messages_dropped_total", "n2,reason=down", "0 0 - 1 1 1 1"),
        ("etcd_network_peer_sent_failures_total", "n2,To=n1", "0 0 - 1 1 1 1"),
        ("etcd_server_proposals_failed_total", "n2", "0 0 - 1 1 1 1"),
        ("operations_total", "kind=put,outcome=unknown", "0 0 1 1 1 1 1"),
        ("operations_total", "kind=put,outcome=failed", "0 0 0 0 0 0 0"),
        ("operation_duration_seconds_bucket", "le=0.5", "0 0 0 0 0 0 0"),
        ("operation_duration_seconds_bucket", "le=1", "0 0 0 0 0 1 1"),
        ("operation_duration_seconds_count", "put", "0 0 0 0 0 1 1"),
        ("faults_active", "crash", "0 1 1 0 0 0 0"),
        ("faults_active", "pause", "0 0 1 0 0 0 0"),
    ] {
        assert_eq!(values(&metrics, name, labels), expected, "{name} {labels}");
    }
    let early = metrics.prometheus(second(9)).unwrap().replace('"', "").replace("cluster=b-7,job=etcd,instance=", "");
    for line in [
        "sent_total{n1,message=Beat} 2",
        "dropped_total{n1,reason=network} 1",
        "sent_failures_total{n1,To=n3} 1",
        "disk_sync_duration_seconds_sum{n1} 2",
        "fsync_duration_seconds_bucket{n1,le=1.024} 1",
        "fsync_duration_seconds_bucket{n1,le=2.048} 2",
        "round_trip_seconds_sum{n1,peer=n2} 3",
    ] {
        assert!(early.contains(&format!("{line}\n")), "{line} in {early}");
    }
}

#[test]
fn a_whole_run_has_what_single_scrapes_have() {
    let recording = outage();
    let metrics = Metrics::of(&recording, &Names::default()).unwrap();
    let whole = metrics.openmetrics(Span::secs(3), 1_000).unwrap();
    assert!(whole.contains("# TYPE shaketable_restarts counter\n") && whole.ends_with("\n# EOF\n"));
    // The formats differ only in how they spell the bounds of buckets.
    let whole = whole.replace(".0\"}", "\"}");
    for at in (0..=60).step_by(3) {
        let (single, stamp) = (metrics.prometheus(second(at)).unwrap(), format!(" {}", 1_000 + at));
        let then = whole.lines().filter_map(|line| line.strip_suffix(&stamp));
        assert!(then.eq(single.lines().filter(|line| !line.starts_with('#'))), "at {at}");
    }
}

#[test]
fn openmetrics_has_canonical_bucket_bounds() {
    let recording = outage();
    let whole = Metrics::of(&recording, &Names::etcd()).unwrap().openmetrics(Span::secs(30), 0).unwrap();
    let bounds: Vec<&str> = whole.split("le=\"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
    assert!(["0.0001", "0.5", "1.0", "1.024", "10.0", "+Inf"].iter().all(|bound| bounds.contains(bound)));
    for bound in bounds.into_iter().filter(|bound| *bound != "+Inf") {
        // In this range, the canonical form has a decimal point and no exponent.
        let plain = Decimal::seconds(Span::micros(100))..Decimal::whole(1_000_000);
        assert!(bound.contains('.') && plain.contains(&Decimal::parse(bound).unwrap()), "{bound}");
    }
}

#[test]
fn truths_hold_for_as_long_as_the_run_says() {
    let recording = outage();
    let metrics = Metrics::of(&recording, &Names::default()).unwrap();
    for (truth, expected) in [
        (Truth::NoLeader, "10s-40s"),
        (Truth::LeaderlessNode, "30s-59s"),
        (Truth::NoQuorum, "20s-25s"),
        (Truth::NodeDown, "10s-30s 20s-25s"),
        (Truth::Unserved, "12s-42s"),
        (Truth::SlowSync, "3s-5s"),
        (Truth::Never, ""),
    ] {
        let spans = metrics.spans(truth, Span::secs(1)).unwrap().into_iter();
        let spans: Vec<String> = spans.map(|span| format!("{}-{}", span.start, span.end.min(second(59)))).collect();
        assert_eq!(spans.join(" "), expected, "{truth:?}");
    }
}

/// The twin is the `for` of Prometheus: an alert fires once its condition has held at every
/// evaluation for that long.
#[test]
fn a_rule_that_is_right_meets_every_demand_and_one_with_another_wait_does_not() {
    let times: Vec<Instant> = (0..120).map(|step| second(5 * step)).collect();
    let expectation: Expectation = "A=node-down/30s".parse().unwrap();
    let mut failures = [0; 3];
    for seed in 0..100 {
        let mut stream = shaketable_sim::base::rng::Seed(seed).stream("spans");
        let mut edges: Vec<Instant> = (0..8).map(|_| second(stream.below(600))).collect();
        edges.sort();
        let spans: Vec<_> = edges.chunks(2).map(|pair| pair[0]..pair[1]).collect();
        let holds = |at: &Instant| spans.iter().any(|span| span.contains(at));
        let demands = expectation.demands(&spans, &times, Span::secs(5));
        for (failures, steps) in failures.iter_mut().zip([6, 4, 9]) {
            let fires = |now: usize| now >= steps && times[now - steps..=now].iter().all(holds);
            *failures += usize::from(demands.iter().enumerate().any(|(now, demand)| *demand == Some(!fires(now))));
        }
    }
    assert!(failures[0] == 0 && failures[1] > 90 && failures[2] > 90, "{failures:?}");
}

#[test]
fn numbers_that_a_protocol_shows_are_gauges_and_peers_have_no_leader() {
    let shows = |details: Value| json!({ "kind": "timer", "node": "n1", "now": { "role": "peer", "leader": null }, "details": details });
    let first = json!({ "lag": "-0.25", "Lag!": "3", "key count": "7", "open": "true", "last": "37@2" });
    let recording = run(vec![(10, shows(first)), (30, shows(json!({ "lag": "unknown", "open": "false" })))]);
    let metrics = Metrics::of(&recording, &Names::default()).unwrap();
    for (name, expected) in [
        ("my_store_lag", "- -0.25 -0.25 - - - -"),
        ("my_store_lag_value", "- 3 3 - - - -"),
        ("my_store_key_count_value", "- 7 7 - - - -"),
        ("my_store_open", "- 1 1 0 0 0 0"),
        ("my_store_last", "- - - - - - -"),
        ("node_has_leader", "- - - - - - -"),
    ] {
        assert_eq!(values(&metrics, name, "job=my-store,instance=n1"), expected, "{name}");
    }
    assert!(metrics.spans(Truth::NoLeader, Span::secs(1)).is_err());
}

#[test]
fn values_and_durations_are_written_and_read_as_prometheus_does() {
    let one = Some(Decimal::ONE);
    assert_eq!(rule_test::values(&[one, one, one, None, None, None, one, None]), "1x2 stale _x2 1 stale");
    for (text, millis) in
        [("1m", 60_000), ("1h1m30s5ms", 3_690_005), ("5ms", 5), ("1.5min", 90_000), ("2min ", 120_000)]
    {
        assert_eq!(parse_duration(text), Ok(Span::millis(millis)), "{text}");
    }
    assert!(["", "5", "m", "1s1m", "-1m"].iter().all(|text| parse_duration(text).is_err()));
}
