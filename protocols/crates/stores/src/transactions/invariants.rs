//! What must hold of transactions over several groups, besides Raft's properties of each: what Gray
//! & Lamport demand of atomic commitment (§2, §3), of groups in the place of nodes.
//!
//! The monitor carries out the log of each group by itself, entry by entry, as soon as a node has
//! applied it. So it sees each step, also those that a node takes at one blow.

use shaketable_protocols::raft::invariants::PROPERTIES as RAFT;
use shaketable_protocols::raft::types::Payload;
use shaketable_protocols::shared::locking::contested;
use shaketable_protocols::shared::nested_map::NestedMap;
use shaketable_protocols::shared::tables::joined;
use shaketable_sim::base::id::{ClientId, NodeId, OpId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Span;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::node::Invariants;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::Any;
use shaketable_sim::spec::history::History;

use super::store::{Group, Ret, State, Step, Store};
use super::{Config, Transactions};
use crate::host::follower::{self, News};
use crate::host::invariants::PROPERTY;

/// No two groups decide differently. Commit §2
pub const ATOMIC_COMMITMENT: &str = "atomic-commitment";
/// A decision holds for ever. Commit §2
pub const DECISION_STABLE: &str = "decision-stable";
/// A commit needs all groups. Commit §2, §3
pub const COMMIT_NEEDS_ALL_PREPARED: &str = "commit-needs-all-prepared";
/// Two-phase locking. Recovery §3
pub const LOCKS_HELD: &str = "locks-held";
/// An operation takes effect once. Commit §2
pub const ONCE: &str = "once";
/// Nothing stays open. Percolator §2.2
pub const NO_ORPHANS: &str = "no-orphans";

const OWN: [Property; 6] = [
    Property {
        name: ATOMIC_COMMITMENT,
        doc: "all groups that decide a transaction reach the same decision (Commit §2, consistency)",
    },
    Property { name: DECISION_STABLE, doc: "the first decision on a transaction is final (Commit §2, stability)" },
    Property {
        name: COMMIT_NEEDS_ALL_PREPARED,
        doc: "a transaction commits only if it holds its locks in all of its groups (Commit §2, §3)",
    },
    Property {
        name: LOCKS_HELD,
        doc: "a prepared transaction holds its locks until it is decided (Recovery §3, two-phase locking)",
    },
    Property { name: ONCE, doc: "an operation takes effect at most once, however often it is retried (Commit §2)" },
    Property {
        name: NO_ORPHANS,
        doc: "after the heal, no transaction stays open beyond the time bound (Percolator §2.2)",
    },
];

/// All properties, with those of the groups.
pub static PROPERTIES: &[Property] = joined!(Property: &OWN, RAFT, &[PROPERTY]);

/// What the earlier node did, in the report of a violation.
const COMMITTED: &str = "committed the transaction";

/// Checks the properties during a run.
#[derive(Clone, Debug, Default)]
pub struct Atomicity {
    now: Now,
    /// How long a transaction may be open before somebody ends it.
    abandoned: Span,
    groups: Vec<Follower>,
    /// What was decided about each transaction, the group that did so first, and where.
    decided: NestedMap<ClientId, RequestId, (bool, Group, NodeEvent)>,
    /// The attempt at each operation that has committed.
    committed: NestedMap<ClientId, OpId, (RequestId, NodeEvent)>,
    selection: Selection,
}

/// The monitor's replica of a group.
#[derive(Clone, Debug)]
struct Follower {
    log: follower::Follower,
    state: State,
    /// Since when each transaction has locked lists.
    open: Map<RequestId, NodeEvent>,
    /// Since when each commit that it has decided waits for another group to carry it out.
    unclosed: Map<OpId, NodeEvent>,
    /// The transactions whose appends are in the lists.
    applied: NestedMap<ClientId, RequestId, NodeEvent>,
}

impl Invariants<Transactions> for Atomicity {
    const PROPERTIES: &'static [Property] = PROPERTIES;
    const AFTER_HEAL: &'static [&'static str] = &[NO_ORPHANS, PROPERTY.name];

    fn evidence(property: &str) -> Option<&'static str> {
        match property {
            ATOMIC_COMMITMENT | DECISION_STABLE | COMMIT_NEEDS_ALL_PREPARED | LOCKS_HELD => Some("decisions-logged"),
            ONCE => Some("completed-writes"),
            _ => None,
        }
    }

    fn new(_: usize) -> Self {
        Atomicity::default()
    }

    fn configured(self, config: &Config) -> Self {
        let follower = Follower {
            log: follower::Follower::new(),
            state: State::default(),
            open: Map::new(),
            unclosed: Map::new(),
            applied: NestedMap::default(),
        };
        Atomicity { abandoned: config.layer.abandoned, groups: vec![follower; config.groups], ..self }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, id: NodeId, node: &Transactions) -> Result<(), Box<InvariantViolation>> {
        let here = NodeEvent::of(id, self.now);
        for (group, replica) in (0..).zip(node.groups()) {
            let follower = &mut self.groups[group as usize];
            match follower.log.news(replica) {
                None => {}
                Some(News::Restored) => {
                    let state = replica.service().objects().next().map(|(_, state)| state.clone());
                    follower.adopt(state.unwrap_or_default(), here);
                    for (op, verdict) in follower.state.verdicts.iter() {
                        if let Some((attempt, _)) = verdict.winner {
                            self.committed
                                .get_or_insert_with((op.client, *op), || (RequestId { op: *op, attempt }, here));
                        }
                    }
                }
                Some(News::Entries(entries)) => {
                    for entry in entries {
                        if let Payload::Command { op, .. } = &entry.payload {
                            let ret = Store::apply(&mut self.groups[group as usize].state, op);
                            self.look(group, &op.step, &ret, here)?;
                        }
                    }
                }
            }
        }
        Ok(())
    }

    /// A leader may report a prepare record as committed and crash within the same handler.
    fn before_crash(&mut self, id: NodeId, node: &Transactions) -> Result<(), Box<InvariantViolation>> {
        self.after_event(id, node)
    }

    fn after_heal(&mut self, _: &[Option<&Transactions>], _: &History<Any>) -> Result<(), Box<InvariantViolation>> {
        let bound = self.abandoned.times(4);
        for (group, follower) in self.groups.iter().enumerate() {
            let old = |(_, since): &(&RequestId, &NodeEvent)| self.now.at.since(since.at) > bound;
            if let Some((id, since)) = follower.open.iter().find(old) {
                let story = format!(
                    "{id} has held locks in group {} since {}; expected it to end within {bound}",
                    group + 1,
                    since.at
                );
                return Err(InvariantViolation::new(NO_ORPHANS, story)
                    .about(id.op)
                    .against(*since, "granted the locks"));
            }
            if let Some((op, since)) = follower.unclosed.iter().find(|(_, since)| self.now.at.since(since.at) > bound) {
                let story = format!("{op} committed at {}, but not all groups applied it within {bound}", since.at);
                return Err(InvariantViolation::new(NO_ORPHANS, story).about(*op).against(*since, COMMITTED));
            }
        }
        Ok(())
    }
}

