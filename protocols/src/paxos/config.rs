//! The parameters in a scenario's `[paxos]` table, and the configuration made from them.

use std::collections::BTreeSet;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::param::{Args, Param, ParamError};

use super::configuration::Configurations;
use super::members::Configuration;
use super::quorums::Sizes;
use super::rules::{Paper, Rules};
use crate::shared::compaction::SnapshotEvery;
use crate::shared::params::{
    CHUNK, CLOCK_BOUND, RUN_ANYWAY, WAIT_FOR_SYNC, election_errors, error, optional_count, waits_for_sync,
    written_count,
};

/// `[paxos]`.
pub static PARAMS: &[Param] = &[
    Param::spans(
        "election-timeout",
        &["150ms", "300ms"],
        "how long a node waits for a leader before it tries to become leader (sampled from the range; doubled after each failure, up to four times the original, or 32 times on congested links)",
    ),
    Param::span(
        "heartbeat",
        "50ms",
        "interval at which the leader sends heartbeats and retransmits unaccepted proposals",
    ),
    Param::choice(
        "elections",
        &[
            ("plain", "a node that has no leader immediately prepares a higher ballot, so proposers can duel"),
            (
                "canvass",
                "a node first checks that a quorum would promise (pre-vote); a node agrees only if it has no leader either",
            ),
        ],
        "canvass",
        "leader election strategy",
    ),
    Param::choice(
        "read",
        &[
            (
                "confirm",
                "the leader reads from local state once a quorum confirms that it has promised no other proposer",
            ),
            (
                "lease",
                "the leader reads immediately while it holds a lease from a quorum, and otherwise uses confirm; clocks must not jump",
            ),
            ("log", "reads are decided in a log slot, like writes"),
        ],
        "confirm",
        "how reads are made linearizable",
    ),
    CLOCK_BOUND,
    Param::count(
        "window",
        1..=1_024,
        16,
        "maximum number of slots that a leader has in progress (further operations wait), and of catch-up messages \
         in flight to a node",
    ),
    Param::count("batch", 1..=4_096, 64, "maximum number of decisions in a catch-up message"),
    optional_count(
        "snapshot-every",
        1_000_000,
        "number of applied slots after which a node takes a snapshot and discards those slots (if unset, every 1000 or more, after the first minute of a run)",
    ),
    CHUNK,
    optional_count(
        "members",
        100,
        "number of initial members, counted from n1; the other nodes are learners (if unset, all nodes are members)",
    ),
    optional_count(
        "alpha",
        1_024,
        "a membership change decided in slot i takes effect in slot i + α, and a leader proposes in slot i + α only \
         once it knows all decisions up to slot i (if unset, membership is fixed)",
    ),
    optional_count(
        "phase1-quorum",
        1_000,
        "phase 1 quorum: number of promises that a proposer needs, regardless of the number of members; defaults to the smallest size that intersects every phase 2 quorum",
    ),
    optional_count(
        "phase2-quorum",
        1_000,
        "phase 2 quorum: number of acceptances that choose a value, regardless of the number of members; defaults to \
         the smallest size that intersects every phase 1 quorum, or a majority. A membership in which the configured \
         quorums might not intersect is rejected",
    ),
    WAIT_FOR_SYNC,
];

/// How a node is set up.
///
/// Guarantees: the election timeout is a range and not a point, heartbeats are at most half as far
/// apart as its low end, quorums of these sizes exist among the first members, `window`, `batch`,
/// `snapshot_every` and `chunk` are at least 1.
#[derive(Clone, Copy, Debug)]
pub struct Config {
    pub(super) election_timeout: (Span, Span),
    pub(super) heartbeat: Span,
    pub(super) elections: Elections,
    pub(super) read: Read,
    pub(super) window: usize,
    pub(super) batch: usize,
    pub(super) snapshot_every: SnapshotEvery,
    pub(super) chunk: usize,
    /// Whether a leader commits only entries that are durable on its own disk.
    pub(super) waits_for_sync: bool,
    /// Number of first members.
    members: usize,
    /// The sizes of quorums, for any number of members.
    sizes: Sizes,
    /// Whether the quorums of the two phases need not intersect.
    may_be_unsafe: bool,
    /// None if the members never change.
    alpha: Option<u64>,
    pub(super) rules: &'static dyn Rules,
}

