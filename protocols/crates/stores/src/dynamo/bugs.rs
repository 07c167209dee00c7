//! Planted bugs of the store: each replaces one rule of the papers, or changes the effects of a
//! node.
//!
//! A planted bug is one line in the table below. The correct code does not know about any of them.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_protocols::shared::tables::bugs;
use shaketable_protocols::tamper::Tamper;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Instant;
use shaketable_sim::facts::Observation;
use shaketable_sim::node::{Effect, EffectOf};
use shaketable_sim::spec::any::Any;

use super::Dynamo;
use super::gossip::{Health, Status};
use super::membership::Epoch;
use super::rules::Rules;
use super::types::Record;
use super::versions::{Dot, Past};

bugs! {
    Dynamo<Any>;

    "hints-in-memory": Planted::Effects(&HintsInMemory),
        doc: "a fallback node keeps hints only in memory, so a power failure loses writes that were acknowledged while the owners were down",
        source: "Dynamo §4.6 requires a separate local database; stores with best-effort hint storage (Scylla #8102)",
        caught_by: "invariant/acknowledged-writes-kept";
    "copies-counted-by-nodes": Planted::Rules(&CopiesByNodes),
        doc: "a put counts acknowledging nodes instead of distinct replicas: a fallback node and the recovered owner, or two fallback nodes for one owner, count as two replicas but merge into one",
        source: "Dynamo §4.6 does not specify which responses count towards W once an owner recovers; Riak counts fallbacks like primaries, and therefore also offers a primary quorum (PW)",
        caught_by: "invariant/acknowledged-writes-kept";
    "lww-skewed-clock": Planted::Rules(&SkewedClock),
        doc: "a put takes its timestamp from the coordinator's clock even after reading a version from a faster clock, so the write is acknowledged but discarded",
        source: "Cassandra, as Jepsen found in 2013; Scylla's Alternator, #10966",
        caught_by: "invariant/happens-before";
    "dot-reused-after-restart": Planted::Rules(&DotReused),
        doc: "a node keeps its write counter only in memory, so it reuses dots after a restart, and nodes that know the old dots drop the new writes",
        source: "Riak, riak_kv #679: a node that has lost its counter continues with the same actor ID",
        caught_by: "invariant/unique-dots";
    "siblings-explode": Planted::Rules(&SiblingsExplode),
        doc: "an overwritten version remains as a sibling of the version that replaced it",
        source: "Riak before 2.0: spurious siblings (riak_kv #746), which dotted version vectors eliminated",
        caught_by: "invariant/one-sibling-an-actor";
    "concurrent-taken-for-old": Planted::Rules(&ConcurrentTakenForOld),
        doc: "versions are compared by a single counter instead of a version vector, so the lower of two concurrent versions is treated as overwritten",
        source: "the error that version vectors prevent (Dynamo §4.4; Parker et al. 1983), found in stores that keep one Lamport clock per key",
        caught_by: "invariant/acknowledged-writes-kept";
    "merkle-compares-counts": Planted::Rules(&ComparesCounts),
        doc: "a Merkle tree hash covers the amount of data below a branch but not its content, so anti-entropy cannot distinguish a stale version from the current one",
        source: "Dynamo §4.7; ferrosa, whose Merkle trees missed value changes (PR #47) or lost them when combining hashes (PR #339)",
        caught_by: "invariant/convergence";
    "swim-incarnation-reset": Planted::Rules(&IncarnationReset),
        doc: "a node refutes suspicions only for its current incarnation, which resets on restart; once declared dead in a higher incarnation, it stays dead",
        source: "NodeDB, PR #243; Habitat #5581",
        caught_by: "invariant/live-nodes-seen";
    "leaver-forgets-range": Planted::Effects(&LeaverForgetsRange),
        doc: "a node deletes keys that it no longer owns as soon as the ring changes, before handing them off",
        source: "Riak, riak_kv #1754: a leaving node switches to the new ring before it completes handoff under the old one",
        caught_by: "invariant/acknowledged-writes-kept";
    "hint-for-a-leaver": Planted::Rules(&HintForALeaver),
        doc: "a fallback node keeps a hint addressed to a node that has left the ring and rejects it, and never forwards it to another node",
        source: "stores that lose or strand hints during a ring change (Scylla #6877, riak_kv #847)",
        caught_by: "invariant/hints-delivered";
    "ring-not-durable": Planted::Effects(&RingNotDurable),
        doc: "a node does not persist the ring, so it reverts to the initial ring after a restart and creates a different ring with an epoch that it has already used",
        source: "Dynamo §4.8.1 requires a persistent store of membership changes",
        caught_by: "invariant/rings-advance";
    "older-ring-adopted": Planted::Rules(&OlderRingAdopted),
        doc: "a node adopts the last ring that it receives, so a delayed message restores an obsolete ring",
        source: "the error that Dynamo's versioned membership histories prevent (§4.8.1)",
        caught_by: "invariant/rings-advance";
    "name-kept-on-return": Planted::Rules(&NameKeptOnReturn),
        doc: "a node that leaves, hands off all data and rejoins keeps its old actor ID, so nodes that know this actor drop its earlier writes",
        source: "Riak, riak_kv #679 and PR #1094: an actor that has lost its state for a key continues with the same ID",
        caught_by: "invariant/acknowledged-writes-kept";
    "tombstone-by-time-alone": Planted::Rules(&TombstoneByTime),
        doc: "a tombstone is garbage-collected as soon as its grace period ends, so an owner that was down for longer resurrects the deleted value",
        source: "Cassandra's gc_grace_seconds; Scylla #15243, #8970, #3560",
        caught_by: "invariant/deletes-stay-deleted";
    "stand-ins-not-asked": Planted::Rules(&StandInsNotAsked),
        doc: "a tombstone is garbage-collected once all owners have confirmed it, while a fallback node still holds an older version as a hint",
        source: "Riak, PR #1094: a late handoff from a fallback reaches an owner that has reaped its tombstone",
        caught_by: "invariant/deletes-stay-deleted";
    "tombstone-asked-once": Planted::Rules(&AskedOnce),
        doc: "a tombstone is garbage-collected as soon as no node holds another version of the key, while an older version is still in flight",
        source: "Scylla #3557: data merged by a repair that started before the tombstones were purged",
        caught_by: "invariant/deletes-stay-deleted";
    "ignores-backlog": Planted::Effects(&shaketable_protocols::tamper::IgnoresBacklog),
        doc: "a node repeats its questions and its handoffs while they still wait for a link or a processor, so a short overload never ends",
        source: "Bronson et al., \"Metastable Failures in Distributed Systems\", 2021",
        caught_by: "liveness";
}

