//! The clients and their workload: `[clients]`.

use super::script::Scripted;
use super::stated;
use super::workload::WorkloadType;
use crate::base::id::ClientId;
use crate::base::rng::Delay;
use crate::base::time::{Instant, Span};
use crate::param::{Args, DefaultValue, Literal, Param, Shape, Value};
use crate::spec::Spec;
use crate::spec::any::Any;

/// `[clients]`. A workload's own parameters stand in the same table.
pub static CLIENTS: &[Param] = &[
    Param {
        name: "count",
        shape: Shape::Count(0, 1_000),
        default: DefaultValue::Value(Literal::Count(4)),
        doc: "the number of clients, or 0 for an idle cluster. If a Rust protocol's clients have a `rate`, the default \
            is 100",
    },
    Param {
        name: "start",
        shape: Shape::Span,
        default: DefaultValue::Value(Literal::Text("0s")),
        doc: "the time at which clients invoke their first operations",
    },
    Param {
        name: "loop",
        shape: Shape::Choice(&[
            ("closed", "a client invokes its next operation after it receives a response"),
            (
                "open",
                "operations arrive independently of responses; each uses an idle client, or is skipped if none is idle",
            ),
        ]),
        default: DefaultValue::Value(Literal::Text("closed")),
        doc: "how operations are paced: closed loop or open loop",
    },
    Param {
        name: "pause",
        shape: Shape::Delay,
        default: DefaultValue::Value(Literal::Table("uniform", &["0ms", "20ms"])),
        doc: "in a closed loop, the time that a client waits between two operations. In an open loop, the interval \
            between two operations of all clients together",
    },
    Param {
        name: "rate",
        shape: Shape::Count(1, 10_000_000),
        default: DefaultValue::Absent,
        doc: "the mean number of operations that arrive per second, as a Poisson process. Each operation queues \
            until a client is idle, and its latency includes that time. This key replaces `loop` and `pause`",
    },
    Param {
        name: "value-size",
        shape: Shape::Size(1, 1 << 30),
        default: DefaultValue::Absent,
        doc: "the size of each written value in messages, records and snapshots; by default, one byte for each of \
            its digits",
    },
    Param {
        name: "preload",
        shape: Shape::Flag,
        default: DefaultValue::Absent,
        doc: "whether the cluster starts with a value in each key of the workload",
    },
    Param {
        name: "timeout",
        shape: Shape::Span,
        default: DefaultValue::Value(Literal::Text("500ms")),
        doc: "how long a client waits for a response before it tries another node",
    },
    Param {
        name: "give-up",
        shape: Shape::Span,
        default: DefaultValue::Value(Literal::Text("2s")),
        doc: "how long a client retries an operation before it gives up and records the outcome as unknown",
    },
    Param {
        name: "workload",
        shape: Shape::Text,
        default: DefaultValue::Value(Literal::Text("kv")),
        doc: "the workload that clients run; a protocol may have another default",
    },
    Param {
        name: "script",
        shape: Shape::Names,
        default: DefaultValue::Absent,
        doc: "run exactly these operations of the workload, each written as \"c1 1.5s put k1 7\", or as \"c1→n2 1.5s \
             put k1 7\" to choose the first node to contact",
    },
    Param {
        name: "on-rejection",
        shape: Shape::Choice(&[
            ("retry", "retry at another node"),
            ("give-up", "end the operation; if every attempt was rejected, it must have had no effect"),
        ]),
        default: DefaultValue::Absent,
        doc: "how a client handles a rejection without a redirect; \"retry\" by default",
    },
    Param {
        name: "node-assignment",
        shape: Shape::Choice(&[
            (
                "round-robin",
                "clients are assigned to the nodes in turn, and an open loop uses its idle clients in turn",
            ),
            ("random", "each client starts at a random node, and an open loop uses its first idle client"),
        ]),
        default: DefaultValue::Absent,
        doc: "how requests are distributed over the nodes. The default is \"round-robin\" for open loops and for \
            programs, and otherwise \"random\"",
    },
    Param {
        name: "until",
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "the time from which clients invoke no more operations, so that replicas can converge",
    },
];

/// Returns the common keys of `[clients]` for a workload with these parameters. A workload may have
/// its own `until`, `rate`, `value-size` or `preload`, which hides the common one.
pub fn client_keys(workload: &[Param]) -> Vec<Param> {
    let is_hidden = |name| {
        ["until", "rate", "value-size", "preload"].contains(&name) && workload.iter().any(|param| param.name == name)
    };
    CLIENTS.iter().filter(|param| !is_hidden(param.name)).copied().collect()
}

/// The clients and their workload.
#[derive(Clone, Debug)]
pub struct ClientPlan {
    /// Number of clients.
    pub count: usize,
    /// When the first operations are invoked.
    pub start: Instant,
    /// In a closed loop: how long a client waits between a response and its next operation. In an
    /// open loop: the time between one operation and the next, of all clients together.
    pub pause: Delay,
    /// Whether operations arrive at their own pace (open loop) and not when the last has returned
    /// (closed loop). Each takes an idle client; if there is none, it is dropped, unless there is a
    /// `rate`.
    pub open: bool,
    /// The Poisson arrivals per second of an open loop, which replace `pause` and may queue.
    pub rate: Option<u64>,
    /// The nominal size of a written value, in bytes.
    pub value_size: Option<u64>,
    /// Whether the clients write every key before the workload begins.
    pub preloads: bool,
    /// How long a client waits for a response before it tries another node, under the same id.
    pub timeout: Span,
    /// How long a client tries before it gives up an operation, whose outcome is then unknown.
    pub give_up: Span,
    /// The name of the workload.
    pub workload: &'static str,
    /// The workload's own parameters.
    pub mix: Args,
    /// Operations with fixed times, in place of those that the workload draws.
    pub script: Option<Vec<Scripted>>,
    /// Whether a rejection without a redirect ends an operation. By default, the client retries.
    pub gives_up_on_rejection: Option<bool>,
    /// The time from which clients invoke no more operations. Pending ones continue.
    pub until: Option<Instant>,
    /// The command of the clients, if hosted nodes need one.
    pub command: Option<String>,
    /// Whether clients and nodes get requests in turn. By default, they do in an open loop.
    pub round_robin: Option<bool>,
}

