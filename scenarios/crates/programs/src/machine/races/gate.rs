//! Watches the statements of a trial, and holds some of them at their sender.

use std::collections::BTreeSet;

use shaketable_core::runtime::races::{Nth, Statement, overlap};
use shaketable_guest::{Flow, Packet};
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};

use super::Segment;
use super::recording::Server;
use crate::decoders::live::{Decoded, names_credential};
use crate::machine::io::Action;
use crate::machine::traffic::{statement, without_literals};

const MAX_LOGGED: usize = 2_000;

/// The most statements that are delayed after each request, so that it does not time out.
const MAX_DELAYED: u32 = 8;

/// The time of a statement, relative to the held one.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Phase {
    #[default]
    Before,
    During,
    /// It is the held one. The log has it at the time of its release.
    Held,
    After,
}

/// A statement that was sent while a request was in progress.
#[derive(Clone, Default)]
pub(crate) struct Logged {
    pub(crate) connection: u64,
    server: Server,
    pub(crate) phase: Phase,
    pub(crate) statement: Statement,
    request: Decoded,
    response: Option<Decoded>,
    /// The length of the log when the response was sent.
    answered_at: usize,
    /// Whether it had no response yet when the held statement was released.
    was_blocked: bool,
}

impl Logged {
    pub(crate) fn is_error(&self) -> bool {
        self.response.as_ref().is_some_and(|response| response.is_error)
    }

    /// Returns the whole statement. If it names a credential, any of its literals may be one.
    pub(crate) fn text(&self, mask: &dyn Fn(&mut String)) -> String {
        let mut sql = self.request.sql.clone();
        mask(&mut sql.statement);
        if names_credential(&sql.statement) {
            sql.statement = without_literals(&sql.statement, "'***'");
        }
        sql.whole_statement()
    }

    /// Returns its result, unless that is missing or may show a credential.
    pub(crate) fn result(&self) -> Option<String> {
        let Decoded { text, sql, is_error, .. } = self.response.as_ref()?;
        match (sql.tags.last(), sql.whole_row()) {
            // An alias may hide the name of the column.
            (tag, _) if !is_error && names_credential(&self.request.sql.statement) => tag.cloned(),
            (Some(tag), Some(row)) => Some(format!("{tag}: {row}")),
            _ => Some(text.clone()),
        }
    }
}

