//! Follows a script on the test machine: sends its requests, and orders its dumps.

use std::collections::BTreeSet;
use std::mem::take;
use std::net::SocketAddrV4;
use std::rc::Weak;
use std::sync::Arc;

use shaketable_guest::{ExitStatus, Job, Packet, TcpClient};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::node::hosted::HostedEvent;
use shaketable_verdicts::races::{Execution, Keys, Overlap, State, Status};

use super::accounts::Accounts;
use super::content;
use super::dump::{self, Dump};
use super::gate::{Gate, Logged, Phase};
use super::script::{Script, Step};
use crate::machine::config::Config;
use crate::machine::host::{Host, Hosts};
use crate::machine::io::{Action, Io};
use crate::machine::requests::http::{Extent, Response};

/// Background work has ended after this time without a write. Queues are often polled every 2 s.
const QUIET: Span = Span::millis(2_200);

/// A request is blocked after this time without a message to or from the database.
const BLOCKED: Span = Span::millis(400);

/// Neither wait lasts longer than this many of its periods, because a job may never be quiet.
const MAX_PERIODS: u64 = 3;

/// A longer hold could make a correct server fail with one of its own timeouts.
const MAX_HOLD: Span = Span::secs(10);

/// A request that fails this much later than it usually ends has waited for something.
const MIN_TIMEOUT: Span = Span::millis(50);

/// A forced handoff lasts as long as the waiting request usually does, and this much longer, which
/// covers CPython's switch interval of 5 ms.
const HANDOFF_MARGIN: Span = Span::millis(15);

/// An interpreter needs several handoffs for one lock, and unrelated threads use up others.
const MAX_HANDOFFS: u64 = 128;

/// The time for a response or a dump.
const TIMEOUT: Span = Span::secs(60);

/// The interval at which the driver looks at the other machines.
const POLL: Span = Span::millis(25);

/// What a complete script has observed.
#[derive(Clone)]
pub(crate) struct Trial {
    pub(crate) execution: Execution,
    pub(crate) statements: Vec<Logged>,
    pub(crate) has_held: bool,
    /// Whether the other request has ended while the statement was held.
    pub(crate) has_overtaken: bool,
    pub(crate) overlap: Overlap,
    /// Each `TABLE.COLUMN` of the database.
    pub(crate) columns: BTreeSet<String>,
    /// The tables that no available account may read.
    pub(crate) unreadable: BTreeSet<String>,
    pub(crate) keys: Keys,
    /// The status of the first request in the suite.
    pub(crate) recorded: Status,
}

/// Why a script has not completed.
#[derive(Clone)]
pub(crate) struct Obstacle {
    pub(crate) reason: String,
    /// Whether it precedes the requests, so that every trial will meet it.
    pub(crate) is_general: bool,
}

struct Client {
    index: usize,
    tcp: TcpClient,
    received: Vec<u8>,
    is_open: bool,
}

/// A command on the machine of the database.
enum Query {
    Due(String),
    Running(Job, Dump),
    Ended(Result<Dump, String>),
}

pub(crate) struct Driver {
    script: Arc<Script>,
    /// The index of the present step, and when it has begun.
    step: usize,
    since: Option<Instant>,
    /// The last value of the counter that the step watches, and when it has changed.
    activity: Option<(u64, Instant)>,
    pub(crate) gate: Gate,
    clients: Vec<Client>,
    statuses: [Status; 2],
    has_overtaken: bool,
    /// Whether the hold has ended before the other request was due at the database.
    is_cut_short: bool,
    /// Whether the other request has waited during the hold, and then failed.
    has_timed_out: bool,
    has_forced_handoffs: bool,
    query: Option<Query>,
    accounts: Accounts,
    /// Whether the last command could not connect or log in.
    is_login_refused: bool,
    base: Option<Dump>,
    states: Vec<State>,
    pub(crate) result: Option<Result<Trial, Obstacle>>,
}

fn wake(machine: NodeId) -> Action {
    Action::Program(HostedEvent::Wake(machine))
}

