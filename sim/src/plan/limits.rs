//! The limits on the cost of a run: `[limits]`.

use super::{Plan, stated};
use crate::base::time::{Instant, Span};
use crate::param::{Args, DefaultValue, Literal, Param, Shape, Value};

/// The time before storage is compacted, so that short runs test a protocol without snapshots.
const SHORT_RUN: Span = Span::secs(60);

/// The workloads that change their keys after many operations.
const BOUNDED_WORKLOADS: [&str; 2] = ["list", "files"];

/// `[limits]`.
pub static LIMITS: &[Param] = &[
    Param {
        name: "events",
        shape: Shape::Count(1, u64::MAX),
        default: DefaultValue::Value(Literal::Count(50_000_000)),
        doc: "the maximum number of events in a run, beyond which the run is inconclusive. The same limit applies to \
            the number of times that faults find no target",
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
        name: "storm",
        shape: Shape::Count(1, u64::MAX),
        default: DefaultValue::Absent,
        doc: "for programs only: the number of repeated messages that counts as a message storm, which makes the run \
            inconclusive. The default is 5000",
    },
    Param::span("compute", "5s", "the maximum real CPU time of one event; exceeding it is a runaway violation"),
    Param::count("memory-mib", 16..=1 << 30, 4_096, "the maximum memory of a run; beyond it the run is inconclusive"),
    Param {
        name: "long-runs",
        shape: Shape::Choice(&[
            (
                "bounded",
                "built-in protocols compact their storage after 60 s, and the `list` and `files` workloads change \
                 keys after 2000 operations of a client",
            ),
            ("unbounded", "journals and objects keep growing, so a long run may take quadratic time"),
        ]),
        default: DefaultValue::Absent,
        doc: "whether a long run limits the size of its journals and objects. The default is `bounded`, except in a \
            saved case",
    },
];

/// Limits on the cost of a run. They are counted, not timed, so that the verdict is the same
/// everywhere.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Limits {
    /// Maximum number of events.
    pub events: u64,
    /// Maximum number of events that may be pending at once.
    pub pending: u64,
    /// Maximum number of events at one instant. A run that exceeds it makes no progress in time.
    pub instant: u64,
    /// The number of repeated messages of hosted nodes that is a storm.
    pub storm: Option<u64>,
    /// Whether a long run bounds its storage.
    pub long_runs: LongRuns,
}

/// Whether a long run bounds the storage of built-in protocols and the objects of workloads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LongRuns {
    /// Protocols compact their storage, and workloads move to new keys.
    Bounded,
    /// Journals and objects keep growing.
    Unbounded,
}

impl Limits {
    /// Reads the values of [`LIMITS`].
    pub fn from_args(args: &Args) -> Limits {
        Limits {
            events: args.count("events"),
            pending: args.count("pending"),
            instant: args.count("instant"),
            storm: args.get("storm").map(|_| args.count("storm")),
            long_runs: match args.get("long-runs") {
                Some(Value::Choice("unbounded")) => LongRuns::Unbounded,
                _ => LongRuns::Bounded,
            },
        }
    }

    /// Returns the values of [`LIMITS`] that determine a run. The default of `long-runs` is stated
    /// only if the run [`may_reach_bounds`](Plan::may_reach_bounds).
    pub fn to_args(&self, may_reach_bounds: bool) -> Args {
        let Limits { events, pending, instant, storm, long_runs } = *self;
        let long_runs = match long_runs {
            LongRuns::Bounded => may_reach_bounds.then_some("bounded"),
            LongRuns::Unbounded => Some("unbounded"),
        };
        stated([
            ("events", Some(Value::Count(events))),
            ("pending", Some(Value::Count(pending))),
            ("instant", Some(Value::Count(instant))),
            ("long-runs", long_runs.map(Value::Choice)),
            ("storm", storm.map(Value::Count)),
        ])
    }
}

impl Plan {
    /// Returns whether [`LongRuns`] can affect a run of this plan. `scripted` tells whether a
    /// script replaces the workload.
    #[doc(hidden)]
    pub fn may_reach_bounds(&self, scripted: bool) -> bool {
        self.duration > SHORT_RUN || (!scripted && BOUNDED_WORKLOADS.contains(&self.clients.workload))
    }

    /// Returns the time after which the built-in protocols compact their storage, if they do.
    pub(crate) fn compaction_start(&self) -> Option<Instant> {
        (self.duration > SHORT_RUN && self.limits.long_runs == LongRuns::Bounded).then_some(Instant::ZERO + SHORT_RUN)
    }
}