/// Identifies the repetitions of a statement, such as those of a poller.
fn shape(request: &Decoded) -> u64 {
    digest_of(&without_literals(&request.sql.statement, "").replace(|letter: char| letter.is_ascii_digit(), ""))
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
pub(crate) struct Gate {
    /// The number of messages, and that of writing statements.
    pub(super) messages: u64,
    pub(super) writes: u64,
    /// The shapes of the statements outside the requests, and whether any of them writes.
    idle: BTreeSet<u64>,
    pub(super) has_idle_writes: bool,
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
        let length = self.log.len();
        for (response, _) in &segment.messages.responses {
            if let Some(logged) =
                self.log.iter_mut().rfind(|one| (one.connection, one.request.id) == (segment.serial, response.id))
            {
                (logged.response, logged.answered_at) = (Some(response.clone()), length);
            }
        }
        for (request, class) in &segment.messages.requests {
            let Some(statement) = statement(request, class) else { continue };
            self.writes += u64::from(!statement.writes.is_empty());
            if !self.is_logging {
                self.has_idle_writes |= !statement.writes.is_empty();
                self.idle.insert(shape(request));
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
                    server: segment.server(),
                    phase: if is_held { Phase::Held } else { self.phase },
                    statement,
                    request: request.clone(),
                    ..Logged::default()
                });
            }
        }
    }

    /// Returns whether a statement that was sent during the hold still awaits its response.
    pub(super) fn has_unanswered(&self) -> bool {
        self.log.iter().any(|one| one.phase == Phase::During && one.response.is_none())
    }

    pub(super) fn has_held_read(&self) -> bool {
        let held = self.log.iter().find(|one| one.phase == Phase::Held);
        held.is_some_and(|one| one.statement.writes.is_empty() && !one.statement.reads.is_empty())
    }

    /// Returns whether both requests were at the database together. Nothing links a statement to
    /// its request, so only those count that wait for a lock or use a written table, and that the
    /// application does not send while it is idle.
    pub(super) fn has_overlap(&self, database: Server) -> bool {
        let own =
            Vec::from_iter(self.log.iter().enumerate().filter(|(_, it)| !self.idle.contains(&shape(&it.request))));
        let written = BTreeSet::from_iter(self.log.iter().flat_map(|one| &one.statement.writes).cloned());
        let conflicts = |one: &Logged| !one.statement.writes.is_empty() || overlap(&one.statement.reads, &written);
        if let Some(held) = self.log.iter().find(|one| one.phase == Phase::Held) {
            // A statement behind the held one on its connection has not left the application.
            let mut others = own.iter().filter(|(_, it)| it.phase == Phase::During && it.connection != held.connection);
            return others.any(|(_, one)| one.was_blocked || conflicts(one));
        }
        // A pooler repeats each statement on a connection of its own.
        let own = Vec::from_iter(own.into_iter().filter(|(_, one)| one.server == database && conflicts(one)));
        own.iter().zip(own.iter().skip(1)).any(|((_, one), (index, next))| {
            let continues = || own.iter().any(|(later, it)| later > index && it.connection == one.connection);
            one.connection != next.connection && (one.answered_at > *index || continues())
        })
    }

    fn close(&mut self, segment: &Segment<'_>, release: Release) {
        self.closed.push(Closed { sender: segment.connection.client, flow: segment.flow, release, sends: Vec::new() });
    }

    /// Returns the queue in which a packet must wait, if any.
    pub(crate) fn queue_of(&mut self, packet: &Packet) -> Option<&mut Vec<Action>> {
        let (flow, _) = Flow::of(packet)?;
        self.closed.iter_mut().find(|closed| closed.flow == flow).map(|closed| &mut closed.sends)
    }

    /// Releases the held statement. Returns its sender, which must run.
    pub(super) fn release(&mut self) -> Option<NodeId> {
        let closed = self.closed.iter_mut().find(|closed| matches!(closed.release, Release::OnRequest))?;
        (closed.release, self.phase) = (Release::After(Span::ZERO), Phase::After);
        self.log.iter_mut().for_each(|logged| logged.was_blocked = logged.response.is_none());
        if let Some(index) = self.log.iter().position(|logged| logged.phase == Phase::Held) {
            self.log[index..].rotate_left(1);
        }
        Some(closed.sender)
    }

    /// Sends the packets of a machine that are due. Returns when the next ones are.
    pub(crate) fn advance(&mut self, sender: NodeId, now: Instant, actions: &mut Vec<Action>) -> Option<Instant> {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decoders::live::LiveDecoder;
    use crate::testing::statements::statement_of;

    /// Each word has a connection, a [`statement_of`], and flags: `+` during the hold, `!`
    /// held, and `?` blocked. The application polls with `p`.
    fn has_overlap(log: &str) -> bool {
        let logged = |word: &str| {
            let mut one = Logged { connection: word.as_bytes()[0].into(), ..Logged::default() };
            one.statement = statement_of(word.as_bytes()[1].into());
            one.request.sql.statement.clone_from(&one.statement.kind);
            (one.was_blocked, one.answered_at) = if word.ends_with('?') { (true, usize::MAX) } else { (false, 0) };
            one.phase = match word.as_bytes().get(2) {
                Some(b'+') => Phase::During,
                Some(b'!') => Phase::Held,
                _ => Phase::Before,
            };
            one
        };
        let idle = [shape(&logged("0p").request)].into();
        Gate { log: log.split(' ').map(logged).collect(), idle, ..Gate::default() }.has_overlap((0, 0))
    }

    #[test]
    fn only_the_other_request_at_the_same_data_is_an_overlap() {
        for log in ["1a 2a+ 1A!", "1a 2.+? 1A!", "1a 2a 1A 2A", "1A? 2A"] {
            assert!(has_overlap(log), "{log}");
        }
        for log in ["1a 1A! 2a 2A", "1a 2s+ 1A! 2A", "1a 1a+? 1A!", "3p+ 1P! 2P", "1a 1A 2a 2A"] {
            assert!(!has_overlap(log), "{log}");
        }
    }

    #[test]
    fn a_statement_is_shown_whole_but_without_credentials() {
        let frame =
            |kind: u8, body: &str| [&[kind][..], &(body.len() as u32 + 4).to_be_bytes(), body.as_bytes()].concat();
        let (long, rest) = ("x".repeat(100), "\0".repeat(19));
        let shown = |sql: &str| {
            let mut decoder = LiveDecoder::default();
            let bind = frame(b'B', &format!("\0\0\0\0\0\x01\0\0\0\x64{long}\0\0"));
            let sent = [frame(b'P', &format!("\0{sql}\0\0\0")), bind, frame(b'E', "\0\0\0\0\0")];
            let request = decoder.requests(0, &sent.concat()).completed.remove(0);
            let row = frame(b'D', &format!("\0\x02\0\0\0\x64{long}\0\0\0\x01s"));
            let received = [frame(b'T', &format!("\0\x02note{rest}password{rest}")), row, frame(b'C', "SELECT 1\0")];
            let response = decoder.responses(0, &received.concat()).completed.pop();
            let logged = Logged { request, response, ..Logged::default() };
            format!("{} → {}", logged.text(&|_| {}), logged.result().unwrap())
        };
        let sql = format!("SELECT * FROM t WHERE '{}' = $1", long.repeat(15));
        assert_eq!(shown(&sql), format!("{sql} with {long} → SELECT 1: note = {long}, password = ***"));
        assert_eq!(shown("SELECT token IN ('a', $1)"), "SELECT token IN ('***', $1) with *** → SELECT 1");
    }
}
