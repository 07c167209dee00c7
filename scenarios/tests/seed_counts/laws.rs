//! The laws of results and bounds, on scenarios that are drawn from seeds.

use serde_json::Value;
use shaketable_sim::base::rng::{Seed, Stream};

use super::{assert_has, check, project, row, text};

/// Draws the choices of one generated case.
struct Draw(Stream);

impl Draw {
    fn new(case: u64) -> Draw {
        Draw(Seed(case).stream("laws"))
    }

    fn within(&mut self, least: u64, most: u64) -> u64 {
        self.0.between(least, most)
    }

    fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        self.0.pick(choices).expect("there are choices")
    }
}

const CLIENTS: &str = "clients = { count = 3, pause = '20ms', timeout = '100ms' }";

/// Returns a scenario of one seed that may lose data, within the fault model or outside it.
fn lossy(draw: &mut Draw) -> String {
    let (protocol, seed) = (draw.pick(&["raft", "paxos", "paxos/acks-before-sync"]), draw.within(0, 999));
    format!(
        "protocol = '{protocol}'\nnodes = 3\nduration = '2500ms'\nseeds = '{seed}..{}'\n{CLIENTS}\nheal = {{}}\n\
         check.beyond-assumptions = {}\n\
         [[fault]]\nignore-sync = {{ node = 'all', at = '400ms' }}\n\
         [[fault]]\ncrash = {{ node = 'all', at = '{}ms', for = '50ms', max-down = 'any', disk = 'lose-unsynced' }}\n",
        seed + 1,
        draw.pick(&["false", "false", "true"]),
        draw.within(700, 1_000),
    )
}

/// Returns the properties that a run has broken, with or without an excuse.
fn broken(row: &Value) -> Vec<&str> {
    let checks = row["checks"].as_array().expect("a list").iter();
    let broken = checks.filter(|check| check["result"] == "violated" || check["broken-seeds"].is_u64());
    broken.map(|check| check["name"].as_str().expect("a name")).collect()
}

#[test]
fn an_added_bound_check_or_harmless_fault_never_makes_a_broken_property_hold() {
    let mut compared = 0;
    for case in 0..12 {
        let mut draw = Draw::new(case);
        let directory = project("law-additions", &lossy(&mut draw));
        let fewer = draw.pick(&["", " --set=check.invariants=none"]);
        let before = row(&directory, &format!("run s.toml{fewer}"));
        let additions = [
            format!("{fewer} --set=expect.max-outage={}ms", draw.within(1, 200)),
            format!("{fewer} --set=expect.bounds=completed-ops>={}", draw.within(100, 900)),
            format!("{fewer} --set=expect.sequence=[{{returns=c1#999}}] --set=check.leader-changes=0"),
            format!("{fewer} --set=fault.3={{loss={{from=all,to=all,odds=0%,at={}ms}}}}", draw.within(1, 600)),
            " --set=check.invariants=all".to_owned(),
        ];
        for addition in additions.iter().filter(|_| !broken(&before).is_empty()) {
            let after = row(&directory, &format!("run s.toml{addition}"));
            assert_ne!(after["outcome"], "passed", "case {case} with{addition}");
            for name in broken(&before) {
                assert_ne!(check(&after, name)["result"], "held", "{name} in case {case} with{addition}");
                compared += 1;
            }
        }
    }
    assert!(compared >= 25, "only {compared} results were compared");
}

#[test]
fn a_short_form_and_its_long_form_give_the_same_result() {
    let forms = [("max-outage", "outage", "outage"), ("max-latency.max", "p100", "latency")];
    let mut outcomes = Vec::new();
    for case in 0..6 {
        let mut draw = Draw::new(case);
        // The outage ends within the duration, or after it.
        let (at, length) =
            [(draw.within(400, 600), ", for = '300ms'"), (draw.within(1_100, 1_300), "")][case as usize % 2];
        let scenario = format!(
            "protocol = '{}'\nnodes = 3\nduration = '1500ms'\nseeds = '0..{}'\n{CLIENTS}\n\
             [[fault]]\ncrash = {{ node = 'all', at = '{at}ms', max-down = 'any'{length} }}",
            draw.pick(&["raft", "ring"]),
            draw.within(1, 2),
        );
        let (directory, limit) = (project("law-forms", &scenario), ["50ms", "450ms", "5s"][case as usize % 3]);
        for (key, figure, property) in forms {
            let short = row(&directory, &format!("run s.toml --set=expect.{key}={limit}"));
            let long = row(&directory, &format!("run s.toml --set=expect.bounds={figure}<={limit}"));
            let result = |row: &Value, name: &str| {
                [&row["outcome"], &row["outcomes"], &check(row, name)["result"]].map(Value::to_string)
            };
            let (short, long) = (result(&short, &format!("liveness/{property}")), result(&long, "liveness/bound"));
            assert_eq!(short, long, "{key} of {limit} in\n{scenario}");
            outcomes.push(short[2].clone());
        }
    }
    for result in ["held", "violated"] {
        assert!(outcomes.iter().any(|outcome| outcome.contains(result)), "none is {result}");
    }
}

