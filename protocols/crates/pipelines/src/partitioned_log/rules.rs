//! The safety rules of the partitioned log. *Design* is that chapter of Kafka's documentation,
//! and numbers are pull requests of apache/kafka.

use std::cmp::Ordering;
use std::fmt::Debug;

use super::log::Epoch;
use crate::records::Offset;

pub(super) trait Rules: Debug + Sync {
    /// Design § Replication, #2808: a follower keeps its log when the leader changes, and
    /// truncates only where leader epochs show a divergence. Its high watermark lags the leader's.
    fn truncation_for_new_leader(&self, log_end: Offset, _high_watermark: Offset) -> Offset {
        log_end
    }

    /// Design § Replication, #4882: a leader that lacks the `requested` epoch names the earlier
    /// epoch that it `found`, so that the follower removes all records of the requested one.
    fn epoch_in_response(&self, found: Epoch, _requested: Epoch) -> Epoch {
        found
    }

    /// Design § Replication, #5661: a fetch and its response are valid only in their leader
    /// epoch.
    fn is_current_epoch(&self, of_fetch: Epoch, current: Epoch) -> bool {
        of_fetch == current
    }

    /// Design § Replication, #11136: the fetch offset of a divergent log acknowledges nothing.
    fn counts_fetch(&self, has_diverged: bool) -> bool {
        !has_diverged
    }

    /// Design § Replicated Logs, #5557: a follower joins the ISR only with all committed
    /// records. A new leader's high watermark may be stale, so the follower must also have reached
    /// the start of the leader epoch.
    fn may_join_isr(&self, offset: Offset, high_watermark: Offset, epoch_start: Offset) -> bool {
        offset >= high_watermark.max(epoch_start)
    }

    /// Design § Replicated Logs, KIP-497: while a change of the ISR is pending, a record commits
    /// only when the members of both the current and the proposed ISR have it.
    fn must_have_record(&self, in_isr: bool, in_proposed_isr: Option<bool>) -> bool {
        in_isr || in_proposed_isr == Some(true)
    }

    /// Design § Replicated Logs, #13489: a fetch proves nothing about a later process of the same
    /// broker, which may have lost records.
    fn is_same_process(&self, broker_epoch: Epoch, registered: Epoch) -> bool {
        broker_epoch == registered
    }

    /// Design § Availability and Durability Guarantees, KIP-966: the high watermark stands still
    /// while the ISR is below its minimum size. This keeps the ELR complete.
    fn may_advance_high_watermark(&self, isr: usize, min_isr: usize) -> bool {
        isr >= min_isr
    }

    /// Design § Unclean leader election, KIP-966: a restarted broker may have lost unsynced
    /// records, even if it was the last member of the ISR.
    fn stays_eligible_after_restart(&self, _was_last_in_isr: bool) -> bool {
        false
    }

    /// Design § Replication: consumers read only committed records.
    fn readable_end(&self, high_watermark: Offset, _log_end: Offset) -> Offset {
        high_watermark
    }

    /// Design § Message Delivery Semantics, #7388: the sequence numbers of a producer outlive
    /// its records, because a retry can arrive after their deletion.
    fn keeps_producer_state(&self) -> bool {
        true
    }

    /// Design § Message Delivery Semantics, KIP-890: a marker fences all later writes of its
    /// transaction. Nothing would end the transaction that such a write reopens.
    fn is_fenced(&self, transaction: Epoch, last_marker: Epoch) -> bool {
        transaction > 0 && transaction <= last_marker
    }

    /// Design § Message Delivery Semantics, KIP-890: a marker is appended only if it is newer than
    /// the producer's last one. A delayed copy would end the next transaction.
    fn marker_order(&self, transaction: Epoch, last_marker: Epoch) -> Ordering {
        transaction.cmp(&last_marker)
    }

    /// Design § Message Delivery Semantics, #10985: a member keeps its partitions only if it owned
    /// them in the latest generation that any member knows.
    fn keeps_partitions(&self, generation: u32, latest: u32) -> bool {
        generation == latest
    }

    /// Design § Message Delivery Semantics: for at-least-once delivery, a consumer commits an
    /// offset only after it has processed the records below it.
    fn offset_to_commit(&self, processed: Offset, _fetched: Offset) -> Offset {
        processed
    }
}

#[derive(Debug)]
pub(super) struct Correct;

impl Rules for Correct {}
