//! Invariants of atomic commitment: what Gray & Lamport demand of it (§2, §3), and what locks are
//! for. Checked after every event, on the node that has just acted.
//!
//! The monitor sees what becomes of a transaction on all nodes at once, which no node can. What a
//! crash takes back before it was durable is no violation, since nobody was told of it.

use shaketable_protocols::shared::locking::{appended, contested};
use shaketable_protocols::shared::nested_map::NestedMap;
use shaketable_sim::base::id::{ClientId, Key, NodeId, RequestId};
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::base::time::Span;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::node::Invariants;
use shaketable_sim::spec::any::Any;
use shaketable_sim::spec::history::History;

use super::AtomicCommit;
use super::config::Config;
use super::participant::Branch;
use super::types::News;

/// "It is impossible for one RM to be in the committed state and another to be in the aborted
/// state." Commit §2
pub const ATOMIC_COMMITMENT: &str = "atomic-commitment";
/// A decision holds for ever. Commit §2
pub const DECISION_STABLE: &str = "decision-stable";
/// A commit needs the votes of all. Commit §2, §3
pub const COMMIT_NEEDS_ALL_PREPARED: &str = "commit-needs-all-prepared";
/// Two-phase locking. Recovery §3
pub const LOCKS_HELD: &str = "locks-held";
/// What has committed stays. Commit §2
pub const COMMITS_KEPT: &str = "commits-kept";
/// Nobody stays in doubt. Recovery §7
pub const NO_ORPHANS: &str = "no-orphans";

/// All properties of atomic commitment.
pub static PROPERTIES: &[Property] = &[
    Property {
        name: ATOMIC_COMMITMENT,
        doc: "all nodes that decide a transaction reach the same decision (Commit §2, consistency)",
    },
    Property {
        name: DECISION_STABLE,
        doc: "a node never changes its decision, even across crashes (Commit §2, stability)",
    },
    Property {
        name: COMMIT_NEEDS_ALL_PREPARED,
        doc: "a transaction commits only if every participant is prepared (Commit §2, §3)",
    },
    Property {
        name: LOCKS_HELD,
        doc: "a prepared transaction holds its locks until it is decided (Recovery §3, two-phase locking)",
    },
    Property {
        name: COMMITS_KEPT,
        doc: "a committed transaction is applied or in doubt on every participant, even after crashes (Commit §2)",
    },
    Property {
        name: NO_ORPHANS,
        doc: "after the heal, no participant stays in doubt beyond the time bound (Recovery §7)",
    },
];

/// How many times a participant may ask in vain before it counts as forgotten.
const QUESTIONS: u64 = 20;

/// Checks the properties during a run.
#[derive(Clone, Debug, Default)]
pub struct Atomicity {
    now: Now,
    in_doubt: Span,
    transactions: NestedMap<ClientId, RequestId, Transaction>,
    nodes: Vec<Seen>,
    selection: Selection,
}

/// The monitor's record of one transaction.
#[derive(Clone, Debug, Default)]
struct Transaction {
    /// The participants, if one was seen prepared.
    participants: Vec<NodeId>,
    /// What each node has decided.
    decided: Map<NodeId, (bool, NodeEvent)>,
    /// Whether any node has committed it.
    committed: bool,
    /// By participant: when it was first seen prepared, and what it would append.
    prepared: Map<NodeId, (NodeEvent, Vec<Item>)>,
}

impl Transaction {
    /// Returns the first event at which a node committed it.
    fn first_commit(&self) -> Option<NodeEvent> {
        self.decided.values().filter(|(commit, _)| *commit).map(|(_, by)| *by).min_by_key(|by| by.event)
    }

    /// Returns the event at which a participant voted yes.
    fn vote(&self, participant: NodeId) -> Option<NodeEvent> {
        self.prepared.get(&participant).map(|(vote, _)| *vote)
    }
}

/// An item of a list.
type Item = (Key, u64);

/// The monitor's record of one node.
#[derive(Clone, Debug, Default)]
struct Seen {
    /// Whether it has crashed, and not been checked since.
    booting: bool,
    /// The transactions that are in doubt there.
    in_doubt: Set<RequestId>,
    /// The items that committed transactions have appended there: it has them, or is in doubt.
    owed: Vec<(RequestId, Item)>,
    /// Transactions that have committed while it was down, and for which it was not seen prepared.
    unseen: Vec<RequestId>,
}

