//! What `raft` leaves to its users, passed on to the host.

use std::cell::RefCell;
use std::rc::Rc;

use protobuf::{Message as Encoded, ProtobufEnum};
use raft::eraftpb::{
    ConfChangeSingle, ConfChangeType, ConfChangeV2, ConfState, Entry, EntryType, HardState, Message, Snapshot,
};
use raft::{
    Config, Error, GetEntriesContext, RaftState, RawNode, Ready, SnapshotStatus, StateRole, Storage, StorageError,
};
use shaketable::NodeId;
use shaketable::node::{Observation, Role};
use shaketable::replicated_log::{Answer, Consensus, ReadId, Replica};
use shaketable::spec::kv::Kv;
use shaketable::time::Span;

use crate::Usage;

/// Number of applied entries after which the log is replaced by a snapshot.
const LONG: u64 = 100;

pub(crate) struct RaftNode {
    raft: RawNode<Log>,
    log: Replica<Self>,
    usage: Usage,
}

fn bytes(message: &impl Encoded) -> Vec<u8> {
    message.write_to_bytes().expect("everything is in it")
}

fn read<M: Encoded>(bytes: &[u8]) -> M {
    M::parse_from_bytes(bytes).expect("what `bytes` has returned")
}

fn id(node: NodeId) -> u64 {
    node.index() as u64 + 1
}

fn node(id: u64) -> NodeId {
    NodeId::at(id as usize - 1)
}

/// The members as of the applied index. They are stored with each snapshot.
type Members = Rc<RefCell<ConfState>>;

struct Log(Replica<RaftNode>, Members);

impl Storage for Log {
    fn initial_state(&self) -> raft::Result<RaftState> {
        let mut state = RaftState::new(read(&self.0.get("state")), self.1.borrow().clone());
        state.hard_state.commit = state.hard_state.commit.max(self.0.applied());
        Ok(state)
    }

    fn entries(
        &self,
        from: u64,
        to: u64,
        size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if from < self.0.first_index() {
            return Err(Error::Store(StorageError::Compacted));
        }
        let mut entries = self.0.entries(from, to).iter().map(|entry| read(entry)).collect();
        raft::util::limit_size(&mut entries, size.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        let missing = if index > self.0.last_index() { StorageError::Unavailable } else { StorageError::Compacted };
        self.0.term(index).ok_or(Error::Store(missing))
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.0.first_index())
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.0.last_index())
    }

    fn snapshot(&self, _: u64, _: u64) -> raft::Result<Snapshot> {
        let mut snapshot = Snapshot { data: self.0.snapshot().into(), ..Snapshot::default() };
        let meta = snapshot.mut_metadata();
        (meta.index, meta.term) = (self.0.applied(), self.term(self.0.applied())?);
        meta.set_conf_state(self.1.borrow().clone());
        Ok(snapshot)
    }
}

impl RaftNode {
    fn leader(&self) -> Option<NodeId> {
        (self.raft.raft.leader_id as usize).checked_sub(1).map(NodeId::at)
    }

    fn send(&mut self, messages: Vec<Message>) {
        for message in messages {
            let (to, kind) = (node(message.to), message.get_msg_type().descriptor().name());
            self.log.send(to, kind, message.term, bytes(&message));
            if message.has_snapshot() {
                self.raft.report_snapshot(message.to, SnapshotStatus::Finish); // If it is lost, the next message finds out.
            }
        }
    }

    fn set_members(&self, members: ConfState) {
        let nodes = |ids: &[u64]| Vec::from_iter(ids.iter().copied().map(node));
        self.log.set_members(&nodes(&members.voters), &nodes(&members.voters_outgoing));
        self.raft.store().1.replace(members);
    }

    /// Stores the members together with a snapshot, because a restart applies the log from there.
    fn store_snapshot(&self, store: impl FnOnce()) {
        self.log.atomically(|| {
            self.log.put("members", bytes(&*self.raft.store().1.borrow()));
            store();
        });
    }

    /// Stores one batch, so that a crash cannot keep entries without their term and commit index.
    fn store(&self, ready: &Ready) {
        self.log.atomically(|| {
            if !ready.snapshot().is_empty() {
                let meta = ready.snapshot().get_metadata();
                self.set_members(meta.get_conf_state().clone());
                self.store_snapshot(|| self.log.install(meta.index, meta.term, ready.snapshot().get_data()));
            }
            ready.entries().iter().for_each(|entry| self.log.append(entry.index, entry.term, bytes(entry)));
            ready.hs().into_iter().for_each(|state| self.log.put("state", bytes(state)));
        });
    }

