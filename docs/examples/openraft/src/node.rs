//! What `openraft` leaves to its users, passed on to the host.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::future::Future;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use openraft::error::{Fatal, RPCError, RaftError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse};
use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{
    CommittedLeaderId, Config, EmptyNode, Entry, EntryPayload, LogId, LogState, Membership, OptionalSend, Raft,
    RaftLogReader, RaftNetwork, RaftNetworkFactory, RaftSnapshotBuilder, ServerState, Snapshot, SnapshotMeta,
    SnapshotPolicy, StorageError, StoredMembership, Vote,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use shaketable::NodeId;
use shaketable::node::{Observation, Role};
use shaketable::replicated_log::{Answer, Consensus, ReadId, Replica};
use shaketable::spec::kv::Kv;

use crate::runtime::Runtime;
use crate::{Committed, Usage};

openraft::declare_raft_types!(
    pub(crate) Types: D = String, R = (), Node = EmptyNode, SnapshotData = Vec<u8>, AsyncRuntime = Runtime
);

type Stored<T> = Result<T, StorageError<u64>>;
type Called<T> = Result<T, RPCError<u64, EmptyNode, RaftError<u64>>>;

#[derive(Serialize, Deserialize)]
enum Call {
    AppendEntries(AppendEntriesRequest<Types>),
    Vote(VoteRequest<u64>),
    Snapshot(Vote<u64>, SnapshotMeta<u64, EmptyNode>, String),
}

pub(crate) struct RaftNode {
    raft: Raft<Types>,
    log: Replica<Self>,
}

fn bytes(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("everything can be written")
}

fn read<T: DeserializeOwned>(bytes: &[u8]) -> T {
    serde_json::from_slice(bytes).expect("what `bytes` has returned")
}

/// By default, a term of `openraft` can have several leaders, ordered by node id. The host has one
/// number for both: term 3 of node 2 is 3002.
const LEADERS: u64 = 1_000;

/// Returns the host's term of an entry.
fn term(id: &LogId<u64>) -> u64 {
    #[cfg(feature = "single-term-leader")]
    let node = 0;
    #[cfg(not(feature = "single-term-leader"))]
    let node = id.leader_id.node_id;
    id.leader_id.term * LEADERS + node
}

/// Returns the host's term of a vote, of which there is at most one leader.
fn epoch(vote: &Vote<u64>) -> u64 {
    let leader = vote.leader_id.voted_for().unwrap_or(0);
    term(&LogId::new(CommittedLeaderId::new(vote.leader_id.term, leader), 0))
}

/// The host counts entries from 1, `openraft` from 0.
fn id(log: &Replica<RaftNode>, index: u64) -> Option<LogId<u64>> {
    let term = log.term(index)?;
    Some(LogId::new(CommittedLeaderId::new(term / LEADERS, term % LEADERS), index.checked_sub(1)?))
}

/// The disk, the state machine and the network of a node.
#[derive(Clone)]
struct Host {
    log: Replica<RaftNode>,
    committed: Committed,
}

impl RaftLogReader<Types> for Host {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> Stored<Vec<Entry<Types>>> {
        let from = match range.start_bound() {
            Bound::Included(&from) => from,
            Bound::Excluded(&before) => before + 1,
            Bound::Unbounded => 0,
        };
        let to = match range.end_bound() {
            Bound::Included(&last) => last + 1,
            Bound::Excluded(&to) => to,
            Bound::Unbounded => self.log.last_index(),
        };
        Ok(self.log.entries(from + 1, to + 1).iter().map(|entry| read(entry)).collect())
    }
}

impl RaftLogStorage<Types> for Host {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Stored<LogState<Types>> {
        let last_purged_log_id = id(&self.log, self.log.first_index() - 1);
        Ok(LogState { last_purged_log_id, last_log_id: id(&self.log, self.log.last_index()) })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Stored<()> {
        self.log.put("vote", bytes(vote));
        self.log.sync().await;
        Ok(())
    }

    async fn read_vote(&mut self) -> Stored<Option<Vote<u64>>> {
        Ok(serde_json::from_slice(&self.log.get("vote")).ok())
    }

    async fn save_committed(&mut self, committed: Option<LogId<u64>>) -> Stored<()> {
        if self.committed != Committed::NotSaved {
            self.log.put("committed", bytes(&committed));
        }
        if self.committed == Committed::Durable {
            self.log.sync().await;
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> Stored<Option<LogId<u64>>> {
        Ok(serde_json::from_slice(&self.log.get("committed")).unwrap_or_default())
    }

    async fn append<I: IntoIterator<Item = Entry<Types>> + OptionalSend>(
        &mut self,
        entries: I,
        callback: LogFlushed<Types>,
    ) -> Stored<()> {
        for entry in entries {
            self.log.append(entry.log_id.index + 1, term(&entry.log_id), bytes(&entry));
        }
        let log = self.log.clone();
        self.log.io().spawn(async move {
            log.sync().await;
            callback.log_io_completed(Ok(()));
        });
        Ok(())
    }

    async fn truncate(&mut self, from: LogId<u64>) -> Stored<()> {
        self.log.truncate(from.index + 1);
        Ok(())
    }

    async fn purge(&mut self, upto: LogId<u64>) -> Stored<()> {
        self.log.discard(upto.index + 1, term(&upto));
        Ok(())
    }
}

impl RaftStateMachine<Types> for Host {
    type SnapshotBuilder = Self;

    /// The members never change here, so they are those of the first entry. To change them, store
    /// the membership in `apply` and `install_snapshot`, and return that.
    async fn applied_state(&mut self) -> Stored<(Option<LogId<u64>>, StoredMembership<u64, EmptyNode>)> {
        let voters = Membership::new(vec![(0..self.log.io().nodes() as u64).collect()], ());
        let applied = id(&self.log, self.log.applied());
        Ok((applied, applied.map_or_else(Default::default, |_| StoredMembership::new(Some(LogId::default()), voters))))
    }

    async fn apply<I: IntoIterator<Item = Entry<Types>> + OptionalSend>(&mut self, entries: I) -> Stored<Vec<()>> {
        let apply = |entry: Entry<Types>| match entry.payload {
            EntryPayload::Normal(command) => self.log.apply(entry.log_id.index + 1, command.as_bytes()),
            EntryPayload::Blank | EntryPayload::Membership(_) => self.log.apply(entry.log_id.index + 1, b""),
        };
        Ok(entries.into_iter().map(apply).collect())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Stored<Box<Vec<u8>>> {
        Ok(Box::default())
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta<u64, EmptyNode>, snapshot: Box<Vec<u8>>) -> Stored<()> {
        let last = meta.last_log_id.expect("a snapshot of something");
        self.log.restore(last.index + 1, term(&last), &snapshot);
        self.log.sync().await;
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Stored<Option<Snapshot<Types>>> {
        if self.log.applied() == 0 { Ok(None) } else { self.build_snapshot().await.map(Some) }
    }
}

impl RaftSnapshotBuilder<Types> for Host {
    async fn build_snapshot(&mut self) -> Stored<Snapshot<Types>> {
        let (last_log_id, last_membership) = self.applied_state().await?;
        let meta = SnapshotMeta { last_log_id, last_membership, snapshot_id: self.log.applied().to_string() };
        Ok(Snapshot { meta, snapshot: Box::new(self.log.snapshot()) })
    }
}

/// The way to another node.
struct Peer(Replica<RaftNode>, NodeId);

impl RaftNetworkFactory<Types> for Host {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, _: &EmptyNode) -> Peer {
        Peer(self.log.clone(), NodeId::at(target as usize))
    }
}

impl Peer {
    async fn call<T: DeserializeOwned>(
        &self,
        kind: &'static str,
        term: u64,
        call: &Call,
        option: &RPCOption,
    ) -> Result<T, Unreachable> {
        let answer = self.0.ask(self.1, kind, term, bytes(call), option.hard_ttl().into()).await;
        answer.map(|answer| read(&answer)).ok_or_else(|| Unreachable::new(&shaketable::current::Elapsed))
    }
}

impl RaftNetwork<Types> for Peer {
    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Called<AppendEntriesResponse<u64>> {
        let term = epoch(&rpc.vote);
        Ok(self.call("AppendEntries", term, &Call::AppendEntries(rpc), &option).await?)
    }

    async fn vote(&mut self, rpc: VoteRequest<u64>, option: RPCOption) -> Called<VoteResponse<u64>> {
        Ok(self.call("Vote", epoch(&rpc.vote), &Call::Vote(rpc), &option).await?)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote<u64>,
        snapshot: Snapshot<Types>,
        _: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<u64>, StreamingError<Types, Fatal<u64>>> {
        let state = String::from_utf8(*snapshot.snapshot).expect("the host writes text");
        let call = Call::Snapshot(vote, snapshot.meta, state);
        Ok(self.call("Snapshot", epoch(&vote), &call, &option).await?)
    }
}

impl RaftNode {
    /// Spawns a task that calls `openraft`, which needs its runtime if a call gets no reply.
    fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        self.log.io().spawn(shaketable::current::enter(self.log.io(), task));
    }
}

impl Consensus for RaftNode {
    type Config = Usage;
    type Service = Kv;

    async fn start(usage: Usage, log: Replica<Self>) -> Self {
        // Frequent snapshots and a short log make short runs install snapshots.
        let config = Config {
            snapshot_policy: SnapshotPolicy::LogsSinceLast(20),
            max_in_snapshot_log_to_keep: 0,
            ..Config::default()
        };
        let (me, host) = (log.io().me().index() as u64, Host { log: log.clone(), committed: usage.committed });
        let raft = Raft::new(me, Arc::new(config), host.clone(), host.clone(), host);
        let raft = shaketable::current::enter(log.io(), raft).await.expect("a valid configuration");
        if me == 0 || usage.initialize_all {
            // This fails after a restart, which is harmless.
            let _ = raft.initialize((0..log.io().nodes() as u64).collect::<BTreeSet<_>>()).await;
        }
        let (shown, mut metrics) = (log.clone(), raft.server_metrics());
        log.io().spawn(async move {
            while metrics.changed().await.is_ok() {
                let metrics = metrics.borrow_and_update();
                let role = match metrics.state {
                    ServerState::Leader => Role::Leader,
                    ServerState::Candidate => Role::Candidate,
                    _ => Role::Follower,
                };
                let (epoch, leader) = (epoch(&metrics.vote), metrics.current_leader);
                let leader = leader.map(|leader| NodeId::at(leader as usize));
                shown.observe(Observation { role, epoch, leader, ..Observation::default() });
            }
        });
        RaftNode { raft, log }
    }

    fn receive(&mut self, _: NodeId, message: Vec<u8>, answer: Option<Answer<Self>>) {
        let (raft, answer) = (self.raft.clone(), answer.expect("every message is a call"));
        self.spawn(async move {
            let result = match read(&message) {
                Call::AppendEntries(rpc) => raft.append_entries(rpc).await.ok().map(|result| bytes(&result)),
                Call::Vote(rpc) => raft.vote(rpc).await.ok().map(|result| bytes(&result)),
                Call::Snapshot(vote, meta, state) => {
                    let snapshot = Snapshot { meta, snapshot: Box::new(state.into_bytes()) };
                    raft.install_full_snapshot(vote, snapshot).await.ok().map(|result| bytes(&result))
                }
            };
            if let Some(result) = result {
                answer.send(result);
            }
        });
    }

    fn propose(&mut self, command: Vec<u8>) -> Result<(), Option<NodeId>> {
        let leader = self.raft.server_metrics().borrow().current_leader.map(|leader| NodeId::at(leader as usize));
        if leader != Some(self.log.io().me()) {
            return Err(leader);
        }
        let (raft, command) = (self.raft.clone(), String::from_utf8(command).expect("the host writes text"));
        self.spawn(async move { drop(raft.client_write(command).await) });
        Ok(())
    }

    fn read(&mut self, read: ReadId) -> Result<(), Option<NodeId>> {
        let (raft, log) = (self.raft.clone(), self.log.clone());
        self.spawn(async move {
            match raft.get_read_log_id().await {
                Ok((index, _)) => log.answer_read(read, index.map_or(0, |id| id.index + 1)),
                Err(_) => log.reject_read(read, raft.current_leader().await.map(|leader| NodeId::at(leader as usize))),
            }
        });
        Ok(())
    }
}