impl Driver {
    /// `withheld` is the data that the suite was about to send.
    pub(super) fn new(script: &Arc<Script>, withheld: &[u8]) -> Driver {
        let is_recorded = script.requests.iter().any(|request| request.bytes.starts_with(withheld));
        let reason = "the suite has not repeated its requests".to_owned();
        Driver {
            script: Arc::clone(script),
            step: 0,
            since: None,
            activity: None,
            gate: Gate::default(),
            clients: Vec::new(),
            statuses: Default::default(),
            has_overtaken: false,
            is_cut_short: false,
            has_timed_out: false,
            has_forced_handoffs: false,
            query: None,
            accounts: Accounts::default(),
            is_login_refused: false,
            base: None,
            states: Vec::new(),
            result: (!is_recorded).then_some(Err(Obstacle { reason, is_general: false })),
        }
    }

    fn database(&self) -> NodeId {
        NodeId::at(self.script.database.server.0)
    }

    pub(crate) fn receive(&mut self, packet: &Packet, now: Instant) {
        self.clients.iter_mut().for_each(|client| _ = client.tcp.receive(packet, now));
    }

    /// Starts the command that is due on a machine.
    pub(crate) fn start_query(&mut self, host: &Host) {
        if let Some(Query::Due(sql)) = self.query.as_ref().filter(|_| host.node == self.database()) {
            let command = dump::command(&self.script.database, self.accounts.owner.as_deref(), sql, &host.config);
            let job = host.machine.borrow_mut().spawn_job(&command);
            self.query =
                Some(job.map_or_else(
                    |error| Query::Ended(Err(error.to_string())),
                    |job| Query::Running(job, Dump::default()),
                ));
        }
    }

    pub(crate) fn owns(&self, machine: NodeId, job: Job) -> bool {
        machine == self.database() && matches!(self.query, Some(Query::Running(own, _)) if own == job)
    }

    pub(crate) fn on_line(&mut self, line: String) {
        if let Some(Query::Running(_, dump)) = &mut self.query {
            dump.add(line);
        }
    }

    pub(crate) fn on_exit(&mut self, status: ExitStatus) {
        if let Some(Query::Running(_, dump)) = self.query.take() {
            self.is_login_refused = status == dump::NO_CONNECTION;
            self.query = Some(Query::Ended(dump.finish(status)));
        }
    }

    /// Takes all steps that are possible now. Returns the packets to send, and its next time.
    pub(crate) fn advance(
        &mut self,
        now: Instant,
        (config, hosts): (&Config, &Hosts),
        io: &mut Io<'_>,
    ) -> (Vec<Packet>, Instant) {
        self.read_responses(io);
        let script = Arc::clone(&self.script);
        while self.result.is_none() {
            let Some(step) = script.steps.get(self.step) else {
                self.result = Some(Ok(self.trial()));
                break;
            };
            match self.perform(step, now, (config, hosts), io) {
                Ok(true) => (self.step, self.since, self.activity) = (self.step + 1, None, None),
                Ok(false) => break,
                Err(why) => {
                    let reason = format!("the tables of {} cannot be read: {why}", config.name(self.database()));
                    self.result = Some(Err(Obstacle { reason, is_general: self.base.is_none() }));
                }
            }
        }
        let mut packets = Vec::new();
        self.clients.iter_mut().for_each(|client| client.tcp.transmit(now, &mut packets));
        let is_waiting = matches!(script.steps.get(self.step), Some(Step::Wait(_) | Step::Settle));
        let poll = now + if is_waiting { POLL.times(8) } else { POLL };
        (packets, self.clients.iter().filter_map(|client| client.tcp.deadline()).fold(poll, Instant::min))
    }

    fn read_responses(&mut self, io: &mut Io<'_>) {
        for client in self.clients.iter_mut().filter(|client| client.is_open) {
            let has_ended = client.tcp.read(&mut client.received).is_some();
            let method = if self.script.requests[client.index].bytes.starts_with(b"HEAD ") { "HEAD" } else { "GET" };
            let is_partial = |response: Option<Response>| response.is_none_or(|it| it.extent != Extent::Complete);
            if let Ok(Some(Response { status, .. })) = Response::parse(&client.received, "HEAD") {
                self.statuses[client.index] = Status::Code(status);
            }
            if has_ended || !Response::parse(&client.received, method).is_ok_and(is_partial) {
                if let Some(response) = self.script.requests[client.index].response(&client.received) {
                    self.statuses[client.index] = content::status(response.status, &content::body(&response));
                }
                client.is_open = false;
                client.tcp.close();
                io.actions.push(Action::Log(format!("(request {} of the pair has ended)", client.index + 1)));
            }
        }
    }

