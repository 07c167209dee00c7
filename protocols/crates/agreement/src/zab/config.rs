//! The parameters of `[zab]`.

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_protocols::shared::params::error;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::param::{Args, Param, ParamError};

use super::rules::{Paper, Rules};

/// The parameters of `[zab]`.
pub static PARAMS: &[Param] = &[
    Param::count("servers", 1..=100, 3, "number of voting servers, counted from n1"),
    Param::count(
        "observers",
        0..=100,
        0,
        "number of observers (non-voting servers), which come after the voters; the remaining nodes are agents",
    ),
    Param::choice(
        "reads",
        &[
            ("local", "the agent's server reads from its local tree"),
            ("sync", "the server first waits for everything that its leader has proposed; no quorum is contacted"),
            ("watch", "like `local`, but the agent caches the result until its watch on the entry fires"),
        ],
        "local",
        "how agents read; no mode is linearizable under all faults, so the default level is `ordered-sequential`",
    ),
    Param::span(
        "heartbeat",
        "50ms",
        "interval at which nodes ping, resend their votes and write the next part of a snapshot",
    ),
    Param::span(
        "timeout",
        "500ms",
        "how long a link can be idle before it times out; a new leader has four times as long to gather a quorum",
    ),
    Param::span("election-wait", "30ms", "how long a server whose vote has a quorum waits for a better vote"),
    Param::span(
        "session",
        "2s",
        "session timeout: how long an agent can be unresponsive before the leader expires its session",
    ),
    Param::count("recent", 0..=1_000_000, 50, "number of commits that a server keeps in memory for lagging followers"),
    Param::count(
        "log-limit",
        0..=1_000_000,
        100,
        "number of older commits that a leader reads from its log before it sends a snapshot instead",
    ),
    Param::count(
        "snapshot-every",
        1..=1_000_000,
        200,
        "number of commits after which a server starts a snapshot. After the first minute of a run, the number is \
         raised to an eighth of the size of the tree if that is more",
    ),
    Param::count(
        "chunk",
        1..=65_535,
        4,
        "number of entries, results and sessions that a server writes to a snapshot in each heartbeat interval. \
         After the first minute of a run, the number is raised to a sixteenth of the size of the tree if that is \
         more",
    ),
    Param::flag(
        "every-event",
        false,
        "require more than ZooKeeper guarantees: an event for an entry that was created and deleted while the watcher was disconnected",
    ),
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Reads {
    Local,
    Sync,
    Watch,
}

/// The configuration of a node: see [`PARAMS`].
#[derive(Clone, Copy, Debug)]
pub struct Config {
    pub(super) servers: usize,
    pub(super) observers: usize,
    pub(super) reads: Reads,
    pub(super) heartbeat: Span,
    /// In ticks.
    pub(super) timeout: u64,
    pub(super) election_wait: Span,
    /// Ticks between two looks for silent sessions.
    pub(super) expiry: u64,
    pub(super) recent: usize,
    pub(super) log_limit: usize,
    pub(super) snapshot_every: usize,
    pub(super) chunk: usize,
    /// For the invariants alone.
    pub(super) every_event: bool,
    /// When the faults end, for the invariants alone.
    pub(super) heal: Option<Instant>,
    pub(super) rules: &'static dyn Rules,
}

impl Config {
    /// Reads the configuration.
    ///
    /// # Errors
    /// Returns the parameters that do not fit.
    pub fn from_args(args: &Args) -> Result<Config, Vec<(&'static str, ParamError)>> {
        let (heartbeat, timeout, session) = (args.span("heartbeat"), args.span("timeout"), args.span("session"));
        let ticks = |span: Span| span.as_nanos().div_ceil(heartbeat.as_nanos().max(1));
        let config = Config {
            servers: args.count("servers") as usize,
            observers: args.count("observers") as usize,
            reads: match args.choice("reads") {
                "sync" => Reads::Sync,
                "watch" => Reads::Watch,
                _ => Reads::Local,
            },
            heartbeat,
            timeout: ticks(timeout),
            election_wait: args.span("election-wait"),
            expiry: ticks(Expiry::interval(session)),
            recent: args.count("recent") as usize,
            log_limit: args.count("log-limit") as usize,
            snapshot_every: args.count("snapshot-every") as usize,
            chunk: args.count("chunk") as usize,
            every_event: args.flag("every-event"),
            heal: None,
            rules: &Paper,
        };
        let mut errors = Vec::new();
        if heartbeat == Span::ZERO {
            errors.push((
                "heartbeat",
                error(
                    "a heartbeat interval of 0s makes a node loop forever without time advancing",
                    "use a value such as 50ms",
                ),
            ));
        }
        // An agent's ping reaches the leader with the next ping of its server.
        for (name, span, least) in [("timeout", timeout, heartbeat.times(2)), ("session", session, heartbeat.times(4))]
        {
            if span < least {
                let message =
                    format!("with a heartbeat interval of {heartbeat}, a {name} of {span} expires even without faults");
                errors.push((name, error(message, format!("set at least `{name} = \"{least}\"`"))));
            }
        }
        if errors.is_empty() { Ok(config) } else { Err(errors) }
    }

    /// Replaces the rules.
    pub fn with_rules(self, rules: &'static dyn Rules) -> Config {
        Config { rules, ..self }
    }

    pub(super) fn quorum(&self) -> usize {
        self.servers / 2 + 1
    }

    /// Returns the number of servers and observers.
    pub(super) fn replicas(&self) -> usize {
        self.servers + self.observers
    }

    pub(super) fn votes(&self, node: NodeId) -> bool {
        node.index() < self.servers
    }

    pub(super) fn is_agent(&self, node: NodeId) -> bool {
        node.index() >= self.replicas()
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::param::Value;

    use super::*;

    #[test]
    fn values_that_do_not_fit_together_are_named() {
        for (heartbeat, expected) in [(250, vec![]), (0, vec!["heartbeat"]), (501, vec!["timeout", "session"])] {
            let mut args = Args::defaults(PARAMS);
            args.set("heartbeat", Value::Span(Span::millis(heartbeat)));
            let errors = Config::from_args(&args).err().unwrap_or_default();
            assert_eq!(errors.iter().map(|(name, _)| *name).collect::<Vec<_>>(), expected);
        }
    }
}
