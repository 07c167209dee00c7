//! Planted bugs of the file system: each replaces a rule.
//!
//! A planted bug is one line in the table below. The correct code does not know about any of them.

use shaketable_protocols::shared::tables::bugs;
use shaketable_sim::base::time::Span;

use super::FileSystem;
use super::rules::{Known, Rules};
use super::types::{Stamp, Version};

bugs! {
    FileSystem;

    "stamp-given-twice": Planted::Rules(&StampGivenTwice),
        doc: "the number of an unpublished version is reused while its slow writer still stores data under it",
        source: "GFS §4.5; pravega #2052",
        caught_by: "invariant/one-content";
    "one-copy-is-enough": Planted::Rules(&OneCopyIsEnough),
        doc: "a write is published as soon as one chunk server has stored it",
        source: "GFS §3.1",
        caught_by: "invariant/published-is-stored";
    "cleans-up-after-publish": Planted::Rules(&CleansUpAfterPublish),
        doc: "a node whose publish request times out treats the write as failed and deletes its data",
        source: "seaweedfs #10663",
        caught_by: "invariant/published-is-stored";
    "publishes-what-is-there": Planted::Rules(&PublishesWhatIsThere),
        doc: "recovery of an abandoned write publishes the chunks that some server has reported, although the writer had stored more or had more to store",
        source: "ozone #7834",
        caught_by: "linearizability";
    "repeat-is-refused": Planted::Rules(&RepeatIsRefused),
        doc: "a retried create finds the file from its first attempt and reports that it already exists",
        source: "hadoop #2021",
        caught_by: "linearizability";
    "any-copy-serves": Planted::Rules(&AnyCopyServes),
        doc: "a chunk server returns its latest version of a chunk instead of the requested version",
        source: "seaweedfs #1607",
        caught_by: "linearizability";
    "missing-is-empty": Planted::Rules(&MissingIsEmpty),
        doc: "a reader whose file was overwritten during the read reports that there is no data",
        source: "juicefs #6000",
        caught_by: "linearizability";
    "older-write-wins": Planted::Rules(&OlderWriteWins),
        doc: "a delayed write of an old version deletes the newer version",
        source: "HDFS-7065",
        caught_by: "invariant/published-is-stored";
    "unknown-is-garbage": Planted::Rules(&UnknownIsGarbage),
        doc: "a leader with stale metadata garbage-collects versions that it does not know about",
        source: "moosefs #151",
        caught_by: "invariant/published-is-stored";
    "deleted-is-unknown": Planted::Rules(&DeletedIsUnknown),
        doc: "a chunk server that missed a deletion reports the chunk, and the leader treats it as live",
        source: "seaweedfs #247",
        caught_by: "invariant/no-garbage";
    "listing-ends-early": Planted::Rules(&ListingEndsEarly),
        doc: "garbage collection deletes every chunk that is missing from a file listing, but the listing is truncated",
        source: "juicefs #6479",
        caught_by: "invariant/published-is-stored";
    "removes-present-stamp": Planted::Rules(&RemovesPresentStamp),
        doc: "the command to delete a stale replica names the current version, so a server that has just received that version loses it",
        source: "hadoop #4568",
        caught_by: "invariant/published-is-stored";
    "keeps-who-reported-last": Planted::Rules(&KeepsWhoReportedLast),
        doc: "each leader trims an over-replicated chunk to the servers that it heard from last, so a leader and its successor delete different replicas",
        source: "ozone #1700; hadoop #5510",
        caught_by: "invariant/published-is-stored";
    "counts-the-silent": Planted::Rules(&CountsTheSilent),
        doc: "replicas on a permanently failed chunk server are counted forever",
        source: "GFS §4.3",
        caught_by: "invariant/fully-replicated";
    "change-under-way-is-told": Planted::Rules(&ChangeUnderWayIsTold),
        doc: "chunks that a server stores while its report is in flight are treated as already reported",
        source: "hadoop #4407",
        caught_by: "invariant/no-garbage";
}

macro_rules! rule {
    ($bug:ident: $($rule:item)*) => {
        #[derive(Debug)]
        struct $bug;

        impl Rules for $bug {
            $($rule)*
        }
    };
}

rule! { StampGivenTwice:
    fn next_stamp(&self, granted: Stamp, live: Option<Stamp>) -> Stamp {
        live.unwrap_or(granted) + 1
    }
}

rule! { OneCopyIsEnough:
    fn is_stored(&self, stored: usize, _: usize) -> bool {
        stored >= 1
    }
}

rule! { CleansUpAfterPublish:
    fn may_clean_up(&self, _: bool) -> bool {
        true
    }
}

rule! { PublishesWhatIsThere:
    fn publishes_abandoned(&self, granted: &[Version], reported: &dyn Fn(Version) -> bool) -> Option<Vec<Version>> {
        Some(granted.iter().copied().take_while(|version| reported(*version)).collect())
    }
}

rule! { RepeatIsRefused:
    fn remembers_creation(&self) -> bool {
        false
    }
}

rule! { AnyCopyServes:
    fn serves(&self, _: Stamp, _: Stamp) -> bool {
        true
    }
}

rule! { MissingIsEmpty:
    fn looks_again(&self) -> bool {
        false
    }
}

rule! { OlderWriteWins:
    fn keeps(&self, held: Stamp, sent: Stamp) -> bool {
        held < sent
    }
}

rule! { UnknownIsGarbage:
    fn is_garbage(&self, held: Stamp, known: Known) -> bool {
        !known.open && known.live != Some(held)
    }
}

rule! { DeletedIsUnknown:
    fn is_garbage(&self, held: Stamp, known: Known) -> bool {
        held <= known.granted && !known.open && known.live.is_some_and(|live| live != held)
    }
}

rule! { ListingEndsEarly:
    fn looks_at(&self, files: usize) -> usize {
        files.min(2)
    }
}

rule! { RemovesPresentStamp:
    fn removes(&self, held: Stamp, others: &[Stamp], live: Option<Stamp>) -> Stamp {
        live.filter(|live| !others.contains(live)).unwrap_or(held)
    }
}

rule! { KeepsWhoReportedLast:
    fn rank(&self, _: usize, silent: Span) -> u64 {
        silent.as_nanos()
    }
}

rule! { CountsTheSilent:
    fn counts(&self, _: Span, _: Span) -> bool {
        true
    }
}

rule! { ChangeUnderWayIsTold:
    fn is_told(&self, _: u32, _: u32) -> bool {
        true
    }
}
