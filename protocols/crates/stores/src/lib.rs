//! Dynamo, and the services that run on groups of Raft, with their planted bugs.
//!
//! This crate is internal to Shaketable and has no stable API. Each module opens with an overview
//! of its algorithm.

#![allow(missing_docs, reason = "some items are public only because another internal crate uses them")]

pub mod dynamo;
pub mod files;
pub mod host;
pub mod queue;
pub mod registry;
pub mod shards;
pub mod transactions;
