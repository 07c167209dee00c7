//! The keys and properties of a back end that the loader and the searches must know.

use shaketable_sim::param::{Args, Param, Shape, Value};

/// The name of the protocol, and of its table.
pub const PROGRAM: &str = shaketable_text::hosted::HOSTED_PROTOCOL;

/// The key of `[program]` that lets a workload outlast the duration.
pub const WAIT_FOR_WORKLOAD: &str = "wait-for-workload";

/// The key of `[program]` with the earliest date on which runs begin.
pub const START_DATE: &str = "start-date";

/// The key of `[program]` that makes the writes of the start-up durable.
pub const SYNC_STARTUP: &str = "sync-startup";

/// The key of a group that gives it the names and the life cycle of a service, whatever its role.
pub const CONTAINER: &str = "container";

/// Begins the reason of an inconclusive run whose workload has left its checks without data.
pub const NOTHING_CHECKED: &str = "nothing was checked: ";

/// The invariant that every program has.
pub const NO_UNPLANNED_EXIT: &str = "no-unplanned-exit";

/// The name and the description of the invariant of programs that report readiness.
pub const READY_AFTER_HEAL: (&str, &str) =
    ("ready-after-heal", "after the heal, each node is ready, according to its log, its health check and its ports");

/// The further keys of `[clients]`.
pub static PROGRAM_CLIENTS: &[Param] = &[Param::optional(
    "command",
    Shape::Text,
    "the client program, which reads operations and writes results as JSON lines",
)];

/// The value of `interface` for Maelstrom nodes, and the key of `[program]` with their settings.
pub const MAELSTROM: &str = "maelstrom";

/// The invariant of Maelstrom nodes that the key of the same name enables.
pub const AVAILABILITY: &str = "availability";

pub const CRASH_SITES: Param = Param::optional(
    "crash-sites",
    Shape::Flag,
    "make each file operation a milestone, at which a fault can be injected",
);

pub const CLOCK_READINGS: Param =
    Param::optional("clock-readings", Shape::Names, "the groups that have the milestone `between-clock-readings`");

/// The milestone between two adjacent readings of the wall clock.
pub const BETWEEN_READINGS: &str = "between-clock-readings";

/// Returns the names of the groups that have that milestone.
pub fn clock_readers(args: &Args) -> &[String] {
    if let Some(Value::Names(names)) = args.get(CLOCK_READINGS.name) { names } else { &[] }
}

pub fn has_crash_sites(args: &Args) -> bool {
    args.get(CRASH_SITES.name) == Some(&Value::Flag(true))
}

/// Returns a value of `[program.test]`.
pub fn test_key<'a>(args: &'a Args, key: &str) -> Option<&'a Value> {
    if let Value::Table(test) = args.get("test")? { test.get(key) } else { None }
}
