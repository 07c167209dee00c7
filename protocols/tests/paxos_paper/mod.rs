//! "Paxos Made Simple", sentence by sentence: each test is named after a sentence, and its doc
//! comment cites the section.
//!
//! - §: Lamport, "Paxos Made Simple", 2001.
//! - Flexible: Howard, Malkhi & Spiegelman, "Flexible Paxos", 2016.
//! - Live: Chandra, Griesemer & Redstone, "Paxos Made Live", 2007.

mod accepting;
mod learning;
mod leases;
mod node;
mod progress;
mod proposing;
mod reconfiguring;
mod state_machine;
mod storage;
mod truncation;
