//! Detects a message storm: messages that multiply by causing each other.
//!
//! A slow link or a pause also lets messages pile up, but each of those has a timer or a request as
//! its cause. In a storm, the pile grows fourfold while hardly any timer or request occurs.

use super::Cluster;
use crate::check::Flood;

const GROWTH: u64 = 4;

/// In a storm, each timer or request is followed by more deliveries than this, and than four for
/// each pair of nodes.
const MIN_AMPLIFICATION: u64 = 100;

/// The most frequent kind of message.
pub(crate) struct Frequent {
    pub(crate) flood: Flood,
    /// The sentence that names it, and its main sender.
    pub(crate) text: String,
}

#[derive(Clone, Copy)]
struct Reading {
    pending: u64,
    delivered: u64,
    /// The timers and the requests until then.
    causes: u64,
}

#[derive(Clone, Default)]
pub(super) struct Storm {
    /// In ascending order of their pending events.
    readings: Vec<Reading>,
}

impl Storm {
    /// Takes a number of pending events that is larger than any before. Describes the storm, if it
    /// is one.
    pub(super) fn on_growth(&mut self, cluster: &Cluster<'_>, pending: u64) -> Option<String> {
        let counts = cluster.coverage;
        let requests = counts.completed_ops + counts.failed_ops + counts.unknown_ops + counts.retries;
        let now = Reading { pending, delivered: counts.delivered, causes: counts.timers + requests };
        self.readings.push(now);
        let earlier = self.readings.iter().rfind(|earlier| earlier.pending * GROWTH <= pending)?;
        let (delivered, causes) = (now.delivered - earlier.delivered, now.causes - earlier.causes);
        let amplification = MIN_AMPLIFICATION.max(4 * (cluster.plan.nodes as u64).pow(2));
        (cluster.hosted.is_none() && delivered > amplification * (causes + 1) && delivered > pending / 4).then(|| {
            format!(
                "messages multiply: the pending events have grown from {} to {pending} during {delivered} \
                 deliveries, with only {causes} timers and requests",
                earlier.pending
            )
        })
    }
}
