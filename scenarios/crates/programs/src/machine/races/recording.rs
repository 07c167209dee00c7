//! The HTTP requests of a suite that use PostgreSQL, each with its bytes and its statements.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use shaketable_core::runtime::races::{ANY_TABLE, Nth, Writer};
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_verdicts::races::Status;

use super::{Segment, content};
use crate::machine::requests::http::{Extent, Response};
use crate::machine::traffic::{Login, statement};

/// The most requests that write, and the most that do not.
const MAX_REQUESTS: usize = 1_000;
const MAX_TOKENS: usize = 100_000;
const MAX_REQUEST_BYTES: usize = 256 << 10;
const MAX_STATEMENTS: usize = 1_000;

/// The index of a node, and a port.
pub(super) type Server = (usize, u16);

/// A request as it can be sent again.
#[derive(Clone)]
pub(super) struct Request {
    pub(super) server: Server,
    pub(super) bytes: Vec<u8>,
    /// The status that the suite has got.
    pub(super) status: Status,
    /// How long the suite has waited for the response.
    pub(super) duration: Span,
}

#[derive(Clone)]
pub(super) struct Database {
    pub(super) server: Server,
    pub(super) login: Login,
}

#[derive(Clone)]
pub(super) struct Exchange {
    pub(super) writer: Writer,
    pub(super) request: Request,
    /// That of its last write, or else of its last read. Behind a pooler, it is the server itself.
    pub(super) database: Option<Database>,
    /// The number of requests in its bytes. Only a pipeline has several.
    requests: usize,
    sent_at: Instant,
    /// The beginning of its response.
    response: Vec<u8>,
    /// The index of each statement without a result, by its connection and its id.
    awaited: BTreeMap<(u64, u64), usize>,
}

#[derive(Clone, Default)]
pub(crate) struct Recording {
    pub(super) exchanges: Vec<Exchange>,
    /// The number of requests that are pipelined, or beyond a limit.
    pub(crate) omitted: u64,
    /// The kinds and statuses of the requests that might write, but fail or send no statement.
    pub(crate) unusable: BTreeSet<(String, Status)>,
    pub(crate) has_encrypted_database: bool,
    /// The digest of each token, with the position of the request whose response had it first.
    origins: BTreeMap<u64, Option<u64>>,
    /// The requests without a complete response, by the serial number of their connection.
    open: BTreeMap<u64, Exchange>,
    /// The number of requests of each kind after each test.
    counts: BTreeMap<(String, String), u64>,
}

impl Segment<'_> {
    pub(super) fn server(&self) -> Server {
        (self.connection.server.index(), self.connection.flow.source_port())
    }
}

/// Returns the lines of an HTTP message before its body.
fn head(message: &[u8]) -> String {
    let end = message.windows(4).position(|bytes| bytes == b"\r\n\r\n").unwrap_or(message.len());
    String::from_utf8_lossy(&message[..end]).into_owned()
}

impl Request {
    /// Parses its response so far. A body that is invalid or too large counts as empty.
    pub(super) fn response(&self, bytes: &[u8]) -> Option<Response> {
        let method = if self.bytes.starts_with(b"HEAD ") { "HEAD" } else { "GET" };
        Response::parse(bytes, method).or_else(|_| Response::parse(bytes, "HEAD")).ok()?
    }

    /// Returns whether it has a header with the name in this line.
    fn has_header(&self, line: &str) -> bool {
        head(&self.bytes).lines().skip(1).any(|own| own.split(':').next() == line.split(':').next())
    }
}

impl Exchange {
    fn new(server: Server, position: u64, after_test: &str) -> Exchange {
        Exchange {
            writer: Writer { after_test: after_test.to_owned(), position, ..Writer::default() },
            request: Request { server, bytes: Vec::new(), status: Status::Unsent, duration: Span::ZERO },
            database: None,
            requests: 0,
            sent_at: Instant::ZERO,
            response: Vec::new(),
            awaited: BTreeMap::new(),
        }
    }

    fn is_answered(&self) -> bool {
        self.request.status != Status::Unsent
    }
}

impl Recording {
    pub(crate) fn writers(&self) -> impl Iterator<Item = &Writer> {
        self.exchanges.iter().map(|exchange| &exchange.writer)
    }

    /// Returns the recording at the end of the run.
    pub(crate) fn finished(&self) -> Recording {
        let mut recording = self.clone();
        recording.close_answered();
        Recording { origins: BTreeMap::new(), ..recording }
    }

