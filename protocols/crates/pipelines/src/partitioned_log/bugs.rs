//! Planted bugs of the partitioned log. Each replaces one rule.

use std::cmp::Ordering;

use super::log::Epoch;
use super::rules::Rules;
use crate::planted_bugs;
use crate::records::Offset;

planted_bugs! {
    "truncates-to-high-watermark",
        doc: "a follower truncates its log to its own high watermark when the leader changes",
        source: "apache/kafka #2808 (KIP-101)",
        caught_by: "invariant/strong-isr",
        fn truncation_for_new_leader(&self, _: Offset, high_watermark: Offset) -> Offset { high_watermark }
    "unknown-epoch-not-truncated",
        doc: "a leader that never had a follower's last epoch responds as if it had, so the follower keeps divergent records",
        source: "apache/kafka #4882 (KIP-279)",
        caught_by: "invariant/replicas-match",
        fn epoch_in_response(&self, _: Epoch, requested: Epoch) -> Epoch { requested }
    "diverged-fetch-counts",
        doc: "the fetch offset of a follower that has yet to truncate advances the high watermark",
        source: "apache/kafka #11136",
        caught_by: "invariant/strong-isr",
        fn counts_fetch(&self, _: bool) -> bool { true }
    "joins-at-stale-high-watermark",
        doc: "a follower joins the ISR at the high watermark of a new leader, which is below the committed offset",
        source: "apache/kafka #5557",
        caught_by: "invariant/strong-isr",
        fn may_join_isr(&self, offset: Offset, high_watermark: Offset, _: Offset) -> bool { offset >= high_watermark }
    "shrinks-isr-early",
        doc: "a leader commits with a smaller ISR as soon as it has proposed it to the controller",
        source: "mutant of KIP-497, apache/kafka #9100",
        caught_by: "invariant/strong-isr",
        fn must_have_record(&self, in_isr: bool, in_proposed_isr: Option<bool>) -> bool { in_proposed_isr.unwrap_or(in_isr) }
    "stale-broker-epoch",
        doc: "a broker that has restarted and lost records joins the ISR because of a fetch from before its restart",
        source: "after apache/kafka #13489, #13408 (KIP-903)",
        caught_by: "invariant/strong-isr",
        fn is_same_process(&self, _: Epoch, _: Epoch) -> bool { true }
    "last-replica-standing",
        doc: "the last member of the ISR is elected again after a restart in which it has lost committed records",
        source: "KIP-966",
        caught_by: "invariant/committed-records-kept",
        fn stays_eligible_after_restart(&self, was_last_in_isr: bool) -> bool { was_last_in_isr }
    "commits-below-min-isr",
        doc: "the high watermark advances while the ISR is below its minimum size, so eligible replicas lack committed records",
        source: "mutant of KIP-966",
        caught_by: "invariant/strong-isr",
        fn may_advance_high_watermark(&self, _: usize, _: usize) -> bool { true }
    "reads-past-high-watermark",
        doc: "consumers receive records that are not committed, and may be truncated",
        source: "mutant",
        caught_by: "consistency",
        fn readable_end(&self, _: Offset, log_end: Offset) -> Offset { log_end }
    "retention-drops-producer-state",
        doc: "retention deletes the sequence numbers of a producer with its records, so a retry is appended again",
        source: "after apache/kafka #7388, where the result was an error",
        caught_by: "invariant/no-duplicates",
        fn keeps_producer_state(&self) -> bool { false }
    "late-write-reopens-transaction",
        doc: "a write that arrives after the abort marker opens a transaction that the coordinator does not know",
        source: "KIP-890, apache/kafka #13391",
        caught_by: "invariant/no-hanging-transactions",
        fn is_fenced(&self, _: Epoch, _: Epoch) -> bool { false }
    "late-marker-ends-next-transaction",
        doc: "a delayed marker ends the producer's next transaction",
        source: "after KIP-890 and redpanda #1384, where the commit request is delayed",
        caught_by: "invariant/transaction-atomicity",
        fn marker_order(&self, _: Epoch, _: Epoch) -> Ordering { Ordering::Greater }
    "assignor-trusts-old-generation",
        doc: "a member that has missed a rebalance keeps partitions that another member owns",
        source: "after apache/kafka #10985, where the assignor failed",
        caught_by: "invariant/one-owner",
        fn keeps_partitions(&self, _: u32, _: u32) -> bool { true }
    "commits-fetched-offsets",
        doc: "a consumer commits the offsets that it has fetched, before it has processed the records",
        source: "linkedin/kafka-monitor #303",
        caught_by: "invariant/no-skipped-records",
        fn offset_to_commit(&self, _: Offset, fetched: Offset) -> Offset { fetched }
}
