//! The first tier of integration tests, in one binary so that shared code is compiled and linked
//! once. Slow tests belong in `acceptance.rs`.

mod bench;
mod dialogues;
mod paxos_paper;
mod raft_paper;