impl Invariants<AtomicCommit> for Atomicity {
    const PROPERTIES: &'static [Property] = PROPERTIES;
    const AFTER_HEAL: &'static [&'static str] = &[NO_ORPHANS];

    fn evidence(_: &str) -> Option<&'static str> {
        Some("transactions-prepared")
    }

    fn new(nodes: usize) -> Self {
        Atomicity { nodes: vec![Seen::default(); nodes], ..Atomicity::default() }
    }

    fn configured(self, config: &Config) -> Self {
        Atomicity { in_doubt: config.between_questions(), ..self }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, id: NodeId, node: &AtomicCommit) -> Result<(), Box<InvariantViolation>> {
        if node.faulty {
            return Ok(());
        }
        if std::mem::take(&mut self.nodes[id.index()].booting) {
            self.restarted(id, node)?;
        }
        node.news().iter().try_for_each(|(transaction, news)| match news {
            News::Prepared => self.prepared(id, node, *transaction),
            News::Decided { commit } => self.decided(id, node, *transaction, *commit),
        })
    }

    fn after_heal(&mut self, nodes: &[Option<&AtomicCommit>], _: &History<Any>) -> Result<(), Box<InvariantViolation>> {
        let bound = self.in_doubt.times(QUESTIONS);
        for node in nodes.iter().flatten() {
            for id in node.branches().keys() {
                let known = self
                    .transactions
                    .get(&(id.op.client, *id))
                    .and_then(|transaction| transaction.prepared.get(&node.me));
                let since = known.map(|(since, _)| since);
                if let Some(since) = since.filter(|since| self.now.at.since(since.at) > bound) {
                    let story = format!(
                        "{} is still in doubt about {id}, {} after it voted; expected a decision within {bound}",
                        node.me,
                        self.now.at.since(since.at)
                    );
                    return Err(InvariantViolation::new(NO_ORPHANS, story).about(id.op).against(*since, "voted yes"));
                }
            }
        }
        Ok(())
    }

    fn after_crash(&mut self, id: NodeId) {
        self.nodes[id.index()].booting = true;
    }
}

impl Atomicity {
    /// A node has restarted: it must know everything that it had made durable before it told
    /// others.
    fn restarted(&mut self, id: NodeId, node: &AtomicCommit) -> Result<(), Box<InvariantViolation>> {
        // It may have voted and crashed in the middle of one event.
        node.branches().iter().for_each(|(transaction, branch)| self.note_prepared(id, *transaction, branch));
        let seen = &mut self.nodes[id.index()];
        seen.in_doubt = node.branches().keys().copied().collect();
        if let Some(transaction) = std::mem::take(&mut seen.unseen).iter().find(|id| !seen.in_doubt.contains(id)) {
            let story = format!(
                "{transaction} committed while {id} was down, but {id} is not prepared for it after restarting"
            );
            let commit =
                self.transactions.get(&(transaction.op.client, *transaction)).and_then(Transaction::first_commit);
            let violation = InvariantViolation::new(COMMIT_NEEDS_ALL_PREPARED, story).about(transaction.op);
            self.selection.report(violation.against_any(commit, "committed the transaction"))?;
        }
        let has = |(list, item): &Item| node.lists().get(list).is_some_and(|items| items.contains(item));
        let lost = |(owner, item): &&(RequestId, Item)| !has(item) && !seen.in_doubt.contains(owner);
        for (transaction, (list, item)) in seen.owed.iter().filter(lost) {
            let known = self.transactions.get(&(transaction.op.client, *transaction)).expect("it was decided");
            let breach = if known.decided.contains_key(&id) {
                let story =
                    format!("{id} lost item {item} of {list}, which committed transaction {transaction} had appended");
                InvariantViolation::new(COMMITS_KEPT, story)
            } else {
                let story = format!(
                    "{transaction} committed and {id} had voted yes, but {id} is no longer prepared for it after restarting"
                );
                InvariantViolation::new(COMMIT_NEEDS_ALL_PREPARED, story)
            };
            let breach = breach.about(transaction.op).against_any(known.vote(id), "voted yes");
            self.selection.report(breach.against_any(known.first_commit(), "committed the transaction"))?;
        }
        Ok(())
    }

