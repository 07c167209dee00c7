//! The end of a connection: resets, and the timers of orphans, whose application has closed them.
//!
//! The times are those of Linux with its default settings. No timer sends a reset when it expires:
//! the peer only gets one in response to its next segment.

use super::{Connection, State};
use crate::model::abi::{ECONNRESET, EPIPE, Nanos, SECOND};
use crate::model::options::Options;
use crate::model::packet::Segment;

/// How long an open socket retransmits: `tcp_retries2`, tcp(7).
const RETRANSMIT_TIMEOUT: Nanos = 924 * SECOND;
/// How long an orphan retransmits: `tcp_orphan_retries`, tcp(7).
const ORPHAN_RETRANSMIT_TIMEOUT: Nanos = 107 * SECOND;
/// How long an orphan probes a closed window, even if its peer responds.
const ORPHAN_PROBE_TIMEOUT: Nanos = 340 * SECOND;

impl Connection {
    /// The application has closed its socket. Unread data makes that a reset (RFC 2525 §2.17).
    pub(in crate::model) fn close(&mut self, abort: bool) {
        if self.is_orphan || self.state == State::Closed {
            return;
        }
        self.is_orphan = true;
        if self.is_connecting() || !self.receiver.buffer.is_empty() {
            self.must_reset = true;
        } else if abort && self.has_exchanged_fins() {
            self.state = State::Closed;
        } else {
            self.must_reset = abort;
        }
        self.shutdown(true, true);
    }

    /// Resets the connection, even if it has already been closed in the ordinary way.
    pub(in crate::model) fn abort(&mut self) {
        self.must_reset = true;
    }

    pub(super) fn is_fin_acked(&self) -> bool {
        self.sender.fin.is_some_and(|fin| self.sender.acked > fin)
    }

    /// Returns whether it has sent its FIN and received the peer's: LAST-ACK or CLOSING.
    fn has_exchanged_fins(&self) -> bool {
        self.receiver.is_complete() && self.sender.fin.is_some_and(|fin| self.sender.highest > fin)
    }

    pub(super) fn on_reset(&mut self, reset: &Segment) {
        // A reset without a window comes from a machine that has forgotten the connection. If the
        // last acknowledgment was lost, Linux would repeat it from TIME-WAIT instead.
        let is_forgotten = reset.window_end == 0;
        if self.has_exchanged_fins() && (is_forgotten || self.sender.buffer.is_empty()) {
            self.state = State::Closed;
        } else {
            let is_close_wait = self.receiver.is_complete() && self.sender.fin.is_none();
            self.fail(if is_close_wait { EPIPE } else { ECONNRESET });
        }
    }

    /// Limits the time of an orphan in FIN-WAIT-2. The peer's probes do not extend it.
    pub(super) fn start_fin_timer(&mut self, now: Nanos, options: &Options) {
        if self.is_orphan && self.is_fin_acked() && !self.receiver.is_complete() && self.expires_at.is_none() {
            self.expires_at = options.fin_timeout.map(|timeout| now + timeout);
            self.must_reset |= self.expires_at.is_none();
        }
    }

    /// Returns how long an established connection may go without progress.
    pub(super) fn stall_timeout(&self) -> Nanos {
        match self.is_orphan {
            false => RETRANSMIT_TIMEOUT,
            true if self.sender.is_window_closed() => ORPHAN_PROBE_TIMEOUT,
            true => ORPHAN_RETRANSMIT_TIMEOUT,
        }
    }
}
