//! A primary with one backup, which is right, and one mistake for each kind of fault that only this
//! fault shows.
//!
//! 1. The first node is the primary. It numbers additions, writes them to its log and now and then
//!    the sum to another file, and sends the sum to the backup.
//! 2. It answers when both have made the number durable, and while it has a lease.
//! 3. A backup that has not heard of the primary for longer than any lease takes over, alone and
//!    for good. The old primary retires when it hears of that.
//! 4. A primary that restarts asks the backup first. It goes on from whatever is later.

use serde::Serialize;
use shaketable_sim::base::id::{Key, NodeId, OpId, RequestId};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::invariant::{InvariantViolation, Property};
use shaketable_sim::facts::{Observation, Role};
use shaketable_sim::machine::Stored;
use shaketable_sim::node::{Ctx, Excess, Invariants, Message, Node, Recovered};
use shaketable_sim::plan::workload::Workload;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::counter::{Action, Counter, Op, Ret};

/// A mistake in the code of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Mistake {
    /// None: the protocol is right.
    None,
    /// A primary that restarts goes by its own disk, even if the backup knows of more.
    TrustsItsDisk,
    /// The next number follows the last one in the log, even if the saved sum covers more.
    NumbersByLog,
    /// Records are read as they come, without a look at their numbers.
    ReadsAnyRecord,
    /// The lease counts from when the messages to the backup have been sent.
    LeaseAfterSending,
    /// The next version sends its new format although the backup may not know it.
    NewFormatAtOnce,
    /// A backup that is told to take over does not wait for the primary's lease to end.
    TakesOverAtOnce,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Config {
    pub(crate) mistake: Mistake,
    /// Whether the node is told to take over, and its version.
    forced: bool,
    version: u32,
}

impl Config {
    pub(crate) fn with(mistake: Mistake) -> Config {
        Config { mistake, forced: false, version: 1 }
    }
}

/// The sum after so many additions, in this life of a primary.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize)]
pub(crate) struct State {
    life: u64,
    number: u64,
    sum: u64,
}

#[derive(Clone, Debug, Hash, Serialize)]
pub(crate) enum Record {
    /// In the log.
    Added { number: u64, amount: u64 },
    /// In another file.
    Sum(State),
    /// In the log: the backup has taken over, after this number.
    TakenOver(u64),
}

#[derive(Clone, Debug, Hash, Serialize)]
pub(crate) enum Msg {
    /// A primary that has restarted asks what the backup knows.
    Hello,
    Welcome(State),
    /// The present state. An old version does not find the sum in the new format, and skips it.
    Copy {
        state: State,
        sent: Instant,
        new_format: bool,
    },
    Copied {
        number: u64,
        sent: Instant,
        version: u32,
    },
    /// The backup has taken over.
    Retire,
    /// To oneself: everything before has been sent, or is durable.
    Sent,
    Durable(u64),
}