    /// A participant has voted yes.
    fn prepared(
        &mut self,
        id: NodeId,
        node: &AtomicCommit,
        transaction: RequestId,
    ) -> Result<(), Box<InvariantViolation>> {
        let Some(branch) = node.branches().get(&transaction) else { return Ok(()) };
        self.nodes[id.index()].in_doubt.insert(transaction);
        self.note_prepared(id, transaction, branch);
        let others = node.branches().iter().filter(|(other, _)| **other != transaction);
        for (other, held) in others {
            if let Some(list) = contested(&branch.steps, &held.steps) {
                let story = format!("{id} is prepared for both {transaction} and {other}, which conflict on {list}");
                let since = self.transactions.get(&(other.op.client, *other)).and_then(|known| known.prepared.get(&id));
                let breach = InvariantViolation::new(LOCKS_HELD, story).about(transaction.op).about(other.op);
                let breach = since
                    .into_iter()
                    .fold(breach, |breach, (at, _)| breach.against(*at, "voted yes on the conflicting transaction"));
                return self.selection.report(breach);
            }
        }
        Ok(())
    }

    fn note_prepared(&mut self, id: NodeId, transaction: RequestId, branch: &Branch) {
        let now = NodeEvent::of(id, self.now);
        let known = self.transactions.get_or_insert_with((transaction.op.client, transaction), Transaction::default);
        known.participants.clone_from(&branch.participants);
        let items = branch.steps.iter().filter_map(|step| Some((step.key, appended(step)?)));
        known.prepared.get_or_insert_with(id, || (now, items.collect()));
    }

    /// A node has decided, or was told of a decision.
    fn decided(
        &mut self,
        id: NodeId,
        node: &AtomicCommit,
        transaction: RequestId,
        commit: bool,
    ) -> Result<(), Box<InvariantViolation>> {
        let now = NodeEvent::of(id, self.now);
        let known = self.transactions.get_or_insert_with((transaction.op.client, transaction), Transaction::default);
        let (is, was) =
            if commit { ("commits", "aborted the transaction") } else { ("aborts", "committed the transaction") };
        if let Some((_, before)) = known.decided.get(&id).filter(|(other, _)| *other != commit) {
            let story = format!("{id} {is} {transaction}, but it had already {was}");
            let violation = InvariantViolation::new(DECISION_STABLE, story).about(transaction.op);
            self.selection.report(violation.against(*before, was))?;
        }
        let others = known.decided.values().filter(|(other, by)| *other != commit && by.node != id).map(|(_, by)| *by);
        if let Some(first) = others.min_by_key(|by| by.event) {
            let story = format!("{id} {is} {transaction}, but {} had already {was}", first.node);
            let violation = InvariantViolation::new(ATOMIC_COMMITMENT, story).about(transaction.op);
            self.selection.report(violation.against(first, was))?;
        }
        known.decided.get_or_insert_with(id, || (commit, now));
        if commit && !std::mem::replace(&mut known.committed, true) {
            self.committed(id, transaction)?;
        }
        // A coordinator decides before it carries that out as a participant.
        if !node.branches().contains_key(&transaction) {
            self.nodes[id.index()].in_doubt.remove(&transaction);
        }
        Ok(())
    }

