//! The keys of each section of a scenario file.

use super::guarantee::{ISOLATION_LEVELS, LEVELS};
use super::long_runs;
use super::safeguards::{ASSIGNMENT, EXTEND_TO, RANDOM, ROUND_ROBIN, STORM};
use crate::param::{DefaultValue, Literal, Param, Shape};

/// `[network]`.
pub static NETWORK: &[Param] = &[
    Param {
        name: "delay",
        shape: Shape::Delay,
        default: DefaultValue::Value(Literal::Table("uniform", &["1ms", "10ms"])),
        doc: "the latency of messages between nodes",
    },
    Param {
        name: "client-delay",
        shape: Shape::Delay,
        default: DefaultValue::Absent,
        doc: "the latency of messages between clients and nodes; defaults to `delay`",
    },
    Param {
        name: "loss",
        shape: Shape::Odds,
        default: DefaultValue::Value(Literal::Text("0%")),
        doc: "the probability that a message is lost",
    },
    Param {
        name: "duplicate",
        shape: Shape::Odds,
        default: DefaultValue::Value(Literal::Text("0%")),
        doc: "the probability that a message is duplicated",
    },
    Param {
        name: "reorder",
        shape: Shape::Odds,
        default: DefaultValue::Value(Literal::Text("0%")),
        doc: "the probability that a message is held for up to ten extra delays, so that later messages overtake it",
    },
    Param {
        name: "order",
        shape: Shape::Choice(&[
            ("any", "messages can overtake each other, depending on their latencies"),
            ("fifo", "each link delivers messages in order, like a TCP connection"),
        ]),
        default: DefaultValue::Value(Literal::Text("any")),
        doc: "the delivery order of messages on one link",
    },
];

/// `[disk]`.
pub static DISK: &[Param] = &[
    Param {
        name: "sync",
        shape: Shape::Delay,
        default: DefaultValue::Value(Literal::Table("uniform", &["100us", "2ms"])),
        doc: "the latency of a sync; with \"0s\", every write is durable immediately",
    },
    Param {
        name: "restart",
        shape: Shape::Spans,
        default: DefaultValue::Value(Literal::Texts(&["100ms", "500ms"])),
        doc: "the delay before a node that halted itself is restarted",
    },
];

/// `[clock]`.
pub static CLOCK: &[Param] = &[
    Param {
        name: "offset",
        shape: Shape::Shifts,
        default: DefaultValue::Value(Literal::Texts(&["-50ms", "+50ms"])),
        doc: "the initial offset of each clock (sampled from the range)",
    },
    Param {
        name: "drift",
        shape: Shape::Odds,
        default: DefaultValue::Value(Literal::Text("100ppm")),
        doc: "the maximum drift rate of each clock, fast or slow",
    },
];

/// `[clients]`. A workload's own parameters stand in the same table.
pub static CLIENTS: &[Param] = &[
    Param {
        name: "count",
        shape: Shape::Count(1, 1_000),
        default: DefaultValue::Value(Literal::Count(4)),
        doc: "the number of clients",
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
        doc: "closed loop: a client's think time between operations; open loop: the interval between operations across \
             all clients",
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
        name: ASSIGNMENT.name,
        shape: Shape::Choice(&[
            (ROUND_ROBIN, "clients are assigned to the nodes in turn, and an open loop uses its idle clients in turn"),
            (RANDOM, "each client starts at a random node, and an open loop uses its first idle client"),
        ]),
        default: DefaultValue::Absent,
        doc: "how requests are distributed; \"round-robin\" for open loops and programs, otherwise \"random\"",
    },
    // `client_keys` requires this to be the last.
    Param {
        name: "until",
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "the time from which clients invoke no more operations, so that replicas can converge",
    },
];

/// `[heal]`.
pub static HEAL: &[Param] = &[
    Param {
        name: "at",
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "the time at which all faults end, except permanent ones; by default 60% of the duration",
    },
    Param {
        name: "within",
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "the recovery bound: the longest time that a client or a lagging node may wait after the heal; by \
             default 60s, or at least 3min for programs other than Maelstrom nodes",
    },
    Param {
        name: EXTEND_TO.name,
        shape: Shape::Span,
        default: DefaultValue::Absent,
        doc: "replaces the recovery bound; `within` is then only the time until the first check of a recovered cluster",
    },
    Param {
        name: "restore-quorum",
        shape: Shape::Flag,
        default: DefaultValue::Absent,
        doc: "whether the heal also ends permanent faults, beginning with the latest, until the healthy nodes are a \
             quorum; by default it does so only for generated faults, in a file that states no permanent one",
    },
];