    /// A body without a length ends with its connection, so it never counts as complete.
    fn close_answered(&mut self) {
        for (_, exchange) in Vec::from_iter(self.open.extract_if(.., |_, exchange| exchange.is_answered())) {
            self.close(exchange);
        }
    }

    fn number(&mut self, after_test: &str, kind: String) -> Nth {
        let count = self.counts.entry((after_test.to_owned(), kind.clone())).or_default();
        *count += 1;
        Nth { kind, nth: *count }
    }

    pub(super) fn on_http(&mut self, segment: &Segment<'_>, position: u64, after_test: &str) {
        if segment.is_from_server {
            return self.on_response(segment.serial, segment.data, segment.sent_at);
        }
        self.close_answered();
        let known = self.open.remove(&segment.serial);
        let mut exchange = known.unwrap_or_else(|| Exchange::new(segment.server(), position, after_test));
        exchange.sent_at = segment.sent_at;
        if exchange.request.bytes.len() <= MAX_REQUEST_BYTES {
            exchange.request.bytes.extend(segment.data);
        }
        for (_, class) in &segment.messages.requests {
            exchange.writer.on_route = self.number(after_test, class.kind.clone());
            exchange.requests += 1;
        }
        self.open.insert(segment.serial, exchange);
    }

    fn on_response(&mut self, connection: u64, data: &[u8], now: Instant) {
        let Some(mut exchange) = self.open.remove(&connection) else { return };
        exchange.response.extend(data);
        exchange.request.duration = now.max(exchange.sent_at).since(exchange.sent_at);
        let response = exchange.request.response(&exchange.response);
        exchange.request.status = response.as_ref().map_or(Status::Unsent, |response| Status::Code(response.status));
        let is_partial = match response {
            Some(response) => response.extent != Extent::Complete,
            None => Response::parse(&exchange.response, "HEAD").is_ok(),
        };
        if is_partial && exchange.response.len() <= MAX_REQUEST_BYTES {
            self.open.insert(connection, exchange);
        } else {
            self.close(exchange);
        }
    }

    /// Keeps an exchange if it can be paired, and notes it otherwise.
    fn close(&mut self, mut exchange: Exchange) {
        let (bytes, Exchange { writer, request, .. }) = (take(&mut exchange.response), &mut exchange);
        let Some(response) = request.response(&bytes) else { return };
        let sent = [head(&request.bytes), content::request_body(&request.bytes)];
        let received = [head(&bytes), content::body(&response)];
        request.status = content::status(response.status, &received[1]);
        (writer.status, writer.needs) = (request.status, self.needs(&sent));
        self.note_tokens(&sent, None);
        self.note_tokens(&received, Some(writer.position));

        let operation = content::operation(&sent[1]);
        writer.name = match &operation {
            Some(operation) => self.number(&writer.after_test, format!("{} {}", writer.on_route.kind, operation.name)),
            None => writer.on_route.clone(),
        };
        let is_safe = ["GET ", "HEAD ", "OPTIONS "].iter().any(|method| sent[0].starts_with(method))
            || operation.is_some_and(|operation| operation.is_query);
        let Exchange { writer, request, database, requests, .. } = &exchange;
        if !writer.has_written && (is_safe || *requests == 0) {
            return;
        }
        let is_full = self.writers().filter(|other| other.has_written == writer.has_written).count() == MAX_REQUESTS;
        // A request that always fails has no serial behaviour to compare with.
        if database.is_none() || response.status >= 500 {
            self.unusable.insert((writer.name.kind.clone(), request.status));
        } else if is_full || *requests != 1 || request.bytes.len() > MAX_REQUEST_BYTES {
            self.omitted += 1;
        } else {
            let index = self.exchanges.partition_point(|earlier| earlier.writer.position < writer.position);
            self.exchanges.insert(index, exchange);
        }
    }

    fn note_tokens(&mut self, message: &[String; 2], origin: Option<u64>) {
        for token in message.iter().flat_map(|part| content::tokens(part)).take(MAX_TOKENS - self.origins.len()) {
            self.origins.entry(digest_of(&token)).or_insert(origin);
        }
    }

