//! Planted bugs of Zab: each replaces a rule, or changes the effects of a follower.
//!
//! A planted bug is one line in the table below. The correct code does not know about any of them.

use shaketable_protocols::shared::tables::bugs;
use shaketable_protocols::tamper::{AcksBeforeSync, Tamper};
use shaketable_sim::facts::{Observation, Role};
use shaketable_sim::node::{DiskError, Effect, EffectOf};

use super::Zab;
use super::history::Record;
use super::rules::Rules;
use super::types::{Stage, Vote, Zxid};

bugs! {
    Zab;

    "acks-before-history": Planted::Effects(&AcksBeforeHistory),
        doc: "a follower acknowledges its new leader before the received history is durable",
        source: "ZOOKEEPER-3911, -4646, -4785",
        caught_by: "invariant/primary-integrity";
    "epoch-before-history": Planted::Effects(&EpochBeforeHistory),
        doc: "a follower persists the new epoch before that epoch's history, so a short log with a high epoch wins the election after a crash",
        source: "ZOOKEEPER-4643",
        caught_by: "invariant/primary-integrity";
    "hole-handed-on": Planted::Rules(&HoleHandedOn),
        doc: "transactions received during synchronization are missing from the commit cache, so the server later sends a history with a gap as leader",
        source: "ZOOKEEPER-4925",
        caught_by: "invariant/prefix-consistency";
    "gap-between-log-and-memory": Planted::Rules(&GapBetweenLogAndMemory),
        doc: "a leader sends transactions from its log and then from memory, although there is a gap between the two",
        source: "ZOOKEEPER-2418",
        caught_by: "invariant/prefix-consistency";
    "extra-entry-kept": Planted::Rules(&ExtraEntryKept),
        doc: "a former leader with a proposal that no other server has is sent the newer transactions without a truncation",
        source: "ZOOKEEPER-1154",
        caught_by: "invariant/prefix-consistency";
    "state-kept-through-election": Planted::Rules(&StateKeptThroughElection),
        doc: "a leader that steps down keeps its in-memory state, including uncommitted transactions",
        source: "ZOOKEEPER-2845",
        caught_by: "invariant/replicas-agree";
    "snapshot-not-saved": Planted::Rules(&SnapshotNotSaved),
        doc: "a follower uses a snapshot without saving it if the sender fails early, and appends later transactions to its old log",
        source: "ZOOKEEPER-3642",
        caught_by: "invariant/prefix-consistency";
    "snapshot-named-too-late": Planted::Rules(&SnapshotNamedTooLate),
        doc: "a fuzzy snapshot is labelled with the zxid at its end, so concurrent transactions are partly included and never replayed",
        source: "ZOOKEEPER-3144, -3127",
        caught_by: "invariant/replicas-agree";
    "joiner-misses-proposals": Planted::Rules(&JoinerMissesProposals),
        doc: "a joining follower receives proposals only after it has acknowledged its leader",
        source: "ZooKeeper's TLA+ model of Zab, issue 1",
        caught_by: "invariant/prefix-consistency";
    "up-to-date-as-of-then": Planted::Rules(&UpToDateAsOfThen),
        doc: "`UpToDate` carries the last zxid that the follower acknowledged instead of the last committed zxid",
        source: "ZooKeeper's TLA+ model of Zab, issue 3",
        caught_by: "liveness/catch-up";
    "disk-error-forgotten": Planted::Rules(&DiskErrorForgotten),
        doc: "after a failed disk write, a server rejoins with its memory ahead of its log, and later restarts from the log",
        source: "ZOOKEEPER-4882",
        caught_by: "invariant/prefix-consistency";
    "votes-in-a-circle": Planted::Rules(&VotesInACircle),
        doc: "with equal logs, both the higher server ID and the higher epoch win a vote comparison, so servers switch their votes forever",
        source: "ZOOKEEPER-1419",
        caught_by: "liveness/service";
    "session-goes-back": Planted::Rules(&SessionGoesBack),
        doc: "a server accepts a session that has seen a later zxid than the server has",
        source: "Hunt et al. 2010, §4.4",
        caught_by: "invariant/session-monotone";
    "deletion-not-told": Planted::Rules(&DeletionNotTold),
        doc: "a watch that moves to another server fires only if its entry has a newer zxid, so it misses deletions",
        source: "Hunt et al. 2010, §2.3",
        caught_by: "invariant/event-before-data";
}