    fn is_open(&self, index: usize) -> bool {
        self.clients.iter().any(|client| client.index == index && client.is_open)
    }

    /// Returns whether a counter has kept its value for a period.
    fn is_quiet(&mut self, counter: u64, period: Span, now: Instant) -> bool {
        let (_, changed) =
            *self.activity.insert(self.activity.filter(|(last, _)| *last == counter).unwrap_or((counter, now)));
        now.since(changed) >= period || self.since.is_some_and(|since| now.since(since) >= period.times(MAX_PERIODS))
    }

    /// Returns whether the step is complete.
    fn perform(
        &mut self,
        step: &Step,
        now: Instant,
        (config, hosts): (&Config, &Hosts),
        io: &mut Io<'_>,
    ) -> Result<bool, String> {
        let elapsed = now.since(*self.since.get_or_insert(now));
        let servers = || {
            Vec::from_iter(
                hosts.borrow().values().filter_map(Weak::upgrade).filter(|host| !config.is_client(host.node)),
            )
        };
        match *step {
            Step::Settle => return Ok(self.is_quiet(self.gate.writes, QUIET, now)),
            Step::Wait(span) => return Ok(elapsed >= span),
            Step::Snapshot => servers().iter().for_each(|host| host.machine.borrow_mut().mark_prepared()),
            Step::Reseed => {
                servers().iter().for_each(|host| host.machine.borrow_mut().branch(Seed(io.rng.next()).stream("race")))
            }
            Step::AdvanceSequences => return Ok(self.run_query(dump::ADVANCE_SEQUENCES, elapsed, io)?.is_some()),
            Step::Dump => return self.dump(config, elapsed, io),
            Step::DelayStatements(delay) => self.gate.delay = Some(delay),
            Step::Hold(ref statement) => self.gate.wanted = Some(statement.clone()),
            Step::Send(index) => self.send(index, config, io),
            Step::AwaitHold(index) if self.gate.wanted.is_some() && self.is_open(index) && elapsed < TIMEOUT => {
                return Ok(false);
            }
            Step::AwaitHold(_) => self.gate.wanted = None,
            Step::ReleaseAfter(index) => {
                if !self.ends_hold(index, now, elapsed) {
                    return Ok(false);
                }
                self.release(index, hosts, io);
            }
            Step::AwaitResponses if (self.is_open(0) || self.is_open(1)) && elapsed < TIMEOUT => return Ok(false),
            Step::AwaitResponses => self.gate.is_logging = false,
        }
        Ok(true)
    }

    /// Returns whether the request at this index has ended, or waits for the held one. Neither a
    /// slow query nor a slow call to another service may count as such a wait.
    fn ends_hold(&mut self, index: usize, now: Instant, elapsed: Span) -> bool {
        let usual = self.script.requests[index].duration;
        let least = if self.gate.has_unanswered() { BLOCKED } else { BLOCKED.times(MAX_PERIODS) };
        let patience = usual.times(MAX_PERIODS).max(least);
        self.has_overtaken = !self.is_open(index);
        self.is_cut_short = !self.has_overtaken && patience > MAX_HOLD;
        self.has_timed_out = self.has_overtaken && self.statuses[index].is_error() && elapsed >= usual + MIN_TIMEOUT;
        (self.is_quiet(self.gate.messages, BLOCKED, now) && elapsed >= patience.min(MAX_HOLD)) || self.has_overtaken
    }

