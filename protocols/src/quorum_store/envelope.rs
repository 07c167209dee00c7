//! Lets the store run by itself, or inside a node that also changes the membership.

use shaketable_sim::node::Node;
use shaketable_sim::spec::Spec;

use super::Store;
use super::types::{Msg, Record, Timer};

/// What a ring with changing members adds to a message of the store.
#[derive(Clone, Copy, Default)]
pub(super) struct Stamp {
    /// The version of the ring in which the question was asked.
    pub(super) epoch: u64,
    /// Whether the replica has promised a later attempt than that of the version it reports.
    pub(super) is_contested: bool,
}

/// A node whose messages, timers and records include those of the store.
pub(super) trait Envelope<S: Spec>:
    Node<Service = S, Timer: From<Timer>, Record: From<Record<S::State>>>
{
    fn message(msg: Msg<S::State>, stamp: Stamp) -> Self::Msg;

    /// Returns the record of the store that a record holds.
    fn content(record: &Self::Record) -> Option<&Record<S::State>>;
}

impl<S: Spec> Envelope<S> for Store<S> {
    fn message(msg: Msg<S::State>, _: Stamp) -> Self::Msg {
        msg
    }

    fn content(record: &Self::Record) -> Option<&Record<S::State>> {
        Some(record)
    }
}
