//! The parameters in a scenario's `[raft]` table, and the configuration made from them.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::param::{Args, Param, ParamError, Shape, Value};

use super::members::Change;
use super::rules::{Paper, Rules};
use crate::shared::compaction::SnapshotEvery;
use crate::shared::params::{
    CHUNK, CLOCK_BOUND, WAIT_FOR_SYNC, election_errors, optional_count, waits_for_sync, written_count,
};

/// `[raft]`. Other protocols select some by their index, so new ones come last.
pub static PARAMS: &[Param] = &[
    Param::spans(
        "election-timeout",
        &["150ms", "300ms"],
        "how long a server waits for a leader before it starts an election (sampled from the range)",
    ),
    Param::span(
        "heartbeat",
        "50ms",
        "interval at which the leader sends heartbeats and checks for unacknowledged entries",
    ),
    Param::choice(
        "elections",
        &[
            ("plain", "elections as in the paper, without extensions"),
            ("check-quorum", "a leader steps down if it has not heard from a quorum for an election timeout"),
            (
                "pre-vote",
                "check-quorum, and a server starts an election only after a quorum reports that it has no leader and would vote for it",
            ),
        ],
        "pre-vote",
        "extensions that make elections less disruptive",
    ),
    Param::choice(
        "read",
        &[
            ("read-index", "the leader reads from local state once a quorum confirms its leadership"),
            (
                "lease",
                "the leader reads immediately while it holds a lease from a quorum, and otherwise uses read-index; clocks must not jump",
            ),
            ("log", "reads go through the log, like writes"),
        ],
        "read-index",
        "how reads are made linearizable",
    ),
    CLOCK_BOUND,
    Param::count("batch", 1..=4_096, 64, "maximum number of entries in a message"),
    Param::count(
        "window",
        1..=256,
        4,
        "maximum number of messages with entries in flight to a follower; further entries wait for the next batch",
    ),
    optional_count(
        "members",
        100,
        "number of initial voting members, counted from n1; the other servers wait to join (if unset, all servers are members)",
    ),
    Param::choice(
        "membership",
        &[
            ("fixed", "membership never changes"),
            ("single-server", "one server joins or leaves at a time"),
            (
                "joint",
                "joint consensus: any number of servers change at once, through a configuration that requires both the old and the new majority",
            ),
        ],
        "fixed",
        "how the leader performs membership changes that an operator requests",
    ),
    optional_count(
        "snapshot-every",
        1_000_000,
        "number of applied entries after which a server takes a snapshot and compacts its log (if unset, every 1000 or more, after the first minute of a run)",
    ),
    CHUNK,
    Param::optional(
        "tick",
        Shape::Span,
        "the interval between the ticks of a logical clock on each server, as in etcd. Election timers, heartbeats \
         and the leader's lease then count ticks, and a message with a higher term restarts the election timer. By \
         default, there are no ticks, and timers are continuous",
    ),
    WAIT_FOR_SYNC,
];

/// How a server is set up.
///
/// Guarantees: the election timeout is a range and not a point, heartbeats are at most half as far
/// apart as its low end, `batch`, `window`, `snapshot_every` and `chunk` are at least 1.
#[derive(Clone, Copy, Debug)]
pub struct Config {
    pub(super) election_timeout: (Span, Span),
    pub(super) heartbeat: Span,
    /// The election timeouts and the heartbeat are multiples of it.
    pub(super) tick: Option<Span>,
    pub(super) elections: Elections,
    pub(super) read: Read,
    pub(super) batch: usize,
    pub(super) window: usize,
    pub(super) snapshot_every: SnapshotEvery,
    pub(super) chunk: usize,
    /// Whether a leader commits only entries that are durable on its own disk.
    pub(super) waits_for_sync: bool,
    /// Number of first members; all servers, if there are fewer.
    pub(super) members: usize,
    /// How the members change. None if they never do.
    pub(super) change: Option<Change>,
    pub(super) rules: &'static dyn Rules,
}

/// How elections are kept from disturbing a healthy leader. All three are safe; they differ in when
/// there is a leader.
///
/// Pre-vote without check-quorum cannot be written. Servers that hear of a leader refuse pre-votes.
/// So a leader that reaches too few servers to commit anything, but is heard by those on which a
/// quorum depends, would stay for ever: it has to step down by itself. Check-quorum without
/// pre-vote does no harm: it only makes leaders step down that could do nothing anyway.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Elections {
    /// As in the paper.
    Plain,
    /// Thesis §6.2: a leader that does not hear of a quorum for an election timeout steps down.
    CheckQuorum,
    /// Thesis §9.6: in addition, a server that could not win does not raise its term.
    PreVoteAndCheckQuorum,
}

/// How reads are made linearizable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Read {
    /// Thesis §6.4: a quorum confirms the leader, which then answers from its own state.
    ReadIndex,
    /// Thesis §6.4.1: a quorum has promised to follow no other leader for a while, on clocks that
    /// drift by this much at most.
    Lease(Ppm),
    /// Reads go through the log.
    Log,
}