/// `[check]`.
pub static CHECK: &[Param] = &[
    Param {
        name: "linearizable",
        shape: Shape::Flag,
        default: DefaultValue::Value(Literal::Flag(true)),
        doc: "check that the client history is linearizable; `false` disables every check of the history",
    },
    Param {
        name: "level",
        shape: Shape::Choice(LEVELS),
        default: DefaultValue::Absent,
        doc: "the consistency level that the client history must satisfy; by default the protocol's, or else the \
             first level of the model",
    },
    Param {
        name: "model",
        shape: Shape::Text,
        default: DefaultValue::Absent,
        doc: "the model against which the client history is checked; by default the protocol's, or else the \
             workload's own",
    },
    Param {
        name: "sessions",
        shape: Shape::Choice(&[
            ("client", "all operations of a client form one session"),
            ("node", "the operations of a client that one node has served form one session"),
        ]),
        default: DefaultValue::Absent,
        doc: "the sessions whose order a weaker level preserves; by default the protocol's, or else `client`",
    },
    Param {
        name: "isolation",
        shape: Shape::Choice(ISOLATION_LEVELS),
        default: DefaultValue::Absent,
        doc: "the isolation level checked instead of linearizability for transactional workloads; strict-serializable \
             by default",
    },
    Param {
        name: "at-once",
        shape: Shape::Flag,
        default: DefaultValue::Value(Literal::Flag(false)),
        doc: "check the history during the run, and stop at the first non-linearizable response; transactions are \
             checked at the end",
    },
    Param {
        name: "invariants",
        shape: Shape::Names,
        default: DefaultValue::Value(Literal::Text("all")),
        doc: "the protocol invariants to check: \"all\", \"none\" or a list of names",
    },
    Param {
        name: "disable",
        shape: Shape::Names,
        default: DefaultValue::Absent,
        doc: "the properties of programs that are not checked: assertion/ID, log/NAME or command/NAME",
    },
    Param {
        name: "beyond-assumptions",
        shape: Shape::Flag,
        default: DefaultValue::Absent,
        doc: "report a violation even if a fault outside the fault model explains it, and accept unsafe settings, such \
             as quorums that do not intersect; off by default",
    },
    Param {
        name: "leases",
        shape: Shape::Flag,
        default: DefaultValue::Absent,
        doc: "whenever a leader commits, check that no earlier leader would still serve a read under its lease; off \
             by default",
    },
    Param {
        name: "leader-changes",
        shape: Shape::Count(0, 1_000_000),
        default: DefaultValue::Absent,
        doc: "the maximum number of leader changes once half of `within` has passed after the heal; unlimited by \
              default",
    },
    Param {
        name: "states",
        shape: Shape::Count(1, u64::MAX),
        default: DefaultValue::Value(Literal::Count(2_000_000)),
        doc: "the maximum number of states that the linearizability check visits; beyond it the result is inconclusive",
    },
    Param {
        name: "bytes",
        shape: Shape::Count(1_000, u64::MAX),
        default: DefaultValue::Value(Literal::Count(64_000_000)),
        doc: "the memory limit of the linearizability check; beyond it the result is inconclusive",
    },
];

/// `[limits]`.
pub static LIMITS: &[Param] = &[
    Param {
        name: "events",
        shape: Shape::Count(1, u64::MAX),
        default: DefaultValue::Value(Literal::Count(50_000_000)),
        doc: "the maximum number of events in a run, and of the times that faults find no target; beyond it the run is \
             inconclusive",
    },
    Param {
        name: "pending",
        shape: Shape::Count(1, u64::MAX),
        default: DefaultValue::Value(Literal::Count(1_000_000)),
        doc: "the maximum number of pending events; beyond it the run is inconclusive",
    },
    Param {
        name: "instant",
        shape: Shape::Count(1, u64::MAX),
        default: DefaultValue::Value(Literal::Count(100_000)),
        doc: "the maximum number of events at one instant; reaching it is a liveness violation (time stands still)",
    },
    Param {
        name: STORM.name,
        shape: Shape::Count(1, u64::MAX),
        default: DefaultValue::Absent,
        doc: "programs only: the number of repeated messages that is a message storm, which is inconclusive; 5000 by \
             default",
    },
    Param::span("compute", "5s", "the maximum real CPU time of one event; exceeding it is a runaway violation"),
    Param::count("memory-mib", 16..=1 << 30, 4_096, "the maximum memory of a run; beyond it the run is inconclusive"),
    Param {
        name: long_runs::KEY,
        shape: Shape::Choice(&[
            (
                long_runs::BOUNDED,
                "built-in protocols compact their storage after 60 s, and the `list` and `files` workloads change \
                 keys after 2000 operations of a client",
            ),
            (long_runs::UNBOUNDED, "journals and objects keep growing, so a long run may take quadratic time"),
        ]),
        default: DefaultValue::Absent,
        doc: "whether a long run bounds its journals and objects; defaults to `bounded`, and to `unbounded` in a \
             saved case",
    },
];
