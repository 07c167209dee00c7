//! The guarantees that a scenario checks, and when its clients stop.
//!
//! The structs of a plan cannot get new fields, so these values are stored in
//! [`ClientPlan::mix`], under names that no parameter of a workload can have.

use super::{CLIENTS, ClientPlan, ISOLATION, Plan};
use crate::param::{Param, Value};
use crate::time::{Instant, Span};

/// `level` in `[check]`. Absent for the default level of the workload, and for isolation levels.
pub const LEVEL: &str = "level in [check]";
/// `model` in `[check]`.
pub const MODEL: &str = "model in [check]";
/// `sessions` in `[check]`.
pub const SESSIONS: &str = "sessions in [check]";
/// `until` in `[clients]`.
pub const UNTIL: &str = "until in [clients]";

/// `leases` in `[check]`.
pub const LEASES: &str = "leases in [check]";
/// `leader-changes` in `[check]`.
pub const LEADER_CHANGES: &str = "leader-changes in [check]";
/// `beyond-assumptions` in `[check]`.
const BEYOND_ASSUMPTIONS: &str = "beyond-assumptions in [check]";
/// `disable` in `[check]`.
const DISABLE: &str = "disable in [check]";
/// `on-rejection` in `[clients]`.
pub const ON_REJECTION: &str = "on-rejection in [clients]";

/// The common keys of `[clients]` that are stored in [`ClientPlan::mix`], each with its name there.
pub const CLIENT_KEYS: [(&str, &str); 2] = [("on-rejection", ON_REJECTION), ("until", UNTIL)];

/// The keys of `[check]` that are stored in [`ClientPlan::mix`], each with its name there.
pub const CHECK_KEYS: [(&str, &str); 8] = [
    ("isolation", ISOLATION),
    ("level", LEVEL),
    ("model", MODEL),
    ("sessions", SESSIONS),
    ("leases", LEASES),
    ("leader-changes", LEADER_CHANGES),
    ("disable", DISABLE),
    ("beyond-assumptions", BEYOND_ASSUMPTIONS),
];

/// The level that requires only convergence.
pub const EVENTUAL: &str = "eventual";

/// The name of the invariant that replicas agree at rest.
pub const CONVERGENCE: &str = "convergence";

/// The name of the liveness property that `leader-changes` enables.
pub const LEADER_STABILITY: &str = "leader-stability";

/// The values of `level` in `[check]`.
pub static LEVELS: &[(&str, &str)] = &[
    ("linearizable", "operations appear to take effect one at a time, each between its invocation and its return"),
    ("ordered-sequential", "updates are linearizable; reads may be stale, but follow the order of their session"),
    ("sequential", "one order of all operations explains every result, and preserves the order of each session"),
    ("causal-convergence", "causal, and all sessions agree on one order of the writes"),
    ("causal-memory", "causal, and one order of the writes explains all reads of each session"),
    ("causal", "no read returns a value that a causally preceding write has overwritten"),
    ("session-guarantees", "all four session guarantees hold with one order of versions"),
    ("read-your-writes", "a read returns no version older than its session's own writes"),
    ("monotonic-reads", "a read returns no version older than its session's earlier reads"),
    ("monotonic-writes", "the writes of a session are ordered as they were issued"),
    ("writes-follow-reads", "a write is ordered after the writes that its session has read"),
    (EVENTUAL, "replicas converge after the faults and the clients have stopped; responses are not checked"),
    ISOLATION_LEVELS[0],
    ISOLATION_LEVELS[1],
    ISOLATION_LEVELS[2],
    ISOLATION_LEVELS[3],
    ISOLATION_LEVELS[4],
    ISOLATION_LEVELS[5],
    ISOLATION_LEVELS[6],
    ISOLATION_LEVELS[7],
    ISOLATION_LEVELS[8],
    ISOLATION_LEVELS[9],
    ISOLATION_LEVELS[10],
    ISOLATION_LEVELS[11],
    ISOLATION_LEVELS[12],
    ISOLATION_LEVELS[13],
    ISOLATION_LEVELS[14],
    ISOLATION_LEVELS[15],
    ISOLATION_LEVELS[16],
    ISOLATION_LEVELS[17],
    ISOLATION_LEVELS[18],
    ISOLATION_LEVELS[19],
    ("increasing", "model `fenced-lock`: each token is greater than all tokens issued before it was requested"),
    ("exclusive", "model `fenced-lock`: increasing, and each holder releases before a greater token is issued"),
    ("unique", "model `unique-ids`: no identifier is issued twice"),
    ("solvent", "model `bank`: balanced, and no read shows a negative balance"),
    ("balanced", "model `bank`: every read has the same total"),
    ("consistent", "model `log`: all consumers see the same records, and none is skipped"),
    ("convergent", "model `broadcast`: final reads have every acknowledged message"),
];

