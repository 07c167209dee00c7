//! The five properties of Raft's Figure 3, and two of configurations on which they rest. They are
//! checked after every event, on the server that has just acted.
//!
//! - The monitor sees all logs at once, which no server can. For each log it keeps a chain of
//!   hashes, one an entry, each over all entries up to it. So two logs agree up to an index if
//!   their chains agree there.
//! - It looks only at what a server has changed since the last time: an event costs as much as it
//!   has appended.
//! - An entry counts as committed from the moment when some server knows it to be. That is later
//!   than the paper's definition (stored by a quorum, in the leader's own term), so a violation
//!   found here is also one by the paper's.
//! - The promises on which a property rests are checked when they are made and when they are relied
//!   on, before any damage: votes, acknowledged entries, and the quorum behind a commit index. A
//!   broken one is reported as a violation of that property.

use std::hash::Hash;

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Span;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::check::leaders::Leaders;
use shaketable_sim::facts::view::Subject;
use shaketable_sim::node::{Excess, Invariants};
use shaketable_sim::spec::Spec;

use super::configuration::Configuration;
use super::log::Log;
use super::progress::Progress;
use super::types::{EntryId, LogIndex, Term};
use super::{Config, Raft};

mod changes;
mod commitment;
mod copies;
mod log_matching;
mod members;
mod silent_losses;
mod votes;

use changes::Glance;
use copies::Copies;
pub use members::{CONFIGURATION_CHANGE, CONFIGURATION_OVERLAP};
use silent_losses::SilentLoss;
use votes::Votes;

/// "At most one leader can be elected in a given term." §5.2
pub const ELECTION_SAFETY: &str = "election-safety";
/// "A leader never overwrites or deletes entries in its log; it only appends new entries." §5.3
pub const LEADER_APPEND_ONLY: &str = "leader-append-only";
/// "If two logs contain an entry with the same index and term, then the logs are identical in all
/// entries up through the given index." §5.3
pub const LOG_MATCHING: &str = "log-matching";
/// "If a log entry is committed in a given term, then that entry will be present in the logs of the
/// leaders for all higher-numbered terms." §5.4
pub const LEADER_COMPLETENESS: &str = "leader-completeness";
/// "If a server has applied a log entry at a given index to its state machine, no other server will
/// ever apply a different log entry for the same index." §5.4.3
pub const STATE_MACHINE_SAFETY: &str = "state-machine-safety";

/// All properties.
pub static PROPERTIES: &[Property] = &[
    Property { name: ELECTION_SAFETY, doc: "at most one leader is elected per term (§5.2)" },
    Property { name: LEADER_APPEND_ONLY, doc: "a leader never overwrites or deletes entries in its own log (§5.3)" },
    Property {
        name: LOG_MATCHING,
        doc: "if two logs have the same term at an index, they are identical up to that index (§5.3)",
    },
    Property {
        name: LEADER_COMPLETENESS,
        doc: "an entry committed in a term is in the log of every leader of a later term (§5.4)",
    },
    Property {
        name: STATE_MACHINE_SAFETY,
        doc: "no two servers apply, or are about to apply, different entries at the same index (§5.4.3)",
    },
    Property {
        name: CONFIGURATION_OVERLAP,
        doc: "every quorum of a configuration intersects every quorum of the previous configuration in the log (§6, thesis §4.1)",
    },
    Property {
        name: CONFIGURATION_CHANGE,
        doc: "a leader appends a configuration only after the previous configuration and an entry from its own term are committed (thesis §4.1, corrected 2015)",
    },
];

/// What the earlier server did, in the report of a violation.
const KNEW: &str = "marked the entry as committed";

/// Checks Figure 3 during a run.
#[derive(Clone, Debug)]
pub struct RaftInvariants {
    /// By server.
    glances: Vec<Glance>,
    servers: Vec<Seen>,
    /// By index, from 1: the entries that were seen there.
    entries: Vec<Variants>,
    /// By index, from 1: the entry that was committed there first.
    committed: Vec<Committed>,
    /// By term: the first server that was elected in it, and when.
    leaders: Leaders,
    /// By the last entry that they replace: the hashes of snapshots, and the first server that had
    /// each.
    snapshots: Map<LogIndex, (u64, NodeEvent)>,
    votes: Votes,
    /// By server.
    copies: Vec<Copies>,
    /// By server.
    silent: Vec<Option<SilentLoss>>,
    /// How long a server may take to notice a silent loss once it hears a leader.
    notices_within: Span,
    /// What explains the violation that was just found, if a fault does.
    excuse: Option<String>,
    selection: Selection,
    now: Now,
}