impl Follower {
    /// Goes on from this state of the group.
    fn adopt(&mut self, state: State, now: NodeEvent) {
        let locked = state.prepared.iter().filter(|(_, branch)| branch.reads.is_some());
        let open = locked.map(|(id, _)| (*id, *self.open.get(id).unwrap_or(&now)));
        let unclosed = state.verdicts.iter().filter(|(_, verdict)| !verdict.groups.is_empty());
        let unclosed = unclosed.map(|(op, _)| (*op, *self.unclosed.get(op).unwrap_or(&now)));
        (self.open, self.unclosed) = (open.collect(), unclosed.collect());
        self.state = state;
    }
}

impl Atomicity {
    /// Looks at what a group has just done.
    fn look(&mut self, group: Group, step: &Step, ret: &Ret, now: NodeEvent) -> Result<(), Box<InvariantViolation>> {
        match (step, ret) {
            (Step::Prepare { id, steps, .. }, Ret::Locked(_)) => {
                let follower = &mut self.groups[group as usize];
                follower.open.get_or_insert_with(*id, || now);
                let locked = follower.state.prepared.iter().filter(|(_, branch)| branch.reads.is_some());
                let others = locked.filter(|(other, _)| *other != id);
                for (other, held) in others {
                    if let Some(list) = contested(steps, &held.steps) {
                        let story = format!(
                            "{id} locks {list} in group {}, but {other} still holds a conflicting lock",
                            group + 1
                        );
                        let violation = InvariantViolation::new(LOCKS_HELD, story).about(id.op).about(other.op);
                        return self.selection.report(
                            violation.against_any(follower.open.get(other).copied(), "granted the conflicting lock"),
                        );
                    }
                }
                Ok(())
            }
            (Step::Decide { id, groups, .. }, Ret::Stands(decision, _)) => {
                let commit = decision.is_commit();
                self.decided(group, *id, commit, now)?;
                if commit {
                    self.committed(group, *id, groups, now)?;
                }
                let follower = &mut self.groups[group as usize];
                if follower.state.verdicts.get(&id.op).is_some_and(|verdict| !verdict.groups.is_empty()) {
                    follower.unclosed.get_or_insert_with(id.op, || now);
                }
                self.ended(group, *id, commit, now)
            }
            (Step::Decide { id, .. }, _) => self.ended(group, *id, false, now),
            (Step::Finish { id, commit, .. }, _) => self.ended(group, *id, *commit, now),
            (Step::Close { id }, _) => {
                self.groups[group as usize].unclosed.remove(&id.op);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// A group has carried out a decision, or a copy of it.
    fn ended(
        &mut self,
        group: Group,
        id: RequestId,
        commit: bool,
        now: NodeEvent,
    ) -> Result<(), Box<InvariantViolation>> {
        let Follower { state, open, applied, .. } = &mut self.groups[group as usize];
        let mut gone = Vec::new();
        open.retain(|known, since| {
            state.prepared.contains_key(known) || {
                gone.push((*known, *since));
                false
            }
        });
        if let Some((other, since)) = gone.iter().find(|(known, _)| *known != id) {
            let story = format!("finishing {id} released the locks of {other} in group {}", group + 1);
            let violation = InvariantViolation::new(LOCKS_HELD, story).about(id.op).about(other.op);
            self.selection.report(violation.against(*since, "granted the released locks"))?;
            gone.retain(|(known, _)| *known == id);
        }
        if gone.is_empty() {
            return Ok(()); // A copy, or a transaction that has locked nothing here.
        }
        if commit && let Some(first) = applied.insert((id.op.client, id), now) {
            let story = format!("group {} applied {id} twice; expected once", group + 1);
            self.selection
                .report(InvariantViolation::new(ONCE, story).about(id.op).against(first, "applied the transaction"))?;
        }
        self.decided(group, id, commit, now)
    }

    fn decided(
        &mut self,
        group: Group,
        id: RequestId,
        commit: bool,
        now: NodeEvent,
    ) -> Result<(), Box<InvariantViolation>> {
        let (known, first, by) = *self.decided.get_or_insert_with((id.op.client, id), || (commit, group, now));
        if known == commit {
            return Ok(());
        }
        let (is, was) = if commit { ("commits", "aborted the transaction") } else { ("aborts", COMMITTED) };
        let (property, story) = if first == group {
            (DECISION_STABLE, format!("group {} {is} {id}, but it had already {was}", group + 1))
        } else {
            (ATOMIC_COMMITMENT, format!("group {} {is} {id}, but group {} had already {was}", group + 1, first + 1))
        };
        self.selection.report(InvariantViolation::new(property, story).about(id.op).against(by, was))
    }

    /// A transaction has committed in the log of its home.
    fn committed(
        &mut self,
        home: Group,
        id: RequestId,
        groups: &[Group],
        now: NodeEvent,
    ) -> Result<(), Box<InvariantViolation>> {
        let Some((first, by)) = self.committed.insert((id.op.client, id.op), (id, now)) else {
            return self.all_prepared(home, id, groups);
        };
        if first == id {
            self.committed.insert((id.op.client, id.op), (id, by)); // A copy of the decision.
        } else {
            let story =
                format!("{id} commits, but {first}, another attempt of the same operation, has already committed");
            self.selection
                .report(InvariantViolation::new(ONCE, story).about(id.op).against(by, "committed the other attempt"))?;
            if self.groups[home as usize].applied.get(&(id.op.client, id)).is_none() {
                return self.all_prepared(home, id, groups);
            }
        }
        Ok(())
    }

    fn all_prepared(&self, home: Group, id: RequestId, groups: &[Group]) -> Result<(), Box<InvariantViolation>> {
        let prepared = |group: &&Group| self.groups[**group as usize].open.contains_key(&id);
        match groups.iter().chain([&home]).find(|group| !prepared(group)) {
            None => Ok(()),
            Some(group) => {
                let story = format!("{id} commits, but holds no locks in group {}", group + 1);
                self.selection.report(InvariantViolation::new(COMMIT_NEEDS_ALL_PREPARED, story).about(id.op))
            }
        }
    }
}
