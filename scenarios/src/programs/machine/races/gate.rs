//! Watches the statements of a trial, and holds some of them at their sender.

use shaketable_guest::{Flow, Packet};
use shaketable_sim::id::NodeId;
use shaketable_sim::time::{Instant, Span};

use super::Segment;
use crate::programs::machine::io::Action;
use crate::programs::machine::traffic::statement;
use crate::runtime::races::Nth;

const MAX_LOGGED: usize = 2_000;

/// The most statements that are delayed after each request, so that it does not time out.
const MAX_DELAYED: u32 = 8;

/// The time of a statement, relative to the held one.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(in crate::programs) enum Phase {
    #[default]
    Before,
    During,
    /// It is the held one. The log has it at the time of its release.
    Held,
    After,
}

/// A statement that was sent while a request was in progress.
#[derive(Clone)]
pub(in crate::programs) struct Logged {
    pub(in crate::programs) connection: u64,
    id: u64,
    pub(in crate::programs) phase: Phase,
    pub(in crate::programs) kind: String,
    pub(in crate::programs) tables: Vec<String>,
    pub(in crate::programs) text: String,
    pub(in crate::programs) response: String,
    pub(in crate::programs) is_error: bool,
}

enum Release {
    OnRequest,
    /// The sender has yet to convert this to a time of its own clock.
    After(Span),
    At(Instant),
}

/// One direction of a connection whose packets wait.
struct Closed {
    sender: NodeId,
    flow: Flow,
    release: Release,
    sends: Vec<Action>,
}

#[derive(Default)]
pub(in crate::programs) struct Gate {
    /// The number of messages, and that of writing statements.
    pub(super) messages: u64,
    pub(super) writes: u64,
    pub(super) is_logging: bool,
    pub(super) log: Vec<Logged>,
    pub(super) phase: Phase,
    /// Its number counts down.
    pub(super) wanted: Option<Nth>,
    pub(super) delay: Option<Span>,
    pub(super) delayed: u32,
    closed: Vec<Closed>,
}

impl Gate {
    pub(super) fn observe(&mut self, segment: &Segment<'_>) {
        self.messages += 1;
        for (response, _) in &segment.messages.responses {
            if let Some(logged) =
                self.log.iter_mut().rfind(|one| (one.connection, one.id) == (segment.serial, response.id))
            {
                (logged.response, logged.is_error) = (response.text.clone(), response.is_error);
            }
        }
        for (request, class) in &segment.messages.requests {
            let Some(statement) = statement(request, class) else { continue };
            self.writes += u64::from(!statement.writes.is_empty());
            if !self.is_logging {
                continue;
            }
            self.wanted.iter_mut().filter(|wanted| wanted.kind == statement.kind).for_each(|wanted| wanted.nth -= 1);
            let is_held = self.wanted.take_if(|wanted| wanted.nth == 0).is_some();
            if is_held {
                self.phase = Phase::During;
                self.close(segment, Release::OnRequest);
            } else if let Some(delay) = self.delay.filter(|_| self.delayed < MAX_DELAYED) {
                self.delayed += 1;
                self.close(segment, Release::After(delay));
            }
            if self.log.len() < MAX_LOGGED {
                self.log.push(Logged {
                    connection: segment.serial,
                    id: request.id,
                    phase: if is_held { Phase::Held } else { self.phase },
                    kind: statement.kind,
                    tables: statement.reads.union(&statement.writes).cloned().collect(),
                    text: request.text.clone(),
                    response: String::new(),
                    is_error: false,
                });
            }
        }
    }

    /// Returns whether a statement that was sent during the hold still awaits its response.
    pub(super) fn has_unanswered(&self) -> bool {
        self.log.iter().any(|one| one.phase == Phase::During && one.response.is_empty())
    }

    fn close(&mut self, segment: &Segment<'_>, release: Release) {
        self.closed.push(Closed { sender: segment.connection.client, flow: segment.flow, release, sends: Vec::new() });
    }

    /// Returns the queue in which a packet must wait, if any.
    pub(in crate::programs) fn queue_of(&mut self, packet: &Packet) -> Option<&mut Vec<Action>> {
        let (flow, _) = Flow::of(packet)?;
        self.closed.iter_mut().find(|closed| closed.flow == flow).map(|closed| &mut closed.sends)
    }

    /// Releases the held statement. Returns its sender, which must run.
    pub(super) fn release(&mut self) -> Option<NodeId> {
        let closed = self.closed.iter_mut().find(|closed| matches!(closed.release, Release::OnRequest))?;
        (closed.release, self.phase) = (Release::After(Span::ZERO), Phase::After);
        if let Some(index) = self.log.iter().position(|logged| logged.phase == Phase::Held) {
            self.log[index..].rotate_left(1);
        }
        Some(closed.sender)
    }

    /// Sends the packets of a machine that are due. Returns when the next ones are.
    pub(in crate::programs) fn advance(
        &mut self,
        sender: NodeId,
        now: Instant,
        actions: &mut Vec<Action>,
    ) -> Option<Instant> {
        for closed in self.closed.iter_mut().filter(|closed| closed.sender == sender) {
            if let Release::After(delay) = closed.release {
                closed.release = Release::At(now + delay);
            }
        }
        let due = |closed: &Closed| match closed.release {
            Release::At(at) if closed.sender == sender => Some(at),
            _ => None,
        };
        actions.extend(
            self.closed
                .extract_if(.., |closed| due(closed).is_some_and(|at| at <= now))
                .flat_map(|closed| closed.sends),
        );
        self.closed.iter().filter_map(due).min()
    }
}
