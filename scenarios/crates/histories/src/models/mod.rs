//! The models that histories are checked against.
//!
//! A model is an entry in [`catalogue::MODELS`]. It translates the operations of a history into the
//! input of a checker in [`shaketable_sim::check`], and violations back. For linearizability, that
//! is an implementation of [`Translate`](super::check::translate::Translate).

mod bag;
mod bank;
mod broadcast;
mod catalogue;
mod cell;
mod choice;
mod consensus;
mod counter;
mod etcd;
mod files;
mod list;
mod map;
mod numbered;
mod offsets;
mod ordered;
mod own;
mod priority;
mod queue;
mod reentrant;
mod semaphore;
mod set;
mod signed;
mod stack;
mod string;
mod transactions;
#[cfg(test)]
mod twins;
mod weaker;

pub use super::check::model::Model;
pub(crate) use catalogue::MODELS;
pub use choice::{all, named, register_own};
pub(crate) use choice::{guess, signature};
pub(crate) use ordered::ORDERED;
pub(crate) use weaker::judge_level;
