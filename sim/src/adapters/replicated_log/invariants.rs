//! What must hold for the logs of all nodes, whatever crate keeps them.

use std::mem;
use std::ops::RangeInclusive;

use super::members::Quorums;
use super::progress::{Entry, LogEvent};
use super::tracked::{TrackedLog, at};
use super::{Consensus, ReplicatedLog};
use crate::adapters::tasks::Tasks;
use crate::base::id::NodeId;
use crate::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use crate::facts::view::Subject;
use crate::node::Invariants;

#[cfg(test)]
mod tests;

/// All nodes apply the same command at each index.
pub const AGREEMENT: &str = "agreement";
/// An entry is applied or reported as committed only once it is on the disks of a majority.
pub const QUORUM: &str = "quorum";
/// Entries are applied in order, the commit index of a running node never decreases, and a node
/// removes a committed entry from its log only while a majority still has it, in logs or snapshots.
pub const NO_RETREAT: &str = "no-retreat";

type Checked = Result<(), Box<InvariantViolation>>;

/// Checks the logs of all nodes.
#[derive(Clone, Debug)]
pub struct LogInvariants {
    /// See [`Consensus::LOG_MATCHING`].
    log_matching: bool,
    nodes: Vec<Seen>,
    quorums: Quorums,
    /// By index, from 1: the entries that a node has applied or reported as committed.
    decided: Vec<Option<Decided>>,
    /// Reported commit indexes are checked up to here.
    commit: u64,
    /// What disks have lost although a sync had reported it as durable: the node, and the indexes.
    lost: Vec<(NodeId, RangeInclusive<u64>)>,
    /// The index of the last violation.
    wrong: u64,
    selection: Selection,
    now: Now,
}

/// What was seen of a node.
#[derive(Clone, Debug, Default)]
struct Seen {
    log: TrackedLog,
    /// Number of log events of its earlier incarnations.
    earlier: usize,
    /// Number of log events since it started.
    events: usize,
    /// The last index of the snapshot that it restored most recently, or found at its start.
    snapshot: u64,
    applied: u64,
    commit: u64,
    /// Whether its disk has lost something without a sign.
    lies: bool,
    /// The last index of its log, if it has started in the present event.
    recovered: Option<u64>,
}

#[derive(Clone, Copy, Debug)]
struct Decided {
    entry: Entry,
    /// The first node to apply it or, until then, to report it as committed.
    by: NodeEvent,
    applied: bool,
}

impl LogInvariants {
    fn of(nodes: usize, log_matching: bool) -> Self {
        LogInvariants {
            log_matching,
            nodes: vec![Seen::default(); nodes],
            quorums: Quorums::new(nodes),
            decided: Vec::new(),
            commit: 0,
            lost: Vec::new(),
            wrong: 0,
            now: Now::default(),
            selection: Selection::default(),
        }
    }

    /// Checks the log events of one event of a node. Returns the first violation that is enabled.
    fn check_event(&mut self, id: NodeId, events: &[LogEvent]) -> Checked {
        let mut first = None;
        for event in events.iter().map(Some).chain([None]) {
            let checked = match event {
                Some(&event) => self.check(id, event),
                None => self.check_removals(id),
            };
            if let Err(violation) = self.selection.filter(checked) {
                first.get_or_insert((violation, self.wrong));
            }
        }
        let Some((violation, wrong)) = first else { return Ok(()) };
        self.wrong = wrong;
        Err(violation)
    }

    fn check(&mut self, id: NodeId, event: LogEvent) -> Checked {
        let seen = &mut self.nodes[id.index()];
        seen.events += 1;
        let position = seen.earlier + seen.events;
        match event {
            LogEvent::Started { first, last } => {
                seen.log.remove(first);
                seen.recovered = Some(last);
            }
            LogEvent::Written(index, new) => {
                let equal = |old: Entry| old.command == new.command && (old.term == new.term || !self.log_matching);
                seen.log.write(index, new, position, equal);
                self.quorums.note_write(index);
            }
            LogEvent::Synced(events) => seen.log.sync(seen.earlier + events),
            LogEvent::Removed(from) => {
                seen.log.remove(from);
                seen.log.note_truncation(position);
            }
            LogEvent::Restored(index) => {
                seen.snapshot = index;
                let last = mem::replace(&mut seen.applied, index);
                if index < last {
                    let story = format!("{id} rolls back from entry {last} to a snapshot that ends at entry {index}");
                    return Err(self.violation(NO_RETREAT, index, story));
                }
            }
            LogEvent::Committed(index) => {
                let last = mem::replace(&mut seen.commit, index);
                if index < last {
                    let story = format!("{id} lowers its commit index from {last} to {index}");
                    return Err(self.violation(NO_RETREAT, last, story));
                }
                return self.check_committed(id, index);
            }
            LogEvent::Applied(index, entry) => {
                let last = mem::replace(&mut seen.applied, index);
                let checked = self.check_applied(id, index, entry);
                if index != last + 1 {
                    let story = format!("{id} applies entry {index} after entry {last}");
                    let violation = self.violation(NO_RETREAT, index, story);
                    self.selection.report(violation)?;
                }
                return checked;
            }
        }
        Ok(())
    }

