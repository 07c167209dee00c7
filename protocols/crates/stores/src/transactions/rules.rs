//! The decisions on which the safety of transactions over several groups rests, each a pure
//! function that cites its source.
//!
//! - Spanner §: Corbett et al., "Spanner: Google's Globally-Distributed Database", OSDI 2012.
//! - Percolator §: Peng & Dabek, "Large-scale Incremental Processing Using Distributed Transactions
//!   and Notifications", OSDI 2010.
//! - Commit §: Gray & Lamport, "Consensus on Transaction Commit", 2006.
//! - Recovery §: Bernstein, Hadzilacos & Goodman, "Concurrency Control and Recovery in Database
//!   Systems", 1987, by chapter.

use std::fmt::Debug;

use shaketable_protocols::raft;
pub use shaketable_protocols::shared::locking::{Access, Age, Turn};
use shaketable_sim::base::id::RequestId;

/// The number of a group, from 0.
pub type Group = u8;

/// An operation that some would rather not write to a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Logged {
    /// The locks of a transaction.
    Prepare,
    /// An abort.
    Abort,
}

/// Why a transaction is ended that another node has begun.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Why {
    /// It is younger than one that needs its lists.
    Younger,
    /// It has been open for long, and this node knows no decision.
    Abandoned,
}

/// The decisions of transactions over several groups. See the [module](self).
pub trait Rules: Debug + Sync {
    /// Recovery §3, two-phase locking: two transactions conflict if both use a list and one of them
    /// appends to it.
    ///
    /// Without it, two transactions that read what the other appends both commit: write skew.
    fn conflicts(&self, asked: Access, held: Access) -> bool {
        asked.max(held) == Access::Append
    }

    /// Recovery §3, wound-wait (Rosenkrantz, Stearns & Lewis 1978): an older transaction ends a
    /// younger one that is in its way, and a younger one waits. So no two wait for each other.
    ///
    /// Without it, two that lock lists crosswise wait until one of them counts as abandoned.
    fn wounds(&self, asking: Age, holder: Age) -> bool {
        asking < holder
    }

    /// Spanner §4.2.1: locks and decisions are in the log of a group, and survive its leader.
    ///
    /// Without it, a new leader knows of no lock, and commits a transaction of which a part is
    /// lost; or an agent that was taken for dead commits after all.
    fn is_logged(&self, what: Logged) -> bool {
        let _ = what;
        true
    }

    /// Percolator §2.2: who ends a transaction that it has not begun asks the group that decides
    /// about it first, and does what stands there.
    ///
    /// Without it, one group aborts what the others commit.
    fn asks_home(&self, why: Why) -> bool {
        let _ = why;
        true
    }

    /// Percolator §2.2: every attempt at an operation has the same home: the group of its lowest
    /// list, whichever answers first.
    ///
    /// Without it, leftovers name a group that knows nothing of the attempt that has committed.
    fn home(&self, groups: &[Group], attempt: u16) -> Group {
        let _ = attempt;
        groups[0]
    }

    /// Commit §2, stability: the first decision about an attempt stands, and an abort is one.
    ///
    /// Without it, a slow agent commits what others have already dropped.
    fn stands(&self, refused: bool) -> bool {
        refused
    }

    /// Commit §2, stability: every attempt that was aborted stays aborted, however many there are.
    ///
    /// Without it, a late message of an early attempt commits it beside another one.
    fn keeps_refusals(&self) -> bool {
        true
    }

    /// Commit §2, stability: a group remembers which attempts have ended there.
    ///
    /// Without it, late copies of messages carry out a commit for the second time.
    fn remembers_ended(&self) -> bool {
        true
    }

    /// Commit §2, stability: an attempt that has ended is not prepared again.
    ///
    /// Without it, a late copy locks its lists, and the node that ends that contradicts what was
    /// done.
    fn refuses_ended(&self) -> bool {
        true
    }

    /// Recovery §3, two-phase locking: a transaction that ends frees its own locks.
    ///
    /// Without it, a late copy of its end frees those of the next one.
    fn keeps_lock(&self, holder: RequestId, ended: RequestId) -> bool {
        holder != ended
    }

    /// Commit §2: an agent that has proposed a commit and hears no answer does not know the
    /// outcome.
    ///
    /// Without it, a client is told that nothing has happened, and others see what has.
    fn may_give_up(&self, deciding: bool) -> bool {
        !deciding
    }

    /// The rules of the groups themselves (Ongaro & Ousterhout 2014, §5, §8).
    ///
    /// Without them, a new leader answers before it knows what its predecessors have locked.
    fn of_groups(&self) -> &'static dyn raft::rules::Rules {
        &raft::rules::Paper
    }
}

/// The rules as they stand in the sources.
#[derive(Clone, Copy, Debug)]
pub struct Paper;

impl Rules for Paper {}