    /// Releases the held statement. After a read, a request that waits for a lock of the
    /// application must get it as soon as it is free. An unfair lock would return to the held
    /// request, so a lock around each statement would look like one around all of them.
    fn release(&mut self, other: usize, hosts: &Hosts, io: &mut Io<'_>) {
        let Some(sender) = self.gate.release() else { return };
        io.actions.extend([Action::Log("(the held statement is released)".to_owned()), wake(sender)]);
        if self.gate.has_held_read()
            && !self.has_overtaken
            && !self.gate.has_overlap(self.script.database.server)
            && let Some(host) = hosts.borrow().get(&sender).and_then(Weak::upgrade)
        {
            let stall = self.script.requests[other].duration + HANDOFF_MARGIN;
            let count = MAX_HANDOFFS.min(MAX_HOLD.as_nanos() / stall.as_nanos());
            host.machine.borrow_mut().force_handoffs(count as u32, stall);
            self.has_forced_handoffs = true;
        }
    }

    fn send(&mut self, index: usize, config: &Config, io: &mut Io<'_>) {
        let (request, address) =
            (&self.script.requests[index], |machine| config.program.address(machine, config.nodes));
        let server = SocketAddrV4::new(address(request.server.0), request.server.1);
        let mut tcp = TcpClient::new(address(config.nodes), index as u32, server);
        tcp.write(&request.bytes);
        self.clients.push(Client { index, tcp, received: Vec::new(), is_open: true });
        (self.statuses[index], self.gate.is_logging, self.gate.delayed) = (Status::Unanswered, true, 0);
        io.actions.push(Action::Log(format!("(request {} of the pair is sent)", index + 1)));
    }

    /// Returns whether the tables have been read.
    fn dump(&mut self, config: &Config, elapsed: Span, io: &mut Io<'_>) -> Result<bool, String> {
        let sql = dump::query(self.base.is_none());
        let Some(result) = self.run_query(&sql, elapsed, io).transpose() else { return Ok(false) };
        if let Some(base) = &self.base {
            self.states.push(State { statuses: self.statuses, changes: result?.since(base)? });
            return Ok(true);
        }
        let guesses = self.is_login_refused.then(|| dump::likely_owners(&self.script.database, config));
        self.base = self.accounts.choose(result, guesses.unwrap_or_default()).transpose()?;
        Ok(self.base.is_some())
    }

    /// Returns the output of some SQL, once it has ended.
    fn run_query(&mut self, sql: &str, elapsed: Span, io: &mut Io<'_>) -> Result<Option<Dump>, String> {
        self.query = match self.query.take() {
            Some(Query::Ended(result)) => return result.map(Some),
            Some(_) if elapsed >= TIMEOUT => return Err(format!("`psql` has not ended within {TIMEOUT}")),
            Some(query) => Some(query),
            None => {
                io.actions.push(wake(self.database()));
                Some(Query::Due(sql.to_owned()))
            }
        };
        Ok(None)
    }

    fn trial(&mut self) -> Trial {
        let inputs = self.script.requests.iter().map(|request| String::from_utf8_lossy(&request.bytes)).collect();
        let Dump { columns, unreadable, keys, .. } = self.base.take().unwrap_or_default();
        let has_hold = self.script.steps.iter().any(|step| matches!(step, Step::Hold(_)));
        // Handoffs can exceed any deadline of the application, so only the database's errors count.
        let is_stalled = self.has_forced_handoffs
            && self.statuses.iter().any(|status| status.is_error())
            && !self.gate.log.iter().any(Logged::is_error);
        let overlap = match self.gate.phase {
            Phase::Before if has_hold => Overlap::Missed,
            _ if self.is_cut_short => Overlap::CutShort,
            _ if self.gate.has_overlap(self.script.database.server) => Overlap::Together,
            _ if self.has_timed_out || is_stalled => Overlap::TimedOut,
            _ if self.has_overtaken => Overlap::Together,
            _ => Overlap::Queued,
        };
        Trial {
            overlap,
            execution: Execution { states: take(&mut self.states), inputs, is_quiet: !self.gate.has_idle_writes },
            statements: take(&mut self.gate.log),
            has_held: self.gate.phase != Phase::Before,
            has_overtaken: self.has_overtaken,
            columns,
            unreadable,
            keys,
            recorded: self.script.requests[0].status,
        }
    }
}
