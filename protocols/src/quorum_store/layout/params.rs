//! The keys of a scenario that determine the placement.

use shaketable_sim::param::{Args, Param, ParamError, Shape, Value};
use shaketable_sim::plan::Plan;

/// The size of the largest cluster.
pub const MAX_NODES: usize = 1_000;

/// The most virtual nodes of a whole ring. Each takes 16 bytes, and a place in every trace.
const MAX_TOKENS: u64 = 2_000_000;

pub const PLACEMENT: Param = Param::choice(
    "placement",
    &[
        ("ring", "consistent hashing with virtual nodes"),
        ("rendezvous", "rendezvous hashing (highest random weight)"),
        ("jump", "jump consistent hash"),
        ("bounded", "consistent hashing with bounded loads: a node that has reached `load-factor` passes keys on"),
        ("modulo", "the hash modulo the number of members, so a change moves nearly all keys"),
    ],
    "ring",
    "algorithm that assigns keys to nodes",
);

pub const VIRTUAL_NODES: Param =
    Param::count("virtual-nodes", 1..=1_024, 16, "number of virtual nodes (ring positions) per node of weight 1");

pub const RACKS: Param = Param::count(
    "racks",
    1..=100,
    100,
    "number of racks; nodes are assigned round-robin, and replicas are spread across racks",
);

pub const WEIGHTS: Param = Param::optional(
    "weights",
    Shape::Integers(1, 100),
    "relative capacities of the nodes, counted from n1; a shorter list is repeated (if unset, all are equal)",
);

pub const LOAD_FACTOR: Param = Param::optional(
    "load-factor",
    Shape::Decimal(1_000, 10_000),
    "with `placement = \"bounded\"`, the maximum number of keys on a node, as a multiple of the number that the node \
     should have according to its weight (if unset, 1.25)",
);

pub const PLACEMENT_SEED: Param = Param::optional(
    "placement-seed",
    Shape::Counts(0, 1_000_000),
    "selects the positions of virtual nodes and keys on the ring. With a range, each seed of a sweep takes the next \
     value. By default, the value is 0, and hunts vary it",
);

pub const KEY_SEED: Param = Param::optional(
    "key-seed",
    Shape::Count(0, 1_000_000),
    "selects only the positions of keys, and so their replicas on a given ring (if unset, it is `placement-seed`)",
);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Ring,
    Rendezvous,
    Jump,
    Bounded,
    Modulo,
}

/// The values of these keys, and of `replicas`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Settings {
    pub(super) kind: Kind,
    pub(super) replicas: usize,
    pub(super) virtual_nodes: u32,
    pub(super) racks: usize,
    /// Not empty.
    pub(super) weights: Vec<u64>,
    /// In thousandths.
    pub(super) load_factor: u64,
    pub(super) token_seed: u64,
    pub(super) key_seed: u64,
    /// The number of keys that clients use, over which the loads are bounded.
    pub(super) keys: usize,
}

impl Settings {
    pub(super) fn from_args(args: &Args) -> Settings {
        // The simulator narrows a range to the value of the run.
        let token_seed = args.get(PLACEMENT_SEED.name).map_or(0, |_| args.counts(PLACEMENT_SEED.name).0);
        Settings {
            kind: match args.choice(PLACEMENT.name) {
                "rendezvous" => Kind::Rendezvous,
                "jump" => Kind::Jump,
                "bounded" => Kind::Bounded,
                "modulo" => Kind::Modulo,
                _ => Kind::Ring,
            },
            replicas: args.count("replicas") as usize,
            virtual_nodes: args.count(VIRTUAL_NODES.name) as u32,
            racks: args.count(RACKS.name) as usize,
            weights: args.get(WEIGHTS.name).map_or(&[1][..], |_| args.integers(WEIGHTS.name)).to_vec(),
            load_factor: args.get(LOAD_FACTOR.name).map_or(1_250, |_| args.decimal(LOAD_FACTOR.name)),
            token_seed,
            key_seed: if let Some(Value::Count(seed)) = args.get(KEY_SEED.name) { *seed } else { token_seed },
            keys: 0,
        }
    }
}

/// Returns the error of a ring that has too many virtual nodes.
pub(crate) fn oversized_ring(args: &Args, plan: &Plan) -> Option<(&'static str, ParamError)> {
    let settings = Settings::from_args(args);
    let tokens = settings.weights.iter().cycle().take(plan.nodes).sum::<u64>() * u64::from(settings.virtual_nodes);
    (tokens > MAX_TOKENS && matches!(settings.kind, Kind::Ring | Kind::Bounded)).then(|| {
        let error =
            ParamError::new(0..0, format!("the ring has {tokens} virtual nodes, and the limit is {MAX_TOKENS}"));
        (VIRTUAL_NODES.name, error.help("lower `virtual-nodes` or `weights`"))
    })
}