/// A server, as of the last look at it.
#[derive(Clone, Debug, Default)]
struct Seen {
    term: Term,
    leads: bool,
    commit: LogIndex,
    truncations: u64,
    /// By index, from 1: the hash of the log up to there.
    chain: Vec<u64>,
    /// The last entry that its snapshot replaces.
    snapshot: LogIndex,
    /// Whether it has crashed since: after a reboot it may have less than before, and more than was
    /// seen of it.
    crashed: bool,
    /// Number of its entries that were compared with the committed ones. At most the length of its
    /// log.
    checked: usize,
    /// The indexes of the configurations in its log.
    configurations: Vec<LogIndex>,
}

/// The different entries of the logs at one index, by term; nearly always there is one.
#[derive(Clone, Debug)]
struct Variants {
    first: Variant,
    others: Vec<Variant>,
}

/// An entry: its term, the hash of the log up to it, and the first server that had it.
#[derive(Clone, Copy, Debug)]
struct Variant {
    term: Term,
    chain: u64,
    by: NodeEvent,
}

/// A committed entry: the hash of the log up to it, the term in which it was first known to be
/// committed, and the server that knew it.
#[derive(Clone, Copy, Debug)]
struct Committed {
    chain: u64,
    term: Term,
    by: NodeEvent,
}

/// The part of a server's state that the properties are about.
struct View<'a, O> {
    term: Term,
    leads: bool,
    commit: LogIndex,
    log: &'a Log<O>,
    /// The configuration as of the entry before the log.
    base: &'a Configuration,
    /// If it leads: its view of each server. Empty if that is not known.
    peers: &'a [Progress],
}

/// Returns the counter without which one of the [`PROPERTIES`] has had nothing to compare.
pub fn evidence(property: &str) -> Option<&'static str> {
    match property {
        ELECTION_SAFETY | LEADER_APPEND_ONLY | LOG_MATCHING => Some("leader-changes"),
        LEADER_COMPLETENESS | STATE_MACHINE_SAFETY => Some("commits"),
        CONFIGURATION_OVERLAP | CONFIGURATION_CHANGE => Some("reconfigurations"),
        _ => None,
    }
}

impl<S: Spec> Invariants<Raft<S>> for RaftInvariants {
    const PROPERTIES: &'static [Property] = PROPERTIES;

    fn evidence(property: &str) -> Option<&'static str> {
        evidence(property)
    }

    fn new(nodes: usize) -> Self {
        RaftInvariants {
            glances: vec![Glance::UNKNOWN; nodes],
            servers: vec![Seen::default(); nodes],
            entries: Vec::new(),
            committed: Vec::new(),
            leaders: Leaders::default(),
            snapshots: Map::new(),
            votes: Votes::new(nodes),
            copies: vec![Copies::default(); nodes],
            silent: vec![None; nodes],
            notices_within: Span::ZERO,
            excuse: None,
            selection: Selection::default(),
            now: Now::default(),
        }
    }

    fn configured(self, config: &Config) -> Self {
        RaftInvariants { notices_within: config.heartbeat.times(8), ..self }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    #[inline(always)]
    fn after_event(&mut self, id: NodeId, server: &Raft<S>) -> Result<(), Box<InvariantViolation>> {
        self.excuse = None; // It was for another violation, which was not to be reported.
        self.check_changes(id, server)
    }

    fn after_crash(&mut self, id: NodeId) {
        let seen = &mut self.servers[id.index()];
        (seen.crashed, seen.leads) = (true, false);
        self.glances[id.index()] = Glance::UNKNOWN;
        self.votes.crashed(id);
    }

    fn after_silent_loss(&mut self, id: NodeId) {
        self.lost_silently(id);
    }

    fn excuse(&self, _: &InvariantViolation) -> Option<String> {
        self.excuse.clone()
    }

    fn tolerates(&self, excess: Excess) -> bool {
        match excess {
            Excess::LostDisk(_) => true, // The server stays faulty, so any number is safe.
            Excess::SilentLoss(id) => self.overlooked_loss(id),
            _ => false,
        }
    }
}

impl RaftInvariants {
    /// Checks that two servers have made the same of the same entries. An entry is named by its
    /// index alone: whether it is the one that was committed there is checked with the log that
    /// begins behind it.
    fn same_snapshots<S: Spec>(&mut self, id: NodeId, server: &Raft<S>) -> Result<(), Box<InvariantViolation>> {
        let last = server.log.start().index;
        let seen = &mut self.servers[id.index()];
        if last == seen.snapshot {
            return Ok(());
        }
        seen.snapshot = last;
        self.same_snapshot_digest(id, last, digest_of(&server.snapshot))
    }

