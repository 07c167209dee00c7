//! The limits on events and pending bytes, and the diagnosis of message storms.

use std::collections::BTreeMap;
use std::fmt::Display;

use super::{Core, Event};
use crate::base::id::NodeId;
use crate::base::size::json_size;
use crate::base::slab::Handle;
use crate::base::time::Span;
use crate::check::{Abort, Flood};
use crate::check::{CheckKind, PropertyId};
use crate::judge::Frequent;
use crate::plan::Limits;

/// Number of pending events above which their size is estimated.
const FIRST_ESTIMATE: u64 = 1_024;

/// Pending messages may take this many bytes as JSON for each event that may be pending, and at
/// least [`MIN_PENDING_BYTES`].
const BYTES_PER_EVENT: u64 = 500;
const MIN_PENDING_BYTES: u64 = 500_000_000;

/// The approximate size of the sample that confirms an estimate of the pending bytes.
const SAMPLE_BYTES: u64 = 8_000_000;

/// Faults may miss this often under any limit, so that a run which is limited to its first few
/// events still reaches them.
const MIN_MISSES: u64 = 100_000;

/// The pace of this many events predicts the length of a run.
const PACE_SAMPLE: u64 = 1_000_000;

/// A run is refused if it would exceed its limit on events by this factor.
const EXCESS: u128 = 3;

/// What a run has used of its limits, apart from the number of its events.
#[derive(Clone)]
pub(super) struct Usage {
    /// Number of events so far at the present instant.
    pub(super) at_this_instant: u64,
    /// Number of times that a fault was due, but could not be injected.
    missed_faults: u64,
    /// The limits are examined when more events than this are pending.
    pending_threshold: u64,
}

impl Usage {
    pub(super) fn new(limits: &Limits) -> Usage {
        Usage { at_this_instant: 0, missed_faults: 0, pending_threshold: limits.pending.min(FIRST_ESTIMATE) }
    }
}

