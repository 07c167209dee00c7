//! The final reads. Once the workload has stopped, the simulator's own client reads every written
//! key and drains every queue, so that the check of the history notices a lost write. At a level
//! with sessions, and for hosted nodes, the last writer of a key reads it instead.
//!
//! Reads that fail are repeated in rounds, until no operation has succeeded for the recovery bound.
//! At the level `eventual`, so are those that lack a write.

use std::cmp::Reverse;
use std::ops::Range;

use super::convergence::STEP;
use super::lost_writes::{self, PROPERTY};
use super::output::{Output, Request};
use super::recovery::{Recovery, Scope};
use super::{Cluster, FinalRead, describe};
use crate::base::id::{ClientId, Endpoint, NodeId, OpId};
use crate::base::sort::CompactSort;
use crate::base::time::Instant;
use crate::check::PropertyId;
use crate::result::reason::{Reason, ReasonKind};
use crate::result::table::Finding;

#[derive(Clone, Default)]
pub(super) struct Audit {
    /// The simulator's own client, once the reads have begun. Hosted nodes have none.
    auditor: Option<ClientId>,
    since: Option<Instant>,
    until: Option<Instant>,
    /// The reads of the present round that are still to come, with their clients. The next is last.
    reads: Vec<(ClientId, FinalRead)>,
    rounds: usize,
    /// When the next round may begin.
    next_round: Instant,
    is_last_round: bool,
    /// Whether each round asks other nodes, because the replicas may differ.
    rotates: bool,
}

impl Audit {
    pub(super) fn has_begun(&self) -> bool {
        self.since.is_some()
    }

    /// Returns the period of the reads, once they have begun. It is open until they have ended.
    pub(super) fn period(&self) -> Option<Range<Instant>> {
        Some(self.since?..self.until.unwrap_or(Instant::MAX))
    }

    /// Begins the reads, if some check needs them.
    pub(super) fn begin(&mut self, cluster: &Cluster<'_>, scope: &Scope) {
        self.rotates = lost_writes::is_checked(cluster.plan);
        self.auditor = cluster.hosted.is_none().then(|| cluster.plan.clients.auditor());
        let is_needed = if self.rotates {
            lost_writes::obstacle(cluster, scope).is_none()
        } else {
            cluster.plan.check.linearizable
        };
        if is_needed {
            (self.since, self.next_round) = (Some(cluster.now), cluster.now);
        }
    }

    pub(super) fn is_reading(&self) -> bool {
        self.since.is_some() && self.until.is_none()
    }

    /// Returns the client that sends a read, unless permanent faults leave none. A level with
    /// sessions would allow any stale value to a client that has not seen the write.
    fn reader(&self, cluster: &Cluster<'_>, scope: &Scope, read: &FinalRead) -> Option<ClientId> {
        let has_sessions = cluster.plan.level().is_some() && !self.rotates;
        let is_connected = |client: &ClientId| !scope.omits(Endpoint::Client(*client));
        let writer = Some(cluster.history.get(read.source).id.client).filter(is_connected);
        match self.auditor {
            Some(auditor) => Some(writer.filter(|_| has_sessions).unwrap_or(auditor)),
            None => writer.or_else(|| cluster.clients().find(is_connected)),
        }
    }

    /// Returns the reads that are still needed.
    fn missing(&self, cluster: &Cluster<'_>, since: Instant) -> Vec<FinalRead> {
        if !self.rotates {
            return cluster.history.unread(since).reads;
        }
        let open = lost_writes::find(cluster, self.period()).open;
        let mut reads = cluster.history.unread(Instant::MAX).reads;
        reads.retain(|read| open.binary_search(&read.key).is_ok());
        reads
    }

