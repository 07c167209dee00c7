//! Viewstamped Replication (Liskov and Cowling, 2012) with a durable log, as a crate for the host.
//!
//! Each view change replaces the whole log, entries have no terms of their own, and reads go
//! through the log.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shaketable_sim::adapters::replicated_log::{Answer, Consensus, ReadId, Replica};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;
use shaketable_sim::facts::{Observation, Role};
use shaketable_sim::spec::kv::Kv;

/// Number of ticks without a message from the primary after which a view change begins.
const TIMEOUT: u32 = 5;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Mistake {
    None,
    /// Messages leave before the disk has what they promise.
    NoSync,
    /// The primary reports its last index as its commit index.
    ReportsUncommitted,
    /// A backup adopts the commit index of a new view even if its own is higher.
    LowersCommit,
    /// A new primary keeps its own log.
    IgnoresLogs,
    /// A backup that has missed a view change drops its uncommitted entries before it has the new
    /// log.
    TruncatesEarly,
    /// A backup that has missed a view change joins the view with its old log.
    KeepsOldLog,
    /// The log is not replaced atomically.
    NoBatch,
    /// The primary answers reads from its own state.
    ReadsLocally,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Config {
    pub(crate) mistake: Mistake,
    /// Whether each entry is stored with the view that last wrote it, as Paxos stores its ballot.
    pub(crate) ballots: bool,
}

#[derive(Clone, Serialize, Deserialize)]
enum Msg {
    /// The commands after an index. Without any, this is a heartbeat.
    Prepare {
        after: u64,
        commands: Vec<String>,
        commit: u64,
    },
    PrepareOk {
        last: u64,
    },
    StartViewChange,
    DoViewChange {
        last_normal: u64,
        log: Vec<String>,
        commit: u64,
    },
    StartView {
        log: Vec<String>,
        commit: u64,
    },
    GetState,
}

impl Msg {
    fn kind(&self) -> &'static str {
        match self {
            Msg::Prepare { .. } => "Prepare",
            Msg::PrepareOk { .. } => "PrepareOk",
            Msg::StartViewChange => "StartViewChange",
            Msg::DoViewChange { .. } => "DoViewChange",
            Msg::StartView { .. } => "StartView",
            Msg::GetState => "GetState",
        }
    }
}

/// One replica. With `LOG_MATCHING`, it makes a promise that it does not keep.
pub(crate) struct Viewstamped<const LOG_MATCHING: bool> {
    replica: Replica<Self>,
    config: Config,
    view: u64,
    /// The view that the log belongs to. A view change is in progress if it is not `view`.
    last_normal: u64,
    commit: u64,
    silent_ticks: u32,
    /// At the primary: the last index that each backup has acknowledged in this view.
    acknowledged: BTreeMap<NodeId, u64>,
    /// At the next primary: each node's last normal view, log and commit index.
    logs: BTreeMap<NodeId, (u64, Vec<String>, u64)>,
    /// Messages that wait for a sync, with their views.
    outbox: Vec<(NodeId, u64, Msg)>,
}

impl<const LOG_MATCHING: bool> Viewstamped<LOG_MATCHING> {
    fn primary(&self) -> NodeId {
        NodeId::at(self.view as usize % self.replica.io().nodes())
    }

    fn is_normal(&self) -> bool {
        self.view == self.last_normal
    }

    fn leads(&self) -> bool {
        self.is_normal() && self.primary() == self.replica.io().me()
    }

    fn has(&self, mistake: Mistake) -> bool {
        self.config.mistake == mistake
    }

    fn send(&mut self, to: NodeId, msg: Msg) {
        self.outbox.push((to, self.view, msg));
    }

    fn broadcast(&mut self, msg: &Msg) {
        self.replica.io().peers().for_each(|peer| self.send(peer, msg.clone()));
    }

    fn commands_after(&self, index: u64) -> Vec<String> {
        let entries = self.replica.entries(index + 1, self.replica.last_index() + 1);
        entries.iter().map(|entry| String::from_utf8_lossy(&Self::command(entry)).into_owned()).collect()
    }

    fn append(&self, command: &str) {
        let (term, entry) = match self.config.ballots {
            true => (self.view, format!("{}|{command}", self.view)),
            false => (0, command.to_owned()),
        };
        self.replica.append(self.replica.last_index() + 1, term, entry.into_bytes());
    }

    fn store_views(&self) {
        self.replica.put("views", format!("[{},{}]", self.view, self.last_normal).into_bytes());
    }

    fn enter(&mut self, view: u64) {
        (self.view, self.silent_ticks) = (view, 0);
        self.acknowledged.clear();
        self.logs.clear();
        self.store_views();
    }

    fn change_view(&mut self, view: u64) {
        self.enter(view);
        self.broadcast(&Msg::StartViewChange);
        let (last_normal, log, commit) = (self.last_normal, self.commands_after(0), self.commit);
        if self.primary() == self.replica.io().me() {
            self.logs.insert(self.primary(), (last_normal, log, commit));
        } else {
            self.send(self.primary(), Msg::DoViewChange { last_normal, log, commit });
        }
    }

    /// Completes a view change with this log.
    fn adopt(&mut self, log: &[String], commit: u64) {
        self.last_normal = self.view;
        self.commit = if self.has(Mistake::LowersCommit) { commit } else { self.commit.max(commit) };
        let replace = || {
            self.replica.truncate(1);
            log.iter().for_each(|command| self.append(command));
            self.store_views();
        };
        if self.has(Mistake::NoBatch) { replace() } else { self.replica.atomically(replace) }
    }

