//! A cluster for the tests of the judge. It has no events: a test sets its state by hand.

use std::cell::RefCell;
use std::collections::BTreeSet;

use super::excuses::FaultLog;
use super::hosted::AppliedIndexes;
use super::membership::VotersOfKeys;
use super::rules::Rules;
use super::*;
use crate::base::id::OpId;
use crate::base::rng::{Delay, Seed};
use crate::check::invariant::Now;
use crate::facts::{self, ConsensusChecks, NodeLoad, Observation, Role, VoterSet};
use crate::faults::{Action, DiskAfterCrash, DiskTrouble, InjectedFault};
use crate::machine::clock::Clock;
use crate::machine::network::Network;
use crate::node::Excess;
use crate::node::hosted::Hosting;
use crate::param::Args;
use crate::param::target::NodeView;
use crate::plan::Heal;
use crate::plan::guarantee::CONVERGENCE;
use crate::plan::workload::NextRequest;
use crate::result::Coverage;
use crate::spec::Spec;
use crate::spec::any::{Any, Op, Ret};
use crate::spec::history::{History as Operations, Moment, Operation, Outcome};

pub(super) const N1: NodeId = NodeId::at(0);
pub(super) const N2: NodeId = NodeId::at(1);
pub(super) const N3: NodeId = NodeId::at(2);
pub(super) const C1: ClientId = ClientId::at(0);

/// An invariant that follows each step, and one that is checked after the heal.
pub(super) const ORDERED: &str = "ordered";
pub(super) const KEPT: &str = "kept";

pub(super) fn at(seconds: u64) -> Instant {
    Instant::ZERO + Span::secs(seconds)
}

/// Three nodes with one client, for 20 s. The heal is at 10 s, and the recovery bound is 5 s.
pub(super) struct Fake {
    pub(super) plan: Plan,
    pub(super) traits: Traits,
    pub(super) now: Instant,
    pub(super) clients_until: Instant,
    pub(super) coverage: Coverage,
    pub(super) log: FaultLog,
    pub(super) nodes: Vec<NodeState>,
    pub(super) client: ClientState,
    /// The state of each replica, which must converge.
    pub(super) states: [u64; 3],
    /// The node that lacks a write, and so violates [`KEPT`].
    pub(super) loser: Option<NodeId>,
    /// Why the protocol does not check that.
    pub(super) unchecked: Option<&'static str>,
    pub(super) rebalancing: Option<NodeId>,
    pub(super) settled: Option<VotersOfKeys>,
    pub(super) rules: Option<Box<Rules>>,
    pub(super) hosting: Option<Hosting>,
    pub(super) indexes: AppliedIndexes,
    pub(super) missing_reads: Option<usize>,
    /// The hooks that the judge has called.
    pub(super) calls: RefCell<BTreeSet<&'static str>>,
    history: Operations<Any>,
    /// Those without an action have ended.
    pub(super) faults: Vec<InjectedFault>,
    actions: Vec<Action>,
    network: Network,
    end: Instant,
}

impl Fake {
    pub(super) fn new() -> Fake {
        let mut plan = Plan::without_faults(3, Span::secs(20));
        plan.clients.count = 1;
        plan.heal = Some(Heal::new(at(10), Span::secs(5)));
        let follower = Observation { role: Role::Follower, epoch: 1, leader: Some(N1), ..Observation::default() };
        let node = NodeState {
            is_up: true,
            incarnation: 1,
            observation: follower,
            last_role: Role::Follower,
            ..NodeState::default()
        };
        let mut fake = Fake {
            traits: Traits {
                connected: false,
                copyable: true,
                is_built_in: false,
                is_adapter: false,
                consensus: ConsensusChecks::ALL,
                declares_log: false,
                limits_membership_changes: false,
                blocking_reads: false,
                several_logs: false,
                converges: true,
                syncs_at_boot: false,
                connected_clients: false,
                epoch_name: "term",
                milestones: &[],
                clock_bound: None,
                lease_length: None,
            },
            now: Instant::ZERO,
            clients_until: Instant::ZERO,
            coverage: Coverage::default(),
            log: FaultLog::default(),
            nodes: vec![node; 3],
            client: ClientState {
                seq: 0,
                pending: None,
                target: N1,
                unserved_since: None,
                attempts_unserved: 0,
                gave_up: Instant::ZERO,
            },
            states: [0; 3],
            loser: None,
            unchecked: None,
            rebalancing: None,
            settled: None,
            rules: None,
            hosting: None,
            indexes: AppliedIndexes::new(3),
            missing_reads: None,
            calls: RefCell::default(),
            history: Vec::new(),
            faults: Vec::new(),
            actions: Vec::new(),
            network: Network::new(plan.network, Seed(0), 3, 1),
            end: at(20),
            plan,
        };
        fake.observe(N1).role = Role::Leader;
        fake
    }