/// The values of `isolation` in `[check]`.
pub const ISOLATION_LEVELS: &[(&str, &str)] = &[
    ("strict-serializable", "transactions appear to execute one at a time, each between its invocation and its return"),
    (
        "strong-snapshot-isolation",
        "snapshot isolation, and each snapshot includes all previously completed transactions",
    ),
    ("strong-session-serializable", "serializable, in an order that preserves each client's transaction order"),
    (
        "strong-session-snapshot-isolation",
        "snapshot isolation, and each snapshot includes the client's earlier transactions",
    ),
    ("serializable", "transactions appear to execute one at a time, in some order"),
    (
        "snapshot-isolation",
        "each transaction reads from one snapshot, and concurrent transactions do not write the same key",
    ),
    ("repeatable-read", "equivalent to serializable, because there are no predicate reads"),
    ("read-committed", "transactions read only committed data"),
    ("read-uncommitted", "appends of different transactions are not interleaved"),
    ("parallel-snapshot-isolation", "consistent view, and each transaction sees its own writes"),
    ("consistent-view", "read committed, and a transaction sees all writes of those that it depends on"),
    ("causal-cerone", "read atomic, and a transaction sees everything that the transactions it sees have seen"),
    ("read-atomic", "a transaction sees all writes of another, or none"),
    ("monotonic-atomic-view", "once a transaction has seen a write of another, its later reads see all of them"),
    ("strong-read-committed", "read committed, with dependencies that agree with real time"),
    ("strong-session-read-committed", "read committed, with dependencies that agree with each client's order"),
    ("strong-read-uncommitted", "read uncommitted, with a version order that agrees with real time"),
    ("strong-session-read-uncommitted", "read uncommitted, with a version order that agrees with each client's order"),
    ("strong-serializable", "another name for `strict-serializable`"),
    ("conflict-serializable", "another name for `serializable`"),
    // `LEVELS` has an entry of its own for this one.
    ("causal", "`causal-cerone`, and a transaction sees the earlier ones of its client"),
];

/// Returns the common keys of `[clients]` for a workload with these parameters. A workload may have
/// a parameter `until` of its own, which hides the common one.
pub fn client_keys(workload: &[Param]) -> &'static [Param] {
    match CLIENTS.split_last() {
        Some((until, others)) if workload.iter().any(|param| param.name == until.name) => others,
        _ => CLIENTS,
    }
}

impl ClientPlan {
    /// Returns the time from which clients invoke no more operations, if there is one.
    pub fn until(&self) -> Option<Instant> {
        let Value::Span(until) = self.mix.get(UNTIL)? else { return None };
        Some(Instant::ZERO + *until)
    }

    /// Returns whether a rejection without a redirect ends an operation.
    pub(crate) fn gives_up_on_rejection(&self) -> bool {
        self.mix.get(ON_REJECTION) == Some(&Value::Choice("give-up"))
    }