/// How a node comes to lead. Both are safe.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Elections {
    /// It prepares at once.
    Plain,
    /// It first asks whether a quorum would promise, so that a node that hears nobody does not
    /// depose a leader that others hear.
    Canvass,
}

/// How reads are made linearizable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Read {
    /// A quorum confirms the leader, which then answers from its own state.
    Confirm,
    /// A quorum has promised to follow no other leader for a while, on clocks that drift by this
    /// much at most.
    Lease(Ppm),
    /// Reads go through the log.
    Log,
}

impl Config {
    /// Makes a configuration for this number of nodes from the values of [`PARAMS`].
    ///
    /// # Errors
    /// Returns what does not fit together, by parameter.
    pub fn from_args(args: &Args, nodes: usize) -> Result<Config, Vec<(&'static str, ParamError)>> {
        Config::read(args, nodes, false)
    }

    /// Like [`Config::from_args`], but can accept quorums that do not intersect.
    pub(super) fn read(
        args: &Args,
        nodes: usize,
        may_be_unsafe: bool,
    ) -> Result<Config, Vec<(&'static str, ParamError)>> {
        let (election_timeout, heartbeat) = (args.spans("election-timeout"), args.span("heartbeat"));
        let duel = "proposers would duel forever";
        let mut errors = election_errors(election_timeout, heartbeat, duel, "one heartbeat can be lost");
        let members = written_count(args, "members").map_or(nodes, |count| nodes.min(count as usize));
        match sizes(args, members, may_be_unsafe) {
            Ok(sizes) if errors.is_empty() => Ok(Config {
                election_timeout,
                heartbeat,
                elections: match args.choice("elections") {
                    "plain" => Elections::Plain,
                    _ => Elections::Canvass,
                },
                read: match args.choice("read") {
                    "log" => Read::Log,
                    "lease" => Read::Lease(args.odds("clock-bound")),
                    _ => Read::Confirm,
                },
                window: args.count("window") as usize,
                batch: args.count("batch") as usize,
                snapshot_every: SnapshotEvery(written_count(args, "snapshot-every")),
                chunk: args.count("chunk") as usize,
                waits_for_sync: waits_for_sync(args),
                members,
                sizes,
                may_be_unsafe,
                alpha: written_count(args, "alpha"),
                rules: &Paper,
            }),
            Ok(_) => Err(errors),
            Err(error) => {
                errors.push(error);
                Err(errors)
            }
        }
    }

    /// Returns the first configuration of the cluster.
    pub(super) fn first(&self) -> Configurations {
        let members = NodeId::all(self.members).collect();
        let first = self.configuration(members).expect("the sizes fit the first members");
        Configurations::new(first, self.alpha)
    }

    /// Returns these members with their quorums, if the sizes fit them.
    pub(super) fn configuration(&self, members: BTreeSet<NodeId>) -> Option<Configuration> {
        Some(Configuration::with_quorums(self.sizes.quorums(members.len(), self.may_be_unsafe)?, members))
    }

    /// Returns the same configuration with other rules.
    pub fn with_rules(self, rules: &'static dyn Rules) -> Config {
        Config { rules, ..self }
    }
}

/// Returns the sizes that are written, if there can be such quorums among this number of members.
fn sizes(args: &Args, members: usize, may_be_unsafe: bool) -> Result<Sizes, (&'static str, ParamError)> {
    let written = |name| written_count(args, name).map(|size| size as usize);
    let sizes = match (written("phase1-quorum"), written("phase2-quorum")) {
        (None, None) => Sizes::Majorities,
        (Some(one), None) => Sizes::Phase1(one),
        (None, Some(two)) => Sizes::Phase2(two),
        (Some(phase1), Some(phase2)) => Sizes::Both { phase1, phase2 },
    };
    let (name, message) = match sizes {
        _ if sizes.quorums(members, may_be_unsafe).is_some() => return Ok(sizes),
        Sizes::Majorities => ("members", "there are no members".to_owned()),
        Sizes::Phase1(one) => ("phase1-quorum", format!("{members} members cannot form a phase 1 quorum of {one}")),
        Sizes::Phase2(two) => ("phase2-quorum", format!("{members} members cannot form a phase 2 quorum of {two}")),
        Sizes::Both { phase1, phase2 } => {
            let message = format!(
                "with {members} members, a phase 1 quorum of {phase1} and a phase 2 quorum of {phase2} might not intersect"
            );
            ("phase2-quorum", message)
        }
    };
    let mut help = format!("each quorum must be at most {members}, and their sum must be at least {}", members + 1);
    help.extend(sizes.quorums(members, true).map(|_| format!("; {RUN_ANYWAY}")));
    Err((name, error(message, help)))
}

