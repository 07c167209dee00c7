//! Records the HTTP requests of a suite, and sends two of them again at once.
//!
//! A trial repeats the recorded run until the suite is about to send the first request. The test
//! machine then stands still while a `driver` follows its `script`. A `gate` watches and holds the
//! application's statements, and a `dump` reads the tables with one of the `accounts`.

mod accounts;
mod content;
mod driver;
mod dump;
mod gate;
mod recording;
mod script;

use shaketable_guest::Flow;
use shaketable_sim::base::time::Instant;

use super::config::Config;
use super::faults::Connection;
use super::traffic::{Conversation, Messages};

pub(super) use driver::Driver;
pub(crate) use driver::{Obstacle, Trial};
pub(crate) use gate::{Logged, Phase};
pub(crate) use recording::Recording;
pub(crate) use script::Script;

/// New data on a connection between two machines.
pub(super) struct Segment<'a> {
    pub(super) connection: Connection,
    pub(super) serial: u64,
    pub(super) flow: Flow,
    pub(super) is_from_server: bool,
    pub(super) data: &'a [u8],
    pub(super) conversation: &'a Conversation,
    pub(super) messages: &'a Messages,
    /// By the monotonic clock of the sender's node. Without clock faults, those of all nodes agree.
    pub(super) sent_at: Instant,
}

#[derive(Default)]
pub(crate) struct Races {
    /// The number of segments with data that the suite has sent.
    position: u64,
    pub(super) recording: Recording,
    pub(super) driver: Option<Driver>,
}

impl Races {
    /// Returns whether the segment begins the trial, and so must be withheld. `after_test` is
    /// `None` until a suite has started.
    pub(super) fn observe(&mut self, segment: &Segment<'_>, after_test: Option<&str>, config: &Config) -> bool {
        // PostgreSQL accepts TLS with this one byte. Pools connect before the suite starts.
        self.recording.has_encrypted_database |=
            segment.data == b"S" && segment.messages.responses.iter().any(|(_, class)| class.kind == "SSLREQUEST");
        let Some(after_test) = after_test else { return false };
        let is_of_suite = config.is_client(segment.connection.client);
        let is_sent_by_suite = is_of_suite && !segment.is_from_server;
        self.position += u64::from(is_sent_by_suite);
        match (&mut self.driver, &config.race, segment.conversation.protocol()) {
            (Some(driver), _, Some("PostgreSQL")) if !is_of_suite => driver.gate.observe(segment),
            (None, Some(script), _) if is_sent_by_suite && self.position == script.position => {
                self.driver = Some(Driver::new(script, segment.data));
                return true;
            }
            _ if !config.records_requests => {}
            (.., Some("HTTP/1")) if is_of_suite => self.recording.on_http(segment, self.position, after_test),
            (.., Some("PostgreSQL")) if !is_of_suite => self.recording.on_sql(segment),
            _ => {}
        }
        false
    }

    /// Returns the driver, while the test machine stands still.
    pub(super) fn active(&mut self) -> Option<&mut Driver> {
        self.driver.as_mut().filter(|driver| driver.result.is_none())
    }
}
