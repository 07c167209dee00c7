//! The Raft paper, sentence by sentence: each test is named after a sentence, and its doc comment
//! cites the section.
//!
//! - §, Figure: Ongaro & Ousterhout, 2014 (extended version).
//! - Thesis: Ongaro, 2014.

mod clients;
mod elections;
mod leases;
mod persistence;
mod replication;
mod server;
mod snapshots;
mod transfer;