impl Config {
    /// Makes a configuration from the values of [`PARAMS`].
    ///
    /// # Errors
    /// Returns what does not fit together, by parameter.
    pub fn from_args(args: &Args) -> Result<Config, Vec<(&'static str, ParamError)>> {
        let count_or_all = |name| written_count(args, name).map_or(usize::MAX, |count| count as usize);
        let config = Config {
            election_timeout: args.spans("election-timeout"),
            heartbeat: args.span("heartbeat"),
            tick: tick(args),
            elections: match args.choice("elections") {
                "plain" => Elections::Plain,
                "check-quorum" => Elections::CheckQuorum,
                _ => Elections::PreVoteAndCheckQuorum,
            },
            read: match args.choice("read") {
                "log" => Read::Log,
                "lease" => Read::Lease(args.odds("clock-bound")),
                _ => Read::ReadIndex,
            },
            batch: args.count("batch") as usize,
            window: args.count("window") as usize,
            snapshot_every: SnapshotEvery(written_count(args, "snapshot-every")),
            chunk: args.count("chunk") as usize,
            waits_for_sync: waits_for_sync(args),
            members: count_or_all("members"),
            change: match args.choice("membership") {
                "single-server" => Some(Change::SingleServer),
                "joint" => Some(Change::Joint),
                _ => None,
            },
            rules: &Paper,
        };
        let slack = "a leader skips one heartbeat after it sends entries";
        let duel = "every election would end in a split vote";
        let mut errors = election_errors(config.election_timeout, config.heartbeat, duel, slack);
        errors.extend(config.tick_error().filter(|_| errors.is_empty()).map(|error| ("tick", error)));
        if errors.is_empty() { Ok(config) } else { Err(errors) }
    }

    fn tick_error(&self) -> Option<ParamError> {
        let (tick, (low, high)) = (self.tick?, self.election_timeout);
        let is_multiple = |span: Span| span.as_nanos().is_multiple_of(tick.as_nanos());
        let (message, help) = if tick < MIN_TICK {
            (format!("a tick must last at least {MIN_TICK}"), "omit `tick` for continuous timers")
        } else if ![low, high, self.heartbeat].into_iter().all(is_multiple) {
            let message = format!("`heartbeat` and both ends of `election-timeout` must be multiples of {tick}");
            (message, "etcd's defaults are a tick and a heartbeat of 100ms, and a timeout of [\"1s\", \"2s\"]")
        } else if high < low + tick.times(2) {
            (
                "the election timeout has only one possible number of ticks".to_owned(),
                "widen its range, whose upper end is excluded",
            )
        } else if self.shortest_timeout() < self.heartbeat.times(2) {
            let message = format!(
                "the shortest election timeout can end after {}, which is less than two heartbeats",
                self.shortest_timeout()
            );
            (message, "shorten `tick` or `heartbeat`")
        } else {
            return None;
        };
        Some(ParamError::new(0..0, message).help(help))
    }

    /// Returns the least time that a server waits for its leader. The first tick can come at once.
    pub(super) fn shortest_timeout(&self) -> Span {
        self.election_timeout.0 - self.tick.unwrap_or(Span::ZERO)
    }

    /// Returns the members that a cluster of so many servers begins with.
    pub fn first_members(&self, nodes: usize) -> impl Iterator<Item = NodeId> {
        NodeId::all(nodes.min(self.members))
    }

    /// Returns whether an operator can change the members.
    pub fn changes_members(&self) -> bool {
        self.change.is_some()
    }

    /// Returns the same configuration with other rules.
    pub fn with_rules(self, rules: &'static dyn Rules) -> Config {
        Config { rules, ..self }
    }
}

/// The shortest tick, which is far longer than the rounding errors of timers.
const MIN_TICK: Span = Span::nanos(super::ticks::ROUNDING.as_nanos() * 1_000);

pub(super) fn tick(args: &Args) -> Option<Span> {
    args.get("tick").map(|_| args.span("tick"))
}

/// Returns the parameters of a group on the first so many nodes, from those of a protocol that has
/// some of Raft's among its own.
pub fn of_group(args: &Args, members: u64) -> Args {
    let mut group = Args::defaults(PARAMS);
    args.only(PARAMS).iter().for_each(|(name, value)| group.set(name, value.clone()));
    group.set("members", Value::Count(members));
    group
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args(low: u64, high: u64, heartbeat: u64) -> Args {
        Args::new(vec![
            ("election-timeout", Value::Spans(Span::millis(low), Span::millis(high))),
            ("heartbeat", Value::Span(Span::millis(heartbeat))),
            ("tick", Value::Span(Span::millis(10))),
            ("elections", Value::Choice("check-quorum")),
            ("read", Value::Choice("lease")),
            ("clock-bound", Value::Odds(Ppm::percent(3))),
            ("batch", Value::Count(3)),
            ("window", Value::Count(2)),
            ("snapshot-every", Value::Count(5)),
            ("chunk", Value::Count(7)),
            ("wait-for-sync", Value::Flag(true)),
            ("members", Value::Count(4)),
            ("membership", Value::Choice("joint")),
        ])
    }

    #[test]
    fn timeouts_must_fit_the_tick() {
        let is_valid = |(low, high, heartbeat)| Config::from_args(&args(low, high, heartbeat)).is_ok();
        assert!([(30, 50, 10), (110, 300, 50)].into_iter().all(is_valid));
        assert!(![(155, 300, 50), (150, 300, 15), (150, 160, 50), (100, 300, 50)].into_iter().any(is_valid));
    }

    #[test]
    fn every_declared_parameter_is_read() {
        let args = args(150, 300, 50);
        for param in PARAMS {
            assert!(args.get(param.name).is_some(), "{} is missing from this test", param.name);
        }
        let config = Config::from_args(&args).unwrap();
        assert_eq!(config.election_timeout, (Span::millis(150), Span::millis(300)));
        assert_eq!((config.heartbeat, config.tick), (Span::millis(50), Some(Span::millis(10))));
        assert_eq!((config.elections, config.read), (Elections::CheckQuorum, Read::Lease(Ppm::percent(3))));
        assert_eq!((config.batch, config.window), (3, 2));
        assert!(config.waits_for_sync);
        assert_eq!((config.snapshot_every, config.chunk), (SnapshotEvery(Some(5)), 7));
        assert_eq!((config.members, config.change), (4, Some(Change::Joint)));
    }
}