/// Never writes hints to the disk.
#[derive(Debug)]
struct HintsInMemory;

impl Tamper<Dynamo<Any>> for HintsInMemory {
    fn edit_effects(&self, effects: &mut Vec<EffectOf<Dynamo<Any>>>) {
        effects.retain(|effect| !matches!(effect, Effect::Write(Record::Hinted { .. })));
    }
}

#[derive(Debug)]
struct CopiesByNodes;

impl Rules for CopiesByNodes {
    fn copies(&self, kept: &BTreeMap<NodeId, NodeId>) -> usize {
        kept.len()
    }
}

#[derive(Debug)]
struct SkewedClock;

impl Rules for SkewedClock {
    fn counter(&self, clock: Option<Instant>, seen: u64) -> u64 {
        clock.map_or(seen + 1, Instant::as_nanos)
    }
}

#[derive(Debug)]
struct DotReused;

impl Rules for DotReused {
    fn resumes(&self, _: u64) -> u64 {
        0
    }
}

#[derive(Debug)]
struct SiblingsExplode;

impl Rules for SiblingsExplode {
    fn is_obsolete(&self, _: Dot, _: &Past) -> bool {
        false
    }
}

#[derive(Debug)]
struct ConcurrentTakenForOld;

impl Rules for ConcurrentTakenForOld {
    fn is_obsolete(&self, dot: Dot, known: &Past) -> bool {
        dot.counter <= known.highest()
    }
}

#[derive(Debug)]
struct ComparesCounts;

impl Rules for ComparesCounts {
    fn branch(&self, below: &[u64]) -> u64 {
        below.iter().filter(|&&hash| hash != 0).count() as u64
    }
}

#[derive(Debug)]
struct IncarnationReset;

impl Rules for IncarnationReset {
    fn must_refute(&self, incarnation: u64, told: Status) -> bool {
        told.health != Health::Alive && told.incarnation == incarnation
    }
}

/// Deletes keys that the node no longer owns at once, instead of keeping them as hints for the
/// present owners.
#[derive(Debug)]
struct LeaverForgetsRange;

impl Tamper<Dynamo<Any>> for LeaverForgetsRange {
    fn edit_node(&self, was: Observation, node: &mut Dynamo<Any>, effects: &mut Vec<EffectOf<Dynamo<Any>>>) {
        let Some(replica) = node.replica.as_mut().filter(|_| was.epoch != node.preferences.epoch().number) else {
            return;
        };
        for effect in effects {
            if let Effect::Write(Record::Hinted { key, .. }) = *effect {
                let record = Record::HandedOver { key };
                replica.apply(&record);
                *effect = Effect::Write(record);
            }
        }
    }
}

#[derive(Debug)]
struct HintForALeaver;

impl Rules for HintForALeaver {
    fn must_readdress(&self, _: &BTreeSet<NodeId>, _: &BTreeSet<NodeId>) -> bool {
        false
    }
}

/// Never writes rings to the disk.
#[derive(Debug)]
struct RingNotDurable;

impl Tamper<Dynamo<Any>> for RingNotDurable {
    fn edit_effects(&self, effects: &mut Vec<EffectOf<Dynamo<Any>>>) {
        effects.retain(|effect| !matches!(effect, Effect::Write(Record::Ring { .. })));
    }
}

#[derive(Debug)]
struct OlderRingAdopted;

impl Rules for OlderRingAdopted {
    fn supersedes(&self, told: Epoch, known: Epoch) -> bool {
        told != known
    }
}

#[derive(Debug)]
struct NameKeptOnReturn;

impl Rules for NameKeptOnReturn {
    fn remembers_for_good(&self, owns: bool, _: bool) -> bool {
        owns
    }
}

#[derive(Debug)]
struct TombstoneByTime;

impl Rules for TombstoneByTime {
    fn may_collect(&self, _: &BTreeSet<NodeId>, _: &BTreeSet<NodeId>, _: usize) -> bool {
        true
    }
}

#[derive(Debug)]
struct StandInsNotAsked;

impl Rules for StandInsNotAsked {
    fn may_collect(&self, vouched: &BTreeSet<NodeId>, owners: &BTreeSet<NodeId>, _: usize) -> bool {
        owners.is_subset(vouched)
    }
}

#[derive(Debug)]
struct AskedOnce;

impl Rules for AskedOnce {
    fn is_final(&self, _: bool) -> bool {
        true
    }
}
