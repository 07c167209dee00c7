//! Detects a consumer that has stalled, for the invariants that are checked after the heal.

use shaketable_sim::base::time::{Instant, Span};

/// The position of a consumer, and the end of the records that are available to it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Backlog {
    position: u64,
    end: u64,
    /// When the consumer last advanced, or had no backlog.
    since: Instant,
}

impl Backlog {
    pub(super) fn update(&mut self, position: u64, end: u64, now: Instant) {
        if position > self.position || self.position >= self.end {
            self.since = now;
        }
        (self.position, self.end) = (position, end);
    }

    /// Describes the backlog if the consumer has not advanced for longer than `bound`. A consumer
    /// that is merely slower than the producers has not stalled.
    pub(super) fn stall(&self, now: Instant, bound: Span) -> Option<String> {
        let Backlog { position, end, since } = *self;
        (position < end && now.since(since) > bound).then(|| {
            format!("has stayed at offset {position} of {end} since {since}; expected progress within {bound}")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_backlog_without_progress_is_a_stall() {
        let (at, bound, mut backlog) = (|secs| Instant::ZERO + Span::secs(secs), Span::secs(3), Backlog::default());
        assert_eq!(backlog.stall(at(9), bound), None);
        backlog.update(0, 5, at(10));
        backlog.update(0, 8, at(12));
        assert_eq!(backlog.stall(at(13), bound), None);
        assert!(backlog.stall(at(14), bound).is_some_and(|stall| stall.contains("offset 0 of 8 since 10s")));
        backlog.update(1, 20, at(14));
        assert_eq!(backlog.stall(at(15), bound), None);
    }
}