impl Message for Msg {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Hello => "Hello",
            Msg::Welcome(_) => "Welcome",
            Msg::Copy { .. } => "Copy",
            Msg::Copied { .. } => "Copied",
            Msg::Retire => "Retire",
            Msg::Sent => "Sent",
            Msg::Durable(_) => "Durable",
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Part {
    /// Has restarted, and waits for the backup's word.
    Asking,
    Primary,
    Backup,
    /// Was the backup, and serves alone.
    Alone,
    Retired,
    /// Its disk makes no sense.
    Faulty,
}

#[derive(Clone)]
pub(crate) struct Server {
    config: Config,
    part: Part,
    state: State,
    /// What is durable here, and at the backup.
    durable: u64,
    copied: u64,
    /// Answers that wait until their number is durable on both.
    waiting: Vec<(u64, RequestId, Ret)>,
    /// When the last messages were sent, as far as a wrong primary knows, and the end of its lease.
    sent: Instant,
    lease: Instant,
    /// When the primary was last heard, or this node was told to take over.
    heard: Instant,
    version_of_backup: u32,
}

const PRIMARY: NodeId = NodeId::at(0);
const BACKUP: NodeId = NodeId::at(1);
const TICK: Span = Span::millis(10);
const LEASE: Span = Span::millis(80);
const PATIENCE: Span = Span::millis(100);

/// Returns the state that these records make, and whether they can have been written in this order.
fn read(records: &[Stored<Record>], mistake: Mistake) -> (State, bool) {
    let (mut saved, mut last, mut alone, mut in_order) = (State::default(), 0, false, true);
    for record in records {
        match record {
            Stored::Intact(Record::Sum(state)) => {
                in_order &= *state >= saved;
                saved = saved.max(*state);
            }
            Stored::Intact(Record::Added { number, .. }) => {
                in_order &= *number == last.max(saved.number) + 1 || *number == last + 1;
                last = *number;
            }
            Stored::Intact(Record::TakenOver(number)) => (last, alone) = (*number, true),
            Stored::Damaged => {}
        }
    }
    let mut state = saved;
    for record in records {
        if let Stored::Intact(Record::Added { number, amount }) = record
            && *number > saved.number
        {
            state.sum += amount;
        }
    }
    state.number = if alone && mistake == Mistake::NumbersByLog { last } else { last.max(saved.number) };
    (state, in_order || mistake == Mistake::ReadsAnyRecord)
}

impl Node for Server {
    type Config = Config;
    type Msg = Msg;
    type Timer = ();
    type Record = Record;
    type Service = Counter;
    type Invariants = DetectsLoss;

    fn boot(config: &Config, disk: Recovered<Record>, ctx: &mut Ctx<'_, Self>) -> Self {
        let (state, in_order) = read(&disk.records, config.mistake);
        let alone = disk.records.iter().any(|record| matches!(record, Stored::Intact(Record::TakenOver(_))));
        let part = match ctx.me() {
            _ if !in_order => Part::Faulty,
            PRIMARY => Part::Asking,
            _ if alone => Part::Alone,
            _ => Part::Backup,
        };
        ctx.set_timer((), TICK);
        let now = ctx.now();
        let (durable, copied) = (0, 0);
        let waiting = Vec::new();
        let mut server = Server {
            config: *config,
            part,
            state,
            durable,
            copied,
            waiting,
            sent: now,
            lease: now,
            heard: now,
            version_of_backup: 1,
        };
        // A process that was killed has left records that may not be durable yet.
        ctx.after_sync(|ctx| ctx.send(ctx.me(), Msg::Durable(state.number)));
        if config.forced && part == Part::Backup && config.mistake == Mistake::TakesOverAtOnce {
            server.take_over(ctx);
        }
        server
    }

    fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_, Self>) {
        match (msg, self.part) {
            (Msg::Durable(number), _) => self.durable = self.durable.max(number),
            (Msg::Sent, _) => self.sent = ctx.now(),
            (Msg::Hello | Msg::Copy { .. }, Part::Alone) => ctx.send(from, Msg::Retire),
            (Msg::Hello, Part::Backup) => ctx.send(from, Msg::Welcome(self.state)),
            (Msg::Copy { state, sent, new_format }, Part::Backup) if !self.config.forced => {
                self.heard = ctx.now();
                let version = self.config.version;
                if state > self.state {
                    let sum = if new_format && version == 1 { self.state.sum } else { state.sum };
                    self.state = State { sum, ..state };
                    ctx.write(Record::Sum(self.state));
                }
                let number = self.state.number;
                ctx.after_sync(|ctx| ctx.send(from, Msg::Copied { number, sent, version }));
            }
            (Msg::Welcome(known), Part::Asking) => {
                let own = self.state;
                if known.number > own.number && self.config.mistake != Mistake::TrustsItsDisk {
                    self.state = known;
                }
                self.state.life = known.life.max(own.life) + 1;
                self.part = Part::Primary;
                ctx.write(Record::Sum(self.state));
            }
            (Msg::Copied { number, sent, version }, Part::Primary) => {
                let sent = if self.config.mistake == Mistake::LeaseAfterSending { self.sent } else { sent };
                self.lease = self.lease.max(sent + LEASE);
                self.copied = self.copied.max(number);
                self.version_of_backup = version;
            }
            (Msg::Retire, _) => self.part = Part::Retired,
            _ => {}
        }
        self.answer(ctx);
    }