    pub(super) fn cluster(&self) -> Cluster<'_> {
        Cluster {
            plan: &self.plan,
            traits: &self.traits,
            model: None,
            kinds: &[],
            now: self.now,
            heal: self.plan.heal,
            end: self.end,
            clients_until: self.clients_until,
            coverage: &self.coverage,
            network: &self.network,
            fault_log: &self.log,
            state: self,
            history: self,
            declarations: Some(self),
            hosted: self.hosting.is_some().then_some(self),
        }
    }

    pub(super) fn observe(&mut self, node: NodeId) -> &mut Observation {
        &mut self.nodes[node.index()].observation
    }

    /// Lets the nodes commit entries, of which each has applied this many.
    pub(super) fn commit(&mut self, applied: [u64; 3]) {
        for (node, applied) in self.nodes.iter_mut().zip(applied) {
            (node.observation.commit, node.observation.applied) = (applied, applied);
            self.coverage.commits = self.coverage.commits.max(applied);
        }
    }

    /// Adds a permanent fault that has had an effect.
    pub(super) fn inject(&mut self, kind: &'static str, at: Instant, action: Action) {
        let fault = InjectedFault { kind, args: Args::default(), at, lasting: None, permanent: true, acted: 1 };
        self.faults.push(fault);
        self.actions.push(action);
    }

    /// Crashes a node for good.
    pub(super) fn crash(&mut self, node: NodeId) {
        self.nodes[node.index()] = NodeState { incarnation: 1, last_role: Role::Follower, ..NodeState::default() };
        self.inject(
            "crash",
            at(1),
            Action::Crash { nodes: vec![node], keep: DiskAfterCrash::Nothing, after_effects: 0 },
        );
    }

    /// Degrades a node for good.
    pub(super) fn slow_down(&mut self, node: NodeId) {
        let trouble = DiskTrouble::Slow(Delay::Fixed(Span::secs(1)));
        self.inject("slow-disk", at(1), Action::Disk { nodes: vec![node], trouble });
    }

    /// Lets the client invoke an operation of the key-value store, such as `get k1`.
    pub(super) fn invoke(&mut self, judge: &mut Judge, op: &str) {
        let op = Op::Kv(op.parse().unwrap());
        judge.on_request(C1, Any::is_read(&op), self.now);
        self.client.seq += 1;
        self.client.pending = Some(self.history.len());
        self.client.unserved_since = Some(self.now);
        let (id, invoked) =
            (OpId { client: C1, seq: self.client.seq }, Moment { order: 2 * self.client.seq, at: self.now });
        self.history.push(Operation { id, op, invoked, node: N1, outcome: Outcome::Unknown });
    }

    /// Does the same, and answers at once: `get k1 → 7`.
    pub(super) fn call(&mut self, judge: &mut Judge, call: &str) {
        let (op, ret) = call.split_once(" → ").unwrap();
        self.invoke(judge, op);
        let returned = Moment { order: 2 * self.client.seq + 1, at: self.now };
        self.history.last_mut().unwrap().outcome = Outcome::Ok { ret: Ret::Kv(ret.parse().unwrap()), returned };
        (self.client.pending, self.client.unserved_since) = (None, None);
        self.coverage.completed_ops += 1;
        judge.on_success(C1, self.now);
    }

    pub(super) fn judge(&self) -> Judge {
        Judge::new(&self.plan, &self.traits, &|_| None)
    }

    pub(super) fn heal(&mut self, judge: &mut Judge) {
        self.now = at(10);
        let core = health::Health::expected(&self.cluster()).core(&self.cluster());
        judge.after_heal(&self.cluster(), &core, true);
        self.now = at(11);
    }

    /// Returns a judge after the heal, since which a write and a read have succeeded.
    pub(super) fn served(&mut self) -> Judge {
        let mut judge = self.judge();
        self.heal(&mut judge);
        self.call(&mut judge, "put k1 1 → ok");
        self.call(&mut judge, "get k1 → 1");
        judge
    }

    /// Lets the time pass without any event, until the judge ends the run.
    pub(super) fn finish(&mut self, judge: &mut Judge) {
        while !judge.is_over() {
            let horizon = judge.next_check().map_or(self.end, |at| at.max(self.now).min(self.end));
            if !judge.on_horizon(&self.cluster(), horizon) {
                judge.end();
            }
            for request in judge.take_requests() {
                match request {
                    Request::AdvanceTo(now) => self.now = now,
                    Request::EndAt(end) => self.end = end,
                    _ => {}
                }
            }
            assert!(self.end < at(600), "the run does not end");
        }
        judge.conclude(&self.cluster());
    }
}

