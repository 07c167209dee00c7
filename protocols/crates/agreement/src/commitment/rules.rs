//! The decisions on which the safety of atomic commitment rests, each a pure function that cites
//! its source.
//!
//! - Commit §: Gray & Lamport, "Consensus on Transaction Commit", 2006.
//! - Recovery §: Bernstein, Hadzilacos & Goodman, "Concurrency Control and Recovery in Database
//!   Systems", 1987, by chapter.
//!
//! The default bodies follow the sources; [`Paper`] changes none of them. A node holds its rules as
//! `&'static dyn Rules`, so a variant of one rule runs with exactly the code of the correct
//! protocol.

use std::fmt::Debug;

use shaketable_sim::base::id::{NodeId, RequestId};

pub use shaketable_protocols::shared::locking::{Access, Age};

/// What a coordinator has of a transaction that it is asked about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Memory {
    /// It has not decided.
    Undecided,
    /// It has decided to commit, and some participant may not know.
    Committed,
    /// Nothing.
    Nothing,
}

/// The decisions of two-phase and three-phase commit. See the [module](self).
pub trait Rules: Debug + Sync {
    /// Recovery §3, two-phase locking: two transactions conflict if both use a list and one of
    /// them appends to it. The second has to wait until the first is decided, or to give way.
    ///
    /// Without it, a read shows the state before a commit that its client has already heard of.
    fn conflicts(&self, asked: Access, held: Access) -> bool {
        asked == Access::Append || held == Access::Append
    }

    /// Recovery §3, strict two-phase locking: a participant that has voted yes keeps all locks
    /// until it knows the decision: those for what was only read, and over a restart.
    ///
    /// Without it, others see and change what the transaction relies on before it takes effect.
    fn keeps_lock(&self, held: Access, recovered: bool) -> bool {
        let _ = (held, recovered);
        true
    }

    /// Recovery §3, wait-die (Rosenkrantz, Stearns & Lewis 1978): an older transaction may wait for
    /// a younger one, and a younger one gives way. So no two wait for each other.
    ///
    /// Without it, two transactions that lock two lists crosswise wait for ever.
    fn may_wait(&self, asking: Age, holder: Age) -> bool {
        asking < holder
    }

    /// Commit §3: a coordinator needs the vote of each participant, and messages may arrive twice.
    ///
    /// Without it, it commits without the vote of some participant.
    fn counts_vote(&self, counted: &[NodeId], from: NodeId) -> bool {
        !counted.contains(&from)
    }

    /// Commit §2, §3: a transaction commits only if all participants are prepared.
    ///
    /// Without it, it takes effect in parts.
    fn may_commit(&self, votes: usize, participants: usize) -> bool {
        votes == participants
    }

    /// Commit §3: a participant may abort by itself until it has voted yes, and never afterwards.
    ///
    /// Without it, it aborts what the others commit.
    fn may_abort_alone(&self, voted: bool) -> bool {
        !voted
    }

    /// Recovery §7, presumed abort (Mohan, Lindsay & Obermarck 1986): what a coordinator tells a
    /// participant that is in doubt, if anything. Commits are remembered until all participants
    /// have carried them out, so a transaction of which nothing is known was aborted, or will never
    /// commit.
    ///
    /// Without it, a participant aborts what the coordinator goes on to commit.
    fn presumes_abort(&self, memory: Memory) -> bool {
        memory == Memory::Nothing
    }

    /// Recovery §7: a coordinator forgets a commit once all participants have carried it out.
    ///
    /// Without it, one that was down for long asks later, and is told that it was aborted.
    fn may_forget(&self, done: usize, participants: usize) -> bool {
        done == participants
    }

    /// Commit §2: a transaction takes effect once. A client that has heard no answer tries again,
    /// and each attempt is a transaction by itself; but once one of them has committed, no other
    /// may.
    ///
    /// Without it, its appends happen twice.
    fn is_same_operation(&self, committed: RequestId, asked: RequestId) -> bool {
        committed.op == asked.op
    }

    /// Recovery §7, three-phase commit: a coordinator commits when every participant that is up
    /// knows that all have voted yes. `waited` says that the others are down: a node that is up has
    /// answered by then.
    ///
    /// Without it, the others abort if the coordinator crashes together with those that it has told
    /// of the commit.
    fn may_commit_after_pre_commit(&self, ready: usize, participants: usize, waited: bool) -> bool {
        ready == participants || waited
    }

    /// Recovery §7, termination protocol: if the coordinator is down, one of the participants that
    /// are up takes its place: the first.
    ///
    /// Without it, two decide at the same time.
    fn takes_over(&self, me: NodeId, up: &[NodeId]) -> bool {
        up.iter().min() == Some(&me)
    }

    /// Recovery §7, termination protocol: the new coordinator commits if any participant that is
    /// up knows that all have voted yes, since a commit may have been decided then. Otherwise none
    /// was, and it aborts. `others` are the participants besides itself.
    ///
    /// Without it, it aborts what the old coordinator has committed.
    fn must_commit(&self, own: bool, others: &[bool]) -> bool {
        own || others.contains(&true)
    }
}

/// The rules as they stand in the sources.
#[derive(Clone, Copy, Debug)]
pub struct Paper;

impl Rules for Paper {}