    /// A transaction has committed: all participants must be prepared, and owe its appends from now
    /// on.
    fn committed(&mut self, id: NodeId, transaction: RequestId) -> Result<(), Box<InvariantViolation>> {
        let Atomicity { transactions, nodes, selection, .. } = self;
        let known = &transactions.get(&(transaction.op.client, transaction)).expect("it was decided");
        for other in &known.participants {
            let seen = &mut nodes[other.index()];
            match seen.in_doubt.contains(&transaction) {
                true => {}
                false if seen.booting => seen.unseen.push(transaction),
                false => {
                    let story = format!("{id} commits {transaction}, but participant {other} is not prepared for it");
                    let violation = InvariantViolation::new(COMMIT_NEEDS_ALL_PREPARED, story).about(transaction.op);
                    selection.report(violation.against_any(known.vote(*other), "voted yes"))?;
                }
            }
        }
        for (node, (_, items)) in known.prepared.iter() {
            nodes[node.index()].owed.extend(items.iter().map(|item| (transaction, *item)));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::id::{ClientId, OpId};
    use shaketable_sim::base::rng::Seed;
    use shaketable_sim::base::time::Instant;
    use shaketable_sim::machine::Stored;
    use shaketable_sim::node::{Ctx, Effect, EffectOf, Node, Recovered};
    use shaketable_sim::spec::any;

    use super::super::types::Record;
    use super::*;

    const ME: NodeId = NodeId::at(0);

    /// A cluster of one node, its disk and the monitor.
    struct Alone {
        node: AtomicCommit,
        disk: Vec<Record>,
        monitor: Atomicity,
    }

    /// Runs a handler. Returns the effects.
    fn effects<T>(handler: impl FnOnce(&mut Ctx<'_, AtomicCommit>) -> T) -> (T, Vec<EffectOf<AtomicCommit>>) {
        let (mut rng, mut effects) = (Seed(1).stream("node"), Vec::new());
        let result = handler(&mut Ctx::new(ME, 1, Instant::ZERO, &mut rng, &mut effects));
        (result, effects)
    }

    impl Alone {
        fn boot(monitor: Atomicity, disk: Vec<Record>) -> Result<Alone, &'static str> {
            let config = Config::two_phase(Span::secs(1), Span::secs(1));
            let records = disk.iter().cloned().map(Stored::Intact).collect();
            let recovered = Recovered::new(disk.is_empty(), records);
            let (node, done) = effects(|ctx| AtomicCommit::boot(&config, recovered, ctx));
            let mut alone = Alone { node, disk, monitor };
            alone.monitor.after_event(ME, &alone.node).map_err(|breach| breach.property)?;
            alone.carry_out(done);
            Ok(alone)
        }

        /// Makes everything durable at once, and delivers what the node sends to itself.
        fn carry_out(&mut self, done: Vec<EffectOf<AtomicCommit>>) {
            for effect in done {
                match effect {
                    Effect::Write(record) => self.disk.push(record),
                    Effect::Compact(records) => self.disk = records,
                    Effect::Send { msg, .. } => {
                        let ((), done) = effects(|ctx| self.node.on_message(ME, msg, ctx));
                        self.monitor.after_event(ME, &self.node).expect("nothing is wrong yet");
                        self.carry_out(done);
                    }
                    _ => {}
                }
            }
        }

        fn append(&mut self, seq: u32) {
            let id = RequestId { op: OpId { client: ClientId::at(0), seq }, attempt: 1 };
            let op = format!("append k1 {seq}").parse().map(any::Op::Lists).expect("a transaction");
            let ((), done) = effects(|ctx| self.node.on_request(id, op, ctx));
            self.carry_out(done);
        }

        /// Restarts the node without the last records that match.
        fn restart_without(mut self, lost: impl Fn(&Record) -> bool) -> Result<Alone, &'static str> {
            Invariants::<AtomicCommit>::after_crash(&mut self.monitor, ME);
            self.disk.retain(|record| !lost(record));
            Alone::boot(self.monitor, self.disk)
        }
    }

    #[test]
    fn a_node_that_restarts_without_what_it_has_committed_is_caught() {
        let committed = || {
            let mut alone = Alone::boot(Invariants::<AtomicCommit>::new(1), Vec::new()).expect("nothing is wrong yet");
            (1..=3).for_each(|seq| alone.append(seq));
            assert_eq!(alone.node.lists()[&Key::at(0)], [1, 2, 3]);
            alone
        };
        assert!(committed().restart_without(|_| false).is_ok());
        let second = |record: &Record| match record {
            Record::Prepared { id, .. } | Record::Settled { id, .. } => id.op.seq == 2,
            _ => false,
        };
        assert_eq!(committed().restart_without(second).err(), Some(COMMITS_KEPT));
        // Without its last records, the node is in doubt again, and has lost nothing.
        let last = |record: &Record| match record {
            Record::Settled { id, .. } | Record::Ended { id } => id.op.seq == 3,
            _ => false,
        };
        assert!(committed().restart_without(last).is_ok());
    }
}