    fn apply(&mut self, entries: &[Entry]) {
        for entry in entries {
            if entry.get_entry_type() == EntryType::EntryNormal {
                self.log.apply(entry.index, &entry.data);
                continue;
            }
            // Every node refuses the same invalid change, such as one without any voter.
            if let Ok(members) = self.raft.apply_conf_change(&read::<ConfChangeV2>(&entry.data)) {
                self.set_members(members);
            }
            // `raft` leaves it to its user to depose a leader that has removed itself, and
            // `advance` panics until then.
            if self.raft.raft.state == StateRole::Leader && !self.raft.raft.promotable() {
                self.raft.raft.become_follower(self.raft.raft.term, raft::INVALID_ID);
            }
            self.log.apply(entry.index, &[]);
        }
    }
}

impl Consensus for RaftNode {
    type Config = Usage;
    type Service = Kv;

    const TICK: Option<Span> = Some(Span::millis(10));
    const COMMANDS: &[&str] = &["campaign", "transfer", "reconfigure"];

    async fn start(usage: Usage, log: Replica<Self>) -> Self {
        let (me, applied) = (id(log.io().me()), log.applied());
        let config = Config { id: me, applied, check_quorum: true, read_only_option: usage.reads, ..Config::default() };
        let members = match log.get("members") {
            stored if stored.is_empty() => ConfState::from((NodeId::all(log.io().nodes()).map(id), [])),
            stored => read(&stored),
        };
        let store = Log(log.clone(), Rc::new(RefCell::new(members.clone())));
        let raft = RawNode::new(&config, store, &slog::Logger::root(slog::Discard, slog::o!()));
        let node = RaftNode { raft: raft.expect("a valid configuration"), log, usage };
        node.set_members(members);
        node
    }

    fn receive(&mut self, _: NodeId, message: Vec<u8>, _: Option<Answer<Self>>) {
        let _ = self.raft.step(read(&message)); // It refuses what is outdated.
    }

    fn propose(&mut self, command: Vec<u8>) -> Result<(), Option<NodeId>> {
        self.raft.propose(Vec::new(), command).map_err(|_| self.leader())
    }

    fn read(&mut self, read: ReadId) -> Result<(), Option<NodeId>> {
        self.raft.read_index(read.0.to_be_bytes().to_vec());
        Ok(())
    }

    fn campaign(&mut self) -> bool {
        self.raft.raft.promotable() && self.raft.raft.state != StateRole::Leader && self.raft.campaign().is_ok()
    }

    fn transfer(&mut self, to: NodeId) -> bool {
        self.raft.transfer_leader(id(to));
        self.leader().is_some()
    }

    fn reconfigure(&mut self, members: &[NodeId]) -> bool {
        let voters = self.raft.store().1.borrow().voters.clone();
        let differs = |node: &NodeId| members.contains(node) != voters.contains(&id(*node));
        let changes = NodeId::all(self.log.io().nodes()).filter(differs).map(|node| {
            let kind = if members.contains(&node) { ConfChangeType::AddNode } else { ConfChangeType::RemoveNode };
            ConfChangeSingle { change_type: kind, node_id: id(node), ..ConfChangeSingle::default() }
        });
        let change = ConfChangeV2 { changes: changes.collect(), ..ConfChangeV2::default() };
        let may_propose = self.raft.raft.state == StateRole::Leader && !change.changes.is_empty();
        may_propose && self.raft.propose_conf_change(Vec::new(), change).is_ok()
    }

    fn tick(&mut self) {
        self.raft.tick();
    }

    async fn work(&mut self) {
        while self.raft.has_ready() {
            let mut ready = self.raft.ready();
            self.send(ready.take_messages());
            self.store(&ready);
            self.apply(ready.committed_entries());
            for read in ready.take_read_states() {
                let id = read.request_ctx.try_into().expect("eight bytes");
                self.log.answer_read(ReadId(u64::from_be_bytes(id)), read.index);
            }
            if self.usage.syncs {
                self.log.sync().await;
            }
            self.send(ready.take_persisted_messages());
            let mut rest = self.raft.advance(ready);
            // The commit index decides which members a restarted node knows. The next sync is early
            // enough, because it precedes the commit of any later change of the members.
            if let Some(commit) = (self.usage.new_commit)(&rest) {
                self.log.put("state", bytes(&HardState { commit, ..self.raft.raft.hard_state() }));
            }
            self.send(rest.take_messages());
            self.apply(rest.committed_entries());
            self.raft.advance_apply();
        }
        let applied = self.log.applied();
        if applied >= self.log.first_index() + LONG {
            self.store_snapshot(|| self.log.discard(applied, self.log.term(applied).expect("an applied entry")));
        }
        let role = match self.raft.raft.state {
            StateRole::Leader => Role::Leader,
            StateRole::Follower => Role::Follower,
            StateRole::Candidate | StateRole::PreCandidate => Role::Candidate,
        };
        let (epoch, leader) = (self.raft.raft.term, self.leader());
        self.log.observe(Observation { role, epoch, leader, ..Observation::default() });
    }

    fn text(message: &[u8]) -> String {
        format!("{:?}", read::<Message>(message))
    }
}