#[cfg(test)]
mod tests {
    use shaketable_sim::param::Value;

    use super::super::quorums::Quorums;
    use super::super::types::Slot;
    use super::*;

    fn args(low: u64, high: u64, heartbeat: u64) -> Args {
        Args::new(vec![
            ("election-timeout", Value::Spans(Span::millis(low), Span::millis(high))),
            ("heartbeat", Value::Span(Span::millis(heartbeat))),
            ("elections", Value::Choice("plain")),
            ("read", Value::Choice("lease")),
            ("clock-bound", Value::Odds(Ppm::percent(3))),
            ("window", Value::Count(2)),
            ("batch", Value::Count(3)),
            ("snapshot-every", Value::Count(5)),
            ("chunk", Value::Count(7)),
            ("wait-for-sync", Value::Flag(true)),
        ])
    }

    fn sized(phase1: Option<u64>, phase2: Option<u64>, members: u64) -> Args {
        let mut args = args(150, 300, 50);
        args.set("members", Value::Count(members));
        args.set("alpha", Value::Count(6));
        phase1.into_iter().for_each(|size| args.set("phase1-quorum", Value::Count(size)));
        phase2.into_iter().for_each(|size| args.set("phase2-quorum", Value::Count(size)));
        args
    }

    #[test]
    fn every_declared_parameter_is_read() {
        let args = sized(Some(4), Some(3), 4);
        for param in PARAMS {
            assert!(args.get(param.name).is_some(), "{} is missing from this test", param.name);
        }
        let config = Config::from_args(&args, 5).unwrap();
        assert_eq!(config.election_timeout, (Span::millis(150), Span::millis(300)));
        assert_eq!(config.heartbeat, Span::millis(50));
        assert_eq!((config.elections, config.read), (Elections::Plain, Read::Lease(Ppm::percent(3))));
        assert_eq!((config.window, config.batch), (2, 3));
        assert!(config.waits_for_sync);
        assert_eq!((config.snapshot_every, config.chunk), (SnapshotEvery(Some(5)), 7));
        assert_eq!((config.members, config.alpha), (4, Some(6)));
        assert_eq!(config.first().of(Slot::ZERO).quorums(), Quorums::new(4, 4, 3).unwrap());
    }

    #[test]
    fn one_quorum_completes_the_other_and_two_that_do_not_meet_are_an_error() {
        let quorums = |one, two| {
            let config = Config::from_args(&sized(one, two, 5), 5).ok()?;
            Some(config.first().of(Slot::ZERO).quorums())
        };
        assert_eq!(quorums(None, None), Some(Quorums::majorities(5)));
        assert_eq!(quorums(None, Some(2)), Quorums::new(5, 4, 2));
        assert_eq!(quorums(Some(5), None), Quorums::new(5, 5, 1));
        assert_eq!(quorums(Some(3), Some(2)), None);
        assert_eq!(quorums(Some(6), None), None);
        assert_eq!(quorums(None, Some(6)), None);
    }

    #[test]
    fn quorums_are_among_the_first_members_and_not_among_all_nodes() {
        let named = |one, two, members| match Config::from_args(&sized(one, two, members), 5) {
            Ok(config) => Ok(config.first().of(Slot::ZERO).to_string()),
            Err(errors) => Err(errors[0].0),
        };
        assert_eq!(named(None, None, 3), Ok("n1 n2 n3".to_owned()));
        assert_eq!(named(None, None, 9), Ok("n1 n2 n3 n4 n5".to_owned()), "there are no more");
        assert_eq!(named(Some(4), None, 3), Err("phase1-quorum"));
        assert_eq!(named(None, Some(4), 3), Err("phase2-quorum"));
        assert_eq!(named(Some(3), Some(3), 5), Ok("n1 n2 n3 n4 n5".to_owned()));
        assert_eq!(named(Some(3), Some(3), 2), Err("phase2-quorum"));
    }
}
