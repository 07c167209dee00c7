//! The keys of `[program.maelstrom]`.

use shaketable_sim::param::{Param, Shape};

use super::{AVAILABILITY, optional};

pub(crate) const TOPOLOGIES: &[(&str, &str)] = &[
    ("grid", "a square grid, in which a node has up to four neighbors"),
    ("line", "each node is connected to the previous and the next one"),
    ("total", "each node is connected to all others"),
    ("tree", "the same as `tree2`"),
    ("tree2", "a tree with two children per node"),
    ("tree3", "a tree with three children per node"),
    ("tree4", "a tree with four children per node"),
];

pub(crate) static MAELSTROM_KEYS: &[Param] = &[
    Param::choice(
        "first-node",
        &[
            ("n1", "programs use the same names as scenarios and reports"),
            (
                "n0",
                "programs call the last node n0, and use the same names as scenarios and reports for all other nodes",
            ),
        ],
        "n1",
        "the first name in `node_ids`",
    ),
    optional("topology", Shape::Choice(TOPOLOGIES), "the neighbors of each node in `broadcast`; a grid by default"),
    Param::choice(
        "clients",
        &[
            ("failover", "a client switches to another node after an operation fails or times out"),
            ("pinned", "clients are assigned to the nodes in turn, and never switch"),
        ],
        "failover",
        "how clients choose their node",
    ),
    Param::choice(
        "values",
        &[
            ("unique", "large integers that identify the operation"),
            ("small", "0 to 4 in the workload `lin-kv`; in other workloads, consecutive integers for each key"),
        ],
        "unique",
        "the values that clients write",
    ),
    optional(
        "writes-per-key",
        Shape::Count(1, 1_000_000),
        "with small values, the number of writes to a key after which clients move to a new key; 16 by default",
    ),
    Param::flag("liveness", true, "check that every client is served after the heal"),
    optional(AVAILABILITY, Shape::Odds, "the fraction of all operations that must succeed under the stated faults"),
    Param::count(
        "revision",
        1..=2,
        2,
        "the revision of the Maelstrom interface; saved cases that lack this table use revision 1",
    ),
];
