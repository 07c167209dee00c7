//! The names of the guarantees that a scenario can check.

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
    ("causal-convergence", "the level `causal` holds, and all sessions agree on one order of the writes"),
    (
        "causal-memory",
        "the level `causal` holds, and for each session, one order of the writes explains all of its \
        reads",
    ),
    ("causal", "no read returns a value that a causally preceding write has overwritten"),
    ("session-guarantees", "all four session guarantees hold with one order of versions"),
    ("read-your-writes", "a read returns no version older than its session's own writes"),
    ("monotonic-reads", "a read returns no version older than its session's earlier reads"),
    ("monotonic-writes", "the writes of a session are ordered as they were issued"),
    ("writes-follow-reads", "a write is ordered after the writes that its session has read"),
    (EVENTUAL, "at rest, replicas converge and have lost no acknowledged write; other responses are not checked"),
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
    (
        "exclusive",
        "model `fenced-lock`: the level `increasing` holds, and each holder releases the lock before a \
        greater token is issued",
    ),
    ("unique", "model `unique-ids`: no identifier is issued twice"),
    ("solvent", "model `bank`: every read has the same total, and no read shows a negative balance"),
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
    ("parallel-snapshot-isolation", "the level `consistent-view` holds, and each transaction sees its own writes"),
    (
        "consistent-view",
        "transactions read only committed data, and each sees all writes of the transactions that it \
        depends on",
    ),
    (
        "causal-cerone",
        "the level `read-atomic` holds, and a transaction that sees another also sees everything that \
        the other has seen",
    ),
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