    /// Lets the next reader read if it is idle. Returns when to continue, unless it is done.
    pub(super) fn step(&mut self, cluster: &Cluster<'_>, recovery: &Recovery, output: &mut Output) -> Option<Instant> {
        let (first, now) = (self.since.filter(|_| self.until.is_none())?, cluster.now);
        let is_idle = |client: &ClientId| cluster.client(*client).pending.is_none();
        let allowed = cluster.plan.clients.give_up + cluster.recovery_bound();
        let stalled = first.max(recovery.last_served()) + allowed;
        if now >= stalled + allowed {
            self.reads.clear();
        }
        if self.reads.is_empty() && cluster.clients().chain(self.auditor).all(|client| is_idle(&client)) {
            let assign = |read: FinalRead| Some((self.reader(cluster, &recovery.scope, &read)?, read));
            let mut reads = Vec::from_iter(self.missing(cluster, first).into_iter().filter_map(assign));
            if reads.is_empty() || self.is_last_round {
                self.until = Some(now);
                return None;
            }
            if now < self.next_round {
                return Some(self.next_round);
            }
            // A read that lacks a write has succeeded, and is no progress.
            let last = if self.rotates { first + allowed } else { stalled };
            self.is_last_round = now >= last;
            // A read that lacks a write ends at once, and so may the failed read of a hosted node.
            if self.rotates || self.auditor.is_none() {
                self.next_round = last.min(now + now.since(first).max(STEP));
            }
            reads.compact_sort_by_key(|(client, read)| Reverse((*client, read.key)));
            self.reads = reads;
            self.rounds += 1;
        }
        if let Some(&(reader, _)) = self.reads.last().filter(|(reader, _)| is_idle(reader)) {
            output.request(Request::Wake(reader));
        }
        Some(now + STEP)
    }

    pub(super) fn has_read_for(&self, client: ClientId) -> bool {
        self.reads.last().is_some_and(|(reader, _)| *reader == client)
    }

    /// Takes a read for a client, with the node to ask if that matters.
    pub(super) fn take_read(&mut self, client: ClientId, nodes: usize) -> Option<(FinalRead, Option<NodeId>)> {
        let (_, read) = self.reads.pop_if(|(reader, _)| *reader == client)?;
        Some((read, self.rotates.then(|| NodeId::at(self.rounds % nodes))))
    }

    /// Introduces the simulator's own client, if one of these operations is a final read.
    pub(super) fn introduction(&self, operations: &[OpId]) -> Option<String> {
        let reader = self.auditor?;
        let is_involved = operations.iter().any(|op| op.client == reader);
        is_involved.then(|| format!("{reader} is the simulator's own client, which reads the written keys at the end"))
    }

    /// Returns a finding unless the reads have left no written key to the check of the history.
    pub(super) fn result(&self, cluster: &Cluster<'_>, scope: &Scope) -> Option<Finding> {
        let since = self.since.filter(|_| self.until.is_some() && !self.rotates)?;
        let unread = cluster.history.unread(since);
        let Some(read) = unread.reads.first() else {
            let remedy = "add `fn final_reads(write: &Op) -> Vec<Op>` to `impl Spec`, and return a read of its key";
            let reason = Reason::new(ReasonKind::NoFinalReads, "the service names no read for a written key", remedy);
            return (unread.has_unnamed && !cluster.traits.is_built_in).then(|| Finding::open(PROPERTY, reason));
        };
        if self.reader(cluster, scope, read).is_none() {
            let (cause, remedy) = ("no client could reach the cluster for the final reads", "let the faults end");
            return Some(Finding::open(PROPERTY, Reason::new(ReasonKind::NoFinalReads, cause, remedy)));
        }
        if let Some(why) = lost_writes::obstacle(cluster, scope) {
            return Some(Finding::open(PROPERTY, Reason::nothing_compared(why)));
        }
        let mut story = vec![format!("the final read of {} has not succeeded since {since}", read.key)];
        story.extend(describe::recovery_bound(cluster));
        Some(Finding::broken(describe::violation(cluster, PropertyId::SERVICE, story)))
    }
}
