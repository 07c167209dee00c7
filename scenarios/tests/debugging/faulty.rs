//! Servers that panic, log, print or behave nondeterministically, as their scenario asks.
#![allow(clippy::disallowed_types)] // A `HashSet` is one of the mistakes.

use std::collections::HashSet;
use std::sync::atomic::{AtomicU64, Ordering};

use shaketable::check::invariant::Excess;
use shaketable::node::Milestone;
use shaketable::spec::register::{Op, Register};
use shaketable::time::Span;
use shaketable::{AsyncNode, Ctx, Io, NoInvariants, NoMessage, Node, NodeId, Objects, Program, Protocol};
use shaketable::{Recovered, RequestId, Tasks};

const SERVER: NodeId = NodeId::at(0);

#[derive(Clone)]
struct Server {
    mistake: &'static str,
    requests: u64,
    registers: Objects<Register>,
}

/// Counts the runs of this process that got to their fifth request.
static RUNS: AtomicU64 = AtomicU64::new(0);

#[inline(never)]
fn check_quota(requests: u64) {
    assert!(requests < 5, "quota of {requests} exceeded");
}

fn evaluated(requests: u64) -> u64 {
    eprintln!("evaluated");
    requests
}

impl Node for Server {
    type Config = &'static str;
    type Msg = NoMessage;
    type Timer = u64;
    type Record = Op;
    type Service = Register;
    type Invariants = NoInvariants;

    fn boot(&mistake: &&'static str, disk: Recovered<Op>, ctx: &mut Ctx<'_, Self>) -> Self {
        ctx.note("booting");
        assert!(mistake != "boot", "no configuration");
        assert!(mistake != "amnesia" || disk.first_boot || disk.records.len() > 15, "records are missing");
        if mistake == "logs" {
            log::info!("{} is up", ctx.me());
        }
        if mistake == "chatty" {
            ctx.set_timer(1, Span::millis(10));
        }
        Server { mistake, requests: 0, registers: Objects::default() }
    }

    fn on_timer(&mut self, tick: u64, ctx: &mut Ctx<'_, Self>) {
        let level = if tick == 3 { log::Level::Info } else { log::Level::Debug };
        (0..10).for_each(|_| log::log!(level, "tick {tick}"));
        ctx.set_timer(tick + 1, Span::millis(10));
    }

    fn on_request(&mut self, id: RequestId, op: Op, ctx: &mut Ctx<'_, Self>) {
        if ctx.me() != SERVER {
            return ctx.reject(id, Some(SERVER));
        }
        self.requests += 1;
        ctx.write(op.clone());
        ctx.set_timer(0, Span::secs(60));
        match (self.mistake, self.requests) {
            ("panic", requests) => {
                ctx.note("counted");
                log::warn!("{requests} requests");
                check_quota(requests);
            }
            ("milestone", 5) => ctx.reached(Milestone { name: "undeclared", doc: "" }),
            ("logs", 5) => {
                log::debug!("request {}\nof many", evaluated(self.requests));
                log::trace!("a detail");
                let _span = tracing::info_span!("serve", node = %ctx.me()).entered();
                tracing::info!(requests = evaluated(self.requests), "serving");
            }
            ("prints", 5) => print!("printed\nunfinished"),
            ("hash", 5) => (1..20).collect::<HashSet<u64>>().into_iter().for_each(|timer| ctx.cancel_timer(timer)),
            // Differs once in ten runs, and not in the two runs of the first seed.
            ("rare", 5) => ctx.cancel_timer(1 + u64::from(RUNS.fetch_add(1, Ordering::Relaxed) % 10 == 9)),
            _ => {}
        }
        let ret = self.registers.apply(&op);
        ctx.after_sync(|ctx| ctx.reply(id, ret));
    }
}

struct AsyncServer;

impl AsyncNode for AsyncServer {
    type Config = &'static str;
    type Msg = NoMessage;
    type Record = ();
    type Service = Register;
    type State = ();
    type Invariants = NoInvariants;

    async fn run(mistake: &'static str, _: Recovered<()>, io: Io<Self>) {
        let mut registers = Objects::<Register>::default();
        for requests in 1..=u64::MAX {
            let request = io.request().await;
            io.note("counted");
            match mistake {
                "panic" => check_quota(requests),
                "stalls" if requests == 20 => std::future::pending().await,
                _ => {}
            }
            let ret = registers.apply(&request.op);
            request.reply(ret);
        }
    }
}

/// Prints the records that it receives.
struct Logger;

impl log::Log for Logger {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &log::Record<'_>) {
        eprintln!("own logger: {}", record.args());
    }

    fn flush(&self) {}
}

/// Prints the targets of the events that it receives.
struct Subscriber;

impl tracing::Subscriber for Subscriber {
    fn enabled(&self, _: &tracing::Metadata<'_>) -> bool {
        true
    }

    fn new_span(&self, _: &tracing::span::Attributes<'_>) -> tracing::Id {
        tracing::Id::from_u64(1)
    }

    fn event(&self, event: &tracing::Event<'_>) {
        eprintln!("own subscriber: {}", event.metadata().target());
    }

    fn record(&self, _: &tracing::Id, _: &tracing::span::Record<'_>) {}
    fn record_follows_from(&self, _: &tracing::Id, _: &tracing::Id) {}
    fn enter(&self, _: &tracing::Id) {}
    fn exit(&self, _: &tracing::Id) {}
}

/// Returns the program. `logging` says how it sets up logging of its own.
pub(crate) fn program(logging: &str) -> Program {
    let mut sync = Protocol::<Server>::new("sync", "registers", |_| "");
    for mistake in ["panic", "boot", "milestone", "amnesia", "logs", "chatty", "prints", "hash", "rare"] {
        sync = sync.bug(mistake, "a mistake", "panic", move |config| *config = mistake);
    }
    let robust = Protocol::<Server>::new("robust", "survives data loss", |_| "amnesia");
    let mut tasks = Protocol::<Tasks<AsyncServer>>::new("async", "registers", |_| "");
    for mistake in ["panic", "stalls"] {
        tasks = tasks.bug(mistake, "a mistake", "panic", move |config| *config = mistake);
    }
    let robust = robust.tolerates(|excess| matches!(excess, Excess::SilentLoss(_)));
    let flushing = Protocol::<super::flushing::Store>::new("flushing", "registers", |_| {
        std::env::var("VARIANT").unwrap_or_default()
    });
    let program = Program::new().protocol(sync).protocol(robust).protocol(tasks).protocol(flushing);
    match logging {
        "global" => {
            log::set_logger(&Logger).expect("the first logger");
            log::set_max_level(log::LevelFilter::Info);
            tracing::subscriber::set_global_default(Subscriber).expect("the first subscriber");
            program
        }
        "shared" => program.logger(Logger, log::LevelFilter::Info),
        _ => program,
    }
}
