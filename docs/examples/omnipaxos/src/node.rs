//! What `omnipaxos` leaves to its users, passed on to the host.

use omnipaxos::messages::Message;
use omnipaxos::messages::ballot_leader_election::HeartbeatMsg;
use omnipaxos::messages::sequence_paxos::PaxosMsg;
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use shaketable::NodeId;
use shaketable::node::{Observation, Role};
use shaketable::replicated_log::{Answer, Consensus, ReadId, Replica};
use shaketable::spec::kv::Kv;
use shaketable::time::Span;

use crate::Usage;
use crate::storage::{Command, Disk, USE_SNAPSHOTS};

/// Number of decided entries after which a node takes a snapshot, if it takes any.
const LONG: usize = 100;

pub(crate) struct PaxosNode {
    paxos: OmniPaxos<Command, Disk>,
    log: Replica<Self>,
    usage: Usage,
}

fn pid(node: NodeId) -> u64 {
    node.index() as u64 + 1
}

fn node(pid: u64) -> NodeId {
    NodeId::at(pid as usize - 1)
}

fn decode(message: &[u8]) -> Message<Command> {
    serde_json::from_slice(message).expect("what `work` has sent")
}

fn kind(message: &Message<Command>) -> &'static str {
    match message {
        Message::BLE(election) => match election.msg {
            HeartbeatMsg::Request(_) => "HeartbeatRequest",
            HeartbeatMsg::Reply(_) => "HeartbeatReply",
        },
        Message::SequencePaxos(paxos) => match paxos.msg {
            PaxosMsg::PrepareReq(_) => "PrepareReq",
            PaxosMsg::Prepare(_) => "Prepare",
            PaxosMsg::Promise(_) => "Promise",
            PaxosMsg::AcceptSync(_) => "AcceptSync",
            PaxosMsg::AcceptDecide(_) => "AcceptDecide",
            PaxosMsg::Accepted(_) => "Accepted",
            PaxosMsg::NotAccepted(_) => "NotAccepted",
            PaxosMsg::Decide(_) => "Decide",
            PaxosMsg::ProposalForward(_) => "ProposalForward",
            PaxosMsg::Compaction(_) => "Compaction",
            PaxosMsg::AcceptStopSign(_) | PaxosMsg::ForwardStopSign(_) => "StopSign",
        },
    }
}

impl PaxosNode {
    fn role(&self) -> Role {
        match self.paxos.get_current_leader() {
            Some((leader, true)) if leader == self.paxos.get_pid() => Role::Leader,
            Some((leader, false)) if leader == self.paxos.get_pid() => Role::Candidate,
            _ => Role::Follower,
        }
    }

    fn apply_decided(&self) {
        let apply = |command: &Command| self.log.apply(self.log.applied() + 1, command.0.as_bytes());
        for entry in self.paxos.read_decided_suffix(self.log.applied() as usize).unwrap_or_default() {
            match entry {
                LogEntry::Decided(command) => apply(&command),
                LogEntry::Snapshotted(compacted) => {
                    let (commands, index) = (compacted.snapshot.0, compacted.trimmed_idx);
                    assert!(commands.len() == index, "the snapshot of {index} entries has {} commands", commands.len());
                    commands[self.log.applied() as usize..].iter().for_each(apply);
                }
                other => unreachable!("{other:?} is no decided command"),
            }
        }
    }
}

impl Consensus for PaxosNode {
    type Config = Usage;
    type Service = Kv;

    const TICK: Option<Span> = Some(Span::millis(10));
    const LOG_MATCHING: bool = false;
    const CONNECTED: bool = true;

    async fn start(usage: Usage, log: Replica<Self>) -> Self {
        USE_SNAPSHOTS.set(usage.snapshots);
        let nodes = NodeId::all(log.io().nodes()).map(pid).collect();
        let cluster = ClusterConfig { configuration_id: 1, nodes, flexible_quorum: None };
        let server = ServerConfig {
            pid: pid(log.io().me()),
            election_tick_timeout: 5,
            resend_message_tick_timeout: 20,
            buffer_size: 100, // Only an initial capacity.
            ..ServerConfig::default()
        };
        let paxos = cluster.build_for_server(server, Disk { log: log.clone(), atomic: usage.atomic });
        PaxosNode { paxos: paxos.expect("a valid configuration"), log, usage }
    }

    fn receive(&mut self, _: NodeId, message: Vec<u8>, _: Option<Answer<Self>>) {
        self.paxos.handle_incoming(decode(&message));
    }

    fn connection(&mut self, peer: NodeId, up: bool) {
        if up {
            self.paxos.reconnected(pid(peer));
        }
    }

    fn propose(&mut self, command: Vec<u8>) -> Result<(), Option<NodeId>> {
        self.paxos.append(Command(String::from_utf8(command).expect("the host writes text"))).map_err(|_| None)
    }

    fn read(&mut self, read: ReadId) -> Result<(), Option<NodeId>> {
        if self.usage.local_reads && self.role() == Role::Leader {
            self.log.answer_read(read, self.paxos.get_decided_idx() as u64);
            return Ok(());
        }
        self.propose(read.command()) // As the default does.
    }

    fn tick(&mut self) {
        self.paxos.tick();
    }

    async fn work(&mut self) {
        // `omnipaxos` takes a write for durable once it has returned, so nothing may leave before.
        if self.usage.syncs {
            self.log.sync().await;
        }
        let (ballot, mut messages) = (self.paxos.get_promise(), Vec::new());
        // Two nodes may lead ballots with the same number: ballot 3 of node 2 is epoch 3002.
        let epoch = u64::from(ballot.n) * 1_000 + ballot.pid;
        self.paxos.take_outgoing_messages(&mut messages);
        for message in messages {
            let bytes = serde_json::to_vec(&message).expect("everything can be written");
            self.log.send(node(message.get_receiver()), kind(&message), epoch, bytes);
        }
        self.apply_decided();
        let decided = self.paxos.get_decided_idx();
        if self.usage.snapshots && decided >= self.paxos.get_compacted_idx() + LONG {
            self.paxos.snapshot(None, true).expect("a decided index");
        }
        let (role, leader) = (self.role(), self.paxos.get_current_leader().map(|(leader, _)| node(leader)));
        let commit = decided as u64;
        self.log.observe(Observation { role, epoch, leader, commit, ..Observation::default() });
    }

    fn text(message: &[u8]) -> String {
        match decode(message) {
            Message::SequencePaxos(paxos) => format!("{:?}", paxos.msg),
            Message::BLE(election) => format!("{:?}", election.msg),
        }
    }
}
