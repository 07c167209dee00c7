//! What the clients of one run share.

use std::collections::BTreeMap;

use shaketable_sim::base::id::NodeId;

use super::commands::Orders;
use super::request::Values;

/// The label of a request in a transcript.
pub(super) const REQUEST: &str = "request";

#[derive(Default)]
pub(crate) struct Ledger {
    pub(crate) orders: Orders,
    /// The acknowledged backups by number, each with its node and its saved values.
    pub(super) backups: BTreeMap<u64, (NodeId, Values)>,
    /// The acknowledged elements that have not had `durable-within` without a fault. Each has the
    /// number of disruptions before its request, or `None` if one was in progress.
    pub(super) volatile: BTreeMap<(String, u64), Option<u64>>,
    /// The error of the last operation that has ended, unless it succeeded.
    pub(crate) last_error: Option<String>,
    /// What a rehearsal shows of the current operation. Runs record nothing.
    pub(crate) transcript: Option<Vec<String>>,
}

impl Ledger {
    /// Returns the elements of a set that a fault may have undone, after this many disruptions.
    pub(super) fn at_risk(&self, key: &str, disruptions: u64) -> impl Iterator<Item = u64> {
        let volatile =
            self.volatile.iter().filter(move |((set, _), before)| set == key && **before != Some(disruptions));
        volatile.map(|((_, element), _)| *element)
    }

    /// Drops the last request from the transcript, because it is repeated.
    pub(super) fn forget_request(&mut self) {
        if let Some(transcript) = &mut self.transcript {
            transcript.truncate(transcript.iter().rposition(|line| line.starts_with(REQUEST)).unwrap_or(0));
        }
    }

    pub(super) fn record(&mut self, label: &str, text: impl FnOnce() -> String) {
        const MAX_LINES: usize = 20;
        let Some(transcript) = &mut self.transcript else { return };
        let text = text();
        for (index, line) in text.trim_end().lines().take(MAX_LINES).enumerate() {
            transcript.push(format!("{:9}{line}", if index == 0 { label } else { "" }));
        }
        if let Some(more @ 1..) = text.trim_end().lines().count().checked_sub(MAX_LINES) {
            transcript.push(format!("{:9}… {more} more", ""));
        }
    }
}