impl State for Fake {
    fn node(&self, node: NodeId) -> NodeState {
        self.nodes[node.index()]
    }
    fn client(&self, _: ClientId) -> ClientState {
        self.client
    }
    fn targets(&self) -> Vec<NodeView> {
        Vec::new()
    }
    fn faults(&self) -> &[InjectedFault] {
        &self.faults
    }
    fn faults_in_force(&self) -> Vec<InForce<'_>> {
        (0..self.actions.len()).map(|index| (index, &self.faults[index], &self.actions[index])).collect()
    }
    fn unread_damage(&self, _: NodeId) -> Vec<usize> {
        Vec::new()
    }
    fn forgotten_voters(&self, _: NodeId) -> (u64, &[VoterSet]) {
        (0, &[])
    }
    fn own_clock(&self, _: NodeId) -> Clock {
        Clock::new(0, 0)
    }
    fn settled_voters(&self) -> Option<&VotersOfKeys> {
        self.settled.as_ref()
    }
    fn requested_members(&self) -> Option<&[NodeId]> {
        None
    }
    fn has_measured_requests(&self) -> bool {
        false
    }
    fn unserved_clients(&self) -> Vec<ClientId> {
        Vec::new()
    }
    fn set_checking(&self, _: bool) {}
}

impl Declarations for Fake {
    fn highest_log_term(&self, _: NodeId) -> u64 {
        0
    }
    fn learners(&self, _: NodeId) -> Vec<NodeId> {
        Vec::new()
    }
    fn load(&self, node: NodeId) -> NodeLoad {
        NodeLoad { is_rebalancing: self.rebalancing == Some(node), ..NodeLoad::default() }
    }
    fn is_restored(&self, _: NodeId) -> bool {
        false
    }
    fn voter_sets(&self, _: NodeId, _: facts::Cluster) -> Option<Vec<VoterSet>> {
        Some(vec![VoterSet::majority(self.replicas())])
    }
    fn commit_quorum(&self, _: NodeId, voters: &VoterSet) -> usize {
        voters.quorum
    }
    fn voters_of(&self, _: NodeId, _: crate::base::id::Key) -> Option<VoterSet> {
        None
    }
    fn share_voter_sets(&self, _: NodeId, _: NodeId) -> bool {
        true
    }
    fn replicas(&self) -> BTreeSet<NodeId> {
        NodeId::all(3).collect()
    }
    fn other_quorums(&self) -> Vec<VoterSet> {
        Vec::new()
    }
    fn replaceable_disks(&self) -> Option<VoterSet> {
        None
    }
    fn named(&self, _: &str, _: &dyn Fn(NodeId) -> bool) -> Vec<NodeId> {
        Vec::new()
    }
    fn invariants(&self) -> Vec<Invariant> {
        vec![
            Invariant { name: ORDERED, is_after_heal: false, unchecked: None, evidence: None },
            Invariant { name: KEPT, is_after_heal: true, unchecked: self.unchecked, evidence: None },
            Invariant { name: CONVERGENCE, is_after_heal: true, unchecked: None, evidence: None },
        ]
    }
    fn after_heal(&self, _: Now, included: &dyn Fn(NodeId) -> bool, _: &dyn History) -> CheckResult {
        self.calls.borrow_mut().insert("after_heal");
        match self.loser {
            Some(node) if included(node) => Err(InvariantViolation::new(KEPT, "a write is lost").irreparable()),
            _ => Ok(()),
        }
    }
    fn divergence(&self, replicas: &[NodeId]) -> Option<String> {
        self.calls.borrow_mut().insert("divergence");
        let differs = |node: &NodeId| self.states[node.index()] != self.states[replicas[0].index()];
        replicas.iter().any(differs).then(|| "the replicas differ".to_owned())
    }
    fn excuse(&self, _: &InvariantViolation) -> Option<String> {
        None
    }
    fn doc(&self, _: &str) -> Option<&'static str> {
        Some("it holds")
    }
    fn tolerates(&self, _: Excess) -> bool {
        false
    }
    fn rules(&self) -> Option<&Rules> {
        self.rules.as_deref()
    }
}