    fn violation(&mut self, property: &'static str, index: u64, story: String) -> Box<InvariantViolation> {
        self.wrong = index;
        InvariantViolation::new(property, story).subject(Subject::Index(index))
    }

    /// Returns whether two entries at one index are replicas of each other.
    fn is_same(&self, one: Entry, other: Entry) -> bool {
        if self.log_matching { one.term == other.term } else { one.command == other.command }
    }

    /// Returns whether a node has an entry on its disk, in a log or a snapshot.
    fn holds(&self, node: NodeId, index: u64, entry: Entry) -> bool {
        let seen = &self.nodes[node.index()];
        index <= seen.snapshot || seen.log.durable(index).is_some_and(|own| self.is_same(own, entry))
    }

    fn holders(&self, index: u64, entry: Entry) -> impl Iterator<Item = NodeId> {
        NodeId::all(self.nodes.len()).filter(move |&node| self.holds(node, index, entry))
    }

    fn has_majority(&self, index: u64, entry: Entry) -> bool {
        self.quorums.is_quorum(index, &|node| self.holds(node, index, entry))
    }

    fn name(&self, index: u64, entry: Entry) -> String {
        if self.log_matching { format!("entry {index} of term {}", entry.term) } else { format!("entry {index}") }
    }

    fn describe_holders(&self, index: u64, entry: Option<Entry>) -> String {
        let holders = entry.into_iter().flat_map(|entry| self.holders(index, entry));
        let holders: Vec<_> = holders.map(|node| node.to_string()).collect();
        let holders = if holders.is_empty() { "none".to_owned() } else { holders.join(", ") };
        format!("durable on {holders} of {} nodes", self.nodes.len())
    }

    /// Checks the entries that are missing from a log when an event is over.
    fn check_removals(&mut self, id: NodeId) -> Checked {
        let seen = &mut self.nodes[id.index()];
        let (removed, recovered) = (seen.log.take_removed(), seen.recovered.take());
        if let Some(last) = recovered {
            if mem::take(&mut seen.lies) {
                let ends = removed.first().zip(removed.last());
                self.lost.extend(ends.map(|(from, to)| (id, from.0.min(last + 1)..=to.0)));
                return Ok(());
            }
            if !seen.log.has_unsynced_truncation() {
                return Ok(()); // Any loss is the disk's fault.
            }
        }
        removed.into_iter().try_for_each(|(index, entry)| self.check_removed(id, index, entry, recovered.is_some()))
    }

    /// A node may remove a committed entry while a majority keeps it, because every later quorum
    /// then includes a node that has it.
    fn check_removed(&mut self, id: NodeId, index: u64, entry: Entry, by_crash: bool) -> Checked {
        let decided = self.decided.get(index as usize - 1).copied().flatten();
        let Some(Decided { by, applied, .. }) = decided.filter(|decided| self.is_same(decided.entry, entry)) else {
            return Ok(());
        };
        let (left, of) = (self.holders(index, entry).count(), self.nodes.len());
        if self.has_majority(index, entry) {
            return Ok(());
        }
        let verb = if by_crash { "crashed while rewriting its log and lost" } else { "removes" };
        let (did, did_it) = if applied { ("applied", "applied it") } else { ("committed", "committed it") };
        let name = self.name(index, entry);
        let mut story = format!("{id} {verb} {name}, which {} {did}: it remains on {left} of {of} nodes", by.node);
        if let Some(new) = self.nodes[id.index()].log.entry(index).filter(|new| new.command == entry.command) {
            story += &format!(". It rewrites the command in term {}, which `LOG_MATCHING` forbids", new.term);
        }
        Err(self.violation(NO_RETREAT, index, story).against(by, did_it))
    }

