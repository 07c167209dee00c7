//! The work that waits for a node's slow processor, and the admission of its requests.

use std::collections::VecDeque;

use crate::base::id::{NodeId, RequestId};
use crate::base::slab::Handle;
use crate::base::time::{Instant, Span};
use crate::node::flow::{Admission, Overload};

#[derive(Clone, Default)]
pub(super) struct Intake {
    /// The messages in the inbox that count as the backlogs of their senders, oldest first.
    messages: VecDeque<Unread>,
    /// When each request in the inbox has arrived.
    requests: VecDeque<Instant>,
    /// How long the request that has just left the inbox has waited.
    request_wait: Span,
    admission: Admission,
    /// The overload that the request that the node is handling has found.
    overload: Option<Overload>,
}

/// A message that waits for the processor.
#[derive(Clone, Copy)]
pub(super) struct Unread {
    pub(super) msg: Handle,
    pub(super) from: NodeId,
    pub(super) size: u64,
}

impl Intake {
    pub(super) fn add_message(&mut self, message: Unread) {
        self.messages.push_back(message);
    }

    pub(super) fn add_request(&mut self, now: Instant) {
        self.requests.push_back(now);
    }

    /// Returns `None` if the message has arrived before the processor became slow.
    pub(super) fn take_message(&mut self, msg: Handle) -> Option<Unread> {
        self.messages.pop_front_if(|first| first.msg == msg)
    }

    pub(super) fn take_request(&mut self, now: Instant) {
        self.request_wait = self.requests.pop_front().map_or(Span::ZERO, |at| now.since(at));
    }

    /// Forgets the contents of the inbox, and returns its messages.
    pub(super) fn take_all(&mut self) -> VecDeque<Unread> {
        self.requests.clear();
        std::mem::take(&mut self.messages)
    }

    /// Decides whether a request finds the node overloaded. `link_queue` is the time for which
    /// requests or responses wait for the node's link.
    pub(super) fn begin_request(&mut self, id: RequestId, has_backlog: bool, link_queue: Span, now: Instant) {
        let client_queue = link_queue.max(std::mem::take(&mut self.request_wait));
        self.overload = self.admission.on_request(id, has_backlog, client_queue, now);
    }

    #[inline]
    pub(super) fn end_request(&mut self) {
        self.overload = None;
    }

    #[inline]
    pub(super) fn overload(&self) -> Option<Overload> {
        self.overload
    }

    pub(super) fn on_response(&mut self, id: RequestId, is_result: bool) {
        self.admission.on_response(id, is_result);
    }
}