impl History for Fake {
    fn values(&self) -> &dyn std::any::Any {
        &self.history
    }
    fn len(&self) -> usize {
        self.history.len()
    }
    fn get(&self, index: usize) -> OperationRef<'_> {
        let Operation { id, op, invoked, outcome, .. } = &self.history[index];
        let returned = matches!(outcome, Outcome::Ok { .. });
        OperationRef { id: *id, op, invoked: invoked.at, returned, is_read: Any::is_read(op) }
    }
    fn describe(&self, index: usize) -> String {
        self.history[index].op.to_string()
    }
    fn turn(&self, _: OpId) -> NextRequest {
        if self.clients_until > Instant::ZERO { NextRequest::Paced } else { NextRequest::Over }
    }
    fn built_in(&self) -> Operations<Any> {
        self.history.clone()
    }
    fn has_transactions(&self) -> bool {
        false
    }
    fn has_returned_data(&self) -> bool {
        (0..self.len()).map(|index| self.get(index)).any(|op| op.is_read && op.returned)
    }
    fn unread(&self, since: Instant) -> Unread {
        crate::judge::unread::find::<Any>(&self.history, since)
    }
    fn reads_after_scripts(&self) -> bool {
        false
    }
    fn has_final_reads(&self) -> bool {
        self.missing_reads.is_some()
    }
    fn count_missing_reads(&self, _: Instant, _: &dyn Fn(NodeId) -> bool) -> Option<usize> {
        self.missing_reads
    }
    fn check(&self, plan: &Plan, _: Responses<'_>) -> HistoryResult {
        self.calls.borrow_mut().insert("check");
        let verdict = if plan.level().is_some() { Verdict::Pass } else { judge_history(&self.history, plan) };
        HistoryResult { verdict, is_of_workload: false }
    }
    fn review(&self, _: &[usize]) -> Option<Verdict> {
        None
    }
}

impl HostedNodes for Fake {
    fn hosting(&self) -> &Hosting {
        self.hosting.as_ref().unwrap()
    }
    fn indexes(&self) -> &AppliedIndexes {
        &self.indexes
    }
    fn reads_start(&self) -> Instant {
        at(18)
    }
    fn has_test_commands(&self) -> bool {
        false
    }
    fn awaits_test_commands(&self) -> bool {
        false
    }
    fn booted_at(&self, _: NodeId) -> Instant {
        Instant::ZERO
    }
    fn has_become_ready(&self, _: NodeId) -> bool {
        true
    }
    fn operated_voter_sets(&self) -> Option<Vec<VoterSet>> {
        None
    }
    fn joining_node(&self) -> Option<NodeId> {
        None
    }
    fn describe_operator(&self) -> Vec<String> {
        Vec::new()
    }
}