/// n3 needs over a second to catch up from 3 s on, and all nodes are down for a second before.
const SLOW_RETURN: &str = r#"
protocol = "raft"
nodes = 3
duration = "7s"
raft = { batch = 1, window = 1 }
clients = { count = 4, timeout = "200ms", until = "5s" }
heal.at = "6s"
[[fault]]
crash = { node = "n3", at = "300ms", for = "2700ms" }
"#;

#[test]
#[ignore = "nightly"]
fn more_faults_never_improve_a_waiting_figure() {
    for case in 0..6 {
        let mut draw = Draw::new(case);
        let run = format!("run s.toml --seed={} --set=expect.bounds=catch-up<=400ms", draw.within(0, 999));
        let alone = row(&project("law-waits", SLOW_RETURN), &run);
        assert_eq!(check(&alone, "liveness/bound")["result"], "violated", "case {case}");
        let (kind, time) = (draw.pick(&["pause", "isolate", "crash"]), draw.within(100, 300));
        let schedule = match case % 2 {
            0 => format!("since = '3s', every = '{time}ms', for = '1ms'"),
            _ => format!("at = '{}ms', permanent = true", 3_000 + time),
        };
        let more = format!("{SLOW_RETURN}[[fault]]\n{kind} = {{ node = 'n3', {schedule} }}");
        let interrupted = row(&project("law-waits", &more), &run);
        assert_ne!(check(&interrupted, "liveness/bound")["result"], "held", "{more}");
    }
}

#[test]
fn an_outage_that_outlasts_the_duration_meets_no_shorter_bound() {
    for (case, bound) in (0..).zip(["max-outage=5s", "max-latency.max=5s", "bounds=p100:c1<=5s"]) {
        let mut draw = Draw::new(case);
        let crash =
            |at, rest| format!("[[fault]]\ncrash = {{ node = 'all', at = '{at}ms', max-down = 'any'{rest} }}\n");
        let scenario =
            format!("protocol = 'raft'\nnodes = 3\nduration = '3s'\n{CLIENTS}\n{}", crash(600, ", for = '1s'"));
        let run = format!("run s.toml --seed={} --set=expect.{bound}", draw.within(0, 999));
        text(&project("law-open", &scenario), &run, 0);
        let more = scenario + &crash(draw.within(2_600, 2_800), ", for = '1h'");
        text(&project("law-open", &more), &run, 1);
    }
}

#[test]
fn a_late_crash_hides_no_lag() {
    let scenario = |faults: &str| {
        let faults = format!("fault = [{{ campaign = {{ node = 'n1', at = '1ms' }} }}, {faults}]");
        project("law-lag", &format!("protocol = 'raft'\nnodes = 3\nduration = '3s'\n{CLIENTS}\n{faults}"))
    };
    let run = "run s.toml --seed=0 --set=expect.bounds=lag<=20";
    let (isolate, crash) = ("{ isolate = { node = 'n3', at = '1s' } }", "{ crash = { node = 'n3', at = '2900ms' } }");
    text(&scenario(isolate), run, 1);
    text(&scenario(&format!("{isolate}, {crash}")), run, 1);
    text(&scenario("{ crash = { node = 'n3', at = '1s' } }"), run, 1);
    text(&scenario(crash), run, 0);
}

#[test]
fn writes_alone_are_read_back() {
    let scenario = |protocol: &str, clients: &str, fault: &str| {
        let scenario = format!(
            "protocol = '{protocol}'\nnodes = 3\nduration = '2s'\nclients = {{ workload = 'register', {clients} }}\n\
             check.invariants = 'none'\nfault = [{fault}]"
        );
        project("law-writes", &scenario)
    };
    let outage = "{ crash = { node = 'all', at = '1500ms', for = '50ms', max-down = 'any', disk = 'lose-unsynced' } }";
    let stalled = format!("{{ slow-disk = {{ node = 'all', by = '1s', at = '900ms', for = '1s' }} }}, {outage}");
    for clients in ["script = ['c1 1s write k1 1']", "reads = 0, until = '1200ms'"] {
        let correct = row(&scenario("paxos", clients, outage), "run s.toml --seed=0");
        assert_eq!(check(&correct, "linearizability")["result"], "held", "{correct}");
        let report = text(&scenario("paxos/acks-before-sync", clients, &stalled), "run s.toml --seed=0", 1);
        assert_has(&report, &["linearizability/read"]);
    }
    let wipe = "{ wipe = { node = 'n3', at = '1500ms' } }";
    for (clients, fault) in [("reads = 0", wipe), ("reads = 0, until = '1s'", "")] {
        let correct = row(&scenario("raft", clients, fault), "run s.toml --seed=0");
        assert!(correct["outcome"] == "passed" && check(&correct, "linearizability")["result"] == "held", "{correct}");
    }
}

#[test]
fn the_messages_of_an_operation_omit_those_after_the_measurement() {
    let scenario = "protocol = 'raft'\nnodes = 3\nduration = '2s'
clients = { workload = 'register', reads = 0, keys = 10000 }";
    let row = row(&project("law-messages", scenario), "run s.toml --seed=0");
    let (measured, all) = (&row["service"]["messages"], &row["coverage"]["messages-sent"]);
    assert!(measured.as_u64().expect("a number") < all.as_u64().expect("a number") * 2 / 3, "{row}");
}
