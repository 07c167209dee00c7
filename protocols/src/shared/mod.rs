//! Parts that several protocols are built from. None of them knows a protocol.
//!
//! | file | what it does |
//! |---|---|
//! | `compaction` | when nodes compact their storage in long runs |
//! | `coordination` | agents, the expiry of their sessions, and their watches |
//! | `lease` | how long a leader can rely on what others have promised on their own clocks |
//! | `locking` | transactions on lists: ages, locks, and what they read and append |
//! | `node_set` | sets of nodes that are looked at for every message |
//! | `number` | number types: terms, slots, rounds |
//! | `params` | parameters that protocols with a leader have in common |
//! | `quorum` | the highest value that enough servers have reached |
//! | `reads` | reads that wait until a quorum has confirmed the leader |
//! | `repeats` | repeated questions whose answers are still in the backlog |
//! | `replicated` | the rules that an operation of a replicated state machine brings |
//! | `slice` | items that many messages and records carry |
//! | `stability` | the conditions under which heartbeats keep a leader in place |
//! | `tables` | how a protocol lists its planted bugs and its milestones |

pub mod commands;
pub mod compaction;
pub mod coordination;
pub mod lease;
pub mod locking;
pub mod nested_map;
pub mod node_set;
pub(crate) mod number;
pub mod params;
pub mod quorum;
pub(crate) mod reads;
pub mod repeats;
pub mod replicated;
pub(crate) mod retention;
pub mod slice;
pub mod stability;
pub mod tables;

/// While this many windows of operations wait, a leader refuses a client that already has one of
/// them. Otherwise it could spend all its time on operations that their clients have given up.
pub(crate) const MAX_QUEUED_WINDOWS: usize = 8;