    fn on_request(&mut self, id: RequestId, op: Op, ctx: &mut Ctx<'_, Self>) {
        let serves = self.part == Part::Alone || (self.part == Part::Primary && ctx.now() < self.lease);
        if !serves {
            return ctx.reject(id, Some(if ctx.me() == PRIMARY { BACKUP } else { PRIMARY }));
        }
        let ret = Counter::apply(&mut self.state.sum, &op);
        if let Action::Add(amount) = op.action {
            self.state.number += 1;
            let number = self.state.number;
            ctx.write(Record::Added { number, amount });
            if ctx.rng().below(4) == 0 {
                ctx.write(Record::Sum(self.state));
            }
            ctx.after_sync(|ctx| ctx.send(ctx.me(), Msg::Durable(number)));
            self.copy(ctx);
        }
        self.waiting.push((self.state.number, id, ret));
        self.answer(ctx);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Ctx<'_, Self>) {
        ctx.set_timer((), TICK);
        match self.part {
            Part::Asking => ctx.send(BACKUP, Msg::Hello),
            Part::Primary => self.copy(ctx),
            Part::Backup if ctx.now() > self.heard + PATIENCE => self.take_over(ctx),
            _ => {}
        }
    }

    fn file(record: &Record) -> &'static str {
        if matches!(record, Record::Sum(_)) { "sum" } else { "log" }
    }

    fn upgraded(config: &Config) -> Config {
        Config { forced: true, version: 2, ..*config }
    }

    fn observe(&self) -> Observation {
        let role = if matches!(self.part, Part::Primary | Part::Alone) { Role::Leader } else { Role::Follower };
        Observation { role, ..Observation::default() }
    }
}

impl Server {
    fn copy(&self, ctx: &mut Ctx<'_, Self>) {
        if self.part == Part::Primary {
            let known = self.version_of_backup == 2 || self.config.mistake == Mistake::NewFormatAtOnce;
            let new_format = self.config.version == 2 && known;
            ctx.send(BACKUP, Msg::Copy { state: self.state, sent: ctx.now(), new_format });
            ctx.send(ctx.me(), Msg::Sent);
        }
    }

    fn take_over(&mut self, ctx: &mut Ctx<'_, Self>) {
        self.part = Part::Alone;
        ctx.write(Record::TakenOver(self.state.number));
        ctx.after_sync(|_| {});
    }

    /// Answers what is durable on both nodes, or here if it serves alone.
    fn answer(&mut self, ctx: &mut Ctx<'_, Self>) {
        let reached = match self.part {
            Part::Alone => self.durable,
            Part::Primary => self.durable.min(self.copied),
            _ => return self.waiting.clear(),
        };
        self.waiting.retain(|(number, id, ret)| {
            if *number <= reached {
                ctx.reply(*id, ret.clone());
            }
            *number > reached
        });
    }
}

/// Additions and reads of one counter. Half of the clients ask the first node, and only read.
pub(crate) struct Readers;

impl Workload<Counter> for Readers {
    fn next(&self, id: OpId, _: Option<&(Op, Ret)>, rng: &mut Stream) -> Op {
        let action = if self.first(id) == Some(PRIMARY) || rng.below(2) == 0 {
            Action::Read
        } else {
            Action::Add(1 + rng.below(9))
        };
        Op { key: Key::at(0), action }
    }

    fn first(&self, id: OpId) -> Option<NodeId> {
        Some(NodeId::at(id.client.index() % 2))
    }
}

/// The servers claim to detect a lying disk, so none excuses them.
#[derive(Clone)]
pub(crate) struct DetectsLoss;

impl Invariants<Server> for DetectsLoss {
    const PROPERTIES: &'static [Property] = &[];

    fn new(_: usize) -> Self {
        DetectsLoss
    }

    fn after_event(&mut self, _: NodeId, _: &Server) -> Result<(), Box<InvariantViolation>> {
        Ok(())
    }

    fn tolerates(&self, excess: Excess) -> bool {
        matches!(excess, Excess::SilentLoss(_))
    }
}
