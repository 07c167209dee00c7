//! The decisions on which the safety of files rests, each a pure function that cites its source.
//!
//! - GFS §: Ghemawat, Gobioff & Leung, "The Google File System", SOSP 2003.
//! - Raft §: Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014.

use std::fmt::Debug;

use shaketable_sim::base::time::Span;

use super::types::{Stamp, Version};

/// What the names say about the chunk of a copy that a server has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Known {
    /// The last stamp that was given out in this directory.
    pub granted: Stamp,
    /// Whether somebody may still publish this version.
    pub open: bool,
    /// The stamp of the published version of this chunk, if a file has the chunk.
    pub live: Option<Stamp>,
}

/// The decisions of a distributed file system. See the [module](self).
pub trait Rules: Debug + Sync {
    /// GFS §4.5: each version of a chunk has a number of its own, higher than all before it, also
    /// than those that were never published.
    ///
    /// Without it, a slow writer whose grant has ended stores other contents under a number that
    /// was given out again.
    fn next_stamp(&self, granted: Stamp, live: Option<Stamp>) -> Stamp {
        let _ = live;
        granted + 1
    }

    /// GFS §3.1: a write has succeeded when all copies are stored.
    ///
    /// Without it, one server that is lost takes contents with it that a client has been promised.
    fn is_stored(&self, stored: usize, copies: usize) -> bool {
        stored >= copies
    }

    /// GFS §3.1: a writer that has asked for its contents to be published, and hears no answer,
    /// does not know whether they are.
    ///
    /// Without it, it removes what others read.
    fn may_clean_up(&self, publishing: bool) -> bool {
        !publishing
    }

    /// GFS §3.1: what an abandoned writer has stored is no file. Returns the versions that are
    /// published in its place; `None` ends the write without effect.
    ///
    /// Without it, readers see the beginning of what the writer wanted to store.
    fn publishes_abandoned(&self, granted: &[Version], reported: &dyn Fn(Version) -> bool) -> Option<Vec<Version>> {
        let _ = (granted, reported);
        None
    }

    /// Raft §8: an operation that comes again is not carried out again, and has the same answer.
    ///
    /// Without it, a client is told that the file exists that it has just created.
    fn remembers_creation(&self) -> bool {
        true
    }

    /// GFS §4.5: a read names the version, and a server that has another one has nothing.
    ///
    /// Without it, a server that was away answers from the past.
    fn serves(&self, asked: Stamp, held: Stamp) -> bool {
        asked == held
    }

    /// GFS §2.7.1: contents that no server has were replaced since the reader looked the name up.
    /// So it looks again.
    ///
    /// Without it, a file that exists all the time has nothing in it for a moment.
    fn looks_again(&self) -> bool {
        true
    }

    /// GFS §4.5: a server that is sent a version keeps the others that it has of this chunk.
    ///
    /// Without it, a slow write of an old version removes the present one.
    fn keeps(&self, held: Stamp, sent: Stamp) -> bool {
        let _ = (held, sent);
        true
    }

    /// GFS §4.4: only a version that nobody can publish any more, and that is not published, is
    /// garbage. A directory knows only the versions that it has given out.
    ///
    /// Without it, a leader that lags behind removes what its successor has published.
    fn is_garbage(&self, held: Stamp, known: Known) -> bool {
        held <= known.granted && !known.open && known.live != Some(held)
    }

    /// GFS §4.4: before something counts as garbage, all files were looked at. Returns how many of
    /// them are.
    ///
    /// Without it, a listing that ends early makes garbage of the rest.
    fn looks_at(&self, files: usize) -> usize {
        files
    }

    /// GFS §4.4: an order to remove a copy names the version that the server has.
    ///
    /// Without it, a server that has missed an update is told to remove what it does not have.
    fn removes(&self, held: Stamp, others: &[Stamp], live: Option<Stamp>) -> Stamp {
        let _ = (others, live);
        held
    }

    /// GFS §4.3: if there are too many copies, those stay that come first in an order which is the
    /// same for everybody. So nobody removes what another leader counts on.
    ///
    /// Without it, a leader and its successor each remove the copy that the other has chosen.
    fn rank(&self, place: usize, silent: Span) -> u64 {
        let _ = silent;
        place as u64
    }

    /// GFS §4.3: copies on a server that has been silent for long do not count.
    ///
    /// Without it, nobody replaces what has gone with a server.
    fn counts(&self, silent: Span, missing: Span) -> bool {
        silent <= missing
    }

    /// GFS §2.6.2: a server tells the leader of every change. What has changed since its last
    /// report was sent, it tells with the next.
    ///
    /// Without it, the leader never learns of some copies, and nobody removes them.
    fn is_told(&self, changed_in: u32, answered: u32) -> bool {
        changed_in <= answered
    }
}

/// The rules as they stand in the sources.
#[derive(Clone, Copy, Debug)]
pub struct Paper;

impl Rules for Paper {}
