//! Shaketable beside published peers in one run: operations and messages per second.
#![allow(clippy::disallowed_types)] // It measures how long the work takes.

use std::time::{Duration, Instant};

use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::world;

#[path = "../../../../sim/benches/bare/mod.rs"]
mod bare;
#[path = "../../../../sim/benches/calm/mod.rs"]
mod calm;
#[path = "../../cluster/mod.rs"]
mod cluster;
mod endpoints;
mod hosts;
mod omni;
#[path = "../../plans/mod.rs"]
mod plans;
mod replicas;
mod tasks;
mod tikv;

/// How often each row is measured. A round before them warms up and does not count.
const ROUNDS: usize = 7;
/// A row repeats its work until so much time has passed.
const AT_LEAST: Duration = Duration::from_millis(200);

/// What is compared under one heading. The first row is Shaketable's.
struct Table {
    title: String,
    unit: &'static str,
    rows: Vec<Row>,
}

struct Row {
    what: &'static str,
    /// Does the work once, and returns how many operations or messages that were.
    work: Box<dyn FnMut() -> u64>,
    /// Per second, one for each round.
    rates: Vec<f64>,
}

impl Row {
    fn new(what: &'static str, work: impl FnMut() -> u64 + 'static) -> Row {
        Row { what, work: Box::new(work), rates: Vec::new() }
    }

    /// Works for a while, and returns how much was done per second.
    fn measure(&mut self) -> f64 {
        let start = Instant::now();
        let mut done = 0;
        while start.elapsed() < AT_LEAST {
            done += (self.work)();
        }
        done as f64 / start.elapsed().as_secs_f64()
    }

    fn median(&self) -> f64 {
        self.rates[self.rates.len() / 2]
    }
}

/// Operations of one client, with so many of them outstanding, that a cluster commits.
fn raft(outstanding: usize, duration: Span) -> Table {
    let plan = cluster::writing(plans::plan(outstanding, duration, false));
    let coverage = cluster::run(&plan, 1).coverage;
    let (operations, delivered) = (coverage.completed_ops, coverage.delivered);
    let shaketable = move || cluster::run(&plan, 1).coverage.completed_ops;
    let bare = move || {
        std::hint::black_box(cluster::bare_deliveries(delivered));
        operations
    };
    Table {
        title: format!("Raft, 5 nodes, {outstanding} outstanding"),
        unit: "operations committed per second",
        rows: vec![
            Row::new("Shaketable's Raft, with digest and invariants", shaketable),
            Row::new("omnipaxos 0.2 in the bare loop", move || {
                replicas::commit::<omni::Server>(operations, outstanding)
            }),
            Row::new("TiKV's raft 0.7 in the bare loop", move || {
                replicas::commit::<tikv::Server>(operations, outstanding)
            }),
            Row::new("the bare loop alone, as many messages", bare),
        ],
    }
}

/// Messages that nodes send to and fro, all to all, with one in flight for each pair.
fn ping_pong() -> Table {
    const SECONDS: u64 = 50;
    let plan = calm::plan(calm::NODES, Span::secs(SECONDS));
    let shaketable = move || {
        let run = world::run::<calm::PingPong>(&plan, &1, &calm::no_workload, Seed(1), None);
        run.coverage.delivered
    };
    let delivered = shaketable();
    let bare = move || {
        std::hint::black_box(calm::bare_ping_pong(1, delivered));
        delivered
    };
    let as_many = move |what: &str, by_another: u64| {
        let alike = by_another.abs_diff(delivered) < delivered / 10;
        assert!(alike, "in as much simulated time, {what} delivered {by_another} and not {delivered}");
        by_another
    };
    Table {
        title: "Ping-pong, 5 nodes, 1 in flight per pair".to_owned(),
        unit: "messages delivered per second",
        rows: vec![
            Row::new("Shaketable, with digest", shaketable),
            Row::new("the bare loop", bare),
            Row::new("Shaketable, as async tasks", move || as_many("tasks", tasks::ping_pong(SECONDS))),
            Row::new("turmoil 0.7", move || as_many("turmoil", hosts::ping_pong(SECONDS))),
            // Its endpoints also sleep when they send and receive: it delivers fewer in that time.
            Row::new("madsim 0.2", move || endpoints::ping_pong(SECONDS)),
        ],
    }
}

/// A leader that is heard every 50 ms, and hears the answers.
fn heartbeats() -> Table {
    const SECONDS: u64 = 200;
    let simulated = |run: fn(u64) -> u64| {
        move || {
            let (delivered, expected) = (run(SECONDS), SECONDS * 20 * 2 * (calm::NODES as u64 - 1));
            assert!(delivered.abs_diff(expected) < expected / 10, "{delivered} messages and not {expected}");
            SECONDS
        }
    };
    Table {
        title: "Heartbeats, 5 nodes, every 50 ms".to_owned(),
        unit: "simulated seconds per second",
        rows: vec![
            Row::new("Shaketable, as async tasks", simulated(tasks::heartbeats)),
            Row::new("turmoil 0.7", simulated(hosts::heartbeats)),
            Row::new("madsim 0.2", simulated(endpoints::heartbeats)),
        ],
    }
}

fn main() {
    let mut tables = [raft(1, Span::secs(400)), raft(64, Span::secs(10)), ping_pong(), heartbeats()];
    // All rows take turns, so that whatever else the machine does hurts all alike.
    for round in 0..=ROUNDS {
        for row in tables.iter_mut().flat_map(|table| &mut table.rows) {
            let rate = row.measure();
            if round > 0 {
                row.rates.push(rate);
            }
        }
    }
    for table in &mut tables {
        table.rows.iter_mut().for_each(|row| row.rates.sort_by(f64::total_cmp));
        let shaketable = table.rows[0].median();
        println!("\n{}: {}, median of {ROUNDS}\n", table.title, table.unit);
        println!("| {:46} | {:>10} | {:>18} | {:>23} |", "what", "rate", "to Shaketable's", "lowest to highest");
        println!("|{:-<48}|{:->11}:|{:->19}:|{:->24}:|", "", "", "", "");
        for row in &table.rows {
            let (rate, ratio) = (row.median(), row.median() / shaketable);
            let spread = format!("{:.0} to {:.0}", row.rates[0], row.rates[ROUNDS - 1]);
            println!("| {:46} | {rate:>10.0} | {ratio:>18.3} | {spread:>23} |", row.what);
        }
    }
}
