//! The simulator of Shaketable: a cluster with its network, disks and clocks, in one thread, from
//! one seed.
//!
//! A run is a pure function of a plan, a protocol and a seed. This crate knows no protocol, no
//! file, no terminal and no thread. Its modules, in reading order:

pub mod id;
pub mod rng;
#[doc(hidden)]
pub mod sort;
pub mod sorted;
pub mod text;
pub mod time;

pub mod history;
pub mod node;
pub mod replicated_log;
pub mod sessions;
pub mod spec;
pub mod swarm;
pub mod tasks;
pub mod view;

pub mod faults;
pub mod param;
pub mod plan;
pub mod script;
pub mod workload;

pub mod check;
mod clock;
mod disk;
mod evidence;
mod growth;
mod hosted_workload;
mod network;
mod queue;
mod remark;
mod size;
mod slab;
mod timers;
mod total;

mod availability;
mod coverage;
pub mod digest;
mod figures;
mod outcome;
mod properties;
pub mod protocol;
pub mod run;
pub mod trace;
mod wait;
pub mod world;

pub mod explore;