/// Returns the place of the effect that writes the epoch of a new leader.
fn new_epoch(effects: &[EffectOf<Zab>]) -> Option<usize> {
    effects.iter().position(|effect| matches!(effect, Effect::Write(Record::Current(_))))
}

#[derive(Debug)]
struct AcksBeforeHistory;

impl Tamper<Zab> for AcksBeforeHistory {
    fn edit_node(&self, was: Observation, _: &mut Zab, effects: &mut Vec<EffectOf<Zab>>) {
        if was.role == Role::Follower && new_epoch(effects).is_some() {
            Tamper::<Zab>::edit_effects(&AcksBeforeSync, effects);
        }
    }
}

#[derive(Debug)]
struct EpochBeforeHistory;

impl Tamper<Zab> for EpochBeforeHistory {
    fn edit_effects(&self, effects: &mut Vec<EffectOf<Zab>>) {
        let first = effects.iter().position(|effect| matches!(effect, Effect::Write(Record::Proposal(_))));
        if let (Some(first), Some(place)) = (first, new_epoch(effects)) {
            let epoch = effects.remove(place);
            effects.insert(first, epoch);
        }
    }
}

#[derive(Debug)]
struct HoleHandedOn;

impl Rules for HoleHandedOn {
    fn remembers(&self, by_synchronisation: bool) -> bool {
        !by_synchronisation
    }
}

#[derive(Debug)]
struct GapBetweenLogAndMemory;

impl Rules for GapBetweenLogAndMemory {
    fn log_meets_memory(&self, _: Zxid, _: Zxid) -> bool {
        true
    }
}

#[derive(Debug)]
struct ExtraEntryKept;

impl Rules for ExtraEntryKept {
    fn truncates(&self, follower: Zxid, _: Zxid, leader: Zxid) -> bool {
        follower > leader
    }
}

#[derive(Debug)]
struct StateKeptThroughElection;

impl Rules for StateKeptThroughElection {
    fn discards_future_state(&self) -> bool {
        false
    }
}

#[derive(Debug)]
struct SnapshotNotSaved;

impl Rules for SnapshotNotSaved {
    fn saves_snapshot(&self, from_this_leader: bool) -> bool {
        from_this_leader
    }
}

#[derive(Debug)]
struct SnapshotNamedTooLate;

impl Rules for SnapshotNamedTooLate {
    fn replays_after(&self, _: Zxid, ended: Zxid) -> Zxid {
        ended
    }
}

#[derive(Debug)]
struct JoinerMissesProposals;

impl Rules for JoinerMissesProposals {
    fn gets_proposals(&self, stage: Stage) -> bool {
        stage >= Stage::Synchronised
    }
}

#[derive(Debug)]
struct UpToDateAsOfThen;

impl Rules for UpToDateAsOfThen {
    fn up_to_date(&self, acknowledged: Zxid, committed: Zxid) -> Zxid {
        acknowledged.min(committed)
    }
}

#[derive(Debug)]
struct DiskErrorForgotten;

impl Rules for DiskErrorForgotten {
    fn stops_after(&self, _: DiskError) -> bool {
        false
    }
}

#[derive(Debug)]
struct VotesInACircle;

impl Rules for VotesInACircle {
    fn prefers(&self, new: Vote, held: Vote) -> bool {
        new.rank > held.rank || (new.rank.last == held.rank.last && new.leader > held.leader)
    }
}

#[derive(Debug)]
struct SessionGoesBack;

impl Rules for SessionGoesBack {
    fn takes_session(&self, _: Zxid, _: Zxid) -> bool {
        true
    }
}

#[derive(Debug)]
struct DeletionNotTold;

impl Rules for DeletionNotTold {
    fn has_missed(&self, _: bool, modified: Option<Zxid>, seen: Zxid) -> bool {
        modified > Some(seen)
    }
}