    /// Stops the clients at this time. Operations that are pending then continue.
    pub fn set_until(&mut self, until: Instant) {
        self.mix.set(UNTIL, Value::Span(until.since(Instant::ZERO)));
    }
}

impl Plan {
    /// Returns the level that replaces the default check of the history, if there is one.
    #[doc(hidden)]
    pub fn level(&self) -> Option<&'static str> {
        let Value::Choice(level) = self.clients.mix.get(LEVEL)? else { return None };
        Some(level)
    }

    /// Returns the model that replaces the workload's own, if there is one.
    #[doc(hidden)]
    pub fn model(&self) -> Option<&str> {
        let Value::Text(model) = self.clients.mix.get(MODEL)? else { return None };
        Some(model)
    }

    /// Returns whether the run checks that leases do not overlap.
    #[doc(hidden)]
    pub fn checks_leases(&self) -> bool {
        self.clients.mix.get(LEASES) == Some(&Value::Flag(true))
    }

    /// Returns whether a violation stands even if the run exceeds the protocol's assumptions.
    #[doc(hidden)]
    pub fn checks_beyond_assumptions(&self) -> bool {
        self.clients.mix.get(BEYOND_ASSUMPTIONS) == Some(&Value::Flag(true))
    }

    /// Returns the plan with `beyond-assumptions`.
    #[doc(hidden)]
    pub fn beyond_assumptions(&self) -> Plan {
        let mut plan = self.clone();
        plan.clients.mix.set(BEYOND_ASSUMPTIONS, Value::Flag(true));
        plan
    }

    /// Returns the plan without `beyond-assumptions`.
    #[doc(hidden)]
    pub fn within_assumptions(&self) -> Plan {
        let mut plan = self.clone();
        plan.clients.mix.remove(BEYOND_ASSUMPTIONS);
        plan
    }

    /// Returns the number of leader changes that a recovered cluster may have, if it is limited.
    #[doc(hidden)]
    pub fn leader_change_limit(&self) -> Option<u64> {
        let Value::Count(limit) = self.clients.mix.get(LEADER_CHANGES)? else { return None };
        Some(*limit)
    }

    /// Returns the names of the programs' properties that the scenario does not check.
    #[doc(hidden)]
    pub fn disabled_properties(&self) -> &[String] {
        if let Some(Value::Names(names)) = self.clients.mix.get(DISABLE) { names } else { &[] }
    }

    /// Adds to the [disabled properties](Plan::disabled_properties).
    #[doc(hidden)]
    pub fn disable_properties(&mut self, names: &[String]) {
        let all = [self.disabled_properties(), names].concat();
        self.clients.mix.set(DISABLE, Value::Names(all));
    }

    /// Empties the [disabled properties](Plan::disabled_properties).
    #[doc(hidden)]
    pub fn enable_all_properties(&mut self) {
        self.clients.mix.remove(DISABLE);
    }

    /// Returns whether a client has a separate session at each node.
    #[doc(hidden)]
    pub fn has_node_sessions(&self) -> bool {
        self.clients.mix.get(SESSIONS) == Some(&Value::Choice("node"))
    }

    /// Returns why a run cannot check that replicas converge, or `None` if it can.
    #[doc(hidden)]
    pub fn convergence_obstacle(&self) -> Option<String> {
        let Some(heal) = self.heal else { return Some("the scenario has no [heal]".to_owned()) };
        let Some(until) = self.clients.until() else {
            return Some("the clients never stop; set `until` in [clients]".to_owned());
        };
        if self.nodes < 2 {
            return Some("there is only one node".to_owned());
        }
        // With a default bound, the run continues until the replicas agree.
        if self.recovery_bound(false) != Some(heal.within) && until < Instant::ZERO + self.duration {
            return None;
        }
        let needed: Span = until.since(Instant::ZERO) + heal.within;
        (needed >= self.duration)
            .then(|| format!("replicas get no quiet time; `duration` must exceed `until` plus `within` ({needed})"))
    }
}
