//! The integration tests, in one binary so that shared code is compiled and linked once.

mod bench;
mod commitment_small;
mod common;
mod dialogues;
mod dynamo_world;
mod isolation;
mod paxos_paper;
mod paxos_world;
mod raft_paper;
mod raft_small;
mod raft_world;
mod ring_world;
#[path = "../../sim/tests/scale.rs"]
mod scale;
mod shards_world;
mod swarms;
mod synod_small;