    /// Returns the positions of the requests from whose responses a request has taken a token. A
    /// header that both have does not count, because some servers renew a cookie in each response.
    fn needs(&self, [head, body]: &[String; 2]) -> BTreeSet<u64> {
        let mut positions = BTreeSet::new();
        for part in head.lines().chain([body.as_str()]) {
            let origins = content::tokens(part).filter_map(|token| *self.origins.get(&digest_of(&token))?);
            let sources = origins.filter_map(|origin| self.exchanges.iter().rfind(|it| it.writer.position == origin));
            positions.extend(sources.filter(|it| !it.request.has_header(part)).map(|it| it.writer.position));
        }
        positions
    }

    /// Adds statements to the requests in progress. One of a background job only costs a trial.
    pub(super) fn on_sql(&mut self, segment: &Segment<'_>) {
        for (response, _) in &segment.messages.responses {
            let has_no_rows = response.sql.tags.last().is_some_and(|tag| tag.ends_with(" 0"));
            for exchange in self.open.values_mut() {
                let index = exchange.awaited.remove(&(segment.serial, response.id));
                exchange.writer.without_rows.extend(index.filter(|_| has_no_rows));
            }
        }
        for (request, class) in &segment.messages.requests {
            let Some(statement) = statement(request, class).filter(|_| !self.open.is_empty()) else { continue };
            for exchange in self.open.values_mut().filter(|exchange| !exchange.is_answered()) {
                // Most functions only compute, and a `GET` that writes has other statements too.
                let may_call_writer = !exchange.request.bytes.starts_with(b"GET ");
                let writes = statement.writes.iter().any(|table| table != ANY_TABLE || may_call_writer);
                if writes || !exchange.writer.has_written {
                    exchange.database =
                        segment.conversation.login.clone().map(|login| Database { server: segment.server(), login });
                }
                exchange.writer.has_written |= writes;
                if exchange.writer.statements.len() < MAX_STATEMENTS {
                    exchange.awaited.insert((segment.serial, request.id), exchange.writer.statements.len());
                    exchange.writer.statements.push(statement.clone());
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Records requests that only read. Each response arrives byte by byte, and has no length.
    fn record(exchanges: &[(&str, &str)]) -> Recording {
        let mut recording = Recording::default();
        for (position, (request, response)) in (0..).zip(exchanges) {
            let expand = |text: &str| text.replace('|', "\r\n").replace("ID", "3f2b8c1e9a4d").into_bytes();
            let login = Login { user: String::new(), database: String::new() };
            let database = Some(Database { server: (0, 0), login });
            let mut exchange = Exchange { database, requests: 1, ..Exchange::new((0, 0), position, "") };
            exchange.request.bytes = expand(request);
            exchange.writer.on_route = recording.number("", "POST /".to_owned());
            recording.open.insert(position, exchange);
            for byte in expand(&format!("HTTP/1.0 {response}")).chunks(1) {
                recording.on_response(position, byte, Instant::ZERO);
            }
        }
        recording.finished()
    }

    #[test]
    fn an_operation_keeps_its_number_on_its_route() {
        let recording = record(&[
            (r#"POST /||{"query": "{me}"}"#, "200 -||"),
            (r#"POST /||{"query": "mutation {tag}"}"#, "500 -||"),
            (r#"POST /||{"query": "mutation {pay}"}"#, r#"200 -||{"errors": [1]}"#),
        ]);
        let kept = recording.writers().map(|it| (it.name.kind.as_str(), it.name.nth, it.on_route.nth, it.status));
        assert_eq!(Vec::from_iter(kept), [("POST / pay", 1, 3, Status::ErrorInBody(200))]);
        assert_eq!(recording.unusable, [("POST / tag".to_owned(), Status::Code(500))].into());
    }

    #[test]
    fn a_request_needs_the_response_that_had_its_token_first() {
        for (page, first, response, second, is_needed) in [
            ("", "POST /||", "200 -||ID", "POST /ID||", true),
            ("", "POST /||", "303 -|Location: /ID||", "POST /||team=ID", true),
            ("", "POST /||", "200 -||ID", "POST /|Authorization: ID||", true),
            ("", "POST /||ID", "200 -||ID", "POST /ID||", false),
            ("ID", "POST /||", "200 -||ID", "POST /ID||", false),
            ("", "POST /|Cookie: s=1||", "200 -|Set-Cookie: s=ID||", "POST /|Cookie: s=ID||", false),
        ] {
            let recording = record(&[("GET /||", &format!("200 -||{page}")), (first, response), (second, "200 -||")]);
            assert_eq!(recording.exchanges[1].writer.needs.contains(&1), is_needed, "{first} {second}");
        }
    }
}