    /// Checks that a majority has an entry at each index up to a reported commit index. The node's
    /// own log is not consulted: it may learn the index before it has the entries.
    fn check_committed(&mut self, id: NodeId, commit: u64) -> Checked {
        for index in self.commit + 1..=commit {
            let in_snapshot = self.nodes.iter().any(|seen| index <= seen.snapshot);
            if at(&mut self.decided, index).is_none() && !in_snapshot {
                let entries = self.nodes.iter().filter_map(|seen| seen.log.durable(index));
                let rank = |&entry: &Entry| (self.has_majority(index, entry), self.holders(index, entry).count());
                let best = entries.max_by_key(rank);
                let Some(entry) = best.filter(|&entry| self.has_majority(index, entry)) else {
                    let holders = self.describe_holders(index, best);
                    let story = format!("{id} reports commit index {commit}, but entry {index} is {holders}");
                    return Err(self.violation(QUORUM, index, story));
                };
                *at(&mut self.decided, index) =
                    Some(Decided { entry, by: NodeEvent::of(id, self.now), applied: false });
            }
            self.commit = index;
        }
        Ok(())
    }

    fn check_applied(&mut self, id: NodeId, index: u64, entry: Entry) -> Checked {
        let decided = at(&mut self.decided, index);
        if let Some(Decided { entry: first, by, applied: true }) = *decided {
            if first.command == entry.command {
                return Ok(());
            }
            let story = format!("{id} and {} apply different commands at index {index}", by.node);
            return Err(self.violation(AGREEMENT, index, story).against(by, "applied the other command"));
        }
        *decided = Some(Decided { entry, by: NodeEvent::of(id, self.now), applied: true });
        if self.has_majority(index, entry) {
            return Ok(());
        }
        let (name, holders) = (self.name(index, entry), self.describe_holders(index, Some(entry)));
        let mut story = format!("{id} applies {name}, which is {holders}");
        if self.nodes[id.index()].log.entry(index).is_some_and(|own| !self.is_same(own, entry)) {
            story += ". Its own log has another command there, according to `Consensus::command`";
        }
        Err(self.violation(QUORUM, index, story))
    }
}

impl<C: Consensus> Invariants<Tasks<ReplicatedLog<C>>> for LogInvariants {
    const PROPERTIES: &'static [Property] = &[
        Property { name: AGREEMENT, doc: "all nodes apply the same command at each index" },
        Property {
            name: QUORUM,
            doc: "an entry is applied or reported as committed only after it is durable on a majority of nodes",
        },
        Property {
            name: NO_RETREAT,
            doc: "a node applies entries in order, never lowers its commit index, and removes a committed entry \
                  only while a majority has it",
        },
    ];

    fn new(nodes: usize) -> Self {
        LogInvariants::of(nodes, C::LOG_MATCHING)
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, id: NodeId, node: &Tasks<ReplicatedLog<C>>) -> Checked {
        let progress = node.state();
        let events = &progress.events[self.nodes[id.index()].events..];
        if let Some(members) = &progress.members {
            // The former configuration also counts for the entries of this event.
            for event in events {
                if let LogEvent::Written(index, _) = event {
                    self.quorums.note_write(*index);
                }
            }
            self.quorums.update(id, members);
        }
        if events.is_empty() { Ok(()) } else { self.check_event(id, events) }
    }

    /// A crash in the middle of an event leaves it unchecked, because only some of its writes have
    /// happened. The recovered log shows which.
    fn before_crash(&mut self, id: NodeId, node: &Tasks<ReplicatedLog<C>>) -> Checked {
        let seen = &mut self.nodes[id.index()];
        for event in &node.state().events[seen.events..] {
            seen.events += 1;
            match *event {
                LogEvent::Synced(events) => seen.log.sync(seen.earlier + events),
                LogEvent::Removed(_) => seen.log.note_truncation(seen.earlier + seen.events),
                _ => {}
            }
        }
        Ok(())
    }

    fn after_crash(&mut self, id: NodeId) {
        let seen = &mut self.nodes[id.index()];
        seen.earlier += mem::take(&mut seen.events);
        (seen.applied, seen.commit) = (0, 0);
    }

    fn after_silent_loss(&mut self, id: NodeId) {
        self.nodes[id.index()].lies = true;
    }

    fn excuse(&self, _: &InvariantViolation) -> Option<String> {
        let (node, lost) = self.lost.iter().find(|(_, lost)| lost.contains(&self.wrong))?;
        let (from, to) = (lost.start(), lost.end());
        Some(format!("the disk of {node} has lost entries {from} to {to}, which a sync had reported as durable"))
    }
}