    fn start_view(&mut self) {
        let commit = self.logs.values().map(|(_, _, commit)| *commit).max().unwrap_or(0);
        let latest = self.logs.values().max_by_key(|(last_normal, log, _)| (*last_normal, log.len()));
        let log = match latest {
            Some((_, log, _)) if !self.has(Mistake::IgnoresLogs) => log.clone(),
            _ => self.commands_after(0),
        };
        self.adopt(&log, commit);
        self.broadcast(&Msg::StartView { log, commit });
    }

    fn prepare(&mut self, after: u64, commands: &[String], commit: u64) {
        self.silent_ticks = 0;
        if !self.is_normal() && self.has(Mistake::KeepsOldLog) {
            self.last_normal = self.view;
        }
        if !self.is_normal() {
            if self.has(Mistake::TruncatesEarly) {
                self.replica.truncate(self.commit + 1);
            }
            return self.send(self.primary(), Msg::GetState);
        }
        if let Some(known) = self.replica.last_index().checked_sub(after) {
            commands.iter().skip(known as usize).for_each(|command| self.append(command));
        }
        self.commit = self.commit.max(commit);
        self.send(self.primary(), Msg::PrepareOk { last: self.replica.last_index() });
    }
}

impl<const LOG_MATCHING: bool> Consensus for Viewstamped<LOG_MATCHING> {
    type Config = Config;
    type Service = Kv;

    const TICK: Option<Span> = Some(Span::millis(20));
    const LOG_MATCHING: bool = LOG_MATCHING;

    async fn start(config: Config, replica: Replica<Self>) -> Self {
        let (view, last_normal) = serde_json::from_slice(&replica.get("views")).unwrap_or((0, 0));
        let (acknowledged, logs, outbox) = Default::default();
        Viewstamped { replica, config, view, last_normal, commit: 0, silent_ticks: 0, acknowledged, logs, outbox }
    }

    fn receive(&mut self, from: NodeId, message: Vec<u8>, _: Option<Answer<Self>>) {
        let (view, msg): (u64, Msg) = serde_json::from_slice(&message).expect("a message");
        match msg {
            _ if view < self.view => return,
            _ if view == self.view => {}
            Msg::StartViewChange | Msg::DoViewChange { .. } => self.change_view(view),
            _ => self.enter(view),
        }
        match msg {
            Msg::Prepare { after, commands, commit } => self.prepare(after, &commands, commit),
            Msg::PrepareOk { last } => {
                let acknowledged = self.acknowledged.entry(from).or_default();
                *acknowledged = last.max(*acknowledged);
            }
            Msg::DoViewChange { last_normal, log, commit } if !self.is_normal() => {
                self.logs.insert(from, (last_normal, log, commit));
                // After a restart, this node's own log is missing here, and the view times out.
                if self.logs.len() > self.replica.io().nodes() / 2 && self.logs.contains_key(&self.primary()) {
                    self.start_view();
                }
            }
            Msg::StartView { log, commit } if !self.is_normal() => self.adopt(&log, commit),
            Msg::GetState => self.send(from, Msg::StartView { log: self.commands_after(0), commit: self.commit }),
            _ => {}
        }
    }

    fn propose(&mut self, command: Vec<u8>) -> Result<(), Option<NodeId>> {
        if !self.leads() {
            return Err(self.is_normal().then(|| self.primary()));
        }
        let (after, command) = (self.replica.last_index(), String::from_utf8(command).expect("text"));
        self.append(&command);
        self.broadcast(&Msg::Prepare { after, commands: vec![command], commit: self.commit });
        Ok(())
    }

    fn read(&mut self, read: ReadId) -> Result<(), Option<NodeId>> {
        if self.has(Mistake::ReadsLocally) && self.leads() {
            self.replica.answer_read(read, self.commit);
            return Ok(());
        }
        self.propose(read.command())
    }

    fn tick(&mut self) {
        if self.leads() {
            for peer in self.replica.io().peers() {
                let after = self.acknowledged.get(&peer).copied().unwrap_or(self.replica.last_index());
                self.send(peer, Msg::Prepare { after, commands: self.commands_after(after), commit: self.commit });
            }
        } else {
            self.silent_ticks += 1;
            if self.silent_ticks > TIMEOUT {
                self.change_view(self.view + 1);
            }
        }
    }

    async fn work(&mut self) {
        if !self.has(Mistake::NoSync) {
            self.replica.sync().await;
        }
        for (to, view, msg) in std::mem::take(&mut self.outbox) {
            self.replica.send(to, msg.kind(), view, serde_json::to_vec(&(view, msg)).expect("a message"));
        }
        let last = self.replica.last_index();
        if self.leads() {
            let mut lasts: Vec<u64> = self.acknowledged.values().copied().chain([last]).collect();
            lasts.sort_unstable_by(|one, other| other.cmp(one));
            self.commit = self.commit.max(lasts.get(self.replica.io().nodes() / 2).copied().unwrap_or(0));
        }
        for index in self.replica.applied() + 1..=self.commit.min(last) {
            self.replica.apply(index, &Self::command(&self.replica.entries(index, index + 1)[0]));
        }
        let role = match (self.leads(), self.is_normal()) {
            (true, _) => Role::Leader,
            (false, true) => Role::Follower,
            (false, false) => Role::Candidate,
        };
        let commit = if self.has(Mistake::ReportsUncommitted) && self.leads() { last } else { self.commit };
        let leader = self.is_normal().then(|| self.primary());
        self.replica.observe(Observation { role, epoch: self.view, leader, commit, ..Observation::default() });
    }

    fn command(entry: &[u8]) -> Cow<'_, [u8]> {
        entry.rsplit(|&byte| byte == b'|').next().unwrap_or_default().into()
    }
}