impl Core<'_> {
    #[inline]
    pub(super) fn keep_within_limits(&mut self) {
        let limits = &self.plan.limits;
        if self.usage.at_this_instant >= limits.instant
            || self.coverage.events >= limits.events
            || self.queue.len() as u64 > self.usage.pending_threshold
        {
            self.examine_limits();
        }
    }

    #[cold]
    #[inline(never)]
    fn examine_limits(&mut self) {
        let (limits, pending) = (self.plan.limits, self.queue.len() as u64);
        let bytes = limits.pending.saturating_mul(BYTES_PER_EVENT).max(MIN_PENDING_BYTES);
        if self.usage.at_this_instant >= limits.instant {
            let mut story = vec![format!(
                "time stands still: {} events at {}, with more pending at the same instant",
                limits.instant, self.now
            )];
            story.extend(self.most_pending().map(|most| most.text));
            self.fail(PropertyId::new(CheckKind::Liveness, "time-stands-still"), story);
        } else if self.coverage.events >= limits.events {
            let sent = self.network.sent().into_iter().map(|sent| (sent.kind, sent.from, sent.count));
            self.exceed(
                Abort::EventLimit,
                format!("{} events", limits.events),
                most_frequent("message", sent).map(|most| most.text),
            );
        } else if pending > limits.pending {
            self.stop_storm(&format!("{} events", limits.pending));
        } else if self.has_pending_bytes(bytes) {
            self.stop_storm(&format!("{} MB of messages", bytes / 1_000_000));
        } else {
            self.tell_judge(|judge, cluster| judge.on_growth(cluster, pending, &|| self.most_pending()));
            self.usage.pending_threshold = limits.pending.min(pending + pending / 4);
        }
    }

    /// Ends a run whose pace shows that its duration would take many times the limit on events.
    pub(super) fn refuse_long_run(&mut self) {
        let (events, limit, duration) = (self.coverage.events, self.plan.limits.events, self.plan.duration);
        let is_steady = self.hosted.is_none() && self.plan.clients.until().is_none() && !self.plan.clients.preloads;
        if events < PACE_SAMPLE || !is_steady || self.now.as_nanos() == 0 {
            return;
        }
        let expected = u128::from(events) * u128::from(duration.as_nanos()) / u128::from(self.now.as_nanos());
        if expected > u128::from(limit) * EXCESS && self.queue.len() as u64 <= FIRST_ESTIMATE {
            let affordable =
                Span::secs((u128::from(duration.as_nanos()) * u128::from(limit) / expected / 1_000_000_000) as u64);
            let why = format!(
                "{limit} events, or would at its pace after about {affordable} of its {duration}. \
                 Divide the duration and the times of the faults by the same factor, keep the faults far longer than \
                 the protocol's timeouts, and run more seeds"
            );
            self.exceed(Abort::EventLimit, why, None);
        }
    }

    /// Counts a fault that was due without a target against the limit on events. Such a miss is no
    /// event, because a recording omits it.
    #[cold]
    #[inline(never)]
    pub(super) fn count_miss(&mut self, planned: usize) {
        self.report_running();
        self.usage.missed_faults += 1;
        let (missed, limit) = (self.usage.missed_faults, self.plan.limits.events);
        if missed >= limit.max(MIN_MISSES) {
            let (number, kind) = (planned + 1, self.plan.faults[planned].kind.name);
            let culprit = format!("faults found no target {missed} times, most recently fault {number} (`{kind}`)");
            self.exceed(Abort::EventLimit, format!("{limit} events"), Some(culprit));
        }
    }

    fn stop_storm(&mut self, limit: &str) {
        let why = format!("{limit} were pending after event {} at {}", self.coverage.events, self.now);
        self.exceed(Abort::PendingLimit, why, self.most_pending().map(|most| most.text));
    }

    fn exceed(&mut self, abort: Abort, why: String, culprit: Option<String>) {
        self.abort(abort, culprit.map_or(format!("{abort} {why}"), |culprit| format!("{abort} {why}; {culprit}")));
    }

    /// Returns the pending messages with their senders.
    fn pending_messages(&self) -> Vec<(NodeId, Handle)> {
        let message = |event| match event {
            Event::Message { from, msg, .. } | Event::SelfMessage { node: from, msg, .. } => Some((from, msg)),
            _ => None,
        };
        self.queue.events().filter_map(message).collect()
    }

    /// Returns whether the pending messages exceed this size. A larger sample confirms a first
    /// estimate, unless it would take too long to serialize.
    fn has_pending_bytes(&self, limit: u64) -> bool {
        let estimate = self.pending_bytes(16);
        let mean = (estimate / (self.queue.len() as u64).max(1)).max(1);
        estimate > limit && self.pending_bytes((SAMPLE_BYTES / mean).clamp(32, 512) as usize) > limit
    }

    /// Estimates the size of the pending messages from about this many of them.
    fn pending_bytes(&self, sample: usize) -> u64 {
        let messages = self.pending_messages();
        // An odd stride does not fall into step with requests and replies that alternate.
        let stride = (messages.len() / sample) | 1;
        let sizes = messages.iter().step_by(stride).map(|&(_, msg)| {
            // The time for the estimate must not count against the handler that has just run.
            self.report_running();
            json_size(self.nodes().message(msg).body)
        });
        sizes.sum::<u64>().saturating_mul(stride as u64)
    }

    fn most_pending(&self) -> Option<Frequent> {
        let messages = self.pending_messages().into_iter();
        most_frequent("pending message", messages.map(|(from, msg)| (self.nodes().message(msg).name.kind, from, 1)))
    }
}

/// Names the most frequent kind of message, and the sender of most of those.
fn most_frequent<S: Ord + Display>(
    what: &str,
    counts: impl Iterator<Item = (&'static str, S, u64)>,
) -> Option<Frequent> {
    let mut kinds: BTreeMap<&str, BTreeMap<S, u64>> = BTreeMap::new();
    for (kind, sender, count) in counts {
        *kinds.entry(kind).or_default().entry(sender).or_default() += count;
    }
    let total = |senders: &BTreeMap<S, u64>| senders.values().sum::<u64>();
    let (kind, senders) = kinds.iter().max_by_key(|(_, senders)| total(senders))?;
    let (sender, count) = senders.iter().max_by_key(|(_, count)| **count)?;
    let text =
        format!("the most frequent {what} is `{kind}` ({}), and {sender} sent the most ({count})", total(senders));
    Some(Frequent { flood: Flood { message: (*kind).to_owned(), sender: sender.to_string() }, text })
}