    #[inline(never)]
    fn same_snapshot_digest(&mut self, id: NodeId, last: LogIndex, digest: u64) -> Result<(), Box<InvariantViolation>> {
        let now = self.seen(id);
        let (known, by) = *self.snapshots.get_or_insert_with(last, || (digest, now));
        if known == digest {
            return Ok(());
        }
        let story = format!(
            "the snapshot of {id} up to index {last} differs from the snapshot that {} took of the same entries",
            by.node
        );
        self.selection.report(
            InvariantViolation::new(STATE_MACHINE_SAFETY, story)
                .subject(Subject::Index(last.get()))
                .against(by, "held the other snapshot"),
        )
    }

    fn look<O: Clone + Hash>(&mut self, id: NodeId, view: &View<'_, O>) -> Result<(), Box<InvariantViolation>> {
        let mut before = None;
        if self.servers[id.index()].crashed {
            match self.restarted(id, view.log.start()) {
                Ok(chain) => before = Some(chain),
                Err(violation) => return self.unknown_log(id, view.leads.then_some(view.term), violation),
            }
        }
        let seen = &self.servers[id.index()];
        let led = seen.leads && seen.term == view.term;
        let (known, advanced) = (seen.chain.len(), view.commit > seen.commit);
        let deleted = view.log.truncations().0 != seen.truncations;
        if view.leads && !led {
            self.servers[id.index()].term = view.term;
            self.election_safety(id, view.term)?;
        }
        if view.leads && led && deleted {
            let story = format!("{id}, leader of term {}, deleted entries from its own log", view.term);
            let violation = InvariantViolation::new(LEADER_APPEND_ONLY, story)
                .subject(Subject::Index(view.log.truncations().1.get() + 1));
            self.selection.report(violation.against_any(self.leaders.of(view.term.get()), "was elected leader"))?;
        }
        self.log_matching(id, view, before)?;
        let seen = &mut self.servers[id.index()];
        (seen.term, seen.leads, seen.commit) = (view.term, view.leads, view.commit);
        if view.leads && !led {
            self.completeness_of_new_leader(id)?;
        }
        if view.leads && led && advanced {
            self.selection.filter(self.committed_by_quorum(id, view, known))?;
        }
        let seen = &self.servers[id.index()];
        if seen.commit.get() as usize > seen.checked { self.take_commits(id) } else { Ok(()) }
    }

    #[inline(never)]
    fn election_safety(&mut self, id: NodeId, term: Term) -> Result<(), Box<InvariantViolation>> {
        let Err(violation) = self.leaders.elect(self.seen(id), term.get(), "term") else { return Ok(()) };
        self.explain_by_loss(id, None, self.leaders.of(term.get()).map(|first| first.node));
        self.report(violation)
    }

    /// Reports a violation that may have an excuse. If its property is disabled, the excuse is
    /// dropped with it.
    #[cold]
    fn report(&mut self, violation: Box<InvariantViolation>) -> Result<(), Box<InvariantViolation>> {
        self.selection.report(violation)?;
        self.excuse = None;
        Ok(())
    }

    /// Returns the event at which an entry first appeared in any log.
    #[cold]
    fn appended(&self, entry: EntryId) -> Option<NodeEvent> {
        let variants = self.entries.get((entry.index.get() as usize).checked_sub(1)?)?;
        std::iter::once(&variants.first)
            .chain(&variants.others)
            .find(|known| known.term == entry.term)
            .map(|known| known.by)
    }

    /// Returns this server and the current time.
    fn seen(&self, node: NodeId) -> NodeEvent {
        NodeEvent::of(node, self.now)
    }
}

impl Variants {
    /// Returns the hash of the log up to the entry of this term. If Log Matching is disabled there
    /// may be several, and the `committed` one is preferred.
    fn chain_of(&self, term: Term, committed: Option<u64>) -> Option<u64> {
        let chains = std::iter::once(&self.first).chain(&self.others).filter(|known| known.term == term);
        chains.map(|known| known.chain).min_by_key(|chain| Some(*chain) != committed)
    }

    /// Returns the first entry of the same term that was seen here: the variant itself if there was
    /// none.
    fn first_like(&mut self, variant: Variant) -> Variant {
        if self.first.term == variant.term {
            return self.first;
        }
        match self.others.iter().find(|known| known.term == variant.term) {
            Some(known) => *known,
            None => {
                self.others.push(variant);
                variant
            }
        }
    }
}

#[cfg(test)]
mod tests;