impl ClientPlan {
    /// Reads the values of [`CLIENTS`] and of the workload's own parameters. Lines of a script that
    /// cannot be read are skipped: reporting them is up to the loader.
    pub fn from_args(args: &Args, workload: &WorkloadType) -> ClientPlan {
        let read = |line: &String| Scripted::read(line, workload).ok();
        let script = args.get("script").map(|_| args.names("script").iter().filter_map(read).collect());
        ClientPlan { script, ..ClientPlan::drawing(args, workload.name, workload.params) }
    }

    /// Does the same for clients without a script. `workload` is the name of their workload and
    /// `params` are its parameters.
    pub fn drawing(args: &Args, workload: &'static str, params: &[Param]) -> ClientPlan {
        // A parameter of the workload hides an optional key of the same name.
        let common = |key| args.get(key).filter(|_| params.iter().all(|own| own.name != key));
        ClientPlan {
            count: args.count("count") as usize,
            start: Instant::ZERO + args.span("start"),
            pause: args.delay("pause"),
            open: args.choice("loop") == "open" || common("rate").is_some(),
            rate: common("rate").map(|_| args.count("rate")),
            value_size: common("value-size").map(|_| args.count("value-size")),
            preloads: common("preload") == Some(&Value::Flag(true)),
            timeout: args.span("timeout"),
            give_up: args.span("give-up"),
            workload,
            mix: args.only(params),
            script: None,
            gives_up_on_rejection: common("on-rejection").map(|value| *value == Value::Choice("give-up")),
            until: common("until").map(|_| Instant::ZERO + args.span("until")),
            command: common("command").map(|_| args.text("command").to_owned()),
            round_robin: common("node-assignment").map(|value| *value == Value::Choice("round-robin")),
        }
    }

    /// Returns the values of [`CLIENTS`] but the script. Those for drawing operations are left out
    /// unless the clients `draw` them.
    pub fn to_args(&self, draw: bool) -> Args {
        let ClientPlan {
            count,
            start,
            pause,
            open,
            rate,
            value_size,
            preloads,
            timeout,
            give_up,
            workload,
            ref mix,
            script: _,
            gives_up_on_rejection,
            until,
            ref command,
            round_robin,
        } = *self;
        let choice = |is_first, first, second| Value::Choice(if is_first { first } else { second });
        let leading = [
            ("count", Some(Value::Count(count as u64))),
            ("start", Some(Value::Span(start.since(Instant::ZERO)))),
            ("loop", (draw && rate.is_none()).then(|| choice(open, "open", "closed"))),
            ("pause", (draw && rate.is_none()).then_some(Value::Delay(pause))),
            ("rate", rate.filter(|_| draw).map(Value::Count)),
            ("value-size", value_size.map(Value::Count)),
            ("preload", (preloads && draw).then_some(Value::Flag(true))),
            ("timeout", Some(Value::Span(timeout))),
            ("give-up", Some(Value::Span(give_up))),
            ("workload", Some(Value::Text(workload.to_owned()))),
        ];
        let own = mix.iter().map(|(name, value)| (name, draw.then(|| value.clone())));
        // An open loop always states its assignment, because a saved case has another default.
        let round_robin = round_robin.or(open.then_some(true));
        let optional = [
            ("on-rejection", gives_up_on_rejection.map(|gives_up| choice(gives_up, "give-up", "retry"))),
            ("until", until.map(|until| Value::Span(until.since(Instant::ZERO)))),
            ("command", command.clone().map(Value::Text)),
            ("node-assignment", round_robin.map(|in_turn| choice(in_turn, "round-robin", "random"))),
        ];
        stated(leading.into_iter().chain(own).chain(optional))
    }

    /// Returns the number of objects that clients may use: those of the keys from 0 on.
    pub fn keys(&self) -> usize {
        match &self.script {
            Some(script) => script.iter().map(|line| Any::key(&line.op).index() + 1).max().unwrap_or(0),
            // A workload of another crate may use this name for something else.
            None => match self.mix.get("keys") {
                Some(Value::Count(keys)) => *keys as usize,
                _ => 0,
            },
        }
    }

    /// Returns the distribution of the time between two arrivals of an open loop.
    pub(crate) fn interval(&self) -> Delay {
        let exponential = |rate| Delay::Exponential { min: Span::ZERO, mean: Span::nanos(1_000_000_000 / rate) };
        self.rate.map_or(self.pause, exponential)
    }

    /// Returns whether clients and nodes get requests in turn.
    pub(crate) fn is_round_robin(&self) -> bool {
        self.round_robin.unwrap_or(self.open)
    }

    /// Returns the simulator's own client, which follows those of the workload. It sends only the
    /// final reads, and no fault affects its links. Hosted nodes have no such client.
    pub fn auditor(&self) -> ClientId {
        ClientId::at(self.count)
    }

    /// Returns the time from which clients invoke no more operations, if there is one.
    pub fn until(&self) -> Option<Instant> {
        self.until
    }
}
