//! The decisions on which the delivery of messages rests, each a pure function that cites its
//! source.
//!
//! - Raft §: Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014.
//! - Confirms §, Quorum Queues §: RabbitMQ's guides "Consumer Acknowledgements and Publisher
//!   Confirms" and "Quorum Queues".

use std::fmt::Debug;

/// The decisions of a message queue. See the [module](self).
pub trait Rules: Debug + Sync {
    /// Raft §8: a client's operation that comes again is not carried out again.
    ///
    /// Without it, a publication whose confirmation was lost is in the queue twice.
    fn is_repeat(&self, last: u32, seq: u32) -> bool {
        seq <= last
    }

    /// Raft §2: a state machine is deterministic. Messages that come back together do so in the
    /// order of this rank, which is that of their publication.
    ///
    /// Without it, replicas differ in which message is next.
    fn return_rank(&self, number: u64) -> u64 {
        number
    }

    /// After Confirms § Negative Acknowledgement and Requeuing of Deliveries: a message that comes
    /// back goes behind those that have `returned` before it, and ahead of the others that are
    /// `ready`.
    ///
    /// Without it, it waits behind everything that was published meanwhile.
    fn return_place(&self, returned: usize, ready: usize) -> usize {
        let _ = ready;
        returned
    }

    /// Confirms § When Consumers Fail or Lose Connection: what a lost consumer holds is ready
    /// again, however many consumers there are.
    ///
    /// Without it, those messages are never delivered.
    fn returns_suspected(&self, consumers: usize) -> bool {
        let _ = consumers;
        true
    }

    /// Confirms § Consumer Acknowledgement Modes and Data Safety Considerations: a consumer settles
    /// a message after its work.
    ///
    /// Without it, a consumer that crashes in between loses the message.
    fn may_settle(&self, worked: bool) -> bool {
        worked
    }

    /// After Quorum Queues § Poison Message Handling: a message that has come back from as many
    /// deliveries as the limit allows is a dead letter.
    ///
    /// Without it, a message that every consumer returns keeps all others waiting.
    fn is_dead(&self, deliveries: u32, limit: u32) -> bool {
        deliveries >= limit
    }
}

/// The rules as their sources state them.
#[derive(Clone, Copy, Debug)]
pub struct Paper;

impl Rules for Paper {}
