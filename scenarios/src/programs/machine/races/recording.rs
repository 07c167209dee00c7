//! The HTTP requests of a suite that write, each with its bytes and its statements.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Segment;
use crate::programs::machine::requests::http::Response;
use crate::programs::machine::traffic::{Login, statement};
use crate::runtime::races::{ANY_TABLE, Nth, Writer};

const MAX_WRITERS: usize = 1_000;
const MAX_REQUEST_BYTES: usize = 256 << 10;
const MAX_STATEMENTS: usize = 1_000;

/// The index of a node, and a port.
pub(super) type Server = (usize, u16);

/// A request as it can be sent again.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Request {
    pub(super) server: Server,
    pub(super) bytes: Vec<u8>,
    /// The status that the suite has got.
    pub(super) status: u16,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Database {
    pub(super) server: Server,
    pub(super) login: Login,
}

#[derive(Clone)]
pub(super) struct Exchange {
    pub(super) writer: Writer,
    pub(super) request: Request,
    /// See [`Races::position`](super::Races).
    pub(super) position: u64,
    /// That of its last write. Behind a connection pooler, it is the server itself.
    pub(super) database: Option<Database>,
    /// The number of requests in its bytes. Only a pipeline has several.
    requests: usize,
    /// The beginning of its response.
    response: Vec<u8>,
}

#[derive(Clone, Default)]
pub(in crate::programs) struct Recording {
    pub(super) exchanges: Vec<Exchange>,
    /// The number of writing requests that are pipelined, or beyond a limit.
    pub(in crate::programs) omitted: u64,
    /// The requests without a response, by the serial number of their connection.
    open: BTreeMap<u64, Exchange>,
    /// The number of requests of each kind after each test.
    counts: BTreeMap<(String, String), u64>,
}

impl Segment<'_> {
    fn server(&self) -> Server {
        (self.connection.server.index(), self.connection.flow.source_port())
    }
}

impl Recording {
    pub(in crate::programs) fn writers(&self) -> impl Iterator<Item = &Writer> {
        self.exchanges.iter().map(|exchange| &exchange.writer)
    }

    pub(super) fn on_http(&mut self, segment: &Segment<'_>, position: u64, after_test: &str) {
        if segment.is_from_server {
            return self.on_response(segment);
        }
        let exchange = self.open.entry(segment.serial).or_insert_with(|| Exchange {
            writer: Writer {
                after_test: after_test.to_owned(),
                name: Nth { kind: String::new(), nth: 0 },
                statements: Vec::new(),
            },
            request: Request { server: segment.server(), bytes: Vec::new(), status: 0 },
            position,
            database: None,
            requests: 0,
            response: Vec::new(),
        });
        if exchange.request.bytes.len() <= MAX_REQUEST_BYTES {
            exchange.request.bytes.extend(segment.data);
        }
        for (_, class) in &segment.messages.requests {
            let count = self.counts.entry((after_test.to_owned(), class.kind.clone())).or_default();
            *count += 1;
            exchange.writer.name = Nth { kind: class.kind.clone(), nth: *count };
            exchange.requests += 1;
        }
    }

    fn on_response(&mut self, segment: &Segment<'_>) {
        let Some(mut exchange) = self.open.remove(&segment.serial) else { return };
        exchange.response.extend(segment.data);
        let is_whole = exchange.requests == 1 && exchange.request.bytes.len() <= MAX_REQUEST_BYTES;
        match Response::parse(&exchange.response, "HEAD") {
            Ok(None) if exchange.response.len() <= MAX_REQUEST_BYTES => _ = self.open.insert(segment.serial, exchange),
            // A request that always fails has no serial behaviour to compare with.
            Ok(Some(Response { status: status @ ..500, .. })) if exchange.database.is_some() => {
                exchange.request.status = status;
                if is_whole && self.exchanges.len() < MAX_WRITERS {
                    let index = self.exchanges.partition_point(|earlier| earlier.position < exchange.position);
                    self.exchanges.insert(index, Exchange { response: Vec::new(), ..exchange });
                } else {
                    self.omitted += 1;
                }
            }
            _ => {}
        }
    }

    /// Adds statements to the requests in progress. One of a background job only costs a trial.
    pub(super) fn on_sql(&mut self, segment: &Segment<'_>) {
        for (request, class) in &segment.messages.requests {
            let Some(statement) = statement(request, class).filter(|_| !self.open.is_empty()) else { continue };
            for exchange in self.open.values_mut() {
                // Most functions only compute, and a `GET` that writes has other statements too.
                let may_call_writer = !exchange.request.bytes.starts_with(b"GET ");
                if statement.writes.iter().any(|table| table != ANY_TABLE || may_call_writer) {
                    exchange.database =
                        segment.conversation.login.clone().map(|login| Database { server: segment.server(), login });
                }
                if exchange.writer.statements.len() < MAX_STATEMENTS {
                    exchange.writer.statements.push(statement.clone());
                }
            }
        }
    }
}
